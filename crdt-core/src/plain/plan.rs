//! Plans an assignment: finds the edits that turn stored data into the caller's plain data.
//!
//! The rule is a three-way merge. Most functions take three versions of the root, a field, the value of a key, an item
//! of a list or a node of a tree:
//!
//! - `now` is a view of what is stored at present;
//! - `base` is the snapshot that the caller started from, or a snapshot of `now` if the caller gave none;
//! - `next` is the caller's data.
//!
//! Only the differences between `base` and `next` are written, so other edits since the base stay:
//!
//! ```text
//! base   { title: "Tea",    done: false }
//! next   { title: "Coffee", done: false }     the caller has changed the title
//! now    { title: "Tea",    done: true  }     somebody else has ticked it
//! plan   write "Coffee" to title              `done` stays true
//! ```
//!
//! All data is validated and planned before the first write, so refused data changes nothing.
//!
//! Data is *complete* if a field that it leaves out is meant to be empty, as in the items of a list. A *whole* map,
//! list or JSON removes a value together with all concurrent edits in it.
//!
//! One edit adds many new items or keys as [`Rows`](crate::state::rows::Rows), which stay open while more may join it.
//! The rows of a serde type are something else; see `rows.rs`.
//!
//! This file dispatches by type, and plans structs and maps. The rest is in `plan/`:
//!
//! ```text
//! leaves.rs      counters, flags, registers, sets and texts
//! list.rs        lists and the arrays of JSON
//! tree.rs        trees
//! positions.rs   the index of each insertion and move, for both
//! json.rs        the values of JSON
//! fill.rs        a short path that plans a new item with all its data as one edit
//! present.rs     finds the items of a base in the stored list; `creation.rs` tells similar ones apart
//! losses.rs      records the losses of a save; `unseen.rs` finds the stored data that a base lacks
//! rows.rs        keeps a serde type from losing fields that it does not know; `unknown.rs` finds those
//! pairing.rs     records which item each row of a save is; `saved.rs` makes the next save's base from that
//! again.rs       writes a reported loss again
//! ```

mod again;
mod creation;
mod fill;
mod json;
mod leaves;
mod list;
mod losses;
mod pairing;
mod positions;
mod present;
#[cfg(feature = "serde")]
mod rows;
mod saved;
mod tree;
mod unknown;
mod unseen;

use alloc::borrow::Cow;
use alloc::vec::Vec;

use self::fill::OpenRows;
#[cfg(feature = "serde")]
pub(super) use self::list::indexes_of;
pub use self::losses::Loss;
pub use self::pairing::Pairing;
pub(super) use self::saved::Saved;
use super::PlainErrorKind::{BadValue, Missing, OtherType, Schema, TooDeep};
use super::{PlainError, Snapshot, Type};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, Kind};
use crate::data::change::{Path, Step};
use crate::data::parent::Parent;
use crate::data::snapshot::{ABSENT, name_of};
use crate::state::patch::{Op, Patch};
use crate::types::view::{Stored, View, item};
use crate::{ReplicaId, Value};

/// The result of a step of planning. After an error, the planner is in no defined state and must be dropped.
type Planned<T = ()> = Result<T, PlainError>;

/// Gathers the edits of a [`Patch`].
#[derive(Default, Debug)]
pub struct Planner {
    /// The path to the place of the next edit.
    pub path: Path,
    /// True if the data tells an empty register from null. Data from the npm package does, and a [`Value`] does not.
    /// Such a caller also writes its rich texts by itself.
    pub knows_absent: bool,
    /// The edits since the base that a [save](Self::save) takes away.
    pub losses: Vec<Loss>,
    /// The replica that saves, unless it writes for many users. A row that it has created is not somebody else's.
    /// A seed and a migration must name their writer, as they keep the bytes of earlier releases.
    pub writer: Option<ReplicaId>,
    /// Which item each row of a save stands for, in each list and tree that it changes.
    pub pairings: Vec<Pairing>,
    /// The items and nodes of the base that earlier saves of the same form have created. The form does not know their
    /// ids.
    pub own_items: DotSet,
    /// True if the data may give an `MvRegister` any values, which become siblings. A report may hold such data.
    takes_siblings: bool,
    /// The sorted hashes of the siblings that the base has. Other data may only repeat those.
    base_siblings: Vec<u64>,
    /// True while losses are recorded.
    is_save: bool,
    patch: Patch,
    /// The last edit, if that adds rows and may get more of them. The patch does not have it yet.
    open_rows: Option<OpenRows>,
    /// The number of items and nodes outside of JSON that the patch creates so far. The nth has the provisional id
    /// `NEW:n`.
    created: u64,
    /// True if the patch belongs to a commit, and so may edit red data.
    is_commit: bool,
    /// The rows that were removed and added so far. It is `Some` only while a value of a serde type is planned.
    #[cfg(feature = "serde")]
    serde_rows: Option<rows::RowMoves>,
}

impl Planner {
    /// Creates a planner without edits. It refuses to change red data unless it plans a commit.
    #[must_use]
    pub fn new(is_commit: bool) -> Self {
        Self { is_commit, ..Self::default() }
    }

    /// Returns all edits.
    #[must_use]
    pub fn finish(mut self) -> Patch {
        self.close_rows();
        self.patch
    }

    /// Returns the number of edits so far, so that a caller can tell whether a later step has planned anything. It
    /// closes the open rows first, or a new row could join them without raising the number.
    fn count_edits(&mut self) -> usize {
        self.close_rows();
        self.patch.writes.len()
    }

    /// Adds an edit of a place.
    ///
    /// # Errors
    /// Here and below: if the data does not fit. Drop the planner then.
    pub fn push(&mut self, now: View<'_>, op: Op) -> Planned {
        if now.is_red && !self.is_commit {
            return Err(Schema.because("this field is red: edit it in a commit"));
        }
        self.close_rows();
        self.patch.writes.push((self.path.clone(), op));
        Ok(())
    }

    /// Turns a place into some data.
    pub fn assign(&mut self, now: View<'_>, base: Option<&Snapshot>, next: &Snapshot) -> Planned {
        let base = base.map_or_else(|| Cow::Owned(now.read()), Cow::Borrowed);
        self.note_siblings(now, &base);
        self.plan(now, &base, next)
    }

    /// Whether a place holds this data. Fields that it leaves out must be empty.
    #[must_use]
    pub fn holds(now: View<'_>, data: &Snapshot) -> bool {
        let mut planner = Self::new(true);
        planner.assign(View { is_complete: true, ..now }, None, data).is_ok() && planner.count_edits() == 0
    }

    /// Turns what is one step below a place into some data. A key is made if it is new.
    pub fn set(&mut self, now: View<'_>, step: Step, next: &Snapshot) -> Planned {
        let there = now.below(&step);
        let base = there.map(View::read);
        self.note_siblings(now, base.as_ref().unwrap_or(&ABSENT));
        match step {
            Step::Key(key) => self.plan_key(now, &key, base.as_ref(), next),
            Step::Item { .. } if there.is_none() => {
                Err(Missing.because("there is no such item: it may have been removed"))
            }
            _ => self.plan_child(now, step, there, &base.unwrap_or_default(), next),
        }
    }

    /// Like [`set`](Self::set), but an item or a node that is gone is added at the end.
    pub fn set_or_add(&mut self, now: View<'_>, step: Step, next: &Snapshot) -> Planned {
        if matches!(step, Step::Item { .. }) && now.below(&step).is_none() {
            let end = if now.kind() == Some(Kind::List) { now.count() } else { usize::MAX };
            return self.insert(now, Parent::Root, end, next).map(drop);
        }
        self.set(now, step, next)
    }

    /// Empties what is one step below a place.
    pub fn empty(&mut self, now: View<'_>, step: Step) -> Planned {
        self.set(View { is_complete: true, ..now }, step, &ABSENT)
    }

    /// Adds an item or a node with some data. Returns the id that it has in the patch.
    pub fn insert(&mut self, now: View<'_>, parent: Parent, index: usize, next: &Snapshot) -> Planned<Dot> {
        let id = Dot::known(Patch::NEW, self.created + 1);
        if self.insert_row(now, parent, index, next) {
            return Ok(id);
        }

        if now.shape.is_json() {
            self.push(now, Op::Create(parent, index, self.json_value(now, &item(id), next)?))?;
        } else {
            self.created += 1;
            self.push(now, Op::Create(parent, index, Value::Null))?;
            self.plan_child(now, item(id), None, &ABSENT, next)?;
        }
        Ok(id)
    }

    /// Returns false for the writer of a seed or a migration, whose bytes have to be the same in every release.
    fn writes_marks(&self) -> bool {
        !self.writer.is_some_and(ReplicaId::is_derived)
    }

    /// Returns true if the caller has not changed this data. Rows of a serde type must also have the same ids, because
    /// rows of equal content may be other items.
    fn is_unchanged(&self, base: &Snapshot, next: &Snapshot) -> bool {
        #[cfg(feature = "serde")]
        if self.serde_rows.is_some() {
            return base == next && !rows::ids_differ(base, next);
        }
        base == next
    }

    /// Plans the edits of the place at `self.path`, according to its type.
    fn plan(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        if self.is_unchanged(base, next) {
            return Ok(());
        }
        // The containers around this place, and those that its own type takes, must stay within what decoders accept.
        if now.levels + now.shape.levels() > DEPTH_MAX {
            return Err(TooDeep.because("nested too deep"));
        }
        match now.kind() {
            None => Err(Schema.because("its type is not known, so it cannot be assigned")),
            Some(Kind::Record) => self.plan_record(now, base, next),
            Some(Kind::OrMap | Kind::GMap | Kind::LwwMap) => self.plan_map(now, base, next),
            Some(Kind::List) if let Some(numbers) = self.rewritten_tuple(now, base, next) => {
                self.plan_tuple(now, base, numbers)
            }
            Some(Kind::List) => self.plan_list(now, base, next),
            Some(Kind::Tree) => self.plan_tree(now, base, next),
            Some(kind) => self.plan_leaf(now, kind, base, next),
        }
    }

    /// Plans the child of `now` that `step` leads to. `there` is the stored child, or `None` if nothing shows there.
    /// `base` and `next` are the child's data.
    fn plan_child(
        &mut self,
        now: View<'_>,
        step: Step,
        there: Option<View<'_>>,
        base: &Snapshot,
        next: &Snapshot,
    ) -> Planned {
        if now.shape.is_json() {
            return self.plan_json(now, step, there, base, next);
        }

        // An empty item reads as null where its type is not known, and so does an empty register. Data that hands this
        // null back asks for no change. A child that is JSON counts as empty if the base has no keys in it.
        let is_empty = |child: View<'_>| {
            matches!(child.stored, Stored::Empty) || child.shape.is_json() && base.entries().is_empty()
        };
        let may_mean_empty = !self.knows_absent && matches!(next, Snapshot::Scalar(Value::Null));
        if may_mean_empty && there.is_some_and(is_empty) {
            return Ok(());
        }

        let inner = there.or_else(|| now.empty_below(&step)).ok_or(BadValue.because("the schema has no such field"))?;
        self.descend(step, inner, base, next)
    }

    /// Plans the place `inner`, with `step` appended to the path meanwhile.
    fn descend(&mut self, step: Step, inner: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        self.path.push(step);
        self.plan(inner, base, next)?;
        self.path.pop();
        Ok(())
    }

    /// Plans a child that the base and the data have, but that somebody has removed since. The removal wins, so nothing
    /// is written. If the caller has changed the child, an [`Op::Dropped`] reports that change.
    fn plan_removed_child(&mut self, now: View<'_>, step: Step, base: &Snapshot, next: &Snapshot) -> Planned {
        // Invalid data is refused even here. So the child is planned as if it were empty, and that plan is discarded.
        let edits_before = self.count_edits();
        let created_before = self.created;
        let losses_before = self.losses.len();
        let pairings_before = self.pairings.len();
        self.plan_child(now, step.clone(), None, base, next)?;
        self.open_rows = None;
        self.patch.writes.truncate(edits_before);
        self.created = created_before;
        self.losses.truncate(losses_before);
        self.pairings.truncate(pairings_before);

        // Only the data of a struct may leave out what it does not change.
        let is_complete = now.is_complete || now.shape.item().kind() != Some(Kind::Record);
        if differs(base, next, is_complete) {
            self.push(now, Op::Dropped(step, next.to_value()))?;
        }
        Ok(())
    }

    /// Plans each field of a struct. A field that the data leaves out stays as it is, unless the data is complete.
    fn plan_record(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let mut field = |name: &Value, data: &Snapshot| {
            let planned = now.step(name).ok_or(BadValue.because("the schema has no such field")).and_then(|step| {
                let there = now.below(&step);
                self.plan_child(now, step, there, base.under(name).unwrap_or(&ABSENT), data)
            });
            planned.map_err(|error| error.under(name.clone()))
        };

        for (name, data) in entries_of(next)? {
            field(name, data)?;
        }

        for (name, _) in entries_of(base)?.iter().filter(|(name, _)| now.is_complete && next.under(name).is_none()) {
            field(name, &ABSENT)?;
        }
        Ok(())
    }

    /// Plans a map or an object: removes the keys that the data has dropped from the base, and then plans each key of
    /// the data. A key that others have added since is in neither, and stays.
    fn plan_map(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let base = with_stored_keys(now, base)?;
        let next = with_stored_keys(now, next)?;

        // Before a removal, note what it takes away: fields that a serde type does not know, and edits since the base.
        for (key, data) in base.entries() {
            if !data.is_absent() && next.under(key).is_none_or(Snapshot::is_absent) {
                #[cfg(feature = "serde")]
                self.note_removed_row(now, &Step::Key(key.clone()), data);
                self.note_loss_by_removal(now, &Step::Key(key.clone()), data, false);
                self.remove(now, Step::Key(key.clone())).map_err(|error| error.under(key.clone()))?;
            }
        }

        for (key, data) in next.entries().iter().filter(|(_, data)| !data.is_absent()) {
            self.plan_key(now, key, base.under(key), data).map_err(|error| error.under(key.clone()))?;
        }
        Ok(())
    }

    /// Removes what is one step below a place, if something shows there.
    pub fn remove(&mut self, now: View<'_>, step: Step) -> Planned {
        match now.below(&step) {
            None => Ok(()),
            Some(_) if now.kind() == Some(Kind::GMap) => Err(BadValue.because("no key can be removed from a growMap")),
            Some(_) => self.push(now, Op::Remove(step)),
        }
    }

    /// Plans the value under one key of the map `now`, and adds the key if necessary. `base` is `None` if the base
    /// lacks the key.
    fn plan_key(&mut self, now: View<'_>, key: &Value, base: Option<&Snapshot>, next: &Snapshot) -> Planned {
        if base.is_some_and(|base| self.is_unchanged(base, next)) {
            return Ok(());
        }

        // A new key of a serde type may hold data that was removed elsewhere. Note it, so that such a move is detected.
        #[cfg(feature = "serde")]
        if base.is_none() {
            self.note_added_row(next, None);
        }
        if !now.shape.shows_key(key) {
            return Err(BadValue.because("the key does not fit the key type of this map"));
        }

        self.check_size(now, key)?;
        let step = Step::Key(key.clone());
        let is_whole = now.shape.of == Type::WholeMap;
        let is_marked = now.shape.marked_kind().is_some();
        let there = now.below(&step);
        if there.is_none() && is_taken_by_other_type(now, key) {
            return Err(OtherType.because(OTHER_TYPE));
        }

        match (base, there) {
            // The values of an `LwwMap` have no parts: each is replaced by one write. `spelled` converts the data to
            // the form in which the map's Rust type stores it, so that `12` is no change of `12.0`.
            _ if now.kind() == Some(Kind::LwwMap) => {
                if there.is_some_and(|there| there.read() == *now.shape.values.spelled(next)) {
                    return Ok(());
                }
                self.note_loss_by_put(now, &step, base.unwrap_or(&ABSENT));
                self.push(now, Op::Put(step, self.checked_value(now, next)?))
            }
            // Somebody has removed the key. Unless the map is add-wins, that wins over changes of its value.
            (Some(base), None) if is_whole || is_marked => self.plan_removed_child(now, step, base, next),
            // The key is new. If it cannot be planned as a row, it is created before its value.
            (None, None) if self.add_key_row(now, key, next) => Ok(()),
            (None, None) if is_whole || is_marked && self.writes_marks() => {
                self.push(now, Op::Insert(key.clone()))?;
                self.plan_child(now, step, None, &ABSENT, next)
            }
            // Without marks, only a key with an empty value has to be created.
            (None, None) if is_marked => {
                let edits_before = self.count_edits();
                self.plan_child(now, step, None, &ABSENT, next)?;
                if self.count_edits() == edits_before { self.push(now, Op::Insert(key.clone())) } else { Ok(()) }
            }
            // A key that was added on both sides is overwritten. In JSON, both share the object.
            (None, Some(other)) if !now.shape.is_json() => self.overwrite(now, step, other, next),
            _ => self.plan_child(now, step, there, base.unwrap_or(&ABSENT), next),
        }
    }
}

/// Returns true if a key that does not show in the map `now` holds a list that another type has written.
///
/// A whole map keeps each value in a whole list under its key, and a map of lists keeps an ordinary list there. After a
/// change of schema from one to the other, a write would mix both in one list.
fn is_taken_by_other_type(now: View<'_>, key: &Value) -> bool {
    let Stored::Map(map) = now.stored else { return false };
    let Some(list) = map.get(key.clone(), Kind::List) else { return false };
    if now.shape.of == Type::WholeMap { list.as_whole().is_none() } else { now.shape.item().kind() == Some(Kind::List) }
}

/// Returns true if `next` changes something in `base`. A field that `next` leaves out is a change only if the data
/// `is_complete`.
fn differs(base: &Snapshot, next: &Snapshot, is_complete: bool) -> bool {
    let lacks = |all: &Snapshot, some: &Snapshot| {
        some.entries().iter().any(|(name, data)| all.under(name).unwrap_or(&ABSENT) != data)
    };
    match (base, next) {
        (Snapshot::Map(_), Snapshot::Map(_)) => lacks(base, next) || is_complete && lacks(next, base),
        _ => base != next,
    }
}

const OTHER_TYPE: &str = "data of another type is stored under this key: give the field a new name";

/// Returns the fields or keys of data that must be an object. Absent data has none.
fn entries_of(data: &Snapshot) -> Planned<&[(Value, Snapshot)]> {
    match data {
        Snapshot::Absent | Snapshot::Map(_) => Ok(data.entries()),
        _ => Err(BadValue.because("expected an object")),
    }
}

/// Returns the items of data that must be a list. Absent data has none.
fn items_of(data: &Snapshot) -> Planned<&[Snapshot]> {
    match data {
        Snapshot::Absent => Ok(&[]),
        Snapshot::List(items, _) => Ok(items),
        _ => Err(BadValue.because("expected an array")),
    }
}

/// Returns the data for the map `now` with its keys in their stored form, so that they compare equal to stored keys.
///
/// This reverses [`Snapshot::to_value`], which turns an integer key into a string, and a map with other keys into a
/// list of `[key, value]`. It borrows the data if no key needs a conversion.
fn with_stored_keys<'d>(now: View<'_>, data: &'d Snapshot) -> Planned<Cow<'d, Snapshot>> {
    if cfg!(crdt_small) {
        // JavaScript passes keys as they are stored.
        return entries_of(data).map(|_| Cow::Borrowed(data));
    }

    // Returns the stored form of a key, or `None` if the key has that form already.
    let takes = |key: &Value| now.shape.shows_key(key);
    let converted = |key: &Value| {
        // The Rust type of the keys may have another form, as a UUID has for a string.
        if let Some(Cow::Owned(typed)) = now.shape.key_type.convert(key).filter(|typed| **typed != *key) {
            return Some(typed);
        }

        // "7" stands for 7 if the map takes no such string, or has the key 7. "07" and "+7" stay strings.
        let Value::Text(name) = key else { return None };
        let number = Value::Int(name.parse().ok()?);
        let means_number = !takes(key) || takes(&number) && now.below(&Step::Key(number.clone())).is_some();
        (means_number && name_of(&number).as_ref() == Some(name)).then_some(number)
    };

    let mut entries = Vec::new();
    match data {
        Snapshot::List(pairs, _) if !pairs.is_empty() && now.shape.keys == super::Keys::Any && !now.shape.is_json() => {
            for pair in pairs {
                let Ok([key, data]) = items_of(pair) else { return Err(BadValue.because("expected an object")) };
                entries.push((converted(&key.to_value()).unwrap_or_else(|| key.to_value()), data.clone()));
            }
        }
        _ if entries_of(data)?.iter().all(|(key, _)| converted(key).is_none()) => return Ok(Cow::Borrowed(data)),
        _ => {
            for (key, data) in data.entries() {
                entries.push((converted(key).unwrap_or(key.clone()), data.clone()));
            }
        }
    }
    Ok(Cow::Owned(Snapshot::map(entries)))
}
