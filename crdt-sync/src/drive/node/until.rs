//! Waiting for something to become true.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use super::Node;
use super::reading::ReadError;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::later::Later;
use crate::drive::core::watch::Watch;
use crate::drive::core::{Data, Driver};
use crate::primitives::{NodeError, Outcome, Steady};

impl<S: Data> Node<S> {
    /// Waits until the closure returns `Some` for the data. Resolves to that value, or to `None` on timeout. A crash of
    /// this node can't take back what it returns.
    ///
    /// The closure runs at once, and again after each change, made here or elsewhere. So keep it short. To wait for one
    /// key or path, use [`follow`](Self::follow).
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("votes")))?;
    /// let enough = node.until(Duration::from_secs(5), |votes| (votes.len() >= 2).then(|| votes.len()));
    /// node.edit(|votes| votes.insert("ada")).wait()?;
    /// node.edit(|votes| votes.insert("ben")).wait()?;
    /// assert_eq!(enough.wait()?, Some(2));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// As [`read`](Self::read).
    pub fn until<'a, R: Send + 'a>(
        &self,
        within: Duration,
        mut f: impl FnMut(&S) -> Option<R> + Send + 'a,
    ) -> Later<'a, Result<Option<R>, ReadError<()>>> {
        let core = Arc::clone(&self.core);
        let by = core.now().steady + within;
        later_in_span!("until", [], async move {
            let look = |replica: &AnyReplica| f(replica.data::<S>()).map(|found| (found, replica.shown_with()));
            let Some((found, ticket)) = look_until(&core, &core.changes, by, look).await? else { return Ok(None) };
            core.reach(ticket).await.map_err(ReadError::Node)?;
            Ok(Some(found))
        })
    }
}

/// Calls `f` with the replica now, and again whenever the count in `changes` rises, until it returns `Some`. Returns
/// `None` at the deadline `by`.
pub(super) async fn look_until<R>(
    core: &Driver,
    changes: &Watch<u64>,
    by: Steady,
    mut f: impl FnMut(&AnyReplica) -> Option<R>,
) -> Result<Option<R>, ReadError<()>> {
    wait_until(core, changes, by, || core.ask(|replica, _, _| f(replica))).await
}

/// Calls `f` now, and again whenever the count in `changes` rises, until it finds something. Returns `None` at the
/// deadline `by`. Fails if the node stops, or too many calls wait.
pub(super) async fn wait_until<R>(
    core: &Driver,
    changes: &Watch<u64>,
    by: Steady,
    mut f: impl FnMut() -> Result<Option<R>, NodeError>,
) -> Result<Option<R>, ReadError<()>> {
    let alarm = core.alarm(by).map_err(ReadError::Node)?;
    loop {
        // Read the count first, so that a change during `f` causes another round.
        let count_before = changes.read(|count| *count);
        if let Some(found) = f().map_err(ReadError::Node)? {
            return Ok(Some(found));
        }

        // This gives `None` after a change, and otherwise the outcome of the alarm, which fires at the deadline.
        let ended = poll_fn(|context| match alarm.poll(context, Option::take) {
            Poll::Ready(ended) => Poll::Ready(Some(ended)),
            Poll::Pending => changes.poll(context, |count| (*count != count_before).then_some(None)),
        });
        match ended.await {
            None => {}
            Some(Outcome::Busy) => return Err(ReadError::Busy),
            Some(Outcome::Closed) => return Err(ReadError::Node(core.end())),
            Some(_) => return Ok(None),
        }
    }
}
