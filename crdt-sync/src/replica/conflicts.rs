//! Delays the reports of conflicts while writers keep overruling each other at one value, in a [`Stream`].
//!
//! While two people drag one shape, each frame overrules a write. Its writer replaces it in the next frame, so only the last one
//! needs a report.

use core::time::Duration;

use crdt_core::changes::Path;
use crdt_core::clocks::Dot;
use crdt_core::conflicts::{Conflict, ConflictWatch};

use crate::primitives::{Now, Steady, Wall};

/// So long the first report from a live link waits for a second write: a few frames.
const START: Duration = Duration::from_millis(60);
/// A stream has ended after so long without a conflict.
const QUIET: Duration = Duration::from_millis(250);
/// A call that merges bytes reports before it returns, except after so many conflicts of one stream.
const PROMPT_REPORTS: u32 = 2;

/// The application's watch for conflicts, with the reports that are delayed.
pub(super) struct Conflicts {
    watch: ConflictWatch,
    /// By path.
    streams: Vec<Stream>,
    due: Option<Steady>,
}

/// The recent conflicts of one value.
struct Stream {
    path: Path,
    /// The last lost write of each writer that has not written again, with its report if that still waits.
    losses: Vec<(Dot, Option<Conflict>)>,
    /// How often a writer has replaced a lost write.
    rounds: u32,
    ends_at: Steady,
    /// When its last conflict has arrived.
    last_at: Wall,
}

impl Conflicts {
    pub(super) fn new(watch: ConflictWatch) -> Self {
        Self { watch, streams: Vec::new(), due: None }
    }

    pub(super) fn watch(&self) -> &ConflictWatch {
        &self.watch
    }

    pub(super) fn watch_mut(&mut self) -> &mut ConflictWatch {
        &mut self.watch
    }

    /// Returns when [`release`](Self::release) has to be called next, if a report waits.
    pub(super) fn due(&self) -> Option<Steady> {
        self.due
    }

    /// Adds the conflict of a whole value to its stream. Returns it if it is to be reported now, and keeps it
    /// otherwise. `is_live` says that it came by a push, so that a further write may follow at once.
    pub(super) fn hold(&mut self, conflict: Conflict, is_live: bool, now: Now) -> Option<Conflict> {
        let index = self.streams.partition_point(|stream| stream.path < conflict.path);
        if self.streams.get(index).is_none_or(|stream| stream.path != conflict.path) {
            let path = conflict.path.clone();
            let stream = Stream { path, losses: Vec::new(), rounds: 0, ends_at: now.steady, last_at: now.wall };
            self.streams.insert(index, stream);
        }

        let stream = &mut self.streams[index];

        // A writer that has written again has replaced its lost write, which then needs no report.
        let replaces = |new: Dot, old: Dot| new.replica() == old.replica() && new.counter() > old.counter();
        let losses_before = stream.losses.len();
        stream.losses.retain(|(old, delayed)| {
            // A conflict about a move and one about a value may have the same path. Neither replaces the other's
            // report. Otherwise a loss goes if its writer has made the new loser or the new winner.
            let is_move = |conflict: &Conflict| conflict.kind != crdt_core::conflicts::ConflictKind::Overruled;
            delayed.as_ref().is_some_and(|delayed| is_move(delayed) != is_move(&conflict))
                || !replaces(conflict.dot, *old) && !conflict.winner.is_some_and(|winner| replaces(winner, *old))
        });

        // A replaced loss shows that the writers keep overruling each other. Until one is seen, a live report waits
        // only briefly.
        stream.rounds += u32::from(stream.losses.len() < losses_before);
        stream.ends_at = now.steady + if is_live && stream.rounds == 0 { START } else { QUIET };
        stream.last_at = now.wall;
        let dot = conflict.dot;

        // A conflict that did not come by a push is reported at once, unless its stream has gone on for some rounds.
        let waits = is_live || stream.rounds >= PROMPT_REPORTS;
        let (delayed, report) = if waits { (Some(conflict), None) } else { (None, Some(conflict)) };
        stream.losses.push((dot, delayed));
        if waits {
            self.due = Some(self.due.map_or(stream.ends_at, |due| due.min(stream.ends_at)));
        }
        report
    }

    /// Like [`release`](Self::release), before new conflicts join their streams. A pause that only the wall clock has
    /// measured ends a stream, too, as the steady one stands still while a device sleeps.
    pub(super) fn release_before(&mut self, now: Now) -> Vec<Conflict> {
        let mut ended = Vec::new();
        for stream in &mut self.streams {
            if Duration::from_millis(now.wall.0.saturating_sub(stream.last_at.0)) >= 2 * QUIET {
                ended.extend(stream.losses.drain(..).filter_map(|(_, held)| held));
                stream.rounds = 0;
            }
        }
        ended.append(&mut self.release(now.steady));
        ended
    }

    /// Returns the delayed reports of the streams that have ended, and sets the timer for the others.
    pub(super) fn release(&mut self, now: Steady) -> Vec<Conflict> {
        let mut ended = Vec::new();
        let mut due = None::<Steady>;
        self.streams.retain_mut(|stream| {
            let is_waiting = stream.losses.iter().any(|(_, held)| held.is_some());
            if stream.ends_at > now {
                if is_waiting {
                    due = Some(due.map_or(stream.ends_at, |due| due.min(stream.ends_at)));
                }
                return true;
            }
            for (_, held) in &mut stream.losses {
                ended.extend(held.take());
            }

            // Keep a stream without a second write a little longer: with slow frames, it goes on after its first
            // report.
            stream.rounds == 0 && stream.ends_at + QUIET > now
        });

        self.due = due;
        ended
    }
}
