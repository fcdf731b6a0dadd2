//! Builds and sends this side's messages in a repair: the Hello, and its half, from the summary to the Finish.
//!
//! If a Hello has no summary and the sides differ, the peer has to ask for one, which costs a round trip.

use crdt_core::clocks::DotSet;

use super::super::plan::{Sizes, choose};
use super::super::send::{Sender, SentSketch, Stop};
use super::super::{Context, PeerSnapshot, RepairAction};
use super::{Exchange, Phase};
use crate::model::{Model, StateOps as _};
use crate::primitives::Plan;
use crate::sketch::Alphabet;
use crate::wire::{Finish, Hello, Message, SummaryOf};

/// A summary that travels with the Hello is at most about this large.
const HELLO_SUMMARY_BYTES_MAX: usize = 1_024;
/// The approximate bytes of a run in a summary.
const RUN_BYTES: usize = 5;
/// The further bytes of a writer whose id the link does not know.
const ID_BYTES: usize = 17;
/// The bytes of the hash that names a base.
const BASE_BYTES: usize = 8;

impl<S: Model> Exchange<S> {
    /// Returns the summary for a Hello that leaves before the peer has named its limits, if one fits `bytes_max` and
    /// the limits of this side.
    pub(super) fn first_summary(&self, bytes_max: usize, cx: &Context<'_, '_, S>) -> Option<SummaryOf> {
        let limits = &cx.view.config.limits;

        // The link is new, so each writer is counted with its full id. `ahead` has the dots that were seen but not
        // received.
        let fits = |summary: &SummaryOf| {
            let ids = summary.received.replica_count() + summary.ahead.replica_count() + summary.staged.replica_count();
            let runs = listed_runs(summary);
            ID_BYTES * ids + RUN_BYTES * runs <= bytes_max.min(cx.view.room())
                && ids <= limits.dictionary_ids_max.min(limits.set_replicas_max)
                && runs <= limits.set_runs_max
        };

        // Prefer the summary that lists retired writers. If they are left out, a peer with another table of them has to
        // ask again.
        let lists_retired = self.summary(Plan::Ask, None, false, cx);
        Some(lists_retired).filter(fits).or_else(|| Some(self.summary(Plan::Ask, None, true, cx)).filter(fits))
    }

    /// Returns the summary for any other Hello, if it is small and the peer is likely to need it, or if a request for
    /// it would cost much more.
    pub(super) fn routine_summary(&self, cx: &Context<'_, '_, S>) -> Option<SummaryOf> {
        let base = cx.link.newest();

        // If nothing has changed here since the last repair left both sides equal, most likely nothing has there, and
        // the hashes will do. But a `min_plan` that was raised after a failure reaches the peer only in a summary.
        let unchanged = base.is_some_and(|(hash, _)| hash == self.snapshot.received_hash);
        let is_needed = !unchanged || cx.link.min_plan != Plan::Ask;

        // A peer that has reported another table of retired replicas could not read a summary that omits this one.
        let reader_knows_retired = cx.link.retired.is_none_or(|theirs| theirs == self.snapshot.retired);
        let base = self.base_if_shorter(base, reader_knows_retired, cx);
        let summary = self.summary(cx.link.min_plan, base, reader_knows_retired, cx);
        (fits_hello(&summary) && is_needed || omits_most_writers(&summary, &self.snapshot.received)).then_some(summary)
    }

    /// Returns the base if leaving its dots out of a summary saves more bytes than its hash takes.
    fn base_if_shorter<'b>(
        &self,
        base: Option<(u64, &'b DotSet)>,
        reader_knows_retired: bool,
        cx: &Context<'_, '_, S>,
    ) -> Option<(u64, &'b DotSet)> {
        // The first result of `listed` is the received dots that a summary with this base would list.
        let bytes = |base| RUN_BYTES * self.snapshot.listed(base, reader_knows_retired, cx.view).0.run_count();
        base.filter(|(_, dots)| bytes(Some(*dots)) + BASE_BYTES < bytes(None))
    }

    /// Builds the summary of this side's snapshot, and offers as many staged entries as fit its frame.
    pub(super) fn summary(
        &self,
        plan: Plan,
        base: Option<(u64, &DotSet)>,
        reader_knows_retired: bool,
        cx: &Context<'_, '_, S>,
    ) -> SummaryOf {
        let mut summary = self.snapshot.summary(self.id, plan, base, reader_knows_retired, DotSet::new(), cx.view);

        // Staged entries are unverified. A whole state is the remedy for a wrong checksum, so it does not use them.
        if plan != Plan::Whole {
            let beside = [&summary.received, &summary.ahead, &summary.frontier];
            summary.staged = cx.view.listed(cx.staged.dots(), &beside);
        }
        summary
    }

    /// Builds a Hello with the hashes of this side.
    pub(super) fn hello(
        &self,
        summary: Option<SummaryOf>,
        content: Option<u128>,
        cx: &Context<'_, '_, S>,
    ) -> Message<S> {
        Message::Hello(Hello {
            repair: self.id,
            received_hash: self.snapshot.received_hash,
            state_hash: cx.view.sketch.sum(),
            summary: summary.map(Box::new),
            content_hash: content,
        })
    }

    /// Sends this side's half: its summary, all that the peer lacks, the evidence of what is live here, and a Finish.
    /// It takes the cheapest method that is at least as thorough as `min_plan`.
    ///
    /// Returns that method, and the sketch if one was sent, as the peer may request more of it.
    pub(super) fn send_half(
        &mut self,
        theirs: &PeerSnapshot,
        min_plan: Plan,
        base: Option<(u64, DotSet)>,
        cx: &mut Context<'_, '_, S>,
    ) -> Result<(Plan, Option<SentSketch>), Stop> {
        let view = cx.view;

        // The peer needs the entries whose dots it has not seen. Of the `common` dots, it needs to know only which are
        // live here. The alphabet encodes those dots for a sketch, and is `None` if it can't tell their writers apart.
        let unseen_there = view.state.live_outside(&theirs.seen);
        let common = self.snapshot.seen.intersection(&theirs.seen);
        let alphabet = Alphabet::of(&common);

        // Records from the log are queued all at once. If they are too many for that, compare states instead.
        let may_push = || cx.may_push(&self.snapshot.received.difference(&theirs.received));
        let min_plan = if matches!(min_plan, Plan::Ask | Plan::Log) && !may_push() { Plan::Sketch } else { min_plan };
        let saves_trips = cx.link.saves_trips;
        let sizes = Sizes {
            theirs,
            unseen_there: &unseen_there,
            common: &common,
            alphabet: alphabet.as_ref(),
            min_plan,
            saves_trips,
        };
        let choice = choose(&sizes, view);

        let reader_knows_retired = theirs.retired == self.snapshot.retired;
        let base = self.base_if_shorter(base.as_ref().map(|(hash, dots)| (*hash, dots)), reader_knows_retired, cx);
        let mut summary = self.summary(choice.plan, base, reader_knows_retired, cx);
        summary.sketch_key = cx.link.salt;
        cx.send(Message::Summary(Box::new(summary)));

        if choice.plan == Plan::Log {
            let missing = self.snapshot.received.difference(&theirs.received);
            let finish = self.finish(DotSet::new(), &DotSet::new(), 0, cx);
            self.push_from_log(missing, finish, cx);
            return Ok((Plan::Log, None));
        }

        let entry_dots = if choice.plan == Plan::Whole { view.state.live() } else { unseen_there.clone() };

        // The opener may also send this form, as its reply. Frames can be reordered, and a peer that has answered from
        // its log takes a Finish without a summary for the end of a reply from the log. `since` lists edits which that
        // peer lacks, so it can't end the repair as a success on this Finish alone.
        let is_opener = matches!(self.phase, Phase::Opened { .. });
        let since = if is_opener { self.snapshot.received.difference(&theirs.received) } else { DotSet::new() };
        let salt = cx.link.salt;
        let peer = cx.peer;
        let repair = self.id;
        let mut to = Sender { peer, repair, out: &mut *cx.out };
        let kept = to.entries(&entry_dots, &theirs.staged, &[&since], cx.link, view)?;

        // Show which of the common dots are live here, so that the peer can find those that were retired.
        let mut sketch_sent = None;
        match (choice.plan, alphabet) {
            (Plan::Sketch | Plan::Edges, Some(alphabet)) => {
                let mut sketch = SentSketch::now(common, alphabet, &unseen_there, salt, &choice, view);
                let mut from = 0;
                while from < choice.window {
                    let end = choice.window.min(from + view.config.limits.window_cells_max);
                    sketch.window(from..end, view, &mut to).map_err(Stop::Cancel)?;
                    from = end;
                }
                sketch_sent = Some(sketch);
            }
            (Plan::LiveSet, _) => to.live_set(&view.state.live().intersection(&common), view),
            _ => {}
        }

        let finish = Finish { since, ..self.finish(kept, &entry_dots, self.snapshot.sum, cx) };
        cx.send(Message::Finish(Box::new(finish)));
        Ok((choice.plan, sketch_sent))
    }

    /// Builds a Finish with the count and the hash of these `entries`, of which the peer has staged those in `kept`.
    /// `check` is the checksum by which the peer verifies the result. Callers fill in the other sets where they need
    /// them.
    pub(super) fn finish(&self, kept: DotSet, entries: &DotSet, check: u64, cx: &Context<'_, '_, S>) -> Finish {
        Finish {
            repair: self.id,
            since: DotSet::new(),
            since_ahead: DotSet::new(),
            frontier: DotSet::new(),
            kept,
            retired: DotSet::new(),
            entry_count: entries.len(),
            entry_hash: cx.view.sketch.key().sum(entries),
            check,
        }
    }

    /// Has the replica push the records of these dots from its log, if there are any, and then send the Finish.
    pub(super) fn push_from_log(&self, dots: DotSet, finish: Finish, cx: &mut Context<'_, '_, S>) {
        let then = Message::Finish(Box::new(finish));
        if dots.is_empty() {
            cx.send(then);
        } else {
            cx.out.push(RepairAction::PushFromLog { peer: cx.peer, dots, then });
        }
    }
}

/// Returns whether a summary is small enough to travel with the Hello.
fn fits_hello(summary: &SummaryOf) -> bool {
    RUN_BYTES * listed_runs(summary) <= HELLO_SUMMARY_BYTES_MAX
}

/// Counts the runs in a summary, but only as far as a Hello might carry them.
fn listed_runs(summary: &SummaryOf) -> usize {
    const COUNTED_MAX: usize = 4_096;
    let sets = [&summary.received, &summary.ahead, &summary.frontier, &summary.staged];
    sets.into_iter().map(|dots| dots.runs().take(COUNTED_MAX).count()).sum()
}

/// Returns whether a summary leaves out most of very many writers. If the peer had to ask for it, both sides would list
/// them all.
fn omits_most_writers(summary: &SummaryOf, received: &DotSet) -> bool {
    let listed = summary.received.replica_count() + summary.frontier.replica_count();

    // The constant serves as a number of writers here: there are more than that, and under a sixteenth are listed.
    received.replica_count() > HELLO_SUMMARY_BYTES_MAX.max(16 * listed)
}
