//! What the levels of reads and the acknowledgements of edits cost: round trips, bytes, and time here. None of it may grow
//! with the data.

use std::assert_matches;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_sync::consistency::{Guarantees, LevelError};
use crdt_sync::sans_io::{Call, Outcome, Session};
use crdt_sync::{Ack, Event, Level, Token, Voters};

use super::*;

/// Who asks: it has links to the three voters, and is none.
const ASKER: usize = 3;
const LONG: Duration = Duration::from_secs(5);
const ASK: u8 = 26;
const ANSWER: u8 = 27;

/// What a question to others cost.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Cost {
    trips: f64,
    /// Bytes of all questions and answers.
    bytes: u64,
    /// Bytes of the longest question, and of the longest answer.
    longest: [usize; 2],
}

/// Replicas without links. The first ones vote, except for the one that asks.
fn electing(replicas: usize, voters: usize) -> Group {
    Group::with(replicas, LinkKind::Stream, 0, 4, |ids| {
        let others = ids.iter().copied().filter(|id| *id != ids[ASKER]);
        Config { voters: Some(Voters::new(others.take(voters)).unwrap()), ..Config::new(SCOPE) }
    })
}

/// Three voters and one that asks, with a set of so many elements that so many replicas have written, of which the last
/// edits of three are concurrent.
pub(super) fn group(elements: u64, writers: u64) -> Group {
    let mut group = electing(4, 3);
    let now = group.now();
    for writer in 0..writers {
        let replica = &mut group.replicas[ASKER];
        if writer > 0 {
            replica.adopt_id(ReplicaId::from_u128(u128::from(writer) << 64 | 1), now);
        }
        let numbers = elements * writer / writers..elements * (writer + 1) / writers;
        for number in numbers {
            replica.edit(now, |set| set.insert(number.to_string())).unwrap();
        }
        group.drain(ASKER);
    }
    for one in 0..4 {
        for other in 0..one {
            group.link(one, other);
        }
    }
    (0..4).for_each(|at| group.drain(at));
    group.pass(20_000);
    (0..3).for_each(|at| group.write(at, format!("last of {at}")));
    group.pass(2_000);
    assert!(group.replicas.iter().all(|replica| replica.state().len() as u64 == elements + 3));
    assert_eq!(group.replicas[ASKER].newest().len(), 3);
    group
}

impl Group {
    /// Puts a question, and counts until its answer is there. Everything that is on its way arrives in one step.
    fn cost(&mut self, ask: impl Fn(&mut Replica<Set>, Now) -> Result<Call, LevelError>) -> Cost {
        self.answers.clear();
        self.longest.clear();
        let before = self.asked_bytes();
        let now = self.now();
        ask(&mut self.replicas[ASKER], now).unwrap();
        self.drain(ASKER);
        let mut steps = 0;
        while self.answers.is_empty() {
            assert!(steps < 20, "no answer comes");
            steps += 1;
            self.step();
        }
        let answer = &self.answers[0];
        assert_matches!(answer, Event::Answered { outcome: Outcome::Here(_) | Outcome::Acked(_), .. });
        // Late answers are paid for, too.
        (0..4).for_each(|_| self.step());
        let longest = [ASK, ANSWER].map(|kind| self.longest.get(&kind).copied().unwrap_or(0));
        Cost { trips: f64::from(steps) / 2.0, bytes: self.asked_bytes() - before, longest }
    }

    fn asked_bytes(&self) -> u64 {
        [ASK, ANSWER].iter().filter_map(|kind| self.sent.get(kind)).map(|(_, bytes)| bytes).sum()
    }
}

fn read_at(level: Level) -> impl Fn(&mut Replica<Set>, Now) -> Result<Call, LevelError> {
    move |replica, now| replica.ask(&level, None, now.steady + LONG, now)
}

fn confirm(ack: Ack) -> impl Fn(&mut Replica<Set>, Now) -> Result<Call, LevelError> {
    move |replica, now| {
        let newest = replica.newest();
        replica.acknowledge(&newest, ack, now.steady + LONG, now)
    }
}

/// Each level with its cost, once the links know the ids.
fn costs(elements: u64, writers: u64) -> Vec<(&'static str, Cost)> {
    let mut group = group(elements, writers);
    let second = Level::bounded(Duration::from_secs(1));
    group.cost(read_at(Level::quorum()));
    group.pass(2_000);
    let edit = |replica: &mut Replica<Set>, now: Now| {
        replica.edit(now, |set| set.insert("paid")).unwrap();
        confirm(Ack::Majority)(replica, now)
    };
    vec![
        ("session", group.cost(read_at(Level::session()))),
        ("bounded, not fresh", group.cost(read_at(second))),
        ("bounded, fresh", group.cost(read_at(second))),
        ("quorum", group.cost(read_at(Level::quorum()))),
        ("committed", group.cost(confirm(Ack::Majority))),
        ("edit, acked by a majority", group.cost(edit)),
    ]
}

#[test]
#[ignore = "slow"]
fn levels_take_as_many_trips_and_bytes_for_much_data_as_for_little() {
    let sizes = [(1_000, 3), (if cfg!(debug_assertions) { 10_000 } else { 1_000_000 }, 3), (1_000, 1_000)];
    let all = sizes.map(|(elements, writers)| costs(elements, writers));
    println!("| | trips | bytes | of a question | of an answer | bytes with {:?} elements and writers |", &sizes[1..]);
    for (row, (name, cost)) in all[0].iter().enumerate() {
        let others: Vec<Cost> = all[1..].iter().map(|costs| costs[row].1).collect();
        let bytes: Vec<u64> = others.iter().map(|cost| cost.bytes).collect();
        let [asked, answered] = cost.longest;
        println!("| {name} | {} | {} | {asked} | {answered} | {bytes:?} |", cost.trips, cost.bytes);
        let free = ["session", "bounded, fresh"].contains(name);
        assert_eq!(cost.trips, if free { 0.0 } else { 1.0 }, "{name}");
        for cost in others.iter().chain([cost]) {
            assert!(cost.longest[0] <= 40 && cost.longest[1] <= 60, "{name}: {cost:?}");
        }
        for other in others {
            assert_eq!(other.trips, cost.trips, "{name}");
            assert!(other.bytes.abs_diff(cost.bytes) * 10 <= cost.bytes, "{name}: {other:?} and {cost:?}");
        }
    }
}

/// What a quorum read and an acknowledgement cost in a star of replicas around `hub`.
fn in_a_star(replicas: usize, voters: usize, hub: usize) -> [Cost; 2] {
    let mut group = electing(replicas, voters);
    for other in (0..replicas).filter(|other| *other != hub) {
        let [(_, link), _] = group.link(other, hub);
        group.replicas[other].set_home(link);
    }
    (0..replicas).for_each(|at| group.drain(at));
    group.pass(2_000);
    group.write(ASKER, "paid".to_owned());
    group.pass(2_000);
    group.cost(read_at(Level::quorum()));
    [group.cost(read_at(Level::quorum())), group.cost(confirm(Ack::Majority))]
}

#[test]
fn levels_cost_the_same_for_each_voter_and_nothing_for_other_replicas() {
    let least = in_a_star(4, 3, ASKER);
    for (replicas, voters) in [(4, 3), (6, 5), (8, 7), (16, 15), (16, 3), (64, 3)] {
        let costs = in_a_star(replicas, voters, ASKER);
        println!("{replicas} replicas, {voters} voters: quorum {} bytes, acked {}", costs[0].bytes, costs[1].bytes);
        for (cost, least) in costs.iter().zip(least) {
            assert_eq!((cost.trips, cost.bytes), (1.0, least.bytes / 3 * voters as u64));
        }
    }
}

#[test]
fn levels_take_two_trips_through_a_home() {
    let costs = in_a_star(5, 3, 4);
    println!("through a home: quorum {} bytes, acked {}", costs[0].bytes, costs[1].bytes);
    assert_eq!(costs.map(|cost| cost.trips), [2.0; 2]);
}

#[test]
fn levels_need_tokens_that_fit_a_cookie() {
    let token = |count: u128| {
        let dots = (0..count).map(|id| {
            let replica = ReplicaId::from_u128((id + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
            crdt_core::clocks::Dot::new(replica, 1_000_000 + id as u64).unwrap()
        });
        let dots: DotSet = dots.collect();
        Token::of(SCOPE, &dots, &dots).to_string().len()
    };
    println!("a token of one dot has {} characters, one of eight {}", token(1), token(8));
    assert!(token(1) <= 55 && token(8) <= 250, "{} and {}", token(1), token(8));
}

/// The least time that this takes, of some rounds.
fn least(rounds: usize, mut f: impl FnMut()) -> Duration {
    let time = |()| {
        let start = std::time::Instant::now();
        f();
        start.elapsed()
    };
    std::iter::repeat_n((), rounds).map(time).min().unwrap_or_default()
}

/// `cargo xtask bench levels` runs it, optimised.
#[test]
#[ignore = "a benchmark"]
fn levels_cost_little_time_here() {
    const READS: u32 = 10_000;
    // A round takes under a millisecond. On a shared machine, only a few among many are undisturbed.
    const ROUNDS: usize = 2_000;
    let mut group = Group::new(2, LinkKind::Stream, 0, 4);
    (0..100).for_each(|number| group.write(0, number.to_string()));
    group.drain(0);
    let replica = &mut group.replicas[0];
    let mut session = Session::open(replica, None, Guarantees::ALL).unwrap();
    let plain =
        least(ROUNDS, || (0..READS).for_each(|_| assert!(std::hint::black_box(&*replica).state().contains("7"))));
    let kept = least(ROUNDS, || {
        (0..READS).for_each(|_| assert!(session.read(replica, |set| set.contains("7")).unwrap().0));
    });
    println!("a read of a replica takes {:?}, one of a session {:?}", plain / READS, kept / READS);

    #[cfg(feature = "drive")]
    {
        let node = crdt_sync::drive::Node::<Set>::open(crdt_sync::MemoryStorage::new(), Config::new(SCOPE)).unwrap();
        node.edit(|set| set.insert("7")).wait().unwrap();
        let mut session = node.session().unwrap();
        let plain = least(ROUNDS, || (0..READS).for_each(|_| assert!(node.read(|set| set.contains("7")))));
        let kept = least(ROUNDS, || {
            (0..READS).for_each(|_| {
                assert!(session.read(Level::eventual(), LONG, |set| set.contains("7")).wait().unwrap().value);
            });
        });
        println!("a read of a node takes {:?}, one of a session {:?}", plain / READS, kept / READS);
        assert!(kept.saturating_sub(plain) / READS <= Duration::from_nanos(60));
    }

    // The same records come to one that nobody waits at, and to one with a thousand who wait for others.
    let merges = |waiters: u64| {
        let mut group = Group::new(2, LinkKind::Stream, 0, 5);
        group.link(0, 1);
        group.pass(15_000);
        let now = group.now();
        for counter in 1..=waiters {
            let need = [crdt_core::clocks::Dot::new(ReplicaId::from_u128(9), counter).unwrap()].into_iter().collect();
            group.replicas[1].wait_for(&need, now.steady + Duration::from_hours(1), now);
        }
        group.drain(1);
        let merge = |number: u64| {
            group.write(0, number.to_string());
            let now = group.now();
            group.replicas[0].flush(now);
            group.drain(0);
            let start = std::time::Instant::now();
            for (to, peer, frame) in std::mem::take(&mut group.wires) {
                group.replicas[to].handle_message(peer, &frame, now).unwrap();
            }
            let took = start.elapsed();
            group.drain(1);
            took
        };
        let mut took: Vec<Duration> = (0..2_000).map(merge).collect();
        took.sort_unstable();
        took[took.len() / 2]
    };
    let (alone, watched) = (merges(0), merges(1_000));
    println!("taking in a record takes {alone:?}, with 1,000 calls that wait for others {watched:?}");
    assert!(watched <= alone + Duration::from_micros(2));
}
