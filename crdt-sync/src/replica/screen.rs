//! Looks for lost edits in what peers say, while the replica's own edits can still be issued again.
//!
//! A peer that names the dot of an unshown edit did not get it from this run. It has another edit under that dot, or it got this
//! very edit from a copy of the store. In the second case the edit must not be issued again, or it would count twice.
//!
//! So the replica compares the peer's record with its own, at one checkpoint after the other. On a link it asks for that record,
//! and meanwhile takes nothing that names these dots. If there is no record, it asks for the entries (`peek.rs`).
//!
//! Then weaker signs decide. The peer has heard another
//! opening get further than this store knows (`openings.rs`), it has another entry under one of the dots, or it has more dots
//! of the id than were made here. Only a copy that goes on under the same id can give these signs falsely.
//!
//! Without any of that the message goes on, and [`Event::Contested`](crate::Event::Contested) hands the edits to the application.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::{Delta, Dot, DotSet, DotStore, ReplicaId};

use super::Replica;
use super::peek::{Peek, Sight};
use super::reissue::Reissue;
use crate::{CancelReason, LinkKind, Message, Now, Opening, Payload, PeerId, Record, Steady};

/// How long the replica waits for a peer's record.
const PROOF_WITHIN: Duration = Duration::from_secs(10);

/// What peers have shown of the dots that can still be issued again.
#[derive(Default)]
pub(super) struct Suspicion {
    /// The greatest one that a peer has named in a message which was held back.
    pub(super) named: Option<Dot>,
    /// A dot that a peer has from another run. That run may have made it, or only sent it.
    pub(super) other_run: Option<Dot>,
    /// The smallest dot that another run is known to have made.
    made_elsewhere: Option<Dot>,
    /// Until then, repairs with all peers wait for a proof. It never moves forward, so no peer can stall the others for long.
    all_wait_until: Option<Steady>,
    /// The question for a peer's entries that is not answered yet.
    pub(super) peek: Option<Peek>,
}

/// What one message or parcel shows of its sender.
pub(super) struct Shown<'a, S: DotStore> {
    /// Dots that it knows. Only the greatest one of each id matters.
    pub(super) dots: &'a DotSet,
    pub(super) records: &'a [Arc<Record<S>>],
    pub(super) entries: Option<&'a Delta<S>>,
    pub(super) openings: &'a [Opening],
}

impl<'a, S: DotStore> Shown<'a, S> {
    pub(super) fn of(dots: &'a DotSet) -> Self {
        Self { dots, records: &[], entries: None, openings: &[] }
    }
}

enum Finding {
    /// No dot that can be issued again was named.
    Nothing,
    /// The peer has the same edits under all dots that it has named.
    Same,
    /// The peer has another edit under this first dot of an opening.
    Clash(Dot),
    /// The peer has this first dot of an opening, and has not shown its record.
    Open(Dot),
}

impl<S: DotStore> Replica<S> {
    fn is_screening(&self) -> bool {
        matches!(self.reissue, Reissue::Possible(..)) && !self.frozen && !faulty!(self.config, UnshownUnchecked)
    }

    /// Returns whether a message may be handled. The next repair brings the edits that were held back.
    pub(super) fn screen(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        if let Some(sight) = self.take_peek(from, message) {
            if self.is_screening() {
                self.judge_sight(from, sight, now);
            }
            return false;
        }
        if self.is_screening() && self.holds_back(from, message, now) {
            self.decline(from, message, now);
            // A hint can't wait, as no repair brings it again.
            if self.peers.get(&from).is_none_or(|peer| peer.kind != LinkKind::Hint) {
                return false;
            }
            self.guard.stop_asking();
        }
        if let Reissue::Missed { other_run } = self.reissue {
            self.reissue = Reissue::Never;
            if other_run.replica() == self.id() {
                self.identity_lost(Some(other_run), now);
            }
        }
        true
    }

    /// Looks at a parcel or a hint before it is merged. Nobody can be asked there. Returns whether the edits were issued again.
    pub(super) fn screen_carried(&mut self, shown: &Shown<'_, S>, now: Now) -> bool {
        if !self.is_screening() {
            return false;
        }
        let is_reissued = match self.examine(shown, now) {
            Finding::Nothing | Finding::Same => false,
            Finding::Clash(first) => self.reissue(first, now),
            Finding::Open(_) => self.go_by_signs(now),
        };
        let is_reissued = is_reissued && self.reissued().is_some();
        self.guard.stop_asking();
        if is_reissued {
            self.repair_anew(now);
        }
        is_reissued
    }

    /// The same for the records of a frame that a message system has brought.
    #[cfg(feature = "drive")]
    pub(super) fn screen_hint(&mut self, records: &[Arc<Record<S>>], postmark: Option<Opening>, now: Now) {
        let named = self.reissuable().runs().filter_map(|(id, ..)| Dot::new(id, last_in(records, id))).collect();
        self.screen_carried(&Shown { records, openings: postmark.as_slice(), ..Shown::of(&named) }, now);
    }

    fn holds_back(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        let is_repair = matches!(message, Message::Hello(_) | Message::Summary(_) | Message::Same(_));
        let dots = self.reissuable();
        let Some(peer) = self.peers.get_mut(&from).filter(|_| !dots.is_empty()) else { return false };
        if let (Message::NotInLog(missing), Some((asked, due))) = (message, &mut peer.proof)
            && missing.contains(*asked)
        {
            let (first, is_awaited) = (*asked, now.steady < *due);
            // The entries could only show that the clash begins in an earlier opening.
            let is_clear = self.suspicion.other_run.is_some() && self.first_of_this_run(first.replica()) == Some(first);
            if is_awaited && !is_clear && self.peek(from, first, now) {
                return false;
            }
            return self.do_without_proof(from, now);
        }
        let mut named = DotSet::new();
        if self.may_witness(from, self.id()) {
            named.extend(dots.runs().filter_map(|(id, ..)| Dot::new(id, self.last_named(from, message, id))));
        }
        if self.guard.is_asking() {
            return is_repair || !named.is_empty();
        }
        let records = if let Message::Push(records) = message { &records[..] } else { &[] };
        let openings = if let Message::Heard(heard) = message { core::slice::from_ref(heard) } else { &[] };
        let openings = if named.is_empty() { &[] } else { openings };
        match self.examine(&Shown { records, openings, ..Shown::of(&named) }, now) {
            // A repair with this peer would show it the edits, and then they could not move any more.
            Finding::Nothing => {
                let waits = self.suspicion.all_wait_until.is_some_and(|until| now.steady < until);
                is_repair && (waits || self.go_by_signs(now))
            }
            Finding::Same => self.stop_waiting(now),
            Finding::Clash(first) => self.reissue(first, now),
            Finding::Open(first) => {
                self.ask_for_proof(from, first, is_repair, now) || self.go_by_signs(now) || self.guard.ask(None)
            }
        }
    }

    /// This peer has nothing more to show. Returns whether edits were issued again.
    fn do_without_proof(&mut self, from: PeerId, now: Now) -> bool {
        if let Some((_, due)) = self.peers.get_mut(&from).and_then(|peer| peer.proof.as_mut()) {
            *due = now.steady;
        }
        if self.peers.values().any(|other| other.proof.is_some_and(|(_, due)| due > now.steady)) {
            return false;
        }
        self.suspicion.all_wait_until = Some(now.steady);
        // No store was put back, and the program may hand out its state without saying so.
        if !self.has_disk() && !self.guard.is_on() && self.suspicion.other_run.is_none() {
            self.suspicion.named = None;
            self.show_edits(now);
        }
        self.go_by_signs(now) || self.stop_waiting(now)
    }

    fn judge_sight(&mut self, from: PeerId, sight: Sight, now: Now) {
        // The driver reports every way out, so only a copy of a store that is open could have sent the edits of this run.
        let is_vouched = |first: Dot| self.guard.is_on() && self.first_of_this_run(first.replica()) == Some(first);
        let made = match sight {
            Sight::Nothing => return,
            Sight::Differs(dot) => Some(dot),
            // A tab of an earlier release may have sent them and left no mark. To move them would bring back what was deleted since.
            Sight::Empty(_) if self.guard.is_shared() && self.suspicion.other_run.is_none() => None,
            // Nothing is left there that could count twice.
            Sight::Empty(first) => {
                Some(first).filter(|first| is_vouched(*first) || self.guard.has_kept(first.replica()))
            }
            Sight::Unlike(first) => Some(first).filter(|first| is_vouched(*first) && !self.has_disk()),
            Sight::Unclear => None,
        };
        if let Some(made) = made {
            let earlier = self.suspicion.made_elsewhere.filter(|earlier| earlier.replica() == made.replica());
            self.suspicion.made_elsewhere = Some(earlier.map_or(made, |earlier| earlier.min(made)));
            self.suspicion.other_run.get_or_insert(made);
        }
        if self.do_without_proof(from, now) && self.reissued().is_some() {
            self.repair_anew(now);
        }
    }

    /// The hash of the own record that begins with the first dot of a checkpoint.
    fn own_hash(&self, first: Dot) -> Option<u64> {
        self.guard.hash_of(first).or_else(|| self.log.hash_of(first))
    }

    /// Notes the signs, and compares the records. It drops the checkpoints whose edits the sender has as well.
    fn examine(&mut self, shown: &Shown<'_, S>, now: Now) -> Finding {
        let dots = self.reissuable();
        let lost: Vec<Opening> =
            shown.openings.iter().copied().filter(|heard| self.openings.is_behind(*heard)).collect();
        let lost_of = |id| lost.iter().filter(move |heard| heard.replica == id);
        let last_of = |id| lost_of(id).map(|heard| heard.last).fold(shown.dots.last(id), u64::max);
        // Whoever has an edit of a later id has the same edits of the earlier ones.
        let names = |first: Dot| Dot::new(first.replica(), last_of(first.replica())).filter(|last| *last >= first);
        let Some(named) = self.checkpoint_firsts().into_iter().rev().find_map(names) else { return Finding::Nothing };
        let id = named.replica();
        let differing = shown.entries.map(|entries| self.state.equivocations(entries)).unwrap_or_default();
        let made = lost_of(id).filter_map(|heard| self.openings.went_on_at(*heard));
        let made = made.chain(differing.into_iter().filter(|dot| dots.contains(*dot)));
        let is_of_id = |dot: &Dot| dot.replica() == id;
        let suspicion = &mut self.suspicion;
        suspicion.made_elsewhere = made.chain(suspicion.made_elsewhere).filter(is_of_id).min();
        if named.counter() > dots.last(id) || lost_of(id).next().is_some() || suspicion.made_elsewhere.is_some() {
            suspicion.other_run = suspicion.other_run.filter(is_of_id).max(Some(named));
        }
        let named = *suspicion.named.insert(suspicion.named.filter(is_of_id).map_or(named, |before| before.max(named)));

        self.close_record(now);
        for first in self.checkpoint_firsts().into_iter().filter(|first| first.replica() == id && *first <= named) {
            let dot = DotSet::from_iter([first]);
            match shown.records.iter().find(|record| record.own.touches(&dot)).zip(self.own_hash(first)) {
                _ if faulty!(self.config, ReissuedWithoutProof) => return Finding::Clash(first),
                Some((theirs, mine)) if theirs.hash64() != mine => return Finding::Clash(first),
                Some(_) => self.keep_dots_of_opening(first),
                None => return Finding::Open(first),
            }
        }
        self.suspicion.named = None;
        Finding::Same
    }

    /// No record can be compared. Returns whether edits were issued again all the same.
    ///
    /// Only edits that can't have been in the copy may move. Those are the edits from the opening on in which the two runs are
    /// known to differ, or else the edits of this run.
    fn go_by_signs(&mut self, now: Now) -> bool {
        let Some(other_run) = self.suspicion.other_run else { return false };
        let first = match self.suspicion.made_elsewhere {
            Some(made) if self.received.contains(made) => {
                let of_id = self.checkpoint_firsts().into_iter().filter(|first| first.replica() == made.replica());
                of_id.reduce(|earlier, later| if later <= made { later } else { earlier })
            }
            _ => self.first_of_this_run(other_run.replica()).filter(|first| *first <= other_run),
        };
        first.is_some_and(|first| self.reissue(first, now))
    }

    /// Opens the repairs that were declined. Returns false, as nothing is held back any more.
    fn stop_waiting(&mut self, now: Now) -> bool {
        self.suspicion.all_wait_until = Some(now.steady);
        self.partners(|_, _| true).into_iter().for_each(|peer| self.repair_with(peer, now));
        false
    }

    /// Ends the repair that a message belongs to, so that neither side waits for it.
    fn decline(&mut self, from: PeerId, message: &Message<S>, now: Now) {
        let tries_left = self.peers.get(&from).map_or(0, |peer| peer.tries_left);
        match message {
            Message::Hello(hello) => {
                self.send(from, Message::Cancel { repair: hello.repair, reason: CancelReason::Busy });
                self.drop_repair(from, now);
            }
            Message::Summary(_) | Message::Same(_) => self.give_up_repair(from, now),
            _ => {}
        }
        // The link is not to blame, so the edits go on waiting.
        self.peers.get_mut(&from).into_iter().for_each(|peer| peer.tries_left = tries_left);
        if self.reissued().is_some() {
            self.repair_anew(now);
        } else if matches!(message, Message::Hello(_)) {
            self.peek_again(from, now);
        }
    }

    /// The greatest counter of an own id that the sender of a message shows to know.
    fn last_named(&self, from: PeerId, message: &Message<S>, me: ReplicaId) -> u64 {
        let in_summary = |summary: &crate::SummaryOf| summary.received.last(me).max(summary.ahead.last(me));
        match message {
            Message::Push(records) => last_in(records, me),
            Message::Have(theirs) => theirs.last(me),
            Message::Known(rows) => {
                let others = rows.iter().filter(|(id, _)| *id != me && *id != self.id());
                others.map(|(_, has)| has.last(me)).max().unwrap_or(0)
            }
            Message::Ask(ask) => ask.need.last(me),
            Message::Answer(answer) => answer.frontier.last(me),
            Message::Heard(heard) if heard.replica == me && self.openings.is_behind(*heard) => heard.last,
            Message::Hello(hello) if hello.received_hash == self.sketch.key().set(&self.received) => {
                self.received.last(me)
            }
            Message::Hello(hello) => hello.summary.as_deref().map_or(0, in_summary),
            Message::Summary(summary) => in_summary(summary),
            Message::Same(repair) => self.repairs.told_in(from, *repair).map_or(0, |told| told.last(me)),
            _ => 0,
        }
    }

    /// Asks a peer for its record of a dot, once or `again`. Returns false if it is no use to wait for that.
    fn ask_for_proof(&mut self, link: PeerId, first: Dot, again: bool, now: Now) -> bool {
        let dot = DotSet::from_iter([first]);
        let has_record = self.own_hash(first).is_some();
        let can_prove = |kind| kind == LinkKind::Stream || kind == LinkKind::Datagram && has_record;
        let peer = self.peers.get_mut(&link).filter(|peer| can_prove(peer.kind));
        let Some(peer) = peer else { return false };
        let asked = peer.proof.filter(|(asked, _)| *asked == first);
        let (_, due) = *peer.proof.insert(asked.unwrap_or((first, now.steady + PROOF_WITHIN)));
        self.suspicion.all_wait_until.get_or_insert(due);
        if asked.is_none() || now.steady < due && again {
            if has_record {
                self.send(link, Message::Want(dot));
            } else {
                self.peek(link, first, now);
            }
        }
        now.steady < due
    }
}

/// The greatest counter of an id that these records name.
fn last_in<S: DotStore>(records: &[Arc<Record<S>>], id: ReplicaId) -> u64 {
    let in_record = |record: &Arc<Record<S>>| {
        let own = if record.own.replica == id { record.own.last } else { 0 };
        let removed = if let Payload::Edit(delta) = &record.payload { delta.retired().last(id) } else { 0 };
        own.max(removed).max(record.after.last(id))
    };
    records.iter().map(in_record).max().unwrap_or(0)
}
