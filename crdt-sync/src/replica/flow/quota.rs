//! Applies the quota to what writers bring, before it is merged, and so before it is acknowledged.
//!
//! A record that does not fit is dropped, and the writer's later records cannot pass without it. So the server repairs with
//! that writer by state, not by log. That yields the sum of all its waiting edits, deletions included, which passes or is refused
//! as one. The next attempt comes when the writer has deleted something, or there is room.

use crdt_core::DotSet;

use crate::model::{DeltaOps as _, Model};
use crate::replica::Replica;
use crate::replica::delivery::inbox::missing_cause;
use crate::replica::links::peer::Rank;
use crate::replica::quota::{Excess, Overflow, size_of, upload_bytes_max};
use crate::types::{Event, Now, Open, OverQuota, PeerId};
use crate::wire::{CancelReason, Fate, Message, Payload, Record, RepairId, SlotMessage, TransferMessage};

impl<S: Model> Replica<S> {
    /// Limits the [size](Self::data_bytes) to which [writers](Self::limit_to_writing) may bring the data.
    ///
    /// Edits beyond it are neither merged nor acknowledged. Their writer keeps them, reports [`Event::OverQuota`], and goes on
    /// reading. All its waiting edits pass together as soon as they fit, or remove as much as they add. Own edits, parcels and
    /// servers are never refused. The size is estimated, within about 2 %.
    pub fn set_quota(&mut self, bytes_max: u64) {
        self.quota.set(bytes_max);
    }

    /// Has the quota also limit the memory that the data takes. `seed` is a random number.
    #[cfg(feature = "relay")]
    pub(crate) fn limit_memory(&mut self, bytes_max: u64, seed: u64) {
        self.quota.limit_memory(bytes_max, seed);
    }

    /// Changes that limit.
    #[cfg(feature = "relay")]
    pub(crate) fn set_memory_quota(&mut self, bytes_max: u64) {
        self.quota.set_memory(bytes_max);
    }

    /// The size of the data as a quota counts it: its encoded bytes, and 8 more for each entry. This encodes the whole state.
    pub fn data_bytes(&mut self) -> u64 {
        self.quota.measure::<S>(&self.state)
    }

    /// The entries that unfinished repairs have brought.
    #[cfg(feature = "relay")]
    pub(crate) fn unmerged(&self) -> crate::repair::Amount {
        self.delivery.repairs.unmerged()
    }

    /// The bytes of long messages that have arrived in part.
    #[cfg(feature = "relay")]
    pub(crate) fn unfinished_bytes(&self) -> usize {
        self.links.unfinished_bytes()
    }

    /// The body of [`check_quota`](Self::check_quota).
    pub(super) fn check_delta(&mut self, delta: &S::Delta) -> Result<(), OverQuota> {
        self.quota.check::<S>(&self.state, delta).map_err(|excess| excess.over)
    }

    fn quota_of(&self, link: PeerId) -> Option<u64> {
        self.quota.bytes_max().filter(|_| self.view().rank(link) == Rank::Writer)
    }

    /// Returns whether a message may be handled.
    pub(super) fn ration(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        let (Some(bytes_max), Some(peer)) = (self.quota_of(from), self.links.get(from)) else { return true };
        let received = self.journal.received();
        let is_only_ahead = |hash| {
            let mut all = received.clone();
            all.union_with(&peer.acked) && self.journal.sketch().key().set(&all) == hash
        };
        match (message, self.quota.bars(from)) {
            // Edits without a record may be deletions.
            (Message::Have(dots), _) if self.quota.holds(from) && !dots.difference(received).is_subset(&peer.acked) => {
                self.quota.hold(from, true);
                true
            }
            // It lacks nothing, so it would only send the same again.
            (Message::Hello(hello), Some(_)) if is_only_ahead(hello.received_hash) => {
                self.end_repair(from, hello.repair, now);
                false
            }
            (Message::Transfer(repair, TransferMessage::Offer { done: 0, .. }), Some(over)) => {
                self.end_repair(from, *repair, now);
                self.say_over_quota(from, over);
                false
            }
            (Message::Entries { repair, entries, .. }, _) => self.ration_upload(from, *repair, entries, bytes_max, now),
            (Message::Slot(SlotMessage::Propose { call, value, .. }), _) => {
                let Payload::Edit(delta) = &value.payload else { return true };
                // If its slot is taken, it has to hear by which commit.
                let is_open = value.own.first > self.view().slot();
                let Some(over) = self.check_delta(delta).err().filter(|_| is_open) else { return true };
                self.say_over_quota(from, over);
                self.send(from, Message::Slot(SlotMessage::Proposed { call: *call, fate: Fate::Dropped }));
                false
            }
            _ => true,
        }
    }

    /// Bounds the stage. An upload may replace all the data, so only its own size can refuse it early.
    fn ration_upload(&mut self, from: PeerId, repair: RepairId, entries: &S::Delta, bytes_max: u64, now: Now) -> bool {
        match self.check_upload(from, repair, entries, bytes_max, now) {
            Ok(()) => return true,
            Err(Overflow::Upload(over)) => self.refuse_repair(from, repair, Excess::of_upload(over), now),
            Err(Overflow::Stage) => {
                self.quota.postpone(from, now);
                self.end_repair(from, repair, now);
                self.step_repair(None, now, |repairs, _, actions| repairs.clear_stage(actions));
            }
            #[cfg(feature = "relay")]
            Err(Overflow::Turn) => {
                self.quota.postpone(from, now);
                self.end_repair(from, repair, now);
                self.step_repair(Some(from), now, |repairs, _, actions| repairs.discard(from, false, actions));
            }
        }
        false
    }

    #[cfg_attr(not(feature = "relay"), allow(unused_variables, reason = "only a relay limits the memory of entries"))]
    fn check_upload(
        &mut self,
        from: PeerId,
        repair: RepairId,
        entries: &S::Delta,
        bytes_max: u64,
        now: Now,
    ) -> Result<(), Overflow> {
        if let Some((came, staged)) = self.delivery.repairs.taken(from, repair) {
            let ceiling = self.quota.ceiling::<S>(&self.state);
            if size_of(came) > upload_bytes_max(ceiling) {
                return Err(Overflow::Upload(OverQuota { bytes: size_of(came), bytes_max }));
            }
            if size_of(staged) > ceiling.saturating_mul(3) {
                return Err(Overflow::Stage);
            }
        }

        #[cfg(feature = "relay")]
        if let Some(arrived) = self.delivery.repairs.arrived(from, repair) {
            self.quota.check_upload::<S>(&self.state, (from, repair), &arrived, entries, now)?;
        }
        Ok(())
    }

    /// Returns whether a pushed record may be taken in.
    pub(super) fn ration_record(&mut self, from: PeerId, record: &Record<S>) -> bool {
        let (Some(_), Payload::Edit(delta)) = (self.quota_of(from), &record.payload) else { return true };
        let passes = if missing_cause(record, self.journal.received(), self.config.mode).is_some() {
            !self.quota.holds(from) && self.quota.may_park::<S>(&self.state, delta, self.delivery.inbox.bytes())
        } else {
            self.check_delta(delta).is_ok()
        };
        if !passes {
            self.quota.hold(from, !delta.retired().is_empty());
        }
        passes
    }

    /// Returns whether the result of a repair may be merged. If not, that repair has ended.
    pub(super) fn ration_repair(
        &mut self,
        from: PeerId,
        repair: RepairId,
        delta: &S::Delta,
        received: &DotSet,
        now: Now,
    ) -> bool {
        let Some(excess) = self.quota_of(from).and_then(|_| self.quota.check::<S>(&self.state, delta).err()) else {
            return true;
        };
        self.note_peer_has(from, received, now);
        self.refuse_repair(from, repair, excess, now);
        false
    }

    fn refuse_repair(&mut self, peer: PeerId, repair: RepairId, excess: Excess, now: Now) {
        self.quota.refuse(peer, excess, now);
        self.end_repair(peer, repair, now);
        self.step_repair(Some(peer), now, |repairs, _, actions| repairs.discard(peer, excess.is_early, actions));
        self.say_over_quota(peer, excess.over);
    }

    /// Not "too large": an older peer would then not bring its deletions for ten minutes.
    fn end_repair(&mut self, peer: PeerId, repair: RepairId, now: Now) {
        self.send(peer, Message::Cancel { repair, reason: CancelReason::Busy });
        self.drop_repair(peer, now);
    }

    fn say_over_quota(&mut self, peer: PeerId, over: OverQuota) {
        self.events.push_back(Event::WriterOverQuota { peer, over });
        if self
            .links
            .get(peer)
            .and_then(|peer| peer.open.as_ref())
            .is_some_and(|open| open.features & Open::TRANSFERS != 0)
        {
            self.send(peer, Message::OverQuota(over));
        }
    }

    pub(super) fn told_over_quota(&mut self, peer: PeerId, over: OverQuota, now: Now) {
        self.events.push_back(Event::OverQuota { peer, over });
        // Only a repair ends the refusal, so the link must not rest.
        self.links.set_behind(peer, true);
        // After a refused commit it succeeds at once. If the server had opened a refused repair, it brings the server's part.
        if self.quota.note_refusal(peer, over) {
            self.repair_with(peer, now);
        }
    }

    /// A repair has succeeded. Records that were dropped while it ran are asked for again.
    pub(super) fn end_hold(&mut self, link: PeerId, now: Now) {
        let held = self.links.get(link).filter(|_| self.quota.holds(link));
        self.quota.forget(link);
        if let Some(peer) = held {
            self.delivery.gaps.hear(&peer.acked);
            self.notice_gaps(now);
        }
    }

    pub(super) fn look_at_quota(&mut self, now: Now) {
        if self.quota.bytes_max().is_none() {
            return;
        }
        for peer in self.quota.take_attempts::<S>(&self.state, &|peer| self.delivery.repairs.is_open(peer), now) {
            self.delivery.repairs.avoid_log(peer, now.steady);
            self.repair_with(peer, now);
        }
    }
}
