//! The state machine of one repair with one peer.
//!
//! The answer to a Hello has a summary, the entries that the opener lacks, and a Finish. The opener commits that and
//! replies, and the other side commits the reply and confirms with Done. A half with too many entries becomes a
//! transfer.
//!
//! This file has the phases and dispatches messages. `outgoing` builds this side's half, and `conclude` acts on the
//! peer's.

mod conclude;
mod outgoing;

use core::time::Duration;
use std::sync::Arc;

use crdt_core::clocks::DotSet;

use super::incoming::Incoming;
use super::permits::Permit;
use super::send::{Sender, SentSketch, Stop};
use super::stage::Amount;
use super::transfer::{Download, Upload};
use super::{Context, PeerSnapshot, RepairAction, Snapshot};
use crate::model::{DataType, Model, StateOps as _};
use crate::primitives::{PeerId, Plan, RepairTier, Steady, Transfer};
use crate::wire::{CancelReason, Hello, Message, RepairId, SummaryOf, TransferMessage};

/// The most requests for a summary in one repair. An honest peer needs two at most, unless its frames come twice.
const SUMMARY_REQUESTS_MAX: u8 = 8;

/// One repair.
#[derive(Clone, Debug)]
pub(super) struct Exchange<S: Model> {
    pub(super) id: RepairId,
    /// When it began.
    pub(super) started: Steady,
    /// Whether this side sent the Hello.
    pub(super) opened_here: bool,
    /// When the peer last said something.
    pub(super) heard: Steady,
    /// The bytes of the frames that the peer has sent after its Hello.
    pub(super) bytes_received: usize,
    pub(super) permit: Option<Permit>,
    /// How often this side has answered a hello by asking for a summary.
    summary_requests: u8,
    /// Whether this side has replied that it has nothing new.
    is_reply_empty: bool,
    /// How long it may stay silent.
    idle_max: Duration,
    /// This side as it was described to the peer. It is shared, so that it can be read while the phase changes.
    snapshot: Arc<Snapshot>,
    pub(super) phase: Phase<S>,
}

/// The progress of a repair. `joined` is the dots that both sides will have received after it, and `check` is the
/// checksum that Done carries.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "there is one per peer, and it lives as long as the repair")]
pub(super) enum Phase<S: Model> {
    /// Opened here; the answer is on its way. The Hello is repeated if the peer asks for a summary.
    Opened { incoming: Incoming<S>, is_hello_repeated: bool, hello_had_summary: bool },
    /// Opened here; the reply is sent, and the peer's Done is awaited.
    Replied { sketch_sent: Option<SentSketch>, joined: DotSet, check: Option<u64>, tier: RepairTier },
    /// Opened there; its summary is on its way.
    AwaitingSummary,
    /// Opened there; the answer is sent, and the reply is on its way.
    Answered { theirs: PeerSnapshot, plan: Plan, sketch_sent: Option<SentSketch>, incoming: Incoming<S> },
    /// Opened there; the reply is on its way to the disk here.
    Committing { joined: DotSet, check: u64, tier: RepairTier },
    /// A transfer sends entries from here ahead, and another repair follows.
    Uploading(Upload),
    /// A transfer brings the peer's entries ahead, and another repair follows.
    Downloading(Download),
}

/// How two replicas compare by what a Hello says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Comparison {
    /// There is nothing to do, and the other side was told.
    Same,
    /// The state is the same, the tables of retired replicas are not.
    OnlyTablesDiffer,
    /// The same was received, and the state differs: somebody is at fault.
    Diverged,
    /// One has received what the other has not.
    Different,
}

/// The result of one step of an exchange.
pub(super) enum Step {
    /// It goes on.
    Continue,
    /// It is over.
    End(Option<RepairTier>),
    /// This side gives it up.
    Cancel(CancelReason),
    /// This side gives it up, and opens another one.
    Restart,
    /// The peer gave it up.
    CancelledByPeer(CancelReason),
    /// A sum is wrong.
    Diverged,
}

/// Returns the tier under which a repair by this plan is reported.
fn tier_of(plan: Plan) -> RepairTier {
    match plan {
        Plan::Ask => RepairTier::Same,
        Plan::Log => RepairTier::Log,
        Plan::Sketch | Plan::Edges => RepairTier::Sketch,
        Plan::LiveSet => RepairTier::LiveSet,
        Plan::Whole => RepairTier::Whole,
    }
}

impl<S: Model> Exchange<S> {
    /// Returns the time at which the peer will have been silent for too long.
    pub(super) fn deadline(&self) -> Steady {
        self.heard + self.idle_max
    }

    /// Creates an exchange that begins now in this phase, without a permit.
    fn new(id: RepairId, snapshot: Snapshot, phase: Phase<S>, cx: &Context<'_, '_, S>) -> Self {
        let opened_here = matches!(phase, Phase::Opened { .. });
        let now = cx.view.now.steady;
        let idle_max = cx.view.idle_max;
        let snapshot = Arc::new(snapshot);
        Self {
            id,
            started: now,
            opened_here,
            heard: now,
            bytes_received: 0,
            permit: None,
            summary_requests: 0,
            is_reply_empty: false,
            idle_max,
            snapshot,
            phase,
        }
    }

    /// Opens a repair and sends its Hello, with the hash of the `content` if one is given. The Hello has a summary if
    /// that is worthwhile, unless `without_summary` is set to keep the answer short.
    pub(super) fn open(
        id: RepairId,
        content: Option<u128>,
        without_summary: bool,
        cx: &mut Context<'_, '_, S>,
    ) -> Self {
        let snapshot = Snapshot::now(cx.view);
        let phase = Phase::Opened {
            incoming: Incoming::new(cx.view.state.data_type()),
            is_hello_repeated: false,
            hello_had_summary: false,
        };
        let mut exchange = Self::new(id, snapshot, phase, cx);

        // The link has this limit only for a Hello that leaves before the peer has named its own limits.
        let summary = match cx.link.first_summary_bytes_max.take() {
            _ if without_summary => None,
            Some(bytes_max) => exchange.first_summary(bytes_max, cx),
            None => exchange.routine_summary(cx),
        };
        if let Phase::Opened { hello_had_summary, .. } = &mut exchange.phase {
            *hello_had_summary = summary.is_some();
        }

        let hello = exchange.hello(summary, content, cx);
        cx.send(hello);
        exchange
    }

    /// Begins a repair that the peer opens, and compares the hashes in its Hello with this side. If there is nothing to
    /// do, this answers with Same at once.
    pub(super) fn on_hello(hello: &Hello, cx: &mut Context<'_, '_, S>) -> (Self, Comparison) {
        let exchange = Self::new(hello.repair, Snapshot::now(cx.view), Phase::AwaitingSummary, cx);

        // Compare from the cheapest hash to the most costly: the received dots, the live dots, and the data itself. A
        // peer that asks for the whole state gets it even if all of them match.
        let same_dots = hello.received_hash == exchange.snapshot.received_hash;
        let same_state = same_dots && hello.state_hash == exchange.snapshot.sum;
        let content_differs = hello.content_hash.is_some_and(|theirs| same_state && cx.has_other_content(theirs));
        let wants_whole = hello.summary.as_ref().is_some_and(|summary| summary.plan == Plan::Whole);
        let is_state_equal = same_state && !content_differs && !wants_whole;

        // Tables of the retired that differ are exchanged with summaries.
        let same_table = hello.summary.as_ref().is_none_or(|summary| summary.retired == exchange.snapshot.retired);
        if is_state_equal && same_table && !faulty!(cx.view.config, HashesUnread) {
            cx.send(Message::Same(hello.repair));
            cx.link.agree(exchange.snapshot.received_hash, exchange.snapshot.received.clone());
            cx.report_peer_has(&exchange.snapshot.received);
            return (exchange, Comparison::Same);
        }

        let comparison = match (same_dots, is_state_equal) {
            (false, _) => Comparison::Different,
            (true, true) => Comparison::OnlyTablesDiffer,
            (true, false) => Comparison::Diverged,
        };
        (exchange, comparison)
    }

    /// Answers the first Hello of a peer that differs from this side. If it has diverged, the whole state is sent.
    pub(super) fn answer(&mut self, hello: Hello, comparison: Comparison, cx: &mut Context<'_, '_, S>) -> Step {
        // The same records always give the same state, so this is somebody's fault. A peer that asks for the whole
        // state has reported that already.
        if comparison == Comparison::Diverged {
            if hello.summary.as_ref().is_none_or(|summary| summary.plan != Plan::Whole) {
                cx.out.push(RepairAction::Diverged { peer: cx.peer });
            }
            cx.link.min_plan = Plan::Whole;
        }
        self.answer_summary(hello, cx)
    }

    /// Answers the summary in a Hello with this side's half of the repair. If the Hello has none that can be read here,
    /// this asks for one, and the peer sends its Hello again. A Hello in any later phase is a duplicate.
    pub(super) fn answer_summary(&mut self, hello: Hello, cx: &mut Context<'_, '_, S>) -> Step {
        if !matches!(self.phase, Phase::AwaitingSummary) {
            return Step::Continue;
        }

        self.snapshot = Arc::new(Snapshot::now(cx.view));
        if let Some(summary) = &hello.summary {
            cx.link.retired = Some(summary.retired);
        }

        // A summary may leave out a base and the dots of retired replicas. It is useless unless both are known here.
        let find_base = |hash| cx.link.agreed(hash);
        let (summary, base_dots) = match hello.summary {
            Some(summary) if !PeerSnapshot::is_readable(&summary, &self.snapshot) => (None, None),
            Some(summary) => match summary.base.map(find_base) {
                // The summary names a base that is not remembered here.
                Some(None) => (None, None),
                base_dots => (Some(summary), base_dots.flatten()),
            },
            None => (None, None),
        };

        let Some(summary) = summary else {
            // Limit these requests, as a Hello can be tiny, and the answer to it names every writer.
            self.summary_requests += 1;
            if self.summary_requests > SUMMARY_REQUESTS_MAX {
                return Step::Cancel(CancelReason::Busy);
            }
            // A summary with `Plan::Ask` is the request. The peer reads only which table of retired replicas it names.
            let summary = self.summary(Plan::Ask, None, true, cx);
            cx.send(Message::Summary(Box::new(summary)));
            return Step::Continue;
        };

        let base_hash = summary.base;
        let theirs = match PeerSnapshot::read(*summary, base_dots, &self.snapshot, cx.view) {
            Ok(theirs) => theirs,
            Err(reason) => return Step::Cancel(reason),
        };
        cx.report_peer_has(&theirs.received);

        // After a failure on this link, a more thorough method is required here. Otherwise the peer's minimum holds.
        let min_plan = if cx.link.min_plan == Plan::Ask { theirs.plan } else { cx.link.min_plan };
        let base = base_hash.and_then(|hash| cx.link.agreed(hash).map(|dots| (hash, dots.clone())));
        match self.send_half(&theirs, min_plan, base, cx) {
            Ok((plan, sketch_sent)) => {
                self.phase =
                    Phase::Answered { theirs, plan, sketch_sent, incoming: Incoming::new(cx.view.state.data_type()) };
                Step::Continue
            }
            Err(stop) => self.stop(stop, cx),
        }
    }

    /// Handles a half that could not be sent to its end: cancels the repair, or turns it into a transfer.
    fn stop(&mut self, stop: Stop, cx: &mut Context<'_, '_, S>) -> Step {
        match stop {
            Stop::Cancel(reason) => Step::Cancel(reason),
            Stop::Transfer(dots) => {
                // It holds no entries from now on, so a long download keeps nobody else waiting.
                self.phase = Phase::Uploading(Upload::begin(self.id, dots, cx));
                self.permit = None;
                Step::Continue
            }
        }
    }

    /// Returns the progress of the transfer, if this repair is one.
    pub(super) fn transfer(&self, peer: PeerId) -> Option<Transfer> {
        match self.phase {
            Phase::Uploading(Upload { done, total, .. }) => Some(Transfer { peer, is_upload: true, done, total }),
            Phase::Downloading(Download { done, total, .. }) => Some(Transfer { peer, is_upload: false, done, total }),
            _ => None,
        }
    }

    /// Returns how much a transfer from the peer has brought, if this repair is one.
    pub(super) fn taken(&self) -> Option<Amount> {
        if let Phase::Downloading(download) = &self.phase { Some(download.came) } else { None }
    }

    /// Handles any message but a Hello. `bytes` is the size of its frame.
    pub(super) fn handle(&mut self, message: Message<S>, bytes: usize, cx: &mut Context<'_, '_, S>) -> Step {
        // Cancellations and transfers come first, as they bypass the buffer.
        match (&mut self.phase, &message) {
            (_, Message::Cancel { reason, .. }) => return Step::CancelledByPeer(*reason),
            (Phase::Uploading(upload), _) => return upload.handle(message, cx),
            (Phase::Downloading(download), _) => return download.handle(message, bytes, &self.snapshot.seen, cx),
            // The peer offers a transfer in place of its half, and the link supports transfers (`is_paced`).
            (
                Phase::Opened { .. } | Phase::Answered { .. },
                Message::Transfer(_, TransferMessage::Offer { total, .. }),
            ) if cx.link.is_paced => {
                self.phase = Phase::Downloading(Download::begin(self.id, *total, cx));
                return Step::Continue;
            }
            _ => {}
        }

        // Any part of the peer's half may be the last to arrive, so try to conclude after each.
        let buffered = match message {
            Message::Same(_) => return self.on_same(cx),
            Message::Done { check, .. } => return self.on_done(check, cx),
            Message::More { from, count, .. } => return self.on_more(from as usize, count as usize, cx),
            Message::Summary(summary) => match self.on_summary(*summary, cx) {
                Ok(true) => Ok(()),
                Ok(false) => return Step::Continue,
                Err(reason) => Err(reason),
            },
            message => self.buffer(message, bytes, cx),
        };
        match buffered {
            Ok(()) => self.try_conclude(cx),
            Err(reason) => Step::Cancel(reason),
        }
    }

    /// Returns the size of the buffered entries.
    #[cfg(feature = "sim")]
    pub(super) fn bytes(&self) -> usize {
        match &self.phase {
            Phase::Opened { incoming, .. } | Phase::Answered { incoming, .. } => incoming.bytes,
            _ => 0,
        }
    }

    /// Returns the buffer for the peer's half, in the phases that wait for it.
    fn incoming(&mut self) -> Option<&mut Incoming<S>> {
        match &mut self.phase {
            Phase::Opened { incoming, .. } | Phase::Answered { incoming, .. } => Some(incoming),
            _ => None,
        }
    }

    /// Adds a message to the buffer of the peer's half. Fails if it does not belong there or exceeds a limit.
    fn buffer(&mut self, message: Message<S>, bytes: usize, cx: &mut Context<'_, '_, S>) -> Result<(), CancelReason> {
        let id = self.id;
        // Outside the phases that wait for the peer's half, the frame is a duplicate and changes nothing.
        let Some(incoming) = self.incoming() else { return Ok(()) };
        match message {
            Message::Entries { entries, .. } => {
                inject_commit_per_chunk(id, &entries, cx);
                incoming.add_entries(entries, bytes, cx.view)
            }
            Message::Cells { from, cells, .. } => incoming.add_cells(from as usize, cells),
            Message::LiveSet { live, .. } => incoming.add_live(&live, &cx.view.config.limits),
            Message::Finish(finish) => {
                incoming.add_finish(*finish);
                Ok(())
            }
            Message::Transfer(_, TransferMessage::Kept(dots)) => incoming.add_kept(&dots, cx.staged),
            _ => Err(CancelReason::OutOfTurn),
        }
    }

    /// Handles the peer's summary. Returns true if it begins the peer's half. Returns false if it only asks for the
    /// summary of this side: the Hello is then sent again with one, but only once.
    fn on_summary(&mut self, summary: SummaryOf, cx: &mut Context<'_, '_, S>) -> Result<bool, CancelReason> {
        cx.link.retired = Some(summary.retired);
        if summary.plan == Plan::Ask {
            let Phase::Opened { is_hello_repeated, .. } = &mut self.phase else { return Ok(false) };
            if core::mem::replace(is_hello_repeated, true) {
                return Ok(false);
            }

            // The peer may have failed to read the first summary. So this one names no base, and lists the retired
            // replicas.
            self.snapshot = Arc::new(Snapshot::now(cx.view));
            let summary = self.summary(cx.link.min_plan, None, false, cx);
            let hello = self.hello(Some(summary), None, cx);
            cx.send(hello);
            return Ok(false);
        }

        let base = match summary.base {
            None => None,
            Some(hash) => Some(cx.link.agreed(hash).ok_or(CancelReason::OutOfTurn)?),
        };
        let theirs = PeerSnapshot::read(summary, base, &self.snapshot, cx.view)?;
        cx.report_peer_has(&theirs.received);
        inject_commit_before_finish(self.id, &theirs, cx);
        if let Some(incoming) = self.incoming() {
            incoming.theirs.get_or_insert(theirs);
        }
        Ok(true)
    }

    /// Ends the repair at the answering side, now that its commit is durable.
    pub(super) fn committed(&mut self, cx: &mut Context<'_, '_, S>) -> Step {
        match &self.phase {
            Phase::Committing { joined, check, tier } => {
                let joined = joined.clone();
                let check = *check;
                let tier = *tier;
                self.end(&joined, check, tier, cx)
            }
            _ => Step::Continue,
        }
    }

    /// Sends Done, and records that both sides have received `joined`.
    fn end(&mut self, joined: &DotSet, check: u64, tier: RepairTier, cx: &mut Context<'_, '_, S>) -> Step {
        cx.send(Message::Done { repair: self.id, check });

        // `set` hashes the dots. Later summaries name this base by that hash.
        cx.link.agree(cx.view.sketch.key().set(joined), joined.clone());
        cx.report_peer_has(joined);
        Step::End(Some(tier))
    }

    /// Ends a repair that was opened here, because the peer has found both sides equal.
    fn on_same(&mut self, cx: &mut Context<'_, '_, S>) -> Step {
        let Phase::Opened { hello_had_summary, .. } = &self.phase else { return Step::Continue };

        // The peer has compared the tables of retired replicas only if the Hello had a summary. `retired.1` is the
        // table's hash.
        if *hello_had_summary {
            cx.out.push(RepairAction::SameTable { peer: cx.peer, retired: self.snapshot.retired.1 });
        }
        cx.link.agree(self.snapshot.received_hash, self.snapshot.received.clone());
        cx.report_peer_has(&self.snapshot.received);
        Step::End(Some(RepairTier::Same))
    }

    /// Ends the repair on the peer's Done, unless its checksum `theirs` differs from the one computed here.
    fn on_done(&mut self, theirs: u64, cx: &mut Context<'_, '_, S>) -> Step {
        // On a one-way link, the opener sends Done in place of a reply.
        if let Phase::Answered { plan, .. } = &self.phase
            && cx.link.one_way
        {
            return Step::End(Some(tier_of(*plan)));
        }
        if matches!(self.phase, Phase::Replied { check: Some(check), .. } if check != theirs) {
            return Step::Diverged;
        }
        self.end_after_reply(cx)
    }

    /// Returns whether this side has replied that it has nothing new. The repair may then end without the peer's Done.
    pub(super) fn has_empty_reply(&self) -> bool {
        self.is_reply_empty
    }

    /// Ends a repair that was opened here, once the peer has all of the reply. Does nothing in other phases.
    pub(super) fn end_after_reply(&self, cx: &mut Context<'_, '_, S>) -> Step {
        let Phase::Replied { joined, tier, .. } = &self.phase else { return Step::Continue };
        cx.link.agree(cx.view.sketch.key().set(joined), joined.clone());
        cx.report_peer_has(joined);
        Step::End(Some(*tier))
    }

    /// Sends the further cells of this side's sketch that the peer requests.
    fn on_more(&mut self, from: usize, count: usize, cx: &mut Context<'_, '_, S>) -> Step {
        let (Phase::Replied { sketch_sent, .. } | Phase::Answered { sketch_sent, .. }) = &mut self.phase else {
            return Step::Continue;
        };
        let Some(sketch_sent) = sketch_sent else { return Step::Cancel(CancelReason::OutOfTurn) };
        let mut to = Sender { peer: cx.peer, repair: self.id, out: &mut *cx.out };
        match sketch_sent.window(from..from.saturating_add(count), cx.view, &mut to) {
            Ok(()) => Step::Continue,
            Err(reason) => Step::Cancel(reason),
        }
    }

    /// Returns whether the repair waits for the peer, and not for the disk here. Only then can it lose its permit for the
    /// peer's silence.
    pub(super) fn awaits_peer(&self) -> bool {
        !matches!(self.phase, Phase::Committing { .. })
    }

    /// Returns the hash of the received dots in this side's snapshot.
    pub(super) fn received_hash(&self) -> u64 {
        self.snapshot.received_hash
    }

    /// Returns the received dots in this side's snapshot.
    pub(super) fn received(&self) -> &DotSet {
        &self.snapshot.received
    }

    /// Returns whether this side has sent a Hello to which the peer has said nothing yet. If the peer's own Hello
    /// arrives then, the two have crossed.
    pub(super) fn is_unanswered(&self) -> bool {
        matches!(&self.phase, Phase::Opened { incoming, is_hello_repeated: false, .. } if incoming.theirs.is_none())
    }

    /// Returns whether this repair sends the whole state, so that no more thorough method is left.
    pub(super) fn is_whole(&self) -> bool {
        match &self.phase {
            Phase::Opened { incoming, .. } => incoming.theirs.as_ref().is_some_and(|theirs| theirs.plan == Plan::Whole),
            Phase::Answered { plan, .. } => *plan == Plan::Whole,
            Phase::Replied { tier, .. } | Phase::Committing { tier, .. } => *tier == RepairTier::Whole,
            Phase::AwaitingSummary | Phase::Uploading(_) | Phase::Downloading(_) => false,
        }
    }

    /// Returns the buffered entries, and their size in bytes. A repair that is given up leaves them in the stage.
    pub(super) fn into_entries(self, data: DataType<S>) -> (S::Delta, usize) {
        match self.phase {
            Phase::Opened { incoming, .. } | Phase::Answered { incoming, .. } => (incoming.entries, incoming.bytes),
            _ => (data.new_delta(), 0),
        }
    }
}

/// Injects a fault if a test asks for it: counts the peer's dots as received before its half is complete.
fn inject_commit_before_finish<S: Model>(repair: RepairId, theirs: &PeerSnapshot, cx: &mut Context<'_, '_, S>) {
    #[cfg(any(test, feature = "sim"))]
    if cx.view.config.faults.has(crate::primitives::Fault::UnitedBeforeFinish) {
        cx.out.push(RepairAction::Commit {
            peer: cx.peer,
            repair,
            delta: cx.view.state.data_type().new_delta(),
            received: theirs.received.clone(),
            frontier: theirs.frontier.clone(),
        });
    }
    let _ = (repair, theirs, cx);
}

/// Injects a fault if a test asks for it: commits each chunk of entries as it arrives.
fn inject_commit_per_chunk<S: Model>(repair: RepairId, entries: &S::Delta, cx: &mut Context<'_, '_, S>) {
    #[cfg(any(test, feature = "sim"))]
    if cx.view.config.faults.has(crate::primitives::Fault::UnitedPerChunk) {
        cx.out.push(RepairAction::Commit {
            peer: cx.peer,
            repair,
            delta: entries.clone(),
            received: crate::model::DeltaOps::own(entries).clone(),
            frontier: DotSet::new(),
        });
    }
    let _ = (repair, entries, cx);
}
