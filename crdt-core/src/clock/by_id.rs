//! A map from replica ids to rows, such as the counters that a set of dots has for each replica.
//!
//! `crdt_small` marks the WebAssembly build for web pages, which prefers small code.

use alloc::boxed::Box;
use hashbrown::HashTable;

use crate::ReplicaId;
use crate::collections::hash::add_position;
use crate::collections::small::SmallVec;
use crate::collections::small::vec::OneOrMore;
use crate::collections::sort::Sort as _;

/// Up to this many rows a scan beats a hash table. WebAssembly has no wide multiplication, so the hash costs more there.
const SCANNED_ROWS_MAX: usize = if cfg!(crdt_small) { 32 } else { 8 };

/// One row per replica. One row needs no allocation; a few are scanned; many are found by a keyed hash, since ids
/// come from outside and may be chosen to collide.
///
/// The rows stand in the order of their arrival, so everything that leaves this crate goes through [`sorted`](Self::sorted).
#[derive(Clone)]
pub(crate) struct ById<R> {
    rows: OneOrMore<(ReplicaId, R), 1>,
    index: Option<Box<Index>>,
    seed: u64,
}

#[derive(Clone)]
struct Index {
    table: HashTable<u32>,
    /// The seed, mixed with an address. Many sets of dots are made without a seed, and still hold ids from outside.
    key: u64,
}

/// None of this depends on the type of the rows, so it is compiled once.
impl Index {
    #[inline(never)]
    fn new(seed: u64, address: usize) -> Box<Self> {
        let key = seed ^ (address as u64).wrapping_mul(0xd6e8_feb8_6659_fd93);
        Box::new(Self { table: HashTable::with_capacity(2 * SCANNED_ROWS_MAX), key })
    }

    /// Adds the positions below `len` that the table lacks.
    #[inline(never)]
    fn extend_to(&mut self, len: usize, id_at: &dyn Fn(usize) -> ReplicaId) {
        let Self { table, key } = self;
        for at in table.len() as u32..len as u32 {
            add_position(table, at, &|at| hash(id_at(at as usize), *key));
        }
    }

    /// Drops the position of a removed row, and gives it to the last row.
    #[inline(never)]
    fn swap_remove(&mut self, (id, at): (ReplicaId, usize), (last_id, last): (ReplicaId, usize)) {
        if let Ok(entry) = self.table.find_entry(hash(id, self.key), |other| *other as usize == at) {
            entry.remove();
        }
        if let Some(moved) = self.table.find_mut(hash(last_id, self.key), |other| *other as usize == last) {
            *moved = at as u32;
        }
    }
}

/// Both words are mixed with the seed before they are multiplied. A hash that keys only one of them, as foldhash does,
/// lets an attacker choose the other one so that the product is 0 whatever the seed.
pub(crate) fn hash(id: ReplicaId, seed: u64) -> u64 {
    let (high, low) = id.words();
    let high = high ^ seed ^ 0x9e37_79b9_7f4a_7c15;
    let low = low ^ seed.wrapping_mul(0xd1b5_4a32_d192_ed03).rotate_left(29) ^ 0x2545_f491_4f6c_dd1d;
    let product = u128::from(high) * u128::from(low);
    // After one product, ids that are numbered in a row would crowd a few places under some seeds.
    let mixed = ((product as u64) ^ (product >> 64) as u64).wrapping_mul(0xd6e8_feb8_6659_fd93);
    mixed ^ (mixed >> 32)
}

impl<R> Default for ById<R> {
    fn default() -> Self {
        Self::with_seed(0)
    }
}

impl<R> ById<R> {
    pub(crate) fn with_seed(seed: u64) -> Self {
        Self { rows: OneOrMore::new(), index: None, seed }
    }

    pub(crate) fn seed(&self) -> u64 {
        self.seed
    }

    #[inline]
    fn position(&self, id: ReplicaId) -> Option<usize> {
        match &self.index {
            None => self.rows.iter().position(|(row, _)| *row == id),
            Some(index) => self.position_in(index, id),
        }
    }

    #[inline(never)]
    fn position_in(&self, index: &Index, id: ReplicaId) -> Option<usize> {
        index.table.find(hash(id, index.key), |&at| self.rows[at as usize].0 == id).map(|&at| at as usize)
    }

    /// A shortcut to the only row, which is what most deltas have. It misses a row on the heap. The build for browsers has no shortcut.
    #[inline(always)]
    pub(crate) fn only(&self) -> Option<&(ReplicaId, R)> {
        match &self.rows {
            OneOrMore::One(only) if cfg!(not(crdt_small)) => Some(only),
            _ => None,
        }
    }

    #[inline(always)]
    fn is_only(&self, id: ReplicaId) -> bool {
        self.only().is_some_and(|(only, _)| *only == id)
    }

    #[inline]
    pub(crate) fn get(&self, id: ReplicaId) -> Option<&R> {
        if let Some((only, row)) = self.only() {
            return (*only == id).then_some(row);
        }
        let (_, row) = match &self.index {
            None => self.rows.iter().find(|(other, _)| *other == id)?,
            Some(index) => &self.rows[self.position_in(index, id)?],
        };
        Some(row)
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, id: ReplicaId) -> Option<&mut R> {
        if self.is_only(id) { Some(&mut self.rows[0].1) } else { self.position(id).map(|at| &mut self.rows[at].1) }
    }

    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn entry(&mut self, id: ReplicaId) -> &mut R
    where
        R: Default,
    {
        // Each delta begins without rows.
        if cfg!(not(crdt_small)) && self.rows.capacity() == 0 {
            self.rows.push((id, R::default()));
        }
        if self.is_only(id) {
            return &mut self.rows[0].1;
        }
        let at = self.position(id).unwrap_or_else(|| self.push(id, R::default()));
        &mut self.rows[at].1
    }

    /// Makes room for that many more rows.
    pub(crate) fn reserve(&mut self, rows: usize) {
        self.rows.reserve(rows);
    }

    /// Adds the row of an id that has none, and returns its position. Not inlined, so that [`entry`](Self::entry) can be.
    #[inline(never)]
    pub(crate) fn push(&mut self, id: ReplicaId, row: R) -> usize {
        let at = self.rows.len();
        // A set that collects the dots of a network frame would grow three times on its way to 8 rows, and each
        // allocation is costly in WebAssembly.
        if cfg!(crdt_small) && at == 1 && self.rows.capacity() == 1 {
            self.rows.reserve(7);
        }

        self.rows.push((id, row));
        // There are too many rows to scan, so index those that the table lacks: all at first, and later the new one.
        if at >= SCANNED_ROWS_MAX {
            let rows = &self.rows;
            let index = self.index.get_or_insert_with(|| Index::new(self.seed, rows.as_ptr().addr()));
            index.extend_to(rows.len(), &|at| rows[at].0);
        }
        at
    }

    /// Takes out the row of an id. The last row takes its position.
    pub(crate) fn remove(&mut self, id: ReplicaId) {
        let Some(at) = self.position(id) else { return };
        let last = self.rows.len() - 1;
        // Drop the index if the remaining rows are few enough to scan.
        if last <= SCANNED_ROWS_MAX {
            self.index = None;
        }
        if let Some(index) = &mut self.index {
            index.swap_remove((id, at), (self.rows[last].0, last));
        }

        self.rows.swap(at, last);
        self.rows.pop();
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The rows of the ids that both have, at the cost of the one with fewer rows.
    pub(crate) fn common<'r, O>(&'r self, other: &'r ById<O>) -> impl Iterator<Item = (ReplicaId, &'r R, &'r O)> {
        (0..self.len().min(other.len())).filter_map(move |at| {
            if self.len() <= other.len() {
                let (id, mine) = &self.rows[at];
                Some((*id, mine, other.get(*id)?))
            } else {
                let (id, theirs) = &other.rows[at];
                Some((*id, self.get(*id)?, theirs))
            }
        })
    }

    /// All rows, in no certain order: only where order cannot be seen.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (ReplicaId, &R)> + Clone {
        self.rows.iter().map(|(id, row)| (*id, row))
    }

    /// Whether both have equal rows in the same order.
    #[inline]
    pub(crate) fn is_same(&self, other: &Self) -> bool
    where
        R: PartialEq,
    {
        self.rows[..] == other.rows[..]
    }

    /// All rows, by id.
    pub(crate) fn sorted(&self) -> SmallVec<(ReplicaId, &R), 1> {
        let mut rows = SmallVec::with_capacity(self.rows.len());
        for row in self.iter() {
            rows.push(row);
        }
        rows.order_by_key(|(id, _)| *id);
        rows
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        let rows = if self.rows.spilled() { self.rows.capacity() * size_of::<(ReplicaId, R)>() } else { 0 };
        rows + self.index.as_ref().map_or(0, |index| index.table.allocation_size() + size_of::<Index>())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeSet;

    /// foldhash keys the first word of an id by the seed and the second by a constant that is the same for everybody:
    /// ids with that constant as their second word all had one hash, whatever the seed.
    #[test]
    fn ids_cannot_be_chosen_to_collide_without_the_seed() {
        use core::hash::BuildHasher;
        use foldhash::fast::FixedState;
        let foldhash_constant = 0xc0ac_29b7_c97c_50dd_u64;
        let chosen = |n: u64| ReplicaId::from_u128(u128::from(n) << 64 | u128::from(foldhash_constant));
        for seed in [1, 7, 0x1234_5678_9abc_def0] {
            let before: BTreeSet<u64> = (0..1_000).map(|n| FixedState::with_seed(seed).hash_one(chosen(n))).collect();
            assert_eq!(before.len(), 1, "these ids show nothing any more");
            let now: BTreeSet<u64> = (0..1_000).map(|n| hash(chosen(n), seed) >> 44).collect();
            assert!(now.len() > 900, "{} of 1000 ids apart with seed {seed}", now.len());
        }

        for seed in 0..300 {
            let places: BTreeSet<u64> = (0..1_000).map(|n| hash(chosen(n), seed) % 2_048).collect();
            assert!(places.len() > 700, "{} places with seed {seed}; random ones are about 790", places.len());
        }
    }

    /// Ids that an attacker chose for a seed which was guessed: all have one hash there, and are as good as any others
    /// under the seed that is used.
    #[test]
    fn row_36_forty_thousand_ids_that_collide_under_another_seed() {
        let guessed = 0x5eed;
        let zeroing = guessed ^ 0x9e37_79b9_7f4a_7c15u64;
        let chosen = |n: u64| ReplicaId::from_u128(u128::from(zeroing) << 64 | u128::from(n));
        assert!((0..40_000).all(|n| hash(chosen(n), guessed) == 0), "these ids show nothing any more");
        for seed in [0xfedc_ba98_7654_3210, 0x0123_4567_89ab_cdef] {
            let mut rows = ById::<u64>::with_seed(seed);
            (0..40_000).for_each(|n| *rows.entry(chosen(n)) += n);
            assert!((0..40_000).all(|n| rows.get(chosen(n)) == Some(&n)));
            // The low bits choose the place in the table, the high ones are compared first.
            let places: BTreeSet<u64> = (0..40_000).map(|n| hash(chosen(n), seed) & 0xffff).collect();
            let tags: BTreeSet<u64> = (0..40_000).map(|n| hash(chosen(n), seed) >> 57).collect();
            assert!(places.len() > 20_000 && tags.len() > 100, "{} places, {} tags", places.len(), tags.len());
        }
    }

    #[test]
    fn the_other_rows_are_found_after_each_removal() {
        let mut rows = ById::<u128>::default();
        let mut plain = BTreeSet::new();
        for step in 0..600u128 {
            let n = step * step % 61;
            if step / 100 % 2 == 0 && step % 7 != 0 {
                *rows.entry(ReplicaId::from_u128(n)) = n;
                plain.insert(n);
            } else {
                rows.remove(ReplicaId::from_u128(n));
                plain.remove(&n);
            }
            assert_eq!(rows.len(), plain.len());
            assert!((0..61).all(|n| rows.get(ReplicaId::from_u128(n)) == plain.get(&n)), "step {step}");
        }
    }

    #[test]
    fn rows_are_found_while_scanned_and_while_hashed() {
        let mut rows = ById::<u64>::with_seed(7);
        for n in 0..100u64 {
            *rows.entry(ReplicaId::from_u128(u128::from(n * 7 % 100))) += n;
            assert_eq!(rows.sorted().len() as u64, n + 1);
        }
        for n in 0..100u64 {
            assert_eq!(rows.get(ReplicaId::from_u128(u128::from(n * 7 % 100))), Some(&n));
        }
        assert_eq!(rows.get(ReplicaId::from_u128(100)), None);
        assert!(rows.sorted().is_sorted());
    }
}
