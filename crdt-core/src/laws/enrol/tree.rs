//! Trees.

use crate::clock::dot::Dot;
use crate::data::parent::Parent;
use crate::laws::op::{TreeOp, position};
use crate::laws::spec;
use crate::laws::store::{Enrolled, StoreOp, StoreValue};
use crate::laws::subject::Refused;
use crate::state::store::Removable;
use crate::{Edit, EditError, Tree};
use std::prelude::rust_2024::*;

/// The nodes and the parents, as a [`TreeOp`] counts them.
fn counted<V: Removable>(tree: Option<&Tree<V>>) -> (Vec<Dot>, Vec<Parent>) {
    let mut nodes: Vec<Dot> = tree.into_iter().flat_map(Tree::ids).collect();
    nodes.sort_unstable();
    let parents = nodes.iter().copied().map(Parent::Node).chain([Parent::Root, Parent::Bin]).collect();
    (nodes, parents)
}

impl<V: Enrolled + Removable> Enrolled for Tree<V> {
    type Spec = spec::MovableNodes<V::Spec>;

    /// That a node came is told beside what is in it.
    const SHARES_PATHS: bool = true;

    fn perform(tree: &mut Edit<'_, Self>, op: &TreeOp<StoreOp<V>>) -> Result<(), Refused> {
        let (nodes, parents) = counted(tree.view());
        let node = |nth: &u8| nodes[usize::from(*nth) % nodes.len()];
        let place = |nth: &u8, place: &u8| {
            let parent = parents[usize::from(*nth) % parents.len()];
            (parent, position(*place, tree.view().map_or(0, |tree| tree.child_count(parent))))
        };
        match op {
            TreeOp::Create(parent, at, inner) => {
                let (parent, index) = place(parent, at);
                let node = tree.create(parent, index)?;
                assert_eq!(tree.view().and_then(|tree| tree.child(parent, index)), Some(node));
                V::perform(&mut tree.at(node).expect("it was created"), inner)?;
            }
            _ if nodes.is_empty() => {}
            TreeOp::At(nth, inner) => V::perform(&mut tree.at(node(nth)).expect("it is listed"), inner)?,
            TreeOp::Remove(nth) => assert!(tree.remove(node(nth))),
            TreeOp::Move(nth, parent, at) => {
                let node = node(nth);
                let (parent, index) = place(parent, at);
                let is_other = tree.view().and_then(|tree| tree.parent(node)) != Some(parent);
                if is_other && tree.move_to(node, parent, index) != Err(EditError::Cycle) {
                    assert_eq!(tree.view().and_then(|tree| tree.child(parent, index)), Some(node));
                }
            }
        }
        Ok(())
    }

    fn read(&self) -> Vec<(Option<usize>, StoreValue<V>)> {
        let (nodes, parents) = counted(Some(self));
        assert_eq!((nodes.len(), nodes.is_empty()), (self.len(), self.is_empty()));
        let read = |node: Dot| {
            let parent = self.parent(node)?;
            let index = self.position(node)?;
            assert_eq!([self.child(parent, index), self.children(parent).nth(index)], [Some(node); 2]);
            Some((parents.iter().position(|it| *it == parent), self.get(node)?.unwrap_or(&V::default()).read()))
        };
        nodes.into_iter().map(|node| read(node).expect("it is listed")).collect()
    }

    fn looks_alike(one: &Self, other: &Self) -> bool {
        let nothing = V::default();
        let is_alike = |node| {
            let [mine, theirs] = [one, other].map(|tree| tree.get(node).flatten().unwrap_or(&nothing));
            one.observed(node) == other.observed(node) && V::looks_alike(mine, theirs)
        };
        one.ids().eq(other.ids()) && one.ids().all(is_alike)
    }
}
