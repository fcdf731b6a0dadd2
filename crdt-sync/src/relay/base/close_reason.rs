//! Why the relay closes a connection: the code and the words of its last frame.

use std::fmt;

use tokio_tungstenite::tungstenite::protocol::CloseFrame;

use super::budget::Shortage;
use crate::drive::net::websocket::NOT_LET_IN;

/// Clients tell three kinds apart by the code: 4001 says that coming again changes nothing, 4002 that a new token is
/// needed, and all others that a later attempt may succeed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CloseReason {
    code: u16,
    /// One word for metrics.
    pub(crate) why: &'static str,
    pub(super) text: &'static str,
}

impl CloseReason {
    /// Whether the document exists is not told.
    pub(crate) const UNAUTHORIZED: Self =
        Self::new(NOT_LET_IN, "unauthorized", "this token does not open this document");
    pub(crate) const MILLISECONDS: Self =
        Self::new(NOT_LET_IN, "unauthorized", "`exp` and `nbf` of a token must be in seconds, not in milliseconds");
    pub(crate) const PATTERN: Self = Self::new(
        NOT_LET_IN,
        "unauthorized",
        "`*` in the claim `documents` is part of a name: to open more, sign `prefixes` or `all: true`",
    );
    /// Only a recheck tells this from [`UNAUTHORIZED`](Self::UNAUTHORIZED).
    pub(crate) const HOOK_NOT_FOUND: Self = Self::new(NOT_LET_IN, "unauthorized", "the access hook has answered 404");
    pub(crate) const DELETED: Self = Self::new(NOT_LET_IN, "deleted", crate::drive::core::refusal::DELETED);
    pub(crate) const EXPIRED: Self = Self::new(4002, "expired", "the token has expired: connect again with a new one");
    pub(crate) const RULES_CHANGED: Self =
        Self::new(4002, "rules_changed", "the relay has new rules for this document: connect again");
    pub(crate) const SHUTDOWN: Self = Self::new(1001, "shutdown", "the relay is shutting down");
    pub(crate) const NOT_OURS: Self = Self::new(1002, "not_ours", "the first frame must open a document");
    pub(crate) const SILENT: Self = Self::new(1008, "silent", "no document was opened in time");
    pub(crate) const STORE_FAILED: Self =
        Self::new(1011, "store_failed", "the store of this document failed: connect again");
    /// Not 4001, as the deletion may still fail. The next attempt tells.
    pub(crate) const DELETING: Self = Self::new(1013, "closed", "the document is being deleted");
    pub(crate) const ERASING: Self =
        Self::new(1013, "closed", "deleted data is being erased from the document: connect again");
    pub(crate) const MOVED: Self =
        Self::new(1013, "moved", "the document is in use elsewhere, or on its way to another relay: try again");
    pub(crate) const EARLY: Self = Self::new(1013, "early", "the token is not valid yet: try again later");
    pub(crate) const UNCHECKED: Self = Self::new(1013, "unchecked", "the token cannot be checked now: try again later");
    pub(crate) const FULL: Self =
        Self::new(1013, "full", "the relay has no room for this document now: try again later");
    pub(crate) const BUSY: Self =
        Self::new(1013, "busy", "the relay is short of memory, and this client reads too slowly: connect again");
    pub(crate) const MEMORY_SHORT: Self =
        Self::new(1013, "busy", "the relay has used up its memory (`memory_bytes`): try again later");
    pub(crate) const MEMORY_LIMIT: Self = Self::new(
        1013,
        "memory_limit",
        "the document is too large for the relay's memory: its operator has to raise `memory_bytes`",
    );
    pub(crate) const STORE_FULL: Self =
        Self::new(1013, "full", "the relay can store no more documents: its operator has to raise `documents_max`");
    pub(crate) const OWNER_UNREACHABLE: Self =
        Self::new(1013, "owner_unreachable", "this relay can't reach the one that runs the document: try again later");
    pub(crate) const INCOMPLETE: Self =
        Self::new(1013, "incomplete", "the relay has not got this document from its peers yet: try again later");
    pub(crate) const REPLACED: Self =
        Self::new(1013, "replaced", "one of the two relays was replaced, or has not heard of that yet");
    pub(crate) const CONNECTIONS: Self = Self::new(1013, "connections", "too many connections to the relay");
    pub(crate) const DOCUMENT_CONNECTIONS: Self =
        Self::new(1013, "document_connections", "too many connections to this document");
    pub(crate) const DOCUMENT_READERS: Self = Self::new(1013, "document_readers", "too many readers in this document");
    pub(crate) const ADDRESS_CONNECTIONS: Self =
        Self::new(1013, "address_connections", "too many connections from this address");
    pub(crate) const TOKEN_CONNECTIONS: Self =
        Self::new(1013, "token_connections", "too many connections with this token");
    pub(crate) const ADDRESS_DOCUMENTS: Self =
        Self::new(1013, "address_documents", "too many documents are open from this address");
    pub(crate) const TOKEN_DOCUMENTS: Self =
        Self::new(1013, "token_documents", "too many documents are open with this token");
    pub(crate) const ADDRESS_NEW_DOCUMENTS: Self =
        Self::new(1013, "address_new_documents", "too many new documents from this address: try again in a minute");
    pub(crate) const TOKEN_NEW_DOCUMENTS: Self =
        Self::new(1013, "token_new_documents", "too many new documents with this token: try again in a minute");

    const fn new(code: u16, why: &'static str, text: &'static str) -> Self {
        Self { code, why, text }
    }

    pub(crate) fn frame(self) -> CloseFrame {
        CloseFrame { code: self.code.into(), reason: self.text.into() }
    }
}

impl From<Shortage> for CloseReason {
    fn from(shortage: Shortage) -> Self {
        if shortage == Shortage::Busy { Self::MEMORY_SHORT } else { Self::MEMORY_LIMIT }
    }
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text)
    }
}
