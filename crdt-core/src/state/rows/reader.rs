//! Reads [rows](super) for the stores that are built from them, and hands out their dots and timestamps in order.
//!
//! Each store reads its own body, and passes the reader on to the stores inside it.
//!
//! The *label* of a child is the value before its body: null in a list, and the parent in a tree.

use core::fmt;

use alloc::string::String;

use super::{END, Fill, NULL, Tag, Times};
use crate::clock::dot::{Dot, DotRun};
use crate::codec::{Decoder, Ids, Kind};
use crate::state::store::DotStore;
use crate::value::Element;
use crate::{ReplicaId, Timestamp};

/// Stands at the body that [`DotStore::add_row`] is to read. Its methods return `None` if the rows were meant for another type.
pub struct RowReader<'b> {
    from: Decoder<'b>,
    /// The tag that was read last.
    tag: Tag,
    /// How many fields follow, if that is the tag of a struct.
    field_count: u8,
    replica: ReplicaId,
    /// The counter of the next dot.
    next: u64,
    /// The reader stops once it has handed out the dot with this counter.
    last: u64,
    /// The timestamp that was handed out last, and those that are left.
    stamp: Timestamp,
    times: Times,
}

impl<'b> RowReader<'b> {
    /// Makes a reader at the first row. Rows have no ids, so `no_ids` is an empty table for the decoder to borrow.
    pub(crate) fn new(fill: &'b Fill, no_ids: &'b Ids) -> Self {
        let Fill { rows, dots, times } = fill;
        Self {
            from: Decoder::new(&rows.bytes()[rows.start().offset..], no_ids),
            tag: rows.tag(),
            field_count: 0,
            replica: dots.first().replica(),
            next: dots.first().counter(),
            last: dots.last().counter(),
            stamp: times.first,
            times: *times,
        }
    }

    /// Makes [`has_more`](Self::has_more) end all bodies after the next entry, for a caller that needs only that.
    pub(crate) fn stop_after_one_entry(&mut self) {
        self.last = self.next;
    }

    /// Returns whether the body goes on. If not, the reader stands behind it.
    pub fn has_more(&mut self) -> bool {
        self.next <= self.last && (self.from.peek() != Some(END) || self.from.byte().is_err())
    }

    /// Reads the name and the tag of a field. Returns the kind of its store.
    pub fn field(&mut self) -> Option<(String, Kind)> {
        Some((self.element()?, self.read_tag()?))
    }

    /// Reads the tag of the next body. Returns the kind of its store.
    pub(crate) fn read_tag(&mut self) -> Option<Kind> {
        self.tag = Tag(self.from.byte().ok()?);
        let kind = self.tag.kind()?;
        self.field_count = if kind == Kind::Record { self.from.byte().ok()? } else { 0 };
        Some(kind)
    }

    /// Returns the tag of the body at whose start it stands.
    pub(crate) fn tag(&self) -> Tag {
        self.tag
    }

    /// Returns how many fields the struct has at whose start it stands. This is only a hint for making room.
    pub(crate) fn field_count(&self) -> usize {
        self.field_count.into()
    }

    /// Goes on with the content of an item. That has no tag of its own, and is always a map with one key.
    pub(crate) fn enter_item(&mut self) {
        self.tag = Tag::MAP;
        self.field_count = 1;
    }

    /// Reads a name, a key, a label or a value as a `T`. Outside the small build it also converts other forms, such as
    /// `12` to a float.
    pub(crate) fn element<T: Element>(&mut self) -> Option<T> {
        let value = self.from.likely_short_value()?;
        let element = if cfg!(crdt_small) { T::from_value(value) } else { T::from_any_spelling(&value) }?;

        // Rows enter a state without the checks of a single write.
        element.check_readable(true).ok()?;
        Some(element)
    }

    /// Reads the label of an item of a list. Returns false if that is not null.
    #[inline]
    pub(crate) fn skip_null(&mut self) -> bool {
        self.from.byte().is_ok_and(|byte| byte == NULL)
    }

    /// Reads the body of a text, which may be longer than a value.
    pub(crate) fn text(&mut self) -> Option<&'b str> {
        str::from_utf8(self.from.text_bytes()?).ok()
    }

    /// Returns the dot that the next entry will take.
    pub(crate) fn next_dot(&self) -> Dot {
        Dot::known(self.replica, self.next)
    }

    /// Returns the counter after the last dot that was handed out. Callers subtract two of these to count the dots that
    /// a body has taken.
    pub(crate) fn next_counter(&self) -> u64 {
        self.next
    }

    /// Hands out the next `len` dots.
    pub(crate) fn take_dots(&mut self, len: u64) -> DotRun {
        let dots = DotRun::known(self.next_dot(), len);
        self.next += len;
        dots
    }

    /// Hands out the timestamp of the next write.
    pub(crate) fn take_stamp(&mut self) -> Timestamp {
        self.stamp = self.times.first;
        self.times = self.times.after(1);
        self.stamp
    }

    /// Returns the timestamp that was taken last. The values inside a JSON container share it with that container.
    pub(crate) fn stamp(&self) -> Timestamp {
        self.stamp
    }

    /// Adds an entry to `store` under the next dot, and calls `visit` with that dot and the entry's place, so that the
    /// caller can index it.
    pub(crate) fn graft<S: DotStore>(
        &mut self,
        store: &mut S,
        entry: S::Entry,
        visit: &mut dyn FnMut(DotRun, S::Place),
    ) {
        let dots = self.take_dots(1);
        visit(dots, store.graft(dots.first(), entry));
    }
}

impl fmt::Debug for RowReader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RowReader").field("tag", &self.tag).field("next", &self.next).finish_non_exhaustive()
    }
}
