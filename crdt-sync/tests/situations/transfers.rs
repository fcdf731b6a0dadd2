//! Large syncs: they are paced, go on after a cut, and show all at once.

use std::assert_matches;

use crdt_core::clocks::DotSet;
use crdt_sync::internal::messages::{
    FrameReader, FrameWriter, Hello, Message, Plan, RepairId, SummaryOf, TransferMessage,
};
use crdt_sync::monitoring::Transfer;
use crdt_sync::sans_io::LinkKind;
use crdt_sync::store::Storage as _;
use crdt_sync::{Event, Limits, ScopeId};

use crate::chronicle::{Chronicle, seeds};
use crate::net::{Net, Shop};

const WINDOW: usize = 4_000;

/// Replicas whose summaries can list only some 300 runs of staged dots.
pub(crate) fn narrow(count: usize) -> Net {
    let mut net = Net::with(count, |at, mut config| {
        (config.limits.part_bytes_max, config.limits.frame_bytes_max) = (WINDOW, 1_000);
        config.report_changes = at == 1;
        config
    });
    net.delay_ms = 10;
    net
}

pub(crate) fn sent(net: &Net, at: usize) -> usize {
    net.heard[at].iter().map(Vec::len).sum()
}

fn progress(net: &Net, at: usize) -> Vec<Transfer> {
    net.events[at]
        .iter()
        .filter_map(|event| if let Event::Progress(transfer) = event { Some(*transfer) } else { None })
        .collect()
}

#[test]
fn a_large_state_travels_a_window_at_a_time_whoever_opens() {
    for (from, to, reads) in [(0, 1, false), (1, 0, false), (1, 0, true)] {
        let (mut net, mut chronicle) = (narrow(2), Chronicle::new(1));
        // In small records, so that the log could serve them all.
        for _ in 0..200 {
            chronicle.add(&mut net, from, 3);
            net.pass(10);
        }
        if reads {
            net.link_reader(from, to)
        } else {
            net.link(from, to)
        }
        for _ in 0..40 {
            let before = sent(&net, from);
            net.pass(2 * net.delay_ms);
            assert!(sent(&net, from) - before < 2 * WINDOW, "{} B in one round trip", sent(&net, from) - before);
        }
        chronicle.check_all_arrived(&net);
        let total = net.replicas[from].0.state().live_len() as u64;
        for at in [from, to] {
            let told = progress(&net, at);
            assert!(told.len() > 20 && told.is_sorted_by_key(|step| step.done));
            assert!(told.iter().all(|step| (step.total, step.is_upload) == (total, at == from)));
            assert_eq!((told[0].done, told[told.len() - 1].done), (0, total));
            assert_eq!(net.replicas[at].0.health(net.now()).transfers, []);
        }
    }
}

#[test]
fn a_newcomer_that_crashes_goes_on_at_another_server() {
    let (mut net, mut chronicle) = (narrow(3), Chronicle::new(2));
    chronicle.add(&mut net, 0, 1_500);
    chronicle.add(&mut net, 2, 1);
    net.link(0, 1);
    net.pass(2_000);
    net.link(0, 2);
    assert!((0..200).any(|_| {
        net.pass(10);
        net.replicas[2].0.health(net.now()).transfers.iter().any(|transfer| transfer.done > 1_200)
    }));
    net.silence(0, 2);
    net.restart(2, 77);
    chronicle.remove(&mut net, 1, 10);
    net.heard[1].clear();
    net.link(1, 2);
    net.pass(2_000);
    chronicle.check_all_arrived(&net);
    let state = net.replicas[1].0.state().encode().len();
    assert!(sent(&net, 1) < state / 3, "{} B of {state}", sent(&net, 1));
    assert_eq!(net.replicas[2].1.load().unwrap().staged, []);
}

#[test]
fn readers_see_whole_histories_whenever_transfers_are_cut() {
    let (mut cut, mut edited) = (0, 0);
    for seed in seeds(4) {
        let (mut net, mut chronicle) = (narrow(4), Chronicle::new(seed));
        chronicle.add(&mut net, seed as usize % 4, 300);
        for step in 0..80 {
            let a = chronicle.below(4);
            let b = (a + 1 + chronicle.below(3)) % 4;
            let running = |net: &Net| net.replicas[a].0.health(net.now()).transfers.len();
            let before = running(&net);
            match chronicle.below(16) {
                0 => chronicle.add(&mut net, a, 80),
                1..=3 => chronicle.add(&mut net, a, 1),
                4..=6 => {
                    chronicle.remove(&mut net, a, 12);
                    edited += before;
                }
                7 => net.restart(a, 100 + step),
                _ if net.is_linked(a, b) => net.cut(a, b),
                _ => net.link(a, b),
            }
            cut += before.saturating_sub(running(&net));
            for _ in 0..=chronicle.below(3) {
                net.pass(10);
                chronicle.check(&net);
            }
        }
        for at in 1..4 {
            if !net.is_linked(0, at) {
                net.link(0, at);
            }
        }
        net.pass(25_000);
        chronicle.check_all_arrived(&net);
    }
    assert!(cut > 6 && edited > 6, "{cut} transfers were cut, {edited} met a removal");
}

#[test]
fn a_key_that_is_longer_than_a_frame_is_not_sent_for_each_entry() {
    let mut net = Net::with(2, |_, mut config| {
        config.limits.log_bytes_max = 0;
        config
    });
    net.edit(0, |shop| (0..2_000).for_each(|_| shop.items().entry("k".repeat(3_000)).add(1)));
    net.delay_ms = 10;
    net.link(0, 1);
    let link = net.link_to(0, 1);
    net.replicas[0].0.limit_frames(link, 2_000);
    net.pass(1_000);
    net.assert_equal();
    assert!(sent(&net, 0) < 40 * 3_000, "{} B", sent(&net, 0));
}

#[test]
fn a_peer_without_the_feature_gets_a_part_and_no_offer() {
    let mut net = narrow(1);
    Chronicle::new(3).add(&mut net, 0, 100);
    let (repair, none) = (RepairId(1), DotSet::new);
    let summary = SummaryOf {
        repair,
        plan: Plan::Ask,
        base: None,
        received: none(),
        ahead: none(),
        frontier: none(),
        live_count: 0,
        staged: none(),
        retired: (0, 0),
        left_out: None,
        sketch_key: 0,
    };
    let mut old = net.stranger(0, 50);
    net.say(
        &mut old,
        Message::Hello(Hello {
            repair,
            received_hash: 0,
            state_hash: 0,
            summary: Some(Box::new(summary)),
            content_hash: None,
        }),
    );
    let mut kinds: Vec<u8> = old.told.iter().map(Message::kind).collect();
    kinds.dedup();
    assert_eq!(kinds, [10, 11, 17], "summary, entries, cancel");
}

#[test]
fn without_transfers_the_last_part_is_as_large_as_the_stage() {
    let mut net = Net::with(2, |_, mut config| {
        (config.limits.part_bytes_max, config.limits.staged_bytes_max) = (10_000, 21_000);
        config
    });
    net.edit(0, |shop| (0..350).for_each(|n| _ = shop.tags().insert(format!("{n:100}"))));
    net.link_as(LinkKind::Datagram, 0, 1);
    net.pass(1_000);
    net.assert_equal();
}

#[test]
fn the_frames_are_those_of_the_protocol() {
    let (scope, limits) = (ScopeId::from_bytes([7; 16]), Limits::default());
    let frame =
        |kind, flags, body: &[u8]| crdt_sync::internal::with_check([&[1, kind, flags][..], &[7; 16], body].concat());
    let read = |frame: &[u8]| FrameReader::new(LinkKind::Hint, scope, &limits).read::<Shop>(frame);
    let both_ways = |frame: Vec<u8>| {
        let message = read(&frame).unwrap().unwrap();
        assert_eq!(FrameWriter::new(LinkKind::Hint, scope, &limits).write(&message), frame);
        (0..frame.len() - 4)
            .for_each(|len| assert!(read(&crdt_sync::internal::with_check(frame[..len].to_vec())).is_err()));
        message
    };
    let mut dots = DotSet::new();
    dots.insert_run(crdt_core::ReplicaId::from_bytes([9; 16]), 4, 30);
    for (frame, step) in [
        (frame(40, 1, &[5, 2, 3]), TransferMessage::Offer { done: 2, total: 3 }),
        (frame(41, 3, &[&[1, 0][..], &[9; 16], &[5, 1, 0, 4, 2, 26]].concat()), TransferMessage::Kept(dots)),
        (frame(42, 1, &[5]), TransferMessage::Pull),
    ] {
        assert_eq!(both_ways(frame), Message::Transfer(RepairId(5), step));
    }
    assert_matches!(both_ways(frame(43, 1, &[9, 8])), Message::OverQuota(over) if (over.bytes, over.bytes_max) == (9, 8));
    assert!(read(&frame(40, 1, &[5, 4, 3])).is_err() && read(&frame(40, 1, &[5, 0, 0])).is_err());
}

#[test]
#[ignore = "needs gigabytes of memory"]
fn eleven_hundred_values_of_100_kb_go_up_and_come_down() {
    let mut net = Net::new(3);
    net.replicas[0].0.set_quota(128 << 20);
    (0..1_100).for_each(|n| net.edit(1, |shop| _ = shop.tags().insert(format!("{n:05}").repeat(20_000))));
    net.delay_ms = 10;
    for client in [1, 2] {
        for ms in [500, 5_000] {
            net.link_limited(0, client, crdt_sync::sans_io::Replica::limit_to_writing);
            net.pass(ms);
            net.cut(0, client);
        }
    }
    assert!(net.replicas[2].0.state() == net.replicas[1].0.state());
    assert!(sent(&net, 0).max(sent(&net, 1)) < 115_000_000);
}

#[test]
#[ignore = "needs gigabytes of memory"]
fn a_limit_that_was_set_holds_and_so_does_the_default_for_a_writer_without_a_quota() {
    for is_writer in [false, true] {
        let mut net = Net::with(2, |_, mut config| {
            config.limits.staged_bytes_max += usize::from(!is_writer);
            config.limits.part_bytes_max = 2 << 20;
            crdt_sync::Config { durability: crdt_sync::Durability::Memory, ..config }
        });
        (0..720).for_each(|n| net.edit(1, |shop| _ = shop.tags().insert(format!("{n:05}").repeat(20_000))));
        if is_writer {
            net.link_limited(0, 1, crdt_sync::sans_io::Replica::limit_to_writing)
        } else {
            net.link(0, 1)
        }
        assert!(net.events[0].iter().any(|event| matches!(event, Event::TooLarge { .. })));
    }
}
