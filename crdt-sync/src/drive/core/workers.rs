//! The threads on which nodes run.

use std::sync::Arc;
use std::{fmt, io, thread};

use super::load::Load;
use super::pool::Pool;
use super::watch::Watch;

/// Threads that many nodes share, so that their number does not depend on the number of documents.
///
/// Workers run the timers of the nodes, and merge what arrives on their TCP and WebSocket links on tokio. Other threads call
/// their stores. A node occupies at most one thread of each kind at a time, so a long merge or a slow store delays other nodes
/// only if all threads are busy. A panic there ends that node alone, as if its store had failed. Edits and reads run on the
/// thread that calls them.
///
/// Clones are handles to the same threads, which end with the last handle and the last node.
///
/// ```
/// use crdt_core::OrSet;
/// use crdt_sync::drive::{Node, Workers};
/// use crdt_sync::{Config, MemoryStorage, ScopeId};
///
/// let workers = Workers::new()?;
/// let mut lists = Vec::new();
/// for number in 0..100 {
///     let config = Config::new(ScopeId::named(&format!("list {number}")));
///     lists.push(Node::<OrSet<String>>::open_on(&workers, MemoryStorage::new(), config)?);
/// }
/// lists[7].edit(|list| list.insert("milk")).wait()?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct Workers {
    /// These end first, as they report to the others.
    pub(super) stores: Arc<Pool>,
    pub(super) inputs: Arc<Pool>,
    /// A node with threads of its own delays nobody else, so its links and its store call it directly.
    pub(super) are_shared: bool,
    /// The load of all nodes, if they write to their links in turns.
    pub(super) load: Option<Arc<Watch<Load>>>,
}

impl Workers {
    /// Starts a worker for each core, but at least 4, and 16 threads for stores.
    ///
    /// # Errors
    /// If a thread can't be started.
    pub fn new() -> io::Result<Self> {
        Self::with_threads(thread::available_parallelism().map_or(1, usize::from).max(4), 16)
    }

    /// Starts so many workers, and so many threads for stores. The second number limits how many stores can flush at once.
    ///
    /// # Errors
    /// If a number is 0, or a thread can't be started.
    pub fn with_threads(workers: usize, stores: usize) -> io::Result<Self> {
        if workers == 0 || stores == 0 {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "nodes need at least one thread of each kind"));
        }
        Ok(Self {
            stores: Arc::new(Pool::start("crdt-sync store", stores)?),
            inputs: Arc::new(Pool::start("crdt-sync worker", workers)?),
            are_shared: true,
            load: None,
        })
    }

    /// Lets the nodes gather the frames of each input, and write each link once for all of them; see
    /// [turns](super::turns).
    #[cfg_attr(not(feature = "relay"), allow(dead_code, reason = "only the documents of a relay take turns"))]
    pub(crate) fn in_turns(self) -> Self {
        Self { load: Some(Arc::new(Watch::new(Load::new()))), ..self }
    }

    pub(crate) fn for_one_node() -> io::Result<Self> {
        Ok(Self { are_shared: false, ..Self::with_threads(1, 1)? })
    }

    pub(crate) fn have_this_thread(&self) -> bool {
        self.stores.has_this_thread() || self.inputs.has_this_thread()
    }
}

impl fmt::Debug for Workers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Workers").finish_non_exhaustive()
    }
}
