//! One message of presence. `PROTOCOL.md` describes its bytes.

use std::time::Duration;

use crdt_core::{Canonical as _, Element as _, ReplicaId, Value};

use super::STATE_BYTES_MAX;

/// The longest silence that a sender may ask for. Pages in the background do.
const SILENT_MS_MAX: u64 = 150_000;

pub(super) struct Note {
    /// Drawn when the sender opened its presence.
    pub(super) run: String,
    pub(super) number: u64,
    pub(super) replica: ReplicaId,
    pub(super) state: Option<Value>,
    pub(super) silent: Duration,
}

impl Note {
    pub(super) fn encode(run: &str, number: u64, replica: ReplicaId, state: Option<Value>) -> Vec<u8> {
        let replica = format!("{:032x}", u128::from_be_bytes(replica.to_bytes()));
        Value::List([run.into(), number.into(), replica.into()].into_iter().chain(state).collect()).encode()
    }

    /// Returns `None` for other gossip, such as that of the membership.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        if bytes.len() > 2 * STATE_BYTES_MAX {
            return None;
        }
        let Value::List(items) = Value::decode(bytes).ok()? else { return None };
        let mut items = items.into_iter();
        Some(Self {
            run: String::from_value(items.next()?)?,
            number: u64::from_value(items.next()?)?,
            replica: String::from_value(items.next()?)?.parse().ok()?,
            state: items.next(),
            silent: Duration::from_millis(items.next().and_then(u64::from_value).unwrap_or(0).min(SILENT_MS_MAX)),
        })
    }
}
