//! Trees, with their functions of the seam.

use crdt_sync::crdt_core::Edit;
use crdt_sync::crdt_core::clocks::Dot;
use crdt_sync::crdt_core::codec::Kind;
use crdt_sync::crdt_core::types::tree::{DocumentTree, Parent};
use wasm_bindgen::prelude::wasm_bindgen;

use crate::code::Code;
use crate::convert::{self, Out};
use crate::edit::Op;
use crate::read::Place;
use crate::replica::Doc;
use crate::seam::{bytes, number, with_draft};
use crate::tables::{Top, TreeAction, TreeQuestion};

/// The parents that are no nodes, by their numbers.
const TOPS: [(Top, Parent); 3] = [(Top::Root, Parent::Root), (Top::Bin, Parent::Bin), (Top::Strays, Parent::Strays)];

#[derive(Clone, Copy)]
pub(crate) enum TreeOp {
    Create(Parent, usize),
    /// Without an index, the node becomes the last child.
    Move(Dot, Parent, Option<usize>),
    Trash(Dot),
    Restore(Dot),
    Remove(Dot),
    EmptyBin,
}

/// Changes the shape of a tree. A move to the index −1 makes the node the last child.
#[wasm_bindgen]
pub fn tree_edit(doc: u32, handle: u32, action: u32, node: &[u8], parent: &[u8], index: f64) -> f64 {
    number(with_draft(doc, |doc| {
        let node = convert::dot(node);
        let parent = parent_of(parent);
        let op = match TreeAction::of(action).ok_or(Code::Schema)? {
            TreeAction::Create => TreeOp::Create(parent?, index as usize),
            TreeAction::Move => TreeOp::Move(node?, parent?, (index >= 0.0).then_some(index as usize)),
            TreeAction::Trash => TreeOp::Trash(node?),
            TreeAction::Restore => TreeOp::Restore(node?),
            TreeAction::Remove => TreeOp::Remove(node?),
            TreeAction::EmptyBin => TreeOp::EmptyBin,
        };
        let changed = doc.edit(handle, &Op::Tree(op))?;
        Ok(doc.created(handle, op)?.map_or(changed.into(), |node| node.counter() as f64))
    }))
}

/// Answers a question about a node, or about a parent that is none.
#[wasm_bindgen]
pub fn tree_read(doc: u32, handle: u32, question: u32, about: &[u8]) -> Vec<u8> {
    bytes(|out| {
        with_draft(doc, |doc| {
            let Some(tree) = doc.tree(handle)? else { return Ok(()) };
            match (TreeQuestion::of(question).ok_or(Code::Schema)?, parent_of(about)?) {
                (TreeQuestion::Count, parent) => out.u32(tree.child_count(parent)),
                (TreeQuestion::Children, parent) => {
                    for node in tree.children(parent) {
                        out.dot(node);
                    }
                }
                (TreeQuestion::Place, Parent::Node(node)) => {
                    write_parent(tree.parent(node), out);
                    if let Some(index) = tree.position(node) {
                        out.u32(index);
                    }
                }
                (TreeQuestion::Top, Parent::Node(node)) => write_parent(tree.top(node), out),
                _ => {}
            }
            Ok(())
        })
    })
}

/// Decodes a parent: the id of a node, or one byte for the root, the bin of trashed nodes, or the strays, whose parent
/// is gone.
pub(crate) fn parent_of(bytes: &[u8]) -> Result<Parent, Code> {
    match bytes {
        [top] => TOPS.iter().find(|it| it.0 as u8 == *top).map(|it| it.1).ok_or(Code::BadBytes),
        node => convert::dot(node).map(Parent::Node),
    }
}

/// Encodes a parent as the tag of a [`Top`], followed by the id if it is a node. Writes nothing for `None`.
fn write_parent(parent: Option<Parent>, out: &mut Out) {
    let Some(parent) = parent else { return };
    out.u8(TOPS.iter().find(|it| it.1 == parent).map_or(Top::Node, |it| it.0) as u8);
    if let Parent::Node(node) = parent {
        out.dot(node);
    }
}

pub(crate) fn edit(tree: &mut Edit<'_, DocumentTree>, op: &Op<'_>) -> Result<(), Code> {
    match *op {
        Op::Tree(TreeOp::Create(Parent::Strays, _)) => _ = tree.create_stray()?,
        Op::Tree(TreeOp::Create(parent, index)) => _ = tree.create(parent, index)?,
        Op::Tree(TreeOp::Move(node, parent, index)) => {
            let last = |tree: &DocumentTree| tree.child_count(parent) - usize::from(tree.parent(node) == Some(parent));
            tree.move_to(node, parent, index.or_else(|| tree.view().map(last)).unwrap_or(0))?
        }
        Op::Tree(TreeOp::Trash(node)) => tree.trash(node)?,
        Op::Tree(TreeOp::Restore(node)) => tree.restore(node)?,
        Op::Tree(TreeOp::Remove(node)) => _ = tree.remove(node),
        Op::Tree(TreeOp::EmptyBin) => tree.empty_bin(),
        Op::Clear(_) => tree.clear(),
        _ => return Err(Code::Schema),
    }
    Ok(())
}

impl Doc {
    pub(crate) fn tree(&self, handle: u32) -> Result<Option<&DocumentTree>, Code> {
        Ok(if let Some(Place::Tree(tree)) = self.place_of(handle, |kind| kind == Kind::Tree)? {
            Some(tree)
        } else {
            None
        })
    }

    /// Returns the id of the node that `op` has just created, or `None` if it is no creation.
    fn created(&self, handle: u32, op: TreeOp) -> Result<Option<Dot>, Code> {
        let TreeOp::Create(parent, index) = op else { return Ok(None) };
        Ok(self.tree(handle)?.and_then(|tree| match parent {
            // Strays are ordered by id and not by index. The new one has this writer's highest id among them.
            Parent::Strays => tree.children(parent).filter(|node| node.replica() == self.writer()).max(),
            _ => tree.child(parent, index),
        }))
    }
}
