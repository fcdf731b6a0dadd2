//! A hash table with linear probing. It stands in for hashbrown's in the WebAssembly build, where it takes less code.
//!
//! It stores only *slots*, the numbers under which its owner keeps the keys. So a search takes a predicate, `is_it`,
//! that compares the key in a slot. Each bucket is a `Found`: a slot, and the low *half* of its hash. With that, the
//! table grows and removes without calling a hasher, and all tables share that code.

use alloc::boxed::Box;
use alloc::vec;
use core::marker::PhantomData;

use crate::collections::keyed::Found;

/// No collection has a slot with this number.
const EMPTY: Found = Found { half: 0, slot: u32::MAX };

/// An item of a table: a whole bucket, or only its slot.
pub(crate) trait Item {
    fn of(bucket: &Found) -> &Self;
    fn slot(self) -> u32;
}

impl Item for Found {
    fn of(bucket: &Found) -> &Self {
        bucket
    }

    fn slot(self) -> u32 {
        self.slot
    }
}

impl Item for u32 {
    fn of(bucket: &Found) -> &Self {
        &bucket.slot
    }

    fn slot(self) -> u32 {
        self
    }
}

/// Their number is 0 or a power of two, and at most three quarters are full.
#[derive(Clone, Default)]
struct Buckets {
    all: Box<[Found]>,
    len: usize,
}

impl Buckets {
    /// Returns how many entries fit before the table grows: three quarters of the buckets.
    fn capacity(&self) -> usize {
        self.all.len() / 4 * 3
    }

    /// Returns the index of the bucket that has this half of a hash and satisfies `is_it`. The search ends at the first
    /// empty bucket.
    fn position(&self, half: u32, is_it: &dyn Fn(&Found) -> bool) -> Option<usize> {
        let mut at = half as usize;
        loop {
            // The length is a power of two, so the mask wraps around the end. `get` fails only without any bucket.
            at &= self.all.len().wrapping_sub(1);
            let bucket = self.all.get(at)?;
            if bucket.slot == EMPTY.slot {
                return None;
            }
            if bucket.half == half && is_it(bucket) {
                return Some(at);
            }
            at += 1;
        }
    }

    fn reserve(&mut self, additional: usize) {
        if self.len + additional > self.capacity() {
            self.resize(self.len + additional);
        }
    }

    /// Moves all entries to a new array with room for `capacity` of them. Its length is 0 or a power of two.
    fn resize(&mut self, capacity: usize) {
        let count = if capacity == 0 { 0 } else { (capacity.div_ceil(3) * 4).next_power_of_two() };
        for bucket in &core::mem::replace(&mut self.all, vec![EMPTY; count].into()) {
            if bucket.slot != EMPTY.slot {
                self.place(*bucket);
            }
        }
    }

    /// Puts an entry into the first empty bucket from its hash on. There must be one. It does not count the entry.
    fn place(&mut self, bucket: Found) {
        let mask = self.all.len() - 1;
        let mut at = bucket.half as usize & mask;
        while self.all[at].slot != EMPTY.slot {
            at = (at + 1) & mask;
        }
        self.all[at] = bucket;
    }

    fn insert(&mut self, bucket: Found) {
        self.reserve(1);
        self.place(bucket);
        self.len += 1;
    }

    /// Empties a bucket. The entries behind it are placed again, as a search stops at the first empty bucket.
    fn remove(&mut self, mut at: usize) {
        self.all[at] = EMPTY;
        self.len -= 1;
        loop {
            at = (at + 1) & (self.all.len() - 1);
            let bucket = core::mem::replace(&mut self.all[at], EMPTY);
            if bucket.slot == EMPTY.slot {
                return;
            }
            self.place(bucket);
        }
    }
}

#[derive(Clone)]
pub(crate) struct Table<T>(Buckets, PhantomData<T>);

impl<T> Default for Table<T> {
    fn default() -> Self {
        Self(Buckets::default(), PhantomData)
    }
}

/// The methods have hashbrown's signatures, so they take hashers that they do not need.
impl<T: Item> Table<T> {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    pub(crate) fn with_capacity(capacity: usize) -> Self {
        let mut table = Self::new();
        table.0.resize(capacity);
        table
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.len == 0
    }

    pub(crate) fn capacity(&self) -> usize {
        self.0.capacity()
    }

    pub(crate) fn allocation_size(&self) -> usize {
        size_of_val(&*self.0.all)
    }

    pub(crate) fn reserve(&mut self, additional: usize, _: impl Fn(&T) -> u64) {
        self.0.reserve(additional);
    }

    pub(crate) fn shrink_to(&mut self, capacity: usize, _: impl Fn(&T) -> u64) {
        self.0.resize(capacity.max(self.0.len));
    }

    fn position(&self, hash: u64, is_it: impl Fn(&T) -> bool) -> Option<usize> {
        self.0.position(hash as u32, &|bucket| is_it(T::of(bucket)))
    }

    pub(crate) fn find(&self, hash: u64, is_it: impl Fn(&T) -> bool) -> Option<&T> {
        self.position(hash, is_it).map(|at| T::of(&self.0.all[at]))
    }

    pub(crate) fn find_entry(&mut self, hash: u64, is_it: impl Fn(&T) -> bool) -> Result<Occupied<'_, T>, ()> {
        let at = self.position(hash, is_it).ok_or(())?;
        Ok(Occupied { table: self, at })
    }

    pub(crate) fn entry(&mut self, hash: u64, is_it: impl Fn(&T) -> bool, _: impl Fn(&T) -> u64) -> Entry<'_, T> {
        match self.position(hash, is_it) {
            Some(at) => Entry::Occupied(Occupied { table: self, at }),
            None => Entry::Vacant(Vacant { table: self, half: hash as u32 }),
        }
    }

    pub(crate) fn insert_unique(&mut self, hash: u64, item: T, _: impl Fn(&T) -> u64) {
        self.0.insert(Found { half: hash as u32, slot: item.slot() });
    }
}

impl Table<u32> {
    pub(crate) fn find_mut(&mut self, hash: u64, is_it: impl Fn(&u32) -> bool) -> Option<&mut u32> {
        self.position(hash, is_it).map(|at| &mut self.0.all[at].slot)
    }
}

pub(crate) enum Entry<'t, T> {
    Occupied(Occupied<'t, T>),
    Vacant(Vacant<'t, T>),
}

pub(crate) struct Occupied<'t, T> {
    table: &'t mut Table<T>,
    at: usize,
}

impl<T: Item> Occupied<'_, T> {
    pub(crate) fn get(&self) -> &T {
        T::of(&self.table.0.all[self.at])
    }

    pub(crate) fn remove(self) {
        self.table.0.remove(self.at);
    }
}

pub(crate) struct Vacant<'t, T> {
    table: &'t mut Table<T>,
    half: u32,
}

impl<T: Item> Vacant<'_, T> {
    pub(crate) fn insert(self, item: T) {
        self.table.0.insert(Found { half: self.half, slot: item.slot() });
    }
}
