//! Holds the state of delivery: records on their way in and out, the edits that are missing, and the repairs that bring
//! them.
//!
//! A peer is either *pushed* a record, or only told its dots, which *announces* it.

mod fetches;
pub(super) mod gaps;
pub(super) mod inbox;
mod rest;
mod rounds;
pub(super) mod routes;
mod withheld;

use std::sync::Arc;

use crdt_core::clocks::DotSet;

use self::fetches::Fetches;
use self::gaps::Gaps;
use self::inbox::Inbox;
use self::rounds::Rounds;
use self::routes::Routes;
use self::withheld::Withheld;
use super::links::peer::Peer;
use super::view::View;
use crate::model::{DataType, Model};
use crate::persistence::Loaded;
use crate::primitives::{Config, Now, PeerId, Steady};
use crate::repair::Repairs;
use crate::wire::Record;

/// A record, and the link that it came by.
pub(super) type Outgoing<S> = (Arc<Record<S>>, Option<PeerId>);

/// The pieces of delivery. Each keeps its own state private, and none changes another.
pub(super) struct Delivery<S: Model> {
    pub(super) inbox: Inbox<S>,
    pub(super) outbox: Outbox<S>,
    pub(super) gaps: Gaps,
    pub(super) routes: Routes,
    pub(super) fetches: Fetches<S>,
    pub(super) repairs: Repairs<S>,
    pub(super) rounds: Rounds,
    pub(super) withheld: Withheld,
}

impl<S: Model> Delivery<S> {
    /// Creates empty queues, and restores the entries that interrupted repairs have left in the store.
    pub(super) fn open(data: DataType<S>, loaded: &Loaded, config: &Config, seed: u64, now: Now) -> Self {
        let mut repairs = Repairs::new(data, seed);
        repairs.restore(&loaded.staged, config, now);
        Self {
            inbox: Inbox::new(),
            outbox: Outbox { records: Vec::new(), to_announce: DotSet::new() },
            gaps: Gaps::default(),
            routes: Routes::default(),
            fetches: Fetches::new(),
            repairs,
            rounds: Rounds::new(config, now),
            withheld: Withheld::default(),
        }
    }

    /// Returns the earliest timer of delivery. Periodic rounds need none while no link is open.
    pub(super) fn due(&self, view: &View<'_>, stats: &crate::wire::Stats) -> Option<Steady> {
        let rounds = view.peers.values().any(Peer::is_open).then(|| self.rounds.due(view, stats));
        [rounds, self.gaps.due(), self.withheld.due(), self.repairs.deadline()].into_iter().flatten().min()
    }
}

#[cfg(any(feature = "relay", feature = "sim"))]
impl<S: Model> Delivery<S> {
    /// Returns whether nothing is on its way in or out and nothing is missing, so that the replica may sleep.
    pub(super) fn is_at_rest(&self) -> bool {
        let timers = [self.gaps.due(), self.withheld.due(), self.repairs.deadline()];

        // Records may wait for their causes (`inbox`), peers for their turn to repair, and clients for a dot that only
        // a server may bring (`withheld`).
        let waits = self.inbox.len() > 0 || self.repairs.is_awaited() || !self.withheld.links().is_empty();
        timers.iter().all(Option::is_none) && self.outbox.is_empty() && self.fetches.is_empty() && !waits
    }

    /// Frees the memory of the queues before the replica sleeps. They are empty then.
    pub(super) fn shrink(&mut self) {
        self.inbox = Inbox::new();
        self.repairs.shrink();
    }
}

/// The records and dots that peers are sent with the next batch.
pub(super) struct Outbox<S: Model> {
    records: Vec<Outgoing<S>>,
    /// Dots that have no record, such as those of a repair. They are only announced.
    to_announce: DotSet,
}

impl<S: Model> Outbox<S> {
    pub(super) fn has_records(&self) -> bool {
        !self.records.is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records.is_empty() && self.to_announce.is_empty()
    }

    pub(super) fn push(&mut self, record: Arc<Record<S>>, origin: Option<PeerId>) {
        self.records.push((record, origin));
    }

    /// Queues dots that peers are told of with the next batch, without their records.
    pub(super) fn announce(&mut self, dots: &DotSet) {
        self.to_announce.union_with(dots);
    }

    /// Empties the outbox for a batch. Returns the records to push, and all dots to announce, with those of the
    /// records.
    pub(super) fn take(&mut self) -> (Vec<Outgoing<S>>, DotSet) {
        for (record, _) in &self.records {
            self.to_announce.insert_run(record.own.replica, record.own.first, record.own.last);
        }
        (core::mem::take(&mut self.records), core::mem::take(&mut self.to_announce))
    }

    /// Takes back own edits that are being made again under a fresh id, because a peer has other edits under their
    /// dots. It drops the queued records that touch `records`, and the announcement of `dots`.
    pub(super) fn withdraw(&mut self, records: &DotSet, dots: &DotSet) {
        self.records.retain(|(record, _)| !record.own.touches(records));
        self.to_announce.subtract(dots);
    }
}
