//! Keeps the fills of a batch without reports, as long as no other edit touches what they have made.

use crdt_sync::crdt_core::Step;
use crdt_sync::crdt_core::small::{BTreeMap, BTreeSet, hash_of};

use super::{Batch, Removes, Turn, forget_indexes};
use crate::fill::Fill;

/// The fills of a batch. Its indexes are made only when a later edit asks.
#[derive(Default)]
pub(super) struct Fills {
    /// One that was expanded leaves a gap.
    all: Vec<Option<(Turn, Fill)>>,
    /// How many of them the fields know of.
    told: usize,
    /// The number of the fill that has made each item or key, by the hash of its path. It covers so many fills.
    makers: BTreeMap<u64, usize>,
    indexed: usize,
    /// The hashes of all keys on the paths of reported changes. It covers so many places, and so many written ones.
    reported_keys: BTreeSet<u64>,
    scanned: [usize; 2],
}

impl Fills {
    pub(super) fn have_json(&self) -> bool {
        self.all.iter().flatten().any(|(_, fill)| fill.has_json())
    }

    /// Returns those that were added since the last call.
    pub(super) fn news(&mut self) -> Vec<(Turn, Fill)> {
        let told = core::mem::replace(&mut self.told, self.all.len());
        self.all[told..].iter().flatten().cloned().collect()
    }

    pub(super) fn end(self) -> Vec<(Turn, Fill)> {
        self.all.into_iter().flatten().collect()
    }

    /// Returns the number of the fill that has made the place at a path, or something around that.
    fn maker_of(&mut self, path: &[Step], seed: u64) -> Option<usize> {
        for number in core::mem::replace(&mut self.indexed, self.all.len())..self.all.len() {
            // The mirror of a field of JSON sorts out by itself what was written in it.
            if let Some((_, fill)) = self.all[number].as_ref().filter(|(_, fill)| !fill.is_in_json()) {
                fill.visit_new_places(&mut |made| _ = self.makers.insert(hash_of(seed, made), number));
            }
        }

        let ends = (1..=path.len()).filter(|end| !matches!(path[end - 1], Step::Field(_)));
        let mut makers = ends.filter_map(|end| self.makers.get(&hash_of(seed, &path[..end])).copied());
        makers.find(|number| self.all[*number].is_some())
    }
}

impl Batch {
    /// Adds an edit that has made no report.
    pub(crate) fn add_fill(&mut self, mut fill: Fill) {
        forget_indexes(&mut fill.path);
        self.expand_fill_around(&fill.path);
        if self.absorbs(&fill.path, None) {
            return;
        }

        let turn = self.take_turn();
        if fill.has_short_report() || fill.adds_keys() && self.has_reported_keys_of(&fill) {
            self.add_at(turn, fill.report(self.seed), Removes::Nothing, fill.outline);
        } else {
            self.fills.all.push(Some((turn, fill)));
        }
    }

    /// Returns whether the batch has changed something under the keys of a fill before. Then it has removed them.
    fn has_reported_keys_of(&mut self, fill: &Fill) -> bool {
        let Fills { reported_keys, scanned, .. } = &mut self.fills;
        let [places, written] = core::mem::replace(scanned, [self.places.len(), self.written.len()]);
        let places = self.places[places..].iter().map(|place| &place.change.path);
        for path in places.chain(self.written[written..].iter().map(|(_, change)| &change.path)) {
            let ends = (1..=path.len()).filter(|end| matches!(path[end - 1], Step::Key(_)));
            reported_keys.extend(ends.map(|end| hash_of(self.seed, &path[..end])));
        }

        let mut is_reported = false;
        if !reported_keys.is_empty() {
            fill.visit_new_places(&mut |key| is_reported |= reported_keys.contains(&hash_of(self.seed, key)));
        }
        is_reported
    }

    /// Makes the report of the fill that a place lies in, if there is one.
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
        (0..self.fills.all.len()).for_each(|number| self.expand_fill(number));
    }

    fn expand_fill(&mut self, number: usize) {
        let Some((turn, fill)) = self.fills.all[number].take() else { return };
        let known = self.places.len();
        let untold = self.untold.0.len();
        self.add_at(turn, fill.report(self.seed), Removes::Nothing, fill.outline);

        if number < self.fills.told {
            self.untold.0.truncate(untold);
            for place in &mut self.places[known..] {
                place.is_told = true;
                place.is_outlined = false;
            }
        }
    }
}
