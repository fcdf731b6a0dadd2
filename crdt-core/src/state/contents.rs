//! Moves the content of an item, a node or a key from one store to another as a whole. It is the short path of removals,
//! undos and restores in a [`Document`](crate::Document).
//!
//! A content is found through its *keeper*: an entry that keeps it there, such as the insertion of an item or the mark that
//! has created a key. The keeper goes the general way, entry by entry. So the other store has a place for the content, and
//! no rule about items is repeated here.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::indexed::{Indexed, runs_of};
use super::store::DotStore;
use crate::Node;
use crate::clock::dot::Dot;
use crate::clock::dot_set::DotSet;

/// For fewer dots, the search costs more than it saves.
const DOTS_MIN: u64 = 8;
/// A smaller content goes faster entry by entry.
const CONTENT_MIN: u64 = 4;
/// After so many of those in a row, the search ends, as the items of one container tend to be alike.
const SMALL_MAX: usize = 64;

/// Some dots, divided into contents and the rest.
pub(crate) struct Contents {
    /// Each keeper with the dots of its content, ascending. None lies in the content of another one.
    pub(crate) by_keeper: Vec<(Dot, DotSet)>,
    /// The dots of all those contents.
    pub(crate) dots: DotSet,
    /// The other dots, with the keepers.
    pub(crate) rest: DotSet,
}

impl<S: DotStore> Indexed<S> {
    /// Finds the contents whose keeper and entries are all among `dots`. `dots_of` says which entries of a content count.
    /// Returns `None` if there are none.
    #[inline(always)]
    pub(crate) fn contents_among(&self, dots: &DotSet, dots_of: fn(&Node) -> DotSet) -> Option<Contents> {
        // Each entry of red data needs its check.
        if const { S::HAS_CONTENTS && !S::HAS_RED } && dots.len() >= DOTS_MIN {
            self.search(dots, dots_of)
        } else {
            None
        }
    }

    fn search(&self, dots: &DotSet, dots_of: fn(&Node) -> DotSet) -> Option<Contents> {
        let mut by_keeper = Vec::new();
        let mut in_contents = DotSet::new();
        let mut with_keepers = DotSet::new();
        // An item may have any number of keepers. Its content is read once, and recognised by its address.
        let mut tried = BTreeSet::new();
        let mut small = 0;
        self.live.among(dots, |run, place| {
            let keeper = run.first();
            if small == SMALL_MAX || with_keepers.contains(keeper) {
                return;
            }
            let Some(content) = self.store.content(Some(place)) else { return };
            if !tried.insert(core::ptr::from_ref(content).addr()) {
                return;
            }

            let content = dots_of(content);
            small = if content.len() < CONTENT_MIN { small + 1 } else { 0 };
            if small == 0 && content.is_subset(dots) && content.is_disjoint(&with_keepers) {
                with_keepers.insert(keeper);
                with_keepers.union_with(&content);
                in_contents.union_with(&content);
                by_keeper.push((keeper, content));
            }
        });
        (!by_keeper.is_empty()).then(|| Contents { by_keeper, rest: dots.difference(&in_contents), dots: in_contents })
    }

    /// Like [`contents_among`](Self::contents_among), for contents that go with all their entries.
    #[inline(always)]
    pub(crate) fn whole_contents_among(&self, dots: &DotSet) -> Option<Contents> {
        #[cfg(test)]
        if !crate::short_paths::ShortPath::Content.is_open() {
            return None;
        }
        self.contents_among(dots, Node::content_dots)
    }

    /// Returns the content of a keeper that a search has found.
    pub(crate) fn content(&self, keeper: Dot) -> &Node {
        let content = self.live.get(keeper).and_then(|place| self.store.content(Some(&place)));
        content.expect("a keeper that was found has content")
    }

    /// Adds entries to the content of a live keeper. None of their dots may have an entry here.
    pub(crate) fn add_content(&mut self, keeper: Dot, content: Node) {
        #[cfg(test)]
        crate::short_paths::ShortPath::Content.count();
        let place = self.live.get(keeper).expect("a keeper is copied before its content").into_owned();
        self.store.move_content(Some(&place), &mut Some(content), &mut |dots, place| {
            let is_new = self.live.insert_run(dots, place);
            debug_assert!(is_new, "content is added only under dots that have no entry");
        });
    }

    /// Copies contents of another store. Their keepers must be here.
    pub(crate) fn copy_contents(&mut self, from: &Self, contents: &Contents) {
        for &(keeper, _) in &contents.by_keeper {
            self.add_content(keeper, from.content(keeper).clone().take_content());
        }
    }

    /// Takes out contents, and passes each to `take` with its keeper.
    pub(crate) fn take_contents(&mut self, contents: &Contents, take: &mut dyn FnMut(Dot, Node)) {
        for &(keeper, _) in &contents.by_keeper {
            let mut content = None;
            self.store.move_content(self.live.get(keeper).as_deref(), &mut content, &mut |_, _| {});
            take(keeper, content.expect("a keeper that was found has content"));
        }
        for dots in runs_of(&contents.dots) {
            self.live.drain(dots, &mut |_, _| {});
        }
    }

    /// Adds the entries of another store, apart from those of the dots `except`. None of them may have an entry here.
    pub(crate) fn absorb(&mut self, mut other: Self, except: &DotSet) {
        if const { S::HAS_CONTENTS }
            && other.len() as u64 >= DOTS_MIN
            && let Some(contents) = other.whole_contents_among(&other.live.to_dot_set().difference(except))
        {
            other.live.among(&contents.rest, |dots, place| self.copy_in(dots, &other.store, place));
            other.take_contents(&contents, &mut |keeper, content| self.add_content(keeper, content));
        } else {
            self.copy_unseen(&other, except);
        }
    }
}
