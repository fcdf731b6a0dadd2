//! The documents with edits that the relay's engine may lack. A store has this table from its first mark on.

use super::tables::{Tables, blob};
use crate::stores::log::Stored;
use crate::types::ScopeId;

impl Tables<'_> {
    fn keeps_unsent(&self) -> Stored<bool> {
        Ok(self.one("SELECT name FROM sqlite_schema WHERE name = 'unsent'", &[])?.is_some())
    }

    pub(crate) fn mark_unsent(&self, document: ScopeId) -> Stored<()> {
        self.run("CREATE TABLE IF NOT EXISTS unsent (document BLOB PRIMARY KEY) WITHOUT ROWID", &[])?;
        self.run("INSERT OR IGNORE INTO unsent VALUES (?)", &[&document.to_bytes()])
    }

    pub(super) fn is_unsent(&self, document: ScopeId) -> Stored<bool> {
        Ok(self.keeps_unsent()?
            && self.one("SELECT document FROM unsent WHERE document = ?", &[&document.to_bytes()])?.is_some())
    }

    pub(super) fn unmark_unsent(&self, document: ScopeId) -> Stored<()> {
        self.run("DELETE FROM unsent WHERE document = ?", &[&document.to_bytes()])
    }

    /// Lists the marked documents that are still stored. A deletion leaves the mark, as an earlier release knows of none.
    pub(crate) fn unsent(&self) -> Stored<Vec<ScopeId>> {
        let mut found = Vec::new();
        if self.keeps_unsent()? {
            let sql =
                "SELECT document FROM unsent WHERE EXISTS (SELECT 1 FROM heads WHERE heads.document = unsent.document)";
            self.query(sql, &[], &mut |row| {
                found.extend(blob(row, 0).try_into().map(ScopeId::from_bytes));
                Ok(())
            })?;
        }
        Ok(found)
    }
}
