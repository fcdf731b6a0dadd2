//! Decides which entries of a list no reader sees: those of whole items that are gone or have lost, and moves that have
//! lost.
//!
//! Under each key of a whole map lies a list of the values that were inserted concurrently, and only the last one
//! shows. `rule.rs` says which items are whole.
//!
//! ```text
//! edit a whole item    ∥  remove it           the edit is hidden
//! edit a plain item    ∥  remove it           the edit shows, and keeps the item
//! move an item to 0    ∥  move it to 3        one move is hidden
//! insert a under k     ∥  insert b under k    one value is hidden, with all edits in it
//! ```

use super::entry::What;
use super::items::Items;
use super::rule::Rule;
use crate::Value;
use crate::state::query::{Bond, Detail, Hidden, Visibility};
use crate::state::store::Removable;
use crate::types::Anchor;
use crate::types::json::array::packed_index;
use crate::types::json::tuple::tuple_len;
use crate::types::sequence::{Branch, Name};
use crate::value::Fields;

impl<M: Removable> Items<M> {
    /// Returns how an entry depends on its item. A migration uses that to find the edits which would keep an item of a
    /// replaced result in view.
    ///
    /// A copy of the insertion keeps the item there. So does data of a plain item, but without an insertion only in
    /// part.
    pub(super) fn bond(list: Option<&Self>, item: &Name, what: &What<M::Entry>) -> Bond {
        match what {
            What::Kept => Bond::Keeps,
            What::Data(_) if !Rule::of(&item.branch).is_whole() => {
                let mut bond = Bond::KeepsPart;
                if let Some((list, slot)) = list.and_then(|list| Some((list, list.find(item)?))) {
                    list.visit_keepers(slot, &mut |_, _| bond = Bond::Keeps);
                }
                bond
            }
            _ => Bond::Refers,
        }
    }

    /// Answers a [`Visibility`] query about the entry `what` of an item. Returns whether this list hides the entry, in
    /// which case the stores inside the item need not be asked. `list` is `None` if the state has no list at this
    /// place.
    ///
    /// If the item itself is hidden, it turns the entry into a copy of the item's insertion.
    pub(super) fn judge(
        list: Option<&Self>,
        item: &Name,
        what: &mut What<M::Entry>,
        visibility: &mut Visibility,
    ) -> bool {
        let rule = Rule::of(&item.branch);
        let is_there = Self::has(list, item);

        // `Rule::Value` marks the values under a key of a whole map.
        if rule == Rule::Value
            && let Some(list) = list
        {
            list.judge_value(item, visibility);
        }

        // If the item is gone, that hides all entries of a whole item, but of a plain one only the moves.
        // `Detail::Around` does not ask about the move itself. The items of a packed array of JSON are there without
        // any entry, so they never count as gone.
        let is_move = matches!(what, What::Moved(_)) && visibility.detail > Detail::Around;
        if !is_there && (rule.is_whole() || is_move) && packed_index(item.id()).is_none() {
            visibility.hidden = Some(Hidden::Removed);
            // If the caller has not seen this dot, the item is not removed but still to come. A fixed id is no dot.
            visibility.origin = tuple_len(item.id()).is_none().then(|| item.id());
        }

        if visibility.hidden.is_some() {
            *what = What::Kept;
        } else if let (What::Moved(target), Some(list), true) = (what, list, is_move) {
            list.judge_move(item, target, visibility);
        }
        visibility.hidden.is_some()
    }

    /// Marks the queried entry as overruled if its item is a value of a whole map's key, and another value shows there.
    fn judge_value(&self, item: &Name, visibility: &mut Visibility) {
        let Some(shown) = self.winner().filter(|shown| self.find(item) != Some(*shown)) else { return };

        // The keepers of the shown value are its insertion and the copies of that. One of them is named as the winner,
        // preferably one by the writer of the queried entry. An undo brings back all values of a key, and a value that
        // loses against its own writer is no conflict.
        let writer = visibility.dot.replica();
        self.visit_keepers(shown, &mut |insertion, _| {
            if visibility.winner.is_none_or(|known| known.replica() != writer) {
                visibility.overrule(insertion.first());
            }
        });

        // On request, list all entries that show in place of the queried one.
        if visibility.detail == Detail::All {
            self.visit_item(shown, &mut |dots, _| _ = visibility.blockers.insert_dots(dots));
        }
    }

    /// Marks the queried move of an item to `target` as overruled if another move is in force, and notes the index that
    /// each gives.
    fn judge_move(&self, item: &Name, target: &Branch, visibility: &mut Visibility) {
        // The moves of an item are sorted so that the one in force comes last.
        let Some(winner) = self.moves_of(item).pop().filter(|winner| *winner != visibility.dot) else { return };
        let Some(shown_index) = self.position(item.id()) else { return };

        // Compute the index that the lost move would give. The item would leave its present place, so it does not count
        // among those before the target.
        let gap = self.resolve(&Anchor::before(&Name::new(target, visibility.dot)));
        let lost_index = gap - usize::from(shown_index < gap);
        visibility.overrule(winner);
        visibility.values = Some([lost_index, shown_index].map(|index| Fields::of(&[("index", &Value::from(index))])));
    }
}
