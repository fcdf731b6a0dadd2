//! Knows in which items, nodes and keys a batch has written.
//!
//! A listener gets the content of a removed item in one piece. That cannot combine with the earlier changes inside the
//! item, so one that the batch has *entered* is reported place by place.

use std::collections::BTreeSet;
use std::sync::Arc;

use crdt_sync::crdt_core::changes::Step;
use crdt_sync::crdt_core::internal::ReadContent;
use crdt_sync::crdt_core::internal::small::hash_of;

use super::Batch;
use crate::change::{self, class_of_change};

/// What a batch has entered. It is kept up to date only from the first removal on.
#[derive(Default)]
pub(super) struct Entered {
    /// The hashes of the paths of items, nodes and keys with a change inside. An inverted hash says that each place
    /// there counts as changed. A collision only makes a report longer.
    hashes: Option<Arc<BTreeSet<u64>>>,
    /// The same hashes in the order in which they came, for rollbacks.
    log: Vec<u64>,
    covered: Covered,
    is_needed: bool,
}

/// How many of the batch's places, written paths and fills are taken in.
#[derive(Clone, Copy, Default)]
pub(super) struct Covered {
    places: usize,
    written: usize,
    fills: usize,
}

impl Entered {
    fn add(&mut self, hash: u64) {
        if Arc::make_mut(self.hashes.get_or_insert_default()).insert(hash) {
            self.log.push(hash);
        }
    }

    /// Takes in each item, node and key on a path.
    fn add_around(&mut self, path: &[Step], seed: u64) {
        hashes_along(path, seed).for_each(|hash| self.add(hash));
    }

    fn add_whole(&mut self, path: &[Step], seed: u64) {
        self.add(!hash_of(seed, path));
    }

    /// Returns to a point that [`Batch::mark_entered`] has given.
    pub(super) fn return_to(&mut self, (logged, covered): (usize, Covered)) {
        self.covered = covered;
        for hash in self.log.drain(logged..) {
            Arc::make_mut(self.hashes.get_or_insert_default()).remove(&hash);
        }
    }
}

impl Batch {
    /// Enters the items on the path of a write that has no change in the batch yet, such as an overwrite.
    pub(crate) fn enter(&mut self, path: &[Step]) {
        self.entered.add_around(path, self.seed);
    }

    /// Enters a key and everything below it, so that its removal is reported place by place.
    pub(crate) fn enter_all_of(&mut self, path: &[Step]) {
        self.entered.add_whole(path, self.seed);
    }

    /// Returns a reader like `read`, which declines what the batch has entered. Drop it before the next call, or that
    /// copies all hashes.
    pub(crate) fn unless_entered(&mut self, read: &Arc<ReadContent>) -> Arc<ReadContent> {
        self.entered.is_needed = true;
        self.enter_news();
        let read = read.clone();
        let Some(hashes) = self.entered.hashes.clone() else { return read };

        let seed = self.seed;
        Arc::new(move |document, path| {
            let is_entered =
                hashes.contains(&hash_of(seed, path)) || hashes_along(path, seed).any(|hash| hashes.contains(&!hash));
            if is_entered { None } else { read(document, path) }
        })
    }

    /// Returns the present point. It first catches up, or each rollback would have the same changes taken in again.
    pub(super) fn mark_entered(&mut self) -> (usize, Covered) {
        if self.entered.is_needed {
            self.enter_news();
        }
        (self.entered.log.len(), self.entered.covered)
    }

    /// Takes in the changes and fills since the last call.
    fn enter_news(&mut self) {
        let Self { entered, places, written, fills, seed, .. } = self;
        let all = Covered { places: places.len(), written: written.len(), fills: fills.len() };
        let covered = core::mem::replace(&mut entered.covered, all);

        for place in &places[covered.places..] {
            // That an item comes or goes is no change inside it.
            let is_of_item = matches!(class_of_change(&place.change), Some(change::CONTENT | change::PRESENCE));
            let path = &place.change.path;
            entered.add_around(&path[..path.len() - usize::from(is_of_item)], *seed);
        }
        for (_, change) in &written[covered.written..] {
            entered.add_around(&change.path, *seed);
        }
        for fill in fills.since(covered.fills) {
            entered.add_around(&fill.path, *seed);
            fill.visit_new_places(&mut |made| entered.add_whole(made, *seed));
        }
    }
}

/// Iterates over the hashes of the paths of all items, nodes and keys on a path.
pub(super) fn hashes_along(path: &[Step], seed: u64) -> impl Iterator<Item = u64> {
    (1..=path.len()).filter(|end| !matches!(path[end - 1], Step::Field(_))).map(move |end| hash_of(seed, &path[..end]))
}
