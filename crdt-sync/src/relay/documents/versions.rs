//! Past versions of documents.
//!
//! ```text
//! history.rs     owns those of an open document, and saves one when editing pauses
//! erasure.rs     owns those of a closed one, while it takes deleted data out of the store
//! ```
//! Their only copy is that in the store. Each use reads it, and each change replaces it.

mod erasure;
pub(crate) mod history;

use std::sync::Arc;

use crdt_core::archive::Archive;
use crdt_core::codec::DecodeLimits;
use crdt_core::{Causal, Document};

use super::admission::Admission;
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::primitives::{NodeError, ScopeId, StorageError, StorageFault};
use crate::relay::base::blocking::Blocking;
use crate::relay::base::budget::Budget;
use crate::relay::config::RelayVersions;
use crate::relay::database::{Backend, Stored, damaged_versions};

pub(crate) type State = Causal<Document>;
pub(crate) type Saved = Archive<Document>;

/// What the versions of all documents share.
pub(crate) struct Versions {
    pub(crate) settings: Watch<Option<RelayVersions>>,
    pub(super) budget: Budget,
    /// It keeps the warnings about documents.
    admission: Arc<Admission>,
    /// The threads for requests and automatic saves. They are not the workers of documents.
    pub(crate) threads: Blocking,
    /// The threads for the last save of a document that closes. It still holds its place among the open ones, so it
    /// must not wait behind requests.
    closing: Blocking,
    /// The thread that takes erased data out of the store's files.
    scrubbing: Blocking,
}

impl Versions {
    /// Creates the thread pools for work on versions. Versions stay off until `settings` is set.
    pub(super) fn new(admission: Arc<Admission>) -> Self {
        Self {
            settings: Watch::default(),
            budget: admission.budget.clone(),
            admission,
            threads: Blocking::new(4),
            closing: Blocking::new(2),
            scrubbing: Blocking::new(1),
        }
    }
}

/// Why versions could not be read or changed.
#[derive(Debug)]
pub(crate) enum Trouble {
    /// The relay keeps none.
    Off,
    /// The document has no edit.
    Empty,
    /// The named ones leave no room.
    Full,
    /// Other requests have the memory.
    Busy,
    /// The relay's whole memory is too small for the work.
    MemoryLimit,
    /// They are damaged, or of a newer release.
    Unreadable(StorageFault),
    Node(NodeError),
}

impl From<NodeError> for Trouble {
    fn from(error: NodeError) -> Self {
        Self::Node(error)
    }
}

impl From<StorageError> for Trouble {
    fn from(error: StorageError) -> Self {
        Self::Node(error.into())
    }
}

impl From<StorageFault> for Trouble {
    fn from(fault: StorageFault) -> Self {
        StorageError::from(fault).into()
    }
}

/// For bytes that a relay has written. Clients have chosen the keys in them, so hash tables get a random seed.
pub(crate) fn own_limits() -> DecodeLimits {
    DecodeLimits { seed: u64::from_le_bytes(random()), ..DecodeLimits::default() }
}

/// Reads and decodes the saved versions of a document. Returns `None` if it has none.
fn load(store: &dyn Backend, document: ScopeId) -> Result<Option<Saved>, Trouble> {
    let decode = |bytes: Vec<u8>| -> Stored<_> {
        Saved::decode_within(&bytes, own_limits()).map_err(|error| match error.is_newer() {
            true => StorageFault::newer("the versions of a document"),
            false => damaged_versions(document),
        })
    };
    store.versions(document).and_then(|bytes| bytes.map(decode).transpose()).map_err(|fault| match fault {
        StorageFault::Damaged(_) | StorageFault::Foreign(_) => Trouble::Unreadable(fault),
        _ => fault.into(),
    })
}
