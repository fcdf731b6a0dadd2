//! Encodes and decodes a version vector. It has the bytes of a set of dots without holes, whose row n names id n.

use alloc::vec::Vec;

use super::{Canonical, Form, read, write_rows};
use crate::VersionVector;
use crate::clock::dot::COUNTER_MAX;
use crate::codec::{DecodeError, DecodeErrorKind, DecodeLimits, Decoder};
use crate::collections::ordered::Chunk;

/// The number of holes in each row.
const NO_HOLES: u8 = 0;

impl Canonical for VersionVector {
    fn encode(&self) -> Vec<u8> {
        let rows = self.replica_count();
        write_rows(Form::Version, rows, self.iter().map(|(replica, _)| replica), |to| {
            to.varint(rows as u64);
            for (index, (_, count)) in self.iter().enumerate() {
                to.varint(index as u64);
                to.varint(count);
                to.byte(NO_HOLES);
            }
        })
    }

    /// Always checks the spelling, as it keeps the entries in the order of the ids.
    fn read(bytes: &[u8], limits: DecodeLimits, _: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, true, &[Form::Version], |_, from| read_rows(from, &limits))
    }
}

fn read_rows(from: &mut Decoder<'_>, limits: &DecodeLimits) -> Result<VersionVector, DecodeError> {
    // A row has three numbers, and is one run.
    let rows = from.count(3)?;
    if rows > limits.set_replicas_max {
        return Err(from.error(DecodeErrorKind::TooManyReplicas));
    }
    if rows > limits.set_runs_max {
        return Err(from.error(DecodeErrorKind::TooManyRuns));
    }
    from.spelled(rows == from.ids().len())?;

    let mut entries = Chunk::with_capacity(rows);
    for (at, replica) in from.ids().iter().enumerate() {
        let index = from.varint()?;
        let count = from.varint()?;
        let holes = from.byte()?;
        from.spelled(index == at as u64 && count > 0 && holes == NO_HOLES)?;
        if count > COUNTER_MAX {
            return Err(from.error(DecodeErrorKind::Counter));
        }
        entries.push((*replica, count));
    }
    Ok(VersionVector::from_sorted(entries))
}
