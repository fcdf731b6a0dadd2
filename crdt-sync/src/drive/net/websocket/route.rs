//! From a URL to an open WebSocket.

use std::io;
#[cfg(feature = "tls")]
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
#[cfg(feature = "tls")]
use tokio_rustls::rustls::{DEFAULT_VERSIONS, pki_types::ServerName};
use tokio_tungstenite::client_async_with_config;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderValue, Uri, header};

use super::{Link, bounds, io_error};
use crate::drive::net::GREETING_WITHIN;
#[cfg(feature = "tls")]
use crate::drive::net::trust::{self, Authorities, Check};
use crate::primitives::Limits;

#[derive(Clone)]
pub(crate) struct Route {
    pub(super) url: String,
    #[cfg(feature = "tls")]
    pub(crate) authorities: Authorities,
}

/// A connection, with or without TLS.
pub(super) trait Line: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Line for T {}

/// From a URL, or from `HOST:PORT`.
impl From<String> for Route {
    fn from(address: String) -> Self {
        Self {
            url: if address.contains("://") { address } else { format!("ws://{address}/") },
            #[cfg(feature = "tls")]
            authorities: Authorities::System,
        }
    }
}

impl Route {
    /// Validates the URL, and returns its `HOST:PORT`, with the scheme's port if it names none. Unlike the whole URL,
    /// that holds no secret, so it may be logged.
    pub(crate) fn address(&self) -> io::Result<String> {
        let invalid = |why: &str| io::Error::new(io::ErrorKind::InvalidInput, why);
        let form = || invalid("the URL must look like wss://HOST[:PORT]/PATH or ws://…, with a percent-encoded path");
        let url: Uri = self.url.parse().map_err(|_| form())?;
        let usual_port = match url.scheme_str() {
            Some("ws") => 80,
            Some("wss") if cfg!(feature = "tls") => 443,
            Some("wss") => return Err(invalid("wss:// needs the feature `tls` of crdt-sync")),
            _ => return Err(form()),
        };

        // Refuse a login (`user@`). The parser gives no port both if there is none and if it is invalid, so the second
        // arm checks that nothing follows the host.
        match url.authority().filter(|it| !it.host().is_empty() && !it.as_str().contains('@')) {
            Some(authority) if authority.port().is_some() => Ok(authority.to_string()),
            Some(authority) if authority.as_str() == authority.host() => Ok(format!("{authority}:{usual_port}")),
            _ => Err(form()),
        }
    }

    #[cfg(feature = "tls")]
    pub(super) fn is_secure(&self) -> bool {
        !self.url.starts_with("ws://")
    }

    /// Also returns the subprotocol that the server has chosen.
    pub(super) async fn open(&self, headers: HeaderMap, limits: &Limits) -> io::Result<(Link, Option<HeaderValue>)> {
        self.address()?;
        let mut request = self.url.as_str().into_client_request().map_err(io_error)?;
        request.headers_mut().extend(headers);
        let line = self.line(request.uri()).await?;
        let handshake = async {
            let (socket, response) =
                client_async_with_config(request, line, Some(bounds(limits))).await.map_err(io_error)?;
            Ok((Box::new(socket) as Link, response.headers().get(header::SEC_WEBSOCKET_PROTOCOL).cloned()))
        };
        timeout(GREETING_WITHIN, handshake).await?
    }

    #[cfg_attr(not(feature = "tls"), allow(unused_variables))]
    pub(super) async fn line(&self, url: &Uri) -> io::Result<Box<dyn Line>> {
        let stream = connect(&self.address()?).await?;
        stream.set_nodelay(true)?;
        #[cfg(feature = "tls")]
        if self.is_secure() {
            return timeout(GREETING_WITHIN, self.secure(Box::new(stream), url)).await?;
        }
        Ok(Box::new(stream))
    }

    #[cfg(feature = "tls")]
    async fn secure(&self, line: Box<dyn Line>, url: &Uri) -> io::Result<Box<dyn Line>> {
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(trust::invalid)?;
        let config = trust::client(Check::Full(self.authorities.clone()), DEFAULT_VERSIONS)?.with_no_client_auth();
        Ok(Box::new(tokio_rustls::TlsConnector::from(Arc::new(config)).connect(name, line).await?))
    }
}

/// Tries each address of a host. The system would wait minutes for a silent one, and all links of a shared socket with it.
async fn connect(host: &str) -> io::Result<TcpStream> {
    let mut last = Err(io::Error::other("the host has no address"));
    for address in lookup_host(host).await? {
        last = timeout(GREETING_WITHIN, TcpStream::connect(address)).await.unwrap_or_else(|late| Err(late.into()));
        if last.is_ok() {
            break;
        }
    }
    last
}
