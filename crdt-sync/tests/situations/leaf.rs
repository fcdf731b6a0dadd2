//! A client with a store, whose only link leads to its home, puts off storing what arrives. Nobody may have to wait for that.

use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::monitoring::Tier;
use crdt_sync::sans_io::{Outcome, Replica};
use crdt_sync::store::{Loaded, Storage as _};
use crdt_sync::{Ack, Event};

use super::net::{Net, Shop};

const HOME: usize = 0;
const LEAF: usize = 1;

/// Opens the leaf from what its disk holds, as the JavaScript package does, and links it.
fn open_leaf(net: &mut Net, fresh: u8) {
    net.cut(HOME, LEAF);
    let loaded = Loaded { is_newest: true, ..net.replicas[LEAF].1.load().unwrap() };
    let (state, config) = (loaded.state::<Shop>(0).unwrap(), net.replicas[LEAF].0.config().clone());
    let id = ReplicaId::from_u128(1_000 + u128::from(fresh));
    net.replicas[LEAF].0 = Replica::open_state(state, loaded, config, id, [fresh; 32], net.now()).unwrap();
    net.link(HOME, LEAF);
    let link = net.link_to(LEAF, HOME);
    net.replicas[LEAF].0.set_home(link);
}

fn linked(replicas: usize) -> Net {
    let mut net = Net::new(replicas);
    open_leaf(&mut net, 0);
    net.pass(500);
    net
}

/// An edit that is sent at once.
fn count(net: &mut Net, at: usize) {
    net.edit(at, |shop| shop.items().entry("milk").add(1));
    let now = net.now();
    net.replicas[at].0.flush(now);
    net.drain();
}

fn has_stored_all(net: &Net) -> bool {
    net.replicas[LEAF].0.durably_received() == net.replicas[HOME].0.received()
}

/// The leaf shows an edit that it has not stored.
fn putting_off(replicas: usize) -> Net {
    let mut net = linked(replicas);
    count(&mut net, HOME);
    count(&mut net, HOME);
    assert!(net.replicas[LEAF].0.state() == net.replicas[HOME].0.state() && !has_stored_all(&net));
    net
}

#[test]
fn a_leaf_stores_and_acknowledges_five_times_a_second() {
    let mut net = linked(2);
    let costs = |net: &Net| [net.written[LEAF].1 as u64, net.replicas[LEAF].0.stats().sent_by(Tier::Push).messages];
    let before = costs(&net);
    for _ in 0..100 {
        count(&mut net, HOME);
        net.pass(20);
    }
    net.pass(200);
    assert!(has_stored_all(&net));
    net.pass(200);
    assert_eq!(net.replicas[HOME].0.stable(), net.replicas[HOME].0.received());
    let [writes, acknowledgements] = [0, 1].map(|at| costs(&net)[at] - before[at]);
    assert!(writes <= 15 && acknowledgements <= 12, "{writes} writes, {acknowledgements} acknowledgements");
}

#[test]
fn an_own_edit_does_not_wait_and_takes_its_causes_to_the_disk() {
    let mut net = putting_off(2);
    net.edit(LEAF, |shop| shop.note().write("seen"));
    net.pass(5);
    net.assert_equal();
    assert!(has_stored_all(&net));
}

#[test]
fn the_first_edit_after_a_pause_goes_at_once_and_the_next_ones_share_a_write() {
    let mut net = linked(2);
    let before = net.written[LEAF].1;
    let mut arrived = Vec::new();
    for pause_ms in [0, 2, 2, 1] {
        net.edit(LEAF, |shop| shop.items().entry("milk").add(1));
        net.pass(pause_ms);
        arrived.push(net.replicas[HOME].0.state().items().get("milk").map_or(0, |milk| milk.value()));
    }
    assert_eq!((arrived, net.written[LEAF].1 - before), (vec![1, 1, 1, 4], 2));
}

#[test]
fn a_leaf_logs_its_records_only_until_its_home_has_them() {
    let mut net = linked(3);
    let logged = |net: &Net| net.replicas[LEAF].0.stats().log_bytes;
    count(&mut net, LEAF);
    let one = logged(&net);
    for _ in 0..50 {
        net.pass(50);
        count(&mut net, LEAF);
    }
    assert!(one > 0 && logged(&net) < 2 * one, "{} bytes, and {one} for one record", logged(&net));
    assert_eq!(net.replicas[LEAF].1.load().unwrap().log.len(), 1, "the store drops them, too");

    // The home has acknowledged none of these.
    (0..5).for_each(|_| count(&mut net, LEAF));
    assert!(logged(&net) > 5 * one);

    // A later peer gets the forgotten ones in a repair.
    net.link(LEAF, 2);
    net.pass(1_000);
    net.assert_equal();
}

#[test]
fn a_question_does_not_wait() {
    let mut net = putting_off(2);
    let (now, home) = (net.now(), &mut net.replicas[HOME].0);
    let newest = home.newest();
    home.acknowledge(&newest, Ack::Peers(1), now.steady + Duration::from_secs(1), now).unwrap();
    net.drain();
    assert!(net.events[HOME].iter().any(|event| matches!(event, Event::Answered { outcome: Outcome::Acked(_), .. })));
    assert!(has_stored_all(&net));
}

#[test]
fn a_request_to_the_home_does_not_wait() {
    let mut net = putting_off(2);
    let (link, sent) = (net.link_to(LEAF, HOME), net.heard[LEAF].len());
    net.replicas[LEAF].0.borrow_id(link);
    net.pass(0);
    assert!(net.heard[LEAF].len() > sent);
}

#[test]
fn a_repair_does_not_wait() {
    let mut net = putting_off(2);
    net.events[HOME].clear();
    let (link, now) = (net.link_to(HOME, LEAF), net.now());
    net.replicas[HOME].0.repair_with(link, now);
    net.drain();
    assert!(net.events[HOME].iter().any(|event| matches!(event, Event::Repaired { .. })));
}

#[test]
fn a_leaf_stores_at_once_when_it_loses_its_link_or_gets_another() {
    let mut net = putting_off(2);
    net.cut(HOME, LEAF);
    net.pass(0);
    assert!(has_stored_all(&net));

    let mut net = putting_off(3);
    net.link(LEAF, 2);
    net.pass(0);
    count(&mut net, HOME);
    net.assert_equal();
}

#[test]
fn a_leaf_that_crashes_at_any_time_has_acknowledged_only_what_it_has() {
    let mut unstored = 0;
    for seed in 1..=40u64 {
        let (mut net, mut chance, mut edits) = (linked(2), seed, 0);
        for step in 1..=100 {
            chance = chance.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            match chance >> 60 {
                0 => {
                    unstored += usize::from(!has_stored_all(&net));
                    net.silence(HOME, LEAF);
                    open_leaf(&mut net, step);
                }
                1..=6 => net.pass(chance >> 32 & 127),
                choice => {
                    count(&mut net, if choice == 7 { LEAF } else { HOME });
                    edits += 1;
                }
            }
            let stored = net.replicas[LEAF].1.load().unwrap().received;
            assert!(net.replicas[HOME].0.active().all(|(_, has)| has.is_subset(&stored)), "seed {seed}, step {step}");
        }
        net.pass(1_000);
        net.assert_equal();
        assert_eq!(net.replicas[LEAF].0.state().items().get("milk").unwrap().value(), edits, "seed {seed}");
    }
    assert!(unstored > 50, "only {unstored} crashes came while something was put off");
}
