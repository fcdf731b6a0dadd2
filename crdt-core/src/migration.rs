//! Fills a new field from an old one, once.

use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::{Causal, Dot, DotSet, DotStore, EditError, ReplicaId, Writer};

/// An edit that counts once, however many replicas make it while they are apart. Use it to fill a new field from an old one.
///
/// Its writer is named after the migration and after what it writes. So replicas with equal old data make the very same edit. If
/// their data differed, the longest result stays, and [`settle`](Self::settle) removes the others. The old field has all edits still.
///
/// ```
/// use crdt_core::{Causal, EditError, LwwRegister, Merge, Migration, ReplicaId, Text, Timestamp, Writer};
///
/// crdt_core::fields! { pub struct Note { name: LwwRegister<String>, title: Text } }
///
/// let mut note = Causal::<Note>::new();
/// let _ = note.edit(&mut Writer::new(ReplicaId::from_u128(1)), |note| note.name().write(Timestamp::new(1, 0), "Plan"));
/// let [mut phone, laptop] = [note.clone(), note].map(|mut note| {
///     let name = note.name().get().cloned().unwrap_or_default();
///     let filled = Migration::named("title as text").run(&note, |new| Ok::<_, EditError>(new.title().push(&name)));
///     note.merge(filled.unwrap());
///     note
/// });
/// phone.merge(laptop);
/// assert_eq!(phone.title().to_string(), "Plan");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Migration {
    /// The upper half of its writers' ids. It is low, so that users win where ids decide.
    name: u64,
}

impl Migration {
    /// Names a migration. Each has a name of its own, for ever.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self { name: xxh3_64(name.as_bytes()) >> 24 | 1 << 39 }
    }

    /// Returns whether a state has the result of this migration. One that wrote nothing has not run.
    #[must_use]
    pub fn has_run(self, seen: &DotSet) -> bool {
        self.writers(seen).next().is_some()
    }

    /// Returns what to merge into a state: what `fill` writes into an empty one, or else the result of [`settle`](Self::settle).
    /// `fill` writes only new fields, as its result is added to the old ones. It runs twice, and must write the same each time. So give it `Timestamp::default()` as the time.
    ///
    /// # Errors
    /// That of `fill`.
    pub fn run<S: DotStore, E: From<EditError>>(
        self,
        state: &Causal<S>,
        fill: impl Fn(&mut S::Cursor<'_>) -> Result<(), E>,
    ) -> Result<Causal<S>, E> {
        if self.has_run(state.seen()) {
            return Ok(self.settle(state.seen()));
        }
        let by = |writer| {
            let mut filled = Causal::<S>::with_seed(state.hash_seed());
            filled.try_edit(&mut Writer::new(writer), &fill).map(|_| filled)
        };
        by(self.writer(&by(ReplicaId::from_bytes([1; 16]))?.encode()))
    }

    /// Returns a state that removes all results of this migration but one. It is empty unless they differed. Merge it after a sync.
    #[must_use]
    pub fn settle<S: DotStore>(self, seen: &DotSet) -> Causal<S> {
        let (mut removal, winner) = (Causal::<S>::new(), self.writers(seen).max());
        for loser in self.writers(seen).filter(|writer| Some(*writer) != winner) {
            // A removal takes a dot. All replicas take the same one.
            let remover = xxh3_128(&[&loser.to_bytes()[..], &seen.last(loser).to_le_bytes()].concat());
            removal.seen.insert_run(loser, 1, seen.last(loser));
            removal.seen.insert(Dot::known(ReplicaId::from_u128(remover), 1));
        }
        removal
    }

    /// The writer of a result that has these bytes when it is written under an id of ones.
    #[doc(hidden)]
    #[must_use]
    pub fn writer(self, draft: &[u8]) -> ReplicaId {
        let result = (draft.len().min(0xff_ffff) as u64) << 40 | xxh3_64(draft) >> 24;
        ReplicaId::from_u128(u128::from(self.name) << 64 | u128::from(result))
    }

    fn writers(self, seen: &DotSet) -> impl Iterator<Item = ReplicaId> {
        seen.rows().map(|(writer, _)| writer).filter(move |writer| writer.to_bytes()[..8] == self.name.to_be_bytes())
    }
}
