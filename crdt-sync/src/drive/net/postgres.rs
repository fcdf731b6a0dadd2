//! Connections to PostgreSQL, for the sequencer and for the relay's store.

mod address;
mod fallback;
mod hosts;
mod passfile;
mod syntax;
pub(crate) mod tls;

use std::error::Error as _;

pub(crate) use self::address::Address;
pub(crate) use self::hosts::{Hosts, Session};

/// The library's own text for an error of the server is only "db error".
pub(crate) fn explain(error: &tokio_postgres::Error) -> String {
    let why =
        error.source().map_or_else(|| error.to_string(), |source| format!("{error}: {source}").replace('\n', "; "));

    // Its code is that of any missing privilege, and its text may be in another language.
    if error.as_db_error().is_some_and(|error| error.routine() == Some("check_enable_rls")) {
        return why + "; turn row-level security off for that table, or give this role BYPASSRLS";
    }
    why
}
