//! Who is present, as one node knows it. Time comes in as an argument.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use crdt_core::{Canonical as _, ReplicaId, Value};

use super::note::Note;
use crate::terms::Steady;

const OTHERS_MAX: usize = 1_024;
/// The shortest time between two repetitions. Newcomers within it get one answer together.
const PAUSE: Duration = Duration::from_millis(20);

pub(super) struct Room {
    run: String,
    number: u64,
    state: Option<Value>,
    /// The next beat speaks even without a state: to leave, or to make others answer.
    has_news: bool,
    timeout: Duration,
    others: BTreeMap<String, Other>,
    /// When the next beat is.
    pub(super) due: Steady,
    /// How often the list of others has changed.
    pub(super) changes: u64,
}

/// Somebody who has left is kept for a while, so that a late message can't bring them back.
struct Other {
    number: u64,
    /// The state is kept encoded, which bounds its memory.
    shown: Option<(ReplicaId, Vec<u8>)>,
    until: Steady,
}

impl Room {
    pub(super) fn new(run: u64, timeout: Duration) -> Self {
        let (run, others) = (format!("{run:016x}"), BTreeMap::new());
        Self { run, number: 0, state: None, has_news: true, timeout, others, due: Steady(0), changes: 0 }
    }

    pub(super) fn others(&self) -> Vec<(ReplicaId, Value)> {
        let shown = self.others.values().filter_map(|other| other.shown.as_ref());
        let mut all: Vec<_> =
            shown.filter_map(|(replica, state)| Some((*replica, Value::decode(state).ok()?))).collect();
        all.sort_by_key(|(replica, _)| *replica);
        all
    }

    pub(super) fn show(&mut self, state: Option<Value>) {
        (self.state, self.has_news, self.due) = (state, true, Steady(0));
    }

    /// If a beat is due, forgets the silent ones and returns what to tell all links.
    pub(super) fn beat(&mut self, me: ReplicaId, now: Steady) -> Option<Vec<u8>> {
        if now < self.due {
            return None;
        }
        self.due = now + PAUSE.max(self.timeout / 3);
        let before = self.others.len();
        self.others.retain(|_, other| now <= other.until);
        self.changes += u64::from(self.others.len() < before);
        (std::mem::take(&mut self.has_news) || self.state.is_some()).then(|| {
            self.number += 1;
            Note::encode(&self.run, self.number, me, self.state.clone())
        })
    }

    /// Takes in a message. Returns whether it is new, so that the other links should get it.
    pub(super) fn hear(&mut self, bytes: &[u8], now: Steady) -> bool {
        let Some(note) = Note::decode(bytes).filter(|note| note.run != self.run) else { return false };
        let known = self.others.get(&note.run);
        match known {
            Some(known) if known.number >= note.number => return false,
            None if self.others.len() >= OTHERS_MAX => return false,
            None => self.due = self.due.min(now + PAUSE),
            Some(_) => {}
        }
        let shown = note.state.map(|state| (note.replica, state.encode()));
        self.changes += u64::from(known.and_then(|known| known.shown.as_ref()) != shown.as_ref());
        self.others.insert(note.run, Other { number: note.number, shown, until: now + self.timeout.max(note.silent) });
        true
    }

    pub(super) fn link_up(&mut self, now: Steady) {
        (self.has_news, self.due) = (true, self.due.min(now + PAUSE));
    }

    /// Hides the replicas that were lost. One that is still linked in another way comes back with its next message.
    pub(super) fn lose(&mut self, is_lost: impl Fn(ReplicaId) -> bool) {
        for other in self.others.values_mut() {
            self.changes += u64::from(other.shown.take_if(|(replica, _)| is_lost(*replica)).is_some());
        }
    }
}
