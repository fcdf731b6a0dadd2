//! Maps.

use super::register::stamp;
use crate::laws::op::{AtKey, Few, MapOp, StampedMapOp, probes};
use crate::laws::spec;
use crate::laws::store::{Enrolled, StoreOp, StoreValue};
use crate::laws::subject::Refused;
use crate::state::store::Removable;
use crate::types::map::marked::{MarkedKeys as _, Standing};
use crate::types::map::{GMap, LwwMap};
use crate::value::Element;
use crate::{Edit, OrMap};
use std::collections::{BTreeMap, BTreeSet};
use std::prelude::rust_2024::*;

impl<K: Element, V: Removable> spec::KeyRule for OrMap<K, V> {
    const ARE_CREATED: bool = Self::HAS_MARKS;
}

impl<K: Element + Few, V: Enrolled + Removable> Enrolled for OrMap<K, V> {
    type Spec = spec::RemovableKeys<K, V::Spec, Self>;

    /// That a key came is told beside what is in it.
    const SHARES_PATHS: bool = V::SHARES_PATHS || Self::HAS_MARKS;

    fn perform(map: &mut Edit<'_, Self>, op: &MapOp<K, StoreOp<V>>) -> Result<(), Refused> {
        match op {
            MapOp::At(key, inner) => return V::perform(&mut map.entry(key.clone()), inner),
            MapOp::Remove(key) => {
                let was_there = map.get(key).is_some();
                assert_eq!(map.remove(key) > 0, was_there, "remove says how many dots it retired");
            }
            MapOp::Clear => {
                let was_empty = map.view().is_none_or(|map| map.is_empty());
                assert_eq!(map.clear() == 0, was_empty, "clear says how many dots it retired");
            }
        }
        Ok(())
    }

    fn read(&self) -> BTreeMap<K, StoreValue<V>> {
        let keys: Vec<&K> = self.keys().collect();
        assert!(keys.is_sorted() && keys.len() == self.len() && keys.is_empty() == self.is_empty());
        assert!(probes::<K>().iter().all(|key| self.contains_key(key) == keys.contains(&key)));
        assert!(Self::HAS_MARKS || self.iter().all(|(_, value)| !value.is_bottom()), "only a created key is empty");
        self.iter().map(|(key, value)| (key.clone(), value.read())).collect()
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        let keys = BTreeSet::from_iter(one.keys().chain(other.keys()));
        keys.into_iter().all(|key| {
            // Only a mark tells that a key has come or gone.
            let has_mark = |map: &Self| matches!(map.standing(key, V::KIND), Standing::Created | Standing::Removed);
            let is_told = one.contains_key(key) != other.contains_key(key) && (has_mark(one) || has_mark(other));
            !is_told && values_look_alike(one.get(key), other.get(key))
        })
    }
}

impl<K: Element + Few, V: Enrolled> Enrolled for GMap<K, V> {
    type Spec = spec::GrowingMap<K, V::Spec>;

    const SHARES_PATHS: bool = V::SHARES_PATHS;

    fn perform(map: &mut Edit<'_, Self>, AtKey(key, inner): &AtKey<K, StoreOp<V>>) -> Result<(), Refused> {
        V::perform(&mut map.at(key.clone()), inner)
    }

    fn read(&self) -> BTreeMap<K, StoreValue<V>> {
        let keys: Vec<&K> = self.keys().collect();
        assert!(keys.is_sorted() && keys.len() == self.len() && keys.is_empty() == self.is_empty());
        assert!(probes::<K>().iter().all(|key| self.contains_key(key) == keys.contains(&key)));
        self.iter()
            .map(|(key, value)| {
                assert!(!value.is_bottom(), "an absent key and an empty value are the same");
                (key.clone(), value.read())
            })
            .collect()
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        let keys: BTreeSet<&K> = one.keys().chain(other.keys()).collect();
        keys.into_iter().all(|key| values_look_alike(one.get(key), other.get(key)))
    }
}

/// A key whose value shows nothing (it waits with a removal, say) looks as if it were absent.
fn values_look_alike<V: Enrolled>(one: Option<&V>, other: Option<&V>) -> bool {
    let nothing = V::default();
    V::looks_alike(one.unwrap_or(&nothing), other.unwrap_or(&nothing))
}

impl<K: Element + Few, T: Element + Few> Enrolled for LwwMap<K, T> {
    type Spec = spec::StampedMap<K, T>;

    fn perform(map: &mut Edit<'_, Self>, op: &StampedMapOp<K, T>) -> Result<(), Refused> {
        match op {
            StampedMapOp::Insert(number, key, value) => map.insert(stamp(*number), key.clone(), value.clone()),
            StampedMapOp::Remove(number, key) => map.remove(stamp(*number), key.clone()),
        }
        Ok(())
    }

    fn read(&self) -> BTreeMap<K, T> {
        let pairs: Vec<(&K, &T)> = self.iter().collect();
        assert!(pairs.is_sorted_by(|one, next| one.0 < next.0) && pairs.len() == self.len());
        assert_eq!(self.is_empty(), pairs.is_empty());
        for key in probes::<K>() {
            let found = pairs.iter().find(|(other, _)| **other == key).map(|(_, value)| *value);
            assert_eq!((self.get(&key), self.contains_key(&key)), (found, found.is_some()), "{key:?}");
        }
        pairs.into_iter().map(|(key, value)| (key.clone(), value.clone())).collect()
    }
}
