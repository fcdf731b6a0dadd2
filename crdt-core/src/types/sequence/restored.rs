//! Text that an undo puts back.
//!
//! A restored character has a new dot, and stands at the very place of its original. So anchors lead to it again, and what
//! others typed inside the original stays inside. Its dot belongs to a branch of its own, whose hook names that place.
//!
//! Several dots can then share a place: two writers have restored the character, or the removal has not arrived yet. A
//! reader sees the greatest dot, which is in the rope. It *covers* the others, which wait here.

use alloc::string::String;
use alloc::vec::Vec;

use super::Sequence;
use super::branch::{Branch, Hook, Name, Side};
use super::order::Point;
use super::rope::Span;
use crate::small::BTreeMap;
use crate::sort::Sort as _;
use crate::{Dot, DotRun, DotSet};

/// For each covered element: its place and dot, the branch in [`Span::restored`], and its character.
pub(super) type Covered = BTreeMap<Key, (u32, char)>;

/// The dot is `None` only in the bounds of a search.
type Key = (Point, Option<Dot>);

/// The memory that a covered element takes, about.
pub(super) const COVERED_BYTES: usize = 72;

impl Name {
    /// The branch that puts text back from this element on, under dots from `head` on.
    pub(crate) fn restoring(&self, head: Dot) -> Branch {
        let (original, index) = self.branch.place(self.index);
        Branch::new(Some(original), Hook { index, side: Side::Same, rank: 0 }, head)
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

    /// Visits all elements as their branches number them: first those that a reader sees, in order.
    pub(super) fn visit_owned(&self, visit: &mut dyn FnMut(Span)) {
        self.live().for_each(|span| visit(self.owned(&span)));
        if let Some(covered) = &self.covered {
            for ((place, _), &(restored, _)) in covered.iter() {
                visit(self.owned(&Span { restored, ..Span::new(*place, 1) }));
            }
        }
    }

    /// Whether restored text was ever put in.
    pub(crate) fn has_restored(&self) -> bool {
        self.covered.is_some()
    }

    pub(super) fn covered_len(&self) -> usize {
        self.covered.as_ref().map_or(0, |covered| covered.len())
    }

    /// Whether elements in the rope stay there when others come to their places.
    pub(super) fn covers(&self, known: &Span, new: &Span) -> bool {
        !known.is_dead() && self.key(*known) > self.key(*new)
    }

    fn key(&self, element: Span) -> Key {
        (element.first(), Some(self.dots(&element).first()))
    }

    /// Keeps elements out of sight. Their text is empty while the sequence is loaded.
    pub(super) fn cover(&mut self, span: Span, text: &str) {
        let mut text = text.chars();
        for element in each(span) {
            let key = self.key(element);
            self.covered.get_or_insert_default().insert(key, (span.restored, text.next().unwrap_or_default()));
        }
    }

    pub(super) fn remove_covered(&mut self, span: Span) {
        for element in each(span) {
            self.take_covered(self.key(element));
        }
    }

    fn take_covered(&mut self, key: Key) -> Option<(u32, char)> {
        self.covered.as_mut()?.remove(&key)
    }

    /// Shows the greatest covered dot at each of these places. What stood there is gone.
    #[inline]
    pub(super) fn uncover(&mut self, places: Span) {
        if self.covered_len() == 0 {
            return;
        }
        for element in each(places) {
            let greatest = self.covered_at(element).next_back();
            if let Some((restored, character)) = self.take_covered((element.first(), greatest)) {
                self.put_by_name(Span { restored, ..element }, character.encode_utf8(&mut [0; 4]));
            }
        }
    }

    /// The covered dots at these places, ascending at each.
    pub(super) fn covered_at(&self, places: Span) -> impl DoubleEndedIterator<Item = Dot> {
        let range = (places.first(), None)..(places.skip(places.len).first(), None);
        let covered = self.covered.as_ref().map(|covered| covered.range(range));
        covered.into_iter().flatten().filter_map(|((_, dot), _)| *dot)
    }

    pub(super) fn covered_text(&self, span: Span) -> String {
        each(span).filter_map(|element| Some(self.covered.as_ref()?.get(&self.key(element))?.1)).collect()
    }

    /// The covered elements in the order in which their characters are written.
    fn covered_by_dot(&self) -> Vec<Key> {
        let Some(covered) = &self.covered else { return Vec::new() };
        let mut keys: Vec<Key> = covered.keys().copied().collect();
        keys.order_by_key(|(_, dot)| *dot);
        keys
    }

    /// The characters of all covered elements.
    pub(crate) fn all_covered_text(&self) -> String {
        self.covered_by_dot().iter().filter_map(|key| Some(self.covered.as_ref()?.get(key)?.1)).collect()
    }

    /// The opposite of [`all_covered_text`](Self::all_covered_text).
    pub(super) fn fill_covered(&mut self, text: &str) {
        for (key, character) in self.covered_by_dot().iter().zip(text.chars()) {
            if let Some(element) = self.covered.as_mut().and_then(|covered| covered.get_mut(key)) {
                element.1 = character;
            }
        }
    }

    /// The places of these dots of a branch, if other dots may stand there. The dots need not be in the sequence.
    fn shared_places(&self, dots: DotRun, branch: &Branch) -> Option<Span> {
        let index = branch.index_of(dots.first()).filter(|_| self.has_restored() || branch.is_restored())?;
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
                let covered = self.covered.as_ref().and_then(|covered| covered.range((place, Some(since))..).next());
                let covered = covered.map(|(key, _)| *key).filter(|key| key.0 == place).and_then(|key| key.1);
                if let Some(dot) = covered.or(top).filter(|dot| *dot >= since && dot.replica() == since.replica()) {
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
                    self.covered_at(element).rev().take(going).for_each(|dot| _ = sharers.insert(dot));
                }
            }
        });
    }
}
