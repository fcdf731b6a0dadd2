//! The HTTP client for the servers of the application: the access hook, and the receiver of webhooks.

use std::path::Path;
use std::time::Duration;

use ureq::http::Uri;
use ureq::{Agent, Proxy};

use crate::drive::net::http;
use crate::drive::net::trust::Authorities;
use crate::drive::net::websocket::origin::is_on_this_computer;
use crate::relay::config::RelayConfigError;

/// Creates a blocking client for `url`, whose requests time out after `within` and follow no redirect. Any HTTP status is
/// a success to it.
///
/// It trusts the certificates in the file `authority`, or else the authorities of the system. Fails if it finds none.
pub(crate) fn agent_for(url: &str, authority: Option<&Path>, within: Duration) -> Result<Agent, RelayConfigError> {
    let uri = url.parse::<Uri>().unwrap_or_default();
    let is_encrypted = uri.scheme_str() == Some("https");
    let authorities = Authorities::of(authority);
    if is_encrypted || authority.is_some() {
        authorities.roots().map_err(|error| match authority {
            Some(file) => RelayConfigError::File(file.to_owned(), error),
            None => RelayConfigError::Contradiction(format!("{error}, or set `authority` of the hook or the webhook")),
        })?;
    }

    // Use no proxy for a URL on this computer, as `localhost` would then mean the proxy's computer.
    let proxy = Proxy::try_from_env().filter(|proxy| !is_on_this_computer(url) && !proxy.is_no_proxy(&uri));
    let proxy = if is_encrypted { proxy } else { proxy.and_then(|_| proxy_for_plain_http()) };
    let config =
        Agent::config_builder().proxy(proxy).timeout_global(Some(within)).http_status_as_error(false).max_redirects(0);
    Ok(http::agent(config.build(), authorities))
}

/// Finds the proxy that the environment sets for unencrypted HTTP. ureq would also take `HTTPS_PROXY`, and so show the
/// tokens of clients to a proxy that was meant only for encrypted traffic.
fn proxy_for_plain_http() -> Option<Proxy> {
    let names = ["ALL_PROXY", "all_proxy", "HTTP_PROXY", "http_proxy"];
    names.into_iter().find_map(|name| Proxy::new(&std::env::var(name).ok()?).ok())
}
