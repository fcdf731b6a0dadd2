//! The team workspace of `examples/web/workspace` over HTTP.

use std::path::Path;
use std::{fs, io};

use axum::Router;
use axum::body::Bytes;
use axum::response::Redirect;
use axum::routing::get;
use crdt_sync::relay::{Audience, RelayApi, RelayConfig, RelayVersions};

use super::site::{JSON, route};

/// How the names of its documents begin. A browser may still have to send those of an earlier data folder.
const PREFIX: &str = "workspace/";

const SCENES: &str = "/scenes/";

/// Opens these documents to whoever knows the name of the workspace, which is the token, and keeps their history.
pub fn admit(relay: &mut RelayConfig, name: &str) {
    relay.wildcards = true;
    relay.documents.entry(format!("{PREFIX}*")).or_default().tokens.push(name.to_owned());
    // As in the workspace's `relay.toml`.
    let mut versions = RelayVersions::default();
    (versions.pause_seconds, versions.days_max, versions.erase) = (10, Some(30.0), Audience::Writers);
    (relay.api, relay.versions) = (Some(RelayApi::default()), Some(versions));
}

/// What Vite has built into a folder, read once, and the scenes below it.
pub fn site(folder: &Path, relay: &str, name: &str, scenes: Router) -> io::Result<Router> {
    // The editor sets styles on its elements.
    let policy = format!(
        "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self' 'unsafe-inline'; \
         img-src 'self' data:; font-src 'self'; connect-src 'self' ws://{relay} http://{relay}; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'"
    );
    let failed = |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", folder.display()));
    let mut files = vec![("/".to_owned(), folder.join("index.html")), ("/sw.js".to_owned(), folder.join("sw.js"))];
    for entry in fs::read_dir(folder.join("assets")).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        files.push((format!("/assets/{}", entry.file_name().display()), entry.path()));
    }
    let mut site = Router::new().nest(SCENES, scenes).route("/scenes", get(async || Redirect::to(SCENES)));
    for (path, file) in files {
        let bytes = Bytes::from(fs::read(&file).map_err(failed)?);
        site = route(site, &path, kind_of(&file), &policy, move || bytes.clone());
    }
    let settings = serde_json::json!({
        "relay": format!("ws://{relay}"),
        "workspace": format!("{PREFIX}{name}"),
        "token": name,
        "scenes": SCENES,
    });
    Ok(route(site, "/settings.json", JSON, &policy, move || settings.to_string()))
}

fn kind_of(file: &Path) -> &'static str {
    match file.extension().and_then(|extension| extension.to_str()) {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        _ => "application/octet-stream",
    }
}
