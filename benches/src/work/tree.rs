//! A tree of 10⁴ nodes without data, each under a random parent.

use crate::contestant::tree::{Loro, Ours};
use crate::measure::{apart, bytes, decoding, each, edits, memory, states};
use crate::replica::{Replica, TreeEdit};
use crate::workload::Random;
use crate::{Job, Row};

static CREATE: Row = Row::time("tree/create", "tree of 10⁴ nodes: create");
static MOVE: Row = Row::time("tree/move", "tree: move");
static MERGE: Row = Row::time("tree/merge", "tree: merge a state, 10³ moves on each side");
static LOAD: Row = Row::time("tree/load", "tree after 10⁴ moves: load and read");
static BYTES: Row = Row::bytes("tree/bytes", "tree after 10⁴ moves: encoded, per node");
static MEMORY: Row = Row::bytes("tree/memory", "tree after 10⁴ moves: memory per node");

const NODES: usize = 10_000;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    each!(jobs, R in [Ours, Loro] => edits(&CREATE, NODES, || (R::new(1), births())));
    each!(jobs, R in [Ours, Loro] => edits(&MOVE, NODES, || (R::of(&births()), moves(2, NODES))));
    each!(jobs, R in [Ours, Loro] => states::<R>(&MERGE, 1, || apart(&births(), &moves(2, 1_000), &moves(3, 1_000))));
    each!(jobs, R in [Ours, Loro] => decoding(&LOAD, 1, moved::<R>));
    each!(jobs, R in [Ours, Loro] => bytes(&BYTES, NODES, moved::<R>));
    each!(jobs, R in [Ours, Loro] => memory(&MEMORY, NODES, moved::<R>));
    jobs
}

/// An older node or the root, so that no move closes a cycle.
fn parent(random: &mut Random, node: usize) -> Option<usize> {
    random.below(node + 1).checked_sub(1)
}

fn births() -> Vec<TreeEdit> {
    let mut random = Random::new(1);
    (0..NODES).map(|node| TreeEdit::Create { parent: parent(&mut random, node) }).collect()
}

fn moves(seed: u64, count: usize) -> Vec<TreeEdit> {
    let mut random = Random::new(seed);
    let one = |_| {
        let node = random.below(NODES);
        TreeEdit::Move { node, parent: parent(&mut random, node) }
    };
    (0..count).map(one).collect()
}

fn moved<R: Replica<Edit = TreeEdit>>() -> R {
    let mut tree = R::of(&births());
    tree.fill(&moves(2, NODES));
    tree
}
