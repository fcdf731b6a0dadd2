//! The extension of a frame that says which opening has made its sender's edits; see `replica/rescue/openings.rs`.
//!
//! ```text
//! postmark := (index + 1, or 0 and the 16 bytes of an id that the frame does not name) · instance u64 · last counter
//! ```

use crdt_core::codec::{DecodeErrorKind, Decoder, Encoder, Ids};
use crdt_core::{DecodeError, ReplicaId};

use crate::primitives::Opening;
use crate::wire::Extension;
use crate::wire::record::codec::read_last;

const TAG: u64 = 4;

pub(super) fn write(postmark: Opening, ids: &Ids) -> Extension {
    let mut to = Encoder::new(ids);
    match ids.index_of(postmark.replica) {
        Some(index) => to.varint(index + 1),
        None => {
            to.byte(0);
            to.raw(&postmark.replica.to_bytes());
        }
    }
    to.raw(&postmark.nonce.to_le_bytes());
    to.varint(postmark.last);
    Extension { tag: TAG, bytes: to.into_bytes() }
}

/// A malformed postmark counts as none: builds that skip the extension take such a frame, too.
pub(super) fn read(extensions: &[Extension], ids: &Ids) -> Option<Opening> {
    let extension = extensions.iter().find(|extension| extension.tag == TAG)?;
    decode(&mut Decoder::new(&extension.bytes, ids), ids).ok()
}

fn decode(from: &mut Decoder<'_>, ids: &Ids) -> Result<Opening, DecodeError> {
    let replica = match usize::try_from(from.varint()?) {
        Ok(0) => Some(ReplicaId::from_bytes(from.raw(16)?.try_into().expect("16 bytes"))),
        place => place.ok().and_then(|place| ids.as_slice().get(place - 1).copied()),
    };
    let replica = replica.ok_or_else(|| from.error(DecodeErrorKind::TooLarge))?;
    let nonce = u64::from_le_bytes(from.raw(8)?.try_into().expect("8 bytes"));
    Ok(Opening { replica, nonce, last: read_last(from)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A stranger could send a postmark with its introduction, and so cost any writer its id.
    #[test]
    fn an_introduction_has_no_postmark() {
        use crate::primitives::{Config, LinkKind, Open, ScopeId};
        use crate::wire::{FrameReader, FrameWriter, Message};
        let config = Config::new(ScopeId::named("marks"));
        let replica = ReplicaId::from_u128(1);
        let mut writer = FrameWriter::new(LinkKind::Datagram, config.scope, &config.limits);
        let mut reader = FrameReader::new(LinkKind::Datagram, config.scope, &config.limits);
        writer.postmark = Some(Opening { replica, nonce: 1, last: 1 });
        let frame = writer.write(&Message::<crdt_core::OrSet<u64>>::Open(Open::new(replica, 0, &config)));
        assert!(reader.read::<crdt_core::OrSet<u64>>(&frame).unwrap().is_some());
        assert_eq!(reader.postmark, None);
    }

    #[test]
    fn a_postmark_has_these_bytes_and_a_short_one_is_none() {
        let replica = ReplicaId::from_bytes([9; 16]);
        let postmark = Opening { replica, nonce: 0x0807_0605_0403_0201, last: 300 };
        let tail = [1, 2, 3, 4, 5, 6, 7, 8, 0xac, 2];
        for (ids, head) in [(Ids::ascending(vec![replica]), vec![1]), (Ids::default(), [&[0][..], &[9; 16]].concat())] {
            let mut extension = write(postmark, &ids);
            assert_eq!((extension.tag, &extension.bytes), (4, &[&head[..], &tail].concat()));
            assert_eq!(read(&[extension.clone()], &ids), Some(postmark));
            while extension.bytes.pop().is_some() {
                assert_eq!(read(&[extension.clone()], &ids), None);
            }
        }
    }
}
