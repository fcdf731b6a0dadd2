//! The abstract execution of a history: which edits were made, by whom, and what each of them knew.
//!
//! A specification uses only this. There is no state, no merge and no dot here. An event is a number, and what an edit
//! knew is a set of such numbers. This follows Burckhardt, Gotsman, Yang and Zawirski, *Replicated Data Types:
//! Specification, Verification, Optimality* (2014), section 3: visibility is a relation between events, and the value
//! of a replica is a function of the events visible there.

pub(crate) mod events;

use std::fmt;
use std::prelude::rust_2024::*;

/// The number of an event, in the order in which the history issued them. A cause has a smaller number than its effect.
pub type EventId = usize;

/// A set of events, stored as a bitmap.
#[derive(Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct EventSet {
    // The last word is never zero, so that equal sets compare equal.
    words: Vec<u64>,
}

impl EventSet {
    /// Makes an empty set.
    pub const fn new() -> Self {
        Self { words: Vec::new() }
    }

    /// Adds an event.
    pub fn insert(&mut self, event: EventId) {
        let word = event / 64;
        if self.words.len() <= word {
            self.words.resize(word + 1, 0);
        }
        self.words[word] |= 1 << (event % 64);
    }

    /// Returns whether `event` is in the set.
    pub fn contains(&self, event: EventId) -> bool {
        self.words.get(event / 64).is_some_and(|word| word & (1 << (event % 64)) != 0)
    }

    /// Adds all events of `other`.
    pub fn union_with(&mut self, other: &Self) {
        if self.words.len() < other.words.len() {
            self.words.resize(other.words.len(), 0);
        }
        for (mine, theirs) in self.words.iter_mut().zip(&other.words) {
            *mine |= theirs;
        }
    }

    /// Returns whether `other` contains every event of this set.
    pub fn is_subset(&self, other: &Self) -> bool {
        self.words.len() <= other.words.len()
            && self.words.iter().zip(&other.words).all(|(mine, theirs)| mine & !theirs == 0)
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Returns the number of events.
    pub fn len(&self) -> usize {
        self.words.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Iterates over the events, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = EventId> + '_ {
        self.words.iter().enumerate().flat_map(|(index, &word)| {
            let mut rest = word;
            std::iter::from_fn(move || {
                if rest == 0 {
                    return None;
                }
                let bit = rest.trailing_zeros() as usize;
                rest &= rest - 1;
                Some(index * 64 + bit)
            })
        })
    }
}

impl FromIterator<EventId> for EventSet {
    fn from_iter<I: IntoIterator<Item = EventId>>(events: I) -> Self {
        let mut set = Self::new();
        for event in events {
            set.insert(event);
        }
        set
    }
}

impl fmt::Debug for EventSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

/// An event within a [`View`].
#[derive(Debug)]
pub struct Occurrence<'a, Op> {
    /// Its number. A cause has a smaller number than its effect.
    pub id: EventId,
    /// The writer. Writers are in the same order as their replica ids.
    pub writer: usize,
    /// The edit.
    pub op: &'a Op,
    visible: &'a EventSet,
}

// Derived, these would ask `Op` to be `Copy`.
impl<Op> Clone for Occurrence<'_, Op> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<Op> Copy for Occurrence<'_, Op> {}

impl<Op> Occurrence<'_, Op> {
    /// Returns whether this event knew of `other`, that is, whether `other` happened before it.
    pub fn saw<Other>(&self, other: &Occurrence<'_, Other>) -> bool {
        self.visible.contains(other.id)
    }
}

/// The events that are visible to a replica, oldest first. A specification sees nothing else.
///
/// Other events may cover an event, as a removal covers the insertion that it saw. Covered events leave the view. But
/// an earlier event may have seen them before they were covered: [`as_seen_by`](Self::as_seen_by) goes back to that
/// time.
#[derive(Debug)]
pub struct View<'a, Op> {
    /// Each with the events that cover it.
    occurrences: Vec<(Occurrence<'a, Op>, EventSet)>,
}

impl<'a, Op> View<'a, Op> {
    /// Iterates over the events, causes before effects.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Occurrence<'a, Op>> + '_ {
        self.occurrences.iter().filter(|(_, covered_by)| covered_by.is_empty()).map(|(occurrence, _)| *occurrence)
    }

    /// Iterates over the events, including those that others cover.
    pub fn iter_all(&self) -> impl DoubleEndedIterator<Item = Occurrence<'a, Op>> + '_ {
        self.occurrences.iter().map(|(occurrence, _)| *occurrence)
    }

    /// Returns whether nothing is visible.
    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    /// Returns the events that concern one part, such as a key of a map or a field of a struct, as edits of that part.
    pub fn project<Inner>(&self, mut part: impl FnMut(&'a Op) -> Option<&'a Inner>) -> View<'a, Inner> {
        let occurrences = self.occurrences.iter().filter_map(|(Occurrence { id, writer, op, visible }, covered_by)| {
            Some((Occurrence { id: *id, writer: *writer, op: part(op)?, visible }, covered_by.clone()))
        });
        View { occurrences: occurrences.collect() }
    }

    /// Returns the events for which `keep` returns true.
    pub fn filter(&self, mut keep: impl FnMut(&Occurrence<'a, Op>) -> bool) -> View<'a, Op> {
        View { occurrences: self.occurrences.iter().filter(|(occurrence, _)| keep(occurrence)).cloned().collect() }
    }

    /// Returns the events that no event in `others` knew of. The others are covered.
    pub fn unseen_by<Other>(&self, others: &View<'_, Other>) -> View<'a, Op> {
        let cover = |(one, covered_by): &(Occurrence<'a, Op>, EventSet)| {
            let mut covered_by = covered_by.clone();
            // One that is covered itself counts, too: an event may have seen it, and not what covers it.
            for other in others.iter_all().filter(|other| other.saw(one)) {
                covered_by.insert(other.id);
            }
            (*one, covered_by)
        };
        View { occurrences: self.occurrences.iter().map(cover).collect() }
    }

    /// Returns the events that no event in `starts` knew of. Those begin anew: to them, all that they knew of is gone.
    pub fn begun_by(&self, starts: &EventSet) -> View<'a, Op> {
        static NOTHING: EventSet = EventSet::new();

        let mut view = self.unseen_by(&self.filter(|event| starts.contains(event.id)));
        for (event, _) in view.occurrences.iter_mut().filter(|(event, _)| starts.contains(event.id)) {
            event.visible = &NOTHING;
        }
        view
    }

    /// Returns the events that no other event of this view knew of.
    pub fn latest(&self) -> View<'a, Op> {
        self.unseen_by(self)
    }

    /// Returns what `event` saw of this view when it was issued.
    pub fn as_seen_by(&self, event: &Occurrence<'_, Op>) -> View<'a, Op> {
        let seen = self.occurrences.iter().filter(|(other, _)| event.saw(other));
        let covered = seen.map(|(other, covered_by)| {
            (*other, covered_by.iter().filter(|cover| event.visible.contains(*cover)).collect())
        });
        View { occurrences: covered.collect() }
    }

    /// Returns what `event` saw of this view, and the event itself.
    pub fn as_left_by(&self, event: &Occurrence<'a, Op>) -> View<'a, Op> {
        let mut view = self.as_seen_by(event);
        view.occurrences.push((*event, EventSet::new()));
        view
    }
}

#[cfg(test)]
mod tests {
    use super::events::Execution;
    use super::*;

    #[test]
    fn sets_that_grew_in_different_orders_compare_equal() {
        let up: EventSet = [1, 64, 130].into_iter().collect();
        let down: EventSet = [130, 64, 1].into_iter().collect();
        assert_eq!(up, down);
        assert_eq!(up.iter().collect::<Vec<_>>(), [1, 64, 130]);
        assert_eq!((up.len(), up.contains(64), up.contains(65)), (3, true, false));
        let mut joined: EventSet = [2].into_iter().collect();
        assert!(!joined.is_subset(&up));
        joined.union_with(&up);
        assert!(up.is_subset(&joined) && !joined.is_subset(&up));
    }

    #[test]
    fn an_edit_over_a_gap_leaves_no_ground_for_a_specification() {
        let mut execution = Execution::default();
        let first = execution.issue(0, 'a', EventSet::new());
        let second = execution.issue(0, 'b', [first].into_iter().collect());
        // Writer 1 got the second event without the first, and edits on top of it.
        let third = execution.issue(1, 'c', [second].into_iter().collect());
        let early: EventSet = [first, second].into_iter().collect();
        let all: EventSet = [first, second, third].into_iter().collect();
        assert!(execution.is_grounded(&early));
        assert!(execution.is_closed(&all) && !execution.is_grounded(&all));
        assert!(!execution.is_closed(&[second].into_iter().collect()));
        assert!(execution.are_concurrent(first, third) && !execution.are_concurrent(second, third));
    }

    #[test]
    fn the_latest_events_are_those_nobody_in_the_view_saw() {
        let mut execution = Execution::default();
        let first = execution.issue(0, 'a', EventSet::new());
        let second = execution.issue(0, 'b', [first].into_iter().collect());
        let apart = execution.issue(1, 'c', EventSet::new());
        let view = execution.view(&[first, second, apart].into_iter().collect());
        assert_eq!(view.latest().iter().map(|event| *event.op).collect::<String>(), "bc");
        assert_eq!(view.latest().as_seen_by(&view.iter().next_back().unwrap()).iter().count(), 0);
        let second = view.iter().find(|event| event.id == second).unwrap();
        assert_eq!(view.latest().as_seen_by(&second).iter().map(|event| *event.op).collect::<String>(), "a");
        let only_first = execution.view(&[first, apart].into_iter().collect());
        assert_eq!(only_first.latest().iter().map(|event| *event.op).collect::<String>(), "ac");
    }
}
