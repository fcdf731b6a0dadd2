//! Tracks which edits of this device a permanent replica has confirmed. Such a replica, a server for example, counts
//! for stability, unlike a tab.
//!
//! A writer is local if it is an id of this document, of another one on the same store, or of a linked tab. Its
//! confirmed counter only grows, so what stores and tabs say is joined by the highest.
//!
//! The writers of imported data are counted, too, as their edits may exist only here. Each has a second entry, under the
//! complement of its id. To older versions that is a writer without edits, so stores and tabs need no new format for it.

use crdt_sync::crdt_core::clocks::DotSet;
use crdt_sync::crdt_core::internal::COUNTER_MAX;
use crdt_sync::crdt_core::migrations::Migration;
use crdt_sync::crdt_core::{Document, ReplicaId};
use crdt_sync::sans_io::Replica;

use crate::code::Code;
use crate::convert::{In, Out};

/// The local writers, in the order of their ids.
#[derive(Default)]
pub(crate) struct Acks(Vec<Writer>);

struct Writer {
    id: ReplicaId,
    /// The counter of its last edit that is here.
    last: u64,
    /// Up to this counter a permanent replica has its edits.
    acked: u64,
    /// The value of `acked` that the store has, if it knows this writer.
    stored: Option<u64>,
    /// The value of `acked` that was last sent to the other tabs.
    announced: Option<u64>,
    /// Whether this document has made the entry to mark an imported writer. It is stored and announced although it has
    /// no edits.
    is_mark: bool,
}

/// Returns the id of the second entry that marks a writer as imported: the bitwise complement of its id.
fn import_mark(id: ReplicaId) -> ReplicaId {
    ReplicaId::from_bytes((!u128::from_be_bytes(id.to_bytes())).to_be_bytes())
}

impl Acks {
    /// Starts to track a writer of imported data, and marks it as imported. A known writer stays as it is.
    pub(crate) fn import(&mut self, id: ReplicaId) {
        if !self.has(id) {
            self.note(id, 0);
            self.writer(import_mark(id)).is_mark = true;
        }
    }

    /// Returns whether a writer has made its edits on this device. The present id `me` always counts: it may be a lent
    /// one, whose earlier edits were imported.
    pub(crate) fn is_own(&self, id: ReplicaId, me: ReplicaId) -> bool {
        id == me || self.has(id) && !self.has(import_mark(id))
    }

    fn has(&self, id: ReplicaId) -> bool {
        self.0.iter().any(|writer| writer.id == id)
    }

    /// Records that a writer is local, and that its edits are confirmed at least up to `acked`.
    pub(crate) fn note(&mut self, id: ReplicaId, acked: u64) {
        let writer = self.writer(id);
        writer.acked = writer.acked.max(acked);
    }

    /// Records a confirmation that was read from the store, so that it is not stored again.
    pub(crate) fn note_stored(&mut self, id: ReplicaId, acked: u64) {
        let writer = self.writer(id);
        writer.acked = writer.acked.max(acked);
        writer.stored = writer.stored.max(Some(acked));
    }

    /// Returns the entry of a writer, which it adds if there is none.
    fn writer(&mut self, id: ReplicaId) -> &mut Writer {
        let at = self.0.binary_search_by_key(&id, |writer| writer.id).unwrap_or_else(|at| {
            self.0.insert(at, Writer { id, last: 0, acked: 0, stored: None, announced: None, is_mark: false });
            at
        });
        &mut self.0[at]
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        self.0.iter().map(|writer| (writer.id, writer.acked))
    }

    /// Refreshes each writer's last counter from the replica's state, and its confirmed counter from the edits that
    /// active peers are known to have.
    pub(crate) fn update(&mut self, replica: &Replica<Document>) {
        let seen = replica.state().seen();
        for at in 0..self.0.len() {
            let Writer { id, acked, .. } = self.0[at];
            let last = seen.last(id);
            self.0[at].last = last;
            if acked < last {
                let mut all_its_dots = DotSet::new();
                all_its_dots.insert_run(id, 1, COUNTER_MAX);

                // A copy has never seen the hidden edits of its writers, so no peer will fill those gaps.
                let mut gaps = DotSet::new();
                if self.has(import_mark(id)) {
                    gaps.insert_run(id, 1, last);
                    gaps.subtract(seen);
                }

                // Ask which of these dots each active replica has on disk. The writer may be active itself, but its own
                // copy confirms nothing.
                let others = replica.active_among(&all_its_dots).filter(|(peer, _)| *peer != id);
                let confirmed = others.map(|(_, mut has)| {
                    has.union_with(&gaps);
                    without_gap(&has, id)
                });
                self.0[at].acked = confirmed.fold(acked, u64::max);
            }
        }
        // `readable` is `Some` if all linked servers let this replica only read. It then cannot send the edits of its
        // migrations. Any replica can make those again, so they count as confirmed.
        if self.unacked() > 0 && replica.readable().is_some() {
            let migrated = Migration::dots_among(replica.state().seen());
            for writer in &mut self.0 {
                writer.acked = writer.acked.max(migrated.last(writer.id));
            }
        }
    }

    /// Counts the edits of local writers that are not confirmed.
    pub(crate) fn unacked(&self) -> u64 {
        self.0.iter().map(|writer| writer.last.saturating_sub(writer.acked)).fold(0, u64::saturating_add)
    }

    /// The edits among these that are local and not confirmed.
    pub(crate) fn unacked_among(&self, received: &DotSet) -> DotSet {
        let mut dots = DotSet::new();
        for (id, acked) in self.iter().filter(|(id, acked)| *acked < received.last(*id)) {
            dots.insert_run(id, acked + 1, received.last(id));
        }
        dots
    }

    /// Takes in what [`announce`](Self::announce) wrote in another tab.
    pub(crate) fn join(&mut self, acks: &[u8]) -> Result<(), Code> {
        if !acks.len().is_multiple_of(ACK_BYTES) {
            return Err(Code::BadBytes);
        }
        for mut from in acks.chunks(ACK_BYTES).map(In::new) {
            self.note(from.id()?, from.u64()?);
        }
        Ok(())
    }

    /// Writes the confirmed counters for other tabs: those that have changed since the last call, or `all`. The present
    /// id `me` is announced even before its first edit.
    pub(crate) fn announce(&mut self, me: ReplicaId, all: bool, out: &mut Out) {
        for writer in self.0.iter_mut().filter(|writer| writer.last > 0 || writer.is_mark || writer.id == me) {
            if writer.announced.replace(writer.acked) != Some(writer.acked) || all {
                out.id(writer.id);
                out.raw(&writer.acked.to_le_bytes());
            }
        }
    }

    /// Calls `put` with each confirmed counter that the store lacks, and counts it as stored. Ids without an edit leave
    /// no trace there.
    pub(crate) fn store(&mut self, mut put: impl FnMut(ReplicaId, u64)) {
        for writer in self.0.iter_mut().filter(|writer| writer.last > 0 || writer.is_mark) {
            if writer.stored.replace(writer.acked) != Some(writer.acked) {
                put(writer.id, writer.acked);
            }
        }
    }

    /// Calls `put` for each writer of `edits` of whom the store knows nothing yet, and counts it as stored.
    pub(crate) fn store_new(&mut self, edits: &DotSet, mut put: impl FnMut(ReplicaId, u64)) {
        for writer in self.0.iter_mut().filter(|writer| writer.stored.is_none() && edits.last(writer.id) > 0) {
            writer.stored = Some(writer.acked);
            put(writer.id, writer.acked);
        }
    }
}

/// Returns the counter up to which `dots` has all dots of a replica. A version vector would bring the code of a tree
/// along.
pub(crate) fn without_gap(dots: &DotSet, replica: ReplicaId) -> u64 {
    // Listing the runs sorts them, and mostly there is no gap.
    let last = dots.last(replica);
    if last == 0 || dots.contains_run(replica, 1, last) {
        return last;
    }
    dots.runs().find(|(of, first, _)| (*of, *first) == (replica, 1)).map_or(0, |(.., last)| last)
}

/// An id and a counter.
const ACK_BYTES: usize = 24;
