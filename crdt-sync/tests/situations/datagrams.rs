//! Messages that do not fit one datagram.

use crdt_sync::Event;
use crdt_sync::sans_io::LinkKind;

use crate::bounds::hear_writers;
use crate::net::Net;

fn assert_arrives(mut net: Net, ms: u64) {
    net.pass(ms);
    net.assert_equal();
    assert!(net.heard.iter().flatten().all(|frame| frame.len() <= 1_200));
    assert!(!net.events.iter().flatten().any(|event| matches!(event, Event::TooLarge { .. } | Event::BadFrame { .. })));
}

fn write_long_note(net: &mut Net, bytes: usize) {
    net.edit(0, |shop| shop.note().write("x".repeat(bytes)));
    net.pass(10);
    net.edit(0, |shop| _ = shop.tags().insert("later"));
}

/// The edit was accepted, and neither it nor a later one ever crossed the link.
#[test]
fn a_long_value_crosses_a_datagram_link_in_a_push_and_in_a_repair() {
    for (bytes, is_linked) in [(1_200, true), (1_200, false), (500_000, true), (500_000, false)] {
        let mut net = Net::new(2);
        if is_linked {
            net.link_as(LinkKind::Datagram, 0, 1);
        }
        write_long_note(&mut net, bytes);
        if !is_linked {
            net.link_as(LinkKind::Datagram, 0, 1);
        }
        assert_arrives(net, 1_000);
    }
}

/// No attempt brings all pieces. The shorter value is pushed, the longer one goes by repairs.
#[test]
fn pieces_of_several_attempts_make_one_frame() {
    for bytes in [50_000, 300_000] {
        let mut net = Net::new(2);
        net.link_as(LinkKind::Datagram, 0, 1);
        net.loses_every = Some(23);
        write_long_note(&mut net, bytes);
        assert_arrives(net, 60_000);
    }
}

/// The pieces take 2.5 seconds. The repair counted that as silence, and gave up each time.
#[test]
fn a_repair_waits_while_pieces_arrive() {
    let mut net = Net::new(2);
    write_long_note(&mut net, 300_000);
    net.apart_ms = 10;
    net.link_as(LinkKind::Datagram, 0, 1);
    assert_arrives(net, 20_000);
}

/// From 33 writers on, no summary fitted a datagram.
#[test]
fn replicas_with_many_writers_repair_over_datagrams() {
    let mut net = Net::new(2);
    hear_writers(&mut net, 0, 500);
    net.heard[0].clear();
    net.link_as(LinkKind::Datagram, 0, 1);
    assert_arrives(net, 1_000);
}
