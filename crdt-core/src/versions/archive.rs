//! Keeps versions of a state.
//!
//! Versions share their entries in one pool. Each version is only a summary of the dots that it had seen and held, from
//! which it is rebuilt when it is viewed.

use core::fmt;

use alloc::string::String;
use alloc::vec::Vec;

use crate::clock::dot_set::DotSet;
use crate::collections::nested::Nested as _;
use crate::state::causal::Summary;
use crate::state::store::DotStore;
use crate::{Causal, Delta, Merge as _};

/// Saved versions of one state. It holds each entry once, however many versions have it.
///
/// A state forgets what was removed, so only saved versions can be shown again. An archive has one owner, and is not merged with
/// others. To keep it, store the result of [`encode`](Self::encode).
///
/// ```
/// use crdt_core::archive::{Archive, Retention};
/// use crdt_core::{Causal, ReplicaId, Text, Writer};
///
/// let (mut letter, mut me) = (Causal::<Text>::new(), Writer::new(ReplicaId::from_u128(1)));
/// let (mut archive, keep) = (Archive::new(), Retention::default());
/// let _ = letter.edit(&mut me, |text| text.push("Dear Ada"));
/// let sent = archive.save(&letter, Some("Sent"), 1_700_000_000_000, keep).unwrap();
/// let _ = letter.edit(&mut me, |text| text.splice(0..4, "Hi"));
///
/// let old = archive.view(sent).unwrap();
/// assert_eq!(old.changes_to(&letter)[0].splices[0].text, "Hi");
/// let (_delta, _skipped) = letter.edit(&mut me, |text| old.restore_into(text));
/// assert_eq!(letter.to_string(), "Dear Ada");
/// ```
///
/// **Cost.** A version takes its new entries and two sets of dots. Viewing takes time in the size of the version. Saving,
/// removing and erasing take time in the size of the archive.
#[derive(Clone)]
pub struct Archive<S: DotStore> {
    /// The oldest first. A new pool begins only if a dot has come to name another entry.
    pub(super) pools: Vec<Pool<S>>,
    pub(super) last_id: u64,
}

/// Consecutive versions in which each dot names the same entry.
#[derive(Clone)]
pub(super) struct Pool<S: DotStore> {
    /// The entries of these versions. It has seen no other dots.
    pub(super) entries: Causal<S>,
    pub(super) versions: Vec<Version>,
}

/// A version in an [`Archive`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Version {
    /// Its number in the archive. Later versions have higher ones, and none is used again.
    pub id: u64,
    /// Its name. A version without one is *automatic*: it may be dropped to keep a [`Retention`].
    pub name: Option<String>,
    /// When it was saved, in the caller's milliseconds.
    pub time_ms: u64,
    /// The edits that it had seen, and the entries that it holds.
    pub summary: Summary,
}

/// Limits of an [`Archive`]. To keep them, it drops its oldest automatic versions. It never drops a named one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Retention {
    /// The most versions. The default is 100.
    pub versions_max: usize,
    /// The age at which an automatic version goes. By default there is none.
    pub age_ms_max: u64,
    /// The most bytes of the encoded archive. The default is 20 MB.
    pub bytes_max: usize,
}

impl Default for Retention {
    fn default() -> Self {
        Self { versions_max: 100, age_ms_max: u64::MAX, bytes_max: 20_000_000 }
    }
}

/// A new version and the named ones exceed the [`Retention`]. Nothing has changed: remove a version, or raise the limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ArchiveFull;

impl fmt::Display for ArchiveFull {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("this version and the named ones exceed the limits of the archive: remove one, or raise the limits")
    }
}

impl core::error::Error for ArchiveFull {}

impl<S: DotStore> Archive<S> {
    /// Makes an archive without versions.
    #[must_use]
    pub fn new() -> Self {
        Self { pools: Vec::new(), last_id: 0 }
    }

    /// Iterates over the versions, the oldest first.
    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.pools.iter().through(|pool| &pool.versions)
    }

    /// Saves a version, and returns its id. If it has no name and equals the newest version, that one's id is returned instead.
    ///
    /// # Errors
    /// If it does not fit, even without all other automatic versions.
    pub fn save(
        &mut self,
        state: &Causal<S>,
        name: Option<&str>,
        now_ms: u64,
        keep: Retention,
    ) -> Result<u64, ArchiveFull> {
        let mut next = self.clone();
        next.expire(now_ms, keep);
        let id = next.add(state, name, now_ms).ok_or(ArchiveFull)?;
        if next.encode().len() > keep.bytes_max {
            // Otherwise, a save that can't succeed would encode the archive once for each version.
            let mut least = next.clone();
            least.retain(&|version| version.name.is_some() || version.id == id);
            if least.encode().len() > keep.bytes_max {
                return Err(ArchiveFull);
            }
        }

        while next.versions().count() > keep.versions_max || next.encode().len() > keep.bytes_max {
            let oldest = next.versions().find(|version| version.name.is_none() && version.id != id);
            next.remove(oldest.ok_or(ArchiveFull)?.id);
        }

        *self = next;
        Ok(id)
    }

    /// Returns the state as it was. It is also a fork: edit it with a writer of a fresh id, and merge it back if you like.
    #[must_use]
    pub fn view(&self, id: u64) -> Option<Causal<S>> {
        self.pools.iter().find_map(|Pool { entries, versions }| {
            let Summary { seen, live } = &versions.iter().find(|version| version.id == id)?.summary;
            let mut state = Causal::<S>::with_seed(entries.held.live.seed());
            state.merge(Delta { own: seen.clone(), ..entries.restrict(live) });
            Some(state)
        })
    }

    /// Removes a version, with the entries that no other one has. Returns whether it was there.
    pub fn remove(&mut self, id: u64) -> bool {
        self.retain(&|version| version.id != id)
    }

    /// Removes all versions. Their ids are not used again. Returns whether there were any.
    pub fn clear(&mut self) -> bool {
        self.retain(&|_| false)
    }

    /// Removes the automatic versions that are too old, as [`save`](Self::save) does. Returns whether there were any.
    pub fn expire(&mut self, now_ms: u64, keep: Retention) -> bool {
        self.retain(&|version| version.name.is_some() || now_ms.saturating_sub(version.time_ms) <= keep.age_ms_max)
    }

    /// Adds a version without checking any limit, and returns its id. An unnamed version that equals the newest one is
    /// not added, and gets that one's id. Returns `None` if the ids are used up.
    fn add(&mut self, state: &Causal<S>, name: Option<&str>, time_ms: u64) -> Option<u64> {
        // A pool has one entry for each dot. So start a new one if the state has another entry under one of its dots,
        // which happens when edits were reissued.
        if self.pools.last().is_none_or(|pool| !pool.entries.clashes_with(state).is_empty()) {
            self.pools.push(Pool { entries: Causal::with_seed(state.held.live.seed()), versions: Vec::new() });
        }

        let Pool { entries, versions } = self.pools.last_mut()?;
        let summary = state.summary();
        if let Some(newest) = versions.last().filter(|newest| name.is_none() && newest.summary == summary) {
            return Some(newest.id);
        }

        // Copy only the entries that the pool lacks.
        entries.merge(state.restrict(&summary.live.difference(entries.seen())));
        self.last_id = self.last_id.checked_add(1)?;
        versions.push(Version { id: self.last_id, name: name.map(String::from), time_ms, summary });
        Some(self.last_id)
    }

    /// Keeps only the versions that `stays` accepts, and their entries. Returns whether it has removed any.
    fn retain(&mut self, stays: &dyn Fn(&Version) -> bool) -> bool {
        let drops = !self.versions().all(stays);
        if drops {
            self.pools.retain_mut(|pool| {
                pool.versions.retain(stays);
                pool.drop_unused();
                !pool.versions.is_empty()
            });
        }
        drops
    }
}

impl<S: DotStore> Pool<S> {
    /// Returns the dots of the entries that any of its versions holds.
    pub(super) fn used(&self) -> DotSet {
        let mut used = DotSet::new();
        for version in &self.versions {
            used.union_with(&version.summary.live);
        }
        used
    }

    /// Removes the entries that no version holds. It also forgets their dots, so that a later version can add them
    /// again.
    pub(super) fn drop_unused(&mut self) {
        let unused = self.entries.seen.difference(&self.used());
        self.entries.merge(Delta::retiring(DotSet::new(), unused.clone()));
        self.entries.seen.subtract(&unused);
    }
}

impl<S: DotStore> Default for Archive<S> {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: DotStore> fmt::Debug for Archive<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.versions()).finish()
    }
}
