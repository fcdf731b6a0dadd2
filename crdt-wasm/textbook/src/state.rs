//! What all classes share: a state that is made, encoded and merged.

use crdt_core::codec::{DecodeErrorKind, DecodeLimits};
use crdt_core::dot_store::DotStore;
use crdt_core::textbook::*;
use crdt_core::{DecodeError, Value};

use crate::error::CrdtError;

/// The data of one replica.
pub(crate) trait State: Canonical + for<'a> Merge<&'a Self> {
    /// The name of its class.
    const NAME: &str;

    /// Makes an empty state. The seed keys its hash tables, if it has any.
    fn empty(seed: u64) -> Self;

    /// Merges an encoded state or delta. Returns whether that held anything new. An error changes nothing.
    fn merge_encoded(&mut self, bytes: &[u8]) -> Result<bool, DecodeError>;
}

/// Implements [`State`] for types whose deltas are states themselves.
macro_rules! lattices {
    ($($name:literal: $lattice:ty,)+) => {$(
        impl State for $lattice {
            const NAME: &str = $name;

            fn empty(_seed: u64) -> Self {
                Self::new()
            }

            fn merge_encoded(&mut self, bytes: &[u8]) -> Result<bool, DecodeError> {
                Ok(self.merge(&Self::decode(bytes)?))
            }
        }
    )+};
}

lattices! {
    "VectorClock": VersionVector,
    "GCounter": GCounter,
    "PnCounter": PnCounter,
    "LwwRegister": LwwRegister<Value>,
}

/// A type that is edited inside a [`Causal`].
pub(crate) trait CausalType: DotStore {
    /// The name of its class.
    const NAME: &str;
}

impl CausalType for OrSet<Value> {
    const NAME: &str = "OrSet";
}

impl CausalType for MvRegister<Value> {
    const NAME: &str = "MvRegister";
}

impl<S: CausalType> State for Causal<S> {
    const NAME: &str = S::NAME;

    fn empty(seed: u64) -> Self {
        Self::with_seed(seed)
    }

    fn merge_encoded(&mut self, bytes: &[u8]) -> Result<bool, DecodeError> {
        let limits = DecodeLimits { seed: self.hash_seed(), ..DecodeLimits::of_len(bytes.len()) };
        match Delta::<S>::decode_within(bytes, limits) {
            Ok(delta) => Ok(self.merge(&delta)),
            Err(DecodeError { kind: DecodeErrorKind::OtherForm, .. }) => {
                Ok(self.merge(&Self::decode_within(bytes, limits)?))
            }
            Err(error) => Err(error),
        }
    }
}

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
            /// Makes an empty replica. The id must be fresh. The seed must be secret, so that nobody can choose values that collide
            /// in a hash table.
            #[wasm_bindgen(constructor)]
            pub fn new(id: u128, seed: u64) -> Self {
                let writer = crdt_core::Writer::new(crdt_core::ReplicaId::from_u128(id));
                Self { state: $crate::state::State::empty(seed), writer, seed }
            }

            /// Encodes the state.
            pub fn encode(&self) -> Vec<u8> {
                crdt_core::codec::Canonical::encode(&self.state)
            }

            /// Merges another replica. Returns whether it held anything new.
            pub fn merge(&mut self, other: &$class) -> bool {
                crdt_core::Merge::merge(&mut self.state, &other.state)
            }

            /// Merges an encoded state or delta. Returns whether it held anything new.
            pub fn merge_bytes(&mut self, bytes: &[u8]) -> Result<bool, $crate::error::CrdtError> {
                $crate::state::merge_bytes(&mut self.state, bytes, self.seed)
            }
        }
    };
}

pub(crate) use class;
