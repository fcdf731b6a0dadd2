//! What a store remembers of the cluster, and how it takes the seat of a voter (`seats.rs`).
//!
//! The store's *epoch* changes whenever it may have gone back in time, as after a restart of the computer or a restored
//! backup.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use crdt_core::ReplicaId;
use serde::{Deserialize, Serialize};

use crate::platform::time::now_ms;
use crate::primitives::StorageFault;
use crate::relay::config::{RelayConfig, RelayConfigError};
use crate::relay::database::Stored;
use crate::relay::database::catalog::{Catalog, set_membership, while_stopped};
use crate::relay::database::identity::{ID, write_file};

/// The file with [`Membership::seated`]. It lies beside the id, so it outlasts a rebuild of the store, too.
const SEAT: &str = "relay.seat";

/// It is stored as JSON.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Membership {
    /// The store's epoch and the hash of the lists of voters, when this was written.
    epoch: u64,
    pub(super) lists: u64,
    /// The store once had all that its peers had, and was not put back since.
    pub(super) was_complete: bool,
    /// It has every vote that was given under its id.
    pub(super) has_votes: bool,
    /// When it took the seat of another store, in milliseconds since 1970; 0 if it never did.
    #[serde(skip)]
    pub(super) seated: u64,
    /// The latest such time of each voter.
    pub(super) seats: BTreeMap<u128, u64>,
}

impl Membership {
    /// Loads the stored membership, and drops the claims that may no longer hold. A store that was copied or put back
    /// is not complete. One with a new epoch, or with other lists of voters, may lack votes.
    ///
    /// `lists` is the hash of the configured voters. `has_old_files` says that documents of an earlier release wait to
    /// be moved into the store. The relay must have opened the store.
    pub(super) fn read(store: &Catalog<'_>, lists: u64, has_old_files: bool) -> Stored<Self> {
        let epoch = store.epoch();
        let Some(bytes) = store.membership()? else {
            // A relay that has served alone, or in an earlier release, goes on serving.
            let was_complete = has_old_files || store.has_served();
            return Ok(Self { epoch, lists, was_complete, ..Self::default() });
        };

        let old: Self = serde_json::from_slice(&bytes).unwrap_or_default();
        let was_complete = old.was_complete && store.is_original(old.epoch);
        Ok(Self {
            epoch,
            lists,
            was_complete,
            has_votes: old.has_votes && (old.epoch, old.lists) == (epoch, lists),
            ..old
        })
    }

    pub(super) fn read_seat(&mut self, folder: &Path) -> io::Result<()> {
        let text = match std::fs::read_to_string(folder.join(SEAT)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            text => text?,
        };
        self.seated = text.trim().parse().map_err(|error| io::Error::other(format!("{SEAT}: {error}")))?;
        Ok(())
    }

    pub(super) fn write(&self, folder: &Path) -> Stored<()> {
        set_membership(folder, &serde_json::to_vec(self).map_err(io::Error::other)?)
    }

    /// Merges what a peer knows of takeovers, and keeps the latest time for each voter.
    pub(super) fn hear_of_seats(&mut self, seats: &BTreeMap<u128, u64>) {
        for (voter, seated) in seats {
            let known = self.seats.entry(*voter).or_default();
            *known = (*known).max(*seated);
        }
    }
}

impl RelayConfig {
    /// Gives this data folder the id of a voter that is gone for good. When its relay starts, it copies all documents from the
    /// other voters and takes over the vote on each. No list of voters changes.
    ///
    /// # Errors
    /// If `old` is no voter, or the folder is that of another voter or of a running relay.
    pub fn replace_voter(&self, old: ReplicaId) -> Result<(), RelayConfigError> {
        let no = |why: String| Err(RelayConfigError::Contradiction(why));
        let is_voter =
            |id| self.voters_by_document().values().chain(&self.later_voters).any(|voters| voters.contains(id));
        if !is_voter(old) || self.peers.is_empty() {
            return no(format!("{old} is not among the voters of this configuration, or that has no peers"));
        }

        let present = self.id()?;
        if present != old && is_voter(present) {
            return no(format!("this data folder is that of the voter {present}: run the command at the new relay"));
        }

        let take_seat = || {
            let seated = now_ms();
            Membership::default().write(&self.data)?;
            write_file(&self.data, SEAT, &seated)?;
            Ok(write_file(&self.data, ID, &old)?)
        };

        while_stopped(&self.data, take_seat).or_else(|error| match error.fault() {
            StorageFault::InUse => no("a relay runs on this data folder: stop it first".to_owned()),
            fault => Err(RelayConfigError::File(
                error.path().unwrap_or(&self.data).to_owned(),
                io::Error::other(fault.to_string()),
            )),
        })
    }
}
