//! Reports a whole field in which one result of a migration has replaced another, and writes that field again.
//!
//! Of the concurrent results of a [`Migration`](crate::migrations::Migration), one stays and the others are removed.
//! Deletions and moves in a removed result leave no hidden entry to report, so the report has the whole field. Its edit
//! is a *replacement*: it removes the remaining result from the field, and writes copies of what the field held before.
//!
//! ```text
//! Ann migrates to [tea, milk] and deletes milk  ∥  Bob migrates to [tea, milk], and his result stays
//!
//! Ann's report:  written [tea], shown [tea, milk]
//! replacement:   remove Bob's items, and write a copy of Ann's tea
//! ```

use alloc::vec::Vec;

use super::stored::StoredEdit;
use super::{Conflict, ConflictKind, ConflictWatch, Located, part_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::data::shape::{ANY, Shape, Type};
use crate::state::indexed::{Indexed, runs_among};
use crate::state::query::Basis;
use crate::state::store::DotStore;
use crate::{Causal, Edit, EditError, ReplicaId, Timestamp, Writer};

/// The ids of all results of one migration share this many leading bytes.
const MIGRATION_PREFIX_BYTES: usize = 8;

/// Encodes a replacement that removes the dots `to_retire`, and writes copies of those entries `to_copy` that are gone
/// by then.
///
/// `held` has the entries to copy. `sample` holds one entry that any result has written into the field, which names the
/// field even if there is nothing to copy. `remover` is the dot that has removed the replaced result.
pub(crate) fn encode_replacement<S: DotStore>(
    held: &Indexed<S>,
    [to_copy, to_retire]: [&DotSet; 2],
    mut sample: Causal<S>,
    remover: Dot,
) -> Vec<u8> {
    let mut entries = part_of(held, to_copy);
    entries.seen.union_with(to_retire);

    // A stored edit counts as a replacement if it has seen dots that it does not hold. The remover has no entry, so it
    // gives that mark even if there is nothing to retire.
    entries.seen.insert(remover);
    sample.seen.insert(remover);
    StoredEdit::encode(&entries, &sample)
}

/// The field that a replacement is about.
struct MigratedField {
    path: Path,
    /// The writer id of one of the results that have filled it.
    result: ReplicaId,
}

impl MigratedField {
    /// Finds the field from the sample entry of a replacement. Returns `None` if the shape lacks that field.
    fn of<S: DotStore>(sample: &Causal<S>, shape: &Shape) -> Option<Self> {
        let mut field = None;
        Located::each(&sample.held, &sample.seen, shape, &mut |at| {
            field = at.fit.leaves_at.is_none().then_some(Self { result: at.dots.first().replica(), path: at.path });
        });

        // The entry may lie deep inside the field, whose own path ends before the first key or item.
        let mut field = field?;
        field.path.truncate(field.path.iter().take_while(|step| matches!(step, Step::Field(_))).count());
        Some(field)
    }
}

impl Conflict {
    /// Whether it is about a field of a migration's replaced result. No state holds such a conflict, so only its edit has the data.
    #[doc(hidden)]
    #[must_use]
    pub fn is_whole_field<S: DotStore>(&self) -> bool {
        (self.kind, self.winner) == (ConflictKind::Overruled, None)
            && StoredEdit::<S>::decode(&self.edit).is_some_and(|stored| stored.is_replacement())
    }
}

/// Returns whether two values of this shape can differ although their snapshots are equal.
///
/// The snapshot of a rich text has no marks. And without a type, a name may lead to the old field that has the same
/// name.
fn snapshot_may_miss_changes(shape: &Shape) -> bool {
    matches!(shape.of, Type::Any | Type::Of(Kind::RichText))
        || shape.item.as_deref().is_some_and(snapshot_may_miss_changes)
        || shape.fields.iter().any(|(_, field)| snapshot_may_miss_changes(field))
}

impl ConflictWatch {
    /// Reports a stored replacement again, if writing it would change what its field shows.
    ///
    /// `edit` is its bytes. `sample` and `remover` were decoded from those; see [`encode_replacement`].
    pub(super) fn recall_replacement<S: DotStore>(
        &self,
        state: &Causal<S>,
        edit: &[u8],
        sample: &Causal<S>,
        remover: Dot,
    ) -> Option<Conflict> {
        let field = MigratedField::of(sample, &self.shape)?;

        // The copy is only read and then dropped, so any writer id and time will do.
        let mut rewritten = state.clone();
        rewritten.edit_root(&mut Writer::new(ReplicaId::from_u128(0)), &mut |root| {
            _ = root.write_again(&self.shape, edit, Timestamp::default());
        });
        self.whole_field([&rewritten, state], field.path, remover, edit.to_vec())
    }

    /// Builds the report of the replacement `edit`, unless the field at `path` is known to look the same in both
    /// states.
    ///
    /// `replaced` shows the field with the result that has lost, and `state` shows it as it is now.
    pub(crate) fn whole_field<S: DotStore>(
        &self,
        [replaced, state]: [&Causal<S>; 2],
        path: Path,
        dot: Dot,
        edit: Vec<u8>,
    ) -> Option<Conflict> {
        let written = self.read(replaced, &path);
        let shown = self.read(state, &path);

        // A field outside the shape cannot be read, so it always counts as different.
        let field_shape = path.iter().try_fold(&self.shape, Shape::below);
        let may_differ = written != shown
            || field_shape.is_some_and(snapshot_may_miss_changes)
            || Conflict::is_outside(&self.shape, &edit);
        may_differ.then_some(Conflict { kind: ConflictKind::Overruled, path, written, shown, dot, winner: None, edit })
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes a replacement: removes all other results of the migration from the field, and writes copies of the stored
    /// entries.
    ///
    /// It also removes a result that has won since the report was made, with the edits in its items.
    pub(super) fn replace_field(&mut self, replacement: &StoredEdit<S>) -> Result<(), EditError> {
        let StoredEdit { entries, context: sample } = replacement;
        let held = self.held();
        let live = held.live.to_dot_set();
        let field = MigratedField::of(sample, &ANY).ok_or(EditError::NoSuchNode)?;
        // Tells whether a writer is a result of the same migration, and still has a live entry.
        let is_live_result = |writer: ReplicaId| {
            writer.to_bytes()[..MIGRATION_PREFIX_BYTES] == field.result.to_bytes()[..MIGRATION_PREFIX_BYTES]
                && live.last(writer) > 0
        };

        // The report names only the results that it knew, so search the field for the entries of later ones.
        let mut to_retire = entries.seen.clone();
        Located::each(held, &live, &ANY, &mut |mut at| {
            if at.path.starts_with(&field.path) {
                // The basis lists the writers of the item that the entry lies in.
                let Basis(basis) = Basis::default().ask(&mut at.entry, Some(&held.store), None);
                let is_in_item = at.path.iter().any(|step| matches!(step, Step::Item { .. }));
                let is_in_item_of_result = is_in_item && basis.iter().any(|(writer, _)| is_live_result(*writer));
                if is_live_result(at.dots.first().replica()) || is_in_item_of_result {
                    to_retire.insert_dots(at.dots);
                }
            }
        });

        // Stored entries that are still live stay, and need no copy.
        self.retire_runs(&runs_among(self.held(), &to_retire.difference(&entries.live())));
        let to_copy = entries.live().difference(&self.live_among(&entries.seen));
        self.put_copies(&entries.held, &to_copy, None).map(drop)
    }
}
