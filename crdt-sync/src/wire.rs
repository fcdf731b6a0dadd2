//! What replicas say to each other, and its bytes. `PROTOCOL.md` specifies them.

mod announcement;
#[cfg(feature = "drive")]
mod entry;
pub(crate) mod frame;
mod frontier;
#[cfg(feature = "drive")]
pub(crate) mod group;
mod message;
pub(crate) mod parcel;
pub(crate) mod prefix;
pub(crate) mod record;
mod rights;
mod slot;
mod stats;
mod transfer;

pub use announcement::Announcement;
#[cfg(feature = "drive")]
pub(crate) use entry::Entry;
pub use frame::{DeltaCodec, FrameReader, FrameWriter, has_check, with_check};
pub(crate) use frontier::join_frontiers;
pub(crate) use frontier::{join_into, last_dots};
#[cfg(feature = "drive")]
pub use group::GroupMessage;
pub use message::{Answer, Ask, CancelReason, Cell, Finish, Hello, Message, Refuse, RepairId, SummaryOf, Verdict};
pub use parcel::ParcelError;
pub use record::{Extension, Payload, Record};
pub use rights::AskRights;
pub(crate) use slot::VOTES;
pub use slot::{Fate, Promise, Reply, SlotMessage};
pub use stats::{Stats, Tier, Traffic, Violations};
pub use transfer::TransferMessage;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

/// Passes the replica of each run of a set to `take`, so some more than once.
#[inline]
fn each_writer(dots: &DotSet, take: &mut dyn FnMut(ReplicaId)) {
    dots.runs().for_each(|(id, ..)| take(id));
}
