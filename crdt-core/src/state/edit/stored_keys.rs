//! Writes an entry below a key of a map in the form in which that key is stored.
//!
//! A struct shows a key that another program wrote as its own Rust type: `12` as the float `12.0`, or a UUID string as
//! bytes. The struct keeps the *original* beside it. An edit below such a key must use the original, too. Otherwise a
//! web page that wrote `12` would not see the edit, as it would lie below `12.0`.

use core::any::TypeId;

use super::{Scope, dots_of};
use crate::clock::dot::DotRun;
use crate::clock::dot_set::DotSet;
use crate::state::bytes::recode;
use crate::state::store::DotStore;
use crate::types::record::originals::FieldName;
use crate::types::view::untyped;
use crate::{Document, Node};

/// Writes an entry of a struct with its keys in their stored form. Returns false, and writes nothing, if no key of it
/// has another form. The caller then writes it as usual.
///
/// `K` is the key of the cursor that the entry comes from. Only the declared fields of a struct convert their keys.
#[inline]
pub(super) fn put<S: DotStore, K: 'static>(scope: &mut dyn Scope<S>, entry: &S::Entry) -> bool {
    // Most structs have no original key, which is cheap to check. They keep originals with their untyped fields.
    TypeId::of::<K>() == TypeId::of::<FieldName>()
        && scope.store().and_then(S::untyped).is_some_and(Document::has_respelled_keys)
        && put_with_stored_keys(scope, entry).is_some()
}

/// Replaces the keys of an entry by their stored forms, and writes it. Returns `None` if it has written nothing.
#[cold]
fn put_with_stored_keys<S: DotStore>(scope: &mut dyn Scope<S>, entry: &S::Entry) -> Option<()> {
    // Put the entry into a store of its own, under the dots that it will get.
    let len = S::span(entry);
    let first = scope.ledger().next_dot(len)?;
    let mut new = S::default();
    // An entry that is too large, too deep or unreadable could not be decoded below. Leave it to the usual write, which
    // refuses it.
    S::weigh(entry, crate::codec::DEPTH_MAX)?;
    S::check_readable(entry, true).ok()?;
    new.graft(first, entry.clone());

    // Replace the keys in an untyped copy, or give up if none changes. Then encode that copy and decode it as `S`. This
    // gives the entry its originals, as if a page had sent it.
    let stored = scope.store()?.untyped()?.with_stored_keys(&untyped(&new)?)?;
    let dots = DotSet::from_iter(dots_of(&new));
    let respelled =
        recode(&dots, S::KIND, &|to| Node::encode_many(S::KIND, &[&stored], to), |from| S::decode_many(1, from))?
            .pop()?;

    // Write the result in the order of its dots, so that it takes the same ones.
    let mut runs = alloc::vec::Vec::<(DotRun, S::Place)>::new();
    respelled.visit(&mut |dots, place| runs.push((dots, place)));
    runs.sort_by_key(|(dots, _)| dots.first());
    for (dots, place) in runs {
        for dot in dots.iter() {
            scope.put(respelled.entry(dot, &place));
        }
    }
    Some(())
}
