//! Past versions of documents.
//!
//! ```text
//! chronicle.rs   owns those of an open document, and saves one when editing pauses
//! erasure.rs     owns those of a closed one, while it takes deleted data out of the store
//! ```
//! Their only copy is that in the store. Each use reads it, and each change replaces it.

pub(super) mod chronicle;
mod erasure;

use std::time::UNIX_EPOCH;

use crdt_core::codec::DecodeLimits;
use crdt_core::{Archive, Causal, Document, Retention};
use serde::Deserialize;

use super::blocking::Blocking;
use super::store::{self, Stored, damaged_versions};
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::terms::{NodeError, ScopeId, StorageError, StorageFault};

pub(super) type State = Causal<Document>;
pub(super) type Saved = Archive<Document>;

/// Has a relay keep past versions of its documents. The [HTTP API](super::RelayApi) serves them.
///
/// The limits hold for each document. To keep them, the relay drops the oldest automatic versions. It never drops a named one.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayVersions {
    /// A version is saved once editing has paused for so long, or has gone on ten times as long, or the document closes. With 0,
    /// versions are saved only on request. Default: 60.
    pub pause_seconds: u32,
    /// The most versions, up to 1,000. Half of them may have names. Default: 100.
    pub count_max: usize,
    /// The most bytes, up to 200 MB. What versions have in common counts once. Default: 20 MB.
    pub bytes_max: usize,
    /// How long an automatic version stays once there is a newer one. Default: none.
    pub days_max: Option<f64>,
    /// Who may read them, and so see deleted data. Default: writers.
    pub read: Audience,
    /// Who may delete them, and erase data from them. Default: admins.
    pub erase: Audience,
}

/// Who may do something with a document. Each includes those after it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Audience {
    /// All who may read the document.
    Readers,
    /// All who may write it.
    Writers,
    /// Those with a token of [`admins`](super::RelayApi::admins).
    Admins,
}

impl Default for RelayVersions {
    fn default() -> Self {
        let Retention { versions_max: count_max, bytes_max, .. } = Retention::default();
        Self {
            pause_seconds: 60,
            count_max,
            bytes_max,
            days_max: None,
            read: Audience::Writers,
            erase: Audience::Admins,
        }
    }
}

impl RelayVersions {
    pub(super) fn mistake(&self) -> Option<&'static str> {
        if !(1..=1_000).contains(&self.count_max) || !(1..=200_000_000).contains(&self.bytes_max) {
            Some("[versions] takes a `count_max` from 1 to 1,000, and `bytes_max` from 1 to 200,000,000")
        } else if self.days_max.is_some_and(|days| days.is_nan() || days <= 0.0) {
            Some("`days_max` of [versions] must be above 0")
        } else {
            (self.erase == Audience::Readers).then_some("`erase` of [versions] must be \"writers\" or \"admins\"")
        }
    }

    fn retention(&self) -> Retention {
        let mut keep = Retention::default();
        (keep.versions_max, keep.bytes_max) = (self.count_max, self.bytes_max);
        keep.age_ms_max = self.days_max.map_or(u64::MAX, |days| (days * 86_400_000.0) as u64);
        keep
    }
}

/// What the versions of all documents share.
pub(super) struct Versions {
    pub(super) settings: Watch<Option<RelayVersions>>,
    /// These are not the workers of documents.
    pub(super) threads: Blocking,
    /// A document that closes holds its place, so it does not wait behind requests.
    closing: Blocking,
    scrubbing: Blocking,
}

impl Default for Versions {
    fn default() -> Self {
        Self {
            settings: Watch::default(),
            threads: Blocking::new(4),
            closing: Blocking::new(2),
            scrubbing: Blocking::new(1),
        }
    }
}

/// Why versions could not be read or changed.
#[derive(Debug)]
pub(super) enum Trouble {
    /// The relay keeps none.
    Off,
    /// The document has no edit.
    Empty,
    /// The named ones leave no room.
    Full,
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
pub(super) fn own_limits() -> DecodeLimits {
    DecodeLimits { seed: u64::from_le_bytes(random()), ..DecodeLimits::default() }
}

fn load(store: &dyn store::Archive, document: ScopeId) -> Result<Option<Saved>, Trouble> {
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

fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}
