//! Edits take few links, and still reach everybody.

use crdt_core::clocks::DotSet;
use crdt_sync::internal::sim::Chance;

use super::network::Network;

/// Lets each of these replicas edit, and checks that all of them get it without a request or a repair.
#[track_caller]
fn assert_connected(network: &mut Network, replicas: &[usize]) {
    let mut dots = DotSet::new();
    replicas.iter().for_each(|at| _ = dots.union_with(&network.edit(*at)));
    network.within(50, |network| network.have(replicas.iter().copied(), &dots));
}

#[test]
fn each_member_of_a_mesh_pushes_to_four_others_at_most() {
    let mut network = Network::mesh(16, |_| ());
    assert_connected(&mut network, &Vec::from_iter(0..16));
    for at in 0..16 {
        let receivers = network.pushes.iter().filter(|(from, _)| *from == at).count();
        assert!((1..=4).contains(&receivers), "replica {at} has pushed to {receivers}");
    }
}

#[test]
fn the_only_link_between_two_meshes_is_never_released() {
    let mut network = Network::new(24, |_| ());
    network.link_all(0..12);
    network.link_all(12..24);
    network.link(3, 17);
    network.pass(500);
    for second in 0..8 {
        if second == 4 {
            // A new tree forms.
            network.isolate(0);
            (1..12).for_each(|other| network.link(0, other));
        }
        let dots = network.edit(5);
        network.within(400, |network| network.have(12..24, &dots));
        network.pass(1_000);
    }
}

#[test]
fn kills_and_partitions_leave_no_group_divided() {
    let mut chance = Chance::new(3);
    let mut network = Network::mesh(18, |_| ());
    let mut alive = Vec::from_iter(0..18);
    for _ in 0..3 {
        alive.sort_by_cached_key(|_| chance.draw());
        alive.drain(..2).for_each(|killed| network.isolate(killed));
        let (left, right) = alive.split_at(alive.len() / 2);
        let across = Vec::from_iter(left.iter().flat_map(|one| right.iter().map(move |other| (*one, *other))));

        across.iter().for_each(|(one, other)| network.cut(*one, *other));
        network.pass(100);
        assert_connected(&mut network, left);
        assert_connected(&mut network, right);

        across.iter().for_each(|(one, other)| network.link(*one, *other));
        network.pass(1_000);
        assert_connected(&mut network, &alive);
    }
}

#[test]
fn a_record_that_has_waited_is_pushed_to_the_peer_that_brought_its_cause() {
    let [writer, answerer, between, carrier] = [0, 1, 2, 3];
    let mut network = Network::new(4, |_| ());
    network.link_ring(&[writer, answerer, between, carrier]);
    network.pass(1_000);
    // The carrier becomes the only one that pushes the writer's records to `between`.
    network.lag_ms.insert((answerer, between), 1);
    network.edit(writer);
    network.pass(1_000);
    network.lag_ms.clear();

    network.lag_ms.extend([((carrier, between), 20), ((answerer, writer), 1_000)]);
    let question = network.edit(writer);
    network.within(10, |network| network.have([answerer], &question));
    let answer = network.edit(answerer);
    network.within(30, |network| network.have([carrier], &answer));
    assert_eq!(network.replicas[between].stats().parked_records_max, 1);
}

#[test]
fn records_that_are_queued_on_a_busy_link_are_not_asked_for_again() {
    let [writer, slow] = [0, 1];
    let mut network = Network::mesh(3, |config| {
        config.timing.repair_every_min = std::time::Duration::from_mins(10);
        config.timing.repair_every_max = config.timing.repair_every_min;
    });
    network.edit(writer);
    network.pass(1_000);
    let repeated = network.sum(|stats| stats.records_repeated);

    let mut dots = DotSet::new();
    for edit in 0..60 {
        network.lag_ms.insert((writer, slow), 5 * edit);
        dots = network.edit(writer);
        network.pass(20);
    }
    network.pass(1_000);
    assert!(network.have([slow], &dots));
    assert_eq!(network.sum(|stats| stats.records_repeated), repeated);
}

/// The tree took long to form, so nearly all links became bridges, which kept the group overloaded.
#[test]
fn a_mesh_whose_frames_are_slow_keeps_its_links_few() {
    let mut network = Network::new(20, |_| ());
    network.link_all(0..20);
    network.pass(40);
    network.lag_ms.extend((0..20).flat_map(|one| (0..20).map(move |other| ((one, other), 2_000))));
    network.pass(5_000);

    network.edit(0);
    network.pass(10);
    assert!(network.pushes.len() <= 10, "{:?}", network.pushes);
}

/// Replica 1 gets an edit by a repair with 3, while the record is still on its way from 0. Only 1 is linked to 2.
#[test]
fn a_record_that_a_repair_has_overtaken_is_still_forwarded() {
    const LAG_MS: u64 = 30;
    // Replica 3 keeps no log, so its repair brings entries, which cannot be pushed on.
    let opened = std::cell::Cell::new(0);
    let mut network = Network::unbounded(4, |config| {
        if opened.replace(opened.get() + 1) == 3 {
            config.limits.log_bytes_max = 0;
        }
    });
    for (one, other) in [(0, 1), (1, 2), (0, 3)] {
        network.link(one, other);
    }
    network.pass(5_000);
    network.edit(0);
    network.pass(5_000);

    network.lag_ms.insert((0, 1), LAG_MS);
    let dots = network.edit(0);
    network.input(0, |replica, now| replica.flush(now));
    network.within(5, |network| network.have([3], &dots));
    network.link(3, 1);
    network.within(LAG_MS / 2, |network| network.have([1], &dots));
    assert!(!network.have([2], &dots));

    // To hear of the edit and ask for it would take replica 2 several times as long.
    network.within(LAG_MS, |network| network.have([2], &dots));
}

/// The links that a mesh releases while it forms have been the ways of many writers.
#[test]
fn a_busy_group_delivers_without_requests_soon_after_it_has_formed() {
    const MEMBERS: usize = 36;
    let mut network = Network::new(MEMBERS, |_| ());
    let mut chance = Chance::new(1);
    for one in 0..MEMBERS {
        for other in 0..one {
            network.lag_ms.insert((one, other), chance.below(3));
            network.link(other, one);
        }
        network.pass(5);
    }
    (0..MEMBERS).for_each(|at| drop(network.edit(at)));
    network.pass(4_000);

    let mut edits = Vec::new();
    for _ in 0..500 {
        edits.push(network.edit(chance.below(MEMBERS as u64) as usize));
        network.pass(5);
        let late = edits.iter().rev().nth(20).filter(|_| edits.len() > 200);
        assert!(late.is_none_or(|dots| network.have(0..MEMBERS, dots)), "after {} edits", edits.len());
    }
}
