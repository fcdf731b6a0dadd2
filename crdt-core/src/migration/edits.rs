//! Finds what users have done in a result, and the entries that go with a removed one.
//!
//! Removing the entries of a result is not enough. A copy that an undo or a restore has written keeps its item beside that of the
//! remaining result, and an edit keeps a part of a plain item. These *leftovers* are swept.
//!
//! A user may also bring an item of a removed result back on purpose. So whole leftovers are swept only with the removal, by a
//! replica that had them before the removal arrived, and once for each restore that has not seen the removal. For that, a restore
//! leaves a marker: a dot whose writer names the result.

use alloc::vec::Vec;

use super::{Migration, Part, insert_all_of, is_removed, lower_half, remover_of};
use crate::data::shape::ANY;
use crate::state::query::{Basis, Bond, Detail, Hidden};
use crate::visibility::Located;
use crate::{Causal, Dot, DotSet, DotStore, ReplicaId};

type Filter<'a, S> = &'a dyn Fn(&Located<S>, ReplicaId, Bond) -> bool;

const TAG_MASK: u64 = 0xff_ffff;

/// The end of a writer's id, which is never 0.
pub(super) fn tag(writer: ReplicaId) -> u64 {
    lower_half(writer) & TAG_MASK | 1
}

/// Returns the marker of a restore that copies from `source` into a state.
pub(super) fn marker(migration: Migration, live: Option<ReplicaId>, source: ReplicaId, seen: &DotSet) -> Dot {
    Dot::known(migration.id(Part::Restore, live.map_or(0, tag) << 40 | tag(source) << 16 | seen.digest() >> 48), 1)
}

/// Returns those of some dots whose entries rest on a writer in a certain way.
pub(super) fn resting<S: DotStore>(state: &Causal<S>, dots: &DotSet, is_meant: Filter<'_, S>) -> DotSet {
    let mut found = DotSet::new();
    Located::each(&state.held, &dots.difference(&Migration::dots_among(dots)), &ANY, &mut |mut at| {
        let Basis(basis) = Basis::default().ask(&mut at.entry, Some(&state.held.store), None);
        if basis.iter().any(|(writer, bond)| is_meant(&at, *writer, *bond)) {
            found.insert_dots(at.dots);
        }
    });
    found
}

/// Counts the edits that a removal of a result would hide, displace or take back. `older` are dots from before it.
pub(super) fn count_edits<S: DotStore>(state: &Causal<S>, result: ReplicaId, older: &DotSet) -> u64 {
    let mut own = DotSet::new();
    insert_all_of(result, &state.seen, &mut own);
    let removed = own.len() - state.live_within(&own).len();
    removed + resting(state, &state.live_outside(older), &|_, writer, _| writer == result).len()
}

/// Returns those of some dots whose entries are hidden in a result that is removed in `seen`.
pub(super) fn stranded<S: DotStore>(state: &Causal<S>, dots: &DotSet, seen: &DotSet) -> DotSet {
    resting(state, dots, &|at, writer, _| {
        Migration::is_result(writer)
            && is_removed(writer, seen)
            && at.hidden(&state.held.store, Detail::Entry) == Some(Hidden::Removed)
    })
}

#[derive(Default)]
pub(super) struct Leftovers {
    pub(super) dots: DotSet,
    /// The removers of the markers that sweeping them settles.
    pub(super) settled: DotSet,
}

impl Leftovers {
    /// Looks at the entries outside `known`. `losers` are about to be removed, and `has_result` tells whether one is live then.
    /// `earlier` has dots that were made without knowledge of the removals outside it.
    pub(super) fn new<S: DotStore>(
        migration: Migration,
        state: &Causal<S>,
        [known, earlier]: [&DotSet; 2],
        losers: &[ReplicaId],
        has_result: bool,
    ) -> Self {
        let seen = &state.seen;
        let mut leftovers = Self::default();
        // The tags of the results and drafts that are gone, that are swept whole, and that users work with.
        let mut gone = Vec::new();
        let mut swept = Vec::new();
        let mut used = Vec::new();
        for result in migration.writers(Part::Result, seen) {
            if losers.contains(&result) {
                swept.push(tag(result));
            } else if !is_removed(result, seen) {
                used.push(tag(result));
                continue;
            }
            gone.push(tag(result));
        }

        let results_gone = gone.len();
        for marker in migration.writers(Part::Restore, seen) {
            let result = lower_half(marker) >> 40;
            let source = lower_half(marker) >> 16 & TAG_MASK;
            if gone[..results_gone].contains(&result) || result == 0 && has_result {
                gone.push(source);
                if !is_removed(marker, seen) {
                    swept.push(source);
                    leftovers.settled.insert(remover_of(marker, seen));
                }
            } else {
                used.push(source);
            }
        }

        if !gone.is_empty() {
            leftovers.dots = resting(state, &state.live_within(&seen.difference(known)), &|at, writer, bond| {
                let is_unused =
                    Migration::of(writer).is_some_and(|of| of.0 == migration) && !used.contains(&tag(writer));
                let is_concurrent =
                    earlier.contains(at.dots.last()) && Migration::is_result(writer) && !is_removed(writer, earlier);
                let going = if bond == Bond::KeepsPart || is_concurrent { &gone } else { &swept };
                is_unused && bond != Bond::Refers && going.contains(&tag(writer))
            });
        }

        // The copies of a restore may arrive after its marker.
        if leftovers.dots.is_empty() && losers.is_empty() {
            leftovers.settled = DotSet::new();
        }
        leftovers
    }
}
