//! Up to a thousand replicas in virtual time. A hop takes a millisecond, and only replicas with an input are run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::{Counter, OrSet, ReplicaId};
use crdt_sync::internal::sim::Chance;
use crdt_sync::monitoring::Stats;
use crdt_sync::sans_io::{Call, LinkKind, Now, Outcome, PeerId, Replica, Steady, Wall};
use crdt_sync::store::{Loaded, Storage as _};
use crdt_sync::{Ack, Config, Event, MemoryStorage, ScopeId};

crdt_core::fields! {
    pub(super) struct Data {
        hits: Counter,
        names: OrSet<String>,
        seats: crdt_core::types::counter::BoundedCounter,
    }
}

pub(super) struct Network {
    pub(super) replicas: Vec<Replica<Data>>,
    /// How much longer the frames from one replica to another take.
    pub(super) lag_ms: BTreeMap<(usize, usize), u64>,
    /// The replica whose lines bring only so many bytes in a millisecond.
    pub(super) slow: Option<(usize, u64)>,
    /// Until when each of its lines is busy.
    busy_until: BTreeMap<PeerId, u64>,
    /// Replicas that take no input and send nothing, although their links stay up.
    pub(super) hung: BTreeSet<usize>,
    /// Pairs between which all frames are lost, although their links stay up.
    silent: BTreeSet<(usize, usize)>,
    /// Who has pushed records to whom.
    pub(super) pushes: BTreeSet<(usize, usize)>,
    /// The bytes of all frames that the members of a group have sent about their tree and links.
    pub(super) group_bytes: usize,
    answers: BTreeMap<(usize, Call), Outcome>,
    /// The stores of the first replicas, which can be restarted. The others keep nothing.
    stores: Vec<MemoryStorage>,
    /// The name of each link, which is the same at both ends, by the lower and the higher replica.
    links: BTreeMap<(usize, usize), PeerId>,
    ends: Vec<(usize, usize)>,
    frames: BTreeMap<u64, Vec<Frame>>,
    timeouts: Vec<Option<Steady>>,
    time: u64,
}

struct Frame {
    to: usize,
    link: PeerId,
    bytes: Vec<u8>,
}

/// The second byte of a frame is its kind.
const PUSH: u8 = 2;
const GROUP: u8 = 50;

const RESTARTABLE: usize = 1;

pub(super) fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(u128::from(Chance::new(at as u64).draw()) << 64 | at as u128)
}

fn pair(one: usize, other: usize) -> (usize, usize) {
    (one.min(other), one.max(other))
}

impl Network {
    /// Replicas without links. They are bounded, as `tcp::join` makes them.
    pub(super) fn new(count: usize, adapt: impl Fn(&mut Config)) -> Self {
        let mut network = Self::unbounded(count, adapt);
        network.replicas.iter_mut().for_each(Replica::bound_links);
        network
    }

    pub(super) fn unbounded(count: usize, adapt: impl Fn(&mut Config)) -> Self {
        let mut network = Self {
            replicas: Vec::new(),
            lag_ms: BTreeMap::new(),
            slow: None,
            busy_until: BTreeMap::new(),
            hung: BTreeSet::new(),
            silent: BTreeSet::new(),
            pushes: BTreeSet::new(),
            group_bytes: 0,
            answers: BTreeMap::new(),
            stores: Vec::from_iter((0..RESTARTABLE).map(|_| MemoryStorage::new())),
            links: BTreeMap::new(),
            ends: Vec::new(),
            frames: BTreeMap::new(),
            timeouts: vec![None; count],
            time: 0,
        };
        for at in 0..count {
            let mut config = Config::new(ScopeId::named("group"));
            adapt(&mut config);
            let replica = Replica::open(Loaded::default(), config, id(at), [at as u8; 32], network.now()).unwrap();
            network.replicas.push(replica);
            network.drain(at);
        }
        network
    }

    /// A full mesh that has settled.
    pub(super) fn mesh(count: usize, adapt: impl Fn(&mut Config)) -> Self {
        let mut network = Self::new(count, adapt);
        network.link_all(0..count);
        network.pass(5_000);
        network
    }

    pub(super) fn now(&self) -> Now {
        Now { steady: Steady(self.time), wall: Wall(1_800_000_000_000 + self.time) }
    }

    pub(super) fn input<R>(&mut self, at: usize, f: impl FnOnce(&mut Replica<Data>, Now) -> R) -> R {
        let now = self.now();
        let result = f(&mut self.replicas[at], now);
        self.drain(at);
        result
    }

    pub(super) fn link(&mut self, one: usize, other: usize) {
        self.link_with(one, other, |_, _| ());
    }

    pub(super) fn link_client(&mut self, server: usize, client: usize) {
        self.link_with(server, client, Replica::limit_to_writing);
    }

    /// `prepare` tells the first replica more about the link.
    fn link_with(&mut self, one: usize, other: usize, prepare: fn(&mut Replica<Data>, PeerId)) {
        if self.links.contains_key(&pair(one, other)) {
            return;
        }
        let link = PeerId(self.ends.len() as u64);
        self.links.insert(pair(one, other), link);
        self.ends.push((one, other));
        self.input(one, |replica, now| {
            replica.peer_up(link, LinkKind::Stream, now);
            prepare(replica, link);
        });
        self.input(other, |replica, now| replica.peer_up(link, LinkKind::Stream, now));
    }

    pub(super) fn link_all(&mut self, replicas: std::ops::Range<usize>) {
        for one in replicas.clone() {
            (one + 1..replicas.end).for_each(|other| self.link(one, other));
        }
    }

    pub(super) fn link_ring(&mut self, order: &[usize]) {
        for (place, one) in order.iter().enumerate() {
            self.link(*one, order[(place + 1) % order.len()]);
        }
    }

    pub(super) fn cut(&mut self, one: usize, other: usize) {
        let Some(link) = self.links.remove(&pair(one, other)) else { return };
        for at in [one, other] {
            self.input(at, |replica, now| replica.peer_down(link, now));
        }
    }

    pub(super) fn silence(&mut self, one: usize, other: usize) {
        self.silent.insert(pair(one, other));
    }

    pub(super) fn isolate(&mut self, at: usize) {
        (0..self.replicas.len()).for_each(|other| self.cut(at, other));
    }

    /// Kills a replica, and opens its store again, without links. After a reboot, it takes a temporary id at first.
    pub(super) fn restart(&mut self, at: usize, is_reboot: bool) {
        self.isolate(at);
        let loaded = Loaded { is_newest: !is_reboot, ..self.stores[at].load().unwrap() };
        let config = self.replicas[at].config().clone();
        self.replicas[at] = Replica::open(loaded, config, id(10_000 + at), [0xff; 32], self.now()).unwrap();
        self.input(at, |replica, _| replica.bound_links());
    }

    fn drain(&mut self, at: usize) {
        let now = self.now();
        let replica = &mut self.replicas[at];
        while let Some(persist) = replica.poll_persist() {
            if let Some(store) = self.stores.get_mut(at) {
                store.commit(std::slice::from_ref(&persist.batch)).unwrap();
            }
            replica.durable(persist.ticket, now);
        }

        while let Some(transmit) = replica.poll_transmit() {
            let (one, other) = self.ends[transmit.peer.0 as usize];
            let to = if one == at { other } else { one };
            if transmit.frame[1] == PUSH {
                self.pushes.insert((at, to));
            } else if transmit.frame[1] == GROUP {
                self.group_bytes += transmit.frame.len();
            }
            let mut arrives = self.time + 1 + self.lag_ms.get(&(at, to)).unwrap_or(&0);
            if let Some((_, bytes_per_ms)) = self.slow.filter(|(slow, _)| *slow == to) {
                let busy_until = self.busy_until.entry(transmit.peer).or_default();
                *busy_until = arrives.max(*busy_until) + transmit.frame.len() as u64 / bytes_per_ms;
                arrives = *busy_until;
            }
            self.frames.entry(arrives).or_default().push(Frame { to, link: transmit.peer, bytes: transmit.frame });
        }

        while let Some(event) = replica.poll_event() {
            match event {
                Event::Answered { call, outcome } => drop(self.answers.insert((at, call), outcome)),
                Event::BadFrame { .. } | Event::Diverged { .. } => panic!("replica {at}: {event:?}"),
                _ => {}
            }
        }
        self.timeouts[at] = replica.poll_timeout();
    }

    pub(super) fn pass(&mut self, ms: u64) {
        for _ in 0..ms {
            self.time += 1;
            for Frame { to, link, bytes } in self.frames.remove(&self.time).unwrap_or_default() {
                let (one, other) = self.ends[link.0 as usize];
                let is_lost = self.hung.contains(&to) || self.silent.contains(&pair(one, other));
                if !is_lost && self.links.get(&pair(one, other)) == Some(&link) {
                    self.input(to, |replica, now| replica.handle_message(link, &bytes, now)).unwrap();
                }
            }
            if let Some((slow, _)) = self.slow.filter(|_| self.time.is_multiple_of(500)) {
                let now = self.now();
                for (link, _) in self.busy_until.iter().filter(|(_, until)| **until > self.time) {
                    self.replicas[slow].note_receiving(*link, now);
                }
            }
            for at in 0..self.replicas.len() {
                if self.timeouts[at].is_some_and(|due| due.0 <= self.time) && !self.hung.contains(&at) {
                    self.input(at, Replica::handle_timeout);
                }
            }
        }
    }

    /// Lets time pass until a condition holds, which has to be within so many milliseconds.
    #[track_caller]
    pub(super) fn within(&mut self, ms: u64, is_done: impl Fn(&Self) -> bool) {
        let deadline = self.time + ms;
        while !is_done(self) {
            assert!(self.time < deadline, "not within {ms} ms");
            self.pass(if ms > 500 { 50 } else { 1 });
        }
    }

    /// Makes an edit, and returns its dot.
    pub(super) fn edit(&mut self, at: usize) -> DotSet {
        self.input(at, |replica, now| {
            replica.edit(now, |data| data.hits().add(1)).unwrap();
            replica.newest()
        })
    }

    pub(super) fn have(&self, replicas: impl IntoIterator<Item = usize>, dots: &DotSet) -> bool {
        replicas.into_iter().all(|at| dots.is_subset(self.replicas[at].received()))
    }

    pub(super) fn is_stable_everywhere(&self, dots: &DotSet) -> bool {
        self.replicas.iter().all(|replica| dots.is_subset(replica.stable()))
    }

    /// Begins a call, and returns its outcome. That comes after so many milliseconds at the latest.
    pub(super) fn call(
        &mut self,
        at: usize,
        ms: u64,
        begin: impl FnOnce(&mut Replica<Data>, Steady, Now) -> Call,
    ) -> Outcome {
        let call = self.input(at, |replica, now| begin(replica, now.steady + Duration::from_millis(ms), now));
        self.within(ms + 50, |network| network.answers.contains_key(&(at, call)));
        self.answers.remove(&(at, call)).unwrap()
    }

    pub(super) fn is_acknowledged(&mut self, at: usize, dots: &DotSet, ack: Ack, ms: u64) -> bool {
        matches!(
            self.call(at, ms, |replica, by, now| replica.acknowledge(dots, ack, by, now).unwrap()),
            Outcome::Acked(_)
        )
    }

    pub(super) fn sum(&self, count: impl Fn(Stats) -> u64) -> u64 {
        self.replicas.iter().map(|replica| count(replica.stats())).sum()
    }
}
