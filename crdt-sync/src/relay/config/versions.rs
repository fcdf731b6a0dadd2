//! The table `[versions]`.

use crdt_core::archive::Retention;
use serde::Deserialize;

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
    pub(crate) fn mistake(&self) -> Option<&'static str> {
        if !(1..=1_000).contains(&self.count_max) || !(1..=200_000_000).contains(&self.bytes_max) {
            Some("[versions] takes a `count_max` from 1 to 1,000, and `bytes_max` from 1 to 200,000,000")
        } else if self.days_max.is_some_and(|days| days.is_nan() || days <= 0.0) {
            Some("`days_max` of [versions] must be above 0")
        } else {
            (self.erase == Audience::Readers).then_some("`erase` of [versions] must be \"writers\" or \"admins\"")
        }
    }

    /// Converts the table into the limits of a document's archive of versions.
    pub(crate) fn retention(&self) -> Retention {
        let mut keep = Retention::default();
        keep.versions_max = self.count_max;
        keep.bytes_max = self.bytes_max;
        keep.age_ms_max = self.days_max.map_or(u64::MAX, |days| (days * 86_400_000.0) as u64);
        keep
    }
}
