//! The HTTP API and the status page, on the relay's own port. `http/openapi.json` specifies it.
//!
//! ```text
//! connection.rs ─► routes.rs ─► caller.rs ─► request.rs ─► document.rs ─► read.rs, patch.rs, commit.rs
//!                     │         who may      reads it      carries it out
//!                     ├────► versions/request.rs ─► document.rs ─► versions.rs
//!                     └────► list.rs, backup.rs, status.rs
//! ```

mod backup;
mod body;
mod caller;
mod commit;
mod condition;
mod connection;
mod document;
mod edit;
mod forward;
mod head;
mod list;
mod once;
mod patch;
mod query;
mod read;
mod reply;
mod request;
mod results;
mod retry;
mod routes;
mod schema;
mod status;
pub(crate) mod stream;
mod versions;

use std::net::IpAddr;
use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse as _, Response};
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::service::Service as _;
use hyper::{Method, Request, StatusCode};
use hyper_util::service::TowerToHyperService;
use tokio::sync::{Semaphore, watch};

use self::reply::Reply;
use self::routes::Source;
use crate::drive::net::websocket::origin::as_sent;
use crate::relay::auth::clients::{Clients, ConnectionPermit};
use crate::relay::auth::settings::CurrentSettings;
use crate::relay::base::blocking::Blocking;
use crate::relay::cluster::Cluster;
use crate::relay::documents::Documents;

pub(crate) struct Api {
    documents: Arc<Documents>,
    cluster: Arc<Cluster>,
    clients: Arc<Clients>,
    settings: CurrentSettings,
    closing: watch::Receiver<bool>,
    router: TowerToHyperService<Router>,
    history: status::History,
    listing: Blocking,
    /// One backup at a time, as each takes room on the disk.
    backups: Arc<Semaphore>,
}

impl Api {
    pub(crate) fn new(
        cluster: &Arc<Cluster>,
        clients: &Arc<Clients>,
        settings: CurrentSettings,
        closing: watch::Receiver<bool>,
    ) -> Arc<Self> {
        Arc::new(Self {
            documents: Arc::clone(&cluster.documents),
            cluster: Arc::clone(cluster),
            clients: Arc::clone(clients),
            settings,
            closing,
            router: TowerToHyperService::new(routes::router()),
            history: status::History::default(),
            listing: Blocking::new(2),
            backups: Arc::new(Semaphore::new(1)),
        })
    }
}

/// The security headers of every response. The status page runs only its own script, which cannot turn text into
/// markup.
const OF_ALL: [(&str, &str); 3] = [
    ("cache-control", "no-store"),
    ("x-content-type-options", "nosniff"),
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; form-action 'none'; base-uri 'none'; \
         frame-ancestors 'none'; require-trusted-types-for 'script'",
    ),
];

impl Api {
    /// Answers one HTTP request. It refuses a browser origin that is not allowed, routes all others, and adds the CORS
    /// and security headers. `permit` is the connection's place among the relay's limits.
    async fn respond(
        self: &Arc<Self>,
        request: Request<Incoming>,
        permit: &Arc<ConnectionPermit>,
        peer: IpAddr,
    ) -> Response {
        let settings = self.settings.borrow().clone();
        let origin = request.headers().get(header::ORIGIN).cloned();
        let mut response = if origin.as_ref().is_none_or(|origin| is_allowed(origin, &settings.config.origins)) {
            let source = Source { api: Arc::clone(self), settings, permit: Arc::clone(permit), peer };
            let cors = origin.map(|origin| {
                let exposed = HeaderValue::from_static("etag, retry-after");
                [(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin), (header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed)]
            });
            (cors, self.route(request, source).await).into_response()
        } else {
            Reply::problem(403, "origin", "pages of this origin may not connect").into_response()
        };

        // A connection that is over a limit gets this one answer, and is then closed.
        if permit.refused.is_some() {
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        }

        metrics::counter!("crdt_relay_requests", "status" => response.status().as_str().to_owned()).increment(1);
        (OF_ALL, response).into_response()
    }

    /// Passes a request to the router, whose handlers find `source` among its extensions.
    ///
    /// No route takes `OPTIONS`, so a CORS preflight comes back as a 405 that lists the path's methods. That list
    /// answers the preflight. Any other 405 becomes a problem reply like all errors.
    async fn route(&self, mut request: Request<Incoming>, source: Source) -> Response {
        // Many hosts can probe only the port of the clients, so this needs no `[api]`. It tells strangers nothing.
        if request.uri().path() == "/healthz" && matches!(*request.method(), Method::GET | Method::HEAD) {
            return "healthy\n".into_response();
        }
        if source.settings.config.api.is_none() {
            return routes::no_api().into_response();
        }

        let is_preflight = request.method() == Method::OPTIONS;
        request.extensions_mut().insert(source);
        let Ok(mut response) = self.router.call(request).await;
        // The router adds `Allow` and `Content-Length` to answers that must not have them. The list of methods is kept
        // for the 405 below.
        let allow = response.headers_mut().remove(header::ALLOW);
        if matches!(response.status(), StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
            response.headers_mut().remove(header::CONTENT_LENGTH);
        }

        if response.status() != StatusCode::METHOD_NOT_ALLOWED {
            return response;
        }

        let methods = allow.as_ref().and_then(|all| all.to_str().ok()).unwrap_or_default().replace(',', ", ");
        if is_preflight {
            let allowed = [
                (header::ACCESS_CONTROL_ALLOW_METHODS, methods.as_str()),
                (
                    header::ACCESS_CONTROL_ALLOW_HEADERS,
                    "authorization, content-type, idempotency-key, if-match, if-none-match",
                ),
                (header::ACCESS_CONTROL_MAX_AGE, "600"),
            ];
            return (StatusCode::NO_CONTENT, allowed).into_response();
        }

        let refusal = Reply::problem(405, "method", format_args!("this path takes {methods}"));
        ([(header::ALLOW, methods)], refusal).into_response()
    }
}

fn is_allowed(origin: &HeaderValue, origins: &[String]) -> bool {
    let origin = origin.to_str().ok().and_then(as_sent);
    origins.is_empty() || origins.iter().any(|ours| as_sent(ours) == origin)
}
