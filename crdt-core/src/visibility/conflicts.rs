//! The public types of conflict reports, and the steps in which a watch follows a merge.
//!
//! A watch reports each hidden edit once, in the merge that hides it. Before the merge, it copies the entries that will
//! go. After the merge, it examines only the entries that came, and those next to any that came or went.
//!
//! ```text
//! Ann has typed ", green" in the card "Tea". Bob's delta, which removes the card, arrives.
//!
//! before:  copy the card's insertion and "Tea"
//! after:   the removed insertion leads to ", green", which is hidden now. Report it, with the copied entries.
//! ```
//!
//! `report.rs` builds the reports of hidden entries, and `cleared.rs` those of removals that have lost.

use alloc::vec::Vec;

use super::cleared::Merged;
use super::removals::Removals;
use super::{Action, Located, Sender, add_affected, part_of};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::Path;
use crate::data::shape::Shape;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::Indexed;
use crate::state::query::Detail;
use crate::state::store::DotStore;
use crate::{Causal, Delta, Merge as _};

/// What one writer wrote at one place, and no reader sees because of a concurrent edit.
///
/// ```
/// use crdt_core::conflicts::ConflictKind;
/// use crdt_core::{Causal, EditError, LwwRegister, Merge, ReplicaId, Timestamp, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b) = (Causal::<LwwRegister<String>>::new(), Causal::<LwwRegister<String>>::new());
/// let _ = a.edit(&mut alice, |day| day.write(Timestamp::new(1, 0), "Monday"));
/// a.merge(b.edit(&mut bob, |day| day.write(Timestamp::new(2, 0), "Friday")).0);
///
/// let lost = a.conflicts().remove(0);
/// assert_eq!((lost.kind, lost.written.to_value(), lost.shown.to_value()), (ConflictKind::Overruled, "Monday".into(), "Friday".into()));
/// let _ = a.try_edit(&mut alice, |day| lost.write_again(day, Timestamp::new(3, 0)))?;
/// assert!(a.get().unwrap() == "Monday" && a.conflicts().is_empty());
/// # Ok::<(), EditError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Conflict {
    /// What has happened.
    pub kind: ConflictKind,
    /// The place. If several edits in one item are hidden, it is the innermost place around them.
    pub path: Path,
    /// What was written. Of a text or a set, this is only the hidden part. A move reads as `{ index }` or `{ parent, index }`, and a
    /// style as `{ key: value }`.
    pub written: Snapshot,
    /// What shows instead, in the same form.
    pub shown: Snapshot,
    /// A dot of the hidden edit. [`Authors`](crate::archive::Authors) leads from it to a user.
    pub dot: Dot,
    /// A dot of the edit that hides it, if that is known.
    pub winner: Option<Dot>,
    /// All that [`Edit::write_again`](crate::Edit::write_again) needs. Store it to offer that after a restart. It is empty for
    /// [the conflict of a form](Shape::assign_reporting).
    pub edit: Vec<u8>,
}

/// The kinds of [`Conflict`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ConflictKind {
    /// A concurrent write has won, against another write or against the removal of a value. A replica of crdt-sync also reports an
    /// edited field in this way when another result of a [`Migration`](crate::migrations::Migration) has replaced it.
    Overruled,
    /// What it was written in was removed or replaced.
    Removed,
    /// A concurrent edit has overruled a move.
    Moved,
    /// Somebody else has moved the node, too. The stored data does not tell whether they had seen this move.
    MovedAgain,
    /// A mark or an attribute of a rich text has lost, wholly or in part, or its text is gone.
    Styled,
}

impl<S: DotStore> Causal<S> {
    /// Returns the hidden edits that this state still holds. It visits all entries. Later edits sweep some away, so use a
    /// [`ConflictWatch`] to miss none.
    #[must_use]
    pub fn conflicts(&self) -> Vec<Conflict> {
        ConflictWatch::new(S::plain_shape()).look(self)
    }
}

/// Tells of each conflict of one state once, in the merge that causes it.
///
/// It keeps the entries that those merges remove, up to 4 MiB, so that [an item can come back whole](Self::complete).
#[derive(Clone, Debug)]
pub struct ConflictWatch {
    pub(crate) shape: Shape,
    /// The hidden entries that it has found, and so does not report again.
    pub(super) known_hidden: DotSet,
    /// The known hidden entries that only a value of their own writer hides. They have no report. If that value loses,
    /// they join its report, as they do in a later look.
    pub(super) superseded: DotSet,
    pub(super) removals: Removals,
    /// See [`report_all_fields`](Self::report_all_fields).
    pub(crate) has_all_fields: bool,
}

impl ConflictWatch {
    /// Watches what this shape shows.
    #[must_use]
    pub fn new(shape: Shape) -> Self {
        Self {
            shape,
            known_hidden: DotSet::new(),
            superseded: DotSet::new(),
            removals: Removals::default(),
            has_all_fields: false,
        }
    }

    /// Also reports the [whole fields](Conflict::is_whole_field) outside its shape, to be stored for a program that has them.
    #[doc(hidden)]
    pub fn report_all_fields(&mut self) {
        self.has_all_fields = true;
    }

    /// Returns the conflicts that it has not told of yet. It visits all entries, so call it once, after loading.
    pub fn look<S: DotStore>(&mut self, state: &Causal<S>) -> Vec<Conflict> {
        // Without a merge, nothing was removed, and no two marks are known to be concurrent.
        self.report_hidden(state, &state.live(), &Indexed::with_seed(0), None, &|_, _| false)
    }

    /// Merges a delta, and returns the conflicts that this causes. Takes time in what the delta changes.
    ///
    /// A delta does not say what its writer had seen. So a removal that has lost is reported only by a replica of crdt-sync.
    pub fn merge<S: DotStore>(&mut self, state: &mut Causal<S>, delta: &Delta<S>) -> Vec<Conflict> {
        let merging = Self::before(state, delta);
        state.merge(delta);
        self.after(state, &merging)
    }

    /// Prepares the first half of a [`merge`](Self::merge). Returns the entries that will go, and the dots that will
    /// come.
    #[doc(hidden)]
    #[must_use]
    pub fn before<S: DotStore>(state: &Causal<S>, delta: &Delta<S>) -> (Causal<S>, DotSet) {
        let mut fresh = delta.own().difference(&state.seen);
        // A repair lists the dot of a removal as retired, and that dot names the remover.
        fresh.union_with(&delta.retired().difference(&state.seen));
        (part_of(&state.held, &state.moves_of(delta).removed), fresh)
    }

    /// Returns the conflicts of a merge that has just been made. `merging` is the result of [`before`](Self::before).
    #[doc(hidden)]
    pub fn after<S: DotStore>(&mut self, state: &Causal<S>, merging: &(Causal<S>, DotSet)) -> Vec<Conflict> {
        self.after_from(state, merging, None)
    }

    /// Like [`after`](Self::after), for a delta that has come in causal order from this sender. That also reveals
    /// removals that have lost, and more of the marks that have lost in part.
    #[doc(hidden)]
    pub fn after_from<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        (removed, fresh): &(Causal<S>, DotSet),
        sender: Option<&Sender>,
    ) -> Vec<Conflict> {
        // Only if one writer has made the whole delta is it known who has removed something.
        let remover = fresh.only_run().and_then(|(writer, _, last)| Dot::new(writer, last));

        let mut affected = fresh.clone();
        add_affected(&state.held.store, &state.held, fresh, Action::Added, &mut affected);
        add_affected(&state.held.store, &removed.held, &removed.seen, Action::Removed, &mut affected);

        let is_concurrent = |mark, cover| {
            sender.is_some_and(|sender| match (fresh.contains(mark), fresh.contains(cover)) {
                // Deltas come in causal order, so the cover that was here first cannot have seen the mark.
                (true, false) => true,
                (false, true) => sender.has_missed(mark),
                _ => false,
            })
        };

        let mut conflicts = self.report_hidden(state, &affected, &removed.held, remover, &is_concurrent);
        if let Some(sender) = sender {
            self.add_lost_removals(state, &Merged { removed, fresh, remover, sender }, &mut conflicts);
        }

        if !removed.seen.is_empty() {
            // Whoever has missed the first of the fresh dots has missed the removal.
            self.note_removal(removed.encode(), &removed.seen, remover.and(fresh.iter().next()));
        }
        conflicts
    }

    /// Whether a conflict is about a whole value or a move, which the next one of its writer at that place replaces.
    #[doc(hidden)]
    #[must_use]
    pub fn is_whole_value<S: DotStore>(&self, state: &Causal<S>, conflict: &Conflict) -> bool {
        let is_value = |entry| {
            let at = Located::<S>::new(conflict.dot.into(), entry, &self.shape);
            let is_replaced = match conflict.kind {
                ConflictKind::Removed => at.kind == Kind::LwwRegister,
                _ => matches!(at.kind, Kind::LwwRegister | Kind::LwwMap | Kind::OrMap | Kind::List | Kind::Tree),
            };
            let is_tuple = || at.ask(&state.held.store, Detail::Entry).visibility.is_of_lost_tuple;
            is_replaced && (at.path == conflict.path || is_tuple())
        };
        state.held.entry(conflict.dot).is_some_and(is_value)
    }
}
