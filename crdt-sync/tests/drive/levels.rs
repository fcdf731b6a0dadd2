//! Reads and edits that say what they rely on, at nodes that run.

use std::assert_matches;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_sync::consistency::{Guarantees, LevelError};
use crdt_sync::drive::blocking::{self, Service};
use crdt_sync::drive::{AckError, Data, Node, NodeError, ReadError, WriteError};
use crdt_sync::store::{Batch, Meta, Storage as _};
use crdt_sync::{Ack, Config, Durability, Level, MemoryStorage, Voters};

use super::{Names, config};

const SOON: Duration = Duration::from_millis(50);
const LONG: Duration = Duration::from_mins(1);

fn id(voter: u128) -> ReplicaId {
    ReplicaId::from_u128(voter)
}

pub(super) fn voter(number: u128) -> Node<Names> {
    voter_of(number)
}

/// One of three voters, with the store of an earlier run: its id is known to the others.
pub(super) fn voter_of<S: Data>(number: u128) -> Node<S> {
    let config = Config { voters: Some(Voters::new((1..=3).map(id)).unwrap()), ..config() };
    let mut store = MemoryStorage::new();
    let meta = Meta {
        scope: config.scope,
        replica: id(number),
        last: 0,
        time_hi: 0,
        clean: true,
        marker: 0,
        acked: Vec::new(),
        stable: DotSet::new(),
        former: None,
        lent: Vec::new(),
        unshown: Default::default(),
        openings: Vec::new(),
        heard: Vec::new(),
    };
    store.commit(&[Batch { meta: Some(meta), ..Batch::default() }]).unwrap();
    Node::open(store, config).unwrap()
}

pub(super) fn listen<S: Data>(node: &Node<S>) -> (Service, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    (blocking::listen(node, listener).unwrap(), address)
}

#[test]
fn a_client_finds_its_own_edits_at_the_next_node_or_hears_that_they_have_not_arrived() {
    let (here, there) = (super::node(), super::node());
    let mut session = here.session().unwrap();
    assert!(session.edit(SOON, |set| set.insert("mine")).wait().unwrap());
    let cookie = session.token().wait().unwrap().to_string();
    assert!(cookie.len() <= 55, "{cookie}");

    let mut session = there.resume(cookie.parse().unwrap()).unwrap();
    let read = session.read(Level::eventual(), SOON, |set| set.contains("mine")).wait();
    let Err(ReadError::NotYet { missing, retired: false, best }) = read else { panic!("{read:?}") };
    assert_eq!((missing, best.value), (here.received(), false));
    assert!(!best.achieved.guarantees.read_your_writes && best.achieved.guarantees != Guarantees::ALL);
    let refused = session.edit(SOON, |set| set.insert("after")).wait();
    assert_matches!(refused, Err(WriteError::NotYet { .. }));
    assert!(there.read(crdt_core::OrSet::is_empty));

    let (_listening, address) = listen(&here);
    let _connection = std::thread::scope(|scope| {
        let read = scope.spawn(|| session.read(Level::eventual(), LONG, |set| set.contains("mine")).wait().unwrap());
        let connection = blocking::connect(&there, address).unwrap();
        let answer = read.join().unwrap();
        assert!(answer.value && answer.achieved.guarantees == Guarantees::ALL);
        connection
    });
    assert_eq!(session.edit(SOON, |set| set.remove("mine")).wait().unwrap(), 1);
}

#[test]
fn a_client_that_moves_with_each_request_reads_nothing_stale() {
    let nodes = [super::node(), super::node()];
    let (_listening, address) = listen(&nodes[0]);
    let _connection = blocking::connect(&nodes[1], address).unwrap();
    let (mut token, mut stale) = (None, 0);
    for round in 0..60 {
        let (here, there) = (&nodes[round % 2], &nodes[(round + 1) % 2]);
        let mut session = token.take().map_or_else(|| here.session(), |token| here.resume(token)).unwrap();
        session.edit(LONG, |set| set.insert(round.to_string())).wait().unwrap();
        let cookie = session.token().wait().unwrap();
        stale += u32::from(!there.read(|set| set.contains(&round.to_string())));
        let mut session = there.resume(cookie).unwrap();
        let read = session.read(Level::eventual(), LONG, |set| set.len()).wait().unwrap();
        assert_eq!(read.value, round + 1);
        token = Some(session.token().wait().unwrap());
    }
    assert!(stale > 0, "a read without the token would have done as well");
}

#[test]
fn who_waits_for_something_hears_of_it_from_elsewhere_or_that_the_time_is_over() {
    let (here, there) = (super::node(), super::node());
    let find = |set: &Names| set.iter().next().cloned();
    assert_eq!(there.until(SOON, find).wait().unwrap(), None);
    let found = there.until(LONG, find);
    here.edit(|set| set.insert("at last")).wait().unwrap();
    let (_listening, address) = listen(&here);
    let _connection = blocking::connect(&there, address).unwrap();
    assert_eq!(found.wait().unwrap().as_deref(), Some("at last"));
}

#[test]
fn an_edit_is_acknowledged_by_most_voters_and_a_read_by_quorum_shows_it() {
    let (one, two) = (voter(1), voter(2));
    let alone = one.edit(|set| set.insert("paid")).acked(Ack::Majority, SOON).wait();
    let Err(AckError::Unknown { value: true, receipt }) = alone else { panic!("{alone:?}") };
    assert_eq!(receipt.by, [id(1)]);
    let read = two.read_at(Level::quorum(), SOON, |set| set.len()).wait();
    let Err(ReadError::NoMajority { heard, of: 2, best }) = read else { panic!("{read:?}") };
    assert_eq!((heard, best.value), (vec![id(2)], 0));
    let read = one.read_at(Level::committed(), SOON, |set| set.len()).wait();
    assert_matches!(&read, Err(ReadError::Unconfirmed { by, best }) if *by == [id(1)] && best.value == 1);

    let (_listening, address) = listen(&one);
    let _connection = blocking::connect(&two, address).unwrap();
    assert_eq!(one.acked(&receipt, Ack::Majority, LONG).wait().unwrap().by, [id(1), id(2)], "asked again");
    let (inserted, receipt) = one.edit(|set| set.insert("sent")).acked(Ack::Majority, LONG).wait().unwrap();
    assert!(inserted && receipt.by == [id(1), id(2)]);
    let read = two.read_at(Level::quorum().and(Level::committed()), LONG, |set| set.len()).wait().unwrap();
    assert_eq!((read.value, read.achieved.quorum.len(), read.achieved.committed), (2, 2, true));
}

#[test]
fn reads_that_poll_come_to_see_that_an_edit_is_committed() {
    let (one, two) = (voter(1), voter(2));
    let (_listening, address) = listen(&one);
    let _connection = blocking::connect(&two, address).unwrap();
    one.edit(|set| set.insert("paid")).wait().unwrap();
    let end = std::time::Instant::now() + LONG;
    while !one.read_at(Level::eventual(), SOON, |_| ()).wait().unwrap().achieved.committed {
        assert!(std::time::Instant::now() < end);
        std::thread::sleep(Duration::from_millis(2));
    }
}

#[test]
fn a_read_shows_at_once_what_is_here_and_later_what_the_others_have() {
    let (one, two) = (voter(1), voter(2));
    two.edit(|set| set.insert("there")).wait().unwrap();
    one.edit(|set| set.insert("here")).wait().unwrap();
    let (seen, reads) = std::sync::mpsc::channel();
    let (at_once, sure) = one.read_twice(Level::quorum(), LONG, move |set| {
        seen.send(set.contains("here")).unwrap();
        set.len()
    });
    assert_eq!((at_once.value, at_once.achieved.meets(&Level::quorum())), (1, false));
    let (_listening, address) = listen(&one);
    let _connection = blocking::connect(&two, address).unwrap();
    let sure = sure.wait().unwrap();
    assert_eq!((sure.value, sure.achieved.meets(&Level::quorum())), (2, true));
    assert_eq!(reads.try_iter().collect::<Vec<_>>(), [true, true], "two reads, and the second takes nothing back");
}

#[test]
fn a_read_of_a_bounded_age_says_how_old_it_is_and_a_weaker_level_takes_what_there_was() {
    let nodes = [1, 2, 3].map(voter);
    let (_listening, address) = listen(&nodes[0]);
    let connections = [1, 2].map(|at| blocking::connect(&nodes[at], address).unwrap());
    let likes = nodes[0].read_at(Level::bounded(LONG), LONG, |set| set.len()).wait().unwrap();
    assert!(likes.achieved.age.is_some_and(|age| age <= LONG), "{}", likes.achieved);

    drop(connections);
    std::thread::sleep(SOON);
    let chain = |levels: &[Level]| {
        let read = nodes[0].read_at(Level::bounded(SOON / 2), SOON, |set| set.len()).wait();
        assert_matches!(read, Err(ReadError::TooOld { by, .. }) if by != id(1));
        levels.iter().fold(read, |read, level| read.or_else(|missed| missed.accept(level)))
    };
    let fallback = chain(&[Level::quorum(), Level::bounded(LONG), Level::eventual()]).unwrap();
    assert!(fallback.achieved.age.is_some_and(|age| age > SOON / 2 && age < LONG), "{}", fallback.achieved);
    assert!(chain(&[Level::quorum()]).is_err());
}

#[test]
fn a_level_that_can_never_be_reached_is_refused_and_a_closed_node_keeps_nobody_waiting() {
    let node = super::node();
    let read = node.read_at(Level::quorum(), LONG, |set| set.len()).wait();
    assert_matches!(read, Err(ReadError::Level(LevelError::NoVoters)));
    let acked = node.edit(|set| set.insert("stands")).acked(Ack::All, LONG).wait();
    assert!(matches!(acked, Err(AckError::Level(LevelError::NoVoters))) && node.read(|set| set.len()) == 1);

    let voter = voter(1);
    let read = voter.read_at(Level::quorum(), LONG, |set| set.len());
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| read.wait());
        std::thread::sleep(SOON);
        voter.clone().close().wait().unwrap();
        let ended = waiting.join().unwrap();
        assert_matches!(ended, Err(ReadError::Node(NodeError::Closed)));
    });
}

#[test]
fn a_call_that_was_dropped_makes_room_for_the_next() {
    let mut config = config();
    config.limits.calls_max = 1;
    let node = Node::<Names>::open(MemoryStorage::new(), config).unwrap();
    (0..3).for_each(|_| drop(node.edit(|set| set.insert("milk")).acked(Ack::Peers(1), LONG)));
    let last = node.edit(|set| set.insert("tea")).acked(Ack::Peers(1), SOON).wait();
    assert_matches!(last, Err(AckError::Unknown { .. }));
}

#[test]
fn calls_at_a_node_without_a_disk_end_in_time() {
    let config = Config { durability: Durability::Memory, ..config() };
    let node = Node::<Names>::open(MemoryStorage::new(), config).unwrap();
    let unknown = node.edit(|set| set.insert("milk")).acked(Ack::Peers(1), SOON).wait();
    assert_matches!(unknown, Err(AckError::Unknown { .. }));
    assert_eq!(node.read_at(Level::eventual(), SOON, |set| set.len()).wait().unwrap().value, 1);
}

#[test]
fn a_read_that_has_nothing_to_wait_for_still_goes_into_the_token() {
    let (here, there) = (super::node(), super::node());
    here.edit(|set| set.insert("seen")).wait().unwrap();
    let mut session = here.session().unwrap();
    assert_eq!(session.read(Level::eventual(), LONG, |set| set.len()).wait().unwrap().value, 1);
    let mut session = there.resume(session.token().wait().unwrap()).unwrap();
    let read = session.read(Level::eventual(), SOON, |set| set.len()).wait();
    assert_matches!(read, Err(ReadError::NotYet { .. }));
}

/// Each of these calls waited for ever, whatever time it was given.
#[test]
fn calls_show_nothing_and_end_while_the_disk_hangs_and_work_again_afterwards() {
    let mut config = config();
    config.timing.store_stalled_after = Duration::from_secs(1);
    let node = Node::<Names>::open(MemoryStorage::new(), config).unwrap();
    let (go_on, hangs) = std::sync::mpsc::channel::<()>();
    node.with_store(move |_| _ = hangs.recv());
    let mut session = node.session().unwrap();

    let plain = node.edit(|set| set.insert("milk"));
    let acked = node.edit(|_| ()).acked(Ack::Peers(1), SOON).wait();
    assert_matches!(plain.wait(), Err(NodeError::StoreStalled));
    assert!(!node.spread(1, SOON).wait());
    assert_matches!(acked, Err(AckError::Node(NodeError::StoreStalled)));
    let read = session.read(Level::eventual(), SOON, |set| set.len()).wait();
    assert_matches!(read, Err(ReadError::Node(NodeError::StoreStalled)));
    let found = node.until(SOON, |set| set.iter().next().cloned()).wait();
    assert_matches!(found, Err(ReadError::Node(NodeError::StoreStalled)));
    let edited = session.edit(SOON, |set| set.insert("tea")).wait();
    assert_matches!(edited, Err(WriteError::Node(NodeError::Refused(crdt_sync::sans_io::EditError::Busy))));
    assert_matches!(session.token().wait(), Err(NodeError::StoreStalled));
    assert_eq!((node.health().edits, node.health().is_well()), (Err(crdt_sync::sans_io::EditError::Busy), false));

    drop(go_on);
    super::soon(|| node.read_at(Level::eventual(), SOON, |_| ()).wait().is_ok());
    assert!(session.edit(LONG, |set| set.insert("rice")).wait().unwrap());
    assert_eq!(session.read(Level::eventual(), LONG, |set| set.len()).wait().unwrap().value, 2);
    assert!(node.health().is_well());

    let closed = node.clone();
    node.close().wait().unwrap();
    assert!(!closed.health().is_well());
}
