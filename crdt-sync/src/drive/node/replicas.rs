//! The other replicas of a scope: listing them, catching up with them, retiring them, and leaving them.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::ReplicaId;

use super::shared::Shared;
use super::{Node, Pending};
use crate::drive::core::Data;
use crate::drive::core::later::Later;
use crate::primitives::{EditError, NodeError, Outcome, Receipt, Ticket};
use crate::replica::ReplicaStatus;

impl<S: Data> Node<S> {
    /// Lists the other replicas that this node knows of, without the retired ones.
    ///
    /// If edits fail with [`WindowFull`](crate::sans_io::EditError::WindowFull), the list shows who [`lacks`](ReplicaStatus::lacks) them.
    #[must_use]
    pub fn replicas(&self) -> Vec<ReplicaStatus> {
        self.core.replicas()
    }

    /// Names the replicas that have not confirmed the edits of a receipt, such as that of
    /// [`AckError::Unknown`](crate::drive::AckError::Unknown). For [`Ack::Majority`](crate::Ack::Majority) and
    /// [`Ack::All`](crate::Ack::All), these are voters. Otherwise they are active or linked replicas.
    #[must_use]
    pub fn missing(&self, receipt: &Receipt) -> Vec<ReplicaId> {
        self.core.unconfirmed(receipt)
    }

    /// Waits until this node has all edits that its linked peers have sent or announced by now, and resolves to true then.
    /// It takes one round trip to each of them. A node that [joins a group](crate::Health::has_caught_up) first waits for
    /// the members.
    ///
    /// It resolves to false when the time is over, if the node is closed, and if [too many calls](crate::Limits::calls_max)
    /// wait. From the first call on, the node measures [`Health::behind`](crate::Health::behind).
    pub fn synced(&self, within: Duration) -> Later<'static, bool> {
        self.core.synced(within)
    }

    /// Declares that another replica is gone for good, for example because its disk is lost. All replicas learn of that, and
    /// stop waiting for it: stable reads, [`Ack::Active`](crate::Ack::Active) and the [`window`](crate::Config::window) go on.
    /// Its edits stay.
    ///
    /// A replica that was retired by mistake loses no edit. It takes a fresh id when it connects again, and leaves the rights of
    /// its [bounded counters](crdt_core::types::counter::BoundedCounter) behind.
    ///
    /// The result is [`EditError::InUse`] for a voter, and for this node: call [`leave_for_good`](Self::leave_for_good).
    pub fn retire(&self, replica: ReplicaId) -> Pending<()> {
        self.pending(self.core.retire(replica).map(|ticket| ((), ticket)))
    }

    /// Retires this node, and waits until a peer has all its edits on disk. Call it before [`close`](Self::close) if the store
    /// goes with the process. The node refuses edits from now on, and the others stop waiting for it.
    ///
    /// It resolves to false if no peer has confirmed in time. Keep the store then: when it is opened again, it takes a fresh id
    /// and hands its edits over.
    ///
    /// # Errors
    /// [`EditError::InUse`] for a voter: [change the voters](Self::change_voters) first. Otherwise as [`edit`](Self::edit).
    pub fn leave_for_good(&self, within: Duration) -> Later<'static, Result<bool, NodeError>> {
        self.core.leave_for_good(within)
    }
}

impl Shared {
    fn replicas(&self) -> Vec<ReplicaStatus> {
        let now = self.now();
        self.read(|replica| replica.replicas(now))
    }

    /// Returns the replicas that a receipt has waited for in vain.
    pub(super) fn unconfirmed(&self, receipt: &Receipt) -> Vec<ReplicaId> {
        self.read(|replica| replica.unconfirmed(receipt))
    }

    /// Starts a round trip to each linked peer. Resolves to whether their edits have all arrived in time.
    fn synced(&self, within: Duration) -> Later<'static, bool> {
        let asked = self.ask(|replica, calls, now| calls.expect(replica.sync(now.steady + within, now)));
        Later::new(async move {
            let Ok(answering) = asked else { return false };
            matches!(answering.outcome().await, Outcome::Here(_))
        })
    }

    /// Retires another replica in an edit, and returns its ticket. It refuses this node's own id.
    fn retire(&self, other: ReplicaId) -> Result<Ticket, NodeError> {
        // The flag matters only for edits that run a closure of the application.
        self.edit(&Cell::new(false), |replica, now| {
            if other == replica.id() { Err(EditError::InUse) } else { replica.retire(other, now) }
        })
    }

    /// Retires this node's own id, unless an earlier call has. Resolves to whether one peer has confirmed all its edits
    /// in time.
    fn leave_for_good(self: &Arc<Self>, within: Duration) -> Later<'static, Result<bool, NodeError>> {
        let retired = self.edit(&Cell::new(false), |replica, now| {
            let id = replica.id();

            // A replica that has retired itself refuses edits as `Frozen`.
            let has_left = replica.ticket() == Err(EditError::Frozen) && replica.retired().any(|(gone, _)| gone == id);
            if has_left { Ok(()) } else { replica.retire(id, now).map(drop) }
        });
        match retired {
            Ok(()) => {
                let spread = self.spread(1, within);
                Later::new(async move { Ok(spread.await) })
            }
            Err(error) => Later::ready(Err(error)),
        }
    }
}
