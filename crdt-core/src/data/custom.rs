//! User types as elements.

use core::any::type_name;
use core::fmt::Debug;
use core::hash::Hash;

use alloc::format;
use alloc::string::ToString as _;
use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Value;
use crate::codec::{ColumnTag, DecodeError, Decoder, Encoder};
use crate::value::column::{self, Nesting};
use crate::value::{Element, Unreadable};

mod direct;
pub(crate) mod read;
mod recover;
pub(crate) mod spell;
pub(crate) mod wrapper;

/// Lets sets, registers and map keys hold a type of your own. After deriving serde's traits, this takes one line.
///
/// A type that cannot derive `Ord` and `Hash`, as it holds a float or a `HashMap`, goes into a [`Serde`](crate::values::Serde).
///
/// ```
/// use crdt_core::{Causal, Custom, Merge, MvRegister, OrSet, ReplicaId, Writer};
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Serialize, Deserialize, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
/// enum Shape {
///     Dot,
///     Circle { radius: u32 },
/// }
///
/// impl Custom for Shape {}
///
/// let mut me = Writer::new(ReplicaId::from_u128(1));
/// let mut drawing = Causal::<OrSet<Shape>>::new();
/// let (delta, _) = drawing.edit(&mut me, |shapes| shapes.insert(Shape::Circle { radius: 5 }));
///
/// let mut copy = Causal::<OrSet<Shape>>::decode(&drawing.encode()).unwrap();
/// assert!(copy.contains(&Shape::Circle { radius: 5 }));
/// assert!(!copy.merge(delta));
/// ```
///
/// # How it is encoded
///
/// As the [`Value`] that a reader without the Rust type would expect:
///
/// | in Rust | as a value |
/// |---|---|
/// | integers | `Int`; a `u128` above `i128::MAX` as 16 bytes, the highest first |
/// | floats | `Float`; what is not finite as the text `NaN`, `inf` or `-inf` |
/// | `bool`, `char`, texts, bytes | `Bool`, `Text`, `Text`, `Bytes` |
/// | `()`, unit structs, `None` | `Null`; `Some(x)` as x, inside a list where x could be mistaken for `None` |
/// | sequences and tuples | `List` |
/// | structs, maps with texts for keys | `Record`, ascending by name |
/// | other maps | `List` of pairs, ascending by key |
/// | newtype structs | what they hold |
/// | variants of enums | `Text` with the name; with content, `Record` of one field: the name and the content |
///
/// Some types tell serde to write them differently for humans and for machines. Here they are written as for humans:
/// only that form can be read back from flattened structs and untagged enums.
///
/// # What the type must guarantee
///
/// `Eq`, `Ord` and `Hash` agree, and equal values are encoded alike. Derived traits guarantee that.
///
/// # What an edit refuses
///
/// An edit reads each new value back, and fails with [`EditError::Unreadable`](crate::EditError::Unreadable) unless that
/// gives an equal one. These are the usual causes:
///
/// - A field has `skip_serializing_if` without `default`, or `skip`, or is renamed in only one direction.
/// - An earlier variant of an untagged enum takes the value, too.
/// - A float type distinguishes 0 from −0, or one NaN from another. Store its bits instead.
/// - An `Option<Option<T>>`, a `u128` or a map whose keys are not texts lies *inside* a flattened field, or an untagged
///   or internally tagged enum. JSON cannot read these back either.
///
/// It also refuses a value that is nested deeper than 64 levels or longer than 512 KiB.
///
/// # Changing the type
///
/// In a field of a [struct](crate::fields), the type can change: stored values stay as they are, and are read as serde reads them.
/// Elsewhere, mark a new field `#[serde(default, skip_serializing_if = "…")]`, or old values are refused.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a type that sets, registers and keys may hold",
    label = "not an `Element`",
    note = "for a type of your own, derive serde's `Serialize` and `Deserialize`, and write `impl crdt_core::Custom for {Self} {{}}`",
    note = "for any serde type with `PartialEq`, also with a float or a `HashMap`, write `crdt_core::values::Serde<{Self}>` in its place",
    note = "for a type of another crate, wrap it in a struct of your own, and implement `Custom` for that",
    note = "for a float, use `crdt_core::values::Float`, which has an order",
    note = "for a type with its own `Merge`, use `crdt_core::types::register::Merged<{Self}>` instead of a register"
)]
pub trait Custom: Serialize + DeserializeOwned + Clone + Ord + Hash + Debug + 'static {}

impl<T: Custom> Element for T {
    /// # Panics
    /// If the type's own `Serialize` returns an error for this value. Derived implementations never do.
    fn to_value(&self) -> Value {
        self.serialize(spell::Spell::default()).expect("the `Serialize` of a `Custom` type must not fail")
    }

    fn to_value_with_floats_as_text(&self) -> Value {
        self.serialize(spell::Spell { floats_as_text: true, ..spell::Spell::default() })
            .expect("the `Serialize` of a `Custom` type must not fail")
    }

    fn from_value(value: Value) -> Option<Self> {
        Self::deserialize(read::Read(value)).ok()
    }

    fn weigh(&self, levels: usize) -> Option<usize> {
        direct::weigh(self, levels).or_else(|| self.to_value().weigh(levels))
    }

    fn check_readable(&self, is_in_struct: bool) -> Result<(), Unreadable> {
        if direct::check_readable(self, Nesting::new(is_in_struct)).is_some() {
            return Ok(());
        }

        let encode = if is_in_struct { Self::to_value } else { Self::to_value_with_floats_as_text };
        let value = encode(self);
        let fault = match Self::deserialize(read::Read(value.clone())) {
            Err(error) => error.to_string(),
            Ok(read) if read != *self => READS_AS_ANOTHER.into(),
            Ok(read) if encode(&read) != value => "equal values are encoded differently, as with a `HashSet`".into(),
            Ok(_) => return Ok(()),
        };
        Err(Unreadable { value, reason: format!("{}: {fault}", type_name::<T>()) })
    }

    fn recover(value: &Value) -> Option<Self> {
        recover::element_encoded_as(value)
    }

    fn write_column(items: &[&Self], to: &mut Encoder<'_>) {
        if direct::write_column(items, to).is_none() {
            column::write(items, to);
        }
    }

    fn read_column(count: usize, tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Vec<Self>, DecodeError> {
        direct::read_column(count, tag, from).map_or_else(|| column::read(count, tag, from), Ok)
    }

    fn read_one(tag: ColumnTag, from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        let item = if tag == ColumnTag::Mixed { direct::read_one(from) } else { None };
        item.map_or_else(|| column::read_one(tag, from), Ok)
    }
}

#[diagnostic::do_not_recommend]
impl<'a, T: Custom + From<&'a str>> crate::value::IntoElement<T> for &'a str {
    fn into_element(self) -> T {
        self.into()
    }
}

const READS_AS_ANOTHER: &str = "it reads as another value, as after `skip` or in an untagged enum";

/// The name of the field in which a row has the id of its item.
pub(crate) const ITEM_ID: &str = "$itemId";

/// Its name while an item is read. Only a struct that has [`ITEM_ID`] sees it.
pub(crate) const OFFERED_ID: &str = "\0itemId";
