//! Tracks which dots are copies of which, as the writers of the copies know it. An undo elsewhere has to infer that
//! from the entries, so these tests can check that it removes only copies of what its step wrote.

use std::collections::BTreeMap;
use std::prelude::rust_2024::*;

use super::super::Undone;
use super::{All, Person};
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::{Path, Step};
use crate::state::query::Context;
use crate::state::store::DotStore;
use crate::{Causal, Delta};

/// For each copy, the dots that it was made from. Equal entries can share a copy.
#[derive(Default)]
pub(super) struct Origins(BTreeMap<Dot, DotSet>);

impl Origins {
    /// Undoes or redoes a step, and notes the copies. Returns the delta, and the dots that the step had written.
    pub(super) fn invert(&mut self, person: &mut Person, redo: bool) -> (Delta<All>, DotSet) {
        let Person { state, writer, history } = person;
        let (delta, noted) = state.edit(writer, |all| if redo { history.redo(all) } else { history.undo(all) });
        let Undone { stack, steps_left, copies } = noted.recording.undone.as_ref().unwrap();
        let mut undone = DotSet::new();
        for record in noted.history.stacks[*stack].range(*steps_left..).flatten() {
            // `written` also has what the step removed again. Somebody else may have seen that, and restored it.
            undone.union_with(&record.written);
            undone.union_with(&record.added);
        }

        for original in state.seen().iter() {
            for copy in copies.followed(&DotSet::from_iter([original])).iter().filter(|copy| *copy != original) {
                self.0.entry(copy).or_default().insert(original);
            }
        }

        // The entries of a label belong to the copy of an amount that follows them.
        for (label, next) in delta.own().iter().zip(delta.own().iter().skip(1)) {
            if !self.0.contains_key(&label)
                && state.held.entry(label).and_then(|it| kind_of(&it)) == Some(Kind::Counter)
            {
                self.0.insert(label, DotSet::from_iter([next]));
            }
        }

        assert_eq!(noted.keep(), !delta.is_empty());
        (delta, undone)
    }

    /// Notes the copies of insertions among the dots that an edit has `written`. An edit that empties an item which
    /// somebody has removed writes such a copy, to keep the item there.
    pub(super) fn note_kept_items(&mut self, state: &Causal<All>, written: &DotSet) {
        for (dot, entry) in written.iter().filter_map(|dot| Some((dot, state.held.entry(dot)?))) {
            let mut path = Path::new();
            let mut copy = entry.clone();
            let asked = Context::default().ask::<All>(&mut copy, None, None);
            state.held.store.observe(&entry, &mut path);

            // A move also has the kind of a list, but unlike an insertion it has rivals.
            if let Some(Step::Item { id, .. }) = path.last()
                && kind_of(&entry) == Some(Kind::List)
                && copy == entry
                && asked.rivals.is_none()
            {
                self.0.entry(dot).or_default().insert(*id);
            }
        }
    }

    /// Returns whether a dot is a copy that shares an original with one of `dots`. A dot that is no copy is its own
    /// original.
    pub(super) fn is_copy_of_any(&self, dot: Dot, dots: &DotSet) -> bool {
        self.0.contains_key(&dot) && dots.iter().any(|other| !self.originals(other).is_disjoint(&self.originals(dot)))
    }

    /// Follows a dot back through all copies, and returns the dots under which its entry was first written.
    fn originals(&self, dot: Dot) -> DotSet {
        let Some(originals) = self.0.get(&dot) else { return DotSet::from_iter([dot]) };
        originals.iter().flat_map(|original| Vec::from_iter(self.originals(original).iter())).collect()
    }
}

/// Returns whether a write has the value and the timestamp of one of `dots`. No replica can tell that from a copy, and the
/// random edits have only three timestamps.
pub(super) fn is_twin_of_any(dot: Dot, dots: &DotSet, deltas: &[Delta<All>]) -> bool {
    let entries = || deltas.iter().flat_map(Delta::entries);
    let Some((_, entry)) = entries().find(|(other, _)| *other == dot) else { return false };
    matches!(kind_of(&entry), Some(Kind::LwwRegister | Kind::LwwMap))
        && entries().any(|(other, twin)| dots.contains(other) && twin == entry)
}

/// Returns the kind of the innermost store around an entry.
fn kind_of(entry: &<All as DotStore>::Entry) -> Option<Kind> {
    let mut kinds = Vec::new();
    All::kinds_of(entry, &mut kinds);
    kinds.pop()
}

#[test]
fn a_restored_edit_is_a_copy_of_that_edit_alone() {
    let [mut alice, mut bob] = super::people();
    let mut origins = Origins::default();
    let [first, second] = ["a", "b"].map(|word| alice.record(false, &mut |all| all.text().push(word)));
    alice.meet(&mut bob);
    bob.edit(|all| all.text().remove(..1));
    let copy = origins.invert(&mut bob, false).0.own().iter().next().unwrap();
    assert!(origins.is_copy_of_any(copy, first.own()) && !origins.is_copy_of_any(copy, second.own()));
}
