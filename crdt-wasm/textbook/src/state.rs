//! What all classes share: a state that is made, encoded and merged.

use crdt_core::codec::{Canonical, DecodeErrorKind};
use crdt_core::{
    Causal, DecodeError, GCounter, LwwRegister, Merge, MvRegister, OrSet, PnCounter, Value, VersionVector,
};

use crate::error::CrdtError;
use crate::map::Counts;
use crate::tray::TrayReader;

/// The data of one replica.
pub(crate) trait State: Canonical + for<'a> Merge<&'a Self> {
    /// What an edit returns.
    type Delta: Canonical;

    /// The name of its class.
    const NAME: &str;

    /// Makes an empty state. The seed keys its hash tables, if it has any.
    fn empty(seed: u64) -> Self;

    /// Merges an encoded state or delta. Returns whether that held anything new. An error changes nothing.
    fn merge_encoded(&mut self, bytes: &[u8]) -> Result<bool, DecodeError>;

    /// Puts a delta together from the parts that its edit has written. An empty delta has no parts.
    fn read_parts(from: &mut TrayReader<'_>) -> Self::Delta;
}

/// Implements [`State`] for a type whose deltas are states themselves.
macro_rules! lattice {
    ($name:literal, $lattice:ty, $read_parts:expr) => {
        impl $crate::state::State for $lattice {
            type Delta = Self;

            const NAME: &str = $name;

            fn empty(_seed: u64) -> Self {
                Self::new()
            }

            fn merge_encoded(&mut self, bytes: &[u8]) -> Result<bool, crdt_core::DecodeError> {
                let other = <Self as crdt_core::codec::Canonical>::decode(bytes)?;
                Ok(crdt_core::Merge::merge(self, &other))
            }

            fn read_parts(from: &mut $crate::tray::TrayReader<'_>) -> Self {
                if from.is_empty() { Self::new() } else { $read_parts(from) }
            }
        }
    };
}

pub(crate) use lattice;

/// Merges bytes from outside. If they belong to another class, the error names it.
pub(crate) fn merge_bytes<S: State>(state: &mut S, bytes: &[u8], seed: u64) -> Result<bool, CrdtError> {
    state.merge_encoded(bytes).map_err(|error| match error.kind {
        DecodeErrorKind::OtherForm | DecodeErrorKind::OtherKind => wrong_type(S::NAME, bytes, seed),
        _ => error.into(),
    })
}

/// Builds the error for bytes that are not of the `expected` class. It tries each class to name the one that they
/// belong to.
fn wrong_type(expected: &str, bytes: &[u8], seed: u64) -> CrdtError {
    let found = name_if_valid::<VersionVector>(bytes, seed)
        .or_else(|| name_if_valid::<GCounter>(bytes, seed))
        .or_else(|| name_if_valid::<PnCounter>(bytes, seed))
        .or_else(|| name_if_valid::<LwwRegister<Value>>(bytes, seed))
        .or_else(|| name_if_valid::<Causal<OrSet<Value>>>(bytes, seed))
        .or_else(|| name_if_valid::<Causal<MvRegister<Value>>>(bytes, seed))
        .or_else(|| name_if_valid::<Causal<Counts>>(bytes, seed))
        .unwrap_or("a type that this entry lacks, or damaged ones");
    CrdtError::new("BAD_BYTES", &format!("expected the bytes of {expected}, but got those of {found}"))
}

/// Returns the name of a class if it can merge these bytes.
fn name_if_valid<S: State>(bytes: &[u8], seed: u64) -> Option<&'static str> {
    S::empty(seed).merge_encoded(bytes).ok().map(|_| S::NAME)
}

/// Declares a class with the fields `state` and `writer`, and with the methods that all classes have.
macro_rules! class {
    ($(#[$docs:meta])* $class:ident($state:ty)) => {
        $(#[$docs])*
        #[wasm_bindgen]
        pub struct $class {
            state: $state,
            writer: crdt_core::Writer,
            seed: u64,
        }

        #[wasm_bindgen]
        impl $class {
            /// Makes an empty replica from the random bytes on the tray: a fresh id, and a seed. The seed must be
            /// secret, so that nobody can choose values that collide in a hash table.
            #[wasm_bindgen(constructor)]
            #[expect(clippy::new_without_default, reason = "only JavaScript makes replicas")]
            pub fn new() -> Self {
                let (id, seed) = $crate::tray::take(|from| (from.id(), from.number()));
                Self { state: $crate::state::State::empty(seed), writer: crdt_core::Writer::resume(id, 0), seed }
            }

            /// Encodes the state.
            pub fn encode(&self) -> Vec<u8> {
                crdt_core::codec::Canonical::encode(&self.state)
            }

            /// Encodes the delta whose parts are on the tray.
            pub fn encode_delta() -> Vec<u8> {
                crdt_core::codec::Canonical::encode(&Self::take_delta())
            }

            /// Merges another replica. Returns whether it held anything new.
            pub fn merge(&mut self, other: &$class) -> bool {
                crdt_core::Merge::merge(&mut self.state, &other.state)
            }

            /// Merges the delta whose parts are on the tray. Returns whether it held anything new.
            pub fn merge_delta(&mut self) -> bool {
                crdt_core::Merge::merge(&mut self.state, &Self::take_delta())
            }

            /// Merges an encoded state or delta. Returns whether it held anything new.
            pub fn merge_bytes(&mut self, bytes: &[u8]) -> Result<bool, $crate::error::CrdtError> {
                $crate::state::merge_bytes(&mut self.state, bytes, self.seed)
            }
        }

        impl $class {
            fn take_delta() -> <$state as $crate::state::State>::Delta {
                $crate::tray::take(<$state as $crate::state::State>::read_parts)
            }
        }
    };
}

pub(crate) use class;
