//! Deltas of the first release: pushes that end without a check. Applications keep them, in logs and queues of their own.

use crdt_sync::internal::{has_check, with_check};

/// The version of frames, and the kind of a push.
const PUSH: [u8; 2] = [1, 2];

/// Longer frames are not searched for a flipped bit, as that costs the square of their length.
const SEARCHED_BYTES_MAX: usize = 512;

/// The frame with a check, if it may be a push that never had one.
///
/// No byte tells it from a damaged push that has one. But that has four bytes too many, so the decoder refuses it, unless the
/// damage makes its content just so much longer. One flipped bit in a length can do that, so those are looked for.
pub(crate) fn completed(frame: &[u8]) -> Option<Vec<u8>> {
    (frame.starts_with(&PUSH) && !has_check(frame) && !has_flipped_bit(frame)).then(|| with_check(frame.to_vec()))
}

/// Whether the check fits once one bit is turned.
fn has_flipped_bit(frame: &[u8]) -> bool {
    let fits_turned = |bit: usize| {
        let mut mended = frame.to_vec();
        mended[bit / 8] ^= 1 << (bit % 8);
        has_check(&mended)
    };
    frame.len() <= SEARCHED_BYTES_MAX && (0..8 * frame.len()).any(fits_turned)
}
