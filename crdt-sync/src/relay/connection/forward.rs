//! Forwards clients whose document another relay owns.
//!
//! With a shared database, one relay at a time owns a document. The relay that a client has reached checks its access,
//! opens a channel to the owner, and sends an [`Introduction`]. From then on it only passes messages both ways. The
//! owner trusts the introduction, as the channel's socket has shown its secret.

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
use crate::primitives::ScopeId;
use crate::relay::auth::access::{Access, Pass};
use crate::relay::auth::clients::ConnectionPermit;
use crate::relay::auth::settings::Settings;
use crate::relay::base::budget::{Budget, guarded};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::cluster::owner::{ToOwner, read_json, send_json};
use crate::relay::documents::open::Who;

/// Who a forwarded client is, and what it may do.
#[derive(Serialize, Deserialize)]
struct Introduction {
    address: IpAddr,
    document: [u8; 16],
    open: Vec<u8>,
    /// The document's name as the client or the configuration gave it, and the name in the client's pass.
    names: [Option<String>; 2],
    by_prefix: bool,
    #[serde(default)]
    by_token: bool,
    #[serde(with = "AccessOnWire")]
    access: Access,
    trusts_writers: bool,
    may_rest: bool,
    user: Option<String>,
    /// Without a user, the owner counts the client's edits under this.
    token: Option<String>,
}

/// The encoding of [`Access`] between relays. Unlike that in a token, it has `Serve`.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Access", rename_all = "lowercase")]
enum AccessOnWire {
    Read,
    Write,
    Serve,
}

impl Connections {
    /// Runs at the owner: reads the introduction of a forwarded client, and counts it against its limits here. Its
    /// access is not checked again, as the forwarding relay has done that.
    pub(super) async fn admit_forwarded(
        &self,
        link: &mut Link,
        permit: &mut ConnectionPermit,
        settings: &Settings,
    ) -> Result<Connection, CloseReason> {
        permit.refused.map_or(Ok(()), Err)?;
        let mut greeting = self.documents.budget.buffers().empty();
        let introduction =
            timeout(GREETING_WITHIN, read_json(link, &mut greeting)).await.map_err(|_| CloseReason::NOT_OURS)?;
        let introduction: Introduction = introduction?.ok_or(CloseReason::NOT_OURS)?;
        let Introduction {
            address,
            document,
            open,
            names: [name, name_in_pass],
            by_prefix,
            by_token,
            access,
            trusts_writers,
            may_rest,
            user,
            token,
        } = introduction;

        let document = ScopeId::from_bytes(document);
        let limits = &settings.config.limits;
        let pass = Pass { user, name: name_in_pass, by_prefix, by_token, ..Pass::listed(access) };
        let logged_name = name.clone().unwrap_or_else(|| document.to_string());
        tracing::Span::current().record("document", logged_name).record("user", pass.user.as_deref());

        // Count the connection for the client's address, and not for that of the forwarding relay. `keep` protects it
        // from eviction by newcomers.
        permit.is_for(address, limits)?;
        permit.keep();

        // The document does not count as new here: the forwarding relay has counted its creation.
        let token_share =
            self.count_against_limits(document, false, &pass, (address, token.as_ref()), permit, limits)?;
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
            is_forwarded: true,
            pass,
            trusts_writers,
            may_rest,
            by_token: token_share,
            _greeting: greeting,
        })
    }
}

/// Introduces a client to the owner of its document, and passes messages both ways until either side ends.
///
/// Returns the reason with which this relay is to close the client. That is `MOVED` if the owner is gone, so that the
/// client reconnects, and `None` if the client has left or has the owner's own close frame.
pub(super) async fn proxy_to_owner(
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
        token: if pass.user.is_none() { connection.token.clone() } else { None },
    };

    metrics::counter!("crdt_relay_forwarded").increment(1);
    info!(owner = owner.member.address, "client forwarded");
    send_json(&mut owner.channel, &introduction).await;
    let (mut to_client, mut from_client) = client.split();
    let (mut to_owner, mut from_owner) = owner.channel.split();

    let client_to_owner = async {
        while let Some(Ok(message)) = from_client.next().await {
            let message = match message {
                // Count the frame as memory of a connection until it is sent, and not as memory for work. Two relays
                // could otherwise each fill their memory for work with frames that the other has no memory left to
                // read.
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

    // The backlog counts the messages that wait for a slow client, and can end its connection.
    let backlog = Backlog::new(budget);
    let owner_to_client = async {
        while let Some(Ok(message)) = from_owner.next().await {
            // Wait while the relay's memory account is overdrawn.
            backlog.room().await;
            let message = backlog.count(message);
            let is_last = message.is_close();
            if to_client.send(message).await.is_err() || is_last {
                // Give the client time to read the close frame. If it closes first, `client_to_owner` ends the wait.
                tokio::time::sleep(FAREWELL_WITHIN).await;
                return None;
            }
        }
        Some(CloseReason::MOVED)
    };

    tokio::select! {
        reason = client_to_owner => reason,
        reason = owner_to_client => reason,
        reason = backlog.evicted() => Some(reason),
        () = owner.member.gone() => Some(CloseReason::MOVED),
    }
}
