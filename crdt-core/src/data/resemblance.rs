//! Finds the items whose strings were edited, by the trigrams of their words, as PostgreSQL's `pg_trgm` does. It takes about linear time.

use alloc::vec::Vec;

use super::matching::mix;
use super::snapshot::Snapshot;
use crate::Value;
use crate::collections::align::{Index, Token};
use crate::collections::hash;
use crate::collections::nested::Nested as _;

/// Only the start of a string is compared.
const BYTES_MAX: usize = 256;
/// A trigram that more old items have tells nothing. This bounds the work for each new item.
const OWNERS_MAX: usize = 16;

/// Returns pairs of an old and a new item among those that are left, the most similar first. An item may be in several.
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

    let strings = Strings::new(before);
    let mut all = Vec::new();
    for was in gone {
        all.extend(strings.trigrams(&before[*was], 1).into_iter().map(|trigram| (trigram, *was)));
    }

    let owners = Index::new(all);
    let mut sizes = alloc::vec![0; before.len()];
    owners.groups().filter(|group| group.len() <= OWNERS_MAX).through(|group| group).for_each(|it| sizes[it.1] += 1);
    let mut pairs = Vec::new();
    let mut ranks = Vec::new();
    for is in come {
        let mut size = 0;
        let mut votes = Vec::new();
        for group in strings.trigrams(&after[*is], 0).into_iter().map(|trigram| owners.get(trigram)) {
            if group.len() <= OWNERS_MAX {
                size += 1;
                votes.extend(group.iter().map(|(_, was)| (*was as u64, 0)));
            }
        }

        for shared in Index::new(votes).groups() {
            let was = shared[0].0 as usize;
            if 2 * shared.len() > size.min(sizes[was]) {
                let similarity = ((shared.len() as u64) << 32) / (size + sizes[was]) as u64;
                ranks.push((!(2 * similarity + u64::from(was == *is)), pairs.len()));
                pairs.push((was, *is));
            }
        }
    }
    Index::new(ranks).groups().through(|equal| equal).map(|(_, nth)| pairs[*nth]).collect()
}

/// The strings of all old items. One that several have, such as a status, does not say which item it is.
pub(crate) struct Strings(Index);

impl Strings {
    pub(crate) fn new(items: &[Snapshot]) -> Self {
        let mut all = Vec::<Token>::new();
        for item in items {
            visit(item, 0, &mut |path, text| all.push((hash::of(path, &text), 0)));
        }
        Self(Index::new(all))
    }

    /// Returns the hashes of an item's words and their trigrams, each once. It skips the strings that more old items have.
    pub(crate) fn trigrams(&self, item: &Snapshot, owners_max: usize) -> Vec<u64> {
        let mut all = Vec::<Token>::new();
        visit(item, 0, &mut |path, text| {
            if self.0.get(hash::of(path, &text)).len() > owners_max {
                return;
            }
            let start = &text.as_bytes()[..text.len().min(BYTES_MAX)];
            for word in start.split(|byte| byte.is_ascii() && !byte.is_ascii_alphanumeric()).filter(|it| !it.is_empty())
            {
                // A word ends with the hash of all its letters, which tells numbers apart whose trigrams are all common.
                let mut last = 0;
                let mut whole = path;
                for byte in word {
                    last = (last << 8 | u64::from(byte.to_ascii_lowercase())) & 0xff_ffff;
                    whole = mix(whole, last);
                    all.push((mix(!path, last), 0));
                }
                all.push((whole, 0));
            }
        });
        Index::new(all).groups().map(|equal| equal[0].0).collect()
    }
}

/// Calls `each` with the strings in the fields of an item, and a hash of their path. An item that is a string has none.
fn visit(data: &Snapshot, path: u64, each: &mut dyn FnMut(u64, &str)) {
    match data {
        Snapshot::Map(entries) => entries.iter().for_each(|(key, data)| visit(data, mix(path, hash::of(0, key)), each)),
        Snapshot::List(items, _) => items.iter().for_each(|item| visit(item, mix(path, 0), each)),
        Snapshot::Scalar(Value::Text(text)) if path != 0 => each(path, text),
        _ => {}
    }
}
