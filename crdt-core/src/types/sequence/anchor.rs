//! Positions that stay where they are while the text around them changes.

use core::cmp::Ordering;

use alloc::vec::Vec;

use super::branch::Name;
use super::order::Point;
use super::{Sequence, columns};
use crate::codec::{Canonical, DecodeError, DecodeErrorKind, DecodeLimits, Decoder};
use crate::state::bytes::{Form, read, write};

/// Where an anchor is if something is inserted exactly there.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Side {
    /// Before it. The anchor stays with the character or item that it stands behind.
    Before,
    /// After it. The anchor stays with the character or item that follows.
    After,
}

/// A position in a [`Text`](crate::Text) or [`List`](crate::List) that stays where it is while others edit, such as the
/// cursor of somebody else.
///
/// An anchor always leads to a position, on every replica. If the character beside it was removed, it leads to where that
/// was, even if the replica has forgotten the character or never heard of it. Replicas with equal texts find equal
/// positions.
///
/// An anchor in a list does not follow an item that moves. For this there is the [id](crate::types::list::Items::id) of the item.
///
/// ```
/// use crdt_core::codec::Canonical;
/// use crdt_core::types::{Anchor, Side};
/// use crdt_core::{Causal, Merge, ReplicaId, Text, Writer};
///
/// let (mut alice, mut bob) = (Writer::new(ReplicaId::from_u128(1)), Writer::new(ReplicaId::from_u128(2)));
/// let mut a = Causal::<Text>::new();
/// let (delta, ()) = a.edit(&mut alice, |text| text.push("Hello world"));
/// let mut b = Causal::<Text>::new();
/// b.merge(delta);
///
/// let cursor = a.anchor(5, Side::Before).encode();                // "Hello| world", sent to Bob
/// let _ = b.edit(&mut bob, |text| text.insert(0, "Oh! "));
/// assert_eq!(b.resolve(&Anchor::decode(&cursor).unwrap()), 9);    // "Oh! Hello| world"
/// ```
///
/// **Cost.** Making one takes O(log n), finding its position O(log n) and a step for each part of its name. The bytes hold
/// the name of a place, as those of an edit do: mostly 40 to 300, and at most some 45 kB.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anchor {
    /// The element that it stays with. None at an end.
    beside: Option<Name>,
    side: Side,
}

impl Sequence {
    /// Makes an anchor after `index` elements, or at the end if there are fewer. It stores the permanent name of the
    /// neighbour that `side` chooses, and no name if there is no element on that side.
    pub(crate) fn anchor(&self, index: usize, side: Side) -> Anchor {
        let index = index.min(self.len().len);
        let len = self.len().len;
        let beside = match side {
            Side::Before => index.checked_sub(1),
            Side::After => Some(index).filter(|index| *index < len),
        };
        let beside = beside.and_then(|index| self.points_from(index).next()).map(|place| self.name(place));
        Anchor { beside, side }
    }

    /// How many elements stand before an anchor.
    pub(crate) fn resolve(&self, anchor: &Anchor) -> usize {
        let Some(beside) = &anchor.beside else { return anchor.end(self.len().len) };
        let compare = self.compare_with(beside);
        let last = if anchor.side == Side::Before { Ordering::Equal } else { Ordering::Less };
        self.rope.count(|element| compare(element) <= last)
    }

    /// Returns a function that says how an element stands to this name, which may be unknown here.
    pub(crate) fn compare_with(&self, name: &Name) -> impl Fn(Point) -> Ordering {
        let reached = self.order.reach(&name.branch);
        move |element| match reached {
            Ok(branch) => self.compare(element, Point { branch, index: name.index }),
            // All that hangs on an unknown branch stands where that would.
            Err((above, branch)) => self.order.compare_new(above, branch.hook(), branch.head(), element).reverse(),
        }
    }

    pub(crate) fn compare(&self, one: Point, other: Point) -> Ordering {
        self.order.compare(one, other)
    }
}

impl Anchor {
    /// An anchor that stays behind an element.
    pub(crate) fn behind(element: &Name) -> Self {
        Self { beside: Some(element.clone()), side: Side::Before }
    }

    /// An anchor that stays before an element.
    pub(crate) fn before(element: &Name) -> Self {
        Self { beside: Some(element.clone()), side: Side::After }
    }

    /// An anchor in a sequence without elements.
    pub(crate) fn at_end(side: Side) -> Self {
        Self { beside: None, side }
    }

    /// The position of an anchor that stays with no element, if there are so many.
    pub(crate) fn end(&self, len: usize) -> usize {
        if self.side == Side::Before { 0 } else { len }
    }
}

/// Whether there is an element; its name, written as a sequence that holds nothing else; and the side.
impl Canonical for Anchor {
    fn encode(&self) -> Vec<u8> {
        write(Form::Anchor, [], |to| {
            to.byte(u8::from(self.beside.is_some()));
            if let Some(Name { branch, index }) = &self.beside {
                let mut only = Sequence::with_seed(0);
                let branch = only.enter(branch);
                only.show(Point { branch, index: *index });
                columns::write(&[&only], to);
            }
            to.byte(self.side as u8);
        })
    }

    fn read(bytes: &[u8], limits: DecodeLimits, checks_spelling: bool) -> Result<Self, DecodeError> {
        read(bytes, limits, checks_spelling, &[Form::Anchor], |_, from| {
            from.spelled(from.ids().is_empty())?;
            let mut beside = None;
            if flag(from)? {
                let only = columns::read(1, from)?.pop().filter(|only| only.len().len == 1);
                let only = only.ok_or_else(|| from.error(DecodeErrorKind::NotCanonical))?;
                // An anchor names a place, which restored text shares with its original.
                from.spelled(!only.has_restored)?;
                beside = only.points_from(0).next().map(|place| only.name(place));
            }
            let side = if flag(from)? { Side::After } else { Side::Before };
            Ok(Self { beside, side })
        })
    }
}

fn flag(from: &mut Decoder<'_>) -> Result<bool, DecodeError> {
    match from.byte()? {
        flag @ 0..=1 => Ok(flag == 1),
        unknown => Err(from.error(DecodeErrorKind::Unknown(unknown))),
    }
}

#[cfg(test)]
mod tests;
