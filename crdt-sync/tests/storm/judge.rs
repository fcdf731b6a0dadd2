//! The judge holds a history against the manual's promises of consistency. No verdict on an answer depends on how long
//! anything took.

mod commits;
mod edits;
mod register;
mod tests;

use std::fmt;

use crdt_sync::sim::linear::Unexplained;

use crate::history::Call;
use crate::words::{Ask, Contents};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Check {
    /// Each commit has a place of its own. No commit and no linearizable read sees less than an earlier one.
    Order,
    /// The register is linearizable.
    Register,
    /// A name has one owner.
    Names,
    /// The sum of the accounts stays, and none is below zero.
    Bank,
    /// Fences grow, and nobody holds the lease once the next holder has it.
    Lease,
    /// A quorum read shows what a majority has acknowledged.
    Set,
    /// A session keeps its four guarantees.
    Sessions,
    /// The end has each commit that was acknowledged, and none that was refused or has failed.
    Ledger,
    /// Each revision has one set of voters.
    Voters,
    /// The sale of a seat is confirmed once, whoever reclaims the right to it.
    Seats,
    /// Both parts of a transaction are applied once, or none is. The answer says which.
    Across,
    /// A majority commits, and all servers come to the same data.
    Progress,
    /// No server panics, raises an alarm, or changes its id without a reason.
    Peace,
}

#[derive(Debug)]
pub(crate) struct Violation {
    pub(crate) check: Check,
    story: String,
}

impl Check {
    pub(crate) fn broken(self, story: String) -> Violation {
        Violation { check: self, story }
    }

    pub(crate) fn that(self, holds: bool, story: impl FnOnce() -> String) -> Result<(), Violation> {
        if holds { Ok(()) } else { Err(self.broken(story())) }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} is violated: {}", self.check, self.story)
    }
}

/// Judges what clients were answered. Calls may still be under way.
pub(crate) fn answers(calls: &[Call]) -> Result<(), Violation> {
    commits::order(calls)?;
    register::explain(calls, &Ask::ReadLinearizable).map_err(|why| Check::Register.broken(why.to_string()))?;
    commits::bank(calls)?;
    commits::lease(calls)?;
    crate::voters::judge(calls)?;
    crate::seats::judge(calls)?;
    edits::set(calls)?;
    edits::sessions(calls)
}

/// Judges the data on which all servers agree after the last call.
pub(crate) fn end(calls: &[Call], end: &Contents) -> Result<(), Violation> {
    commits::ledger(calls, end)?;
    commits::names(calls, end)?;
    commits::payments(calls, end)?;
    edits::set_shows(calls, &end.set, u64::MAX, u64::MAX)
}

/// A control: reads that ask nobody must not pass for linearizable ones.
pub(crate) fn rejects_eventual_reads(calls: &[Call]) -> bool {
    matches!(register::explain(calls, &Ask::ReadEventual), Err(Unexplained::Impossible(_)))
}
