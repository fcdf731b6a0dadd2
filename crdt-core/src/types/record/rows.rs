//! Builds the fields of a struct and the keys of a map from [rows](crate::state::rows).
//!
//! Each function calls `visit` with the dots and the place of each entry that it adds, and returns `None` if the rows
//! do not fit.

use alloc::string::String;
use alloc::sync::Arc;

use super::document::{Name, Nodes};
use super::{Document, Node, NodeEntry, NodePlace};
use crate::Value;
use crate::clock::dot::DotRun;
use crate::codec::Kind;
use crate::collections::slab::SlotId;
use crate::state::marks::KeyMark;
use crate::state::rows::{RowReader, Tag};
use crate::types::json::rows::content_id;
use crate::types::json::tuple::fixed_name;
use crate::types::list::ItemEntry;

type Visit<'v> = &'v mut dyn FnMut(DotRun, (SlotId, NodePlace));

impl Document {
    /// Adds a field whose name and tag were read.
    #[doc(hidden)]
    pub fn add_field(&mut self, field: (String, Kind), row: &mut RowReader<'_>, visit: Visit<'_>) -> Option<()> {
        self.add_node(field.0, field.1, row, visit)
    }
}

impl<K: Name> Nodes<K> {
    /// Reads the body of a struct or a map, and adds each field or key with its data.
    pub(super) fn add_children(&mut self, row: &mut RowReader<'_>, visit: Visit<'_>) -> Option<()> {
        let is_whole_map = row.tag().is_whole();
        let has_marks = row.tag().has_marks();
        self.reserve_fields(row.field_count());

        while row.has_more() {
            let name = row.element()?;
            if is_whole_map {
                self.add_whole_value(name, row, visit)?;
                continue;
            }

            let kind = row.read_tag()?;
            if has_marks {
                let mark = KeyMark::created(Some(kind).filter(|kind| kind.has_key_marks())?);
                row.graft(self, (name.clone(), mark.under_key()), visit);
            }
            if row.tag().is_json_value() {
                self.add_json_value(name, row, visit)?;
            } else {
                self.add_node(name, kind, row, visit)?;
            }
        }
        Some(())
    }

    /// Reads the body of a node of this kind, and adds it under a name.
    fn add_node(&mut self, name: K, kind: Kind, row: &mut RowReader<'_>, visit: Visit<'_>) -> Option<()> {
        self.add_under(name, kind, |slot, node| node.add_row(row, &mut |dots, place| visit(dots, (slot, place))))
    }

    /// Reads the value for a key of a whole map. That is stored as the only item of a list under the key.
    fn add_whole_value(&mut self, key: K, row: &mut RowReader<'_>, visit: Visit<'_>) -> Option<()> {
        self.add_under(key, Kind::List, |slot, node| {
            let Node::List(values) = node else { return None };
            values.add_value_row(row, &mut |dots, place| visit(dots, (slot, NodePlace::List(Arc::new(place)))))
        })
    }

    /// Reads a value of JSON, and adds it under a key. A register gets the scalar, or the tag that marks a container.
    /// The content of a container lies beside that register; see `json/shown.rs`.
    fn add_json_value(&mut self, key: K, row: &mut RowReader<'_>, visit: Visit<'_>) -> Option<()> {
        let tag = row.tag();

        // A value without a timestamp of its own shares the one that was taken last.
        let stamp = if tag.is_timed() { row.take_stamp() } else { row.stamp() };
        let value: Value = row.element()?;

        // A container may get an id, which keeps its content apart from that of others under the same key.
        let id = tag.has_content_id().then(|| content_id(row.next_dot(), stamp));
        let value = match &id {
            Some(id) => Value::List([id.clone(), value].into()),
            None => value,
        };

        row.graft(self, (key.clone(), NodeEntry::LwwRegister((stamp, value))), visit);
        if !row.has_more() {
            return Some(());
        }

        // The content lies right under the key, or else under its id in a map there.
        let kind = row.read_tag()?;
        if row.tag() == Tag::TUPLE {
            return self.add_under(key, kind, |slot, node| add_tuple(slot, node, row, visit));
        }
        let Some(id) = id else { return self.add_node(key, kind, row, visit) };
        self.add_under(key, Kind::OrMap, |slot, node| {
            let Node::OrMap(by_id) = node else { return None };
            by_id.add_node(id, kind, row, &mut |dots, place| visit(dots, (slot, NodePlace::OrMap(Arc::new(place)))))
        })
    }
}

/// Reads the numbers of a tuple, and adds them to a list as items with fixed ids; see `json/tuple.rs`.
fn add_tuple(slot: SlotId, node: &mut Node, row: &mut RowReader<'_>, visit: Visit<'_>) -> Option<()> {
    let (Node::List(list), Value::List(numbers)) = (node, row.element()?) else { return None };
    let len = numbers.len();

    let mut visit = |dots, place| visit(dots, (slot, NodePlace::List(Arc::new(place))));
    for (index, number) in numbers.into_iter().enumerate() {
        let name = fixed_name(len, index);
        let write = ItemEntry::inside(&name, (().into(), NodeEntry::LwwRegister((row.stamp(), number))));
        row.graft(&mut **list, ItemEntry::kept(name), &mut visit);
        row.graft(&mut **list, write, &mut visit);
    }
    Some(())
}
