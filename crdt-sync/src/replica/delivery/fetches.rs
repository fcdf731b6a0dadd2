//! Records that have to come from the disk before they can be sent.
//!
//! A peer needs old records when it requests missing dots, or in a repair from the log. The replica does no I/O, so it
//! lists each read as a [`Fetch`](crate::persistence::Fetch) for its driver.

use std::collections::VecDeque;

use crdt_core::clocks::DotSet;

use crate::model::Model;
use crate::persistence::Fetch;
use crate::primitives::few::Few;
use crate::primitives::{Config, PeerId};
use crate::wire::Message;

pub(crate) struct Fetches<S: Model> {
    /// The id of the next fetch.
    next: u64,
    /// The fetches that the driver has not taken yet.
    asked: VecDeque<Fetch>,
    /// The purpose of each fetch by its id, until it is answered or no longer needed.
    wanted: Few<u64, Wanted<S>>,
}

/// For whom records are fetched, and what is sent after them.
pub(crate) struct Wanted<S: Model> {
    pub(crate) peer: PeerId,
    pub(crate) dots: DotSet,
    pub(crate) then: Option<Message<S>>,
}

impl<S: Model> Fetches<S> {
    pub(super) fn new() -> Self {
        Self { next: 0, asked: VecDeque::new(), wanted: Few::new() }
    }

    /// Asks the driver to read records from the disk, to push them to a peer. A repair passes the message that follows
    /// them as `then`, and a question passes `None`.
    pub(crate) fn fetch_for(&mut self, config: &Config, peer: PeerId, dots: DotSet, then: Option<Message<S>>) {
        // Each waiting fetch costs memory, so a link gets one of each kind. A second question is dropped, as the peer
        // will ask again. A new repair replaces the earlier one.
        let is_question = then.is_none();
        let wanted = &mut self.wanted;
        if is_question && wanted.values().any(|wanted| wanted.peer == peer && wanted.then.is_none()) {
            return;
        }

        // For a repair, drop this peer's earlier fetch for a repair. A question drops nothing.
        wanted.retain(|_, wanted| is_question || wanted.peer != peer || wanted.then.is_none());
        let id = self.next;
        self.next += 1;
        let bytes_max = if then.is_some() { config.limits.part_bytes_max } else { config.limits.want_bytes_max };
        self.asked.push_back(Fetch { id, dots: dots.clone(), bytes_max });
        self.wanted.insert(id, Wanted { peer, dots, then });
    }

    /// Returns whether no peer waits for a fetch. Only then may the replica drop its data from memory, as an idle one
    /// at a relay does. An entry of `asked` that is not wanted any more has nobody waiting for it.
    #[cfg(any(feature = "relay", feature = "sim"))]
    pub(super) fn is_empty(&self) -> bool {
        self.wanted.len() == 0
    }

    pub(crate) fn poll(&mut self) -> Option<Fetch> {
        self.asked.pop_front()
    }

    pub(crate) fn take(&mut self, id: u64) -> Option<Wanted<S>> {
        self.wanted.remove(&id)
    }

    pub(crate) fn forget(&mut self, link: PeerId) {
        self.wanted.retain(|_, wanted| wanted.peer != link);
    }

    pub(crate) fn withdraw(&mut self, dots: &DotSet) {
        self.wanted.retain(|_, wanted| wanted.dots.is_disjoint(dots));
    }
}
