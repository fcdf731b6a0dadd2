// says: a `Causal` cannot be a field: write its content alone
// says: a `VersionVector` cannot be a field: write `GCounter`
// says: `u64` cannot be merged into `u64`
// says: a plain value has no rule for conflicts
// says: `Merge` needs a struct
// says: aborting due to 4 previous errors
use crdt_core::{Crdt, Document, textbook::*};

#[derive(Clone, Default, Crdt)]
struct Tagged {
    tags: Causal<OrSet<String>>,
    #[crdt(unknown)]
    unknown: Document,
}

#[derive(Clone, Default, Crdt)]
struct Clocked {
    clock: VersionVector,
    #[crdt(unknown)]
    unknown: Document,
}

#[derive(Merge)]
struct Plain {
    likes: PnCounter,
    price: u64,
}

#[derive(Merge)]
enum Either {
    Left(GCounter),
    Right(PnCounter),
}

fn main() {}
