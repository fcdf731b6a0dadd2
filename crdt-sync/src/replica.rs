//! One replica of a scope: a state machine that turns edits into messages, and messages into state.
//!
//! Its state lies in parts with private fields. A part may read those before it, and changes only itself:
//!
//! ```text
//!   roster · identity · journal · links · voting ──► View ──► delivery · rescue · order · calls · rights · quota · conflicts · group
//! ```
//! `flow/` takes each input through the parts, and applies their actions. `docs/internals/architecture.md` has the whole picture.

mod calls;
mod conflicts;
mod delivery;
mod flow;
#[cfg(feature = "drive")]
mod group;
mod health;
mod identity;
mod journal;
mod links;
mod order;
mod quota;
mod rescue;
mod rights;
mod roster;
mod session;
mod view;
mod voting;

#[cfg(feature = "engine")]
pub(crate) use delivery::inbox::{Inbox, missing_cause};
#[cfg(feature = "drive")]
pub(crate) use flow::drive::merge::Offer;
#[cfg(feature = "drive")]
pub use flow::drive::peers::ReplicaStatus;
#[cfg(any(feature = "relay", feature = "sim"))]
pub(crate) use flow::sleep::Sleeping;
pub use flow::tentative::Tentative;
pub use health::{Health, VotersHealth};
#[cfg(feature = "drive")]
pub(crate) use journal::stamps::SharedStamp;
pub use links::Transmit;
#[cfg(feature = "relay")]
pub(crate) use links::peer::Owners;
pub use rescue::guard::Unsent;
pub use roster::Standing;
#[cfg(feature = "drive")]
pub(crate) use session::last_of;
pub use session::{Session, SessionError};
#[cfg(feature = "relay")]
pub(crate) use voting::{Alone, Mandate};

use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use self::calls::Calls;
use self::delivery::Delivery;
use self::identity::Identity;
use self::journal::Journal;
use self::links::Links;
use self::order::Order;
use self::quota::Quota;
use self::rescue::Rescue;
use self::rights::Rights;
use self::roster::Roster;
use self::voting::Voting;
use crate::model::Model;
use crate::persistence::{Fetch, Persist};
use crate::primitives::schedule::Draw;
use crate::primitives::{Config, Event};
use crate::wire::Stats;

/// One replica of a scope: a state machine without I/O, for those who build their own driver. A `drive::Node` runs one for you.
///
/// Call it in a loop:
///
/// 1. Pass in one input: an edit, a frame, a link that came up or went down, a completed write, or a timeout.
/// 2. Handle all outputs: [`poll_persist`](Self::poll_persist), [`poll_fetch`](Self::poll_fetch),
///    [`poll_transmit`](Self::poll_transmit) and [`poll_event`](Self::poll_event), until each returns `None`.
/// 3. Wait for the next input, at most until [`poll_timeout`](Self::poll_timeout).
///
/// The same inputs with the same seed give the same outputs on every platform.
///
/// **Consistency.** Replicas that have received the same records hold the same state, byte for byte. In the default
/// mode, [`Causal`](crate::Mode::Causal), an edit is applied only after all edits that it was based on.
///
/// **Durability.** In the default [`Strict`](crate::Durability::Strict) mode, no frame contains an edit before the edit
/// is durable here, so a crash loses no edit that a peer has received. Own edits can be read at once, but are safe only
/// after [`Event::Durable`].
///
/// **Cost.** An edit is written to disk once and sent about once to each peer. When two replicas meet, they exchange
/// data in proportion to what differs. A silent peer costs nothing.
//
// Hidden methods serve the npm package and this project's tests. Like the names in `internal`, they may change.
pub struct Replica<S: Model> {
    config: Config,
    state: Box<S::State>,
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
    group: Box<group::Group>,
    conflicts: Option<Box<conflicts::Conflicts>>,
    outline: crdt_core::internal::Outline,
    /// The paths that were written to, if somebody follows one.
    #[cfg(feature = "drive")]
    touched: Option<Vec<crdt_core::changes::Path>>,
    draw: Draw,
    events: VecDeque<Event>,
    stats: Stats,
}

impl<S: Model> Replica<S> {
    /// The id under which this replica writes at the moment.
    #[must_use]
    pub fn id(&self) -> ReplicaId {
        self.identity.id()
    }

    /// The dots of all edits that were applied here, including own edits that are not durable yet.
    #[must_use]
    pub fn received(&self) -> &DotSet {
        self.journal.received()
    }

    /// The dots of all edits made with this store, also under its earlier ids. Ids before the last three are left out once
    /// all active replicas have their edits.
    #[doc(hidden)]
    #[must_use]
    pub fn written(&self) -> DotSet {
        self.view().written()
    }

    /// The newest dots in causal order, as of the last batch: every other edit up to then is a cause of one of them.
    /// [`newest`](Self::newest) also covers the edits that still wait for their batch.
    #[doc(hidden)]
    #[must_use]
    pub fn frontier(&self) -> &DotSet {
        self.journal.frontier()
    }

    /// The edits that every active replica is known to have on disk. There may be more. The set only grows while the
    /// replica is open, except with [`Event::Reissued`].
    #[must_use]
    pub fn stable(&self) -> &DotSet {
        self.roster.stable()
    }

    /// The dots of all edits that are durable here.
    #[doc(hidden)]
    #[must_use]
    pub fn durably_received(&self) -> &DotSet {
        self.journal.durably_received()
    }

    /// The active replicas, each with the edits that it is known to have on disk. [`stable`](Self::stable) waits for
    /// them.
    #[doc(hidden)]
    pub fn active(&self) -> impl Iterator<Item = (ReplicaId, &DotSet)> {
        self.roster.active().map(|(replica, known)| (replica, known.whole()))
    }

    /// The [`active`](Self::active) replicas, each with those of these edits that it is known to have on disk. Unlike that, it
    /// takes neither time nor memory for other writers.
    #[doc(hidden)]
    pub fn active_among(&self, dots: &DotSet) -> impl Iterator<Item = (ReplicaId, DotSet)> {
        self.roster.active().map(|(replica, known)| (replica, known.among(dots)))
    }

    /// The edits that the linked servers have, if this replica may only read at all of them.
    #[doc(hidden)]
    #[must_use]
    pub fn readable(&self) -> Option<DotSet> {
        let mut readable = None;
        for peer in self.links.peers().values().filter(|peer| peer.is_open() && peer.member().is_some()) {
            if !peer.takes_nothing {
                return None;
            }
            readable.get_or_insert_with(DotSet::new).union_with(&peer.acked);
        }
        readable
    }

    /// Whether [`stable`](Self::stable) waits for this replica; `None` if the replica is unknown here.
    #[doc(hidden)]
    #[must_use]
    pub fn standing(&self, replica: ReplicaId) -> Option<Standing> {
        self.roster.standing(replica)
    }

    /// The retired replicas, each with the counter of its last dot. They make no more edits.
    #[doc(hidden)]
    pub fn retired(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        self.roster.retired().iter().map(|(replica, last)| (*replica, *last))
    }

    /// The configuration of this replica. Its `voters` are the [present ones](Self::electorate), so do not open a new store
    /// with it after a change: that needs the founding ones.
    #[doc(hidden)]
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Returns the state, for code that does not know the type of the data.
    ///
    /// # Panics
    /// If the store has failed while the replica slept.
    pub(crate) fn model_state(&self) -> &S::State {
        #[cfg(any(feature = "relay", feature = "sim"))]
        assert!(!self.has_lost_data(), "the store failed while the document slept, so its data can't be read");
        &self.state
    }

    /// Returns the state as the type with which the replica was opened.
    #[cfg(any(feature = "drive", feature = "sim"))]
    pub(crate) fn data<D: crdt_core::dot_store::DotStore>(&self) -> &crdt_core::Causal<D>
    where
        S: crate::model::Holds<D>,
    {
        S::as_state(self.model_state())
    }

    pub(crate) fn is_sequenced(&self) -> bool {
        self.voting.is_sequenced()
    }

    /// Statistics since the replica was opened, and its current memory use.
    #[must_use]
    pub fn stats(&self) -> Stats {
        Stats {
            parked_records: self.delivery.inbox.len(),
            parked_bytes: self.delivery.inbox.bytes(),
            log_bytes: self.journal.log().bytes(),
            held_bytes: self.links.held_bytes(),
            ..self.stats.clone()
        }
    }

    /// The next batch to write to the store. Write batches in order; you may write several in one flush. Then call
    /// [`durable`](Self::durable), or [`persist_failed`](Self::persist_failed).
    pub fn poll_persist(&mut self) -> Option<Persist> {
        self.journal.poll_persist()
    }

    /// The next request for records from the log on disk. Answer it with [`fetched`](Self::fetched).
    pub fn poll_fetch(&mut self) -> Option<Fetch> {
        self.delivery.fetches.poll()
    }

    /// The next frame to send. On a stream link, send every frame, in order.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        while let Some((peer, message)) = self.links.next_message() {
            let postmark = self.rescue.postmark_for(&self.view(), *peer, message);
            self.links.encode_next(
                &self.config,
                &mut self.events,
                &mut self.stats,
                postmark,
                self.journal.durably_received(),
            );
        }
        self.links.poll_transmit()
    }

    /// The next event for the application or the driver.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front().inspect(|event| self.stats.violations.count(event))
    }
}
