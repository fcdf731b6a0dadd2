//! The memo: a note in the computer's memory of which opening wrote a store last, and how many commits it had then.
//!
//! A volume that is put back to a snapshot brings the store and its marker back together, so nothing on the volume shows
//! it. The memo lies in the computer's memory instead. A replica keeps its id only if the memo vouches for its store.
//! Without a memo, as after a restart of the computer or in a new container, it asks its peers first (`replica/identity/former.rs`).
//! So a memo that can't be written is no error.
//!
//! A memo is the target of a symbolic link in `/dev/shm`. A link is replaced in one step, and needs neither an open file nor
//! a page of memory: a relay has thousands of stores.

use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use std::{fs, io};

/// The place of the memo of one store.
#[derive(Debug)]
pub(crate) struct Memo {
    link: PathBuf,
}

/// The contents of a memo.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::backends) struct Written {
    /// The number that the opening drew for the marker.
    pub(in crate::backends) marker: u64,
    pub(in crate::backends) commits: u64,
    /// When the computer was started, by the wall clock at the time of writing, in seconds since 1970.
    boot_time: u64,
}

/// Two readings of the computer's start may differ by this many seconds.
const BOOT_TIME_SLACK: u64 = 2;

impl Written {
    /// Builds the contents of a memo from the store's marker and count of commits. It adds the boot time as the clocks
    /// show it now, by which `has_clock_jumped` later detects a restored virtual machine.
    pub(in crate::backends) fn now(marker: u64, commits: u64) -> Self {
        Self { marker, commits, boot_time: boot_time().unwrap_or(0) }
    }

    /// Returns whether the boot time, by the wall clock, has moved since this was written.
    ///
    /// A virtual machine that is put back with its memory brings an old memo along. Once its wall clock is right again,
    /// it seems to have been started later than the memo says.
    pub(in crate::backends) fn has_clock_jumped(self) -> bool {
        boot_time().is_some_and(|boot_time| boot_time.abs_diff(self.boot_time) > BOOT_TIME_SLACK)
    }
}

impl Memo {
    /// Finds the place for the memo of this store. Returns `None` if the system has no place for memos.
    pub(crate) fn of(store: &Path) -> Option<Self> {
        link_of(store).map(|link| Self { link })
    }

    /// Reads the memo. Returns `None` if it is missing or malformed.
    pub(in crate::backends) fn read(&self) -> Option<Written> {
        let text = fs::read_link(&self.link).ok()?;
        let mut numbers = text.to_str()?.split('-').map(|number| number.parse::<u64>().ok());
        Some(Written { marker: numbers.next()??, commits: numbers.next()??, boot_time: numbers.next()?? })
    }

    /// Replaces the memo, or removes it if that fails. Call this after a commit, and before anybody hears of that
    /// commit.
    pub(in crate::backends) fn write(&self, Written { marker, commits, boot_time }: Written) {
        if replace_link(&self.link, &format!("{marker}-{commits}-{boot_time}")).is_err() {
            // An old memo would vouch for an old store.
            self.forget();
        }
    }

    /// Removes the memo, so that nothing vouches for the store.
    pub(crate) fn forget(&self) {
        let _ = fs::remove_file(&self.link);
    }
}

/// Returns the wall clock minus the uptime, in seconds since 1970, where the system tells its uptime.
fn boot_time() -> Option<u64> {
    let running: u64 = fs::read_to_string("/proc/uptime").ok()?.split('.').next()?.parse().ok()?;
    SystemTime::now().duration_since(UNIX_EPOCH).ok()?.as_secs().checked_sub(running)
}

/// Returns the path of the memo of a store, in a private folder that it creates. The link is named after the file and
/// not its path, so a store that is renamed keeps its memo.
#[cfg(unix)]
fn link_of(store: &Path) -> Option<PathBuf> {
    use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
    let user = fs::metadata("/proc/self").ok()?.uid();
    let memory = std::env::var_os("CRDT_SYNC_MEMOS").unwrap_or_else(|| "/dev/shm".into());
    let folder = Path::new(&memory).join(format!("crdt-sync-{user}"));
    let _ = fs::DirBuilder::new().mode(0o700).create(&folder);
    // Any user could have made a folder of that name.
    fs::symlink_metadata(&folder)
        .ok()
        .filter(|data| data.is_dir() && data.uid() == user && data.mode() & 0o022 == 0)?;
    let file = fs::metadata(store).ok()?;
    let made = file.created().ok().and_then(|made| made.duration_since(UNIX_EPOCH).ok()).unwrap_or_default();
    Some(folder.join(format!("{}-{}-{}", file.dev(), file.ino(), made.as_nanos())))
}

/// Points a symbolic link to a new target, in one step.
#[cfg(unix)]
fn replace_link(link: &Path, target: &str) -> io::Result<()> {
    let new = link.with_extension("new");
    if std::os::unix::fs::symlink(target, &new).is_err() {
        // A process that was killed may have left one.
        fs::remove_file(&new)?;
        std::os::unix::fs::symlink(target, &new)?;
    }
    fs::rename(new, link)
}

#[cfg(not(unix))]
fn link_of(_store: &Path) -> Option<PathBuf> {
    None
}

#[cfg(not(unix))]
fn replace_link(_link: &Path, _target: &str) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use crdt_core::{OrSet, ReplicaId};

    use super::*;
    use crate::backends::redb::RedbStorage;
    use crate::persistence::Storage as _;
    use crate::primitives::{Config, Now, ScopeId};
    use crate::replica::Replica;

    /// Opens a replica, which is one commit. Returns what the memo says then.
    fn open_once(path: &Path, fresh: u128) -> Written {
        let mut store = RedbStorage::open(path).unwrap();
        let config = Config::new(ScopeId::named("memo"));
        let fresh = ReplicaId::from_u128(fresh);
        let mut replica =
            Replica::<OrSet<u8>>::open(store.load().unwrap(), config, fresh, [1; 32], Now::default()).unwrap();
        store.commit(&[replica.poll_persist().unwrap().batch]).unwrap();
        Memo::of(path).unwrap().read().unwrap()
    }

    fn is_trusted(path: &Path) -> bool {
        let loaded = RedbStorage::open(path).unwrap().load().unwrap();
        loaded.is_newest && loaded.marker == loaded.meta.map(|meta| meta.marker)
    }

    #[test]
    fn a_store_is_trusted_only_if_the_memo_names_its_last_commit_or_the_one_before() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("store");
        let [first, second, third] = [1, 2, 3].map(|fresh| open_once(&path, fresh));
        let memo = Memo::of(&path).unwrap();
        for (written, trusted, story) in [
            (third, true, "nothing happened"),
            (second, true, "the process was killed between the commit and the memo"),
            (first, false, "another computer has written since"),
            (Written { commits: third.commits - 2, ..third }, false, "another computer has written since"),
            (Written { marker: !third.marker, ..third }, false, "a snapshot of another history is as long"),
            (Written { commits: third.commits + 1, ..third }, false, "the volume was put back"),
        ] {
            memo.write(written);
            assert_eq!(is_trusted(&path), trusted, "{story}");
        }

        memo.write(Written { boot_time: third.boot_time - 60, ..third });
        assert!(!is_trusted(&path), "a virtual machine was put back with its memory");
        memo.write(Written { boot_time: third.boot_time - 60, commits: third.commits + 2, ..third });
        assert_eq!(RedbStorage::open(&path).unwrap().load().unwrap().commits_missing, 2, "no clock hides a roll-back");
        memo.forget();
        assert!(!is_trusted(&path), "it is opened in a new container");
    }

    #[test]
    fn a_memo_follows_a_renamed_folder_and_ends_with_its_store() {
        let root = tempfile::tempdir().unwrap();
        let [before, after] = ["before", "after"].map(|name| root.path().join(name));
        fs::create_dir(&before).unwrap();
        open_once(&before.join("store"), 1);
        fs::rename(before, &after).unwrap();
        let path = after.join("store");
        assert!(is_trusted(&path));
        let memo = Memo::of(&path).unwrap();
        RedbStorage::delete(&path).unwrap();
        assert_eq!(memo.read(), None);
    }
}
