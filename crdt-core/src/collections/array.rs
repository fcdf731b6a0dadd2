//! `map` for pairs and triples. The standard one brings a loop and a drop guard for each caller.

/// Short arrays.
pub trait MapEach<T, const N: usize> {
    /// As `map`.
    fn map_each<U>(self, change: impl FnMut(T) -> U) -> [U; N];
}

impl<T> MapEach<T, 2> for [T; 2] {
    #[inline]
    fn map_each<U>(self, mut change: impl FnMut(T) -> U) -> [U; 2] {
        let [first, second] = self;
        [change(first), change(second)]
    }
}

impl<T> MapEach<T, 3> for [T; 3] {
    #[inline]
    fn map_each<U>(self, mut change: impl FnMut(T) -> U) -> [U; 3] {
        let [first, second, third] = self;
        [change(first), change(second), change(third)]
    }
}
