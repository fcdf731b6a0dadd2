//! What a reader notices of a merge.

use core::cell::OnceCell;

use alloc::vec::Vec;

use super::Causal;
use crate::change::{self, Change, Observed, Outline, Path, Piece, Step};
use crate::edit::history::Task;
use crate::nested::Nested as _;
use crate::small::BTreeMap;
use crate::sort::Sort as _;
use crate::types::json::shown::is_bare_tag;
use crate::{Delta, Dot, DotRun, DotSet, DotStore, Kind, Merge, Undoing};

/// Names a place: its path, its kind, and the kinds around it.
type Key = (Path, Kind, Vec<Kind>);

fn key_of<S: DotStore>(entry: &S::Entry) -> Key {
    let (mut path, mut kinds) = (Path::new(), Vec::new());
    S::default().observe(entry, &mut path);
    S::kinds_of(entry, &mut kinds);
    (path, kinds.pop().unwrap_or(S::KIND), kinds)
}

/// A place that a merge may change, as it was before.
struct Touched<S: DotStore> {
    entry: S::Entry,
    /// If the place is an item of a list: which step of the way to the entry leads there.
    item: Option<usize>,
    /// Whether the item itself comes, goes or moves.
    is_arranged: bool,
    before: Observed,
    /// What comes there if it is a text, and what goes, as it was.
    coming: DotSet,
    going: DotSet,
    gone: Vec<Piece>,
    /// Restored characters can share their places with others. A reader may see these instead, before or after.
    sharers: Option<DotSet>,
    /// Characters that stay, in a whole item that may come or go. And the same in runs, with what a reader saw of each.
    staying: DotSet,
    shown: Vec<(DotSet, Vec<Piece>)>,
}

/// Dots that share a place, and what a merge does with their entries there.
enum Turn {
    Comes(DotRun),
    Goes(DotRun),
    /// They lie in a whole item that may come or go.
    Stays(DotRun),
}

impl<S: DotStore> Causal<S> {
    /// Merges a delta and returns what a reader would notice: one [`Change`] for each element, key or value that looks
    /// different now. If a concurrent write loses, it causes no change, unless its place is [crowded](Observed::Crowded).
    ///
    /// Reads each place that the delta touches once before and once after the merge, however many entries are there.
    pub fn merge_changes(&mut self, delta: &Delta<S>) -> Vec<Change> {
        self.merge_changes_and_unseen(delta).0
    }

    /// Like [`merge_changes`](Self::merge_changes). Also returns the places under keys of maps that were written to, and
    /// show nothing before and after. A tombstone there, as in an [`LwwMap`](crate::LwwMap), makes the key above it come or go.
    ///
    /// If items of lists came, went or moved, the place of one of them follows. [Indexes](Observed::Index) hold for one merge.
    /// Where changes and places of several merges stand in a row, this tells where each merge ends.
    pub fn merge_changes_and_unseen(&mut self, delta: &Delta<S>) -> (Vec<Change>, Vec<Path>) {
        self.merge_reporting(delta, Outline::Nothing)
    }

    /// The same, with only one change for each new thing that is outlined.
    #[doc(hidden)]
    pub fn merge_reporting(&mut self, delta: &Delta<S>, outline: Outline) -> (Vec<Change>, Vec<Path>) {
        // Not by path alone: a document may hold stores of two kinds under one name, at any step of the path.
        let mut places = BTreeMap::<Key, Touched<S>>::new();
        let gone = OnceCell::new();
        let retired =
            || *gone.get_or_init(|| self.retired_by(delta).iter().map(|dots| dots.len() as usize).sum::<usize>());
        let mut note = |turn: Turn, entry: &S::Entry, path: Path| {
            let touch = |item| {
                let (_, before) = self.look(entry, item);
                let (coming, going) = (DotSet::new(), DotSet::new());
                let entry = entry.clone();
                Touched {
                    entry,
                    item,
                    is_arranged: false,
                    before,
                    coming,
                    going,
                    gone: Vec::new(),
                    sharers: None,
                    staying: DotSet::new(),
                    shown: Vec::new(),
                }
            };
            let mut kinds = Vec::new();
            S::kinds_of(entry, &mut kinds);
            let mut lists = (0..kinds.len()).filter(|store| matches!(kinds[*store], Kind::List | Kind::Tree));
            for (at, step) in path.iter().enumerate() {
                let key = |store: usize| (path[..=at].to_vec(), kinds[store], kinds[..store].to_vec());
                let is_around = |store: usize| store + 1 < kinds.len();
                let was_absent = |touched: &Touched<S>| touched.before == Observed::Absent;
                let is_outlined = match step {
                    Step::Item { id, .. } => {
                        let list = lists.next().unwrap_or(0);
                        let is_new = outline != Outline::Nothing && is_around(list) && !self.seen.contains(*id);
                        if kinds.get(list) == Some(&Kind::Tree) {
                            is_new && places.get(&key(list)).is_some_and(was_absent)
                        } else {
                            // An edit in an item may bring the item back, or be the last that was left of it.
                            let item = places.entry((path[..=at].to_vec(), Kind::List, kinds[..list].to_vec()));
                            was_absent(item.or_insert_with(|| touch(Some(at)))) && is_new
                        }
                    }
                    // The value of a whole map counts as a flag around its data.
                    Step::Key(_) if outline == Outline::ItemsAndValues => (0..kinds.len()).any(|store| {
                        kinds[store] == Kind::EwFlag
                            && is_around(store)
                            && places.get(&key(store)).is_some_and(was_absent)
                    }),
                    _ => false,
                };
                if is_outlined {
                    return Kind::Record;
                }
            }
            let kind = kinds.pop().unwrap_or(S::KIND);
            if kind == Kind::List {
                if let Some(item) = places.get_mut(&(path, kind, kinds))
                    && !matches!(turn, Turn::Stays(_))
                {
                    item.is_arranged = true;
                }
                return kind;
            }
            let touched = places.entry((path, kind, kinds)).or_insert_with(|| touch(None));
            if matches!(kind, Kind::Text | Kind::RichText) {
                let (all, dots) = match turn {
                    Turn::Comes(dots) => (&mut touched.coming, dots),
                    Turn::Goes(dots) => (&mut touched.going, dots),
                    Turn::Stays(dots) => {
                        touched.staying.insert_dots(dots);
                        return kind;
                    }
                };
                all.insert_dots(dots);
                let going = retired() + delta.entry_count();
                let mut asked = Undoing { rivals: touched.sharers.take(), ..Undoing::new(Task::Share { dots, going }) };
                S::undo(&mut entry.clone(), Some(&self.held.store), None, &mut asked);
                touched.sharers = asked.rivals;
            }
            kind
        };
        let mut dependents = DotSet::new();
        // An edge of each tree whose shape may change.
        let mut trees = BTreeMap::<Key, S::Entry>::new();
        // The nodes whose entries are among the dependents. Undos can give one any number of births.
        let mut revealed = BTreeMap::<Key, S::Entry>::new();
        self.for_each_touched(delta, |turn, entry, path| {
            let is_known = matches!(turn, Turn::Goes(dots) if dependents.contains(dots.first()));
            let goes = matches!(turn, Turn::Goes(_));
            let kind = note(turn, entry, path);
            if kind == Kind::Tree {
                let mut tree = key_of::<S>(entry);
                tree.0.pop();
                trees.entry(tree).or_insert_with(|| entry.clone());
            }
            if kind == Kind::Tree || matches!(kind, Kind::List | Kind::EwFlag) && !is_known {
                if kind == Kind::Tree && !revealed.is_empty() && revealed.contains_key(&key_of::<S>(entry)) {
                    return;
                }
                let mut asked =
                    Undoing::new(Task::Reveal { going: if goes { retired() + delta.entry_count() } else { 0 } });
                S::undo(&mut entry.clone(), Some(&self.held.store), None, &mut asked);
                dependents.union_with(&asked.dependents);
                if kind == Kind::Tree && asked.dependents.len() > 1 {
                    revealed.entry(key_of::<S>(entry)).or_insert(entry.clone());
                }
            }
        });
        dependents.extend(trees.values().through(|edge| self.overruled(edge)).map(|(dot, _)| dot));
        dependents.subtract(delta.retired());
        self.held.live.among(&dependents, |dots, place| {
            let (entry, mut path) = (self.held.store.entry(dots.first(), place), Path::new());
            S::default().observe(&entry, &mut path);
            note(Turn::Stays(dots), &entry, path);
        });
        for touched in places.values_mut() {
            if let Some(sharers) = &touched.sharers {
                touched.coming.union_with(&sharers.difference(&touched.going));
                touched.going.union_with(sharers);
            }
            touched.gone = self.pieces(&touched.going);
            self.held.live.among(&touched.staying.difference(&touched.going), |dots, _| {
                let dots = DotSet::from_iter([dots]);
                let pieces = self.pieces(&dots);
                touched.shown.push((dots, pieces));
            });
        }
        self.merge(delta);
        // A new cycle may be broken at a node that the delta does not name.
        let mut displaced = Vec::new();
        for (dot, before) in trees.values().through(|edge| self.overruled(edge)) {
            let Some(edge) = self.held.entry(dot).filter(|edge| !places.contains_key(&key_of::<S>(edge))) else {
                continue;
            };
            let (path, after) = self.look(&edge, None);
            if after != Observed::Absent {
                displaced.push(Change { path, before, after, splices: Vec::new() });
            }
        }
        let mut unseen = Vec::new();
        let changes = places.into_values().filter_map(
            |Touched { entry, item, is_arranged, before, mut coming, mut gone, sharers, shown, .. }| {
                for (dots, pieces) in shown {
                    if pieces.is_empty() {
                        coming.union_with(&dots);
                    } else if self.pieces(&dots).is_empty() {
                        gone.extend(pieces);
                    }
                }
                let (path, after) = self.look(&entry, item);
                let splices = change::splices(gone, self.pieces(&coming), sharers.is_some_and(|dots| !dots.is_empty()));
                // The path of an element ends with its own step. The path of a flag ends with the step above it.
                let above = match before {
                    Observed::Absent => &path[..path.len().saturating_sub(1)],
                    Observed::Flag(false) => &path[..],
                    _ => &[],
                };
                // In JSON, an equal tag may stand for other content.
                let is_tag = matches!(&after, Observed::Values(values) if values.iter().any(is_bare_tag));
                if item.is_none()
                    && after == before
                    && (is_tag || above.iter().any(|step| matches!(step, Step::Key(_))))
                {
                    unseen.push(path.clone());
                }
                // An item that was only edited is where it was.
                let may_differ = item.is_none() || is_arranged || before != after;
                may_differ.then_some(Change { path, before, after, splices })
            },
        );
        let mut changes = changes.into_vec();
        changes.append(&mut displaced);
        change::leave_out_unchanged(&mut changes);
        let has_index = |change: &&Change| {
            matches!((&change.before, &change.after), (Observed::Index(_), _) | (_, Observed::Index(_)))
        };
        unseen.extend(changes.iter().find(has_index).map(|change| change.path.clone()));
        (changes, unseen)
    }

    /// The overruled edges of the tree that this edge belongs to.
    fn overruled(&self, edge: &S::Entry) -> Vec<(Dot, Observed)> {
        let mut asked = Undoing::new(Task::Overruled);
        S::undo(&mut edge.clone(), Some(&self.held.store), None, &mut asked);
        asked.overruled
    }

    /// What a reader sees at the place of an entry, or at the list item that a step of the way there leads to.
    fn look(&self, entry: &S::Entry, item: Option<usize>) -> (Path, Observed) {
        let mut path = Path::new();
        let observed = self.held.store.observe(entry, &mut path);
        let Some(item) = item else { return (path, observed) };
        path.truncate(item + 1);
        let index = if let Some(Step::Item { index, .. }) = path.last() { *index } else { None };
        (path, index.map_or(Observed::Absent, Observed::Index))
    }

    /// The pieces of texts that dots stand for, as far as they are live.
    fn pieces(&self, dots: &DotSet) -> Vec<Piece> {
        let mut pieces = Vec::new();
        self.held.live.among(dots, |dots, place| {
            self.held.store.locate(dots, place, &mut |at, len, text| pieces.push((at, len, text.into())));
        });
        pieces
    }

    /// Returns the places that merging this delta may change, each once. Does not merge it.
    ///
    /// This is cheaper than [`merge_changes`](Self::merge_changes), and less exact. For a set it returns the place of
    /// the set, not of each element. It may include places where the new write loses, so that nothing changes. If this
    /// state is empty, it returns only the root.
    #[must_use]
    pub fn places_of(&self, delta: &Delta<S>) -> Vec<Path> {
        if self.held.len() == 0 {
            return if delta.entry_count() == 0 { Vec::new() } else { Vec::from([Path::new()]) };
        }
        let mut places = Vec::<Path>::new();
        self.for_each_touched(delta, |_, _, mut path| {
            path.pop_if(|step| matches!(step, Step::Element(_) | Step::Item { .. }));
            if places.last() != Some(&path) {
                places.push(path);
            }
        });
        places.order();
        places.dedup();
        places
    }

    /// Returns the paths of the entries that merging this delta would add or remove, in any order and with repeats. An item
    /// or node that comes, goes or moves counts for its whole list or tree.
    #[doc(hidden)]
    #[must_use]
    pub fn paths_of(&self, delta: &Delta<S>) -> Vec<Path> {
        let mut paths = Vec::new();
        self.for_each_touched(delta, |_, entry, mut path| {
            if matches!(path.last(), Some(Step::Item { .. })) && matches!(key_of::<S>(entry).1, Kind::List | Kind::Tree)
            {
                path.pop();
            }
            if paths.last() != Some(&path) {
                paths.push(path);
            }
        });
        paths
    }

    /// Visits what merging would put in or take out: dots that share a place, the entry of one of them, and the way there.
    fn for_each_touched(&self, delta: &Delta<S>, mut touch: impl FnMut(Turn, &S::Entry, Path)) {
        // What is observed in an empty store is nothing, at the price of the way there.
        let nothing = S::default();
        let mut touch = |turn: Turn, entry: &S::Entry| {
            let mut path = Path::new();
            nothing.observe(entry, &mut path);
            touch(turn, entry, path);
        };
        let [fresh, known] = delta.entries.by_seen(&self.seen);
        for dots in fresh {
            touch(Turn::Comes(dots), &delta.entries.get(dots.first()).expect("it has an entry"));
        }
        for (dot, mine, theirs) in self.outranked(delta, &known) {
            touch(Turn::Goes(dot.into()), &mine);
            touch(Turn::Comes(dot.into()), &theirs);
        }
        for dots in self.retired_by(delta) {
            touch(Turn::Goes(dots), &self.held.entry(dots.first()).expect("dots to retire are live"));
        }
    }
}
