//! A tree with ordered children in each library. Both put off work until a read, so a merge and a load end with one.

use super::ours::writer;
use crate::Who;
use crate::replica::{Replica, Stored, TreeEdit, lent};
use crdt_core::clocks::Dot;
use crdt_core::types::tree::Parent;
use crdt_core::{Causal, LwwRegister, Merge, Tree, Writer};
use loro::{ExportMode, LoroDoc, LoroTree, TreeID, TreeParentId};
use std::hint::black_box;

type State = Causal<Tree<LwwRegister<u64>>>;

pub struct Ours {
    tree: State,
    writer: Writer,
    nodes: Vec<Dot>,
}

impl Ours {
    fn read(self) -> Self {
        black_box(self.tree.child_count(Parent::Root));
        self
    }
}

impl Replica for Ours {
    const WHO: Who = Who::Ours;
    type Edit = TreeEdit;
    type State = State;

    fn new(id: u64) -> Self {
        Self { tree: Causal::new(), writer: writer(id), nodes: Vec::new() }
    }

    fn fork(&self, id: u64) -> Self {
        Self { tree: self.state(), writer: writer(id), nodes: self.nodes.clone() }.read()
    }

    fn edit(&mut self, edit: &TreeEdit) {
        let nodes = &mut self.nodes;
        let (TreeEdit::Create { parent } | TreeEdit::Move { parent, .. }) = edit;
        let parent = parent.map_or(Parent::Root, |parent| Parent::Node(nodes[parent]));
        black_box(&self.tree.edit(&mut self.writer, |tree| match edit {
            TreeEdit::Create { .. } => nodes.push(tree.create(parent, 0).expect("the parent exists")),
            TreeEdit::Move { node, .. } => tree.move_to(nodes[*node], parent, 0).expect("no cycle"),
        }));
    }

    fn state(&self) -> State {
        self.tree.clone()
    }

    fn merge(&mut self, other: &mut Option<State>) {
        self.tree.merge(lent(other));
        black_box(self.tree.child_count(Parent::Root));
    }
}

impl Stored for Ours {
    fn encode(&self) -> Vec<u8> {
        self.tree.encode()
    }

    fn decode(bytes: &[u8]) -> Self {
        Self { tree: Causal::decode(bytes).expect("its own bytes"), ..Self::new(9) }.read()
    }
}

/// Its bytes hold the whole history.
pub struct Loro {
    doc: LoroDoc,
    tree: LoroTree,
    nodes: Vec<TreeID>,
}

impl Loro {
    fn import(&self, bytes: &[u8]) {
        self.doc.import(bytes).expect("its own bytes");
        black_box(self.tree.children_num(TreeParentId::Root));
    }
}

impl Replica for Loro {
    const WHO: Who = Who::Loro;
    type Edit = TreeEdit;
    type State = Vec<u8>;

    fn new(id: u64) -> Self {
        let doc = LoroDoc::new();
        doc.set_peer_id(id).expect("a new document may take any id");
        let tree = doc.get_tree("tree");
        tree.enable_fractional_index(0);
        Self { doc, tree, nodes: Vec::new() }
    }

    fn fork(&self, id: u64) -> Self {
        let fork = Self { nodes: self.nodes.clone(), ..Self::new(id) };
        fork.import(&self.state());
        fork
    }

    fn edit(&mut self, edit: &TreeEdit) {
        let (TreeEdit::Create { parent } | TreeEdit::Move { parent, .. }) = edit;
        let parent = parent.map(|parent| self.nodes[parent]);
        match edit {
            TreeEdit::Create { .. } => self.nodes.push(self.tree.create_at(parent, 0).expect("the parent exists")),
            TreeEdit::Move { node, .. } => self.tree.mov_to(self.nodes[*node], parent, 0).expect("no cycle"),
        }
        self.doc.commit();
    }

    fn state(&self) -> Vec<u8> {
        self.doc.export(ExportMode::all_updates()).expect("a readable document")
    }

    fn merge(&mut self, other: &mut Option<Vec<u8>>) {
        self.import(lent(other).as_slice());
    }
}

impl Stored for Loro {
    fn encode(&self) -> Vec<u8> {
        self.doc.export(ExportMode::Snapshot).expect("a readable document")
    }

    fn decode(bytes: &[u8]) -> Self {
        let new = Self::new(9);
        new.import(bytes);
        new
    }
}
