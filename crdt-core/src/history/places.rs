//! Finds the places that read the same in a version and in the present state.
//!
//! Only the *touched* paths, those of the entries in which the two sides may differ, are followed. What lies beside them
//! is the same on both sides. So a container is judged by its touched children, and is read only if they leave a doubt.

use core::mem::discriminant;

use alloc::vec::Vec;

use crate::Node;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::types::json::shown::Shown;
use crate::types::view::{Stored, TOO_LARGE, View};

/// A place in the version, and the same place in the present state.
type Sides<'v> = [View<'v>; 2];

/// How two sides of a place compare. A container has the least likeness of its children.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    Different,
    /// Only reading the place can tell.
    Unknown,
    /// The data is equal, but some items have other ids.
    SameData,
    Same,
}

/// The touched paths, and their beginnings, at which a reader finds something on both sides. Both lists are sorted.
#[derive(Default)]
pub(super) struct SharedPlaces {
    /// The places that read differently.
    changed: Vec<Path>,
    /// The places that read the same.
    equal: Vec<Path>,
}

impl SharedPlaces {
    /// Compares two roots along the touched paths. Unless those `are_exact`, they may spell keys otherwise than the views.
    pub(super) fn compare(&mut self, roots: Sides<'_>, touched: &mut Vec<Path>, are_exact: bool) {
        touched.order();
        touched.dedup();
        self.add(roots, &mut Path::new(), touched, are_exact);
        self.changed.order();
        self.equal.order();
    }

    /// Returns whether both sides have a place, and it reads differently.
    pub(super) fn is_changed(&self, path: &[Step]) -> bool {
        has_path(&self.changed, path)
    }

    /// Returns whether a path lies at or below a place that reads the same on both sides.
    pub(super) fn is_within_equal(&self, path: &[Step]) -> bool {
        (0..=path.len()).any(|len| has_path(&self.equal, &path[..len]))
    }

    /// Adds the place at `path`, and the touched ones below it. `touched` are sorted, and begin with `path`.
    fn add(&mut self, sides: Sides<'_>, path: &mut Path, touched: &[Path], are_exact: bool) -> Likeness {
        let [version, present] = sides;
        let depth = path.len();
        let is_written = touched.first().is_some_and(|first| first.len() == depth);

        // A tag of JSON may hold packed arrays, whose items have no entries and so no touched paths.
        let are_exact = are_exact && !(is_written && matches!(version.stored, Stored::Json(_)));
        let are_alike = are_exact && are_alike_containers(version.stored, present.stored);
        let mut likeness = if are_alike { Likeness::Same } else { Likeness::Unknown };

        let changed_before = self.changed.len();
        for group in touched[usize::from(is_written)..].chunk_by(|one, other| one[depth] == other[depth]) {
            let step = &group[0][depth];
            let children = [version.exactly_below(step), present.exactly_below(step)];
            let of_child = match (children, step) {
                ([Some(before), Some(now)], _) => {
                    path.push(step.clone());
                    let of_child = self.add([before, now], path, group, are_exact);
                    path.pop();
                    of_child
                }
                // A packed or a long value of JSON shows under other steps than its entries have.
                ([None, None], _) if matches!(version.stored, Stored::Json(_)) => Likeness::Unknown,
                ([None, None], _) => Likeness::Same,
                // A struct shows its empty fields, too.
                ([before, now], Step::Field(_)) => {
                    let empty = version.empty_below(step);
                    compare_reads(before.or(empty), now.or(empty))
                }
                _ => Likeness::Different,
            };

            if likeness != Likeness::Different {
                likeness = likeness.min(at_its_position(sides, step, of_child, group[0].len() == depth + 1));
            }
        }
        if likeness == Likeness::Unknown {
            likeness = compare_reads(Some(version), Some(present));
        }

        // Equal items need equal ids, as other restored data may name them by those. Ids do not count at the root, or in
        // JSON.
        let needs_ids = depth > 0 && !version.shape.is_json();
        if likeness >= if needs_ids { Likeness::Same } else { Likeness::SameData } {
            self.changed.truncate(changed_before);
            self.equal.push(path.clone());
        } else {
            self.changed.push(path.clone());
        }
        likeness
    }
}

/// Returns whether both are containers of one sort, which read the same if their children do.
fn are_alike_containers(one: Stored<'_>, other: Stored<'_>) -> bool {
    match (one, other) {
        (Stored::Json(Shown::Object(_)), Stored::Json(Shown::Object(_)))
        | (Stored::Json(Shown::Array(_)), Stored::Json(Shown::Array(_)))
        | (Stored::Leaf(Node::LwwMap(_)), Stored::Leaf(Node::LwwMap(_))) => true,
        (Stored::Json(_) | Stored::Leaf(_), _) => false,
        _ => discriminant(&one) == discriminant(&other),
    }
}

/// Returns what a child with the likeness `of_child` says about its container, in which it may have moved. `is_placed`
/// says that an entry which places the child is touched.
fn at_its_position([version, present]: Sides<'_>, step: &Step, of_child: Likeness, is_placed: bool) -> Likeness {
    let Step::Item { id, .. } = *step else { return of_child };
    if let (Stored::Tree(before), Stored::Tree(now)) = (version.stored, present.stored) {
        if before.parent(id) != now.parent(id) || before.position(id) != now.position(id) {
            return Likeness::Different;
        }
        // An edge can move other nodes, by the way in which a cycle is broken.
        return if is_placed { of_child.min(Likeness::Unknown) } else { of_child };
    }

    let [before, now] = [version.position(id), present.position(id)];
    let Some(index) = before.or(now).filter(|_| before != now) else { return of_child };

    // Another item with equal data may stand at its index. Mostly, that one differs.
    compare_reads(item_at(version, index), item_at(present, index)).min(Likeness::Unknown)
}

fn item_at(list: View<'_>, index: usize) -> Option<View<'_>> {
    list.below(&list.step(&index.into())?)
}

/// Reads two places and compares them. Data that is too large to read may differ.
fn compare_reads(version: Option<View<'_>>, present: Option<View<'_>>) -> Likeness {
    let before = version.map_or_default(View::read);
    let now = present.map_or_default(View::read);
    if before != now || before.has_key(TOO_LARGE) {
        Likeness::Different
    } else if before.has_ids_of(&now) {
        Likeness::Same
    } else {
        Likeness::SameData
    }
}

fn has_path(sorted: &[Path], path: &[Step]) -> bool {
    sorted.binary_search_by(|other| other[..].cmp(path)).is_ok()
}
