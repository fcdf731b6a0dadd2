//! No operation costs more because of what it does not touch.
//!
//! Each operation of `table.rs` runs on a field with N elements, 2 N earlier writers and N / 2 steps to undo, and on one with ten
//! times as many of each. To find a cause, `GROWTH_OF=size`, `writers` or `history` lets only that one grow. `GROWTH_KIND=Text`
//! runs one type, `GROWTH_N` sets N, and `--nocapture` shows all counts.

mod field;
mod pasts;
mod rich;
mod table;
mod typed;

use std::path::Path;
use std::{env, fs};

use crdt_core::Kind;

use crate::instructions::{Meter, is_counted_here};
use field::{Field, Scale};
use table::{Operation, Type, Work};

/// What a logarithm and fuller leaves may add. A cost in proportion would be ten times as high.
const SLACK: u64 = 2;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs valgrind")]
fn no_operation_grows_with_size_writers_or_history() {
    if !is_counted_here() {
        return;
    }
    let n = env::var("GROWTH_N").map_or(100, |n| n.parse().unwrap());
    let is_chosen = |variable, name: &str| env::var(variable).ok().is_none_or(|chosen| chosen == name);
    let grown = |name| if is_chosen("GROWTH_OF", name) { 10 * n } else { n };
    let small = Scale { size: n, writers: 2 * n, history: n / 2 };
    let large = Scale { size: grown("size"), writers: 2 * grown("writers"), history: grown("history") / 2 };
    let types = table::types().into_iter().filter(|of| is_chosen("GROWTH_KIND", &format!("{:?}", of.kind)));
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
        Work::ReadAll(_) | Work::EditAll(_) => 10 * SLACK,
        // Putting an old entry back doubles in cost once, below 500 elements. `GROWTH_N=1000` shows that it is flat above.
        Work::Refused(_) => SLACK + 1,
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

#[test]
fn the_table_has_every_type_and_every_public_method() {
    let types = table::types();
    for &kind in Kind::KNOWN {
        assert!(types.iter().any(|of| of.kind == kind), "add {kind:?} to tests/operations/table.rs");
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/types");
    let (mut paths, mut missing) = (vec![root.clone()], Vec::new());
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let module = path.strip_prefix(&root).unwrap().with_extension("");
        let owners = types.iter().filter(|of| of.modules.iter().any(|name| module.starts_with(name)));
        let rows: Vec<_> = owners
            .flat_map(|of| &of.operations)
            .filter_map(|row| row.name.split(' ').next())
            .flat_map(|names| names.split('/'))
            .collect();
        for line in fs::read_to_string(&path).unwrap().lines() {
            let Some(name) = line.trim().strip_prefix("pub fn ").and_then(|rest| rest.split(['(', '<']).next()) else {
                continue;
            };
            if !rows.contains(&name) && !table::is_no_operation(&module, name) {
                missing.push(format!("{}: {name}", module.display()));
            }
        }
    }
    assert!(missing.is_empty(), "add these to tests/operations/table.rs: {missing:#?}");
}
