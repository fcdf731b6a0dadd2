//! The edits of a list.

use super::{Operation, Removal, below, one_of};
use quickcheck::{Arbitrary, Gen};
use std::prelude::rust_2024::*;
use std::vec;

/// An edit of a list.
///
/// A place goes from 0, the start of the list, to 255, its end; see [`position`](super::position). Items that are there
/// already are counted in the order of their ids: by writer, then by age. After the last one, the count begins anew.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ListOp<Inner> {
    /// Insert an item at a place, and edit it.
    Insert(u8, Inner),
    /// Edit an item.
    At(u8, Inner),
    /// Remove an item.
    Remove(u8),
    /// Move an item to a place.
    Move(u8, u8),
}

impl<Inner: Operation> Arbitrary for ListOp<Inner> {
    fn arbitrary(g: &mut Gen) -> Self {
        let place = one_of(g, &[0, 0, 100, 128, 200, 255, 255]);
        let item = below(g, 4) as u8;
        match below(g, 20) {
            0..8 => Self::Insert(place, Inner::arbitrary(g)),
            8..12 => Self::At(item, Inner::arbitrary(g)),
            12..16 => Self::Remove(item),
            _ => Self::Move(item, place),
        }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self.clone() {
            Self::Insert(place, inner) => {
                let at_the_start = (place > 0).then(|| Self::Insert(0, inner.clone()));
                Box::new(at_the_start.into_iter().chain(inner.shrink().map(move |inner| Self::Insert(place, inner))))
            }
            Self::At(item, inner) => {
                let first = (item > 0).then(|| Self::At(0, inner.clone()));
                Box::new(first.into_iter().chain(inner.shrink().map(move |inner| Self::At(item, inner))))
            }
            Self::Remove(item) => Box::new((item > 0).then_some(Self::Remove(0)).into_iter()),
            Self::Move(item, place) => Box::new((item > 0).then_some(Self::Move(0, place)).into_iter()),
        }
    }
}

impl<Inner: Operation> Operation for ListOp<Inner> {
    fn alphabet() -> Vec<Self> {
        let mut inner = Inner::alphabet().into_iter();
        let plain = inner.next().expect("an alphabet has a letter");
        let mut letters = vec![Self::Insert(0, plain), Self::Remove(0), Self::Move(0, 255)];
        letters.extend(inner.next_back().map(|other| Self::At(0, other)));
        letters
    }

    fn removal(&self) -> Removal {
        match self {
            Self::Insert(..) | Self::Move(..) => Removal::None,
            Self::At(_, inner) => inner.removal(),
            Self::Remove(_) => Removal::Nested,
        }
    }
}
