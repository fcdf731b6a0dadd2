//! The last four bytes of each frame, which show whether it changed on its way.
//!
//! Every link carries them, whatever it runs over: TCP's own checksum lets damage pass, and where TLS ends at a proxy,
//! the rest of the way is bare again. It is half of an XXH3-64, as that hash is here already and costs less than
//! copying the frame. One damaged frame in four billion passes. It is no signature: whoever writes a frame can make it
//! fit.

use crdt_core::internal::small::xxh3_64;

/// How long the check is.
pub(super) const CHECK_BYTES: usize = 4;

pub(super) fn check_of(frame: &[u8]) -> [u8; CHECK_BYTES] {
    (xxh3_64(frame) as u32).to_le_bytes()
}

/// Appends the checksum to the bytes of a frame. [`FrameWriter`](crate::wire::FrameWriter) does so by itself; use this
/// function if you encode frames in another way.
#[must_use]
pub fn with_check(mut frame: Vec<u8>) -> Vec<u8> {
    let check = check_of(&frame);
    frame.extend(check);
    frame
}

/// Returns whether the last four bytes are the checksum of the others.
#[must_use]
pub fn has_check(frame: &[u8]) -> bool {
    checked(frame, false).is_some()
}

/// A frame without its check; none if the two do not fit. A fault `trusts` every check.
pub(super) fn checked(frame: &[u8], trusts: bool) -> Option<&[u8]> {
    let (bare, check) = frame.split_last_chunk::<CHECK_BYTES>()?;
    (trusts || check_of(bare) == *check).then_some(bare)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bit_that_turns_and_every_byte_that_is_missing_is_noticed() {
        let bare: Vec<u8> = (0..200).collect();
        let frame = with_check(bare.clone());
        assert_eq!(checked(&frame, false), Some(&bare[..]));
        for bit in 0..8 * frame.len() {
            let mut damaged = frame.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(checked(&damaged, false), None, "bit {bit}");
        }
        for len in 0..frame.len() {
            assert_eq!(checked(&frame[..len], false), None, "cut to {len} bytes");
        }
        assert_eq!(checked(&with_check(Vec::new()), false), Some(&[][..]));
    }
}
