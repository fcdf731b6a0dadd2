//! Stores that were put back although nothing on their machine shows it, and that are edited before a peer is met.

use crdt_core::{Causal, Delta, Dot, DotSet, Merge, ReplicaId, Timestamp};
use crdt_sync::{Event, LinkKind, Message, Own, Payload, PeerId, Record};

use crate::asking::{id, put};
use crate::net::{Net, Shop};

/// Replica 1 has an edit that the store of replica 0 lacks, and has removed it. Replica 2 has not heard of it.
fn put_back(has_log: bool) -> Net {
    let mut net = Net::with(3, |_, mut config| {
        config.limits.log_bytes_max *= usize::from(has_log);
        config
    });
    net.link(0, 1);
    put(&mut net, 0, "before");
    net.pass(1_000);
    let image = net.replicas[0].1.clone();
    put(&mut net, 0, "since");
    net.pass(1_000);
    net.cut(0, 1);
    net.edit(1, |shop| _ = shop.tags().remove("since"));
    net.replicas[0].1 = image;
    net.restart(0, 70);
    net
}

fn put_offline(net: &mut Net, tags: &[&str]) {
    for tag in tags {
        put(net, 0, tag);
        net.pass(100);
    }
}

/// The tags that replica 0 has handed to its application.
fn handed_back(net: &Net) -> Vec<String> {
    let mut saved = Causal::<Shop>::new();
    for event in &net.events[0] {
        if let Event::Contested { entries, .. } = event {
            saved.merge(Delta::decode(entries).unwrap());
        }
    }
    let mut tags: Vec<String> = saved.tags().iter().cloned().collect();
    tags.sort();
    tags
}

fn lost_identity(net: &Net) -> bool {
    net.events[0].iter().any(|event| matches!(event, Event::IdentityLost { .. }))
}

/// The removal of "since" took "a" with it. All replicas agreed, and nobody was told.
#[test]
fn offline_edits_under_dots_that_a_peer_has_are_handed_to_the_application() {
    for (has_log, tags) in [(true, &["a"][..]), (true, &["a", "b"]), (false, &["a", "b"])] {
        let mut net = put_back(has_log);
        put_offline(&mut net, tags);
        net.link(0, 1);
        net.pass(1_000);
        assert_eq!(handed_back(&net), tags);
        assert!(lost_identity(&net));
    }
}

#[test]
fn a_store_remembers_which_edits_it_has_not_shown() {
    for is_reboot in [false, true] {
        let mut net = put_back(true);
        put_offline(&mut net, &["a"]);
        if is_reboot {
            net.reboot(0, net.replicas[0].1.clone(), 71);
        }
        net.restart(0, 72);
        net.link(0, 1);
        assert_eq!(handed_back(&net), ["a"]);
    }
}

/// Only the edits of the former id were watched, so the clash under the fresh one was not reported.
#[test]
fn unshown_edits_of_two_ids_are_both_watched() {
    let mut net = Net::new(2);
    put_offline(&mut net, &["old"]);
    net.reboot(0, net.replicas[0].1.clone(), 70);
    let image = net.replicas[0].1.clone();
    put_offline(&mut net, &["lost"]);
    net.link(0, 1);
    net.pass(1_000);
    net.cut(0, 1);
    net.replicas[0].1 = image;
    net.restart(0, 71);
    put_offline(&mut net, &["new"]);
    net.link(0, 1);
    net.pass(1_000);
    assert_eq!(handed_back(&net), ["new", "old"]);
}

/// The peer has introduced itself, and its summary is still on its way.
#[test]
fn no_edit_is_pushed_before_the_peer_has_said_what_it_has() {
    let mut net = put_back(true);
    net.delay_ms = 100;
    net.link(0, 1);
    net.pass(110);
    put(&mut net, 0, "a");
    net.pass(1_000);
    assert_eq!(handed_back(&net), ["a"]);
}

/// The removal took "a" out before the peer's summary came, so the event lacked it.
#[test]
fn a_removal_that_overtakes_the_summary_reveals_it_too() {
    let mut net = put_back(true);
    put_offline(&mut net, &["a"]);
    let mut stranger = net.stranger(0, 90);
    let own = Own { replica: ReplicaId::from_u128(90), first: 1, last: 1 };
    let delta = Delta::retiring(own.to_dot_set(), Dot::new(id(0), 2).into_iter().collect());
    let (after, time) = (DotSet::new(), Timestamp::new(net.now().wall.0, 0));
    let record = Record { own, after, time, payload: Payload::Edit(delta), extensions: Vec::new() };
    net.say(&mut stranger, Message::Push(vec![record.into()]));
    assert_eq!(handed_back(&net), ["a"]);
}

#[test]
fn a_parcel_or_a_request_reveals_it_too() {
    for is_request in [false, true] {
        let mut net = put_back(true);
        put_offline(&mut net, &["a"]);
        let now = net.now();
        if is_request {
            let (request, _) = net.replicas[1].0.export_request(now).unwrap();
            net.replicas[0].0.export(&request, now).unwrap();
        } else {
            let (parcel, _) = net.replicas[1].0.export_all(now).unwrap();
            net.replicas[0].0.import(&parcel, now).unwrap();
        }
        net.drain();
        assert_eq!(handed_back(&net), ["a"]);
    }
}

/// Replica 2 cannot know, and takes the edit. Replica 1 could have got the dot from there, so only its record tells.
#[test]
fn a_second_peer_that_knows_more_costs_the_id() {
    let mut net = put_back(true);
    put_offline(&mut net, &["a", "b"]);
    net.link(0, 2);
    net.pass(1_000);
    assert!(!lost_identity(&net));
    net.link(0, 1);
    net.pass(1_000);
    assert!(lost_identity(&net));
}

#[test]
fn edits_that_were_shown_raise_no_alarm_after_a_crash() {
    for way in ["link", "parcel", "hint"] {
        let mut net = Net::new(2);
        put_offline(&mut net, &["a"]);
        net.restart(0, 70);
        let now = net.now();
        match way {
            "link" => net.link(0, 1),
            "parcel" => {
                let (parcel, _) = net.replicas[0].0.export_all(now).unwrap();
                net.replicas[1].0.import(&parcel, now).unwrap();
            }
            _ => {
                net.replicas.iter_mut().for_each(|(replica, _)| replica.peer_up(PeerId(99), LinkKind::Hint, now));
                put_offline(&mut net, &["b"]);
                net.replicas[1].0.handle_message(PeerId(99), &net.heard[0][0], now).unwrap();
            }
        }
        net.drain();
        net.restart(0, 71);
        net.link(0, 1);
        net.pass(1_000);
        assert!(handed_back(&net).is_empty() && !lost_identity(&net), "{way}");
        assert_eq!(net.replicas[0].0.id(), id(0));
    }
}
