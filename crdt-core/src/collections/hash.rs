//! The hash of keys that come from outside.

use core::hash::{BuildHasher, Hash, Hasher};

use foldhash::fast::FixedState;
use hashbrown::HashTable;

/// The hash of a key. Only who knows the seed can choose keys that collide.
///
/// foldhash multiplies two words with each other and keys only one of them. Whoever chooses the other one can make the
/// product 0, whatever the seed. So here it gets one word at a time, and is keyed by the hash of those before.
#[inline]
pub fn of<Q: Hash + ?Sized>(seed: u64, key: &Q) -> u64 {
    let mut words = Words(seed);
    key.hash(&mut words);
    words.0
}

/// Adds a position to a table that lacks it. `hash_at` hashes the key that lies at a position.
///
/// All tables of positions share this function, and with it the code that makes a table grow.
#[inline]
pub(crate) fn add_position(table: &mut HashTable<u32>, at: u32, hash_at: &dyn Fn(u32) -> u64) {
    table.insert_unique(hash_at(at), at, |at| hash_at(*at));
}

struct Words(u64);

impl Hasher for Words {
    #[inline]
    fn write_u64(&mut self, word: u64) {
        // Not `hash_one`: a build for size would not inline it, and would shift 128 bits at run time.
        let mut hasher = FixedState::with_seed(self.0).build_hasher();
        hasher.write_u64(word);
        self.0 = hasher.finish();
    }

    #[inline]
    fn write_u8(&mut self, byte: u8) {
        self.write_u64(byte.into());
    }

    #[inline]
    fn write_u16(&mut self, number: u16) {
        self.write_u64(number.into());
    }

    #[inline]
    fn write_u32(&mut self, number: u32) {
        self.write_u64(number.into());
    }

    #[inline]
    fn write_u128(&mut self, number: u128) {
        self.write_u64(number as u64);
        self.write_u64((number >> 64) as u64);
    }

    #[inline]
    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        for word in words {
            self.write_u64(u64::from_le_bytes(*word));
        }
        if !rest.is_empty() {
            // At most seven bytes, below their number.
            self.write_u64(rest.iter().fold(rest.len() as u64, |word, byte| word << 8 | u64::from(*byte)));
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// XXH3 with 64 bits. It equals that with seed 0, so a page loads only that.
#[inline]
#[must_use]
pub fn xxh3_64(bytes: &[u8]) -> u64 {
    if cfg!(crdt_small) { xxh3_64_with_seed(bytes, 0) } else { xxhash_rust::xxh3::xxh3_64(bytes) }
}

/// XXH3 with 64 bits and a seed. The library inlines its code for all lengths, so a page calls it only here.
#[cfg_attr(crdt_small, inline(never))]
#[cfg_attr(not(crdt_small), inline)]
#[must_use]
pub fn xxh3_64_with_seed(bytes: &[u8], seed: u64) -> u64 {
    xxhash_rust::xxh3::xxh3_64_with_seed(bytes, seed)
}

/// XXH3 with 128 bits.
#[inline(never)]
#[must_use]
pub fn xxh3_128(bytes: &[u8]) -> u128 {
    xxhash_rust::xxh3::xxh3_128(bytes)
}
