//! The id of a data folder, and those of the folders that it was restored from.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use crdt_core::ReplicaId;

use crate::backends::permissions::{create_folder, create_private, share_in_public_folder};
use crate::drive::core::random::fresh_id;
use crate::relay::config::{RelayConfig, RelayConfigError};

/// The file in the data folder that has the id. Whoever loses the folder loses the id with it, and so the vote.
pub(crate) const ID: &str = "relay.id";

/// The file with the ids of the stores whose backups were restored here, one in each line. A relay that votes alone goes on with
/// their documents. It never votes under such an id, which may still be that of a running voter.
const FORMER: &str = "relay.former";

/// A missing file has none.
fn ids_in(file: &Path) -> io::Result<Vec<ReplicaId>> {
    let text = match fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        text => text?,
    };
    text.split_whitespace()
        .map(|id| id.parse().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error)))
        .collect()
}

/// The stores that this folder was restored from. A file that can't be read costs only the vote on some documents.
pub(crate) fn former_stores(folder: &Path) -> Vec<ReplicaId> {
    ids_or_none(&folder.join(FORMER))
}

/// The folder's own id, if it has one, and the former ones.
pub(super) fn all_stores(folder: &Path) -> Vec<ReplicaId> {
    [ID, FORMER].into_iter().flat_map(|name| ids_or_none(&folder.join(name))).collect()
}

fn ids_or_none(file: &Path) -> Vec<ReplicaId> {
    ids_in(file).inspect_err(|error| warn!(file = %file.display(), %error, "ids can't be read")).unwrap_or_default()
}

pub(super) fn add_former_stores(folder: &Path, mut stores: Vec<ReplicaId>) -> io::Result<()> {
    let known = all_stores(folder);
    stores.retain(|store| !known.contains(store));
    if stores.is_empty() {
        return Ok(());
    }
    let lines: Vec<_> = former_stores(folder).iter().chain(&stores).map(ToString::to_string).collect();
    write_file(folder, FORMER, &lines.join("\n"))
}

impl RelayConfig {
    /// The id of the relay with this data folder, as it stands in the list of voters. A relay without an id gets one.
    ///
    /// A relay that has lost its folder comes back with another id, and is no voter: it may have forgotten what it had
    /// confirmed. See [`replace_voter`](Self::replace_voter).
    ///
    /// # Errors
    /// If the file with the id can't be read or written.
    pub fn id(&self) -> Result<ReplicaId, RelayConfigError> {
        let path = self.data.join(ID);
        let id = match fs::read_to_string(&path) {
            Ok(text) => text.trim().parse().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.new_id(),
            Err(error) => Err(error),
        };
        id.map_err(|error| RelayConfigError::File(path, error))
    }

    fn new_id(&self) -> io::Result<ReplicaId> {
        let id = fresh_id();
        write_file(&self.data, ID, &id).map(|()| id)
    }
}

/// Writes one line to the file `name` in `folder`, atomically and durably: it syncs a temporary file, and renames that.
pub(crate) fn write_file(folder: &Path, name: &str, line: &dyn std::fmt::Display) -> io::Result<()> {
    create_folder(folder)?;
    let new = folder.join(format!("{name}.new"));
    // A crash may have left the temporary file behind.
    let _ = fs::remove_file(&new);
    let mut file = create_private(&new, folder)?;

    // If all users may write to the folder, its owner does not tell who runs the relay. Then all may read the file.
    share_in_public_folder(&file, folder);
    writeln!(file, "{line}")?;
    file.sync_all()?;
    fs::rename(new, folder.join(name))?;
    if cfg!(unix) {
        File::open(folder.join("."))?.sync_all()?;
    }
    Ok(())
}
