//! Reads and writes a document one entry at a time, so that it need not fit in memory.
//!
//! Older entries lie in the chunks that the document's head names, and the newest in the journal.

use super::{Tables, Tails};
use crate::backends::log::{Each, Stored, Trust};
use crate::primitives::ScopeId;

impl Tails {
    /// Returns a copy of this index of the journal with the rows of one document only. A reader can then release the
    /// lock on the index without cloning all of it.
    pub(crate) fn only(&self, document: ScopeId) -> Self {
        Self { rows: [(document, self.of(document).to_vec())].into(), bytes: 0 }
    }
}

impl Tables<'_> {
    /// Passes all entries of a document to `each`, in order. Fails if the document is missing, or an entry is lost or
    /// damaged.
    pub(crate) fn scan(&self, document: ScopeId, tails: &Tails, each: Each<'_>) -> Stored<()> {
        let head = self.head(document)?.ok_or_else(|| {
            std::io::Error::new(std::io::ErrorKind::NotFound, format!("it has no document {document}"))
        })?;
        let tail = tails.of(document);
        self.entries(document, tail, self.numbers(&head, tail), each)
    }

    /// Adds a document with the entries that `scan` yields from another store. It is marked as copied, so its replica
    /// takes a fresh id. The outer error is a failed write. The inner one is that of `scan`, and leaves no document.
    pub(crate) fn create_from(
        &mut self,
        document: ScopeId,
        scan: impl FnOnce(Each<'_>) -> Stored<()>,
    ) -> Stored<Stored<()>> {
        let mut head = self.create(document, &[], Trust::COPIED)?;

        // An error of the write is kept aside, so that it can't be taken for one of `scan`.
        let mut written = Ok(());
        let read = scan(&mut |_, entry| {
            if written.is_ok() {
                let next = head.next;
                // This writes the entry to a chunk and counts it in `head`. Nobody sees it until the head is stored.
                written = self.stage(document, &mut head, next, &[entry.to_vec()]);
            }
            Ok(())
        });
        written?;
        if read.is_ok() { self.set_head(document, &head) } else { self.erase(document) }.map(|()| read)
    }
}
