//! The ids of the relay's stores that a backup comes from. Only backups have this table, and earlier releases ignore it.

use crdt_core::ReplicaId;

use super::file::broken;
use super::rows::{seal, unseal};
use super::tables::Tables;
use crate::backends::log::Stored;

impl Tables<'_> {
    pub(crate) fn origins(&self) -> Stored<Vec<ReplicaId>> {
        if self.one("SELECT name FROM sqlite_schema WHERE name = 'origins'", &[])?.is_none() {
            return Ok(Vec::new());
        }
        let row = self.one("SELECT bytes FROM origins", &[])?.unwrap_or_default();
        let ids = unseal(&[], &row).ok_or_else(|| broken("the id of its relay was changed"))?;
        Ok(ids.as_chunks().0.iter().copied().map(ReplicaId::from_bytes).collect())
    }

    pub(crate) fn set_origins(&self, stores: &[ReplicaId]) -> Stored<()> {
        let ids: Vec<u8> = stores.iter().flat_map(|store| store.to_bytes()).collect();
        self.run("CREATE TABLE origins (bytes BLOB)", &[])?;
        self.run("INSERT INTO origins VALUES (?)", &[&seal(&[], &ids)])
    }
}
