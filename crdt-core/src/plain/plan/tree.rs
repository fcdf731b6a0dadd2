//! Trees. Nodes go by their ids. Nothing here calls itself, as a tree may be deeper than the stack.

use alloc::vec;
use alloc::vec::Vec;

use super::list::{Row, indexes_of};
use super::present::displaced;
use super::{Planned, Planner, entries_of, items_of};
use crate::collections::nested::Nested as _;
use crate::collections::small::BTreeMap;
use crate::data::snapshot::ABSENT;
use crate::plain::PlainErrorKind::BadValue;
use crate::plain::{Op, Patch, PlainError, Snapshot, Stored, TOPS, View, parse_id, rising};
use crate::types::view::item;
use crate::{ConflictKind, DocumentTree, Dot, DotSet, Parent, Value};

/// A node of an outline, or one of the three tops.
pub(super) struct Listed<'d> {
    /// A new node gets its id when it is planned.
    id: Option<Parent>,
    parent: usize,
    pub(super) children: Vec<usize>,
    pub(super) data: Option<&'d Snapshot>,
    /// Where it stands in the data.
    top: usize,
    row: usize,
}

impl Listed<'_> {
    fn node(&self) -> Option<Dot> {
        if let Some(Parent::Node(id)) = self.id { Some(id) } else { None }
    }
}

/// The tops, and then each node behind its parent.
pub(super) fn listed(data: &Snapshot) -> Planned<Vec<Listed<'_>>> {
    if entries_of(data)?.len() > TOPS.iter().filter(|(name, _)| data.get(name).is_some()).count() {
        return Err(BadValue.because("a tree has only root, bin and strays"));
    }

    let new = |id, parent, data, top, row| Listed { id, parent, children: Vec::new(), data, top, row };
    let mut all = (0..3).map(|top| new(Some(TOPS[top].1), top, None, top, 0)).collect::<Vec<_>>();
    let mut ids = DotSet::new();
    for (top, (name, _)) in TOPS.into_iter().enumerate() {
        let mut way = vec![top];
        for (row, node) in items_of(data.get(name).unwrap_or(&ABSENT))?.iter().enumerate() {
            let parts @ [id, depth, data] = ["id", "depth", "data"].map(|part| node.get(part));
            let id = id.and_then(id_of);
            let depth = match depth {
                None => 0,
                Some(Snapshot::Scalar(Value::Int(depth))) => (*depth).try_into().unwrap_or(usize::MAX),
                Some(_) => usize::MAX,
            };
            if depth >= way.len() || entries_of(node).map(<[_]>::len).ok() != Some(parts.iter().flatten().count()) {
                return Err(placed(BadValue.because("expected { id, depth, data }, behind its parent"), top, row));
            }

            if id.is_some_and(|id| !ids.insert(id)) {
                return Err(placed(BadValue.because("a node is there twice"), top, row));
            }

            way.truncate(depth + 1);
            way.push(all.len());
            all[way[depth]].children.push(way[depth + 1]);
            all.push(new(id.map(Parent::Node), way[depth], data, top, row));
        }
    }
    Ok(all)
}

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

fn placed(error: PlainError, top: usize, row: usize) -> PlainError {
    error.under(row.into()).under(TOPS[top].0.into())
}

/// Returns whether each node of a base may have been moved since. A stray has only lost its parent.
fn moved(tree: &DocumentTree, old: &[Listed<'_>]) -> Vec<bool> {
    let mut is_moved = vec![false; old.len()];
    for Listed { id: parent, children, .. } in old {
        let index = |id: Dot| tree.position(id).filter(|_| tree.parent(id) == *parent);
        let present: Vec<_> = children.iter().map(|child| old[*child].node().and_then(index)).collect();
        for (child, is_displaced) in children.iter().zip(displaced(&present)) {
            let now = old[*child].node().and_then(|id| tree.parent(id));
            is_moved[*child] = now.is_some_and(|now| now != Parent::Strays && (is_displaced || Some(now) != *parent));
        }
    }
    is_moved
}

fn ids(all: &[Listed<'_>]) -> Vec<Dot> {
    all.iter().map(|it| it.node().unwrap_or(Dot::known(Patch::NEW, 1))).collect()
}

/// Returns the data that a base has for each of a tree's nodes, and whether any was moved since.
pub(super) fn seen<'d>(
    now: View<'_>,
    nodes: &[(Dot, View<'_>)],
    base: &'d Snapshot,
) -> (Vec<Option<&'d Snapshot>>, bool) {
    let old = listed(base).unwrap_or_default();
    let sources = indexes_of(&nodes.iter().map(|(id, _)| *id).collect::<Vec<_>>(), &ids(&old));
    let has_moves = matches!(now.stored, Stored::Tree(tree) if moved(tree, &old).contains(&true));
    (sources.into_iter().map(|was| Some(old[was?].data.unwrap_or(&ABSENT))).collect(), has_moves)
}

/// The tree after the edits so far.
struct Draft<'a> {
    tree: &'a DocumentTree,
    parents: BTreeMap<Dot, Parent>,
}

impl Draft<'_> {
    fn parent(&self, node: Dot) -> Option<Parent> {
        self.parents.get(&node).copied().or_else(|| self.tree.parent(node))
    }

    /// Those of its first children that a parent still has.
    fn children(&self, parent: Parent) -> Vec<Dot> {
        self.tree.children(parent).filter(|child| !self.parents.contains_key(child)).collect()
    }

    fn is_within(&self, parent: Parent, node: Dot) -> bool {
        let up = |at: &Parent| if let Parent::Node(id) = at { self.parent(*id) } else { None };
        core::iter::successors(Some(parent), up).any(|above| above == Parent::Node(node))
    }
}

impl Planner {
    pub(super) fn tree(&mut self, now: View<'_>, base: &Snapshot, next: &Snapshot) -> Planned {
        let old = listed(base)?;
        let mut new = listed(next)?;
        let empty = DocumentTree::default();
        // Each node would be there twice afterwards. A page's base is a snapshot.
        if !cfg!(crdt_small) && old[TOPS.len()..].iter().any(|node| node.id.is_none()) {
            return Err(BadValue.because("the nodes of the base need their ids"));
        }
        let tree = if let Stored::Tree(tree) = now.stored { tree } else { &empty };
        let mut draft = Draft { tree, parents: BTreeMap::new() };
        let old_ids = ids(&old);
        let new_ids = ids(&new);
        let sources = indexes_of(&new_ids, &old_ids);
        let source = |node: usize| sources[node].filter(|was| old[*was].node().is_some());
        let mut removed = DotSet::new();
        for (node, is) in old.iter().zip(indexes_of(&old_ids, &new_ids)) {
            let is_meant = is.is_none() && (now.is_complete || next.get(TOPS[node.top].0).is_some());
            removed.extend(node.node().filter(|id| is_meant && tree.contains(*id) && !now.is_foreign(*id)));
        }
        let is_removed = |parent| matches!(parent, Some(Parent::Node(parent)) if removed.contains(parent));
        let is_moved = if self.is_save { moved(tree, &old) } else { vec![false; old.len()] };
        // A move into a removed node cannot be made again, so that node is reported in its place.
        let mut targets = DotSet::new();
        for (id, _) in old_ids.iter().zip(&is_moved).filter(|(_, is_moved)| **is_moved) {
            targets.extend(if let Some(Parent::Node(parent)) = tree.parent(*id) { Some(parent) } else { None });
        }
        for (was, id) in old_ids.iter().enumerate().filter(|(_, id)| removed.contains(**id)) {
            let is_moved = is_moved[was] || targets.contains(*id);
            self.note_removal(now, &item(*id), old[was].data.unwrap_or(&ABSENT), is_moved);
        }

        for at in 0..new.len() {
            let parent = new[at].id.unwrap_or(Parent::Strays);
            let children = core::mem::take(&mut new[at].children);
            let takes_nodes = new[at].node().map_or(parent != Parent::Strays, |id| draft.parent(id).is_some());
            let siblings = draft.children(parent);
            let present = indexes_of(&children.iter().map(|it| new_ids[*it]).collect::<Vec<_>>(), &siblings);
            let mut row = Row::new(siblings.len());
            let staying = rising(
                &children
                    .iter()
                    .map(|it| source(*it).filter(|was| old[old[*was].parent].id == Some(parent)))
                    .collect::<Vec<_>>(),
            );

            for (nth, child) in children.into_iter().enumerate() {
                let Listed { data, top, row: line, .. } = new[child];
                let id = new_ids[child];
                let base = source(child).map(|was| old[was].data.unwrap_or(&ABSENT));
                let planned = match (base, now.below(&item(id))) {
                    (Some(base), None) => self.check(now, item(id), base, data.unwrap_or(base)),
                    (None, None) => {
                        let (parent, index) = if takes_nodes || at < TOPS.len() {
                            (parent, row.put_in())
                        } else {
                            (Parent::Root, usize::MAX)
                        };
                        self.insert(now, parent, index, data.unwrap_or(&ABSENT)).map(|id| {
                            new[child].id = Some(Parent::Node(id));
                            draft.parents.insert(id, parent);
                        })
                    }
                    (_, Some(there)) => {
                        if (!staying[nth] || is_removed(tree.parent(id))) && takes_nodes && !draft.is_within(parent, id)
                        {
                            if source(child).is_some_and(|was| is_moved[was]) && !is_removed(tree.parent(id)) {
                                self.lose(ConflictKind::Moved, Some(&item(id)), None);
                            }
                            present[nth].into_iter().for_each(|is| row.take_out(is));
                            self.push(now, Op::Move(id, parent, row.put_in()))?;
                            draft.parents.insert(id, parent);
                        } else if let Some(is) = present[nth] {
                            row.pass(is);
                        }
                        match (base, data) {
                            (_, None) => Ok(()),
                            (Some(base), Some(data)) => self.below(now, item(id), Some(there), base, data),
                            (None, Some(data)) => self.overwrite(now, item(id), there, data),
                        }
                    }
                };
                planned.map_err(|error| placed(error.under("data".into()), top, line))?;
            }
        }
        // Others may have put nodes below these since the base.
        for child in
            removed.iter().through(|id| draft.children(Parent::Node(id))).filter(|child| !removed.contains(*child))
        {
            self.push(now, Op::Move(child, Parent::Root, usize::MAX))?;
        }
        removed
            .iter()
            .filter(|id| !is_removed(tree.parent(*id)))
            .try_for_each(|id| self.push(now, Op::Remove(item(id))))
    }
}
