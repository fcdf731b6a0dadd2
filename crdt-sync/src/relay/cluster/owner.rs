//! Finds and reaches the relay that owns a document. With a shared database, one relay at a time owns each document,
//! for as long as it renews its lease.
//!
//! The relay that a client reaches checks its token. It then opens a channel to the owner, on one socket for all clients. The
//! socket shows the owner's secret, so the owner believes what the channel's first words say about the client. It never forwards
//! them again.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::{SinkExt as _, StreamExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::http::{HeaderMap, header};

use super::Cluster;
use crate::drive::core::watch::Watch;
use crate::drive::net::GREETING_WITHIN;
use crate::drive::net::buffers::{Buffered, Buffers};
use crate::drive::net::trust::Authorities;
use crate::drive::net::websocket::mux::Label;
use crate::drive::net::websocket::{Link, Route, SharedSocket};
use crate::primitives::{Limits, ScopeId};
use crate::relay::base::budget::Shortage;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::config::Tokens;
use crate::relay::database::{Member, Owner, Tenure, store_refusal};

/// The purposes of such channels.
pub(crate) const CLIENT: &str = "client";
pub(crate) const REQUEST: &str = "request";

const PIECE_BYTES: usize = 256 << 10;
/// A growing buffer takes up to twice its bytes, and the parsed value takes them once more.
const JSON_COPIES: usize = 3;
const REDIAL_AFTER: Duration = Duration::from_secs(1);

/// The sockets to other relays, by their secrets.
#[derive(Default)]
pub(crate) struct Sockets(Watch<BTreeMap<String, Weak<SharedSocket>>>);

impl Sockets {
    /// Returns the socket to `member` that all channels share, and creates it if none is in use.
    fn socket_to(&self, member: &Member, buffers: &Buffers) -> Arc<SharedSocket> {
        self.0.update(|all| {
            all.retain(|_, socket| socket.strong_count() > 0);
            let socket = all.get(&member.secret).and_then(Weak::upgrade);
            let socket = socket.unwrap_or_else(|| SharedSocket::counting_in(buffers));
            all.insert(member.secret.clone(), Arc::downgrade(&socket));
            socket
        })
    }
}

/// The relay at which a document is served: this one, or another one that owns it.
pub(crate) enum Location {
    /// The document stays here while this is kept.
    Here {
        _tenure: Option<Tenure>,
    },
    AtOwner(ToOwner),
}

/// An open channel to the owner of a document. It keeps the shared socket alive.
pub(crate) struct ToOwner {
    pub(crate) member: Member,
    pub(crate) channel: Link,
    _socket: Arc<SharedSocket>,
}

impl Cluster {
    /// Takes ownership of a document, or opens a channel for `purpose` to the relay that has it. Without a shared
    /// database, each document is here.
    ///
    /// If the owner is out of reach, this retries until its lease has ended, or it has given the document up. Once the
    /// time for both has passed, later calls do not wait for that owner.
    pub(crate) async fn locate(&self, document: ScopeId, purpose: &str) -> Result<Location, CloseReason> {
        let Some(lease) = self.documents.repository.lease() else { return Ok(Location::Here { _tenure: None }) };
        let patience = lease + GREETING_WITHIN;
        let end = Instant::now() + patience;
        let mut closing = self.closing.clone();
        let mut reason_at_timeout = CloseReason::MOVED;
        let search = async {
            loop {
                let repository = Arc::clone(&self.documents.repository);
                let found = self
                    .documents
                    .reading
                    .run(move || repository.find(document))
                    .await
                    .map_err(|_| CloseReason::STORE_FAILED)?;

                let member = match found.map_err(|error| store_refusal(document, error))? {
                    Owner::Here(tenure) => return Ok(Location::Here { _tenure: Some(tenure) }),
                    Owner::There(member) => member,
                };

                // Dial the owner. `gone` resolves when its lease ends, and the next round then looks for the new owner.
                reason_at_timeout = CloseReason::OWNER_UNREACHABLE;
                tokio::select! {
                    () = member.gone() => reason_at_timeout = CloseReason::MOVED,
                    dialled = self.dial(&member, purpose, "") => match dialled {
                        Ok(to_owner) => return Ok(Location::AtOwner(to_owner)),
                        Err(error) => {
                            member.note_unreachable();
                            self.peers.warn(&member.address, &error);
                            if self.reachability.failing_for(&member).is_some_and(|time| time > patience) {
                                return Err(CloseReason::OWNER_UNREACHABLE);
                            }
                            let _ = timeout(REDIAL_AFTER, member.gone()).await;
                        }
                    }
                }
            }
        };

        let location = tokio::select! {
            location = timeout_at(end, Box::pin(search)) => location,
            _ = closing.wait_for(|closing| *closing) => return Err(CloseReason::SHUTDOWN),
        };
        location.unwrap_or(Err(reason_at_timeout))
    }

    /// Opens a channel for `purpose` to another relay, and authenticates with that relay's secret. It records the
    /// attempt and its success, from which unreachable relays are detected.
    pub(super) async fn dial(&self, member: &Member, purpose: &str, subject: &str) -> std::io::Result<ToOwner> {
        let socket = self.to_owners.socket_to(member, &self.documents.budget.buffers());
        let mut route = Route::from(member.address.clone());
        let authority = self.settings.borrow().config.postgres.as_ref().and_then(|postgres| postgres.authority.clone());
        route.authorities = Authorities::of(authority.as_deref());
        let mut headers = HeaderMap::new();
        headers.insert(FOR_OWNER, member.secret.parse().map_err(std::io::Error::other)?);
        let label = Label { name: subject.to_owned(), purpose: purpose.to_owned() };
        self.reachability.note_dial(member);
        let channel = socket.open(&route, headers, label, &Limits::default()).await?;
        self.reachability.note_reached(member);
        Ok(ToOwner { member: member.clone(), channel, _socket: socket })
    }
}

/// The header with the secret of the relay that is meant.
const FOR_OWNER: header::HeaderName = header::HeaderName::from_static("crdt-relay-owner");

/// Whether a socket that is meant for an owner has reached it. `None` for any other socket.
pub(crate) fn is_for(secret: Option<&String>, headers: &HeaderMap) -> Option<bool> {
    let shown = headers.get(FOR_OWNER)?.to_str().unwrap_or_default();
    Some(Tokens::from(Vec::from_iter(secret.cloned())).contain(shown))
}

/// Sends a value as JSON in binary pieces, as a message has a limit, and then a text message as the end. If the channel
/// is gone, the next read says so.
pub(crate) async fn send_json(channel: &mut Link, value: &impl Serialize) {
    let bytes = serde_json::to_vec(value).expect("texts and numbers are JSON");
    for piece in bytes.chunks(PIECE_BYTES) {
        let _ = channel.send(Message::binary(piece.to_vec())).await;
    }
    let _ = channel.send(Message::text("end")).await;
}

/// Reads a value that [`send_json`] has sent. Returns `None` if the channel ends early, or brings something else.
/// `memory` counts the bytes, and what they are parsed into.
pub(crate) async fn read_json<T: DeserializeOwned>(
    channel: &mut Link,
    memory: &mut Buffered,
) -> Result<Option<T>, Shortage> {
    let mut bytes = Vec::new();
    loop {
        let piece = match channel.next().await {
            Some(Ok(Message::Binary(piece))) => piece,
            Some(Ok(_)) => return Ok(serde_json::from_slice(&bytes).ok()),
            _ => return Ok(None),
        };
        memory.resize(JSON_COPIES * (bytes.len() + piece.len())).map_err(|_| Shortage::Busy)?;
        bytes.extend_from_slice(&piece);
    }
}
