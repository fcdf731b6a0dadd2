//! Recognises a [`Rewrite`]: an edit that only writes what a reader sees already, such as a register's present value.
//!
//! The write has to happen, as it wins against concurrent ones. But to undo it would change nothing, so it begins no
//! step, and the steps to redo stay. Its new dots count as copies of those that it has replaced, so that the other steps
//! still recognise their writes.

use alloc::vec::Vec;

use super::copies::Copies;
use super::record::{Recorder, first_of, kinds_of, whole};
use super::{History, REDO, UNDO};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::{Observed, Path};
use crate::state::edit::overwrite::Overwrite;
use crate::state::indexed::first_entry;
use crate::state::query::Untimed;
use crate::state::store::DotStore;

/// The writes that a rewrite has replaced, each with the one that stands for it now.
#[derive(Clone, Debug, Default)]
pub struct Rewrite(Vec<Replacement>);

#[derive(Clone, Copy, Debug)]
struct Replacement {
    old: Dot,
    new: Dot,
}

impl Rewrite {
    /// Returns what an overwrite has replaced, if it has written the value that the register had.
    #[must_use]
    pub fn of(overwrite: &Overwrite) -> Option<Self> {
        let Overwrite { old, new, .. } = *overwrite;
        (!overwrite.changes_value()).then(|| Self(Vec::from([Replacement { old, new }])))
    }
}

impl<S: DotStore> Recorder<'_, S> {
    /// Returns what the recorded edit has replaced, if it is a rewrite. Its undo entry must have ended.
    pub(super) fn rewrite(&self) -> Option<Rewrite> {
        let [undo_entry] = &self.step[..] else { return None };
        if undo_entry.removed.is_empty() {
            let is_rewrite = undo_entry.added.len() == 1 && self.removes_nothing(first_of(&undo_entry.added)?);
            return is_rewrite.then(Rewrite::default);
        }
        if undo_entry.guards.iter().map(|guard| guard.dots.len()).sum::<u64>() != undo_entry.removed.len() {
            return None;
        }

        let mut replacements = Vec::new();
        let mut written = DotSet::new();
        for (guard, old) in undo_entry.guards.iter().flat_map(|guard| guard.dots.iter().map(move |old| (guard, old))) {
            let new = guard.only_rival()?;
            let mut before = self.removed.get(old)?;
            let mut after = whole(self.root).entry(new)?;
            Untimed.ask::<S>(&mut before, None, None);
            Untimed.ask::<S>(&mut after, None, None);

            if before != after {
                return None;
            }

            let joins_equals = !written.insert(new);
            match kinds_of::<S>(&after).pop()? {
                Kind::LwwRegister | Kind::LwwMap | Kind::EwFlag | Kind::DwFlag | Kind::OrSet | Kind::RwSet => {}
                // It shows how many equal writes it has.
                Kind::MvRegister if !joins_equals => {}
                // Elsewhere, equal entries may say different things: the place of a moved item also depends on its dot.
                _ => return None,
            }
            replacements.push(Replacement { old, new });
        }

        // A write that joins several stands for none of them, or an undo of one would take the others away.
        if replacements.len() as u64 > written.len() {
            replacements.clear();
        }
        (written == undo_entry.added).then_some(Rewrite(replacements))
    }

    /// Returns whether a write that has replaced nothing only says that its key or element is absent, or its flag off.
    fn removes_nothing(&self, dot: Dot) -> bool {
        let held = whole(self.root);
        let entry = first_entry(held, dot.into());
        let kinds = kinds_of::<S>(&entry);

        // Below the key of a map, even such a write may make that key appear.
        matches!(kinds.last(), Some(Kind::LwwMap | Kind::RwSet | Kind::DwFlag))
            && !kinds.iter().any(|kind| matches!(kind, Kind::OrMap | Kind::GMap))
            && matches!(held.store.observe(&entry, &mut Path::new()), Observed::Absent | Observed::Flag(false))
    }
}

impl<S: DotStore> History<S> {
    /// Lets the steps take the writes of a rewrite for those that it has replaced. A history needs this for each rewrite
    /// of its writer that it does not record, or the steps at those places would be left without effect.
    #[doc(hidden)]
    pub fn follow(&mut self, rewrite: &Rewrite) {
        let mut copies = Copies::default();
        for &Replacement { old, new } in &rewrite.0 {
            // Copies are followed only from the dots that the undo entries name.
            if self.overwrites.is_latest(old) {
                self.overwrites.end(self.stacks[UNDO].back_mut(), &mut self.written);
            }
            copies.note(old.into(), new);
        }

        for stack in [UNDO, REDO] {
            if !self.stacks[stack].is_empty() {
                self.note_copies(stack, &copies);
            }
        }
    }
}
