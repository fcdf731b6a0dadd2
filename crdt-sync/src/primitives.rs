//! The plain types that all other modules share: ids, time, configuration, errors, events and levels.

mod ballot;
mod call;
mod config;
mod error;
mod event;
#[cfg(any(test, feature = "sim"))]
mod fault;
pub(crate) mod few;
mod id;
mod level;
mod open;
mod own;
pub(crate) mod schedule;
mod size;
mod time;
mod token;
mod voters;

#[cfg_attr(not(feature = "messages"), allow(unreachable_pub, reason = "`internal::messages` exports it"))]
pub use ballot::Ballot;
pub(crate) use ballot::{DECIDES, group_of, is_group, store_group};
pub use call::{Ack, Call, Outcome, Receipt};
pub use config::{Applicant, Authorise, Config, Durability, Limits, Mode, Plan, Timing};
pub use error::storage::{StorageError, StorageFault};
pub use error::{EditError, FrameError, OpenError};
#[cfg(feature = "drive")]
pub use error::{node::ErrorKind, node::NodeError, sequencer::SequencerError};
pub use event::{Event, RepairTier, Ticket};
#[cfg(any(test, feature = "sim"))]
pub use fault::{Fault, Faults};
pub use id::{LinkKind, PeerId, Role, ScopeId};
pub use level::{Achieved, Guarantees, Level, LevelError};
pub use open::{Open, Opening, RefuseReason};
pub use own::Own;
pub use size::{OverQuota, Transfer};
pub use time::{Now, Steady, Wall};
pub use token::{Token, TokenError};
pub use voters::{SealError, Voters, VotersError};
