//! Maps and structs: each part follows the specification of its own type, applied to the edits of that part.

use super::{Specification, named};
use crate::laws::execution::{EventSet, View};
use crate::laws::op::{AtKey, Either, Few, MapOp, StampedMapOp};
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::prelude::rust_2024::*;

/// For each key, the specification of the value's type, applied to the edits that no visible removal of the key saw. So
/// a removal removes exactly what it saw, and concurrent edits stay. A key with an empty value is absent.
#[derive(Debug)]
pub struct AddWinsMap<K, V>(PhantomData<(K, V)>);

pub(super) fn edited_keys<K: Few, Inner>(view: &View<'_, MapOp<K, Inner>>) -> impl Iterator<Item = K> {
    named(view, |op| if let MapOp::At(key, _) = op { Some(key) } else { None })
}

fn removals_of<'a, K: Few, Inner>(view: &View<'a, MapOp<K, Inner>>, key: &K) -> View<'a, MapOp<K, Inner>> {
    view.filter(|event| match event.op {
        MapOp::At(..) => false,
        MapOp::Remove(it) => it == key,
        MapOp::Clear => true,
    })
}

fn edits_of<'a, K: Few, Inner>(view: &View<'a, MapOp<K, Inner>>, key: &K) -> View<'a, Inner> {
    view.project(|op| match op {
        MapOp::At(it, inner) if it == key => Some(inner),
        _ => None,
    })
}

fn under<'a, K: Few, Inner>(view: &View<'a, MapOp<K, Inner>>, key: &K) -> View<'a, Inner> {
    edits_of(view, key).unseen_by(&removals_of(view, key))
}

impl<K: Few, V: Specification> Specification for AddWinsMap<K, V> {
    type Op = MapOp<K, V::Op>;
    type Value = BTreeMap<K, V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let present = edited_keys(view).filter(|key| !V::is_bottom(&under(view, key)));
        present
            .map(|key| {
                let inner = V::value(&under(view, &key));
                (key, inner)
            })
            .collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        edited_keys(view).all(|key| V::is_bottom(&under(view, &key)))
    }

    fn refuses(view: &View<'_, Self::Op>, writer: usize, op: &Self::Op) -> bool {
        match op {
            MapOp::At(key, inner) => V::refuses(&under(view, key), writer, inner),
            MapOp::Remove(_) | MapOp::Clear => false,
        }
    }
}

/// For each key that was created and not removed, the specification of the value's type. An edit creates its key if its
/// writer does not see it. A removal takes the creations and edits that it saw, so other edits show only if a
/// concurrent creation keeps the key. A creation also takes the edits that it saw, as they belong to a removed value.
#[derive(Debug)]
pub struct CreatedKeys<K, V>(PhantomData<(K, V)>);

/// Returns the edits of one key that show, or `None` if the key is not there. `edits` are all edits of that key, and
/// `removals` its removals.
pub(super) fn if_created<'a, Inner, Other>(
    edits: &View<'a, Inner>,
    removals: &View<'_, Other>,
) -> Option<View<'a, Inner>> {
    let left = edits.unseen_by(removals);
    let mut creations = EventSet::new();
    for edit in left.iter_all() {
        if !left.as_seen_by(&edit).iter().any(|earlier| creations.contains(earlier.id)) {
            creations.insert(edit.id);
        }
    }

    left.iter().any(|edit| creations.contains(edit.id)).then(|| left.begun_by(&creations))
}

impl<K: Few, V: Specification> Specification for CreatedKeys<K, V> {
    type Op = MapOp<K, V::Op>;
    type Value = BTreeMap<K, V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let value_under = |key: K| {
            let shown = if_created(&edits_of(view, &key), &removals_of(view, &key))?;
            Some((key, V::value(&shown)))
        };
        edited_keys(view).filter_map(value_under).collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        Self::value(view).is_empty()
    }
}

/// Says which rule the keys of a map follow.
pub(crate) trait KeyRule: 'static {
    /// Whether the values are structs, texts or containers.
    const ARE_CREATED: bool;
}

/// [`CreatedKeys`] or [`AddWinsMap`], as `R` says.
#[derive(Debug)]
pub struct RemovableKeys<K, V, R>(PhantomData<(K, V, R)>);

impl<K: Few, V: Specification, R: KeyRule> Specification for RemovableKeys<K, V, R> {
    type Op = MapOp<K, V::Op>;
    type Value = BTreeMap<K, V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        if R::ARE_CREATED { CreatedKeys::<K, V>::value(view) } else { AddWinsMap::<K, V>::value(view) }
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        if R::ARE_CREATED { CreatedKeys::<K, V>::is_bottom(view) } else { AddWinsMap::<K, V>::is_bottom(view) }
    }

    fn refuses(view: &View<'_, Self::Op>, writer: usize, op: &Self::Op) -> bool {
        AddWinsMap::<K, V>::refuses(view, writer, op)
    }
}

/// For each key, the specification of the value's type, applied to the edits under the key. A key with an empty value is
/// absent.
#[derive(Debug)]
pub struct GrowingMap<K, V>(PhantomData<(K, V)>);

fn at<'a, K: Few, Inner>(view: &View<'a, AtKey<K, Inner>>, key: &K) -> View<'a, Inner> {
    view.project(|AtKey(it, inner)| (it == key).then_some(inner))
}

impl<K: Few, V: Specification> Specification for GrowingMap<K, V> {
    type Op = AtKey<K, V::Op>;
    type Value = BTreeMap<K, V::Value>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let values = named(view, |op| Some(&op.0)).map(|key| {
            let edits = at(view, &key);
            (key, edits)
        });
        values.filter(|(_, edits)| !V::is_bottom(edits)).map(|(key, edits)| (key, V::value(&edits))).collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        named(view, |op| Some(&op.0)).all(|key| V::is_bottom(&at(view, &key)))
    }

    fn refuses(view: &View<'_, Self::Op>, writer: usize, AtKey(key, inner): &Self::Op) -> bool {
        V::refuses(&at(view, key), writer, inner)
    }
}

/// For each key, the write with the greatest timestamp among those that no later visible write of the key saw. If
/// timestamps are equal, the greater writer wins. A removal is a write without a value.
#[derive(Debug)]
pub struct StampedMap<K, T>(PhantomData<(K, T)>);

impl<K: Few, T: Few> Specification for StampedMap<K, T> {
    type Op = StampedMapOp<K, T>;
    type Value = BTreeMap<K, T>;

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        let at = |key: K| {
            let writes = view.filter(|event| match event.op {
                StampedMapOp::Insert(_, it, _) | StampedMapOp::Remove(_, it) => *it == key,
            });
            let last = writes.latest().iter().max_by_key(|event| match event.op {
                StampedMapOp::Insert(stamp, ..) | StampedMapOp::Remove(stamp, _) => (*stamp, event.writer),
            })?;
            match last.op {
                StampedMapOp::Insert(_, _, value) => Some((key, value.clone())),
                StampedMapOp::Remove(..) => None,
            }
        };
        named(view, |op| if let StampedMapOp::Insert(_, key, _) = op { Some(key) } else { None })
            .filter_map(at)
            .collect()
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        view.is_empty()
    }
}

/// Two fields, each independent of the other's edits.
#[derive(Debug)]
pub struct BothFields<A, B>(PhantomData<(A, B)>);

fn first<'a, A, B>(view: &View<'a, Either<A, B>>) -> View<'a, A> {
    view.project(|op| match op {
        Either::First(op) => Some(op),
        Either::Second(_) => None,
    })
}

fn second<'a, A, B>(view: &View<'a, Either<A, B>>) -> View<'a, B> {
    view.project(|op| match op {
        Either::First(_) => None,
        Either::Second(op) => Some(op),
    })
}

impl<A: Specification, B: Specification> Specification for BothFields<A, B> {
    type Op = Either<A::Op, B::Op>;
    type Value = (A::Value, B::Value);

    fn value(view: &View<'_, Self::Op>) -> Self::Value {
        (A::value(&first(view)), B::value(&second(view)))
    }

    fn is_bottom(view: &View<'_, Self::Op>) -> bool {
        A::is_bottom(&first(view)) && B::is_bottom(&second(view))
    }

    fn refuses(view: &View<'_, Self::Op>, writer: usize, op: &Self::Op) -> bool {
        match op {
            Either::First(op) => A::refuses(&first(view), writer, op),
            Either::Second(op) => B::refuses(&second(view), writer, op),
        }
    }
}
