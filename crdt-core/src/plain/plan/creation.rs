//! Tells a row from the row of a base by the values that it was created with.
//!
//! A base is read after its rows were created. So it has each value that a row has held since its creation, and a row with another
//! such value is another row, however much the two resemble each other. The dots of those values follow the row's id.

use alloc::vec::Vec;

use crate::collections::nested::Nested as _;
use crate::data::matching::print;
use crate::plain::{Snapshot, Stored, View};
use crate::types::record::Slot;
use crate::types::view::item;
use crate::{Dot, DotSet, Kind, Node, Step, Value};

/// Returns the dots of all that is stored one step below a place, hidden or not.
pub(super) fn dots_below(now: View<'_>, step: &Step) -> DotSet {
    let slot = match (now.container(), step) {
        (Some(object), Step::Key(key)) => Some(Slot::under(object.map, key)),
        (Some(array), Step::Item { id, .. }) => array.list.and_then(|list| list.data_of(*id)).map(Slot::Item),
        _ => now.slot(step),
    };
    let mut dots = DotSet::new();
    if let Some(slot) = slot {
        slot.nodes().for_each(|node| node.visit(&mut |run, _| _ = dots.insert_dots(run)));
    }
    dots
}

/// The evidence of the dots in one item.
pub(super) struct Creation<'a> {
    id: Dot,
    /// The counter up to which the item's dots follow its id without a gap. A replaced value leaves a gap.
    gapless_end: u64,
    /// The counter up to which the creator would have needed dots for the values of the base.
    base_end: u64,
    /// Whether all dots of the item follow its id without a gap.
    pub(super) is_unedited: bool,
    /// The values that differ from the base: what is stored, what the base has, and the dots.
    changed: Vec<(View<'a>, &'a Snapshot, DotSet)>,
}

impl<'a> Creation<'a> {
    pub(super) fn new(list: View<'_>, (id, row): (Dot, View<'a>), base: &'a Snapshot) -> Self {
        let dots = dots_below(list, &item(id));
        let mut gapless_end = id.counter();
        while Dot::new(id.replica(), gapless_end + 1).is_some_and(|next| dots.contains(next)) {
            gapless_end += 1;
        }
        let is_unedited = !dots.is_empty() && gapless_end == id.counter() + dots.len();
        let mut creation = Self { id, gapless_end, base_end: id.counter(), is_unedited, changed: Vec::new() };
        creation.compare(row, base, row.container().map(|_| id));
        creation
    }

    /// Whether the item has had a value since its creation where the base has another one.
    pub(super) fn contradicts_base(&self) -> bool {
        let end = self.gapless_end.max(self.base_end);
        let is_initial =
            |dot: Dot| dot.replica() == self.id.replica() && (self.id.counter()..=end).contains(&dot.counter());
        self.changed.iter().any(|(there, base, dots)| match (there.stored, base) {
            (Stored::Leaf(Node::Text(text)), Snapshot::Scalar(Value::Text(base))) => {
                let mut letters = text.chunks().through(str::chars);
                let mut rest = base.chars();
                text.origins().any(|run| {
                    run.iter().zip(&mut letters).any(|(dot, letter)| is_initial(dot) && !rest.any(|old| old == letter))
                })
            }
            // A collection may differ only by what was deleted.
            _ => {
                matches!(there.kind(), None | Some(Kind::LwwRegister | Kind::MvRegister | Kind::Counter))
                    && !dots.is_empty()
                    && dots.iter().all(is_initial)
            }
        })
    }

    /// Visits the values that the base has. `written` is the dot of a value of JSON.
    fn compare(&mut self, there: View<'a>, base: &'a Snapshot, written: Option<Dot>) {
        let mut dots = DotSet::new();
        match there.stored {
            _ if matches!(there.kind(), Some(Kind::Record | Kind::OrMap)) => {
                // An object of JSON has a dot of its own.
                self.base_end += u64::from(written.is_some_and(|dot| dot.replica() == self.id.replica()));
                for (name, base) in base.entries() {
                    let register = there.container().and_then(|object| Slot::under(object.map, name).register());
                    if let Some(inner) = there.step(name).and_then(|step| there.below(&step)) {
                        self.compare(inner, base, register.and_then(|it| it.winner()).map(|(dot, _)| dot));
                    }
                }
                return;
            }
            Stored::Leaf(node) => node.visit(&mut |run, _| _ = dots.insert_dots(run)),
            _ => dots.extend(written),
        }

        let own = dots.iter().filter(|dot| dot.replica() == self.id.replica()).count() as u64;
        if print(&there.read()) == print(base) {
            self.base_end += own;
            return;
        }
        if print(base) == 0 || *base == Value::Null.into() {
            return;
        }

        self.base_end += match (there.kind(), base) {
            (Some(Kind::Text), Snapshot::Scalar(Value::Text(base))) => {
                // Others may have typed some letters of the base.
                (base.chars().count() as u64).min(if own < dots.len() { own } else { u64::MAX })
            }
            _ => 1,
        };
        self.changed.push((there, base, dots));
    }
}
