//! Writes to the change feed: a stored queue of what readers see differently, for a consumer such as a search index.

use crdt_core::changes::Change;
use crdt_core::clocks::DotSet;
use crdt_core::internal::Moves;

use super::Journal;
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::persistence::feed::Rows;
use crate::persistence::{Feed, FeedCursor, FeedError, Loaded};
use crate::primitives::{Config, OpenError};

/// So few entries are not weighed before their changes are made.
const UNWEIGHED_MAX: u64 = 8;

impl<S: Model> Journal<S> {
    pub(crate) fn open_feed(&mut self, loaded: &Loaded, bytes_max: usize, instance: u64) -> Result<(), OpenError> {
        let rows = &mut self.pending.batch.feed;
        rows.clear();
        self.feed = Some(Feed::open(&loaded.feed, bytes_max, instance, rows)?);
        Ok(())
    }

    pub(crate) fn feed(&self) -> Option<&Feed> {
        self.feed.as_ref()
    }

    pub(crate) fn acknowledge_feed(&mut self, cursor: FeedCursor) -> Result<(), FeedError> {
        self.write_feed(|feed, rows| feed.acknowledge(cursor, rows)).ok_or(FeedError::Off)?
    }

    /// Returns whether the feed wants the changes of merging `delta`, which adds, removes or replaces the entries in
    /// `moves`. If they are too large for it, the feed notes a gap instead: each change copies its keys, so a small
    /// delta from a peer could cost gigabytes.
    pub(crate) fn offer_to_feed(
        &mut self,
        config: &Config,
        state: &S::State,
        delta: &S::Delta,
        moves: &Moves,
        instance: u64,
    ) -> bool {
        let Some(bytes_max) = config.feed_bytes_max else { return false };
        let mut dots = moves.added.clone();
        dots.union_with(&moves.removed);
        dots.union_with(&moves.replaced);

        // Estimate the size of the changes by the bytes of the affected entries, new and old. `weigh().0` is their sum.
        let fits = dots.len() <= UNWEIGHED_MAX || {
            delta.restrict(&dots).weigh().0.saturating_add(state.restrict(&dots).weigh().0) <= bytes_max
        };
        if !fits {
            // The gap invalidates the cursors that consumers hold. The salt, from the random number of this run and a
            // digest of the state, keeps a cursor from before another gap from passing as valid.
            let salt = instance ^ state.dots_digest();
            self.write_feed(|feed, rows| feed.skip(salt, rows));
        }
        fits
    }

    pub(crate) fn push_to_feed(&mut self, dots: &DotSet, changes: &[Change]) {
        if !changes.is_empty() {
            self.write_feed(|feed, rows| feed.push(dots, changes, rows));
        }
    }

    fn write_feed<R>(&mut self, f: impl FnOnce(&mut Feed, &mut Rows) -> R) -> Option<R> {
        let rows = if self.has_disk() { &mut self.pending.batch.feed } else { &mut Rows::new() };
        self.feed.as_mut().map(|feed| f(feed, rows))
    }
}
