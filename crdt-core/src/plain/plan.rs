//! Which edits lead to some data. All of it is checked and planned before the first write, so refused data changes nothing.
//!
//! Each function takes what is there now, what the data was made from (`base`), and the data (`next`).

mod again;
mod creation;
mod fill;
mod json;
mod leaves;
mod list;
mod present;
#[cfg(feature = "serde")]
mod rows;
mod tree;
mod unknown;
mod unseen;

use alloc::borrow::Cow;
use alloc::vec::Vec;

use self::fill::OpenRows;
#[cfg(feature = "serde")]
pub(super) use self::list::indexes_of;
pub use self::unseen::Loss;
use super::PlainErrorKind::{BadValue, Missing, OtherType, Schema, TooDeep};
use super::{Op, Patch, PlainError, Snapshot, Stored, Type, View};
use crate::codec::DEPTH_MAX;
use crate::data::snapshot::{ABSENT, name_of};
use crate::types::view::item;
use crate::{Dot, Kind, Parent, Path, ReplicaId, Step, Value};

type Planned<T = ()> = Result<T, PlainError>;

/// Gathers the edits of a [`Patch`].
#[derive(Default, Debug)]
pub struct Planner {
    /// The way to the place of the next edit.
    pub path: Path,
    /// Whether the data tells an empty register from null. A [`Value`] does not.
    pub knows_absent: bool,
    /// The edits since the base that a [save](Self::save) takes away.
    pub losses: Vec<Loss>,
    /// The replica that saves, unless it writes for many users. A row that it has created is not somebody else's.
    pub writer: Option<ReplicaId>,
    /// Whether an `MvRegister` takes several values, as siblings. A report may hold such data.
    takes_siblings: bool,
    is_save: bool,
    patch: Patch,
    /// The last edit, if that adds rows and may get more of them. The patch does not have it yet.
    open_rows: Option<OpenRows>,
    created: u64,
    is_commit: bool,
    /// Only while a value of a serde type is planned.
    #[cfg(feature = "serde")]
    rows: Option<rows::Rows>,
}

impl Planner {
    /// Only a commit changes red data.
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

    /// Returns the number of edits so far. No later row joins them.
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
            return Err(Schema.because("it is red: only a commit edits it"));
        }
        self.close_rows();
        self.patch.writes.push((self.path.clone(), op));
        Ok(())
    }

    /// Turns a place into some data.
    pub fn assign(&mut self, now: View<'_>, base: Option<&Snapshot>, next: &Snapshot) -> Planned {
        self.plan(now, &base.map_or_else(|| Cow::Owned(now.read()), Cow::Borrowed), next)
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
        match step {
            Step::Key(key) => self.key(now, &key, base.as_ref(), next),
            Step::Item { .. } if there.is_none() => Err(Missing.because("there is no such item")),
            _ => self.below(now, step, there, &base.unwrap_or_default(), next),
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
            self.below(now, item(id), None, &ABSENT, next)?;
        }
        Ok(id)
    }

    /// Rows of equal content may still be other items.
    fn is_unchanged(&self, base: &Snapshot, next: &Snapshot) -> bool {
        #[cfg(feature = "serde")]
        if self.rows.is_some() {
            return base == next && !rows::ids_differ(base, next);
        }
        base == next
    }

    fn plan(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        if self.is_unchanged(base, next) {
            return Ok(());
        }
        if now.levels + now.shape.levels() > DEPTH_MAX {
            return Err(TooDeep.because("nested too deep"));
        }
        match now.kind() {
            None => Err(Schema.because("its type is not known, so it cannot be assigned")),
            Some(Kind::Record) => self.record(now, base, next),
            Some(Kind::OrMap | Kind::GMap | Kind::LwwMap) => self.map(now, base, next),
            Some(Kind::List) => self.list(now, base, next),
            Some(Kind::Tree) => self.tree(now, base, next),
            Some(kind) => self.leaf(now, kind, base, next),
        }
    }

    /// Plans what a step leads to. `there` is what shows there, if anything.
    fn below(
        &mut self,
        now: View<'_>,
        step: Step,
        there: Option<View<'_>>,
        base: &Snapshot,
        next: &Snapshot,
    ) -> Planned {
        if now.shape.is_json() {
            return self.json(now, step, there, base, next);
        }
        // An empty item reads as null where its type is not known, and so does an empty register.
        let is_empty =
            |it: View<'_>| matches!(it.stored, Stored::Empty) || it.shape.is_json() && base.entries().is_empty();
        if !self.knows_absent && matches!(next, Snapshot::Scalar(Value::Null)) && there.is_some_and(is_empty) {
            return Ok(());
        }
        let inner = there.or_else(|| now.empty_below(&step)).ok_or(BadValue.because("the schema has no such field"))?;
        self.enter(step, inner, base, next)
    }

    fn enter(&mut self, step: Step, inner: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        self.path.push(step);
        self.plan(inner, base, next)?;
        self.path.pop();
        Ok(())
    }

    /// Checks and reports the change of a place that somebody has removed since. The removal wins.
    fn check(&mut self, now: View<'_>, step: Step, base: &Snapshot, next: &Snapshot) -> Planned {
        let before = (self.count_edits(), self.created, self.losses.len());
        self.below(now, step.clone(), None, base, next)?;
        self.open_rows = None;
        self.patch.writes.truncate(before.0);
        self.created = before.1;
        self.losses.truncate(before.2);
        if differs(base, next, now.is_complete || now.shape.item().kind() != Some(Kind::Record)) {
            self.push(now, Op::Dropped(step, next.to_value()))?;
        }
        Ok(())
    }

    fn record(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let mut field = |name: &Value, data: &Snapshot| {
            let planned = now.step(name).ok_or(BadValue.because("the schema has no such field")).and_then(|step| {
                let there = now.below(&step);
                self.below(now, step, there, base.under(name).unwrap_or(&ABSENT), data)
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

    fn map(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let base = with_stored_keys(now, base)?;
        let next = with_stored_keys(now, next)?;
        for (key, data) in base.entries() {
            if !data.is_absent() && next.under(key).is_none_or(Snapshot::is_absent) {
                #[cfg(feature = "serde")]
                self.note_removed(now, &Step::Key(key.clone()), data);
                self.note_removal(now, &Step::Key(key.clone()), data, false);
                self.remove(now, Step::Key(key.clone())).map_err(|error| error.under(key.clone()))?;
            }
        }

        for (key, data) in next.entries().iter().filter(|(_, data)| !data.is_absent()) {
            self.key(now, key, base.under(key), data).map_err(|error| error.under(key.clone()))?;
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

    fn key(&mut self, now: View<'_>, key: &Value, base: Option<&Snapshot>, next: &Snapshot) -> Planned {
        if base.is_some_and(|base| self.is_unchanged(base, next)) {
            return Ok(());
        }

        #[cfg(feature = "serde")]
        if base.is_none() {
            self.note_added(next, None);
        }
        if !now.shape.shows_key(key) {
            return Err(BadValue.because("the keys of this map have another type"));
        }

        self.check_size(now, key)?;
        let step = Step::Key(key.clone());
        let is_whole = now.shape.of == Type::WholeMap;
        let there = now.below(&step);

        // Whole maps and maps of lists both keep a list under the key.
        if let (None, Stored::Map(map)) = (there, now.stored)
            && let Some(list) = map.get(key.clone(), Kind::List)
            && if is_whole { list.as_whole().is_none() } else { now.shape.item().kind() == Some(Kind::List) }
        {
            return Err(OtherType.because(OTHER_TYPE));
        }

        match (base, there) {
            _ if now.kind() == Some(Kind::LwwMap) => {
                if there.is_some_and(|there| there.read() == *now.shape.values.spelled(next)) {
                    return Ok(());
                }
                self.note_put(now, &step, base.unwrap_or(&ABSENT));
                self.push(now, Op::Put(step, self.value(now, next)?))
            }
            (Some(base), None) if is_whole => self.check(now, step, base, next),
            (None, None) if self.add_key_row(now, key, next) => Ok(()),
            (None, None) if is_whole => {
                self.push(now, Op::Insert(key.clone()))?;
                self.below(now, step, None, &ABSENT, next)
            }
            // A key that was added on both sides is overwritten. In JSON, both share the object.
            (None, Some(other)) if !now.shape.is_json() => self.overwrite(now, step, other, next),
            _ => self.below(now, step, there, base.unwrap_or(&ABSENT), next),
        }
    }
}

/// Data that is not complete may leave out fields.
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

fn entries_of(data: &Snapshot) -> Planned<&[(Value, Snapshot)]> {
    match data {
        Snapshot::Absent | Snapshot::Map(_) => Ok(data.entries()),
        _ => Err(BadValue.because("expected an object")),
    }
}

fn items_of(data: &Snapshot) -> Planned<&[Snapshot]> {
    match data {
        Snapshot::Absent => Ok(&[]),
        Snapshot::List(items, _) => Ok(items),
        _ => Err(BadValue.because("expected an array")),
    }
}

/// Takes back what [`Snapshot::to_value`] does to keys.
fn with_stored_keys<'d>(now: View<'_>, data: &'d Snapshot) -> Planned<Cow<'d, Snapshot>> {
    if cfg!(crdt_small) {
        // JavaScript passes keys as they are stored.
        return entries_of(data).map(|_| Cow::Borrowed(data));
    }

    let takes = |key: &Value| now.shape.shows_key(key);
    let number = |key: &Value| {
        // The Rust type of the keys spells it in another way.
        if let Some(Cow::Owned(own)) = now.shape.key_type.convert(key).filter(|own| **own != *key) {
            return Some(own);
        }
        let Value::Text(name) = key else { return None };
        let number = Value::Int(name.parse().ok()?);
        let is_meant = !takes(key) || takes(&number) && now.below(&Step::Key(number.clone())).is_some();
        (is_meant && name_of(&number).as_ref() == Some(name)).then_some(number)
    };

    let mut entries = Vec::new();
    match data {
        Snapshot::List(pairs, _) if !pairs.is_empty() && now.shape.keys == super::Keys::Any && !now.shape.is_json() => {
            for pair in pairs {
                let Ok([key, data]) = items_of(pair) else { return Err(BadValue.because("expected an object")) };
                entries.push((number(&key.to_value()).unwrap_or_else(|| key.to_value()), data.clone()));
            }
        }
        _ if entries_of(data)?.iter().all(|(key, _)| number(key).is_none()) => return Ok(Cow::Borrowed(data)),
        _ => data
            .entries()
            .iter()
            .for_each(|(key, data)| entries.push((number(key).unwrap_or(key.clone()), data.clone()))),
    }
    Ok(Cow::Owned(Snapshot::map(entries)))
}
