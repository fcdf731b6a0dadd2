//! The page over HTTP: a handful of files, where the relays are, and switches.

use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use axum::Router;
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::routing::get;
use crdt_core::ReplicaId;

use super::bank::Bank;
use super::pair::Pair;
use super::policies::policies;
use super::switches::switches;

/// What the page consists of, and what each part is.
const FILES: [(&str, &str, &str); 4] = [
    ("/", "index.html", "text/html; charset=utf-8"),
    ("/style.css", "style.css", "text/css; charset=utf-8"),
    ("/page.js", "page.js", "text/javascript; charset=utf-8"),
    ("/icon.svg", "icon.svg", "image/svg+xml"),
];

const JSON: &str = "application/json";

/// The files of a folder, read once.
///
/// The policy lets the page run its own script and compile wasm, talk to this server and to the relays, and nothing else:
/// whatever somebody writes into the shared data can't make it load a thing.
pub fn site(
    folder: &Path,
    relay: &str,
    document: &str,
    voters: &[ReplicaId],
    pair: &Pair,
    bank: Arc<Bank>,
) -> io::Result<Router> {
    let [a, b] = pair.addresses.map(|address| format!("ws://{address}"));
    let voter = format!("ws://{}", bank.address);
    let policy = format!(
        "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self'; \
         connect-src 'self' ws://{relay} {a} {b} {voter}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    let ids = |ids: &[ReplicaId]| ids.iter().copied().map(id_text).collect::<Vec<_>>();
    let settings = serde_json::json!({
        "relay": format!("ws://{relay}"),
        "document": document,
        "voters": ids(voters),
        "pair": { "relays": [a, b], "document": pair.document, "voters": ids(pair.voters.ids()) },
        "bank": { "relay": voter, "document": bank.document, "voters": ids(&bank.voters) },
    });
    let settings = settings.to_string();
    let mut site = switches(pair.cable.clone(), bank).merge(policies());
    for (path, file, kind) in FILES {
        let file = folder.join(file);
        let text = fs::read_to_string(&file)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", file.display())))?;
        site = route(site, path, kind, &policy, text);
    }
    Ok(route(site, "/settings.json", JSON, &policy, settings))
}

/// The id as pages spell it.
fn id_text(id: ReplicaId) -> String {
    format!("{:032x}", u128::from_be_bytes(id.to_bytes()))
}

fn route(site: Router, path: &str, kind: &'static str, policy: &str, body: String) -> Router {
    let headers = [
        (CONTENT_TYPE, kind.to_owned()),
        (CONTENT_SECURITY_POLICY, policy.to_owned()),
        (X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
        // The next start may have built another page.
        (CACHE_CONTROL, "no-cache".to_owned()),
    ];
    site.route(path, get(move || std::future::ready((headers.clone(), body.clone()))))
}
