//! Input that waits in a buffer is resident memory, like its connection.
//!
//! It can't wait for room, as other channels share its socket. So it has documents make room early, and is refused if it would
//! take the memory that is needed to read it.

use std::sync::Arc;

use super::{Budget, FOR_FRAMES, FOR_WORK};
use crate::drive::net::buffers::{Account, Buffers};
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::metrics::count_refused;

/// Work fills the account for moments in any busy relay. Input may then exceed it by one of so many parts, and new work waits.
const OVERDRAFT: usize = 16;

impl Budget {
    /// Returns a factory for the input buffers of sockets, whose bytes count in this account.
    pub(crate) fn buffers(&self) -> Buffers {
        Buffers::within(Arc::new(self.clone()))
    }
}

impl Account for Budget {
    fn take(&self, bytes: usize) -> Result<(), &'static str> {
        let is_taken = self.0.bytes.update_quietly(|all| {
            let for_others = (all.max / FOR_FRAMES).max(all.work.saturating_sub(all.max / OVERDRAFT));

            // This call only asks documents to make room early. The next one decides.
            all.fits_or_request_room(bytes, all.max / FOR_WORK);
            let fits = all.fits_or_request_room(bytes, for_others);
            all.resident += if fits { bytes } else { 0 };
            fits
        });

        if is_taken {
            return Ok(());
        }

        let reason = CloseReason::from(self.note_refusal());
        count_refused(reason.why);
        info!(%reason, "input refused");
        Err(reason.text)
    }

    fn give_back(&self, bytes: usize) {
        self.0.bytes.update(|all| all.resident -= bytes);
    }
}
