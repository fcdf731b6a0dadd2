//! Where a request comes from.

use std::net::{IpAddr, SocketAddr};

use hyper::{HeaderMap, header};

use crate::drive::net::websocket::origin::{as_sent, is_on_this_computer};
use crate::relay::config::Network;

/// A request with one of these has come through a proxy.
const OF_PROXIES: [&str; 6] =
    ["forwarded", "via", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip"];

/// Whether a request shows no sign of coming from elsewhere: through a proxy, or from a foreign page in a browser on this computer.
pub(crate) fn is_local(headers: &HeaderMap, peer: IpAddr, origins: &[String]) -> bool {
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

/// Finds the client's address in `X-Forwarded-For`, if `peer` is a trusted proxy.
///
/// Each proxy adds who connected to it, so the last one that is no proxy of ours is the client. What stands before it may
/// be made up.
pub(crate) fn forwarded_for(headers: &HeaderMap, peer: IpAddr, proxies: &[Network]) -> Option<IpAddr> {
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
    use hyper::header::HeaderValue;

    use super::*;
    use crate::relay::config::RelayConfig;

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
