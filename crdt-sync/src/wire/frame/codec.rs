//! The packing of streams, for deltas that an application carries itself.
//!
//! ```text
//! 0xE0 + flags · number u8 · piece* · check     a Push; number and pieces as in `pack.rs`
//! 0xE0 · bytes                                  other bytes that begin with 0xE0 to 0xEF
//! bytes                                         all others
//! ```
//! The check is that of the unpacked frame. So a message that meets the wrong past is refused, whatever its number.
//! It also tells the version of the frame. The first one of version 2 is not packed, so that an older end asks for an update.

use crdt_core::codec::VERSION_MAX;

use super::check::{CHECK_BYTES, checked};
use super::pack::{Packer, Past, is_packed};
use super::{FrameError, PUSH};
use crate::primitives::Open;

const MARK: u8 = 0xE0;
const FLAGS: u8 = 0x0F;

/// Shortens the frames of a [hint link](crate::sans_io::LinkKind::Hint) by what earlier ones have said. These frames are what
/// `onDelta` gives in the npm package, and its `createDeltaCodec` writes the same bytes.
///
/// Each end of a connection takes one codec, and a new one for each new connection. The other end must unpack all that
/// this one packs, in order. Bytes of other kinds, and frames above 64 KiB, pass through unchecked.
/// A codec keeps at most 18 KiB.
///
/// ```
/// use crdt_sync::sans_io::{DeltaCodec, FrameError};
/// # let frame = crdt_sync::internal::with_check([1, 2, 3].into_iter().chain(0..100).collect());
///
/// let (mut here, mut there) = (DeltaCodec::new(), DeltaCodec::new());
/// let (first, second) = (here.pack(&frame), here.pack(&frame));
/// assert!(second.len() < 10);
/// assert_eq!(there.unpack(&second), Err(FrameError::Damaged));
/// assert_eq!([there.unpack(&first)?, there.unpack(&second)?], [frame.clone(), frame]);
/// # Ok::<(), FrameError>(())
/// ```
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct DeltaCodec {
    sent: Option<Packer>,
    received: Past,
    has_sent_later_version: bool,
}

impl DeltaCodec {
    /// Creates the codec for one end of a new connection.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the message to send for these bytes.
    #[must_use]
    pub fn pack(&mut self, bytes: &[u8]) -> Vec<u8> {
        if let [version @ 1..=VERSION_MAX, PUSH, flags @ 1..=FLAGS, _, _, _, _, ..] = *bytes
            && let Some(bare) = checked(bytes, false)
            && (version == Open::VERSION || core::mem::replace(&mut self.has_sent_later_version, true))
        {
            let packed = self.sent.get_or_insert_with(Packer::new).pack(bare.to_vec(), usize::MAX);
            if is_packed(&packed) {
                return [&[MARK | flags], &packed[3..], &bytes[bare.len()..]].concat();
            }
        }
        if bytes.first().is_some_and(is_marked) { [&[MARK], bytes].concat() } else { bytes.to_vec() }
    }

    /// Returns the bytes that the other end has packed.
    ///
    /// # Errors
    /// [`FrameError::Damaged`] if a packed message is damaged, or is not the next one of that end. The codec stays as it was.
    pub fn unpack(&mut self, message: &[u8]) -> Result<Vec<u8>, FrameError> {
        match message {
            [MARK, first, ..] if is_marked(first) => Ok(message[1..].to_vec()),
            [MARK, ..] => Err(FrameError::Damaged),
            [first, rest @ ..] if is_marked(first) => self.unpack_push(first & FLAGS, rest).ok_or(FrameError::Damaged),
            _ => Ok(message.to_vec()),
        }
    }

    /// Rebuilds a packed push from its flags and the rest of the message. Returns `None`, and changes nothing, unless
    /// the result passes its check.
    fn unpack_push(&mut self, flags: u8, rest: &[u8]) -> Option<Vec<u8>> {
        let (pieces, check) = rest.split_last_chunk::<CHECK_BYTES>()?;
        self.received.unpack_if(&[&[Open::VERSION, PUSH, flags], pieces].concat(), &|frame| {
            frame.extend(check);

            // The version was not sent. The right one is that with which the check fits.
            (1..=VERSION_MAX).any(|version| {
                frame[0] = version;
                checked(frame, false).is_some()
            })
        })
    }
}

impl core::fmt::Debug for DeltaCodec {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("DeltaCodec").finish_non_exhaustive()
    }
}

/// Returns whether a first byte lies in the range that marks packed or escaped messages.
fn is_marked(first: &u8) -> bool {
    first & !FLAGS == MARK
}
