//! Plain data in and out. Rust, the npm package and the relay's HTTP API all use this module, so they merge alike.
//!
//! ```
//! use crdt_core::plain::{self, PlainError};
//! use crdt_core::values::Fields;
//! use crdt_core::{Causal, EwFlag, Merge, ReplicaId, Text, Timestamp, Value, List, Writer};
//!
//! crdt_core::fields! { pub struct Bill { name: Text, paid: EwFlag } }
//! let bills = |names: [&str; 3]| Value::List(names.map(|name| Fields::new([("name", name.into())]).unwrap().into()).into());
//!
//! let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
//! let (mut a, now) = (Causal::<List<Bill>>::new(), Timestamp::new(1, 0));
//! let _ = a.try_edit(&mut alice, |list| plain::assign(list, now, bills(["gas", "rent", "water"])))?;
//! let (paid, ()) = a.clone().edit(&mut bob, |list| list.at(1).paid().enable());
//!
//! let _ = a.try_edit(&mut alice, |list| plain::assign(list, now, bills(["rent", "water", "phone"])))?;
//! a.merge(paid);
//! let rent = a.get(0).flatten().unwrap();
//! assert!(rent.name().to_string() == "rent" && rent.paid().is_set());
//! # Ok::<(), PlainError>(())
//! ```
//!
//! | type | plain data |
//! |---|---|
//! | struct | a record. Fields that it leaves out stay, but in an item of a list they are empty |
//! | map, JSON | a record |
//! | list, set | a list |
//! | counter, flag, text | an integer, a boolean, a string |
//! | `LwwRegister`; `MvRegister` | the value; a list of the values |
//! | `Merged` | a list of the concurrent values. Assigning `[value]` merges that value |
//! | tree | `root`, `bin` and `strays`, each an outline of `{ id, depth, data }` |
//! | rich text | its [blocks](crate::RichText::to_value). What is empty may be left out, and a string stands for plain text |
//!
//! ```text
//! survey.rs      detects stored data of other types than the shape has
//! plan.rs        finds the edits that turn stored data into the caller's data
//! form.rs        the base of a form, which follows its saves
//! report.rs      reports the edits that a form has dropped or overwritten; `parts.rs` for rich text
//! structs.rs     serde types; `json.rs` for JSON
//! base.rs        reduces a snapshot to what a serde type shows of it
//! item_ids.rs    the ids of items in the rows of a serde type
//! text.rs        whole texts, and UTF-16
//! ```

// An assignment first *plans*: a `Planner` compares the data with a `View` of what is stored, and collects the edits in
// a `Patch`. Only then is the patch applied, so refused data changes nothing. The *base* is the data that the caller
// started from. A *save* is an assignment from a form, which was filled from the base. It also reports each `Loss`: an
// edit since the base that the patch takes away.

#[cfg(feature = "serde")]
mod base;
mod form;
#[cfg(feature = "serde")]
pub(crate) mod item_ids;
#[cfg(feature = "json")]
mod json;
#[cfg(not(crdt_small))]
mod parts;
pub(crate) mod plan;
mod report;
#[cfg(feature = "serde")]
pub(crate) mod structs;
mod survey;
mod text;

#[cfg(feature = "serde")]
pub use crate::data::convert_error::ConvertError;
pub use crate::data::diff::splices_between;
pub use crate::data::error::{PlainError, PlainErrorKind};
#[cfg(feature = "markdown")]
pub use crate::data::shape::Format;
pub use crate::data::shape::{Keys, Shape, Type};
pub use crate::data::snapshot::Snapshot;
pub use form::Base;
#[cfg(feature = "json")]
pub use json::{assign_json, to_json};
pub(crate) use plan::{Loss, Planner};
#[cfg(feature = "serde")]
pub use structs::{assign_serde, assign_serde_from, read_as};

use alloc::vec::Vec;

use crate::state::patch::{Patch, Sweep};
use crate::state::store::DotStore;
use crate::types::view::{self, View};
use crate::visibility::Conflict;
use crate::{Edit, Timestamp};

/// Reads a data type as plain data. Takes time in its size.
///
/// # Panics
/// If it holds a store of your own whose bytes are not those of its [`KIND`](DotStore::KIND).
#[must_use]
pub fn read<S: DotStore>(store: &S) -> Snapshot {
    S::plain_shape().read(store)
}

/// Makes the edits after which [`read`] gives this data. It writes only what differs, so concurrent edits of the rest stay.
///
/// Items of a list are recognised by their content, and last by their position. After a wrong guess, concurrent edits and fields
/// that the type does not know are lost, or belong to another item. An [`id_key`](Shape::id_key) rules that out.
///
/// # Errors
/// If the data does not fit. Then nothing was written.
pub fn assign<'a, S: DotStore>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    data: impl Into<Snapshot>,
) -> Result<(), PlainError> {
    S::plain_shape().assign(cursor, stamp, None, data)
}

/// Like [`assign`], for data that was made from an earlier snapshot, as in a form. Edits since then stay,
/// unless the data changes or removes the same place. Those are returned as [conflicts](Shape::assign_reporting).
///
/// The base then holds this data, so the form can be saved again.
///
/// # Errors
/// As [`assign`].
pub fn assign_from<'a, S: DotStore>(
    cursor: &mut impl AsMut<Edit<'a, S>>,
    stamp: Timestamp,
    base: &mut Base,
    data: impl Into<Snapshot>,
) -> Result<Vec<Conflict>, PlainError> {
    S::plain_shape().assign_reporting(cursor, stamp, Some(base), data)
}

/// For a [`Document`](crate::Document), which has no types of its own, for an earlier schema, or for an [`id_key`](Self::id_key).
impl Shape {
    /// Reads what this shape shows of a data type.
    ///
    /// # Panics
    /// As [`read`].
    #[must_use]
    pub fn read<S: DotStore>(&self, store: &S) -> Snapshot {
        view::with(self, Some(store), |view| view.read()).expect("the bytes of a store are those of its kind")
    }

    /// Assigns data of this shape, as [`assign`] and [`assign_from`] do. What the shape does not show stays in its item.
    ///
    /// # Errors
    /// As [`assign`].
    pub fn assign<'a, S: DotStore>(
        &self,
        cursor: &mut impl AsMut<Edit<'a, S>>,
        stamp: Timestamp,
        base: Option<&mut Base>,
        data: impl Into<Snapshot>,
    ) -> Result<(), PlainError> {
        self.assign_reporting(cursor, stamp, base, data).map(drop)
    }

    /// The same, and returns the conflicts with edits since the base: each such edit that it has overwritten, moved or removed,
    /// and each of its own changes that it has not written, as the item is gone.
    ///
    /// They are not stored. Their paths begin at this cursor, so pass that to [`Conflict::write_again`]. If the data does not
    /// tell who made an edit, the [`dot`](Conflict::dot) belongs to no replica.
    ///
    /// # Errors
    /// As [`assign`].
    pub fn assign_reporting<'a, S: DotStore>(
        &self,
        cursor: &mut impl AsMut<Edit<'a, S>>,
        stamp: Timestamp,
        base: Option<&mut Base>,
        data: impl Into<Snapshot>,
    ) -> Result<Vec<Conflict>, PlainError> {
        let data = data.into();
        let edit = cursor.as_mut();
        if let Some(base) = base {
            return base.save(self, edit, stamp, &data, Planner::save);
        }

        // With `Witnessed`, a write to JSON also drops the hidden remains of containers whose removal this replica has
        // seen.
        let patch = self.plan(edit, &|planner, view| planner.assign(view, None, &data))?;
        Ok(patch.apply_reporting(Vec::new(), edit, self, stamp, Sweep::Witnessed)?)
    }

    /// Plans edits by calling `plan`, and returns them without writing anything.
    pub(crate) fn plan<S: DotStore>(
        &self,
        edit: &mut Edit<'_, S>,
        plan: &dyn Fn(&mut Planner, View<'_>) -> Result<(), PlainError>,
    ) -> Result<Patch, PlainError> {
        self.run_planner(edit, plan).map(Planner::finish)
    }

    /// Calls `plan` with a new planner and a view of the cursor's store in this shape, and returns the planner. Fails
    /// if `plan` does, or if the store cannot be viewed as plain data.
    fn run_planner<S: DotStore>(
        &self,
        edit: &mut Edit<'_, S>,
        plan: &dyn Fn(&mut Planner, View<'_>) -> Result<(), PlainError>,
    ) -> Result<Planner, PlainError> {
        // Only a commit, which is applied in order, may edit red data. The next dot names the replica that writes.
        let mut planner = Planner::new(edit.is_in_order());
        planner.writer = edit.next_dot(1).map(crate::clock::dot::Dot::replica);
        let planned = view::with(self, edit.view(), |view| plan(&mut planner, view));
        planned.unwrap_or(Err(PlainErrorKind::Schema.because("a store in it has no plain form")))?;
        Ok(planner)
    }
}
