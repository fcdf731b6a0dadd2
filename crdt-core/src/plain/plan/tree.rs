//! Plans trees.
//!
//! As plain data, a tree is three *outlines*, one each for `root`, `bin` and `strays` (nodes whose parent is gone). An
//! outline lists `{ id, depth, data }` for each node, in depth-first order.
//!
//! The rule: nodes are matched by their ids alone. A node that the data has dropped from the base is removed, and one
//! with an unknown id, or with none, is created. A node is moved only if the data gives it another parent or order than
//! the base does, so the moves of others stay.
//!
//! ```text
//! base   a, with the children b and c
//! next   a, with the child b; then c
//! now    a, with the children b, c and d      somebody has added d
//! plan   move c to the root, behind a         d stays under a
//! ```
//!
//! Nothing here is recursive, as a tree may be deeper than the stack.

use alloc::vec;
use alloc::vec::Vec;

use super::list::indexes_of;
use super::positions::Positions;
use super::present::displaced;
use super::{Planned, Planner, entries_of, items_of};
use crate::Value;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::collections::align::{Index, rising};
use crate::collections::nested::Nested as _;
use crate::collections::ordered::{At, Ordered};
use crate::data::parent::{Parent, TOPS};
use crate::data::snapshot::{ABSENT, parse_id};
use crate::plain::PlainErrorKind::BadValue;
use crate::plain::{PlainError, Snapshot};
use crate::state::patch::{Op, Patch};
use crate::types::tree::DocumentTree;
use crate::types::view::{Stored, View, item};
use crate::visibility::ConflictKind;

/// A node of an outline, or one of the three tops. It refers to others by their indexes in [`parse_outlines`].
pub(super) struct OutlineNode<'d> {
    /// The node's id, or the name of a top. A new node gets its id when it is planned.
    id: Option<Parent>,
    /// The index of the parent. A top has its own index here.
    parent: usize,
    pub(super) children: Vec<usize>,
    /// `None` if the outline leaves the node's data out, which then stays as it is.
    pub(super) data: Option<&'d Snapshot>,
    /// The index in [`TOPS`] of the outline that lists it.
    pub(super) top: usize,
    /// Its index in that outline.
    pub(super) row: usize,
}

impl OutlineNode<'_> {
    /// Returns the id, unless this is a top or a node without one.
    pub(super) fn node_id(&self) -> Option<Dot> {
        if let Some(Parent::Node(id)) = self.id { Some(id) } else { None }
    }
}

/// Validates the outlines of a tree, and returns the three tops followed by all nodes, each after its parent.
pub(super) fn parse_outlines(data: &Snapshot) -> Planned<Vec<OutlineNode<'_>>> {
    if entries_of(data)?.len() > TOPS.iter().filter(|(name, _)| data.get(name).is_some()).count() {
        return Err(BadValue.because("a tree has only root, bin and strays"));
    }

    let new = |id, parent, data, top, row| OutlineNode { id, parent, children: Vec::new(), data, top, row };
    let mut nodes = (0..TOPS.len()).map(|top| new(Some(TOPS[top].1), top, None, top, 0)).collect::<Vec<_>>();
    let mut ids = DotSet::new();
    for (top, (name, _)) in TOPS.into_iter().enumerate() {
        // The path from the top down to the previous node. A node of depth n is a child of the nth entry.
        let mut ancestors = vec![top];
        for (row, node) in items_of(data.get(name).unwrap_or(&ABSENT))?.iter().enumerate() {
            let parts @ [id, depth, data] = ["id", "depth", "data"].map(|part| node.get(part));
            let id = id.and_then(id_of);

            // A malformed depth is treated as one that is too large.
            let depth = match depth {
                None => 0,
                Some(Snapshot::Scalar(Value::Int(depth))) => (*depth).try_into().unwrap_or(usize::MAX),
                Some(_) => usize::MAX,
            };
            let has_only_known_parts = || entries_of(node).map(<[_]>::len).ok() == Some(parts.iter().flatten().count());
            if depth >= ancestors.len() || !has_only_known_parts() {
                return Err(placed(BadValue.because("expected { id, depth, data }, behind its parent"), top, row));
            }

            if id.is_some_and(|id| !ids.insert(id)) {
                return Err(placed(
                    BadValue.because("this id is used twice: leave it out to make a copy of the node"),
                    top,
                    row,
                ));
            }

            ancestors.truncate(depth + 1);
            ancestors.push(nodes.len());
            nodes[ancestors[depth]].children.push(ancestors[depth + 1]);
            nodes.push(new(id.map(Parent::Node), ancestors[depth], data, top, row));
        }
    }
    Ok(nodes)
}

/// Parses the id of a node. Anything that is no id gives `None`, which makes the node a new one.
fn id_of(id: &Snapshot) -> Option<Dot> {
    match id {
        Snapshot::Scalar(Value::Text(id)) if cfg!(crdt_small) => parse_id(id),
        Snapshot::Scalar(Value::Text(id)) => id.parse().ok(),
        // As serde writes a dot.
        #[cfg(feature = "serde")]
        Snapshot::List(..) => id.deserialize().ok(),
        _ => None,
    }
}

/// Prefixes the path of an error with the name of an outline and a row in it.
fn placed(error: PlainError, top: usize, row: usize) -> PlainError {
    error.under(row.into()).under(TOPS[top].0.into())
}

/// Returns for each node of a base whether somebody may have moved it since, to another parent or among its siblings.
/// A node that is gone does not count. Nor does a stray, which has only lost its parent.
fn moved_since(tree: &DocumentTree, base: &[OutlineNode<'_>]) -> Vec<bool> {
    let mut was_moved = vec![false; base.len()];
    for OutlineNode { id: base_parent, children, .. } in base {
        // Compare the order of the children that still have this parent. `displaced` marks those that are out of order.
        let index = |id: Dot| if tree.parent(id) == *base_parent { tree.position(id) } else { None };
        let stored_indexes: Vec<_> = children.iter().map(|child| base[*child].node_id().and_then(index)).collect();
        for (child, is_displaced) in children.iter().zip(displaced(&stored_indexes)) {
            let parent = base[*child].node_id().and_then(|id| tree.parent(id));
            was_moved[*child] =
                parent.is_some_and(|parent| parent != Parent::Strays && (is_displaced || Some(parent) != *base_parent));
        }
    }
    was_moved
}

/// Returns the id of each node. Tops and new nodes get a placeholder, which no stored node has.
fn ids(nodes: &[OutlineNode<'_>]) -> Vec<Dot> {
    nodes.iter().map(|node| node.node_id().unwrap_or(Dot::known(Patch::NEW, 1))).collect()
}

/// The result of [`compare_with_base`].
pub(super) struct BaseOfNodes<'d> {
    /// For each stored node, its data in the base, or `None` if the base lacks the node.
    pub(super) data: Vec<Option<&'d Snapshot>>,
    /// True if somebody may have moved a node since the base.
    pub(super) has_moves: bool,
}

/// Looks up the stored `nodes` of the tree `now` in a base. A malformed base counts as empty.
pub(super) fn compare_with_base<'d>(now: View<'_>, nodes: &[(Dot, View<'_>)], base: &'d Snapshot) -> BaseOfNodes<'d> {
    let base = parse_outlines(base).unwrap_or_default();
    let base_indexes = indexes_of(&nodes.iter().map(|(id, _)| *id).collect::<Vec<_>>(), &ids(&base));
    let has_moves = matches!(now.stored, Stored::Tree(tree) if moved_since(tree, &base).contains(&true));
    let data = base_indexes.into_iter().map(|index| Some(base[index?].data.unwrap_or(&ABSENT))).collect();
    BaseOfNodes { data, has_moves }
}

/// The stored tree with the moves and creations that are planned so far.
struct Draft<'a> {
    tree: &'a DocumentTree,
    /// Each node that was moved or created, with its new parent. The plan does that once for a node.
    parents: Ordered<(Dot, Parent)>,
}

impl Draft<'_> {
    fn set_parent(&mut self, node: Dot, parent: Parent) {
        self.parents.insert(self.place_of(node), (node, parent));
    }

    fn place_of(&self, node: Dot) -> At {
        self.parents.find(|(other, _)| *other < node)
    }

    fn new_parent(&self, node: Dot) -> Option<Parent> {
        self.parents.get(self.place_of(node)).filter(|(other, _)| *other == node).map(|(_, parent)| *parent)
    }

    /// Returns the parent that a node will have, or `None` if there is no such node.
    fn parent(&self, node: Dot) -> Option<Parent> {
        self.new_parent(node).or_else(|| self.tree.parent(node))
    }

    /// Returns the stored children of a parent that the plan has not moved so far.
    fn unmoved_children(&self, parent: Parent) -> Vec<Dot> {
        self.tree.children(parent).filter(|child| self.new_parent(*child).is_none()).collect()
    }

    /// Returns true if `parent` is `node` or lies below it, so that moving `node` there would make a cycle.
    fn is_within(&self, parent: Parent, node: Dot) -> bool {
        let up = |at: &Parent| if let Parent::Node(id) = at { self.parent(*id) } else { None };
        core::iter::successors(Some(parent), up).any(|above| above == Parent::Node(node))
    }
}

/// The three versions of a tree, and how their nodes correspond.
struct Versions<'a> {
    now: View<'a>,
    tree: &'a DocumentTree,
    base_nodes: &'a [OutlineNode<'a>],
    base_ids: &'a [Dot],
    next_ids: &'a [Dot],
    /// For each of `next_ids`, its index in `base_ids`. Read it through [`source`](Self::source).
    base_indexes: &'a [Option<usize>],
    /// For each node of the base, whether somebody may have moved it since. All are false unless this is a save.
    was_moved: &'a [bool],
    /// The stored nodes that the data has dropped from the base.
    to_remove: &'a DotSet,
}

impl Versions<'_> {
    /// Returns the index in the base of a node of the data. Equal placeholder ids are no match.
    fn source(&self, next_index: usize) -> Option<usize> {
        self.base_indexes[next_index].filter(|index| self.base_nodes[*index].node_id().is_some())
    }

    /// Returns true if the plan removes the stored parent of a node.
    fn loses_parent(&self, id: Dot) -> bool {
        matches!(self.tree.parent(id), Some(Parent::Node(parent)) if self.to_remove.contains(parent))
    }
}

impl Planner {
    /// Plans the creations, moves and removals of a tree's nodes, and the edits of their data.
    pub(super) fn plan_tree(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let base_nodes = parse_outlines(base)?;
        let mut next_nodes = parse_outlines(next)?;
        let empty = DocumentTree::default();

        // Without ids in the base, each node would be there twice afterwards. The small build saves this check, as a
        // page's base is always a snapshot.
        if !cfg!(crdt_small) && base_nodes[TOPS.len()..].iter().any(|node| node.id.is_none()) {
            return Err(BadValue.because("the nodes of the base need their ids: pass them as they were read"));
        }

        let tree = if let Stored::Tree(tree) = now.stored { tree } else { &empty };
        let base_ids = ids(&base_nodes);
        self.name_own_nodes(now, &base_nodes, &mut next_nodes);
        let next_ids = ids(&next_nodes);
        let base_indexes = indexes_of(&next_ids, &base_ids);

        // An outline that the data leaves out stays, unless the data is complete. A node of another type stays too: it
        // reads as empty, so the caller has not seen its data.
        let mut to_remove = DotSet::new();
        for (node, next_index) in base_nodes.iter().zip(indexes_of(&base_ids, &next_ids)) {
            let is_dropped = next_index.is_none() && (now.is_complete || next.get(TOPS[node.top].0).is_some());
            let is_removed = |id: &Dot| is_dropped && tree.contains(*id) && !now.has_item_of_other_kind(*id);
            to_remove.extend(node.node_id().filter(is_removed));
        }

        let was_moved = if self.is_save { moved_since(tree, &base_nodes) } else { vec![false; base_nodes.len()] };
        let versions = Versions {
            now,
            tree,
            base_nodes: &base_nodes,
            base_ids: &base_ids,
            next_ids: &next_ids,
            base_indexes: &base_indexes,
            was_moved: &was_moved,
            to_remove: &to_remove,
        };
        self.note_losses_of_removed_nodes(&versions);

        // Parents come before their children, so a new parent has its id when they need it. Removals come last, when
        // the nodes that stay have left the removed subtrees.
        let mut draft = Draft { tree, parents: Ordered::default() };
        for parent_index in 0..next_nodes.len() {
            self.arrange_children(&versions, &mut next_nodes, parent_index, &mut draft)?;
        }

        if self.is_save {
            let sources = (TOPS.len()..next_nodes.len()).map(|index| Some(versions.source(index)? - TOPS.len()));
            let ids = ids(&next_nodes[TOPS.len()..]);

            // The provisional ids of new nodes ascend in the order of their creation.
            let is_new = |(_, id): &(usize, &Dot)| id.replica() == Patch::NEW;
            let added = Index::new(ids.iter().enumerate().filter(is_new).map(|(at, id)| (id.counter(), at)).collect());
            self.add_pairing(now, sources.collect(), ids, added.groups().map(|group| group[0].1).collect());
        }
        self.remove_nodes(&versions, &draft)
    }

    /// Gives their ids to the nodes that earlier saves of this form have created, and that the data has as new ones.
    fn name_own_nodes(&self, now: View<'_>, base_nodes: &[OutlineNode<'_>], next_nodes: &mut [OutlineNode<'_>]) {
        if self.own_items.is_empty() {
            return;
        }

        let base_ids = ids(base_nodes);
        let next_ids = ids(next_nodes);
        let base_rows = base_ids.iter().zip(base_nodes).map(|(id, node)| (*id, node.data.unwrap_or(&ABSENT)));
        let new_data = |index: usize| {
            let is_new = index >= TOPS.len() && now.below(&item(next_ids[index])).is_none();
            is_new.then(|| next_nodes[index].data.unwrap_or(&ABSENT))
        };

        // The placeholder of a node without an id finds a top, which has that placeholder too.
        let mut sources = indexes_of(&next_ids, &base_ids);
        for source in &mut sources {
            source.take_if(|index| *index < TOPS.len());
        }
        self.find_own_items(now.shape, &base_rows.collect::<Vec<_>>(), &new_data, &mut sources);
        for (node, source) in next_nodes.iter_mut().zip(sources) {
            if let Some(index) = source {
                node.id = base_nodes[index].id;
            }
        }
    }

    /// Records a loss for each node to remove that somebody has edited or moved since the base, or moved a node into.
    fn note_losses_of_removed_nodes(&mut self, versions: &Versions<'_>) {
        let Versions { now, tree, base_nodes, base_ids, was_moved, to_remove, .. } = *versions;

        // A move into a removed node cannot be made again, so that node is reported in its place.
        let mut move_targets = DotSet::new();
        for (id, _) in base_ids.iter().zip(was_moved).filter(|(_, was_moved)| **was_moved) {
            move_targets.extend(if let Some(Parent::Node(parent)) = tree.parent(*id) { Some(parent) } else { None });
        }

        for (index, id) in base_ids.iter().enumerate().filter(|(_, id)| to_remove.contains(**id)) {
            let loses_move = was_moved[index] || move_targets.contains(*id);
            self.note_loss_by_removal(now, &item(*id), base_nodes[index].data.unwrap_or(&ABSENT), loses_move);
        }
    }

    /// Plans the children that the data gives to one node or top: creates or moves each, and then plans its data.
    fn arrange_children(
        &mut self,
        versions: &Versions<'_>,
        next_nodes: &mut [OutlineNode<'_>],
        parent_index: usize,
        draft: &mut Draft<'_>,
    ) -> Planned {
        let Versions { now, base_nodes, next_ids, was_moved, .. } = *versions;
        // A new parent has got its id by now, as parents are planned before their children. So the fallback only spares
        // a panic.
        let parent = next_nodes[parent_index].id.unwrap_or(Parent::Strays);
        let children = core::mem::take(&mut next_nodes[parent_index].children);

        // No node can be moved among the strays, or below a node that somebody has removed.
        let accepts_moves =
            next_nodes[parent_index].node_id().map_or(parent != Parent::Strays, |id| draft.parent(id).is_some());

        let siblings = draft.unmoved_children(parent);
        let stored_indexes = indexes_of(&children.iter().map(|child| next_ids[*child]).collect::<Vec<_>>(), &siblings);
        let mut positions = Positions::new(siblings.len());

        // Of the children that the base has under this parent too, the longest subsequence in the same order stays.
        let has_same_parent = |base_index: &usize| base_nodes[base_nodes[*base_index].parent].id == Some(parent);
        let keeps_order =
            rising(&children.iter().map(|child| versions.source(*child).filter(has_same_parent)).collect::<Vec<_>>());

        for (nth, child) in children.into_iter().enumerate() {
            let OutlineNode { data, top, row, .. } = next_nodes[child];
            let id = next_ids[child];
            let base = versions.source(child).map(|index| base_nodes[index].data.unwrap_or(&ABSENT));
            let planned = match (base, now.below(&item(id))) {
                // Somebody has removed the node, and it stays removed.
                (Some(base), None) => self.plan_removed_child(now, item(id), base, data.unwrap_or(base)),

                // The node is new. If its parent is gone, it goes to the end of the root. Each top accepts it, even the
                // strays, so that a restored version reads as it did. `parse_outlines` puts the tops first.
                (None, None) => {
                    let (parent, index) = if accepts_moves || parent_index < TOPS.len() {
                        (parent, positions.put_next())
                    } else {
                        (Parent::Root, usize::MAX)
                    };
                    self.insert(now, parent, index, data.unwrap_or(&ABSENT)).map(|id| {
                        next_nodes[child].id = Some(Parent::Node(id));
                        draft.set_parent(id, parent);
                    })
                }

                // The node is stored. It moves if the caller has moved it, or if it would go with its stored parent.
                (_, Some(there)) => {
                    let needs_move = !keeps_order[nth] || versions.loses_parent(id);
                    if needs_move && accepts_moves && !draft.is_within(parent, id) {
                        // This overwrites somebody else's move, which is a loss. If that move led into a node that the
                        // plan removes, the loss of that node reports it.
                        if versions.source(child).is_some_and(|index| was_moved[index]) && !versions.loses_parent(id) {
                            self.add_loss(ConflictKind::Moved, Some(&item(id)), None);
                        }
                        if let Some(stored_index) = stored_indexes[nth] {
                            positions.take_out(stored_index);
                        }
                        self.push(now, Op::Move(id, parent, positions.put_next()))?;
                        draft.set_parent(id, parent);
                    } else if let Some(stored_index) = stored_indexes[nth] {
                        positions.keep(stored_index);
                    }

                    match (base, data) {
                        (_, None) => Ok(()),
                        (Some(base), Some(data)) => self.plan_child(now, item(id), Some(there), base, data),
                        // The base lacks the node, so nothing tells what the caller has changed. All its data is
                        // replaced.
                        (None, Some(data)) => self.overwrite(now, item(id), there, data),
                    }
                }
            };
            planned.map_err(|error| placed(error.under("data".into()), top, row))?;
        }
        Ok(())
    }

    /// Removes the nodes that the data has dropped, after moving their other children to the end of the root.
    fn remove_nodes(&mut self, versions: &Versions<'_>, draft: &Draft<'_>) -> Planned {
        let Versions { now, to_remove, .. } = *versions;

        // Others may have put nodes below these since the base.
        let children = to_remove.iter().through(|id| draft.unmoved_children(Parent::Node(id)));
        for child in children.filter(|child| !to_remove.contains(*child)) {
            self.push(now, Op::Move(child, Parent::Root, usize::MAX))?;
        }

        // A removal takes the whole subtree, so only the topmost nodes need one.
        to_remove
            .iter()
            .filter(|id| !versions.loses_parent(*id))
            .try_for_each(|id| self.push(now, Op::Remove(item(id))))
    }
}
