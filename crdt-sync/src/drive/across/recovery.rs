//! Finishes the transactions whose coordinators are gone.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::{Duration, Instant};

use super::Participant;
use super::flow::Flow;
use super::scope::{self, Label, Scope};
use crate::drive::core::later::Later;
use crate::drive::node::Node;
use crate::drive::node::commit::CommitError;
use crate::primitives::ScopeId;

/// Finishes transactions that their coordinators abandoned. It completes the committed ones, and aborts all others.
///
/// Keep one, and call [`run`](Self::run) every few seconds. Any number of processes may do that at any time: at worst they abort
/// a transaction that would have been committed. No clock decides an outcome.
#[must_use = "nothing happens before `run`"]
pub struct Recovery {
    scopes: BTreeMap<ScopeId, Box<dyn Scope>>,
    patience: Duration,
    /// When each unfinished transaction was first seen.
    seen: BTreeMap<Label, Instant>,
}

/// What one run of a [`Recovery`] has done.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Recovered {
    /// The number of transactions that it has finished.
    pub finished: usize,
    /// The number of transactions that the run skipped. They are too recent, or need a scope in `failed` or `missing`.
    pub left: usize,
    /// The scopes in which a commit has failed, with the reason.
    pub failed: BTreeMap<ScopeId, CommitError<String>>,
    /// The scopes that a transaction needs and this recovery has no node of.
    pub missing: BTreeSet<ScopeId>,
}

impl Recovery {
    /// A recovery that leaves each transaction alone for `patience` after it has first seen it. Choose more than the time that
    /// you give to [`Transaction::commit`](super::Transaction::commit).
    pub fn new(patience: Duration) -> Self {
        Self { scopes: BTreeMap::new(), patience, seen: BTreeMap::new() }
    }

    /// Adds the scope of this node. Any node that can commit there will do.
    pub fn with<S: Participant>(mut self, node: &Node<S>) -> Self {
        self.scopes.extend([scope::of(node, None)]);
        self
    }

    /// Looks at all scopes once, and finishes what it can. Each step waits for at most `step_within`. A scope that does not answer
    /// is not asked again in this run.
    ///
    /// Costs one linearizable read in each scope if there is nothing to do.
    pub fn run(&mut self, step_within: Duration) -> Later<'_, Recovered> {
        Later::new(async move {
            let mut report = Recovered::default();
            let mut found = Vec::new();
            for (id, scope) in &self.scopes {
                match scope.unfinished(step_within).await {
                    Ok(labels) => found.extend(labels),
                    Err(error) => _ = report.failed.insert(*id, error),
                }
            }

            let since = |label: &Label| self.seen.get(label).copied().unwrap_or_else(Instant::now);
            self.seen = found.iter().map(|label| (label.clone(), since(label))).collect();
            for (label, since) in &self.seen {
                if since.elapsed() >= self.patience && self.finish(label, step_within, &mut report).await {
                    report.finished += 1;
                } else {
                    report.left += 1;
                }
            }
            report
        })
    }

    async fn finish(&self, label: &Label, within: Duration, report: &mut Recovered) -> bool {
        let mut flow = Flow::recover(label.scopes.len());
        while let Some((at, step)) = flow.next {
            let id = label.scopes[at];
            match self.scopes.get(&id) {
                None => _ = report.missing.insert(id),
                // An error of the node comes at once, and may concern one part only, such as one that is too large.
                Some(_) if !matches!(report.failed.get(&id), None | Some(CommitError::Node(_))) => {}
                Some(scope) => match scope.take(step, label, within).await {
                    Ok(stage) => {
                        flow.succeeded(stage);
                        continue;
                    }
                    Err(error) => _ = report.failed.insert(id, error),
                },
            }
            flow.failed();
        }
        !flow.is_unfinished
    }
}

impl fmt::Debug for Recovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recovery").field("scopes", &self.scopes.keys()).finish_non_exhaustive()
    }
}
