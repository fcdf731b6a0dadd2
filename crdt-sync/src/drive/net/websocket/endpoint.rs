//! A server as its clients describe it.

use std::sync::Arc;
use std::{fmt, io};

use futures_util::future::BoxFuture;

use super::mux::Label;
use super::route::Route;
use super::{Greeting, SharedSocket};
use crate::drive::net::buffers::Buffers;
use crate::primitives::PeerId;

/// The URL and credentials of a WebSocket server, such as a relay. Pass it to [`connect_to`](super::connect_to).
///
/// ```no_run
/// use crdt_sync::drive::websocket::Endpoint;
///
/// # async fn ask_my_server() -> std::io::Result<String> { Ok(String::new()) }
/// let relay = Endpoint::new("wss://relay.example/board-1")?
///     .token(|| ask_my_server())
///     .on_error(|error| eprintln!("no link with the relay: {error}"));
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Clone)]
#[non_exhaustive]
pub struct Endpoint {
    pub(super) route: Route,
    socket: Arc<SharedSocket>,
    document: Option<String>,
    token: Option<Arc<GetToken>>,
    on_error: Arc<dyn Fn(&io::Error) + Send + Sync>,
    pub(crate) on_link: Option<Arc<OnLink>>,
}

/// Hears the id of a new link before its first frame. It is called under the node's lock.
pub(crate) type OnLink = dyn Fn(PeerId) + Send + Sync;

pub(super) type GetToken = dyn Fn() -> BoxFuture<'static, io::Result<String>> + Send + Sync;

impl Endpoint {
    /// Makes an endpoint from a `ws://` URL or, with the feature `tls`, a `wss://` URL. To tell a relay the name of the
    /// document, end the path with the percent-encoded name, or call [`document`](Self::document).
    ///
    /// # Errors
    /// If the URL is not of this form, or contains a user name.
    pub fn new(url: &str) -> io::Result<Self> {
        let route = Route::from(url.to_owned());
        route.address()?;
        Ok(Self {
            route,
            socket: SharedSocket::counting_in(&Buffers::default()),
            document: None,
            token: None,
            on_error: Arc::new(|_| ()),
            on_link: None,
        })
    }

    /// Returns the endpoint of one document at this relay.
    ///
    /// All documents of an endpoint and its clones share one socket, on which a large transfer does not block the
    /// others. Each document can have its own token, and is authorised separately. If the server can't share a socket,
    /// each document gets its own.
    ///
    /// `name` must be the name that the node's scope was [named](crate::ScopeId::named) after; a relay ignores any
    /// other. The socket runs on the runtime of the link that opened it, and closes with the last link.
    #[must_use]
    pub fn document(&self, name: impl Into<String>) -> Self {
        Self { document: Some(name.into()), ..self.clone() }
    }

    /// Trusts these certificates, in PEM form, instead of the authorities of the system.
    ///
    /// # Errors
    /// If the text has no certificate, or the URL does not begin with `wss://`.
    #[cfg(feature = "tls")]
    pub fn trust(mut self, pem: &[u8]) -> io::Result<Self> {
        use crate::drive::net::trust;
        if !self.route.is_secure() {
            return Err(trust::invalid("only a wss:// URL is checked against certificates"));
        }
        self.route.authorities = trust::Authorities::Given(trust::roots(pem)?);
        self.socket = SharedSocket::counting_in(&Buffers::default());
        Ok(self)
    }

    /// Sets a callback that gets a token for each new connection, so the link outlasts a token that expires.
    ///
    /// If the callback fails or takes ten seconds, the connection attempt fails. If the server refuses the token, the
    /// delay between retries grows from a second to a minute.
    #[must_use]
    pub fn token<F>(self, get: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = io::Result<String>> + Send + 'static,
    {
        Self { token: Some(Arc::new(move || Box::pin(get()))), ..self }
    }

    /// Sets a callback that gets the error when a connection attempt fails or a link breaks. The link then retries. The
    /// callback must not block.
    #[must_use]
    pub fn on_error(self, hear: impl Fn(&io::Error) + Send + Sync + 'static) -> Self {
        Self { on_error: Arc::new(hear), ..self }
    }

    /// Sends this token with each connection. For tokens that expire, see [`token`](Self::token).
    #[must_use]
    pub fn fixed_token(self, token: impl Into<String>) -> Self {
        let token = token.into();
        self.token(move || std::future::ready(Ok(token.clone())))
    }
}

impl Greeting for Endpoint {
    fn token_source(&self) -> Option<&GetToken> {
        self.token.as_deref()
    }

    fn channel(&self) -> Option<(&SharedSocket, Label)> {
        Some((&self.socket, Label { name: self.document.clone()?, ..Label::default() }))
    }

    fn failed(&self, error: &io::Error) {
        (self.on_error)(error);
    }

    fn link_callback(&self) -> Option<Arc<OnLink>> {
        self.on_link.clone()
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint").field("address", &self.route.address().unwrap_or_default()).finish_non_exhaustive()
    }
}
