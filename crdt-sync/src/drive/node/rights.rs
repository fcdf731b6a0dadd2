//! Rights to spend, fetched from whoever has them.
//!
//! Each replica spends only its own rights to what a bounded counter has left.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::types::counter::BoundedCounter;

use super::Node;
use super::shared::Shared;
use crate::drive::core::Data;
use crate::drive::core::any::{AnyState, typed};
use crate::drive::core::later::Later;
use crate::model::{Erased, ErasedDelta, Holds as _};
use crate::primitives::{NodeError, Outcome};

/// This node does not have enough rights to spend. It keeps any rights that it received during the call.
#[derive(Debug)]
#[non_exhaustive]
pub enum RightsError {
    /// All replicas together have fewer rights than requested, as far as this node knows.
    TooFew {
        /// Those that are here.
        here: u64,
        /// Those of other replicas.
        elsewhere: u64,
    },
    /// The call timed out. The replicas that hold the remaining rights were unreachable, or need the rights themselves.
    ///
    /// After a start of its computer, a node has no rights until it has synced: they belong to its former id. If it has no
    /// peers, call [`take_former_id`](Node::take_former_id).
    NotInTime {
        /// The rights at this node, except those just promised to another caller.
        here: u64,
        /// All others. Some may be stuck at a replica that is gone.
        elsewhere: u64,
    },
    /// Too many calls wait: [`calls_max`](crate::Limits::calls_max).
    Busy,
    /// The node was closed, or its store has failed.
    Node(NodeError),
}

impl fmt::Display for RightsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TooFew { here, elsewhere } => {
                write!(f, "not enough rights remain: {here} here, {elsewhere} at other replicas")
            }
            Self::NotInTime { here, elsewhere } => {
                write!(f, "the remaining rights did not arrive in time: {here} are here, {elsewhere} at other replicas")
            }
            Self::Busy => write!(f, "too many calls wait"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for RightsError {}

impl<S: Data> Node<S> {
    /// Waits until this node may spend so much from a [`BoundedCounter`], and asks other replicas for their rights
    /// meanwhile. So the last seat can be sold where the buyer is, without a commit, and only once.
    ///
    /// Then spend the rights in an edit. For half a second, no other caller is promised them and no other replica gets
    /// them. Only an edit that spends without asking first can use them up, so check the result of `spend`.
    ///
    /// **Cost.** Nothing if the rights are here. Else one round trip to a replica that has some. It need not be linked: others
    /// pass the question on, [`crdt-relay`](crate::drive) too.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::types::counter::BoundedCounter;
    /// use crdt_core::types::map::GMap;
    /// use crdt_sync::drive::{Node, RightsError};
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// let node = Node::<GMap<String, BoundedCounter>>::open(MemoryStorage::new(), Config::new(ScopeId::named("hall")))?;
    /// node.try_edit(|hall| hall.at("front row").mint(2))?.wait()?;
    ///
    /// let within = Duration::from_secs(2);
    /// node.rights(|hall| hall.get("front row"), 2, within).wait()?;
    /// node.try_edit(|hall| hall.at("front row").spend(2))?.wait()?;
    /// let sold_out = node.rights(|hall| hall.get("front row"), 1, within).wait();
    /// assert!(matches!(sold_out, Err(RightsError::TooFew { .. })));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`TooFew`](RightsError::TooFew) at once if fewer rights exist, and [`NotInTime`](RightsError::NotInTime) when the
    /// time is over. What has come by then stays here.
    ///
    /// # Panics
    /// As [`read`](Self::read).
    pub fn rights(
        &self,
        counter: impl FnOnce(&S) -> Option<&BoundedCounter>,
        amount: u64,
        within: Duration,
    ) -> Later<'static, Result<(), RightsError>> {
        let mut counter = Some(counter);
        self.core.rights(amount, within, &mut |state| {
            let state = typed::<S>(state);
            state.rights_entry(counter.take()?(state)?).map(Erased::from_delta)
        })
    }
}

impl Shared {
    /// Asks other replicas for rights until `amount` of them are here, and turns the outcome into a result. This is the
    /// part of [`Node::rights`] that is not generic.
    ///
    /// `find` returns a delta that only says where the counter lies, so that other replicas can find their copy. It
    /// returns `None` if the counter is missing, or was never edited.
    fn rights(
        self: &Arc<Self>,
        amount: u64,
        within: Duration,
        find: &mut dyn FnMut(&AnyState) -> Option<ErasedDelta>,
    ) -> Later<'static, Result<(), RightsError>> {
        let core = Arc::clone(self);
        let asked = core.ask(|replica, calls, now| {
            let call = replica.gather_rights_at(find(replica.model_state()), amount, now.steady + within, now);
            calls.expect(call)
        });
        Later::new(async move {
            match asked.map_err(RightsError::Node)?.outcome().await {
                Outcome::Rights { here, .. } if here >= amount => Ok(()),
                Outcome::Rights { here, elsewhere } if here.saturating_add(elsewhere) < amount => {
                    Err(RightsError::TooFew { here, elsewhere })
                }
                Outcome::Rights { here, elsewhere } => Err(RightsError::NotInTime { here, elsewhere }),
                Outcome::Busy => Err(RightsError::Busy),
                _ => Err(RightsError::Node(core.end())),
            }
        })
    }
}
