//! Writes [rows](super).
//!
//! The caller follows the grammar in the parent module. Nothing is validated before [`RowWriter::finish`].

use core::mem;

use alloc::vec::Vec;

use super::{END, NULL, Rows, TEXT, Tag};
use crate::Value;
use crate::codec::{Encoder, Ids};

/// The body of a container, while it is written.
#[derive(Default, Debug)]
pub(crate) struct RowWriter {
    bytes: Vec<u8>,
}

impl RowWriter {
    /// Returns the number of bytes so far, to which `truncate` can go back.
    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Takes back all that was written since it had this length.
    pub(crate) fn truncate(&mut self, len: usize) {
        self.bytes.truncate(len);
    }

    /// Writes the tag that says how to read the next body.
    pub(crate) fn tag(&mut self, tag: Tag) {
        self.bytes.push(tag.0);
    }

    /// Begins the body of a struct. The count only tells the reader how much room to make.
    pub(crate) fn field_count(&mut self, count: usize) {
        self.bytes.push(count.try_into().unwrap_or(u8::MAX));
    }

    /// Writes the value null, which is the label of a list item and the key of its content.
    pub(crate) fn null(&mut self) {
        self.bytes.push(NULL);
    }

    /// Ends the body of the innermost container.
    pub(crate) fn end(&mut self) {
        self.bytes.push(END);
    }

    /// Writes a string as a value, without a copy.
    pub(crate) fn text(&mut self, text: &str) {
        // A length below 128 is a varint of one byte, and needs no encoder.
        if text.len() >= 0x80 {
            return self.encode(|to| {
                to.byte(TEXT);
                to.bytes(text.as_bytes());
            });
        }
        self.bytes.push(TEXT);
        self.bytes.push(text.len() as u8);
        self.bytes.extend_from_slice(text.as_bytes());
    }

    /// Writes a name, a key or a value in its usual encoding. Strings take a faster path to the same bytes.
    pub(crate) fn value(&mut self, value: &Value) {
        match value {
            Value::Text(text) => self.text(text),
            _ => self.encode(|to| to.value(value)),
        }
    }

    /// Lends the buffer to an encoder, so that `write` appends to it.
    fn encode(&mut self, write: impl FnOnce(&mut Encoder<'_>)) {
        let no_ids = Ids::default();
        let mut to = Encoder::append_to(mem::take(&mut self.bytes), &no_ids);
        write(&mut to);
        self.bytes = to.into_bytes();
    }

    /// Ends the body of the outermost container, whose tag is `tag`, and validates all of it. Returns `None` if a value
    /// in it is too large or too deep to be read again.
    pub(crate) fn finish(mut self, tag: Tag) -> Option<Rows> {
        self.end();
        Rows::new(tag, self.bytes)
    }
}
