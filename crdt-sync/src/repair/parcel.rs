//! One side of a repair alone: what is told to somebody whom no link reaches, and what follows from it there.

use std::sync::Arc;

use crdt_core::{DotSet, ReplicaId};

use super::incoming::{Leg, Outcome};
use super::plan::{Sizes, choose};
use super::send::Sender;
use super::stage::Staged;
use super::{RepairAction, Theirs, Told, View};
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::types::{PeerId, Plan};
use crate::wire::parcel::Messages;
use crate::wire::{CancelReason, Finish, Message, ParcelError, Record, RepairId, SummaryOf};

/// There is one exchange in a parcel, so its name tells nothing.
const REPAIR: RepairId = RepairId(0);

/// A sum of release `b7c24c6` costs a hash for each dot, and a few bytes can name billions. Above this, the seal and the
/// counts alone prove that its parcel is whole.
const SUMMED_DOTS_MAX: u64 = 1 << 20;

/// What is here apart from the `doubted` dots, for somebody who will tell the rest.
pub(crate) fn ask<S: Model>(doubted: &DotSet, view: &View<'_, S>) -> Message<S> {
    let mut message = summary(&Told::now(view), Plan::Ask, view);
    if let Message::Summary(summary) = &mut message {
        summary.received.subtract(doubted);
        summary.frontier.subtract(doubted);
        summary.live_count = summary.live_count.min(summary.received.len());
    }
    message
}

fn summary<S: Model>(told: &Told, plan: Plan, view: &View<'_, S>) -> Message<S> {
    Message::Summary(Box::new(told.summary(REPAIR, plan, None, false, DotSet::new(), view)))
}

/// Somebody else's summary, as far as it can be believed.
pub(crate) struct Asked(Theirs);

impl Asked {
    pub(crate) fn read<S: Model>(summary: SummaryOf, view: &View<'_, S>) -> Result<Self, CancelReason> {
        // There is no earlier meeting to build on, and nobody to ask which replicas are retired.
        if summary.base.is_some() || summary.left_out.is_some() {
            return Err(CancelReason::OutOfTurn);
        }
        Theirs::read(summary, None, &Told::now(view), view).map(Self)
    }

    /// Who has nothing.
    pub(crate) fn nothing() -> Self {
        Self(Theirs {
            plan: Plan::Whole,
            received: DotSet::new(),
            seen: DotSet::new(),
            frontier: DotSet::new(),
            live_count: 0,
            staged: DotSet::new(),
            sketch_key: 0,
            retired: (0, 0),
        })
    }

    /// Who has received these dots. All of them may still be live there.
    #[cfg(feature = "drive")]
    pub(crate) fn having(dots: &DotSet) -> Self {
        let plan = if dots.is_empty() { Plan::Whole } else { Plan::Ask };
        Self(Theirs { plan, received: dots.clone(), seen: dots.clone(), live_count: dots.len(), ..Self::nothing().0 })
    }

    pub(crate) fn received(&self) -> &DotSet {
        &self.0.received
    }
}

/// All that the other side lacks of what is here now: `records` has the log's, where it holds them in memory, already
/// in frames. They are taken at any cost if they are `needed`. Entries are at most that many bytes.
pub(crate) fn tell<S: Model>(
    asked: &Asked,
    records: impl FnOnce(&DotSet) -> Option<Vec<Vec<Arc<Record<S>>>>>,
    needed: bool,
    bytes_max: usize,
    view: &View<'_, S>,
) -> Result<Vec<Message<S>>, CancelReason> {
    let theirs = &asked.0;
    let told = Told::now(view);
    let want = view.state.live_outside(&theirs.seen);
    let common = told.seen.intersection(&theirs.seen);

    // Without an alphabet no sketch is chosen.
    let sizes = |least| Sizes { theirs, want: &want, common: &common, alphabet: None, least, saves_trips: false };
    let mut plan = if needed { Plan::Log } else { choose(&sizes(theirs.plan), view).plan };
    if plan == Plan::Log {
        match records(&told.received.difference(&theirs.received)) {
            Some(frames) => {
                let mut messages = vec![summary(&told, Plan::Log, view)];
                messages.extend(frames.into_iter().map(Message::Push));
                messages.push(finish(&DotSet::new(), 0, view));
                return Ok(messages);
            }
            None => plan = choose(&sizes(Plan::LiveSet), view).plan,
        }
    }

    let entries = if plan == Plan::Whole { view.state.live() } else { want };
    let mut out = Vec::new();
    let mut to = Sender { peer: PeerId(0), repair: REPAIR, out: &mut out };
    to.send(summary(&told, plan, view));
    if !to.entries_within(&entries, bytes_max, view) {
        return Err(CancelReason::TooLarge);
    }

    if plan == Plan::LiveSet {
        to.live_set(&view.state.live_within(&common), view);
    }

    to.send(finish(&entries, told.sum, view));
    let message = |action| match action {
        RepairAction::Send(_, message) => Some(message),
        _ => None,
    };
    Ok(out.into_iter().filter_map(message).collect())
}

fn finish<S: Model>(entries: &DotSet, check: u64, view: &View<'_, S>) -> Message<S> {
    Message::Finish(Box::new(Finish {
        repair: REPAIR,
        since: DotSet::new(),
        since_ahead: DotSet::new(),
        frontier: DotSet::new(),
        kept: DotSet::new(),
        retired: DotSet::new(),
        entry_count: entries.len(),
        entry_hash: view.sketch.key().sum(entries),
        check,
    }))
}

/// What was told.
pub(crate) struct Carried<S: Model> {
    /// All that the teller had received.
    pub(crate) received: DotSet,
    /// The maximal dots of that.
    pub(crate) frontier: DotSet,
    /// What to do to have it, too.
    pub(crate) news: CarriedNews<S>,
    /// Rows of its table of retired replicas.
    pub(crate) retirements: Vec<(ReplicaId, u64)>,
}

/// In which form it was told.
pub(crate) enum CarriedNews<S: Model> {
    /// These records, one after the other.
    Records(Vec<Arc<Record<S>>>),
    /// This delta, in one step with what was received. None if it builds on what is not here.
    Merge(Option<S::Delta>),
}

/// Reads what was told; nothing is concluded before count, hash and sum prove that all is there.
pub(crate) fn read<S: Model>(messages: &mut Messages<'_>, view: &View<'_, S>) -> Result<Carried<S>, ParcelError> {
    let mut heard = Heard {
        leg: Leg::new(view.state.data_type()),
        records: Vec::new(),
        live: DotSet::new(),
        retirements: Vec::new(),
    };

    let of = |reason| ParcelError::of(reason, view.config);
    while let Some((message, bytes)) = messages.next(view.state.data_type())? {
        heard.hear(message, bytes, view).map_err(of)?;
    }

    if messages.is_outdated {
        heard.convert_sums(view).map_err(of)?;
    }
    heard.conclude(view).map_err(of)
}

/// What was told so far.
struct Heard<S: Model> {
    leg: Leg<S>,
    records: Vec<Arc<Record<S>>>,
    live: DotSet,
    retirements: Vec<(ReplicaId, u64)>,
}

impl<S: Model> Heard<S> {
    fn hear(&mut self, message: Message<S>, bytes: usize, view: &View<'_, S>) -> Result<(), CancelReason> {
        let Self { leg, records, live, retirements } = self;
        if let Message::Retirements(mut rows) = message {
            retirements.append(&mut rows);
            return Ok(());
        }

        let plan = leg.theirs.as_ref().map(|theirs| theirs.plan);
        if leg.finish.is_some() {
            return Err(CancelReason::OutOfTurn);
        }

        match (plan, message) {
            (None, Message::Summary(summary)) => leg.theirs = Some(Asked::read(*summary, view)?.0),
            (Some(Plan::Log), Message::Push(part)) => records.extend(part),
            (Some(Plan::LiveSet | Plan::Whole), Message::Entries { entries, .. }) => {
                leg.add_entries(entries, bytes, view)?;
            }
            (Some(Plan::LiveSet), Message::LiveSet { live: part, .. }) => {
                live.union_with(&part);
                leg.add_live(&part, &view.config.limits)?;
            }
            (Some(_), Message::Finish(finish)) if finish.kept.is_empty() => leg.finish = Some(*finish),
            _ => return Err(CancelReason::OutOfTurn),
        }
        Ok(())
    }

    /// Verifies the sums of release `b7c24c6`, and puts the present ones in their place.
    fn convert_sums(&mut self, view: &View<'_, S>) -> Result<(), CancelReason> {
        let finish = self.leg.finish.as_mut().ok_or(CancelReason::Incomplete)?;
        let key = view.sketch.key();
        let entries = self.leg.entries.own();
        let mut live = self.live.clone();
        live.union_with(entries);
        for (sum, dots) in [(&mut finish.entry_hash, entries), (&mut finish.check, &live)] {
            if dots.len() <= SUMMED_DOTS_MAX && key.outdated_sum(dots) != *sum {
                return Err(CancelReason::Incomplete);
            }
            *sum = key.sum(dots);
        }
        Ok(())
    }

    fn conclude(self, view: &View<'_, S>) -> Result<Carried<S>, CancelReason> {
        let Self { mut leg, records, live, retirements } = self;
        let (Some(theirs), Some(_)) = (&leg.theirs, &leg.finish) else { return Err(CancelReason::Incomplete) };
        let received = theirs.received.clone();
        let frontier = theirs.frontier.clone();
        let carried = |news| Ok(Carried { received, frontier, news, retirements });
        if theirs.plan == Plan::Log {
            return carried(CarriedNews::Records(records));
        }

        // What is live there and comes without its entry has to be known here: then it is live, or was retired since.
        if !live.is_subset(view.state.seen()) {
            return carried(CarriedNews::Merge(None));
        }

        // As if all that is not told had been known to be known here: it is, as far as it is live there.
        let mut told = Told::now(view);
        told.seen = told.seen.difference(leg.entries.own());
        match leg.read(&told, &mut Staged::new(view.state.data_type(), 0), view) {
            Outcome::Ready(verdict) => carried(CarriedNews::Merge(Some(verdict.delta))),
            Outcome::Broken(reason) => Err(reason),
            Outcome::Wait | Outcome::More { .. } | Outcome::Mismatch => Err(CancelReason::Incomplete),
        }
    }
}
