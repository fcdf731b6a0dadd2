//! Reassembles notes from their pieces. A note that is too long for a message is cut into pieces. Pieces of several
//! nodes may alternate, and a node may die half-way.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use xxhash_rust::xxh3::xxh3_128;

use super::wire::Piece;

pub(super) struct Pieces {
    /// In the order in which they began.
    notes: Vec<Partial>,
    bytes_max: usize,
}

struct Partial {
    /// Its hash, and the number of its pieces.
    name: (u128, u32),
    pieces: BTreeMap<u32, Vec<u8>>,
    bytes: usize,
    grew: Instant,
}

/// What a piece has led to.
#[derive(PartialEq, Debug)]
pub(super) enum Joined {
    Whole(Vec<u8>),
    Waiting,
    /// A note was damaged, or was dropped for lack of room.
    Lost,
    /// A note was dropped that would not fit even alone.
    TooLarge,
}

impl Pieces {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self { notes: Vec::new(), bytes_max }
    }

    /// Adds a piece to its note, and returns the note once it is complete and fits its hash. A repeated piece is
    /// ignored. If the incomplete notes exceed the limits, it drops some, and the result says so.
    pub(super) fn add(&mut self, piece: &Piece<'_>) -> Joined {
        let name = (piece.note, piece.count);
        let grew = Instant::now();
        let at = self.notes.iter().position(|note| note.name == name).unwrap_or_else(|| {
            self.notes.push(Partial { name, pieces: BTreeMap::new(), bytes: 0, grew });
            self.notes.len() - 1
        });
        let note = &mut self.notes[at];
        note.grew = grew;
        note.pieces.entry(piece.index).or_insert_with(|| {
            note.bytes += piece.bytes.len() + PIECE_OVERHEAD;
            piece.bytes.to_vec()
        });
        if note.pieces.len() == piece.count as usize {
            let whole = Vec::from_iter(self.notes.remove(at).pieces.into_values()).concat();
            return if xxh3_128(&whole) == piece.note { Joined::Whole(whole) } else { Joined::Lost };
        }

        if note.bytes > self.bytes_max {
            self.notes.remove(at);
            return Joined::TooLarge;
        }

        let mut joined = Joined::Waiting;
        while self.notes.len() > NOTES_MAX || self.bytes() > self.bytes_max {
            // The newest goes: where many nodes append at once, the first note must get through.
            self.notes.pop();
            joined = Joined::Lost;
        }
        joined
    }

    /// Returns about how much memory the incomplete notes take.
    pub(super) fn bytes(&self) -> usize {
        self.notes.iter().map(|note| note.bytes).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.notes.is_empty()
    }

    /// Whether an incomplete note has got a piece within this time.
    pub(super) fn grew_within(&self, time: Duration) -> bool {
        self.notes.iter().any(|note| note.grew.elapsed() < time)
    }

    /// Drops the notes that have got no piece within this time. Returns whether there were any.
    pub(super) fn expire(&mut self, time: Duration) -> bool {
        self.notes.extract_if(.., |note| note.grew.elapsed() >= time).count() > 0
    }
}

const NOTES_MAX: usize = 64;
/// About what a piece takes in memory beside its bytes.
const PIECE_OVERHEAD: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    fn piece(note: &[u8], index: usize) -> Piece<'_> {
        Piece { note: xxh3_128(note), index: index as u32, count: note.len() as u32, bytes: &note[index..=index] }
    }

    #[test]
    fn pieces_may_alternate_repeat_and_come_in_any_order() {
        let mut pieces = Pieces::new(1_000);
        for (note, index) in [(b"abc", 2), (b"xyz", 0), (b"abc", 2), (b"xyz", 1), (b"abc", 0)] {
            assert_eq!(pieces.add(&piece(note, index)), Joined::Waiting);
        }
        assert_eq!(pieces.add(&piece(b"abc", 1)), Joined::Whole(b"abc".to_vec()));
        assert_eq!(pieces.add(&Piece { bytes: b"?", ..piece(b"xyz", 2) }), Joined::Lost);
        assert!(pieces.is_empty());
    }

    #[test]
    fn of_too_many_notes_at_once_one_gets_through_within_the_bound() {
        let mut pieces = Pieces::new(200 * PIECE_OVERHEAD);
        let mut whole = 0;
        for index in 0..100 {
            for writer in 0..100 {
                whole += usize::from(matches!(pieces.add(&piece(&[writer; 100], index)), Joined::Whole(_)));
                assert!(pieces.bytes() <= 200 * PIECE_OVERHEAD && pieces.notes.len() <= NOTES_MAX);
            }
        }
        assert!(whole > 0);
    }
}
