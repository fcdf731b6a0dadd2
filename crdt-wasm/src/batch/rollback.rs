//! Returns the report of a batch to an earlier point.
//!
//! Most edits only append to the report. Where one alters what is there, the batch keeps the old part.

use crdt_sync::crdt_core::changes::Observed;

use super::entered::Covered;
use super::{Batch, Turn, hash_of_place};
use crate::change::class_of_change;
use crate::fill::Fill;

/// A point in a batch. The default is its start.
#[derive(Default)]
pub(crate) struct Mark {
    is_touched: bool,
    pub(super) places: usize,
    steps: usize,
    pub(super) written: usize,
    pub(super) fills: usize,
    altered: usize,
    entered: (usize, Covered),
}

/// A part of the report, as it was before an edit altered it.
pub(super) enum Altered {
    Place {
        index: usize,
        after: Observed,
        splices: usize,
        is_moved: bool,
    },
    /// It was expanded.
    Fill {
        number: usize,
        turn: Turn,
        fill: Box<Fill>,
    },
}

impl Batch {
    /// Returns the present point.
    pub(crate) fn mark(&mut self) -> Mark {
        if !self.is_touched() {
            return Mark::default();
        }
        Mark {
            is_touched: true,
            places: self.places.len(),
            steps: self.steps.len(),
            written: self.written.len(),
            fills: self.fills.len(),
            altered: self.altered.get_or_insert_default().len(),
            entered: self.mark_entered(),
        }
    }

    /// Drops the changes since a mark. The caller must refresh the fields that [`news`](Self::news) has told of those.
    pub(crate) fn return_to(&mut self, mark: &Mark) {
        if !mark.is_touched {
            return self.clear();
        }

        while let Some(altered) = self.altered.as_mut().filter(|all| all.len() > mark.altered).and_then(Vec::pop) {
            match altered {
                Altered::Place { index, after, splices, is_moved } => {
                    let place = &mut self.places[index];
                    place.change.after = after;
                    place.change.splices.truncate(splices);
                    place.is_moved = is_moved;
                }
                Altered::Fill { number, turn, fill } => self.fills.put_back(number, turn, *fill, self.seed),
            }
        }

        for index in mark.places..self.hashed {
            let change = &self.places[index].change;
            let hash = hash_of_place(self.seed, &change.path, class_of_change(change));
            if self.by_hash.get(&hash) == Some(&index) {
                self.by_hash.remove(&hash);
            }
        }
        self.hashed = self.hashed.min(mark.places);

        self.places.truncate(mark.places);
        self.unannounced_places.retain(|index| *index < mark.places);
        self.first_outlined.take_if(|first| *first >= mark.places);

        self.steps.truncate(mark.steps);
        self.written.truncate(mark.written);
        self.announced_written = self.announced_written.min(mark.written);
        self.fills.truncate(mark, self.seed);
        self.entered.return_to(mark.entered);
    }
}
