//! One run: replicas, disks, links and one queue of what happens next, in virtual time.
//!
//! The world plays each replica's driver. A *node* is the number of a replica, which may have several ids in turn. Its
//! *life* counts its starts and stops, so that what was queued for an earlier life is dropped.

mod clients;
mod commits;
mod hostile;
mod impostors;
mod loads;
mod parcels;
mod settle;
mod sleep;
mod steps;
mod tabs;
mod wires;

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crdt_core::ReplicaId;
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::laws::{Enrolled, StoreOp};

use super::chance::Chance;
use super::disk::Flush;
use super::net::Link;
use super::node::Node;
use super::oracle::Oracle;
use super::profile::Profile;
use super::tally::Tally;
use super::violation::{Check, Violation};
use crate::model::{Holds, data_type, with_editor};
use crate::persistence::Fetch;
use crate::primitives::{Config, Durability, EditError, Event, Fault, Now, PeerId, Ticket};
use crate::replica::Replica;

/// A scope under simulation: take steps, look at replicas, let it settle.
///
/// After each input to each replica the checks of [`Check`] are made, by an oracle that stands beside the machine; the
/// first that fails ends the run.
pub struct World<S: Enrolled, M: Holds<S> = S> {
    pub(super) now: u64,
    pub(super) nodes: Vec<Node<M>>,
    pub(super) links: Vec<Link>,
    queue: BinaryHeap<Reverse<(u64, u64, Happening)>>,
    queued: u64,
    pub(super) chance: Chance,
    pub(super) profile: Profile,
    pub(super) oracle: Oracle<S>,
    pub(super) tally: Tally,
    transcript: Transcript,
    peers: u64,
    /// The first so many replicas take the others for writers.
    servers: usize,
    /// On each stream, the replica with the higher number acts as the client of the other.
    has_eager_clients: bool,
    /// Parcels that lie about, oldest first.
    parcels: Vec<parcels::Parcel>,
    clients: Vec<clients::Client<S>>,
    /// Calls that have no answer yet.
    expected: Vec<clients::Expected>,
    /// Commits of which somebody waits to hear.
    commits: Vec<commits::Commit>,
    sleepers: sleep::Sleepers,
}

/// What happens at some moment.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Happening {
    /// A frame arrives at one side of a link, as it was sent or damaged.
    Arrives { link: usize, generation: u64, side: usize, frame: Vec<u8>, damaged: bool },
    /// Somebody else's message system hands a frame on.
    Handed { node: usize, life: u64, frame: Vec<u8> },
    /// A link comes up, if it was to come up now.
    LinkUp { link: usize },
    /// An end of a link finds out that the other one is gone.
    LinkDown { node: usize, life: u64, peer: PeerId },
    /// A flush ends.
    Flushed { node: usize, life: u64 },
    /// The disk answers.
    Fetched { node: usize, life: u64, id: u64, dots: DotKey, bytes_max: usize },
    /// A replica wanted to be woken.
    Wake { node: usize, life: u64 },
    /// A replica that lost its identity gets another one.
    Adopt { node: usize, life: u64 },
    /// A stopped replica is opened.
    Open { node: usize, life: u64 },
    /// The store of a sleeper is loaded.
    Loaded { node: usize, life: u64 },
}

/// A set of dots as its runs: the queue wants an order.
type DotKey = Vec<(ReplicaId, u64, u64)>;

/// A sum over all that a run put out: equal runs have equal ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Transcript(u64);

impl Transcript {
    fn add(&mut self, number: u64) {
        self.0 = (self.0.rotate_left(5) ^ number).wrapping_mul(0x517c_c1b7_2722_0a95);
    }

    fn add_bytes(&mut self, bytes: &[u8]) {
        self.add(bytes.len() as u64);
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.add(u64::from_le_bytes(word));
        }
    }
}

/// A wake-up may lead to another one at the same moment, but not without end.
const WAKES_MAX: u32 = 50;

impl<S: Enrolled> World<S> {
    /// Replicas that have just been opened, with links that are about to come up.
    ///
    /// # Errors
    /// If they cannot be opened.
    pub fn new(profile: Profile, seed: u64) -> Result<Self, Violation> {
        Self::with_model(profile, seed)
    }
}

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// Builds the world that a profile describes, for any model of the data, and opens all its replicas. All chance in
    /// the run follows from `seed`.
    pub(super) fn with_model(mut profile: Profile, seed: u64) -> Result<Self, Violation> {
        profile.config.voters = profile.electorate();
        let mut chance = Chance::new(seed);
        let strict = profile.config.durability == Durability::Strict;
        let mut oracle = Oracle::new(profile.replicas, profile.config.mode, strict, profile.blind.clone());
        oracle.meet_clients(profile.clients, profile.config.voters.clone());

        // Only among servers that are all linked by streams does the oracle demand that stability waits for members
        // that a writer has not heard of.
        let has_only_streams = profile.links.iter().all(|kind| *kind == crate::primitives::LinkKind::Stream);
        oracle.is_one_group = cfg!(feature = "drive") && has_only_streams && profile.tabs == 0;
        let clients = (0..profile.clients).map(clients::Client::new).collect();
        let nodes = (0..profile.replicas).map(|number| Node::new(number, oracle.fresh_identity())).collect();

        // The kinds of links in the profile are used in turn.
        let pairs = profile.topology.pairs(profile.replicas);
        let links = pairs.into_iter().enumerate().map(|(place, (one, other))| {
            let mut link = Link::new(profile.links[place % profile.links.len()], one, other, chance.fork());
            link.cut = [profile.apart; 2];
            link
        });
        let links = links.collect();

        let mut world = Self {
            now: 0,
            nodes,
            links,
            queue: BinaryHeap::new(),
            queued: 0,
            chance,
            profile,
            oracle,
            tally: Tally { runs: 1, ..Tally::default() },
            transcript: Transcript::default(),
            peers: 0,
            servers: 0,
            has_eager_clients: false,
            parcels: Vec::new(),
            clients,
            expected: Vec::new(),
            commits: Vec::new(),
            sleepers: sleep::Sleepers::default(),
        };

        for node in 0..world.nodes.len() {
            world.nodes[node].disk.flush_ms = world.profile.flush_ms;
            world.open(node)?;
        }
        Ok(world)
    }

    /// Milliseconds since the start.
    #[must_use]
    pub fn now_ms(&self) -> u64 {
        self.now
    }

    /// A replica; none while it is stopped.
    #[must_use]
    pub fn replica(&self, node: usize) -> Option<&Replica<M>> {
        self.nodes[node].replica.as_ref()
    }

    /// What was met so far.
    #[must_use]
    pub fn tally(&self) -> &Tally {
        &self.tally
    }

    /// A sum over all that was put out so far.
    #[must_use]
    pub fn transcript(&self) -> Transcript {
        self.transcript
    }

    /// Queues something to happen in `wait` milliseconds. Things that are due at the same time keep their order.
    fn after(&mut self, wait: u64, what: Happening) {
        self.queued += 1;
        self.queue.push(Reverse((self.now + wait, self.queued, what)));
    }

    /// Lets time pass.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn run(&mut self, ms: u64) -> Result<(), Violation> {
        /// More things than this at one instant are replicas that answer each other for ever.
        const AT_ONCE_MAX: u32 = 1_000_000;
        let until = self.now + ms;
        let mut at_once = 0;
        while let Some(Reverse((at, ..))) = self.queue.peek() {
            if *at > until {
                break;
            }
            let Some(Reverse((at, _, what))) = self.queue.pop() else { break };
            at_once = if at == self.now { at_once + 1 } else { 0 };
            Check::Converges.holds(at_once <= AT_ONCE_MAX, || format!("the replicas talk without end at {at} ms"))?;
            self.now = at;
            self.oracle.now = at;
            if !self.handle_in_sleep(&what)? {
                self.happen(what)?;
            }
            self.put_some_to_sleep()?;
        }

        self.now = until;
        self.oracle.now = until;
        Ok(())
    }

    fn happen(&mut self, what: Happening) -> Result<(), Violation> {
        match what {
            Happening::Arrives { link, generation, side, frame, damaged } => {
                self.arrive(link, generation, side, &frame, damaged)
            }
            Happening::LinkUp { link } => self.link_up(link),
            Happening::Handed { node, life, frame } if self.is_alive(node, life) => self.handed(node, &frame),
            Happening::LinkDown { node, life, peer } if self.is_alive(node, life) => {
                self.forget_end(node, peer);
                self.input(node, |replica, now| replica.peer_down(peer, now))
            }
            Happening::Flushed { node, life } if self.is_alive(node, life) => self.flushed(node),
            Happening::Fetched { node, life, id, dots, bytes_max } if self.is_alive(node, life) => {
                let mut wanted = DotSet::new();
                for (replica, first, last) in dots {
                    wanted.insert_run(replica, first, last);
                }
                let records = self.nodes[node].disk.records(&wanted, bytes_max);
                self.input(node, |replica, now| replica.fetched(id, records, now))
            }
            Happening::Wake { node, life } if self.is_alive(node, life) => self.wake(node),
            Happening::Adopt { node, life } if self.is_alive(node, life) => self.adopt(node),
            Happening::Open { node, life } if self.nodes[node].life == life => self.open(node),
            _ => Ok(()),
        }
    }

    /// Returns whether the node's replica is running, and has not been stopped since this `life`.
    fn is_alive(&self, node: usize, life: u64) -> bool {
        self.nodes[node].life == life && self.nodes[node].replica.is_some()
    }

    /// Gives one input to a replica, which is woken first if it sleeps, and handles all its output. Does nothing if the
    /// replica is stopped.
    pub(super) fn input(&mut self, node: usize, f: impl FnOnce(&mut Replica<M>, Now)) -> Result<(), Violation> {
        self.wake_up(node)?;
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        f(replica, now);
        self.drain(node)
    }

    /// Handles all output of a replica, as a driver does: writes its batches, answers its fetches, sends its frames and
    /// handles its events. Then the oracle checks it, and its next timeout is queued.
    fn drain(&mut self, node: usize) -> Result<(), Violation> {
        // Tell the oracle first of new ids and decided commits, so that it knows all dots in the output.
        self.follow_reissue(node)?;
        self.take_former_id(node)?;
        self.note_slots(node)?;
        let life = self.nodes[node].life;
        while let Some(persist) = self.poll(node, Replica::poll_persist) {
            self.transcript.add(persist.ticket.0);
            for record in &persist.batch.log_put {
                self.oracle.logged(record.own);
            }
            self.nodes[node].disk.write(persist);
        }

        if self.nodes[node].disk.start_flush() {
            let wait = self.nodes[node].disk.flush_ms;
            self.after(wait, Happening::Flushed { node, life });
        }

        while let Some(Fetch { id, dots, bytes_max }) = self.poll(node, Replica::poll_fetch) {
            self.tally.fetches += 1;
            let wait = self.chance.below(20);
            self.after(wait, Happening::Fetched { node, life, id, dots: dots.runs().collect(), bytes_max });
        }

        while let Some(transmit) = self.poll(node, Replica::poll_transmit) {
            self.transcript.add_bytes(&transmit.frame);
            self.send(node, transmit.peer, transmit.frame);
        }

        while let Some(event) = self.poll(node, Replica::poll_event) {
            self.handle_event(node, event)?;
            if !self.is_alive(node, life) {
                return Ok(());
            }
        }

        // A page waits to hear whether another tab has read its unsent edits. No simulated tab does so.
        if self.replica(node).is_some_and(Replica::asks_for_readers) {
            return self.input(node, |replica, now| replica.tell_readers(false, now));
        }

        // Clients that have waited for their causes edit now, which makes more output.
        if self.write_due(node)? {
            return self.drain(node);
        }

        if let Some(replica) = &self.nodes[node].replica {
            self.tally.states += 1;
            self.oracle.check_state(node, replica)?;
        }

        let alarm = self.nodes[node].alarm();
        if let Some(at) = alarm
            && self.nodes[node].wake_at.is_none_or(|due| at < due)
        {
            let at = at.max(self.now);
            self.nodes[node].wake_at = Some(at);
            self.after(at - self.now, Happening::Wake { node, life });
        }
        Ok(())
    }

    /// Notes what has become of the edits that a replica could issue again.
    fn follow_reissue(&mut self, node: usize) -> Result<(), Violation> {
        let place = &mut self.nodes[node];
        if let Some(replica) = &place.replica
            && self.oracle.follow_reissue(node, replica)?
        {
            place.id = replica.id();
            self.tally.reissues += 1;
        }
        Ok(())
    }

    /// Notes that a replica writes again under the id that it had before its machine was started.
    fn take_former_id(&mut self, node: usize) -> Result<(), Violation> {
        let place = &mut self.nodes[node];
        let Some(replica) = place.replica.as_ref().filter(|replica| replica.id() != place.id) else { return Ok(()) };
        place.id = replica.id();
        self.tally.former_ids += 1;
        self.oracle.resumed(node, place.id, replica.received())
    }

    /// Polls a replica for one item of output. Returns `None` if it is stopped or sleeps.
    fn poll<R>(&mut self, node: usize, poll: impl FnOnce(&mut Replica<M>) -> Option<R>) -> Option<R> {
        self.nodes[node].replica.as_mut().and_then(poll)
    }

    /// Fires the timeout of a replica if it is due. Fails if the replica keeps asking for one at the same moment.
    fn wake(&mut self, node: usize) -> Result<(), Violation> {
        let at = self.now;
        let place = &mut self.nodes[node];

        // Queued wake-ups are never withdrawn. Ignore one that an earlier wake-up has replaced.
        if place.wake_at.is_none_or(|due| due > at) {
            return Ok(());
        }

        place.wake_at = None;

        // The timeout was put off meanwhile. An empty input queues the new one.
        if place.alarm().is_none_or(|alarm| alarm > at) {
            return self.input(node, |_, _| ());
        }

        let (moment, wakes) = place.wakes;
        place.wakes = if moment == at { (at, wakes + 1) } else { (at, 0) };
        Check::Rest.holds(place.wakes.1 < WAKES_MAX, || format!("replica {node} wants to be woken again and again"))?;
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let me = replica.id();
        let before = replica.received().clone();
        replica.handle_timeout(now);

        // In a timeout, a server may retire the ids that it had lent to tabs which have vanished. That takes dots of
        // its own, which the oracle has to know.
        let new = replica.received().difference(&before);
        let own: DotSet = new.iter().filter(|dot| dot.replica() == me).collect();
        if !own.is_empty() {
            self.tally.retired_vanished += 1;
            self.oracle.edited_roster(node, &own)?;
        }
        self.drain(node)
    }

    /// Ends the flush of a node's disk, and tells the replica the result. After a success it also releases the parcels
    /// that waited for it, and starts the next flush if batches wait.
    fn flushed(&mut self, node: usize) -> Result<(), Violation> {
        let place = &mut self.nodes[node];
        let mut flush = place.disk.finish_flush();
        if matches!(flush, Some(Flush::Failed(_))) {
            self.tally.failed_flushes += 1;
            // An injected bug that the checks must find: a driver must never retry a failed flush.
            if self.profile.config.faults.has(Fault::FlushRetried) {
                flush = place.disk.retry_flush();
            }
        }

        match flush {
            Some(Flush::Done(ticket)) => {
                self.oracle.durable(node, place.disk.received());
                self.hand_on(node, ticket);
                self.input(node, |replica, now| replica.durable(ticket, now))?;
            }
            Some(Flush::Failed(ticket)) => {
                self.input(node, |replica, _| replica.persist_failed(ticket))?;
                return Ok(());
            }
            None => {}
        }

        let life = self.nodes[node].life;
        if self.nodes[node].disk.start_flush() {
            let wait = self.nodes[node].disk.flush_ms;
            self.after(wait, Happening::Flushed { node, life });
        }
        Ok(())
    }

    /// Handles an event of a replica as its application would, and reports it to the oracle. An event that signals
    /// trouble fails the `Peace` check, unless the run has injected a cause for it.
    fn handle_event(&mut self, node: usize, event: Event) -> Result<(), Violation> {
        let life = self.nodes[node].life;
        match event {
            Event::Durable(ticket) => {
                self.tally.acknowledged += self.oracle.acknowledged(node, ticket)?;
                self.tell_clients(node, ticket)?;
                self.tell_commits(node, ticket)?;
            }
            Event::Answered { call, outcome } => self.answered(node, call, outcome)?,
            Event::Contested { dots, .. } => {
                self.tally.handed_back += u64::from(self.oracle.handed_back(node, &dots));
                let has_cause = self.tally.restores + self.tally.clones > 0 || self.oracle.deceived;
                let has_cause = has_cause || self.looks_like_restore(node, &dots);
                self.oracle.blind.holds(Check::Peace, has_cause, || format!("replica {node} doubts {dots:?}"))?;
            }
            Event::IdentityLost { dot } => {
                self.oracle.reported(Some(dot.map_or(self.nodes[node].id, Dot::replica)));
                self.tally.identities_lost += 1;
                // Without a dot, it was told that its id is retired or in use. With one, some disk must have been
                // replaced (`rewinds`), or a connection replayed.
                let has_cause = dot.is_none() || self.oracle.commits.rewinds > 0 || self.oracle.deceived;
                self.oracle.blind.holds(Check::Peace, has_cause, || format!("replica {node} did not make {dot:?}"))?;
                let wait = self.chance.below(50);
                self.after(wait, Happening::Adopt { node, life });
            }
            Event::Lent { replica, next } => self.lent(node, replica, next)?,
            Event::IdsWanted => self.offer_ids(node)?,
            Event::PeerHas { replica, dots } => self.oracle.check_belief(node, replica, &dots, "was told of")?,
            Event::Close { peer } => self.close(node, peer)?,
            Event::StoreFailed => {
                let keep = self.chance.below(4) as usize;
                self.stop(node, keep);
                let wait = self.chance.between(1, 500);
                let life = self.nodes[node].life;
                self.after(wait, Happening::Open { node, life });
            }
            Event::BadFrame { peer, error } => {
                let stranger = self.nodes[node].strangers.contains(&peer);
                // A datagram may overtake the introduction that belongs before it.
                let early = matches!(error, crate::primitives::FrameError::OutOfTurn(_));
                // Whether it was damaged is looked at where it arrives.
                let damaged = error == crate::primitives::FrameError::Damaged;
                self.oracle.blind.holds(Check::Peace, stranger || early || damaged || self.oracle.tainted, || {
                    format!("replica {node} refuses a frame of an honest peer: {error}")
                })?;
            }
            Event::Diverged { peer } => {
                // A stranger may say whatever it likes.
                let stranger = self.nodes[node].strangers.contains(&peer);
                if !stranger {
                    self.tally.divergences += 1;
                    self.oracle.reported(None);
                }
                self.oracle.blind.holds(Check::Peace, stranger || self.oracle.has_clashed(), || {
                    format!("replica {node} reports {event:?}")
                })?;
            }
            Event::Equivocation(dot) => {
                self.oracle.reported(Some(dot.replica()));
                self.tally.equivocations += 1;
                self.oracle
                    .blind
                    .holds(Check::Peace, self.oracle.tainted, || format!("replica {node} reports {event:?}"))?;
            }
            Event::RepairFailed { .. } => self.oracle.repair_failed(node),
            Event::Skewed { .. } => self.tally.skews += 1,
            Event::Dormant(_) => {
                self.tally.dormant += 1;
                self.oracle.is_one_group = false;
            }
            _ => {}
        }
        Ok(())
    }

    /// Gives a fresh id to a replica that has lost its own.
    fn adopt(&mut self, node: usize) -> Result<(), Violation> {
        let fresh = self.oracle.fresh_identity();
        self.nodes[node].id = fresh;
        self.oracle.renamed(node, fresh);
        self.input(node, |replica, now| replica.adopt_id(fresh, now))
    }

    /// Opens a stopped replica with what its disk holds, and reconnects it. Does nothing more than wake it if it is not
    /// stopped.
    pub(super) fn open(&mut self, node: usize) -> Result<(), Violation> {
        self.wake_up(node)?;
        if self.nodes[node].replica.is_some() {
            return Ok(());
        }

        // Each opening is offered a new id, which the replica takes if it can't trust its stored one.
        let fresh = if self.nodes[node].life == 0 { self.nodes[node].id } else { self.oracle.fresh_identity() };
        let fresh = if self.profile.config.faults.has(Fault::FreshFromStore) {
            self.oracle.identity_from(self.nodes[node].disk.load().meta.as_ref(), fresh)
        } else {
            fresh
        };
        let mut seed = [0; 32];
        seed.as_chunks_mut().0.fill_with(|| self.chance.draw().to_le_bytes());

        let place = &mut self.nodes[node];
        let loaded = place.disk.load();
        let had_id = loaded.meta.is_some();
        let now = place.now(self.now);
        place.life += 1;
        place.wake_at = None;

        let config = Config { role: self.role(node), ..self.profile.config.clone() };
        let opened = Replica::open_as(data_type::<S, M>(), loaded, config, fresh, seed, now);
        let mut replica =
            opened.map_err(|error| Check::Opens.broken(format!("replica {node} does not open: {error}")))?;
        self.oracle.has_page_restarted |= self.nodes[node].was_page;

        // Tabs run natively (0), in pages with a store of their own (1), and in pages that share one (2).
        if let (crate::primitives::Role::Tab, kind @ 1..) = (self.role(node), seed[0] % 3) {
            self.nodes[node].was_page = true;
            replica.act_as_page(kind == 2);
            replica.flush(now);
        }

        // In profiles whose machines stop, three of four replicas send edits only to a few neighbours, as after
        // `tcp::join`. The other profiles stand for links that are made by hand.
        #[cfg(feature = "drive")]
        if self.profile.machines_stop && seed[1] % 4 > 0 {
            replica.bound_links();
        }
        if had_id {
            self.tally.restarts += 1;
            self.tally.fresh_ids += u64::from(replica.id() == fresh);
        }

        let place = &mut self.nodes[node];
        place.id = replica.id();
        self.oracle.opened(node, &replica, place.disk.received());
        place.replica = Some(replica);
        self.drain(node)?;

        // Give a server ids to lend to tabs, join the external message system if there is one, and reconnect.
        self.offer_ids(node)?;
        self.join_engine(node)?;
        self.raise_links(node);
        Ok(())
    }

    /// Crashes a replica: it loses its memory, its links and the parcels that it has not handed out. The first `keep`
    /// of its unflushed batches still reach the disk. Does nothing if it is stopped or sleeps.
    pub(super) fn stop(&mut self, node: usize, keep: usize) {
        let place = &mut self.nodes[node];
        let Some(replica) = place.replica.take() else { return };
        place.life += 1;
        place.strangers.clear();
        place.engine = None;

        let stats = replica.stats();
        self.tally.crashes += 1;
        self.tally.crashes_in_write += u64::from(place.disk.unsafe_batches() > 0);
        self.tally.crashes_in_flush += u64::from(place.disk.is_flushing());

        let (kept, lost) = place.disk.crash(keep);

        // Every second stop, from the first on, restarts the whole machine. A stop and an opening each add one to
        // `life`.
        place.disk.restarted |= self.profile.machines_stop && place.life % 4 == 2;
        self.tally.crashes_kept_part += u64::from(kept > 0 && lost > 0);
        self.oracle.durable(node, place.disk.received());

        // If no batch of this life has reached the disk, none of its edits can have been sent, not even in lease mode,
        // which sends edits before they are durable.
        let unshown = kept == 0 && place.flushed == Ticket::default();
        self.tally.edits_lost += self.oracle.stopped(node, place.disk.received(), unshown);
        self.add_stats(&stats);
        self.lose_parcels(node);
        self.lose_links(node);
    }

    /// Adds a replica's statistics to the tally. They start anew with each opening, so this is called when it stops and
    /// at the end of the run.
    pub(super) fn add_stats(&mut self, stats: &crate::wire::Stats) {
        self.tally.records_fresh += stats.records_fresh;
        self.tally.records_repeated += stats.records_repeated;
        self.tally.parked += stats.parked_records_max as u64;
        self.tally.parked_dropped += stats.parked_dropped;
        self.tally.pushes_dropped += stats.pushes_dropped;
        self.tally.repairs_failed += stats.repairs_failed;
        let by = |tier| stats.repairs_by(tier);
        self.tally.repairs_same += by(crate::primitives::RepairTier::Same);
        self.tally.repairs_log += by(crate::primitives::RepairTier::Log);
        self.tally.repairs_sketch += by(crate::primitives::RepairTier::Sketch);
        self.tally.repairs_live_set += by(crate::primitives::RepairTier::LiveSet);
        self.tally.repairs_whole += by(crate::primitives::RepairTier::Whole);
    }

    /// Makes an edit.
    ///
    /// # Errors
    /// A check that fails. An edit that the machine refuses is none.
    pub fn edit(&mut self, node: usize, op: StoreOp<S>) -> Result<Option<Ticket>, Violation> {
        self.wake_up(node)?;
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(None) };
        let before = replica.data::<S>().summary();
        let edited =
            with_editor::<S, M, _, _, _, _>(|cursor| S::perform(cursor, &op), |editor| replica.apply_edit(editor, now));
        let delta = replica.data::<S>().diff(&before);
        match edited {
            Ok(Ok(((), ticket))) => {
                self.tally.edits += u64::from(!delta.is_empty());
                self.tally.idle_edits += u64::from(delta.is_empty());
                self.oracle.edited(node, op, delta, ticket)?;
                self.drain(node)?;
                Ok(Some(ticket))
            }
            refused => {
                Check::Unchanged.holds(delta.is_empty(), || format!("a refused edit has written {delta:?}"))?;
                self.tally.busy_edits += u64::from(matches!(refused, Err(EditError::Busy)));
                self.tally.frozen_edits += u64::from(matches!(refused, Err(EditError::Frozen)));
                self.drain(node)?;
                Ok(None)
            }
        }
    }

    /// Makes the checks that run after each step instead of each input: every replica's reads, beliefs about its peers
    /// and memory limits, and that no call is overdue.
    pub(super) fn look_closely(&mut self) -> Result<(), Violation> {
        for (number, node) in self.nodes.iter().enumerate() {
            if let Some(replica) = &node.replica {
                self.oracle.check_reads_and_beliefs(number, replica)?;
                self.check_loads(number)?;
            }
        }
        self.check_calls()?;
        self.tally.reads = self.oracle.reads;
        self.tally.concurrent_pairs = self.oracle.concurrent_pairs;
        Ok(())
    }
}
