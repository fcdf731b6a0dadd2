//! The replica behind a lock, and what comes out of it handed on: batches to the disk, frames to links, events to
//! whoever waits.

#[cfg(feature = "relay")]
pub(super) mod aside;
pub(super) mod calls;
mod clock;
pub(super) mod disk;
pub(super) mod error;
mod events;
pub(super) mod have;
pub(super) mod later;
pub(super) mod link;
mod links;
mod lock;
#[cfg(feature = "metrics")]
pub(super) mod meter;
mod presence;
pub(super) mod random;
pub(super) mod refusal;
mod store;
#[cfg(feature = "tracing")]
mod tell;
#[cfg(test)]
mod tests;
pub(super) mod wall;
pub(super) mod watch;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, Mutex, Weak};
use std::time::Instant;

use crdt_core::{DotStore, ReplicaId, Timestamp};

use self::calls::Calls;
use self::clock::Clock;
pub(super) use self::clock::now_since;
use self::disk::{Disk, Task};
use self::error::NodeError;
pub(super) use self::events::Events;
use self::have::Have;
use self::link::Outgoing;
pub(super) use self::store::Durable;
use self::watch::Watch;
use crate::{Durability, EditError, Event, Limits, Now, ParcelError, PeerId, Replica, Steady, Ticket};

/// Data that a [`Node`](crate::drive::Node) can share between threads. All data types of `crdt-core` implement it.
pub trait Data: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync + 'static {}

impl<S: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync + 'static> Data for S {}

pub(super) struct Core<S: Data> {
    machine: Mutex<Machine<S>>,
    /// The thread that holds the lock, as `lock.rs` names it; 0 for none.
    holder: AtomicUsize,
    started: Instant,
    pub(super) limits: Limits,
    pub(super) disk: Disk,
    pub(super) durable: Arc<Watch<Durable>>,
    pub(super) have: Arc<Watch<Have>>,
    /// How often the data has changed.
    pub(super) changes: Watch<u64>,
    /// Who commits, and who waits for that.
    pub(super) turns: Watch<crate::drive::node::commit::Turns>,
    /// Who holds leases, as far as somebody here waits for them.
    pub(super) holders: Watch<crate::drive::node::lease::Seen>,
    /// What callers want from the sequencer, if there is one.
    pub(super) wishes: Watch<crate::drive::node::wishes::Wishes>,
    /// When the machine wants to be called next.
    clock: Arc<Watch<Clock>>,
    #[cfg(feature = "metrics")]
    pub(super) reads: meter::Reads,
}

struct Machine<S: Data> {
    replica: Replica<S>,
    links: BTreeMap<PeerId, Outgoing>,
    /// Who said last that it is there.
    ends: BTreeMap<PeerId, ReplicaId>,
    next_peer: u64,
    subscribers: Vec<Weak<Watch<Events>>>,
    calls: Calls,
    /// The application's presence, while it is open.
    room: Option<Arc<crate::drive::node::presence::Shared>>,
    /// Signs of a restored store, kept for the first subscriber.
    opening: Vec<Event>,
    /// The newest batch that the disk was given.
    given: Ticket,
    /// When the disk counts as stalled, unless it answers before.
    stalls_at: Option<Steady>,
    /// Somebody waits for the record that is open: it is closed as soon as the disk is idle.
    urged: bool,
    closed: bool,
    /// The batch that closes the store. Links can still cause later ones, which a stopped disk never writes.
    last_batch: Option<Ticket>,
    /// Where the membership hears of links.
    #[cfg(feature = "foca")]
    members: Option<tokio::sync::mpsc::Sender<crate::drive::net::tcp::Note>>,
    /// What a relay passes on between the links of a document.
    #[cfg(feature = "relay")]
    presence: Option<crate::drive::relay::Presence>,
    #[cfg(feature = "metrics")]
    meter: meter::Meter,
    /// What it had done when that was last told.
    #[cfg(feature = "tracing")]
    told: crate::Stats,
}

impl<S: Data> Core<S> {
    pub(super) fn new(replica: Replica<S>, started: Instant) -> Self {
        // Without a disk nothing is waited for, and no ticket is ever said to be durable.
        let has_disk = replica.config().durability != Durability::Memory;
        let ticket = if has_disk { Ticket(0) } else { Ticket(u64::MAX) };
        Self {
            started,
            limits: replica.config().limits.clone(),
            machine: Mutex::new(Machine {
                replica,
                links: BTreeMap::new(),
                ends: BTreeMap::new(),
                next_peer: 0,
                subscribers: Vec::new(),
                calls: Calls::default(),
                room: None,
                opening: Vec::new(),
                given: Ticket(0),
                stalls_at: None,
                urged: false,
                closed: false,
                last_batch: None,
                #[cfg(feature = "foca")]
                members: None,
                #[cfg(feature = "relay")]
                presence: None,
                #[cfg(feature = "metrics")]
                meter: meter::Meter::new(),
                #[cfg(feature = "tracing")]
                told: crate::Stats::default(),
            }),
            holder: AtomicUsize::new(0),
            disk: Disk::default(),
            durable: Arc::new(Watch::new(Durable { ticket, ..Durable::default() })),
            have: Arc::default(),
            changes: Watch::default(),
            turns: Watch::default(),
            holders: Watch::default(),
            wishes: Watch::default(),
            clock: Arc::default(),
            #[cfg(feature = "metrics")]
            reads: meter::Reads::default(),
        }
    }

    /// One input, then everything that comes out of it.
    fn input<R>(&self, f: impl FnOnce(&mut Machine<S>, Now) -> R) -> R {
        let mut machine = self.lock();
        while let Some(call) = machine.calls.next_dropped() {
            machine.replica.cancel(call);
        }
        let answer = f(&mut machine, self.now());
        self.drain(&mut machine);
        answer
    }

    fn drain(&self, machine: &mut Machine<S>) {
        loop {
            while let Some(persist) = machine.replica.poll_persist() {
                machine.given = persist.ticket;
                self.disk.push(Task::Commit(Box::new(persist)));
                self.expect_disk(machine);
            }
            while let Some(fetch) = machine.replica.poll_fetch() {
                self.disk.push(Task::Fetch(fetch));
            }
            while let Some(transmit) = machine.replica.poll_transmit() {
                let Some(link) = machine.links.get(&transmit.peer) else { continue };
                // Twice what the machine allows itself, beside what one repair may send at once: it keeps below that
                // for every peer that reads.
                let waits_max = 2 * self.limits.link_bytes_max + self.limits.repair_bytes_max();
                let waits = link.push(transmit.frame, waits_max);
                machine.replica.set_backlog(transmit.peer, waits);
            }
            let Some(event) = machine.replica.poll_event() else { break };
            self.hear(machine, event);
        }
        let beat = machine.in_room(|room| room.due);
        let due = machine.replica.poll_timeout().into_iter().chain(machine.stalls_at).chain(beat).min();
        if machine.replica.needs_sequencer() {
            self.wishes.update(|wishes| wishes.append = true);
        }
        #[cfg(feature = "tracing")]
        {
            let stats = machine.replica.stats();
            tell::parked(machine.replica.id(), &machine.told, &stats);
            machine.told = stats;
        }
        #[cfg(feature = "metrics")]
        let due = {
            machine.meter.tell(&machine.replica, machine.links.len(), self.now());
            due.into_iter().chain(machine.meter.due()).min()
        };
        if self.clock.read(|clock| clock.due != due) {
            self.clock.update(|clock| clock.due = due);
        }
    }

    /// An edit. `f` sets its flag once the application's closure has returned. If that one panics, the replica has undone
    /// what it did, and the panic goes on. A panic after it is a fault of this library, and may leave the state half-way:
    /// then nothing more is shown or stored.
    pub(super) fn edit<R>(
        &self,
        f: impl FnOnce(&mut Replica<S>, Now, &Cell<bool>) -> Result<R, EditError>,
    ) -> Result<R, NodeError> {
        let outcome = self.input(|machine, now| {
            if machine.closed {
                return Ok(Err(NodeError::Closed));
            }
            // Whoever tries again after an error would else make the same edit many times.
            if self.durable.read(|durable| durable.is_stalled) {
                return Ok(Err(NodeError::Refused(EditError::Busy)));
            }
            let returned = Cell::new(false);
            let edit = || f(&mut machine.replica, now, &returned).map_err(NodeError::Refused);
            let outcome = catch_unwind(AssertUnwindSafe(edit));
            if outcome.is_err() && returned.get() {
                self.fail(machine, "an edit panicked".to_owned());
            }
            self.changes.update(|count| *count += 1);
            outcome
        });
        outcome.unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// A parcel made or taken in.
    pub(super) fn carry<R>(
        &self,
        f: impl FnOnce(&mut Replica<S>, Now) -> Result<R, ParcelError>,
    ) -> Result<Result<R, NodeError>, ParcelError> {
        self.input(
            |machine, now| {
                if machine.closed { Ok(Err(NodeError::Closed)) } else { f(&mut machine.replica, now).map(Ok) }
            },
        )
    }

    /// Puts questions to the replica. Their answers come to whoever expects them.
    pub(super) fn ask<R>(&self, f: impl FnOnce(&mut Replica<S>, &mut Calls, Now) -> R) -> Result<R, NodeError> {
        self.input(|machine, now| {
            if machine.closed || self.has_failed() {
                return Err(self.end());
            }
            Ok(f(&mut machine.replica, &mut machine.calls, now))
        })
    }

    /// Looks at the replica. A closure that panics here has changed nothing.
    pub(super) fn read<R>(&self, f: impl FnOnce(&Replica<S>) -> R) -> R {
        f(&self.lock().replica)
    }

    /// A timestamp above all that this node has issued or followed.
    pub(super) fn stamp(&self) -> Timestamp {
        self.input(|machine, now| machine.replica.stamp(now))
    }

    pub(super) fn take_former_id(&self) {
        self.input(|machine, now| machine.replica.take_former_id(now));
    }
}
