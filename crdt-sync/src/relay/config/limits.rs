//! The tables `[limits.address]` and `[limits.token]`.

use serde::Deserialize;

/// Limits for each client. A connection counts towards both.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelayLimits {
    /// For all strangers at one address together, and for each user who has signed in. For IPv6, a /64 network counts as one
    /// address. Admins and `servers` have no such limits.
    pub address: ClientLimits,
    /// For all connections with one token together. All signed tokens of one user (`sub`) count as one token. Default:
    /// no limits.
    #[serde(deserialize_with = "deserialize_token_limits")]
    pub token: ClientLimits,
}

/// What a client may use. Connections and documents above these limits are refused. Above the limits on bytes and
/// edits, the relay reads from the client more slowly.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct ClientLimits {
    /// Connections at the same time.
    pub sockets_max: usize,
    /// Documents open at the same time.
    pub documents_max: usize,
    /// Documents that the client creates.
    pub new_documents_per_minute: u64,
    /// Bytes that the client sends.
    pub bytes_per_second: u64,
    /// Edits that the client sends. Edits made within 5 ms count as one.
    pub edits_per_second: u64,
}

impl ClientLimits {
    pub(crate) const NONE: Self = Self {
        sockets_max: usize::MAX,
        documents_max: usize::MAX,
        new_documents_per_minute: u64::MAX,
        bytes_per_second: u64::MAX,
        edits_per_second: u64::MAX,
    };
}

/// The default limits for one address.
impl Default for ClientLimits {
    fn default() -> Self {
        Self {
            sockets_max: 1_024,
            documents_max: 256,
            new_documents_per_minute: 600,
            bytes_per_second: 16 << 20,
            edits_per_second: 10_000,
        }
    }
}

impl Default for RelayLimits {
    fn default() -> Self {
        Self { address: ClientLimits::default(), token: ClientLimits::NONE }
    }
}

/// Deserializes `[limits.token]`. A setting that is left out means no limit, as many people may share one token.
fn deserialize_token_limits<'d, D: serde::Deserializer<'d>>(from: D) -> Result<ClientLimits, D::Error> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Written {
        sockets_max: Option<usize>,
        documents_max: Option<usize>,
        new_documents_per_minute: Option<u64>,
        bytes_per_second: Option<u64>,
        edits_per_second: Option<u64>,
    }

    let written = Written::deserialize(from)?;
    let none = ClientLimits::NONE;
    Ok(ClientLimits {
        sockets_max: written.sockets_max.unwrap_or(none.sockets_max),
        documents_max: written.documents_max.unwrap_or(none.documents_max),
        new_documents_per_minute: written.new_documents_per_minute.unwrap_or(none.new_documents_per_minute),
        bytes_per_second: written.bytes_per_second.unwrap_or(none.bytes_per_second),
        edits_per_second: written.edits_per_second.unwrap_or(none.edits_per_second),
    })
}

#[cfg(test)]
mod tests {
    use crate::relay::config::RelayConfig;

    #[test]
    fn what_is_not_said_of_a_token_has_no_limit() {
        let config = RelayConfig::parse("[limits.token]\nsockets_max = 5\n[limits.address]\nsockets_max = 6").unwrap();
        assert_eq!((config.limits.token.sockets_max, config.limits.address.sockets_max), (5, 6));
        assert_eq!((config.limits.token.documents_max, config.limits.address.documents_max), (usize::MAX, 256));
    }
}
