//! Own edits that have left, but that no permanent replica has confirmed.
//!
//! They went to another tab, into an export, or into a link that was dead already. So they can't move. If a server has their dots
//! when a link begins, it mostly has these very edits. The sync goes on, but the replica keeps a copy and asks for the first
//! record. It hands the copy to the application if the record or an entry differs, or if there is no record and the sync removes
//! one of the entries.
//!
//! A *permanent* replica is one that is no browser tab. Edits are in [`Doubt`] from the moment when such a replica
//! turns out to have their dots, until it is clear whether it has the same edits.

use std::collections::VecDeque;

use crdt_core::clocks::{Dot, DotSet};

use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::{Event, Own, PeerId};
use crate::replica::journal::log::Log;
use crate::wire::Message;

pub(crate) struct Watch<S: Model> {
    unconfirmed: DotSet,
    /// Hashes of records that the log may lack, by their first dots.
    hashes: Vec<(Dot, u64)>,
    /// At most one for each id.
    doubts: Vec<Doubt<S>>,
}

/// Unconfirmed edits of one id. A peer had the first of their dots before it was sent anything.
struct Doubt<S: Model> {
    link: PeerId,
    first: Dot,
    /// The hash of the own record, while the peer may still send its own.
    hash: Option<u64>,
    dots: DotSet,
    entries: S::Delta,
    is_syncing: bool,
    has_lost_entries: bool,
    is_compared: bool,
}

impl<S: Model> Watch<S> {
    pub(super) fn new() -> Self {
        Self { unconfirmed: DotSet::new(), hashes: Vec::new(), doubts: Vec::new() }
    }

    pub(super) fn add(&mut self, own: Own, hash: Option<u64>) {
        self.unconfirmed.insert_run(own.replica, own.first, own.last);
        self.hashes.extend(Dot::new(own.replica, own.first).zip(hash));
    }

    /// Stops watching edits that were confirmed, moved, or handed back.
    pub(crate) fn forget(&mut self, dots: &DotSet) {
        if !self.unconfirmed.is_empty() {
            self.unconfirmed.subtract(dots);
            self.hashes.retain(|(first, _)| !dots.contains(*first));
        }
    }

    /// Puts the unconfirmed edits in doubt whose first dot a permanent replica has, when it first says on a link what
    /// it has (`theirs`). It keeps a copy of their entries. Returns the dots whose records to request for comparison.
    pub(super) fn doubt(&mut self, link: PeerId, theirs: &DotSet, state: &S::State, log: &Log<S>) -> DotSet {
        for (replica, first, last) in self.unconfirmed.runs() {
            let dots = Own { replica, first, last }.to_dot_set();
            let Some(first) = Dot::new(replica, first).filter(|first| theirs.contains(*first)) else { continue };
            let kept = self.hashes.iter().find(|(dot, _)| *dot == first).map(|(_, hash)| *hash);
            let hash = kept.or_else(|| log.hash_of(first));
            let entries = state.restrict(&dots);
            self.doubts.retain(|doubt| doubt.first.replica() != replica);
            self.doubts.push(Doubt {
                link,
                first,
                hash,
                dots,
                entries,
                is_syncing: true,
                has_lost_entries: false,
                is_compared: false,
            });
        }
        // Older doubts move to this link, too, as their own link may have gone before it brought an answer. A record is
        // requested only if there is an own hash to compare it with.
        for doubt in &mut self.doubts {
            doubt.link = link;
        }
        self.doubts.iter().filter(|doubt| doubt.hash.is_some()).map(|doubt| doubt.first).collect()
    }

    /// Returns whether edits are in doubt that the peer on this link has to clear up.
    pub(super) fn has_doubts(&self, link: PeerId) -> bool {
        self.doubts.iter().any(|doubt| doubt.link == link)
    }

    /// Looks for the answer.
    pub(crate) fn hear(&mut self, from: PeerId, message: &Message<S>, events: &mut VecDeque<Event>) {
        self.doubts.retain_mut(|doubt| match message {
            _ if doubt.link != from => true,
            Message::NotInLog(missing) if missing.contains(doubt.first) => {
                doubt.hash = None;
                !doubt.report_if(doubt.has_lost_entries, events)
            }
            Message::Push(records) => {
                let Some(mine) = doubt.hash else { return true };
                let first = DotSet::from_iter([doubt.first]);
                let Some(theirs) = records.iter().find(|record| record.own.touches(&first)) else { return true };
                doubt.report_if(theirs.hash64() != mine, events);
                false
            }
            _ => true,
        });
    }

    /// Checks the edits in doubt against a merge that removes entries, or brings other ones under known dots.
    pub(crate) fn merged(&mut self, removed: &DotSet, differing: &[Dot], events: &mut VecDeque<Event>) {
        self.doubts.retain_mut(|doubt| {
            doubt.has_lost_entries |= doubt.is_syncing && !removed.is_disjoint(&doubt.dots);
            let differs = differing.iter().any(|dot| doubt.dots.contains(*dot));
            !doubt.report_if(differs || doubt.has_lost_entries && doubt.hash.is_none(), events)
        });
    }

    /// Takes the first dot of edits that are still in doubt after the sync, as there is no record. It names each once.
    pub(crate) fn take_unproven(&mut self, link: PeerId) -> Option<Dot> {
        let mut open = self.doubts.iter_mut().filter(|doubt| !doubt.is_syncing && !doubt.is_compared);
        let doubt = open.find(|doubt| doubt.link == link && doubt.hash.is_none())?;
        doubt.is_compared = true;
        Some(doubt.first)
    }

    /// Ends the sync on this link. What is removed from now on was removed by somebody who had seen it.
    pub(crate) fn repaired(&mut self, link: PeerId) {
        for doubt in &mut self.doubts {
            if doubt.link == link {
                doubt.is_syncing = false;
            }
        }
    }
}

impl<S: Model> Doubt<S> {
    fn report_if(&self, is_contested: bool, events: &mut VecDeque<Event>) -> bool {
        if is_contested {
            events.push_back(Event::Contested { dots: self.dots.clone(), entries: self.entries.encode() });
        }
        is_contested
    }
}
