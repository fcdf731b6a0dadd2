//! The work of every row, one file per subject, all contestants of a row side by side.

pub mod clock;
pub mod counter;
pub mod element;
pub mod map;
pub mod memory;
pub mod read;
pub mod register;
pub mod set;

use crate::Job;

/// Elements in a large state. It is far larger than the processor's inner caches, and still quick to build.
pub const SIZE: usize = 100_000;

/// Elements in the state of a contestant whose edits cost what is held.
pub const REDUCED: usize = 10_000;

/// Operations in one run, where each takes nanoseconds.
pub const QUICK: usize = 10_000;

/// Deltas or small states in one run.
pub const MESSAGES: usize = 256;

/// All jobs, in the order of the table.
pub fn jobs() -> Vec<Job> {
    let subjects =
        [clock::jobs, counter::jobs, register::jobs, element::jobs, set::jobs, map::jobs, read::jobs, memory::jobs];
    subjects.into_iter().flat_map(|jobs| jobs()).collect()
}
