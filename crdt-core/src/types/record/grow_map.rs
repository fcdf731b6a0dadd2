//! A map without removals whose keys and values have types that are known only at run time.

use core::fmt;
use core::ops::Deref;

use alloc::vec::Vec;

use super::document::DocumentMap;
use crate::Edit;
use crate::codec::{DecodeError, Decoder, Kind};
use crate::state::store::{DotStore, store_around};

/// A [`GMap`](crate::types::map::GMap) whose keys and values have types that are known only at run time. It holds data of every kind,
/// and is read as a [`DocumentMap`] is.
///
/// ```
/// use crdt_core::{Causal, Document, ReplicaId, Writer};
///
/// let mut shop = Causal::<Document>::new();
/// let (_, minted) = shop.edit(&mut Writer::new(ReplicaId::from_u128(1)), |shop| {
///     shop.grow_map("stock").bounded_counter("tea").mint(3)
/// });
/// assert!(minted.is_ok());
/// assert_eq!(shop.grow_map("stock").unwrap().bounded_counter("tea").unwrap().value(), 3);
/// ```
#[derive(Clone, Default, PartialEq, Eq)]
pub struct DocumentGrowMap {
    pub(super) nodes: DocumentMap,
}

impl Deref for DocumentGrowMap {
    type Target = DocumentMap;

    fn deref(&self) -> &DocumentMap {
        &self.nodes
    }
}

impl DotStore for DocumentGrowMap {
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::GMap;

    crate::types::apply::plain_methods!();

    store_around!(nodes: DocumentMap);

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(DocumentMap::decode_any(count, from)?.into_iter().map(|nodes| Self { nodes }).collect())
    }
}

impl fmt::Debug for DocumentGrowMap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.nodes.fmt(f)
    }
}
