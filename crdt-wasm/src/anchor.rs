//! Anchors in a text, at positions as JavaScript counts them.

use crdt_sync::crdt_core::codec::{Canonical as _, Kind};
use crdt_sync::crdt_core::types::{Anchor, Side};
use crdt_sync::crdt_core::{Node, Text};

use crate::code::Code;
use crate::convert;
use crate::read::Place;
use crate::replica::Doc;

impl Doc {
    /// The bytes of an anchor behind so many UTF-16 code units.
    pub(crate) fn anchor(&self, handle: u32, at: f64, is_after: bool) -> Result<Vec<u8>, Code> {
        let empty = Text::default();
        let text = self.text(handle)?.unwrap_or(&empty);
        let at = usize::try_from(convert::integer(at)?).map_err(|_| Code::OutOfRange)?;
        let index = text.index_at_utf16(at);
        if text.utf16_at(index) != at {
            return Err(Code::OutOfRange);
        }
        Ok(text.anchor(index, if is_after { Side::After } else { Side::Before }).encode())
    }

    /// How many UTF-16 code units stand before an anchor.
    pub(crate) fn resolve(&self, handle: u32, anchor: &[u8]) -> Result<usize, Code> {
        let anchor = Anchor::decode(anchor)?;
        Ok(self.text(handle)?.map_or(0, |text| text.utf16_at(text.resolve(&anchor))))
    }

    pub(crate) fn text(&self, handle: u32) -> Result<Option<&Text>, Code> {
        let place = self.place_of(handle, |kind| kind == Kind::Text)?;
        Ok(if let Some(Place::Leaf(Node::Text(text))) = place { Some(text) } else { None })
    }
}
