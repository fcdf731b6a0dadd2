//! Text that an undo puts back.
//!
//! A restored character has a new dot, and stands at the very place of its original. So anchors lead to it again, and what
//! others typed inside the original stays inside. Its dot belongs to a branch of its own, whose hook names that place.
//!
//! Several dots can then share a place: two writers have restored the character, or the removal has not arrived yet. A
//! reader sees the greatest dot, which is in the rope. It *covers* the others, which wait here.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use super::Sequence;
use super::branch::{Branch, Hook, Name, Side};
use super::grouped::Grouped;
use super::order::Point;
use super::rope::Span;
use crate::ReplicaId;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::collections::small::Sort as _;
use crate::state::query::{Basis, Bond};

/// For each covered element: its place and dot, the branch in [`Span::restored`], and its character.
pub(super) type Covered = BTreeMap<Key, (u32, char)>;

type Key = (Point, Dot);

/// No dot is smaller.
const LEAST: Dot = Dot::new(ReplicaId::from_u128(0), 1).expect("counters begin at 1");

/// The memory that a covered element takes, about.
pub(super) const COVERED_BYTES: usize = 72;

impl Name {
    /// The branch that puts text back from this element on, under dots from `head` on.
    pub(crate) fn restoring(&self, head: Dot) -> Branch {
        let (original, index) = self.branch.place(self.index);
        Branch::new(Some(original), Hook { index, side: Side::Same, rank: 0 }, head)
    }
}

impl Branch {
    /// Adds the writer of each branch above this one to `basis`, which lists whose edits an entry depends on. Restored
    /// text shows the characters of the branch right above it even when those are gone, so it *keeps* that branch. All
    /// other branches only give it a position, so it *refers* to them.
    pub(crate) fn add_basis(&self, basis: &mut Basis) {
        let mut branch = self;
        let mut bond = if self.hook().side == Side::Same { Bond::Keeps } else { Bond::Refers };
        while let Some(above) = branch.above() {
            basis.0.push((above.head().replica(), bond));
            branch = above;
            bond = Bond::Refers;
        }
    }
}

fn each(span: Span) -> impl Iterator<Item = Span> {
    (0..span.len).map(move |before| span.skip(before).take(1))
}

impl Sequence {
    /// Turns elements, as their branch numbers them, into the places where they stand.
    #[inline]
    pub(super) fn placed(&self, span: Span) -> Span {
        match self.order.hook(span.branch) {
            (branch, &Hook { index, side: Side::Same, .. }) => {
                Span { branch, index: index + span.index, restored: span.branch, ..span }
            }
            _ => span,
        }
    }

    /// The opposite of [`placed`](Self::placed).
    #[inline]
    pub(super) fn owned(&self, span: &Span) -> Span {
        let shift = self.order.branch(span.restored).map_or(0, |restored| restored.hook().index);
        Span::new(Point { branch: span.owner(), index: span.index - shift }, span.len)
    }

    /// Returns all elements that have a live dot, as spans in the branches that own those dots. First come those that a
    /// reader sees, in order, and then the covered ones.
    pub(super) fn all_owned(&self) -> Vec<Span> {
        let mut spans: Vec<_> = self.live().map(|span| self.owned(&span)).collect();
        for ((place, _), &(restored, _)) in self.covered.iter() {
            spans.push(self.owned(&Span { restored, ..Span::new(*place, 1) }));
        }
        spans
    }

    /// Sorts the result of [`all_owned`](Self::all_owned) by branch and index, and joins it into the longest runs. The caller may
    /// renumber the branches first, within the count of handles.
    pub(super) fn by_branch(&self, mut spans: Vec<Span>) -> Vec<Span> {
        // Grouping is enough if each branch is in order already. It costs a step for each handle, so it needs many
        // spans to pay.
        if cfg!(not(crdt_small)) && self.covered.is_empty() && spans.len() > self.order.handles() / 8 + 1 {
            spans = Grouped::new(&spans, self.order.handles(), |span| span.branch).into_items();
        } else {
            spans.order_by_key(|span| u64::from(span.branch) << 32 | u64::from(span.index));
        }
        // What others typed in between splits a span in the text, but not here.
        spans.dedup_by(|next, span| span.goes_on_in(next).then(|| span.len += next.len).is_some());
        spans
    }

    /// Whether elements in the rope stay there when others come to their places.
    pub(super) fn covers(&self, known: &Span, new: &Span) -> bool {
        !known.is_dead() && self.key(*known) > self.key(*new)
    }

    fn key(&self, element: Span) -> Key {
        (element.first(), self.dots(&element).first())
    }

    /// Keeps elements out of visibility. Their text is empty while the sequence is loaded.
    pub(super) fn cover(&mut self, span: Span, text: &str) {
        let mut text = text.chars();
        for element in each(span) {
            let key = self.key(element);
            self.covered.insert(key, (span.restored, text.next().unwrap_or_default()));
        }
    }

    pub(super) fn remove_covered(&mut self, span: Span) {
        for element in each(span) {
            self.covered.remove(&self.key(element));
        }
    }

    /// Shows the greatest covered dot at each of these places. What stood there is gone.
    #[inline]
    pub(super) fn uncover(&mut self, places: Span) {
        if self.covered.is_empty() {
            return;
        }
        for element in each(places) {
            let Some(greatest) = self.covered_at(element).next_back() else { continue };
            if let Some((restored, character)) = self.covered.remove(&greatest) {
                self.put_by_name(Span { restored, ..element }, character.encode_utf8(&mut [0; 4]));
            }
        }
    }

    /// What is covered at these places, by ascending dot at each.
    pub(super) fn covered_at(&self, places: Span) -> impl DoubleEndedIterator<Item = Key> {
        self.covered_from((places.first(), LEAST), places.len)
    }

    fn covered_from(&self, first: Key, places: u32) -> impl DoubleEndedIterator<Item = Key> {
        self.covered.range(first..(Point { index: first.0.index + places, ..first.0 }, LEAST)).map(|(key, _)| *key)
    }

    fn covered_character(&self, key: &Key) -> char {
        self.covered.get(key).map_or_default(|(_, character)| *character)
    }

    pub(super) fn covered_text(&self, span: Span) -> String {
        let mut text = String::new();
        for element in each(span) {
            text.push(self.covered_character(&self.key(element)));
        }
        text
    }

    /// All that is covered, in the order of the text.
    fn all_covered(&self) -> Vec<Key> {
        let mut keys = Vec::new();
        if !self.covered.is_empty() {
            for span in self.live() {
                keys.extend(self.covered_at(span));
            }
        }
        keys
    }

    /// The characters of all covered elements.
    pub(crate) fn all_covered_text(&self) -> String {
        let mut text = String::new();
        for key in self.all_covered().iter() {
            text.push(self.covered_character(key));
        }
        text
    }

    /// The opposite of [`all_covered_text`](Self::all_covered_text).
    pub(super) fn fill_covered(&mut self, text: &str) {
        let mut text = text.chars();
        for key in &self.all_covered() {
            if let Some((_, character)) = self.covered.get_mut(key) {
                *character = text.next().unwrap_or_default();
            }
        }
    }

    /// The places of these dots of a branch, if other dots may stand there. The dots need not be in the sequence.
    fn shared_places(&self, dots: DotRun, branch: &Branch) -> Option<Span> {
        let index = branch.index_of(dots.first())?;
        if !self.has_restored && !branch.is_restored() {
            return None;
        }

        let (branch, index) = branch.place(index);
        Some(Span::new(Point { branch: self.find(branch)?, index }, dots.len() as u32))
    }

    /// Finds the first of these dots of a branch at whose place a writer has a dot from `since` on. Returns how many come
    /// before it, and the writer's dot.
    pub(crate) fn first_restored(&self, dots: DotRun, branch: &Branch, since: Dot) -> Option<(u32, Dot)> {
        let places = self.shared_places(dots, branch)?;
        let mut left = places;
        while left.len > 0 {
            let meeting = self.meet(&left);
            let shown = meeting.known.filter(|known| !known.is_dead());
            for element in each(shown.map_or(left.take(0), |shown| shown.take(meeting.len))) {
                let (place, top) = self.key(element);
                let dot = self.covered_from((place, since), 1).next().map_or(top, |(_, dot)| dot);
                if dot >= since && dot.replica() == since.replica() {
                    return Some((place.index - places.index, dot));
                }
            }
            left = left.skip(meeting.len);
        }
        None
    }

    /// Adds the dots that may come to light or be covered when these dots of a branch come or go. If a merge takes out at
    /// most `going` dots, the others at a place stay covered.
    pub(crate) fn add_sharers(&self, dots: DotRun, branch: &Branch, going: usize, sharers: &mut DotSet) {
        let Some(places) = self.shared_places(dots, branch) else { return };
        self.visit_pieces(places, &mut |piece, meeting| {
            let Some(shown) = meeting.known.filter(|known| !known.is_dead()) else { return };
            for element in each(shown.take(piece.len)) {
                if sharers.insert(self.dots(&element).first()) {
                    for (_, dot) in self.covered_at(element).rev().take(going) {
                        sharers.insert(dot);
                    }
                }
            }
        });
    }
}
