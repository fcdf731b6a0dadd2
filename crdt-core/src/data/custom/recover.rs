//! Reads stored values of a `Custom` type that its own `Deserialize` refuses, as a field was left out, or a field or a
//! variant was written under another name. Releases up to `90405b14` have accepted such writes.
//!
//! A search corrects the value by what each of serde's errors names. It cannot ask for the type of a missing field, as
//! serde hides that within a flattened field or a tagged enum. Guessing is safe, as a result counts only if it is encoded
//! as exactly the stored value.

use core::ops::ControlFlow;

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use super::Custom;
use super::read::Read;
use super::spell::Spell;
use crate::Value;
use crate::codec::DEPTH_MAX;
use crate::data::convert_error::{ConvertError, Expected};
use crate::value::{Element as _, Fields};

/// A search reads at most so many bytes in all, as the value may come from anyone.
const SEARCH_BYTES_MAX: usize = 16 << 20;

/// Each reading counts as at least so many bytes, so that a search makes about a thousand at most.
const READING_BYTES_MIN: usize = 16 << 10;

/// Each correction takes room on the stack.
const CORRECTIONS_MAX: usize = 64;

/// Returns the element that is encoded as this value outside of structs, if it finds one.
pub(super) fn element_encoded_as<T: Custom>(stored: &Value) -> Option<T> {
    match T::deserialize(Read(stored.clone())) {
        Ok(read) => Some(read),
        Err(error) => {
            let mut search = Search { stored, bytes_left: SEARCH_BYTES_MAX, corrections: 0 };
            search.correct(stored, &error).break_value()?
        }
    }
}

/// A step ends the search with the element, or with `None` if it may read no more.
type Step<T, C = ()> = ControlFlow<Option<T>, C>;

struct Search<'a> {
    stored: &'a Value,
    bytes_left: usize,
    /// How many corrections the value at hand has had.
    corrections: usize,
}

impl Search<'_> {
    /// Tries each correction that may remove this error from a value.
    fn correct<T: Custom>(&mut self, value: &Value, error: &ConvertError) -> Step<T> {
        if self.corrections == CORRECTIONS_MAX {
            return ControlFlow::Continue(());
        }

        self.corrections += 1;
        match error.expected.as_deref() {
            Some(Expected::Field(name)) => {
                let mut shapes = BTreeSet::new();
                collect_shapes(value, name, &mut shapes);
                for shape in shapes {
                    self.supply_field::<T>(value, error, &shape, name)?;
                }
            }
            Some(Expected::Variant { found, known }) => {
                let mut known = known.to_vec();
                known.sort_by_key(|name| !is_similar(name, found));
                for name in known {
                    self.attempt::<T>(with_variant_renamed(value, found, name))?;
                }
            }
            None => {}
        }
        self.corrections -= 1;
        ControlFlow::Continue(())
    }

    /// Tries to give the missing field `name` to the records that have the fields `shape`. It takes the value of a field
    /// that the type ignores, or else one that is commonly left out.
    fn supply_field<T: Custom>(&mut self, value: &Value, error: &ConvertError, shape: &[&str], name: &str) -> Step<T> {
        if self.ignores::<T>(value, error, shape, name)? {
            return ControlFlow::Continue(());
        }

        let mut others = shape.to_vec();
        others.sort_by_key(|other| !is_similar(other, name));
        for other in others {
            if self.ignores::<T>(value, error, shape, other)? {
                self.attempt::<T>(with_shape_changed(value, shape, &|fields| rename(fields, other, name)))?;
            }
        }

        for omitted in commonly_omitted() {
            self.attempt::<T>(with_field(value, shape, name, &omitted))?;
        }
        ControlFlow::Continue(())
    }

    /// Returns whether the error stays the same if this field holds what fits no type, so that it has not been read.
    fn ignores<T: Custom>(&mut self, value: &Value, error: &ConvertError, shape: &[&str], name: &str) -> Step<T, bool> {
        let unfit = Value::List(Vec::from([Value::Bytes(Vec::from([0xff]))]));
        let read = self.read::<T>(with_field(value, shape, name, &unfit))?;
        ControlFlow::Continue(read.is_err_and(|other| other == *error))
    }

    /// Reads a corrected value, and corrects it further if that fails.
    fn attempt<T: Custom>(&mut self, value: Value) -> Step<T> {
        let spell = Spell { floats_as_text: true, ..Spell::default() };
        match self.read::<T>(value.clone())? {
            Ok(read) if read.serialize(spell).is_ok_and(|written| written == *self.stored) => {
                ControlFlow::Break(Some(read))
            }
            Ok(_) => ControlFlow::Continue(()),
            Err(error) => self.correct(&value, &error),
        }
    }

    fn read<T: Custom>(&mut self, value: Value) -> Step<T, Result<T, ConvertError>> {
        let left = value.weigh(DEPTH_MAX).and_then(|bytes| self.bytes_left.checked_sub(bytes.max(READING_BYTES_MIN)));
        let Some(left) = left else { return ControlFlow::Break(None) };
        self.bytes_left = left;
        ControlFlow::Continue(T::deserialize(Read(value)))
    }
}

/// The values that `skip_serializing_if` commonly leaves out. The last one is no enum's variant, so its error names them.
fn commonly_omitted() -> [Value; 9] {
    [
        Value::List(Vec::new()),
        Value::Text(String::new()),
        Value::Int(0),
        Value::Bool(false),
        Value::Record(Fields::default()),
        Value::Null,
        Value::Int(1),
        Value::Bool(true),
        Value::Text("\0".into()),
    ]
}

/// Returns whether two names differ only as `snake_case` and `camelCase` do.
fn is_similar(one: &str, other: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = char> {
        name.chars().filter(|char| char.is_alphanumeric()).map(|char| char.to_ascii_lowercase())
    }
    letters(one).eq(letters(other))
}

/// Collects the *shape* of each record that lacks a field: the names of those that it has.
fn collect_shapes<'v>(value: &'v Value, lacking: &str, shapes: &mut BTreeSet<Vec<&'v str>>) {
    match value {
        Value::List(items) => {
            for item in items {
                collect_shapes(item, lacking, shapes);
            }
        }
        Value::Record(fields) => {
            if fields.get(lacking).is_none() {
                shapes.insert(fields.iter().map(|(name, _)| name.as_str()).collect());
            }
            for (_, field) in fields.iter() {
                collect_shapes(field, lacking, shapes);
            }
        }
        _ => {}
    }
}

type Pairs = Vec<(String, Value)>;

/// Sets a field in all records of a shape.
fn with_field(value: &Value, shape: &[&str], name: &str, field: &Value) -> Value {
    with_shape_changed(value, shape, &|fields| {
        fields.retain(|(other, _)| other != name);
        fields.push((name.into(), field.clone()));
    })
}

/// Changes all records of a shape alike, so that a long list of them takes one step.
fn with_shape_changed(value: &Value, shape: &[&str], change: &dyn Fn(&mut Pairs)) -> Value {
    rewritten(value, &Value::clone, &|fields| {
        if fields.iter().map(|(name, _)| name.as_str()).eq(shape.iter().copied()) {
            change(fields);
        }
    })
}

/// Renames a variant wherever it may stand: as a text, or as the only field of a record.
fn with_variant_renamed(value: &Value, old: &str, new: &str) -> Value {
    let leaf = |leaf: &Value| if matches!(leaf, Value::Text(text) if text == old) { new.into() } else { leaf.clone() };
    rewritten(value, &leaf, &|fields| {
        if fields.len() == 1 {
            rename(fields, old, new);
        }
    })
}

fn rename(fields: &mut Pairs, old: &str, new: &str) {
    if let Some((name, _)) = fields.iter_mut().find(|(name, _)| name == old) {
        *name = new.into();
    }
}

/// Copies a value, with a change to each record and to each value that holds no others.
fn rewritten(value: &Value, leaf: &dyn Fn(&Value) -> Value, record: &dyn Fn(&mut Pairs)) -> Value {
    match value {
        Value::List(items) => Value::List(items.iter().map(|item| rewritten(item, leaf, record)).collect()),
        Value::Record(fields) => {
            let mut pairs: Pairs =
                fields.iter().map(|(name, field)| (name.clone(), rewritten(field, leaf, record))).collect();
            record(&mut pairs);
            Value::Record(Fields::new(pairs).expect("no change gives a record a name that it has"))
        }
        other => leaf(other),
    }
}
