//! Keeps the fills of a batch without reports, as long as no other edit touches what they have made.
//!
//! A [fill](crate::fill) writes new items, nodes or keys without computing their changes. To *expand* it is to compute
//! them after all and add them to the batch, so that they combine with those of a later edit.
//!
//! A fill that is never expanded reaches JavaScript as a description, which holds its encoded data.

use std::collections::{BTreeMap, BTreeSet};

use crdt_sync::crdt_core::changes::Step;
use crdt_sync::crdt_core::internal::small::hash_of;

use super::entered::hashes_along;
use super::{Altered, Batch, Mark, Removes, Turn, forget_indexes};
use crate::fill::Fill;

/// The fills of a batch. Its indexes are made only when a later edit asks.
#[derive(Default)]
pub(super) struct Fills {
    /// The fills with their turns, in order. One that was expanded leaves a gap.
    all: Vec<Option<(Turn, Fill)>>,
    /// The number of fills that [`news`](Self::news) has handed to JavaScript.
    announced: usize,
    /// The number of the fill that has made each item or key, by the hash of its path.
    makers: BTreeMap<u64, usize>,
    /// The number of fills that `makers` covers.
    indexed: usize,
    /// The hashes of all keys on the paths of reported changes.
    reported_keys: BTreeSet<u64>,
    /// The numbers of the batch's places, and of its written paths, that `reported_keys` covers.
    scanned_places: usize,
    scanned_written: usize,
}

impl Fills {
    /// Returns the number of fills, also of those that were expanded.
    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// Iterates over the fills that are not expanded, from this number on.
    pub(super) fn since(&self, number: usize) -> impl Iterator<Item = &Fill> {
        self.all[number..].iter().flatten().map(|(_, fill)| fill)
    }

    /// Takes back the expansion of a fill, whose changes the caller drops.
    pub(super) fn put_back(&mut self, number: usize, turn: Turn, fill: Fill, seed: u64) {
        self.all[number] = Some((turn, fill));
        if number < self.indexed {
            self.index(number, seed);
        }
    }

    /// Drops the fills since a mark, none of which may be expanded.
    pub(super) fn truncate(&mut self, mark: &Mark, seed: u64) {
        for number in mark.fills..self.indexed {
            let Some((_, fill)) = self.all[number].as_ref().filter(|(_, fill)| !fill.is_in_json()) else { continue };
            fill.visit_new_places(&mut |made| {
                let hash = hash_of(seed, made);
                if self.makers.get(&hash) == Some(&number) {
                    self.makers.remove(&hash);
                }
            });
        }

        self.all.truncate(mark.fills);
        self.indexed = self.indexed.min(mark.fills);
        self.announced = self.announced.min(mark.fills);

        // A key that stays among the reported ones only makes a later fill expand.
        self.scanned_places = self.scanned_places.min(mark.places);
        self.scanned_written = self.scanned_written.min(mark.written);
    }

    /// Notes a fill as the maker of its items or keys, unless it was expanded.
    fn index(&mut self, number: usize, seed: u64) {
        // Fills in JSON need no expanding. JavaScript finds the changes there by comparing the field with a copy.
        if let Some((_, fill)) = self.all[number].as_ref().filter(|(_, fill)| !fill.is_in_json()) {
            fill.visit_new_places(&mut |made| _ = self.makers.insert(hash_of(seed, made), number));
        }
    }

    /// Returns whether any fill that is not expanded has written JSON.
    pub(super) fn have_json(&self) -> bool {
        self.all.iter().flatten().any(|(_, fill)| fill.has_json())
    }

    /// Returns the fills that were added since the last call, and are not expanded.
    pub(super) fn news(&mut self) -> Vec<(Turn, Fill)> {
        let announced = core::mem::replace(&mut self.announced, self.all.len());
        self.all[announced..].iter().flatten().cloned().collect()
    }

    /// Returns the fills that were never expanded, for the final report of the batch.
    pub(super) fn end(self) -> Vec<(Turn, Fill)> {
        self.all.into_iter().flatten().collect()
    }

    /// Returns the number of the unexpanded fill that has made the place at a path, or an item or key around that. It
    /// first indexes the fills that are new since the last call.
    fn maker_of(&mut self, path: &[Step], seed: u64) -> Option<usize> {
        for number in core::mem::replace(&mut self.indexed, self.all.len())..self.all.len() {
            self.index(number, seed);
        }

        let mut makers = hashes_along(path, seed).filter_map(|hash| self.makers.get(&hash).copied());
        makers.find(|number| self.all[*number].is_some())
    }
}

impl Batch {
    /// Adds a fill to the batch. It is expanded at once if its report is shorter than its description, or has to
    /// combine with an earlier removal of its keys.
    pub(crate) fn add_fill(&mut self, mut fill: Fill) {
        forget_indexes(&mut fill.path);
        self.expand_fill_around(&fill.path);

        // The report leaves out the content of some new items. A fill inside one of them is such content.
        if self.is_inside_outlined(&fill.path, None) {
            return;
        }

        let turn = self.take_turn();
        if fill.has_short_report() || fill.adds_keys() && self.has_reported_keys_of(&fill) {
            self.add_at(turn, fill.report(self.seed), Removes::Nothing, &fill.outline);
        } else {
            self.fills.all.push(Some((turn, fill)));
        }
    }

    /// Returns whether the batch already has a change at or below a key that a fill adds. Then an earlier edit has
    /// removed that key.
    fn has_reported_keys_of(&mut self, fill: &Fill) -> bool {
        // Index the keys of the changes that have come since the last call.
        let Fills { reported_keys, scanned_places, scanned_written, .. } = &mut self.fills;
        let first_place = core::mem::replace(scanned_places, self.places.len());
        let first_written = core::mem::replace(scanned_written, self.written.len());
        let places = self.places[first_place..].iter().map(|place| &place.change.path);
        for path in places.chain(self.written[first_written..].iter().map(|(_, change)| &change.path)) {
            let ends = (1..=path.len()).filter(|end| matches!(path[end - 1], Step::Key(_)));
            reported_keys.extend(ends.map(|end| hash_of(self.seed, &path[..end])));
        }

        let mut is_reported = false;
        if !reported_keys.is_empty() {
            fill.visit_new_places(&mut |key| is_reported |= reported_keys.contains(&hash_of(self.seed, key)));
        }
        is_reported
    }

    /// Expands the fill that a path leads into, if there is one, because another edit is about to be reported there.
    #[inline]
    pub(super) fn expand_fill_around(&mut self, path: &[Step]) {
        if !self.fills.all.is_empty()
            && let Some(number) = self.fills.maker_of(path, self.seed)
        {
            self.expand_fill(number);
        }
    }

    /// Makes the reports of all fills.
    pub(crate) fn expand_fills(&mut self) {
        for number in 0..self.fills.all.len() {
            self.expand_fill(number);
        }
    }

    /// Replaces a fill by its changes, at its original turn. Does nothing if it was expanded before.
    fn expand_fill(&mut self, number: usize) {
        let Some((turn, fill)) = self.fills.all[number].take() else { return };
        let places_before = self.places.len();
        let unannounced_before = self.unannounced_places.len();
        self.add_at(turn, fill.report(self.seed), Removes::Nothing, &fill.outline);
        if let Some(altered) = &mut self.altered {
            altered.push(Altered::Fill { number, turn, fill: Box::new(fill) });
        }

        // `news` has handed this fill to JavaScript already, so its changes must not be announced again. JavaScript may
        // have cached its content, so later changes inside it must not be left out as outlined.
        if number < self.fills.announced {
            self.unannounced_places.truncate(unannounced_before);
            for place in &mut self.places[places_before..] {
                place.is_announced = true;
                place.is_outlined = false;
            }
        }
    }
}
