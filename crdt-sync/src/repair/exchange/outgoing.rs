//! What this side of a repair tells.

use crdt_core::DotSet;

use super::super::plan::{Sizes, choose};
use super::super::send::{Sender, Sketched, Stop};
use super::super::{RepairAction, Theirs, Work};
use super::{Exchange, Phase};
use crate::model::{Model, StateOps as _};
use crate::sketch::Alphabet;
use crate::types::Plan;
use crate::wire::{Finish, Hello, Message, SummaryOf};

/// A summary that travels with the Hello is at most about this large.
const HELLO_SUMMARY_BYTES_MAX: usize = 1_024;
/// What a run takes in a summary, about.
const RUN_BYTES: usize = 5;
/// What a writer takes beside that, if the link does not know its id.
const ID_BYTES: usize = 17;
/// What the name of a base takes.
const BASE_BYTES: usize = 8;

impl<S: Model> Exchange<S> {
    /// The summary for a Hello that follows the introduction at once, if it takes at most so many bytes.
    pub(super) fn first_summary(&self, bytes_max: usize, work: &Work<'_, '_, S>) -> Option<SummaryOf> {
        let limits = &work.view.config.limits;
        let fits = |summary: &SummaryOf| {
            let ids = summary.received.replica_count() + summary.ahead.replica_count() + summary.staged.replica_count();
            let runs = listed_runs(summary);
            ID_BYTES * ids + RUN_BYTES * runs <= bytes_max.min(work.view.room())
                && ids <= limits.dictionary_ids_max.min(limits.set_replicas_max)
                && runs <= limits.set_runs_max
        };
        // A peer with another table of retired writers would have to ask again, so they are left out only for want of room.
        let lists_retired = self.summary(Plan::Ask, None, false, work);
        Some(lists_retired).filter(fits).or_else(|| Some(self.summary(Plan::Ask, None, true, work)).filter(fits))
    }

    /// The summary for any other Hello, if the peer is likely to need it and it is small.
    pub(super) fn routine_summary(&self, work: &Work<'_, '_, S>) -> Option<SummaryOf> {
        let base = work.link.newest();
        // Nothing changed since both were equal: most likely nothing did there.
        let unchanged = base.is_some_and(|(hash, _)| hash == self.told.received_hash);
        let is_needed = !unchanged || work.link.least != Plan::Ask;

        // Whoever told of another table could not read what leaves this one out.
        let knows = work.link.retired.is_none_or(|theirs| theirs == self.told.retired);
        let base = self.worth_its_name(base, knows, work);
        let summary = self.summary(work.link.least, base, knows, work);
        (fits_hello(&summary) && is_needed || spares_much(&summary, &self.told.received)).then_some(summary)
    }

    /// The base, if leaving its dots out saves more than naming it takes.
    fn worth_its_name<'b>(
        &self,
        base: Option<(u64, &'b DotSet)>,
        knows: bool,
        work: &Work<'_, '_, S>,
    ) -> Option<(u64, &'b DotSet)> {
        let bytes = |base| RUN_BYTES * self.told.listed(base, knows, work.view).0.run_count();
        base.filter(|(_, dots)| bytes(Some(*dots)) + BASE_BYTES < bytes(None))
    }

    pub(super) fn summary(
        &self,
        plan: Plan,
        base: Option<(u64, &DotSet)>,
        knows: bool,
        work: &Work<'_, '_, S>,
    ) -> SummaryOf {
        let mut summary = self.told.summary(self.id, plan, base, knows, DotSet::new(), work.view);
        // What is staged was not proven to be right, so it is not offered where something was wrong.
        if plan != Plan::Whole {
            let beside = [&summary.received, &summary.ahead, &summary.frontier];
            summary.staged = work.view.listed(work.staged.dots(), &beside);
        }
        summary
    }

    pub(super) fn hello(
        &self,
        summary: Option<SummaryOf>,
        content: Option<u128>,
        work: &Work<'_, '_, S>,
    ) -> Message<S> {
        Message::Hello(Hello {
            repair: self.id,
            received_hash: self.told.received_hash,
            state_hash: work.view.sketch.sum(),
            summary: summary.map(Box::new),
            content_hash: content,
        })
    }

    /// Tells all that the other lacks of what is here now.
    pub(super) fn tell(
        &mut self,
        theirs: &Theirs,
        least: Plan,
        base: Option<(u64, DotSet)>,
        work: &mut Work<'_, '_, S>,
    ) -> Result<(Plan, Option<Sketched>), Stop> {
        let view = work.view;
        let want = view.state.live_outside(&theirs.seen);
        let common = self.told.seen.intersection(&theirs.seen);
        let alphabet = Alphabet::of(&common);
        let may_push = || work.may_push(&self.told.received.difference(&theirs.received));
        let least = if matches!(least, Plan::Ask | Plan::Log) && !may_push() { Plan::Sketch } else { least };
        let saves_trips = work.link.saves_trips;
        let sizes = Sizes { theirs, want: &want, common: &common, alphabet: alphabet.as_ref(), least, saves_trips };
        let choice = choose(&sizes, view);

        let knows = theirs.retired == self.told.retired;
        let base = self.worth_its_name(base.as_ref().map(|(hash, dots)| (*hash, dots)), knows, work);
        let mut summary = self.summary(choice.plan, base, knows, work);
        summary.sketch_key = work.link.salt;
        work.send(Message::Summary(Box::new(summary)));
        if choice.plan == Plan::Log {
            let missing = self.told.received.difference(&theirs.received);
            let finish = self.finish(DotSet::new(), &DotSet::new(), 0, work);
            self.push(missing, finish, work);
            return Ok((Plan::Log, None));
        }
        let all = if choice.plan == Plan::Whole { view.state.live() } else { want.clone() };
        // The other side expects records. Should the finish overtake its summary, it must not pass for the end of them.
        let is_opener = matches!(self.phase, Phase::Asked { .. });
        let since = if is_opener { self.told.received.difference(&theirs.received) } else { DotSet::new() };
        let salt = work.link.salt;
        let peer = work.peer;
        let repair = self.id;
        let mut to = Sender { peer, repair, out: &mut *work.out };
        let kept = to.entries(&all, &theirs.staged, &[&since], work.link, view)?;
        let mut sketched = None;
        match (choice.plan, alphabet) {
            (Plan::Sketch | Plan::Edges, Some(alphabet)) => {
                let mut sketch = Sketched::now(common, alphabet, &want, salt, &choice, view);
                let mut from = 0;
                while from < choice.window {
                    let end = choice.window.min(from + view.config.limits.window_cells_max);
                    sketch.window(from..end, view, &mut to).map_err(Stop::Cancel)?;
                    from = end;
                }
                sketched = Some(sketch);
            }
            (Plan::LiveSet, _) => to.live_set(&view.state.live().intersection(&common), view),
            _ => {}
        }
        let finish = Finish { since, ..self.finish(kept, &all, self.told.sum, work) };
        work.send(Message::Finish(Box::new(finish)));
        Ok((choice.plan, sketched))
    }

    pub(super) fn finish(&self, kept: DotSet, entries: &DotSet, check: u64, work: &Work<'_, '_, S>) -> Finish {
        Finish {
            repair: self.id,
            since: DotSet::new(),
            since_ahead: DotSet::new(),
            frontier: DotSet::new(),
            kept,
            retired: DotSet::new(),
            entry_count: entries.len(),
            entry_hash: work.view.sketch.key().sum(entries),
            check,
        }
    }

    pub(super) fn push(&self, dots: DotSet, finish: Finish, work: &mut Work<'_, '_, S>) {
        let then = Message::Finish(Box::new(finish));
        if dots.is_empty() {
            work.send(then);
        } else {
            work.out.push(RepairAction::PushFromLog { peer: work.peer, dots, then });
        }
    }
}

/// Whether a summary is small enough to travel with the Hello.
fn fits_hello(summary: &SummaryOf) -> bool {
    RUN_BYTES * listed_runs(summary) <= HELLO_SUMMARY_BYTES_MAX
}

/// Counts the runs in a summary, but only as far as a Hello might carry them.
fn listed_runs(summary: &SummaryOf) -> usize {
    const COUNTED_MAX: usize = 4_096;
    let sets = [&summary.received, &summary.ahead, &summary.frontier, &summary.staged];
    sets.into_iter().map(|dots| dots.runs().take(COUNTED_MAX).count()).sum()
}

/// Whether a summary leaves out most of very many writers. If the peer had to ask for it, both sides would list them all.
fn spares_much(summary: &SummaryOf, received: &DotSet) -> bool {
    let listed = summary.received.replica_count() + summary.frontier.replica_count();
    received.replica_count() > HELLO_SUMMARY_BYTES_MAX.max(16 * listed)
}
