//! Where the unshown edits of each opening begin.
//!
//! A store is put back while it is closed. So if its edits clash with lost ones, the clash begins with the first edit of some
//! opening. The edits before that were in the copy, and the lost run may have sent them. The replica does not know which
//! opening it was until it meets a peer. So the store keeps a checkpoint for each one.
//!
//! ```text
//! checkpoints := (replica (16) · counter of the first dot (8) · length (8) · running totals, as a delta)*
//! ```

use crdt_core::{Causal, Checkpoint, Delta, Dot, DotSet, DotStore, Merge as _, ReplicaId, Writer};

/// How many checkpoints a store keeps.
const COUNT_MAX: usize = 64;
/// How many bytes it spends on them, apart from the newest one.
const BYTES_MAX: usize = 1 << 20;

pub(super) struct Checkpoints<S: DotStore> {
    /// Oldest first. The last one may have no edits yet.
    all: Vec<Checkpoint<S>>,
    /// So many of the last ones belong to this opening: one for each id that it has had.
    of_this_run: usize,
}

impl<S: DotStore> Checkpoints<S> {
    pub(super) fn none() -> Self {
        Self { all: Vec::new(), of_this_run: 1 }
    }

    /// Reads those whose edits are still unshown. Bytes that can't be read count as none: a clash is then only reported.
    pub(super) fn load(mut bytes: &[u8], unshown: &DotSet) -> Self {
        let mut all = Vec::new();
        while !bytes.is_empty() {
            let is_unshown = |first: Dot| (1..=first.counter()).contains(&unshown.last(first.replica()));
            match read(&mut bytes) {
                Some(checkpoint) if is_unshown(checkpoint.first()) => all.push(checkpoint),
                Some(_) => all.clear(),
                None => return Self::none(),
            }
        }
        Self { all, ..Self::none() }
    }

    /// The bytes of the newest ones that have edits.
    pub(super) fn encode(&self, state: &Causal<S>) -> Vec<u8> {
        let (mut rows, mut room) = (Vec::new(), BYTES_MAX);
        for checkpoint in self.all.iter().rev().filter(|one| one.dots(state).is_some()).take(COUNT_MAX) {
            let (first, totals) = (checkpoint.first(), checkpoint.totals().encode());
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

    /// The store was opened, and goes on with this writer.
    pub(super) fn begin(&mut self, state: &Causal<S>, writer: &Writer) {
        self.all.push(Checkpoint::new(state, writer));
    }

    /// This opening goes on with another writer.
    pub(super) fn follow(&mut self, state: &Causal<S>, writer: &Writer) {
        let unused = self.all.pop_if(|last| last.dots(state).is_none());
        self.of_this_run += usize::from(unused.is_none());
        self.begin(state, writer);
    }

    pub(super) fn firsts_of_this_run(&self) -> impl Iterator<Item = Dot> {
        self.firsts().rev().take(self.of_this_run)
    }

    pub(super) fn push(&mut self, checkpoint: Checkpoint<S>) {
        self.all.push(checkpoint);
    }

    pub(super) fn pop(&mut self) -> Option<Checkpoint<S>> {
        self.all.pop()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Checkpoint<S>> {
        self.all.iter()
    }

    /// The first dot after each checkpoint.
    pub(super) fn firsts(&self) -> impl DoubleEndedIterator<Item = Dot> {
        self.all.iter().map(Checkpoint::first)
    }

    /// The dots of all edits since the oldest checkpoint.
    pub(super) fn dots(&self, state: &Causal<S>) -> DotSet {
        self.all.iter().filter_map(|checkpoint| checkpoint.dots(state)).collect()
    }

    /// Drops the checkpoint with this first dot, and all older ones.
    pub(super) fn drop_through(&mut self, first: Dot) {
        let count = self.firsts().position(|other| other == first).map_or(0, |at| at + 1);
        self.all.drain(..count);
    }

    /// Drops them all, and returns the one with this first dot. It knows the writers that came after it.
    pub(super) fn take(&mut self, first: Dot) -> Option<Checkpoint<S>> {
        let mut from_there = self.all.drain(..).skip_while(|checkpoint| checkpoint.first() != first);
        let mut checkpoint = from_there.next()?;
        from_there.for_each(|later| checkpoint.followed_by(later.first().replica()));
        Some(checkpoint)
    }
}

fn read<S: DotStore>(bytes: &mut &[u8]) -> Option<Checkpoint<S>> {
    let (replica, rest) = bytes.split_first_chunk()?;
    let (counter, rest) = rest.split_first_chunk()?;
    let (len, rest) = rest.split_first_chunk()?;
    let totals;
    (totals, *bytes) = rest.split_at_checked(u64::from_le_bytes(*len).try_into().ok()?)?;
    let first = Dot::new(ReplicaId::from_bytes(*replica), u64::from_le_bytes(*counter))?;
    Some(restore(first, Delta::decode(totals).ok()?))
}

pub(super) fn restore<S: DotStore>(first: Dot, totals: Delta<S>) -> Checkpoint<S> {
    let mut state = Causal::<S>::new();
    state.merge(totals);
    Checkpoint::new(&state, &Writer::resume(first.replica(), first.counter() - 1))
}
