//! Turns the data that a form has just saved into the base of its next save.
//!
//! That base is what the form shows, so it lacks what others have written since it was filled. It gets the ids of its
//! items from the [pairings](Pairing) of the save, and the fields that the data leaves out from the old base.
//!
//! `now` is a view of what is stored after the save. The npm package keeps its bases as JavaScript objects, and does
//! the same with the same pairings in `saved.ts`.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::pairing::Pairing;
use super::tree::{OutlineNode, parse_outlines};
use super::{items_of, with_stored_keys};
use crate::Value;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::data::parent::TOPS;
use crate::data::snapshot::{ABSENT, spell_id};
use crate::plain::Snapshot;
use crate::types::view::{View, item};

/// A walk through the saved data.
pub(in crate::plain) struct Saved<'a> {
    pairings: BTreeMap<Vec<Value>, Pairing>,
    /// The path of the place that is being visited.
    path: Vec<Value>,
    /// Gets the ids of the items that the save has created.
    own_items: &'a mut DotSet,
}

impl<'a> Saved<'a> {
    pub(in crate::plain) fn new(pairings: Vec<Pairing>, own_items: &'a mut DotSet) -> Self {
        let names = |path: &Path| path.iter().cloned().map(Step::into_value).collect();
        let pairings = pairings.into_iter().map(|pairing| (names(&pairing.path), pairing)).collect();
        Self { pairings, path: Vec::new(), own_items }
    }

    /// Returns the next base of one place. The planner must have accepted `base` and `data`.
    pub(in crate::plain) fn base(&mut self, now: View<'_>, base: &Snapshot, data: &Snapshot) -> Snapshot {
        match (now.kind(), data) {
            (Some(Kind::Record | Kind::OrMap | Kind::GMap), Snapshot::Map(_) | Snapshot::List(..)) => {
                self.map(now, base, data)
            }
            (Some(Kind::List), Snapshot::List(rows, _)) => self.list(now, base, rows),
            (Some(Kind::Tree), Snapshot::Map(_)) => self.tree(now, base, data).unwrap_or_else(|| base.clone()),
            // Null may stand for an empty place of any type.
            (Some(kind), Snapshot::Scalar(Value::Null)) if kind != Kind::LwwRegister && !now.shape.is_json() => {
                Snapshot::Absent
            }
            _ => data.clone(),
        }
    }

    fn child(&mut self, now: View<'_>, step: Option<Step>, base: Option<&Snapshot>, data: &Snapshot) -> Snapshot {
        let Some(step) = step else { return data.clone() };
        let Some(inner) = now.below(&step).or_else(|| now.empty_below(&step)) else { return data.clone() };

        self.path.push(step.into_value());
        let saved = self.base(inner, base.unwrap_or(&ABSENT), data);
        self.path.pop();
        saved
    }

    fn map(&mut self, now: View<'_>, base: &Snapshot, data: &Snapshot) -> Snapshot {
        let Ok(stored_data) = with_stored_keys(now, data) else { return data.clone() };
        let base = with_stored_keys(now, base).unwrap_or_default();

        let mut entries = Vec::new();
        for (key, inner) in stored_data.entries() {
            entries.push((key.clone(), self.child(now, now.step(key), base.under(key), inner)));
        }
        if now.kind() == Some(Kind::Record) && !now.is_complete {
            entries.extend(base.entries().iter().filter(|(name, _)| data.under(name).is_none()).cloned());
        }
        Snapshot::map(entries)
    }

    fn list(&mut self, now: View<'_>, base: &Snapshot, rows: &[Snapshot]) -> Snapshot {
        let now = View { is_complete: true, ..now };
        let base_rows = items_of(base).unwrap_or_default();
        if !self.pairings.contains_key(&self.path) && base_rows == rows {
            return base.clone();
        }

        let stored = now.items().into_iter().map(|(id, _)| id).collect();
        let Some((ids, sources)) = self.identify(rows.len(), stored) else {
            return Snapshot::List(rows.to_vec(), Vec::new());
        };

        let mut saved = Vec::new();
        for (index, row) in rows.iter().enumerate() {
            let base_row = sources[index].and_then(|source| base_rows.get(source));
            saved.push(self.child(now, Some(item(ids[index])), base_row, row));
        }

        // The items of a base without ids were guessed. With ids, the next save would take them for certain.
        let has_ids = base.ids().len() == base_rows.len();
        Snapshot::List(saved, if has_ids { ids } else { Vec::new() })
    }

    /// Returns `None` if the tree is unchanged, or gone.
    fn tree(&mut self, now: View<'_>, base: &Snapshot, data: &Snapshot) -> Option<Snapshot> {
        if !self.pairings.contains_key(&self.path) && base == data {
            return None;
        }
        let base_nodes = parse_outlines(base).ok()?.split_off(TOPS.len());
        let nodes = parse_outlines(data).ok()?.split_off(TOPS.len());
        let stored = parse_outlines(&now.read()).ok()?.iter().filter_map(OutlineNode::node_id).collect();
        let (ids, sources) = self.identify(nodes.len(), stored)?;

        let mut outlines = TOPS.map(|(name, _)| data.get(name).map(|_| Vec::new()));
        for (index, node) in nodes.iter().enumerate() {
            let row = &items_of(data.get(TOPS[node.top].0)?).ok()?[node.row];
            let base_data = sources[index].and_then(|source| base_nodes.get(source)?.data);
            let saved = node.data.map(|data| self.child(now, Some(item(ids[index])), base_data, data));

            let mut parts = Vec::from([("id".into(), Snapshot::Scalar(spell_id(ids[index]).into()))]);
            parts.extend(row.get("depth").map(|depth| ("depth".into(), depth.clone())));
            parts.extend(saved.or_else(|| base_data.cloned()).map(|data| ("data".into(), data)));
            outlines[node.top].as_mut()?.push(Snapshot::map(parts));
        }

        // An outline that the data leaves out stays, unless one of its nodes is listed in another one now.
        let mut entries = Vec::new();
        for (top, outline) in outlines.into_iter().enumerate() {
            let name = TOPS[top].0;
            let has_lost_node =
                || sources.iter().flatten().any(|at| base_nodes.get(*at).is_some_and(|it| it.top == top));
            match (outline, base.get(name)) {
                (Some(rows), _) => entries.push((name.into(), Snapshot::List(rows, Vec::new()))),
                (None, Some(rows)) if !now.is_complete && !has_lost_node() => entries.push((name.into(), rows.clone())),
                _ => {}
            }
        }
        Some(Snapshot::map(entries))
    }

    /// Returns the id of each row of the list or tree at the current path, and its index in the base. `stored` has the
    /// ids of the items that are there now.
    fn identify(&mut self, row_count: usize, mut stored: Vec<Dot>) -> Option<(Vec<Dot>, Vec<Option<usize>>)> {
        let Some(Pairing { sources, mut ids, added, others, .. }) = self.pairings.remove(&self.path) else {
            // The save has created the whole container, so that holds just these rows.
            if stored.len() != row_count {
                return None;
            }
            self.own_items.extend(stored.iter().copied());
            return Some((stored, alloc::vec![None; row_count]));
        };

        let mut earlier = DotSet::new();
        earlier.extend(ids.iter().chain(&others).copied());
        stored.retain(|id| !earlier.contains(*id));
        stored.sort_unstable_by_key(|id| id.counter());
        for (row, id) in added.into_iter().zip(stored) {
            ids[row] = id;
            self.own_items.insert(id);
        }
        Some((ids, sources))
    }
}
