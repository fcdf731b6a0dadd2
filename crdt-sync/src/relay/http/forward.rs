//! Requests about a document that another relay owns.
//!
//! With a shared database, the relay that gets a request checks its access, and sends it as JSON on a channel to the
//! owner. The owner answers on the same channel.

use std::sync::Arc;

use futures_util::SinkExt as _;

use super::Api;
use super::reply::Reply;
use super::request::DocumentRequest;
use crate::drive::net::websocket::Link;
use crate::relay::base::budget::Budget;
use crate::relay::cluster::owner::{ToOwner, read_json, send_json};

impl Api {
    /// Runs at the owner: reads one forwarded request from `link`, answers it, and closes the link.
    pub(crate) async fn answer_forwarded(self: Arc<Self>, mut link: Link) {
        let mut memory = self.documents.budget.buffers().empty();
        let reply = match read_json(&mut link, &mut memory).await {
            Ok(Some(request)) => self.handle_locally(request).await,
            Ok(None) => return,
            Err(shortage) => shortage.into(),
        };
        send_json(&mut link, &reply).await;
        let _ = link.close().await;
    }
}

/// Sends a request to the owner of its document, and returns the reply. If the owner goes away first, the reply is a
/// 503 that says that the outcome is unknown.
pub(super) async fn ask(mut owner: ToOwner, request: &DocumentRequest, budget: &Budget) -> Reply {
    metrics::counter!("crdt_relay_forwarded").increment(1);
    let exchange = async {
        send_json(&mut owner.channel, request).await;
        read_json(&mut owner.channel, &mut budget.buffers().empty()).await.ok()?
    };
    let reply = tokio::select! {
        reply = exchange => reply,
        () = owner.member.gone() => None,
    };
    let detail = "the relay that runs this document has not answered; a patch may be stored, so repeat it with its key";
    reply.unwrap_or_else(|| Reply::problem(503, "unconfirmed", detail))
}
