//! A store is put back, and its lost edit has left it without a stream: in a parcel, a datagram or a hint.
//!
//! The holder removes that edit and keeps no log. So all replicas will agree that the new edit under the same dot is gone, and
//! only the nonce of the lost opening shows the loss.

use crdt_sync::sans_io::LinkKind;
use crdt_sync::{Event, MemoryStorage};

use crate::asking::put;
use crate::net::Net;

const WRITER: usize = 0;
const HOLDER: usize = 1;
/// It gets the new edit first, and knows nothing of the lost one.
const THIRD: usize = 2;
const ROUND_MS: u64 = 620_000;

fn without_logs() -> (Net, MemoryStorage) {
    let mut net = Net::with(3, |_, mut config| {
        config.limits.log_bytes_max = 0;
        config
    });
    put(&mut net, WRITER, "before");
    net.pass(100);
    carry(&mut net, WRITER, HOLDER);
    let image = net.replicas[WRITER].1.clone();
    (net, image)
}

fn carry(net: &mut Net, from: usize, to: usize) {
    let now = net.now();
    let (parcel, _) = net.replicas[from].0.export_all(now).unwrap();
    net.replicas[to].0.import(&parcel, now).unwrap();
    net.drain();
}

fn use_the_dot_again(net: &mut Net, image: MemoryStorage) {
    assert!(net.replicas[HOLDER].0.state().tags().contains("since"));
    net.edit(HOLDER, |shop| _ = shop.tags().remove("since"));
    net.pass(100);
    net.restart(HOLDER, 71);
    net.replicas[WRITER].1 = image;
    net.restart(WRITER, 70);
    net.link(WRITER, THIRD);
    put(net, WRITER, "after");
    net.pass(15_000);
    assert!(!is_told(net));
}

fn lost_by_parcel() -> Net {
    let (mut net, image) = without_logs();
    put(&mut net, WRITER, "since");
    carry(&mut net, WRITER, HOLDER);
    use_the_dot_again(&mut net, image);
    net
}

fn is_told(net: &Net) -> bool {
    net.events[WRITER].iter().any(|event| matches!(event, Event::IdentityLost { .. }))
}

#[test]
fn a_parcel_names_the_opening_and_a_parcel_brings_it_back() {
    let mut net = lost_by_parcel();
    carry(&mut net, HOLDER, WRITER);
    assert!(is_told(&net));
}

#[test]
fn a_request_brings_it_back_too() {
    let mut net = lost_by_parcel();
    let now = net.now();
    let (request, _) = net.replicas[HOLDER].0.export_request(now).unwrap();
    net.replicas[WRITER].0.export(&request, now).unwrap();
    net.drain();
    assert!(is_told(&net));
}

/// Whoever sends a request may be allowed only to read. It could cost any writer its id.
#[test]
fn a_request_says_nothing_about_third_replicas() {
    let mut net = lost_by_parcel();
    let now = net.now();
    let (request, _) = net.replicas[HOLDER].0.export_request(now).unwrap();
    net.replicas[THIRD].0.export(&request, now).unwrap();
    net.pass(2 * ROUND_MS);
    assert!(!is_told(&net));
}

#[test]
fn others_pass_it_on_if_the_writer_never_meets_the_holder() {
    let mut net = lost_by_parcel();
    net.link(HOLDER, THIRD);
    net.pass(15_000);
    net.assert_equal();
    assert!(!net.replicas[WRITER].0.state().tags().contains("after") && !is_told(&net));
    net.pass(2 * ROUND_MS);
    assert!(is_told(&net));
}

/// The frame that brings the edit is the last one that arrives.
#[test]
fn a_frame_that_arrives_alone_names_the_opening() {
    for kind in [LinkKind::Hint, LinkKind::Datagram] {
        let (mut net, image) = without_logs();
        net.link_as(kind, WRITER, HOLDER);
        net.pass(15_000);
        put(&mut net, WRITER, "since");
        net.pass(10);
        net.cut(WRITER, HOLDER);
        use_the_dot_again(&mut net, image);
        net.link(WRITER, HOLDER);
        assert!(is_told(&net), "{kind:?}");
    }
}

#[test]
fn a_writer_finds_its_lost_opening_in_the_log_of_a_message_system() {
    let (mut net, image) = without_logs();
    net.link_as(LinkKind::Hint, WRITER, HOLDER);
    put(&mut net, WRITER, "since");
    net.pass(100);
    let logged = net.heard[WRITER].last().unwrap().clone();
    net.cut(WRITER, HOLDER);
    use_the_dot_again(&mut net, image);
    // The log of the writer has dropped the new record, so nothing can be compared.
    net.restart(WRITER, 72);
    net.link_as(LinkKind::Hint, WRITER, HOLDER);
    let (link, now) = (net.link_to(WRITER, HOLDER), net.now());
    net.replicas[WRITER].0.handle_message(link, &logged, now).unwrap();
    net.drain();
    assert!(is_told(&net));
}

#[test]
fn openings_that_go_round_cost_a_healthy_store_nothing() {
    let (mut net, _) = without_logs();
    net.link(HOLDER, THIRD);
    for opening in 0..20 {
        net.restart(WRITER, 70 + opening);
        if opening % 3 > 0 {
            put(&mut net, WRITER, &opening.to_string());
        }
        carry(&mut net, WRITER, HOLDER);
        net.pass(ROUND_MS);
        carry(&mut net, THIRD, WRITER);
    }
    assert!(!is_told(&net));
}
