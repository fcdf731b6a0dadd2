//! Looks for a conflict of ids in what peers say, while the replica's own edits can still be issued again under a fresh
//! id.
//!
//! A peer that names the dot of an unshown edit did not get it from this run. It has another edit under that dot, or it got this
//! very edit from a copy of the store. In the second case the edit must not be issued again, or it would count twice.
//!
//! So the replica compares the peer's record with its own, at one checkpoint after the other. On a link it asks for that record,
//! and meanwhile takes nothing that names these dots. If there is no record, it asks for the entries (`peek.rs`).
//!
//! Then weaker signs decide. The peer has heard another
//! opening get further than this store knows (`openings.rs`), it has another entry under one of the dots, or it has more dots
//! of the id than were made here. Only a copy that goes on under the same id can give these signs falsely.
//!
//! Without any of that the message goes on, and [`Event::Contested`](crate::Event::Contested) hands the edits to the application.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::clocks::{Dot, DotSet};

use super::peek::Peek;
use super::peek::Sight;
use super::reissue::Reissue;
use super::{Context, Rescue};
use crate::model::{Model, StateOps as _};
use crate::primitives::{Now, Opening, PeerId, Steady};
use crate::replica::journal::log::Log;
use crate::replica::view::View;
use crate::wire::Record;

/// How long the replica waits for a peer's record.
const PROOF_WITHIN: Duration = Duration::from_secs(10);
/// What peers have shown of the dots that can still be issued again.
#[derive(Default)]
pub(super) struct Suspicion {
    /// The greatest one that a peer has named in a message which was held back.
    pub(super) named: Option<Dot>,
    /// A dot that a peer has from another run. That run may have made it, or only sent it.
    pub(super) other_run: Option<Dot>,
    /// The smallest dot that another run is known to have made.
    made_elsewhere: Option<Dot>,
    /// Until then, repairs with all peers wait for a proof. It never moves forward, so no peer can stall the others for long.
    all_wait_until: Option<Steady>,
    /// The question for a peer's entries that is not answered yet.
    pub(super) peek: Option<Peek>,
}

/// What one message or parcel shows of its sender.
pub(crate) struct Shown<'a, S: Model> {
    /// Dots that it knows. Only the greatest one of each id matters.
    pub(crate) dots: &'a DotSet,
    pub(crate) records: &'a [Arc<Record<S>>],
    pub(crate) entries: Option<&'a S::Delta>,
    pub(crate) openings: &'a [Opening],
}

impl<'a, S: Model> Shown<'a, S> {
    pub(crate) fn of(dots: &'a DotSet) -> Self {
        Self { dots, records: &[], entries: None, openings: &[] }
    }
}

pub(crate) enum Finding {
    /// No dot that can be issued again was named.
    Nothing,
    /// The peer has the same edits under all dots that it has named.
    Same,
    /// The peer has another edit under this first dot of an opening.
    Clash(Dot),
    /// The peer has this first dot of an opening, and has not shown its record.
    Open(Dot),
}

impl<S: Model> Rescue<S> {
    /// Returns whether incoming data has to be checked for a clash: a checkpoint still allows own edits to be reissued,
    /// and the id has not been given up. Tests can switch the check off as a deliberate bug.
    pub(crate) fn checks_id_conflicts(&self, view: &View<'_>) -> bool {
        matches!(self.reissue, Reissue::Possible(..))
            && !view.identity.is_frozen()
            && !faulty!(view.config, UnshownUnchecked)
    }

    /// Returns whether a peek at the peer's entries, from the checkpoint `first` on, could tell more than is known. A
    /// peek can show that another run has used the id, or that the clash begins in an earlier opening. So it is useless
    /// if another run is known already, and `first` belongs to the present opening.
    pub(crate) fn is_unclear(&self, state: &S::State, first: Dot) -> bool {
        self.suspicion.other_run.is_none() || self.first_of_this_run(state, first.replica()) != Some(first)
    }

    /// Returns the dot whose record a peer was asked for, and until when the replica waits for that.
    pub(crate) fn proof_of(&self, link: PeerId) -> Option<(Dot, Steady)> {
        self.links.get(&link)?.proof
    }

    /// Begins to wait for a peer's record of a dot, unless it does already. Returns until when, and whether the wait is new.
    pub(crate) fn await_proof(&mut self, link: PeerId, first: Dot, now: Now) -> Option<(Steady, bool)> {
        let proof = &mut self.links.get_mut(&link)?.proof;
        let asked = proof.filter(|(asked, _)| *asked == first);
        let (_, due) = *proof.insert(asked.unwrap_or((first, now.steady + PROOF_WITHIN)));
        self.suspicion.all_wait_until.get_or_insert(due);
        Some((due, asked.is_none()))
    }

    /// Stops waiting for this peer's proof. Returns whether another one may still bring one.
    pub(crate) fn give_up_proof(&mut self, from: PeerId, now: Now) -> bool {
        if let Some((_, due)) = self.links.get_mut(&from).and_then(|link| link.proof.as_mut()) {
            *due = now.steady;
        }
        self.links.values().any(|other| other.proof.is_some_and(|(_, due)| due > now.steady))
    }

    pub(crate) fn stalls_repairs(&self, now: Now) -> bool {
        self.suspicion.all_wait_until.is_some_and(|until| now.steady < until)
    }

    pub(crate) fn resume_repairs(&mut self, now: Now) {
        self.suspicion.all_wait_until = Some(now.steady);
    }

    /// Returns whether a peer may simply have got the edits from the program: no store was put back, and the program
    /// may hand out its state without saying so.
    pub(crate) fn may_be_handed_out(&self, view: &View<'_>) -> bool {
        !view.has_disk() && !self.guard.is_on() && self.suspicion.other_run.is_none()
    }

    /// Drops the suspicion, as the peer that has named own dots has these very edits.
    pub(crate) fn acquit(&mut self) {
        self.suspicion.named = None;
    }

    /// Notes what a peek at a peer's entries has shown: from which dot on another run must have made the peer's edits.
    pub(crate) fn note_sight(&mut self, view: &View<'_>, state: &S::State, sight: Sight) {
        // With the guard on, the driver reports whenever edits leave. So the edits of this run are known to be unsent,
        // unless the store was copied while it was open.
        let is_known_unsent =
            |first: Dot| self.guard.is_on() && self.first_of_this_run(state, first.replica()) == Some(first);
        let made_elsewhere = match sight {
            Sight::Nothing => return,
            Sight::Differs(dot) => Some(dot),
            // In a store that tabs share, a tab of an earlier release may have sent the edits without noting that. The
            // peer may have deleted them since, and a move would bring them back.
            Sight::Empty(_) if self.guard.is_shared() && self.suspicion.other_run.is_none() => None,
            // The peer has no entry left under these dots, so a move could make nothing count twice. It is enough that
            // the store has kept this id, and so takes itself for the newest writer under it.
            Sight::Empty(first) => {
                Some(first).filter(|first| is_known_unsent(*first) || self.guard.has_kept(first.replica()))
            }

            // The peer has entries only where there are none here. That counts only if no copy of a store could have
            // sent them.
            Sight::Unlike(first) => Some(first).filter(|first| is_known_unsent(*first) && !view.has_disk()),
            Sight::Unclear => None,
        };
        if let Some(made_elsewhere) = made_elsewhere {
            let earlier = self.suspicion.made_elsewhere.filter(|earlier| earlier.replica() == made_elsewhere.replica());
            self.suspicion.made_elsewhere = Some(earlier.map_or(made_elsewhere, |earlier| earlier.min(made_elsewhere)));
            self.suspicion.other_run.get_or_insert(made_elsewhere);
        }
    }

    /// Returns the hash of the own record that begins with the first dot of a checkpoint.
    pub(crate) fn own_hash(&self, log: &Log<S>, first: Dot) -> Option<u64> {
        self.guard.hash_of(first).or_else(|| log.hash_of(first))
    }

    /// Notes the signs of another run in what a peer has `shown`: lost openings, other entries under own dots, or more
    /// dots than were made here.
    ///
    /// Returns the greatest dot of that id that peers have named so far, or `None` if this peer names no unshown dot.
    pub(crate) fn note_signs(&mut self, state: &S::State, shown: &Shown<'_, S>) -> Option<Dot> {
        let reissuable = self.reissuable(state);

        // An opening is lost if the peer has heard it get further than this store knows. Its last counter counts like a
        // dot that the peer has named.
        let lost: Vec<Opening> =
            shown.openings.iter().copied().filter(|heard| self.openings.is_behind(*heard)).collect();
        let lost_of = |id| lost.iter().filter(move |heard| heard.replica == id);
        let last_of = |id| lost_of(id).map(|heard| heard.last).fold(shown.dots.last(id), u64::max);

        // Search from the newest checkpoint, as a peer that has an edit of a later id has the same edits of the earlier
        // ids.
        let names = |first: Dot| Dot::new(first.replica(), last_of(first.replica())).filter(|last| *last >= first);
        let named = self.checkpoint_firsts(state).into_iter().rev().find_map(names)?;
        let id = named.replica();

        // An opening that went on after the copy, or a differing entry, proves that another run has made a dot.
        let differing = shown.entries.map_or_default(|entries| state.equivocations(entries));
        let made = lost_of(id).filter_map(|heard| self.openings.went_on_at(*heard));
        let made = made.chain(differing.into_iter().filter(|dot| reissuable.contains(*dot)));
        let is_of_id = |dot: &Dot| dot.replica() == id;
        let suspicion = &mut self.suspicion;
        suspicion.made_elsewhere = made.chain(suspicion.made_elsewhere).filter(is_of_id).min();

        // More dots than were made here, or any of those signs, show that another run has used the id.
        if named.counter() > reissuable.last(id) || lost_of(id).next().is_some() || suspicion.made_elsewhere.is_some() {
            suspicion.other_run = suspicion.other_run.filter(is_of_id).max(Some(named));
        }

        suspicion.named = suspicion.named.filter(is_of_id).max(Some(named));
        suspicion.named
    }

    /// Compares the sender's records up to the dot that it has named with the own ones, which must be closed. It drops the
    /// checkpoints whose edits the sender has as well.
    pub(crate) fn compare(&mut self, cx: &mut Context<'_, S>, records: &[Arc<Record<S>>], named: Dot) -> Finding {
        let is_named = |first: &Dot| first.replica() == named.replica() && *first <= named;
        for first in self.checkpoint_firsts(cx.state).into_iter().filter(is_named) {
            let dot = DotSet::from_iter([first]);
            match records.iter().find(|record| record.own.touches(&dot)).zip(self.own_hash(cx.log, first)) {
                _ if faulty!(cx.view.config, ReissuedWithoutProof) => return Finding::Clash(first),
                Some((theirs, mine)) if theirs.hash64() != mine => return Finding::Clash(first),
                Some(_) => self.keep_dots_of_opening(cx, first),
                None => return Finding::Open(first),
            }
        }
        self.acquit();
        Finding::Same
    }

    /// Returns the first dot of the checkpoint at which the clash begins, judged by the signs alone, or `None` if they
    /// show none.
    ///
    /// Only edits that can't have been in the copy may move. Those are the edits from the opening on in which the two
    /// runs are known to differ, or else the edits of this run.
    pub(crate) fn clash_by_signs(&self, view: &View<'_>, state: &S::State) -> Option<Dot> {
        let other_run = self.suspicion.other_run?;
        match self.suspicion.made_elsewhere {
            // Both runs have made this dot: take the last checkpoint at or before it.
            Some(made) if view.received.contains(made) => {
                let of_id = self.checkpoint_firsts(state).into_iter().filter(|first| first.replica() == made.replica());
                of_id.reduce(|earlier, later| if later <= made { later } else { earlier })
            }
            // Otherwise take the checkpoint of this run, if the other run has got as far as its first dot.
            _ => self.first_of_this_run(state, other_run.replica()).filter(|first| *first <= other_run),
        }
    }

    pub(crate) fn is_unknown_opening(&self, heard: Opening) -> bool {
        self.openings.is_behind(heard)
    }
}
