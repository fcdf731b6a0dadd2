//! Decides the order of commits by a consensus like Paxos: holds this replica's vote, and its lead if it has that. A
//! *slot* is one position in that order, and is won by one record.
//!
//! ```text
//!   waiting proposals ───────► lead ──► offer ──► voters ──► chosen ──► taken in like a pushed record, and pushed
//!                                        ▲
//!                     what a voter has accepted and nobody finishes
//! ```
//! Whatever may have been chosen is finished by the first voter that gets impatient. So a slot does not stay open when the
//! one that led is gone, and who reads need only wait. Where nobody commits, nobody says anything.

mod change;
mod lead;
mod proposals;
mod turns;
mod vote;

use std::sync::Arc;

use crdt_core::clocks::DotSet;

use self::change::Change;
use self::proposals::Proposals;
use super::journal::log::Log;
use super::view::View;
use crate::model::{DataType, Model};
use crate::primitives::few::Few;
use crate::primitives::schedule::Draw;
use crate::primitives::{Ballot, Call, DECIDES, Now, OpenError, Outcome, PeerId, Steady, Ticket};
use crate::strong::{Seat, Vote};
use crate::wire::{Message, Record};

pub(super) struct Order<S: Model> {
    /// Two records were seen for one slot.
    is_contradicted: bool,
    seat: Seat<Arc<Record<S>>>,
    /// The batch that has the vote as it is now.
    written: Ticket,
    proposals: Proposals<S>,
    change: Change,
    /// An offer that came before what its record was made on.
    early: Option<(PeerId, Ballot, Arc<Record<S>>)>,
    /// The links on which was asked what there is to ask.
    asked: Few<PeerId, ()>,
    /// When it is asked again, and how often it was.
    again: Option<Steady>,
    tries: u32,
    /// How often it was outbid in a row, and until when it leaves the lead to others.
    outbid: u32,
    rests_until: Steady,
    /// The slot that has been open since something was accepted for it, and when this voter sees to it.
    overdue: Option<(u64, Steady)>,
    due: Option<Steady>,
}

/// What this part reads, and where its actions go.
pub(super) struct Context<'a, S: Model> {
    pub(super) data: DataType<S>,
    pub(super) view: &'a View<'a>,
    pub(super) log: &'a Log<S>,
    /// The dots of own edits that can still be issued again.
    pub(super) reissuable: &'a dyn Fn() -> DotSet,
    /// Gives a name that no other call has.
    pub(super) next_call: &'a mut dyn FnMut() -> Call,
    pub(super) draw: &'a mut Draw,
    pub(super) actions: Vec<Action<S>>,
}

pub(super) enum Action<S: Model> {
    Send(PeerId, Message<S>),
    /// The same, unless the link is full.
    SendIfRoom(PeerId, Message<S>),
    Answer(Call, Outcome),
    /// Tells a caller that too few voters could be reached.
    NoMajority(Call),
    /// Puts this vote into the next batch.
    SaveVote(Vec<u8>),
    /// The same, and makes that batch now. Its ticket goes to [`Order::note_written`].
    WriteVote(Option<Vec<u8>>),
    /// A proposal leaves that builds on own edits.
    KeepDots,
}

impl<S: Model> Order<S> {
    /// Creates the part with the vote that the store holds in `row`, if any. Fails if that is damaged. Builds that
    /// never vote ignore it.
    pub(super) fn load(data: DataType<S>, row: Option<&[u8]>) -> Result<Self, OpenError> {
        let vote = match row {
            Some(row) if DECIDES => Some(Vote::decode(data, row)?),
            _ => None,
        };
        Ok(Self {
            is_contradicted: false,
            seat: Seat::new(vote.unwrap_or_default()),
            written: Ticket::default(),
            proposals: Proposals::default(),
            change: Change::default(),
            early: None,
            asked: Few::new(),
            again: None,
            tries: 0,
            outbid: 0,
            rests_until: Steady::default(),
            overdue: None,
            due: None,
        })
    }

    /// Returns whether this replica has stopped its commits, because two were seen in one slot.
    pub(super) fn is_contradicted(&self) -> bool {
        self.is_contradicted
    }

    pub(super) fn note_contradicted(&mut self) {
        self.is_contradicted = true;
    }

    /// Forgets the questions and proposals of a link that is down.
    pub(super) fn forget_in_order(&mut self, peer: PeerId) {
        self.asked.remove(&peer);
        self.proposals.forget(peer);
    }

    /// Returns the earliest timer of the consensus, or of a change of the voters.
    pub(super) fn due(&self) -> Option<Steady> {
        self.due.into_iter().chain(self.change.due()).min()
    }

    /// Sets the timer to the next retry, deadline or attempt to lead. An attempt needs no timer while no majority is
    /// linked, as a new link is an input.
    pub(super) fn plan_next(&mut self, view: &View<'_>, now: Now) {
        let overdue = self.overdue.map(|(_, at)| at);
        let has_to_lead = DECIDES && self.has_to_lead(view, now);
        let may_lead = (has_to_lead || overdue.is_some()) && view.decides() && self.reaches_majority(view);
        let attempts = if may_lead { [overdue, has_to_lead.then_some(self.rests_until)] } else { [None; 2] };
        let own = self.again.into_iter().chain(attempts.into_iter().flatten());
        self.due = own.chain(self.proposals_due(now.steady)).filter(|due| *due > now.steady).min();
    }
}
