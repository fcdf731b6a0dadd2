//! JSON of any shape, in the bytes of `t.json()` of the npm package.
//!
//! Under each key and in each item, a register holds the scalar, or the tag `{}` or `[]`. The map or whole list lies beside the
//! register, under the same name, and shows only while the register has its tag.

use core::fmt;

use alloc::string::String;
use alloc::vec::Vec;

use super::record::{Name, Nodes};
use crate::codec::{DecodeError, Decoder, Kind};
use crate::nested::Nested as _;
use crate::store::store_around;
use crate::{DocumentList, DocumentMap, DotStore, Edit, EditError, Fields, Removable, Timestamp, Value};

/// A JSON object of any shape. Objects merge by key, and arrays by item. Places are named by JSON Pointers (RFC 6901).
///
/// | concurrent | result |
/// |---|---|
/// | set two scalars at one place | that of the later timestamp |
/// | create the same object, with different keys | one object with all keys |
/// | remove a key or item ∥ edit inside it | it is gone |
///
/// ```
/// use crdt_core::{Causal, EditError, Json, Merge, ReplicaId, Timestamp, Value, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, now) = (Causal::<Json>::new(), Timestamp::new(1, 0));
/// let _ = a.try_edit(&mut alice, |json| json.set(now, "/tags", Value::List(vec!["red".into()])))?;
/// let mut b = a.clone();
///
/// let _ = a.try_edit(&mut alice, |json| json.insert(now, "/tags/0", "new"))?;
/// a.merge(b.try_edit(&mut bob, |json| json.set(now, "/tags/0", "blue"))?.0);
/// assert_eq!(a.get("/tags"), Some(Value::List(vec!["new".into(), "blue".into()])));
/// # Ok::<(), EditError>(())
/// ```
///
/// **Changes.** A [`Change`](crate::Change) names a place by keys and items, and has its scalar, or `{}` or `[]`. An edit under a key
/// that was removed at the same time is reported too, though [`get`](Self::get) does not show it.
///
/// **Cost.** Each value is an [`LwwRegister`](crate::LwwRegister). A call takes time in the size of the value that it names.
///
/// **Source.** Those of [`OrMap`](crate::OrMap) and [`WholeList`](crate::WholeList).
///
/// **Choose** [`fields!`](crate::fields) if you know the shape: it is smaller, and has texts and counters.
#[derive(Clone, Default)]
pub struct Json {
    keys: DocumentMap,
}

impl Json {
    /// Returns a copy of the value at a pointer. The pointer `""` names the whole object.
    #[must_use]
    pub fn get(&self, pointer: &str) -> Option<Value> {
        self.shown(pointer).map(Shown::value)
    }

    fn shown(&self, pointer: &str) -> Option<Shown<'_>> {
        steps_of(pointer)?.iter().try_fold(Shown::Object(Some(&self.keys)), |at, step| at.below(step))
    }

    /// The items of the array at a pointer.
    #[cfg(feature = "laws")]
    pub(crate) fn items(&self, pointer: &str) -> Option<&DocumentList> {
        if let Shown::Array(items) = self.shown(pointer)? { items } else { None }
    }
}

/// If these return an error, they have written nothing.
impl Edit<'_, Json> {
    /// Sets the value at a pointer, and writes only what differs. The index after the last one, or `-`, appends. Of an array,
    /// equal ends are kept. The items between them are edited if their number stays, and replaced if not.
    ///
    /// # Errors
    /// [`EditError::NoSuchNode`] if its object or array is not there, and [`EditError::NotJson`].
    pub fn set(&mut self, stamp: Timestamp, pointer: &str, value: impl Into<Value>) -> Result<(), EditError> {
        self.apply(pointer, &Op::Set(stamp, checked(value.into())?))
    }

    /// Like [`set`](Self::set), but in an array it inserts the value before the one at the index.
    ///
    /// # Errors
    /// As [`set`](Self::set).
    pub fn insert(&mut self, stamp: Timestamp, pointer: &str, value: impl Into<Value>) -> Result<(), EditError> {
        self.apply(pointer, &Op::Insert(stamp, checked(value.into())?))
    }

    /// Removes a key of an object or an item of an array. Returns whether it was there.
    pub fn remove(&mut self, pointer: &str) -> bool {
        self.apply(pointer, &Op::Remove).is_ok()
    }

    fn apply(&mut self, pointer: &str, op: &Op) -> Result<(), EditError> {
        let mut object = self.inside((), |json, ()| Some(&json.keys), |(), entry| entry);
        match (&steps_of(pointer).ok_or(EditError::NoSuchNode)?[..], op) {
            ([], Op::Set(stamp, Value::Record(fields))) => assign_object(&mut object, *stamp, fields),
            ([], _) => return Err(EditError::NotJson),
            (steps, _) => in_object(&mut object, steps, op).ok_or(EditError::NoSuchNode)?,
        }
        Ok(())
    }
}

/// What a reader sees at one place.
#[derive(Clone, Copy)]
enum Shown<'j> {
    Scalar(&'j Value),
    Object(Option<&'j DocumentMap>),
    Array(Option<&'j DocumentList>),
}

impl<'j> Shown<'j> {
    fn under<K: Name>(nodes: Option<&'j Nodes<K>>, name: &K) -> Option<Self> {
        Some(match nodes?.lww(name.clone())?.get()? {
            Value::Record(_) => Self::Object(nodes?.map(name.clone())),
            Value::List(_) => Self::Array(nodes?.list(name.clone())),
            scalar => Self::Scalar(scalar),
        })
    }

    /// An item has no value if somebody removed that before the item itself had reached them.
    fn item<K: Name + From<()>>(nodes: &'j Nodes<K>) -> Self {
        Self::under(Some(nodes), &().into()).unwrap_or(Self::Scalar(&Value::Null))
    }

    fn below(self, step: &str) -> Option<Self> {
        match self {
            Self::Scalar(_) => None,
            Self::Object(map) => Self::under(map, &step.into()),
            Self::Array(list) => list?.data_at(index_of(step, list?.len())?).map(Self::item),
        }
    }

    fn value(self) -> Value {
        match self {
            Self::Scalar(scalar) => scalar.clone(),
            Self::Array(list) => Value::List(items_of(list)),
            Self::Object(map) => {
                let fields = keys_of(map).into_iter().filter_map(|key| self.below(&key).map(|it| (key, it.value())));
                Value::Record(Fields::new(fields.into_vec()).expect("each key is listed once"))
            }
        }
    }
}

fn items_of(list: Option<&DocumentList>) -> Vec<Value> {
    list.into_iter().through(DocumentList::data).map(|item| Shown::item(item).value()).into_vec()
}

/// Also those that were removed, and hold late edits.
fn keys_of(map: Option<&DocumentMap>) -> Vec<String> {
    let all = map.into_iter().through(DocumentMap::iter);
    let mut keys =
        all.filter_map(|(key, _)| if let Value::Text(key) = key { Some(key.clone()) } else { None }).into_vec();
    keys.dedup();
    keys
}

fn steps_of(pointer: &str) -> Option<Vec<String>> {
    let mut steps = pointer.split('/');
    steps.next()?.is_empty().then(|| steps.map(|step| step.replace("~1", "/").replace("~0", "~")).into_vec())
}

fn index_of(step: &str, len: usize) -> Option<usize> {
    match step.as_bytes() {
        b"-" => Some(len),
        b"0" | [b'1'..=b'9', ..] => step.parse().ok().filter(|index| *index <= len),
        _ => None,
    }
}

fn checked(value: Value) -> Result<Value, EditError> {
    fn is_json(value: &Value) -> bool {
        match value {
            Value::List(items) => items.iter().all(is_json),
            Value::Record(fields) => fields.iter().all(|(_, value)| is_json(value)),
            scalar => !matches!(scalar, Value::Bytes(_)),
        }
    }
    if is_json(&value) { Ok(value) } else { Err(EditError::NotJson) }
}

enum Op {
    Set(Timestamp, Value),
    Insert(Timestamp, Value),
    Remove,
}

fn in_object(object: &mut Edit<'_, DocumentMap>, steps: &[String], op: &Op) -> Option<()> {
    let key = Value::from(steps[0].as_str());
    match (&steps[1..], op) {
        ([], Op::Set(stamp, value) | Op::Insert(stamp, value)) => assign(object, key, *stamp, value),
        ([], Op::Remove) => {
            Shown::under(object.view(), &key)?;
            object.remove(key);
        }
        (rest, _) => descend(object, key, rest, op)?,
    }
    Some(())
}

fn in_array(array: &mut Edit<'_, DocumentList>, steps: &[String], op: &Op) -> Option<()> {
    let index = index_of(&steps[0], array.len())?;
    match (&steps[1..], op, index < array.len()) {
        ([], Op::Set(stamp, value), true) => assign(&mut array.at(index), ().into(), *stamp, value),
        ([], Op::Set(stamp, value) | Op::Insert(stamp, value), _) => {
            assign(&mut array.insert_whole(index), ().into(), *stamp, value);
        }
        (.., false) => return None,
        ([], Op::Remove, true) => array.remove(index..=index),
        (rest, ..) => descend(&mut array.at(index), ().into(), rest, op)?,
    }
    Some(())
}

fn descend<K: Name>(around: &mut Edit<'_, Nodes<K>>, name: K, steps: &[String], op: &Op) -> Option<()> {
    match Shown::under(around.view(), &name)? {
        Shown::Scalar(_) => None,
        Shown::Object(_) => in_object(&mut around.map(name), steps, op),
        Shown::Array(_) => in_array(&mut around.list(name), steps, op),
    }
}

fn assign<K: Name>(around: &mut Edit<'_, Nodes<K>>, name: K, stamp: Timestamp, value: &Value) {
    let tag = match value {
        Value::Record(_) => Shown::Object(None).value(),
        Value::List(_) => Shown::Array(None).value(),
        scalar => scalar.clone(),
    };
    if around.view().and_then(|nodes| nodes.lww(name.clone())?.get()) != Some(&tag) {
        // The containers hold the old value, or edits that came after that was removed.
        around.map(name.clone()).retire_all();
        around.list(name.clone()).clear();
        around.lww(name.clone()).write(stamp, tag);
    }
    match value {
        Value::Record(fields) => assign_object(&mut around.map(name), stamp, fields),
        Value::List(items) => assign_array(&mut around.list(name), stamp, items),
        _ => {}
    }
}

fn assign_object(object: &mut Edit<'_, DocumentMap>, stamp: Timestamp, fields: &Fields) {
    keys_of(object.view()).into_iter().filter(|key| fields.get(key).is_none()).for_each(|key| _ = object.remove(key));
    fields.iter().for_each(|(key, value)| assign(object, key.as_str().into(), stamp, value));
}

fn assign_array(array: &mut Edit<'_, DocumentList>, stamp: Timestamp, new: &[Value]) {
    let old = items_of(array.view());
    let head = old.iter().zip(new).take_while(|(old, new)| old == new).count();
    let tail = old[head..].iter().rev().zip(new[head..].iter().rev()).take_while(|(old, new)| old == new).count();
    if old.len() != new.len() {
        array.remove(head..old.len() - tail);
    }
    for (index, value) in new[..new.len() - tail].iter().enumerate().skip(head) {
        let mut item = if old.len() == new.len() { array.at(index) } else { array.insert_whole(index) };
        assign(&mut item, ().into(), stamp, value);
    }
}

impl DotStore for Json {
    type Cursor<'a> = Edit<'a, Self>;

    const KIND: Kind = Kind::OrMap;

    store_around!(keys: DocumentMap);

    fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        Ok(DocumentMap::decode_many(count, from)?.into_iter().map(|keys| Self { keys }).into_vec())
    }
}

impl Removable for Json {}

impl PartialEq for Json {
    fn eq(&self, other: &Self) -> bool {
        self.get("") == other.get("")
    }
}

impl Eq for Json {}

impl fmt::Debug for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Shown::Object(Some(&self.keys)).value().fmt(f)
    }
}
