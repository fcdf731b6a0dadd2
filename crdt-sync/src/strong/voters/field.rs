//! Stores the steps of a change of voters in the state, as elements of a grow-only set in the field `$voters`.
//!
//! ```text
//! step := revision u32 · number of voters u8 · their ids, 16 bytes each · the ids of the next voters, if it is a seal
//! ```
//! Every record keeps fields that it does not know, so an application declares nothing. `remove` and `retire_all` leave
//! the elements, and only those count that a commit wrote.

use crdt_core::clocks::Dot;
use crdt_core::dot_store::DotStore;
use crdt_core::internal::small::Nested as _;
use crdt_core::{Causal, Delta, Document, ReplicaId, Value, Writer};

use super::Electorate;
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::primitives::Voters;

const FIELD: &str = Document::VOTERS;

impl Electorate {
    /// Returns the newest valid step that `group` wrote after the counter `since`, with its counter. Elements under
    /// other ids are ignored, as any writer can add to the field.
    pub(crate) fn read(fields: &Document, group: ReplicaId, mut since: u64) -> Option<(u64, Self)> {
        let steps = fields.g_set(FIELD)?;
        let mut newest = None;

        // The elements come in any order, so `since` rises to the counter of the newest step so far.
        steps.visit(&mut |dots, place| {
            for dot in dots.iter() {
                if dot.replica() == group
                    && dot.counter() > since
                    && let Value::Bytes(bytes) = steps.entry(dot, &place)
                    && let Some(step) = Self::decode(&bytes)
                {
                    since = dot.counter();
                    newest = Some(step);
                }
            }
        });
        Some((since, newest?))
    }

    /// The bytes of a delta that adds this step to any record.
    pub(crate) fn write(&self, writer: &mut Writer) -> Vec<u8> {
        let mut bytes = self.revision.to_le_bytes().to_vec();
        bytes.push(self.voters.ids().len() as u8);
        bytes.extend(self.everybody().flat_map(ReplicaId::to_bytes));
        adding(bytes, writer).encode()
    }

    /// Returns whether a delta has an entry in the field `$voters`, as a client's commit must not. It merges the delta
    /// into an empty state to see its fields.
    pub(crate) fn is_written_by<S: Model>(delta: &S::Delta) -> bool {
        let mut alone = delta.data_type().state_with_seed(0);
        alone.merge_borrowed(delta);

        // `untyped` has the fields that the data type does not declare, such as `$voters`.
        alone.untyped().is_some_and(|fields| fields.g_set(FIELD).is_some())
    }

    /// Returns whether a delta retires a step that `group` wrote in this state. No valid edit does that.
    pub(crate) fn is_removed_by<S: Model>(delta: &S::Delta, state: &S::State, group: ReplicaId) -> bool {
        let mut removes = false;
        if let Some(steps) = state.untyped().and_then(|fields| fields.g_set(FIELD)) {
            let is_removed = |dot: Dot| dot.replica() == group && delta.retired().contains(dot);
            steps.visit(&mut |dots, _| removes |= dots.iter().any(is_removed));
        }
        removes
    }

    /// Returns the present voters, and then the next ones if a change is under way. Some may be both.
    pub(crate) fn everybody(&self) -> impl Iterator<Item = ReplicaId> {
        self.voters.ids().iter().chain(self.next.iter().through(Voters::ids)).copied()
    }

    /// Decodes a step. Returns `None` if the bytes are malformed, or a list of voters is not valid.
    fn decode(bytes: &[u8]) -> Option<Self> {
        let (revision, rest) = bytes.split_first_chunk()?;
        let (count, rest) = rest.split_first()?;
        let (ids, []) = rest.as_chunks() else { return None };
        let (voters, next) = ids.split_at_checked(usize::from(*count))?;
        let set =
            |ids: &[[u8; 16]]| Voters::new(ids.iter().copied().map(ReplicaId::from_bytes).collect::<Vec<_>>()).ok();
        let next = if next.is_empty() { None } else { Some(set(next)?) };
        Some(Self { revision: u32::from_le_bytes(*revision), voters: set(voters)?, next })
    }
}

pub(super) fn adding(step: Vec<u8>, writer: &mut Writer) -> Delta<Document> {
    Causal::<Document>::new().edit(writer, |fields| fields.g_set(FIELD).insert(Value::Bytes(step))).0
}

#[cfg(test)]
mod tests {
    use crdt_core::Merge as _;

    use super::*;

    #[test]
    fn neither_edits_nor_broken_steps_change_the_voters() {
        let id = ReplicaId::from_u128;
        let mut group = Writer::in_order(id(9), 4);
        let mut page = Writer::resume(id(8), 100);
        let sealed = Electorate::founding(Voters::new([id(1)]).unwrap()).seal(Voters::new([id(2), id(3)]).unwrap());
        let mut state = Causal::<Document>::new();
        state.merge(Delta::decode(&sealed.write(&mut group)).unwrap());
        let bytes = [&[1, 0, 0, 0, 1][..], &id(1).to_bytes(), &id(2).to_bytes(), &id(3).to_bytes()].concat();
        assert!(state.g_set(FIELD).unwrap().contains(&Value::Bytes(bytes.clone())));

        state.merge(Delta::decode(&sealed.activate().write(&mut page)).unwrap());
        let _ = state.edit(&mut page, |fields| fields.g_set(FIELD).insert(Value::Bytes(bytes.clone())));
        let _ = state.edit(&mut page, |fields| fields.remove(FIELD));
        for length in (0..bytes.len()).filter(|length| ![21, 37].contains(length)) {
            state.merge(adding(bytes[..length].to_vec(), &mut group));
        }
        assert_eq!(Electorate::read(&state, id(9), 0), Some((5, sealed)));
        assert_eq!(Electorate::read(&state, id(9), 5), None);
    }
}
