//! The protocol of release `b7c24c6`, as far as it takes to read its parcels and to refuse its links.
//!
//! It also calls itself version 1. But its frames have no check, and its `Open` names no former id.

use crdt_core::DecodeError;
use crdt_core::codec::{Decoder, Ids};

use super::{NEW_IDS, OPEN, PLAIN, SCOPE};

/// What its `Open` begins with.
pub(crate) const OPEN_HEAD: [u8; 3] = [1, OPEN, SCOPE | NEW_IDS];

/// Where the former id belongs: behind the head, the scope, one new id, two versions, the features and the replica.
const FORMER_AT: usize = 3 + 16 + 18 + 4;

/// Returns whether this frame is exactly an `Open`, the first frame of a link, as that release writes it. The version
/// does not tell, so all fields are parsed. Such a peer can then be told to update, instead of being taken for damage.
pub(crate) fn is_open(frame: &[u8]) -> bool {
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
        Ok(head == OPEN_HEAD && new_ids == [1, PLAIN] && is_its && mode <= 2 && from.remaining() == 0)
    };
    fits(&mut Decoder::new(frame, &Ids::default())) == Ok(true)
}

/// Its `Open` in the present layout, without a check; none for any other frame.
pub(crate) fn respell_open(frame: &[u8]) -> Option<Vec<u8>> {
    is_open(frame).then(|| [&frame[..FORMER_AT], &[0], &frame[FORMER_AT..]].concat())
}

/// Builds a frame that tells a peer of that release that its version is refused. It has no check, so that the peer can
/// read it. A relay sends it before it has opened a document.
#[cfg(feature = "relay")]
pub(crate) fn refusal() -> Vec<u8> {
    use crate::primitives::{FrameError, Limits, LinkKind, RefuseReason, ScopeId};
    use crate::wire::{Message, Refuse};
    let refuse = Refuse { reason: RefuseReason::Version, kind: OPEN, detail: FrameError::Outdated.to_string() };
    // On a stream, a refusal does not name the scope.
    let mut writer = super::FrameWriter::new(LinkKind::Stream, ScopeId::from_bytes([0; 16]), &Limits::default());
    writer.write_bare(&Message::<crdt_core::Document>::Refuse(refuse))
}
