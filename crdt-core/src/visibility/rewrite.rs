//! Writes hidden edits again.

use alloc::vec::Vec;

use super::cleared::at_place_of;
use super::replacement::is_replacement;
use super::{Conflict, Located, add_near};
use crate::codec::DEPTH_MAX;
use crate::collections::sort::Sort as _;
use crate::data::shape::Shape;
use crate::state::indexed::runs_among;
use crate::state::query::{Detail, Hidden, Visibility};
use crate::{Causal, Document, DotSet, DotStore, Edit, EditError, Kind, Path, ReplicaId, Step, Timestamp, Writer};

/// Bounds a dismissal, as a peer's mark of the highest rank cannot be outranked.
const LOST_PARTS_MAX: usize = 1_024;

/// The hidden entries and those that were removed around them: the length of the first state in four bytes, and both states.
///
/// The second state has also seen a dot of the remover, if that is known. For a removal that has lost, the first state is empty, and
/// the second also has the winner. For a [replacement](super::encode_replacement), the first state has seen dots that it does not hold,
/// and the second holds one entry that names the field.
pub(super) fn encode<S: DotStore>([own, around]: [&Causal<S>; 2]) -> Vec<u8> {
    let own = own.encode();
    [&(own.len() as u32).to_le_bytes()[..], &own, &around.encode()].concat()
}

pub(super) fn decode<S: DotStore>(bytes: &[u8]) -> Option<[Causal<S>; 2]> {
    let (len, states) = bytes.split_first_chunk()?;
    let (own, around) = states.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    Some([Causal::decode(own).ok()?, Causal::decode(around).ok()?])
}

impl Conflict {
    /// Writes it again as a new edit; see [`Edit::write_again`]. For a form's conflict, a removed item around the path comes back
    /// with this edit alone, unless [`removed_around`](crate::ConflictWatch::removed_around) has brought it back whole.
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

    /// Whether a stored edit lies wholly outside a shape. Only a program with another schema can report it.
    #[doc(hidden)]
    #[must_use]
    pub fn is_outside(shape: &Shape, edit: &[u8]) -> bool {
        let Some(parts) = decode::<Document>(edit) else { return false };
        let mut is_outside = true;
        for part in &parts {
            Located::each(&part.held, &part.seen, shape, &mut |at| is_outside &= at.fit.leaves_at.is_some());
        }
        is_outside
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes the [`edit`](Conflict::edit) of a conflict again, in place of what shows. An item that it lies in comes back: whole
    /// if a [`ConflictWatch`](crate::ConflictWatch) saw it go, and else with this edit alone.
    ///
    /// It leaves out a move that would close a cycle or whose parent is gone, and a style whose text is gone.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] if the bytes are no such edit, or if nothing else is left of it. A part may be written then, so call
    /// it in [`try_edit`](Causal::try_edit).
    ///
    /// # Panics
    /// If this is not the cursor that the edit, or its history, passed to its closure.
    pub fn write_again(&mut self, shape: &Shape, edit: &[u8], stamp: Timestamp) -> Result<(), EditError> {
        let [own, around] = decode::<S>(edit).ok_or(EditError::NoSuchNode)?;
        if is_replacement(&own) {
            return self.replace_field(&own, &around);
        }

        let mut missing = DotSet::new();
        let mut cleared = Vec::new();
        let mut values = Vec::<Path>::new();
        Located::each(&own.held, &own.seen, shape, &mut |at| {
            values.extend((at.kind == Kind::LwwRegister).then_some(at.path))
        });
        values.order_by(|one, other| one.cmp(other));

        // The edit has a whole value of JSON there, so what was removed below that place belongs to an earlier one.
        let is_replaced = |path: &[Step]| {
            (0..path.len()).any(|len| values.binary_search_by(|value| value[..].cmp(&path[..len])).is_ok())
        };
        Located::each(&around.held, &around.seen, shape, &mut |at| {
            if own.seen.is_empty() {
                at_place_of(self.held(), (&around.held, &at), shape, &mut |other| cleared.push(other.dots));
            } else if !is_replaced(&at.path) && at.hidden(&self.held().store, Detail::Around).is_some() {
                missing.insert_dots(at.dots);
            }
        });

        self.retire_runs(&cleared);
        self.drop_hidden(shape, &own.seen);
        let covered = self.among(shape, &own.seen, &|visibility| !visibility.covers.is_empty());
        self.retire_runs(&runs_among(self.held(), &covered));

        let restored = self.put_copies(&around.held, &missing, None)?;
        // All copies get one time, so those that had lost to another part of the edit could win now.
        let replaced = own.clone().in_view(shape, Hidden::Overruled).1;
        let wanted = own.seen.difference(&self.live_among(&own.seen)).difference(&replaced);
        let written = self.put_copies(&own.held, &wanted, Some(stamp))?;
        let mut near = self.bring_into_view(shape, &written)?;

        // A copy in JSON that stays out of view would be reported as an edit of this writer.
        let strays = self.among(shape, &restored, &|it| it.is_in_json && it.hidden == Some(Hidden::Removed));
        self.retire_runs(&runs_among(self.held(), &strays));
        near.union_with(&restored);

        // The writer has seen what showed before, so that is replaced and is no new conflict.
        let mut rivals = DotSet::new();
        add_near(&self.held().store, (self.held(), &near), false, &mut rivals);
        let losers = self.among(shape, &rivals, &|visibility| visibility.hidden == Some(Hidden::Overruled));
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
        if is_replacement(&own) {
            return Ok(());
        }

        self.drop_hidden(shape, &own.seen);
        // The rest of a mark that has lost in part stays. A later mark on each lost part ends the conflict.
        for dots in runs_among(self.held(), &own.seen) {
            for _ in 0..LOST_PARTS_MAX {
                let Some(entry) = self.held().entry(dots.first()) else { break };
                let at = Located::<S>::new(dots, entry, shape);
                let query = Visibility { confirms: true, ..at.query(Detail::Entry) };
                let (visibility, mark) = at.ask_with(&self.held().store, query);
                if visibility.winner.is_none() || visibility.covers.is_empty() {
                    break;
                }
                self.put(mark);
            }
        }
        Ok(())
    }

    fn drop_hidden(&mut self, shape: &Shape, dots: &DotSet) {
        let hidden = self.among(shape, dots, &|visibility| visibility.hidden.is_some_and(|it| it != Hidden::Tombstone));
        runs_among(self.held(), &hidden).into_iter().for_each(|dots| self.retire_hidden(dots));
    }

    pub(super) fn live_among(&self, dots: &DotSet) -> DotSet {
        DotSet::from_iter(runs_among(self.held(), dots))
    }

    fn among(&self, shape: &Shape, dots: &DotSet, is_meant: &dyn Fn(&Visibility) -> bool) -> DotSet {
        let mut found = DotSet::new();
        Located::each(self.held(), dots, shape, &mut |at| {
            if is_meant(&at.ask(&self.held().store, Detail::Entry).0) {
                found.insert_dots(at.dots);
            }
        });
        found
    }

    /// Removes what hides these entries, and writes what they lie in. Returns their dots and the new ones.
    ///
    /// It removes the entries that cannot show, and fails if those are all.
    pub(crate) fn bring_into_view(&mut self, shape: &Shape, dots: &DotSet) -> Result<DotSet, EditError> {
        let mut all = dots.clone();
        let mut hopeless = DotSet::new();
        for run in runs_among(self.held(), dots) {
            // Each round uncovers one level.
            for round in 0.. {
                let Some(entry) = self.held().entry(run.first()) else { break };
                let (visibility, root) =
                    Located::<S>::new(run, entry.clone(), shape).ask(&self.held().store, Detail::All);
                let blockers = runs_among(self.held(), &visibility.blockers.difference(&all));
                let is_covered = !visibility.covers.is_subset(&all);
                match visibility.hidden {
                    None | Some(Hidden::Tombstone | Hidden::InPart) if !is_covered => break,
                    _ if round > 4 * DEPTH_MAX => return Err(EditError::NoSuchNode),
                    _ if !blockers.is_empty() => _ = self.retire_runs(&blockers),
                    // Another part of the same edit has won.
                    _ if !visibility.blockers.is_empty() => break,
                    _ if root == entry => {
                        hopeless.insert_dots(run);
                        self.retire_run(run);
                    }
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
        if hopeless.is_empty() || hopeless != *dots { Ok(all) } else { Err(EditError::NoSuchNode) }
    }
}

impl<S: DotStore> Causal<S> {
    /// Brings the entries of a part of a state into view. Also returns those that another one of them keeps hidden in this way.
    pub(super) fn in_view(mut self, shape: &Shape, how: Hidden) -> (Self, DotSet) {
        let dots = self.seen.clone();
        let mut left = DotSet::new();
        self.edit_root(&mut Writer::new(ReplicaId::from_u128(0)), &mut |root| {
            _ = root.bring_into_view(shape, &dots);
            left =
                root.among(shape, &dots, &|visibility| visibility.hidden == Some(how) && visibility.winner.is_some());
        });
        (self, left)
    }
}
