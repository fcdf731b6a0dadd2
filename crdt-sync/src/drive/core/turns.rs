//! Wakes each link of a relay's document once for all that an input has to tell it, so that its socket is written once.
//!
//! A *turn* is one input of the replica with all its output.
//!
//! ```text
//! socket's thread: read, merge, queue the batch ─► store's writer: flush ─► socket's thread: encode, write each socket
//! ```
//!
//! Under load, edits that follow each other closely share a batch. Presence then waits for the edit that it points into, and
//! leaves in the same write. A quiet relay holds nothing back.

#[cfg(feature = "tcp")]
mod answer;

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::link::Outgoing;
use super::load::Load;
use super::watch::Watch;
use super::{Driver, Machine};
use crate::primitives::{ScopeId, Steady};
use crate::wire::frame::{GOSSIP, PUSH};

/// So many bytes may wait on a link for the end of a turn. More are written at once, and count as its backlog.
const GATHERED_BYTES_MAX: usize = 4 << 10;
/// Gossip waits at most this long for an edit. That is enough for a gathered flush.
const GOSSIP_DELAY_MAX: Duration = Duration::from_millis(40);
/// Edits and gossip are gathered for so long after the last edit under load.
const TYPING_PAUSE: Duration = Duration::from_secs(2);
/// An edit that goes to so many links is a load by itself.
const CROWD: usize = 32;
/// The pause between two batches under load. A picture that moves 20 times a second still moves.
const BATCH_EVERY: Duration = Duration::from_millis(50);
/// So many pushes within that time are a load, too: a message for each edit would cost the clients more than the edits do.
const BUSY_PUSHES: usize = 64;

#[derive(Default)]
pub(super) struct Turns {
    /// The load of all documents, and the id of this one. `None` if links are woken for each frame.
    load: Option<(Arc<Watch<Load>>, ScopeId)>,
    /// The links to wake at the end of this turn.
    unwoken: Vec<Outgoing>,
    has_pushed: bool,
    /// The pushes to all links since the count began.
    pushes: usize,
    counts_since: Steady,
    has_gossiped: bool,
    gathers_until: Steady,
    gossip_due: Option<Steady>,
}

impl Turns {
    /// Makes the state for one document. Without the relay's `load` there are no turns.
    pub(super) fn new(load: Option<Arc<Watch<Load>>>, scope: ScopeId) -> Self {
        Self { load: load.map(|load| (load, scope)), ..Self::default() }
    }

    /// Queues a frame as [`Outgoing::push`] does, and returns how many bytes wait. With turns, it wakes the link's
    /// writer only if much waits. Otherwise the link is woken at the end of the turn, or for gossip when that is due.
    pub(super) fn push(&mut self, link: &Outgoing, frame: Vec<u8>, bytes_max: usize) -> usize {
        if self.load.is_none() {
            return link.push(frame, bytes_max);
        }

        // The second byte of a frame is its kind.
        let kind = frame.get(1).copied();
        let waits = link.push_quietly(frame, bytes_max);
        self.has_pushed |= kind == Some(PUSH);
        self.pushes += usize::from(kind == Some(PUSH));

        // No bytes wait only if the link is closed or cut, which its writer has to notice at once.
        if waits == 0 || waits > GATHERED_BYTES_MAX {
            link.wake();
        } else if kind == Some(GOSSIP) {
            self.has_gossiped = true;
        } else {
            self.unwoken.push(link.clone());
        }
        waits
    }

    /// Updates the estimate of the load after a turn with pushes. There is load if the caller says so, or if this
    /// document has pushed much lately. Returns how long the next batch has to wait, which is zero unless there was
    /// load recently.
    fn pause_after_push(&mut self, is_loaded: bool, now: Steady) -> Duration {
        if now >= self.counts_since + BATCH_EVERY {
            self.counts_since = now;
            self.pushes = 0;
        }
        if is_loaded || self.pushes >= BUSY_PUSHES {
            self.gathers_until = now + TYPING_PAUSE;
        }
        if now < self.gathers_until { BATCH_EVERY } else { Duration::ZERO }
    }
}

impl Driver {
    /// Ends a turn: wakes the links that have something to write, and sets the pace of batches by the load. Under load,
    /// gossip waits for the next push or a short delay. Returns when gossip that still waits has to leave.
    pub(super) fn end_turn(&self, machine: &mut Machine) -> Option<Steady> {
        let Machine { turns, links, replica, .. } = machine;
        let (load, scope) = turns.load.as_ref()?;
        for link in turns.unwoken.drain(..) {
            link.wake();
        }

        let now = self.now().steady;
        let has_pushed = std::mem::take(&mut turns.has_pushed);
        // Only a replica that is awake may be called here, and a sleeping one pushes nothing. `note` counts this
        // document as active, and returns whether many were active lately.
        if has_pushed {
            let is_relay_busy = load.update(|load| load.note([*scope], Instant::now()));
            replica.set_batch_every(turns.pause_after_push(is_relay_busy || links.len() >= CROWD, now));
        }

        if std::mem::take(&mut turns.has_gossiped) {
            turns.gossip_due.get_or_insert(if now < turns.gathers_until { now + GOSSIP_DELAY_MAX } else { now });
        }
        if turns.gossip_due.take_if(|due| has_pushed || *due <= now).is_some() {
            links.values().for_each(Outgoing::wake);
        }
        turns.gossip_due
    }

    /// Returns the backlog to report to the replica for a link on which `bytes` wait. The few bytes of one turn count
    /// as none, so their write need not be reported.
    pub(crate) fn backlog(&self, bytes: usize) -> usize {
        if self.takes_turns && bytes <= GATHERED_BYTES_MAX { 0 } else { bytes }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the pause after a second in which an edit went to so many links every 5 ms.
    fn pause_after_typing(turns: &mut Turns, links: usize, from_ms: u64) -> Duration {
        let mut pause = Duration::ZERO;
        for ms in (from_ms..from_ms + 1_000).step_by(5) {
            turns.pushes += links;
            pause = turns.pause_after_push(false, Steady(ms));
        }
        pause
    }

    #[test]
    fn edits_are_gathered_only_under_load_and_for_a_short_while_after_it() {
        let mut turns = Turns::default();
        assert_eq!(pause_after_typing(&mut turns, 2, 0), Duration::ZERO, "three users");
        assert_eq!(pause_after_typing(&mut turns, 20, 1_000), BATCH_EVERY, "a busy room");
        assert_eq!(pause_after_typing(&mut turns, 2, 2_000), BATCH_EVERY, "the room may be busy again soon");
        assert_eq!(pause_after_typing(&mut turns, 2, 4_000), Duration::ZERO, "it has stayed quiet");
        assert_eq!(turns.pause_after_push(true, Steady(6_000)), BATCH_EVERY, "the relay is busy with other documents");
    }
}
