//! Tells of removals that have lost: a flag that is on again, or a value that is there although somebody cleared it.
//!
//! A removal leaves no entry. So only a replica that knows the removed entry can tell: it still had it, or its watch remembers it.

use alloc::vec::Vec;

use super::rewrite::encode;
use super::{Conflict, ConflictKind, ConflictWatch, Located, add_near, part_of};
use crate::collections::sort::Sort as _;
use crate::data::shape::Shape;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::{Indexed, set_of};
use crate::state::query::Detail;
use crate::types::json::shown::is_of_seed;
use crate::{Causal, Dot, DotSet, DotStore, Kind, Path, Step, Value};

/// What a replica knows of the sender of a delta.
#[doc(hidden)]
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
    /// Whether the edits in the delta are known to be concurrent with this one.
    pub(super) fn has_missed(&self, dot: Dot) -> bool {
        self.seen.as_ref().is_some_and(|seen| !seen.contains(dot)) || self.frontier.contains(dot)
    }
}

/// The entries that are now at the place of this one, or below it.
pub(super) fn at_place_of<S: DotStore>(
    held: &Indexed<S>,
    (from, at): (&Indexed<S>, &Located<S>),
    shape: &Shape,
    visit: &mut dyn FnMut(Located<S>),
) {
    let mut near = DotSet::new();
    add_near(&held.store, (from, &set_of(at.dots)), true, &mut near);
    Located::each(held, &near, shape, &mut |other| {
        if other.path.starts_with(&at.path) {
            visit(other);
        }
    });
}

/// The entries that a merge has removed, the dots that it has brought, and one of those if they are all of one writer.
type Merged<'a, S> = (&'a Causal<S>, &'a DotSet, Option<Dot>);

impl ConflictWatch {
    pub(super) fn add_lost_removals<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        merged @ (gone, _, remover): Merged<'_, S>,
        sender: &Sender,
        conflicts: &mut Vec<Conflict>,
    ) {
        let mut removals = core::mem::take(&mut self.removals);
        let writer = remover.map(Dot::replica);
        let mut twice = sender.retired.difference(&gone.seen);
        let mut emptied = DotSet::new();
        removals.emptied.retain(|(by, dots)| {
            if Some(*by) == writer && !sender.has_causes {
                twice.union_with(dots);
            }
            Some(*by) != writer
        });

        let known = conflicts.len();
        self.judge_places(state, (gone, &gone.seen.difference(&self.told), None), merged, sender, conflicts);
        for removal in removals.all.iter_mut().rev() {
            if twice.is_empty() && sender.seen.is_none() {
                break;
            }
            let Some(by) = removal.by.filter(|by| sender.seen.is_none() || sender.has_missed(*by)) else { continue };
            let dots = removal.open.intersection(sender.seen.as_ref().unwrap_or(&twice));
            if dots.is_empty() {
                continue;
            }

            let Ok(entries) = Causal::<S>::decode(&removal.entries) else { continue };
            let [empty, written] = self.judge_places(state, (&entries, &dots, Some(by)), merged, sender, conflicts);
            // Another delta may retire them again, when later writes are at their places.
            removal.open.subtract(&dots.intersection(&twice).difference(&empty));
            removal.open.subtract(&written);
            twice.subtract(&dots);
            emptied.union_with(&empty);
        }

        removals
            .emptied
            .extend(writer.filter(|_| sender.seen.is_none() && !emptied.is_empty()).map(|by| (by, emptied)));
        self.removals = removals;

        // Several removed entries may have had one place.
        let mut winners = DotSet::new();
        for conflict in conflicts.split_off(known) {
            if conflict.winner.is_none_or(|winner| winners.insert(winner)) {
                conflicts.push(conflict);
            }
        }
    }

    /// Looks at the places of some removed entries. `by` has removed them here, unless this merge has. Returns those whose places
    /// are empty, and those at whose places the merge has written.
    fn judge_places<S: DotStore>(
        &self,
        state: &Causal<S>,
        (removed, dots, by): (&Causal<S>, &DotSet, Option<Dot>),
        (_, fresh, remover): Merged<'_, S>,
        sender: &Sender,
        conflicts: &mut Vec<Conflict>,
    ) -> [DotSet; 2] {
        let mut all = Vec::new();
        let mut outer = None::<Path>;
        let mut empty = DotSet::new();
        let mut written = DotSet::new();
        Located::each(&removed.held, &removed.seen, &self.shape, &mut |at| all.push(at));
        all.order_by(|one, other| (&one.path, one.dots.first()).cmp(&(&other.path, other.dots.first())));

        for at in all {
            // What went with an item or a key is no removal of its own.
            if outer.as_ref().is_some_and(|outer| at.path.starts_with(outer)) {
                continue;
            }

            outer = Some(at.path.clone());
            let is_cleared =
                matches!(at.kind, Kind::EwFlag | Kind::LwwRegister | Kind::MvRegister | Kind::OrSet | Kind::OrMap);
            let dot = at.dots.first();
            if !is_cleared || !dots.contains(dot) || at.fit.leaves_at.is_some() || at.fit.is_red {
                continue;
            }
            if at.kind != Kind::OrMap && at.hidden(&state.held.store, Detail::Around).is_some() {
                continue;
            }

            let mut there = DotSet::new();
            let mut shown = None;
            at_place_of(&state.held, (&removed.held, &at), &self.shape, &mut |other| {
                there.insert_dots(other.dots);
                if other.kind == at.kind && other.hidden(&state.held.store, Detail::Entry).is_none() {
                    shown = shown.or(Some(other.dots.first()));
                }
            });

            written.extend((!there.is_disjoint(fresh)).then_some(dot));
            let Some(winner) = shown.filter(|winner| !is_of_seed(*winner) && !self.told.contains(*winner)) else {
                empty.insert(dot);
                continue;
            };

            let is_unseen = (sender.seen.as_ref())
                .is_none_or(|seen| seen.is_disjoint(&there) && by.is_none_or(|by| !seen.contains(by)));
            let loser = if there.is_subset(fresh) {
                by
            } else {
                remover.filter(|_| is_unseen && there.is_disjoint(fresh) && sender.retired.contains(dot))
            };
            let Some(loser) = loser.filter(|loser| loser.replica() != winner.replica()) else { continue };
            conflicts.push(self.lost_removal(state, at, &there, [loser, winner]));
        }
        [empty, written]
    }

    /// Reports the stored edit of a removal that has lost again, if its winner still shows.
    pub(super) fn recall_lost_removal<S: DotStore>(
        &self,
        state: &Causal<S>,
        winner: &DotSet,
        loser: Option<Dot>,
        conflicts: &mut Vec<Conflict>,
    ) {
        Located::each(&state.held, winner, &self.shape, &mut |at| {
            if let Some(loser) = loser
                && at.fit.leaves_at.is_none()
                && at.hidden(&state.held.store, Detail::Entry).is_none()
            {
                let mut there = DotSet::new();
                let winner = at.dots.first();
                at_place_of(&state.held, (&state.held, &at), &self.shape, &mut |it| _ = there.insert_dots(it.dots));
                conflicts.push(self.lost_removal(state, at, &there, [loser, winner]));
            }
        });
    }

    /// Builds the report of a removal at a place that has these entries.
    fn lost_removal<S: DotStore>(
        &self,
        state: &Causal<S>,
        Located { kind, mut path, .. }: Located<S>,
        there: &DotSet,
        [loser, winner]: [Dot; 2],
    ) -> Conflict {
        path.pop_if(|step| matches!(step, Step::Element(_)));
        let mut around = part_of(&state.held, &set_of(winner.into()));
        around.seen.insert(loser);
        Conflict {
            kind: ConflictKind::Overruled,
            written: if kind == Kind::EwFlag { Value::from(false).into() } else { Snapshot::Absent },
            shown: self.shown_by(state, there, &path),
            path,
            dot: loser,
            winner: Some(winner),
            edit: encode([&Causal::new(), &around]),
        }
    }
}
