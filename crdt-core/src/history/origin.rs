//! Which entries are copies of another one, whoever has restored it.

use alloc::vec::Vec;

use crate::state::indexed::Indexed;
use crate::state::query::Copies;
use crate::{DotRun, DotSet, DotStore, Kind};

/// The live dots that say the same as these, at the same place.
pub(crate) fn equals_of<S: DotStore>(held: &Indexed<S>, dots: DotRun, entry: &S::Entry) -> DotSet {
    ask(held, None, dots, entry).0
}

/// Those of them that an undo or a restore wrote. Equal elements, flags and amounts are also written anew. They count only in an
/// item that their writer has brought back.
pub(super) fn copies_of<S: DotStore>(
    held: &Indexed<S>,
    written: &Indexed<S>,
    dots: DotRun,
    entry: &S::Entry,
    known: &DotSet,
) -> DotSet {
    let (equals, asked) = ask(held, Some(&written.store), dots, entry);
    let mut kinds = Vec::new();
    S::kinds_of(entry, &mut kinds);
    let most = match kinds.pop() {
        Some(Kind::Counter) if asked.rivals.is_none() => return asked.labelled,
        Some(Kind::Counter) => dots.len() as usize,
        Some(Kind::MvRegister | Kind::OrSet | Kind::RwSet | Kind::EwFlag | Kind::DwFlag) if asked.rivals.is_some() => {
            usize::MAX
        }
        _ => return equals,
    };
    equals.difference(known).iter().filter(|dot| asked.restorers.last(dot.replica()) > 0).take(most).collect()
}

fn ask<S: DotStore>(held: &Indexed<S>, written: Option<&S>, dots: DotRun, entry: &S::Entry) -> (DotSet, Copies) {
    let mut asked = Copies::of(dots).ask(&mut entry.clone(), Some(&held.store), written);
    let mut equals = core::mem::take(&mut asked.known);
    if let Some(rivals) = &asked.rivals {
        equals.extend(rivals.iter().filter(|dot| held.entry(*dot).as_ref() == Some(entry)));
    }
    (equals, asked)
}
