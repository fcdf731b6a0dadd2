//! Answers to the questions of peers. A question waits here until the disk has what it names.

use core::time::Duration;

use crdt_core::small::Nested as _;
use crdt_core::{DotSet, DotStore};

use super::Replica;
use super::wait::Aim;
use crate::peer::Rank;
use crate::{Ack, Answer, Ask, FrameError, Message, Now, PeerId, Steady, Verdict};

/// A question of a peer waits no longer than this.
pub(super) const WITHIN_MS_MAX: u32 = 60_000;

/// So many questions of one peer wait at the same time.
pub(super) const ASKED_PER_LINK_MAX: usize = 64;

/// A question of a peer that waits for the disk, or for an edit.
pub(super) struct Asked {
    pub(super) by: Steady,
    need: DotSet,
    tell: bool,
    voters: Option<u32>,
}

impl<S: DotStore> Replica<S> {
    /// A question of a peer.
    pub(super) fn take_ask(&mut self, from: PeerId, ask: Ask, now: Now) -> Result<(), FrameError> {
        self.check_jump(&ask.need)?;
        if !ask.pass_to.is_empty() {
            self.ask_for_peer(from, &ask, now);
        }
        let refusal = match ask.voters {
            stamp if self.is_for_others(stamp) => Some(Verdict::OtherVoters),
            // Only the handover asks for a sealed revision.
            Some(_) if self.would_stay_in_doubt() => Some(Verdict::NoVote),
            Some(_) if self.is_successor() => None,
            Some(_) if !self.knows_edits() || ask.slot && !self.knows_order() => Some(Verdict::NoVote),
            // Nothing that it has outlasts it.
            None if !self.has_disk() && !ask.need.is_empty() => Some(Verdict::NoVote),
            _ => None,
        };
        if let Some(verdict) = refusal {
            // Those to whom it is passed on may say yes.
            if ask.pass_to.is_empty() {
                self.send(from, Message::Answer(Answer { call: ask.call, of: None, verdict, frontier: DotSet::new() }));
            }
            return Ok(());
        }
        let within = Duration::from_millis(ask.within_ms.min(WITHIN_MS_MAX).into());
        let mut asked = Asked { by: now.steady + within, need: ask.need.clone(), tell: ask.tell, voters: ask.voters };
        // Nobody can send that yet, so it is no gap.
        asked.need.extend(self.open_slot().filter(|_| ask.slot));
        if self.has_on_disk(&asked.need) {
            self.answer_peer(from, ask.call, &asked, now);
            return Ok(());
        }
        let named = self.credible(from, &ask.need);
        self.check_identity(&named, now);
        self.gaps.heard.union_with(&named);
        self.notice_gaps(now);
        let (all, of_link) = (&self.calls.asked, |key: &(PeerId, u64)| key.0 == from);
        let is_full = all.len() >= self.calls_max_for(from)
            || all.iter().filter(|(key, _)| of_link(key)).count() >= ASKED_PER_LINK_MAX;
        if is_full && !all.contains_key(&(from, ask.call)) {
            let frontier = DotSet::new();
            self.send(from, Message::Answer(Answer { call: ask.call, of: None, verdict: Verdict::Busy, frontier }));
            return Ok(());
        }
        self.calls.wake_at(asked.by);
        self.calls.asked.insert((from, ask.call), asked);
        Ok(())
    }

    /// How many questions may wait if one more of this link is to. Clients can't take the places of higher ranks.
    pub(super) fn calls_max_for(&self, link: PeerId) -> usize {
        let all = self.config.limits.calls_max;
        match self.rank(link) {
            Rank::Reader => all - all / 2,
            Rank::Writer => all - all / 4,
            Rank::Server => all,
        }
    }

    fn has_on_disk(&self, need: &DotSet) -> bool {
        let here = if faulty!(self.config, AnsweredBeforeDisk) { &self.received } else { &self.disk.received };
        need.is_subset(here)
    }

    fn answer_peer(&mut self, to: PeerId, call: u64, asked: &Asked, now: Now) {
        let mut frontier = DotSet::new();
        // The voters may have changed while the question waited.
        if self.is_for_others(asked.voters) {
            return self.send(to, Message::Answer(Answer { call, of: None, verdict: Verdict::OtherVoters, frontier }));
        }
        if asked.tell {
            // What is in the open record is acknowledged to nobody.
            self.move_frontier();
            frontier = self.in_few_dots(self.frontier.clone(), now);
        }
        let fits = frontier.run_count() <= self.config.limits.ask_dots_max;
        let (verdict, frontier) = if fits { (Verdict::Yes, frontier) } else { (Verdict::Busy, DotSet::new()) };
        self.send(to, Message::Answer(Answer { call, of: None, verdict, frontier }));
    }

    /// Answers what waited for the disk: questions of peers, and one's own vote.
    pub(super) fn confirm_here(&mut self, now: Now) {
        let there: Vec<(PeerId, u64)> = {
            let ready = self.calls.asked.iter().filter(|(_, asked)| self.has_on_disk(&asked.need));
            ready.map(|(key, _)| *key).into_vec()
        };
        for (from, call) in there {
            if let Some(asked) = self.calls.asked.remove(&(from, call)) {
                self.answer_peer(from, call, &asked, now);
            }
        }
        if !self.votes() {
            return;
        }
        let me = self.id();
        let mut voted = Vec::new();
        for (call, waiting) in self.calls.waiting.iter_mut() {
            let Aim::Acked { ack: Ack::Majority | Ack::All, by } = &mut waiting.aim else { continue };
            if !by.contains(&me) && waiting.need.is_subset(&self.disk.received) {
                by.push(me);
                voted.push(*call);
            }
        }
        voted.into_iter().for_each(|call| self.look_at(call, now));
    }

    /// Tells peers whose time is over that it is.
    pub(super) fn answer_late(&mut self, now: Now) {
        let late = self.calls.asked.iter().filter(|(_, asked)| asked.by <= now.steady);
        let late: Vec<(PeerId, u64)> = late.map(|(key, _)| *key).into_vec();
        for (from, call) in late {
            self.calls.asked.remove(&(from, call));
            self.send(
                from,
                Message::Answer(Answer { call, of: None, verdict: Verdict::Late, frontier: DotSet::new() }),
            );
        }
    }
}
