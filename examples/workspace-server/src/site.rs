//! The files of the workspace over HTTP.

use std::net::SocketAddr;
use std::path::Path;
use std::{fs, io};

use axum::Router;
use axum::body::Bytes;
use axum::http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::routing::get;

use crate::{PREFIX, scenes};

/// Reads what Vite has built into a folder, once.
pub(crate) fn site(folder: &Path, relay: SocketAddr, name: &str) -> io::Result<Router> {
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
    let route = |site: Router, path: &str, kind: &str, body: Bytes| {
        let headers = [
            (CONTENT_TYPE, kind.to_owned()),
            (CONTENT_SECURITY_POLICY, policy.clone()),
            (X_CONTENT_TYPE_OPTIONS, "nosniff".to_owned()),
            // The next start may have built another page.
            (CACHE_CONTROL, "no-cache".to_owned()),
        ];
        site.route(path, get(move || std::future::ready((headers.clone(), body.clone()))))
    };
    let mut site = Router::new();
    for (path, file) in files {
        site = route(site, &path, kind_of(&file), fs::read(&file).map_err(failed)?.into());
    }
    let settings = serde_json::json!({
        "relay": format!("ws://{relay}"),
        "workspace": format!("{PREFIX}{name}"),
        "token": name,
        "scenes": scenes::PATH,
    });
    Ok(route(site, "/settings.json", "application/json", settings.to_string().into()))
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
