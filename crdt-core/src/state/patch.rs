//! A patch: the edits that the planner has chosen to turn stored data into some plain data.
//!
//! All decisions are made, so applying a patch only calls the cursors. Each edit is an [`Op`] with a path. A
//! [`Writing`] carries it down from the root, and each store takes one step off the path. New items may come as
//! [rows](crate::state::rows), which hold their data in one buffer.
//!
//! An item of a list or a node of a tree keeps its data in a map whose only key is null.

use alloc::vec::Vec;

use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::data::change::{Path, Splice, Step};
use crate::data::parent::Parent;
use crate::data::shape::Shape;
use crate::state::rows::{Rows, Times};
use crate::state::store::DotStore;
use crate::{Edit, EditError, ReplicaId, Timestamp, Value};

/// The error for a patch that was planned for another type of store.
pub(crate) const UNFIT: EditError = EditError::NoSuchNode;

/// One edit of one place.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Op {
    /// Counts.
    Add(i64),
    /// Switches a flag.
    Flag(bool),
    /// Writes or clears a register.
    Write(Option<Value>),
    /// Edits a text.
    Splice(Vec<Splice>),
    /// Adds an element to a set, a key to a whole map, or a sibling to an `MvRegister`.
    Insert(Value),
    /// Replaces a value of an `LwwMap` or of JSON.
    Put(Step, Value),
    /// Writes one number into each item of an array of JSON, all with one timestamp.
    Tuple(Vec<Value>),
    /// Removes an element, a key, an item or a node.
    Remove(Step),
    /// Makes an item or a node at an index, or at the end if that is nearer. Only in JSON does it have this value at once.
    Create(Parent, usize, Value),
    /// Makes items or nodes with their data, the first one at an index as above. Or it adds keys that a map lacks.
    Rows(Parent, usize, Rows),
    /// Gives an empty item its data.
    Fill(Rows),
    /// Moves an item or a node, to an index as above.
    Move(Dot, Parent, usize),
    /// The caller turns a rich text into another one. Both are [numbered](crate::plain::Snapshot::Foreign), unless they are empty.
    Foreign(Option<usize>, Option<usize>),
    /// Writes nothing. The data changes an item that was removed since its base, to this.
    Dropped(Step, Value),
    /// Makes those edits in a rich text that turn the first blocks into the second.
    #[cfg(not(crdt_small))]
    Blocks([Vec<crate::types::rich_text::blocks::Block>; 2]),
}

impl Op {
    /// Returns where it makes its first item or node, if it makes any.
    #[must_use]
    pub fn creation(&self) -> Option<(Parent, usize)> {
        match self {
            Self::Create(parent, index, _) => Some((*parent, *index)),
            Self::Rows(parent, index, rows) if rows.tag().has_ids() => Some((*parent, *index)),
            _ => None,
        }
    }

    /// Returns how many timestamps it takes in a place of this shape.
    #[must_use]
    pub fn stamps(&self, shape: &Shape) -> u64 {
        match self {
            Self::Rows(.., rows) | Self::Fill(rows) => rows.stamps(),
            _ => u64::from(shape.is_json() || matches!(shape.kind(), Some(Kind::LwwRegister | Kind::LwwMap))),
        }
    }
}

/// An edit, and its place.
pub type Write = (Path, Op);

/// Edits in order. The nth item that they create has the id `NEW:n` in them.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Patch {
    /// The edits.
    pub writes: Vec<Write>,
}

/// Which remains of removed containers a write drops from a [`Json`](crate::Json). Their bytes do not say that they are remains.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Sweep {
    /// None.
    Never,
    /// Those whose tag this replica saw go.
    Witnessed,
    /// Also all inside other containers. That needs edits to arrive after their causes.
    Nested,
}

/// An edit on its way down to its place.
#[derive(Clone, Copy, Debug)]
pub struct Writing<'w> {
    pub(crate) shape: &'w Shape,
    pub(crate) path: &'w [Step],
    pub(crate) op: &'w Op,
    pub(crate) times: Times,
    pub(crate) sweep: Sweep,
    /// It is at the map of one key in which an item keeps its data.
    pub(crate) is_at_item: bool,
}

impl<'w> Writing<'w> {
    /// Begins at a store of this shape. If the edit takes several timestamps, this is the first.
    #[must_use]
    pub fn new(shape: &'w Shape, (path, op): &'w Write, stamp: Timestamp, sweep: Sweep) -> Self {
        Self { shape, path, op, times: Times { first: stamp, are_rising: true }, sweep, is_at_item: false }
    }

    /// The rest of the way, if it leads into this field.
    #[must_use]
    pub fn in_field(self, name: &str, kind: Kind) -> Option<Self> {
        self.path.first().filter(|step| matches!(step, Step::Field(field) if field == name))?;
        self.below().map(|(_, rest)| rest).filter(|rest| rest.shape.kind() == Some(kind))
    }

    /// Takes one step down. Returns the name or key of that step, and the edit for the store there. The data of an item
    /// lies under the key null, which the path does not name.
    pub(crate) fn below(self) -> Option<(Value, Self)> {
        if self.is_at_item {
            return Some((Value::Null, Self { is_at_item: false, ..self }));
        }
        let (step, path) = self.path.split_first()?;
        Some((step.clone().into_value(), Self { shape: self.shape.below(step)?, path, ..self }))
    }

    /// Returns the timestamp of an edit that takes one.
    pub(crate) fn stamp(self) -> Timestamp {
        self.times.first
    }

    /// Returns the rows of the edit, if it has arrived at its map and adds them there as new keys. Filling an empty
    /// item counts as such, as that adds the only key of the item's map.
    pub(crate) fn new_keys(self) -> Option<&'w Rows> {
        match self.op {
            _ if !self.path.is_empty() => None,
            // Rows with ids are the items of a list or the nodes of a tree, and no keys.
            Op::Rows(.., rows) if !self.is_at_item && !rows.tag().has_ids() => Some(rows),
            Op::Fill(rows) if self.is_at_item => Some(rows),
            _ => None,
        }
    }

    /// Makes the edit in the store that it begins at, and adds the ids of the items that it makes to `created`.
    fn apply<S: DotStore>(self, edit: &mut Edit<'_, S>, created: &mut Vec<Dot>) -> Result<(), EditError> {
        // Only the rows of a list or a tree, which are those with ids, may need several writes. An array of JSON
        // handles that by itself. `write_plain` passes the edit down its path, and makes it there.
        let (mut rows, parent, mut index) = match self.op {
            Op::Rows(parent, index, rows) if rows.tag().has_ids() && !rows.tag().is_json() => {
                (rows.clone(), *parent, *index)
            }
            // These return the first dot of their rows, which is not recorded as a created item.
            Op::Rows(..) | Op::Fill(_) => return S::write_plain(edit, self).map(drop),
            _ => return S::write_plain(edit, self).map(|id| created.extend(id)),
        };

        // A list declines rows that it cannot place together at the index, and returns `None`. Inserting a single item
        // makes room, as only that may move its neighbours.
        let mut times = self.times;
        while rows.count() > 0 {
            let all = Op::Rows(parent, index, rows.clone());
            if let Some(first) = S::write_plain(edit, Writing { op: &all, times, ..self })? {
                created.extend(rows.ids(first));
                break;
            }

            // Create the first item empty, fill it, and try again with the others.
            let (content, rest) = rows.split_first().ok_or(UNFIT)?;
            let id = S::write_plain(edit, Writing { op: &Op::Create(parent, index, Value::Null), ..self })?;
            let id = id.ok_or(UNFIT)?;
            created.push(id);

            let stamps = content.stamps();
            let path = [self.path, &[Step::Item { id, index: None }]].concat();
            S::write_plain(edit, Writing { path: &path, op: &Op::Fill(content), times, ..self })?;
            rows = rest;
            index = index.saturating_add(1);
            times = times.after(stamps);
        }
        Ok(())
    }

    /// Takes the step into the item or node that the path begins with, which must be there. The result is at the item's
    /// map of one key, which the next `below` enters.
    pub(crate) fn in_item(self) -> Self {
        Self { shape: self.shape.item(), path: &self.path[1..], is_at_item: true, ..self }
    }
}

impl Patch {
    /// Stands for the writer in the ids of new items.
    pub const NEW: ReplicaId = ReplicaId::from_u128(u128::MAX - 1);

    /// Makes the edits in the store that they were planned for.
    ///
    /// # Errors
    /// If a running total overflows, or the shape is not that of the store. Earlier edits have been made then.
    pub fn apply<S: DotStore>(
        self,
        edit: &mut Edit<'_, S>,
        shape: &Shape,
        stamp: Timestamp,
        sweep: Sweep,
    ) -> Result<(), EditError> {
        let times = Times { first: stamp, are_rising: false };
        let mut created = Vec::new();
        for mut write in self.writes.into_iter().filter(|(_, op)| !matches!(op, Op::Dropped(..))) {
            Self::rename(&mut write, &created);
            Writing { times, ..Writing::new(shape, &write, stamp, sweep) }.apply(edit, &mut created)?;
        }
        Ok(())
    }

    /// Makes one edit of a patch. `created` has the ids of the items that the patch has made so far.
    ///
    /// If the edit takes several [timestamps](Op::stamps), they rise from this one.
    ///
    /// # Errors
    /// As [`apply`](Self::apply).
    pub fn apply_one<S: DotStore>(
        edit: &mut Edit<'_, S>,
        shape: &Shape,
        (write, stamp): (&mut Write, Timestamp),
        created: &mut Vec<Dot>,
        sweep: Sweep,
    ) -> Result<(), EditError> {
        Self::rename(write, created);
        Writing::new(shape, write, stamp, sweep).apply(edit, created)
    }

    /// Gives the new items that an edit names their ids.
    pub fn rename((path, op): &mut Write, created: &[Dot]) {
        let rename = |id: &mut Dot| {
            if id.replica() == Self::NEW {
                *id = created.get(id.counter() as usize - 1).copied().unwrap_or(*id);
            }
        };
        for step in path {
            if let Step::Item { id, .. } = step {
                rename(id);
            }
        }
        if let Op::Create(Parent::Node(id), ..) | Op::Rows(Parent::Node(id), ..) | Op::Move(_, Parent::Node(id), _) = op
        {
            rename(id);
        }
    }
}

/// The id of the item or node that was created, or the first dot of rows.
///
/// Rows of a list or a tree give `None` if they cannot all follow that dot at their index. Then nothing was written. An array of
/// JSON makes room by itself, and gives `None` after it has done so.
pub(crate) type Written = Result<Option<Dot>, EditError>;
