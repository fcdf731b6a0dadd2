//! Waits until other replicas acknowledge that they have edits on disk.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::clocks::DotSet;

use super::reading::write_ids;
use super::shared::Shared;
use super::{Node, Pending};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::calls::Answering;
use crate::drive::core::later::Later;
use crate::drive::core::{Data, Driver};
use crate::primitives::{Ack, Call, LevelError, NodeError, Now, Outcome, Receipt};

/// Other replicas did not confirm an edit. Unless the node refused the edit, it remains applied and keeps replicating.
#[derive(Debug)]
#[non_exhaustive]
pub enum AckError<R = ()> {
    /// Not enough replicas have confirmed in time that they have the edit on disk. They may have it, or get it later:
    /// ask again with [`Node::acked`]. [`Node::missing`] names those that have not confirmed.
    Unknown {
        /// What the edit returned.
        value: R,
        /// Who has confirmed.
        receipt: Receipt,
    },
    /// The node's configuration does not support this acknowledgement.
    Level(LevelError),
    /// Too many calls wait: [`calls_max`](crate::Limits::calls_max). Nobody was asked.
    Busy,
    /// The node refused the edit, was closed, or its store has failed.
    Node(NodeError),
}

impl<R> fmt::Display for AckError<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown { receipt, .. } => {
                write!(f, "{} replicas have confirmed the edit in time, which is too few", receipt.by.len())?;
                write_ids(f, ": ", &receipt.by)?;
                write!(f, "; `Node::missing` names the others")
            }
            Self::Level(error) => error.fmt(f),
            Self::Busy => write!(f, "too many calls wait for an answer"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

impl<R: fmt::Debug> std::error::Error for AckError<R> {}

/// The node behind an edit, whatever data it holds.
pub(crate) trait Home: Send + Sync {
    /// Somebody waits for what was edited.
    fn urge(&self);

    /// Asks others whether they have all that is here.
    fn confirm(&self, ack: Ack, within: Duration) -> Result<Answering, AckError>;

    /// Why nothing more comes of it.
    fn end(&self) -> NodeError;
}

impl Home for Shared {
    fn urge(&self) {
        Driver::urge(self);
    }

    fn confirm(&self, ack: Ack, within: Duration) -> Result<Answering, AckError> {
        self.acknowledge(|replica, now| {
            let newest = replica.newest();
            replica.acknowledge(&newest, ack, now.steady + within, now)
        })
    }

    fn end(&self) -> NodeError {
        Driver::end(self)
    }
}

impl Shared {
    /// Asks the replicas that `ack` names whether they have these dots on disk. The question leaves at once, and the
    /// result resolves to the receipt.
    pub(super) fn ask_who_has(
        self: &Arc<Self>,
        dots: &DotSet,
        ack: Ack,
        within: Duration,
    ) -> Later<'static, Result<Receipt, AckError>> {
        let core = Arc::clone(self);
        let asked = core.acknowledge(|replica, now| replica.acknowledge(dots, ack, now.steady + within, now));
        later_in_span!("acked", [ack], async move { receipt(&asked?, &*core).await })
    }

    /// Lets `f` start a call for acknowledgements at the replica, and returns the handle on which its answer arrives.
    pub(super) fn acknowledge(
        &self,
        f: impl FnOnce(&mut AnyReplica, Now) -> Result<Call, LevelError>,
    ) -> Result<Answering, AckError> {
        let call = self.ask(|replica, calls, now| f(replica, now).map(|call| calls.expect(call)));
        call.map_err(AckError::Node)?.map_err(AckError::Level)
    }
}

/// Waits for the answer to such a question.
pub(crate) async fn receipt(answering: &Answering, home: &dyn Home) -> Result<Receipt, AckError> {
    let outcome = answering.outcome().await;
    #[cfg(feature = "metrics")]
    super::meter::count_ack(&outcome);
    match outcome {
        Outcome::Acked(receipt) => Ok(receipt),
        Outcome::Unknown(receipt) => Err(AckError::Unknown { value: (), receipt }),
        Outcome::Busy => Err(AckError::Busy),
        _ => Err(AckError::Node(home.end())),
    }
}

impl AckError {
    fn with<R>(self, value: R) -> AckError<R> {
        match self {
            Self::Unknown { receipt, .. } => AckError::Unknown { value, receipt },
            Self::Level(error) => AckError::Level(error),
            Self::Busy => AckError::Busy,
            Self::Node(error) => AckError::Node(error),
        }
    }
}

impl<R: Send + Unpin + 'static> Pending<R> {
    /// Also waits until other replicas confirm that they have the edit on disk. The confirmation covers everything else
    /// that this node had at the time of this call. Call it right after the edit. The [`Receipt`] says who has
    /// confirmed.
    ///
    /// Costs one round trip and a flush at the others, and some 60 bytes for each of them.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::{AckError, Node};
    /// use crdt_sync::{Ack, Config, MemoryStorage, ScopeId};
    ///
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("orders")))?;
    /// match node.edit(|orders| orders.insert("tea")).acked(Ack::Peers(1), Duration::from_millis(50)).wait() {
    ///     Ok((_, receipt)) => println!("{:?} have the order", receipt.by),
    ///     Err(AckError::Unknown { .. }) => println!("the order stands, and nobody else is known to have it yet"),
    ///     Err(error) => return Err(error.into()),
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn acked(self, ack: Ack, within: Duration) -> Later<'static, Result<(R, Receipt), AckError<R>>> {
        let home = self.home();
        let asked = home.confirm(ack, within);
        later_in_span!("acked", [ack], async move {
            let value = self.await.map_err(AckError::Node)?;
            let confirmed = match asked {
                Ok(answering) => receipt(&answering, &*home).await,
                Err(error) => Err(error),
            };
            match confirmed {
                Ok(receipt) => Ok((value, receipt)),
                Err(error) => Err(error.with(value)),
            }
        })
    }
}

impl<S: Data> Node<S> {
    /// Asks again who has the edits of a receipt on disk. Use it after [`AckError::Unknown`], or to wait for more replicas than
    /// the first time. Asking changes nothing, so it can be repeated.
    pub fn acked(&self, of: &Receipt, ack: Ack, within: Duration) -> Later<'static, Result<Receipt, AckError>> {
        self.core.ask_who_has(&of.dots, ack, within)
    }
}
