//! The marks by which a key of a map exists, and the step that renews them at the end of an edit.
//!
//! Creating a key writes one mark, and each later edit under it replaces a second one. A removal takes both. So a key
//! that has only the second mark was removed, and holds edits which that removal had not seen.
//!
//! ```text
//! Ann removes the contact "cy"  ∥  Bob stars it
//!
//! before   created · name
//! Bob      created · name · starred · edited
//! merged                    starred · edited      no reader sees the key
//! ```
//!
//! Release `90405b14` writes no marks. A key without any exists as long as it holds something.

use super::edit::Edit;
use super::indexed::{first_entry, runs_among, set_of};
use super::query::Renewal;
use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::codec::{DEPTH_MAX, Kind};
use crate::state::store::DotStore;

/// The kinds of values whose keys have marks, each with the names of its two marks. The names are part of the format.
const NAMES: [(Kind, [&str; 2]); 7] = [
    (Kind::OrMap, ["$+m", "$~m"]),
    (Kind::LwwMap, ["$+w", "$~w"]),
    (Kind::Record, ["$+s", "$~s"]),
    (Kind::Text, ["$+t", "$~t"]),
    (Kind::List, ["$+l", "$~l"]),
    (Kind::Tree, ["$+n", "$~n"]),
    (Kind::RichText, ["$+r", "$~r"]),
];

/// What a mark says of its key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Event {
    Created,
    Edited,
}

/// A mark on the key of a value.
///
/// It is stored as a flag in the struct under that key: the value itself, or else a struct beside the value. Programs
/// that know no marks keep such a flag and pass it on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KeyMark {
    /// The kind of the value. One key may hold values of several kinds, which come and go apart.
    pub(crate) kind: Kind,
    pub(crate) event: Event,
}

impl Kind {
    /// Returns whether a key with a value of this kind exists from its creation to its removal. The key of a counter, a
    /// set, a flag or a register exists as long as that holds something.
    #[doc(hidden)]
    #[must_use]
    pub const fn has_key_marks(self) -> bool {
        use Kind::{List, LwwMap, OrMap, Record, RichText, Text, Tree};
        matches!(self, OrMap | LwwMap | Record | Text | List | Tree | RichText)
    }
}

impl KeyMark {
    pub(crate) fn created(kind: Kind) -> Self {
        Self { kind, event: Event::Created }
    }

    pub(crate) fn edited(kind: Kind) -> Self {
        Self { kind, event: Event::Edited }
    }

    /// Returns the name of its flag.
    pub(crate) fn name(self) -> &'static str {
        let (_, names) = NAMES.iter().find(|(kind, _)| *kind == self.kind).expect("only these kinds have marks");
        names[self.event as usize]
    }

    /// Returns the mark that a field of this name and kind stands for, if any.
    #[inline]
    pub(crate) fn of_field(name: &str, kind: Kind) -> Option<Self> {
        if kind != Kind::EwFlag || !name.starts_with('$') {
            return None;
        }
        NAMES.iter().find_map(|&(kind, [created, edited])| match name {
            _ if name == created => Some(Self::created(kind)),
            _ if name == edited => Some(Self::edited(kind)),
            _ => None,
        })
    }

    /// Returns what [`DotStore::kinds_of`] lists below the map. No real entry ends so, as neither last kind may lie
    /// under a key that can be removed.
    pub(crate) fn kinds(self) -> [Kind; 2] {
        match self.event {
            Event::Created => [self.kind, Kind::DwFlag],
            Event::Edited => [self.kind, Kind::RwSet],
        }
    }

    /// Returns the mark that an entry with these [`kinds`](Self::kinds) on its path is, if any.
    pub(crate) fn of_kinds(kinds: &[Kind]) -> Option<Self> {
        match *kinds {
            [.., Kind::OrMap, kind, Kind::DwFlag] => Some(Self::created(kind)),
            [.., Kind::OrMap, kind, Kind::RwSet] => Some(Self::edited(kind)),
            _ => None,
        }
    }
}

impl<S: DotStore> Edit<'_, S> {
    /// Leaves the marks of this edit to a later call of [`renew_marks`](Self::renew_marks), so that several edits that
    /// travel together mark each key once. Returns whether that call is needed.
    #[doc(hidden)]
    pub fn defer_marks(&mut self) -> bool {
        self.scope_mut().ledger().set_marks_due(false)
    }

    /// Marks each created key as edited, if the writer has an entry under it whose counter is above `after`.
    ///
    /// # Panics
    /// If this is not the cursor that the edit passed to its closure.
    #[doc(hidden)]
    pub fn renew_marks(&mut self, after: u64) {
        let Some(next) = self.next_dot(1) else { return };
        let Some(first) = Dot::new(next.replica(), after + 1) else { return };
        let Some(written) = DotRun::new(first, next.counter().saturating_sub(first.counter())) else { return };

        for dots in runs_among(self.held(), &set_of(written)) {
            // Each round marks one key on the path of these entries.
            for _ in 0..DEPTH_MAX {
                let mut entry = first_entry(self.held(), dots);
                let query = Renewal { since: first, replaced: None };
                let Some(replaced) = query.ask(&mut entry, self.view(), None).replaced else { break };
                self.put_mark(entry, &replaced);
            }
        }
    }

    /// Writes a mark in place of earlier ones. Its key is stored already, so it need not read back.
    fn put_mark(&mut self, mark: S::Entry, replaced: &DotSet) {
        self.scope_mut().put_copy(mark);
        for dot in replaced.iter() {
            self.retire_here(dot);
        }
    }
}
