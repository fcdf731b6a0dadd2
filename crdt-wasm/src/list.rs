//! Items of lists by index and by id, and the indexes at which local edits put them in and take them out.

use crdt_sync::crdt_core::small::BTreeSet;
use crdt_sync::crdt_core::{Change, Dot, Observed, Path, Step};

use crate::code::Code;
use crate::edit::Op;
use crate::read::{Place, observe};
use crate::replica::Doc;

impl Doc {
    /// The index of an item, or the length of the list if it is not there.
    pub(crate) fn position(&self, handle: u32, id: Dot) -> Result<usize, Code> {
        Ok(if let Some(Place::List(list)) = self.place(handle)? { list.position(id).unwrap_or(list.len()) } else { 0 })
    }

    /// The items of all lists that an edit may empty, in order. `item` is the one that the edit names.
    pub(crate) fn items_at_stake(&self, handle: u32, op: &Op<'_>, item: Option<Dot>) -> Result<Vec<Path>, Code> {
        let step = match (op, item) {
            (Op::Clear(_), _) => None,
            (Op::Remove(key, _) | Op::RemoveKind(key, _), _) => Some(Step::Key((*key).clone())),
            (Op::Insert(key), _) if self.handles.get(handle)?.is_whole => Some(Step::Key((*key).clone())),
            (Op::Arrange { to: None, .. }, Some(id)) => Some(Step::Item { id, index: None }),
            (Op::Tree(op), _) if op.removes() => {
                let mut nodes = op.nodes(self.place(handle)?).into_iter();
                return nodes.try_fold(Vec::new(), |items, node| self.add_items(items, handle, Some(node)));
            }
            _ => return Ok(Vec::new()),
        };
        self.add_items(Vec::new(), handle, step)
    }

    /// Adds the items of all lists at a place, or one step below it.
    fn add_items(&self, mut items: Vec<Path>, handle: u32, step: Option<Step>) -> Result<Vec<Path>, Code> {
        let mut path = self.handles.path(handle)?;
        let above = path.len() + usize::from(step.is_some());
        observe(self.place(handle)?, step.as_ref(), true, &mut path, &mut |path, observed| {
            if path.len() > above && list_of(path, &observed).is_some() {
                items.push(path.clone());
            }
        });
        Ok(items)
    }

    /// What an edit has done to lists, one step after the other. `at_stake` is from before the edit.
    pub(crate) fn list_steps(
        &self,
        handle: u32,
        op: &Op<'_>,
        item: Option<Dot>,
        mut at_stake: Vec<Path>,
    ) -> Result<Vec<Change>, Code> {
        let step = |path, from: Option<usize>, to: Option<usize>| {
            let [before, after] = [from, to].map(|index| index.map_or(Observed::Absent, Observed::Index));
            Change { path, before, after, splices: Vec::new() }
        };
        if !at_stake.is_empty() {
            let mut left = BTreeSet::<Path>::new();
            self.items_at_stake(handle, op, item)?.into_iter().for_each(|item| _ = left.insert(item));
            at_stake.retain(|item| !left.contains(item));
        }
        let mut steps: Vec<Change> = at_stake.into_iter().map(|path| step(path, Some(0), None)).collect();
        if let (&Op::Arrange { from, to }, Some(id)) = (op, item) {
            let mut path = self.handles.path(handle)?;
            path.push(Step::Item { id, index: None });
            steps.push(step(path, from, to));
        }
        Ok(steps)
    }
}

/// Appends the steps of a batch to its changes, but not for a list that looks as before.
pub(crate) fn with_steps(mut changes: Vec<Change>, steps: Vec<Change>) -> Vec<Change> {
    let mut lists = BTreeSet::<Path>::new();
    for Change { path, before, after, .. } in &changes {
        if let Some(list) = list_of(path, before).or(list_of(path, after)) {
            lists.insert(list.to_vec());
        }
    }
    changes.extend(steps.into_iter().filter(|step| lists.contains(&step.path[..step.path.len() - 1])));
    changes
}

/// The path of the list, if what is seen is that an item is there.
fn list_of<'p>(path: &'p [Step], observed: &Observed) -> Option<&'p [Step]> {
    if let ([list @ .., Step::Item { .. }], Observed::Present) = (path, observed) { Some(list) } else { None }
}
