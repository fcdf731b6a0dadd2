//! Gives each type its shape as plain data, and applies the edits of a patch to it.
//!
//! A `Writing` is one planned edit with the rest of its path. A container passes it on to the child that the path
//! names, and the type at the end performs it. [`UNFIT`] means that the patch was planned for another store.

use alloc::boxed::Box;

use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Splice, Step};
use crate::data::elements::Elements;
use crate::data::shape::{Shape, Type};
use crate::state::patch::{Op, UNFIT, Writing, Written};
use crate::state::store::{DotStore, Removable};
use crate::types::Red;
use crate::types::counter::BoundedCounter;
use crate::types::flag::DwFlag;
use crate::types::list::{ItemEntry, Items};
use crate::types::map::{BareMap, GMap, LwwMap};
use crate::types::record::{DocumentGrowMap, DocumentList, DocumentMap, Name, NodeEntry, Nodes};
use crate::types::set::RwSet;
use crate::types::tree::{DocumentTree, Forest};
use crate::value::Element;
use crate::{
    Counter, Document, Edit, EditError, EwFlag, GCounter, GSet, LwwRegister, MvRegister, Node, OrMap, OrSet, PnCounter,
    RichText, Text, Value, WholeMap,
};

pub(crate) trait Plain: DotStore {
    fn shape() -> Shape {
        Shape::new(Type::Of(Self::KIND))
    }

    fn write(_: &mut Edit<'_, Self>, _: Writing<'_>) -> Written {
        Err(UNFIT)
    }
}

/// The methods of a [`DotStore`] that is [`Plain`].
macro_rules! plain_methods {
    () => {
        fn plain_shape() -> $crate::data::shape::Shape {
            <Self as $crate::types::apply::Plain>::shape()
        }

        fn write_plain(
            edit: &mut $crate::Edit<'_, Self>,
            at: $crate::state::patch::Writing<'_>,
        ) -> $crate::state::patch::Written {
            <Self as $crate::types::apply::Plain>::write(edit, at)
        }
    };
}
pub(crate) use plain_methods;

/// Converts a value in a patch to a key or an element of the Rust type, or fails if it does not fit.
pub(crate) fn element<T: Element>(value: &Value) -> Result<T, EditError> {
    crate::value::convert::element(value).ok_or(UNFIT)
}

macro_rules! leaves {
    ($($store:ident $(<$element:ident>)? |$edit:ident, $at:ident| { $($op:pat => $write:expr,)+ })+) => { $(
        impl $(<$element: Element>)? Plain for $store $(<$element>)? {
            $(fn shape() -> Shape {
                Shape { values: Elements::of::<$element>(), ..Shape::new(Type::Of(Self::KIND)) }
            })?

            fn write($edit: &mut Edit<'_, Self>, $at: Writing<'_>) -> Written {
                match $at.op {
                    $($op => _ = $write,)+
                    _ => return Err(UNFIT),
                }
                Ok(None)
            }
        }
    )+ };
}

leaves! {
    Counter |edit, at| { Op::Add(by) => edit.add(*by), }
    GCounter |edit, at| { Op::Add(by @ 0..) => edit.increment(by.unsigned_abs())?, }
    PnCounter |edit, at| {
        Op::Add(by @ 0..) => edit.increment(by.unsigned_abs())?,
        Op::Add(by) => edit.decrement(by.unsigned_abs())?,
    }
    EwFlag |edit, at| { Op::Flag(true) => edit.enable(), Op::Flag(false) => edit.disable(), }
    DwFlag |edit, at| { Op::Flag(true) => edit.enable(), Op::Flag(false) => edit.disable(), }
    Text |edit, at| {
        Op::Splice(all) => for Splice { at, removed, text, .. } in all.iter() {
            edit.splice(at.len..at.len + removed.len, text);
        },
    }
    LwwRegister<T> |edit, at| {
        Op::Write(Some(value)) => edit.write(at.stamp(), element::<T>(value)?),
        Op::Write(None) => edit.clear(),
    }
    MvRegister<T> |edit, at| {
        Op::Write(Some(value)) => edit.write(element::<T>(value)?),
        Op::Insert(value) => edit.put(element::<T>(value)?),
        Op::Write(None) => edit.clear(),
    }
    GSet<T> |edit, at| { Op::Insert(value) => edit.insert(element::<T>(value)?), }
    OrSet<T> |edit, at| {
        Op::Insert(value) => edit.insert(element::<T>(value)?),
        Op::Remove(Step::Element(value)) => edit.remove(&element::<T>(value)?),
    }
    RwSet<T> |edit, at| {
        Op::Insert(value) => edit.insert(element::<T>(value)?),
        Op::Remove(Step::Element(value)) => edit.remove(element::<T>(value)?),
    }
}

impl Plain for BoundedCounter {}

#[cfg(feature = "serde")]
impl<T: crate::Merge + serde::Serialize + serde::de::DeserializeOwned + 'static> Plain
    for crate::types::register::Merged<T>
{
    fn shape() -> Shape {
        Shape { values: Elements::merged::<T>(), ..Shape::new(Type::Of(Self::KIND)) }
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        match at.op {
            Op::Write(Some(value)) | Op::Insert(value) => {
                _ = edit.merge(crate::types::register::merged::decode(value).ok_or(UNFIT)?)
            }
            Op::Write(None) => _ = edit.clear(),
            _ => return Err(UNFIT),
        }
        Ok(None)
    }
}

impl Plain for RichText {
    #[cfg(not(crdt_small))]
    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        let Op::Blocks([base, next]) = at.op else { return Err(UNFIT) };
        edit.assign_blocks(base, next).map(|()| None)
    }
}

impl<K: Element, T: Element> Plain for LwwMap<K, T> {
    fn shape() -> Shape {
        Shape { key_type: Elements::of::<K>(), values: Elements::of::<T>(), ..Shape::new(Type::Of(Self::KIND)) }
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        match at.op {
            Op::Put(Step::Key(key), value) => edit.insert(at.stamp(), element::<K>(key)?, element::<T>(value)?),
            Op::Remove(Step::Key(key)) => edit.remove(at.stamp(), element::<K>(key)?),
            _ => return Err(UNFIT),
        }
        Ok(None)
    }
}

impl<K: Element, V: DotStore> Plain for GMap<K, V> {
    fn shape() -> Shape {
        Shape { key_type: Elements::of::<K>(), ..Shape::around(Type::Of(Self::KIND), V::plain_shape()) }
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }
        let (key, at) = at.below().ok_or(UNFIT)?;
        V::write_plain(&mut edit.inside(element::<K>(&key)?, |map, key| map.get(key), |key, it| (key.clone(), it)), at)
    }
}

impl<K: Element, V: Removable> Plain for OrMap<K, V> {
    fn shape() -> Shape {
        Shape { is_bare: !Self::HAS_MARKS, ..BareMap::<K, V>::plain_shape() }
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }
        match (at.below(), at.op) {
            (Some((key, at)), _) => return V::write_plain(&mut edit.value(element::<K>(&key)?), at),
            (None, Op::Insert(key)) if Self::HAS_MARKS => edit.create_key(&element::<K>(key)?, V::KIND),
            (None, Op::Remove(Step::Key(key))) => _ = edit.remove(&element::<K>(key)?),
            _ => return Err(UNFIT),
        }
        Ok(None)
    }
}

impl<K: Element, V: Removable> Plain for BareMap<K, V> {
    fn shape() -> Shape {
        Shape { of: Type::Of(Self::KIND), is_bare: true, ..GMap::<K, V>::plain_shape() }
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }
        let (key, at) = at.below().ok_or(UNFIT)?;
        V::write_plain(&mut edit.inside(element::<K>(&key)?, |map, key| map.get(key), |key, it| (key.clone(), it)), at)
    }
}

impl<K: Element, V: Removable> Plain for WholeMap<K, V> {
    fn shape() -> Shape {
        Shape { of: Type::WholeMap, ..GMap::<K, V>::plain_shape() }
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        match (at.path, at.op) {
            ([Step::Key(key), ..], _) => return in_value(&mut edit.list(element(key)?), at),
            ([], Op::Insert(key)) => _ = edit.insert(element::<K>(key)?),
            ([], Op::Rows(.., rows)) => return edit.insert_rows(rows, at.times),
            ([], Op::Remove(Step::Key(key))) => _ = edit.remove(element::<K>(key)?),
            _ => return Err(UNFIT),
        }
        Ok(None)
    }
}

/// Passes an edit on to the value that shows under a key of a whole map. `values` is the list of the concurrent values
/// under that key.
fn in_value<M: Removable>(values: &mut Edit<'_, Items<M>>, at: Writing<'_>) -> Written {
    let name = values.view().and_then(Items::name_of_value).ok_or(UNFIT)?;
    M::write_plain(&mut values.inside(name, |list, name| list.named(name), ItemEntry::inside), at.in_item())
}

/// The shape of a list or tree whose items are kept in such maps.
fn around<M: DotStore>(kind: Kind) -> Shape {
    Shape::around(Type::Of(kind), M::plain_shape().item().clone())
}

impl<M: Removable> Plain for Items<M> {
    fn shape() -> Shape {
        around::<M>(Self::KIND)
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        let index_of = |id: &Dot| edit.view().and_then(|list| list.position(*id)).ok_or(UNFIT);
        match (at.path, at.op) {
            ([Step::Item { id, .. }, ..], _) => {
                let name = edit.view().and_then(|list| list.name_by_id(*id)).ok_or(UNFIT)?;
                let mut item = edit.in_item(name, |list, name| list.named(name), ItemEntry::inside);
                return M::write_plain(&mut item, at.in_item());
            }
            ([], Op::Rows(_, index, rows)) => return edit.insert_rows(edit.len().min(*index), rows, at.times),
            ([], Op::Create(_, index, _)) => return Ok(Some(edit.insert_item(edit.len().min(*index)).id())),
            ([], Op::Move(id, _, to)) => edit.move_to(index_of(id)?, *to),
            ([], Op::Remove(Step::Item { id, .. })) => edit.remove(index_of(id)?..=index_of(id)?),
            _ => return Err(UNFIT),
        }
        Ok(None)
    }
}

impl<M: Removable> Plain for Forest<M> {
    fn shape() -> Shape {
        around::<M>(Self::KIND)
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        let count = |parent| edit.view().map_or(0, |tree| tree.child_count(parent));
        match (at.path, at.op) {
            ([Step::Item { id, .. }, ..], _) => M::write_plain(&mut edit.data(*id).ok_or(UNFIT)?, at.in_item()),
            ([], Op::Rows(parent, index, rows)) => {
                edit.create_rows(*parent, count(*parent).min(*index), rows, at.times)
            }
            ([], Op::Create(crate::data::parent::Parent::Strays, ..)) => edit.create_stray().map(Some),
            ([], &Op::Create(parent, index, _)) => edit.create(parent, index.min(count(parent))).map(Some),
            ([], &Op::Move(id, parent, index)) => {
                let stays = edit.view().and_then(|tree| tree.parent(id)) == Some(parent);
                edit.move_to(id, parent, index.min(count(parent) - usize::from(stays))).map(|()| None)
            }
            ([], Op::Remove(Step::Item { id, .. })) => {
                edit.remove(*id);
                Ok(None)
            }
            _ => Err(UNFIT),
        }
    }
}

/// Types that hold the entries of another one.
macro_rules! wrappers {
    ($([$($generics:tt)*] $store:ty as $inner:ty { $($option:ident: $value:expr)? })+) => { $(
        impl<$($generics)*> Plain for $store {
            fn shape() -> Shape {
                Shape { $($option: $value,)? ..<$inner>::plain_shape() }
            }

            fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
                <$inner>::write_plain(&mut edit.inside::<(), $inner>((), |store, ()| Some(&**store), |(), entry| entry.into()), at)
            }
        }
    )+ };
}

wrappers! {
    [S: DotStore] Red<S> as S { is_red: true }
    [S: DotStore] Box<S> as S {}
    [] DocumentGrowMap as DocumentMap {}
}

impl<K: Name> Plain for Nodes<K> {
    fn shape() -> Shape {
        Shape::new(Type::Any)
    }

    fn write(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
        if let Some(rows) = at.new_keys() {
            return edit.add_keys(rows, at.times);
        }

        // At an item, the shape is already that of its data.
        let marked_kind = if at.is_at_item { None } else { at.shape.marked_kind() };
        let Some((name, at)) = at.below() else {
            if let (Op::Insert(key), Some(kind)) = (at.op, marked_kind) {
                edit.create_key(&element::<K>(key)?, kind);
                return Ok(None);
            }
            let Op::Remove(step) = at.op else { return Err(UNFIT) };
            let kind = at.shape.below(step).and_then(Shape::kind).ok_or(UNFIT)?;
            edit.remove_kind(element::<K>(&step.clone().into_value())?, kind);
            return Ok(None);
        };

        let name = element::<K>(&name)?;
        match marked_kind {
            Some(kind) => write_under(&mut edit.at_key(name.clone(), kind), name, at),
            None => write_under(edit, name, at),
        }
    }
}

/// Applies an edit to the data under a name, which has the type of the edit's shape.
fn write_under<K: Name>(edit: &mut Edit<'_, Nodes<K>>, name: K, at: Writing<'_>) -> Written {
    // The cursors of maps and items lack the kinds that a valid shape rules out there, and would mark any key.
    macro_rules! cursor {
        ($kind:ident: $store:ty) => {
            &mut edit.inside::<K, $store>(
                name,
                |nodes, name| match nodes.get(name.clone(), Kind::$kind) {
                    Some(Node::$kind(store)) => Some(store),
                    _ => None,
                },
                |name, entry| (name.clone(), NodeEntry::$kind(entry.into())),
            )
        };
    }
    macro_rules! write_any {
        ($($kind:ident: $store:ty,)+) => {
            match at.shape.of {
                $(Type::Of(Kind::$kind) => <$store>::write_plain(cursor!($kind: $store), at),)+
                Type::WholeMap => whole_map(cursor!(OrMap: DocumentMap), at),
                Type::Json | Type::WholeJson => at.write_plain_json(cursor!(OrMap: DocumentMap)),
                _ => Err(UNFIT),
            }
        };
    }

    write_any! {
        GCounter: GCounter, PnCounter: PnCounter, Counter: Counter, EwFlag: EwFlag, DwFlag: DwFlag, Text: Text,
        LwwRegister: LwwRegister<Value>, MvRegister: MvRegister<Value>, LwwMap: LwwMap<Value, Value>,
        GSet: GSet<Value>, OrSet: OrSet<Value>, RwSet: RwSet<Value>, List: DocumentList, Tree: DocumentTree,
        RichText: RichText, Record: Document, OrMap: DocumentMap, GMap: DocumentMap,
    }
}

/// Applies an edit to a whole map whose types are known only at run time: passes it on to a value, or inserts or
/// removes keys.
fn whole_map(map: &mut Edit<'_, DocumentMap>, at: Writing<'_>) -> Written {
    match (at.path, at.op) {
        ([Step::Key(key), ..], _) => return in_value(&mut map.values(key.clone()), at),
        ([], Op::Insert(key)) => _ = map.insert_whole(key.clone()),
        ([], Op::Rows(.., rows)) => return map.insert_whole_rows(rows, at.times),
        ([], Op::Remove(Step::Key(key))) => _ = map.remove_whole(key.clone()),
        _ => return Err(UNFIT),
    }
    Ok(None)
}
