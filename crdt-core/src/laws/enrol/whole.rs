//! Whole maps.

use crate::laws::op::{Few, MapOp, probes};
use crate::laws::spec;
use crate::laws::store::{Enrolled, StoreOp, StoreValue};
use crate::laws::subject::Refused;
use crate::state::store::Removable;
use crate::value::Element;
use crate::{Edit, WholeMap};
use std::collections::BTreeMap;
use std::prelude::rust_2024::*;

impl<K: Element + Few, V: Enrolled + Removable> Enrolled for WholeMap<K, V> {
    type Spec = spec::WholeValues<K, V::Spec>;

    /// That a key came is told beside what is under it.
    const SHARES_PATHS: bool = true;

    fn perform(map: &mut Edit<'_, Self>, op: &MapOp<K, StoreOp<V>>) -> Result<(), Refused> {
        match op {
            MapOp::At(key, inner) => {
                let done = map.at(key.clone()).map(|mut value| V::perform(&mut value, inner));
                return done.unwrap_or_else(|| V::perform(&mut map.insert(key.clone()), inner));
            }
            MapOp::Remove(key) => {
                assert_eq!(map.view().is_some_and(|map| map.contains_key(key)), map.remove(key.clone()))
            }
            MapOp::Clear => map.clear(),
        }
        Ok(())
    }

    fn read(&self) -> BTreeMap<K, StoreValue<V>> {
        let keys: Vec<&K> = self.keys().collect();
        assert!(keys.is_sorted() && keys.len() == self.len() && keys.is_empty() == self.is_empty());
        assert!(probes::<K>().iter().all(|key| self.contains_key(key) == keys.contains(&key)));
        self.iter().map(|(key, value)| (key.clone(), value.unwrap_or(&V::default()).read())).collect()
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        let nothing = V::default();
        let mut values = one.iter().zip(other.iter());
        one.keys().eq(other.keys())
            && values.all(|((_, one), (_, other))| V::looks_alike(one.unwrap_or(&nothing), other.unwrap_or(&nothing)))
    }
}
