//! Subscriptions to one key or path.
//!
//! Each follower has a `Signal`, whose count the node raises for each write that concerns the path.

mod keys;

use std::sync::Arc;
use std::time::Duration;
use std::{fmt, mem};

use crdt_core::Value;
use crdt_core::plain::Shape;

use super::Node;
use super::error::Error;
use super::reading::ReadError;
use super::until::look_until;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::followers::Signal;
use crate::drive::core::later::Later;
use crate::drive::core::{Data, Driver};
use crate::primitives::{ErrorKind, NodeError};

impl<S: Data> Node<S> {
    /// Follows one key or path. The [`Follower`] gives the result of `read`: first for the present data, and then after
    /// each write at, below or above the path, made here or elsewhere. Other writes neither wake it nor run `read`. To learn
    /// which keys of a map or set have changed, use [`follow_keys`](Self::follow_keys).
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::textbook::*;
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// fields! { struct Shared { flags: OrMap<String, EwFlag>, hits: Counter } }
    ///
    /// let node = Node::<Shared>::open(MemoryStorage::new(), Config::new(ScopeId::named("service")))?;
    /// let mut beta = node.follow(["flags", "beta"], |shared| shared.flags().get("beta").is_some_and(EwFlag::is_set))?;
    /// assert_eq!(beta.wait(Duration::ZERO)?, Some(false));           // or `beta.next().await?`
    ///
    /// node.edit(|shared| shared.hits().add(1)).wait()?;
    /// assert_eq!(beta.wait(Duration::ZERO)?, None);
    ///
    /// node.edit(|shared| shared.flags().entry("beta").enable()).wait()?;
    /// assert_eq!(beta.until(Duration::from_secs(5), |is_on| *is_on).wait()?, Some(true));
    /// # Ok::<(), crdt_sync::drive::Error>(())
    /// ```
    ///
    /// A path consists of the stored names of fields, keys of maps, an element of a set, and the
    /// [ids](crdt_core::clocks::Dot::to_id) of items and nodes. To mix types, write `[Value::from("hits"), Value::from(7)]`. The place
    /// need not exist yet.
    ///
    /// A follower of an item or node also wakes when others of its list or tree are inserted, moved or removed. A path into
    /// JSON or rich text follows all of that field.
    ///
    /// **Cost.** While a node has followers, it looks up the path of each written or removed entry, and applies own edits
    /// twice to find those. The followers of other paths add only the logarithm of their number.
    ///
    /// # Errors
    /// [`InvalidData`](ErrorKind::InvalidData) if `S` has no such field, or a key has another type.
    /// [`Closed`](ErrorKind::Closed) or [`Storage`](ErrorKind::Storage) if the node has stopped.
    pub fn follow<'a, R>(
        &self,
        path: impl IntoIterator<Item: Into<Value>>,
        mut read: impl FnMut(&S) -> R + Send + 'a,
    ) -> Result<Follower<'a, R>, Error> {
        let core = self.core.driver();
        let path = resolve(&S::plain_shape(), &Vec::from_iter(path.into_iter().map(Into::into)))?;
        let signal = core.add_follower(path, None)?;
        let read = Box::new(move |replica: &AnyReplica, _| read(replica.data::<S>()));
        Ok(Follower { core, signal, given: None, has_given_last: false, read })
    }
}

/// Checks a path against the shape of the data, and returns it as the paths of writes spell it.
fn resolve(shape: &Shape, path: &[Value]) -> Result<Vec<Value>, Error> {
    let unknown = || Error::new(ErrorKind::InvalidData, format!("the type of the data has no place {path:?}"));
    shape.resolve(path).ok_or_else(unknown)
}

/// A subscription to one key or path; see [`Node::follow`] and [`Node::follow_keys`]. It does not keep the node running.
///
/// It gives the latest value, and keeps no queue: several writes between two calls give one value. A write that changes
/// nothing for a reader may give the same value again. A crash of this node can't take back a value that was given.
///
/// The closure runs in the caller's thread or task, and may call the node only as that of an [edit](Node::edit) may.
pub struct Follower<'a, R> {
    core: Arc<Driver>,
    signal: Arc<Signal>,
    /// The signal's count at the last value that was given.
    given: Option<u64>,
    /// Whether the caller got the result of the last read. A read is lost if its future is dropped, or it is not wanted.
    has_given_last: bool,
    read: Box<Read<'a, R>>,
}

/// Reads a follower's value. It is told whether its previous result was given.
type Read<'a, R> = dyn FnMut(&AnyReplica, bool) -> R + Send + 'a;

impl<R: Send> Follower<'_, R> {
    /// Waits for the next value. The first call gives the present one. If the future is dropped, as in `select!`, no value is lost.
    ///
    /// # Errors
    /// If the node is closed, or its store has failed. After [`NodeError::StoreStalled`], you can call it again.
    pub async fn next(&mut self) -> Result<R, NodeError> {
        let writes = &self.signal.writes;
        let given = self.given;
        writes.when(|count| (Some(*count) != given).then_some(())).await;
        let (value, count, ticket) = self.core.ask(|replica, _, _| {
            let value = (self.read)(replica, mem::take(&mut self.has_given_last));
            (value, writes.read(|count| *count), replica.shown_with())
        })?;
        self.core.reach(ticket).await?;
        self.given = Some(count);
        self.has_given_last = true;
        Ok(value)
    }

    /// Blocks the thread until the [next](Self::next) value. Returns `None` after this time.
    ///
    /// # Errors
    /// As [`until`](Self::until).
    pub fn wait(&mut self, for_at_most: Duration) -> Result<Option<R>, ReadError<()>> {
        self.find(self.given, for_at_most, |_| true).wait()
    }

    /// Waits until the value satisfies a condition, which the present one may do. Resolves to that value, or to `None` on timeout.
    ///
    /// # Errors
    /// As [`next`](Self::next), and [`ReadError::Busy`] if too many calls wait.
    pub fn until<'f>(
        &'f mut self,
        within: Duration,
        is_wanted: impl FnMut(&R) -> bool + Send + 'f,
    ) -> Later<'f, Result<Option<R>, ReadError<()>>> {
        self.find(None, within, is_wanted)
    }

    /// Runs the follower's closure whenever the signal's count differs from `last`, the count of the previous read,
    /// until a value is wanted. Resolves to that value once it is durable, or to `None` after `within`.
    fn find<'f>(
        &'f mut self,
        mut last: Option<u64>,
        within: Duration,
        mut is_wanted: impl FnMut(&R) -> bool + Send + 'f,
    ) -> Later<'f, Result<Option<R>, ReadError<()>>> {
        let by = self.core.now().steady + within;
        later_in_span!("until", [], async move {
            let writes = &self.signal.writes;
            let look = |replica: &AnyReplica| {
                let count = writes.read(|count| *count);
                if last.replace(count) == Some(count) {
                    return None;
                }
                let value = (self.read)(replica, mem::take(&mut self.has_given_last));
                is_wanted(&value).then(|| (value, replica.shown_with()))
            };
            let Some((value, ticket)) = look_until(&self.core, writes, by, look).await? else { return Ok(None) };
            self.core.reach(ticket).await.map_err(ReadError::Node)?;
            self.given = last;
            self.has_given_last = true;
            Ok(Some(value))
        })
    }
}

impl<R> fmt::Debug for Follower<'_, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Follower").finish_non_exhaustive()
    }
}
