//! The followers of a node, indexed by their paths.
//!
//! A follower watches one path of the data, and is woken when an edit or a merge writes at, above or below it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::{Arc, Weak};

use crdt_core::Value;
use crdt_core::changes::Step;

use super::Driver;
use super::any::AnyReplica;
use super::watch::Watch;
use crate::primitives::NodeError;

/// Counts the writes at the path of one follower, and the end of its node.
pub(crate) struct Signal {
    pub(crate) writes: Watch<u64>,
    /// Only a follower of keys has this.
    pub(crate) keys: Option<Watch<WrittenKeys>>,
    _alive: Arc<()>,
}

/// The keys of a followed map or set that were written since its follower last looked.
#[derive(Default)]
pub(crate) struct WrittenKeys {
    pub(crate) some: BTreeSet<Value>,
    /// The lengths of the written paths that end at or above the collection. Such a write may show or hide all of it.
    pub(crate) above: BTreeSet<usize>,
}

#[derive(Default)]
pub(super) struct Followers {
    by_path: BTreeMap<Vec<Value>, Vec<Weak<Signal>>>,
    /// The number of signals in the index, dropped ones included.
    pub(super) indexed: usize,
    /// Each signal holds a clone. It cannot remove itself, as its thread may hold the node's lock when it is dropped.
    alive: Arc<()>,
}

impl Followers {
    /// Wakes the followers at, above and below each path that the replica has written to.
    pub(super) fn wake_touched(&mut self, replica: &mut AnyReplica) {
        if self.indexed == 0 {
            return;
        }
        self.remove_dropped();
        // The replica goes on collecting paths only while there are followers.
        let mut touched = replica.take_touched(self.indexed > 0);
        touched.dedup();
        for path in touched {
            let path = Vec::from_iter(path.into_iter().map(Step::into_value));
            for len in 0..=path.len() {
                for signal in self.by_path.get(&path[..len]).into_iter().flatten() {
                    wake(signal, &path, path.get(len));
                }
            }

            let later = self.by_path.range::<[Value], _>((Excluded(&path[..]), Unbounded));
            let below = later.take_while(|(followed, _)| followed.starts_with(&path)).map(|(_, signals)| signals);
            for signal in below.flatten() {
                wake(signal, &path, None);
            }
        }
    }

    /// Wakes every follower, so that it notices that the node has ended.
    pub(super) fn wake_all(&self) {
        for signal in self.by_path.values().flatten() {
            wake(signal, &[], None);
        }
    }

    /// Removes the signals of dropped followers. It passes over the index only when most of it is dropped, so a
    /// follower costs amortised constant time here.
    fn remove_dropped(&mut self) {
        // `alive` has one reference for each live signal, and the one here.
        if self.indexed > 2 * (Arc::strong_count(&self.alive) - 1) {
            self.by_path.retain(|_, signals| {
                signals.retain(|signal| signal.strong_count() > 0);
                !signals.is_empty()
            });
            self.indexed = self.by_path.values().map(Vec::len).sum();
        }
    }
}

/// Counts a write in a follower's signal, which wakes it, unless the follower was dropped. `key` is the step from
/// the followed path towards the `written` one, if that lies below it.
fn wake(signal: &Weak<Signal>, written: &[Value], key: Option<&Value>) {
    let Some(signal) = signal.upgrade() else { return };
    if let Some(keys) = &signal.keys {
        keys.update_quietly(|keys| match key {
            Some(key) => keys.some.insert(key.clone()),
            None => keys.above.insert(written.len()),
        });
    }
    signal.writes.update(|count| *count += 1);
}

impl Driver {
    /// Adds a follower of `path`, and returns the signal that counts the writes there. The follower lasts as long as
    /// that signal, which also collects `keys` if there are any. Fails if the node has ended.
    pub(crate) fn add_follower(&self, path: Vec<Value>, keys: Option<WrittenKeys>) -> Result<Arc<Signal>, NodeError> {
        self.input(|machine, _| {
            self.check_open()?;
            let followers = &mut machine.followers;
            let keys = keys.map(Watch::new);
            let signal = Arc::new(Signal { writes: Watch::default(), keys, _alive: Arc::clone(&followers.alive) });
            followers.by_path.entry(path).or_default().push(Arc::downgrade(&signal));
            followers.indexed += 1;
            Ok(signal)
        })
    }
}
