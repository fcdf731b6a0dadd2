//! Two entries under one dot. That happens only if two replicas write under one id.

use alloc::vec::Vec;

use crate::Delta;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::DEPTH_MAX;
use crate::collections::nested::Nested as _;
use crate::state::entries::Entries;
use crate::state::indexed::{Indexed, runs_among};
use crate::state::store::DotStore;

/// Comparing two entries copies their keys. A delta of 200 kB can have 65,536 entries under one key of 150 kB. So one merge
/// stops comparing after this many bytes.
const COMPARED_BYTES_MAX: usize = 64 << 20;
/// So many bytes of each entry do not count.
const COMPARED_BYTES_FREE: usize = 1 << 10;

/// A dot, its entry here, and the other entry that has arrived.
pub(crate) type Clash<S> = (Dot, <S as DotStore>::Entry, <S as DotStore>::Entry);

/// Finds the entry that a dot has on one side.
type Lookup<'m, S> = &'m dyn Fn(Dot) -> Option<<S as DotStore>::Entry>;

/// Returns the dots among `dots` that have different entries here and in `theirs`, each with both entries. It stops
/// once it has compared [`COMPARED_BYTES_MAX`], and then misses any later ones.
pub(crate) fn differing<S: DotStore>(dots: &[DotRun], mine: Lookup<'_, S>, theirs: Lookup<'_, S>) -> Vec<Clash<S>> {
    let mut room = COMPARED_BYTES_MAX;
    let mut clashes = Vec::new();
    for dot in dots.iter().through(|dots| dots.iter()) {
        let Some(mine) = mine(dot) else { continue };
        let Some(theirs) = theirs(dot) else { continue };

        // Charge the estimated bytes of the larger entry, with its keys. The free bytes let any number of small entries
        // be compared.
        let weight = S::weigh(&mine, DEPTH_MAX).max(S::weigh(&theirs, DEPTH_MAX)).unwrap_or(0);
        room = room.saturating_sub(weight.saturating_sub(COMPARED_BYTES_FREE));
        if room == 0 {
            break;
        }
        if mine != theirs {
            clashes.push((dot, mine, theirs));
        }
    }
    clashes
}

/// Returns the dots among `dots` under which two stores hold different entries. There are some if edits were
/// [reissued](crate::internal::Checkpoint) in between.
pub(crate) fn clashes<S: DotStore>(one: &Indexed<S>, other: &Indexed<S>, dots: &DotSet) -> DotSet {
    let mut clashes = DotSet::new();
    for (dot, ..) in differing::<S>(&runs_among(other, dots), &|dot| one.entry(dot), &|dot| other.entry(dot)) {
        clashes.insert(dot);
    }
    clashes
}

/// Returns the clashes among these dots that the arriving entry wins.
pub(crate) fn outranked<S: DotStore>(dots: &[DotRun], mine: Lookup<'_, S>, theirs: &Entries<S>) -> Vec<Clash<S>> {
    let mut clashes = differing::<S>(dots, mine, &|dot| theirs.get(dot));
    clashes.retain(|(dot, mine, theirs)| outranks::<S>(*dot, theirs, mine));
    clashes
}

/// Whether `theirs` is the entry that stays. All replicas must decide alike, so the greater one by canonical bytes does.
pub(crate) fn outranks<S: DotStore>(dot: Dot, theirs: &S::Entry, mine: &S::Entry) -> bool {
    mine != theirs && entry_bytes::<S>(dot, mine) < entry_bytes::<S>(dot, theirs)
}

/// The canonical bytes of one entry with its path.
fn entry_bytes<S: DotStore>(dot: Dot, entry: &S::Entry) -> Vec<u8> {
    Delta::<S>::of_entry(dot, entry.clone()).encode()
}
