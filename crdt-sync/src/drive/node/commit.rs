//! Commits: edits that take effect only if no other one came first.
//!
//! A commit runs its closure on the local state, and proposes the edit to the voters or the sequencer. If another
//! commit wins, the node runs the closure again on the newer state. The commits of one node take turns.

use std::collections::BTreeMap;
use std::fmt;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use crdt_core::Writer;

use super::Node;
use super::session::Session;
use super::shared::Shared;
use crate::drive::core::Data;
use crate::drive::core::any::{AnyReplica, AnyState};
use crate::drive::core::calls::Answering;
use crate::drive::core::later::Later;
use crate::model::{Edited, Effect, Erased, ErasedDelta, run_edit};
use crate::primitives::{Call, EditError, Level, NodeError, Outcome, OverQuota, Own, Steady};
use crate::replica;

/// A commit has not taken effect, or it is not known whether it has.
#[derive(Debug)]
#[non_exhaustive]
pub enum CommitError<E> {
    /// The closure returned this error. It had seen every commit that completed earlier. Nothing has changed.
    Refused(E),
    /// The call timed out, and the commit may still take effect. Do not retry the commit: ask for its
    /// [`outcome`](Node::outcome).
    Unknown {
        /// The name of the commit at this node, for as long as the node is open.
        call: Call,
    },
    /// Too few voters could be reached in time, or the [sequencer](crate::drive::sequencer) could not be used.
    /// Nothing has changed, and nothing will. Other edits go on.
    NoMajority,
    /// The commit kept losing to other commits until the call timed out. Nothing has changed, and nothing will.
    Contended {
        /// The number of attempts that lost to another commit.
        times: u32,
    },
    /// Edits that the client of a [`Session`] has seen have not arrived in time. The closure was not called.
    NotYet,
    /// Too many commits wait: [`calls_max`](crate::Limits::calls_max). Nothing has changed.
    Busy,
    /// The node refuses the edit ([`NodeError::Refused`]): nothing has changed. Or it was closed, or its store has failed: then
    /// the commit may have taken effect, or may still do so. Look into the data at another node before you commit again.
    Node(NodeError),
    /// The commit does not fit the quota of the relay. Nothing has changed, and nothing will.
    OverQuota(OverQuota),
}

impl<E: fmt::Display> fmt::Display for CommitError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(error) => error.fmt(f),
            Self::Unknown { .. } => write!(f, "the commit is not decided yet, and may still take effect"),
            Self::NoMajority => {
                write!(f, "most voters or the sequencer could not be reached, so nothing was committed: retry later")
            }
            Self::Contended { times } => {
                write!(f, "other commits came first {times} times, so nothing was committed: retry")
            }
            Self::NotYet => {
                write!(f, "edits that the client has seen have not arrived, so nothing was committed: retry")
            }
            Self::Busy => write!(f, "too many commits are pending: retry later"),
            Self::Node(error) => error.fmt(f),
            Self::OverQuota(over) => over.fmt(f),
        }
    }
}

impl<E: fmt::Debug + fmt::Display> std::error::Error for CommitError<E> {}

/// Who goes first of those that wait to commit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Rank {
    /// What comes too late is lost, like the renewal of a lease.
    Urgent,
    Usual,
}

/// Who commits at a node, by rank and then in the order in which they came, each with the end of its time. Two at once would
/// only be in each other's way.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    count: u64,
    waiting: BTreeMap<(Rank, u64), Steady>,
}

impl Turns {
    /// Who is next before this one, and until when at the latest. A future that nobody polls any more, and nobody drops, keeps
    /// its turn only for its time.
    fn before(&self, place: (Rank, u64), now: Steady) -> Option<((Rank, u64), Steady)> {
        let before = self.waiting.range(..place).rev().find(|(_, by)| **by > now);
        before.map(|(other, by)| (*other, *by))
    }
}

/// A place in that order. The next one's turn comes when it is dropped.
struct Turn {
    core: Arc<Shared>,
    place: (Rank, u64),
}

impl Turn {
    /// Joins the queue of commits with a rank. The place lapses at the deadline `by`.
    fn take(core: &Arc<Shared>, by: Steady, rank: Rank) -> Self {
        let place = core.turns.update(|turns| {
            turns.count += 1;
            turns.waiting.insert((rank, turns.count), by);
            (rank, turns.count)
        });
        Self { core: Arc::clone(core), place }
    }

    /// Waits until no commit is ahead of this one. Returns false if the deadline `by` passes first.
    ///
    /// In each round it waits for the commit just ahead, until that leaves the queue or its own deadline lapses.
    async fn wait(&self, by: Steady) -> Result<bool, NodeError> {
        loop {
            let now = self.core.now().steady;
            let Some((ahead, lapses)) = self.core.turns.read(|turns| turns.before(self.place, now)) else {
                return Ok(true);
            };
            if by <= now {
                return Ok(false);
            }

            let is_gone = |turns: &mut Turns| (!turns.waiting.contains_key(&ahead)).then_some(());
            let alarm = self.core.alarm(by.min(lapses))?;
            poll_fn(|context| match self.core.turns.poll(context, is_gone) {
                Poll::Ready(()) => Poll::Ready(Ok(())),
                Poll::Pending => alarm.poll(context, Option::take).map(|outcome| match outcome {
                    Outcome::Closed => Err(self.core.end()),
                    _ => Ok(()),
                }),
            })
            .await?;
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.core.turns.update(|turns| turns.waiting.remove(&self.place));
    }
}

impl<S: Data> Node<S> {
    /// Edits the data only if no other commit comes first. So whatever the closure has checked still holds when its edit
    /// takes effect, at all replicas: a name has one owner, and a balance never goes below zero.
    ///
    /// The closure sees the data with every commit that was answered before. It may run several times, so it must have no
    /// other effect. If it returns an error, nothing changes. The result is there when the commit is on the disks of most
    /// [voters](crate::Config::voters), and on that of this node unless it is [stalled](NodeError::StoreStalled).
    ///
    /// This protects data that is written by commits alone. An [`edit`](Self::edit) waits for nobody, so what edits write may
    /// change at the same time. Declare the data as [`Red`](crdt_core::types::Red), and such edits are refused.
    ///
    /// **Cost.** One round trip between voters and two flushes; another round trip if this node is not the voter that leads.
    /// A scope has one commit at a time. For thousands of them a second, take a database.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::{CommitError, Node};
    /// use crdt_sync::{Config, MemoryStorage, ScopeId, Voters};
    ///
    /// let mut config = Config::new(ScopeId::named("names"));
    /// # let servers = [1, 2, 3].map(crdt_core::ReplicaId::from_u128);
    /// config.voters = Some(Voters::new(servers)?);             // their ids, the same at all replicas
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), config)?;
    ///
    /// let claimed = node.commit(Duration::from_millis(50), |names| match names.insert("ada") {
    ///     true => Ok(()),
    ///     false => Err("this name is taken"),
    /// });
    /// match claimed.wait() {
    ///     Ok(()) => println!("the name is yours"),
    ///     Err(CommitError::NoMajority) => println!("try again later: most servers can't be reached"),
    ///     Err(error) => println!("{error}"),
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// As [`edit`](Self::edit).
    pub fn commit<'a, R: Send + 'a, E: Send + 'a>(
        &self,
        within: Duration,
        f: impl FnMut(&mut S::Cursor<'_>) -> Result<R, E> + Send + 'a,
    ) -> Later<'a, Result<R, CommitError<E>>> {
        let core = Arc::clone(&self.core);
        let by = self.core.now().steady + within;
        later_in_span!("commit", [], async move {
            commit::<S, _, _>(&core, by, Rank::Usual, f).await.map(|(value, _)| value)
        })
    }

    /// Returns whether a commit has taken effect, after it ended with [`Unknown`](CommitError::Unknown). If it has not,
    /// it never will. For the commit of a session, call [`Session::outcome`].
    ///
    /// # Errors
    /// [`Unknown`](CommitError::Unknown) again, if the outcome is not decided within this time. If that happens while
    /// the voters are reachable, no replica remembers the outcome. Check the data instead.
    pub fn outcome(&self, commit: Call, within: Duration) -> Later<'static, Result<bool, CommitError<!>>> {
        self.core.outcome(commit, within)
    }
}

impl<S: Data> Session<S> {
    /// Commits after everything that this client has written and read. [`Node::commit`] has the details.
    ///
    /// # Panics
    /// As [`Node::edit`].
    pub fn commit<'a, R: Send + 'a, E: Send + 'a>(
        &'a mut self,
        within: Duration,
        f: impl FnMut(&mut S::Cursor<'_>) -> Result<R, E> + Send + 'a,
    ) -> Later<'a, Result<R, CommitError<E>>> {
        let by = self.node.core.now().steady + within;
        later_in_span!("commit", [], async move {
            let core = &self.node.core;
            let inner = &mut self.inner;
            core.before_commit(inner, by).await.map_err(CommitError::without_refusal)?;
            let committed = commit::<S, _, _>(core, by, Rank::Usual, f).await;
            core.after_commit(inner, committed.as_ref().ok().map(|(_, own)| *own)).map_err(CommitError::Node)?;
            committed.map(|(value, _)| value)
        })
    }

    /// What became of a commit of this client that was [`Unknown`](CommitError::Unknown). If it has taken effect, the client's
    /// later reads show it. [`Node::outcome`] has the details.
    ///
    /// # Errors
    /// As [`Node::outcome`].
    pub fn outcome(&mut self, commit: Call, within: Duration) -> Later<'_, Result<bool, CommitError<!>>> {
        let outcome = self.node.outcome(commit, within);
        Later::new(async move {
            let is_made = outcome.await?;
            if is_made {
                let core = &self.node.core;
                let inner = &mut self.inner;
                core.note_all_written(inner).map_err(CommitError::Node)?;
            }
            Ok(is_made)
        })
    }
}

impl CommitError<()> {
    /// Converts the error to one with the closure's own error type. `refusal` supplies that error, and is called only
    /// for [`Refused`](Self::Refused).
    fn with<E>(self, refusal: impl FnOnce() -> E) -> CommitError<E> {
        match self {
            Self::Refused(()) => CommitError::Refused(refusal()),
            Self::Unknown { call } => CommitError::Unknown { call },
            Self::NoMajority => CommitError::NoMajority,
            Self::Contended { times } => CommitError::Contended { times },
            Self::NotYet => CommitError::NotYet,
            Self::Busy => CommitError::Busy,
            Self::Node(error) => CommitError::Node(error),
            Self::OverQuota(over) => CommitError::OverQuota(over),
        }
    }

    /// Converts an error that can't be [`Refused`](Self::Refused) to one of any closure's error type.
    fn without_refusal<E>(self) -> CommitError<E> {
        self.with(|| unreachable!("no closure has run"))
    }
}

impl Shared {
    /// Waits until this replica has all edits that the session has read or written, so that the closure sees them.
    fn before_commit<'a>(
        &'a self,
        session: &'a replica::Session,
        by: Steady,
    ) -> Later<'a, Result<(), CommitError<()>>> {
        Later::new(async move {
            let arrived = self.ask(|replica, calls, now| {
                let mut need = session.needs_to_read();
                need.union_with(&session.needs_to_edit());
                calls.expect(replica.wait_for(&need, by, now))
            });
            match arrived.map_err(CommitError::Node)?.outcome().await {
                Outcome::Here(_) => Ok(()),
                Outcome::Busy => Err(CommitError::Busy),
                Outcome::Closed => Err(CommitError::Node(self.end())),
                _ => Err(CommitError::NotYet),
            }
        })
    }

    /// Notes in the session what the closure has read, and what it has written. `committed` is `None` if the commit has
    /// failed, and `Some(None)` if it has succeeded without a change.
    fn after_commit(&self, session: &mut replica::Session, committed: Option<Option<Own>>) -> Result<(), NodeError> {
        self.ask(|replica, _, _| {
            // The closure has seen the state even if the commit has failed, so that counts as a read.
            session.read_anyway(replica, |_| ());
            match committed {
                Some(Some(own)) => session.note_commit(replica, own),
                // A closure that found nothing to change has relied on the edits that are here.
                Some(None) => session.note_all_written(replica),
                None => {}
            }
        })
    }

    /// Runs [`decide`] in a boxed future, which is compiled only once, and counts the result in the metrics.
    fn decide<'a>(
        self: &'a Arc<Self>,
        by: Steady,
        rank: Rank,
        closure: &'a mut dyn Attempts,
        drafted: &'a mut (dyn FnMut(&AnyReplica) + Send),
    ) -> Later<'a, Result<Option<Own>, CommitError<()>>> {
        Later::new(async move {
            let committed = decide(self, by, rank, closure, drafted).await;
            #[cfg(feature = "metrics")]
            super::meter::count_commit(&committed);
            committed
        })
    }

    /// Asks again what became of an undecided commit. Resolves to true once it has taken effect and is durable, and to
    /// false if it never will.
    pub(super) fn outcome(
        self: &Arc<Self>,
        commit: Call,
        within: Duration,
    ) -> Later<'static, Result<bool, CommitError<!>>> {
        let core = Arc::clone(self);
        let by = self.now().steady + within;
        Later::new(async move {
            let followed = core.ask(|replica, calls, now| {
                // This starts a new call that waits for the decision on the earlier one.
                let call = replica.follow(commit, by, now);
                calls.expect(call)
            });
            match followed.map_err(CommitError::Node)?.outcome().await {
                Outcome::Committed(_) => core.wait_commit_durable().await.map(|()| true).map_err(CommitError::Node),
                // `Passed` means that another commit came first.
                Outcome::Passed | Outcome::NoMajority { .. } | Outcome::OverQuota(_) => Ok(false),
                Outcome::Closed => Err(CommitError::Node(core.end())),
                _ => Err(CommitError::Unknown { call: commit }),
            }
        })
    }

    /// Waits until the current state is on disk, so that a crash can't take back what a caller is shown.
    async fn wait_durable(&self) -> Result<(), NodeError> {
        let ticket = self.ask(|replica, _, _| replica.shown_with())?;
        self.reach(ticket).await
    }

    /// Waits until a decided commit is on this node's disk. A stalled disk is no error unless this node is the only
    /// voter: most voters have the commit on disk, so it has taken effect. An error would make the caller commit it a
    /// second time.
    async fn wait_commit_durable(&self) -> Result<(), NodeError> {
        match self.wait_durable().await {
            Err(NodeError::StoreStalled) if !self.read(AnyReplica::votes_alone) => Ok(()),
            shown => shown,
        }
    }

    /// Whether those who decide commits can be reached: the sequencer, or most voters.
    pub(crate) fn reaches_majority(&self) -> bool {
        let now = self.now();
        self.read(|replica| match replica.sequencer() {
            Some(went) => went.is_ok(),
            None => {
                let health = replica.health(now);
                // A linked relay may be about to name them.
                let are_awaited = !health.linked.is_empty() && replica.check_level(&Level::quorum()).is_ok();
                health.voters.map_or(are_awaited, |voters| voters.reached >= voters.majority)
            }
        })
    }
}

/// Commits the edit of `f` by the deadline `by`. Returns what its last run returned, and the dots of the commit unless
/// it changed nothing.
pub(super) async fn commit<S: Data, R: Send, E: Send>(
    core: &Arc<Shared>,
    by: Steady,
    rank: Rank,
    f: impl FnMut(&mut S::Cursor<'_>) -> Result<R, E> + Send,
) -> Result<(R, Option<Own>), CommitError<E>> {
    commit_seeing::<S, _, _>(core, by, rank, f, &mut |_| ()).await
}

/// Commits as [`commit`] does. After each run of `f`, it calls `drafted` with the replica under the same lock, so that
/// the caller can read what belongs to that attempt. A lease computes its fence that way.
pub(super) async fn commit_seeing<S: Data, R: Send, E: Send>(
    core: &Arc<Shared>,
    by: Steady,
    rank: Rank,
    f: impl FnMut(&mut S::Cursor<'_>) -> Result<R, E> + Send,
    drafted: &mut (dyn FnMut(&AnyReplica) + Send),
) -> Result<(R, Option<Own>), CommitError<E>> {
    let mut closure = Closure::<S, _, _> { f, answer: None, data: PhantomData };

    // `decide` knows only whether the last run has succeeded. Its value or its error is in `closure.answer`.
    match (core.decide(by, rank, &mut closure, drafted).await, closure.answer) {
        (Ok(own), Some(Ok(value))) => Ok((value, own)),
        (Err(error), Some(Err(refusal))) => Err(error.with(|| refusal)),
        (decided, _) => Err(decided.expect_err("the closure of a commit has succeeded").without_refusal()),
    }
}

/// The closure of a commit, which may run several times.
trait Attempts: Send {
    /// Runs it as an [`Editor`](crate::model::Editor), and keeps what it returns.
    fn run(&mut self, state: &mut AnyState, writer: &mut Writer, effect: Effect<'_>) -> Edited<ErasedDelta>;

    /// Drops what the last run returned. That may call the node, so the caller must not hold its lock.
    fn discard(&mut self);
}

struct Closure<S, F, T> {
    f: F,
    answer: Option<T>,
    data: PhantomData<fn() -> S>,
}

impl<S: Data, F, R: Send, E: Send> Attempts for Closure<S, F, Result<R, E>>
where
    F: FnMut(&mut S::Cursor<'_>) -> Result<R, E> + Send,
{
    fn run(&mut self, state: &mut AnyState, writer: &mut Writer, effect: Effect<'_>) -> Edited<ErasedDelta> {
        run_edit::<S, Erased>(state, writer, effect, &mut |cursor| self.answer.insert((self.f)(cursor)).is_ok())
    }

    fn discard(&mut self) {
        self.answer = None;
    }
}

/// Waits for this commit's turn, and then runs the closure and proposes its edit until one attempt is decided. It is
/// the last run that counts. Returns the dots of the commit, or `None` if the closure changed nothing.
///
/// A run that fails or changes nothing counts only on a state with all earlier commits. So the node catches up, and
/// runs the closure once more.
async fn decide(
    core: &Arc<Shared>,
    by: Steady,
    rank: Rank,
    closure: &mut dyn Attempts,
    drafted: &mut (dyn FnMut(&AnyReplica) + Send),
) -> Result<Option<Own>, CommitError<()>> {
    let turn = Turn::take(core, by, rank);
    if !turn.wait(by).await.map_err(CommitError::Node)? {
        // The time ran out behind other commits of this node. If no majority is in reach, report that as the cause.
        return Err(if core.reaches_majority() {
            CommitError::Contended { times: 0 }
        } else {
            CommitError::NoMajority
        });
    }

    let mut times = 0;
    let mut is_up_to_date = false;
    loop {
        closure.discard();
        let proposed = core.ask(|replica, calls, now| {
            let proposed =
                replica.propose_edit(&mut |state, writer, effect| closure.run(state, writer, effect), by, now)?;
            drafted(replica);
            Ok(proposed.map(|call| call.map(|call| (call, calls.expect(call)))))
        });

        // `NoOrder` says that there are neither voters nor a sequencer. But a relay may still announce voters, so catch
        // up and try once more.
        if matches!(proposed, Ok(Err(EditError::NoOrder))) && !is_up_to_date && !core.read(AnyReplica::is_sequenced) {
            catch_up(core, by).await?;
            is_up_to_date = true;
            continue;
        }

        let refused = |error: EditError| CommitError::Node(NodeError::Refused(error));

        // `Some(Some(_))` is a proposal, `Some(None)` a run without a change, and `None` a run that has failed.
        let (call, answering) = match proposed.map_err(CommitError::Node)?.map_err(refused)? {
            Some(Some(proposed)) => proposed,
            // A result without an edit only tells of the state, so it waits for the disk as a read does.
            unchanged if is_up_to_date => {
                core.wait_durable().await.map_err(CommitError::Node)?;
                return unchanged.map(|_| None).ok_or(CommitError::Refused(()));
            }
            _ => {
                catch_up(core, by).await?;
                is_up_to_date = true;
                continue;
            }
        };

        match answering.outcome().await {
            Outcome::Committed(own) => {
                core.wait_commit_durable().await.map_err(CommitError::Node)?;
                return Ok(Some(own));
            }

            // Another commit came first.
            Outcome::Passed => {
                times += 1;
                is_up_to_date = false;
                // The next proposal depends on the present state, and can't be sent before that is on disk. If it were
                // made earlier, it could lose again without having been sent.
                core.wait_durable().await.map_err(CommitError::Node)?;
            }
            Outcome::NoMajority { .. } => return Err(CommitError::NoMajority),
            Outcome::OverQuota(over) => return Err(CommitError::OverQuota(over)),
            Outcome::Busy => return Err(CommitError::Busy),
            Outcome::Closed => return Err(CommitError::Node(core.end())),
            _ => return Err(CommitError::Unknown { call }),
        }

        if core.now().steady >= by {
            return Err(CommitError::Contended { times });
        }
    }
}

/// Waits until this replica has every commit that was answered before, by a linearizable read from the sequencer or the
/// voters.
async fn catch_up(core: &Shared, by: Steady) -> Result<(), CommitError<()>> {
    let outcome = if core.read(AnyReplica::is_sequenced) {
        core.follow_sequencer(by).await.map_err(CommitError::Node)?
    } else {
        let asked: Result<Result<Answering, _>, _> = core.ask(|replica, calls, now| {
            let call = replica.ask(&Level::linearizable(), None, by, now)?;
            Ok::<_, crate::primitives::LevelError>(calls.expect(call))
        });
        let no_order = |_| CommitError::Node(NodeError::Refused(EditError::NoOrder));
        asked.map_err(CommitError::Node)?.map_err(no_order)?.outcome().await
    };
    match outcome {
        Outcome::Here(_) => Ok(()),
        Outcome::Busy => Err(CommitError::Busy),
        Outcome::Closed => Err(CommitError::Node(core.end())),
        // The node can't serve such a read at all, as when it has turned out to have no voters.
        _ if core.read(|replica| replica.check_level(&Level::linearizable()).is_err()) => {
            Err(CommitError::Node(NodeError::Refused(EditError::NoOrder)))
        }
        _ => Err(CommitError::NoMajority),
    }
}
