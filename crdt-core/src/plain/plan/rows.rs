//! Keeps a value of a serde type from losing stored fields that the type does not know (feature `serde`).
//!
//! The rule: unknown fields stay with their stored item, or the whole plan is refused. Rows of the caller's value that
//! have an `$itemId` are matched with their items by that. Other rows are matched by content, and refused where that is
//! ambiguous:
//!
//! ```text
//! stored   [{ label: "Tea", owner: "Ada" }]     the type has no `owner`
//! next     [{ label: "Soup" }]                  refused: Ada's item may have been renamed, or replaced
//! ```
//!
//! A row that moves to another list or key is refused too, as it would be a new item there, without its unknown fields.
//!
//! `base` is the data that the caller's value was read from, `next` is that value as it is saved, and `now` is a view
//! of what is stored. `print` hashes the content of some data.

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use super::list::indexes_of;
use super::unknown::{has_unknown_fields, read_all};
use super::{Planned, Planner, items_of};
use crate::Value;
use crate::clock::dot::Dot;
use crate::collections::hash;
use crate::data::change::Step;
use crate::data::matching::{Matching, id_of, print};
use crate::data::resemblance::Strings;
use crate::plain::PlainErrorKind::BadValue;
use crate::plain::item_ids::new_row;
use crate::plain::{PlainError, Snapshot};
use crate::types::view::View;

const UNCLEAR: &str = "it is unclear which row is this item, which has fields that the type does not know: give the rows \
    the field `#[serde(rename = \"$itemId\")] id: Option<Dot>`, or remove and add rows in separate edits";
const MOVED: &str = "this row has moved to another list or key, and would lose fields that the type does not know: to \
    accept that, remove it and add it in separate edits";

/// For each row of the data, its index in the base, or `None` if it is new.
type Sources = Vec<Option<usize>>;

/// Detects rows that move to another list or key: they are removed in one place of a plan, and added in another.
/// A row is known by a hash of its id, or else by one of its content.
#[derive(Default, Debug)]
pub(super) struct RowMoves {
    /// The removals that take unknown fields with them.
    removals: Vec<Removal>,
    /// The hashes of all added rows.
    added: BTreeSet<u64>,
}

/// The removal of an item or a key that holds unknown fields.
#[derive(Debug)]
struct Removal {
    /// The hashes of the removed row, and of the rows within it that have unknown fields.
    row_hashes: Vec<u64>,
    /// The path of the removed item or key, for the error.
    path: Vec<Value>,
}

impl Planner {
    /// Plans the save of a value of a serde type. Fails if a row with unknown fields has moved to another list or key.
    pub(in crate::plain) fn assign_rows(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        self.serde_rows = Some(RowMoves::default());
        self.save(now, base, next)?;

        // All empty rows have the hash 0, so that identifies none of them.
        let RowMoves { removals, added } = self.serde_rows.take().unwrap_or_default();
        let is_move = |removal: &Removal| removal.row_hashes.iter().any(|row| *row != 0 && added.contains(row));
        let moved = removals.into_iter().find(is_move);
        moved.map_or(Ok(()), |Removal { path, .. }| Err(PlainError { path, ..BadValue.because(MOVED) }))
    }

    /// Records that the item or key at `step` is removed, if it has unknown fields and a serde type is planned.
    pub(super) fn note_removed_row(&mut self, now: View<'_>, step: &Step, base: &Snapshot) {
        let Some(moves) = &mut self.serde_rows else { return };
        let Some(there) = now.below(step) else { return };

        let mut row_hashes = Vec::new();
        if has_unknown_fields(&read_all(there), base, &mut row_hashes) {
            row_hashes.push(print(base));
            row_hashes.extend(if let Step::Item { id, .. } = step { Some(hash::of(0, id)) } else { None });
            let path = self.path.iter().chain([step]).cloned().map(Step::into_value).collect();
            moves.removals.push(Removal { row_hashes, path });
        }
    }

    /// Records that a row is added, along with all rows within it, if a serde type is planned. `id` is its `$itemId`.
    pub(super) fn note_added_row(&mut self, row: &Snapshot, id: Option<Dot>) {
        let Some(moves) = &mut self.serde_rows else { return };
        moves.added.insert(id.map_or_else(|| print(row), |id| hash::of(0, &id)));
        self.note_rows_within(row);
    }

    /// Records the rows of all lists within new data as added, since a row may move into a new parent.
    fn note_rows_within(&mut self, data: &Snapshot) {
        match data {
            Snapshot::List(rows, ids) => {
                for (at, row) in rows.iter().enumerate() {
                    self.note_added_row(row, ids.get(at).copied());
                }
            }
            _ => {
                for (_, data) in data.entries() {
                    self.note_rows_within(data);
                }
            }
        }
    }
}

/// Matches the rows of the list `next` with those of `base`: by their ids if both have some, and else `by_content` and
/// then `by_position`, as for any list. `has_unknown` tells whether the item at an index of the base has unknown
/// fields.
///
/// Fails if only a guess would decide which row gets such fields, or whether they are lost.
pub(super) fn match_rows<'m>(
    base: &Snapshot,
    next: &Snapshot,
    has_unknown: &dyn Fn(usize) -> bool,
    by_content: &dyn Fn() -> Matching<'m>,
    by_position: &dyn Fn(Matching<'m>) -> Sources,
) -> Planned<Sources> {
    let base_rows = items_of(base)?;
    let next_rows = items_of(next)?;
    if !next.ids().is_empty() && base.ids().len() == base_rows.len() {
        return Ok(match_by_ids(base_rows, next_rows, &indexes_of(next.ids(), base.ids())));
    }

    // Only the rows that their content has not matched are in doubt.
    let matching = by_content();
    let [unmatched_base, unmatched_next] = matching.unpaired();
    let sources = by_position(matching);
    let mut is_kept = vec![false; base_rows.len()];
    for index in sources.iter().flatten() {
        is_kept[*index] = true;
    }

    // If one of two equal neighbours is gone, nothing tells which.
    let is_removed_twin = |index: usize| {
        let is_twin = |other: &usize| is_kept.get(*other) == Some(&true) && base_rows[*other] == base_rows[index];
        let mut twins = [index.wrapping_sub(1), index + 1].into_iter().filter(is_twin);
        !is_kept[index] && twins.any(|twin| has_unknown(twin) || has_unknown(index))
    };

    // An unmatched row of the data may be an edit of the base's row at `index`, unless fields named `id` tell them
    // apart. Without unmatched rows in the data, no string is looked up, so none is indexed.
    let strings = Strings::new(if unmatched_next.is_empty() { &[] } else { base_rows });
    let all_have_ids = unmatched_next.iter().all(|index| id_of(&next_rows[*index], "id").is_some());
    let may_be_rewritten =
        |index: usize| !(unmatched_next.is_empty() || all_have_ids && id_of(&base_rows[index], "id").is_some());

    // A row that found no partner may have been rewritten beyond recognition, so its removal is a guess. A match by
    // position is trusted only for a row that has no string of its own, as nothing else could identify it. With the
    // limit 1, `trigrams` looks only at the strings that no other row has.
    let is_guess = |index: usize| !is_kept[index] || !strings.trigrams(&base_rows[index], 1).is_empty();

    let is_unclear =
        |&index: &usize| is_removed_twin(index) || may_be_rewritten(index) && is_guess(index) && has_unknown(index);
    let unclear = unmatched_base.into_iter().find(is_unclear);
    unclear.map_or(Ok(sources), |index| Err(BadValue.because(UNCLEAR).under(index.into())))
}

/// Matches rows by their ids. `claims` has, for each row of the data, the index in the base that its id names.
///
/// A copied row has the id of its original. Of several rows with one id, the first that is unchanged gets the item, or
/// else the first. The others are new.
fn match_by_ids(base_rows: &[Snapshot], next_rows: &[Snapshot], claims: &[Option<usize>]) -> Sources {
    let mut sources = vec![None; next_rows.len()];
    let mut is_taken = vec![false; base_rows.len()];
    for must_be_equal in [true, false] {
        for (next_index, claim) in claims.iter().enumerate() {
            let Some(base_index) = *claim else { continue };
            if !is_taken[base_index] && (!must_be_equal || base_rows[base_index] == next_rows[next_index]) {
                sources[next_index] = Some(base_index);
                is_taken[base_index] = true;
            }
        }
    }
    sources
}

/// Returns true if some list in `next` has other ids than in `base`. The two must have equal content, which ignores
/// ids. Rows with other ids are other items then, as after two equal rows have changed places.
pub(super) fn ids_differ(base: &Snapshot, next: &Snapshot) -> bool {
    match (base, next) {
        (Snapshot::List(old, base_ids), Snapshot::List(new, next_ids)) => {
            // A list in a register has no items, so all its rows have the id of a new row.
            let has_items = !next_ids.is_empty() && base_ids.iter().any(|id| *id != new_row());
            has_items && base_ids != next_ids || old.iter().zip(new).any(|(old, new)| ids_differ(old, new))
        }
        _ => base.entries().iter().zip(next.entries()).any(|(old, new)| ids_differ(&old.1, &new.1)),
    }
}
