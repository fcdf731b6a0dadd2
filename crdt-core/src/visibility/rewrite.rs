//! Writes hidden edits again.

use alloc::vec::Vec;

use super::{Conflict, Located, add_near};
use crate::codec::DEPTH_MAX;
use crate::data::shape::Shape;
use crate::state::indexed::runs_among;
use crate::state::query::{Detail, Hidden};
use crate::{Causal, DotSet, DotStore, Edit, EditError, Timestamp};

/// The hidden entries and those that were removed around them: the length of the first state in four bytes, and both states.
pub(super) fn encode<S: DotStore>([own, around]: &[Causal<S>; 2]) -> Vec<u8> {
    let own = own.encode();
    [&(own.len() as u32).to_le_bytes()[..], &own, &around.encode()].concat()
}

fn decode<S: DotStore>(bytes: &[u8]) -> Option<[Causal<S>; 2]> {
    let (len, states) = bytes.split_first_chunk()?;
    let (own, around) = states.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    Some([Causal::decode(own).ok()?, Causal::decode(around).ok()?])
}

impl Conflict {
    /// Writes it again as a new edit; see [`Edit::write_again`].
    ///
    /// # Errors
    /// As that.
    pub fn write_again<'a, S: DotStore>(
        &self,
        root: &mut impl AsMut<Edit<'a, S>>,
        stamp: Timestamp,
    ) -> Result<(), EditError> {
        if self.edit.is_empty() {
            return self.assign_again(root.as_mut(), stamp);
        }
        root.as_mut().write_again(&S::plain_shape(), &self.edit, stamp)
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes the [`edit`](Conflict::edit) of a conflict again, in place of what shows. An item that it lies in comes back: whole
    /// if a [`ConflictWatch`](crate::ConflictWatch) saw its removal hide the edit, and else with this edit alone.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] if the bytes are no such edit, if a move would close a cycle or its parent is gone, or if the text
    /// of a style is gone. A part may be written then, so call it in [`try_edit`](Causal::try_edit).
    ///
    /// # Panics
    /// If this is not the cursor that the edit, or its history, passed to its closure.
    pub fn write_again(&mut self, shape: &Shape, edit: &[u8], stamp: Timestamp) -> Result<(), EditError> {
        let [own, around] = decode::<S>(edit).ok_or(EditError::NoSuchNode)?;
        let mut missing = DotSet::new();
        Located::each(&around.held, &around.seen, shape, &mut |at| {
            if at.hidden(&self.held().store, Detail::Around).is_some() {
                missing.insert_dots(at.dots);
            }
        });
        self.dismiss(shape, edit)?;
        let mut near = self.put_copies(&around.held, &missing, None)?;
        let written = self.put_copies(&own.held, &own.seen.difference(&self.live_among(&own.seen)), Some(stamp))?;
        near.union_with(&self.bring_into_view(shape, &written)?);
        // The writer has seen what showed before, so that is replaced and is no new conflict.
        let mut rivals = DotSet::new();
        add_near(&self.held().store, (self.held(), &near), false, &mut rivals);
        let losers = self.hidden_among(shape, &rivals, |hidden| hidden == Hidden::Overruled);
        self.retire_runs(&runs_among(self.held(), &losers));
        Ok(())
    }

    /// Drops the [`edit`](Conflict::edit) of a conflict, as far as it is still hidden. Then no replica finds it any more.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] if the bytes are no such edit.
    ///
    /// # Panics
    /// As [`write_again`](Self::write_again).
    pub fn dismiss(&mut self, shape: &Shape, edit: &[u8]) -> Result<(), EditError> {
        let [own, _] = decode::<S>(edit).ok_or(EditError::NoSuchNode)?;
        let hidden = self.hidden_among(shape, &own.seen, |hidden| hidden != Hidden::Tombstone);
        runs_among(self.held(), &hidden).into_iter().for_each(|dots| self.retire_hidden(dots));
        Ok(())
    }

    fn live_among(&self, dots: &DotSet) -> DotSet {
        DotSet::from_iter(runs_among(self.held(), dots))
    }

    fn hidden_among(&self, shape: &Shape, dots: &DotSet, is_meant: fn(Hidden) -> bool) -> DotSet {
        let mut hidden = DotSet::new();
        Located::each(self.held(), dots, shape, &mut |at| {
            if at.hidden(&self.held().store, Detail::Entry).is_some_and(is_meant) {
                hidden.insert_dots(at.dots);
            }
        });
        hidden
    }

    /// Removes what hides these entries, and writes what they lie in. Returns their dots and the new ones.
    pub(crate) fn bring_into_view(&mut self, shape: &Shape, dots: &DotSet) -> Result<DotSet, EditError> {
        let mut all = dots.clone();
        for run in runs_among(self.held(), dots) {
            // Each round uncovers one level.
            for round in 0.. {
                let Some(entry) = self.held().entry(run.first()) else { break };
                let (visibility, root) =
                    Located::<S>::new(run, entry.clone(), shape).ask(&self.held().store, Detail::All);
                let blockers = runs_among(self.held(), &visibility.blockers.difference(&all));
                match visibility.hidden {
                    None | Some(Hidden::Tombstone | Hidden::InPart) => break,
                    _ if round > 4 * DEPTH_MAX => return Err(EditError::NoSuchNode),
                    _ if !blockers.is_empty() => _ = self.retire_runs(&blockers),
                    // Another part of the same edit has won.
                    _ if !visibility.blockers.is_empty() => break,
                    _ if root == entry => return Err(EditError::NoSuchNode),
                    _ => {
                        all.extend(self.next_dot(1));
                        self.put(root);
                        if visibility.values.is_some() {
                            self.retire_run(run);
                        }
                    }
                }
            }
        }
        Ok(all)
    }
}
