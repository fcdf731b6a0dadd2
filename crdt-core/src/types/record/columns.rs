//! How structs are written: field by field, each over all structs that lie beside each other.
//!
//! ```text
//! record column := fields · per field, by name and kind: name · kind · [a byte per struct: has it?] · column of stores
//! ```
//! With more than 256 fields and more than 256 structs, those bytes would grow with their product. Then a field lists its
//! structs instead: how many, and for each how many structs it skips.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::codec::{DecodeError, DecodeErrorKind, Decoder, Encoder, Kind};
use crate::collections::sort::Sort as _;
use crate::state::store::DotStore;

fn is_sparse(fields: usize, structs: usize) -> bool {
    fields.min(structs) > 256
}

/// The fields of several structs, to be written.
pub struct Columns<'s> {
    count: usize,
    columns: Vec<Column<'s>>,
}

struct Column<'s> {
    name: Cow<'s, str>,
    kind: Kind,
    present: Vec<usize>,
    write: Box<dyn Fn(&mut Encoder<'_>) + 's>,
}

impl<'s> Columns<'s> {
    /// The fields of `count` structs.
    #[must_use]
    pub fn new(count: usize) -> Self {
        Self { count, columns: Vec::new() }
    }

    /// Adds a field as each struct has it.
    pub fn field<F: DotStore>(&mut self, name: &'static str, fields: impl Iterator<Item = &'s F>) {
        let (present, fields): (Vec<usize>, Vec<&F>) =
            fields.enumerate().filter(|(_, field)| !field.is_bottom()).unzip();
        self.push(name.into(), F::KIND, present, move |to| F::encode_many(&fields, to));
    }

    /// Adds the column of one field, unless no struct has it. `present` has the indexes of the structs that do, and
    /// `write` encodes their stores later, when the columns are in order.
    pub(super) fn push(
        &mut self,
        name: Cow<'s, str>,
        kind: Kind,
        present: Vec<usize>,
        write: impl Fn(&mut Encoder<'_>) + 's,
    ) {
        if !present.is_empty() {
            self.columns.push(Column { name, kind, present, write: Box::new(write) });
        }
    }

    /// Writes them all.
    pub fn write(mut self, to: &mut Encoder<'_>) {
        self.columns.order_by(|left, right| (&left.name, left.kind).cmp(&(&right.name, right.kind)));
        to.varint(self.columns.len() as u64);
        let is_sparse =
            is_sparse(self.columns.len(), self.count) && !to.take_flags(self.columns.len().saturating_mul(self.count));
        for column in self.columns {
            to.bytes(column.name.as_bytes());
            to.kind(column.kind);
            if is_sparse {
                to.varint(column.present.len() as u64);
                let mut next = 0;
                for at in &column.present {
                    to.varint((at - next) as u64);
                    next = at + 1;
                }
            } else if self.count > 1 {
                let mut present = column.present.iter().peekable();
                for at in 0..self.count {
                    to.byte(u8::from(present.next_if_eq(&&at).is_some()));
                }
            }

            let is_nested = core::mem::replace(&mut to.is_in_struct, true);
            (column.write)(to);
            to.is_in_struct = is_nested;
        }
    }
}

/// Reads one field: its name, its kind, and the places of the structs that have it.
pub(crate) type TakeField<'t, 'b> = dyn FnMut(&str, Kind, &[usize], &mut Decoder<'b>) -> Result<(), DecodeError> + 't;

/// Reads the fields of `count` structs; `take` gets each field's name and kind and the structs that have it, and reads
/// that many stores.
///
/// # Errors
/// If they are broken, or `take` says so.
pub fn read<'b>(count: usize, from: &mut Decoder<'b>, take: &mut TakeField<'_, 'b>) -> Result<(), DecodeError> {
    let mut last: Option<(&str, Kind)> = None;
    let fields = from.count(2)?;
    let is_listed = is_sparse(fields, count) && !from.is_flagged;
    for _ in 0..fields {
        let name = core::str::from_utf8(from.bytes()?).map_err(|_| from.error(DecodeErrorKind::NotText))?;
        let field = (name, from.kind()?);
        if last.is_some_and(|last| last >= field) {
            return Err(from.error(DecodeErrorKind::KeyTwice));
        }
        let present = if is_listed { read_listed(count, from)? } else { read_flagged(count, from)? };
        from.spelled(!present.is_empty())?;
        from.deeper(|from| take(name, field.1, &present, from))?;
        last = Some(field);
    }
    Ok(())
}

fn read_flagged(count: usize, from: &mut Decoder<'_>) -> Result<Vec<usize>, DecodeError> {
    let mut present = Vec::new();
    for at in 0..count {
        match if count > 1 { from.byte()? } else { 1 } {
            0 => {}
            1 => present.push(at),
            other => return Err(from.error(DecodeErrorKind::Unknown(other))),
        }
    }
    Ok(present)
}

/// Reads which of `count` structs have a field, in the listed form: how many, and for each how many structs it skips.
/// Returns their indexes, ascending. Fails if one is out of range.
fn read_listed(count: usize, from: &mut Decoder<'_>) -> Result<Vec<usize>, DecodeError> {
    let mut present = Vec::new();
    let mut next = 0;
    for _ in 0..from.count(1)? {
        let skipped = from.varint()?;
        if skipped >= (count - next) as u64 {
            return Err(from.error(DecodeErrorKind::TooLarge));
        }
        next += skipped as usize + 1;
        present.push(next - 1);
    }
    Ok(present)
}
