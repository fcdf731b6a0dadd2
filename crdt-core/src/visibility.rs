//! Which entries no reader sees. Erasing, copying, restoring and the report of conflicts all ask here.
//!
//! ```text
//! fit.rs         whether a shape has a place for an entry
//! erase.rs       takes hidden entries out
//! conflicts.rs   tells of hidden edits
//! rewrite.rs     writes them again
//! ```
//! Each type knows what it hides, and says so in [`DotStore::undo`].

mod conflicts;
mod erase;
mod fit;
mod rewrite;

pub use conflicts::{Conflict, ConflictKind, ConflictWatch};
pub(crate) use fit::Located;

use crate::edit::history::{Task, first_entry, runs_among};
use crate::indexed::Indexed;
use crate::{Dot, DotSet, DotStore, Undoing, Value};

/// Why no reader sees an entry.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Hidden {
    /// It lies in an item, a node or a container that is gone.
    Removed,
    /// It has lost against a concurrent write, or lies in a value that has.
    Overruled,
    /// It is a move of a node. A later one is in force, and nothing tells whether that had seen it.
    Outranked,
    /// It only says that something was removed, or is what a removal has left.
    Tombstone,
    /// It is a packed array with numbers that were replaced since.
    InPart,
}

/// How much is asked.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub(crate) enum Detail {
    /// Only whether what is around the entry shows. The entry need not be in the store.
    Around,
    Entry,
    /// Also what may cost more than the entry: [`Sight::blockers`] and [`Hidden::InPart`].
    All,
}

/// The answer to [`Task::Sight`]. The asked entry becomes the one that would bring the outermost hidden thing on its way into view.
#[derive(Default, Debug)]
pub(crate) struct Sight {
    pub(crate) hidden: Option<Hidden>,
    /// A dot that was written with what is gone. If that was not seen, it is still to come.
    pub(crate) origin: Option<Dot>,
    pub(crate) winner: Option<Dot>,
    /// The entries that show instead.
    pub(crate) blockers: DotSet,
    /// What a move or a style says, and what holds instead.
    pub(crate) values: Option<[Value; 2]>,
    /// JSON begins at the map with so many kinds below it on the way. Without a shape, it begins where it looks so.
    pub(crate) json_depth: Option<usize>,
    pub(crate) is_in_json: bool,
    /// Whether a name on the way has several kinds, and no shape tells which one readers use.
    pub(crate) is_unclear: bool,
}

impl Sight {
    pub(crate) fn overrule(&mut self, winner: Dot) {
        (self.hidden, self.winner) = (Some(Hidden::Overruled), Some(winner));
        self.blockers.insert(winner);
    }
}

impl Undoing {
    /// The dot of the entry, if the question is whether the entry itself shows.
    pub(crate) fn judged(&self) -> Option<Dot> {
        if let Task::Sight(dot, Detail::Entry | Detail::All) = self.task { Some(dot) } else { None }
    }
}

impl<S: DotStore> Located<S> {
    /// Whether a reader sees the entry in a store, and the entry that the question has made of it.
    pub(crate) fn ask(&self, store: &S, detail: Detail) -> (Undoing, S::Entry) {
        let (mut asked, mut entry) = (Undoing::new(Task::Sight(self.dots.first(), detail)), self.entry.clone());
        asked.sight.json_depth = self.fit.json_depth;
        S::undo(&mut entry, Some(store), None, &mut asked);
        (asked, entry)
    }

    pub(crate) fn hidden(&self, store: &S, detail: Detail) -> Option<Hidden> {
        self.ask(store, detail).0.sight.hidden
    }
}

/// Adds the entries of a store that may have gone out of view as some entries came or went.
fn add_near<S: DotStore>(store: &S, (from, dots): (&Indexed<S>, &DotSet), is_gone: bool, near: &mut DotSet) {
    for dots in runs_among(from, dots) {
        let mut asked = Undoing::new(Task::Near { dots, is_gone });
        S::undo(&mut first_entry(from, dots), Some(store), None, &mut asked);
        near.union_with(&asked.dependents);
        near.union_with(&asked.rivals.unwrap_or_default());
    }
}
