//! Plans `write_again` for a conflict that the save of a form has reported.
//!
//! Such a conflict has no stored edit that could be repeated. It has only a path and the plain data that was lost
//! there. The rule: follow the path as far as it still exists, and assign the lost data at that point.
//!
//! ```text
//! path         cards, item 7, title      lost data: "Tea"
//! item 7 is there     write "Tea" to its title
//! item 7 is gone      add the item { title: "Tea" } at the end of cards
//! ```
//!
//! For a lost move, the data is the position that the item had.

use alloc::vec;
use alloc::vec::Vec;

use super::{Planned, Planner};
use crate::Value;
use crate::codec::Kind;
use crate::data::change::Step;
use crate::data::parent::{Parent, TOPS};
use crate::data::snapshot::parse_id;
use crate::plain::PlainErrorKind::Missing;
use crate::plain::{Shape, Snapshot, Type};
use crate::state::patch::Op;
use crate::types::view::View;

impl Planner {
    /// Writes the data of a form's conflict at its path. An item that is gone is added at the end, with a new id and
    /// only this data: call [`removed_around`](crate::conflicts::ConflictWatch::removed_around) first.
    pub fn write_again(
        &mut self,
        root: View<'_>,
        path: &[Step],
        is_move: bool,
        [written, shown]: [&Snapshot; 2],
    ) -> Planned {
        self.takes_siblings = true;
        let Some((step, rest)) = path.split_first() else {
            // With a base, a rich text keeps what was typed after the save.
            let has_base = root.kind() == Some(Kind::RichText) && !shown.is_absent();
            return self.assign(root, has_base.then_some(shown), written);
        };

        let missing = Missing.because("the item was removed");

        // The last step is planned from its parent, except that a rich text is entered, for the case above.
        let descends_into = |inner: View<'_>| {
            inner.kind() == Some(Kind::RichText) && !is_move || inner.kind().is_some() && !rest.is_empty()
        };
        match (root.place(step), step) {
            (Some(inner), _) if descends_into(inner) => {
                self.path.push(step.clone());
                self.write_again(inner, rest, is_move, [written, shown])
            }
            (Some(_), Step::Item { id, .. }) if is_move && rest.is_empty() => {
                let Position { parent, index } = parse_position(written).ok_or(missing)?;
                // The list may have become shorter since the report.
                let end = if root.kind() == Some(Kind::List) { root.count() - 1 } else { index };
                self.push(root, Op::Move(*id, parent, index.min(end)))
            }
            _ if is_move => Err(missing),
            // The lost edit was the deletion of a value, so the value is deleted again.
            (inner, _) if written.is_absent() && root.holds_values() => {
                if inner.is_some() && rest.is_empty() {
                    self.remove(root, step.clone())
                } else {
                    Ok(())
                }
            }
            // The path ends here, or its rest is gone and has to be created around the data.
            _ => {
                let data = wrap_in_path(root.shape.below(step), rest, written).ok_or(missing)?;
                // A report leaves out empty fields. An item that has come back may still have values there.
                self.set_or_add(View { is_complete: true, ..root }, step.clone(), &data)
            }
        }
    }
}

impl View<'_> {
    /// Returns the place that a step leads to. If nothing is stored there, a field or a key of an ordinary map is an
    /// empty place. An item, a node, and a value of a whole map, an `LwwMap` or JSON are gone instead, which gives
    /// `None`.
    pub(in crate::plain) fn place(self, step: &Step) -> Option<Self> {
        let may_be_gone = self.holds_values() || self.shape.of == Type::WholeMap || matches!(step, Step::Item { .. });
        match self.below(step) {
            None if !may_be_gone => self.empty_below(step),
            below => below,
        }
    }

    /// Returns true for JSON and for an `LwwMap`, whose children are written and deleted as values, and cannot be
    /// empty.
    fn holds_values(self) -> bool {
        self.shape.is_json() || self.kind() == Some(Kind::LwwMap)
    }
}

/// Wraps `data` in one container for each step of `path`, so that the result has this shape and holds nothing else.
/// Returns `None` if the path does not fit the shape.
fn wrap_in_path(shape: Option<&Shape>, path: &[Step], data: &Snapshot) -> Option<Snapshot> {
    let Some((step, rest)) = path.split_first() else { return Some(data.clone()) };
    let inner = wrap_in_path(shape?.below(step), rest, data)?;
    let under = |name: Value, data| Snapshot::Map(vec![(name, data)]);
    let list = |data| Snapshot::List(vec![data], Vec::new());
    Some(match step {
        // A tree is assigned as `{ root: [{ data }] }`, so the node goes under the root.
        Step::Item { .. } if shape?.kind() == Some(Kind::Tree) => {
            under("root".into(), list(under("data".into(), inner)))
        }
        Step::Item { .. } => list(inner),
        _ => under(step.clone().into_value(), inner),
    })
}

/// The position of an item in a list, or of a node in a tree.
struct Position {
    /// `Root` in a list.
    parent: Parent,
    index: usize,
}

/// Parses the position in the report of a move: `{ index }` or `{ parent, index }`. A parent is the id of a node, or
/// one of the `TOPS`: "root", "bin" or "strays". Returns `None` if the position is malformed.
fn parse_position(position: &Snapshot) -> Option<Position> {
    let Snapshot::Scalar(Value::Int(index)) = position.get("index")? else { return None };
    let parent = match position.get("parent") {
        Some(Snapshot::Scalar(Value::Text(name))) => {
            TOPS.iter().find(|top| top.0 == name).map(|top| top.1).or_else(|| parse_id(name).map(Parent::Node))?
        }
        _ => Parent::Root,
    };
    Some(Position { parent, index: (*index).try_into().ok()? })
}
