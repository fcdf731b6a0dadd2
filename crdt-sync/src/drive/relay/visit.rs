//! One connection, from its first byte to its close frame.

use std::future::{pending, ready};
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _, stream};
use metrics::counter;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::accept_hdr_async_with_config;
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};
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
use super::signed::time_until;
use super::{Guest, Relay, Settings, count_refused, store_failed};
use crate::drive::net::websocket::{self, Alive, Ear, FRAME_BYTES, PACE};
use crate::drive::net::{FAREWELL_WITHIN, GREETING_WITHIN, tcp};
use crate::terms::ScopeId;
use crate::wire::frame::{outdated, scope_opened};

/// A client that is in a document.
struct Visit {
    document: ScopeId,
    guest: Guest,
    /// The frame that named the document.
    open: Bytes,
    token: Option<String>,
    is_local: bool,
    pass: Pass,
    place: Arc<Place>,
    trusts_writers: bool,
    /// What it uses of the limits of its token.
    by_token: Option<Share>,
}

impl Relay {
    pub(super) async fn visit(self: Arc<Self>, stream: TcpStream, seat: Seat, peer: IpAddr) {
        let mut settings = self.settings.subscribe();
        let tls = settings.borrow_and_update().tls.clone();
        let ended = match tls {
            // In boxes, so that a plain connection does not take the memory of one with TLS.
            None => Box::pin(self.greet(stream, seat, peer, settings)).await,
            Some(tls) => {
                let secured = tokio::select! {
                    secured = timeout(GREETING_WITHIN, Box::pin(tls.accept(stream))) => secured,
                    () = seat.evicted() => return count_refused(Farewell::SILENT.why),
                };
                match secured {
                    Ok(Ok(stream)) => Box::pin(self.greet(stream, seat, peer, settings)).await,
                    Ok(Err(error)) => Err(error),
                    Err(late) => Err(late.into()),
                }
            }
        };
        if let Err(error) = ended {
            debug!(address = %peer, %error, "connection failed");
        }
    }

    async fn greet<T: AsyncRead + AsyncWrite + Unpin + Send>(
        &self,
        stream: T,
        mut seat: Seat,
        peer: IpAddr,
        settings: watch::Receiver<Arc<Settings>>,
    ) -> io::Result<()> {
        let Some(stream) = self.serve_http(stream, &seat, peer).await? else { return Ok(()) };
        let (now, mut asked) = (settings.borrow().clone(), Asked::default());
        let check = door::check(&now.config, &self.peers, peer, &mut asked);
        let greeting = accept_hdr_async_with_config(Ear::new(stream), check, Some(websocket::bounds(&self.limits)));
        let socket = tokio::select! {
            socket = timeout(GREETING_WITHIN, greeting) => socket?.map_err(websocket::io_error)?,
            () = seat.evicted() => {
                count_refused(Farewell::SILENT.why);
                return Ok(());
            }
        };
        let (mut outgoing, mut incoming) = Alive::new(socket, PACE).split();
        let address = asked.forwarded_for.unwrap_or(peer);
        let is_javascript = asked.has_protocol;
        let client = async {
            let farewell = match self.admit(&mut incoming, &mut seat, address, asked, &now).await {
                Ok(visit) => self.stay(&visit, &seat, settings, &mut outgoing, &mut incoming).await,
                Err(refused) => {
                    info!(reason = %refused, "client refused");
                    Some(refused)
                }
            };
            // In Rust, that release reports only a refusal. In JavaScript it shows only the close frame, if nothing came first.
            if farewell == Some(Farewell::OUTDATED) && !is_javascript {
                let _ = timeout(FAREWELL_WITHIN, outgoing.send(Message::Binary(outdated::refusal().into()))).await;
            }
            if let Some(farewell) = farewell {
                count_refused(farewell.why);
                let _ = timeout(FAREWELL_WITHIN, say(farewell, &mut outgoing, &mut incoming)).await;
            }
        };
        client.instrument(info_span!("client", %address, document = Empty, user = Empty)).await;
        Ok(())
    }

    /// Listens to the first words, and finds out what the client may do.
    async fn admit(
        &self,
        incoming: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
        seat: &mut Seat,
        address: IpAddr,
        asked: Asked,
        settings: &Settings,
    ) -> Result<Visit, Farewell> {
        let (limits, rules) = (&settings.config.limits, &settings.rules);
        if let Some(refused) = seat.refused {
            return Err(refused);
        }
        if asked.forwarded_for.is_some() {
            seat.is_for(address, limits)?;
        }
        let mut closing = self.closing.subscribe();
        let (token, document, open) = tokio::select! {
            biased;
            _ = closing.wait_for(|closing| *closing) => return Err(Farewell::SHUTDOWN),
            () = seat.evicted() => return Err(Farewell::SILENT),
            words = timeout(GREETING_WITHIN, listen(incoming)) => words.map_err(|_| Farewell::SILENT)??,
        };
        seat.keep();
        let name = rules.name_of(document).map(str::to_owned);
        let name = name.or_else(|| asked.name_of(document));
        match &name {
            Some(name) => Span::current().record("document", name.as_str()),
            None => Span::current().record("document", display(document)),
        };

        if token.is_some() {
            sleep(seat.share.doubt()).await;
        }
        let question =
            Question { scope: document, name: name.clone(), token: token.clone(), address, is_local: asked.is_local };
        let judged =
            if asked.relay.is_some() { rules.admit_relay(token.as_deref()) } else { rules.admit(question).await };
        if token.is_some() && judged != Err(Farewell::UNAUTHORIZED) {
            seat.share.trust();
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
        let (rooms, given, places) = (Arc::clone(&self.rooms), pass.clone(), settings.config.document_sockets_max);
        let shelf = Arc::clone(&self.shelf);
        let enter = move || rooms.enter(&shelf, document, name.iter().chain(&given.name), &given, places);
        let place = Arc::new(self.reading.run(enter).await.unwrap_or(Err(Farewell::STORE_FAILED))?);
        let (is_local, trusts_writers) = (asked.is_local, settings.config.trust_writers);
        let who = asked.relay.unwrap_or(if pass.is_relay { Who::Relay } else { Who::Client });
        match self.documents.enter(document, who).await {
            Ok(Some(guest)) => {
                Ok(Visit { document, guest, open, token, is_local, pass, place, trusts_writers, by_token })
            }
            Ok(None) if *self.closing.borrow() => Err(Farewell::SHUTDOWN),
            Ok(None) => Err(Farewell::FULL),
            Err(error) => {
                store_failed(document, &error);
                Err(Farewell::STORE_FAILED)
            }
        }
    }

    /// Counts a document among those of a client, for its address and for its token.
    fn count(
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
        seat: &Seat,
        settings: watch::Receiver<Arc<Settings>>,
        outgoing: &mut (impl Sink<Message, Error = Error> + Unpin),
        incoming: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
    ) -> Option<Farewell> {
        let (core, entered, access) = (&visit.guest.node().core.driver(), Instant::now(), visit.pass.access);
        counter!("crdt_relay_entered", "access" => access.name()).increment(1);
        info!(access = access.name(), "client entered");
        let (place, trusts_writers) = (Arc::clone(&visit.place), visit.trusts_writers);
        let quota = self.settings.borrow().config.document_bytes_max;
        let prepare: tcp::Prepare = Box::new(move |replica, peer, now| {
            replica.limit_frames(peer, FRAME_BYTES);
            replica.set_quota(quota);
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
                changed = settings.changed() => {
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

/// A token perhaps, and then the frame that opens a document.
async fn listen(
    incoming: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
) -> Result<(Option<String>, ScopeId, Bytes), Farewell> {
    let mut token = None;
    loop {
        match incoming.next().await {
            Some(Ok(Message::Text(text))) if token.is_none() => token = Some(text.as_str().to_owned()),
            Some(Ok(Message::Binary(frame))) => {
                let refusal = || if outdated::is_open(&frame) { Farewell::OUTDATED } else { Farewell::NOT_OURS };
                let document = scope_opened(&frame).ok_or_else(refusal)?;
                return Ok((token, document, frame));
            }
            Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
            _ => return Err(Farewell::NOT_OURS),
        }
    }
}

/// Closes the connection with a reason, and reads on until the client has closed it as well: on some systems a client
/// that still sends would else lose the reason.
async fn say(
    farewell: Farewell,
    outgoing: &mut (impl Sink<Message, Error = Error> + Unpin),
    incoming: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
) {
    if outgoing.send(Message::Close(Some(farewell.frame()))).await.is_ok() {
        while let Some(Ok(_)) = incoming.next().await {}
    }
}
