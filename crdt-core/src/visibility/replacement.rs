//! The report of a whole field, whose result of a migration another one has replaced. Its edit is a *replacement*.

use alloc::vec::Vec;

use super::rewrite::{decode, encode};
use super::{Conflict, ConflictKind, ConflictWatch, Located, part_of};
use crate::data::shape::{ANY, Shape, Type};
use crate::state::indexed::{Indexed, runs_among};
use crate::state::query::Basis;
use crate::{Causal, Dot, DotSet, DotStore, Edit, EditError, Kind, Path, ReplicaId, Step, Timestamp, Writer};

/// Returns an edit that removes some dots, and writes copies of those of some entries that are gone. `sample` holds an entry
/// that any result has written into their field.
pub(crate) fn encode_replacement<S: DotStore>(
    held: &Indexed<S>,
    [dots, replaced]: [&DotSet; 2],
    mut sample: Causal<S>,
    remover: Dot,
) -> Vec<u8> {
    let mut own = part_of(held, dots);
    own.seen.union_with(replaced);
    own.seen.insert(remover);
    sample.seen.insert(remover);
    encode([&own, &sample])
}

pub(super) fn is_replacement<S: DotStore>(own: &Causal<S>) -> bool {
    own.seen != own.live()
}

/// Returns the writer of the sample, and the path of its field, if the shape has that.
fn field_of<S: DotStore>(sample: &Causal<S>, shape: &Shape) -> Option<(ReplicaId, Path)> {
    let mut field = None;
    Located::each(&sample.held, &sample.seen, shape, &mut |at| {
        field = at.fit.leaves_at.is_none().then_some((at.dots.first().replica(), at.path));
    });
    let (writer, mut path) = field?;
    path.truncate(path.iter().take_while(|step| matches!(step, Step::Field(_))).count());
    Some((writer, path))
}

impl Conflict {
    /// Whether it is about a field of a migration's replaced result. No state holds such a conflict, so only its edit has the data.
    #[doc(hidden)]
    #[must_use]
    pub fn is_whole_field<S: DotStore>(&self) -> bool {
        (self.kind, self.winner) == (ConflictKind::Overruled, None)
            && decode::<S>(&self.edit).is_some_and(|[own, _]| is_replacement(&own))
    }
}

/// A snapshot has no marks. And without a type, a name may lead to the old field that has the same name.
fn is_read_in_part(shape: &Shape) -> bool {
    matches!(shape.of, Type::Any | Type::Of(Kind::RichText))
        || shape.item.as_deref().is_some_and(is_read_in_part)
        || shape.fields.iter().any(|(_, field)| is_read_in_part(field))
}

impl ConflictWatch {
    /// Reports a stored [replacement](encode_replacement) again, if writing it would change what its field shows.
    pub(super) fn recall_replacement<S: DotStore>(
        &self,
        state: &Causal<S>,
        (edit, around): (&[u8], &Causal<S>),
        dot: Dot,
    ) -> Option<Conflict> {
        let (_, path) = field_of(around, &self.shape)?;
        let mut again = state.clone();
        again.edit_root(&mut Writer::new(ReplicaId::from_u128(0)), &mut |root| {
            _ = root.write_again(&self.shape, edit, Timestamp::default());
        });
        self.whole_field([&again, state], path, dot, edit.to_vec())
    }

    /// Builds the report of a replacement, unless its field is known to look the same in both states.
    pub(crate) fn whole_field<S: DotStore>(
        &self,
        [replaced, state]: [&Causal<S>; 2],
        path: Path,
        dot: Dot,
        edit: Vec<u8>,
    ) -> Option<Conflict> {
        let kind = ConflictKind::Overruled;
        let written = self.read(replaced, &path);
        let shown = self.read(state, &path);
        let field = path.iter().try_fold(&self.shape, Shape::below);
        let may_differ =
            written != shown || field.is_some_and(is_read_in_part) || Conflict::is_outside(&self.shape, &edit);
        may_differ.then_some(Conflict { kind, path, written, shown, dot, winner: None, edit })
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Writes a replacement. It also removes a result that has won since the report was made, with the edits in its items.
    pub(super) fn replace_field(&mut self, own: &Causal<S>, sample: &Causal<S>) -> Result<(), EditError> {
        let held = self.held();
        let mut going = own.seen.clone();
        let live = held.live.to_dot_set();
        let (result, field) = field_of(sample, &ANY).ok_or(EditError::NoSuchNode)?;

        // The ids of the results of one migration begin alike.
        let is_rival = |writer: ReplicaId| writer.to_bytes()[..8] == result.to_bytes()[..8] && live.last(writer) > 0;
        Located::each(held, &live, &ANY, &mut |mut at| {
            if at.path.starts_with(&field) {
                let Basis(basis) = Basis::default().ask(&mut at.entry, Some(&held.store), None);
                let is_in_item = at.path.iter().any(|step| matches!(step, Step::Item { .. }));
                if is_rival(at.dots.first().replica()) || is_in_item && basis.iter().any(|it| is_rival(it.0)) {
                    going.insert_dots(at.dots);
                }
            }
        });

        self.retire_runs(&runs_among(self.held(), &going.difference(&own.live())));
        self.put_copies(&own.held, &own.live().difference(&self.live_among(&own.seen)), None).map(drop)
    }
}
