//! What a relay adds to [the store](crate::backends::log): PostgreSQL, the files of older relays, and administration. No other
//! folder of the relay knows which backend is in use.

mod admin;
mod backup;
pub(crate) mod catalog;
pub(crate) mod claims;
mod direct;
mod files;
mod folder;
pub(crate) mod identity;
mod metadata;
mod postgres;
mod read_only;
pub(crate) mod repository;
mod shared;
#[cfg(test)]
mod tests;

use std::path::Path;

use metrics::counter;

pub use self::admin::KeptDocument;
pub use self::backup::{BackedUp, Rebuilt, Restored};
pub(crate) use self::postgres::{Member, Owner, Reports, Tenure};
pub(crate) use crate::backends::log::*;
use crate::backends::sqlite;
use crate::primitives::{NodeError, ScopeId, StorageError, StorageFault};
use crate::relay::base::close_reason::CloseReason;

pub(crate) fn store_failed(document: ScopeId, error: &NodeError) {
    counter!("crdt_relay_stores_failed").increment(1);
    error!(%document, %error, "the store of a document failed");
}

/// What a client is told of an error of the store.
pub(crate) fn store_refusal(document: ScopeId, error: StorageError) -> CloseReason {
    if matches!(error.fault(), StorageFault::InUse) && error.path() == Some(Path::new(repository::DATABASE)) {
        return CloseReason::MOVED;
    }
    store_failed(document, &error.into());
    CloseReason::STORE_FAILED
}
