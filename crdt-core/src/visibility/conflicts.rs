//! Tells of edits that are hidden by concurrent ones.

use alloc::vec::Vec;

use super::{Located, add_near};
use crate::collections::nested::Nested as _;
use crate::collections::sort::Sort as _;
use crate::data::shape::Shape;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::Indexed;
use crate::state::indexed::first_entry;
use crate::state::query::{Detail, Hidden};
use crate::types::json::shown::is_of_seed;
use crate::types::view;
use crate::{Causal, Delta, Dot, DotRun, DotSet, DotStore, Kind, Merge as _, Path, ReplicaId, Step, Writer};

/// What one writer wrote at one place, and no reader sees because of a concurrent edit.
///
/// ```
/// use crdt_core::{Causal, ConflictKind, EditError, LwwRegister, Merge, ReplicaId, Timestamp, Writer};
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
    /// A concurrent write has won.
    Overruled,
    /// What it was written in was removed or replaced.
    Removed,
    /// A concurrent edit has overruled a move.
    Moved,
    /// Somebody else has moved the node, too. The stored data does not tell whether they had seen this move.
    MovedAgain,
    /// A mark or an attribute of a rich text has lost, or its text is gone.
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
#[derive(Clone, Debug)]
pub struct ConflictWatch {
    shape: Shape,
    told: DotSet,
}

/// A hidden entry, with the path of the outermost hidden thing around it.
struct Lost {
    root: Path,
    /// Moves and styles are told one by one.
    alone: Option<Dot>,
    dots: DotRun,
    path: Path,
}

impl ConflictWatch {
    /// Watches what this shape shows.
    #[must_use]
    pub fn new(shape: Shape) -> Self {
        Self { shape, told: DotSet::new() }
    }

    /// Returns the conflicts that it has not told of yet. It visits all entries, so call it once, after loading.
    pub fn look<S: DotStore>(&mut self, state: &Causal<S>) -> Vec<Conflict> {
        self.among(state, &state.live(), &Indexed::with_seed(0), None)
    }

    /// Merges a delta, and returns the conflicts that this causes. Takes time in what the delta changes.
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
    pub fn after<S: DotStore>(&mut self, state: &Causal<S>, (gone, fresh): &(Causal<S>, DotSet)) -> Vec<Conflict> {
        let mut near = fresh.clone();
        add_near(&state.held.store, (&state.held, fresh), false, &mut near);
        add_near(&state.held.store, (&gone.held, &gone.seen), true, &mut near);
        self.among(state, &near, &gone.held, fresh.only_run().and_then(|(writer, _, last)| Dot::new(writer, last)))
    }

    /// Those of some entries that are hidden in the state, by root and writer.
    fn lost<S: DotStore>(&self, state: &Causal<S>, held: &Indexed<S>, dots: &DotSet, detail: Detail) -> Vec<Lost> {
        let mut lost = Vec::new();
        Located::each(held, dots, &self.shape, &mut |at| {
            let (visibility, root) = at.ask(&state.held.store, detail);
            let root = || Located::<S>::new(at.dots, root, &self.shape).path;
            let is_told = detail == Detail::Around || at.fit.leaves_at.is_none() && !is_of_seed(at.dots.first());
            if is_told
                && visibility.hidden.is_some_and(|hidden| hidden != Hidden::Tombstone)
                && visibility.origin.is_none_or(|origin| state.seen.contains(origin))
            {
                lost.push(Lost {
                    root: root(),
                    alone: visibility.values.map(|_| at.dots.first()),
                    dots: at.dots,
                    path: at.path,
                });
            }
        });
        lost.order_by(|one, other| {
            (&one.root, one.alone, one.dots.first()).cmp(&(&other.root, other.alone, other.dots.first()))
        });
        lost
    }

    fn among<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        dots: &DotSet,
        gone: &Indexed<S>,
        remover: Option<Dot>,
    ) -> Vec<Conflict> {
        let lost = self.lost(state, &state.held, &dots.difference(&self.told), Detail::Entry);
        let removed =
            if lost.is_empty() { Vec::new() } else { self.lost(state, gone, &gone.live.to_dot_set(), Detail::Around) };
        let dots_of = |group: &[Lost]| DotSet::from_iter(group.iter().map(|lost| lost.dots));
        self.told.union_with(&dots_of(&lost));
        let is_one = |one: &Lost, other: &Lost| {
            (&one.root, one.alone, one.dots.first().replica())
                == (&other.root, other.alone, other.dots.first().replica())
        };
        let conflict = |group: &[Lost]| {
            let Lost { root, dots, path, .. } = &group[0];
            let shared = |other: &Lost| path.iter().zip(&other.path).take_while(|(one, other)| one == other).count();
            let mut path = path[..group.iter().map(shared).min()?].to_vec();
            path.pop_if(|step| matches!(step, Step::Element(_)));
            let at = Located::<S>::new(*dots, first_entry(&state.held, *dots), &self.shape);
            let visibility = at.ask(&state.held.store, Detail::All).0;
            let kind = match (visibility.hidden?, &visibility.values) {
                (_, Some(_)) if at.kind == Kind::RichText => ConflictKind::Styled,
                (Hidden::Outranked, _) => ConflictKind::MovedAgain,
                (_, Some(_)) => ConflictKind::Moved,
                (Hidden::Removed, None) => ConflictKind::Removed,
                _ => ConflictKind::Overruled,
            };
            // What this merge has removed with the item comes back with it.
            let around =
                &removed[removed.partition_point(|it| it.root < *root)..removed.partition_point(|it| it.root <= *root)];
            let parts = [part_of(&state.held, &dots_of(group)), part_of(gone, &dots_of(around))];
            let edit = super::rewrite::encode(&parts);
            let [own, _] = parts;
            let read = || [own, part_of(&state.held, &visibility.blockers)].map(|part| self.read(part, &path));
            let [written, shown] = visibility.values.map_or_else(read, |values| values.map(Snapshot::from));
            let winner = visibility.winner.or(remover.filter(|_| !around.is_empty()));
            (written != shown || kind == ConflictKind::Removed).then_some(Conflict {
                kind,
                path,
                written,
                shown,
                dot: dots.first(),
                winner,
                edit,
            })
        };
        lost.chunk_by(is_one).filter_map(conflict).into_vec()
    }

    /// What some entries alone would show at a place.
    fn read<S: DotStore>(&self, mut part: Causal<S>, path: &[Step]) -> Snapshot {
        let dots = part.seen.clone();
        part.edit_root(&mut Writer::new(ReplicaId::from_u128(0)), &mut |root| {
            _ = root.bring_into_view(&self.shape, &dots)
        });
        let read = view::with(&self.shape, Some(&part.held.store), |root| {
            path.iter().try_fold(root, |at, step| at.below(step)).map(|at| at.read())
        });
        read.flatten().unwrap_or_default()
    }
}

/// A state that has seen nothing but these entries.
fn part_of<S: DotStore>(held: &Indexed<S>, dots: &DotSet) -> Causal<S> {
    let mut part = Indexed::with_seed(held.live.seed());
    held.live.among(dots, |dots, place| part.copy_in(dots, &held.store, place));
    Causal { seen: part.live.to_dot_set(), held: part }
}
