//! A node's replica reaches its data through trait objects, and `Replica<S>` directly. Both must do the same.

use crdt_sync::internal::sim::{Household, run_erased};
use crdt_sync::sim::{Plan, Schedule, Tally, run};
use crdt_test_cases::few_or_full;

#[test]
fn the_replica_of_a_node_does_what_the_typed_one_does_in_every_schedule() {
    let (plan, mut tally) = (Plan::from_environment(few_or_full(4, 100)), Tally::default());
    let drawn = (0..plan.runs).map(|index| Schedule::draw(plan.seed.wrapping_add(index), &plan));
    // Drawn schedules seldom reissue edits, which is the only use of checkpoints.
    for schedule in drawn.chain((0..few_or_full(4, 20)).map(crate::rolled_back::known_to_all)) {
        let seed = schedule.seed;
        let typed = run::<Household>(&schedule).unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
        assert_eq!(run_erased::<Household>(&schedule).as_ref(), Ok(&typed), "seed {seed}");
        tally.add(&typed.tally);
    }
    assert!(tally.reissues > 0 && (plan.runs < 100 || tally.proposals > 0), "{tally}");
}
