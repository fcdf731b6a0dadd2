// says: `Settings` is not a type that sets, registers and keys may hold
// says: write `crdt_core::values::Serde<Settings>` in its place
use crdt_core::{Causal, MvRegister};

#[derive(PartialEq)]
struct Settings {
    zoom: f64,
}

fn main() {
    let _ = Causal::<MvRegister<Settings>>::new();
}
