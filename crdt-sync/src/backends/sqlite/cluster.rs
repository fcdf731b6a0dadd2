//! What a store knows of its place among peers. Only a relay with peers has these tables. A backup or a rebuilt store lacks
//! them, as it may lack documents.

use super::rows::{seal, unseal};
use super::tables::{Tables, blob};
use crate::backends::log::Stored;
use crate::primitives::ScopeId;

impl Tables<'_> {
    fn is_in_cluster(&self) -> Stored<bool> {
        Ok(self.one("SELECT name FROM sqlite_schema WHERE name = 'membership'", &[])?.is_some())
    }

    /// The bytes are empty if the row is damaged.
    pub(crate) fn membership(&self) -> Stored<Option<Vec<u8>>> {
        let row = if self.is_in_cluster()? { self.one("SELECT bytes FROM membership", &[])? } else { None };
        Ok(row.map(|row| unseal(&[], &row).unwrap_or_default().to_vec()))
    }

    pub(crate) fn set_membership(&self, bytes: &[u8]) -> Stored<()> {
        self.run("CREATE TABLE IF NOT EXISTS membership (one INTEGER PRIMARY KEY, bytes BLOB)", &[])?;
        self.run("CREATE TABLE IF NOT EXISTS dropped (document BLOB PRIMARY KEY) WITHOUT ROWID", &[])?;
        self.run("REPLACE INTO membership VALUES (1, ?)", &[&seal(&[], bytes)])
    }

    /// A command has deleted a document here. Without a tombstone, it must neither be copied back, nor pass for one without a
    /// vote. With one, the relay has to tell its peers.
    pub(crate) fn note_dropped(&self, document: ScopeId) -> Stored<()> {
        if self.is_in_cluster()? {
            self.run("REPLACE INTO dropped VALUES (?)", &[&document.to_bytes()])
        } else {
            Ok(())
        }
    }

    /// Lists the documents that a command has deleted for good. The store must have a membership.
    pub(crate) fn deleted_by_command(&self) -> Stored<Vec<ScopeId>> {
        let mut found = Vec::new();
        let sql = "SELECT document FROM dropped WHERE EXISTS (SELECT 1 FROM tombstones WHERE tombstones.document = dropped.document)";
        self.query(sql, &[], &mut |row| {
            found.extend(blob(row, 0).try_into().map(ScopeId::from_bytes));
            Ok(())
        })?;
        Ok(found)
    }

    pub(crate) fn was_dropped(&self, document: ScopeId) -> Stored<bool> {
        Ok(self.is_in_cluster()?
            && self.one("SELECT document FROM dropped WHERE document = ?", &[&document.to_bytes()])?.is_some())
    }
}
