//! The report of a batch, as JavaScript gets it.
//!
//! A [`Turn`] orders the edits of a batch. A [`Fill`] describes new items or keys in place of their changes, which
//! JavaScript derives when a listener reads them.
//!
//! ```text
//! told := changes · u32 n · n × (turn u32 · 3 × position u32 · fill)
//! ```
//!
//! In each [`Section`], the changes of a fill belong before the change at that position.

use crdt_sync::crdt_core::changes::Change;
use crdt_sync::crdt_core::internal::small::Sort as _;

use super::Turn;
use crate::change;
use crate::convert::Out;
use crate::fill::Fill;
use crate::handle::Handles;

/// The parts of a report, in their order.
#[derive(Clone, Copy)]
pub(crate) enum Section {
    /// What a reader saw and sees at each place.
    Places,
    /// Places of which it is said only that they were written.
    Written,
    /// The indexes at which items of lists came and went.
    Steps,
}

/// The changes and the fills of some edits.
pub(crate) struct BatchReport {
    sections: [Vec<(Turn, Change)>; 3],
    fills: Vec<(Turn, Fill)>,
}

impl BatchReport {
    /// Builds a report from the changes of each [`Section`], which it sorts by turn.
    pub(super) fn new(sections: [Vec<(Turn, Change)>; 3], fills: Vec<(Turn, Fill)>) -> Self {
        Self { sections: sections.map(by_turn), fills }
    }

    /// Returns how many changes come before those that an edit with this turn has in a section.
    pub(crate) fn position(&self, section: Section, turn: Turn) -> usize {
        let before: usize = self.sections[..section as usize].iter().map(Vec::len).sum();
        before + self.sections[section as usize].partition_point(|(other, _)| *other < turn)
    }

    /// Encodes the report: the changes of all sections as one list, and then each fill with the positions at which its
    /// changes belong.
    pub(crate) fn write(&self, handles: &Handles, out: &mut Out) {
        out.u32(self.sections.iter().map(Vec::len).sum());
        for (_, change) in self.sections.iter().flatten() {
            change::write_one(change, handles, out);
        }

        out.u32(self.fills.len());
        for (turn, fill) in &self.fills {
            out.u32(turn.number());
            for section in [Section::Places, Section::Written, Section::Steps] {
                out.u32(self.position(section, *turn));
            }
            fill.write(handles, out);
        }
    }

    /// Encodes each section as a list of its own, without the fills. This is the answer of `expand_fill`.
    pub(crate) fn write_sections(&self, handles: &Handles, out: &mut Out) {
        for changes in &self.sections {
            out.u32(changes.len());
            for (_, change) in changes {
                change::write_one(change, handles, out);
            }
        }
    }
}

/// Sorts changes by turn, as those of fills and overwrites may have been added late. Those of one turn keep their
/// order.
fn by_turn(changes: Vec<(Turn, Change)>) -> Vec<(Turn, Change)> {
    if changes.is_sorted_by_key(|(turn, _)| *turn) {
        return changes;
    }
    let mut numbered: Vec<_> = changes.into_iter().enumerate().collect();
    numbered.order_by_key(|(number, (turn, _))| (*turn, *number));
    numbered.into_iter().map(|(_, change)| change).collect()
}
