//! Operations on a tree. A path names a node by its id.

use crdt_core::{DocumentTree, Dot, Edit, Parent};
use serde_json::Value as Json;

use super::super::read::TOPS;
use super::super::schema::Type;
use super::{Act, Done, Step, UNFIT, at, conflict};

impl Step<'_> {
    pub(super) fn tree(self, tree: &mut Edit<'_, DocumentTree>, item: &Type) -> Done {
        let [step, path @ ..] = self.path else { return Err(UNFIT.into()) };
        let parent = parent_of(step).ok_or("expected the id of a node, root or bin")?;
        let (node, below) = match (parent, path, self.act) {
            (_, [part], Act::Insert(index, value)) if *part == "children" => {
                let end = tree.view().map_or(0, |tree| tree.child_count(parent));
                (tree.create(parent, index.unwrap_or(end)).map_err(conflict)?, self.here(Act::Set(value)))
            }
            (Parent::Node(node), [part], Act::Set(to)) if *part == "parent" => {
                let to = parent_of(to).ok_or("expected the id of a node, root or bin")?;
                let end =
                    tree.view().map_or(0, |tree| tree.child_count(to) - usize::from(tree.parent(node) == Some(to)));
                return at(step, tree.move_to(node, to, end).map_err(conflict));
            }
            (Parent::Node(node), [], Act::Remove) => {
                tree.remove(node);
                return Ok(());
            }
            (Parent::Node(node), [part, path @ ..], _) if *part == "data" => (node, Self { path, ..self }),
            _ => return Err(UNFIT.into()),
        };
        let mut data = tree.at(node).ok_or_else(|| conflict("there is no such node"))?;
        at(step, below.under(&mut data, ().into(), item))
    }
}

fn parent_of(step: &Json) -> Option<Parent> {
    let text = step.as_str()?;
    match text.split_once(':') {
        Some((writer, counter)) => Dot::new(writer.parse().ok()?, counter.parse().ok()?).map(Parent::Node),
        None => TOPS.into_iter().find(|(name, _)| *name == text).map(|(_, top)| top),
    }
}
