//! Backups of nodes that run, what becomes of them, and stores that were damaged or put back.
#![cfg(all(feature = "drive", feature = "redb"))]

use std::assert_matches;
use std::collections::BTreeSet;
use std::net::TcpListener;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crdt_core::{Counter, OrSet};
use crdt_sync::drive::{Node, NodeError, ReadError, blocking};
use crdt_sync::store::StorageFault;
use crdt_sync::{Config, Event, Level, MemoryStorage, RedbStorage, ScopeId};

type Names = OrSet<String>;

fn open(path: &std::path::Path) -> Node<Names> {
    Node::open(RedbStorage::open(path).unwrap(), config()).unwrap()
}

fn config() -> Config {
    Config::new(ScopeId::from_bytes([4; 16]))
}

fn add(node: &Node<Names>, name: &str) {
    node.edit(|set| set.insert(name)).wait().unwrap();
}

fn names(node: &Node<Names>) -> BTreeSet<String> {
    node.read(|set| set.iter().cloned().collect())
}

/// Links two nodes until both are equal.
fn meet(a: &Node<Names>, b: &Node<Names>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(a, listener).unwrap();
    let _connection = blocking::connect(b, address).unwrap();
    let digest = |node: &Node<Names>| (node.received(), node.read_causal(crdt_core::Causal::content_digest));
    let start = Instant::now();
    while digest(a) != digest(b) {
        assert!(start.elapsed() < Duration::from_mins(1), "they do not become equal");
        std::thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn a_backup_of_a_node_that_edits_has_all_that_was_acknowledged_and_lives_on_beside_it() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy, other) = (folder.path().join("store"), folder.path().join("monday"), folder.path().join("other"));
    let node = open(&path);
    for index in 0..200 {
        add(&node, &format!("before {index}"));
    }
    let acknowledged = names(&node);

    let done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for index in 0.. {
                add(&node, &format!("meanwhile {index}"));
                if done.load(Ordering::Relaxed) {
                    break;
                }
            }
        });
        node.backup(&copy).wait().unwrap();
        done.store(true, Ordering::Relaxed);
    });
    assert!(names(&node).len() > acknowledged.len(), "it went on");

    RedbStorage::restore(&copy, &other).unwrap();
    let restored = open(&other);
    assert!(names(&restored).is_superset(&acknowledged));
    assert_ne!(restored.id(), node.id(), "another memory is another replica");
    let mut heard = [node.subscribe(), restored.subscribe()];
    let before = restored.received();
    add(&restored, "made by the restored one");
    assert!(restored.received().difference(&before).runs().all(|(replica, ..)| replica == restored.id()));
    add(&node, "made by the first");
    meet(&node, &restored);
    assert!(names(&node).contains("made by the restored one") && names(&restored).contains("made by the first"));
    let _link = crate::presence::link(&node, &restored);
    assert!(
        restored.spread(1, Duration::from_mins(1)).wait() && restored.health().unshared == 0,
        "its original is a peer"
    );
    for events in &mut heard {
        while let Some(event) = events.wait(Duration::ZERO) {
            let bad = matches!(event, Event::Equivocation(_) | Event::IdentityLost { .. } | Event::Diverged { .. });
            assert!(!bad, "{event:?}");
        }
    }
}

/// The disk is gone; a peer has what was done since.
#[test]
fn a_backup_put_where_the_store_was_takes_a_fresh_id_and_gets_back_what_its_peers_have() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy, far) = (folder.path().join("store"), folder.path().join("monday"), folder.path().join("far"));
    let (node, peer) = (open(&path), open(&far));
    add(&node, "before");
    node.backup(&copy).wait().unwrap();
    add(&node, "since, and told");
    meet(&node, &peer);
    add(&node, "since, and told to nobody");
    let lost = node.id();
    node.close().wait().unwrap();

    let refused = RedbStorage::restore(&copy, &path).unwrap_err();
    assert_matches!(refused.fault(), StorageFault::Io(_), "a store that is there is never overwritten: {refused}");
    std::fs::remove_file(&path).unwrap();
    RedbStorage::restore(&copy, &path).unwrap();
    let restored = open(&path);
    assert_ne!(restored.id(), lost);
    assert_eq!(names(&restored), BTreeSet::from(["before".to_owned()]));
    add(&restored, "after");
    meet(&restored, &peer);
    let expected = ["before", "since, and told", "after"].map(str::to_owned);
    assert_eq!(names(&restored), BTreeSet::from(expected));
}

/// Nothing was committed since the backup, so the marker would vouch for it.
#[test]
fn a_restored_store_takes_a_fresh_id_even_if_nothing_happened_since() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy) = (folder.path().join("store"), folder.path().join("monday"));
    let node = open(&path);
    add(&node, "before");
    let id = node.id();
    node.close().wait().unwrap();
    RedbStorage::open(&path).unwrap().backup(&copy).unwrap();
    std::fs::remove_file(&path).unwrap();
    RedbStorage::restore(&copy, &path).unwrap();
    let node = open(&path);
    node.take_former_id();
    assert_ne!(node.id(), id);
}

#[test]
fn a_backup_that_cannot_be_made_says_why_and_the_node_goes_on() {
    let folder = tempfile::tempdir().unwrap();
    let node = open(&folder.path().join("store"));
    let taken = folder.path().join("taken");
    std::fs::write(&taken, "something else").unwrap();
    let refused = node.backup(&taken).wait();
    let is_io = |outcome: &Result<(), NodeError>| match outcome {
        Err(NodeError::Store(error)) => matches!(error.fault(), StorageFault::Io(_)),
        _ => false,
    };
    assert!(is_io(&refused), "{refused:?}");
    assert_eq!(std::fs::read(&taken).unwrap(), b"something else");
    let nowhere = node.backup(folder.path().join("no such folder/backup")).wait();
    assert!(is_io(&nowhere), "{nowhere:?}");
    let other = node.clone();
    add(&node, "on");
    node.close().wait().unwrap();
    let late = other.backup(folder.path().join("late")).wait();
    assert_matches!(late, Err(NodeError::Closed));

    let memory = Node::<Names>::open(MemoryStorage::new(), config()).unwrap();
    let unsupported = memory.backup(folder.path().join("memory")).wait();
    let Err(NodeError::Store(error)) = unsupported else { panic!("{unsupported:?}") };
    assert_matches!(error.fault(), StorageFault::Unsupported, "{error}");
    let left: BTreeSet<_> = std::fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left.len(), 3, "the store, its marker and what was there: {left:?}");
}

#[test]
fn what_is_no_backup_is_not_restored() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy, other) = (folder.path().join("store"), folder.path().join("monday"), folder.path().join("other"));
    let node = open(&path);
    add(&node, "before");
    node.backup(&copy).wait().unwrap();
    let whole = std::fs::read(&copy).unwrap();
    for length in [0, 100, whole.len() / 2] {
        std::fs::write(&copy, &whole[..length]).unwrap();
        RedbStorage::restore(&copy, &other).unwrap_err();
        assert!(!other.exists());
    }
    std::fs::write(&copy, &whole).unwrap();
    RedbStorage::restore(&copy, &other).unwrap();
}

#[test]
fn a_backup_that_is_kept_read_only_is_restored_to_a_store_that_is_written_to() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy, other) = (folder.path().join("store"), folder.path().join("monday"), folder.path().join("other"));
    let node = open(&path);
    add(&node, "before");
    node.backup(&copy).wait().unwrap();
    let mut rights = std::fs::metadata(&copy).unwrap().permissions();
    rights.set_readonly(true);
    std::fs::set_permissions(&copy, rights).unwrap();
    RedbStorage::restore(&copy, &other).unwrap();
    assert!(!std::fs::metadata(&other).unwrap().permissions().readonly(), "whoever is not root could not open it");
    add(&open(&other), "after");
}

/// A store with so many names that they fill many pages, closed cleanly; and what was in it.
fn many_names(path: &std::path::Path) -> BTreeSet<String> {
    let node = open(path);
    node.edit(|set| (0..1_800).filter(|n| set.insert(format!("name {n}"))).count()).wait().unwrap();
    let all = names(&node);
    node.close().wait().unwrap();
    all
}

/// Overwrites a page with names by the one behind it, so that the store is no longer whole. Stale pages do no harm.
fn overwrite_a_page(path: &std::path::Path) {
    const PAGE: usize = 4_096;
    let whole = std::fs::read(path).unwrap();
    let trial = path.with_extension("trial");
    for at in (1..whole.len() / PAGE - 1)
        .filter(|at| whole[at * PAGE..][..PAGE].windows(8).any(|part| part == b"name 17\x00" || part == b"name 170"))
    {
        let mut bytes = whole.clone();
        bytes.copy_within((at + 1) * PAGE..(at + 2) * PAGE, at * PAGE);
        std::fs::write(&trial, &bytes).unwrap();
        if RedbStorage::check(&trial).is_err() {
            std::fs::remove_file(&trial).unwrap();
            return std::fs::write(path, bytes).unwrap();
        }
    }
    panic!("no page with a name is in use");
}

/// It opened without a word, 57 of its 1 801 elements missing, and after it was linked its healthy peer had lost them too.
#[test]
fn what_a_damaged_store_lacks_is_removed_nowhere_and_comes_back_from_a_peer() {
    let folder = tempfile::tempdir().unwrap();
    let (path, far) = (folder.path().join("store"), folder.path().join("far"));
    let all = many_names(&path);
    let peer = open(&far);
    let first = open(&path);
    let id = first.id();
    meet(&first, &peer);
    first.close().wait().unwrap();
    overwrite_a_page(&path);

    let refused = RedbStorage::open(&path).unwrap_err();
    assert_matches!(refused.fault(), StorageFault::Damaged(_), "{refused}");
    let said = refused.to_string();
    assert!(said.starts_with(path.to_str().unwrap()) && said.contains("RedbStorage::rescue"), "{said}");

    let rescued = RedbStorage::rescue(&path).unwrap().expect("it is damaged");
    assert!((1_000..1_800).contains(&rescued.entries), "{rescued:?}");
    assert!(rescued.set_aside.exists());
    let node = open(&path);
    assert_ne!(node.id(), id);
    add(&node, "after the damage");
    meet(&node, &peer);
    let expected = all.iter().cloned().chain(["after the damage".to_owned()]).collect::<BTreeSet<_>>();
    assert_eq!(names(&peer), expected, "a peer has lost nothing");
    assert_eq!(names(&node), expected, "and has brought everything back");
    node.close().wait().unwrap();
    assert_eq!(RedbStorage::salvage::<Names>(&path, rescued.set_aside).unwrap(), 0, "the peer had all");
    assert_eq!(RedbStorage::rescue(&path).unwrap(), None, "a store that is whole is left alone");
}

/// The rescued store had the dot that the token names, without its causes, and passed that on to a healthy replica.
#[test]
fn a_rescued_store_makes_no_read_miss_an_edit() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store");
    let all = many_names(&path);
    let (first, ahead, behind) = (open(&path), open(&folder.path().join("ahead")), open(&folder.path().join("behind")));
    let (mut session, within) = (first.session().unwrap(), Duration::from_secs(20));
    session.read(Level::session(), within, |_| ()).wait().unwrap();
    let token = session.token().wait().unwrap();
    meet(&first, &ahead);
    first.close().wait().unwrap();
    overwrite_a_page(&path);
    RedbStorage::rescue(&path).unwrap();

    meet(&open(&path), &behind);
    let mut session = behind.resume(token).unwrap();
    let read = session.read(Level::session(), Duration::from_millis(50), OrSet::len).wait();
    assert_matches!(read, Err(ReadError::NotYet { .. }));
    meet(&behind, &ahead);
    assert_eq!(session.read(Level::session(), within, OrSet::len).wait().unwrap().value, all.len());
}

#[test]
fn a_salvage_adds_what_no_peer_had_and_nothing_that_was_removed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store");
    let mut all = many_names(&path);
    let (first, peer) = (open(&path), open(&folder.path().join("peer")));
    meet(&first, &peer);
    add(&first, "only here");
    first.close().wait().unwrap();
    peer.edit(|set| set.remove("name 0")).wait().unwrap();
    overwrite_a_page(&path);
    let damaged = RedbStorage::rescue(&path).unwrap().unwrap().set_aside;
    let node = open(&path);
    meet(&node, &peer);
    assert_matches!(RedbStorage::salvage::<Names>(&path, &damaged).unwrap_err().fault(), StorageFault::InUse);
    node.close().wait().unwrap();

    let other = folder.path().join("other");
    let stranger = Node::<Names>::open(RedbStorage::open(&other).unwrap(), Config::new(ScopeId::named("other")));
    stranger.unwrap().close().wait().unwrap();
    for refused in [RedbStorage::salvage::<Names>(&other, &damaged), RedbStorage::salvage::<Counter>(&path, &damaged)] {
        assert_matches!(refused.unwrap_err().fault(), StorageFault::Foreign(_));
    }
    assert!(RedbStorage::salvage::<Names>(&path, folder.path().join("no such file")).is_err());
    assert_eq!([(); 2].map(|()| RedbStorage::salvage::<Names>(&path, &damaged).unwrap()), [1, 0]);
    let node = open(&path);
    meet(&node, &peer);
    all.remove("name 0");
    all.insert("only here".to_owned());
    assert_eq!([names(&node), names(&peer)], [all.clone(), all]);
}

#[test]
fn a_store_that_was_put_back_in_place_is_told_of() {
    let folder = tempfile::tempdir().unwrap();
    let (path, copy) = (folder.path().join("store"), folder.path().join("monday"));
    let node = open(&path);
    add(&node, "before");
    let (id, mut heard) = (node.id(), node.subscribe());
    node.backup(&copy).wait().unwrap();
    add(&node, "since");
    node.close().wait().unwrap();
    while let Some(event) = heard.wait(Duration::ZERO) {
        assert!(!matches!(event, Event::RolledBack { .. }), "an opening like any other: {event:?}");
    }
    std::fs::copy(&copy, &path).unwrap();
    let restored = open(&path);
    let told = restored.subscribe().wait(Duration::ZERO);
    let Some(Event::RolledBack { was, commits }) = told else { panic!("{told:?}") };
    assert!(was == id && commits > 0, "{commits} commits of {was}");
    assert_eq!(restored.health().violations.rolled_back, 1);
}

/// A snapshot of a volume brings back the store and its marker, with their inodes. The replica kept its id and used the dot of
/// "since" again, so one of two acknowledged edits was lost everywhere.
#[test]
fn a_volume_that_is_put_back_while_the_computer_runs_loses_no_edit_that_a_peer_has() {
    for restarts in 0..3 {
        let folder = tempfile::tempdir().unwrap();
        let files = ["store", "store.marker"].map(|name| folder.path().join(name));
        let (node, knows_more) = (open(&files[0]), open(&folder.path().join("near")));
        let knows_less = open(&folder.path().join("far"));
        add(&node, "before");
        meet(&node, &knows_less);
        node.close().wait().unwrap();
        let snapshot = std::fs::read(&files[0]).unwrap();
        // The next opening replaces the marker. This name keeps the file itself.
        let marker = folder.path().join("marker of the snapshot");
        std::fs::hard_link(&files[1], &marker).unwrap();

        let node = open(&files[0]);
        add(&node, "since");
        meet(&node, &knows_more);
        node.close().wait().unwrap();
        std::fs::write(&files[0], snapshot).unwrap();
        std::fs::rename(marker, &files[1]).unwrap();

        (0..restarts).for_each(|_| open(&files[0]).close().wait().unwrap());
        let node = open(&files[0]);
        assert_eq!(node.health().violations.rolled_back, u64::from(restarts == 0), "the first opening tells of it");
        add(&node, "offline");
        meet(&node, &knows_less);
        add(&node, "after");
        meet(&node, &knows_more);
        assert_eq!(names(&knows_more), ["before", "since", "offline", "after"].map(str::to_owned).into());
    }
}

/// It opened as a new replica, with nothing in it.
#[test]
fn an_empty_or_missing_file_beside_a_marker_is_an_error_that_says_what_to_do() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store");
    let node = open(&path);
    add(&node, "before");
    node.close().wait().unwrap();
    let lose: [&dyn Fn(); 2] = [&|| std::fs::write(&path, "").unwrap(), &|| std::fs::remove_file(&path).unwrap()];
    for lose in lose {
        lose();
        let refused = RedbStorage::open(&path).unwrap_err();
        assert_matches!(refused.fault(), StorageFault::Missing { commits } if *commits > 1, "{refused}");
        assert!(refused.to_string().contains("remove the marker"), "{refused}");
    }
    assert!(!path.exists(), "nothing was made in its place");
    std::fs::remove_file(path.with_extension("marker")).unwrap();
    assert!(names(&open(&path)).is_empty());
}

/// It passed for another kind of file, which `rescue` refuses.
#[test]
fn a_store_whose_first_page_is_damaged_can_be_rescued() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store");
    let node = open(&path);
    add(&node, "before");
    node.close().wait().unwrap();
    let mut bytes = std::fs::read(&path).unwrap();
    // The first nine bytes name the kind of file. Two others name its version.
    let flip = |at: usize| [&bytes[..at], &[bytes[at] ^ 1 << (at % 8)], &bytes[at + 1..]].concat();
    let mut damaged: Vec<_> = (0..9).chain([64, 192]).map(flip).collect();
    bytes.copy_within(4_096..8_192, 0);
    damaged.push(bytes);
    for (number, bytes) in damaged.iter().enumerate() {
        std::fs::write(&path, bytes).unwrap();
        if let Err(refused) = RedbStorage::check(&path) {
            assert!(refused.to_string().contains("rescue"), "{number}: {refused}");
        }
    }
    assert_matches!(RedbStorage::open(&path).unwrap_err().fault(), StorageFault::Damaged(_));
    assert!(RedbStorage::rescue(&path).unwrap().is_some());
    assert!(names(&open(&path)).is_empty());
}

#[test]
fn a_store_of_another_scope_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("store");
    open(&path).close().wait().unwrap();
    let other = Config::new(ScopeId::from_bytes([5; 16]));
    let refused = Node::<Names>::open(RedbStorage::open(&path).unwrap(), other).unwrap_err();
    assert!(refused.to_string().starts_with(path.to_str().unwrap()), "{refused}");
}
