//! All data types, and what each does with concurrent edits.
//!
//! | type | holds | after concurrent edits | value of an `OrMap`? |
//! |---|---|---|---|
//! | [`GCounter`](crate::GCounter) | a number that only grows | increments add up | no |
//! | [`PnCounter`](crate::PnCounter) | a number | increments and decrements add up | no |
//! | [`BoundedCounter`](crate::types::counter::BoundedCounter) | a number ≥ 0 | changes add up; never below zero | no |
//! | [`Counter`](crate::Counter) | a number | changes add up; a removal takes back only those it has seen | yes |
//! | [`LwwRegister`](crate::LwwRegister) | a value | one write wins | yes |
//! | [`MvRegister`](crate::MvRegister) | a value | all written values stay, side by side | yes |
//! | `Merged` (feature `serde`) | a type of your own that has [`Merge`](crate::Merge) | the merge of the written values | yes |
//! | [`EwFlag`](crate::EwFlag) | a boolean | enable wins | yes |
//! | [`DwFlag`](crate::types::flag::DwFlag) | a boolean | disable wins | no |
//! | [`GSet`](crate::GSet) | elements that are never removed | all elements stay | no |
//! | [`OrSet`](crate::OrSet) | elements | insert wins over remove | yes |
//! | [`RwSet`](crate::types::set::RwSet) | elements | remove wins over insert | no |
//! | [`OrMap`](crate::OrMap) | any type with "yes" here, under keys | two new values merge; removing a key wins over editing a struct, a text or a container, and loses to any other edit | yes |
//! | [`GMap`](crate::types::map::GMap) | any type, under keys that are never removed | each value follows its own type | no |
//! | [`LwwMap`](crate::types::map::LwwMap) | plain values under keys | one write or removal wins, key by key | yes |
//! | [`SlotMap`](crate::types::map::SlotMap) | an `LwwMap` with one result for each worker | all results stay, in one order | yes |
//! | [`ExpiringMap`](crate::ExpiringMap) | any type with "yes" here, under keys with deadlines | the later deadline wins; removing a key wins over touching it | no |
//! | [`Text`](crate::Text) | text | what each replica typed stays together; a removal takes only what it has seen | yes |
//! | [`RichText`](crate::RichText) | text with marks, blocks, embeds and tables | as in a `Text`; one value wins for each key of a mark or attribute | yes |
//! | [`List`](crate::List) | any type with "yes" here, in order | what each replica inserted stays together; removing an item wins over editing it | yes |
//! | [`Tree`](crate::Tree) | any type with "yes" here, in nodes that can be moved | each node is in one place, and there is no cycle; removing a node wins over editing it | yes |
//! | [`Json`] | a JSON object of any shape | objects merge by key, and arrays by item; removing wins over editing | yes |
//! | [`WholeJson`] | the same | the same, but of two new objects or arrays at one place, one wins | yes |
//! | [`Red`] | any type, written in one order | the type's own rules; there are no concurrent edits | no |
//! | [`fields!`](crate::fields) | a struct of these types | each field follows its own type | if every field's type is |
//! | [`Document`](crate::Document) | any of these types under text keys | each field follows its own type | no |
//! | [`Max`](crate::lattice::Max), [`Min`](crate::lattice::Min), tuples, `Option` | plain values | the largest or smallest, part by part | no |
//! | `BTreeSet`, `BTreeMap`; `HashSet`, `HashMap` (feature `std`) | elements; values that have `Merge`, under keys | all elements and keys stay, and values merge | no |
//!
//! The last column says whether the type may be the value of an [`OrMap`](crate::OrMap), whose keys can be removed.
//! [`Removable`](crate::dot_store::Removable) explains why some types may not.
//!
//! For numbers by key, there are two choices. An `OrMap<_, Counter>` can remove keys, but it keeps each change until then,
//! unless that repeats the one before. Three gauges take 4 MB after 100,000 edits. A `GMap<_, PnCounter>` never removes a
//! key, and keeps two totals for each key and replica: 69 bytes for the same edits.

pub(crate) mod apply;
mod constructors;
mod convert;
pub mod counter;
pub mod flag;
mod hints;
mod item_place;
mod iter;
pub(crate) mod json;
pub mod list;
pub mod map;
mod one_call;
pub mod record;
mod red;
pub mod register;
pub mod rich_text;
pub(crate) mod sequence;
pub mod set;
mod siblings;
pub mod text;
pub mod tree;
pub(crate) mod twins;
pub(crate) mod view;

pub use json::{Json, WholeJson};
pub use red::{Red, RedCursor};
pub use sequence::{Anchor, Side};
