//! The files of a release, unpacked for one test.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, UNIX_EPOCH};

use crdt_core::{Causal, Document};
use crdt_sync::relay::RelayConfig;
use tempfile::TempDir;

use super::common::{NOW, Stored};
use super::logs::{LONG, Log};

pub(super) struct Samples {
    release: &'static str,
    folder: TempDir,
}

const FIRST: &str = "b7c24c6";

impl Samples {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        releases().map(Self::of)
    }

    /// The releases with samples of whole types, migrations, packed deltas and `Documents`.
    pub(super) fn since_fourth() -> impl Iterator<Item = Self> {
        assert!(releases().count() >= 4);
        releases().skip(3).map(Self::of)
    }

    /// The releases with samples of expiring maps, merged fields, missed edits of migrations, and a relay's snapshot.
    pub(super) fn since_fifth() -> impl Iterator<Item = Self> {
        assert!(releases().count() >= 5);
        releases().skip(4).map(Self::of)
    }

    /// The releases with samples of touches.
    pub(super) fn since_sixth() -> impl Iterator<Item = Self> {
        assert!(releases().count() >= 6);
        releases().skip(5).map(Self::of)
    }

    /// The release without checks in its frames, and without texts, lists, voters, feeds, engines and sequencers.
    pub(super) fn first() -> Self {
        Self::of(FIRST)
    }

    /// The release whose bytes the tests turn into those of a newer one.
    pub(super) fn second() -> Self {
        Self::of("acf4c4a")
    }

    pub(super) fn later() -> impl Iterator<Item = Self> {
        Self::all().filter(|samples| !samples.is_first())
    }

    pub(super) fn is_first(&self) -> bool {
        self.release == FIRST
    }

    fn of(release: &'static str) -> Self {
        eprintln!("release {release}");
        let folder = tempfile::tempdir().unwrap();
        unpack(&Path::new("tests/releases").join(release), folder.path());
        Self { release, folder }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(super) fn bytes(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).unwrap()
    }

    pub(super) fn text(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    pub(super) fn list(&self, name: &str) -> Vec<Vec<u8>> {
        items(&self.bytes(name))
    }

    pub(super) fn state(&self, name: &str) -> Causal<Document> {
        Causal::decode(&self.bytes(name)).unwrap()
    }

    pub(super) fn log(&self, name: &str) -> Log {
        let numbered = |item: Vec<u8>| (u64::from_be_bytes(*item.first_chunk().unwrap()), item[8..].to_vec());
        Log(Arc::new(Mutex::new(self.list(name).into_iter().map(numbered).collect())))
    }

    /// The peer of the stores, which lacks their last edits.
    pub(super) fn peer(&self) -> Stored {
        let mut peer = Stored::empty(20);
        peer.replica.import(&self.bytes("peer.parcel"), NOW).unwrap();
        assert!(peer.replica.state().register("draft").is_none());
        peer
    }

    pub(super) fn relay(&self) -> RelayConfig {
        let mut config = RelayConfig::default();
        config.data = self.path("relay");
        config
    }

    /// Has the marker of a store name the file that it lies in now, as if that had never been copied.
    pub(super) fn in_place(&self, store: &str) -> PathBuf {
        let marker = format!("{store}.marker");
        let data = fs::metadata(self.path(&marker)).unwrap();
        let inode = cfg_select! {
            unix => std::os::unix::fs::MetadataExt::ino(&data),
            _ => 0,
        };
        let made = data.created().map_or(0, |made| made.duration_since(UNIX_EPOCH).unwrap().as_nanos() as u64);
        let numbers = if self.is_first() { vec![inode] } else { vec![inode, made, 0] };
        let mut words: Vec<String> = self.text(&marker).split(' ').map(str::to_owned).collect();
        words.splice(4..4 + numbers.len(), numbers.iter().map(|number| format!("{number:016x}")));
        fs::write(self.path(&marker), words.join(" ")).unwrap();
        self.path(store)
    }
}

fn releases() -> impl Iterator<Item = &'static str> {
    let lines = include_str!("../../../xtask/releases.txt").lines();
    lines.filter_map(|line| line.split('#').next()?.split_whitespace().next())
}

fn unpack(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).expect("`cargo xtask release add` has recorded the release") {
        let path = entry.unwrap().path();
        let to = to.join(path.file_stem().unwrap());
        if path.is_dir() {
            unpack(&path, &to);
        } else {
            fs::write(to, miniz_oxide::inflate::decompress_to_vec_zlib(&fs::read(path).unwrap()).unwrap()).unwrap();
        }
    }
}

/// Items that each stand behind their length.
pub(super) fn items(mut bytes: &[u8]) -> Vec<Vec<u8>> {
    let next = || {
        let length = u32::from_be_bytes(bytes.split_off(..4)?.try_into().unwrap());
        Some(bytes.split_off(..length as usize).unwrap().to_vec())
    };
    std::iter::from_fn(next).collect()
}

/// The bytes with each `old` in them replaced by `new`, which is as long.
pub(super) fn replaced(bytes: &[u8], old: &[u8], new: &[u8]) -> Vec<u8> {
    let mut changed = bytes.to_vec();
    for (at, _) in bytes.windows(old.len()).enumerate().filter(|(_, window)| *window == old) {
        changed[at..at + old.len()].copy_from_slice(new);
    }
    assert!(changed != bytes, "nothing was replaced");
    changed
}

/// A parcel that was changed, with a seal that fits.
pub(super) fn resealed(mut parcel: Vec<u8>) -> Vec<u8> {
    parcel.truncate(parcel.len() - 16);
    parcel.extend(xxhash_rust::xxh3::xxh3_128(&parcel).to_le_bytes());
    parcel
}

pub(super) async fn until(mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < LONG, "it did not come true");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}
