//! Plain data as the user's own types (feature `serde`).

use alloc::vec::Vec;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Base, ConvertError, PlainError, Planner, Snapshot};
use crate::data::custom::read::Read;
use crate::data::custom::spell::Spell;
use crate::state::store::DotStore;
use crate::visibility::Conflict;
use crate::{Edit, Timestamp, Value};

/// Reads a data type into a type of your own.
///
/// ```
/// use crdt_core::{Causal, EwFlag, ReplicaId, Text, Timestamp, List, Writer, plain};
///
/// crdt_core::fields! { pub struct Task { label: Text, done: EwFlag } }
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Row { label: String, done: bool }
///
/// let (mut tasks, mut me) = (Causal::<List<Task>>::new(), Writer::new(ReplicaId::from_u128(1)));
/// let rows = [Row { label: "Buy tea".into(), done: false }];
/// let _ = tasks.try_edit(&mut me, |tasks| plain::assign_serde(tasks, Timestamp::new(1, 0), &rows))?;
/// assert_eq!(plain::read_as::<Vec<Row>>(&*tasks)?[0].label, "Buy tea");
/// # Ok::<(), plain::ConvertError>(())
/// ```
///
/// # Errors
/// If the data does not fit that type.
pub fn read_as<T: DeserializeOwned>(store: &impl DotStore) -> Result<T, ConvertError> {
    super::read(store).deserialize()
}

/// [Assigns](super::assign) a value of your own type. Fields that the type does not know stay in each item that stays, also in
/// JSON. The value of a register is written as a whole.
///
/// A row says which item of its list it is by a field that serde calls `$itemId`. Reading fills that field, and it is not stored.
/// A row without an id becomes a new item, and so does a second row with the same id.
///
/// ```
/// use crdt_core::clocks::Dot;
/// use crdt_core::{Causal, ReplicaId, Text, Timestamp, List, Writer, plain};
/// use serde_json::json;
///
/// crdt_core::fields! { pub struct Task { label: Text, owner: Text } }
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Row {
///     #[serde(rename = "$itemId")]
///     id: Option<Dot>,
///     label: String,
/// }
///
/// let (mut tasks, mut me) = (Causal::<List<Task>>::new(), Writer::new(ReplicaId::from_u128(1)));
/// let now = Timestamp::new(1, 0);
/// let _ = tasks.try_edit(&mut me, |tasks| plain::assign_serde(tasks, now, &json!([{ "label": "Tea", "owner": "Ada" }])))?;
///
/// let mut rows: Vec<Row> = plain::read_as(&*tasks)?;
/// rows[0].label = "Coffee".into();
/// rows.insert(0, Row { id: None, label: "Tea".into() });
/// let _ = tasks.try_edit(&mut me, |tasks| plain::assign_serde(tasks, now, &rows))?;
/// assert_eq!(
///     plain::read_as::<serde_json::Value>(&*tasks)?,
///     json!([{ "label": "Tea", "owner": "" }, { "label": "Coffee", "owner": "Ada" }]),
/// );
/// # Ok::<(), plain::ConvertError>(())
/// ```
///
/// Rows that lack the field are recognised by their content. That is a guess: a new row that resembles a removed one is taken for it.
///
/// # Errors
/// If the value does not fit. If an item has data that the type does not know, and
/// - its row is gone while an unrecognised row has come, so that it may have been either rewritten or replaced;
/// - one of two equal rows next to each other is gone; or
/// - its row has moved to another list or key, where it would be a new item without that data.
///
/// Then nothing was written. Ids prevent the first two. To accept the loss, remove the row in one call and add it in another.
pub fn assign_serde<'a, S: DotStore, T: Serialize + DeserializeOwned>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    data: &T,
) -> Result<(), ConvertError> {
    let now = cursor.as_mut().view().map_or_else(|| super::read(&S::default()), super::read);
    Ok(assign_rows(cursor, stamp, &now.base_for(data)?, &Snapshot::of(data)?)?)
}

/// Like [`assign_serde`], for a value that was made from an earlier [snapshot](super::read), as in a form. Edits since then stay.
/// Returns the [conflicts](super::Shape::assign_reporting) with such edits, for [`Conflict::write_again`].
///
/// The base then holds this value, so the form can be saved again, as a value of the same type.
///
/// # Errors
/// As [`assign_serde`].
pub fn assign_serde_from<'a, S: DotStore, T: Serialize + DeserializeOwned>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    base: &mut Base,
    data: &T,
) -> Result<Vec<Conflict>, ConvertError> {
    // A base that was saved already has only what the type shows.
    let mut typed = if base.is_saved { base.clone() } else { base.data.base_for(data)?.into() };
    let conflicts = save_rows(cursor, stamp, &mut typed, &Snapshot::of(data)?)?;
    *base = typed;
    Ok(conflicts)
}

/// The part of [`assign_serde`] after the conversions, for crdt-sync, whose errors keep the [`PlainError`].
pub fn assign_rows<'a, S: DotStore>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    base: &Snapshot,
    next: &Snapshot,
) -> Result<(), PlainError> {
    let shape = S::plain_shape();
    let patch = shape.plan(cursor.as_mut(), &|planner, view| planner.assign_rows(view, base, next))?;
    Ok(patch.apply(cursor.as_mut(), &shape, stamp, crate::state::patch::Sweep::Witnessed)?)
}

/// The same for [`assign_serde_from`].
pub fn save_rows<'a, S: DotStore>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    base: &mut Base,
    next: &Snapshot,
) -> Result<Vec<Conflict>, PlainError> {
    base.save(&S::plain_shape(), cursor.as_mut(), stamp, next, Planner::assign_rows)
}

impl Snapshot {
    /// Converts a value of your own type. Each [`$itemId`](assign_serde) becomes an id of its list, which only [`assign_serde`] and
    /// [`assign_serde_from`] go by.
    ///
    /// # Errors
    /// Those of its `Serialize`.
    pub fn of(data: &(impl Serialize + ?Sized)) -> Result<Self, ConvertError> {
        let mut data = Self::from(data.serialize(Spell::default())?);
        data.lift_ids();
        Ok(data)
    }

    /// Converts the data to a type of your own. Rows get their [`$itemId`](assign_serde), if they have one.
    ///
    /// # Errors
    /// If it does not fit.
    pub fn deserialize<T: DeserializeOwned>(&self) -> Result<T, ConvertError> {
        T::deserialize(Read(self.clone().with_offered_ids().to_value())).map_err(|error| {
            let below = |around: Value, step: &Value| match (around, step) {
                (Value::Record(fields), Value::Text(name)) => fields.get(name).cloned(),
                (Value::List(items), Value::Int(index)) => items.into_iter().nth(*index as usize),
                _ => None,
            };
            ConvertError { value: error.path.iter().try_fold(self.to_value(), below), ..error }
        })
    }
}
