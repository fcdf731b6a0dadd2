//! Gives members the base that a group has told of.

use std::sync::{Arc, OnceLock};

use super::{Base, Known};

impl Known {
    pub(in crate::replica::roster) fn base(&self) -> Option<&Arc<Base>> {
        self.base.as_ref()
    }

    /// Replaces the base by one that contains it, and drops from the rest what the new one covers.
    pub(in crate::replica::roster) fn set_base(&mut self, base: Arc<Base>) {
        if !self.rest.is_empty() {
            self.rest = self.rest.difference(&base.dots);
        }
        self.base = Some(base);
        self.whole = OnceLock::new();
    }
}

impl Base {
    /// Returns a base with the dots of both. That is `one` itself if it contains the other, so that it stays shared.
    pub(in crate::replica::roster) fn union(one: &Arc<Self>, other: &Self) -> Arc<Self> {
        if other.dots.is_subset(&one.dots) {
            return one.clone();
        }
        let mut dots = one.dots.clone();
        dots.union_with(&other.dots);
        Self::of(dots)
    }
}
