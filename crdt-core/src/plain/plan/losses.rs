//! Records each [`Loss`] of a form's save.
//!
//! The rule: a save always wins, but never silently. Before the planner overwrites or removes a place, it looks there
//! for *unseen* data, which is stored and which the base lacks. If there is some, it records a loss, which later
//! becomes a conflict report.
//!
//! ```text
//! base   { title: "Milk" }       Ada opens the form
//! now    { title: "Coffee" }     Bob's edit arrives
//! next   { title: "Tea" }        Ada saves: "Tea" is written, and "Coffee" is a loss
//! ```
//!
//! A *blend* is a loss too: two changes of a counter, or of one word, that combine to a value which nobody typed. An
//! assignment that is not a save records nothing.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::unseen::{Search, sole_writer};
use super::{Planned, Planner, items_of};
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::data::diff::merged;
use crate::data::snapshot::ABSENT;
use crate::plain::Snapshot;
use crate::types::view::{Stored, View};
use crate::visibility::ConflictKind;
use crate::{Node, Value};

/// A place where a patch takes away an edit that came after the base. Whoever applies the patch reads that place before
/// and after, and reports it.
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
    /// Rich texts that only the caller can compare, with their [numbers](Snapshot::Foreign) in the base. If there are
    /// any, it is a loss only if somebody has written in one.
    pub rich_texts: Vec<(Path, Option<usize>)>,
    /// The parts that an edited rich text must keep. If there are any, it is a loss only if the patch removes one.
    #[cfg(not(crdt_small))]
    pub(in crate::plain) parts: Option<crate::plain::parts::Parts>,
}

impl Planner {
    /// Like [`assign`](Self::assign), for the save of a form. It also gathers the [`losses`](Self::losses).
    pub fn save(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        self.is_save = true;
        self.assign(now, Some(base), next)
    }

    /// Records a loss at the current path, or one `step` below it. Returns the loss, so that the caller can add
    /// details.
    pub(super) fn add_loss(&mut self, kind: ConflictKind, step: Option<&Step>, dot: Option<Dot>) -> &mut Loss {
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

    /// Records a loss if the child at `step`, which is about to be removed, holds unseen data. With `is_loss_anyway`,
    /// as after somebody has moved the child, it records one in any case.
    pub(super) fn note_loss_by_removal(&mut self, now: View<'_>, step: &Step, base: &Snapshot, is_loss_anyway: bool) {
        let mut search = self.search();
        if self.is_save && (search.in_child(now, step, base) || is_loss_anyway) {
            self.add_loss(ConflictKind::Removed, Some(step), search.dot);
        } else if !search.rich_texts.is_empty() {
            // On a web page, only the JavaScript caller can compare rich texts, so it decides whether this is a loss.
            self.add_loss(ConflictKind::Removed, Some(step), None).rich_texts = search.rich_texts;
        }
    }

    /// Records a loss if the value of JSON or of an `LwwMap` at `step`, which is about to be replaced, holds unseen
    /// data or was deleted since the base.
    pub(super) fn note_loss_by_put(&mut self, now: View<'_>, step: &Step, base: &Snapshot) {
        let mut search = self.search();
        let was_deleted = || now.below(step).is_none() && self.was_stored(base);
        if self.is_save && (search.in_child(now, step, base) || was_deleted()) {
            self.add_loss(ConflictKind::Overruled, Some(step), search.dot);
        }
    }

    /// Records a loss for the tuple `now`, which has changed since the base, and is about to be overwritten.
    pub(super) fn note_loss_of_tuple(&mut self, now: View<'_>, base: &Snapshot) {
        if self.is_save {
            // The search only finds the writer.
            let mut search = self.search();
            search.in_place(now, base);
            self.add_loss(ConflictKind::Overruled, None, search.dot);
        }
    }

    /// Records the losses of a write to the register `now`: each stored value that the base lacks, or the clearing of
    /// the register since the base.
    pub(super) fn note_loss_by_write(&mut self, now: View<'_>, base: &Snapshot) {
        if !self.is_save {
            return;
        }

        let stored = now.read();
        let mut search = self.search();
        if now.kind() == Some(Kind::LwwRegister) {
            // Null in the base may stand for a register that was empty already.
            let is_cleared = stored.is_absent() && self.was_stored(base) && *base != Value::Null.into();
            if search.in_leaf(now, base) || is_cleared {
                self.add_loss(ConflictKind::Overruled, None, search.dot);
            }
            return;
        }

        // Each concurrent value of an `MvRegister` is a loss of its own, with its own writer.
        let base_values = items_of(base).unwrap_or_default();
        let stored_values = items_of(&stored).unwrap_or_default();
        for value in stored_values.iter().filter(|value| !base_values.contains(value)) {
            let written = Snapshot::List(vec![value.clone()], Vec::new());
            self.add_loss(ConflictKind::Overruled, None, sole_writer(now, &|it| it == value)).written = Some(written);
        }

        if stored_values.is_empty() && !base_values.is_empty() && self.was_stored(base) {
            self.add_loss(ConflictKind::Overruled, None, None);
        }
    }

    /// Records a loss for a counter or a text in which the caller has found a blend. The search only finds the writer.
    pub(super) fn note_loss_by_blend(&mut self, now: View<'_>, base: &Snapshot) {
        let mut search = self.search();
        search.in_leaf(now, base);
        self.add_loss(ConflictKind::Overruled, None, search.dot);
    }

    /// Records a loss for an edit of a rich text from `base_blocks` to `next_blocks`, if it blends a word.
    ///
    /// Otherwise, if others have added letters, marks or attributes since the base, it records a conditional loss with
    /// the parts that must survive. Only applying the edit shows whether they do.
    #[cfg(not(crdt_small))]
    pub(super) fn note_loss_by_blocks(
        &mut self,
        now: View<'_>,
        base: &Snapshot,
        base_blocks: &[crate::types::rich_text::blocks::Block],
        next_blocks: &[crate::types::rich_text::blocks::Block],
    ) {
        use crate::plain::parts::Parts;
        use crate::types::rich_text::blocks::plain_blocks;
        if !self.is_save {
            return;
        }

        let seen = Snapshot::from(plain_blocks(base_blocks));
        let wanted = Snapshot::from(plain_blocks(next_blocks));
        if blends_words(now, &seen, &wanted) {
            return self.note_loss_by_blend(now, base);
        }

        let stored = Parts::read(&now.read());
        let base = Parts::of(base_blocks);
        let next = Parts::of(next_blocks);
        if !stored.is_within(&base) {
            self.add_loss(ConflictKind::Overruled, None, None).parts = Some(stored.without_removed(&base, &next));
        }
    }

    /// Plans a child that the base lacks, but that both the caller and somebody else have added. The stored child
    /// `there` is turned into `next`. That is one loss for the whole child, unless `next` holds all that was there.
    pub(super) fn overwrite(&mut self, now: View<'_>, step: Step, there: View<'_>, next: &Snapshot) -> Planned {
        let mut search = self.search();
        let edits_before = self.count_edits();

        // The stored data serves as the base, so that all of it is replaced. No losses are recorded within it.
        let is_save = core::mem::take(&mut self.is_save);
        self.plan_child(now, step.clone(), Some(there), &there.read(), next)?;
        self.is_save = is_save;

        // `next` takes the place of the base here, so the search finds the stored data that the caller does not keep.
        // It cannot compare the rich texts of a web page, so any of those counts as lost.
        let has_written = is_save && self.count_edits() > edits_before;
        if has_written && (search.in_child(now, &step, next) || !search.rich_texts.is_empty()) {
            self.add_loss(ConflictKind::Overruled, Some(&step), search.dot);
        }
        Ok(())
    }

    /// Returns true if the child at `step` holds data that `base` lacks.
    pub(super) fn has_unseen(&self, now: View<'_>, step: &Step, base: &Snapshot) -> bool {
        self.search().in_child(now, step, base)
    }

    /// Returns true if `base` proves that a value was stored when it was read, so that an empty place means a deletion.
    /// The base of a serde type never does, as it also has defaults that nobody has written.
    fn was_stored(&self, base: &Snapshot) -> bool {
        #[cfg(feature = "serde")]
        if self.serde_rows.is_some() {
            return false;
        }
        !base.is_absent()
    }

    /// Starts a search for unseen data at the current path. Its methods `in_child` and `in_leaf` return true if they
    /// find some, and leave a dot of its writer in `dot` if there is just one writer. Only a save needs the path, so
    /// other assignments skip the copy.
    fn search(&self) -> Search {
        let path = if self.is_save { self.path.clone() } else { Path::new() };
        Search::new(path)
    }
}

/// Returns true if the change from `base` to `next` and an edit since the base have changed the same word of the rich
/// text `now`. Both changes would show then, as "PlanBudget" does for "Plan" and "Budget".
pub(super) fn blends_words(now: View<'_>, base: &Snapshot, next: &Snapshot) -> bool {
    let Stored::Leaf(Node::RichText(text)) = now.stored else { return false };
    // A text that is too large to be read as blocks counts as having no blend.
    let Some(stored) = text.bounded_value().map(Snapshot::from) else { return false };
    let [base, theirs, mine] = [base, &stored, next].map(|blocks| {
        let mut text = String::new();
        append_letters(blocks, &mut text);
        text
    });

    // If both sides fill an empty text, their blocks stay apart, so no word is blended.
    let was_empty = base.is_empty() || base == "\n";
    !was_empty && merged(&base, &theirs, &mine).is_blend_of_insertions
}

/// Appends the letters of plain blocks, with a line break behind each block, embed, row and cell.
fn append_letters(data: &Snapshot, text: &mut String) {
    match data {
        Snapshot::Foreign(_, blocks) => append_letters(blocks, text),
        Snapshot::List(items, _) => {
            for item in items {
                append_letters(item, text);
            }
        }
        Snapshot::Map(_) => {
            if let Some(Snapshot::Scalar(Value::Text(letters))) = data.get("text") {
                return text.push_str(letters);
            }
            for part in ["content", "rows", "cells", "blocks"] {
                append_letters(data.get(part).unwrap_or(&ABSENT), text);
            }
            text.push('\n');
        }
        _ => {}
    }
}
