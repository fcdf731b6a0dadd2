//! Lets a replica that catches up run one repair at a time, so that it gets the state once.
//!
//! Its other repairs wait, also those that peers open. Of two replicas the one with the higher id opens the first repair, so waiting
//! leads to ever lower ids and ends. A repair that is silent for a while loses its turn, which ends any other wait.

use core::time::Duration;

use crate::primitives::few::Few;
use crate::primitives::{PeerId, Steady};
use crate::wire::{Hello, RepairId};

/// A repair loses its turn after this long without progress.
const PATIENCE: Duration = Duration::from_secs(3);

/// The queue of repairs of a replica that catches up.
#[derive(Default)]
pub(crate) struct Loading {
    /// The replica has caught up, so repairs no longer take turns.
    is_over: bool,
    turn: Option<Turn>,
    /// The links that wait for a repair, each with the peer's Hello if that has opened it.
    waiting: Few<PeerId, Option<Held>>,
}

struct Turn {
    link: PeerId,
    /// When it passes on, unless the repair is heard of again.
    ends: Steady,
}

/// A peer's `Hello` that is buffered until its turn, with the length of its frame.
pub(crate) struct Held {
    pub(crate) hello: Hello,
    pub(crate) frame_bytes: usize,
}

impl Loading {
    /// Returns when the next queued repair may begin: at the end of the present turn, or at once if there is none.
    pub(super) fn due(&self) -> Option<Steady> {
        (self.waiting.len() > 0).then(|| self.turn.as_ref().map_or(Steady(0), |turn| turn.ends))
    }

    pub(crate) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Sets whether the replica has caught up. That takes effect only if the queue is empty, so queued repairs still
    /// take turns.
    pub(crate) fn set_over(&mut self, is_over: bool) {
        self.is_over = is_over && self.waiting.len() == 0;
        if self.is_over {
            self.turn = None;
        }
    }

    /// Returns the link that has the turn, unless that has expired.
    pub(crate) fn source(&self, now: Steady) -> Option<PeerId> {
        self.turn.as_ref().filter(|turn| now < turn.ends).map(|turn| turn.link)
    }

    /// Gives the turn to this link if nobody has it. Returns whether the link has it now.
    pub(crate) fn take_turn(&mut self, link: PeerId, now: Steady) -> bool {
        let is_free = self.source(now).is_none_or(|source| source == link);
        if is_free && self.source(now).is_none() {
            self.turn = Some(Turn { link, ends: now + PATIENCE });
        }
        is_free
    }

    /// Extends the turn if this link has it.
    pub(crate) fn note_progress(&mut self, link: PeerId, now: Steady) {
        if let Some(turn) = self.turn.as_mut().filter(|turn| turn.link == link) {
            turn.ends = now + PATIENCE;
        }
    }

    /// Ends the turn if its repair is over. `is_open` says whether a link has a repair under way.
    pub(crate) fn review_turn(&mut self, is_open: impl Fn(PeerId) -> bool) {
        self.turn.take_if(|turn| !is_open(turn.link));
    }

    /// Queues a repair that this side wants to open. A buffered `Hello` of that link stays.
    pub(crate) fn wait(&mut self, link: PeerId) {
        self.waiting.get_or_insert_with(link, || None);
    }

    /// Queues a repair that the peer has opened, and buffers its `Hello`.
    pub(crate) fn hold(&mut self, link: PeerId, held: Held) {
        self.waiting.insert(link, Some(held));
    }

    /// Drops the buffered `Hello` of a repair that the peer has cancelled. Its next periodic one takes the place.
    pub(crate) fn drop_hello(&mut self, link: PeerId, repair: RepairId) {
        if matches!(self.waiting.get(&link), Some(Some(held)) if held.hello.repair == repair) {
            self.waiting.remove(&link);
        }
    }

    /// Dequeues the next link with its buffered `Hello`, if the turn is free. Peers that wait for an answer go first.
    pub(crate) fn next(&mut self, now: Steady) -> Option<(PeerId, Option<Held>)> {
        if self.source(now).is_some() {
            return None;
        }
        let link = *self.waiting.iter().min_by_key(|(_, held)| held.is_none())?.0;
        Some((link, self.waiting.remove(&link)?))
    }

    /// Removes a link that is down from the queue, and frees its turn.
    pub(super) fn forget(&mut self, link: PeerId) {
        self.waiting.remove(&link);
        self.turn.take_if(|turn| turn.link == link);
    }
}
