//! Works out the changes from one version to another without a copy of either.
//!
//! A report does not say whether a key of a map has come or gone, or what shows of JSON. A caller who wants that has to
//! read both versions. An *excerpt* is a small state that reads as its version does along the paths of the changes.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use crate::clock::dot::DotRun;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::collections::sort::Sort as _;
use crate::data::change::{Change, Observed, Path, Step};
use crate::data::outline::Outline;
use crate::state::indexed::runs_among;
use crate::state::store::DotStore;
use crate::types::record::Slot;
use crate::types::view::Stored;
use crate::visibility::{add_part, part_of};
use crate::{Causal, Delta, Document};

impl<S: DotStore> Causal<S> {
    /// Returns the delta that turns a state with the entries of `live` into this one, if it has seen nothing else.
    #[doc(hidden)]
    #[must_use]
    pub fn replacing(&self, live: &DotSet) -> Delta<S> {
        let own = self.live();
        Delta { retired: live.difference(&own), ..self.restrict(&own.difference(live)) }
    }

    /// Takes out the entries of `dots`, but keeps their room, as they are to come back.
    pub(super) fn take_out(&mut self, dots: &DotSet) {
        for run in runs_among(&self.held, dots) {
            self.held.take_out_run(run);
        }
    }
}

impl Causal<Document> {
    /// Returns the changes that lead to another version, and an excerpt of this one, which `delta` turns into one of the
    /// other. The places that were written without a visible change follow the changes.
    ///
    /// `live` are the live dots here, and `delta` is the other version [`replacing`](Self::replacing) them. It is merged
    /// and taken back, which takes time in its size.
    #[doc(hidden)]
    pub fn preview(&mut self, live: DotSet, delta: &Delta<Document>) -> (Vec<Change>, Self) {
        let removed = part_of(&self.held, &delta.retired);
        // Having seen only what it holds, it takes any entry back.
        let seen = core::mem::replace(&mut self.seen, live);
        let mut paths = self.places_of(delta);
        let (mut changes, unseen) = self.merge_reporting(Cow::Borrowed(delta), Outline::Nothing);
        for path in unseen {
            changes.push(Change { path, before: Observed::Absent, after: Observed::Absent, splices: Vec::new() });
        }

        for change in &changes {
            paths.push(change.path.clone());
        }
        paths.order();
        let mut needed = DotSet::new();
        add_excerpt(&self.held.store, &paths, &mut needed);

        self.take_out(&delta.own);
        add_part(self, &removed.held, &delta.retired);
        self.seen = seen;

        add_excerpt(&self.held.store, &paths, &mut needed);
        (changes, part_of(&self.held, &needed))
    }
}

/// Adds the dots that an excerpt of a document needs for some sorted paths.
fn add_excerpt(document: &Document, paths: &[Path], needed: &mut DotSet) {
    add_children(Stored::Record(document), paths, 0, &mut |dots| _ = needed.insert_dots(dots));
}

/// Visits what an excerpt needs of the children that the `paths` lead to. These share their first `depth` steps.
fn add_children(parent: Stored<'_>, paths: &[Path], depth: usize, add: &mut dyn FnMut(DotRun)) {
    for group in paths.chunk_by(|one, other| one.get(depth) == other.get(depth)) {
        let slot = match (parent, group[0].get(depth)) {
            (Stored::Record(record), Some(Step::Field(name))) => Slot::Field(record, name),
            (Stored::List(list), Some(Step::Item { id, .. })) => {
                list.visit_keepers_of(*id, add);
                list.data_of(*id).map_or(Slot::Empty, Slot::Item)
            }
            (Stored::Tree(tree), Some(Step::Item { id, .. })) => {
                tree.visit_edges_of(*id, add);
                tree.data(*id).map_or(Slot::Empty, Slot::Item)
            }
            // Any entry under a key may decide whether that is there, and JSON is compared key by key.
            (Stored::Map(map), Some(Step::Key(key))) => {
                for kind in Kind::KNOWN {
                    if let Some(node) = map.stored(key, *kind) {
                        node.visit(&mut |dots, _| add(dots));
                    }
                }
                continue;
            }
            _ => continue,
        };

        // Where a name has several kinds of data, a reader looks at all of them to tell whose a change is.
        let is_mixed = slot.nodes().count() > 1;
        for node in slot.nodes() {
            let stored = Stored::from(Some(node));
            if is_mixed || matches!(stored, Stored::Leaf(_)) && !is_told_by_parts(node.kind()) {
                node.visit(&mut |dots, _| add(dots));
            } else {
                add_children(stored, group, depth + 1, add);
            }
        }
    }
}

/// Returns whether a type may be large, and its changes say all about the parts that differ.
fn is_told_by_parts(kind: Kind) -> bool {
    matches!(kind, Kind::Text | Kind::RichText | Kind::LwwMap | Kind::GSet | Kind::OrSet | Kind::RwSet)
}
