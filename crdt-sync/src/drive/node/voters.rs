//! Changes the voters of a running scope.
//!
//! A change begins with a commit that seals the present revision of the voters and names the new ones. It ends with the
//! new voters in place, or is abandoned.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use super::Node;
use super::shared::Shared;
use crate::drive::core::Data;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::later::Later;
use crate::primitives::{Ack, Call, EditError, Level, LevelError, NodeError, Now, Outcome, SealError, Steady, Voters};
use crate::strong::Electorate;

/// How often the node looks whether the new voters are linked.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The voters were not changed, or it is not known whether they were. It is always safe to make the same call again.
#[derive(Debug)]
#[non_exhaustive]
pub enum ChangeError {
    /// The change could not begin. Nothing has changed.
    NotBegun(SealError),
    /// The scope has these voters, which are neither the old nor the new ones. Somebody else has changed them.
    OtherVoters(Voters),
    /// The change began, but a new voter or most old ones did not answer in time. The old voters stay.
    Abandoned,
    /// The node has a [sequencer](crate::drive::sequencer). Only voters that decide the commits can be changed. Nothing has changed.
    Sequenced,
    /// The time is over, or too many calls wait. The change may still take effect, so keep all servers running.
    Unknown,
    /// The node was closed, or its store has failed. The change may still take effect.
    Node(NodeError),
}

impl fmt::Display for ChangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotBegun(error) => error.fmt(f),
            Self::OtherVoters(voters) => write!(f, "somebody else has changed the voters to {:?}", voters.ids()),
            Self::Abandoned => write!(f, "a new voter or most old ones did not answer, so the old voters stay"),
            Self::Sequenced => write!(f, "a scope with a sequencer can't change its voters while it runs"),
            Self::Unknown => write!(f, "the voters have not confirmed the change in time; it may still take effect"),
            Self::Node(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for ChangeError {}

impl<S: Data> Node<S> {
    /// The present voters, as far as this node knows. `None` if none are [configured](crate::Config::voters) or announced.
    #[must_use]
    pub fn electorate(&self) -> Option<Electorate> {
        self.core.read(|replica| replica.electorate().cloned())
    }

    /// Replaces the voters `from` by the voters `to`, while the scope keeps running. The two sets need not overlap.
    ///
    /// When it succeeds, most new voters have every commit and every edit that the old ones acknowledged. You may then turn
    /// off the servers that have lost their vote. If two operators start from the same voters, only one change takes effect.
    ///
    /// This node needs no vote, but it needs links to most old voters and to all new ones. Open new servers with the same
    /// [`Config::voters`](crate::Config::voters) as all others: that list stays as it is. The data must be a struct of
    /// [`fields!`](crdt_core::fields) or a [`Document`](crdt_core::Document).
    ///
    /// **Cost.** Two commits and three round trips. Edits and commits go on. Acknowledgements and reads that ask the voters
    /// wait up to four round trips longer, or more if other commits come first. If this node dies, the old voters end the change.
    ///
    /// **Source.** Lamport, Malkhi and Zhou, *Reconfiguring a State Machine*, 2010.
    ///
    /// ```no_run
    /// # use std::time::Duration;
    /// # use crdt_core::{Document, ReplicaId};
    /// # use crdt_sync::{Voters, drive::Node};
    /// # fn replace(node: Node<Document>, [a, b, dead, new]: [ReplicaId; 4]) -> Result<(), Box<dyn std::error::Error>> {
    /// let (from, to) = (Voters::new([a, b, dead])?, Voters::new([a, b, new])?);
    /// node.change_voters(&from, &to, Duration::from_secs(30)).wait()?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// See [`ChangeError`].
    pub fn change_voters(
        &self,
        from: &Voters,
        to: &Voters,
        within: Duration,
    ) -> Later<'static, Result<(), ChangeError>> {
        self.core.change_voters(from, to, within)
    }
}

/// Makes the calls of one change, all with one deadline.
struct Operator {
    core: Arc<Shared>,
    by: Steady,
}

impl Operator {
    /// Replaces the voters `from` by `to`: it reads the settled voters, seals their revision, and reads again to see
    /// how that has ended. It succeeds as well if the voters are `to` already, so a call can be repeated.
    async fn change(&self, from: &Voters, to: &Voters) -> Result<(), ChangeError> {
        if self.core.read(AnyReplica::is_sequenced) {
            return Err(ChangeError::Sequenced);
        }
        let mut was_sealed = false;
        loop {
            let present = self.settled().await?;
            if present.voters == *to {
                return self.confirm().await;
            }
            if present.voters != *from {
                return Err(ChangeError::OtherVoters(present.voters));
            }

            // This call has begun a change, and that has ended with the old voters in place.
            if was_sealed {
                return Err(ChangeError::Abandoned);
            }
            was_sealed = self.seal(&present, to).await?;
        }
    }

    /// The newest voters. A linearizable read waits for the end of a change.
    async fn settled(&self) -> Result<Electorate, ChangeError> {
        while self.has_time() {
            let read =
                self.call(|replica, now| replica.ask(&Level::linearizable(), None, self.by, now).map_err(no_order));
            let Outcome::Here(_) = read.await? else { break };
            if let Some(present) =
                self.core.read(|replica| replica.electorate().filter(|all| !all.is_sealed()).cloned())
            {
                return Ok(present);
            }
        }
        Err(ChangeError::Unknown)
    }

    /// Seals this revision. False if somebody else may have done so.
    async fn seal(&self, present: &Electorate, to: &Voters) -> Result<bool, ChangeError> {
        loop {
            let proposed = self.call(|replica, now| {
                if replica.electorate() != Some(present) {
                    return Err(SealError::UnderWay);
                }
                replica.propose_voters(to, self.by, now)
            });
            match proposed.await {
                Ok(Outcome::Committed(_)) => return Ok(true),
                Ok(Outcome::Passed) if self.has_time() => {}
                Ok(Outcome::Undecided) | Err(ChangeError::NotBegun(SealError::UnderWay)) => return Ok(false),
                Err(ChangeError::NotBegun(SealError::NotLinked(_))) if self.has_time() => {
                    let pause =
                        self.call(|replica, now| Ok(replica.wake_at(self.by.min(now.steady + LOOK_EVERY), now)));
                    let Outcome::Here(_) = pause.await? else { return Err(ChangeError::Unknown) };
                }
                Ok(_) => return Err(ChangeError::Unknown),
                Err(error) => return Err(error),
            }
        }
    }

    /// Waits until most voters have everything on disk that is here.
    async fn confirm(&self) -> Result<(), ChangeError> {
        let acked = self.call(|replica, now| {
            let newest = replica.newest();
            replica.acknowledge(&newest, Ack::Majority, self.by, now).map_err(no_order)
        });
        if let Outcome::Acked(_) = acked.await? { Ok(()) } else { Err(ChangeError::Unknown) }
    }

    /// Lets `f` start a call at the replica, and waits for its outcome. A closed node and a refusal to start become
    /// errors.
    async fn call(
        &self,
        f: impl FnOnce(&mut AnyReplica, Now) -> Result<Call, SealError>,
    ) -> Result<Outcome, ChangeError> {
        let asked = self.core.ask(|replica, calls, now| f(replica, now).map(|call| calls.expect(call)));
        match asked.map_err(ChangeError::Node)?.map_err(ChangeError::NotBegun)?.outcome().await {
            Outcome::Closed => Err(ChangeError::Node(self.core.end())),
            outcome => Ok(outcome),
        }
    }

    fn has_time(&self) -> bool {
        self.core.now().steady < self.by
    }
}

fn no_order(_: LevelError) -> SealError {
    SealError::Refused(EditError::NoOrder)
}

impl Shared {
    /// Starts a change of voters with a deadline. This is the part of [`Node::change_voters`] that is not generic.
    fn change_voters(
        self: &Arc<Self>,
        from: &Voters,
        to: &Voters,
        within: Duration,
    ) -> Later<'static, Result<(), ChangeError>> {
        let operator = Operator { core: Arc::clone(self), by: self.now().steady + within };
        let (from, to) = (from.clone(), to.clone());
        Later::new(async move { operator.change(&from, &to).await })
    }
}
