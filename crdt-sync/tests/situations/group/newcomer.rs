//! A replica that meets all members at once loads the state from one of them.

use super::network::{Network, id};

const MEMBERS: usize = 7;

/// Adds names that do not compress, and returns the bytes of the state.
fn fill(network: &mut Network, edits: usize) -> u64 {
    let before = network.replicas[0].state().names().len();
    for edit in 0..edits {
        let names = (0..50).map(|name| id(before + 50 * edit + name).to_string());
        network
            .input(0, |replica, now| replica.edit(now, |data| names.for_each(|name| _ = data.names().insert(name))))
            .unwrap();
        network.pass(10);
    }
    network.pass(500);
    network.replicas[0].state().encode().len() as u64
}

/// The bytes that a replica has received and sent.
fn traffic(network: &Network, at: usize) -> u64 {
    let stats = network.replicas[at].stats();
    stats.received.iter().chain(&stats.sent).map(|tier| tier.bytes).sum()
}

#[test]
fn newcomers_load_the_state_once_and_send_none_of_it_back() {
    for log_bytes_max in [0, 1 << 20] {
        let mut network = Network::new(MEMBERS + 3, |config| config.limits.log_bytes_max = log_bytes_max);
        network.link_all(0..MEMBERS);
        network.pass(1_000);
        let state = fill(&mut network, 40);

        network.link_all(0..MEMBERS + 3);
        network.pass(3_000);
        let newcomers = MEMBERS..MEMBERS + 3;
        assert!(network.have(newcomers.clone(), network.replicas[0].received()));
        for at in newcomers.clone() {
            let received: u64 = network.replicas[at].stats().received.iter().map(|tier| tier.bytes).sum();
            assert!(received < state * 3 / 2, "{received} bytes for a state of {state}");
        }
        let to_members = (0..MEMBERS).flat_map(|member| newcomers.clone().map(move |at| (at, member)));
        assert!(to_members.clone().all(|link| !network.pushes.contains(&link)));
    }
}

#[test]
fn a_member_that_returns_loads_what_it_has_missed_once() {
    let mut network = Network::mesh(MEMBERS, |_| ());
    network.isolate(3);
    let state = fill(&mut network, 40);
    let before = traffic(&network, 3);

    network.link_all(0..MEMBERS);
    network.pass(3_000);
    let bytes = traffic(&network, 3) - before;
    assert!(network.have([3], network.replicas[0].received()) && bytes < state * 3 / 2, "{bytes} for {state}");
}

#[test]
fn a_member_that_hangs_delays_a_newcomer_only_for_a_while() {
    for hung in 0..3 {
        let mut network = Network::new(4, |_| ());
        network.link_all(0..3);
        let dots = network.edit(0);
        network.pass(1_000);

        network.link_all(0..4);
        network.pass(1);
        network.hung.insert(hung);
        network.within(4_000, |network| network.have([3], &dots));
    }
}

/// One frame took longer than a member may be silent, so the newcomer turned to the next one, and so on.
#[test]
fn a_newcomer_on_a_slow_line_loads_the_state_once() {
    let newcomer = 3;
    // At the lower rate, the sender hears nothing for longer than a repair may be idle.
    for (log_bytes_max, bytes_per_ms) in [(0, 5), (1 << 20, 5), (0, 1), (1 << 20, 1)] {
        let mut network = Network::new(newcomer + 1, |config| config.limits.log_bytes_max = log_bytes_max);
        network.link_all(0..newcomer);
        network.pass(1_000);
        let state = fill(&mut network, 40);

        network.slow = Some((newcomer, bytes_per_ms));
        network.link_all(0..newcomer + 1);
        network.pass(3 * state / bytes_per_ms);
        let bytes = traffic(&network, newcomer);
        assert!(network.have([newcomer], network.replicas[0].received()));
        assert!(bytes < state * 3 / 2, "{bytes} bytes for a state of {state}");
    }
}
