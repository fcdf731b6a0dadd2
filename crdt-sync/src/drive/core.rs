//! The [`Driver`], which runs a replica on threads. The replica itself does no I/O.
//!
//! An *input* is one call of the replica under the driver's lock. After each input the driver *drains* the replica: it
//! hands batches to the disk, frames to links, and events to whoever waits, and sets the timer. In a relay, an idle
//! replica may *sleep*: it drops its data from memory, and keeps its links.

pub(crate) mod any;
#[cfg_attr(not(feature = "relay"), path = "core/without_relay/aside.rs")]
pub(crate) mod aside;
pub(crate) mod calls;
mod clock;
pub(crate) mod disk;
mod events;
pub(crate) mod followers;
pub(crate) mod health;
#[cfg(feature = "websocket")]
pub(crate) mod home;
mod inputs;
pub(crate) mod later;
pub(crate) mod link;
mod links;
mod lock;
mod mailbox;
#[cfg(feature = "metrics")]
mod meter;
pub(crate) mod observer;
mod pool;
pub(crate) mod refusal;
#[cfg_attr(not(feature = "relay"), path = "core/without_relay/sleep.rs")]
pub(crate) mod sleep;
pub(crate) mod store;
#[cfg(feature = "tracing")]
mod tell;
#[cfg(test)]
mod tests;
mod turns;
pub(crate) mod wall;
pub(crate) mod workers;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex, Weak};
use std::time::Instant;

use crdt_core::ReplicaId;
use crdt_core::dot_store::DotStore;

use self::any::AnyReplica;
use self::calls::{Answering, Calls};
use self::clock::Clock;
pub(crate) use self::clock::now_since;
use self::disk::{Disk, Store, Task};
pub(crate) use self::events::Events;
use self::followers::Followers;
use self::link::Outgoing;
use self::mailbox::Mailbox;
use self::observer::Observer;
use self::pool::Jobs;
pub(crate) use self::store::Durable;
use self::turns::Turns;
use self::watch::Watch;
use self::workers::Workers;
pub(crate) use crate::platform::{load, random, watch};
use crate::primitives::{Durability, Event, Limits, NodeError, Now, PeerId, Steady, Ticket};
use crate::replica::SharedStamp;

/// Data that a [`Node`](crate::drive::Node) can share between threads. All data types of `crdt-core` implement it.
pub trait Data: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync + 'static {}

impl<S: DotStore<Entry: Send + Sync, Place: Send + Sync> + Send + Sync + 'static> Data for S {}

/// The part of a node that its handles, links and threads share.
pub(crate) struct Driver {
    /// The thread that holds the lock, as `lock.rs` names it; 0 for none.
    holder: AtomicUsize,
    /// It is set under the lock, and can be read without.
    closed: AtomicBool,
    started: Instant,
    /// The replica's id and clock, for closures that run under the lock and so cannot reach the replica.
    id: Watch<ReplicaId>,
    stamp: SharedStamp,
    pub(crate) limits: Limits,
    pub(crate) disk: Disk,
    pub(crate) durable: Arc<Watch<Durable>>,
    /// How often a peer has come, or has said that it has edits from here.
    pub(crate) confirmations: Watch<u64>,
    /// Whether it was closed, or its store has failed.
    pub(crate) has_ended: Watch<bool>,
    /// See [`Health::refusal`](crate::Health::refusal).
    pub(crate) refusal: Watch<Option<crate::primitives::ErrorKind>>,
    #[cfg(feature = "foca")]
    group_refusal: Watch<Option<health::GroupRefusal>>,
    /// How often the data has changed.
    pub(crate) changes: Watch<u64>,
    this: Weak<Driver>,
    workers: Jobs,
    pub(crate) shares_workers: bool,
    takes_turns: bool,
    /// The runtime that takes the store's next answer, in place of a worker.
    #[cfg(feature = "tcp")]
    answer_on: Watch<Option<tokio::runtime::Handle>>,
    mailbox: Watch<Mailbox>,
    #[cfg(feature = "relay")]
    sleep: Watch<sleep::Status>,
    machine: Mutex<Machine>,
}

/// The replica, and all else that is changed under the driver's lock.
struct Machine {
    links: BTreeMap<PeerId, Outgoing>,
    turns: Turns,
    /// The replica that has last introduced itself on each link.
    remote_ids: BTreeMap<PeerId, ReplicaId>,
    next_peer: u64,
    subscribers: Vec<Weak<Watch<Events>>>,
    followers: Followers,
    calls: Calls,
    /// When the machine wants to be called next.
    clock: Clock,
    observers: Vec<Box<dyn Observer>>,
    /// Signs of a restored store, kept for the first subscriber.
    opening: Vec<Event>,
    /// The newest batch that the disk was given.
    last_queued: Ticket,
    /// When the disk counts as stalled, unless it answers before.
    stalls_at: Option<Steady>,
    /// Somebody waits for the record that is open: it is closed as soon as the disk is idle.
    is_flush_wanted: bool,
    /// The batch that closes the store. Links can still cause later ones, which a stopped disk never writes.
    last_batch: Option<Ticket>,
    #[cfg(feature = "metrics")]
    meter: meter::Meter,
    /// The replica's statistics at the end of the previous input, so that only changes are logged.
    #[cfg(feature = "tracing")]
    logged_stats: crate::wire::Stats,
    /// `None` unless it may sleep.
    idle: Option<sleep::Idle>,
    replica: sleep::Resident,
}

impl Driver {
    /// Wraps an opened replica and its store in a driver that runs on `workers`. Its steady time counts from `started`.
    pub(crate) fn new(
        mut replica: AnyReplica,
        started: Instant,
        storage: Box<dyn Store>,
        workers: &Workers,
    ) -> Arc<Self> {
        // Without a disk, the replica never reports a ticket as durable. So begin with the greatest one, and nobody
        // waits.
        let has_disk = replica.config().durability != Durability::Memory;
        let ticket = if has_disk { Ticket(0) } else { Ticket(u64::MAX) };
        // Only the workers of a relay measure a `load`. Their nodes take *turns*: they gather the frames of an input,
        // and wake each link once.
        let turns = Turns::new(workers.load.clone(), replica.config().scope);
        Arc::new_cyclic(|this: &Weak<Self>| Self {
            started,
            id: Watch::new(replica.id()),
            stamp: replica.share_stamp(),
            limits: replica.config().limits.clone(),
            machine: Mutex::new(Machine {
                idle: None,
                replica: sleep::resident(replica),
                links: BTreeMap::new(),
                turns,
                remote_ids: BTreeMap::new(),
                next_peer: 0,
                subscribers: Vec::new(),
                followers: Followers::default(),
                calls: Calls::default(),
                clock: Clock::default(),
                observers: Vec::new(),
                opening: Vec::new(),
                last_queued: Ticket(0),
                stalls_at: None,
                is_flush_wanted: false,
                last_batch: None,
                #[cfg(feature = "metrics")]
                meter: meter::Meter::new(workers.load.is_some()),
                #[cfg(feature = "tracing")]
                logged_stats: crate::wire::Stats::default(),
            }),
            holder: AtomicUsize::new(0),
            closed: AtomicBool::new(false),
            disk: Disk::new(storage, workers.stores.jobs.clone(), store::reporter(this.clone())),
            durable: Arc::new(Watch::new(Durable { ticket, ..Durable::default() })),
            confirmations: Watch::default(),
            has_ended: Watch::default(),
            refusal: Watch::default(),
            #[cfg(feature = "foca")]
            group_refusal: Watch::default(),
            changes: Watch::default(),
            this: this.clone(),
            workers: workers.inputs.jobs.clone(),
            shares_workers: workers.are_shared,
            takes_turns: workers.load.is_some(),
            #[cfg(feature = "tcp")]
            answer_on: Watch::default(),
            mailbox: Watch::default(),
            #[cfg(feature = "relay")]
            sleep: Watch::default(),
        })
    }

    /// Locks the machine, wakes the replica if it sleeps, runs `f`, and drains the output.
    fn input<R>(&self, f: impl FnOnce(&mut Machine, Now) -> R) -> R {
        self.run_input(&mut self.lock(), f)
    }

    /// Runs an input that a sleeping replica can handle, too, and so does not load its data.
    fn input_without_waking<R>(&self, f: impl FnOnce(&mut Machine, Now) -> R) -> R {
        self.run_input(&mut self.lock_without_waking(), f)
    }

    /// Runs `f` on a locked machine with the current time, and then drains the output.
    fn run_input<R>(&self, machine: &mut Machine, f: impl FnOnce(&mut Machine, Now) -> R) -> R {
        let now = self.begin(machine);
        let answer = f(machine, now);
        self.drain(machine);
        answer
    }

    /// Prepares an input: cancels the calls for which nobody waits any more, and returns the time.
    fn begin(&self, machine: &mut Machine) -> Now {
        while let Some(call) = machine.calls.next_dropped() {
            machine.replica.cancel(call);
        }
        self.now()
    }

    /// Queues a frame on its link, and reports the link's backlog to the replica. The frame is dropped if the link is
    /// gone, and the link is cut if too much waits on it.
    fn transmit(&self, machine: &mut Machine, transmit: crate::replica::Transmit) {
        let Some(link) = machine.links.get(&transmit.peer) else { return };
        // The limit is twice what the replica allows itself to queue, plus what one repair may send at once. The
        // replica stays below that for every peer that reads.
        let waits_max = 2 * self.limits.link_bytes_max + self.limits.repair_bytes_max();
        let waits = machine.turns.push(link, transmit.frame, waits_max);
        machine.replica.set_backlog(transmit.peer, self.backlog(waits));
    }

    /// Hands on all output of the replica, wakes those who wait for it, and sets the timer to the earliest deadline.
    fn drain(&self, machine: &mut Machine) {
        if self.drain_if_asleep(machine) {
            return;
        }

        // Handling an event may call the replica again, so poll for all other output after each one.
        loop {
            while let Some(persist) = machine.replica.poll_persist() {
                machine.last_queued = persist.ticket;
                for observer in &mut machine.observers {
                    observer.storing(&machine.replica);
                }
                self.disk.push(Task::Commit(Box::new(persist)));
                // Start the time after which the store counts as stalled.
                self.expect_disk(machine);
            }

            while let Some(fetch) = machine.replica.poll_fetch() {
                self.disk.push(Task::Fetch(fetch));
            }

            while let Some(transmit) = machine.replica.poll_transmit() {
                self.transmit(machine, transmit);
            }

            let Some(event) = machine.replica.poll_event() else { break };
            self.handle_event(machine, event);
        }

        self.id.update_quietly(|id| *id = machine.replica.id());

        // Wake the writers of the links and the followers, and collect each part's deadline for the one timer.
        let gossip_due = self.end_turn(machine);
        machine.followers.wake_touched(&mut machine.replica);
        let observers_due =
            machine.observers.iter_mut().filter_map(|observer| observer.settled(&machine.replica)).min();
        let due = machine
            .replica
            .poll_timeout()
            .into_iter()
            .chain(machine.stalls_at)
            .chain(observers_due)
            .chain(gossip_due)
            .min();
        #[cfg(feature = "tracing")]
        {
            let stats = machine.replica.stats();
            tell::parked(machine.replica.id(), &machine.logged_stats, &stats);
            machine.logged_stats = stats;
        }

        #[cfg(feature = "metrics")]
        let due = {
            let now = self.now();
            let health = || self.health_of(&machine.replica, now);
            machine.meter.report(&machine.replica, machine.links.len(), health, now);
            due.into_iter().chain(machine.meter.due()).min()
        };
        let due = due.into_iter().chain(self.sleep_due(machine)).min();
        self.set_clock(&mut machine.clock, due);
    }

    /// Starts a call that is answered at the time `at`, so that a caller can wait on the node's own clock.
    pub(crate) fn alarm(&self, at: Steady) -> Result<Answering, NodeError> {
        self.input(|machine, now| {
            self.check_open()?;
            Ok(machine.calls.expect(machine.replica.wake_at(at, now)))
        })
    }
}
