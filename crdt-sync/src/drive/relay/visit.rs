//! One connection, from its first byte to its close frame. A socket and a channel of a shared one take the same path.

use std::future::{pending, ready};
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{SinkExt as _, StreamExt as _, stream};
use metrics::counter;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_tungstenite::accept_hdr_async_with_config;
use tokio_tungstenite::tungstenite::{Bytes, Message};
use tracing::field::{Empty, display};
use tracing::{Instrument as _, Span, debug, info, info_span};

use super::access::{Access, Pass};
use super::clients::{Seat, Share};
use super::config::RelayLimits;
use super::documents::Who;
use super::door::{self, Asked};
use super::farewell::Farewell;
use super::hook::Question;
use super::rooms::Place;
use super::shared::forward::{self, Way};
use super::signed::time_until;
use super::{Guest, Relay, Settings, count_refused, store_failed};
use crate::drive::net::websocket::{self, Alive, Ear, FRAME_BYTES, Link, PACE, mux};
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN, tcp};
use crate::terms::ScopeId;
use crate::wire::frame::{outdated, scope_opened};

/// Who is at the other end of a socket or a channel.
pub(super) struct Caller {
    pub(super) address: IpAddr,
    pub(super) asked: Asked,
    /// By then it has to name its document.
    pub(super) deadline: Instant,
}

/// A client that may enter a document, and is counted.
pub(super) struct Visit {
    pub(super) document: ScopeId,
    pub(super) name: Option<String>,
    pub(super) who: Who,
    /// The frame that named the document.
    pub(super) open: Bytes,
    pub(super) token: Option<String>,
    pub(super) is_local: bool,
    /// Another relay has checked its token, and watches over that.
    pub(super) is_forwarded: bool,
    pub(super) pass: Pass,
    pub(super) trusts_writers: bool,
    /// A page with a socket of its own takes a silence for a dead line. Voters learn of each other by repairs.
    pub(super) may_rest: bool,
    /// It is a page with a socket of its own, as all of `acf4c4a` are.
    pub(super) is_plain_page: bool,
    /// What it uses of the limits of its token.
    pub(super) by_token: Option<Share>,
}

impl Visit {
    /// A message in the form that this client shows to its user.
    pub(super) fn adapt(&self, message: Message) -> Message {
        let farewell = Farewell::in_place_of(&message).filter(|_| self.is_plain_page);
        farewell.map_or(message, |farewell| Message::Close(Some(farewell.frame())))
    }
}

impl Relay {
    pub(super) async fn visit(self: Arc<Self>, stream: TcpStream, seat: Seat, peer: IpAddr) {
        let tls = self.settings.borrow().tls.clone();
        let ended = match tls {
            // In boxes, so that a plain connection does not take the memory of one with TLS.
            None => Box::pin(self.greet(stream, seat, peer)).await,
            Some(tls) => {
                let secured = tokio::select! {
                    secured = timeout(GREETING_WITHIN, Box::pin(tls.accept(stream))) => secured,
                    () = seat.evicted() => return count_refused(Farewell::SILENT.why),
                };
                match secured {
                    Ok(Ok(stream)) => Box::pin(self.greet(stream, seat, peer)).await,
                    Ok(Err(error)) => Err(error),
                    Err(late) => Err(late.into()),
                }
            }
        };
        if let Err(error) = ended {
            debug!(address = %peer, %error, "connection failed");
        }
    }

    async fn greet<T: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        self: &Arc<Self>,
        stream: T,
        mut seat: Seat,
        peer: IpAddr,
    ) -> io::Result<()> {
        let Some(stream) = self.serve_http(stream, &seat, peer).await? else { return Ok(()) };
        let (now, mut asked) = (self.settings.borrow().clone(), Asked::default());
        let check = door::check(
            &now.config,
            &self.peers,
            self.shelf.database().map(|database| &database.secret),
            peer,
            &mut asked,
        );
        let bounds = Some(websocket::bounds(&self.limits));
        let greeting = Box::pin(accept_hdr_async_with_config(Ear::new(stream), check, bounds));
        let mut link: Link = tokio::select! {
            socket = timeout(GREETING_WITHIN, greeting) => Box::new(Alive::new(socket?.map_err(websocket::io_error)?, PACE)),
            () = seat.evicted() => {
                count_refused(Farewell::SILENT.why);
                return Ok(());
            }
        };
        let (address, deadline) = (asked.forwarded_for.unwrap_or(peer), Instant::now() + GREETING_WITHIN);
        let first = match seat.refused.map_or_else(|| seat.is_for(address, &now.config.limits), Err) {
            Ok(()) => self.hear(&mut link, &seat, deadline).await,
            Err(refused) => Err(refused),
        };
        let caller = Caller { address, asked, deadline };
        match first {
            // The subprotocol alone does not decide: a proxy or a wrapper of the socket may hide it from the client.
            Ok(first) if caller.asked.has_channels && mux::opens_channel(&first) => {
                Box::pin(self.serve_channels(link, first, seat, caller)).await;
            }
            first => Box::pin(self.attend(link, first.map(Some), &mut seat, &caller)).await,
        }
        Ok(())
    }

    /// Serves one document on a socket or a channel. `first` is what came of reading its first message, if that was tried.
    pub(super) async fn attend(
        &self,
        mut link: Link,
        first: Result<Option<Message>, Farewell>,
        seat: &mut Seat,
        caller: &Caller,
    ) {
        let client = async {
            let served = async {
                if caller.asked.relay == Some(Who::Copier) {
                    let token = match first? {
                        Some(token) => token,
                        None => self.hear(&mut link, seat, caller.deadline).await?,
                    };
                    return Ok(Box::pin(self.serve_catalog(&mut link, token, seat)).await.err());
                }
                let mut settings = self.settings.subscribe();
                let now = settings.borrow_and_update().clone();
                let (visit, way) = if caller.asked.is_forwarded {
                    (Box::pin(self.admit_forwarded(&mut link, seat, &now)).await?, None)
                } else {
                    let visit = self.admit(&mut link, first?, seat, caller, &now).await?;
                    let way = self.way_to(visit.document, forward::CLIENT).await?;
                    (visit, Some(way))
                };
                if let Some(Way::There(owner)) = way {
                    return Ok(tokio::select! {
                        farewell = Box::pin(owner.carry(&visit, caller.address, &mut link)) => farewell,
                        farewell = self.over(&visit, settings) => Some(farewell),
                    });
                }
                let seats = caller.asked.seats.as_deref().filter(|_| visit.pass.is_relay);
                if let Some(seats) = seats
                    && !Box::pin(self.peers.cluster.admits(seats)).await
                {
                    return Err(Farewell::REPLACED);
                }
                let (place, guest) = self.enter(&visit, &now).await?;
                Ok(tokio::select! {
                    biased;
                    () = self.peers.cluster.replaced(seats) => Some(Farewell::REPLACED),
                    farewell = self.stay(&visit, &place, &guest, seat, settings, &mut link) => farewell,
                })
            };
            let farewell = served.await.unwrap_or_else(|refused: Farewell| {
                info!(reason = %refused, "client refused");
                Some(refused)
            });
            // In Rust, that release reports only a refusal. In JavaScript it shows only the close frame, if nothing came first.
            if farewell == Some(Farewell::OUTDATED) && !caller.asked.has_protocol {
                let _ = timeout(FAREWELL_WITHIN, link.send(Message::Binary(outdated::refusal().into()))).await;
            }
            if let Some(farewell) = farewell {
                count_refused(farewell.why);
                let _ = timeout(FAREWELL_WITHIN, say(farewell, &mut link)).await;
            }
        };
        Box::pin(client)
            .instrument(info_span!("client", address = %caller.address, document = Empty, user = Empty))
            .await;
    }

    /// The next message of somebody who has not named a document yet.
    async fn hear(&self, link: &mut Link, seat: &Seat, deadline: Instant) -> Result<Message, Farewell> {
        let mut closing = self.closing.subscribe();
        let mut words = link.filter(|message| ready(!matches!(message, Ok(Message::Ping(_) | Message::Pong(_)))));
        tokio::select! {
            biased;
            _ = closing.wait_for(|closing| *closing) => Err(Farewell::SHUTDOWN),
            () = seat.evicted() => Err(Farewell::SILENT),
            word = timeout_at(deadline, words.next()) => {
                word.map_err(|_| Farewell::SILENT)?.and_then(Result::ok).ok_or(Farewell::NOT_OURS)
            }
        }
    }

    /// A token perhaps, and then the frame that opens a document.
    async fn listen(
        &self,
        link: &mut Link,
        first: Option<Message>,
        seat: &Seat,
        deadline: Instant,
    ) -> Result<(Option<String>, ScopeId, Bytes), Farewell> {
        let first = match first {
            Some(first) => first,
            None => self.hear(link, seat, deadline).await?,
        };
        let (token, open) = match first {
            Message::Text(token) => (Some(token.as_str().to_owned()), self.hear(link, seat, deadline).await?),
            open => (None, open),
        };
        let Message::Binary(frame) = open else { return Err(Farewell::NOT_OURS) };
        let refusal = || if outdated::is_open(&frame) { Farewell::OUTDATED } else { Farewell::NOT_OURS };
        // A copy, as it is kept, and the socket's buffer would be with it.
        Ok((token, scope_opened(&frame).ok_or_else(refusal)?, Bytes::copy_from_slice(&frame)))
    }

    /// Listens to the first words, finds out what the client may do, and counts it.
    async fn admit(
        &self,
        link: &mut Link,
        first: Option<Message>,
        seat: &mut Seat,
        caller: &Caller,
        settings: &Settings,
    ) -> Result<Visit, Farewell> {
        let (limits, rules) = (&settings.config.limits, &settings.rules);
        let (address, asked) = (caller.address, &caller.asked);
        if let Some(refused) = seat.refused {
            return Err(refused);
        }
        let (token, document, open) = self.listen(link, first, seat, caller.deadline).await?;
        seat.keep();
        let name = rules.name_of(document).map(str::to_owned);
        let name = name.or_else(|| asked.name_of(document));
        match &name {
            Some(name) => Span::current().record("document", name.as_str()),
            None => Span::current().record("document", display(document)),
        };

        if token.is_some() {
            let wait = seat.share.doubt();
            // A page shows the tokens of all its channels at once, so those count only when they have turned out wrong.
            if asked.is_channel {
                seat.share.trust();
            }
            if !wait.is_zero() {
                sleep(wait).await;
            }
        }
        let question =
            Question { scope: document, name: name.clone(), token: token.clone(), address, is_local: asked.is_local };
        let judged =
            if asked.relay.is_some() { rules.admit_relay(token.as_deref()) } else { rules.admit(question).await };
        match token.as_ref().map(|_| judged == Err(Farewell::UNAUTHORIZED)) {
            Some(true) if asked.is_channel => _ = seat.share.doubt(),
            Some(false) if !asked.is_channel => seat.share.trust(),
            _ => {}
        }
        let pass = judged?;
        if let Some(user) = &pass.user {
            Span::current().record("user", user.as_str());
        }
        let shelf = Arc::clone(&self.shelf);
        let is_new = !self.documents.has(document)
            && matches!(self.reading.run(move || shelf.has(document)).await, Ok(Ok(false)));
        // Another relay comes for all of its clients, and has limited them itself.
        let by_token =
            if pass.is_relay { None } else { self.count(document, is_new, &pass, token.as_ref(), seat, limits)? };
        let (is_local, trusts_writers) = (asked.is_local, settings.config.trust_writers);
        let who = asked.relay.unwrap_or(if pass.is_relay { Who::Relay } else { Who::Client });
        let may_rest = asked.is_channel && pass.access != Access::Serve;
        Ok(Visit {
            document,
            name,
            who,
            open,
            token,
            is_local,
            is_forwarded: false,
            pass,
            trusts_writers,
            may_rest,
            is_plain_page: asked.has_protocol && !asked.is_channel,
            by_token,
        })
    }

    /// Takes a place in the room, and opens the document.
    async fn enter(&self, visit: &Visit, settings: &Settings) -> Result<(Arc<Place>, Guest), Farewell> {
        let (document, name, who, pass) = (visit.document, visit.name.clone(), visit.who, &visit.pass);
        let (rooms, given, places) = (Arc::clone(&self.rooms), pass.clone(), settings.config.document_sockets_max);
        let shelf = Arc::clone(&self.shelf);
        let enter = move || rooms.enter(&shelf, document, name.iter().chain(&given.name), &given, places);
        let place = Arc::new(self.reading.run(enter).await.unwrap_or(Err(Farewell::STORE_FAILED))?);
        match self.documents.enter(document, who).await {
            Ok(Some(guest)) => Ok((place, guest)),
            Ok(None) if *self.closing.borrow() => Err(Farewell::SHUTDOWN),
            Ok(None) if self.peers.cluster.may_lack(document) => Err(Farewell::INCOMPLETE),
            Ok(None) => {
                drop(place);
                self.rooms.forget(document);
                Err(Farewell::FULL)
            }
            Err(error) => {
                store_failed(document, &error);
                Err(Farewell::STORE_FAILED)
            }
        }
    }

    /// Counts a document among those of a client, for its address and for its token.
    pub(super) fn count(
        &self,
        document: ScopeId,
        is_new: bool,
        pass: &Pass,
        token: Option<&String>,
        seat: &mut Seat,
        limits: &RelayLimits,
    ) -> Result<Option<Share>, Farewell> {
        let holder = pass.user.as_ref().or(token).map(|holder| self.clients.token(holder));
        let mut by_token = holder.map(|holder| self.clients.share(holder, limits)).transpose()?;
        seat.share.open(document, limits)?;
        if let Some(share) = &mut by_token {
            share.open(document, limits)?;
        }
        if is_new {
            seat.share.make(limits)?;
            by_token.as_ref().map_or(Ok(()), |share| share.make(limits))?;
        }
        Ok(by_token)
    }

    /// Carries frames both ways, until one of the ends has enough. Says what the client is still to be told.
    async fn stay(
        &self,
        visit: &Visit,
        place: &Arc<Place>,
        guest: &Guest,
        seat: &Seat,
        settings: watch::Receiver<Arc<Settings>>,
        link: &mut Link,
    ) -> Option<Farewell> {
        let (core, entered, access) = (&guest.node().core.driver(), Instant::now(), visit.pass.access);
        counter!("crdt_relay_entered", "access" => access.name()).increment(1);
        info!(access = access.name(), "client entered");
        let (place, trusts_writers) = (Arc::clone(place), visit.trusts_writers);
        let quota = self.settings.borrow().config.document_bytes_max;
        let may_rest = visit.may_rest;
        let prepare: tcp::Prepare = Box::new(move |replica, peer, now| {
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
            replica.set_owners(peer, place);
        });
        // How long to leave the next frame unread, as the ones before it were too much.
        let delay = |frame: &[u8], edits| {
            if visit.pass.is_relay {
                return Duration::ZERO;
            }
            let (bytes, limits) = (crate::wire::frame::plain_len(frame), &self.settings.borrow().config.limits);
            let shares = std::iter::once(&seat.share).chain(&visit.by_token);
            shares.map(|share| share.take(bytes as u64, edits, limits)).max().unwrap_or(Duration::ZERO)
        };
        let (outgoing, incoming) = link.split();
        let outgoing = outgoing.with(|message| ready(Ok(visit.adapt(message))));
        let frames = stream::once(ready(Ok(visit.open.clone()))).chain(websocket::frames_in(incoming));
        let farewell = tokio::select! {
            ended = tcp::run(core, frames, websocket::frames_out(outgoing), prepare, &delay) => {
                debug!(?ended, "link ended");
                // A document is closed while other relays are in it, if they came for a vote.
                (core.is_closed() && !visit.pass.is_relay).then_some(Farewell::STORE_FAILED)
            }
            farewell = self.over(visit, settings) => Some(farewell),
        };
        let seconds = entered.elapsed().as_secs();
        match farewell {
            None => info!(seconds, "client left"),
            Some(why) => info!(seconds, reason = %why, "client disconnected by the relay"),
        }
        farewell
    }

    /// Resolves when the client may no longer stay.
    async fn over(&self, visit: &Visit, mut settings: watch::Receiver<Arc<Settings>>) -> Farewell {
        let mut closing = self.closing.subscribe();
        let mut expired = pin!(async {
            match visit.pass.until {
                Some(end) => sleep(time_until(end)).await,
                None => pending().await,
            }
        });
        loop {
            tokio::select! {
                _ = closing.wait_for(|closing| *closing) => return Farewell::SHUTDOWN,
                () = &mut expired => return Farewell::EXPIRED,
                changed = settings.changed(), if !visit.is_forwarded => {
                    let now = settings.borrow_and_update().clone();
                    let may_stay = now.rules.still_give(&visit.pass, visit.document, visit.token.as_deref(), visit.is_local);
                    if changed.is_err() || !may_stay || now.config.trust_writers != visit.trusts_writers {
                        return Farewell::RULES_CHANGED;
                    }
                }
            }
        }
    }
}

/// Closes the connection with a reason, and reads on until the client has closed it as well: on some systems a client
/// that still sends would else lose the reason.
async fn say(farewell: Farewell, link: &mut Link) {
    if link.send(Message::Close(Some(farewell.frame()))).await.is_ok() {
        while let Some(Ok(_)) = link.next().await {}
    }
}
