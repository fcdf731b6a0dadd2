//! Rules that say once which data needs which consistency (feature `policy`).
//!
//! A [`Policy`] says how to read and write, what to do without a majority, and what to give up under load. [`Policies`]
//! choose one for each call, and count whether it was met. A call only names its data:
//!
//! ```
//! use std::time::Duration;
//! use crdt_core::OrSet;
//! use crdt_sync::drive::Node;
//! use crdt_sync::drive::policy::{Policies, Policy, on};
//! use crdt_sync::{Config, Level, MemoryStorage, ScopeId, Voters};
//!
//! let mut config = Config::new(ScopeId::named("site"));
//! # let servers = [1, 2, 3].map(crdt_core::ReplicaId::from_u128);
//! config.voters = Some(Voters::new(servers)?);
//! let node = Node::<OrSet<String>>::open(MemoryStorage::new(), config)?;
//! let policies = Policies::builder()
//!     .rule(on("accounts"), Policy::pc_ec())
//!     .rule(on("likes").reads(), Policy::new(Level::bounded(Duration::from_secs(5))).or(Level::eventual()))
//!     .otherwise(Policy::new(Level::session()))
//!     .build(&node)?;
//!
//! // No voter is linked. The read falls back, and both the answer and the report say so.
//! let mut session = node.session()?;
//! let likes = session.with(policies.of("likes")).read(Duration::from_millis(20), |likes| likes.len()).wait()?;
//! assert_eq!((likes.achieved.age, policies.report()[1].weaker), (None, 1));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//! [`Rules::parse`] reads the same from a file. Names of data and of users are your own labels: nobody checks what a closure
//! touches. Declare data as [`Red`](crdt_core::types::Red) if only commits may write it.
//!
//! With the feature `metrics`, calls count in `crdt_sync_policy_calls` (labels `rule`, and `outcome`: met, late, weaker,
//! failed) and in the histogram `crdt_sync_policy_seconds` (label `rule`). With `tracing`, a rule warns when it starts to
//! miss its [`Sla`].

mod adapt;
mod calls;
mod definition;
mod error;
mod file;
mod pattern;
mod policies;
mod rules;
mod sla;

pub use adapt::Adapt;
pub use calls::{Governed, PolicyWriteError, Written};
pub use definition::{CutOff, Policy, Write};
pub use error::{Flaw, PolicyError};
pub use pattern::{Pattern, on};
pub use policies::{Choice, Policies};
pub use rules::Rules;
pub use sla::{Report, Sla};
