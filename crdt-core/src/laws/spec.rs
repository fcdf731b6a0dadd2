//! The specifications: what the value of each type should be, independent of how the type works.
//!
//! A specification is a function of the edits that are visible at a replica: which edits were made, by whom, and which
//! of them knew of which. It has no state, no merge and no dots, and it is not fast. It uses nothing of the
//! implementation, so that a mistake in one cannot hide in the other. A test checks this by reading the files.
//!
//! Law L11 says that a replica's value equals its specification whenever the replica knows the causes of all edits that
//! it knows.

pub(crate) mod counter;
mod document;
mod flag;
mod json;
mod lattice;
mod list;
pub(crate) mod map;
pub(crate) mod register;
mod rich_text;
pub(crate) mod set;
mod text;
mod tree;
#[cfg(test)]
mod tuple;
mod whole;

pub(crate) use counter::{Bounded, Counting, Growing};
pub(crate) use document::{Nodes, Shown};
pub(crate) use flag::{DisableWins, EnableWins};
#[cfg(test)]
pub(crate) use json::{AnyOf, SweptJson};
pub(crate) use json::{MergedJson, WholeJsonValues};
pub(crate) use lattice::{Greatest, GreatestByKey, Least};
pub(crate) use list::ItemsByAge;
pub(crate) use map::{BothFields, GrowingMap, KeyRule, RemovableKeys, StampedMap};
pub(crate) use register::{EverySibling, LastWriter, LastWriterAlone};
pub(crate) use rich_text::Formatted;
pub(crate) use set::{AddWins, GrowOnly, RemoveWins};
pub(crate) use text::{Reading, Typed};
pub(crate) use tree::MovableNodes;
#[cfg(test)]
pub(crate) use tuple::{MergedTuple, WholeTuple};
pub(crate) use whole::{WholeItems, WholeValues};

use super::execution::View;
use super::op::Operation;
use std::fmt::Debug;

/// The specification of a type.
pub trait Specification: 'static {
    /// The edits that can be made.
    type Op: Operation;
    /// The value that a reader sees, in types of the standard library.
    type Value: PartialEq + Debug;

    /// Returns the value that a reader sees who knows the edits in `view`.
    fn value(view: &View<'_, Self::Op>) -> Self::Value;

    /// Returns whether the value is empty. Inside a map or a struct, an empty value is the same as an absent one.
    fn is_bottom(view: &View<'_, Self::Op>) -> bool;

    /// Returns whether `op` must be refused when `writer` asks for it, knowing the edits in `view`.
    fn refuses(_view: &View<'_, Self::Op>, _writer: usize, _op: &Self::Op) -> bool {
        false
    }
}

/// The keys or elements that the edits name, each once.
fn named<Op, K: Clone + Ord>(view: &View<'_, Op>, key: fn(&Op) -> Option<&K>) -> impl Iterator<Item = K> {
    std::collections::BTreeSet::from_iter(view.iter_all().filter_map(|event| key(event.op).cloned())).into_iter()
}
