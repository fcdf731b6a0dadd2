//! What a rich text needs of the texts in it.

use core::ops::Range;

use super::{Piece, Text, TextEntry};
use crate::Edit;
use crate::types::sequence::Sequence;

impl Text {
    pub(crate) fn places(&self) -> Option<&Sequence> {
        self.sequence.as_deref()
    }

    pub(crate) fn places_mut(&mut self) -> &mut Sequence {
        self.sequence_mut()
    }
}

#[cfg(test)]
impl TextEntry {
    pub(crate) fn of(branch: crate::types::sequence::Branch, text: &str) -> Self {
        Self { branch, text: Piece::of(text) }
    }
}

impl Edit<'_, Text> {
    /// Inserts text behind what others type there at the same time. Returns false if there is no such place.
    pub(crate) fn insert_late(&mut self, index: usize, text: &str) -> bool {
        let text = Piece::of(text);
        let Some(next) = self.next_dot(text.len().into()) else { return false };
        let branch = match self.view().and_then(Text::places) {
            Some(sequence) => sequence.late_branch(index, next),
            None => Sequence::with_seed(0).late_branch(0, next),
        };
        branch.map(|branch| self.put(TextEntry { branch, text })).is_some()
    }

    /// The characters that an insert would replace by copies. Mostly there are none; see `Sequence::branch_at`.
    pub(crate) fn copied_by(&mut self, index: usize, len: usize) -> Range<usize> {
        let next = if len > 0 { self.next_dot(len as u64) } else { None };
        match next.zip(self.view().and_then(Text::places)) {
            Some((next, sequence)) => sequence.branch_at(index, next, len as u32).1,
            None => index..index,
        }
    }
}
