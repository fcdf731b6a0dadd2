//! Finds the entries that need no copy of their own.
//!
//! If two writers remove an entry at once and both undo that, it has two copies. If each of those came back by itself the next time,
//! their number would double with each such round.

use alloc::vec::Vec;

use crate::collections::sort::Sort as _;
use crate::state::indexed::Indexed;
use crate::state::indexed::{first_entry, runs_among};
use crate::state::query::Identity;
use crate::{Dot, DotSet, DotStore, Path, ReplicaId};

/// Finds equal entries of one writer, and pairs each with the last of them. That one is kept, because it wins a tie.
///
/// Entries of the `own` ids are skipped. A later undo may remove one of them, and must not remove the equal ones with it.
pub(super) fn duplicates<S: DotStore>(held: &Indexed<S>, dots: &DotSet, own: &[ReplicaId]) -> Vec<(Dot, Dot)> {
    let empty = S::with_seed(0);
    let mut all = Vec::new();
    for dots in runs_among(held, dots).into_iter().filter(|dots| !own.contains(&dots.first().replica())) {
        for dot in dots.iter() {
            let mut entry = first_entry(held, dot.into());
            let Some(key) = Identity { dot, key: None }.ask(&mut entry, None, Some(&held.store)).key else { break };
            let mut path = Path::new();
            empty.observe(&entry, &mut path);
            all.push(((key, path, dot), entry));
        }
    }

    all.order_by(|one, other| other.0.cmp(&one.0));
    let mut pairs = Vec::new();
    for group in all.chunk_by(|(a, _), (b, _)| a.0 == b.0 && a.1 == b.1 && a.2.replica() == b.2.replica()) {
        for (nth, ((.., dot), entry)) in group.iter().enumerate() {
            pairs.extend(group[..nth].iter().find(|(_, later)| later == entry).map(|((.., last), _)| (*dot, *last)));
        }
    }
    pairs
}
