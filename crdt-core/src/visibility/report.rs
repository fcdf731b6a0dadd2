//! Finds hidden entries, groups them, and builds a [`Conflict`] for each group.
//!
//! The *root* of a hidden entry is the outermost hidden thing on its path: a removed item, a value that has lost, or
//! else the entry itself. One report covers all that one writer wrote under one root. Each move and each style has a
//! report of its own.
//!
//! ```text
//! Ann sets the title of a card and ticks it  ∥  Cy types in its notes  ∥  Bob removes the card
//!
//! root:     the card, for all three edits
//! reports:  one for Ann at the card, the innermost place around her two edits; one for Cy at the notes
//! ```
//!
//! An entry is *superseded* if only a value of its own writer hides it.
//!
//! `part_of` copies some entries into a state of their own. `reveal` edits such a copy until its entries show, so that
//! they can be read, and lists those that another of them keeps hidden.

use alloc::vec::Vec;

use super::stored::StoredEdit;
use super::{Conflict, ConflictKind, ConflictWatch, Located, Verdict, part_of};
use crate::Causal;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::data::snapshot::Snapshot;
use crate::state::indexed::{Indexed, first_entry};
use crate::state::query::{Detail, Hidden};
use crate::state::store::DotStore;
use crate::types::json::shown::is_of_seed;
use crate::types::json::tuple::tuple_len;
use crate::types::view;

/// Entries that no reader sees, under consecutive dots at one place.
pub(super) struct HiddenRun {
    pub(super) dots: DotRun,
    pub(super) path: Path,
    /// The path of the root.
    pub(super) root: Path,
    /// A dot that was written with the root. It tells the root from others that have had its path.
    pub(super) origin: Option<Dot>,
    /// The dot of a move or a style. It is part of the key by which runs are grouped, so that each gets its own report.
    solo: Option<Dot>,
    winner: Option<Dot>,
    /// Whether a value of its own writer hides it, as after an undo that brings back a value with those that had lost
    /// to it.
    is_superseded: bool,
}

impl HiddenRun {
    /// Returns whether two runs belong in one report: they have the same root and writer, and neither is a move or a
    /// style.
    fn shares_report_with(&self, other: &Self) -> bool {
        (&self.root, self.solo, self.dots.first().replica()) == (&other.root, other.solo, other.dots.first().replica())
    }
}

/// Says whether a mark, and a second one that covers a part of it, are known to be concurrent.
type Concurrency<'a> = &'a dyn Fn(Dot, Dot) -> bool;

/// The states from which one report is built.
struct ReportParts<'a, S: DotStore> {
    /// The hidden entries.
    entries: &'a Causal<S>,
    /// The entries that were removed around them.
    context: &'a Causal<S>,
    /// The hidden entries, brought into view so that they can be read.
    readable: &'a Causal<S>,
}

pub(super) fn dots_of(runs: &[HiddenRun]) -> DotSet {
    DotSet::from_iter(runs.iter().map(|run| run.dots))
}

/// Returns the runs that have this root. `runs` must be sorted by root.
fn with_root<'r>(runs: &'r [HiddenRun], root: &Path) -> &'r [HiddenRun] {
    let start = runs.partition_point(|run| run.root < *root);
    let end = runs.partition_point(|run| run.root <= *root);
    &runs[start..end]
}

impl ConflictWatch {
    /// Returns the entries of `dots` that `state` hides, sorted by root and then by writer. `source` holds those
    /// entries.
    ///
    /// With `Detail::Around`, only entries in hidden items count, and not those that have lost by themselves. A mark
    /// that still shows in part is included if a concurrent mark of another writer covers the rest.
    fn find_hidden<S: DotStore>(
        &self,
        state: &Causal<S>,
        source: &Indexed<S>,
        dots: &DotSet,
        detail: Detail,
        is_concurrent: Concurrency<'_>,
    ) -> Vec<HiddenRun> {
        let mut runs = Vec::new();
        Located::each(source, dots, &self.shape, &mut |at| {
            let Verdict { visibility, rewritten } = at.ask_for_report(&state.held.store, &source.store, detail);
            let dot = at.dots.first();
            // The `covers` of a mark are the marks that show in place of it, or of a part of it.
            let is_rival = |cover: &Dot| cover.replica() != dot.replica() && is_concurrent(dot, *cover);
            let winner = visibility.winner.or_else(|| visibility.covers.iter().find(is_rival));

            // Seeds and data outside the shape get no report, but they do come back with a removed item.
            let is_wanted = detail == Detail::Around || (at.fit.leaves_at.is_none() && !is_of_seed(dot));
            // A tombstone never shows, and has its effect all the same.
            let has_lost = winner.is_some() || visibility.hidden.is_some_and(|hidden| hidden != Hidden::Tombstone);
            // An item whose insertion has not arrived only looks removed.
            if !is_wanted || !has_lost || visibility.origin.is_some_and(|origin| !state.seen.contains(origin)) {
                return;
            }

            runs.push(HiddenRun {
                dots: at.dots,
                path: at.path,
                // The store has rewritten the entry into the one that would bring its root back.
                root: Located::<S>::new(at.dots, rewritten, &self.shape).path,
                origin: visibility.origin,
                // Only a move or a style has `values`.
                solo: visibility.values.map(|_| dot),
                winner,
                is_superseded: visibility.hidden == Some(Hidden::Overruled)
                    && winner.is_some_and(|winner| winner.replica() == dot.replica()),
            });
        });

        runs.order_by(|one, other| {
            (&one.root, one.solo, one.dots.first()).cmp(&(&other.root, other.solo, other.dots.first()))
        });
        runs
    }

    /// Returns the entries of `dots` that lie in an item or a container which `state` hides, sorted by root. `source`
    /// holds those entries, so they need not be in the state.
    pub(super) fn find_in_hidden_items<S: DotStore>(
        &self,
        state: &Causal<S>,
        source: &Indexed<S>,
        dots: &DotSet,
    ) -> Vec<HiddenRun> {
        self.find_hidden(state, source, dots, Detail::Around, &|_, _| false)
    }

    /// Reports the hidden entries among `dots` that this watch has not reported yet, and notes them so that it never
    /// does again.
    ///
    /// `removed` holds the entries that went in the same merge, and `remover` is a dot of the edit that removed them. A
    /// report carries those under its root, so that writing it again brings the whole item back.
    pub(super) fn report_hidden<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        dots: &DotSet,
        removed: &Indexed<S>,
        remover: Option<Dot>,
        is_concurrent: Concurrency<'_>,
    ) -> Vec<Conflict> {
        // Examine superseded entries again: if the value that hides them has lost now, they join its report.
        let mut to_examine = dots.difference(&self.known_hidden);
        let superseded = dots.intersection(&self.superseded);
        to_examine.union_with(&superseded);
        let mut runs = self.find_hidden(state, &state.held, &to_examine, Detail::Entry, is_concurrent);

        // A writer has no conflict with itself, so superseded entries are noted and not reported.
        let found = dots_of(&runs);
        self.known_hidden.union_with(&found);
        runs.retain(|run| !run.is_superseded);
        self.superseded.union_with(&found.difference(&dots_of(&runs)));

        let mut conflicts = Vec::new();
        if runs.is_empty() {
            return conflicts;
        }

        let removed_runs = self.find_in_hidden_items(state, removed, &removed.live.to_dot_set());
        for group in runs.chunk_by(HiddenRun::shares_report_with) {
            // Entries that were superseded before get no report by themselves.
            let mut unreported = dots_of(group);
            if unreported.is_subset(&superseded) {
                continue;
            }
            self.superseded.subtract(&unreported);

            // The merge's writer is the remover only if the merge has removed something under this root.
            let mut context = part_of(removed, &dots_of(with_root(&removed_runs, &group[0].root)));
            let remover = if context.seen.is_empty() { None } else { remover };
            context.seen.extend(remover);

            // Edits in two values of one place cannot show together, so each value has a report of its own. Each round
            // reports the entries that can show together, or all the rest if none can.
            while !unreported.is_empty() {
                let revealed = part_of(&state.held, &unreported).reveal(&self.shape, Hidden::Removed);
                let postponed = if revealed.still_hidden == unreported { DotSet::new() } else { revealed.still_hidden };
                let entries = part_of(&state.held, &unreported.difference(&postponed));
                let runs: Vec<_> = group.iter().filter(|run| entries.seen.contains(run.dots.first())).collect();

                let parts = ReportParts { entries: &entries, context: &context, readable: &revealed.state };
                conflicts.extend(self.build_report(state, &runs, &parts, remover));
                unreported = postponed;
            }
        }
        conflicts
    }

    /// Builds the report of one writer's hidden runs under one root. The first run decides its kind.
    ///
    /// Returns `None` if nothing was lost, as the same value shows in their place. An edit in a removed item is always
    /// reported.
    fn build_report<S: DotStore>(
        &self,
        state: &Causal<S>,
        runs: &[&HiddenRun],
        parts: &ReportParts<'_, S>,
        remover: Option<Dot>,
    ) -> Option<Conflict> {
        // Report the innermost place around all runs. For an element, that is its set.
        let first = runs.first()?;
        let shared_steps =
            |run: &&HiddenRun| first.path.iter().zip(&run.path).take_while(|(one, other)| one == other).count();
        let mut path = first.path[..runs.iter().map(shared_steps).min()?].to_vec();
        path.pop_if(|step| matches!(step, Step::Element(_)));

        // A tuple of one number that has lost is reported as a tuple, too.
        if first.winner.is_some() && first.root.len() < path.len() {
            path.pop_if(|step| matches!(step, Step::Item { id, .. } if tuple_len(*id) == Some(1)));
        }

        // Only for a move or a style does the answer have `values`: what it says, and what holds instead. Otherwise its
        // `blockers` are the entries that show instead.
        let at = Located::<S>::new(first.dots, first_entry(&state.held, first.dots), &self.shape);
        let visibility = at.ask_for_report(&state.held.store, &state.held.store, Detail::All).visibility;
        let kind = match (visibility.hidden, &visibility.values) {
            (_, Some(_)) if at.kind == Kind::RichText => ConflictKind::Styled,
            (Some(Hidden::Outranked), _) => ConflictKind::MovedAgain,
            (_, Some(_)) => ConflictKind::Moved,
            (Some(Hidden::Removed), None) => ConflictKind::Removed,
            _ => ConflictKind::Overruled,
        };

        let [written, shown] = match visibility.values {
            Some(values) => values.map(Snapshot::from),
            None => [self.read(parts.readable, &path), self.read_alone(state, &visibility.blockers, &path)],
        };
        if written == shown && kind != ConflictKind::Removed {
            return None;
        }

        let edit = StoredEdit::encode(parts.entries, parts.context);
        Some(Conflict { kind, path, written, shown, dot: first.dots.first(), winner: first.winner.or(remover), edit })
    }

    /// Returns what a reader would see at a path if the state had only the entries of `dots`, and the items around
    /// them. A report uses it for the value that has won.
    pub(super) fn read_alone<S: DotStore>(&self, state: &Causal<S>, dots: &DotSet, path: &[Step]) -> Snapshot {
        self.read(&part_of(&state.held, dots).reveal(&self.shape, Hidden::Removed).state, path)
    }

    /// Returns what a reader with this watch's shape sees at a path of a state. It is absent if the path leads nowhere.
    pub(crate) fn read<S: DotStore>(&self, state: &Causal<S>, path: &[Step]) -> Snapshot {
        let snapshot = view::with(&self.shape, Some(&state.held.store), |root| {
            path.iter().try_fold(root, |at, step| at.below(step)).map(|at| at.read())
        });
        snapshot.flatten().unwrap_or_default()
    }
}
