// says: `PathBuf` is not a type that sets, registers and keys may hold
// says: for a type of another crate, wrap it in a struct of your own, and implement `Custom` for that
use std::path::PathBuf;

use crdt_core::{Causal, OrSet};

fn main() {
    let _ = Causal::<OrSet<PathBuf>>::new();
}
