//! Reads and writes that follow a policy.
//!
//! A policy lists the levels for reads, the wanted one first. It also says when a write is done, and what calls do
//! while most voters are out of reach (`CutOff`).

use std::fmt;
use std::time::{Duration, Instant};

use super::definition::asks_others;
use super::pattern::Operation;
use super::{Choice, CutOff, Policy, Write};
use crate::drive::core::Data;
use crate::drive::core::later::Later;
use crate::drive::node::acking::{AckError, Home as _, receipt};
use crate::drive::node::commit::CommitError;
use crate::drive::node::reading::{Answer, ReadError, read};
use crate::drive::node::session::{Session, WriteError};
use crate::primitives::{Ack, Level};

impl<S: Data> Session<S> {
    /// Makes the next read or write as the rules say.
    ///
    /// The session's token records the call, but the policy chooses the guarantees. A read waits for what the client
    /// has seen only if its level requires that. An edit waits only if all levels of its policy require it. A commit
    /// always waits.
    pub fn with<'a>(&'a mut self, choice: Choice<'a>) -> Governed<'a, S> {
        Governed { session: self, choice }
    }
}

/// One call of a session under [`Policies`](super::Policies).
#[derive(Debug)]
#[must_use]
pub struct Governed<'a, S: Data> {
    session: &'a mut Session<S>,
    choice: Choice<'a>,
}

/// What a write returned, and how far it got.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Written<R> {
    /// What the closure returned.
    pub value: R,
    /// The kind of write that the policy requires. It can also be [`Stored`](Write::Stored) if the policy allows a
    /// weaker [answer](CutOff::Answer).
    pub achieved: Write,
}

impl<'a, S: Data> Governed<'a, S> {
    /// Reads at the first level of the policy that is reached in its share of the time. The closure runs once for each level
    /// that is tried. An error is that of the last level.
    ///
    /// # Panics
    /// As [`Node::read`](crate::drive::Node::read).
    pub fn read<R: Send + 'a>(
        mut self,
        within: Duration,
        f: impl FnMut(&S) -> R + Send + 'a,
    ) -> Later<'a, Result<Answer<R>, ReadError<R>>> {
        let rule = self.choice.rule(Operation::Reads);
        let time = Time::from_now(within);
        Later::new(async move {
            let read = self.try_levels(rule.levels(), self.branch(rule.policy), time, f).await;
            let is_full = read.as_ref().ok().map(|answer| answer.achieved.meets(&rule.policy.levels[0]));
            rule.count(is_full, time.start.elapsed());
            read
        })
    }

    /// Edits or commits, as the policy says. The closure may run several times, so it must have no other effect. If it
    /// returns an error, nothing changes.
    ///
    /// # Panics
    /// As [`Node::edit`](crate::drive::Node::edit).
    pub fn write<R: Send + 'a, E: Send + 'a>(
        mut self,
        within: Duration,
        f: impl FnMut(&mut S::Cursor<'_>) -> Result<R, E> + Send + 'a,
    ) -> Later<'a, Result<Written<R>, PolicyWriteError<E>>> {
        let rule = self.choice.rule(Operation::Writes);
        let time = Time::from_now(within);
        Later::new(async move {
            let written = match self.branch(rule.policy) {
                CutOff::Refuse => Err(PolicyWriteError::CutOff),
                _ if rule.policy.write == Write::Commit => match self.session.commit(time.left(), f).await {
                    Ok(value) => Ok(Written { value, achieved: Write::Commit }),
                    Err(CommitError::Refused(error)) => Err(PolicyWriteError::Refused(error)),
                    Err(error) => Err(PolicyWriteError::Commit(error)),
                },
                branch => self.edit(rule.policy, branch, time, f).await,
            };

            let is_full = match &written {
                Ok(written) => Some(written.achieved == rule.policy.write),
                Err(error) => matches!(error, PolicyWriteError::Refused(_)).then_some(true),
            };
            rule.count(is_full, time.start.elapsed());
            written
        })
    }

    /// What a call does at this moment. With a majority in reach, each one waits for it.
    fn branch(&self, policy: &Policy) -> CutOff {
        let goes_on = policy.cut_off == CutOff::Wait || self.session.node.core.reaches_majority();
        if goes_on { CutOff::Wait } else { policy.cut_off }
    }

    /// Reads at each level in turn until one is reached, and returns the result of the last attempt. The remaining time
    /// is divided among the levels that ask other replicas.
    ///
    /// `branch` is what the policy does at this moment. Without a majority, it may refuse at once, or give such levels
    /// no time.
    async fn try_levels<R: Send>(
        &mut self,
        mut levels: &[Level],
        branch: CutOff,
        time: Time,
        mut f: impl FnMut(&S) -> R + Send,
    ) -> Result<Answer<R>, ReadError<R>> {
        let Session { node, inner } = &mut *self.session;
        if branch == CutOff::Refuse {
            return Err(ReadError::CutOff);
        }
        loop {
            // This level gets one share of the time, and so does each later one that asks other replicas.
            let shares = 1 + levels[1..].iter().filter(|level| asks_others(level)).count();
            let is_in_vain = branch == CutOff::Answer && asks_others(&levels[0]);
            let share = if is_in_vain { Duration::ZERO } else { time.left() / shares as u32 };
            match read::<S, _>(&node.core, levels[0], share, Some(inner), &mut f).await {
                Err(missed) if levels.len() > 1 && !matches!(missed, ReadError::Node(_)) => levels = &levels[1..],
                last => return last,
            }
        }
    }

    /// Makes a write that is no commit, and waits for the acknowledgements that the policy wants. It skips that wait
    /// unless `branch`, what the policy does at this moment, is to wait. A policy that may answer with less reports a
    /// failed wait as `Stored`.
    async fn edit<R, E>(
        &mut self,
        policy: &Policy,
        branch: CutOff,
        time: Time,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Written<R>, PolicyWriteError<E>> {
        let session = &mut *self.session;

        // The edit waits for what the client has seen only if every level of the policy promises that order.
        if policy.levels.iter().map(Level::guarantees).all(|kept| kept.monotonic_writes || kept.writes_follow_reads) {
            session.arrived(session.node.core.now().steady + time.left()).await.map_err(PolicyWriteError::Edit)?;
        }

        let edited = session.edit_at_once(f).await.map_err(|error| PolicyWriteError::Edit(WriteError::Node(error)))?;
        let value = edited.map_err(PolicyWriteError::Refused)?;
        let achieved = match policy.write {
            // Have all edits here confirmed, and not only this one: a closure that changed nothing has relied on the
            // edits of others.
            Write::Acked(ack) if branch == CutOff::Wait => match self.confirmed(ack, time).await {
                Ok(()) => policy.write,
                Err(_) if policy.cut_off == CutOff::Answer => Write::Stored,
                Err(error) => return Err(PolicyWriteError::Ack(error)),
            },
            _ => Write::Stored,
        };
        Ok(Written { value, achieved })
    }

    async fn confirmed(&self, ack: Ack, time: Time) -> Result<(), AckError> {
        let core = &*self.session.node.core;
        receipt(&core.confirm(ack, time.left())?, core).await.map(drop)
    }
}

/// The time of one call, for all of its steps.
#[derive(Clone, Copy)]
struct Time {
    start: Instant,
    within: Duration,
}

impl Time {
    fn from_now(within: Duration) -> Self {
        Self { start: Instant::now(), within }
    }

    fn left(self) -> Duration {
        self.within.saturating_sub(self.start.elapsed())
    }
}

/// A write did not get what its policy wants.
#[derive(Debug)]
#[non_exhaustive]
pub enum PolicyWriteError<E> {
    /// The closure returned this error. Nothing has changed.
    Refused(E),
    /// The policy [refuses](CutOff::Refuse) while most voters can't be reached. Nothing has changed.
    CutOff,
    /// The edit has failed.
    Edit(WriteError),
    /// The edit stands, and others have not confirmed it. Do not make it again: ask [`Session::acked`].
    Ack(AckError),
    /// The commit has failed, or its outcome is unknown.
    Commit(CommitError<E>),
}

impl<E: fmt::Display> fmt::Display for PolicyWriteError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(error) => error.fmt(f),
            Self::CutOff => write!(f, "the policy refuses writes while most voters can't be reached"),
            Self::Edit(error) => error.fmt(f),
            Self::Ack(error) => error.fmt(f),
            Self::Commit(error) => error.fmt(f),
        }
    }
}

impl<E: fmt::Debug + fmt::Display> std::error::Error for PolicyWriteError<E> {}
