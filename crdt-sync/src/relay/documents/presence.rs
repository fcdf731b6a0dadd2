//! Keeps and routes the presence of one document. `PROTOCOL.md` has the rules, under "Presence at a relay".
//!
//! Clients answer each newcomer, because they cannot know what lies between them. The relay passes such an answer only to
//! links that it could not serve from its own table. So the cost of a newcomer grows with the room, not with its square.
//!
//! - A *beat* repeats the state of a `Run` periodically, and an *answer* repeats it for a newcomer.
//! - A *snapshot* is the last message of each run, which the relay sends to a newcomer from its table.
//! - A link *waits for answers* if no complete snapshot can reach a newcomer on it.
//!
//! The *epoch* rises whenever a link begins to wait for answers. Each run remembers the epoch of its last message, so a
//! waiting link gets one answer of each run.

mod runs;
#[cfg(test)]
mod tests;

use std::collections::hash_map::RandomState;
use std::collections::{BTreeMap, HashSet, VecDeque};
use std::hash::BuildHasher as _;
use std::time::Duration;

use crdt_core::ReplicaId;

use self::runs::{RETENTION, Run, Runs};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::observer::{Addressed, Observer};
use crate::drive::node::presence::note::{self, BYTES_MAX, Note};
use crate::primitives::{PeerId, Steady};
use crate::relay::base::token_bucket::{Rate, TokenBucket};

/// The [cost](note::cost) that one link may cause in the long run: a pointer that moves is some hundred bytes, twenty times a second.
const BYTES_PER_SECOND: u64 = 16 << 10;
/// What it may say at once after a silence: a page that opens speaks for its neighbours, too.
const BURST_BYTES: u64 = 64 << 10;
const RATE: Rate = Rate { amount: BYTES_PER_SECOND, per: Duration::from_secs(1), burst: BURST_BYTES };
/// The most hashes of messages that were forwarded without being kept. Tabs and peers send the same on several links.
const REMEMBERED_MAX: usize = 1_024;
/// The longest name of a run that is kept. Clients draw 16 bytes.
const RUN_BYTES_MAX: usize = 64;
/// The most that a newcomer is sent at once.
const SNAPSHOT_BYTES_MAX: usize = 256 << 10;

/// The presence of one document.
#[derive(Default)]
pub(crate) struct Presence {
    links: BTreeMap<PeerId, Link>,
    runs: Runs,
    /// Counts the times that a link has begun to wait for answers.
    epoch: u64,
    /// Messages for single links, until the driver takes them.
    outbox: Vec<Addressed>,
    /// The run whose beat has just come on the only link.
    lone_beat: Option<(PeerId, String)>,
    /// When expired runs and remembered hashes are dropped next.
    sweep_at: Option<Steady>,
    /// The hashes of messages that were forwarded without being kept. `oldest` has them in order of arrival.
    known: HashSet<u64>,
    oldest: VecDeque<u64>,
    /// A random hasher for each document, so that nobody can make up messages that are taken for others.
    hashes: RandomState,
}

#[derive(Default)]
struct Link {
    /// The replica at the other end.
    end: Option<ReplicaId>,
    allowance: TokenBucket,
    /// The epoch in which it last began to wait for answers.
    waits_since: u64,
}

impl Presence {
    /// Processes a presence message, and returns true if it is to be forwarded to all other links. Oversized messages,
    /// duplicates, and messages above the link's rate limit are not. A duplicate does not count against that limit.
    fn receive(&mut self, from: PeerId, bytes: &[u8], now: Steady) -> bool {
        self.lone_beat = None;
        let hash = self.hashes.hash_one(bytes);
        if bytes.len() > BYTES_MAX || self.known.contains(&hash) {
            return false;
        }

        // Whatever is kept of this message has to expire, so a sweep must be planned.
        self.sweep_at.get_or_insert(now + RETENTION);
        match Note::decode(bytes).filter(|note| note.run.len() <= RUN_BYTES_MAX) {
            Some(note) if self.runs.get(&note.run).is_some_and(|run| run.number >= note.number) => {
                self.hear_duplicate(from, &note, bytes, now);
                false
            }
            Some(note) => self.hear_newer(from, &note, bytes, now),
            None => {
                // A message in an unknown format is not kept, but forwarded once.
                let is_affordable = self.spend_allowance(from, bytes, now);
                if is_affordable {
                    self.remember_forwarded(hash);
                }
                is_affordable
            }
        }
    }

    /// Handles a message whose number is known already. If it comes on the run's own link, a neighbouring tab was
    /// faster in delivering it: the run becomes direct, and gets its snapshot if this is its first message.
    fn hear_duplicate(&mut self, from: PeerId, note: &Note, bytes: &[u8], now: Steady) {
        let Some(run) = self.runs.get(&note.run).filter(|run| !run.is_direct && self.is_direct(from, note)) else {
            return;
        };
        let run = Run { link: Some(from), is_direct: true, ..run.clone() };
        self.runs.insert(&note.run, run);
        if note.number == 1 && self.spend_allowance(from, bytes, now) {
            self.send_snapshot(from, now);
        }
    }

    /// Stores a message that is the newest of its run, and serves the run's link if it has a newcomer.
    ///
    /// Returns true if all other links are to get the message. An answer that only repeats the kept state goes to the
    /// waiting links instead.
    fn hear_newer(&mut self, from: PeerId, note: &Note, bytes: &[u8], now: Steady) -> bool {
        let known = self.runs.get(&note.run);
        let is_direct = self.is_direct(from, note);
        let content = self.hashes.hash_one((note.replica, &note.state, note.silent));
        let is_repeated = known.is_some_and(|run| run.message.is_some() && run.content == content);

        // A message that is marked as an answer but brings a new state is for all links, so it does not count as one.
        let is_answer = is_repeated && note.is_answer == Some(true);
        let is_newcomer = known.is_none_or(|run| run.message.is_none() || !run.is_fresh(now));
        let answered_epoch = known.map_or(0, |run| run.answered_epoch);

        // This is the link to the run's own client, if the run has been heard there before.
        let own_link = known.filter(|run| run.is_direct).and_then(|run| run.link);

        // A direct run stays with its own link, even if this message has come another way.
        let run = Run {
            number: note.number,
            replica: note.replica,
            message: note.state.is_some().then(|| bytes.into()),
            content,
            // A client that sends the mark for answers at all leaves the even numbers to the relay.
            skips_even_numbers: note.is_answer.is_some(),
            link: Some(if is_direct { from } else { own_link.unwrap_or(from) }),
            is_direct: is_direct || own_link.is_some(),
            is_paused: known.is_some_and(|run| run.is_paused),
            heard: now,
            silent: note.silent,
            answered_epoch: self.epoch,
        };

        // A newcomer answers each run that it hears of, which in a full room would use up its rate limit. So an answer
        // that goes to no link is free.
        let waiting = if is_answer { self.waiting_links(answered_epoch, from) } else { Vec::new() };
        if (!is_answer || !waiting.is_empty()) && !self.spend_allowance(from, bytes, now) {
            return false;
        }
        self.outbox.extend(waiting.into_iter().map(|to| droppable(to, bytes.to_vec())));

        // A run that does not fit the table is only remembered by its hash, so that it is forwarded once.
        if !self.runs.insert(&note.run, run) {
            self.remember_forwarded(self.hashes.hash_one(bytes));
        } else if is_direct && is_repeated && note.is_answer == Some(false) && self.links.len() == 1 {
            // This is a beat that no other link hears. `heard_alone` may pause the client for it.
            self.lone_beat = Some((from, note.run.clone()));
        }

        // A run with a higher number was open when its link opened, and got the snapshot then.
        if is_direct && note.number == 1 {
            self.send_snapshot(from, now);
        } else if !is_direct && is_newcomer {
            // A snapshot would not get through: the tab or relay in between drops messages that it has heard before.
            self.wait_for_answers(from);
        }
        !is_answer
    }

    /// Returns true if the author of the message is the replica at the other end of the link `from`.
    fn is_direct(&self, from: PeerId, note: &Note) -> bool {
        self.links.get(&from).is_some_and(|link| link.end == Some(note.replica))
    }

    /// Counts a message against the rate limit of its link. Returns false if the link has used up its allowance.
    fn spend_allowance(&mut self, from: PeerId, bytes: &[u8], now: Steady) -> bool {
        let now_us = now.0.saturating_mul(1_000);
        self.links.entry(from).or_default().allowance.spend(note::cost(bytes.len()), RATE, now_us)
    }

    /// Records the hash of a message that was forwarded but not kept, so that its copies are dropped. Evicts the oldest
    /// hash when the set is full.
    fn remember_forwarded(&mut self, hash: u64) {
        if self.oldest.len() == REMEMBERED_MAX
            && let Some(oldest) = self.oldest.pop_front()
        {
            self.known.remove(&oldest);
        }
        self.known.insert(hash);
        self.oldest.push_back(hash);
    }

    /// Marks a link as waiting for answers. It begins a new epoch, so that the next answer of each run is passed to
    /// this link.
    fn wait_for_answers(&mut self, link: PeerId) {
        self.epoch += 1;
        self.links.entry(link).or_default().waits_since = self.epoch;
    }

    /// Lists the links that have begun to wait for answers after an epoch. A run whose last message came in the epoch
    /// `after` still owes them its answer.
    fn waiting_links(&self, after: u64, except: PeerId) -> Vec<PeerId> {
        if after == self.epoch {
            return Vec::new();
        }
        let waiting = self.links.iter().filter(|(to, link)| link.waits_since > after && **to != except);
        waiting.map(|(to, _)| *to).collect()
    }

    /// Sends a link the states of the other links. If one is left out, the link waits for answers. A state is left out
    /// if it is stale, or does not fit `SNAPSHOT_BYTES_MAX`.
    fn send_snapshot(&mut self, to: PeerId, now: Steady) {
        let recipient = self.links.get(&to).and_then(|link| link.end);
        let mut room = SNAPSHOT_BYTES_MAX;
        let mut is_complete = true;
        for run in self.runs.all().filter(|run| run.link != Some(to) && Some(run.replica) != recipient) {
            let Some(message) = &run.message else { continue };
            if run.is_fresh(now) && message.len() <= room {
                room -= message.len();
                self.outbox.push(droppable(to, message.to_vec()));
            } else {
                is_complete = false;
            }
        }

        if !is_complete {
            self.wait_for_answers(to);
        }
    }

    /// Tells all paused clients to beat again, as they are no longer alone. These messages must not be dropped.
    fn end_pauses(&mut self, now: Steady) {
        let messages = self.runs.end_pauses(now).into_iter();
        self.outbox.extend(messages.map(|(to, bytes)| Addressed { to, bytes, is_essential: true }));
    }
}

/// Addresses a message that may be dropped if the link is slow.
fn droppable(to: PeerId, bytes: Vec<u8>) -> Addressed {
    Addressed { to, bytes, is_essential: false }
}

impl Observer for Presence {
    fn link_opened(&mut self, peer: PeerId, replica: ReplicaId, now: Steady) {
        // A link opens again when its other end takes another id.
        if self.links.entry(peer).or_default().end.replace(replica).is_none() {
            self.end_pauses(now);
            self.send_snapshot(peer, now);
        }
    }

    fn link_down(&mut self, peer: PeerId, _: &dyn Fn(ReplicaId) -> bool) {
        self.links.remove(&peer);
        for farewell in self.runs.end_link(peer) {
            self.outbox.extend(self.links.keys().map(|to| droppable(*to, farewell.clone())));
        }
        if self.sweep_at.is_none() {
            self.sweep_at = self.runs.next_expiry();
        }
    }

    fn hear(&mut self, from: PeerId, bytes: &[u8], now: Steady) -> Option<bool> {
        Some(self.receive(from, bytes, now))
    }

    /// A program that embeds the relay may open a presence of its own, which needs the beats.
    fn heard_alone(&mut self) {
        if let Some((to, run)) = self.lone_beat.take() {
            self.runs.pause(&run);
            self.outbox.push(droppable(to, Note::pause(&run)));
        }
    }

    fn take_addressed(&mut self) -> Vec<Addressed> {
        std::mem::take(&mut self.outbox)
    }

    fn speak(&mut self, _: ReplicaId, now: Steady) -> Option<(Vec<u8>, Option<PeerId>)> {
        if self.sweep_at.is_some_and(|at| at <= now) {
            (self.known, self.oldest) = Default::default();
            self.runs.expire(now);
            self.sweep_at = self.runs.next_expiry().map(|_| now + RETENTION);
        }
        None
    }

    fn settled(&mut self, _: &AnyReplica) -> Option<Steady> {
        self.sweep_at
    }

    fn settled_asleep(&mut self) -> Option<Steady> {
        self.sweep_at
    }
}
