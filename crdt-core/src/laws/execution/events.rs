//! Collects the events of a history, from which a specification gets its [`View`].

use std::prelude::rust_2024::*;

use super::{EventId, EventSet, Occurrence, View};

/// One edit: what it does, who made it, and which events its writer knew.
#[derive(Clone, Debug)]
pub struct Event<Op> {
    /// The edit.
    pub op: Op,
    /// The writer. A replica that was restored from a copy continues as a new writer.
    pub writer: usize,
    /// The events that the writer knew.
    pub visible: EventSet,
    // Whether `visible` was causally closed, and so for all events in it.
    grounded: bool,
}

/// All events of one history.
#[derive(Clone, Debug)]
pub struct Execution<Op> {
    events: Vec<Event<Op>>,
}

impl<Op> Default for Execution<Op> {
    fn default() -> Self {
        Self { events: Vec::new() }
    }
}

impl<Op> Execution<Op> {
    /// Appends an event and returns its number.
    pub fn issue(&mut self, writer: usize, op: Op, visible: EventSet) -> EventId {
        let grounded = self.is_grounded(&visible);
        self.events.push(Event { op, writer, visible, grounded });
        self.events.len() - 1
    }

    /// Returns an event.
    pub fn event(&self, id: EventId) -> &Event<Op> {
        &self.events[id]
    }

    /// Gives an event to another writer, as a [`Checkpoint`](crate::internal::Checkpoint) does.
    pub fn reissue(&mut self, id: EventId, writer: usize) {
        self.events[id].writer = writer;
    }

    /// Returns the number of events so far.
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns whether there are no events yet.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Returns whether `known` contains the causes of every event in it.
    pub fn is_closed(&self, known: &EventSet) -> bool {
        known.iter().all(|id| self.events[id].visible.is_subset(known))
    }

    /// Returns whether a specification can be applied to `known`. For this `known` must contain the causes of every
    /// event in it, and so must the events that each edit in it knew. Otherwise happens-before is not transitive, so it
    /// is not an order.
    pub fn is_grounded(&self, known: &EventSet) -> bool {
        known.iter().all(|id| self.events[id].grounded && self.events[id].visible.is_subset(known))
    }

    /// Returns whether neither of two events knew of the other.
    pub fn are_concurrent(&self, one: EventId, other: EventId) -> bool {
        one != other && !self.events[one].visible.contains(other) && !self.events[other].visible.contains(one)
    }

    /// Returns what a replica that knows exactly `known` sees.
    pub fn view(&self, known: &EventSet) -> View<'_, Op> {
        let occurrences = known.iter().map(|id| {
            let Event { op, writer, visible, .. } = &self.events[id];
            (Occurrence { id, writer: *writer, op, visible }, EventSet::new())
        });
        View { occurrences: occurrences.collect() }
    }
}
