//! One message of presence. `PROTOCOL.md` describes its bytes.
//!
//! Each run of a presence (`room.rs`) repeats its state with growing numbers.

use std::time::Duration;

use crdt_core::codec::Canonical as _;
use crdt_core::values::Element as _;
use crdt_core::{ReplicaId, Value};

use super::STATE_BYTES_MAX;

/// The longest silence that a sender may ask for. Pages in the background do.
const SILENT_MS_MAX: u64 = 150_000;

/// The longest message: what somebody shows, and around it who that is.
pub(crate) const BYTES_MAX: usize = STATE_BYTES_MAX + 256;

/// The bytes of a message that count fully against a rate limit.
const FULL_COST_BYTES: usize = 4_352;
/// Of the further bytes, one in so many counts. Even the largest state can then change every second.
const FURTHER_BYTES_PER_COST: usize = 32;
/// What a message costs beside its bytes: a relay writes it once for each link of the document.
const MESSAGE_COST: u64 = 64;

/// Returns what a message of so many bytes counts against the rate limit of a relay.
pub(crate) fn cost(bytes: usize) -> u64 {
    let further = bytes.saturating_sub(FULL_COST_BYTES);
    (bytes - further + further / FURTHER_BYTES_PER_COST) as u64 + MESSAGE_COST
}

pub(crate) struct Note {
    /// Drawn when the sender opened its presence.
    pub(crate) run: String,
    pub(crate) number: u64,
    pub(crate) replica: ReplicaId,
    pub(crate) state: Option<Value>,
    /// For how long the sender wants to be kept without a further message.
    pub(crate) silent: Duration,
    /// Whether it only answers a newcomer. A sender that sets this either way leaves the even numbers to relays.
    #[cfg_attr(not(feature = "relay"), allow(dead_code, reason = "only a relay routes by it"))]
    pub(crate) is_answer: Option<bool>,
}

impl Note {
    /// Encodes a message as a list of run, number and replica id. If there is a state, it follows, and then 0 and
    /// `is_answer`. The 0 says that this sender asks for no longer silence than the receiver's timeout.
    pub(crate) fn encode(run: &str, number: u64, replica: ReplicaId, state: Option<Value>, is_answer: bool) -> Vec<u8> {
        let replica = format!("{:032x}", u128::from_be_bytes(replica.to_bytes()));
        let shown = state.into_iter().flat_map(|state| [state, Value::Int(0), Value::Bool(is_answer)]);
        Value::List([run.into(), number.into(), replica.into()].into_iter().chain(shown).collect()).encode()
    }

    /// Encodes the message by which a relay lets a run pause its beats.
    pub(crate) fn pause(run: &str) -> Vec<u8> {
        Value::from(run).encode()
    }

    /// Decodes a message of presence. Returns `None` if it is too long, or is other gossip, such as that of the
    /// membership.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        if bytes.len() > BYTES_MAX {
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
            is_answer: items.next().and_then(bool::from_value),
        })
    }
}
