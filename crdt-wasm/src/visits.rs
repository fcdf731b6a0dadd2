//! Finds a frontier in bytes that hold none.
//!
//! A *visit* is one opening of a document under a new id.
//!
//! A state does not say which edit came after which. So the first edit of its reader would have to name every writer as a cause.
//! But a visit that starts from bytes takes a new id, and that id can say what the visit had before its first edit:
//!
//! ```text
//! id := (count of writers, 24 bits · digest of their dots, 32 bits) xor mask · 72 random bits, which give the mask
//! ```
//!
//! A reader leaves out the latest visits one by one, until the rest is just what one of them started from. The last dots of those
//! visits cover everything. To all other code, and to older releases, such an id is as random as any.

use crdt_sync::crdt_core::ReplicaId;
use crdt_sync::crdt_core::clocks::{Dot, DotSet};
use crdt_sync::crdt_core::internal::COUNTER_MAX;
use crdt_sync::crdt_core::internal::small::Sort as _;

const RANDOM_BITS: u32 = 72;

/// To name so many writers takes little.
const FEW_WRITERS: usize = 16;

/// So many visits may have overlapped.
const OVERLAP_MAX: usize = 256;

/// The id for a new writer that has these dots, made from a random one. None if that will do.
pub(crate) fn id_after(dots: &DotSet, random: ReplicaId) -> Option<ReplicaId> {
    (dots.replica_count() > FEW_WRITERS).then(|| {
        let change = start_in(random) ^ start(dots.replica_count(), dots.digest());
        ReplicaId::from_u128(u128::from_be_bytes(random.to_bytes()) ^ (u128::from(change) << RANDOM_BITS))
    })
}

/// Derives a frontier of `dots` from the ids of their writers. It is empty if there are few writers, or if the ids do
/// not tell.
pub(crate) fn frontier_of(dots: &DotSet) -> DotSet {
    let mut writers = dots.replica_count();
    let mut frontier = DotSet::new();
    if writers <= FEW_WRITERS {
        return frontier;
    }

    // Only a visit that started from nearly all writers can be one of the latest. The count of writers is the high part
    // of a start, so a range of starts selects by that count.
    let recent = start(writers.saturating_sub(OVERLAP_MAX), 0)..start(writers, 0);
    let mut visits: Vec<_> = dots.runs().map(|(id, ..)| id).filter(|id| recent.contains(&start_in(*id))).collect();
    visits.dedup();
    visits.order_by_key(|id| start_in(*id));

    // Take away the latest visits until the rest matches the start that the last one has in its id.
    let mut digest = dots.digest();
    for id in visits.into_iter().rev().take(OVERLAP_MAX) {
        let mut own = DotSet::new();
        own.insert_run(id, 1, COUNTER_MAX);
        // A digest is a sum over the runs of a set, so subtracting this writer's share gives the digest of the rest.
        writers -= 1;
        digest = digest.wrapping_sub(own.intersection(dots).digest());
        frontier.extend(Dot::new(id, dots.last(id)));
        if start_in(id) == start(writers, digest) {
            return frontier;
        }
    }
    DotSet::new()
}

/// Packs a count of writers and a digest of their dots into the 56 bits that an id says about the start of its visit.
fn start(writers: usize, digest: u64) -> u64 {
    ((writers as u64) << 32) | (digest >> 32)
}

/// Extracts the start of a visit from its id. The mask spreads ids evenly: their order breaks ties, and people tell
/// them apart by their first digits.
fn start_in(id: ReplicaId) -> u64 {
    let bits = u128::from_be_bytes(id.to_bytes());
    (bits >> RANDOM_BITS) as u64 ^ ((bits as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (RANDOM_BITS - 64))
}
