//! Lists the stored values that do not fit the Rust types of their fields.
//!
//! Such a value is kept and passed on, but reads skip it. For example, if another program writes `"many"` into a
//! register that this one declares as a number, the register reads as empty here, and `"many"` is listed with its path.

use alloc::vec::Vec;

use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::data::change::Path;
use crate::state::query::Unfit;
use crate::state::store::DotStore;
use crate::{Causal, Delta, Value};

/// What another program wrote into a field of a [struct](crate::fields), and the field's type cannot hold. It is stored and passed
/// on, and reads skip it. To overwrite or remove its place removes it. A commit is refused if it overwrites one, as the
/// place only looked free.
///
/// A stored value of a `Custom` type that does not [read back](crate::EditError::Unreadable) is reported in the same way.
/// Outside of structs, reads show it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Mismatch {
    /// The place. One of its keys may be what does not fit.
    pub path: Path,
    /// The value or element there. It is null for other data, such as text.
    pub value: Value,
    /// The write.
    pub dot: Dot,
}

/// Adds a mismatch if the entry does not fit the type of its field, unless it repeats the previous mismatch.
fn add_if_mismatched<S: DotStore>(dot: Dot, mut entry: S::Entry, mismatches: &mut Vec<Mismatch>) {
    // The query needs no store: all containers pass it on, also for items that they do not have.
    let unfit = Unfit::default().ask::<S>(&mut entry, None, None).0;
    let Some(value) = unfit.or_else(|| Some(S::check_readable(&entry, false).err()?.value)) else { return };

    let mut path = Path::new();
    S::default().observe(&entry, &mut path);
    if mismatches.last().is_none_or(|last| (&last.path, &last.value) != (&path, &value)) {
        mismatches.push(Mismatch { path, value, dot });
    }
}

impl<S: DotStore> Causal<S> {
    /// Returns the values that reads skip. It visits all entries.
    #[must_use]
    pub fn mismatches(&self) -> Vec<Mismatch> {
        let held = &self.held;
        let mut mismatches = Vec::new();
        held.live.unseen_by(&DotSet::new(), |dots, place| {
            add_if_mismatched::<S>(dots.first(), held.store.entry(dots.first(), place), &mut mismatches)
        });
        mismatches
    }
}

impl<S: DotStore> Delta<S> {
    /// Returns the values in it that reads will skip.
    #[must_use]
    pub fn mismatches(&self) -> Vec<Mismatch> {
        let mut mismatches = Vec::new();
        self.entries.for_each_run(|dots, entry| add_if_mismatched::<S>(dots.first(), entry.clone(), &mut mismatches));
        mismatches
    }
}
