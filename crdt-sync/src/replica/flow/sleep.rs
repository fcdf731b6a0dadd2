//! A replica that sleeps: it keeps its links and its version, and leaves its data to the store.
//!
//! [`Sleeping`] has no state to read. It answers what the version can answer (`sleep/inputs.rs`), and keeps every other
//! input until the driver has loaded the store.
//!
//! A relay does this to save the memory of idle documents. The [`Version`] has the hashes that a peer sends when it
//! opens a repair, so a peer that has the same data is answered without waking.

mod inputs;
#[cfg(feature = "relay")]
mod relay;

use std::collections::VecDeque;

use crdt_core::clocks::DotSet;

use self::inputs::Input;
use crate::model::{DataType, Model, StateOps as _};
use crate::persistence::Loaded;
use crate::persistence::rows::Stored;
use crate::primitives::schedule::Draw;
use crate::primitives::{Config, Event, LinkKind, Now, OpenError, PeerId, Steady};
use crate::replica::Replica;
use crate::replica::calls::Calls;
use crate::replica::delivery::Delivery;
use crate::replica::identity::Identity;
use crate::replica::journal::Journal;
use crate::replica::links::Links;
use crate::replica::links::peer::{Peer, Rank};
use crate::replica::order::Order;
use crate::replica::quota::Quota;
use crate::replica::rescue::Rescue;
use crate::replica::rights::Rights;
use crate::replica::roster::Roster;
use crate::replica::voting::Voting;
use crate::sketch::LiveSketch;
use crate::wire::Stats;

/// The digests that a sleeping replica keeps in place of its state.
pub(crate) struct Version {
    seen: DotSet,
    /// The hashes of a Hello.
    received_hash: u64,
    state_hash: u64,
    content_hash: u128,
}

impl Version {
    /// Returns the dots that the state had seen. With this, `view!` takes a version in place of a state.
    fn seen(&self) -> &DotSet {
        &self.seen
    }
}

/// A replica without its data, its log and its index of rows. Its other parts are those of the [`Replica`].
pub(crate) struct Sleeping<S: Model> {
    data: DataType<S>,
    state: Version,
    /// What only the data can answer, in the order in which it came.
    deferred: Vec<Input<S>>,
    needs_data: bool,
    /// The links that may not have heard yet what the other replicas have.
    links_to_update: VecDeque<PeerId>,
    /// When the next of those links is sent that.
    known_due: Steady,
    config: Config,
    roster: Roster,
    identity: Identity,
    journal: Journal<S>,
    links: Links<S>,
    voting: Voting,
    delivery: Delivery<S>,
    rescue: Rescue<S>,
    order: Order<S>,
    calls: Calls,
    rights: Rights<S>,
    quota: Quota,
    #[cfg(feature = "drive")]
    group: Box<crate::replica::group::Group>,
    outline: crdt_core::internal::Outline,
    draw: Draw,
    events: VecDeque<Event>,
    stats: Stats,
}

/// The data of a store, which was found to be that of the version.
pub(crate) struct Restored<S: Model> {
    state: Box<S::State>,
    stored: Stored,
    log: Vec<crate::persistence::LogEntry>,
}

/// The inputs that a replica has not handled in its sleep. Pass them to [`Replica::resume`] before any other.
#[must_use]
pub(crate) struct Deferred<S: Model>(Vec<Input<S>>);

impl<S: Model> Replica<S> {
    /// Returns the version to [sleep](Self::fall_asleep) with, or `None` unless the store has everything and nothing is
    /// under way. Take all outputs first.
    pub(crate) fn prepare_sleep(&mut self) -> Option<Version> {
        if !self.is_at_rest() {
            return None;
        }

        // The hashes come from the sketch, a digest of the live entries that is built on first use.
        self.journal.wake_sketch(&self.state);
        let sketch = self.journal.sketch();
        Some(Version {
            seen: self.state.seen().clone(),
            received_hash: sketch.key().set(self.journal.received()),
            state_hash: sketch.sum(),
            content_hash: self.state.content_digest(),
        })
    }

    /// Returns whether the replica may sleep: the store has everything, and no timer, call, peer or other voter needs
    /// the data. Own edits that were never sent also keep it awake, as each message must be checked against them.
    fn is_at_rest(&self) -> bool {
        #[cfg(feature = "drive")]
        if self.group.due().is_some() {
            return false;
        }

        let timers = [self.links.due(), self.order.due(), self.rights.due(), self.quota.due()];
        let has_other_voters =
            self.config.voters.as_ref().is_some_and(|voters| voters.ids().iter().any(|id| *id != self.id()));

        // `conflicts` is the application's watch for them, and a frozen replica refuses edits, as when it waits for a
        // fresh id. The `rescue` part may be comparing a peer's entries with own ones, or hold own edits that were
        // never sent or can still get new dots.
        self.journal.is_stored()
            && timers.iter().all(Option::is_none)
            && self.delivery.is_at_rest()
            && self.calls.is_at_rest(&self.config)
            && self.conflicts.is_none()
            && !(has_other_voters || self.voting.is_sequenced() || self.identity.is_frozen())
            && self.links.peers().iter().all(|(link, peer)| self.needs_no_repair(*link, peer))
            && self.rescue.peeks_at().is_none()
            && self.rescue.first_unshown(&self.view()).is_empty()
            && self.rescue.reissuable(&self.state).is_empty()
    }

    /// Returns whether a link can do without repairs from this side, as a sleeping replica opens none.
    ///
    /// It must be a stream. Unless the peer only reads, its last repair must have succeeded, with no pushes dropped or
    /// refused since. Clients open their own repairs. Another server may sleep, too, so it must have all edits and know
    /// all retired replicas.
    fn needs_no_repair(&self, link: PeerId, peer: &Peer) -> bool {
        // The peer knows all retired replicas if it has reported the same hash of that table, or was sent its newest
        // change.
        let has_retirements = peer.retirements_heard == Some(self.roster.retired_digest().1)
            || peer.retirements_sent == self.roster.newest_change();
        let will_catch_up = peer.rank != Rank::Server || has_retirements && peer.acked == *self.journal.received();
        peer.kind == LinkKind::Stream
            && peer.is_open()
            && (peer.only_reads() || peer.is_in_step() && will_catch_up && !self.quota.holds(link))
    }

    /// Drops the data, frees the buffers, and moves all other parts into a sleeping replica. No input may come between
    /// [`prepare_sleep`](Self::prepare_sleep) and this.
    pub(crate) fn fall_asleep(self, version: Version, now: Now) -> Sleeping<S> {
        debug_assert!(self.journal.is_stored(), "the data is dropped, so the store must have all of it");
        debug_assert!(self.conflicts.is_none(), "a watch for conflicts would be lost");

        let Self {
            config,
            state,
            roster,
            identity,
            mut journal,
            mut links,
            voting,
            mut delivery,
            rescue,
            order,
            calls,
            rights,
            quota,
            #[cfg(feature = "drive")]
            group,
            conflicts: _,
            outline,
            #[cfg(feature = "drive")]
                touched: _,
            draw,
            mut events,
            stats,
        } = self;

        journal.unload();
        links.shrink();
        delivery.shrink();
        events.shrink_to_fit();

        let mut sleeping = Sleeping {
            data: state.data_type(),
            state: version,
            deferred: Vec::new(),
            needs_data: false,
            links_to_update: VecDeque::new(),
            known_due: now.steady + config.timing.known_every,
            config,
            roster,
            identity,
            journal,
            links,
            voting,
            delivery,
            rescue,
            order,
            calls,
            rights,
            quota,
            #[cfg(feature = "drive")]
            group,
            outline,
            draw,
            events,
            stats,
        };

        // Peers may not have heard yet what the other replicas have. That is sent during the sleep.
        sleeping.plan_known();
        sleeping
    }

    /// Handles the inputs that were deferred during the sleep, in their order.
    pub(crate) fn resume(&mut self, Deferred(inputs): Deferred<S>, now: Now) {
        for input in inputs {
            self.take_deferred(input, now);
        }
        self.commit_received(now);
    }

    /// Returns whether the store failed while the replica slept, so that its state is empty and must not be read.
    pub(in crate::replica) fn has_lost_data(&self) -> bool {
        self.journal.has_failed() && !self.journal.received().is_subset(self.state.seen())
    }
}

impl<S: Model> Sleeping<S> {
    /// Returns whether the driver should load the store now, and wake the replica.
    pub(crate) fn needs_data(&self) -> bool {
        self.needs_data
    }

    /// Decodes the data that the driver has loaded from the store, and validates it against the version. Pass the
    /// result to [`wake`](Self::wake).
    ///
    /// # Errors
    /// If that is damaged, or is not what the replica had when it fell asleep.
    pub(crate) fn restore(&self, loaded: Loaded) -> Result<Restored<S>, OpenError> {
        let state = loaded.state_as(self.data, self.links.seed())?;

        // Compute the hash of the live entries again, with the same key as before the sleep.
        let mut sketch = LiveSketch::asleep(self.journal.sketch().key());
        sketch.wake(|| state.live());
        if *state.seen() != self.state.seen || sketch.sum() != self.state.state_hash {
            return Err(OpenError::Inconsistent("the store has changed while its replica slept"));
        }
        Ok(Restored { stored: Stored::load::<S>(&loaded.rows, &state), state, log: loaded.log })
    }

    /// Turns this back into a full replica with the restored data. Returns it with the inputs that it still has to
    /// handle.
    pub(crate) fn wake(mut self, Restored { state, stored, log }: Restored<S>) -> (Replica<S>, Deferred<S>) {
        self.journal.reload(stored, &log);
        self.into_replica(state)
    }

    /// Moves all parts into a replica with this state, and returns it with the deferred inputs.
    fn into_replica(self, state: Box<S::State>) -> (Replica<S>, Deferred<S>) {
        let replica = Replica {
            config: self.config,
            state,
            roster: self.roster,
            identity: self.identity,
            journal: self.journal,
            links: self.links,
            voting: self.voting,
            delivery: self.delivery,
            rescue: self.rescue,
            order: self.order,
            calls: self.calls,
            rights: self.rights,
            quota: self.quota,
            #[cfg(feature = "drive")]
            group: self.group,
            conflicts: None,
            outline: self.outline,
            #[cfg(feature = "drive")]
            touched: None,
            draw: self.draw,
            events: self.events,
            stats: self.stats,
        };
        (replica, Deferred(self.deferred))
    }
}
