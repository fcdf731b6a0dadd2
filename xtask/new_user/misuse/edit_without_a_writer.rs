// says: argument #1 of type `&mut Writer` is missing
use crdt_core::{Causal, OrSet};

fn main() {
    let mut set = Causal::<OrSet<u64>>::new();
    set.insert(3u64);
}
