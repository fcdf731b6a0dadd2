//! Decodes and follows *ways*. A way is the path from a lasting handle to a place, encoded so that one call can carry
//! it and needs no handle for each step.
//!
//! ```text
//! way := (step type u8 · kind u32 · key bytes)*      kind and key as `pass` takes them
//! ```

use crdt_sync::crdt_core::changes::{Path, Step};
use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::types::record::{Name, Nodes};
use crdt_sync::crdt_core::{Node, Value};

use crate::code::Code;
use crate::convert::{self, In};
use crate::handle::{Name as HandleName, ROOT, kind_of};
use crate::read::Place;
use crate::replica::{Doc, spelled_key};
use crate::tables::StepType;

/// One step of a way.
struct Hop<'b> {
    of: StepType,
    kind: u32,
    key: &'b [u8],
}

impl<'b> Hop<'b> {
    /// Reads the next step of a way.
    fn read(from: &mut In<'b>) -> Result<Self, Code> {
        let of = StepType::of(from.u8()?.into()).ok_or(Code::BadBytes)?;
        Ok(Self { of, kind: from.u32()? as u32, key: from.bytes()? })
    }

    /// Decodes the key by the type of the step, and returns the step of a path.
    fn step(&self) -> Result<Step, Code> {
        Ok(match self.of {
            StepType::Field => Step::Field(str::from_utf8(self.key).map_err(|_| Code::BadValue)?.into()),
            StepType::Item => Step::Item { id: convert::dot(self.key)?, index: None },
            _ => Step::Key(convert::value(self.key)?),
        })
    }
}

/// The end of a way.
pub(crate) struct Reached<'s> {
    pub(crate) node: &'s Node,
    /// The number of steps from the root.
    pub(crate) depth: usize,
    /// Whether a key on the way has marks, which a write has to renew.
    pub(crate) has_marks: bool,
}

/// Returns the node of a kind under a key, or `None` if it may be part of a container of JSON. Such a container lies
/// beside a last-writer register with its *tag*, which says whether it shows. A map and an undo have to watch that
/// pair, so a write there must be an ordinary edit.
fn untagged<'s, K: Name>(nodes: &'s Nodes<K>, key: &K, kind: Kind) -> Option<&'s Node> {
    let has = |kind| nodes.stored(key, kind).is_some();
    let node = nodes.stored(key, kind)?;
    let is_tagged = match node {
        Node::OrMap(_) | Node::List(_) => has(Kind::LwwRegister),
        Node::LwwRegister(register) => {
            matches!(register.get(), Some(Value::List(_) | Value::Record(_))) && (has(Kind::OrMap) || has(Kind::List))
        }
        _ => false,
    };
    (!is_tagged).then_some(node)
}

impl Doc {
    /// Follows a way through the stored data without making handles, for the short path of overwrites. Returns `None`
    /// if nothing is there, or in a special case that needs handles, such as a key that is stored in another spelling.
    pub(crate) fn reach(&self, handle: u32, way: &[u8]) -> Option<Reached<'_>> {
        let mut reached = if handle == ROOT { None } else { Some(self.reach_lasting(handle)?) };
        let mut is_in_whole = self.handles.get(handle).ok()?.is_whole;
        let mut from = In::new(way);
        while !from.left().is_empty() {
            let hop = Hop::read(&mut from).ok()?;
            let (kind, is_whole) = kind_of(hop.kind).ok()?;
            let place = reached.as_ref().map_or_else(|| Place::Record(self.data()), |above| Place::of(above.node));
            let is_in_or_map = reached.as_ref().is_some_and(|above| above.node.kind() == Kind::OrMap);
            let is_marked = is_in_or_map && !is_in_whole && kind.has_key_marks();

            // An item of a list or a tree keeps its content under the single key `()`.
            let node = match (place, hop.of) {
                (Place::Record(record), StepType::Field) => record.stored(str::from_utf8(hop.key).ok()?, kind)?,
                (Place::List(list), StepType::Item) => {
                    untagged(list.data_of(convert::dot(hop.key).ok()?)?, &().into(), kind)?
                }
                (Place::Tree(tree), StepType::Item) => {
                    untagged(tree.data(convert::dot(hop.key).ok()?)?, &().into(), kind)?
                }
                (Place::Map(map), StepType::Key) => {
                    let key: Value = convert::value(hop.key).ok().filter(|key| spelled_key(map, key).is_none())?;
                    if is_in_whole {
                        // A whole map keeps each value as the item of a list under its key. `as_whole` returns the item
                        // that shows, unless the list is of another sort or the key was removed.
                        untagged(untagged(map, &key, Kind::List)?.as_whole()??, &().into(), kind)?
                    } else if is_marked && !map.is_created(&key, kind) {
                        // An ordinary edit creates the key, or gives it its first mark.
                        return None;
                    } else {
                        untagged(map, &key, kind)?
                    }
                }
                _ => return None,
            };

            let has_marks = is_marked || reached.as_ref().is_some_and(|above| above.has_marks);
            reached = Some(Reached { node, depth: reached.map_or(0, |above| above.depth) + 1, has_marks });
            is_in_whole = is_whole;
        }
        reached
    }

    /// Finds the node of a lasting handle. Returns `None` if it is not stored, or if anything but structs lies between
    /// it and the root.
    fn reach_lasting(&self, number: u32) -> Option<Reached<'_>> {
        // The numbers from `NEVER` on are those of temporary handles.
        if number >= crate::table::NEVER {
            return None;
        }
        let handle = self.handles.get(number).ok()?;
        let HandleName::Field(name) = &handle.name else { return None };
        if handle.parent == ROOT {
            return Some(Reached { node: self.data().stored(name, handle.kind)?, depth: 1, has_marks: false });
        }
        let Reached { node: Node::Record(record), depth, .. } = self.reach_lasting(handle.parent)? else { return None };
        Some(Reached { node: record.stored(name, handle.kind)?, depth: depth + 1, has_marks: false })
    }

    /// Makes a temporary handle for each step of a way, and returns the last.
    pub(crate) fn pass_way(&mut self, mut handle: u32, way: &[u8]) -> Result<u32, Code> {
        let mut from = In::new(way);
        while !from.left().is_empty() {
            let hop = Hop::read(&mut from)?;
            handle = self.pass(handle, hop.key, hop.kind)?;
        }
        Ok(handle)
    }

    /// Returns the path from the root to the end of a way, for a report.
    pub(crate) fn path_of_way(&self, handle: u32, way: &[u8]) -> Result<Path, Code> {
        let mut path = self.handles.path(handle)?;
        let mut from = In::new(way);
        while !from.left().is_empty() {
            path.push(Hop::read(&mut from)?.step()?);
        }
        Ok(path)
    }
}
