//! What a reader notices of a merge or an edit.
//!
//! Both go by steps. Before a step, the [`Reporter`] is told which entries come and go, and reads each new place once. At the end
//! it reads all places again. A merge is one step, and an edit has one for each write.

use core::mem;

use alloc::vec::Vec;

use super::Causal;
use crate::collections::hash;
use crate::collections::small::HashTable;
use crate::collections::sort::Sort as _;
use crate::data::change;
use crate::data::change::{Change, Observed, Outline, Path, Piece, Splice, Step};
use crate::data::compose;
use crate::state::edit::Observer;
use crate::state::indexed::Indexed;
use crate::state::query::{Overruled, Reveal, Sharers};
use crate::{Dot, DotRun, DotSet, DotStore, Kind};

/// Up to so many places are compared one by one.
const SCANNED_MAX: usize = 8;

/// What a merge or an edit has changed.
#[doc(hidden)]
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct Report {
    /// See [`Causal::merge_changes`].
    pub changes: Vec<Change>,
    /// See [`Causal::merge_changes_and_unseen`].
    pub unseen: Vec<Path>,
    /// See [`Causal::paths_of`]. Only an edit that asks for them has these.
    pub paths: Vec<Path>,
    /// An encoded state of the entries that an edit has removed, if it asks for them.
    pub removed: Vec<u8>,
    /// The dots that an edit has retired.
    pub retired: DotSet,
}

/// What a [`Report`] says.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Reporting {
    /// What is reported without its content.
    pub outline: Outline,
    /// Whether changes stand in the order of the writes. Then an item that was only edited has no change, whatever its index.
    /// Otherwise they are sorted by path.
    pub is_in_order: bool,
    /// Whether it has [`Report::paths`].
    pub has_paths: bool,
}

/// Dots that share a place, and what a step does with their entries there.
#[derive(Clone, Copy)]
pub(super) enum Turn {
    Comes(DotRun),
    Goes(DotRun),
    /// They lie in a whole item that may come or go.
    Stays(DotRun),
}

/// A place that may change, as it was before.
struct Touched {
    /// Without indexes. The path alone is not enough: a document may hold stores of two kinds under one name.
    path: Path,
    /// The kinds around the place, and last its own.
    kinds: Vec<Kind>,
    /// The number of an entry that leads there, or through there.
    entry: usize,
    before: Observed,
    is_item: bool,
    /// Whether the item itself comes, goes or moves.
    is_arranged: bool,
    /// Whether it is a node that a cycle elsewhere has moved.
    is_displaced: bool,
    /// What the ended steps have replaced, one after the other.
    splices: Vec<Splice>,
    /// Which of the texts of the open step it is.
    text: Option<usize>,
}

/// What the open step does to a text.
#[derive(Default)]
struct TextStep {
    place: usize,
    coming: DotSet,
    going: DotSet,
    /// What goes, as it was.
    gone: Vec<Piece>,
    /// Restored characters can share their places with others. A reader may see these instead, before or after.
    sharers: Option<DotSet>,
    /// Characters that stay, in a whole item that may come or go. And the same in runs, with what a reader saw of each.
    staying: DotSet,
    shown: Vec<(DotSet, Vec<Piece>)>,
}

pub(crate) struct Reporter<S: DotStore> {
    wanted: Reporting,
    /// An edit reads its place at each step, as its cursor does. A merge must not, as a peer chooses how often.
    is_edit: bool,
    /// What is observed in an empty store is nothing, at the price of the way there.
    nothing: S,
    places: Vec<Touched>,
    table: HashTable<u32>,
    seed: u64,
    entries: Vec<S::Entry>,
    /// What the steps of an edit have done to lists, and the index at which each item was first seen.
    indexes: Vec<(usize, compose::ListStep)>,
    texts: Vec<TextStep>,
    /// The items that the open step may arrange, by their indexes before it.
    items: Vec<(Option<usize>, usize)>,
    /// The path and the kinds of each tree whose shape the open step may change, with one of its edges.
    trees: Vec<(Path, Vec<Kind>, S::Entry)>,
    /// The entries that the open step may bring into view, or take out of it.
    dependents: DotSet,
    /// The places of the nodes whose entries are among those. Undos can give one any number of births.
    revealed: crate::collections::small::BTreeSet<usize>,
}

impl<S: DotStore> Reporter<S> {
    pub(crate) fn new(state: &Causal<S>, wanted: Reporting, is_edit: bool) -> Self {
        Self {
            wanted,
            is_edit,
            nothing: S::default(),
            places: Vec::new(),
            table: HashTable::new(),
            seed: state.hash_seed(),
            entries: Vec::new(),
            indexes: Vec::new(),
            texts: Vec::new(),
            items: Vec::new(),
            trees: Vec::new(),
            dependents: DotSet::new(),
            revealed: Default::default(),
        }
    }

    fn find(&mut self, path: &[Step], kinds: &[Kind]) -> Option<usize> {
        let Self { places, table, seed, .. } = self;
        let is_it = |at: &u32| places[*at as usize].kinds == kinds && places[*at as usize].path == path;
        if places.len() <= SCANNED_MAX {
            return (0..places.len() as u32).find(is_it).map(|at| at as usize);
        }
        let hash = |at: &u32| hash::of(*seed, &places[*at as usize].path[..]);
        for at in table.len() as u32..places.len() as u32 {
            table.insert_unique(hash(&at), at, hash);
        }
        table.find(hash::of(*seed, path), is_it).map(|at| *at as usize)
    }

    fn add(&mut self, path: Path, kinds: Vec<Kind>, entry: usize, before: Observed) -> usize {
        let is_item = false;
        let is_arranged = false;
        let is_displaced = false;
        self.places.push(Touched {
            path,
            kinds,
            entry,
            before,
            is_item,
            is_arranged,
            is_displaced,
            splices: Vec::new(),
            text: None,
        });
        self.places.len() - 1
    }

    /// Notes an entry that the open step touches. The step removes at most `going` dots, and has `count` entries.
    pub(super) fn touch(&mut self, state: &Causal<S>, turn: Turn, entry: &S::Entry, [going, count]: [usize; 2]) {
        let Some((place, kind)) = self.note(state, turn, entry, going + count) else { return };
        let (goes, is_known) = match turn {
            Turn::Goes(dots) => (true, self.dependents.contains(dots.first())),
            _ => (false, false),
        };
        if kind == Kind::Tree {
            let Touched { path, kinds, .. } = &self.places[place];
            let path = &path[..path.len().saturating_sub(1)];
            // A merge goes by dots, so the edges of one tree mostly follow each other.
            if self.trees.last().is_none_or(|last| last.0 != path || last.1 != *kinds) {
                self.trees.push((path.to_vec(), kinds.clone(), entry.clone()));
            }
        }

        // Nothing can lie in an item that this edit is making.
        let is_fresh = self.is_edit && kind == Kind::List && self.is_new(state, place);
        let may_reveal = match kind {
            Kind::Tree => !self.revealed.contains(&place),
            Kind::List | Kind::EwFlag => !is_known && (goes || !is_fresh),
            _ => false,
        };
        if may_reveal {
            let query = Reveal { going: if goes { going + count } else { 0 }, found: DotSet::new() };
            let found = query.ask(&mut entry.clone(), Some(&state.held.store), None).found;
            self.dependents.union_with(&found);
            if kind == Kind::Tree && found.len() > 1 {
                self.revealed.insert(place);
            }
        }
    }

    fn is_new(&self, state: &Causal<S>, place: usize) -> bool {
        matches!(self.places[place].path.last(), Some(Step::Item { id, .. }) if !state.seen.contains(*id))
    }

    /// Notes the place of an entry and the items around it. Returns that place and its kind, unless it is left out of an outline.
    fn note(&mut self, state: &Causal<S>, turn: Turn, entry: &S::Entry, going: usize) -> Option<(usize, Kind)> {
        let mut path = Path::with_capacity(4);
        let mut kinds = Vec::with_capacity(8);
        let observed = if self.is_edit { &state.held.store } else { &self.nothing }.observe(entry, &mut path);
        S::kinds_of(entry, &mut kinds);

        let number = self.entries.len();
        let known = self.places.len();
        let outline = self.wanted.outline;
        let kind = kinds.last().copied().unwrap_or(S::KIND);
        let mut innermost = None;
        let mut is_outlined = false;

        // A merge reads the way only for a new place, and once for the items on it and for its end.
        let mut looked = None;
        let mut lists = (0..kinds.len()).filter(|store| matches!(kinds[*store], Kind::List | Kind::Tree));
        for at in 0..path.len() {
            let is_around = |store: usize| store + 1 < kinds.len();
            let was_absent = |this: &Self, place: Option<usize>| {
                place.is_some_and(|place| this.places[place].before == Observed::Absent)
            };
            is_outlined = match &mut path[at] {
                Step::Item { id, index } => {
                    let list = lists.next().unwrap_or(0);
                    let index = index.take();
                    let is_new = outline != Outline::Nothing && is_around(list) && !state.seen.contains(*id);
                    let path = &path[..=at];
                    let kinds = &kinds[..=list];
                    if kinds[list] == Kind::Tree {
                        is_new && {
                            let node = self.find(path, kinds);
                            was_absent(self, node)
                        }
                    } else {
                        // An edit in an item may bring the item back, or be the last that was left of it.
                        let item = self.find(path, kinds).unwrap_or_else(|| {
                            let index = if self.is_edit {
                                index
                            } else {
                                index_at(&looked.get_or_insert_with(|| state.look(entry)).0, at)
                            };
                            let item = self.add(path.to_vec(), kinds.to_vec(), number, observed_at(index));
                            self.places[item].is_item = true;
                            if let Some(index) = index.filter(|_| !self.indexes.is_empty()) {
                                self.indexes.push((item, compose::ListStep::Seen(index)));
                            }
                            item
                        });

                        let stays = index.is_some() && is_around(list) && matches!(turn, Turn::Comes(_));
                        if self.is_edit && !stays && !matches!(turn, Turn::Stays(_)) {
                            self.items.push((index, item));
                        }

                        innermost = Some(item);
                        is_new && was_absent(self, Some(item))
                    }
                }
                // The value of a whole map counts as a flag around its data.
                Step::Key(_) if outline == Outline::ItemsAndValues => (0..kinds.len()).any(|store| {
                    kinds[store] == Kind::EwFlag && is_around(store) && {
                        let key = self.find(&path[..=at], &kinds[..=store]);
                        was_absent(self, key)
                    }
                }),
                _ => false,
            };

            if is_outlined {
                break;
            }
        }

        let place = match kind {
            _ if is_outlined => None,
            Kind::List => innermost,
            _ => Some(self.find(&path, &kinds).unwrap_or_else(|| {
                let before = if self.is_edit { observed } else { looked.unwrap_or_else(|| state.look(entry)).1 };
                self.add(path, kinds, number, before)
            })),
        };

        if self.places.len() > known {
            self.entries.push(entry.clone());
        }

        let place = place?;
        let item = &mut self.places[place];
        match kind {
            Kind::List if !matches!(turn, Turn::Stays(_)) => {
                item.is_arranged = true;
            }
            Kind::Text | Kind::RichText => self.note_text(state, place, turn, entry, going),
            _ => {}
        }
        Some((place, kind))
    }

    fn note_text(&mut self, state: &Causal<S>, place: usize, turn: Turn, entry: &S::Entry, going: usize) {
        let nth = *self.places[place].text.get_or_insert_with(|| {
            self.texts.push(TextStep { place, ..TextStep::default() });
            self.texts.len() - 1
        });
        let text = &mut self.texts[nth];
        let (all, dots) = match turn {
            Turn::Comes(dots) => (&mut text.coming, dots),
            Turn::Goes(dots) => (&mut text.going, dots),
            Turn::Stays(dots) => (&mut text.staying, dots),
        };
        all.insert_dots(dots);
        if matches!(turn, Turn::Stays(_)) {
            return;
        }

        let query = Sharers { dots, going, found: text.sharers.take() };
        text.sharers = query.ask(&mut entry.clone(), Some(&state.held.store), None).found;
    }

    /// All turns of a step are noted, and the state is about to change.
    pub(super) fn begin_step(&mut self, state: &Causal<S>, retired: &DotSet) {
        let mut dependents = mem::take(&mut self.dependents);
        if self.trees.len() > 1 {
            self.trees.order_by(|one, other| (&one.0, &one.1).cmp(&(&other.0, &other.1)));
            self.trees.dedup_by(|one, other| one.0 == other.0 && one.1 == other.1);
        }

        for (.., edge) in &self.trees {
            dependents.extend(state.overruled(edge).into_iter().map(|(dot, _)| dot));
        }

        if !dependents.is_empty() {
            dependents.subtract(retired);
            state.held.live.among(&dependents, |dots, place| {
                self.note(state, Turn::Stays(dots), &state.held.store.entry(dots.first(), place), 0);
            });
        }

        for touched in &mut self.texts {
            if let Some(sharers) = &touched.sharers {
                touched.coming.union_with(&sharers.difference(&touched.going));
                touched.going.union_with(sharers);
            }
            touched.gone = state.pieces(&touched.going);
            if !touched.staying.is_empty() {
                state.held.live.among(&touched.staying.difference(&touched.going), |dots, _| {
                    let dots = DotSet::from_iter([dots]);
                    let pieces = state.pieces(&dots);
                    touched.shown.push((dots, pieces));
                });
            }
        }
    }

    /// The state has changed by the open step.
    fn end_step(&mut self, state: &Causal<S>) {
        for TextStep { place, mut coming, mut gone, sharers, shown, .. } in self.texts.drain(..) {
            for (dots, pieces) in shown {
                if pieces.is_empty() {
                    coming.union_with(&dots);
                } else if state.pieces(&dots).is_empty() {
                    gone.extend(pieces);
                }
            }
            let text = &mut self.places[place];
            let may_stay = sharers.is_some_and(|dots| !dots.is_empty());
            text.splices.append(&mut change::splices(gone, state.pieces(&coming), may_stay));
            text.text = None;
        }

        // Items go from the back, and come from the front.
        let mut came = Vec::new();
        for (was, item) in self.items.drain(..).rev() {
            let Touched { entry, path, .. } = &self.places[item];
            let is = index_at(&state.look(&self.entries[*entry]).0, path.len() - 1);
            if was != is {
                self.indexes.extend(was.map(|index| (item, compose::ListStep::Removed(index))));
                came.extend(is.map(|index| (index, item)));
            }
        }

        self.indexes.extend(came.into_iter().rev().map(|(index, item)| (item, compose::ListStep::Inserted(index))));
        // A new cycle may be broken at a node that the step does not name.
        for (.., edge) in mem::take(&mut self.trees) {
            for (dot, before) in state.overruled(&edge) {
                let Some(edge) = state.held.entry(dot) else { continue };
                let mut path = Path::new();
                let mut kinds = Vec::new();
                self.nothing.observe(&edge, &mut path);
                S::kinds_of(&edge, &mut kinds);
                if self.find(&path, &kinds).is_none() && state.look(&edge).1 != Observed::Absent {
                    let node = self.add(path, kinds, self.entries.len(), before);
                    self.places[node].is_displaced = true;
                    self.entries.push(edge);
                }
            }
        }
        self.revealed = Default::default();
    }

    /// An item that an edit has touched late was seen at an index that earlier steps had shifted.
    fn correct_indexes(&mut self) {
        if !self.indexes.iter().any(|(_, step)| matches!(step, compose::ListStep::Seen(_))) {
            return;
        }

        let places = &self.places;
        let list = |at: &usize| {
            let Touched { path, kinds, .. } = &places[self.indexes[*at].0];
            (&path[..path.len() - 1], kinds)
        };
        let mut order: Vec<_> = (0..self.indexes.len()).collect();
        order.order_by(|one, other| list(one).cmp(&list(other)).then(one.cmp(other)));

        let mut found = Vec::new();
        for steps in order.chunk_by(|one, other| list(one) == list(other)) {
            found.append(&mut compose::first_indexes(&steps.iter().map(|at| self.indexes[*at]).collect::<Vec<_>>()));
        }
        found.into_iter().for_each(|(index, item)| self.places[item].before = Observed::Index(index));
    }

    /// Ends the last step, and says what differs.
    pub(crate) fn finish(mut self, state: &Causal<S>) -> Report {
        self.items.clear();
        self.end_step(state);
        self.correct_indexes();
        let Reporting { is_in_order, has_paths, .. } = self.wanted;
        let mut report = Report { changes: Vec::with_capacity(self.places.len()), ..Report::default() };
        let mut order: Vec<_> = (0..self.places.len()).collect();
        if !is_in_order {
            let key = |at: &usize| {
                let Touched { is_displaced, path, kinds, .. } = &self.places[*at];
                (is_displaced.then_some(*at), path, kinds.split_last())
            };
            order.order_by(|one, other| key(one).cmp(&key(other)));
        }

        // An item and the first place in it share their entry.
        let mut read = (usize::MAX, Path::new(), Observed::Absent);
        for at in order {
            let Touched { path, kinds, entry, before, is_item, is_arranged, splices, .. } = &mut self.places[at];
            let mut path = mem::take(path);
            let before = mem::replace(before, Observed::Absent);
            let is_item = *is_item;
            if read.0 != *entry {
                read.1.clear();
                read.0 = *entry;
                read.2 = state.held.store.observe(&self.entries[*entry], &mut read.1);
            }

            if has_paths && (!is_item || *is_arranged) {
                let is_shape = is_item || kinds.last() == Some(&Kind::Tree);
                report.paths.push(path[..path.len().saturating_sub(is_shape.into())].to_vec());
            }

            for (at, step) in path.iter_mut().enumerate() {
                if let Step::Item { index, .. } = step {
                    *index = index_at(&read.1, at);
                }
            }

            let after = if is_item { observed_at(index_at(&path, path.len() - 1)) } else { read.2.clone() };
            // An item that was only edited is where it was.
            let came_or_went = (before == Observed::Absent) != (after == Observed::Absent);
            if !is_item || *is_arranged || came_or_went || before != after && !is_in_order {
                let splices = if self.is_edit { compose::all(mem::take(splices)) } else { mem::take(splices) };
                let change = Change { path, before, after, splices };
                if !is_item && change.may_hide_a_key() {
                    report.unseen.push(change.path.clone());
                }
                report.changes.push(change);
            }
        }

        change::leave_out_unchanged(&mut report.changes);
        if !is_in_order {
            let has_index = |change: &&Change| {
                matches!((&change.before, &change.after), (Observed::Index(_), _) | (_, Observed::Index(_)))
            };
            report.unseen.extend(report.changes.iter().find(has_index).map(|change| change.path.clone()));
        }
        report
    }
}

impl<S: DotStore> Observer<S> for Reporter<S> {
    fn putting(&mut self, state: &Causal<S>, dots: DotRun, entry: &S::Entry) {
        self.end_step(state);
        self.touch(state, Turn::Comes(dots), entry, [0, dots.len() as usize]);
        self.begin_step(state, &DotSet::new());
    }

    fn retiring(&mut self, state: &Causal<S>, dots: &DotSet) {
        self.end_step(state);
        state.held.live.among(dots, |run, place| {
            let entry = state.held.store.entry(run.first(), place);
            self.touch(state, Turn::Goes(run), &entry, [dots.len() as usize, 0]);
        });
        self.items.order();
        self.items.dedup();
        self.begin_step(state, dots);
    }

    fn merging(&mut self, state: &Causal<S>, dots: DotRun, entries: &Indexed<S>) {
        self.end_step(state);
        entries.live.among(&DotSet::from_iter([dots]), |run, place| {
            self.touch(state, Turn::Comes(run), &entries.store.entry(run.first(), place), [0, run.len() as usize]);
        });
        self.items.order();
        self.items.dedup();
        self.begin_step(state, &DotSet::new());
    }
}

fn index_at(path: &[Step], at: usize) -> Option<usize> {
    if let Some(Step::Item { index, .. }) = path.get(at) { *index } else { None }
}

fn observed_at(index: Option<usize>) -> Observed {
    index.map_or(Observed::Absent, Observed::Index)
}

impl<S: DotStore> Causal<S> {
    /// The overruled edges of the tree that this edge belongs to.
    fn overruled(&self, edge: &S::Entry) -> Vec<(Dot, Observed)> {
        Overruled::default().ask(&mut edge.clone(), Some(&self.held.store), None).0
    }

    /// The way to the place of an entry, and what a reader sees there.
    fn look(&self, entry: &S::Entry) -> (Path, Observed) {
        let mut path = Path::new();
        let observed = self.held.store.observe(entry, &mut path);
        (path, observed)
    }

    /// The pieces of texts that dots stand for, as far as they are live.
    fn pieces(&self, dots: &DotSet) -> Vec<Piece> {
        let mut pieces = Vec::new();
        self.held.live.among(dots, |dots, place| {
            self.held.store.locate(dots, place, &mut |at, len, text| pieces.push((at, len, text.into())));
        });
        pieces
    }
}
