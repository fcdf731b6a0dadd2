//! A node, and peers whose frames the test writes.

use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::{OrSet, Timestamp};

use super::*;
use crate::drive::node::Node;
use crate::persistence::MemoryStorage;
use crate::primitives::{Config, LinkKind, Open, ScopeId};
use crate::wire::{FrameWriter, Message};

type Set = OrSet<u64>;

fn config() -> Config {
    let limits = Limits { roster_max: 8, ..Limits::default() };
    Config { limits, ..Config::new(ScopeId::from_bytes([4; 16])) }
}

/// A link, and somebody at its other end.
struct Other {
    peer: PeerId,
    _link: Outgoing,
    writer: FrameWriter,
}

impl Other {
    fn up(node: &Node<Set>) -> Self {
        let (peer, link) = node.core.link_up(|_, _, _| ()).unwrap();
        let config = config();
        Self { peer, _link: link, writer: FrameWriter::new(LinkKind::Stream, config.scope, &config.limits) }
    }

    fn says(&mut self, node: &Node<Set>, message: &Message<Set>) {
        node.core.receive(self.peer, &self.writer.write(message)).unwrap();
    }

    fn is(&mut self, node: &Node<Set>, id: u128) {
        let mut open = Open::new(ReplicaId::from_u128(id), 1, &config());
        open.schema = Set::KIND as u64;
        self.says(node, &Message::Open(open));
    }

    fn has(&mut self, node: &Node<Set>, dots: DotSet) {
        self.says(node, &Message::Have(dots));
    }
}

fn node_with_an_edit() -> (Node<Set>, DotSet) {
    let node = Node::<Set>::open(MemoryStorage::new(), config()).unwrap();
    node.edit(|set| set.insert(1_u64)).wait().unwrap();
    let received = node.received();
    (node, received)
}

fn spread(node: &Node<Set>, peers: usize) -> bool {
    node.spread(peers, Duration::ZERO).wait()
}

/// Each id that was ever said had its own set of dots, for ever, with whatever the peer claimed.
#[test]
fn made_up_ids_and_claims_cost_bounded_memory() {
    let (node, received) = node_with_an_edit();
    let foreign = (1..1_000).filter_map(|n| crdt_core::clocks::Dot::new(ReplicaId::from_u128(7), 2 * n));
    let mut claims: DotSet = foreign.collect();
    claims.union_with(&received);
    for id in 1_000..1_100 {
        let mut other = Other::up(&node);
        other.is(&node, id);
        other.has(&node, claims.clone());
        node.core.link_down(other.peer);
    }
    assert!(spread(&node, 8) && !spread(&node, 9), "only those in the roster are kept");
}

#[test]
fn stamps_follow_a_peer_whose_clock_is_ahead() {
    let (node, _) = node_with_an_edit();
    let mut other = Other::up(&node);
    other.is(&node, 1);
    let own = crate::primitives::Own { replica: ReplicaId::from_u128(1), first: 1, last: 1 };
    let time = Timestamp::new(node.stamp().ms() + config().limits.skew_ms_max / 2, 0);
    let payload = crate::wire::Payload::Edit(crdt_core::Delta::retiring(own.to_dot_set(), DotSet::new()));
    let record = crate::wire::Record { own, after: DotSet::new(), time, payload, extensions: Vec::new() };
    other.says(&node, &Message::Push(vec![Arc::new(record)]));
    assert!(node.stamp() > time);
}

#[test]
fn a_peer_that_goes_on_under_a_fresh_id_is_one_peer() {
    let (node, received) = node_with_an_edit();
    let mut other = Other::up(&node);
    other.is(&node, 1);
    other.has(&node, received.clone());
    assert!(spread(&node, 1));
    other.is(&node, 2);
    assert!(!spread(&node, 1), "nobody who is there has said so");
    other.has(&node, received.clone());
    assert!(spread(&node, 1) && !spread(&node, 2));

    // One that went away still has it on its disk.
    node.core.link_down(other.peer);
    let mut third = Other::up(&node);
    third.is(&node, 3);
    third.has(&node, received);
    assert!(spread(&node, 2) && !spread(&node, 3));
}

#[test]
fn what_spread_under_an_id_that_was_lost_meanwhile_has_spread() {
    let (node, received) = node_with_an_edit();
    let waiting = node.spread(1, Duration::ZERO);
    let mut other = Other::up(&node);
    other.is(&node, 1);
    other.has(&node, received.clone());

    let me = node.id();
    let mut forged = DotSet::new();
    forged.insert_run(me, 1, 9);
    other.has(&node, forged);
    assert_ne!(node.id(), me);
    assert!(waiting.wait());
    node.edit(|set| set.insert(2_u64)).wait().unwrap();
    assert!(!spread(&node, 1));
    other.has(&node, node.received());
    assert!(spread(&node, 1));
}

/// A frame that arrived after the first close made a batch, and the second close waited for it for ever.
#[test]
fn a_second_close_waits_for_no_batch_that_came_after_the_first() {
    let config = Config::new(ScopeId::named("twice"));
    let node = Node::<OrSet<u8>>::open(MemoryStorage::new(), config).unwrap();
    node.clone().close().wait().unwrap();
    node.core.input(|machine, now| machine.replica.close(now));
    assert!(node.core.close() <= node.core.durable.read(|durable| durable.ticket));
}
