//! Parcels: replicas that exchange what they lack without a link.

use crdt_core::clocks::DotSet;

use super::shared::Shared;
use super::{Node, Pending};
use crate::drive::core::Data;
use crate::primitives::{NodeError, Ticket};
use crate::wire::ParcelError;
use crate::wire::parcel::is_parcel;

/// # Without a link
///
/// Two nodes can synchronise without a connection, for example through files or an HTTP endpoint. One exports a request
/// that says what it has. The other answers with a parcel that holds what is missing. The first imports the parcel. The
/// bytes may take any path and any time.
///
/// ```
/// # use crdt_core::OrSet;
/// # use crdt_sync::drive::Node;
/// # use crdt_sync::{Config, MemoryStorage, ScopeId};
/// # let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::from_bytes([1; 16])));
/// # let (laptop, server) = (open()?, open()?);
/// server.edit(|set| set.insert("milk")).wait()?;
///
/// let request = laptop.export_request()?.wait()?;        // the body of a POST request, or a file on a USB stick
/// let parcel = server.export(&request)?.wait()?;         // the response
/// let fresh = laptop.import(&parcel)?.wait()?;           // or `.await?`; the edits are on disk afterwards
///
/// assert!(!fresh.is_empty() && laptop.read(|set| set.contains("milk")));
/// assert!(laptop.import(&parcel)?.wait()?.is_empty());   // importing it again changes nothing
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
impl<S: Data> Node<S> {
    /// Exports a request that says what this node has. A peer answers it with [`export`](Self::export). See
    /// [`Replica::export_request`](crate::sans_io::Replica::export_request).
    ///
    /// # Errors
    /// If the store has failed, or the request would not fit a frame.
    pub fn export_request(&self) -> Result<Pending<Vec<u8>>, ParcelError> {
        self.core.export_request().map(|done| self.pending(done))
    }

    /// Exports everything that the sender of this request lacks, including removals. Resolves to the parcel once all
    /// edits in it are on disk here. See [`Replica::export`](crate::sans_io::Replica::export).
    ///
    /// # Errors
    /// If the bytes are not a valid request for this node's data, or the parcel would be too large.
    pub fn export(&self, request: &[u8]) -> Result<Pending<Vec<u8>>, ParcelError> {
        self.core.export(request).map(|done| self.pending(done))
    }

    /// Exports all data of this node as a parcel that any peer can import, without a request.
    ///
    /// # Errors
    /// As [`export`](Self::export).
    pub fn export_all(&self) -> Result<Pending<Vec<u8>>, ParcelError> {
        self.core.export_all().map(|done| self.pending(done))
    }

    /// Imports a parcel in one atomic step. Resolves to the dots that were new here once they are on disk. See
    /// [`Replica::import`](crate::sans_io::Replica::import). It also takes the bytes of a state or a delta, as
    /// [`merge`](Self::merge) does.
    ///
    /// # Errors
    /// If the bytes are not valid for this node. Nothing has changed.
    pub fn import(&self, bytes: &[u8]) -> Result<Pending<DotSet>, ParcelError> {
        if !is_parcel(bytes) {
            return self.merge_encoded(bytes);
        }
        self.core.import(bytes).map(|done| self.pending(done))
    }
}

/// The result of an export or import, with the ticket that makes it durable. The inner error says that the node is
/// closed.
type Carried<T> = Result<Result<(T, Ticket), NodeError>, ParcelError>;

// These are the parts of the methods above that are not generic, so that they are compiled only once.
impl Shared {
    /// Encodes which edits this replica has, for a peer to answer with a parcel.
    fn export_request(&self) -> Carried<Vec<u8>> {
        self.carry(|replica, now| replica.export_request(now))
    }

    /// Encodes a parcel with the edits that the sender of `request` lacks.
    fn export(&self, request: &[u8]) -> Carried<Vec<u8>> {
        self.carry(|replica, now| replica.export(request, now))
    }

    /// Encodes a parcel with all edits.
    fn export_all(&self) -> Carried<Vec<u8>> {
        self.carry(|replica, now| replica.export_all(now))
    }

    /// Merges a parcel, and returns the dots that were new.
    fn import(&self, parcel: &[u8]) -> Carried<DotSet> {
        self.carry(|replica, now| replica.import(parcel, now))
    }
}
