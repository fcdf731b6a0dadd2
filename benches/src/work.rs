//! The work of every row, one file per subject, all contestants of a row side by side.

pub mod cluster;
pub mod curve;
pub mod flood;
pub mod frames;
pub mod map;
pub mod reach;
pub mod spread;
pub mod store;
pub mod string;
pub mod sync;
pub mod text;
pub mod tree;

use crate::Job;

/// Elements in a large state.
pub const SIZE: usize = 1_000_000;

/// Elements in the state of a contestant whose edits cost what is held.
pub const REDUCED: usize = 10_000;

/// All jobs, in the order of the table.
pub fn jobs() -> Vec<Job> {
    let subjects = [
        string::jobs,
        map::jobs,
        tree::jobs,
        text::jobs,
        flood::jobs,
        frames::jobs,
        store::jobs,
        curve::jobs,
        sync::jobs,
        spread::jobs,
        cluster::jobs,
        reach::jobs,
    ];
    subjects.into_iter().flat_map(|jobs| jobs()).collect()
}
