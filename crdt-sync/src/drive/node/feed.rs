//! The change feed of a node.

use std::time::Duration;

use super::Node;
use super::reading::ReadError;
use super::shared::Shared;
use super::until::look_until;
use crate::drive::core::Data;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::later::Later;
use crate::persistence::{FeedCursor, FeedEntry, FeedError};
use crate::primitives::Now;

impl<S: Data> Node<S> {
    /// Waits for entries of the [`Feed`](crate::feed::Feed) after a cursor. It resolves to the oldest ones, at most `count_max`,
    /// or to none when the time is over. They are on disk, so a crash of this node can't take them back.
    ///
    /// ```
    /// use std::time::Duration;
    /// use crdt_core::changes::Observed;
    /// use crdt_core::OrSet;
    /// use crdt_sync::drive::Node;
    /// use crdt_sync::{Config, MemoryStorage, ScopeId};
    ///
    /// let config = Config { feed_bytes_max: Some(16 << 20), ..Config::new(ScopeId::named("users")) };
    /// let node = Node::<OrSet<String>>::open(MemoryStorage::new(), config)?;
    /// node.edit(|users| users.insert("ada")).wait()?;
    ///
    /// let (mut count, mut cursor) = node.feed_start(|users| users.len()).wait()?;
    /// node.edit(|users| users.insert("ben")).wait()?;
    /// for entry in node.feed_after(cursor, 100, Duration::from_secs(1)).wait()? {
    ///     for change in entry.changes {
    ///         if change.after == Observed::Present { count += 1 } else { count -= 1 }
    ///     }
    ///     cursor = entry.cursor;
    /// }
    /// // Store `count` and `cursor` in one transaction of your own. Then the node may forget the entries.
    /// node.feed_acknowledge(cursor).wait()?;
    /// assert_eq!((count, node.feed_acknowledged()?), (2, cursor));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn feed_after(
        &self,
        cursor: FeedCursor,
        count_max: usize,
        within: Duration,
    ) -> Later<'_, Result<Vec<FeedEntry>, FeedError>> {
        self.core.feed_after(cursor, count_max, within)
    }

    /// Reads the data, and returns the cursor from which the feed continues it. Call this for a new consumer, and after
    /// [`FeedError::StartAnew`]. It waits for the disk of this node, as an [`edit`](Self::edit) does.
    ///
    /// # Panics
    /// As [`read`](Self::read).
    pub fn feed_start<'a, R: Send + 'a>(
        &'a self,
        f: impl FnOnce(&S) -> R,
    ) -> Later<'a, Result<(R, FeedCursor), FeedError>> {
        self.core.once_durable(|replica, _| replica.feed().map(|feed| (f(replica.data::<S>()), feed.end())))
    }

    /// Stores the cursor of the consumer, and drops the entries before it. It waits for the disk of this node, as an
    /// [`edit`](Self::edit) does.
    pub fn feed_acknowledge(&self, cursor: FeedCursor) -> Later<'_, Result<(), FeedError>> {
        self.core.feed_acknowledge(cursor)
    }

    /// The cursor that was acknowledged last, also before a restart. A consumer that can't store its own cursor continues
    /// from here, and gets each change at least once.
    ///
    /// # Errors
    /// [`FeedError::Off`].
    pub fn feed_acknowledged(&self) -> Result<FeedCursor, FeedError> {
        self.core.read(|replica| Ok(replica.feed()?.acknowledged()))
    }
}

impl Shared {
    /// Runs the closure at once, and holds its answer back until all that it saw is on disk.
    fn once_durable<'a, R: Send + 'a>(
        &'a self,
        f: impl FnOnce(&mut AnyReplica, Now) -> Result<R, FeedError>,
    ) -> Later<'a, Result<R, FeedError>> {
        let asked = self.ask(|replica, _, now| (f(replica, now), replica.shown_with()));
        Later::new(async move {
            let (answer, ticket) = asked?;
            self.reach(ticket).await?;
            answer
        })
    }

    /// Stores the consumer's cursor, and resolves when that is on disk.
    fn feed_acknowledge(&self, cursor: FeedCursor) -> Later<'_, Result<(), FeedError>> {
        self.once_durable(|replica, now| replica.feed_acknowledge(cursor, now).map(drop))
    }

    /// Waits until the feed has entries after `cursor` or the time is over, and returns at most `count_max` once they
    /// are on disk.
    fn feed_after(
        &self,
        cursor: FeedCursor,
        count_max: usize,
        within: Duration,
    ) -> Later<'_, Result<Vec<FeedEntry>, FeedError>> {
        let core = self;
        let by = self.now().steady + within;

        // An error of the feed also ends the wait. The read below then returns it.
        let has_news = move |replica: &AnyReplica| !replica.feed().is_ok_and(|feed| feed.end() == cursor);
        Later::new(async move {
            match look_until(core, &core.changes, by, |replica| has_news(replica).then_some(())).await {
                Ok(_) => self.once_durable(move |replica, _| replica.feed()?.after(cursor, count_max)).await,
                Err(ReadError::Node(error)) => Err(error.into()),
                Err(_) => Err(FeedError::Busy),
            }
        })
    }
}
