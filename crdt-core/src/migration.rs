//! Fills a new field from an old one, once, however many replicas do it while they are apart.
//!
//! # The rule
//!
//! A migration does not write under the id of its replica. It writes under an id that it derives from its name and from
//! the content. Replicas that compute the same content therefore make the very same edit, and a merge counts it once.
//! If their contents differ, one stays and the others are removed.
//!
//! For example, a phone and a laptop both copy the register `name` into the text `title` while they are offline. If
//! both read "Plan", they write the same four dots, and after a sync the title is "Plan", not "PlanPlan". If the laptop
//! has read the later name "Plan B", the title has both texts after the sync. The next run of the migration removes
//! that of the phone, as it has seen less.
//!
//! A run also writes a [`Provenance`](provenance::Provenance), which says which edits of the old fields its result had
//! seen. The other edits are *missed*. [`Part`] lists all that a migration writes. The removal of a writer's entries
//! takes a dot, too, its *remover*. Whoever has seen that dot knows of the removal.
//!
//! # Ids of writers
//!
//! The upper 64 bits of an id hold the [`Part`] and the name of the migration. The lower 64 bits are its *payload*.
//!
//! ```text
//!            part     name       payload
//! result     0 (24) · name (40) · length of its bytes (24) · hash of its bytes (40)
//! provenance 1 (24) · name (40) · count of edits seen (24) · end of the result's id (16) · hash of its bytes (24)
//! draft      2 (24) · name (40) · as a result
//! dismissal  3 (24) · name (40) · hash of its bytes (64)
//! restore    4 (24) · name (40) · end of the live result's id (24) · of the copied one's (24) · hash of state and time (16)
//! sweep      5 (24) · name (40) · hash of the entries that it removes (64)
//! remover    hash of the removed writer and its last counter (128)
//! ```
//!
//! # Modules
//!
//! ```text
//! migrator.rs   runs a migration, and finds the edits that its result has missed
//! results.rs    decides which result stays
//! provenance.rs reads and writes provenances and dismissals
//! edits.rs      finds the edits of users in a result, and the entries to sweep
//! reports.rs    reports the conflicts of a replaced result
//! replaced.rs   finds the old fields that copies and plain reads leave out
//! fields.rs     tells old fields from new ones, and finds those that a version lacks
//! ```

mod edits;
mod fields;
mod migrator;
mod provenance;
mod replaced;
mod reports;
mod results;

pub(crate) use fields::LackedFields;
pub use migrator::{Migrator, Missed, Need, OldFieldsCache};

use alloc::vec::Vec;

use self::results::Results;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::collections::hash::{xxh3_64, xxh3_128};
use crate::state::store::DotStore;
use crate::{Causal, EditError, ReplicaId};

/// An edit that counts once, however many replicas make it while they are apart. Use it to fill a new field from an old one.
///
/// Replicas whose results are equal make the very same edit, so all that users write into it stays. Of different results the one stays
/// that hides the fewest edits: those of users in the other results, and those of the old data that only the others have seen.
/// Edits in the whole items of another result become [conflicts](crate::conflicts::Conflict).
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
    /// A hash of the name, which is a part of its writers' ids. These are low, so that users win where ids decide.
    name: u64,
}

/// The kind of thing that a writer of a migration has written. Its number is stored in the writer's id.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    /// The data that one run has written into the new fields. It is identified by its writer's id.
    Result,
    /// What a result had seen of the old fields.
    Provenance,
    /// A result in a saved version that is about to be restored. The restore copies it, and it never shows.
    Draft,
    /// Says that the application has dealt with some missed edits.
    Dismissal,
    /// A marker: a dot without an entry, which says from which result or draft a restore has copied.
    Restore,
    /// Removes the entries of users that would keep parts of a removed result in view.
    Sweep,
}

/// The width of a migration's name in an id. Its highest bit is always set, so that small ids are no migration's.
const NAME_BITS: u32 = 40;
/// The width of the hash in a result's payload. The length stands above it.
const HASH_BITS: u32 = 40;
/// The greatest length of a result, or count of edits, that fits into the 24 bits above the hash.
const LENGTH_MAX: u64 = 0xff_ffff;

impl Migration {
    /// The field in which migrations record what their results have seen. It holds dots, and no content.
    pub const FIELD: &'static str = "$migrations";

    /// Names a migration. Each has a name of its own, for ever.
    #[must_use]
    pub fn named(name: &str) -> Self {
        Self { name: xxh3_64(name.as_bytes()) >> (64 - NAME_BITS) | 1 << (NAME_BITS - 1) }
    }

    /// Returns whether a state has the result of this migration. One that wrote nothing has not run.
    #[must_use]
    pub fn has_run(self, seen: &DotSet) -> bool {
        !self.writers(Part::Result, seen).is_empty()
    }

    /// Returns what to merge into a state, as [`Migrator::run`] does. All data outside the new fields counts as old, and an
    /// edited item of a [`List`](crate::List) that `90405b14` has migrated stays with its edited fields, as this call could not report their removal. To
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
            insert_dots_of(loser, seen, &mut removal.seen);
            removal.seen.insert(remover_of(loser, seen));
        }
        removal
    }

    /// Returns the writer's id for a result. `draft` is that result as it encodes when it is written under an id of
    /// ones.
    #[doc(hidden)]
    #[must_use]
    pub fn writer(self, draft: &[u8]) -> ReplicaId {
        self.id(Part::Result, (draft.len() as u64).min(LENGTH_MAX) << HASH_BITS | xxh3_64(draft) >> (64 - HASH_BITS))
    }

    /// Returns the dots in `seen` that any migration has written, with their removers. Each replica can write them
    /// again.
    #[doc(hidden)]
    #[must_use]
    pub fn dots_among(seen: &DotSet) -> DotSet {
        let mut dots = DotSet::new();
        for (writer, _) in seen.rows().filter(|(writer, _)| Self::of_writer(*writer).is_some()) {
            insert_dots_of(writer, seen, &mut dots);
            dots.insert(remover_of(writer, seen));
        }
        dots.intersection(seen)
    }

    /// Returns whether merging a state that a migration has returned changes more than its provenances. `written` are
    /// its dots.
    #[doc(hidden)]
    #[must_use]
    pub fn changes_data(written: &DotSet) -> bool {
        written.rows().any(|(writer, _)| matches!(Self::of_writer(writer), Some((_, Part::Result | Part::Sweep))))
    }

    /// Builds the id of one of this migration's writers.
    fn id(self, part: Part, payload: u64) -> ReplicaId {
        ReplicaId::from_u128(u128::from((part as u64) << NAME_BITS | self.name) << 64 | u128::from(payload))
    }

    /// Reads the migration and the part from an id. Returns `None` for any other writer, such as a user or a remover.
    fn of_writer(writer: ReplicaId) -> Option<(Self, Part)> {
        let upper = (u128::from_be_bytes(writer.to_bytes()) >> 64) as u64;
        let parts = [Part::Result, Part::Provenance, Part::Draft, Part::Dismissal, Part::Restore, Part::Sweep];
        let part = *parts.get(usize::try_from(upper >> NAME_BITS).ok()?)?;
        let has_name = upper >> (NAME_BITS - 1) & 1 == 1;
        has_name.then_some((Self { name: upper & ((1 << NAME_BITS) - 1) }, part))
    }

    /// Returns whether an id is that of a result of any migration.
    fn is_result(writer: ReplicaId) -> bool {
        matches!(Self::of_writer(writer), Some((_, Part::Result)))
    }

    /// Returns the dot that removes all that a writer has written up to `last`, if that is a result.
    pub(crate) fn remover_of_result(writer: ReplicaId, last: u64) -> Option<Dot> {
        Self::is_result(writer).then(|| remover_up_to(writer, last))
    }

    /// Lists the results of this migration that are in `seen`, and whose removal is not.
    fn live_results(self, seen: &DotSet) -> Vec<ReplicaId> {
        let mut results = self.writers(Part::Result, seen);
        results.retain(|result| !is_removed(*result, seen));
        results
    }

    /// Lists this migration's writers of one part that have dots in `seen`, also the removed ones.
    fn writers(self, part: Part, seen: &DotSet) -> Vec<ReplicaId> {
        seen.rows().map(|(writer, _)| writer).filter(|writer| Self::of_writer(*writer) == Some((self, part))).collect()
    }
}

/// Returns the lower 64 bits of an id. The table at the top says what they mean for each part.
fn payload_of(writer: ReplicaId) -> u64 {
    u128::from_be_bytes(writer.to_bytes()) as u64
}

/// Adds all dots of a writer to `dots`, from its first up to the last one in `seen`.
fn insert_dots_of(writer: ReplicaId, seen: &DotSet, dots: &mut DotSet) {
    if seen.last(writer) > 0 {
        dots.insert_run(writer, 1, seen.last(writer));
    }
}

/// Returns whether `seen` has the removal of all that a migration's writer has written.
fn is_removed(writer: ReplicaId, seen: &DotSet) -> bool {
    seen.contains(remover_of(writer, seen))
}

/// Returns the dot that the removal of all of a writer's entries takes.
fn remover_of(writer: ReplicaId, seen: &DotSet) -> Dot {
    remover_up_to(writer, seen.last(writer))
}

/// Derives the dot for the removal of a writer's dots up to `last`. Every removal takes a dot. As all replicas derive
/// the same one, their removals are one edit, and each can look it up in its seen dots.
fn remover_up_to(writer: ReplicaId, last: u64) -> Dot {
    let remover = xxh3_128(&[&writer.to_bytes()[..], &last.to_le_bytes()].concat());
    Dot::known(ReplicaId::from_u128(remover), 1)
}
