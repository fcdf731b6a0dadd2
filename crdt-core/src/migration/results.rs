//! Decides which result of a migration stays.
//!
//! Keeping a result hides the edits that users have made in the others, and the old edits that only those have seen. The one that
//! hides the fewest stays. At a tie the one with more edits of users stays, as the old fields keep what it has missed. Then comes
//! one that is not *outdated*, which means that no other has seen all of its old data and more, and then the earliest.
//!
//! Replicas that know different records, and releases that keep the longest result, can decide differently. So all results may be
//! removed, or all but an outdated one. Then the migration runs again, on data that has all that any of them had seen.

use alloc::vec::Vec;

use super::record::Record;
use super::{Migration, Part, insert_all_of, is_removed};
use crate::{DotSet, ReplicaId, Summary};

/// All that a state knows of the results of one migration.
pub(super) struct Results {
    all: Vec<Candidate>,
    /// The dots of the removed results of all migrations. They are no old data for a migration that follows.
    void: DotSet,
    /// The dots of all dismissals, whichever result they name.
    pub(super) dismissed: DotSet,
}

pub(super) struct Candidate {
    pub(super) writer: ReplicaId,
    /// Whether it has written something, and was not removed.
    pub(super) is_live: bool,
    pub(super) is_recorded: bool,
    /// The join of its records. Without one, it is taken to have seen the present data, and to be the earliest.
    pub(super) history: Summary,
    /// The join of its records and dismissals. It decides what is missed, and never which result stays.
    pub(super) known: Summary,
    /// Whether somebody has dismissed edits that it missed.
    pub(super) has_dismissal: bool,
    /// How many edits users have made in it. It is 0 unless it is live and has rivals.
    user_edits: u64,
    time_ms: u64,
    edits_seen: u64,
}

impl Results {
    /// `old` returns the dots that are live in the old fields now, and `count_edits` counts those of users in a result.
    pub(super) fn new(
        migration: Migration,
        seen: &DotSet,
        records: &[(ReplicaId, Record)],
        old: &dyn Fn() -> DotSet,
        count_edits: &dyn Fn(&Candidate) -> u64,
    ) -> Self {
        let mut void = DotSet::new();
        for (writer, _) in seen.rows() {
            if Migration::of(writer).is_some() && is_removed(writer, seen) {
                insert_all_of(writer, seen, &mut void);
            }
        }

        let mut writers = migration.writers(Part::Result, seen);
        for (_, Record { result, .. }) in records {
            // An empty result has a record, but no dots.
            if Migration::of(*result) == Some((migration, Part::Result)) && !writers.contains(result) {
                writers.push(*result);
            }
        }

        let recorders = migration.writers(Part::Record, seen);
        let has_rivals = writers.len() > 1;
        let candidate = |writer| {
            let mut history = Summary::default();
            let mut time_ms = None;
            let mut dismissed = Summary::default();
            for (recorder, record) in records.iter().filter(|(_, record)| record.result == writer) {
                if recorders.contains(recorder) {
                    join(&mut history, &record.history);
                    time_ms = Some(record.time_ms.min(time_ms.unwrap_or(u64::MAX)));
                } else {
                    join(&mut dismissed, &record.history);
                }
            }

            let has_dismissal = !dismissed.seen.is_empty();
            join(&mut dismissed, &history);
            let mut result = Candidate {
                writer,
                is_live: seen.last(writer) > 0 && void.last(writer) == 0,
                is_recorded: time_ms.is_some(),
                history: if time_ms.is_some() { history } else { Summary { seen: seen.clone(), live: old() } },
                known: dismissed,
                has_dismissal,
                user_edits: 0,
                time_ms: time_ms.unwrap_or(0),
                edits_seen: recorders.iter().filter_map(|it| Record::edits_seen(*it, writer)).max().unwrap_or(u64::MAX),
            };

            if has_rivals && result.is_live {
                result.user_edits = count_edits(&result);
            }
            result
        };

        let mut dismissed = DotSet::new();
        for (writer, record) in records {
            if Migration::of(*writer) == Some((migration, Part::Dismissal)) {
                dismissed.union_with(&record.history.seen);
            }
        }
        Self { all: writers.into_iter().map(candidate).collect(), void, dismissed }
    }

    pub(super) fn get(&self, writer: ReplicaId) -> Option<&Candidate> {
        self.all.iter().find(|result| result.writer == writer)
    }

    pub(super) fn live(&self) -> Vec<ReplicaId> {
        self.all.iter().filter(|result| result.is_live).map(|result| result.writer).collect()
    }

    /// Returns the best of the live results.
    pub(super) fn winner(&self) -> Option<&Candidate> {
        let live = || self.all.iter().filter(|result| result.is_live);
        live().max_by_key(|result| {
            let others = || live().filter(|other| other.writer != result.writer);
            let hidden = others().map(|other| other.user_edits).sum::<u64>() + self.count_lacked(result, others());
            let is_outdated = others().any(|other| self.outdates(other, result));
            (
                u64::MAX - hidden,
                result.user_edits,
                !is_outdated,
                u64::MAX - result.time_ms,
                result.edits_seen,
                result.writer,
            )
        })
    }

    pub(super) fn losers(&self) -> Vec<ReplicaId> {
        let mut losers = self.live();
        losers.retain(|writer| self.winner().is_some_and(|winner| winner.writer != *writer));
        losers
    }

    /// Whether no result is live, or a removed or empty one outdates the winner by edits that nobody has dismissed. An edited
    /// winner stays if it is the earlier one, or has as many edits as it lacks.
    pub(super) fn needs_result(&self) -> bool {
        self.winner().is_none_or(|winner| {
            let is_missed =
                |other: &Candidate| self.outdates(other, winner) && !self.covers(&winner.known, &other.history);
            let is_in_use = |other: &Candidate| {
                winner.user_edits > 0
                    && (winner.time_ms < other.time_ms || winner.user_edits >= self.count_lacked(winner, [other]))
            };
            self.all.iter().any(|other| !other.is_live && other.is_recorded && is_missed(other) && !is_in_use(other))
        })
    }

    /// Counts the insertions and removals in the old fields that other results have seen, and this one has not. All that earlier
    /// migrations have written there counts as one, as it is a copy and nobody's work.
    fn count_lacked<'a>(&self, result: &Candidate, others: impl IntoIterator<Item = &'a Candidate>) -> u64 {
        let mut lacked = DotSet::new();
        let mut copied = DotSet::new();
        for other in others {
            let unseen = self.unseen(&result.history, &other.history);
            copied.union_with(&Migration::dots_among(&unseen));
            lacked.union_with(&unseen);
            lacked.union_with(&self.unremoved(&result.history, &other.history));
        }
        lacked.difference(&copied).len() + u64::from(!copied.is_empty())
    }

    /// Whether one history has all insertions and removals that another one has in the old fields.
    pub(super) fn covers(&self, one: &Summary, other: &Summary) -> bool {
        self.unseen(one, other).is_empty() && self.unremoved(one, other).is_empty()
    }

    /// The entries of the other history that one has not seen.
    pub(super) fn unseen(&self, one: &Summary, other: &Summary) -> DotSet {
        other.live.difference(&one.seen).difference(&self.void)
    }

    /// The entries of one history that the other has removed. Those of an earlier migration count only if no other result of it
    /// has replaced them. What users wrote into the removed result outlives it, and is no replacement.
    pub(super) fn unremoved(&self, one: &Summary, other: &Summary) -> DotSet {
        let mut replaced = DotSet::new();
        for (removed, _) in self.void.rows() {
            if other.live.rows().any(|(writer, _)| Migration::of(writer) == Migration::of(removed)) {
                insert_all_of(removed, &self.void, &mut replaced);
            }
        }
        one.live.intersection(&other.seen).difference(&other.live).difference(&replaced)
    }

    /// A result that is known to have seen the present data outdates one that is only taken to, unless that data is erased.
    fn outdates(&self, one: &Candidate, other: &Candidate) -> bool {
        let is_surer = one.is_recorded && !other.is_recorded && !other.history.live.is_empty();
        self.covers(&one.history, &other.history) && (is_surer || !self.covers(&other.history, &one.history))
    }
}

fn join(to: &mut Summary, other: &Summary) {
    if to.seen.is_empty() {
        return to.clone_from(other);
    }
    let gone = to.live.intersection(&other.seen).difference(&other.live);
    to.live.subtract(&gone);
    to.live.union_with(&other.live.difference(&to.seen));
    to.seen.union_with(&other.seen);
}
