//! One scope of a transaction, whatever the type of its data.

use std::time::Duration;

use super::flow::{Stage, Step, Work};
use super::participant::TransactionId;
use super::{InFlight, Participant};
use crate::drive::core::later::Later;
use crate::drive::node::Node;
use crate::drive::node::commit::CommitError;
use crate::primitives::ScopeId;

/// A transaction with its scopes, the home first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Label {
    pub(super) id: TransactionId,
    pub(super) scopes: Vec<ScopeId>,
}

type Committing<'a, T> = Later<'a, Result<T, CommitError<String>>>;

pub(super) trait Scope: Send + Sync {
    /// Commits a step. The answer is linearizable also where the step changes nothing.
    fn take<'a>(&'a self, step: Step, label: &'a Label, within: Duration) -> Committing<'a, Option<Stage>>;

    /// Lists the unfinished transactions.
    fn unfinished(&self, within: Duration) -> Committing<'_, Vec<Label>>;
}

/// The scope of a node. Only a coordinator brings a part.
pub(super) fn of<S: Participant>(node: &Node<S>, part: Option<S::Part>) -> (ScopeId, Box<dyn Scope>) {
    (node.core.read(|replica| replica.config().scope), Box::new(Typed { node: node.clone(), part }))
}

struct Typed<S: Participant> {
    node: Node<S>,
    part: Option<S::Part>,
}

impl<S: Participant> Scope for Typed<S> {
    fn take<'a>(&'a self, step: Step, label: &'a Label, within: Duration) -> Committing<'a, Option<Stage>> {
        self.node.commit(within, move |data| {
            let stored = S::transactions(data).get(&label.id).and_then(|entry| entry.values().pop().cloned());
            let before = stored.as_ref().map(|stored| stored.stage);
            let (work, after) = step.effect(before);
            let part = stored.map(|stored| stored.part).or_else(|| self.part.clone());
            if after == before {
                return Ok(before);
            }
            let Some(part) = part else { return Ok(before) };
            match work {
                Some(Work::Reserve) => <S as Participant>::reserve(data, &part)?,
                Some(Work::Apply) => S::apply(data, &part),
                Some(Work::Release) => S::release(data, &part),
                None => {}
            }

            let mut all = S::transactions(data);
            match after {
                Some(stage) => all.entry(label.id).write(InFlight { stage, scopes: label.scopes.clone(), part }),
                None => _ = all.remove(&label.id),
            }
            Ok(after)
        })
    }

    fn unfinished(&self, within: Duration) -> Committing<'_, Vec<Label>> {
        // A commit that changes nothing is a linearizable read.
        self.node.commit(within, |data| {
            let all = S::transactions(data);
            let all = all.view().into_iter().flat_map(|all| all.iter());
            Ok(all
                .filter_map(|(id, entry)| Some(Label { id: *id, scopes: entry.values().pop()?.scopes.clone() }))
                .collect())
        })
    }
}
