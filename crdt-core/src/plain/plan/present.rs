//! Finds the items of a base among those that a list has at present.
//!
//! A base with ids is looked up by them. A base that went through JSON has none, and others may have edited its items
//! since. The rule for it: a wrong pair would edit somebody else's item, while a missing pair only causes a report. So
//! an item is paired only with evidence, and counts as removed otherwise.
//!
//! ```text
//! base                           stored                           result
//! { name: "bolt", unit: "kg" }   { name: "screw", unit: "kg" }    paired, if "screw" was written later
//! { name: "bolt", unit: "kg" }   { name: "washer", unit: "kg" }   not paired, if it was created as "washer"
//! ```
//!
//! The evidence is a hash of each string and number in an item, with the keys above it. Such a leaf is a vote for an
//! item if no other has it, and a string has more votes than a number. `print` hashes all content of an item.

use alloc::vec;
use alloc::vec::Vec;

use super::Planner;
use super::creation::{Creation, dots_below};
use super::list::indexes_of;
use crate::Value;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::collections::align::{Index, Token, rising};
use crate::collections::hash;
use crate::collections::nested::Nested as _;
use crate::data::change::Step;
use crate::data::matching::{Matching, TUPLE_MAX, id_of, is_numeric, is_telling, mix, print, votes_of};
use crate::plain::{Shape, Snapshot};
use crate::types::view::{View, item};

/// Returns for each item of `base` its index among the stored `items` of the list `now`, or `None` if it is gone or
/// cannot be recognised.
pub(super) fn stored_indexes(now: View<'_>, items: &[(Dot, View<'_>)], base: &Snapshot) -> Vec<Option<usize>> {
    match base {
        Snapshot::List(old, ids) if ids.len() != old.len() => recognise(now, items, old),
        Snapshot::List(_, ids) => indexes_of(ids, &items.iter().map(|(id, _)| *id).collect::<Vec<_>>()),
        _ => Vec::new(),
    }
}

/// Returns for each item of a base whether it may have been moved, given the index that each has now.
///
/// The longest subsequence that has kept its order counts as unmoved. Of two neighbours that have changed places,
/// either may be the moved one, so both count.
pub(super) fn displaced(stored_indexes: &[Option<usize>]) -> Vec<bool> {
    // Each entry first says whether the item has kept its order, and is overwritten with the result in turn.
    let mut is_moved = rising(stored_indexes);
    let mut last_found = None;
    for (base_index, stored_index) in stored_indexes.iter().enumerate() {
        is_moved[base_index] = stored_index.is_some() && !is_moved[base_index];
        // Detect a swap: the previous item of the base that is still there now stands right behind this one.
        if let Some(stored_index) = stored_index
            && let Some(previous) = last_found.replace(base_index)
            && stored_indexes[previous] == Some(stored_index + 1)
        {
            is_moved[previous] = true;
            is_moved[base_index] = true;
        }
    }
    is_moved
}

impl Planner {
    /// Returns true if the item `id`, which was paired with `base` by its content `row`, may be somebody else's new
    /// item instead. A save reports what it does to such an item.
    ///
    /// The stored data cannot always tell: an item that was edited, and a similar one that took its place and was then
    /// edited, can leave the same entries.
    pub(super) fn is_guess(&self, now: View<'_>, id: Dot, row: View<'_>, base: &Snapshot) -> bool {
        let stored = row.read();
        let step = item(id);

        // Scalars are paired although they differ only as the numbers of a tuple, where the position identifies them.
        if matches!(base, Snapshot::Scalar(_)) || is_certain(now, base, &stored) {
            return false;
        }

        // An item that this replica has created is not somebody else's, and the edits of others explain why it differs.
        let is_local = |replica| Some(replica) == self.writer;
        if is_local(id.replica()) && dots_below(now, &step).runs().any(|(replica, ..)| !is_local(replica)) {
            return false;
        }

        // The pair is a guess if their strings and numbers differ, or if the stored item has other data that the base
        // lacks.
        leaves(now, base, 0) != leaves(now, &stored, 0) || self.has_unseen(now, &step, base)
    }
}

/// Returns true if an item of the base and a stored item of `list` have the same content, or the same value in the
/// field that identifies items: the list's `id_key`, or else `id`.
fn is_certain(list: View<'_>, base: &Snapshot, stored: &Snapshot) -> bool {
    let key = list.shape.id_key.as_deref().unwrap_or("id");
    print(base) == print(stored) || id_of(base, key).is_some_and(|id| id_of(stored, key) == Some(id))
}

/// Returns the leaves of one item of `list`, each together with `index`, which names that item in an [`Index`].
fn leaves(list: View<'_>, row: &Snapshot, index: usize) -> Vec<Token> {
    let mut leaves = Vec::new();
    add_leaves(list.shape.item(), row, 0, index, &mut leaves);
    leaves
}

/// The items that each leaf occurs in, on both sides.
struct LeafOwners {
    base: Index,
    stored: Index,
}

/// The evidence for and against pairing an item of the base with a stored item.
struct Votes {
    /// The votes of the leaves that both have, and that no other item has on either side.
    kept: usize,
    /// The votes of the leaves that the item of the base has and the stored one lacks.
    lost: usize,
}

impl LeafOwners {
    fn new(list: View<'_>, base: &[Snapshot], stored: &[Snapshot]) -> Self {
        let index = |rows: &[Snapshot]| Index::new((0..rows.len()).through(|at| leaves(list, &rows[at], at)).collect());
        Self { base: index(base), stored: index(stored) }
    }

    /// Counts the votes for pairing the item of the base that has `base_leaves` with the item at `stored_index`.
    fn votes(&self, base_leaves: &[Token], stored_index: usize) -> Votes {
        let mut votes = Votes { kept: 0, lost: 0 };
        for (leaf, _) in base_leaves {
            // The owners of a leaf are sorted, so the first equals the last only if all are the same item.
            let is_in_one_item = |owners: &Index| owners.get(*leaf).first() == owners.get(*leaf).last();
            if self.stored.get(*leaf).binary_search(&(*leaf, stored_index)).is_err() {
                votes.lost += votes_of(*leaf);
            } else if is_in_one_item(&self.base) && is_in_one_item(&self.stored) {
                votes.kept += votes_of(*leaf);
            }
        }
        votes
    }
}

/// Does the work of [`stored_indexes`] for a base without ids. [`Matching`] only proposes pairs, first by content and
/// then by position, and each pair needs evidence.
fn recognise(now: View<'_>, items: &[(Dot, View<'_>)], base: &[Snapshot]) -> Vec<Option<usize>> {
    let stored = items.iter().map(|(_, item)| item.read()).collect::<Vec<_>>();
    let id_key = now.shape.id_key.as_deref();
    // The stored list takes the role of the old one, so that each item of the base gets a stored index.
    let matching = Matching::by_content(&stored, base, id_key, &|_| Snapshot::Absent);
    let by_content = matching.sources.clone();
    let by_position = matching.by_position(&|_| true, now.shape.is_json());

    // A few numbers in JSON are a tuple, such as a point or a colour. Their positions identify them.
    let is_number = |item: &Snapshot| matches!(item, Snapshot::Scalar(_)) && is_numeric(item);
    if now.shape.is_json() && base.len() == stored.len() && base.len() <= TUPLE_MAX && base.iter().all(is_number) {
        return by_position;
    }

    let mut owners = None;
    let is_certain = |base_index: usize, stored_index: usize| is_certain(now, &base[base_index], &stored[stored_index]);
    let mut has_evidence = |base_index: usize, stored_index: usize| {
        if is_certain(base_index, stored_index) {
            return true;
        }

        let owners = owners.get_or_insert_with(|| LeafOwners::new(now, base, &stored));
        let base_leaves = leaves(now, &base[base_index], base_index);
        let Votes { kept, lost } = owners.votes(&base_leaves, stored_index);
        let (id, row) = items[stored_index];
        let creation = Creation::new(now, id, row, &base[base_index]);

        // More than one vote takes a string or two numbers. An item that has neither lost nor gained a leaf needs no
        // votes. One that was never edited cannot have lost a leaf. And however alike it is, a stored item that was
        // created with another value than the base has is another item: it `contradicts_base`.
        let is_alike = match lost {
            0 => kept > 1 || base_leaves.len() == leaves(now, &stored[stored_index], stored_index).len(),
            _ => kept > 1 && kept >= lost && !creation.is_unedited,
        };
        is_alike && !creation.contradicts_base()
    };

    let mut found = vec![None; base.len()];
    let mut is_taken = vec![false; stored.len()];
    for proposals in [by_content, by_position] {
        for (base_index, proposal) in proposals.into_iter().enumerate() {
            let Some(stored_index) = proposal else { continue };
            if found[base_index].is_none() && !is_taken[stored_index] && has_evidence(base_index, stored_index) {
                found[base_index] = Some(stored_index);
                is_taken[stored_index] = true;
            }
        }
    }

    // A changed item that has also left its order may as well be a new one that resembles a removed one.
    for (base_index, has_moved) in displaced(&found).into_iter().enumerate() {
        found[base_index].take_if(|stored_index| has_moved && !is_certain(base_index, *stored_index));
    }
    found
}

/// Adds the leaves of `data` for the item at the index `row`. `path` is a hash of the keys above the data. Positions in
/// inner lists are no part of it, so a leaf stays the same when its neighbours change.
///
/// The lowest bit of a leaf is set for a string, which is how `votes_of` tells it from a number. A rich text is one
/// string.
fn add_leaves(shape: &Shape, data: &Snapshot, path: u64, row: usize, leaves: &mut Vec<Token>) {
    let is_tree = shape.kind() == Some(Kind::Tree);
    match data {
        _ if shape.kind() == Some(Kind::RichText) => {
            leaves.extend(Some(letter_sum(data)).filter(|sum| *sum != 0).map(|sum| (mix(path, sum) << 1 | 1, row)));
        }
        Snapshot::Map(entries) => {
            for (key, data) in entries {
                // The outlines of a tree keep the tree's shape, down to the `data` of each node.
                let inner = match key {
                    Value::Text(name) if shape.kind() == Some(Kind::Record) => shape.below(&Step::Field(name.clone())),
                    Value::Text(name) if is_tree && name != "data" => Some(shape),
                    _ => None,
                };
                add_leaves(inner.unwrap_or(shape.item()), data, mix(path, hash::of(0, key)), row, leaves);
            }
        }
        Snapshot::List(items, _) => {
            let inner = if is_tree { shape } else { shape.item() };
            for item in items {
                add_leaves(inner, item, path, row, leaves);
            }
        }
        leaf if is_telling(leaf) => leaves.push((mix(path, print(leaf)) << 1 | u64::from(!is_numeric(leaf)), row)),
        _ => {}
    }
}

/// Sums the hashes of a rich text's letters, without line breaks and embeds. The sum is equal for its blocks and for
/// the digest that a web page reads in their place, so the two can be compared.
pub(super) fn letter_sum(data: &Snapshot) -> u64 {
    let mut sum = 0_u64;
    let mut add = |more: u64| sum = sum.wrapping_add(more);
    match data {
        Snapshot::Scalar(Value::Text(text)) => {
            for it in text.chars().filter(|it| !matches!(it, '\n' | '\u{fffc}')) {
                add(mix(0, it.into()));
            }
        }
        Snapshot::Foreign(_, blocks) => add(letter_sum(blocks)),
        Snapshot::List(items, _) => {
            for item in items {
                add(letter_sum(item));
            }
        }
        _ => {
            for part in ["text", "content", "rows", "cells", "blocks"] {
                add(data.get(part).map_or(0, letter_sum));
            }
        }
    }
    sum
}
