//! What a replica does only under this crate's drivers: groups of servers, message systems and sequencers, and the
//! questions that a node asks of it.

#[cfg(feature = "documents")]
mod documents;
#[cfg(feature = "engine")]
mod engine;
#[cfg(feature = "feed")]
mod feed;
mod group;
mod hint;
mod load;
#[cfg(feature = "foca")]
mod members;
pub(in crate::replica) mod merge;
pub(in crate::replica) mod peers;
mod sequenced;
mod touched;

use crdt_core::clocks::DotSet;

use crate::model::Model;
use crate::primitives::{Call, Now, Steady, Ticket};
use crate::repair::parcel::Asked;
use crate::replica::{Replica, SharedStamp};
use crate::wire::ParcelError;

impl<S: Model> Replica<S> {
    #[cfg(feature = "websocket")]
    pub(crate) fn homes_expected(&self) -> usize {
        self.voting.homes()
    }

    /// Returns a handle that issues timestamps of this replica's clock while the replica is borrowed.
    pub(crate) fn share_stamp(&mut self) -> SharedStamp {
        self.journal.share_stamp()
    }

    pub(crate) fn is_fenced(&self) -> bool {
        self.voting.is_fenced()
    }

    pub(crate) fn votes_alone(&self) -> bool {
        self.voting.alone().is_some()
    }

    /// Begins a call that is answered at the time `by`, for callers that have no clock.
    pub(crate) fn wake_at(&mut self, by: Steady, now: Now) -> Call {
        self.with_calls(|calls, cx| calls.begin_alarm(cx, by, now))
    }

    /// Returns whether [`achieved`](Self::achieved) has requested a question to the voters that is due now. A driver
    /// that only reads would not notice that new timeout by itself.
    #[inline]
    pub(crate) fn is_confirmation_due(&self, now: Now) -> bool {
        self.calls.confirmation_due().is_some_and(|due| due <= now.steady)
    }

    /// Returns the same as [`newest`](Self::newest), if everything here may be shown without a wait for the disk.
    #[inline]
    pub(crate) fn newest_if_durable(&self) -> Option<&DotSet> {
        let is_closed = self.journal.is_closed();
        let is_durable = !self.journal.has_disk() || self.shown_with() <= self.journal.durable_ticket();
        (is_closed && is_durable && !self.journal.has_failed()).then_some(self.journal.frontier())
    }

    /// Changes [`Timing::batch_every`](crate::Timing::batch_every), from the next batch on. A relay adapts this pause
    /// between batches to its load.
    pub(crate) fn set_batch_every(&mut self, pause: core::time::Duration) {
        self.config.timing.batch_every = pause;
    }

    /// Exports a parcel for any peer that has received the dots `base`, without a request. Fails once its entries take
    /// more than `bytes_max`.
    pub(crate) fn export_since(
        &mut self,
        base: &DotSet,
        bytes_max: usize,
        now: Now,
    ) -> Result<(Vec<u8>, Ticket), ParcelError> {
        self.commit_before_parcel(now)?;
        self.export_answer(&Asked::having(base), &[], bytes_max, u32::MAX, now)
    }

    /// Returns how many dots the commits of all other groups have taken. A group begins after all earlier commits. So
    /// this, plus the counter of a commit that was drafted on this state, is that commit's position in the whole order.
    /// It looks at every writer.
    pub(crate) fn dots_of_earlier_groups(&self) -> u64 {
        let is_earlier = |id| id != self.voting.group() && crate::primitives::is_group(self.config.scope, id);
        let received = self.journal.received();

        // A group's dots may lie in several runs. The end of its last run is the number of dots that it has taken.
        let last_runs = received.runs().filter(|(id, _, last)| is_earlier(*id) && *last == received.last(*id));
        last_runs.fold(0, |sum, (.., last)| sum.saturating_add(last))
    }

    /// Returns the number of records that the peer on this link has sent and that were new here.
    #[cfg(feature = "tcp")]
    pub(crate) fn records_from(&self, peer: crate::primitives::PeerId) -> u64 {
        self.links.get(peer).map_or(0, |peer| peer.records_fresh)
    }
}
