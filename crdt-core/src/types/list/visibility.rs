//! What a list hides: the entries of whole items that are gone or have lost, and moves that have lost.

use super::entry::What;
use super::items::Items;
use super::rule::Rule;
use crate::state::query::{Bond, Detail, Hidden, Visibility};
use crate::types::json::array::packed_index;
use crate::types::sequence::Name;
use crate::{Anchor, Fields, Removable, Value};

impl<M: Removable> Items<M> {
    /// Returns how an entry rests on its item.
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

    /// Returns whether the entry is hidden at this level.
    pub(super) fn judge(
        list: Option<&Self>,
        item: &Name,
        what: &mut What<M::Entry>,
        visibility: &mut Visibility,
    ) -> bool {
        let dot = visibility.dot;
        let detail = visibility.detail;
        let rule = Rule::of(&item.branch);
        let is_there = Self::has(list, item);
        let winner = list.filter(|_| rule == Rule::Value).and_then(|list| Some((list, list.winner()?)));
        if let Some((list, winner)) = winner.filter(|(list, winner)| list.find(item) != Some(*winner)) {
            // An undo brings back all values of a key. Its writer's own copy is then the winner.
            list.visit_keepers(winner, &mut |keeper, _| {
                if visibility.winner.is_none_or(|known| known.replica() != dot.replica()) {
                    visibility.overrule(keeper.first());
                }
            });
            if detail == Detail::All {
                list.visit_item(winner, &mut |dots, _| _ = visibility.blockers.insert_dots(dots));
            }
        }

        let is_move = matches!(what, What::Moved(_)) && detail > Detail::Around;
        if !is_there && (rule.is_whole() || is_move) && packed_index(item.id()).is_none() {
            visibility.hidden = Some(Hidden::Removed);
            visibility.origin = Some(item.id());
        }
        if visibility.hidden.is_some() {
            *what = What::Kept;
        } else if let (What::Moved(branch), Some(list), true) = (what, list, is_move)
            && let Some(winner) = list.moves_of(item).pop().filter(|winner| *winner != dot)
            && let Some(shown) = list.position(item.id())
        {
            let gap = list.resolve(&Anchor::before(&Name::new(branch, dot)));
            visibility.overrule(winner);
            visibility.values = Some(
                [gap - usize::from(shown < gap), shown].map(|index| Fields::of(&[("index", &Value::from(index))])),
            );
        }
        visibility.hidden.is_some()
    }
}
