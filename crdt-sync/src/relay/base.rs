//! Small parts that know nothing of the rest of the relay.

pub(crate) mod blocking;
pub(crate) mod budget;
pub(crate) mod close_reason;
pub(crate) mod idempotency;
pub(crate) mod lag;
pub(crate) mod memory_limit;
pub(crate) mod metrics;
pub(crate) mod tls;
pub(crate) mod token_bucket;
pub(crate) mod url;
pub(crate) mod warnings;
pub(crate) mod webhook_payload;

/// Operators filter their logs by this target.
pub(crate) const LOG: &str = "crdt_sync::relay";
