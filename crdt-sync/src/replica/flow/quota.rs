//! Applies the quota to what writers bring, before it is merged, and so before it is acknowledged.
//!
//! A record that does not fit is dropped, and the writer's later records cannot pass without it. So the server repairs
//! with that writer by state, not by log. That yields the sum of all its waiting edits, deletions included, which
//! passes or is refused as one. The next attempt comes when the writer has deleted something, or there is room.
//!
//! Such a writer is *held*. `replica/quota.rs` has the accounting.

use crdt_core::clocks::DotSet;

use crate::model::{DeltaOps as _, Model};
use crate::primitives::{Event, Now, Open, OverQuota, PeerId};
use crate::replica::Replica;
use crate::replica::delivery::inbox::missing_cause;
use crate::replica::links::peer::Rank;
use crate::replica::quota::{Excess, Overflow, size_of, upload_bytes_max};
use crate::wire::{CancelReason, Fate, Message, Payload, Record, RepairId, SlotMessage, TransferMessage};

/// The stage may take this many times the largest size that the data may reach.
const STAGE_PER_CEILING: u64 = 3;

impl<S: Model> Replica<S> {
    /// Limits the size to which [writers](Self::limit_to_writing) may bring the data.
    ///
    /// Edits beyond it are neither merged nor acknowledged. Their writer keeps them, reports [`Event::OverQuota`], and goes on
    /// reading. All its waiting edits pass together as soon as they fit, or remove as much as they add. Own edits, parcels and
    /// servers are never refused.
    ///
    /// The size is that of the encoded data, and 8 bytes more for each entry. It is estimated, within about 2 %.
    pub fn set_quota(&mut self, bytes_max: u64) {
        self.quota.set(bytes_max);
    }

    /// Checks that the data would stay within the quota if this delta were merged.
    pub(super) fn check_delta(&mut self, delta: &S::Delta) -> Result<(), OverQuota> {
        self.quota.check::<S>(&self.state, delta).map_err(|excess| excess.over)
    }

    /// Returns the quota that applies to the peer on this link. Only writers have one.
    fn quota_of(&self, link: PeerId) -> Option<u64> {
        let bytes_max = self.quota.bytes_max()?;
        if self.view().rank(link) == Rank::Writer { Some(bytes_max) } else { None }
    }

    /// Applies the quota to a message. Returns true if it must be dropped, in which case its repair or proposal has
    /// been refused. Pushed records are checked later, one by one.
    pub(super) fn exceeds_quota(&mut self, from: PeerId, message: &Message<S>, now: Now) -> bool {
        let (Some(bytes_max), Some(peer)) = (self.quota_of(from), self.links.get(from)) else { return false };
        let received = self.journal.received();

        // A `Hello` has the hash of all that its sender has received. `acked` is what the writer was known to have,
        // with its refused edits. So a match means that it has what is here, those edits, and nothing else.
        // `union_with` returns whether that has added any dot.
        let has_only_refused_edits = |hash| {
            let mut all = received.clone();
            all.union_with(&peer.acked) && self.journal.sketch().key().set(&all) == hash
        };

        // `bars` gives the writer's last refusal, unless its next attempt is due.
        match (message, self.quota.bars(from)) {
            // A held writer announces edits that are new here. They may be deletions, so it gets another attempt.
            (Message::Have(dots), _) if self.quota.holds(from) && !dots.difference(received).is_subset(&peer.acked) => {
                self.quota.hold(from, true);
                false
            }
            // A refused writer opens a repair although it has nothing new and lacks nothing. It would only send the
            // same edits again.
            (Message::Hello(hello), Some(_)) if has_only_refused_edits(hello.received_hash) => {
                self.cancel_repair_as_busy(from, hello.repair, now);
                true
            }

            // A refused writer must not start its upload again before its next attempt is due.
            (Message::Transfer(repair, TransferMessage::Offer { done: 0, .. }), Some(over)) => {
                self.cancel_repair_as_busy(from, *repair, now);
                self.report_over_quota(from, over);
                true
            }
            (Message::Entries { repair, entries, .. }, _) => {
                self.upload_exceeds_quota(from, *repair, entries, bytes_max, now)
            }
            (Message::Slot(SlotMessage::Propose { call, value, .. }), _) => {
                let Payload::Edit(delta) = &value.payload else { return false };
                // A proposed commit is refused only while its place in the order (its slot) is undecided. Otherwise the
                // writer has to hear which commit has won.
                let is_open = value.own.first > self.view().slot();
                let Err(over) = self.check_delta(delta) else { return false };
                if !is_open {
                    return false;
                }
                self.report_over_quota(from, over);
                self.send(from, Message::Slot(SlotMessage::Proposed { call: *call, fate: Fate::Dropped }));
                true
            }
            _ => false,
        }
    }

    /// Checks the next entries of an upload, which bounds the stage. Returns true if that has ended the repair. An
    /// upload may replace all the data, so only its own size can refuse it early.
    fn upload_exceeds_quota(
        &mut self,
        from: PeerId,
        repair: RepairId,
        entries: &S::Delta,
        bytes_max: u64,
        now: Now,
    ) -> bool {
        match self.check_upload(from, repair, entries, bytes_max, now) {
            Ok(()) => return false,
            Err(Overflow::Upload(over)) => self.refuse_repair(from, repair, Excess::of_upload(over), now),

            // Leftovers of other repairs are in the way. They are dropped, and the writer retries.
            Err(Overflow::Stage) => {
                self.quota.postpone(from, now);
                self.cancel_repair_as_busy(from, repair, now);
                self.step_repair(None, now, |repairs, _, actions| repairs.clear_stage(actions));
            }

            // Another writer's large upload has to end first. This one is dropped, and its writer retries after a
            // pause.
            #[cfg(feature = "relay")]
            Err(Overflow::Turn) => {
                self.quota.postpone(from, now);
                self.cancel_repair_as_busy(from, repair, now);
                self.step_repair(Some(from), now, |repairs, _, actions| repairs.discard(from, false, actions));
            }
        }

        true
    }

    /// Checks the size of an upload so far, and that of the stage. At a relay, it also checks the memory that they
    /// would take with these `entries`.
    #[cfg_attr(not(feature = "relay"), allow(unused_variables, reason = "only a relay limits the memory of entries"))]
    fn check_upload(
        &mut self,
        from: PeerId,
        repair: RepairId,
        entries: &S::Delta,
        bytes_max: u64,
        now: Now,
    ) -> Result<(), Overflow> {
        // Only a transfer has these sizes: what it has brought so far, and what the whole stage holds.
        if let Some((uploaded, staged)) = self.delivery.repairs.taken(from, repair) {
            let ceiling = self.quota.ceiling::<S>(&self.state);
            if size_of(uploaded) > upload_bytes_max(ceiling) {
                return Err(Overflow::Upload(OverQuota { bytes: size_of(uploaded), bytes_max }));
            }
            if size_of(staged) > ceiling.saturating_mul(STAGE_PER_CEILING) {
                return Err(Overflow::Stage);
            }
        }

        // `arrived` is the entries that wait for the end of this repair, in its buffer and in the stage.
        #[cfg(feature = "relay")]
        if let Some(arrived) = self.delivery.repairs.arrived(from, repair) {
            self.quota.check_upload::<S>(&self.state, (from, repair), &arrived, entries, now)?;
        }
        Ok(())
    }

    /// Applies the quota to a pushed record. Returns true if it must be dropped, in which case its writer is held.
    pub(super) fn record_exceeds_quota(&mut self, from: PeerId, record: &Record<S>) -> bool {
        let (Some(_), Payload::Edit(delta)) = (self.quota_of(from), &record.payload) else { return false };

        // A record that has to wait for its causes is merged later without a check, so it needs ample room now.
        let fits = if missing_cause(record, self.journal.received(), self.config.mode).is_some() {
            !self.quota.holds(from) && self.quota.may_park::<S>(&self.state, delta, self.delivery.inbox.bytes())
        } else {
            self.check_delta(delta).is_ok()
        };

        // A record that removes entries may make room, so it earns its writer another attempt.
        if !fits {
            self.quota.hold(from, !delta.retired().is_empty());
        }
        !fits
    }

    /// Applies the quota to the result of a repair. Returns true if it must not be merged, in which case that repair
    /// has ended.
    pub(super) fn repair_exceeds_quota(
        &mut self,
        from: PeerId,
        repair: RepairId,
        delta: &S::Delta,
        received: &DotSet,
        now: Now,
    ) -> bool {
        if self.quota_of(from).is_none() {
            return false;
        }
        let Err(excess) = self.quota.check::<S>(&self.state, delta) else { return false };

        // Remember which dots were refused, so that a mere repetition can be recognised.
        self.note_peer_has(from, received, now);
        self.refuse_repair(from, repair, excess, now);
        true
    }

    /// Ends a repair whose edits do not fit: holds its writer, discards its entries, and reports the excess to both
    /// ends.
    fn refuse_repair(&mut self, peer: PeerId, repair: RepairId, excess: Excess, now: Now) {
        self.quota.refuse(peer, excess, now);
        self.cancel_repair_as_busy(peer, repair, now);

        // An upload that is refused `is_early`, before its end, has left its entries in the stage.
        self.step_repair(Some(peer), now, |repairs, _, actions| repairs.discard(peer, excess.is_early, actions));
        self.report_over_quota(peer, excess.over);
    }

    /// Cancels a repair. The reason is not "too large": an older peer would then not bring its deletions for ten
    /// minutes.
    fn cancel_repair_as_busy(&mut self, peer: PeerId, repair: RepairId, now: Now) {
        self.send(peer, Message::Cancel { repair, reason: CancelReason::Busy });
        self.drop_repair(peer, now);
    }

    /// Reports a refusal to the application, and to the writer if its release knows that message.
    fn report_over_quota(&mut self, peer: PeerId, over: OverQuota) {
        self.events.push_back(Event::WriterOverQuota { peer, over });

        // The feature bit for transfers also says that the peer knows `OverQuota`.
        if self
            .links
            .get(peer)
            .and_then(|peer| peer.open.as_ref())
            .is_some_and(|open| open.features & Open::TRANSFERS != 0)
        {
            self.send(peer, Message::OverQuota(over));
        }
    }

    /// Handles a server's notice that this replica's edits exceed its quota.
    pub(super) fn handle_over_quota(&mut self, peer: PeerId, over: OverQuota, now: Now) {
        self.events.push_back(Event::OverQuota { peer, over });
        // Only a successful repair ends the refusal. Marking the link as behind keeps its periodic repairs from
        // pausing.
        self.links.set_behind(peer, true);
        // After the first refusal, open a repair. It succeeds at once if only a proposed commit was refused. If the
        // server had opened the refused repair, this one brings the server's part.
        if self.quota.note_refusal(peer, over) {
            self.repair_with(peer, now);
        }
    }

    /// Stops holding a writer after a successful repair. Records that were dropped while it ran are asked for again.
    pub(super) fn end_hold(&mut self, link: PeerId, now: Now) {
        let was_held = self.quota.holds(link);
        self.quota.forget(link);
        if was_held && let Some(peer) = self.links.get(link) {
            // Note all that the writer is known to have, so that the part which is missing here gets requested.
            self.delivery.gaps.hear(&peer.acked);
            self.notice_gaps(now);
        }
    }

    /// Opens a repair by state with each held writer that is due for another attempt.
    pub(super) fn retry_held_writers(&mut self, now: Now) {
        if self.quota.bytes_max().is_none() {
            return;
        }
        for peer in self.quota.take_attempts::<S>(&self.state, &|peer| self.delivery.repairs.is_open(peer), now) {
            // Records from the log would be judged one by one again.
            self.delivery.repairs.avoid_log(peer, now.steady);
            self.repair_with(peer, now);
        }
    }
}
