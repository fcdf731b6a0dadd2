//! Removes expired keys, wherever their maps are in a store.

use crate::clock::dot::{Dot, DotRun};
use crate::clock::dot_set::DotSet;
use crate::state::store::DotStore;
use crate::{Edit, Timestamp};

impl<S: DotStore> Edit<'_, S> {
    /// Removes at most `keys_max` expired keys from the [`ExpiringMap`](crate::ExpiringMap)s at and below this place.
    /// Returns how many it removed.
    #[doc(hidden)]
    pub fn retire_expired(&mut self, now: Timestamp, keys_max: usize) -> usize {
        let mut keys_left = keys_max;
        let mut dots = DotSet::new();
        if let Some(store) = self.view() {
            store.find_expired(now, &mut keys_left, &mut dots);
        }
        self.retire_dots(&dots);
        keys_max - keys_left
    }

    /// Removes the entries of a set of dots, run by run.
    pub(crate) fn retire_dots(&mut self, dots: &DotSet) {
        for (replica, first, last) in dots.runs() {
            self.retire_run(DotRun::known(Dot::known(replica, first), last - first + 1));
        }
    }
}
