//! Exports and imports parcels, which synchronise replicas without a link, for example through files.
//!
//! One replica exports a request that says what it has. Another answers with a parcel: the messages that a repair would
//! send, packed into one byte string. A parcel also names [openings](crate::primitives::Opening), by which a writer
//! notices that its store was restored from an older copy.

use std::borrow::Cow;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::receive::News;
use crate::model::Model;
use crate::primitives::{Now, Ticket};
use crate::repair::parcel::{Asked, Carried, CarriedNews, ask, read, tell};
use crate::replica::Replica;
use crate::replica::delivery::inbox::{in_causal_order, missing_cause};
use crate::replica::rescue::Rescue;
use crate::replica::rescue::id_conflict::Shown;
use crate::wire::parcel::{Kind, Unpacked, pack, unpack};
use crate::wire::{Message, ParcelError, Record};

/// Bytes of a row of the table of retired replicas: an id, its place in the dictionary, a counter.
const RETIREMENT_BYTES: usize = 32;

impl<S: Model> Replica<S> {
    /// Exports a request: bytes that say what this replica has. A peer answers them with [`export`](Self::export), and
    /// [`import`](Self::import) accepts the answer, at any later time. Send the bytes only once the ticket is durable.
    ///
    /// The request takes a few bytes for each replica that ever wrote, whatever the size of the state. Up to 32 entries of
    /// about 20 bytes each help to notice a store that was restored from an older copy.
    ///
    /// # Errors
    /// If the store has failed, or the request would not fit a frame.
    pub fn export_request(&mut self, now: Now) -> Result<(Vec<u8>, Ticket), ParcelError> {
        self.commit_before_parcel(now)?;
        // The peer may have other edits under dots that can still be issued again. Its answer should bring them.
        let doubted = self.rescue.reissuable(&self.state);
        let summary = self.with_repairs(None, now, |_, view| ask(&doubted, view));
        let messages = core::iter::once(summary);
        let messages =
            messages.chain(self.rescue.openings_for_parcel(&self.view(), &[]).into_iter().map(Message::Heard));
        let bytes = pack(Kind::Request, self.parcel_greeting(), messages.collect(), u32::MAX, &self.config)?;
        Ok((bytes, self.journal.last_ticket()))
    }

    /// Exports a parcel with everything that the sender of this request lacks, including removals. Send the bytes only
    /// once the ticket is durable.
    ///
    /// The parcel holds either the missing records, or the missing entries and at most one bit for each edit that both
    /// replicas know. A replica that has learnt nothing in between answers the same request with the same bytes. The replica does not assume that the
    /// peer ever receives the parcel.
    ///
    /// # Errors
    /// If the bytes are not a valid request for this replica's data, or the parcel would be larger than
    /// [`staged_bytes_max`](crate::Limits::staged_bytes_max). Nothing has changed.
    pub fn export(&mut self, request: &[u8], now: Now) -> Result<(Vec<u8>, Ticket), ParcelError> {
        self.commit_before_parcel(now)?;
        let Unpacked { open, mut messages } = self.unpack(Kind::Request, request)?;
        let (Some((Message::Summary(summary), _)), None) =
            (messages.next(self.data_type())?, messages.next(self.data_type())?)
        else {
            return Err(ParcelError::Contradictory);
        };

        let asked = self.with_repairs(None, now, |_, view| Asked::read(*summary, view));
        let asked = asked.map_err(|reason| ParcelError::of(reason, &self.config))?;
        // A replica that was put back hears of its own dots here.
        self.reissue_on_conflict(&Shown { openings: &messages.openings, ..Shown::of(asked.received()) }, now);
        self.check_identity(asked.received(), now);
        self.with_rescue(|rescue, cx| rescue.check_unshown(cx, asked.received()));

        // Whoever asks may be allowed only to read. So nothing that it says of others is kept.
        for opening in &messages.openings {
            self.judge_opening(*opening, now);
        }
        let ids = [open.replica, open.former.unwrap_or(open.replica)];
        self.export_answer(&asked, &ids, self.config.limits.staged_bytes_max, open.frame_bytes_max, now)
    }

    /// Exports all data as a parcel that any peer can import, without a request.
    ///
    /// # Errors
    /// As [`export`](Self::export).
    pub fn export_all(&mut self, now: Now) -> Result<(Vec<u8>, Ticket), ParcelError> {
        self.commit_before_parcel(now)?;
        self.export_answer(&Asked::nothing(), &[], self.config.limits.staged_bytes_max, u32::MAX, now)
    }

    /// Imports a parcel that a peer made with [`export`](Self::export) or [`export_all`](Self::export_all). Afterwards
    /// this replica has everything that the peer had. The import is atomic: all or nothing.
    ///
    /// Returns the dots that are new here; importing a parcel again changes nothing and returns none. The data is on
    /// disk once the ticket is durable.
    ///
    /// The parcel may be old. Data that was removed here meanwhile stays removed. Connected peers receive the new
    /// edits, too.
    ///
    /// # Errors
    /// If the bytes are not a valid parcel for this replica; see [`ParcelError`]. The data has not changed.
    pub fn import(&mut self, parcel: &[u8], now: Now) -> Result<(DotSet, Ticket), ParcelError> {
        self.commit_before_parcel(now)?;
        let mut unpacked = self.unpack(Kind::Answer, parcel)?;
        let contents = self.with_repairs(None, now, |_, view| read(&mut unpacked.messages, view))?;
        if self.reissue_on_conflict_with_parcel(&contents, &unpacked.messages.openings, now) {
            // It was read against the old dots.
            return self.import(parcel, now);
        }

        let Carried { received, frontier, news, retirements } = contents;
        let fresh = received.difference(self.journal.received());
        self.with_rescue(|rescue, cx| rescue.check_unshown(cx, &received));
        match news {
            CarriedNews::Records(records) => {
                self.check_records(&records, &received)?;
                self.take_records(records, now);
            }
            CarriedNews::Merge(None) => return Err(ParcelError::Gap),
            CarriedNews::Merge(Some(delta)) => {
                self.merge_remote_state(Cow::Owned(delta), &received, &frontier, None, now)
            }
        }

        self.check_identity(&received, now);
        self.take_parcel_openings(unpacked.open.replica, &unpacked.messages.openings, now);
        for (replica, last) in &retirements {
            self.check_used(*replica, *last, now);
        }
        self.take_retirements(retirements);
        self.notice_gaps(now);
        self.commit(now);
        self.process_pending(now);
        Ok((fresh, self.journal.last_ticket()))
    }

    /// Checks a parcel for other edits under the dots of unsent own ones. Returns whether the own ones got new dots.
    fn reissue_on_conflict_with_parcel(
        &mut self,
        contents: &Carried<S>,
        openings: &[crate::primitives::Opening],
        now: Now,
    ) -> bool {
        let (records, entries) = match &contents.news {
            CarriedNews::Records(records) => (&records[..], None),
            CarriedNews::Merge(entries) => (&[][..], entries.as_ref()),
        };
        self.reissue_on_conflict(&Shown { dots: &contents.received, records, entries, openings }, now)
    }

    /// Closes the open record into a batch, as a parcel speaks only of closed records. Fails if the store has failed.
    pub(super) fn commit_before_parcel(&mut self, now: Now) -> Result<(), ParcelError> {
        if self.journal.has_failed() {
            return Err(ParcelError::StoreFailed);
        }
        self.commit(now);
        Ok(())
    }

    /// Returns the introduction at the head of a parcel. The random number of this run (`instance`) is left out, so
    /// that equal states give equal bytes. So is the offer of transfers, which are paced repairs over a link.
    fn parcel_greeting(&self) -> crate::primitives::Open {
        let open = self.greeting();
        crate::primitives::Open { instance: 0, features: open.features & !crate::primitives::Open::TRANSFERS, ..open }
    }

    /// Reads the head of a request or parcel, and validates that its sender has the same protocol, scope, mode and
    /// schema.
    pub(super) fn unpack<'b>(&self, kind: Kind, bytes: &'b [u8]) -> Result<Unpacked<'b>, ParcelError> {
        let unpacked = unpack(self.data_type(), kind, bytes, self.links.seed(), &self.config)?;
        self.incompatibility(&unpacked.open).map_or(Ok(unpacked), |reason| Err(ParcelError::Incompatible(reason)))
    }

    /// Handles the openings in a parcel from the replica `packer`. One of this replica's id may show that the store is
    /// an older copy. Those of other replicas are stored, so that their writers can be told of them later.
    pub(super) fn take_parcel_openings(
        &mut self,
        packer: ReplicaId,
        openings: &[crate::primitives::Opening],
        now: Now,
    ) {
        for opening in openings {
            self.take_opening(*opening, opening.replica == packer, now);
        }
        self.with_rescue(Rescue::remember_openings);
    }

    /// Packs what a replica lacks, and notes that own edits have left. `asker` has the present and the former id of the
    /// replica that has asked, if one has.
    pub(super) fn export_answer(
        &mut self,
        asked: &Asked,
        asker: &[ReplicaId],
        bytes_max: usize,
        frame_bytes_max: u32,
        now: Now,
    ) -> Result<(Vec<u8>, Ticket), ParcelError> {
        // A replica that lacks its own edits may have been restored from an older copy, and may have used their dots
        // again. Records show that best, so they are preferred unless they make the parcel too large.
        let lacks_own = |id: &ReplicaId| self.journal.received().last(*id) > asked.received().last(*id);
        let wants_records = asker.iter().any(lacks_own);
        let mut pack = |wants_records| self.pack_answer(asked, asker, wants_records, (bytes_max, frame_bytes_max), now);
        let bytes = match pack(wants_records) {
            Err(ParcelError::TooLarge { .. }) if wants_records => pack(false),
            packed => packed,
        }?;

        // Own edits leave with this parcel, so they must keep their dots from now on.
        self.with_rescue(Rescue::show);
        self.commit(now);
        Ok((bytes, self.journal.last_ticket()))
    }

    /// Encodes the parcel for a replica that has what `asked` says: the missing records or entries, the table of
    /// retired replicas, and the openings. With `wants_records`, records are preferred if the log has all of them in
    /// memory.
    fn pack_answer(
        &mut self,
        asked: &Asked,
        asker: &[ReplicaId],
        wants_records: bool,
        (bytes_max, frame_bytes_max): (usize, u32),
        now: Now,
    ) -> Result<Vec<u8>, ParcelError> {
        let frame_bytes =
            self.config.limits.frame_bytes_max.min(usize::try_from(frame_bytes_max).unwrap_or(usize::MAX));
        let lacking = self.journal.received().difference(asked.received());
        let records = self
            .in_causal_order(&lacking, asked.received())
            .map(|records| self.split_into_frames(records, frame_bytes));

        // `tell` chooses between records and entries by their size. With `is_proof` it takes the records at any cost,
        // so that the asker can compare them with its own.
        let is_proof = wants_records && records.is_some();
        let news = self.with_repairs(None, now, |_, view| {
            let view = crate::repair::View { frame_bytes_max: frame_bytes, ..*view };
            tell(asked, |_| records, is_proof, bytes_max, &view)
        });
        let mut messages = news.map_err(|reason| ParcelError::of(reason, &self.config))?;

        // Retirements travel in parts that fill at most half a frame.
        let rows: Vec<_> = self.retired().collect();
        let parts =
            rows.chunks((frame_bytes / 2 / RETIREMENT_BYTES).max(1)).map(|part| Message::Retirements(part.to_vec()));
        messages.extend(parts);

        // The openings of others go only into an answer to a request, or a parcel of all data. Other parcels are small
        // and frequent, as on a message system, whose readers have seen the postmarks themselves.
        let is_passed_on = !asker.is_empty() || asked.received().is_empty();
        let others = if is_passed_on { self.rescue.openings_for_parcel(&self.view(), asker) } else { Vec::new() };

        // The openings go in front of all other messages, the own one first.
        let own = self.rescue.postmark(&self.view(), self.journal.received().last(self.id()));
        messages.splice(..0, own.into_iter().chain(others).map(Message::Heard));
        pack(Kind::Answer, self.parcel_greeting(), messages, frame_bytes_max, &self.config)
    }

    /// Returns the records of these dots, each after its causes. Returns `None` unless all of them are in memory.
    fn in_causal_order(&self, dots: &DotSet, received: &DotSet) -> Option<Vec<Arc<Record<S>>>> {
        let found = self.journal.log().find(dots);
        let here = found.missing.is_empty() && found.on_disk.is_empty();
        if here { in_causal_order(found.records, received.clone(), self.config.mode) } else { None }
    }

    /// Validates that these records can be applied one after the other, and bring `all` that their sender has received.
    fn check_records(&self, records: &[Arc<Record<S>>], all: &DotSet) -> Result<(), ParcelError> {
        let mut received = self.journal.received().clone();
        for record in records {
            self.view().check_record(record)?;
            if !record.own.is_within(all) {
                return Err(ParcelError::Contradictory);
            }
            if missing_cause(record, &received, self.config.mode).is_some() {
                return Err(ParcelError::Gap);
            }
            received.insert_run(record.own.replica, record.own.first, record.own.last);
        }
        if all.is_subset(&received) { Ok(()) } else { Err(ParcelError::Gap) }
    }

    /// Applies the new records of a parcel. Those that are here already are compared with the log, to detect two
    /// different edits under one dot.
    fn take_records(&mut self, records: Vec<Arc<Record<S>>>, now: Now) {
        let mut news = News::default();
        for record in records {
            if record.own.is_within(self.journal.received()) {
                self.stats.records_repeated += 1;
                self.compare_repeated(&record, &mut news);
            } else if !self.delivery.inbox.holds(record.own) {
                // A copy that waits in the inbox for its causes is applied when those arrive.
                self.deliver_or_park(record, None, &mut news, now);
            }
        }
        self.report_news(news);
    }
}
