//! Proposals that wait for a sequencer.

use std::sync::Arc;

use super::Origin;
use crate::model::Model;
use crate::replica::order::{Context, Order};
use crate::replica::view::View;
use crate::wire::{Entry, Fate, Record};

impl<S: Model> Order<S> {
    pub(crate) fn has_proposals(&self) -> bool {
        !self.proposals.waiting.is_empty()
    }

    pub(crate) fn next_entry(&self, view: &View<'_>) -> Option<Entry<S>> {
        let open = self.proposals.waiting.iter().filter(|one| one.record.own.first == view.slot() + 1);
        let next = open.min_by_key(|one| matches!(one.origin, Origin::Here { waiting: None, .. }))?;
        let mut past = next.record.own.to_dot_set();
        past.union_with(&next.past);
        Some(Entry { record: Arc::clone(&next.record), past, causes: Vec::new() })
    }

    pub(crate) fn let_out(&mut self, cx: &mut Context<'_, S>, record: &Arc<Record<S>>) -> bool {
        let proposal = self.proposals.waiting.iter_mut().find(|one| Arc::ptr_eq(&one.record, record));
        let is_waiting = proposal.map(|proposal| proposal.is_out = true).is_some();
        if is_waiting {
            self.keep_causes_of(cx, record);
        }
        is_waiting
    }

    pub(crate) fn unsettled(&self, view: &View<'_>) -> Option<u64> {
        self.proposals.waiting.iter().map(|one| one.record.own.first).find(|first| *first <= view.slot())
    }

    /// Settles the proposals for a slot of which nobody can say any more who got it.
    pub(crate) fn forget_slot(&mut self, first: u64) {
        for proposal in self.proposals.waiting.iter_mut().filter(|one| one.record.own.first == first) {
            proposal.told_fate = Some(if proposal.is_out { Fate::Forgotten } else { Fate::Passed });
        }
    }
}
