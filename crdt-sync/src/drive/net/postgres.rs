//! Connections to PostgreSQL, for the sequencer and for the relay's store.

mod address;
mod fallback;
mod hosts;
mod passfile;
mod syntax;
mod tls;

use std::error::Error as _;

pub(crate) use self::address::Address;
pub(crate) use self::hosts::{Hosts, Session};
#[cfg(feature = "relay")]
pub(crate) use self::tls::Tls;

/// The library's own text for an error of the server is only "db error".
pub(crate) fn explain(error: &tokio_postgres::Error) -> String {
    error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}").replace('\n', "; "))
}
