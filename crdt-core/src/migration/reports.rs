//! Reports the edits that users lose when the result of a migration is replaced, where no hidden entry stands for them.
//!
//! A deletion leaves no entry, and nothing tells which item of one result is which of another. So such edits cannot be
//! carried over, or reported one by one. The report has the whole field, as it looked on this replica before the
//! removal arrived. Its edit puts copies of the replaced entries in the place of those of the remaining result.
//!
//! For example, a user deletes "b" from the list `[a, b]` of one result. A merge replaces that result by `[a, b, c]`,
//! so "b" is back. The conflict has `[a]` as written and `[a, b, c]` as shown, and writing it again gives `[a]`.

use alloc::vec::Vec;

use super::edits::edits_resting_on;
use super::fields::{Field, field_of, in_field};
use super::provenance::Provenance;
use super::{Migration, Part, insert_dots_of, remover_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::Step;
use crate::state::indexed::{first_entry, runs_among};
use crate::state::query::Bond;
use crate::state::store::DotStore;
use crate::visibility::{Conflict, ConflictWatch, Located, Sender, add_part, encode_replacement, part_of};
use crate::{Causal, Merge as _, ReplicaId};

/// A field that some result has filled.
struct FilledField<S: DotStore> {
    field: Field,
    /// A state with one entry of a result in it. A stored report finds its field and its migration by that.
    sample: Causal<S>,
}

impl Migration {
    /// Calls [`ConflictWatch::after_from`]. It leaves out what only migrations have done to each other, and adds the
    /// edited fields of the results that the merge has removed.
    #[doc(hidden)]
    pub fn conflicts_after<S: DotStore>(
        watch: &mut ConflictWatch,
        state: &Causal<S>,
        merging: &(Causal<S>, DotSet),
        sender: Option<&Sender>,
    ) -> Vec<Conflict> {
        let mut conflicts = watch.after_from(state, merging, sender);
        let (removed_entries, new_dots) = merging;

        // Keep the conflicts of users' edits, and those of results that have not lost to a migration.
        if !conflicts.is_empty() {
            let by_migrations = Self::dots_among(&state.seen);
            conflicts.retain(|Conflict { dot, winner, .. }| {
                !by_migrations.contains(*dot)
                    || Self::is_result(dot.replica()) && winner.is_none_or(|winner| !by_migrations.contains(winner))
            });
        }

        // A remover has one dot, and no entry. Most merges bring no such writer, and need no search for results.
        let may_have_remover =
            new_dots.rows().any(|(writer, _)| new_dots.last(writer) == 1 && !state.is_live(Dot::known(writer, 1)));
        if may_have_remover {
            for (result, _) in state.seen.rows() {
                // A result that arrives together with its removal never showed here, so nobody has lost anything.
                if let Some((migration, Part::Result)) = Self::of_writer(result)
                    && new_dots.last(result) == 0
                    && new_dots.contains(remover_of(result, &state.seen))
                {
                    migration.report_edited_fields(result, watch, state, removed_entries, &mut conflicts);
                }
            }
        }
        conflicts
    }

    /// Adds a conflict for each field in which users have lost edits, as a merge has removed `result`. `state` is the
    /// state after that merge, and `removed_entries` has the entries that it took out.
    fn report_edited_fields<S: DotStore>(
        self,
        result: ReplicaId,
        watch: &ConflictWatch,
        state: &Causal<S>,
        removed_entries: &Causal<S>,
        conflicts: &mut Vec<Conflict>,
    ) {
        // Put the removed entries back into a copy of the state, which then has all results side by side.
        let mut before = state.clone();
        add_part(&mut before, &removed_entries.held, &removed_entries.seen);

        // `rivals` has dots and no entries, so merging it removes the other results.
        let mut result_dots = DotSet::new();
        let mut rivals = Causal::<S>::new();
        for writer in self.writers(Part::Result, &state.seen) {
            insert_dots_of(writer, &state.seen, if writer == result { &mut result_dots } else { &mut rivals.seen });
        }

        // Only the other results still name a field that users have emptied in this one.
        let mut all_results = result_dots.clone();
        all_results.union_with(&rivals.seen);
        let fields = fields_to_report(&before, &all_results, watch);

        // Take out the other results with the edits in their items. That leaves the fields as the user saw them.
        let is_in_item = |at: &Located<S>| at.path.iter().any(|step| matches!(step, Step::Item { .. }));
        let live = before.live();
        let provenances = Provenance::all(&state.held, &state.seen);
        let edits_in_rivals =
            edits_resting_on(&before, &live, &|at, writer, _| rivals.seen.last(writer) > 0 && is_in_item(at));
        rivals.seen.union_with(&edits_in_rivals);
        let rival_dots = rivals.seen.clone();
        before.merge(rivals);

        // Find the edits in the removed result, and those of them that no other conflict reports: the edits that keep
        // an item in view, those that insert or move one, and those outside any item, such as typed text. The rest is
        // data in a whole item, which is hidden with it, and has a conflict of its own.
        let mut to_restore = edits_resting_on(&before, &live, &|_, writer, _| writer == result);
        let displaced = edits_resting_on(&before, &to_restore, &|at, _, bond| {
            bond != Bond::Refers || matches!(at.kind, Kind::List | Kind::Tree) || !is_in_item(at)
        });
        to_restore.union_with(&result_dots);

        let provenance = provenances.iter().map(|(_, it)| it).find(|it| it.result == result && !it.sizes.is_empty());
        for FilledField { field: Field { key, path }, sample } in fields {
            let within = |dots| in_field(&before.held, dots, key);

            // A deleted entry does not say where it was. Without recorded sizes, a deletion counts for every field.
            let has_deletions = match provenance {
                Some(provenance) => within(&result_dots).len() < provenance.size_of(key),
                None => before.live_within(&result_dots) != result_dots,
            };
            if has_deletions || !within(&displaced).is_empty() {
                // The conflict's edit swaps the other results in this field for copies of what the user saw.
                // `whole_field` gives no conflict if the field is known to look the same either way.
                let to_remove = in_field(&state.held, &rival_dots, key);
                let remover = remover_of(result, &state.seen);
                let edit = encode_replacement(&before.held, [&within(&to_restore), &to_remove], sample, remover);
                conflicts.extend(watch.whole_field([&before, state], path, remover, edit));
            }
        }
    }
}

/// Lists the fields in which the dots of some results are live, each once. Leaves out the fields that the shape of the
/// watch lacks, unless it reports all fields.
fn fields_to_report<S: DotStore>(state: &Causal<S>, results: &DotSet, watch: &ConflictWatch) -> Vec<FilledField<S>> {
    let mut fields = Vec::<FilledField<S>>::new();
    for run in runs_among(&state.held, results) {
        let at = Located::<S>::new(run, first_entry(&state.held, run), &watch.shape);
        let field = field_of::<S>(&at.entry);
        // `leaves_at` is `None` if the whole path of the entry lies within the shape.
        let is_watched = watch.has_all_fields || at.fit.leaves_at.is_none();
        if is_watched && !fields.iter().any(|known| known.field.key == field.key) {
            let mut first_dot = DotSet::new();
            first_dot.insert(run.first());
            fields.push(FilledField { field, sample: part_of(&state.held, &first_dot) });
        }
    }
    fields
}
