//! The protocol of release `b7c24c6`, as far as it takes to read its parcels.
//!
//! It also calls itself version 1. But its frames have no check, and its `Open` names no former id.

use crdt_core::DecodeError;
use crdt_core::codec::{Decoder, Ids};

use super::{NEW_IDS, OPEN, PLAIN, SCOPE};

/// Where the former id belongs: behind the head, the scope, one new id, two versions, the features and the replica.
const FORMER_AT: usize = 3 + 16 + 18 + 4;

/// Returns whether this frame is exactly an `Open` as that release writes it. The version does not tell, so all fields
/// are parsed.
fn is_open(frame: &[u8]) -> bool {
    let fits = |from: &mut Decoder<'_>| -> Result<bool, DecodeError> {
        let head = from.raw(3)?;
        let _scope = from.raw(16)?;
        let new_ids = from.raw(2)?;
        let _id = from.raw(16)?;
        // Versions, features, replica and role. It knows only the first bit of the features.
        let is_its = matches!(from.raw(5)?, [1, 1, 0 | 1, 0, 0 | 1]);
        let _instance = from.raw(8)?;
        let _frame_max = from.varint()?;
        let _schema = from.varint()?;
        let mode = from.byte()?;
        Ok(head == [1, OPEN, SCOPE | NEW_IDS] && new_ids == [1, PLAIN] && is_its && mode <= 2 && from.remaining() == 0)
    };
    fits(&mut Decoder::new(frame, &Ids::default())) == Ok(true)
}

/// Its `Open` in the present layout, without a check; none for any other frame.
pub(crate) fn respell_open(frame: &[u8]) -> Option<Vec<u8>> {
    is_open(frame).then(|| [&frame[..FORMER_AT], &[0], &frame[FORMER_AT..]].concat())
}
