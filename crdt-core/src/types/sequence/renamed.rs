//! The names of elements whose edits move to another id; see [`Checkpoint`](crate::internal::Checkpoint).
//!
//! A `Renaming` gives a writer's dots since the checkpoint to a new id, whose counters begin at 1.

use super::branch::{Branch, END, Hook, Name, Side};
use crate::clock::dot::Dot;
use crate::state::edit::checkpoint::Renaming;

impl Name {
    /// Returns the name of this element after the renaming. One from before the checkpoint keeps its name. All elements
    /// keep their order.
    pub(crate) fn renamed(&self, renaming: &Renaming) -> Self {
        let Self { branch, index } = self;
        let Some(id) = renaming.of(self.id()) else { return self.clone() };
        // Text that an undo has restored stands at the place of its original, so it follows the new name of that.
        if branch.is_restored() {
            let (original, index) = branch.place(*index);
            let place = Self { branch: original.clone(), index }.renamed(renaming);
            // Find the element's index in its new branch. That branch begins no earlier than the old one, than the new
            // branch of the original, or than the counter 1 of the new id.
            let index = self.index.min(place.index).min(u32::try_from(id.counter() - 1).unwrap_or(u32::MAX));
            let hook = Hook { index: place.index - index, ..*branch.hook() };
            let head = Dot::known(id.replica(), id.counter() - u64::from(index));
            return Self { branch: Branch::new(Some(&place.branch), hook, head), index };
        }

        // The whole branch was written after the checkpoint.
        if let Some(head) = renaming.of(branch.head()) {
            return Self { branch: rehung(branch, head, renaming), index: *index };
        }

        // The edits went on in a branch from before the checkpoint. That part becomes a branch of its own, and hangs
        // where its first element stood: at the index `cut`, whose dot now has the counter 1.
        let cut = index - (id.counter() - 1) as u32;
        let hook = Hook { index: cut, side: Side::Left, rank: 0 };
        Self { branch: Branch::new(Some(branch), hook, Dot::known(id.replica(), 1)), index: index - cut }
    }
}

/// The branch with a new head, on the new name of the element that it hangs at.
fn rehung(branch: &Branch, head: Dot, renaming: &Renaming) -> Branch {
    let hook = *branch.hook();
    // Ids order the branches with equal hooks. This one stood nearest to its element, and must do so under any id.
    let nearer = i64::from(hook.side == Side::Left) * renaming.turn_of(head.replica());
    let hook = Hook { rank: hook.rank.saturating_add(nearer), ..hook };
    let Some(above) = branch.above() else { return Branch::new(None, hook, head) };
    let renamed = |index| Name { branch: above.clone(), index }.renamed(renaming);
    // The end is no element, and stays with the start of its branch.
    let at = if hook.index == END { Name { index: END, ..renamed(0) } } else { renamed(hook.index) };
    Branch::new(Some(&at.branch), Hook { index: at.index, ..hook }, head)
}
