//! Tables of replica ids.

use alloc::vec::Vec;

use crate::ReplicaId;
use crate::clock::by_id::ById;
use crate::clock::dot::Dot;
use crate::collections::small::SmallVec;
use crate::collections::sort::Sort as _;

/// The ids of a table. Those of a small delta need no allocation.
type IdList = SmallVec<ReplicaId, 4>;

/// A table of replica ids. [`Encoder`](super::Encoder) and [`Decoder`](super::Decoder) write an id as its index in this
/// table.
///
/// A buffer that stands alone contains its own table, in ascending order. A connection can keep one table for all of
/// its messages: then an id takes 16 bytes once, and one or two bytes from then on.
///
/// ```
/// use crdt_core::ReplicaId;
/// use crdt_core::codec::Ids;
///
/// let (a, b) = (ReplicaId::from_u128(1), ReplicaId::from_u128(2));
/// let mut ids = Ids::default();
/// assert!(ids.insert(b) && ids.insert(a));
/// assert!(!ids.insert(b));                                      // already there: it keeps its index
/// assert_eq!((ids.index_of(b), ids.index_of(a)), (Some(0), Some(1)));
/// assert_eq!(ids.get(1), Some(a));
/// ```
#[derive(Clone, Default)]
pub struct Ids {
    ids: IdList,
    index: Index,
}

#[derive(Clone, Default)]
enum Index {
    /// The ids ascend: they are searched, which no choice of ids makes slow.
    #[default]
    Ascending,
    Keyed(ById<u32>),
}

/// Where a column of dots starts: before the first dot of the table's first id, unless something else is known.
#[derive(Clone, Copy)]
pub(crate) struct Origin {
    pub(super) replica: ReplicaId,
    pub(super) last: u64,
}

impl Origin {
    pub(super) fn before(first: Dot) -> Self {
        Self { replica: first.replica(), last: first.counter() - 1 }
    }
}

impl Ids {
    /// Makes an empty table whose hash table is keyed by `seed`. Use a random seed where ids come from outside: an
    /// attacker could choose ids that collide.
    #[must_use]
    pub fn with_seed(seed: u64) -> Self {
        Self { ids: IdList::new(), index: Index::Keyed(ById::with_seed(seed)) }
    }

    /// Returns the seed, or 0 for a table made by [`ascending`](Self::ascending), which needs none.
    #[must_use]
    pub fn seed(&self) -> u64 {
        match &self.index {
            Index::Ascending => 0,
            Index::Keyed(index) => index.seed(),
        }
    }

    /// Makes a table of these ids in ascending order, without duplicates.
    #[must_use]
    pub fn ascending(ids: impl IntoIterator<Item = ReplicaId>) -> Self {
        let mut table = Self { ids: ids.into_iter().collect(), index: Index::Ascending };
        if !table.is_ascending() {
            table.sort();
        }
        table
    }

    /// Puts the ids in ascending order, and drops duplicates.
    fn sort(&mut self) {
        let mut ids = Vec::from(self.as_slice());
        ids.order();
        ids.dedup();
        self.ids = ids.into_iter().collect();
    }

    /// Makes the table that a buffer lists, with each id in 16 bytes. Returns `None` if it has an id twice.
    #[inline]
    pub(crate) fn listed(ids: &[[u8; 16]], seed: u64) -> Option<Self> {
        let table = Self { ids: ids.iter().map(|id| ReplicaId::from_bytes(*id)).collect(), index: Index::Ascending };
        if table.is_ascending() { Some(table) } else { table.keyed(seed) }
    }

    /// Returns these ids with a hash table, or `None` if one is there twice.
    #[cold]
    fn keyed(&self, seed: u64) -> Option<Self> {
        let mut table = Self::with_seed(seed);
        self.ids.iter().all(|id| table.insert(*id)).then_some(table)
    }

    /// Returns whether each id is above the one before it.
    #[inline]
    pub(crate) fn is_ascending(&self) -> bool {
        self.ids.is_sorted_by(|before, after| before < after)
    }

    /// Adds an id at the next index. Returns false if the table already has it.
    pub fn insert(&mut self, id: ReplicaId) -> bool {
        if self.index_of(id).is_some() {
            return false;
        }

        let at = self.ids.len() as u32;
        if let Index::Ascending = self.index {
            let mut index = ById::default();
            for (id, at) in self.ids.iter().zip(0..) {
                *index.entry(*id) = at;
            }
            self.index = Index::Keyed(index);
        }

        if let Index::Keyed(index) = &mut self.index {
            *index.entry(id) = at;
        }

        self.ids.push(id);
        true
    }

    /// Returns the id at an index.
    #[must_use]
    pub fn get(&self, index: u64) -> Option<ReplicaId> {
        self.ids.get(usize::try_from(index).ok()?).copied()
    }

    /// Returns the index of an id.
    #[must_use]
    pub fn index_of(&self, id: ReplicaId) -> Option<u64> {
        match &self.index {
            Index::Ascending => self.ids.binary_search(&id).ok().map(|at| at as u64),
            Index::Keyed(index) => index.get(id).map(|at| u64::from(*at)),
        }
    }

    /// Returns all ids, ordered by index.
    #[must_use]
    pub fn as_slice(&self) -> &[ReplicaId] {
        &self.ids
    }

    /// Returns the number of ids.
    #[must_use]
    pub fn len(&self) -> usize {
        self.ids.len()
    }

    /// Returns whether the table is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    #[inline]
    pub(super) fn origin(&self) -> Option<Origin> {
        self.ids.first().map(|first| Origin { replica: *first, last: 0 })
    }
}
