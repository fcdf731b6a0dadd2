//! An edit of any size reaches subscribers, readers and stores whole, by each way that it can take.

use crdt_core::clocks::DotSet;
use crdt_sync::sans_io::LinkKind;
use crdt_sync::store::Storage as _;
use crdt_sync::{Durability, Event};

use crate::chronicle::{Chronicle, seeds};
use crate::net::{Net, Shop};

const RECORD_BYTES_MAX: usize = 2_000;
const RECORD_DOTS_MAX: u64 = 300;

/// Replica 0 writes, and 1 passes on to 2 what it gets.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Way {
    Link(LinkKind),
    Parcels,
}

struct History {
    net: Net,
    random: Chronicle,
    /// The dots of each edit.
    edits: Vec<DotSet>,
    name: String,
}

impl History {
    fn new(seed: u64, way: Way, durability: Durability) -> Self {
        let mut net = Net::with(3, |_, mut config| {
            let limits = &mut config.limits;
            (limits.record_bytes_max, limits.record_dots_max) = (RECORD_BYTES_MAX, RECORD_DOTS_MAX);
            (limits.frame_bytes_max, limits.part_bytes_max) = (3_000, 6_000);
            config.durability = durability;
            config
        });
        net.delay_ms = 10;
        if let Way::Link(kind) = way {
            net.link_as(kind, 0, 1);
        }
        net.link(1, 2);
        Self { net, random: Chronicle::new(seed), edits: Vec::new(), name: format!("seed {seed}, {way:?}") }
    }

    /// Makes one edit, in one closure or as a group with one closure for each write.
    fn edit(&mut self, is_group: bool) {
        let (count, bytes) = ([2, 8, 40][self.random.below(3)], [3, 40, 400][self.random.below(3)]);
        let (nth, is_text) = (self.edits.len(), self.random.below(2) == 0);
        let write = |shop: &mut <Shop as crdt_core::dot_store::DotStore>::Cursor<'_>, part: usize| {
            shop.note().write(format!("{nth}/{part}"));
            if is_text {
                shop.letter().insert(0, &"x".repeat(bytes));
            } else {
                shop.tags().insert(format!("{nth}/{part}/{}", "x".repeat(bytes)));
            }
        };
        let before = self.net.replicas[0].0.state().seen().clone();
        if is_group {
            self.net.replicas[0].0.group_edits();
            (0..count).for_each(|part| self.net.edit(0, |shop| write(shop, part)));
        } else {
            self.net.edit(0, |shop| (0..count).for_each(|part| write(shop, part)));
        }
        self.edits.push(self.net.replicas[0].0.state().seen().difference(&before));
        self.check();
    }

    fn carry_parcel(&mut self) {
        let now = self.net.now();
        let (request, _) = self.net.replicas[1].0.export_request(now).unwrap();
        let (parcel, _) = self.net.replicas[0].0.export(&request, now).unwrap();
        self.net.drain();
        self.net.replicas[1].0.import(&parcel, now).unwrap();
        self.net.drain();
    }

    /// Looks at each event, each state and each store.
    fn check(&mut self) {
        for (at, (replica, store)) in self.net.replicas.iter_mut().enumerate() {
            let told = self.net.events[at].drain(..).filter_map(|event| match event {
                Event::Changed { received, .. } => Some(("an event", received)),
                _ => None,
            });
            let held = [("the state", replica.state().seen().clone()), ("the store", store.load().unwrap().seen)];
            for (what, dots) in told.chain(held) {
                let is_whole = |edit: &DotSet| edit.is_subset(&dots) || edit.is_disjoint(&dots);
                assert!(self.edits.iter().all(is_whole), "{}: {what} of {at} has a part of an edit", self.name);
            }
        }
    }

    fn pass(&mut self, steps: usize) {
        for _ in 0..steps {
            self.net.pass(10);
            self.check();
        }
    }
}

#[test]
fn an_edit_of_any_size_arrives_whole_by_every_way() {
    let ways = [Way::Link(LinkKind::Stream), Way::Link(LinkKind::Datagram), Way::Link(LinkKind::Hint), Way::Parcels];
    let (mut pushed, mut too_many_dots, mut staged_at_a_crash) = (0, 0, 0);
    for seed in seeds(16) {
        let (way, is_group) = (ways[seed as usize % 4], seed / 4 % 4 > 0);
        let durability = if seed / 4 % 4 == 3 { Durability::Lease } else { Durability::Strict };
        let mut history = History::new(seed, way, durability);
        for round in 0..6 {
            history.edit(is_group);
            if way == Way::Parcels {
                history.carry_parcel();
            }
            let steps = 1 + history.random.below(40);
            let has_staged = |history: &mut History| !history.net.replicas[2].1.load().unwrap().staged.is_empty();
            let is_staged = (0..steps).any(|_| {
                history.pass(1);
                has_staged(&mut history)
            });
            if is_staged {
                staged_at_a_crash += 1;
                history.net.restart(2, 100 + round);
                history.check();
            }
        }
        history.pass(100);
        // No repair runs on a hint link. An engine appends a parcel for what it lacks.
        if way == Way::Link(LinkKind::Hint) {
            history.carry_parcel();
        }
        history.net.pass(30_000);
        history.check();
        history.net.assert_equal();
        pushed += history.net.replicas[1].0.stats().records_fresh;
        too_many_dots += history.edits.iter().filter(|dots| dots.len() > RECORD_DOTS_MAX).count();
    }
    let counts = (pushed, too_many_dots, staged_at_a_crash);
    assert!(pushed >= 5 && too_many_dots >= 5 && staged_at_a_crash >= 3, "{counts:?}");
}
