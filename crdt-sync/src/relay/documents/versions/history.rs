//! The versions of an open document.
//!
//! All saved versions of a document form one *archive* in the store. Work on it runs on blocking threads, one piece at
//! a time, after its memory was estimated and reserved. A version is saved automatically when editing pauses, and when
//! the document closes.
//!
//! Memory is reserved in multiples of what it takes to read one version.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crdt_core::Document;
use crdt_core::archive::Retention;
use tokio::sync::Mutex;

use super::{Saved, State, Trouble, Versions, load, own_limits};
use crate::drive::core::later::Later;
use crate::drive::core::watch::Watch;
use crate::platform::time::now_ms;
use crate::primitives::{NodeError, ScopeId, StorageFault};
use crate::relay::base::blocking::Blocking;
use crate::relay::base::budget::{Budget, Holding, Reservation};
use crate::relay::database::Tenure;
use crate::relay::database::repository::Repository;
use crate::relay::documents::RelayNode;
use crate::relay::documents::existence::exists;
use crate::relay::documents::open::sleep::Loader;
use crate::relay::documents::statistics::state_bytes;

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

/// The warning about a document, from a refusal of a version until the next one is saved.
const NOT_SAVED: &str =
    "its last version was not saved; the log says why, such as `memory_bytes` or the limits of [versions]";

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
    all: Arc<Versions>,
    repository: Arc<Repository>,
    /// That under which the node was loaded. Another relay may erase what the node holds once it is lost.
    tenure: Option<Tenure>,
    document: ScopeId,
    pub(crate) node: RelayNode,
    keep: Retention,
    /// The time and the state of the opening, until the first save. After a crash, or if the document is older than the setting,
    /// no version has that state.
    at_opening: Option<StateAtOpening>,
    /// The size of the versions in the store, once it is known.
    stored_bytes: Cell<Option<usize>>,
}

/// The encoded state that a document had when it was opened.
struct StateAtOpening {
    time_ms: u64,
    bytes: Vec<u8>,
    _memory: Holding,
}

impl VersionHistory {
    /// Creates the history of a document that has just been opened. If automatic versions are on, it keeps a copy of
    /// the present state, so that the first save can add that as a version, too.
    pub(crate) fn open(
        all: &Arc<Versions>,
        repository: &Arc<Repository>,
        tenure: Option<Tenure>,
        document: ScopeId,
        node: &RelayNode,
    ) -> Arc<Self> {
        let all = Arc::clone(all);
        let encoded = all.pause().and_then(|_| {
            node.core.read(|replica| {
                (replica.data::<Document>().live_len() > 0).then(|| (now_ms(), replica.data::<Document>().encode()))
            })
        });
        let at_opening = encoded.map(|(time_ms, bytes)| {
            let memory = all.budget.charge_resident(bytes.capacity());
            StateAtOpening { time_ms, bytes, _memory: memory }
        });
        let store = VersionStore {
            all: Arc::clone(&all),
            repository: Arc::clone(repository),
            tenure,
            document,
            node: node.clone(),
            keep: Retention::default(),
            at_opening,
            stored_bytes: Cell::new(None),
        };

        let activity = Watch::new(Activity { changes: node.core.changes.read(|count| *count), ..Activity::default() });
        Arc::new(Self { all, document, store: Arc::new(Mutex::new(Some(store))), activity })
    }

    /// Runs `work` with exclusive use of the versions, and with the memory for one read or save. Work that has begun
    /// keeps its turn to its end, also if the caller goes away.
    pub(crate) async fn with_store<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        work: impl FnOnce(&mut VersionStore) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        self.with_memory(1, move |store, _memory| work(store)).await
    }

    /// Runs `work` like [`with_store`](Self::with_store), but reserves only for the archive. The work must not copy the
    /// present state. So it is possible on a full document.
    pub(crate) async fn with_archive<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        work: impl FnOnce(&mut VersionStore) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        self.with_memory(ARCHIVE_ONLY, move |store, _memory| work(store)).await
    }

    /// Runs `work` like [`with_store`](Self::with_store), with `read_multiple` times the memory of a read. The work
    /// gets the reservation, and may keep it afterwards.
    pub(crate) async fn with_memory<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        read_multiple: usize,
        work: impl FnOnce(&mut VersionStore, Reservation) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        self.run_on(&self.all.threads, read_multiple, work).await
    }

    /// Waits for exclusive use of the versions, reserves memory for `work`, and runs it on one of `threads`. Fails if
    /// versions are off, the document has closed, or memory is short.
    async fn run_on<R: Send + 'static, E: From<Trouble> + Send + 'static>(
        &self,
        threads: &Blocking,
        read_multiple: usize,
        work: impl FnOnce(&mut VersionStore, Reservation) -> Result<R, E> + Send + 'static,
    ) -> Result<R, E> {
        let mut turn = Arc::clone(&self.store).lock_owned().await;
        let keep = self.all.settings.read(|settings| *settings).ok_or(Trouble::Off)?.retention();
        let budget = self.all.budget.clone();
        let done = threads.run(move || {
            let store = turn.as_mut().ok_or(Trouble::Node(NodeError::Closed))?;
            store.keep = keep;
            let memory =
                budget.reserve_blocking(store.memory_bytes(read_multiple, &budget)?).map_err(|_| Trouble::Busy)?;
            work(store, memory)
        });
        done.await.map_err(|panic| Trouble::Node(NodeError::StoreFailed(panic.to_string())))?
    }

    /// Starts to save an automatic version in the background if one is due, and does not wait for it. Returns true if
    /// the newest version has all changes, so that no further tick is needed before the next edit.
    pub(crate) fn tick(self: &Arc<Self>, node: &RelayNode, loader: &Arc<Loader>) -> bool {
        let Some(pause) = self.all.pause() else { return true };
        let changes = node.core.changes.read(|count| *count);
        if self.activity.update(|activity| activity.begin_if_due(changes, pause, Instant::now())) {
            let history = Arc::clone(self);
            let loader = Arc::clone(loader);
            tokio::spawn(async move {
                let save = async {
                    // A sleeping document has its data only in the store, so it is loaded first.
                    let _awake = loader.wake().await.map_err(Trouble::Node)?.ok_or(Trouble::Busy)?;
                    history.with_store(|store| store.save(&store.durable_state()?, None).map(drop)).await
                };

                // A failure of the node or a passing lack of memory is retried. A limit needs the operator.
                let saved = save.await;
                history
                    .activity
                    .update(|activity| activity.end(matches!(saved, Err(Trouble::Node(_) | Trouble::Busy))));
                history.report_failure(&saved);
            });
        }
        !self.activity.read(|activity| activity.may_lack(changes))
    }

    /// Ends the use of the versions after the node has closed. If all of its state `is_stored`, that becomes the last
    /// version. If memory is short, the first save after the next opening makes up for it.
    pub(crate) async fn close(&self, node: &RelayNode, is_stored: bool) {
        let changes = node.core.changes.read(|count| *count);
        if is_stored && self.all.pause().is_some() && self.activity.read(|activity| activity.may_lack(changes)) {
            let save = |store: &mut VersionStore, _memory| {
                store.save(&store.node.core.read(|replica| replica.data::<Document>().clone()), None).map(drop)
            };
            self.report_failure(&self.run_on(&self.all.closing, 1, save).await);
        }
        *self.store.lock().await = None;
    }

    /// Logs and counts a save that has failed, and warns the operator, unless there was nothing to save.
    pub(crate) fn report_failure<R>(&self, saved: &Result<R, Trouble>) {
        let why = match saved {
            Ok(_) | Err(Trouble::Off | Trouble::Empty | Trouble::Node(NodeError::Closed)) => return,
            // This need not pass: the open documents themselves may leave no room.
            Err(Trouble::Busy) => "too little of `memory_bytes` is free".to_owned(),
            Err(Trouble::Full) => "it does not fit the limits of [versions] beside the named ones".to_owned(),
            Err(Trouble::MemoryLimit) => "it needs more memory than `memory_bytes` allows".to_owned(),
            Err(Trouble::Unreadable(fault)) => fault.to_string(),
            Err(Trouble::Node(error)) => error.to_string(),
        };
        metrics::counter!("crdt_relay_versions_failed").increment(1);
        warn!(document = %self.document, why, "a version was not saved");
        self.all.admission.warn(self.document, NOT_SAVED);
    }
}

impl Versions {
    /// Returns the pause in editing after which a version is saved, or `None` if there are no automatic versions.
    fn pause(&self) -> Option<Duration> {
        let seconds = self.settings.read(|settings| *settings)?.pause_seconds;
        (seconds > 0).then(|| Duration::from_secs(seconds.into()))
    }
}

impl Activity {
    /// Notes the node's count of `changes`, and returns true if the caller is to save a version now: editing has
    /// paused, or has gone on for too long, and no save is under way.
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

    /// Ends a save. If it `tries_again`, the changes count as unsaved from now on.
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
    /// Estimates the memory for work that takes `read_multiple` times that of a read, or for [`ARCHIVE_ONLY`] work.
    /// Fails if the account could never hold it. If the store fails here, the work itself reports that.
    fn memory_bytes(&self, read_multiple: usize, budget: &Budget) -> Result<usize, Trouble> {
        let read_stored_bytes = || {
            Some(
                self.repository
                    .backend_of(self.tenure.as_ref())
                    .ok()?
                    .versions(self.document)
                    .ok()?
                    .map_or(0, |bytes| bytes.len()),
            )
        };

        self.stored_bytes.set(self.stored_bytes.get().or_else(read_stored_bytes));
        let state = self.node.core.read(|replica| state_bytes(replica.data::<Document>()));
        let stored =
            self.stored_bytes.get().unwrap_or(0) + self.at_opening.as_ref().map_or(0, |state| state.bytes.len());

        // The upper bound is cheap. The closer estimate encodes the state, so it is made only if the bound is large.
        let upper_bound = stored.saturating_mul(BYTES_PER_STORED_BYTE).saturating_add(state * BYTES_PER_STATE_BYTE);
        let mut bytes = upper_bound.saturating_mul(read_multiple.max(1));
        if bytes > budget.max() / ROUGH_PART {
            // Versions mostly hold the same kind of data as the document, so they grow by the same factor when they are
            // decoded.
            let encoded = self.node.core.read(|replica| replica.data::<Document>().encode().len());
            let density = (state as f64 / encoded.max(1) as f64).clamp(1.0, BYTES_PER_STORED_BYTE as f64);
            let archive = (stored as f64 * density) as usize;
            if read_multiple == ARCHIVE_ONLY {
                let work = archive.saturating_mul(ARCHIVE_COPIES);
                return budget.bytes_to_reserve_for_read(state, work).map_err(|_| Trouble::MemoryLimit);
            }

            // A save holds five copies of the archive and the state, and a restore (`read_multiple` is 6) eight.
            let both = archive.saturating_add(state);
            bytes = both.saturating_mul(BYTES_PER_STATE_BYTE + (2 * read_multiple).div_ceil(3));
        }
        budget.check(state, bytes).map(|()| bytes).map_err(|_| Trouble::MemoryLimit)
    }

    /// Returns a copy of the present state, once that is on disk. A crash could otherwise lose edits that a version
    /// has, and their ids (dots) could then be given to other edits.
    pub(crate) fn durable_state(&self) -> Result<State, Trouble> {
        let core = &self.node.core;

        // The ticket stands for the write to the store that covers all edits so far. `reach` waits until that is
        // durable.
        let (state, ticket) = core.ask(|replica, _, now| {
            replica.flush(now);
            (replica.data::<Document>().clone(), replica.shown_with())
        })?;
        Later::new(core.reach(ticket)).wait()?;
        Ok(state)
    }

    /// Reads the versions from the store. Unnamed ones that are too old are dropped, and the rest is written back.
    pub(crate) fn read(&self) -> Result<Saved, Trouble> {
        let mut saved = load(&*self.repository.backend_of(self.tenure.as_ref())?, self.document)?.unwrap_or_default();
        // A version's age counts from the time of the version after it. Otherwise all versions would expire during a
        // long rest, and the first edit after that could not be undone.
        let expired: Vec<u64> = saved
            .versions()
            .zip(saved.versions().skip(1))
            .filter(|(version, next)| {
                version.name.is_none() && now_ms().saturating_sub(next.time_ms) > self.keep.age_ms_max
            })
            .map(|(version, _)| version.id)
            .collect();

        if !expired.is_empty() {
            for id in expired {
                _ = saved.remove(id);
            }
            self.write(&saved)?;
        }
        Ok(saved)
    }

    fn write(&self, saved: &Saved) -> Result<(), Trouble> {
        let bytes = saved.encode();
        self.stored_bytes.set(Some(bytes.len()));
        Ok(self.repository.backend_of(self.tenure.as_ref())?.set_versions(self.document, &bytes)?)
    }

    /// Saves `state` as the newest version, and returns all versions. If the newest has this state and name already,
    /// none is added.
    pub(crate) fn save(&mut self, state: &State, name: Option<&str>) -> Result<Saved, Trouble> {
        if !exists(state) {
            return Err(Trouble::Empty);
        }

        let newest = |saved: &Saved| saved.versions().last().map(|version| version.id);
        let mut saved = self.read()?;
        let newest_before = newest(&saved);

        // The first save also keeps the state from before the first edit, unless that has the same entries (`live`).
        if let Some(StateAtOpening { time_ms, bytes, .. }) = &self.at_opening
            && let Ok(opening_state) = State::decode_within(bytes, own_limits())
            && opening_state.live() != state.live()
        {
            // If it does not fit, the present state still may.
            let _ = self.add(&mut saved, &opening_state, None, *time_ms);
        }

        self.add(&mut saved, state, name, now_ms())?;
        if newest(&saved) != newest_before {
            self.write(&saved)?;
        }

        self.at_opening = None;
        self.all.admission.end_warning(self.document, NOT_SAVED);
        Ok(saved)
    }

    /// Adds a version to `saved` in memory, unless it repeats the newest one. Named versions may take only half of the
    /// places.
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

    /// Deletes the version with this id, and returns whether it was there.
    pub(crate) fn delete(&mut self, id: u64) -> Result<bool, Trouble> {
        let mut saved = self.read()?;

        // Drop the state from the opening if it is that version, or the next save would bring it back.
        if let Some(version) = saved.versions().find(|version| version.id == id) {
            self.at_opening.take_if(|StateAtOpening { bytes, .. }| {
                State::decode_within(bytes, own_limits()).is_ok_and(|found| found.live() == version.summary.live)
            });
        }
        if saved.remove(id) { self.write(&saved).map(|()| true) } else { Ok(false) }
    }

    /// Deletes all versions, also if they are damaged. The state from the opening goes too, or the next save would
    /// bring it back. Versions that a newer release has written are left alone, and give an error.
    pub(crate) fn delete_all(&mut self) -> Result<(), Trouble> {
        self.at_opening = None;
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
