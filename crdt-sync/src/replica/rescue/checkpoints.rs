//! Keeps a checkpoint for each opening whose edits are unshown. It has the first dot of those edits, and the writer's
//! running totals in counters before them. With it, the edits can be rolled back and reissued.
//!
//! A store is put back while it is closed. So if its edits clash with lost ones, the clash begins with the first edit of some
//! opening. The edits before that were in the copy, and the lost run may have sent them. The replica does not know which
//! opening it was until it meets a peer. So the store keeps a checkpoint for each one.
//!
//! ```text
//! checkpoints := (replica (16) · counter of the first dot (8) · length (8) · running totals, as a delta)*
//! ```

use crdt_core::clocks::{Dot, DotSet};
use crdt_core::{ReplicaId, Writer};

use crate::model::{CheckpointOps as _, DataType, DeltaOps as _, Model, StateOps as _};

/// How many checkpoints a store keeps.
const COUNT_MAX: usize = 64;
/// How many bytes it spends on them, apart from the newest one.
const BYTES_MAX: usize = 1 << 20;

pub(super) struct Checkpoints<S: Model> {
    /// Oldest first. The last one may have no edits yet.
    all: Vec<Box<S::Checkpoint>>,
    /// So many of the last ones belong to this opening: one for each id that it has had.
    of_this_run: usize,
}

impl<S: Model> Checkpoints<S> {
    pub(super) fn none() -> Self {
        Self { all: Vec::new(), of_this_run: 1 }
    }

    /// Decodes the stored checkpoints whose edits are still unshown. `unshown` has the first such dot of each id. Bytes
    /// that can't be read count as none: a clash is then only reported.
    pub(super) fn load(data: DataType<S>, mut bytes: &[u8], unshown: &DotSet) -> Self {
        let mut all = Vec::new();
        while !bytes.is_empty() {
            // `last` gives the counter at which the unshown edits of that id begin, or 0 if it has none.
            let is_unshown = |first: Dot| (1..=first.counter()).contains(&unshown.last(first.replica()));

            // If the edits of one checkpoint were shown, so were those of all earlier ones.
            match read(data, &mut bytes) {
                Some(checkpoint) if is_unshown(checkpoint.first()) => all.push(checkpoint),
                Some(_) => all.clear(),
                None => return Self::none(),
            }
        }
        Self { all, ..Self::none() }
    }

    /// Encodes the newest checkpoints that have edits, oldest first, within the limits on their count and bytes.
    pub(super) fn encode(&self, state: &S::State) -> Vec<u8> {
        let mut rows = Vec::new();
        let mut room = BYTES_MAX;
        for checkpoint in self.all.iter().rev().filter(|one| one.dots(state).is_some()).take(COUNT_MAX) {
            let first = checkpoint.first();
            let totals = checkpoint.totals().encode();

            // The newest checkpoint is stored whatever its size.
            if !rows.is_empty() {
                let Some(left) = room.checked_sub(totals.len()) else { break };
                room = left;
            }
            let numbers = [first.counter(), totals.len() as u64].map(u64::to_le_bytes);
            rows.push([&first.replica().to_bytes()[..], numbers.as_flattened(), &totals].concat());
        }

        rows.reverse();
        rows.concat()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Adds a checkpoint before the next edit of this writer.
    pub(super) fn begin(&mut self, state: &S::State, writer: &Writer) {
        self.all.push(state.checkpoint(writer));
    }

    /// Adds a checkpoint for another writer within the same opening. It replaces the last one if that has no edits.
    pub(super) fn follow(&mut self, state: &S::State, writer: &Writer) {
        let unused = self.all.pop_if(|last| last.dots(state).is_none());
        self.of_this_run += usize::from(unused.is_none());
        self.begin(state, writer);
    }

    pub(super) fn firsts_of_this_run(&self) -> impl Iterator<Item = Dot> {
        self.firsts().rev().take(self.of_this_run)
    }

    pub(super) fn push(&mut self, checkpoint: Box<S::Checkpoint>) {
        self.all.push(checkpoint);
    }

    pub(super) fn pop(&mut self) -> Option<Box<S::Checkpoint>> {
        self.all.pop()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &S::Checkpoint> {
        self.all.iter().map(|checkpoint| &**checkpoint)
    }

    /// Returns the first dot after each checkpoint, oldest first.
    pub(super) fn firsts(&self) -> impl DoubleEndedIterator<Item = Dot> {
        self.all.iter().map(|checkpoint| checkpoint.first())
    }

    /// Returns the dots of all edits since the oldest checkpoint.
    pub(super) fn dots(&self, state: &S::State) -> DotSet {
        self.all.iter().filter_map(|checkpoint| checkpoint.dots(state)).collect()
    }

    /// Drops the checkpoint with this first dot, and all older ones.
    pub(super) fn drop_through(&mut self, first: Dot) {
        let count = self.firsts().position(|other| other == first).map_or(0, |at| at + 1);
        self.all.drain(..count);
    }

    /// Drops all checkpoints, and returns the one with this first dot. That one is told the ids of the later ones,
    /// whose edits may refer to its own.
    pub(super) fn take(&mut self, first: Dot) -> Option<Box<S::Checkpoint>> {
        let mut from_there = self.all.drain(..).skip_while(|checkpoint| checkpoint.first() != first);
        let mut checkpoint = from_there.next()?;
        for later in from_there {
            checkpoint.followed_by(later.first().replica());
        }
        Some(checkpoint)
    }
}

/// Decodes one checkpoint from the front of `bytes`, and advances past it. Returns `None` if it is damaged.
fn read<S: Model>(data: DataType<S>, bytes: &mut &[u8]) -> Option<Box<S::Checkpoint>> {
    let (replica, rest) = bytes.split_first_chunk()?;
    let (counter, rest) = rest.split_first_chunk()?;
    let (len, rest) = rest.split_first_chunk()?;
    let totals;
    (totals, *bytes) = rest.split_at_checked(u64::from_le_bytes(*len).try_into().ok()?)?;
    let first = Dot::new(ReplicaId::from_bytes(*replica), u64::from_le_bytes(*counter))?;
    Some(restore::<S>(first, data.decode(totals).ok()?))
}

/// Rebuilds a checkpoint from its first dot and its running totals, by taking it of a state that holds only those
/// totals.
pub(super) fn restore<S: Model>(first: Dot, totals: S::Delta) -> Box<S::Checkpoint> {
    let mut state = totals.data_type().state_with_seed(0);
    state.merge_owned(totals);
    state.checkpoint(&Writer::resume(first.replica(), first.counter() - 1))
}
