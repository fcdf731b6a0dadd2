//! Says in one pass over a text or list what several steps have done to it, one after the other.

use alloc::string::String;
use alloc::vec::Vec;

use crate::collections::sort::Sort as _;
use crate::data::change::{Extent, Splice};

/// What happens at an index of a list.
#[derive(Clone, Copy)]
pub(crate) enum ListStep {
    Removed(usize),
    Inserted(usize),
    /// An item is there that was in the list from the start.
    Seen(usize),
}

const NOTHING: Extent = Extent { len: 0, utf16: 0 };

/// Splices that ascend and do not touch, with the effect of these. By halves, as one by one would cost the square of their number.
pub(crate) fn all(mut steps: Vec<Splice>) -> Vec<Splice> {
    if steps.len() < 2 {
        return steps;
    }
    let later = steps.split_off(steps.len() / 2);
    both(all(steps), all(later))
}

/// The index before all steps of each item that was [seen](ListStep::Seen), with the number that its step has.
pub(crate) fn first_indexes(steps: &[(usize, ListStep)]) -> Vec<(usize, usize)> {
    follow(steps).1
}

fn follow(steps: &[(usize, ListStep)]) -> (Vec<Splice>, Vec<(usize, usize)>) {
    let splice = |at, removed, inserted| {
        let [at, removed, inserted] = [at, removed, inserted].map(|len| Extent { len, utf16: len });
        (Vec::from([Splice { at, removed, inserted, text: String::new() }]), Vec::new())
    };
    match *steps {
        [] => Default::default(),
        [(_, ListStep::Removed(index))] => splice(index, 1, 0),
        [(_, ListStep::Inserted(index))] => splice(index, 0, 1),
        [(item, ListStep::Seen(index))] => (Vec::new(), Vec::from([(index, item)])),
        _ => {
            let (earlier, later) = steps.split_at(steps.len() / 2);
            let (first, mut seen) = follow(earlier);
            let (second, mut seen_later) = follow(later);
            seen_later.order();

            let mut passed = first.iter().peekable();
            let mut shift = 0usize;
            for (index, _) in &mut seen_later {
                while let Some(splice) = passed.next_if(|splice| splice.at.len <= *index) {
                    shift = shift.wrapping_add(splice.removed.len).wrapping_sub(splice.inserted.len);
                }
                *index = index.wrapping_add(shift);
            }

            seen.append(&mut seen_later);
            (both(first, second), seen)
        }
    }
}

/// Both lists ascend. The walk goes along the text that lies between them.
fn both(first: Vec<Splice>, second: Vec<Splice>) -> Vec<Splice> {
    let mut first = first.into_iter().peekable();
    let mut second = second.into_iter().peekable();
    // What the second list has inserted and removed so far.
    let mut added = NOTHING;
    let mut taken = NOTHING;
    let mut all = Vec::new();
    let least = |extents: [Option<Extent>; 2]| extents.into_iter().flatten().min_by_key(|extent| extent.len);
    while let Some(mut at) = least([first.peek().map(|it| it.at), second.peek().map(|it| it.at + taken - added)]) {
        let mut whole = Splice { at: at + added - taken, removed: NOTHING, inserted: NOTHING, text: String::new() };
        // What is left of an insertion of the first list, and of a removal of the second.
        let mut new = NOTHING;
        let mut text = String::new();
        let mut byte = 0;
        let mut going = NOTHING;
        loop {
            if let Some(splice) = first.next_if(|it| new == NOTHING && it.at.len == at.len) {
                whole.removed += splice.removed;
                new = splice.inserted;
                text = splice.text;
                byte = 0;
            } else if let Some(splice) = second.next_if(|it| going == NOTHING && (it.at + taken - added).len == at.len)
            {
                whole.inserted += splice.inserted;
                whole.text.push_str(&splice.text);
                added = added + splice.inserted;
                taken = taken + splice.removed;
                going = splice.removed;
            } else if new != NOTHING {
                let ahead =
                    if going == NOTHING { second.peek().map(|it| it.at + taken - added - at) } else { Some(going) };
                let part = least([Some(new), ahead]).unwrap_or(new);
                let rest = &text[byte..];

                // The items of a list have no text.
                let piece = if rest.is_empty() {
                    rest
                } else {
                    &rest[..crate::collections::utf8::byte_at(rest, new.len, part.len)]
                };
                if going == NOTHING {
                    whole.inserted += part;
                    whole.text.push_str(piece);
                } else {
                    going -= part;
                }

                at = at + part;
                new = new - part;
                byte = byte + piece.len();
            } else if going != NOTHING {
                let part = least([Some(going), first.peek().map(|it| it.at - at)]).unwrap_or(going);
                whole.removed += part;
                at = at + part;
                going = going - part;
            } else {
                break;
            }
        }

        if whole.removed != NOTHING || whole.inserted != NOTHING {
            all.push(whole);
        }
    }
    all
}
