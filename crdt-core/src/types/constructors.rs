//! `new` for the types that are of use only inside a [`Causal`].

use crate::state::causal::Causal;
use crate::state::store::{DotStore, Removable};
use crate::types::flag::DwFlag;
use crate::types::map::{GMap, LwwMap};
use crate::types::set::RwSet;
use crate::value::Element;
use crate::{Counter, EwFlag, MvRegister, OrMap, OrSet, Text};

macro_rules! constructors {
    ($([$($generics:tt)*] $store:ty;)+) => {$(
        impl<$($generics)*> $store {
            /// Makes an empty state of this type, inside the [`Causal`] that edits and merges it. For a field of a struct,
            /// use `default`.
            #[must_use]
            pub fn new() -> Causal<Self> {
                Causal::new()
            }
        }
    )+};
}

constructors! {
    [T: Element] OrSet<T>;
    [T: Element] RwSet<T>;
    [T: Element] MvRegister<T>;
    [K: Element, V: Removable] OrMap<K, V>;
    [K: Element, V: DotStore] GMap<K, V>;
    [K: Element, T: Element] LwwMap<K, T>;
    [] Counter;
    [] EwFlag;
    [] DwFlag;
    [] Text;
}
