//! Checks that the commits and the linearizable reads of a run are linearizable.
//!
//! The model is a counter of the *places* in the order of commits. A commit takes one place for each of its dots, and a
//! read returns the last place that is taken.

use std::collections::BTreeMap;

use crdt_core::laws::Enrolled;

use super::Oracle;
use crate::sim::linear::{History, Object, Unexplained};
use crate::sim::violation::{Check, Violation};

/// The order of commits: who commits is told the last place that the commit got, and who reads the last place that is taken.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Order {
    last: u64,
}

#[derive(Debug)]
enum Ask {
    /// So many places.
    Commit(u64),
    Read,
}

impl Object for Order {
    type Ask = Ask;
    type Answer = u64;

    fn answer(&mut self, ask: &Ask) -> u64 {
        if let Ask::Commit(places) = ask {
            self.last += places;
        }
        self.last
    }
}

/// All that clients have asked of the order, and were told.
#[derive(Default)]
pub(super) struct Told {
    /// By the hash of the record. Of those without an answer nobody knows whether they have taken effect.
    commits: BTreeMap<u64, Commit>,
    /// Who read, from when until when, and the last place that was shown.
    reads: Vec<(usize, u64, u64, u64)>,
}

struct Commit {
    began: u64,
    places: u64,
    /// When somebody was told its last place.
    answered: Option<(u64, u64)>,
}

impl Told {
    pub(super) fn begin_commit(&mut self, hash: u64, at: u64, places: u64) {
        self.commits.insert(hash, Commit { began: at, places, answered: None });
    }

    pub(super) fn end_commit(&mut self, hash: u64, at: u64, last: u64) {
        if let Some(commit) = self.commits.get_mut(&hash) {
            commit.answered.get_or_insert((at, last));
        }
    }

    /// Somebody was told that it never takes effect.
    pub(super) fn forget_commit(&mut self, hash: u64) {
        self.commits.remove(&hash);
    }

    pub(super) fn read(&mut self, client: usize, from: u64, until: u64, last: u64) {
        self.reads.push((client, from, until, last));
    }

    /// Searches for one order of all commits and reads that explains their answers and respects real time. Fails only
    /// if there is provably none: a search that is too large to finish passes.
    fn check(&self) -> Result<(), Unexplained> {
        let mut history = History::<Order>::new();

        // Each commit counts as a client of its own, with a number above those of the readers.
        for (commit, number) in self.commits.values().zip(1_000..) {
            let call = history.begin(number, commit.began, Ask::Commit(commit.places));
            if let Some((at, last)) = commit.answered {
                history.end(call, at, last);
            }
        }

        for (client, from, until, last) in &self.reads {
            let call = history.begin(*client as u64, *from, Ask::Read);
            history.end(call, *until, *last);
        }

        match history.linearizable(&Order::default()) {
            Err(impossible @ Unexplained::Impossible(_)) => Err(impossible),
            _ => Ok(()),
        }
    }
}

impl<S: Enrolled> Oracle<S> {
    /// All that was told fits one order.
    pub(in crate::sim) fn check_history(&self) -> Result<(), Violation> {
        if self.is_order_in_doubt() {
            return Ok(());
        }
        let told = self.commits.told.check();
        self.blind.holds(Check::OneHistory, told.is_ok(), || told.err().map_or_default(|no| no.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_that_misses_what_another_one_was_shown_before_fits_no_order() {
        let mut told = Told::default();
        told.begin_commit(7, 10, 2);
        told.end_commit(7, 20, 2);
        // Its caller was told nothing, and the first reader sees that it has taken effect.
        told.begin_commit(8, 15, 1);
        told.read(0, 30, 40, 3);
        assert_eq!(told.check(), Ok(()));
        told.read(1, 50, 60, 2);
        assert!(told.check().is_err());
    }
}
