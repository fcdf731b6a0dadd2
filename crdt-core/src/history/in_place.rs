//! Records the overwrite of a register from its description, after its edit has succeeded.
//!
//! An [`Overwrite`] replaces the only write of a register in place, without passing through a recorder. It names the
//! `old` and the `new` dot, and has the writes `before` and `after`. That is enough to give the history what recording
//! the edit would have.
//!
//! A *record* notes what one edit wrote and removed, and a *step* is the records that are undone together. The history
//! keeps the entries that they name in two stores, `written` and `removed`.

use alloc::vec::Vec;

use super::record::Record;
use super::{History, Recording};
use crate::state::indexed::Indexed;
use crate::state::query::Context;
use crate::types::record::overwrite::swap;
use crate::{Causal, Document, Dot, Overwrite};

impl History<Document> {
    /// Adds an [overwrite](crate::Edit::overwrite) to the latest step, as recording the write and joining it would.
    ///
    /// Since then, `state` may only have overwritten other registers. No write on the way to this one may have lost to a tag of JSON.
    #[doc(hidden)]
    pub fn join_overwrite(&mut self, state: &Causal<Document>, overwrite: &Overwrite) {
        let Overwrite { old, new, .. } = *overwrite;

        // If the open step wrote the old value itself, the new dot only takes the place of the one that its records
        // name.
        let named = if self.is_open { self.overwrites.replace(old, new) } else { None };
        let Some(named) = named else { return self.add_record(&state.held, overwrite) };
        self.overwrites.note_last(new);

        // The history holds the write that its records name, and the latest one.
        if named == old {
            copy_entry(&state.held, new, &mut self.written, new);
        } else {
            self.written.swap_write(old, new, overwrite.after.clone(), swap);
        }
    }

    /// Adds a record for an overwrite whose old value an undo has to bring back, and joins it to the latest step.
    /// `held` is the state after the overwrite, so the old entry has to be rebuilt from the new one.
    fn add_record(&mut self, held: &Indexed<Document>, overwrite: &Overwrite) {
        let Overwrite { old, new, .. } = *overwrite;
        let seed = held.live.seed();
        self.adopt_seed(seed);

        // The old entry differs from the new one only in its write. So `removed` gets a copy of the new entry under the
        // old dot, and then the value from before is swapped into that copy.
        copy_entry(held, new, &mut self.written, new);
        copy_entry(held, new, &mut self.removed, old);
        self.removed.swap_write(old, old, overwrite.before.clone(), swap);

        let mut record = Record::new();
        record.added.insert(new);
        record.written.insert(new);
        record.removed.insert(old);
        // The query `Context` reads what the overwrite has left in the register, and `guard` notes it. An undo brings
        // the old write back only if that is unchanged.
        let mut entry = held.entry(new).expect("the new write is live");
        record.guard(old.into(), Context::default().ask(&mut entry, Some(&held.store), None));
        // The entries are in the history's stores already, so the recording has none.
        self.add_recording(
            Recording { step: Vec::from([record]), removed: None, written: None, undone: None, seed },
            super::Joins::Step,
        );
    }
}

/// Copies the entry of a live dot into one of the history's stores, where it gets the dot `copy`.
fn copy_entry(from: &Indexed<Document>, dot: Dot, to: &mut Indexed<Document>, copy: Dot) {
    let place = from.live.get(dot).expect("the new write is live");
    to.copy_in(copy.into(), &from.store, &place);
}
