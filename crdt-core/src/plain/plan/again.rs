//! Writes what the conflict of a form reports.

use alloc::vec;
use alloc::vec::Vec;

use super::{Planned, Planner};
use crate::plain::PlainErrorKind::Missing;
use crate::plain::{Op, Shape, Snapshot, TOPS, Type, View, parse_id};
use crate::{Kind, Parent, Step, Value};

impl Planner {
    /// Writes the data of a form's conflict at its path. An item that is gone is added at the end. If that is one around the path, it
    /// has only this data: call [`removed_around`](crate::ConflictWatch::removed_around) first.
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
        match (root.place(step), step) {
            (Some(inner), _)
                if inner.kind() == Some(Kind::RichText) && !is_move || inner.kind().is_some() && !rest.is_empty() =>
            {
                self.path.push(step.clone());
                self.write_again(inner, rest, is_move, [written, shown])
            }
            (Some(_), Step::Item { id, .. }) if is_move && rest.is_empty() => {
                let (parent, index) = target(written).ok_or(missing)?;
                let end = if root.kind() == Some(Kind::List) { root.count() - 1 } else { index };
                self.push(root, Op::Move(*id, parent, index.min(end)))
            }
            _ if is_move => Err(missing),
            (inner, _) if written.is_absent() && root.holds_values() => {
                if inner.is_some() && rest.is_empty() {
                    self.remove(root, step.clone())
                } else {
                    Ok(())
                }
            }
            _ => {
                let data = nested(root.shape.below(step), rest, written).ok_or(missing)?;
                self.set_or_add(root, step.clone(), &data)
            }
        }
    }
}

impl View<'_> {
    /// Returns the place one step below, unless that is an item or a whole value that is gone. Other places are empty then.
    pub(in crate::plain) fn place(self, step: &Step) -> Option<Self> {
        let may_be_gone = self.holds_values() || self.shape.of == Type::WholeMap || matches!(step, Step::Item { .. });
        self.below(step).or_else(|| self.empty_below(step).filter(|_| !may_be_gone))
    }

    fn holds_values(self) -> bool {
        self.shape.is_json() || self.kind() == Some(Kind::LwwMap)
    }
}

/// Returns the data of a shape that has nothing but some data at a path.
fn nested(shape: Option<&Shape>, path: &[Step], data: &Snapshot) -> Option<Snapshot> {
    let Some((step, rest)) = path.split_first() else { return Some(data.clone()) };
    let inner = nested(shape?.below(step), rest, data)?;
    let under = |name: Value, data| Snapshot::Map(vec![(name, data)]);
    let list = |data| Snapshot::List(vec![data], Vec::new());
    Some(match step {
        Step::Item { .. } if shape?.kind() == Some(Kind::Tree) => {
            under("root".into(), list(under("data".into(), inner)))
        }
        Step::Item { .. } => list(inner),
        _ => under(step.clone().into_value(), inner),
    })
}

/// Reads the position that a move reports: `{ index }` or `{ parent, index }`.
fn target(position: &Snapshot) -> Option<(Parent, usize)> {
    let Snapshot::Scalar(Value::Int(index)) = position.get("index")? else { return None };
    let parent = match position.get("parent") {
        Some(Snapshot::Scalar(Value::Text(name))) => {
            TOPS.iter().find(|top| top.0 == name).map(|top| top.1).or_else(|| parse_id(name).map(Parent::Node))?
        }
        _ => Parent::Root,
    };
    Some((parent, (*index).try_into().ok()?))
}
