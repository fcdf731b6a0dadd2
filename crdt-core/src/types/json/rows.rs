//! Writes a new value of JSON as [rows](crate::state::rows), in the layout of `shown.rs`.

use alloc::vec::Vec;

use super::array::PACKED_MAX;
use super::shown::{PIECE_BYTES, STRING_BYTES_MAX};
pub(crate) use super::sweep::new_id as content_id;
use crate::data::snapshot::Snapshot;
use crate::state::rows::{RowWriter, Tag};
use crate::{Fields, Value};

/// Writes the tags and bodies of values. Its methods return `None` for data that only [`Snapshot::to_value`] can put in order.
pub(crate) struct JsonRows<'w> {
    pub(crate) to: &'w mut RowWriter,
    pub(crate) is_whole: bool,
}

impl JsonRows<'_> {
    /// Writes a value that is put under a key, or in the place of another one.
    pub(crate) fn put(&mut self, data: &Snapshot) -> Option<()> {
        self.value(data, true, self.is_whole)
    }

    /// The same for a key that is new. Each item of a long array takes a timestamp, as if it were inserted by itself.
    pub(crate) fn new_key(&mut self, data: &Snapshot) -> Option<()> {
        match data {
            Snapshot::List(items, _) if items.len() > PACKED_MAX => {
                self.to.tag(Tag::of_json_value(true, self.is_whole));
                self.array(items, true)
            }
            _ => self.put(data),
        }
    }

    /// Writes the value of an item that is inserted by itself.
    pub(crate) fn new_item(&mut self, data: &Snapshot) -> Option<()> {
        self.value(data, true, false)
    }

    fn value(&mut self, data: &Snapshot, is_timed: bool, may_have_id: bool) -> Option<()> {
        match data {
            Snapshot::Scalar(Value::Text(text)) if text.len() > STRING_BYTES_MAX => {
                self.to.tag(Tag::of_json_value(is_timed, true));
                self.pieces(text);
            }
            Snapshot::Scalar(Value::List(_) | Value::Record(_)) | Snapshot::Foreign(..) | Snapshot::Same(_) => {
                return None;
            }
            Snapshot::Scalar(value) => self.register(Tag::of_json_value(is_timed, false), value),
            Snapshot::Absent => self.register(Tag::of_json_value(is_timed, false), &Value::Null),
            Snapshot::List(..) if self.is_whole && room_beside(data, PACKED_MAX).is_some() => {
                self.register(Tag::of_json_value(is_timed, may_have_id), &data.to_value());
            }
            Snapshot::List(items, _) => {
                self.to.tag(Tag::of_json_value(is_timed, may_have_id));
                self.array(items, false)?;
            }
            Snapshot::Map(entries) => {
                self.to.tag(Tag::of_json_value(is_timed, may_have_id));
                self.object(entries)?;
            }
        }
        Some(())
    }

    /// Writes a value that has no content beside its register.
    fn register(&mut self, tag: Tag, value: &Value) {
        self.to.tag(tag);
        self.to.value(value);
        self.to.end();
    }

    fn array(&mut self, items: &[Snapshot], are_timed: bool) -> Option<()> {
        self.to.value(&Value::List(Vec::new()));
        if !items.is_empty() {
            self.to.tag(Tag::ARRAY);
        }
        for item in items {
            // The label of the item, and the only key of its content.
            self.to.null();
            self.to.null();
            self.value(item, are_timed, false)?;
            self.to.end();
        }
        self.to.end();
        Some(())
    }

    fn object(&mut self, entries: &[(Value, Snapshot)]) -> Option<()> {
        entries.is_sorted_by(|one, other| one.0 < other.0).then_some(())?;
        self.to.value(&Fields::default().into());

        let mut entries = entries.iter().filter(|(_, data)| !data.is_absent()).peekable();
        if entries.peek().is_some() {
            self.to.tag(Tag::OBJECT);
        }
        for (key, data) in entries {
            self.to.value(key);
            self.value(data, false, false)?;
        }
        self.to.end();
        Some(())
    }

    /// Writes a string that is too long for one value.
    fn pieces(&mut self, text: &str) {
        let count = text.len().div_ceil(PIECE_BYTES);
        let start = |piece: usize| {
            (piece * PIECE_BYTES..text.len()).find(|at| text.is_char_boundary(*at)).unwrap_or(text.len())
        };

        self.to.value(&count.into());
        self.to.tag(Tag::OBJECT);
        for piece in 0..count {
            self.to.value(&piece.into());
            self.register(Tag::of_json_value(false, false), &text[start(piece)..start(piece + 1)].into());
        }
        self.to.end();
    }
}

/// Returns how many more values fit a tag beside this one, if it consists of numbers.
fn room_beside(data: &Snapshot, room: usize) -> Option<usize> {
    match data {
        Snapshot::Scalar(Value::Int(_) | Value::Float(_)) => room.checked_sub(1),
        Snapshot::List(items, _) => items.iter().try_fold(room.checked_sub(1)?, |room, item| room_beside(item, room)),
        _ => None,
    }
}
