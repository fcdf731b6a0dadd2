//! The node: a replica with its store, clock and links.
//!
//! A migration makes its edits as a separate state, which is then merged.

pub(crate) mod acking;
pub(crate) mod any;
pub(crate) mod backup;
mod carry;
pub(crate) mod commit;
pub(crate) mod error;
pub(crate) mod expiry;
#[cfg(feature = "feed")]
mod feed;
pub(crate) mod follow;
pub(crate) mod lease;
mod merge;
#[cfg(feature = "metrics")]
mod meter;
pub(crate) mod presence;
pub(crate) mod reading;
mod replicas;
pub(crate) mod rights;
pub(crate) mod session;
pub(crate) mod shared;
mod spread;
mod until;
pub(crate) mod voters;
pub(crate) mod wishes;

use std::cell::Cell;
use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use crdt_core::clocks::DotSet;
use crdt_core::conflicts::Conflict;
use crdt_core::migrations::{Migration, Migrator};
use crdt_core::plain::Shape;
use crdt_core::{Causal, ReplicaId, Timestamp};

use self::acking::Home;
use self::any::{AnyNode, Threads};
use self::shared::Shared;
use crate::drive::core::any::AnyEditor;
use crate::drive::core::disk::Plain;
use crate::drive::core::watch::Watch;
use crate::drive::core::workers::Workers;
use crate::drive::core::{Data, Durable, Events};
use crate::model::{Erased, Holds as _, data_type, with_editor};
use crate::persistence::Storage;
use crate::primitives::{Config, Event, NodeError, StorageError, Ticket};
use crate::replica::Health;
use crate::wire::Stats;

/// A running replica: a [`Replica`](crate::sans_io::Replica) with its store, its clock and its links (feature `drive`). This is the type that
/// a [service](crate::service) uses.
///
/// Begin with [`open`](Self::open), [`edit`](Self::edit), [`read`](Self::read), [`health`](Self::health) and [`close`](Self::close).
/// The other methods are for particular needs.
///
/// A node needs no async runtime: it starts two threads, one for the store and one for timers. Many nodes can
/// share [`Workers`] instead. Everything that takes time
/// returns a value that you can either `.await` or block on with `.wait()`.
///
/// Clones are handles to the same node. When the last handle is dropped, the links are closed and all pending edits are
/// still written to the store.
///
/// ```
/// use crdt_sync::service::*;
///
/// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("groceries")))?;
/// node.edit(|set| set.insert("milk")).wait()?;                  // or `.await?`; the edit is on disk afterwards
/// assert!(node.read(|set| set.contains("milk")));
/// node.close().wait()?;
/// # Ok::<(), crdt_sync::drive::NodeError>(())
/// ```
pub struct Node<S: Data> {
    pub(crate) core: Arc<Shared>,
    threads: Arc<Threads>,
    /// The handles of a relay's guests keep their document awake.
    pub(crate) awake: Option<crate::drive::core::sleep::Awake>,
    data: PhantomData<fn() -> S>,
}

// An edit whose closure panics is undone, so a panic leaves a node as it was.
impl<S: Data> std::panic::UnwindSafe for Node<S> {}
impl<S: Data> std::panic::RefUnwindSafe for Node<S> {}

impl<S: Data> Clone for Node<S> {
    fn clone(&self) -> Self {
        Self {
            core: Arc::clone(&self.core),
            threads: Arc::clone(&self.threads),
            awake: self.awake.clone(),
            data: PhantomData,
        }
    }
}

impl<S: Data> std::fmt::Debug for Node<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node").field("id", &self.id()).finish_non_exhaustive()
    }
}

impl<S: Data> Node<S> {
    /// Opens the replica in this store. An empty store gets a new replica.
    ///
    /// # Errors
    /// If the store can't be read, is damaged, or holds the data of another scope. The store is not changed.
    pub fn open(storage: impl Storage + Send + 'static, config: Config) -> Result<Self, NodeError> {
        Self::open_on(&Workers::for_one_node().map_err(StorageError::from)?, storage, config)
    }

    /// Like [`open`](Self::open), but the node starts no threads: it shares these with other nodes, of any data type.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn open_on(
        workers: &Workers,
        storage: impl Storage + Send + 'static,
        config: Config,
    ) -> Result<Self, NodeError> {
        AnyNode::start(data_type::<S, _>(), workers, Box::new(Plain(storage)), config).map(AnyNode::typed)
    }

    /// Edits the data. The closure runs at once, and readers of this node see the edit when this method returns.
    ///
    /// Wait for the returned [`Pending`] to know that the edit is on disk. It resolves to the return value of the
    /// closure. Dropping it does not undo the edit.
    ///
    /// If the edit is refused, for example with [`EditError::Busy`](crate::sans_io::EditError::Busy), the data does not change
    /// and [`Pending`] resolves to the error.
    ///
    /// To undo edits later, record them in a [`History`](crdt_core::undo::History):
    ///
    /// ```
    /// # use crdt_core::undo::History;
    /// # use crdt_core::Text;
    /// # use crdt_sync::{Config, MemoryStorage, ScopeId, drive::Node};
    /// # let node = Node::<Text>::open(MemoryStorage::new(), Config::new(ScopeId::from_bytes([1; 16])))?;
    /// let mut history = History::new(100);
    /// node.edit(|text| text.push("milk")).wait()?;
    /// node.edit(|text| history.record(text, |text| text.splice(.., "tea"))).wait()?.keep();
    /// node.edit(|text| history.undo(text)).wait()?.keep();
    /// assert_eq!(node.read(|text| text.to_string()), "milk");
    /// # Ok::<(), crdt_sync::drive::NodeError>(())
    /// ```
    ///
    /// # Panics
    /// If the closure panics, or calls a method of this node other than [`id`](Self::id), [`stamp`](Self::stamp) and
    /// [`now`](Self::now). The data does not change, and the node remains usable.
    pub fn edit<R>(&self, f: impl FnOnce(&mut S::Cursor<'_>) -> R) -> Pending<R> {
        let Ok(pending) = self.try_edit(|cursor| Ok::<_, !>(f(cursor)));
        pending
    }

    /// Like [`edit`](Self::edit), with a closure that may fail. If it does, its changes are undone.
    ///
    /// # Errors
    /// The error of the closure.
    ///
    /// # Panics
    /// As [`edit`](Self::edit).
    pub fn try_edit<R, E>(&self, f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>) -> Result<Pending<R>, E> {
        match guarded::<S, _, _>(f, |editor, returned| self.core.apply_edit(editor, returned)) {
            Ok(Ok(done)) => Ok(self.pending(Ok(done))),
            Ok(Err(error)) => Err(error),
            Err(refused) => Ok(self.pending(Err(refused))),
        }
    }

    /// Wraps the result of an operation in a [`Pending`], which resolves when its ticket is durable, or at once to its
    /// error.
    pub(crate) fn pending<R>(&self, done: Result<(R, Ticket), NodeError>) -> Pending<R> {
        Pending {
            outcome: Some(done),
            is_urged: false,
            home: self.core.home(),
            durable: Arc::clone(&self.core.durable),
        }
    }

    /// A timestamp for the next write to an [`LwwRegister`](crdt_core::LwwRegister) or [`LwwMap`](crdt_core::types::map::LwwMap).
    ///
    /// It is later than every timestamp that this node has issued, and later than those of all edits that peers have
    /// pushed to it. There are two exceptions: edits from peers whose clocks are ahead by more than
    /// [`skew_ms_max`](crate::Limits::skew_ms_max), and edits that arrived as part of a whole or partial state, in a
    /// repair or a parcel. This matters for concurrent writes only: a write always wins over a write that it has seen.
    ///
    /// You can call this in the closure of an edit, a commit or a read.
    ///
    /// ```
    /// use crdt_core::LwwRegister;
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// let node = Node::<LwwRegister<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("title")))?;
    /// node.edit(|title| title.write(node.stamp(), "Notes")).wait()?;
    /// # Ok::<(), crdt_sync::drive::NodeError>(())
    /// ```
    #[must_use]
    pub fn stamp(&self) -> Timestamp {
        self.core.stamp()
    }

    /// Reads the data. The closure also sees edits that were made here and are not on disk yet.
    ///
    /// # Panics
    /// As [`edit`](Self::edit).
    pub fn read<R>(&self, f: impl FnOnce(&S) -> R) -> R {
        self.core.read(|replica| f(replica.data::<S>()))
    }

    /// Reads the data together with its causal history, from which you can compute digests and deltas.
    ///
    /// # Panics
    /// As [`read`](Self::read).
    pub fn read_causal<R>(&self, f: impl FnOnce(&Causal<S>) -> R) -> R {
        self.core.read(|replica| f(replica.data::<S>()))
    }

    /// The replica id under which this node writes. It changes if the identity is lost. It is also a temporary one for
    /// a while after the computer was restarted; see [`take_former_id`](Self::take_former_id).
    ///
    /// You can call this in the closure of an edit, a commit or a read.
    #[must_use]
    pub fn id(&self) -> ReplicaId {
        self.core.id()
    }

    /// Confirms that no older copy of the store was restored, so that the node can use its former id at once.
    ///
    /// After a restart of the computer, the node writes under a fresh id until peers confirm that no edits are missing;
    /// see `docs/operation/backups.md` in the repository.
    ///
    /// Call this if there is no such peer and you need to spend from bounded counters, or a vote: both belong to the former
    /// id. If the store is an older copy after all, edits may be lost, also acknowledged ones.
    pub fn take_former_id(&self) {
        self.core.take_former_id();
    }

    /// Returns the hidden edits that the data holds, and tells subscribers of later ones as [`Event::Conflicts`]. Call it before you
    /// connect or edit, as later edits sweep some away. `shape` is `S::plain_shape()`, unless the data is a `Document`.
    pub fn watch_conflicts(&self, shape: Shape) -> Vec<Conflict> {
        self.core.watch_conflicts(shape)
    }

    /// Runs a [`Migration`], unless some replica has. `fill` reads the present data, and writes the new fields. Call it after
    /// opening, and again after a sync. Returns whether anything changed; if the store has failed, nothing does.
    ///
    /// # Errors
    /// That of `fill`.
    pub fn migrate<E: From<crdt_core::EditError>>(
        &self,
        name: &str,
        fill: impl Fn(&S, &mut S::Cursor<'_>) -> Result<(), E>,
    ) -> Result<bool, E> {
        self.migrate_with(Migrator::new(Migration::named(name)), fill)
    }

    /// Like [`migrate`](Self::migrate), with a [`Migrator`] that names the old fields. The node tells it the time, and whether it
    /// may only read at its server. To see what this removes, call [`Migrator::replaced`] first.
    ///
    /// # Errors
    /// That of `fill`.
    pub fn migrate_with<E: From<crdt_core::EditError>>(
        &self,
        migrator: Migrator,
        fill: impl Fn(&S, &mut S::Cursor<'_>) -> Result<(), E>,
    ) -> Result<bool, E> {
        self.migrate_reporting(migrator, fill).map(|(has_changed, _)| has_changed)
    }

    /// Runs a migration as [`migrate_with`](Self::migrate_with) does. Returns whether the data has changed, and a state
    /// for each earlier result of the migration that this run has removed, as `Migrator::replaced` gives them.
    pub(crate) fn migrate_reporting<E: From<crdt_core::EditError>>(
        &self,
        migrator: Migrator,
        fill: impl Fn(&S, &mut S::Cursor<'_>) -> Result<(), E>,
    ) -> Result<(bool, Vec<Causal<S>>), E> {
        let migrator = self.core.configure_migrator(migrator);
        let (filled, replaced) =
            self.read_causal(|state| (migrator.run(state, |new| fill(state, new)), migrator.replaced(state)));
        let filled = filled?;

        // A run may write only the migration's own records, which is no change of the data.
        let changes_data = Migration::changes_data(filled.seen());
        Ok((self.merge_migration(filled) && changes_data, replaced))
    }

    /// Says that the edits which a migration has [missed](Migrator::missed) are dealt with, on all replicas.
    pub fn dismiss_missed(&self, migrator: Migrator) {
        let migrator = self.core.configure_migrator(migrator);
        self.merge_migration(self.read_causal(|state| migrator.dismiss(state)));
    }

    /// Merges the state that a migrator has written, and returns whether it was new.
    pub(crate) fn merge_migration(&self, written: Causal<S>) -> bool {
        self.core.merge_migration(Erased::from_delta(written.into_delta()))
    }

    /// The dots of all edits that were applied here: own edits, and those of peers.
    #[must_use]
    pub fn received(&self) -> DotSet {
        self.core.read(|replica| replica.received().clone())
    }

    /// Statistics since the node was opened, and its current memory use.
    #[must_use]
    pub fn stats(&self) -> Stats {
        self.core.stats()
    }

    /// Returns the node's health: whether it accepts edits, which peers are linked, and which voters are reachable.
    /// [`Health::is_ready`] sums it up for a load balancer.
    #[must_use]
    pub fn health(&self) -> Health {
        self.core.health()
    }

    /// The number of edits made here that the slowest active peer has not acknowledged yet; 0 without peers.
    #[must_use]
    pub fn behind(&self) -> u64 {
        self.core.behind()
    }

    /// Subscribes to events from now on. The first subscriber also receives [`Event::RolledBack`] if opening the store
    /// caused it.
    /// It also receives each earlier [`Event::Reissued`] and [`Event::Contested`].
    ///
    /// To hear of one key or path, own edits included, use [`follow`](Self::follow).
    #[must_use]
    pub fn subscribe(&self) -> Subscription {
        self.core.subscription()
    }

    /// Writes all pending edits, closes all links and marks the store as cleanly closed. Wait for the result; after
    /// that, the store can be opened again. Edits through other handles to this node then fail with
    /// [`NodeError::Closed`].
    ///
    /// This has no time limit: a store that hangs in a write can't be released.
    #[must_use = "the node is closed once this was awaited or waited for"]
    pub fn close(self) -> Closing<S> {
        let ticket = self.core.close();
        Closing { ticket, threads: self.threads, data: PhantomData }
    }

    /// Runs a closure on the store's thread, after all edits made so far have been written. Meanwhile edits and links
    /// go on, but nothing becomes durable until the closure returns.
    pub fn with_store(&self, f: impl FnOnce(&mut dyn Storage) + Send + 'static) {
        self.core.flush();
        self.core.disk.run(Box::new(f));
    }
}

/// Runs an application's closure as an edit. It erases the closure's type, and passes it to `run` with the flag that
/// `Driver::edit` takes, which is set once the closure has returned. That tells its panics from those of this library.
///
/// The outer error is the node's refusal, and the inner one is that of the closure.
fn guarded<S: Data, R, E>(
    f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    run: impl FnOnce(&mut AnyEditor<'_>, &Cell<bool>) -> Result<Option<Ticket>, NodeError>,
) -> Result<Result<(R, Ticket), E>, NodeError> {
    let returned = Cell::new(false);
    let edit = |cursor: &mut S::Cursor<'_>| {
        let answer = f(cursor);
        returned.set(true);
        answer
    };
    with_editor::<S, Erased, _, _, _, _>(edit, |editor| run(editor, &returned))
}

/// An edit, or another operation, whose result is being written to disk. `.await` it, or call [`wait`](Self::wait).
#[must_use = "an edit is durable once this was awaited or waited for"]
pub struct Pending<R> {
    outcome: Option<Result<(R, Ticket), NodeError>>,
    /// Somebody waits, and the node knows.
    is_urged: bool,
    home: Arc<dyn Home>,
    durable: Arc<Watch<Durable>>,
}

impl<R> std::fmt::Debug for Pending<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let ticket = self.outcome.as_ref().and_then(|outcome| outcome.as_ref().ok()).map(|(_, ticket)| ticket);
        f.debug_struct("Pending").field("ticket", &ticket).finish_non_exhaustive()
    }
}

impl<R> Pending<R> {
    /// Blocks the thread until the edit is on disk. Returns what the closure of the edit returned.
    ///
    /// # Errors
    /// If the edit was refused, or if the store failed before the edit was durable. In the second case the edit may be
    /// kept or lost, as after a crash. In the default durability, no peer has received it.
    ///
    /// If the store hangs, the wait ends with [`NodeError::StoreStalled`], and the edit stands.
    pub fn wait(mut self) -> Result<R, NodeError> {
        let ticket = match &self.outcome {
            Some(Ok((_, ticket))) => *ticket,
            _ => return Err(self.refusal()),
        };
        self.urge();
        let outcome = self.durable.wait(None, |durable| durable.reached_or_stalled(ticket));
        outcome.expect("without a deadline it is waited for the answer")?;
        self.take()
    }

    fn urge(&mut self) {
        if !std::mem::replace(&mut self.is_urged, true) {
            self.home.urge();
        }
    }

    pub(crate) fn home(&self) -> Arc<dyn Home> {
        Arc::clone(&self.home)
    }

    fn refusal(&mut self) -> NodeError {
        match self.outcome.take() {
            Some(Err(error)) => error,
            _ => NodeError::Closed,
        }
    }

    fn take(&mut self) -> Result<R, NodeError> {
        match self.outcome.take() {
            Some(outcome) => outcome.map(|(answer, _)| answer),
            None => Err(NodeError::Closed),
        }
    }
}

impl<R: Unpin> Future for Pending<R> {
    type Output = Result<R, NodeError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let ticket = match &self.outcome {
            Some(Ok((_, ticket))) => *ticket,
            _ => return Poll::Ready(Err(self.refusal())),
        };
        self.urge();
        match self.durable.poll(context, |durable| durable.reached_or_stalled(ticket)) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(Ok(())) => Poll::Ready(self.take()),
            Poll::Ready(Err(error)) => Poll::Ready(Err(error)),
        }
    }
}

/// A node that is being closed. `.await` it, or call [`wait`](Self::wait).
#[must_use = "the node is closed once this was awaited or waited for"]
pub struct Closing<S: Data> {
    ticket: Ticket,
    threads: Arc<Threads>,
    data: PhantomData<fn() -> S>,
}

impl<S: Data> std::fmt::Debug for Closing<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Closing").finish_non_exhaustive()
    }
}

impl<S: Data> Closing<S> {
    /// Blocks the thread until the store is closed.
    ///
    /// # Errors
    /// If the store failed before everything was written.
    pub fn wait(self) -> Result<(), NodeError> {
        self.threads.wait_closed(self.ticket)
    }
}

impl<S: Data> Future for Closing<S> {
    type Output = Result<(), NodeError>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.threads.poll_closed(self.ticket, context)
    }
}

/// The events of a node since [`Node::subscribe`].
///
/// At most 1,024 events wait. If more arrive, the oldest are dropped; [`missed`](Self::missed) says how many.
#[derive(Debug)]
pub struct Subscription {
    events: Arc<Watch<Events>>,
}

impl Subscription {
    /// Waits for the next event. Returns `None` once the node is closed.
    pub async fn next(&mut self) -> Option<Event> {
        self.events.when(Self::take).await
    }

    /// Blocks the thread until the next event. Returns `None` after this time, or once the node is closed.
    pub fn wait(&mut self, for_at_most: Duration) -> Option<Event> {
        self.events.wait(Some(Instant::now() + for_at_most), Self::take).flatten()
    }

    /// The number of events that were dropped since the last call because too many waited.
    pub fn missed(&mut self) -> u64 {
        self.events.update(|events| std::mem::take(&mut events.missed))
    }

    fn take(events: &mut Events) -> Option<Option<Event>> {
        match events.queue.pop_front() {
            Some(event) => Some(Some(event)),
            None => events.closed.then_some(None),
        }
    }
}
