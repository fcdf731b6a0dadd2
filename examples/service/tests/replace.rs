//! Real processes are replaced one by one, while clients use them.
#![cfg(unix)]

use std::assert_matches;
use std::path::Path;
use std::process::Command;
use std::sync::RwLock;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::thread;
use std::time::{Duration, Instant};

use crdt_sync::RedbStorage;
use crdt_sync::store::StorageFault;
use service::{Launcher, Process};

fn soon(what: &str, mut is_done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_done() {
        assert!(start.elapsed() < Duration::from_mins(1), "never happened: {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Repeats a request that a busy machine may let time out.
fn answer(process: &Process, request: &str, token: &str, body: &str) -> String {
    let mut reply = (0, String::new());
    soon(request, || {
        reply = process.call(request, token, body).unwrap();
        reply.0 != 503
    });
    assert_eq!(reply.0, 200, "{request}: {}", reply.1);
    reply.1
}

fn total(process: &Process) -> u64 {
    answer(process, "GET /total", "", "").parse().unwrap()
}

const PROGRAM: &str = env!("CARGO_BIN_EXE_service");

#[test]
fn processes_are_replaced_one_by_one_under_load_and_nothing_is_lost() {
    replace_all(5, PROGRAM.as_ref());
}

/// Among so many, the upgraded processes send no edits on most of their links.
#[test]
#[ignore = "needs the last release"]
fn processes_of_the_last_release_are_upgraded_one_by_one() {
    let release =
        std::env::var_os("SERVICE_RELEASE").expect("SERVICE_RELEASE names the release's build of the service");
    replace_all(12, release.as_ref());
}

/// Starts so many processes of a program, and replaces each with today's.
fn replace_all(count: usize, first_program: &Path) {
    let folder = tempfile::tempdir().unwrap();
    let first_launcher = Launcher::new(first_program, folder.path()).unwrap();
    let launcher = first_launcher.with_program(PROGRAM.as_ref());
    let mut all = Vec::new();
    (0..count).for_each(|number| all.push(first_launcher.start(number, &all).unwrap()));
    all.iter().for_each(|process| drop(answer(process, "GET /ready", "", "")));
    assert_in_use(&folder.path().join("voter-0.redb"));

    // The processes that the load balancer sends requests to.
    let (serving, counted) = (RwLock::new(all), AtomicU64::new(0));

    thread::scope(|scope| {
        let replacing = scope.spawn(|| {
            for number in 0..count {
                let before = counted.load(SeqCst);
                soon("more requests", || counted.load(SeqCst) >= before + 20);
                replace(&launcher, &serving, number);
            }
        });
        let mut turn = 0;
        while !replacing.is_finished() {
            let serving = serving.read().unwrap();
            turn += 1;
            let (status, body) = serving[turn % serving.len()].call("POST /hit/ada", "", "").unwrap();
            assert_matches!(status, 200 | 429, "{status}: {body}");
            counted.fetch_add(1, SeqCst);
        }
    });

    let all = serving.into_inner().unwrap();
    soon("all have counted each request once", || all.iter().all(|process| total(process) == counted.load(SeqCst)));
    for number in 0..count {
        assert_eq!(answer(&all[0], &format!("GET /session/{number}"), "", ""), "ada");
    }
    assert_eq!(all[0].call("GET /session/other", "", "").unwrap().0, 401);
    let lag = |process| answer(process, "GET /metrics", "", "").contains("\ncrdt_sync_lag_dots 0\n");
    soon("nobody waits for a process that has left", || all.iter().all(lag));
}

/// The process that has this store open may lock it with another version of redb.
fn assert_in_use(store: &Path) {
    for outcome in [RedbStorage::look(store).map(drop), RedbStorage::check(store), RedbStorage::delete(store)] {
        assert_matches!(outcome.unwrap_err().fault(), StorageFault::InUse);
    }
}

/// Stops the oldest process, which has this number, and starts its successor. A voter keeps its store.
fn replace(launcher: &Launcher, serving: &RwLock<Vec<Process>>, number: usize) {
    let mut old = serving.write().unwrap().remove(0);
    let (flag, session) = (format!("before {number}"), format!("/session/{number}"));
    answer(&old, "POST /flag/dark", "", &flag);
    let token = answer(&old, &format!("POST {session}"), "", "ada");
    // The shell has `kill` even where no such program is installed.
    assert!(Command::new("sh").args(["-c", &format!("kill {}", old.child.id())]).status().unwrap().success());
    assert!(old.child.wait().unwrap().success());

    let new = launcher.start(number, &serving.read().unwrap()).unwrap();
    assert_eq!(answer(&new, &format!("GET {session}"), &token, ""), "ada");
    assert_eq!(answer(&new, "GET /flag/dark", "", ""), flag);
    assert_eq!(answer(&new, "POST /watch/dark", "", "an older value"), flag);
    answer(&new, "GET /ready", "", "");
    serving.write().unwrap().push(new);
}

#[test]
fn the_guide_quotes_the_program() {
    let words = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    let program = words(include_str!("../src/main.rs"));
    let blocks = Vec::from_iter(include_str!("../../../docs/guides/rust/service.md").split("```rust\n").skip(1));
    assert!(blocks.len() > 5);
    for block in blocks.iter().map(|block| block.split_once("```").unwrap().0) {
        assert!(program.contains(&words(block)), "the program has no\n{block}");
    }
}
