//! Origins and hosts of URLs.

use std::net::IpAddr;

use hyper::http::uri::{Authority, Uri};

/// An origin as a browser sends it, or `None` if no browser has such an origin.
pub(crate) fn as_sent(origin: &str) -> Option<String> {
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

/// Returns true if `url` has the scheme `http` or `https`, a host, and either no port or a valid one.
pub(crate) fn is_http_url(url: &str) -> bool {
    let Ok(url) = url.parse::<Uri>() else { return false };
    let Some(authority) = url.authority().filter(|authority| !authority.host().is_empty()) else { return false };
    let host_and_port = authority.as_str().rsplit('@').next().unwrap_or_default();

    // The parser gives no port both if there is none and if it is invalid, so compare the text.
    let has_valid_port =
        authority.port_u16().map_or(host_and_port.trim_end_matches(':') == authority.host(), |port| port != 0);
    matches!(url.scheme_str(), Some("http" | "https")) && has_valid_port
}

pub(crate) fn is_on_this_computer(url: &str) -> bool {
    let url = url.parse::<Uri>().unwrap_or_default();
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    host.rsplit('.').next().is_some_and(|top| top.eq_ignore_ascii_case("localhost"))
        || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}
