//! Conflict-free replicated data types (CRDTs): counters, registers, flags, sets, maps, lists and text that several
//! replicas can edit at the same time, offline too. Replicas merge each other's edits and end up with the same value.
//!
//! ```
//! use crdt_core::{OrMap, prelude::*};
//!
//! crdt_core::fields! {
//!     /// What a household wants to buy.
//!     pub struct Cart { items: OrMap<String, Counter>, note: MvRegister<String>, paid: EwFlag }
//! }
//!
//! let mut alice = Writer::new(ReplicaId::from_u128(1));
//! let mut bob = Writer::new(ReplicaId::from_u128(2));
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
//! | you need | use |
//! |---|---|
//! | the usual names | the [`prelude`] |
//! | vector clocks, counters, sets and registers as in the literature | the module [`textbook`] |
//! | a field of your own type that has [`Merge`] | `Merged` (feature `serde`) |
//! | text, a list, a map, a tree, any JSON | [`Text`], [`RichText`], [`WholeList`], [`WholeMap`], [`Tree`], [`WholeJson`] |
//! | one value, a flag, a set, a sum | [`LwwRegister`], [`EwFlag`], [`OrSet`], [`Counter`]; see all [types] |
//! | keys that expire, such as sessions | [`ExpiringMap`] |
//! | a struct of those | [`fields!`], or `#[derive(Crdt)]` (feature `derive`) |
//! | your data as JSON, or as a serde struct | [`plain`] |
//! | undo; saved versions; edits that a merge has hidden | [`History`]; [`Archive`]; [`Conflict`] |
//! | to store it, and to sync with browsers | the crate `crdt-sync` |
//! | a type of your own, and tests of its merge | [`DotStore`], and `laws` (feature `laws`) |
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
//! The crate reads no clock and does no I/O. It draws random numbers only in [`ReplicaId::random`].
#![cfg_attr(docsrs, feature(doc_cfg))]
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(any(test, feature = "std"))]
extern crate std;

mod clock;
pub mod codec;
mod collections;
mod data;
mod error;
#[doc(hidden)]
pub mod estimate;
mod history;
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

/// What an application needs to declare, edit and merge its data.
pub mod prelude {
    #[cfg(feature = "derive")]
    #[doc(no_inline)]
    pub use crate::Crdt;
    #[cfg(feature = "serde")]
    #[doc(no_inline)]
    pub use crate::Custom;
    #[doc(no_inline)]
    pub use crate::{
        Causal, Counter, Delta, Document, Dot, EwFlag, Float, LwwRegister, Merge, MvRegister, OrSet, Parent, ReplicaId,
        RichText, Text, Timestamp, Tree, Value, WholeJson, WholeList, WholeMap, Writer, plain,
    };
}

// For crdt-sync and for bindings to other languages.
#[doc(hidden)]
pub use clock::dot::COUNTER_MAX;
#[doc(hidden)]
pub use state::causal::{Invalid, Moves};
#[doc(hidden)]
pub use state::delta::Effect;
#[doc(hidden)]
pub use state::edit::checkpoint::Checkpoint;
#[doc(hidden)]
pub use state::edit::draft::Draft;

#[doc(hidden)]
pub use state::causal::EditOptions;
#[doc(hidden)]
pub use state::causal::report::{Report, Reporting};
#[doc(hidden)]
pub use state::edit::fill::Built;
#[doc(hidden)]
pub use state::edit::overwrite::Overwrite;

pub use clock::dot::{Dot, DotRun, ReplicaId};
pub use clock::dot_set::DotSet;
pub use clock::hybrid::{HybridClock, Skew, Timestamp};
pub use clock::vector::{Causality, VersionVector};
pub use clock::writer::Writer;
pub use codec::{Canonical, DecodeError, DecodeErrorKind, Kind, decode};
#[doc(hidden)]
pub use collections::small;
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
#[doc(hidden)]
pub use data::change::Outline;
pub use data::change::{Change, Extent, Observed, Path, Splice, Step};
#[cfg(feature = "serde")]
pub use data::custom::Custom;
pub use data::parent::Parent;
pub use error::EditError;
pub use history::{History, Noted};
pub use merge::{Max, Merge, Min};
#[doc(hidden)]
pub use migration::Need;
#[doc(hidden)]
pub use migration::OldFieldsCache;
pub use migration::{Migration, Migrator, Missed};
#[cfg(feature = "rayon")]
pub use parallel::merge_all;
pub use state::causal::{Causal, Summary};
pub use state::delta::Delta;
pub use state::edit::Edit;
pub use state::query::Undoing;
pub use state::store::{DotStore, Place, Removable};
pub use types::counter::{BoundedCounter, Counter, GCounter, PnCounter};
pub use types::flag::{DwFlag, EwFlag};
pub use types::list::{Items, List, WholeList};
pub use types::map::{ExpiringMap, GMap, LwwMap, OrMap, SlotMap, WholeMap};
pub use types::record::{Document, DocumentGrowMap, DocumentItem, DocumentList, DocumentMap, Node};
#[cfg(feature = "serde")]
pub use types::register::Merged;
pub use types::register::{LwwRegister, MvRegister, Resolver, Siblings};
pub use types::rich_text::RichText;
pub use types::set::{GSet, OrSet, RwSet};
pub use types::text::Text;
pub use types::tree::{DocumentTree, Forest, Tree};
pub use types::{Anchor, Json, Red, Side, WholeJson};
pub use value::{Element, Fields, Float, Value};
pub use versions::{Archive, ArchiveFull, Authors, Retention, Version};
#[cfg(not(crdt_small))]
pub use visibility::mismatch::Mismatch;
pub use visibility::{Conflict, ConflictKind, ConflictWatch, Sender};
