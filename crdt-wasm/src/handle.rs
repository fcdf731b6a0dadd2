//! Handles: the numbers by which JavaScript names the places of a document.
//!
//! A handle has a parent, a name in that parent, and a kind. An *open* handle lasts as long as the document. A
//! *passing* one is temporary. The *way* of a handle is the chain of handles from the root to it.

use std::collections::BTreeMap;

use crdt_sync::crdt_core::Value;
use crdt_sync::crdt_core::changes::{Path, Step};
use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::codec::{Canonical, Kind};
use crdt_sync::crdt_core::plain::{Shape, Type};

use crate::code::Code;
use crate::convert::Out;
use crate::table::NEVER;

/// The root of a document.
pub(crate) const ROOT: u32 = 0;

/// The parent of a handle that has no number itself. It names no place.
const UNNUMBERED: u32 = u32::MAX;

/// How deep containers may lie in each other.
const DEPTH_MAX: usize = 32;

/// Added to the kind of a map whose items are whole.
const WHOLE: u32 = 0x100;

/// Decodes the number by which JavaScript names a kind. Returns the kind, and whether it is a map of whole
/// items.
pub(crate) fn kind_of(number: u32) -> Result<(Kind, bool), Code> {
    let is_whole = number == Kind::OrMap as u32 + WHOLE;
    let code = if is_whole { number - WHOLE } else { number };
    let kind = Kind::KNOWN.iter().copied().find(|known| *known as u32 == code).ok_or(Code::Schema)?;
    Ok((kind, is_whole))
}

/// What a place is called in its parent.
#[derive(Clone, PartialEq)]
pub(crate) enum Name {
    Field(String),
    Key(Value),
    /// An item of a list, by its id.
    Item(Dot),
}

impl Name {
    pub(crate) fn step(&self) -> Step {
        match self {
            Self::Field(name) => Step::Field(name.clone()),
            Self::Key(key) => Step::Key(key.clone()),
            Self::Item(id) => Step::Item { id: *id, index: None },
        }
    }

    fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Field(name) => name.as_bytes().to_vec(),
            Self::Key(key) => key.encode(),
            Self::Item(id) => bytes_of(*id),
        }
    }
}

fn bytes_of(id: Dot) -> Vec<u8> {
    let mut out = Out::default();
    out.dot(id);
    out.into_bytes()
}

type Index = BTreeMap<(u32, Vec<u8>, Kind), u32>;

/// One place.
#[derive(Clone)]
pub(crate) struct Handle {
    pub(crate) parent: u32,
    pub(crate) name: Name,
    pub(crate) kind: Kind,
    /// Whether it is a map of whole items, and whether it is an item of one.
    pub(crate) is_whole: bool,
    pub(crate) in_whole: bool,
    depth: usize,
    /// Whether it stands under a key, so that it can be removed.
    below_map: bool,
}

impl Handle {
    /// Builds the handle of a child, given the number of this one. Refuses a child that lies too deep, or that cannot
    /// be removed but would stand below a key or an item.
    fn child(&self, number: u32, name: Name, kind: Kind, is_whole: bool) -> Result<Self, Code> {
        let below_map = self.below_map || matches!(self.kind, Kind::OrMap | Kind::List | Kind::Tree);
        let depth = self.depth + 1;
        if below_map && !kind.is_removable() && kind != Kind::Record || depth > DEPTH_MAX {
            return Err(Code::Schema);
        }
        Ok(Self { parent: number, name, kind, is_whole, in_whole: self.is_whole, depth, below_map })
    }
}

/// Converts a chain of handles into the path of its last one.
pub(crate) fn path_of(way: &[&Handle]) -> Path {
    way.iter().map(|handle| handle.name.step()).collect()
}

/// The places of one document that have numbers.
pub(crate) struct Handles {
    /// Those of the schema. They last as long as the document.
    open: Vec<Handle>,
    /// By parent, name in bytes, and kind.
    index: Index,
    /// Places that are named for what comes next, each in the one before it. Their numbers begin at `NEVER`.
    passing: Vec<Handle>,
}

impl Handles {
    pub(crate) fn new() -> Self {
        let name = Name::Field(String::new());
        let root = Handle {
            parent: ROOT,
            name,
            kind: Kind::Record,
            is_whole: false,
            in_whole: false,
            depth: 0,
            below_map: false,
        };
        Self { open: vec![root], index: Index::new(), passing: Vec::new() }
    }

    pub(crate) fn get(&self, number: u32) -> Result<&Handle, Code> {
        let handle = match number.checked_sub(NEVER) {
            Some(at) => self.passing.get(at as usize),
            None => self.open.get(number as usize),
        };
        handle.ok_or(Code::Disposed)
    }

    /// A number for a child that is good until the next one is asked for that is not below it.
    pub(crate) fn pass(&mut self, parent: u32, name: Name, kind: Kind, is_whole: bool) -> Result<u32, Code> {
        let handle = self.get(parent)?.child(parent, name, kind, is_whole)?;
        self.passing.truncate(parent.checked_sub(NEVER).map_or(0, |at| at as usize + 1));
        self.passing.push(handle);
        // No deeper than `DEPTH_MAX`.
        Ok(NEVER + self.passing.len() as u32 - 1)
    }

    /// The lasting handle of a child.
    pub(crate) fn open(&mut self, parent: u32, name: Name, kind: Kind, is_whole: bool) -> Result<u32, Code> {
        let handle = self.get(parent)?.child(parent, name, kind, is_whole)?;
        let key = (parent, handle.name.to_bytes(), kind);
        if let Some(number) = self.index.get(&key) {
            return Ok(*number);
        }
        let number = self.open.len() as u32;
        self.open.push(handle);
        self.index.insert(key, number);
        Ok(number)
    }

    /// Returns the way of a path from the root, with the kinds that the schema gives its steps.
    ///
    /// Its handles get no numbers. So the passing handle that JavaScript has given to the running call keeps its place.
    pub(crate) fn way_to(&self, mut shape: &Shape, path: &[Step]) -> Result<Vec<Handle>, Code> {
        let root = self.get(ROOT)?;
        let mut way = Vec::new();
        for step in path {
            shape = shape.below(step).ok_or(Code::Schema)?;
            let name = match step {
                Step::Field(name) => Name::Field(name.clone()),
                Step::Item { id, .. } => Name::Item(*id),
                step => Name::Key(step.clone().into_value()),
            };
            let kind = shape.kind().ok_or(Code::Schema)?;
            let is_whole = shape.of == Type::WholeMap;
            way.push(way.last().unwrap_or(root).child(UNNUMBERED, name, kind, is_whole)?);
        }
        Ok(way)
    }

    /// The way from the root, without the root.
    pub(crate) fn way(&self, number: u32) -> Result<Vec<&Handle>, Code> {
        let mut way = Vec::with_capacity(self.get(number)?.depth);
        let mut next = number;
        while next != ROOT {
            let handle = self.get(next)?;
            way.push(handle);
            next = handle.parent;
        }
        way.reverse();
        Ok(way)
    }

    pub(crate) fn path(&self, number: u32) -> Result<Path, Code> {
        Ok(path_of(&self.way(number)?))
    }

    /// Shortens the path of a change for JavaScript. Returns the deepest open handle on it, and the number of steps to
    /// that.
    ///
    /// Several children of different kinds may have one name, and a path does not say which is meant. So the next step
    /// selects the kind, and for the last step `fits` does.
    pub(crate) fn resolve(&self, path: &[Step], fits: impl Fn(Kind) -> bool) -> (u32, usize) {
        let mut at = ROOT;
        let mut taken = 0;
        while taken < path.len() {
            let bytes = match &path[taken] {
                Step::Field(name) => name.as_bytes().to_vec(),
                Step::Key(key) => key.encode(),
                Step::Item { id, .. } => bytes_of(*id),
                Step::Element(_) => break,
            };

            // Scan the children with this name, from the lowest kind on, which is `GCounter`.
            let next = path.get(taken + 1);
            let children = self.index.range((at, bytes.clone(), Kind::GCounter)..);
            let mut children = children.take_while(|((parent, name, _), _)| *parent == at && *name == bytes);
            let child = children.find(|((.., kind), _)| match next {
                None => fits(*kind),
                Some(Step::Field(_)) => *kind == Kind::Record,
                Some(Step::Key(_)) => matches!(kind, Kind::OrMap | Kind::GMap | Kind::LwwMap),
                Some(Step::Element(_)) => matches!(kind, Kind::GSet | Kind::OrSet | Kind::RwSet),
                Some(Step::Item { .. }) => matches!(kind, Kind::List | Kind::Tree),
            });

            let Some((_, child)) = child else { break };
            at = *child;
            taken += 1;
        }
        (at, taken)
    }
}
