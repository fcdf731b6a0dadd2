//! Takes out what no reader sees.

use alloc::vec::Vec;

use super::Located;
use crate::collections::sort::Sort as _;
use crate::data::shape::Shape;
use crate::state::indexed::Indexed;
use crate::state::indexed::runs_among;
use crate::state::query::{Detail, Hidden};
use crate::{Causal, Delta, Dot, DotRun, DotSet, DotStore, Edit, Kind, Merge as _, Path, ReplicaId, Step, Writer};

/// The hidden entries of a state.
pub(crate) struct Unseen<S: DotStore> {
    /// Each with its [origin](super::Visibility::origin).
    entries: Vec<(Option<Dot>, DotRun)>,
    /// What stays of those that are hidden in part.
    rest: Vec<(DotRun, S::Entry)>,
    of_other_types: DotSet,
    red: DotSet,
    kept: Vec<Path>,
}

impl<S: DotStore> Unseen<S> {
    fn new(held: &Indexed<S>, shape: &Shape, is_meant: &dyn Fn(&[Step]) -> bool) -> Self {
        let of_other_types = DotSet::new();
        let red = DotSet::new();
        let mut all = Self { entries: Vec::new(), rest: Vec::new(), of_other_types, red, kept: Vec::new() };
        Located::each(held, &held.live.to_dot_set(), shape, &mut |at| {
            if is_meant(&at.path) {
                all.add(&at, &held.store);
            }
        });
        all.kept.order();
        all.kept.dedup();
        all
    }

    fn add(&mut self, at: &Located<S>, store: &S) {
        let (mut asked, mut rest) = at.ask(store, Detail::Entry);
        if asked.hidden.is_none() && asked.is_in_json {
            (asked, rest) = at.ask(store, Detail::All);
        }

        // Where something was moved is no content, and a node may need it again.
        let is_move = asked.values.is_some() && at.kind != Kind::RichText;
        let hidden = asked.hidden.filter(|_| !is_move);
        // The last step may be the secret.
        let own = at.path.len() - usize::from(matches!(at.kind, Kind::LwwMap | Kind::GSet | Kind::OrSet | Kind::RwSet));
        let mut keep = |steps: usize| self.kept.push(at.path[..steps.min(own)].to_vec());
        if at.fit.is_red && (hidden.is_some() || at.fit.is_other_type) {
            self.red.insert_dots(at.dots);
            keep(own);
        } else if at.fit.is_other_type {
            self.of_other_types.insert_dots(at.dots);
        } else if hidden == Some(Hidden::InPart) {
            keep(own);
            self.rest.push((at.dots, rest));
        } else if hidden.is_some() {
            self.entries.push((asked.origin, at.dots));
        } else if let Some(steps) = at.fit.leaves_at.or(asked.is_unclear.then_some(1))
            && !matches!(at.path.first(), Some(Step::Field(name)) if ["$authors", "$migrations", crate::Document::VOTERS].contains(&name.as_str()))
        {
            keep(steps);
        }
    }

    fn retire(&self, edit: &mut Edit<'_, S>) {
        for (origin, dots) in &self.entries {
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
        let unseen = Unseen::new(self.held(), shape, is_meant);
        unseen.retire(self);
        runs_among(self.held(), &unseen.of_other_types).into_iter().for_each(|dots| self.retire_hidden(dots));
        unseen.kept
    }

    /// Removes what others wrote into whole items, nodes and JSON while those were being removed. No reader sees that, but it stays
    /// in the state until a later edit nearby. This visits all entries.
    pub fn sweep_hidden(&mut self) {
        self.sweep(add_remains);
    }
}

fn add_remains<S: DotStore>(store: &S, remains: &mut Vec<(Dot, DotRun)>) {
    let shape = S::plain_shape();
    store.visit(&mut |dots, place| {
        let visibility =
            Located::<S>::new(dots, store.entry(dots.first(), &place), &shape).ask(store, Detail::Around).0;
        remains.extend(
            (visibility.hidden == Some(Hidden::Removed)).then(|| (visibility.origin.unwrap_or(dots.first()), dots)),
        );
    });
}

impl<S: DotStore> Causal<S> {
    /// Whether [`Edit::sweep_hidden`] would remove something. This visits all entries.
    #[must_use]
    pub fn has_hidden(&self) -> bool {
        let mut hidden = Vec::new();
        add_remains(&self.held.store, &mut hidden);
        hidden.iter().any(|(item, _)| self.seen.contains(*item))
    }

    /// Makes a copy for other people, without what [`Edit::erase_hidden`] removes, and without the replaced numbers of packed
    /// arrays. It writes those arrays anew, so take a clone for a fork that you will merge back.
    #[must_use]
    pub fn without_hidden(&self, shape: &Shape) -> Self {
        self.shown(shape, true)
    }

    pub(crate) fn shown(&self, shape: &Shape, repacks: bool) -> Self {
        let mut unseen = Unseen::new(&self.held, shape, &|_| true);
        let mut copy = Self::with_seed(self.hash_seed());
        // The copy has not seen these, so merging it back takes nothing from programs with another schema.
        let own = self.seen.difference(&unseen.of_other_types).difference(&unseen.red);
        copy.merge(Delta { own: own.clone(), ..self.restrict(&own) });

        let repacked = if repacks { core::mem::take(&mut unseen.rest) } else { Vec::new() };
        repacked.iter().for_each(|(dots, _)| unseen.entries.push((None, *dots)));
        if !unseen.entries.is_empty() {
            let removed = DotSet::from_iter(unseen.entries.iter().map(|(_, dots)| *dots));
            let writer = ReplicaId::from_u128(copy.content_digest() ^ u128::from(removed.digest()));
            copy.edit_root(&mut Writer::new(writer), &mut |root| {
                repacked.iter().for_each(|(_, entry)| root.put(entry.clone()));
                unseen.retire(root);
            });
        }
        copy
    }
}
