//! Does the chores: opens a document, links it with the peers, and closes it once it has their edits and its vote.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use metrics::counter;
use tokio::time::{Instant, sleep, timeout};

use super::{Chore, Contact, LOOK_EVERY, State};
use crate::drive::relay::access::{Access, Pass};
use crate::drive::relay::documents::Who;
use crate::drive::relay::peers::FOR_CLIENTS;
use crate::drive::relay::{Relay, RelayNode};
use crate::terms::ScopeId;

const AT_ONCE: usize = 8;
/// The time for a document, and the pause after a failure. Both double with each failure, so often.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_secs(1);
const DOUBLINGS_MAX: u32 = 6;

type Done = Result<(), Box<dyn Error + Send + Sync>>;

impl State {
    /// Whether some of it can be done with the peers that are up.
    fn can_do(&self, chore: &Chore) -> bool {
        let is_up = |peer: &super::Peer| matches!(peer.contact, Contact::Listing | Contact::Listed);
        let is_here = |voter: &u128| {
            self.me == Some(*voter) || self.peers.values().any(|peer| is_up(peer) && peer.listed_as == Some(*voter))
        };
        chore.needs_burial
            || chore.lacks.keys().any(|address| self.peers.get(address).is_some_and(is_up))
            || chore.needs_vote && (self.has_all_catalogs() || self.voters.iter().all(is_here))
    }

    fn take_due_chores(&mut self) -> Option<Vec<ScopeId>> {
        let now = Some(Instant::now());
        let due =
            self.chores.iter().filter(|(_, chore)| self.is_seated() && chore.rests_until <= now && self.can_do(chore));
        let due: Vec<_> =
            due.map(|(document, _)| *document).filter(|document| !self.taken.contains(document)).collect();
        self.taken.extend(&due);
        (!due.is_empty()).then_some(due)
    }

    fn change_chore(&mut self, document: ScopeId, f: impl FnOnce(&mut Chore)) {
        let Some(chore) = self.chores.get_mut(&document) else { return };
        f(chore);
        if !chore.is_open() {
            self.chores.remove(&document);
        }
    }
}

impl Relay {
    pub(super) async fn do_chores(self: Arc<Self>) {
        // Each page of a peer wakes this, so a pause needs no timer.
        let due = stream::poll_fn(|context| self.peers.cluster.state.poll(context, State::take_due_chores).map(Some));
        due.flat_map(stream::iter).for_each_concurrent(AT_ONCE, |document| self.do_chore(document)).await;
    }

    async fn do_chore(&self, document: ScopeId) {
        self.try_chore(document).await;
        self.peers.cluster.state.update(|state| state.taken.remove(&document));
    }

    async fn try_chore(&self, document: ScopeId) {
        let state = &self.peers.cluster.state;
        let Some((name, needs_burial, failures)) = state.read(|state| {
            let chore = state.chores.get(&document).filter(|chore| state.can_do(chore))?;
            Some((chore.name.clone(), chore.needs_burial, chore.failures))
        }) else {
            return;
        };
        let factor = 1 << failures.min(DOUBLINGS_MAX);
        let done = timeout(PATIENCE * factor, self.copy(document, name, needs_burial)).await;
        self.documents.close_if_left(document).await;
        match done.unwrap_or_else(|_| Err("the peers did not bring its edits or its vote in time".into())) {
            Ok(()) => counter!("crdt_relay_documents_copied").increment(1),
            Err(error) => {
                tracing::warn!(%document, %error, "a document could not be copied from the peers yet");
                let until = Some(Instant::now() + PAUSE * factor);
                state.update(|state| {
                    state.change_chore(document, |chore| (chore.failures, chore.rests_until) = (failures + 1, until))
                });
            }
        }
    }

    async fn copy(&self, document: ScopeId, name: Option<String>, needs_burial: bool) -> Done {
        let is_buried = self.with_shelf(move |shelf| shelf.is_buried(document)).await?;
        if is_buried || needs_burial {
            if !is_buried {
                self.bury(document, None).await?;
            }
            self.peers.cluster.state.update(|state| state.chores.remove(&document));
            return Ok(());
        }
        // This stores the name.
        let rooms = Arc::clone(&self.rooms);
        let place = self
            .with_shelf(move |shelf| Ok(rooms.enter(shelf, document, name.iter(), &Pass::listed(Access::Serve), 0)));
        let _place = place.await?.map_err(|refused| refused.to_string())?;
        let guest = self.documents.enter(document, Who::Copier).await?.ok_or("the relay has no room for it")?;
        // Those that an open document has may be waiting to try again, or be older than a peer.
        let _links = self.peers.link(document, guest.node(), FOR_CLIENTS);
        while self.tick_off(document, guest.node()).await.ok_or("it was closed")? {
            sleep(LOOK_EVERY).await;
        }
        Ok(())
    }

    /// Takes out of a chore what is on disk by now. Returns whether more is to be waited for.
    async fn tick_off(&self, document: ScopeId, node: &RelayNode) -> Option<bool> {
        let core = Arc::clone(&node.core);
        let look = node.core.driver().call(move |_| {
            core.ask(|replica, _, now| {
                let has_vote = !replica.stands() || replica.health(now).voters.is_some_and(|voters| voters.votes);
                // Only the lost disk may have known that a commit was decided. Reads lack it until it is decided again.
                (replica.received().clone(), has_vote && !replica.awaits_decision(), replica.shown_with())
            })
        });
        let (received, has_vote, ticket) = look.await?.ok()?;
        node.core.reach(ticket).await.ok()?;
        Some(self.peers.cluster.state.update(|state| {
            state.change_chore(document, |chore| {
                chore.lacks.retain(|_, newest| !newest.is_within(&received));
                chore.needs_vote &= !has_vote;
            });
            state.chores.get(&document).is_some_and(|chore| !chore.needs_burial && state.can_do(chore))
        }))
    }
}
