//! Encodes and decodes shapes, plain data and planned edits. "Plain data" in `SEAM.md` has their layouts.
//!
//! JavaScript numbers the rich texts in the data of a plan and in its base, and writes them itself.

use crdt_sync::crdt_core::Value;
use crdt_sync::crdt_core::changes::{Path, Step};
use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::codec::{DEPTH_MAX, Decoder, Ids, Kind};
use crdt_sync::crdt_core::internal::{Op, Pairing, packed_id, short_value};
use crdt_sync::crdt_core::plain::{Keys, Shape, Snapshot, Type};

use crate::change::write_step;
use crate::code::Code;
use crate::convert::{self, In, Out};
use crate::tables::{Form, PlanOp, StepType};

/// Trees and rich texts take more levels as plain data than in a document.
const LEVELS_MAX: usize = 2 * DEPTH_MAX;

/// A short list gets exactly its room. A long one grows, as its count may be wrong.
const RESERVED_MAX: usize = 1_024;

impl In<'_> {
    fn text(&mut self) -> Result<String, Code> {
        Ok(str::from_utf8(self.bytes()?).map_err(|_| Code::BadValue)?.into())
    }

    /// Reads a tagged value. Short ones take an inlined path that needs no decoder.
    #[inline]
    fn value(&mut self) -> Result<Value, Code> {
        let Some((value, len)) = short_value(self.left()) else { return self.long_value() };
        self.raw(len)?;
        Ok(value)
    }

    /// Reads a value of any form with the general decoder. It is not inlined, to keep the path for short values small.
    #[inline(never)]
    fn long_value(&mut self) -> Result<Value, Code> {
        let no_ids = Ids::default();
        let mut from = Decoder::new(self.left(), &no_ids);
        let value = from.value()?;
        self.raw(self.left().len() - from.remaining())?;
        Ok(value)
    }

    /// Reads the id of an item: 16 bytes of a replica id, and the counter as an f64.
    pub(crate) fn dot(&mut self) -> Result<Dot, Code> {
        convert::dot(self.raw(24)?)
    }

    /// Reads a shape that is nested `levels` deep. Refuses an unknown kind, or a shape that nests too deeply.
    pub(crate) fn shape(&mut self, levels: usize) -> Result<Shape, Code> {
        let [code, keys, is_red] = convert::array(self.raw(3)?)?;

        // Codes from 128 on name the types that have no `Kind` of their own, in this order.
        let others = [Type::WholeMap, Type::Json, Type::WholeJson];
        let known = Kind::KNOWN.iter().find(|kind| **kind as u8 == code).map(|kind| Type::Of(*kind));
        let of = known.or(others.get(usize::from(code ^ 0x80)).copied()).ok_or(Code::Schema)?;
        if levels >= LEVELS_MAX {
            return Err(Code::Schema);
        }

        // Next come the field by which list items are recognised, and the named children. Only a struct has several.
        let id_key = self.value()?;
        let mut inner = Vec::new();
        for _ in 0..self.u32()? {
            inner.push((self.text()?, self.shape(levels + 1)?));
        }

        let mut shape = match of {
            Type::Of(Kind::Record) => Shape::record(inner),
            _ => inner.pop().map_or(Shape::new(of), |(_, item)| Shape::around(of, item)),
        };
        shape.keys = if keys == 0 { Keys::Text } else { Keys::Number };
        shape.is_red = is_red != 0;
        shape.id_key = if let Value::Text(key) = id_key { Some(key) } else { None };
        Ok(shape)
    }

    /// Reads plain data that is nested `levels` deep. Its first byte is the tag of a value, or a higher one of a
    /// [`Form`].
    #[inline]
    pub(crate) fn data(&mut self, levels: usize) -> Result<Snapshot, Code> {
        let is_value = self.left().first().is_none_or(|tag| *tag < Form::Absent as u8);
        if is_value { Ok(self.value()?.into()) } else { self.form(levels) }
    }

    /// Reads plain data that begins with the tag of a [`Form`], such as a list or a map. Refuses data that nests too
    /// deeply.
    fn form(&mut self, levels: usize) -> Result<Snapshot, Code> {
        Ok(match Form::of(self.u8()?.into()).ok_or(Code::BadBytes)? {
            _ if levels > LEVELS_MAX => return Err(Code::BadValue),
            Form::Absent => Snapshot::Absent,
            Form::Text => Snapshot::Scalar(self.text()?.into()),
            // An unchanged item is left out, and named by its index in the base.
            Form::Same => Snapshot::Same(self.u32()?),
            // A rich text, with the number by which JavaScript knows it.
            Form::Foreign => Snapshot::Foreign(self.u32()?, Box::new(self.data(levels + 1)?)),
            tag @ (Form::Map | Form::Struct) => {
                let count = self.u32()?;
                let mut entries = Vec::with_capacity(count.min(RESERVED_MAX));
                for _ in 0..count {
                    entries.push((self.value()?, self.data(levels + 1)?));
                }

                // The keys of a struct ascend already, so only those of a map need sorting.
                if tag == Form::Map { Snapshot::map(entries) } else { Snapshot::Map(entries) }
            }
            tag @ (Form::List | Form::Packed) => {
                let count = self.u32()?;
                let mut items = Vec::with_capacity(count.min(RESERVED_MAX));
                let mut ids = Vec::new();
                for _ in 0..count {
                    items.push(self.data(levels + 1)?);
                }

                // A packed list leaves out its ids, as they follow from the indexes.
                for index in 0..if tag == Form::List { self.u32()? } else { items.len() } {
                    ids.push(if tag == Form::List { self.dot()? } else { packed_id(index) });
                }
                Snapshot::List(items, ids)
            }
        })
    }

    /// Reads one step of a path. A type other than field or item is read as a key.
    fn step(&mut self) -> Result<Step, Code> {
        Ok(match StepType::of(self.u8()?.into()) {
            Some(StepType::Field) => Step::Field(self.text()?),
            Some(StepType::Item) => Step::Item { id: self.dot()?, index: None },
            _ => Step::Key(self.value()?),
        })
    }

    pub(crate) fn path(&mut self) -> Result<Path, Code> {
        let mut path = Path::new();
        for _ in 0..self.u8()? {
            path.push(self.step()?);
        }
        Ok(path)
    }
}

impl Out {
    /// Encodes plain data. A list whose ids are those of a packed array leaves them out.
    pub(crate) fn data(&mut self, data: &Snapshot) {
        match data {
            Snapshot::Scalar(Value::Text(text)) => {
                self.u8(Form::Text as u8);
                self.bytes(text.as_bytes());
            }
            Snapshot::Scalar(value) => self.value(value),
            Snapshot::List(items, ids) => {
                let is_packed = !ids.is_empty() && ids.iter().copied().eq((0..ids.len()).map(packed_id));
                self.u8(if is_packed { Form::Packed } else { Form::List } as u8);
                self.u32(items.len());
                for item in items {
                    self.data(item);
                }
                if !is_packed {
                    self.u32(ids.len());
                    for id in ids {
                        self.dot(*id);
                    }
                }
            }
            Snapshot::Map(entries) => {
                self.u8(Form::Map as u8);
                self.u32(entries.len());
                for (key, data) in entries {
                    self.value(key);
                    self.data(data);
                }
            }
            _ => self.u8(Form::Absent as u8),
        }
    }

    pub(crate) fn path(&mut self, path: &[Step]) {
        self.u8(path.len() as u8);
        for step in path {
            write_step(step, self);
        }
    }

    /// An index, or 2³² − 1 for none.
    pub(crate) fn index(&mut self, index: Option<usize>) {
        self.u32(index.unwrap_or(usize::MAX));
    }

    /// Encodes an entry of a plan: a path, and then the bytes of `write` with their length before them.
    pub(crate) fn planned(&mut self, path: &[Step], write: &dyn Fn(&mut Self)) {
        self.path(path);
        let block = self.later();
        write(self);
        self.set_len(block);
    }

    /// Encodes the plan entry for a pairing: its rows, the indexes of the added ones, and the ids of the other items.
    pub(crate) fn pairing(&mut self, pairing: &Pairing) {
        self.planned(&pairing.path, &|out| {
            out.u8(PlanOp::Pairing as u8);
            out.u32(pairing.ids.len());
            for (source, id) in pairing.sources.iter().zip(&pairing.ids) {
                out.index(*source);
                out.dot(*id);
            }
            out.u32(pairing.added.len());
            for row in &pairing.added {
                out.u32(*row);
            }
            for id in &pairing.others {
                out.dot(*id);
            }
        });
    }

    /// Encodes a planned operation that JavaScript has to handle: data that was dropped because its item is gone, or a
    /// rich text with its numbers in the base and in the new data. Writes nothing for other operations.
    pub(crate) fn op(&mut self, op: &Op) {
        match op {
            Op::Dropped(step, value) => {
                self.u8(PlanOp::Dropped as u8);
                write_step(step, self);
                self.data(&value.into());
            }
            Op::Foreign(base, next) => {
                self.u8(PlanOp::Foreign as u8);
                self.index(*base);
                self.index(*next);
            }
            _ => {}
        }
    }
}
