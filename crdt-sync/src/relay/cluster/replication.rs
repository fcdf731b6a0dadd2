//! What peers, voters and an engine do when a document opens or closes.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::engine::Engine;
use super::peers::{FOR_CLIENTS, FOR_VOTE, Peers};
use super::voters::Electorate;
use crate::drive::net::tcp::Service;
use crate::primitives::{NodeError, ScopeId};
use crate::relay::database::repository::Repository;
use crate::relay::database::wait;
use crate::relay::documents::charge::Charge;
use crate::relay::documents::open::Who;
use crate::relay::documents::{Outbox, RelayNode, Replication, Start};

pub(super) struct Replicator {
    pub(super) repository: Arc<Repository>,
    pub(super) peers: Arc<Peers>,
    pub(super) electorate: Arc<Electorate>,
    pub(super) engine: Arc<Engine>,
}

impl Replication for Replicator {
    fn may_open(&self) -> BoxFuture<'_, bool> {
        Box::pin(self.peers.progress.may_open())
    }

    fn start(&self, document: ScopeId, start: Start<'_>) -> Result<RelayNode, NodeError> {
        let way = self.peers.progress.way_to_vote(&self.repository, document);
        let node = start(self.electorate.config(document))?;
        self.electorate.join(&node, way).map(|()| node)
    }

    fn may_serve<'a>(&'a self, document: ScopeId, is_empty: &'a (dyn Fn() -> bool + Sync)) -> BoxFuture<'a, bool> {
        Box::pin(self.peers.progress.may_serve(document, is_empty))
    }

    fn link(&self, document: ScopeId, node: &RelayNode, who: Who) -> Vec<Service> {
        self.peers.link(document, node, if who == Who::Voter { FOR_VOTE } else { FOR_CLIENTS })
    }

    fn outbox(&self, node: &RelayNode, charge: &Charge) -> Option<Box<dyn Outbox>> {
        self.engine.ride(node, charge)
    }

    fn changed(&self, document: ScopeId) {
        self.peers.progress.note_change(document);
    }

    fn sent(&self, document: ScopeId) -> BoxFuture<'_, ()> {
        let unmark = move |repository: &Repository| repository.ask(|backend| wait(|done| backend.sent(document, done)));
        // A mark that stays only has the document opened once more.
        Box::pin(async move { drop(self.repository.run(unmark).await) })
    }
}
