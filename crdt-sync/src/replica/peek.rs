//! Asks a peer for its entries under the dots of own edits, without merging anything.
//!
//! A peer that got edits in a repair has no record of them. So the replica opens a repair as if it lacked its own edits, looks at
//! the entries that come, and cancels. Peers of every release answer that.

use crdt_core::{Causal, Checkpoint, Delta, Dot, DotSet, DotStore, Merge as _, Writer};

use super::Replica;
use crate::repair::carried::ask;
use crate::{CancelReason, Hello, LinkKind, Message, Now, PeerId, Plan, RepairId};

/// A question for entries, and what has come so far.
pub(super) struct Peek {
    link: PeerId,
    repair: RepairId,
    /// The first dot in question.
    first: Dot,
    may_move: bool,
    /// What the peer has received, once it has said so.
    received: Option<DotSet>,
    /// The dots in question that have an entry there, and later ones with a running total, which may include the edits.
    live: DotSet,
    differs: Option<Dot>,
}

/// What a peer has under the dots in question.
#[derive(Clone, Copy)]
pub(super) enum Sight {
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

impl<S: DotStore> Replica<S> {
    /// Asks, unless it has asked already. Returns whether an answer is to come on this link.
    pub(super) fn peek(&mut self, link: PeerId, first: Dot, now: Now) -> bool {
        if let Some(peek) = self.suspicion.peek.as_ref().filter(|peek| self.peers.get(&peek.link).is_some()) {
            return peek.link == link;
        }
        if !self.peers.get(&link).is_some_and(|peer| peer.kind == LinkKind::Stream) {
            return false;
        }
        self.commit(now);
        let mut doubted = self.reissuable();
        let may_move = doubted.contains(first);
        doubted.insert_run(first.replica(), first.counter(), self.received.last(first.replica()).max(first.counter()));
        let Message::Summary(mut summary) = self.with_view(Some(link), now, |_, view| ask(&doubted, view)) else {
            return false;
        };
        let repair = RepairId(NAMES_FROM + self.draw.next() % NAMES_FROM);
        (summary.repair, summary.plan) = (repair, Plan::LiveSet);
        let received_hash = self.sketch.key().set(&summary.received);
        // A peer that has just these dots would take an equal hash and another state for a fault.
        let hello =
            Hello { repair, received_hash: !received_hash, state_hash: 0, summary: Some(summary), content_hash: None };
        self.send(link, Message::Hello(hello));
        self.suspicion.peek =
            Some(Peek { link, repair, first, may_move, received: None, live: DotSet::new(), differs: None });
        true
    }

    /// A sync compares no entries under dots that both sides have. So this does, for edits that have left (`watch.rs`).
    pub(super) fn peek_for_watch(&mut self, link: PeerId, now: Now) {
        if self.suspicion.peek.as_ref().is_none_or(|peek| peek.link != link)
            && !self.repairs.is_open(link)
            && let Some(first) = self.watch.take_unproven(link)
        {
            self.peek(link, first, now);
        }
    }

    /// The peer had opened a repair of its own, so it may have ignored the question.
    pub(super) fn peek_again(&mut self, link: PeerId, now: Now) {
        if let Some(peek) = self.suspicion.peek.take_if(|peek| peek.link == link && peek.received.is_none()) {
            self.send(link, Message::Cancel { repair: peek.repair, reason: CancelReason::Busy });
            self.peek(link, peek.first, now);
        }
    }

    /// Takes a message if it answers such a question.
    pub(super) fn take_peek(&mut self, from: PeerId, message: &Message<S>) -> Option<Sight> {
        let peek = self.suspicion.peek.as_mut().filter(|peek| peek.link == from)?;
        let (repair, first) = (peek.repair, peek.first);
        let is_asked = |dot: &Dot| dot.replica() == first.replica() && *dot >= first;
        let is_whole = match message {
            Message::Summary(summary) if summary.repair == repair => {
                peek.received = Some(summary.received.clone());
                return Some(Sight::Nothing);
            }
            Message::Entries { repair: of, entries, .. } if *of == repair => {
                peek.live.extend(entries.entry_dots().intersection(&self.received).iter().filter(is_asked));
                peek.live.extend(totals_in(entries, first).iter().filter(is_asked));
                peek.differs = self.state.equivocations(entries).into_iter().filter(is_asked).chain(peek.differs).min();
                return Some(Sight::Nothing);
            }
            Message::Finish(finish) if finish.repair == repair => true,
            Message::Cancel { repair: of, .. } if *of == repair => false,
            _ => return None,
        };
        let peek = self.suspicion.peek.take()?;
        if is_whole {
            self.send(from, Message::Cancel { repair, reason: CancelReason::Busy });
        }
        let theirs = peek.received.filter(|_| is_whole).unwrap_or_default();
        if !peek.may_move {
            // After a sync, both have the same entries under the same dots.
            let only_here = self.state.live_within(&theirs).difference(&peek.live).iter().find(is_asked);
            self.watch.merged(&DotSet::new(), peek.differs.or(only_here).as_slice(), &mut self.events);
            return Some(Sight::Nothing);
        }
        Some(match peek.differs {
            Some(dot) => Sight::Differs(dot),
            None if !theirs.contains(first) => Sight::Unclear,
            None if peek.live.is_empty() => Sight::Empty(first),
            None if self.state.live_within(&peek.live).is_empty() => Sight::Unlike(first),
            None => Sight::Unclear,
        })
    }
}

/// The dots of the running totals that the writer of this dot has among these entries.
fn totals_in<S: DotStore>(entries: &Delta<S>, of: Dot) -> DotSet {
    let mut state = Causal::<S>::new();
    state.merge(entries);
    Checkpoint::new(&state, &Writer::resume(of.replica(), state.seen().last(of.replica()))).totals().entry_dots()
}

/// True repairs have smaller names.
const NAMES_FROM: u64 = 1 << 20;
