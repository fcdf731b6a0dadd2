//! The versions of an open document.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::{Document, Retention};
use tokio::sync::Mutex;

use super::{Saved, State, Trouble, Versions, load, now_ms, own_limits};
use crate::drive::core::later::Later;
use crate::drive::core::watch::Watch;
use crate::relay::base::blocking::Blocking;
use crate::relay::base::budget::{Budget, Holding, Reservation};
use crate::relay::documents::RelayNode;
use crate::relay::documents::existence::exists;
use crate::relay::documents::open::sleep::Loader;
use crate::relay::documents::statistics::state_bytes;
use crate::relay::storage::Tenure;
use crate::relay::storage::repository::Repository;
use crate::types::{NodeError, ScopeId, StorageFault};

/// Editing that never pauses gets a version after the time of so many pauses.
const PAUSES_MAX: u32 = 10;
/// The most memory that it takes to read or save a version: for each byte of the state in memory, and for each stored byte of them.
const BYTES_PER_STATE_BYTE: usize = 4;
pub(crate) const BYTES_PER_STORED_BYTE: usize = 200;
/// Above one of so many parts of the account, that bound gives way to a closer estimate.
const ROUGH_PART: usize = 4;
/// Work on the versions alone holds them decoded, and as bytes or as the state of one of them.
const ARCHIVE_COPIES: usize = 3;
/// In place of a multiple of the memory of a read, for work that does not copy the present state.
const ARCHIVE_ONLY: usize = 0;

/// Lets one at a time use the versions, until the document closes.
pub(crate) struct VersionHistory {
    all: Arc<Versions>,
    document: ScopeId,
    store: Arc<Mutex<Option<VersionStore>>>,
    activity: Watch<Activity>,
}

#[derive(Default)]
struct Activity {
    /// The node's count of changes, at the last look.
    changes: u64,
    /// When the first and the last change without a version were noticed.
    unsaved: Option<(Instant, Instant)>,
    is_saving: bool,
}

/// What it takes to use the versions. All of its calls block.
pub(crate) struct VersionStore {
    repository: Arc<Repository>,
    /// That under which the node was loaded. Another relay may erase what the node holds once it is lost.
    tenure: Option<Tenure>,
    document: ScopeId,
    pub(crate) node: RelayNode,
    keep: Retention,
    /// The time and the state of the opening, until the first save. After a crash, or if the document is older than the setting,
    /// no version has that state.
    found: Option<(u64, Vec<u8>, Holding)>,
    /// The size of the versions in the store, once it is known.
    stored_bytes: Cell<Option<usize>>,
}

impl VersionHistory {
    pub(crate) fn open(
        all: &Arc<Versions>,
        repository: &Arc<Repository>,
        tenure: Option<Tenure>,
        document: ScopeId,
        node: &RelayNode,
    ) -> Arc<Self> {
        let all = Arc::clone(all);
        let found = all.pause().and_then(|_| {
            node.core.read(|replica| {
                (replica.data::<Document>().live_len() > 0).then(|| (now_ms(), replica.data::<Document>().encode()))
            })
        });
        let found = found.map(|(time_ms, bytes)| {
            let memory = all.budget.held(bytes.capacity());
            (time_ms, bytes, memory)
        });
        let store = VersionStore {
            repository: Arc::clone(repository),
            tenure,
            document,
            node: node.clone(),
            keep: Retention::default(),
            found,
            stored_bytes: Cell::new(None),
        };

        let activity = Watch::new(Activity { changes: node.core.changes.read(|count| *count), ..Activity::default() });
        Arc::new(Self { all, document, store: Arc::new(Mutex::new(Some(store))), activity })
    }

    /// Work that has begun keeps its turn to its end, also if the caller goes away.
    pub(crate) async fn with_store<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        work: impl FnOnce(&mut VersionStore) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        self.with_memory(1, move |store, _memory| work(store)).await
    }

    /// The same for work that does not copy the present state, and so is possible on a full document.
    pub(crate) async fn with_archive<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        work: impl FnOnce(&mut VersionStore) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        self.with_memory(ARCHIVE_ONLY, move |store, _memory| work(store)).await
    }

    /// The same for work that takes so many times the memory of a read, and may keep it afterwards.
    pub(crate) async fn with_memory<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        times: usize,
        work: impl FnOnce(&mut VersionStore, Reservation) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        self.on(&self.all.threads, times, work).await
    }

    async fn on<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        threads: &Blocking,
        times: usize,
        work: impl FnOnce(&mut VersionStore, Reservation) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        let mut turn = Arc::clone(&self.store).lock_owned().await;
        let keep = self.all.settings.read(|settings| *settings).ok_or(Trouble::Off)?.retention();
        let budget = self.all.budget.clone();
        let done = threads.run(move || {
            let store = turn.as_mut().ok_or(Trouble::Node(NodeError::Closed))?;
            store.keep = keep;
            let memory = budget.reserve_blocking(store.memory_bytes(times, &budget)?).map_err(|_| Trouble::Busy)?;
            work(store, memory)
        });
        done.await.map_err(|panic| Trouble::Node(NodeError::StoreFailed(panic.to_string())))?
    }

    /// Starts to save a version if one is due. It waits for nothing. Returns whether the newest version has all changes.
    pub(crate) fn tick(self: &Arc<Self>, node: &RelayNode, loader: &Arc<Loader>) -> bool {
        let Some(pause) = self.all.pause() else { return true };
        let changes = node.core.changes.read(|count| *count);
        if self.activity.update(|activity| activity.begin_if_due(changes, pause, Instant::now())) {
            let history = Arc::clone(self);
            let loader = Arc::clone(loader);
            tokio::spawn(async move {
                let save = async {
                    let _awake = loader.wake().await.map_err(Trouble::Node)?.ok_or(Trouble::Busy)?;
                    history.with_store(|store| store.save(&store.present()?, None).map(drop)).await
                };
                let saved = save.await;
                history
                    .activity
                    .update(|activity| activity.end(matches!(saved, Err(Trouble::Node(_) | Trouble::Busy))));
                if matches!(saved, Err(Trouble::Full | Trouble::MemoryLimit)) {
                    loader
                        .warn("its automatic versions have stopped: raise `memory_bytes`, or the limits of [versions]");
                }
                history.report(saved);
            });
        }
        !self.activity.read(|activity| activity.may_lack(changes))
    }

    /// The node is closed. If all of its state `is_stored`, that becomes the last version. If memory is short, the first
    /// save after the next opening makes up for it.
    pub(crate) async fn close(&self, node: &RelayNode, is_stored: bool) {
        let changes = node.core.changes.read(|count| *count);
        if is_stored && self.all.pause().is_some() && self.activity.read(|activity| activity.may_lack(changes)) {
            let save = |store: &mut VersionStore, _memory| {
                store.save(&store.node.core.read(|replica| replica.data::<Document>().clone()), None).map(drop)
            };
            self.report(self.on(&self.all.closing, 1, save).await);
        }
        *self.store.lock().await = None;
    }

    fn report(&self, saved: Result<(), Trouble>) {
        let why = match saved {
            Ok(()) | Err(Trouble::Off | Trouble::Empty | Trouble::Busy | Trouble::Node(NodeError::Closed)) => return,
            Err(Trouble::Full) => "it does not fit the limits of [versions] beside the named ones".to_owned(),
            Err(Trouble::MemoryLimit) => "it needs more memory than `memory_bytes` allows".to_owned(),
            Err(Trouble::Unreadable(fault)) => fault.to_string(),
            Err(Trouble::Node(error)) => error.to_string(),
        };
        metrics::counter!("crdt_relay_versions_failed").increment(1);
        warn!(document = %self.document, why, "an automatic version was not saved");
    }
}

impl Versions {
    /// `None` if there are no automatic versions.
    fn pause(&self) -> Option<Duration> {
        let seconds = self.settings.read(|settings| *settings)?.pause_seconds;
        (seconds > 0).then(|| Duration::from_secs(seconds.into()))
    }
}

impl Activity {
    fn begin_if_due(&mut self, changes: u64, pause: Duration, now: Instant) -> bool {
        if std::mem::replace(&mut self.changes, changes) != changes {
            self.unsaved = Some((self.unsaved.map_or(now, |(first, _)| first), now));
        }
        let is_due =
            |(first, last): &mut (Instant, Instant)| now - *last >= pause || now - *first >= pause * PAUSES_MAX;
        let begins = !self.is_saving && self.unsaved.take_if(is_due).is_some();
        self.is_saving |= begins;
        begins
    }

    fn end(&mut self, tries_again: bool) {
        self.is_saving = false;
        if tries_again {
            self.unsaved.get_or_insert((Instant::now(), Instant::now()));
        }
    }

    /// Whether the newest version may lack one of so many changes.
    fn may_lack(&self, changes: u64) -> bool {
        self.changes != changes || self.unsaved.is_some() || self.is_saving
    }
}

impl VersionStore {
    /// Estimates work that takes so many times the memory of a read. If the store fails here, the work itself reports that.
    fn memory_bytes(&self, times: usize, budget: &Budget) -> Result<usize, Trouble> {
        let read = || {
            Some(
                self.repository
                    .backend_of(self.tenure.as_ref())
                    .ok()?
                    .versions(self.document)
                    .ok()?
                    .map_or(0, |bytes| bytes.len()),
            )
        };

        self.stored_bytes.set(self.stored_bytes.get().or_else(read));
        let state = self.node.core.read(|replica| state_bytes(replica.data::<Document>()));
        let stored = self.stored_bytes.get().unwrap_or(0) + self.found.as_ref().map_or(0, |(_, bytes, _)| bytes.len());
        let most = stored.saturating_mul(BYTES_PER_STORED_BYTE).saturating_add(state * BYTES_PER_STATE_BYTE);
        let mut bytes = most.saturating_mul(times.max(1));
        if bytes > budget.max() / ROUGH_PART {
            // Versions mostly hold the same kind of data as the document. A save has five copies of both, and a restore eight.
            let encoded = self.node.core.read(|replica| replica.data::<Document>().encode().len());
            let density = (state as f64 / encoded.max(1) as f64).clamp(1.0, BYTES_PER_STORED_BYTE as f64);
            let archive = (stored as f64 * density) as usize;
            if times == ARCHIVE_ONLY {
                let work = archive.saturating_mul(ARCHIVE_COPIES);
                return budget.for_read(state, work).map_err(|_| Trouble::MemoryLimit);
            }
            let both = archive.saturating_add(state);
            bytes = both.saturating_mul(BYTES_PER_STATE_BYTE + (2 * times).div_ceil(3));
        }
        budget.check(state, bytes).map(|()| bytes).map_err(|_| Trouble::MemoryLimit)
    }

    /// The state, once it is on disk: after a crash, its dots could otherwise come to name other edits.
    pub(crate) fn present(&self) -> Result<State, Trouble> {
        let core = &self.node.core;
        let (state, ticket) = core.ask(|replica, _, now| {
            replica.flush(now);
            (replica.data::<Document>().clone(), replica.shown_with())
        })?;
        Later::new(core.reach(ticket)).wait()?;
        Ok(state)
    }

    /// Reads the versions, and drops those that are too old.
    pub(crate) fn read(&self) -> Result<Saved, Trouble> {
        let mut saved = load(&*self.repository.backend_of(self.tenure.as_ref())?, self.document)?.unwrap_or_default();
        // Age counts from the next version: the first edit after a long rest must leave a way back.
        let expired: Vec<u64> = saved
            .versions()
            .zip(saved.versions().skip(1))
            .filter(|(version, next)| {
                version.name.is_none() && now_ms().saturating_sub(next.time_ms) > self.keep.age_ms_max
            })
            .map(|(version, _)| version.id)
            .collect();

        if !expired.is_empty() {
            expired.into_iter().for_each(|id| _ = saved.remove(id));
            self.write(&saved)?;
        }
        Ok(saved)
    }

    fn write(&self, saved: &Saved) -> Result<(), Trouble> {
        let bytes = saved.encode();
        self.stored_bytes.set(Some(bytes.len()));
        Ok(self.repository.backend_of(self.tenure.as_ref())?.set_versions(self.document, &bytes)?)
    }

    /// Returns all versions, of which the last has this state. A repetition adds none.
    pub(crate) fn save(&mut self, state: &State, name: Option<&str>) -> Result<Saved, Trouble> {
        if !exists(state) {
            return Err(Trouble::Empty);
        }

        let newest = |saved: &Saved| saved.versions().last().map(|version| version.id);
        let mut saved = self.read()?;
        let before = newest(&saved);
        if let Some((time_ms, bytes, _)) = &self.found
            && let Ok(found) = State::decode_within(bytes, own_limits())
            && found.live() != state.live()
        {
            // If it does not fit, the present state still may.
            let _ = self.add(&mut saved, &found, None, *time_ms);
        }

        self.add(&mut saved, state, name, now_ms())?;
        if newest(&saved) != before {
            self.write(&saved)?;
        }

        self.found = None;
        Ok(saved)
    }

    fn add(&self, saved: &mut Saved, state: &State, name: Option<&str>, time_ms: u64) -> Result<(), Trouble> {
        let same = saved.versions().last().filter(|newest| newest.summary.live == state.live());
        if same.is_some_and(|newest| name.is_none() || newest.name.as_deref() == name) {
            return Ok(());
        }
        let named = saved.versions().filter(|version| version.name.is_some()).count();
        if name.is_some() && named >= self.keep.versions_max.div_ceil(2) {
            return Err(Trouble::Full);
        }
        let mut ageless = self.keep;
        ageless.age_ms_max = u64::MAX;
        saved.save(state, name, time_ms, ageless).map(drop).map_err(|_| Trouble::Full)
    }

    /// Returns whether it was there.
    pub(crate) fn delete(&mut self, id: u64) -> Result<bool, Trouble> {
        let mut saved = self.read()?;
        // The next save would bring it back.
        if let Some(version) = saved.versions().find(|version| version.id == id) {
            self.found.take_if(|(_, bytes, _)| {
                State::decode_within(bytes, own_limits()).is_ok_and(|found| found.live() == version.summary.live)
            });
        }
        if saved.remove(id) { self.write(&saved).map(|()| true) } else { Ok(false) }
    }

    /// Also damaged ones.
    pub(crate) fn delete_all(&mut self) -> Result<(), Trouble> {
        self.found = None;
        match self.read() {
            Err(Trouble::Unreadable(StorageFault::Damaged(_))) => self.write(&Saved::new()),
            Err(trouble) => Err(trouble),
            Ok(mut saved) => {
                if saved.clear() {
                    self.write(&saved)
                } else {
                    Ok(())
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_is_due_after_a_pause_and_during_long_editing() {
        let mut activity = Activity::default();
        let start = Instant::now();
        let mut due = Vec::new();
        for second in 0..100 {
            if activity.begin_if_due(second.min(40), Duration::from_secs(3), start + Duration::from_secs(second)) {
                activity.end(false);
                due.push(second);
            }
        }
        assert_eq!(due, [31, 43]);
    }
}
