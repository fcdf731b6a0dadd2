//! Checks the laws that make merging a join, on one, two and three states.
//!
//! `a ⊔ b` is the merge of two states, and `is_below` is the order that it induces. `since` and `difference` compute
//! the delta that another state lacks, from its seen dots and from its exact summary. `law.rs` states each `Law`.

use super::erased::State;
use super::law::{Broken, Law};

/// Checks that merging two states is commutative, gives an upper bound of both, and returns true exactly if it changed
/// something. Also checks that the deltas between them lead to the same join, and the type's own laws of two states.
pub(super) fn check_pair(a: &State, b: &State) -> Result<(), Broken> {
    let mut ab = a.clone();
    let grew = ab.merge(b);
    Law::Truthful
        .holds(grew == (ab != *a), || std::format!("answered {grew}\n  self: {a:?}\n other: {b:?}\n  join: {ab:?}"))?;

    let ba = b.join(a);
    Law::L1.equal("a ⊔ b and b ⊔ a", &ab, &ba)?;
    Law::L4.equal("a ⊔ (a ⊔ b) and a ⊔ b", &a.join(&ab), &ab)?;
    Law::L4.equal("b ⊔ (a ⊔ b) and a ⊔ b", &b.join(&ab), &ab)?;

    let below = a.is_below(b);
    let above = b.is_below(a);
    Law::L4.holds((below && above) == (a == b), || {
        std::format!("each is below the other, yet they differ\n   one: {a:?}\n other: {b:?}")
    })?;

    for (giver, receiver) in [(a, b), (b, a)] {
        if let Some(delta) = giver.since(receiver) {
            Law::Since.equal("x ⊔ since and x ⊔ all", &receiver.join_delta(&delta), &ab)?;
        }
        if let Some(delta) = giver.difference(receiver) {
            Law::L8.equal("b ⊔ diff(a, b) and b ⊔ a", &receiver.join_delta(&delta), &ab)?;
        }
    }
    a.check_pair(b)
}

/// Checks that merging is associative and gives the least upper bound, and that a delta from `since` stays valid while
/// its receiver merges other states.
pub(super) fn check_triple(a: &State, b: &State, c: &State) -> Result<(), Broken> {
    let ab = a.join(b);
    let left = ab.join(c);
    let right = a.join(&b.join(c));
    Law::L2.equal("(a ⊔ b) ⊔ c and a ⊔ (b ⊔ c)", &left, &right)?;
    if a.is_below(c) && b.is_below(c) {
        Law::L4.holds(ab.is_below(c), || {
            std::format!("c is above a and b, but not above their join\n a: {a:?}\n b: {b:?}\n c: {c:?}")
        })?;
    }

    // What b lacks of a serves any later state of b as well.
    if let Some(delta) = a.since(b) {
        let later = b.join(c);
        Law::Since.equal("y ⊔ since(x) and y ⊔ all, for y above x", &later.join_delta(&delta), &later.join(a))?;
    }
    Ok(())
}

pub(super) fn check_state(state: &State) -> Result<(), Broken> {
    let mut again = state.clone();
    let grew = again.merge(state);
    Law::L3.equal("a ⊔ a and a", &again, state)?;
    Law::Truthful.holds(!grew, || std::format!("merging a state with itself answered true\n state: {state:?}"))?;
    let decoded = state.reencoded()?;
    Law::L10.equal("decode(encode(x)) and x", &decoded, state)?;
    Law::L10.equal("bytes, encoded again", &decoded.encode(), &state.encode())?;
    state.check_state()
}
