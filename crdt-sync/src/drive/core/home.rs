//! Counts the servers that a node keeps connecting to. Its calls wait for them to announce voters.

use std::sync::Arc;

use super::Driver;

/// One such server, until this is dropped.
pub(crate) struct ExpectedHome(Arc<Driver>);

impl Driver {
    pub(crate) fn expect_home(self: &Arc<Self>) -> ExpectedHome {
        self.add_homes(1);
        ExpectedHome(Arc::clone(self))
    }

    /// Adds `change` to the number of servers for whose voters the replica waits.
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
