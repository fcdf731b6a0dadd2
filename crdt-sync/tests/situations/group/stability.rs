//! Stability in groups whose members do not all hear each other.

use std::time::Duration;

use crdt_sync::Ack;
use crdt_sync::monitoring::Standing;

use super::network::{Network, id};

fn ring(count: usize, dormant_after: Duration) -> Network {
    let mut network = Network::new(count, |config| config.timing.dormant_after = dormant_after);
    network.link_ring(&Vec::from_iter(0..count));
    network.pass(2_000);
    network
}

#[test]
fn edits_are_stable_in_a_busy_ring_within_a_second() {
    let mut network = ring(20, Duration::MAX);
    let mut edits = Vec::new();
    for edit in 0..60 {
        edits.push(network.edit(edit % 20));
        network.pass(50);
        assert!(edits.iter().rev().skip(20).all(|dots| network.is_stable_everywhere(dots)), "after edit {edit}");
    }
}

#[test]
fn nothing_is_stable_while_a_distant_member_lacks_it() {
    let mut network = ring(20, Duration::MAX);
    network.isolate(10);
    let dots = network.edit(0);
    assert!(!network.is_acknowledged(0, &dots, Ack::Active, 5_000));
    assert!(network.replicas.iter().all(|replica| dots.is_disjoint(replica.stable())));

    network.link(10, 11);
    assert!(network.is_acknowledged(0, &dots, Ack::Active, 2_000));
}

#[test]
fn an_edit_from_before_the_first_link_is_confirmed_only_by_all() {
    let mut network = Network::new(4, |_| ());
    (1..3).for_each(|at| network.link(at, at + 1));
    network.pass(1_000);
    network.isolate(3);

    let dots = network.edit(0);
    network.pass(100);
    network.link(0, 1);
    assert!(!network.is_acknowledged(0, &dots, Ack::Active, 3_000));
}

#[test]
fn idle_members_stay_active_and_one_that_hangs_falls_dormant() {
    let mut network = ring(8, Duration::from_secs(8));
    network.pass(20_000);
    assert!((1..8).all(|other| network.replicas[0].standing(id(other)) == Some(Standing::Active)));

    network.hung.insert(4);
    let dots = network.edit(0);
    assert!(network.is_acknowledged(0, &dots, Ack::Active, 20_000));
    assert_eq!(network.replicas[0].active().count(), 6);

    network.isolate(4);
    network.hung.clear();
    network.link(3, 4);
    network.within(3_000, |network| network.replicas[0].standing(id(4)) == Some(Standing::Active));
}

#[test]
fn a_member_that_hangs_holds_nothing_back_once_it_is_retired() {
    let mut network = Network::mesh(12, |_| ());
    for hung in 1..4 {
        network.hung.insert(hung);
        let dots = network.edit(0);
        network.pass(500);
        network.isolate(hung);
        network.input(0, |replica, now| replica.retire(id(hung), now)).unwrap();
        network.within(2_000, |network| (4..12).all(|at| dots.is_subset(network.replicas[at].stable())));
    }
}

#[test]
fn a_member_speaks_for_its_clients() {
    let client = 6;
    let mut network = Network::new(7, |_| ());
    network.link_ring(&Vec::from_iter(0..client));
    network.link_client(3, client);
    network.pass(2_000);
    let dots = network.edit(0);
    assert!(network.is_acknowledged(0, &dots, Ack::Active, 1_000));

    network.hung.insert(client);
    let dots = network.edit(0);
    assert!(!network.is_acknowledged(0, &dots, Ack::Active, 2_000));
}

#[test]
fn a_restart_forgets_no_member_that_has_yet_to_catch_up() {
    let mut network = Network::new(4, |_| ());
    (1..3).for_each(|at| network.link(at, at + 1));
    network.pass(1_000);
    network.isolate(3);
    let dots = network.edit(0);
    network.pass(100);
    network.link(0, 1);
    network.pass(3_000);

    network.restart(0, false);
    network.link(0, 1);
    assert!(!network.is_acknowledged(0, &dots, Ack::Active, 3_000));
    network.link(2, 3);
    assert!(network.is_acknowledged(0, &dots, Ack::Active, 3_000));
}

#[test]
fn nobody_waits_for_the_temporary_id_of_a_member_whose_machine_was_restarted() {
    let mut network = ring(8, Duration::MAX);
    let dots = network.edit(0);
    network.within(2_000, |network| network.is_stable_everywhere(&dots));

    network.restart(0, true);
    assert_ne!(network.replicas[0].id(), id(0));
    network.link(0, 1);
    network.link(0, 7);
    network.within(60_000, |network| network.replicas[0].id() == id(0));

    let dots = network.edit(4);
    network.within(3_000, |network| network.is_stable_everywhere(&dots));
}

#[test]
fn a_member_that_returns_from_dormancy_counts_everywhere_before_the_tree_lists_it() {
    let mut network = ring(8, Duration::from_secs(8));
    network.isolate(4);
    network.within(20_000, |network| network.replicas[0].standing(id(4)) == Some(Standing::Dormant));
    network.pass(2_000);

    network.link(3, 4);
    network.within(100, |network| network.replicas[3].standing(id(4)) == Some(Standing::Active));
    network.isolate(4);
    let dots = network.edit(0);
    assert!(!network.is_acknowledged(0, &dots, Ack::Active, 3_000));
}

#[test]
fn a_link_that_falls_silent_holds_nothing_back_for_long() {
    for silent in 0..8 {
        let mut network = ring(8, Duration::MAX);
        network.silence(silent, (silent + 1) % 8);
        let dots = network.edit(0);
        network.within(6_000, |network| network.is_stable_everywhere(&dots));
    }
}

#[test]
fn a_client_that_hangs_falls_dormant() {
    let client = 6;
    let mut network = Network::new(7, |config| config.timing.dormant_after = Duration::from_secs(8));
    network.link_ring(&Vec::from_iter(0..client));
    network.link_client(3, client);
    network.pass(2_000);

    network.hung.insert(client);
    let dots = network.edit(0);
    assert!(network.is_acknowledged(0, &dots, Ack::Active, 30_000));
}

#[test]
fn a_write_after_a_pause_is_no_stall() {
    let mut network = ring(8, Duration::MAX);
    let mut bytes_of_edit = |pause_ms| {
        let before = network.group_bytes;
        network.edit(0);
        network.pass(pause_ms);
        network.group_bytes - before
    };
    bytes_of_edit(2_000);
    let usual = bytes_of_edit(2_000);

    // An election takes several times as much. A heartbeat may fall into a pause, too.
    for pause_ms in (3_900..4_500).step_by(50) {
        let bytes = bytes_of_edit(pause_ms);
        assert!(bytes <= 2 * usual + 100, "{bytes} bytes with a pause of {pause_ms} ms, and usually {usual}");
    }
}

#[test]
fn a_dormant_member_whose_machine_was_restarted_counts_everywhere_under_its_former_id() {
    let mut network = ring(8, Duration::from_secs(8));
    network.edit(0);
    network.pass(1_000);
    network.restart(0, true);
    network.within(20_000, |network| network.replicas[4].standing(id(0)) == Some(Standing::Dormant));
    network.pass(2_000);

    network.link(0, 1);
    network.link(0, 7);
    for _ in 0..60_000 {
        if network.replicas[1].standing(id(0)) == Some(Standing::Active) {
            break;
        }
        network.pass(1);
    }
    assert_eq!(network.replicas[0].id(), id(0));
    network.pass(5);
    network.isolate(0);
    let dots = network.edit(4);
    assert!(!network.is_acknowledged(4, &dots, Ack::Active, 3_000));
}
