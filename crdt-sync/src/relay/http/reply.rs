//! Answers in JSON. Errors are problem details (RFC 9457), with a `code` for programs.

use std::fmt::Display;

use axum::response::{IntoResponse, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use crdt_core::internal::Checked;
use hyper::{StatusCode, header};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::primitives::{EditError, LevelError, NodeError, OverQuota, StorageError};
use crate::relay::base::budget::{Budget, Reservation, Shortage, guarded};
use crate::relay::base::close_reason::CloseReason;

#[derive(Serialize, Deserialize)]
pub(crate) struct Reply {
    status: u16,
    body: String,
    /// The body is base64, as a reply passes between relays as JSON.
    #[serde(default)]
    is_bytes: bool,
    /// The `ETag`, with its quotes.
    #[serde(default)]
    tag: Option<String>,
    /// That of the body, until it is sent.
    #[serde(skip)]
    memory: Option<Reservation>,
    /// The cause, if the quota has refused a write.
    #[serde(skip)]
    over_quota: Option<Box<OverQuota>>,
}

impl Reply {
    pub(super) const DONE: Self =
        Self { status: 204, body: String::new(), is_bytes: false, tag: None, memory: None, over_quota: None };

    pub(super) fn ok(body: &Json) -> Self {
        Self::json(body.to_string())
    }

    pub(super) fn json(body: String) -> Self {
        Self { status: 200, body, ..Self::DONE }
    }

    pub(super) fn bytes(bytes: &[u8]) -> Self {
        Self { status: 200, body: STANDARD.encode(bytes), is_bytes: true, ..Self::DONE }
    }

    /// Adds a checksum to the bytes of a state. Any other reply stays as it is.
    pub(super) fn checked(self) -> Result<Self, Self> {
        if !self.is_bytes {
            return Ok(self);
        }
        let content = STANDARD.decode(self.body).map_err(Self::unavailable)?;
        Ok(Self { memory: self.memory, ..Self::bytes(&Checked { label: &[], content: &content }.encode()) })
    }

    pub(super) fn with_tag(self, tag: Option<String>) -> Self {
        Self { tag, ..self }
    }

    pub(super) fn charged_to(self, budget: &Budget) -> Self {
        Self { memory: Some(budget.charge(self.body.len())), ..self }
    }

    pub(super) fn tag(&self) -> Option<&str> {
        self.tag.as_deref()
    }

    /// Returns the details if this reply is a refusal by the document's quota.
    pub(super) fn over_quota(&self) -> Option<OverQuota> {
        self.over_quota.as_deref().copied()
    }

    pub(super) fn is_ok(&self) -> bool {
        self.status == 200
    }

    /// Returns true if this reply says that the document's store has failed, or that the document was closed under the
    /// request. A read may succeed if it is repeated then.
    pub(super) fn is_store_failure(&self) -> bool {
        let is_meant =
            |problem: Json| problem["code"] == CloseReason::STORE_FAILED.why || problem["code"] == "unavailable";
        self.status == 503 && serde_json::from_str(&self.body).is_ok_and(is_meant)
    }

    pub(super) fn not_modified(self) -> Self {
        Self { status: 304, body: String::new(), ..self }
    }

    /// The bytes, or the problem that came instead.
    pub(super) fn into_base64(self) -> Result<String, Self> {
        if self.is_bytes { Ok(self.body) } else { Err(self) }
    }

    pub(crate) fn problem(status: u16, code: &str, detail: impl Display) -> Self {
        let title = StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason());
        // It may quote the request.
        let detail: String = detail.to_string().chars().take(500).collect();
        Self {
            status,
            body: json!({ "status": status, "title": title, "code": code, "detail": detail }).to_string(),
            ..Self::DONE
        }
    }

    pub(super) fn bad(detail: impl Display) -> Self {
        Self::problem(400, "bad_request", detail)
    }

    /// Builds a provisional refusal for a document without voters. Only the cluster knows the reason, so the handler of
    /// the request finds this reply with [`is_no_voters`](Self::is_no_voters), and replaces it.
    pub(super) fn no_voters() -> Self {
        Self::bad(LevelError::NoVoters)
    }

    /// Returns true if this is the provisional refusal of [`no_voters`](Self::no_voters).
    pub(super) fn is_no_voters(&self) -> bool {
        self.body == Self::no_voters().body
    }

    pub(super) fn too_large(detail: impl Display) -> Self {
        Self::problem(413, "too_large", detail)
    }

    pub(super) fn unavailable(detail: impl Display) -> Self {
        Self::problem(503, "unavailable", detail)
    }
}

impl IntoResponse for Reply {
    fn into_response(self) -> Response {
        if self.is_bytes {
            return STANDARD
                .decode(self.body)
                .map(|bytes| guarded(bytes, self.memory))
                .map_err(Self::unavailable)
                .into_response();
        }

        let kind = if self.status < 400 { "application/json" } else { "application/problem+json" };
        let tag = self.tag.map(|tag| [(header::ETAG, tag)]);
        let advice = match self.status {
            204 => return StatusCode::NO_CONTENT.into_response(),
            304 => return (StatusCode::NOT_MODIFIED, tag, ()).into_response(),
            401 => Some([(header::WWW_AUTHENTICATE, "Bearer")]),
            408 | 413 => Some([(header::CONNECTION, "close")]),
            429 | 503 => Some([(header::RETRY_AFTER, "1")]),
            _ => None,
        };

        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        (status, [(header::CONTENT_TYPE, kind)], advice, tag, guarded(self.body, self.memory)).into_response()
    }
}

impl From<CloseReason> for Reply {
    fn from(refusal: CloseReason) -> Self {
        let status = match refusal {
            CloseReason::DELETED => 410,
            CloseReason::UNAUTHORIZED
            | CloseReason::EXPIRED
            | CloseReason::EARLY
            | CloseReason::MILLISECONDS
            | CloseReason::PATTERN => 401,
            _ if refusal.why.starts_with("address_") || refusal.why.starts_with("token_") => 429,
            _ => 503,
        };
        Self::problem(status, refusal.why, refusal)
    }
}

impl From<NodeError> for Reply {
    fn from(error: NodeError) -> Self {
        match error {
            NodeError::Refused(EditError::TooLarge) => Self::too_large(EditError::TooLarge),
            NodeError::Refused(EditError::NoOrder) => Self::no_voters(),
            NodeError::Refused(_) | NodeError::StoreStalled | NodeError::Closed => Self::unavailable(error),
            // It names files, which are no concern of clients.
            _ => {
                error!(%error, "a request failed");
                Self::problem(503, CloseReason::STORE_FAILED.why, "the store failed; the relay's log says why")
            }
        }
    }
}

impl From<Shortage> for Reply {
    fn from(shortage: Shortage) -> Self {
        match shortage {
            Shortage::Busy => {
                Self::problem(503, "busy", "others use the relay's memory (`memory_bytes`); nothing has changed")
            }
            Shortage::Limit => CloseReason::MEMORY_LIMIT.into(),
            Shortage::TooLarge { bytes, max } => Self::too_large(format_args!(
                "this may take {bytes} bytes of memory, and `requests_memory_bytes` is {max}: split it"
            )),
        }
    }
}

impl From<OverQuota> for Reply {
    fn from(over: OverQuota) -> Self {
        Self { over_quota: Some(Box::new(over)), ..Self::problem(413, "quota", over) }
    }
}

impl From<StorageError> for Reply {
    fn from(error: StorageError) -> Self {
        NodeError::from(error).into()
    }
}
