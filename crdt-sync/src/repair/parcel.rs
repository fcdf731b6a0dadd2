//! Writes and reads one half of a repair as a parcel: bytes that reach another replica without a link.
//!
//! One replica may first ask with its summary. The other writes the messages that it would answer with on a link. The
//! reader cannot request more, so a parcel never uses a sketch: it has records from the log, entries with the set of
//! live dots, or the whole state.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::incoming::{Incoming, Outcome};
use super::plan::{Sizes, choose};
use super::send::Sender;
use super::stage::Staged;
use super::{PeerSnapshot, RepairAction, Snapshot, View};
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{PeerId, Plan};
use crate::wire::parcel::Messages;
use crate::wire::{CancelReason, Finish, Message, ParcelError, Record, RepairId, SummaryOf};

/// The id of the repair in every parcel. There is only one in each, so the id tells nothing.
const REPAIR: RepairId = RepairId(0);

/// A sum of release `b7c24c6` costs a hash for each dot, and a few bytes can name billions. Above this, the seal and the
/// counts alone prove that its parcel is whole.
const SUMMED_DOTS_MAX: u64 = 1 << 20;

/// Builds the summary with which this replica asks for a parcel. `doubted` are dots of own edits under which the peer
/// may have other edits. They are left out, so that the answer brings the peer's.
pub(crate) fn ask<S: Model>(doubted: &DotSet, view: &View<'_, S>) -> Message<S> {
    let mut message = summary(&Snapshot::now(view), Plan::Ask, view);
    if let Message::Summary(summary) = &mut message {
        summary.received.subtract(doubted);
        summary.frontier.subtract(doubted);

        // A reader refuses a summary with more live dots than received ones.
        summary.live_count = summary.live_count.min(summary.received.len());
    }
    message
}

/// Builds a summary that needs no shared knowledge: it has no base, and lists retired replicas too.
fn summary<S: Model>(snapshot: &Snapshot, plan: Plan, view: &View<'_, S>) -> Message<S> {
    Message::Summary(Box::new(snapshot.summary(REPAIR, plan, None, false, DotSet::new(), view)))
}

/// The validated snapshot of the replica that a parcel is written for.
pub(crate) struct Asked(PeerSnapshot);

impl Asked {
    /// Validates the summary with which another replica asks. Fails if it leaves out any dots.
    pub(crate) fn read<S: Model>(summary: SummaryOf, view: &View<'_, S>) -> Result<Self, CancelReason> {
        // There is no earlier meeting to build on, and nobody to ask which replicas are retired.
        if summary.base.is_some() || summary.left_out.is_some() {
            return Err(CancelReason::OutOfTurn);
        }
        PeerSnapshot::read(summary, None, &Snapshot::now(view), view).map(Self)
    }

    /// Describes a replica that has nothing, to export the whole state without a request.
    pub(crate) fn nothing() -> Self {
        Self(PeerSnapshot {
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

    /// Describes a replica that has received these dots, to export a parcel without a request. All of them may still be
    /// live there.
    #[cfg(feature = "drive")]
    pub(crate) fn having(dots: &DotSet) -> Self {
        let plan = if dots.is_empty() { Plan::Whole } else { Plan::Ask };
        Self(PeerSnapshot {
            plan,
            received: dots.clone(),
            seen: dots.clone(),
            live_count: dots.len(),
            ..Self::nothing().0
        })
    }

    pub(crate) fn received(&self) -> &DotSet {
        &self.0.received
    }
}

/// Builds the messages of a parcel with all that the asking replica lacks.
///
/// `records` returns the records of some dots, grouped into frames, if the log has them in memory. They are used if
/// they are cheapest, or at any cost if they are `needed`. Otherwise entries are sent, and this fails if those exceed
/// `bytes_max`.
pub(crate) fn tell<S: Model>(
    asked: &Asked,
    records: impl FnOnce(&DotSet) -> Option<Vec<Vec<Arc<Record<S>>>>>,
    needed: bool,
    bytes_max: usize,
    view: &View<'_, S>,
) -> Result<Vec<Message<S>>, CancelReason> {
    let theirs = &asked.0;
    let snapshot = Snapshot::now(view);
    let unseen_there = view.state.live_outside(&theirs.seen);
    let common = snapshot.seen.intersection(&theirs.seen);

    // Without an alphabet no sketch is chosen.
    let sizes = |min_plan| Sizes {
        theirs,
        unseen_there: &unseen_there,
        common: &common,
        alphabet: None,
        min_plan,
        saves_trips: false,
    };
    let mut plan = if needed { Plan::Log } else { choose(&sizes(theirs.plan), view).plan };
    if plan == Plan::Log {
        match records(&snapshot.received.difference(&theirs.received)) {
            Some(frames) => {
                let mut messages = vec![summary(&snapshot, Plan::Log, view)];
                messages.extend(frames.into_iter().map(Message::Push));
                messages.push(finish(&DotSet::new(), 0, view));
                return Ok(messages);
            }

            // The log lacks these records, so choose again between the two forms with entries.
            None => plan = choose(&sizes(Plan::LiveSet), view).plan,
        }
    }

    // The sender for links writes actions, so the messages are taken out of those at the end.
    let entries = if plan == Plan::Whole { view.state.live() } else { unseen_there };
    let mut out = Vec::new();
    let mut to = Sender { peer: PeerId(0), repair: REPAIR, out: &mut out };
    to.send(summary(&snapshot, plan, view));
    if !to.entries_within(&entries, bytes_max, view) {
        return Err(CancelReason::TooLarge);
    }

    if plan == Plan::LiveSet {
        to.live_set(&view.state.live_within(&common), view);
    }

    to.send(finish(&entries, snapshot.sum, view));
    let message = |action| match action {
        RepairAction::Send(_, message) => Some(message),
        _ => None,
    };
    Ok(out.into_iter().filter_map(message).collect())
}

/// Builds the Finish of a parcel, with the count and the hash of its entries and the sum over the live dots.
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

/// The verified contents of a parcel.
pub(crate) struct Carried<S: Model> {
    /// All dots that the writer had received.
    pub(crate) received: DotSet,
    /// The maximal dots of that.
    pub(crate) frontier: DotSet,
    /// The changes to apply here.
    pub(crate) news: CarriedNews<S>,
    /// Rows of its table of retired replicas.
    pub(crate) retirements: Vec<(ReplicaId, u64)>,
}

/// The changes in a parcel, in one of two forms.
pub(crate) enum CarriedNews<S: Model> {
    /// These records, one after the other.
    Records(Vec<Arc<Record<S>>>),
    /// A delta, to merge in one step with the received dots. It is `None` if it builds on entries that are not here.
    Merge(Option<S::Delta>),
}

/// Reads and verifies the messages of a parcel. Nothing is concluded before count, hash and sum prove it complete.
pub(crate) fn read<S: Model>(messages: &mut Messages<'_>, view: &View<'_, S>) -> Result<Carried<S>, ParcelError> {
    let mut reader = Reader {
        incoming: Incoming::new(view.state.data_type()),
        records: Vec::new(),
        live: DotSet::new(),
        retirements: Vec::new(),
    };

    let to_error = |reason| ParcelError::of(reason, view.config);
    while let Some((message, bytes)) = messages.next(view.state.data_type())? {
        reader.add(message, bytes, view).map_err(to_error)?;
    }

    if messages.is_outdated {
        reader.convert_sums(view).map_err(to_error)?;
    }
    reader.conclude(view).map_err(to_error)
}

/// The messages of a parcel that were read so far.
struct Reader<S: Model> {
    incoming: Incoming<S>,
    records: Vec<Arc<Record<S>>>,
    live: DotSet,
    retirements: Vec<(ReplicaId, u64)>,
}

impl<S: Model> Reader<S> {
    /// Buffers the next message. Fails unless the summary comes first, then the messages of its plan, and the Finish
    /// last. Rows of retired replicas may come anywhere.
    fn add(&mut self, message: Message<S>, bytes: usize, view: &View<'_, S>) -> Result<(), CancelReason> {
        let Self { incoming, records, live, retirements } = self;
        if let Message::Retirements(mut rows) = message {
            retirements.append(&mut rows);
            return Ok(());
        }

        let plan = incoming.theirs.as_ref().map(|theirs| theirs.plan);
        if incoming.finish.is_some() {
            return Err(CancelReason::OutOfTurn);
        }

        match (plan, message) {
            (None, Message::Summary(summary)) => incoming.theirs = Some(Asked::read(*summary, view)?.0),
            (Some(Plan::Log), Message::Push(part)) => records.extend(part),
            (Some(Plan::LiveSet | Plan::Whole), Message::Entries { entries, .. }) => {
                incoming.add_entries(entries, bytes, view)?;
            }
            (Some(Plan::LiveSet), Message::LiveSet { live: part, .. }) => {
                live.union_with(&part);
                incoming.add_live(&part, &view.config.limits)?;
            }

            // `kept` names entries that the reader has from an earlier attempt. A parcel must bring all of its own.
            (Some(_), Message::Finish(finish)) if finish.kept.is_empty() => incoming.finish = Some(*finish),
            _ => return Err(CancelReason::OutOfTurn),
        }
        Ok(())
    }

    /// Verifies the Finish of a parcel from the earlier release `b7c24c6`, which summed dots in another way. Then it
    /// puts the present sums in their place, so that `conclude` can treat it like any other.
    fn convert_sums(&mut self, view: &View<'_, S>) -> Result<(), CancelReason> {
        let finish = self.incoming.finish.as_mut().ok_or(CancelReason::Incomplete)?;
        let key = view.sketch.key();
        let entries = self.incoming.entries.own();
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

    /// Verifies that the parcel is complete, and returns its records or the delta to merge.
    fn conclude(self, view: &View<'_, S>) -> Result<Carried<S>, CancelReason> {
        let Self { mut incoming, records, live, retirements } = self;
        let (Some(theirs), Some(_)) = (&incoming.theirs, &incoming.finish) else {
            return Err(CancelReason::Incomplete);
        };
        let received = theirs.received.clone();
        let frontier = theirs.frontier.clone();
        let carried = |news| Ok(Carried { received, frontier, news, retirements });
        if theirs.plan == Plan::Log {
            return carried(CarriedNews::Records(records));
        }

        // A dot that is live at the writer and comes without its entry must have been seen here. Otherwise the parcel
        // builds on entries that this replica lacks, and can't be merged.
        if !live.is_subset(view.state.seen()) {
            return carried(CarriedNews::Merge(None));
        }

        // The parcel may have been written for another replica or an earlier moment, so it may bring entries that are
        // here already. `Incoming::read` refuses those. So take their dots out of the snapshot, as if they had not been
        // seen here.
        let mut snapshot = Snapshot::now(view);
        snapshot.seen = snapshot.seen.difference(incoming.entries.own());
        match incoming.read(&snapshot, &mut Staged::new(view.state.data_type(), 0), view) {
            Outcome::Ready(verdict) => carried(CarriedNews::Merge(Some(verdict.delta))),
            Outcome::Broken(reason) => Err(reason),
            Outcome::Wait | Outcome::More { .. } | Outcome::Mismatch => Err(CancelReason::Incomplete),
        }
    }
}
