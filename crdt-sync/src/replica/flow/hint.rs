//! Handles frames from a *hint link*: a message system or log that many replicas share.
//!
//! Such a link only brings records. Nobody there can be asked for anything, and no repair runs on it. A frame may have
//! a *postmark*, which names the run of the replica that made its edits. By that, a writer notices that its store was
//! restored from an older copy.

use std::sync::Arc;

use crate::model::{Model, StateOps as _};
use crate::primitives::{FrameError, Now, PeerId};
use crate::replica::Replica;
use crate::wire::{Message, Record};

impl<S: Model> Replica<S> {
    /// Handles a frame of a hint link, and returns its records.
    pub(crate) fn take_hint(
        &mut self,
        from: PeerId,
        frame: &[u8],
        now: Now,
    ) -> Result<Vec<Arc<Record<S>>>, FrameError> {
        self.try_hint(from, frame, now).inspect_err(|_| self.stats.frames_refused += 1)
    }

    /// Decodes a frame, validates its records, applies them, and returns them. Fails if the frame is invalid, or holds
    /// another message than a push of records.
    fn try_hint(&mut self, from: PeerId, frame: &[u8], now: Now) -> Result<Vec<Arc<Record<S>>>, FrameError> {
        // As for a frame on any other link: if the machine was suspended, forget how fresh the data was known to be.
        self.calls.notice_sleep(now);

        // A frame yields no message if it is of an unknown kind that may be skipped, or a part of a longer one.
        let Some((message, postmark, _)) = self.links.read(self.data_type(), &mut self.stats, from, frame)? else {
            return Ok(Vec::new());
        };
        let Message::Push(records) = message else {
            // The second byte of a frame is the kind of its message.
            return Err(FrameError::OutOfTurn(frame.get(1).copied().unwrap_or_default()));
        };

        // Received bytes bound how long the next write to the store may be put off.
        self.journal.count_frame(frame.len());
        self.rescue.remember_postmark(&view!(self), from, postmark);
        records.iter().try_for_each(|record| self.view().check_record(record))?;

        // Unsent own edits must get new dots before other edits under their old ones are merged.
        self.reissue_on_conflict_with_hint(&records, postmark, now);

        // Apply the records. Only then check whether the postmark shows this store to be an older copy.
        self.take_push(from, records.clone(), now)?;
        self.check_postmark(from, postmark, now);
        Ok(records)
    }

    /// Stores the received records, and answers the calls that waited for them. Call this after one or more of
    /// [`take_hint`](Self::take_hint), so that their frames share one write.
    pub(crate) fn end_hints(&mut self, now: Now) {
        self.commit_received(now);
        self.process_pending(now);
    }

    /// Opens a hint link to a shared log. If this store is an older copy, the log may hold its lost edits, under the
    /// dots that new ones have taken. So own edits that can still get new dots are held back until
    /// [`log_read`](Self::log_read).
    #[cfg(feature = "engine")]
    pub(crate) fn log_up(&mut self, link: PeerId, now: Now) {
        // `may_reissue` says whether own edits can still get new dots. If so, close the open record before the link is
        // up, so that its edits count as unsent.
        let waits = self.may_reissue();
        if waits {
            self.commit(now);
        }
        self.peer_up(link, crate::primitives::LinkKind::Hint, now);

        // Unsent own edits are held back from a link for as long as this count is above zero.
        self.rescue.set_tries_left(link, waits.into());
    }

    /// Notes that the log at this link was read to its end, so that own edits may go there.
    #[cfg(feature = "engine")]
    pub(crate) fn log_read(&mut self, link: PeerId) {
        self.rescue.set_tries_left(link, 0);
    }

    /// Imports a parcel with these dots that came over a hint link. Its records do not go back there.
    #[cfg(feature = "engine")]
    pub(crate) fn import_hint(
        &mut self,
        from: PeerId,
        parcel: &[u8],
        dots: &crdt_core::clocks::DotSet,
        now: Now,
    ) -> Result<(), crate::wire::ParcelError> {
        if dots.is_subset(self.journal.received()) && dots.is_disjoint(&self.rescue.reissuable(&self.state)) {
            self.import_openings(parcel, now)?;
            return Ok(());
        }
        self.links.set_sent(from, dots);
        self.import(parcel, now).map(drop)
    }
}
