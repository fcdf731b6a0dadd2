//! Counts the instructions of each row of the table.
//!
//! Each operation runs on a field with N elements, 2 N earlier writers and N / 2 steps to undo, and on one with ten times as many
//! of each. To find a cause, `GROWTH_OF=size`, `writers` or `history` lets only that one grow. `GROWTH_N` sets N, and
//! `--nocapture` shows all counts.

use std::collections::HashSet;
use std::env;

use crdt_core::codec::Kind;

use super::field::{Field, Scale};
use super::table::{self, Operation, Type, Work};
use crate::instructions::{Meter, is_counted_here};

/// What a logarithm and fuller leaves may add. A cost in proportion would be ten times as high.
const SLACK: u64 = 2;

/// Each test starts valgrind once, so small types share one.
macro_rules! tests {
    ($($name:ident: $($kind:ident)+, $reason:literal;)+) => {
        pub(super) const KINDS: &[Kind] = &[$($(Kind::$kind),+),+];

        $(
            #[test]
            #[ignore = $reason]
            fn $name() {
                assert_no_growth(&[$(Kind::$kind),+]);
            }
        )+
    };
}

tests! {
    no_operation_of_counters_grows: GCounter PnCounter BoundedCounter Counter, "needs valgrind";
    no_operation_of_registers_and_flags_grows: LwwRegister MvRegister EwFlag DwFlag, "needs valgrind";
    no_operation_of_sets_grows: GSet OrSet RwSet, "needs valgrind";
    no_operation_of_maps_and_json_grows: OrMap, "very slow, and needs valgrind";
    no_operation_of_other_maps_and_records_grows: LwwMap GMap Record, "needs valgrind";
    no_operation_of_texts_grows: Text, "needs valgrind";
    no_operation_of_rich_texts_grows: RichText, "very slow, and needs valgrind";
    no_operation_of_lists_grows: List, "very slow, and needs valgrind";
    no_operation_of_trees_grows: Tree, "needs valgrind";
}

/// The meter recognises the growth of a table by the name of a function, which a new compiler may change.
#[test]
#[ignore = "needs valgrind"]
fn the_growth_of_a_hash_table_is_not_counted() {
    if !is_counted_here() {
        return;
    }
    let mut full = HashSet::with_capacity(10_000);
    let capacity = full.capacity();
    full.extend(0..capacity);

    let instructions = Meter::start().count(|| assert!(full.insert(capacity)));
    assert!(full.capacity() > capacity && instructions < capacity as u64, "{instructions} instructions");
}

fn assert_no_growth(kinds: &[Kind]) {
    if !is_counted_here() {
        return;
    }
    let n = env::var("GROWTH_N").map_or(100, |n| n.parse().unwrap());
    let grown = |name| if env::var("GROWTH_OF").ok().is_none_or(|chosen| chosen == name) { 10 * n } else { n };
    let small = Scale { size: n, writers: 2 * n, history: n / 2 };
    let large = Scale { size: grown("size"), writers: 2 * grown("writers"), history: grown("history") / 2 };
    let types = table::types().into_iter().filter(|of| kinds.contains(&of.kind));
    let mut all: Vec<_> = types.map(|of| ([small, large].map(|scale| Field::new(&of, scale)), of)).collect();
    let (mut meter, mut faults) = (Meter::start(), Vec::new());
    for (fields, of) in &mut all {
        for operation in table::common(of).iter().chain(&of.operations) {
            faults.extend(check(of, operation, fields, &mut meter));
        }
    }
    assert!(!all.is_empty() && faults.is_empty(), "these grow:\n{}", faults.join("\n"));
    // Under callgrind that takes seconds.
    std::mem::forget(all);
}

/// Returns the costs that grow too much.
fn check(of: &Type, operation: &Operation, fields: &mut [Field; 2], meter: &mut Meter) -> Vec<String> {
    let factor = match operation.work {
        Work::ReadAll(_) | Work::EditAll(_) | Work::TypedAll(_) => 10 * SLACK,
        // Putting an old entry back doubles in cost once, below 500 elements. `GROWTH_N=1000` shows that it is flat above.
        Work::Refused(_) => SLACK + 1,
        Work::Resolving(_) => SLACK * SLACK,
        _ => SLACK,
    };
    let [small, large] = fields.each_mut().map(|field| field.costs(&operation.work, meter));
    let mut faults = Vec::new();
    for ((what, small), (_, large)) in small.into_iter().zip(large) {
        let line = format!("{:?} {}, {what}: {small} -> {large}", of.kind, operation.name);
        eprintln!("{:5.2} {line}", large as f64 / small as f64);
        faults.extend((large > factor * small).then_some(line));
    }
    faults
}
