//! The map that other types are made of.

use core::ops::Deref;

use alloc::vec::Vec;

use super::GMap;
use crate::Edit;
use crate::codec::{DecodeError, Decoder, Kind};
use crate::state::store::{DotStore, Removable, store_around};
use crate::value::Element;

/// A store with the bytes of an [`OrMap`](crate::OrMap), whose keys have no marks. An item of a list or a tree keeps its
/// data in one, as the item itself says whether it exists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BareMap<K: Element, V: Removable> {
    values: GMap<K, V>,
}

impl<K: Element, V: Removable> Deref for BareMap<K, V> {
    type Target = GMap<K, V>;

    #[inline]
    fn deref(&self) -> &GMap<K, V> {
        &self.values
    }
}

impl<K: Element, V: Removable> Default for BareMap<K, V> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<K: Element, V: Removable> DotStore for BareMap<K, V> {
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;

    crate::types::apply::plain_methods!();

    fn map_key(key: &dyn core::any::Any) -> Option<crate::Value> {
        GMap::<K, V>::map_key(key)
    }

    store_around!(values: GMap<K, V>);

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(GMap::decode_many(count, from)?.into_iter().map(|values| Self { values }).collect())
    }
}

impl<K: Element, V: Removable> Removable for BareMap<K, V> {}
