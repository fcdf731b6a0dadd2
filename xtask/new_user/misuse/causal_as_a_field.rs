// says: OrSet<String>>` cannot be a field
// says: write its content alone, `OrSet<String>`, as the whole struct lives in one `Causal`
// says: aborting due to 1 previous error
use crdt_core::textbook::*;

fields! { struct Board { tags: Causal<OrSet<String>>, likes: PnCounter } }

fn main() {
    let mut board = Causal::<Board>::new();
    let _ = board.edit(&mut Writer::random(), |board| board.tags().insert("tea"));
    assert!(board.tags().contains("tea"));
}
