//! Six replicas whose voters change, and a judge of all that they answer.

use std::collections::BTreeMap;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_sync::consistency::{Electorate, SealError};
use crdt_sync::internal::sim::Fault;
use crdt_sync::sans_io::{Call, Outcome, Replica, Steady};
use crdt_sync::{Ack, Config, Event, Level, Voters};

use crate::net::{Net, Shop};

pub(super) const REPLICAS: usize = 6;
/// A frame takes so long.
pub(super) const HOP_MS: u64 = 10;

pub(super) fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

pub(super) fn set(members: &[usize]) -> Voters {
    Voters::new(members.iter().copied().map(id)).unwrap()
}

pub(super) struct Scene {
    pub(super) net: Net,
    founders: Voters,
    /// Each revision that was seen, with the edits that every replica had when it was there.
    pub(super) revisions: BTreeMap<u32, (Electorate, DotSet)>,
    /// The acknowledged edits, by the revision of the replica that asked.
    acked: BTreeMap<u32, DotSet>,
    committed: DotSet,
    /// The calls without an answer, each with what it has to show.
    pub(super) open: BTreeMap<(usize, Call), DotSet>,
    pub(super) failures: usize,
    pub(super) successes: usize,
    names: u64,
}

impl Scene {
    /// All are linked.
    pub(super) fn new(founders: &[usize], fault: Option<Fault>) -> Self {
        let (founders, faults) = (set(founders), || fault.into_iter().collect());
        let net =
            Net::with(REPLICAS, |_, config| Config { voters: Some(founders.clone()), faults: faults(), ..config });
        let (revisions, acked, committed, open) = Default::default();
        let mut scene = Self { net, founders, revisions, acked, committed, open, failures: 0, successes: 0, names: 0 };
        scene.keep(&[0, 1, 2, 3, 4, 5]);
        scene.net.delay_ms = HOP_MS;
        scene
    }

    pub(super) fn at(&mut self, at: usize) -> &mut Replica<Shop> {
        &mut self.net.replicas[at].0
    }

    pub(super) fn electorate(&self, at: usize) -> &Electorate {
        self.net.replicas[at].0.electorate().unwrap()
    }

    /// Links these replicas with each other, and cuts all other links.
    pub(super) fn keep(&mut self, members: &[usize]) {
        self.wire(|a, b| members.contains(&a) && members.contains(&b));
    }

    pub(super) fn wire(&mut self, mut is_up: impl FnMut(usize, usize) -> bool) {
        for (a, b) in (0..REPLICAS).flat_map(|b| (0..b).map(move |a| (a, b))) {
            match (is_up(a, b), self.net.is_linked(a, b)) {
                (true, false) => self.net.link(a, b),
                (false, true) => self.net.cut(a, b),
                _ => {}
            }
        }
    }

    /// The replica comes back without links, and with the founding voters in its configuration.
    pub(super) fn crash(&mut self, at: usize) {
        self.judge();
        self.open.retain(|(caller, _), _| *caller != at);
        self.net.set_voters(at, Some(self.founders.clone()));
    }

    fn by(&self) -> Steady {
        self.net.now().steady + Duration::from_secs(8)
    }

    fn begin(&mut self, at: usize, call: Call, must_show: DotSet) {
        self.open.insert((at, call), must_show);
        self.net.drain();
    }

    pub(super) fn change(&mut self, at: usize, next: &[usize]) -> Result<(), SealError> {
        let (by, now) = (self.by(), self.net.now());
        self.at(at).propose_voters(&set(next), by, now).map(|call| self.begin(at, call, DotSet::new()))
    }

    pub(super) fn commit(&mut self, at: usize) {
        self.names += 1;
        let (by, now, name) = (self.by(), self.net.now(), self.names.to_string());
        let proposed = self.at(at).propose(now, by, |shop| Ok::<_, ()>(shop.tags().insert(name)));
        self.begin(at, proposed.unwrap().unwrap().1.unwrap(), DotSet::new());
    }

    pub(super) fn write(&mut self, at: usize) {
        self.net.edit(at, |shop| shop.note().write("new"));
        let (by, now, newest) = (self.by(), self.net.now(), self.at(at).newest());
        let call = self.at(at).acknowledge(&newest, Ack::Majority, by, now).unwrap();
        self.begin(at, call, DotSet::new());
    }

    pub(super) fn read(&mut self, at: usize, level: Level) {
        let mut must_show = if level == Level::linearizable() { self.committed.clone() } else { DotSet::new() };
        self.acked.values().for_each(|acked| _ = must_show.union_with(acked));
        let (by, now) = (self.by(), self.net.now());
        let call = self.at(at).ask(&level, None, by, now).unwrap();
        self.begin(at, call, must_show);
    }

    pub(super) fn hops(&mut self, count: u64) {
        for _ in 0..count {
            self.net.pass(HOP_MS);
            self.judge();
        }
    }

    /// Says how many hops it took.
    #[track_caller]
    pub(super) fn until(&mut self, holds: impl Fn(&Self) -> bool) -> u64 {
        for hops in 0..3_000 {
            if holds(self) {
                return hops;
            }
            self.hops(1);
        }
        panic!("it never comes to that: {:?}", (0..REPLICAS).map(|at| self.electorate(at)).collect::<Vec<_>>());
    }

    /// Waits until all calls are answered, and these replicas agree on voters that are not sealed.
    #[track_caller]
    pub(super) fn settle(&mut self, members: &[usize]) -> Voters {
        let agree = |scene: &Self| members.iter().all(|at| scene.electorate(*at) == scene.electorate(members[0]));
        self.until(|scene| scene.open.is_empty() && agree(scene) && scene.electorate(members[0]).next.is_none());
        self.electorate(members[0]).voters.clone()
    }

    /// Whether a read, an acknowledgement and a commit succeed at this replica.
    pub(super) fn serves(&mut self, at: usize) -> bool {
        let before = self.failures;
        self.read(at, Level::linearizable());
        self.write(at);
        self.until(|scene| scene.open.is_empty());
        self.commit(at);
        self.until(|scene| scene.open.is_empty());
        self.failures == before
    }

    fn judge(&mut self) {
        for at in 0..REPLICAS {
            if self.net.events[at].is_empty() {
                continue;
            }
            let (present, received) = (self.electorate(at).clone(), self.at(at).received().clone());
            let (known, had) = self.revisions.entry(present.revision).or_insert((present.clone(), received.clone()));
            assert_eq!(*known, present, "a revision has one set of voters");
            *had = had.intersection(&received);
            for event in std::mem::take(&mut self.net.events[at]) {
                match event {
                    Event::Answered { call, outcome } => self.judge_answer(at, call, outcome),
                    Event::Equivocation(_) | Event::Diverged { .. } => panic!("{event:?} at {at}"),
                    _ => {}
                }
            }
        }
    }

    fn judge_answer(&mut self, at: usize, call: Call, outcome: Outcome) {
        let must_show = self.open.remove(&(at, call)).expect("only calls are answered, and once");
        match outcome {
            Outcome::Here(_) => assert!(must_show.is_subset(self.at(at).received()), "a read at {at} is stale"),
            Outcome::Acked(receipt) => {
                self.acked.entry(self.electorate(at).revision).or_default().union_with(&receipt.dots);
            }
            Outcome::Committed(own) => {
                assert!(!own.touches(&self.committed), "two commits have the slot {own:?}");
                self.committed.union_with(&own.to_dot_set());
            }
            _ => return self.failures += 1,
        }
        self.successes += 1;
    }

    /// Whether each replica that knew of new voters had all that earlier ones have ever acknowledged.
    pub(super) fn has_handed_over(&self) -> bool {
        self.acked.iter().all(|(revision, acked)| {
            let old = &self.revisions[revision].0.voters;
            self.revisions.range(revision..).all(|(_, (later, had))| later.voters == *old || acked.is_subset(had))
        })
    }
}
