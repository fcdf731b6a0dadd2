//! Repair (anti-entropy): makes two replicas that drifted apart equal, in one exchange whose cost is what differs.
//!
//! ```text
//! opener  t0   Hello { hashes, summary }  ──────►
//!                                                t1   Same                     both hashes are equal: done
//!                                         ◄──────     Summary, Entries*, Cells | LiveSet | nothing, Finish
//!         t2   commits; Entries*, Finish  ──────►
//!                                         ◄──────     commits; Done
//! ```
//! Each side describes a snapshot of one moment, and the other one ends with at least the full merge of both. Edits go
//! on meanwhile. Later ones are left to the next repair, but the opener names the dots that it has retired in between.
//!
//! There are four methods, each used only where the one before costs more; see [`Plan`]. They send the records of the
//! log; the entries which the peer has not seen, with a sketch of what is live among the *common* dots, those that both
//! have seen; the same with the set of those dots; or the whole state.
//!
//! A dot that one side has seen, and sends neither as an entry nor in the sketch, is retired there. So absence is a
//! statement, and nothing is concluded, merged, or counted as received before count, hash and sum prove that all is
//! here. Then it happens in one step. An interrupted repair only leaves its entries in the stage, so that they need not
//! be sent again. If there are many entries, a transfer sends them ahead into the stage.
//!
//! The machine is free of I/O: [`Repairs`] gets messages and a [`View`] of the replica, and answers with
//! [`RepairAction`]s.

// The side that sends the Hello is the *opener*. All that one side sends about its data is its *half*: the other side
// answers with one, and the opener replies with its own. To *commit* a half is to merge it, and write it to the store.

mod action;
mod chunks;
mod context;
mod ending;
mod exchange;
mod frame_size;
mod incoming;
mod link;
mod opening;
pub(crate) mod parcel;
mod permits;
mod plan;
mod send;
#[cfg(any(feature = "relay", feature = "sim"))]
mod sleep;
mod snapshot;
mod stage;
mod transfer;
#[cfg(feature = "relay")]
mod unmerged;
mod view;

pub(crate) use crate::wire::join_frontiers;
pub(crate) use action::RepairAction;
pub(crate) use stage::Amount;
pub(crate) use view::{LogIndex, View};

use crdt_core::clocks::{Dot, DotSet};

use crate::model::{DataType, Model};
use crate::primitives::few::Few;
use crate::primitives::{Config, Now, PeerId, Plan, Steady, Transfer};
use crate::wire::{CancelReason, Message, RepairId};
use context::{ContentDigest, Context};
use exchange::{Exchange, Step};
use link::Link;
use permits::{ANSWERS_WITHIN, Permit};
use snapshot::{PeerSnapshot, Snapshot};
use stage::Staged;

/// All repairs of one replica: one per peer at a time.
///
/// Only those with a [`Permit`] buffer entries.
#[derive(Clone, Debug)]
pub(crate) struct Repairs<S: Model> {
    /// The repairs that are under way.
    open: Few<PeerId, Exchange<S>>,
    /// Peers that asked or answered while all permits were taken, in the order in which they came.
    waiting: Vec<PeerId>,
    /// The peer that was taken from `waiting` and the permit for its next repair.
    turn: Option<(PeerId, Permit)>,
    /// Whether the next permit goes to the peer that has waited longest.
    favours_oldest: bool,
    /// When to check again whether a permit can be freed, while a peer waits.
    recheck_permits_at: Option<Steady>,
    /// The state of each link that outlives a single repair.
    links: Few<PeerId, Link>,
    /// The entries of transfers and of interrupted repairs.
    staged: Staged<S>,
    /// The id of the newest repair that was opened here.
    last_id: u64,
    /// When a Hello last carried the hash of the content, or else when the first Hello was sent.
    content_hash_sent_at: Option<Steady>,
    /// The cached hash of the content, to compare with those of peers.
    content: Option<ContentDigest>,
}

impl<S: Model> Repairs<S> {
    /// Starts without repairs. The seed makes the ids of repairs differ from a peer's, and keys hash tables.
    pub(crate) fn new(data: DataType<S>, seed: u64) -> Self {
        Self {
            open: Few::new(),
            waiting: Vec::new(),
            turn: None,
            favours_oldest: false,
            recheck_permits_at: None,
            links: Few::new(),
            staged: Staged::new(data, seed),
            // A multiplicative hash spreads the seed over the 14 bits of an id.
            last_id: (seed ^ seed >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 50,
            content_hash_sent_at: None,
            content: None,
        }
    }

    /// Restores the staged entries that a store has kept from an interrupted repair.
    pub(crate) fn restore(&mut self, rows: &[(Dot, Vec<u8>)], config: &Config, now: Now) {
        self.staged.restore(rows, now.steady + config.timing.staged_for);
    }

    /// One end of this link only reads: repairs with this peer end as soon as that end has what the other one has.
    pub(crate) fn make_one_way(&mut self, peer: PeerId, now: Steady) {
        self.links.get_or_insert_with(peer, || Link::new(now)).one_way = true;
    }

    /// Allows transfers on this link, which is a stream to a peer that supports them. If `is_bounded`, the peer is not
    /// trusted with memory, so a lower limit applies to what it may stage.
    pub(crate) fn make_paced(&mut self, peer: PeerId, is_bounded: bool, now: Steady) {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));
        link.is_paced = true;
        link.is_bounded = is_bounded;
    }

    /// Makes repairs with this peer spend bytes to save round trips, until one succeeds. The side that opens the first
    /// one passes the size of the largest summary that its Hello may carry.
    pub(crate) fn save_trips(&mut self, peer: PeerId, summary_bytes_max: Option<usize>, now: Steady) {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));
        link.saves_trips = true;
        link.first_summary_bytes_max = summary_bytes_max;
    }

    /// Returns the open repair with this peer, if this side has replied in it that it has nothing new. Such a repair
    /// may end early, by `end_without_done`.
    pub(crate) fn with_empty_reply(&self, peer: PeerId) -> Option<RepairId> {
        self.open.get(&peer).filter(|exchange| exchange.has_empty_reply()).map(|exchange| exchange.id)
    }

    /// Ends a repair with an empty reply as the peer's Done would, which saves a round trip. The peer has nothing to
    /// store, so there is nothing for it to confirm. Call this only once this side's own commit is durable.
    pub(crate) fn end_without_done(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let Some(exchange) = self.open.remove(&peer) else { return };
        let step = self.with_context(peer, view, out, |cx| exchange.end_after_reply(cx));
        self.apply_step(peer, exchange, step, view, out);
    }

    /// Makes repairs with this peer compare states instead of using the log, until one succeeds. The replica uses this
    /// to retry with a writer that it has held back for exceeding the quota.
    pub(crate) fn avoid_log(&mut self, peer: PeerId, now: Steady) {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));

        // `Ask` means that any method will do. A more thorough minimum stays as it is.
        if link.min_plan == Plan::Ask {
            link.min_plan = Plan::Sketch;
        }
    }

    /// The transfer that is under way with this peer.
    pub(crate) fn transfer(&self, peer: PeerId) -> Option<Transfer> {
        self.open.get(&peer)?.transfer(peer)
    }

    /// Returns how much this repair has brought and how much is staged in all, if it is a transfer from the peer.
    pub(crate) fn taken(&self, peer: PeerId, repair: RepairId) -> Option<(Amount, Amount)> {
        Some((self.open.get(&peer).filter(|exchange| exchange.id == repair)?.taken()?, self.staged.amount()))
    }

    /// Clears the stage because the entries from this peer were refused, unless another transfer needs it.
    ///
    /// `was_cut` says that the repair was interrupted. It has then left its entries in the stage, even if it was no
    /// transfer.
    pub(crate) fn discard(&mut self, peer: PeerId, was_cut: bool, out: &mut Vec<RepairAction<S>>) {
        // `needs_stage` says that a transfer from this peer has begun, and was not merged yet.
        let has_staged = self.links.get_mut(&peer).is_some_and(|link| core::mem::take(&mut link.needs_stage));
        if (has_staged || was_cut) && !self.is_stage_needed() {
            self.clear_stage(out);
        }
    }

    pub(crate) fn clear_stage(&mut self, out: &mut Vec<RepairAction<S>>) {
        self.staged.clear(out);
    }

    /// Returns whether the stage has entries, and some link still waits for the repair that merges its transfer.
    fn is_stage_needed(&self) -> bool {
        !self.staged.dots().is_empty() && self.links.values().any(|link| link.needs_stage)
    }

    /// Notes that a piece of a frame has arrived, so that the repair with this peer does not time out.
    pub(crate) fn hear(&mut self, peer: PeerId, now: Steady) {
        if let Some(exchange) = self.open.get_mut(&peer) {
            exchange.heard = now;
        }
    }

    /// Returns the received dots that this side has reported in this repair, if it is open.
    pub(crate) fn told_in(&self, peer: PeerId, repair: RepairId) -> Option<&DotSet> {
        self.open.get(&peer).filter(|exchange| exchange.id == repair).map(Exchange::received)
    }

    /// Forgets the results of earlier repairs with this peer, so that the next summary does not build on them.
    pub(crate) fn forget_agreed(&mut self, peer: PeerId) {
        if let Some(link) = self.links.get_mut(&peer) {
            link.forget_agreed();
        }
    }

    /// Takes the dots that the peer had received before the open repair. The merge needs them to find the edits from
    /// here that the peer did not know, and so the conflicts. They are noted only for a reply without a summary, whose
    /// commit also lists the edits from here as received. For any other commit this returns `None`, and the commit's
    /// own received dots will do.
    pub(crate) fn take_had(&mut self, peer: PeerId) -> Option<DotSet> {
        let (repair, had) = self.links.get_mut(&peer)?.had.take()?;
        self.open.get(&peer).is_some_and(|open| open.id == repair).then_some(had)
    }

    /// Whether a repair with this peer is under way.
    #[must_use]
    pub(crate) fn is_open(&self, peer: PeerId) -> bool {
        self.open.contains_key(&peer)
    }

    /// Returns three figures that the simulator checks against the limits: the permits in use, the bytes of entries that
    /// the largest open repair has buffered, and the staged bytes.
    #[cfg(feature = "sim")]
    pub(crate) fn load(&self) -> (usize, usize, usize) {
        let heaviest = self.open.values().map(Exchange::bytes).max().unwrap_or(0);
        (self.permits_taken(), heaviest, self.staged.amount().bytes)
    }

    /// When [`timeout`](Self::timeout) wants to be called.
    #[must_use]
    pub(crate) fn deadline(&self) -> Option<Steady> {
        let idle = self.open.values().map(Exchange::deadline);
        idle.chain(self.staged.deadline()).chain(self.recheck_permits_at).min()
    }

    /// Runs `f` with the context for one step of a repair with this peer. Creates the state of the link if it is new.
    fn with_context<R>(
        &mut self,
        peer: PeerId,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
        f: impl FnOnce(&mut Context<'_, '_, S>) -> R,
    ) -> R {
        let link = self.links.get_or_insert_with(peer, || Link::new(view.now.steady));
        f(&mut Context { peer, view, out, link, staged: &mut self.staged, content: &mut self.content })
    }

    /// Takes in a message of kinds 8 to 17 or 40 to 42, whose frame was that long. Others are ignored.
    pub(crate) fn handle(
        &mut self,
        peer: PeerId,
        message: Message<S>,
        frame_bytes: usize,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        let repair = match &message {
            Message::Hello(hello) => return self.handle_hello(peer, hello.clone(), view, out),
            Message::Summary(summary) => summary.repair,
            Message::Finish(finish) => finish.repair,
            Message::Same(repair)
            | Message::Transfer(repair, _)
            | Message::Entries { repair, .. }
            | Message::Cells { repair, .. }
            | Message::LiveSet { repair, .. }
            | Message::More { repair, .. }
            | Message::Done { repair, .. }
            | Message::Cancel { repair, .. } => *repair,
            _ => return,
        };

        let known = self.open.get(&peer).is_some_and(|exchange| exchange.id == repair);
        if !known {
            // Only what starts or ends something is answered, and never an end by an end.
            if matches!(message, Message::Summary(_) | Message::More { .. } | Message::Finish(_)) {
                let reason = CancelReason::OutOfTurn;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
            }
            return;
        }

        let Some(mut exchange) = self.open.remove(&peer) else { return };
        exchange.heard = view.now.steady;
        exchange.bytes_received = exchange.bytes_received.saturating_add(frame_bytes);

        // A repair takes its permit with the first answer that does not end it. A transfer needs none.
        let needs_permit = exchange.permit.is_none() && exchange.transfer(peer).is_none();
        if needs_permit && !matches!(message, Message::Same(_) | Message::Cancel { .. }) {
            exchange.permit = self.try_take_permit(peer, view, out);
            if exchange.permit.is_none() {
                return self.apply_step(peer, exchange, Step::Cancel(CancelReason::Busy), view, out);
            }
        }

        let step = self.with_context(peer, view, out, |cx| exchange.handle(message, frame_bytes, cx));
        self.apply_step(peer, exchange, step, view, out);
    }

    /// Gives up repairs in which nothing was heard for long.
    pub(crate) fn timeout(&mut self, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let idle = |exchange: &Exchange<S>| view.now.steady >= exchange.deadline();
        let late: Vec<PeerId> =
            self.open.iter().filter(|(_, exchange)| idle(exchange)).map(|(peer, _)| *peer).collect();
        for peer in late {
            if let Some(exchange) = self.open.remove(&peer) {
                self.apply_step(peer, exchange, Step::Cancel(CancelReason::Idle), view, out);
            }
        }

        self.staged.expire(view.now.steady, out);
        if self.recheck_permits_at.is_some_and(|due| due <= view.now.steady) {
            self.recheck_permits_at = (!self.waiting.is_empty()).then_some(view.now.steady + ANSWERS_WITHIN);
        }
    }

    /// The commit of this repair is durable.
    pub(crate) fn committed(
        &mut self,
        peer: PeerId,
        repair: RepairId,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        let Some(mut exchange) = self.open.remove(&peer) else { return };
        if exchange.id != repair {
            self.open.insert(peer, exchange);
            return;
        }
        let step = self.with_context(peer, view, out, |cx| exchange.committed(cx));
        self.apply_step(peer, exchange, step, view, out);
    }
}

#[cfg(test)]
mod tests;
