//! One repair with one peer, step by step.

mod conclude;
mod outgoing;

use core::time::Duration;
use std::sync::Arc;

use crdt_core::DotSet;

use super::incoming::Leg;
use super::send::{Sender, Sketched, Stop};
use super::stage::Amount;
use super::transfer::{Giving, Taking};
use super::{RepairAction, Theirs, Told, Work};
use crate::model::{DataType, Model, StateOps as _};
use crate::types::{PeerId, Plan, RepairTier, Steady, Transfer};
use crate::wire::{CancelReason, Hello, Message, RepairId, SummaryOf, TransferMessage};

/// An honest peer needs two at most, unless its frames come twice.
const ASKS_MAX: u8 = 8;

/// One repair.
#[derive(Clone, Debug)]
pub(super) struct Exchange<S: Model> {
    pub(super) id: RepairId,
    /// When it began.
    pub(super) started: Steady,
    /// Whether this side said hello.
    pub(super) opened_here: bool,
    /// When the peer last said something.
    pub(super) heard: Steady,
    /// The bytes of the frames that the peer has sent after its Hello.
    pub(super) brought: usize,
    /// Whether it counts among those that go on at once.
    pub(super) has_slot: bool,
    /// How often this side has answered a hello by asking for a summary.
    asks: u8,
    /// Whether this side has replied that it has nothing new.
    is_reply_empty: bool,
    /// How long it may stay silent.
    idle_max: Duration,
    /// Shared, as it is needed beside what changes.
    told: Arc<Told>,
    phase: Phase<S>,
}

#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "there is one per peer, and it lives as long as the repair")]
enum Phase<S: Model> {
    /// Opened here; the answer is on its way.
    Asked { leg: Leg<S>, again: bool, summarised: bool },
    /// Opened here; both parts are sent.
    Told { sketched: Option<Sketched>, joined: DotSet, check: Option<u64>, tier: RepairTier },
    /// Opened there; its summary is on its way.
    Awaits,
    /// Opened there; our part is sent, theirs is on its way.
    Answered { theirs: Theirs, plan: Plan, sketched: Option<Sketched>, leg: Leg<S> },
    /// Opened there; what they sent is on its way to our disk.
    Commits { joined: DotSet, check: u64, tier: RepairTier },
    /// Our entries travel ahead, and another repair follows.
    Gives(Giving),
    /// Theirs do.
    Takes(Taking),
}

/// How two replicas compare by what a Hello says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Likeness {
    /// There is nothing to do, and the other side was told.
    Same,
    /// The state is the same, the tables of retired replicas are not.
    Alike,
    /// The same was received, and the state differs: somebody is at fault.
    Diverged,
    /// One has received what the other has not.
    Apart,
}

/// What becomes of an exchange.
pub(super) enum Step {
    /// It goes on.
    Goes,
    /// It is over.
    Ends(Option<RepairTier>),
    /// We give it up.
    Cancels(CancelReason),
    /// We give it up, and open another one.
    Restarts,
    /// They gave it up.
    Cancelled(CancelReason),
    /// A sum is wrong.
    Diverges,
}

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
    /// When it has been silent for too long.
    pub(super) fn deadline(&self) -> Steady {
        self.heard + self.idle_max
    }

    fn new(id: RepairId, told: Told, phase: Phase<S>, work: &Work<'_, '_, S>) -> Self {
        let opened_here = matches!(phase, Phase::Asked { .. });
        let now = work.view.now.steady;
        let idle_max = work.view.idle_max;
        let told = Arc::new(told);
        Self {
            id,
            started: now,
            opened_here,
            heard: now,
            brought: 0,
            has_slot: false,
            asks: 0,
            is_reply_empty: false,
            idle_max,
            told,
            phase,
        }
    }

    /// Says hello; `briefly` without a summary, so that the answer is short.
    pub(super) fn open(id: RepairId, content: Option<u128>, briefly: bool, work: &mut Work<'_, '_, S>) -> Self {
        let told = Told::now(work.view);
        let phase = Phase::Asked { leg: Leg::new(work.view.state.data_type()), again: false, summarised: false };
        let mut exchange = Self::new(id, told, phase, work);
        let summary = match work.link.first_summary_bytes_max.take() {
            _ if briefly => None,
            Some(bytes_max) => exchange.first_summary(bytes_max, work),
            None => exchange.routine_summary(work),
        };
        if let Phase::Asked { summarised, .. } = &mut exchange.phase {
            *summarised = summary.is_some();
        }

        let hello = exchange.hello(summary, content, work);
        work.send(hello);
        exchange
    }

    /// Looks at a Hello. Where there is nothing to do, it is answered at once.
    pub(super) fn greeted(hello: &Hello, work: &mut Work<'_, '_, S>) -> (Self, Likeness) {
        let exchange = Self::new(hello.repair, Told::now(work.view), Phase::Awaits, work);
        let same_dots = hello.received_hash == exchange.told.received_hash;
        let same_state = same_dots && hello.state_hash == exchange.told.sum;
        let differs = hello.content_hash.is_some_and(|theirs| same_state && work.has_other_content(theirs));
        let whole = hello.summary.as_ref().is_some_and(|summary| summary.plan == Plan::Whole);
        let alike = same_state && !differs && !whole;

        // Tables of the retired that differ are exchanged with summaries.
        let same_table = hello.summary.as_ref().is_none_or(|summary| summary.retired == exchange.told.retired);
        if alike && same_table && !faulty!(work.view.config, HashesUnread) {
            work.send(Message::Same(hello.repair));
            work.link.agree(exchange.told.received_hash, exchange.told.received.clone());
            work.has(&exchange.told.received);
            return (exchange, Likeness::Same);
        }

        let likeness = match (same_dots, alike) {
            (false, _) => Likeness::Apart,
            (true, true) => Likeness::Alike,
            (true, false) => Likeness::Diverged,
        };
        (exchange, likeness)
    }

    /// Answers a Hello of one that is not the same.
    pub(super) fn answer(&mut self, hello: Hello, likeness: Likeness, work: &mut Work<'_, '_, S>) -> Step {
        // By the closure of what was received, this is always somebody's fault.
        if likeness == Likeness::Diverged {
            if hello.summary.as_ref().is_none_or(|summary| summary.plan != Plan::Whole) {
                work.out.push(RepairAction::Diverged { peer: work.peer });
            }
            work.link.least = Plan::Whole;
        }
        self.hello_again(hello, work)
    }

    /// Answers a Hello that may have a summary.
    pub(super) fn hello_again(&mut self, hello: Hello, work: &mut Work<'_, '_, S>) -> Step {
        if !matches!(self.phase, Phase::Awaits) {
            return Step::Goes;
        }

        self.told = Arc::new(Told::now(work.view));
        if let Some(summary) = &hello.summary {
            work.link.retired = Some(summary.retired);
        }

        let base = |hash| work.link.agreed(hash);
        let (summary, based) = match hello.summary {
            Some(summary) if !Theirs::is_readable(&summary, &self.told) => (None, None),
            Some(summary) => match summary.base.map(base) {
                Some(None) => (None, None),
                based => (Some(summary), based.flatten()),
            },
            None => (None, None),
        };

        let Some(summary) = summary else {
            // Such a hello can be tiny, and its answer names every writer.
            self.asks += 1;
            if self.asks > ASKS_MAX {
                return Step::Cancels(CancelReason::Busy);
            }
            // Its contents are not read, but for the table that this side knows.
            let summary = self.summary(Plan::Ask, None, true, work);
            work.send(Message::Summary(Box::new(summary)));
            return Step::Goes;
        };

        let base_hash = summary.base;
        let theirs = match Theirs::read(*summary, based, &self.told, work.view) {
            Ok(theirs) => theirs,
            Err(reason) => return Step::Cancels(reason),
        };
        work.has(&theirs.received);

        let least = if work.link.least == Plan::Ask { theirs.plan } else { work.link.least };
        let base = base_hash.and_then(|hash| work.link.agreed(hash).map(|dots| (hash, dots.clone())));
        match self.tell(&theirs, least, base, work) {
            Ok((plan, sketched)) => {
                self.phase = Phase::Answered { theirs, plan, sketched, leg: Leg::new(work.view.state.data_type()) };
                Step::Goes
            }
            Err(stop) => self.stop(stop, work),
        }
    }

    fn stop(&mut self, stop: Stop, work: &mut Work<'_, '_, S>) -> Step {
        match stop {
            Stop::Cancel(reason) => Step::Cancels(reason),
            Stop::Transfer(dots) => {
                // It holds no entries from now on, so a long download keeps nobody else waiting.
                self.phase = Phase::Gives(Giving::begin(self.id, dots, work));
                self.has_slot = false;
                Step::Goes
            }
        }
    }

    pub(super) fn transfer(&self, peer: PeerId) -> Option<Transfer> {
        match self.phase {
            Phase::Gives(Giving { done, total, .. }) => Some(Transfer { peer, is_upload: true, done, total }),
            Phase::Takes(Taking { done, total, .. }) => Some(Transfer { peer, is_upload: false, done, total }),
            _ => None,
        }
    }

    /// What a transfer from the peer has brought, if this is one.
    pub(super) fn taken(&self) -> Option<Amount> {
        if let Phase::Takes(taking) = &self.phase { Some(taking.came) } else { None }
    }

    /// Takes in any message but a Hello.
    pub(super) fn handle(&mut self, message: Message<S>, bytes: usize, work: &mut Work<'_, '_, S>) -> Step {
        match (&mut self.phase, &message) {
            (_, Message::Cancel { reason, .. }) => return Step::Cancelled(*reason),
            (Phase::Gives(giving), _) => return giving.handle(message, work),
            (Phase::Takes(taking), _) => return taking.handle(message, bytes, &self.told.seen, work),
            (
                Phase::Asked { .. } | Phase::Answered { .. },
                Message::Transfer(_, TransferMessage::Offer { total, .. }),
            ) if work.link.is_paced => {
                self.phase = Phase::Takes(Taking::begin(self.id, *total, work));
                return Step::Goes;
            }
            _ => {}
        }
        let taken = match message {
            Message::Same(_) => return self.same(work),
            Message::Done { check, .. } => return self.done(check, work),
            Message::More { from, count, .. } => return self.more(from as usize, count as usize, work),
            Message::Summary(summary) => match self.take_summary(*summary, work) {
                Ok(true) => Ok(()),
                Ok(false) => return Step::Goes,
                Err(reason) => Err(reason),
            },
            message => self.take(message, bytes, work),
        };
        match taken {
            Ok(()) => self.read(work),
            Err(reason) => Step::Cancels(reason),
        }
    }

    /// The entries that have come, outside a transfer.
    #[cfg(feature = "relay")]
    pub(super) fn arrived(&self) -> Option<&S::Delta> {
        match &self.phase {
            Phase::Asked { leg, .. } | Phase::Answered { leg, .. } => Some(&leg.entries),
            _ => None,
        }
    }

    /// Bytes of entries that came.
    #[cfg(feature = "sim")]
    pub(super) fn bytes(&self) -> usize {
        match &self.phase {
            Phase::Asked { leg, .. } | Phase::Answered { leg, .. } => leg.bytes,
            _ => 0,
        }
    }

    fn leg(&mut self) -> Option<&mut Leg<S>> {
        match &mut self.phase {
            Phase::Asked { leg, .. } | Phase::Answered { leg, .. } => Some(leg),
            _ => None,
        }
    }

    fn take(&mut self, message: Message<S>, bytes: usize, work: &mut Work<'_, '_, S>) -> Result<(), CancelReason> {
        let id = self.id;
        // What comes after the end, a repeated frame, changes nothing.
        let Some(leg) = self.leg() else { return Ok(()) };
        match message {
            Message::Entries { entries, .. } => {
                united_per_chunk(id, &entries, work);
                leg.add_entries(entries, bytes, work.view)
            }
            Message::Cells { from, cells, .. } => leg.add_cells(from as usize, cells),
            Message::LiveSet { live, .. } => leg.add_live(&live, &work.view.config.limits),
            Message::Finish(finish) => {
                leg.add_finish(*finish);
                Ok(())
            }
            Message::Transfer(_, TransferMessage::Kept(dots)) => leg.add_kept(&dots, work.staged),
            _ => Err(CancelReason::OutOfTurn),
        }
    }

    /// False if there is nothing to read yet.
    fn take_summary(&mut self, summary: SummaryOf, work: &mut Work<'_, '_, S>) -> Result<bool, CancelReason> {
        work.link.retired = Some(summary.retired);
        if summary.plan == Plan::Ask {
            let Phase::Asked { again, .. } = &mut self.phase else { return Ok(false) };
            if core::mem::replace(again, true) {
                return Ok(false);
            }
            self.told = Arc::new(Told::now(work.view));
            let summary = self.summary(work.link.least, None, false, work);
            let hello = self.hello(Some(summary), None, work);
            work.send(hello);
            return Ok(false);
        }

        let base = match summary.base {
            None => None,
            Some(hash) => Some(work.link.agreed(hash).ok_or(CancelReason::OutOfTurn)?),
        };
        let theirs = Theirs::read(summary, base, &self.told, work.view)?;
        work.has(&theirs.received);
        united_before_finish(self.id, &theirs, work);
        if let Some(leg) = self.leg() {
            leg.theirs.get_or_insert(theirs);
        }
        Ok(true)
    }

    /// Our commit is durable: the answering side says so.
    pub(super) fn committed(&mut self, work: &mut Work<'_, '_, S>) -> Step {
        match &self.phase {
            Phase::Commits { joined, check, tier } => {
                let joined = joined.clone();
                let check = *check;
                let tier = *tier;
                self.end(&joined, check, tier, work)
            }
            _ => Step::Goes,
        }
    }

    fn end(&mut self, joined: &DotSet, check: u64, tier: RepairTier, work: &mut Work<'_, '_, S>) -> Step {
        work.send(Message::Done { repair: self.id, check });
        work.link.agree(work.view.sketch.key().set(joined), joined.clone());
        work.has(joined);
        Step::Ends(Some(tier))
    }

    fn same(&mut self, work: &mut Work<'_, '_, S>) -> Step {
        let Phase::Asked { summarised, .. } = &self.phase else { return Step::Goes };
        if *summarised {
            work.out.push(RepairAction::SameTable { peer: work.peer, retired: self.told.retired.1 });
        }
        work.link.agree(self.told.received_hash, self.told.received.clone());
        work.has(&self.told.received);
        Step::Ends(Some(RepairTier::Same))
    }

    fn done(&mut self, theirs: u64, work: &mut Work<'_, '_, S>) -> Step {
        if let Phase::Answered { plan, .. } = &self.phase
            && work.link.one_way
        {
            return Step::Ends(Some(tier_of(*plan)));
        }
        if matches!(self.phase, Phase::Told { check: Some(check), .. } if check != theirs) {
            return Step::Diverges;
        }
        self.end_as_told(work)
    }

    pub(super) fn has_empty_reply(&self) -> bool {
        self.is_reply_empty
    }

    /// Ends a repair that was opened here, once the peer has all that was told.
    pub(super) fn end_as_told(&self, work: &mut Work<'_, '_, S>) -> Step {
        let Phase::Told { joined, tier, .. } = &self.phase else { return Step::Goes };
        work.link.agree(work.view.sketch.key().set(joined), joined.clone());
        work.has(joined);
        Step::Ends(Some(*tier))
    }

    fn more(&mut self, from: usize, count: usize, work: &mut Work<'_, '_, S>) -> Step {
        let (Phase::Told { sketched, .. } | Phase::Answered { sketched, .. }) = &mut self.phase else {
            return Step::Goes;
        };
        let Some(sketched) = sketched else { return Step::Cancels(CancelReason::OutOfTurn) };
        let mut to = Sender { peer: work.peer, repair: self.id, out: &mut *work.out };
        match sketched.window(from..from.saturating_add(count), work.view, &mut to) {
            Ok(()) => Step::Goes,
            Err(reason) => Step::Cancels(reason),
        }
    }

    /// Whether it is the peer's turn, and not that of the disk here.
    pub(super) fn awaits_peer(&self) -> bool {
        !matches!(self.phase, Phase::Commits { .. })
    }

    /// The hash of the received dots, as this side has told it.
    pub(super) fn received_hash(&self) -> u64 {
        self.told.received_hash
    }

    /// The received dots, as this side has told them.
    pub(super) fn received(&self) -> &DotSet {
        &self.told.received
    }

    /// Whether the peer has said nothing yet to our Hello.
    pub(super) fn is_unanswered(&self) -> bool {
        matches!(&self.phase, Phase::Asked { leg, again: false, .. } if leg.theirs.is_none())
    }

    /// Whether everything was told already.
    pub(super) fn is_whole(&self) -> bool {
        match &self.phase {
            Phase::Asked { leg, .. } => leg.theirs.as_ref().is_some_and(|theirs| theirs.plan == Plan::Whole),
            Phase::Answered { plan, .. } => *plan == Plan::Whole,
            Phase::Told { tier, .. } | Phase::Commits { tier, .. } => *tier == RepairTier::Whole,
            Phase::Awaits | Phase::Gives(_) | Phase::Takes(_) => false,
        }
    }

    /// What came of entries, with its size.
    pub(super) fn into_entries(self, data: DataType<S>) -> (S::Delta, usize) {
        match self.phase {
            Phase::Asked { leg, .. } | Phase::Answered { leg, .. } => (leg.entries, leg.bytes),
            _ => (data.new_delta(), 0),
        }
    }
}

fn united_before_finish<S: Model>(repair: RepairId, theirs: &Theirs, work: &mut Work<'_, '_, S>) {
    #[cfg(any(test, feature = "sim"))]
    if work.view.config.faults.has(crate::types::Fault::UnitedBeforeFinish) {
        work.out.push(RepairAction::Commit {
            peer: work.peer,
            repair,
            delta: work.view.state.data_type().new_delta(),
            received: theirs.received.clone(),
            frontier: theirs.frontier.clone(),
            tier: RepairTier::Sketch,
        });
    }
    let _ = (repair, theirs, work);
}

fn united_per_chunk<S: Model>(repair: RepairId, entries: &S::Delta, work: &mut Work<'_, '_, S>) {
    #[cfg(any(test, feature = "sim"))]
    if work.view.config.faults.has(crate::types::Fault::UnitedPerChunk) {
        work.out.push(RepairAction::Commit {
            peer: work.peer,
            repair,
            delta: entries.clone(),
            received: crate::model::DeltaOps::own(entries).clone(),
            frontier: DotSet::new(),
            tier: RepairTier::Sketch,
        });
    }
    let _ = (repair, entries, work);
}
