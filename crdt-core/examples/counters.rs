//! Two data centres count their visitors, and a vector clock tells whether one of them is ahead: `cargo run --example counters`.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use crdt_core::textbook::*;

fn main() -> Result<(), EditError> {
    let east = ReplicaId::from_u128(1);
    let mut visitors_in_east = PnCounter::new();
    let mut clock_in_east = VersionVector::new();

    let west = ReplicaId::from_u128(2);
    let mut visitors_in_west = PnCounter::new();
    let mut clock_in_west = VersionVector::new();

    // Each side edits under its own id, and asks nobody.
    visitors_in_east.increment(east, 5)?;
    clock_in_east.increment(east);
    visitors_in_west.decrement(west, 2)?;
    clock_in_west.increment(west);
    println!("apart: {} in the east, {} in the west", visitors_in_east.value(), visitors_in_west.value());
    assert_eq!(clock_in_east.compare(&clock_in_west), Causality::Concurrent);

    // Merges may come in any order, and more than once.
    visitors_in_east.merge(&visitors_in_west);
    visitors_in_west.merge(&visitors_in_east);
    visitors_in_west.merge(&visitors_in_east);
    println!("merged: {} in the east, {} in the west", visitors_in_east.value(), visitors_in_west.value());
    assert_eq!(visitors_in_east.value(), 3);
    assert_eq!(visitors_in_west, visitors_in_east);

    clock_in_east.merge(&clock_in_west);
    println!("the eastern clock has merged the western one, and is now {:?}", clock_in_east.compare(&clock_in_west));
    Ok(())
}

#[test]
fn it_runs_to_its_end() {
    main().unwrap();
}
