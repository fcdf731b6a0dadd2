//! Calls go straight to those who answer them, so they take a few round trips in a group of any size.

use std::assert_matches;
use std::time::Duration;

use crdt_sync::sans_io::Outcome;
use crdt_sync::{Ack, Config, Level, Voters};

use super::network::{Network, id};

const MEMBERS: usize = 16;
/// Far less than the interval of announcements or of reports.
const QUICK_MS: u64 = 25;

fn with_voters(config: &mut Config) {
    config.voters = Voters::new((0..3).map(id)).ok();
}

#[test]
fn acknowledgements_of_each_kind_come_at_once() {
    let mut network = Network::mesh(MEMBERS, with_voters);
    for at in 0..MEMBERS {
        for ack in [Ack::Active, Ack::Majority, Ack::All, Ack::Peers(MEMBERS - 1), Ack::Active] {
            let dots = network.edit(at);
            assert!(network.is_acknowledged(at, &dots, ack, QUICK_MS), "{ack:?} at {at}");
        }
    }
}

#[test]
fn the_voters_confirm_an_edit_in_one_round_trip() {
    let mut network = Network::mesh(MEMBERS, with_voters);
    for at in 3..MEMBERS {
        let dots = network.edit(at);
        let start = network.now().steady;
        assert!(network.is_acknowledged(at, &dots, Ack::All, QUICK_MS));
        assert_eq!(network.now().steady - start, Duration::from_millis(2), "at {at}");
        network.pass(50);
    }
}

#[test]
fn quorum_reads_and_commits_work_at_each_member() {
    let mut network = Network::mesh(MEMBERS, with_voters);
    for at in 0..MEMBERS {
        let outcome = network.call(at, 200, |replica, by, now| {
            let proposed = replica.propose(now, by, |data| Ok::<_, ()>(data.names().insert(at.to_string())));
            proposed.unwrap().unwrap().1.unwrap()
        });
        assert_matches!(outcome, Outcome::Committed(_));

        let reader = (at + 7) % MEMBERS;
        for level in [Level::quorum(), Level::linearizable()] {
            let outcome =
                network.call(reader, QUICK_MS, |replica, by, now| replica.ask(&level, None, by, now).unwrap());
            assert_matches!(outcome, Outcome::Here(_));
        }
        assert_eq!(network.replicas[reader].state().names().len(), at + 1);
        network.pass(20);
    }
}

#[test]
fn the_edit_of_any_member_is_stable_everywhere_within_a_second() {
    let mut network = Network::mesh(MEMBERS, |_| ());
    for at in 0..MEMBERS {
        let dots = network.edit(at);
        network.within(1_000, |network| network.is_stable_everywhere(&dots));
    }
}

#[test]
fn a_small_window_allows_a_hundred_edits_a_second() {
    for adapt in [|_: &mut Config| (), with_voters] {
        let mut network = Network::mesh(MEMBERS, |config| {
            adapt(config);
            config.window = Some(6);
        });
        for _ in 0..100 {
            network.edit(MEMBERS - 1);
            network.pass(10);
        }
    }
}

#[test]
fn rights_come_from_a_member_that_is_no_neighbour() {
    let mut network = Network::mesh(MEMBERS, |_| ());
    network.input(0, |replica, now| replica.edit(now, |data| data.seats().mint(100))).unwrap().0.unwrap();
    network.pass(100);
    for at in 1..MEMBERS {
        let outcome =
            network.call(at, QUICK_MS, |replica, by, now| replica.gather_rights(1, by, now, |data| Some(data.seats())));
        assert_matches!(outcome, Outcome::Rights { here: 1.., .. }, "{outcome:?} at {at}");
    }
}
