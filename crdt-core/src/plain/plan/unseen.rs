//! Finds the edits that a form's save takes away, although its base did not have them.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::creation::dots_below;
use super::json::container_of;
use super::present::{displaced, letters, present};
use super::{Planned, Planner, items_of, tree, with_stored_keys};
use crate::data::diff::{merged, splices_between};
use crate::data::matching::Members;
use crate::data::snapshot::ABSENT;
use crate::plain::{Snapshot, Stored, Type, View};
use crate::types::json::array::packed_index;
use crate::types::record::{NodeEntry, Slot};
use crate::types::view::item;
use crate::{ConflictKind, Dot, DotSet, Kind, Node, Path, Step, Value};

/// A place where a patch takes away an edit that came after the base. Whoever applies the patch reads that place before and
/// after, and reports it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Loss {
    /// What happens to the edit.
    pub kind: ConflictKind,
    /// The place.
    pub path: Path,
    /// A dot of the edit, if the stored data tells that one replica has written all that the base lacks there.
    pub dot: Option<Dot>,
    /// What to report as written, if not all that is there: one of a register's concurrent values.
    pub written: Option<Snapshot>,
    /// Rich texts that only the caller can compare, with their [numbers](Snapshot::Foreign) in the base. If there are any, it is
    /// a loss only if somebody has written in one.
    pub rich_texts: Vec<(Path, Option<usize>)>,
    /// The parts that an edited rich text must keep. If there are any, it is a loss only if the patch removes one.
    #[cfg(not(crdt_small))]
    pub(in crate::plain) parts: Option<crate::plain::parts::Parts>,
}

impl Planner {
    /// Like [`assign`](Self::assign), for the save of a form. It also gathers the [`losses`](Self::losses).
    pub fn save(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        self.is_save = true;
        self.plan(now, base, next)
    }

    /// Notes a loss at this place, or one step below it.
    pub(super) fn lose(&mut self, kind: ConflictKind, step: Option<&Step>, dot: Option<Dot>) -> &mut Loss {
        let mut path = self.path.clone();
        let at = self.losses.len();
        path.extend(step.cloned());
        self.losses.push(Loss {
            kind,
            path,
            dot,
            written: None,
            rich_texts: Vec::new(),
            #[cfg(not(crdt_small))]
            parts: None,
        });
        &mut self.losses[at]
    }

    /// Notes a loss if a place that is about to go holds more than the base. If it `is_lost`, as after a move since the base,
    /// that is a loss anyway.
    pub(super) fn note_removal(&mut self, now: View<'_>, step: &Step, base: &Snapshot, is_lost: bool) {
        let mut search = self.search();
        if self.is_save && (search.below(now, step, base) || is_lost) {
            self.lose(ConflictKind::Removed, Some(step), search.dot);
        } else if !search.rich_texts.is_empty() {
            self.lose(ConflictKind::Removed, Some(step), None).rich_texts = search.rich_texts;
        }
    }

    /// Notes a loss if a value of JSON or of an `LwwMap` that is about to be replaced holds more than the base, or is deleted.
    pub(super) fn note_put(&mut self, now: View<'_>, step: &Step, base: &Snapshot) {
        let mut search = self.search();
        if self.is_save && (search.below(now, step, base) || now.below(step).is_none() && self.was_stored(base)) {
            self.lose(ConflictKind::Overruled, Some(step), search.dot);
        }
    }

    /// Notes the values of a register that are about to be replaced, and that the base does not have.
    pub(super) fn note_write(&mut self, now: View<'_>, base: &Snapshot) {
        if !self.is_save {
            return;
        }

        let stored = now.read();
        let mut search = self.search();
        if now.kind() == Some(Kind::LwwRegister) {
            let is_cleared = stored.is_absent() && self.was_stored(base) && *base != Value::Null.into();
            if search.leaf(now, base) || is_cleared {
                self.lose(ConflictKind::Overruled, None, search.dot);
            }
            return;
        }

        let were = items_of(base).unwrap_or_default();
        let are = items_of(&stored).unwrap_or_default();
        for value in are.iter().filter(|value| !were.contains(value)) {
            let written = Snapshot::List(vec![value.clone()], Vec::new());
            self.lose(ConflictKind::Overruled, None, sole_writer(now, &|it| it == value)).written = Some(written);
        }

        if are.is_empty() && !were.is_empty() && self.was_stored(base) {
            self.lose(ConflictKind::Overruled, None, None);
        }
    }

    /// Notes a counter or a text in which the form's change and a later one add up to a value that nobody typed.
    pub(super) fn note_blend(&mut self, now: View<'_>, base: &Snapshot) {
        let mut search = self.search();
        search.leaf(now, base);
        self.lose(ConflictKind::Overruled, None, search.dot);
    }

    /// Notes a word that a rich text would blend, or else the parts that it must keep, if it has changed since the base.
    #[cfg(not(crdt_small))]
    pub(super) fn note_blocks(
        &mut self,
        now: View<'_>,
        base: &Snapshot,
        blocks: &[Vec<crate::types::rich_text::blocks::Block>; 2],
    ) {
        use crate::plain::parts::Parts;
        use crate::types::rich_text::blocks::plain_blocks;
        if !self.is_save {
            return;
        }
        let [seen, wanted] = blocks.each_ref().map(|it| Snapshot::from(plain_blocks(it)));
        if blends_words(now, &seen, &wanted) {
            return self.note_blend(now, base);
        }

        let stored = Parts::read(&now.read());
        let [base, next] = blocks.each_ref().map(|it| Parts::of(it));
        if !stored.is_within(&base) {
            self.lose(ConflictKind::Overruled, None, None).parts = Some(stored.without_removed(&base, &next));
        }
    }

    /// Turns a place that the base does not have into the data. That is a loss unless the data holds all that was there.
    pub(super) fn overwrite(&mut self, now: View<'_>, step: Step, there: View<'_>, next: &Snapshot) -> Planned {
        let mut search = self.search();
        let before = self.count_edits();
        let is_save = core::mem::take(&mut self.is_save);
        self.below(now, step.clone(), Some(there), &there.read(), next)?;
        self.is_save = is_save;
        if is_save && self.count_edits() > before && (search.below(now, &step, next) || !search.rich_texts.is_empty()) {
            self.lose(ConflictKind::Overruled, Some(&step), search.dot);
        }
        Ok(())
    }

    /// Whether a place one step below holds more than the base.
    pub(super) fn has_unseen(&self, now: View<'_>, step: &Step, base: &Snapshot) -> bool {
        self.search().below(now, step, base)
    }

    /// The base for a serde type also has defaults, which nobody has written.
    fn was_stored(&self, base: &Snapshot) -> bool {
        #[cfg(feature = "serde")]
        if self.rows.is_some() {
            return false;
        }
        !base.is_absent()
    }

    fn search(&self) -> Search {
        let path = if self.is_save { self.path.clone() } else { Path::new() };
        Search { path, dot: None, has_writer: false, rich_texts: Vec::new() }
    }
}

/// Whether a form and a later edit have changed one word of a rich text.
pub(super) fn blends_words(now: View<'_>, base: &Snapshot, next: &Snapshot) -> bool {
    let Stored::Leaf(Node::RichText(text)) = now.stored else { return false };
    let Some(stored) = text.bounded_value().map(Snapshot::from) else { return false };
    let [base, theirs, mine] = [base, &stored, next].map(|blocks| {
        let mut text = String::new();
        spell(blocks, &mut text);
        text
    });

    // The blocks of two who fill an empty text stay apart.
    let was_empty = base.is_empty() || base == "\n";
    !was_empty && merged(&base, &theirs, &mine).is_blend_of_insertions
}

/// Appends the letters of plain blocks, with a line break behind each block, embed, row and cell.
fn spell(data: &Snapshot, text: &mut String) {
    match data {
        Snapshot::Foreign(_, blocks) => spell(blocks, text),
        Snapshot::List(items, _) => items.iter().for_each(|item| spell(item, text)),
        Snapshot::Map(_) => {
            if let Some(Snapshot::Scalar(Value::Text(letters))) = data.get("text") {
                return text.push_str(letters);
            }
            for part in ["content", "rows", "cells", "blocks"] {
                spell(data.get(part).unwrap_or(&ABSENT), text);
            }
            text.push('\n');
        }
        _ => {}
    }
}

/// Looks for stored data that a base does not have. Its methods return whether there is some. What was only deleted does not count.
struct Search {
    path: Path,
    /// As in a [`Loss`].
    dot: Option<Dot>,
    /// Whether any writer was noted, even an unknown one.
    has_writer: bool,
    rich_texts: Vec<(Path, Option<usize>)>,
}

impl Search {
    /// Notes the writer of some data that was found. `None` is an unknown one.
    fn note(&mut self, dot: Option<Dot>) {
        let is_first = !core::mem::replace(&mut self.has_writer, true);
        self.dot = dot.filter(|dot| is_first || self.dot.is_some_and(|last| last.replica() == dot.replica()));
    }

    fn note_all(&mut self, dots: &DotSet) {
        if dots.is_empty() {
            self.note(None);
        }
        dots.runs().for_each(|(replica, _, last)| self.note(Dot::new(replica, last)));
    }

    fn below(&mut self, now: View<'_>, step: &Step, base: &Snapshot) -> bool {
        // A flag that was switched off stores nothing.
        let empty = || now.empty_below(step).filter(|_| matches!(step, Step::Field(_)));
        let Some(there) = now.below(step).or_else(empty) else { return false };
        self.path.push(step.clone());
        let is_other_value = now.shape.is_json() && container_of(base) != there.kind();
        let is_found = is_other_value || self.within(there, base);
        self.path.pop();

        match (step, there.kind()) {
            (Step::Key(key), None) if is_found => {
                let register = now.container().and_then(|object| Slot::under(object.map, key).register()?.winner());
                let name = Snapshot::from(key);
                self.note(register.map(|(dot, _)| dot).or_else(|| sole_writer(now, &|it| *it == name)));
            }
            (_, kind) if is_other_value || is_found && kind.is_none() => self.note_all(&dots_below(now, step)),
            _ => {}
        }

        // A new key counts even if its value is empty.
        is_found || now.shape.of == Type::WholeMap && base.is_absent() && !there.read().is_absent()
    }

    fn within(&mut self, there: View<'_>, base: &Snapshot) -> bool {
        match there.kind() {
            Some(Kind::Record | Kind::OrMap | Kind::GMap | Kind::LwwMap) => {
                let base = with_stored_keys(there, base).unwrap_or(Cow::Borrowed(&ABSENT));
                let seen = |step: &Step| base.under(&step.clone().into_value()).unwrap_or(&ABSENT);
                there.steps().iter().fold(false, |is_found, step| is_found | self.below(there, step, seen(step)))
            }
            Some(Kind::List) => {
                let items = there.items();
                let old = items_of(base).unwrap_or_default();
                let present = present(there, &items, base);
                let mut seen = vec![None; items.len()];
                for (is, data) in present.iter().zip(old) {
                    is.iter().for_each(|is| seen[*is] = Some(data));
                }
                self.items(there, &items, &seen) || displaced(&present).contains(&true)
            }
            Some(Kind::Tree) => {
                let items = there.items();
                let (seen, has_moves) = tree::seen(there, &items, base);
                self.items(there, &items, &seen) || has_moves
            }
            _ => self.leaf(there, base),
        }
    }

    /// `seen` has the data of each item in the base.
    fn items(&mut self, now: View<'_>, items: &[(Dot, View<'_>)], seen: &[Option<&Snapshot>]) -> bool {
        let mut is_found = false;
        for ((id, _), base) in items.iter().zip(seen) {
            is_found |= base.is_none_or(|base| self.below(now, &item(*id), base));
            if base.is_none() {
                let mut dots = dots_below(now, &item(*id));
                dots.extend(Some(*id).filter(|id| packed_index(*id).is_none()));
                self.note_all(&dots);
            }
        }
        is_found
    }

    fn leaf(&mut self, there: View<'_>, base: &Snapshot) -> bool {
        let Some(kind) = there.kind() else { return there.read() != *there.shape.values.spelled(base) };
        if cfg!(crdt_small) && kind == Kind::RichText {
            let number = if let Snapshot::Foreign(number, _) = base { Some(*number) } else { None };
            self.rich_texts.push((self.path.clone(), number));
            if letters(&there.read()) != letters(base) {
                self.note(sole_writer(there, &|_| true));
            }
            return false;
        }

        let stored = there.read();
        let empty = View { stored: Stored::Empty, ..there }.read();
        // An empty item reads as null where its type is not known.
        let is_empty = base.is_absent() || kind != Kind::LwwRegister && *base == Value::Null.into();
        let base = there.shape.values.spelled_in(kind, if is_empty { &empty } else { base });
        let found = match (kind, &stored, &*base) {
            _ if stored == *base || stored.is_absent() => None,
            #[cfg(not(crdt_small))]
            (Kind::RichText, Snapshot::List(..), base) => {
                crate::plain::parts::has_additions(&stored, base).then(|| sole_writer(there, &|_| true))
            }
            (Kind::Text, Snapshot::Scalar(Value::Text(text)), Snapshot::Scalar(Value::Text(base))) => {
                let mut rest = base.chars();
                (!text.chars().all(|letter| rest.any(|old| old == letter))).then(|| typist(there, base, text))
            }
            (Kind::GSet | Kind::OrSet | Kind::RwSet | Kind::MvRegister, Snapshot::List(are, _), base) => {
                let were = Members::new(items_of(base).unwrap_or_default());
                are.iter().any(|value| !were.has(value)).then(|| sole_writer(there, &|value| !were.has(value)))
            }
            (Kind::GCounter, Snapshot::Scalar(count), Snapshot::Scalar(base)) if count < base => None,
            _ => Some(sole_writer(there, &|_| true)),
        };

        if let Some(dot) = found {
            self.note(dot);
        }
        found.is_some()
    }
}

/// Returns a dot of what a leaf shows, if one replica has written all of that. In a set or a map, only the elements or keys count that
/// are meant.
fn sole_writer(leaf: View<'_>, is_meant: &dyn Fn(&Snapshot) -> bool) -> Option<Dot> {
    let Stored::Leaf(node) = leaf.stored else { return None };
    if let Node::LwwRegister(register) = node {
        return register.winner().map(|(dot, _)| dot);
    }
    let mut dots = Vec::new();
    node.visit(&mut |run, place| match node.entry(run.first(), &place) {
        NodeEntry::OrSet(it) | NodeEntry::MvRegister(it) | NodeEntry::RwSet((it, _)) | NodeEntry::LwwMap((it, ..))
            if !is_meant(&Snapshot::from(&it)) => {}
        _ => dots.push(run.first()),
    });
    of_one_replica(&dots)
}

/// Returns a dot of the insertions that a text has beyond its base, if one replica has typed them all.
fn typist(leaf: View<'_>, base: &str, text: &str) -> Option<Dot> {
    let Stored::Leaf(Node::Text(stored)) = leaf.stored else { return None };
    let splices = splices_between(base, text);
    let mut next = 0;
    let mut at = 0;
    let within = stored.origins().filter(|run| {
        while splices.get(next).is_some_and(|it| it.inserted.len == 0 || it.at.len + it.inserted.len <= at) {
            next += 1;
        }
        at += run.len() as usize;
        splices.get(next).is_some_and(|splice| splice.at.len < at)
    });
    of_one_replica(&within.map(|run| run.last()).collect::<Vec<_>>())
}

fn of_one_replica(dots: &[Dot]) -> Option<Dot> {
    dots.last().copied().filter(|last| dots.iter().all(|dot| dot.replica() == last.replica()))
}
