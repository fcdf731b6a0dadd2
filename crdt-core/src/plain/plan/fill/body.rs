//! Writes plain data as the body of a row. It mirrors what the planner would write into an empty place, in the same order.

use alloc::borrow::Cow;
use alloc::vec;
use alloc::vec::Vec;

use crate::codec::{DEPTH_MAX, VALUE_BYTES_MAX};
use crate::collections::sort::Sort as _;
use crate::plain::plan::json::check_in;
use crate::plain::plan::leaves::{check_size, integer_of};
use crate::plain::plan::tree::listed;
use crate::plain::plan::{Planner, entries_of, items_of, with_stored_keys};
use crate::plain::{Shape, Snapshot, Stored, TOPS, Type, View};
use crate::state::rows::{RowWriter, Tag, label};
use crate::types::json::rows::JsonRows;
use crate::types::json::shown::marker;
use crate::{Kind, Parent, Value};

/// JavaScript refuses to count further than this at once, so a larger amount has to stay an edit of its own.
const AMOUNT_MAX: u128 = (1 << 53) - 1;

/// An empty place.
#[derive(Clone, Copy)]
pub(super) struct Place<'s> {
    shape: &'s Shape,
    /// How many containers are around it in the bytes.
    levels: usize,
    /// The weight of the keys that lead to it.
    weight: usize,
}

impl<'s> Place<'s> {
    pub(super) fn of(view: View<'s>, weight: usize) -> Self {
        Self { shape: view.shape, levels: view.levels, weight }
    }

    /// Returns the place one step below, under a key of this weight.
    pub(super) fn inside(self, shape: &'s Shape, key_weight: usize) -> Self {
        Self { shape, levels: self.levels + self.shape.levels(), weight: self.weight + key_weight }
    }

    /// Returns whether a value is flat, and so far below the limit of size that it need not be weighed.
    fn takes_for_certain(self, value: &Value) -> bool {
        let len = match value {
            Value::Text(text) => text.len(),
            Value::Null | Value::Bool(_) | Value::Int(_) | Value::Float(_) => 0,
            _ => return false,
        };
        self.weight + len <= VALUE_BYTES_MAX / 2 && self.shape.values.is_any()
    }

    fn view(self) -> View<'s> {
        View { levels: self.levels, ..View::new(self.shape, Stored::Empty) }
    }
}

/// Its methods return `None` to decline the whole row. They write nothing for data that leaves a place empty.
pub(super) struct Body<'b> {
    #[cfg_attr(not(feature = "serde"), expect(dead_code, reason = "only the rows of serde types are noted"))]
    pub(super) planner: &'b mut Planner,
    pub(super) to: &'b mut RowWriter,
}

impl Body<'_> {
    /// Writes the body of an item with this data.
    pub(super) fn item(&mut self, place: Place<'_>, data: &Snapshot) -> Option<()> {
        self.content(place, data)?;
        self.to.end();
        Some(())
    }

    /// The same without its end.
    pub(super) fn content(&mut self, place: Place<'_>, data: &Snapshot) -> Option<()> {
        let start = self.to.len();
        self.to.null();
        self.node(start, place, data)
    }

    /// Writes a key of a map, with its data.
    pub(super) fn entry(&mut self, map: Place<'_>, key: &Value, data: &Snapshot) -> Option<()> {
        check_size(map.levels, map.weight, key).ok().filter(|()| map.shape.shows_key(key))?;
        let start = self.to.len();
        self.to.value(key);

        let place = map.inside(map.shape.item(), if let Value::Text(key) = key { key.len() } else { 0 });
        match map.shape.of {
            Type::WholeMap => self.item(place, data),
            Type::Of(Kind::LwwMap) => self.value(map, data),
            Type::Json | Type::WholeJson => {
                check_in(map.view(), place.weight, data).ok()?;
                JsonRows { to: self.to, is_whole: map.shape.of == Type::WholeJson }.new_key(data)
            }
            _ => self.node(start, place, data),
        }
    }

    /// Writes the tag and the body of a place. If that stays empty, it takes back its name too, which begins at `start`.
    fn node(&mut self, start: usize, place: Place<'_>, data: &Snapshot) -> Option<()> {
        if !data.is_absent() {
            let shape = place.shape;
            let tag = Tag::of(shape.of).filter(|_| !shape.is_red && place.levels + shape.levels() <= DEPTH_MAX)?;
            self.to.tag(tag);
            if self.body(tag.kind()?, place, data)? {
                return Some(());
            }
        }
        self.to.truncate(start);
        Some(())
    }

    /// Returns whether the body holds anything.
    fn body(&mut self, kind: Kind, place: Place<'_>, data: &Snapshot) -> Option<bool> {
        match kind {
            Kind::Record => self.fields(place, entries_of(data).ok()?),
            Kind::OrMap | Kind::GMap | Kind::LwwMap => self.entries(place, data),
            Kind::List => self.items(place, items_of(data).ok()?),
            Kind::Tree => self.nodes(place, data),
            _ if place.shape.values.is_any() => self.leaf(kind, place, data),
            _ => self.leaf(kind, place, &place.shape.values.spelled_in(kind, data)),
        }
    }

    /// Ends a body whose first child would begin at `start`. Returns whether it has one.
    fn end(&mut self, start: usize) -> Option<bool> {
        let has_children = self.to.len() > start;
        self.to.end();
        Some(has_children)
    }

    fn fields(&mut self, place: Place<'_>, given: &[(Value, Snapshot)]) -> Option<bool> {
        self.to.field_count(given.len());
        let start = self.to.len();

        // Both ascend by name, so a field that is unknown or out of order is not found.
        let mut known = place.shape.fields.iter();
        for (name, data) in given {
            let Value::Text(name) = name else { return None };
            let (_, shape) = known.find(|(other, _)| other == name)?;
            let field_start = self.to.len();
            self.to.text(name);
            self.node(field_start, place.inside(shape, 0), data)?;
        }
        self.end(start)
    }

    fn entries(&mut self, map: Place<'_>, data: &Snapshot) -> Option<bool> {
        let data = with_stored_keys(map.view(), data).ok()?;
        data.entries().is_sorted_by(|one, other| one.0 < other.0).then_some(())?;

        let is_marked = map.shape.of == Type::WholeJson;
        if is_marked {
            self.to.value(&marker());
            self.to.tag(Tag::MAP);
        }
        let start = self.to.len();
        for (key, data) in data.entries().iter().filter(|(_, data)| !data.is_absent()) {
            #[cfg(feature = "serde")]
            self.planner.note_added(data, None);
            self.entry(map, key, data)?;
        }

        let has_entries = self.end(start);
        if is_marked {
            self.to.end();
        }
        has_entries
    }

    fn items(&mut self, list: Place<'_>, items: &[Snapshot]) -> Option<bool> {
        let start = self.to.len();
        let place = list.inside(list.shape.item(), 0);
        for item in items {
            self.to.null();
            self.item(place, item)?;
        }
        self.end(start)
    }

    /// Writes the children of each top and node together, as the planner creates them.
    fn nodes(&mut self, tree: Place<'_>, data: &Snapshot) -> Option<bool> {
        let start = self.to.len();
        let place = tree.inside(tree.shape.item(), 0);
        let outline = listed(data).ok()?;

        let mut labels = vec![None; outline.len()];
        for (at, (_, top)) in TOPS.iter().enumerate() {
            labels[at] = match top {
                Parent::Root => Some(label::ROOT),
                Parent::Bin => Some(label::BIN),
                _ => None,
            };
        }

        let mut next_label = label::FIRST_NODE;
        for (at, parent) in outline.iter().enumerate() {
            for (nth, child) in parent.children.iter().enumerate() {
                self.to.value(&if nth == 0 { labels[at]?.into() } else { Value::Null });
                self.item(place, outline[*child].data.unwrap_or(&Snapshot::Absent))?;
                labels[*child] = Some(next_label);
                next_label += 1;
            }
        }
        self.end(start)
    }

    fn leaf(&mut self, kind: Kind, place: Place<'_>, data: &Snapshot) -> Option<bool> {
        match (kind, data) {
            (Kind::LwwRegister, _) => self.value(place, data).map(|()| true),
            (Kind::EwFlag, Snapshot::Scalar(Value::Bool(is_set))) => Some(*is_set),
            (Kind::Text, Snapshot::Scalar(Value::Text(text))) => {
                self.to.text(text);
                Some(!text.is_empty())
            }
            (Kind::Counter, _) => {
                let amount = integer_of(data).filter(|amount| amount.unsigned_abs() <= AMOUNT_MAX)?;
                self.to.value(&Value::Int(amount));
                Some(amount != 0)
            }
            (Kind::MvRegister, Snapshot::List(values, _)) => match &values[..] {
                [] => Some(false),
                [value] => self.value(place, value).map(|()| true),
                _ => None,
            },
            (Kind::OrSet, Snapshot::List(elements, _)) => self.elements(place, elements),
            _ => None,
        }
    }

    fn elements(&mut self, set: Place<'_>, given: &[Snapshot]) -> Option<bool> {
        let given: Vec<_> = given.iter().map(|element| checked(set, element)).collect::<Option<_>>()?;
        let mut elements: Vec<&Value> = given.iter().map(|element| &**element).collect();
        elements.order();
        elements.dedup();

        let start = self.to.len();
        elements.into_iter().for_each(|element| self.to.value(element));
        self.end(start)
    }

    fn value(&mut self, place: Place<'_>, data: &Snapshot) -> Option<()> {
        match data {
            Snapshot::Scalar(value) if place.takes_for_certain(value) => self.to.value(value),
            _ => self.to.value(&*checked(place, data)?),
        }
        Some(())
    }
}

/// Returns the value of a register, an element or an entry, if the place takes it.
fn checked<'d>(place: Place<'_>, data: &'d Snapshot) -> Option<Cow<'d, Value>> {
    let value = if let Snapshot::Scalar(value) = data { Cow::Borrowed(value) } else { Cow::Owned(data.to_value()) };
    check_size(place.levels, place.weight, &value).ok()?;
    place.shape.values.takes(&value).then_some(value)
}
