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

/// What a batch has entered. It is brought up to date only when something is removed, and a rollback drops it.
#[derive(Default)]
pub(super) struct Entered {
    paths: Option<Arc<Paths>>,
    /// How many of the batch's places, written paths and fills `paths` covers.
    places: usize,
    written: usize,
    fills: usize,
}

/// The hashes of paths. A collision only makes a report longer.
#[derive(Clone, Default)]
struct Paths {
    /// The items, nodes and keys with a change inside.
    around: BTreeSet<u64>,
    /// Those in which each place counts as changed.
    whole: BTreeSet<u64>,
}

impl Entered {
    /// Takes in each item, node and key on a path.
    fn add_around(&mut self, path: &[Step], seed: u64) {
        for hash in hashes_along(path, seed) {
            Arc::make_mut(self.paths.get_or_insert_default()).around.insert(hash);
        }
    }

    fn add_whole(&mut self, path: &[Step], seed: u64) {
        Arc::make_mut(self.paths.get_or_insert_default()).whole.insert(hash_of(seed, path));
    }
}

impl Batch {
    /// Notes a write that the batch does not have.
    pub(crate) fn enter(&mut self, path: &[Step]) {
        self.entered.add_around(path, self.seed);
    }

    /// Has each place at or below a key reported by itself.
    pub(crate) fn enter_all_of(&mut self, path: &[Step]) {
        self.entered.add_whole(path, self.seed);
    }

    /// Returns a reader like `read`, which declines what the batch has entered. Drop it before the next call, or that
    /// copies all paths.
    pub(crate) fn unless_entered(&mut self, read: &Arc<ReadContent>) -> Arc<ReadContent> {
        self.enter_news();
        let read = read.clone();
        let Some(paths) = self.entered.paths.clone() else { return read };

        let seed = self.seed;
        Arc::new(move |document, path| {
            let is_entered = paths.around.contains(&hash_of(seed, path))
                || hashes_along(path, seed).any(|hash| paths.whole.contains(&hash));
            if is_entered { None } else { read(document, path) }
        })
    }

    /// Takes in the changes and fills since the last call.
    fn enter_news(&mut self) {
        let Self { entered, places, written, fills, seed, .. } = self;
        for place in &places[core::mem::replace(&mut entered.places, places.len())..] {
            // That an item comes or goes is no change inside it.
            let is_of_item = matches!(class_of_change(&place.change), Some(change::CONTENT | change::PRESENCE));
            let path = &place.change.path;
            entered.add_around(&path[..path.len() - usize::from(is_of_item)], *seed);
        }
        for (_, change) in &written[core::mem::replace(&mut entered.written, written.len())..] {
            entered.add_around(&change.path, *seed);
        }
        for fill in fills.since(core::mem::replace(&mut entered.fills, fills.len())) {
            entered.add_around(&fill.path, *seed);
            fill.visit_new_places(&mut |made| entered.add_whole(made, *seed));
        }
    }
}

/// Iterates over the hashes of the paths of all items, nodes and keys on a path.
pub(super) fn hashes_along(path: &[Step], seed: u64) -> impl Iterator<Item = u64> {
    (1..=path.len()).filter(|end| !matches!(path[end - 1], Step::Field(_))).map(move |end| hash_of(seed, &path[..end]))
}
