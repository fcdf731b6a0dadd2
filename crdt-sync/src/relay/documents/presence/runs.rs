//! The last message of each run of presence, within a bound for each link.
//!
//! Of a departed run, whose link has ended, only the number is kept for a while.
//!
//! The relay says in a run's name that its client has left. Clients that use only odd numbers leave the even ones free
//! for that farewell.

use std::collections::BTreeMap;
use std::time::Duration;

use crdt_core::ReplicaId;

use crate::drive::node::presence::note::{self, Note};
use crate::primitives::{PeerId, Steady};

/// The most that the runs of one link may weigh: the largest state, and others beside it. The link of a peer carries
/// those of all its clients.
pub(super) const LINK_BYTES_MAX: usize = note::BYTES_MAX + (64 << 10);
/// The weight of a run beside its message: its name, and its place in the table.
const RUN_BYTES: usize = 192;
/// The most runs that are kept without a link, so that a late message cannot bring them back.
pub(super) const DEPARTED_MAX: usize = 256;
/// The default timeout of clients. Others may have given up a run that was silent for longer.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The longest silence that a run may ask for.
pub(super) const RETENTION: Duration = Duration::from_secs(150);

/// One opening of a client's presence. Its messages have rising numbers, from 1 on.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) number: u64,
    pub(super) replica: ReplicaId,
    /// The last message, if it shows a state.
    pub(super) message: Option<Box<[u8]>>,
    /// A hash of the parts of the message that a repetition leaves as they are.
    pub(super) content: u64,
    /// Whether the relay may send a message of this run with the next number.
    pub(super) skips_even_numbers: bool,
    /// The link that is charged for it, until that ends.
    pub(super) link: Option<PeerId>,
    /// Whether the client is the other end of that link, and not behind another tab or relay.
    pub(super) is_direct: bool,
    /// Whether the relay has told the client to stop its beats, because it is alone.
    pub(super) is_paused: bool,
    /// When its last message has arrived.
    pub(super) heard: Steady,
    /// How long the client has said that it may stay silent.
    pub(super) silent: Duration,
    /// The epoch of its last message, which all links got that were waiting for answers then.
    pub(super) answered_epoch: u64,
}

impl Run {
    /// Returns true if the run was heard so recently that other clients would still show it.
    pub(super) fn is_fresh(&self, now: Steady) -> bool {
        now - self.heard <= TIMEOUT.max(self.silent)
    }

    /// Returns when the run is forgotten. The state of a direct run has no expiry, as it goes with its link.
    fn expiry(&self) -> Option<Steady> {
        (!self.is_direct || self.message.is_none()).then(|| self.heard + RETENTION)
    }

    /// Returns the bytes that the run counts against [`LINK_BYTES_MAX`].
    fn weight(&self) -> usize {
        RUN_BYTES + self.message.as_ref().map_or(0, |message| message.len())
    }

    /// Encodes a message in the run's name, with the next number and no state, which says that the client has left. A
    /// client that hears this about itself sends its state again.
    fn farewell(&self, name: &str) -> Vec<u8> {
        Note::encode(name, self.number.saturating_add(1), self.replica, None, false)
    }
}

/// The runs of one document.
#[derive(Default)]
pub(super) struct Runs {
    by_name: BTreeMap<String, Run>,
    /// The total weight of the runs of each link.
    weights: BTreeMap<PeerId, usize>,
}

impl Runs {
    pub(super) fn get(&self, name: &str) -> Option<&Run> {
        self.by_name.get(name)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Run> {
        self.by_name.values()
    }

    /// Replaces a run. Returns false if its link has no room for it, and then the former entry is gone, too.
    pub(super) fn insert(&mut self, name: &str, run: Run) -> bool {
        if let Some(former) = self.by_name.remove(name) {
            release(&mut self.weights, &former);
        }
        let Some(link) = run.link else { return false };
        let weight = self.weights.entry(link).or_default();
        debug_assert!(*weight <= LINK_BYTES_MAX, "a link is charged only for runs that fit");
        let fits = *weight + run.weight() <= LINK_BYTES_MAX;
        if fits {
            *weight += run.weight();
            self.by_name.insert(name.to_owned(), run);
        }
        fits
    }

    /// Notes that the run was told to stop its beats, so that [`end_pauses`](Self::end_pauses) resumes it.
    pub(super) fn pause(&mut self, name: &str) {
        if let Some(run) = self.by_name.get_mut(name) {
            run.is_paused = true;
        }
    }

    /// Unpauses all runs, and returns for each its link and a farewell, which makes its client beat again. Their
    /// silence was asked for, so they count as heard `now`.
    pub(super) fn end_pauses(&mut self, now: Steady) -> Vec<(PeerId, Vec<u8>)> {
        let mut messages = Vec::new();
        for (name, run) in self.by_name.iter_mut().filter(|(_, run)| run.is_paused) {
            run.is_paused = false;
            run.heard = now;
            messages.extend(run.link.map(|link| (link, run.farewell(name))));
        }
        messages
    }

    /// Drops the states of a link that has ended, and returns the messages that tell the others.
    pub(super) fn end_link(&mut self, link: PeerId) -> Vec<Vec<u8>> {
        let mut farewells = Vec::new();
        if self.weights.remove(&link).is_none() {
            return farewells;
        }

        // The runs of the link stay as departed ones, as far as there is room.
        let mut departed = self.all().filter(|run| run.link.is_none()).count();
        self.by_name.retain(|name, run| {
            if run.link != Some(link) {
                return true;
            }

            // Only a client that skips even numbers gets a farewell. Any other would use the farewell's number when it
            // returns, and be ignored. It times out instead.
            if run.message.take().is_some() && run.is_direct && run.skips_even_numbers {
                farewells.push(run.farewell(name));
                run.number = run.number.saturating_add(1);
            }
            run.link = None;
            run.is_direct = false;
            run.is_paused = false;
            departed += 1;
            departed <= DEPARTED_MAX
        });
        farewells
    }

    /// Returns the earliest time at which a run expires, if any does.
    pub(super) fn next_expiry(&self) -> Option<Steady> {
        self.all().filter_map(Run::expiry).min()
    }

    /// Forgets the runs whose expiry has passed.
    pub(super) fn expire(&mut self, now: Steady) {
        self.by_name.retain(|_, run| {
            let stays = run.expiry().is_none_or(|at| now < at);
            if !stays {
                release(&mut self.weights, run);
            }
            stays
        });
    }
}

/// Subtracts a removed run from the weight of its link.
fn release(weights: &mut BTreeMap<PeerId, usize>, run: &Run) {
    if let Some(weight) = run.link.and_then(|link| weights.get_mut(&link)) {
        *weight -= run.weight();
    }
}
