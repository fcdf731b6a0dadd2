//! Combines the steps of an edit, made one after the other, into one description of what it did to a text or a list.
//!
//! A [`Splice`] replaces a range of a text. Its position counts in the text as the splices before it have left that.
//! The steps of an edit come in any order and may overlap. A report needs splices that ascend and do not touch.
//!
//! ```text
//! "cat"   insert "s" at 3      "cats"
//!         replace 0..1 by "b"  "bats"
//!         remove 2..4          "ba"       combined: replace 0..1 by "b", then remove 2..3
//! ```
//!
//! A list is treated as a text whose items have the length 1 and no content. Steps are combined by halves, as in a
//! merge sort, because one by one would cost the square of their number.

use alloc::string::String;
use alloc::vec::Vec;

use crate::collections::sort::Sort as _;
use crate::collections::utf8::byte_at;
use crate::data::change::{Extent, Splice};

/// An event at an index of a list. The index counts in the list as the earlier steps have left it.
#[derive(Clone, Copy)]
pub(crate) enum ListStep {
    Removed(usize),
    Inserted(usize),
    /// An item is there that was in the list from the start.
    Seen(ItemAt),
}

/// An item of a list at an index. They are ordered by index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ItemAt {
    pub(crate) index: usize,
    /// Any number by which the caller knows the item.
    pub(crate) item: usize,
}

/// The combined effect of consecutive steps on a list.
#[derive(Default)]
struct ListEffect {
    /// The insertions and removals, as ascending splices without text.
    splices: Vec<Splice>,
    /// The items that were seen, each at its index before the first of these steps.
    seen: Vec<ItemAt>,
}

const NOTHING: Extent = Extent { len: 0, utf16: 0 };

/// Combines splices that were made one after the other into a list with the same effect, in which they ascend and do
/// not touch.
pub(crate) fn compose_all(mut steps: Vec<Splice>) -> Vec<Splice> {
    if steps.len() < 2 {
        return steps;
    }
    let later = steps.split_off(steps.len() / 2);
    compose_splices(compose_all(steps), compose_all(later))
}

/// Returns each item that was [seen](ListStep::Seen), at the index that it had before all steps.
pub(crate) fn original_indexes(steps: &[ListStep]) -> Vec<ItemAt> {
    compose_list_steps(steps).seen
}

/// Combines the steps on one list by halves, and traces the items that were seen back to the start.
fn compose_list_steps(steps: &[ListStep]) -> ListEffect {
    let one_splice = |at, removed, inserted| {
        let [at, removed, inserted] = [at, removed, inserted].map(|len| Extent { len, utf16: len });
        ListEffect { splices: Vec::from([Splice { at, removed, inserted, text: String::new() }]), seen: Vec::new() }
    };
    match *steps {
        [] => ListEffect::default(),
        [ListStep::Removed(index)] => one_splice(index, 1, 0),
        [ListStep::Inserted(index)] => one_splice(index, 0, 1),
        [ListStep::Seen(item)] => ListEffect { splices: Vec::new(), seen: Vec::from([item]) },
        _ => {
            let (earlier, later) = steps.split_at(steps.len() / 2);
            let mut earlier = compose_list_steps(earlier);
            let mut later = compose_list_steps(later);

            // The indexes of the later half count in the list as the earlier half has left it. Take back what that has
            // inserted and removed before each. The shift may be negative, so it wraps.
            later.seen.order();
            let mut splices = earlier.splices.iter().peekable();
            let mut shift = 0usize;
            for ItemAt { index, .. } in &mut later.seen {
                while let Some(splice) = splices.next_if(|splice| splice.at.len <= *index) {
                    shift = shift.wrapping_add(splice.removed.len).wrapping_sub(splice.inserted.len);
                }
                *index = index.wrapping_add(shift);
            }

            earlier.seen.append(&mut later.seen);
            ListEffect { splices: compose_splices(earlier.splices, later.splices), seen: earlier.seen }
        }
    }
}

/// Combines two sorted lists of splices into one with the same effect as applying `first` and then `second`.
///
/// It walks along the *middle text*, which `first` has made and `second` changes. There, an insertion of `first` and a
/// removal of `second` are both ranges, and where they overlap they cancel each other.
fn compose_splices(first: Vec<Splice>, second: Vec<Splice>) -> Vec<Splice> {
    let mut first = first.into_iter().peekable();
    let mut second = second.into_iter().peekable();
    let mut composed = Vec::new();
    let least = |extents: [Option<Extent>; 2]| extents.into_iter().flatten().min_by_key(|extent| extent.len);

    // These count what `second` has inserted and removed so far. Its positions are in the final text, and
    // `at + removed - inserted` is such a position in the middle text.
    let mut inserted = NOTHING;
    let mut removed = NOTHING;

    // Each round begins at the next splice of either list, and joins all that touch or overlap from there on.
    while let Some(mut at) = least([first.peek().map(|it| it.at), second.peek().map(|it| it.at + removed - inserted)]) {
        let mut joined =
            Splice { at: at + inserted - removed, removed: NOTHING, inserted: NOTHING, text: String::new() };

        // The rest of an insertion of `first` that lies ahead of `at`. Its content is `text[byte..]`.
        let mut open_insertion = NOTHING;
        let mut text = String::new();
        let mut byte = 0;
        // The rest of a removal of `second` that lies ahead of `at`.
        let mut open_removal = NOTHING;

        loop {
            if let Some(splice) = first.next_if(|it| open_insertion == NOTHING && it.at.len == at.len) {
                // A splice of `first` begins here. Its removal is final, but its insertion may be removed again.
                joined.removed += splice.removed;
                open_insertion = splice.inserted;
                text = splice.text;
                byte = 0;
            } else if let Some(splice) =
                second.next_if(|it| open_removal == NOTHING && (it.at + removed - inserted).len == at.len)
            {
                // A splice of `second` begins here. Its insertion is final, but it may remove what `first` inserted.
                joined.inserted += splice.inserted;
                joined.text.push_str(&splice.text);
                inserted += splice.inserted;
                removed += splice.removed;
                open_removal = splice.removed;
            } else if open_insertion != NOTHING {
                // Pass inserted text, up to where a removal of `second` begins or ends. It stays unless one is open.
                let to_boundary = if open_removal == NOTHING {
                    second.peek().map(|it| it.at + removed - inserted - at)
                } else {
                    Some(open_removal)
                };
                let part = least([Some(open_insertion), to_boundary]).unwrap_or(open_insertion);

                // The items of a list have no text.
                let rest = &text[byte..];
                let piece = if rest.is_empty() { rest } else { &rest[..byte_at(rest, open_insertion.len, part.len)] };
                if open_removal == NOTHING {
                    joined.inserted += part;
                    joined.text.push_str(piece);
                } else {
                    open_removal -= part;
                }

                at += part;
                open_insertion -= part;
                byte += piece.len();
            } else if open_removal != NOTHING {
                // Remove original text, up to the next splice of `first`.
                let part = least([Some(open_removal), first.peek().map(|it| it.at - at)]).unwrap_or(open_removal);
                joined.removed += part;
                at += part;
                open_removal -= part;
            } else {
                break;
            }
        }

        // Nothing is left of an insertion that was removed again.
        if joined.removed != NOTHING || joined.inserted != NOTHING {
            composed.push(joined);
        }
    }
    composed
}
