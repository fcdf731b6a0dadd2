//! Guesses which item of a new list is which item of the old one, when a caller assigns a whole list as plain data.
//!
//! An old item that is paired with a new one is edited or moved. Any other is removed or inserted. A wrong guess never
//! changes what the caller reads afterwards. But concurrent edits, and fields that the caller does not know, are lost
//! or end up in another item.
//!
//! The passes go from the surest evidence to the weakest, and each looks only at the items that are still unpaired:
//!
//! 1. [`Matching::by_content`]: identity, id, equality, and values that no other item has.
//! 2. [`Matching::by_resemblance`]: strings that were edited.
//! 3. [`Matching::by_position`]: the same position between two items that stay, unless the rows have nothing in common.
//!
//! Throughout, `was` is an index in the old list, and `is` one in the new list. An array of two has the [`OLD`] side
//! first. `print` is short for a fingerprint of some data.

use alloc::vec;
use alloc::vec::Vec;

use super::resemblance::resembling;
use super::snapshot::Snapshot;
use crate::Value;
use crate::collections::align::{Index, Token, align, rising};
use crate::collections::hash;
use crate::collections::nested::Nested as _;
use crate::value::convert::integer;

/// The greatest length of a tuple. In JSON, so few numbers are a point, a colour or a matrix: each position has its own
/// meaning.
pub(crate) const TUPLE_MAX: usize = 16;

/// The positions of the two lists in an array of two.
const OLD: usize = 0;
const NEW: usize = 1;

/// For each item of `after`, its index in `before`, if their content says so.
#[must_use]
pub fn sources(before: &[Snapshot], after: &[Snapshot]) -> Vec<Option<usize>> {
    Matching::by_content(before, after, None, &|_| Snapshot::Absent).sources
}

/// The pairs that were found so far between two lists.
pub(crate) struct Matching<'a> {
    before: &'a [Snapshot],
    after: &'a [Snapshot],
    /// The index of the old item that each new item is paired with.
    pub(crate) sources: Vec<Option<usize>>,
    /// Which old and new items are paired, or cannot be any other item as they have an id.
    is_done: [Vec<bool>; 2],
    /// Whether ids tell items apart. Then the list is never taken for a row of values that were edited in place.
    has_ids: bool,
    /// See [`sparing`](Self::sparing).
    is_spared: &'a dyn Fn(usize) -> bool,
}

/// A possible pair, with the votes of the values that only these two items share.
struct Candidate {
    votes: usize,
    was: usize,
    is: usize,
}

impl<'a> Matching<'a> {
    /// Pairs items by identity, id, equality and similarity. `left_out` reads an old item that is [the same](Snapshot::Same).
    pub(crate) fn by_content(
        before: &'a [Snapshot],
        after: &'a [Snapshot],
        id_key: Option<&str>,
        left_out: &dyn Fn(usize) -> Snapshot,
    ) -> Self {
        let is_done = [vec![false; before.len()], vec![false; after.len()]];
        let mut matching =
            Self { before, after, sources: vec![None; after.len()], is_done, has_ids: false, is_spared: &|_| false };
        if before.is_empty() {
            return matching;
        }

        // The caller may pass `Same(was)` in place of an item, to say that it is that old item, unchanged.
        for (is, item) in after.iter().enumerate() {
            if let Snapshot::Same(was) = item {
                matching.pair(*was, is);
            }
        }

        // `id_key` is the field that identifies items in the schema. An item that has it is paired by that or not at
        // all, so all such items count as done, and no later pass guesses about them.
        if let Some(key) = id_key {
            let ids = matching.unpaired_tokens(&|item| id_of(item, key).map(print));
            matching.pair_equal(&ids);
            for (side, ids) in ids.iter().enumerate() {
                for (_, at) in ids {
                    matching.is_done[side][*at] = true;
                }
                matching.has_ids |= !ids.is_empty();
            }
        }

        // Any other field `id` is only a hint, which counts less than equality.
        matching.pair_equal(&matching.unpaired_tokens(&|item| Some(print(item))));
        matching.pair_equal(&matching.unpaired_tokens(&|item| id_of(item, "id").map(print)));
        matching.pair_similar(left_out);
        matching
    }

    /// Also pairs items whose strings were edited, wherever they stand, if an unpaired old item `is_at_stake`: it would
    /// lose data that the caller does not know. A new item that is taken for an old one is lost to a concurrent removal
    /// of that, so it is not worth the risk otherwise.
    pub(crate) fn by_resemblance(mut self, is_at_stake: &dyn Fn(usize) -> bool) -> Self {
        let unpaired = self.unpaired();
        if unpaired[NEW].is_empty() || !unpaired[OLD].iter().any(|was| is_at_stake(*was)) {
            return self;
        }
        for (was, is) in resembling(self.before, self.after, &unpaired) {
            if !have_other_ids(&self.before[was], &self.after[is]) {
                self.pair(was, is);
            }
        }
        self
    }

    /// Names the old items that are paired by their position even with a row that has nothing in common with them.
    pub(crate) fn sparing(self, is_spared: &'a dyn Fn(usize) -> bool) -> Self {
        Self { is_spared, ..self }
    }

    /// Returns the indexes of the old and of the new items that may still be paired.
    pub(crate) fn unpaired(&self) -> [Vec<usize>; 2] {
        [OLD, NEW].map(|side| (0..self.is_done[side].len()).filter(|at| !self.is_done[side][*at]).collect())
    }

    /// Also pairs items that have little but their place in common, and returns the old index of each new item. It
    /// works within each *gap*: the unpaired items between two pairs that keep their order.
    ///
    /// `has_parts` tells whether an item can be edited in part. `has_tuples` says that a short list of numbers is a
    /// tuple.
    pub(crate) fn by_position(mut self, has_parts: &dyn Fn(&Snapshot) -> bool, has_tuples: bool) -> Vec<Option<usize>> {
        for [gone, come] in self.gaps() {
            // If a gap has kept its length, its items pair in order. Otherwise a new item takes the first of the next
            // few old ones that it resembles.
            let mut remaining = &gone[..];
            for is in &come {
                let is_edit =
                    |was: &usize| has_parts(&self.before[*was]) && resembles(&self.before[*was], &self.after[*is]);
                let found = remaining.iter().take(TUPLE_MAX).position(|was| gone.len() == come.len() || is_edit(was));
                if let Some(nth) = found {
                    // An item with another id stays unpaired. It also proves that ids tell the items of this list
                    // apart.
                    if is_replaced(&self.before[remaining[nth]], &self.after[*is]) {
                        self.has_ids = true;
                    } else if !self.is_other_row(remaining[nth], *is, has_parts) {
                        self.pair(remaining[nth], *is);
                    }
                    remaining = &remaining[nth + 1..];
                }
            }
        }

        let is_swapped_for_other = |at: usize| self.sources[at] != Some(at) && self.is_other_row(at, at, has_parts);
        if self.is_edited_in_place(has_tuples) && !(0..self.after.len()).any(is_swapped_for_other) {
            return (0..self.after.len()).map(Some).collect();
        }
        self.sources
    }

    /// Returns whether two rows have nothing in common. Pairing them would pass a concurrent edit of the old one, such
    /// as a tick, to a row that it was not meant for, and nobody would be told.
    fn is_other_row(&self, was: usize, is: usize, has_parts: &dyn Fn(&Snapshot) -> bool) -> bool {
        // Nothing but its position identifies a row without strings, such as a blank one or `{ x: 1, y: 2 }`.
        let is_named = |item: &Snapshot| {
            let mut leaves = Vec::new();
            add_leaves(item, (0, 0), &mut leaves);
            has_parts(item) && leaves.iter().any(|(leaf, _)| votes_of(*leaf) > 1)
        };
        let old = &self.before[was];
        let new = &self.after[is];
        !has_common_part(old, new) && is_named(old) && is_named(new) && !(self.is_spared)(was)
    }

    /// Pairs an old and a new item, unless one of them is done already or `was` is out of range.
    fn pair(&mut self, was: usize, is: usize) {
        if self.is_done[OLD].get(was) == Some(&false) && !self.is_done[NEW][is] {
            self.is_done[OLD][was] = true;
            self.is_done[NEW][is] = true;
            self.sources[is] = Some(was);
        }
    }

    /// Returns a token for each old and each new item that is not done, and for which `hash_of` gives a hash.
    fn unpaired_tokens(&self, hash_of: &dyn Fn(&Snapshot) -> Option<u64>) -> [Vec<Token>; 2] {
        [OLD, NEW].map(|side| {
            let items = [self.before, self.after][side].iter().enumerate();
            items
                .filter(|(at, _)| !self.is_done[side][*at])
                .filter_map(|(at, item)| Some((hash_of(item)?, at)))
                .collect()
        })
    }

    /// Pairs the items whose tokens have equal hashes. Of many equal items, those that keep their index or their order
    /// come first.
    fn pair_equal(&mut self, tokens: &[Vec<Token>; 2]) {
        let unpaired = |this: &Self| {
            [OLD, NEW]
                .map(|side| tokens[side].iter().copied().filter(|it| !this.is_done[side][it.1]).collect::<Vec<_>>())
        };

        // Pair the common start.
        let prefix = tokens[OLD].iter().zip(&tokens[NEW]).take_while(|(old, new)| old.0 == new.0);
        for (old, new) in prefix {
            self.pair(old.1, new.1);
        }

        // Pair the common end. If the list has kept its length, pair the items that have kept their index instead.
        let keeps_length = self.before.len() == self.after.len();
        for (old, new) in tokens[OLD].iter().rev().zip(tokens[NEW].iter().rev()) {
            if old.0 == new.0 && (!keeps_length || old.1 == new.1) {
                self.pair(old.1, new.1);
            } else if !keeps_length {
                break;
            }
        }

        // Pair the items that have kept their order.
        let [old, new] = unpaired(self);
        for (was, is) in align(&old, &new) {
            self.pair(was, is);
        }

        // The rest has moved. Each takes the first equal old item that is still free. Those are taken in order, so a
        // binary search finds it.
        let [old, new] = unpaired(self);
        let old = Index::new(old);
        for (hash, is) in new {
            let equal = old.get(hash);
            if let Some((_, was)) = equal.get(equal.partition_point(|(_, was)| self.is_done[OLD][*was])) {
                self.pair(*was, is);
            }
        }
    }

    /// Pairs edited items by the values that only one old item has, such as a title. Each such value in a new item is
    /// a vote for that old one. `left_out` reads an old item that the caller has left out as unchanged.
    fn pair_similar(&mut self, left_out: &dyn Fn(usize) -> Snapshot) {
        let has_parts = |item: &Snapshot| !matches!(item, Snapshot::Scalar(_)) && !is_numeric(item);
        // List the unpaired items that have parts. Only their indexes matter, so all get the hash 0.
        let [gone, come] = self.unpaired_tokens(&|item| has_parts(item).then_some(0));

        // If just one item differs, and has kept its index, `by_position` will pair it. Returning early then spares
        // reading all the old items that the caller has left out.
        let is_one_edit = gone.len() == 1 && gone == come && self.before.len() == self.after.len();
        if gone.is_empty()
            || come.is_empty()
            || is_one_edit && self.before.iter().any(|it| matches!(it, Snapshot::Same(_)))
        {
            return;
        }

        // Index the values of all old items. Paired ones count too, as a value that they share identifies no item.
        let mut owners = Vec::new();
        for (was, item) in self.before.iter().enumerate() {
            let read = matches!(item, Snapshot::Same(_)).then(|| left_out(was));
            add_leaves(read.as_ref().unwrap_or(item), (0, was), &mut owners);
        }
        let owners = Index::new(owners);

        // Count the votes. Each is a token `(was, weight)`, so that an index groups them by old item. One number alone,
        // which weighs 1, is too weak for an item that has strings, none of which matches.
        let mut candidates = Vec::new();
        for (_, is) in come {
            let mut leaves = Vec::new();
            add_leaves(&self.after[is], (0, is), &mut leaves);
            let has_strings = leaves.iter().any(|(leaf, _)| votes_of(*leaf) > 1);
            let vote_for_only_owner = |(leaf, _): &Token| {
                if let [(_, was)] = owners.get(*leaf) { Some((*was as u64, votes_of(*leaf))) } else { None }
            };
            for votes_for_one in Index::new(leaves.iter().filter_map(vote_for_only_owner).collect()).groups() {
                let votes = votes_for_one.iter().map(|(_, weight)| weight).sum();
                let was = votes_for_one[0].0 as usize;
                candidates.extend((votes > 1 || !has_strings).then_some(Candidate { votes, was, is }));
            }
        }

        // An index sorts ascending, so the inverted score puts the most votes first. An unchanged index breaks a tie.
        let rank = |(nth, Candidate { votes, was, is }): (usize, &Candidate)| {
            (!(2 * *votes as u64 + u64::from(was == is)), nth)
        };
        for (_, nth) in Index::new(candidates.iter().enumerate().map(rank).collect()).groups().through(|equal| equal) {
            let Candidate { was, is, .. } = candidates[*nth];
            if !have_other_ids(&self.before[was], &self.after[is]) {
                self.pair(was, is);
            }
        }
    }

    /// Returns the unpaired old and new items between each two neighbours among the pairs that keep their order. A gap
    /// that has no items at all on one side is left out.
    fn gaps(&self) -> Vec<[Vec<usize>; 2]> {
        // A pair behind both ends closes the last gap.
        let mut sources = self.sources.clone();
        sources.push(Some(self.before.len()));

        // `rising` marks the longest series of pairs that keep their order. `start` has the old and the new index
        // behind the previous one of them.
        let mut gaps = Vec::new();
        let mut start = [0, 0];
        for (is, stays) in rising(&sources).into_iter().enumerate() {
            if !stays {
                continue;
            }
            let Some(was) = sources[is] else { continue };
            if was > start[OLD] && is > start[NEW] {
                gaps.push(
                    [OLD, NEW]
                        .map(|side| (start[side]..[was, is][side]).filter(|at| !self.is_done[side][*at]).collect()),
                );
            }
            start = [was + 1, is + 1];
        }
        gaps
    }

    /// Returns whether values have changed at their positions, and some only happen to equal their old neighbours, as
    /// when the point `[1, 2]` moves to `[2, 3]`. Taking that for removals and insertions would let two such edits
    /// change the length.
    fn is_edited_in_place(&self, has_tuples: bool) -> bool {
        let len = self.after.len();
        let displaced: Vec<_> = (0..len).filter(|is| self.sources[*is] != Some(*is)).collect();
        let all_displaced = |test: &dyn Fn(&Snapshot) -> bool| {
            displaced.iter().all(|at| test(&self.before[*at]) && test(&self.after[*at]))
        };
        // An edit in place keeps the length, and needs the data of each displaced item, which a `Same` lacks.
        if self.before.len() != len
            || self.has_ids
            || displaced.is_empty()
            || !all_displaced(&|it| !matches!(it, Snapshot::Same(_)))
        {
            return false;
        }

        // A value that the old list has several times is weak evidence of a move.
        let prints = Index::new(self.before.iter().map(|item| (print(item), 0)).collect());
        let are_moved_values_common = displaced
            .iter()
            .filter_map(|is| self.sources[*is])
            .all(|was| prints.get(print(&self.before[was])).len() > 1);

        // By the pairs, each item that does not keep its order costs a removal and an insertion. In place, each
        // displaced item costs one write.
        let cost_by_pairs = 2 * rising(&self.sources).iter().filter(|stays| !**stays).count();
        let is_no_dearer = cost_by_pairs >= displaced.len();
        let is_cheaper = cost_by_pairs > displaced.len();

        let has_new_values = self.sources.contains(&None);
        match (has_new_values, all_displaced(&is_numeric)) {
            // Numbers have no identity, and those of a tuple never move.
            (true, true) => has_tuples && len <= TUPLE_MAX || is_no_dearer,
            // The same numbers in another order have moved, unless they are a pair or some are equal.
            (false, true) => len == 2 || is_no_dearer && prints.groups().count() < len,
            // Other items keep their pairs, unless these are weak or plain values save writes.
            (true, false) => {
                is_no_dearer && are_moved_values_common
                    || is_cheaper && all_displaced(&|it| matches!(it, Snapshot::Scalar(_)))
            }
            (false, false) => is_no_dearer && are_moved_values_common,
        }
    }
}

/// Returns the id that an item has in the field `key`. Null is no id.
pub(crate) fn id_of<'s>(item: &'s Snapshot, key: &str) -> Option<&'s Snapshot> {
    item.get(key).filter(|id| !matches!(id, Snapshot::Absent | Snapshot::Scalar(Value::Null)))
}

/// Returns whether both items have a field `id`, and these differ.
fn have_other_ids(old: &Snapshot, new: &Snapshot) -> bool {
    id_of(old, "id").zip(id_of(new, "id")).is_some_and(|(old, new)| old != new)
}

/// Returns whether a new item is another one than the old item at its position. That is so if it has another `id`,
/// unless that is all that was changed.
fn is_replaced(old: &Snapshot, new: &Snapshot) -> bool {
    have_other_ids(old, new) && new.entries().iter().filter(|(key, data)| old.under(key) != Some(data)).count() > 1
}

/// Like [`resembles`], but one old word that begins a new one is enough, and the items of inner lists may have shifted.
fn has_common_part(old: &Snapshot, new: &Snapshot) -> bool {
    /// So many words and inner items are compared, which keeps the time linear.
    const PARTS_MAX: usize = 16;
    /// Shorter words are found in too many texts.
    const WORD_BYTES_MIN: usize = 3;

    match (old, new) {
        _ if resembles(old, new) => true,
        (Snapshot::Scalar(Value::Text(old)), Snapshot::Scalar(Value::Text(new))) => {
            let mut words = old.split_ascii_whitespace().filter(|word| word.len() >= WORD_BYTES_MIN).take(PARTS_MAX);
            words.any(|word| new.split_ascii_whitespace().any(|other| other.starts_with(word)))
        }
        (Snapshot::Map(entries), _) => {
            entries.iter().any(|(key, old)| new.under(key).is_some_and(|new| has_common_part(old, new)))
        }
        (Snapshot::List(old, _), Snapshot::List(new, _)) => {
            old.iter().take(PARTS_MAX).any(|old| new.iter().take(PARTS_MAX).any(|new| has_common_part(old, new)))
        }
        (Snapshot::Foreign(_, old), Snapshot::Foreign(_, new)) => has_common_part(old, new),
        _ => false,
    }
}

/// Returns whether an item is a scalar other than a string, or a list of only such at any depth.
pub(crate) fn is_numeric(item: &Snapshot) -> bool {
    match item {
        Snapshot::Scalar(value) => !matches!(value, Value::Text(_)),
        Snapshot::List(items, _) => items.iter().all(is_numeric),
        _ => false,
    }
}

/// Returns a fingerprint of data. Equal data has equal prints, also if it leaves empty fields out. That of empty data
/// is 0.
pub(crate) fn print(data: &Snapshot) -> u64 {
    match data {
        Snapshot::Absent | Snapshot::Same(_) | Snapshot::Scalar(Value::Bool(false)) => 0,
        Snapshot::Scalar(Value::Text(text)) if text.is_empty() => 0,
        Snapshot::Scalar(value) => integer(value).map_or_else(|| hash::of(0, value), |int| int as u64),
        Snapshot::Foreign(_, blocks) => print(blocks),
        Snapshot::List(items, _) => items.iter().fold(0, |all, item| mix(all, print(item))),
        Snapshot::Map(entries) => entries.iter().fold(0, |all, (key, data)| match print(data) {
            0 => all,
            data => all.wrapping_add(mix(hash::of(0, key), data)),
        }),
    }
}

/// Hashes two hashes into one. Their order matters.
pub(crate) fn mix(one: u64, other: u64) -> u64 {
    hash::xxh3_64(&(u128::from(one) << 64 | u128::from(other)).to_le_bytes())
}

/// Adds a token for each [telling](is_telling) value in the data of one item. Its hash covers the value and its path,
/// and is odd for a string. `path` is the hash of the path so far, and `item` the index that the tokens get.
fn add_leaves(data: &Snapshot, (path, item): Token, leaves: &mut Vec<Token>) {
    match data {
        Snapshot::Map(entries) => {
            for (key, data) in entries {
                add_leaves(data, (mix(path, hash::of(0, key)), item), leaves);
            }
        }
        Snapshot::List(items, _) => {
            for (data, nth) in items.iter().zip(0..) {
                add_leaves(data, (mix(path, nth), item), leaves);
            }
        }
        Snapshot::Foreign(_, blocks) => add_leaves(blocks, (path, item), leaves),
        leaf if is_telling(leaf) => leaves.push((mix(path, print(leaf)) << 1 | u64::from(!is_numeric(leaf)), item)),
        _ => {}
    }
}

/// Returns the weight of a hash from [`add_leaves`] as evidence. A string counts more: numbers pass from one item to
/// another, as ranks and prices do, and strings seldom do.
pub(crate) fn votes_of(leaf: u64) -> usize {
    if leaf % 2 == 1 { 4 } else { 1 }
}

/// Returns whether a value can identify an item. Null, booleans, 0 and the empty string cannot.
pub(crate) fn is_telling(leaf: &Snapshot) -> bool {
    print(leaf) != 0 && !matches!(leaf, Snapshot::Scalar(Value::Null | Value::Bool(_)))
}

/// Returns whether some part of an old item is still in the new one: a number, or the ends of a string that make up
/// half of the shorter one.
fn resembles(old: &Snapshot, new: &Snapshot) -> bool {
    match (old, new) {
        (Snapshot::Scalar(Value::Text(old)), Snapshot::Scalar(Value::Text(new))) => {
            let head = old.bytes().zip(new.bytes()).take_while(|(old, new)| old == new).count();
            let tail = old.bytes().rev().zip(new.bytes().rev()).take_while(|(old, new)| old == new).count();
            (1..=2 * (head + tail)).contains(&old.len().min(new.len()))
        }
        (Snapshot::Map(entries), _) => {
            !have_other_ids(old, new)
                && entries.iter().any(|(key, old)| new.under(key).is_some_and(|new| resembles(old, new)))
        }
        (Snapshot::List(old, _), Snapshot::List(new, _)) => old.iter().zip(new).any(|(old, new)| resembles(old, new)),
        (Snapshot::Foreign(_, old), Snapshot::Foreign(_, new)) => resembles(old, new),
        _ => old == new && is_telling(old),
    }
}

/// The elements of a set, with an index of their hashes for fast tests of membership.
pub(crate) struct Members<'a>(&'a [Snapshot], Index);

impl<'a> Members<'a> {
    pub(crate) fn new(elements: &'a [Snapshot]) -> Self {
        Self(elements, Index::new(elements.iter().map(exact_print).zip(0..).collect()))
    }

    /// Returns whether the set has an element. Hashes may collide, so it compares the candidates too.
    pub(crate) fn has(&self, element: &Snapshot) -> bool {
        self.1.get(exact_print(element)).iter().any(|(_, at)| self.0[*at] == *element)
    }
}

/// Returns a fingerprint like [`print()`], but one in which empty fields count.
pub(crate) fn exact_print(data: &Snapshot) -> u64 {
    match data {
        Snapshot::List(items, _) => items.iter().fold(1, |all, item| mix(all, exact_print(item))),
        Snapshot::Map(entries) => {
            entries.iter().fold(2, |all, (key, data)| mix(all ^ hash::of(0, key), exact_print(data)))
        }
        Snapshot::Scalar(value) => hash::of(0, integer(value).map(Value::Int).as_ref().unwrap_or(value)),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the old index of each new item, in a list that is no tuple.
    fn matched<T: Copy + Into<Value>>(before: &[T], after: &[T]) -> Vec<Option<usize>> {
        let snapshots = |items: &[T]| items.iter().map(|item| Snapshot::Scalar((*item).into())).collect::<Vec<_>>();
        let before = snapshots(before);
        let after = snapshots(after);
        Matching::by_content(&before, &after, None, &|_| Snapshot::Absent).by_position(&|_| false, false)
    }

    #[test]
    fn two_numbers_that_swap_are_edited_in_place_but_three_have_moved() {
        assert_eq!(matched(&[1, 2], &[2, 1]), [Some(0), Some(1)]);
        assert_eq!(matched(&[1, 2, 3], &[3, 2, 1]), [Some(2), Some(1), Some(0)]);
    }

    /// Two writes in place cost as much as one removal and one insertion.
    #[test]
    fn at_equal_cost_numbers_are_edited_in_place_and_strings_keep_their_identity() {
        assert_eq!(matched(&[1, 2], &[2, 3]), [Some(0), Some(1)]);
        assert_eq!(matched(&["a", "b"], &["b", "c"]), [Some(1), None]);
    }
}
