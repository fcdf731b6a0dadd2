//! What commits and linearizable reads cost: round trips and bytes. None of it may grow with the data.

use std::assert_matches;
use std::ops::RangeInclusive;
use std::time::Duration;

use crdt_sync::Level;
use crdt_sync::sans_io::Outcome;

use super::*;

const LONG: Duration = Duration::from_secs(5);
/// The kinds of frames that ask voters, propose and vote, with their answers.
const DECIDING: RangeInclusive<u8> = 26..=33;

#[derive(Clone, Copy, Debug)]
struct Cost {
    trips: f64,
    deciding_bytes: u64,
    /// With the pushes of the chosen record, and their acknowledgements.
    all_bytes: u64,
    record_bytes: u64,
}

/// Makes a call at a replica of a quiet group, and counts until the group is quiet again.
fn cost(group: &mut Group, at: usize, call: impl FnOnce(&mut Replica<Set>, Now)) -> Cost {
    group.answers.clear();
    group.sent.clear();
    let now = group.now();
    call(&mut group.replicas[at], now);
    group.drain(at);
    let mut steps = 0;
    while group.answers.is_empty() {
        assert!(steps < 100, "no answer comes");
        steps += 1;
        group.pass(5);
    }
    let answer = &group.answers[0];
    assert_matches!(answer, Event::Answered { outcome: Outcome::Here(_) | Outcome::Committed(_), .. });
    group.pass(200);
    let bytes = |kinds: RangeInclusive<u8>| group.sent.range(kinds).map(|(_, (_, bytes))| bytes).sum();
    let (trips, record_bytes) = (f64::from(steps) / 2.0, group.record_bytes);
    Cost { trips, deciding_bytes: bytes(DECIDING), all_bytes: bytes(0..=u8::MAX), record_bytes }
}

fn commit(replica: &mut Replica<Set>, now: Now) {
    replica.propose(now, now.steady + LONG, |set| Ok::<_, ()>(set.insert(now.steady.0.to_string()))).unwrap().unwrap();
}

fn edit_and_commit(replica: &mut Replica<Set>, now: Now) {
    replica.edit(now, |set| set.insert("cause")).unwrap();
    commit(replica, now);
}

fn read(replica: &mut Replica<Set>, now: Now) {
    replica.ask(&Level::linearizable(), None, now.steady + LONG, now).unwrap();
}

type Row = (&'static str, usize, fn(&mut Replica<Set>, Now), f64, u64);

/// Each call, the replica that makes it, and its bars: round trips, and bytes that decide.
const ROWS: [Row; 5] = [
    ("commit at the voter that leads", 0, commit, 1.0, 120),
    ("commit at another voter", 1, commit, 2.0, 175),
    ("commit without a vote", 3, commit, 2.0, 175),
    ("commit at another voter, right after an edit", 1, edit_and_commit, 3.0, 185),
    ("linearizable read", 3, read, 1.0, 108),
];

/// The costs of the third time: then the first voter leads, and the links know the ids.
fn costs(elements: u64, writers: u64) -> [Cost; 5] {
    let mut group = levels::group(elements, writers);
    [(); 3].map(|()| ROWS.map(|(_, at, call, ..)| cost(&mut group, at, call)))[2]
}

#[test]
fn slots_take_as_many_trips_and_bytes_for_much_data_as_for_little() {
    let sizes = [(100, 3), (10_000, 3), (300, 300)];
    let all = sizes.map(|(elements, writers)| costs(elements, writers));
    println!("| with {sizes:?} elements and writers | trips | bytes that decide | all bytes |");
    for (row, (name, _, _, trips_max, bytes_max)) in ROWS.into_iter().enumerate() {
        let costs = all.map(|costs| costs[row]);
        let (trips, bytes) = (costs.map(|cost| cost.trips), costs.map(|cost| cost.deciding_bytes));
        println!("| {name} | {trips:?} | {bytes:?} | {:?} |", costs.map(|cost| cost.all_bytes));
        assert!(trips.iter().all(|trips| *trips <= trips_max), "{name}");
        assert!(bytes.iter().all(|one| *one <= bytes_max && one.abs_diff(bytes[0]) * 10 <= bytes[0]), "{name}");
    }
    // The record goes to each of the two other voters, with 48 bytes for the ballot, the frames and the answer.
    for Cost { deciding_bytes, record_bytes, .. } in all.iter().flat_map(|costs| &costs[..4]) {
        assert!(*deciding_bytes <= 2 * (record_bytes + 48), "{deciding_bytes} bytes for a record of {record_bytes}");
    }
    println!("the record of a commit has {:?} bytes", all.map(|costs| costs[0].record_bytes));
}
