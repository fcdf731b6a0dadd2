//! One order of commits from a server that you already run, instead of from voters.
//!
//! ```text
//!   commit ──► a record, and the edits that it is based on ──► append, if the head has not moved
//!                                                                 │ it has moved, or the answer is lost
//!   committed, or run again ◄── whose record has the slot? ◄── read
//! ```
//! Open each node of the scope with [`Node::open_with_sequencer`]. Commits, linearizable reads, leases and
//! [transactions](super::across) then need no voters and no majority: one node and the sequencer are enough.
//!
//! The features `sequencer-etcd` and `sequencer-postgres` bring two sequencers. `docs/operation/sequencers.md` says when to choose which.
//!
//! **Source.** Balakrishnan et al., *Tango: Distributed Data Structures over a Shared Log* (SOSP 2013), also keeps the data at
//! the clients and only the order in a log.

#[cfg(feature = "sequencer-etcd")]
mod etcd;
#[cfg(feature = "sequencer-postgres")]
mod postgres;
mod worker;

use std::sync::Arc;
use std::time::Duration;

pub use crate::primitives::SequencerError;
#[cfg(feature = "sequencer-etcd")]
pub use etcd::Etcd;
#[cfg(feature = "sequencer-postgres")]
pub use postgres::Postgres;

use crate::drive::core::Data;
use crate::drive::node::Node;
use crate::persistence::Storage;
use crate::primitives::{Config, NodeError, ScopeId};

/// A log for each scope, with compare-and-append.
///
/// A log has a *head*, which is 0 at first. Each entry moves the head up, and is stored under the new head. With the default
/// limits an entry has less than 1 MiB.
///
/// All methods must be linearizable, and no entry that was confirmed or shown may get lost. A node calls them from one thread of
/// its own. They block for at most `within`. After an error the node calls again, so connect again then.
pub trait Sequencer: Send + 'static {
    /// If the head is `at`, stores the entry and moves the head to `to`, in one step. Says whether it did.
    ///
    /// # Errors
    /// If there is no answer. The entry may be stored all the same, even later.
    fn append(
        &mut self,
        scope: ScopeId,
        at: u64,
        to: u64,
        entry: &[u8],
        within: Duration,
    ) -> Result<bool, SequencerError>;

    /// Reads the head, and the first `count` entries under `from` or higher numbers, in one step. `count` is at least 1.
    ///
    /// # Errors
    /// If there is no answer.
    fn read(&mut self, scope: ScopeId, from: u64, count: u32, within: Duration) -> Result<Page, SequencerError>;

    /// Deletes the entries under numbers below this one. The head stays.
    ///
    /// # Errors
    /// If there is no answer.
    fn trim(&mut self, scope: ScopeId, below: u64, within: Duration) -> Result<(), SequencerError>;
}

/// What [`Sequencer::read`] has found.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Page {
    /// The head of the log.
    pub head: u64,
    /// The entries, the oldest first.
    pub entries: Vec<Vec<u8>>,
}

impl<S: Data> Node<S> {
    /// Opens a node whose commits get their order from this sequencer. All nodes of the scope that commit or vote must be opened
    /// with the same one, each time.
    ///
    /// The node connects in the background. While the sequencer does not answer, edits go on, commits and linearizable reads end
    /// with `NoMajority`, and [`Health::sequencer`](crate::Health::sequencer) has the reason.
    ///
    /// **Cost.** A thread, and one read of the sequencer each second. A commit takes one write there and one flush here. After
    /// ordinary edits it may take another flush and a read.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub fn open_with_sequencer(
        storage: impl Storage + Send + 'static,
        config: Config,
        sequencer: impl Sequencer,
    ) -> Result<Self, NodeError> {
        let node = Self::open(storage, config)?;
        worker::start(Arc::clone(&node.core), Box::new(sequencer))?;
        Ok(node)
    }
}
