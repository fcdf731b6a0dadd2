//! Which version wrote a store. Every version says so in the row `format` of the table `small`.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use redb::{ReadTransaction, ReadableTable as _};

use super::fault::Failure;
use super::look::table;
use super::tables::{FORMAT, FORMAT_VERSION, SMALL};
use crate::primitives::StorageFault;

/// The formats that can be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Format {
    /// Format 2, of release `b7c24c6`. Entries have no seal and rows no sum, so only the checksums of pages show damage.
    Unsealed,
    /// The one that is written.
    Current,
}

impl Format {
    /// The format of a store; none if it was never committed.
    pub(super) fn of(read: &ReadTransaction) -> Result<Option<Self>, Failure> {
        let foreign = || Failure(StorageFault::Foreign("it names no format that a release has written".to_owned()));
        let Some(small) = table(read, SMALL)? else {
            return if read.list_tables()?.next().is_none() { Ok(None) } else { Err(foreign()) };
        };
        let name = small.get(FORMAT)?.ok_or_else(foreign)?;
        match number(name.value()) {
            _ if name.value() == FORMAT_VERSION => Ok(Some(Self::Current)),
            Some(2) => Ok(Some(Self::Unsealed)),
            Some(newer) if Some(newer) > number(FORMAT_VERSION) => {
                Err(StorageFault::newer(format_args!("store format {newer}")).into())
            }
            _ => Err(foreign()),
        }
    }
}

fn number(name: &[u8]) -> Option<u32> {
    str::from_utf8(name).ok()?.strip_prefix("crdt-sync store ")?.parse().ok()
}

/// The file format of a newer redb, which this one reports as corrupted. It stands at the start of both commit slots of
/// the header, and damage hardly puts the same small number there twice.
pub(super) fn of_newer_database(path: &Path) -> Option<u8> {
    const SLOTS: [usize; 2] = [64, 192];
    let mut header = [0; SLOTS[1] + 1];
    File::open(path).ok()?.read_exact(&mut header).ok()?;
    let [first, second] = SLOTS.map(|at| header[at]);
    (header.starts_with(b"redb") && first == second && (4..16).contains(&first)).then_some(first)
}
