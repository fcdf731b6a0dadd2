//! Keeps and routes the presence of one document. `PROTOCOL.md` has the rules, under "Presence at a relay".
//!
//! Clients answer each newcomer, because they cannot know what lies between them. The relay passes such an answer only to
//! links that it could not serve from its own table. So the cost of a newcomer grows with the room, not with its square.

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
use crate::drive::node::presence::note::Note;
use crate::relay::base::token_bucket::{Rate, TokenBucket};
use crate::types::{PeerId, Steady};

/// 4 KiB of what somebody shows, and around it who that is.
const BYTES_MAX: usize = 4_096 + 256;
/// What one link may say in the long run: a pointer that moves is some hundred bytes, twenty times a second.
const BYTES_PER_SECOND: u64 = 16 << 10;
/// What it may say at once after a silence: a page that opens speaks for its neighbours, too.
const BURST_BYTES: u64 = 64 << 10;
const RATE: Rate = Rate { amount: BYTES_PER_SECOND, per: Duration::from_secs(1), burst: BURST_BYTES };
/// What a message costs beside its bytes: it is written once for each link of the document.
const MESSAGE_BYTES: u64 = 64;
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
    outbox: Vec<Addressed>,
    /// The run whose beat has just come on the only link.
    lone_beat: Option<(PeerId, String)>,
    sweep_at: Option<Steady>,
    known: HashSet<u64>,
    oldest: VecDeque<u64>,
    /// Of its own for each document: nobody can make up messages that are taken for others.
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
    /// Takes in a message, and returns whether all other links should get it. A duplicate costs its link nothing.
    fn takes(&mut self, from: PeerId, bytes: &[u8], now: Steady) -> bool {
        self.lone_beat = None;
        let hash = self.hashes.hash_one(bytes);
        if bytes.len() > BYTES_MAX || self.known.contains(&hash) {
            return false;
        }

        self.sweep_at.get_or_insert(now + RETENTION);
        match Note::decode(bytes).filter(|note| note.run.len() <= RUN_BYTES_MAX) {
            Some(note) if self.runs.get(&note.run).is_some_and(|run| run.number >= note.number) => {
                self.hear_duplicate(from, &note, bytes, now);
                false
            }
            Some(note) => self.hear_newer(from, &note, bytes, now),
            None => {
                let is_affordable = self.charge(from, bytes, now);
                if is_affordable {
                    self.remember(hash);
                }
                is_affordable
            }
        }
    }

    /// Moves a run to its own link, if a neighbouring tab was faster in delivering its message.
    fn hear_duplicate(&mut self, from: PeerId, note: &Note, bytes: &[u8], now: Steady) {
        let Some(run) = self.runs.get(&note.run).filter(|run| !run.is_direct && self.is_direct(from, note)) else {
            return;
        };
        let run = Run { link: Some(from), is_direct: true, ..run.clone() };
        self.runs.insert(&note.run, run);
        if note.number == 1 && self.charge(from, bytes, now) {
            self.send_snapshot(from, now);
        }
    }

    fn hear_newer(&mut self, from: PeerId, note: &Note, bytes: &[u8], now: Steady) -> bool {
        let known = self.runs.get(&note.run);
        let is_direct = self.is_direct(from, note);
        let content = self.hashes.hash_one((note.replica, &note.state, note.silent));
        let is_repeated = known.is_some_and(|run| run.message.is_some() && run.content == content);
        let is_answer = is_repeated && note.is_answer == Some(true);
        let is_newcomer = known.is_none_or(|run| run.message.is_none() || !run.is_fresh(now));
        let told = known.map_or(0, |run| run.told);
        let own_link = known.filter(|run| run.is_direct).and_then(|run| run.link);
        let run = Run {
            number: note.number,
            replica: note.replica,
            message: note.state.is_some().then(|| bytes.into()),
            content,
            skips_even_numbers: note.is_answer.is_some(),
            link: own_link.filter(|_| !is_direct).or(Some(from)),
            is_direct: is_direct || own_link.is_some(),
            is_paused: known.is_some_and(|run| run.is_paused),
            heard: now,
            silent: note.silent,
            told: self.epoch,
        };

        // A newcomer answers each run that it hears of. That must not use up its allowance.
        let waiting = if is_answer { self.waiting_links(told, from) } else { Vec::new() };
        if (!is_answer || !waiting.is_empty()) && !self.charge(from, bytes, now) {
            return false;
        }
        self.outbox.extend(waiting.into_iter().map(|to| droppable(to, bytes.to_vec())));
        if !self.runs.insert(&note.run, run) {
            self.remember(self.hashes.hash_one(bytes));
        } else if is_direct && is_repeated && note.is_answer == Some(false) && self.links.len() == 1 {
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

    fn is_direct(&self, from: PeerId, note: &Note) -> bool {
        self.links.get(&from).is_some_and(|link| link.end == Some(note.replica))
    }

    /// Takes a message from the allowance of its link, and returns whether there was enough.
    fn charge(&mut self, from: PeerId, bytes: &[u8], now: Steady) -> bool {
        let now_us = now.0.saturating_mul(1_000);
        self.links.entry(from).or_default().allowance.spend(bytes.len() as u64 + MESSAGE_BYTES, RATE, now_us)
    }

    fn remember(&mut self, hash: u64) {
        if self.oldest.len() == REMEMBERED_MAX
            && let Some(oldest) = self.oldest.pop_front()
        {
            self.known.remove(&oldest);
        }
        self.known.insert(hash);
        self.oldest.push_back(hash);
    }

    fn wait_for_answers(&mut self, link: PeerId) {
        self.epoch += 1;
        self.links.entry(link).or_default().waits_since = self.epoch;
    }

    /// Lists the links that have begun to wait for answers after an epoch.
    fn waiting_links(&self, after: u64, except: PeerId) -> Vec<PeerId> {
        if after == self.epoch {
            return Vec::new();
        }
        let waiting = self.links.iter().filter(|(to, link)| link.waits_since > after && **to != except);
        waiting.map(|(to, _)| *to).collect()
    }

    /// Sends a link the states of the other links. If one is left out, the link waits for answers.
    fn send_snapshot(&mut self, to: PeerId, now: Steady) {
        let end = self.links.get(&to).and_then(|link| link.end);
        let mut room = SNAPSHOT_BYTES_MAX;
        let mut is_complete = true;
        for run in self.runs.all().filter(|run| run.link != Some(to) && Some(run.replica) != end) {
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

    fn end_pauses(&mut self, now: Steady) {
        let messages = self.runs.end_pauses(now).into_iter();
        self.outbox.extend(messages.map(|(to, bytes)| Addressed { to, bytes, is_essential: true }));
    }
}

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
        Some(self.takes(from, bytes, now))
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
