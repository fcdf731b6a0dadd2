//! What becomes of the tokens of a value: its bytes, or its weight.

use alloc::vec::Vec;

use smallvec::SmallVec;

use super::Declined;
use crate::codec::token::{Token, read_bytes, write_bytes, write_varint};
use crate::collections::hash;
use crate::value::{FLOAT_WEIGHT, LENGTH_WEIGHT, weigh_int};

/// Takes the tokens of a value in serde's order. A list or a record begins with a count of 0, as serde may not know it.
pub(super) trait Sink {
    fn token(&mut self, token: Token<'_>);

    fn name(&mut self, name: &str);

    /// Notes where the content of a list or record begins.
    fn mark(&self) -> Mark;

    /// Ends a list or record. Declines a name that came twice, as such a map is encoded as a list of pairs.
    fn close(&mut self, mark: Mark, count: usize) -> Result<(), Declined>;
}

/// How many bytes and how many names of open records came before some place.
#[derive(Clone, Copy)]
pub(super) struct Mark {
    bytes: usize,
    names: usize,
}

/// Sums up the weight of a value.
#[derive(Default)]
pub(super) struct Scale {
    pub(super) weight: usize,
    /// The hashes of the names in all open records.
    names: SmallVec<u64, 16>,
}

impl Sink for Scale {
    #[inline(always)]
    fn token(&mut self, token: Token<'_>) {
        self.weight += match token {
            Token::Null | Token::Bool(_) => 1,
            Token::Int(int) => weigh_int(int),
            Token::Float(_) => FLOAT_WEIGHT,
            Token::Text(text) => LENGTH_WEIGHT + text.len(),
            Token::Bytes(bytes) => LENGTH_WEIGHT + bytes.len(),
            Token::List(_) | Token::Record(_) => LENGTH_WEIGHT,
        };
    }

    #[inline]
    fn name(&mut self, name: &str) {
        self.token(Token::Text(name));
        self.names.push(hash::of(0, name));
    }

    #[inline]
    fn mark(&self) -> Mark {
        Mark { bytes: self.weight, names: self.names.len() }
    }

    fn close(&mut self, mark: Mark, _: usize) -> Result<(), Declined> {
        let names = &mut self.names[mark.names..];
        names.sort_unstable();
        let are_distinct = names.is_sorted_by(|left, right| left < right);
        self.names.truncate(mark.names);
        if are_distinct { Ok(()) } else { Err(Declined) }
    }
}

/// Appends the bytes of a value to a buffer.
pub(super) struct Writer {
    pub(super) out: Vec<u8>,
    /// The fields of all open records.
    fields: SmallVec<Field, 8>,
}

/// Where the name and the value of a field lie in the buffer.
#[derive(Clone, Copy)]
struct Field {
    /// The first bytes of the name, which decide most comparisons.
    prefix: u64,
    start: usize,
    /// It is set when the record ends.
    end: usize,
}

/// Sorts fields of which some have the same prefix.
#[inline(never)]
fn sort_by_whole_names(fields: &mut [Field], out: &[u8]) -> Result<(), Declined> {
    let name = |field: &Field| read_bytes(&mut &out[field.start..]);
    fields.sort_unstable_by_key(name);
    if fields.is_sorted_by(|left, right| name(left) < name(right)) { Ok(()) } else { Err(Declined) }
}

impl Writer {
    #[inline]
    pub(super) fn new(out: Vec<u8>) -> Self {
        Self { out, fields: SmallVec::new() }
    }

    /// Moves the fields of the record that has just ended into the order of their names.
    fn sort_fields(&mut self, mark: Mark) -> Result<(), Declined> {
        let out = &mut self.out;
        let fields = &mut self.fields[mark.names..];
        let prefixes_ascend = |fields: &[Field]| fields.windows(2).all(|pair| pair[0].prefix < pair[1].prefix);
        if prefixes_ascend(fields) {
            return Ok(());
        }

        let len = out.len();
        let mut end = len;
        for field in fields.iter_mut().rev() {
            field.end = end;
            end = field.start;
        }

        fields.sort_unstable_by_key(|field| field.prefix);
        if !prefixes_ascend(fields) {
            sort_by_whole_names(fields, out)?;
        }

        for field in fields {
            out.extend_from_within(field.start..field.end);
        }
        out.copy_within(len.., mark.bytes);
        out.truncate(len);
        Ok(())
    }
}

impl Sink for Writer {
    #[inline(always)]
    fn token(&mut self, token: Token<'_>) {
        token.write(&mut self.out);
    }

    /// The name of a struct's field is a constant, so its prefix and its copy cost next to nothing when inlined.
    #[inline(always)]
    fn name(&mut self, name: &str) {
        let mut prefix = [0; 8];
        let len = name.len().min(prefix.len());
        prefix[..len].copy_from_slice(&name.as_bytes()[..len]);

        self.fields.push(Field { prefix: u64::from_be_bytes(prefix), start: self.out.len(), end: 0 });
        write_bytes(name.as_bytes(), &mut self.out);
    }

    #[inline]
    fn mark(&self) -> Mark {
        Mark { bytes: self.out.len(), names: self.fields.len() }
    }

    fn close(&mut self, mark: Mark, count: usize) -> Result<(), Declined> {
        self.sort_fields(mark)?;
        self.fields.truncate(mark.names);

        // The count of 0 has kept one byte free.
        let at = mark.bytes - 1;
        if count < 0x80 {
            self.out[at] = count as u8;
        } else {
            let mut varint = Vec::new();
            write_varint(count as u64, &mut varint);
            self.out.splice(at..=at, varint);
        }
        Ok(())
    }
}
