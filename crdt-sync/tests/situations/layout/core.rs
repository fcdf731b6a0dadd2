//! The layers of crdt-core. Its modules import the commonest names through `lib.rs`, so these are resolved first.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::{Module, paths, sources};

/// A module may import those of its own layer and of earlier ones.
const LAYERS: &[&str] = &[
    "collections",
    "merge error",
    "clock",
    "value codec",
    "data",
    "state",
    "types",
    "visibility",
    "plain",
    "migration",
    "history",
    "versions",
    "estimate parallel serialize textbook",
    "laws",
    "internal",
];

/// The modules that import a later layer, each with that layer and the reason.
const EXCEPTIONS: &[(&str, &str)] = &[
    // `Canonical` and `decode` have public names there.
    ("codec", "state"),
    // The released `DotStore` names `Document` and `BoundedCounter`.
    ("state::store", "types"),
    // Every cursor guards the voters, and what a struct keeps of unknown or unfit fields. All of those lie in a `Document`.
    ("state::edit", "types"),
    ("state::edit::stored_keys", "types"),
    ("state::edit::unfit", "types"),
    // The content of an item that moves whole is a `Node`.
    ("state::contents", "types"),
    ("state::edit::scope", "types"),
    // A patch carries the blocks of a rich text.
    ("state::patch", "types"),
    // The cursor of JSON takes plain data, and has it planned.
    ("types::json", "plain"),
    // These macros expand in other crates, so they need public paths.
    ("laws::enrol::fields", "internal"),
    ("types::record::fields", "internal"),
    ("types::record::fields", "plain"),
    // An export reads the text as plain data.
    ("types::rich_text::formats", "plain"),
];

fn layer_of(name: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.split(' ').any(|other| other == name))
}

/// Maps each name that `lib.rs` exports to the module that it comes from.
fn homes(root: &str) -> BTreeMap<String, String> {
    let exports = root.split(';').filter_map(|item| item.split_once("pub use ")).map(|(_, names)| names);
    let paths = exports.flat_map(|names| paths(&[], &format!("use crate::{};", names.trim_start_matches("crate::"))));
    paths.filter(|path| path.len() > 1).map(|path| (path[path.len() - 1].clone(), path[0].clone())).collect()
}

#[test]
fn each_folder_of_core_imports_only_those_before_it() {
    let mut all: Vec<(Module, String)> = Vec::new();
    sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../crdt-core/src/lib.rs"), Vec::new(), &mut all);
    let (_, root) = all.pop().unwrap();
    let homes = homes(&root);
    assert_eq!((&*homes["Causal"], &*homes["Edit"], &*homes["Text"]), ("state", "state", "types"));

    let (mut upward, mut count) = (BTreeSet::new(), 0);
    for (module, code) in &all {
        let own = layer_of(&module[0]).unwrap_or_else(|| panic!("give `{}` a place in LAYERS", module[0]));
        for path in paths(module, code).iter().filter(|path| !path.is_empty()) {
            let home = homes.get(&path[0]).unwrap_or(&path[0]);
            count += 1;
            if layer_of(home).is_some_and(|layer| layer > own) {
                upward.insert((module.join("::"), home.clone()));
            }
        }
    }
    assert!(count > 1_000, "found only {count} imports");
    let allowed = BTreeSet::from_iter(EXCEPTIONS.iter().map(|(module, home)| (module.to_string(), home.to_string())));
    assert_eq!(upward, allowed);
    assert!(EXCEPTIONS.len() <= 15);
}
