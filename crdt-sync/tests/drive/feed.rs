//! The change feed of a node that runs.

use std::assert_matches;
use std::future::Future as _;
use std::pin::Pin;
use std::sync::mpsc::channel;
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

use crdt_sync::drive::Node;
use crdt_sync::feed::{FeedCursor, FeedError};
use crdt_sync::{Config, MemoryStorage, RedbStorage};

use crate::presence::link;
use crate::{Names, config, node};

const PATIENCE: Duration = Duration::from_mins(1);

fn fed() -> Config {
    Config { feed_bytes_max: Some(1 << 20), ..config() }
}

#[test]
fn entries_and_cursor_survive_a_restart_and_are_in_a_backup() {
    let folder = tempfile::tempdir().unwrap();
    let open = |name| Node::<Names>::open(RedbStorage::open(folder.path().join(name)).unwrap(), fed()).unwrap();
    let (here, peer) = (open("store"), node());
    assert_matches!(peer.feed_after(FeedCursor::default(), 1, PATIENCE).wait(), Err(FeedError::Off));
    assert_matches!(here.feed_after(FeedCursor::default(), 1, PATIENCE).wait(), Err(FeedError::StartAnew));
    let ((), start) = here.feed_start(|_| ()).wait().unwrap();
    assert_eq!(here.feed_after(start, 9, Duration::from_millis(10)).wait().unwrap(), []);

    peer.edit(|names| names.insert("theirs")).wait().unwrap();
    let (_link, begun) = (link(&here, &peer), Instant::now());
    let theirs = here.feed_after(start, 9, PATIENCE).wait().unwrap().remove(0);
    assert!(begun.elapsed() < PATIENCE.mul_f32(0.9), "the edit has woken it");
    assert_eq!(theirs.dots, peer.received());
    here.edit(|names| names.remove("theirs")).wait().unwrap();
    here.feed_acknowledge(theirs.cursor).wait().unwrap();
    let rest = here.feed_after(theirs.cursor, 9, PATIENCE).wait().unwrap();
    assert_eq!(rest.len(), 1);
    here.backup(folder.path().join("backup")).wait().unwrap();
    here.close().wait().unwrap();
    for again in ["store", "backup"].map(open) {
        assert_eq!(again.feed_after(again.feed_acknowledged().unwrap(), 9, PATIENCE).wait().unwrap(), rest);
    }
}

#[test]
fn an_entry_is_not_handed_out_before_it_is_on_disk() {
    let node = Node::<Names>::open(MemoryStorage::new(), fed()).unwrap();
    let ((), start) = node.feed_start(|_| ()).wait().unwrap();
    let (go_on, held) = channel::<()>();
    node.with_store(move |_| _ = held.recv());
    drop(node.edit(|names| names.insert("ada")));
    let mut entries = node.feed_after(start, 9, PATIENCE);
    assert!(Pin::new(&mut entries).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    drop(go_on);
    assert_eq!(entries.wait().unwrap().len(), 1);
}
