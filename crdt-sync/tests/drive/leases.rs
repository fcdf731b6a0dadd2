//! Leases: one node at a time does what only one may do.

use std::assert_matches;
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

use crdt_core::Counter;
use crdt_core::types::Red;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::types::map::GMap;
use crdt_sync::drive::{Lease, LeaseError, Leases, Node};

use super::commits::voters_of;
use super::soon;

crdt_core::fields! { pub struct Office { letters: Counter, jobs: Red<Leases>, seats: GMap<String, BoundedCounter> } }

const LASTS: Duration = Duration::from_secs(3);
const LONG: Duration = Duration::from_mins(1);

fn lease(node: &Node<Office>, job: &str, within: Duration) -> Result<Lease, LeaseError> {
    node.lease(|office| office.jobs(), job, LASTS, within).wait()
}

#[test]
fn a_lease_renews_itself_and_goes_on_when_it_is_dropped() {
    let (nodes, _services, _links) = voters_of::<Office>();
    let first = lease(&nodes[0], "post", LONG).unwrap();
    let refused = lease(&nodes[1], "post", LASTS / 10);
    assert_matches!(refused, Err(LeaseError::Held { by }) if by == nodes[0].id());
    let other = lease(&nodes[1], "phone", LONG).unwrap();
    let refused = lease(&nodes[2], "post", LASTS * 3 / 2);
    assert!(refused.is_err() && first.is_held() && other.is_held());
    assert_matches!(lease(&nodes[0], "post", LASTS / 10), Err(LeaseError::Held { .. }), "not even the same node twice");

    let fence = first.fence();
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| lease(&nodes[2], "post", LONG).unwrap());
        std::thread::sleep(LASTS / 3);
        let given_back = Instant::now();
        drop(first);
        let next = waiting.join().unwrap();
        assert!(next.is_held() && next.fence() > fence);
        println!("handed over in {:?}", given_back.elapsed());
    });
    other.give_back(LONG).wait().unwrap();
    assert!(nodes[1].read(|office| office.jobs().get("phone").is_none()));
    soon(|| nodes[1].read(|office| office.jobs().is_empty()));
}

#[test]
fn who_is_cut_off_has_no_lease_when_the_next_one_gets_it() {
    let (nodes, _services, mut links) = voters_of::<Office>();
    // Both of its links were made by itself.
    let first = lease(&nodes[2], "post", LONG).unwrap();
    links.truncate(1);
    let cut = Instant::now();
    let next = lease(&nodes[0], "post", LONG).unwrap();
    assert!(!first.is_held() && next.is_held() && next.fence() > first.fence());
    println!("taken over after {:?}", cut.elapsed());
    assert_matches!(lease(&nodes[2], "post", LASTS / 10), Err(LeaseError::Held { .. } | LeaseError::NoMajority));
    // It holds on to nothing when its node is gone.
    let node = nodes.into_iter().next().unwrap();
    node.close().wait().unwrap();
    std::thread::sleep(LASTS);
    assert!(!next.is_held());
}

/// Each call counted the silence anew, so that the lease of a server that had died was nobody's for ever.
#[test]
fn who_asks_often_and_briefly_gets_the_lease_of_who_is_gone() {
    let (nodes, _services, mut links) = voters_of::<Office>();
    let first = lease(&nodes[2], "post", LONG).unwrap();
    links.truncate(1);
    let cut = Instant::now();
    let next = loop {
        match lease(&nodes[0], "post", LASTS / 4) {
            Ok(next) => break next,
            Err(error) => assert!(cut.elapsed() < LONG, "{error}"),
        }
    };
    assert!(!first.is_held() && next.fence() > first.fence());
    println!("taken over after {:?}", cut.elapsed());
}

/// It waited behind all commits of its node, and came too late.
#[test]
fn a_renewal_does_not_wait_for_other_commits() {
    let (nodes, _services, _links) = voters_of::<Office>();
    let held = lease(&nodes[0], "post", LONG).unwrap();
    let commit = || {
        Box::pin(nodes[0].commit(LONG, |office| {
            office.letters().add(1);
            Ok::<_, &str>(())
        }))
    };
    // A quick one is over within its first poll.
    let mut forgotten = commit();
    while forgotten.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready() {
        forgotten = commit();
    }
    std::thread::sleep(LASTS * 3 / 2);
    assert!(held.is_held());
}
