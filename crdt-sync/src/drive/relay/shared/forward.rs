//! Clients and requests on their way to the relay that owns their document.
//!
//! The relay that a client reaches checks its token. It then opens a channel to the owner, on one socket for all clients. The
//! socket shows the owner's secret, so the owner believes what the channel's first words say about the client. It never forwards
//! them again.

use std::collections::BTreeMap;
use std::future::ready;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::{SinkExt as _, StreamExt as _};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::http::{HeaderMap, header};

use crate::drive::core::watch::Watch;
use crate::drive::net::websocket::mux::Label;
use crate::drive::net::websocket::{Link, Route, SharedSocket};
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN};
use crate::drive::relay::access::{Access, Pass};
use crate::drive::relay::api::reply::Reply;
use crate::drive::relay::api::request::DocumentRequest;
use crate::drive::relay::clients::Seat;
use crate::drive::relay::documents::Who;
use crate::drive::relay::farewell::Farewell;
use crate::drive::relay::store::postgres::{Member, Owner, Tenure};
use crate::drive::relay::visit::Visit;
use crate::drive::relay::{Relay, Settings, Tokens, store_refusal};
use crate::terms::ScopeId;

/// The purposes of such channels.
pub(in crate::drive::relay) const CLIENT: &str = "client";
pub(in crate::drive::relay) const REQUEST: &str = "request";

const PIECE_BYTES: usize = 256 << 10;
const REDIAL_AFTER: Duration = Duration::from_secs(1);

/// The sockets to other relays, by their secrets.
#[derive(Default)]
pub(in crate::drive::relay) struct Sockets(Watch<BTreeMap<String, Weak<SharedSocket>>>);

impl Sockets {
    fn to(&self, member: &Member) -> Arc<SharedSocket> {
        self.0.update(|all| {
            all.retain(|_, socket| socket.strong_count() > 0);
            let socket = all.get(&member.secret).and_then(Weak::upgrade).unwrap_or_default();
            all.insert(member.secret.clone(), Arc::downgrade(&socket));
            socket
        })
    }
}

pub(in crate::drive::relay) enum Way {
    /// The document stays here while this is kept.
    Here {
        _tenure: Option<Tenure>,
    },
    There(ToOwner),
}

pub(in crate::drive::relay) struct ToOwner {
    member: Member,
    channel: Link,
    _socket: Arc<SharedSocket>,
}

/// Who a forwarded client is, and what it may do.
#[derive(Serialize, Deserialize)]
struct Introduction {
    address: IpAddr,
    document: [u8; 16],
    open: Vec<u8>,
    names: [Option<String>; 2],
    by_prefix: bool,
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

impl Relay {
    /// If the owner is out of reach, this waits until its lease has ended.
    pub(in crate::drive::relay) async fn way_to(&self, document: ScopeId, purpose: &str) -> Result<Way, Farewell> {
        let Some(database) = self.shelf.database() else { return Ok(Way::Here { _tenure: None }) };
        let (end, mut closing) = (Instant::now() + database.lease + GREETING_WITHIN, self.closing.subscribe());
        let search = async {
            loop {
                let shelf = Arc::clone(&self.shelf);
                let found = self.reading.run(move || shelf.find(document)).await.map_err(|_| Farewell::STORE_FAILED)?;
                let member = match found.map_err(|error| store_refusal(document, error))? {
                    Owner::Here(tenure) => return Ok(Way::Here { _tenure: Some(tenure) }),
                    Owner::There(member) => member,
                };
                tokio::select! {
                    () = member.gone() => {}
                    dialled = self.dial(&member, purpose) => match dialled {
                        Ok(to_owner) => return Ok(Way::There(to_owner)),
                        Err(error) => {
                            member.note_unreachable();
                            self.peers.warn(&member.address, &error);
                            let _ = timeout(REDIAL_AFTER, member.gone()).await;
                        }
                    }
                }
            }
        };
        tokio::select! {
            way = timeout_at(end, Box::pin(search)) => way.unwrap_or(Err(Farewell::MOVED)),
            _ = closing.wait_for(|closing| *closing) => Err(Farewell::SHUTDOWN),
        }
    }

    async fn dial(&self, member: &Member, purpose: &str) -> std::io::Result<ToOwner> {
        let (socket, mut route) = (self.to_owners.to(member), Route::from(member.address.clone()));
        route.authority =
            self.settings.borrow().config.postgres.as_ref().and_then(|postgres| postgres.authority.clone());
        let mut headers = HeaderMap::new();
        headers.insert(FOR_OWNER, member.secret.parse().map_err(std::io::Error::other)?);
        let label = Label { name: String::new(), purpose: purpose.to_owned() };
        let channel = socket.open(&route, headers, label, &self.limits).await?;
        Ok(ToOwner { member: member.clone(), channel, _socket: socket })
    }

    /// Takes another relay's word for a client.
    pub(in crate::drive::relay) async fn admit_forwarded(
        &self,
        link: &mut Link,
        seat: &mut Seat,
        settings: &Settings,
    ) -> Result<Visit, Farewell> {
        seat.refused.map_or(Ok(()), Err)?;
        let said: Introduction =
            timeout(GREETING_WITHIN, read_json(link)).await.ok().flatten().ok_or(Farewell::NOT_OURS)?;
        let Introduction {
            address,
            document,
            open,
            names: [name, in_token],
            by_prefix,
            access,
            trusts_writers,
            may_rest,
            user,
            token,
        } = said;
        let (document, limits) = (ScopeId::from_bytes(document), &settings.config.limits);
        let pass = Pass { user, name: in_token, by_prefix, ..Pass::listed(access) };
        let called = name.clone().unwrap_or_else(|| document.to_string());
        tracing::Span::current().record("document", called).record("user", pass.user.as_deref());
        seat.is_for(address, limits)?;
        seat.keep();
        let by_token = self.count(document, false, &pass, token.as_ref(), seat, limits)?;
        let (who, open) = (Who::Client, open.into());
        Ok(Visit {
            document,
            name,
            who,
            open,
            token,
            is_local: false,
            is_plain_page: false,
            is_forwarded: true,
            pass,
            trusts_writers,
            may_rest,
            by_token,
        })
    }

    pub(in crate::drive::relay) async fn answer_forwarded(&self, mut link: Link, seat: &Seat) {
        seat.keep();
        if let Some(request) = read_json(&mut link).await {
            send_json(&mut link, &self.about_own_document(request).await).await;
            let _ = link.close().await;
        }
    }
}

/// The header with the secret of the relay that is meant.
const FOR_OWNER: header::HeaderName = header::HeaderName::from_static("crdt-relay-owner");

/// Whether a socket that is meant for an owner has reached it. `None` for any other socket.
pub(in crate::drive::relay) fn is_for(secret: Option<&String>, headers: &HeaderMap) -> Option<bool> {
    let shown = headers.get(FOR_OWNER)?.to_str().unwrap_or_default();
    Some(Tokens::from(Vec::from_iter(secret.cloned())).contain(shown))
}

impl ToOwner {
    /// Carries messages both ways. Says what the client is still to be told.
    pub(in crate::drive::relay) async fn carry(
        mut self,
        visit: &Visit,
        address: IpAddr,
        client: &mut Link,
    ) -> Option<Farewell> {
        let Visit { pass, .. } = visit;
        let introduction = Introduction {
            address,
            document: visit.document.to_bytes(),
            open: visit.open.to_vec(),
            names: [visit.name.clone(), pass.name.clone()],
            by_prefix: pass.by_prefix,
            access: pass.access,
            trusts_writers: visit.trusts_writers,
            may_rest: visit.may_rest,
            user: pass.user.clone(),
            token: visit.token.clone().filter(|_| pass.user.is_none()),
        };
        metrics::counter!("crdt_relay_forwarded").increment(1);
        tracing::info!(owner = self.member.address, "client forwarded");
        send_json(&mut self.channel, &introduction).await;
        let ((mut to_client, from_client), (to_owner, mut from_owner)) = (client.split(), self.channel.split());
        // The end of this stream closes the channel, after the client's last edits.
        let frames = from_client
            .take_while(|message| ready(message.as_ref().is_ok_and(|message| !message.is_close())))
            .filter(|message| ready(matches!(message, Ok(Message::Binary(_) | Message::Text(_)))));
        let down = async {
            while let Some(Ok(message)) = from_owner.next().await {
                let message = visit.adapt(message);
                let is_last = message.is_close();
                if to_client.send(message).await.is_err() || is_last {
                    // The client's own close ends this sooner.
                    tokio::time::sleep(FAREWELL_WITHIN).await;
                    return None;
                }
            }
            Some(Farewell::MOVED)
        };
        tokio::select! {
            _ = frames.forward(to_owner) => None,
            farewell = down => farewell,
            () = self.member.gone() => Some(Farewell::MOVED),
        }
    }

    pub(in crate::drive::relay) async fn ask(mut self, request: &DocumentRequest) -> Reply {
        metrics::counter!("crdt_relay_forwarded").increment(1);
        let exchange = async {
            send_json(&mut self.channel, request).await;
            read_json(&mut self.channel).await
        };
        let reply = tokio::select! {
            reply = exchange => reply,
            () = self.member.gone() => None,
        };
        let detail =
            "the relay that runs this document has not answered; a patch may be stored, so repeat it with its key";
        reply.unwrap_or_else(|| Reply::problem(503, "unconfirmed", detail))
    }
}

/// In pieces, as a message has a limit, and with a text as the end. If the channel is gone, the next read says so.
async fn send_json(channel: &mut Link, value: &impl Serialize) {
    let bytes = serde_json::to_vec(value).expect("texts and numbers are JSON");
    for piece in bytes.chunks(PIECE_BYTES) {
        let _ = channel.send(Message::binary(piece.to_vec())).await;
    }
    let _ = channel.send(Message::text("end")).await;
}

async fn read_json<T: DeserializeOwned>(channel: &mut Link) -> Option<T> {
    let mut bytes = Vec::new();
    while let Message::Binary(piece) = channel.next().await?.ok()? {
        bytes.extend_from_slice(&piece);
    }
    serde_json::from_slice(&bytes).ok()
}
