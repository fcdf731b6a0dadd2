//! Plain data, its shapes and its differences, as a reader sees them. Nothing here knows a store.

pub(crate) mod change;
pub(crate) mod compose;
#[cfg(feature = "serde")]
pub(crate) mod convert_error;
#[cfg(feature = "serde")]
pub(crate) mod custom;
pub(crate) mod diff;
pub(crate) mod elements;
pub(crate) mod error;
mod graphemes;
mod ids;
pub(crate) mod matching;
pub(crate) mod outline;
pub(crate) mod parent;
pub(crate) mod resemblance;
mod resolve;
pub(crate) mod shape;
pub(crate) mod snapshot;
