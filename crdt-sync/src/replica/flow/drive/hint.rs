//! Handles frames from a [hint link](crate::primitives::LinkKind::Hint), which leads to a message system or log that
//! many replicas share.
//!
//! Such a link only brings records. Nobody there can be asked for anything, and no repair runs on it. Only by the
//! postmark of a frame does a writer notice that its store was restored from an older copy.

use std::sync::Arc;

use crdt_core::clocks::Dot;

use crate::model::{Model, StateOps as _};
use crate::primitives::{FrameError, Now, PeerId};
use crate::replica::Replica;
use crate::replica::flow::id_conflict::last_in;
use crate::replica::rescue::id_conflict::Shown;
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

    /// Checks the records of a frame from a message system, and reissues the own edits that clash with them.
    fn reissue_on_conflict_with_hint(
        &mut self,
        records: &[Arc<Record<S>>],
        postmark: Option<crate::primitives::Opening>,
        now: Now,
    ) {
        // For each own id with edits that can still be reissued, find the greatest dot that the records name. The
        // postmark names the run that has made their edits.
        let named = self
            .rescue
            .reissuable(&self.state)
            .runs()
            .filter_map(|(id, ..)| Dot::new(id, last_in(records, id)))
            .collect();
        self.reissue_on_conflict(&Shown { records, openings: postmark.as_slice(), ..Shown::of(&named) }, now);
    }
}
