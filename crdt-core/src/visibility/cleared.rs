//! Reports removals that have lost: a flag that is on again, or a value that is there although somebody cleared it.
//!
//! A removal leaves no entry, so the merged state shows no conflict. Only a replica that knows the removed entry can
//! find it: it still had that entry, or its watch remembers it (see `removals.rs`). A removal has lost if a concurrent
//! write shows at its place.
//!
//! ```text
//! A flag is on, by the entry x.
//! Ann turns it off, which retires x  ∥  Bob turns it on again, which retires x and writes y
//!
//! at Ann:  Bob's delta retires x a second time, so he had not seen her removal. It brings y, so she has lost.
//! at Bob:  Ann's delta retires x a second time, and leaves y there. So her removal has lost.
//! ```
//!
//! A *local* removal is one that this replica had applied before the merge.

use alloc::vec::Vec;

use super::removals::Removals;
use super::stored::StoredEdit;
use super::{Action, Conflict, ConflictKind, ConflictWatch, Located, add_affected, part_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::data::shape::Shape;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::{Indexed, set_of};
use crate::state::marks::Event;
use crate::state::query::Detail;
use crate::state::store::DotStore;
use crate::types::json::shown::is_of_seed;
use crate::{Causal, ReplicaId, Value};

/// What a replica knows of the sender of a delta.
#[derive(Debug)]
pub struct Sender {
    /// The dots that the delta retires.
    pub retired: DotSet,
    /// All that the sender has seen. `None` if the delta has only edits of one writer.
    pub seen: Option<DotSet>,
    /// Those of them that no other edit has followed, as far as that is known.
    pub frontier: DotSet,
    /// Whether that writer has received anything since its previous delta.
    pub has_causes: bool,
}

impl Sender {
    /// Returns whether the edits in the delta are known to have been made without seeing `dot`. That holds if the
    /// sender lacks the dot, or has it in its frontier, and so has no edit that follows it.
    pub(super) fn has_missed(&self, dot: Dot) -> bool {
        self.seen.as_ref().is_some_and(|seen| !seen.contains(dot)) || self.frontier.contains(dot)
    }
}

/// The effects of one merge, and its sender.
pub(super) struct Merged<'a, S: DotStore> {
    /// The entries that it has removed.
    pub(super) removed: &'a Causal<S>,
    /// The dots that it has brought.
    pub(super) fresh: &'a DotSet,
    /// The last of the fresh dots, if they are one run of one writer. It names the author of the merge's removals.
    pub(super) remover: Option<Dot>,
    pub(super) sender: &'a Sender,
}

/// Entries that one edit or merge has removed, and at whose places a concurrent write may show.
struct Candidates<'a, S: DotStore> {
    /// All that was removed together. It tells a cleared value from one that only went with its item.
    entries: &'a Causal<S>,
    /// The dots of the entries to examine.
    dots: &'a DotSet,
    /// A dot of the local removal, or `None` if the present merge has removed them.
    local_remover: Option<Dot>,
}

/// The dots of examined removed entries, by the state of their places after the merge.
struct Places {
    /// No write that could have beaten a removal shows at the place.
    empty: DotSet,
    /// The merge has written at the place.
    rewritten: DotSet,
}

/// Visits the entries of `held` that lie at the place of the entry `at`, or below it. `source` holds that entry, which
/// `held` may have removed.
pub(super) fn visit_place_of<S: DotStore>(
    held: &Indexed<S>,
    source: &Indexed<S>,
    at: &Located<S>,
    shape: &Shape,
    visit: &mut dyn FnMut(Located<S>),
) {
    let mut nearby = DotSet::new();
    // The entries that a removal of `at` would affect include all at its place, so the whole state need not be
    // searched.
    add_affected(&held.store, source, &set_of(at.dots), Action::Removed, &mut nearby);
    Located::each(held, &nearby, shape, &mut |other| {
        if other.path.starts_with(&at.path) {
            visit(other);
        }
    });
}

impl Removals {
    /// Forgets the places that the writer of a delta has [emptied](Self::emptied) before. If it has received nothing
    /// since, the delta is still concurrent with their local removal, so their dots are added to `retired_twice`.
    fn take_emptied(&mut self, writer: Option<ReplicaId>, sender: &Sender, retired_twice: &mut DotSet) {
        self.emptied.retain(|(emptier, dots)| {
            let is_same_writer = Some(*emptier) == writer;
            if is_same_writer && !sender.has_causes {
                retired_twice.union_with(dots);
            }
            !is_same_writer
        });
    }
}

impl<S: DotStore> Merged<'_, S> {
    /// Returns a dot of the removal of `removed` that was concurrent with the entries `at_place`, if one is known to
    /// be.
    ///
    /// It is the local removal if this merge has brought all those entries, and the merge's own if it has brought none.
    fn losing_removal(&self, removed: Dot, local_remover: Option<Dot>, at_place: &DotSet) -> Option<Dot> {
        if at_place.is_subset(self.fresh) {
            return local_remover;
        }

        // Check that the sender removed the entry without seeing what is at the place. A single writer's delta, which
        // has no `seen`, would have retired those entries too, had the writer seen them. Any other sender must have
        // seen neither them nor the local removal, which it could otherwise just be passing on.
        let sender_missed_place = (self.sender.seen.as_ref())
            .is_none_or(|seen| seen.is_disjoint(at_place) && local_remover.is_none_or(|dot| !seen.contains(dot)));
        let has_lost = sender_missed_place && at_place.is_disjoint(self.fresh) && self.sender.retired.contains(removed);
        if has_lost { self.remover } else { None }
    }
}

impl ConflictWatch {
    /// Adds a report for each removal that has lost in a merge: one that the merge has brought, or a remembered local
    /// one. `state` is the state after the merge.
    pub(super) fn add_lost_removals<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        merged: &Merged<'_, S>,
        conflicts: &mut Vec<Conflict>,
    ) {
        let sender = merged.sender;
        let is_single_writer = sender.seen.is_none();
        let writer = merged.remover.map(Dot::replica);
        let first_new_report = conflicts.len();
        let mut removals = core::mem::take(&mut self.removals);

        // A delta that retires an entry which was gone already is concurrent with the local removal of that entry.
        let mut retired_twice = sender.retired.difference(&merged.removed.seen);
        removals.take_emptied(writer, sender, &mut retired_twice);

        // Examine what this merge has removed. To remove a hidden entry clears no value.
        let dots = merged.removed.seen.difference(&self.known_hidden);
        let candidates = Candidates { entries: merged.removed, dots: &dots, local_remover: None };
        self.find_lost_removals(state, &candidates, merged, conflicts);

        // Examine the local removals that the sender had not seen, the newest first.
        let mut emptied = DotSet::new();
        for removal in removals.queue.iter_mut().rev() {
            // A single writer's delta does not say what it has seen. Only the entries that it retires again show that
            // it has missed a removal.
            if retired_twice.is_empty() && is_single_writer {
                break;
            }
            let Some(remover) = removal.remover.filter(|dot| is_single_writer || sender.has_missed(*dot)) else {
                continue;
            };
            // Take the removed entries that the sender knew, and whose removal can still turn out to have lost.
            let dots = removal.unsettled.intersection(sender.seen.as_ref().unwrap_or(&retired_twice));
            if dots.is_empty() {
                continue;
            }

            let Ok(entries) = Causal::<S>::decode(&removal.entries) else { continue };
            let candidates = Candidates { entries: &entries, dots: &dots, local_remover: Some(remover) };
            let places = self.find_lost_removals(state, &candidates, merged, conflicts);

            // Settle the dots whose places have a value now. Another delta may retire them again, when later writes are
            // at their places, and those writes were not concurrent with the removal.
            removal.unsettled.subtract(&dots.intersection(&retired_twice).difference(&places.empty));
            removal.unsettled.subtract(&places.rewritten);
            retired_twice.subtract(&dots);
            emptied.union_with(&places.empty);
        }

        // The writer's next delta may write at a place that this one has only emptied.
        if let Some(writer) = writer
            && is_single_writer
            && !emptied.is_empty()
        {
            removals.emptied.push((writer, emptied));
        }
        self.removals = removals;

        // Several removed entries may have had one place, so keep one report for each winner.
        let mut winners = DotSet::new();
        for conflict in conflicts.split_off(first_new_report) {
            if conflict.winner.is_none_or(|winner| winners.insert(winner)) {
                conflicts.push(conflict);
            }
        }
    }

    /// Examines the place of each candidate, and adds a report where another writer's concurrent write shows there.
    /// Returns what it has found at those places, so that the caller knows which removals can still lose.
    fn find_lost_removals<S: DotStore>(
        &self,
        state: &Causal<S>,
        candidates: &Candidates<'_, S>,
        merged: &Merged<'_, S>,
        conflicts: &mut Vec<Conflict>,
    ) -> Places {
        // Sort by path, so that an item or a key comes directly before its content.
        let removed = candidates.entries;
        let mut by_path = Vec::new();
        Located::each(&removed.held, &removed.seen, &self.shape, &mut |at| {
            // Every edit under a key replaces this mark, which removes nothing.
            if at.mark != Some(Event::Edited) {
                by_path.push(at);
            }
        });
        by_path.order_by(|one, other| (&one.path, one.dots.first()).cmp(&(&other.path, other.dots.first())));

        let mut places = Places { empty: DotSet::new(), rewritten: DotSet::new() };
        let mut outer_path = None::<Path>;
        for at in by_path {
            // An entry that went with an item or a key is no removal of its own.
            if outer_path.as_ref().is_some_and(|outer| at.path.starts_with(outer)) {
                continue;
            }
            outer_path = Some(at.path.clone());

            let dot = at.dots.first();
            if !candidates.dots.contains(dot) || !can_removal_lose(&at, &state.held.store) {
                continue;
            }

            // Collect what is at the place now, and the first entry of the same kind that a reader sees there.
            let mut at_place = DotSet::new();
            let mut shown = None;
            visit_place_of(&state.held, &removed.held, &at, &self.shape, &mut |other| {
                at_place.insert_dots(other.dots);
                if (other.kind, other.mark) == (at.kind, at.mark)
                    && other.hidden(&state.held.store, Detail::Entry).is_none()
                {
                    shown = shown.or(Some(other.dots.first()));
                }
            });
            if !at_place.is_disjoint(merged.fresh) {
                places.rewritten.insert(dot);
            }

            // A seed is no user's edit, and an entry that was hidden before has only been uncovered.
            let Some(winner) = shown.filter(|dot| !is_of_seed(*dot) && !self.known_hidden.contains(*dot)) else {
                places.empty.insert(dot);
                continue;
            };

            // A writer that clears a place and then writes there has no conflict with itself.
            let loser = merged.losing_removal(dot, candidates.local_remover, &at_place);
            if let Some(loser) = loser.filter(|loser| loser.replica() != winner.replica()) {
                conflicts.push(self.lost_removal(state, at, &at_place, loser, winner));
            }
        }
        places
    }

    /// Reports a stored lost removal again, if the entry that has won against it still shows. `winners` holds the dot
    /// of that entry, and `loser` is a dot of the removal.
    pub(super) fn recall_lost_removal<S: DotStore>(
        &self,
        state: &Causal<S>,
        winners: &DotSet,
        loser: Option<Dot>,
        conflicts: &mut Vec<Conflict>,
    ) {
        Located::each(&state.held, winners, &self.shape, &mut |at| {
            if let Some(loser) = loser
                // The winner must fit this program's schema, and still show.
                && at.fit.leaves_at.is_none()
                && at.hidden(&state.held.store, Detail::Entry).is_none()
            {
                let mut at_place = DotSet::new();
                visit_place_of(&state.held, &state.held, &at, &self.shape, &mut |other| {
                    at_place.insert_dots(other.dots);
                });

                let winner = at.dots.first();
                conflicts.push(self.lost_removal(state, at, &at_place, loser, winner));
            }
        });
    }

    /// Builds the report that the removal `loser` has lost to the write `winner`. The located entry names the place,
    /// and `at_place` are the entries that are there now.
    fn lost_removal<S: DotStore>(
        &self,
        state: &Causal<S>,
        Located { kind, mut path, .. }: Located<S>,
        at_place: &DotSet,
        loser: Dot,
        winner: Dot,
    ) -> Conflict {
        // The report of an element has the path of its set.
        path.pop_if(|step| matches!(step, Step::Element(_)));

        // To write the removal again needs its place, which the winner's entry names. The stored edit has no entries of
        // its own, and records the remover as a dot that it has seen.
        let mut context = part_of(&state.held, &set_of(winner.into()));
        context.seen.insert(loser);
        Conflict {
            kind: ConflictKind::Overruled,
            written: if kind == Kind::EwFlag { Value::from(false).into() } else { Snapshot::Absent },
            shown: self.read_alone(state, at_place, &path),
            path,
            dot: loser,
            winner: Some(winner),
            edit: StoredEdit::encode(&Causal::new(), &context),
        }
    }
}

/// Returns whether the removal of an entry can lose to a concurrent write in a way that readers of `store` see.
fn can_removal_lose<S: DotStore>(removed: &Located<S>, store: &S) -> bool {
    let do_writes_win =
        matches!(removed.kind, Kind::EwFlag | Kind::LwwRegister | Kind::MvRegister | Kind::OrSet | Kind::OrMap);
    // Only commits write red data, and they are never concurrent. A path that leaves the schema has no readers here.
    if !do_writes_win || removed.fit.leaves_at.is_some() || removed.fit.is_red {
        return false;
    }

    // Nothing shows at a place in a hidden item. An entry of the kind `OrMap` inserts a value of a whole map, so it is
    // itself such an item once it is removed. Another value can still show under its key.
    removed.kind == Kind::OrMap || removed.hidden(store, Detail::Around).is_none()
}
