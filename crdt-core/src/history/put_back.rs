//! Writes copies of removed entries, for an undo or a restore.

use super::copies::Copies;
use super::duplicates::{Duplicate, duplicates};
use super::record::{Recorder, UndoMethod, first_of, kinds_of, undo_method};
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, Kind};
use crate::state::edit::{Ledger as _, NewContent, Scope as _};
use crate::state::indexed::{Indexed, first_entry, runs_among, runs_of};
use crate::state::query::{Label, Restore, Reveal, Total};
use crate::state::store::DotStore;
use crate::{EditError, Node};

impl<S: DotStore> Recorder<'_, S> {
    /// Writes copies of the entries that `removed` holds under `dots`, and notes in `copies` which new dot stands for
    /// which old one.
    ///
    /// Equal entries of one writer at one place are *duplicates*, and share one copy, or their number would double with
    /// each round of concurrent undos. Those of `self.writers`, this history's own ids, are copied one by one, as a
    /// later undo may have to remove just one of them.
    pub(super) fn put_back(
        &mut self,
        dots: &DotSet,
        removed: &Indexed<S>,
        copies: &mut Copies,
    ) -> Result<(), EditError> {
        // Plain entries have no duplicates, and follow right after the entry that brings their item back.
        let contents = removed.contents_among(dots, Node::plain_dots);
        let rest = contents.as_ref().map_or(dots, |contents| &contents.rest);
        let mut contents = contents.as_ref().map_or(&[][..], |contents| &contents.by_keeper);

        let duplicates = duplicates(removed, rest, self.writers);
        let mut outlined = DotSet::new();
        // Ascending, so that of concurrent writes the same one wins as before.
        for run in runs_among(removed, &rest.difference(&duplicates.iter().map(|it| it.dot).collect())) {
            self.put_run_in_view(run, &mut outlined, removed, copies)?;

            while let [(keeper, plain), later @ ..] = contents
                && *keeper <= run.last()
            {
                contents = later;
                // A keeper that is a duplicate has no copy yet.
                if const { S::HAS_CONTENTS } && *keeper == run.first() && self.is_unreported(plain, &outlined) {
                    self.put_content_back(*keeper, plain, removed, copies)?;
                    continue;
                }
                for run in runs_among(removed, plain) {
                    self.put_run_in_view(run, &mut outlined, removed, copies)?;
                }
            }
        }

        for Duplicate { dot, kept } in duplicates {
            copies.note(dot.into(), copies.copy_of(kept, self.replica()));
        }
        Ok(())
    }

    /// Returns whether no report needs to hear of the entries of one content.
    fn is_unreported(&mut self, content: &DotSet, outlined: &DotSet) -> bool {
        #[cfg(test)]
        if !crate::short_paths::ShortPath::Content.is_open() {
            return false;
        }
        self.outliner().is_none_or(|report| report.has_given_up()) || content.is_subset(outlined)
    }

    /// Writes copies of the `plain` entries in the content of a keeper at once, under the dots that they would get one by
    /// one. The keeper has its copy already.
    fn put_content_back(
        &mut self,
        keeper: Dot,
        plain: &DotSet,
        removed: &Indexed<S>,
        copies: &mut Copies,
    ) -> Result<(), EditError> {
        let since = self.next_dot(plain.len()).ok_or(EditError::Exhausted)?;
        let copy_of = |nth: u64| Dot::known(since.replica(), since.counter() + nth);
        let originals = plain.to_dots();
        let restore = |dot: Dot| {
            let next = copy_of(originals.binary_search(&dot).ok()? as u64);
            Some(Restore::of(dot.into(), next, since, self.stamp))
        };
        let (entries, heaviest) =
            removed.content(keeper).copy_plain(self.seed, &restore).expect("it has these entries");

        // The way to the keeper lacks only the store that holds the content.
        let way = S::weigh(&first_entry(removed, keeper.into()), DEPTH_MAX).ok_or(EditError::TooLarge)?;
        self.put_content(&mut NewContent {
            keeper: copies.copy_of(keeper, since.replica()),
            dots: DotRun::known(since, plain.len()),
            entries: Some(entries),
            heaviest: way + 2 * S::STORE_WEIGHT + heaviest,
        });

        let mut done = 0;
        for run in runs_of(plain) {
            copies.note(run, copy_of(done));
            done += run.len();
        }
        Ok(())
    }

    /// Writes copies of a run of removed entries. If they bring an item into view that the report has as one change, its
    /// content joins the `outlined` dots, at which the report need not look.
    fn put_run_in_view(
        &mut self,
        run: DotRun,
        outlined: &mut DotSet,
        removed: &Indexed<S>,
        copies: &mut Copies,
    ) -> Result<(), EditError> {
        self.put_run_back(run, outlined.contains(run.first()), removed, copies)?;
        if self.outliner().is_some_and(|report| report.has_outlined()) {
            let reveal = Reveal::of(usize::MAX).ask(&mut first_entry(removed, run), Some(&removed.store), None);
            outlined.union_with(&reveal.content);
        }
        Ok(())
    }

    /// Writes copies of a run of removed entries, and notes them in `copies`. Each round copies as many dots as one
    /// entry can span, such as a passage of text. `is_outlined` says that the report leaves them out.
    fn put_run_back(
        &mut self,
        run: DotRun,
        is_outlined: bool,
        removed: &Indexed<S>,
        copies: &mut Copies,
    ) -> Result<(), EditError> {
        let mut done = 0;
        while done < run.len() {
            let first = Dot::known(run.first().replica(), run.first().counter() + done);
            let dots = DotRun::known(first, run.len() - done);
            let mut entry = first_entry(removed, dots);
            let next = self.next_dot(dots.len()).ok_or(EditError::Exhausted)?;

            let kind = kinds_of::<S>(&entry).pop();
            self.has_rich_text |= kind == Some(Kind::RichText);
            if kind == Some(Kind::PnCounter) && undo_method::<S>(&entry) == UndoMethod::ByAmount {
                // A `PnCounter` has one running total for each writer, and the history holds the amount that undoes an
                // edit. The query `Total` turns the entry into this writer's total with that amount added, and names
                // the old totals to remove.
                let replaced = Total { next, replaced: None }
                    .ask(&mut entry, self.store(), None)
                    .replaced
                    .ok_or(EditError::Overflow)?;
                self.put_copy(entry);
                self.retire_set(&replaced, false);
                done += 1;
            } else {
                // The stores on the path turn the entry into its copy. By `since`, the first dot that the open undo
                // entry has written, a text finds the characters that are back already.
                let since = first_of(self.added()).unwrap_or(next);
                let asked =
                    Restore::of(dots, next, since, self.stamp).ask(&mut entry, self.store(), Some(&removed.store));
                if asked.is_under_marks {
                    self.set_marks_due(true);
                }

                // `earlier` is a copy of the same character that this undo has written already. Several dots of one
                // character share it, or they would double with each concurrent undo.
                if let Some(copy) = asked.earlier {
                    copies.note(first.into(), copy);
                    done += 1;
                    continue;
                }

                // The copy of a counter's amount follows three entries that sum to zero. They label it with its
                // original, so that concurrent copies count once.
                if let Some(label) = asked.label {
                    for part in [0, label, -label] {
                        let mut entry = entry.clone();
                        Label(part).ask(&mut entry, self.store(), None);
                        self.put_copy(entry);
                    }
                }

                let len = S::span(&entry);
                let copy = self.next_dot(len).ok_or(EditError::Exhausted)?;
                copies.note(DotRun::known(first, len), copy);
                if is_outlined && let Some(report) = self.outliner() {
                    report.leave_out(copy);
                }
                self.put_copy(entry);
                done += len;
            }
        }
        Ok(())
    }
}
