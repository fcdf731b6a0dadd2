//! The row in which a voter stores its Paxos vote: the ballot that it has promised, and the record that it has
//! accepted.
//!
//! ```text
//! row := 1 · doubted (1) · promised · [accepted ballot · at (8) · record]        ballot := round (8) · id (16)
//! doubted := bit 0: now · bit 1: once the next voters take over
//! ```
//! It is written in the batch of the records that it speaks of, or a later one: which slot is open follows from what was
//! received, so after a crash the two still fit each other.
//!
//! `at` is the counter of the commit before the accepted record.

use std::sync::Arc;

use crdt_core::codec::DecodeErrorKind;
use crdt_core::{DecodeError, ReplicaId};

use super::Vote;
use super::slot::Accepted;
use crate::model::{DataType, Model};
use crate::primitives::{Ballot, Limits, OpenError};
use crate::wire::Record;

const VERSION: u8 = 1;

impl<S: Model> Vote<Arc<Record<S>>> {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut row = vec![VERSION, u8::from(self.is_doubted) | u8::from(self.is_doubted_next) << 1];
        let put = |ballot: Ballot, row: &mut Vec<u8>| {
            row.extend(ballot.round.to_le_bytes());
            row.extend(ballot.by.to_bytes());
        };
        put(self.promised, &mut row);
        if let Some(accepted) = &self.accepted {
            put(accepted.ballot, &mut row);
            row.extend(accepted.at.to_le_bytes());
            row.extend(accepted.value.encode());
        }
        row
    }

    /// Decodes a stored vote. It lifts the limits on records, which may be lower now than when the row was written. The
    /// record is small enough all the same, as it was in a frame once.
    pub(crate) fn decode(data: DataType<S>, row: &[u8]) -> Result<Self, OpenError> {
        let limits = Limits {
            record_bytes_max: usize::MAX,
            record_dots_max: u64::MAX,
            after_dots_max: usize::MAX,
            extensions_max: usize::MAX,
            extension_bytes_max: usize::MAX,
            ..Limits::default()
        };
        let mut rest = row;
        let vote = Self::read(data, &mut rest, &limits);
        vote.map_err(|kind| OpenError::Broken { what: "vote", error: DecodeError { at: row.len() - rest.len(), kind } })
    }

    /// Reads the fields of a row, and advances `rest` so that the caller can tell where an error lies. The accepted
    /// record is present if any bytes follow the promised ballot.
    fn read(data: DataType<S>, rest: &mut &[u8], limits: &Limits) -> Result<Self, DecodeErrorKind> {
        let [version, doubted] = take(rest)?;
        if version != VERSION {
            return Err(DecodeErrorKind::NewerVersion(version));
        }

        let promised = ballot(rest)?;
        let accepted = if rest.is_empty() {
            None
        } else {
            let ballot = ballot(rest)?;
            let at = u64::from_le_bytes(take(rest)?);
            let record = Record::decode_as(data, rest, limits).map_err(|error| error.kind)?;
            Some(Accepted { ballot, at, value: Arc::new(record) })
        };

        // Bit 1 (the mask 2) concerns the next voters. Any other bit, also an unknown one, makes the vote doubted now.
        Ok(Self { promised, accepted, is_doubted: doubted & !2 != 0, is_doubted_next: doubted & 2 != 0 })
    }
}

fn ballot(rest: &mut &[u8]) -> Result<Ballot, DecodeErrorKind> {
    Ok(Ballot { round: u64::from_le_bytes(take(rest)?), by: ReplicaId::from_bytes(take(rest)?) })
}

fn take<const N: usize>(rest: &mut &[u8]) -> Result<[u8; N], DecodeErrorKind> {
    let (bytes, left) = rest.split_first_chunk().ok_or(DecodeErrorKind::TooShort)?;
    *rest = left;
    Ok(*bytes)
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use crdt_core::clocks::DotSet;
    use crdt_core::{Causal, OrSet, Timestamp, Writer};

    #[test]
    fn a_vote_survives_its_bytes_and_none_that_were_cut_are_read() {
        let group = ReplicaId::from_u128(9);
        let (delta, _) = Causal::<OrSet<u64>>::new().edit(&mut Writer::new(group), |set| set.insert(7_u64));
        let record = Record {
            own: crate::primitives::Own { replica: group, first: 1, last: 1 },
            after: DotSet::new(),
            time: Timestamp::new(5, 0),
            payload: crate::wire::Payload::Edit(delta),
            extensions: Vec::new(),
        };

        let ballot = |round| Ballot { round, by: ReplicaId::from_u128(u128::from(round)) };
        let accepted = Some(Accepted { ballot: ballot(3), at: 0, value: Arc::new(record) });
        let data = crate::model::data_type::<OrSet<u64>, OrSet<u64>>();
        for vote in [Vote::default(), Vote { promised: ballot(4), accepted, is_doubted: true, is_doubted_next: true }] {
            let row = vote.encode();
            assert_eq!(Vote::decode(data, &row), Ok(vote));
            for length in (0..row.len()).filter(|length| *length != 26) {
                let cut = Vote::decode(data, &row[..length]);
                assert_matches!(cut, Err(OpenError::Broken { what: "vote", .. }), "cut to {length}");
            }
        }
    }
}
