//! How two replicas that drifted apart become equal: one exchange, whose cost is what differs.
//!
//! ```text
//! opener  t0   Hello { hashes, summary }  ──────►
//!                                                t1   Same                     both hashes are equal: done
//!                                         ◄──────     Summary, Entries*, Cells | LiveSet | nothing, Finish
//!         t2   commits; Entries*, Finish  ──────►
//!                                         ◄──────     commits; Done
//! ```
//! What each side tells is a snapshot of one moment, and the other one ends with at least the full merge of both. Edits
//! go on meanwhile: what came later is the next repair's, and what the opener retired in between it names.
//!
//! The order of proof, each used only where the one before costs more: the records of the *log*; the entries which the
//! other has not seen with a *sketch* of what is live among the dots that both have seen; the same with the *set* of
//! those; the *whole* state. What was seen by one side and comes neither as an entry nor in the sketch is retired there.
//! So absence is a statement, and therefore nothing is concluded, merged, or counted as received before count, hash and
//! sum prove that all is here. Then it happens in one step. A repair that is cut changes nothing but what is staged.
//! Many entries travel ahead into the stage, in a *transfer*.
//!
//! The machine is free of I/O: [`Repairs`] gets messages and a [`View`] of the replica, and answers with
//! [`RepairAction`]s.

mod chunks;
mod exchange;
mod frame_size;
mod incoming;
mod link;
pub(crate) mod parcel;
mod plan;
mod send;
mod snapshot;
mod stage;
mod transfer;

pub use crate::wire::join_frontiers;
pub(crate) use stage::Amount;

use core::time::Duration;
use std::sync::Arc;

use crdt_core::{Dot, DotSet, DotStore};

use crate::model::{DataType, DeltaOf, Model, StateOf, StateOps as _, data_type};
use crate::sketch::LiveSketch;
use crate::types::few::Few;
use crate::types::{Config, Now, PeerId, Plan, RepairTier, Steady, Transfer};
use crate::wire::{CancelReason, Hello, Message, RepairId};
use exchange::{Exchange, Likeness, Step};
use link::Link;
use snapshot::{Theirs, Told};
use stage::Staged;

/// What a repair asks the log.
pub trait LogIndex {
    /// Whether each of these dots lies in a record of the log.
    fn holds(&self, dots: &DotSet) -> bool;

    /// The size of the records that these dots lie in, in bytes.
    fn bytes_of(&self, dots: &DotSet) -> usize;

    /// The size of the largest of these records, in bytes.
    ///
    /// The default is an upper bound: the bytes of all of them.
    fn largest_of(&self, dots: &DotSet) -> usize {
        self.bytes_of(dots)
    }
}

/// The replica, as a repair sees it at one moment. The open record must be closed.
pub struct View<'a, S: Model, C: ?Sized + StateOf<Model = S> = <S as Model>::State> {
    /// Its state.
    pub state: &'a C,
    /// The dots of the records that were applied.
    pub received: &'a DotSet,
    /// The newest of those dots in causal order.
    pub frontier: &'a DotSet,
    /// The sketch of what is live.
    pub sketch: &'a LiveSketch,
    /// The log.
    pub log: &'a dyn LogIndex,
    /// How many replicas are retired, and a hash of that table.
    pub retired: (u64, u64),
    /// All dots of the retired replicas. Summaries leave them out.
    pub retired_dots: &'a Arc<DotSet>,
    /// The largest frame that the current peer accepts.
    pub frame_bytes_max: usize,
    /// How long the current peer may stay silent. It is short on links that lose frames.
    pub idle_max: Duration,
    /// Whether frames to a peer still wait to be sent.
    pub is_sending: &'a dyn Fn(PeerId) -> bool,
    /// Limits and intervals.
    pub config: &'a Config,
    /// The time.
    pub now: Now,
}

/// An action that a repair asks its replica for. Carry actions out in order.
#[derive(Debug)]
pub enum RepairAction<S: Model, D: DeltaOf<Model = S> = <S as Model>::Delta> {
    /// Send this message once everything that it mentions is durable.
    Send(PeerId, Message<S>),
    /// Push the records that these dots lie in, out of the log, and then send the message.
    PushFromLog {
        /// The link to push on.
        peer: PeerId,
        /// The dots of the records.
        dots: DotSet,
        /// The message to send after the records.
        then: Message<S>,
    },
    /// In one step and one batch: merge, unite `received`, [join the frontiers](join_frontiers), drop what waits in the
    /// inbox and is received now. When that is durable, call [`Repairs::committed`].
    Commit {
        /// The link to the peer.
        peer: PeerId,
        /// The repair that is committed.
        repair: RepairId,
        /// The entries and removals that this replica lacks.
        delta: D,
        /// The dots that the peer has received.
        received: DotSet,
        /// The newest of those dots in causal order.
        frontier: DotSet,
        /// The method that found the difference.
        tier: RepairTier,
    },
    /// Store these entries of an unfinished repair, so that they need not be sent again.
    Stage(Vec<(Dot, Vec<u8>)>),
    /// Delete all entries of unfinished repairs.
    ClearStage,
    /// A peer has stored these records.
    Has {
        /// The link to the peer.
        peer: PeerId,
        /// The dots of its records.
        received: DotSet,
    },
    /// A peer has the table of retired replicas with this hash.
    SameTable {
        /// The link to the peer.
        peer: PeerId,
        /// The hash of the table.
        retired: u64,
    },
    /// The repair is over.
    Ended {
        /// The link to the peer.
        peer: PeerId,
        /// The method that made both equal, or `None` if the repair was given up.
        tier: Option<RepairTier>,
    },
    /// A repair with this peer exceeds the limits of one side. No repair is tried for a while.
    TooLarge {
        /// The link to the peer.
        peer: PeerId,
    },
    /// Both sides have the same dots and different data, or a checksum is wrong. The cause is faulty memory, disk or code.
    Diverged {
        /// The link to the peer.
        peer: PeerId,
    },
}

/// A peer that was sent everything and says nothing for this long gives way to one that waits.
const ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// A peer gives way to a newcomer if it has sent less than `BRINGS_BYTES` in a repair that has lasted this long.
const ENDS_WITHIN: Duration = Duration::from_secs(3);
const BRINGS_BYTES: usize = 4_096;

/// All repairs of one replica: one per peer at a time.
///
/// At most `repairs_max` run at once, because each may hold many entries. A repair takes one of these slots when the
/// peer answers, so a peer that never does costs only a Hello. A peer that finds all slots taken waits, and hears a
/// Hello when its turn comes. Every second slot goes to the newest link, so that a crowd of idle peers does not delay a newcomer
/// for long. The others go to the peer that has waited longest, so that a steady flow of new links shuts nobody out.
#[derive(Clone, Debug)]
pub struct Repairs<S: Model> {
    open: Few<PeerId, Exchange<S>>,
    /// Peers that asked or answered while all slots were taken, in the order in which they came.
    waiting: Vec<PeerId>,
    /// The one of them that has the next slot.
    turn: Option<PeerId>,
    /// Whether the next slot goes to the peer that has waited longest.
    favours_oldest: bool,
    /// When to look whether one of the slots can be had, if somebody waits.
    look_at: Option<Steady>,
    links: Few<PeerId, Link>,
    staged: Staged<S>,
    names: u64,
    content_told: Option<Steady>,
    content: Option<Content>,
}

/// A hash of all there is, with when it was made and of which state.
#[derive(Clone, Copy, Debug)]
struct Content {
    digest: u128,
    made: Steady,
    sum: u64,
}

/// A hash of the content costs an encoding of all there is, and any peer may ask for a comparison.
const CONTENT_EVERY: Duration = Duration::from_secs(10);

impl<S: DotStore> Repairs<S> {
    /// Starts without repairs. The seed makes names of repairs differ from a peer's, and keys hash tables.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self::of(data_type::<S, S>(), seed)
    }
}

impl<S: Model> Repairs<S> {
    pub(crate) fn of(data: DataType<S>, seed: u64) -> Self {
        Self {
            open: Few::new(),
            waiting: Vec::new(),
            turn: None,
            favours_oldest: false,
            look_at: None,
            links: Few::new(),
            staged: Staged::new(data, seed),
            names: (seed ^ seed >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 50,
            content_told: None,
            content: None,
        }
    }

    /// Takes in the entries which a store kept of a repair that was cut.
    pub fn restore(&mut self, rows: &[(Dot, Vec<u8>)], config: &Config, now: Now) {
        self.staged.restore(rows, now.steady + config.timing.staged_for);
    }

    /// One end of this link only reads: repairs with this peer end as soon as that end has what the other one has.
    pub fn make_one_way(&mut self, peer: PeerId, now: Steady) {
        self.links.get_or_insert_with(peer, || Link::new(now)).one_way = true;
    }

    /// This link is a stream to a peer that knows transfers.
    pub(crate) fn make_paced(&mut self, peer: PeerId, is_bounded: bool, now: Steady) {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));
        link.is_paced = true;
        link.is_bounded = is_bounded;
    }

    /// Repairs with this peer spend bytes to save round trips, until one succeeds. The side that opens the first one passes the
    /// size of the largest summary that its Hello may carry.
    pub(crate) fn save_trips(&mut self, peer: PeerId, summary_bytes_max: Option<usize>, now: Steady) {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));
        link.saves_trips = true;
        link.first_summary_bytes_max = summary_bytes_max;
    }

    /// The open repair with this peer, if this side has replied in it that it has nothing new.
    pub(crate) fn with_empty_reply(&self, peer: PeerId) -> Option<RepairId> {
        self.open.get(&peer).filter(|exchange| exchange.has_empty_reply()).map(|exchange| exchange.id)
    }

    /// Ends a repair [with an empty reply](Self::with_empty_reply) as the peer's Done would.
    pub(crate) fn end_without_done(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let Some(exchange) = self.open.remove(&peer) else { return };
        let step = self.with(peer, view, out, |work| exchange.end_as_told(work));
        self.settle(peer, exchange, step, view, out);
    }

    /// Repairs with this peer go by state until one succeeds.
    pub(crate) fn avoid_log(&mut self, peer: PeerId, now: Steady) {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));
        if link.least == Plan::Ask {
            link.least = Plan::Sketch;
        }
    }

    /// The transfer that is under way with this peer.
    pub(crate) fn transfer(&self, peer: PeerId) -> Option<Transfer> {
        self.open.get(&peer)?.transfer(peer)
    }

    /// If this repair is a transfer from the peer: what it has brought, and all that is staged.
    pub(crate) fn taken(&self, peer: PeerId, repair: RepairId) -> Option<(Amount, Amount)> {
        Some((self.open.get(&peer).filter(|exchange| exchange.id == repair)?.taken()?, self.staged.amount()))
    }

    /// If this repair is open, the entries that wait for its end: its own, and the stage.
    #[cfg(feature = "relay")]
    pub(crate) fn arrived(&self, peer: PeerId, repair: RepairId) -> Option<Vec<&S::Delta>> {
        let exchange = self.open.get(&peer).filter(|exchange| exchange.id == repair)?;
        Some(exchange.arrived().into_iter().chain([self.staged.entries()]).collect())
    }

    /// What this peer has sent is not wanted. The stage goes, unless another transfer needs it.
    /// A repair that `was_cut` has left its entries there, even if it was no transfer.
    pub(crate) fn discard(&mut self, peer: PeerId, was_cut: bool, out: &mut Vec<RepairAction<S>>) {
        let has_staged = self.links.get_mut(&peer).is_some_and(|link| core::mem::take(&mut link.needs_stage));
        if (has_staged || was_cut) && !self.is_stage_needed() {
            self.clear_stage(out);
        }
    }

    pub(crate) fn clear_stage(&mut self, out: &mut Vec<RepairAction<S>>) {
        self.staged.clear(out);
    }

    fn is_stage_needed(&self) -> bool {
        !self.staged.dots().is_empty() && self.links.values().any(|link| link.needs_stage)
    }

    /// A piece of a frame has arrived, so this peer is not silent.
    pub(crate) fn hear(&mut self, peer: PeerId, now: Steady) {
        if let Some(exchange) = self.open.get_mut(&peer) {
            exchange.heard = now;
        }
    }

    /// The received dots that this side has told in an open repair.
    pub(crate) fn told_in(&self, peer: PeerId, repair: RepairId) -> Option<&DotSet> {
        self.open.get(&peer).filter(|exchange| exchange.id == repair).map(Exchange::received)
    }

    /// The next summary for this peer must not build on an earlier one.
    pub(crate) fn forget_agreed(&mut self, peer: PeerId) {
        self.links.get_mut(&peer).into_iter().for_each(Link::forget_agreed);
    }

    /// What the peer had received before the open repair, if its commit counts the edits from here, too.
    pub(crate) fn take_had(&mut self, peer: PeerId) -> Option<DotSet> {
        let (repair, had) = self.links.get_mut(&peer)?.had.take()?;
        self.open.get(&peer).is_some_and(|open| open.id == repair).then_some(had)
    }

    /// Whether a repair with this peer is under way.
    #[must_use]
    pub fn is_open(&self, peer: PeerId) -> bool {
        self.open.contains_key(&peer)
    }

    /// The entries of the stage and of open repairs, with their weight as bytes. This walks all of them.
    #[cfg(feature = "relay")]
    pub(crate) fn unmerged(&self) -> Amount {
        use crate::model::DeltaOps;
        let all = self.open.values().filter_map(Exchange::arrived).chain([self.staged.entries()]);
        all.fold(Amount::default(), |sum, entries| Amount {
            bytes: sum.bytes + DeltaOps::<S>::weigh(entries).0,
            entries: sum.entries + DeltaOps::<S>::entry_count(entries),
        })
    }

    /// How many go on, the bytes of entries that came in one of them at most, and those that came in cut ones.
    #[cfg(feature = "sim")]
    pub(crate) fn load(&self) -> (usize, usize, usize) {
        let heaviest = self.open.values().map(Exchange::bytes).max().unwrap_or(0);
        (self.slots_taken(), heaviest, self.staged.amount().bytes)
    }

    /// When [`timeout`](Self::timeout) wants to be called.
    #[must_use]
    pub fn deadline(&self) -> Option<Steady> {
        let idle = self.open.values().map(Exchange::deadline);
        idle.chain(self.staged.deadline()).chain(self.look_at).min()
    }

    /// Opens a repair with a peer, unless there is one.
    pub fn open(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let resting = self.links.get(&peer).is_some_and(|link| link.is_resting(view.now.steady));
        if resting || self.is_open(peer) {
            return;
        }
        // One that waited for a slot has it from the start.
        let has_slot = self.turn.take() == Some(peer);
        self.greet(peer, has_slot, view, out);
    }

    fn greet(&mut self, peer: PeerId, has_slot: bool, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let content = self.content_is_due(view).then(|| view.state.content_digest());
        let repair = self.name();
        // Where there may be no slot for a long answer, the question is one that has a short answer.
        let briefly = self.slots_taken() >= view.config.limits.repairs_max;
        let mut exchange = self.with(peer, view, out, |work| Exchange::open(repair, content, briefly, work));
        // Another peer may have taken the slot since this one got its turn.
        exchange.has_slot = !briefly && (has_slot || faulty!(view.config, SlotBeforeAnswer));
        self.open.insert(peer, exchange);
    }

    fn slots_taken(&self) -> usize {
        self.open.values().filter(|exchange| exchange.has_slot).count()
    }

    /// Whether this peer has lost no slot since its last repair. Only such a peer takes one from a slow peer.
    /// Otherwise slow peers would keep interrupting each other.
    fn is_newcomer(&self, peer: PeerId) -> bool {
        self.links.get(&peer).is_none_or(|link| link.wasted == 0)
    }

    /// Whether a slot is free. If none is, this frees one whose peer is silent or slow although it was sent everything, or
    /// one that was held for `repair_idle_max`. What came of that repair is staged, so the next one goes on from there.
    fn has_room(&mut self, for_newcomer: bool, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        if self.slots_taken() < view.config.limits.repairs_max {
            return true;
        }

        let now = view.now.steady;
        let in_vain = |peer: PeerId, exchange: &Exchange<S>| {
            let drags = now >= exchange.started + ENDS_WITHIN && exchange.brought < BRINGS_BYTES;
            let is_late = now >= exchange.heard + ANSWERS_WITHIN || for_newcomer && drags;
            is_late && exchange.awaits_peer() && !(view.is_sending)(peer)
                || now >= exchange.started + view.config.timing.repair_idle_max
        };

        let held = self.open.iter().filter(|(peer, exchange)| exchange.has_slot && in_vain(**peer, exchange));
        let Some(peer) = held.min_by_key(|(_, exchange)| exchange.heard).map(|(peer, _)| *peer) else { return false };
        if let Some(exchange) = self.open.remove(&peer) {
            self.with(peer, view, out, |work| work.link.wasted += 1);
            self.settle(peer, exchange, Step::Cancels(CancelReason::Busy), view, out);
        }
        true
    }

    /// Whether this peer has a slot now. If not, it waits for one.
    fn takes_slot(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> bool {
        let is_promised = self.favours_oldest && self.waiting.first().is_some_and(|oldest| *oldest != peer);
        if !is_promised && self.has_room(self.is_newcomer(peer), view, out) {
            self.take_turn(peer);
            return true;
        }
        // A reader cannot be greeted when its turn comes. It asks again.
        if !self.waiting.contains(&peer) && !self.links.get(&peer).is_some_and(|link| link.one_way) {
            self.waiting.push(peer);
            self.look_at.get_or_insert(view.now.steady + ANSWERS_WITHIN);
        }
        false
    }

    /// This peer gets a slot. While peers wait, the two rules for the next one alternate.
    fn take_turn(&mut self, peer: PeerId) {
        self.favours_oldest = !self.favours_oldest && !self.waiting.is_empty();
        self.waiting.retain(|other| *other != peer);
    }

    /// Whether somebody waits for a slot.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns a peer that waits for a slot and can have one now: [`open`](Self::open) a repair with it next. Among the newest links, those
    /// that let a slot lie idle come last.
    pub fn next_in_turn(&mut self, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) -> Option<PeerId> {
        let for_newcomer = self.waiting.iter().any(|peer| self.is_newcomer(*peer));
        if self.waiting.is_empty() || !self.has_room(for_newcomer, view, out) {
            return None;
        }
        let rank = |peer: &PeerId| {
            let link = self.links.get(peer);
            (link.map_or(0, |link| link.wasted), core::cmp::Reverse((link.map(|link| link.since), *peer)))
        };
        let next = if self.favours_oldest { self.waiting[0] } else { self.waiting.iter().copied().min_by_key(rank)? };
        self.take_turn(next);
        self.turn = Some(next);
        self.turn
    }

    /// A hash of the content costs an encoding, so it is told rarely.
    fn content_is_due(&mut self, view: &View<'_, S>) -> bool {
        let last = *self.content_told.get_or_insert(view.now.steady);
        let due = view.now.steady >= last + view.config.timing.content_hash_every;
        if due {
            self.content_told = Some(view.now.steady);
        }
        due
    }

    /// A name that is hardly a peer's, short as it travels with each message.
    fn name(&mut self) -> RepairId {
        // Two bytes on the wire; a step that is odd comes to each of them before it repeats one.
        self.names = self.names.wrapping_add(0x1235) & 0x3fff;
        RepairId(self.names)
    }

    fn with<R>(
        &mut self,
        peer: PeerId,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
        f: impl FnOnce(&mut Work<'_, '_, S>) -> R,
    ) -> R {
        let link = self.links.get_or_insert_with(peer, || Link::new(view.now.steady));
        f(&mut Work { peer, view, out, link, staged: &mut self.staged, content: &mut self.content })
    }

    /// Takes in a message of kinds 8 to 17 or 40 to 42, whose frame was that long. Others are ignored.
    pub fn handle(
        &mut self,
        peer: PeerId,
        message: Message<S>,
        frame_bytes: usize,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        let repair = match &message {
            Message::Hello(hello) => return self.hello(peer, hello.clone(), view, out),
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
        exchange.brought = exchange.brought.saturating_add(frame_bytes);
        let needs_slot = !exchange.has_slot && exchange.transfer(peer).is_none();
        if needs_slot && !matches!(message, Message::Same(_) | Message::Cancel { .. }) {
            exchange.has_slot = self.takes_slot(peer, view, out);
            if !exchange.has_slot {
                return self.settle(peer, exchange, Step::Cancels(CancelReason::Busy), view, out);
            }
        }

        let step = self.with(peer, view, out, |work| exchange.handle(message, frame_bytes, work));
        self.settle(peer, exchange, step, view, out);
    }

    /// Goes on with an exchange, or ends it.
    fn settle(
        &mut self,
        peer: PeerId,
        exchange: Exchange<S>,
        step: Step,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) {
        if !matches!(step, Step::Goes) {
            self.note_over(peer, &exchange, view, out);
        }
        match step {
            Step::Goes => {
                self.open.insert(peer, exchange);
            }
            Step::Ends(tier) => {
                if tier.is_some() {
                    self.with(peer, view, out, |work| work.link.succeed());
                }
                out.push(RepairAction::Ended { peer, tier });
                // The transfer of a whole state also brings entries that are here.
                if !self.is_stage_needed() {
                    self.staged.drop_seen(view.state.seen(), out);
                }
            }
            Step::Restarts => {
                out.push(RepairAction::Send(
                    peer,
                    Message::Cancel { repair: exchange.id, reason: CancelReason::Superseded },
                ));
                self.give_up(peer, exchange, view, out);
                self.open(peer, view, out);
            }
            Step::Cancels(reason) => {
                let repair = exchange.id;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
                self.give_up(peer, exchange, view, out);
                if reason == CancelReason::TooLarge {
                    self.rest(peer, view, out);
                }
            }
            Step::Cancelled(reason) => {
                let has_slot = exchange.has_slot;
                let started = exchange.started;
                let brought = exchange.brought;
                let kept = self.give_up(peer, exchange, view, out);
                match reason {
                    // One large repair in several parts.
                    CancelReason::Partial if kept => {
                        self.greet(peer, has_slot, view, out);
                        if let Some(next) = self.open.get_mut(&peer) {
                            next.started = started;
                            next.brought = brought;
                        }
                    }
                    // The next one would bring the same part again, and so for ever.
                    CancelReason::Partial | CancelReason::TooLarge => self.rest(peer, view, out),
                    _ => {}
                }
            }
            Step::Diverges => {
                let was_whole = exchange.is_whole();
                let repair = exchange.id;
                out.push(RepairAction::Diverged { peer });
                let reason = CancelReason::Incomplete;
                out.push(RepairAction::Send(peer, Message::Cancel { repair, reason }));
                out.push(RepairAction::Ended { peer, tier: None });
                self.with(peer, view, out, |work| {
                    work.link.salt = repair.0 | 1;
                    work.link.least = if was_whole { Plan::Ask } else { Plan::Whole };
                });
                if !was_whole {
                    self.open(peer, view, out);
                }
            }
        }
    }

    fn note_over(&mut self, peer: PeerId, exchange: &Exchange<S>, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if !exchange.opened_here {
            self.with(peer, view, out, |work| work.link.end(exchange.id));
        }
    }

    /// Whether there was room for what came.
    fn give_up(
        &mut self,
        peer: PeerId,
        exchange: Exchange<S>,
        view: &View<'_, S>,
        out: &mut Vec<RepairAction<S>>,
    ) -> bool {
        let kept = if exchange.taken().is_some() {
            self.staged.save(out);
            true
        } else {
            let (entries, bytes) = exchange.into_entries(view.state.data_type());
            self.staged.keep(entries, bytes, view, out)
        };
        out.push(RepairAction::Ended { peer, tier: None });
        kept
    }

    /// Tries none with this peer for a while.
    fn rest(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let until = view.now.steady + view.config.timing.staged_for;
        self.with(peer, view, out, |work| work.link.rest(until));
        out.push(RepairAction::TooLarge { peer });
    }

    fn hello(&mut self, peer: PeerId, hello: Hello, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let repair = hello.repair;
        let cancel = |reason| RepairAction::Send(peer, Message::Cancel { repair, reason });
        // The received hash of an own repair that has drawn the same name.
        let mut namesake = None;
        if let Some(mut exchange) = self.open.remove(&peer) {
            if exchange.id == repair && !exchange.opened_here {
                // Our summary was answered with theirs, or the frame came twice.
                exchange.heard = view.now.steady;
                let step = self.with(peer, view, out, |work| exchange.hello_again(hello, work));
                return self.settle(peer, exchange, step, view, out);
            }
            if exchange.is_unanswered() {
                // Both opened one at the same time. The lower name goes on.
                if exchange.id < repair {
                    self.open.insert(peer, exchange);
                    return out.push(cancel(CancelReason::Superseded));
                }
                out.push(RepairAction::Ended { peer, tier: None });
                namesake = (exchange.id == repair).then(|| exchange.received_hash());
            } else {
                // Whoever says hello anew has given the old one up.
                self.give_up(peer, exchange, view, out);
            }
        }

        if self.with(peer, view, out, |work| work.link.is_over(repair)) {
            return out.push(cancel(CancelReason::OutOfTurn));
        }
        if !self.with(peer, view, out, |work| work.link.hellos.admits(view.now.steady)) {
            return out.push(cancel(CancelReason::Busy));
        }
        if self.with(peer, view, out, |work| work.link.is_resting(view.now.steady)) {
            return out.push(cancel(CancelReason::TooLarge));
        }

        let (mut exchange, likeness) = self.with(peer, view, out, |work| Exchange::greeted(&hello, work));
        if likeness == Likeness::Same {
            return self.settle(peer, exchange, Step::Ends(Some(RepairTier::Same)), view, out);
        }

        if let Some(received_hash) = namesake {
            // Two answers under one name would be taken for one. Only one side tries again: the next names are equal, too.
            self.settle(peer, exchange, Step::Cancels(CancelReason::Superseded), view, out);
            if received_hash < hello.received_hash {
                self.open(peer, view, out);
            }
            return;
        }

        exchange.has_slot = self.takes_slot(peer, view, out);
        if !exchange.has_slot {
            return self.settle(peer, exchange, Step::Cancels(CancelReason::Busy), view, out);
        }

        let step = self.with(peer, view, out, |work| exchange.answer(hello, likeness, work));
        self.settle(peer, exchange, step, view, out);
    }

    /// Gives up the repair with this peer, if there is one; what came is staged. What is remembered of the link stays.
    pub fn drop_open(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.note_over(peer, &exchange, view, out);
            self.give_up(peer, exchange, view, out);
        }
    }

    /// The log could not serve what it was asked for: this repair is given up, and the next one does without it.
    pub fn log_failed(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.with(peer, view, out, |work| work.link.least = Plan::Sketch);
            self.settle(peer, exchange, Step::Cancels(CancelReason::Incomplete), view, out);
        }
    }

    /// A link is down: its repair is over, and what came is staged.
    pub fn peer_down(&mut self, peer: PeerId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        if let Some(exchange) = self.open.remove(&peer) {
            self.give_up(peer, exchange, view, out);
        }
        self.links.remove(&peer);
        self.waiting.retain(|other| *other != peer);
    }

    /// Gives up repairs in which nothing was heard for long.
    pub fn timeout(&mut self, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let idle = |exchange: &Exchange<S>| view.now.steady >= exchange.deadline();
        let late: Vec<PeerId> =
            self.open.iter().filter(|(_, exchange)| idle(exchange)).map(|(peer, _)| *peer).collect();
        for peer in late {
            if let Some(exchange) = self.open.remove(&peer) {
                self.settle(peer, exchange, Step::Cancels(CancelReason::Idle), view, out);
            }
        }
        self.staged.expire(view.now.steady, out);
        if self.look_at.is_some_and(|due| due <= view.now.steady) {
            self.look_at = (!self.waiting.is_empty()).then_some(view.now.steady + ANSWERS_WITHIN);
        }
    }

    /// The commit of this repair is durable.
    pub fn committed(&mut self, peer: PeerId, repair: RepairId, view: &View<'_, S>, out: &mut Vec<RepairAction<S>>) {
        let Some(mut exchange) = self.open.remove(&peer) else { return };
        if exchange.id != repair {
            self.open.insert(peer, exchange);
            return;
        }
        let step = self.with(peer, view, out, |work| exchange.committed(work));
        self.settle(peer, exchange, step, view, out);
    }
}

#[cfg(any(feature = "relay", feature = "sim"))]
impl<S: Model> Repairs<S> {
    /// Ends the repair of a Hello whose hashes are those of this side, without a look at the state. Returns false if such a Hello
    /// would be declined. No repair may be open.
    pub(crate) fn end_as_same(&mut self, peer: PeerId, hello: &Hello, received: &DotSet, now: Steady) -> bool {
        let link = self.links.get_or_insert_with(peer, || Link::new(now));
        let is_admitted = !link.is_over(hello.repair) && !link.is_resting(now) && link.hellos.admits(now);
        if is_admitted {
            link.agree(hello.received_hash, received.clone());
            link.end(hello.repair);
            link.succeed();
        }
        is_admitted
    }

    pub(crate) fn shrink(&mut self) {
        self.open.shrink_to_fit();
        self.links.shrink_to_fit();
    }
}

/// What one step of one exchange works with.
struct Work<'w, 'v, S: Model> {
    peer: PeerId,
    view: &'w View<'v, S>,
    out: &'w mut Vec<RepairAction<S>>,
    link: &'w mut Link,
    staged: &'w mut Staged<S>,
    content: &'w mut Option<Content>,
}

impl<S: Model> Work<'_, '_, S> {
    fn send(&mut self, message: Message<S>) {
        self.out.push(RepairAction::Send(self.peer, message));
    }

    /// Records are queued all at once, so many of them give way to a transfer.
    fn may_push(&self, dots: &DotSet) -> bool {
        !self.link.is_paced || self.view.log.bytes_of(dots) <= self.view.config.limits.window_bytes()
    }

    /// Whether the content has another hash; no, if that was looked at just now.
    fn has_other_content(&mut self, theirs: u128) -> bool {
        let now = self.view.now.steady;
        let sum = self.view.sketch.sum();
        let content = match *self.content {
            Some(content) if now < content.made + CONTENT_EVERY => content,
            _ => *self.content.insert(Content { digest: self.view.state.content_digest(), made: now, sum }),
        };
        content.sum == sum && content.digest != theirs && !faulty!(self.view.config, ContentUnread)
    }

    fn has(&mut self, received: &DotSet) {
        self.out.push(RepairAction::Has { peer: self.peer, received: received.clone() });
    }
}

#[cfg(test)]
mod tests;
