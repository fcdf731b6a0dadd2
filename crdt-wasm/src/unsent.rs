//! What a store knows of edits that were not sent: where they begin, and whether they have left since.
//!
//! A checkpoint marks the first dot of some unsent edits. If a peer turns out to have other edits under those dots, the
//! replica can move its own to a fresh id, but only while they have not *left*: reached anybody else.
//!
//! Whoever takes another tab's unsent edits from the store marks them as left, before it sends anything.

use crdt_sync::crdt_core::clocks::{Dot, DotSet};
use crdt_sync::crdt_core::{Delta, Document, ReplicaId};
use crdt_sync::internal::Unsent;
use crdt_sync::sans_io::Replica;
use crdt_sync::store::Batch;

use crate::acks::Acks;

/// The first dot of some edits, and the hash of its record.
pub(crate) type Name = (Dot, u64);

pub(crate) enum Row<'u> {
    /// Unsent edits begin here. The number orders the checkpoints.
    Checkpoint(u64, &'u Unsent<Document>),
    Left(Name),
}

/// The checkpoints of a store.
#[derive(Default)]
pub(crate) struct Checkpoints {
    /// In the order of their numbers.
    all: Vec<(u64, Unsent<Document>)>,
    left: Vec<Name>,
    /// The records that no fold has taken yet.
    records: Vec<Name>,
}

impl Checkpoints {
    pub(crate) fn add(&mut self, number: u64, unsent: Unsent<Document>) {
        if self.all.iter().all(|(_, known)| name_of(known) != name_of(&unsent)) {
            self.all.insert(self.all.partition_point(|(other, _)| *other <= number), (number, unsent));
        }
    }

    pub(crate) fn note_record(&mut self, name: Name) {
        self.records.push(name);
    }

    pub(crate) fn mark_left(&mut self, name: Name) {
        self.left.push(name);
    }

    pub(crate) fn withdraw(&mut self, dots: &DotSet) {
        self.all.retain(|(_, unsent)| !dots.contains(unsent.first));
    }

    pub(crate) fn drop_confirmed(&mut self, acks: &Acks) {
        let is_confirmed = |dot: Dot| acks.iter().any(|(id, acked)| id == dot.replica() && acked >= dot.counter());
        self.all.retain(|(_, unsent)| !is_confirmed(unsent.first));
    }

    fn unsent(&self) -> impl Iterator<Item = &Unsent<Document>> {
        self.all.iter().map(|(_, unsent)| unsent).filter(|unsent| !self.left.contains(&name_of(unsent)))
    }

    /// The rows for a fold. Of edits that have left, only the beginning of each id is still of use.
    pub(crate) fn fold(&self, put: &mut dyn FnMut(Row<'_>)) {
        let mut ids = Vec::new();
        let totals = self.all.iter().map(|(_, unsent)| unsent.totals.entry_count()).fold(1, usize::max);
        let kept = (TOTALS_MAX / totals).clamp(1, CHECKPOINTS_MAX);
        for (number, unsent) in &self.all[self.all.len().saturating_sub(kept)..] {
            if !self.left.contains(&name_of(unsent)) {
                put(Row::Checkpoint(*number, unsent));
            } else if !ids.contains(&unsent.first.replica()) {
                ids.push(unsent.first.replica());
                put(Row::Checkpoint(*number, &Unsent::new(unsent.first, unsent.hash, Delta::new())));
                put(Row::Left(name_of(unsent)));
            }
        }
    }
}

/// Keeps the checkpoints of a store in step with those of a replica.
pub(crate) struct Ledger {
    /// What the store had at the opening, until the replica has its id.
    loaded: Checkpoints,
    /// The first dot of each local writer that was not confirmed then.
    unconfirmed: Vec<Dot>,
    /// The replica's checkpoints that the store has as unsent.
    own: Vec<Name>,
    /// What the next batch marks as left.
    leaving: Vec<Name>,
    next: u64,
}

impl Ledger {
    /// Starts a ledger from the stored checkpoints. It drops those whose edits are confirmed, and numbers new ones
    /// after the rest. It also notes the first unconfirmed dot of each local writer, for `guard`.
    pub(crate) fn new(mut loaded: Checkpoints, acks: &Acks) -> Self {
        loaded.drop_confirmed(acks);
        let unconfirmed: Vec<_> = acks.iter().filter_map(|(id, acked)| Dot::new(id, acked.checked_add(1)?)).collect();
        let next = loaded.all.last().map_or(0, |(number, _)| number.saturating_add(1));
        Self { loaded, unconfirmed, own: Vec::new(), leaving: Vec::new(), next }
    }

    /// Hands the replica the stored checkpoints, and has it watch the unconfirmed edits for a clash with a peer's. In a
    /// store that tabs share, it owns only the edits of `ids`.
    pub(crate) fn guard(&mut self, replica: &mut Replica<Document>, ids: &[ReplicaId], is_shared: bool) {
        let loaded = core::mem::take(&mut self.loaded);
        let is_own = |first: &Dot| !is_shared || ids.contains(&first.replica());

        // A watch begins at a dot. It compares by the hash of that dot's record, if a checkpoint or a stored record has
        // it.
        for (_, unsent) in loaded.all.iter().filter(|(_, unsent)| is_own(&unsent.first)) {
            replica.watch_edits(unsent.first, Some(unsent.hash));
        }
        for first in self.unconfirmed.drain(..).filter(is_own) {
            replica.watch_edits(first, loaded.records.iter().find(|(dot, _)| *dot == first).map(|(_, hash)| *hash));
        }

        // The replica may move unsent edits only if none of them belongs to another tab.
        let owns_all = loaded.unsent().all(|unsent| is_own(&unsent.first));
        let unsent: Vec<_> = if owns_all { loaded.unsent().cloned().collect() } else { Vec::new() };
        // The next write to the store marks as left all checkpoints that the replica has not taken.
        self.own = loaded.unsent().map(name_of).collect();
        replica.guard_edits(unsent, is_shared);
    }

    /// The replica merges all edits of a store that it has read again.
    pub(crate) fn take_from(&mut self, stored: &Checkpoints) {
        self.leaving.extend(stored.unsent().map(name_of));
    }

    /// Whether somebody else has taken the replica's unsent edits. A fold by an older version drops their checkpoints.
    pub(crate) fn were_read(&self, stored: &Checkpoints) -> bool {
        self.own.iter().any(|name| stored.unsent().all(|unsent| name_of(unsent) != *name))
    }

    /// The rows that go with a batch.
    pub(crate) fn write(&mut self, batch: &Batch, replica: &Replica<Document>, put: &mut dyn FnMut(Row<'_>)) {
        if batch.checkpoints.is_some() {
            let unsent = replica.unsent();
            self.leaving.extend(self.own.extract_if(.., |name| unsent.iter().all(|one| name_of(one) != *name)));
            // Never before its record: after a crash, another record would take the dot and look like a clash.
            for one in unsent.iter().filter(|one| batch.received.contains(one.first)) {
                if !self.own.contains(&name_of(one)) {
                    self.own.push(name_of(one));
                    put(Row::Checkpoint(self.next, one));
                    self.next = self.next.saturating_add(1);
                }
            }
        }
        for name in self.leaving.drain(..) {
            put(Row::Left(name));
        }
    }
}

pub(crate) fn name_of(unsent: &Unsent<Document>) -> Name {
    (unsent.first, unsent.hash)
}

/// A fold keeps so many. A document that is never linked would otherwise keep one for each opening.
const CHECKPOINTS_MAX: usize = 64;
/// It keeps fewer if they have more running totals than this together.
const TOTALS_MAX: usize = 16_384;
