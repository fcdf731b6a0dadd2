//! The base of a form, which follows the form's saves.

use alloc::vec::Vec;

use super::plan::Saved;
use super::{PlainError, Planner, Shape, Snapshot};
use crate::clock::dot_set::DotSet;
use crate::state::patch::Sweep;
use crate::state::store::DotStore;
use crate::types::view;
use crate::types::view::View;
use crate::visibility::Conflict;
use crate::{Edit, Timestamp};

/// What a form was filled from, and after a save what it has saved. So a double click or an autosave writes only what
/// has changed since the last save.
///
/// Make one from a [`Snapshot`] for each form that opens. If an edit may be rolled back after the save, pass a clone, and
/// keep that once the edit has succeeded.
#[derive(Clone, Debug)]
pub struct Base {
    pub(super) data: Snapshot,
    /// The items that its saves have created.
    own_items: DotSet,
    /// True once `data` is that of a save, and no longer the snapshot.
    pub(super) is_saved: bool,
}

impl From<Snapshot> for Base {
    fn from(data: Snapshot) -> Self {
        Self { data, own_items: DotSet::new(), is_saved: false }
    }
}

/// Plans a save, given the stored data, the base and the form's data.
type Plan = fn(&mut Planner, View<'_>, &Snapshot, &Snapshot) -> Result<(), PlainError>;

impl Base {
    /// Saves `data` as `plan` says, and then takes it for the base. After an error, the base is as it was.
    pub(super) fn save<S: DotStore>(
        &mut self,
        shape: &Shape,
        edit: &mut Edit<'_, S>,
        stamp: Timestamp,
        data: &Snapshot,
        plan: Plan,
    ) -> Result<Vec<Conflict>, PlainError> {
        let mut planner = shape.run_planner(edit, &|planner, view| {
            planner.own_items.clone_from(&self.own_items);
            plan(planner, view, &self.data, data)
        })?;
        let losses = core::mem::take(&mut planner.losses);
        let pairings = core::mem::take(&mut planner.pairings);
        let conflicts = planner.finish().apply_reporting(losses, edit, shape, stamp, Sweep::Witnessed)?;

        let mut saved = Saved::new(pairings, &mut self.own_items);
        let next = view::with(shape, edit.view(), |view| saved.base(view, &self.data, data));
        self.data = next.expect("the planner has viewed this store");
        self.is_saved = true;
        Ok(conflicts)
    }
}
