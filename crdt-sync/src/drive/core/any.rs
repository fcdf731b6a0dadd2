//! The replica of all nodes.
//!
//! Its code is compiled once, in this crate. A generic function that calls it would compile it again in each application,
//! so such a function passes its closure on to one that is not generic. The step "new user: compiled once" of
//! `cargo xtask test` checks that.

use crdt_core::Causal;

use super::Data;
use crate::model::{Editor, Erased, Holds, Model};
use crate::replica::Replica;

pub(crate) type AnyReplica = Replica<Erased>;
pub(crate) type AnyState = <Erased as Model>::State;
pub(crate) type AnyEditor<'a> = Editor<'a, Erased>;

/// Downcasts the type-erased state of a node to `S`, which must be the type with which the node was opened.
pub(crate) fn typed<S: Data>(state: &AnyState) -> &Causal<S> {
    Erased::as_state(state)
}
