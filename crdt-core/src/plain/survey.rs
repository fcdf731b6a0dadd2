//! Detects stored data of another type than its shape expects, as after a change of schema. A reader would take such
//! data for empty.
//!
//! A [`Survey`] looks only at samples of the keys and items, so its cost does not grow with the data. It notes two
//! things: whether any sample has another type, and whether any sample fits.

use alloc::vec::Vec;

use super::{Shape, Type};
use crate::Node;
use crate::codec::Kind;
use crate::collections::nested::Nested as _;
use crate::data::change::Step;
use crate::types::json::shown::{self, Shown};
use crate::types::record::{DocumentMap, Slot};
use crate::types::view::{Stored, View, item};

/// What samples of a place hold.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct Survey {
    /// The kind of some data that the shape has another type for.
    pub other: Option<Kind>,
    /// Whether some data has the types of the shape, as after a migration.
    fits: bool,
}

impl Survey {
    const FITS: Self = Self { other: None, fits: true };

    /// The kind of the data, if all of it has another type.
    #[must_use]
    pub fn mismatch(self) -> Option<Kind> {
        if self.fits { None } else { self.other }
    }

    fn of_other(kind: Kind) -> Self {
        Self { other: Some(kind), fits: false }
    }

    /// Combines the findings of two samples. The first kind that did not fit is kept.
    fn or(self, other: Self) -> Self {
        Self { other: self.other.or(other.other), fits: self.fits || other.fits }
    }
}

impl<'a> View<'a> {
    /// Looks at what a step leads to, and at so many keys or items there.
    #[must_use]
    pub fn survey(self, step: &Step, samples: usize) -> Survey {
        let Some((shape, slot)) = self.shape.below(step).zip(self.slot(step)) else { return Survey::default() };
        self.survey_slot(shape, slot, samples)
    }

    /// Surveys the data of each kind that is stored under one name, key or item.
    fn survey_slot(self, shape: &'a Shape, slot: Slot<'a, '_>, samples: usize) -> Survey {
        slot.nodes().fold(Survey::default(), |all, node| all.or(self.survey_node(shape, node, samples)))
    }

    /// Looks at so many keys or items of a node that is meant to have a shape, and at fewer inside those.
    #[must_use]
    pub fn survey_node(self, shape: &'a Shape, node: &'a Node, samples: usize) -> Survey {
        let view = self.inner(shape, Some(node).into());
        let mut all = Survey::default();
        let items = match Stored::from(Some(node)) {
            _ if shape.of == Type::Any => return Survey::FITS,
            _ if shape.kind() != Some(node.kind()) => return Survey::of_other(node.kind()),
            Stored::Record(record) => {
                all = Survey::FITS;
                for (name, node) in record.samples(usize::MAX) {
                    let Some(field) = shape.below(&Step::Field(name.clone())) else { continue };
                    let found = view.survey_node(field, node, samples);

                    // A field that has data of another kind still fits if it has data of the expected kind beside that.
                    let own = field.kind().filter(|kind| *kind != node.kind());
                    all.fits &=
                        found.mismatch().is_none() || own.is_some_and(|kind| record.get(name.as_str(), kind).is_some());
                    all.other = all.other.or(found.other);
                }
                return all;
            }
            Stored::Map(map) => return view.survey_map(map, samples),
            Stored::List(list) => list.data().take(samples).collect(),
            Stored::Tree(tree) => tree.samples(samples),
            _ => return Survey::FITS,
        };

        for (_, node) in items.into_iter().through(|data| data.samples(usize::MAX)) {
            all = all.or(view.survey_node(shape.item(), node, fewer(samples)));
        }
        all
    }

    /// Surveys the map that this view shows. Ordinary maps, whole maps and both types of JSON are all stored as maps,
    /// so it tells them apart by their layout: the marker key of `WholeJson`, the *tag* that JSON writes in a register
    /// beside each container, and the whole list under each key of a whole map.
    fn survey_map(self, map: &'a DocumentMap, samples: usize) -> Survey {
        let shape = self.shape;
        let other = Survey::of_other(Kind::OrMap);
        let is_whole = Shown::is_whole(Some(map));
        if shape.of == Type::WholeJson {
            // `WholeJson` keeps all its data under the marker key, so any further key is of another type.
            return Survey { other: (map.len() > usize::from(is_whole)).then_some(Kind::OrMap), fits: is_whole };
        }

        let mut all = if is_whole { other } else { Survey::default() };
        for (key, node) in map.samples(samples) {
            let is_tagged = Shown::guess(Slot::Key(map, key)).is_some();
            // `as_whole` is `Some` for the list in which a whole map keeps a value. Only a whole map expects that.
            all = all.or(match (shape.of, node.as_whole()) {
                _ if !shape.shows_key(key) || *key == shown::marker() => other,
                (Type::Json, _) if !shown::could_be_json(node, 1) => other,
                // Without its tag, a container may be what is left of a removed one.
                (Type::Json, _) => Survey { other: None, fits: is_tagged || node.kind() == Kind::LwwRegister },
                (Type::WholeMap, Some(_)) => self.survey(&Step::Key(key.clone()), fewer(samples)),
                (Type::WholeMap, None) | (_, Some(_)) => other,
                // A tag shows that this map is JSON, where the shape expects an ordinary map. Samples that seemed to
                // fit, such as registers, are scalars of that JSON, so they are discarded.
                _ if is_tagged => return other,
                _ => self.survey_node(shape.item(), node, fewer(samples)),
            });
        }

        // Containers without any tag or scalar beside them are most likely those of a map. That is worth a notice, but
        // no refusal, so the result both has another kind and fits. It takes 8 samples, or all keys, to say so.
        let is_untagged = shape.of == Type::Json && !all.fits && all.other.is_none() && samples >= map.len().min(8);
        if is_untagged { other.or(Survey::FITS) } else { all }
    }

    /// Returns true if the item `id` holds data, but none of the kind that the shape expects. A reader takes it for
    /// empty, so an assignment that leaves it out must not remove it.
    pub(super) fn has_item_of_other_kind(self, id: crate::clock::dot::Dot) -> bool {
        let step = item(id);
        let own = self.slot(&step).zip(self.shape.item().kind());
        own.is_some_and(|(slot, kind)| slot.get(kind).is_none() && slot.nodes().next().is_some())
    }

    /// The fields of this struct that also hold data of another type.
    #[must_use]
    pub fn fields_of_other_types(self, samples: usize) -> Vec<(&'a str, Kind)> {
        let Stored::Record(record) = self.stored else { return Vec::new() };
        let other = |(name, node): (&'a alloc::string::String, &'a Node)| {
            let shape = &self.shape.fields.iter().find(|field| field.0 == *name)?.1;
            // Its own fields are asked for apart.
            let is_struct = node.kind() == Kind::Record && shape.kind() == Some(Kind::Record);
            Some((name.as_str(), if is_struct { None } else { self.survey_node(shape, node, samples).other }?))
        };
        record.samples(usize::MAX).filter_map(other).collect()
    }
}

/// Returns the number of samples for the next level down. It shrinks by a constant factor, which bounds the total cost.
fn fewer(samples: usize) -> usize {
    samples.div_ceil(8)
}
