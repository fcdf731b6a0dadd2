//! The WebSocket greeting: which pages may come in, and for whom a proxy connects.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use percent_encoding::percent_decode_str;
use tokio_tungstenite::tungstenite::handshake::server::{ErrorResponse, Request, Response};
use tokio_tungstenite::tungstenite::http::uri::Authority;
use tokio_tungstenite::tungstenite::http::{HeaderMap, StatusCode, header};

use super::cluster::{SEATS, Seats};
use super::config::Network;
use super::documents::Who;
use super::hook::is_on_this_computer;
use super::peers::{FOR_CATALOG, FOR_VOTE, FROM_RELAY, Peers};
use super::{RelayConfig, count_refused};
use crate::drive::net::websocket::mux::{self, Label};
use crate::drive::net::websocket::{NAME, agree_on, echo_protocol};
use crate::terms::ScopeId;

/// A request with one of these has come through a proxy.
const OF_PROXIES: [&str; 6] =
    ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"];

/// The slashes of a document's name that are looked for in a path. Each costs a hash of the path.
const SLASHES_MAX: usize = 16;

/// What the request of a client says.
#[derive(Default)]
pub(super) struct Asked {
    /// For whom a proxy connects.
    pub(super) forwarded_for: Option<IpAddr>,
    /// The client is on this computer, and came through no proxy.
    pub(super) is_local: bool,
    path: Arc<str>,
    /// What its channel was opened for.
    pub(super) label: Label,
    /// It says that it is another relay, and for whom it comes.
    pub(super) relay: Option<Who>,
    pub(super) seats: Option<Arc<Seats>>,
    /// It offers the subprotocol, as the JavaScript package does.
    pub(super) has_protocol: bool,
    pub(super) has_channels: bool,
    /// It is a relay with the same database, and has shown this one's secret.
    pub(super) is_forwarded: bool,
    pub(super) is_channel: bool,
    /// The token by which a relay frees its channels from the limits of its address.
    pub(super) bearer: Option<String>,
}

impl Asked {
    /// The same for a channel of the socket.
    pub(super) fn on_channel(&self, label: Label) -> Self {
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
    pub(super) fn name_of(&self, document: ScopeId) -> Option<String> {
        if ScopeId::named(&self.label.name) == document {
            return Some(self.label.name.clone());
        }
        let ends = self.path.rmatch_indices('/').take(SLASHES_MAX + 1).map(|(at, _)| &self.path[at + 1..]);
        let mut names = ends.filter_map(|name| percent_decode_str(name).decode_utf8().ok());
        names.find(|name| ScopeId::named(name) == document).map(String::from)
    }
}

fn comes_as(purpose: &[u8]) -> Who {
    if purpose == FOR_CATALOG.as_bytes() {
        return Who::Copier;
    }
    if purpose == FOR_VOTE.as_bytes() { Who::Voter } else { Who::Relay }
}

/// An origin as a browser sends it, or `None` if no browser has such an origin.
pub(super) fn as_sent(origin: &str) -> Option<String> {
    let origin = origin.to_ascii_lowercase();
    if origin == "null" || origin == "file://" {
        return Some(origin);
    }
    let (scheme, host) = origin.trim_end_matches('/').split_once("://")?;
    let host = match (scheme, host.rsplit_once(':')) {
        ("http", Some((host, "80"))) | ("https", Some((host, "443"))) => host,
        _ => host,
    };
    let is_valid = host.parse::<Authority>().is_ok() && !origin.contains(['*', '@']);
    is_valid.then(|| format!("{scheme}://{host}"))
}

/// Checks the page's origin. A browser always names it, and a page can't choose it; whoever names none is no browser
/// and could have named any, so only tokens keep those out.
#[allow(clippy::result_large_err, reason = "the handshake's own type of refusal")]
pub(super) fn check<'a>(
    config: &'a RelayConfig,
    relays: &'a Peers,
    secret: Option<&'a String>,
    peer: IpAddr,
    asked: &'a mut Asked,
) -> impl FnOnce(&Request, Response) -> Result<Response, ErrorResponse> + Unpin + 'a {
    move |request, response| {
        let (headers, origins) = (request.headers(), &config.origins);
        if let Some(refusal) = relays.refuse_own(headers) {
            return Err(refusal);
        }
        match super::shared::forward::is_for(secret, headers) {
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
            tracing::info!(address = %peer, origin, reason = "`origins` does not list this page", "client refused");
            let mut refusal = ErrorResponse::new(Some("pages of this origin may not connect".to_owned()));
            *refusal.status_mut() = StatusCode::FORBIDDEN;
            return Err(refusal);
        }
        asked.forwarded_for = forwarded_for(headers, peer, &config.proxies);
        asked.seats = headers
            .contains_key(FROM_RELAY)
            .then(|| Arc::new(Seats::read(headers.get(SEATS).map(|seats| seats.as_bytes()))));
        asked.relay = headers.get(FROM_RELAY).map(|why| comes_as(why.as_bytes()));
        let bearer = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        asked.bearer = bearer.map(|token| percent_decode_str(token).decode_utf8_lossy().into_owned());
        asked.is_local = is_local(headers, peer, origins);
        asked.path = match headers.get(NAME).and_then(|name| name.to_str().ok()) {
            Some(name) => format!("/{name}").into(),
            None => request.uri().path().into(),
        };
        let mut response = echo_protocol(request, response)?;
        asked.has_channels = agree_on(mux::PROTOCOL, request, &mut response);
        asked.has_protocol = response.headers().contains_key(header::SEC_WEBSOCKET_PROTOCOL);
        Ok(response)
    }
}

/// Whether a request shows no sign of coming from elsewhere: through a proxy, or from a foreign page in a browser on this computer.
pub(super) fn is_local(headers: &HeaderMap, peer: IpAddr, origins: &[String]) -> bool {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or("null"));
    // Any site can get the origin `null`, by a sandboxed frame. Schemes of installed applications it can't get.
    let is_foreign = |origin: &str| {
        (origin == "null" || origin.starts_with("http") && !is_on_this_computer(origin))
            && !origins.iter().any(|ours| as_sent(ours) == as_sent(origin))
    };
    peer.to_canonical().is_loopback()
        && !OF_PROXIES.iter().any(|name| headers.contains_key(*name))
        // A foreign page that points its own name at this computer may send no `Origin`, but that name as the host.
        && text(header::HOST).is_some_and(is_on_this_computer)
        && !text(header::ORIGIN).is_some_and(is_foreign)
}

/// Each proxy adds who connected to it, so the last one that is no proxy of ours is the client. What stands before it may
/// be made up.
pub(super) fn forwarded_for(headers: &HeaderMap, peer: IpAddr, proxies: &[Network]) -> Option<IpAddr> {
    let is_proxy = |address: &IpAddr| proxies.iter().any(|proxy| proxy.contains(*address));
    if !is_proxy(&peer) {
        return None;
    }
    let lines: Vec<&str> = headers.get_all("x-forwarded-for").iter().filter_map(|line| line.to_str().ok()).collect();
    let hops = lines.iter().flat_map(|line| line.split(','));
    let mut client = None;
    for hop in hops.rev() {
        let hop = hop.trim();
        // Some proxies name the port as well.
        let address = hop.parse().or_else(|_| hop.parse().map(|address: SocketAddr| address.ip()));
        let Ok(hop) = address else { break };
        client = Some(hop);
        if !is_proxy(&hop) {
            break;
        }
    }
    client
}

#[cfg(test)]
mod tests {
    use tokio_tungstenite::tungstenite::http::HeaderValue;

    use super::*;

    fn client(peer: &str, lines: &[&'static str]) -> Option<String> {
        let config = RelayConfig::parse("proxies = ['127.0.0.1', '10.0.0.0/8']").unwrap();
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append("x-forwarded-for", HeaderValue::from_static(line));
        }
        forwarded_for(&headers, peer.parse().unwrap(), &config.proxies).map(|address| address.to_string())
    }

    #[test]
    fn a_proxy_is_believed_and_nobody_else() {
        assert_eq!(client("127.0.0.1", &["203.0.113.7"]).as_deref(), Some("203.0.113.7"));
        assert_eq!(client("127.0.0.1", &["[2001:db8::1]:4711"]).as_deref(), Some("2001:db8::1"));
        assert_eq!(client("203.0.113.9", &["203.0.113.7"]), None, "it may say anything");
        assert_eq!(client("127.0.0.1", &[]), None);
        assert_eq!(client("127.0.0.1", &["nonsense"]), None);
    }

    #[test]
    fn what_a_client_made_up_before_the_proxies_is_not_read() {
        assert_eq!(client("127.0.0.1", &["1.1.1.1, 203.0.113.7, 10.0.0.3"]).as_deref(), Some("203.0.113.7"));
        assert_eq!(client("127.0.0.1", &["1.1.1.1", "203.0.113.7"]).as_deref(), Some("203.0.113.7"));
        assert_eq!(client("127.0.0.1", &["10.0.0.4, 10.0.0.3"]).as_deref(), Some("10.0.0.4"), "one inside");
    }
}
