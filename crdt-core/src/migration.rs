//! Fills a new field from an old one, once.
//!
//! ```text
//! record.rs     what a result has seen of the old fields
//! results.rs    which result stays
//! edits.rs      what users have done in a result, and what of that goes with it
//! reports.rs    the conflicts of a replaced result
//! migrator.rs   runs a migration, and finds what its result has missed
//! fields.rs     which entries are old, and which fields a version lacks
//! ```
//!
//! All that a migration writes has a writer that is named after its content, so replicas that write the same make one edit:
//!
//! ```text
//! result    0 (24 bits) · name (40) · length of its bytes (24) · hash of its bytes (40)
//! record    1 (24 bits) · name (40) · count of edits seen (24) · end of the result's id (16) · hash of the record (24)
//! draft     2 (24 bits) · name (40) · as a result. A restore copies from it, and it never shows
//! dismissal 3 (24 bits) · name (40) · hash of its record (64)
//! restore   4 (24 bits) · name (40) · end of the live result's id (24) · end of the copied one's (24) · hash of the state (16)
//! sweep     5 (24 bits) · name (40) · hash of the entries that it removes (64)
//! remover   hash of the removed writer and its last counter
//! ```

mod edits;
mod fields;
mod migrator;
mod record;
mod reports;
mod results;

pub(crate) use fields::LackedFields;
pub use migrator::{Migrator, Missed, Need, OldFieldsCache};

use alloc::vec::Vec;

use self::results::Results;
use crate::collections::hash::{xxh3_64, xxh3_128};
use crate::{Causal, Dot, DotSet, DotStore, EditError, ReplicaId};

/// An edit that counts once, however many replicas make it while they are apart. Use it to fill a new field from an old one.
///
/// Replicas whose results are equal make the very same edit, so all that users write into it stays. Of different results the one stays
/// that hides the fewest edits: those of users in the other results, and those of the old data that only the others have seen.
/// Edits in the whole items of another result become [conflicts](crate::Conflict).
/// The old field stays, and a [`Migrator`] finds the edits in it that the result has missed.
///
/// ```
/// use crdt_core::migrations::Migration;
/// use crdt_core::{Causal, EditError, LwwRegister, Merge, ReplicaId, Text, Timestamp, Writer};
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
    /// A part of its writers' ids. These are low, so that users win where ids decide.
    name: u64,
}

/// What a writer of a migration has written.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    Result,
    Record,
    Draft,
    Dismissal,
    Restore,
    Sweep,
}

const NAME_BITS: u32 = 40;
const HASH_BITS: u32 = 40;
const LENGTH_MAX: u64 = 0xff_ffff;

impl Migration {
    /// The field in which migrations record what their results have seen. It holds dots, and no content.
    pub const FIELD: &'static str = "$migrations";

    /// Names a migration. Each has a name of its own, for ever.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self { name: xxh3_64(name.as_bytes()) >> 24 | 1 << 39 }
    }

    /// Returns whether a state has the result of this migration. One that wrote nothing has not run.
    #[must_use]
    pub fn has_run(self, seen: &DotSet) -> bool {
        !self.writers(Part::Result, seen).is_empty()
    }

    /// Returns what to merge into a state, as [`Migrator::run`] does. All data outside the new fields counts as old, and an
    /// edited item of a replaced [`List`](crate::List) stays with its edited fields, as this call could not report their removal. To
    /// remove such items, use [`Migrator::reading`].
    ///
    /// # Errors
    /// That of `fill`.
    pub fn run<S: DotStore, E: From<EditError>>(
        self,
        state: &Causal<S>,
        fill: impl Fn(&mut S::Cursor<'_>) -> Result<(), E>,
    ) -> Result<Causal<S>, E> {
        Migrator::new(self).run(state, fill)
    }

    /// Returns a state that removes all results of this migration but one. It is empty unless they differed.
    ///
    /// Prefer to call [`run`](Self::run) again after a sync. Without the state, this can only count the edits that each result had
    /// seen, and cannot replace a result that is gone.
    #[must_use]
    pub fn settle<S: DotStore>(self, seen: &DotSet) -> Causal<S> {
        let mut removal = Causal::<S>::new();
        for loser in Results::new(self, seen, &[], &DotSet::new, &|_| 0).losers() {
            insert_all_of(loser, seen, &mut removal.seen);
            removal.seen.insert(remover_of(loser, seen));
        }
        removal
    }

    /// The writer of a result that has these bytes when it is written under an id of ones.
    #[doc(hidden)]
    #[must_use]
    pub fn writer(self, draft: &[u8]) -> ReplicaId {
        self.id(Part::Result, (draft.len() as u64).min(LENGTH_MAX) << HASH_BITS | xxh3_64(draft) >> 24)
    }

    /// Those of some dots that any migration has written. Each replica can write them again.
    #[doc(hidden)]
    #[must_use]
    pub fn dots_among(seen: &DotSet) -> DotSet {
        let mut dots = DotSet::new();
        for (writer, _) in seen.rows().filter(|(writer, _)| Self::of(*writer).is_some()) {
            insert_all_of(writer, seen, &mut dots);
            dots.insert(remover_of(writer, seen));
        }
        dots.intersection(seen)
    }

    /// Whether merging a state that a migration has returned changes more than its records.
    #[doc(hidden)]
    #[must_use]
    pub fn changes_data(written: &DotSet) -> bool {
        written.rows().any(|(writer, _)| matches!(Self::of(writer), Some((_, Part::Result | Part::Sweep))))
    }

    fn id(self, part: Part, rest: u64) -> ReplicaId {
        ReplicaId::from_u128(u128::from((part as u64) << NAME_BITS | self.name) << 64 | u128::from(rest))
    }

    /// The migration that a writer belongs to, if any.
    fn of(writer: ReplicaId) -> Option<(Self, Part)> {
        let upper = (u128::from_be_bytes(writer.to_bytes()) >> 64) as u64;
        let parts = [Part::Result, Part::Record, Part::Draft, Part::Dismissal, Part::Restore, Part::Sweep];
        let part = *parts.get(usize::try_from(upper >> NAME_BITS).ok()?)?;
        (upper >> (NAME_BITS - 1) & 1 == 1).then_some((Self { name: upper & ((1 << NAME_BITS) - 1) }, part))
    }

    fn is_result(writer: ReplicaId) -> bool {
        matches!(Self::of(writer), Some((_, Part::Result)))
    }

    /// Returns the dot that removes all that a writer has written up to `last`, if that is a result.
    pub(crate) fn remover_of_result(writer: ReplicaId, last: u64) -> Option<Dot> {
        Self::is_result(writer).then(|| remover_up_to(writer, last))
    }

    fn live_results(self, seen: &DotSet) -> Vec<ReplicaId> {
        let mut results = self.writers(Part::Result, seen);
        results.retain(|result| !is_removed(*result, seen));
        results
    }

    fn writers(self, part: Part, seen: &DotSet) -> Vec<ReplicaId> {
        seen.rows().map(|(writer, _)| writer).filter(|writer| Self::of(*writer) == Some((self, part))).collect()
    }
}

fn lower_half(writer: ReplicaId) -> u64 {
    u128::from_be_bytes(writer.to_bytes()) as u64
}

fn insert_all_of(writer: ReplicaId, seen: &DotSet, dots: &mut DotSet) {
    if seen.last(writer) > 0 {
        dots.insert_run(writer, 1, seen.last(writer));
    }
}

fn is_removed(writer: ReplicaId, seen: &DotSet) -> bool {
    seen.contains(remover_of(writer, seen))
}

/// A removal takes a dot. All replicas take the same one.
fn remover_of(writer: ReplicaId, seen: &DotSet) -> Dot {
    remover_up_to(writer, seen.last(writer))
}

fn remover_up_to(writer: ReplicaId, last: u64) -> Dot {
    let remover = xxh3_128(&[&writer.to_bytes()[..], &last.to_le_bytes()].concat());
    Dot::known(ReplicaId::from_u128(remover), 1)
}
