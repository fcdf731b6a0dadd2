//! Writes a new value of JSON as [rows](crate::state::rows), in the layout of `shown.rs`.
//!
//! A value is a [`Tag`] of the row format, then what its register holds, then its content or an end mark. The register
//! holds a scalar, `{}` or `[]` for a container, the numbers of a packed array, or the number of pieces of a long
//! string.
//!
//! The `Tag` has two flags. One gives the value a timestamp of its own, which the values inside it share. The other
//! gives it an id, under which its content lies apart from that of concurrent values at the same place.
//!
//! Rows hold the data of new items or keys in one buffer. `is_whole` selects the layout of `WholeJson`, in which one of
//! two concurrently created containers wins whole, while `Json` merges them.

use alloc::vec::Vec;

use super::array::PACKED_MAX;
use super::shown::{PIECE_BYTES, STRING_BYTES_MAX};
pub(crate) use super::sweep::new_id as content_id;
use super::tuple::numbers_of;
use crate::Value;
use crate::data::snapshot::Snapshot;
use crate::state::rows::{RowWriter, Tag};
use crate::value::Fields;

/// Writes the tags and bodies of values. Its methods return `None` for data that only [`Snapshot::to_value`] can put in order.
pub(crate) struct JsonRows<'w> {
    pub(crate) to: &'w mut RowWriter,
    pub(crate) is_whole: bool,
    /// Whether a tuple in a `Json` gets fixed ids. One inside a new item needs none, as nobody else can create it.
    pub(crate) fixes_tuples: bool,
}

impl JsonRows<'_> {
    /// Writes a value that is put under a key, or in the place of another one. In `WholeJson`, a container gets an id,
    /// as others may write to the same place.
    pub(crate) fn put(&mut self, data: &Snapshot) -> Option<()> {
        self.value(data, true, self.is_whole)
    }

    /// Writes the value of a key that is new, like [`put`](Self::put). But each item of a long array takes a timestamp,
    /// as if it were inserted by itself.
    pub(crate) fn new_key(&mut self, data: &Snapshot) -> Option<()> {
        match data {
            Snapshot::List(items, _) if items.len() > PACKED_MAX => {
                self.to.tag(Tag::of_json_value(true, self.is_whole));
                self.array(items, true)
            }
            _ => self.put(data),
        }
    }

    /// Writes the value of an item that is inserted by itself. It needs no id, as no other value can have been in a new
    /// item.
    pub(crate) fn new_item(&mut self, data: &Snapshot) -> Option<()> {
        self.fixes_tuples = false;
        self.value(data, true, false)
    }

    /// Writes any value with its content. With `is_timed`, it takes a timestamp of its own. With `may_have_id`, a
    /// container gets an id. A long string always has one.
    fn value(&mut self, data: &Snapshot, is_timed: bool, may_have_id: bool) -> Option<()> {
        match data {
            Snapshot::Scalar(Value::Text(text)) if text.len() > STRING_BYTES_MAX => {
                self.to.tag(Tag::of_json_value(is_timed, true));
                self.pieces(text);
            }
            // Decline a container that is not split into its parts, and the placeholders for a rich text and for
            // unchanged data.
            Snapshot::Scalar(Value::List(_) | Value::Record(_)) | Snapshot::Foreign(..) | Snapshot::Same(_) => {
                return None;
            }
            Snapshot::Scalar(value) => self.register(Tag::of_json_value(is_timed, false), value),
            Snapshot::Absent => self.register(Tag::of_json_value(is_timed, false), &Value::Null),
            // `WholeJson` packs a small array of numbers into one register.
            Snapshot::List(..) if self.is_whole && room_after_packing(data, PACKED_MAX).is_some() => {
                self.register(Tag::of_json_value(is_timed, may_have_id), &data.to_value());
            }
            Snapshot::List(items, _) => {
                self.to.tag(Tag::of_json_value(is_timed, may_have_id));
                match numbers_of(data) {
                    Some(numbers) if self.fixes_tuples => self.tuple(numbers),
                    _ => self.array(items, false)?,
                }
            }
            Snapshot::Map(entries) => {
                self.to.tag(Tag::of_json_value(is_timed, may_have_id));
                self.object(entries)?;
            }
        }
        Some(())
    }

    /// Writes a value that lies wholly in its register: a scalar or a packed array.
    fn register(&mut self, tag: Tag, value: &Value) {
        self.to.tag(tag);
        self.to.value(value);
        self.to.end();
    }

    /// Writes `[]` for the register of a tuple, and then its numbers as one value.
    fn tuple(&mut self, numbers: Vec<Value>) {
        self.to.value(&Value::List(Vec::new()));
        self.to.tag(Tag::TUPLE);
        self.to.value(&Value::List(numbers));
    }

    /// Writes `[]` for the register of an array, and then its items as a list. With `are_timed`, each item takes a
    /// timestamp.
    fn array(&mut self, items: &[Snapshot], are_timed: bool) -> Option<()> {
        self.to.value(&Value::List(Vec::new()));

        // An empty array has no content. The end mark below then follows its register, in place of a tag.
        if !items.is_empty() {
            self.to.tag(Tag::ARRAY);
        }
        let mut inner = JsonRows { to: self.to, is_whole: self.is_whole, fixes_tuples: false };
        for item in items {
            // The label of the item, and the only key of its content.
            inner.to.null();
            inner.to.null();
            inner.value(item, are_timed, false)?;
            inner.to.end();
        }
        self.to.end();
        Some(())
    }

    /// Writes `{}` for the register of an object, and then its keys as a map, without the absent ones. Returns `None`
    /// unless the keys are strictly ascending.
    fn object(&mut self, entries: &[(Value, Snapshot)]) -> Option<()> {
        entries.is_sorted_by(|one, other| one.0 < other.0).then_some(())?;
        self.to.value(&Fields::default().into());

        let mut entries = entries.iter().filter(|(_, data)| !data.is_absent()).peekable();
        // An empty object has no content. The end mark below then follows its register, in place of a tag.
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

    /// Writes a string that is too long for one value: the number of pieces for its register, and then the pieces as a
    /// map by index. Each piece ends at a character boundary.
    fn pieces(&mut self, text: &str) {
        let count = text.len().div_ceil(PIECE_BYTES);
        let start = |piece: usize| text.ceil_char_boundary(piece * PIECE_BYTES);

        self.to.value(&count.into());
        self.to.tag(Tag::OBJECT);
        for piece in 0..count {
            self.to.value(&piece.into());
            self.register(Tag::of_json_value(false, false), &text[start(piece)..start(piece + 1)].into());
        }
        self.to.end();
    }
}

/// Checks whether a value can be packed into a register that has `room` for so many numbers and arrays. Returns the
/// room that is left, or `None` if the value is too large, or contains anything else.
fn room_after_packing(data: &Snapshot, room: usize) -> Option<usize> {
    match data {
        Snapshot::Scalar(Value::Int(_) | Value::Float(_)) => room.checked_sub(1),
        Snapshot::List(items, _) => {
            items.iter().try_fold(room.checked_sub(1)?, |room, item| room_after_packing(item, room))
        }
        _ => None,
    }
}
