//! The memory that a state takes in a relay.

use crdt_core::Causal;
use crdt_core::codec::{DEPTH_MAX, Kind};
use crdt_core::dot_store::DotStore;

/// About what a map takes for one value beside its weight, if it has no spare capacity.
pub(crate) const VALUE_BYTES: usize = 150;
/// The same for a value that has a store of its own, such as a register or a counter.
const STORE_BYTES: usize = 300;

/// Two estimates of the memory of a state.
#[derive(Clone, Copy)]
pub struct Footprint {
    /// What it takes now. This jumps when a collection doubles its capacity, and stays after a removal.
    pub(crate) allocated: usize,
    /// What a quota counts. It grows evenly with the entries, so the result of an edit can be judged before the merge, and equal
    /// data counts the same however it was built. `allocated` is at most a third more.
    pub(crate) counted: usize,
}

impl Footprint {
    /// Estimates the memory of a state. This walks all its entries.
    pub(crate) fn of<S: DotStore>(state: &Causal<S>) -> Self {
        let data: &S = state;
        let mut weight = 0;
        let mut overhead = 0;
        let mut kinds = Vec::new();
        data.visit(&mut |dots, place| {
            let entry = data.entry(dots.first(), &place);
            weight += S::weigh(&entry, DEPTH_MAX).unwrap_or(0);

            // Each further letter of a run counts a byte.
            kinds.clear();
            S::kinds_of(&entry, &mut kinds);
            overhead += overhead_of(kinds.last()) + (dots.len() as usize - 1);
        });

        // The heap of a store leaves out what keys and values own, such as the letters of a string.
        let allocated = state.heap_bytes() + weight;

        // Deep or sparse data takes more than its entries suggest.
        Self { allocated, counted: (weight + overhead).max(allocated / 4 * 3) }
    }
}

/// Returns the estimated bytes that an entry takes beside its weight, by the innermost data type that holds it.
fn overhead_of(innermost: Option<&Kind>) -> usize {
    match innermost {
        Some(Kind::LwwMap | Kind::GSet | Kind::OrSet | Kind::RwSet | Kind::Text | Kind::RichText | Kind::List) => {
            VALUE_BYTES
        }
        _ => STORE_BYTES,
    }
}
