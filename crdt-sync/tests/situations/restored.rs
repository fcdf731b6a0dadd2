//! Machines that start again, perhaps from an older image of their disk.

use crdt_sync::{Ack, Level, Outcome};

use crate::asking::{acknowledge, answers, ask, id, put, scope};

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
    assert!(matches!(&answers(&mut net, 0)[..], [(_, Outcome::Acked(_))]));

    net.reboot(1, image, 70);
    net.link(1, 2);
    net.pass(15_000);
    assert!(!net.replicas[1].0.votes());
    ask(&mut net, 2, Level::quorum(), 100);
    net.pass(100);
    assert!(matches!(&answers(&mut net, 2)[..], [(_, Outcome::NoMajority { .. })]));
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
    assert!(matches!(&answers(&mut net, 0)[..], [(_, Outcome::Acked(_))]));

    net.reboot(1, image, 71);
    net.link(1, 2);
    net.pass(15_000);
    ask(&mut net, 2, Level::quorum(), 100);
    net.pass(100);
    assert!(matches!(&answers(&mut net, 2)[..], [(_, Outcome::NoMajority { .. })]));
}
