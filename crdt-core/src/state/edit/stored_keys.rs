//! An edit below a converted key takes the spelling of the key's writer. A page that wrote `12`, or a UUID as a string, would not
//! see an edit below `12.0`, or below the bytes.

use core::any::TypeId;

use super::{Scope, dots_of};
use crate::state::bytes::recode;
use crate::types::record::FieldName;
use crate::types::view::untyped;
use crate::{Document, DotRun, DotSet, DotStore, Node};

/// Writes an entry of a struct, if it lies below such a key. `K` is the key of the cursor that it comes from.
#[inline]
pub(super) fn put<S: DotStore, K: 'static>(scope: &mut dyn Scope<S>, entry: &S::Entry) -> bool {
    TypeId::of::<K>() == TypeId::of::<FieldName>()
        && scope.store().and_then(S::untyped).is_some_and(Document::has_respelled_keys)
        && put_respelled(scope, entry).is_some()
}

/// The entry goes through its bytes, as one of a page does, and so gets its originals.
#[cold]
fn put_respelled<S: DotStore>(scope: &mut dyn Scope<S>, entry: &S::Entry) -> Option<()> {
    let len = S::span(entry);
    let first = scope.ledger().next_dot(len)?;
    let mut new = S::default();
    // The bytes of what is too large or too deep cannot be read. The edit refuses it.
    S::weigh(entry, crate::codec::DEPTH_MAX)?;
    new.graft(first, entry.clone());

    let stored = scope.store()?.untyped()?.with_stored_keys(&untyped(&new)?)?;
    let dots = DotSet::from_iter(dots_of(&new));
    let new = recode(&dots, S::KIND, &|to| Node::encode_many(S::KIND, &[&stored], to), |from| S::decode_many(1, from))?
        .pop()?;
    let mut runs = alloc::vec::Vec::<(DotRun, S::Place)>::new();
    new.visit(&mut |dots, place| runs.push((dots, place)));
    runs.sort_by_key(|(dots, _)| dots.first());

    for (dots, place) in runs {
        dots.iter().for_each(|dot| scope.put(new.entry(dot, &place)));
    }
    Some(())
}
