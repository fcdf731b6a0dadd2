//! Finds a long key of one map in another without reading it.
//!
//! A copy from map to map looks up the key of each entry. With 50,000 entries under a key of 150 kB, that would hash 7 GB.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::sync::atomic::{AtomicU32, Ordering::Relaxed};

use crate::codec::DEPTH_MAX;
use crate::collections::slab::SlotId;
use crate::value::Element;

/// A key above this many bytes is worth a mark.
const LONG_BYTES: usize = 256;

/// A mark for each slot with a long key. Slots with the same mark have equal keys, in whichever maps they are. The number in
/// a mark is only a hint: the slot that it was copied to last.
#[derive(Clone, Default)]
pub(crate) struct Twins(Vec<Option<Arc<AtomicU32>>>);

impl Twins {
    #[inline]
    fn mark(&self, slot: SlotId) -> Option<&Arc<AtomicU32>> {
        self.0.get(slot.index())?.as_ref()
    }

    fn set(&mut self, slot: SlotId, mark: Arc<AtomicU32>) {
        self.0.resize(self.0.len().max(slot.index() + 1), None);
        self.0[slot.index()] = Some(mark);
    }

    /// Returns true if a key is long enough to be tracked here instead of being hashed for each entry.
    pub(crate) fn is_long(key: &impl Element) -> bool {
        key.weigh(DEPTH_MAX) > Some(LONG_BYTES)
    }

    /// Registers a new long key in this slot, with a mark that no other slot has yet.
    pub(crate) fn insert(&mut self, slot: SlotId) {
        self.set(slot, Arc::default());
    }

    /// The slot is free.
    #[inline]
    pub(crate) fn remove(&mut self, slot: SlotId) {
        if let Some(mark) = self.0.get_mut(slot.index()) {
            *mark = None;
        }
    }

    /// The slot here that is known to have the key of a slot of another map.
    #[inline]
    pub(crate) fn find(&self, other: &Self, theirs: SlotId) -> Option<SlotId> {
        let mark = other.mark(theirs)?;
        let slot = SlotId::new(mark.load(Relaxed));
        Arc::ptr_eq(self.mark(slot)?, mark).then_some(slot)
    }

    /// Notes that a slot here has the key of a slot of another map.
    #[inline]
    pub(crate) fn pair(&mut self, slot: SlotId, other: &Self, theirs: SlotId) {
        if let Some(mark) = other.mark(theirs) {
            mark.store(slot.number(), Relaxed);
            self.set(slot, mark.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Causal, Document, Merge, ReplicaId, Writer};

    #[test]
    fn a_slot_that_is_used_again_is_not_taken_for_its_former_key() {
        let [mut a, mut b] = [1, 2].map(|id| (Causal::<Document>::new(), Writer::new(ReplicaId::from_u128(id))));
        let long = "k".repeat(1_000);
        let add = |(state, writer): &mut (Causal<Document>, Writer), key: &str, amount| {
            let _ = state.edit(writer, |document| document.map("m").counter(key).add(amount));
        };
        add(&mut a, "stays", 1);
        add(&mut a, &long, 2);
        b.0.merge(&a.0);

        let _ = b.0.edit(&mut b.1, |document| document.map("m").remove(long.as_str()));
        add(&mut b, "short", 4);
        add(&mut a, &long, 8);
        b.0.merge(&a.0);
        let value = |key: &str| Some(b.0.map("m")?.counter(key)?.value());
        assert_eq!([value("short"), value(&long)], [Some(4), Some(8)]);
    }
}
