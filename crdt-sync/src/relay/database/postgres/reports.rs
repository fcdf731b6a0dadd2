//! Reports that one relay can't reach another. They pass through the database, which both still reach.
//!
//! A report is a row of `crdt_owners`, so it goes with the reporter's lease, and relays of earlier releases pass over it. Its key is
//! the secret of the unreachable relay, and then that of the reporter. That is too long for the id of a document.

use std::collections::BTreeMap;
use std::io;

use tokio_postgres::types::Type;

use super::pool::{column, value};
use super::{Postgres, writer};
use crate::relay::database::Stored;

const REPLACE: &str = "
    with ended as (delete from crdt_owners where relay = $1 and length(document) > 16 and document <> all($2))
    insert into crdt_owners select unnest($2), $1 on conflict do nothing";
const COUNT: &str = "
    select secret, (
        select count(*) from crdt_owners where document > convert_to(secret, 'UTF8') and document < convert_to(secret || '~', 'UTF8')
    ) from crdt_relays where address is not null";

/// How many relays can't reach each relay, by its secret.
pub(crate) type Reports = BTreeMap<String, usize>;

impl Postgres {
    /// Replaces this relay's reports by those about the relays with these secrets.
    pub(crate) fn report_unreachable(&self, secrets: &[String]) -> Stored<()> {
        let keys = secrets.iter().map(|secret| format!("{secret}{}", self.lease.database.secret).into_bytes());
        let values = vec![value(self.lease.id, Type::INT8), value(Vec::from_iter(keys), Type::BYTEA_ARRAY)];
        self.tables.0.query(REPLACE, values).map(drop)
    }

    /// Counts, for each relay that has an address, the relays which report that they can't reach it.
    pub(crate) fn reports(&self) -> Stored<Reports> {
        let rows = self.tables.0.query(COUNT, Vec::new())?;
        rows.iter().map(|row| Ok((column(row, 0)?, column::<i64>(row, 1)?.cast_unsigned() as usize))).collect()
    }

    /// Returns the number of documents that this relay owns under its present lease.
    pub(crate) fn owned_len(&self) -> usize {
        self.queue.read(|queue| queue.owned.len())
    }

    /// Stops all writes under this lease, and closes its documents. They are free once the next lease has begun. A
    /// relay does this when the others can't reach it, so that they take its documents over.
    pub(crate) fn give_up_lease(&self) {
        writer::fail(&self.queue, Vec::new(), &io::Error::other("the other relays can't reach this one").into());
    }
}
