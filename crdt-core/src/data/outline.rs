//! Says which content a report of changes leaves out.

use alloc::sync::Arc;

use super::change::Step;
use crate::clock::dot::{COUNTER_MAX, Dot};
use crate::clock::dot_set::DotSet;
use crate::collections::hash;
use crate::{ReplicaId, Value};

/// The things that are reported as one change, without a change for each place in them.
#[derive(Clone, Debug)]
pub enum Outline {
    /// Every place is reported.
    Nothing,
    /// All items, nodes, values and created keys that come or go, unless they are watched. If one goes and comes
    /// again, the report says only that its place was written.
    AllBut(Watched),
    /// All of those. And if an edit still touches very many places, the report says only that the root was written.
    /// It suits a reader who only has to forget what it has read, and has read little.
    Coarse,
}

impl Outline {
    /// Returns whether it leaves out anything.
    #[must_use]
    pub fn is_some(&self) -> bool {
        !matches!(self, Self::Nothing)
    }

    /// Returns whether it leaves out the content of the item, node or key at the end of a path.
    #[must_use]
    pub fn covers(&self, path: &[Step]) -> bool {
        self.is_some() && matches!(path.last(), Some(Step::Item { .. } | Step::Key(_))) && !self.watches(path)
    }

    /// Returns whether it makes an exception for the item, node or key at the end of a path.
    #[must_use]
    pub fn watches(&self, path: &[Step]) -> bool {
        let (Self::AllBut(Watched(Some(names))), Some(step)) = (self, path.last()) else { return false };
        match step {
            // It may be the stored spelling of a watched integer.
            Step::Key(Value::Float(_)) => self.watches_keys(),
            step => name_of(step).is_some_and(|name| names.contains(name)),
        }
    }

    /// Returns whether it makes an exception for any key.
    #[must_use]
    pub fn watches_keys(&self) -> bool {
        matches!(self, Self::AllBut(Watched(Some(names))) if names.last(KEYS) > 0)
    }
}

/// The items, nodes and keys in which somebody listens. A key counts in every map, which only makes reports longer.
#[derive(Clone, Default, Debug)]
pub struct Watched(Option<Arc<DotSet>>);

impl Watched {
    /// Adds an item, a node or a key. This copies the whole set if it has a clone.
    pub fn insert(&mut self, step: &Step) {
        Arc::make_mut(self.0.get_or_insert_default()).extend(name_of(step));
    }
}

/// The hashes of keys are kept as dots of this replica, beside the ids of items.
const KEYS: ReplicaId = ReplicaId::from_u128(0);

fn name_of(step: &Step) -> Option<Dot> {
    match step {
        Step::Item { id, .. } => Some(*id),
        Step::Key(key) => Some(Dot::known(KEYS, 1 + hash::of(0, key) % COUNTER_MAX)),
        Step::Field(_) | Step::Element(_) => None,
    }
}
