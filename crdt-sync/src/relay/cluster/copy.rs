//! Does the replication tasks: opens a document, links it with the peers, and closes it once it has their edits and its vote.
//!
//! A *task* is what is left to do for one document: to copy edits that peers have listed, to delete it, or to recover
//! this relay's vote on its commits after the store may have lost that.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use metrics::counter;
use tokio::time::{Instant, sleep, timeout};

use super::Cluster;
use super::peers::FOR_CLIENTS;
use super::progress::{Contact, LOOK_EVERY, Peer, ReplicationTask, State};
use crate::primitives::ScopeId;
use crate::relay::documents::RelayNode;
use crate::relay::documents::open::Who;

const AT_ONCE: usize = 8;
/// The time for a document, and the pause after a failure. Both double with each failure, so often.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_secs(1);
const DOUBLINGS_MAX: u32 = 6;

type Done = Result<(), Box<dyn Error + Send + Sync>>;

impl State {
    /// Returns true if some of the task can be done with the peers that are up.
    fn can_do(&self, task: &ReplicationTask) -> bool {
        let is_up = |peer: &Peer| matches!(peer.contact, Contact::Listing | Contact::Listed);
        let is_here = |voter: &u128| {
            self.me == Some(*voter) || self.peers.values().any(|peer| is_up(peer) && peer.listed_as == Some(*voter))
        };
        task.needs_deletion
            || task.lacks.keys().any(|address| self.peers.get(address).is_some_and(is_up))
            || task.needs_vote && (self.has_all_catalogs() || self.voters.iter().all(is_here))
    }

    /// Marks as taken the tasks that can be done now and are not pausing, and returns their documents, if there are
    /// any.
    fn take_due_tasks(&mut self) -> Option<Vec<ScopeId>> {
        let now = Some(Instant::now());
        let due =
            self.tasks.iter().filter(|(_, task)| self.is_seated() && task.rests_until <= now && self.can_do(task));
        let due: Vec<_> =
            due.map(|(document, _)| *document).filter(|document| !self.taken.contains(document)).collect();
        self.taken.extend(&due);
        (!due.is_empty()).then_some(due)
    }

    /// Changes the task of a document with `f`, and removes it if nothing is left to do.
    fn change_task(&mut self, document: ScopeId, f: impl FnOnce(&mut ReplicationTask)) {
        let Some(task) = self.tasks.get_mut(&document) else { return };
        f(task);
        if !task.is_open() {
            self.tasks.remove(&document);
        }
    }
}

impl Cluster {
    pub(super) async fn run_tasks(self: Arc<Self>) {
        // Each page of a peer wakes this, so a pause needs no timer.
        let due = stream::poll_fn(|context| self.peers.progress.state.poll(context, State::take_due_tasks).map(Some));
        due.flat_map(stream::iter).for_each_concurrent(AT_ONCE, |document| self.run_task(document)).await;
    }

    async fn run_task(&self, document: ScopeId) {
        self.try_task(document).await;
        self.peers.progress.state.update(|state| state.taken.remove(&document));
    }

    /// Makes one attempt at a document's task, within a time limit. After a failure, the task pauses.
    async fn try_task(&self, document: ScopeId) {
        let state = &self.peers.progress.state;
        let Some((name, needs_deletion, failures)) = state.read(|state| {
            let task = state.tasks.get(&document).filter(|task| state.can_do(task))?;
            Some((task.name.clone(), task.needs_deletion, task.failures))
        }) else {
            return;
        };

        let factor = 1 << failures.min(DOUBLINGS_MAX);
        let done = timeout(PATIENCE * factor, self.copy(document, name, needs_deletion)).await;
        self.documents.open.close_if_left(document).await;
        match done.unwrap_or_else(|_| Err("the peers did not bring its edits or its vote in time".into())) {
            Ok(()) => counter!("crdt_relay_documents_copied").increment(1),
            Err(error) => {
                warn!(%document, %error, "a document could not be copied from the peers yet");
                let until = Some(Instant::now() + PAUSE * factor);
                state.update(|state| {
                    state.change_task(document, |task| (task.failures, task.rests_until) = (failures + 1, until))
                });
            }
        }
    }

    /// Deletes the document if a peer has. Otherwise opens it, links it with the peers, and waits until the task is
    /// done as far as they allow.
    async fn copy(&self, document: ScopeId, name: Option<String>, needs_deletion: bool) -> Done {
        let has_tombstone = self.documents.repository.run(move |repository| repository.has_tombstone(document)).await?;
        if has_tombstone || needs_deletion {
            // Delete even if there is a tombstone: an earlier attempt may have written that, but not yet removed the
            // bytes.
            if needs_deletion {
                self.documents.delete(document, None).await?;
            }
            self.peers.progress.state.update(|state| state.tasks.remove(&document));
            return Ok(());
        }

        // `claim` stores the name that a peer has listed. `enter` opens the document until `guest` is dropped.
        let _place = self.documents.claim(document, name, false).await.map_err(|refused| refused.to_string())?;
        let guest = self.documents.open.enter(document, Who::Copier).await?.ok_or("the relay has no room for it")?;

        // Make fresh links. Those that an open document has may be waiting to try again, or be older than a peer.
        let _links = self.peers.link(document, guest.node(), FOR_CLIENTS);
        while self.tick_off(document, guest.node()).await.ok_or("it was closed")? {
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Removes from a document's task the edits and the vote that are on disk by now. Returns whether more can be done
    /// with the peers that are up, or `None` if the node has stopped or its disk has stalled.
    async fn tick_off(&self, document: ScopeId, node: &RelayNode) -> Option<bool> {
        let core = Arc::clone(&node.core);
        let look = node.core.driver().call(move |_| {
            core.ask(|replica, _, now| {
                // `stands` says that the replica is one of the voters, perhaps still without its vote. Any other
                // replica has no vote to recover.
                let has_vote = !replica.stands() || replica.health(now).voters.is_some_and(|voters| voters.votes);
                // A commit that this replica has accepted must be decided, too. Perhaps only the lost disk knew that it
                // was, and reads would lack it until it is decided again.
                (replica.received().clone(), has_vote && !replica.awaits_decision(), replica.shown_with())
            })
        });

        let (received, has_vote, ticket) = look.await?.ok()?;

        // Wait until the state that was looked at is on disk.
        node.core.reach(ticket).await.ok()?;
        Some(self.peers.progress.state.update(|state| {
            state.change_task(document, |task| {
                task.lacks.retain(|_, newest| !newest.is_within(&received));
                task.needs_vote &= !has_vote;
            });
            state.tasks.get(&document).is_some_and(|task| !task.needs_deletion && state.can_do(task))
        }))
    }
}
