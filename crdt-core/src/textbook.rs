//! The CRDTs of the literature, and all that is needed to use them, in one import.
//!
//! ```
//! use crdt_core::textbook::*;
//!
//! let (east, west) = (ReplicaId::from_u128(1), ReplicaId::from_u128(2));
//!
//! // Clocks, counters of totals and grow-only sets are edited directly.
//! let (mut a, mut b) = (VersionVector::new(), VersionVector::new());
//! a.increment(east);
//! b.increment(west);
//! assert_eq!(a.compare(&b), Causality::Concurrent);
//!
//! let (mut a, mut b) = (PnCounter::new(), PnCounter::new());
//! a.increment(east, 3)?;
//! b.decrement(west, 1)?;
//! let bytes = b.encode();                                            // send these in any way
//! a.merge(PnCounter::decode(&bytes)?);
//! assert_eq!(a.value(), 2);
//!
//! // A type that can remove must know what it has seen. Its `new` makes a `Causal`, which a `Writer` edits.
//! let (mut at_east, mut at_west) = (Writer::new(east), Writer::new(west));
//! let (mut a, mut b) = (OrSet::<String>::new(), OrSet::<String>::new());
//! let (delta, _) = a.edit(&mut at_east, |set| set.insert("tea"));
//! b.merge(delta);
//! let _ = a.edit(&mut at_east, |set| set.remove("tea"));
//! let _ = b.edit(&mut at_west, |set| set.insert("tea"));
//! a.merge(b);
//! assert!(a.contains("tea"));                                        // the insert wins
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
//! | last-writer-wins register | [`LwwRegister`], with a [`HybridClock`] | `LWWReg` |
//! | multi-value register | [`MvRegister`] | `MVReg` |
//! | observed-remove map | [`OrMap`] | `Map` |
//!
//! Import any other [type](crate::types) by name, as in `use crdt_core::{Text, List, textbook::*}`. A name that your module
//! declares or imports by name hides the one from here.

#[cfg(feature = "serde")]
#[doc(no_inline)]
pub use crate::types::register::Merged;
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
