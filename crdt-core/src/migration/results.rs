//! Decides which result of a migration stays, and whether a new one is needed.
//!
//! A result's *history* is the old data that it was computed from, as its provenances describe it: all dots that it had
//! seen, and those that were live in the old fields. A result is *outdated* if another one has seen all of its history,
//! and more.
//!
//! Keeping a result hides the edits that users have made in the others, and the old edits that only those have seen.
//! The one that hides the fewest stays. At a tie the one with more edits of users stays, as the old fields keep what it
//! has missed. Then comes one that is not outdated, and then the earliest.
//!
//! For example, a team has made 40 edits in its result. A laptop returns with a result of its own, which has seen one
//! more edit of the old field. Keeping the team's result hides 1 edit, and keeping the laptop's hides 40. So the team's
//! stays, and the one edit is reported as missed until the application dismisses it.
//!
//! Replicas that know different provenances, and releases that keep the longest result, can decide differently. So all
//! results may be removed, or all but an outdated one. Then the migration runs again, on data that has all that any of
//! them had seen.

use alloc::vec::Vec;

use super::provenance::Provenance;
use super::{Migration, Part, insert_dots_of, is_removed};
use crate::ReplicaId;
use crate::clock::dot_set::DotSet;
use crate::state::causal::Summary;

/// All that a state knows of the results of one migration.
pub(super) struct Results {
    /// The live, the removed and the empty results.
    candidates: Vec<Candidate>,
    /// The dots of the removed writers of all migrations. They are no old data for a migration that follows.
    removed: DotSet,
    /// The dots of all dismissals, whichever result they name.
    pub(super) dismissed: DotSet,
}

/// One result, with the facts that it is ranked by.
pub(super) struct Candidate {
    pub(super) writer: ReplicaId,
    /// Whether it has written something, and was not removed.
    pub(super) is_live: bool,
    /// Whether the state has a provenance of it.
    pub(super) is_recorded: bool,
    /// The join of its provenances. Without one, it is taken to have seen the present data, and to be the earliest.
    pub(super) history: Summary,
    /// The join of its provenances and dismissals. It decides what is missed, and never which result stays.
    pub(super) handled: Summary,
    /// Whether somebody has dismissed edits that it missed.
    pub(super) has_dismissal: bool,
    /// The number of edits that users have made in it. It is 0 unless it is live and has rivals.
    user_edits: u64,
    /// The earliest time in its provenances.
    time_ms: u64,
    /// The number of edits that its replica had seen anywhere in the state. This is read from the ids of its
    /// provenances, so it is known even where their entries are not.
    edits_seen: u64,
}

impl Results {
    /// Gathers the results of a migration from a state's seen dots and provenances.
    ///
    /// `old_dots` returns the dots that are live in the old fields now, and `count_edits` counts the edits of users in
    /// a result. Both walk the state, so they are called only where their answer is needed.
    pub(super) fn new(
        migration: Migration,
        seen: &DotSet,
        provenances: &[(ReplicaId, Provenance)],
        old_dots: &dyn Fn() -> DotSet,
        count_edits: &dyn Fn(&Candidate) -> u64,
    ) -> Self {
        let mut removed = DotSet::new();
        for (writer, _) in seen.rows() {
            if Migration::of_writer(writer).is_some() && is_removed(writer, seen) {
                insert_dots_of(writer, seen, &mut removed);
            }
        }

        // An empty result has a provenance, but no dots.
        let mut writers = migration.writers(Part::Result, seen);
        for (_, Provenance { result, .. }) in provenances {
            if Migration::of_writer(*result) == Some((migration, Part::Result)) && !writers.contains(result) {
                writers.push(*result);
            }
        }

        // Each provenance and each dismissal has a writer id of its own, which tells the two apart.
        let provenance_writers = migration.writers(Part::Provenance, seen);
        let has_rivals = writers.len() > 1;
        let candidate = |writer| {
            // A result has several provenances if replicas have computed the same content from different histories.
            let mut history = Summary::default();
            let mut time_ms = None;
            let mut handled = Summary::default();
            for (provenance_writer, provenance) in
                provenances.iter().filter(|(_, provenance)| provenance.result == writer)
            {
                let is_dismissal = !provenance_writers.contains(provenance_writer);
                if is_dismissal {
                    join(&mut handled, &provenance.history);
                } else {
                    join(&mut history, &provenance.history);
                    time_ms = Some(provenance.time_ms.min(time_ms.unwrap_or(u64::MAX)));
                }
            }
            let has_dismissal = !handled.seen.is_empty();
            join(&mut handled, &history);

            // `last` is a writer's highest counter in a set of dots, or 0 if it has none there. A result without a
            // provenance is taken to have seen the present data, and so the most edits.
            let is_recorded = time_ms.is_some();
            let mut result = Candidate {
                writer,
                is_live: seen.last(writer) > 0 && removed.last(writer) == 0,
                is_recorded,
                history: if is_recorded { history } else { Summary { seen: seen.clone(), live: old_dots() } },
                handled,
                has_dismissal,
                user_edits: 0,
                time_ms: time_ms.unwrap_or(0),
                edits_seen: provenance_writers
                    .iter()
                    .filter_map(|it| Provenance::edits_seen(*it, writer))
                    .max()
                    .unwrap_or(u64::MAX),
            };

            if has_rivals && result.is_live {
                result.user_edits = count_edits(&result);
            }
            result
        };

        let mut dismissed = DotSet::new();
        for (writer, provenance) in provenances {
            if Migration::of_writer(*writer) == Some((migration, Part::Dismissal)) {
                dismissed.union_with(&provenance.history.seen);
            }
        }
        Self { candidates: writers.into_iter().map(candidate).collect(), removed, dismissed }
    }

    /// Returns the result of this writer, even if it is removed or empty.
    pub(super) fn get(&self, writer: ReplicaId) -> Option<&Candidate> {
        self.candidates.iter().find(|result| result.writer == writer)
    }

    /// Lists the writers of the live results.
    pub(super) fn live(&self) -> Vec<ReplicaId> {
        self.candidates.iter().filter(|result| result.is_live).map(|result| result.writer).collect()
    }

    /// Returns the live result that stays, by the rule at the top of this file.
    pub(super) fn winner(&self) -> Option<&Candidate> {
        let live = || self.candidates.iter().filter(|result| result.is_live);
        live().max_by_key(|result| {
            let others = || live().filter(|other| other.writer != result.writer);
            let hidden = others().map(|other| other.user_edits).sum::<u64>() + self.count_lacked(result, others());
            let is_outdated = others().any(|other| self.outdates(other, result));

            // The greatest key wins. The id comes last, so that no tie remains.
            let fewest_hidden = u64::MAX - hidden;
            let earliness = u64::MAX - result.time_ms;
            (fewest_hidden, result.user_edits, !is_outdated, earliness, result.edits_seen, result.writer)
        })
    }

    /// Lists the live results other than the winner.
    pub(super) fn losers(&self) -> Vec<ReplicaId> {
        let mut losers = self.live();
        losers.retain(|writer| self.winner().is_some_and(|winner| winner.writer != *writer));
        losers
    }

    /// Returns whether the migration must run again because of its results alone. That is so if none is live, or if a
    /// removed or empty one outdates the winner by edits that nobody has dismissed.
    ///
    /// An edited winner stays nevertheless if it is the earlier one, or has as many edits as it lacks.
    pub(super) fn needs_result(&self) -> bool {
        self.winner().is_none_or(|winner| {
            let has_missed_edits_of =
                |other: &Candidate| self.outdates(other, winner) && !self.covers(&winner.handled, &other.history);
            let stays_against = |other: &Candidate| {
                winner.user_edits > 0
                    && (winner.time_ms < other.time_ms || winner.user_edits >= self.count_lacked(winner, [other]))
            };
            self.candidates
                .iter()
                .any(|other| !other.is_live && other.is_recorded && has_missed_edits_of(other) && !stays_against(other))
        })
    }

    /// Counts the insertions and removals in the old fields that other results have seen, and this one has not. All
    /// that earlier migrations have written there counts as one, as it is a copy and nobody's work.
    fn count_lacked<'a>(&self, result: &Candidate, others: impl IntoIterator<Item = &'a Candidate>) -> u64 {
        let mut lacked = DotSet::new();
        let mut copied = DotSet::new();
        for other in others {
            let insertions = self.missed_insertions(&result.history, &other.history);
            copied.union_with(&Migration::dots_among(&insertions));
            lacked.union_with(&insertions);
            lacked.union_with(&self.missed_removals(&result.history, &other.history));
        }
        lacked.difference(&copied).len() + u64::from(!copied.is_empty())
    }

    /// Returns whether the history `one` has all insertions and removals that `other` has in the old fields.
    pub(super) fn covers(&self, one: &Summary, other: &Summary) -> bool {
        self.missed_insertions(one, other).is_empty() && self.missed_removals(one, other).is_empty()
    }

    /// Returns the dots that are live in the history `other`, and that `one` has not seen. Those of removed results do
    /// not count.
    pub(super) fn missed_insertions(&self, one: &Summary, other: &Summary) -> DotSet {
        other.live.difference(&one.seen).difference(&self.removed)
    }

    /// Returns the dots that are live in the history `one`, and that `other` has removed.
    pub(super) fn missed_removals(&self, one: &Summary, other: &Summary) -> DotSet {
        // An earlier migration may have filled the old fields. If `other` has another live result of that migration in
        // place of a removed one, no user has removed anything, so the dots of the removed one do not count. Equal
        // answers of `of_writer` mean the same migration and the same role in it. Users' edits that outlive the removed
        // result are no such replacement.
        let mut replaced = DotSet::new();
        for (removed, _) in self.removed.rows() {
            if other.live.rows().any(|(writer, _)| Migration::of_writer(writer) == Migration::of_writer(removed)) {
                insert_dots_of(removed, &self.removed, &mut replaced);
            }
        }

        one.live.intersection(&other.seen).difference(&other.live).difference(&replaced)
    }

    /// Returns whether the result `one` has seen all old edits that `other` has seen, and more.
    fn outdates(&self, one: &Candidate, other: &Candidate) -> bool {
        // A result without a provenance is only assumed to have seen the present data. So one that is known to have
        // seen it is better, unless that data is erased.
        let is_surer = one.is_recorded && !other.is_recorded && !other.history.live.is_empty();
        self.covers(&one.history, &other.history) && (is_surer || !self.covers(&other.history, &one.history))
    }
}

/// Merges one history into another as states merge: a dot stays live unless a side has seen it and removed it.
fn join(to: &mut Summary, other: &Summary) {
    if to.seen.is_empty() {
        return to.clone_from(other);
    }

    let removed_by_other = to.live.intersection(&other.seen).difference(&other.live);
    to.live.subtract(&removed_by_other);
    to.live.union_with(&other.live.difference(&to.seen));
    to.seen.union_with(&other.seen);
}
