//! Lists.

use crate::clock::dot::Dot;
use crate::laws::edit_wins::EditWinsList;
use crate::laws::op::{ListOp, position};
use crate::laws::spec;
use crate::laws::store::{Enrolled, StoreOp, StoreValue};
use crate::laws::subject::Refused;
use crate::state::store::Removable;
use crate::{Edit, List};
use std::prelude::rust_2024::*;

impl<V: Enrolled + Removable> Enrolled for List<V> {
    type Spec = spec::WholeItems<V::Spec>;

    /// That an item came is told beside what is in it.
    const SHARES_PATHS: bool = true;

    fn perform(list: &mut Edit<'_, Self>, op: &ListOp<StoreOp<V>>) -> Result<(), Refused> {
        let mut items: Vec<(Dot, usize)> = list.view().map_or_default(|list| list.ids().zip(0..).collect());
        items.sort_unstable();
        let index = |item: &u8| items.get(usize::from(*item) % items.len().max(1)).map(|(_, index)| *index);
        match op {
            ListOp::Insert(place, inner) => return V::perform(&mut list.insert(position(*place, items.len())), inner),
            ListOp::At(item, inner) => {
                if let Some(index) = index(item) {
                    return V::perform(&mut list.at(index), inner);
                }
            }
            ListOp::Remove(item) => {
                if let Some(index) = index(item) {
                    list.remove(index..=index);
                }
            }
            ListOp::Move(item, place) => {
                if let Some(index) = index(item) {
                    list.move_to(index, position(*place, items.len() - 1));
                }
            }
        }
        Ok(())
    }

    fn read(&self) -> Vec<StoreValue<V>> {
        let ids: Vec<Dot> = self.ids().collect();
        assert_eq!((ids.len(), self.iter().count(), self.is_empty()), (self.len(), self.len(), ids.is_empty()));
        assert!(self.id(ids.len()).is_none() && self.get(ids.len()).is_none());
        let mut items: Vec<(Dot, StoreValue<V>)> = Vec::new();
        for (index, (id, item)) in ids.into_iter().zip(self.iter()).enumerate() {
            assert_eq!((self.id(index), self.position(id)), (Some(id), Some(index)));
            items.push((id, item.map_or_else(|| V::default().read(), V::read)));
        }
        items.sort_by_key(|(id, _)| *id);
        items.into_iter().map(|(_, item)| item).collect()
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        let nothing = V::default();
        let mut items = one.iter().zip(other.iter());
        let alike =
            |(one, other): (Option<&V>, Option<&V>)| V::looks_alike(one.unwrap_or(&nothing), other.unwrap_or(&nothing));
        one.ids().eq(other.ids()) && items.all(alike)
    }
}

impl<V: Enrolled + Removable> Enrolled for EditWinsList<V> {
    type Spec = spec::ItemsByAge<V::Spec>;

    const SHARES_PATHS: bool = true;

    fn perform(list: &mut Edit<'_, Self>, op: &ListOp<StoreOp<V>>) -> Result<(), Refused> {
        match op {
            ListOp::Insert(place, inner) => V::perform(&mut list.insert(position(*place, list.len())), inner),
            _ => List::<V>::perform(&mut list.items(), op),
        }
    }

    fn read(&self) -> Vec<StoreValue<V>> {
        Enrolled::read(&**self)
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        List::looks_alike(one, other)
    }
}
