//! Hint links that lead to a shared log, which also brings old frames and parcels.

use crate::model::Model;
use crate::primitives::{Now, PeerId};
use crate::replica::Replica;
use crate::wire::ParcelError;
use crate::wire::parcel::{Kind, Unpacked};

impl<S: Model> Replica<S> {
    /// Opens a hint link to a shared log. If this store is an older copy, the log may hold its lost edits, under the
    /// dots that new ones have taken. So own edits that can still get new dots are held back until
    /// [`log_read`](Self::log_read).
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
    pub(crate) fn log_read(&mut self, link: PeerId) {
        self.rescue.set_tries_left(link, 0);
    }

    /// Imports a parcel with these dots that came over a hint link. Its records do not go back there.
    pub(crate) fn import_hint(
        &mut self,
        from: PeerId,
        parcel: &[u8],
        dots: &crdt_core::clocks::DotSet,
        now: Now,
    ) -> Result<(), ParcelError> {
        if dots.is_subset(self.journal.received()) && dots.is_disjoint(&self.rescue.reissuable(&self.state)) {
            self.import_openings(parcel, now)?;
            return Ok(());
        }
        self.links.set_sent(from, dots);
        self.import(parcel, now).map(drop)
    }

    /// Reads only the openings of a parcel whose dots are all here. They may show that its sender has other edits under
    /// those dots.
    fn import_openings(&mut self, parcel: &[u8], now: Now) -> Result<(), ParcelError> {
        let Unpacked { open, mut messages } = self.unpack(Kind::Answer, parcel)?;

        // The openings come first, and are collected on the way to the first other message.
        messages.next(self.data_type())?;
        self.take_parcel_openings(open.replica, &messages.openings, now);
        Ok(())
    }
}
