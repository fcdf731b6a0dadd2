//! A map of 10⁴ keys of nine bytes to random `u64`, written again and again.
//!
//! yrs, Loro and automerge order concurrent writes by id, not by time. yrs and Loro merge bytes: decoding counts, encoding does
//! not.

use crate::contestant::{automerge, crdt_kit, crdts, dson, loro, ours, table, yrs};
use crate::measure::{apart, bytes, each, edits, states};
use crate::replica::{Replica, Write};
use crate::workload::{keys, numbers, shuffled, wall_ms};
use crate::{Job, Row};

static OVERWRITE: Row = Row::time("map/overwrite", "map of 10⁴ registers: overwrite");
static MERGE: Row = Row::time("map/merge_overwritten", "map: merge a state that overwrote all ten times");
static BYTES_ONCE: Row = Row::bytes("map/bytes_once", "map: encoded, per key");
static BYTES_RANDOM: Row = Row::bytes("map/bytes_random", "map: encoded after 10⁵ random overwrites, per key");

const KEYS: usize = 10_000;
const OVERWRITES: usize = 10 * KEYS;

type Ours = ours::Registers;
type Table = table::Registers;
type Crdts = crdts::Registers;
type Kit = crdt_kit::Registers;
type Yrs = yrs::Document;
type Loro = loro::Document;
type Automerge = automerge::Document;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    each!(jobs, R in [Ours, Table, Crdts, Kit, Yrs, Loro] => edits(&OVERWRITE, OVERWRITES, || (R::of(&first()), later())));
    each!(jobs, R in [Ours, Table, Crdts, Kit, dson::Registers, Yrs, Loro, Automerge] => {
        states::<R>(&MERGE, 1, || apart(&first(), &[], &later()))
    });
    each!(jobs, R in [Ours, Crdts, Kit, Yrs, Loro, Automerge] => bytes(&BYTES_ONCE, KEYS, || R::of(&first())));
    each!(jobs, R in [Ours, Crdts, Kit, Yrs, Loro, Automerge] => {
        bytes(&BYTES_RANDOM, KEYS, || R::of(&writes(0, [keys(KEYS), shuffled(9, &in_turn())].concat())))
    });
    jobs
}

/// A write to each key, after so many earlier ones.
fn writes(earlier: usize, keys: Vec<String>) -> Vec<Write> {
    let values = numbers(8 + earlier as u64, keys.len());
    let write = |((key, value), number)| Write { wall_ms: wall_ms(number), key, value: Some(value) };
    keys.into_iter().zip(values).zip(earlier..).map(write).collect()
}

fn in_turn() -> Vec<String> {
    keys(KEYS).into_iter().cycle().take(OVERWRITES).collect()
}

fn first() -> Vec<Write> {
    writes(0, keys(KEYS))
}

fn later() -> Vec<Write> {
    writes(KEYS, in_turn())
}
