//! Remembers the entries that were removed lately, as the state keeps no trace of them.

use core::panic::AssertUnwindSafe;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;

use spin::Once;

use super::conflicts::dots_of;
use super::rewrite::{decode, encode};
use super::{Conflict, ConflictWatch, Located, add_part};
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

impl ConflictWatch {
    /// Remembers the [removed entries](crate::Report::removed) of an edit with these dots.
    #[doc(hidden)]
    pub fn note_removal(&mut self, entries: Vec<u8>, dots: &DotSet, by: Option<Dot>) {
        let Removals { all, bytes, .. } = &mut self.removals;
        if entries.is_empty() || entries.len() > BYTES_MAX / 2 {
            return;
        }
        *bytes += entries.len() + OVERHEAD_BYTES;
        let (open, items) = (dots.difference(&self.told), Arc::default());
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
    }

    /// Forgets the removed entries, as an erasure must.
    pub fn forget_removed(&mut self) {
        self.removals = Removals::default();
    }

    /// Returns the [`edit`](Conflict::edit) of a conflict with all that this watch knows of the removed items around it. Use it if
    /// an item went before the edit arrived, or after the report.
    #[must_use]
    pub fn complete<S: DotStore>(&self, state: &Causal<S>, edit: &[u8]) -> Vec<u8> {
        let Some([own, mut around]) = decode::<S>(edit) else { return edit.to_vec() };
        let root_in = |state: &Causal<S>| {
            let lost = self.enclosed(state, (&own.held, &own.seen)).pop()?;
            let has_inner = lost.path.iter().skip(lost.root.len()).any(|step| !matches!(step, Step::Field(_)));
            Some((lost.root, lost.origin, has_inner))
        };
        // The state with the items that were found. Each one uncovers the next, which has gone before it.
        let (mut restored, mut root) = (None::<Causal<S>>, root_in(state));
        for removal in self.removals.all.iter().rev().filter(|removal| removal.has_several) {
            let Some((path, origin, has_inner)) = &root else { break };
            if matches!((path.last(), removal.items.get()), (Some(Step::Item { id, .. }), Some(items)) if !items.contains(*id))
            {
                continue;
            }
            let Ok(gone) = Causal::<S>::decode(&removal.entries) else { continue };
            removal.items.call_once(|| self.items_of(&gone));
            let now = restored.as_ref().unwrap_or(state);
            let mut inside = self.enclosed(now, (&gone.held, &gone.seen.difference(&self.told)));
            inside.retain(|it| it.root == *path && it.origin == *origin);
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
        let (mut unswept, mut conflicts) = (None::<Causal<S>>, Vec::new());
        for edit in edits {
            let Some([own, around]) = decode::<S>(edit) else { continue };
            // The store of the document may have lost its last writes.
            if !own.seen.is_subset(&state.seen) {
                continue;
            }
            if state.live_within(&own.seen) != own.seen {
                add_part(unswept.get_or_insert_with(|| state.clone()), &own.held, &own.seen);
            }
            let remover = around.seen.difference(&around.live()).iter().next();
            let now = unswept.as_ref().unwrap_or(state);
            conflicts.append(&mut self.among(now, &own.seen, &around.held, remover, &|_, _| true));
        }
        conflicts
    }
}
