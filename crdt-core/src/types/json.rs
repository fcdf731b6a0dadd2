//! JSON of any shape, in the bytes of `t.json()` and `t.wholeJson()` of the npm package.
//!
//! ```text
//! shown.rs       the stored layout, and what a reader sees of it
//! array.rs       the order of an array
//! tuple.rs       short arrays of numbers, which are written as one value
//! write.rs       makes one edit
//! rows.rs        writes a new value as rows
//! overwrite.rs   finds the edits that only overwrite a register
//! visibility.rs  decides which entries no reader sees
//! sweep.rs       finds what is left of removed containers
//! undo.rs        copies the packed numbers that an undo brings back
//! ```

pub(crate) mod array;
pub(crate) mod overwrite;
pub(crate) mod rows;
pub(crate) mod shown;
mod sweep;
pub(crate) mod tuple;
mod undo;
pub(crate) mod visibility;
mod write;

use core::fmt;

use alloc::string::String;
use alloc::vec::Vec;

use crate::codec::{DecodeError, Decoder, Kind};
use crate::data::change::{Path, Step};
use crate::data::error::PlainErrorKind;
use crate::data::parent::Parent;
use crate::data::shape::{Shape, Type};
use crate::data::snapshot::Snapshot;
use crate::plain::Planner;
use crate::state::patch::{Op, Patch, Sweep, Writing, Written};
use crate::state::store::{DotStore, Removable, store_around};
use crate::types::record::DocumentMap;
use crate::types::view::{Stored, View};
use crate::{Edit, EditError, ReplicaId, Timestamp, Value};

/// Like [`Json`], but of two objects or arrays that are created concurrently at one place, one wins whole. Neither type
/// reads the data of the other.
///
/// | concurrent | result |
/// |---|---|
/// | edit different keys or items | both |
/// | put two new values at one place, objects and arrays too | that of the later timestamp, whole |
/// | remove or replace a value ∥ edit inside it | the edit is hidden |
///
/// ```
/// use crdt_core::{Causal, EditError, Merge, ReplicaId, Timestamp, Value, WholeJson, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let (mut a, mut b, now) = (Causal::<WholeJson>::new(), Causal::<WholeJson>::new(), Timestamp::new(1, 0));
/// let size = Value::List(vec![800.into(), 600.into()]);
///
/// let _ = a.try_edit(&mut alice, |json| json.set(now, "/size", size.clone()))?;
/// a.merge(b.try_edit(&mut bob, |json| json.set(now, "/size", size.clone()))?.0);
/// assert_eq!(a.get("/size"), Some(size));
/// # Ok::<(), EditError>(())
/// ```
///
/// **Changes.** The path of a [`Change`](crate::changes::Change) follows the stored layout. [`place_of`](Self::place_of)
/// converts it to the path that you should read again.
///
/// **Cost.** Each value is an [`LwwRegister`](crate::LwwRegister). A new array of up to 1,000 numbers, even a nested
/// one, shares a single register. A call takes time in the size of the value that it names.
///
/// **Source** and **limit.** They are the same as for [`WholeMap`](crate::WholeMap).
///
/// **Choose** [`Json`] for new fields, unless they hold large arrays of numbers.
#[derive(Clone, Default)]
pub struct WholeJson {
    keys: DocumentMap,
}

impl WholeJson {
    /// Turns the path of a [`Change`](crate::changes::Change) into the keys and items that a reader sees. Paths outside this type stay.
    #[must_use]
    pub fn place_of(path: &[Step]) -> Path {
        let marker = Step::Key(shown::marker());
        shown_path(path, path.iter().position(|step| *step == marker).unwrap_or(path.len()))
    }
}

/// Turns a stored path into the keys and items that a reader sees, for JSON that begins after `start` steps.
///
/// Keys of bytes are the marker of [`WholeJson`] and the ids of containers, and are left out. A number is the index of
/// an item in a packed array, and becomes that item.
pub(crate) fn shown_path(path: &[Step], start: usize) -> Path {
    let shown = |(nth, step): (usize, &Step)| match step {
        Step::Key(Value::Bytes(_)) if nth >= start => None,
        Step::Key(Value::Int(index)) if nth >= start => {
            Some(Step::Item { id: array::packed_id(usize::from(*index as u16)), index: None })
        }
        step => Some(step.clone()),
    };
    path.iter().enumerate().filter_map(shown).collect()
}

/// A JSON object of any shape, for data without a fixed schema. Objects merge by key, and arrays by item. Places are named by
/// JSON Pointers (RFC 6901).
///
/// An array of 1 to 16 numbers is a *tuple*, such as a point. To set it to another one of its length writes all its numbers.
///
/// | concurrent | result |
/// |---|---|
/// | set two scalars at one place | that of the later timestamp |
/// | create the same object, with different keys | one object with all keys |
/// | set two tuples at one place | that of the later timestamp; of two new ones with different lengths, the longer |
/// | set, insert or remove different items of a tuple | both |
/// | remove a key or item ∥ edit inside it | it is gone. If the key is created again, the edit may show in the new value |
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
/// **Changes.** A [`Change`](crate::changes::Change) names a place by keys and items, and has its scalar, or `{}` or `[]`. An edit under a key
/// that was removed at the same time is reported too, though [`get`](Self::get) does not show it.
///
/// **Cost.** Each value is an [`LwwRegister`](crate::LwwRegister). A call takes time in the size of the value that it names.
///
/// **Source.** Those of [`OrMap`](crate::OrMap) and [`List`](crate::List).
///
/// **Choose** [`fields!`](crate::fields) if you know the shape: it is smaller, and has texts and counters.
#[derive(Clone, Default)]
pub struct Json {
    keys: DocumentMap,
}

macro_rules! json_types {
    ($($json:ident)+) => { $(
        impl $json {
            /// Returns a copy of the value at a pointer. The pointer `""` names the whole object.
            #[must_use]
            pub fn get(&self, pointer: &str) -> Option<Value> {
                self.snapshot(pointer).map(|data| data.to_value())
            }

            pub(crate) fn snapshot(&self, pointer: &str) -> Option<Snapshot> {
                let shape = Self::plain_shape();
                find(View::new(&shape, Stored::Map(&self.keys)), &names_of(pointer)?, &mut Path::new()).map(View::read)
            }
        }

        /// If these return an error, they have written nothing.
        impl Edit<'_, $json> {
            /// Sets the value at a pointer, and writes only what differs, as [`assign`](crate::plain::assign) does. The index
            /// after the last one, or `-`, appends.
            ///
            /// # Errors
            /// [`EditError::NoSuchNode`] if the enclosing object or array does not exist, [`EditError::NotJson`] if the
            /// value is not JSON, and [`EditError::TooLarge`] if it exceeds a limit.
            pub fn set(&mut self, stamp: Timestamp, pointer: &str, value: impl Into<Value>) -> Result<(), EditError> {
                self.apply(stamp, pointer, Act::Set(value.into()), Sweep::Witnessed)
            }

            /// Like [`set`](Self::set), but in an array it inserts the value before the one at the index.
            ///
            /// # Errors
            /// As [`set`](Self::set).
            pub fn insert(&mut self, stamp: Timestamp, pointer: &str, value: impl Into<Value>) -> Result<(), EditError> {
                self.apply(stamp, pointer, Act::Insert(value.into()), Sweep::Witnessed)
            }

            /// Removes a key of an object or an item of an array. Returns whether it was there.
            pub fn remove(&mut self, pointer: &str) -> bool {
                self.apply(Timestamp::default(), pointer, Act::Remove, Sweep::Witnessed).is_ok()
            }

            pub(crate) fn apply(&mut self, stamp: Timestamp, pointer: &str, act: Act, sweep: Sweep) -> Result<(), EditError> {
                let shape = $json::plain_shape();
                let root = View::new(&shape, self.view().map_or(Stored::Empty, |json| Stored::Map(&json.keys)));
                plan(root, self.replica(), pointer, act).ok_or(EditError::NoSuchNode)??.apply(self, &shape, stamp, sweep)
            }
        }

        impl DotStore for $json {
            type Cursor<'a> = Edit<'a, Self>;

            const KIND: Kind = Kind::OrMap;

            store_around!(keys: DocumentMap);

            fn plain_shape() -> Shape {
                Shape::new(Type::$json)
            }

            fn write_plain(edit: &mut Edit<'_, Self>, at: Writing<'_>) -> Written {
                at.write_plain_json(&mut edit.inside((), |json, ()| Some(&json.keys), |(), entry| entry))
            }

            fn decode_many(count: usize, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
                Ok(DocumentMap::decode_many(count, from)?.into_iter().map(|keys| Self { keys }).collect())
            }
        }

        impl Removable for $json {}

        impl PartialEq for $json {
            fn eq(&self, other: &Self) -> bool {
                self.get("") == other.get("")
            }
        }

        impl Eq for $json {}

        impl fmt::Debug for $json {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.get("").unwrap_or(Value::Null).fmt(f)
            }
        }
    )+ };
}

json_types!(Json WholeJson);

/// An edit at a pointer.
pub(crate) enum Act {
    Set(Value),
    Insert(Value),
    Remove,
}

/// Splits a JSON Pointer into its unescaped keys and indexes. Returns `None` unless it is empty or begins with `/`.
fn names_of(pointer: &str) -> Option<Vec<String>> {
    let mut names = pointer.split('/');
    names.next()?.is_empty().then(|| names.map(|name| name.replace("~1", "/").replace("~0", "~")).collect())
}

/// Parses one name of a pointer as an index into the array `around`, up to its length, which `-` stands for. Returns
/// `None` in an object, and for a name that is no such index.
fn index_of(around: View<'_>, name: &str) -> Option<usize> {
    match name.as_bytes() {
        _ if around.kind() != Some(Kind::List) => None,
        b"-" => Some(around.count()),
        b"0" | [b'1'..=b'9', ..] => name.parse().ok().filter(|index| *index <= around.count()),
        _ => None,
    }
}

/// Returns the step that one name of a pointer takes in a container: a key, or the item at an index if there is one.
fn step_of(around: View<'_>, name: &str) -> Option<Step> {
    around.step(&index_of(around, name).map_or_else(|| name.into(), Value::from))
}

/// Follows the names of a pointer from the root, and adds its steps to `path`. Returns `None` if there is no such
/// value.
fn find<'j>(root: View<'j>, names: &[String], path: &mut Path) -> Option<View<'j>> {
    names.iter().try_fold(root, |around, name| {
        path.push(step_of(around, name)?);
        around.below(path.last()?)
    })
}

/// Plans an edit at a pointer as a patch, without writing anything. Returns `None` if the place is not there, and an
/// error if the value is too large or is not JSON. The root can only be set.
fn plan(root: View<'_>, writer: ReplicaId, pointer: &str, act: Act) -> Option<Result<Patch, EditError>> {
    // `true` turns off the refusal of `Red` data while planning. The edit itself still checks for that.
    let mut planner = Planner::new(true);
    planner.writer = Some(writer);
    let mut names = names_of(pointer)?;
    let last = names.pop();

    // Walk to the object or array that holds the place. That also gives the planner the path to it.
    let around = find(root, &names, &mut planner.path)?;

    // The last name is read both as an index and as a step. The empty pointer has none, and names the root.
    let planned = match (last.map(|last| (index_of(around, &last), step_of(around, &last))), act) {
        (None, Act::Set(value)) => planner.assign(root, None, &value.into()),
        (None, _) => return Some(Err(EditError::NotJson)),
        // Only a key or an item that is there can be removed.
        (Some((_, step)), Act::Remove) => {
            planner.push(around, Op::Remove(step.filter(|it| around.below(it).is_some())?))
        }
        // Setting the index after the last item, which has no step, appends.
        (Some((Some(index), _)), Act::Insert(value)) | (Some((Some(index), None)), Act::Set(value)) => {
            planner.insert(around, Parent::Root, index, &value.into()).map(drop)
        }
        // Set an existing item, or a key of an object. In an object, an insert does the same.
        (Some((_, step)), Act::Set(value) | Act::Insert(value)) => planner.set(around, step?, &value.into()),
    };

    Some(planned.map(|()| planner.finish()).map_err(|error| match error.kind {
        PlainErrorKind::TooLarge | PlainErrorKind::TooDeep => EditError::TooLarge,
        _ => EditError::NotJson,
    }))
}
