//! Takes in what a driver's membership protocol finds. `calls/lag.rs` decides by it whether this replica has caught up.

use core::time::Duration;

use crdt_core::ReplicaId;

use crate::model::{Model, StateOps as _};
use crate::primitives::{Now, PeerId};
use crate::replica::Replica;

impl<S: Model> Replica<S> {
    /// Reports that the driver looks for peers, or has stopped. Meanwhile the replica does not count as caught up.
    pub(crate) fn set_searching(&mut self, is_searching: bool, now: Now) {
        self.calls.set_searching(is_searching);
        self.calls.review_catch_up(&view!(self), now);
        self.review_loading();
        self.process_pending(now);
    }

    /// Returns whether the store had edits, and had met other replicas, when it was opened. Later edits prove less:
    /// they may be all that new, empty replicas have told each other.
    pub(crate) fn had_data(&self) -> bool {
        self.calls.had_data()
    }

    /// Reports how often members send gossip, or that there are none. While gossip is expected, silence counts as being
    /// behind.
    pub(crate) fn expect_gossip(&mut self, every: Option<Duration>) {
        self.calls.expect_gossip(every);
    }

    /// Reports whether a member has stopped answering without a farewell. A replica that has lost most members counts
    /// as being behind.
    pub(crate) fn set_lost(&mut self, member: ReplicaId, is_lost: bool) {
        self.calls.set_lost(&view!(self), member, is_lost);
    }

    /// Reports that a member is new, or has come back. It replaces one of the lost members, if there are any.
    pub(crate) fn note_joined(&mut self, member: ReplicaId) {
        self.calls.note_joined(&view!(self), member);
    }

    /// Makes this link refuse a replica of which the group knows nothing. Call this before you pass in the first frame.
    pub(crate) fn refuse_strangers(&mut self, link: PeerId) {
        self.links.refuse_strangers(link);
    }

    /// Returns whether such a link was closed before a known replica had introduced itself.
    pub(crate) fn has_turned_away(&self, link: PeerId) -> bool {
        self.links.get(link).is_some_and(|peer| peer.must_be_known && peer.closed && peer.open.is_none())
    }

    /// Asks the peer at an idle link for an answer. The link is closed if none comes.
    pub(crate) fn probe(&mut self, link: PeerId, now: Now) {
        // A link that is marked as busy gets a probe, which `process_pending` sends.
        self.calls.note_busy(link);
        self.process_pending(now);
    }

    /// Reports that the driver has found no peer, so there is nobody to catch up with.
    pub(crate) fn note_first(&mut self, now: Now) {
        self.calls.note_first(&view!(self));
        self.set_searching(false, now);
    }
}
