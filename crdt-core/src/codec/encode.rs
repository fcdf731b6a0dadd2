//! The encoder.

use alloc::vec::Vec;

use super::Memo;
use super::ids::{Ids, Origin};
use crate::ReplicaId;
use crate::clock::dot::Dot;
use crate::codec::Kind;

/// Writes values as bytes. A replica id is written as its index in a table, which the caller provides.
pub struct Encoder<'t> {
    pub(crate) out: Vec<u8>,
    ids: &'t Ids,
    pub(crate) memo: Option<&'t Memo>,
    /// Where columns of dots start.
    pub(crate) origin: Option<Origin>,
    pub(crate) has_sequence: bool,
    /// Wide structs are [flagged](crate::state::bytes) while their flags fit in so many bytes.
    pub(crate) flags_left: usize,
    /// See [`Element::to_value_with_floats_as_text`](crate::values::Element::to_value_with_floats_as_text).
    pub(crate) is_in_struct: bool,
    version: u8,
}

impl<'t> Encoder<'t> {
    /// Starts with an empty buffer. The table must contain every replica id of the values to be written.
    #[must_use]
    pub fn new(ids: &'t Ids) -> Self {
        // Room for the delta of one small edit. Growing to that in steps took a fifth of encoding it.
        Self::append_to(Vec::with_capacity(64), ids)
    }

    /// Continues after the bytes in `out`.
    #[must_use]
    pub fn append_to(out: Vec<u8>, ids: &'t Ids) -> Self {
        Self {
            out,
            ids,
            memo: None,
            origin: ids.origin(),
            has_sequence: false,
            flags_left: 0,
            is_in_struct: false,
            version: 1,
        }
    }

    /// Uses the work that earlier encoders have left in a memo, and leaves its own there.
    #[doc(hidden)]
    pub fn remember_in(&mut self, memo: &'t Memo) {
        self.memo = Some(memo);
    }

    /// Takes room for so many flags of wide structs, if there is any.
    pub(crate) fn take_flags(&mut self, count: usize) -> bool {
        self.flags_left.checked_sub(count).inspect(|left| self.flags_left = *left).is_some()
    }

    /// Returns the buffer.
    #[must_use]
    pub fn into_bytes(self) -> Vec<u8> {
        self.out
    }

    /// Returns the number of bytes in the buffer.
    #[must_use]
    pub fn written(&self) -> usize {
        self.out.len()
    }

    /// Returns whether a part of a text or list was written. Such bytes name a place, and the next edit repeats most of them.
    #[must_use]
    pub fn has_sequence(&self) -> bool {
        self.has_sequence
    }

    /// Writes the kind of a container.
    pub fn kind(&mut self, kind: Kind) {
        self.version = self.version.max(kind.version());
        self.byte(kind.code());
    }

    /// Returns the version of the format that the kinds written so far need. Put it in front of the bytes.
    #[must_use]
    pub fn version(&self) -> u8 {
        self.version
    }

    /// Writes a replica id, as its index in the table.
    ///
    /// # Panics
    /// If the id is not in the table.
    pub fn id(&mut self, id: ReplicaId) {
        self.varint(self.index_of(id));
    }

    /// Writes a replica id that may be missing from the table.
    pub(crate) fn any_id(&mut self, id: ReplicaId) {
        match self.ids.index_of(id) {
            Some(index) => self.varint(index + 1),
            None => {
                self.byte(0);
                self.raw(&id.to_bytes());
            }
        }
    }

    pub(super) fn index_of(&self, id: ReplicaId) -> u64 {
        self.ids.index_of(id).expect("every id of a value is in its table")
    }

    /// Starts columns of dots at this dot for as long as `write` runs: one that follows it at once takes no more than
    /// a byte. For values whose dots are mostly known from what stands around them.
    pub(crate) fn starting_at<R>(&mut self, first: Dot, write: impl FnOnce(&mut Self) -> R) -> R {
        let before = self.origin.replace(Origin::before(first));
        let result = write(self);
        self.origin = before;
        result
    }

    /// Writes a record with one field, whose data `write` writes or gives up on.
    #[doc(hidden)]
    pub fn only_field(&mut self, name: &str, kind: Kind, write: impl FnOnce(&mut Self) -> Option<()>) -> Option<()> {
        self.byte(1);
        self.bytes(name.as_bytes());
        self.kind(kind);
        let is_nested = core::mem::replace(&mut self.is_in_struct, true);
        let written = write(self);
        self.is_in_struct = is_nested;
        written
    }

    /// Writes the start of a map with exactly one key, for the fast path that encodes a single entry: the number of
    /// keys, that key, and the header of a run of one value of this kind. The caller writes the value.
    pub(crate) fn only_key<K: crate::value::Element>(&mut self, key: &K, kind: Kind) {
        self.byte(1);
        self.column(&[key]);
        self.byte(1);
        self.kind(kind);
    }

    /// Writes one byte.
    pub fn byte(&mut self, byte: u8) {
        self.out.push(byte);
    }

    /// Writes bytes without their length.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    /// Writes an unsigned integer, seven bits a byte, starting with the lowest.
    pub fn varint(&mut self, mut int: u64) {
        while int >= 0x80 {
            self.out.push(int as u8 | 0x80);
            int >>= 7;
        }
        self.out.push(int as u8);
    }

    pub(super) fn varint_128(&mut self, mut int: u128) {
        while int >= 0x80 {
            self.out.push(int as u8 | 0x80);
            int >>= 7;
        }
        self.out.push(int as u8);
    }

    /// Writes a signed integer. Numbers near 0 take few bytes.
    pub fn zigzag(&mut self, int: i64) {
        self.varint((int << 1 ^ int >> 63) as u64);
    }

    /// Writes the length of the bytes, then the bytes.
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.varint(bytes.len() as u64);
        self.raw(bytes);
    }
}

/// How many bytes a varint takes.
pub(super) fn varint_len(int: u64) -> usize {
    ((int | 1).bit_width() as usize).div_ceil(7)
}

/// Small numbers of either sign become small numbers.
pub(super) fn zigzag(int: i128) -> u128 {
    ((int << 1) ^ (int >> 127)) as u128
}
