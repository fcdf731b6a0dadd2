//! What an application may rely on, whoever gives the order.

use std::assert_matches;
use std::thread;
use std::time::Duration;

use crdt_sync::drive::sequencer::{Page, Sequencer as _};
use crdt_sync::drive::{CommitError, LeaseError, Node, ReadError};
use crdt_sync::{Config, Level, RedbStorage, ScopeId, Voters};

use super::tricks::{Line, Tricks};
use super::{Connect, SOON, book, ledger, link, lone, soon};
use crate::PATIENCE;
use crate::shop::{self, Shop};
use crate::words::{Answer, Change};

/// With a sequencer, the three nodes have no links: all that they learn has come through it. Without one they are voters.
pub(super) fn run(connect: Option<Connect<'_>>) {
    let folder = tempfile::tempdir().unwrap();
    let (nodes, tricks): (Vec<_>, Vec<_>) = match connect {
        Some(connect) => (0..3).map(|_| lone("conformance", connect)).unzip(),
        None => {
            let open = |at: u8, voters| {
                let store = RedbStorage::open(folder.path().join(at.to_string())).unwrap();
                Node::<Shop>::open(store, Config { voters, ..crate::server::config() }).unwrap()
            };
            let voters = Voters::new((0..3).map(|at| open(at, None).id())).ok();
            (0..3).map(|at| (open(at, voters.clone()), Tricks::default())).unzip()
        }
    };
    let pairs = [(0, 1), (0, 2), (1, 2)].into_iter().filter(|_| connect.is_none());
    let mut links: Vec<_> = pairs.map(|(one, other)| link(&nodes[one], &nodes[other])).collect();

    each_commit_has_a_place_of_its_own(&nodes);
    reads_and_refusals_see_the_newest_commit(&nodes);
    an_edit_is_wherever_a_later_commit_is(&nodes);
    who_is_cut_off_loses_its_lease_and_says_so(&nodes, || {
        links.truncate(1);
        tricks[2].set(Line::Cut);
    });
}

fn each_commit_has_a_place_of_its_own(nodes: &[Node<Shop>]) {
    let mut places: Vec<u64> = thread::scope(|scope| {
        let caller = |caller: u64| {
            let node = &nodes[caller as usize % 3];
            let place = |lap| match shop::commit(node, 8 * caller + lap, Change::Probe, PATIENCE) {
                Answer::Committed(before) => before.commits,
                other => panic!("{other:?}"),
            };
            (0..8).map(place).collect::<Vec<_>>()
        };
        let callers: Vec<_> = (0..6).map(|number| scope.spawn(move || caller(number))).collect();
        callers.into_iter().flat_map(|caller| caller.join().unwrap()).collect()
    });
    places.sort_unstable();
    assert_eq!(places, Vec::from_iter(0..48));
    nodes.iter().for_each(|node| assert_eq!(ledger(node), places));
}

fn reads_and_refusals_see_the_newest_commit(nodes: &[Node<Shop>]) {
    let mut expected = 0;
    for number in 100..109 {
        // A node that judged by its own copy would refuse.
        let swapped = shop::commit(&nodes[number as usize % 3], number, Change::Swap { expected }, PATIENCE);
        assert_matches!(swapped, Answer::Committed(_));
        assert!(ledger(&nodes[(number as usize + 2) % 3]).contains(&number));
        expected = number;
    }
    assert_matches!(book(&nodes[1], expected, PATIENCE), Err(CommitError::Refused(())));
}

fn an_edit_is_wherever_a_later_commit_is(nodes: &[Node<Shop>]) {
    for number in 200..209_u64 {
        let (writer, reader) = (&nodes[number as usize % 3], &nodes[(number as usize + 1) % 3]);
        drop(writer.edit(|shop| {
            shop.set().remove(&(number - 1));
            shop.set().insert(number)
        }));
        let mut session = writer.session().unwrap();
        session.commit(PATIENCE, |shop| Ok::<_, ()>(shop.ledger().insert(number))).wait().unwrap();
        let mut session = reader.resume(session.token().wait().unwrap()).unwrap();
        assert_eq!(
            session.read(Level::linearizable(), PATIENCE, shop::contents).wait().unwrap().value.set,
            [number].into()
        );
    }
}

fn who_is_cut_off_loses_its_lease_and_says_so(nodes: &[Node<Shop>], cut_off_the_last: impl FnOnce()) {
    let lease = |at: usize, within| nodes[at].lease(|shop| shop.jobs(), "job", Duration::from_secs(2), within).wait();
    let first = lease(2, PATIENCE).unwrap();
    ledger(&nodes[0]);
    assert_matches!(lease(0, SOON), Err(LeaseError::Held { by }) if by == nodes[2].id());
    cut_off_the_last();
    soon(|| !nodes[2].health().is_well());
    assert_matches!(book(&nodes[2], 300, SOON), Err(CommitError::NoMajority));
    let read = nodes[2].read_at(Level::linearizable(), SOON, shop::view).wait();
    assert_matches!(&read, Err(ReadError::NoMajority { best, .. }) if !best.achieved.linearizable);
    nodes[2].edit(|shop| shop.set().insert(300_u64)).wait().unwrap();
    let next = lease(0, PATIENCE).unwrap();
    assert!(!first.is_held() && next.fence() > first.fence());
    assert!(!ledger(&nodes[1]).contains(&300));
}

/// The contract of the trait itself.
pub(super) fn compare_and_append(connect: Connect<'_>) {
    let (scope, mut log) = (ScopeId::named("contract"), connect());
    let mut entries = Vec::new();
    for (at, to) in [(0, 9), (9, 10), (10, 200)] {
        let racers = [1, 2, 3, 4].map(|racer| {
            let mut log = connect();
            thread::spawn(move || log.append(scope, at, to, &[racer, to as u8], PATIENCE).unwrap().then_some(racer))
        });
        let winners: Vec<u8> = racers.into_iter().filter_map(|racer| racer.join().unwrap()).collect();
        assert_eq!(winners.len(), 1);
        entries.push(vec![winners[0], to as u8]);
    }
    assert_eq!(log.read(scope, 1, 2, PATIENCE), Ok(Page { head: 200, entries: entries[..2].into() }));
    assert_eq!(log.read(scope, 10, 9, PATIENCE).unwrap().entries, entries[1..]);
    assert_eq!(log.read(ScopeId::named("another"), 0, 9, PATIENCE), Ok(Page::default()));
    log.trim(scope, 200, PATIENCE).unwrap();
    for at in [0, 9, 201] {
        assert_eq!(log.append(scope, at, 300, b"late", PATIENCE), Ok(false), "the head is not {at}");
    }
    assert_eq!(log.read(scope, 0, 9, PATIENCE), Ok(Page { head: 200, entries: entries[2..].into() }));
    // More than the 4 MiB to which gRPC limits an answer by default.
    let largest = vec![0xff; 1 << 20];
    (200..205).for_each(|at| assert_eq!(log.append(scope, at, at + 1, &largest, PATIENCE), Ok(true)));
    assert!(log.read(scope, 201, 9, PATIENCE).unwrap().entries == vec![largest; 5]);
}
