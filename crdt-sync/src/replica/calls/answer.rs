//! Buffers the questions of peers until the dots that they name are on disk here, or their deadline passes.

use core::time::Duration;

use crdt_core::clocks::DotSet;

use super::{Action, Aim, Calls, Context};
use crate::primitives::{Ack, Now, PeerId, Steady};
use crate::replica::view::View;
use crate::wire::{Answer, Ask, Verdict};

/// A question of a peer waits no longer than this.
pub(super) const WITHIN_MS_MAX: u32 = 60_000;
/// So many questions of one peer wait at the same time.
pub(super) const ASKED_PER_LINK_MAX: usize = 64;

/// A question of a peer that waits for the disk, or for an edit.
pub(super) struct Asked {
    pub(super) by: Steady,
    ask: Ask,
}

impl Calls {
    pub(crate) fn has_on_disk(view: &View<'_>, need: &DotSet) -> bool {
        let here = if faulty!(view.config, AnsweredBeforeDisk) { view.received } else { view.on_disk };
        need.is_subset(here)
    }

    /// Buffers a peer's question until its dots are on disk here, or its deadline passes. A repeated question replaces
    /// the earlier one. A new one is answered with `Busy` if too many wait, in all or from this link.
    pub(crate) fn keep_question(&mut self, cx: &mut Context<'_>, from: PeerId, ask: Ask, now: Now) {
        let questions = &self.asked;
        let of_link = |key: &(PeerId, u64)| key.0 == from;

        // `calls_max_for` is lower for clients than for servers, so that clients cannot take all places.
        let is_full = questions.len() >= cx.view.calls_max_for(from)
            || questions.iter().filter(|(key, _)| of_link(key)).count() >= ASKED_PER_LINK_MAX;
        if is_full && !questions.contains_key(&(from, ask.call)) {
            return cx.actions.push(Action::Answer(from, Answer::bare(ask.call, Verdict::Busy)));
        }
        let by = now.steady + Duration::from_millis(ask.within_ms.min(WITHIN_MS_MAX).into());
        self.wake_at(by);
        self.asked.insert((from, ask.call), Asked { by, ask });
    }

    /// Removes and returns the questions whose dots are on disk by now, each with its link.
    pub(crate) fn take_answerable(&mut self, view: &View<'_>) -> Vec<(PeerId, Ask)> {
        let ready = self.asked.iter().filter(|(_, asked)| Self::has_on_disk(view, &asked.ask.need));
        let ready: Vec<_> = ready.map(|(key, _)| *key).collect();
        ready.iter().filter_map(|key| Some((key.0, self.asked.remove(key)?.ask))).collect()
    }

    /// Adds this replica's own vote to the calls that wait for voters to store edits which are now on disk here, and
    /// answers those that are complete. A voter sends no question to itself.
    pub(crate) fn acknowledge_here(&mut self, cx: &mut Context<'_>, now: Now) {
        // A home without other members has no stability that could advance, and wake the questions of its clients.
        if self.waiting.len() > 0 && cx.view.roster.active().next().is_none() {
            self.wake_active();
        }
        if !cx.view.votes() {
            return;
        }
        let me = cx.view.id();
        let mut voted = Vec::new();
        for (call, waiting) in self.waiting.iter_mut() {
            let Aim::Acked { ack: Ack::Majority | Ack::All, by } = &mut waiting.aim else { continue };
            if !by.contains(&me) && waiting.need.is_subset(cx.view.on_disk) {
                by.push(me);
                voted.push(*call);
            }
        }
        for call in voted {
            self.try_resolve(cx, call, now);
        }
    }

    /// Drops the questions whose deadline has passed, and answers them with [`Verdict::Late`].
    pub(super) fn expire_questions(&mut self, cx: &mut Context<'_>, now: Now) {
        let late = self.asked.iter().filter(|(_, asked)| asked.by <= now.steady);
        let late: Vec<(PeerId, u64)> = late.map(|(key, _)| *key).collect();
        for (from, call) in late {
            self.asked.remove(&(from, call));
            cx.actions.push(Action::Answer(from, Answer::bare(call, Verdict::Late)));
        }
    }
}
