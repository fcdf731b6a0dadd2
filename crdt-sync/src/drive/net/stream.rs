//! Frames on a byte stream: each stands behind its length.
//!
//! ```text
//! stream := (length u32 · length u32 with every bit turned · frame)*        both lengths with the highest byte first
//! ```
//! The frame has a check of its own. The length needs one too: if it were damaged and too large, the reader would wait
//! for bytes that nobody sends, and take the frames that follow for a part of this one.

use std::time::{Duration, Instant};

/// Bytes in front of a frame.
pub(super) const HEAD_BYTES: usize = 8;

/// How often the replica hears of a frame that is still arriving.
const REPORT_EVERY: Duration = Duration::from_millis(500);

/// Times the arrival of one frame, as on a slow line that takes longer than the replica waits for a silent peer.
#[derive(Default)]
pub(super) struct Arrival {
    report_at: Option<Instant>,
}

impl Arrival {
    /// Notes that more bytes of the frame have come. Returns whether it is time to tell the replica.
    pub(super) fn note_bytes(&mut self) -> bool {
        let now = Instant::now();
        let is_due = self.report_at.is_some_and(|at| at <= now);
        if is_due || self.report_at.is_none() {
            self.report_at = Some(now + REPORT_EVERY);
        }
        is_due
    }
}

/// What stands in front of a frame of that length.
pub(super) fn head(length: usize) -> [u8; HEAD_BYTES] {
    let length = u32::try_from(length).expect("the limits keep frames below 4 GiB");
    (u64::from(length) << 32 | u64::from(!length)).to_be_bytes()
}

/// How long the frame is that follows; none if the two lengths contradict each other, or it would be too long. The driver
/// then hands an empty frame to the replica, which refuses it as damaged and ends the link.
pub(super) fn length(head: [u8; HEAD_BYTES], bytes_max: usize) -> Option<usize> {
    let both = u64::from_be_bytes(head);
    let length = (both >> 32) as u32;
    (both as u32 == !length && length as usize <= bytes_max).then_some(length as usize)
}

/// Returns whether these bytes begin with the fatal alert by which a TLS server answers a plain link. They are one byte
/// short of a head, and their two lengths would contradict each other.
pub(super) fn is_tls_alert(bytes: &[u8]) -> bool {
    matches!(bytes, [0x15, 3, _, 0, 2, 2, _, ..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_length_is_believed_only_without_a_turned_bit_and_within_the_limit() {
        for len in [0, 1, 300, 1 << 20] {
            assert_eq!(length(head(len), 1 << 20), Some(len));
            for bit in 0..64 {
                let damaged = (u64::from_be_bytes(head(len)) ^ 1 << bit).to_be_bytes();
                assert_eq!(length(damaged, usize::MAX), None, "bit {bit} of the length {len}");
            }
        }
        assert_eq!(length(head((1 << 20) + 1), 1 << 20), None);
    }
}
