//! The bytes of rows. SQLite has no checksums, so each value carries one, which also covers its key.
//!
//! ```text
//! sealed := bytes · XXH3-64 of them, seeded with the XXH3-64 of the key
//! chunk  := (length · number · entry, sealed with document and number)*          a row of the journal has one entry
//! label  := document · number, sealed with the place in the journal
//! ```
//! All integers have 8 bytes, the lowest first.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::backends::log::Trust;
use crate::backends::log::content::PIECE_BYTES;
use crate::primitives::ScopeId;

fn sum(key: &[u8], bytes: &[u8]) -> [u8; 8] {
    xxh3_64_with_seed(bytes, xxh3_64(key)).to_le_bytes()
}

pub(crate) fn seal(key: &[u8], bytes: &[u8]) -> Vec<u8> {
    [bytes, &sum(key, bytes)].concat()
}

pub(crate) fn unseal<'b>(key: &[u8], sealed: &'b [u8]) -> Option<&'b [u8]> {
    sealed.split_last_chunk().filter(|(bytes, written)| sum(key, bytes) == **written).map(|(bytes, _)| bytes)
}

fn take_number(from: &mut &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(from.split_off(..8)?.try_into().ok()?))
}

pub(crate) fn key(document: ScopeId, number: u64) -> Vec<u8> {
    [&document.to_bytes()[..], &number.to_le_bytes()].concat()
}

pub(super) fn label(place: u64, document: ScopeId, number: u64) -> Vec<u8> {
    seal(&place.to_le_bytes(), &key(document, number))
}

pub(super) fn read_label(place: u64, label: &[u8]) -> Option<(ScopeId, u64)> {
    let (document, mut number) = unseal(&place.to_le_bytes(), label)?.split_first_chunk()?;
    Some((ScopeId::from_bytes(*document), take_number(&mut number)?))
}

/// A chunk of one entry. Chunks are joined by putting one after the other.
pub(super) fn chunk(document: ScopeId, number: u64, entry: &[u8]) -> Vec<u8> {
    [&(entry.len() as u64).to_le_bytes(), &number.to_le_bytes(), entry, &sum(&key(document, number), entry)].concat()
}

/// The intact entries of a chunk.
pub(super) fn read_chunk(document: ScopeId, mut chunk: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    std::iter::from_fn(move || {
        let intact = move |at: usize| first_entry(document, chunk.get(at..)?);
        // After damage, the next entry is mostly where the length says. If that is what was hit, it has to be searched for.
        let said = usize::try_from(take_number(&mut { chunk })?.saturating_add(24)).unwrap_or(usize::MAX);
        let (number, entry, rest) =
            [0, said].into_iter().chain(1..chunk.len().min(2 * PIECE_BYTES)).find_map(intact)?;
        chunk = rest;
        Some((number, entry))
    })
}

/// Its number, its bytes, and what follows it.
fn first_entry(document: ScopeId, mut chunk: &[u8]) -> Option<(u64, &[u8], &[u8])> {
    let length = usize::try_from(take_number(&mut chunk)?.checked_add(8)?).ok()?;
    let number = take_number(&mut chunk)?;
    Some((number, unseal(&key(document, number), chunk.split_off(..length)?)?, chunk))
}

/// A row of integers, in this order.
macro_rules! numbers {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $field:ident,)+ }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Default)]
        pub(crate) struct $name {
            $($(#[$doc])* pub(crate) $field: u64,)+
        }

        impl $name {
            pub(super) fn encode(&self, key: &[u8]) -> Vec<u8> {
                seal(key, [$(self.$field.to_le_bytes()),+].as_flattened())
            }

            pub(super) fn decode(key: &[u8], sealed: &[u8]) -> Option<Self> {
                let mut bytes = unseal(key, sealed)?;
                Some(Self { $($field: take_number(&mut bytes)?,)+ })
            }
        }
    };
}

numbers! {
    /// What is known of a document without its entries.
    Head {
        /// The chunks have the entries from `first` to before `next`. Later ones are in the journal.
        first,
        next,
        /// The size of the chunks.
        bytes,
        /// When they last changed, in milliseconds since 1970.
        changed,
        /// The epoch in which its replica was last opened.
        epoch,
        /// The marker of the opening that has locked it; 0 for none.
        holder,
    }
}

numbers! {
    /// The versions of a document are in the pieces from `first` to before `next`.
    VersionsHead {
        first,
        next,
    }
}

numbers! {
    /// The one row about the whole store.
    State {
        /// Drawn for each opening by a relay.
        marker,
        /// The flushes of relays.
        commits,
        /// A new epoch begins whenever the store may have been put back. Documents hear of it when they are opened, which may be
        /// many restarts later.
        epoch,
        /// Documents of earlier epochs than this were copied. It is always below `epoch`.
        copied_before,
        /// How many commits the store lacked then.
        commits_missing,
        /// The journal has the places after `swept`, up to `last`. No place is used twice.
        swept,
        last,
        /// When the last one was written.
        changed,
        documents,
    }
}

impl State {
    pub(super) fn new() -> Self {
        Self { epoch: 2, copied_before: 1, ..Self::default() }
    }

    /// Records a verdict on whether the store is an older copy, for all documents at once. Each document keeps the
    /// epoch in which it was last opened, and `trust` compares that with this row.
    ///
    /// `Doubted` begins a new epoch, and `Copied` begins two. From epoch 2, it leads to `copied_before` 3 and `epoch`
    /// 4. All documents are then below 3, and count as copied. Epoch 3 stays free for a document that is added later
    /// and is only doubted.
    pub(super) fn judge(&mut self, trust: Trust) {
        if let Trust::Copied { commits_missing } = trust {
            self.epoch += 1;
            self.copied_before = self.epoch;
            self.commits_missing = commits_missing;
        }
        self.epoch += u64::from(trust != Trust::Newest);
    }

    pub(crate) fn trust(&self, epoch: u64) -> Trust {
        match epoch {
            0 => Trust::COPIED,
            _ if epoch < self.copied_before => Trust::Copied { commits_missing: self.commits_missing },
            _ if epoch < self.epoch => Trust::Doubted,
            _ => Trust::Newest,
        }
    }

    /// The epoch for a document that comes with a verdict of its own.
    pub(super) fn epoch_for(&self, trust: Trust) -> u64 {
        match trust {
            Trust::Newest => self.epoch,
            Trust::Doubted => self.copied_before,
            Trust::Copied { .. } => 0,
        }
    }
}
