//! Works out what a reader notices of a merge or an edit, without comparing whole states.
//!
//! The [`Reporter`] reads each place once before it is first touched, and once at the end. What differs is a
//! [`Change`].
//!
//! The state changes in *steps*. A merge is one step, and an edit has one for each write. Each step goes like this:
//!
//! 1. [`Reporter::touch`] announces each entry that is about to be added or removed, and notes its place.
//! 2. [`Reporter::begin_step`] notes what else the step may show or hide, and saves the text that it may remove.
//! 3. The state changes.
//! 4. [`Reporter::end_step`] turns the step into splices of texts and shifts of indexes.
//!
//! For example, an edit removes `a` from the list `[a, b]`, and then sets `b.done`. The first step notes the item `a`
//! at index 0. The second notes the flag as unset, and `b` at index 0, which the end corrects to its original index 1.
//! The report says that `a` has gone from index 0, and that the flag is set.
//!
//! Removing a whole item of a list, a value of a whole map or a node of a tree hides its content, and bringing it back
//! shows that again. Those entries are the *dependents* of the step. An [`Outline`] reports an item as one change,
//! without its content. The entries of a removed item are then not even read. For a listener, that content may follow as
//! one further change; see `told.rs`.
//!
//! The entry that gives a node of a tree its parent is overruled if it would close a cycle. The *sharers* of a
//! character are others at the same position of a text, as an undo writes them; a reader sees only one.

mod told;

use core::mem;

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use hashbrown::HashTable;

use self::told::Told;
use super::Causal;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::hash;
use crate::collections::sort::Sort as _;
use crate::data::change;
use crate::data::change::{Change, Observed, Path, Piece, Splice, Step};
use crate::data::compose::{self, ItemAt, ListStep};
use crate::data::outline::Outline;
use crate::state::edit::{Observer, Outliner};
use crate::state::indexed::{Indexed, first_entry};
use crate::state::marks::KeyMark;
use crate::state::query::{Overruled, Reveal, Sharers};
use crate::state::store::DotStore;

/// The number of places up to which a linear search finds one. More get a hash table.
const SCANNED_MAX: usize = 8;

/// The most places that a report with [`Outline::Coarse`] names.
const COARSE_MAX: usize = 1_000;

/// The changes of a merge or an edit.
#[derive(Default, Debug)]
#[non_exhaustive]
pub struct Report {
    /// See [`Causal::merge_changes`].
    pub changes: Vec<Change>,
    /// See [`Causal::merge_reporting`].
    pub unseen: Vec<Path>,
    /// See [`Causal::paths_of`]. Only an edit that asks for them has these.
    pub paths: Vec<Path>,
    /// An encoded state of the entries that an edit has removed, if it asks for them.
    pub removed: Vec<u8>,
    /// The dots that an edit has retired.
    pub retired: DotSet,
}

/// The options of a [`Report`].
#[derive(Clone, Debug)]
pub struct Reporting {
    /// The things that are reported without their content.
    pub outline: Outline,
    /// Whether changes stand in the order of the writes. Then an item that was only edited has no change, whatever its index.
    /// Otherwise they are sorted by path.
    pub is_in_order: bool,
    /// Whether it has [`Report::paths`].
    pub has_paths: bool,
}

/// A run of dots that share a place, and what a step does with their entries.
#[derive(Clone, Copy)]
pub(super) enum Touch {
    Added(DotRun),
    Removed(DotRun),
    /// They stay live, but the step may show or hide them.
    Dependent(DotRun),
}

/// What is known of a whole step before its entries are announced.
#[derive(Clone, Copy)]
pub(super) struct StepPlan<'a> {
    /// The dots that it removes.
    pub(super) retired: &'a DotSet,
    /// An upper bound on the number of entries that it removes. An added entry counts, as it may replace another one
    /// under the same dot.
    pub(super) removed_max: usize,
}

/// A place that may change, as it was before.
struct TouchedPlace {
    /// Its path, without indexes. The path alone is not enough: a document may hold stores of two kinds under one name.
    path: Path,
    /// The kinds of the stores around the place, and last its own.
    kinds: Vec<Kind>,
    /// The position in [`Reporter::entries`] of an entry that lies at this place or inside it.
    entry: usize,
    before: Observed,
    /// Whether the place is an item of a list, of which a reader sees the index.
    is_item: bool,
    /// Whether the item itself is inserted, removed or moved, and not only edited inside.
    is_arranged: bool,
    /// Whether an entry was added at this very place. If that is an item, a node or a key, it may be there afterwards.
    has_additions: bool,
    /// Whether it is an item, a node or a key that was there at some time, and whose content is left out.
    is_outlined: bool,
    told: Told,
    /// Whether it is a node that a cycle elsewhere has moved.
    is_displaced: bool,
    /// The splices of the ended steps, one after the other, if the place is a text.
    splices: Vec<Splice>,
    /// Its position in [`Reporter::texts`], if it is a text that the open step touches.
    text: Option<usize>,
}

/// The characters of one text that the open step touches.
#[derive(Default)]
struct TextStep {
    place: usize,
    added: DotSet,
    removed: DotSet,
    /// The removed characters with their positions, as they were before the step.
    removed_pieces: Vec<Piece>,
    /// Restored characters can share their places with others. A reader may see these instead, before or after.
    sharers: Option<DotSet>,
    /// The characters that stay live, in a whole item that the step may show or hide.
    dependents: DotSet,
    /// The dependents in runs, each with the pieces that a reader saw of it before the step.
    dependents_before: Vec<(DotSet, Vec<Piece>)>,
}

/// An item of a list that the open step of an edit may insert, remove or move. They are ordered by index.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ItemStep {
    /// Its index before the step, if it was in the list.
    index: Option<usize>,
    place: usize,
}

/// A tree whose shape the open step may change.
struct TreeStep<S: DotStore> {
    path: Path,
    kinds: Vec<Kind>,
    /// Any of its edges. A query finds the tree by that.
    edge: S::Entry,
}

/// The place of an entry, as a reader sees it now.
struct Reading {
    /// The path to it, with the present index of each item.
    path: Path,
    observed: Observed,
}

/// Follows the steps of one merge or edit, and makes its [`Report`]. A place is named by its position in `places`.
pub(crate) struct Reporter<S: DotStore> {
    wanted: Reporting,
    /// An edit reads its place at each step, as its cursor does. A merge must not, as a peer chooses how often.
    is_edit: bool,
    /// Observing an entry in this empty store gives its path, and reads no data.
    empty: S,
    /// All touched places, in the order in which they were first touched.
    places: Vec<TouchedPlace>,
    /// Finds a place by its path, once there are more than [`SCANNED_MAX`]. It is filled when it is searched.
    table: HashTable<u32>,
    seed: u64,
    /// The entries through which the places are read again at the end.
    entries: Vec<S::Entry>,
    /// A log of how an edit has shifted lists, and of the items that it first saw after a shift. Each step has the
    /// place of its item.
    list_steps: Vec<(usize, ListStep)>,
    /// The dots that are known to be content of something outlined.
    left_out: DotSet,
    /// Whether the last entry that was announced has brought something outlined into view.
    has_outlined: bool,
    /// Whether a created key is among those things. Until then, no path is searched for one.
    has_outlined_keys: bool,
    /// If contents are told, the hashes of the paths of all items, nodes and keys that have a touched place inside.
    entered: BTreeSet<usize>,

    // The other fields describe the open step.
    texts: Vec<TextStep>,
    items: Vec<ItemStep>,
    trees: Vec<TreeStep<S>>,
    /// The entries that the step may show or hide without touching them.
    dependents: DotSet,
    /// The places of the nodes whose entries are among the dependents already. Undos can give a node any number of
    /// births, and each would visit those entries again.
    revealed: BTreeSet<usize>,
}

impl<S: DotStore> Reporter<S> {
    /// Makes a reporter that follows an edit as its [`Observer`].
    pub(crate) fn for_edit(state: &Causal<S>, wanted: Reporting) -> Self {
        Self::new(state, wanted, true)
    }

    /// Makes a reporter for a merge, whose caller announces its one step.
    pub(super) fn for_merge(state: &Causal<S>, wanted: Reporting) -> Self {
        Self::new(state, wanted, false)
    }

    /// Makes a reporter that has noted no place yet. `state` only supplies the hash seed.
    fn new(state: &Causal<S>, wanted: Reporting, is_edit: bool) -> Self {
        Self {
            wanted,
            is_edit,
            empty: S::default(),
            places: Vec::new(),
            table: HashTable::new(),
            seed: state.hash_seed(),
            entries: Vec::new(),
            list_steps: Vec::new(),
            left_out: DotSet::new(),
            has_outlined: false,
            has_outlined_keys: false,
            entered: BTreeSet::new(),
            texts: Vec::new(),
            items: Vec::new(),
            trees: Vec::new(),
            dependents: DotSet::new(),
            revealed: Default::default(),
        }
    }

    /// Returns the place with this path and these kinds, if it was touched before.
    fn find_place(&mut self, path: &[Step], kinds: &[Kind]) -> Option<usize> {
        let Self { places, table, seed, .. } = self;
        let is_match = |at: &u32| places[*at as usize].kinds == kinds && places[*at as usize].path == path;
        if places.len() <= SCANNED_MAX {
            return (0..places.len() as u32).find(is_match).map(|at| at as usize);
        }

        // Index the places that were added since the last search.
        for at in table.len() as u32..places.len() as u32 {
            hash::add_position(table, at, &|at| hash::of(*seed, &places[at as usize].path[..]));
        }
        table.find(hash::of(*seed, path), is_match).map(|at| *at as usize)
    }

    /// Adds a place that was not touched before, and returns its position.
    fn add_place(&mut self, path: Path, kinds: Vec<Kind>, entry: usize, before: Observed) -> usize {
        self.note_entered(&path, &kinds);
        self.places.push(TouchedPlace {
            path,
            kinds,
            entry,
            before,
            is_item: false,
            is_arranged: false,
            has_additions: false,
            is_outlined: false,
            told: Told::Nothing,
            is_displaced: false,
            splices: Vec::new(),
            text: None,
        });
        self.places.len() - 1
    }

    /// Announces an entry that the open step adds or removes. Notes its place, and collects the entries that it may
    /// show or hide. `entry` is that of the first dot in `touch`. `plan` tells the stores how much the step may remove,
    /// so that they can skip an item that stays in view anyway.
    pub(super) fn touch(&mut self, state: &Causal<S>, touch: Touch, entry: &S::Entry, plan: StepPlan<'_>) {
        let removed_max = plan.removed_max;
        self.has_outlined = false;
        let Some((place, kind)) = self.note_place(state, touch, entry, removed_max) else { return };
        let (is_removal, is_dependent) = match touch {
            Touch::Removed(dots) => (true, self.dependents.contains(dots.first())),
            _ => (false, false),
        };

        // Note the tree of a touched node, as the step may move other nodes of it by making or breaking a cycle. The
        // path of the tree is that of the node without its last step.
        if kind == Kind::Tree {
            let TouchedPlace { path, kinds, .. } = &self.places[place];
            let path = &path[..path.len().saturating_sub(1)];
            // A merge goes by dots, so the edges of one tree mostly follow each other. `begin_step` drops the other
            // duplicates.
            if self.trees.last().is_none_or(|last| last.path != path || last.kinds != *kinds) {
                self.trees.push(TreeStep { path: path.to_vec(), kinds: kinds.clone(), edge: entry.clone() });
            }
        }

        // The value of a whole map has the kind `EwFlag` here, and a created key `DwFlag`.
        let is_key = kind == Kind::DwFlag && KeyMark::of_kinds(&self.places[place].kinds).is_some();
        if !is_removal && (is_key || matches!(kind, Kind::List | Kind::Tree | Kind::EwFlag)) {
            self.places[place].has_additions = true;
            self.has_outlined = self.places[place].before == Observed::Absent && self.outlines_coming(state, place);
            self.has_outlined_keys |= self.has_outlined && is_key;
        }

        // Only an entry that keeps a node, an item, a key or the value of a whole map in view has dependents. Skip the
        // search if the entry lies in an item whose entries were collected already, or inserts an item that is new in
        // this edit and so still empty.
        let is_being_made = self.is_edit && kind == Kind::List && self.is_unseen_item(state, place);
        let may_have_dependents = match kind {
            Kind::Tree => !self.revealed.contains(&place),
            Kind::List | Kind::EwFlag => !is_dependent && (is_removal || !is_being_made),
            _ => is_key && !is_dependent,
        };
        if may_have_dependents {
            // Ask the store for the dependents. It finds none if more than `going` entries keep the item in view, as
            // one of those stays.
            let query = Reveal::of(if is_removal { removed_max } else { 0 });
            let Reveal { content, others, .. } = query.ask(&mut entry.clone(), Some(&state.held.store), None);
            if kind == Kind::Tree && content.len() + others.len() > 1 {
                self.revealed.insert(place);
            }
            self.dependents.union_with(&others);

            // An item that goes with all its content is one change.
            let goes_whole =
                !self.places[place].has_additions && !content.is_empty() && content.is_subset(plan.retired);
            let (Touch::Added(dots) | Touch::Removed(dots) | Touch::Dependent(dots)) = touch;
            if goes_whole && self.outlines_going(state, place, dots.first(), entry) {
                self.places[place].is_outlined = true;
                self.left_out.union_with(&content);
            } else {
                self.dependents.union_with(&content);
            }
        }
    }

    /// Announces live dots that share a place, and that the open step removes. Those in something outlined are skipped.
    pub(super) fn touch_removed(&mut self, state: &Causal<S>, dots: DotRun, plan: StepPlan<'_>) {
        if !self.has_given_up() && !self.left_out.contains(dots.first()) {
            self.touch(state, Touch::Removed(dots), &first_entry(&state.held, dots), plan);
        }
    }

    /// Returns whether a place is an item whose id the state has not seen, so that this merge or edit creates it.
    fn is_unseen_item(&self, state: &Causal<S>, place: usize) -> bool {
        matches!(self.places[place].path.last(), Some(Step::Item { id, .. }) if !state.seen.contains(*id))
    }

    /// Returns whether the content of an item, a node or a key is left out, because that has come into view. Unless it
    /// `is_new`, an entry of its own must have brought it back.
    fn leaves_out(&mut self, state: &Causal<S>, place: Option<usize>, is_new: bool) -> bool {
        let Some(place) = place else { return false };
        let TouchedPlace { before, has_additions, .. } = &self.places[place];
        let has_come = *before == Observed::Absent && (is_new || *has_additions);
        let leaves_out = has_come && self.outlines_coming(state, place);
        self.places[place].is_outlined |= leaves_out && !is_new;
        leaves_out
    }

    /// Notes the place of an entry and each list item around it, and reads those that are touched for the first time.
    /// The step removes at most `removed_max` dots.
    ///
    /// Returns the entry's place and the kind of its store, or `None` if the outline leaves that place out.
    fn note_place(
        &mut self,
        state: &Causal<S>,
        touch: Touch,
        entry: &S::Entry,
        removed_max: usize,
    ) -> Option<(usize, Kind)> {
        // An edit reads its place at once. A merge observes the entry in the empty store, which gives only the path, so
        // that it does not read a place again for each entry there.
        let mut path = Path::with_capacity(4);
        let mut kinds = Vec::with_capacity(8);
        let observed = if self.is_edit { &state.held.store } else { &self.empty }.observe(entry, &mut path);
        S::kinds_of(entry, &mut kinds);

        // Both marks of a key are one place, which says whether the key is there.
        if let Some(mark) = KeyMark::of_kinds(&kinds) {
            kinds.truncate(kinds.len() - 2);
            kinds.extend(KeyMark::created(mark.kind).kinds());
        }

        let entry_number = self.entries.len();
        let places_before = self.places.len();
        let has_outline = self.wanted.outline.is_some();
        let kind = kinds.last().copied().unwrap_or(S::KIND);
        let mut innermost_item = None;
        let mut is_outlined = false;
        // A merge reads the state only for a new place. One reading serves for the items on the path and for its end.
        let mut reading = None;

        // Go down the path, until it enters something that has come and is outlined. `at` counts the steps of
        // the path, while `store` and `list` are positions in `kinds`. The nth item on the path belongs to the nth list
        // or tree among the kinds.
        let mut lists = (0..kinds.len()).filter(|store| matches!(kinds[*store], Kind::List | Kind::Tree));
        for at in 0..path.len() {
            // An outer store holds the entry only through another store inside it.
            let is_outer_store = |store: usize| store + 1 < kinds.len();
            is_outlined = match &mut path[at] {
                Step::Item { id, index } => {
                    let list = lists.next().unwrap_or(0);
                    let index = index.take();

                    // An outline leaves out what lies inside an item or node, but not that item or node itself.
                    let may_outline = has_outline && is_outer_store(list);
                    let is_new = may_outline && !state.seen.contains(*id);
                    let path = &path[..=at];
                    let kinds = &kinds[..=list];
                    if kinds[list] == Kind::Tree {
                        may_outline && {
                            let node = self.find_place(path, kinds);
                            self.leaves_out(state, node, is_new)
                        }
                    } else {
                        // The item is a place, too: an entry inside it may bring it back, or be the last that kept it
                        // in the list.
                        let item = self.find_place(path, kinds).unwrap_or_else(|| {
                            let index = if self.is_edit {
                                index
                            } else {
                                index_at(&reading.get_or_insert_with(|| state.read_place(entry)).path, at)
                            };
                            let item = self.add_place(path.to_vec(), kinds.to_vec(), entry_number, observed_at(index));
                            self.places[item].is_item = true;

                            // Earlier steps of the edit may have shifted the item. Log its present index, from which
                            // `correct_indexes` computes the original one.
                            if let Some(index) = index
                                && !self.list_steps.is_empty()
                            {
                                self.list_steps.push((item, ListStep::Seen(ItemAt { index, item })));
                            }
                            item
                        });

                        // A write inside an item that is in the list cannot change the index of that item. After any
                        // other write or removal, `end_step` reads the index again.
                        let keeps_index = index.is_some() && is_outer_store(list) && matches!(touch, Touch::Added(_));
                        if self.is_edit && !keeps_index && !matches!(touch, Touch::Dependent(_)) {
                            self.items.push(ItemStep { index, place: item });
                        }

                        innermost_item = Some(item);
                        may_outline && self.leaves_out(state, Some(item), is_new)
                    }
                }
                // The value of a whole map counts as a flag around its data. If that flag was absent before, the value
                // is new, and the outline leaves out its content.
                Step::Key(_) if has_outline => (0..kinds.len()).any(|store| {
                    let path = &path[..=at];
                    if kinds[store] == Kind::EwFlag && is_outer_store(store) {
                        let key = self.find_place(path, &kinds[..=store]);
                        return self.leaves_out(state, key, true);
                    }

                    // A created key has the place of its mark, which is no part of its content.
                    let mark = KeyMark::created(kinds[store]).kinds();
                    self.has_outlined_keys && kinds[..store].ends_with(&[Kind::OrMap]) && kinds[store..] != mark && {
                        let key = self.find_place(path, &[&kinds[..store], &mark].concat());
                        self.leaves_out(state, key, false)
                    }
                }),
                _ => false,
            };

            if is_outlined {
                break;
            }
        }

        // An entry of a list itself inserts, keeps or moves an item, so its place is that item.
        let place = match kind {
            _ if is_outlined => None,
            Kind::List => innermost_item,
            _ => Some(self.find_place(&path, &kinds).unwrap_or_else(|| {
                let before =
                    if self.is_edit { observed } else { reading.unwrap_or_else(|| state.read_place(entry)).observed };
                self.add_place(path, kinds, entry_number, before)
            })),
        };

        // The new places will be read again through this entry.
        if self.places.len() > places_before {
            self.entries.push(entry.clone());
        }

        let place = place?;
        let item = &mut self.places[place];
        match kind {
            Kind::List if !matches!(touch, Touch::Dependent(_)) => {
                item.is_arranged = true;
            }
            Kind::Text | Kind::RichText => self.note_characters(state, place, touch, entry, removed_max),
            _ => {}
        }
        Some((place, kind))
    }

    /// Adds touched characters to the [`TextStep`] of their text, and finds the others that share their positions.
    fn note_characters(&mut self, state: &Causal<S>, place: usize, touch: Touch, entry: &S::Entry, removed_max: usize) {
        let text_step = *self.places[place].text.get_or_insert_with(|| {
            self.texts.push(TextStep { place, ..TextStep::default() });
            self.texts.len() - 1
        });
        let text = &mut self.texts[text_step];

        let (set, dots) = match touch {
            Touch::Added(dots) => (&mut text.added, dots),
            Touch::Removed(dots) => (&mut text.removed, dots),
            Touch::Dependent(dots) => (&mut text.dependents, dots),
        };
        set.insert_dots(dots);
        if matches!(touch, Touch::Dependent(_)) {
            return;
        }

        // Ask the text for the sharers of these characters. It adds them to those found earlier in this step.
        let query = Sharers { dots, going: removed_max, found: text.sharers.take() };
        text.sharers = query.ask(&mut entry.clone(), Some(&state.held.store), None).found;
    }

    /// Reads all else that the open step may change. Call it after its last [`touch`](Self::touch), and before the
    /// state changes. `retired` are the dots that the step removes.
    pub(super) fn begin_step(&mut self, state: &Causal<S>, retired: &DotSet) {
        let mut dependents = mem::take(&mut self.dependents);

        // Any change of a tree may break a cycle, and so put an overruled edge into force. These edges count as
        // dependents, so that their nodes are read before the step. Each tree is searched once.
        if self.trees.len() > 1 {
            self.trees.order_by(|one, other| (&one.path, &one.kinds).cmp(&(&other.path, &other.kinds)));
            self.trees.dedup_by(|one, other| one.path == other.path && one.kinds == other.kinds);
        }
        for tree in &self.trees {
            dependents.extend(state.overruled_edges(&tree.edge).into_iter().map(|(dot, _)| dot));
        }

        // Note the places of the dependents. Those that the step removes were touched already.
        if !dependents.is_empty() {
            dependents.subtract(retired);
            state.held.live.among(&dependents, |dots, place| {
                self.note_place(state, Touch::Dependent(dots), &state.held.store.entry(dots.first(), place), 0);
            });
        }

        // Save the characters that may go out of view, as they cannot be read afterwards. A sharer may come into view
        // or go out of it, so it counts as removed and added again.
        for text in &mut self.texts {
            if let Some(sharers) = &text.sharers {
                text.added.union_with(&sharers.difference(&text.removed));
                text.removed.union_with(sharers);
            }
            text.removed_pieces = state.visible_pieces(&text.removed);

            // Save what shows of each run of dependents, so that `end_step` can tell whether it has come or gone.
            if !text.dependents.is_empty() {
                state.held.live.among(&text.dependents.difference(&text.removed), |dots, _| {
                    let dots = DotSet::from_iter([dots]);
                    let pieces = state.visible_pieces(&dots);
                    text.dependents_before.push((dots, pieces));
                });
            }
        }
    }

    /// Records what the open step has done to texts, lists and trees, now that the state has changed. It does nothing
    /// if no step is open.
    fn end_step(&mut self, state: &Causal<S>) {
        for TextStep { place, mut added, mut removed_pieces, sharers, dependents_before, .. } in self.texts.drain(..) {
            // A run of dependents that was hidden counts as added, which has an effect only if it shows now. One that
            // showed counts as removed if it is hidden now.
            for (dots, pieces) in dependents_before {
                if pieces.is_empty() {
                    added.union_with(&dots);
                } else if state.visible_pieces(&dots).is_empty() {
                    removed_pieces.extend(pieces);
                }
            }

            // With sharers, a character can be both removed and added. `may_stay` drops a splice that replaces a text
            // by itself.
            let text = &mut self.places[place];
            let may_stay = sharers.is_some_and(|dots| !dots.is_empty());
            text.splices.append(&mut change::splices_of_pieces(removed_pieces, state.visible_pieces(&added), may_stay));
            text.text = None;
        }

        // Log how the step has shifted lists. Items are removed from the back and inserted from the front, so that
        // each index holds at its time.
        let mut inserted = Vec::new();
        for ItemStep { index: old_index, place: item } in self.items.drain(..).rev() {
            let TouchedPlace { entry, path, .. } = &self.places[item];
            let new_index = index_at(&state.read_place(&self.entries[*entry]).path, path.len() - 1);
            if old_index != new_index {
                self.list_steps.extend(old_index.map(|index| (item, ListStep::Removed(index))));
                inserted.extend(new_index.map(|index| (index, item)));
            }
        }
        self.list_steps.extend(inserted.into_iter().rev().map(|(index, item)| (item, ListStep::Inserted(index))));

        // The step may have closed a cycle, which is broken by overruling the edge of some node that the step does not
        // touch. That node has moved, and was not read before. Its overruled edge says where it was.
        for tree in mem::take(&mut self.trees) {
            for (dot, before) in state.overruled_edges(&tree.edge) {
                let Some(edge) = state.held.entry(dot) else { continue };
                let mut path = Path::new();
                let mut kinds = Vec::new();
                self.empty.observe(&edge, &mut path);
                S::kinds_of(&edge, &mut kinds);

                // Skip a node that was read before the step, or that no reader sees.
                if self.find_place(&path, &kinds).is_none() && state.read_place(&edge).observed != Observed::Absent {
                    let node = self.add_place(path, kinds, self.entries.len(), before);
                    self.places[node].is_displaced = true;
                    self.entries.push(edge);
                }
            }
        }
        self.revealed = Default::default();
    }

    /// Gives each item the index that it had before the whole edit. An item that a later step touches first was read at
    /// an index that earlier steps had shifted. Each such item has a `Seen` in the log.
    fn correct_indexes(&mut self) {
        if !self.list_steps.iter().any(|(_, step)| matches!(step, ListStep::Seen(_))) {
            return;
        }

        // Group the steps by their lists, and keep their order within each.
        let places = &self.places;
        let list_of = |at: &usize| {
            let (item, _) = self.list_steps[*at];
            let TouchedPlace { path, kinds, .. } = &places[item];
            (&path[..path.len() - 1], kinds)
        };
        let mut order: Vec<_> = (0..self.list_steps.len()).collect();
        order.order_by(|one, other| list_of(one).cmp(&list_of(other)).then(one.cmp(other)));

        // Take back the insertions and removals that came before each `Seen` in its list.
        let mut originals = Vec::new();
        for of_one_list in order.chunk_by(|one, other| list_of(one) == list_of(other)) {
            let steps: Vec<_> = of_one_list.iter().map(|at| self.list_steps[*at].1).collect();
            originals.append(&mut compose::original_indexes(&steps));
        }
        for ItemAt { index, item } in originals {
            self.places[item].before = Observed::Index(index);
        }
    }

    /// Ends the last step, reads all touched places again, and reports those that differ.
    pub(crate) fn finish(mut self, state: &Causal<S>) -> Report {
        if self.has_given_up() {
            return Report { unseen: Vec::from([Path::new()]), ..Report::default() };
        }

        // No item is first seen after the last step, so its shifts need no log.
        self.items.clear();
        self.end_step(state);
        self.correct_indexes();

        // Unless the order of the writes is wanted, sort by path, and then by the kind of the store. Nodes that a cycle
        // has displaced come last, in the order in which they were found.
        let Reporting { is_in_order, has_paths, .. } = self.wanted;
        let mut report = Report { changes: Vec::with_capacity(self.places.len()), ..Report::default() };
        let mut order: Vec<_> = (0..self.places.len()).collect();
        if !is_in_order {
            let key = |at: &usize| {
                let TouchedPlace { is_displaced, path, kinds, .. } = &self.places[*at];
                (is_displaced.then_some(*at), path, kinds.split_last())
            };
            order.order_by(|one, other| key(one).cmp(&key(other)));
        }

        // An item and the first place in it share their entry, so the last reading is cached.
        let mut read_entry = usize::MAX;
        let mut reading = Reading { path: Path::new(), observed: Observed::Absent };
        for at in order {
            let TouchedPlace { path, kinds, entry, before, is_item, is_arranged, is_outlined, told, splices, .. } =
                &mut self.places[at];
            let mut path = mem::take(path);
            let before = mem::replace(before, Observed::Absent);
            let is_item = *is_item;
            if read_entry != *entry {
                reading.path.clear();
                read_entry = *entry;
                reading.observed = state.held.store.observe(&self.entries[*entry], &mut reading.path);
            }

            // An item or a node that comes, goes or moves counts for its whole list or tree.
            if has_paths && (!is_item || *is_arranged) {
                let is_item_or_node = is_item || kinds.last() == Some(&Kind::Tree);
                report.paths.push(path[..path.len().saturating_sub(is_item_or_node.into())].to_vec());
            }

            // The path of a change has the indexes that hold now.
            for (depth, step) in path.iter_mut().enumerate() {
                if let Step::Item { index, .. } = step {
                    *index = index_at(&reading.path, depth);
                }
            }

            // An item that was only edited inside gets a change only if it came or went, or if its index has shifted
            // and the report is sorted. All other places get one, and those that look as before are dropped below.
            let after = if is_item { observed_at(index_at(&path, path.len() - 1)) } else { reading.observed.clone() };
            let came_or_went = (before == Observed::Absent) != (after == Observed::Absent);

            // If it is there again, nothing else says that its content may differ. If it is still hidden, that content
            // may have made a key above it come or go.
            if *is_outlined && !came_or_went {
                report.unseen.push(path.clone());
            }

            // A single value that was written after the old one went has the same path, and may be sorted before it.
            let mut content = mem::take(told).into_change(state, &self.wanted.outline, &path, &after);
            if let Some(content) = content.take_if(|_| report.changes.last().is_some_and(|last| last.path == path)) {
                let later = report.changes.iter().rev().take_while(|change| change.path == path).count();
                report.changes.insert(report.changes.len() - later, content);
            }
            if !is_item || *is_arranged || came_or_went || before != after && !is_in_order {
                // An edit has splices from several steps, which are combined into one ascending list.
                let splices = if self.is_edit { compose::compose_all(mem::take(splices)) } else { mem::take(splices) };
                let change = Change { path, before, after, splices };

                // The place looks as before, but a write there may have made a key of a map above it come or go.
                if !is_item && change.may_hide_a_key() {
                    report.unseen.push(change.path.clone());
                }
                report.changes.push(change);
            }
            report.changes.extend(content);
        }
        change::leave_out_unchanged(&mut report.changes);

        // The indexes in the changes hold only for this merge. So if there are any, `unseen` ends with the path of one
        // such item, by which a caller that joins several reports finds where this one ends.
        if !is_in_order {
            let has_index = |change: &&Change| {
                matches!((&change.before, &change.after), (Observed::Index(_), _) | (_, Observed::Index(_)))
            };
            report.unseen.extend(report.changes.iter().find(has_index).map(|change| change.path.clone()));
        }
        report
    }
}

impl<S: DotStore> Outliner for Reporter<S> {
    fn has_outlined(&self) -> bool {
        self.has_outlined
    }

    fn has_given_up(&self) -> bool {
        self.places.len() > COARSE_MAX && matches!(self.wanted.outline, Outline::Coarse)
    }

    fn leave_out(&mut self, dot: Dot) {
        self.left_out.insert(dot);
    }
}

/// Each write of an edit is a step. An observer is called only before a write, so each call first ends the last step.
impl<S: DotStore> Observer<S> for Reporter<S> {
    fn putting(&mut self, state: &Causal<S>, dots: DotRun, entry: &S::Entry) {
        if self.has_given_up() || self.left_out.contains(dots.first()) {
            self.has_outlined = false;
            return;
        }

        let retired = &DotSet::new();
        self.end_step(state);
        self.touch(state, Touch::Added(dots), entry, StepPlan { retired, removed_max: dots.len() as usize });
        self.begin_step(state, retired);
    }

    fn retiring(&mut self, state: &Causal<S>, dots: &DotSet) {
        if self.has_given_up() {
            return;
        }

        self.end_step(state);
        let plan = StepPlan { retired: dots, removed_max: dots.len() as usize };
        state.held.live.among(dots, |run, _| self.touch_removed(state, run, plan));

        // Several entries may lie in one item. `end_step` needs each item once, in the order of their indexes.
        self.items.order();
        self.items.dedup();
        self.begin_step(state, dots);
    }

    fn merging(&mut self, state: &Causal<S>, dots: DotRun, entries: &Indexed<S>) {
        if self.has_given_up() {
            return;
        }

        let retired = &DotSet::new();
        self.end_step(state);
        entries.live.among(&DotSet::from_iter([dots]), |run, place| {
            let entry = entries.store.entry(run.first(), place);
            self.touch(state, Touch::Added(run), &entry, StepPlan { retired, removed_max: run.len() as usize });
        });

        // Several entries may lie in one item, which `end_step` needs once.
        self.items.order();
        self.items.dedup();
        self.begin_step(state, retired);
    }
}

/// Returns the index of the item that is step `at` of a path, or `None` if that is not in its list.
fn index_at(path: &[Step], at: usize) -> Option<usize> {
    if let Some(Step::Item { index, .. }) = path.get(at) { *index } else { None }
}

/// Returns what a reader sees of an item that has this index, or none.
fn observed_at(index: Option<usize>) -> Observed {
    index.map_or(Observed::Absent, Observed::Index)
}

impl<S: DotStore> Causal<S> {
    /// Lists the overruled edges of the tree that `edge` belongs to, each with the position that it would give its
    /// node.
    fn overruled_edges(&self, edge: &S::Entry) -> Vec<(Dot, Observed)> {
        // The query follows the path of the edge down to its tree, which fills in the answer.
        Overruled::default().ask(&mut edge.clone(), Some(&self.held.store), None).0
    }

    /// Reads the place of an entry. The entry need not be in the state.
    fn read_place(&self, entry: &S::Entry) -> Reading {
        let mut path = Path::new();
        let observed = self.held.store.observe(entry, &mut path);
        Reading { path, observed }
    }

    /// Returns the pieces of text that a reader sees of these dots, with their positions.
    fn visible_pieces(&self, dots: &DotSet) -> Vec<Piece> {
        let mut pieces = Vec::new();
        self.held.live.among(dots, |dots, place| {
            self.held.store.locate(dots, place, &mut |at, len, text| pieces.push(Piece { at, len, text: text.into() }));
        });
        pieces
    }
}
