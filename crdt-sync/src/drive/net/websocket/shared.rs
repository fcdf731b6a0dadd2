//! One socket for all links to a server, if that server has channels.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Mutex;
use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::error::ProtocolError;
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderValue, header};

use super::mux::{self, Label, Mux};
use super::{Link, Route};
use crate::drive::net::buffers::Buffers;
use crate::primitives::Limits;

/// A server that knows neither mostly takes the first.
const OFFER: &str = "crdt.v1,crdt.mux.v1";

/// The socket is dialled for the first link, and closed with the last.
pub(crate) struct SharedSocket {
    /// When the last attempt to dial has ended, and how. It is locked while one caller dials.
    last: Mutex<Option<(Instant, Dialled)>>,
    buffers: Buffers,
}

/// How the last attempt has ended. All who have waited for it share its fate.
enum Dialled {
    Shared(Arc<Mux>),
    /// The server has no channels.
    Plain,
    Failed(io::ErrorKind, String),
}

impl SharedSocket {
    /// Makes a socket that is not dialled yet, and whose incoming messages count in `buffers`.
    pub(crate) fn counting_in(buffers: &Buffers) -> Arc<Self> {
        Arc::new(Self { last: Mutex::default(), buffers: buffers.clone() })
    }

    /// Opens a channel on the shared socket, which it dials first if there is none. If the server has no channels, the
    /// link is a socket of its own, and only the headers say what it is for.
    pub(crate) async fn open(
        &self,
        route: &Route,
        headers: HeaderMap,
        label: Label,
        limits: &Limits,
    ) -> io::Result<Link> {
        let asked = Instant::now();
        let mut last = self.last.lock().await;
        if let Some((_, Dialled::Shared(mux))) = &*last
            && let Some(channel) = mux.open(label.clone())
        {
            return Ok(channel);
        }

        // Share the result of an attempt that has ended while this call waited for the lock.
        match last.as_ref().filter(|(at, _)| *at > asked) {
            Some((_, Dialled::Failed(kind, why))) => return Err(io::Error::new(*kind, why.clone())),
            Some((_, Dialled::Plain)) => {}
            _ => {
                let (dialled, link) = offer(route, headers.clone(), label, limits, &self.buffers).await;
                *last = Some((Instant::now(), dialled));
                if let Some(link) = link {
                    return link;
                }
            }
        }

        drop(last);
        Ok(route.open(headers, limits).await?.0)
    }
}

/// Dials a socket and offers the subprotocol with channels. Returns what that has shown of the server, and the link: a
/// channel, or the whole socket. The link is `None` if the server has rejected the offer, so that it takes another
/// attempt without it.
async fn offer(
    route: &Route,
    mut headers: HeaderMap,
    label: Label,
    limits: &Limits,
    buffers: &Buffers,
) -> (Dialled, Option<io::Result<Link>>) {
    headers.insert(header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(OFFER));
    match route.open(headers, limits).await {
        Ok((socket, Some(protocol))) if protocol == mux::PROTOCOL => {
            let mux = Mux::client(buffers.clone());
            let channel = mux.open(label);
            tokio::spawn(Arc::clone(&mux).run(socket, None));
            (Dialled::Shared(mux), channel.map(Ok))
        }
        Ok((socket, _)) => (Dialled::Plain, Some(Ok(socket))),
        Err(error) => match error.get_ref().and_then(|error| error.downcast_ref()) {
            Some(Error::Protocol(ProtocolError::SecWebSocketSubProtocolError(_))) => (Dialled::Plain, None),
            Some(Error::Http(response)) if response.status().is_client_error() => (Dialled::Plain, None),
            _ => (Dialled::Failed(error.kind(), error.to_string()), Some(Err(error))),
        },
    }
}
