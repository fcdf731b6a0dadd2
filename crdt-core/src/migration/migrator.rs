//! Runs a migration on one replica.

use alloc::vec::Vec;

use super::edits::{Leftovers, count_edits, marker, stranded, tag};
use super::fields::{add_dots, count_fields, fields_of, in_field, leads_into, old_dots, without_fields_of};
use super::record::Record;
use super::results::{Candidate, Results};
use super::{HASH_BITS, LENGTH_MAX, Migration, Part, insert_all_of, is_removed, lower_half, remover_of};
use crate::data::shape::{ANY, Shape};
use crate::{Causal, Change, Document, Dot, DotSet, DotStore, EditError, Merge as _, ReplicaId, Summary, Writer};

/// So often an unedited result follows any old edit. Each further time takes twice as many, because every result leaves a record
/// behind, and an old client may go on typing.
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
    old: Option<Shape>,
    time_ms: u64,
    role: Role,
    earlier: DotSet,
}

#[derive(Clone, Debug)]
enum Role {
    Writer,
    /// With the dots that the server has.
    Reader(DotSet),
    /// With the dots that the restoring replica has seen.
    Restorer(DotSet),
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
    /// Its result has no record. It gets one if the present data gives the same result.
    Comparison,
}

/// Spares [`Migrator::digest`] its walk through the old fields.
#[doc(hidden)]
#[derive(Default, Debug)]
pub struct OldFieldsCache {
    shape: Option<Shape>,
    digest: u64,
    live_len: u64,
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
        Self { migration, old: None, time_ms: u64::MAX, role: Role::Writer, earlier: DotSet::new() }
    }

    /// Names the old fields. Then edits elsewhere do not decide which result stays, and are not [missed](Self::missed).
    /// A result that nobody has edited is computed again when more edits of these fields are there.
    ///
    /// [`run`](Self::run) then also removes the edited items of a replaced [`List`](crate::List), and what was restored in a replaced
    /// result. Get those from [`replaced`](Self::replaced) first.
    #[must_use]
    pub fn reading(self, old: Shape) -> Self {
        Self { old: Some(old), ..self }
    }

    /// Names the fields that the application still shows. No result can miss their edits, so they no longer count as old, unless
    /// all old fields are among them. Call it after [`reading`](Self::reading).
    #[must_use]
    pub fn keeping(self, shown: &Shape) -> Self {
        Self { old: self.old.map(|old| without_fields_of(old, shown)), ..self }
    }

    /// Sets the time, in milliseconds since 1970. Of two results that are otherwise equally good, the earlier one stays.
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
        for (writer, _) in
            version.seen.rows().filter(|row| matches!(Migration::of(row.0), Some((_, Part::Draft | Part::Restore))))
        {
            insert_all_of(writer, &version.seen, &mut drafts.seen);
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
        let by = |writer| {
            let mut filled = Causal::<S>::with_seed(state.hash_seed());
            filled.try_edit(&mut Writer::new(writer), &fill).map(|_| filled)
        };
        let writer = self.writer(state, &by(ReplicaId::from_bytes([1; 16]))?.encode());
        Ok(self.finish(state, Some((writer, by(writer)?))))
    }

    /// Returns the edits of the old fields that the result has not seen, if there are any. It visits all later entries. Of a result that
    /// has no record, as one of release `0dd9c20b`, it returns all old data.
    ///
    /// If an earlier migration has filled the old fields, the edits that are hidden in its replaced results are missed, too.
    #[must_use]
    pub fn missed<S: DotStore>(&self, state: &Causal<S>) -> Option<Missed<S>> {
        let (_, Summary { seen, live }) = self.missed_dots(state)?;
        let mut written = Causal::<S>::with_seed(state.hash_seed());
        written.merge(state.restrict(&live));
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
        let Some((result, history)) = self.missed_dots(state) else { return Causal::new() };
        Record { result, time_ms: 0, fields: Vec::new(), sizes: Vec::new(), history }
            .to_state(self.migration, Part::Dismissal)
    }

    /// Returns the state as it looks with each result that [`run`](Self::run) would remove, and no other one. That shows what users
    /// have deleted and moved there, too. If it would remove late edits of a result that is gone already, it is the state without any
    /// result.
    #[must_use]
    pub fn replaced<S: DotStore>(&self, state: &Causal<S>) -> Vec<Causal<S>> {
        let results = self.results(state);
        let only = |loser| {
            let mut copy = state.clone();
            let mut others = Causal::<S>::new();
            for other in results.live().into_iter().filter(|other| Some(*other) != loser) {
                insert_all_of(other, &state.seen, &mut others.seen);
            }
            copy.merge(others);
            copy
        };

        let mut losers: Vec<_> =
            self.losers(&results, self.needs_result(state, &results)).into_iter().map(Some).collect();
        if losers.is_empty() && !self.leftovers(state, &DotSet::new(), &[], true).dots.is_empty() {
            losers.push(None);
        }
        losers.into_iter().map(only).collect()
    }

    /// The first step of [`run`](Self::run).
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

    /// The second step: the writer of a result that has these bytes when it is written under an id of ones.
    #[doc(hidden)]
    #[must_use]
    pub fn writer<S: DotStore>(&self, state: &Causal<S>, draft: &[u8]) -> ReplicaId {
        let mut rest = lower_half(self.migration.writer(draft));
        let hash_of = |id: u64| id & ((1 << HASH_BITS) - 1);
        let results = self.results(state);
        if let Some(winner) = results.winner()
            && !results.needs_result()
            && hash_of(lower_half(winner.writer)) == hash_of(rest)
        {
            // The old edits have not changed the result. It stays, as other replicas may have edited it.
            rest = lower_half(winner.writer);
        } else if self.need(state) == Need::NewResult {
            // Equal dots may be retired. It passes for the longest result, so that release `0dd9c20b` keeps it, too.
            let earlier = self.migration.writers(Part::Result, &state.seen);
            let length = earlier.iter().map(|writer| (lower_half(*writer) >> HASH_BITS) + 1).fold(0, u64::max);
            let hash = if length > LENGTH_MAX { rest ^ earlier.len() as u64 } else { rest };
            rest = length.min(LENGTH_MAX) << HASH_BITS | hash_of(hash);
        }

        let writer = self.migration.id(Part::Result, rest);
        let Role::Restorer(present) = &self.role else { return writer };
        let live = self.migration.live_results(present);
        // A draft goes with the result that it was restored over, so each result has its own.
        let draft = self.migration.id(Part::Draft, rest ^ live.first().map_or(0, |result| tag(*result)));
        if live.contains(&writer) { writer } else { draft }
    }

    /// The last step. It takes what that writer has written, if anything was needed.
    #[doc(hidden)]
    #[must_use]
    pub fn finish<S: DotStore>(&self, state: &Causal<S>, result: Option<(ReplicaId, Causal<S>)>) -> Causal<S> {
        let results = self.results(state);
        let seen = &state.seen;
        let mut all = Causal::<S>::with_seed(state.hash_seed());
        let is_needed = self.needs_result(state, &results);
        let is_restore = matches!(self.role, Role::Restorer(_));
        let mut losers = self.losers(&results, is_needed);
        let mut stays = results.winner().map(|winner| winner.writer);
        match result {
            Some((writer, result)) if is_needed => {
                stays = (!result.seen.is_empty()).then_some(writer);
                losers.retain(|loser| *loser != writer);
                // An empty result can outdate another one only if something was removed.
                let is_telling = !result.seen.is_empty() || seen.len() > state.live_len() as u64;
                if is_telling && !is_restore {
                    all.merge(self.record(state, &results, writer, &result));
                }
                all.merge(result);
            }
            Some((writer, result)) if !is_restore && results.live().contains(&writer) => {
                all.merge(self.record(state, &results, writer, &result));
            }
            // The last live result goes only with its replacement.
            None if is_needed => losers.clear(),
            _ => {}
        }

        if let Role::Reader(at_server) = &self.role
            && results.live().iter().any(|writer| at_server.last(*writer) > 0)
        {
            // Its own records would make it replace the server's result after a restart, before it knows that it only reads.
            for (writer, record) in Record::all(&state.held, seen) {
                let is_shared = at_server.last(writer) > 0 || at_server.last(record.result) > 0;
                losers.extend((results.get(record.result).is_some() && !is_shared).then_some(writer));
            }
        }

        let draft = Dot::known(self.migration.id(Part::Draft, 0), 1);
        let Leftovers { dots, settled } = self.leftovers(state, &DotSet::new(), &losers, stays.is_some());
        if !dots.is_empty() {
            all.seen.union_with(&dots);
            all.seen.insert(if is_restore {
                draft
            } else {
                Dot::known(self.migration.id(Part::Sweep, dots.digest()), 1)
            });
        }

        if !is_restore {
            all.seen.union_with(&settled);
        }

        for loser in losers {
            insert_all_of(loser, seen, &mut all.seen);
            all.seen.insert(if is_restore { draft } else { remover_of(loser, seen) });
        }

        if let Role::Restorer(present) = &self.role {
            let live = self.migration.live_results(present).first().copied();
            all.seen.extend(stays.map(|source| marker(self.migration, live, source, present)));
            // Now the version is not older than the migration, even if its result is empty.
            for writer in self.migration.writers(Part::Result, present) {
                if seen.last(writer) == 0 {
                    insert_all_of(writer, present, &mut all.seen);
                }
            }
        }
        all
    }

    /// How many results were removed.
    #[doc(hidden)]
    #[must_use]
    pub fn removed_results(&self, seen: &DotSet) -> usize {
        let writers = self.migration.writers(Part::Result, seen);
        writers.into_iter().filter(|writer| is_removed(*writer, seen)).count()
    }

    /// Changes whenever another answer of the migrator may. It visits the entries outside `known`, which is what the state had
    /// seen at the last call, and the old fields only if they may have changed since.
    #[doc(hidden)]
    #[must_use]
    pub fn digest(&self, state: &Causal<Document>, known: &DotSet, cache: &mut OldFieldsCache) -> u64 {
        let fresh = state.live_within(&state.seen.difference(known));
        let has_removals = cache.live_len + fresh.len() != state.live_len() as u64;
        let has_insertions = !old_dots(state, &fresh, self.migration, self.old.as_ref()).is_empty();
        if cache.shape.is_none() || has_insertions || has_removals && cache.is_touched {
            let mut dots = DotSet::new();
            self.old.iter().for_each(|shape| add_dots(state, shape, &mut dots));
            cache.digest = dots.digest();
        }
        cache.shape.clone_from(&self.old);
        cache.live_len = state.live_len() as u64;
        cache.is_touched = false;

        let own = Migration::dots_among(&state.seen).digest();
        let leftovers = self.leftovers(state, known, &[], true).dots.digest();
        cache.digest ^ leftovers.rotate_left(16) ^ own.rotate_left(32) ^ u64::from(matches!(self.role, Role::Writer))
    }

    fn present<S: DotStore>(&self, state: &Causal<S>) -> Summary {
        Summary { seen: state.seen.clone(), live: old_dots(state, &state.live(), self.migration, self.old.as_ref()) }
    }

    /// Returns the winner, with the entries that it has missed as live dots, and the removals as dots that are only seen.
    fn missed_dots<S: DotStore>(&self, state: &Causal<S>) -> Option<(ReplicaId, Summary)> {
        let results = self.results(state);
        let winner = results.winner();
        let all = state.live();
        let old = |dots: &DotSet| old_dots(state, &all.difference(dots), self.migration, self.old.as_ref());
        let mut live = DotSet::new();
        let mut seen = DotSet::new();

        // A result has seen the dots of hidden edits, but not their data. An empty result is no winner.
        let history = winner.map_or(&state.seen, |winner| &winner.history.seen);
        if history.rows().any(|(writer, _)| Migration::is_result(writer) && is_removed(writer, history)) {
            live = stranded(state, &old(&results.dismissed), history);
        }
        if let Some(Candidate { known, .. }) = winner {
            let mut present = Summary { seen: state.seen.clone(), live: all.intersection(&known.live) };
            present.live.union_with(&old(&known.seen));
            live.union_with(&results.unseen(known, &present));
            seen = results.unremoved(known, &present);
        }

        seen.union_with(&live);
        let result = winner.map_or(self.migration.id(Part::Result, 0), |winner| winner.writer);
        (!seen.is_empty()).then_some((result, Summary { seen, live }))
    }

    /// A reader removes nothing that others wrote. The callers of [`Migration::run`] name no old fields, and would get no report.
    fn leftovers<S: DotStore>(
        &self,
        state: &Causal<S>,
        known: &DotSet,
        losers: &[ReplicaId],
        has_result: bool,
    ) -> Leftovers {
        if self.old.is_none() || matches!(self.role, Role::Reader(_)) {
            return Leftovers::default();
        }
        Leftovers::new(self.migration, state, [known, &self.earlier], losers, has_result)
    }

    fn results<S: DotStore>(&self, state: &Causal<S>) -> Results {
        let records = Record::all(&state.held, &state.seen);
        let old = || self.present(state).live;
        Results::new(self.migration, &state.seen, &records, &old, &|it| count_edits(state, it.writer, &it.history.live))
    }

    fn needs_result<S: DotStore>(&self, state: &Causal<S>, results: &Results) -> bool {
        match self.role {
            Role::Reader(_) => results.winner().is_none(),
            _ => results.needs_result() || self.is_stale(state, results),
        }
    }

    /// Returns whether the winner has missed old edits, and nobody has edited it or dealt with them.
    fn is_stale<S: DotStore>(&self, state: &Causal<S>, results: &Results) -> bool {
        let (Some(shape), Some(winner)) = (&self.old, results.winner()) else { return false };
        let Candidate { history, .. } = winner;
        if !winner.is_recorded || winner.has_dismissal || count_edits(state, winner.writer, &history.live) > 0 {
            return false;
        }

        // The record may be from a schema with other old fields, whose entries must not pass for removed.
        let mut present = self.present(state);
        let has_empty_field = fields_of(&state.held, &present.live).len() < count_fields(shape);
        present.live.union_with(&state.live_within(&history.live));
        let added = results.unseen(history, &present).len();
        let removed = results.unremoved(history, &present).len();

        // An old field may have been erased or cleared because it was migrated. Then the result has the only copy.
        let may_be_erased = has_empty_field && removed > added;
        let doublings = Record::count_states(self.migration, &state.seen).saturating_sub(PROMPT_RENEWALS).min(63);
        !may_be_erased && results.covers(&present, history) && (added + removed) >> doublings > 0
    }

    fn losers(&self, results: &Results, is_needed: bool) -> Vec<ReplicaId> {
        let mut live = results.live();
        match &self.role {
            Role::Reader(at_server) => {
                let has_shared = live.iter().any(|writer| at_server.last(*writer) > 0);
                live.retain(|writer| has_shared && at_server.last(*writer) == 0);
                live
            }
            _ if is_needed => live,
            _ => results.losers(),
        }
    }

    /// Records that a result has seen the present data, unless that is known. `holder` has its entries.
    fn record<S: DotStore>(
        &self,
        state: &Causal<S>,
        results: &Results,
        result: ReplicaId,
        holder: &Causal<S>,
    ) -> Causal<S> {
        let history = self.present(state);
        let mut dots = DotSet::new();
        if results.get(result).is_some_and(|known| known.is_recorded && results.covers(&known.history, &history)) {
            return Causal::new();
        }
        insert_all_of(result, &holder.seen, &mut dots);
        let fields = fields_of(&holder.held, &dots);
        let sizes: Vec<_> = fields.iter().map(|field| in_field(&holder.held, &dots, *field).len()).collect();
        Record { result, time_ms: self.time_ms, fields, sizes, history }.to_state(self.migration, Part::Record)
    }
}
