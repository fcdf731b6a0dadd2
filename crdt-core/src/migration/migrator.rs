//! Runs a migration on one replica, and finds the edits of the old fields that its result has missed.
//!
//! The [parent module](super) has the rule, and the ids of the writers.
//!
//! A *reader* is a replica that may only read at its server.
//!
//! A migrator never changes a state. It returns another state to merge, whose seen dots without entries are removals.
//! A run has three steps, which bindings call one by one:
//!
//! 1. [`Migrator::need`] decides whether a result must be computed.
//! 2. [`Migrator::writer`] derives the id of that result from its bytes.
//! 3. [`Migrator::finish`] joins the result, its provenance, and the removal of the losers and their leftovers.
//!
//! For example, a migrator that is [reading](Migrator::reading) the old field copies the name "Plan" into the title.
//! An old client then changes the name to "Late". If nobody has edited the title, the next run replaces the result by
//! "Late". Otherwise the title stays, and [`Migrator::missed`] returns the new name.

use alloc::vec::Vec;

use super::edits::{LeftoverSearch, Leftovers, count_edits, hidden_in_removed_results, restore_marker, tag};
use super::fields::{add_dots_in_shape, count_fields, fields_of, in_field, leads_into, old_dots, without_fields_of};
use super::provenance::Provenance;
use super::results::{Candidate, Results};
use super::{HASH_BITS, LENGTH_MAX, Migration, Part, insert_dots_of, is_removed, payload_of, remover_of, replaced};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::data::change::Change;
use crate::data::shape::{ANY, Shape};
use crate::state::causal::Summary;
use crate::state::store::DotStore;
use crate::{Causal, Document, EditError, Merge as _, ReplicaId, Writer};

/// The number of times that a single old edit is enough to compute an unedited result again. Each further time takes
/// twice as many edits, because every result leaves a provenance behind, and an old client may go on typing.
const PROMPT_RENEWALS: usize = 32;

/// A [`Migration`], with what a replica knows about it: its old fields, the time, and whether the replica may write.
///
/// ```
/// use crdt_core::dot_store::DotStore;
/// use crdt_core::migrations::{Migration, Migrator};
/// use crdt_core::{Causal, EditError, LwwRegister, Merge, ReplicaId, Text, Timestamp, Writer};
///
/// crdt_core::fields! { pub struct Old { name: LwwRegister<String> } }
/// crdt_core::fields! { pub struct Note { name: LwwRegister<String>, title: Text } }
///
/// let migrator = Migrator::new(Migration::named("title as text")).reading(Old::plain_shape());
/// let (mut note, mut old_client) = (Causal::<Note>::new(), Writer::new(ReplicaId::from_u128(1)));
/// let _ = note.edit(&mut old_client, |note| note.name().write(Timestamp::new(1, 0), "Plan"));
/// note.merge(migrator.run(&note, |new| Ok::<_, EditError>(new.title().push(note.name().get().unwrap())))?);
///
/// let _ = note.edit(&mut Writer::new(ReplicaId::from_u128(2)), |note| note.title().push(" A"));
/// let _ = note.edit(&mut old_client, |note| note.name().write(Timestamp::new(2, 0), "Late"));
/// assert_eq!(migrator.missed(&note).unwrap().written.name().get().unwrap(), "Late");
/// note.merge(migrator.dismiss(&note));
/// assert!(migrator.missed(&note).is_none());
/// # Ok::<(), EditError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Migrator {
    migration: Migration,
    /// The old fields, if the caller has named them.
    old: Option<Shape>,
    /// The [note](super::replaced) of the old fields that the application has dropped.
    note: Option<Vec<u8>>,
    time_ms: u64,
    role: Role,
    /// The dots that were given to [`after`](Self::after).
    earlier: DotSet,
}

/// The purpose for which a replica runs a migration.
#[derive(Clone, Debug)]
enum Role {
    /// It may write, and so decides for all replicas.
    Writer,
    /// It may only read at its server, which has these dots. Its own result is for its own use.
    Reader(DotSet),
    /// It migrates a saved version, to restore that into a state that has seen these dots.
    Restorer(DotSet),
}

/// The dots of the old edits that a result has missed.
struct MissedDots {
    result: ReplicaId,
    /// The missed insertions are its live dots. The missed removals are its dots that are only seen.
    edits: Summary,
}

/// The edits of the old fields that the result of a migration has not seen.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Missed<S: DotStore> {
    /// A state with only what they wrote. It is for reading: do not merge it.
    pub written: Causal<S>,
    /// How many values, characters and items they removed or replaced.
    pub removed: u64,
}

/// What a state needs the new data for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Need {
    /// For nothing.
    Nothing,
    /// The migration has not run.
    FirstResult,
    /// Its results are gone or outdated.
    NewResult,
    /// Its result has no provenance. It gets one if the present data gives the same result.
    Comparison,
}

/// Spares [`Migrator::digest`] its walk through the old fields.
#[derive(Default, Debug)]
pub struct OldFieldsCache {
    /// The old fields. It is `None` before the first digest.
    shape: Option<Shape>,
    /// The digest of the dots that were live in the old fields.
    digest: u64,
    /// The number of dots that were live in the whole state.
    live_len: u64,
    /// Whether a change in the old fields was noted since the last digest.
    is_touched: bool,
}

impl OldFieldsCache {
    /// Takes the changes of each merge, or their places. Only they tell where an entry was removed.
    pub fn note(&mut self, changes: &[Change]) {
        let is_old = |change: &Change| self.shape.as_ref().is_some_and(|shape| leads_into(shape, &change.path));
        self.is_touched = self.is_touched || changes.iter().any(is_old);
    }
}

impl Migrator {
    /// Makes one for a replica that may write. All data outside the new fields counts as old.
    #[must_use]
    pub fn new(migration: Migration) -> Self {
        Self { migration, old: None, note: None, time_ms: u64::MAX, role: Role::Writer, earlier: DotSet::new() }
    }

    /// Names the old fields. Then edits elsewhere do not decide which result stays, and are not [missed](Self::missed).
    /// A result that nobody has edited is computed again when more edits of these fields are there.
    ///
    /// [`run`](Self::run) then also removes the edited items that a replaced result of `90405b14` leaves in a [`List`](crate::List), and what was restored in a replaced
    /// result. Get those from [`replaced`](Self::replaced) first.
    #[must_use]
    pub fn reading(self, old: Shape) -> Self {
        Self { old: Some(old), ..self }
    }

    /// Names the fields that the application still shows. No result can miss their edits, so they no longer count as old, unless
    /// all old fields are among them. The other old fields are recorded as replaced, so that a relay's read without a schema
    /// leaves them out. Call it after [`reading`](Self::reading).
    #[must_use]
    pub fn keeping(self, shown: &Shape) -> Self {
        let note = self.old.as_ref().and_then(|old| replaced::note(old, shown));
        Self { old: self.old.map(|old| without_fields_of(old, shown)), note, ..self }
    }

    /// Sets the time, in milliseconds since 1970. Of two results that are otherwise equally good, the earlier one stays.
    /// Set it for a [restore](Self::for_restore), too: the time tells apart two restores into equal states.
    #[must_use]
    pub fn at(self, time_ms: u64) -> Self {
        Self { time_ms, ..self }
    }

    /// Says that the replica may only read at its server, which has these dots. Then its own result gives way to any that the server
    /// has, and it removes none of those.
    #[must_use]
    pub fn read_only(self, at_server: DotSet) -> Self {
        Self { role: Role::Reader(at_server), ..self }
    }

    /// Says what the replica had seen before the latest merges, and what it has written since without having looked at them. If
    /// they have removed a result, the items that an undo among these edits has brought back there are removed, too.
    #[doc(hidden)]
    #[must_use]
    pub fn after(self, earlier: DotSet) -> Self {
        Self { earlier, ..self }
    }

    /// Makes it migrate a version, which a replica that has seen these dots will then [restore](Causal::restore_into). Merge
    /// [`drafts`](Self::drafts) into that replica first. The version is good for nothing else afterwards.
    #[must_use]
    pub fn for_restore(self, seen: DotSet) -> Self {
        Self { role: Role::Restorer(seen), ..self }
    }

    /// Returns a state without data. It makes a replica know the items of a version that was migrated [for a restore](Self::for_restore).
    #[must_use]
    pub fn drafts<S: DotStore>(version: &Causal<S>) -> Causal<S> {
        let mut drafts = Causal::<S>::new();
        for (writer, _) in version
            .seen
            .rows()
            .filter(|row| matches!(Migration::of_writer(row.0), Some((_, Part::Draft | Part::Restore))))
        {
            insert_dots_of(writer, &version.seen, &mut drafts.seen);
        }
        drafts
    }

    /// Returns what to merge into a state: what `fill` writes into an empty one if a result is needed, and the removal of all other
    /// results. Call it after opening, and again after a sync.
    ///
    /// `fill` writes only new fields, as its result is added to the old ones. It runs twice, and must write the same each time. So give
    /// it `Timestamp::default()` as the time.
    ///
    /// # Errors
    /// That of `fill`.
    pub fn run<S: DotStore, E: From<EditError>>(
        &self,
        state: &Causal<S>,
        fill: impl Fn(&mut S::Cursor<'_>) -> Result<(), E>,
    ) -> Result<Causal<S>, E> {
        if matches!(self.need(state), Need::Nothing | Need::Comparison) {
            return Ok(self.finish(state, None));
        }

        // The id of a result depends on its bytes, and these contain the id. So a first run has a fixed one.
        let fill_as = |writer| {
            let mut filled = Causal::<S>::with_seed(state.hash_seed());
            filled.try_edit(&mut Writer::new(writer), &fill).map(|_| filled)
        };
        let writer = self.writer(state, &fill_as(ReplicaId::from_bytes([1; 16]))?.encode());
        Ok(self.finish(state, Some((writer, fill_as(writer)?))))
    }

    /// Returns the edits of the old fields that the result has not seen, if there are any. It visits all later entries.
    /// Of a result that has no provenance, as one of release `0dd9c20b`, it returns all old data.
    ///
    /// If an earlier migration has filled the old fields, the edits that are hidden in its replaced results are missed, too.
    #[must_use]
    pub fn missed<S: DotStore>(&self, state: &Causal<S>) -> Option<Missed<S>> {
        let Summary { seen, live } = self.missed_dots(state)?.edits;
        let mut written = Causal::<S>::with_seed(state.hash_seed());
        written.merge(state.restrict(&live));

        // An edit in an item shows only with that item, which the result may have seen.
        let shape = self.old.as_ref().unwrap_or(&ANY);
        written.edit_root(&mut Writer::new(ReplicaId::from_u128(0)), &mut |root| {
            _ = root.bring_into_view(shape, &live);
        });
        Some(Missed { written, removed: seen.len() - live.len() })
    }

    /// Returns what to merge into a state once the [missed](Self::missed) edits are dealt with. From then on no replica
    /// reports them. This does not change which result stays.
    #[must_use]
    pub fn dismiss<S: DotStore>(&self, state: &Causal<S>) -> Causal<S> {
        let Some(MissedDots { result, edits: history }) = self.missed_dots(state) else { return Causal::new() };
        Provenance { result, time_ms: 0, fields: Vec::new(), sizes: Vec::new(), history }.to_state(
            self.migration,
            Part::Dismissal,
            None,
        )
    }

    /// Returns the state as it looks with each result that [`run`](Self::run) would remove, and no other one. That shows what users
    /// have deleted and moved there, too. If it would remove late edits of a result that is gone already, it is the state without any
    /// result.
    #[must_use]
    pub fn replaced<S: DotStore>(&self, state: &Causal<S>) -> Vec<Causal<S>> {
        let results = self.results(state);
        let state_with_only = |loser| {
            let mut copy = state.clone();
            let mut others = Causal::<S>::new();
            for other in results.live().into_iter().filter(|other| Some(*other) != loser) {
                insert_dots_of(other, &state.seen, &mut others.seen);
            }
            copy.merge(others);
            copy
        };

        let mut losers: Vec<_> =
            self.losers(&results, self.needs_result(state, &results)).into_iter().map(Some).collect();
        if losers.is_empty() && !self.leftovers(state, &DotSet::new(), &[], true).dots.is_empty() {
            losers.push(None);
        }
        losers.into_iter().map(state_with_only).collect()
    }

    /// Decides whether a result must be computed. This is the first step of [`run`](Self::run).
    #[doc(hidden)]
    #[must_use]
    pub fn need<S: DotStore>(&self, state: &Causal<S>) -> Need {
        let results = self.results(state);
        match (self.needs_result(state, &results), self.migration.has_run(&state.seen)) {
            (true, false) => Need::FirstResult,
            (true, true) => Need::NewResult,
            _ if results.winner().is_some_and(|winner| !winner.is_recorded) => Need::Comparison,
            _ => Need::Nothing,
        }
    }

    /// Chooses the id under which a result is written. This is the second step of [`run`](Self::run). `draft` is that
    /// result as it encodes when it is written under an id of ones.
    #[doc(hidden)]
    #[must_use]
    pub fn writer<S: DotStore>(&self, state: &Causal<S>, draft: &[u8]) -> ReplicaId {
        let mut payload = payload_of(self.migration.writer(draft));
        let hash_of = |payload: u64| payload & ((1 << HASH_BITS) - 1);
        let results = self.results(state);
        if let Some(winner) = results.winner()
            && !results.needs_result()
            && hash_of(payload_of(winner.writer)) == hash_of(payload)
        {
            // The old edits have not changed the result. It stays, as other replicas may have edited it.
            payload = payload_of(winner.writer);
        } else if self.need(state) == Need::NewResult {
            // An equal result may have been removed, and its dots cannot come back. So the new id states a greater
            // length than all earlier ones. Then release `0dd9c20b`, which keeps the longest result, keeps it, too.
            let earlier = self.migration.writers(Part::Result, &state.seen);
            let length = earlier.iter().map(|writer| (payload_of(*writer) >> HASH_BITS) + 1).fold(0, u64::max);

            // Once the length can grow no further, only the hash can make the id a new one.
            let hash = if length > LENGTH_MAX { payload ^ earlier.len() as u64 } else { payload };
            payload = length.min(LENGTH_MAX) << HASH_BITS | hash_of(hash);
        }

        let writer = self.migration.id(Part::Result, payload);
        let Role::Restorer(present) = &self.role else { return writer };

        // A version that gives the present result shares its items. Any other gets a draft, which is no rival of that
        // result. A draft goes with the result that it was restored over, so each result has its own.
        let live = self.migration.live_results(present);
        let draft = self.migration.id(Part::Draft, payload ^ live.first().map_or(0, |result| tag(*result)));
        if live.contains(&writer) { writer } else { draft }
    }

    /// Returns what to merge into the state. This is the last step of [`run`](Self::run). `result` has the chosen
    /// writer and what it has written, if anything was needed.
    #[doc(hidden)]
    #[must_use]
    pub fn finish<S: DotStore>(&self, state: &Causal<S>, result: Option<(ReplicaId, Causal<S>)>) -> Causal<S> {
        let results = self.results(state);
        let seen = &state.seen;
        let mut update = Causal::<S>::with_seed(state.hash_seed());
        let is_needed = self.needs_result(state, &results);
        let is_restore = matches!(self.role, Role::Restorer(_));
        let mut losers = self.losers(&results, is_needed);
        let mut remaining = results.winner().map(|winner| winner.writer);

        // Add the new result and its provenance. A version that is being restored gets no provenances.
        match result {
            Some((writer, result)) if is_needed => {
                remaining = (!result.seen.is_empty()).then_some(writer);
                losers.retain(|loser| *loser != writer);

                // An empty result can outdate another one only if something was removed.
                let needs_record = !result.seen.is_empty() || seen.len() > state.live_len() as u64;
                if needs_record && !is_restore {
                    update.merge(self.provenance(state, &results, writer, &result));
                }
                update.merge(result);
            }
            // The present data gives a result that is live already, so that one counts as having seen this data.
            Some((writer, result)) if !is_restore && results.live().contains(&writer) => {
                update.merge(self.provenance(state, &results, writer, &result));
            }
            // The last live result goes only with its replacement.
            None if is_needed => losers.clear(),
            _ => {}
        }

        // A reader that has the server's result also removes the provenances that only it has. They would make it
        // replace the server's result after a restart, before it knows that it only reads.
        if let Role::Reader(at_server) = &self.role
            && results.live().iter().any(|writer| at_server.last(*writer) > 0)
        {
            for (writer, provenance) in Provenance::all(&state.held, seen) {
                let is_shared = at_server.last(writer) > 0 || at_server.last(provenance.result) > 0;
                losers.extend((results.get(provenance.result).is_some() && !is_shared).then_some(writer));
            }
        }

        // Remove the leftovers and the losers. Each removal takes a dot. In a version that is the dot of a draft,
        // which `drafts` passes on to the restoring replica. Unlike a remover, it says nothing of the results there.
        let draft = Dot::known(self.migration.id(Part::Draft, 0), 1);
        let Leftovers { dots, settled } = self.leftovers(state, &DotSet::new(), &losers, remaining.is_some());
        if !dots.is_empty() {
            update.seen.union_with(&dots);
            let sweep = if is_restore { draft } else { Dot::known(self.migration.id(Part::Sweep, dots.digest()), 1) };
            update.seen.insert(sweep);
        }
        if !is_restore {
            update.seen.union_with(&settled);
        }
        for loser in losers {
            insert_dots_of(loser, seen, &mut update.seen);
            update.seen.insert(if is_restore { draft } else { remover_of(loser, seen) });
        }

        if let Role::Restorer(present) = &self.role {
            // The marker lets a later run remove the restored copies, if the present result is replaced.
            let live = self.migration.live_results(present).first().copied();
            let marker = |source| restore_marker(self.migration, live, source, present, self.time_ms);
            update.seen.extend(remaining.map(marker));

            // With the dots of the present results, the version is not older than the migration, even if its own
            // result is empty.
            for writer in self.migration.writers(Part::Result, present) {
                if seen.last(writer) == 0 {
                    insert_dots_of(writer, present, &mut update.seen);
                }
            }
        }
        update
    }

    /// Counts the results that were removed.
    #[doc(hidden)]
    #[must_use]
    pub fn removed_results(&self, seen: &DotSet) -> usize {
        let writers = self.migration.writers(Part::Result, seen);
        writers.into_iter().filter(|writer| is_removed(*writer, seen)).count()
    }

    /// Returns a number that changes whenever another answer of the migrator may, so that a caller can skip a run. It
    /// visits the entries outside `known`, which is what the state had seen at the last call, and the old fields only
    /// if they may have changed since.
    #[doc(hidden)]
    #[must_use]
    pub fn digest(&self, state: &Causal<Document>, known: &DotSet, cache: &mut OldFieldsCache) -> u64 {
        // The dots tell that an entry was removed, but only a noted change tells that it was in an old field.
        let fresh = state.live_within(&state.seen.difference(known));
        let has_removals = cache.live_len + fresh.len() != state.live_len() as u64;
        let has_insertions = !old_dots(state, &fresh, self.migration, self.old.as_ref()).is_empty();
        if cache.shape.is_none() || has_insertions || has_removals && cache.is_touched {
            let mut dots = DotSet::new();
            if let Some(shape) = &self.old {
                add_dots_in_shape(state, shape, &mut dots);
            }
            cache.digest = dots.digest();
        }
        cache.shape.clone_from(&self.old);
        cache.live_len = state.live_len() as u64;
        cache.is_touched = false;

        let migrations = Migration::dots_among(&state.seen).digest();
        let leftovers = self.leftovers(state, known, &[], true).dots.digest();
        cache.digest
            ^ leftovers.rotate_left(16)
            ^ migrations.rotate_left(32)
            ^ u64::from(matches!(self.role, Role::Writer))
    }

    /// Returns the history that a result would have if it were computed now: all seen dots, and the live old ones.
    fn present_history<S: DotStore>(&self, state: &Causal<S>) -> Summary {
        Summary { seen: state.seen.clone(), live: old_dots(state, &state.live(), self.migration, self.old.as_ref()) }
    }

    /// Finds the edits of the old fields that the winner has not seen, and that nobody has dismissed. Returns `None`
    /// if there are none.
    fn missed_dots<S: DotStore>(&self, state: &Causal<S>) -> Option<MissedDots> {
        let results = self.results(state);
        let winner = results.winner();
        let all_live = state.live();
        let old_dots_outside =
            |dots: &DotSet| old_dots(state, &all_live.difference(dots), self.migration, self.old.as_ref());
        let mut insertions = DotSet::new();
        let mut all_missed = DotSet::new();

        // An earlier migration may have filled the old fields, and users' edits may be hidden in a replaced result of
        // it. The winner has seen their dots, but could not read their data, so it has missed them. An empty result is
        // no winner, so the state's dots stand in for its history.
        let history = winner.map_or(&state.seen, |winner| &winner.history.seen);
        if history.rows().any(|(writer, _)| Migration::is_result(writer) && is_removed(writer, history)) {
            insertions = hidden_in_removed_results(state, &old_dots_outside(&results.dismissed), history);
        }

        // Compare the winner with the present data. The entries that were live in its history are known to lie in old
        // fields, so only those that it has not seen need a look at their fields.
        if let Some(Candidate { handled, .. }) = winner {
            let mut present = Summary { seen: state.seen.clone(), live: all_live.intersection(&handled.live) };
            present.live.union_with(&old_dots_outside(&handled.seen));
            insertions.union_with(&results.missed_insertions(handled, &present));
            all_missed = results.missed_removals(handled, &present);
        }

        all_missed.union_with(&insertions);

        // A dismissal has to name a result, so a placeholder stands in if there is no winner.
        let result = winner.map_or(self.migration.id(Part::Result, 0), |winner| winner.writer);
        (!all_missed.is_empty()).then_some(MissedDots { result, edits: Summary { seen: all_missed, live: insertions } })
    }

    /// Finds the leftovers that this replica may remove. It ignores the entries of `skipped`. `losers` are the results
    /// that are about to be removed, and `has_result` says whether one is live after that.
    fn leftovers<S: DotStore>(
        &self,
        state: &Causal<S>,
        skipped: &DotSet,
        losers: &[ReplicaId],
        has_result: bool,
    ) -> Leftovers {
        // The callers of `Migration::run` name no old fields, and would get no report of the removal. A reader removes
        // nothing that others wrote.
        if self.old.is_none() || matches!(self.role, Role::Reader(_)) {
            return Leftovers::default();
        }
        Leftovers::find(self.migration, state, &LeftoverSearch { skipped, earlier: &self.earlier, losers, has_result })
    }

    /// Gathers the results that a state has of this migration, with their provenances and the edits of users in them.
    fn results<S: DotStore>(&self, state: &Causal<S>) -> Results {
        let provenances = Provenance::all(&state.held, &state.seen);
        // Finding the dots of the old fields and counting edits both walk the state, so they are passed as closures.
        let old = || self.present_history(state).live;
        Results::new(self.migration, &state.seen, &provenances, &old, &|it| {
            count_edits(state, it.writer, &it.history.live)
        })
    }

    /// Returns whether this replica must compute a result. A reader does so only if it has none, as it cannot replace a
    /// result for the others.
    fn needs_result<S: DotStore>(&self, state: &Causal<S>, results: &Results) -> bool {
        match self.role {
            Role::Reader(_) => results.winner().is_none(),
            _ => results.needs_result() || self.is_stale(state, results),
        }
    }

    /// Returns whether the winner should be computed again: it has missed old edits, and nobody has edited it or
    /// dismissed those. Without named old fields, no result is stale.
    fn is_stale<S: DotStore>(&self, state: &Causal<S>, results: &Results) -> bool {
        let (Some(shape), Some(winner)) = (&self.old, results.winner()) else { return false };
        let Candidate { history, .. } = winner;
        if !winner.is_recorded || winner.has_dismissal || count_edits(state, winner.writer, &history.live) > 0 {
            return false;
        }

        // The winner's provenance may be from a schema with other old fields. So each entry that it lists and that is
        // still live counts as present, wherever it lies, or it would pass for removed.
        let mut present = self.present_history(state);
        let has_empty_field = fields_of(&state.held, &present.live).len() < count_fields(shape);
        present.live.union_with(&state.live_within(&history.live));
        let added = results.missed_insertions(history, &present).len();
        let removed = results.missed_removals(history, &present).len();

        // An old field may have been erased or cleared because it was migrated. Then the result has the only copy.
        let may_be_erased = has_empty_field && removed > added;

        // After the prompt renewals, it takes 2, 4, 8 and so on missed edits. And this replica must have all old edits
        // that the winner has seen (`covers`), or its new result would lose some of them.
        let doublings = Provenance::count_states(self.migration, &state.seen).saturating_sub(PROMPT_RENEWALS).min(63);
        !may_be_erased && results.covers(&present, history) && (added + removed) >> doublings > 0
    }

    /// Lists the live results that this replica removes. That is all of them if a new one is needed, and otherwise all
    /// but the winner. A reader removes only those that its server lacks, and only if the server has one.
    fn losers(&self, results: &Results, is_needed: bool) -> Vec<ReplicaId> {
        let mut live = results.live();
        match &self.role {
            Role::Reader(at_server) => {
                // `last` is a writer's highest counter in a set of dots, so it is 0 for a result that the server lacks.
                let has_shared = live.iter().any(|writer| at_server.last(*writer) > 0);
                live.retain(|writer| has_shared && at_server.last(*writer) == 0);
                live
            }
            _ if is_needed => live,
            _ => results.losers(),
        }
    }

    /// Returns a state with a provenance that `result` has seen the present data. It is empty if the provenances of
    /// that result say so already. `content` has the entries of the result.
    fn provenance<S: DotStore>(
        &self,
        state: &Causal<S>,
        results: &Results,
        result: ReplicaId,
        content: &Causal<S>,
    ) -> Causal<S> {
        let history = self.present_history(state);
        if results.get(result).is_some_and(|known| known.is_recorded && results.covers(&known.history, &history)) {
            return Causal::new();
        }

        // The sizes tell later in which fields users have deleted something.
        let mut dots = DotSet::new();
        insert_dots_of(result, &content.seen, &mut dots);
        let fields = fields_of(&content.held, &dots);
        let sizes: Vec<_> = fields.iter().map(|field| in_field(&content.held, &dots, *field).len()).collect();
        let provenance = Provenance { result, time_ms: self.time_ms, fields, sizes, history };
        provenance.to_state(self.migration, Part::Provenance, self.note.as_deref())
    }
}
