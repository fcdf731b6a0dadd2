//! Decides whether a report leaves out the content of an item, a node or a key.
//!
//! If the outline has a reader, a listener may want each change. The content is then *told*: it is read in one piece, before
//! it goes or after it has come. That stands for all changes inside only if no place there has a change of its own.

use alloc::vec::Vec;

use super::{Reporter, TouchedPlace};
use crate::Causal;
use crate::clock::dot::Dot;
use crate::codec::Kind;
use crate::collections::hash;
use crate::data::change::{Change, Observed, Step};
use crate::data::outline::Outline;
use crate::state::marks::KeyMark;
use crate::state::query::{Detail, Visibility};
use crate::state::store::DotStore;

/// What a report says of the content of an item, a node or a key.
#[derive(Default)]
pub(super) enum Told {
    #[default]
    Nothing,
    /// It is read at the end.
    Comes,
    Went(Vec<u8>),
}

impl<S: DotStore> Reporter<S> {
    /// Notes that the items, nodes and keys around a new place can no longer be told in one piece.
    pub(super) fn note_entered(&mut self, path: &[Step], kinds: &[Kind]) {
        if self.wanted.outline.reader().is_none() {
            return;
        }

        // Content that is a single value has the path of its item.
        let last = path.len().saturating_sub(is_presence(kinds).into());
        for end in (1..=last).filter(|end| !matches!(path[end - 1], Step::Field(_))) {
            self.entered.insert(hash::of(self.seed, &path[..end]) as usize);
        }
    }

    fn is_entered(&self, path: &[Step]) -> bool {
        self.entered.contains(&(hash::of(self.seed, path) as usize))
    }

    /// Returns whether the content of a place that is coming into view is left out.
    pub(super) fn outlines_coming(&mut self, state: &Causal<S>, place: usize) -> bool {
        let TouchedPlace { path, told, .. } = &self.places[place];
        let outline = &self.wanted.outline;
        let Some(read) = outline.reader() else { return outline.covers(path) };
        if let Told::Comes = told {
            return true;
        }

        // Further edits of a batch may write in a new item. And if something shows there already, this is data of another
        // kind under the same key.
        let is_told = !self.wanted.is_in_order
            && outline.covers(path)
            && !self.is_entered(path)
            && read(&state.held.store, path).is_some_and(|content| content.is_empty());
        if is_told {
            self.places[place].told = Told::Comes;
        }
        is_told
    }

    /// Returns whether the content of a place is left out, as the open step removes all of it. The entry of `dot` keeps
    /// that place in view.
    pub(super) fn outlines_going(&mut self, state: &Causal<S>, place: usize, dot: Dot, entry: &S::Entry) -> bool {
        let TouchedPlace { path, told, .. } = &self.places[place];
        let outline = &self.wanted.outline;
        let Some(read) = outline.reader() else { return outline.covers(path) };
        if let Told::Went(_) = told {
            return true;
        }

        if !outline.covers(path) || self.is_entered(path) {
            return false;
        }

        // In a value that has lost or was replaced, the path leads to the content of the value that shows instead.
        let visibility = Visibility::of(dot, Detail::Around, Some(0));
        if visibility.ask(&mut entry.clone(), Some(&state.held.store), None).winner.is_some() {
            return false;
        }

        let Some(content) = read(&state.held.store, path) else { return false };
        if !content.is_empty() {
            self.places[place].told = Told::Went(content);
        }
        true
    }
}

/// Returns whether a place in stores of these kinds is an item, a node or a key itself.
fn is_presence(kinds: &[Kind]) -> bool {
    match kinds {
        // The value of a whole map counts as a flag in that map. A real flag lies in the map that is the data of an item.
        [.., Kind::List | Kind::Tree | Kind::EwFlag, Kind::OrMap, Kind::EwFlag] => false,
        [.., Kind::List | Kind::Tree] | [.., Kind::OrMap, Kind::EwFlag] => true,
        _ => KeyMark::of_kinds(kinds).is_some(),
    }
}

impl Told {
    /// Returns the change that has the content of the place at `path`. `now` is what a reader sees of that place.
    pub(super) fn into_change<S: DotStore>(
        self,
        state: &Causal<S>,
        outline: &Outline,
        path: &[Step],
        now: &Observed,
    ) -> Option<Change> {
        let read = || outline.reader()?(&state.held.store, path).filter(|content| !content.is_empty());
        let (before, after) = match self {
            Self::Nothing => return None,
            Self::Comes if *now == Observed::Absent => return None,
            Self::Comes => (Observed::Absent, Observed::Content(read()?)),
            // If something still shows, then what has gone was of another kind.
            Self::Went(_) if *now == Observed::Absent && read().is_some() => return None,
            Self::Went(content) => (Observed::Content(content), Observed::Absent),
        };
        Some(Change { path: path.to_vec(), before, after, splices: Vec::new() })
    }
}
