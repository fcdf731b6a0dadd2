//! How many round trips a client waits, from the moment its link is up until it is synced.

use crdt_core::ReplicaId;
use crdt_sync::sans_io::LinkKind;
use crdt_sync::{Config, Event};
use crdt_test_cases::few_or_full;

use super::net::Net;

const SERVER: usize = 0;
const CLIENT: usize = 1;
const VISITOR: usize = 2;
const TRIP_MS: u64 = 100;

fn net(server_has_log: bool) -> Net {
    Net::with(3, |at, mut config: Config| {
        if at == SERVER && !server_has_log {
            config.limits.log_bytes_max = 0;
        }
        config
    })
}

/// Lets so many visitors write a sentence each, and leave.
fn visit(net: &mut Net, writers: u128) {
    for writer in 0..writers {
        let now = net.now();
        net.replicas[VISITOR].0.adopt_id(ReplicaId::from_u128(5_000 + writer), now);
        net.edit(VISITOR, |shop| {
            shop.letter().insert(0, &format!("Visitor number {writer} was here, and wrote a line. "))
        });
        net.pass(10);
    }
    net.link(SERVER, VISITOR);
    net.pass(100);
    net.cut(SERVER, VISITOR);
}

/// Sixty edits, of which twenty are deletions at different places.
fn rework(net: &mut Net, at: usize) {
    for round in 0..20 {
        net.edit(at, |shop| shop.letter().remove(2 * round..=2 * round));
        net.edit(at, |shop| shop.letter().insert(0, "x"));
        net.edit(at, |shop| shop.items().entry("milk").add(1));
        net.pass(10);
    }
}

/// Links the client, and returns the round trips until its first repair has succeeded. The link ends afterwards.
fn trips_to_sync(net: &mut Net) -> u64 {
    net.delay_ms = TRIP_MS / 2;
    net.events.iter_mut().for_each(Vec::clear);
    net.plug(LinkKind::Stream, SERVER, CLIENT);
    let link = net.link_to(CLIENT, SERVER);
    let began = net.now();
    net.replicas[CLIENT].0.repair_at_once(link, began);
    net.drain();

    while !net.events[CLIENT].iter().any(|event| matches!(event, Event::Repaired { .. })) {
        net.pass(TRIP_MS / 2);
        assert!(net.now().steady.0 < began.steady.0 + 60_000, "it never syncs");
    }
    let trips = (net.now().steady.0 - began.steady.0).div_ceil(TRIP_MS);
    let client = &net.replicas[CLIENT].0;
    assert!(client.state() == net.replicas[SERVER].0.state());
    assert_eq!(client.durably_received(), client.received());

    net.pass(2 * TRIP_MS);
    assert!(!net.events.iter().flatten().any(|event| matches!(event, Event::RepairFailed { .. })));
    net.cut(SERVER, CLIENT);
    net.pass(TRIP_MS);
    net.delay_ms = 0;
    trips
}

#[test]
fn a_client_is_synced_after_one_round_trip_or_after_two_if_it_has_edits() {
    let many = few_or_full(30, 300);
    for (writers, server_has_log) in [(1, true), (1, false), (many, true), (many, false)] {
        let case = format!("{writers} writers, with a log: {server_has_log}");
        let mut net = net(server_has_log);
        visit(&mut net, writers);
        assert_eq!(trips_to_sync(&mut net), 1, "a new client; {case}");
        assert_eq!(trips_to_sync(&mut net), 1, "nothing is new; {case}");

        rework(&mut net, SERVER);
        assert_eq!(trips_to_sync(&mut net), 1, "the server has edits; {case}");

        rework(&mut net, CLIENT);
        assert_eq!(trips_to_sync(&mut net), 2, "the client has edits; {case}");

        rework(&mut net, SERVER);
        rework(&mut net, CLIENT);
        assert_eq!(trips_to_sync(&mut net), 2, "both have edits; {case}");
    }
}

#[test]
fn a_server_with_the_greater_id_leaves_the_first_repair_to_its_client() {
    let mut net = net(true);
    let now = net.now();
    net.replicas[SERVER].0.adopt_id(ReplicaId::from_u128(u128::MAX / 2), now);
    visit(&mut net, 1);
    assert_eq!(trips_to_sync(&mut net), 1);
}

#[test]
fn a_client_is_not_synced_before_it_has_stored_what_came() {
    let mut net = net(true);
    visit(&mut net, 1);
    net.plug(LinkKind::Stream, SERVER, CLIENT);
    let link = net.link_to(CLIENT, SERVER);
    let now = net.now();
    net.replicas[CLIENT].0.repair_at_once(link, now);
    net.stuck[CLIENT] = true;
    net.drain();

    assert!(net.replicas[CLIENT].0.state() == net.replicas[SERVER].0.state());
    assert!(!net.events[CLIENT].iter().any(|event| matches!(event, Event::Repaired { .. })));
}

#[test]
fn a_summary_that_is_too_long_for_the_server_is_not_sent_again() {
    let mut net = Net::with(3, |at, mut config: Config| {
        if at == SERVER {
            config.limits.frame_bytes_max = 2_048;
        }
        config
    });
    visit(&mut net, 130);
    trips_to_sync(&mut net);
    rework(&mut net, SERVER);

    net.plug(LinkKind::Stream, SERVER, CLIENT);
    let link = net.link_to(CLIENT, SERVER);
    let now = net.now();
    net.replicas[CLIENT].0.repair_at_once(link, now);
    net.drain();
    assert!(net.events[SERVER].iter().any(|event| matches!(event, Event::BadFrame { .. })));
    net.cut(SERVER, CLIENT);

    trips_to_sync(&mut net);
}

#[test]
fn the_first_edit_after_a_pause_leaves_at_once_and_the_next_ones_share_a_record() {
    let mut net = net(true);
    net.link(SERVER, CLIENT);
    let link = net.link_to(CLIENT, SERVER);
    net.replicas[CLIENT].0.set_home(link);
    net.pass(100);
    let has_arrived = |net: &Net| net.replicas[CLIENT].0.state() == net.replicas[SERVER].0.state();

    // An edit of the server is no reason to wait.
    net.edit(SERVER, |shop| shop.items().entry("tea").add(1));
    net.pass(5);
    net.edit(CLIENT, |shop| shop.items().entry("milk").add(1));
    net.pass(0);
    assert!(has_arrived(&net));

    net.edit(CLIENT, |shop| shop.items().entry("milk").add(1));
    net.pass(4);
    assert!(!has_arrived(&net));
    net.pass(1);
    assert!(has_arrived(&net));
}
