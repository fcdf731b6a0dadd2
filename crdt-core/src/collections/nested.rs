//! `flat_map` without the code that the standard one brings.
//!
//! The standard one has a fold, a search and a size hint of its own, each made anew for each caller and each level. Sets of dots
//! nest three deep and are walked everywhere, so that was a fifth of all generated code: time to build, and bytes for browsers.

/// What every item of an outer iterator leads to, one after the other.
#[derive(Clone)]
pub struct Through<O, I, F> {
    outer: O,
    inner: Option<I>,
    lead: F,
}

impl<O: Iterator, I: IntoIterator, F: FnMut(O::Item) -> I> Iterator for Through<O, I::IntoIter, F> {
    type Item = I::Item;

    #[inline]
    fn next(&mut self) -> Option<I::Item> {
        loop {
            if let Some(item) = self.inner.as_mut().and_then(Iterator::next) {
                return Some(item);
            }
            self.inner = Some((self.lead)(self.outer.next()?).into_iter());
        }
    }
}

/// Iterators whose items lead to more items.
pub trait Nested: Iterator + Sized {
    /// As [`flat_map`](Iterator::flat_map).
    fn through<I: IntoIterator, F: FnMut(Self::Item) -> I>(self, lead: F) -> Through<Self, I::IntoIter, F> {
        Through { outer: self, inner: None, lead }
    }
}

impl<O: Iterator> Nested for O {}
