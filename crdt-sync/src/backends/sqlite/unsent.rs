//! The documents with edits that the relay's engine may lack.
//!
//! A store has the table of their marks once an engine has had all edits of some document. Until then, every document counts
//! as marked. So nothing stays behind in a store that an earlier release, a restore or a relay without an engine has filled.

use super::tables::{Tables, blob};
use crate::backends::log::Stored;
use crate::primitives::ScopeId;

impl Tables<'_> {
    fn keeps_unsent(&self) -> Stored<bool> {
        Ok(self.one("SELECT name FROM sqlite_schema WHERE name = 'unsent'", &[])?.is_some())
    }

    pub(super) fn mark_unsent(&self, document: ScopeId) -> Stored<()> {
        if self.keeps_unsent()? {
            self.run("INSERT OR IGNORE INTO unsent VALUES (?)", &[&document.to_bytes()])?;
        }
        Ok(())
    }

    pub(super) fn is_unsent(&self, document: ScopeId) -> Stored<bool> {
        Ok(!self.keeps_unsent()?
            || self.one("SELECT document FROM unsent WHERE document = ?", &[&document.to_bytes()])?.is_some())
    }

    pub(super) fn unmark_unsent(&self, document: ScopeId) -> Stored<()> {
        if !self.keeps_unsent()? {
            self.run("CREATE TABLE unsent (document BLOB PRIMARY KEY) WITHOUT ROWID", &[])?;
            self.run("INSERT OR IGNORE INTO unsent SELECT document FROM heads", &[])?;
        }
        self.run("DELETE FROM unsent WHERE document = ?", &[&document.to_bytes()])
    }

    /// Lists the marked documents that are still stored. A deletion leaves the mark, as an earlier release knows of none.
    pub(super) fn unsent(&self) -> Stored<Vec<ScopeId>> {
        let sql = if self.keeps_unsent()? {
            "SELECT document FROM unsent WHERE EXISTS (SELECT 1 FROM heads WHERE heads.document = unsent.document)"
        } else {
            "SELECT document FROM heads"
        };

        let mut found = Vec::new();
        self.query(sql, &[], &mut |row| {
            found.extend(blob(row, 0).try_into().map(ScopeId::from_bytes));
            Ok(())
        })?;
        Ok(found)
    }
}
