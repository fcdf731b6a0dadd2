//! Records the overwrite of a register from its description, after its edit has succeeded.
//!
//! An [`Overwrite`] replaces the only write of a register in place, without passing through a recorder. It names the
//! `old` and the `new` dot, and has the writes `before` and `after`. That is enough to give the history what recording
//! the edit would have.
//!
//! The history keeps the entries that its undo entries name in two stores, `written` and `removed`.

use alloc::vec::Vec;

use super::record::UndoEntry;
use super::{History, Joins, Recording, Rewrite};
use crate::clock::dot::Dot;
use crate::state::edit::overwrite::Overwrite;
use crate::state::indexed::Indexed;
use crate::state::query::Context;
use crate::state::store::DotStore;
use crate::types::record::overwrite::swap;
use crate::{Causal, Document};

/// An overwrite with all that a history needs from the state, so that it can wait while further edits are made.
pub struct RecordedOverwrite {
    overwrite: Overwrite,
    entry: <Document as DotStore>::Entry,
    left: Context,
    seed: u64,
}

impl RecordedOverwrite {
    /// Reads an overwrite from a state that is as [`History::join_overwrite`] needs it.
    #[must_use]
    pub fn new(state: &Causal<Document>, overwrite: Overwrite) -> Self {
        let mut entry = state.held.entry(overwrite.new).expect("the new write is live");
        let left = Context::default().ask(&mut entry, Some(&state.held.store), None);
        Self { overwrite, entry, left, seed: state.hash_seed() }
    }
}

impl core::fmt::Debug for RecordedOverwrite {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        self.overwrite.fmt(f)
    }
}

impl History<Document> {
    /// Adds an [overwrite](crate::Edit::overwrite) to the latest step, as recording the write and joining it would.
    ///
    /// Since then, `state` may only have overwritten other registers. No write on the way to this one may have lost to a tag of JSON.
    #[doc(hidden)]
    pub fn join_overwrite(&mut self, state: &Causal<Document>, overwrite: &Overwrite) {
        let held = &state.held;
        let place = || held.live.get(overwrite.new).expect("the new write is live");
        let copy = |to: &mut Indexed<Document>, dot: Dot| to.copy_in(dot.into(), &held.store, &place());
        if self.needs_record(overwrite, &copy) {
            let mut entry = held.store.entry(overwrite.new, &place());
            let left = Context::default().ask(&mut entry, Some(&held.store), None);
            self.add_record(overwrite, &copy, left, state.hash_seed());
        }
    }

    /// Like [`join_overwrite`](Self::join_overwrite), whatever has become of the state since.
    #[doc(hidden)]
    pub fn join_recorded_overwrite(&mut self, RecordedOverwrite { overwrite, entry, left, seed }: RecordedOverwrite) {
        let copy = |to: &mut Indexed<Document>, dot: Dot| to.put_in(dot, entry.clone());
        if self.needs_record(&overwrite, &copy) {
            self.add_record(&overwrite, &copy, left, seed);
        }
    }

    /// Takes in an overwrite that an undo need not take back by itself. Returns true, and changes nothing, for any other.
    fn needs_record(&mut self, overwrite: &Overwrite, copy: &CopyEntry<'_>) -> bool {
        let Overwrite { old, new, .. } = *overwrite;
        if !self.is_open {
            let Some(rewrite) = Rewrite::of(overwrite) else { return true };
            self.follow(&rewrite);
            return false;
        }

        // If the open step wrote the old value itself, the new dot only takes the place of the one that its undo
        // entries name.
        let Some(named) = self.overwrites.replace(old, new) else { return true };
        self.overwrites.note_last(new);

        // The history holds the write that its undo entries name, and the latest one.
        if named == old {
            copy(&mut self.written, new);
        } else {
            self.written.swap_write(old, new, overwrite.after.clone(), swap);
        }
        false
    }

    /// Adds an undo entry for an overwrite whose old value an undo has to bring back, and joins it to the latest step.
    /// `left` is what the overwrite has left in the register. An undo brings the old write back only if that is
    /// unchanged.
    fn add_record(&mut self, overwrite: &Overwrite, copy: &CopyEntry<'_>, left: Context, seed: u64) {
        let Overwrite { old, new, .. } = *overwrite;
        self.adopt_seed(seed);

        // The old entry differs from the new one only in its write. So `removed` gets a copy of the new entry under the
        // old dot, and then the value from before is swapped into that copy.
        copy(&mut self.written, new);
        copy(&mut self.removed, old);
        self.removed.swap_write(old, old, overwrite.before.clone(), swap);

        let mut undo_entry = UndoEntry::new();
        undo_entry.added.insert(new);
        undo_entry.written.insert(new);
        undo_entry.removed.insert(old);
        undo_entry.guard(old.into(), left);

        // The entries are in the history's stores already, so the recording has none.
        let step = Vec::from([undo_entry]);
        let recording = Recording { step, removed: None, written: None, undone: None, rewrite: None, seed };
        self.add_recording(recording, Joins::Step);
    }
}

/// Copies the new entry of an overwrite into one of the history's stores, under the given dot.
type CopyEntry<'a> = dyn Fn(&mut Indexed<Document>, Dot) + 'a;
