//! Rights to spend from bounded counters, which replicas hand to each other.
//!
//! ```text
//!   gather_rights ──► AskRights ──► a replica that has some, by way of others if need be ──► it grants them
//!                                                                                                  │
//!   Outcome::Rights ◄── enough are here ◄── the grant arrives, an edit like any other ◄────────────┘
//! ```
//! The question says how many rights its asker has had of the other one until then. So it may be lost, repeated or late: who
//! has granted some since then grants only the rest.
//!
//! A bounded counter never falls below zero, as each replica spends only its own share, its *rights*. Rights of which a
//! caller was told are kept for it for a moment. An heir also owns the rights of the earlier ids of its *lineage*, the
//! ids that one store has had. A retired replica grants nothing.

use core::time::Duration;
use std::cmp::Reverse;
use std::collections::VecDeque;

use crdt_core::ReplicaId;
use crdt_core::internal::small::Nested as _;
use crdt_core::types::counter::BoundedCounter;

use super::delivery::routes::Routes;
use super::links::peer::Peer;
use super::view::View;
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::few::Few;
use crate::primitives::schedule::Draw;
use crate::primitives::{Call, Event, Now, Outcome, PeerId, Steady};
use crate::wire::AskRights;

/// How often a question may be passed on.
const HOPS_MAX: u8 = 3;
/// Whoever was told that rights are here has so long to spend them before others can get them.
const KEPT_FOR: Duration = Duration::from_millis(500);
/// The wait for an answer doubles so often.
const DOUBLED_MAX: usize = 4;
/// Replicas that are known not to answer. Those of more are found anew.
const SILENT_MAX: usize = 4_096;

/// Counters that somebody here wants to spend from.
pub(super) struct Rights<S: Model> {
    counters: Vec<Wanted<S>>,
    /// Replicas that did not grant what they were last asked for, each since when. They are asked after all others.
    silent: Few<ReplicaId, Steady>,
    due: Option<Steady>,
    /// Whether this replica answers for its former ids.
    inherits: bool,
}

/// A counter for which callers wait, or for which rights are kept.
struct Wanted<S: Model> {
    /// Where the counter lies, under some dot: they change with each edit.
    entry: S::Delta,
    callers: Vec<Caller>,
    /// Rights of which a caller was told and that are not spent yet, each until when they stay here.
    kept: Vec<(Steady, u64)>,
    /// How many were here when it was last looked.
    here: u64,
    /// Who was asked and has not answered, with what it had granted until then.
    asked: Few<ReplicaId, u64>,
    /// Who was asked last.
    last: Option<ReplicaId>,
    /// How many questions were asked since some came.
    questions: usize,
    /// When the next one is due; none if it is asked as soon as somebody can hear it.
    again: Option<Steady>,
}

struct Caller {
    call: Call,
    amount: u64,
    by: Steady,
}

impl<S: Model> Default for Rights<S> {
    fn default() -> Self {
        Self { counters: Vec::new(), silent: Few::new(), due: None, inherits: false }
    }
}

impl<S: Model> Rights<S> {
    /// Returns the callers and kept rights of the counter that this entry locates, if there are any.
    fn find(&mut self, entry: &S::Delta) -> Option<&mut Wanted<S>> {
        self.counters.iter_mut().find(|wanted| wanted.entry.has_first_entry_of(entry))
    }

    /// Drops a call for which nobody waits any more.
    pub(super) fn cancel(&mut self, call: Call) {
        for wanted in &mut self.counters {
            wanted.callers.retain(|caller| caller.call != call);
        }
    }

    /// Drops all waiting calls, as the store has failed. Returns the events that end them.
    pub(super) fn close(&mut self) -> Vec<Event> {
        let calls = core::mem::take(&mut self.counters).into_iter().through(|wanted| wanted.callers);
        calls.map(|Caller { call, .. }| Event::Answered { call, outcome: Outcome::Closed }).collect()
    }
}

impl<S: Model> Wanted<S> {
    fn new(entry: S::Delta) -> Self {
        Self {
            entry,
            callers: Vec::new(),
            kept: Vec::new(),
            here: 0,
            asked: Few::new(),
            last: None,
            questions: 0,
            again: None,
        }
    }

    /// Returns how many of the rights that are `here` are kept for callers. What was spent since the last call is
    /// deducted from those who had waited longest.
    fn update_kept_rights(&mut self, here: u64, now: Steady) -> u64 {
        let mut spent = core::mem::replace(&mut self.here, here).saturating_sub(here);
        self.kept.retain_mut(|(until, amount)| {
            let used = spent.min(*amount);
            spent -= used;
            *amount -= used;
            *amount > 0 && *until > now
        });
        self.kept.iter().fold(0, |sum, (_, amount)| sum.saturating_add(*amount))
    }

    /// Returns whether some rights are still kept for a caller.
    fn is_kept(&self, now: Steady) -> bool {
        self.kept.last().is_some_and(|(until, _)| *until > now)
    }
}

/// What this part reads, and the questions that it wants sent.
pub(super) struct Context<'a, S: Model> {
    pub(super) view: &'a View<'a>,
    pub(super) state: &'a S::State,
    pub(super) routes: &'a Routes,
    pub(super) draw: &'a mut Draw,
    pub(super) events: &'a mut VecDeque<Event>,
    pub(super) actions: Vec<(PeerId, AskRights<S>)>,
}

impl<S: Model> Rights<S> {
    pub(super) fn due(&self) -> Option<Steady> {
        self.due
    }

    pub(super) fn inherits(&self) -> bool {
        self.inherits
    }

    pub(super) fn inherit(&mut self) {
        self.inherits = true;
    }

    /// Begins a call that waits for `amount` rights of the counter that `found` locates. It is answered at once if the
    /// store has failed, too many calls wait, or the counter does not exist.
    pub(super) fn gather(
        &mut self,
        cx: &mut Context<'_, S>,
        call: Call,
        found: Option<S::Delta>,
        amount: u64,
        by: Steady,
        now: Now,
    ) {
        let waiting: usize = self.counters.iter().map(|wanted| wanted.callers.len()).sum();
        let refusal = match &found {
            _ if cx.view.has_failed => Some(Outcome::Closed),
            _ if waiting >= cx.view.config.limits.calls_max => Some(Outcome::Busy),
            // Nobody has ever had any.
            None => Some(Outcome::Rights { here: 0, elsewhere: 0 }),
            Some(_) => None,
        };
        if let Some(outcome) = refusal {
            cx.events.push_back(Event::Answered { call, outcome });
        } else if let Some(entry) = found {
            let caller = Caller { call, amount, by };
            match self.find(&entry) {
                Some(wanted) => wanted.callers.push(caller),
                None => {
                    let callers = vec![caller];
                    self.counters.push(Wanted { callers, ..Wanted::new(entry) });
                }
            }
            self.serve_callers(cx, now);
        }
    }

    /// Returns whether the rights of an id belong to this replica.
    pub(super) fn owns_rights_of(&self, view: &View<'_>, id: ReplicaId) -> bool {
        id == view.id() || self.inherits && id.shares_lineage(view.id())
    }

    /// Returns how many rights this replica may use. An heir also counts the rights and debts of its former ids.
    fn own_rights(&self, view: &View<'_>, counter: &BoundedCounter) -> u64 {
        if self.inherits { counter.available_to_lineage(view.id()) } else { counter.available(view.id()) }
    }

    /// Serves the callers of each counter, forgets the counters that nobody needs any more, and sets the next timer.
    pub(super) fn serve_callers(&mut self, cx: &mut Context<'_, S>, now: Now) {
        if self.counters.is_empty() || cx.view.has_failed {
            return;
        }

        let mut counters = core::mem::take(&mut self.counters);
        counters.retain_mut(|wanted| {
            // Most calls are answered at once, and then there is nothing to look for.
            if !wanted.callers.is_empty() {
                self.serve_counter(cx, wanted, now);
            }
            !wanted.callers.is_empty() || wanted.is_kept(now.steady)
        });

        let due = counters.iter().filter(|wanted| !wanted.callers.is_empty()).through(|wanted| {
            let freed = wanted.kept.first().map(|(until, _)| *until);
            wanted.callers.iter().map(|caller| caller.by).chain(wanted.again).chain(freed)
        });
        self.due = due.min();
        self.counters = counters;
    }

    /// Answers the callers of one counter whose rights are here, cannot be had, or whose time is over. It asks another
    /// replica for what the remaining ones lack.
    fn serve_counter(&mut self, cx: &mut Context<'_, S>, wanted: &mut Wanted<S>, now: Now) {
        let me = cx.view.id();
        let counter = cx.state.rights_counter(&wanted.entry);
        let (here, elsewhere) = counter.map_or((0, 0), |counter| self.count_rights(cx.view, counter));
        let total = here.saturating_add(elsewhere);
        let have_arrived = here > wanted.here;
        let kept = wanted.update_kept_rights(here, now.steady);
        let mut left = here.saturating_sub(kept);
        let mut missing = 0_u64;
        let mut gave_up = false;

        // Callers are served in order, from the rights that are `left` here and not kept for others. One waits on only
        // if enough rights exist somewhere and it still has time. `missing` sums what those want.
        wanted.callers.retain(|caller| {
            let outcome = Outcome::Rights { here: left, elsewhere: total - left };
            let is_here = caller.amount <= left;
            if is_here {
                left -= caller.amount;
                wanted.kept.push((now.steady + KEPT_FOR, caller.amount));
            } else if caller.amount <= total && caller.by > now.steady {
                missing = missing.saturating_add(caller.amount);
                return true;
            }
            gave_up |= !is_here;
            cx.events.push_back(Event::Answered { call: caller.call, outcome });
            false
        });

        // Track who grants and who stays silent, as silent replicas are asked last.
        let is_due = wanted.again.is_none_or(|again| again <= now.steady);
        if have_arrived {
            // Rights have arrived, so the retries start anew. Whoever has granted more than it had when it was asked is
            // no longer silent.
            wanted.questions = 0;
            wanted.again = None;
            wanted.last = None;
            let silent = &mut self.silent;
            wanted.asked.retain(|of, granted| {
                let is_silent = counter.is_none_or(|counter| counter.granted_by(*of, me) <= *granted);
                if !is_silent {
                    silent.remove(of);
                }
                is_silent
            });
        } else if (is_due || gave_up)
            && let Some(last) = wanted.last.take()
        {
            // The replica that was asked last has granted nothing in time.
            if self.silent.len() >= SILENT_MAX {
                self.silent.clear();
            }
            self.silent.insert(last, now.steady);
        }

        let amount = missing.saturating_sub(left).min(elsewhere);
        if amount == 0 {
            wanted.again = None;
        } else if have_arrived || is_due {
            wanted.again = self.ask_for_rights(cx, wanted, amount, now);
        }
    }

    /// Returns how many rights are here, and how many others have. What retired replicas had is lost.
    fn count_rights(&self, view: &View<'_>, counter: &BoundedCounter) -> (u64, u64) {
        let here = self.own_rights(view, counter);
        let retired = view.roster.retired();
        let all = u64::try_from(counter.value()).unwrap_or(u64::MAX);
        let mut elsewhere = all.saturating_sub(here);
        if !retired.is_empty() {
            let lost = counter.holders().filter(|(id, _)| !self.owns_rights_of(view, *id) && retired.contains_key(id));
            elsewhere = lost.fold(elsewhere, |left, (_, amount)| left.saturating_sub(amount));
        }
        (here, elsewhere)
    }

    /// Asks one holder for `amount` rights. Silent holders come last. Of the others, linked ones come first, then those
    /// whose edits come by a known route, and then those that have most. Returns when the next request is due, or
    /// `None` if nobody could be asked.
    fn ask_for_rights(
        &mut self,
        cx: &mut Context<'_, S>,
        wanted: &mut Wanted<S>,
        amount: u64,
        now: Now,
    ) -> Option<Steady> {
        let me = cx.view.id();
        // After a restart, a replica may write under a temporary id. Rights that come to such an id, or to one that is
        // being given up, would be lost with it.
        if cx.view.identity.former().is_some() || cx.view.identity.is_frozen() {
            return None;
        }

        let counter = cx.state.rights_counter(&wanted.entry)?;
        let mut linked = Few::new();
        for id in cx.view.peers.values().filter_map(Peer::member) {
            linked.insert(id, ());
        }

        let rank = |(id, amount): &(ReplicaId, u64)| {
            let silent = self.silent.get(id).copied();
            (silent, !linked.contains_key(id), cx.routes.get(*id).is_none(), Reverse(*amount))
        };
        let holders = counter
            .holders()
            .filter(|(id, _)| !self.owns_rights_of(cx.view, *id) && !cx.view.roster.retired().contains_key(id));
        let holders: Vec<(ReplicaId, u64)> = holders.collect();
        let (holder, _) = holders.iter().copied().min_by_key(rank)?;
        let granted = counter.granted_by(holder, me);
        let link = Self::link_towards(cx, holder, None)?;
        let ask = AskRights { of: holder, to: me, hops: 0, granted, amount, entry: wanted.entry.clone() };
        cx.actions.push((link, ask));
        wanted.asked.insert(holder, granted);
        wanted.last = Some(holder);

        // The wait doubles each time that all holders have been asked.
        let doubled = (wanted.questions / holders.len()).min(DOUBLED_MAX);
        wanted.questions += 1;
        Some(now.steady + cx.view.config.timing.ask_again * (1 << doubled))
    }

    /// Returns the link by which a replica can be reached: its own, its heir's, the one by which its edits come, or
    /// any. The link `but` is never chosen.
    fn link_towards(cx: &mut Context<'_, S>, replica: ReplicaId, but: Option<PeerId>) -> Option<PeerId> {
        let links = cx.view.partners(|link, peer| Some(link) != but && peer.takes_part() && peer.member().is_some());
        let is_there = |link: &&PeerId| cx.view.peers.get(link).is_some_and(|peer| peer.is(replica));
        let is_route = |link: &&PeerId| cx.routes.get(replica) == Some(**link);
        let is_heir = |link: &&PeerId| {
            cx.view.peers.get(link).and_then(Peer::member).is_some_and(|id| id.shares_lineage(replica))
        };
        let tests: [&dyn Fn(&&PeerId) -> bool; 3] = [&is_there, &is_heir, &is_route];
        let found = tests.iter().find_map(|fits| links.iter().find(fits)).copied();
        // Failing those, draw a link at random, so that retries take other ways. Most of them may lead nowhere.
        found.or_else(|| links.get(cx.draw.below(links.len())).copied())
    }

    /// Forwards a request that is meant for another replica, by another link than it came `from`. It is dropped after
    /// too many hops or if that link is full, as its asker retries.
    pub(super) fn forward(&mut self, cx: &mut Context<'_, S>, from: PeerId, ask: AskRights<S>) {
        if ask.hops < HOPS_MAX
            && let Some(link) = Self::link_towards(cx, ask.of, Some(from))
            && cx.view.has_room(link)
        {
            cx.actions.push((link, AskRights { hops: ask.hops + 1, ..ask }));
        }
    }

    /// Returns how many rights to grant: what the asker wants, less what is on its way there already, as far as they
    /// can be spared. Returns `None` if the counter is unknown, or this store may be an older copy.
    pub(super) fn grantable(&mut self, view: &View<'_>, state: &S::State, ask: &AskRights<S>, now: Now) -> Option<u64> {
        let counter = state.rights_counter(&ask.entry)?;
        // `ask.to` is the asker, and `ask.granted` what it has received from the holder `ask.of` so far. If that is
        // more than this replica knows to have granted, this store is an older copy. Others may have spent the rest of
        // its rights.
        let on_the_way = counter.granted_by(ask.of, ask.to).checked_sub(ask.granted)?;
        // Subtract the debts of former ids, even if inheriting them failed.
        let available = counter.available(view.id()).min(self.own_rights(view, counter));
        let spare = self.spare_rights(view, ask, available, now);
        Some(ask.amount.saturating_sub(on_the_way).min(spare))
    }

    /// Deducts granted rights from those that were here, so that they are not taken for spent by a caller.
    pub(super) fn note_granted(&mut self, entry: &S::Delta, amount: u64) {
        if let Some(wanted) = self.find(entry) {
            // No caller has spent these.
            wanted.here = wanted.here.saturating_sub(amount);
        }
    }

    /// Returns how many of the `available` rights may be granted: those that are not kept for a caller here.
    fn spare_rights(&mut self, view: &View<'_>, ask: &AskRights<S>, available: u64, now: Now) -> u64 {
        let me = view.id();
        let Some(wanted) = self.find(&ask.entry) else { return available };
        // If two replicas wait for each other's rights, the one with the lower id gives way, or neither would ever have
        // enough. So while callers wait here, an asker (`ask.to`) with a lower id gets nothing.
        if !wanted.callers.is_empty() && ask.to < me {
            return 0;
        }
        available.saturating_sub(wanted.update_kept_rights(available, now.steady))
    }
}
