//! The CRDTs of the literature, and all that is needed to use them, in one import.
//!
//! ```
//! use crdt_core::textbook::*;
//!
//! // Each edit names its writer, and returns a delta.
//! let (mut east, mut west) = (Writer::random(), Writer::random());
//!
//! let (mut a, mut b) = (VersionVector::new(), VersionVector::new());
//! a.increment(&mut east);
//! b.increment(&mut west);
//! assert_eq!(a.compare(&b), Causality::Concurrent);
//!
//! let (mut a, mut b) = (PnCounter::new(), PnCounter::new());
//! a.increment(&mut east, 3)?;
//! let bytes = b.decrement(&mut west, 1)?.encode();                   // send these in any way
//! a.merge(PnCounter::decode(&bytes)?);
//! assert_eq!(a.value(), 2);
//!
//! // A type that can remove must know what it has seen. So its `new` makes a `Causal`, which keeps that.
//! let (mut a, mut b) = (OrSet::<String>::new(), OrSet::new());
//! b.merge(a.insert(&mut east, "tea"));
//! a.remove(&mut east, "tea");
//! b.insert(&mut west, "tea");
//! a.merge(b);
//! assert!(a.contains("tea"));                                        // the insert wins
//!
//! let (mut price, mut title) = (MvRegister::<u64>::new(), LwwRegister::<String>::new());
//! price.write(&mut east, 9_u64);
//! title.write(&mut east, Timestamp::now(), "Tea");
//!
//! // Several steps make one edit with one delta.
//! let (_delta, ()) = a.edit(&mut east, |set| {
//!     set.insert("milk");
//!     set.remove("tea");
//! });
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | in the literature | here | in the crate `crdts` |
//! |---|---|---|
//! | state-based CRDT, join | [`Merge`] | `CvRDT` |
//! | vector clock, version vector | [`VersionVector`] | `VClock` |
//! | G-Counter, PN-Counter | [`GCounter`], [`PnCounter`]; [`Counter`] in a map | `GCounter`, `PNCounter` |
//! | G-Set | [`GSet`] | `GSet` |
//! | observed-remove set, add-wins set | [`OrSet`] | `Orswot` |
//! | last-writer-wins register | [`LwwRegister`] | `LWWReg` |
//! | multi-value register | [`MvRegister`] | `MVReg` |
//! | observed-remove map | [`OrMap`] | `Map` |
//!
//! Import any other [type](crate::types) by name, as in `use crdt_core::{Text, List, textbook::*}`. A name that your module
//! declares or imports by name hides the one from here.

#[doc(no_inline)]
pub use crate::{
    Causal, Causality, Counter, Delta, EditError, EwFlag, GCounter, GSet, HybridClock, LwwRegister, Merge, MvRegister,
    OrMap, OrSet, PnCounter, ReplicaId, Timestamp, VersionVector, Writer,
    clocks::Dot,
    codec::Canonical,
    fields,
    lattice::{Max, Min},
    types::flag::DwFlag,
    types::map::{GMap, LwwMap},
    types::set::RwSet,
};
#[cfg(feature = "serde")]
#[doc(no_inline)]
pub use crate::{types::register::Merged, values::Serde};
