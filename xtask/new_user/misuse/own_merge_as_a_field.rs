// says: `Offsets` is not a store
// says: a type with its own `Merge` and serde's traits lives in `Merged<Offsets>`
// says: for a type with its own `Merge`, use `crdt_core::types::register::Merged<Offsets>` instead of a register
// says: a type of your own, as in a `Merged`, needs `impl Merge`
use crdt_core::textbook::*;

#[derive(Clone, Default, serde::Serialize, serde::Deserialize)]
struct Offsets(u64);

#[derive(serde::Serialize, serde::Deserialize)]
struct Unmergeable(u64);

impl Merge for Offsets {
    fn merge(&mut self, other: Self) -> bool {
        let grew = other.0 > self.0;
        self.0 = self.0.max(other.0);
        grew
    }
}

fn main() {
    let _ = Causal::<Offsets>::new();
    let _: Option<LwwRegister<Offsets>> = None;
    let _: Option<Causal<Merged<Unmergeable>>> = None;
}
