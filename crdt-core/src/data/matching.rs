//! Which item of a list is which of an earlier one. A wrong guess never changes what the caller reads afterwards. But concurrent
//! edits, and fields that the caller does not know, are lost or end up in another item.

use alloc::vec;
use alloc::vec::Vec;

use super::resemblance::resembling;
use super::snapshot::Snapshot;
use crate::Value;
use crate::collections::align::{Index, Token, align, rising};
use crate::collections::hash;
use crate::collections::nested::Nested as _;
use crate::value::convert::integer;

/// In JSON, so few numbers are a point, a colour or a matrix: each position has its own meaning.
pub(crate) const TUPLE_MAX: usize = 16;

/// For each item of `after`, its index in `before`, if their content says so.
#[must_use]
pub fn sources(before: &[Snapshot], after: &[Snapshot]) -> Vec<Option<usize>> {
    Matching::by_content(before, after, None, &|_| Snapshot::Absent).sources
}

pub(crate) struct Matching<'a> {
    before: &'a [Snapshot],
    after: &'a [Snapshot],
    /// For each new item, the old one.
    pub(crate) sources: Vec<Option<usize>>,
    /// Which old and new items are paired, or are no other item as they have an id.
    is_done: [Vec<bool>; 2],
    has_ids: bool,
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
        let mut matching = Self { before, after, sources: vec![None; after.len()], is_done, has_ids: false };
        if before.is_empty() {
            return matching;
        }

        for (is, item) in after.iter().enumerate() {
            if let Snapshot::Same(was) = item {
                matching.pair(*was, is);
            }
        }

        if let Some(key) = id_key {
            let ids = matching.open(&|item| id_of(item, key).map(print));
            matching.pair_equal(&ids);
            for (side, ids) in ids.iter().enumerate() {
                ids.iter().for_each(|(_, at)| matching.is_done[side][*at] = true);
                matching.has_ids |= !ids.is_empty();
            }
        }

        matching.pair_equal(&matching.open(&|item| Some(print(item))));
        matching.pair_equal(&matching.open(&|item| id_of(item, "id").map(print)));
        matching.pair_similar(left_out);
        matching
    }

    /// Also pairs items whose strings were edited, wherever they stand, if one `is_at_stake`: it would lose unknown data. A new item
    /// that is taken for an old one is lost to a concurrent removal of that, so it is not worth the risk otherwise.
    pub(crate) fn by_resemblance(mut self, is_at_stake: &dyn Fn(usize) -> bool) -> Self {
        let unpaired = self.unpaired();
        if unpaired[1].is_empty() || !unpaired[0].iter().any(|was| is_at_stake(*was)) {
            return self;
        }
        for (was, is) in resembling(self.before, self.after, &unpaired) {
            if !have_other_ids(&self.before[was], &self.after[is]) {
                self.pair(was, is);
            }
        }
        self
    }

    /// The old and new items that may still be paired.
    pub(crate) fn unpaired(&self) -> [Vec<usize>; 2] {
        [0, 1].map(|side| (0..self.is_done[side].len()).filter(|at| !self.is_done[side][*at]).collect())
    }

    /// Also pairs items that have only their place in common.
    pub(crate) fn by_position(mut self, has_parts: &dyn Fn(&Snapshot) -> bool, has_tuples: bool) -> Vec<Option<usize>> {
        for [gone, come] in self.gaps() {
            let mut left = &gone[..];
            for is in &come {
                let is_edit =
                    |was: &usize| has_parts(&self.before[*was]) && resembles(&self.before[*was], &self.after[*is]);
                if let Some(nth) = left.iter().take(TUPLE_MAX).position(|was| gone.len() == come.len() || is_edit(was))
                {
                    if is_replaced(&self.before[left[nth]], &self.after[*is]) {
                        self.has_ids = true;
                    } else {
                        self.pair(left[nth], *is);
                    }
                    left = &left[nth + 1..];
                }
            }
        }
        if self.is_edited_in_place(has_tuples) { (0..self.after.len()).map(Some).collect() } else { self.sources }
    }

    fn pair(&mut self, was: usize, is: usize) {
        if self.is_done[0].get(was) == Some(&false) && !self.is_done[1][is] {
            self.is_done[0][was] = true;
            self.is_done[1][is] = true;
            self.sources[is] = Some(was);
        }
    }

    /// The marks of the old and new items that are not done.
    fn open(&self, mark: &dyn Fn(&Snapshot) -> Option<u64>) -> [Vec<Token>; 2] {
        [0, 1].map(|side| {
            let items = [self.before, self.after][side].iter().enumerate();
            items.filter(|(at, _)| !self.is_done[side][*at]).filter_map(|(at, item)| Some((mark(item)?, at))).collect()
        })
    }

    /// Of many equal items, those that keep their index or their order come first.
    fn pair_equal(&mut self, marks: &[Vec<Token>; 2]) {
        let left = |this: &Self| {
            [0, 1].map(|side| marks[side].iter().copied().filter(|it| !this.is_done[side][it.1]).collect::<Vec<_>>())
        };
        let ends = marks[0].iter().zip(&marks[1]).take_while(|(old, new)| old.0 == new.0);
        ends.for_each(|(old, new)| self.pair(old.1, new.1));

        let keeps_length = self.before.len() == self.after.len();
        for (old, new) in marks[0].iter().rev().zip(marks[1].iter().rev()) {
            if old.0 == new.0 && (!keeps_length || old.1 == new.1) {
                self.pair(old.1, new.1);
            } else if !keeps_length {
                break;
            }
        }

        let [old, new] = left(self);
        align(&old, &new).into_iter().for_each(|(was, is)| self.pair(was, is));
        let [old, new] = left(self);
        let old = Index::new(old);
        for (mark, is) in new {
            let equal = old.get(mark);
            if let Some((_, was)) = equal.get(equal.partition_point(|(_, was)| self.is_done[0][*was])) {
                self.pair(*was, is);
            }
        }
    }

    /// An edited item mostly keeps values that no other item has, such as its title.
    fn pair_similar(&mut self, left_out: &dyn Fn(usize) -> Snapshot) {
        let [gone, come] = self.open(&|item| (!matches!(item, Snapshot::Scalar(_)) && !is_numeric(item)).then_some(0));
        let is_one_edit = gone.len() == 1 && gone == come && self.before.len() == self.after.len();
        if gone.is_empty()
            || come.is_empty()
            || is_one_edit && self.before.iter().any(|it| matches!(it, Snapshot::Same(_)))
        {
            return;
        }

        let mut owners = Vec::new();
        for (was, item) in self.before.iter().enumerate() {
            let read = matches!(item, Snapshot::Same(_)).then(|| left_out(was));
            add_leaves(read.as_ref().unwrap_or(item), (0, was), &mut owners);
        }

        let owners = Index::new(owners);
        let mut candidates = Vec::new();
        for (_, is) in come {
            let mut leaves = Vec::new();
            add_leaves(&self.after[is], (0, is), &mut leaves);
            let has_strings = leaves.iter().any(|(leaf, _)| votes_of(*leaf) > 1);
            let only = |(leaf, _): &Token| {
                if let [(_, was)] = owners.get(*leaf) { Some((*was as u64, votes_of(*leaf))) } else { None }
            };
            for votes in Index::new(leaves.iter().filter_map(only).collect()).groups() {
                let count = votes.iter().map(|(_, count)| count).sum();
                candidates.extend((count > 1 || !has_strings).then_some((count, votes[0].0 as usize, is)));
            }
        }

        let rank = |(nth, (votes, was, is)): (usize, &(usize, usize, usize))| {
            (!(2 * *votes as u64 + u64::from(was == is)), nth)
        };
        for (_, nth) in Index::new(candidates.iter().enumerate().map(rank).collect()).groups().through(|equal| equal) {
            let (_, was, is) = candidates[*nth];
            if !have_other_ids(&self.before[was], &self.after[is]) {
                self.pair(was, is);
            }
        }
    }

    /// The old and new items that are not done, between each two that stay.
    fn gaps(&self) -> Vec<[Vec<usize>; 2]> {
        let mut sources = self.sources.clone();
        sources.push(Some(self.before.len()));
        let mut gaps = Vec::new();
        let mut start = [0, 0];
        for (is, stays) in rising(&sources).into_iter().enumerate() {
            let Some(was) = sources[is].filter(|_| stays) else { continue };
            if was > start[0] && is > start[1] {
                gaps.push(
                    [0, 1].map(|side| (start[side]..[was, is][side]).filter(|at| !self.is_done[side][*at]).collect()),
                );
            }
            start = [was + 1, is + 1];
        }
        gaps
    }

    /// Whether values changed at their positions, and some only happen to equal their old neighbours. Taking that for removals and
    /// insertions would let two such edits change the length.
    fn is_edited_in_place(&self, has_tuples: bool) -> bool {
        let len = self.after.len();
        let displaced: Vec<_> = (0..len).filter(|is| self.sources[*is] != Some(*is)).collect();
        let all = |is_so: &dyn Fn(&Snapshot) -> bool| {
            displaced.iter().all(|at| is_so(&self.before[*at]) && is_so(&self.after[*at]))
        };
        if self.before.len() != len
            || self.has_ids
            || displaced.is_empty()
            || !all(&|it| !matches!(it, Snapshot::Same(_)))
        {
            return false;
        }

        let prints = Index::new(self.before.iter().map(|item| (print(item), 0)).collect());
        let is_common = displaced
            .iter()
            .filter_map(|is| self.sources[*is])
            .all(|was| prints.get(print(&self.before[was])).len() > 1);
        let saved = (2 * rising(&self.sources).iter().filter(|stays| !**stays).count()).cmp(&displaced.len());
        match (self.sources.contains(&None), all(&is_numeric)) {
            (true, true) => has_tuples && len <= TUPLE_MAX || saved.is_ge(),
            (false, true) => len == 2 || saved.is_ge() && prints.groups().count() < len,
            (true, false) => {
                saved.is_ge() && is_common || saved.is_gt() && all(&|it| matches!(it, Snapshot::Scalar(_)))
            }
            (false, false) => saved.is_ge() && is_common,
        }
    }
}

pub(crate) fn id_of<'s>(item: &'s Snapshot, key: &str) -> Option<&'s Snapshot> {
    item.get(key).filter(|id| !matches!(id, Snapshot::Absent | Snapshot::Scalar(Value::Null)))
}

fn have_other_ids(old: &Snapshot, new: &Snapshot) -> bool {
    id_of(old, "id").zip(id_of(new, "id")).is_some_and(|(old, new)| old != new)
}

/// An item with another `id` is another item, unless that is all that was changed.
fn is_replaced(old: &Snapshot, new: &Snapshot) -> bool {
    have_other_ids(old, new) && new.entries().iter().filter(|(key, data)| old.under(key) != Some(data)).count() > 1
}

/// Whether it has neither strings nor objects.
pub(crate) fn is_numeric(item: &Snapshot) -> bool {
    match item {
        Snapshot::Scalar(value) => !matches!(value, Value::Text(_)),
        Snapshot::List(items, _) => items.iter().all(is_numeric),
        _ => false,
    }
}

/// Equal data has equal prints, also if it leaves empty fields out. That of empty data is 0.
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

pub(crate) fn mix(one: u64, other: u64) -> u64 {
    hash::xxh3_64(&(u128::from(one) << 64 | u128::from(other)).to_le_bytes())
}

/// Adds a hash of each telling value with its path, for one item. That of a string is odd.
fn add_leaves(data: &Snapshot, (path, item): Token, leaves: &mut Vec<Token>) {
    match data {
        Snapshot::Map(entries) => {
            entries.iter().for_each(|(key, data)| add_leaves(data, (mix(path, hash::of(0, key)), item), leaves));
        }
        Snapshot::List(items, _) => {
            items.iter().zip(0..).for_each(|(data, nth)| add_leaves(data, (mix(path, nth), item), leaves))
        }
        Snapshot::Foreign(_, blocks) => add_leaves(blocks, (path, item), leaves),
        leaf if is_telling(leaf) => leaves.push((mix(path, print(leaf)) << 1 | u64::from(!is_numeric(leaf)), item)),
        _ => {}
    }
}

/// Numbers pass from one item to another, as ranks and prices do. Strings seldom do.
pub(crate) fn votes_of(leaf: u64) -> usize {
    if leaf % 2 == 1 { 4 } else { 1 }
}

pub(crate) fn is_telling(leaf: &Snapshot) -> bool {
    print(leaf) != 0 && !matches!(leaf, Snapshot::Scalar(Value::Null | Value::Bool(_)))
}

/// Whether some part of an item is still in the data: a number, or half of a string.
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

/// The elements of a set.
pub(crate) struct Members<'a>(&'a [Snapshot], Index);

impl<'a> Members<'a> {
    pub(crate) fn new(elements: &'a [Snapshot]) -> Self {
        Self(elements, Index::new(elements.iter().map(exact_print).zip(0..).collect()))
    }

    pub(crate) fn has(&self, element: &Snapshot) -> bool {
        self.1.get(exact_print(element)).iter().any(|(_, at)| self.0[*at] == *element)
    }
}

/// Like [`print`], but empty fields count.
fn exact_print(data: &Snapshot) -> u64 {
    match data {
        Snapshot::List(items, _) => items.iter().fold(1, |all, item| mix(all, exact_print(item))),
        Snapshot::Map(entries) => {
            entries.iter().fold(2, |all, (key, data)| mix(all ^ hash::of(0, key), exact_print(data)))
        }
        Snapshot::Scalar(value) => hash::of(0, integer(value).map(Value::Int).as_ref().unwrap_or(value)),
        _ => 0,
    }
}
