//! The commit by which a store that votes alone begins its order: one more element of the field `$voters`.
//!
//! ```text
//! claim := revision u32 · 0 · store, 16 bytes · voter, 16 bytes
//! ```
//! To earlier releases that is a step without voters, which they ignore.

use crdt_core::{Document, DotStore, ReplicaId, Value, Writer};

use super::field::adding;
use crate::terms::{ScopeId, is_group};

/// Says which store decides the commits. Of several, the greatest holds.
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
        let (elements, mut greatest) = (fields.g_set(Document::VOTERS)?, None);
        elements.visit(&mut |dots, place| {
            for dot in dots.iter().filter(|dot| is_group(scope, dot.replica())) {
                if let Value::Bytes(bytes) = elements.entry(dot, &place) {
                    greatest = greatest.max(Self::decode(&bytes, dot.replica()));
                }
            }
        });
        greatest
    }

    /// The bytes of the first commit of a group. Voters that take over from a store write one that claims nothing.
    pub(crate) fn write(claim: Option<Self>, writer: &mut Writer) -> Vec<u8> {
        let encode = |claim: Self| {
            [&claim.revision.to_le_bytes()[..], &[0], &claim.store.to_bytes(), &claim.voter.to_bytes()].concat()
        };
        adding(claim.map(encode).unwrap_or_default(), writer).encode()
    }

    fn decode(bytes: &[u8], group: ReplicaId) -> Option<Self> {
        let (revision, [0, ids @ ..]) = bytes.split_first_chunk()? else { return None };
        let (&[store, voter], []) = ids.as_chunks() else { return None };
        let [store, voter] = [store, voter].map(ReplicaId::from_bytes);
        Some(Self { revision: u32::from_le_bytes(*revision), store, voter, group })
    }
}
