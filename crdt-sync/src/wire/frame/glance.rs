//! What a relay learns of frames without decoding them, to route them and to estimate their cost.

use super::check::checked;
use super::{ENTRIES, FrameReader, GOSSIP, HAVE, HEARD, HELLO, KNOWN, OPEN, PUSH, SAME, SCOPE, long, plain_len};
use crate::primitives::ScopeId;

/// The scope that a frame asks for, if it is an `Open` that arrived whole: what a server of many scopes has to know
/// before it has a reader. The check and the head of an `Open` are the same in every version.
pub(crate) fn scope_opened(frame: &[u8]) -> Option<ScopeId> {
    match checked(frame, false)? {
        [_, OPEN, flags, rest @ ..] if flags & SCOPE != 0 => rest.first_chunk().copied().map(ScopeId::from_bytes),
        _ => None,
    }
}

/// Returns whether a frame is a short edit, or another short one that a typist sends and that gets no long answer: at
/// most 1 KiB as sent, and 2 KiB unpacked. A relay may treat such frames as cheap to handle.
pub(crate) fn is_routine(frame: &[u8]) -> bool {
    matches!(frame, [_, PUSH | SAME | KNOWN, ..]) && frame.len() <= 1 << 10 && plain_len(frame) <= 2 << 10
}

/// Returns whether a frame opens a repair, in at most 1 KiB.
pub(crate) fn is_hello(frame: &[u8]) -> bool {
    matches!(frame, [_, HELLO, ..]) && frame.len() <= 1 << 10
}

/// Whether the answer to this frame may carry entries or records. Pushes, announcements, entries and gossip get short ones.
pub(crate) fn may_ask_for_data(frame: &[u8]) -> bool {
    !matches!(frame, [_, OPEN | PUSH | HAVE | ENTRIES | GOSSIP | HEARD, ..])
}

/// Returns whether this frame may carry entries or records, or a part of some, by its kind alone. A relay counts such
/// frames against its memory budget before it decodes them.
pub(crate) fn may_bring_data(frame: &[u8]) -> bool {
    matches!(frame, [_, PUSH | ENTRIES | long::PART, ..])
}

impl FrameReader {
    /// Returns how many bytes of earlier frames are kept to unpack later ones, for a relay's estimate of its memory.
    pub(crate) fn past_bytes(&self) -> usize {
        self.past.bytes.len()
    }
}
