//! The rows of a serde type (feature `serde`). They go by their ids if they have some. Data that the type does not know stays with
//! its item, or the plan is refused.

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use super::list::indexes_of;
use super::unknown::{has_unknown, read_all};
use super::{Planned, Planner, items_of};
use crate::collections::hash;
use crate::data::matching::{Matching, id_of, print};
use crate::data::resemblance::Strings;
use crate::plain::PlainErrorKind::BadValue;
use crate::plain::item_ids::new_row;
use crate::plain::{PlainError, Snapshot, View};
use crate::{Dot, Step, Value};

const UNCLEAR: &str = "it is unclear which row is this item, which has fields that the type does not know: give the rows \
    the field `#[serde(rename = \"$itemId\")] id: Option<Dot>`, or remove and add rows in separate edits";
const MOVED: &str = "this row has moved to another list or key, and would lose fields that the type does not know: to \
    accept that, remove it and add it in separate edits";

type Sources = Vec<Option<usize>>;

/// Detects rows that move to another list or key. A row is known by a hash of its id, or else by one of its content.
#[derive(Default, Debug)]
pub(super) struct Rows {
    /// The removed rows that have unknown data, with the path of each removal.
    removed: Vec<(Vec<u64>, Vec<Value>)>,
    added: BTreeSet<u64>,
}

impl Planner {
    /// Turns a place into the value of a serde type.
    pub(in crate::plain) fn assign_rows(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        self.rows = Some(Rows::default());
        self.save(now, base, next)?;
        let Rows { removed, added } = self.rows.take().unwrap_or_default();
        let moved = removed.into_iter().find(|(rows, _)| rows.iter().any(|row| *row != 0 && added.contains(row)));
        moved.map_or(Ok(()), |(_, path)| Err(PlainError { path, ..BadValue.because(MOVED) }))
    }

    pub(super) fn note_removed(&mut self, now: View<'_>, step: &Step, base: &Snapshot) {
        let Some((rows, there)) = self.rows.as_mut().and_then(|rows| Some((rows, now.below(step)?))) else { return };
        let mut lost = Vec::new();
        if has_unknown(&read_all(there), base, &mut lost) {
            lost.push(print(base));
            lost.extend(if let Step::Item { id, .. } = step { Some(hash::of(0, id)) } else { None });
            rows.removed.push((lost, self.path.iter().chain([step]).cloned().map(Step::into_value).collect()));
        }
    }

    pub(super) fn note_added(&mut self, row: &Snapshot, id: Option<Dot>) {
        let Some(rows) = &mut self.rows else { return };
        rows.added.insert(id.map_or_else(|| print(row), |id| hash::of(0, &id)));
        self.note_added_within(row);
    }

    fn note_added_within(&mut self, data: &Snapshot) {
        match data {
            Snapshot::List(rows, ids) => {
                rows.iter().enumerate().for_each(|(at, row)| self.note_added(row, ids.get(at).copied()));
            }
            _ => data.entries().iter().for_each(|(_, data)| self.note_added_within(data)),
        }
    }
}

/// Returns the index in the base for each row. An item of the base `is_at_stake` if it has unknown data.
pub(super) fn sources<'m>(
    [base, next]: [&Snapshot; 2],
    is_at_stake: &dyn Fn(usize) -> bool,
    by_content: &dyn Fn() -> Matching<'m>,
    by_position: &dyn Fn(Matching<'m>) -> Sources,
) -> Planned<Sources> {
    let (old, new) = (items_of(base)?, items_of(next)?);
    if !next.ids().is_empty() && base.ids().len() == old.len() {
        return Ok(by_ids(old, new, &indexes_of(next.ids(), base.ids())));
    }

    let matching = by_content();
    let [gone, come] = matching.unpaired();
    let sources = by_position(matching);
    let mut is_kept = vec![false; old.len()];
    sources.iter().flatten().for_each(|was| is_kept[*was] = true);

    let strings = Strings::new(if come.is_empty() { &[] } else { old });
    let all_have_ids = come.iter().all(|is| id_of(&new[*is], "id").is_some());
    let is_unclear = |was: &usize| {
        let is_twin = |other: &usize| is_kept.get(*other) == Some(&true) && old[*other] == old[*was];
        if !is_kept[*was]
            && [was.wrapping_sub(1), was + 1]
                .into_iter()
                .filter(is_twin)
                .any(|twin| is_at_stake(twin) || is_at_stake(*was))
        {
            return true;
        }
        // A row that has no string of its own is known by its position.
        let is_guess = || !is_kept[*was] || !strings.trigrams(&old[*was], 1).is_empty();
        !(come.is_empty() || all_have_ids && id_of(&old[*was], "id").is_some()) && is_guess() && is_at_stake(*was)
    };
    gone.into_iter().find(is_unclear).map_or(Ok(sources), |was| Err(BadValue.because(UNCLEAR).under(was.into())))
}

/// Of several rows with one id, the first that is unchanged is the item, or else the first.
fn by_ids(old: &[Snapshot], new: &[Snapshot], claims: &[Option<usize>]) -> Sources {
    let mut sources = vec![None; new.len()];
    let mut is_taken = vec![false; old.len()];
    for must_be_equal in [true, false] {
        for (is, was) in claims.iter().enumerate().filter_map(|(is, was)| Some((is, (*was)?))) {
            if !is_taken[was] && (!must_be_equal || old[was] == new[is]) {
                sources[is] = Some(was);
                is_taken[was] = true;
            }
        }
    }
    sources
}

/// Whether some row of equal data has another id than its item. Rows in a register have no item.
pub(super) fn ids_differ(base: &Snapshot, next: &Snapshot) -> bool {
    match (base, next) {
        (Snapshot::List(old, were), Snapshot::List(new, are)) => {
            let has_items = !are.is_empty() && were.iter().any(|id| *id != new_row());
            has_items && were != are || old.iter().zip(new).any(|(old, new)| ids_differ(old, new))
        }
        _ => base.entries().iter().zip(next.entries()).any(|(old, new)| ids_differ(&old.1, &new.1)),
    }
}
