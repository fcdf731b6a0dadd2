//! Tells a stored item from a similar item of a base without ids, by the values that the stored one was created with.
//!
//! A base has no ids of items if it went through JSON.
//!
//! The rule: a base is read after its items were created. So it has each value that an item has held since its
//! creation, and an item with another such value is another item, however much the two resemble each other.
//!
//! The dots show which values those are. A dot is a replica and a counter, and the creator of an item writes its first
//! values right after its id, with the following counters:
//!
//! ```text
//! base       { name: "bolt",         unit: "kg" }
//! item B:7   { name: "washer" (B:8), unit: "kg" (B:9) }     created as "washer", so it is another item
//! item A:1   { name: "screw" (B:5),  unit: "kg" (A:3) }     renamed later, so it may be the bolt
//! ```

use alloc::vec::Vec;

use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::nested::Nested as _;
use crate::data::change::Step;
use crate::data::matching::print;
use crate::plain::Snapshot;
use crate::types::record::Slot;
use crate::types::view::{Stored, View, item};
use crate::{Node, Value};

/// Returns the dots of all that is stored in the child of `now` at `step`, including values that are hidden.
pub(super) fn dots_below(now: View<'_>, step: &Step) -> DotSet {
    // JSON has a layout of its own, which `container` describes.
    let slot = match (now.container(), step) {
        (Some(object), Step::Key(key)) => Some(Slot::under(object.map, key)),
        (Some(array), Step::Item { id, .. }) => array.list.and_then(|list| list.data_of(*id)).map(Slot::Item),
        _ => now.slot(step),
    };
    let mut dots = DotSet::new();
    if let Some(slot) = slot {
        for node in slot.nodes() {
            node.visit(&mut |run, _| _ = dots.insert_dots(run));
        }
    }
    dots
}

/// A comparison of one stored item with an item of the base, and what the dots say about its creation.
pub(super) struct Creation<'a> {
    /// The id of the stored item. Its replica is the creator.
    id: Dot,
    /// The counter up to which the item's dots follow its id without a gap. A replaced value leaves a gap.
    gapless_end: u64,
    /// The last counter that the creator would have used, had it created the item with the values of the base. Unlike
    /// `gapless_end`, this reaches beyond a first value that was replaced.
    base_end: u64,
    /// True if all dots of the item follow its id without a gap, so that it has only the values of its creation.
    pub(super) is_unedited: bool,
    differences: Vec<Difference<'a>>,
}

/// A leaf of the stored item for which the base has another value that is not empty.
struct Difference<'a> {
    there: View<'a>,
    base: &'a Snapshot,
    /// The dots of the stored value.
    dots: DotSet,
}

impl<'a> Creation<'a> {
    /// Compares the item `id` of `list`, whose data is `row`, with the item `base` of the base.
    pub(super) fn new(list: View<'_>, id: Dot, row: View<'a>, base: &'a Snapshot) -> Self {
        let dots = dots_below(list, &item(id));
        let mut gapless_end = id.counter();
        while Dot::new(id.replica(), gapless_end + 1).is_some_and(|next| dots.contains(next)) {
            gapless_end += 1;
        }
        // The item is unedited if the gapless dots are all that it has.
        let is_unedited = !dots.is_empty() && gapless_end == id.counter() + dots.len();

        // If the item is an object or an array of JSON, the creator has written that too, so the id stands for its dot.
        let mut creation = Self { id, gapless_end, base_end: id.counter(), is_unedited, differences: Vec::new() };
        creation.compare(row, base, row.container().map(|_| id));
        creation
    }

    /// Returns true if the item has had a value since its creation where the base has another one. It is then not the
    /// item of the base.
    pub(super) fn contradicts_base(&self) -> bool {
        let end = self.gapless_end.max(self.base_end);
        let is_initial =
            |dot: Dot| dot.replica() == self.id.replica() && (self.id.counter()..=end).contains(&dot.counter());

        self.differences.iter().any(|Difference { there, base, dots }| match (there.stored, base) {
            // The first letters that a text still has must all occur in the base, in their order.
            (Stored::Leaf(Node::Text(text)), Snapshot::Scalar(Value::Text(base))) => {
                let mut letters = text.chunks().through(str::chars);
                let mut rest = base.chars();
                text.origins().any(|run| {
                    run.iter().zip(&mut letters).any(|(dot, letter)| is_initial(dot) && !rest.any(|old| old == letter))
                })
            }
            // Only a single value counts. A collection may differ just because something was deleted from it.
            _ => {
                matches!(there.kind(), None | Some(Kind::LwwRegister | Kind::MvRegister | Kind::Counter))
                    && !dots.is_empty()
                    && dots.iter().all(is_initial)
            }
        })
    }

    /// Walks the values of `base`, advances `base_end` by the dots that each would have taken, and collects the
    /// `differences`. `json_dot` is the dot that wrote `there`, if that is a value of JSON.
    fn compare(&mut self, there: View<'a>, base: &'a Snapshot, json_dot: Option<Dot>) {
        let mut dots = DotSet::new();
        match there.stored {
            _ if matches!(there.kind(), Some(Kind::Record | Kind::OrMap)) => {
                // An object of JSON has a dot of its own.
                self.base_end += u64::from(json_dot.is_some_and(|dot| dot.replica() == self.id.replica()));
                // In JSON, each key has a register, whose winning write gives the dot of the value there.
                for (name, base) in base.entries() {
                    let register = there.container().and_then(|object| Slot::under(object.map, name).register());
                    if let Some(inner) = there.step(name).and_then(|step| there.below(&step)) {
                        self.compare(inner, base, register.and_then(|it| it.winner()).map(|(dot, _)| dot));
                    }
                }
                return;
            }
            Stored::Leaf(node) => node.visit(&mut |run, _| _ = dots.insert_dots(run)),
            _ => dots.extend(json_dot),
        }

        // An unchanged value took as many dots of the creator as it has now. `print` is a hash of the content.
        let by_creator = dots.iter().filter(|dot| dot.replica() == self.id.replica()).count() as u64;
        if print(&there.read()) == print(base) {
            self.base_end += by_creator;
            return;
        }

        // An empty value took no dot, and the stored one may have been written at any time after the base.
        if print(base) == 0 || *base == Value::Null.into() {
            return;
        }

        // A changed value took one dot, and a text one for each letter.
        self.base_end += match (there.kind(), base) {
            (Some(Kind::Text), Snapshot::Scalar(Value::Text(base))) => {
                // If the text has letters of other replicas, some letters of the base may be theirs too. Then only
                // those count that it still has of the creator.
                (base.chars().count() as u64).min(if by_creator < dots.len() { by_creator } else { u64::MAX })
            }
            _ => 1,
        };
        self.differences.push(Difference { there, base, dots });
    }
}
