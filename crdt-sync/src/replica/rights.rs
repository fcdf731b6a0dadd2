//! Rights to spend from bounded counters, which replicas hand to each other.
//!
//! ```text
//!   gather_rights ──► AskRights ──► a replica that has some, by way of others if need be ──► it grants them
//!                                                                                                  │
//!   Outcome::Rights ◄── enough are here ◄── the grant arrives, an edit like any other ◄────────────┘
//! ```
//! The question says how many rights its asker has had of the other one until then. So it may be lost, repeated or late: who
//! has granted some since then grants only the rest.

use core::time::Duration;
use std::cmp::Reverse;
use std::collections::VecDeque;

use crdt_core::small::Nested as _;
use crdt_core::{BoundedCounter, Delta, DotStore, ReplicaId};

use super::Replica;
use super::edit::fits;
use super::receive::News;
use crate::few::Few;
use crate::peer::Peer;
use crate::{AskRights, Call, Event, FrameError, Message, Now, Outcome, PeerId, Steady};

/// How often a question may be passed on.
const HOPS_MAX: u8 = 3;
/// Whoever was told that rights are here has so long to spend them before others can get them.
const KEPT_FOR: Duration = Duration::from_millis(500);
/// The wait for an answer doubles so often.
const DOUBLED_MAX: usize = 4;
/// Replicas that are known not to answer. Those of more are found anew.
const SILENT_MAX: usize = 4_096;

/// Counters that somebody here wants to spend from.
pub(super) struct Gathering<S: DotStore> {
    counters: Vec<Wanted<S>>,
    /// Replicas that did not grant what they were last asked for, each since when. They are asked after all others.
    silent: Few<ReplicaId, Steady>,
    pub(super) due: Option<Steady>,
    /// Whether this replica answers for its former ids.
    inherits: bool,
}

struct Wanted<S: DotStore> {
    /// Where the counter lies, under some dot: they change with each edit.
    entry: Delta<S>,
    /// The same without the dot.
    place: Option<S::Entry>,
    callers: Vec<Caller>,
    /// Rights of which a caller was told and that are not spent yet, each until when they stay here.
    kept: VecDeque<(Steady, u64)>,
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

impl<S: DotStore> Default for Gathering<S> {
    fn default() -> Self {
        Self { counters: Vec::new(), silent: Few::new(), due: None, inherits: false }
    }
}

impl<S: DotStore> Gathering<S> {
    fn find(&mut self, entry: &Delta<S>) -> Option<&mut Wanted<S>> {
        let place = place_of(entry);
        self.counters.iter_mut().find(|wanted| wanted.place == place)
    }

    /// Nobody waits for this call any more.
    pub(super) fn cancel(&mut self, call: Call) {
        self.counters.iter_mut().for_each(|wanted| wanted.callers.retain(|caller| caller.call != call));
    }

    /// The store has failed: the answers to all calls.
    pub(super) fn close(&mut self) -> Vec<Event> {
        let calls = core::mem::take(&mut self.counters).into_iter().through(|wanted| wanted.callers);
        calls.map(|Caller { call, .. }| Event::Answered { call, outcome: Outcome::Closed }).into_vec()
    }
}

fn place_of<S: DotStore>(entry: &Delta<S>) -> Option<S::Entry> {
    entry.entries().next().map(|(_, entry)| entry)
}

impl<S: DotStore> Wanted<S> {
    fn new(entry: Delta<S>) -> Self {
        Self {
            place: place_of(&entry),
            entry,
            callers: Vec::new(),
            kept: VecDeque::new(),
            here: 0,
            asked: Few::new(),
            last: None,
            questions: 0,
            again: None,
        }
    }

    /// How many of the rights that are here belong to callers who were told of them. What was spent since the last look was
    /// spent by those who had waited longest.
    fn kept_of(&mut self, here: u64, now: Steady) -> u64 {
        let mut spent = core::mem::replace(&mut self.here, here).saturating_sub(here);
        self.kept.retain_mut(|(until, amount)| {
            let used = spent.min(*amount);
            (spent, *amount) = (spent - used, *amount - used);
            *amount > 0 && *until > now
        });
        self.kept.iter().fold(0, |sum, (_, amount)| sum.saturating_add(*amount))
    }

    fn is_kept(&self, now: Steady) -> bool {
        self.kept.back().is_some_and(|(until, _)| *until > now)
    }
}

impl<S: DotStore> Replica<S> {
    /// Asks other replicas for rights to spend from a [`BoundedCounter`], until this replica has `amount` of them.
    /// [`Event::Answered`] tells how many are here: by `by` at the latest, and at once if there are enough, or if fewer exist
    /// anywhere, as far as this replica knows.
    ///
    /// The rights that came stay here, also if they are too few. For half a second nobody else gets rights that a
    /// caller was told of, neither another caller nor another replica, so that they can be spent. A grant only moves
    /// existing rights between replicas, so the counter never falls below zero.
    ///
    /// Costs nothing if the rights are here, and one round trip to a replica that has them if one is linked. Other
    /// replicas pass the question on, also those that do not know the type of the data. A replica that does not answer
    /// is asked last from then on.
    pub fn gather_rights(
        &mut self,
        amount: u64,
        by: Steady,
        now: Now,
        counter: impl FnOnce(&S) -> Option<&BoundedCounter>,
    ) -> Call {
        let call = self.calls.next_call();
        let found = counter(&self.state).and_then(|counter| self.state.rights_entry(counter));
        let waiting: usize = self.gathering.counters.iter().map(|wanted| wanted.callers.len()).sum();
        let refusal = match &found {
            _ if self.disk.failed => Some(Outcome::Closed),
            _ if waiting >= self.config.limits.calls_max => Some(Outcome::Busy),
            // Nobody has ever had any.
            None => Some(Outcome::Rights { here: 0, elsewhere: 0 }),
            Some(_) => None,
        };
        if let Some(outcome) = refusal {
            self.events.push_back(Event::Answered { call, outcome });
        } else if let Some(entry) = found {
            let caller = Caller { call, amount, by };
            match self.gathering.find(&entry) {
                Some(wanted) => wanted.callers.push(caller),
                None => {
                    let callers = vec![caller];
                    self.gathering.counters.push(Wanted { callers, ..Wanted::new(entry) });
                }
            }
            self.look_at_rights(now);
        }
        call
    }

    /// Lets this replica hand out the rights of all ids of its [lineage](ReplicaId::shares_lineage). It
    /// [inherits](crdt_core::Edit::inherit) those of one counter when another replica asks for them. Only one replica of a lineage may
    /// run at a time.
    ///
    /// [`gather_rights`](Self::gather_rights) then counts these rights as being here. Inherit them in the edit that spends them.
    pub fn answer_for_former_ids(&mut self) {
        self.gathering.inherits = true;
    }

    /// Whether the rights of an id belong to this replica.
    fn owns_rights_of(&self, id: ReplicaId) -> bool {
        id == self.id() || self.gathering.inherits && id.shares_lineage(self.id())
    }

    /// How many rights this replica may use. An heir also counts the rights and debts of its former ids.
    fn own_rights(&self, counter: &BoundedCounter) -> u64 {
        if self.gathering.inherits {
            counter.available_to_all(&|id| self.owns_rights_of(id))
        } else {
            counter.available(self.id())
        }
    }

    /// Answers callers whose rights are here or whose time is over, and asks for what others miss.
    pub(super) fn look_at_rights(&mut self, now: Now) {
        if self.gathering.counters.is_empty() || self.disk.failed {
            return;
        }
        let mut counters = core::mem::take(&mut self.gathering.counters);
        counters.retain_mut(|wanted| {
            // Most calls are answered at once, and then there is nothing to look for.
            if !wanted.callers.is_empty() {
                self.look_at_counter(wanted, now);
            }
            !wanted.callers.is_empty() || wanted.is_kept(now.steady)
        });
        let due = counters.iter().filter(|wanted| !wanted.callers.is_empty()).through(|wanted| {
            let freed = wanted.kept.front().map(|(until, _)| *until);
            wanted.callers.iter().map(|caller| caller.by).chain(wanted.again).chain(freed)
        });
        (self.gathering.due, self.gathering.counters) = (due.min(), counters);
    }

    fn look_at_counter(&mut self, wanted: &mut Wanted<S>, now: Now) {
        let me = self.id();
        let counter = self.state.rights_counter(&wanted.entry);
        let (here, elsewhere) = counter.map_or((0, 0), |counter| self.count_rights(counter));
        let (all, came) = (here.saturating_add(elsewhere), here > wanted.here);
        let kept = wanted.kept_of(here, now.steady);
        let (mut left, mut missing, mut gave_up) = (here.saturating_sub(kept), 0_u64, false);
        wanted.callers.retain(|caller| {
            let outcome = Outcome::Rights { here: left, elsewhere: all - left };
            let is_here = caller.amount <= left;
            if is_here {
                left -= caller.amount;
                wanted.kept.push_back((now.steady + KEPT_FOR, caller.amount));
            } else if caller.amount <= all && caller.by > now.steady {
                missing = missing.saturating_add(caller.amount);
                return true;
            }
            gave_up |= !is_here;
            self.events.push_back(Event::Answered { call: caller.call, outcome });
            false
        });
        let is_due = wanted.again.is_none_or(|again| again <= now.steady);
        if came {
            // So there is a new question, and whoever they came from answers.
            (wanted.questions, wanted.again, wanted.last) = (0, None, None);
            let silent = &mut self.gathering.silent;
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
            if self.gathering.silent.len() >= SILENT_MAX {
                self.gathering.silent.clear();
            }
            self.gathering.silent.insert(last, now.steady);
        }
        let amount = missing.saturating_sub(left).min(elsewhere);
        if amount == 0 {
            wanted.again = None;
        } else if came || is_due {
            wanted.again = self.ask_for_rights(wanted, amount, now);
        }
    }

    /// How many rights are here, and how many others have. What retired replicas had is lost.
    fn count_rights(&self, counter: &BoundedCounter) -> (u64, u64) {
        let (here, retired) = (self.own_rights(counter), self.roster.retired());
        let all = u64::try_from(counter.value()).unwrap_or(u64::MAX);
        let mut elsewhere = all.saturating_sub(here);
        if !retired.is_empty() {
            let lost = counter.holders().filter(|(id, _)| !self.owns_rights_of(*id) && retired.contains_key(id));
            elsewhere = lost.fold(elsewhere, |left, (_, amount)| left.saturating_sub(amount));
        }
        (here, elsewhere)
    }

    /// Asks one of those that have rights: who did not answer comes last, and of the others who is linked comes first, and then
    /// who has most. Returns when the next one is due; none if nobody could be asked.
    fn ask_for_rights(&mut self, wanted: &mut Wanted<S>, amount: u64, now: Now) -> Option<Steady> {
        let to = self.id();
        // What comes to the id of a moment, or to one that is given up, is lost with it.
        let stays = self.former.is_none() && !self.frozen;
        let counter = self.state.rights_counter(&wanted.entry).filter(|_| stays)?;
        let mut linked = Few::new();
        self.peers.values().filter_map(Peer::member).for_each(|id| linked.insert(id, ()));
        let rank = |(id, amount): &(ReplicaId, u64)| {
            let silent = self.gathering.silent.get(id).copied();
            (silent, !linked.contains_key(id), !self.ways.contains_key(id), Reverse(*amount))
        };
        let holders =
            counter.holders().filter(|(id, _)| !self.owns_rights_of(*id) && !self.roster.retired().contains_key(id));
        let holders: Vec<(ReplicaId, u64)> = holders.into_vec();
        let (of, _) = holders.iter().copied().min_by_key(rank)?;
        let granted = counter.granted_by(of, to);
        let link = self.way_to(of, None)?;
        let ask = AskRights { of, to, hops: 0, granted, amount, entry: wanted.entry.clone() };
        self.send(link, Message::AskRights(Box::new(ask)));
        wanted.asked.insert(of, granted);
        wanted.last = Some(of);
        // Longer only where all were asked.
        let doubled = (wanted.questions / holders.len()).min(DOUBLED_MAX);
        wanted.questions += 1;
        Some(now.steady + self.config.timing.ask_again * (1 << doubled))
    }

    /// The link by which a replica can be reached: its own, its heir's, the one by which its edits come, or any.
    fn way_to(&mut self, replica: ReplicaId, but: Option<PeerId>) -> Option<PeerId> {
        let links = self.partners(|link, peer| Some(link) != but && Self::takes_part(peer) && peer.member().is_some());
        let is_there = |link: &&PeerId| self.peers.get(link).is_some_and(|peer| peer.is(replica));
        let is_way = |link: &&PeerId| self.ways.get(&replica) == Some(*link);
        let is_heir =
            |link: &&PeerId| self.peers.get(link).and_then(Peer::member).is_some_and(|id| id.shares_lineage(replica));
        let tests: [&dyn Fn(&&PeerId) -> bool; 3] = [&is_there, &is_heir, &is_way];
        let found = tests.iter().find_map(|fits| links.iter().find(fits)).copied();
        // Another one each time, as most of them may lead nowhere.
        found.or_else(|| links.get(self.draw.below(links.len())).copied())
    }

    /// A replica wants rights: of this one, or of somebody who may be reached from here.
    pub(super) fn take_ask_for_rights(&mut self, from: PeerId, ask: AskRights<S>, now: Now) -> Result<(), FrameError> {
        self.check_jump(ask.entry.own())?;
        let Some(peer) = self.peers.get_mut(&from) else { return Ok(()) };
        // Each asks for itself. Who passes a question on has seen to that.
        let is_its_own = ask.hops > 0 || peer.is(ask.to);
        let is_lost = self.roster.retired().contains_key(&ask.to);
        if !is_its_own || is_lost || !peer.rights.admits(now.steady) || self.state.rights_counter(&ask.entry).is_none()
        {
            return Ok(());
        }
        if self.owns_rights_of(ask.of) {
            // The present id grants, so only the move tells a new question to a former id from a repeated one.
            let has_inherited = self.gathering.inherits && self.move_rights(&ask, None, now);
            if has_inherited || ask.of == self.id() {
                self.grant_rights(&ask, now);
            }
        } else if ask.hops < HOPS_MAX
            && let Some(link) = self.way_to(ask.of, Some(from))
            && self.has_room(link)
        {
            self.send(link, Message::AskRights(Box::new(AskRights { hops: ask.hops + 1, ..ask })));
        }
        Ok(())
    }

    fn grant_rights(&mut self, ask: &AskRights<S>, now: Now) {
        let Some(counter) = self.state.rights_counter(&ask.entry) else { return };
        // Who had more of this replica than it knows of shows that its store is an older one. Others may have spent the rest.
        let Some(on_the_way) = counter.granted_by(ask.of, ask.to).checked_sub(ask.granted) else { return };
        // Subtract the debts of former ids, even if inheriting them failed.
        let available = counter.available(self.id()).min(self.own_rights(counter));
        let spare = self.spare_rights(ask, available, now);
        let amount = ask.amount.saturating_sub(on_the_way).min(spare);
        if amount > 0 {
            self.move_rights(ask, Some(amount), now);
        }
    }

    /// Grants so many rights to the asker. Without an amount, it inherits. Returns whether any rights moved.
    fn move_rights(&mut self, ask: &AskRights<S>, granted: Option<u64>, now: Now) -> bool {
        if self.check_editable().and_then(|()| self.check_window()).is_err() {
            return false;
        }
        // Each new receiver makes the row longer for ever. Half of the room stays for what this replica has to write itself.
        let bytes_max = self.entry_bytes_max().min(self.config.limits.record_bytes_max) / 2;
        let allow = |delta: &Delta<S>| {
            if fits(delta, bytes_max) { Ok(()) } else { Err(crdt_core::EditError::TooLarge) }
        };
        let made = match granted {
            Some(amount) => self.state.grant_rights(&mut self.writer, &ask.entry, ask.to, amount, allow),
            None => self.state.inherit_rights(&mut self.writer, &ask.entry, &|id| ask.of.shares_lineage(id), allow),
        };
        let delta = match made {
            Ok(delta) if !delta.is_empty() => delta,
            _ => return false,
        };
        if let Some(wanted) = self.gathering.find(&ask.entry) {
            // No caller has spent these.
            wanted.here = wanted.here.saturating_sub(granted.unwrap_or(0));
        }
        let received = delta.own().clone();
        self.take_in(delta, now);
        self.commit(now);
        self.tell(News { received, changes: Vec::new() });
        true
    }

    /// How many rights nobody here needs more than the one who asks.
    fn spare_rights(&mut self, ask: &AskRights<S>, available: u64, now: Now) -> u64 {
        let me = self.id();
        let Some(wanted) = self.gathering.find(&ask.entry) else { return available };
        // Of two that wait for each other's rights one gives way, or neither would ever have enough.
        if !wanted.callers.is_empty() && ask.to < me {
            return 0;
        }
        available.saturating_sub(wanted.kept_of(available, now.steady))
    }
}
