//! Health: whether a replica can do its work, at one look.

#[cfg(feature = "drive")]
mod node;

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::Model;
use crate::primitives::{EditError, Now, OverQuota, Transfer};
use crate::replica::Replica;
use crate::wire::Violations;

/// The health of a replica. [`is_well`](Self::is_well) sums it up, and a node's `is_ready` does so for a load balancer.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Health {
    /// Whether edits are accepted at the moment, or why not. A node whose store has stalled is [busy](EditError::Busy), and
    /// a closed one is [frozen](EditError::Frozen).
    pub edits: Result<(), EditError>,
    /// The replicas at the other ends of open links.
    pub linked: Vec<ReplicaId>,
    /// How far the voters can be reached; none if none are configured or announced.
    pub voters: Option<VotersHealth>,
    /// Whether the [sequencer](crate::drive::sequencer) can be used, or why not; none if the node has none.
    #[cfg(feature = "drive")]
    pub sequencer: Option<Result<(), crate::primitives::SequencerError>>,
    /// The number of edits made here that no other replica is known to have on disk. They are lost if this disk is.
    pub unshared: u64,
    /// Whether commits are stopped here: [`EditError::Contradicted`].
    pub is_contradicted: bool,
    /// The number of received records that wait for earlier edits.
    pub parked: usize,
    /// The large syncs that are under way.
    pub transfers: Vec<Transfer>,
    /// Set while a server refuses edits from here because of its quota.
    pub over_quota: Option<OverQuota>,
    /// What has gone wrong since the replica was opened. The replica has handled each case, so it can still be healthy.
    pub violations: Violations,
    /// Why a server or a seed has refused the last attempt to connect. A node without other links is not well then.
    ///
    /// | kind, in a group | remedy |
    /// |---|---|
    /// | `Incompatible` | Give the node the scope, schema and mode of its seed, and let the seed's `authorise` admit it. |
    /// | `Unauthorized` | Give both the same `Security`, with certificates of the same authority. |
    /// | `Busy` | The group is full, or the seed has no room for a link. Raise `Membership::members_max` and `Limits::links_max` at the members. |
    ///
    /// In a group, a node is not well while more addresses refuse it than are linked with it. An incompatible newcomer
    /// does not affect a member that has data already.
    #[cfg(feature = "drive")]
    pub refusal: Option<crate::primitives::ErrorKind>,
    /// Whether the refusal keeps the node from its data.
    #[cfg(feature = "drive")]
    pub(crate) is_shut_out: bool,
    /// Whether this replica has had all edits of all its linked peers at some time since it was opened. A node that joins a group
    /// first waits for links to all members. If no seed answers in time, it counts as the first one, and has caught up.
    #[cfg(feature = "drive")]
    pub has_caught_up: bool,
    /// How long edits of the slowest linked peer take to arrive here, measured by a round trip. Once all links have ended, it
    /// is the time since then. It is `None` until the replica has caught up, and until it has joined a group or called
    /// [`synced`](crate::drive::Node::synced). A peer that hangs raises it, too, so use it for alerts and not for readiness.
    ///
    /// In a group it also grows in a partition, on each side that has at most half of the members.
    #[cfg(feature = "drive")]
    pub behind: Option<Duration>,
}

/// How far the voters can be reached.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct VotersHealth {
    /// Whether this replica can vote, including on commits. If its store may be an older copy, it can't vote until
    /// enough other replicas have told it what it may have forgotten.
    pub votes: bool,
    /// The voters that are linked, and this replica if it votes. A voter behind a [home](Replica::set_home) counts if it has
    /// answered lately: set [`keep_fresh`](crate::Config::keep_fresh), so that it is asked.
    pub reached: usize,
    /// The voters that `reached` does not count. A voter that has lost its store has lost its id, too. It stays in this list
    /// until it is replaced.
    pub unreached: Vec<ReplicaId>,
    /// How many make a majority.
    pub majority: usize,
    /// The replication lag: this replica has everything that the voters had this long ago. `None` if a voter has never
    /// answered. The value is meaningful only if [`keep_fresh`](crate::Config::keep_fresh) is set or some reads use a
    /// bounded age.
    pub age: Option<Duration>,
}

impl Health {
    /// Whether edits are accepted, commits are not stopped, and a majority of the voters can be reached, if there are any.
    /// A replica without voters is also well offline. A node with a sequencer must also be able to use that.
    #[must_use]
    pub fn is_well(&self) -> bool {
        #[cfg(feature = "drive")]
        if matches!(self.sequencer, Some(Err(_))) || self.is_shut_out {
            return false;
        }
        let has_majority = self.voters.as_ref().is_none_or(|voters| voters.reached >= voters.majority);
        self.edits.is_ok() && !self.is_contradicted && has_majority
    }

    /// Whether a voter can't be reached. The replica may still be well, but it survives fewer further failures.
    #[must_use]
    pub fn is_degraded(&self) -> bool {
        self.voters.as_ref().is_some_and(|voters| !voters.unreached.is_empty())
    }
}

impl<S: Model> Replica<S> {
    /// Returns the health of this replica. The call inspects each link, and what each active replica is known to have.
    #[must_use]
    pub fn health(&self, now: Now) -> Health {
        let view = &self.view();
        let linked: Vec<ReplicaId> = view.linked_replicas().collect();
        let voters = self.config().voters.as_ref().map(|voters| {
            let unreached = self.calls.unreached_voters(view, voters, now);
            VotersHealth {
                votes: self.order.knows_order(view) && !view.lacks_a_slot(),
                reached: voters.ids().len() - unreached.len(),
                unreached,
                majority: voters.majority(),
                age: self.calls.age(view, now),
            }
        });

        let others = self.roster.known().filter(|(id, _)| self.identity.is_another(*id, &self.roster));
        let unshared: DotSet = others.fold(self.written(), |left, (_, known)| known.lacking(&left));
        Health {
            edits: self.ticket().and_then(|_| self.check_window()),
            linked,
            voters,
            #[cfg(feature = "drive")]
            sequencer: self.sequencer().cloned(),
            unshared: unshared.len(),
            is_contradicted: self.order.is_contradicted(),
            parked: self.stats().parked_records,
            transfers: self
                .links
                .peers()
                .iter()
                .filter_map(|(link, _)| self.delivery.repairs.transfer(*link))
                .collect(),
            over_quota: self.quota.refusal(),
            violations: self.stats().violations,
            #[cfg(feature = "drive")]
            refusal: None,
            #[cfg(feature = "drive")]
            is_shut_out: false,
            #[cfg(feature = "drive")]
            has_caught_up: self.calls.has_caught_up(),
            #[cfg(feature = "drive")]
            behind: self.calls.lag(view, now),
        }
    }
}
