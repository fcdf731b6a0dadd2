//! The change feed: every change exactly once, or the consumer is told to start anew.

use std::assert_matches;
use std::collections::BTreeMap;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::changes::{Observed, Path, Step};
use crdt_sync::feed::{Feed, FeedCursor, FeedError};
use crdt_sync::internal::sim::Chance;
use crdt_sync::monitoring::RepairTier;
use crdt_sync::sans_io::{OpenError, Replica};
use crdt_sync::store::{Loaded, Storage};
use crdt_sync::{Config, Event, Voters};

use crate::net::{Net, Shop};

/// What a consumer stores in one transaction: a copy of the shop, and its cursor.
#[derive(Clone, Default)]
struct Consumer {
    copy: BTreeMap<Path, Observed>,
    cursor: [u8; 16],
    starts: u32,
    changes: u32,
}

impl Consumer {
    /// A change that is lost or repeated does not fit the copy.
    fn follow(&mut self, net: &mut Net, count_max: usize) {
        flush(net);
        match feed(net).after(FeedCursor::from_bytes(self.cursor), count_max) {
            Ok(entries) => {
                for entry in entries {
                    for change in entry.changes {
                        assert_eq!(self.copy.remove(&change.path).unwrap_or(Observed::Absent), change.before);
                        self.copy.extend((change.after != Observed::Absent).then_some((change.path, change.after)));
                        self.changes += 1;
                    }
                    self.cursor = entry.cursor.to_bytes();
                }
            }
            Err(FeedError::StartAnew) => {
                (self.copy, self.cursor, self.starts) = (shown(net), feed(net).end().to_bytes(), self.starts + 1);
            }
            Err(error) => panic!("{error}"),
        }
        if self.cursor == feed(net).end().to_bytes() {
            assert_eq!(self.copy, shown(net));
        }
    }
}

fn shown(net: &Net) -> BTreeMap<Path, Observed> {
    let shop = net.replicas[0].0.state();
    let at = |field: &str, step| vec![Step::Field(field.into()), step];
    let tags = shop.tags().iter().map(|tag| (at("tags", Step::Element(tag.as_str().into())), Observed::Present));
    let items = shop.items().iter().map(|(name, count)| (Step::Key(name.as_str().into()), count.value()));
    tags.chain(items.map(|(key, count)| (at("items", key), Observed::Number(count)))).collect()
}

fn feed(net: &Net) -> &Feed {
    net.replicas[0].0.feed().unwrap()
}

fn flush(net: &mut Net) {
    let now = net.now();
    net.replicas[0].0.flush(now);
    net.drain();
}

fn fed(replicas: usize, bytes_max: usize) -> Net {
    Net::with(replicas, |_, config| Config { feed_bytes_max: Some(bytes_max), report_changes: false, ..config })
}

fn tag(net: &mut Net, name: &str) -> FeedCursor {
    net.edit(0, |shop| _ = shop.tags().insert(name));
    flush(net);
    feed(net).end()
}

fn is_lost(net: &Net, cursor: FeedCursor) -> bool {
    matches!(feed(net).after(cursor, 1), Err(FeedError::StartAnew))
}

fn open(net: &Net, loaded: Loaded, feed_bytes_max: Option<usize>) -> Result<Replica<Shop>, OpenError> {
    let config = Config { feed_bytes_max, ..net.replicas[0].0.config().clone() };
    Replica::open(loaded, config, ReplicaId::from_u128(99), [99; 32], net.now())
}

/// Edits, commits, cuts and repairs, while the replica and its consumer are killed. Also returns the number of repairs
/// that sent entries instead of records.
fn history(seed: u64, bytes_max: usize) -> (Consumer, usize) {
    let voters = Voters::new([1, 2, 3].map(ReplicaId::from_u128)).ok();
    let mut net = Net::with(3, |_, mut config| {
        config.limits.log_bytes_max = 300;
        Config {
            feed_bytes_max: Some(bytes_max),
            report_changes: seed.is_multiple_of(2),
            voters: voters.clone(),
            ..config
        }
    });
    net.link(1, 2);
    let (mut chance, mut stored, mut is_linked) = (Chance::new(seed), Consumer::default(), false);
    for step in 0..400 {
        let (at, name, now) = (chance.below(3) as usize, format!("n{}", chance.below(6)), net.now());
        match chance.below(20) {
            0..=2 => net.edit(at, |shop| shop.items().entry(name).add(1)),
            3..=5 => net.edit(at, |shop| _ = shop.tags().insert(name)),
            6..=7 => net.edit(at, |shop| {
                shop.items().remove(&name);
                shop.tags().remove(&name);
            }),
            8 => {
                _ = net.replicas[0]
                    .0
                    .try_edit(now, |shop| shop.tags().insert(name).then_some(()).filter(|()| at > 0).ok_or(()))
            }
            9 => {
                let by = now.steady + Duration::from_millis(100);
                let _ = net.replicas[at].0.propose(now, by, |shop| Ok::<_, ()>(shop.tags().insert(format!("c{step}"))));
            }
            10 => {
                if is_linked {
                    net.cut(0, 1)
                } else {
                    net.link(0, 1)
                }
                is_linked = !is_linked;
            }
            11 => net.restart(0, 100 + step),
            // The consumer dies before it stores, before it acknowledges, or not at all.
            12..=15 => {
                let mut running = stored.clone();
                running.follow(&mut net, 1 + chance.below(12) as usize);
                if at > 0 {
                    stored = running;
                }
                if at > 1 {
                    net.replicas[0].0.feed_acknowledge(FeedCursor::from_bytes(stored.cursor), now).unwrap();
                }
            }
            _ => net.pass(30),
        }
        assert!(feed(&net).bytes() <= bytes_max);
    }
    stored.follow(&mut net, usize::MAX);
    assert_eq!(stored.copy, shown(&net), "seed {seed}");
    let by_entries = |event: &&Event| matches!(event, Event::Repaired { by, .. } if *by > RepairTier::Log);
    (stored, net.events[0].iter().filter(by_entries).count())
}

#[test]
#[ignore = "slow"]
fn every_change_comes_exactly_once_whoever_is_killed() {
    let (mut changes, mut repairs, mut commits) = (0, 0, 0);
    for seed in 0..20 {
        let (consumer, by_entries) = history(seed, 1 << 20);
        assert_eq!(consumer.starts, 1, "seed {seed}");
        (changes, repairs) = (changes + consumer.changes, repairs + by_entries);
        commits += consumer.copy.len().saturating_sub(12);
    }
    assert!(changes > 1_500 && repairs > 20 && commits > 50, "{changes} changes, {repairs} repairs, {commits} commits");
}

#[test]
fn a_small_budget_never_hides_a_change() {
    for seed in 0..6 {
        let (consumer, _) = history(seed, 400);
        assert!(consumer.starts > 2 && consumer.changes > 10, "seed {seed}");
    }
}

#[test]
fn a_consumer_that_sleeps_a_day_costs_its_budget_and_starts_anew() {
    let mut net = fed(1, 4_000);
    let asleep = tag(&mut net, "first");
    for quarter in 0..24 * 4 {
        tag(&mut net, &format!("{quarter:>100}"));
        net.pass(15 * 60_000);
        let stored: usize = net.replicas[0].1.load().unwrap().feed.values().map(Vec::len).sum();
        assert!(stored <= 4_000 && feed(&net).bytes() <= 4_000, "{stored}");
    }
    assert!(is_lost(&net, asleep));
    let (end, now) = (feed(&net).end(), net.now());
    assert_matches!(net.replicas[0].0.feed_acknowledge(asleep, now), Err(FeedError::StartAnew));
    net.replicas[0].0.feed_acknowledge(end, now).unwrap();
    net.drain();
    net.restart(0, 9);
    assert_eq!((feed(&net).acknowledged(), feed(&net).bytes()), (end, 0));
}

#[test]
fn a_cursor_does_not_fit_a_restored_store_that_went_another_way() {
    let mut net = fed(2, 1 << 20);
    assert!(is_lost(&net, net.replicas[1].0.feed().unwrap().end()), "it is of another store");
    let common = tag(&mut net, "common");
    let backup = net.replicas[0].1.clone();
    let later = tag(&mut net, "lost");
    net.reboot(0, backup, 9);
    for name in ["one", "two", "three"] {
        assert!(is_lost(&net, later) && !is_lost(&net, common));
        tag(&mut net, name);
    }
}

#[test]
fn a_run_without_the_feed_ends_it() {
    let mut net = fed(1, 1 << 20);
    let cursor = tag(&mut net, "seen");
    for bytes_max in [None, Some(1 << 20)] {
        let loaded = net.replicas[0].1.load().unwrap();
        net.replicas[0].0 = open(&net, loaded, bytes_max).unwrap();
        assert_eq!(matches!(net.replicas[0].0.feed(), Err(FeedError::Off)), bytes_max.is_none());
        net.edit(0, |shop| shop.items().entry("unseen").add(1));
        flush(&mut net);
    }
    assert!(is_lost(&net, cursor));
}

#[test]
fn a_merge_that_is_larger_than_the_budget_is_a_gap() {
    let mut net = fed(2, 4_000);
    let cursor = tag(&mut net, "before");
    net.edit(1, |shop| (0..1_000).for_each(|n| _ = shop.tags().insert(n.to_string())));
    net.link(0, 1);
    net.pass(100);
    net.restart(0, 9);
    net.assert_equal();
    assert!(is_lost(&net, cursor));
}

#[test]
fn a_changed_or_missing_entry_is_refused_with_any_store() {
    let mut net = fed(1, 1 << 20);
    for name in ["a", "b"] {
        tag(&mut net, name);
    }
    let whole = net.replicas[0].1.load().unwrap();
    // The change of the first entry. Stores hold these bytes, so they must not change unnoticed.
    assert!(whole.feed[&2].ends_with(b"\x01\x02\x00\x04tags\x02\x04\x01a\x00\x01\x00"), "{:?}", whole.feed);
    for at in 0..=whole.feed[&2].len() {
        let mut loaded = whole.clone();
        match loaded.feed.get_mut(&2).unwrap().get_mut(at) {
            Some(byte) => *byte ^= 1,
            None => drop(loaded.feed.remove(&2)),
        }
        assert_matches!(open(&net, loaded, Some(1 << 20)).err(), Some(OpenError::Inconsistent(_)), "byte {at}");
    }
}
