//! Random histories of changes, commits, acknowledgements, reads, cuts and crashes.
#![allow(clippy::print_stdout, reason = "a failed history names its seed")]

use crdt_sync::Level;
use crdt_sync::internal::sim::Chance;

use super::ALL;
use super::scene::{REPLICAS, Scene};

fn history(seed: u64) -> Scene {
    let (mut scene, mut chance) = (Scene::new(&[0, 1, 2], None), Chance::new(seed));
    for _ in 0..80 {
        let at = chance.below(REPLICAS as u64) as usize;
        match chance.below(20) {
            0..=4 => {
                let mut next = ALL;
                next.sort_by_cached_key(|_| chance.draw());
                let _ = scene.change(at, &next[..chance.pick(&[1, 2, 3, 3, 3, 5])]);
            }
            5..=8 => scene.write(at),
            9..=11 => scene.commit(at),
            12..=14 => scene.read(at, chance.pick(&[Level::quorum(), Level::linearizable()])),
            15 => scene.crash(at),
            16 => scene.wire(|_, _| chance.percent(60)),
            17 => {
                let side = ALL.map(|_| chance.percent(50));
                scene.wire(|a, b| side[a] == side[b]);
            }
            _ => scene.keep(&ALL),
        }
        let hops = if chance.percent(3) { 700 } else { chance.pick(&[0, 0, 1, 1, 2, 3, 8, 60]) };
        scene.hops(hops);
    }
    scene.keep(&ALL);
    // Proposals whose time is over are made again after some seconds.
    scene.hops(1_500);
    scene.settle(&ALL);
    assert!(scene.serves(chance.pick(&ALL)) && scene.has_handed_over());
    scene.hops(100);
    scene.net.assert_equal();
    scene
}

fn histories(count: u64) {
    let (mut changed, mut kept, mut answered) = (0, 0, 0);
    for seed in 0..count {
        let scene = std::panic::catch_unwind(|| history(seed)).unwrap_or_else(|_| panic!("the seed is {seed}"));
        let steps: Vec<_> = scene.revisions.values().map(|(step, _)| step).collect();
        for [step, after] in
            steps.array_windows().filter(|[step, _]| step.next.as_ref().is_some_and(|next| *next != step.voters))
        {
            *if step.voters == after.voters { &mut kept } else { &mut changed } += 1;
        }
        answered += scene.successes as u64;
    }
    println!("{count} histories: {changed} changes, {kept} abandoned, {answered} calls that succeeded");
    assert!(changed >= count && kept > 0 && answered >= 10 * count);
}

#[test]
#[ignore = "slow"]
fn no_history_loses_what_was_answered() {
    histories(30);
}

#[test]
#[ignore = "very slow"]
fn nor_do_many_more() {
    histories(400);
}
