//! Moves a writer's latest edits to another id.
//!
//! The entry of a counter holds a running total of all that one replica has counted. It is the only entry that moves in
//! part: the amount from before the checkpoint stays with the old id. So a checkpoint saves these entries.

use alloc::vec::Vec;
use core::fmt;

use crate::clock::dot::{COUNTER_MAX, Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::DEPTH_MAX;
use crate::state::query::{Moves, Reissue};
use crate::state::store::DotStore;
use crate::{Causal, Delta, ReplicaId, Writer};

/// A point in the life of a writer. The edits that it has made since can be issued again under another id.
///
/// This rescues a replica that was restored from an older copy without knowing it. Its new edits have taken dots that other
/// replicas already know for other edits. With fresh dots, both survive. crdt-sync does this by itself.
///
/// **Use this only if nobody else has these edits**, not even a copy of the state. Otherwise they count twice.
///
/// ```
/// use crdt_core::internal::Checkpoint;
/// use crdt_core::{Causal, Merge, PnCounter, ReplicaId, Writer};
///
/// let [id, fresh] = [1, 2].map(ReplicaId::from_u128);
/// let mut peer = Causal::<PnCounter>::new();
/// let _ = peer.edit(&mut Writer::new(id), |sold| sold.increment(100));
/// let mut restored = peer.clone();
/// let _ = peer.edit(&mut Writer::resume(id, 1), |sold| sold.increment(20));   // the copy lacks this edit
///
/// let mut writer = Writer::resume(id, 1);
/// let checkpoint = Checkpoint::new(&restored, &writer);
/// let _ = restored.edit(&mut writer, |sold| sold.increment(3));               // it takes the same dot
///
/// let again = checkpoint.reissue(&restored, fresh).unwrap();
/// let totals = checkpoint.roll_back(&mut restored);
/// restored.merge(totals);
/// restored.merge(again);
/// restored.merge(&peer);
/// assert_eq!(restored.value(), 123);
/// ```
///
/// **What changes.** A reader sees the same data. But the new items, nodes and tables get other ids, and anchors in the new text lead
/// elsewhere. The new id [reclaims](crate::Edit::reclaim) the rights of a [`BoundedCounter`](crate::types::counter::BoundedCounter) that the
/// edits have used. **Drop the writer's [`History`](crate::undo::History)**: it names the old dots, so it would undo other edits.
///
/// **Cost.** A checkpoint holds a copy of the writer's running totals.
pub struct Checkpoint<S: DotStore> {
    replica: ReplicaId,
    last: u64,
    /// A running total includes the edits before the checkpoint, which stay with the old id.
    totals: Causal<S>,
    later: Vec<ReplicaId>,
}

/// Gives the dots from `first` on to another replica, in the same order.
#[derive(Clone, Debug)]
pub(crate) struct Renaming {
    pub(crate) first: Dot,
    /// The number of dots that move.
    pub(crate) len: u64,
    to: ReplicaId,
    /// Writers that came afterwards, in their order. They keep their dots, but their entries may name the renamed ones.
    later: Vec<ReplicaId>,
}

impl Renaming {
    /// The new name of a dot, or `None` if it is older than the checkpoint.
    pub(crate) fn of(&self, dot: Dot) -> Option<Dot> {
        if dot.replica() != self.first.replica() {
            return self.later.contains(&dot.replica()).then_some(dot);
        }
        Some(Dot::known(self.to, dot.counter().checked_sub(self.first.counter())? + 1))
    }

    /// How many writers have edited since the checkpoint, up to and including this one.
    pub(crate) fn turn_of(&self, writer: ReplicaId) -> i64 {
        self.later.iter().zip(2..).find(|(later, _)| **later == writer).map_or(1, |(_, turn)| turn)
    }
}

impl<S: DotStore> Checkpoint<S> {
    /// Sets a checkpoint before the writer's next edit. It reads every entry that the writer has in the state.
    #[must_use]
    pub fn new(state: &Causal<S>, writer: &Writer) -> Self {
        Self::among(DotSet::new(), 0, state, writer)
    }

    /// Sets a later checkpoint in the same state, as [`new`](Self::new) does. For the same writer, it reads only the running
    /// totals and the entries that were made since this one.
    #[must_use]
    pub fn advance(&self, state: &Causal<S>, writer: &Writer) -> Self {
        if writer.id() != self.replica || writer.last() < self.last {
            return Self::new(state, writer);
        }
        Self::among(self.totals.seen.clone(), self.last, state, writer)
    }

    /// Sets a checkpoint at the writer's last dot, and saves its running totals. It looks for them only under the dots
    /// in `candidates`, which are the totals of an earlier checkpoint, and under the writer's counters after `since`.
    fn among(mut candidates: DotSet, since: u64, state: &Causal<S>, writer: &Writer) -> Self {
        let replica = writer.id();
        let last = writer.last();
        let held = &state.held;
        if last > since {
            candidates.insert_run(replica, since + 1, last);
        }

        let mut totals = Causal::<S>::with_seed(held.live.seed());
        // Only its store knows whether an entry is a running total. So ask how the entry would move, with a renaming
        // that covers no dots.
        let renaming = Renaming { first: Dot::known(replica, COUNTER_MAX), len: 0, to: replica, later: Vec::new() };
        held.live.among(&candidates, |dots, place| {
            if rename::<S>(&mut held.store.entry(dots.first(), place), dots.first(), &renaming, None, None)
                == Moves::InPart
            {
                totals.held.copy_in(dots, &held.store, place);
                totals.seen.insert_dots(dots);
            }
        });
        Self { replica, last, totals, later: Vec::new() }
    }

    /// Returns the dot of the first edit after the checkpoint, whether it was made yet or not.
    #[must_use]
    pub fn first(&self) -> Dot {
        Dot::known(self.replica, COUNTER_MAX.min(self.last + 1))
    }

    /// Returns the running totals that the checkpoint holds. To keep a checkpoint over a restart, store them and
    /// [`first`](Self::first). Then call [`new`](Self::new) with a state that has only these totals.
    pub fn totals(&self) -> Delta<S> {
        self.totals.restrict(&self.totals.seen)
    }

    /// Says that another writer took over this state afterwards, under a new id. Nobody else may have its edits either.
    ///
    /// They keep their dots. But they may name the edits that move, so `reissue` and `roll_back` replace them as well.
    pub fn followed_by(&mut self, writer: ReplicaId) {
        if writer != self.replica && !self.later.contains(&writer) {
            self.later.push(writer);
        }
    }

    /// Returns the dots of the writer's edits since the checkpoint, or `None` if it has made none.
    #[must_use]
    pub fn dots(&self, state: &Causal<S>) -> Option<DotRun> {
        let len = state.seen.last(self.replica).checked_sub(self.last).filter(|len| *len > 0)?;
        Some(DotRun::known(Dot::known(self.replica, self.last + 1), len))
    }

    /// Returns the dots of the writer's edits since the checkpoint, and all those of the later writers.
    fn all_dots(&self, state: &Causal<S>) -> DotSet {
        let mut dots = DotSet::from_iter(self.dots(state));
        for (writer, first, last) in state.seen.runs().filter(|(writer, ..)| self.later.contains(writer)) {
            dots.insert_run(writer, first, last);
        }
        dots
    }

    /// Returns these edits as one delta of `fresh`, an id that was never used. The state does not change.
    ///
    /// The state does not know which edit has removed what. So the delta removes everything that is removed in the state.
    ///
    /// Returns `None` if an entry can't move. Either it lies in a store of your own without [`undo`](DotStore::undo), or it
    /// would be too deep or too large under its new name.
    #[must_use]
    pub fn reissue(&self, state: &Causal<S>, fresh: ReplicaId) -> Option<Delta<S>> {
        let seed = state.held.live.seed();
        let mut delta = Delta::with_seed(seed);
        let Some(dots) = self.dots(state) else { return Some(delta) };
        let old = self.all_dots(state);
        let first = dots.first();
        let renaming = Renaming { first, len: dots.len(), to: fresh, later: self.later.clone() };
        for (dot, mut entry) in state.restrict(&old).entries() {
            let moves = rename::<S>(&mut entry, dot, &renaming, Some(&self.totals), Some(state));
            if moves == Moves::Never || S::weigh(&entry, DEPTH_MAX).is_none() {
                return None;
            }
            delta.entries.put(renaming.of(dot).unwrap_or(dot), entry, seed);
        }

        delta.own = old.difference(&DotSet::from_iter([dots]));
        delta.own.insert_run(fresh, 1, dots.len());
        delta.retired = state.seen.difference(&state.live()).difference(&old).difference(&self.totals.seen);
        Some(delta)
    }

    /// Makes the state forget the dots of these edits, so that it can receive other edits under them.
    ///
    /// Returns the running totals that the edits had replaced. Merge them, and the result of [`reissue`](Self::reissue), before
    /// anything else. Then go on with [`Writer::new`] of the fresh id, which skips the dots that the state has seen.
    pub fn roll_back(self, state: &mut Causal<S>) -> Delta<S> {
        let totals = self.totals.restrict(&self.totals.seen.difference(&state.live()));
        let mut forgotten = self.all_dots(state);
        let mut live = Vec::new();
        state.held.live.among(&forgotten, |dots, _| live.push(dots));
        for dots in live {
            state.held.take_back(dots);
        }
        state.forget_removed();
        forgotten.union_with(totals.own());
        state.seen.subtract(&forgotten);
        state.rewrites = state.rewrites.wrapping_add(1);
        totals
    }
}

/// Rewrites the entry of `dot` for its new id, and returns how it moves there. `totals` has the running totals from
/// before the renamed edits, and `state` has those edits.
fn rename<S: DotStore>(
    entry: &mut S::Entry,
    dot: Dot,
    renaming: &Renaming,
    totals: Option<&S>,
    state: Option<&S>,
) -> Moves {
    // The query passes each store on the path of the entry. The answer stays `Whole` unless one of them changes it.
    Reissue { dot, renaming: renaming.clone(), moves: Moves::Whole }.ask(entry, totals, state).moves
}

impl<S: DotStore> fmt::Debug for Checkpoint<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Checkpoint").field("replica", &self.replica).field("last", &self.last).finish_non_exhaustive()
    }
}
