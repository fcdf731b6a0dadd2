//! The part of a node that does not depend on the type of its data. The generic methods of a node forward to it, so
//! that this code is compiled only once.

use std::borrow::Cow;
use std::cell::Cell;
use std::ops::Deref;
use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::conflicts::Conflict;
use crdt_core::migrations::Migrator;
use crdt_core::plain::Shape;

use super::acking::Home;
use super::commit::Turns;
use super::lease::Seen;
use super::wishes::Wishes;
use crate::drive::core::Driver;
use crate::drive::core::any::{AnyEditor, AnyReplica};
use crate::drive::core::watch::Watch;
use crate::model::{DeltaOps as _, ErasedDelta};
use crate::primitives::{NodeError, Ticket};
use crate::replica::Health;
use crate::wire::Stats;

/// The core of a node, and the state that only its callers need. Holding this does not keep the node running.
pub(crate) struct Shared {
    core: Arc<Driver>,
    /// Who commits, and who waits for that.
    pub(super) turns: Watch<Turns>,
    /// Who holds leases, as far as somebody here waits for them.
    pub(super) holders: Watch<Seen>,
    /// What callers want from the sequencer, if there is one.
    pub(crate) wishes: Arc<Watch<Wishes>>,
    #[cfg(feature = "metrics")]
    pub(super) reads: super::meter::Reads,
}

impl Shared {
    pub(super) fn new(core: Arc<Driver>) -> Self {
        Self {
            core,
            turns: Watch::default(),
            holders: Watch::default(),
            wishes: Arc::default(),
            #[cfg(feature = "metrics")]
            reads: super::meter::Reads::default(),
        }
    }

    pub(crate) fn driver(&self) -> Arc<Driver> {
        Arc::clone(&self.core)
    }

    /// Returns the node as the trait object through which a pending edit urges the disk and asks for acknowledgements.
    pub(super) fn home(self: &Arc<Self>) -> Arc<dyn Home> {
        Arc::clone(self) as _
    }

    /// Applies a type-erased edit. Returns the ticket by which to wait for the disk, or `None` if its closure has
    /// failed.
    ///
    /// The editor sets `returned` when the application's closure has returned, so that [`Driver::edit`] can tell a
    /// panic of that closure from one of this library.
    pub(super) fn apply_edit(
        &self,
        editor: &mut AnyEditor<'_>,
        returned: &Cell<bool>,
    ) -> Result<Option<Ticket>, NodeError> {
        self.edit(returned, |replica, now| replica.apply_edit(editor, now))
    }

    /// Starts to report conflicts as events, and returns those that the data has now.
    pub(super) fn watch_conflicts(&self, shape: Shape) -> Vec<Conflict> {
        self.with_replica(|replica, _| replica.watch_conflicts(Some(shape)))
    }

    /// Tells a migrator the time. If this replica may only read at all linked servers, the migrator also learns which
    /// edits those servers have, so that its own result gives way to theirs.
    pub(super) fn configure_migrator(&self, migrator: Migrator) -> Migrator {
        let migrator = migrator.at(self.now().wall.0);
        match self.read(AnyReplica::readable) {
            Some(at_server) => migrator.read_only(at_server),
            None => migrator,
        }
    }

    /// Merges the whole state that a migration has filled. Returns whether it was new.
    pub(super) fn merge_migration(&self, filled: ErasedDelta) -> bool {
        self.with_replica(|replica, now| {
            // The state is new if it writes or removes any edit that this replica has not received.
            let is_new = [filled.own(), filled.retired()].iter().any(|dots| !dots.is_subset(replica.received()));

            // The empty sets say that the state depends on no other edits.
            is_new && replica.merge_foreign(Cow::Owned(filled), &DotSet::new(), &DotSet::new(), now) == Ok(true)
        })
    }

    pub(crate) fn subscription(&self) -> super::Subscription {
        super::Subscription { events: self.subscribe() }
    }

    pub(super) fn stats(&self) -> Stats {
        self.read(AnyReplica::stats)
    }

    pub(super) fn health(&self) -> Health {
        let now = self.now();
        self.read(|replica| self.health_of(replica, now))
    }

    /// Counts the own edits that the slowest active peer has not acknowledged.
    pub(super) fn behind(&self) -> u64 {
        self.read(AnyReplica::behind)
    }
}

impl Deref for Shared {
    type Target = Driver;

    fn deref(&self) -> &Driver {
        &self.core
    }
}
