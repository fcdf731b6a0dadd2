//! The table has every type, and calls every public method in code whose instructions are counted.

use std::fs;
use std::path::{Path, PathBuf};

use crdt_core::codec::Kind;

use super::table::{self, Operation, Work};

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

/// The code that is counted for a row: its expression, or the closure that its function returns.
fn counted_code(row: &Operation) -> String {
    let (Work::Typed(_) | Work::Resolving(_) | Work::TypedAll(_)) = row.work else { return row.source.to_owned() };
    let (module, function) = row.source.split_once("::").unwrap();
    let file = fs::read_to_string(folder("tests/operations").join(module.trim()).with_extension("rs")).unwrap();
    let (_, body) = file.split_once(&format!("fn {}(", function.trim())).unwrap();
    let (body, _) = body.split_once("\n}\n").unwrap();
    body[body.find("move |").expect("it returns a closure")..].to_owned()
}

/// The methods that a row both names and calls. A name alone proves nothing, and a call alone may stand in a row that may grow.
fn covered(row: &Operation) -> Vec<&'static str> {
    let code: String = counted_code(row).split_whitespace().collect();
    named(row).filter(|name| code.contains(&format!(".{name}("))).collect()
}

fn named(row: &Operation) -> impl Iterator<Item = &'static str> + use<> {
    row.name.split(' ').take(1).flat_map(|names| names.split('/'))
}

/// All public functions under `src/types`, each with its module.
fn public_methods() -> Vec<(PathBuf, String)> {
    let root = folder("src/types");
    let (mut paths, mut methods) = (vec![root.clone()], Vec::new());
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let module = path.strip_prefix(&root).unwrap().with_extension("");
        for line in fs::read_to_string(&path).unwrap().lines() {
            let name = line.trim().strip_prefix("pub fn ").and_then(|rest| rest.split(['(', '<']).next());
            methods.extend(name.map(|name| (module.clone(), name.to_owned())));
        }
    }
    methods
}

#[test]
fn the_table_has_every_type_and_a_test_counts_it() {
    let types = table::types();
    for kind in Kind::KNOWN {
        assert!(types.iter().any(|of| of.kind == *kind), "add {kind:?} to tests/operations/table.rs");
        assert!(super::counted::KINDS.contains(kind), "add {kind:?} to tests/operations/counted.rs");
    }
}

#[test]
fn the_table_calls_every_public_method() {
    let (types, mut faults) = (table::types(), Vec::new());
    for (module, name) in public_methods().iter().filter(|(module, name)| !table::is_no_operation(module, name)) {
        let owners = types.iter().filter(|of| of.modules.iter().any(|owned| module.starts_with(owned)));
        let rows: Vec<_> = owners.flat_map(|of| &of.operations).filter(|row| named(row).any(|it| it == name)).collect();
        faults.extend(rows.is_empty().then(|| format!("no row names {name} of {}", module.display())));
        let idle = rows.iter().filter(|row| !covered(row).contains(&name.as_str()));
        faults.extend(idle.map(|row| format!("the row {:?} does not call {name} of {}", row.name, module.display())));
    }
    assert!(faults.is_empty(), "mend tests/operations/table.rs: {faults:#?}");
}

#[test]
fn a_name_without_a_call_covers_nothing() {
    let row = |name, source, work| covered(&Operation { name, source, work });
    assert_eq!(row("origins/origin_runs", "f.main().origins(..)", Work::Read(|_, _| ())), ["origins"]);
    // This function pushes only to prepare.
    assert_eq!(row("push/iter", "typed::all_of_list", Work::TypedAll(super::typed::all_of_list)), ["iter"]);
}
