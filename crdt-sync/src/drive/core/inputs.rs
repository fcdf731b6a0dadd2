//! The calls by which a node reaches its replica.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use crdt_core::{ReplicaId, Timestamp};

use super::Driver;
use super::any::AnyReplica;
use super::calls::Calls;
use super::link::Outgoing;
use crate::primitives::{EditError, NodeError, Now, PeerId};
use crate::wire::ParcelError;

impl Driver {
    /// Adds a link, and has `up` report it to the replica, so that the caller chooses its kind. Returns its id and its
    /// outgoing queue, or `None` if there are too many links or the node has ended.
    pub(crate) fn link_up_by(&self, up: fn(&mut AnyReplica, PeerId, Now)) -> Option<(PeerId, Outgoing)> {
        self.input(|machine, now| self.add_link(machine).inspect(|(peer, _)| up(&mut machine.replica, *peer, now)))
    }

    /// Runs an edit, unless the node is closed or its store has failed or stalled.
    ///
    /// The caller sets `returned` once the application's closure has returned. If that closure panics, the replica has
    /// undone what it did, and the panic goes on. A panic after it is a fault of this library, and may leave the state
    /// half-way: then nothing more is shown or stored.
    pub(crate) fn edit<R>(
        &self,
        returned: &Cell<bool>,
        f: impl FnOnce(&mut AnyReplica, Now) -> Result<R, EditError>,
    ) -> Result<R, NodeError> {
        let outcome = self.input(|machine, now| {
            if self.was_closed() {
                return Ok(Err(NodeError::Closed));
            }

            if let Err(error) = self.check_store() {
                return Ok(Err(NodeError::Refused(error)));
            }

            let edit = || f(&mut machine.replica, now).map_err(NodeError::Refused);
            let outcome = catch_unwind(AssertUnwindSafe(edit));
            if outcome.is_err() && returned.get() {
                self.fail(machine, "an edit panicked".to_owned());
            }

            self.changes.update(|count| *count += 1);
            outcome
        });
        outcome.unwrap_or_else(|panic| resume_unwind(panic))
    }

    /// Runs an edit that calls no closure of the application, with the checks of [`edit`](Self::edit).
    #[cfg(any(feature = "documents", feature = "relay"))]
    pub(crate) fn change<R>(
        &self,
        f: impl FnOnce(&mut AnyReplica, Now) -> Result<R, EditError>,
    ) -> Result<R, NodeError> {
        self.edit(&Cell::new(false), f)
    }

    /// Exports or imports a parcel, which is a file of edits that travels outside any link. The outer error concerns
    /// the parcel or a failed store. The inner one says that the node is closed.
    pub(crate) fn carry<R>(
        &self,
        f: impl FnOnce(&mut AnyReplica, Now) -> Result<R, ParcelError>,
    ) -> Result<Result<R, NodeError>, ParcelError> {
        self.input(|machine, now| {
            if self.was_closed() {
                return Ok(Err(NodeError::Closed));
            }
            // A caller may hear of a failed store before the replica does.
            if self.has_failed() { Err(ParcelError::StoreFailed) } else { f(&mut machine.replica, now).map(Ok) }
        })
    }

    /// Lets `f` start calls that need an answer from other replicas, and register them in [`Calls`] to await that.
    /// Fails if the node is closed or its store has failed.
    pub(crate) fn ask<R>(&self, f: impl FnOnce(&mut AnyReplica, &mut Calls, Now) -> R) -> Result<R, NodeError> {
        self.input(|machine, now| {
            self.check_open()?;
            Ok(f(&mut machine.replica, &mut machine.calls, now))
        })
    }

    /// Runs `f` on the replica under the lock. It is no input, as a read causes no output. A closure that panics here
    /// has changed nothing.
    pub(crate) fn read<R>(&self, f: impl FnOnce(&AnyReplica) -> R) -> R {
        f(&self.lock().replica)
    }

    /// Issues a timestamp of the replica's hybrid clock, above all that this node has issued or followed.
    pub(crate) fn stamp(&self) -> Timestamp {
        if self.is_locked_here() {
            return self.stamp.tick(self.now());
        }
        self.input(|machine, now| machine.replica.stamp(now))
    }

    /// Returns the id under which the replica writes.
    pub(crate) fn id(&self) -> ReplicaId {
        if self.is_locked_here() { self.id.read(|id| *id) } else { self.read(AnyReplica::id) }
    }

    /// Runs `f` on the replica as an input, without checking that the node is open.
    pub(crate) fn with_replica<R>(&self, f: impl FnOnce(&mut AnyReplica, Now) -> R) -> R {
        self.input(|machine, now| f(&mut machine.replica, now))
    }

    /// Makes the replica write under the id that it had before the restart again, if it has one. A restarted replica
    /// may use a temporary id, as its store could be an older copy. The application calls this if it knows better.
    pub(crate) fn take_former_id(&self) {
        self.input(|machine, now| machine.replica.take_former_id(now));
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use crdt_core::OrSet;

    use super::*;
    use crate::drive::Node;
    use crate::{Config, MemoryStorage, ScopeId};

    /// The store's thread tells those who wait first, and the replica only when it gets the lock.
    #[test]
    fn an_edit_right_after_the_news_of_a_failed_store_is_refused_and_changes_nothing() {
        let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("a"))).unwrap();
        node.core.durable.update(|durable| durable.failed = Some("no room".into()));

        let refused = node.edit(|set| set.insert("more")).wait();
        assert_matches!(refused, Err(NodeError::Refused(EditError::Failed)));
        assert!(node.read(|set| set.is_empty()));
    }

    #[test]
    fn a_parcel_right_after_the_news_of_a_failed_store_is_refused_and_changes_nothing() {
        let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("a"))).unwrap();
        let sender = open();
        sender.edit(|set| set.insert("more")).wait().unwrap();
        let parcel = sender.export_all().unwrap().wait().unwrap();
        let node = open();
        node.core.durable.update(|durable| durable.failed = Some("no room".into()));

        assert_matches!(node.import(&parcel), Err(ParcelError::StoreFailed));
        assert!(node.read(|set| set.is_empty()));
    }
}
