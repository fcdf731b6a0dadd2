//! A request about one document: authorised, read to its end, and plain data from then on.
//!
//! It has to be plain data because it may be forwarded as JSON to the relay that owns the document.

use axum::body::Body;
use hyper::http::request::Parts;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::caller::Caller;
use super::condition::Condition;
use super::once::RequestKey;
use super::query::{self, Query};
use super::reply::Reply;
use super::routes::Call;
use super::versions::request::Wish;
use super::{body, document, patch};
use crate::primitives::ScopeId;
use crate::relay::auth::access::{Access, Pass};
use crate::relay::base::budget::Reservation;
use crate::relay::base::idempotency::Hash;

pub(super) const NAME_BYTES_MAX: usize = 1_024;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct DocumentRequest {
    id: [u8; 16],
    pub(super) name: Option<String>,
    /// The caller's token names only a prefix, so the caller has chosen the rest of the name.
    pub(super) by_prefix: bool,
    pub(super) session: Option<String>,
    pub(super) level: Option<String>,
    pub(super) age_ms: Option<u32>,
    pub(super) within_ms: u32,
    pub(super) action: Action,
    /// For a change of the versions, or a fork. A patch and a restore have their key in the action.
    #[serde(default)]
    pub(super) key: Option<RequestKey>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Action {
    Read {
        schema: Option<String>,
    },
    Patch {
        body: String,
        key: Option<Hash>,
        majority: bool,
    },
    Delete,
    Versions(Wish),
    /// The second half of a fork. The state is in base64.
    Adopt {
        state: String,
    },
    /// A patch or a deletion with a condition, or a patch that must be a commit.
    If(Condition, Box<Action>),
}

impl DocumentRequest {
    /// Creates a request that waits for no session and no level. `read_waits` adds those.
    pub(super) fn new(id: ScopeId, name: Option<String>, pass: &Pass, action: Action) -> Self {
        let id = id.to_bytes();
        let by_prefix = pass.by_prefix;
        Self { id, name, by_prefix, session: None, level: None, age_ms: None, within_ms: 0, action, key: None }
    }

    /// Takes the query parameters that say what the request waits for: the edits in a session token, a consistency
    /// level, a bound on the data's age, and the time limit for all of these.
    pub(super) fn read_waits(&mut self, query: &mut Query) -> Result<(), Reply> {
        self.session = query.text("session");
        self.level = query.text("level");
        self.age_ms = query.number("age_ms", 0..=u32::MAX)?;
        self.within_ms = query.number("within_ms", 0..=60_000)?.unwrap_or(5_000);
        Ok(())
    }

    pub(crate) fn document(&self) -> ScopeId {
        ScopeId::from_bytes(self.id)
    }
}

pub(super) fn hash(text: &str) -> Hash {
    digest(&SHA256, text.as_bytes()).as_ref().first_chunk().copied().unwrap_or_default()
}

/// Finds the document that a request names, by name or by id, and checks the caller's access to it. Returns a request
/// with a plain read as its action, for the handler to replace.
pub(super) async fn admit(
    call: &Call,
    caller: &Caller<'_>,
    query: &mut Query,
) -> Result<(DocumentRequest, Pass), Reply> {
    // A name that is awkward in a path may come as the parameter `name`, with `-` in its place.
    let called = match (call.param("name"), query.text("name")) {
        (called, None) => called.to_owned(),
        ("-", Some(called)) if !called.is_empty() => called,
        _ => return Err(Reply::bad("`name` must not be empty, and the path must have `-` in its place")),
    };
    if called.len() > NAME_BYTES_MAX {
        return Err(Reply::bad(format_args!("a name has at most {NAME_BYTES_MAX} bytes")));
    }

    let (id, name) = if query.is("by", "id")? {
        (query::id(&called).ok_or_else(|| Reply::bad("an id has 32 hexadecimal digits, in lower case"))?, None)
    } else {
        (ScopeId::named(&called), Some(called))
    };
    let pass = caller.for_document(id, name.as_deref()).await?;
    Ok((DocumentRequest::new(id, name, &pass, Action::Read { schema: None }), pass))
}

pub(super) async fn read(call: &Call, caller: &mut Caller<'_>, mut query: Query) -> Result<DocumentRequest, Reply> {
    let (mut request, pass) = admit(call, caller, &mut query).await?;
    request.read_waits(&mut query)?;
    let action = Action::Read { schema: query.text("schema") };
    query.end()?;
    caller.count(request.document(), &pass, false).await.map(|()| DocumentRequest { action, ..request })
}

pub(super) async fn delete(call: &Call, caller: &Caller<'_>, mut query: Query) -> Result<DocumentRequest, Reply> {
    let (request, _) = admit(call, caller, &mut query).await?;
    if !caller.is_admin() {
        return Err(Reply::problem(403, "forbidden", "only a token of `admins` may delete"));
    }
    query.end()?;
    let condition = Condition::parse(&call.head.headers)?;
    let action = if condition.is_empty() { Action::Delete } else { Action::If(condition, Box::new(Action::Delete)) };
    Ok(DocumentRequest { action, ..request })
}

/// Authorises a patch, and reads its parameters and its body. Also returns the memory that the body holds.
pub(super) async fn patch(
    call: &Call,
    caller: &mut Caller<'_>,
    mut query: Query,
    body: Body,
) -> Result<(DocumentRequest, Reservation), Reply> {
    let (mut request, pass) = admit(call, caller, &mut query).await?;
    request.read_waits(&mut query)?;
    if pass.access == Access::Read {
        return Err(Reply::problem(403, "forbidden", "this token may only read"));
    }

    let majority = query.is("ack", "majority")?;
    let key = key(&call.head, pass.user.as_deref())?;
    query.end()?;
    let condition = Condition::parse(&call.head.headers)?;
    caller.count(request.document(), &pass, true).await?;

    let (body, memory) = body::read(call, caller, body).await?;

    // Delay a caller that is over its rate limit.
    caller.afford(body.len()).await;

    // At a level with a quorum, a patch with a `test` must be a commit, even without a condition in the headers.
    let is_strong = document::level(request.level.as_deref(), request.age_ms)?.asks_quorum();
    let is_conditional = !condition.is_empty() || is_strong && patch::has_test(&body);
    let action = Action::Patch { body, key, majority };
    let action = if is_conditional { Action::If(condition, Box::new(action)) } else { action };
    Ok((DocumentRequest { action, ..request }, memory))
}

/// Hashes the request's `Idempotency-Key` together with the user, so that each user has keys of their own.
pub(super) fn key(head: &Parts, user: Option<&str>) -> Result<Option<Hash>, Reply> {
    let Some(key) = head.headers.get("idempotency-key") else { return Ok(None) };
    let key = key.to_str().ok().filter(|key| (1..=255).contains(&key.len()));
    let key = key.ok_or_else(|| Reply::bad("`Idempotency-Key` must have 1 to 255 ASCII characters"))?;
    Ok(Some(hash(&json!([user, key]).to_string())))
}
