//! Who is measured, and what may be compared.
//!
//! Every peer is used through its natural API. None of them does exactly what
//! crdt-core does, so a figure must be read with this in hand:
//!
//! | contestant | comparable | not comparable |
//! |---|---|---|
//! | `hashbrown` | a bare table (foldhash): the limit of what hashing costs | answers no question about concurrency and can't be merged after a removal |
//! | `crdts` | version vector, counters, registers, sets and maps without tombstones | small integers as ids, where ours have 128 bits; its deltas are operations that must arrive exactly once per replica and in causal order; no last-writer register inside a map (a multi-value register stands in); no bytes of its own (postcard) |
//! | `crdt-kit` | hybrid clock, counters, registers, sets, last-writer map | keeps a tombstone for every removal, for ever; edits yield no delta (it is computed by comparing two whole states); ids of 64 bits; no bytes of its own (postcard) |
//! | `dson` | dot stores with causal context; map of registers | has no set: `DotMap<u64, DotFun<()>>` stands in, and `DotMap<String, MvReg>` is its map; 20-bit ids; an edit joins its delta into the whole map, so editing costs what is held; sets are built directly and measured before the first join fills its cache of dots, which favours it; no bytes of its own (postcard, which can't write its maps of registers, or read its deltas) |
//! | `yrs` | map of last-written values, bytes | a document with one history: the order is by id, not by time; keeps what was deleted as ranges; merging goes through bytes, whose decoding is part of the merge and whose encoding is not |
//! | `loro` | map of last-written values, tree, bytes | as yrs; `StateOnly` bytes drop the history which its snapshots keep |
//! | `automerge` | map of values with readable conflicts, bytes | keeps the whole history, and writes it compressed |
//! | `diamond-types` | text, bytes | keeps the whole history; an edit only appends to it, and finds its place among concurrent ones when they merge |
//! | `cola` | positions in a text | holds no text: the application applies each edit to a buffer of its own, which is not measured |

pub mod crdt_kit;
pub mod crdts;
pub mod dson;
pub mod ours;
pub mod table;

use serde::{Serialize, de::DeserializeOwned};

/// The bytes of the peers that have no format of their own.
fn postcard_bytes(value: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(value).expect("postcard writes it")
}

fn from_postcard<T: DeserializeOwned>(bytes: &[u8]) -> T {
    postcard::from_bytes_exact(bytes).expect("its own bytes")
}

/// Who works.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Who {
    /// crdt-core, the one this repository is about.
    Ours,
    /// A bare hash table: the limit.
    Hashbrown,
    Crdts,
    CrdtKit,
    Dson,
    Yrs,
    Loro,
    Automerge,
    DiamondTypes,
    Cola,
}

impl Who {
    /// All of them, in the order of the table's columns.
    pub const ALL: [Who; 10] = [
        Who::Ours,
        Who::Hashbrown,
        Who::Crdts,
        Who::CrdtKit,
        Who::Dson,
        Who::Yrs,
        Who::Loro,
        Who::Automerge,
        Who::DiamondTypes,
        Who::Cola,
    ];

    /// The name of its crate.
    pub fn name(self) -> &'static str {
        match self {
            Who::Ours => "crdt-core",
            Who::Hashbrown => "hashbrown",
            Who::Crdts => "crdts",
            Who::CrdtKit => "crdt-kit",
            Who::Dson => "dson",
            Who::Yrs => "yrs",
            Who::Loro => "loro",
            Who::Automerge => "automerge",
            Who::DiamondTypes => "diamond-types",
            Who::Cola => "cola",
        }
    }
}
