//! Starter content that counts once. It is cut into parts, and their writers are named, as `createSeed` does it in a page.
//!
//! Such content is a *seed*. Each *part* of it is written under an id that is derived from its bytes, so equal parts
//! from different devices merge into one.

use crdt_core::changes::Step;
use crdt_core::codec::Kind;
use crdt_core::internal::{Op, Patch, Planner, Stored, Sweep, View};
use crdt_core::plain::{PlainError, Shape, Snapshot, Type};
use crdt_core::{Causal, Document, Merge as _, ReplicaId, Timestamp, Writer};
use serde::Serialize;

use super::Schema;
use crate::drive::node::error::Error;
use crate::primitives::ScopeId;

/// The id of a seed begins with so many zeros. Where the greater id wins, a user does.
const LOW_BYTES: usize = 5;
/// The id under which a part is written first, to learn its bytes.
const DRAFTER: [u8; 16] = [1; 16];
/// A document remembers each writer for ever, so a larger map is one part. Maps inside a map divide this number among them.
const KEYS_MAX: usize = 64;

/// Makes initial content for [`Doc::plant`](super::Doc::plant). The content appears once, however many devices add it.
///
/// Within one release, equal data gives the same seed here and in a browser client, except for rich text and floats
/// without a fraction. To be sure, make the bytes once and ship them: [`Causal::decode`] reads those of `createSeed`.
///
/// # Errors
/// If the data does not fit the type.
pub fn seed<S: Schema>(data: &impl Serialize) -> Result<Causal<S>, Error> {
    let shape = S::plain_shape();
    let data = Snapshot::of(data)?;
    // As a whole first, so that an error has its path.
    Planner::new(false).assign(View::new(&shape, Stored::Empty), None, &data)?;
    let mut seed = Seed { root: &shape, all: Causal::new() };
    seed.add(&Causal::new(), &[], &shape, &data, KEYS_MAX)?;
    Ok(Causal::decode(&seed.all.encode())?)
}

struct Seed<'s> {
    root: &'s Shape,
    all: Causal<Document>,
}

impl Seed<'_> {
    /// Adds `data`, which lies at `path` and has this `shape`, to the seed. It descends through the root, through
    /// structs that contain maps, and through a `WholeMap` of at most `room` keys. All else becomes one part. So what
    /// two seeds share counts once.
    ///
    /// `around` is the state with the keys that lead to `path`. The keys of a map divide its `room` among the maps
    /// inside them.
    fn add(
        &mut self,
        around: &Causal<Document>,
        path: &[Step],
        shape: &Shape,
        data: &Snapshot,
        room: usize,
    ) -> Result<(), PlainError> {
        let empty = View::new(shape, Stored::Empty);
        let is_map = shape.of == Type::WholeMap;
        // `empty.step` turns a name or a key into a step of a path, and fails if the shape has no such place. A map
        // with such a key is written as one part.
        let entries = match data {
            Snapshot::Map(entries)
                if is_map && entries.len() <= room && entries.iter().all(|(key, _)| empty.step(key).is_some()) =>
            {
                entries
            }
            Snapshot::Map(fields) if shape.kind() == Some(Kind::Record) && (path.is_empty() || has_map(empty)) => {
                fields
            }
            _ => return self.write(around, path, &|planner| planner.assign(empty, None, data)).map(drop),
        };

        for (step, data) in entries.iter().filter_map(|(name, data)| Some((empty.step(name)?, data))) {
            let (Some(inner), below) = (shape.below(&step), [path, std::slice::from_ref(&step)].concat()) else {
                continue;
            };
            if is_map {
                // The key is a part by itself, so seeds with different values under it still share it.
                let with_key =
                    self.write(around, path, &|planner| planner.push(empty, Op::Insert(step.clone().into_value())))?;
                self.add(&with_key, &below, inner, data, room / entries.len())?;
            } else {
                self.add(around, &below, inner, data, room)?;
            }
        }
        Ok(())
    }

    /// Writes one part of the seed, as `plan` gives it at `path`, on top of the state `around`. Adds the result to the
    /// seed, and returns it.
    ///
    /// The writer's id is a hash of the part, so equal parts get equal dots on all devices. It is named after the
    /// bytes, not after the data: a release that writes the data differently must use other dots.
    fn write(
        &mut self,
        around: &Causal<Document>,
        path: &[Step],
        plan: &dyn Fn(&mut Planner) -> Result<(), PlainError>,
    ) -> Result<Causal<Document>, PlainError> {
        let mut planner = Planner::new(false);
        planner.path = path.to_vec();
        planner.writer = Some(ReplicaId::from_bytes(DRAFTER));
        let patch = plan(&mut planner).map(|()| planner.finish())?;
        let write_as = |writer| {
            let mut state = around.clone();
            let written = state.try_edit(&mut Writer::new(ReplicaId::from_bytes(writer)), |root| {
                // Timestamps begin at time zero, so any other write wins. A `write` is a path and an operation, and
                // `ticks` grows by the timestamps that it takes. The low 16 bits of `ticks` are the counter of a
                // timestamp, and the rest its milliseconds.
                let mut ticks = 1;
                let mut created = Vec::new();
                patch.writes.iter().cloned().try_for_each(|mut write| {
                    let stamp = Timestamp::new(ticks >> 16, ticks as u16);
                    let shape = write.0.iter().try_fold(self.root, |shape, step| shape.below(step));
                    ticks += shape.map_or(0, |shape| write.1.stamps(shape));
                    Patch::apply_one(root, self.root, (&mut write, stamp), &mut created, Sweep::Never)
                })
            });
            written.map(|_| state)
        };

        // Write once under a fixed id to get the bytes, and again under the id that is derived from them.
        let draft = String::from_iter(write_as(DRAFTER)?.encode().iter().map(|byte| format!("{byte:02x}")));
        let mut writer = ScopeId::named(&draft).to_bytes();
        writer[..LOW_BYTES].fill(0);
        Ok(write_as(writer).inspect(|part| _ = self.all.merge(part))?)
    }
}

fn has_map(empty: View<'_>) -> bool {
    let steps = if empty.shape.kind() == Some(Kind::Record) { empty.steps() } else { vec![Step::Key(().into())] };
    let mut inner = steps.iter().filter_map(|step| empty.empty_below(step));
    empty.shape.kind().is_some_and(|kind| kind == Kind::OrMap || inner.any(has_map))
}
