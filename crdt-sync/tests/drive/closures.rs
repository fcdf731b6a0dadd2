//! What the closure of an edit, a commit or a read may ask of its own node.

use std::time::Duration;

use crdt_core::{Timestamp, Writer};
use crdt_sync::drive::Node;

use super::commits::voters_of;
use super::{Names, node};

const PATIENCE: Duration = Duration::from_mins(1);

#[test]
fn stamps_ascend_inside_and_outside_of_closures() {
    let (voters, _services, _links) = voters_of::<Names>();
    let node = &voters[0];
    let mut session = node.session().unwrap();
    let twice = |node: &Node<Names>| [node.stamp(), node.stamp()];

    let mut stamps: Vec<Timestamp> = Vec::new();
    for round in 0..10 {
        stamps.extend(node.read(|_| twice(node)));
        stamps.extend(twice(node));
        stamps.extend(node.edit(|_| twice(node)).wait().unwrap());
        stamps.extend(session.edit(PATIENCE, |_| twice(node)).wait().unwrap());
        let committed = node.commit(PATIENCE, |names| {
            names.insert(round.to_string());
            Ok::<_, String>(twice(node))
        });
        stamps.extend(committed.wait().unwrap());
    }
    assert!(stamps.is_sorted_by(|before, after| before < after), "{stamps:?}");
}

#[test]
fn a_closure_gets_the_present_id() {
    let node = node();
    let first = node.id();
    assert_eq!(node.edit(|_| node.id()).wait().unwrap(), first);

    // An edit that somebody else has made under its id makes the node take a fresh one.
    let mut copy = node.read_causal(Clone::clone);
    node.merge(copy.edit(&mut Writer::new(first), |names| names.insert("tea")).0).wait().unwrap();
    let inside = node.read(|_| node.id());
    assert!(inside != first && inside == node.id());
}
