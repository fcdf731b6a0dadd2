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
use crate::codec::token::Token;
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
fn have_own_column(bytes: &[u8], count: usize) -> bool {
    let mut tokens = tokens(bytes).take(count);
    match tokens.next() {
        None | Some(Token::Null | Token::List(_) | Token::Record(_)) => false,
        Some(first) => tokens.all(|token| mem::discriminant(&token) == mem::discriminant(&first)),
    }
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

/// Reads a column of elements, each of which is encoded as the bytes that it was read from. If it declines, the decoder
/// stays where it was.
pub(super) fn read_column<T: Custom>(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Option<Vec<T>> {
    let nesting = Nesting::of(from);
    let levels = from.levels_left();
    let mut items = Vec::with_capacity(count.min(RESERVED_MAX));
    let mut writer = Writer::new(Vec::with_capacity(SCRATCH_BYTES));

    // Reads the element at the front of some bytes, and returns its length. The comparison also checks all limits.
    let mut take = |bytes: &[u8]| {
        let item: T = read::read(bytes, levels)?;
        writer.out.clear();
        write::write(&item, &mut writer, levels, nesting)?;
        items.push(item);
        bytes.starts_with(&writer.out).then_some(writer.out.len())
    };

    let mut ahead = from.fork();
    if tag == ColumnTag::Mixed {
        let bytes = from.fork().raw(from.remaining()).ok()?;
        if have_own_column(bytes, count) {
            return None;
        }
        let mut len = 0;
        for _ in 0..count {
            len += take(&bytes[len..])?;
        }
        ahead.raw(len).ok()?;
    } else {
        let mut bytes = Vec::new();
        let read = ahead.values(count, tag, &mut |value| {
            bytes.clear();
            Token::of(&value)?.write(&mut bytes);
            take(&bytes).map(drop)
        });
        read.ok()?;
    }

    *from = ahead;
    Some(items)
}
