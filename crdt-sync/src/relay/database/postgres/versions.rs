//! The saved versions of each document, as bytes. They are written beside the flushes, so no edit waits for them.
//!
//! The table `crdt_versions` has the bytes, sealed with a checksum. `crdt_versioned` lists the documents that have
//! versions, so that a lost row shows as damage. Both are created by the first write. Only a document's owner may write
//! them.

use tokio_postgres::types::Type;

use super::lease::Unwritten;
use super::pool::{column, value};
use super::tables::{Tables, bytes, id};
use super::{Postgres, writer};
use crate::primitives::{ScopeId, StorageFault};
use crate::relay::database::sqlite::rows::{seal, unseal};
use crate::relay::database::{Backend as _, Stored, damaged_versions};

/// Relays take turns, as for the other tables. Those of an earlier release work as they are, if this role may not update them.
const SET_UP: &str = concat!(
    "do $set_up$ begin
    if to_regclass('crdt_versioned') is not null then return; end if;
    perform pg_advisory_xact_lock(hashtext('crdt_store'));
    if exists (select from pg_tables where tablename = 'crdt_versioned' and schemaname = current_schema()) then return; end if;\n",
    include_str!("versions.sql"),
    "exception when insufficient_privilege then
    if to_regclass('crdt_versions') is null then raise; end if;
    end $set_up$"
);

/// The same fence as in `crdt_flush`: while the lease is locked, nobody can take the document over.
const WRITE: &str = "
    with lease as (select id from crdt_relays where id = $1 and crdt_epoch() = $2 for key share)
    insert into crdt_versions select document, $4 from crdt_owners join lease on relay = id where document = $3
    on conflict (document) do update set bytes = excluded.bytes returning true";

const TABLES: &str = "select to_regclass('crdt_versions') is not null, to_regclass('crdt_versioned') is not null";
const SIZE: &str = "
    select (select length(bytes) from crdt_versions where document = $1), exists (select from crdt_versioned where document = $1)";

impl Tables {
    /// Reads the encoded versions of a document. Returns `None` if it has none, and fails if they are lost or damaged.
    pub(crate) fn versions(&self, document: ScopeId) -> Stored<Option<Vec<u8>>> {
        // Both tables are missing until a version is saved, and an earlier release made only `crdt_versions`.
        let tables = self.0.one(TABLES, Vec::new())?;
        let sql = match (column(&tables, 0)?, column(&tables, 1)?) {
            (false, false) => return Ok(None),
            (true, false) => "select (select length(bytes) from crdt_versions where document = $1), false",
            (_, true) => SIZE,
        };

        // The row has the size of the versions, if they are there, and whether the document is listed as having some.
        let row = self.0.one(sql, vec![id(document)])?;
        let Some(size) = column::<Option<i32>>(&row, 0)? else {
            return if column(&row, 1)? { Err(damaged_versions(document)) } else { Ok(None) };
        };

        // The size was read first, to allow enough time for the bytes.
        let pool = self.0.for_bytes(size.unsigned_abs().into());
        let rows = pool.query("select bytes from crdt_versions where document = $1", vec![id(document)])?;
        let Some(row) = rows.first() else { return Ok(None) };
        let versions = unseal(&document.to_bytes(), column(row, 0)?).filter(|versions| !versions.is_empty());
        Ok(Some(versions.ok_or_else(|| damaged_versions(document))?.to_vec()))
    }
}

impl Postgres {
    /// Replaces the versions of a document. Fails with `InUse` unless this relay owns it under a valid lease.
    pub(super) fn write_versions(&self, document: ScopeId, versions: &[u8]) -> Stored<()> {
        if self.has_failed() {
            return Err(StorageFault::Poisoned);
        }

        let pool = self.tables.0.for_bytes(versions.len() as u64);
        pool.query(SET_UP, Vec::new())?;
        let [lease, epoch] = [self.lease.id, self.lease.epoch].map(|number| value(number, Type::INT8));
        let values = vec![lease, epoch, id(document), bytes(seal(&document.to_bytes(), versions))];
        let written = self.lease.write(&pool, WRITE, values).map_err(|unwritten| match unwritten {
            Unwritten::Refused(fault) => fault,
            // The write may have taken effect, so the document has to be read again.
            Unwritten::Settled(fault) => {
                writer::reopen(&self.queue, [document].into(), &fault);
                fault
            }

            // The write could still take effect, even after a later erasure. Only giving up the lease rules that out.
            Unwritten::InDoubt(fault) => {
                writer::fail(&self.queue, Vec::new(), &fault);
                fault
            }
        });

        // `WRITE` returns no row if the lease has ended, or if the document is not owned under it.
        if written?.is_empty() { Err(StorageFault::InUse) } else { Ok(()) }
    }
}
