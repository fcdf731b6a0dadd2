//! The rule by which a key exists from its creation to its removal, for maps with and without Rust types.
//!
//! [`state::marks`](crate::state::marks) describes the marks that it rests on.

use alloc::boxed::Box;
use alloc::string::String;

use crate::clock::dot::DotRun;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::data::change::Observed;
use crate::state::marks::{Event, KeyMark};
use crate::state::query::{Detail, Hidden, Query, Undoing};
use crate::state::store::DotStore;
use crate::types::record::NodeEntry;
use crate::{Document, Edit};

/// The state of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Standing {
    /// Nothing is stored under it.
    Absent,
    /// It has data and no marks: an earlier release, a seed or a migration has written it.
    Unmarked,
    Created,
    /// It was removed, and holds edits that the removal had not seen.
    Removed,
}

impl Standing {
    pub(crate) fn is_shown(self) -> bool {
        matches!(self, Self::Unmarked | Self::Created)
    }

    pub(crate) fn observed(self) -> Observed {
        if self.is_shown() { Observed::Present } else { Observed::Absent }
    }
}

/// The marks among the fields of a struct, one bit each.
#[derive(Clone, Copy, Default)]
pub(crate) struct MarkSet(u16);

impl MarkSet {
    fn bit(mark: KeyMark) -> u16 {
        // The kinds that have marks are among the eight from `OrMap` on.
        1 << (2 * (mark.kind as u16 - Kind::OrMap as u16) + mark.event as u16)
    }

    pub(crate) fn toggle(&mut self, mark: KeyMark) {
        self.0 ^= Self::bit(mark);
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(crate) fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Returns what these marks say of a value of this kind, or `None` if it has none.
    pub(crate) fn standing(self, kind: Kind) -> Option<Standing> {
        if self.0 & Self::bit(KeyMark::created(kind)) != 0 {
            Some(Standing::Created)
        } else if self.0 & Self::bit(KeyMark::edited(kind)) != 0 {
            Some(Standing::Removed)
        } else {
            None
        }
    }
}

impl KeyMark {
    /// Returns it as an entry of a struct.
    #[must_use]
    pub fn field(self) -> (String, NodeEntry) {
        (self.name().into(), NodeEntry::EwFlag(()))
    }

    /// Returns the mark that an entry of a struct is, if any.
    #[inline]
    #[must_use]
    pub fn of_entry((name, entry): &(String, NodeEntry)) -> Option<Self> {
        Self::of_field(name, entry.kind())
    }

    /// Returns it as what lies under the key of a map without Rust types.
    pub(crate) fn under_key(self) -> NodeEntry {
        NodeEntry::Record(Box::new(self.field()))
    }

    /// Returns its dots in a struct. Concurrent writers each have one.
    pub(crate) fn dots_in(self, record: Option<&Document>) -> DotSet {
        let mut dots = DotSet::new();
        if let Some(flag) = record.and_then(|record| record.stored(self.name(), Kind::EwFlag)) {
            flag.visit(&mut |run, _| _ = dots.insert_dots(run));
        }
        dots
    }
}

/// A map whose keys may have marks. `kind` is always one that [has them](Kind::has_key_marks).
pub(crate) trait MarkedKeys: DotStore {
    type Key: 'static;

    fn standing(&self, key: &Self::Key, kind: Kind) -> Standing;

    /// Returns the struct that has the marks of a key.
    fn marks_of(&self, key: &Self::Key) -> Option<&Document>;

    /// Visits the dots of a value and of its marks, whether they show or not.
    fn visit_key(&self, key: &Self::Key, kind: Kind, visit: &mut dyn FnMut(DotRun));

    fn entry_of_mark(key: &Self::Key, mark: KeyMark) -> Self::Entry;
}

fn standing_in<S: MarkedKeys>(map: Option<&S>, key: &S::Key, kind: Kind) -> Standing {
    map.map_or(Standing::Absent, |map| map.standing(key, kind))
}

fn add_dots_of_key<S: MarkedKeys>(map: Option<&S>, key: &S::Key, kind: Kind, dots: &mut DotSet) {
    if let Some(map) = map {
        map.visit_key(key, kind, &mut |run| _ = dots.insert_dots(run));
    }
}

#[expect(private_bounds, reason = "all methods are private, too")]
impl<S: MarkedKeys> Edit<'_, S> {
    /// Returns a cursor like [`inside`](Self::inside) for the value under a key, and creates the key if it is missing.
    pub(crate) fn under_key<F: DotStore>(
        &mut self,
        key: S::Key,
        kind: Kind,
        get: for<'s> fn(&'s S, &S::Key) -> Option<&'s F>,
        lift: fn(&S::Key, F::Entry) -> S::Entry,
    ) -> Edit<'_, F> {
        self.scope_mut().ledger().set_marks_due(true);
        match standing_in(self.view(), &key, kind) {
            Standing::Created => {}
            // The bytes of a seed or a migration have to be the same in every release.
            Standing::Absent | Standing::Unmarked if self.replica().is_derived() => {}
            Standing::Absent | Standing::Removed => self.create_key(&key, kind),
            Standing::Unmarked => {
                // The key takes the rule if the edit writes there or empties it. An edit that only removes a part needs
                // no mark, which would keep the key against a concurrent removal.
                let next = self.next_dot(1);
                return self.inside_closing(key, get, lift, move |map, key| {
                    if map.next_dot(1) != next || standing_in(map.view(), key, kind) == Standing::Absent {
                        // An undo of this edit must not remove the key.
                        map.scope_mut().ledger().skip_recording();
                        map.put(S::entry_of_mark(key, KeyMark::created(kind)));
                    }
                });
            }
        }
        self.inside(key, get, lift)
    }

    /// Creates a key with an empty value, unless it shows already.
    pub(crate) fn create_key(&mut self, key: &S::Key, kind: Kind) {
        if !standing_in(self.view(), key, kind).is_shown() {
            self.sweep_key(key, kind);
            self.scope_mut().ledger().set_marks_due(true);
            self.put(S::entry_of_mark(key, KeyMark::created(kind)));
        }
    }

    /// Removes the hidden edits under a key, if it was removed.
    pub(crate) fn sweep_key(&mut self, key: &S::Key, kind: Kind) {
        if standing_in(self.view(), key, kind) != Standing::Removed {
            return;
        }

        // The marks go last, as they keep the rest hidden.
        let marks = KeyMark::edited(kind).dots_in(self.view().and_then(|map| map.marks_of(key)));
        let mut data = DotSet::new();
        add_dots_of_key(self.view(), key, kind, &mut data);
        data.subtract(&marks);
        for (replica, first, last) in data.runs().chain(marks.runs()) {
            self.retire_hidden(DotRun::known(crate::clock::dot::Dot::known(replica, first), last - first + 1));
        }
    }
}

/// The place of an entry in a map.
pub(crate) struct At<'k, K> {
    pub(crate) key: &'k K,
    /// The kind of the value.
    pub(crate) kind: Kind,
    /// The mark that the entry is, unless it belongs to the value.
    pub(crate) mark: Option<KeyMark>,
}

/// What a map does with a query after its key has answered.
pub(crate) enum Next {
    PassOn,
    Stop,
    /// Turn the entry into this mark, and stop.
    Become(KeyMark),
}

impl<K> At<'_, K> {
    /// Adds what the marks of the key say to a query. See [`DotStore::undo`] for the arguments.
    pub(crate) fn answer<S: MarkedKeys<Key = K>>(
        &self,
        now: Option<&S>,
        removed: Option<&S>,
        undoing: &mut Undoing,
    ) -> Next {
        let Self { key, kind, .. } = *self;
        if !kind.has_key_marks() {
            return Next::PassOn;
        }

        let event = self.mark.map(|mark| mark.event);
        let standing = standing_in(now, key, kind);
        let dots_of = |mark: KeyMark| mark.dots_in(now.and_then(|map| map.marks_of(key)));
        let creations = || dots_of(KeyMark::created(kind)).len();
        let add_all = |dots: &mut DotSet| add_dots_of_key(now, key, kind, dots);

        match (&mut undoing.query, standing, event) {
            (Query::Visibility(visibility), Standing::Removed, Some(Event::Edited))
                if visibility.detail > Detail::Around =>
            {
                visibility.hidden = Some(Hidden::Tombstone);
            }
            (Query::Visibility(visibility), Standing::Removed | Standing::Absent, _) => {
                // A key that has left nothing behind is known to be removed only from its old marks.
                let was_created = event.is_some() || standing_in(removed, key, kind) == Standing::Created;
                if standing == Standing::Removed || was_created {
                    visibility.hidden = Some(Hidden::Removed);
                    return Next::Become(KeyMark::created(kind));
                }
            }

            (Query::Renewal(renewal), Standing::Created, _) => {
                let since = renewal.since;
                let is_new = |marks: &DotSet| marks.last(since.replica()) >= since.counter();
                let edits = dots_of(KeyMark::edited(kind));
                if !is_new(&edits) && !is_new(&dots_of(KeyMark::created(kind))) {
                    renewal.replaced = Some(edits);
                    return Next::Become(KeyMark::edited(kind));
                }
            }
            (Query::Restore(restore), Standing::Created, _) | (Query::Restore(restore), _, Some(_)) => {
                restore.is_under_marks = true;
            }

            // For an undo, a created key is like a whole item.
            (Query::Context(context), Standing::Created, _) => context.items_there += 1,
            (Query::Context(context), Standing::Removed, _) | (Query::Context(context), _, Some(_)) => {
                context.lacks_item = true;
                context.is_hidden |= standing == Standing::Removed;
            }
            (Query::Removal(removal), Standing::Removed, _) => {
                removal.is_hidden = true;
                return Next::Stop;
            }
            (Query::Removal(removal), _, Some(Event::Created)) if creations() == 1 => add_all(&mut removal.dependents),
            (Query::Identity(identity), _, Some(_)) => identity.key = Some([0; 3]),

            // The value goes out of view with its last creation, or if an edit is marked on a key that has none. It
            // comes into view in the opposite cases. `going` is 0 for a mark that is added.
            (Query::Reveal(reveal), _, Some(event)) => {
                let may_switch = match (standing, event) {
                    (Standing::Created, Event::Created) | (Standing::Removed, Event::Edited) => reveal.going > 0,
                    (Standing::Removed, Event::Created) | (Standing::Unmarked, Event::Edited) => true,
                    _ => false,
                };
                if may_switch {
                    add_all(&mut reveal.content);
                }
            }
            (Query::Near(near), _, Some(Event::Created)) if near.is_gone => add_all(&mut near.found),
            (Query::Near(near), Standing::Removed, Some(Event::Edited)) if !near.is_gone => add_all(&mut near.found),
            _ => {}
        }
        if event.is_some() { Next::Stop } else { Next::PassOn }
    }
}
