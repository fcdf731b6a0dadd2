//! What one scope costs each of its replicas, from ten to a thousand. `benches/results/sync.md` explains the table.
#![allow(clippy::print_stdout, reason = "the table is the result")]

#[path = "../../../crdt-core/tests/allocator/mod.rs"]
mod allocator;
mod network;

use network::{Network, ROUND_MS, Shape};

const WRITERS: usize = 10;
const EDITS: usize = 200;
const EDIT_EVERY_MS: u64 = 50;
const MINUTE_MS: u64 = 60_000;

fn main() {
    println!("| shape | replicas | rounds | B an edit | the busiest | B/s at rest | kB of memory | the largest |");
    println!("|---|---:|---:|---:|---:|---:|---:|---:|");
    for shape in [Shape::Ring, Shape::Tree, Shape::Star, Shape::Engine] {
        for count in [10, 100, 1_000] {
            measure(shape, count);
        }
    }
}

fn measure(shape: Shape, count: usize) {
    let mut network = Network::new(shape, count);
    // Replicas hear of distant ones slowly, and keep a row for each.
    network.pass(10 * MINUTE_MS);

    network.insert(count - 1, "news");
    let rounds = rounds_until_all_have(&mut network, 1);

    network.bytes.fill(0);
    for edit in 0..EDITS {
        network.insert(count - 1 - edit % WRITERS * count / WRITERS, &format!("{edit:016}"));
        network.pass(EDIT_EVERY_MS);
    }
    rounds_until_all_have(&mut network, 1 + EDITS);
    let [bytes, busiest] = mean_and_max(&network.bytes).map(|bytes| bytes / EDITS as u64);

    network.bytes.fill(0);
    network.pass(10 * MINUTE_MS);
    let at_rest = mean_and_max(&network.bytes)[0] / 600;

    let digest = network.replicas[0].state().content_digest();
    let freed = network.replicas.into_iter().map(|replica| {
        assert_eq!(replica.state().content_digest(), digest, "{shape:?} of {count} diverged");
        let before = allocator::in_use() + size_of_val(&replica);
        drop(replica);
        (before - allocator::in_use()) as u64
    });
    let [memory, largest] = mean_and_max(&freed.collect::<Vec<_>>()).map(|bytes| bytes / 1_000);
    println!("| {shape:?} | {count} | {rounds} | {bytes} | {busiest} | {at_rest} | {memory} | {largest} |");
}

fn rounds_until_all_have(network: &mut Network, elements: usize) -> u64 {
    let start = network.ms;
    while network.replicas.iter().any(|replica| replica.state().len() < elements) {
        assert!(network.ms - start < MINUTE_MS, "the edits do not reach all replicas");
        network.pass(ROUND_MS);
    }
    (network.ms - start) / ROUND_MS
}

fn mean_and_max(numbers: &[u64]) -> [u64; 2] {
    [numbers.iter().sum::<u64>() / numbers.len() as u64, numbers.iter().copied().max().unwrap_or(0)]
}
