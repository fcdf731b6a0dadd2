//! Measures `merge_all` beside a loop, and prints the serial share by Karp and Flatt: `cargo xtask bench parallel`.
//! An argument sets the number of elements that each of the 64 writers inserts.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use std::error::Error;
use std::time::{Duration, Instant};

use crdt_core::estimate::karp_flatt;
use crdt_core::lattice::merge_all;
use crdt_core::textbook::*;

type State = Causal<OrSet<u64>>;

const WRITERS: u64 = 64;

fn main() -> Result<(), Box<dyn Error>> {
    let elements = std::env::args().nth(1).map_or(Ok(16_000), |text| text.parse())?;
    let cores = std::thread::available_parallelism()?.get();
    println!("| {WRITERS} sets of {elements} | threads | loop | `merge_all` | speedup | serial share |");
    println!("|---|---:|---:|---:|---:|---:|");
    for (name, states) in [("disjoint", states(elements, false)), ("each overwrites the last", states(elements, true))]
    {
        let (alone, expected) = median(&states, one_by_one);
        for threads in (1..=cores.ilog2().max(1)).map(|power| 1u32 << power) {
            let pool = rayon::ThreadPoolBuilder::new().num_threads(threads as usize).build()?;
            let (time, bytes) = median(&states, |states| pool.install(|| merge_all(states)));
            assert!(bytes == expected, "{threads} threads give other bytes");
            let speedup = alone.div_duration_f64(time);
            let serial = karp_flatt(speedup, threads).ok_or("the time is too short to measure")?;
            println!("| {name} | {threads} | {alone:.1?} | {time:.1?} | {speedup:.2} | {serial:.2} |");
        }
    }
    Ok(())
}

fn states(elements: u64, overwrite: bool) -> Vec<State> {
    let mut states: Vec<State> = Vec::new();
    for number in 0..WRITERS {
        let mut state = states.last().filter(|_| overwrite).cloned().unwrap_or_default();
        let first = if overwrite { 0 } else { number * elements };
        let mut writer = Writer::new(ReplicaId::from_u128(number.into()));
        let _ = state.edit(&mut writer, |set| (first..first + elements).for_each(|element| _ = set.insert(element)));
        states.push(state);
    }
    states
}

fn one_by_one(states: Vec<State>) -> Option<State> {
    states.into_iter().reduce(|mut all, state| {
        all.merge(state);
        all
    })
}

/// The time and the resulting bytes of the middle one of seven runs.
fn median(states: &[State], merge: impl Fn(Vec<State>) -> Option<State>) -> (Duration, Option<Vec<u8>>) {
    let mut runs = [(); 7].map(|()| {
        let (states, start) = (states.to_vec(), Instant::now());
        let merged = merge(states);
        (start.elapsed(), merged.map(|merged| merged.encode()))
    });
    runs.sort();
    std::mem::take(&mut runs[3])
}
