//! A server with a quota, replica 1, between two writers. One of them opens its first repair, and the other one does not.

use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::sans_io::{Outcome, Replica};
use crdt_sync::store::Storage as _;
use crdt_sync::{Config, Event, Voters};

use crate::chronicle::{Chronicle, seeds};
use crate::net::Net;
use crate::transfers::{narrow, sent};

const SERVER: usize = 1;
const QUOTA: u64 = 10_000;

fn link(net: &mut Net, writer: usize) {
    net.replicas[SERVER].0.set_quota(QUOTA);
    net.link_limited(SERVER, writer, Replica::limit_to_writing);
}

fn is_refused(net: &Net, writer: usize) -> bool {
    let over = net.replicas[writer].0.health(net.now()).over_quota;
    over.inspect(|over| assert!(over.bytes > QUOTA && over.bytes_max == QUOTA)).is_some()
}

fn tag(n: usize) -> String {
    format!("{n:04}").repeat(100)
}

fn add(net: &mut Net, at: usize, tags: std::ops::Range<usize>) {
    net.edit(at, |shop| tags.for_each(|n| _ = shop.tags().insert(tag(n))));
    net.pass(1_500);
}

fn remove(net: &mut Net, at: usize, tags: std::ops::Range<usize>) {
    net.edit(at, |shop| tags.for_each(|n| _ = shop.tags().remove(&tag(n))));
    net.pass(1_500);
}

/// The server has `had` tags, of which 24 fit. A writer is refused `more`, which it has made before or after it linked.
fn with_refused(had: usize, more: usize, then: impl Fn(&mut Net, usize)) {
    for (writer, is_offline) in [(0, false), (0, true), (2, false), (2, true)] {
        let mut net = narrow(3);
        add(&mut net, SERVER, 0..had);
        link(&mut net, 2 - writer);
        if is_offline {
            add(&mut net, writer, 100..100 + more);
        }
        link(&mut net, writer);
        net.pass(1_500);
        if !is_offline {
            add(&mut net, writer, 100..100 + more);
        }
        assert!(is_refused(&net, writer) && !is_refused(&net, 2 - writer), "{writer}, {is_offline}");
        assert_eq!([SERVER, writer].map(|at| net.replicas[at].0.state().tags().len()), [had, had + more]);
        assert_eq!(net.replicas[writer].0.health(net.now()).unshared, more as u64);
        then(&mut net, writer);
        net.assert_equal();
        assert!(!is_refused(&net, writer));
    }
}

#[test]
fn a_deletion_passes_behind_a_refused_edit() {
    for more in [1, 15, 100] {
        with_refused(24, more, |net, writer| remove(net, writer, 100..200));
    }
    with_refused(24, 2, |net, writer| remove(net, writer, 0..2));
}

#[test]
fn a_document_above_its_quota_opens_and_shrinks() {
    with_refused(60, 1, |net, writer| remove(net, writer, 0..2));
}

#[test]
fn refused_edits_pass_when_others_make_room_or_the_quota_grows() {
    with_refused(24, 2, |net, writer| remove(net, 2 - writer, 0..3));
    with_refused(24, 2, |net, _| remove(net, SERVER, 0..3));
    with_refused(24, 100, |net, _| {
        net.replicas[SERVER].0.set_quota(10 * QUOTA);
        net.pass(12_000);
    });
}

#[test]
fn a_refused_writer_reads_on_and_does_not_send_the_same_again() {
    for more in [8, 400] {
        with_refused(24, more, |net, writer| {
            assert!(sent(net, writer) < 6 * QUOTA as usize, "{} B", sent(net, writer));
            // Too long for a push.
            add(net, SERVER, 30..40);
            assert_eq!(net.replicas[writer].0.state().tags().len(), 34 + more);
            net.pass(20_000);
            net.heard[writer].clear();
            net.pass(100_000);
            assert!(sent(net, writer) < 3_000, "{} B", sent(net, writer));
            assert_eq!(net.replicas[SERVER].1.load().unwrap().staged, []);
            remove(net, writer, 100..500);
        });
    }
}

#[test]
fn a_commit_has_to_fit_too() {
    let mut net = Net::with(2, |_, config| Config { voters: Voters::new([ReplicaId::from_u128(2)]).ok(), ..config });
    link(&mut net, 0);
    net.pass(100);
    for (len, fits) in [(11_000, false), (9_000, true)] {
        let now = net.now();
        let by = now.steady + Duration::from_secs(1);
        net.replicas[0].0.propose(now, by, |shop| Ok::<_, ()>(shop.tags().insert("x".repeat(len)))).unwrap().unwrap();
        net.events[0].clear();
        net.drain();
        net.pass(500);
        assert!(!is_refused(&net, 0), "no edit waits");
        assert_eq!(
            net.events[0].iter().any(|event| matches!(event, Event::Answered { outcome: Outcome::OverQuota(_), .. })),
            !fits
        );
        assert_eq!(
            net.events[0].iter().any(|event| matches!(event, Event::Answered { outcome: Outcome::Committed(_), .. })),
            fits
        );
        assert_eq!(net.replicas[SERVER].0.state().tags().len(), usize::from(fits));
    }
}

#[test]
fn no_history_exceeds_the_quota_or_loses_an_edit() {
    let mut refused = 0;
    for seed in seeds(6) {
        let (mut net, mut chronicle) = (narrow(3), Chronicle::new(seed));
        for _ in 0..60 {
            let writer = 2 * chronicle.below(2);
            match chronicle.below(12) {
                0 | 1 => chronicle.add(&mut net, writer, 50),
                2..=6 => chronicle.add(&mut net, writer, 3),
                7 | 8 => chronicle.remove(&mut net, writer, 2),
                9 => net.cut(SERVER, writer),
                _ if !net.is_linked(SERVER, writer) => link(&mut net, writer),
                _ => {}
            }
            net.pass([10, 30, 400][chronicle.below(3)]);
            chronicle.check(&net);
            let server = &net.replicas[SERVER].0;
            let bytes = (server.state().encode().len() + 8 * server.state().live_len()) as u64;
            assert!(bytes <= QUOTA + QUOTA / 50, "seed {seed}: {bytes} B");
            assert!(
                net.replicas[writer].0.active().all(|(id, has)| id != server.id() || has.is_subset(server.received()))
            );
            refused += usize::from(is_refused(&net, writer));
        }
        for writer in [0, 2] {
            if !net.is_linked(SERVER, writer) {
                link(&mut net, writer);
            }
            chronicle.remove(&mut net, writer, 1);
        }
        net.pass(15_000);
        chronicle.check_all_arrived(&net);
        assert!(!is_refused(&net, 0) && !is_refused(&net, 2), "seed {seed}");
    }
    assert!(refused > 20, "{refused}");
}
