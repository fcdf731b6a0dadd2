//! Who may import whom. `docs/internals/architecture.md` has the picture.

mod core;

use std::fs;
use std::path::Path;

/// The children of a module, in layers. A child may import those of earlier layers, so there is no circle.
const LAYERS: &[(&str, &[&str])] = &[
    (
        "",
        &[
            "primitives",
            "platform",
            "model",
            "wire",
            "persistence",
            "sketch strong",
            "repair",
            "replica",
            "backends",
            "drive sim",
            "relay",
            "app internal sans_io service",
        ],
    ),
    ("backends", &["permissions", "files", "restore_marker", "redb", "log", "sqlite"]),
    (
        "replica",
        &[
            "roster voting",
            "identity journal",
            "links",
            "view",
            "delivery",
            "rescue order calls rights quota conflicts group",
            "flow",
            "health session",
        ],
    ),
    ("drive", &["core", "node", "net", "across documents engine policy sequencer"]),
    ("relay", &["base", "config", "auth", "database", "documents", "cluster", "connection", "http", "listener"]),
];

/// These implement `Replica`, or use its methods. The parts do not know it.
const AROUND_THE_PARTS: [&str; 3] = ["flow", "health", "session"];

/// These only gather names for users, and the docs print the paths that they import. So they may use those of the root.
const IMPORTS_OF_USERS: [&str; 2] = ["app", "service"];

type Module = Vec<String>;

/// Each module of the library with its code, without comments and tests.
fn sources(file: &Path, module: Module, all: &mut Vec<(Module, String)>) {
    let text = fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    let lines: Vec<&str> = text.lines().take_while(|line| *line != "mod tests {").collect();
    let folder = if module.is_empty() { file.with_file_name("") } else { file.with_extension("") };
    for [_, line] in
        lines.array_windows().filter(|[above, _]| !above.contains("cfg(test") && !above.contains("all(test"))
    {
        let declared = line.rsplit_once("mod ").filter(|(before, _)| !before.contains("//"));
        if let Some(name) = declared.and_then(|(_, name)| name.strip_suffix(';')) {
            sources(&folder.join(format!("{name}.rs")), [module.clone(), vec![name.into()]].concat(), all);
        }
    }
    all.push((module, lines.iter().map(|line| line.split("//").next().unwrap().to_owned() + "\n").collect()));
}

/// The paths within this crate that some code names, each from the root.
fn paths(module: &[String], code: &str) -> Vec<Module> {
    let mut spelled = code.replace("::", " :: ");
    for sign in "{}(),;<>&[]$=!|".chars() {
        spelled = spelled.replace(sign, &format!(" {sign} "));
    }
    let words: Vec<&str> = spelled.split_whitespace().collect();
    let mut found = Vec::new();
    for at in 1..words.len().saturating_sub(1) {
        // `pub(in crate::drive)` imports nothing.
        if matches!(words[at], "crate" | "super") && words[at + 1] == "::" && !matches!(words[at - 1], "::" | "in") {
            follow(&mut &words[at..], module.to_vec(), &mut found);
        }
    }
    found
}

fn follow(words: &mut &[&str], mut path: Module, found: &mut Vec<Module>) {
    match *words.split_off_first().unwrap() {
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        "self" => {}
        "{" => loop {
            match words[0] {
                "}" => return *words = &words[1..],
                "," => *words = &words[1..],
                "as" => *words = &words[2..],
                _ => follow(words, path.clone(), found),
            }
        },
        name => path.push(name.into()),
    }
    if let ["::", rest @ ..] = *words {
        *words = rest;
        return follow(words, path, found);
    }
    found.push(path);
}

fn library() -> Vec<(Module, String)> {
    let mut all = Vec::new();
    sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src/lib.rs"), Vec::new(), &mut all);
    all
}

fn may_import(module: &[String], path: &[String]) -> bool {
    let common = module.iter().zip(path).take_while(|(mine, its)| mine == its).count();
    let parent = module[..common].join("::");
    let layers = LAYERS.iter().find(|(name, _)| *name == parent);
    let (Some((_, layers)), Some(from), Some(to)) = (layers, module.get(common), path.get(common)) else { return true };
    let layer = |name: &str| layers.iter().position(|layer| layer.split(' ').any(|other| other == name));
    let own = layer(from).unwrap_or_else(|| panic!("give `{from}` a place in LAYERS"));
    // What is no child is an item or a re-export of the parent, which knows all its children.
    let may_know_parent = match parent.as_str() {
        "" => IMPORTS_OF_USERS.contains(&from.as_str()),
        "replica" => AROUND_THE_PARTS.contains(&from.as_str()),
        _ => false,
    };
    layer(to).map_or(may_know_parent, |other| other < own)
}

#[test]
fn each_folder_imports_only_those_before_it() {
    let all = library();
    let imports: Vec<_> =
        all.iter().flat_map(|(module, code)| paths(module, code).into_iter().map(move |path| (module, path))).collect();
    assert!(imports.len() > 1_000, "found only {} imports", imports.len());
    let wrong = imports.iter().filter(|(module, path)| !may_import(module, path));
    let wrong: Vec<_> =
        wrong.map(|(module, path)| format!("{} imports {}", module.join("::"), path.join("::"))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_parts_of_the_relay_keep_to_themselves() {
    for (module, code) in library().iter().filter(|(module, _)| module.len() > 1 && module[0] == "relay") {
        let words: Vec<&str> = code.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
        for backend in ["sqlite", "Sqlite", "rusqlite", "Postgres", "tokio_postgres"] {
            assert!(module[1] == "database" || !words.contains(&backend), "{module:?} names {backend}");
        }
        assert!(!code.contains("impl Relay {"), "{module:?} extends the relay");
        for level in ["debug", "info", "warn", "error"] {
            assert!(!code.contains(&format!("tracing::{level}")), "{module:?} logs past the filters of operators");
        }
    }
}

#[test]
fn only_the_backends_keep_files_and_sqlite_needs_no_redb() {
    for (module, code) in library() {
        let forbidden: &[&str] = match &module[..] {
            [first, ..] if first == "persistence" => &["fs", "redb"],
            [first, second, ..] if first == "backends" && second == "sqlite" => &["redb", "RedbStorage"],
            _ => &[],
        };
        // The name of the feature is a string, so it keeps its quotes.
        let mut words = code.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '"');
        assert_eq!(words.find(|word| forbidden.contains(word)), None, "{module:?}");
    }
}

#[test]
fn a_wrong_import_is_found_however_it_is_spelled() {
    let module = ["replica", "journal", "batch"].map(String::from);
    for (code, is_allowed) in [
        ("use crate::primitives::{Config, few::{self as _, Few}};", true),
        ("use super::super::roster::Roster;", true),
        ("use crate::Config;", false),
        ("use crate::replica::Replica;", false),
        ("use super::super::{roster, links::Links};", false),
        ("fn f(node: &crate::drive::Node<S>) {}", false),
    ] {
        assert_eq!(paths(&module, code).iter().all(|path| may_import(&module, path)), is_allowed, "{code}");
    }
}
