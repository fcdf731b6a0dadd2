//! Random edits, and what each was made on. It judges what a reader sees without merging anything.

use crdt_core::clocks::DotSet;

use crate::net::Net;

struct Made {
    causes: DotSet,
    own: DotSet,
    added: DotSet,
    removed: DotSet,
}

pub(crate) struct Chronicle {
    seed: u64,
    draw: u64,
    edits: Vec<Made>,
}

/// The seeds to run: these few, or as many as `HISTORIES` says. They start at `SEED`, or at 0.
pub(crate) fn seeds(few: u64) -> std::ops::Range<u64> {
    let asked = |name, usual| std::env::var(name).map_or(usual, |number| number.parse().unwrap());
    asked("SEED", 0)..asked("SEED", 0) + asked("HISTORIES", few)
}

impl Chronicle {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, draw: seed, edits: Vec::new() }
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.draw = self.draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.draw >> 33) as usize % bound
    }

    /// Adds so many tags of about 100 bytes, with holes between their dots, and some text.
    pub(crate) fn add(&mut self, net: &mut Net, at: usize, count: usize) {
        let tags: Vec<_> = (0..count).map(|_| self.below(1 << 30).to_string() + &"x".repeat(self.below(180))).collect();
        self.note(net, at, |net| {
            net.edit(at, |shop| {
                for tag in tags {
                    shop.tags().insert(tag);
                    shop.note().write("a hole");
                }
                shop.letter().insert(0, "é.");
            });
        });
    }

    /// Removes about one of so many tags.
    pub(crate) fn remove(&mut self, net: &mut Net, at: usize, one_of: usize) {
        let tags: Vec<String> =
            net.replicas[at].0.state().tags().iter().filter(|_| self.below(one_of) == 0).cloned().collect();
        self.note(net, at, |net| net.edit(at, |shop| tags.iter().for_each(|tag| _ = shop.tags().remove(tag))));
    }

    fn note(&mut self, net: &mut Net, at: usize, edit: impl FnOnce(&mut Net)) {
        assert!(net.delay_ms > 0, "nothing else may arrive during the edit");
        let before = net.replicas[at].0.state().summary();
        edit(net);
        let after = net.replicas[at].0.state().summary();
        let (added, removed) = (after.live.difference(&before.live), before.live.difference(&after.live));
        self.edits.push(Made { own: after.seen.difference(&before.seen), causes: before.seen, added, removed });
    }

    /// Each replica has whole edits with all their causes, and exactly the entries that these leave.
    pub(crate) fn check(&self, net: &Net) {
        for (at, (replica, _)) in net.replicas.iter().enumerate() {
            let (seed, seen, mut live) = (self.seed, replica.state().seen(), DotSet::new());
            for edit in self.edits.iter().filter(|edit| !edit.own.is_disjoint(seen)) {
                assert!(edit.own.is_subset(seen) && edit.causes.is_subset(seen), "seed {seed}: {at} lacks causes");
                live.union_with(&edit.added);
                live.subtract(&edit.removed);
            }
            assert_eq!(replica.state().live(), live, "seed {seed}: the entries of {at}");
            assert_eq!(replica.stats().violations.total() + replica.stats().frames_refused, 0, "seed {seed}: {at}");
        }
    }

    pub(crate) fn check_all_arrived(&self, net: &Net) {
        self.check(net);
        for (at, (replica, _)) in net.replicas.iter().enumerate() {
            assert!(
                self.edits.iter().all(|edit| edit.own.is_subset(replica.received())),
                "seed {}: {at} lacks edits",
                self.seed
            );
        }
        net.assert_equal();
    }
}
