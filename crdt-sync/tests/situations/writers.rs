//! Documents that very many replicas have written to. `WRITERS=100000` runs these with the default limits.

use std::assert_matches;

use crate::instructions;

use std::borrow::Cow;
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::{Causal, ReplicaId, Writer};
use crdt_sync::internal::messages::{FrameReader, FrameWriter, Message, Open};
use crdt_sync::internal::with_check;
use crdt_sync::monitoring::Tier;
use crdt_sync::sans_io::{FrameError, LinkKind};
use crdt_sync::{Config, Durability, Event};

use super::net::{Net, Shop};

/// Each of so many writers has added a tag, after all those before it. Returns the state and its frontier.
fn visited(writers: u64) -> (Causal<Shop>, DotSet) {
    let (mut state, mut frontier) = (Causal::<Shop>::new(), DotSet::new());
    for n in 1..=writers {
        let id = ReplicaId::from_u128(u128::from(n).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835));
        frontier = state.edit(&mut Writer::new(id), |shop| shop.tags().insert(n.to_string())).0.own().clone();
    }
    (state, frontier)
}

/// Two replicas. The first has more writers than a frame, a dictionary or a set of dots may have.
fn crowded(knows_frontier: bool) -> Net {
    let writers = std::env::var("WRITERS").ok().map(|count| count.parse().unwrap());
    let mut net = Net::with(2, |_, mut config| {
        let limits = &mut config.limits;
        if writers.is_none() {
            (limits.frame_bytes_max, limits.dictionary_ids_max, limits.after_dots_max) = (8_000, 500, 100);
            (limits.set_replicas_max, limits.set_runs_max) = (500, 500);
        }
        config
    });
    let ((state, frontier), now) = (visited(writers.unwrap_or(1_200)), net.now());
    let frontier = if knows_frontier { frontier } else { DotSet::new() };
    net.replicas[0]
        .0
        .merge_outside_with_frontier(Cow::Owned(state.to_delta()), &DotSet::new(), &frontier, now)
        .unwrap();
    net.drain();
    net
}

fn bytes_sent(net: &Net) -> usize {
    net.heard.iter().flatten().map(Vec::len).sum()
}

#[test]
fn they_reach_a_newcomer_and_become_stable_and_are_there_after_a_restart() {
    for knows_frontier in [false, true] {
        let mut net = crowded(knows_frontier);
        net.link(0, 1);
        net.pass(500);
        net.assert_equal();
        net.cut(0, 1);
        (0..2).for_each(|at| net.edit(at, |shop| _ = shop.tags().remove(&(at + 1).to_string())));
        net.pass(100);
        net.restart(1, 90);
        net.link(0, 1);
        net.pass(2_000);
        net.assert_equal();
        assert!(net.replicas.iter().all(|(replica, _)| replica.stable() == replica.received()));
        assert!(
            !net.events.iter().flatten().any(|event| matches!(event, Event::BadFrame { .. } | Event::TooLarge { .. }))
        );
    }
}

#[test]
fn they_travel_in_parcels() {
    let mut net = crowded(false);
    let now = net.now();
    let (all, _) = net.replicas[0].0.export_all(now).unwrap();
    net.replicas[1].0.import(&all, now).unwrap();
    net.edit(0, |shop| _ = shop.tags().remove("1"));
    let (request, _) = net.replicas[1].0.export_request(now).unwrap();
    let (answer, _) = net.replicas[0].0.export(&request, now).unwrap();
    net.replicas[1].0.import(&answer, now).unwrap();
    net.assert_equal();
}

#[test]
fn first_edits_and_later_repairs_send_and_store_few_bytes() {
    let mut net = crowded(true);
    net.link(0, 1);
    net.pass(1_000);
    let (sent, written) = (bytes_sent(&net), net.written[0].0);
    net.delay_ms = 20;
    for at in [0, 1] {
        net.edit(at, |shop| shop.note().write("hello"));
        // The one that has nothing new opens a repair while the edit is on its way.
        let (link, now) = (net.link_to(1 - at, at), net.now());
        net.replicas[1 - at].0.repair_with(link, now);
        net.pass(31_000);
    }
    net.assert_equal();
    assert!(net.replicas[0].0.stable() == net.replicas[0].0.received());
    let (sent, written) = (bytes_sent(&net) - sent, net.written[0].0 - written);
    assert!(sent < 4_000 && written < 2_000, "{sent} B sent, {written} B written");
}

#[test]
fn a_peer_of_an_older_release_is_sent_no_parts() {
    let mut net = crowded(true);
    let mut older = net.stranger(0, 77);
    let hello = crdt_sync::internal::messages::Hello {
        repair: crdt_sync::internal::messages::RepairId(5),
        received_hash: 1,
        state_hash: 1,
        summary: None,
        content_hash: None,
    };
    net.say(&mut older, Message::Hello(hello));
    assert!(net.events[0].iter().any(|event| matches!(event, Event::TooLarge { .. })));
    assert!(net.replicas[0].0.stats().sent_by(Tier::Repair).bytes < 100);
}

/// What a reader makes of the last of these parts. Each is a flag and bytes.
fn read_parts(parts: &[(u8, &[u8])]) -> Result<Option<Message<Shop>>, FrameError> {
    let mut config = Config::new(crdt_sync::ScopeId::from_bytes([7; 16]));
    config.limits.frame_bytes_max = 100;
    let open = Open { features: Open::LONG_FRAMES, ..Open::new(ReplicaId::from_u128(1), 1, &config) };
    let mut reader = FrameReader::new(LinkKind::Stream, config.scope, &config.limits);
    let open = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits).write(&Message::<Shop>::Open(open));
    let first = reader.read(&open)?;
    parts.iter().try_fold(first, |_, (more, bytes)| reader.read(&with_check([&[1, 36, 0, *more], *bytes].concat())))
}

#[test]
fn parts_are_read_as_the_protocol_says_and_bad_ones_are_refused() {
    let have = |more| read_parts(&[(1, &[1, 3, 1]), (1, &[7; 16]), (more, &[0])]);
    assert_eq!((have(0), have(1)), (Ok(Some(Message::Have(DotSet::new()))), Ok(None)));
    assert_matches!(have(2), Err(FrameError::Malformed(_)));
    for kind in [0, 2, 11, 36] {
        assert_eq!(read_parts(&[(1, &[1, kind])]), Err(FrameError::OutOfTurn(kind)));
    }
    let endless = [(1, &[3; 80][..]); 11];
    assert_eq!(read_parts(&endless[..10]), Ok(None));
    assert_matches!(read_parts(&endless), Err(FrameError::TooLarge { .. }));
}

#[test]
fn unfinished_parts_share_a_budget_and_a_reader_gets_little_of_it() {
    let mut net = Net::with(1, |_, mut config| {
        (config.limits.frame_bytes_max, config.limits.staged_bytes_max) = (1_000, 10_000);
        config
    });
    let (now, server) = (net.now(), &mut net.replicas[0].0);
    let (config, part) = (server.config().clone(), with_check([&[1, 36, 0, 1][..], &[3; 500]].concat()));
    let taken = [0, 1, 2].map(|n| {
        let link = crdt_sync::sans_io::PeerId(n);
        server.peer_up(link, LinkKind::Stream, now);
        if n == 0 {
            server.limit_to_reading(link, now);
        }
        let open = Open {
            features: Open::ASKS | Open::LONG_FRAMES,
            ..Open::new(ReplicaId::from_u128(70 + u128::from(n)), 1, &config)
        };
        let open = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits).write(&Message::<Shop>::Open(open));
        server.handle_message(link, &open, now).unwrap();
        (0..15).take_while(|_| server.handle_message(link, &part, now).is_ok()).count()
    });
    assert_eq!(taken, [2, 15, 5]);
}

#[test]
fn a_hello_that_is_repeated_does_not_bring_a_summary_each_time() {
    let mut net = Net::new(1);
    let mut stranger = net.stranger(0, 77);
    let hello = crdt_sync::internal::messages::Hello {
        repair: crdt_sync::internal::messages::RepairId(5),
        received_hash: 1,
        state_hash: 1,
        summary: None,
        content_hash: None,
    };
    let ends = (1..100).find(|_| {
        net.say(&mut stranger, Message::Hello(hello.clone()));
        net.events[0].iter().any(|event| matches!(event, Event::RepairFailed { .. }))
    });
    assert_eq!(ends, Some(9));
}

/// Each member took a full list of the writers. Once these filled the roster, nothing became stable any more.
#[test]
fn many_members_share_what_they_have_and_hear_only_news_of_each_other() {
    let mut net = Net::with(5, |_, mut config| {
        (config.limits.roster_runs_max, config.timing.known_every) = (3_000, Duration::from_secs(1));
        config
    });
    load(&mut net, 0, 1_100);
    (1..5).for_each(|at| net.link(0, at));
    let sent = [1, 2].map(|at| {
        let before = bytes_sent(&net);
        net.edit(at, |shop| shop.note().write("hello"));
        net.pass(20_000);
        for (replica, _) in &net.replicas {
            assert!(replica.stable() == net.replicas[at].0.received());
            assert_eq!(replica.active().filter(|(_, has)| *has == replica.received()).count(), 4);
        }
        bytes_sent(&net) - before
    });
    assert!(sent[1] < 4_000, "{sent:?}");
}

#[test]
fn periodic_repairs_get_rarer_on_streams_and_go_on() {
    let [few, many, lossy] =
        [(10, LinkKind::Stream), (2_100, LinkKind::Stream), (2_100, LinkKind::Datagram)].map(|(writers, kind)| {
            let mut net = Net::new(2);
            (0..2).for_each(|at| load(&mut net, at, writers));
            net.link_as(kind, 0, 1);
            net.pass(60_000);
            net.events[0].iter().filter(|event| matches!(event, Event::Repaired { .. })).count()
        });
    assert!(many > 3 && 2 * many < few.min(lossy), "{few}, {many}, {lossy}");
}

fn load(net: &mut Net, at: usize, writers: u64) {
    let ((state, frontier), now) = (visited(writers), net.now());
    net.replicas[at]
        .0
        .merge_outside_with_frontier(Cow::Owned(state.to_delta()), &DotSet::new(), &frontier, now)
        .unwrap();
    net.drain();
}

/// A small piece of work, by its number.
type Work = fn(&mut Net, u64);

fn edit_and_sync(net: &mut Net, n: u64) {
    net.edit(n as usize % 2, |shop| shop.note().write("hello"));
    net.pass(50);
}

/// The next edit shows the gap.
fn lose_an_edit(net: &mut Net, _: u64) {
    for loses_every in [Some(1), None] {
        net.loses_every = loses_every;
        edit_and_sync(net, 0);
    }
    net.pass(300);
    assert_eq!(net.replicas[1].0.stats().parked_records, 0);
}

fn merge_a_visitor(net: &mut Net, at: usize, n: u64) {
    let mut writer = Writer::new(ReplicaId::from_u128(1_000 + u128::from(n)));
    let ((delta, _), now) = (Causal::<Shop>::new().edit(&mut writer, |shop| shop.tags().insert("new")), net.now());
    assert_eq!(net.replicas[at].0.merge_outside(&delta, &DotSet::new(), now), Ok(true));
    net.drain();
}

#[test]
#[ignore = "needs valgrind"]
fn an_edit_or_a_merge_costs_what_it_does_with_ten_writers() {
    if !instructions::is_counted_here() {
        return;
    }
    let many = std::env::var("WRITERS").map_or(2_000, |count| count.parse().unwrap());
    // Two linked replicas with stores, and one alone in memory that knows no frontier.
    let mut nets = [10, many].map(|writers| {
        let mut net = Net::with(3, |at, mut config| {
            config.timing.repair_every_min = config.timing.repair_every_max;
            Config { durability: if at == 2 { Durability::Memory } else { Durability::Strict }, ..config }
        });
        let ((state, frontier), now, none) = (visited(writers), net.now(), DotSet::new());
        for (at, frontier) in [(0, &frontier), (2, &none)] {
            net.replicas[at].0.merge_outside_with_frontier(Cow::Owned(state.to_delta()), &none, frontier, now).unwrap();
        }
        net.link(0, 1);
        net.pass(1_000);
        net
    });
    let mut meter = instructions::Meter::start();
    let works: [(_, Work); 3] =
        [("an edit", edit_and_sync), ("a gap", lose_an_edit), ("a merge", |net, n| merge_a_visitor(net, 2, n))];
    for (what, work) in works {
        let [few, many] = nets.each_mut().map(|net| {
            let costs = (0..5).map(|n| {
                net.events.iter_mut().for_each(Vec::clear);
                meter.count(|| work(net, n))
            });
            // The first ones make tables grow.
            costs.collect::<Vec<_>>()[3..].iter().sum::<u64>() / 2
        });
        eprintln!("{what}: {few} instructions with ten writers, {many} with many");
        assert!(2 * many <= 3 * few, "{what}");
    }
    assert!(nets.iter().all(|net| net.replicas[1].0.stable() == net.replicas[0].0.received()));
}
