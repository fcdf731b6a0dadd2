//! Edits that nobody was shown yet, in a store that may have been put back.
//!
//! Sometimes nothing on a machine shows that its store is an older copy. The replica keeps its id, and its next edits take
//! dots that peers already have. So it notes the first dot that it makes after an opening, or while it has no link. It sends
//! none of these dots on a link before the peer has said what it has. A peer that has one of them did not get it from here.
//! `reissue.rs` then moves the edits to a fresh id. Where it can't, [`Event::Contested`] hands them to the application before
//! anything is merged.
//!
//! A later peer may have got the dots from the first one, so its summary proves nothing. The replica asks each peer for the
//! record of the first dot since the opening instead. If that differs from its own, it gives up its id. Both logs must still
//! hold the record. `openings.rs` does without logs.
//!
//! A dot whose record is requested for comparison is a *probe*. Each link has a few tries: after that many failed
//! repairs, it is sent unshown edits all the same.

use std::sync::Arc;

use crdt_core::Writer;
use crdt_core::clocks::{Dot, DotSet};

use super::{Action, Context, Rescue};
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::persistence::Meta;
use crate::primitives::{Event, Own, PeerId};
use crate::repair::{LogIndex as _, RepairAction};
use crate::replica::links::peer::Peer;
use crate::replica::view::View;
use crate::wire::{Message, Payload, Record};

/// Which own edits have not left this replica, and which records it compares with those of its peers.
#[derive(Default)]
pub(super) struct Unshown {
    /// Off for a store that keeps the state in its own form, until its driver turns it on (`guard.rs`).
    pub(super) is_on: bool,
    /// One dot for each id of this replica. Nobody was shown that dot or a later one of its id. It may not be made yet.
    firsts: DotSet,
    /// Dots that a store which was put back would have made twice.
    probes: DotSet,
    /// Whether the store holds checkpoints, so that a batch has to delete them.
    pub(super) has_stored_checkpoints: bool,
}

impl Unshown {
    /// Loads the state for a replica that goes on with this writer. `meta` is that of its store, if that tells what was
    /// shown.
    pub(super) fn open(meta: Option<&Meta>, writer: &Writer) -> Self {
        let mut firsts = meta.map_or_default(|meta| meta.unshown.clone());
        let is_resumed = meta.is_some_and(|meta| meta.replica == writer.id());
        let next = if is_resumed { Dot::new(writer.id(), writer.last() + 1) } else { None };
        let probes = firsts.iter().chain(next).collect();
        if firsts.last(writer.id()) == 0 {
            firsts.extend(next);
        }
        Self { is_on: true, firsts, probes, has_stored_checkpoints: false }
    }

    /// Notes that the replica goes on with a writer that it had before.
    pub(super) fn resume(&mut self, writer: &Writer) {
        self.probes.extend(Dot::new(writer.id(), writer.last() + 1));
    }

    /// Notes that nobody was shown this dot, which may not be made yet.
    pub(super) fn add(&mut self, first: Dot) {
        if self.firsts.last(first.replica()) == 0 {
            self.firsts.insert(first);
        }
    }

    /// Notes that a peer has all edits before these, which are the first ones of their openings.
    pub(super) fn begin_at(&mut self, openings: Vec<Dot>) {
        self.firsts = DotSet::new();
        for first in openings {
            self.add(first);
        }
    }

    /// Forgets these dots, which name no own edits any more.
    pub(super) fn withdraw(&mut self, dots: &DotSet) {
        self.firsts.subtract(dots);
        self.probes.subtract(dots);
    }

    pub(super) fn is_pending(&self) -> bool {
        !self.firsts.is_empty()
    }

    fn covers(&self, own: Own) -> bool {
        (1..=own.last).contains(&self.firsts.last(own.replica))
    }
}

impl<S: Model> Rescue<S> {
    /// Returns the first edit of each id that was made and not shown. The store keeps them.
    pub(crate) fn first_unshown(&self, view: &View<'_>) -> DotSet {
        self.unshown.firsts.intersection(view.received)
    }

    /// Returns whether a record depends on, or removes, a dot that nobody was shown.
    pub(crate) fn names_unshown(&self, view: &View<'_>, record: &Record<S>) -> bool {
        let removed = if let Payload::Edit(delta) = &record.payload { Some(delta.retired()) } else { None };
        let firsts = self.first_unshown(view);
        let is_in = |dots: &DotSet| firsts.iter().any(|dot| dots.last(dot.replica()) >= dot.counter());
        is_in(&record.after) || removed.is_some_and(is_in)
    }

    /// Decides whether a record of own edits that was just closed counts as unshown. It can if there is no open link,
    /// or earlier edits are unshown. If it does not, peers may get it, so all edits keep their dots.
    pub(crate) fn note_unshown(&mut self, cx: &mut Context<'_, S>, own: Own) {
        // A record names the edits that it was made on. So it waits with earlier unshown edits, even those of another
        // id.
        let can_wait = !self.first_unshown(cx.view).is_empty() || !cx.view.peers.values().any(Peer::is_open);
        // Tabs that share the store may send its edits at any time. Such edits, and those without a disk, count as
        // unshown only while they can still move. Otherwise `watch.rs` looks after them.
        let is_worth_tracking = cx.view.has_disk() && !self.guard.is_shared() || self.may_reissue();

        // `firsts.last` is 0 if this id has no unshown edit yet.
        if self.unshown.is_on && is_worth_tracking && can_wait && self.unshown.firsts.last(own.replica) == 0 {
            self.unshown.firsts.extend(Dot::new(own.replica, own.first));
        }

        if self.unshown.covers(own) {
            self.store_checkpoint_of(cx.state, own)
        } else {
            self.keep_dots(cx)
        }

        // The store has to know where the unshown edits begin.
        if (own.first..=own.last).contains(&self.unshown.firsts.last(own.replica)) {
            cx.actions.push(Action::SaveMeta);
        }
    }

    /// Marks all edits as shown, so others may have them from now on. The store says so before any frame shows one.
    pub(crate) fn show(&mut self, cx: &mut Context<'_, S>) {
        self.report_named(cx);
        if cx.view.has_disk() && !self.first_unshown(cx.view).is_empty() {
            cx.actions.push(Action::SaveMetaFirst);
        }
        self.unshown.firsts = DotSet::new();
        if !self.reissuable(cx.state).is_empty() {
            self.keep_dots(cx);
        }
    }

    /// Reports a clash that was held back for a proof which never came.
    pub(super) fn report_named(&mut self, cx: &mut Context<'_, S>) {
        if let Some(dot) = self.suspicion.named.take() {
            self.check_unshown(cx, &DotSet::from_iter([dot]));
        }
    }

    /// Leaves out the records that this peer may not be shown yet.
    pub(crate) fn hold_back(
        &mut self,
        cx: &mut Context<'_, S>,
        to: PeerId,
        mut records: Vec<Arc<Record<S>>>,
    ) -> Vec<Arc<Record<S>>> {
        if !records.iter().any(|record| self.unshown.covers(record.own)) {
            return records;
        }
        if let Some(link) = self.links.get_mut(&to).filter(|link| link.tries_left > 0) {
            for record in records.extract_if(.., |record| self.unshown.covers(record.own)) {
                link.held_back.insert_run(record.own.replica, record.own.first, record.own.last);
            }
        } else {
            self.show(cx);
        }
        records
    }

    /// Takes the records that were held back on this link, and that its peer still lacks.
    pub(crate) fn take_held_back(&mut self, view: &View<'_>, to: PeerId) -> Option<DotSet> {
        let peer = view.peers.get(&to).filter(|peer| !peer.takes_nothing)?;
        Some(core::mem::take(&mut self.links.get_mut(&to)?.held_back).difference(&peer.acked).difference(&peer.sent))
    }

    /// Reports as contested the unshown edits whose dots are among `theirs`, the dots of somebody else. The event has a
    /// copy of their entries, so call this before any of that replica's data is merged.
    pub(crate) fn check_unshown(&mut self, cx: &mut Context<'_, S>, theirs: &DotSet) {
        if faulty!(cx.view.config, UnshownUnchecked) {
            return;
        }
        for first in self.unshown.firsts.clone().iter() {
            let id = first.replica();
            let their_last = theirs.last(id);
            let own_last = cx.view.received.last(id);
            if their_last < first.counter() {
                continue;
            }

            // The first unshown dot may not be made yet, in which case there is nothing to report.
            if own_last >= first.counter() {
                let dots = Own { replica: id, first: first.counter(), last: own_last }.to_dot_set();
                let entries = cx.state.restrict(&dots).encode();
                self.suspicion.named.take_if(|named| named.replica() == id);
                self.watch.forget(&dots);
                cx.events.push_back(Event::Contested { dots, entries });
                self.unshown.probes.extend(Dot::new(id, their_last.min(own_last)));
            }

            // The edits of this id count as shown from now on, while those of other ids stay unshown. Later edits of
            // this id are unshown again, unless the other replica has their dots, too.
            let others = self.unshown.firsts.difference(&[first].into_iter().collect());
            self.show(cx);
            self.unshown.firsts = others;
            if their_last <= own_last {
                self.unshown.firsts.extend(Dot::new(id, own_last + 1));
            }
        }
    }

    /// Updates the unshown edits for an action of a repair, before that is carried out.
    pub(crate) fn follow_repair(&mut self, cx: &mut Context<'_, S>, action: &RepairAction<S>) {
        match action {
            // The peer says what it has. The first time on a link, that is checked for a clash, and its records of the
            // probes are requested.
            RepairAction::Has { peer: from, received } => {
                let (Some(peer), Some(link)) = (cx.view.peers.get(from), self.links.get_mut(from)) else { return };
                let is_first = core::mem::take(&mut link.tries_left) > 0;
                if !is_first || peer.only_reads() {
                    return;
                }

                // Only a permanent replica, and no browser tab, is asked for records. A probe is of use only if the
                // peer has its dot, and the log here still has the own record to compare.
                let is_member = peer.member().is_some();
                self.check_unshown(cx, received);
                let probes = self.unshown.probes.intersection(received);
                let mut probes: DotSet =
                    probes.iter().filter(|dot| cx.log.holds(&[*dot].into_iter().collect())).collect();
                if is_member {
                    probes.union_with(&self.watch.doubt(*from, received, cx.state, cx.log));
                }

                if is_member && !probes.is_empty() {
                    cx.actions.push(Action::Send(*from, Message::Want(probes)));
                }
            }

            // A failed repair (`tier: None`) uses up a try. After the last one, proposed commits stop waiting for this
            // peer, too.
            RepairAction::Ended { peer, tier: None } => {
                if let (Some(peer), Some(link)) = (cx.view.peers.get(peer), self.links.get_mut(peer)) {
                    link.tries_left = link.tries_left.saturating_sub(1);
                    if link.tries_left == 0 && !peer.only_reads() {
                        cx.actions.push(Action::ReleaseProposals);
                    }
                }
            }

            // Data leaves, or a repair has succeeded, so the peer may have the own edits now.
            RepairAction::Send(_, Message::Entries { .. } | Message::Finish(_))
            | RepairAction::PushFromLog { .. }
            | RepairAction::Ended { .. } => {
                self.show(cx);
            }
            _ => {}
        }
    }
}
