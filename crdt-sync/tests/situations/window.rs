//! A replica whose own edits may run ahead of the others by so many and no further.

use crdt_core::ReplicaId;
use crdt_sync::sans_io::EditError;
use crdt_sync::{Config, Event, Voters};

use crate::net::Net;

const WINDOW: u64 = 3;

/// What becomes of an edit.
fn put(net: &mut Net, at: usize, tag: &str) -> Result<(), EditError> {
    let now = net.now();
    let edited = net.replicas[at].0.edit(now, |shop| shop.tags().insert(tag));
    net.drain();
    edited.map(|_| ())
}

fn put_as_many(net: &mut Net, at: usize, tag: &str) -> Result<(), EditError> {
    (0..WINDOW).try_for_each(|number| put(net, at, &format!("{tag} {number}")))
}

const FULL: Result<(), EditError> = Err(EditError::WindowFull { unacked: WINDOW });

#[test]
fn a_voter_stops_to_write_while_no_majority_has_its_edits() {
    let voters = Voters::new((1..=3).map(ReplicaId::from_u128)).unwrap();
    let mut net = Net::with(3, |_, config| Config { voters: Some(voters.clone()), window: Some(WINDOW), ..config });
    assert_eq!(put_as_many(&mut net, 0, "alone"), Ok(()));
    let (now, before) = (net.now(), net.replicas[0].0.state().encode());
    assert_eq!(put(&mut net, 0, "one too many"), FULL);
    let tried = net.replicas[0].0.try_edit(now, |shop| Ok::<_, ()>(shop.tags().insert("one too many")));
    assert_eq!(tried.map(|_| ()), FULL);
    assert!(net.replicas[0].0.state().encode() == before && !net.replicas[0].0.health(now).is_well());

    // Two of three are enough, and only what is on their disks counts.
    net.link(0, 1);
    net.pass(15_000);
    assert_eq!(put_as_many(&mut net, 0, "with another"), Ok(()));
    net.pass(1_000);
    net.stuck[1] = true;
    assert_eq!(put_as_many(&mut net, 0, "not on its disk"), Ok(()));
    net.pass(1_000);
    assert_eq!(put(&mut net, 0, "one too many"), FULL);
    assert!(net.replicas[0].0.health(net.now()).edits.is_err());
}

#[test]
fn without_voters_the_slowest_active_replica_counts() {
    let mut net = Net::with(3, |_, config| Config { window: Some(WINDOW), ..config });
    (0..3).for_each(|round| assert_eq!(put_as_many(&mut net, 0, &format!("alone {round}")), Ok(())));
    (1..3).for_each(|at| net.link(0, at));
    net.pass(15_000);
    assert_eq!(put_as_many(&mut net, 0, "all there"), Ok(()));
    net.pass(1_000);
    net.cut(0, 2);
    assert_eq!(put_as_many(&mut net, 0, "one away"), Ok(()));
    net.pass(1_000);
    assert_eq!(put(&mut net, 0, "one too many"), FULL);
    net.link(0, 2);
    net.pass(15_000);
    assert_eq!(put(&mut net, 0, "all there again"), Ok(()));
}

/// Nobody asked the voters, so the window stayed full for ever.
#[test]
fn voters_behind_a_home_move_the_window() {
    let (home, writer, voters) = (3, 4, Voters::new((1..=3).map(ReplicaId::from_u128)).ok());
    let mut net = Net::with(5, |_, config| Config { voters: voters.clone(), window: Some(WINDOW), ..config });
    [0, 1, writer].into_iter().for_each(|other| net.link(other, home));
    let link = net.link_to(writer, home);
    net.replicas[writer].0.set_home(link);
    for round in 0..5 {
        assert_eq!(put_as_many(&mut net, writer, &format!("round {round}")), Ok(()));
        net.pass(50);
    }
    net.cut(1, home);
    assert_eq!(put_as_many(&mut net, writer, "at one voter"), Ok(()));
    net.pass(100_000);
    assert_eq!(put(&mut net, writer, "one too many"), FULL);
    net.link(2, home);
    net.pass(1_000);
    assert!(net.replicas[writer].0.health(net.now()).edits.is_ok());

    net.heard[writer].clear();
    net.pass(100_000);
    assert!(net.heard[writer].iter().all(|frame| frame[1] != 26), "there is nothing to ask");
    assert!(!net.events[writer].iter().any(|event| matches!(event, Event::Answered { .. })), "nobody has called");
}
