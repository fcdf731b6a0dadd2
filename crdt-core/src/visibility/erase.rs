//! Removes the entries that no reader sees, from a state or from a copy of it.
//!
//! Hidden entries are stored and sent like any others, so they can leak what a user believes to be deleted. Erasing
//! removes those that it safely can, and returns the fields in which some may stay.
//!
//! ```text
//! Ann sets the title to "Secret"  ∥  Bob sets it to "Plan", and wins
//!
//! merged:  readers see "Plan", but the bytes have both
//! erased:  the bytes have only "Plan"
//! ```
//!
//! A *packed array* is an array of JSON whose numbers lie in one entry, which keeps the old numbers when single ones
//! are replaced. The *origin* of a hidden entry is a dot that was written with the missing item around it.

use alloc::vec::Vec;

use super::{Located, Verdict};
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::data::shape::Shape;
use crate::state::indexed::{Indexed, runs_among};
use crate::state::query::{Detail, Hidden};
use crate::state::store::DotStore;
use crate::{Causal, Delta, Edit, Merge as _, ReplicaId, Writer};

/// The fields that the library itself keeps in a document. No shape has them, and they hold no deleted data.
const INTERNAL_FIELDS: [&str; 3] = ["$authors", "$migrations", crate::Document::VOTERS];

/// The treatment of packed arrays of JSON that still have numbers which were replaced since.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum PackedArrays {
    /// They stay as they are, under their own dots.
    Keep,
    /// They are written anew, with zeros in place of those numbers.
    Rewrite,
}

/// The entries of a state that no reader sees, sorted by what can be done about them.
struct HiddenEntries<S: DotStore> {
    /// The entries that can be removed, each with its [origin](super::Visibility::origin).
    removable: Vec<(Option<Dot>, DotRun)>,
    /// The packed arrays with replaced numbers, each with an entry that lacks those.
    packed_arrays: Vec<(DotRun, S::Entry)>,
    /// The entries at places where the shape has another type.
    of_other_types: DotSet,
    /// The entries in red fields, which an ordinary edit may not remove.
    red: DotSet,
    /// The fields in which hidden data may stay after erasing.
    unerased_fields: Vec<Path>,
}

impl<S: DotStore> HiddenEntries<S> {
    /// Examines all entries at the paths for which `is_meant` returns true.
    fn find(held: &Indexed<S>, shape: &Shape, is_meant: &dyn Fn(&[Step]) -> bool) -> Self {
        let mut found = Self {
            removable: Vec::new(),
            packed_arrays: Vec::new(),
            of_other_types: DotSet::new(),
            red: DotSet::new(),
            unerased_fields: Vec::new(),
        };
        Located::each(held, &held.live.to_dot_set(), shape, &mut |at| {
            if is_meant(&at.path) {
                found.classify(&at, &held.store);
            }
        });

        found.unerased_fields.order();
        found.unerased_fields.dedup();
        found
    }

    /// Asks `store` whether an entry shows, and adds the entry to the group that it belongs in. One that shows joins
    /// none.
    fn classify(&mut self, at: &Located<S>, store: &S) {
        // Only the costlier query finds the replaced numbers of a packed array, so it is put only about JSON that
        // shows.
        let mut verdict = at.ask(store, Detail::Entry);
        if verdict.visibility.hidden.is_none() && verdict.visibility.is_in_json {
            verdict = at.ask(store, Detail::All);
        }
        let Verdict { visibility, rewritten } = verdict;

        // A lost move stays: it is no content, and a node may need it again. Only moves and the styles of a rich text
        // have `values`.
        let is_move = visibility.values.is_some() && at.kind != Kind::RichText;
        let hidden = if is_move { None } else { visibility.hidden };

        // A returned path leaves out the key or the element, which may itself be the secret.
        let ends_in_content = matches!(at.kind, Kind::LwwMap | Kind::GSet | Kind::OrSet | Kind::RwSet);
        let field_len = at.path.len() - usize::from(ends_in_content);
        let mut note_unerased = |steps: usize| self.unerased_fields.push(at.path[..steps.min(field_len)].to_vec());

        if at.fit.is_red && (hidden.is_some() || at.fit.is_other_type) {
            self.red.insert_dots(at.dots);
            note_unerased(field_len);
        } else if at.fit.is_other_type {
            self.of_other_types.insert_dots(at.dots);
        } else if hidden == Some(Hidden::InPart) {
            // It is a packed array with replaced numbers, and `rewritten` is that array without them.
            note_unerased(field_len);
            self.packed_arrays.push((at.dots, rewritten));
        } else if hidden.is_some() {
            self.removable.push((visibility.origin, at.dots));
        } else if let Some(steps) = at.fit.leaves_at.or(visibility.is_unclear.then_some(1))
            && !matches!(at.path.first(), Some(Step::Field(name)) if INTERNAL_FIELDS.contains(&name.as_str()))
        {
            // The shape does not know this name, or which of several types under it readers use. So the entry may be in
            // use.
            note_unerased(steps);
        }
    }

    /// Removes the removable entries. One whose origin has not arrived stays: its item is still to come, and was not
    /// removed.
    fn retire(&self, edit: &mut Edit<'_, S>) {
        for (origin, dots) in &self.removable {
            if origin.is_none_or(|origin| edit.has_seen(origin)) {
                edit.retire_hidden(*dots);
            }
        }
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Removes all that no reader with this shape sees, at the paths for which `is_meant` returns true: overruled values, deleted
    /// keys and elements, edits in removed items, and data of another type. This visits all entries.
    ///
    /// Returns the fields in which such data may stay: red ones, those that the shape does not know, and those with two types if
    /// the shape is [`Any`](crate::plain::Type::Any). Also the arrays of a [`WholeJson`](crate::WholeJson) that still have the numbers
    /// with which they were created: writing one anew would bring it back after a concurrent removal.
    ///
    /// A deleted key of an `LwwMap`, or element of an `RwSet`, no longer wins against concurrent writes that arrive later.
    ///
    /// # Panics
    /// If this is not the cursor that the edit passed to its closure.
    pub fn erase_hidden(&mut self, shape: &Shape, is_meant: &dyn Fn(&[Step]) -> bool) -> Vec<Path> {
        let hidden = HiddenEntries::find(self.held(), shape, is_meant);
        hidden.retire(self);
        for dots in runs_among(self.held(), &hidden.of_other_types) {
            self.retire_hidden(dots);
        }
        hidden.unerased_fields
    }

    /// Removes what others wrote into whole items, nodes and JSON while those were being removed. No reader sees that, but it stays
    /// in the state until a later edit nearby. This visits all entries.
    pub fn sweep_hidden(&mut self) {
        self.sweep(add_remains);
    }
}

/// Adds the *remains* in a store: the entries that lie in a whole item, a node or a container of JSON that is gone.
///
/// Each comes with a dot of that item, or with its own if none is known. The caller has to check that this dot was
/// seen, as the item may otherwise be still to come.
fn add_remains<S: DotStore>(store: &S, remains: &mut Vec<(Dot, DotRun)>) {
    let shape = S::plain_shape();
    store.visit(&mut |dots, place| {
        let at = Located::<S>::new(dots, store.entry(dots.first(), &place), &shape);
        let visibility = at.ask(store, Detail::Around).visibility;
        if visibility.hidden == Some(Hidden::Removed) {
            remains.push((visibility.origin.unwrap_or(dots.first()), dots));
        }
    });
}

impl<S: DotStore> Causal<S> {
    /// Copies this state as if it had never seen the hidden entries, apart from those of `writer`, nor the dots of `unseen`.
    pub(crate) fn never_hidden(&self, shape: &Shape, writer: Option<ReplicaId>, mut unseen: DotSet) -> Self {
        let hidden = HiddenEntries::find(&self.held, shape, &|_| true);
        unseen.union_with(&hidden.of_other_types);
        unseen.union_with(&hidden.red);
        for (_, dots) in hidden.removable {
            if Some(dots.first().replica()) != writer {
                unseen.insert_dots(dots);
            }
        }
        self.without_dots(&unseen)
    }

    /// Copies this state as if it had never seen these dots.
    fn without_dots(&self, unseen: &DotSet) -> Self {
        let seen = self.seen.difference(unseen);
        let mut copy = Self::with_seed(self.hash_seed());
        copy.merge(Delta { own: seen.clone(), ..self.restrict(&seen) });
        copy
    }

    /// Copies this state without the entries that no reader with this shape sees, and without those of `left_out`.
    pub(crate) fn visible_copy(&self, shape: &Shape, packed_arrays: PackedArrays, left_out: &DotSet) -> Self {
        let mut hidden = HiddenEntries::find(&self.held, shape, &|_| true);

        // The copy has not even seen red entries and those of other types. So merging it back takes nothing from
        // programs with another schema.
        let mut unseen = left_out.clone();
        unseen.union_with(&hidden.of_other_types);
        unseen.union_with(&hidden.red);
        let mut copy = self.without_dots(&unseen);
        hidden.removable.retain(|(_, dots)| !left_out.contains(dots.first()));
        hidden.packed_arrays.retain(|(dots, _)| !left_out.contains(dots.first()));

        // A packed array is rewritten by writing its cleaned entry, and removing the old one.
        let rewritten = match packed_arrays {
            PackedArrays::Keep => Vec::new(),
            PackedArrays::Rewrite => core::mem::take(&mut hidden.packed_arrays),
        };
        for (dots, _) in &rewritten {
            hidden.removable.push((None, *dots));
        }

        if !hidden.removable.is_empty() {
            // The writer id is derived from the data, so that equal states give equal copies, and different ones share
            // no new dot.
            let removed = DotSet::from_iter(hidden.removable.iter().map(|(_, dots)| *dots));
            let writer = ReplicaId::from_u128(copy.content_digest() ^ u128::from(removed.digest()));
            copy.edit_root(&mut Writer::new(writer), &mut |root| {
                for (_, entry) in &rewritten {
                    root.put_copy(entry.clone());
                }
                hidden.retire(root);
            });
        }
        copy
    }
}
