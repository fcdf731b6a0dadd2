//! Finds the items of a list whose strings were edited, by the trigrams of their words, as PostgreSQL's `pg_trgm` does.
//!
//! "Buy milk" and "Buy more milk" share all trigrams of the shorter one, so an item with the second title is probably
//! the one that had the first. Trigrams are taken from the bytes of each word. An index from each trigram to its
//! `owners` among the old items makes this take about linear time.
//!
//! `was` is an index in the old list, and `is` one in the new list.

use alloc::vec::Vec;

use super::matching::mix;
use super::snapshot::Snapshot;
use crate::Value;
use crate::collections::align::{Index, Token};
use crate::collections::hash;
use crate::collections::nested::Nested as _;

/// The number of bytes at the start of a string that are compared.
const BYTES_MAX: usize = 256;
/// A trigram that more old items than this have identifies none of them. This bounds the work for each new item.
const OWNERS_MAX: usize = 16;

/// Returns pairs `(was, is)` of an old item in `gone` and a new one in `come`, the most similar first. An item may be
/// in several.
///
/// Two items resemble each other if the one with fewer trigrams shares more than half of them.
pub(crate) fn resembling(
    before: &[Snapshot],
    after: &[Snapshot],
    [gone, come]: &[Vec<usize>; 2],
) -> Vec<(usize, usize)> {
    if gone.is_empty() || come.is_empty() {
        return Vec::new();
    }

    // Index the trigrams of the old items, and count for each item those that are rare enough.
    let strings = Strings::new(before);
    let mut owners = Vec::new();
    for was in gone {
        owners.extend(strings.trigrams(&before[*was], 1).into_iter().map(|trigram| (trigram, *was)));
    }
    let owners = Index::new(owners);
    let mut old_counts = alloc::vec![0; before.len()];
    let rare = owners.groups().filter(|group| group.len() <= OWNERS_MAX);
    rare.through(|group| group).for_each(|(_, was)| old_counts[*was] += 1);

    let mut pairs = Vec::new();
    let mut ranks = Vec::new();
    for is in come {
        // Each rare trigram of the new item is a vote for the old items that have it.
        let mut new_count = 0;
        let mut votes = Vec::new();
        for group in strings.trigrams(&after[*is], 0).into_iter().map(|trigram| owners.get(trigram)) {
            if group.len() <= OWNERS_MAX {
                new_count += 1;
                votes.extend(group.iter().map(|(_, was)| (*was as u64, 0)));
            }
        }

        // Group the votes by old item, which gives one for each shared trigram.
        for shared in Index::new(votes).groups() {
            let was = shared[0].0 as usize;
            if 2 * shared.len() > new_count.min(old_counts[was]) {
                // The similarity is the shared part of both counts, in fixed point. An `Index` sorts ascending, so the
                // inverted score puts the best first. An item that has kept its position wins a tie.
                let similarity = ((shared.len() as u64) << 32) / (new_count + old_counts[was]) as u64;
                ranks.push((!(2 * similarity + u64::from(was == *is)), pairs.len()));
                pairs.push((was, *is));
            }
        }
    }
    Index::new(ranks).groups().through(|equal| equal).map(|(_, nth)| pairs[*nth]).collect()
}

/// The hashes of the strings of all old items, with their paths. A string that several items have, such as a status,
/// does not say which item it is.
pub(crate) struct Strings(Index);

impl Strings {
    pub(crate) fn new(items: &[Snapshot]) -> Self {
        let mut all = Vec::<Token>::new();
        for item in items {
            visit_strings(item, 0, &mut |path, text| all.push((hash::of(path, &text), 0)));
        }
        Self(Index::new(all))
    }

    /// Returns the hashes of an item's words and their trigrams, each once. Skips the strings that the old items have
    /// more than `owners_max` times. That is 1 for an old item, which has its own strings, and 0 for a new one.
    pub(crate) fn trigrams(&self, item: &Snapshot, owners_max: usize) -> Vec<u64> {
        let mut all = Vec::<Token>::new();
        visit_strings(item, 0, &mut |path, text| {
            if self.0.get(hash::of(path, &text)).len() > owners_max {
                return;
            }

            let start = &text.as_bytes()[..text.len().min(BYTES_MAX)];
            for word in start.split(|byte| byte.is_ascii() && !byte.is_ascii_alphanumeric()).filter(|it| !it.is_empty())
            {
                // The hash of the whole word is added too. It tells numbers apart whose trigrams are all common.
                let mut trigram = 0;
                let mut word_hash = path;
                for byte in word {
                    trigram = (trigram << 8 | u64::from(byte.to_ascii_lowercase())) & 0xff_ffff;
                    word_hash = mix(word_hash, trigram);
                    all.push((mix(!path, trigram), 0));
                }
                all.push((word_hash, 0));
            }
        });
        Index::new(all).groups().map(|equal| equal[0].0).collect()
    }
}

/// Calls `each` with the strings in the fields of an item, and a hash of their path. `path` is 0 for the item itself,
/// so an item that is a bare string has none.
fn visit_strings(data: &Snapshot, path: u64, each: &mut dyn FnMut(u64, &str)) {
    match data {
        Snapshot::Map(entries) => {
            for (key, data) in entries {
                visit_strings(data, mix(path, hash::of(0, key)), each);
            }
        }
        Snapshot::List(items, _) => {
            for item in items {
                visit_strings(item, mix(path, 0), each);
            }
        }
        Snapshot::Scalar(Value::Text(text)) if path != 0 => each(path, text),
        _ => {}
    }
}
