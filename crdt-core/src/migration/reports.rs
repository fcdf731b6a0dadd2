//! Reports the edits that go with a replaced result, where no hidden entry stands for them.
//!
//! A deletion leaves no entry, and nothing tells which item of one result is which of another. So such edits cannot be carried
//! over, or reported one by one. The report has the whole field, as it looked on this replica before the removal arrived.
//! Its edit puts copies of the replaced entries in the place of those of the remaining result.

use alloc::vec::Vec;

use super::edits::resting;
use super::fields::{field_of, in_field};
use super::record::Record;
use super::{Migration, Part, insert_all_of, remover_of};
use crate::state::indexed::{first_entry, runs_among};
use crate::state::query::Bond;
use crate::visibility::{Located, add_part, encode_replacement, part_of};
use crate::{Causal, Conflict, ConflictWatch, Dot, DotSet, DotStore, Kind, Merge as _, ReplicaId, Sender, Step};

impl Migration {
    /// Calls [`ConflictWatch::after_from`]. It leaves out what only migrations have done to each other, and adds the edited fields
    /// of the results that the merge has removed.
    #[doc(hidden)]
    pub fn conflicts_after<S: DotStore>(
        watch: &mut ConflictWatch,
        state: &Causal<S>,
        merging: &(Causal<S>, DotSet),
        sender: Option<&Sender>,
    ) -> Vec<Conflict> {
        let mut conflicts = watch.after_from(state, merging, sender);
        let (gone, fresh) = merging;
        if !conflicts.is_empty() {
            let own = Self::dots_among(&state.seen);
            conflicts.retain(|Conflict { dot, winner, .. }| {
                !own.contains(*dot) || Self::is_result(dot.replica()) && winner.is_none_or(|it| !own.contains(it))
            });
        }

        // A remover has one dot, and no entry.
        if fresh.rows().any(|(writer, _)| fresh.last(writer) == 1 && !state.is_live(Dot::known(writer, 1))) {
            for (result, _) in state.seen.rows() {
                if let Some((migration, Part::Result)) = Self::of(result)
                    && fresh.last(result) == 0
                    && fresh.contains(remover_of(result, &state.seen))
                {
                    migration.add_edited_fields(result, watch, [state, gone], &mut conflicts);
                }
            }
        }
        conflicts
    }

    fn add_edited_fields<S: DotStore>(
        self,
        result: ReplicaId,
        watch: &ConflictWatch,
        [state, gone]: [&Causal<S>; 2],
        conflicts: &mut Vec<Conflict>,
    ) {
        let mut before = state.clone();
        let mut own = DotSet::new();
        let mut others = Causal::<S>::new();
        add_part(&mut before, &gone.held, &gone.seen);
        for writer in self.writers(Part::Result, &state.seen) {
            insert_all_of(writer, &state.seen, if writer == result { &mut own } else { &mut others.seen });
        }

        // The other results name the fields that users have emptied.
        let mut keys = Vec::new();
        let mut paths = Vec::new();
        let mut all = own.clone();
        let mut samples = Vec::new();
        all.union_with(&others.seen);

        for run in runs_among(&before.held, &all) {
            let at = Located::<S>::new(run, first_entry(&before.held, run), &watch.shape);
            let (key, path) = field_of::<S>(&at.entry);
            if (watch.has_all_fields || at.fit.leaves_at.is_none()) && !keys.contains(&key) {
                keys.push(key);
                paths.push(path);
                let mut sample = DotSet::new();
                sample.insert(run.first());
                samples.push(part_of(&before.held, &sample));
            }
        }

        let is_in_item = |at: &Located<S>| at.path.iter().any(|step| matches!(step, Step::Item { .. }));
        let live = before.live();
        let records = Record::all(&state.held, &state.seen);
        let in_others = resting(&before, &live, &|at, writer, _| others.seen.last(writer) > 0 && is_in_item(at));
        others.seen.union_with(&in_others);

        let theirs = others.seen.clone();
        before.merge(others);
        let mut ours = resting(&before, &live, &|_, writer, _| writer == result);
        // Data in a whole item is hidden with it, and has a conflict of its own.
        let displaced = resting(&before, &ours, &|at, _, bond| {
            bond != Bond::Refers || matches!(at.kind, Kind::List | Kind::Tree) || !is_in_item(at)
        });
        ours.union_with(&own);

        let record = records.iter().map(|(_, it)| it).find(|it| it.result == result && !it.sizes.is_empty());
        for ((key, path), sample) in keys.into_iter().zip(paths).zip(samples) {
            let within = |dots| in_field(&before.held, dots, key);
            let has_deletions = match record {
                Some(record) => within(&own).len() < record.size_of(key),
                None => before.live_within(&own) != own,
            };
            if has_deletions || !within(&displaced).is_empty() {
                let replaced = in_field(&state.held, &theirs, key);
                let dot = remover_of(result, &state.seen);
                let edit = encode_replacement(&before.held, [&within(&ours), &replaced], sample, dot);
                conflicts.extend(watch.whole_field([&before, state], path, dot, edit));
            }
        }
    }
}
