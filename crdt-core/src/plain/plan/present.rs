//! Finds the items of a base among those that a list has now.

use alloc::vec;
use alloc::vec::Vec;

use super::Planner;
use super::creation::{Creation, dots_below};
use super::list::indexes_of;
use crate::collections::align::{Index, Token, rising};
use crate::collections::hash;
use crate::collections::nested::Nested as _;
use crate::data::matching::{Matching, TUPLE_MAX, id_of, is_numeric, is_telling, mix, print, votes_of};
use crate::plain::{Shape, Snapshot, View};
use crate::types::view::item;
use crate::{Dot, Kind, Step, Value};

/// Returns the present index of each item of a base, unless that item is gone or cannot be recognised.
pub(super) fn present(now: View<'_>, items: &[(Dot, View<'_>)], base: &Snapshot) -> Vec<Option<usize>> {
    match base {
        Snapshot::List(old, ids) if ids.len() != old.len() => recognise(now, items, old),
        Snapshot::List(_, ids) => indexes_of(ids, &items.iter().map(|(id, _)| *id).collect::<Vec<_>>()),
        _ => Vec::new(),
    }
}

/// Returns whether each item may have been moved. Of two neighbours that have changed places, that can be either.
pub(super) fn displaced(present: &[Option<usize>]) -> Vec<bool> {
    let mut is_moved = rising(present);
    let mut last = None;
    for (was, is) in present.iter().enumerate() {
        is_moved[was] = is.is_some() && !is_moved[was];
        if let Some(is) = is
            && let Some(before) = last.replace(was)
            && present[before] == Some(is + 1)
        {
            is_moved[before] = true;
            is_moved[was] = true;
        }
    }
    is_moved
}

impl Planner {
    /// Whether the item that was recognised as a row of a base without ids may be somebody else's new row instead. A row that was
    /// edited, and a similar one that took its place and was then edited, can leave the same entries.
    pub(super) fn is_guess(&self, now: View<'_>, (id, row): (Dot, View<'_>), base: &Snapshot) -> bool {
        let stored = row.read();
        let step = item(id);
        // Only the numbers of a tuple are paired although they differ.
        if matches!(base, Snapshot::Scalar(_)) || is_certain(now, base, &stored) {
            return false;
        }
        let is_own = |replica| Some(replica) == self.writer;
        if is_own(id.replica()) && dots_below(now, &step).runs().any(|(replica, ..)| !is_own(replica)) {
            return false;
        }
        leaves(now, base, 0) != leaves(now, &stored, 0) || self.has_unseen(now, &step, base)
    }
}

/// Whether two rows of a list have the same content or the same id.
fn is_certain(list: View<'_>, old: &Snapshot, stored: &Snapshot) -> bool {
    let key = list.shape.id_key.as_deref().unwrap_or("id");
    print(old) == print(stored) || id_of(old, key).is_some_and(|id| id_of(stored, key) == Some(id))
}

fn leaves(list: View<'_>, row: &Snapshot, index: usize) -> Vec<Token> {
    let mut leaves = Vec::new();
    add_leaves(list.shape.item(), row, (0, index), &mut leaves);
    leaves
}

/// Pairs the rows of a base without ids. A wrong pair would edit somebody else's row, and a missing one only causes a report. So
/// [`Matching`] merely proposes pairs, and each needs evidence.
fn recognise(now: View<'_>, items: &[(Dot, View<'_>)], old: &[Snapshot]) -> Vec<Option<usize>> {
    let stored = items.iter().map(|(_, item)| item.read()).collect::<Vec<_>>();
    let id_key = now.shape.id_key.as_deref();
    let matching = Matching::by_content(&stored, old, id_key, &|_| Snapshot::Absent);
    let [by_content, by_position] = [matching.sources.clone(), matching.by_position(&|_| true, now.shape.is_json())];
    let is_number = |it: &Snapshot| matches!(it, Snapshot::Scalar(_)) && is_numeric(it);

    // The numbers of a point or a colour are no rows.
    if now.shape.is_json() && old.len() == stored.len() && old.len() <= TUPLE_MAX && old.iter().all(is_number) {
        return by_position;
    }

    let leaves = |row: &Snapshot, index: usize| leaves(now, row, index);
    let mut owners = None;
    let mut present = vec![None; old.len()];
    let mut is_taken = vec![false; stored.len()];
    let is_certain = |was: usize, is: usize| is_certain(now, &old[was], &stored[is]);
    let mut is_same_row = |was: usize, is: usize| {
        if is_certain(was, is) {
            return true;
        }

        let [were, are] = owners.get_or_insert_with(|| {
            [old, &stored].map(|rows| Index::new((0..rows.len()).through(|at| leaves(&rows[at], at)).collect()))
        });
        let mine = leaves(&old[was], was);
        let mut kept = 0;
        let mut lost = 0;
        for (leaf, _) in &mine {
            let is_in_one_row = |owners: &Index| owners.get(*leaf).first() == owners.get(*leaf).last();
            if are.get(*leaf).binary_search(&(*leaf, is)).is_err() {
                lost += votes_of(*leaf);
            } else if is_in_one_row(were) && is_in_one_row(are) {
                kept += votes_of(*leaf);
            }
        }

        let creation = Creation::new(now, items[is], &old[was]);
        let is_alike = match lost {
            0 => kept > 1 || mine.len() == leaves(&stored[is], is).len(),
            _ => kept > 1 && kept >= lost && !creation.is_unedited,
        };
        is_alike && !creation.contradicts_base()
    };

    for proposed in [by_content, by_position] {
        for (was, is) in proposed.into_iter().enumerate() {
            if let Some(is) = is.filter(|is| present[was].is_none() && !is_taken[*is] && is_same_row(was, *is)) {
                present[was] = Some(is);
                is_taken[is] = true;
            }
        }
    }

    // A changed row that has also left its order may as well be a new one that resembles a removed one.
    for (was, has_moved) in displaced(&present).into_iter().enumerate() {
        present[was].take_if(|is| has_moved && !is_certain(was, *is));
    }
    present
}

/// Adds a hash of each string and number with the keys above it, wherever it stands in a list. That of a string is odd.
fn add_leaves(shape: &Shape, data: &Snapshot, (path, row): Token, leaves: &mut Vec<Token>) {
    let is_tree = shape.kind() == Some(Kind::Tree);
    match data {
        _ if shape.kind() == Some(Kind::RichText) => {
            leaves.extend(Some(letters(data)).filter(|sum| *sum != 0).map(|sum| (mix(path, sum) << 1 | 1, row)));
        }
        Snapshot::Map(entries) => {
            for (key, data) in entries {
                let inner = match key {
                    Value::Text(name) if shape.kind() == Some(Kind::Record) => shape.below(&Step::Field(name.clone())),
                    Value::Text(name) if is_tree && name != "data" => Some(shape),
                    _ => None,
                };
                add_leaves(inner.unwrap_or(shape.item()), data, (mix(path, hash::of(0, key)), row), leaves);
            }
        }
        Snapshot::List(items, _) => {
            let inner = if is_tree { shape } else { shape.item() };
            items.iter().for_each(|item| add_leaves(inner, item, (path, row), leaves));
        }
        leaf if is_telling(leaf) => leaves.push((mix(path, print(leaf)) << 1 | u64::from(!is_numeric(leaf)), row)),
        _ => {}
    }
}

/// Sums the hashes of a rich text's letters. That is equal for its blocks, and for the digest that a page reads in their place.
pub(super) fn letters(data: &Snapshot) -> u64 {
    let mut sum = 0_u64;
    let mut add = |more: u64| sum = sum.wrapping_add(more);
    match data {
        Snapshot::Scalar(Value::Text(text)) => {
            text.chars().filter(|it| !matches!(it, '\n' | '\u{fffc}')).for_each(|it| add(mix(0, it.into())));
        }
        Snapshot::Foreign(_, blocks) => add(letters(blocks)),
        Snapshot::List(items, _) => items.iter().for_each(|item| add(letters(item))),
        _ => {
            for part in ["text", "content", "rows", "cells", "blocks"] {
                add(data.get(part).map_or(0, letters));
            }
        }
    }
    sum
}
