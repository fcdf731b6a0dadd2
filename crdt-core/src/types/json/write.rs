//! One edit of JSON.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::array::{PACKED_MAX, packed_index, packed_name};
use super::shown::{Container, PIECE_BYTES, STRING_BYTES_MAX, Shown, could_be_json, marker};
use super::sweep::{add_dots, new_id, remains_in};
use crate::collections::sort::Sort as _;
use crate::data::shape::Type;
use crate::state::patch::{Op, Writing};
use crate::types::list::{ItemEntry, Rule};
use crate::types::record::{NodeEntry, Slot};
use crate::types::sequence::Name;
use crate::{DocumentList, DocumentMap, Dot, Edit, EditError, Fields, Kind, Step, Value};

/// A step in the stored data. The first one is a key.
#[derive(Clone)]
enum Hop {
    Key(Value),
    Item(Name),
}

fn slot_at<'j, 'r>(root: Option<&'j DocumentMap>, route: &'r [Hop]) -> Slot<'j, 'r> {
    match route {
        [] => Slot::Empty,
        [Hop::Key(key)] => Slot::under(root, key),
        [above @ .., Hop::Key(key)] => Slot::under(slot_at(root, above).map(), key),
        [above @ .., Hop::Item(name)] => {
            slot_at(root, above).list().and_then(|it| it.named(name)).map_or(Slot::Empty, Slot::Item)
        }
    }
}

fn entry_at(route: &[Hop], entry: NodeEntry) -> (Value, NodeEntry) {
    match route {
        [] => unreachable!("a route begins with a key"),
        [Hop::Key(key)] => (key.clone(), entry),
        [above @ .., Hop::Key(key)] => entry_at(above, NodeEntry::OrMap(Box::new((key.clone(), entry)))),
        [above @ .., Hop::Item(name)] => {
            entry_at(above, NodeEntry::List(Box::new(ItemEntry::inside(name, (().into(), entry)))))
        }
    }
}

fn hop(around: Container<'_>, step: &Step) -> Option<Hop> {
    let Step::Item { id, .. } = step else { return Some(Hop::Key(step.clone().into_value())) };
    packed_index(*id).map(|index| Hop::Key(index.into())).or_else(|| around.list?.name_by_id(*id).map(Hop::Item))
}

/// How many more values fit a tag beside this one, if it consists of numbers.
fn room_beside(value: &Value, room: usize) -> Option<usize> {
    match value {
        Value::Int(_) | Value::Float(_) => room.checked_sub(1),
        Value::List(items) => items.iter().try_fold(room.checked_sub(1)?, |room, item| room_beside(item, room)),
        _ => None,
    }
}

impl Writing<'_> {
    /// Makes the edit in the map that stores the JSON. Returns the step to the value that it wrote, moved or removed.
    ///
    /// # Errors
    /// If its place is not there.
    pub fn write_json(self, edit: &mut Edit<'_, DocumentMap>) -> Result<Step, EditError> {
        let is_whole = self.shape.of == Type::WholeJson;
        let route = if is_whole { Vec::from([Hop::Key(marker())]) } else { Vec::new() };
        Cursor { edit, at: self, route, is_whole }.write().ok_or(EditError::NoSuchNode)
    }
}

struct Cursor<'c, 'e> {
    edit: &'c mut Edit<'e, DocumentMap>,
    at: Writing<'c>,
    route: Vec<Hop>,
    is_whole: bool,
}

impl Cursor<'_, '_> {
    fn write(mut self) -> Option<Step> {
        let (turn, mut remains) = (self.edit.next_dot(1).map_or(0, Dot::counter), Vec::new());
        let (mut shown, mut steps) = (Shown::root(self.edit.view(), self.is_whole), self.at.path.iter());
        let around = loop {
            let (Shown::Object(around) | Shown::Array(around)) = shown else { return None };
            remains_in(around, self.at.sweep, turn, &mut remains);
            self.route.extend(around.id.cloned().map(Hop::Key));
            let Some(step) = steps.next() else { break around };
            self.route.push(hop(around, step)?);
            shown = shown.below(step)?;
        };
        let is_array = matches!(shown, Shown::Array(_));
        let neighbours = |index: usize| [index.checked_sub(1).and_then(|index| around.id(index)), around.id(index)];
        let step = match self.at.op {
            Op::Put(step, _) | Op::Remove(step) if is_array != matches!(step, Step::Item { .. }) => return None,
            Op::Put(step, value) => {
                self.route.push(hop(around, step)?);
                self.replace(&mut |cursor| cursor.put(value, cursor.is_whole));
                step.clone()
            }
            Op::Remove(step) => {
                let hop = hop(around, step)?;
                self.remove(step, hop);
                step.clone()
            }
            Op::Create(_, index, value) if is_array => {
                let between = neighbours(around.len().min(*index));
                let index = self.gap(between)?;
                Step::Item { id: self.insert(index, value), index: None }
            }
            &Op::Move(id, _, to) if is_array => {
                let between = neighbours(to + usize::from(around.position(id)? < to));
                self.keep(id);
                let (gap, from) = (self.gap(between)?, self.position(id)?);
                self.list().move_to(from, gap - usize::from(from < gap));
                Step::Item { id, index: None }
            }
            _ => return None,
        };
        for (tag, dots) in remains {
            // A tag that has not arrived is still to come.
            if tag.is_none_or(|tag| self.edit.has_seen(tag)) {
                self.edit.retire_hidden(dots);
            }
        }
        Some(step)
    }

    fn list(&mut self) -> Edit<'_, DocumentList> {
        self.edit.inside(
            self.route.clone(),
            |root, route| slot_at(Some(root), route).list(),
            |route, entry| entry_at(route, NodeEntry::List(Box::new(entry))),
        )
    }

    fn position(&self, id: Dot) -> Option<usize> {
        slot_at(self.edit.view(), &self.route).list()?.position(id)
    }

    /// Puts a packed item into the list, so that others can be placed beside it.
    fn keep(&mut self, id: Dot) {
        if packed_index(id).is_some() && self.position(id).is_none() {
            self.list().put(ItemEntry::kept(packed_name(id)));
        }
    }

    /// The index in the list that lies between two items of the array.
    fn gap(&mut self, between: [Option<Dot>; 2]) -> Option<usize> {
        between.into_iter().flatten().for_each(|id| self.keep(id));
        between[0].map_or(Some(0), |before| Some(self.position(before)? + 1))
    }

    fn insert(&mut self, index: usize, value: &Value) -> Dot {
        let name = self.list().insert_item(index, Rule::Whole);
        let id = name.id();
        self.put_below(Hop::Item(name), value);
        id
    }

    fn remove(&mut self, step: &Step, hop: Hop) {
        let item = if let Step::Item { id, .. } = step { Some(*id) } else { None };
        if let Some(index) = item.and_then(|id| self.position(id)) {
            self.list().remove(index..=index);
        }
        self.route.push(hop);
        self.replace(&mut |cursor| {
            if item.and_then(packed_index).is_some() {
                cursor.edit.put(entry_at(&cursor.route, NodeEntry::EwFlag(())));
            }
        });
    }

    /// Removes all JSON at this place, also what is left of earlier values, but for what `write` writes.
    fn replace(&mut self, write: &mut dyn FnMut(&mut Self)) {
        let (slot, mut old) = (slot_at(self.edit.view(), &self.route), [Vec::new(), Vec::new()]);
        for node in [Kind::OrMap, Kind::List, Kind::LwwRegister].into_iter().filter_map(|kind| slot.get(kind)) {
            let is_register = node.kind() == Kind::LwwRegister;
            if self.is_whole || is_register || could_be_json(node, usize::MAX) {
                add_dots(node, &mut old[usize::from(is_register)]);
            }
        }
        old[0].order_by_key(|run| run.first());
        self.edit.retire_runs(&old[0]);
        write(self);
        self.edit.retire_runs(&old[1]);
    }

    /// Writes the keys of a new object.
    fn fill(&mut self, fields: &Fields) {
        let put_all = |cursor: &mut Cursor<'_, '_>| {
            fields.iter().for_each(|(key, value)| cursor.put_below(Hop::Key(key.as_str().into()), value));
        };
        if !self.edit.takes_stores() {
            return put_all(self);
        }
        let mut object = self.edit.inside(
            self.route.clone(),
            |root, route| slot_at(Some(root), route).map(),
            |route, entry| entry_at(route, NodeEntry::OrMap(Box::new(entry))),
        );
        object.build(|edit| put_all(&mut Cursor { edit, at: self.at, route: Vec::new(), is_whole: self.is_whole }));
    }

    fn put_below(&mut self, hop: Hop, value: &Value) {
        self.route.push(hop);
        self.put(value, false);
        self.route.pop();
    }

    fn put(&mut self, value: &Value, with_id: bool) {
        let is_packed = self.is_whole && room_beside(value, PACKED_MAX).is_some();
        let (mut tag, with_id) = match value {
            Value::Text(text) if text.len() > STRING_BYTES_MAX => (text.len().div_ceil(PIECE_BYTES).into(), true),
            Value::Record(_) => (Fields::default().into(), with_id),
            Value::List(_) if !is_packed => (Value::List(Vec::new()), with_id),
            other => (other.clone(), with_id && matches!(other, Value::List(_))),
        };
        let (id, depth) =
            (self.edit.next_dot(1).filter(|_| with_id).map(|dot| new_id(dot, self.at.stamp)), self.route.len());
        if let Some(id) = &id {
            tag = Value::List([id.clone(), tag].into());
        }
        self.edit.put(entry_at(&self.route, NodeEntry::LwwRegister((self.at.stamp, tag))));
        self.route.extend(id.map(Hop::Key));
        match value {
            Value::Record(fields) => self.fill(fields),
            Value::List(items) if !is_packed => {
                items.iter().enumerate().for_each(|(index, item)| _ = self.insert(index, item))
            }
            Value::Text(text) if with_id => {
                let start = |piece: usize| {
                    (piece * PIECE_BYTES..text.len()).find(|at| text.is_char_boundary(*at)).unwrap_or(text.len())
                };
                for piece in 0..text.len().div_ceil(PIECE_BYTES) {
                    self.put_below(Hop::Key(piece.into()), &text[start(piece)..start(piece + 1)].into());
                }
            }
            _ => {}
        }
        self.route.truncate(depth);
    }
}
