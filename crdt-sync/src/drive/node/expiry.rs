//! Removes expired keys in the background.
//!
//! Linked nodes take turns in the order of their ids, so that usually only one of them sends the removal of a key.

use std::sync::{Arc, Weak};
use std::time::Duration;

use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::{Edit, Timestamp};

use super::shared::Shared;
use super::{Node, guarded};
use crate::drive::core::Data;
use crate::drive::core::any::AnyReplica;

/// How often a node looks for expired keys.
const PERIOD: Duration = Duration::from_millis(250);

/// How long a node leaves an expired key to the node before it. This is enough for that one to look, and for its removal to
/// arrive. The first node waits as long, so a clock that is ahead by less removes nothing early.
const TURN_MS: u64 = 1_000;

/// Limits the wait if many peers remove nothing, as browsers do.
const TURNS_MAX: u64 = 10;

/// So many keys go in one edit. Other edits and links get the node's lock in between.
const BATCH_KEYS_MAX: usize = 1_000;

impl<S: Data> Node<S> {
    /// The time of this node's wall clock, for the calls of an [`ExpiringMap`](crdt_core::ExpiringMap). You can call this in
    /// the closure of an edit or a read.
    ///
    /// Unlike [`stamp`](Self::stamp), it does not follow the clocks of peers, and it goes back if the clock is set back.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.core.wall_time()
    }

    /// Removes the expired keys of all [`ExpiringMap`](crdt_core::ExpiringMap)s in the data, until the returned handle is
    /// dropped or the node is closed. Call it once on each node.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::{Counter, ExpiringMap};
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// crdt_core::fields! { struct Gate { hits: ExpiringMap<String, Counter> } }
    ///
    /// let node = Node::<Gate>::open(MemoryStorage::new(), Config::new(ScopeId::named("gate")))?;
    /// let _expiry = node.expire_keys();
    /// node.edit(|gate| gate.hits().entry("ada", node.now(), Duration::from_mins(1)).add(1)).wait()?;
    /// assert_eq!(node.read(|gate| gate.hits().get("ada", node.now()).map(Counter::value)), Some(1));
    /// # Ok::<(), crdt_sync::drive::NodeError>(())
    /// ```
    ///
    /// Linked nodes take turns, so usually only one sends a removal. The node with the smallest id removes a key one second
    /// after its deadline, the next after two seconds, and each node after ten at the latest. Reads hide the key meanwhile.
    /// A removal is an ordinary edit: while the node refuses edits, the keys stay.
    ///
    /// A node whose clock is ahead by more than its wait removes keys early, for all replicas.
    ///
    /// The maps may be fields of nested structs, or values of a [`GMap`](crdt_core::types::map::GMap), whose keys are then scanned. Maps
    /// inside [`Red`](crdt_core::types::Red) data are left to your commits. If the data has no other map, the call does not compile.
    pub fn expire_keys(&self) -> Expiry
    where
        for<'a> S::Cursor<'a>: AsMut<Edit<'a, S>>,
    {
        const { assert!(S::HAS_DEADLINES, "`expire_keys` needs data with an `ExpiringMap` that is not `Red`") };
        Expiry::start(Remover {
            core: Arc::downgrade(&self.core),
            has_expired: |replica, time| {
                let mut keys_left = 1;
                <S as DotStore>::find_expired(replica.data::<S>(), time, &mut keys_left, &mut DotSet::new());
                keys_left == 0
            },
            remove_batch: |core, time| {
                let remove = |cursor: &mut S::Cursor<'_>| match cursor.as_mut().retire_expired(time, BATCH_KEYS_MAX) {
                    0 => Err(()),
                    keys => Ok(keys),
                };
                let edited = guarded::<S, _, _>(remove, |editor, returned| core.apply_edit(editor, returned));
                edited.ok().and_then(Result::ok).map_or(0, |(keys, _)| keys)
            },
        })
    }
}

impl Shared {
    /// Returns the time of the wall clock as a timestamp, to compare with the deadlines of keys.
    fn wall_time(&self) -> Timestamp {
        Timestamp::new(self.now().wall.0, 0)
    }
}

/// Keeps a node removing expired keys; see [`Node::expire_keys`]. Drop it to stop that. It does not keep the node open.
#[derive(Debug)]
#[must_use = "expired keys are removed only while this is kept"]
pub struct Expiry {
    _remover: Arc<Remover>,
}

impl Expiry {
    /// Schedules the first round at once, and returns the handle that keeps the task alive.
    fn start(remover: Remover) -> Self {
        let remover = Arc::new(remover);
        remover.schedule(Duration::ZERO);
        Self { _remover: remover }
    }
}

/// The task. Only its two functions depend on the type of the data.
#[derive(Debug)]
struct Remover {
    core: Weak<Shared>,
    has_expired: fn(&AnyReplica, Timestamp) -> bool,
    /// Returns how many keys it removed: 0 if the edit was refused.
    remove_batch: fn(&Shared, Timestamp) -> usize,
}

impl Remover {
    /// Schedules a round of removals after `delay`. Each round schedules the next: at once after a full batch, and
    /// otherwise after [`PERIOD`]. That ends when the node or the [`Expiry`] is gone.
    fn schedule(self: &Arc<Self>, delay: Duration) {
        let Some(core) = self.core.upgrade().filter(|core| !core.is_closed()) else { return };
        let this = Arc::downgrade(self);
        core.run_after(delay, move || {
            if let Some(this) = this.upgrade() {
                this.schedule(if this.remove_due() == BATCH_KEYS_MAX { Duration::ZERO } else { PERIOD });
            }
        });
    }

    /// Removes a batch of the keys for which it is this node's turn. Returns how many that were.
    fn remove_due(&self) -> usize {
        let Some(core) = self.core.upgrade() else { return 0 };
        let now = core.wall_time();
        let has_expired = |time| core.read(|replica| (self.has_expired)(replica, time));
        if !has_expired(now) {
            return 0;
        }

        // Leave each key to the linked nodes with smaller ids first, for one turn each.
        let me = core.read(AnyReplica::id);
        let before_me = core.health().linked.iter().filter(|peer| **peer < me).count() as u64;
        let due = Timestamp::new(now.ms().saturating_sub(TURN_MS * TURNS_MAX.min(before_me + 1)), 0);
        if has_expired(due) { (self.remove_batch)(&core, due) } else { 0 }
    }
}
