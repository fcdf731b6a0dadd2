//! What only the npm package, the program `crdt-relay` and this project's tests need. Any release may change it.

#[cfg(feature = "messages")]
pub mod messages;
#[cfg(feature = "sim")]
pub mod sim;

#[cfg(feature = "relay")]
pub use crate::relay::config::{LogFormat, LogLevel, RelayLog};
pub use crate::replica::{Tentative, Unsent};
pub use crate::wire::{Payload, Record, has_check, with_check};
