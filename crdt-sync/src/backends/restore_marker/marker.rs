//! The file beside the store, by which a store that was copied or put back is found out.
//!
//! The file holds the marker, the one before it, what tells this file from a copy of it, and how many commits the store
//! had. A store may be an older copy if it comes without the file, with a copy of it, or with fewer commits than it
//! says. Its replica must then take a fresh id, or it could use a dot twice.
//!
//! Three things tell a copy. The inode; the moment at which the file was made, as a file system gives the inode of a file
//! that is gone to the next one; and the moment of its last change, which is that of its last line unless somebody else
//! wrote it. An image of a disk, or a virtual machine that was put back, brings all three along. The memo tells of those
//! (`memo.rs`).
//!
//! It is written anew and flushed before a commit that changes the marker; if a crash falls between the two, the one
//! before still fits. The count of commits is overwritten after each commit, without a flush: after a power failure it
//! may lag behind the store, but it never leads.
//!
//! A marker with further numbers, or with a version such as `v2` in front of them, is of a newer version and is refused.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{SystemTime, UNIX_EPOCH};

use xxhash_rust::xxh3::xxh3_64;

use crate::backends::files::sync_folder_of;
use crate::primitives::StorageFault;

/// What the marker of every version begins with.
const PREFIX: &str = "crdt-sync marker ";

/// The open file, and what it says.
#[derive(Debug)]
pub(in crate::backends) struct Marker {
    path: PathBuf,
    file: Option<(File, MarkerLine)>,
    /// Whether the file is the one that its line was written to, and not a copy.
    is_original: bool,
    /// Whether the machine was started since, or may have been.
    restarted: bool,
}

/// The contents of a marker file, which is one line of numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct MarkerLine {
    /// The marker: a random number that the store has inside, too.
    number: u64,
    /// The one before, for a crash between this file and the commit.
    before: u64,
    file: FileId,
    /// The start of the machine in which it was written; 0 where the system does not say.
    boot: u64,
    /// When this was written, in nanoseconds since 1970.
    written: u64,
    commits: u64,
}

/// The properties in which a copy of a file differs from it. Each is 0 where the system does not say.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct FileId {
    inode: u64,
    made: u64,
}

/// The longest time that may lie between the timestamp in a line and the change of the file that writes it.
const SLOW_NS: u64 = 10_000_000_000;

impl Marker {
    /// Returns the path of the marker file of a store: its own with `.marker` appended.
    pub(in crate::backends) fn path_of(store: &Path) -> PathBuf {
        store.with_added_extension("marker")
    }

    /// Reads the marker file, and keeps it open for writing. A missing or broken file gives an empty marker.
    pub(in crate::backends) fn open(path: PathBuf) -> Result<Self, StorageFault> {
        Self::open_with(path, OpenOptions::new().read(true).write(true))
    }

    /// Reads the marker file of a store that will not be written to.
    pub(in crate::backends) fn look(path: PathBuf) -> Result<Self, StorageFault> {
        Self::open_with(path, OpenOptions::new().read(true))
    }

    /// Opens and parses the file, and finds out whether it is a copy. Fails if a newer version wrote it.
    fn open_with(path: PathBuf, options: &OpenOptions) -> Result<Self, StorageFault> {
        let mut is_original = false;
        let mut restarted = false;
        let file = match options.open(&path) {
            Ok(mut file) => {
                let mut text = String::new();
                let metadata = file.metadata()?;
                // Bytes that are no text are a broken marker, not a broken store.
                let line =
                    file.read_to_string(&mut text).ok().and_then(|_| MarkerLine::parse(&text, FileId::of(&metadata)));
                if is_newer(&text) {
                    return Err(StorageFault::newer("its marker file"));
                }
                is_original = line.is_some_and(|line| line.belongs_to(&metadata));
                restarted = line.is_some_and(MarkerLine::may_predate_boot);
                line.map(|line| (file, line))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error.into()),
        };
        Ok(Self { path, file, is_original, restarted })
    }

    /// Returns whether the machine was restarted since the store was last written, or may have been.
    pub(in crate::backends) fn restarted(&self) -> bool {
        self.restarted
    }

    /// Returns the marker that a store with `commits` commits should have inside. That is the previous marker if the
    /// store has it `inside`, as after a crash before the commit, and otherwise the newest.
    ///
    /// Returns `None` if this file is missing or a copy, or if the store has fewer commits than it says.
    pub(in crate::backends) fn number(&self, commits: u64, inside: Option<u64>) -> Option<u64> {
        let (_, line) = self.file.as_ref().filter(|(_, line)| self.is_original && line.commits <= commits)?;
        Some(if inside == Some(line.before) { line.before } else { line.number })
    }

    /// Returns the previous marker and the newest one, if there is a file.
    pub(in crate::backends) fn numbers(&self) -> Option<[u64; 2]> {
        self.file.as_ref().map(|(_, line)| [line.before, line.number])
    }

    /// Returns how many commits the store had when this file was last written, or 0 without a file.
    pub(in crate::backends) fn commits(&self) -> u64 {
        self.file.as_ref().map_or(0, |(_, line)| line.commits)
    }

    /// Returns how many commits a store that has `commits` of them lacks, by this file.
    pub(in crate::backends) fn commits_missing(&self, commits: u64) -> u64 {
        self.commits().saturating_sub(commits)
    }

    /// Makes `number` the marker in the file, durably, unless it is so already. Call this before the commit that writes
    /// that marker into the store.
    pub(in crate::backends) fn will_be(&mut self, number: u64, commits: u64) -> io::Result<()> {
        let before = match &self.file {
            Some((_, line)) if line.number == number && self.is_original => return Ok(()),
            Some((_, line)) => line.number,
            None => number,
        };
        self.replace(number, before, commits)
    }

    /// Records that the store now has `commits` commits. It overwrites the line in place, without a flush.
    pub(in crate::backends) fn committed(&mut self, commits: u64) -> io::Result<()> {
        // A copy vouches for nothing, so it is not kept up to date.
        if !self.is_original {
            return Ok(());
        }
        let Some((file, line)) = &mut self.file else { return Ok(()) };
        line.commits = commits;
        line.boot = boot();
        line.written = nanos(SystemTime::now());
        file.seek(SeekFrom::Start(0))?;
        file.write_all(line.text().as_bytes())
    }

    /// Writes a new marker file under another name, flushes it and renames it, so that there is always a whole file or
    /// none.
    fn replace(&mut self, number: u64, before: u64, commits: u64) -> io::Result<()> {
        let new = self.path.with_added_extension("new");
        let _ = fs::remove_file(&new);
        // Without its extension, the path is that of the store, whose owner and mode the file takes.
        let mut file = crate::backends::permissions::create_like(&new, &self.path.with_extension(""))?;
        let id = FileId::of(&file.metadata()?);

        // Keep the old boot id until the commit. The store is unchanged until then, so a restart must still show.
        let boot = self.file.as_ref().map_or_else(boot, |(_, line)| line.boot);
        let line = MarkerLine { number, before, file: id, boot, written: nanos(SystemTime::now()), commits };

        file.write_all(line.text().as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, &self.path)?;
        sync_folder_of(&self.path)?;

        self.file = Some((file, line));
        self.is_original = true;
        Ok(())
    }
}

impl MarkerLine {
    /// Returns whether this line was written to the file with this metadata, and nobody has written the file since.
    fn belongs_to(self, metadata: &Metadata) -> bool {
        // When power fails, the time of the last change may reach the disk without the line that was written then. So
        // after a restart of the machine, that time is not compared.
        let unchanged = changed(metadata) <= self.written.saturating_add(SLOW_NS);
        self.file == FileId::of(metadata) && (unchanged || self.may_predate_boot())
    }

    /// Returns whether this line was written before the machine last started, or that is unknown.
    fn may_predate_boot(self) -> bool {
        self.boot == 0 || self.boot != boot()
    }

    fn text(self) -> String {
        let Self { number, before, file: FileId { inode, made }, boot, written, commits } = self;
        text_of(&[number, before, inode, made, boot, written, commits])
    }

    /// Parses the text of the marker file `from`. Returns `None` if it is broken.
    fn parse(text: &str, from: FileId) -> Option<Self> {
        match numbers_of(text)?[..] {
            [number, before, inode, made, boot, written, commits] => {
                Some(Self { number, before, file: FileId { inode, made }, boot, written, commits })
            }
            // Release `b7c24c6` tells a copy by the inode alone. So its store is in doubt, as after a start of the machine.
            [number, before, inode, commits] => {
                Some(Self { number, before, file: FileId { inode, ..from }, boot: 0, written: 0, commits })
            }
            _ => None,
        }
    }
}

fn text_of(numbers: &[u64]) -> String {
    let words: Vec<String> = numbers.iter().map(|number| format!("{number:016x}")).collect();
    format!("{PREFIX}{}\n", words.join(" "))
}

/// Returns the numbers in the text of a marker file, if it is exactly as `text_of` writes it.
fn numbers_of(text: &str) -> Option<Vec<u64>> {
    let words = text.strip_prefix(PREFIX)?.split_whitespace();
    let numbers: Vec<u64> = words.map(|word| u64::from_str_radix(word, 16).ok()).collect::<Option<_>>()?;
    (text_of(&numbers) == text).then_some(numbers)
}

/// Returns whether a newer version wrote this text: it begins with a version, or has more than seven numbers.
fn is_newer(text: &str) -> bool {
    let version = || text.strip_prefix(PREFIX)?.strip_prefix('v')?.split_whitespace().next()?.parse::<u8>().ok();
    version().is_some() || numbers_of(text).is_some_and(|numbers| numbers.len() > 7)
}

impl FileId {
    fn of(metadata: &Metadata) -> Self {
        Self { inode: inode(metadata), made: metadata.created().map_or(0, nanos) }
    }
}

/// A hash of the name that the system gives to each start of the machine, where it does.
fn boot() -> u64 {
    static BOOT: LazyLock<u64> =
        LazyLock::new(|| fs::read("/proc/sys/kernel/random/boot_id").map_or(0, |name| xxh3_64(&name)));
    *BOOT
}

fn nanos(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_nanos()).unwrap_or(u64::MAX)
}

/// Returns when the file was last changed, its rights and name included, in nanoseconds since 1970. Unlike the time of
/// modification, a program that copies files can't set this.
#[cfg(unix)]
fn changed(metadata: &Metadata) -> u64 {
    use std::os::unix::fs::MetadataExt as _;
    u64::try_from(i128::from(metadata.ctime()) * 1_000_000_000 + i128::from(metadata.ctime_nsec())).unwrap_or(0)
}

/// Returns when the file was last modified, in nanoseconds since 1970, or 0 if the system does not say.
#[cfg(not(unix))]
fn changed(metadata: &Metadata) -> u64 {
    metadata.modified().map_or(0, nanos)
}

#[cfg(unix)]
fn inode(metadata: &Metadata) -> u64 {
    std::os::unix::fs::MetadataExt::ino(metadata)
}

/// Returns 0, as files have no number here. Only the time of its creation then tells a copy.
#[cfg(not(unix))]
fn inode(_data: &Metadata) -> u64 {
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_marker_is_known_again_and_a_copy_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.marker");
        let mut marker = Marker::open(path.clone()).unwrap();
        assert_eq!(marker.number(0, None), None);
        marker.will_be(42, 0).unwrap();
        marker.committed(2).unwrap();
        assert_eq!(Marker::open(path.clone()).unwrap().number(2, Some(42)), Some(42));
        assert_eq!(Marker::open(path.clone()).unwrap().number(1, Some(42)), None, "an older store was put back");

        let copy = folder.path().join("b.marker");
        fs::copy(&path, &copy).unwrap();
        let mut copied = Marker::open(copy.clone()).unwrap();
        assert_eq!(copied.number(2, Some(42)).is_none(), cfg!(unix), "a copied folder is another memory");
        copied.will_be(42, 2).unwrap();
        assert_eq!(Marker::open(copy).unwrap().number(3, Some(42)), Some(42));
    }

    #[test]
    fn a_crash_before_the_commit_leaves_the_marker_before_it_valid() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.marker");
        let mut marker = Marker::open(path.clone()).unwrap();
        marker.will_be(42, 0).unwrap();
        marker.committed(1).unwrap();
        marker.will_be(43, 1).unwrap();
        let marker = Marker::open(path).unwrap();
        assert_eq!(marker.number(1, Some(42)), Some(42), "the commit did not come to be");
        assert_eq!(marker.number(2, Some(43)), Some(43), "it did");
        assert_eq!(marker.number(2, Some(41)), Some(43), "a store of another time does not fit");
    }

    #[test]
    fn a_marker_that_was_cut_is_none() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.marker");
        Marker::open(path.clone()).unwrap().will_be(42, 1).unwrap();
        let whole = fs::read(&path).unwrap();
        for length in 0..whole.len() {
            fs::write(&path, &whole[..length]).unwrap();
            assert_eq!(Marker::open(path.clone()).unwrap().number(9, Some(42)), None, "cut at {length}");
        }
    }

    /// The folder was removed and copied back, and the file system gave the copy the inode of the file that was gone:
    /// in 6 of 12 tries the copy passed for the store.
    #[test]
    fn a_copy_that_got_the_inode_of_the_file_is_a_copy() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.marker");
        Marker::open(path.clone()).unwrap().will_be(42, 1).unwrap();
        if FileId::of(&fs::metadata(&path).unwrap()).made == 0 {
            return; // This file system does not say when a file was made.
        }
        for _ in 0..12 {
            let text = fs::read(&path).unwrap();
            fs::remove_file(&path).unwrap();
            fs::write(&path, &text).unwrap();
            assert_eq!(Marker::open(path.clone()).unwrap().number(9, Some(42)), None);
        }
    }

    /// As `cp -r saved/. folder/` does it, which brings store and marker back together and keeps both files. An image of the
    /// disk shows only in that the machine was started since.
    #[test]
    fn a_file_that_was_written_over_is_a_copy_and_one_from_before_a_start_is_in_doubt() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.marker");
        let mut marker = Marker::open(path.clone()).unwrap();
        marker.will_be(42, 1).unwrap();
        let (_, line) = marker.file.unwrap();
        let opened = |line: MarkerLine| {
            fs::write(&path, line.text()).unwrap();
            let marker = Marker::open(path.clone()).unwrap();
            (marker.number(9, Some(42)), marker.restarted())
        };
        assert_eq!(opened(line), (Some(42), line.boot == 0));
        assert_eq!(opened(MarkerLine { written: line.written - 60_000_000_000, ..line }).0, None);
        assert_eq!(opened(MarkerLine { boot: !line.boot, ..line }), (Some(42), true));
    }
}
