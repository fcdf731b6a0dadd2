//! Notes an overwrite from its description, after its edit has succeeded.

use alloc::vec::Vec;

use super::record::Record;
use super::{History, News};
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
        let named = if self.is_open { self.overwrites.replace(old, new) } else { None };
        let Some(named) = named else { return self.add_record(&state.held, overwrite) };
        self.overwrites.note_last(new);

        // The history holds the write that its records name, and the latest one.
        if named == old {
            copy(&state.held, new, &mut self.written, new);
        } else {
            self.written.swap_write(old, new, overwrite.after.clone(), swap);
        }
    }

    /// Records the overwrite of a value that an undo has to bring back.
    fn add_record(&mut self, held: &Indexed<Document>, overwrite: &Overwrite) {
        let Overwrite { old, new, .. } = *overwrite;
        let seed = held.live.seed();
        self.adopt_seed(seed);

        // The old entry differs from the new one only in its write.
        copy(held, new, &mut self.written, new);
        copy(held, new, &mut self.removed, old);
        self.removed.swap_write(old, old, overwrite.before.clone(), swap);

        let mut record = Record::new();
        record.added.insert(new);
        record.written.insert(new);
        record.removed.insert(old);
        let mut entry = held.entry(new).expect("the new write is live");
        record.guard(old.into(), Context::default().ask(&mut entry, Some(&held.store), None));
        self.take_in(
            News { step: Vec::from([record]), removed: None, written: None, undone: None, seed },
            super::Joins::Step,
        );
    }
}

/// Copies the entry of a live dot into another store, where it gets the dot `copy`.
fn copy(from: &Indexed<Document>, dot: Dot, to: &mut Indexed<Document>, copy: Dot) {
    let place = from.live.get(dot).expect("the new write is live");
    to.copy_in(copy.into(), &from.store, &place);
}
