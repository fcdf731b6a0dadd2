//! What an edit costs a receiving node, with stability, repairs and all else that is sent meanwhile.

use crdt_core::clocks::DotSet;
use crdt_sync::internal::sim::Chance;

use super::network::Network;

const WRITERS: usize = 20;
const EDITS: usize = 100;

#[derive(Debug)]
struct Cost {
    frames: f64,
    bytes: f64,
}

/// Makes twenty edits a second, and waits until they are stable everywhere.
fn write(network: &mut Network, edits: usize) {
    let mut dots = DotSet::new();
    for edit in 0..edits {
        dots.union_with(&network.edit(edit % WRITERS));
        network.pass(50);
    }
    network.within(3_000, |network| network.is_stable_everywhere(&dots));
}

fn cost(mut network: Network) -> Cost {
    let frames = |network: &Network| network.sum(|stats| stats.sent.iter().map(|tier| tier.messages).sum());
    let bytes = |network: &Network| network.sum(|stats| stats.sent.iter().map(|tier| tier.bytes).sum());
    // The first edit of each writer takes all near links.
    write(&mut network, WRITERS);
    let frames_before = frames(&network);
    let bytes_before = bytes(&network);

    write(&mut network, EDITS);
    let deliveries = (EDITS * (network.replicas.len() - 1)) as f64;
    let cost = Cost {
        frames: (frames(&network) - frames_before) as f64 / deliveries,
        bytes: (bytes(&network) - bytes_before) as f64 / deliveries,
    };
    eprintln!("{} nodes: {cost:.2?}", network.replicas.len());
    cost
}

#[track_caller]
fn assert_flat(small: &Cost, large: &Cost) {
    assert!(large.frames <= 1.5 * small.frames && large.bytes <= 1.5 * small.bytes, "{small:?}, then {large:?}");
}

#[test]
fn an_edit_costs_a_node_the_same_in_a_larger_mesh() {
    let small = cost(Network::mesh(20, |_| ()));
    assert!(small.frames <= 4.0, "{small:?}");
    assert_flat(&small, &cost(Network::mesh(40, |_| ())));
}

#[test]
fn a_mesh_that_is_linked_by_hand_takes_few_messages_too() {
    let mut network = Network::unbounded(20, |_| ());
    network.link_all(0..20);
    network.pass(2_000);
    let cost = cost(network);
    assert!(cost.frames <= 4.0, "{cost:?}");
}

#[test]
#[ignore = "very slow"]
fn an_edit_costs_a_node_the_same_in_a_mesh_of_200() {
    let mut network = Network::mesh(200, |_| ());
    network.pass(5_000);
    assert_flat(&cost(Network::mesh(20, |_| ())), &cost(network));
}

/// Only the links that would be near: two random rings. A million links would not fit into one process.
fn two_rings(count: usize) -> Network {
    let mut network = Network::new(count, |_| ());
    let mut chance = Chance::new(1);
    for _ in 0..2 {
        let mut order = Vec::from_iter(0..count);
        order.sort_by_cached_key(|_| chance.draw());
        network.link_ring(&order);
    }
    network.pass(3_000);
    network
}

#[test]
#[ignore = "very slow"]
fn an_edit_costs_a_node_the_same_among_1000_as_among_20() {
    assert_flat(&cost(two_rings(20)), &cost(two_rings(1_000)));
}

/// Returns how often the first edit of a writer is pushed, in the whole group.
fn copies_of_first_edit(network: &mut Network, writer: usize) -> u64 {
    let copies = |network: &Network| network.sum(|stats| stats.records_fresh + stats.records_repeated);
    let before = copies(network);
    let dots = network.edit(writer);
    network.pass(20);
    assert!(network.have(0..network.replicas.len(), &dots));
    network.pass(500);
    copies(network) - before
}

/// Each member got it from the writer, and passed it on to all its neighbours.
#[test]
fn the_first_edit_of_a_writer_reaches_each_peer_three_times_at_most() {
    const MEMBERS: usize = 30;
    for is_bounded in [false, true] {
        let mut network = if is_bounded { Network::new(MEMBERS, |_| ()) } else { Network::unbounded(MEMBERS, |_| ()) };
        network.link_all(0..MEMBERS);
        network.pass(if is_bounded { 5_000 } else { 500 });
        for writer in [0, 7, MEMBERS - 1] {
            let copies = copies_of_first_edit(&mut network, writer);
            assert!(copies <= 3 * (MEMBERS as u64 - 1), "{copies} copies from {writer}, bounded: {is_bounded}");
        }
    }
}

/// Until its tree had settled, a mesh pushed it on the bridges, too.
#[test]
fn a_mesh_that_has_just_formed_pushes_a_first_edit_three_times_for_each_peer_at_most() {
    const MEMBERS: usize = 30;
    for is_bounded in [false, true] {
        let mut network = if is_bounded { Network::new(MEMBERS, |_| ()) } else { Network::unbounded(MEMBERS, |_| ()) };
        network.link_all(0..MEMBERS);
        network.pass(200);
        for writer in 0..8 {
            let copies = copies_of_first_edit(&mut network, writer);
            assert!(copies <= 3 * (MEMBERS as u64 - 1), "{copies} copies from {writer}, bounded: {is_bounded}");
        }
    }
}

#[test]
fn a_member_without_a_link_to_the_writer_gets_its_first_edit_soon_and_later_ones_at_once() {
    let mut network = Network::unbounded(16, |_| ());
    network.link_all(0..16);
    (1..8).for_each(|other| network.cut(0, other));
    network.pass(5_000);

    let first = network.edit(0);
    network.within(400, |network| network.have(0..16, &first));
    network.pass(500);
    let second = network.edit(0);
    network.within(20, |network| network.have(0..16, &second));
}
