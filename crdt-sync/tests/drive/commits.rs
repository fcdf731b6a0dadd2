//! Commits at nodes that run, over real sockets.

use std::assert_matches;
use std::mem::DropGuard;
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

use crdt_sync::drive::{CommitError, Data, Node, NodeError, blocking};
use crdt_sync::sans_io::EditError;
use crdt_sync::{Health, Level};

use super::Names;
use super::levels::{listen, voter_of};

const SOON: Duration = Duration::from_millis(200);
const LONG: Duration = Duration::from_mins(1);

type Services = Vec<blocking::Service>;

fn voters() -> (Vec<Node<Names>>, Services, Services) {
    voters_of()
}

/// Three voters, each linked with the others. Those that listen, and the links.
pub(super) fn voters_of<S: Data>() -> (Vec<Node<S>>, Services, Services) {
    let nodes: Vec<Node<S>> = (1..=3).map(voter_of).collect();
    let (first, one) = listen(&nodes[0]);
    let (second, two) = listen(&nodes[1]);
    let links = [(1, one), (2, one), (2, two)].map(|(at, address)| blocking::connect(&nodes[at], address).unwrap());
    super::soon(|| nodes.iter().all(|node| node.health().is_well()));
    (nodes, vec![first, second], links.into())
}

fn claim(node: &Node<Names>, name: &str, within: Duration) -> Result<(), CommitError<&'static str>> {
    node.commit(within, |names| if names.insert(name) { Ok(()) } else { Err("taken") }).wait()
}

#[test]
fn a_name_that_all_want_at_once_has_one_owner() {
    let (nodes, _services, _links) = voters();
    let start = Instant::now();
    for round in 0..5 {
        let name = format!("name {round}");
        let claims: Vec<_> = std::thread::scope(|scope| {
            let name = &name;
            let claims = nodes.iter().chain(&nodes).map(|node| scope.spawn(move || claim(node, name, LONG)));
            let claims: Vec<_> = claims.collect();
            claims.into_iter().map(|claim| claim.join().unwrap()).collect()
        });
        let owners = claims.iter().filter(|claim| claim.is_ok()).count();
        let taken = claims.iter().filter(|claim| matches!(claim, Err(CommitError::Refused("taken")))).count();
        assert_eq!((owners, taken), (1, 5), "{claims:?}");
    }
    println!("5 names wanted by 6 each: {:?}", start.elapsed());
    for node in &nodes {
        let read = node.read_at(Level::linearizable(), LONG, |names| names.len()).wait().unwrap();
        assert!(read.value == 5 && read.achieved.linearizable, "{}", read.achieved);
    }
}

/// A closure that changes nothing runs again after the node has caught up. Its first result is dropped in between.
#[test]
fn the_result_of_an_earlier_run_may_call_the_node_when_it_is_dropped() {
    let ((nodes, _services, _links), mut runs) = (voters(), 0);
    let commit = nodes[0].commit(LONG, |_| {
        runs += 1;
        Ok::<_, ()>(DropGuard::new(&nodes[0], |node| node.read(|_| ())))
    });
    assert!(commit.wait().is_ok());
    assert_eq!(runs, 2);
}

#[test]
fn a_commit_that_was_unknown_is_in_the_token_once_its_outcome_is_known() {
    let (nodes, _services, _links) = voters();
    claim(&nodes[2], "ada", LONG).unwrap();
    let mut session = nodes[2].session().unwrap();
    // The two other voters stand still while they are read.
    let stand_still = std::sync::Barrier::new(3);
    let unknown = std::thread::scope(|scope| {
        for node in &nodes[..2] {
            scope.spawn(|| node.read(|_| [stand_still.wait(), stand_still.wait()]));
        }
        stand_still.wait();
        let unknown = session.commit(10 * SOON, |names| Ok::<_, ()>(names.insert("ben"))).wait();
        stand_still.wait();
        unknown
    });
    let Err(CommitError::Unknown { call }) = unknown else { panic!("{unknown:?}") };
    assert!(session.outcome(call, LONG).wait().unwrap());
    let token = session.token().wait().unwrap();
    assert_eq!(token.writes().highest(), 2, "{token:?}");
}

#[test]
fn a_minority_says_so_in_time_and_edits_go_on() {
    let (nodes, services, links) = voters();
    claim(&nodes[2], "ada", LONG).unwrap();
    drop((services, links));
    super::soon(|| !nodes.iter().any(|node| node.health().is_well()));
    let start = Instant::now();
    assert_matches!(claim(&nodes[2], "ben", SOON), Err(CommitError::NoMajority));
    // Whether the name is still taken is a question, too.
    assert_matches!(claim(&nodes[2], "ada", SOON), Err(CommitError::NoMajority));
    assert!(start.elapsed() < LONG, "{:?}", start.elapsed());
    nodes[2].edit(|names| names.insert("offline")).wait().unwrap();
    assert!(nodes[2].read(|names| names.contains("offline") && !names.contains("ben")));

    let (_listening, address) = listen(&nodes[0]);
    let _link = blocking::connect(&nodes[2], address).unwrap();
    claim(&nodes[2], "ben", LONG).unwrap();
    assert_matches!(claim(&nodes[0], "ben", LONG), Err(CommitError::Refused("taken")));
    let Health { edits, .. } = nodes[1].health();
    assert_eq!(edits, Ok(()));
}

#[test]
fn a_client_finds_its_commit_at_the_next_node() {
    let (nodes, _services, _links) = voters();
    let mut session = nodes[2].session().unwrap();
    session.commit(LONG, |names| Ok::<_, &str>(names.insert("mine"))).wait().unwrap();
    let token = session.token().wait().unwrap();
    assert!(token.to_string().len() <= 55, "{token}");
    let mut session = nodes[1].resume(token).unwrap();
    assert!(session.read(Level::sequential(), LONG, |names| names.contains("mine")).wait().unwrap().value);
}

/// It kept its turn for ever.
#[test]
fn a_commit_that_is_neither_awaited_nor_dropped_holds_others_up_for_its_time_only() {
    let (nodes, _services, _links) = voters();
    let commit = || Box::pin(nodes[0].commit(SOON, |names| Ok::<_, &str>(names.insert("forgotten"))));
    // A quick one is over within its first poll.
    let mut forgotten = commit();
    while forgotten.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready() {
        forgotten = commit();
    }
    claim(&nodes[0], "ada", LONG).unwrap();
}

#[test]
fn without_voters_there_is_no_order() {
    let refused = claim(&super::node(), "ada", LONG);
    assert_matches!(refused, Err(CommitError::Node(NodeError::Refused(EditError::NoOrder))));
}
