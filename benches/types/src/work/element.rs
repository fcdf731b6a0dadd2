//! Sets of the sizes that most programs have: ten strings, and a thousand of a user's own structs.
//!
//! crdt-core checks that each new struct reads back, and stores the names of its fields. postcard does neither.

use super::MESSAGES;
use crate::contestant::{crdt_kit, crdts, ours};
use crate::measure::{apart, decoding, each, edits, encoding, passing_on, receiving, receiving_states, through_json};
use crate::replica::{Replica, SetEdit};
use crate::workload::{inserts, names, numbers};
use crate::{Job, Row};
use serde::{Deserialize, Serialize};

static EDIT: Row = Row::time("ten/edit", "set of 10 strings: insert or remove");
static PASS_ON: Row = Row::time("ten/pass_on", "set of 10 strings: edit, encode, decode, merge");
static RECEIVE: Row = Row::time("ten/receive", "set of 10 strings: decode and merge a delta");
static STATE: Row = Row::time("ten/receive_state", "set of 10 strings: decode and merge a state");
static ENCODE: Row = Row::time("ten/encode", "set of 10 strings: encode");
static DECODE: Row = Row::time("ten/decode", "set of 10 strings: decode");
static JSON: Row = Row::time("ten/json", "set of 10 strings: to JSON and back");
static JSON_LARGE: Row = Row::time("thousand/json", "set of 10³ strings: to JSON and back");
static STRUCT_INSERT: Row = Row::time("struct/insert", "set of 10³ structs: insert");
static STRUCT_RECEIVE: Row = Row::time("struct/receive", "set of 10³ structs: decode and merge an insert");
static STRUCT_ENCODE: Row = Row::time("struct/encode", "set of 10³ structs: encode");
static STRUCT_DECODE: Row = Row::time("struct/decode", "set of 10³ structs: decode");

const FEW: usize = 10;
const MANY: usize = 1_000;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Order {
    number: u64,
    customer: String,
    is_paid: bool,
}

impl crdt_core::Custom for Order {}

pub fn jobs() -> Vec<Job> {
    let mut jobs = strings();
    jobs.extend(structs());
    jobs
}

fn strings() -> Vec<Job> {
    type Ours = ours::Set<String>;
    type Crdts = crdts::Set<String>;
    type Kit = crdt_kit::Set<String>;

    let mut jobs = Vec::new();
    each!(jobs, R in [Ours, Crdts, Kit] => edits(&EDIT, MESSAGES, replacements::<R>));
    each!(jobs, R in [Ours, Crdts, Kit] => passing_on(&PASS_ON, MESSAGES, replacements::<R>));
    each!(jobs, R in [Ours, Crdts, Kit] => receiving(&RECEIVE, MESSAGES, replacements::<R>));
    each!(jobs, R in [Ours, Crdts, Kit] => receiving_states::<R>(&STATE, MESSAGES, || {
        apart(&inserts(names(1, FEW - 1)), &inserts(names(2, 1)), &inserts(names(3, 1)))
    }));
    each!(jobs, R in [Ours, Crdts, Kit] => encoding(&ENCODE, MESSAGES, || R::of(&inserts(names(1, FEW)))));
    each!(jobs, R in [Ours, Crdts, Kit] => decoding(&DECODE, MESSAGES, || R::of(&inserts(names(1, FEW)))));
    for (row, size, count) in [(&JSON, FEW, MESSAGES), (&JSON_LARGE, MANY, 1)] {
        each!(jobs, R in [Ours, Crdts, Kit] => through_json(row, count, move || R::of(&inserts(names(1, size)))));
    }
    jobs
}

/// A small set, and edits that insert a new string and remove the oldest by turns.
fn replacements<R: Replica<Edit = SetEdit<String>>>() -> (R, Vec<SetEdit<String>>) {
    let all = names(1, FEW + MESSAGES / 2);
    let replace = |(new, old): (&String, &String)| [SetEdit::Insert(new.clone()), SetEdit::Remove(old.clone())];
    (R::of(&inserts(all[..FEW].to_vec())), all[FEW..].iter().zip(&all).flat_map(replace).collect())
}

fn structs() -> Vec<Job> {
    type Ours = ours::Set<Order>;
    type Crdts = crdts::Set<Order>;
    type Kit = crdt_kit::Set<Order>;

    let mut jobs = Vec::new();
    each!(jobs, R in [Ours, Crdts, Kit] => {
        edits(&STRUCT_INSERT, MESSAGES, || (R::of(&orders(1, MANY)), orders(2, MESSAGES)))
    });
    each!(jobs, R in [Ours, Crdts, Kit] => {
        receiving(&STRUCT_RECEIVE, MESSAGES, || (R::of(&orders(1, MANY)), orders(2, MESSAGES)))
    });
    each!(jobs, R in [Ours, Crdts, Kit] => encoding(&STRUCT_ENCODE, 1, || R::of(&orders(1, MANY))));
    each!(jobs, R in [Ours, Crdts, Kit] => decoding(&STRUCT_DECODE, 1, || R::of(&orders(1, MANY))));
    jobs
}

fn orders(seed: u64, count: usize) -> Vec<SetEdit<Order>> {
    let order = |(bits, customer): (u64, String)| Order { number: bits >> 32, customer, is_paid: bits & 1 == 1 };
    inserts(numbers(seed, count).into_iter().zip(names(!seed, count)).map(order))
}
