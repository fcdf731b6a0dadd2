//! Values in a configuration that parse, but cannot do what was meant.

use tokio_tungstenite::tungstenite::http::uri::Authority;

use super::config::{RelayConfig, Tokens};
use super::door;
use crate::drive::net::websocket::Route;

/// Describes the first one, and never repeats a token.
pub(super) fn find(config: &RelayConfig) -> Option<String> {
    if let Some(origin) = config.origins.iter().find(|origin| door::as_sent(origin).is_none()) {
        return Some(format!(
            "{origin:?} is no origin: write one such as \"https://app.example\", in ASCII and without a path or `*`; \
             to allow all pages, leave `origins` out"
        ));
    }
    if let Some(peer) = config.peers.iter().find(|peer| !is_host_and_port(&peer.address) && !is_url(&peer.address)) {
        return Some(format!("the address of a peer must be HOST:PORT or wss://HOST:PORT, not {:?}", peer.address));
    }
    if let Some(peer) = config.peers.iter().find(|peer| peer.authority.is_some() && !peer.address.starts_with("wss://"))
    {
        return Some(format!("the peer {} has an `authority`, so its address must begin with wss://", peer.address));
    }
    if let Some(mistake) = config.postgres.as_ref().and_then(|postgres| postgres.mistake(config)) {
        return Some(mistake);
    }
    if has_placeholder(&config.servers) || config.servers.iter().any(|token| token.len() < 16) {
        return Some("a token of `servers` opens every document: make one with `openssl rand -hex 32`".to_owned());
    }
    if let Some(api) = &config.api {
        if has_placeholder(&api.admins) || api.admins.iter().any(|token| token.len() < 16) {
            return Some(
                "a token of `admins` can delete every document: make one with `openssl rand -hex 32`".to_owned(),
            );
        }
        if api.body_bytes_max == 0 {
            return Some("a limit must not be 0".to_owned());
        }
    }
    if config.wildcards && config.engine.is_some() {
        return Some("`wildcards` needs the names of documents, which [engine] does not carry".to_owned());
    }
    for (prefix, access) in config.prefixes() {
        if config.others == Some(true) {
            return Some(format!("with `others = true`, a client that names no document would get past \"{prefix}*\""));
        }
        if access.voters.is_some() || access.tokens.is_empty() && access.readers.is_empty() {
            return Some(format!("\"{prefix}*\" stands for many documents, so it needs tokens, and can't have voters"));
        }
    }
    if let Some(why) = config.versions.as_ref().and_then(super::RelayVersions::mistake) {
        return Some(why.to_owned());
    }
    if let Some(Err(why)) = config.webhook.as_ref().map(super::RelayWebhook::keys) {
        return Some(why.to_owned());
    }
    let documents =
        config.documents.iter().flat_map(|(name, access)| [(name, &access.tokens), (name, &access.readers)]);
    let peers = config.peers.iter().map(|peer| (&peer.address, &peer.tokens));
    let (name, _) = documents.chain(peers).find(|(_, tokens)| has_placeholder(tokens))?;
    Some(format!("a token of {name:?} is empty or a placeholder: make one with `openssl rand -hex 32`"))
}

/// A document that needs a token only in the old configuration. A file that was cut short has such.
pub(super) fn unguarded<'c>(old: &'c RelayConfig, new: &RelayConfig) -> Option<&'c String> {
    let is_open = |config: &RelayConfig, name: &str| {
        let Some(listed) = config.documents.get(name) else { return config.allows_others() };
        !config.prefixes().any(|(prefix, _)| name.starts_with(prefix))
            && listed.tokens.is_empty()
            && listed.readers.is_empty()
            && config.signed_tokens.is_none()
            && config.hook.is_none()
    };
    let is_bare = |name: &str| old.wildcards && name.ends_with('*') && new.allows_others();
    old.documents.keys().find(|name| is_bare(name) || is_open(new, name) && !is_open(old, name))
}

fn is_url(address: &str) -> bool {
    address.contains("://") && Route::from(address.to_owned()).address().is_ok()
}

fn is_host_and_port(address: &str) -> bool {
    address.parse().is_ok_and(|parsed: Authority| !parsed.host().is_empty() && parsed.port().is_some())
}

/// What a template leaves if a variable is not set or not filled in, and what the example has.
fn has_placeholder(tokens: &Tokens) -> bool {
    tokens.iter().map(|token| token.trim()).any(|token| {
        let is_variable = (token.starts_with("${") || token.starts_with("{{")) && token.ends_with('}');
        token.is_empty() || is_variable || token.starts_with("change me")
    })
}
