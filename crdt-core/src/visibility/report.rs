//! Builds the reports of hidden entries.

use alloc::vec::Vec;

use super::{Conflict, ConflictKind, ConflictWatch, Located, part_of};
use crate::collections::sort::Sort as _;
use crate::data::snapshot::Snapshot;
use crate::state::indexed::{Indexed, first_entry};
use crate::state::query::{Detail, Hidden};
use crate::types::json::shown::is_of_seed;
use crate::types::view;
use crate::{Causal, Dot, DotRun, DotSet, DotStore, Kind, Path, Step};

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
