//! Records which stored item each row of a save stands for.
//!
//! A form may be saved again without being filled anew, as by a double click or an autosave. That save starts from the
//! data of the last one, which serves as a base only with the ids of its items:
//!
//! ```text
//! base          tea (a1)
//! first save    tea        milk          inserts milk, which gets the id a7
//! next base     tea (a1)   milk (a7)
//! second save   tea        oat milk      edits a7
//! ```

use alloc::vec;
use alloc::vec::Vec;

use super::Planner;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::data::matching::Matching;
use crate::plain::{Shape, Snapshot};
use crate::state::patch::Patch;
use crate::types::view::View;

/// The items that a save has taken the rows of one list or tree for. The rows of a tree are those of its outlines.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Pairing {
    /// The place of the list or tree.
    pub path: Path,
    /// For each row, its index in the base.
    pub sources: Vec<Option<usize>>,
    /// For each row, the id of its item, or a placeholder if it is `added` or was not recognised.
    pub ids: Vec<Dot>,
    /// The rows that become new items, in the order of their creation.
    pub added: Vec<usize>,
    /// The stored items that no row stands for. An item that is neither here nor in `ids` after the save is a new one.
    pub others: Vec<Dot>,
}

impl Planner {
    /// Records the pairing of the list or tree `now`, which is at the current path.
    pub(super) fn add_pairing(&mut self, now: View<'_>, sources: Vec<Option<usize>>, ids: Vec<Dot>, added: Vec<usize>) {
        // All that lies in a new item is new.
        if self.path.iter().any(|step| matches!(step, Step::Item { id, .. } if id.replica() == Patch::NEW)) {
            return;
        }

        let stored = now.items().into_iter().map(|(id, _)| id).collect::<Vec<_>>();
        let mut others = Vec::new();
        for (id, row) in stored.iter().zip(super::list::indexes_of(&stored, &ids)) {
            if row.is_none() {
                others.push(*id);
            }
        }
        self.pairings.push(Pairing { path: self.path.clone(), sources, ids, added, others });
    }

    /// Completes the `sources` of rows that were matched by their ids. The form has no ids for its
    /// [own items](Self::own_items), so those are matched by content with the rows that seem to be new.
    ///
    /// `base` has the id and the data of each item of the base. `new_data` gives the data of a row that has no source,
    /// unless it cannot be such an item.
    pub(super) fn find_own_items<'d>(
        &self,
        shape: &Shape,
        base: &[(Dot, &Snapshot)],
        new_data: &dyn Fn(usize) -> Option<&'d Snapshot>,
        sources: &mut [Option<usize>],
    ) {
        let mut is_taken = vec![false; base.len()];
        for index in sources.iter().flatten() {
            is_taken[*index] = true;
        }

        let mut own = Rows::default();
        for (index, (id, data)) in base.iter().enumerate() {
            if !is_taken[index] && self.own_items.contains(*id) {
                own.push(index, data);
            }
        }
        if own.indexes.is_empty() {
            return;
        }

        let mut new = Rows::default();
        for index in (0..sources.len()).filter(|index| sources[*index].is_none()) {
            if let Some(data) = new_data(index) {
                new.push(index, data);
            }
        }

        let matching = Matching::by_content(&own.data, &new.data, shape.id_key.as_deref(), &|_| Snapshot::Absent);
        for (index, found) in new.indexes.into_iter().zip(matching.by_position(&|row| has_parts(shape, row), false)) {
            sources[index] = found.map(|nth| own.indexes[nth]);
        }
    }
}

/// Some rows of a list, with their indexes in it.
#[derive(Default)]
struct Rows {
    indexes: Vec<usize>,
    data: Vec<Snapshot>,
}

impl Rows {
    fn push(&mut self, index: usize, data: &Snapshot) {
        self.indexes.push(index);
        self.data.push(data.clone());
    }
}

/// Returns whether an item of a list or a tree can be edited in part. A string can only if it is a text.
pub(super) fn has_parts(container: &Shape, item: &Snapshot) -> bool {
    !matches!(item, Snapshot::Scalar(_)) || container.item().kind() == Some(Kind::Text)
}
