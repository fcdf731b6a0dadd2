//! WebSocket links, for browsers. Each binary message is one frame of the same protocol as on TCP.
//!
//! [`listen`] has no TLS. A page that was loaded over HTTPS needs it, so put a reverse proxy in front that terminates
//! TLS. Clients reach `wss://` with the feature `tls`. With [`Endpoint::document`], many nodes share one socket to a relay.

// A link runs on a socket of its own, or on a *channel* of a shared socket. A `Route` says where to connect, and a
// `Greeting` what to tell the server.

mod alive;
mod endpoint;
mod lengths;
pub(crate) mod mux;
pub(crate) mod origin;
#[cfg(feature = "documents")]
mod request;
mod route;
mod shared;

use std::io;
use std::sync::Arc;

use futures_util::future::try_join;
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::error::ProtocolError;
use tokio_tungstenite::tungstenite::handshake::server::{ErrorResponse, Request, Response};
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderValue, StatusCode, header};
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};
use tokio_tungstenite::{WebSocketStream, accept_hdr_async};

pub(crate) use alive::{Alive, Ear, PACE};
pub use endpoint::Endpoint;
pub(crate) use route::Route;
pub(crate) use shared::SharedSocket;

use self::endpoint::{GetToken, OnLink};
use self::mux::Label;
use self::origin::Pages;
use super::GREETING_WITHIN;
use super::backoff::Backoff;
use super::buffers::Buffers;
use super::link::{FRAME_BYTES, Prepare, run};
use super::tcp::{Service, accept, pause, sockets_max};
use crate::drive::core::refusal::{DELETED, Goodbye, Refusal, kind_of_link};
use crate::drive::core::{Data, Driver};
use crate::drive::node::Node;
use crate::primitives::{ErrorKind, Limits};

/// The subprotocol of version 1 of the frames.
const PROTOCOL: &str = "crdt.v1";

/// The header with the name of the document, for a server without channels.
pub(crate) const NAME: &str = "crdt-document";

/// A server closes with this code when whoever came may not have what it asked for. Only another token changes that.
pub(crate) const NOT_LET_IN: u16 = 4001;

/// The body of the answer to an invalid handshake.
pub(crate) const INVALID_HANDSHAKE: &str = "this is no valid handshake for a WebSocket of version 13\n";

/// The body of the answer to a page that is not admitted.
const FOREIGN_PAGE: &str = "pages of this origin may not connect: name it in `websocket::listen_for`";

/// Accepts WebSocket connections until the returned service is dropped.
///
/// A node trusts its peers fully, and any site that a user visits can open a socket to it. So of all web pages, it admits
/// only those from `localhost` or a loopback address. For others, call [`listen_for`]. A program that is no browser need
/// not name an origin, and is admitted.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn listen<S: Data>(node: &Node<S>, listener: TcpListener) -> Service {
    keep_listening(node.core.driver(), listener, Pages::Local)
}

/// Like [`listen`], but admits the pages of exactly these origins, such as `https://app.example`.
///
/// # Errors
/// If one of them is not an origin.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn listen_for<S: Data>(
    node: &Node<S>,
    listener: TcpListener,
    origins: impl IntoIterator<Item = impl AsRef<str>>,
) -> io::Result<Service> {
    Ok(keep_listening(node.core.driver(), listener, Pages::of(origins)?))
}

/// Spawns the task that accepts sockets, answers their handshakes, and runs a link on each. It is the part of
/// [`listen`] that is not generic.
fn keep_listening(core: Arc<Driver>, listener: TcpListener, pages: Pages) -> Service {
    Service::spawn(accept(listener, sockets_max(&core.limits), move |mut stream| {
        let core = Arc::clone(&core);
        let pages = pages.clone();
        async move {
            stream.set_nodelay(true)?;
            timeout(GREETING_WITHIN, answer_handshake(&mut stream, &pages)).await??;
            let bounds = Some(bounds(&core.limits));
            let socket = WebSocketStream::from_raw_socket(Ear::new(stream), Role::Server, bounds).await;
            run_link(&core, Box::new(Alive::new(socket, PACE, &Buffers::default())), LinkOptions::default()).await
        }
    }))
}

/// Accepts a handshake, or refuses it with an HTTP error. The library for WebSockets would only close the socket.
///
/// The WebSocket that the library returns is dropped, and the caller makes a new one on the stream. That loses no
/// buffered bytes, as the library refuses a request that is followed by any.
#[allow(clippy::result_large_err, reason = "the handshake's own type of refusal")]
async fn answer_handshake(stream: &mut TcpStream, pages: &Pages) -> io::Result<()> {
    let check = |request: &Request, response: Response| match request.headers().get(header::ORIGIN) {
        Some(origin) if !pages.admit(origin.to_str().unwrap_or_default()) => {
            #[cfg(feature = "tracing")]
            tracing::warn!(?origin, "{FOREIGN_PAGE}");
            let mut refusal = ErrorResponse::new(Some(FOREIGN_PAGE.to_owned()));
            *refusal.status_mut() = StatusCode::FORBIDDEN;
            Err(refusal)
        }
        _ => echo_protocol(request, response),
    };
    let error = match accept_hdr_async(&mut *stream, check).await {
        Ok(_) => return Ok(()),
        // The library has sent this refusal.
        Err(Error::Http(_)) => return Err(io::Error::new(io::ErrorKind::PermissionDenied, FOREIGN_PAGE)),
        Err(error) => error,
    };

    let status = status_of_invalid_handshake(&error);
    let length = INVALID_HANDSHAKE.len();
    let headers = format!("Sec-WebSocket-Version: 13\r\nConnection: close\r\nContent-Length: {length}\r\n");
    let _ = stream.write_all(format!("HTTP/1.1 {status}\r\n{headers}\r\n{INVALID_HANDSHAKE}").as_bytes()).await;
    Err(io_error(error))
}

/// Returns the HTTP status that RFC 6455 asks for when a handshake is refused with this error.
pub(crate) fn status_of_invalid_handshake(error: &Error) -> StatusCode {
    // The library also gives this error if the header names another version than 13.
    let has_other_version = matches!(error, Error::Protocol(ProtocolError::MissingSecWebSocketVersionHeader));
    if has_other_version { StatusCode::UPGRADE_REQUIRED } else { StatusCode::BAD_REQUEST }
}

/// A browser that has offered a subprotocol gives up unless the server names it.
#[allow(clippy::result_large_err, reason = "the handshake's own type of refusal")]
pub(crate) fn echo_protocol(request: &Request, mut response: Response) -> Result<Response, ErrorResponse> {
    agree_on(PROTOCOL, request, &mut response);
    Ok(response)
}

/// Chooses this subprotocol, if it is offered.
pub(crate) fn agree_on(protocol: &'static str, request: &Request, response: &mut Response) -> bool {
    let offered = request.headers().get_all(header::SEC_WEBSOCKET_PROTOCOL).iter();
    let mut offered = offered.filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(','));
    let is_offered = offered.any(|offered| offered.trim() == protocol);
    if is_offered {
        response.headers_mut().insert(header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(protocol));
    }
    is_offered
}

/// Connects to `HOST:PORT` or to a URL, and reconnects with exponential backoff whenever the link ends, until the returned
/// service is dropped.
///
/// The server also asks [voters](crate::Config::voters) for this node, as far as they are linked there and not here; see
/// [`Replica::set_home`](crate::sans_io::Replica::set_home). A node without voters takes those of a relay, once a call needs some.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn connect<S: Data>(node: &Node<S>, address: impl Into<String>) -> Service {
    dial(node.core.driver(), Route::from(address.into()), Box::new(Anonymous))
}

/// Like [`connect`], with a token, a private authority, a listener for errors, or a shared socket.
///
/// # Panics
/// If it is called outside a tokio runtime.
pub fn connect_to<S: Data>(node: &Node<S>, endpoint: Endpoint) -> Service {
    dial_endpoint(node.core.driver(), endpoint)
}

/// Keeps a node connected to an endpoint. It is the part of [`connect_to`] that is not generic.
pub(crate) fn dial_endpoint(core: Arc<Driver>, endpoint: Endpoint) -> Service {
    dial(core, endpoint.route.clone(), Box::new(endpoint))
}

/// How a node introduces itself to a server.
pub(crate) trait Greeting: Send + Sync + 'static {
    /// Whether the server asks voters for this node.
    fn is_to_home(&self) -> bool {
        true
    }

    /// The token is looked up for each attempt, as it may have been replaced.
    fn token(&self) -> Option<String> {
        None
    }

    /// What issues a new token for each attempt, in place of that.
    fn token_source(&self) -> Option<&GetToken> {
        None
    }

    /// The socket that the link shares with others, and what its channel is for.
    fn channel(&self) -> Option<(&SharedSocket, Label)> {
        None
    }

    fn add_headers(&self, _: &mut HeaderMap) {}

    fn failed(&self, _: &io::Error) {}

    /// The callback for each link that comes up.
    fn link_callback(&self) -> Option<Arc<OnLink>> {
        None
    }

    /// Whether no attempt follows one that has ended like this.
    fn gives_up(&self, _: &Error) -> bool {
        false
    }
}

/// A client without a token.
struct Anonymous;

impl Greeting for Anonymous {}

/// Spawns the task that connects to a server, runs the link, and reconnects with backoff, until the node ends or the
/// greeting gives up.
///
/// A *home* is a server that asks the voters for this node. Calls wait for it while the task lives, and its refusals
/// show in the node's health.
pub(crate) fn dial(core: Arc<Driver>, route: Route, greeting: Box<dyn Greeting>) -> Service {
    let address = route.address().unwrap_or_default();

    // While this guard lives, the node expects a link to a home.
    let home = greeting.is_to_home().then(|| core.expect_home());
    let link = async move {
        let _home = home;
        let mut backoff = Backoff::new().renewing(greeting.token_source().is_some());

        // Whether the last attempt has opened a link. If so, the next one fetches its token during the handshake.
        let mut was_reached = true;
        while !core.is_closed() {
            backoff.begin();
            // In a box, so that a link does not keep the memory of its handshake.
            let opened = Box::pin(open(&route, &*greeting, &core.limits, was_reached)).await;
            was_reached = opened.is_ok();

            let ended = match opened {
                Ok(link) => run_dialled(&core, link, &*greeting).await,
                Err(error) => Err(error),
            };
            let error = ended.as_ref().err().and_then(|error| error.get_ref()?.downcast_ref());
            if error.is_some_and(|error| greeting.gives_up(error)) {
                return;
            }

            if let Err(error) = &ended {
                // Being offline is no refusal, so it clears an earlier one.
                let refusal =
                    Some(kind_of_link(error)).filter(|kind| *kind != ErrorKind::Offline && greeting.is_to_home());
                core.set_refusal(refusal);
                greeting.failed(error);
            }

            super::trace_link(&address, &ended);
            pause(&core, backoff.ended(&ended)).await;
        }
    };
    Service::spawn(link)
}

/// Runs a link that this node has opened, with the settings of its greeting, until it ends.
async fn run_dialled(core: &Arc<Driver>, link: Link, greeting: &dyn Greeting) -> io::Result<()> {
    // Periodic repairs may pause only on a channel to a home. The link is then silent, and the pings of the shared
    // socket notice if it dies. Between relays they go on: there, a link says nothing of who else can be reached
    // through it.
    let may_rest = greeting.is_to_home() && greeting.channel().is_some();
    let options = LinkOptions { is_to_home: greeting.is_to_home(), may_rest, on_link: greeting.link_callback() };
    run_link(core, link, options).await
}

/// Opens a link, and sends the token as its first message.
///
/// If the server `was_reached` last time, the token is fetched during the handshake. During an outage it is fetched
/// afterwards, so that each failed attempt does not cost the application a request.
pub(crate) async fn open(
    route: &Route,
    greeting: &dyn Greeting,
    limits: &Limits,
    was_reached: bool,
) -> io::Result<Link> {
    let socket = handshake(route, greeting, limits);
    let token = fetch_token(greeting);
    let (mut socket, token) = if was_reached { try_join(socket, token).await? } else { (socket.await?, token.await?) };

    if let Some(token) = token {
        socket.send(Message::Text(token.into())).await.map_err(io_error)?;
    }
    Ok(socket)
}

/// Opens a socket of the link's own, or a channel on a shared one if the greeting has that. For a channel it also sends
/// the document's name as a header, in case the server has no channels.
async fn handshake(route: &Route, greeting: &dyn Greeting, limits: &Limits) -> io::Result<Link> {
    let mut headers = HeaderMap::new();
    greeting.add_headers(&mut headers);
    let Some((shared, label)) = greeting.channel() else { return Ok(route.open(headers, limits).await?.0) };
    if let Ok(name) = utf8_percent_encode(&label.name, NON_ALPHANUMERIC).to_string().try_into() {
        headers.insert(NAME, name);
    }
    shared.open(route, headers, label, limits).await
}

/// Returns the token for this attempt: a new one from the greeting's source, within a timeout, or else its fixed one.
async fn fetch_token(greeting: &dyn Greeting) -> io::Result<Option<String>> {
    match greeting.token_source() {
        Some(get) => Ok(Some(timeout(GREETING_WITHIN, get()).await??)),
        None => Ok(greeting.token()),
    }
}

/// Every socket keeps a buffer of this size for reading, and one for writing. The usual 128 KiB each are a gigabyte for
/// 4,000 sockets that say nothing.
const BUFFER_BYTES: usize = 4 << 10;

/// A message is a frame, so what bounds frames bounds messages, before they are buffered.
pub(crate) fn bounds(limits: &Limits) -> WebSocketConfig {
    let most = limits.frame_bytes_max;
    WebSocketConfig::default()
        .read_buffer_size(BUFFER_BYTES)
        .write_buffer_size(BUFFER_BYTES)
        .max_message_size(Some(most))
        .max_frame_size(Some(most))
        .max_write_buffer_size(limits.link_bytes_max.max(2 * most))
}

/// The role of a link. The default is that of one which a listener has accepted.
#[derive(Default)]
struct LinkOptions {
    /// Whether the server asks the voters for this node. A repair with it then starts at once.
    is_to_home: bool,
    /// Whether its periodic repairs may pause.
    may_rest: bool,
    /// Hears the id of the link when it comes up.
    on_link: Option<Arc<OnLink>>,
}

/// Runs a link of the node over an open socket or channel until it ends, with one frame in each message.
async fn run_link(core: &Arc<Driver>, socket: Link, options: LinkOptions) -> io::Result<()> {
    let LinkOptions { is_to_home, may_rest, on_link } = options;
    let (outgoing, incoming) = socket.split();

    // This configures the new link at the replica, before any frame passes.
    let prepare: Prepare = Box::new(move |replica, peer, now| {
        replica.limit_frames(peer, FRAME_BYTES);
        if may_rest {
            replica.let_rest(peer);
        }
        if is_to_home {
            replica.set_home(peer);
            replica.repair_at_once(peer, now);
        }
        if let Some(on_link) = on_link {
            on_link(peer);
        }
    });
    run(core, frames_in(incoming), frames_out(outgoing), prepare, &()).await
}

/// A socket, or a channel of one.
pub(crate) type Link = Box<dyn Messages + Send>;

pub(crate) trait Messages: Stream<Item = Result<Message, Error>> + Sink<Message, Error = Error> + Unpin {}

impl<T: Stream<Item = Result<Message, Error>> + Sink<Message, Error = Error> + Unpin> Messages for T {}

/// Frames to send, each as one message.
pub(crate) fn frames_out(
    messages: impl Sink<Message, Error = Error> + Unpin,
) -> impl Sink<Vec<u8>, Error = io::Error> + Unpin {
    let frame = |frame: Vec<u8>| std::future::ready(io::Result::Ok(Message::Binary(frame.into())));
    messages.sink_map_err(io_error).with(frame)
}

/// The frames that come.
pub(crate) fn frames_in(
    messages: impl Stream<Item = Result<Message, Error>> + Unpin,
) -> impl Stream<Item = io::Result<Bytes>> + Unpin {
    let mut was_let_in = false;
    messages.filter_map(move |message| {
        was_let_in |= matches!(message, Ok(Message::Binary(_)));
        std::future::ready(match message {
            Ok(Message::Binary(frame)) => Some(Ok(frame)),
            // Pings are answered underneath, and answers have told that somebody is there.
            Ok(Message::Ping(_) | Message::Pong(_)) => None,
            Ok(Message::Close(Some(why))) if u16::from(why.code) == NOT_LET_IN => {
                Some(Err(io::Error::other(if why.reason == DELETED { Refusal::Deleted } else { Refusal::NotLetIn })))
            }
            Ok(Message::Close(Some(why))) => {
                let kind = match u16::from(why.code) {
                    1002 => ErrorKind::Incompatible,
                    // A token that expires on an open link is only renewed.
                    4002 if !was_let_in => ErrorKind::Unauthorized,
                    _ => ErrorKind::Offline,
                };
                let why = format!("closed with {} {:?}", why.code, why.reason.as_str());
                Some(Err(io::Error::new(io::ErrorKind::InvalidData, Goodbye(kind, why))))
            }
            Ok(_) => Some(Err(io::ErrorKind::InvalidData.into())),
            Err(error) => Some(Err(io_error(error))),
        })
    })
}

pub(crate) fn io_error(error: Error) -> io::Error {
    match error {
        Error::Io(error) => error,
        other => io::Error::other(other),
    }
}
