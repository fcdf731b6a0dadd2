//! Computers that restart at any moment, with intact disks. What a store was promised does not depend on its id of the moment.

use crdt_core::clocks::DotSet;
use crdt_sync::sans_io::LinkKind;

use crate::asking::{id, put};
use crate::chronicle::seeds;
use crate::net::Net;

#[test]
fn unshared_edits_are_counted_and_each_store_gets_its_id_back() {
    for seed in seeds(60) {
        let mut state = (seed + 1) * 7_919;
        let mut below = |bound: usize| {
            state = state * 48_271 % 0x7FFF_FFFF;
            state as usize % bound
        };
        // The first one is linked with each of the others, as a server is.
        let count = 2 + below(2);
        let (mut net, mut made) = (Net::new(count), vec![DotSet::new(); count]);
        heal(&mut net);
        for step in 0..30 {
            let (at, other) = (below(count), 1 + below(count - 1));
            match below(6) {
                0 | 1 => net.reboot(at, net.replicas[at].1.clone(), 100 + step),
                2 | 3 if net.is_linked(0, other) => net.cut(0, other),
                2 | 3 => net.link(0, other),
                4 => net.pass([10, 1_000, 4_000][below(3)]),
                _ => {
                    put(&mut net, at, &step.to_string());
                    net.pass(10);
                    let replica = &net.replicas[at].0;
                    made[at].insert_run(replica.id(), 1, replica.received().last(replica.id()));
                }
            }
            let others = (0..count).filter(|other| *other != at);
            let alone = others.fold(made[at].clone(), |left, other| left.difference(net.replicas[other].0.received()));
            assert!(net.replicas[at].0.health(net.now()).unshared >= alone.len(), "seed {seed}, step {step}");
        }
        heal(&mut net);
        net.assert_equal();
        for (at, (replica, _)) in net.replicas.iter().enumerate() {
            assert_eq!((replica.id(), replica.health(net.now()).unshared), (id(at), 0), "seed {seed}");
        }
    }
}

#[test]
fn a_home_under_a_new_id_confirms_the_former_id_unless_it_was_empty() {
    // Whoever has the greater id opens the repair.
    for (is_empty, home_id) in [(false, 50), (false, 500), (true, 50), (true, 500)] {
        let mut net = Net::new(3);
        put(&mut net, 0, "milk");
        net.link(0, 1);
        net.pass(15_000);
        let home = if is_empty { 2 } else { 1 };
        net.cut(0, 1);
        let now = net.now();
        net.replicas[home].0.adopt_id(crdt_core::ReplicaId::from_u128(home_id), now);
        for fresh in [100, 101] {
            net.reboot(0, net.replicas[0].1.clone(), fresh);
            net.plug(LinkKind::Stream, 0, home);
            let link = net.link_to(0, home);
            net.replicas[0].0.set_home(link);
            net.drain();
            net.pass(15_000);
            assert_eq!(net.replicas[0].0.id() == id(0), !is_empty, "{home_id} {fresh}");
        }
    }
}

fn heal(net: &mut Net) {
    for other in 1..net.replicas.len() {
        if !net.is_linked(0, other) {
            net.link(0, other);
        }
    }
    net.pass(15_000);
}
