//! `cargo xtask bench types [FILTER]`: measures clocks, counters, registers, sets and maps beside their peers, prints the
//! table with its ratios and stores it under `benches/results`.
//!
//! `cargo xtask bench [FILTER]`: the same for documents, texts and sync. Without a filter, it measures the types, too.
//!
//! `cargo xtask bench journeys [TRACE] [OPTIONS]`: what users of the package wait for, in Node and Chromium, beside its peers.
//! Like `types`, it brings the README's figures up to date; `--readme` does that alone.
//! `benches/README.md` has the options.
//!
//! `cargo xtask bench rich`: random commands, hard pairs of edits, and keystrokes, in ProseMirror with each library's binding.
//!
//! `cargo xtask bench levels`: what reads at each level, acknowledgements and commits cost, for `benches/results/sync.md`.
//!
//! `cargo xtask bench scale`: many replicas, documents and nodes, for `benches/results/sync.md`.
//!
//! `cargo xtask bench gossip [SYSTEM NODES]`: groups of up to 100 nodes beside chitchat, for the same page.
//!
//! `cargo xtask bench web [TRACE]`: the public workloads B1 to B4 with the package, as it was built last by `cargo xtask wasm`,
//! beside its peers in Node. The peers are pinned in `benches/web`, so that the package itself stays free of them.
//!
//! `cargo xtask bench parallel`: what threads gain in `merge_all`.
//!
//! `cargo xtask bench traces FOLDER`: replays recorded editing with `Text`, and checks the texts.
//!
//! `cargo xtask bench server [OPTIONS]`: what the relay costs, beside Hocuspocus.

use crate::figures;
use crate::run::{self, Failure, Outcome};
use crate::wasm;
use std::path::PathBuf;
use std::process::Command;

pub(crate) fn bench(arguments: &[String]) -> Outcome {
    if arguments.iter().any(|argument| argument == "--readme") {
        return figures::write();
    }
    let Some((first, rest)) = arguments.split_first() else {
        types(&[])?;
        return native("table", &[]);
    };
    match (first.as_str(), rest) {
        ("types", _) => types(rest),
        ("web", _) => in_node("workloads", &absolute(rest)),
        ("tree", _) => in_node("tree", rest),
        ("json", _) => in_node("json", &absolute(rest)),
        ("journeys", _) => journeys(rest),
        ("server", _) => server(rest),
        ("traces", _) => native("traces", rest),
        ("rich", []) => in_node("rich", &[]),
        ("scale", []) => scale(),
        ("gossip", _) => gossip(rest),
        ("parallel", []) => parallel(),
        ("levels", []) => levels(),
        _ => native("table", arguments),
    }
}

fn types(filters: &[String]) -> Outcome {
    run::run(optimised("benches/types").arg("--").args(filters))?;
    figures::write()
}

fn gossip(arguments: &[String]) -> Outcome {
    run::run(optimised("benches/gossip").arg("--").args(arguments))
}

fn parallel() -> Outcome {
    let mut command = run::cargo(["run", "--locked", "--release", "-p", "crdt-core", "--features=all-tests,rayon"]);
    run::run(command.args(["--example", "parallel"]))
}

fn journeys(arguments: &[String]) -> Outcome {
    let (options, trace): (Vec<String>, Vec<String>) =
        arguments.iter().cloned().partition(|argument| argument.starts_with("--"));
    run::run(web("journeys", &absolute(&trace))?.args(options).env("CHROME", crate::web::chromium()?))?;
    figures::write()
}

fn absolute(files: &[String]) -> Vec<String> {
    files.iter().flat_map(std::path::absolute).map(|file| file.display().to_string()).collect()
}

fn in_node(name: &str, arguments: &[String]) -> Outcome {
    run::run(&mut web(name, arguments)?)
}

/// A program of the benches.
fn native(program: &str, arguments: &[String]) -> Outcome {
    run::run(optimised("benches").args(["--bin", program, "--"]).args(arguments))
}

/// The command that runs the package in this folder.
fn optimised(folder: &str) -> Command {
    run::cargo(["run", "--locked", "--release", "--manifest-path", &format!("{folder}/Cargo.toml")])
}

/// Trips, bytes and times of reads, acknowledgements and commits.
fn levels() -> Outcome {
    let mut command = sync_tests();
    command.args(["--test", "situations", "--test", "storm", "--no-fail-fast", "--"]);
    command.args(["--include-ignored", "--nocapture", "--test-threads=1", "levels::", "slots::", "pace::commits_"]);
    run::run(&mut command)
}

/// A thousand simulated replicas, ten thousand documents on a relay, and twenty nodes over TCP.
fn scale() -> Outcome {
    run::run(&mut run::cargo(["bench", "--locked", "-p", "crdt-sync", "--all-features", "--bench", "scale"]))?;
    run::run(sync_tests().args([
        "--test",
        "drive",
        "--",
        "--ignored",
        "--nocapture",
        "--test-threads=1",
        "scale::up_to",
    ]))
}

fn server(arguments: &[String]) -> Outcome {
    let folder = run::root().join("benches/server");
    wasm::install(&folder)?;
    let mut measure = wasm::npm(&folder);
    if !arguments.iter().any(|argument| argument.starts_with("--relay")) {
        measure.env("RELAY", optimised_relay()?);
    }
    run::run(measure.args(["run", "--silent", "bench", "--"]).args(arguments).env("CHROME", crate::web::chromium()?))
}

fn optimised_relay() -> Result<PathBuf, Failure> {
    let mut build = run::cargo(["build", "--locked", "--release", "-p", "crdt-sync"]);
    run::run(build.args(["--features", "relay", "--bin", "crdt-relay"]))?;
    let program = format!("crdt-relay{}", std::env::consts::EXE_SUFFIX);
    Ok(run::target_dir().join("release").join(program))
}

/// The command that measures the package beside its peers, with the program in this folder of `benches/web`.
fn web(name: &str, arguments: &[String]) -> Result<Command, Failure> {
    if let Some(missing) = wasm::missing() {
        return Err(Failure::new(missing));
    }
    if !wasm::package().join("dist").join("inline.js").is_file() {
        return Err(Failure::new("the package is not built: `cargo xtask wasm`"));
    }
    let folder = run::root().join("benches").join("web");
    wasm::install(&folder)?;

    let mut measure = wasm::npm(&folder);
    measure.args(["run", "--silent", "bench", "--"]).args(arguments).env("BENCH", name);
    Ok(measure)
}

/// The tests of crdt-sync, optimised. All measurements take the same features, so they share one build.
fn sync_tests() -> Command {
    run::cargo(["test", "--locked", "--release", "-p", "crdt-sync", "--all-features"])
}
