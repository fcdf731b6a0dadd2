// says: VersionVector` cannot be a field
// says: write `GCounter`, which also keeps a count for each replica
// says: aborting due to 1 previous error
crdt_core::fields! { pub struct Board { clock: crdt_core::VersionVector } }

fn main() {}
