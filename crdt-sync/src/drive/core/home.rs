//! Counts the *homes* of a node: the servers that it keeps connecting to.
//!
//! A node that has no voters configured learns them from its homes. So a call that needs voters waits for the homes,
//! also while their links are down.

use std::sync::Arc;

use super::Driver;

/// One such server, until this is dropped.
pub(crate) struct ExpectedHome(Arc<Driver>);

impl Driver {
    pub(crate) fn expect_home(self: &Arc<Self>) -> ExpectedHome {
        self.add_homes(1);
        ExpectedHome(Arc::clone(self))
    }

    /// Adds `change` to the number of homes that the replica expects.
    fn add_homes(&self, change: isize) {
        let replica = &mut self.lock().replica;
        let homes = replica.homes_expected().saturating_add_signed(change);
        replica.expect_homes(homes);
    }
}

impl Drop for ExpectedHome {
    fn drop(&mut self) {
        self.0.post(|core| core.add_homes(-1));
    }
}
