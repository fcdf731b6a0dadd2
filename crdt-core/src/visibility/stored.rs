//! The bytes of [`Conflict::edit`](super::Conflict::edit).
//!
//! A report carries all that is needed to write its edit again, because the state may drop the hidden entries at any time. The
//! bytes are two states, `entries` and `context`, behind the length of the first in four bytes, little-endian.
//!
//! | report of | `entries` holds | `context` holds |
//! |---|---|---|
//! | a hidden edit | the hidden entries | the entries that were removed around them |
//! | a removal that has lost | nothing | the entry that has won |
//! | a whole field | the entries to copy; it has also seen the dots to remove | one entry that names the field |
//!
//! `context` has also seen a dot of the remover, if that is known.
//!
//! For example, if Ann types ", green" in the card "Tea" while Bob removes it, `entries` holds ", green". `context` holds the
//! card's insertion and "Tea", and has seen a dot of Bob's edit.

use alloc::vec::Vec;

use crate::Causal;
use crate::clock::dot::Dot;
use crate::state::store::DotStore;

/// The decoded edit of a report. The table of the module gives the meaning of its fields.
pub(super) struct StoredEdit<S: DotStore> {
    pub(super) entries: Causal<S>,
    pub(super) context: Causal<S>,
}

impl<S: DotStore> StoredEdit<S> {
    /// Encodes the two states of a report's edit, behind the length of the first.
    pub(super) fn encode(entries: &Causal<S>, context: &Causal<S>) -> Vec<u8> {
        let entries = entries.encode();
        [&(entries.len() as u32).to_le_bytes()[..], &entries, &context.encode()].concat()
    }

    /// Decodes what `encode` wrote. Returns `None` if the bytes are damaged, or of another type.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (len, states) = bytes.split_first_chunk()?;
        let (entries, context) = states.split_at_checked(u32::from_le_bytes(*len) as usize)?;
        Some(Self { entries: Causal::decode(entries).ok()?, context: Causal::decode(context).ok()? })
    }

    /// Returns whether this edit replaces a whole field. Only then has `entries` seen dots that it does not hold.
    pub(super) fn is_replacement(&self) -> bool {
        self.entries.seen != self.entries.live()
    }

    /// Returns whether this edit is a removal that has lost. A removal writes no entries.
    pub(super) fn is_lost_removal(&self) -> bool {
        self.entries.seen.is_empty()
    }

    /// Returns the dot of the remover, if the report knew it. It is the dot that `context` has seen and does not hold.
    pub(super) fn remover(&self) -> Option<Dot> {
        self.context.seen.difference(&self.context.live()).iter().next()
    }
}
