//! Moves a writer's latest edits to another id.

use alloc::vec::Vec;
use core::fmt;

use super::history::{Moves, Task, Undoing};
use crate::codec::DEPTH_MAX;
use crate::{COUNTER_MAX, Causal, Delta, Dot, DotRun, DotSet, DotStore, ReplicaId, Writer};

/// A point in the life of a writer. The edits that it has made since can be issued again under another id.
///
/// This rescues a replica that was restored from an older copy without knowing it. Its new edits have taken dots that other
/// replicas already know for other edits. With fresh dots, both survive. crdt-sync does this by itself.
///
/// **Use this only if nobody else has these edits**, not even a copy of the state. Otherwise they count twice.
///
/// ```
/// use crdt_core::{Causal, Checkpoint, Merge, PnCounter, ReplicaId, Writer};
///
/// let [id, fresh] = [1, 2].map(ReplicaId::from_u128);
/// let mut peer = Causal::<PnCounter>::new();
/// let _ = peer.edit(&mut Writer::new(id), |sold| sold.increment(100));
/// let mut restored = peer.clone();
/// let _ = peer.edit(&mut Writer::resume(id, 1), |sold| sold.increment(20));   // the copy lacks this edit
///
/// let mut writer = Writer::resume(id, 1);
/// let mut checkpoint = Checkpoint::new(&restored, &writer);
/// checkpoint.note(&restored.edit(&mut writer, |sold| sold.increment(3)).0);   // it takes the same dot
///
/// let again = checkpoint.reissue(&restored, fresh).unwrap();
/// let totals = checkpoint.roll_back(&mut restored);
/// restored.merge(totals);
/// restored.merge(again);
/// restored.merge(&peer);
/// assert_eq!(restored.value(), 123);
/// ```
///
/// **What changes.** A reader sees the same data. But the new list items get other ids, and anchors in the new text lead
/// elsewhere. The new id [reclaims](crate::Edit::reclaim) the rights of a [`BoundedCounter`](crate::BoundedCounter) that the
/// edits have used. **Drop the writer's [`History`](crate::History)**: it names the old dots, so it would undo other edits.
///
/// **Cost.** A checkpoint holds a copy of the writer's running totals, and the dots that its edits have removed.
pub struct Checkpoint<S: DotStore> {
    replica: ReplicaId,
    last: u64,
    /// A running total includes the edits before the checkpoint, which stay with the old id.
    totals: Causal<S>,
    removed: DotSet,
}

/// Gives the dots from `first` on to another replica, in the same order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Renaming {
    pub(crate) first: Dot,
    pub(crate) to: ReplicaId,
}

impl Renaming {
    /// The new name of a dot, or `None` if it keeps its name.
    pub(crate) fn of(self, dot: Dot) -> Option<Dot> {
        let before = dot.counter().checked_sub(self.first.counter())?;
        (dot.replica() == self.first.replica()).then(|| Dot::known(self.to, before + 1))
    }
}

impl<S: DotStore> Checkpoint<S> {
    /// Sets a checkpoint before the writer's next edit. It reads every entry that the writer has in the state.
    #[must_use]
    pub fn new(state: &Causal<S>, writer: &Writer) -> Self {
        let (replica, last, held) = (writer.id(), writer.last(), &state.held);
        let mut own = DotSet::new();
        if last > 0 {
            own.insert_run(replica, 1, last);
        }
        let mut totals = Causal::<S>::with_seed(held.live.seed());
        held.live.among(&own, |dots, place| {
            // This renames no dot that there is, and only asks what the entry is.
            let (dot, renaming) = (dots.first(), Renaming { first: Dot::known(replica, COUNTER_MAX), to: replica });
            if rename::<S>(&mut held.store.entry(dot, place), dot, renaming, None) == Moves::InPart {
                totals.held.copy_in(dots, &held.store, place);
                totals.seen.insert_dots(dots);
            }
        });
        Self { replica, last, totals, removed: DotSet::new() }
    }

    /// Notes what an edit has removed. Call this for each edit of the writer.
    pub fn note(&mut self, edit: &Delta<S>) {
        self.removed.union_with(edit.retired());
    }

    /// Returns the dots of the writer's edits since the checkpoint, or `None` if it has made none.
    #[must_use]
    pub fn dots(&self, state: &Causal<S>) -> Option<DotRun> {
        let len = state.seen.last(self.replica).checked_sub(self.last).filter(|len| *len > 0)?;
        Some(DotRun::known(Dot::known(self.replica, self.last + 1), len))
    }

    /// Returns these edits as one delta of `fresh`, an id that was never used. The state does not change.
    ///
    /// Returns `None` if an entry can't move. Either it lies in a store of your own without [`undo`](DotStore::undo), or it
    /// would be too deep or too large under its new name.
    #[must_use]
    pub fn reissue(&self, state: &Causal<S>, fresh: ReplicaId) -> Option<Delta<S>> {
        let seed = state.held.live.seed();
        let mut delta = Delta::with_seed(seed);
        let Some(dots) = self.dots(state) else { return Some(delta) };
        let (old, renaming) = (DotSet::from_iter([dots]), Renaming { first: dots.first(), to: fresh });
        for (dot, mut entry) in state.restrict(&old).entries() {
            let moves = rename::<S>(&mut entry, dot, renaming, Some(&self.totals));
            S::weigh(&entry, DEPTH_MAX).filter(|_| moves != Moves::Never)?;
            delta.entries.put(renaming.of(dot).unwrap_or(dot), entry, seed);
        }
        delta.own.insert_run(fresh, 1, dots.len());
        delta.retired = self.removed.difference(&old).difference(&self.totals.seen);
        Some(delta)
    }

    /// Makes the state forget the dots of these edits, so that it can receive other edits under them.
    ///
    /// Returns the running totals that the edits had replaced. Merge them, and the result of [`reissue`](Self::reissue), before
    /// anything else. Then go on with [`Writer::new`] of the fresh id, which skips the dots that the state has seen.
    pub fn roll_back(self, state: &mut Causal<S>) -> Delta<S> {
        let totals = self.totals.restrict(&self.removed);
        let mut forgotten = DotSet::from_iter(self.dots(state));
        let mut live = Vec::new();
        state.held.live.among(&forgotten, |dots, _| live.push(dots));
        live.into_iter().for_each(|dots| state.held.take_back(dots));
        state.forget_removed();
        forgotten.union_with(totals.own());
        state.seen.subtract(&forgotten);
        totals
    }
}

fn rename<S: DotStore>(entry: &mut S::Entry, dot: Dot, renaming: Renaming, totals: Option<&S>) -> Moves {
    let mut undoing = Undoing::new(Task::Reissue { dot, renaming });
    S::undo(entry, totals, None, &mut undoing);
    undoing.moves
}

impl<S: DotStore> fmt::Debug for Checkpoint<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Checkpoint").field("replica", &self.replica).field("last", &self.last).finish_non_exhaustive()
    }
}
