//! The marker and the memo together, for a store of many documents.

use std::io;
use std::path::Path;

use super::{Marker, Memo, Written, held_against_memo};
use crate::persistence::Loaded;
use crate::primitives::StorageFault;

/// The marker and the memo of a file. They tell whether it was copied or put back.
pub(crate) struct Witness {
    marker: Marker,
    memo: Option<Memo>,
    /// The clocks when they were last compared.
    clocks: Written,
}

impl Witness {
    pub(crate) fn of(store: &Path) -> Result<Self, StorageFault> {
        Ok(Self { marker: Marker::open(Marker::path_of(store))?, memo: Memo::of(store), clocks: Written::now(0, 0) })
    }

    /// Returns how many commits the store had, by its marker.
    pub(crate) fn commits_of(store: &Path) -> Result<u64, StorageFault> {
        Ok(Marker::look(Marker::path_of(store))?.commits())
    }

    /// Compares the marker and the count of commits inside a store with the marker file and the memo. In the result,
    /// only `marker`, `is_newest` and `commits_missing` are set: they say whether the store may be an older copy.
    pub(crate) fn judge(&self, marker: u64, commits: u64) -> Loaded {
        let by_marker = Loaded {
            marker: self.marker.number(commits, Some(marker)),
            is_newest: !self.marker.restarted(),
            commits_missing: self.marker.commits_missing(commits),
            ..Loaded::default()
        };
        held_against_memo(by_marker, &self.marker, self.memo.as_ref(), commits)
    }

    /// Whether the wall clock has jumped since this last said so, as when a virtual machine is put back with its memory.
    pub(crate) fn has_clock_jumped(&mut self) -> bool {
        let has_jumped = self.clocks.has_clock_jumped();
        if has_jumped {
            self.clocks = Written::now(0, 0);
        }
        has_jumped
    }

    /// Writes a new marker to the marker file. Call this before the commit that writes it into the store.
    pub(crate) fn will_be(&mut self, marker: u64, commits: u64) -> io::Result<()> {
        self.marker.will_be(marker, commits)
    }

    /// Records a commit in the marker file and the memo. Call this after the commit, and before anybody hears of it.
    pub(crate) fn committed(&mut self, marker: u64, commits: u64) -> io::Result<()> {
        self.marker.committed(commits)?;
        if let Some(memo) = &self.memo {
            // With the old clocks, so that a jump that nobody has asked about still shows after a restart.
            let mut written = self.clocks;
            written.marker = marker;
            written.commits = commits;
            memo.write(written);
        }
        Ok(())
    }
}
