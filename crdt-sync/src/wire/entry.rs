//! The entry that a sequencer stores for one commit. `PROTOCOL.md` has the bytes, in section 10.
//!
//! An entry is a version byte, the record and its past, each after its length, the causes, and a checksum of all that.

use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::codec::Canonical as _;
use xxhash_rust::xxh3::xxh3_64;

use crate::model::{DataType, Model};
use crate::primitives::{Limits, SequencerError};
use crate::wire::Record;

const VERSION: u8 = 1;
/// A larger past is left out. That is safe: the next entry then carries more than it has to.
const PAST_BYTES_MAX: usize = 192 << 10;

/// What a sequencer stores for one commit.
pub(crate) struct Entry<S: Model> {
    pub(crate) record: Arc<Record<S>>,
    /// Each replica that has applied the record has these dots.
    pub(crate) past: DotSet,
    /// A parcel with the edits that the past of the entry before this one lacks; or nothing.
    pub(crate) causes: Vec<u8>,
}

impl<S: Model> Entry<S> {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let past = Some(self.past.encode()).filter(|past| past.len() <= PAST_BYTES_MAX);
        let mut bytes = vec![VERSION];
        for part in [self.record.encode(), past.unwrap_or_else(|| DotSet::new().encode())] {
            bytes.extend((part.len() as u32).to_be_bytes());
            bytes.extend(part);
        }
        bytes.extend(&self.causes);
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// Verifies the checksum and the version of an entry, and decodes it. The parcel of causes stays encoded.
    pub(crate) fn decode(data: DataType<S>, bytes: &[u8], limits: &Limits) -> Result<Self, SequencerError> {
        let checked = bytes.split_last_chunk().filter(|(body, check)| xxh3_64(body).to_le_bytes() == **check);
        let rest = match checked {
            Some(([VERSION, rest @ ..], _)) => rest,
            Some(([version, ..], _)) if *version > VERSION => {
                return Err(SequencerError::Newer(format!("it is of version {version}")));
            }
            _ => return Err(SequencerError::damaged("an entry fails its check")),
        };

        let (record, rest) = split_part(rest)?;
        let (past, causes) = split_part(rest)?;
        Ok(Self {
            record: Arc::new(Record::decode_as(data, record, limits).map_err(SequencerError::undecoded)?),
            past: DotSet::decode(past).map_err(SequencerError::undecoded)?,
            causes: causes.to_vec(),
        })
    }
}

/// Splits off a part that begins with its length in four bytes. Returns the part and the rest.
fn split_part(bytes: &[u8]) -> Result<(&[u8], &[u8]), SequencerError> {
    let split =
        bytes.split_first_chunk().and_then(|(len, rest)| rest.split_at_checked(u32::from_be_bytes(*len) as usize));
    split.ok_or_else(|| SequencerError::damaged("an entry is too short"))
}
