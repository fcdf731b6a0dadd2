//! What a peer sends costs its length, whatever it says: never the square of it. A relay takes frames from anybody who has a
//! token, and one that can be kept busy for a minute with 400 kB serves nobody.

#[path = "../../../crdt-core/tests/growth/mod.rs"]
mod growth;

use std::sync::Arc;
use std::time::Duration;

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::dot_store::DotStore;
use crdt_core::{Counter, Delta, Edit, OrSet, ReplicaId, Timestamp, Writer};
use crdt_sync::internal::messages::{Cell, Finish, FrameWriter, Hello, Message, Open, Plan, RepairId, SummaryOf};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::sans_io::{LinkKind, Now, Own, PeerId, Replica, Steady, Wall};
use crdt_sync::store::Loaded;
use crdt_sync::{Config, ScopeId};

type Set = OrSet<u64>;

const SCOPE: ScopeId = ScopeId::from_bytes(*b"what frames cost");
const PEER: PeerId = PeerId(1);
const NOW: Now = Now { steady: Steady(1_000), wall: Wall(1_780_000_000_000) };
const HERE: ReplicaId = ReplicaId::from_u128(1 << 90);

/// Somebody who wrote something; ids in no order.
fn writer(n: u64) -> ReplicaId {
    ReplicaId::from_u128(u128::from(n.wrapping_mul(0x9e37_79b9_7f4a_7c15)) << 32 | 7)
}

fn run(writer: ReplicaId, first: u64, last: u64) -> DotSet {
    let mut dots = DotSet::new();
    dots.insert_run(writer, first, last);
    dots
}

/// Every second dot up to there.
fn gaps(writer: ReplicaId, count: u64) -> DotSet {
    (1..=count).filter_map(|n| Dot::new(writer, 2 * n)).collect()
}

fn record(writer: ReplicaId, counter: u64, after: DotSet) -> Arc<Record<Set>> {
    let own = Own { replica: writer, first: counter, last: counter };
    let payload = Payload::Edit(Delta::retiring(own.to_dot_set(), DotSet::new()));
    Arc::new(Record { own, after, time: Timestamp::new(NOW.wall.0, 0), payload, extensions: Vec::new() })
}

fn entry(counter: u64) -> Delta<Set> {
    let mut writer = Writer::resume(writer(1), counter - 1);
    crdt_core::Causal::<Set>::new().edit(&mut writer, |set| set.insert(counter)).0
}

const REPAIR: RepairId = RepairId(5);

fn summary(plan: Plan, received: DotSet, live_count: u64) -> SummaryOf {
    let (repair, none) = (REPAIR, DotSet::new());
    SummaryOf {
        repair,
        plan,
        base: None,
        received,
        ahead: none.clone(),
        frontier: none.clone(),
        live_count,
        staged: none,
        retired: (0, 0),
        left_out: None,
        sketch_key: 0,
    }
}

/// Has the replica tell all it has, and says that `entries` of its own will follow.
fn asks(plan: Plan, received: DotSet, live_count: u64, entries: u64) -> Vec<Message<Set>> {
    let question = summary(Plan::LiveSet, received.clone(), live_count);
    let hello = Hello {
        repair: REPAIR,
        received_hash: 1,
        state_hash: 1,
        summary: Some(Box::new(question)),
        content_hash: None,
    };
    let none = DotSet::new();
    let finish = Finish {
        repair: REPAIR,
        since: none.clone(),
        since_ahead: none.clone(),
        frontier: none.clone(),
        kept: none.clone(),
        retired: none,
        entry_count: entries,
        entry_hash: 1,
        check: 1,
    };
    let answer = Message::Summary(Box::new(summary(plan, received, live_count)));
    vec![Message::Hello(hello), answer, Message::Finish(Box::new(finish))]
}

/// A few bytes that retire very many dots, and a repair that speaks of all of them.
fn claims(count: u64, are_live: bool) -> Vec<Message<Set>> {
    let dots = run(writer(1), 1, count);
    let mut removal = Record::clone(&record(writer(2), 1, DotSet::new()));
    removal.payload = Payload::Edit(Delta::retiring(removal.own.to_dot_set(), dots.clone()));
    let Ok([hello, summary, Message::Finish(mut finish)]) =
        <[_; 3]>::try_from(asks(Plan::LiveSet, dots.clone(), count, 0))
    else {
        unreachable!()
    };
    finish.entry_hash = 0;
    let mut frames = vec![Message::Push(vec![Arc::new(removal)]), hello];
    if are_live {
        frames.extend([summary, Message::LiveSet { repair: REPAIR, live: dots }]);
    } else {
        finish.retired = dots;
    }
    frames.push(Message::Finish(finish));
    frames
}

type Flood = fn(u64) -> Vec<Message<Set>>;

/// What is sent, how often, and the frames.
const FLOODS: &[(&str, u64, Flood)] = &[
    ("one more dot in each Have, downwards", 4_000, |n| {
        (1..=n).rev().map(|n| Message::Have(run(writer(1), 2 * n, 2 * n))).collect()
    }),
    ("a Have for each writer", 3_000, |n| (1..=n).map(|n| Message::Have(run(writer(n), 1, 3))).collect()),
    ("a record of another writer in each frame", 2_000, |n| {
        (1..=n).map(|n| Message::Push(vec![record(writer(n), 1, DotSet::new())])).collect()
    }),
    ("a record of another writer, a thousand in a frame", 6_000, |n| {
        let records: Vec<_> = (1..=n).map(|n| record(writer(n), 1, DotSet::new())).collect();
        records.chunks(1_000).map(|part| Message::Push(part.to_vec())).collect()
    }),
    ("records that wait for one, and then that one", 3_000, |n| {
        let cause = run(writer(0), 1, 1);
        let mut records: Vec<_> = (1..=n).map(|n| record(writer(n), 1, cause.clone())).collect();
        records.push(record(writer(0), 1, DotSet::new()));
        records.chunks(1_000).map(|part| Message::Push(part.to_vec())).collect()
    }),
    ("records that wait for many, and then those one by one", 500, |n| {
        let waiting = (1..=n).map(|at| record(writer(at), 1, run(writer(0), 1, n)));
        let causes = (1..=n).map(|at| record(writer(0), at, DotSet::new()));
        vec![Message::Push(waiting.collect()), Message::Push(causes.collect())]
    }),
    ("a record that waits for many writers, and then those by id", 500, |n| {
        let causes: DotSet = (1..=n).filter_map(|at| Dot::new(writer(at), 1)).collect();
        let came = causes.iter().map(|dot| record(dot.replica(), 1, DotSet::new())).collect();
        vec![Message::Push(vec![record(writer(0), 1, causes)]), Message::Push(came)]
    }),
    ("a retirement in each frame", 3_000, |n| (1..=n).map(|n| Message::Retirements(vec![(writer(n), 9)])).collect()),
    ("a member in each frame, with what it has", 2_000, |n| {
        (1..=n).map(|n| Message::Known(vec![(writer(n), run(writer(1), 1, n))])).collect()
    }),
    ("members, and then words of one", 2_000, |n| {
        let members = (1..=n).map(|n| (writer(n), run(writer(1), 1, 1 << 20))).collect();
        let words = (1..=n).map(|n| Message::Have(run(writer(1), 1, n)));
        [Message::Known(members)].into_iter().chain(words).collect()
    }),
    ("a question for the whole log in each frame", 1_500, |n| {
        let records: Vec<_> = (1..=n).map(|n| record(writer(1), n, DotSet::new())).collect();
        let log = records.chunks(1_000).map(|part| Message::Push(part.to_vec()));
        log.chain((0..n).map(|_| Message::Want(run(writer(1), 1, n)))).collect()
    }),
    ("a repair that ends first, and then an entry in each frame", 2_000, |n| {
        let mut frames = asks(Plan::Whole, run(writer(1), 1, 2 * n), n + 1, n + 1);
        frames.extend((1..=n).map(|n| Message::Entries { repair: REPAIR, index: 0, entries: entry(2 * n) }));
        frames
    }),
    ("the same, and then a cell in each frame", 2_000, |n| {
        let mut frames = asks(Plan::Sketch, run(writer(1), 1, 2 * n), n, 0);
        let cells = vec![Cell { symbol: 1, check: 1, count: 1 }];
        frames.extend((0..n).map(|n| Message::Cells { repair: REPAIR, from: n as u32, cells: cells.clone() }));
        frames
    }),
    ("the same, and then a live dot in each frame", 2_000, |n| {
        let mut frames = asks(Plan::LiveSet, run(writer(1), 1, 2 * n), n + 1, 0);
        frames.extend((1..=n).map(|n| Message::LiveSet { repair: REPAIR, live: run(writer(1), 2 * n, 2 * n) }));
        frames
    }),
    ("gaps without end, and then words of them", 2_000, |n| {
        let words = (1..=n).map(|n| Message::Have(run(writer(1), 2 * n, 2 * n)));
        [Message::Have(gaps(writer(1), n))].into_iter().chain(words).collect()
    }),
    ("writers whose records come by another link", 2_000, |n| {
        (1..=n).map(|n| Message::Prune(vec![writer(n)])).collect()
    }),
];

/// So many frames arrive in the time of one flush.
const FRAMES_PER_FLUSH: usize = 256;

/// What the frames cost a replica, and a driver whose peer does not read.
fn cost(flood: Flood, n: u64) -> Duration {
    let config = Config::new(SCOPE);
    let mut replica = Replica::<Set>::open(Loaded::default(), config.clone(), HERE, [3; 32], NOW).unwrap();
    replica.peer_up(PEER, LinkKind::Stream, NOW);
    let mut frames = FrameWriter::new(LinkKind::Stream, SCOPE, &config.limits);
    let mut open = Open::new(ReplicaId::from_u128(2), 1, &config);
    open.schema = Set::KIND as u64;
    let frames: Vec<Vec<u8>> =
        [Message::Open(open)].iter().chain(&flood(n)).map(|message| frames.write(message)).collect();
    let mut backlog = 0;
    let take = |(number, frame): (usize, Vec<u8>)| {
        let taken = replica.handle_message(PEER, &frame, NOW);
        assert!(taken.is_ok(), "{taken:?}");
        while number % FRAMES_PER_FLUSH == 0
            && let Some(persist) = replica.poll_persist()
        {
            replica.durable(persist.ticket, NOW);
        }
        while let Some(transmit) = replica.poll_transmit() {
            backlog += transmit.frame.len();
            replica.set_backlog(PEER, backlog);
        }
        while replica.poll_event().is_some() {}
    };
    growth::timed(|| frames.into_iter().enumerate().for_each(take)).1
}

#[test]
#[ignore = "needs valgrind"]
fn twice_as_many_frames_cost_about_twice_as_much() {
    let too_much: Vec<String> =
        FLOODS.iter().filter_map(|(what, n, flood)| growth::is_even(what, *n, |n| cost(*flood, n)).err()).collect();
    assert!(too_much.is_empty(), "{too_much:#?}");
}

/// One byte stands for sixteen equal increments. They are stored, summed up and removed as runs, not one by one.
#[test]
fn a_run_of_increments_is_put_into_few_rows_and_removes_only_those() {
    let config = Config::new(SCOPE);
    let mut replica = Replica::<Counter>::open(Loaded::default(), config, HERE, [3; 32], NOW).unwrap();
    let mut batch_after = |edit: &dyn Fn(&mut Edit<'_, Counter>)| {
        replica.edit(NOW, edit).unwrap();
        replica.flush(NOW);
        std::iter::from_fn(|| replica.poll_persist()).last().unwrap().batch
    };
    let rows = batch_after(&|counter| (0..60_000).for_each(|_| counter.add(1))).put;
    assert!(rows.len() < 100, "{} rows", rows.len());
    let removed = batch_after(&|counter| _ = counter.clear()).remove;
    assert_eq!(removed, rows.iter().map(|(key, _)| *key).collect::<Vec<_>>());
}

#[test]
fn dots_that_a_repair_only_claims_are_not_visited() {
    let floods: [Flood; 2] = [|count| claims(count, true), |count| claims(count, false)];
    let took = floods.map(|flood| cost(flood, 1 << 25));
    assert!(took.iter().all(|took| *took < Duration::from_millis(100)), "{took:?}");
}
