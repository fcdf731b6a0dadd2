//! What a history or a checkpoint asks the data types.

use alloc::vec::Vec;

use crate::edit::checkpoint::Renaming;
use crate::types::json::sight::Tag;
use crate::visibility::{Detail, Sight};
use crate::{Dot, DotRun, DotSet, DotStore, Observed, Timestamp};

/// What a [`History`](crate::History) or a [`Checkpoint`](crate::Checkpoint) wants to know about an entry; see [`DotStore::undo`].
#[derive(Debug)]
pub struct Undoing {
    pub(crate) task: Task,
    /// The dots at the place of the entry, if writes replace each other or share a place there.
    pub(crate) rivals: Option<DotSet>,
    /// How many of the list items on the way to the entry are there, and how many are gone.
    pub(crate) items_there: u32,
    pub(crate) items_gone: u32,
    /// The whole item or node on the way to the entry that is gone.
    pub(crate) hidden_in: Option<Dot>,
    /// Whether it lies in a plain item whose insertion is gone. Even a hidden entry keeps such an item there.
    pub(crate) keeps_item: bool,
    /// The answer to [`Task::Remove`] and [`Task::Reveal`].
    pub(crate) dependents: DotSet,
    /// Later copies of the entry, which an undo takes along unless they are staying.
    pub(crate) copies: DotSet,
    /// What an undo leaves, because edits of others rest on it.
    pub(crate) staying: DotSet,
    /// The answer to [`Task::Overruled`].
    pub(crate) overruled: Vec<(Dot, Observed)>,
    /// The answer to [`Task::Sight`].
    pub(crate) sight: Sight,
    /// The tags of JSON on the way to the entry.
    pub(crate) tags: Vec<Tag>,
    /// The entries that have brought back the items and nodes on the way.
    pub(crate) restorers: DotSet,
    /// The time that a copy gets in place of its original's.
    pub(crate) stamp: Option<Timestamp>,
    /// The label that has to stand before the copy of an amount.
    pub(crate) label: Option<i64>,
    /// The answer to [`Task::Identify`].
    pub(crate) key: Option<[i64; 3]>,
    /// How the entry moves to another id.
    pub(crate) moves: Moves,
    /// The dot of an entry that is issued again, and the new names.
    pub(crate) reissue: Option<(Dot, Renaming)>,
    /// The value of an entry that does not fit the type of its field.
    #[cfg(not(crdt_small))]
    pub(crate) unfit: Option<crate::Value>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Moves {
    Whole,
    /// It is a running total: a part of it stays with the old id.
    InPart,
    /// A store on the way does not say how.
    Never,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Task {
    /// Say what is at the place of the entry now.
    Look,
    /// Turn the removed entry of the first of these dots into a copy for the dot `next`. It may stand for more of them.
    /// If this undo has put it back already, under a dot from `since` on, name that dot as the rival instead.
    Copy { dots: DotRun, next: Dot, since: Dot },
    /// Turn the entry of a `Counter` into this part of a label.
    Label(i64),
    /// Turn a running total that will get this dot into the amount that undoes it.
    Amount(Dot),
    /// Turn an amount into the running total for this dot, and name what that replaces. Name nothing if it overflows.
    Total(Dot),
    /// Add to the rivals which other characters a reader may see at the places of these, before or after a merge that takes
    /// out at most `going` dots. Only a text is asked this.
    Share { dots: DotRun, going: usize },
    /// If the entry keeps a whole item there, name all entries of that item. Name those of these dots that have to stay.
    Remove(DotRun),
    /// Name the entries that may come into view, or go out of it, when this one comes or goes. There are none if more than
    /// `going` entries keep its item there.
    Reveal { going: usize },
    /// The entry is an edge of a tree. Name the greatest overruled edge of each node, with what a reader would see by it.
    Overruled,
    /// Say whether a reader sees the entry of this dot.
    Sight(Dot, Detail),
    /// Name the entries that may have gone out of view as this one came or went, as dependents or rivals.
    Near { dots: DotRun, is_gone: bool },
    /// Name the copies and originals of these dots as dependents. Or name rivals, of which the equal ones count.
    Copies(DotRun),
    /// Turn the removed entry of this dot into what all copies of it have in common, and give it a key. Equal entries with equal
    /// keys can share one copy. Give no key if no entry at this place can.
    Identify(Dot),
    /// Turn the entry into that of its new name. `now` holds the running totals from before the renamed edits,
    /// and `removed` the state with those edits.
    Reissue,
}

impl Undoing {
    pub(crate) fn new(task: Task) -> Self {
        Self {
            task,
            rivals: None,
            items_there: 0,
            items_gone: 0,
            hidden_in: None,
            keeps_item: false,
            dependents: DotSet::new(),
            copies: DotSet::new(),
            staying: DotSet::new(),
            overruled: Vec::new(),
            sight: Sight::default(),
            tags: Vec::new(),
            restorers: DotSet::new(),
            stamp: None,
            label: None,
            key: None,
            moves: Moves::Whole,
            reissue: None,
            #[cfg(not(crdt_small))]
            unfit: None,
        }
    }

    pub(crate) fn reissuing(dot: Dot, renaming: Renaming) -> Self {
        Self { reissue: Some((dot, renaming)), ..Self::new(Task::Reissue) }
    }

    pub(crate) fn reissue(&self) -> Option<(Dot, &Renaming)> {
        self.reissue.as_ref().map(|(dot, renaming)| (*dot, renaming))
    }

    /// Says that a write at the place of the entry replaces the others there, as in a register. `list` must add the dots that
    /// are live there now.
    ///
    /// An undo puts such an entry back only if these dots are still those that its edit left there. If one replica has
    /// several equal entries there, an undo or a restore may put back only one of them.
    pub fn rivals(&mut self, list: impl FnOnce(&mut DotSet)) {
        if let Task::Identify(_) = self.task {
            self.key = Some([0; 3]);
        } else if !matches!(self.task, Task::Copy { .. } | Task::Remove(_) | Task::Reveal { .. } | Task::Sight(..)) {
            list(self.rivals.insert(DotSet::new()));
        }
    }

    /// Says that all entries of a store are rivals.
    pub(crate) fn rivals_in<S: DotStore>(&mut self, store: Option<&S>) {
        self.rivals(|rivals| {
            if let Some(store) = store {
                store.visit(&mut |dots, _| {
                    rivals.insert_dots(dots);
                });
            }
        });
    }
}
