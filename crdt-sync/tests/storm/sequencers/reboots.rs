//! The promises of `docs/concepts/guarantees.md` on each source of order, while computers restart. A restart loses the memos, so it changes
//! the id under which a replica writes.

mod site;

use std::assert_matches;
use std::collections::BTreeSet;
use std::time::Duration;

use crdt_core::types::Red;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::{Causal, Counter, OrSet};
use crdt_sync::drive::{CommitError, Leases, Node};
use crdt_sync::{Level, Token};

use self::site::{Client, Order, Site};
use super::soon;
use crate::PATIENCE;

crdt_core::fields! {
    struct Office { notes: OrSet<u64>, count: Counter, seats: BoundedCounter, names: Red<OrSet<u64>>, jobs: Red<Leases> }
}

const SEATS: u64 = 100;

#[test]
fn with_voters() {
    run(Order::Voters);
}

#[test]
fn with_one_relay() {
    run(Order::Relay);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn with_relays_on_postgres() {
    run(Order::RelaysOnPostgres);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn with_a_sequencer() {
    run(Order::Sequencer);
}

/// What was answered so far.
#[derive(Default)]
struct Answers {
    edits: u64,
    rounds: u64,
    fence: u64,
    token: Option<Token>,
}

fn run(order: Order) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _inside = runtime.enter();
    let (mut site, mut answers) = (Site::start(order), Answers::default());
    let [mut ada, mut ben] = [0, 1].map(|number| site.client(number));
    ada.node.try_edit(|office| office.seats().mint(SEATS)).unwrap().wait().unwrap();
    // How often the servers restart, and how often Ada's computer does while it is offline.
    for (of_servers, of_ada) in [(0, 0), (1, 0), (0, 1), (2, 20)] {
        println!("{order:?}: {of_servers} restarts of the servers, {of_ada} of a client");
        [&mut ada, &mut ben].into_iter().for_each(Client::disconnect);
        ada = edit_offline(&site, ada, of_ada, &mut answers);
        (0..of_servers).for_each(|_| site.reboot());
        let _strangers = site.bother();
        [&mut ada, &mut ben].into_iter().for_each(|client| site.connect(client));
        edits_spread(&ada.node, &ben.node, &answers);
        commits_keep_their_order(&[&ada.node, &ben.node], &mut answers);
        rights_stay(&ada.node, &ben.node, &answers);
        soon(|| ada.node.read_causal(Causal::encode) == ben.node.read_causal(Causal::encode));
        assert!(ada.node.spread(1, PATIENCE).wait());
    }
    let ada = site.reboot_client(ada).node;
    assert_eq!((ada.health().unshared, ada.spread(1, Duration::ZERO).wait()), (0, true), "confirmations are kept");
}

/// Each edit adds a note, and removes the one before the last. So a state with an edit but not its causes looks different.
fn edits_in(office: &Office) -> u64 {
    let count = u64::try_from(office.count().value()).unwrap();
    assert_eq!(office.notes().iter().copied().collect::<BTreeSet<_>>(), (count.saturating_sub(2)..count).collect());
    count
}

/// Durable, and known to be on this disk alone.
fn edit_offline(site: &Site, mut ada: Client, reboots: u32, answers: &mut Answers) -> Client {
    for round in 0..reboots.max(1) {
        let (before, number) = (ada.node.health().unshared, answers.edits);
        let mut session = ada.node.session().unwrap();
        let edited = session.edit(PATIENCE, |office| {
            office.notes().remove(&number.wrapping_sub(2));
            office.notes().insert(number);
            office.count().add(1);
        });
        edited.wait().unwrap();
        (answers.edits, answers.token) = (number + 1, Some(session.token().wait().unwrap()));
        drop(session);
        let (id, unshared) = (ada.node.id(), ada.node.health().unshared);
        if round < reboots {
            ada = site.reboot_client(ada);
            assert_ne!(ada.node.id(), id, "the memo is gone");
        }
        assert_eq!(ada.node.read(edits_in), answers.edits);
        assert!(unshared > before && ada.node.health().unshared == unshared, "{unshared}: {:?}", ada.node.health());
        assert!(round >= reboots || ada.node.behind() >= unshared);
        assert!(!ada.node.spread(1, Duration::ZERO).wait());
    }
    ada
}

/// Causal and convergent: nothing is lost, applied twice, or brought back.
fn edits_spread(ada: &Node<Office>, ben: &Node<Office>, answers: &Answers) {
    let spread = ada.spread(1, PATIENCE);
    let mut session = ben.resume(answers.token.clone().unwrap()).unwrap();
    assert_eq!(session.read(Level::eventual(), PATIENCE, edits_in).wait().unwrap().value, answers.edits);
    assert!(spread.wait());
    soon(|| ada.health().unshared == 0);
}

fn commits_keep_their_order(nodes: &[&Node<Office>; 2], answers: &mut Answers) {
    let claim = |node: &Node<Office>, name: u64| {
        node.commit(PATIENCE, |office| office.names().insert(name).ok_or("taken")).wait()
    };
    claim(nodes[0], answers.rounds).unwrap();
    answers.rounds += 1;
    let names = nodes[1].read_at(Level::linearizable(), PATIENCE, |office| office.names().len() as u64).wait();
    assert_eq!(names.unwrap().value, answers.rounds);
    assert_matches!(claim(nodes[1], 0), Err(CommitError::Refused("taken")));
    for node in nodes {
        let lease = node.lease(|office| office.jobs(), "mail", PATIENCE, PATIENCE).wait().unwrap();
        assert!(lease.fence() > answers.fence, "the fence {} follows {}", lease.fence(), answers.fence);
        answers.fence = lease.fence();
        lease.give_back(PATIENCE).wait().unwrap();
    }
}

/// All seats lie with the id that Ada had at first.
fn rights_stay(ada: &Node<Office>, ben: &Node<Office>, answers: &Answers) {
    for node in [ada, ben] {
        node.rights(|office| Some(office.seats()), 1, PATIENCE).wait().unwrap();
        node.try_edit(|office| office.seats().spend(1)).unwrap().wait().unwrap();
    }
    let id = ada.id();
    assert_eq!(ada.read(|office| office.seats().available(id)), SEATS - 2 * answers.rounds);
}
