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
use crate::state::equivocation::clashes;
use crate::state::store::DotStore;
use crate::visibility::{add_part, part_of};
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
/// **Cost.** A version takes its new entries and two sets of dots. Viewing takes time in the size of the version. Saving
/// and erasing take time in the size of the archive.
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
    /// The dots under which the [followed](Archive::save_followed) state is known to have no other entry than this pool.
    agreed: DotSet,
    /// The number of rewrites that the state had when those were compared.
    rewrites: u32,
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
        next.unfollow();
        let (id, _) = next.save_followed(state, name, now_ms, keep)?;
        next.unfollow();
        *self = next;
        Ok(id)
    }

    /// Like [`save`](Self::save), and also returns the encoded archive. After an error, the archive must be dropped.
    ///
    /// The archive *follows* this state: it remembers which entries it has compared, and so costs one encoding and what
    /// differs. Never pass it another state, not even a clone.
    ///
    /// # Errors
    /// As [`save`](Self::save).
    #[doc(hidden)]
    pub fn save_followed(
        &mut self,
        state: &Causal<S>,
        name: Option<&str>,
        now_ms: u64,
        keep: Retention,
    ) -> Result<(u64, Vec<u8>), ArchiveFull> {
        self.expire(now_ms, keep);
        let id = self.add(state, name, now_ms).ok_or(ArchiveFull)?;
        let is_kept = |version: &Version| version.name.is_some() || version.id == id;

        let mut is_known_to_fit = false;
        loop {
            if self.versions().count() <= keep.versions_max {
                let bytes = self.encode();
                if bytes.len() <= keep.bytes_max {
                    return Ok((id, bytes));
                }

                // Otherwise, a save that can't succeed would encode the archive once for each version.
                if !is_known_to_fit {
                    let mut least = self.clone();
                    least.retain(&is_kept);
                    if least.encode().len() > keep.bytes_max {
                        return Err(ArchiveFull);
                    }
                    is_known_to_fit = true;
                }
            }

            let oldest = self.versions().find(|version| !is_kept(version));
            self.remove(oldest.ok_or(ArchiveFull)?.id);
        }
    }

    /// Like [`save_followed`](Self::save_followed), for the newest version of `other`. It then follows the state that
    /// `other` follows. Returns `None` if there is no such version, or it does not fit.
    #[doc(hidden)]
    pub fn save_newest_of(
        &mut self,
        other: &mut Self,
        name: Option<&str>,
        now_ms: u64,
        keep: Retention,
    ) -> Option<Vec<u8>> {
        let Pool { versions, agreed, rewrites, .. } = other.pools.last()?;
        let newest = versions.last()?;
        let unchanged = agreed.intersection(&newest.summary.live);
        let rewrites = *rewrites;

        let mut saved = None;
        self.unfollow();
        other.lend(newest.id, &mut |state| saved = self.save_followed(state, name, now_ms, keep).ok());

        // The pools were compared with the version. That holds for the followed state where the two agree.
        for pool in &mut self.pools {
            pool.agreed = pool.agreed.intersection(&unchanged);
            pool.rewrites = rewrites;
        }
        saved.map(|(_, bytes)| bytes)
    }

    /// Compares a state with the newest versions now, so that [`save_followed`](Self::save_followed) need not. The
    /// archive then follows that state.
    #[doc(hidden)]
    pub fn follow(&mut self, state: &Causal<S>) {
        if let Some(pool) = self.pools.last_mut() {
            pool.clashes(state);
        }
    }

    /// Forgets what it knows of the [followed](Self::save_followed) state.
    fn unfollow(&mut self) {
        for pool in &mut self.pools {
            pool.agreed = DotSet::new();
        }
    }

    /// Returns the dots under which the [followed](Self::save_followed) state may have other entries than a version.
    #[doc(hidden)]
    pub fn clashes_of_followed(&mut self, id: u64, state: &Causal<S>) -> DotSet {
        self.find(id).map_or_default(|(pool, _)| self.pools[pool].clashes(state))
    }

    /// Calls `f` with the state of a version, and returns whether there is one. `f` must leave that state as it was.
    ///
    /// Unlike [`view`](Self::view), it copies only the entries that other versions have and this one lacks.
    #[doc(hidden)]
    pub fn lend(&mut self, id: u64, f: &mut dyn FnMut(&mut Causal<S>)) -> bool {
        let Some((pool, version)) = self.find(id) else { return false };
        let Pool { entries, versions, .. } = &mut self.pools[pool];
        let summary = &versions[version].summary;
        let others = entries.seen.difference(&summary.live);
        if others.len() > summary.live.len() {
            f(&mut copy_of(entries, summary));
            return true;
        }

        let aside = part_of(&entries.held, &others);
        entries.take_out(&others);
        let all = core::mem::replace(&mut entries.seen, summary.seen.clone());
        f(entries);
        add_part(entries, &aside.held, &others);
        entries.seen = all;
        true
    }

    /// Returns the index of the pool that has a version, and its index there.
    fn find(&self, id: u64) -> Option<(usize, usize)> {
        let in_pool = |pool: &Pool<S>| pool.versions.iter().position(|version| version.id == id);
        self.pools.iter().enumerate().find_map(|(at, pool)| Some((at, in_pool(pool)?)))
    }

    /// Returns the state as it was. It is also a fork: edit it with a writer of a fresh id, and merge it back if you like.
    #[must_use]
    pub fn view(&self, id: u64) -> Option<Causal<S>> {
        let (pool, version) = self.find(id)?;
        let Pool { entries, versions, .. } = &self.pools[pool];
        Some(copy_of(entries, &versions[version].summary))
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
        let summary = state.summary();
        if self.pools.last_mut().is_none_or(|pool| !pool.clashes(state).is_empty()) {
            let entries = Causal { held: state.held.clone(), seen: summary.live.clone(), rewrites: 0 };
            self.pools.push(Pool { agreed: summary.live.clone(), rewrites: state.rewrites, ..Pool::of(entries) });
        }

        let Pool { entries, versions, agreed, .. } = self.pools.last_mut()?;
        if let Some(newest) = versions.last().filter(|newest| name.is_none() && newest.summary == summary) {
            return Some(newest.id);
        }

        // Copy only the entries that the pool lacks.
        let lacked = summary.live.difference(entries.seen());
        entries.merge(state.restrict(&lacked));
        agreed.union_with(&lacked);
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

/// Copies the state of a version out of the entries of its pool.
fn copy_of<S: DotStore>(entries: &Causal<S>, Summary { seen, live }: &Summary) -> Causal<S> {
    let mut state = Causal::<S>::with_seed(entries.hash_seed());
    state.merge(Delta { own: seen.clone(), ..entries.restrict(live) });
    state
}

impl<S: DotStore> Pool<S> {
    /// Makes a pool that has no versions yet.
    pub(super) fn of(entries: Causal<S>) -> Self {
        Self { entries, versions: Vec::new(), agreed: DotSet::new(), rewrites: 0 }
    }

    /// Returns the dots under which the followed state has other entries. It compares each entry only once.
    fn clashes(&mut self, state: &Causal<S>) -> DotSet {
        if core::mem::replace(&mut self.rewrites, state.rewrites) != state.rewrites {
            self.agreed = DotSet::new();
        }

        // A dot that the state has retired stays so, but one that it has not seen may still come with any entry.
        let unknown = self.entries.seen.difference(&self.agreed).intersection(&state.seen);
        let clashes = clashes(&self.entries.held, &state.held, &unknown);
        self.agreed.union_with(&unknown.difference(&clashes));
        clashes
    }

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
        self.agreed.subtract(&unused);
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
