//! The paths and methods of the API.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{FromRequestParts, RawPathParams};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodRouter, any, get, post};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode, Uri, header};

use super::caller::Caller;
use super::condition::{self, Condition};
use super::document::Outcome;
use super::query::Query;
use super::reply::Reply;
use super::versions::request as versions;
use super::{Api, request};
use crate::relay::auth::clients::{ConnectionPermit, Selection};
use crate::relay::auth::settings::Settings;

pub(super) fn router() -> Router {
    let all = get(versions::list).post(versions::save).delete(versions::delete_all);
    Router::new()
        .route("/admin", file("text/html; charset=utf-8", include_str!("page/admin.html")))
        .route("/admin.css", file("text/css; charset=utf-8", include_str!("page/admin.css")))
        .route("/admin.js", file("text/javascript; charset=utf-8", include_str!("page/admin.js")))
        .route("/v1/openapi.json", file("application/json", include_str!("openapi.json")))
        .route("/v1/backup", any(backup))
        .route("/v1/status", get(status))
        .route("/v1/access/refresh", post(refresh))
        .route("/v1/documents", get(list))
        .route("/v1/documents/{name}", get(read).patch(patch).delete(delete))
        .route("/v1/documents/{name}/versions", all)
        .route("/v1/documents/{name}/versions/erase", post(versions::erase))
        .route("/v1/documents/{name}/versions/{version}", get(versions::view).delete(versions::delete))
        .route("/v1/documents/{name}/versions/{version}/diff", get(versions::diff))
        .route("/v1/documents/{name}/versions/{version}/restore", post(versions::restore))
        .route("/v1/documents/{name}/versions/{version}/fork", post(versions::fork))
        .fallback(no_route)
}

/// Where a request comes from. The router finds it among the request's extensions.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) api: Arc<Api>,
    pub(super) settings: Arc<Settings>,
    pub(super) permit: Arc<ConnectionPermit>,
    pub(super) peer: IpAddr,
}

/// What each handler knows of its request.
pub(super) struct Call {
    source: Source,
    pub(super) head: Parts,
    params: RawPathParams,
}

impl<S: Send + Sync> FromRequestParts<S> for Call {
    type Rejection = Reply;

    async fn from_request_parts(head: &mut Parts, state: &S) -> Result<Self, Reply> {
        let params = RawPathParams::from_request_parts(head, state).await;
        let params = params.map_err(|_| Reply::bad("the name is not UTF-8"))?;
        if !head.method.is_safe() {
            // Of all writes, only those of a document itself are about something with a tag.
            let is_document = head.uri.path().strip_prefix("/v1/documents/").is_some_and(|rest| !rest.contains('/'));
            condition::refuse_unsupported(&head.headers, is_document)?;
        }
        let source = head.extensions.remove().ok_or_else(no_api)?;
        Ok(Self { source, head: head.clone(), params })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Query {
    type Rejection = Reply;

    async fn from_request_parts(head: &mut Parts, _: &S) -> Result<Self, Reply> {
        Self::parse(head.uri.query().unwrap_or_default())
    }
}

impl Call {
    pub(super) fn api(&self) -> &Api {
        &self.source.api
    }

    pub(super) fn caller(&self) -> Result<Caller<'_>, Reply> {
        let Source { api, settings, permit, peer } = &self.source;
        Caller::new(api, settings, settings.config.api.as_ref().ok_or_else(no_api)?, permit, *peer, &self.head.headers)
    }

    /// A part of the path, decoded.
    pub(super) fn param(&self, name: &str) -> &str {
        self.params.iter().find(|(key, _)| *key == name).map_or("", |(_, value)| value)
    }
}

pub(super) fn no_api() -> Reply {
    Reply::problem(404, "no_api", "this relay serves only WebSockets; the table [api] switches HTTP on")
}

async fn no_route(uri: Uri) -> Reply {
    match uri.path().strip_prefix("/v1/documents/") {
        None | Some("") => Reply::problem(404, "no_route", "there is no such path; see /v1/openapi.json"),
        Some(_) => Reply::bad("write a slash in a name as %2F, or give the name as `/v1/documents/-?name=NAME`"),
    }
}

/// It has no data, and needs no token.
fn file(kind: &'static str, text: &'static str) -> MethodRouter {
    get(([(header::CONTENT_TYPE, kind)], text))
}

/// The router would write a whole backup to answer `HEAD`.
async fn backup(call: Call, query: Query) -> Result<Response, Reply> {
    if call.head.method != Method::GET {
        return Ok((StatusCode::METHOD_NOT_ALLOWED, [(header::ALLOW, "GET")]).into_response());
    }
    query.end().and_then(|()| call.caller())?.as_admin().await?;
    call.api().send_backup(&call.source.settings.config).await
}

async fn status(call: Call, query: Query) -> Outcome {
    query.end().and_then(|()| call.caller())?.as_admin().await?;
    Ok(call.api().report_status().await)
}

async fn refresh(call: Call, mut query: Query) -> Outcome {
    // An empty text is a variable that was not set. It would select nobody, and the admin would not notice.
    let mut name = |parameter| query.take(parameter, "a name", |text| (!text.is_empty()).then(|| text.to_owned()));
    let selection = Selection { user: name("user")?, document: name("document")? };
    query.end().and_then(|()| call.caller())?.as_admin().await?;
    Ok(call.api().refresh_access(selection).await)
}

async fn list(call: Call, query: Query) -> Outcome {
    call.api().list(&call.caller()?, query).await
}

/// Handles `GET` of a document. Its condition is checked here, against the tag of the reply.
async fn read(call: Call, query: Query) -> Outcome {
    let mut caller = call.caller()?;
    let request = request::read(&call, &mut caller, query).await?;
    let condition = Condition::parse(&call.head.headers)?;
    Ok(condition.check_read(call.api().handle_document_request(request).await))
}

/// Handles `PATCH` of a document. The caller's share of its limits and the body's memory are held until the reply.
async fn patch(call: Call, query: Query, body: Body) -> Outcome {
    let mut caller = call.caller()?;
    let (request, _memory) = request::patch(&call, &mut caller, query, body).await?;
    Ok(call.api().handle_document_request(request).await)
}

/// Handles `DELETE` of a document.
async fn delete(call: Call, query: Query) -> Outcome {
    let caller = call.caller()?;
    let request = request::delete(&call, &caller, query).await?;
    Ok(call.api().handle_document_request(request).await)
}
