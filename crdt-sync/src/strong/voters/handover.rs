//! The handover: what a replica must hear and receive before it may activate the next voters.

use crdt_core::ReplicaId;

use super::Electorate;
use crate::primitives::Config;

/// The answers of sealed replicas, by their ids. `F` says what one of them had.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Handover<F>(Vec<(ReplicaId, F)>);

impl<F> Handover<F> {
    /// Keeps the first answer of a replica. Later ones name more, so they might never be reached while others write.
    pub(crate) fn hear(&mut self, replica: ReplicaId, had: F) {
        if let Err(at) = self.0.binary_search_by_key(&replica, |(id, _)| *id) {
            self.0.insert(at, (replica, had));
        }
    }

    pub(crate) fn has_heard(&self, replica: ReplicaId) -> bool {
        self.0.iter().any(|(id, _)| *id == replica)
    }

    /// Whether everything is here that a majority of the old voters had.
    pub(crate) fn has_edits(&self, sealed: &Electorate, config: &Config, is_here: impl Fn(&F) -> bool) -> bool {
        let old = self.0.iter().filter(|(id, _)| sealed.voters.contains(*id));
        old.filter(|(_, had)| is_here(had) || faulty!(config, EditsNotHandedOver)).count() >= sealed.voters.majority()
    }

    /// Whether all next voters have answered. Voters that can't vote would stop the scope for good, and one whose store is
    /// in doubt may need all the others.
    pub(crate) fn has_successors(&self, sealed: &Electorate) -> bool {
        sealed.next.as_ref().is_some_and(|next| next.ids().iter().all(|id| self.has_heard(*id)))
    }
}
