//! Writes a reported edit again, or dismisses it.
//!
//! A hidden entry cannot be made to show. So writing it again is a new edit: it removes the hidden entries, writes
//! copies of them and of the removed items around them, and then removes whatever would still hide the copies.
//!
//! ```text
//! Ann's ", green" is hidden, as Bob has removed the card "Tea".
//!
//! write again:  remove ", green"; write copies of the card's insertion, of "Tea" and of ", green"
//! dismiss:      remove ", green"
//! ```
//!
//! `stored.rs` describes the `entries` and the `context` of a reported edit.
//!
//! The *blockers* of an entry show instead of it, and its *covers* are the marks that show in place of it or of a part
//! of it.

use alloc::vec::Vec;

use super::cleared::visit_place_of;
use super::stored::StoredEdit;
use super::{Action, Conflict, Located, Verdict, add_affected};
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, Kind};
use crate::collections::sort::Sort as _;
use crate::data::change::{Path, Step};
use crate::data::shape::Shape;
use crate::state::indexed::runs_among;
use crate::state::query::{Detail, Hidden, Visibility};
use crate::state::store::DotStore;
use crate::{Causal, Document, Edit, EditError, ReplicaId, Timestamp, Writer};

/// The most lost parts of one mark that a dismissal covers. It ends the loop where a peer's mark has the highest rank,
/// and so cannot be outranked.
const LOST_PARTS_MAX: usize = 1_024;

/// The most steps that bringing one entry into view may take. Each level of its path needs only a few.
const UNCOVER_ROUNDS_MAX: usize = 4 * DEPTH_MAX;

impl Conflict {
    /// Writes it again as a new edit; see [`Edit::write_again`]. For a form's conflict, a removed item around the path comes back
    /// with this edit alone, unless [`removed_around`](crate::conflicts::ConflictWatch::removed_around) has brought it back whole.
    ///
    /// # Errors
    /// As that.
    pub fn write_again<'a, S: DotStore>(
        &self,
        root: &mut impl AsMut<Edit<'a, S>>,
        stamp: Timestamp,
    ) -> Result<(), EditError> {
        if self.edit.is_empty() {
            return self.assign_again(root.as_mut(), stamp);
        }
        root.as_mut().write_again(&S::plain_shape(), &self.edit, stamp)
    }

    /// Whether a stored edit lies wholly outside a shape. Only a program with another schema can report it.
    #[doc(hidden)]
    #[must_use]
    pub fn is_outside(shape: &Shape, edit: &[u8]) -> bool {
        let Some(stored) = StoredEdit::<Document>::decode(edit) else { return false };
        let mut is_outside = true;
        for part in [&stored.entries, &stored.context] {
            Located::each(&part.held, &part.seen, shape, &mut |at| is_outside &= at.fit.leaves_at.is_some());
        }
        is_outside
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes the [`edit`](Conflict::edit) of a conflict again, in place of what shows. An item that it lies in comes back: whole
    /// if a [`ConflictWatch`](crate::conflicts::ConflictWatch) saw it go, and else with this edit alone.
    ///
    /// It leaves out a move that would close a cycle or whose parent is gone, and a style whose text is gone.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] if the bytes are no such edit, or if nothing else is left of it. A part may be written then, so call
    /// it in [`try_edit`](Causal::try_edit).
    ///
    /// # Panics
    /// If this is not the cursor that the edit, or its history, passed to its closure.
    pub fn write_again(&mut self, shape: &Shape, edit: &[u8], stamp: Timestamp) -> Result<(), EditError> {
        let stored = StoredEdit::<S>::decode(edit).ok_or(EditError::NoSuchNode)?;
        if stored.is_replacement() {
            return self.replace_field(&stored);
        }

        // A mark that counts as removed, and yet has covers, is left only below later marks of its own writer. Its copy
        // would replace those.
        let StoredEdit { entries, context } = &stored;
        let outdated = self.filter_by_visibility(shape, &entries.seen, &|visibility| {
            visibility.hidden == Some(Hidden::Removed) && !visibility.covers.is_empty()
        });
        if !outdated.is_empty() && outdated == entries.seen {
            return Err(EditError::NoSuchNode);
        }

        // A lost removal is simply made again. It has no entries, so the later steps find nothing to do.
        let missing_context = if stored.is_lost_removal() {
            self.clear_places_of(shape, context);
            DotSet::new()
        } else {
            self.missing_context(shape, &stored)
        };

        // Remove the originals, which ends their conflict. A mark that has lost in part goes, too, and is copied whole.
        self.drop_hidden(shape, &entries.seen);
        let covered = self.filter_by_visibility(shape, &entries.seen, &|visibility| !visibility.covers.is_empty());
        self.retire_runs(&runs_among(self.held(), &covered));

        // The items around the edit come back with their old times.
        let restored = self.put_copies(&context.held, &missing_context, None)?;

        // Copy the entries that are gone. All copies get one time, so those that had lost to another part of the edit
        // could win now, and are left out.
        let superseded = entries.clone().reveal(shape, Hidden::Overruled).still_hidden;
        let to_copy = entries.seen.difference(&self.live_among(&entries.seen)).difference(&superseded);
        let copies = self.put_copies(&entries.held, &to_copy, Some(stamp))?;
        let mut written = self.bring_into_view(shape, &copies)?;

        // The context may have entries of another value at the same place. A copy that stays out of view would be
        // reported as an edit of this writer.
        let still_hidden =
            self.filter_by_visibility(shape, &restored, &|visibility| visibility.hidden == Some(Hidden::Removed));
        self.retire_runs(&runs_among(self.held(), &still_hidden));
        written.union_with(&restored);

        // The writer has seen what showed before, so that is replaced and is no new conflict.
        let mut rivals = DotSet::new();
        add_affected(&self.held().store, self.held(), &written, Action::Added, &mut rivals);
        let losers =
            self.filter_by_visibility(shape, &rivals, &|visibility| visibility.hidden == Some(Hidden::Overruled));
        self.retire_runs(&runs_among(self.held(), &losers));
        Ok(())
    }

    /// Removes all that is now at the places of the entries of `winners`. This repeats a removal that had lost to them.
    fn clear_places_of(&mut self, shape: &Shape, winners: &Causal<S>) {
        let mut to_retire = Vec::new();
        Located::each(&winners.held, &winners.seen, shape, &mut |at| {
            visit_place_of(self.held(), &winners.held, &at, shape, &mut |other| to_retire.push(other.dots));
        });
        self.retire_runs(&to_retire);
    }

    /// Returns the entries of a stored edit's context that have to be copied, because the item that they lie in is
    /// still gone. The context holds what was removed around the hidden `entries`.
    fn missing_context(&self, shape: &Shape, StoredEdit { entries, context }: &StoredEdit<S>) -> DotSet {
        let mut registers = Vec::<Path>::new();
        Located::each(&entries.held, &entries.seen, shape, &mut |at| {
            registers.extend((at.kind == Kind::LwwRegister).then_some(at.path))
        });
        registers.order_by(|one, other| one.cmp(other));

        // Where the edit writes a register of JSON, it has a whole value. What was removed below that belongs to an
        // earlier one.
        let is_of_earlier_value = |path: &[Step]| {
            (0..path.len()).any(|len| registers.binary_search_by(|register| register[..].cmp(&path[..len])).is_ok())
        };

        let mut missing = DotSet::new();
        Located::each(&context.held, &context.seen, shape, &mut |at| {
            let verdict = at.ask_with(&self.held().store, Some(&context.held.store), at.query(Detail::Around));
            if !is_of_earlier_value(&at.path) && verdict.visibility.hidden.is_some() {
                missing.insert_dots(at.dots);
            }
        });
        missing
    }

    /// Drops the [`edit`](Conflict::edit) of a conflict, as far as it is still hidden. Then no replica finds it any more.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] if the bytes are no such edit.
    ///
    /// # Panics
    /// As [`write_again`](Self::write_again).
    pub fn dismiss(&mut self, shape: &Shape, edit: &[u8]) -> Result<(), EditError> {
        let stored = StoredEdit::<S>::decode(edit).ok_or(EditError::NoSuchNode)?;
        // The state holds nothing of a replacement that could be dropped.
        if stored.is_replacement() {
            return Ok(());
        }

        self.drop_hidden(shape, &stored.entries.seen);

        // The rest of a mark that has lost in part stays. A later mark on each lost part, with the winner's value, ends
        // the conflict.
        for dots in runs_among(self.held(), &stored.entries.seen) {
            for _ in 0..LOST_PARTS_MAX {
                let Some(entry) = self.held().entry(dots.first()) else { break };
                let at = Located::<S>::new(dots, entry, shape);
                let query = Visibility { confirms: true, ..at.query(Detail::Entry) };
                let Verdict { visibility, rewritten: confirmation } = at.ask_with(&self.held().store, None, query);
                let has_lost_part = visibility.winner.is_some() && !visibility.covers.is_empty();
                if !has_lost_part {
                    break;
                }
                self.put_copy(confirmation);
            }
        }
        Ok(())
    }

    /// Removes the hidden entries among `dots`, so that no undo puts them back. Tombstones stay, as they still win
    /// against writes.
    fn drop_hidden(&mut self, shape: &Shape, dots: &DotSet) {
        let hidden = self.filter_by_visibility(shape, dots, &|visibility| {
            visibility.hidden.is_some_and(|hidden| hidden != Hidden::Tombstone)
        });
        for dots in runs_among(self.held(), &hidden) {
            self.retire_hidden(dots);
        }
    }

    /// Returns those of `dots` that have an entry in the state.
    pub(super) fn live_among(&self, dots: &DotSet) -> DotSet {
        DotSet::from_iter(runs_among(self.held(), dots))
    }

    /// Asks the state whether each live entry among `dots` shows, and returns the dots whose answers `is_wanted`
    /// accepts.
    fn filter_by_visibility(&self, shape: &Shape, dots: &DotSet, is_wanted: &dyn Fn(&Visibility) -> bool) -> DotSet {
        let mut found = DotSet::new();
        Located::each(self.held(), dots, shape, &mut |at| {
            if is_wanted(&at.ask(&self.held().store, Detail::Entry).visibility) {
                found.insert_dots(at.dots);
            }
        });
        found
    }

    /// Makes the entries of `dots` show: removes what hides them, and writes the items and containers that they lie in.
    /// Returns `dots` together with the dots that it has written.
    ///
    /// It removes the entries that cannot show, such as a style whose text is gone, and fails if those are all.
    pub(crate) fn bring_into_view(&mut self, shape: &Shape, dots: &DotSet) -> Result<DotSet, EditError> {
        // These entries are never removed to uncover another one.
        let mut protected = dots.clone();
        let mut unshowable = DotSet::new();
        for run in runs_among(self.held(), dots) {
            // The store names only the outermost obstacle, so each round uncovers one level.
            for round in 0.. {
                let Some(entry) = self.held().entry(run.first()) else { break };
                let Verdict { visibility, rewritten } =
                    Located::<S>::new(run, entry.clone(), shape).ask(&self.held().store, Detail::All);
                let blockers = runs_among(self.held(), &visibility.blockers.difference(&protected));
                let is_covered = !visibility.covers.is_subset(&protected);

                match visibility.hidden {
                    // It shows, or has its effect without showing.
                    None | Some(Hidden::Tombstone | Hidden::InPart) if !is_covered => break,
                    _ if round > UNCOVER_ROUNDS_MAX => return Err(EditError::NoSuchNode),
                    _ if !blockers.is_empty() => _ = self.retire_runs(&blockers),
                    // Another part of the same edit has won.
                    _ if !visibility.blockers.is_empty() => break,
                    // The store offers no entry that would help.
                    _ if rewritten == entry => {
                        unshowable.insert_dots(run);
                        self.retire_run(run);
                    }
                    // Write the missing item or tag. For a style, the new entry is that style with a winning rank, and
                    // replaces it.
                    _ => {
                        protected.extend(self.next_dot(1));
                        self.put_copy(rewritten);
                        if visibility.values.is_some() {
                            self.retire_run(run);
                        }
                    }
                }
            }
        }

        let shows_nothing = !unshowable.is_empty() && unshowable == *dots;
        if shows_nothing { Err(EditError::NoSuchNode) } else { Ok(protected) }
    }
}

/// A part of a state whose entries were brought into view.
pub(super) struct Revealed<S: DotStore> {
    pub(super) state: Causal<S>,
    /// The entries that another entry of the same part keeps hidden.
    pub(super) still_hidden: DotSet,
}

impl<S: DotStore> Causal<S> {
    /// Brings all entries of a [part](super::part_of) into view, so that it can be read without the rest of its state.
    /// Of the entries that still lose to another one, it lists those that are hidden for this `reason`.
    pub(super) fn reveal(mut self, shape: &Shape, reason: Hidden) -> Revealed<S> {
        let dots = self.seen.clone();
        let mut still_hidden = DotSet::new();

        // The result is never merged, so any writer id will do.
        self.edit_root(&mut Writer::new(ReplicaId::from_u128(0)), &mut |root| {
            _ = root.bring_into_view(shape, &dots);
            still_hidden = root.filter_by_visibility(shape, &dots, &|visibility| {
                visibility.hidden == Some(reason) && visibility.winner.is_some()
            });
        });
        Revealed { state: self, still_hidden }
    }
}
