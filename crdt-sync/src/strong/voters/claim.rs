//! The commit by which a store that votes alone begins its order: one more element of the field `$voters`.
//!
//! ```text
//! claim := revision u32 · 0 · store, 16 bytes · voter, 16 bytes
//! ```
//! To earlier releases that is a step without voters, which they ignore.

use std::collections::BTreeSet;

use crdt_core::dot_store::DotStore;
use crdt_core::{Document, ReplicaId, Value, Writer};

use super::field::adding;
use crate::primitives::{ScopeId, is_group};

/// Says which store decides the commits. Of several, the greatest holds, except [at a lone store](Self::holding).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Claim {
    pub(crate) revision: u32,
    pub(crate) store: ReplicaId,
    /// The id that the store's replica had.
    pub(crate) voter: ReplicaId,
    /// The group whose first commit it is.
    pub(crate) group: ReplicaId,
}

impl Claim {
    pub(crate) fn read(fields: &Document, scope: ScopeId) -> Option<Self> {
        let mut greatest = None;
        Self::visit(fields, scope, |claim| greatest = greatest.max(claim));
        greatest
    }

    /// The claim that holds at a lone store. Each store numbers its claims from 0 without a gap, so one after a gap is a takeover.
    /// The store of the greatest takeover decides. Without any, the stores have begun unaware of each other, and a preferred one does.
    pub(crate) fn holding(fields: &Document, scope: ScopeId, is_preferred: &dyn Fn(ReplicaId) -> bool) -> Option<Self> {
        let mut all = Vec::new();
        Self::visit(fields, scope, |claim| all.extend(claim));
        let made: BTreeSet<_> = all.iter().map(|claim| (claim.store, claim.revision)).collect();
        let is_takeover = |claim: &&Self| claim.revision > 0 && !made.contains(&(claim.store, claim.revision - 1));
        let taker = all.iter().filter(is_takeover).max().map(|claim| claim.store);
        let decides = |store| taker.map_or_else(|| is_preferred(store), |taker| taker == store);
        all.into_iter().max_by_key(|claim| (decides(claim.store), *claim))
    }

    /// Decodes each element of the field that a commit wrote, and passes it to `each`, as `None` if it is no claim.
    fn visit(fields: &Document, scope: ScopeId, mut each: impl FnMut(Option<Self>)) {
        let Some(elements) = fields.g_set(Document::VOTERS) else { return };
        elements.visit(&mut |dots, place| {
            for dot in dots.iter().filter(|dot| is_group(scope, dot.replica())) {
                if let Value::Bytes(bytes) = elements.entry(dot, &place) {
                    each(Self::decode(&bytes, dot.replica()));
                }
            }
        });
    }

    /// The bytes of the first commit of a group. Voters that take over from a store write one that claims nothing.
    pub(crate) fn write(claim: Option<Self>, writer: &mut Writer) -> Vec<u8> {
        let encode = |claim: Self| {
            [&claim.revision.to_le_bytes()[..], &[0], &claim.store.to_bytes(), &claim.voter.to_bytes()].concat()
        };
        adding(claim.map_or_default(encode), writer).encode()
    }

    /// Decodes an element of the field that `group` wrote. Returns `None` if it is no claim, such as a step with
    /// voters.
    fn decode(bytes: &[u8], group: ReplicaId) -> Option<Self> {
        let (revision, [0, ids @ ..]) = bytes.split_first_chunk()? else { return None };
        let (&[store, voter], []) = ids.as_chunks() else { return None };
        let [store, voter] = [store, voter].map(ReplicaId::from_bytes);
        Some(Self { revision: u32::from_le_bytes(*revision), store, voter, group })
    }
}
