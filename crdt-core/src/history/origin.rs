//! Recognises the live copies of an entry, whoever has written them.
//!
//! An undo or a restore brings a removed entry back as a copy under a new dot, and tells no other replica which dot it
//! stands for. Some stores know all the same, as a copied character or item keeps its name. Elsewhere, an equal entry
//! at the same place counts.
//!
//! For example, Ann writes a title, and Bob removes it and undoes that. Her undo has to remove his copy of her title.

use alloc::vec::Vec;

use crate::clock::dot::DotRun;
use crate::clock::dot_set::DotSet;
use crate::codec::Kind;
use crate::state::indexed::Indexed;
use crate::state::query::Copies;
use crate::state::store::DotStore;

/// Returns the dots in `held` that say the same as `entry`, the entry of `dots`, at the same place.
pub(crate) fn equals_of<S: DotStore>(held: &Indexed<S>, dots: DotRun, entry: &S::Entry) -> DotSet {
    find_equals(held, None, dots, entry).dots
}

/// Returns the dots in `held` that an undo or a restore has written as copies of `entry`, the entry of `dots`.
/// `written` is the history's store that holds that entry.
///
/// Equal elements, flags and amounts are also written anew by ordinary edits. They count only in an item that their
/// writer has brought back, and only unless they are `known` to stand for another entry.
pub(super) fn copies_of<S: DotStore>(
    held: &Indexed<S>,
    written: &Indexed<S>,
    dots: DotRun,
    entry: &S::Entry,
    known: &DotSet,
) -> DotSet {
    let Equals { dots: equals, answer } = find_equals(held, Some(&written.store), dots, entry);
    let mut kinds = Vec::new();
    S::kinds_of(entry, &mut kinds);
    // The innermost store, which is the last of `kinds`, decides. It lists `rivals`, the live dots at the place, only
    // if it cannot name the copies. A *label* is what an undo writes before the copy of an amount, to say which
    // increment that stands for.
    let copies_max = match kinds.pop() {
        // A labelled amount names its original. Without labels, each increment has at most one copy.
        Some(Kind::Counter) if answer.rivals.is_none() => return answer.labelled,
        Some(Kind::Counter) => dots.len() as usize,
        Some(Kind::MvRegister | Kind::OrSet | Kind::RwSet | Kind::EwFlag | Kind::DwFlag) if answer.rivals.is_some() => {
            usize::MAX
        }
        // All other entries have a name or a time, so an equal one is a copy.
        _ => return equals,
    };
    // Keep the entries of the writers who have brought back an item on the path. `restorers` has the dots with which
    // they did, and `last` is 0 for a writer without any.
    equals.difference(known).iter().filter(|dot| answer.restorers.last(dot.replica()) > 0).take(copies_max).collect()
}

/// The live entries that say the same as a given one.
struct Equals {
    dots: DotSet,
    /// The rest of the store's answer, which helps to tell copies from new writes.
    answer: Copies,
}

/// Asks `held`, the state, for the copies of an entry. Where the store cannot know them, it lists the entries at the
/// same place, and those that are equal count. `written` is the history's store of that entry, if there is one.
fn find_equals<S: DotStore>(held: &Indexed<S>, written: Option<&S>, dots: DotRun, entry: &S::Entry) -> Equals {
    let mut answer = Copies::of(dots).ask(&mut entry.clone(), Some(&held.store), written);
    let mut equals = core::mem::take(&mut answer.known);
    if let Some(rivals) = &answer.rivals {
        equals.extend(rivals.iter().filter(|dot| held.entry(*dot).as_ref() == Some(entry)));
    }
    Equals { dots: equals, answer }
}
