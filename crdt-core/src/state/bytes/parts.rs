//! Encodes deltas as a part of a larger message, which has its own table of ids and names the dots that the delta
//! creates.
//!
//! Entries are encoded as the store that holds them. A delta with at most one takes the short path in
//! [`single`](super::single), which gives the same bytes. The bytes of an earlier release are read by [`flagged`].

use alloc::boxed::Box;

use super::flagged;
use super::{read_root, write_root};
use crate::Delta;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder};
use crate::state::entries::Entries;
use crate::state::indexed::Indexed;
use crate::state::store::DotStore;

impl<S: DotStore> Delta<S> {
    /// Writes the delta without the dots it creates ([`own`](Self::own)), for a message that names these dots itself.
    /// An insert takes its key and three or four bytes.
    ///
    /// Read it with [`read_from`](Self::read_from).
    pub fn write_to(&self, to: &mut Encoder<'_>) {
        to.few_dots(&self.retired);
        match first_of(&self.own) {
            Some(first) => to.starting_at(first, |to| self.entries.write(to, self.own.seed())),
            None => self.entries.write(to, self.own.seed()),
        }
    }

    /// Writes only the entries. Dots without an entry and retired dots are lost. So use this only for a delta that only
    /// adds, such as one from [`Causal::restrict`](crate::Causal::restrict).
    ///
    /// Read it with [`read_entries_from`](Self::read_entries_from).
    pub fn write_entries_to(&self, to: &mut Encoder<'_>) {
        self.entries.write(to, self.own.seed());
    }

    /// Reads a delta that [`write_to`](Self::write_to) wrote. `own` are the dots that the delta creates.
    ///
    /// # Errors
    /// If the bytes are damaged or not canonical, if an entry's dot is not in `own`, or if the delta retires a dot of
    /// `own`.
    pub fn read_from(own: DotSet, from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        let retired = from.few_dots()?;
        if !own.is_disjoint(&retired) {
            return Err(from.error(DecodeErrorKind::NotCanonical));
        }
        let (entries, live) = match first_of(&own) {
            Some(first) if own.len() > 1 => from.starting_at(first, Entries::read_many)?,
            Some(first) => from.starting_at(first, Entries::read_part)?,
            None => Entries::read_part(from)?,
        };
        if !live.is_subset(&own) {
            return Err(from.error(DecodeErrorKind::NotSeen));
        }
        Ok(Self { entries, own, retired })
    }

    /// Reads a delta that [`write_entries_to`](Self::write_entries_to) wrote.
    ///
    /// # Errors
    /// If the bytes are damaged or not canonical.
    pub fn read_entries_from(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        let (entries, own) = Entries::read_part(from)?;
        Ok(Self { entries, own, retired: DotSet::new() })
    }
}

/// Returns the first dot that a delta creates. The dots of its entries are written relative to that.
fn first_of(own: &DotSet) -> Option<Dot> {
    own.only_run().or_else(|| own.runs().next()).and_then(|(replica, first, _)| Dot::new(replica, first))
}

impl<S: DotStore> Entries<S> {
    /// Writes the entries as the store that holds them. If they are kept as a plain list, as a few are, it builds a
    /// temporary store for that, whose hash tables are keyed by `seed`.
    pub(crate) fn write(&self, to: &mut Encoder<'_>, seed: u64) {
        if self.write_single(to) {
            return;
        }
        match self {
            // A single 0 stands for an empty store.
            Entries::Few(row) if row.is_empty() => to.byte(0),
            Entries::Few(row) => {
                let mut store = S::with_seed(seed);
                store.reserve(row.len());
                for (dot, entry) in row {
                    store.graft(*dot, entry.clone());
                }
                write_root(&store, to);
            }
            Entries::Many(held) => write_root(&held.store, to),
        }
    }

    /// Reads the entries of a whole buffer, and returns them with their dots.
    pub(crate) fn read(from: &mut Decoder<'_>) -> Result<(Self, DotSet), DecodeError> {
        Self::read_single(from).map_or_else(|| Self::from_store(read_root(from)?, from), Ok)
    }

    /// Reads entries inside a larger message, and returns them with their dots. Accepts only the canonical encoding,
    /// and that of an earlier release.
    fn read_part(from: &mut Decoder<'_>) -> Result<(Self, DotSet), DecodeError> {
        Self::read_single(from).map_or_else(|| Self::read_many(from), Ok)
    }

    /// Like [`read_part`](Self::read_part), without trying the short path for one entry. If the bytes are not
    /// canonical, it reads them again in the [`flagged`] encoding.
    fn read_many(from: &mut Decoder<'_>) -> Result<(Self, DotSet), DecodeError> {
        // So few bytes cannot be in the flagged encoding.
        if from.remaining() < flagged::BYTES_MIN {
            return Self::read_canonical(from);
        }
        let start = from.fork();
        Self::read_canonical(from).or_else(|error| {
            *from = start;
            Self::from_store(flagged::root(from).ok_or(error)?, from)
        })
    }

    /// Reads entries with their dots, and checks that their encoding is canonical.
    fn read_canonical(from: &mut Decoder<'_>) -> Result<(Self, DotSet), DecodeError> {
        Self::from_store(from.checking(true, read_root)?, from)
    }

    /// Converts a store that was just read into entries, and returns them with their dots. Fails if it has a dot twice.
    pub(super) fn from_store(store: S, from: &Decoder<'_>) -> Result<(Self, DotSet), DecodeError> {
        let mut dot_count = 0;
        let mut last_run = None;
        store.visit(&mut |dots, place| (dot_count, last_run) = (dot_count + dots.len(), Some((dots.first(), place))));

        // Most deltas have one entry. An index would cost them more than the entry.
        if dot_count < 2 {
            let mut entries = Self::new();
            let mut dots = DotSet::with_seed(from.seed());
            if let Some((dot, place)) = last_run {
                entries.put(dot, store.entry(dot, &place), from.seed());
                dots.insert(dot);
            }
            return Ok((entries, dots));
        }

        // Building the index from dots to entries finds any dot that occurs twice.
        let held = Indexed::of(store, from.seed()).map_err(|_| from.error(DecodeErrorKind::DotTwice))?;
        let dots = held.live.to_dot_set();
        Ok((Entries::Many(Box::new(held)), dots))
    }
}
