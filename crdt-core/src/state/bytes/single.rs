//! The short path for a delta with at most one entry, such as that of a keystroke: no store is made to write or read it.
//!
//! The general path puts the entries into a store and encodes that. Both paths give the same bytes. To check that,
//! tests can turn this one off and count its uses, through `ShortPath`.

use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::{Decoder, Encoder};
use crate::state::entries::Entries;
use crate::state::store::DotStore;

impl<S: DotStore> Entries<S> {
    /// Writes the entries if there is exactly one, and its store has the short path. Otherwise writes nothing, and
    /// returns false.
    pub(crate) fn write_single(&self, to: &mut Encoder<'_>) -> bool {
        let Entries::Few(row) = self else { return false };
        let ([(dot, entry)], start) = (row.as_slice(), to.written()) else { return false };
        #[cfg(test)]
        if !crate::short_paths::ShortPath::Write.is_open() {
            return false;
        }

        to.kind(S::KIND);
        // If the store declines, its bytes are taken back. The encoder may also have noted the version of the format
        // that these kinds need, and that a text or a list was written. That can stay, as the general path writes the
        // same entry.
        let is_written = S::encode_one(*dot, entry, to).is_some();
        if !is_written {
            to.out.truncate(start);
        }

        #[cfg(test)]
        is_written.then(|| crate::short_paths::ShortPath::Write.count());
        is_written
    }

    /// Decodes no entry or one, and returns the entries with the set of their dots. Returns `None`, and leaves the
    /// decoder as it was, if the bytes need the general path or are not canonical.
    pub(crate) fn read_single(from: &mut Decoder<'_>) -> Option<(Self, DotSet)> {
        let mut entries = Self::new();
        let mut dots = DotSet::with_seed(from.seed());

        // A single 0 stands for no entries.
        if from.peek() == Some(0) {
            from.byte().ok()?;
        } else {
            let (dot, entry) = read_entry::<S>(from)?;
            entries.put(dot, entry, from.seed());
            dots.insert(dot);
        }
        Some((entries, dots))
    }
}

/// Reads an outermost store with one entry. Returns `None`, and leaves the decoder as it was, if the bytes need the
/// general path or are not canonical.
#[inline]
pub(super) fn read_entry<S: DotStore>(from: &mut Decoder<'_>) -> Option<(Dot, S::Entry)> {
    #[cfg(test)]
    crate::short_paths::ShortPath::Read.is_open().then_some(())?;

    // Read from a copy of the decoder, which replaces `from` only on success.
    let mut ahead = from.fork();
    ahead.kind().ok().filter(|kind| *kind == S::KIND)?;

    // `inside` counts one level against the limit of nesting, as the general path does.
    ahead.is_single = true;
    let entry = ahead.checking(true, |ahead| ahead.inside(S::decode_one))?;
    ahead.is_single = false;

    #[cfg(test)]
    crate::short_paths::ShortPath::Read.count();
    *from = ahead;
    Some(entry)
}
