//! Answers a driver's questions about the other replicas: who they are, who lacks edits, and how far this one is behind
//! them.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::Model;
use crate::primitives::{Ack, Call, Now, Receipt, Steady};
use crate::replica::{Replica, Standing};

/// Another replica of the scope, as a node knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ReplicaStatus {
    /// Its id.
    pub id: ReplicaId,
    /// Whether stable reads, [`Ack::Active`] and the [`window`](crate::Config::window) wait for it.
    pub standing: Standing,
    /// Whether this node has a link to it.
    pub is_linked: bool,
    /// The time since its last sign of life, or since this node was opened.
    pub silent_for: Duration,
    /// The number of edits made here that it is not known to have on disk.
    pub lacks: u64,
}

impl<S: Model> Replica<S> {
    /// Returns the status of each other replica in the roster. Earlier ids of this store are left out.
    pub(crate) fn replicas(&self, now: Now) -> Vec<ReplicaStatus> {
        let view = self.view();
        let own = self.written();
        let linked = Vec::from_iter(view.linked_replicas());
        let others = self.roster.known().filter(|(id, _)| self.identity.is_another(*id, &self.roster));
        let status = |id, lacking: DotSet| {
            Some(ReplicaStatus {
                id,
                standing: self.roster.standing(id)?,
                is_linked: linked.contains(&id),
                silent_for: now.steady - self.roster.heard_at(id)?,
                lacks: lacking.len(),
            })
        };
        others.filter_map(|(id, known)| status(id, known.lacking(&own))).collect()
    }

    /// Returns the replicas that could have confirmed the edits of this receipt and have not, sorted by id.
    pub(crate) fn unconfirmed(&self, receipt: &Receipt) -> Vec<ReplicaId> {
        let view = self.view();

        // Only voters can confirm for a majority or for all. Otherwise any active or linked replica can.
        let mut candidates = match (receipt.ack, &self.config.voters) {
            (Ack::Majority | Ack::All, Some(voters)) => voters.ids().to_vec(),
            _ => self.roster.active().map(|(id, _)| id).chain(view.linked_replicas()).collect(),
        };
        candidates.retain(|id| !receipt.by.contains(id) && !self.roster.retired().contains_key(id));
        candidates.sort_unstable();
        candidates.dedup();
        candidates
    }

    /// Begins a call that is answered once all that the linked peers have sent or announced by now is here.
    pub(crate) fn sync(&mut self, by: Steady, now: Now) -> Call {
        let call = self.with_calls(|calls, cx| calls.begin_sync(cx, by, now));
        self.process_pending(now);
        call
    }
}
