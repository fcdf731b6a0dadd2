//! Tells of edits that are hidden by concurrent ones.

use alloc::vec::Vec;

use super::removals::Removals;
use super::{Located, Sender, add_near, part_of};
use crate::collections::sort::Sort as _;
use crate::data::shape::Shape;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::Indexed;
use crate::state::indexed::first_entry;
use crate::state::query::{Detail, Hidden};
use crate::types::json::shown::is_of_seed;
use crate::types::view;
use crate::{Causal, Delta, Dot, DotRun, DotSet, DotStore, Kind, Merge as _, Path, Step};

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

/// A hidden entry, with the path of the outermost hidden thing around it.
pub(super) struct Lost {
    pub(super) root: Path,
    /// Tells that thing from others that have had its path.
    pub(super) origin: Option<Dot>,
    /// Moves and styles are told one by one.
    alone: Option<Dot>,
    pub(super) dots: DotRun,
    pub(super) path: Path,
    winner: Option<Dot>,
    /// Whether its own writer has hidden it, as an undo does that brings back a value with those that had lost to it.
    is_replaced: bool,
}

/// Says whether a mark and one that covers a part of it are known to be concurrent.
type Concurrency<'a> = &'a dyn Fn(Dot, Dot) -> bool;

pub(super) fn dots_of(group: &[Lost]) -> DotSet {
    DotSet::from_iter(group.iter().map(|lost| lost.dots))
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

    /// Those of some entries that are hidden in the state, by root and writer.
    fn lost<S: DotStore>(
        &self,
        state: &Causal<S>,
        (held, dots): (&Indexed<S>, &DotSet),
        detail: Detail,
        is_concurrent: Concurrency<'_>,
    ) -> Vec<Lost> {
        let mut lost = Vec::new();
        Located::each(held, dots, &self.shape, &mut |at| {
            let (visibility, root) = at.watch(&state.held.store, detail);
            let dot = at.dots.first();
            let is_told = detail == Detail::Around || at.fit.leaves_at.is_none() && !is_of_seed(dot);
            let is_rival = |cover: &Dot| cover.replica() != dot.replica() && is_concurrent(dot, *cover);
            let winner = visibility.winner.or_else(|| visibility.covers.iter().find(is_rival));
            if is_told
                && (winner.is_some() || visibility.hidden.is_some_and(|hidden| hidden != Hidden::Tombstone))
                && visibility.origin.is_none_or(|origin| state.seen.contains(origin))
            {
                lost.push(Lost {
                    root: Located::<S>::new(at.dots, root, &self.shape).path,
                    origin: visibility.origin,
                    alone: visibility.values.map(|_| dot),
                    dots: at.dots,
                    path: at.path,
                    winner,
                    is_replaced: visibility.hidden == Some(Hidden::Overruled)
                        && winner.is_some_and(|winner| winner.replica() == dot.replica()),
                });
            }
        });

        lost.order_by(|one, other| {
            (&one.root, one.alone, one.dots.first()).cmp(&(&other.root, other.alone, other.dots.first()))
        });
        lost
    }

    /// Those of some entries that lie in something which the state hides. They need not be in the state.
    pub(super) fn enclosed<S: DotStore>(&self, state: &Causal<S>, entries: (&Indexed<S>, &DotSet)) -> Vec<Lost> {
        self.lost(state, entries, Detail::Around, &|_, _| false)
    }

    pub(super) fn among<S: DotStore>(
        &mut self,
        state: &Causal<S>,
        dots: &DotSet,
        gone: &Indexed<S>,
        remover: Option<Dot>,
        is_concurrent: Concurrency<'_>,
    ) -> Vec<Conflict> {
        let mut open = dots.difference(&self.told);
        let replaced = dots.intersection(&self.replaced);
        open.union_with(&replaced);
        let mut lost = self.lost(state, (&state.held, &open), Detail::Entry, is_concurrent);
        let found = dots_of(&lost);
        self.told.union_with(&found);
        lost.retain(|lost| !lost.is_replaced);
        self.replaced.union_with(&found.difference(&dots_of(&lost)));

        let removed = if lost.is_empty() { Vec::new() } else { self.enclosed(state, (gone, &gone.live.to_dot_set())) };
        let is_one = |one: &Lost, other: &Lost| {
            (&one.root, one.alone, one.dots.first().replica())
                == (&other.root, other.alone, other.dots.first().replica())
        };
        let mut conflicts = Vec::new();
        for group in lost.chunk_by(is_one) {
            let mut rest = dots_of(group);
            if rest.is_subset(&replaced) {
                continue;
            }

            self.replaced.subtract(&rest);
            // What this merge has removed with the item comes back with it.
            let root = &group[0].root;
            let around =
                &removed[removed.partition_point(|it| it.root < *root)..removed.partition_point(|it| it.root <= *root)];
            let mut around = part_of(gone, &dots_of(around));
            let remover = remover.filter(|_| !around.seen.is_empty());
            around.seen.extend(remover);

            // Edits in two values of one place cannot show together, so each value has a report of its own.
            while !rest.is_empty() {
                let (viewed, mut apart) = part_of(&state.held, &rest).in_view(&self.shape, Hidden::Removed);
                if apart == rest {
                    apart = DotSet::new();
                }
                let own = part_of(&state.held, &rest.difference(&apart));
                let group: Vec<_> = group.iter().filter(|lost| own.seen.contains(lost.dots.first())).collect();
                conflicts.extend(self.conflict(state, &group, [&own, &around, &viewed], remover));
                rest = apart;
            }
        }
        conflicts
    }

    fn conflict<S: DotStore>(
        &self,
        state: &Causal<S>,
        group: &[&Lost],
        [own, around, viewed]: [&Causal<S>; 3],
        remover: Option<Dot>,
    ) -> Option<Conflict> {
        let Lost { dots, path, winner, .. } = group.first()?;
        let shared = |other: &&Lost| path.iter().zip(&other.path).take_while(|(one, other)| one == other).count();
        let mut path = path[..group.iter().map(shared).min()?].to_vec();
        path.pop_if(|step| matches!(step, Step::Element(_)));

        let at = Located::<S>::new(*dots, first_entry(&state.held, *dots), &self.shape);
        let visibility = at.watch(&state.held.store, Detail::All).0;
        let kind = match (visibility.hidden, &visibility.values) {
            (_, Some(_)) if at.kind == Kind::RichText => ConflictKind::Styled,
            (Some(Hidden::Outranked), _) => ConflictKind::MovedAgain,
            (_, Some(_)) => ConflictKind::Moved,
            (Some(Hidden::Removed), None) => ConflictKind::Removed,
            _ => ConflictKind::Overruled,
        };

        let read = || [self.read(viewed, &path), self.shown_by(state, &visibility.blockers, &path)];
        let [written, shown] = visibility.values.map_or_else(read, |values| values.map(Snapshot::from));
        (written != shown || kind == ConflictKind::Removed).then(|| Conflict {
            kind,
            path,
            written,
            shown,
            dot: dots.first(),
            winner: winner.or(remover),
            edit: super::rewrite::encode([own, around]),
        })
    }

    /// What some entries alone would show at a place.
    pub(super) fn shown_by<S: DotStore>(&self, state: &Causal<S>, dots: &DotSet, path: &[Step]) -> Snapshot {
        self.read(&part_of(&state.held, dots).in_view(&self.shape, Hidden::Removed).0, path)
    }

    pub(crate) fn read<S: DotStore>(&self, part: &Causal<S>, path: &[Step]) -> Snapshot {
        let read = view::with(&self.shape, Some(&part.held.store), |root| {
            path.iter().try_fold(root, |at, step| at.below(step)).map(|at| at.read())
        });
        read.flatten().unwrap_or_default()
    }
}
