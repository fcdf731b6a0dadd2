//! An open document.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::conflicts::{Conflict, Mismatch};
use crdt_core::dot_store::DotStore;
use crdt_core::undo::History;
use crdt_core::values::Element;
use crdt_core::{Causal, Edit, ReplicaId, Timestamp};

use super::events::{DocEvents, Origin};
use super::migrations::Migrations;
use super::registry::Found;
use super::running::Running;
use super::{Documents, Promise, Status};
use crate::drive::core::later::Later;
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::drive::node::error::Error;
use crate::drive::node::follow::Follower;
use crate::drive::node::presence::Presence;
use crate::model::{DeltaOps as _, Erased, ErasedDelta, Holds as _, data_type, with_editor};
use crate::primitives::{ErrorKind, NodeError, Ticket};

const UNDO_STEPS_MAX: usize = 200;
/// Pages take the same.
const PRESENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// The type of a document: a struct with `#[derive(Crdt)]` or of [`fields!`](crdt_core::fields), or [`Document`](crdt_core::Document).
pub trait Schema: Data + for<'a> DotStore<Cursor<'a>: AsMut<Edit<'a, Self>>> {}

impl<S: Data + for<'a> DotStore<Cursor<'a>: AsMut<Edit<'a, S>>>> Schema for S {}

/// A handle for reading and editing an open document of [`Documents`].
///
/// Clones share the document. Dropping the last one closes it, and blocks until its edits are on disk.
///
/// A closure that you pass to one of its methods must not call the same document: that panics. It may call `id`, `stamp`
/// and `now` of its [node](Self::node).
pub struct Doc<S: Schema>(pub(super) Arc<Inner<S>>);

pub(super) struct Inner<S: Schema> {
    node: Node<S>,
    pub(super) running: Arc<Running>,
    history: Mutex<History<S>>,
    undo_count: AtomicU64,
    /// The edits from before this opening. Whoever has signed in among them may be another user.
    earlier: DotSet,
    /// The id under which this opening has edited last. It no longer counts for an earlier user.
    writer: Mutex<Option<ReplicaId>>,
    /// Held while the local versions are changed.
    pub(super) versions: Mutex<()>,
    pub(super) migrations: Migrations<S>,
    pub(super) documents: Documents,
}

/// What an edit is to the history.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Step {
    New,
    Joined,
    Undo,
    Redo,
}

type Closure<'f, S> = dyn FnMut(&mut <S as DotStore>::Cursor<'_>, Timestamp) -> Result<(), Error> + 'f;

impl<S: Schema> Doc<S> {
    /// Opens a document, or returns a further handle if it is open already. It blocks, and fails if the document is
    /// open as another type.
    pub(super) fn open(documents: &Documents, name: &str) -> Result<Self, Error> {
        // Wait for the sole right to the document in the store. `true` accepts a handle that is open already instead.
        let (running, node) = match documents.registry().claim(name, true)? {
            Found::Free(claim) => Running::start(claim, data_type::<S, _>())?,
            Found::Open(doc) => {
                return doc.downcast().map(Self).map_err(|_| {
                    Error::new(ErrorKind::Busy, "the document is open as another type: drop those handles first")
                });
            }
        };

        let history = Mutex::new(History::new(UNDO_STEPS_MAX));
        let node = node.typed();
        let inner = Arc::new(Inner {
            earlier: node.received(),
            writer: Mutex::new(None),
            node,
            running,
            history,
            undo_count: AtomicU64::new(0),
            versions: Mutex::new(()),
            migrations: Migrations::default(),
            documents: documents.clone(),
        });

        // Let later calls of `open` share this handle, and connect to the server.
        inner.running.register(Some(Arc::downgrade(&inner) as _));
        Ok(Self(inner))
    }

    /// Returns the name of the document.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.0.running.name
    }

    /// Returns the underlying node, for commits, consistency levels and sessions. Plain edits made through the node are
    /// synced, but they cause no events and cannot be undone.
    #[must_use]
    pub fn node(&self) -> &Node<S> {
        &self.0.node
    }

    /// Reads the data.
    pub fn read<R>(&self, f: impl FnOnce(&S) -> R) -> R {
        self.node().read(f)
    }

    /// Makes one edit, which is one undo step. The closure runs at once, and gets a timestamp for writing registers.
    /// The promise resolves when the edit is on disk.
    ///
    /// # Errors
    /// If the edit is refused, for example because a position is out of bounds; then nothing has changed. It also fails
    /// if the store does.
    pub fn edit<R: Send + 'static>(&self, f: impl FnOnce(&mut S::Cursor<'_>, Timestamp) -> R) -> Promise<R> {
        self.record(Step::New, |root, now| Ok(f(root, now)))
    }

    /// Like [`edit`](Self::edit), with a closure that may fail. If it fails, nothing has changed.
    pub fn try_edit<R: Send + 'static>(
        &self,
        f: impl FnOnce(&mut S::Cursor<'_>, Timestamp) -> Result<R, Error>,
    ) -> Promise<R> {
        self.record(Step::New, f)
    }

    /// Like [`edit`](Self::edit), but joins the undo step of the previous edit. Use it for the keystrokes of one word.
    pub fn continue_edit<R: Send + 'static>(&self, f: impl FnOnce(&mut S::Cursor<'_>, Timestamp) -> R) -> Promise<R> {
        self.record(Step::Joined, |root, now| Ok(f(root, now)))
    }

    /// Undoes the latest local edit, and returns whether there was one. The edits of others stay. The history holds up
    /// to 200 edits made since the document was opened.
    pub fn undo(&self) -> Promise<bool> {
        self.0.undo_count.fetch_add(1, Ordering::Relaxed);
        self.change(Step::Undo, &mut |_, _| Ok(()))
    }

    /// Undoes the last undo.
    pub fn redo(&self) -> Promise<bool> {
        self.change(Step::Redo, &mut |_, _| Ok(()))
    }

    /// Returns whether there is a step to undo.
    #[must_use]
    pub fn can_undo(&self) -> bool {
        self.read(|_| self.history().can_undo())
    }

    /// Returns whether there is a step to redo.
    #[must_use]
    pub fn can_redo(&self) -> bool {
        self.read(|_| self.history().can_redo())
    }

    /// Adds initial content made by [`seed`](super::seed), and returns whether it was added. It does nothing if this
    /// device knows of any edit to the document. Call it when you create the document, or after the first sync.
    pub fn plant(&self, seed: &Causal<S>) -> Promise<bool> {
        let planted = self.node().pending(plant(&self.node().core, &|| Erased::from_delta(seed.to_delta())));
        Later::new(async { Ok(planted.await?) })
    }

    /// Returns whether the document is stored and synced.
    #[must_use]
    pub fn status(&self) -> Status {
        self.0.running.tracker.read(|tracker| tracker.status)
    }

    /// Waits until it is [synced](Status::Synced). Only then is an empty document known to be empty.
    ///
    /// # Errors
    /// [`Offline`](ErrorKind::Offline) if `within` passes first. It fails at once if the status shows that waiting will
    /// not help.
    pub fn synced(&self, within: Duration) -> Promise<()> {
        let running = Arc::clone(&self.0.running);
        self.0.documents.when_synced(within, move |state| {
            let own = state
                .open
                .get(&running.name)
                .filter(|slot| slot.running.as_ref().is_some_and(|it| Arc::ptr_eq(it, &running)));
            own.map_or(Status::Closed, |slot| slot.status)
        })
    }

    /// Subscribes to the events of the document. The first event is its current status.
    #[must_use]
    pub fn subscribe(&self) -> DocEvents {
        self.read_and_subscribe(|_| ()).1
    }

    /// Reads the data and subscribes in one step, so the events report exactly the changes after this read.
    pub fn read_and_subscribe<R>(&self, f: impl FnOnce(&S) -> R) -> (R, DocEvents) {
        self.node().core.with_replica(|replica, _| {
            replica.report_changes(true);
            (f(replica.data::<S>()), self.0.running.tracker.update(|tracker| tracker.subscribers.add(tracker.status)))
        })
    }

    /// Watches one key or path for changes, including local edits and undo; see [`Node::follow`].
    ///
    /// # Errors
    /// [`InvalidData`](ErrorKind::InvalidData) if the type has no such place.
    pub fn follow<'a, R>(
        &self,
        path: impl IntoIterator<Item: Into<crdt_core::Value>>,
        read: impl FnMut(&S) -> R + Send + 'a,
    ) -> Result<Follower<'a, R>, Error> {
        self.node().follow(path, read)
    }

    /// Watches which keys of a map, or elements of a set, change; see [`Node::follow_keys`].
    ///
    /// # Errors
    /// [`InvalidData`](ErrorKind::InvalidData) if the type has no map or set at that place.
    pub fn follow_keys<'a, K: Element + Send, R>(
        &self,
        path: impl IntoIterator<Item: Into<crdt_core::Value>>,
        read: impl FnMut(&S, &K) -> R + Send + 'a,
    ) -> Result<Follower<'a, Vec<(K, R)>>, Error> {
        self.node().follow_keys(path, read)
    }

    /// Returns the edits that concurrent ones have hidden, and tells subscribers of later ones. Call it before you edit.
    ///
    /// The first call also returns the conflicts that arose while the closed document was sent.
    pub fn watch_conflicts(&self) -> Vec<Conflict> {
        self.node().core.with_replica(|replica, _| self.0.running.watch_conflicts(replica, S::plain_shape()))
    }

    /// Writes a hidden edit again. A removed item around it comes back whole if it went after [`watch_conflicts`](Self::watch_conflicts).
    pub fn write_again(&self, conflict: &Conflict) -> Promise<()> {
        let mut conflict = conflict.clone();
        conflict.edit = self.node().core.with_replica(|replica, _| Running::complete(replica, &conflict.edit));
        let is_of_form = conflict.edit.is_empty();
        let around = self
            .node()
            .core
            .with_replica(|replica, _| is_of_form.then(|| Running::removed_around(replica, &conflict.path)).flatten());
        self.try_edit(|root, now| {
            if let Some(items) = &around {
                root.as_mut().write_again(&S::plain_shape(), items, now)?;
            }
            Ok(conflict.write_again(root, now)?)
        })
    }

    /// Returns the values that other programs wrote and that do not fit the types of their fields.
    #[must_use]
    pub fn mismatches(&self) -> Vec<Mismatch> {
        self.node().read_causal(Causal::mismatches)
    }

    /// Opens the presence of the document, which shows who else is connected, with a state such as a name and a cursor.
    ///
    /// # Errors
    /// [`Busy`](ErrorKind::Busy) if the presence is already open.
    pub fn presence<P: Element>(&self) -> Result<Presence<P>, Error> {
        Ok(self.node().presence(PRESENCE_TIMEOUT)?)
    }

    /// Drops this handle without blocking. If it is the last one, the promise resolves when the document is closed.
    ///
    /// # Errors
    /// If the store has failed before all was written.
    pub fn close(self) -> Promise<()> {
        self.0.documents.clone().spawn(|_| Arc::into_inner(self.0).map_or(Ok(()), |last| last.running.close()))
    }

    /// Returns how often `undo` was called since the document was opened.
    pub(super) fn undo_count(&self) -> u64 {
        self.0.undo_count.load(Ordering::Relaxed)
    }

    fn history(&self) -> MutexGuard<'_, History<S>> {
        self.0.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes an edit with `f`, and returns a promise of its result. It adapts a closure that runs once and has any
    /// result to `change`, which is not generic over those.
    fn record<R: Send + 'static>(
        &self,
        step: Step,
        f: impl FnOnce(&mut S::Cursor<'_>, Timestamp) -> Result<R, Error>,
    ) -> Promise<R> {
        let mut f = Some(f);
        let mut answer = None;
        let stored =
            self.change(step, &mut |root, now| f.take().map(|f| f(root, now)).transpose().map(|given| answer = given));
        Later::new(async { stored.await.map(|_| answer.expect("the closure of a stored edit has run")) })
    }

    /// Makes an edit with `f`, or undoes or redoes one, and records that in the history. The promise resolves when it
    /// is on disk.
    ///
    /// All of it happens while the replica is held, so subscribers hear of changes in their order.
    fn change(&self, step: Step, f: &mut Closure<'_, S>) -> Promise<bool> {
        self.begin_change(step, f).unwrap_or_else(|error| Later::new(async { Err(error) }))
    }

    /// Like [`change`](Self::change), but fails at once if the edit is refused.
    pub(super) fn begin_change(&self, step: Step, f: &mut Closure<'_, S>) -> Result<Promise<bool>, Error> {
        let origin = if matches!(step, Step::Undo | Step::Redo) { Origin::Undo } else { Origin::Local };
        let returned = &Cell::new(false);
        let edited = self.node().core.edit(returned, |replica, now| {
            let stamp = replica.stamp(now);
            let history = &mut *self.history();
            let mut writer = self.0.writer.lock().unwrap_or_else(PoisonError::into_inner);
            let is_first_edit = origin == Origin::Local && *writer != Some(replica.id());
            let edit = move |root: &mut S::Cursor<'_>| {
                if is_first_edit {
                    root.as_mut().end_claim_among(&self.0.earlier);
                }

                let noted = match (step, history) {
                    (Step::Undo, history) => Ok(history.undo(root)),
                    (Step::Redo, history) => Ok(history.redo(root)),
                    (_, history) => history.record(root, |root| f(root, stamp).map(|()| true)).transpose(),
                };
                // From here on, a panic is a fault of the library and not of the application's closure.
                returned.set(true);
                noted
            };

            let edited =
                with_editor::<S, Erased, _, _, _, _>(edit, |editor| self.0.running.edit(replica, editor, origin, now))?;
            if is_first_edit && edited.is_ok() {
                *writer = Some(replica.id());
            }

            // The step enters the history only now that the replica has accepted the edit: `join` adds it to the
            // previous undo step, and `keep` makes it a new one.
            Ok(edited.map(|(noted, ticket)| (if step == Step::Joined { noted.join() } else { noted.keep() }, ticket)))
        });

        let pending = self.node().pending(Ok(edited??));
        Ok(Later::new(async { Ok(pending.await?) }))
    }
}

/// Merges a seed into a replica that has received nothing yet. Returns whether it did, and the ticket to wait for. It
/// is not generic, so that it is compiled only once.
fn plant(core: &Driver, seed: &dyn Fn() -> ErasedDelta) -> Result<(bool, Ticket), NodeError> {
    core.change(|replica, now| {
        let seed = replica.received().is_empty().then(seed).filter(|seed| !seed.is_empty());
        // A seed depends on no other edit, so the dots that its writer had seen, and their frontier, are empty.
        let none = DotSet::new();
        let is_planted =
            seed.is_some_and(|seed| replica.merge_foreign(Cow::Owned(seed), &none, &none, now) == Ok(true));
        Ok((is_planted, replica.ticket()?))
    })
}

impl<S: Schema> Drop for Inner<S> {
    fn drop(&mut self) {
        // Whoever waits for its edits hears of a failure.
        let _ = self.running.close();
    }
}

impl<S: Schema> Clone for Doc<S> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<S: Schema> fmt::Debug for Doc<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Doc").field("name", &self.name()).field("status", &self.status()).finish_non_exhaustive()
    }
}
