//! Proposals whose slots a sequencer decides. The driver talks to it, and brings its entries here.
//!
//! A record takes effect only after the edits that it is based on. If only a dead node had those, no commit could ever
//! follow. So an [`Entry`] carries, as a parcel, the edits that the entry before it did not depend on.

use std::sync::Arc;

use crdt_core::clocks::DotSet;

use crate::model::Model;
use crate::primitives::{Now, SequencerError};
use crate::replica::Replica;
use crate::replica::flow::receive::News;
use crate::wire::{Entry, ParcelError, Payload, Record};

/// An entry carries no larger parcel. By default, etcd refuses requests above 1.5 MiB.
const CAUSES_BYTES_MAX: usize = 512 << 10;

impl<S: Model> Replica<S> {
    /// Returns how the last exchange with the sequencer went, or `None` if there is no sequencer.
    pub(crate) fn sequencer(&self) -> Option<&Result<(), SequencerError>> {
        self.voting.sequencer()
    }

    /// Stores how an exchange with the sequencer went. From the first call on, this replica takes no part in votes on
    /// slots.
    pub(crate) fn note_sequencer(&mut self, went: Result<(), SequencerError>) {
        self.voting.note_sequencer(went);
    }

    pub(crate) fn needs_sequencer(&self) -> bool {
        self.is_sequenced() && self.order.has_proposals()
    }

    /// Returns the last dot of the commits that are here without a gap.
    pub(crate) fn head(&self) -> u64 {
        crate::wire::prefix::without_gap(self.journal.received(), self.voting.group(), self.view().slot())
    }

    pub(crate) fn commits_to(&self, head: u64) -> DotSet {
        self.voting.slots_to(head)
    }

    /// Returns the last dot of the commits that all active replicas have on disk. 0 if this replica knows no other one.
    pub(crate) fn stable_head(&self) -> u64 {
        let head = self.stable().last(self.voting.group());
        if self.view().all_have(&self.voting.slots_to(head)) { head } else { 0 }
    }

    /// Returns the entry for the open slot, still without its causes. A commit that somebody waits for goes first.
    pub(crate) fn next_entry(&self) -> Option<Entry<S>> {
        self.order.next_entry(&self.view())
    }

    /// Returns a parcel that brings the causes of this record to whoever has `base`. If they are too large, it is
    /// empty, and another replica must have them.
    pub(crate) fn pack_causes(
        &mut self,
        record: &Record<S>,
        base: &DotSet,
        now: Now,
    ) -> Result<Vec<u8>, SequencerError> {
        let parcel = self.export_since(base, CAUSES_BYTES_MAX, now).ok().map(|(parcel, _)| parcel);
        let parcel = parcel.filter(|parcel| parcel.len() <= CAUSES_BYTES_MAX);
        let is_shared = || self.roster.active().any(|(id, known)| id != self.id() && known.has(&record.after));
        parcel.or_else(|| is_shared().then(Vec::new)).ok_or(SequencerError::CausesUnshared)
    }

    /// Notes that the record is about to be sent, and so may get its slot. Returns false if it was given up: then it
    /// must not be sent.
    pub(crate) fn let_out(&mut self, record: &Arc<Record<S>>, now: Now) -> bool {
        self.with_order(now, |order, cx| order.let_out(cx, record))
    }

    /// Returns the first dot of a proposal whose slot came by a repair, which does not say whose record had it.
    pub(crate) fn unsettled(&self) -> Option<u64> {
        self.order.unsettled(&self.view())
    }

    /// Ends the proposals that still wait for the slot that begins at the counter `first`. The driver calls this after
    /// it has read that slot again. If proposals are left then, the sequencer has trimmed the entry, and nobody can say
    /// who won.
    pub(crate) fn give_up_slot(&mut self, first: u64, now: Now) {
        self.order.forget_slot(first);
        self.process_pending(now);
    }

    /// Validates an entry of the sequencer, imports the causes that it carries, and applies its record. If causes are
    /// still missing, the record waits for them like a pushed one.
    pub(crate) fn take_entry(&mut self, entry: &Entry<S>, now: Now) -> Result<(), SequencerError> {
        let record = &entry.record;

        // Commits are edits under a shared id, `voting.group()`.
        if record.own.replica != self.voting.group() || !matches!(record.payload, Payload::Edit(_)) {
            return Err(SequencerError::damaged("an entry is no commit of this scope"));
        }

        self.view().check_record(record).map_err(SequencerError::damaged)?;
        // Import the causes also if they seem to be here, but have the dots of own edits that were never sent. If this
        // store is an older copy, those dots name other edits.
        if !entry.causes.is_empty()
            && (!record.after.is_subset(self.journal.received()) || self.rescue.names_unshown(&self.view(), record))
        {
            match self.import(&entry.causes, now) {
                // `Gap` means that the parcel builds on edits that are not here. Peers can still bring the causes then.
                Ok(_) | Err(ParcelError::Gap) => {}
                Err(error) if error.is_newer() => return Err(SequencerError::Newer(error.to_string())),
                Err(error) => return Err(SequencerError::damaged(error)),
            }
        }

        // Check the record for signs that this replica's id is used elsewhere. Then apply it, unless it waits already.
        // One that is here is only compared with the log.
        self.check_named(record, now);
        let mut news = News::default();
        if record.own.is_within(self.journal.received()) {
            self.compare_repeated(record, &mut news);
        } else if !self.delivery.inbox.holds(record.own) {
            self.deliver_or_park(Arc::clone(record), None, &mut news, now);
            self.notice_gaps(now);
        }

        self.report_news(news);
        self.commit(now);
        self.process_pending(now);
        Ok(())
    }
}
