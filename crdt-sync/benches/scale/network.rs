//! Real replicas in virtual time. Every frame takes one round, and disks are instant.
//!
//! The simulator's `World` compares every state with an oracle after every input, which a thousand replicas cannot afford.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use crdt_sync::access::Role;
use crdt_sync::crdt_core::{OrSet, ReplicaId};
use crdt_sync::internal::sim::Chance;
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica, Steady, Wall};
use crdt_sync::store::Loaded;
use crdt_sync::{Config, ScopeId};

/// How long a frame is on its way.
pub(crate) const ROUND_MS: u64 = 10;

/// Every other link has the number of the replica at its far end.
const ENGINE: PeerId = PeerId(u64::MAX);

/// Who is linked with whom.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Shape {
    Ring,
    /// Four children each.
    Tree,
    /// The first replica is a relay, and the others are its pages.
    Star,
    /// No links: a message system hands each push to everybody.
    Engine,
}

pub(crate) struct Network {
    pub(crate) replicas: Vec<Replica<OrSet<String>>>,
    /// The bytes that each replica has sent and received.
    pub(crate) bytes: Vec<u64>,
    pub(crate) ms: u64,
    /// When a frame arrives, who sent it, and on which link.
    frames: VecDeque<(u64, usize, PeerId, Vec<u8>)>,
    alarms: BinaryHeap<Reverse<(u64, usize)>>,
    earliest: Vec<u64>,
}

impl Network {
    pub(crate) fn new(shape: Shape, count: usize) -> Self {
        let mut chance = Chance::new(1);
        let open = |at| {
            let mut config = Config::new(ScopeId::named("scale"));
            config.limits.links_max = count;
            if shape == Shape::Star && at > 0 {
                config.role = Role::Tab;
            }
            let id = ReplicaId::from_u128(u128::from(chance.draw()) << 64 | u128::from(chance.draw()));
            let seed = std::array::from_fn(|_| chance.draw() as u8);
            Replica::open(Loaded::default(), config, id, seed, now(0)).expect("an empty store opens")
        };
        let mut network = Self {
            replicas: (0..count).map(open).collect(),
            bytes: vec![0; count],
            ms: 0,
            frames: VecDeque::new(),
            alarms: BinaryHeap::new(),
            earliest: vec![u64::MAX; count],
        };
        for at in 0..count {
            match shape {
                Shape::Ring => network.link(at, (at + 1) % count),
                Shape::Tree if at > 0 => network.link(at, (at - 1) / 4),
                Shape::Star if at > 0 => network.link(at, 0),
                Shape::Tree | Shape::Star => {}
                Shape::Engine => network.input(at, |replica, now| replica.peer_up(ENGINE, LinkKind::Hint, now)),
            }
        }
        network
    }

    fn link(&mut self, one: usize, other: usize) {
        for (here, there) in [(one, other), (other, one)] {
            self.input(here, |replica, now| replica.peer_up(PeerId(there as u64), LinkKind::Stream, now));
        }
    }

    pub(crate) fn insert(&mut self, at: usize, element: &str) {
        self.input(at, |replica, now| {
            replica.edit(now, |set| set.insert(element)).expect("the disk keeps up");
            replica.flush(now);
        });
    }

    pub(crate) fn pass(&mut self, ms: u64) {
        for _ in 0..ms {
            self.ms += 1;
            while let Some((_, from, link, frame)) = self.frames.pop_front_if(|(arrives, ..)| *arrives <= self.ms) {
                if link == ENGINE {
                    (0..self.replicas.len()).for_each(|to| self.deliver(to, ENGINE, &frame));
                } else {
                    self.deliver(link.0 as usize, PeerId(from as u64), &frame);
                }
            }
            while let Some(&Reverse((due, at))) = self.alarms.peek().filter(|alarm| alarm.0.0 <= self.ms) {
                self.alarms.pop();
                if self.earliest[at] == due {
                    self.earliest[at] = u64::MAX;
                    self.input(at, Replica::handle_timeout);
                }
            }
        }
    }

    fn deliver(&mut self, to: usize, link: PeerId, frame: &[u8]) {
        self.bytes[to] += frame.len() as u64;
        self.input(to, |replica, now| replica.handle_message(link, frame, now).expect("all replicas are honest"));
    }

    /// Gives a replica one input, and takes all its output.
    fn input(&mut self, at: usize, input: impl FnOnce(&mut Replica<OrSet<String>>, Now)) {
        let (replica, now) = (&mut self.replicas[at], now(self.ms));
        input(replica, now);
        while let Some(persist) = replica.poll_persist() {
            replica.durable(persist.ticket, now);
        }
        assert!(replica.poll_fetch().is_none(), "the log fits into memory");
        while replica.poll_event().is_some() {}
        while let Some(transmit) = replica.poll_transmit() {
            self.bytes[at] += transmit.frame.len() as u64;
            self.frames.push_back((self.ms + ROUND_MS, at, transmit.peer, transmit.frame));
        }
        if let Some(Steady(due)) = replica.poll_timeout().filter(|due| due.0 < self.earliest[at]) {
            self.earliest[at] = due;
            self.alarms.push(Reverse((due, at)));
        }
    }
}

fn now(ms: u64) -> Now {
    Now { steady: Steady(ms), wall: Wall(1_790_000_000_000 + ms) }
}
