//! The table of open documents: it opens a document for its first guest, and closes it when it has been idle.
//!
//! Whoever uses a document enters it, and holds a [`Guest`] until it leaves. Each document has a [`Slot`], whose lock
//! orders its opening and closing. `open/sleep.rs` lets its data leave memory meanwhile, and `open/memory.rs` limits
//! its growth.
//!
//! While a document is in use here, this relay enters the same document at its peers.

pub(crate) mod memory;
pub(crate) mod sleep;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use crdt_core::Document;
use futures_util::{StreamExt as _, stream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use self::sleep::{Loader, SleepAfter};
use super::admission::Admission;
use super::dirty::{Dirty, Marker};
use super::presence::Presence;
use super::rooms::Rooms;
use super::statistics::Statistics;
use super::versions::history::VersionHistory;
use super::versions::{Versions, own_limits};
use super::{Outbox, RelayNode, Replication};
use crate::drive::core::Driver;
use crate::drive::core::disk::Done;
use crate::drive::core::sleep::Awake;
use crate::drive::core::store::reporter;
use crate::drive::core::workers::Workers;
use crate::drive::net::tcp::Service;
use crate::drive::node::any::AnyNode;
use crate::model::data_type;
use crate::primitives::{Config, NodeError, ScopeId, StorageFault};
use crate::relay::base::blocking::Blocking;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::database::repository::Repository;
use crate::relay::database::store_failed;

/// Opens the store of a document and starts its node. It gives `None` if the document is deleted, or the store has no
/// room for a new one.
type Opener = dyn Fn(ScopeId) -> Result<Option<Started>, NodeError> + Send + Sync;

/// A node, and its versions if its store can keep some.
type Started = (RelayNode, Option<Arc<VersionHistory>>);

/// How often to look whether the engine has all edits of a document.
const UNSENT_POLL_EVERY: Duration = Duration::from_millis(50);

/// The newest records of a document that stay in memory, where they take several times their bytes. The store has the others.
const LOG_MEMORY_BYTES: usize = 4 << 10;

/// The log of a document is at most one of so many parts of the account, as loads and compactions hold all of it.
const LOG_PART: usize = 24;

/// So many frames that wait for one document hold memory: one is read, and one is next. A busy document leaves the rest to others.
const FRAMES_WITH_MEMORY_MAX: usize = 2;

/// So many documents are read from the disk at once.
const OPENING_MAX: usize = 8;
/// So many are closed at once.
const CLOSING_MAX: usize = 256;
/// After this time, one that is being closed no longer holds up the others.
const CLOSING_AWAITED: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(crate) struct OpenDocuments(Arc<Table>);

/// The state behind [`OpenDocuments`].
///
/// The map of slots is locked for moments only. Opening and closing hold the slot of their own document, so a slow
/// store delays only those who want that document.
struct Table {
    opener: Arc<Opener>,
    opening: Blocking,
    admission: OnceLock<Arc<Admission>>,
    /// One permit for each document that may be open.
    room: Arc<Semaphore>,
    replication: Arc<dyn Replication>,
    /// The documents that [`OpenDocuments::close_idle`] has to look at, as something has happened in them.
    dirty: Dirty,
    /// The estimated memory of the open documents.
    bytes: Arc<AtomicU64>,
    sleep_after: SleepAfter,
    /// The slot of each document that is open, opening or closing. `None` once the relay has closed all for good.
    slots: Mutex<Option<BTreeMap<ScopeId, Arc<Slot>>>>,
}

/// The lock under which one document is opened, entered and closed, as two replicas must not open one store.
#[derive(Default)]
struct Slot(tokio::sync::Mutex<Option<Opened>>);

/// An open document.
struct Opened {
    document: ScopeId,
    node: Arc<RelayNode>,
    /// Counts the document against the maximum of open ones.
    room: OwnedSemaphorePermit,
    /// When the document was first found unused. `None` while it is in use.
    left: Option<Instant>,
    /// Keeps an unused document from falling asleep, as closing it would load it again.
    awake_while_left: Option<Awake>,
    /// Each guest of a client holds a clone, so the reference count tells whether there are any.
    clients: Arc<()>,
    /// The same count for the guests of other relays that are here for their clients, or to copy the document.
    relays: Arc<()>,
    /// When the document was first found without clients.
    clients_left: Option<Instant>,
    /// The role in which this relay has entered the same document at its peers, and the links to them.
    links: (Option<Who>, Vec<Service>),
    outbox: Option<Box<dyn Outbox>>,
    statistics: Statistics,
    loader: Arc<Loader>,
    history: Option<Arc<VersionHistory>>,
    replication: Arc<dyn Replication>,
    /// The number of dots that it had received when it was opened. At closing, this shows whether it has changed.
    dots: u64,
    weight: Weight,
    /// Limits the frames that hold memory while they wait for this document.
    turns: Arc<Semaphore>,
}

/// One document's part of a sum.
struct Weight {
    sum: Arc<AtomicU64>,
    bytes: u64,
}

impl Weight {
    fn set(&mut self, bytes: u64) {
        self.sum.fetch_add(bytes.wrapping_sub(std::mem::replace(&mut self.bytes, bytes)), Ordering::Relaxed);
    }
}

impl Drop for Weight {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Who enters a document.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Who {
    Client,
    /// Another relay, for its own clients.
    Relay,
    /// Another relay that votes, as somebody is in the document there. Two relays would keep it open for each other, so it
    /// is kept open for none of them.
    Voter,
    /// A relay that keeps its store, or the engine, complete. It brings its own links.
    Copier,
}

impl Opened {
    /// Sets up a node that has just started as an open document without guests: charges it to the memory account, lets
    /// it sleep, and connects it to the engine.
    fn new(
        document: ScopeId,
        ((node, history), statistics): (Started, Statistics),
        room: OwnedSemaphorePermit,
        Table { replication, bytes, admission, sleep_after, .. }: &Table,
    ) -> Self {
        if let Some(admission) = admission.get() {
            statistics.charge.attach(&admission.budget);
            statistics.charge.report_to(admission, document);
        }
        Self {
            loader: Loader::attach(
                document,
                &node.core.driver(),
                admission.get().cloned(),
                Arc::clone(sleep_after),
                statistics.clone(),
            ),
            turns: Arc::new(Semaphore::new(FRAMES_WITH_MEMORY_MAX)),
            weight: Weight { sum: Arc::clone(bytes), bytes: 0 },
            dots: node.core.read(|replica| replica.received().len()),
            outbox: replication.outbox(&node, &statistics.charge),
            document,
            node: Arc::new(node),
            room,
            statistics,
            history,
            replication: Arc::clone(replication),
            left: None,
            awake_while_left: None,
            clients: Arc::default(),
            relays: Arc::default(),
            clients_left: None,
            links: (None, Vec::new()),
        }
    }

    /// Creates a guest in the role `who`, resets the idle timers that this role ends, and links the document to the
    /// peers if that is needed now.
    fn add_guest(&mut self, who: Who, dirty: &Dirty) -> Guest {
        let keeps_open = match who {
            Who::Client => Some(Arc::clone(&self.clients)),
            Who::Relay | Who::Copier => Some(Arc::clone(&self.relays)),
            Who::Voter => None,
        };
        self.left.take_if(|_| keeps_open.is_some());
        self.clients_left.take_if(|_| who == Who::Client);

        // `links.0` is the role of the present links. This only adds links, or raises their role to `Relay`;
        // `unlink_if_idle` ends them later. A copier brings links of its own.
        let needed = self.needed_links();
        if who != Who::Copier && (needed == Some(Who::Relay) || self.links.0.is_none()) {
            self.link(needed);
        }

        Guest {
            node: Arc::clone(&self.node),
            statistics: self.statistics.clone(),
            loader: Arc::clone(&self.loader),
            history: self.history.clone(),
            turns: Arc::clone(&self.turns),
            _held: keeps_open,
            _marker: dirty.marker(self.document),
        }
    }

    /// Returns the role in which this relay has to enter the same document at its peers now, or `None` if it needs no
    /// links.
    fn needed_links(&self) -> Option<Who> {
        if Arc::strong_count(&self.clients) > 1 {
            return Some(Who::Relay);
        }
        let for_vote = Arc::strong_count(&self.relays) > 1 && self.statistics.known().stands;
        for_vote.then_some(Who::Voter)
    }

    /// Replaces the links to the peers by links in the role `needed`, unless they have that role already.
    fn link(&mut self, needed: Option<Who>) {
        if self.links.0 == needed {
            return;
        }
        self.links = (needed, needed.map_or_default(|who| self.replication.link(self.document, &self.node, who)));
    }

    /// Whether it has edits that the engine lacks.
    fn has_unsent(&self) -> bool {
        self.outbox.as_ref().is_some_and(|outbox| outbox.has_unsent())
    }

    /// Returns true if no guest keeps the document open. Guests in the role of a voter do not count.
    fn is_unused(&self) -> bool {
        Arc::strong_count(&self.clients) == 1 && Arc::strong_count(&self.relays) == 1
    }

    /// Ends the links that were made for clients, once the document has had no client for the time `idle`.
    fn unlink_if_idle(&mut self, idle: Duration) {
        if Arc::strong_count(&self.clients) > 1 {
            self.clients_left = None;
        } else if self.clients_left.get_or_insert_with(Instant::now).elapsed() >= idle {
            self.link(self.needed_links());
        }
    }

    /// Updates the idle timer, and returns true if the document is to be closed now: its node has stopped, or it has
    /// been unused for the time `idle`. An unused document without any edit is not worth that wait.
    fn should_close(&mut self, idle: Duration) -> bool {
        if self.node.core.is_closed() {
            return true;
        }
        if !self.is_unused() {
            self.left = None;
            self.awake_while_left = None;
            return false;
        }
        self.awake_while_left.get_or_insert_with(|| self.node.core.hold_awake());
        let left = *self.left.get_or_insert_with(Instant::now);
        // One with unsent edits would only be opened again.
        left.elapsed() >= idle && !self.has_unsent() || self.statistics.known().is_empty
    }
}

/// Access to an open document. The document stays open, and does not sleep, until all its guests are dropped.
#[derive(Clone)]
pub struct Guest {
    node: Arc<RelayNode>,
    statistics: Statistics,
    loader: Arc<Loader>,
    pub(crate) history: Option<Arc<VersionHistory>>,
    turns: Arc<Semaphore>,
    /// It is not closed while somebody holds this.
    _held: Option<Arc<()>>,
    /// It is dropped last, so the look that it causes finds this guest gone.
    _marker: Marker,
}

// A program reaches only the node.
impl std::panic::UnwindSafe for Guest {}
impl std::panic::RefUnwindSafe for Guest {}

impl Guest {
    /// The node of the document.
    #[must_use]
    pub fn node(&self) -> &RelayNode {
        &self.node
    }

    /// Waits until the document is loaded, and returns a guest that keeps it from sleeping. Returns `None` if memory is
    /// short.
    async fn wake(mut self) -> Result<Option<Self>, NodeError> {
        let Some(awake) = self.loader.wake().await? else { return Ok(None) };
        Arc::make_mut(&mut self.node).awake = Some(awake);
        Ok(Some(self))
    }

    /// Turns this into a guest that keeps the document open but lets it sleep. Such a guest only passes frames on for a
    /// link, and must not read the data.
    pub(crate) fn for_link(mut self) -> Self {
        Arc::make_mut(&mut self.node).awake = None;
        self
    }

    /// Waits until a frame for this document may reserve memory.
    pub(crate) async fn turn(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.turns).acquire_owned().await.ok()
    }

    /// What a client is told once the document has closed under it.
    pub(crate) fn close_reason(&self) -> CloseReason {
        self.loader.close_reason.get().copied().unwrap_or(CloseReason::STORE_FAILED)
    }

    /// An estimate of the document's memory.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.statistics.known().bytes
    }
}

impl std::fmt::Debug for Guest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Guest").field(&self.node.id()).finish()
    }
}

/// Builds the function that opens a document: it takes the document's store, starts a node on it with the relay's
/// limits, and attaches presence and versions.
pub(super) fn opener(
    repository: &Arc<Repository>,
    rooms: &Arc<Rooms>,
    versions: &Arc<Versions>,
    replication: &Arc<dyn Replication>,
    workers: Workers,
) -> Arc<Opener> {
    let repository = Arc::clone(repository);
    let rooms = Arc::clone(rooms);
    let versions = Arc::clone(versions);
    let replication = Arc::clone(replication);
    Arc::new(move |document| {
        let rooms = Arc::clone(&rooms);
        let Some(store) = repository.open_store(document, Box::new(move || rooms.name_of(document)))? else {
            return Ok(None);
        };

        let tenure = store.tenure.clone();
        let read_only = store.read_only.clone();
        let start = |mut config: Config| {
            // `Rooms` limits the links instead, and tells a refused client why.
            config.limits.links_max = usize::MAX;
            config.limits.log_memory_bytes_max = LOG_MEMORY_BYTES;
            config.limits.log_bytes_max = config.limits.log_bytes_max.min(versions.budget.max() / LOG_PART);

            // Do not delay acknowledgements: one write to the store already covers many edits. If they leave together
            // with the edits of that write, a client wakes up once for both.
            config.timing.announce_after = Duration::ZERO;
            let node =
                AnyNode::start(data_type::<Document, _>(), &workers, Box::new(store), config)?.typed::<Document>();

            // Relays form no group of members. A cluster is too small to need one, and its heartbeats would wake
            // sleeping documents.
            node.core.with_replica(|replica, _| replica.stay_out_of_groups());

            // The node must stop if this relay loses the document's lease, or if a read-only store becomes writable
            // again. Its clients then reconnect, and open it anew.
            if let Some(tenure) = &tenure {
                let report = reporter(Arc::downgrade(&node.core.driver()));
                tenure.on_loss(Box::new(move |fault| report(Done::Failed(fault.into()))));
            }
            if let Some(read_only) = &read_only {
                let report = reporter(Arc::downgrade(&node.core.driver()));
                read_only.on_room(Box::new(move |fault| report(Done::Failed(fault.into()))));
            }
            Ok(node)
        };

        let node = replication.start(document, Box::new(start))?;
        let share = versions.budget.document_max() as u64;
        node.core.with_replica(|replica, _| replica.limit_memory(share, own_limits().seed));
        node.core.observe(Presence::default())?;
        let history = VersionHistory::open(&versions, &repository, tenure, document, &node);
        Ok(Some((node, Some(history))))
    })
}

impl OpenDocuments {
    /// Creates an empty table for at most `open_max` open documents.
    pub(super) fn new(opener: Arc<Opener>, open_max: usize, replication: Arc<dyn Replication>) -> Self {
        let room = Arc::new(Semaphore::new(open_max.min(Semaphore::MAX_PERMITS)));
        Self(Arc::new(Table {
            opener,
            opening: Blocking::new(OPENING_MAX),
            admission: OnceLock::new(),
            room,
            replication,
            dirty: Dirty::default(),
            bytes: Arc::default(),
            sleep_after: SleepAfter::default(),
            slots: Mutex::new(Some(BTreeMap::new())),
        }))
    }

    /// Enters a document, and opens it if necessary. Returns `None` if there is no room for it, or the relay has
    /// closed. A client also gets `None` if the document is empty here, and may still have to be copied from a peer.
    pub(crate) async fn enter(&self, scope: ScopeId, who: Who) -> Result<Option<Guest>, NodeError> {
        let Some(guest) = self.enter_without_catching_up(scope, who).await? else { return Ok(None) };
        let is_empty = || guest.statistics.known().is_empty;
        let may_serve = who != Who::Client || self.0.replication.may_serve(scope, &is_empty).await;
        Ok(may_serve.then_some(guest))
    }

    /// Enters a document like [`enter`](Self::enter), even if it is empty only because it was not copied from the peers
    /// yet.
    pub(crate) async fn enter_without_catching_up(&self, scope: ScopeId, who: Who) -> Result<Option<Guest>, NodeError> {
        let table = Arc::clone(&self.0);
        // Open in a task of its own, which finishes even if the caller goes away. Otherwise the next caller could find
        // the store still in use by the abandoned opening.
        let entered = tokio::spawn(crate::drive::core::aside::task(async move { table.enter(scope, who).await }));
        let Some(guest) = entered.await.expect("opening a store does not panic")? else { return Ok(None) };
        guest.wake().await
    }

    /// Sets after how many milliseconds without a change documents sleep; 0 for only when memory is short.
    pub(super) fn sleep_after(&self, ms: u64) {
        if self.0.sleep_after.swap(ms, Ordering::Relaxed) != ms {
            // The open documents have planned their sleep by the old value.
            for node in self.sample(ScopeId::from_bytes([0; 16]), usize::MAX) {
                node.plan_sleep();
            }
        }
    }

    /// Tells all open documents their quota, and their share of the memory. This wakes none.
    pub(crate) async fn set_quota(&self, bytes_max: u64, memory_max: u64) {
        for (_, slot) in self.0.all() {
            if let Some(opened) = &*slot.0.lock().await {
                opened.node.core.driver().post(move |core| core.set_quota(bytes_max, memory_max));
            }
        }
    }

    /// Closes a document, tells whoever is in it `why`, and does blocking work before anybody can open it again.
    pub(crate) async fn while_closed<R: Send + 'static>(
        &self,
        document: ScopeId,
        why: CloseReason,
        work: impl FnOnce() -> R + Send + 'static,
    ) -> Option<R> {
        let table = Arc::clone(&self.0);
        let task = async move {
            let slot = table.slots(|slots| Some(Arc::clone(slots.as_mut()?.entry(document).or_default())))?;
            let mut locked = slot.0.lock().await;
            if let Some(opened) = locked.take() {
                opened.loader.close_reason.get_or_init(|| why);
                drop(close_document(opened).await);
            }
            let answer = table.opening.run(work).await.ok();

            // `work` may have changed or deleted the stored document. Then release the slot, so that it can be removed.
            table.replication.changed(document);
            drop(locked);
            drop(slot);
            table.forget_empty(document);
            answer
        };
        tokio::spawn(crate::drive::core::aside::task(task)).await.ok()?
    }

    /// Returns the drivers of up to `count` open documents, beginning at the id `from` and wrapping around. It skips
    /// documents whose slot is locked, so it never waits.
    pub(crate) fn sample(&self, from: ScopeId, count: usize) -> Vec<Arc<Driver>> {
        self.0.slots(|slots| {
            let around = slots.iter().flat_map(|slots| slots.range(from..).chain(slots.range(..from)));
            around
                .filter_map(|(_, slot)| Some(slot.0.try_lock().ok()?.as_ref()?.node.core.driver()))
                .take(count)
                .collect()
        })
    }

    /// Counts the documents that are open, or are being opened or closed.
    pub(crate) fn len(&self) -> usize {
        self.0.slots(|slots| slots.as_ref().map_or(0, BTreeMap::len))
    }

    /// Returns true if another document can be opened without closing one.
    pub(crate) fn has_room(&self) -> bool {
        self.0.room.available_permits() > 0
    }

    /// Returns true if a document is open, or is being opened or closed.
    pub(crate) fn has(&self, document: ScopeId) -> bool {
        self.0.slots(|slots| slots.as_ref().is_some_and(|slots| slots.contains_key(&document)))
    }

    /// Closes the documents whose store has failed, those that everybody has left without an edit, and those that were
    /// unused for the time `idle`. The relay calls it each second.
    ///
    /// While the others take more memory than `bytes_max`, it also closes unused ones early, and then asks documents to
    /// sleep. Returns the memory of those that stay open, before any such sleep.
    pub(crate) async fn close_idle(&self, idle: Duration, bytes_max: u64) -> u64 {
        let mut to_close = Vec::new();
        let mut unused = Vec::new();

        // Only documents that are marked as dirty can have changed. One that needs another look is marked again.
        for document in self.0.dirty.take() {
            let Some(slot) = self.0.slots(|slots| slots.as_ref()?.get(&document).cloned()) else { continue };
            // One that is locked is being entered, or left.
            let Ok(mut locked) = slot.0.try_lock() else {
                self.0.dirty.mark(document);
                continue;
            };

            let Some(opened) = locked.as_mut() else {
                self.0.dirty.mark(document);
                to_close.push(document);
                continue;
            };

            opened.unlink_if_idle(idle);
            if opened.should_close(idle) {
                opened.weight.set(0);
                self.0.dirty.mark(document);
                to_close.push(document);
                continue;
            }

            // The document stays open. Update its size, and save a version if one is due.
            let is_weighed = opened.statistics.refresh(&opened.node);
            let is_saved = opened.history.as_ref().is_none_or(|history| history.tick(&opened.node, &opened.loader));

            // Look again if the size or a version is still pending, or if the timer runs that began when the last
            // client left.
            if !is_weighed || !is_saved || opened.clients_left.is_some() {
                self.0.dirty.mark(document);
            }

            let weight = opened.statistics.known().weight();
            opened.weight.set(weight);
            if let Some(since) = opened.left
                && !opened.has_unsent()
            {
                unused.push((since, document, weight));
            }
        }

        // While memory is short, also close unused documents whose time is not up, the longest unused first.
        let mut bytes = self.0.bytes.load(Ordering::Relaxed);
        unused.sort_unstable();
        for (_, document, weight) in unused {
            if bytes > bytes_max {
                bytes = bytes.saturating_sub(weight);
                to_close.push(document);
            }
        }

        self.0.free_by_sleep(bytes.saturating_sub(bytes_max));
        // Each in a task of its own, as it may be busy, or panic.
        let close = |document| {
            let table = Arc::clone(&self.0);
            let closing =
                tokio::spawn(crate::drive::core::aside::task(async move { table.close_unused(document).await }));
            async move { drop(tokio::time::timeout(CLOSING_AWAITED, closing).await) }
        };

        stream::iter(to_close).for_each_concurrent(CLOSING_MAX, close).await;
        bytes
    }

    /// Closes a document without the usual wait, unless somebody is in it or its edits are unsent.
    pub(crate) async fn close_if_left(&self, document: ScopeId) {
        if let Some(slot) = self.0.slots(|slots| slots.as_ref()?.get(&document).cloned())
            && !slot.0.lock().await.as_mut().is_some_and(|opened| opened.should_close(Duration::ZERO))
        {
            return;
        }
        let table = Arc::clone(&self.0);
        let _ = tokio::spawn(crate::drive::core::aside::task(async move { table.close_unused(document).await })).await;
    }

    /// Ends all open documents, as the store that they share has failed.
    pub(crate) fn fail(&self) {
        for (_, slot) in self.0.all() {
            if let Some(core) = slot.0.try_lock().ok().and_then(|opened| Some(opened.as_ref()?.node.core.driver())) {
                core.post(|core| core.done(Done::Failed(StorageFault::Poisoned.into())));
            }
        }
    }

    /// Has each open document's worker call `f` with its node. A sleeping document is loaded first, and skipped if that
    /// fails.
    pub(crate) async fn for_each_node(&self, f: impl FnOnce(&RelayNode) + Clone + Send + 'static) {
        for (_, slot) in self.0.all() {
            if let Some(opened) = &*slot.0.lock().await {
                let node = Arc::clone(&opened.node);
                let f = f.clone();
                let awake = opened.loader.wake_or_give_up().await;
                if awake.is_some() {
                    opened.node.core.driver().post(move |_| {
                        f(&node);
                        drop(awake);
                    });
                }
            }
        }
    }

    /// Waits until all open documents have sent their edits to the engine. The relay calls this before it shuts down.
    pub(crate) async fn wait_until_sent(&self) {
        for (document, _) in self.0.all() {
            self.wait_until_one_is_sent(document).await;
        }
    }

    /// Waits until a document has sent its edits to the engine, or is closed.
    pub(crate) async fn wait_until_one_is_sent(&self, document: ScopeId) {
        let Some(slot) = self.0.slots(|slots| slots.as_ref()?.get(&document).cloned()) else { return };
        while slot.0.lock().await.as_ref().is_some_and(|opened| opened.has_unsent()) {
            tokio::time::sleep(UNSENT_POLL_EVERY).await;
        }

        // If it was closed meanwhile, this hold has kept its slot.
        drop(slot);
        self.0.forget_empty(document);
    }

    /// Closes all documents for good, as the relay shuts down. It closes every one even if some fail, and returns the
    /// first error.
    pub(crate) async fn close(&self) -> Result<(), NodeError> {
        // Taking the map refuses all later openings. One that is under way holds its slot's lock, and is waited for.
        let slots = self.0.slots(Option::take).unwrap_or_default();
        let closing: Vec<_> = slots.into_values().map(Slot::close).collect();
        let outcomes: Vec<_> = stream::iter(closing).buffer_unordered(CLOSING_MAX).collect().await;
        outcomes.into_iter().collect()
    }
}

impl Slot {
    /// Closes the slot's document if it is open, whoever is in it.
    async fn close(self: Arc<Self>) -> Result<(), NodeError> {
        let Some(opened) = self.0.lock().await.take() else { return Ok(()) };
        opened.loader.close_reason.get_or_init(|| CloseReason::SHUTDOWN);
        Box::pin(close_document(opened)).await.1
    }
}

impl Table {
    /// Closes a document, unless somebody has entered it meanwhile.
    async fn close_unused(&self, document: ScopeId) {
        // Hold the slot's lock until the store is closed, so that nobody opens the document before that. A new guest
        // resets `left`, so a document that still has it is still unused.
        if let Some(slot) = self.slots(|slots| slots.as_ref()?.get(&document).cloned())
            && let Ok(mut opened) = slot.0.try_lock()
            && let Some(to_close) = opened.take_if(|opened| opened.left.is_some() || opened.node.core.is_closed())
        {
            drop(close_document(to_close).await);
        }
        self.forget_empty(document);
    }

    /// Calls `f` with the map of slots, under its lock.
    fn slots<R>(&self, f: impl FnOnce(&mut Option<BTreeMap<ScopeId, Arc<Slot>>>) -> R) -> R {
        f(&mut self.slots.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Copies the list of all slots, so that the caller can lock them one by one without holding the map.
    fn all(&self) -> Vec<(ScopeId, Arc<Slot>)> {
        self.slots(|slots| slots.iter().flatten().map(|(document, slot)| (*document, Arc::clone(slot))).collect())
    }

    /// Enters a document through its slot. The slot is created if necessary, and removed again if the document did not
    /// open.
    async fn enter(&self, scope: ScopeId, who: Who) -> Result<Option<Guest>, NodeError> {
        if !self.replication.may_open().await {
            return Ok(None);
        }
        let Some(slot) = self.slots(|slots| Some(Arc::clone(slots.as_mut()?.entry(scope).or_default()))) else {
            return Ok(None);
        };
        let entered = self.enter_slot(&slot, scope, who).await;
        drop(slot);
        self.forget_empty(scope);
        entered
    }

    /// Locks the slot, opens the document unless it is open, and adds a guest. Returns `None` if the relay has closed,
    /// too many documents are open or stored, the document is deleted, or memory is short.
    async fn enter_slot(&self, slot: &Slot, scope: ScopeId, who: Who) -> Result<Option<Guest>, NodeError> {
        let since = Instant::now();
        let mut slot = slot.0.lock().await;
        if self.slots(|slots| slots.is_none()) {
            return Ok(None);
        }
        if let Some(opened) = slot.as_mut().filter(|opened| !opened.node.core.is_closed()) {
            return Ok(Some(opened.add_guest(who, &self.dirty)));
        }

        if let Some(gone) = slot.take() {
            // Its store failed, or somebody who was in it has closed it. What was durable is opened anew.
            drop(close_document(gone).await);
        }

        let Some(room) = self.room().await else {
            // An earlier lack of memory is not the reason for this refusal.
            if let Some(admission) = self.admission.get() {
                admission.forget_refusal(scope);
            }
            return Ok(None);
        };

        // This reserves the memory for the load, until the open document is charged in its place.
        let _loading = match self.admission.get() {
            Some(admission) => match admission.admit(scope, None, since).await? {
                None => return Ok(None),
                loading => loading,
            },
            None => None,
        };

        // Opening reads the disk, so it runs on a thread that may block.
        let opener = Arc::clone(&self.opener);
        let marker = self.dirty.marker(scope);
        let open = move || {
            opener(scope)?
                .map(|started| Statistics::of(&started.0, marker).map(|weighed| (started, weighed)))
                .transpose()
        };
        let opened = self.opening.run(open).await.map_err(|panic| NodeError::StoreFailed(panic.to_string()))??;
        let Some(started) = opened else { return Ok(None) };
        let opened = slot.insert(Opened::new(scope, started, room, self));
        Ok(Some(opened.add_guest(who, &self.dirty)))
    }

    /// Takes a permit for one more open document. If there is none, it closes an unused document and takes over its
    /// permit.
    async fn room(&self) -> Option<OwnedSemaphorePermit> {
        if let Ok(room) = Arc::clone(&self.room).try_acquire_owned() {
            return Some(room);
        }
        for (_, other) in self.all() {
            // One that is locked is being entered, or left.
            let Ok(mut other) = other.0.try_lock() else { continue };
            if let Some(opened) = other.take_if(|opened| opened.is_unused()) {
                return Some(close_document(opened).await.0);
            }
        }
        None
    }

    /// Removes the slot of a document if that is not open, and nobody else holds the slot.
    fn forget_empty(&self, scope: ScopeId) {
        self.slots(|slots| {
            let Some(slots) = slots.as_mut() else { return };
            let idle =
                |slot: &Arc<Slot>| Arc::strong_count(slot) == 1 && slot.0.try_lock().is_ok_and(|slot| slot.is_none());
            if slots.get(&scope).is_some_and(idle) {
                slots.remove(&scope);
            }
        });
    }
}

/// Closes a document and frees its store, even if it still has guests. It also saves the last version, and tells
/// replication if the document has changed.
///
/// Returns the document's permit, and the outcome of closing the store. A caller that only wants the permit may ignore
/// a failure, as all that was acknowledged is durable.
async fn close_document(opened: Opened) -> (OwnedSemaphorePermit, Result<(), NodeError>) {
    // A sleeping document has to be loaded for a clean close, and for its last version.
    let awake = opened.loader.wake_or_give_up().await;

    // Close it on its worker, so that the frames which wait there are handled first.
    let typed = Arc::clone(&opened.node.core);
    let closed = opened.node.core.driver().call(move |core| {
        core.close();
        typed.read(|replica| replica.received().len())
    });
    let received_dots = closed.await;
    let outcome = RelayNode::clone(&opened.node).close().await;
    if let Err(error) = &outcome {
        match opened.loader.close_reason.get().copied() {
            Some(CloseReason::MEMORY_SHORT | CloseReason::MEMORY_LIMIT) => {
                warn!(document = %opened.document, %error, "a document was closed for lack of memory");
            }
            _ => store_failed(opened.document, error),
        }
    }

    let is_stored = outcome.is_ok() && awake.is_some();
    if let Some(history) = &opened.history {
        history.close(&opened.node, is_stored).await;
    }
    if is_stored && opened.outbox.is_some() && !opened.has_unsent() {
        opened.replication.sent(opened.document).await;
    }

    // Each edit adds dots (ids of writes), so another count than at the opening shows a change.
    if received_dots != Some(opened.dots) {
        opened.replication.changed(opened.document);
    }
    (opened.room, outcome)
}
