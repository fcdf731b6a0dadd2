//! Remembers the entries that were removed lately, as the state keeps no trace of them.

use core::panic::AssertUnwindSafe;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use spin::Once;

use super::replacement::is_replacement;
use super::report::{Lost, dots_of};
use super::rewrite::{decode, encode};
use super::{Conflict, ConflictWatch, Located, add_part};
use crate::types::view;
use crate::{Causal, Dot, DotSet, DotStore, ReplicaId, Step};

const BYTES_MAX: usize = 4 << 20;
/// About what a removal takes beside its encoded entries.
const OVERHEAD_BYTES: usize = 300;

/// The entries that one edit or one merge has removed.
#[derive(Clone, Debug)]
pub(super) struct Removal {
    /// An encoded state, so that the watch needs no type.
    pub(super) entries: Vec<u8>,
    /// Those of their dots that no concurrent edit is known to have removed, too.
    pub(super) open: DotSet,
    /// A dot of the edit, if one writer has made it.
    pub(super) by: Option<Dot>,
    /// One entry alone is no item with content.
    has_several: bool,
    /// The ids of the items and nodes that the entries lie in. They are known once the entries were decoded, and save doing that again.
    items: Arc<AssertUnwindSafe<Once<DotSet>>>,
}

#[derive(Clone, Default, Debug)]
pub(super) struct Removals {
    /// The oldest first.
    pub(super) all: VecDeque<Removal>,
    bytes: usize,
    /// Dots whose place a writer has emptied, too, before it heard of their removal here. It may still write there.
    pub(super) emptied: Vec<(ReplicaId, DotSet)>,
}

fn is_item_at(path: &[Step], at: usize) -> Option<bool> {
    path.get(at).map(|step| matches!(step, Step::Item { .. }))
}

impl ConflictWatch {
    /// Remembers the [removed entries](crate::Report::removed) of an edit with these dots.
    #[doc(hidden)]
    pub fn note_removal(&mut self, entries: Vec<u8>, dots: &DotSet, by: Option<Dot>) {
        let Removals { all, bytes, .. } = &mut self.removals;
        if entries.is_empty() || entries.len() > BYTES_MAX / 2 {
            return;
        }
        *bytes += entries.len() + OVERHEAD_BYTES;
        let open = dots.difference(&self.told);
        let items = Arc::default();
        all.push_back(Removal { entries, open, by, has_several: dots.len() > 1, items });
        while *bytes > BYTES_MAX
            && let Some(oldest) = all.pop_front()
        {
            *bytes -= oldest.entries.len() + OVERHEAD_BYTES;
        }
    }

    /// Takes over the shape and the conflicts of a newer watch of the same state, and keeps the removed entries.
    #[doc(hidden)]
    pub fn continue_as(&mut self, newer: Self) {
        self.shape = newer.shape;
        self.told.union_with(&newer.told);
        self.replaced.union_with(&newer.replaced);
    }

    /// Forgets the removed entries, as an erasure must.
    pub fn forget_removed(&mut self) {
        self.removals = Removals::default();
    }

    /// Returns the [`edit`](Conflict::edit) of a conflict with all that this watch knows of the removed items around it. Use it if
    /// an item went before the edit arrived, or after the report.
    #[must_use]
    pub fn complete<S: DotStore>(&self, state: &Causal<S>, edit: &[u8]) -> Vec<u8> {
        let Some([own, mut around]) = decode::<S>(edit).filter(|[own, _]| !is_replacement(own)) else {
            return edit.to_vec();
        };

        let root_in = |state: &Causal<S>| {
            let lost = self.enclosed(state, (&own.held, &own.seen)).pop()?;
            let has_inner = lost.path.iter().skip(lost.root.len()).any(|step| !matches!(step, Step::Field(_)));
            let is_array = is_item_at(&lost.path, lost.root.len());
            Some((lost.root, lost.origin, has_inner, is_array))
        };

        // The state with the items that were found. Each one uncovers the next, which has gone before it.
        let mut restored = None::<Causal<S>>;
        let mut root = root_in(state);
        for removal in self.removals.all.iter().rev().filter(|removal| removal.has_several) {
            let Some((path, origin, has_inner, is_array)) = &root else { break };
            let Some(gone) = self.entries_of::<S>(removal, path) else { continue };
            let now = restored.as_ref().unwrap_or(state);
            let mut inside = self.enclosed(now, (&gone.held, &gone.seen.difference(&self.told)));

            // An object and an array of JSON may have had one place, and no ids.
            let is_other_kind =
                |it: &Lost| is_item_at(&it.path, path.len()).zip(*is_array).is_some_and(|(one, other)| one != other);
            inside.retain(|it| it.root == *path && it.origin == *origin && !is_other_kind(it));
            let found = dots_of(&inside);
            if found.is_empty() {
                continue;
            }
            if found.is_subset(&around.seen) {
                break;
            }

            add_part(&mut around, &gone.held, &found);
            if !has_inner {
                break;
            }

            let restored = restored.get_or_insert_with(|| state.clone());
            add_part(restored, &gone.held, &found);
            let next = root_in(restored);
            root = if next == root { None } else { next };
        }
        encode([&own, &around])
    }

    /// Returns an edit for [`Edit::write_again`](crate::Edit::write_again) that brings back the removed items around the path of
    /// [a form's conflict](crate::plain::Shape::assign_reporting), if this watch saw them go. Write it before that conflict.
    #[must_use]
    pub fn removed_around<S: DotStore>(&self, state: &Causal<S>, path: &[Step]) -> Option<Vec<u8>> {
        let shown = view::with(&self.shape, Some(&state.held.store), |mut at| {
            path.iter().take_while(|step| at.below(step).map(|inner| at = inner).is_some()).count()
        })?;
        let mut items = Causal::<S>::new();

        // An inner item may have gone before an outer one, so each is looked up.
        for len in (shown + 1..path.len()).filter(|len| !matches!(path[len - 1], Step::Field(_))) {
            let find = |from: &Causal<S>| {
                let mut inside = DotSet::new();
                let mut has_item = false;
                Located::each(&from.held, &from.seen.difference(&self.told), &self.shape, &mut |at| {
                    if at.path.starts_with(&path[..len]) {
                        has_item |= at.path.len() == len;
                        inside.insert_dots(at.dots);
                    }
                });
                has_item.then_some(inside)
            };
            if find(&items).is_some() {
                continue;
            }
            for removal in self.removals.all.iter().rev().filter(|removal| removal.has_several) {
                if let Some(gone) = self.entries_of::<S>(removal, &path[..len])
                    && let Some(inside) = find(&gone)
                {
                    add_part(&mut items, &gone.held, &inside);
                    break;
                }
            }
        }
        (!items.seen.is_empty()).then(|| encode([&items, &Causal::new()]))
    }

    /// Decodes a removal, unless it is known to have nothing of the item at this path.
    fn entries_of<S: DotStore>(&self, removal: &Removal, path: &[Step]) -> Option<Causal<S>> {
        if let (Some(Step::Item { id, .. }), Some(items)) = (path.last(), removal.items.get())
            && !items.contains(*id)
        {
            return None;
        }
        let gone = Causal::decode(&removal.entries).ok()?;
        removal.items.call_once(|| self.items_of(&gone));
        Some(gone)
    }

    fn items_of<S: DotStore>(&self, gone: &Causal<S>) -> DotSet {
        let mut items = DotSet::new();
        Located::each(&gone.held, &gone.seen, &self.shape, &mut |at| {
            for step in &at.path {
                if let Step::Item { id, .. } = step {
                    items.insert(*id);
                }
            }
        });
        items
    }

    /// Reports the stored [edits](Conflict::edit) of earlier conflicts again, with their whole items, even if they were swept away
    /// since. Those that show by now are left out. Call it before [`look`](Self::look), which then skips them.
    pub fn recall<S: DotStore>(&mut self, state: &Causal<S>, edits: &[Vec<u8>]) -> Vec<Conflict> {
        let mut unswept = None::<Causal<S>>;
        let mut conflicts = Vec::new();
        for edit in edits {
            let Some([own, around]) = decode::<S>(edit) else { continue };
            // The store of the document may have lost its last writes.
            if !own.seen.is_subset(&state.seen) {
                continue;
            }

            let remover = around.seen.difference(&around.live()).iter().next();
            if is_replacement(&own) {
                conflicts.extend(remover.and_then(|dot| self.recall_replacement(state, (edit, &around), dot)));
                continue;
            }

            if state.live_within(&own.seen) != own.seen {
                add_part(unswept.get_or_insert_with(|| state.clone()), &own.held, &own.seen);
            }
            if own.seen.is_empty() {
                self.recall_lost_removal(state, &around.live(), remover, &mut conflicts);
                continue;
            }

            let now = unswept.as_ref().unwrap_or(state);
            conflicts.append(&mut self.among(now, &own.seen, &around.held, remover, &|_, _| true));
        }
        conflicts
    }
}
