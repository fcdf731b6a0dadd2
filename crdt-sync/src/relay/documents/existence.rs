//! Whether a document exists. A relay writes the field of the voters by itself, so that field does not count.

use crdt_core::Document;
use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore as _;

use super::versions::State;

/// Returns true if anybody has edited the document, apart from its list of voters. One that was emptied again exists.
pub(crate) fn exists(state: &State) -> bool {
    state.seen().len() > dots_of_voters(state).len()
}

/// Collects the dots (the ids of entries) in the field of the voters, which callers subtract from those of the
/// document.
pub(crate) fn dots_of_voters(data: &Document) -> DotSet {
    let mut all = DotSet::new();
    if let Some(voters) = data.g_set(Document::VOTERS) {
        voters.visit(&mut |dots, _| _ = all.insert_dots(dots));
    }
    all
}
