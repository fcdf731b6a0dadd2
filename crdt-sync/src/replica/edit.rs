//! Edits: into the state, the open record and the next batch at once.

use core::convert::Infallible;

use crdt_core::codec::VALUE_BYTES_MAX;
use crdt_core::{Change, Delta, Dot, DotStore, ReplicaId, Timestamp};

use super::{OpenRecord, Replica};
use crate::{Durability, EditError, Event, Now, Own, Ticket};

/// Counters that one lease allows to be used.
const LEASE: u64 = 10_000;

/// What the closure of an edit returned, what the edit changed, and its ticket.
type Changed<R> = (R, Vec<Change>, Ticket);

impl<S: DotStore> Replica<S> {
    /// Edits the data. Returns the result of the closure, and the ticket of the batch that will contain the edit. Show
    /// the edit to nobody else before [`Event::Durable`] names this ticket or a later one.
    ///
    /// Edits that are made within a few milliseconds are sent as one record.
    ///
    /// # Errors
    /// See [`EditError`]. The data has not changed. It does not change either if the closure panics.
    pub fn edit<R>(&mut self, now: Now, f: impl FnOnce(&mut S::Cursor<'_>) -> R) -> Result<(R, Ticket), EditError> {
        #[cfg(feature = "feed")]
        if self.feed.is_some() {
            return self.edit_changes(now, f).map(|(answer, _, ticket)| (answer, ticket));
        }
        self.check_editable()?;
        self.check_window()?;
        let bytes_max = self.entry_bytes_max();
        let fits = |delta: &Delta<S>| {
            if fits(delta, bytes_max) { Ok(()) } else { Err(Refusal::Limit(EditError::TooLarge)) }
        };
        match self.state.try_edit_if(&mut self.writer, |cursor| Ok::<_, Refusal<Infallible>>(f(cursor)), fits) {
            Ok((delta, answer)) => Ok((answer, self.take_in(delta, now))),
            Err(Refusal::Limit(error)) => Err(error),
            Err(Refusal::Closure(never)) => match never {},
        }
    }

    /// Edits the data with a closure that can fail. If it returns an error, the data does not change.
    ///
    /// # Errors
    /// The outer error is that of [`edit`](Self::edit), the inner one that of the closure.
    pub fn try_edit<R, E>(
        &mut self,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<(R, Ticket), E>, EditError> {
        #[cfg(feature = "feed")]
        if self.feed.is_some() {
            return Ok(self.try_edit_changes(now, f)?.map(|(answer, _, ticket)| (answer, ticket)));
        }
        self.check_editable()?;
        self.check_window()?;
        let bytes_max = self.entry_bytes_max();
        let fits = |delta: &Delta<S>| {
            if fits(delta, bytes_max) { Ok(()) } else { Err(Refusal::Limit(EditError::TooLarge)) }
        };
        match self.state.try_edit_if(&mut self.writer, |cursor| f(cursor).map_err(Refusal::Closure), fits) {
            Ok((delta, answer)) => Ok(Ok((answer, self.take_in(delta, now)))),
            Err(Refusal::Closure(error)) => Ok(Err(error)),
            Err(Refusal::Limit(error)) => Err(error),
        }
    }

    /// Edits the data like [`edit`](Self::edit), and also returns what a reader sees differently. Use it where you cannot know
    /// that, as with the undo of a [`History`](crdt_core::History). It tries the edit out, takes it back and merges it.
    ///
    /// # Errors
    /// As [`edit`](Self::edit).
    pub fn edit_changes<R>(
        &mut self,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> R,
    ) -> Result<(R, Vec<Change>, Ticket), EditError> {
        let Ok(edited) = self.try_edit_changes(now, |cursor| Ok::<_, Infallible>(f(cursor)))?;
        Ok(edited)
    }

    fn try_edit_changes<R, E>(
        &mut self,
        now: Now,
        f: impl FnOnce(&mut S::Cursor<'_>) -> Result<R, E>,
    ) -> Result<Result<Changed<R>, E>, EditError> {
        let (mut f, mut answer) = (Some(f), None);
        let edited = self.try_out_and_merge(now, &mut |cursor| {
            answer = f.take().map(|f| f(cursor));
            matches!(answer, Some(Ok(_)))
        })?;
        match (answer, edited) {
            (Some(Ok(answer)), Some(((), changes, ticket))) => Ok(Ok((answer, changes, ticket))),
            (Some(Err(error)), _) => Ok(Err(error)),
            _ => unreachable!("the closure has run, and its edit was merged unless it failed"),
        }
    }

    /// Nothing changes if the closure returns false. It is not generic, so that all edits share this code.
    fn try_out_and_merge(
        &mut self,
        now: Now,
        f: &mut dyn FnMut(&mut S::Cursor<'_>) -> bool,
    ) -> Result<Option<Changed<()>>, EditError> {
        self.check_editable()?;
        self.check_window()?;
        let edit = |cursor: &mut S::Cursor<'_>| if f(cursor) { Ok(()) } else { Err(Refusal::Closure(None)) };
        let take_back = |delta: &Delta<S>| Err(Refusal::Closure(Some(Box::new(delta.clone()))));
        let delta = match self.state.try_edit_if(&mut self.writer, edit, take_back) {
            Err(Refusal::Closure(Some(delta))) => *delta,
            Err(Refusal::Limit(error)) => return Err(error),
            _ => return Ok(None),
        };
        if !fits(&delta, self.entry_bytes_max()) {
            return Err(EditError::TooLarge);
        }
        let changes = self.merge_changes(&delta);
        if let Some(own) = own_of(&delta) {
            self.writer = crdt_core::Writer::resume(own.replica, own.last);
        }
        Ok(Some(((), changes, self.take_in(delta, now))))
    }

    /// The most that one entry may take, with its keys: it has to fit a frame, and a row that is read again.
    pub(super) fn entry_bytes_max(&self) -> usize {
        let frame = self.config.limits.frame_bytes_max;
        VALUE_BYTES_MAX.min(frame - (frame / 4).min(4_096))
    }

    /// Declares that a replica will make no more edits, because it was shut down for good or is lost. Summaries no longer
    /// list it once every active replica has all of its edits. No data is removed.
    ///
    /// If the replica does edit again, its edits still count. A replica can retire itself; afterwards it refuses edits.
    ///
    /// # Errors
    /// As [`edit`](Self::edit), and [`EditError::InUse`] for one of the [voters](crate::Config::voters): a retired id has no
    /// vote. Take it out of their list first.
    pub fn retire(&mut self, replica: ReplicaId, now: Now) -> Result<Ticket, EditError> {
        self.check_editable()?;
        if replica == self.order.group || self.electorate().is_some_and(|all| all.everybody().any(|id| id == replica)) {
            return Err(EditError::InUse);
        }
        let ticket = self.write_retirement(replica, now);
        self.frozen |= replica == self.writer.id();
        Ok(ticket)
    }

    /// Returns a timestamp for data that is ordered by time, such as a write to a last-writer-wins register. It is later
    /// than all timestamps that this replica has issued or accepted from others, even if the wall clock was set back.
    pub fn stamp(&mut self, now: Now) -> Timestamp {
        self.clock.tick(now.wall.0)
    }

    /// Returns the ticket of the batch with the latest edit. When this ticket is durable, all edits made so far are.
    ///
    /// # Errors
    /// As [`edit`](Self::edit).
    pub fn ticket(&self) -> Result<Ticket, EditError> {
        self.check_editable()?;
        Ok(self.ticket_so_far())
    }

    pub(super) fn ticket_so_far(&self) -> Ticket {
        if self.has_pending() { self.next_ticket() } else { self.disk.last }
    }

    /// Writes and sends the latest edits now. Without this call, they wait a few milliseconds for further edits.
    pub fn flush(&mut self, now: Now) {
        self.commit(now);
    }

    /// Gives the replica a fresh id after [`Event::IdentityLost`]. Generate the id for this call, with the random generator
    /// of the system. Edits that were made under the old id remain, as if another replica had made them.
    pub fn adopt_id(&mut self, fresh: ReplicaId, now: Now) {
        // What is open was written under the old id, and stays so.
        self.commit(now);
        self.roster.forget(fresh);
        self.doubt_lent();
        let stood_as = self.stand_anew();
        self.write_as_fresh(fresh);
        self.former = stood_as;
        self.disk.lease = (0, self.disk.last);
        self.disk.clean = false;
        self.frozen = false;
        self.pending.meta = true;
        self.commit(now);
        self.introduce_again();
    }

    pub(super) fn check_editable(&self) -> Result<(), EditError> {
        if self.disk.failed {
            return Err(EditError::Failed);
        }
        if self.frozen || !self.has_own_past() {
            return Err(EditError::Frozen);
        }
        if self.held_bytes > self.config.limits.held_bytes_max {
            return Err(EditError::Busy);
        }
        Ok(())
    }

    /// Takes an edit that the state has already into the open record and the next batch.
    pub(super) fn take_in(&mut self, delta: Delta<S>, now: Now) -> Ticket {
        let Some(own) = own_of(&delta) else {
            // An edit that changes nothing is as durable as all before it.
            return self.ticket_so_far();
        };
        if let Some(ticket) = self.take_in_alone(own) {
            return ticket;
        }
        self.note_entries(&delta.entry_dots(), delta.retired());
        #[cfg(any(test, feature = "sim"))]
        if faulty!(self.config, RemovalUndotted) && delta.entry_count() == 0 {
            self.take_back_dots(&delta);
            return self.next_ticket();
        }
        self.note_received(own);
        self.pending.batch.seen.union_with(delta.retired());
        let untold = faulty!(self.config, RemovalUntold) && delta.entry_count() == 0;
        let told = if untold { Delta::retiring(delta.own().clone(), crdt_core::DotSet::new()) } else { delta };
        self.extend_open_record(own, told, now);
        if self.extend_lease(own.last) {
            let ticket = self.next_ticket();
            self.commit(now);
            return ticket;
        }
        let ticket = self.next_ticket();
        self.flush_if_full(self.config.limits.flush_bytes, now);
        ticket
    }

    /// Flushes if the latest edits take about this many bytes. The size is an estimate, so half as many may be enough.
    ///
    /// Each edit does this with [`flush_bytes`](crate::Limits::flush_bytes). To keep groups of edits in one record, raise that
    /// limit, and call this with a lower one between the groups. The limit on dots is lowered in the same proportion, down to a sixteenth.
    #[inline]
    pub fn flush_if_full(&mut self, bytes: usize, now: Now) {
        let limits = &self.config.limits;
        let full = self.open.as_mut().is_some_and(|open| {
            let dots = open.own.last - open.own.first + 1;
            // What was overwritten since is not in it, and a name that many entries share is in it once.
            let heavy = open.len >= bytes && {
                open.len = open.delta.encode().len();
                2 * open.len >= bytes
            };
            let share = (limits.flush_bytes / bytes.max(1)).clamp(1, 16) as u64;
            heavy || dots >= limits.record_dots_max / share
        });
        if full {
            self.commit(now);
        }
    }

    /// As if the edit had taken no dots: the state has what it did, and nobody is told.
    #[cfg(any(test, feature = "sim"))]
    fn take_back_dots(&mut self, delta: &Delta<S>) {
        use crdt_core::{Causal, DotSet, Merge, Writer};
        let (live, id) = (self.state.live(), self.writer.id());
        let retired = self.state.seen().difference(&live).difference(delta.own());
        let mut state = Causal::<S>::new();
        state.merge(self.state.delta_since(&DotSet::new()).restrict(&live));
        state.merge(Delta::retiring(retired, DotSet::new()));
        self.state = state;
        self.writer = Writer::resume(id, self.writer.last() - delta.own().len());
    }

    /// In lease mode, has the next batch say that counters beyond this one are used; false where it was said before.
    pub(super) fn extend_lease(&mut self, last: u64) -> bool {
        let beyond = self.config.durability == Durability::Lease && last > self.disk.lease.0;
        if beyond {
            self.disk.lease = (last + LEASE, self.next_ticket());
            self.pending.meta = true;
        }
        beyond
    }

    fn extend_open_record(&mut self, own: Own, delta: Delta<S>, now: Now) {
        let len = HEAD_BYTES + delta.weigh().0 + HEAD_BYTES * delta.retired().run_count();
        // A dot that was skipped (somebody else's, under this id) ends the run that a record is. So does what would make
        // it too long to be pushed.
        let bytes_max = self.config.limits.record_bytes_max;
        if self.open.as_ref().is_some_and(|open| open.own.last + 1 != own.first || open.len + len > bytes_max) {
            self.close_record(now);
        }
        match &mut self.open {
            Some(open) => {
                open.own.last = own.last;
                crdt_core::Merge::merge(&mut open.delta, delta);
                open.len += len;
            }
            None => {
                self.open = Some(OpenRecord {
                    own,
                    delta,
                    len,
                    due: self.flush_due(now),
                    #[cfg(any(test, feature = "sim"))]
                    frontier: self.frontier.clone(),
                });
            }
        }
    }

    /// Somebody else writes under this id, or memory of it was lost.
    pub(super) fn identity_lost(&mut self, dot: Option<Dot>, now: Now) {
        // The other edits are merged next, and must never move as own ones.
        if dot.is_some() {
            self.keep_dots();
        }
        if self.frozen || now.steady < self.due.fresh_id {
            return;
        }
        self.frozen = true;
        // Forged dots must not burn ids without end.
        self.due.fresh_id = now.steady + core::time::Duration::from_secs(60);
        self.events.push_back(Event::IdentityLost { dot });
    }
}

/// Why an edit was undone.
enum Refusal<E> {
    Limit(EditError),
    Closure(E),
}

impl<E> From<crdt_core::EditError> for Refusal<E> {
    fn from(error: crdt_core::EditError) -> Self {
        Self::Limit(error.into())
    }
}

/// About what a delta takes beside its entries.
const HEAD_BYTES: usize = 8;

/// Whether each entry takes at most that many bytes. Mostly that is certain from afar.
pub(super) fn fits<S: DotStore>(delta: &Delta<S>, bytes_max: usize) -> bool {
    let (_, heaviest) = delta.weigh();
    heaviest.saturating_mul(2) <= bytes_max || fits_exactly(delta.clone(), bytes_max)
}

fn fits_exactly<S: DotStore>(mut delta: Delta<S>, bytes_max: usize) -> bool {
    if delta.encode().len() <= bytes_max {
        return true;
    }
    let count = delta.entry_count();
    if count <= 1 {
        // What a delta says beside its entries is sets of dots, which are bounded otherwise.
        return count == 0 || delta.restrict(delta.own()).encode().len() <= bytes_max;
    }
    let later = delta.split_off(count / 2);
    fits_exactly(delta, bytes_max) && fits_exactly(later, bytes_max)
}

/// The run of dots that a local edit made; none if it changed nothing.
fn own_of<S: DotStore>(delta: &Delta<S>) -> Option<Own> {
    debug_assert!(delta.own().run_count() <= 1, "one edit takes its dots in one run");
    let (replica, first, last) = delta.own().only_run()?;
    Some(Own { replica, first, last })
}
