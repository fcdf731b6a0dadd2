//! Memory of a set: per element, and after much came and went.
//!
//! crdt-kit keeps a tombstone for all that was removed. dson is measured without the cache of dots which its first join fills.

use super::set::{Crdts, Dson, Kit, Ours, set};
use crate::measure::{each, edits, memory};
use crate::replica::{Replica, SetEdit};
use crate::workload::{Random, inserts, numbers};
use crate::{Job, Row};

static ELEMENT: Row = Row::bytes("memory/element", "set of 10⁶ `u64`: memory per element");
static FRESH: Row = Row::bytes("memory/fresh", "set of 10⁴: memory per element");
static CHURN: Row = Row::bytes("memory/churn", "set of 10⁴: memory per element after 10⁶ replacements");
static SCATTERED: Row = Row::bytes("memory/scattered", "set of 10⁶ of which 10⁴ are left: memory per element");
static CHURN_TIME: Row = Row::time("memory/churn_time", "set of 10⁴: replace an element");

const MILLION: usize = 1_000_000;

/// Replacements in one timed run.
const REPLACEMENTS: usize = 100_000;

/// Elements left.
const LEFT: usize = 10_000;

pub fn jobs() -> Vec<Job> {
    let mut jobs = Vec::new();
    for (row, size) in [(&ELEMENT, MILLION), (&FRESH, LEFT)] {
        each!(jobs, R in [Ours, Crdts, Kit, Dson] => memory(row, size, move || set::<R>(size)));
    }
    each!(jobs, R in [Ours, Crdts, Kit] => memory(&CHURN, LEFT, || set::<R>(LEFT).after(5, &replacements(MILLION))));
    each!(jobs, R in [Ours, Crdts, Kit] => memory(&SCATTERED, LEFT, || R::of(&thinned())));
    each!(jobs, R in [Ours, Crdts, Kit] => {
        edits(&CHURN_TIME, REPLACEMENTS, || (set::<R>(LEFT), replacements(REPLACEMENTS)))
    });
    jobs
}

/// Each new number takes the place of a random one.
fn replacements(count: usize) -> Vec<SetEdit<u64>> {
    let (mut random, mut held) = (Random::new(7), numbers(1, LEFT));
    let replace = |new| [SetEdit::Insert(new), SetEdit::Remove(std::mem::replace(&mut held[random.below(LEFT)], new))];
    numbers(3, count).into_iter().flat_map(replace).collect()
}

/// All are inserted first, and every hundredth stays.
fn thinned() -> Vec<SetEdit<u64>> {
    let all = numbers(1, MILLION);
    let gone = all.chunks(MILLION / LEFT).flat_map(|chunk| &chunk[1..]).map(|element| SetEdit::Remove(*element));
    inserts(all.clone()).into_iter().chain(gone).collect()
}
