// says: OrSet<u64>>` is changed only inside an edit
// says: write `let (delta, _) = state.edit(&mut writer, |data| ...)`
use crdt_core::{Causal, OrSet};

fn main() {
    let mut set = Causal::<OrSet<u64>>::new();
    set.insert(3u64);
}
