//! The URLs of the application's servers.

use hyper::Uri;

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
