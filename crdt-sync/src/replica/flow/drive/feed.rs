//! Hands the change feed to its consumer.

use crate::model::Model;
use crate::persistence::{Feed, FeedCursor, FeedError};
use crate::primitives::{Now, Ticket};
use crate::replica::Replica;

impl<S: Model> Replica<S> {
    /// The change feed. Hand on its entries and cursors only when the ticket [`shown_with`](Self::shown_with) is durable.
    ///
    /// # Errors
    /// [`FeedError::Off`].
    pub fn feed(&self) -> Result<&Feed, FeedError> {
        self.journal.feed().ok_or(FeedError::Off)
    }

    /// Stores the cursor of the consumer, and drops the entries before it. Returns the ticket of that write.
    ///
    /// # Errors
    /// [`FeedError::Off`] or [`FeedError::StartAnew`]. Nothing has changed.
    pub fn feed_acknowledge(&mut self, cursor: FeedCursor, now: Now) -> Result<Ticket, FeedError> {
        self.journal.acknowledge_feed(cursor)?;
        self.commit(now);
        Ok(self.journal.last_ticket())
    }
}
