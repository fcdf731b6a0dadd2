//! A reverse proxy for the market stall, which is built later and runs in a process of its own.

use std::error::Error;
use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::header::REFRESH;
use axum::http::{Method, Request, StatusCode, Uri};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{any, get};

pub(crate) const PATH: &str = "/scenes/";

const NOT_YET: &str = "The scenes are still being built, which takes a few minutes. This page reloads by itself.";

/// The address of the stall, as soon as it is known.
type Stall = Arc<OnceLock<String>>;

/// Takes the address of the stall from the first line of the standard input.
pub(crate) fn scenes() -> Router {
    let stall = Stall::default();
    let unknown = stall.clone();
    std::thread::spawn(move || std::io::stdin().lines().next()?.map(|line| unknown.set(line)).ok());
    Router::new()
        .route("/scenes", get(async || Redirect::to(PATH)))
        .route(PATH, any(answer))
        .route("/scenes/{*rest}", any(answer))
        .with_state(stall)
}

async fn answer(State(stall): State<Stall>, method: Method, uri: Uri) -> Response {
    let Some(address) = stall.get() else {
        return (StatusCode::SERVICE_UNAVAILABLE, [(REFRESH, "3")], NOT_YET).into_response();
    };
    let url = format!("{}/{}", address.trim_end_matches('/'), &uri.path()[PATH.len()..]);
    let forwarded = tokio::task::spawn_blocking(move || forward(method, &url)).await;
    let forwarded = forwarded.unwrap_or_else(|error| Err(error.into()));
    forwarded.unwrap_or_else(|error| (StatusCode::BAD_GATEWAY, format!("the stall: {error}")).into_response())
}

/// The stall's requests have neither a query nor a body.
fn forward(method: Method, url: &str) -> Result<Response, Box<dyn Error + Send + Sync>> {
    let agent = ureq::Agent::config_builder().proxy(None).max_redirects(0).http_status_as_error(false).build();
    let request = Request::builder().method(method).uri(url).body(())?;
    let (head, body) = agent.new_agent().run(request)?.into_parts();
    Ok(Response::from_parts(head, Body::from(body.into_with_config().read_to_vec()?)))
}
