//! Frames that are longer than a datagram.
//!
//! ```text
//! piece := version u8 · 35 · 0 · name, 4 bytes · count u16 · index u16 · bytes · check, 4 bytes
//! ```
//!
//! Replicas size their messages to fit one datagram where they can. But they cannot split a long value, or a summary that
//! names many writers, and all later edits would wait for it.
//!
//! Nobody asks for a lost piece: a frame that is sent again fills the gaps. The name is a hash of all pieces but the first.
//! That one holds the number of the repair, which differs with each attempt, so the newest copy of it counts.

use super::check::{CHECK_BYTES, check_of, checked, with_check};
use crate::primitives::{FrameError, Limits, Open};

pub(crate) const PIECE: u8 = 35;

/// The bytes of the head before the index. All pieces of a frame have the same.
const NAME_BYTES: usize = 9;
const HEAD_BYTES: usize = NAME_BYTES + 2;

/// The most pieces of one frame. Each piece that arrives is compared with those that wait.
const COUNT_MAX: usize = 1_024;

/// How many bytes of a frame fit one piece.
fn room(limits: &Limits) -> usize {
    limits.datagram_bytes_max.saturating_sub(HEAD_BYTES + CHECK_BYTES).max(1)
}

/// The longest frame on a datagram link.
pub(super) fn bytes_max(limits: &Limits) -> usize {
    limits.frame_bytes_max.min(room(limits).saturating_mul(COUNT_MAX))
}

/// Cuts a frame into pieces that fit a datagram, and hands each to `send`.
pub(crate) fn cut(frame: &[u8], limits: &Limits, mut send: impl FnMut(Vec<u8>)) {
    // Each piece has a check of its own.
    let bare = &frame[..frame.len() - CHECK_BYTES];
    let name = check_of(bare.get(room(limits)..).unwrap_or_default());
    let parts = bare.chunks(room(limits));
    let count = parts.len() as u16;
    for (index, part) in parts.enumerate() {
        let mut piece = Vec::new();
        for bytes in [&[Open::VERSION, PIECE, 0][..], &name, &count.to_le_bytes(), &(index as u16).to_le_bytes(), part]
        {
            piece.extend_from_slice(bytes);
        }
        send(with_check(piece));
    }
}

/// The pieces that wait for the rest of their frames on one link.
#[derive(Default)]
pub(crate) struct Pieces {
    /// Oldest first. Together they are as long as one frame at most.
    held: Vec<Vec<u8>>,
    /// The kind of the frame that began to arrive last.
    pub(crate) kind: Option<u8>,
}

impl Pieces {
    /// Validates and buffers a piece, and returns the whole frame, with a new check, if that was the last one missing.
    /// A repeated piece replaces its earlier copy, and a full buffer drops its oldest piece.
    pub(crate) fn join(&mut self, piece: &[u8], limits: &Limits) -> Result<Option<Vec<u8>>, FrameError> {
        let piece = checked(piece, false).ok_or(FrameError::Damaged)?;
        let count_max = bytes_max(limits).div_ceil(room(limits));
        let count = number(piece, NAME_BYTES - 2);
        let index = number(piece, NAME_BYTES);
        if index >= count || count > count_max || piece.len() > HEAD_BYTES + room(limits) {
            return Err(FrameError::too_large("datagram_bytes_max", limits.datagram_bytes_max as u64));
        }

        // The first piece shows the kind of its frame, by which the caller tells whether a repair is making progress.
        if index == 0 {
            self.kind = piece.get(HEAD_BYTES + 1).copied();
        }

        // Equal heads mean the same piece of the same frame. Equal heads up to the index, below, mean the same frame.
        self.held.retain(|other| other[..HEAD_BYTES] != piece[..HEAD_BYTES]);
        if self.held.len() >= count_max {
            self.held.remove(0);
        }

        self.held.push(piece.to_vec());
        let belongs = |other: &Vec<u8>| other[..NAME_BYTES] == piece[..NAME_BYTES];
        if self.held.iter().filter(|other| belongs(other)).count() < count {
            return Ok(None);
        }

        let mut frame = Vec::new();
        for index in 0..count {
            if let Some(at) = self.held.iter().position(|other| belongs(other) && number(other, NAME_BYTES) == index) {
                frame.extend_from_slice(&self.held.remove(at)[HEAD_BYTES..]);
            }
        }
        Ok(Some(with_check(frame)))
    }
}

/// The count or the index. In a piece that is too short, it is too large to be valid.
fn number(piece: &[u8], at: usize) -> usize {
    piece.get(at..at + 2).map_or(usize::MAX, |bytes| usize::from(u16::from_le_bytes([bytes[0], bytes[1]])))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits() -> Limits {
        Limits { datagram_bytes_max: 25, frame_bytes_max: 100, ..Limits::default() }
    }

    fn frame_and_pieces(byte: u8, len: u8) -> (Vec<u8>, Vec<Vec<u8>>) {
        let frame = with_check((0..len).map(|at| at ^ byte).collect());
        let mut pieces = Vec::new();
        cut(&frame, &limits(), |piece| pieces.push(piece));
        (frame, pieces)
    }

    #[test]
    fn frames_are_joined_from_pieces_that_are_mixed_repeated_and_reversed() {
        let [(one, of_one), (other, of_other)] = [1, 2].map(|byte| frame_and_pieces(byte, 41));
        assert!(of_one.len() == 5 && of_one.iter().all(|piece| piece.len() <= 25));
        let mut waiting = Pieces::default();
        let mixed = of_one.iter().rev().zip(&of_other).flat_map(|(one, other)| [one, one, other]);
        let joined: Vec<_> = mixed.filter_map(|piece| waiting.join(piece, &limits()).unwrap()).collect();
        assert_eq!(joined, [one, other]);
    }

    #[test]
    fn frames_that_differ_only_in_their_first_piece_complete_each_other() {
        let (first, of_first) = frame_and_pieces(0, 41);
        let second = with_check([&[9], &first[1..41]].concat());
        let mut of_second = Vec::new();
        cut(&second, &limits(), |piece| of_second.push(piece));
        let mut waiting = Pieces::default();
        let mut arrived = of_first[..4].iter().chain([&of_second[0], &of_second[4]]);
        assert_eq!(arrived.find_map(|piece| waiting.join(piece, &limits()).unwrap()), Some(second));
    }

    #[test]
    fn frames_that_stay_incomplete_make_room_for_the_longest_one() {
        let mut waiting = Pieces::default();
        for byte in 0..100 {
            assert_eq!(waiting.join(&frame_and_pieces(byte, 41).1[0], &limits()), Ok(None));
        }
        assert_eq!(waiting.held.len(), 10);
        let (frame, pieces) = frame_and_pieces(0, 96);
        assert_eq!(pieces.iter().find_map(|piece| waiting.join(piece, &limits()).unwrap()), Some(frame));
    }

    #[test]
    fn pieces_that_are_short_long_damaged_or_out_of_range_are_refused() {
        let piece = frame_and_pieces(0, 41).1.remove(0);
        let bare = &piece[..piece.len() - CHECK_BYTES];
        let with = |at: usize, byte| [&bare[..at], &[byte], &bare[at + 1..]].concat();
        let short = (0..HEAD_BYTES).map(|len| bare[..len].to_vec());
        for bad in short.chain([[bare, &[0]].concat(), with(NAME_BYTES, 5), with(NAME_BYTES - 2, 11)]) {
            assert!(Pieces::default().join(&with_check(bad.clone()), &limits()).is_err(), "{bad:?}");
        }
        assert_eq!(Pieces::default().join(bare, &limits()), Err(FrameError::Damaged));
    }
}
