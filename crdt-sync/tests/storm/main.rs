//! The storm: servers in processes of their own answer clients, while a nemesis breaks what it can.
//!
//! ```text
//!   clients ──► history ──► judge
//!      │ pipes
//!      ▼
//!   server ◄── proxy ──► server ◄── proxy ──► server          each a voter, with a store on disk
//!      ▲         ▲
//!      └─ nemesis: kills, pauses, cuts, delays, wrong clocks, full disks, restored backups
//! ```
//! `cargo test -p crdt-sync --all-features --test storm -- --ignored --nocapture --test-threads 1` runs all of it.
//! `cargo xtask soak upgrade` builds the last release for the test that needs it.
//!
//! | variable | |
//! |---|---|
//! | `STORM_SECONDS` | makes it a long storm: rounds follow each other for so long, and blows last longer |
//! | `STORM_SEED` | repeats the blows of an earlier storm. The system still decides who runs when |
//! | `STORM_RELEASE` | this program as the last release has built it, for the test of an upgrade |
//! | `CRDT_FAULT` | runs only the control with this fault |
#![allow(clippy::print_stdout, reason = "what was reached is part of the result")]
// Other systems do not say whether they were restarted, so there each kill costs a voter its vote for a while.
#![cfg(all(feature = "drive", feature = "redb", target_os = "linux"))]

mod across;
mod clients;
mod cluster;
mod controls;
mod history;
mod judge;
mod nemesis;
mod pace;
mod process;
mod proxy;
mod round;
mod seats;
#[cfg(all(feature = "sequencer-etcd", feature = "sequencer-postgres"))]
mod sequencers;
mod server;
mod shop;
mod tally;
mod voters;
mod words;

use std::hash::{BuildHasher as _, RandomState};
use std::time::{Duration, Instant};

use crdt_sync::internal::sim::Chance;

use crate::tally::Tally;

/// What takes longer than this will never happen, however slow the machine is.
const PATIENCE: Duration = Duration::from_secs(90);

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| text.parse().unwrap_or_else(|_| panic!("{name} is not a number")))
}

fn chance() -> Chance {
    let seed = variable("STORM_SEED").unwrap_or_else(|| RandomState::new().hash_one(0));
    println!("\nagain: STORM_SEED={seed}");
    Chance::new(seed)
}

#[test]
#[ignore = "slow fault injection"]
fn servers_keep_their_promises() {
    let seconds = variable("STORM_SECONDS");
    let blow_ms_max = if seconds.is_some() { 5_000 } else { 1_000 };
    let (mut chance, mut tally, start) = (chance(), Tally::default(), Instant::now());
    let length = Duration::from_secs(seconds.unwrap_or(0));
    // A slow machine or bad luck makes the storm longer, and does not make it fail.
    for (servers, founders) in [(3, 3), (5, 5), (5, 3)].into_iter().cycle() {
        let lacking = tally.below_floors(length);
        if lacking.is_empty() && start.elapsed() >= length {
            break;
        }
        assert!(start.elapsed() < length + 10 * PATIENCE, "the storm has too few of {lacking:?}\n{tally}");
        round::run(servers, founders, blow_ms_max, chance.fork(), &mut tally);
    }
    println!("0 violations in {:.0?}\n{tally}", start.elapsed());
    let slowest = tally.slowest(tally::RESUMED);
    println!("commits resumed at most {slowest:?} after a heal");
}

/// Seven servers have more links than neighbours, so the upgraded ones release some.
#[test]
#[ignore = "needs the last release"]
fn servers_of_the_last_release_are_upgraded_one_by_one() {
    let release = std::env::var_os("STORM_RELEASE").expect("STORM_RELEASE names the release's build of this program");
    let mut chance = chance();
    let cluster = cluster::Cluster::new(7, None, chance.fork());
    cluster.begin_with(release.as_ref());

    let mut tally = Tally::default();
    round::run_on(&cluster, "upgrade", 1_000, chance, &mut tally);
    assert_eq!(cluster.upgrade_one(), None);
    println!("0 violations\n{tally}");
}
