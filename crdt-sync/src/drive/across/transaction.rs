//! The coordinator.

use std::fmt;
use std::time::{Duration, Instant};

use super::Participant;
use super::flow::{Flow, Step};
use super::scope::{self, Label, Scope};
use crate::drive::core::later::Later;
use crate::drive::core::random::random;
use crate::drive::node::Node;
use crate::drive::node::commit::CommitError;
use crate::primitives::{Call, NodeError, ScopeId};

/// Parts in several scopes that take effect together or not at all. The [module](super) has an example.
#[must_use = "nothing happens before `commit`"]
pub struct Transaction {
    pub(super) label: Label,
    pub(super) scopes: Vec<Box<dyn Scope>>,
}

/// A transaction is committed. Nothing can take that back.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Committed {
    /// The scopes that have not confirmed their part in time. A [`Recovery`](super::Recovery) applies it there.
    pub unfinished: Vec<ScopeId>,
}

/// A transaction is not known to be committed. Except after [`Unknown`](Self::Unknown), no part is ever applied. Reservations
/// that could not be released in time wait for a [`Recovery`](super::Recovery).
#[derive(Debug)]
#[non_exhaustive]
pub enum AcrossError {
    /// A scope has refused its part.
    Refused {
        /// That scope.
        scope: ScopeId,
        /// What [`Participant::reserve`] returned.
        reason: String,
    },
    /// A scope could not commit. You may try again with a new transaction.
    Unavailable {
        /// That scope.
        scope: ScopeId,
        /// Why its commit failed.
        error: CommitError<String>,
    },
    /// A recovery has aborted the transaction, because it took too long. You may try again with a new one.
    Overtaken,
    /// The decision may have been stored or not. Do not repeat the transaction before you know.
    Unknown {
        /// Pass this to [`Node::outcome`] at the node of the first part: true means committed. `None` if that node was closed or
        /// its store has failed: then look into the data after a recovery.
        call: Option<Call>,
    },
    /// The transaction has two parts in this scope. Combine them into one part. Nothing has changed.
    SameScope(ScopeId),
}

impl Transaction {
    /// Begins with the part in the home scope, which stores the decision. Put the part first that is refused most often.
    pub fn new<S: Participant>(home: &Node<S>, part: S::Part) -> Self {
        Self { label: Label { id: random(), scopes: Vec::new() }, scopes: Vec::new() }.and(home, part)
    }

    /// Adds a part in another scope. Its data may have another type.
    pub fn and<S: Participant>(mut self, node: &Node<S>, part: S::Part) -> Self {
        let (id, scope) = scope::of(node, Some(part));
        self.label.scopes.push(id);
        self.scopes.push(scope);
        self
    }

    /// Reserves all parts, decides, and applies or releases them. The reservations get the first half of the time, so that there
    /// is time to release them. If you drop the result early, a [`Recovery`](super::Recovery) has to finish the transaction.
    ///
    /// # Errors
    /// If the transaction is aborted, or its decision is not known in time.
    pub fn commit(self, within: Duration) -> Later<'static, Result<Committed, AcrossError>> {
        let start = Instant::now();
        let ids = &self.label.scopes;
        if let Some(at) = (1..ids.len()).find(|at| ids[..*at].contains(&ids[*at])) {
            return Later::ready(Err(AcrossError::SameScope(ids[at])));
        }

        Later::new(async move {
            let mut flow = Flow::begin(self.scopes.len());
            let mut failure = None;
            let mut unfinished = Vec::new();
            while let Some((at, step)) = flow.next {
                let left = if step == Step::Prepare { within / 2 } else { within }.saturating_sub(start.elapsed());
                let scope = self.label.scopes[at];
                match self.scopes[at].take(step, &self.label, left).await {
                    Ok(stage) => flow.succeeded(stage),
                    Err(error) => {
                        flow.failed();
                        unfinished.extend((step == Step::Apply).then_some(scope));
                        if matches!(step, Step::Prepare | Step::Commit) {
                            failure = Some(AcrossError::of(step, scope, error));
                        }
                    }
                }
            }

            match flow.commits {
                Some(true) => Ok(Committed { unfinished }),
                _ => Err(failure.unwrap_or(AcrossError::Overtaken)),
            }
        })
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction").field("scopes", &self.label.scopes).finish_non_exhaustive()
    }
}

impl AcrossError {
    fn of(step: Step, scope: ScopeId, error: CommitError<String>) -> Self {
        match (step, error) {
            (_, CommitError::Refused(reason)) => Self::Refused { scope, reason },
            (Step::Commit, CommitError::Unknown { call }) => Self::Unknown { call: Some(call) },
            (Step::Commit, CommitError::Node(error)) if !matches!(error, NodeError::Refused(_)) => {
                Self::Unknown { call: None }
            }
            (_, error) => Self::Unavailable { scope, error },
        }
    }
}

impl fmt::Display for AcrossError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused { scope, reason } => write!(f, "scope {scope} has refused its part: {reason}"),
            Self::Unavailable { scope, error } => {
                write!(f, "the transaction is aborted, because a step failed in scope {scope}: {error}")
            }
            Self::Overtaken => write!(f, "a recovery has aborted the transaction, because it took too long"),
            Self::Unknown { .. } => write!(f, "it is not known yet whether the transaction is committed"),
            Self::SameScope(scope) => write!(f, "the transaction has two parts in scope {scope}"),
        }
    }
}

impl std::error::Error for AcrossError {}
