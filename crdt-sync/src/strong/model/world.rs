//! Three voters, what they say to each other, and their disks.
//!
//! The voters run Paxos to give each *slot* one record. A *place* is one voter with its disk, and `at` is mostly its
//! index. Its *seat* is the real code under test. A *campaign* is an attempt to lead. A record is *ready* at a voter
//! that has the edit on which it builds, its *cause*. A voter whose disk was put back must *recover* its vote from the
//! others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crdt_core::ReplicaId;
use xxhash_rust::xxh3::xxh3_64;

use crate::primitives::{Ballot, Config};
use crate::strong::{Here, Seat, Vote};
use crate::wire::{Reply, SlotMessage};

pub(super) const VOTERS: usize = 3;

/// What is put in a slot: by whom, and for which one.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Value {
    at: u64,
    pub(super) by: usize,
}

/// A mistake of the replica around a seat. The model plays that replica, so it makes the mistake itself.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Flaw {
    /// A promise ends with its slot.
    PromiseForgotten,
    /// After a restart, a voter offers another record under the ballot that it had before.
    BallotReused,
    /// The vote on disk forgets what it accepted before the disk has the chosen record.
    RowInOtherTransaction,
    /// The yes of a replica without a vote counts.
    ChosenByNonVoter,
    /// A voter accepts a record although it lacks the edits that the record builds on.
    CausesUnasked,
}

// Indexes into `World::met`: rare cases that a search has to meet, or it says little.
/// A leader has got the record of another voter chosen.
const FINISHED: usize = 0;
/// A leader has offered a record for a slot after the first.
const LED_ON: usize = 1;
/// A voter whose disk was put back has got its vote again.
const RECOVERED: usize = 2;
/// A read had to wait for a commit that was on no disk yet.
const READ_WAITED: usize = 3;

#[derive(Clone, Debug)]
pub(super) struct Place {
    pub(super) seat: Seat<Value>,
    /// Whose record each slot has.
    pub(super) log: Vec<usize>,
    /// The same as they are on disk.
    pub(super) disk: (Vote<Value>, Vec<usize>),
    pub(super) is_flushed: bool,
    pub(super) reuses_ballot: bool,
    /// The records of the first voter build on an ordinary edit. Whether that edit is on this disk.
    pub(super) has_cause: bool,
    /// What waits for the disk, each message once: else a question that comes again and again would make endless states.
    pub(super) held: BTreeMap<u64, Arc<Sent>>,
}

#[derive(Clone, Debug)]
pub(super) struct Sent {
    from: usize,
    to: usize,
    message: SlotMessage<Value>,
}

/// A read that asks most voters.
#[derive(Clone, Debug)]
pub(super) struct Read {
    /// So many commits were shown to anybody before.
    pub(super) shown: usize,
    /// Who has answered.
    pub(super) by: Vec<usize>,
    /// So many commits the reader has to have, as they say.
    pub(super) settled: u64,
}

#[derive(Clone)]
pub(super) struct World {
    slots: usize,
    flaw: Option<Flaw>,
    pub(super) places: Vec<Place>,
    /// By their hashes. None is used up.
    pub(super) sent: BTreeMap<u64, Arc<Sent>>,
    /// What each slot was ever seen to hold.
    pub(super) decided: Vec<usize>,
    /// So many of these were on a disk: whoever lacks them gets them sooner or later.
    pub(super) shown: usize,
    pub(super) read: Option<Read>,
    pub(super) is_contradicted: bool,
    pub(super) is_stale: bool,
    /// Refusals are heard only once all is calm. Before that they could do no more than make a voter give up, and one that is
    /// never heard again has done so.
    is_calm: bool,
    /// What the last act was an example of.
    pub(super) met: [bool; 4],
    /// How much may still happen: campaigns, crashes, rewinds, reads.
    pub(super) left: [usize; 4],
}

/// Where it ends if nothing is lost any more, and one voter after the other tries to lead.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum End {
    Settled,
    Stuck,
    Contradicted,
}

pub(super) fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

impl World {
    pub(super) fn new(slots: usize, left: [usize; 4], flaw: Option<Flaw>) -> Self {
        Self {
            slots,
            flaw,
            places: vec![Place::new(Vote::default(), Vec::new()); VOTERS],
            sent: BTreeMap::new(),
            decided: Vec::new(),
            shown: 0,
            read: None,
            is_contradicted: false,
            is_stale: false,
            is_calm: false,
            met: [false; 4],
            left,
        }
    }

    fn say(&mut self, from: usize, to: usize, message: SlotMessage<Value>, config: &Config) {
        let is_refusal =
            matches!(&message, SlotMessage::Accepted { reply: Reply::Outbid(_) | Reply::Decided { .. }, .. });
        if is_refusal && !self.is_calm {
            return;
        }
        let sent = Sent { from, to, message };
        let may_go = self.places[from].is_flushed || faulty!(config, ShownBeforeDurable);
        let way = if may_go { &mut self.sent } else { &mut self.places[from].held };
        way.insert(xxh3_64(format!("{sent:?}").as_bytes()), Arc::new(sent));
    }

    /// The voter has something new for its disk. When the disk has it matters only where somebody may crash that leads: whoever
    /// else crashes before that has said nothing yet, as if it had heard nothing.
    fn store(&mut self, at: usize, config: &Config) {
        let place = &mut self.places[at];
        place.is_flushed = false;
        let leads = place.seat.is_campaigning() || faulty!(config, ShownBeforeDurable);
        if self.left[1] == 0 || !leads {
            self.flush(at);
        }
    }

    pub(super) fn flush(&mut self, at: usize) {
        let place = &mut self.places[at];
        place.disk = (place.seat.vote.clone(), place.log.clone());
        place.is_flushed = true;
        self.shown = self.shown.max(place.log.len());
        self.sent.append(&mut place.held);
    }

    pub(super) fn take_in(&mut self, at: usize, by: usize, config: &Config) {
        let slot = self.places[at].log.len();
        self.places[at].log.push(by);
        match self.flaw {
            Some(Flaw::PromiseForgotten) => self.places[at].seat.vote.promised = Ballot::NONE,
            Some(Flaw::RowInOtherTransaction) => self.places[at].disk.0.accepted = None,
            _ => {}
        }
        match self.decided.get(slot) {
            Some(other) => self.is_contradicted |= *other != by,
            None => self.decided.push(by),
        }
        self.store(at, config);
    }

    /// Lets a voter do all that it can after an input, as `replica/flow/propose.rs` does: count its own vote once that
    /// is on disk, recover, apply a chosen record, offer the next one, and send its questions. It repeats until nothing
    /// changes.
    pub(super) fn advance(&mut self, voter: usize, config: &Config) {
        loop {
            let place = &mut self.places[voter];
            // `here` is what the real code knows of this voter. `here.at` counts the slots that it has, and so names
            // the open one.
            let here = place.here(voter, config);
            let is_ready = place.readiness();
            if place.is_flushed || faulty!(config, VoteBeforeDisk) {
                place.seat.count_own(&here);
            }

            if place.seat.recover(&here, |value| is_ready(value.by)) {
                self.met[RECOVERED] = true;
                self.store(voter, config);
                continue;
            }

            if let Some(value) = place.seat.take_chosen(&here) {
                self.met[FINISHED] |= value.by != voter;
                // A record must end up in the slot for which it was made.
                self.is_contradicted |= value.at != here.at;
                self.take_in(voter, value.by, config);
                continue;
            }

            // Under `Flaw::BallotReused`, the voter offers a different record than before its crash.
            let by = if place.reuses_ballot { voter + VOTERS } else { voter };
            let own = (place.log.len() < self.slots).then_some(Value { at: here.at, by });
            let offered = place.seat.offer(&here, own, |value| is_ready(value.by));
            // This flaw counts a yes from `id(VOTERS)`, which is no voter.
            if offered.is_some() && self.flaw == Some(Flaw::ChosenByNonVoter) {
                place.seat.replied(id(VOTERS), place.seat.newest(), Reply::Accepted { at: here.at });
            }

            self.met[LED_ON] |= offered.is_some() && here.at > 0;
            let questions: Vec<_> = (0..VOTERS).map(|to| place.seat.question(id(to), &here)).collect();
            for (to, question) in questions.into_iter().enumerate().filter(|(to, _)| *to != voter) {
                if let Some(question) = question {
                    self.say(voter, to, question, config);
                }
            }

            if offered.is_none() {
                return;
            }
            self.store(voter, config);
        }
    }

    pub(super) fn campaign(&mut self, at: usize, config: &Config) {
        let place = &mut self.places[at];
        place.seat.campaign(&place.here(at, config));
        self.store(at, config);
        self.advance(at, config);
    }

    /// Hands a message to its receiver, stores that voter's vote if it has changed, queues the answer, and lets it
    /// advance. An offer of a record that is not ready there is ignored.
    pub(super) fn deliver(&mut self, sent: &Sent, config: &Config) {
        let Sent { from, to: receiver, message } = sent.clone();
        let place = &mut self.places[receiver];
        let here = place.here(receiver, config);
        let before = place.seat.vote.clone();
        let answer = match message {
            SlotMessage::Prepare { ballot, .. } => Some(place.seat.prepare(ballot, &here)),
            SlotMessage::Accept { value, .. }
                if !place.readiness()(value.by) && self.flaw != Some(Flaw::CausesUnasked) =>
            {
                None
            }
            SlotMessage::Accept { ballot, value, .. } => {
                let reply = place.seat.accept(ballot, value.at, value, &here);
                reply.map(|reply| SlotMessage::Accepted { ballot, reply })
            }
            SlotMessage::Promise { ballot, promise } => {
                place.seat.promised(id(from), ballot, promise);
                None
            }
            SlotMessage::Accepted { ballot, reply } => {
                place.seat.replied(id(from), ballot, reply);
                None
            }
            SlotMessage::Propose { .. } | SlotMessage::Proposed { .. } => None,
        };

        if place.seat.vote != before {
            self.store(receiver, config);
        }
        if let Some(answer) = answer {
            self.say(receiver, from, answer, config);
        }
        self.advance(receiver, config);
    }

    /// All that was not on disk is gone; so is the lead.
    pub(super) fn restart(&mut self, at: usize, vote: Vote<Value>, log: Vec<usize>, config: &Config) {
        self.places[at] = Place { has_cause: self.places[at].has_cause, ..Place::new(vote, log) };
        let place = &mut self.places[at];
        if self.flaw == Some(Flaw::BallotReused) && place.seat.vote.promised.by == id(at) {
            place.seat.vote.promised.round -= 1;
            place.reuses_ballot = true;
            self.campaign(at, config);
        }
        if self.left[1] == 0 {
            self.settle_disks(config);
        }
    }

    fn settle_disks(&mut self, config: &Config) {
        for at in 0..VOTERS {
            self.flush(at);
            self.advance(at, config);
        }
    }

    /// A voter says what the newest commit is.
    pub(super) fn answer(&mut self, at: usize, config: &Config) {
        let place = &self.places[at];
        let settled = place.seat.vote.settled_at(&place.here(at, config));
        let Some(read) = &mut self.read else { return };
        read.by.push(at);
        read.by.sort_unstable();
        read.settled = read.settled.max(settled);
        if read.by.len() > VOTERS / 2 {
            self.is_stale |= read.settled < read.shown as u64;
            self.met[READ_WAITED] |= read.settled > self.shown as u64;
            self.read = None;
        }
    }

    /// Takes away what nobody waits for any more. All that it could still do is to have others refused, and those may as well
    /// get lost.
    pub(super) fn tidy(&mut self, config: &Config) {
        let Self { slots, places, sent, left, .. } = self;
        let asks = |by: usize, whom| places[by].seat.question(whom, &places[by].here(by, config));
        // In one slot nobody who leads waits for further promises. In the next one they count again.
        let waits = |by: usize, whom, ballot| match asks(by, if *slots > 1 { id(VOTERS) } else { id(whom) }) {
            Some(SlotMessage::Prepare { ballot: asked, .. }) => asked == ballot,
            Some(SlotMessage::Accept { ballot: asked, .. }) => asked == ballot && *slots > 1,
            _ => false,
        };
        let may_forget = left[2] > 0;
        sent.retain(|_, sent| match &sent.message {
            SlotMessage::Prepare { ballot, .. } => waits(sent.from, sent.to, *ballot),
            SlotMessage::Promise { ballot, .. } => waits(sent.to, sent.from, *ballot),
            SlotMessage::Accept { ballot, value, .. } => {
                let (vote, log) = &places[sent.to].disk;
                let here = Here { config, me: id(sent.to), at: log.len() as u64 };
                let reply = Seat::new(vote.clone()).accept(*ballot, value.at, *value, &here);
                may_forget || matches!(reply, None | Some(Reply::Accepted { .. }))
            }
            SlotMessage::Accepted { ballot, reply } => match asks(sent.to, id(sent.from)) {
                Some(SlotMessage::Accept { ballot: asked, value, .. }) => {
                    asked == *ballot && *reply == Reply::Accepted { at: value.at }
                }
                _ => false,
            },
            SlotMessage::Propose { .. } | SlotMessage::Proposed { .. } => false,
        });
    }

    /// Plays a copy of this world to its end without further faults, to check that all slots can still be decided. The
    /// voters campaign in turn, for a bounded number of rounds. The first `lost` voters never come back, and what only
    /// they have is gone.
    pub(super) fn end(&self, lost: usize, config: &Config) -> End {
        let mut world = self.clone();
        world.left = [0; 4];
        world.is_calm = true;
        world.settle_disks(config);

        // Whatever one survivor has reaches all of them: the cause, and in the loop below the commits.
        let survivors = &mut world.places[lost..];
        let has_cause = survivors.iter().any(|place| place.has_cause);
        survivors.iter_mut().for_each(|place| place.has_cause = has_cause);
        if lost > 0 {
            world.shown = survivors.iter().map(|place| place.log.len()).max().unwrap_or(0);
        }

        for leader in (lost..VOTERS).cycle().take(4 * VOTERS) {
            for voter in lost..VOTERS {
                while world.places[voter].log.len() < world.shown {
                    world.take_in(voter, world.decided[world.places[voter].log.len()], config);
                }
            }

            if world.is_contradicted {
                return End::Contradicted;
            }
            if world.shown == self.slots {
                return End::Settled;
            }

            world.sent.clear();
            world.campaign(leader, config);
            // A leader that gets no useful answer repeats its question for ever. So each message is delivered only
            // once.
            let mut heard = BTreeSet::new();
            while let Some((hash, sent)) = world.sent.pop_first() {
                if sent.to >= lost && heard.insert(hash) {
                    world.deliver(&sent, config);
                }
            }
        }
        End::Stuck
    }
}

impl Place {
    pub(super) fn new(vote: Vote<Value>, log: Vec<usize>) -> Self {
        Self {
            seat: Seat::new(vote.clone()),
            log: log.clone(),
            disk: (vote, log),
            is_flushed: true,
            reuses_ballot: false,
            has_cause: true,
            held: BTreeMap::new(),
        }
    }

    /// Says whether all is here that a voter's record builds on.
    pub(super) fn readiness(&self) -> impl Fn(usize) -> bool + use<> {
        let has_cause = self.has_cause;
        move |by| by != 0 || has_cause
    }

    fn here<'c>(&self, at: usize, config: &'c Config) -> Here<'c> {
        Here { config, me: id(at), at: self.log.len() as u64 }
    }
}
