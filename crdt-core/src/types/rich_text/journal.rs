//! Where the latest entries came and went, so that a view reads only those ranges again. It is no part of the value.

use core::ops::Range;

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::{FlowId, RichText};
use crate::clock::dot::DotRun;
use crate::collections::hash;
use crate::types::sequence::{Anchor, Name};

const NOTES_MAX: usize = 128;

#[derive(Default)]
pub(super) struct Journal {
    /// A hash of all that came and went. A count would not tell this store from one that is built in its place.
    revision: u64,
    notes: VecDeque<Note>,
}

/// The derived one would take a page 1 kB of code.
impl Clone for Journal {
    fn clone(&self) -> Self {
        let mut notes = VecDeque::new();
        for note in &self.notes {
            notes.push_back(note.clone());
        }
        Self { revision: self.revision, notes }
    }
}

#[derive(Clone)]
struct Note {
    before: u64,
    flow: FlowId,
    /// The first and the last place, and the one before which a mark stops expanding. None stand for the start of the flow.
    places: Vec<Name>,
    /// Whether it is a mark that expands to the end of its block.
    is_open: bool,
}

impl Journal {
    pub(super) fn note(&mut self, dots: DotRun, flow: FlowId, places: Vec<Name>, is_open: bool) {
        if self.notes.len() == NOTES_MAX {
            self.notes.pop_front();
        }
        self.notes.push_back(Note { before: self.revision, flow, places, is_open });
        self.count(dots);
    }

    /// Notes entries of a store that nobody has read yet.
    pub(super) fn count(&mut self, dots: DotRun) {
        self.stir(hash::of(dots.len(), &dots.first()));
    }

    pub(super) fn stir(&mut self, hash: u64) {
        self.revision = hash::of(self.revision, &hash);
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.notes.capacity() * (size_of::<Note>() + 3 * size_of::<Name>())
    }
}

impl RichText {
    /// Returns a number that changes whenever an entry comes or goes. It means nothing on other replicas.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.journal.revision
    }

    /// Returns ranges whose [passages](super::Flow::passage) hold all that differs from an earlier revision. They may overlap.
    ///
    /// Returns `None` if that revision is forgotten, as after about a hundred edits. Read everything again then.
    #[must_use]
    pub fn changed_since(&self, revision: u64) -> Option<Vec<(&FlowId, Range<usize>)>> {
        let Journal { notes, revision: now } = &self.journal;
        let first =
            if revision == *now { notes.len() } else { notes.iter().rposition(|note| note.before == revision)? };
        let range = |note: &Note| {
            let text = self.flow(&note.flow)?.text();
            let first = note.places.first()?;
            let end = text.resolve(&Anchor::behind(note.places.get(1).unwrap_or(first)));
            Some(text.resolve(&Anchor::before(first)).min(end)..end)
        };

        let mut ranges = Vec::new();
        let mut searched = None;
        let far = notes.iter().skip(first).filter_map(range).fold(0, |far, range| range.end.max(far));
        for note in notes.iter().skip(first) {
            let Range { start, mut end } = range(note).unwrap_or(0..0);
            if let Some(flow) = self.flow(&note.flow) {
                let len = flow.text.len();
                let next = note
                    .places
                    .get(2)
                    .map_or(if note.is_open { len } else { 0 }, |next| flow.text.resolve(&Anchor::before(next)));
                // A mark has expanded up to a `\n`. None behind the farthest change is new.
                if end < next {
                    end = next.min(flow.blocks_around(0..far.min(len)).end);
                }
            }

            ranges.push((&note.flow, start..end));
            // An attribute of the first line may show on a block that has left it.
            if note.places.is_empty()
                && searched.replace(&note.flow) != Some(&note.flow)
                && let Some(flow) = self.flow(&note.flow)
            {
                for copy in flow.copies_of_first.iter().map(|slot| flow.styles.get(*slot)) {
                    let at = copy.first().map_or(0, |place| flow.order().index_of(place) + 1).min(flow.text.len());
                    ranges.push((&note.flow, at..at));
                }
            }
        }
        Some(ranges)
    }
}
