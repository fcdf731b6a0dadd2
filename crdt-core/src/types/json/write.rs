//! One edit of JSON.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::array::{packed_index, packed_name};
use super::rows::JsonRows;
use super::shown::{Container, STRING_BYTES_MAX, Shown, could_be_json, marker};
use super::sweep::{add_dots, remains_in};
use crate::collections::sort::Sort as _;
use crate::data::shape::Type;
use crate::state::patch::{Op, UNFIT, Writing, Written};
use crate::state::rows::{RowWriter, Rows, Tag, Times};
use crate::types::list::{ItemEntry, Rule};
use crate::types::record::{NodeEntry, Slot};
use crate::types::sequence::Name;
use crate::{DocumentList, DocumentMap, Dot, Edit, EditError, Kind, Step, Value};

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

impl Writing<'_> {
    /// Makes the edit in the map that stores the JSON. Returns the step to the value that it wrote, moved or removed.
    ///
    /// # Errors
    /// If its place is not there.
    pub fn write_json(self, edit: &mut Edit<'_, DocumentMap>) -> Result<Step, EditError> {
        match Cursor::new(edit, self).write() {
            Some(Wrote::At(step)) => Ok(step),
            _ => Err(UNFIT),
        }
    }

    /// The same for any edit of a patch.
    pub(crate) fn write_plain_json(self, edit: &mut Edit<'_, DocumentMap>) -> Written {
        Ok(match Cursor::new(edit, self).write().ok_or(UNFIT)? {
            Wrote::At(_) => None,
            Wrote::Rows(first) => first,
        })
    }
}

/// What an edit did in its object or array.
enum Wrote {
    /// It wrote, moved or removed the value at this step.
    At(Step),
    /// It added rows. They begin with this dot, unless others lie between theirs.
    Rows(Option<Dot>),
}

struct Cursor<'c, 'e> {
    edit: &'c mut Edit<'e, DocumentMap>,
    at: Writing<'c>,
    route: Vec<Hop>,
    is_whole: bool,
}

impl<'c, 'e> Cursor<'c, 'e> {
    fn new(edit: &'c mut Edit<'e, DocumentMap>, at: Writing<'c>) -> Self {
        let is_whole = at.shape.of == Type::WholeJson;
        let route = if is_whole { Vec::from([Hop::Key(marker())]) } else { Vec::new() };
        Self { edit, at, route, is_whole }
    }

    fn write(mut self) -> Option<Wrote> {
        let turn = self.edit.next_dot(1).map_or(0, Dot::counter);
        let mut remains = Vec::new();
        let mut shown = Shown::root(self.edit.view(), self.is_whole);
        let mut steps = self.at.path.iter();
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
        let wrote = match self.at.op {
            Op::Put(step, _) | Op::Remove(step) if is_array != matches!(step, Step::Item { .. }) => return None,
            Op::Put(step, value) => {
                self.route.push(hop(around, step)?);
                self.replace(&mut |cursor| cursor.put(value, cursor.is_whole));
                Wrote::At(step.clone())
            }
            Op::Remove(step) => {
                let hop = hop(around, step)?;
                self.remove(step, hop);
                Wrote::At(step.clone())
            }
            Op::Create(_, index, value) if is_array => {
                let between = neighbours(around.len().min(*index));
                let index = self.gap(between)?;
                Wrote::At(Step::Item { id: self.insert(index, value), index: None })
            }
            Op::Rows(_, index, rows) if is_array && rows.tag() == Tag::ARRAY => {
                let between = neighbours(around.len().min(*index));
                let index = self.gap(between)?;
                Wrote::Rows(self.insert_rows(index, rows).ok()?)
            }
            Op::Rows(.., rows) if !is_array && rows.tag() == Tag::OBJECT => {
                Wrote::Rows(self.add_keys(rows, self.at.times).ok()?)
            }
            &Op::Move(id, _, to) if is_array => {
                let between = neighbours(to + usize::from(around.position(id)? < to));
                self.keep(id);
                let gap = self.gap(between)?;
                let from = self.position(id)?;
                self.list().move_to(from, gap - usize::from(from < gap));
                Wrote::At(Step::Item { id, index: None })
            }
            _ => return None,
        };

        for (tag, dots) in remains {
            // A tag that has not arrived is still to come.
            if tag.is_none_or(|tag| self.edit.has_seen(tag)) {
                self.edit.retire_hidden(dots);
            }
        }
        Some(wrote)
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
        self.route.push(Hop::Item(name));
        self.put(value, false);
        self.route.pop();
        id
    }

    /// Inserts rows into the list of the array. Where they find no room, a single item makes some.
    fn insert_rows(&mut self, mut index: usize, rows: &Rows) -> Written {
        let mut times = self.at.times;
        let mut left = rows.clone();
        while left.count() > 0 {
            if let Some(first) = self.list().insert_rows(index, &left, times)? {
                return Ok(Some(first).filter(|_| left.count() == rows.count()));
            }

            let (content, rest) = left.split_first().ok_or(UNFIT)?;
            let name = self.list().insert_item(index, Rule::Whole);
            self.fill_item(name, &content, times)?;

            left = rest;
            index += 1;
            times = times.after(content.stamps());
        }
        Ok(None)
    }

    /// Adds rows to the map at the end of the route.
    fn add_keys(&mut self, rows: &Rows, times: Times) -> Written {
        if self.route.is_empty() {
            return self.edit.add_keys(rows, times);
        }
        let mut map = self.edit.inside(
            self.route.clone(),
            |root, route| slot_at(Some(root), route).map(),
            |route, entry| entry_at(route, NodeEntry::OrMap(Box::new(entry))),
        );
        map.add_keys(rows, times)
    }

    /// Gives its value to an item of the list at the end of the route.
    fn fill_item(&mut self, item: Name, content: &Rows, times: Times) -> Written {
        self.list().inside(item, |list, name| list.named(name), ItemEntry::inside).add_keys(content, times)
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
        let slot = slot_at(self.edit.view(), &self.route);
        let mut old = [Vec::new(), Vec::new()];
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

    /// Writes a value at the end of the route. With `with_id`, the content of a container lies under an id of its own.
    fn put(&mut self, value: &Value, with_id: bool) {
        let is_long = matches!(value, Value::Text(text) if text.len() > STRING_BYTES_MAX);
        if !is_long && !matches!(value, Value::List(_) | Value::Record(_)) {
            return self.edit.put(entry_at(&self.route, NodeEntry::LwwRegister((self.at.stamp(), value.clone()))));
        }

        // The value is one row of the map or the item that it lies in.
        let hop = self.route.pop();
        let mut to = RowWriter::default();
        match &hop {
            Some(Hop::Key(key)) => to.value(key),
            _ => to.null(),
        }
        let mut json = JsonRows { to: &mut to, is_whole: self.is_whole };
        let written = if with_id { json.put(&value.into()) } else { json.new_item(&value.into()) };

        let added = written.and_then(|()| to.finish(Tag::OBJECT)).and_then(|rows| match &hop {
            Some(Hop::Item(item)) => self.fill_item(item.clone(), &rows, self.at.times).ok(),
            _ => self.add_keys(&rows, self.at.times).ok(),
        });
        if added.is_none() {
            self.edit.refuse(EditError::TooLarge);
        }
        self.route.extend(hop);
    }
}
