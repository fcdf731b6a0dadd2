//! One call changes the voters of nodes that run.

use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::drive::{ChangeError, blocking};
use crdt_sync::{Ack, Level, SealError, Voters};

use super::levels::{listen, voter, voter_of};
use super::relay::Board;

const LONG: Duration = Duration::from_secs(60);

fn set(numbers: [u128; 3]) -> Voters {
    Voters::new(numbers.map(ReplicaId::from_u128)).unwrap()
}

#[test]
fn of_two_operators_one_replaces_the_dead_voter_and_the_other_is_told() {
    let nodes = [1, 2, 4, 5].map(voter_of::<Board>);
    let doors = nodes.each_ref().map(listen);
    let pairs = (0..4).flat_map(|a| (0..a).map(move |b| (a, b)));
    let _links: Vec<_> = pairs.map(|(a, b)| blocking::connect(&nodes[a], doors[b].1).unwrap()).collect();
    nodes[0].edit(|board| board.notes().entry("old").write("kept")).acked(Ack::Majority, LONG).wait().unwrap();
    let (old, wishes) = (set([1, 2, 3]), [set([1, 2, 4]), set([1, 2, 5])]);

    let mistyped = nodes[0].change_voters(&old, &set([1, 2, 9]), Duration::from_secs(2)).wait();
    assert!(matches!(mistyped, Err(ChangeError::NotBegun(SealError::NotLinked(_)))), "{mistyped:?}");

    let calls = [0, 1].map(|at| nodes[at].change_voters(&old, &wishes[at], LONG));
    let ends = calls.map(|call| std::thread::spawn(|| call.wait())).map(|thread| thread.join().unwrap());
    let won = ends.iter().position(Result::is_ok).unwrap_or_else(|| panic!("{ends:?}"));
    assert!(matches!(&ends[1 - won], Err(ChangeError::OtherVoters(voters)) if *voters == wishes[won]), "{ends:?}");

    nodes[0].clone().close().wait().unwrap();
    let new = &nodes[2 + won];
    new.change_voters(&old, &wishes[won], LONG).wait().unwrap();
    assert_eq!(new.electorate().unwrap().revision, 2, "a repeated call changes nothing");
    assert_eq!(new.read_at(Level::quorum(), LONG, |board| board.notes().len()).wait().unwrap().value, 1);
}

#[test]
fn a_bare_set_has_no_room_for_voters() {
    let (one, other) = (voter(1), voter(2));
    let (_door, address) = listen(&one);
    let _link = blocking::connect(&other, address).unwrap();
    let refused = one.change_voters(&set([1, 2, 3]), &set([1, 2, 2]), LONG).wait();
    assert!(matches!(refused, Err(ChangeError::NotBegun(SealError::NotARecord))), "{refused:?}");
}
