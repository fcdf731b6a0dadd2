//! Finds the conflicts that merges cause, and reports them to an application that watches for them.
//!
//! A [`Conflict`] is found by comparing the affected places before and after a merge. Reports about a value that
//! writers keep overruling are delayed, so that only the last one is made (`replica/conflicts.rs`). Conflicts of
//! replica ids are another matter: see `id_conflict.rs`.

use core::any::Any;

use crdt_core::changes::Step;
use crdt_core::clocks::DotSet;
use crdt_core::conflicts::{Conflict, ConflictWatch};
use crdt_core::internal::Sender;
use crdt_core::plain::Shape;

use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{Event, LinkKind, Mode, Now, PeerId, Steady};
use crate::replica::Replica;
use crate::replica::conflicts::Conflicts;
use crate::wire::Record;

/// The source of a delta, which tells what its sender had seen.
pub(super) enum Arrival<'a, S: Model> {
    /// In a record, perhaps from a peer.
    Record(&'a Record<S>, Option<PeerId>, Now),
    /// As what this replica lacks of a state that has received these dots. A repair also has the frontier of that.
    State(&'a DotSet, Option<&'a DotSet>, Now),
    /// A second time, or from the own store.
    Other,
}

/// The snapshot that is taken before a merge, to find its conflicts afterwards.
pub(super) struct Merging {
    /// The affected places as they were. Only the model knows the type.
    before: Box<dyn Any>,
    /// What the sender had seen and removed. Known only in causal mode.
    sender: Option<Sender>,
    /// The time of arrival. `None` if reports must not be delayed.
    timing: Option<Timing>,
}

/// The time and manner in which a delta has arrived.
#[derive(Clone, Copy)]
struct Timing {
    /// It was pushed on a link with no repair under way, so a further write may follow at once.
    is_live: bool,
    now: Now,
}

impl<S: Model> Replica<S> {
    /// Returns the conflicts in what this shape shows, and tells of later ones as [`Event::Conflicts`]. While writers keep
    /// overruling each other at one value, that event waits for their last write. `None` ends the watch, and returns what waits.
    pub fn watch_conflicts(&mut self, shape: Option<Shape>) -> Vec<Conflict> {
        match shape {
            Some(shape) => self.watch_conflicts_with(shape, &[]),
            None => self.conflicts.take().map_or_default(|mut conflicts| conflicts.release(Steady(u64::MAX))),
        }
    }

    /// Begins to [watch](Self::watch_conflicts), and also [recalls](ConflictWatch::recall) the stored edits of earlier conflicts.
    #[doc(hidden)]
    pub fn watch_conflicts_with(&mut self, shape: Shape, stored: &[Vec<u8>]) -> Vec<Conflict> {
        let mut watch = ConflictWatch::new(shape);
        let found = self.state.find_conflicts(&mut watch, stored);
        match &mut self.conflicts {
            Some(conflicts) => conflicts.watch_mut().continue_as(watch),
            None => self.conflicts = Some(Box::new(Conflicts::new(watch))),
        }
        found
    }

    /// Makes the present watch [report all fields](ConflictWatch::report_all_fields).
    #[doc(hidden)]
    pub fn report_all_fields(&mut self) {
        if let Some(conflicts) = &mut self.conflicts {
            conflicts.watch_mut().report_all_fields();
        }
    }

    /// Returns whether it [watches](Self::watch_conflicts) for conflicts.
    #[doc(hidden)]
    #[must_use]
    pub fn watches_conflicts(&self) -> bool {
        self.conflicts.is_some()
    }

    /// Returns the edit of a conflict with the removed items that the watch [remembers](ConflictWatch::complete).
    #[doc(hidden)]
    #[must_use]
    pub fn complete_conflict(&self, edit: &[u8]) -> Vec<u8> {
        match &self.conflicts {
            Some(conflicts) => self.state.complete_conflict(conflicts.watch(), edit),
            None => edit.to_vec(),
        }
    }

    /// Returns an edit that brings back the [removed items](ConflictWatch::removed_around) around the path of a form's conflict.
    #[doc(hidden)]
    #[must_use]
    pub fn removed_around(&self, path: &[Step]) -> Option<Vec<u8>> {
        self.state.removed_around(self.conflicts.as_ref()?.watch(), path)
    }

    /// Takes the snapshot that [`after_watched_merge`](Self::after_watched_merge) needs: the places that `delta`
    /// affects, and what its sender had seen, as far as `arrival` tells. Call this just before the merge.
    pub(super) fn before_watched_merge(&self, delta: &S::Delta, arrival: Arrival<'_, S>) -> Merging {
        // What the sender had seen tells a concurrent write from one that it has overwritten knowingly. `seen` and
        // `frontier` are known only for a whole state. `has_causes` says whether the writer may have received anything
        // since its previous record.
        let sender = |seen: Option<&DotSet>, frontier: Option<&DotSet>, has_causes| {
            let retired = delta.retired().clone();
            let frontier = frontier.cloned().unwrap_or_default();
            (self.config.mode == Mode::Causal).then(|| Sender { retired, seen: seen.cloned(), frontier, has_causes })
        };

        // A hint link leads to a shared message system, and its records are not taken for live.
        let is_live = |peer: PeerId| {
            self.links.get(peer).is_some_and(|link| link.kind != LinkKind::Hint) && !self.delivery.repairs.is_open(peer)
        };
        let (sender, timing) = match arrival {
            Arrival::Record(record, from, now) => {
                (sender(None, None, !record.after.is_empty()), Some(Timing { is_live: from.is_some_and(is_live), now }))
            }
            Arrival::State(received, frontier, now) => {
                (sender(Some(received), frontier, true), Some(Timing { is_live: false, now }))
            }
            Arrival::Other => (None, None),
        };
        Merging { before: self.state.conflicts_before(delta), sender, timing }
    }

    /// Finds the conflicts that a merge has caused. Reports them, or delays those of a value that may be overruled
    /// again.
    pub(super) fn after_watched_merge(&mut self, Merging { before, sender, timing }: Merging) {
        let Some(conflicts) = &mut self.conflicts else { return };
        let found = self.state.conflicts_after(conflicts.watch_mut(), &*before, sender.as_ref());

        // Delayed reports that are due go first, so that all stay in order.
        let mut reports = match timing {
            Some(Timing { now, .. }) if !found.is_empty() => conflicts.release_before(now),
            _ => Vec::new(),
        };
        for conflict in found {
            // Only a conflict about a whole value can be delayed. `hold` returns the report that is due now, if any.
            if let Some(Timing { is_live, now }) = timing
                && self.state.is_whole_value(conflicts.watch(), &conflict)
            {
                reports.extend(conflicts.hold(conflict, is_live, now));
            } else {
                reports.push(conflict);
            }
        }
        self.report_conflicts(reports);
    }

    /// Reports the delayed conflicts whose wait has ended. The timer calls this.
    pub(super) fn release_conflicts(&mut self, now: Steady) {
        let ended = self.conflicts.as_mut().map(|conflicts| conflicts.release(now));
        self.report_conflicts(ended.unwrap_or_default());
    }

    /// Emits one event for these conflicts, unless there are none.
    fn report_conflicts(&mut self, conflicts: Vec<Conflict>) {
        if !conflicts.is_empty() {
            self.events.push_back(Event::Conflicts(conflicts));
        }
    }
}
