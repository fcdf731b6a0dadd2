//! The parts of health that only a node asks for.

use crdt_core::clocks::DotSet;

use super::Health;
use crate::model::Model;
use crate::replica::Replica;

impl Health {
    /// Whether the replica is [well](Self::is_well) and has [caught up](Self::has_caught_up), so that it can take requests.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.is_well() && self.has_caught_up
    }
}

impl<S: Model> Replica<S> {
    /// Returns how many of the edits made here the slowest active replica lacks.
    pub(crate) fn behind(&self) -> u64 {
        let own = self.written();
        let others = self.roster.active().filter(|(id, _)| self.identity.is_another(*id, &self.roster));
        others.map(|(_, known)| known.lacking(&own).len()).max().unwrap_or(0)
    }

    /// Returns how many peers have these own edits on disk. They may have been issued again since.
    pub(crate) fn holders(&self, own: &DotSet) -> usize {
        let own = self.rescue.with_reissued(self.journal.received(), own.clone());
        self.roster.holders(&own).filter(|id| self.identity.is_another(*id, &self.roster)).count()
    }
}
