//! Machines that start again, perhaps from an older image of their disk.

use std::assert_matches;

use crdt_sync::sans_io::{LinkKind, Outcome, Replica};
use crdt_sync::store::{Loaded, Storage as _};
use crdt_sync::{Ack, Event, Level};

use crate::asking::{acknowledge, answers, ask, id, put, scope};
use crate::net::{Net, Shop};

/// It had its vote again after a repair with a voter that lacked the edit, and a quorum of the two missed it.
#[test]
fn a_voter_whose_disk_was_put_back_votes_once_it_has_met_each_majority() {
    let mut net = scope(3, 3);
    net.pass(15_000);
    let image = net.replicas[1].1.clone();
    net.cut(0, 2);
    net.cut(1, 2);
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::Majority, 100);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Acked(_))]);

    net.reboot(1, image, 70);
    net.link(1, 2);
    net.pass(15_000);
    assert!(!net.replicas[1].0.votes());
    ask(&mut net, 2, Level::quorum(), 100);
    net.pass(100);
    assert_matches!(&answers(&mut net, 2)[..], [(_, Outcome::NoMajority { .. })]);
    net.link(1, 0);
    net.pass(15_000);
    assert!(net.replicas[1].0.votes() && net.replicas[1].0.id() == id(1));
    assert!(net.replicas[1].0.state().tags().contains("milk"));
}

/// The image was made while the voter waited for its vote, and had met one of the two others.
#[test]
fn meetings_that_an_image_remembers_give_no_vote() {
    let mut net = scope(3, 3);
    net.pass(15_000);
    net.reboot(1, net.replicas[1].1.clone(), 70);
    net.link(1, 0);
    net.pass(15_000);
    let image = net.replicas[1].1.clone();
    net.link(1, 2);
    net.pass(15_000);
    net.cut(0, 2);
    net.cut(1, 2);
    put(&mut net, 0, "milk");
    acknowledge(&mut net, 0, Ack::Majority, 100);
    assert_matches!(&answers(&mut net, 0)[..], [(_, Outcome::Acked(_))]);

    net.reboot(1, image, 71);
    net.link(1, 2);
    net.pass(15_000);
    ask(&mut net, 2, Level::quorum(), 100);
    net.pass(100);
    assert_matches!(&answers(&mut net, 2)[..], [(_, Outcome::NoMajority { .. })]);
}

/// Three replicas that know each other. Replica 0 has made its first edit.
fn acquainted() -> Net {
    let mut net = Net::new(3);
    [(0, 1), (0, 2), (1, 2)].into_iter().for_each(|(a, b)| net.link(a, b));
    put(&mut net, 0, "before");
    net.pass(15_000);
    net
}

/// Replica 0 is put back to an image. Replica 1 has an edit that the image lacks, and replica 2 has not heard of it.
fn put_back() -> Net {
    let mut net = acquainted();
    let image = net.replicas[0].1.clone();
    net.cut(0, 2);
    net.cut(1, 2);
    put(&mut net, 0, "since");
    net.pass(100);
    net.reboot(0, image, 70);
    net
}

fn assert_all_have(net: &Net, tags: &[&str]) {
    net.assert_equal();
    assert_eq!(net.replicas[0].0.state().tags().len(), tags.len());
    assert!(tags.iter().all(|tag| net.replicas[0].0.state().tags().contains(*tag)));
}

/// Neither of the two can know of "since", so its dot is used again.
#[test]
fn a_restored_store_whose_only_peer_lags_too_reports_the_clash_later() {
    let mut net = put_back();
    net.link(0, 2);
    net.pass(60_000);
    put(&mut net, 0, "after");
    net.pass(100);
    net.link(0, 1);
    net.pass(30_000);
    assert!(has_lost_its_id(&net));
}

/// It took its former id back after the first repair, and used the dot of "since" again.
#[test]
fn a_restarted_store_waits_a_moment_for_the_peer_that_knows_more() {
    let mut net = put_back();
    net.link(0, 2);
    net.pass(2_000);
    put(&mut net, 0, "after");
    net.link(0, 1);
    net.pass(30_000);
    assert_all_have(&net, &["before", "since", "after"]);
    assert!(net.events[0].contains(&Event::RolledBack { was: id(0), commits: 0 }));
}

#[test]
fn a_restarted_store_takes_its_id_back_when_all_peers_have_answered_or_after_a_wait() {
    for (peers, ms) in [(&[1, 2][..], 100), (&[1], 3_100)] {
        let mut net = acquainted();
        net.reboot(0, net.replicas[0].1.clone(), 70);
        peers.iter().for_each(|peer| net.link(0, *peer));
        net.pass(ms);
        assert_eq!(net.replicas[0].0.id(), id(0));
    }
}

/// A store that said nothing about itself was taken for the newest copy.
#[test]
fn a_store_that_does_not_vouch_for_itself_writes_under_a_fresh_id() {
    let mut net = acquainted();
    let Loaded { rows, seen, received, meta, marker, .. } = net.replicas[0].1.load().unwrap();
    let loaded = Loaded { rows, seen, received, meta, marker, ..Loaded::default() };
    let opened = Replica::<Shop>::open(loaded, net.replicas[0].0.config().clone(), id(70), [0; 32], net.now());
    assert_eq!(opened.unwrap().id(), id(70));
}

/// The peer had removed the lost edit, and no log had it. All replicas agreed that "after" was gone, and nobody was told.
#[test]
fn a_peer_that_remembers_a_lost_opening_reveals_the_clash_without_a_log() {
    let crashes = ["the peer crashed at once", "the peer crashed after many edits"];
    let others = ["plain", "another opening was lost", "both were opened again", "the old link still seems up"];
    for story in others.into_iter().chain(crashes) {
        let mut net = Net::with(3, |_, mut config| {
            config.limits.log_bytes_max = 0;
            config
        });
        [(0, 1), (0, 2)].into_iter().for_each(|(a, b)| net.link(a, b));
        put(&mut net, 0, "before");
        net.pass(15_000);
        for number in 0..if story == crashes[1] { 30 } else { u8::from(story == crashes[0]) } {
            put(&mut net, 0, &number.to_string());
            net.pass(20);
        }
        let image = net.replicas[0].1.clone();
        net.cut(0, 2);
        if story == "another opening was lost" {
            net.restart(0, 60);
        }
        put(&mut net, 0, "since");
        net.pass(if story == crashes[0] { 100 } else { 15_000 });
        if crashes.contains(&story) {
            let disk = net.replicas[1].1.clone();
            net.reboot(1, disk, 72);
        }
        if story == "the old link still seems up" {
            net.silence(0, 1)
        } else {
            net.cut(0, 1)
        }
        net.edit(1, |shop| _ = shop.tags().remove("since"));
        net.reboot(0, image, 70);
        net.link(0, 2);
        net.pass(15_000);
        put(&mut net, 0, "after");
        net.pass(15_000);
        if story == "both were opened again" {
            net.restart(0, 71);
            net.restart(1, 72);
        }
        assert!(!has_lost_its_id(&net), "{story}");
        net.link(0, 1);
        assert!(has_lost_its_id(&net), "{story}");
    }
}

/// The same over datagrams, where nobody was told. One of these losses hits the frame that names the opening.
#[test]
fn a_lost_opening_is_remembered_and_told_over_a_link_that_loses_frames() {
    for loses_every in 2..12 {
        let mut net = Net::with(3, |_, mut config| {
            config.limits.log_bytes_max = 0;
            config
        });
        net.link_as(LinkKind::Datagram, 0, 1);
        put(&mut net, 0, "before");
        net.pass(15_000);
        let image = net.replicas[0].1.clone();
        put(&mut net, 0, "since");
        net.pass(15_000);
        net.cut(0, 1);
        net.edit(1, |shop| _ = shop.tags().remove("since"));
        net.replicas[0].1 = image;
        net.restart(0, 70);
        net.link(0, 2);
        put(&mut net, 0, "after");
        net.pass(15_000);
        assert!(!has_lost_its_id(&net));

        // Losses are counted from here, so that the introductions arrive whatever was sent before.
        net.heard.iter_mut().for_each(Vec::clear);
        net.loses_every = Some(loses_every);
        net.link_as(LinkKind::Datagram, 0, 1);
        net.loses_every = None;
        net.pass(30_000);
        assert!(has_lost_its_id(&net), "{loses_every}");
    }
}

/// The peer credited the new edits to the opening that had ended, and the next opening lost its id.
#[test]
fn an_introduction_that_outlives_its_opening_raises_no_alarm() {
    for comes_second_hand in [false, true] {
        let mut net = Net::new(3);
        net.link_as(LinkKind::Datagram, 0, 1);
        put(&mut net, 0, "first");
        net.pass(15_000);
        let stale = net.heard[0][0].clone();
        net.restart_unnoticed(0, 70);
        net.pass(15_000);
        let (link, now) = (net.link_to(1, 0), net.now());
        net.replicas[1].0.handle_message(link, &stale, now).unwrap();
        // An edit that comes through a third replica has no postmark.
        net.loses_every = comes_second_hand.then_some(1);
        put(&mut net, 0, "second");
        net.pass(20);
        net.loses_every = None;
        [0, 1].into_iter().filter(|_| comes_second_hand).for_each(|at| net.link(at, 2));
        net.pass(15_000);
        net.restart_unnoticed(0, 71);
        net.pass(15_000);
        assert!(!has_lost_its_id(&net));
    }
}

/// More openings than a store remembers.
#[test]
fn a_peer_that_remembers_an_old_opening_raises_no_alarm() {
    for openings in [1, 2, 20] {
        let mut net = acquainted();
        net.cut(0, 1);
        for opening in 0..openings {
            net.restart(0, 70 + opening);
            put(&mut net, 0, &opening.to_string());
            net.pass(100);
        }
        net.link(0, 1);
        assert!(!has_lost_its_id(&net), "{openings}");
    }
}

/// The store lacks an opening, but no edit.
#[test]
fn a_lost_opening_without_edits_costs_no_id() {
    let mut net = acquainted();
    let image = net.replicas[0].1.clone();
    net.restart(0, 60);
    net.pass(15_000);
    net.reboot(0, image, 70);
    [1, 2].into_iter().for_each(|peer| net.link(0, peer));
    net.pass(15_000);
    assert!(!has_lost_its_id(&net) && net.replicas[0].0.id() == id(0));
}

fn has_lost_its_id(net: &Net) -> bool {
    net.events[0].iter().any(|event| matches!(event, Event::IdentityLost { .. }))
}
