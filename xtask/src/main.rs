//! The project's own commands: `cargo xtask COMMAND`.
//!
//! One file per command; each says at its top what it promises. A command whose
//! subject does not exist yet says so and fails: success always means that
//! something was done.

#![allow(clippy::print_stdout, reason = "a command's report belongs on the standard output")]

mod artifacts;
mod bench;
mod builds;
mod cargo_test;
mod checks;
mod costs;
mod counts;
mod deadline;
mod demo;
mod dist;
mod engine;
mod figures;
mod fuzz;
mod history;
mod ignored;
mod lints;
mod manual;
mod mutants;
mod new_user;
mod nextest;
mod page;
mod passes;
mod programs;
mod quick;
mod release;
mod run;
mod scripts;
mod service;
mod setup;
mod site;
mod soak;
mod sources;
mod steps;
mod test;
mod textbook;
mod third_party;
mod times;
mod tools;
mod wasm;
mod web;
mod workspace;

use run::{Failure, Outcome};
use std::process::ExitCode;

const USAGE: &str = "\
usage: cargo xtask COMMAND

  demo [--check]                 a team workspace, and scenes at a market stall: prints the address to open; check:
                                 drives both in browsers without a window, with native replicas, and exits
  demo --nats                    the stall over NATS; the server is killed, and everything goes on
  service [--nodes COUNT]        five or more processes of a service that share a rate limiter, sessions and flags by gossip
  history                        replay this project's own history (and a generated one) as replicas that edit and merge
  docs                           build the manual as a site with search, beside the API docs, into target/docs/site
  quick [word]                   after each edit: format, lints, and the quick tests of the crate that changed;
                                 with a word, the Rust tests whose names contain it
  format                         format the TypeScript files that test checks: those that are newer than the formatter
  test [filter]                  before each commit: the Rust tests with all cases, the lints, and the npm package; it installs what
                                 it needs. With a filter, the steps whose name contains it
  ship [filter]                  the optimised package, all browsers, real servers
  test --ship                    what CI runs: the steps of test and ship except the site, on the optimised package alone
  engine [nats|sequencers]       the tests that need real servers: NATS, or etcd and PostgreSQL
  bench [filter]                 measure beside the peers and store the table under benches/results
  bench types [filter]           only the plain types, beside crdts and others; writes the README's figures
  bench levels                   what reads at each level and acknowledgements cost: trips, bytes, time
  bench scale                    many replicas, documents and nodes
  bench gossip [SYSTEM NODES]    what a write costs in groups of up to 100 nodes, beside chitchat
  bench parallel                 what threads gain in merge_all
  bench server [OPTIONS]         what the relay costs, beside Hocuspocus
  bench journeys [TRACE]         what users of the package wait for, beside its peers; writes the README's figures
  bench journeys --quick         a tenth of that work, only printed; benches/README.md has more options
  bench rich                     hard pairs of edits, and keystrokes, in ProseMirror beside its other bindings
  bench web [TRACE]              the public workloads B1 to B4 in Node, beside Yjs, Loro and Automerge
  bench json [file]              writing and loading a file of JSON in Node, beside Yjs
  bench tree [nodes]             creating, moving and loading the nodes of a tree in Node, beside Loro
  bench traces FOLDER            replay recorded editing with Text, and check the texts
  bench --readme                 write the newest stored figures into the README
  counts [--write]               hold the instructions of the basic operations against the stored counts, or store them
  costs                          count instructions to show that twice the input costs twice as much (needs valgrind)
  fuzz [target] [--seconds N]    look for inputs that break a target (default: every target, 60 s each)
  soak [filter] [--minutes N] [--seed N]
                                 the long checks, from a new seed: laws, schedules, models, storms, fuzzing
  mutants [filter]               put in each listed fault and require its named test to fail
  wasm [--fast]                  build the npm package into crdt-wasm/npm/dist; fast: without the optimiser
  wasm --third-party             write down whose code is in it
  dist [npm]                     build the npm tarball, then the crates and the relay, into target/dist; npm: only the tarball
  release check [filter]         before a release: installation, other runtimes and systems, counted costs (hours)
  release add COMMIT             record the stored data of a release, which test then opens after each change";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let Some(code) = passes::wrap(&arguments) {
        return code;
    }
    // Before another command can rebuild it.
    passes::xtask();
    setup::extend_paths();
    match dispatch(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("xtask: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn dispatch(arguments: &[String]) -> Outcome {
    let Some((command, rest)) = arguments.split_first() else {
        return Err(Failure::new(USAGE));
    };
    match command.as_str() {
        "demo" => demo::demo(rest),
        "service" => service::service(rest),
        "history" => history::history(rest),
        "docs" => site::docs(rest),
        "quick" => quick::quick(rest),
        "format" => scripts::format(rest),
        "test" => test::test(rest),
        "ship" => test::ship(rest),
        "engine" => engine::engine(rest),
        "bench" => bench::bench(rest),
        "counts" => counts::counts(rest),
        "costs" => costs::costs(rest),
        "fuzz" => fuzz::fuzz(rest),
        "soak" => soak::soak(rest),
        "mutants" => mutants::mutants(rest),
        "dist" => dist::dist(rest),
        "release" => release::release(rest),
        "wasm" => wasm::wasm(rest),
        "help" | "--help" | "-h" => {
            println!("{USAGE}");
            Ok(())
        }
        unknown => Err(Failure::new(format!("there is no command {unknown:?}\n\n{USAGE}"))),
    }
}
