//! Conflict-free replicated data types (CRDTs): counters, registers, flags, sets, maps, lists and text that several
//! replicas can edit at the same time, offline too. Replicas merge each other's edits and end up with the same value.
//!
//! ```
//! use crdt_core::textbook::*;
//!
//! fields! {
//!     /// What a household wants to buy.
//!     pub struct Cart { items: OrMap<String, Counter>, note: MvRegister<String>, paid: EwFlag }
//! }
//!
//! let (mut alice, mut bob) = (Writer::random(), Writer::random());
//! let (mut phone, mut tablet) = (Causal::<Cart>::new(), Causal::<Cart>::new());
//!
//! let (delta, ()) = phone.edit(&mut alice, |cart| cart.items().entry("milk").add(2));
//! tablet.merge(delta);
//!
//! // Both go offline. Alice removes milk from the list. Bob does not know that, and adds one more.
//! let (removal, _) = phone.edit(&mut alice, |cart| cart.items().remove("milk"));
//! let (one_more, ()) = tablet.edit(&mut bob, |cart| {
//!     cart.items().entry("milk").add(1);
//!     cart.note().write("oat milk, please");
//! });
//!
//! // The removal takes out only what Alice had seen, so Bob's addition stays. Any other order gives the same result.
//! phone.merge(one_more);
//! tablet.merge(removal);
//! assert_eq!(phone, tablet);
//! assert_eq!(phone.items().get("milk").map(|milk| milk.value()), Some(1));
//! assert_eq!(phone.note().values(), ["oat milk, please"]);
//! assert_eq!(phone.encode(), tablet.encode());                       // equal states have equal bytes
//! ```
//!
//! # Where to begin
//!
//! Take one of three imports. The guides are in the repository.
//!
//! | you want | import | guide |
//! |---|---|---|
//! | the types alone: clocks, counters, sets and registers | [`crdt_core::textbook::*`](textbook) | `docs/tutorials/merge.md` |
//! | a service whose processes share data | `crdt_sync::service::*` | `docs/guides/rust/service.md` |
//! | an application whose users have documents | `crdt_sync::app::*` | `docs/guides/rust/documents.md` |
//!
//! The last two store and send the edits for you. With the types alone, you send the bytes yourself, and import any further type by name:
//!
//! | you need | use |
//! |---|---|
//! | text, a list, a map, a tree, any JSON | [`Text`], [`RichText`], [`List`], [`OrMap`], [`Tree`], [`Json`] |
//! | one value, a flag, a set, a sum | [`LwwRegister`], [`EwFlag`], [`OrSet`], [`Counter`]; see all [types] |
//! | keys that expire, such as sessions | [`ExpiringMap`] |
//! | a struct of those | [`fields!`], or `#[derive(Crdt)]` (feature `derive`) |
//! | a field of your own type that has [`Merge`] | `types::register::Merged` (feature `serde`) |
//! | your data as JSON, or as a serde struct | [`plain`] |
//! | undo; saved versions; edits that a merge has hidden | [`undo`]; [`archive`]; [`conflicts`] |
//! | a data type of your own, and tests of its merge | [`dot_store`], and `laws` (feature `laws`) |
//!
//! # How an edit travels
//!
//! ```text
//!   replica A                                        replica B
//!   edit ──► delta ──► bytes ═══ any order ═══► delta ──► merge ──► change
//! ```
//!
//! 1. Replica A keeps its state in a [`Causal`]. [`Causal::edit`] changes it and returns a [`Delta`]: only what is new.
//! 2. The application sends the delta's bytes to replica B, over any transport. Deltas may arrive in any order and more
//!    than once.
//! 3. Replica B merges the delta. [`Causal::merge_changes`] also tells it what now looks different to a reader.
//!
//! # Guarantees
//!
//! Replicas that have seen the same edits hold the same value and encode it to the same bytes, whatever order the edits
//! arrived in. An edit is lost only where the documentation of its type says so, as in a last-writer-wins register.
//!
//! Each writer needs an id of its own, so take a new one after you restore a backup. If two writers share an id, merging
//! whole states can leave replicas different; see [`Causal::equivocations`].
//!
//! The crate does no I/O. It reads the clock only in [`Timestamp::now`], and draws random numbers only for a random id.
#![cfg_attr(docsrs, feature(doc_cfg))]
#![no_std]
#![forbid(unsafe_code)]
#![cfg_attr(not(test), warn(clippy::needless_for_each))]

extern crate alloc;
#[cfg(any(test, feature = "std"))]
extern crate std;

mod clock;
pub mod codec;
mod collections;
mod data;
mod error;
pub mod estimate;
mod history;
#[doc(hidden)]
pub mod internal;
#[cfg(feature = "laws")]
pub mod laws;
mod merge;
mod migration;
#[cfg(feature = "rayon")]
mod parallel;
pub mod plain;
#[cfg(feature = "serde")]
mod serialize;
#[cfg(test)]
mod short_paths;
mod state;
pub mod textbook;
pub mod types;
mod value;
mod versions;
mod visibility;

/// Saved versions of a state, and their authors.
pub mod archive {
    pub use crate::versions::{Archive, ArchiveFull, Authors, Retention, Version};
}

/// What an edit or a merge has changed for a reader; see [`Causal::merge_changes`].
pub mod changes {
    pub use crate::data::change::{Change, Extent, Observed, Path, Splice, Step};
}

/// Dots, which identify edits, and the other parts of [`VersionVector`], [`HybridClock`] and [`Causal`].
pub mod clocks {
    pub use crate::clock::dot::{Dot, DotRun};
    pub use crate::clock::dot_set::DotSet;
    pub use crate::clock::hybrid::Skew;
    pub use crate::clock::writer::Author;
    pub use crate::state::causal::Summary;
}

/// Edits that a merge has hidden, and values that do not fit their Rust type.
pub mod conflicts {
    #[cfg(not(crdt_small))]
    pub use crate::visibility::mismatch::Mismatch;
    pub use crate::visibility::{Conflict, ConflictKind, ConflictWatch};
}

/// The traits of the data types that a [`Causal`] can hold. You need them for generic code, or to write such a type.
pub mod dot_store {
    pub use crate::state::query::Undoing;
    pub use crate::state::store::{DotStore, Place, Removable};
}

/// Plain values that have [`Merge`], and need no replica id.
pub mod lattice {
    pub use crate::merge::{Max, Min};
    #[cfg(feature = "rayon")]
    pub use crate::parallel::merge_all;
}

/// Changes of a schema that fill a new field from an old one.
pub mod migrations {
    pub use crate::migration::{Migration, Migrator, Missed};
}

/// Undo and redo of one writer's edits.
pub mod undo {
    pub use crate::history::{History, Noted};
}

/// The elements of sets, the values of registers and the keys of maps; see also [`Value`].
pub mod values {
    #[cfg(feature = "serde")]
    pub use crate::data::custom::wrapper::Serde;
    pub use crate::value::{Element, Fields, Float, IntoElement, Unreadable};
}

// The names that the first page shows.
pub use clock::dot::ReplicaId;
pub use clock::hybrid::{HybridClock, Timestamp};
pub use clock::vector::{Causality, VersionVector};
pub use clock::writer::Writer;
#[doc(inline)]
pub use codec::DecodeError;
/// Makes a struct of data types a data type itself (feature `derive`). It gets the methods and the bytes that [`fields!`] gives.
///
/// ```
/// use crdt_core::{Causal, Crdt, Document, EwFlag, ReplicaId, Writer};
///
/// #[derive(Clone, Default, Crdt)]
/// struct Lamp {
///     #[crdt(rename = "isOn")]
///     on: EwFlag,
///     #[crdt(unknown)]
///     unknown: Document,
/// }
///
/// let mut lamp = Causal::<Lamp>::new();
/// let (_delta, ()) = lamp.edit(&mut Writer::new(ReplicaId::from_u128(1)), |lamp| lamp.on().enable());
/// assert!(lamp.on().is_set());
/// ```
///
/// | attribute | meaning |
/// |---|---|
/// | `#[crdt(unknown)]` | This [`Document`] keeps the fields that newer programs write. Each struct needs one, as a derive cannot add a field. |
/// | `#[crdt(rename = "name")]` | The name of the field in the encoded data, and so in JavaScript. |
/// | `#[crdt(crate = "crdt_sync::crdt_core")]` | On the struct: where this crate is, if not at `::crdt_core`. |
///
#[cfg(feature = "derive")]
pub use crdt_core_derive::Crdt;
/// Merges a struct field by field (feature `derive`). It takes named fields, tuple structs and generic parameters.
///
/// ```
/// use std::collections::HashMap;
/// use crdt_core::textbook::*;
///
/// #[derive(Clone, Default, Merge)]
/// struct Board {
///     votes: HashMap<String, GCounter>,
///     tags: Causal<OrSet<String>>,
///     record: Max<u32>,
/// }
///
/// let (mut here, mut there) = (Board::default(), Board::default());
/// there.tags.insert(&mut Writer::random(), "tea");
/// assert!(here.merge(&there));
/// assert!(!here.merge(there));                                       // nothing new
/// assert!(here.tags.contains("tea"));
/// ```
///
/// The struct merges by value, and also by reference if each of its fields does. If this crate is not at `::crdt_core`, name it
/// with `#[crdt(crate = "crdt_sync::crdt_core")]`.
///
/// **Choose** [`fields!`] for a struct that is to be stored or gossiped. It has an encoding, and an edit sends only what it changes.
///
#[cfg(feature = "derive")]
pub use crdt_core_derive::Merge;
#[cfg(feature = "serde")]
pub use data::custom::Custom;
pub use error::EditError;
pub use merge::Merge;
pub use state::causal::Causal;
pub use state::delta::Delta;
pub use state::edit::Edit;
#[doc(inline)]
pub use types::{
    Json, WholeJson,
    counter::{Counter, GCounter, PnCounter},
    flag::EwFlag,
    list::{List, WholeList},
    map::{ExpiringMap, OrMap, WholeMap},
    record::{Document, Node},
    register::{LwwRegister, MvRegister},
    rich_text::RichText,
    set::{GSet, OrSet},
    text::Text,
    tree::Tree,
};
pub use value::Value;
