//! Decides how far the peer on a link is trusted, by its [`Rank`]. `flow/admit.rs` applies this to each message.
//!
//! Only servers speak for the *reserved* ids: those of the voters and of the commits. A dot of such an id is
//! *unvouched* until a server has brought it, as a client could have made it up. Nothing is reserved unless configured
//! voters or a sequencer order the commits (`has_order`).

use std::borrow::Cow;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::View;
use crate::model::{DeltaOps as _, Model};
use crate::primitives::PeerId;
use crate::replica::links::peer::{Peer, Rank};
use crate::strong::Electorate;
use crate::wire::{Payload, Record};

impl View<'_> {
    pub(crate) fn rank(&self, link: PeerId) -> Rank {
        self.peers.get(&link).map_or(Rank::Server, |peer| peer.rank)
    }

    /// Returns whether only servers speak for this id. Any server may get a vote, and has another id for a while after
    /// a restart.
    ///
    /// Without voters, its own id is not reserved: only its clients can tell a lone server that its store was put back.
    pub(crate) fn is_reserved(&self, id: ReplicaId) -> bool {
        let is_its = |peer: &Peer| peer.rank == Rank::Server && peer.names().any(|name| name == id);
        let is_voter = |all: &Electorate| all.everybody().any(|voter| voter == id);
        let is_server = || self.identity.is_own(id) || self.peers.values().any(is_its);
        let is_named = self.voting.is_named(id);
        self.voting.has_order()
            && (is_named || self.voting.electorate().is_some_and(|all| is_voter(all) || is_server()))
    }

    /// Returns whether the peer on this link may introduce itself under an id.
    pub(crate) fn may_go_by(&self, link: PeerId, id: ReplicaId) -> bool {
        self.rank(link) == Rank::Server
            || !(self.identity.is_own(id) || id == self.voting.group() || self.is_reserved(id))
    }

    /// Returns whether the peer on this link is believed if it says how far an id was used.
    pub(crate) fn may_witness(&self, link: PeerId, id: ReplicaId) -> bool {
        match self.rank(link) {
            Rank::Reader => false,
            Rank::Writer => !self.is_reserved(id),
            Rank::Server => true,
        }
    }

    /// Returns those of these dots whose existence is believed, if the peer on this link names them.
    pub(crate) fn credible<'d>(&self, link: PeerId, dots: &'d DotSet) -> Cow<'d, DotSet> {
        match self.rank(link) {
            Rank::Reader => Cow::Owned(dots.intersection(self.received)),
            Rank::Writer if self.voting.has_order() => Cow::Owned(dots.difference(&self.unvouched([dots]))),
            Rank::Writer | Rank::Server => Cow::Borrowed(dots),
        }
    }

    /// Returns the unvouched dots in these sets: those of reserved ids that this replica has not seen. A client can't
    /// bring such dots, so any that were seen came from a server.
    pub(crate) fn unvouched<'d>(&self, sets: impl IntoIterator<Item = &'d DotSet>) -> DotSet {
        let mut dots = DotSet::new();
        if !self.voting.has_order() {
            return dots;
        }

        // Cache the answer for the last id, as `is_reserved` scans the links and one id may have many runs.
        let mut checked = None;
        for set in sets {
            for (id, first, last) in set.difference(self.seen).runs() {
                if checked.is_none_or(|(before, _)| before != id) {
                    checked = Some((id, self.is_reserved(id)));
                }
                if checked == Some((id, true)) {
                    dots.insert_run(id, first, last);
                }
            }
        }
        dots
    }

    /// Returns the reserved dots that a record builds on or removes, and that no server has brought. A client's record
    /// has to wait for those.
    pub(crate) fn unvouched_causes<S: Model>(&self, record: &Record<S>) -> DotSet {
        let removed = match &record.payload {
            Payload::Edit(delta) => delta.retired().difference(delta.own()),
            Payload::Retire { .. } => DotSet::new(),
        };
        self.unvouched([&record.after, &removed])
    }

    /// Returns how many questions may wait if one more of this link is to. Clients can't take the places of higher
    /// ranks.
    pub(crate) fn calls_max_for(&self, link: PeerId) -> usize {
        let all = self.config.limits.calls_max;
        match self.rank(link) {
            Rank::Reader => all - all / 2,
            Rank::Writer => all - all / 4,
            Rank::Server => all,
        }
    }
}
