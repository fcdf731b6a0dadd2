//! Merging many values on several threads.

use alloc::vec::Vec;

use rayon::iter::{IndexedParallelIterator as _, IntoParallelIterator as _, ParallelIterator as _};

use crate::Merge;

/// Merges states, deltas or plain lattices into one, on the threads of the current `rayon` pool (feature `rayon`).
/// Returns `None` if there are no values.
///
/// Merging is associative. So the result has the same bytes as that of a loop, with any number of threads.
///
/// ```
/// use crdt_core::lattice::merge_all;
/// use crdt_core::{Causal, Merge, OrSet, ReplicaId, Writer};
///
/// // Each replica inserts and removes, and has heard of some of the others.
/// let mut states: Vec<Causal<OrSet<u64>>> = Vec::new();
/// for n in 0..50u64 {
///     let mut state = states.get(n as usize / 2).cloned().unwrap_or_default();
///     let mut writer = Writer::new(ReplicaId::from_u128(n.into()));
///     let _ = state.edit(&mut writer, |set| (set.remove(&(n % 5)), set.insert(n % 7)));
///     states.push(state);
/// }
/// let mut one_by_one = Causal::<OrSet<u64>>::new();
/// states.iter().for_each(|state| _ = one_by_one.merge(state));
///
/// for threads in [1, 2, 3, 8, 64] {
///     let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build().unwrap();
///     assert_eq!(pool.install(|| merge_all(states.clone())).unwrap().encode(), one_by_one.encode());
/// }
/// assert_eq!(merge_all(states.split_off(50)), None);
/// ```
///
/// **Cost.** Each thread merges a stretch of the values. Then the results are merged in pairs, and the last pair takes
/// one thread. Threads help if the result is much smaller than all values together. If they are disjoint, the last merge
/// copies half of the data, and the speedup stays near or below 2; see [`amdahl`](crate::estimate::amdahl).
/// `cargo xtask bench parallel` measures both cases.
#[must_use]
pub fn merge_all<T: Merge + Send>(values: Vec<T>) -> Option<T> {
    // Each further split would copy entries once more.
    let stretch = values.len() / rayon::current_num_threads().next_power_of_two();
    values.into_par_iter().with_min_len(stretch.max(1)).reduce_with(|mut left, right| {
        left.merge(right);
        left
    })
}
