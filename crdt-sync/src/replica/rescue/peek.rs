//! Asks a peer for its entries under the dots of own edits, without merging anything.
//!
//! A peer that got edits in a repair has no record of them. So the replica opens a repair as if it lacked its own edits, looks at
//! the entries that come, and cancels. Peers of every release answer that.
//!
//! Such a [`Peek`] shows whether the peer has other edits under those dots, as after a restore of this store. If so,
//! the own edits move to a fresh id if they still can.

use crdt_core::Writer;
use crdt_core::clocks::{Dot, DotSet};

use super::{Action, Context, Rescue};
use crate::model::{CheckpointOps as _, DeltaOps as _, Model, StateOps as _};
use crate::primitives::PeerId;
use crate::primitives::schedule::Draw;
use crate::wire::{CancelReason, Message, RepairId};

/// True repairs have smaller names.
const NAMES_FROM: u64 = RepairId::PEEKS_FROM;
/// A question for entries, and what has come so far.
pub(super) struct Peek {
    link: PeerId,
    repair: RepairId,
    /// The first dot in question.
    first: Dot,
    /// The edits in question can still move. Otherwise a clash can only be reported.
    may_move: bool,
    /// What the peer has received, once it has said so.
    received: Option<DotSet>,
    /// The dots in question that have an entry there, and later ones with a running total, which may include the edits.
    live: DotSet,
    /// The smallest dot in question under which the peer has another entry.
    differs: Option<Dot>,
}

/// What a peer has under the dots in question.
#[derive(Clone, Copy)]
pub(crate) enum Sight {
    /// More is to come, or the edits can't move anyway.
    Nothing,
    /// Another entry, first under this dot.
    Differs(Dot),
    /// No entry from this dot on.
    Empty(Dot),
    /// From this dot on, only entries under dots that have none here.
    Unlike(Dot),
    /// Equal entries, or it did not say. Two runs can make equal entries, such as an increment by one.
    Unclear,
}

impl<S: Model> Rescue<S> {
    /// Returns the link on which an answer is to come.
    pub(crate) fn peeks_at(&self) -> Option<PeerId> {
        self.suspicion.peek.as_ref().map(|peek| peek.link)
    }

    /// Returns the name of the repair that carries the question.
    pub(crate) fn begin_peek(&mut self, draw: &mut Draw, link: PeerId, first: Dot, may_move: bool) -> RepairId {
        let repair = RepairId(NAMES_FROM + draw.next() % NAMES_FROM);
        self.suspicion.peek =
            Some(Peek { link, repair, first, may_move, received: None, live: DotSet::new(), differs: None });
        repair
    }

    /// Cancels the question on this link if nothing has come yet. Returns the first dot in question.
    pub(crate) fn cancel_peek(&mut self, cx: &mut Context<'_, S>, link: PeerId) -> Option<Dot> {
        let peek = self.suspicion.peek.take_if(|peek| peek.link == link && peek.received.is_none())?;
        cx.actions.push(Action::Send(link, Message::Cancel { repair: peek.repair, reason: CancelReason::Busy }));
        Some(peek.first)
    }

    /// Consumes a message if it answers the open peek, and returns what the answers show so far. Returns `None` for any
    /// other message.
    pub(crate) fn take_peek(&mut self, cx: &mut Context<'_, S>, from: PeerId, message: &Message<S>) -> Option<Sight> {
        let peek = self.suspicion.peek.as_mut().filter(|peek| peek.link == from)?;
        let repair = peek.repair;
        let first = peek.first;
        let is_asked = |dot: &Dot| dot.replica() == first.replica() && *dot >= first;

        // Summary and entries are collected. A `Finish` or a `Cancel` ends the peek.
        let is_complete = match message {
            Message::Summary(summary) if summary.repair == repair => {
                peek.received = Some(summary.received.clone());
                return Some(Sight::Nothing);
            }
            Message::Entries { repair: answered, entries, .. } if *answered == repair => {
                peek.live.extend(entries.entry_dots().intersection(cx.view.received).iter().filter(is_asked));
                peek.live.extend(totals_in::<S>(entries, first).iter().filter(is_asked));

                // An equivocation is a dot under which the peer has another entry than this replica.
                peek.differs = cx.state.equivocations(entries).into_iter().filter(is_asked).chain(peek.differs).min();
                return Some(Sight::Nothing);
            }
            Message::Finish(finish) if finish.repair == repair => true,
            Message::Cancel { repair: answered, .. } if *answered == repair => false,
            _ => return None,
        };

        let peek = self.suspicion.peek.take()?;

        // The peer waits for the rest of the repair, which never comes.
        if is_complete {
            cx.actions.push(Action::Send(from, Message::Cancel { repair, reason: CancelReason::Busy }));
        }

        // After a `Cancel`, entries may be missing. The peer then counts as having received nothing, so that their
        // absence proves nothing.
        let peer_received = if is_complete { peek.received.unwrap_or_default() } else { DotSet::new() };

        // These edits have left already, so a difference can only be reported to the application, which the watch does.
        if !peek.may_move {
            // The two have synced, so equal edits would have left equal entries. An entry that is live only here, under
            // a dot that the peer has received, is therefore a difference, too.
            let only_here = cx.state.live_within(&peer_received).difference(&peek.live).iter().find(is_asked);
            self.watch.merged(&DotSet::new(), peek.differs.or(only_here).as_slice(), cx.events);
            return Some(Sight::Nothing);
        }

        Some(match peek.differs {
            Some(dot) => Sight::Differs(dot),
            None if !peer_received.contains(first) => Sight::Unclear,
            None if peek.live.is_empty() => Sight::Empty(first),
            None if cx.state.live_within(&peek.live).is_empty() => Sight::Unlike(first),
            None => Sight::Unclear,
        })
    }
}

/// Returns the dots of the running totals that the writer of the dot `of` has among these entries. A checkpoint on a
/// state of only these entries finds them.
fn totals_in<S: Model>(entries: &S::Delta, of: Dot) -> DotSet {
    let mut state = entries.data_type().state_with_seed(0);
    state.merge_borrowed(entries);
    state.checkpoint(&Writer::resume(of.replica(), state.seen().last(of.replica()))).totals().entry_dots()
}
