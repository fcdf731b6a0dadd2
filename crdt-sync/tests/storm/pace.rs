//! How fast commits are in fair weather: three voters in processes of their own, on redb, linked over loopback without proxies.
//! `cargo xtask bench levels` runs it. Only an optimised build is held to times.

use std::thread;
use std::time::{Duration, Instant};

use crdt_sync::drive::Node;
use crdt_sync::internal::sim::Chance;

use crate::PATIENCE;
use crate::cluster::Cluster;
use crate::shop::Shop;
use crate::words::{Answer, Ask, Lap};

const VOTERS: usize = 3;
const CALLERS: usize = 8;
/// The writes of one measurement.
pub(crate) const WRITES: usize = if cfg!(debug_assertions) { 48 } else { 2_000 };

/// At a server: one write, and what it took. All commits add to one account.
pub(crate) fn lap(node: &Node<Shop>, is_commit: bool) -> Lap {
    let (start, mut runs) = (Instant::now(), 0_u32);
    if is_commit {
        let committed = node.commit(PATIENCE, |shop| {
            runs += 1;
            shop.accounts().at(0_u64).add(1);
            Ok::<_, ()>(())
        });
        committed.wait().unwrap();
    } else {
        node.edit(|shop| shop.set().insert(0_u64)).wait().unwrap();
    }
    Lap { took: start.elapsed(), passed: runs.saturating_sub(1) }
}

pub(crate) struct Pace {
    per_second: f64,
    median: Duration,
    passed_max: u32,
}

/// Each caller writes at its server as fast as it can.
pub(crate) fn race(cluster: &Cluster, name: &str, callers: &[usize], is_commit: bool) -> Pace {
    let run = |at: usize| match cluster.call(at, 0, Ask::Race { laps: WRITES / callers.len(), is_commit }).answer {
        Answer::Raced(laps) => laps,
        other => panic!("{other:?}: {:?}", cluster.history.alarms()),
    };
    let start = Instant::now();
    let mut laps: Vec<Lap> = thread::scope(|scope| {
        let callers: Vec<_> = callers.iter().map(|at| scope.spawn(|| run(*at))).collect();
        callers.into_iter().flat_map(|caller| caller.join().unwrap()).collect()
    });
    let per_second = laps.len() as f64 / start.elapsed().as_secs_f64();
    laps.sort_unstable_by_key(|lap| lap.took);
    let (median, p99) = (laps[laps.len() / 2].took, laps[laps.len() * 99 / 100].took);
    let passed_max = laps.iter().map(|lap| lap.passed).max().unwrap();
    println!("| {name} | {per_second:.0} | {median:.2?} | {p99:.2?} | {passed_max} |");
    Pace { per_second, median, passed_max }
}

#[test]
#[ignore = "a benchmark"]
fn commits_keep_their_pace_over_loopback() {
    let mut cluster = Cluster::new(CALLERS, None, Chance::new(0));
    cluster.voters.truncate(VOTERS);
    let mut voters = Vec::new();
    for at in 0..VOTERS {
        voters.push(cluster.start_with(at, voters.clone()).unwrap().address);
    }
    cluster.commits(0).unwrap();

    println!("\n| | a second | p50 | p99 | passed at most |\n|---|---:|---:|---:|---:|");
    // The others store these edits, too. So the three share the disk as they do for commits.
    let flush = race(&cluster, "an edit: one flush", &[0], false);
    let alone = race(&cluster, "commits at the voter that leads", &[0], true);
    race(&cluster, "commits at another voter", &[1], true);
    let everybody: [usize; CALLERS] = std::array::from_fn(|at| at);
    let crowd = race(&cluster, "8 callers at the 3 voters", &everybody.map(|at| at % VOTERS), true);
    // Callers at one node take turns there. Only callers with nodes of their own all want the same slot.
    for at in VOTERS..CALLERS {
        cluster.start_with(at, voters.clone()).unwrap();
        cluster.commits(at).unwrap();
    }
    let apart = race(&cluster, "8 callers in 8 processes", &everybody, true);

    let balance = cluster.contents().unwrap().view.balances[0] - crate::words::OPENING_BALANCE;
    assert_eq!(balance, 4 * WRITES as i64, "each commit counts once");
    assert!(crowd.passed_max <= 8 && apart.passed_max <= 8, "a caller was passed more than 8 times");
    if !cfg!(debug_assertions) {
        assert!(alone.per_second >= 150.0, "fewer than 150 commits a second");
        assert!(alone.median <= 3 * flush.median, "a commit takes more than 3 flushes");
        assert!(crowd.per_second.min(apart.per_second) >= 50.0, "8 callers make fewer than 50 commits a second");
    }
}

#[test]
#[ignore = "a benchmark"]
fn commits_recover_within_a_second_of_a_kill() {
    let cluster = Cluster::new(VOTERS, None, Chance::new(0));
    let mut voters = Vec::new();
    for at in 0..VOTERS {
        voters.push(cluster.start_with(at, voters.clone()).unwrap().address);
    }
    cluster.linked().unwrap();
    cluster.call(0, 0, Ask::Race { laps: WRITES, is_commit: true });

    let killed = Instant::now();
    cluster.kill(0);
    cluster.commits(1).unwrap();
    let (failover, started) = (killed.elapsed(), Instant::now());
    cluster.start_with(0, voters[1..].to_vec()).unwrap();
    cluster.commits(0).unwrap();
    let restart = started.elapsed();
    println!("\n| until the next commit | |\n|---|---:|");
    println!("| at another voter, after the first one is killed | {failover:.0?} |");
    println!("| at the killed voter, from its new start | {restart:.0?} |");

    let balance = cluster.contents().unwrap().view.balances[0] - crate::words::OPENING_BALANCE;
    assert_eq!(balance, WRITES as i64, "no commit is lost");
    assert!(cfg!(debug_assertions) || failover.max(restart) < Duration::from_secs(1));
}
