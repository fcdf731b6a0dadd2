//! Clients whose document another relay owns.

use std::net::IpAddr;

use futures_util::{SinkExt as _, StreamExt as _};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;

use super::intake::LINK_BYTES;
use super::throttle::Backlog;
use super::{Connection, Connections};
use crate::drive::net::websocket::Link;
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN};
use crate::relay::auth::access::{Access, Pass};
use crate::relay::auth::clients::ConnectionPermit;
use crate::relay::auth::settings::Settings;
use crate::relay::base::budget::{Budget, guarded};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::cluster::owner::{ToOwner, read_json, send_json};
use crate::relay::documents::open::Who;
use crate::types::ScopeId;

/// Who a forwarded client is, and what it may do.
#[derive(Serialize, Deserialize)]
struct Introduction {
    address: IpAddr,
    document: [u8; 16],
    open: Vec<u8>,
    names: [Option<String>; 2],
    by_prefix: bool,
    #[serde(default)]
    by_token: bool,
    #[serde(with = "Rank")]
    access: Access,
    trusts_writers: bool,
    may_rest: bool,
    user: Option<String>,
    /// Without a user, the owner counts the client's edits under this.
    token: Option<String>,
}

/// Unlike a token, another relay may name a server.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Access", rename_all = "lowercase")]
enum Rank {
    Read,
    Write,
    Serve,
}

impl Connections {
    /// Takes another relay's word for a client.
    pub(super) async fn admit_forwarded(
        &self,
        link: &mut Link,
        permit: &mut ConnectionPermit,
        settings: &Settings,
    ) -> Result<Connection, CloseReason> {
        permit.refused.map_or(Ok(()), Err)?;
        let mut greeting = self.documents.budget.buffers().empty();
        let said = timeout(GREETING_WITHIN, read_json(link, &mut greeting)).await.map_err(|_| CloseReason::NOT_OURS)?;
        let said: Introduction = said?.ok_or(CloseReason::NOT_OURS)?;
        let Introduction {
            address,
            document,
            open,
            names: [name, in_token],
            by_prefix,
            by_token,
            access,
            trusts_writers,
            may_rest,
            user,
            token,
        } = said;

        let document = ScopeId::from_bytes(document);
        let limits = &settings.config.limits;
        let pass = Pass { user, name: in_token, by_prefix, by_token, ..Pass::listed(access) };
        let called = name.clone().unwrap_or_else(|| document.to_string());
        tracing::Span::current().record("document", called).record("user", pass.user.as_deref());
        permit.is_for(address, limits)?;
        permit.keep();

        let by_token = self.count(document, false, &pass, (address, token.as_ref()), permit, limits)?;
        let who = Who::Client;
        let open = open.into();
        Ok(Connection {
            document,
            name,
            who,
            open,
            token,
            address,
            is_local: false,
            is_plain_page: false,
            is_forwarded: true,
            pass,
            trusts_writers,
            may_rest,
            by_token,
            _greeting: greeting,
        })
    }
}

/// Carries messages both ways. Says what the client is still to be told.
pub(super) async fn carry(
    mut owner: ToOwner,
    connection: &Connection,
    budget: &Budget,
    client: &mut Link,
) -> Option<CloseReason> {
    let _link = match budget.hold_for_connection(LINK_BYTES).await {
        Ok(holding) => holding,
        Err(shortage) => return Some(shortage.into()),
    };
    let Connection { ref pass, address, .. } = *connection;
    let introduction = Introduction {
        address,
        document: connection.document.to_bytes(),
        open: connection.open.to_vec(),
        names: [connection.name.clone(), pass.name.clone()],
        by_prefix: pass.by_prefix,
        by_token: pass.by_token,
        access: pass.access,
        trusts_writers: connection.trusts_writers,
        may_rest: connection.may_rest,
        user: pass.user.clone(),
        token: connection.token.clone().filter(|_| pass.user.is_none()),
    };

    metrics::counter!("crdt_relay_forwarded").increment(1);
    info!(owner = owner.member.address, "client forwarded");
    send_json(&mut owner.channel, &introduction).await;
    let (mut to_client, mut from_client) = client.split();
    let (mut to_owner, mut from_owner) = owner.channel.split();
    let up = async {
        while let Some(Ok(message)) = from_client.next().await {
            let message = match message {
                // It must not take the memory for work: two relays could each fill theirs with frames that the other can't read.
                Message::Binary(frame) => match budget.hold_for_connection(frame.len()).await {
                    Ok(holding) => Message::Binary(guarded(frame, holding)),
                    Err(shortage) => return Some(CloseReason::from(shortage)),
                },
                text @ Message::Text(_) => text,
                Message::Close(_) => break,
                _ => continue,
            };
            to_owner.send(message).await.ok()?;
        }
        // The channel closes after the client's last edits.
        let _ = to_owner.close().await;
        None
    };

    let backlog = Backlog::new(budget);
    let down = async {
        while let Some(Ok(message)) = from_owner.next().await {
            backlog.room().await;
            let message = backlog.count(connection.adapt(message));
            let is_last = message.is_close();
            if to_client.send(message).await.is_err() || is_last {
                // The client's own close ends this sooner.
                tokio::time::sleep(FAREWELL_WITHIN).await;
                return None;
            }
        }
        Some(CloseReason::MOVED)
    };

    tokio::select! {
        reason = up => reason,
        reason = down => reason,
        reason = backlog.evicted() => Some(reason),
        () = owner.member.gone() => Some(CloseReason::MOVED),
    }
}
