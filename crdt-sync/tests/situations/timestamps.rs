//! A store reserves timestamps ahead. A clean close gives them back, and a crash does not.

use crdt_core::Timestamp;
use crdt_sync::Event;
use crdt_sync::sans_io::{Now, Wall};

use crate::chronicle::{Chronicle, seeds};
use crate::net::Net;

fn close(net: &mut Net, at: usize) {
    let now = net.now();
    net.replicas[at].0.close(now);
    net.drain();
}

#[test]
fn a_replica_that_was_closed_is_not_ahead_when_it_opens_again() {
    let mut net = Net::new(2);
    net.link(0, 1);
    for round in 0..4 {
        net.edit(0, |shop| shop.note().write(format!("round {round}")));
        // The record is still open, or has long been stored.
        net.pass(round % 2 * 100);
        close(&mut net, 0);
        // A record that arrives after the close reserves nothing.
        net.edit(1, |shop| _ = shop.tags().insert(format!("late {round}")));
        net.pass(100);
        net.restart(0, 100 + u128::from(round));
        let now = net.now();
        assert_eq!(net.replicas[0].0.stamp(now).ms(), now.wall.0, "round {round}");
    }
    net.assert_equal();
    assert!(!net.events.iter().flatten().any(|event| matches!(event, Event::Skewed { .. })));
}

#[test]
fn stored_timestamps_never_go_back_whatever_ends_a_run() {
    for seed in seeds(20) {
        let (mut net, mut random) = (Net::new(1), Chronicle::new(seed));
        let mut stored = Timestamp::default();
        for step in 0..40 {
            // The wall clock jumps in both directions.
            let now = Now { wall: Wall(net.now().wall.0 + [0, 1, 3_000, 30_000][random.below(4)]), ..net.now() };
            let replica = &mut net.replicas[0].0;
            let stamp = replica.stamp(now);
            assert!(stamp > stored, "seed {seed}, step {step}: {stamp:?} after {stored:?}");
            stored = stamp;
            replica.edit(now, |shop| shop.note().write(format!("{stamp:?}"))).unwrap();
            let end = random.below(4);
            match end {
                0 => replica.close(now),
                1 => replica.release_timestamps(now),
                _ => replica.flush(now),
            }
            net.drain();
            if end == 0 || random.below(2) == 0 {
                net.restart(0, 100 + step);
            }
        }
    }
}
