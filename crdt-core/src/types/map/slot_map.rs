//! One value for each worker.

use super::LwwMap;

/// One slot for each worker, for results that can't be merged: gradients, averages, sums of floats.
///
/// A worker writes only its own slot, and a later write replaces the earlier one. So a result that is sent twice counts
/// once. Readers fold over [`iter`](LwwMap::iter), which goes by key. Replicas that have the same slots therefore compute
/// the same bits, although the sum of floats depends on their order.
///
/// ```
/// use crdt_core::types::map::SlotMap;
/// use crdt_core::values::Float;
/// use crdt_core::{Causal, Merge, ReplicaId, Timestamp, Writer};
///
/// let results = [1e16, 1.0, -1e16];
/// assert_ne!(results[0] + results[1] + results[2], results[0] + results[2] + results[1]);
///
/// let deltas = [0, 1, 2].map(|worker: usize| {
///     let (mut me, result) = (Writer::new(ReplicaId::from_u128(worker as u128)), Float::new(results[worker]).unwrap());
///     Causal::<SlotMap<usize, Float>>::new().edit(&mut me, |slots| slots.insert(Timestamp::new(1, 0), worker, result)).0
/// });
/// let sums = [[0, 1, 2, 2], [0, 2, 1, 1]].map(|arrivals| {
///     let mut slots = Causal::<SlotMap<usize, Float>>::new();
///     arrivals.iter().for_each(|worker| _ = slots.merge(&deltas[*worker]));
///     slots.iter().fold(0.0, |sum, (_, result)| sum + result.get())
/// });
/// assert_eq!(sums[0].to_bits(), sums[1].to_bits());
/// ```
///
/// This is another name for [`LwwMap`], with its bytes and its cost. Nothing checks who writes a slot: if two replicas do so
/// at the same time, the later timestamp wins. Name workers by their job and not by their replica id, which can change.
pub type SlotMap<Worker, T> = LwwMap<Worker, T>;
