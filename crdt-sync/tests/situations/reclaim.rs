//! Rights are reclaimed from replicas that only seem to be lost, and go on to sell and to grant.

#[cfg(feature = "all-tests")]
mod model;

use std::collections::BTreeMap;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::types::counter::BoundedCounter;
use crdt_sync::internal::sim::Chance;
use crdt_sync::sans_io::{Outcome, Replica};
use crdt_sync::{Ack, Config, Event, Level, Voters};

use crate::net::{Net, Shop};

const SEATS: u64 = 12;
const OFFICES: usize = 4;

fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

fn seats(office: &Replica<Shop>) -> &BoundedCounter {
    office.state().seats().get("front").unwrap()
}

/// Says how many seats were sold with an acknowledgement, and how many of those passed the quorum read after it.
fn history(seed: u64) -> (u64, u64) {
    let mut net = Net::with(OFFICES, |_, config| Config { voters: Voters::new((0..3).map(id)).ok(), ..config });
    let (mut chance, mut sales) = (Chance::new(seed), BTreeMap::new());
    let (mut acked, mut confirmed) = (0, 0);
    cut_off(&mut net, OFFICES);
    for at in 0..OFFICES {
        net.edit(at, |shop| shop.seats().at("front").mint(SEATS / OFFICES as u64).unwrap());
    }
    net.pass(100);
    net.delay_ms = 10;
    for _ in 0..150 {
        let [at, other] = [0; 2].map(|_| chance.below(OFFICES as u64) as usize);
        let (now, office) = (net.now(), &mut net.replicas[at].0);
        let (by, amount) = (now.steady + Duration::from_secs(30), chance.between(1, 3));
        match chance.below(10) {
            0 => cut_off(&mut net, other),
            1 => _ = office.try_edit(now, |shop| shop.seats().at("front").grant(id(other), amount)).unwrap(),
            2..=5 => _ = office.propose(now, by, |shop| shop.seats().at("front").reclaim(id(other), id(at))).unwrap(),
            _ => {
                if office.try_edit(now, |shop| shop.seats().at("front").spend(amount)).unwrap().is_ok() {
                    let sale = office.newest();
                    sales.insert((at, office.acknowledge(&sale, Ack::Majority, by, now).unwrap()), amount);
                }
            }
        }
        net.drain();
        net.pass(chance.pick(&[0, 10, 50]));
        let now = net.now();
        for (at, (office, _)) in net.replicas.iter_mut().enumerate() {
            for event in net.events[at].drain(..) {
                let Event::Answered { call, outcome } = event else { continue };
                match (sales.remove(&(at, call)), outcome) {
                    (Some(amount), Outcome::Acked(_)) => {
                        acked += amount;
                        sales.insert((at, office.ask(&Level::quorum(), None, by, now).unwrap()), amount);
                    }
                    (Some(amount), Outcome::Here(_)) if !seats(office).is_overdrawn() => confirmed += amount,
                    _ => {}
                }
            }
        }
    }
    cut_off(&mut net, OFFICES);
    net.pass(10_000);
    net.assert_equal();
    (acked, confirmed)
}

/// Links all offices but this one.
fn cut_off(net: &mut Net, away: usize) {
    for (a, b) in (0..OFFICES).flat_map(|b| (0..b).map(move |a| (a, b))) {
        if [a, b].contains(&away) {
            net.cut(a, b);
        } else if !net.is_linked(a, b) {
            net.link(a, b);
        }
    }
}

#[test]
#[ignore = "slow"]
fn confirmed_sales_never_exceed_the_seats() {
    let ends: Vec<(u64, u64)> = (0..40).map(history).collect();
    assert!(ends.iter().all(|(_, confirmed)| *confirmed <= SEATS), "{ends:?}");
    assert!(ends.iter().any(|(_, confirmed)| *confirmed == SEATS), "some halls sell out: {ends:?}");
    assert!(ends.iter().any(|(acked, _)| *acked > SEATS), "an acknowledgement alone is not enough: {ends:?}");
}
