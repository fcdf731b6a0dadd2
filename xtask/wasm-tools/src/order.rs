//! An order of functions in which each one resembles those just before it. A near repeat compresses better than a far one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Two functions are alike by the runs of so many bytes, and of so many opcodes, that both have.
const PIECE_BYTES: usize = 4;
const PIECE_OPCODES: usize = 6;

/// Returns the indexes of `bodies` in that order. Those in `first` come before all others.
pub(crate) fn by_likeness(bodies: &[(&[u8], Vec<u8>)], first: &[usize]) -> Vec<usize> {
    let pieces: Vec<BTreeSet<&[u8]>> = bodies
        .iter()
        .map(|(bytes, opcodes)| bytes.windows(PIECE_BYTES).chain(opcodes.windows(PIECE_OPCODES)).collect())
        .collect();
    let mut holders = BTreeMap::<&[u8], Vec<usize>>::new();
    for (function, pieces) in pieces.iter().enumerate() {
        pieces.iter().for_each(|piece| holders.entry(piece).or_default().push(function));
    }
    let rest = (0..bodies.len()).filter(|function| !first.contains(function)).collect();
    let mut likeness = vec![0_u64; bodies.len()];
    let mut order = Vec::new();
    let scale: Vec<u64> = pieces.iter().map(|pieces| (pieces.len() as u64 + 100).isqrt()).collect();
    for mut left in [first.to_vec(), rest] {
        while let Some(at) = (0..left.len()).max_by_key(|&at| (likeness[left[at]] / scale[left[at]], Reverse(at))) {
            let next = left.remove(at);
            order.push(next);
            // What lies further back counts less, and so does a piece that many have.
            likeness.iter_mut().for_each(|likeness| *likeness -= *likeness / 5);
            for holders in pieces[next].iter().map(|piece| &holders[piece]) {
                let weight = (1 << 24) / holders.len().isqrt() as u64;
                holders.iter().for_each(|&holder| likeness[holder] += weight);
            }
        }
    }
    order
}
