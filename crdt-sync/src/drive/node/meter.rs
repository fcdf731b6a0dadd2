//! Reads, acknowledgements and commits, as numbers for a recorder of `metrics` (feature `metrics`).
//!
//! A level can combine several guarantees. A label names only the most costly one.

use std::sync::OnceLock;

use metrics::{Counter, counter, histogram};

use super::commit::CommitError;
use super::reading::{Answer, ReadError};
use crate::primitives::{Achieved, Guarantees, Outcome, Own};

/// The parts of a level, the most costly first.
const PARTS: [&str; 6] = ["stable", "committed", "quorum", "bounded", "session", "eventual"];

/// Counts reads that asked for a level, by what they asked for and by what they got.
#[derive(Default)]
pub(super) struct Reads {
    /// Finding a counter by its labels costs more than the rest of a local read, so these are kept.
    met: [[OnceLock<Counter>; PARTS.len()]; PARTS.len()],
}

impl Reads {
    /// Counts a finished read by its level, by what it has achieved, and by its outcome. A read that has missed its
    /// level counts with its best answer, if it has one.
    pub(super) fn count<R>(&self, level: &crate::primitives::Level, read: &Result<Answer<R>, ReadError<R>>) {
        let missed = match read {
            Ok(answer) => return self.count_met(level, &answer.achieved),
            Err(missed) => missed,
        };
        let outcome = match missed {
            ReadError::NotYet { .. } => "not_yet",
            ReadError::TooOld { .. } => "too_old",
            ReadError::NoMajority { .. } => "no_majority",
            ReadError::Unconfirmed { .. } => "unconfirmed",
            _ => "refused",
        };
        let got = missed.best().map(|best| &best.achieved).inspect(|got| record_age(level, got));
        reads(level, got.map_or("nothing", |got| PARTS[part_achieved(got)]), outcome).increment(1);
    }

    /// Counts a read that has met its level, with a cached counter.
    #[inline]
    pub(super) fn count_met(&self, level: &crate::primitives::Level, got: &Achieved) {
        let part = part_achieved(got);
        self.met[part_asked(level)][part].get_or_init(|| reads(level, PARTS[part], "met")).increment(1);
        record_age(level, got);
    }
}

/// Looks up the counter for reads with these labels.
fn reads(level: &crate::primitives::Level, achieved: &'static str, outcome: &'static str) -> Counter {
    counter!("crdt_sync_reads", "level" => PARTS[part_asked(level)], "achieved" => achieved, "outcome" => outcome)
}

/// Records how old the data of a read may be, if its level bounds that age.
fn record_age(level: &crate::primitives::Level, got: &Achieved) {
    if let Some(age) = level.age().and(got.age) {
        histogram!("crdt_sync_read_age_seconds").record(age);
    }
}

/// Returns the index in `PARTS` of the most costly part that a level asks for.
#[inline]
fn part_asked(level: &crate::primitives::Level) -> usize {
    let session = level.guarantees() != Guarantees::NONE;
    most_costly([level.is_stable(), level.is_committed(), level.asks_quorum(), level.age().is_some(), session])
}

#[inline]
fn part_achieved(got: &Achieved) -> usize {
    let session = got.guarantees != Guarantees::NONE;
    most_costly([got.stable, got.committed, !got.quorum.is_empty(), got.age.is_some(), session])
}

#[inline]
fn most_costly(parts: [bool; 5]) -> usize {
    parts.iter().position(|is_part| *is_part).unwrap_or(parts.len())
}

/// Counts an edit that others were to confirm.
pub(super) fn count_ack(outcome: &Outcome) {
    let outcome = match outcome {
        Outcome::Acked(_) => "acked",
        Outcome::Unknown(_) => "unknown",
        _ => "refused",
    };
    counter!("crdt_sync_acks", "outcome" => outcome).increment(1);
}

/// Counts a commit, by what its caller was told.
pub(super) fn count_commit(committed: &Result<Option<Own>, CommitError<()>>) {
    let outcome = match committed {
        Ok(Some(_)) => "committed",
        Ok(None) => "unchanged",
        Err(CommitError::Refused(_)) => "refused",
        Err(CommitError::Unknown { .. }) => "unknown",
        Err(CommitError::NoMajority) => "no_majority",
        Err(CommitError::Contended { .. }) => "contended",
        Err(_) => "failed",
    };
    counter!("crdt_sync_commits", "outcome" => outcome).increment(1);
}
