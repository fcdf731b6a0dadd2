//! The short path for a delta with at most one entry, such as that of a keystroke: no store is made to write or read it.

use crate::codec::{Decoder, Encoder};
use crate::state::entries::Entries;
use crate::{DotSet, DotStore};

impl<S: DotStore> Entries<S> {
    /// Returns whether it has written them.
    pub(crate) fn write_single(&self, to: &mut Encoder<'_>) -> bool {
        let Entries::Few(row) = self else { return false };
        let ([(dot, entry)], start) = (row.as_slice(), to.written()) else { return false };
        #[cfg(test)]
        if !crate::short_paths::ShortPath::Write.is_open() {
            return false;
        }

        to.kind(S::KIND);
        // What it has noted of kinds and sequences is true of the general bytes, too.
        let is_written = S::encode_one(*dot, entry, to).is_some();
        if !is_written {
            to.out.truncate(start);
        }

        #[cfg(test)]
        is_written.then(|| crate::short_paths::ShortPath::Write.count());
        is_written
    }

    /// Reads them with their dots, if their spelling is canonical. Otherwise it leaves the decoder as it was.
    pub(crate) fn read_single(from: &mut Decoder<'_>) -> Option<(Self, DotSet)> {
        #[cfg(test)]
        crate::short_paths::ShortPath::Read.is_open().then_some(())?;
        let mut entries = Self::new();
        let mut dots = DotSet::with_seed(from.seed());
        let mut ahead = from.fork();
        if ahead.peek() == Some(0) {
            ahead.byte().ok()?;
        } else {
            ahead.kind().ok().filter(|kind| *kind == S::KIND)?;
            let (dot, entry) = ahead.inside(S::decode_one)?;
            entries.put(dot, entry, from.seed());
            dots.insert(dot);
            #[cfg(test)]
            crate::short_paths::ShortPath::Read.count();
        }

        *from = ahead;
        Some((entries, dots))
    }
}
