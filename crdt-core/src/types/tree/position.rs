//! The order of siblings.
//!
//! A position is a plain value, unlike a place in a list. So a copy of an edge stands exactly where its original stood, and a
//! parent needs no structure but a sorted row. How positions compare is part of the format. How they are chosen is not.

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::ReplicaId;
use crate::clock::dot::Dot;

/// One or more digits, compared like the letters of words.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Position(pub(super) Box<[Digit]>);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Digit {
    pub(super) number: i64,
    writer: ReplicaId,
    /// The counter of the dot that made it. It is negative to stand before the writer's earlier digits of this number.
    turn: i64,
}

impl Digit {
    pub(super) fn new(number: i64, dot: Dot, is_backward: bool) -> Self {
        let turn = dot.counter() as i64;
        Self { number, writer: dot.replica(), turn: if is_backward { -turn } else { turn } }
    }

    pub(super) fn dot(&self) -> Dot {
        Dot::known(self.writer, self.turn.unsigned_abs())
    }

    pub(super) fn is_backward(&self) -> bool {
        self.turn < 0
    }

    fn between(low: Option<&Self>, high: Option<&Self>, dot: Dot, saves_room: bool) -> Option<Self> {
        // No other writer's digit gets between two with one number and writer. So what a writer appends stays together.
        let beside = |own: Option<&Self>, is_backward| {
            own.filter(|own| own.writer == dot.replica()).map(|own| Self::new(own.number, dot, is_backward))
        };
        let number = match (low.map(|low| low.number), high.map(|high| high.number)) {
            (None, None) => Some(0),
            (Some(low), None) => low.checked_add(WHOLE),
            (None, Some(high)) => high.checked_sub(WHOLE),
            (Some(low), Some(high)) => Some((low & high) + ((low ^ high) >> 1)).filter(|middle| *middle != low),
        };
        let apart = number.map(|number| Self::new(number, dot, false));
        let preferred = if saves_room { apart } else { None };
        let choices = [preferred, beside(low, false), beside(high, true), apart];
        let fits = |new: &Self| low.is_none_or(|low| low < new) && high.is_none_or(|high| new < high);
        choices.iter().find_map(|choice| choice.filter(fits))
    }
}

impl Position {
    /// A position for the edge with this dot. None if there is no room within so many digits.
    pub(super) fn between(low: Option<&Self>, mut high: Option<&Self>, dot: Dot, digits_max: usize) -> Option<Self> {
        let mut digits = Vec::with_capacity(1);
        for at in 0..digits_max {
            let before = low.and_then(|low| low.0.get(at));
            let after = match high {
                // It ends here only if both are equal.
                Some(high) => Some(high.0.get(at)?),
                None => None,
            };
            if let Some(last) = Digit::between(before, after, dot, at >= LONG) {
                digits.push(last);
                return Some(Self(digits.into()));
            }
            digits.push(*before?);
            if before != after {
                high = None;
            }
        }
        None
    }

    /// Returns the position for a node with this dot right behind this position, which the same writer has just made.
    /// Only the dot in the last digit differs. That is what `between` mostly chooses, so many siblings can be created
    /// at once without a search for each.
    pub(super) fn followed_by(&self, dot: Dot) -> Self {
        let mut digits = self.0.clone();
        if let Some(last) = digits.last_mut() {
            *last = Digit::new(last.number, dot, false);
        }
        Self(digits)
    }

    /// One of many positions right behind this one, with room between them.
    pub(super) fn extended(&self, nth: usize, dot: Dot) -> Self {
        Self([&self.0[..], &[Digit::new(nth as i64 * WHOLE, dot, false)]].concat().into())
    }

    /// A position for the edge with this dot, before all that writers put behind this one. It grows only the first time.
    pub(super) fn renewed(&self, dot: Dot) -> Option<Self> {
        const NUMBER: i64 = -(1 << 22) * WHOLE;
        let stem = &self.0[..self.0.len() - usize::from(self.0.len() > 1 && self.0[self.0.len() - 1].number == NUMBER)];
        (stem.len() < DIGITS_MAX).then(|| Self([stem, &[Digit::new(NUMBER, dot, false)]].concat().into()))
    }

    /// The dot of the edge that it was made for. Copies of that edge have other dots, and the same origin.
    pub(super) fn origin(&self) -> Dot {
        self.0[self.0.len() - 1].dot()
    }
}

/// The most digits. It is part of the format.
pub(super) const DIGITS_MAX: usize = 32;

/// How far apart neighbours begin. This leaves room to halve the distance 32 times.
pub(super) const WHOLE: i64 = 1 << 32;

/// From so many digits on, short positions matter more than keeping a writer's nodes together.
const LONG: usize = 6;
