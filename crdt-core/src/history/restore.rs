//! Makes a state look like one of its versions.

use alloc::vec::Vec;

use super::copies::Copies;
use super::origin::equals_of;
use super::record::{Recorder, Way, way_of};
use crate::collections::sort::Sort as _;
use crate::data::shape::Shape;
use crate::migration::LackedFields;
use crate::state::indexed::Indexed;
use crate::state::indexed::{first_entry, runs_among};
use crate::state::query::{Detail, Hidden};
use crate::types::view;
use crate::types::view::TOO_LARGE;
use crate::types::view::View;
use crate::visibility::Located;
use crate::{Causal, DotSet, DotStore, Edit, EditError, Kind, Migration, Path, Step, Timestamp};

impl<S: DotStore> Causal<S> {
    /// Edits another version of this state so that it looks like this one. It removes the newer entries, and writes copies of
    /// the missing ones. Concurrent edits stay, and items and nodes keep their ids. A [`History`](crate::History) can record it.
    /// What looks the same in both is not written, and fields that the type does not know stay.
    ///
    /// `GCounter`, `PnCounter`, `BoundedCounter`, `GSet` and `Red` data stay as they are. Returns the paths at which those were
    /// edited in between. A field that a [`Migration`] has filled since this version stays, too, and its path is returned. To
    /// restore it, pass the version through [`Migrator::for_restore`](crate::Migrator::for_restore) first.
    ///
    /// If two replicas restore at once, text, items, nodes and amounts are there once.
    ///
    /// # Panics
    /// If `root` is not the cursor that the edit, or its history, passed to its closure.
    pub fn restore_into<'a>(&self, root: &mut impl AsMut<Edit<'a, S>>) -> Vec<Path> {
        self.restore_except(root, &|_| false)
    }

    /// Like [`restore_into`](Self::restore_into), but the fields for whose paths `stays` returns true are skipped, too. Do not
    /// skip only a part of an item or node.
    ///
    /// # Panics
    /// As [`restore_into`](Self::restore_into).
    pub fn restore_except<'a>(&self, root: &mut impl AsMut<Edit<'a, S>>, stays: &dyn Fn(&[Step]) -> bool) -> Vec<Path> {
        self.restore_as(root.as_mut(), &S::plain_shape(), stays)
    }

    /// Like [`restore_except`](Self::restore_except), for what a shape shows.
    ///
    /// # Panics
    /// As [`restore_into`](Self::restore_into).
    pub fn restore_as(&self, root: &mut Edit<'_, S>, shape: &Shape, stays: &dyn Fn(&[Step]) -> bool) -> Vec<Path> {
        let sides = [&self.held, root.held()];
        let mut common = [Vec::new(), Vec::new()];
        let mut skipped = Vec::new();
        view::with(shape, Some(&sides[0].store), |old| {
            view::with(shape, root.view(), |now| add_common(old, now, &mut Path::new(), &mut common))
        });
        common.iter_mut().for_each(|paths| paths.order());

        let has = |paths: &[Path], path: &[Step]| paths.binary_search_by(|it| it[..].cmp(path)).is_ok();
        let [changed, equal] = common;
        let is_equal = |path: &[Step]| (0..=path.len()).any(|len| has(&equal, &path[..len]));
        let lacked = LackedFields::new(self, sides[1], &[]);

        // For each side: the entries that only it has, and those of which the other side has a copy.
        let [mut only, mut copied]: [[DotSet; 2]; 2] = Default::default();
        for side in [0, 1] {
            let own = sides[side];
            let other = sides[1 - side];
            Located::each(own, &own.live.to_dot_set(), shape, &mut |at| {
                if matches!(at.path.first(), Some(Step::Field(name)) if name == Migration::FIELD) {
                    return;
                }
                if let Some(field) = lacked.around(&at) {
                    return skipped.push(field);
                }

                let [(here, own_root), (there, root)] = [own, other].map(|held| at.ask(&held.store, Detail::Around));
                // Another writer may sweep hidden entries away. So an item comes and goes with all of its entries.
                let [is_gone_here, is_gone_there] = [&here, &there].map(|it| it.hidden == Some(Hidden::Removed));
                let mut dots = DotSet::from_iter([at.dots]);
                if is_gone_here == is_gone_there {
                    dots.subtract(
                        &at.dots
                            .iter()
                            .filter(|dot| other.entry(*dot).is_some_and(|it| Some(it) == own.entry(*dot)))
                            .collect(),
                    );
                }

                if dots.is_empty() || is_gone_here && is_gone_there && own_root == root && !here.keeps_item {
                    return;
                }
                if way_of::<S>(&at.entry) != Way::ByDot || at.fit.is_red || stays(&at.path) {
                    let mut path = at.path;
                    path.pop_if(|step| matches!(step, Step::Element(_)));
                    return skipped.push(path);
                }

                let is_shared = here.hidden.is_none() && there.hidden.is_none();
                let root = Located::<S>::new(at.dots, if there.hidden.is_some() { root } else { own_root }, shape);
                // Where an item stands belongs to its list.
                let place = &root.path[..root.path.len() - usize::from(matches!(root.kind, Kind::List | Kind::Tree))];

                // What the shape does not show comes and goes only with an item that it shows.
                let has_home =
                    |steps: usize| is_shared && !there.lacks_item || has(&changed, &at.path[..steps.saturating_sub(1)]);
                if is_equal(place) || at.fit.leaves_at.is_some_and(has_home) {
                    return;
                }

                only[side].union_with(&dots);
                if is_gone_here == is_gone_there && at.kind != Kind::Counter {
                    let equals = equals_of(other, at.dots, &at.entry);
                    copied[1 - side].union_with(&equals);
                    if at.dots.len() == 1 && !equals.is_empty() {
                        copied[side].insert_dots(at.dots);
                    }
                }
            });
        }

        let [missing, newer] = [0, 1].map(|side| only[side].difference(&copied[side]));
        match root.put_copies(&self.held, &missing, None) {
            Ok(_) => _ = root.retire_runs(&runs_among(root.held(), &newer)),
            Err(error) => root.refuse(error),
        }

        skipped.order();
        skipped.dedup();
        skipped
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes copies of some entries of another state, as an undo does. Returns their dots.
    pub(crate) fn put_copies(
        &mut self,
        from: &Indexed<S>,
        dots: &DotSet,
        stamp: Option<Timestamp>,
    ) -> Result<DotSet, EditError> {
        let mut recorder = Recorder::new(self.scope_mut());
        let mut copies = Copies::default();
        recorder.stamp = stamp;
        recorder.put_back(dots, from, &mut copies)?;
        Ok(recorder.added().clone())
    }

    /// Writes copies of a whole value that this edit has removed from this place. If several replicas do so concurrently,
    /// each increment, character and item still counts once.
    pub(crate) fn put_value_back(&mut self, removed: &Indexed<S>) {
        let mut runs = runs_among(removed, &removed.live.to_dot_set());
        // A faulty peer can hide a running total among the unknown fields of a struct.
        runs.retain(|dots| way_of::<S>(&first_entry(removed, *dots)) == Way::ByDot);
        let mut recorder = Recorder::with_seed(removed.live.seed(), self.scope_mut());
        if let Err(error) = recorder.put_back(&DotSet::from_iter(runs), removed, &mut Copies::default()) {
            self.refuse(error);
        }
    }
}

/// Adds the places that both have: those that differ, and the outermost ones that read the same.
fn add_common(old: View<'_>, now: View<'_>, path: &mut Path, common: &mut [Vec<Path>; 2]) {
    let [was, is] = [old, now].map(View::read);
    // Other restored data may name items by their ids.
    let is_equal =
        was == is && !was.has_key(TOO_LARGE) && (path.is_empty() || old.shape.is_json() || was.has_ids_of(&is));
    common[usize::from(is_equal)].push(path.clone());
    if is_equal {
        return;
    }

    for step in old.steps() {
        if let Some((old, now)) = old.below(&step).zip(now.below(&step)) {
            path.push(step);
            add_common(old, now, path, common);
            path.pop();
        }
    }
}
