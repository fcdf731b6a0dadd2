//! What a webhook says. It is stored as the body that is posted.

use std::time::SystemTime;

use crdt_core::clocks::DotSet;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::primitives::{ScopeId, Token};

pub(crate) struct WebhookPayload {
    kind: &'static str,
    data: Value,
}

impl WebhookPayload {
    /// There is no session token if the frontier is unknown, or too wide for one.
    pub(crate) fn changed(document: ScopeId, name: Option<String>, frontier: &DotSet) -> Self {
        let token = Token::of(document, frontier, &DotSet::new());
        let session = (!frontier.is_empty() && token.encode().len() <= Token::BYTES_MAX).then(|| token.to_string());
        Self { kind: "document.changed", data: json!({ "id": document.to_string(), "name": name, "session": session }) }
    }

    pub(crate) fn deleted(document: ScopeId, name: Option<String>) -> Self {
        Self { kind: "document.deleted", data: json!({ "id": document.to_string(), "name": name }) }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        json!({ "type": self.kind, "timestamp": timestamp(SystemTime::now()), "data": self.data }).to_string().into()
    }
}

pub(crate) fn timestamp(time: SystemTime) -> String {
    OffsetDateTime::from(time).format(&Rfc3339).unwrap_or_default()
}
