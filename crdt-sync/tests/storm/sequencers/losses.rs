//! What only a sequencer can lose: answers, entries, and the nodes that had the causes of a commit.

use std::assert_matches;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::drive::sequencer::{Sequencer as _, SequencerError};
use crdt_sync::drive::{CommitError, Node, ReadError};
use crdt_sync::internal::sim::Chance;
use crdt_sync::sans_io::{Call, Now, Replica};
use crdt_sync::store::Storage as _;
use crdt_sync::{Config, Level, MemoryStorage, ScopeId};

use super::database::{self, Database};
use super::tricks::{Line, Tricks};
use super::{Connect, SOON, book, ledger, link, lone, soon};
use crate::PATIENCE;
use crate::shop::{self, Shop};

pub(super) fn run(connect: Connect<'_>) {
    a_lost_answer_is_settled_by_reading_the_slot(connect);
    a_commit_outlives_the_only_node_that_had_its_causes(connect);
    causes_that_fit_no_entry_wait_for_a_second_copy(connect);
    entries_are_trimmed_once_the_peers_have_them(connect);
    a_wrong_log_is_reported_and_not_used(connect);
    a_store_that_was_put_back_finds_its_lost_edits_in_the_log(connect);
}

/// The lost edit and the new one took the same dot, and the node did not look at the causes of a commit that it seemed to have.
fn a_store_that_was_put_back_finds_its_lost_edits_in_the_log(connect: Connect<'_>) {
    let config = || Config::new(ScopeId::named("put back"));
    let edited = |mut store: MemoryStorage, number: u64| {
        let (fresh, now) = (ReplicaId::from_u128(number.into()), Now::default());
        let mut replica = Replica::<Shop>::open(store.load().unwrap(), config(), fresh, [0; 32], now).unwrap();
        replica.edit(now, |shop| shop.set().insert(number)).unwrap();
        replica.close(now);
        std::iter::from_fn(|| replica.poll_persist()).for_each(|persist| store.commit(&[persist.batch]).unwrap());
        store
    };
    let image = edited(MemoryStorage::new(), 1);
    for number in [2, 3] {
        let node = Node::open_with_sequencer(edited(image.clone(), number), config(), connect()).unwrap();
        book(&node, number, PATIENCE).unwrap();
        let (reader, _) = lone("put back", connect);
        soon(|| reader.read(|shop| shop.set().len()) == number as usize);
    }
}

fn trouble(node: &Node<Shop>) -> Option<SequencerError> {
    node.health().sequencer.unwrap().err()
}

pub(super) fn lose(node: &Node<Shop>, tricks: &Tricks, line: Line, number: u64) -> Call {
    ledger(node);
    tricks.set(line);
    // On a slow machine, the time may be over before the commit is sent.
    let mut tries = (1..20).map(|times| book(node, number, times * Duration::from_millis(100)));
    let failed = tries.find(|booked| !matches!(booked, Err(CommitError::NoMajority)));
    let Some(Err(CommitError::Unknown { call })) = failed else { panic!("{failed:?}") };
    soon(|| tricks.get() == Line::Cut);
    call
}

fn a_lost_answer_is_settled_by_reading_the_slot(connect: Connect<'_>) {
    let ((node, tricks), (rival, _)) = (lone("lost", connect), lone("lost", connect));
    for (number, line, is_repaired) in [
        (1, Line::LosesAnswer, false),
        (2, Line::LosesRequest, false),
        (3, Line::LosesAnswer, true),
        (4, Line::LosesRequest, true),
    ] {
        let call = lose(&node, &tricks, line, number);
        book(&rival, 10 + number, PATIENCE).unwrap();
        if is_repaired {
            // A whole state does not say whose record had the slot.
            node.import(&rival.export_all().unwrap().wait().unwrap()).unwrap().wait().unwrap();
        }
        tricks.set(Line::Well);
        assert_eq!(node.outcome(call, PATIENCE).wait().unwrap(), line == Line::LosesAnswer, "commit {number}");
    }
    let call = lose(&node, &tricks, Line::LosesRequest, 5);
    tricks.set(Line::Well);
    assert!(node.outcome(call, PATIENCE).wait().unwrap(), "nobody else wanted the slot");
    assert_eq!(ledger(&rival), [1, 3, 5, 11, 12, 13, 14]);
}

fn a_commit_outlives_the_only_node_that_had_its_causes(connect: Connect<'_>) {
    let mut chance = Chance::new(1);
    for (number, edits) in [(0, 1_000), (1, 1), (2, 1)] {
        let (node, _) = lone("orphans", connect);
        drop(node.edit(|shop| (0..edits).for_each(|_| _ = shop.set().insert(chance.draw()))));
        book(&node, number, PATIENCE).unwrap();
    }
    // It asks for nothing, and finds the commits all the same.
    let (heir, _) = lone("orphans", connect);
    soon(|| heir.read(|shop| (shop.ledger().len(), shop.set().len())) == (3, 1_002));
    book(&heir, 3, PATIENCE).unwrap();
    let sizes: Vec<_> =
        connect().read(ScopeId::named("orphans"), 0, 9, PATIENCE).unwrap().entries.iter().map(Vec::len).collect();
    assert_matches!(sizes[..], [8_000..20_000, ..600, ..600, ..200], "each edit is carried once: {sizes:?}");
}

fn causes_that_fit_no_entry_wait_for_a_second_copy(connect: Connect<'_>) {
    let [node, peer, stranger] = [(); 3].map(|()| lone("large", connect).0);
    for number in 0..12 {
        node.edit(|shop| shop.notes().insert(vec![number; 50_000])).wait().unwrap();
    }
    soon(|| {
        assert_matches!(book(&node, 1, SOON), Err(CommitError::NoMajority));
        trouble(&node) == Some(SequencerError::CausesUnshared)
    });
    let linked = link(&node, &peer);
    book(&node, 2, PATIENCE).unwrap();
    drop((linked, node));
    soon(|| trouble(&stranger) == Some(SequencerError::NeedsPeer));
    let _linked = link(&peer, &stranger);
    assert_eq!((ledger(&stranger), stranger.read(|shop| shop.notes().len())), (vec![2], 12));
}

fn entries_are_trimmed_once_the_peers_have_them(connect: Connect<'_>) {
    let (node, _) = lone("trim", connect);
    let mut log = connect();
    let mut entries = || log.read(ScopeId::named("trim"), 0, 9, PATIENCE).unwrap().entries.len();
    book(&node, 1, PATIENCE).unwrap();
    let many = node.commit(PATIENCE, |shop| {
        (0..5_000).for_each(|_| shop.accounts().at(0_u64).add(1));
        Ok::<_, ()>(())
    });
    many.wait().unwrap();
    book(&node, 2, PATIENCE).unwrap();
    assert_eq!(entries(), 3, "no other replica has them");
    let (peer, _) = lone("trim", connect);
    let _linked = link(&node, &peer);
    soon(|| entries() == 2);

    let (late, _) = lone("trim", connect);
    assert_matches!(book(&late, 1, SOON), Err(CommitError::NoMajority));
    soon(|| {
        matches!(late.read_at(Level::linearizable(), SOON, shop::view).wait().unwrap_err(), ReadError::NotYet { .. })
    });
    let _linked = link(&peer, &late);
    book(&late, 3, PATIENCE).unwrap();
    assert_eq!(ledger(&node), [1, 2, 3]);
}

fn a_wrong_log_is_reported_and_not_used(connect: Connect<'_>) {
    let ((node, tricks), (other, _)) = (lone("wrong", connect), lone("wrong", connect));
    book(&node, 1, PATIENCE).unwrap();
    tricks.set(Line::Astray);
    assert!(node.read_at(Level::linearizable(), SOON, shop::view).wait().is_err());
    soon(|| trouble(&node) == Some(SequencerError::Behind { head: 0, here: 1 }));
    assert_matches!(book(&node, 2, SOON), Err(CommitError::NoMajority));
    tricks.set(Line::Noisy);
    book(&other, 3, PATIENCE).unwrap();
    soon(|| matches!(trouble(&node), Some(SequencerError::Damaged(_))));
    tricks.set(Line::Well);
    assert_eq!(ledger(&node), [1, 3]);
}

pub(super) fn the_server_is_killed(server: &mut Database) {
    let address = server.address.clone();
    let open = || lone("killed", &|| database::connect(&address)).0;
    let node = open();
    (0..20).for_each(|number| book(&node, number, PATIENCE).unwrap());
    server.kill();
    soon(|| matches!(trouble(&node), Some(SequencerError::Unavailable(_))));
    assert_matches!(book(&node, 20, SOON), Err(CommitError::NoMajority));
    server.launch();
    assert_eq!(ledger(&open()), Vec::from_iter(0..20));
    book(&node, 20, PATIENCE).unwrap();
}
