//! The settings for relays that share documents: the tables `[[peers]]`, and the lists of voters.

use std::collections::BTreeMap;
use std::path::PathBuf;

use crdt_core::ReplicaId;
use serde::Deserialize;
use serde::de::Error as _;

use super::{RelayConfig, Tokens};
use crate::primitives::{ScopeId, Voters};

/// The error for a list of voters that names only one relay.
pub(crate) const ONE_VOTER: &str = "a relay can't vote alone by a list: remove `voters`, or name two voters or more";

/// Another relay. Both name each other, with the same tokens; one of them may also name itself, so all relays can share one
/// file. All documents share one socket to it.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RelayPeer {
    /// Its address and port, such as `relay-2.internal:8787`, or its URL. Only `wss://` is encrypted.
    pub address: String,
    /// A PEM file with the authority that signed its certificate. Default: the authorities of the system.
    pub authority: Option<PathBuf>,
    /// Tokens that open every document, for relays only. This relay shows the first one to the peer, and lets in whoever
    /// shows any of them. So a token can be replaced without an interruption.
    pub tokens: Tokens,
}

/// Deserializes a list of relay ids, written as text, into a set of voters.
pub(super) fn deserialize_voters<'d, D: serde::Deserializer<'d>>(from: D) -> Result<Option<Voters>, D::Error> {
    let ids: Result<Vec<ReplicaId>, _> = Vec::<String>::deserialize(from)?.iter().map(|id| id.parse()).collect();
    let ids =
        ids.map_err(|_| D::Error::custom("`voters` has to list the ids of relays, as `crdt-relay --id` prints them"));
    Voters::new(ids?).map(Some).map_err(D::Error::custom)
}

impl RelayConfig {
    /// Returns true if no other relay has a store of its own with the same documents.
    pub(crate) fn is_lone(&self) -> bool {
        self.peers.is_empty() && self.engine.is_none()
    }

    /// Collects the voters of each document that has its own. The key `None` has the voters of all other documents.
    pub(crate) fn voters_by_document(&self) -> BTreeMap<Option<ScopeId>, Voters> {
        let of_one = self.documents.iter().map(|(name, document)| (Some(ScopeId::named(name)), &document.voters));
        let all = of_one.chain([(None, &self.voters)]);
        all.filter_map(|(document, voters)| Some((document, voters.clone()?))).collect()
    }
}
