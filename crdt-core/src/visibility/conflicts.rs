//! Tells of edits that are hidden by concurrent ones.

use alloc::vec::Vec;

use super::removals::Removals;
use super::{Located, Sender, add_near, part_of};
use crate::data::shape::Shape;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::Indexed;
use crate::{Causal, Delta, Dot, DotSet, DotStore, Kind, Merge as _, Path};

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
    /// A dot of the hidden edit. [`Authors`](crate::Authors) leads from it to a user.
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
    /// edited field in this way when another result of a [`Migration`](crate::Migration) has replaced it.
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
    /// The hidden entries that it has met.
    pub(super) told: DotSet,
    /// Those of them that only a value of their own writer hides. If that loses, they join its report, as they do in a later look.
    pub(super) replaced: DotSet,
    pub(super) removals: Removals,
    pub(crate) has_all_fields: bool,
}

impl ConflictWatch {
    /// Watches what this shape shows.
    #[must_use]
    pub fn new(shape: Shape) -> Self {
        Self {
            shape,
            told: DotSet::new(),
            replaced: DotSet::new(),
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
        self.among(state, &state.live(), &Indexed::with_seed(0), None, &|_, _| false)
    }

    /// Merges a delta, and returns the conflicts that this causes. Takes time in what the delta changes.
    ///
    /// A delta does not say what its writer had seen. So a removal that has lost is reported only by a replica of crdt-sync.
    pub fn merge<S: DotStore>(&mut self, state: &mut Causal<S>, delta: &Delta<S>) -> Vec<Conflict> {
        let merging = Self::before(state, delta);
        state.merge(delta);
        self.after(state, &merging)
    }

    /// The first half of [`merge`](Self::merge): the entries that will go, and the dots that will come.
    #[doc(hidden)]
    #[must_use]
    pub fn before<S: DotStore>(state: &Causal<S>, delta: &Delta<S>) -> (Causal<S>, DotSet) {
        let mut fresh = delta.own().difference(&state.seen);
        // A repair lists the dot of a removal as retired, and that dot names the remover.
        fresh.union_with(&delta.retired().difference(&state.seen));
        (part_of(&state.held, &state.moves_of(delta).removed), fresh)
    }

    /// The second half.
    #[doc(hidden)]
    pub fn after<S: DotStore>(&mut self, state: &Causal<S>, merging: &(Causal<S>, DotSet)) -> Vec<Conflict> {
        self.after_from(state, merging, None)
    }

    /// The second half, for a delta that has come in causal order from this sender.
    #[doc(hidden)]
    pub fn after_from<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        (gone, fresh): &(Causal<S>, DotSet),
        sender: Option<&Sender>,
    ) -> Vec<Conflict> {
        let remover = fresh.only_run().and_then(|(writer, _, last)| Dot::new(writer, last));
        let mut near = fresh.clone();
        add_near(&state.held.store, (&state.held, fresh), false, &mut near);
        add_near(&state.held.store, (&gone.held, &gone.seen), true, &mut near);

        let is_concurrent = |mark, cover| {
            sender.is_some_and(|sender| match (fresh.contains(mark), fresh.contains(cover)) {
                (true, false) => true,
                (false, true) => sender.has_missed(mark),
                _ => false,
            })
        };

        let mut conflicts = self.among(state, &near, &gone.held, remover, &is_concurrent);
        if let Some(sender) = sender {
            self.add_lost_removals(state, (gone, fresh, remover), sender, &mut conflicts);
        }
        if !gone.seen.is_empty() {
            // Whoever has missed the first of these dots has missed the removal.
            self.note_removal(gone.encode(), &gone.seen, remover.and(fresh.iter().next()));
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
            is_replaced && at.path == conflict.path
        };
        state.held.entry(conflict.dot).is_some_and(is_value)
    }
}
