//! Tracks the *members*, which are the other replicas that keep the scope's data: what each is known to have, and which
//! will write no more.
//!
//! An edit is *stable* once every member that *counts* has it on disk. A member begins to count after a repair with a
//! replica that does, and its [`Standing`] becomes active once it has all that is stable. A *retired* replica makes no
//! more edits, and leaves the roster.
//!
//! The memory for what members have is limited in runs of consecutive dots.

#[cfg(feature = "drive")]
mod group;
mod known;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::internal::small::xxh3_64;

use self::known::Base;
pub(crate) use self::known::Known;
use crate::primitives::few::Few;
use crate::primitives::{Limits, Own, Steady};

/// Whether a replica counts for [`Event::Stable`](crate::Event::Stable).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It is new and has not caught up yet. Stability does not wait for it.
    Joining,
    /// It counts: an edit is stable only once this replica has it.
    Active,
    /// It was silent for too long. Stability no longer waits for it. It has to complete a repair before it counts
    /// again.
    Dormant,
}

/// Runs in what one replica is said to have: a megabyte.
const KNOWN_RUNS_MAX: usize = 65_536;

/// Up to this many writers, it is cheapest to look at all of them each time.
const FEW_WRITERS: usize = 16;

/// A list of more writers than this is too long to be stored or sent every few seconds.
pub(crate) const MANY_WRITERS: usize = 1_024;

/// With more retired replicas than this, most of each list of writers is about them.
const MANY_RETIRED: usize = 64;

/// What is known of one other replica that keeps the data.
struct Member {
    standing: Standing,
    /// Stability waits for it. A joining or dormant member counts after a repair, and becomes active once it has what
    /// was stable by then.
    is_counted: bool,
    heard: Steady,
    /// Only others have told of it. It may be one more name of a store that has changed its id.
    is_hearsay: bool,
    known: Known,
    /// Runs that it was said to have since those of `known` were counted.
    runs_added: usize,
    #[cfg(feature = "drive")]
    counted: group::Counted,
}

/// A change of the table of retired replicas.
struct Retirement {
    number: u64,
    replica: ReplicaId,
    /// The hash of the table after it.
    hash: u64,
}

/// The replicas of a scope as far as heard.
#[derive(Default)]
pub(crate) struct Roster {
    /// Boxed, as one that is put in moves all that follow.
    members: Few<ReplicaId, Box<Member>>,
    /// What members share of what they have, the newest last.
    bases: Vec<Arc<Base>>,
    retired: BTreeMap<ReplicaId, u64>,
    /// All dots of those.
    retired_dots: Arc<DotSet>,
    /// A sum of hashes over that table.
    retired_hash: u64,
    /// Its changes in the order in which they came: who knows the table as it was, lacks what came since. A replica may
    /// be in it twice.
    changes: Vec<Retirement>,
    /// The number of the last one.
    newest: u64,
    /// The dots of those retired replicas of which not every active replica is known to have all dots.
    unsettled: DotSet,
    /// The retirements that may be complete by now.
    may_settle: Vec<ReplicaId>,
    stable: DotSet,
    /// What is durable here and not stable. None if that has to be found by a look at all writers.
    unstable: Option<DotSet>,
    /// Runs in what all members are known to have, or more: to count them costs as many.
    known_runs: usize,
    /// How many were added since they were counted.
    runs_added: usize,
    /// The latest moment that was heard of.
    now: Steady,
    /// Before this, [`is_due`](Self::is_due) says no.
    next: Steady,
    /// It has said no since it last said yes.
    is_late: bool,
    /// No member that counts was last heard before this.
    heard_min: Steady,
    #[cfg(feature = "drive")]
    group: group::GroupState,
}

/// Members, and runs that they are known to have, that may be looked at in a millisecond, so that this takes about a
/// thirtieth of the time at most.
const LOOKED_AT_PER_MS: usize = 500;

/// Each link acknowledges each edit. So among this many, an acknowledgement does not cause a look at all members.
const CROWD: usize = 32;

impl Roster {
    /// Rebuilds the roster from the store. Each stored member counts, and is taken to have been heard `now`.
    pub(crate) fn load(
        members: &[(ReplicaId, DotSet)],
        retired: &[(ReplicaId, u64)],
        stable: &DotSet,
        now: Steady,
    ) -> Self {
        // A member of a group is stored as soon as it counts, and without any dots until it is active.
        let is_joining = |known: &DotSet| cfg!(feature = "drive") && known.is_empty() && !stable.is_empty();
        let standing_of = |known: &DotSet| if is_joining(known) { Standing::Joining } else { Standing::Active };
        let member = |known: &DotSet| {
            Box::new(Member {
                standing: standing_of(known),
                is_counted: true,
                heard: now,
                is_hearsay: true,
                known: Known::of(known.clone()),
                runs_added: 0,
                #[cfg(feature = "drive")]
                counted: group::Counted::default(),
            })
        };

        let mut roster = Self {
            members: members.iter().map(|(replica, known)| (*replica, member(known))).collect(),
            stable: stable.clone(),
            #[cfg(feature = "drive")]
            group: group::GroupState::new(members.iter().any(|(_, known)| is_joining(known))),
            ..Self::default()
        };

        roster.count_runs();
        for (replica, last) in retired {
            roster.retire(*replica, *last, usize::MAX);
        }
        roster
    }

    /// Notes that these members of a stored roster were linked with this store.
    pub(crate) fn note_met(&mut self, peers: &[ReplicaId]) {
        for peer in peers {
            if let Some(member) = self.members.get_mut(peer) {
                member.is_hearsay = false;
            }
        }
    }

    pub(crate) fn is_hearsay(&self, replica: ReplicaId) -> bool {
        self.members.get(&replica).is_none_or(|member| member.is_hearsay)
    }

    /// Notes a sign of life from a replica, and that it `has` these dots on disk. An unknown one is added as joining,
    /// if there is room. Returns whether it was added.
    pub(crate) fn heard(&mut self, replica: ReplicaId, has: &DotSet, now: Steady, limits: &Limits) -> bool {
        self.now = self.now.max(now);
        if let Some(member) = self.members.get_mut(&replica) {
            member.heard = now;
            member.is_hearsay = false;
            self.learn(replica, has, limits);
            return false;
        }

        // Beyond the bound a replica is served and not counted. A retired one counts again only if it goes on writing.
        let has_left = self.retired.get(&replica).is_some_and(|last| has.last(replica) <= *last);
        if has_left || self.members.len() >= limits.roster_max {
            return false;
        }

        let joining = Member {
            standing: Standing::Joining,
            is_counted: false,
            heard: now,
            is_hearsay: false,
            known: Known::default(),
            runs_added: 0,
            #[cfg(feature = "drive")]
            counted: group::Counted::default(),
        };

        self.members.insert(replica, Box::new(joining));
        self.learn(replica, has, limits);
        true
    }

    /// Adds dots to what a member is known to have, as far as the limit on runs allows. Returns whether that was news.
    fn learn(&mut self, replica: ReplicaId, has: &DotSet, limits: &Limits) -> bool {
        if has.is_empty() {
            return false;
        }

        let runs = has.run_count();

        // `known_runs` is only an upper bound. At the limit it is counted anew, but only after enough additions to pay
        // for that pass.
        if self.known_runs + runs > limits.roster_runs_max && self.runs_added > limits.roster_runs_max / 16 {
            self.count_runs();
        }

        let room = limits.roster_runs_max.saturating_sub(self.known_runs);
        let Some(member) = self.members.get_mut(&replica) else { return false };
        let Some(runs) = member.known.add(has, &mut self.bases, room) else { return false };
        self.known_runs += runs;
        self.runs_added += runs;
        member.runs_added += runs;
        true
    }

    fn count_runs(&mut self) {
        self.bases.retain(|base| Arc::strong_count(base) > 1);
        let own = self.members.values().map(|member| member.known.rest().run_count());
        self.known_runs = own.chain(self.bases.iter().map(|base| base.runs)).sum();
        self.runs_added = 0;
    }

    /// Returns whether stability may be recomputed now, and if so starts the next pause. That work costs the unstable
    /// runs for each member. So where this is much, or there are many `links`, it is not done after each message.
    pub(crate) fn is_due(&mut self, links: usize) -> bool {
        self.is_late = self.now < self.next;
        if !self.is_late {
            // The pause has a millisecond for each `LOOKED_AT_PER_MS` members and runs to look at, and one for each
            // `CROWD` links. Without the cache of unstable dots, all known runs count.
            let for_each_member = |unstable: &DotSet| unstable.run_count().saturating_mul(self.members.len());
            let runs = self.unstable.as_ref().map_or(self.known_runs, for_each_member).min(self.known_runs);
            let for_crowd = if cfg!(crdt_small) { 0 } else { links.min(self.members.len()) / CROWD };
            let pause = (self.members.len() + runs) / LOOKED_AT_PER_MS + for_crowd;
            self.next = self.now + Duration::from_millis(pause as u64);
        }
        !self.is_late
    }

    /// Takes it for granted that it has these, as faults do.
    #[cfg(any(test, feature = "sim"))]
    pub(crate) fn believe(&mut self, replica: ReplicaId, has: &DotSet) {
        if let Some(member) = self.members.get_mut(&replica) {
            member.known.add(has, &mut self.bases, usize::MAX);
        }
    }

    /// Makes a dormant member count without a repair. This is a deliberate bug, which tests switch on to check that
    /// they notice it.
    #[cfg(any(test, feature = "sim"))]
    pub(crate) fn count_at_once(&mut self, replica: ReplicaId) {
        if let Some(member) = self.members.get_mut(&replica).filter(|member| member.standing == Standing::Dormant) {
            member.standing = Standing::Active;
            member.is_counted = true;
        }
    }

    /// Notes that a peer says that a counting replica `has` these dots, and adds that replica if it is unknown.
    ///
    /// That is a sign of life only if it is news: what is repeated about one that is gone must not keep it for ever.
    pub(crate) fn hearsay(&mut self, replica: ReplicaId, has: &DotSet, now: Steady, limits: &Limits) {
        if self.members.contains_key(&replica) {
            let news = self.learn(replica, has, limits);
            if let Some(member) = self.members.get_mut(&replica).filter(|member| news && member.is_counted) {
                member.heard = now;
            }
        } else if !self.retired.contains_key(&replica) && self.heard(replica, has, now, limits) {
            // Peers name only members that count there, so this one counts here, too.
            self.caught_up(replica, now);
            if let Some(member) = self.members.get_mut(&replica) {
                member.is_hearsay = true;
            }
        }
    }

    /// Makes a member count. It has completed a repair with a replica that counts, so it has what everybody had when
    /// that began. It may lack what became stable in between, so it is active only once [`admit`](Self::admit) finds
    /// that it has that, too.
    pub(crate) fn caught_up(&mut self, replica: ReplicaId, now: Steady) {
        let Some(member) = self.members.get_mut(&replica) else { return };
        member.heard = now;
        if !member.is_counted {
            member.is_counted = true;
            #[cfg(feature = "drive")]
            self.note_counted(replica);
        }
    }

    /// Makes the counting members active that have all that is stable. Returns whether there were any.
    pub(crate) fn admit(&mut self) -> bool {
        #[cfg(feature = "drive")]
        if !core::mem::take(&mut self.group.has_joiners) {
            return false;
        }

        let mut admitted = false;
        for member in self.members.values_mut() {
            if member.is_counted && member.standing != Standing::Active && member.known.has(&self.stable) {
                member.standing = Standing::Active;
                admitted = true;
            }
            #[cfg(feature = "drive")]
            {
                self.group.has_joiners |= member.is_counted && member.standing != Standing::Active;
            }
        }
        admitted
    }

    /// Makes the counting members dormant that were silent for longer than `after`, and returns them.
    pub(crate) fn fall_dormant(&mut self, now: Steady, after: Duration) -> Vec<ReplicaId> {
        self.now = self.now.max(now);
        let mut silent = Vec::new();

        // Among many members, a cached bound saves the pass over all of them.
        if self.members.len() >= CROWD && now - self.heard_min <= after {
            return silent;
        }

        for (replica, member) in self.members.iter_mut() {
            if member.is_counted && now - member.heard > after {
                member.standing = Standing::Dormant;
                member.is_counted = false;
                // What it had is no longer of use, and would be held for it for ever.
                member.known = Known::default();
                silent.push(*replica);
            }
        }

        let counted = self.members.values().filter(|member| member.is_counted);
        self.heard_min = counted.map(|member| member.heard).min().unwrap_or(now);
        if !silent.is_empty() {
            self.bump_version();
            self.count_runs();
        }
        silent
    }

    /// Returns the earliest time at which a member may fall dormant, or a postponed computation of stability is due.
    pub(crate) fn deadline(&self, after: Duration) -> Option<Steady> {
        // Among many members, use the cached bound `heard_min`. That may give too early a time, at which `fall_dormant`
        // finds nobody and raises the bound.
        if self.members.len() >= CROWD {
            let silent = self.heard_min + after + Duration::from_millis(1);
            return Some(if self.is_late { silent.min(self.next) } else { silent });
        }
        let counted = self.members.values().filter(|member| member.is_counted);

        // A member falls dormant only after more than `after`, hence the extra millisecond.
        let silent = counted.map(|member| member.heard + after + Duration::from_millis(1));
        silent.chain(self.is_late.then_some(self.next)).min()
    }

    /// Adds the dots to the stable ones that are durable here (`mine`) and at all counting members. Returns whether
    /// there were any.
    ///
    /// The result is only ever an under-estimate, and never shrinks: a replica is active only once it has all that this
    /// covers.
    pub(crate) fn advance(&mut self, mine: &DotSet, limits: &Limits) -> bool {
        let is_memory_tight = self.known_runs > limits.roster_runs_max / 2;

        // Shortcut for a large group: nothing can become stable while some member has none of the unstable dots.
        #[cfg(feature = "drive")]
        if !is_memory_tight && self.is_held_back(mine) {
            return false;
        }

        // When the known dots take too much memory, those that are not here are forgotten.
        let trimmed_bases = if is_memory_tight {
            self.bases.iter_mut().filter_map(|base| Base::cut(base, mine)).collect()
        } else {
            Vec::new()
        };
        for member in self.members.values_mut() {
            // A member's claims to dots that are not here are believed until it has too many runs. Counting those is
            // costly, so it is done only after that many were added.
            let should_count_runs = member.runs_added > KNOWN_RUNS_MAX;
            if should_count_runs {
                member.runs_added = 0;
            }
            if is_memory_tight || should_count_runs && member.known.rest().run_count() > KNOWN_RUNS_MAX {
                member.known.retain(mine, &trimmed_bases);
            }
        }

        if is_memory_tight {
            self.count_runs();
        }

        let mut unstable = self.unstable.take().unwrap_or_else(|| mine.difference(&self.stable));
        // Narrow the unstable dots to those that every counting member has. Members without a base go first: they have
        // few writers, and leave little to ask the others about.
        let counted = |has_base| {
            self.members.values().filter(move |member| member.is_counted && member.known.has_base() == has_base)
        };
        let mut newly_stable = Cow::Borrowed(&unstable);
        for member in counted(false).chain(counted(true)) {
            if newly_stable.is_empty() {
                break;
            }
            newly_stable = Cow::Owned(member.known.among(&newly_stable));
        }

        let newly_stable = newly_stable.into_owned();
        // Cache the dots that are still unstable, if there are many writers. Not if memory is tight: the whole roster
        // is then gone through anyway, and without the cache `is_due` allows for the full cost.
        if mine.replica_count() > FEW_WRITERS && !is_memory_tight {
            unstable.subtract(&newly_stable);
            self.unstable = Some(if unstable.is_empty() { DotSet::new() } else { unstable });
        }

        if newly_stable.is_empty() {
            return false;
        }

        // A retirement is complete once all dots of that replica are stable.
        if !self.unsettled.is_empty() {
            let writers = newly_stable.runs().map(|(writer, ..)| writer);
            self.may_settle.extend(writers.filter(|writer| self.unsettled.last(*writer) > 0));
        }
        self.stable.union_with(&newly_stable)
    }

    /// Forgets that these dots are stable, as they name other edits from now on.
    pub(crate) fn withdraw(&mut self, dots: &DotSet) {
        self.stable.subtract(dots);
        self.unstable = None;
    }

    /// Notes that these dots have become durable here. [`advance`](Self::advance) finds only those that were noted.
    pub(crate) fn note_durable(&mut self, dots: &DotSet) {
        if let Some(unstable) = &mut self.unstable {
            unstable.union_with(&dots.difference(&self.stable));
        }
    }

    /// Returns a copy of what is stable. It costs nothing if it is dropped before more becomes stable.
    pub(crate) fn share_stable(&mut self) -> DotSet {
        self.stable.share()
    }

    /// Returns the counting members with what they have, and the stable dots, for the store. A member that is not
    /// active yet gets no dots.
    ///
    /// That is written every few seconds. So among very many writers, or many retired ones, only the `own` dots are
    /// kept, and the first repairs tell the rest again.
    pub(crate) fn to_store(&self, received: &DotSet, own: &DotSet) -> (Vec<(ReplicaId, DotSet)>, DotSet) {
        let is_too_large = received.replica_count() > MANY_WRITERS || self.retired.len() > MANY_RETIRED;
        let part = |known: &Known| if is_too_large { known.among(own) } else { known.to_dot_set() };
        let stable = if is_too_large { self.stable.intersection(own) } else { self.stable.clone() };
        let row = |member: &Member| match member.standing {
            Standing::Active => Some(part(&member.known)),
            _ => (cfg!(feature = "drive") && member.is_counted).then(DotSet::new),
        };
        (self.members.iter().filter_map(|(replica, member)| Some((*replica, row(member)?))).collect(), stable)
    }

    pub(crate) fn stable(&self) -> &DotSet {
        &self.stable
    }

    /// Returns the replicas that count, with what they have.
    pub(crate) fn active(&self) -> impl Iterator<Item = (ReplicaId, &Known)> {
        let active = self.members.iter().filter(|(_, member)| member.standing == Standing::Active);
        active.map(|(replica, member)| (*replica, &member.known))
    }

    /// Returns the replicas that may have said what they have, also those that do not count yet.
    pub(crate) fn known(&self) -> impl Iterator<Item = (ReplicaId, &Known)> {
        self.members.iter().map(|(replica, member)| (*replica, &member.known))
    }

    pub(crate) fn standing(&self, replica: ReplicaId) -> Option<Standing> {
        self.members.get(&replica).map(|member| member.standing)
    }

    /// Moves a member from its temporary id to the former one that it has taken back. It has what it had, and counts as
    /// it did.
    pub(crate) fn rename(&mut self, temporary: ReplicaId, former: ReplicaId) {
        if let Some(member) = self.members.remove(&temporary) {
            self.members.insert(former, member);
            #[cfg(feature = "drive")]
            self.note_renamed(former);
        }
    }

    /// Removes an id that is no separate replica any more: a peer's previous id, or one that this replica has taken.
    pub(crate) fn forget(&mut self, replica: ReplicaId) {
        self.members.remove(&replica);
        self.bump_version();
        self.count_runs();
    }

    /// Raises the version after a member has ceased to count, so that a group reviews its links.
    fn bump_version(&mut self) {
        #[cfg(feature = "drive")]
        {
            self.group.version += 1;
        }
    }

    /// Records that a replica makes no dots above `last`, and removes it from the members. Returns false if that was
    /// known, or the table has `retired_max` rows.
    pub(crate) fn retire(&mut self, replica: ReplicaId, last: u64, retired_max: usize) -> bool {
        let known = self.retired.get(&replica).copied();
        let full = known.is_none() && self.retired.len() >= retired_max;
        if full || known.is_some_and(|known| known >= last) {
            return false;
        }

        // The hash of the table is a sum, so one row can be exchanged in it.
        let before = known.map_or(0, |known| row_hash(replica, known));
        self.retired_hash = self.retired_hash.wrapping_sub(before).wrapping_add(row_hash(replica, last));
        if last > 0 {
            Arc::make_mut(&mut self.retired_dots).insert_run(replica, 1, last);
            self.unsettled.insert_run(replica, 1, last);
        }

        self.retired.insert(replica, last);
        self.members.remove(&replica);
        self.bump_version();

        // The list of changes lets a peer be sent only the rows that it lacks.
        self.newest += 1;
        self.changes.push(Retirement { number: self.newest, replica, hash: self.retired_hash });
        if self.changes.len() > 2 * self.retired.len() {
            self.forget_changes();
        }

        self.may_settle.push(replica);
        true
    }

    /// Drops all but the last change of each retired replica.
    fn forget_changes(&mut self) {
        let mut last = BTreeMap::new();
        for change in &self.changes {
            last.insert(change.replica, change.number);
        }
        self.changes.retain(|change| last.get(&change.replica) == Some(&change.number));
    }

    /// Returns the number of the last change of the table.
    pub(crate) fn newest_change(&self) -> u64 {
        self.newest
    }

    /// Returns the change after which the table had this hash, if it ever had.
    pub(crate) fn change_with(&self, hash: u64) -> Option<u64> {
        self.changes.iter().rfind(|change| change.hash == hash).map(|change| change.number)
    }

    /// Returns the retired replicas that were added, or whose last counter rose, after the change with this number.
    pub(crate) fn retired_since(&self, change: u64) -> Vec<(ReplicaId, u64)> {
        let later = &self.changes[self.changes.partition_point(|earlier| earlier.number <= change)..];
        // Collecting a map would link a sort into each page.
        let mut rows = BTreeMap::new();
        rows.extend(later.iter().filter_map(|change| Some((change.replica, *self.retired.get(&change.replica)?))));
        rows.into_iter().collect()
    }

    /// Retirements that have become complete: all of the replica's dots are stable, and so no more of them are
    /// on their way.
    pub(crate) fn settle(&mut self) -> Vec<ReplicaId> {
        let mut settled = Vec::new();
        for replica in core::mem::take(&mut self.may_settle) {
            let dots = Own { replica, first: 1, last: self.unsettled.last(replica) };
            if dots.last > 0 && dots.is_within(&self.stable) {
                self.unsettled.subtract(&dots.to_dot_set());
                settled.push(replica);
            } else if self.retired.get(&replica) == Some(&0) {
                // It has never written.
                settled.push(replica);
            }
        }
        settled
    }

    pub(crate) fn retired(&self) -> &BTreeMap<ReplicaId, u64> {
        &self.retired
    }

    /// Returns how many are retired, and a hash of that table.
    pub(crate) fn retired_digest(&self) -> (u64, u64) {
        (self.retired.len() as u64, self.retired_hash)
    }

    /// All dots of those that are retired.
    pub(crate) fn retired_dots(&self) -> &Arc<DotSet> {
        &self.retired_dots
    }
}

fn row_hash(replica: ReplicaId, last: u64) -> u64 {
    // As a set of the one dot after the last would hash, though there may be no such dot.
    let mut bytes = [0; 32];
    bytes[..16].copy_from_slice(&replica.to_bytes());
    bytes[16..24].copy_from_slice(&(last + 1).to_le_bytes());
    bytes[24..].copy_from_slice(&(last + 1).to_le_bytes());
    xxh3_64(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ReplicaId = ReplicaId::from_u128(1);
    const B: ReplicaId = ReplicaId::from_u128(2);

    fn upto(replica: ReplicaId, last: u64) -> DotSet {
        let mut dots = DotSet::new();
        dots.insert_run(replica, 1, last);
        dots
    }

    fn second(seconds: u64) -> Steady {
        Steady(seconds * 1_000)
    }

    #[test]
    fn what_is_stable_is_what_every_active_replica_has_and_never_shrinks() {
        let mut roster = Roster::default();
        assert!(roster.heard(A, &upto(A, 5), second(0), &Limits::default()));
        assert!(roster.advance(&upto(A, 9), &Limits::default()));
        assert_eq!(*roster.stable(), upto(A, 9), "one that has not caught up holds nothing back");
        roster.caught_up(A, second(0));
        assert!(!roster.advance(&upto(A, 12), &Limits::default()));
        assert_eq!(*roster.stable(), upto(A, 9));
        roster.heard(A, &upto(A, 10), second(1), &Limits::default());
        assert!(roster.advance(&upto(A, 12), &Limits::default()));
        assert_eq!(*roster.stable(), upto(A, 10));
    }

    #[test]
    fn one_that_was_repaired_counts_once_it_has_all_that_became_stable_meanwhile() {
        let mut roster = Roster::default();
        roster.heard(A, &upto(B, 5), second(0), &Limits::default());
        // Its repair began before 6 and 7 were stable.
        roster.advance(&upto(B, 7), &Limits::default());
        roster.caught_up(A, second(1));
        assert!(!roster.admit());
        assert_eq!(roster.standing(A), Some(Standing::Joining));
        assert!(!roster.advance(&upto(B, 9), &Limits::default()), "and what it lacks holds back the rest");
        roster.heard(A, &upto(B, 8), second(2), &Limits::default());
        assert!(roster.advance(&upto(B, 9), &Limits::default()) && roster.admit());
        assert_eq!(roster.standing(A), Some(Standing::Active));
        assert_eq!(*roster.stable(), upto(B, 8));
    }

    #[test]
    fn what_others_repeat_of_one_that_is_gone_does_not_keep_it() {
        let mut roster = Roster::default();
        roster.hearsay(A, &upto(A, 3), second(0), &Limits::default());
        assert!(roster.admit());
        roster.hearsay(A, &upto(A, 3), second(9), &Limits::default());
        assert_eq!(roster.fall_dormant(second(11), Duration::from_secs(10)), [A]);
        roster.hearsay(A, &upto(A, 3), second(12), &Limits::default());
        assert_eq!(roster.standing(A), Some(Standing::Dormant));
    }

    #[test]
    fn a_silent_replica_holds_nothing_back_and_counts_again_after_a_repair() {
        let mut roster = Roster::default();
        roster.heard(A, &upto(A, 1), second(0), &Limits::default());
        roster.caught_up(A, second(0));
        assert!(roster.admit());
        assert!(roster.fall_dormant(second(10), Duration::from_secs(10)).is_empty());
        assert_eq!(roster.fall_dormant(second(11), Duration::from_secs(10)), [A]);
        assert!(roster.advance(&upto(A, 7), &Limits::default()));
        roster.heard(A, &upto(A, 7), second(12), &Limits::default());
        assert_eq!(roster.standing(A), Some(Standing::Dormant));
        roster.caught_up(A, second(12));
        assert!(roster.admit());
        assert_eq!(roster.standing(A), Some(Standing::Active));
    }

    #[test]
    fn a_retirement_waits_until_all_dots_of_the_replica_are_stable() {
        let mut roster = Roster::default();
        assert!(roster.retire(B, 3, 10) && !roster.retire(B, 3, 10));
        assert!(roster.settle().is_empty());
        roster.advance(&upto(B, 2), &Limits::default());
        assert!(roster.settle().is_empty());
        roster.advance(&upto(B, 3), &Limits::default());
        assert_eq!(roster.settle(), [B]);
        assert!(roster.settle().is_empty());
    }

    /// A peer names ten thousand members, each with as many claims as one may have: 10 GB.
    #[test]
    fn what_all_members_are_said_to_have_is_bounded_together() {
        let limits = Limits { roster_runs_max: 1_000, ..Limits::default() };
        let mut roster = Roster::default();
        let claims: DotSet = (1..=300).filter_map(|counter| crdt_core::clocks::Dot::new(B, 2 * counter)).collect();
        for member in 10..200 {
            roster.hearsay(ReplicaId::from_u128(member), &claims, second(0), &limits);
        }

        let held: usize = roster.active().map(|(_, known)| known.run_count()).sum();
        assert!(roster.known_runs <= 1_000 && held <= 1_000, "{held}");
        // Of what is not here nothing is kept where room is scarce, and honest members are noted again.
        roster.advance(&upto(A, 5), &limits);
        roster.heard(A, &upto(A, 5), second(1), &limits);
        roster.caught_up(A, second(1));
        roster.admit();
        assert!(roster.active().any(|(replica, known)| replica == A && *known.whole() == upto(A, 5)));
    }
}
