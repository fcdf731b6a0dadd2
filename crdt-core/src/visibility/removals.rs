//! Remembers the entries that were removed lately, as the state keeps no trace of them.
//!
//! A watch keeps the entries that each edit and merge has removed, up to [`BYTES_MAX`], and forgets the oldest first.
//! It uses them to bring a removed item back whole, and to find removals that have lost (see `cleared.rs`).
//!
//! ```text
//! Bob removes the card "Tea". Later, Ann's concurrent ", green" arrives.
//!
//! her report has only ", green", as the card went in an earlier merge
//! `complete` adds the remembered card, so that writing the report again gives "Tea, green"
//! ```

use core::panic::AssertUnwindSafe;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use spin::Once;

use super::report::{HiddenRun, dots_of};
use super::stored::StoredEdit;
use super::{Conflict, ConflictWatch, Located, add_part};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::data::change::{Path, Step};
use crate::state::store::DotStore;
use crate::types::view;
use crate::{Causal, ReplicaId};

/// The most memory that the removals of one watch take.
const BYTES_MAX: usize = 4 << 20;
/// The approximate memory that a removal takes beside its encoded entries.
const OVERHEAD_BYTES: usize = 300;

/// The entries that one edit or one merge has removed.
#[derive(Clone, Debug)]
pub(super) struct Removal {
    /// An encoded state, so that the watch needs no type.
    pub(super) entries: Vec<u8>,
    /// The dots whose removal can still turn out to have lost. A dot is settled once a concurrent edit has left a value
    /// at its place.
    pub(super) unsettled: DotSet,
    /// A dot of the edit, if one writer has made it.
    pub(super) remover: Option<Dot>,
    /// Whether it has more than one entry. A single entry is no item with content, so a search for content skips it.
    has_several: bool,
    /// A cache of the ids of the items and nodes that the entries lie in. It is filled when the entries are first
    /// decoded.
    item_ids: Arc<AssertUnwindSafe<Once<DotSet>>>,
}

/// The removals that a watch remembers.
#[derive(Clone, Default, Debug)]
pub(super) struct Removals {
    /// The oldest first.
    pub(super) queue: VecDeque<Removal>,
    /// The memory that the queue takes.
    bytes: usize,
    /// For some writers, the dots whose places they have emptied, too, before they heard of the removal here. They may
    /// still write there, concurrently with that removal.
    pub(super) emptied: Vec<(ReplicaId, DotSet)>,
}

/// The outermost hidden item around an edit.
#[derive(PartialEq)]
struct Root {
    path: Path,
    /// See [`HiddenRun::origin`].
    origin: Option<Dot>,
    /// Whether a key or an item lies between the root and the edit. That may have been removed before the root.
    has_inner_items: bool,
    /// Whether the edit's path enters the root by an item, and not by a key or a field. `None` if it ends at the root.
    is_array: Option<bool>,
}

impl Root {
    /// Returns whether a removed run lay in this root, and not in another one that has had the same path.
    fn contains(&self, run: &HiddenRun) -> bool {
        // An object and an array of JSON may have had one place, and no ids.
        let is_array = is_item_at(&run.path, self.path.len());
        let is_other_kind = is_array.zip(self.is_array).is_some_and(|(one, other)| one != other);
        run.root == self.path && run.origin == self.origin && !is_other_kind
    }
}

/// Returns whether the step at an index of a path names an item, or `None` if the path is shorter.
fn is_item_at(path: &[Step], index: usize) -> Option<bool> {
    path.get(index).map(|step| matches!(step, Step::Item { .. }))
}

impl ConflictWatch {
    /// Remembers the [removed entries](crate::internal::Report::removed) of an edit with these dots.
    #[doc(hidden)]
    pub fn note_removal(&mut self, entries: Vec<u8>, dots: &DotSet, by: Option<Dot>) {
        // One large removal must not push out all others.
        if entries.is_empty() || entries.len() > BYTES_MAX / 2 {
            return;
        }

        let Removals { queue, bytes, .. } = &mut self.removals;
        *bytes += entries.len() + OVERHEAD_BYTES;
        queue.push_back(Removal {
            entries,
            unsettled: dots.difference(&self.known_hidden),
            remover: by,
            has_several: dots.len() > 1,
            item_ids: Arc::default(),
        });

        while *bytes > BYTES_MAX
            && let Some(oldest) = queue.pop_front()
        {
            *bytes -= oldest.entries.len() + OVERHEAD_BYTES;
        }
    }

    /// Takes over the shape and the conflicts of a newer watch of the same state, and keeps the removed entries.
    #[doc(hidden)]
    pub fn continue_as(&mut self, newer: Self) {
        self.shape = newer.shape;
        self.known_hidden.union_with(&newer.known_hidden);
        self.superseded.union_with(&newer.superseded);
    }

    /// Forgets the removed entries, as an erasure must.
    pub fn forget_removed(&mut self) {
        self.removals = Removals::default();
    }

    /// Returns the [`edit`](Conflict::edit) of a conflict with all that this watch knows of the removed items around it. Use it if
    /// an item went before the edit arrived, or after the report.
    #[must_use]
    pub fn complete<S: DotStore>(&self, state: &Causal<S>, edit: &[u8]) -> Vec<u8> {
        let stored = StoredEdit::<S>::decode(edit).filter(|stored| !stored.is_replacement());
        let Some(StoredEdit { entries, mut context }) = stored else { return edit.to_vec() };

        // Search from the newest removal to the oldest. Each item that is found goes into a copy of the state, where it
        // uncovers the next root: an inner item that was removed before it.
        let mut restored = None::<Causal<S>>;
        let mut next_root = self.root_of(state, &entries);
        let mut older = self.removals.queue.iter().rev().filter(|removal| removal.has_several);
        while let Some(removal) = older.next() {
            let Some(root) = &next_root else { break };
            let Some(removed) = self.decode_if_relevant::<S>(removal, &root.path) else { continue };

            // Entries that were hidden before their removal belong to reports of their own.
            let once_shown = removed.seen.difference(&self.known_hidden);
            let mut runs = self.find_in_hidden_items(restored.as_ref().unwrap_or(state), &removed.held, &once_shown);
            runs.retain(|run| root.contains(run));
            let found = dots_of(&runs);
            if found.is_empty() {
                continue;
            }

            // The edit may have this item already, and still lack an inner one. Looking for that copies the whole state,
            // so the search goes on only if an older removal has taken something inside this root.
            add_part(&mut context, &removed.held, &found);
            if !root.has_inner_items || !older.clone().any(|it| self.has_entries_below::<S>(it, &root.path)) {
                break;
            }

            // If the root stays hidden, the search ends, as an older removal has only an older version of it.
            let restored = restored.get_or_insert_with(|| state.clone());
            add_part(restored, &removed.held, &found);
            next_root = self.root_of(restored, &entries).filter(|inner| inner != root);
        }
        StoredEdit::encode(&entries, &context)
    }

    /// Returns whether a removal has taken entries at or below a path.
    fn has_entries_below<S: DotStore>(&self, removal: &Removal, path: &[Step]) -> bool {
        let Some(removed) = self.decode_if_relevant::<S>(removal, path) else { return false };
        let mut has_entries = false;
        Located::each(&removed.held, &removed.seen, &self.shape, &mut |at| has_entries |= at.path.starts_with(path));
        has_entries
    }

    /// Finds the outermost item that `state` hides around the entries of a stored edit. Returns `None` if all items
    /// around them show.
    fn root_of<S: DotStore>(&self, state: &Causal<S>, entries: &Causal<S>) -> Option<Root> {
        let HiddenRun { path, root, origin, .. } =
            self.find_in_hidden_items(state, &entries.held, &entries.seen).pop()?;
        let has_inner_items = path.iter().skip(root.len()).any(|step| !matches!(step, Step::Field(_)));
        let is_array = is_item_at(&path, root.len());
        Some(Root { path: root, origin, has_inner_items, is_array })
    }

    /// Returns an edit for [`Edit::write_again`](crate::Edit::write_again) that brings back the removed items on the path of
    /// [a form's conflict](crate::plain::Shape::assign_reporting), if this watch saw them go. Write it before that conflict.
    /// They keep their ids, so an item that somebody else brings back, too, shows once.
    #[must_use]
    pub fn removed_around<S: DotStore>(&self, state: &Causal<S>, path: &[Step]) -> Option<Vec<u8>> {
        let steps_shown = view::with(&self.shape, Some(&state.held.store), |mut at| {
            path.iter().take_while(|step| at.below(step).map(|inner| at = inner).is_some()).count()
        })?;

        // An inner item may have gone before an outer one, so each key and item that does not show is looked up.
        let mut items = Causal::<S>::new();
        for len in (steps_shown + 1..=path.len()).filter(|len| !matches!(path[len - 1], Step::Field(_))) {
            let item_path = &path[..len];
            let has_come_with_outer_item = self.entries_of_item(&items, item_path).is_some();
            if has_come_with_outer_item {
                continue;
            }

            // An empty item is a single entry, and has to come back for the sake of its id.
            let has_id = matches!(path[len - 1], Step::Item { .. });
            for removal in self.removals.queue.iter().rev().filter(|removal| removal.has_several || has_id) {
                if let Some(removed) = self.decode_if_relevant::<S>(removal, item_path)
                    && let Some(inside) = self.entries_of_item(&removed, item_path)
                {
                    add_part(&mut items, &removed.held, &inside);
                    break;
                }
            }
        }
        (!items.seen.is_empty()).then(|| StoredEdit::encode(&items, &Causal::new()))
    }

    /// Returns the dots of the entries at and below a path, apart from known hidden ones. Returns `None` unless one
    /// lies at the path itself, as the insertion of an item does.
    fn entries_of_item<S: DotStore>(&self, part: &Causal<S>, item_path: &[Step]) -> Option<DotSet> {
        let mut inside = DotSet::new();
        let mut has_item = false;
        Located::each(&part.held, &part.seen.difference(&self.known_hidden), &self.shape, &mut |at| {
            if at.path.starts_with(item_path) {
                has_item |= at.path.len() == item_path.len();
                inside.insert_dots(at.dots);
            }
        });
        has_item.then_some(inside)
    }

    /// Decodes the entries of a removal, unless its cache of ids shows that none lay in the item at this path. The
    /// cache is filled here, so that later searches for other items need not decode the removal again.
    fn decode_if_relevant<S: DotStore>(&self, removal: &Removal, item_path: &[Step]) -> Option<Causal<S>> {
        if let (Some(Step::Item { id, .. }), Some(item_ids)) = (item_path.last(), removal.item_ids.get())
            && !item_ids.contains(*id)
        {
            return None;
        }

        let removed = Causal::decode(&removal.entries).ok()?;
        removal.item_ids.call_once(|| self.item_ids_in(&removed));
        Some(removed)
    }

    /// Returns the ids of all list items and tree nodes on the paths of some removed entries.
    fn item_ids_in<S: DotStore>(&self, removed: &Causal<S>) -> DotSet {
        let mut ids = DotSet::new();
        Located::each(&removed.held, &removed.seen, &self.shape, &mut |at| {
            for step in &at.path {
                if let Step::Item { id, .. } = step {
                    ids.insert(*id);
                }
            }
        });
        ids
    }

    /// Reports the stored [edits](Conflict::edit) of earlier conflicts again, with their whole items, even if they were swept away
    /// since. Those that show by now are left out. Call it before [`look`](Self::look), which then skips them.
    pub fn recall<S: DotStore>(&mut self, state: &Causal<S>, edits: &[Vec<u8>]) -> Vec<Conflict> {
        // A copy of the state, with the stored entries that it no longer holds. It is made only if there are some.
        let mut unswept = None::<Causal<S>>;
        let mut conflicts = Vec::new();
        for edit in edits {
            let Some(stored) = StoredEdit::<S>::decode(edit) else { continue };
            let StoredEdit { entries, context } = &stored;
            // The store of the document may have lost its last writes.
            if !entries.seen.is_subset(&state.seen) {
                continue;
            }

            let remover = stored.remover();
            if stored.is_replacement() {
                conflicts.extend(remover.and_then(|remover| self.recall_replacement(state, edit, context, remover)));
                continue;
            }
            if stored.is_lost_removal() {
                self.recall_lost_removal(state, &context.live(), remover, &mut conflicts);
                continue;
            }

            if state.live_within(&entries.seen) != entries.seen {
                add_part(unswept.get_or_insert_with(|| state.clone()), &entries.held, &entries.seen);
            }

            // The marks of a stored edit were reported before, so whatever covers them counts as concurrent.
            let with_entries = unswept.as_ref().unwrap_or(state);
            conflicts
                .append(&mut self.report_hidden(with_entries, &entries.seen, &context.held, remover, &|_, _| true));
        }
        conflicts
    }
}
