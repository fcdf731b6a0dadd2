//! Searches a place for data that is stored but missing from a form's base, and finds out who wrote it.
//!
//! The rule: additions, changes and moves count, because removing the place would lose them. Deletions do not, because
//! a removal deletes that data anyway. A writer is named only if one replica has written all unseen data.
//!
//! ```text
//! base          stored                               result
//! "green tea"   "tea"                                nothing unseen
//! "green tea"   "green tea, hot" (Bob)               unseen, by Bob
//! {a}           {a, b (Bob), c (Eve)}                unseen, by no single writer
//! ```
//!
//! In the build for web pages, JavaScript compares rich texts itself.

use alloc::borrow::Cow;
use alloc::vec;
use alloc::vec::Vec;

use super::creation::dots_below;
use super::json::container_kind;
use super::present::{displaced, letter_sum, stored_indexes};
use super::{items_of, tree, with_stored_keys};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::data::diff::splices_between;
use crate::data::matching::Members;
use crate::data::snapshot::ABSENT;
use crate::plain::{Snapshot, Type};
use crate::types::json::array::packed_index;
use crate::types::json::tuple::tuple_len;
use crate::types::record::{NodeEntry, Slot};
use crate::types::view::{Stored, View, item};
use crate::{Node, Value};

/// A search for unseen data. Each `in_` method returns true if it finds some. They visit all of it, to note each
/// writer.
pub(super) struct Search {
    /// The path of the place that is being visited.
    path: Path,
    /// A dot of the unseen data, if one known replica has written all that was found so far.
    pub(super) dot: Option<Dot>,
    /// True once any writer was noted, even an unknown one.
    has_writer: bool,
    /// The rich texts that only the page can compare, each with its path and its number in the base.
    pub(super) rich_texts: Vec<(Path, Option<usize>)>,
}

impl Search {
    pub(super) fn new(path: Path) -> Self {
        Self { path, dot: None, has_writer: false, rich_texts: Vec::new() }
    }

    /// Notes the writer of some unseen data, or `None` for an unknown one. An unknown writer, or a second replica,
    /// clears `self.dot` for good.
    fn note_writer(&mut self, dot: Option<Dot>) {
        let is_first = !core::mem::replace(&mut self.has_writer, true);
        self.dot = dot.filter(|dot| is_first || self.dot.is_some_and(|last| last.replica() == dot.replica()));
    }

    /// Notes the writers of unseen data that has these dots. Without dots, the writer is unknown.
    fn note_writers(&mut self, dots: &DotSet) {
        if dots.is_empty() {
            self.note_writer(None);
        }
        for (replica, _, last) in dots.runs() {
            self.note_writer(Dot::new(replica, last));
        }
    }

    /// Searches the child of `now` at `step`, for which the base has `base`.
    pub(super) fn in_child(&mut self, now: View<'_>, step: &Step, base: &Snapshot) -> bool {
        // An empty field is compared too, because a flag that was switched off stores nothing.
        let empty = || if matches!(step, Step::Field(_)) { now.empty_below(step) } else { None };
        let Some(there) = now.below(step).or_else(empty) else { return false };

        self.path.push(step.clone());
        // In JSON, a change between object, array and scalar makes the whole value unseen.
        let has_other_kind = now.shape.is_json() && container_kind(base) != there.kind();
        let is_found = has_other_kind || self.in_place(there, base);
        self.path.pop();

        // A value of JSON or of an `LwwMap` has no kind, and its view has no dots. So its writer is looked up in the
        // parent: the register under the key of an object, the entry of the map, or else all that the child stores.
        match (step, there.kind()) {
            (Step::Key(key), None) if is_found => {
                let winner = now.container().and_then(|object| Slot::under(object.map, key).register()?.winner());
                let name = Snapshot::from(key);
                self.note_writer(
                    winner.map(|(dot, _)| dot).or_else(|| sole_writer(now, &|stored_key| *stored_key == name)),
                );
            }
            (_, kind) if has_other_kind || is_found && kind.is_none() => self.note_writers(&dots_below(now, step)),
            _ => {}
        }

        // A new key of a whole map counts even if its value is empty.
        is_found || now.shape.of == Type::WholeMap && base.is_absent() && !there.read().is_absent()
    }

    /// Searches a place of any type. In a list or a tree, a move since the base counts as unseen too.
    pub(super) fn in_place(&mut self, there: View<'_>, base: &Snapshot) -> bool {
        match there.kind() {
            Some(Kind::Record | Kind::OrMap | Kind::GMap | Kind::LwwMap) => {
                let base = with_stored_keys(there, base).unwrap_or(Cow::Borrowed(&ABSENT));
                let base_of = |step: &Step| base.under(&step.clone().into_value()).unwrap_or(&ABSENT);
                there.steps().iter().fold(false, |is_found, step| is_found | self.in_child(there, step, base_of(step)))
            }
            Some(Kind::List) => {
                let items = there.items();
                let base_items = items_of(base).unwrap_or_default();
                let stored_indexes = stored_indexes(there, &items, base);
                let mut bases = vec![None; items.len()];
                for (stored_index, data) in stored_indexes.iter().zip(base_items) {
                    if let Some(stored_index) = stored_index {
                        bases[*stored_index] = Some(data);
                    }
                }
                self.in_items(there, &items, &bases) || displaced(&stored_indexes).contains(&true)
            }
            Some(Kind::Tree) => {
                let nodes = there.items();
                let base = tree::compare_with_base(there, &nodes, base);
                self.in_items(there, &nodes, &base.data) || base.has_moves
            }
            _ => self.in_leaf(there, base),
        }
    }

    /// Searches the items of a list or the nodes of a tree. `bases` has the data of each in the base, or `None` for one
    /// that was added since, which is unseen as a whole.
    fn in_items(&mut self, now: View<'_>, items: &[(Dot, View<'_>)], bases: &[Option<&Snapshot>]) -> bool {
        let mut is_found = false;
        for ((id, _), base) in items.iter().zip(bases) {
            is_found |= base.is_none_or(|base| self.in_child(now, &item(*id), base));
            if base.is_none() {
                // The id names the item's creator, except in a packed array or a tuple of JSON, where it only encodes an index.
                let mut dots = dots_below(now, &item(*id));
                dots.extend(Some(*id).filter(|id| packed_index(*id).is_none() && tuple_len(*id).is_none()));
                self.note_writers(&dots);
            }
        }
        is_found
    }

    /// Searches a leaf, or a single value of JSON or of an `LwwMap`.
    pub(super) fn in_leaf(&mut self, there: View<'_>, base: &Snapshot) -> bool {
        let Some(kind) = there.kind() else { return there.read() != *there.shape.values.spelled(base) };

        // The small build cannot read blocks, so it leaves the answer to the page. It can still name the writer, if the
        // sums of the hashes of their letters show that the texts differ.
        if cfg!(crdt_small) && kind == Kind::RichText {
            let number = if let Snapshot::Foreign(number, _) = base { Some(*number) } else { None };
            self.rich_texts.push((self.path.clone(), number));
            if letter_sum(&there.read()) != letter_sum(base) {
                self.note_writer(sole_writer(there, &|_| true));
            }
            return false;
        }

        // The base is converted to the form in which the leaf reads. An empty item reads as null where its type is not
        // known, so null stands for the empty value, except in a register, which can hold null.
        let stored = there.read();
        let empty = View { stored: Stored::Empty, ..there }.read();
        let is_empty = base.is_absent() || kind != Kind::LwwRegister && *base == Value::Null.into();
        let base = there.shape.values.spelled_in(kind, if is_empty { &empty } else { base });

        let writer = match (kind, &stored, &*base) {
            _ if stored == *base || stored.is_absent() => return false,
            #[cfg(not(crdt_small))]
            (Kind::RichText, Snapshot::List(..), base) => {
                if !crate::plain::parts::has_additions(&stored, base) {
                    return false;
                }
                sole_writer(there, &|_| true)
            }
            (Kind::Text, Snapshot::Scalar(Value::Text(text)), Snapshot::Scalar(Value::Text(base))) => {
                // A text that is a subsequence of its base has only had deletions.
                let mut rest = base.chars();
                if text.chars().all(|letter| rest.any(|old| old == letter)) {
                    return false;
                }
                sole_typist(there, base, text)
            }
            (Kind::GSet | Kind::OrSet | Kind::RwSet | Kind::MvRegister, Snapshot::List(values, _), base) => {
                let in_base = Members::new(items_of(base).unwrap_or_default());
                if values.iter().all(|value| in_base.has(value)) {
                    return false;
                }
                sole_writer(there, &|value| !in_base.has(value))
            }
            // A `GCounter` only grows, so a count below the base is no sign of an increment since.
            (Kind::GCounter, Snapshot::Scalar(count), Snapshot::Scalar(base)) if count < base => return false,
            _ => sole_writer(there, &|_| true),
        };
        self.note_writer(writer);
        true
    }
}

/// Returns a dot of a leaf's content, if one replica has written all of it. Of the elements of a set, the values of an
/// `MvRegister` and the keys of an `LwwMap`, only those count for which `is_relevant` returns true.
pub(super) fn sole_writer(leaf: View<'_>, is_relevant: &dyn Fn(&Snapshot) -> bool) -> Option<Dot> {
    let Stored::Leaf(node) = leaf.stored else { return None };
    if let Node::LwwRegister(register) = node {
        return register.winner().map(|(dot, _)| dot);
    }

    let ignored = if let Node::RichText(text) = node { text.beginnings() } else { DotSet::new() };
    let mut dots = Vec::new();
    node.visit(&mut |run, place| match node.entry(run.first(), &place) {
        _ if ignored.contains(run.last()) => {}
        NodeEntry::OrSet(it) | NodeEntry::MvRegister(it) | NodeEntry::RwSet((it, _)) | NodeEntry::LwwMap((it, ..))
            if !is_relevant(&Snapshot::from(&it)) => {}
        _ => dots.push(run.first()),
    });
    last_if_of_one_replica(&dots)
}

/// Returns a dot of the letters that were inserted into `base` to give `text`, if one replica has typed them all.
/// `text` is the content of `leaf`.
fn sole_typist(leaf: View<'_>, base: &str, text: &str) -> Option<Dot> {
    let Stored::Leaf(Node::Text(stored)) = leaf.stored else { return None };
    let splices = splices_between(base, text);

    // `origins` yields the dots under which the letters were typed, as runs in the order of the text. The splices
    // ascend too, so one pass finds the runs that overlap an insertion. All positions count letters of `text`: `at` is
    // the text before a splice, so its insertion covers `at.len..at.len + inserted.len`.
    let mut next_splice = 0;
    let mut letters_passed = 0;
    let inserted_runs = stored.origins().filter(|run| {
        // Skip the splices that insert nothing, or whose insertion ends before this run begins.
        while splices
            .get(next_splice)
            .is_some_and(|it| it.inserted.len == 0 || it.at.len + it.inserted.len <= letters_passed)
        {
            next_splice += 1;
        }

        // The next insertion overlaps this run if it begins before the run ends.
        letters_passed += run.len() as usize;
        splices.get(next_splice).is_some_and(|splice| splice.at.len < letters_passed)
    });
    last_if_of_one_replica(&inserted_runs.map(|run| run.last()).collect::<Vec<_>>())
}

/// Returns the last dot, if all dots belong to one replica.
fn last_if_of_one_replica(dots: &[Dot]) -> Option<Dot> {
    dots.last().copied().filter(|last| dots.iter().all(|dot| dot.replica() == last.replica()))
}
