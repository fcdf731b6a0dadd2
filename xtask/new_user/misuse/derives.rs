// says: another field is stored as "on" --> derives.rs:11:21
// says: a field takes either `rename = "name"` or `unknown` --> derives.rs:17:12
// says: which keeps the fields that newer programs write --> derives.rs:22:8
// says: `Crdt` needs a struct with named fields
// says: `u64` is not a store, so it cannot be edited and merged inside `Causal` --> derives.rs:31:17
use crdt_core::{Crdt, Document, EwFlag};

#[derive(Clone, Default, Crdt)]
struct Twice {
    on: EwFlag,
    #[crdt(rename = "on")]
    lit: EwFlag,
}

#[derive(Clone, Default, Crdt)]
struct Misspelt {
    #[crdt(name = "on")]
    lit: EwFlag,
}

#[derive(Clone, Default, Crdt)]
struct Forgetful {
    on: EwFlag,
}

#[derive(Clone, Default, Crdt)]
struct Unnamed(EwFlag);

#[derive(Clone, Default, Crdt)]
struct Plain {
    brightness: u64,
    #[crdt(unknown)]
    unknown: Document,
}

fn main() {}
