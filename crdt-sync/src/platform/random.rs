//! Ids and seeds from the system's generator.

use crdt_core::ReplicaId;

/// Drawn from the system at this moment: a clone of this memory draws another one.
pub(crate) fn fresh_id() -> ReplicaId {
    ReplicaId::from_bytes(random())
}

pub(crate) fn fresh_seed() -> [u8; 32] {
    random()
}

pub(crate) fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("without the system's generator an id could be drawn twice");
    bytes
}
