//! The short path for a `Custom` type: it is weighed, written and read without a [`Value`](crate::Value) in between.
//!
//! The path declines all that is rare or faulty, such as a map whose keys are no texts, `Some(None)`, or a value beyond a
//! limit. The general path then decides, and names the fault. A seeded test holds the two to equal results.

mod read;
mod sinks;
mod write;

use alloc::vec::Vec;
use core::{fmt, iter, mem};

use serde::Serialize;

use self::sinks::{Scale, Writer};
use super::Custom;
use crate::codec::token::{LIST, NULL, RECORD, Token};
use crate::codec::{ColumnTag, DEPTH_MAX, Decoder, Encoder};
use crate::value::column::Nesting;

/// Room for two small structs, so that most checks allocate once.
const SCRATCH_BYTES: usize = 256;

/// A count may come from anyone, so it reserves room for at most so many elements.
const RESERVED_MAX: usize = 1_024;

/// The general path must take over.
#[derive(Debug)]
struct Declined;

impl fmt::Display for Declined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the value needs the general path")
    }
}

impl core::error::Error for Declined {}

impl serde::ser::Error for Declined {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self
    }
}

impl serde::de::Error for Declined {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self
    }
}

/// Returns the weight of the element's value.
pub(super) fn weigh(item: &impl Serialize, levels: usize) -> Option<usize> {
    let mut scale = Scale::default();
    write::write(item, &mut scale, levels, Nesting::InStruct)?;
    Some(scale.weight)
}

/// Succeeds if the element reads back as an equal one, which is encoded alike.
pub(super) fn check_readable<T: Custom>(item: &T, nesting: Nesting) -> Option<()> {
    let mut writer = Writer::new(Vec::with_capacity(SCRATCH_BYTES));
    write::write(item, &mut writer, DEPTH_MAX, nesting)?;
    let len = writer.out.len();

    let read: T = read::read(&writer.out, DEPTH_MAX)?;
    write::write(&read, &mut writer, DEPTH_MAX, nesting)?;
    let (first, second) = writer.out.split_at(len);
    (read == *item && first == second).then_some(())
}

/// Writes a column of elements, or nothing.
pub(super) fn write_column<T: Serialize>(items: &[&T], to: &mut Encoder<'_>) -> Option<()> {
    let nesting = Nesting::new(to.is_in_struct);
    let start = to.written();
    to.byte(ColumnTag::Mixed as u8);

    let mut writer = Writer::new(mem::take(&mut to.out));
    let written = items.iter().try_for_each(|item| write::write(*item, &mut writer, DEPTH_MAX, nesting));
    to.out = writer.out;

    if written.is_none() {
        to.out.truncate(start);
    } else if have_own_column(&to.out[start + 1..], items.len()) {
        let mixed = to.out.split_off(start);
        write_own_column(&mixed[1..], to);
    }
    written
}

fn tokens(mut bytes: &[u8]) -> impl Iterator<Item = Token<'_>> {
    iter::from_fn(move || Token::read(&mut bytes))
}

/// Returns whether the first `count` values in these bytes are all of one type that has a column of its own.
#[inline]
fn have_own_column(bytes: &[u8], count: usize) -> bool {
    !matches!(bytes, [] | [NULL | LIST | RECORD, ..]) && are_alike(bytes, count)
}

fn are_alike(bytes: &[u8], count: usize) -> bool {
    let mut types = tokens(bytes).take(count).map(|token| mem::discriminant(&token));
    types.next().is_some_and(|first| types.all(|other| other == first))
}

/// Writes the values of a mixed column that [have their own](have_own_column), as newtypes and plain enums do.
fn write_own_column(mixed: &[u8], to: &mut Encoder<'_>) {
    let tokens = Vec::from_iter(tokens(mixed));
    if let Token::Text(_) = tokens[0] {
        return to.texts(tokens.len(), |at| if let Token::Text(text) = tokens[at] { text } else { "" });
    }
    let values = Vec::from_iter(tokens.into_iter().filter_map(Token::to_value));
    to.values(&Vec::from_iter(&values));
}

/// Reads elements, and takes each only if it is encoded as the bytes that it was read from. That also checks all limits.
struct Reader {
    nesting: Nesting,
    levels: usize,
    again: Writer,
}

impl Reader {
    #[inline]
    fn new(from: &Decoder<'_>) -> Self {
        let again = Writer::new(Vec::with_capacity(SCRATCH_BYTES));
        Self { nesting: Nesting::of(from), levels: from.levels_left(), again }
    }

    /// Takes an element from the front of `rest`.
    fn take<T: Custom>(&mut self, rest: &mut &[u8]) -> Option<T> {
        let item: T = read::read(rest, self.levels)?;
        self.again.out.clear();
        write::write(&item, &mut self.again, self.levels, self.nesting)?;
        *rest = rest.strip_prefix(self.again.out.as_slice())?;
        Some(item)
    }
}

/// Reads a mixed column of `count` values with `read`, which takes them from the front of the bytes.
#[inline]
fn read_mixed<R>(count: usize, from: &mut Decoder<'_>, read: impl FnOnce(&mut &[u8]) -> Option<R>) -> Option<R> {
    let mut rest = from.left();
    if have_own_column(rest, count) {
        return None;
    }

    let items = read(&mut rest)?;
    from.raw(from.remaining() - rest.len()).ok()?;
    Some(items)
}

/// Reads a mixed column of one element. If it declines, the decoder stays where it was.
pub(super) fn read_one<T: Custom>(from: &mut Decoder<'_>) -> Option<T> {
    let mut reader = Reader::new(from);
    read_mixed(1, from, |rest| reader.take(rest))
}

/// Reads a column of elements. If it declines, the decoder stays where it was.
pub(super) fn read_column<T: Custom>(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Option<Vec<T>> {
    let mut reader = Reader::new(from);
    let mut items = Vec::with_capacity(count.min(RESERVED_MAX));
    let mut take = |rest: &mut &[u8]| reader.take(rest).map(|item| items.push(item));
    if tag == ColumnTag::Mixed {
        read_mixed(count, from, |rest| (0..count).try_for_each(|_| take(rest)))?;
        return Some(items);
    }

    // The values have no tags of their own here, so each is given one.
    let mut ahead = from.fork();
    let mut bytes = Vec::new();
    let read = ahead.values(count, tag, &mut |value| {
        bytes.clear();
        Token::of(&value)?.write(&mut bytes);
        take(&mut bytes.as_slice())
    });
    read.ok()?;
    *from = ahead;
    Some(items)
}
