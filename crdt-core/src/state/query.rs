//! The queries that undo, change reports, visibility and checkpoints put to a store about one entry.
//!
//! Each query is a struct with its arguments and its answer. It travels down the path of the entry through [`DotStore::undo`],
//! and each store on the way adds what it knows. Some queries also rewrite the entry.
//!
//! The *rivals* of an entry are the writes at its place that replace each other, as in a register. A *whole* item of a
//! list hides its content once it is removed, while a *plain* one stays as long as it has content. In JSON, a tag
//! *owns* a container if the content belongs to that tag.

use alloc::vec::Vec;

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::data::change::Observed;
use crate::state::edit::checkpoint::Renaming;
use crate::state::marks::KeyMark;
use crate::state::store::DotStore;
use crate::{ReplicaId, Timestamp, Value};

/// Carries a query about an entry through [`DotStore::undo`].
#[derive(Debug)]
pub struct Undoing {
    pub(crate) query: Query,
    /// The mark that a map has turned the entry into, and the number of stores that the entry had below that map.
    pub(crate) became: Option<(KeyMark, usize)>,
}

macro_rules! queries {
    ($($(#[$only:meta])? $name:ident),+ $(,)?) => {
        #[derive(Debug)]
        pub(crate) enum Query {
            $($(#[$only])? $name($name),)+
        }

        $($(#[$only])? impl $name {
            /// Asks the store of an entry, and returns the query with its answer. See [`DotStore::undo`] for the arguments.
            pub(crate) fn ask<S: DotStore>(self, entry: &mut S::Entry, now: Option<&S>, removed: Option<&S>) -> Self {
                let mut undoing = Undoing { query: Query::$name(self), became: None };
                S::undo(entry, now, removed, &mut undoing);
                let Query::$name(answered) = undoing.query else { unreachable!() };
                answered
            }
        })+
    };
}

queries! {
    Context, Restore, Label, Amount, Total, Removal, Copies, Identity, Untimed, Covered,
    Sharers, Reveal, Overruled,
    Visibility, Near, Basis,
    Reissue, Renewal,
    #[cfg(not(crdt_small))] Unfit,
}

/// Describes the place of the entry as it is now.
#[derive(Clone, Default, Debug)]
pub(crate) struct Context {
    /// The dots at that place, if writes replace each other there.
    pub(crate) rivals: Option<DotSet>,
    /// The number of list items and nodes on the path that exist.
    pub(crate) items_there: u32,
    /// Whether an item or a node on the path is gone.
    pub(crate) lacks_item: bool,
    /// Whether that hides the entry, as a whole item and a node do.
    pub(crate) is_hidden: bool,
    /// The outermost whole item or node on the path that is gone. Apart from the tags, all its entries have the
    /// same context.
    pub(crate) gone: Option<Dot>,
    /// The dots of that item in the store of removed entries, if the query was given one and there are no tags.
    pub(crate) alike: DotSet,
    /// Whether the entry lies in a plain item whose insertion is gone. Even a hidden entry keeps such an item there.
    pub(crate) keeps_item: bool,
    /// Whether a whole item or a node on the path was removed and brought back.
    pub(crate) is_restored: bool,
    /// The tags of JSON on the path.
    pub(crate) tags: Vec<Tag>,
}

/// A write into the register beside a JSON container on the path of an entry, which says that an object or an array
/// stands there. A copy has the stamp of its original.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Tag {
    pub(crate) depth: usize,
    pub(crate) stamp: Timestamp,
    pub(crate) is_owner: bool,
}

impl Tag {
    /// Returns whether an entry would still lie in the containers that it lay in, and nobody has written where those
    /// were removed. At each depth, either the tags are unchanged, or the tag that owns the container is still there.
    /// An undo puts an entry back only then.
    pub(crate) fn are_same(before: &[Self], now: &[Self]) -> bool {
        // Each tag must be on both sides, unless the tag that owned the container at its depth is still there.
        let owner_stays = |depth| before.iter().any(|tag| tag.depth == depth && tag.is_owner && now.contains(tag));
        before.iter().chain(now).all(|tag| before.contains(tag) && now.contains(tag) || owner_stays(tag.depth))
    }
}

/// Turns the removed entry of the first of `dots` into a copy for the dot `next`. The copy may stand for more of them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Restore {
    pub(crate) dots: DotRun,
    pub(crate) next: Dot,
    /// The first dot that this undo has written.
    pub(crate) since: Dot,
    /// The time that the copy gets in place of its original's.
    pub(crate) stamp: Option<Timestamp>,
    /// The copy that this undo has made already. Then no other is needed.
    pub(crate) earlier: Option<Dot>,
    /// The label that has to stand before the copy of an amount.
    pub(crate) label: Option<i64>,
    /// Whether the copy lies under a created key, which its edit has to [mark](crate::state::marks).
    pub(crate) is_under_marks: bool,
}

impl Restore {
    /// Makes the query, with an empty answer.
    pub(crate) fn of(dots: DotRun, next: Dot, since: Dot, stamp: Option<Timestamp>) -> Self {
        Self { dots, next, since, stamp, earlier: None, label: None, is_under_marks: false }
    }
}

/// Turns the entry of a `Counter` into this part of a label.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Label(pub(crate) i64);

/// Turns a running total that will get this dot into the amount that undoes it.
#[derive(Debug)]
pub(crate) struct Amount(pub(crate) Dot);

/// Turns an amount into the running total for the dot `next`.
#[derive(Debug)]
pub(crate) struct Total {
    pub(crate) next: Dot,
    /// The totals that the new one replaces, or `None` if it overflows.
    pub(crate) replaced: Option<DotSet>,
}

/// Finds what else goes, and what has to stay, when an undo removes `dots`.
#[derive(Debug)]
pub(crate) struct Removal {
    pub(crate) dots: DotRun,
    /// All dots that the undo is about to remove.
    pub(crate) going: DotSet,
    /// All entries of the whole item or node that the entry keeps there.
    pub(crate) dependents: DotSet,
    /// Later copies of the entry, which go too unless they are staying.
    pub(crate) copies: DotSet,
    /// The dots that edits of others rest on, and those without which a node would have no place.
    pub(crate) staying: DotSet,
    /// Whether a whole item or a node on the path is gone.
    pub(crate) is_hidden: bool,
    /// Set if the entry lies at an item of a packed array. It is then turned into a write of the packed number.
    pub(crate) packed: Option<PackedItem>,
}

/// What a reader sees of an item of a packed array in JSON.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum PackedItem {
    /// The number with which the array was written.
    Shown,
    /// A later write has replaced or removed that number.
    Covered,
}

impl Removal {
    /// Makes the query for these dots, with an empty answer.
    pub(crate) fn of(dots: DotRun, going: DotSet) -> Self {
        Self {
            dots,
            going,
            dependents: DotSet::new(),
            copies: DotSet::new(),
            staying: DotSet::new(),
            is_hidden: false,
            packed: None,
        }
    }
}

/// Finds the copies and originals of `dots`.
#[derive(Debug)]
pub(crate) struct Copies {
    pub(crate) dots: DotRun,
    /// The dots that the store knows to be such.
    pub(crate) known: DotSet,
    /// The dots at the same place, where it cannot know. Those with equal entries count.
    pub(crate) rivals: Option<DotSet>,
    /// The entries that have brought back the items and nodes on the path.
    pub(crate) restorers: DotSet,
    /// The amounts of a `Counter` that have the same label, with their labels.
    pub(crate) labelled: DotSet,
}

impl Copies {
    /// Makes the query for these dots, with an empty answer.
    pub(crate) fn of(dots: DotRun) -> Self {
        Self { dots, known: DotSet::new(), rivals: None, restorers: DotSet::new(), labelled: DotSet::new() }
    }
}

/// Turns the removed entry of `dot` into what all copies of it have in common.
#[derive(Debug)]
pub(crate) struct Identity {
    pub(crate) dot: Dot,
    /// Equal entries with equal keys can share one copy. `None` if no entry at this place can.
    pub(crate) key: Option<[i64; 3]>,
    /// The dots at its place in `now`, if writes replace each other there.
    pub(crate) rivals: DotSet,
}

/// Clears the timestamp of the entry, so that two writes of one value are equal.
#[derive(Debug)]
pub(crate) struct Untimed;

/// Tells whether the entry of `dot` is a mark that shows nowhere, and would be reported as a conflict. It is not, if an undo of
/// the removed entries can bring back some of its characters.
#[derive(Debug)]
pub(crate) struct Covered {
    pub(crate) dot: Dot,
    pub(crate) is_covered: bool,
}

/// Finds the other characters that a reader may see at the places of `dots`, before or after a merge. Only a text answers.
#[derive(Debug)]
pub(crate) struct Sharers {
    pub(crate) dots: DotRun,
    /// The merge removes at most this many dots.
    pub(crate) going: usize,
    pub(crate) found: Option<DotSet>,
}

/// Finds the entries that may come into view, or go out of it, when this one comes or goes.
#[derive(Debug)]
pub(crate) struct Reveal {
    /// There are none if more entries than this keep its item there.
    pub(crate) going: usize,
    /// The data in the item, node or key.
    pub(crate) content: DotSet,
    /// The entries that keep or move it, and the births of the nodes that may get another parent.
    pub(crate) others: DotSet,
}

impl Reveal {
    /// Makes the query, with an empty answer.
    pub(crate) fn of(going: usize) -> Self {
        Self { going, content: DotSet::new(), others: DotSet::new() }
    }

    /// Adds entries of the item or node to the answer.
    pub(crate) fn add(&mut self, dots: DotRun, is_data: bool) {
        if is_data { &mut self.content } else { &mut self.others }.insert_dots(dots);
    }
}

/// For an edge of a tree, lists the greatest overruled edge of each node, with what a reader would see by it.
#[derive(Default, Debug)]
pub(crate) struct Overruled(pub(crate) Vec<(Dot, Observed)>);

/// Tells whether a reader sees the entry of `dot`. It turns the entry into the one that would bring the outermost hidden thing on
/// its path into view.
#[derive(Debug)]
pub(crate) struct Visibility {
    pub(crate) dot: Dot,
    pub(crate) detail: Detail,
    /// JSON begins at the map with so many kinds below it on the path. Without a shape, it begins where it looks so.
    pub(crate) json_depth: Option<usize>,
    pub(crate) hidden: Option<Hidden>,
    /// A dot that was written with what is gone. If that was not seen, it is still to come.
    pub(crate) origin: Option<Dot>,
    pub(crate) winner: Option<Dot>,
    /// The entries that show instead.
    pub(crate) blockers: DotSet,
    /// What a move or a style says, and what holds instead.
    pub(crate) values: Option<[Value; 2]>,
    /// The styles that show in place of this one, or of a part of it. If the rest shows, [`winner`](Self::winner) is one of them
    /// that was certainly concurrent.
    pub(crate) covers: DotSet,
    /// Turns a mark that has lost in part into one that confirms that winner there.
    pub(crate) confirms: bool,
    /// Asks for a report of conflicts. There, a part of a mark below a later one of the same replica has lost to nobody else.
    pub(crate) is_for_report: bool,
    /// Without a shape, also takes a place for JSON if this replica has lately seen its tag go.
    pub(crate) recalls_tags: bool,
    pub(crate) is_in_json: bool,
    /// Whether the entry is a number of a tuple of JSON that has lost as a whole.
    pub(crate) is_of_lost_tuple: bool,
    /// Whether a name on the path has several kinds, and no shape tells which one readers use.
    pub(crate) is_unclear: bool,
    /// See [`Context::lacks_item`].
    pub(crate) lacks_item: bool,
    /// See [`Context::keeps_item`].
    pub(crate) keeps_item: bool,
}

impl Visibility {
    /// Makes the query with all options off. Its answer says that the entry shows, until a store says otherwise.
    pub(crate) fn of(dot: Dot, detail: Detail, json_depth: Option<usize>) -> Self {
        Self {
            dot,
            detail,
            json_depth,
            hidden: None,
            origin: None,
            winner: None,
            blockers: DotSet::new(),
            values: None,
            covers: DotSet::new(),
            confirms: false,
            is_for_report: false,
            recalls_tags: false,
            is_in_json: false,
            is_of_lost_tuple: false,
            is_unclear: false,
            lacks_item: false,
            keeps_item: false,
        }
    }

    /// Answers that the entry is hidden, as it has lost against the write of `winner`.
    pub(crate) fn overrule(&mut self, winner: Dot) {
        self.hidden = Some(Hidden::Overruled);
        self.winner = Some(winner);
        self.blockers.insert(winner);
    }
}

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

/// How much a [`Visibility`] query works out.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug)]
pub(crate) enum Detail {
    /// Only whether what is around the entry shows. The entry need not be in the store.
    Around,
    Entry,
    /// Also what may cost more than the entry: [`Visibility::blockers`] and [`Hidden::InPart`].
    All,
}

/// Finds the entries that may have gone out of view as `dots` came or went.
#[derive(Debug)]
pub(crate) struct Near {
    pub(crate) dots: DotRun,
    pub(crate) is_gone: bool,
    pub(crate) found: DotSet,
}

/// Finds the writers of the outermost item, node or characters that an entry rests on.
#[derive(Default, Debug)]
pub(crate) struct Basis(pub(crate) Vec<(ReplicaId, Bond)>);

/// How an entry rests on an item, a node or a character.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Bond {
    /// It names that, and does not keep it in view.
    Refers,
    /// It shows that even when the original entries are gone: it is a copy, or data of a plain item.
    Keeps,
    /// It is data of a plain item that nothing but data keeps there.
    KeepsPart,
}

/// Turns the entry of `dot` into that of its new name. `now` holds the running totals from before the renamed edits, and
/// `removed` the state with those edits.
#[derive(Clone, Debug)]
pub(crate) struct Reissue {
    pub(crate) dot: Dot,
    pub(crate) renaming: Renaming,
    pub(crate) moves: Moves,
}

/// How an entry moves to another id.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Moves {
    Whole,
    /// It is a running total: a part of it stays with the old id.
    InPart,
    /// A store on the path does not say how.
    Never,
}

/// Turns an entry into the mark that its edit has to write on a key around it, if there is a key that lacks one.
#[derive(Debug)]
pub(crate) struct Renewal {
    /// The first dot of the edit. A key that has a mark of this writer from there on needs no other.
    pub(crate) since: Dot,
    /// The marks that the new one replaces, or `None` if no mark is needed.
    pub(crate) replaced: Option<DotSet>,
}

/// Returns the value of an entry that does not fit the Rust type of its field.
#[cfg(not(crdt_small))]
#[derive(Default, Debug)]
pub(crate) struct Unfit(pub(crate) Option<Value>);

impl Undoing {
    /// Says that a write at the place of the entry replaces the others there, as in a register. `list` must add the dots that
    /// are live there now.
    ///
    /// An undo puts such an entry back only if these dots are still those that its edit left there. If one replica has
    /// several equal entries there, an undo or a restore may put back only one of them.
    pub fn rivals(&mut self, list: impl FnOnce(&mut DotSet)) {
        list(match &mut self.query {
            Query::Context(Context { rivals, .. }) | Query::Copies(Copies { rivals, .. }) => {
                rivals.insert(DotSet::new())
            }
            Query::Near(near) => &mut near.found,
            Query::Identity(Identity { key, rivals, .. }) => {
                *key = Some([0; 3]);
                rivals
            }
            _ => return,
        });
    }

    /// Calls [`rivals`](Self::rivals) with all dots of a store, for a type in which each write replaces all others.
    /// `store` is `None` if the state has nothing at that place.
    pub(crate) fn rivals_in<S: DotStore>(&mut self, store: Option<&S>) {
        self.rivals(|rivals| {
            if let Some(store) = store {
                store.visit(&mut |dots, _| {
                    rivals.insert_dots(dots);
                });
            }
        });
    }

    /// Returns the query if it asks whether the entry itself shows, and not only what lies around it. The innermost
    /// store then answers whether a concurrent write has won.
    pub(crate) fn visibility(&mut self) -> Option<&mut Visibility> {
        match &mut self.query {
            Query::Visibility(visibility) if visibility.detail > Detail::Around => Some(visibility),
            _ => None,
        }
    }

    /// Returns the dot of the entry and the renaming, if a checkpoint is moving the entry to another replica id. A
    /// store then renames the dots that the entry refers to.
    pub(crate) fn reissue(&self) -> Option<(Dot, &Renaming)> {
        if let Query::Reissue(reissue) = &self.query { Some((reissue.dot, &reissue.renaming)) } else { None }
    }

    /// Overwrites the timestamp of an entry, if the query clears it, or makes a copy and gives a new time.
    /// Last-writer-wins stores call this for every query. Without a new time, a copy keeps that of its original.
    pub(crate) fn restamp(&self, stamp: &mut Timestamp) {
        match self.query {
            Query::Restore(Restore { stamp: Some(new), .. }) => *stamp = new,
            Query::Untimed(_) => *stamp = Timestamp::default(),
            _ => {}
        }
    }
}
