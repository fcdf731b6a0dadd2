//! Finds values in a configuration that parse, but cannot do what was meant. It refuses some, and warns of others.
//!
//! Many checks concern `*` in the name of a document: it is a wildcard only at the end of the name and with
//! `wildcards = true`. Anywhere else it is an ordinary character, so the table protects fewer documents than its author
//! may think.

use std::path::Path;

use tokio_tungstenite::tungstenite::http::uri::Authority;

use super::tokens::{GUESSABLE, SEVERAL, holds_several, is_placeholder};
use super::{RelayConfig, RelayConfigError};
use crate::drive::net::websocket::Route;
use crate::drive::net::websocket::origin::as_sent;

/// A value with such an extension is a path, and may be printed.
const KEY_FILES: [&str; 6] = ["pem", "key", "crt", "pub", "json", "creds"];

/// A token with fewer bytes counts as guessable.
pub(super) const TOKEN_BYTES_MIN: usize = 16;

/// Describes the first mistake in the configuration, if there is one. The text never repeats a token.
pub(crate) fn first_mistake(config: &RelayConfig) -> Option<String> {
    // `as_sent` spells an origin as a browser sends it, and gives `None` if no browser could send it.
    if let Some(origin) = config.origins.iter().find(|origin| as_sent(origin).is_none()) {
        return Some(format!(
            "{origin:?} is not an origin: write one such as \"https://app.example\", in ASCII and without a path or \
             `*`; to allow all pages, leave `origins` out"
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

    if let Some(setting) = setting_with_token(config, is_placeholder) {
        return Some(format!("a token of {setting} {GUESSABLE}"));
    }
    if let Some(setting) = setting_with_token(config, |token| holds_several(token, TOKEN_BYTES_MIN)) {
        return Some(format!("a token of {setting} {SEVERAL}"));
    }
    if config.servers.iter().any(|token| token.len() < TOKEN_BYTES_MIN) {
        return Some("a token of `servers` opens every document: make one with `openssl rand -hex 32`".to_owned());
    }

    if let Some(api) = &config.api {
        if api.admins.iter().any(|token| token.len() < TOKEN_BYTES_MIN) {
            return Some(
                "a token of `admins` can delete every document: make one with `openssl rand -hex 32`".to_owned(),
            );
        }
        if api.body_bytes_max == 0 || api.idle_seconds == 0 {
            return Some("a limit must not be 0: raise `body_bytes_max` or `idle_seconds` of [api]".to_owned());
        }
    }

    // Exactly one of `key` and `secret` must be set.
    if config.signed_tokens.as_ref().is_some_and(|signed| signed.key.is_empty() == signed.secret.is_empty()) {
        return Some("[signed_tokens] needs either `key`, the path of a file, or `secret`".to_owned());
    }
    if let Some((name, _)) = config.documents.iter().find(|(_, access)| access.open && access.lists_tokens()) {
        return Some(format!(
            "{name:?} is open to everybody, so its tokens would guard nothing: remove them, or `open`"
        ));
    }
    if let Some(mistake) = wildcard_mistake(config) {
        return Some(mistake);
    }
    if let Some(why) = config.versions.as_ref().and_then(super::RelayVersions::mistake) {
        return Some(why.to_owned());
    }

    let webhook = config.webhook.as_ref()?;
    if webhook.secrets.iter().any(|secret| holds_several(secret, TOKEN_BYTES_MIN)) {
        return Some(format!("a secret of the webhook {SEVERAL}"));
    }
    webhook.keys().err().map(str::to_owned)
}

/// Names the first setting, document or peer that has such a token.
fn setting_with_token(config: &RelayConfig, is_such: fn(&str) -> bool) -> Option<String> {
    let admins = config.api.iter().map(|api| ("`admins`".to_owned(), &api.admins));
    let documents =
        config.documents.iter().flat_map(|(name, access)| [(name, &access.tokens), (name, &access.readers)]);
    let peers = config.peers.iter().map(|peer| (&peer.address, &peer.tokens));
    let named = documents.chain(peers).map(|(name, tokens)| (format!("{name:?}"), tokens));
    let mut all = admins.chain([("`servers`".to_owned(), &config.servers)]).chain(named);
    all.find(|(_, tokens)| tokens.iter().any(|token| is_such(token))).map(|(setting, _)| setting)
}

/// Describes a use of `*` in document names that can't work, or that leaves documents open which seem protected.
fn wildcard_mistake(config: &RelayConfig) -> Option<String> {
    if config.has_wildcards() && config.engine.is_some() {
        return Some("`wildcards` needs the names of documents, which [engine] does not carry".to_owned());
    }

    // Real wildcards must be enforceable.
    for (prefix, access) in config.prefixes() {
        if config.others == Some(true) {
            return Some(format!("with `others = true`, a client that names no document would get past \"{prefix}*\""));
        }
        if access.voters.is_some() || !access.lists_tokens() {
            return Some(format!("\"{prefix}*\" stands for many documents, so it needs tokens, and can't have voters"));
        }
    }

    // A literal `*` is a mistake if its table has tokens, and the unlisted documents that it seems to match are open.
    let seems_to_guard = |pattern: &&str| config.documents[*pattern].lists_tokens() && config.allows_others();
    let pattern = literal_patterns(config).find(seems_to_guard)?;
    Some(format!("everybody can edit documents that {pattern:?} seems to guard: {}", wildcard_advice(pattern)))
}

/// Lists the names in `documents` in which `*` is an ordinary character, and so may be mistaken for a wildcard. Lists
/// none if an explicit `wildcards = false` says that this is meant.
fn literal_patterns(config: &RelayConfig) -> impl Iterator<Item = &str> {
    let is_meant = config.wildcards == Some(false);

    // A final `*` is a real wildcard if `wildcards` is on. Every other `*` is literal.
    let is_literal = |name: &str| config.prefix_of(name).unwrap_or(name).contains('*');
    config.documents.keys().map(String::as_str).filter(move |name| !is_meant && is_literal(name))
}

/// Explains to the operator how to make `pattern` a wildcard, or how to confirm that it is a plain name.
fn wildcard_advice(pattern: &str) -> String {
    format!(
        "{pattern:?} names only one document; for all that begin alike, put `*` only at the end, set `wildcards = true` \
         and leave out `others = true`; if `*` is part of the name, set `wildcards = false`"
    )
}

/// Explains to the operator how to open a document whose table lists no tokens, or how to confirm that it is closed.
pub(crate) fn closed_table_advice(name: &str) -> String {
    format!(
        "{name:?} has no `tokens`, and admits no strangers: to open it to everybody, set `open = true` in its table; to \
         keep it closed, `tokens = []`"
    )
}

/// Lists warnings about settings that work, but may not be what was meant: documents that are closed only by
/// default, literal `*`, and short tokens.
pub(crate) fn warnings(config: &RelayConfig) -> Vec<String> {
    let mut warnings = config.source.warnings.clone();

    // A relay on a loopback address opens unlisted documents by default only until it is set up, for instance by a
    // configuration file. Warn if they are closed for that reason alone, and no rule admits clients to them.
    let has_rules_for_unlisted =
        config.signed_tokens.is_some() || config.hook.is_some() || config.prefixes().next().is_some();
    if config.others.is_none()
        && !config.allows_others()
        && config.address.ip().is_loopback()
        && !has_rules_for_unlisted
    {
        let advice = "to open them to everybody, set `others = true`; to keep them closed, `others = false`";
        warnings.push(format!("unlisted documents are closed, also to clients on this computer: {advice}"));
    }

    warnings.extend(literal_patterns(config).map(wildcard_advice));
    for (name, access) in &config.documents {
        let has_other_rules = config.signed_tokens.is_some()
            || config.hook.is_some()
            || config.prefixes().any(|(prefix, _)| name.starts_with(prefix));
        if !access.open && !access.lists_tokens() && !has_other_rules {
            warnings.push(closed_table_advice(name));
        }
        if access.tokens.iter().chain(access.readers.iter()).any(|token| token.len() < TOKEN_BYTES_MIN) {
            warnings
                .push(format!("a token of {name:?} is short enough to guess: make one with `openssl rand -hex 32`"));
        }
    }
    warnings
}

/// Fails if a setting for a key file names no file, and does not look like a file name either. The error names the
/// setting and not its value, as somebody may have put the secret itself there.
pub(crate) fn check_key_files(config: &RelayConfig) -> Result<(), RelayConfigError> {
    let signed = config.signed_tokens.as_ref();
    let tls = config.tls.as_ref();
    let engine = config.engine.as_ref();
    let signed = signed.filter(|signed| signed.secret.is_empty());
    let files = [
        ("signed_tokens.key", signed.map(|signed| &signed.key), "; the key itself belongs in `signed_tokens.secret`"),
        ("tls.certificate", tls.map(|tls| &tls.certificate), ""),
        ("tls.key", tls.map(|tls| &tls.key), ""),
        ("engine.credentials", engine.and_then(|engine| engine.credentials.as_ref()), ""),
        ("engine.certificate", engine.and_then(|engine| engine.certificate.as_ref()), ""),
        ("engine.key", engine.and_then(|engine| engine.key.as_ref()), ""),
    ];

    for (setting, path, advice) in files {
        let is_file_name =
            |path: &Path| path.extension().is_some_and(|end| KEY_FILES.iter().any(|known| end == *known));
        if let Some(Err(error)) = path.filter(|path| !is_file_name(path)).map(std::fs::metadata) {
            let why = format!("this setting must be the path of a file: {error}{advice}");
            return Err(RelayConfigError::File(setting.into(), std::io::Error::new(error.kind(), why)));
        }
    }
    Ok(())
}

/// Finds a document that needs a token in `old`, and is open in `new` because its table is gone. A reload refuses that,
/// as it is the sign of a file that was cut short.
pub(crate) fn unguarded<'c>(old: &'c RelayConfig, new: &RelayConfig) -> Option<&'c String> {
    if !new.allows_others() {
        return None;
    }

    // A wildcard protects documents that are not listed by name. That is lost even if its table stays.
    let is_unlisted = |name: &str| old.prefix_of(name).is_some() || !new.documents.contains_key(name);
    old.documents.iter().find(|(name, access)| !access.open && is_unlisted(name)).map(|(name, _)| name)
}

fn is_url(address: &str) -> bool {
    address.contains("://") && Route::from(address.to_owned()).address().is_ok()
}

fn is_host_and_port(address: &str) -> bool {
    address.parse().is_ok_and(|parsed: Authority| !parsed.host().is_empty() && parsed.port().is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_that_guards_nothing_is_refused_in_rust_as_in_a_text_unless_it_is_meant() {
        let token = "7c1e5a9d3b8f4026c7e1";
        let cases =
            [("", None, false), ("wildcards = false", Some(false), true), ("wildcards = true", Some(true), false)];
        for (line, wildcards, is_valid) in cases {
            let text = format!("others = true\n{line}\n[documents.'team/*']\ntokens = '{token}'");
            let parsed = RelayConfig::parse(&text).unwrap();
            let mut built = RelayConfig { others: Some(true), wildcards, ..RelayConfig::default() };
            built.documents.entry("team/*".to_owned()).or_default().tokens.push(token.to_owned());

            assert_eq!(built.check().is_ok(), is_valid, "{line:?}");
            assert_eq!(first_mistake(&built), first_mistake(&parsed));
            assert_eq!(warnings(&built), warnings(&parsed));
        }
    }
}
