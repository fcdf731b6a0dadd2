//! Collects the paths that edits and merges write to, while the application wants to be told of changes at some path.
//! The driver takes the paths, and wakes those followers.

use crdt_core::changes::Path;

use crate::model::{Model, StateOps as _};
use crate::replica::Replica;

impl<S: Model> Replica<S> {
    /// Returns the paths that were collected since the last call, and sets whether further ones are collected.
    pub(crate) fn take_touched(&mut self, is_wanted: bool) -> Vec<Path> {
        std::mem::replace(&mut self.touched, is_wanted.then(Vec::new)).unwrap_or_default()
    }

    /// Collects the paths that a delta writes to or removes from. Call this before it is merged.
    pub(in crate::replica) fn note_touched(&mut self, delta: &S::Delta) {
        if let Some(touched) = &mut self.touched {
            touched.append(&mut self.state.paths_of(delta));
        }
    }

    /// Collects the paths of the entries of a delta that the state has already. It compares the delta with an empty
    /// state, as nothing in it is new to the present one.
    pub(in crate::replica) fn note_written(&mut self, delta: &S::Delta) {
        if let Some(touched) = &mut self.touched {
            touched.append(&mut self.state.data_type().state_with_seed(0).paths_of(delta));
        }
    }
}
