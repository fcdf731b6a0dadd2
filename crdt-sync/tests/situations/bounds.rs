//! Peers that take more than their share: each is held to it, and the others are served.

use core::time::Duration;
use std::collections::VecDeque;
use std::sync::Arc;

use super::net::{Net, Stranger};
use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{Delta, ReplicaId, Timestamp};
use crdt_sync::access::Role;
use crdt_sync::internal::messages::{CancelReason, Hello, Message, Plan, RepairId, SummaryOf};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::monitoring::Tier;
use crdt_sync::sans_io::Own;
use crdt_sync::store::Storage as _;
use crdt_sync::{Config, Event, Limits};

/// A Hello of somebody who has nothing.
fn hello(repair: u64) -> Hello {
    let summary = SummaryOf {
        repair: RepairId(repair),
        plan: Plan::Ask,
        base: None,
        received: DotSet::new(),
        ahead: DotSet::new(),
        frontier: DotSet::new(),
        live_count: 0,
        staged: DotSet::new(),
        retired: (0, 0),
        left_out: None,
        sketch_key: 0,
    };
    let (received_hash, state_hash) = (1, 1);
    Hello { repair: RepairId(repair), received_hash, state_hash, summary: Some(Box::new(summary)), content_hash: None }
}

fn was_cancelled(stranger: &Stranger, why: CancelReason) -> bool {
    stranger.told.iter().any(|told| matches!(told, Message::Cancel { reason, .. } if *reason == why))
}

fn was_answered(stranger: &Stranger) -> bool {
    stranger.told.iter().any(|told| matches!(told, Message::Summary(_)))
}

fn with_limits(limits: Limits) -> Net {
    let mut net = Net::with(1, |_, config| Config { limits: limits.clone(), ..config });
    net.edit(0, |shop| shop.note().write("something"));
    net
}

#[test]
fn parts_of_a_live_set_are_bounded_together() {
    // A hundred runs.
    let mut net = with_limits(Limits { live_set_bytes_max: 1_600, ..Limits::default() });
    let mut stranger = net.stranger(0, 900);
    net.say(&mut stranger, Message::Hello(hello(5)));
    assert!(was_answered(&stranger));
    for part in 0..4_u64 {
        let live = (1..=40).filter_map(|n| Dot::new(ReplicaId::from_u128(800), 2 * (40 * part + n))).collect();
        net.say(&mut stranger, Message::LiveSet { repair: RepairId(5), live });
        // Forty and eighty fit; a hundred and twenty do not.
        assert_eq!(was_cancelled(&stranger, CancelReason::TooLarge), part == 2, "part {part}");
    }
}

#[test]
fn a_peer_that_says_a_word_now_and_then_does_not_keep_the_others_out() {
    let mut net = with_limits(Limits { repairs_max: 1, ..Limits::default() });
    let (mut slow, mut other) = (net.stranger(0, 900), net.stranger(0, 901));
    net.say(&mut slow, Message::Hello(hello(5)));
    assert!(was_answered(&slow));
    net.say(&mut other, Message::Hello(hello(6)));
    assert!(was_cancelled(&other, CancelReason::Busy), "there is one at a time, and it has just begun");
    for _ in 0..5 {
        net.pass(900);
        net.say(&mut slow, Message::LiveSet { repair: RepairId(5), live: DotSet::new() });
        if was_cancelled(&slow, CancelReason::Busy) {
            break;
        }
    }
    assert!(was_cancelled(&slow, CancelReason::Busy), "it has had its time");
    net.say(&mut other, Message::Prune(Vec::new()));
    assert!(was_greeted(&other), "the one that waited is asked at once: {:?}", other.told);
}

#[test]
fn a_peer_that_uploads_keeps_its_slot_beside_a_newcomer() {
    let mut net = with_limits(Limits { repairs_max: 1, ..Limits::default() });
    let (mut slow, mut other) = (net.stranger(0, 900), net.stranger(0, 901));
    net.say(&mut slow, Message::Hello(hello(5)));
    net.say(&mut other, Message::Hello(hello(6)));
    for part in 0..10 {
        let live = (1..=1_000).filter_map(|n| Dot::new(ReplicaId::from_u128(800), 99 * (1_000 * part + n))).collect();
        net.pass(900);
        net.say(&mut slow, Message::LiveSet { repair: RepairId(5), live });
        assert!(!was_cancelled(&slow, CancelReason::Busy), "part {part}");
    }
}

fn was_greeted(stranger: &Stranger) -> bool {
    stranger.told.iter().any(|told| matches!(told, Message::Hello(_)))
}

/// What a link says that wants nothing but a place.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Rude {
    /// Who it is.
    Silent,
    /// That it wants all there is, and then nothing.
    Asks,
    /// The same, and then a word every 900 ms.
    Drips,
}

/// How long it takes until a newcomer has what is here, beside so many rude links, in milliseconds.
fn newcomer_waits(rude: Rude, links: u64, newcomer: u128) -> u64 {
    let mut net = Net::new(2);
    net.edit(0, |shop| shop.note().write("what the newcomer wants"));
    // Whoever has the greater id opens the first repair on a link.
    for (at, id) in [(0, 1 << 100), (1, newcomer)] {
        let now = net.now();
        net.replicas[at].0.adopt_id(ReplicaId::from_u128(id), now);
        net.drain();
    }
    let mut strangers: Vec<Stranger> = (0..links).map(|number| net.stranger(0, 1_000 + u128::from(number))).collect();
    for stranger in strangers.iter_mut().filter(|_| rude != Rude::Silent) {
        net.say(stranger, Message::Hello(hello(5)));
    }
    net.pass(10);
    let start = net.now().steady;
    net.link(0, 1);
    while net.replicas[0].0.received() != net.replicas[1].0.received() {
        net.pass(10);
        if rude == Rude::Drips && (net.now().steady - start).as_millis().is_multiple_of(900) {
            for stranger in &mut strangers {
                net.say(stranger, Message::LiveSet { repair: RepairId(5), live: DotSet::new() });
            }
        }
        assert!(net.now().steady - start < Duration::from_mins(1), "it never has it");
    }
    (net.now().steady - start).as_millis() as u64
}

/// They held all slots for half a minute each, and every newcomer waited.
#[test]
fn links_that_only_open_keep_no_newcomer_waiting() {
    for newcomer in [1 << 90, 1 << 110] {
        let alone = newcomer_waits(Rude::Silent, 0, newcomer);
        let beside = newcomer_waits(Rude::Silent, 200, newcomer);
        assert!(beside <= 2 * alone, "{beside} ms beside 200 links that say nothing, {alone} ms without");
    }
}

#[test]
fn a_newcomer_is_answered_within_two_seconds_beside_links_that_ask_and_say_nothing_more() {
    for newcomer in [1 << 90, 1 << 110] {
        let beside = newcomer_waits(Rude::Asks, 200, newcomer);
        assert!(beside <= 2_000, "{beside} ms");
    }
}

/// They kept their slots for half a minute.
#[test]
fn a_newcomer_is_answered_within_four_seconds_beside_links_that_say_a_word_now_and_then() {
    for newcomer in [1 << 90, 1 << 110] {
        let beside = newcomer_waits(Rude::Drips, 200, newcomer);
        assert!(beside <= 4_000, "{beside} ms");
    }
}

/// Each new link overtook it, so it never had its turn.
#[test]
fn a_newcomer_is_answered_while_rude_links_keep_coming_after_it() {
    for (stay_max, has_lost_a_slot) in [(12, false), (200, false), (200, true)] {
        let mut net = with_limits(Limits::default());
        let early = has_lost_a_slot.then(|| {
            let mut early = net.stranger(0, 900);
            net.say(&mut early, Message::Hello(hello(4)));
            net.pass(1_000);
            early
        });
        let mut rude = VecDeque::new();
        let mut come = |net: &mut Net, id: u128| {
            let mut stranger = net.stranger(0, id);
            net.say(&mut stranger, Message::Hello(hello(5)));
            rude.push_back(stranger.link);
            if rude.len() > stay_max {
                let now = net.now();
                net.replicas[0].0.peer_down(rude.pop_front().unwrap(), now);
            }
            net.pass(10);
        };
        (0..10).for_each(|number| come(&mut net, 1_000 + number));
        let mut newcomer = early.unwrap_or_else(|| net.stranger(0, 900));
        net.say(&mut newcomer, Message::Hello(hello(6)));
        assert!(was_cancelled(&newcomer, CancelReason::Busy));
        let had_turn = (0..200).any(|number| {
            come(&mut net, 2_000 + number);
            net.say(&mut newcomer, Message::Prune(Vec::new()));
            was_greeted(&newcomer) && keeps_slot(&mut net, &mut newcomer)
        });
        assert!(had_turn, "not within two seconds, while up to {stay_max} stay");
    }
}

#[test]
fn readers_that_were_refused_together_take_the_slots_that_become_free() {
    let mut net = with_limits(Limits::default());
    let mut readers: Vec<Stranger> = (0..100).map(|number| net.stranger(0, 1_000 + number)).collect();
    for reader in &mut readers {
        let now = net.now();
        net.replicas[0].0.limit_to_reading(reader.link, now);
        net.say(reader, Message::Hello(hello(5)));
    }
    assert_eq!(readers.iter().filter(|reader| was_answered(reader)).count(), 8);
    for served in readers.drain(..8) {
        let now = net.now();
        net.replicas[0].0.peer_down(served.link, now);
    }
    for reader in readers.iter_mut().rev().take(8) {
        net.say(reader, Message::Hello(hello(6)));
        assert!(was_answered(reader), "{:?}", reader.told);
    }
}

/// Whether a stranger that was just greeted may go on with that repair.
fn keeps_slot(net: &mut Net, stranger: &mut Stranger) -> bool {
    let Some(Message::Hello(greeting)) = stranger.told.iter().find(|told| matches!(told, Message::Hello(_))) else {
        return false;
    };
    let repair = greeting.repair;
    net.say(stranger, Message::LiveSet { repair, live: DotSet::new() });
    !was_cancelled(stranger, CancelReason::Busy)
}

#[test]
fn a_peer_that_asks_for_much_that_is_on_disk_does_not_keep_a_repair_from_it() {
    let limits = Limits { log_memory_bytes_max: 0, links_max: 8, whole_bytes_max: 0, ..Limits::default() };
    let mut net = Net::with(2, |_, mut config| {
        (config.limits, config.plan) = (limits.clone(), Some(Plan::Log));
        config
    });
    for index in 0..20 {
        net.edit(0, |shop| shop.note().write(format!("note {index}")));
        net.pass(10);
    }
    let mut greedy = net.stranger(0, 900);
    net.unread[0] = true;
    for counter in 1..=20 {
        let wanted = Dot::new(ReplicaId::from_u128(1), counter).into_iter().collect();
        net.say(&mut greedy, Message::Want(wanted));
    }
    net.unread[0] = false;
    net.link(0, 1);
    net.assert_equal();
}

#[test]
#[ignore = "slow"]
fn ids_of_tabs_that_vanished_are_retired_and_make_room_for_others() {
    let day = Duration::from_hours(24).as_millis() as u64;
    let mut net = Net::with(2, |at, mut config| {
        config.limits.lent_ids_max = 2;
        config.role = if at == 0 { Role::Replica } else { Role::Tab };
        config
    });
    net.link(0, 1);
    net.replicas[0].0.offer_ids((100..102).map(ReplicaId::from_u128));
    let borrow = |net: &mut Net| {
        let link = net.link_to(1, 0);
        net.events[1].clear();
        net.replicas[1].0.borrow_id(link);
        net.drain();
        net.events[1].iter().find_map(|event| match event {
            Event::Lent { replica, next } => Some((*replica, *next)),
            _ => None,
        })
    };
    // Two that are never heard of again, and one that writes on.
    let first = borrow(&mut net).expect("one to lend");
    let second = borrow(&mut net).expect("another one");
    net.replicas[0].0.offer_ids([ReplicaId::from_u128(102)]);
    assert_eq!(borrow(&mut net), None, "as many as may be are out");
    let now = net.now();
    net.replicas[1].0.adopt_lent(second.0, second.1, now);
    net.pass(day / 2);
    net.edit(1, |shop| shop.note().write("still here"));
    net.pass(day / 2 + 1_000);
    let retired: Vec<ReplicaId> = net.replicas[0].0.retired().map(|(replica, _)| replica).collect();
    assert_eq!(retired, [first.0], "the other one was heard of in between");
    let third = borrow(&mut net).expect("there is room again");
    assert_ne!(third.0, first.0, "the one that vanished may come back");
}

/// A writer without a log, and a newcomer of which one repair may bring 4,000 bytes, and `staged` bytes may wait.
fn newcomer_with_room_for(staged: usize) -> Net {
    let mut net = Net::with(2, |_, mut config| {
        (config.limits.log_bytes_max, config.limits.frame_bytes_max) = (0, 2_000);
        (config.limits.part_bytes_max, config.limits.staged_bytes_max) = (4_000, staged);
        config
    });
    for batch in 0..40 {
        net.edit(0, |shop| {
            (0..25).for_each(|tag| {
                shop.tags().insert(format!("a tag with the number {}", 25 * batch + tag));
            });
        });
        net.pass(100);
    }
    net.link(0, 1);
    net
}

fn too_large(net: &Net, at: usize) -> usize {
    net.events[at].iter().filter(|event| matches!(event, Event::TooLarge { .. })).count()
}

#[test]
fn a_large_state_comes_in_pieces() {
    let mut net = newcomer_with_room_for(100_000);
    net.pass(20_000);
    net.assert_equal();
    assert_eq!((too_large(&net, 0), too_large(&net, 1)), (0, 0));
    let state = net.replicas[0].0.state().encode().len() as u64;
    let sent = net.replicas[0].0.stats().sent_by(Tier::Repair).bytes;
    assert!(state > 3 * 4_000 && sent < 2 * state, "{sent} B for a state of {state}");
}

/// A writer without a log, whose state has 400 kB in 40,000 runs of dots. A part of a repair has 100 kB.
fn newcomer_to_many_holes(adapt: impl Fn(&mut Limits)) -> Net {
    let mut net = Net::with(2, |_, mut config| {
        (config.limits.part_bytes_max, config.limits.log_bytes_max) = (100_000, 0);
        adapt(&mut config.limits);
        config
    });
    net.edit(0, |shop| {
        for tag in 0..40_000 {
            shop.tags().insert(format!("{tag} tag"));
            shop.note().write("each leaves a hole");
        }
    });
    net.pass(100);
    net.link(0, 1);
    net.pass(20_000);
    net
}

/// The newcomer could not list all that it had got, so it never got beyond the first part.
#[test]
fn a_large_state_with_many_holes_arrives_once() {
    let net = newcomer_to_many_holes(|_| {});
    net.assert_equal();
    let state = net.replicas[0].0.state().encode().len() as u64;
    let sent = net.replicas[0].0.stats().sent_by(Tier::Repair).bytes;
    assert!(sent < 2 * state, "{sent} B for a state of {state}");
}

#[test]
fn a_state_with_many_holes_above_the_limits_does_not_flood_the_link() {
    let net = newcomer_to_many_holes(|limits| limits.staged_bytes_max = 200_000);
    assert_eq!(too_large(&net, 1), 1);
    assert!(net.replicas[0].0.stats().sent_by(Tier::Repair).bytes < 1_000_000);
}

/// Two replicas on a link that takes frames of 4,096 bytes.
fn narrow_link() -> Net {
    let mut net = Net::with(2, |at, mut config| {
        config.limits.frame_bytes_max = [1 << 20, 4_096][at];
        config
    });
    net.link(0, 1);
    net
}

/// It waited for two periodic repairs: the first one tried to push the record again. The second edit is made at any moment of
/// the repair that brings the first.
#[test]
fn edits_that_fit_no_frame_of_a_link_arrive_within_a_second() {
    let mut net = narrow_link();
    net.delay_ms = 20;
    for gap in (0..200).step_by(20) {
        for wait in [gap, 1_000] {
            let tag = |number| format!("{number} of {gap} and {wait}: {}", "x".repeat(100));
            net.edit(0, |shop| (0..50).for_each(|number| _ = shop.tags().insert(tag(number))));
            net.pass(wait);
        }
        assert!(net.replicas[1].0.state() == net.replicas[0].0.state(), "{gap} ms apart");
    }
}

/// The finish listed all removals, and did not fit a frame.
#[test]
fn scattered_removals_on_both_sides_cross_a_narrow_link_in_one_repair() {
    let mut net = Net::with(2, |_, mut config| {
        (config.limits.frame_bytes_max, config.limits.log_bytes_max) = (2_000, 0);
        config
    });
    net.edit(0, |shop| (0..8_000).for_each(|tag| _ = shop.tags().insert(tag.to_string())));
    net.link(0, 1);
    net.pass(1_000);
    net.cut(0, 1);
    for at in 0..2 {
        net.edit(at, |shop| (2 * at..8_000).step_by(4).for_each(|tag| _ = shop.tags().remove(&tag.to_string())));
    }
    net.pass(100);
    net.link(0, 1);
    net.pass(500);
    assert!(net.replicas[1].0.state() == net.replicas[0].0.state());
}

/// So many other writers have made one edit each, and this replica has them.
pub(crate) fn hear_writers(net: &mut Net, at: usize, writers: u128) {
    let record = |writer| {
        let own = Own { replica: ReplicaId::from_u128(1_000 + writer), first: 1, last: 1 };
        let payload = Payload::Edit(Delta::retiring(own.to_dot_set(), DotSet::new()));
        Arc::new(Record { own, after: DotSet::new(), time: Timestamp::new(1, 0), payload, extensions: Vec::new() })
    };
    let mut stranger = net.stranger(at, 900);
    (0..writers).for_each(|writer| net.say(&mut stranger, Message::Push(vec![record(writer)])));
    let now = net.now();
    net.replicas[at].0.peer_down(stranger.link, now);
}

/// A newcomer has got the first part of a state with many holes. It goes on over a link whose frames one end limits.
fn go_on_with_short_frames_from(narrow: usize) {
    let mut net = Net::with(2, |_, mut config| {
        (config.limits.part_bytes_max, config.limits.log_bytes_max) = (20_000, 0);
        config
    });
    net.edit(0, |shop| {
        for tag in 0..6_000 {
            shop.tags().insert(format!("{tag} tag"));
            shop.note().write("each leaves a hole");
        }
    });
    hear_writers(&mut net, 1, 40);
    net.delay_ms = 10;
    net.link(0, 1);
    let has_part = (0..20).any(|_| {
        net.pass(10);
        !net.replicas[1].1.load().unwrap().staged.is_empty()
    });
    assert!(has_part);
    net.cut(0, 1);

    net.heard[narrow].clear();
    net.link(0, 1);
    let link = net.link_to(narrow, 1 - narrow);
    net.replicas[narrow].0.limit_frames(link, 2_000);
    net.pass(20_000);
    let longest = net.heard[narrow].iter().map(Vec::len).max().unwrap();
    let has_arrived = net.replicas[1].0.state() == net.replicas[0].0.state();
    assert!(has_arrived && longest <= 2_000, "arrived: {has_arrived}, in frames of up to {longest} B");
}

/// The finish listed all that the newcomer had kept.
#[test]
fn a_repair_goes_on_where_only_the_sender_limits_its_frames() {
    go_on_with_short_frames_from(0);
}

/// The list of kept entries left no room for the rest of the summary. And the sender took that list for complete, so it sent
/// the same part again.
#[test]
fn a_repair_goes_on_where_only_the_newcomer_limits_its_frames() {
    go_on_with_short_frames_from(1);
}

/// Each repair ended in silence.
#[test]
fn a_summary_that_fits_no_frame_of_a_link_is_reported_once() {
    let mut net = narrow_link();
    net.cut(0, 1);
    // Not even a long frame holds so many.
    let writers = (1_000..3_000).filter_map(|id| Dot::new(ReplicaId::from_u128(id), 1)).collect();
    let now = net.now();
    net.replicas[0].0.merge_outside(&Delta::retiring(writers, DotSet::new()), &DotSet::new(), now).unwrap();
    net.link(0, 1);
    net.pass(120_000);
    assert_eq!(too_large(&net, 0), 1);
}

#[test]
fn an_entry_that_fits_no_frame_of_a_link_is_reported_once() {
    let mut net = narrow_link();
    net.edit(0, |shop| shop.note().write("x".repeat(10_000)));
    net.pass(120_000);
    assert_eq!(too_large(&net, 0), 1);
}

/// The third part did not fit, so it came again, and again, as fast as the link took it.
#[test]
fn a_state_above_the_limits_is_refused_so_that_both_hear_of_it() {
    let mut net = newcomer_with_room_for(9_000);
    net.pass(60_000);
    assert_eq!(*net.replicas[1].0.received(), DotSet::new());
    assert_eq!((too_large(&net, 0), too_large(&net, 1)), (1, 1));
    let sent = net.replicas[0].0.stats().sent_by(Tier::Repair).bytes;
    assert!(sent < 20_000, "{sent} B sent in vain");
    // It is tried again, in case somebody has changed a limit.
    net.pass(700_000);
    assert_eq!((too_large(&net, 0), too_large(&net, 1)), (2, 2));
    // Nobody else is kept from anything.
    net.edit(1, |shop| shop.note().write("still here"));
}
