// says: use crdt_core::Merge;
use crdt_core::OrSet;

fn main() {
    OrSet::<u8>::new().merge(OrSet::<u8>::new());
}
