//! Finds the edits that users have made in the result of a migration, and the entries that must go with a removed one.
//!
//! An entry *rests on* a writer if it names an item, a node or a character that this writer has made. Its [`Bond`] says
//! whether it only refers to that, or keeps it in view.
//!
//! Removing the entries of a result is not enough. A copy that an undo or a restore has written keeps its item beside
//! that of the remaining result, and an edit keeps a part of a list item of `90405b14`. These *leftovers* are swept,
//! too.
//!
//! For example, a result has the item `{ sku: "bolt", stock: 10 }`, and a user sets its stock to 6. Then another result
//! replaces it. Without a sweep, the list would show `{ stock: 6 }` beside the bolts of the other result.
//!
//! A user may also bring an item of a removed result back on purpose. So copies of whole items are swept only
//!
//! - together with the removal,
//! - by a replica that had them before the removal arrived, and
//! - once for each restore that has not seen the removal.
//!
//! For the last case, a restore leaves a marker, whose writer's id has the [tags](tag) of the result that was live, and
//! of the result or draft that it has copied from. The sweep settles the marker by removing it.

use alloc::vec::Vec;

use super::{Migration, Part, insert_dots_of, is_removed, payload_of, remover_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::collections::hash::xxh3_64;
use crate::data::shape::ANY;
use crate::state::query::{Basis, Bond, Detail, Hidden};
use crate::state::store::DotStore;
use crate::visibility::Located;
use crate::{Causal, ReplicaId};

/// A test of an entry, a writer that it rests on, and the bond between them.
type BondFilter<'a, S> = &'a dyn Fn(&Located<S>, ReplicaId, Bond) -> bool;

const TAG_MASK: u64 = 0xff_ffff;
/// Stands in a marker for the tag of the live result, if there was none.
const NO_RESULT: u64 = 0;
/// The positions of the two tags in a marker's payload. A hash fills the bits below them.
const LIVE_TAG_SHIFT: u32 = 40;
const SOURCE_TAG_SHIFT: u32 = 16;

/// Shortens the id of a result or draft to its last 24 bits, so that two fit into a marker. It is never [`NO_RESULT`].
///
/// These bits are a hash of the content. A result that was computed again shares them with any other of that content.
pub(super) fn tag(writer: ReplicaId) -> u64 {
    payload_of(writer) & TAG_MASK | 1
}

/// Returns the marker of a restore that copies from `source` into a state with these seen dots and this live result.
///
/// The lowest bits are a hash of `seen` and of the time, so that each restore has a marker of its own. A marker causes
/// only one sweep. If two restores shared it, the copies of the second to arrive would stay.
pub(super) fn restore_marker(
    migration: Migration,
    live: Option<ReplicaId>,
    source: ReplicaId,
    seen: &DotSet,
    time_ms: u64,
) -> Dot {
    let hash = seen.digest() ^ xxh3_64(&time_ms.to_le_bytes());
    let tags = live.map_or(NO_RESULT, tag) << LIVE_TAG_SHIFT | tag(source) << SOURCE_TAG_SHIFT;
    Dot::known(migration.id(Part::Restore, tags | hash >> (64 - SOURCE_TAG_SHIFT)), 1)
}

/// Returns the live dots among `dots` whose entries rest on a writer in a way that `filter` accepts. It looks only at
/// the edits of users, and skips what migrations have written.
pub(super) fn edits_resting_on<S: DotStore>(state: &Causal<S>, dots: &DotSet, filter: BondFilter<'_, S>) -> DotSet {
    let mut found = DotSet::new();
    Located::each(&state.held, &dots.difference(&Migration::dots_among(dots)), &ANY, &mut |mut at| {
        // Ask the store on which writers the entry rests, and with which bond on each.
        let Basis(basis) = Basis::default().ask(&mut at.entry, Some(&state.held.store), None);
        if basis.iter().any(|(writer, bond)| filter(&at, *writer, *bond)) {
            found.insert_dots(at.dots);
        }
    });
    found
}

/// Counts the edits of users that a removal of a result would hide, displace or take back: its entries that they have
/// removed, and their entries that rest on it. `older` are dots from before the result, which need no visit.
pub(super) fn count_edits<S: DotStore>(state: &Causal<S>, result: ReplicaId, older: &DotSet) -> u64 {
    let resting = edits_resting_on(state, &state.live_outside(older), &|_, writer, _| writer == result);
    count_removed(state, result) + resting.len()
}

/// Counts the entries of a result that are no longer live.
fn count_removed<S: DotStore>(state: &Causal<S>, result: ReplicaId) -> u64 {
    let mut written = DotSet::new();
    insert_dots_of(result, &state.seen, &mut written);
    written.len() - state.live_within(&written).len()
}

/// Returns the edits among `dots` that no reader sees, because they lie in a result whose removal is in `seen`.
pub(super) fn hidden_in_removed_results<S: DotStore>(state: &Causal<S>, dots: &DotSet, seen: &DotSet) -> DotSet {
    edits_resting_on(state, dots, &|at, writer, _| {
        Migration::is_result(writer)
            && is_removed(writer, seen)
            && at.hidden(&state.held.store, Detail::Entry) == Some(Hidden::Removed)
    })
}

/// The arguments of a search for [`Leftovers`].
pub(super) struct LeftoverSearch<'a> {
    /// The dots whose entries are not looked at.
    pub(super) skipped: &'a DotSet,
    /// Dots that were made without knowledge of any removal outside this set; see [`after`](super::Migrator::after).
    pub(super) earlier: &'a DotSet,
    /// The results that are about to be removed.
    pub(super) losers: &'a [ReplicaId],
    /// Whether a result is live once the losers are removed.
    pub(super) has_result: bool,
}

/// The dots that a sweep removes and adds.
#[derive(Default)]
pub(super) struct Leftovers {
    /// The dots of the entries to remove.
    pub(super) dots: DotSet,
    /// The removers of the markers that the sweep settles.
    pub(super) settled: DotSet,
}

impl Leftovers {
    /// Finds the entries that keep items of a migration's removed results in view, and that no user wants there.
    pub(super) fn find<S: DotStore>(migration: Migration, state: &Causal<S>, search: &LeftoverSearch<'_>) -> Self {
        let LeftoverSearch { skipped, earlier, losers, has_result } = *search;
        let seen = &state.seen;
        let mut leftovers = Self::default();

        // `staying` has the results that remain. `gone` has the tags of those that are removed, now or before.
        // `swept_whole` has the tags of those that are removed now, whose copies are therefore swept.
        let mut staying = Vec::new();
        let mut gone = Vec::new();
        let mut swept_whole = Vec::new();
        for result in migration.writers(Part::Result, seen) {
            if losers.contains(&result) {
                swept_whole.push(tag(result));
            } else if !is_removed(result, seen) {
                staying.push(result);
                continue;
            }
            gone.push(tag(result));
        }

        // The copies of a restore go with the result that they were restored over. If there was none, they give way to
        // any result. A settled marker causes no second sweep, so that a user can bring the copies back. The loop
        // appends sources to `gone`, and only its first `results_gone` tags are those of removed results.
        let results_gone = gone.len();
        let mut sources_in_use = Vec::new();
        for marker in migration.writers(Part::Restore, seen) {
            let restored_over = payload_of(marker) >> LIVE_TAG_SHIFT;
            let source = payload_of(marker) >> SOURCE_TAG_SHIFT & TAG_MASK;

            // A remaining result may have the same tag as a removed one, so the marker may mean either. A restore removes
            // the entries that it replaces. If the remaining result has lost some, the copies must not be swept: they
            // may be all that is left.
            let may_be_it = |result: &ReplicaId| tag(*result) == restored_over && count_removed(state, *result) > 0;
            let is_gone = gone[..results_gone].contains(&restored_over) && !staying.iter().any(may_be_it);
            let is_replaced = is_gone || restored_over == NO_RESULT && has_result;
            if is_replaced {
                gone.push(source);
                if !is_removed(marker, seen) {
                    swept_whole.push(source);
                    leftovers.settled.insert(remover_of(marker, seen));
                }
            } else {
                sources_in_use.push(source);
            }
        }

        if !gone.is_empty() {
            let candidates = state.live_within(&seen.difference(skipped));
            leftovers.dots = edits_resting_on(state, &candidates, &|at, writer, bond| {
                // The entry must rest on a result or draft of this migration that nobody works with. It predates the
                // removal if it is among the `earlier` dots, and the removal of that result is not.
                let is_unused = Migration::of_writer(writer).is_some_and(|(owner, _)| owner == migration)
                    && !staying.contains(&writer)
                    && !sources_in_use.contains(&tag(writer));
                let predates_removal =
                    earlier.contains(at.dots.last()) && Migration::is_result(writer) && !is_removed(writer, earlier);

                // Neither a part of an item nor a copy from before the removal was brought back on purpose, so these go
                // with any removed result. Other copies go only with one in `swept_whole`. An entry that only refers to
                // an item keeps nothing in view, and stays.
                let to_sweep = if bond == Bond::KeepsPart || predates_removal { &gone } else { &swept_whole };
                is_unused && bond != Bond::Refers && to_sweep.contains(&tag(writer))
            });
        }

        // The copies of a restore may arrive after its marker, so a marker stays while there is nothing to remove.
        if leftovers.dots.is_empty() && losers.is_empty() {
            leftovers.settled = DotSet::new();
        }
        leftovers
    }
}
