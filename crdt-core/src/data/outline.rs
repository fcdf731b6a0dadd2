//! Says which content a report of changes leaves out.

use core::any::Any;
use core::fmt;

use alloc::sync::Arc;
use alloc::vec::Vec;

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
        let (Self::AllBut(Watched { names: Some(names), .. }), Some(step)) = (self, path.last()) else { return false };
        match step {
            // It may be the stored spelling of a watched integer.
            Step::Key(Value::Float(_)) => self.watches_keys(),
            step => name_of(step).is_some_and(|name| names.contains(name)),
        }
    }

    /// Returns the function that reads what it leaves out, if listeners may want that.
    #[must_use]
    pub fn reader(&self) -> Option<&ReadContent> {
        if let Self::AllBut(watched) = self { watched.reader().map(|read| &**read) } else { None }
    }

    /// Returns whether it makes an exception for any key.
    #[must_use]
    pub fn watches_keys(&self) -> bool {
        matches!(self, Self::AllBut(Watched { names: Some(names), .. }) if names.last(KEYS) > 0)
    }
}

/// The places in which somebody listens.
#[derive(Clone, Default, Debug)]
pub struct Watched {
    /// Items, nodes and keys. A key counts in every map, which only makes reports longer.
    names: Option<Arc<DotSet>>,
    reader: Option<ContentReader>,
}

/// Encodes what shows at a path of a store. The bytes are empty if nothing shows. It returns `None` to have each place
/// below that path reported by itself.
pub type ReadContent = dyn Fn(&dyn Any, &[Step]) -> Option<Vec<u8>> + Send + Sync;

#[derive(Clone)]
struct ContentReader(Arc<ReadContent>);

impl fmt::Debug for ContentReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ContentReader")
    }
}

impl Watched {
    /// Adds an item, a node or a key, or with `None` removes all of those. This copies the whole set if it has a clone.
    pub fn set_name(&mut self, step: Option<&Step>) {
        match step {
            Some(step) => Arc::make_mut(self.names.get_or_insert_default()).extend(name_of(step)),
            None => self.names = None,
        }
    }

    /// Returns the function that [`set_reader`](Self::set_reader) has set.
    #[must_use]
    pub fn reader(&self) -> Option<&Arc<ReadContent>> {
        self.reader.as_ref().map(|reader| &reader.0)
    }

    /// With a reader, what is left out comes as one further change, from which a listener can make all others; see
    /// [`Observed::Content`](super::change::Observed::Content).
    pub fn set_reader(&mut self, reader: Option<Arc<ReadContent>>) {
        self.reader = reader.map(ContentReader);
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
