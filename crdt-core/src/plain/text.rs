//! Texts as a user interface has them: whole, and with offsets in UTF-16.

use core::ops::Range;

use super::{PlainError, Snapshot, assign};
use crate::types::rich_text::{Expand, FlowEdit};
use crate::types::{Anchor, Side};
use crate::{Edit, RichText, Text, Timestamp, Value};

impl Text {
    /// Like [`anchor`](Self::anchor), with an offset in UTF-16 code units.
    #[must_use]
    pub fn anchor_utf16(&self, unit: usize, side: Side) -> Anchor {
        self.anchor(self.index_at_utf16(unit), side)
    }

    /// Like [`resolve`](Self::resolve), and returns an offset in UTF-16 code units.
    #[must_use]
    pub fn resolve_utf16(&self, anchor: &Anchor) -> usize {
        self.utf16_at(self.resolve(anchor))
    }

    /// Returns the characters between two offsets in UTF-16 code units. An offset beyond the end stays beyond it.
    #[must_use]
    pub fn range_at_utf16(&self, units: Range<usize>) -> Range<usize> {
        let index = |at: usize| self.index_at_utf16(at.min(self.len_utf16())) + at.saturating_sub(self.len_utf16());
        index(units.start)..index(units.end)
    }
}

impl Edit<'_, Text> {
    /// Edits the text so that it reads like this one. It replaces only the words that differ, so concurrent edits keep their places.
    pub fn update(&mut self, text: &str) {
        let old = self.view().map_or_default(alloc::string::ToString::to_string);
        for splice in super::splices_between(&old, text) {
            self.splice(splice.at.len..splice.at.len + splice.removed.len, &splice.text);
        }
    }

    /// Like [`splice`](Self::splice), with offsets in UTF-16 code units.
    pub fn splice_utf16(&mut self, units: Range<usize>, text: &str) {
        self.splice(self.view().map_or(units.clone(), |old| old.range_at_utf16(units)), text);
    }
}

impl Edit<'_, RichText> {
    /// Edits the rich text so that it holds these [blocks](RichText::to_value). Words that stay keep their places.
    ///
    /// # Errors
    /// If they are no blocks. Then nothing was written.
    pub fn assign(&mut self, blocks: impl Into<Snapshot>) -> Result<(), PlainError> {
        assign(self, Timestamp::default(), blocks)
    }
}

impl FlowEdit<'_, '_> {
    /// Makes this cursor count UTF-16 code units, as JavaScript does.
    #[must_use]
    pub fn utf16(mut self) -> Self {
        self.counts_utf16 = true;
        self
    }

    /// Like [`mark`](Self::mark), and the mark expands as in a page: unless its key is `link`, or has a colon.
    pub fn format(&mut self, range: Range<usize>, key: &str, value: impl Into<Value>) {
        let value = value.into();
        let expand = Expand::of_page(key, &value);
        self.mark(range, key, value, expand);
    }
}

impl Expand {
    /// Returns how the npm package expands a mark. Links, and keys with a colon such as `comment:7`, do not expand. All
    /// other marks do, and so does the removal of any mark.
    pub(crate) fn of_page(key: &str, value: &Value) -> Self {
        if *value == Value::Null || key != "link" && !key.contains(':') { Self::After } else { Self::None }
    }
}
