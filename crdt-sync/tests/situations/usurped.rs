//! Somebody else writes under the id of a replica that has lost its link and goes on editing.

use crdt_core::{Causal, Merge, ReplicaId, Writer};
use crdt_sync::sans_io::Replica;
use crdt_sync::store::Storage as _;
use crdt_sync::{Config, Durability, Event};

use crate::asking::put;
use crate::net::{Net, Shop};

const OWNER: usize = 0;
const SERVER: usize = 1;
const OTHER: usize = 2;

fn count(net: &Net, is_it: fn(&Event) -> bool) -> usize {
    net.events[OWNER].iter().filter(|event| is_it(event)).count()
}

fn moves(net: &Net) -> usize {
    count(net, |event| matches!(event, Event::Reissued { .. }))
}

fn synced(durability: Durability) -> Net {
    let mut net = Net::with(3, |at, config| if at == OWNER { Config { durability, ..config } } else { config });
    net.link(OWNER, SERVER);
    put(&mut net, OWNER, "before");
    net.pass(1_000);
    net
}

/// The server gets these tags under the owner's next dots, with or without their records.
fn usurp(net: &mut Net, tags: &[String], has_records: bool) {
    let (id, now) = (net.replicas[OWNER].0.id(), net.now());
    let seen = net.replicas[SERVER].0.received().clone();
    if has_records {
        net.link(OTHER, SERVER);
        net.pass(1_000);
        net.replicas[OTHER].0.adopt_lent(id, seen.last(id) + 1, now);
        tags.iter().for_each(|tag| put(net, OTHER, tag));
        net.pass(1_000);
        net.cut(OTHER, SERVER);
    } else {
        let mut state = Causal::<Shop>::new();
        state.merge(net.replicas[SERVER].0.state());
        let _ =
            state.edit(&mut Writer::new(id), |shop| tags.iter().for_each(|tag| _ = shop.tags().insert(tag.clone())));
        assert!(net.replicas[SERVER].0.merge_outside(&state.delta_since(&seen), &seen, now).unwrap());
    }
}

#[test]
fn edits_without_a_link_survive_whatever_was_written_under_their_dots() {
    for durability in [Durability::Strict, Durability::Lease, Durability::Memory] {
        for has_records in [true, false] {
            let (mut net, mut tags) = (synced(durability), 1);
            for (round, theirs) in [1, 2, 3].into_iter().enumerate() {
                net.cut(OWNER, SERVER);
                ["a", "b"].iter().for_each(|tag| put(&mut net, OWNER, &format!("{tag}{round}")));
                usurp(&mut net, &(0..theirs).map(|n| format!("x{round}{n}")).collect::<Vec<_>>(), has_records);
                net.link(OWNER, SERVER);
                net.pass(1_000);
                tags += 2 + theirs;
                let [mine, servers] = [OWNER, SERVER].map(|at| net.replicas[at].0.state());
                assert_eq!((mine.tags().len(), moves(&net)), (tags, round + 1), "{durability:?} {has_records}");
                assert_eq!(mine.encode(), servers.encode());
            }
        }
    }
}

#[test]
fn running_totals_from_before_each_lost_link_stay_with_the_old_id() {
    let mut net = synced(Durability::Strict);
    for (hall, is_usurped) in [("a", false), ("b", false), ("a", true)] {
        net.cut(OWNER, SERVER);
        net.edit(OWNER, |shop| shop.seats().at(hall).mint(5).unwrap());
        if is_usurped {
            usurp(&mut net, &["x".to_owned()], true);
        }
        net.link(OWNER, SERVER);
        net.pass(1_000);
    }
    let seats = |hall| net.replicas[SERVER].0.state().seats().get(hall).unwrap().value();
    assert_eq!((seats("a"), seats("b"), moves(&net)), (10, 5, 1));
}

#[test]
fn edits_still_move_after_the_id_was_refused() {
    for is_page in [false, true] {
        let mut net = synced(Durability::Strict);
        net.cut(OWNER, SERVER);
        put(&mut net, OWNER, "a");
        usurp(&mut net, &["x".to_owned()], true);
        let now = net.now();
        let (owner, fresh) = (&mut net.replicas[OWNER].0, ReplicaId::from_u128(50));
        if is_page {
            owner.adopt_lent(fresh, 1, now)
        } else {
            owner.adopt_id(fresh, now)
        }
        put(&mut net, OWNER, "b");
        net.link(OWNER, SERVER);
        net.pass(1_000);
        assert_eq!((net.replicas[SERVER].0.state().tags().len(), moves(&net)), (4, 1));
    }
}

#[test]
fn edits_that_a_copy_of_the_open_store_has_sent_do_not_move() {
    let mut net = synced(Durability::Strict);
    net.cut(OWNER, SERVER);
    put(&mut net, OWNER, "a");
    net.pass(100);
    let copy = crdt_sync::store::Loaded { marker: None, log: Vec::new(), ..net.replicas[OWNER].1.load().unwrap() };
    let config = net.replicas[OTHER].0.config().clone();
    net.replicas[OTHER].0 = Replica::open(copy, config, ReplicaId::from_u128(50), [9; 32], net.now()).unwrap();
    for at in [OTHER, OWNER] {
        net.link(at, SERVER);
        net.pass(1_000);
    }
    assert_eq!((moves(&net), count(&net, |event| matches!(event, Event::Contested { .. }))), (0, 1));
    net.assert_equal();
}

#[test]
fn a_replica_without_a_store_does_not_doubt_the_state_that_it_has_handed_out() {
    let mut net = synced(Durability::Memory);
    net.cut(OWNER, SERVER);
    put(&mut net, OWNER, "rendered");
    net.pass(100);
    let (seen, now) = (net.replicas[SERVER].0.received().clone(), net.now());
    let delta = net.replicas[OWNER].0.state().delta_since(&seen);
    assert!(net.replicas[SERVER].0.merge_outside(&delta, &seen, now).unwrap());
    net.link(OWNER, SERVER);
    net.pass(1_000);
    assert_eq!(moves(&net) + count(&net, |event| matches!(event, Event::Contested { .. })), 0);
}
