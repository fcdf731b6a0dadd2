//! What lies at the edge: too much at once, edits that panic, stores opened again, links that are shared.

use std::panic::{AssertUnwindSafe, catch_unwind};

use super::net::{Net, Shop};
use crdt_core::ReplicaId;
use crdt_sync::internal::with_check;
use crdt_sync::sans_io::{EditError, LinkKind, Now, PeerId, Replica, Steady, Wall};
use crdt_sync::store::{Loaded, Storage};
use crdt_sync::{Config, Durability, Event, Limits, ScopeId};

fn lease(_: usize, config: Config) -> Config {
    Config { durability: Durability::Lease, ..config }
}

fn refused_frames(net: &Net) -> usize {
    net.events.iter().flatten().filter(|event| matches!(event, Event::BadFrame { .. })).count()
}

#[test]
fn a_removal_of_too_many_runs_is_not_pushed_and_arrives_by_a_repair() {
    let mut net =
        Net::with(2, |_, config| Config { limits: Limits { set_runs_max: 50, ..Limits::default() }, ..config });
    net.link(0, 1);
    net.edit(0, |shop| (0..60).for_each(|_| ["a", "b"].into_iter().for_each(|key| shop.items().entry(key).add(1))));
    net.pass(1_000);
    net.edit(0, |shop| _ = shop.items().remove("a"));
    net.pass(60_000);
    assert_eq!(refused_frames(&net), 0);
    net.assert_equal();
}

#[test]
fn an_entry_that_no_frame_could_carry_is_refused_and_leaves_nothing() {
    let mut net = Net::new(2);
    net.link(0, 1);
    net.edit(0, |shop| shop.note().write("before"));
    let before = net.replicas[0].0.state().clone();
    let (now, long) = (net.now(), "x".repeat(600_000));
    assert_eq!(net.replicas[0].0.edit(now, |shop| shop.note().write(&*long)).err(), Some(EditError::TooLarge));
    let tried = net.replicas[0].0.try_edit(now, |shop| {
        shop.note().write(&*long);
        Ok::<_, ()>(())
    });
    assert_eq!(tried.err(), Some(EditError::TooLarge));
    assert_eq!(net.replicas[0].0.state(), &before);

    // Many entries that fit one by one are as good as any.
    net.edit(0, |shop| {
        for index in 0..40 {
            shop.tags().insert(format!("{index} {}", "y".repeat(30_000)));
        }
    });
    net.pass(20_000);
    net.assert_equal();
    assert_eq!(net.replicas[1].0.state().tags().len(), 40);
    net.restart(0, 90);
    assert_eq!(net.replicas[0].0.state().tags().len(), 40);
}

/// Far below what the data itself allows, where frames are short.
#[test]
fn an_entry_that_fits_the_data_and_no_frame_is_refused_too() {
    let short = |_, config: Config| {
        let limits = Limits { frame_bytes_max: 20_000, ..Limits::default() };
        Config { limits, ..config }
    };
    let mut net = Net::with(2, short);
    net.link(0, 1);
    let (now, long) = (net.now(), "x".repeat(19_990));
    assert_eq!(net.replicas[0].0.edit(now, |shop| shop.note().write(&*long)).err(), Some(EditError::TooLarge));
    let tried = net.replicas[0].0.try_edit(now, |shop| {
        shop.note().write(&*long);
        Ok::<_, ()>(())
    });
    assert_eq!(tried.err(), Some(EditError::TooLarge));
    net.edit(0, |shop| shop.note().write("x".repeat(15_000)));
    net.pass(20_000);
    net.assert_equal();
    assert_eq!(net.replicas[1].0.state().note().values().len(), 1);
}

#[test]
fn an_edit_that_panics_half_way_leaves_nothing_behind() {
    let mut net = Net::new(2);
    net.link(0, 1);
    net.edit(0, |shop| shop.note().write("before"));
    net.pass(100);
    let before = net.replicas[0].0.state().clone();
    let now = net.now();
    let replica = &mut net.replicas[0].0;
    let panicked = catch_unwind(AssertUnwindSafe(|| {
        let _ = replica.edit(now, |shop| {
            shop.tags().insert("half");
            panic!("as a callback may");
        });
    }));
    assert!(panicked.is_err());
    assert_eq!(net.replicas[0].0.state(), &before);
    assert_eq!(net.replicas[0].0.state().seen(), net.replicas[0].0.received());
    net.edit(0, |shop| {
        shop.tags().insert("whole");
    });
    net.pass(100);
    net.assert_equal();
}

#[test]
fn after_a_clean_close_in_lease_mode_the_next_edit_follows_the_last_one() {
    let mut net = Net::with(2, lease);
    net.edit(0, |shop| shop.note().write("one"));
    let now = net.now();
    net.replicas[0].0.close(now);
    net.drain();
    net.restart(0, 80);
    assert_eq!(net.replicas[0].0.id(), ReplicaId::from_u128(1));
    net.edit(0, |shop| shop.note().write("two"));
    net.pass(100);
    // A gap would be waited for by everybody, for ever.
    assert_eq!(net.replicas[0].0.received().run_count(), 1);
    net.link(0, 1);
    net.pass(1_000);
    net.edit(0, |shop| shop.note().write("three"));
    net.pass(100);
    net.assert_equal();
    assert_eq!(net.replicas[1].0.stats().parked_records_max, 0);
}

#[test]
fn a_store_that_ran_in_lease_mode_and_was_killed_is_not_trusted_in_the_other_mode() {
    let mut net = Net::with(1, lease);
    net.edit(0, |shop| shop.note().write("one"));
    net.pass(100);
    let loaded = net.replicas[0].1.load().unwrap();
    let config = Config { durability: Durability::Strict, ..net.replicas[0].0.config().clone() };
    let fresh = ReplicaId::from_u128(70);
    assert_eq!(Replica::<Shop>::open(loaded, config, fresh, [0; 32], net.now()).unwrap().id(), fresh);
}

#[test]
fn nothing_overtakes_the_introduction_on_a_link() {
    let mut net = Net::with(2, lease);
    net.edit(0, |shop| shop.note().write("one"));
    net.pass(100);
    net.stuck[0] = true;
    let now = net.now();
    net.replicas[0].0.edit(now, |shop| shop.note().write("two")).unwrap();
    net.link(0, 1);
    net.edit(0, |shop| shop.note().write("three"));
    net.pass(100);
    assert_eq!(refused_frames(&net), 0, "{:?}", net.events);
    net.stuck[0] = false;
    net.edit(0, |shop| shop.note().write("four"));
    net.pass(5_000);
    net.assert_equal();
}

#[test]
fn one_that_said_farewell_and_is_opened_again_takes_a_fresh_id() {
    let mut net = Net::new(1);
    net.edit(0, |shop| shop.note().write("last words"));
    let now = net.now();
    net.replicas[0].0.retire(ReplicaId::from_u128(1), now).unwrap();
    net.drain();
    net.restart(0, 91);
    assert_eq!(net.replicas[0].0.id(), ReplicaId::from_u128(91));
    assert_eq!(net.replicas[0].0.state().note().values(), ["last words"]);
}

#[test]
fn a_copy_is_found_out_also_where_every_run_gets_the_same_seed() {
    let now = Now { steady: Steady(0), wall: Wall(1_700_000_000_000) };
    let marker = |fresh: u128| {
        let config = Config::new(ScopeId::from_bytes([7; 16]));
        let id = ReplicaId::from_u128(fresh);
        let mut replica = Replica::<Shop>::open(Loaded::default(), config, id, [0; 32], now).unwrap();
        replica.poll_persist().unwrap().batch.meta.unwrap().marker
    };
    assert_ne!(marker(1), marker(2));
}

#[test]
fn a_bad_frame_out_of_somebody_elses_message_system_is_not_answered_into_it() {
    let mut net = Net::new(1);
    let (now, engine) = (net.now(), PeerId(1_000));
    let replica = &mut net.replicas[0].0;
    replica.peer_up(engine, LinkKind::Hint, now);
    assert!(replica.handle_message(engine, &with_check(vec![9, 9, 9]), now).is_err());
    replica.repair_with(engine, now);
    assert!(replica.poll_transmit().is_none());
}

/// A stranger plays a repair again that came to an end. Meanwhile its answerer has retired somebody: an edit that leaves
/// no entry, so the sums over entries were still right, and the old frontier took the place of the new one.
#[test]
fn a_repair_that_is_played_again_does_not_take_back_the_frontier() {
    let without_log = |_: usize, mut config: Config| {
        config.limits.log_bytes_max = 0;
        config
    };
    let mut net = Net::with(2, without_log);
    net.edit(0, |shop| shop.note().write("one"));
    net.link(0, 1);
    net.assert_equal();
    net.cut(0, 1);
    let repair = net.heard[1].clone();
    assert!(repair.iter().any(|frame| frame[1] == 8) && repair.iter().any(|frame| frame[1] == 15), "hello and finish");
    let now = net.now();
    net.replicas[0].0.retire(ReplicaId::from_u128(77), now).unwrap();
    net.drain();
    let frontier = net.replicas[0].0.frontier().clone();
    assert_eq!(frontier.len(), 1);
    net.replay(0, &repair);
    assert_eq!(net.replicas[0].0.frontier(), &frontier);
}

/// The first answer was given up, as too much was on its way to the peer; a second one, in another way, was taken for a
/// part of it, and what did not fit raised a false alarm.
#[test]
fn a_hello_that_comes_twice_is_answered_once() {
    let log_alone = |_: usize, mut config: Config| {
        config.plan = Some(crdt_sync::internal::messages::Plan::Log);
        config
    };
    let mut net = Net::with(2, log_alone);
    net.edit(0, |shop| shop.note().write("one"));
    net.pass(100);
    net.link(0, 1);
    net.cut(0, 1);
    let kind = |kind: u8| move |frame: &&Vec<u8>| frame[1] == kind;
    let opening: Vec<Vec<u8>> = [0, 8].iter().filter_map(|of| net.heard[1].iter().find(kind(*of)).cloned()).collect();
    assert_eq!(opening.len(), 2);
    let (now, link) = (net.now(), PeerId(7_777));
    net.heard[0].clear();
    net.replicas[0].0.peer_up(link, LinkKind::Stream, now);
    for frame in [&opening[0], &opening[1], &opening[1]] {
        net.replicas[0].0.set_backlog(link, usize::MAX >> 1);
        net.replicas[0].0.handle_message(link, frame, now).unwrap();
        net.drain();
    }
    assert_eq!(net.heard[0].iter().filter(kind(10)).count(), 1, "one summary");
    assert_eq!(net.heard[0].iter().filter(kind(17)).count(), 1, "and one refusal");
}
