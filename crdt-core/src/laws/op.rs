//! The edits that a test can make: one enum for each kind of type, whose values quickcheck draws and shrinks.
//!
//! Keys and values come from [`Few`]. Most histories have four of each type, so that concurrent edits often meet at the same place.
//! Specifications interpret these edits. The tested types translate them into calls of their methods.

use quickcheck::{Arbitrary, Gen, empty_shrinker};
use std::cell::{Cell, RefCell};
use std::fmt::Debug;
use std::prelude::rust_2024::*;
use std::vec;

mod document;
mod json;
mod list;
pub(crate) mod restore;
mod rich_text;
mod text;
mod tree;

pub use document::{NodeOp, NodesOp};
#[cfg(test)]
pub(crate) use json::TupleOp;
pub use json::{JsonOp, JsonValue};
pub use list::ListOp;
pub use rich_text::RichTextOp;
pub use text::{LETTERS, TextOp, position};
pub use tree::TreeOp;

/// Draws one of `choices`.
pub fn one_of<T: Clone>(g: &mut Gen, choices: &[T]) -> T {
    g.choose(choices).expect("a list of choices is never empty").clone()
}

/// Draws a number below `bound`.
pub fn below(g: &mut Gen, bound: usize) -> usize {
    // A modulus is uneven by less than one part in 10¹⁷: nothing here notices.
    usize::arbitrary(g) % bound
}

/// A type that provides four of its values, the simplest first.
///
/// Most histories draw keys and elements from these four, so that edits often meet at the same key. Choose values that are
/// encoded differently, such as at the lengths and limits where encoders go wrong.
pub trait Few: Clone + Ord + Debug + 'static {
    /// Returns the four values. A specification or a type that asks for them is taken to know no others, and is only held to
    /// histories of those, with a [warning](super::Report::warning) if another one fails. So take your keys from the edits.
    fn few() -> [Self; 4];

    /// Returns one of many values, for the histories that draw from a wide range. Different numbers should give different values,
    /// and small numbers neighbouring ones. By default it is one of the four, so a fault that needs five is not found.
    fn numbered(number: u64) -> Self {
        Self::few()[number as usize % 4].clone()
    }
}

macro_rules! few {
    ($($number:ty: $($value:expr),+;)+) => { $(
        impl Few for $number {
            fn few() -> [Self; 4] {
                listed([$($value),+])
            }

            fn numbered(number: u64) -> Self {
                // Signed ones lie around zero. The others begin at 1, as their four do.
                if Self::MIN == 0 { (number as Self).saturating_add(1) } else { (number >> 1) as Self ^ ((number & 1) as Self).wrapping_neg() }
            }
        }
    )+ };
}
few! {
    u8: 1, 2, 128, u8::MAX;
    u16: 1, 2, 128, u16::MAX;
    u32: 1, 2, 128, u32::MAX;
    u64: 1, 128, 1 << 53, u64::MAX;
    u128: 1, 128, 1 << 64, u128::MAX;
    i8: 0, 1, -1, i8::MIN;
    i16: 0, 1, -1, i16::MIN;
    i32: 0, 1, -1, i32::MIN;
    i64: 0, -1, 1 << 53, i64::MIN;
    i128: 0, -1, i128::MAX, i128::MIN;
}

impl Few for bool {
    fn few() -> [Self; 4] {
        [false, true, false, true]
    }
}

impl Few for () {
    fn few() -> [Self; 4] {
        [(); 4]
    }
}

impl Few for String {
    fn few() -> [Self; 4] {
        // Composed and decomposed: two keys, as no normalisation is promised.
        listed(["a", "", "é", "e\u{301}"].map(String::from))
    }

    fn numbered(number: u64) -> Self {
        digits(number, &['a', 'b', 'A', 'é', '🙂']).collect()
    }
}

impl Few for Vec<u8> {
    fn few() -> [Self; 4] {
        listed([vec![1], vec![], vec![0], vec![255, 0]])
    }

    fn numbered(number: u64) -> Self {
        digits(number, &[0, 1, 128, 255]).collect()
    }
}

impl<T: Few> Few for Option<T> {
    fn few() -> [Self; 4] {
        let [first, second, third, _] = T::few();
        listed([Some(first), None, Some(second), Some(third)])
    }

    fn numbered(number: u64) -> Self {
        (number % 8 != 1).then(|| T::numbered(number))
    }
}

impl<T: Few, U: Few> Few for (T, U) {
    fn few() -> [Self; 4] {
        let [a, b, c, _] = T::few();
        let [k, l, m, _] = U::few();
        listed([(a.clone(), k.clone()), (a, l), (b, k), (c, m)])
    }

    /// Many share their first part, as the values under one key do.
    fn numbered(number: u64) -> Self {
        (T::numbered(number % 13), U::numbered(number / 13))
    }
}

/// Returns the sequence of `signs` that has this number, for `Few::numbered`. It counts in bijective numeration: 0 is
/// the empty sequence, then come all of one sign, all of two, and so on. So different numbers give different sequences,
/// and many of them share a prefix.
fn digits<T: Copy>(mut number: u64, signs: &[T]) -> impl Iterator<Item = T> {
    std::iter::from_fn(move || {
        let rest = number.checked_sub(1)?;
        let base = signs.len() as u64;
        number = rest / base;
        Some(signs[(rest % base) as usize])
    })
}

std::thread_local! {
    /// The range of the history that is being drawn, if it is a wide one, and its numbers so far. A `Gen` has no room for that.
    static WIDE: RefCell<Option<(u64, Vec<u64>)>> = const { RefCell::new(None) };
    /// Whether somebody has asked for the four values of a type that has more.
    static IS_LISTED: Cell<bool> = const { Cell::new(false) };
}

fn listed<T>(four: [T; 4]) -> [T; 4] {
    IS_LISTED.set(true);
    four
}

/// Also returns whether `run` has asked for [the four values](Few::few) of a type that has more.
pub(super) fn noting_few<R>(run: impl FnOnce() -> R) -> (R, bool) {
    let before = IS_LISTED.replace(false);
    (run(), IS_LISTED.replace(before))
}

/// Some values to look up, for a caller who knows that there are others.
pub(super) fn probes<T: Few>() -> [T; 4] {
    noting_few(T::few).0
}

/// Draws with [numbered](Few::numbered) values below a bound.
pub(super) fn widely<R>(bound: u64, draw: impl FnOnce() -> R) -> R {
    WIDE.set(Some((bound, Vec::new())));
    let drawn = draw();
    WIDE.set(None);
    drawn
}

/// A third of the numbers were drawn before, so that edits still meet.
fn wide_number(g: &mut Gen) -> Option<u64> {
    WIDE.with_borrow_mut(|wide| {
        let (bound, drawn) = wide.as_mut()?;
        let again = (below(g, 3) == 0).then(|| g.choose(drawn).copied()).flatten();
        drawn.push(again.unwrap_or_else(|| u64::arbitrary(g) % *bound));
        drawn.last().copied()
    })
}

fn draw_stamp(g: &mut Gen) -> u8 {
    wide_number(g).map_or_else(|| below(g, 3) as u8, |number| (number % 200) as u8)
}

/// Draws a value for an edit of your own. In a narrow history it is one of the four, the first ones more often.
pub fn draw<T: Few>(g: &mut Gen) -> T {
    if let Some(number) = wide_number(g) {
        return T::numbered(number);
    }
    let index = one_of(g, &[0, 0, 0, 0, 1, 1, 1, 2, 2, 3]);
    T::few()[index].clone()
}

/// Simpler values to try in place of `value`.
fn simpler<T: Few>(value: &T) -> impl Iterator<Item = T> + use<T> {
    let value = value.clone();
    T::few().into_iter().take_while(move |candidate| *candidate != value)
}

/// How an edit removes something. Runs count this, to show that they contained such edits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Removal {
    /// It removes nothing.
    None,
    /// It removes something from the type itself.
    Direct,
    /// It removes a part that has parts of its own.
    Nested,
}

/// One edit of a type, as a test makes it.
pub trait Operation: Arbitrary + Debug {
    /// Returns the few edits that the exhaustive search combines: each kind of edit, on two keys.
    fn alphabet() -> Vec<Self>;

    /// Returns whether and how this edit removes something.
    fn removal(&self) -> Removal {
        Removal::None
    }

    /// Returns whether any of the edits can remove something. A run must then contain removals that had an effect.
    fn can_remove() -> bool {
        Self::alphabet().iter().any(|op| op.removal() != Removal::None)
    }

    /// Returns whether any of the edits can remove a part that has parts of its own.
    fn can_remove_nested() -> bool {
        Self::alphabet().iter().any(|op| op.removal() == Removal::Nested)
    }
}

/// An edit of a counter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CounterOp {
    /// Count up by this much.
    Add(u8),
    /// Count down by this much.
    Sub(u8),
}

impl Arbitrary for CounterOp {
    fn arbitrary(g: &mut Gen) -> Self {
        let amount = one_of(g, &[1, 2, 3, 200]);
        if below(g, 5) < 3 { Self::Add(amount) } else { Self::Sub(amount) }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::Add(1) => empty_shrinker(),
            Self::Add(_) => Box::new([Self::Add(1)].into_iter()),
            Self::Sub(1) => Box::new([Self::Add(1)].into_iter()),
            Self::Sub(amount) => Box::new([Self::Add(*amount), Self::Sub(1)].into_iter()),
        }
    }
}

impl Operation for CounterOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Add(1), Self::Sub(2)]
    }
}

/// An edit of a counter that only grows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Increment(
    /// The amount.
    pub u8,
);

impl Arbitrary for Increment {
    fn arbitrary(g: &mut Gen) -> Self {
        Self(one_of(g, &[1, 2, 3, 200]))
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        if self.0 == 1 { empty_shrinker() } else { Box::new([Self(1)].into_iter()) }
    }
}

impl Operation for Increment {
    fn alphabet() -> Vec<Self> {
        vec![Self(1), Self(2)]
    }
}

/// An edit of a bounded counter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RightsOp {
    /// Add this much to the value, and get the rights to spend it.
    Mint(u8),
    /// Give rights to another writer.
    Grant {
        /// The receiver: writer 0, 1 or 2.
        to: u8,
        /// The number of rights.
        amount: u8,
    },
    /// Spend this much, if the writer has the rights.
    Spend(u8),
}

impl Arbitrary for RightsOp {
    fn arbitrary(g: &mut Gen) -> Self {
        match below(g, 5) {
            0 | 1 => Self::Mint(one_of(g, &[1, 2, 5])),
            2 => Self::Grant { to: below(g, 3) as u8, amount: one_of(g, &[1, 2, 4]) },
            _ => Self::Spend(one_of(g, &[1, 2, 3])),
        }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match *self {
            Self::Mint(1) => empty_shrinker(),
            Self::Mint(_) => Box::new([Self::Mint(1)].into_iter()),
            Self::Grant { amount: 1, .. } | Self::Spend(1) => Box::new([Self::Mint(1)].into_iter()),
            Self::Grant { to, .. } => Box::new([Self::Grant { to, amount: 1 }].into_iter()),
            Self::Spend(_) => Box::new([Self::Spend(1)].into_iter()),
        }
    }
}

impl Operation for RightsOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Mint(2), Self::Grant { to: 1, amount: 1 }, Self::Spend(1)]
    }
}

/// An edit of a flag.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FlagOp {
    /// Set it.
    Enable,
    /// Unset it.
    Disable,
}

impl Arbitrary for FlagOp {
    fn arbitrary(g: &mut Gen) -> Self {
        if below(g, 5) < 3 { Self::Enable } else { Self::Disable }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::Enable => empty_shrinker(),
            Self::Disable => Box::new([Self::Enable].into_iter()),
        }
    }
}

impl Operation for FlagOp {
    fn alphabet() -> Vec<Self> {
        vec![Self::Enable, Self::Disable]
    }

    fn removal(&self) -> Removal {
        if *self == Self::Disable { Removal::Direct } else { Removal::None }
    }
}

/// An edit of a register that keeps concurrent writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegisterOp<T> {
    /// Write over everything visible.
    Write(T),
    /// Write over the first sibling only, like a caller that read the register before the others arrived.
    WriteOverFirst(T),
    /// Remove every visible write.
    Clear,
}

impl<T: Few> Arbitrary for RegisterOp<T> {
    fn arbitrary(g: &mut Gen) -> Self {
        match below(g, 6) {
            0 => Self::Clear,
            1 => Self::WriteOverFirst(draw(g)),
            _ => Self::Write(draw(g)),
        }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::Write(value) => Box::new(simpler(value).map(Self::Write)),
            Self::WriteOverFirst(value) => {
                Box::new(std::iter::once(Self::Write(value.clone())).chain(simpler(value).map(Self::WriteOverFirst)))
            }
            Self::Clear => empty_shrinker(),
        }
    }
}

impl<T: Few> Operation for RegisterOp<T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = T::few();
        vec![Self::Write(first), Self::WriteOverFirst(second), Self::Clear]
    }

    fn removal(&self) -> Removal {
        if matches!(self, Self::Clear) { Removal::Direct } else { Removal::None }
    }
}

/// An edit of a register in which the last write wins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StampedOp<T> {
    /// Write with this timestamp. There are few timestamps, in any order, so that some are equal.
    Write(u8, T),
    /// Remove every visible write.
    Clear,
}

impl<T: Few> Arbitrary for StampedOp<T> {
    fn arbitrary(g: &mut Gen) -> Self {
        if below(g, 6) == 0 { Self::Clear } else { Self::Write(draw_stamp(g), draw(g)) }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::Write(stamp, value) => {
                let earlier = (0..*stamp).map({
                    let value = value.clone();
                    move |stamp| Self::Write(stamp, value.clone())
                });
                let stamp = *stamp;
                Box::new(earlier.chain(simpler(value).map(move |value| Self::Write(stamp, value))))
            }
            Self::Clear => empty_shrinker(),
        }
    }
}

impl<T: Few> Operation for StampedOp<T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = T::few();
        vec![Self::Write(1, first), Self::Write(0, second), Self::Clear]
    }

    fn removal(&self) -> Removal {
        if matches!(self, Self::Clear) { Removal::Direct } else { Removal::None }
    }
}

/// An edit of a type that only grows: a grow-only set, a maximum or a version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Put<T>(
    /// The value that is added.
    pub T,
);

impl<T: Few> Arbitrary for Put<T> {
    fn arbitrary(g: &mut Gen) -> Self {
        Self(draw(g))
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        Box::new(simpler(&self.0).map(Self))
    }
}

impl<T: Few> Operation for Put<T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = T::few();
        vec![Self(first), Self(second)]
    }
}

/// An edit of a last-writer-wins register outside a [`Causal`](crate::Causal), which cannot be cleared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StampedPut<T>(
    /// The timestamp.
    pub u8,
    /// The value.
    pub T,
);

impl<T: Few> Arbitrary for StampedPut<T> {
    fn arbitrary(g: &mut Gen) -> Self {
        Self(draw_stamp(g), draw(g))
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        let stamp = self.0;
        let earlier = (0..stamp).map({
            let value = self.1.clone();
            move |stamp| Self(stamp, value.clone())
        });
        Box::new(earlier.chain(simpler(&self.1).map(move |value| Self(stamp, value))))
    }
}

impl<T: Few> Operation for StampedPut<T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = T::few();
        vec![Self(1, first), Self(0, second)]
    }
}

/// An edit of a set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SetOp<T> {
    /// Insert an element.
    Insert(T),
    /// Remove an element, whether it is in the set or not.
    Remove(T),
    /// Remove all elements.
    Clear,
}

impl<T: Few> Arbitrary for SetOp<T> {
    fn arbitrary(g: &mut Gen) -> Self {
        match below(g, 20) {
            0..12 => Self::Insert(draw(g)),
            12..19 => Self::Remove(draw(g)),
            _ => Self::Clear,
        }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::Insert(element) => Box::new(simpler(element).map(Self::Insert)),
            Self::Remove(element) => Box::new(simpler(element).map(Self::Remove)),
            Self::Clear => Box::new(T::few().into_iter().map(Self::Remove)),
        }
    }
}

impl<T: Few> Operation for SetOp<T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = T::few();
        vec![Self::Insert(first.clone()), Self::Insert(second.clone()), Self::Remove(first), Self::Remove(second)]
    }

    fn removal(&self) -> Removal {
        if matches!(self, Self::Insert(_)) { Removal::None } else { Removal::Direct }
    }
}

/// An edit of a set that remembers its removals. It cannot be cleared, as that would have to name every possible
/// element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ElementOp<T> {
    /// Insert an element.
    Insert(T),
    /// Remove an element, whether it is in the set or not.
    Remove(T),
}

impl<T: Few> Arbitrary for ElementOp<T> {
    fn arbitrary(g: &mut Gen) -> Self {
        if below(g, 5) < 3 { Self::Insert(draw(g)) } else { Self::Remove(draw(g)) }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::Insert(element) => Box::new(simpler(element).map(Self::Insert)),
            Self::Remove(element) => Box::new(simpler(element).map(Self::Remove)),
        }
    }
}

impl<T: Few> Operation for ElementOp<T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = T::few();
        vec![Self::Insert(first.clone()), Self::Insert(second.clone()), Self::Remove(first), Self::Remove(second)]
    }

    fn removal(&self) -> Removal {
        if matches!(self, Self::Insert(_)) { Removal::None } else { Removal::Direct }
    }
}

/// An edit of a map whose values are data types.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MapOp<K, Inner> {
    /// Edit the value under a key.
    At(K, Inner),
    /// Remove a key and all that is visible under it.
    Remove(K),
    /// Remove all keys.
    Clear,
}

impl<K: Few, Inner: Operation> Arbitrary for MapOp<K, Inner> {
    fn arbitrary(g: &mut Gen) -> Self {
        match below(g, 20) {
            0..14 => Self::At(draw(g), Inner::arbitrary(g)),
            14..19 => Self::Remove(draw(g)),
            _ => Self::Clear,
        }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::At(key, inner) => {
                let same_key = key.clone();
                let same_inner = inner.clone();
                let simpler_key = simpler(key).map(move |key| Self::At(key, same_inner.clone()));
                Box::new(simpler_key.chain(inner.shrink().map(move |inner| Self::At(same_key.clone(), inner))))
            }
            Self::Remove(key) => Box::new(simpler(key).map(Self::Remove)),
            Self::Clear => Box::new(K::few().into_iter().map(Self::Remove)),
        }
    }
}

impl<K: Few, Inner: Operation> Operation for MapOp<K, Inner> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = K::few();
        let mut inner = Inner::alphabet().into_iter();
        let plain = inner.next().expect("an alphabet has a letter");
        let mut letters =
            vec![Self::At(first.clone(), plain.clone()), Self::At(second, plain), Self::Remove(first.clone())];
        letters.extend(inner.next_back().map(|other| Self::At(first, other)));
        letters
    }

    fn removal(&self) -> Removal {
        match self {
            Self::At(_, inner) => inner.removal(),
            Self::Remove(_) | Self::Clear => Removal::Nested,
        }
    }
}

/// An edit of a map whose keys are never removed: of the value under a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AtKey<K, Inner>(
    /// The key.
    pub K,
    /// The edit of its value.
    pub Inner,
);

impl<K: Few, Inner: Operation> Arbitrary for AtKey<K, Inner> {
    fn arbitrary(g: &mut Gen) -> Self {
        // Taking the smaller of two keys puts more edits under the same one. A removal in its value then finds something more often.
        Self(draw::<K>(g).min(draw(g)), Inner::arbitrary(g))
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        let key = self.0.clone();
        let inner = self.1.clone();
        let simpler_key = simpler(&self.0).map(move |key| Self(key, inner.clone()));
        Box::new(simpler_key.chain(self.1.shrink().map(move |inner| Self(key.clone(), inner))))
    }
}

impl<K: Few, Inner: Operation> Operation for AtKey<K, Inner> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = K::few();
        let mut letters: Vec<Self> = Inner::alphabet().into_iter().map(|inner| Self(first.clone(), inner)).collect();
        let plain = letters.first().expect("an alphabet has a letter").1.clone();
        letters.push(Self(second, plain));
        letters
    }

    fn removal(&self) -> Removal {
        self.1.removal()
    }
}

/// An edit of a map in which the last write of a key wins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StampedMapOp<K, T> {
    /// Write a value under a key.
    Insert(u8, K, T),
    /// Remove a key.
    Remove(u8, K),
}

impl<K: Few, T: Few> Arbitrary for StampedMapOp<K, T> {
    fn arbitrary(g: &mut Gen) -> Self {
        let stamp = draw_stamp(g);
        if below(g, 5) < 3 { Self::Insert(stamp, draw(g), draw(g)) } else { Self::Remove(stamp, draw(g)) }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self.clone() {
            Self::Insert(stamp, key, value) => {
                let earlier = (0..stamp).map({
                    let key = key.clone();
                    let value = value.clone();
                    move |stamp| Self::Insert(stamp, key.clone(), value.clone())
                });
                Box::new(earlier.chain(simpler(&key).map(move |key| Self::Insert(stamp, key, value.clone()))))
            }
            Self::Remove(stamp, key) => {
                let earlier = (0..stamp).map({
                    let key = key.clone();
                    move |stamp| Self::Remove(stamp, key.clone())
                });
                Box::new(earlier.chain(simpler(&key).map(move |key| Self::Remove(stamp, key))))
            }
        }
    }
}

impl<K: Few, T: Few> Operation for StampedMapOp<K, T> {
    fn alphabet() -> Vec<Self> {
        let [first, second, ..] = K::few();
        let [value, other, ..] = T::few();
        vec![
            Self::Insert(1, first.clone(), value.clone()),
            Self::Insert(0, first.clone(), other),
            Self::Insert(1, second, value),
            Self::Remove(1, first),
        ]
    }

    fn removal(&self) -> Removal {
        if matches!(self, Self::Remove(..)) { Removal::Direct } else { Removal::None }
    }
}

/// An edit of a pair: of one of its two parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Either<A, B> {
    /// The first part.
    First(A),
    /// The second part.
    Second(B),
}

impl<A: Operation, B: Operation> Arbitrary for Either<A, B> {
    fn arbitrary(g: &mut Gen) -> Self {
        if bool::arbitrary(g) { Self::First(A::arbitrary(g)) } else { Self::Second(B::arbitrary(g)) }
    }

    fn shrink(&self) -> Box<dyn Iterator<Item = Self>> {
        match self {
            Self::First(op) => Box::new(op.shrink().map(Self::First)),
            Self::Second(op) => Box::new(op.shrink().map(Self::Second)),
        }
    }
}

impl<A: Operation, B: Operation> Operation for Either<A, B> {
    fn alphabet() -> Vec<Self> {
        let first = A::alphabet().into_iter().map(Self::First);
        first.chain(B::alphabet().into_iter().map(Self::Second)).collect()
    }

    fn removal(&self) -> Removal {
        match self {
            Self::First(op) => op.removal(),
            Self::Second(op) => op.removal(),
        }
    }
}
