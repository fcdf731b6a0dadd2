//! The WebSocket greeting: which pages may come in, and for whom a proxy connects.

use std::net::IpAddr;
use std::sync::Arc;

use percent_encoding::percent_decode_str;
use tokio_tungstenite::tungstenite::handshake::server::{ErrorResponse, Request, Response};
use tokio_tungstenite::tungstenite::http::{StatusCode, header};

use crate::drive::net::websocket::mux::{self, Label};
use crate::drive::net::websocket::origin::as_sent;
use crate::drive::net::websocket::{NAME, agree_on, echo_protocol};
use crate::primitives::ScopeId;
use crate::relay::auth::proxies::{forwarded_for, is_local};
use crate::relay::base::metrics::count_refused;
use crate::relay::cluster::peers::{FOR_CATALOG, FOR_VOTE, FROM_RELAY, Peers};
use crate::relay::cluster::{SEATS, Seats, owner};
use crate::relay::config::RelayConfig;
use crate::relay::documents::open::Who;

/// The slashes of a document's name that are looked for in a path. Each costs a hash of the path.
const SLASHES_MAX: usize = 16;

/// The facts that a client's handshake request states.
#[derive(Default)]
pub(crate) struct Asked {
    /// For whom a proxy connects.
    pub(crate) forwarded_for: Option<IpAddr>,
    /// The client is on this computer, and came through no proxy.
    pub(crate) is_local: bool,
    path: Arc<str>,
    /// What its channel was opened for.
    pub(crate) label: Label,
    /// It says that it is another relay, and for whom it comes.
    pub(crate) relay: Option<Who>,
    pub(crate) seats: Option<Arc<Seats>>,
    pub(crate) has_channels: bool,
    /// It is a relay with the same database, and has shown this one's secret.
    pub(crate) is_forwarded: bool,
    pub(crate) is_channel: bool,
    /// The token by which a relay frees its channels from the limits of its address.
    pub(crate) bearer: Option<String>,
}

impl Asked {
    /// The same for a channel of the socket.
    pub(crate) fn on_channel(&self, label: Label) -> Self {
        let relay = self.relay.map(|_| comes_as(label.purpose.as_bytes()));
        Self {
            relay,
            label,
            path: Arc::clone(&self.path),
            seats: self.seats.clone(),
            bearer: None,
            is_channel: true,
            ..*self
        }
    }

    /// The name of this document, if the channel has it or the path ends with it.
    pub(crate) fn name_of(&self, document: ScopeId) -> Option<String> {
        if ScopeId::named(&self.label.name) == document {
            return Some(self.label.name.clone());
        }
        let ends = self.path.rmatch_indices('/').take(SLASHES_MAX + 1).map(|(at, _)| &self.path[at + 1..]);
        let mut names = ends.filter_map(|name| percent_decode_str(name).decode_utf8().ok());
        names.find(|name| ScopeId::named(name) == document).map(String::from)
    }
}

/// Maps the purpose that another relay has named to the role in which it enters a document.
fn comes_as(purpose: &[u8]) -> Who {
    if purpose == FOR_CATALOG.as_bytes() {
        return Who::Copier;
    }
    if purpose == FOR_VOTE.as_bytes() { Who::Voter } else { Who::Relay }
}

/// Returns the callback that validates a handshake request, records in `asked` what it states, and chooses the
/// subprotocol. `secret` is what relays with the same database show to this one.
///
/// It refuses this relay's own requests, those that were meant for another relay, and pages whose origin is not listed.
/// A browser always names the origin, and a page can't choose it. Whoever names none is no browser and could have named
/// any, so only tokens keep those out.
#[allow(clippy::result_large_err, reason = "the handshake's own type of refusal")]
pub(crate) fn check<'a>(
    config: &'a RelayConfig,
    relays: &'a Peers,
    secret: Option<&'a String>,
    peer: IpAddr,
    asked: &'a mut Asked,
) -> impl FnOnce(&Request, Response) -> Result<Response, ErrorResponse> + Unpin + 'a {
    move |request, response| {
        let headers = request.headers();
        let origins = &config.origins;
        if let Some(refusal) = relays.refuse_own(headers) {
            return Err(refusal);
        }

        // A relay that forwards clients shows the secret of the owner that it wants to reach. The result says whether
        // that is this relay's secret, and is `None` if the request shows none.
        match owner::is_for(secret, headers) {
            Some(false) => {
                let mut refusal = ErrorResponse::new(Some("this is not the relay that was meant".to_owned()));
                *refusal.status_mut() = StatusCode::MISDIRECTED_REQUEST;
                return Err(refusal);
            }
            shown => asked.is_forwarded = shown.is_some(),
        }

        let origin = headers.get(header::ORIGIN).map(|origin| String::from_utf8_lossy(origin.as_bytes()));
        let is_ours = |origin: &str| origins.iter().any(|ours| as_sent(ours) == as_sent(origin));
        if let Some(origin) = origin.filter(|origin| !origins.is_empty() && !is_ours(origin)) {
            count_refused("origin");
            let origin = format!("{origin:.200}");
            info!(address = %peer, origin, reason = "`origins` does not list this page", "client refused");
            let mut refusal = ErrorResponse::new(Some("pages of this origin may not connect".to_owned()));
            *refusal.status_mut() = StatusCode::FORBIDDEN;
            return Err(refusal);
        }

        asked.forwarded_for = forwarded_for(headers, peer, &config.proxies);

        // Another relay also says which voters it knows to have been replaced (its *seats*), and why it comes.
        asked.seats = headers
            .contains_key(FROM_RELAY)
            .then(|| Arc::new(Seats::read(headers.get(SEATS).map(|seats| seats.as_bytes()))));
        asked.relay = headers.get(FROM_RELAY).map(|why| comes_as(why.as_bytes()));

        let bearer = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        asked.bearer = bearer.map(|token| percent_decode_str(token).decode_utf8_lossy().into_owned());
        asked.is_local = is_local(headers, peer, origins);

        // A header with the document's name stands in for the path, in which `name_of` looks for that name.
        asked.path = match headers.get(NAME).and_then(|name| name.to_str().ok()) {
            Some(name) => format!("/{name}").into(),
            None => request.uri().path().into(),
        };

        // Accept the subprotocol for one document if it is offered, but prefer the one for many channels.
        let mut response = echo_protocol(request, response)?;
        asked.has_channels = agree_on(mux::PROTOCOL, request, &mut response);
        Ok(response)
    }
}
