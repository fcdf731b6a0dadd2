//! Links on which periodic repairs pause.

use crdt_sync::monitoring::Tier;

use super::net::Net;

/// A server and its clients, long after their last edits. The first `resting` clients may rest.
fn quiet(clients: usize, resting: usize) -> Net {
    let mut net = Net::new(1 + clients);
    for client in 1..=clients {
        net.link(0, client);
        for (at, other) in [(0, client), (client, 0)].into_iter().filter(|_| client <= resting) {
            let link = net.link_to(at, other);
            net.replicas[at].0.let_rest(link);
        }
        net.edit(client, |shop| shop.items().entry("milk").add(1));
    }
    net.pass(40_000);
    net
}

fn repair_messages(net: &mut Net, at: usize, ms: u64) -> u64 {
    let before = net.replicas[at].0.stats().sent_by(Tier::Repair).messages;
    net.pass(ms);
    net.replicas[at].0.stats().sent_by(Tier::Repair).messages - before
}

#[test]
fn a_quiet_link_is_compared_every_five_minutes_and_others_as_often_as_ever() {
    let mut net = quiet(3, 2);
    assert_eq!(repair_messages(&mut net, 1, 240_000), 0);
    assert!((1..=2).contains(&repair_messages(&mut net, 1, 100_000)));
    assert!(repair_messages(&mut net, 3, 60_000) >= 10);
}

#[test]
fn an_edit_that_is_not_pushed_ends_the_rest() {
    for (at, other) in [(0, 1), (1, 0)] {
        let mut net = quiet(1, 1);
        let link = net.link_to(at, other);
        for _ in 0..3 {
            net.replicas[at].0.set_backlog(link, 1 << 30);
            net.edit(at, |shop| shop.items().entry("tea").add(1));
            net.pass(100);
            assert!(net.replicas[0].0.state() != net.replicas[1].0.state());
            net.replicas[at].0.set_backlog(link, 0);
            net.pass(10_500);
            net.assert_equal();
            net.pass(40_000);
            assert_eq!(repair_messages(&mut net, at, 20_000), 0);
        }
    }
}
