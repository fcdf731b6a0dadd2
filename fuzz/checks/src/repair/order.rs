//! The bad peer as a voter. It builds questions, answers, proposals and votes from what it was sent, so that they get past
//! the first checks, and bends their numbers.

use super::{SCOPE, Script, Set, World, record};
use crdt_core::clocks::DotSet;
use crdt_core::{Causal, ReplicaId, Timestamp, Writer};
use crdt_sync::internal::messages::{
    Answer, Ask, AskRights, Ballot, Fate, FrameReader, Message, Promise, Reply, SlotMessage, Verdict,
};
use crdt_sync::internal::{Payload, Record};
use crdt_sync::sans_io::{LinkKind, Own};
use crdt_sync::{Ack, Config, Level};
use std::sync::Arc;
use std::time::Duration;

/// The newest of each that the bad peer was sent.
pub(super) struct Learnt {
    reader: FrameReader,
    call: u64,
    voters: u32,
    ballot: Ballot,
    slot: Option<Own>,
}

impl Learnt {
    pub(super) fn new(link: LinkKind) -> Self {
        let ballot = Ballot { round: 0, by: ReplicaId::from_u128(1) };
        Self { reader: reader(link), call: 0, voters: 0, ballot, slot: None }
    }

    pub(super) fn relink(&mut self, link: LinkKind) {
        self.reader = reader(link);
    }

    /// Returns whether the frame was about slots.
    pub(super) fn read(&mut self, frame: &[u8]) -> bool {
        let Ok(Some(message)) = self.reader.read::<Set>(frame) else { return false };
        match &message {
            Message::Ask(Ask { call, .. }) | Message::Slot(SlotMessage::Propose { call, .. }) => self.call = *call,
            Message::Slot(SlotMessage::Prepare { ballot, voters }) => (self.ballot, self.voters) = (*ballot, *voters),
            Message::Slot(SlotMessage::Accept { value, .. }) => self.slot = Some(value.own),
            _ => {}
        }
        matches!(message, Message::Slot(_))
    }

    fn ballot(&self, script: &mut Script<'_>) -> Ballot {
        let by = if script.byte() & 1 == 0 { self.ballot.by } else { ReplicaId::from_u128(100) };
        Ballot { round: near(self.ballot.round, script), by }
    }

    fn at(&self, script: &mut Script<'_>) -> u64 {
        near(self.slot.map_or(0, |own| own.last), script)
    }

    /// A commit for a slot near the newest one.
    fn commit(&self, script: &mut Script<'_>) -> Arc<Record<Set>> {
        let Some(Own { replica, .. }) = self.slot else { return record(script) };
        let (at, key) = (self.at(script) % (1 << 47), script.wide() % 64);
        let (delta, _) = Causal::<Set>::new().edit(&mut Writer::in_order(replica, at), |set| set.insert(key));
        let own = Own { replica, first: at + 1, last: at + 1 };
        let after = if script.byte() < 200 { DotSet::new() } else { script.dots() };
        Arc::new(Record {
            own,
            after,
            time: Timestamp::new(1, 0),
            payload: Payload::Edit(delta),
            extensions: Vec::new(),
        })
    }

    fn message(&self, script: &mut Script<'_>) -> Message<Set> {
        let (call, within_ms, flags) = (near(self.call, script), script.wide() as u32, script.byte());
        let flag = |bit: u8| flags >> bit & 1 == 1;
        let anybody = ReplicaId::from_u128([1, 2, 100, 101][usize::from(flags >> 6)]);
        match script.byte() % 9 {
            0 => Message::Ask(Ask {
                call,
                voters: flag(0).then_some(self.voters),
                within_ms,
                need: script.dots(),
                tell: flag(1),
                slot: flag(2),
                pass_to: flag(3).then_some(anybody).into_iter().collect(),
            }),
            1 => {
                let verdicts = [Verdict::Yes, Verdict::Late, Verdict::OtherVoters, Verdict::NoVote, Verdict::Busy];
                let verdict = verdicts[script.below(5) as usize];
                Message::Answer(Answer { call, verdict, of: flag(0).then_some(anybody), frontier: script.dots() })
            }
            2 => {
                let entry = Causal::<Set>::new().edit(&mut Writer::new(script.id()), |set| set.insert(1_u64)).0;
                let (granted, amount) = (script.wide(), script.wide());
                let ask = AskRights { of: anybody, to: script.id(), hops: flags & 3, granted, amount, entry };
                Message::AskRights(Box::new(ask))
            }
            3 => Message::Slot(SlotMessage::Propose { call, hops: flags & 3, within_ms, value: self.commit(script) }),
            4 => {
                let fates = [Fate::Chosen, Fate::Passed, Fate::Dropped, Fate::Busy, Fate::Forgotten];
                Message::Slot(SlotMessage::Proposed { call, fate: fates[script.below(5) as usize] })
            }
            kind => Message::Slot(self.vote(kind, flags, script)),
        }
    }

    fn vote(&self, kind: u8, flags: u8, script: &mut Script<'_>) -> SlotMessage<Arc<Record<Set>>> {
        let (ballot, voters, at) = (self.ballot(script), self.voters, self.at(script));
        match kind {
            5 => SlotMessage::Prepare { ballot, voters },
            6 => {
                let accepted = (flags & 1 == 1).then(|| (self.ballot(script), self.commit(script)));
                SlotMessage::Promise { ballot, promise: Promise { at, accepted, is_doubted: flags & 2 != 0 } }
            }
            7 => SlotMessage::Accept { ballot, voters, value: self.commit(script) },
            _ => {
                let replies = [Reply::Accepted { at }, Reply::Decided { at }, Reply::Outbid(self.ballot(script))];
                SlotMessage::Accepted { ballot, reply: replies[usize::from(flags) % 3] }
            }
        }
    }
}

fn reader(link: LinkKind) -> FrameReader {
    FrameReader::new(link, SCOPE, &Config::new(SCOPE).limits)
}

/// Mostly this number or one beside it, and sometimes any.
fn near(number: u64, script: &mut Script<'_>) -> u64 {
    match script.byte() % 8 {
        0..4 => number,
        4 | 5 => number.wrapping_add(1),
        6 => number.saturating_sub(1),
        _ => script.wide(),
    }
}

impl World {
    /// One honest commit, from which the bad voter learns how votes look.
    pub(super) fn commit_once(&mut self) {
        if self.learnt.is_some() {
            self.deliver(100);
            self.propose(true, 64);
            self.deliver(100);
        }
    }

    fn propose(&mut self, at_victim: bool, key: u64) {
        let (now, node) = (self.now(), if at_victim { &mut self.victim } else { &mut self.friend });
        let _ = node.replica.propose(now, now.steady + WITHIN, |set| Ok::<_, ()>(set.insert(key)));
        self.drain();
    }

    pub(super) fn step_in_order(&mut self, script: &mut Script<'_>) {
        let (now, replica) = (self.now(), &mut self.victim.replica);
        match script.byte() % 8 {
            which @ (0 | 1) => self.propose(which == 0, script.wide() % 64),
            2 => {
                let levels = [Level::quorum(), Level::linearizable(), Level::bounded(WITHIN)];
                let _ = replica.ask(&levels[script.below(3) as usize], None, now.steady + WITHIN, now);
            }
            3 => {
                let newest = replica.newest();
                let _ = replica.acknowledge(&newest, Ack::All, now.steady + WITHIN, now);
            }
            _ => {
                let message = self.learnt.as_ref().map(|learnt| learnt.message(script));
                message.iter().for_each(|message| self.send(message));
            }
        }
    }
}

const WITHIN: Duration = Duration::from_secs(5);
