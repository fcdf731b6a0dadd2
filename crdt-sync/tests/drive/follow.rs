//! Followers of one key or path.

use std::assert_matches;
use std::collections::BTreeSet;
use std::net::TcpListener;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use crdt_core::dot_store::DotStore;
use crdt_core::textbook::*;
use crdt_core::{Value, WholeList, WholeMap};
use crdt_sync::MemoryStorage;
use crdt_sync::drive::{ErrorKind, Node, NodeError, blocking};

use super::{config, soon};

const NOW: Duration = Duration::ZERO;
const PATIENCE: Duration = Duration::from_mins(1);

fields! {
    struct Shared {
        hits: OrMap<u8, Counter>,
        tags: OrSet<u8>,
        peaks: WholeMap<u8, Merged<Max<u32>>>,
        rows: WholeList<Counter>,
    }
}

fields! { struct Room { users: OrSet<u16> } }
fields! { struct Chat { rooms: OrMap<String, Room> } }

const FIELDS: [&str; 3] = ["hits", "tags", "peaks"];

fn open() -> Node<Shared> {
    Node::open(MemoryStorage::new(), config()).unwrap()
}

fn read(shared: &Shared, field: &str, key: u8) -> Option<i128> {
    match field {
        "hits" => shared.hits().get(&key).map(Counter::value),
        "tags" => shared.tags().contains(&key).then_some(1),
        _ => shared.peaks().get(&key).map(|peak| peak.and_then(Merged::get).map_or(0, |peak| peak.0.into())),
    }
}

fn write(shared: &mut <Shared as DotStore>::Cursor<'_>, field: &str, key: u8, number: Option<u32>) {
    match (field, number) {
        ("hits", Some(_)) => shared.hits().entry(key).add(1),
        ("hits", None) => _ = shared.hits().remove(&key),
        ("tags", Some(_)) => _ = shared.tags().insert(key),
        ("tags", None) => _ = shared.tags().remove(&key),
        (_, Some(number)) => {
            let mut peaks = shared.peaks();
            if peaks.at(key).map(|mut peak| peak.merge(Max(number))).is_none() {
                peaks.insert(key).merge(Max(number));
            }
        }
        (_, None) => _ = shared.peaks().remove(key),
    }
}

#[test]
fn a_follower_runs_for_exactly_the_writes_at_its_path() {
    for seed in 1..=3_u64 {
        let mut state = seed;
        let mut draw = |below: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 33) % below) as usize
        };
        let nodes = [open(), open()];
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let _links = (blocking::listen(&nodes[0], listener).unwrap(), blocking::connect(&nodes[1], address).unwrap());
        let runs = &AtomicUsize::new(0);
        let mut followers = Vec::new();
        for (field, key) in FIELDS.into_iter().flat_map(|field| (0..3).map(move |key| (field, key))) {
            let counted = move |shared: &Shared| (runs.fetch_add(1, SeqCst), read(shared, field, key)).1;
            let mut follower = nodes[0].follow([Value::from(field), key.into()], counted).unwrap();
            assert_eq!(follower.wait(NOW).unwrap(), Some(None));
            followers.push((field, key, follower));
        }
        let mut all_hits = nodes[0].follow(["hits"], |_| ()).unwrap();
        all_hits.wait(NOW).unwrap();

        for step in 1..=40 {
            let (writer, field, key) = (&nodes[draw(2)], FIELDS[draw(3)], draw(3) as u8);
            let (number, before) = ((draw(3) > 0).then_some(step), writer.received());
            // Dropped followers must not take the others along.
            (0..draw(30)).for_each(|_| drop(nodes[0].follow([field], |_| ())));
            writer.edit(|shared| write(shared, field, key, number)).wait().unwrap();
            soon(|| nodes[0].received() == nodes[1].received());
            let (has_written, runs_before) = (writer.received() != before, runs.load(SeqCst));
            for (own_field, own_key, follower) in &mut followers {
                let is_due = has_written && (*own_field, *own_key) == (field, key);
                let expected = is_due.then(|| writer.read(|shared| read(shared, field, key)));
                assert_eq!(follower.wait(NOW).unwrap(), expected, "seed {seed}, step {step}: {own_field} {own_key}");
            }
            assert_eq!(runs.load(SeqCst) - runs_before, usize::from(has_written));
            assert_eq!(all_hits.wait(NOW).unwrap().is_some(), has_written && field == "hits");
        }
    }
}

#[test]
fn a_task_is_woken_by_its_path_and_by_the_end_of_the_node() {
    struct Wakes(AtomicUsize);
    impl Wake for Wakes {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, SeqCst);
        }
    }
    let (node, wakes) = (open(), Arc::new(Wakes(0.into())));
    let waker = Waker::from(Arc::clone(&wakes));
    let context = &mut Context::from_waker(&waker);
    let mut follower = node.follow([Value::from("hits"), 1.into()], |shared| read(shared, "hits", 1)).unwrap();
    follower.wait(NOW).unwrap();

    assert!(pin!(follower.next()).poll(context).is_pending());
    node.edit(|shared| write(shared, "hits", 2, Some(1))).wait().unwrap();
    assert_eq!(wakes.0.load(SeqCst), 0);
    (0..2).for_each(|_| node.edit(|shared| write(shared, "hits", 1, Some(1))).wait().unwrap());
    assert_eq!(wakes.0.load(SeqCst), 1);
    soon(|| matches!(pin!(follower.next()).poll(context), Poll::Ready(Ok(Some(2)))));

    assert!(pin!(follower.next()).poll(context).is_pending());
    let before = wakes.0.load(SeqCst);
    node.close().wait().unwrap();
    assert!(wakes.0.load(SeqCst) > before);
    assert_matches!(pin!(follower.next()).poll(context), Poll::Ready(Err(NodeError::Closed)));
}

#[test]
fn until_waits_for_a_value_that_arrives_in_a_whole_state() {
    let (node, other) = (open(), open());
    other.edit(|shared| write(shared, "peaks", 1, Some(7))).wait().unwrap();
    let mut follower = node.follow([Value::from("peaks"), 1.into()], |shared| read(shared, "peaks", 1)).unwrap();
    assert_eq!(follower.until(NOW, Option::is_some).wait().unwrap(), None);
    std::thread::scope(|scope| {
        scope.spawn(|| node.import(&other.export_all().unwrap().wait().unwrap()).unwrap().wait().unwrap());
        assert_eq!(follower.until(PATIENCE, Option::is_some).wait().unwrap(), Some(Some(7)));
    });
    assert_eq!(follower.wait(NOW).unwrap(), None);
    assert_eq!(follower.until(NOW, Option::is_some).wait().unwrap(), Some(Some(7)));
}

#[test]
fn the_follower_of_an_item_hears_of_its_edits_and_its_removal() {
    let node = open();
    node.edit(|shared| (0..2).for_each(|_| shared.rows().push().add(1))).wait().unwrap();
    let id = node.read(|shared| shared.rows().id(0).unwrap());
    let mut row = node.follow(["rows", &id.to_id()], |shared| shared.rows().position(id)).unwrap();
    row.wait(NOW).unwrap();
    let mut after = |edit: fn(&mut <Shared as DotStore>::Cursor<'_>)| {
        node.edit(edit).wait().unwrap();
        row.wait(NOW).unwrap()
    };
    assert_eq!(after(|shared| shared.rows().at(1).add(1)), None);
    assert_eq!(after(|shared| shared.rows().at(0).add(1)), Some(Some(0)));
    assert_eq!(after(|shared| shared.rows().insert(0).add(1)), Some(Some(1)));
    assert_eq!(after(|shared| shared.rows().remove(1..2)), Some(None));
}

#[test]
fn a_path_that_the_type_does_not_have_is_refused() {
    let node = open();
    let paths: [&[Value]; 5] = [
        &["hit".into()],
        &["hits".into(), "1".into()],
        &["hits".into(), 1.into(), 1.into()],
        &["tags".into(), 1.into(), 1.into()],
        &["rows".into(), 0.into()],
    ];
    for path in paths {
        assert_eq!(node.follow(path.to_vec(), |_| ()).unwrap_err().kind(), ErrorKind::InvalidData, "{path:?}");
    }
}

#[cfg(feature = "documents")]
#[test]
fn a_document_is_followed_through_edits_and_undo() {
    let folder = tempfile::tempdir().unwrap();
    let documents = crdt_sync::drive::documents::Documents::new(folder.path(), None).unwrap();
    let doc = documents.open::<Shared>("shared").wait().unwrap();
    let mut tag = doc.follow([Value::from("tags"), 1.into()], |shared| shared.tags().contains(&1)).unwrap();
    doc.edit(|shared, _| shared.tags().insert(1)).wait().unwrap();
    assert_eq!(tag.wait(NOW).unwrap(), Some(true));
    // With a subscriber, edits take another way.
    let _events = doc.subscribe();
    doc.undo().wait().unwrap();
    assert_eq!(tag.wait(NOW).unwrap(), Some(false));
}

#[test]
fn a_follower_of_keys_gets_exactly_those_that_were_written() {
    let nodes = [open(), open()];
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _links = (blocking::listen(&nodes[0], listener).unwrap(), blocking::connect(&nodes[1], address).unwrap());
    let mut state = 1_u64;
    let mut draw = |below: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((state >> 33) % below) as u8
    };

    for field in FIELDS {
        nodes[0].edit(|shared| (0..200).for_each(|key| write(shared, field, key, Some(1)))).wait().unwrap();
        let mut follower = nodes[0].follow_keys([field], |shared, key| read(shared, field, *key)).unwrap();
        assert_eq!(follower.wait(NOW).unwrap(), Some(Vec::from_iter((0..200).map(|key| (key, Some(1))))));

        for step in 2..12 {
            let mut written = BTreeSet::new();
            for _ in 0..=draw(3) {
                soon(|| nodes[0].received() == nodes[1].received());
                let writer = &nodes[usize::from(draw(2))];
                let key = draw(8);
                let is_removal = draw(2) == 0 && writer.read(|shared| read(shared, field, key)).is_some();
                writer.edit(|shared| write(shared, field, key, (!is_removal).then_some(step))).wait().unwrap();
                written.insert(key);

                // A value that is not taken keeps its keys for the next one.
                assert_eq!(follower.until(NOW, |_| false).wait().unwrap(), None);
            }

            soon(|| nodes[0].received() == nodes[1].received());
            let expected = written.into_iter().map(|key| (key, nodes[0].read(|shared| read(shared, field, key))));
            assert_eq!(follower.wait(PATIENCE).unwrap(), Some(expected.collect()), "{field}, step {step}");
            assert_eq!(follower.wait(NOW).unwrap(), None);
        }
    }

    for path in [vec![], vec!["rows".into()], vec!["hits".into(), 1.into()], vec![Value::from("tags"), 1.into()]] {
        assert_eq!(nodes[0].follow_keys(path, |_, _: &u8| ()).unwrap_err().kind(), ErrorKind::InvalidData);
    }
}

#[test]
fn a_follower_of_keys_hears_of_those_that_the_removal_of_their_collection_hides() {
    let [node, other] = [(); 2].map(|()| Node::<Chat>::open(MemoryStorage::new(), config()).unwrap());
    let has = |chat: &Chat, user: &u16| chat.rooms().get("hall").is_some_and(|room| room.users().contains(user));
    let mut hall = node.follow_keys(["rooms", "hall", "users"], has).unwrap();
    assert_eq!(hall.wait(NOW).unwrap(), Some(vec![]));

    node.edit(|chat| (0..300).for_each(|user| _ = chat.rooms().entry("hall").users().insert(user))).wait().unwrap();
    assert_eq!(hall.wait(NOW).unwrap().unwrap().len(), 300);
    other.merge(node.export_all().unwrap().wait().unwrap()).wait().unwrap();
    other.edit(|chat| chat.rooms().remove("hall")).wait().unwrap();

    node.edit(|chat| chat.rooms().entry("hall").users().insert(300)).wait().unwrap();
    assert_eq!(hall.wait(NOW).unwrap(), Some(vec![(300, true)]));
    node.merge(other.export_all().unwrap().wait().unwrap()).wait().unwrap();
    assert_eq!(hall.wait(NOW).unwrap(), Some(Vec::from_iter((0..=300).map(|user| (user, false)))));
}
