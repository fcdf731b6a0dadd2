//! Makes one edit of JSON in the maps, lists and registers that store it.
//!
//! An edit names its place by the path that a reader sees. A [`Cursor`] turns that into a *route* through the stored
//! data, which also has the marker of `WholeJson` and the ids of containers. See `shown.rs` for the layout.
//!
//! ```text
//! path:   size · width
//! route:  marker · "size" · id of that object · "width"
//! ```
//!
//! An item of a packed array enters the array's list only when it is needed there; see `array.rs`. New containers are
//! written as [rows](crate::state::rows), which add many entries in one pass. Each edit also sweeps the objects on its
//! path; see `sweep.rs`.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::array::{packed_index, packed_name};
use super::rows::JsonRows;
use super::shown::{Container, STRING_BYTES_MAX, Shown, could_be_json, marker};
use super::sweep::{add_dots, remains_in};
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::Step;
use crate::data::shape::Type;
use crate::state::patch::{Op, UNFIT, Writing, Written};
use crate::state::rows::{RowWriter, Rows, Tag, Times};
use crate::types::list::ItemEntry;
use crate::types::record::{DocumentList, DocumentMap, NodeEntry, Slot};
use crate::types::sequence::Name;
use crate::types::view::item;
use crate::{Edit, EditError, Value};

/// A step of a route. The first one is a key.
#[derive(Clone)]
enum Hop {
    Key(Value),
    Item(Name),
}

/// Returns what is stored at the end of a route.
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

/// Wraps an entry in the maps and items of a route, so that it becomes an entry of the root map.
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

/// Turns a step of a path in a container into a step of a route. Returns `None` if the list lacks that item.
fn hop(around: Container<'_>, step: &Step) -> Option<Hop> {
    let Step::Item { id, .. } = step else { return Some(Hop::Key(step.clone().into_value())) };
    packed_index(*id).map(|index| Hop::Key(index.into())).or_else(|| around.list?.name_by_id(*id).map(Hop::Item))
}

impl Writing<'_> {
    /// Makes the edit in the map that stores the JSON. Returns the step to the value that it wrote, moved or removed, or
    /// `None` if it wrote all items of an array.
    ///
    /// # Errors
    /// If its place is not there.
    pub fn write_json(self, edit: &mut Edit<'_, DocumentMap>) -> Result<Option<Step>, EditError> {
        match Cursor::new(edit, self).write() {
            Some(Wrote::At(step)) => Ok(Some(step)),
            Some(Wrote::All) => Ok(None),
            _ => Err(UNFIT),
        }
    }

    /// Makes an edit of a patch in the map that stores the JSON. If it adds rows under consecutive dots, it returns the
    /// first of those. It fails if the place is not there.
    pub(crate) fn write_plain_json(self, edit: &mut Edit<'_, DocumentMap>) -> Written {
        Ok(match Cursor::new(edit, self).write().ok_or(UNFIT)? {
            Wrote::At(_) | Wrote::All => None,
            Wrote::Rows(first) => first,
        })
    }
}

/// The effect of an edit in its object or array.
enum Wrote {
    /// It wrote, moved or removed the value at this step.
    At(Step),
    /// It wrote all items.
    All,
    /// It added rows. They begin with this dot, unless others lie between theirs.
    Rows(Option<Dot>),
}

/// An edit on its way to its place in the stored data.
struct Cursor<'c, 'e> {
    edit: &'c mut Edit<'e, DocumentMap>,
    /// The path, the operation and the times of the edit.
    at: Writing<'c>,
    /// The route to the place that the cursor has reached.
    route: Vec<Hop>,
    /// Whether the JSON is a `WholeJson`.
    is_whole: bool,
}

impl<'c, 'e> Cursor<'c, 'e> {
    /// Starts at the root object, which in `WholeJson` lies under the marker.
    fn new(edit: &'c mut Edit<'e, DocumentMap>, at: Writing<'c>) -> Self {
        let is_whole = at.shape.of == Type::WholeJson;
        let route = if is_whole { Vec::from([Hop::Key(marker())]) } else { Vec::new() };
        Self { edit, at, route, is_whole }
    }

    /// Walks to the object or array at the edit's path, applies the operation there, and sweeps the remains that it has
    /// found on the way. Returns `None` if there is no such container, or if the operation does not fit it.
    fn write(mut self) -> Option<Wrote> {
        // The counter of the next dot decides which objects this edit searches for remains, so that edits take turns.
        let turn = self.edit.next_dot(1).map_or(0, Dot::counter);
        let mut remains = Vec::new();
        let mut shown = Shown::root(self.edit.view(), self.is_whole);
        let mut steps = self.at.path.iter();

        // Follow the path. At each container, collect its remains, and add its id, if it has one, to the route.
        let around = loop {
            let (Shown::Object(around) | Shown::Array(around)) = shown else { return None };
            remains_in(around, self.at.sweep, turn, &mut remains);
            self.route.extend(around.id.cloned().map(Hop::Key));
            let Some(step) = steps.next() else { break around };
            self.route.push(hop(around, step)?);
            shown = shown.below(step)?;
        };

        let is_array = matches!(shown, Shown::Array(_));

        // The ids of the items before and behind the gap at an index of the array.
        let neighbours = |index: usize| [index.checked_sub(1).and_then(|index| around.id(index)), around.id(index)];
        let wrote = match self.at.op {
            // An array has only items, and an object only keys.
            Op::Put(step, _) | Op::Remove(step) if is_array != matches!(step, Step::Item { .. }) => return None,
            Op::Put(step, value) => {
                self.route.push(hop(around, step)?);
                self.replace(&mut |cursor| cursor.put(value, false));
                Wrote::At(step.clone())
            }
            Op::Tuple(numbers) if is_array && around.len() == numbers.len() => {
                let hops: Option<Vec<Hop>> = around.items().iter().map(|(id, _)| hop(around, &item(*id))).collect();
                for (hop, number) in hops?.into_iter().zip(numbers) {
                    self.route.push(hop);
                    self.replace(&mut |cursor| cursor.put(number, false));
                    self.route.pop();
                }
                Wrote::All
            }
            Op::Remove(step) => {
                // A shorter tuple would otherwise appear when the last item of the longest one goes.
                if let Some(list) = around.list {
                    for id in around.outdone_items() {
                        list.visit_dots_of(id, &mut |dots| remains.push((None, dots)));
                    }
                }

                let hop = hop(around, step)?;
                self.remove(step, hop);
                Wrote::At(step.clone())
            }
            Op::Create(_, index, value) if is_array => {
                let between = neighbours(around.len().min(*index));
                let index = self.list_index_between(between)?;
                Wrote::At(Step::Item { id: self.insert(index, value), index: None })
            }
            Op::Rows(_, index, rows) if is_array && rows.tag() == Tag::ARRAY => {
                let between = neighbours(around.len().min(*index));
                let index = self.list_index_between(between)?;
                Wrote::Rows(self.insert_rows(index, rows).ok()?)
            }
            Op::Rows(.., rows) if !is_array && rows.tag() == Tag::OBJECT => {
                Wrote::Rows(self.add_keys(rows, self.at.times).ok()?)
            }
            &Op::Move(id, _, to) if is_array => {
                // `to` is the index after the move. An item that moves to a higher index still stands before its gap
                // now, so that gap is at `to + 1`.
                let between = neighbours(to + usize::from(around.position(id)? < to));
                self.enlist(id);

                // From here on, indexes are those of the list, which may lack packed items of the array.
                let gap = self.list_index_between(between)?;
                let from = self.position(id)?;
                self.list().move_to(from, gap - usize::from(from < gap));
                Wrote::At(Step::Item { id, index: None })
            }
            _ => return None,
        };

        for (tag, dots) in remains {
            // Content whose tag has not arrived only looks removed, and must stay. Remains are removed without a record
            // in the undo history.
            if tag.is_none_or(|tag| self.edit.has_seen(tag)) {
                self.edit.retire_hidden(dots);
            }
        }
        Some(wrote)
    }

    /// Returns a cursor for the list of the array at the end of the route.
    fn list(&mut self) -> Edit<'_, DocumentList> {
        self.edit.inside(
            self.route.clone(),
            |root, route| slot_at(Some(root), route).list(),
            |route, entry| entry_at(route, NodeEntry::List(Box::new(entry))),
        )
    }

    /// Returns the index of an item in that list. It may differ from the index in the array, as packed items need not
    /// be listed.
    fn position(&self, id: Dot) -> Option<usize> {
        slot_at(self.edit.view(), &self.route).list()?.position(id)
    }

    /// Puts a packed item into the array's list unless it is there, so that it can be moved, or others can be placed
    /// beside it.
    fn enlist(&mut self, id: Dot) {
        if packed_index(id).is_some() && self.position(id).is_none() {
            // A packed item has no insertion. An entry that keeps it under its fixed name makes it appear in the list.
            self.list().put(ItemEntry::kept(packed_name(id)));
        }
    }

    /// Returns the index in the list that lies between two neighbouring items of the array, after enlisting both.
    /// `None` stands for an end of the array.
    fn list_index_between(&mut self, between: [Option<Dot>; 2]) -> Option<usize> {
        for id in between.into_iter().flatten() {
            self.enlist(id);
        }

        // The index is right behind the first neighbour, or 0 at the start of the array.
        between[0].map_or(Some(0), |before| Some(self.position(before)? + 1))
    }

    /// Inserts an item with a value at an index of the array's list, and returns its id.
    fn insert(&mut self, index: usize, value: &Value) -> Dot {
        let name = self.list().insert_item(index);
        let id = name.id();
        self.route.push(Hop::Item(name));
        self.put(value, true);
        self.route.pop();
        id
    }

    /// Inserts rows as items at an index of the array's list. Returns their first dot if they all went in at once.
    ///
    /// The list declines rows that it cannot place together there. Then the first row is inserted as a single item,
    /// which makes room, and the rest is tried again behind it.
    fn insert_rows(&mut self, mut index: usize, rows: &Rows) -> Written {
        let mut times = self.at.times;
        let mut left = rows.clone();
        while left.count() > 0 {
            if let Some(first) = self.list().insert_rows(index, &left, times)? {
                // If an earlier row went in by itself, `first` is not the first dot of all rows.
                return Ok((left.count() == rows.count()).then_some(first));
            }

            let (content, rest) = left.split_first().ok_or(UNFIT)?;
            let name = self.list().insert_item(index);
            self.fill_item(name, &content, times)?;

            left = rest;
            index += 1;
            times = times.after(content.stamps());
        }
        Ok(None)
    }

    /// Adds rows as new keys to the map at the end of the route, which is the root map if the route is empty. Returns
    /// their first dot.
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

    /// Writes rows as the value of an item in the list at the end of the route. Returns their first dot.
    fn fill_item(&mut self, item: Name, content: &Rows, times: Times) -> Written {
        self.list().inside(item, |list, name| list.named(name), ItemEntry::inside).add_keys(content, times)
    }

    /// Removes a key or an item with all that is in it. A packed item stays in its array's tag, so a flag marks it as
    /// removed.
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

    /// Removes all JSON at the end of the route, also what is left of earlier values, and lets `write` write the new
    /// value.
    ///
    /// The old content goes before that write, as the new one may take the same keys. The old writes of the register go
    /// after it, as in a plain register: an empty one would be pruned, only to be built again.
    fn replace(&mut self, write: &mut dyn FnMut(&mut Self)) {
        let slot = slot_at(self.edit.view(), &self.route);
        let mut old_content = Vec::new();
        let mut old_writes = Vec::new();
        for node in [Kind::OrMap, Kind::List, Kind::LwwRegister].into_iter().filter_map(|kind| slot.get(kind)) {
            // `Json` has no marker, so a map or a list at its place may belong to another type.
            let is_register = node.kind() == Kind::LwwRegister;
            if self.is_whole || is_register || could_be_json(node, usize::MAX) {
                add_dots(node, if is_register { &mut old_writes } else { &mut old_content });
            }
        }

        old_content.order_by_key(|run| run.first());
        self.edit.retire_runs(&old_content);
        write(self);
        self.edit.retire_runs(&old_writes);
    }

    /// Writes a value at the end of the route, and refuses the edit if it is too large. In a new item, it is written
    /// without the ids that decide between concurrent values, as there can be none.
    fn put(&mut self, value: &Value, is_new_item: bool) {
        // A scalar is a single write to the register.
        let is_long = matches!(value, Value::Text(text) if text.len() > STRING_BYTES_MAX);
        if !is_long && !matches!(value, Value::List(_) | Value::Record(_)) {
            return self.edit.put(entry_at(&self.route, NodeEntry::LwwRegister((self.at.stamp(), value.clone()))));
        }

        // Any other value is written as one row of the map or the item that it lies in, so the route steps back to that
        // for the write. The row begins with its key, which in an item is null.
        let hop = self.route.pop();
        let mut to = RowWriter::default();
        match &hop {
            Some(Hop::Key(key)) => to.value(key),
            _ => to.null(),
        }
        let fixes_tuples = !self.edit.replica().is_derived();
        let mut json = JsonRows { to: &mut to, is_whole: self.is_whole, fixes_tuples };
        let written = if is_new_item { json.new_item(&value.into()) } else { json.put(&value.into()) };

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
