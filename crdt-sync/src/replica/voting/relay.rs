//! Sets up the voting of a relay's replica.

use crdt_core::ReplicaId;

use super::{Alone, Source, Voting};

impl Voting {
    /// Makes this the replica of a relay, which announces its voters to clients. `alone` lets its store be the only
    /// voter, unless voters are configured. `former` lists the stores that this one was restored from.
    pub(crate) fn serve(&mut self, alone: Option<Alone>, former: &[ReplicaId]) {
        let relay = self.relay.get_or_insert_default();
        relay.alone = if self.source == Source::Configured { None } else { alone };
        relay.former = former.iter().map(|store| (*store, ())).collect();
        // Another claim may hold now, so it is read again.
        self.claim_field_len = usize::MAX;
    }

    pub(crate) fn fence_answers(&mut self) {
        self.relay.get_or_insert_default().is_fenced = true;
    }
}
