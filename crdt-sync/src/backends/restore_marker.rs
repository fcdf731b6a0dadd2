//! Tells whether the file of a store was copied or put back: by a marker beside it, and by a memo in the computer's memory.
//!
//! The *marker* is a random number that is kept both in the store and in that file. The file also keeps the previous
//! one. The *memo* has the marker and the count of commits in the computer's memory, so it survives when a whole volume
//! is put back. A loaded store without `marker` makes its replica take a fresh id. One without `is_newest` makes it
//! write under a fresh id until its peers have confirmed that no edits are missing.

mod marker;
mod memo;
#[cfg(any(feature = "documents", feature = "relay"))]
pub(super) mod witness;

pub(super) use self::marker::Marker;
pub(crate) use self::memo::Memo;
pub(super) use self::memo::Written;
use crate::persistence::Loaded;

/// Checks a loaded store, which has `commits` commits, against its memo, and lowers the trust in it accordingly.
///
/// The memo has the marker and the count of the last commit that this computer made. A store with fewer commits was put
/// back. One that the memo does not vouch for may be an older copy, and loses `is_newest`.
pub(super) fn held_against_memo(loaded: Loaded, marker: &Marker, memo: Option<&Memo>, commits: u64) -> Loaded {
    // `numbers` are the previous marker and the newest one. Without a marker file, `loaded` has no `marker` already.
    let Some(numbers) = marker.numbers() else { return loaded };
    match memo.and_then(Memo::read) {
        Some(last) if last.commits > commits => {
            let commits_missing = loaded.commits_missing.max(last.commits - commits);
            Loaded { marker: None, commits_missing, ..loaded }
        }
        // A virtual machine that is put back brings an old memo along, and only its clock shows that.
        Some(last) if last.has_clock_jumped() => Loaded { is_newest: false, ..loaded },
        // The memo vouches for the store. It may be one commit behind, as a kill may fall between the two writes.
        Some(last) if numbers.contains(&last.marker) && commits - last.commits <= 1 => loaded,
        _ => Loaded { is_newest: false, ..loaded },
    }
}
