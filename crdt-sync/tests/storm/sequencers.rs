//! The same tests for each source of order: slots, etcd and PostgreSQL. `cargo xtask engine sequencers` runs those that need a server.

mod conformance;
mod database;
mod failover;
#[cfg(feature = "sequencer-postgres-tls")]
mod hosted;
mod losses;
mod memory;
mod pace;
#[cfg(feature = "relay")]
mod reboots;
mod storm;
mod tricks;

use std::assert_matches;
use std::net::TcpListener;
use std::time::{Duration, Instant};

use crdt_sync::drive::{ChangeError, CommitError, Node, ReadError, blocking};
use crdt_sync::{Config, Level, MemoryStorage, ScopeId, Voters};

use self::database::{Database, Kind};
pub(crate) use self::storm::open_server;
use self::tricks::{Tricks, Tricky};
use crate::PATIENCE;
use crate::shop::Shop;

/// The time of a call that is meant to fail.
const SOON: Duration = Duration::from_millis(300);

/// Makes another client of one sequencer.
type Connect<'a> = &'a dyn Fn() -> Tricky;

#[test]
fn slots_conform() {
    conformance::run(None);
}

#[test]
fn a_sequencer_in_memory_conforms() {
    let memory = memory::Memory::default();
    conform(&|| Tricky::new(memory.clone()));
}

#[test]
fn a_node_that_commits_without_a_break_lets_a_slower_one_in() {
    let memory = memory::Memory::default();
    let [busy, slower] = [30, 45].map(|ms| {
        let (node, tricks) = lone("race", &|| Tricky::new(memory.clone()));
        tricks.set(tricks::Line::Slow(Duration::from_millis(ms)));
        node
    });
    book(&busy, 1, PATIENCE).unwrap();
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| book(&slower, 0, PATIENCE).unwrap());
        for number in (2..).take_while(|_| !waiting.is_finished()) {
            assert!(number < 300, "the slower node starves");
            book(&busy, number, PATIENCE).unwrap();
        }
    });
}

#[test]
fn a_damaged_entry_does_not_stop_a_node_that_has_its_commit() {
    let memory = memory::Memory::default();
    let connect = || Tricky::new(memory.clone());
    let [(writer, _), (node, tricks)] = [(); 2].map(|()| lone("damaged", &connect));
    // It will read the entry twice: to settle this commit, and to pack the causes of the next one.
    let call = losses::lose(&node, &tricks, tricks::Line::LosesRequest, 1);
    book(&writer, 2, PATIENCE).unwrap();
    memory.damage(ScopeId::named("damaged"));
    node.import(&writer.export_all().unwrap().wait().unwrap()).unwrap().wait().unwrap();
    tricks.set(tricks::Line::Well);
    node.edit(|shop| shop.set().insert(7_u64)).wait().unwrap();
    book(&node, 3, PATIENCE).unwrap();
    assert!(!matches!(node.outcome(call, SOON).wait(), Ok(true)));
    assert_eq!((ledger(&writer), writer.read(|shop| shop.set().len())), (vec![2, 3], 1));
}

#[test]
fn what_needs_voters_is_refused_at_once() {
    let (node, _) = lone("refused", &|| Tricky::new(memory::Memory::default()));
    for level in [Level::quorum(), Level::linearizable().and(Level::committed())] {
        assert_matches!(node.read_at(level, PATIENCE, |_| ()).wait(), Err(ReadError::Level(_)));
    }
    let voters = Voters::new([node.id()]).unwrap();
    assert_matches!(node.change_voters(&voters, &voters, PATIENCE).wait(), Err(ChangeError::Sequenced));
}

#[test]
#[ignore = "needs etcd"]
fn etcd_conforms() {
    let mut etcd = Database::start(Kind::Etcd);
    conform(&|| database::connect(&etcd.address));
    losses::the_server_is_killed(&mut etcd);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn postgres_conforms() {
    let mut postgres = Database::start(Kind::Postgres);
    conform(&|| database::connect(&postgres.address));
    losses::the_server_is_killed(&mut postgres);
}

fn conform(connect: Connect<'_>) {
    conformance::compare_and_append(connect);
    conformance::run(Some(connect));
    losses::run(connect);
}

/// A new node without links and without voters.
fn lone(scope: &str, connect: Connect<'_>) -> (Node<Shop>, Tricks) {
    let (sequencer, config) = (connect(), Config::new(ScopeId::named(scope)));
    let tricks = sequencer.tricks.clone();
    (Node::open_with_sequencer(MemoryStorage::new(), config, sequencer).unwrap(), tricks)
}

fn link(one: &Node<Shop>, other: &Node<Shop>) -> [blocking::Service; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    [blocking::connect(other, listener.local_addr().unwrap()).unwrap(), blocking::listen(one, listener).unwrap()]
}

/// Puts a number into the ledger. A commit that runs again after it has taken effect is refused.
fn book(node: &Node<Shop>, number: u64, within: Duration) -> Result<(), CommitError<()>> {
    node.commit(within, |shop| shop.ledger().insert(number).ok_or(())).wait()
}

/// Reads the ledger linearizably.
fn ledger(node: &Node<Shop>) -> Vec<u64> {
    let read = node.read_at(Level::linearizable(), PATIENCE, crate::shop::contents).wait().unwrap();
    assert!(read.achieved.meets(&Level::linearizable()));
    read.value.ledger.into_iter().collect()
}

#[track_caller]
fn soon(mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < PATIENCE, "it has not happened");
        std::thread::sleep(Duration::from_millis(10));
    }
}
