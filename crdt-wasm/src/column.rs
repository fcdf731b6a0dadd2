//! Reads one place in all entries of a container with one call. `npm/src/fields/column.ts` keeps the answers.

use crdt_sync::crdt_core::ReplicaId;
use crdt_sync::crdt_core::changes::Step;
use crdt_sync::crdt_core::internal::{Stored, View};
use crdt_sync::crdt_core::plain::Type;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::{In, Out};
use crate::read::{Place, read};
use crate::seam::{bytes, with_draft};

/// Answers what `read`, or with `wants_size` what `size`, would answer for all places that a path leads to.
///
/// A step that is no field stands for each entry of a list, a tree or a map, and the path begins with one. For it, the
/// answer has the number of entries, and then each key or id with what is below it. The ids of the first step are left
/// out, as the caller has them. An answer of `read` has its length before it.
#[wasm_bindgen]
pub fn read_column(doc: u32, handle: u32, path: &[u8], wants_size: u32) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let mut column = Column { wants_size: wants_size != 0, me: doc.replica.id(), out };
            column.write(doc.view(handle)?, &In::new(path).path()?, false)
        })
    })
}

struct Column<'o> {
    wants_size: bool,
    me: ReplicaId,
    out: &'o mut Out,
}

impl Column<'_> {
    fn write(&mut self, at: View<'_>, path: &[Step], with_ids: bool) -> Result<(), Code> {
        match path {
            [] => self.write_answer(at),
            [step @ Step::Field(_), rest @ ..] => {
                let field = at.below(step).or_else(|| at.empty_below(step)).ok_or(Code::Schema)?;
                self.write(field, rest, true)
            }
            [_, rest @ ..] => self.write_entries(at, rest, with_ids),
        }
    }

    fn write_entries(&mut self, container: View<'_>, path: &[Step], with_ids: bool) -> Result<(), Code> {
        let count_at = self.out.later();
        let items = container.items();
        let mut count = items.len();
        for (id, item) in items {
            if with_ids {
                self.out.dot(id);
            }
            self.write(item, path, true)?;
        }

        let mut written = Ok(());
        container.visit_entries(&mut |key, value| {
            count += 1;
            self.out.value(key);
            written = written.and(self.write(value, path, true));
        });
        self.out.set(count_at, count);
        written
    }

    fn write_answer(&mut self, at: View<'_>) -> Result<(), Code> {
        let place = match at.stored {
            Stored::Map(map) => Some(Place::Map(map)),
            Stored::List(list) => Some(Place::List(list)),
            Stored::Tree(tree) => Some(Place::Tree(tree)),
            Stored::Leaf(leaf) => Some(Place::Leaf(leaf)),
            _ => None,
        };
        if self.wants_size {
            self.out.u32(place.map_or(0, Place::len));
            return Ok(());
        }

        let len_at = self.out.later();
        read(place, at.shape.kind().ok_or(Code::Schema)?, at.shape.of == Type::WholeMap, self.me, self.out)?;
        self.out.set_len(len_at);
        Ok(())
    }
}
