//! One connection, from its first byte to its close frame. A socket and a channel of a shared one take the same path.
//!
//! A connection goes through these steps:
//!
//! - The *greeting* is an optional token, and then the frame that names a document.
//! - The access rules turn that into a [`Pass`], and the connection is counted against the client's limits.
//! - If another relay owns the document, the connection is forwarded to it.
//! - Otherwise it enters the document here, and exchanges frames with its replica until either side ends.

mod channels;
mod forward;
mod handshake;
mod intake;
mod recheck;
mod throttle;

use std::future::ready;
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use futures_util::future::BoxFuture;
use futures_util::{SinkExt as _, StreamExt as _, stream};
use metrics::counter;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::accept_hdr_async_with_config;
use tokio_tungstenite::tungstenite::{Bytes, Message};
use tracing::field::{Empty, display};
use tracing::{Instrument as _, Span, info_span};

use self::handshake::Asked;
use self::intake::Intake;
use self::recheck::Changes;
use self::throttle::{Backlog, ClientThrottle};
use crate::drive::net::buffers::Buffered;
use crate::drive::net::link::{FRAME_BYTES, Prepare, run};
use crate::drive::net::websocket::{self, Alive, Ear, Link, PACE, mux};
use crate::drive::net::woken::when_woken;
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN};
use crate::primitives::{Limits, ScopeId};
use crate::relay::auth::access::{Access, Pass};
use crate::relay::auth::clients::{Clients, ConnectionPermit, Share};
use crate::relay::auth::hook::Question;
use crate::relay::auth::settings::{CurrentSettings, Settings};
use crate::relay::base::LOG;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::metrics::count_refused;
use crate::relay::cluster::Cluster;
use crate::relay::cluster::owner::{self, Location};
use crate::relay::config::RelayLimits;
use crate::relay::database::store_failed;
use crate::relay::documents::Documents;
use crate::relay::documents::open::memory::Trusted;
use crate::relay::documents::open::{Guest, Who};
use crate::relay::documents::rooms::Place;
use crate::wire::frame::glance::scope_opened;

/// The copies of a greeting that are counted in memory: the access check has its own copy of the token.
const GREETING_COPIES: usize = 2;

/// Who is at the other end of a socket or a channel.
pub(crate) struct Caller {
    pub(crate) address: IpAddr,
    pub(crate) asked: Asked,
    /// By then it has to name its document.
    pub(crate) deadline: Instant,
}

/// A client that may enter a document, and is counted.
pub(crate) struct Connection {
    pub(crate) document: ScopeId,
    pub(crate) name: Option<String>,
    pub(crate) who: Who,
    /// The frame that named the document.
    pub(crate) open: Bytes,
    pub(crate) token: Option<String>,
    pub(crate) address: IpAddr,
    pub(crate) is_local: bool,
    /// Another relay has checked its token, and watches over that.
    pub(crate) is_forwarded: bool,
    pub(crate) pass: Pass,
    pub(crate) trusts_writers: bool,
    /// Whether the periodic repairs on its link may pause. They must go on for a page with a socket of its own, which
    /// takes a silence for a dead line, and for voters, which learn of each other by repairs.
    pub(crate) may_rest: bool,
    /// The connection's part of the limits of its token.
    pub(crate) by_token: Option<Share>,
    /// The memory of its token and its first frame.
    _greeting: Buffered,
}

/// Answers what another relay asks on a channel with this label.
pub(crate) type Requests = Box<dyn Fn(mux::Label, Link) -> BoxFuture<'static, ()> + Send + Sync>;

/// Serves WebSockets.
pub(crate) struct Connections {
    pub(crate) documents: Arc<Documents>,
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) clients: Arc<Clients>,
    pub(crate) requests: Requests,
    pub(crate) settings: CurrentSettings,
    pub(crate) closing: watch::Receiver<bool>,
}

impl Connections {
    /// Performs the WebSocket handshake on a stream whose next request asks for it, and serves the socket until it
    /// ends. The first message decides whether it carries one document, or a channel for each of many.
    pub(crate) async fn serve<T: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        self: &Arc<Self>,
        stream: T,
        mut permit: ConnectionPermit,
        peer: IpAddr,
    ) -> io::Result<()> {
        let settings = self.settings.borrow().clone();
        let mut asked = Asked::default();
        let check = handshake::check(
            &settings.config,
            &self.cluster.peers,
            self.documents.repository.secret(),
            peer,
            &mut asked,
        );

        // `bounds` limits the size of messages. `Ear` counts the memory of incoming bytes, and `Alive` pings the client
        // and ends a socket that stays silent.
        let bounds = Some(websocket::bounds(&Limits::default()));
        let greeting = Box::pin(accept_hdr_async_with_config(Ear::new(stream), check, bounds));
        let mut link: Link = tokio::select! {
            socket = timeout(GREETING_WITHIN, greeting) => {
                Box::new(Alive::new(socket?.map_err(websocket::io_error)?, PACE, &self.documents.budget.buffers()))
            }
            () = permit.evicted() => {
                count_refused(CloseReason::SILENT.why);
                return Ok(());
            }
        };

        // Behind a trusted proxy, the limits apply to the client's address, which the proxy has named. `is_for` moves
        // the permit to that address. A permit that is `refused` was over a limit from the start.
        let address = asked.forwarded_for.unwrap_or(peer);
        let deadline = Instant::now() + GREETING_WITHIN;
        let first = match permit.refused.map_or_else(|| permit.is_for(address, &settings.config.limits), Err) {
            Ok(()) => self.next_greeting_message(&mut link, &permit, deadline).await,
            Err(refused) => Err(refused),
        };
        let caller = Caller { address, asked, deadline };
        match first {
            // The subprotocol alone does not decide: a proxy or a wrapper of the socket may hide it from the client.
            Ok(first) if caller.asked.has_channels && mux::server::opens_channel(&first) => {
                when_woken(Box::pin(self.serve_channels(link, first, permit, caller))).await;
            }
            first => Box::pin(self.serve_document(link, first.map(Some), &mut permit, &caller)).await,
        }
        Ok(())
    }

    /// Serves one document on a socket or a channel, from the greeting to the close frame.
    ///
    /// `first` has the first message if the caller has read it, `None` if it has not tried, or the reason to refuse the
    /// client.
    pub(crate) async fn serve_document(
        &self,
        mut link: Link,
        first: Result<Option<Message>, CloseReason>,
        permit: &mut ConnectionPermit,
        caller: &Caller,
    ) {
        let client = async {
            // This gives `Err` if the client is refused, and else the reason to close with after it was served, if any.
            let served = async {
                // A peer that copies documents asks for the list of all of them, and enters none.
                if caller.asked.relay == Some(Who::Copier) {
                    let token = match first? {
                        Some(token) => token,
                        None => self.next_greeting_message(&mut link, permit, caller.deadline).await?,
                    };
                    return Ok(Box::pin(self.cluster.serve_catalog(&mut link, token, permit)).await.err());
                }

                // A client that another relay has forwarded is never forwarded again, so its document is not located.
                let (changes, settings) = Changes::since_now(&self.settings, &self.clients);
                let (connection, location) = if caller.asked.is_forwarded {
                    (Box::pin(self.admit_forwarded(&mut link, permit, &settings)).await?, None)
                } else {
                    let connection = self.admit(&mut link, first?, permit, caller, &settings).await?;
                    let location = self.cluster.locate(connection.document, owner::CLIENT).await?;
                    (connection, Some(location))
                };

                if let Some(Location::AtOwner(owner)) = location {
                    return Ok(tokio::select! {
                        reason = Box::pin(forward::proxy_to_owner(owner, &connection, &self.documents.budget, &mut link)) => reason,
                        reason = self.access_ended(&connection, changes) => Some(reason),
                    });
                }

                // A relay whose id as a voter was taken over by another one must not take part any more. Its `seats`
                // say which of those replacements it knows of.
                let seats = if connection.pass.is_relay { caller.asked.seats.as_deref() } else { None };
                if let Some(seats) = seats
                    && !Box::pin(self.cluster.peers.progress.admits(seats)).await
                {
                    return Err(CloseReason::REPLACED);
                }

                let (place, guest) = self.enter(&connection, &settings).await?;

                // Wait briefly for the edits that other relays have sent through NATS, so that a document which exists
                // there does not look new.
                if connection.who == Who::Client {
                    Box::pin(self.cluster.engine.before_client(connection.document)).await;
                }

                Ok(tokio::select! {
                    biased;
                    () = self.cluster.peers.progress.replaced(seats) => Some(CloseReason::REPLACED),
                    reason = self.exchange_frames(&connection, &place, &guest, permit, changes, &mut link) => reason,
                })
            };

            let reason = served.await.unwrap_or_else(|refused: CloseReason| {
                info!(reason = %refused, "client refused");
                Some(refused)
            });

            if let Some(reason) = reason {
                self.clients.note_refusal(reason);
                let _ = timeout(FAREWELL_WITHIN, close_with_reason(reason, &mut link)).await;
            }
        };
        Box::pin(client)
            .instrument(info_span!(target: LOG, "client", address = %caller.address, document = Empty, user = Empty))
            .await;
    }

    /// Waits for the next message of a client that has not named a document yet, and skips pings. Fails at `deadline`,
    /// on shutdown, or if the connection's place is needed for another one.
    async fn next_greeting_message(
        &self,
        link: &mut Link,
        permit: &ConnectionPermit,
        deadline: Instant,
    ) -> Result<Message, CloseReason> {
        let mut closing = self.closing.clone();
        let mut messages = link.filter(|message| ready(!matches!(message, Ok(Message::Ping(_) | Message::Pong(_)))));
        tokio::select! {
            biased;
            _ = closing.wait_for(|closing| *closing) => Err(CloseReason::SHUTDOWN),
            () = permit.evicted() => Err(CloseReason::SILENT),
            received = timeout_at(deadline, messages.next()) => {
                received.map_err(|_| CloseReason::SILENT)?.and_then(Result::ok).ok_or(CloseReason::NOT_OURS)
            }
        }
    }

    /// Reads the greeting: an optional token as text, and then the binary frame that opens a document.
    ///
    /// Returns the token, the document and that frame. `memory` grows by their size, as the connection keeps them.
    async fn read_greeting(
        &self,
        link: &mut Link,
        first: Option<Message>,
        permit: &ConnectionPermit,
        deadline: Instant,
        memory: &mut Buffered,
    ) -> Result<(Option<String>, ScopeId, Bytes), CloseReason> {
        let first = match first {
            Some(first) => first,
            None => self.next_greeting_message(link, permit, deadline).await?,
        };
        let mut count_memory = |message: &Message| {
            memory.resize(memory.bytes() + GREETING_COPIES * message.len()).map_err(|_| CloseReason::MEMORY_SHORT)
        };
        count_memory(&first)?;

        let (token, open) = match first {
            Message::Text(token) => {
                let open = self.next_greeting_message(link, permit, deadline).await?;
                count_memory(&open)?;
                (Some(token.as_str().to_owned()), open)
            }
            open => (None, open),
        };

        let Message::Binary(frame) = open else { return Err(CloseReason::NOT_OURS) };
        // The connection keeps the frame, so it is copied. The original would keep the socket's whole buffer in memory.
        Ok((token, scope_opened(&frame).ok_or(CloseReason::NOT_OURS)?, Bytes::copy_from_slice(&frame)))
    }

    /// Reads the greeting, checks the client's access to the document, and counts it against its limits. The document
    /// is not opened yet.
    async fn admit(
        &self,
        link: &mut Link,
        first: Option<Message>,
        permit: &mut ConnectionPermit,
        caller: &Caller,
        settings: &Settings,
    ) -> Result<Connection, CloseReason> {
        let limits = &settings.config.limits;
        let rules = &settings.rules;
        let address = caller.address;
        let asked = &caller.asked;
        if let Some(refused) = permit.refused {
            return Err(refused);
        }

        let mut greeting = self.documents.budget.buffers().empty();
        let (token, document, open) = self.read_greeting(link, first, permit, caller.deadline, &mut greeting).await?;

        // The client has named its document, so a newcomer can no longer evict it.
        permit.keep();

        // The configuration's name for the document takes precedence over the client's.
        let name = rules.name_of(document).map(str::to_owned);
        let name = name.or_else(|| asked.name_of(document));
        match &name {
            Some(name) => Span::current().record("document", name.as_str()),
            None => Span::current().record("document", display(document)),
        };

        let question =
            Question { scope: document, name: name.clone(), token: token.clone(), address, is_local: asked.is_local };
        let verdict =
            if asked.relay.is_some() { rules.admit_relay(token.as_deref()) } else { rules.admit(question).await };

        // Refusals of a token are delayed, to slow down guessing.
        let pass = if token.is_some() { permit.share.delay_refusal(verdict).await? } else { verdict? };
        if let Some(user) = &pass.user {
            Span::current().record("user", user.as_str());
        }

        let is_new = !self.documents.open.has(document) && self.documents.is_new(document).await;
        // Another relay stands for many clients, and has applied the limits to each of them itself.
        let by_token = if pass.is_relay {
            None
        } else {
            self.count_against_limits(document, is_new, &pass, (address, token.as_ref()), permit, limits)?
        };

        let is_local = asked.is_local;
        let trusts_writers = settings.config.trust_writers;
        let who = asked.relay.unwrap_or(if pass.is_relay { Who::Relay } else { Who::Client });

        // Periodic repairs may pause only on the channel of an ordinary client.
        let may_rest = asked.is_channel && pass.access != Access::Serve;
        Ok(Connection {
            document,
            name,
            who,
            open,
            token,
            address,
            is_local,
            is_forwarded: false,
            pass,
            trusts_writers,
            may_rest,
            by_token,
            _greeting: greeting,
        })
    }

    /// Takes one of the document's places for clients, and opens the document if necessary. Both are held until the
    /// results are dropped.
    async fn enter(&self, connection: &Connection, settings: &Settings) -> Result<(Arc<Place>, Guest), CloseReason> {
        let Connection { document, ref name, who, ref pass, .. } = *connection;
        let places = settings.config.document_sockets_max;
        let place = Arc::new(self.documents.place(document, name.clone(), pass.clone(), places).await?);
        match self.documents.open.enter(document, who).await {
            Ok(Some(guest)) => Ok((place, guest.for_link())),
            Ok(None) if *self.closing.borrow() => Err(CloseReason::SHUTDOWN),
            Ok(None) => {
                drop(place);

                // With a shared database, this lets another relay own the document.
                self.documents.rooms.forget(document);
                Err(self.cluster.why_not_open(document).await)
            }
            Err(error) => {
                store_failed(document, &error);
                Err(CloseReason::STORE_FAILED)
            }
        }
    }

    /// Counts an open document against the limits of the client's account or address, and of its token. A document that
    /// `is_new` also counts against their rates of creation. Returns the part of the token's limits that it holds.
    pub(crate) fn count_against_limits(
        &self,
        document: ScopeId,
        is_new: bool,
        pass: &Pass,
        (address, token): (IpAddr, Option<&String>),
        permit: &mut ConnectionPermit,
        limits: &RelayLimits,
    ) -> Result<Option<Share>, CloseReason> {
        // A client that is known as a user, by its token or as a server counts under that account instead of its
        // address.
        if let Some(account) = self.clients.account(pass, token.map(String::as_str), address) {
            permit.sign_in(account, limits)?;
        }

        // The limits of a token hold in addition, and all tokens of one user count together. A *share* counts one
        // connection against limits: `open` counts its document, and `make` the creation of one.
        let holder = pass.user.as_ref().or(token).map(|holder| self.clients.token(holder));
        let mut by_token = holder.map(|holder| self.clients.share(holder, limits)).transpose()?;
        permit.share.open(document, limits)?;
        if let Some(share) = &mut by_token {
            share.open(document, limits)?;
        }

        if is_new {
            permit.share.make(limits)?;
            by_token.as_ref().map_or(Ok(()), |share| share.make(limits))?;
        }
        Ok(by_token)
    }

    /// Links the client with the document's replica, and passes frames both ways until the link ends or the relay
    /// dismisses the client. Returns the reason for the close frame, or `None` if there is none to tell.
    async fn exchange_frames(
        &self,
        connection: &Connection,
        place: &Arc<Place>,
        guest: &Guest,
        permit: &ConnectionPermit,
        changes: Changes,
        link: &mut Link,
    ) -> Option<CloseReason> {
        let core = &guest.node().core.driver();
        let entered = Instant::now();
        let access = connection.pass.access;
        counter!("crdt_relay_entered", "access" => access.name()).increment(1);
        info!(access = access.name(), "client entered");

        // The replica enforces the access: it limits what it accepts on this link, and which ids the client may use.
        let place = Arc::clone(place);
        let trusts_writers = connection.trusts_writers;
        let quota = self.settings.borrow().quota;
        let may_rest = connection.may_rest;
        let prepare: Prepare = Box::new(move |replica, peer, now| {
            replica.limit_frames(peer, FRAME_BYTES);
            replica.set_quota(quota);
            if may_rest {
                replica.let_rest(peer);
            }
            match access {
                Access::Read => replica.limit_to_reading(peer, now),
                Access::Write if !trusts_writers => replica.limit_to_writing(peer),
                Access::Write | Access::Serve => return,
            }

            // The place knows which user owns which replica id.
            replica.set_owners(peer, place);
        });

        // Input passes the client's rate limits, and then the memory account. The backlog counts the output that waits
        // for a slow client. No quota limits a `trusted` sender, so the intake checks the document's size for it.
        let backlog = (!connection.pass.is_relay).then(|| Backlog::new(&self.documents.budget));
        let throttle = ClientThrottle {
            connection,
            share: &permit.share,
            guest,
            settings: &self.settings,
            backlog,
            has_said_hello: AtomicBool::new(false),
        };
        let trusted = match access {
            Access::Serve => Some(Trusted::Server),
            Access::Write if trusts_writers => Some(Trusted::Writer),
            Access::Write | Access::Read => None,
        };
        let intake = match Intake::new(&throttle, guest, trusted, &self.documents.budget).await {
            Ok(intake) => intake,
            Err(shortage) => return Some(shortage.into()),
        };

        // The frame that opened the document was read for the greeting, so it is put back in front.
        let (outgoing, incoming) = link.split();
        let outgoing = outgoing.with(|message| ready(Ok(throttle.count(message))));
        let frames = stream::once(ready(Ok(connection.open.clone()))).chain(websocket::frames_in(incoming));

        let dismissed = pin!(async {
            tokio::select! {
                reason = self.access_ended(connection, changes) => reason,
                reason = throttle.evicted() => reason,
                reason = intake.refused() => reason,
            }
        });

        let reason = tokio::select! {
            ended = run(core, frames, websocket::frames_out(outgoing), prepare, &intake) => {
                debug!(?ended, "link ended");
                // A client whose document was closed under it is told why. For another relay, that may be a normal end:
                // one that has come only to vote does not keep the document open.
                (core.is_closed() && !connection.pass.is_relay).then(|| guest.close_reason())
            }
            reason = when_woken(dismissed) => Some(reason),
        };

        let seconds = entered.elapsed().as_secs();
        match reason {
            None => info!(seconds, "client left"),
            Some(why) => info!(seconds, reason = %why, "client disconnected by the relay"),
        }
        reason
    }
}

/// Closes the connection with a reason, and reads on until the client has closed it as well: on some systems a client
/// that still sends would else lose the reason.
async fn close_with_reason(reason: CloseReason, link: &mut Link) {
    // It does not wait for room: a channel that is dropped with a full queue still sends the reason that it was given.
    if link.start_send_unpin(Message::Close(Some(reason.frame()))).is_ok() && link.flush().await.is_ok() {
        while let Some(Ok(_)) = link.next().await {}
    }
}
