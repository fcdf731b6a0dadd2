//! Tracks who is present, as one node knows it. Time comes in as an argument.
//!
//! A *run* is one opening of a presence, with a random name. Each run repeats its state in *beats*, three times within
//! the timeout, and answers a newcomer early. Whoever is silent for the timeout is forgotten.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use crdt_core::codec::Canonical as _;
use crdt_core::{ReplicaId, Value};

use super::note::{self, Note};
use crate::primitives::{PeerId, Steady};

const OTHERS_MAX: usize = 1_024;
/// The most bytes that the states of all others take together.
const STATES_BYTES_MAX: usize = 16 << 20;
/// A relay drops what costs more than 16 KiB a second, after a burst of 64 KiB. News stays below both, which leaves room
/// for repetitions, answers, and messages that the network has bunched.
const COST_PER_SECOND: u64 = 14 << 10;
const BURST_MS: u64 = 1_000;
/// The shortest time between two repetitions. Newcomers within it get one answer together.
const PAUSE: Duration = Duration::from_millis(20);

pub(super) struct Room {
    run: String,
    /// The number of the next message. It is odd: a relay uses the even ones to report that this run has left.
    number: u64,
    state: Option<Value>,
    /// The next beat speaks even without a state: to leave, or to make others answer.
    has_news: bool,
    timeout: Duration,
    others: BTreeMap<String, Other>,
    /// When the state is repeated next. Answers do not move this, because a relay passes them only to newcomers.
    repeat_at: Steady,
    /// When the rate will have paid for the news sent so far.
    paid_at: Steady,
    /// When the next beat is.
    pub(super) due: Steady,
    /// The link to a relay at which nobody listens, and which therefore gets no repetitions.
    pub(super) paused: Option<PeerId>,
    /// How often the list of others has changed.
    pub(super) changes: u64,
}

/// Somebody who has left is kept for a while, so that a late message can't bring them back.
struct Other {
    number: u64,
    /// The state is kept encoded, which bounds its memory.
    shown: Option<(ReplicaId, Vec<u8>)>,
    until: Steady,
    /// Hidden because a link has ended.
    is_lost: bool,
}

impl Room {
    /// Creates an empty room for the run with this random name. Its first beat is due at once, and makes the others
    /// answer.
    pub(super) fn new(run: u64, timeout: Duration) -> Self {
        let run = format!("{run:016x}");
        let others = BTreeMap::new();
        Self {
            run,
            number: 1,
            state: None,
            has_news: true,
            timeout,
            others,
            repeat_at: Steady(0),
            paid_at: Steady(0),
            due: Steady(0),
            paused: None,
            changes: 0,
        }
    }

    pub(super) fn others(&self) -> Vec<(ReplicaId, Value)> {
        let shown = self.others.values().filter_map(|other| other.shown.as_ref());
        let mut all: Vec<_> =
            shown.filter_map(|(replica, state)| Some((*replica, Value::decode(state).ok()?))).collect();
        all.sort_by_key(|(replica, _)| *replica);
        all
    }

    /// Sets the state of this run, or withdraws it with `None`, and makes a beat due as soon as the rate allows.
    pub(super) fn show(&mut self, state: Option<Value>) {
        self.state = state;
        self.has_news = true;
        self.due = self.due.min(Steady(self.paid_at.0.saturating_sub(BURST_MS)));
    }

    /// Withdraws the state with a beat that is due at once, as there will be no later one.
    pub(super) fn leave(&mut self) {
        self.show(None);
        self.due = Steady(0);
    }

    /// Runs a beat if one is due: forgets those who have been silent for too long, and returns the message for all
    /// links. There is none if this run has neither a state nor news.
    pub(super) fn beat(&mut self, me: ReplicaId, now: Steady) -> Option<Vec<u8>> {
        if now < self.due {
            return None;
        }

        // A beat that comes early without news only answers a newcomer.
        let has_news = std::mem::take(&mut self.has_news);
        let is_answer = !has_news && now < self.repeat_at;
        if !is_answer {
            self.repeat_at = now + PAUSE.max(self.timeout / 3);
        }

        self.due = self.repeat_at;

        // News ends a relay's pause, and so goes to all links.
        if has_news {
            self.paused = None;
        }

        let before = self.others.len();
        self.others.retain(|_, other| now <= other.until);
        self.changes += u64::from(self.others.len() < before);
        if !has_news && self.state.is_none() {
            return None;
        }

        let message = Note::encode(&self.run, self.number, me, self.state.clone(), is_answer);
        self.number += 2;
        if has_news {
            let price_ms = (1_000 * note::cost(message.len())).div_ceil(COST_PER_SECOND);
            self.paid_at = self.paid_at.max(now) + Duration::from_millis(price_ms);
        }
        Some(message)
    }

    /// Checks whether a message is a relay's word that nobody there listens to this run. If so, it pauses the
    /// repetitions on that link, and returns true.
    pub(super) fn hear_pause(&mut self, from: PeerId, bytes: &[u8]) -> bool {
        let is_pause = bytes == Note::pause(&self.run);
        if is_pause {
            self.paused = Some(from);
        }
        is_pause
    }

    /// Applies a message of another run, unless a newer one is known or the room is full. A newcomer brings the next
    /// beat forward. Returns whether the message is new, so that the other links should get it.
    pub(super) fn hear(&mut self, bytes: &[u8], now: Steady) -> bool {
        let Some(note) = Note::decode(bytes) else { return false };
        if note.run == self.run {
            // Only a relay uses even numbers. It has reported that this run has left, or it ends a pause. Either way,
            // this run has to speak up again.
            if note.number.is_multiple_of(2) {
                self.announce(now);
            }
            return false;
        }

        let known = self.others.get(&note.run);
        match known {
            Some(known) if known.number >= note.number => return false,
            None if self.others.len() >= OTHERS_MAX => return false,
            // This is a newcomer. Answer it soon, and end any pause, as somebody listens now.
            None => (self.due, self.paused) = (self.due.min(now + PAUSE), None),
            Some(_) => {}
        }

        let shown = note.state.map(|state| (note.replica, state.encode()));
        let before = known.and_then(|known| known.shown.as_ref());

        // Only a state that grows can exceed the bound, so a moving pointer seldom pays for this sum.
        let size = |shown: Option<&(ReplicaId, Vec<u8>)>| shown.map_or(0, |(_, state)| state.len());
        let growth = size(shown.as_ref()).saturating_sub(size(before));
        let sizes = self.others.values().map(|other| size(other.shown.as_ref()));
        if growth > 0 && sizes.sum::<usize>() + growth > STATES_BYTES_MAX {
            return false;
        }

        self.changes += u64::from(before != shown.as_ref());
        let until = now + self.timeout.max(note.silent);
        self.others.insert(note.run, Other { number: note.number, shown, until, is_lost: false });
        true
    }

    /// Handles a new link, and announces this run on it. It forgets the runs that `lose` has hidden: a
    /// relay sends their last messages again, and those would otherwise be dropped as old.
    pub(super) fn link_up(&mut self, now: Steady) {
        self.others.retain(|_, other| !other.is_lost);
        self.announce(now);
    }

    /// Schedules a beat soon that is sent even without a state, so that the others notice this run and answer.
    fn announce(&mut self, now: Steady) {
        self.has_news = true;
        self.due = self.due.min(now + PAUSE);
    }

    /// Hides the runs of the replicas that `is_lost` names, after a link has ended. One that is still linked in another
    /// way comes back with its next message.
    pub(super) fn lose(&mut self, is_lost: impl Fn(ReplicaId) -> bool) {
        for other in self.others.values_mut() {
            if other.shown.take_if(|(replica, _)| is_lost(*replica)).is_some() {
                other.is_lost = true;
                self.changes += 1;
            }
        }
    }
}
