//! The settings that decide who may access a document: the tables `[documents.NAME]`, `[signed_tokens]` and `[hook]`.

use std::path::PathBuf;

use serde::Deserialize;

use super::cluster::deserialize_voters;
use super::{RelayConfig, Tokens};
use crate::primitives::Voters;

/// Who may access a document, beside those whom signed tokens or the hook admit. By default, nobody may.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct DocumentAccess {
    /// Tokens that permit reading and writing.
    pub tokens: Tokens,
    /// Tokens that permit reading only.
    pub readers: Tokens,
    /// Whether everybody who knows the name of the document may read and write. It excludes both lists.
    pub open: bool,
    /// The voters of this document, if they are others than those of all documents.
    #[serde(deserialize_with = "deserialize_voters")]
    pub voters: Option<Voters>,
}

/// How to verify signed tokens (JSON Web Tokens).
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct SignedTokens {
    /// The signature algorithm.
    pub algorithm: TokenAlgorithm,
    /// The file with the secret (for HS256), with public keys in PEM format, or with a JWK or JWK Set.
    #[serde(default)]
    pub key: PathBuf,
    /// In place of `key`: what that file would hold, for hosts that have only environment variables.
    #[serde(default)]
    pub secret: Tokens,
    /// Only tokens for this audience (`aud`) are valid. If it is not set, only tokens without an audience are.
    pub audience: Option<String>,
    /// If this is set, only tokens of this issuer (`iss`) are valid.
    pub issuer: Option<String>,
}

/// A signature algorithm for JSON Web Tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub enum TokenAlgorithm {
    /// HMAC with a shared secret of at least 32 bytes.
    HS256,
    /// An Ed25519 key.
    EdDSA,
    /// An ECDSA key on the curve P-256.
    ES256,
    /// An RSA key of at least 2048 bits.
    RS256,
}

/// An HTTP endpoint that the relay asks what a client may do.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayHook {
    /// The URL, which begins with `http://` or `https://`.
    pub url: String,
    /// A PEM file with the certificates of the authority that signed the server's certificate. Default: those of the
    /// system.
    pub authority: Option<PathBuf>,
    /// After how many seconds the relay asks about an open connection again. With 0, it asks only after a reload, or if an admin
    /// wants that. Default: 300.
    pub recheck_seconds: Option<u32>,
}

impl RelayConfig {
    /// Returns true if a `*` at the end of a name in `documents` is a wildcard.
    pub(super) fn has_wildcards(&self) -> bool {
        self.wildcards == Some(true)
    }

    /// Returns the part before the `*`, if `name` is a wildcard.
    pub(super) fn prefix_of<'n>(&self, name: &'n str) -> Option<&'n str> {
        if self.has_wildcards() { name.strip_suffix('*') } else { None }
    }

    /// Lists the tables of `documents` whose name is a wildcard, each with the prefix before its `*`.
    pub(crate) fn prefixes(&self) -> impl Iterator<Item = (&str, &DocumentAccess)> {
        self.documents.iter().filter_map(|(name, access)| Some((self.prefix_of(name)?, access)))
    }

    /// Returns true if any setting grants or restricts access to documents.
    pub(super) fn has_access_rules(&self) -> bool {
        let has_tokens = self.servers.is_set() || self.api.as_ref().is_some_and(|api| api.admins.is_set());
        has_tokens || !self.documents.is_empty() || self.signed_tokens.is_some() || self.hook.is_some()
    }

    /// Returns true if documents that are not listed are open to clients without a token.
    ///
    /// Without the setting `others`, only a relay on a loopback address that nobody has set up allows that: behind a
    /// proxy on this computer, any client may look local.
    pub(crate) fn allows_others(&self) -> bool {
        let is_set_up = self.source.has_file || self.postgres.is_some() || self.has_access_rules();
        self.others.unwrap_or(self.address.ip().is_loopback() && !is_set_up)
    }
}
