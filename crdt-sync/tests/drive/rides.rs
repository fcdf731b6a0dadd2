//! Nodes that ride on an engine in memory, which fails in every way that a real one has.

pub(super) mod model;

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crdt_core::clocks::DotSet;
use crdt_sync::drive::engine::{Engine, Ride, Riding, Status, ride};
use crdt_sync::drive::{Node, hint};
use crdt_sync::internal::sim::{Fault, Faults};
use crdt_sync::store::{Batch, Loaded, LogRecord, Storage, StorageError};
use crdt_sync::{Config, Limits, MemoryStorage};
use tokio::time::sleep;

use self::model::{Log, Model, Unreliable, Weather};
use super::{Names, config, digest, node};

pub(super) const LONG: Duration = Duration::from_mins(1);

pub(super) fn quick() -> Ride {
    Ride { patience: Duration::from_millis(15), cursor_every: Duration::ZERO, ..Ride::default() }
}

#[track_caller]
pub(super) fn until(mut done: impl FnMut() -> bool) -> impl Future<Output = ()> {
    let (start, caller) = (Instant::now(), std::panic::Location::caller());
    async move {
        while !done() {
            assert!(start.elapsed() < LONG, "{caller} has waited in vain");
            sleep(Duration::from_millis(5)).await;
        }
    }
}

/// Three nodes without links, and what all of them must hold in the end.
pub(super) struct Group {
    pub(super) nodes: [Node<Names>; 3],
    pub(super) rides: [Riding; 3],
    expected: BTreeSet<String>,
    chance: Weather,
}

impl Group {
    pub(super) fn new<E: Engine>(settings: &Ride, engine: impl Fn(usize) -> E) -> Self {
        let nodes = [node(), node(), node()];
        let rides = [0, 1, 2].map(|at| ride(&nodes[at], engine(at), settings.clone()).unwrap());
        Self { nodes, rides, expected: BTreeSet::new(), chance: Weather::default() }
    }

    /// Random nodes add new names, and remove names that they see.
    pub(super) async fn edit(&mut self, count: usize) {
        for _ in 0..count {
            let node = &self.nodes[self.chance.below(3)];
            let seen = node.read(|names| names.iter().nth(self.chance.below(4 * names.len() + 1)).cloned());
            if let Some(name) = seen {
                node.edit(|names| names.remove(name.as_str())).await.unwrap();
                self.expected.remove(&name);
            } else {
                let name = format!("{:032x}", self.chance.below(usize::MAX));
                node.edit(|names| names.insert(name.as_str())).await.unwrap();
                self.expected.insert(name);
            }
        }
    }

    pub(super) async fn converge(&self) {
        until(|| self.nodes.iter().all(|node| digest(node) == digest(&self.nodes[0]))).await;
        assert_eq!(self.nodes[0].read(|names| names.iter().cloned().collect::<BTreeSet<_>>()), self.expected);
        for riding in &self.rides {
            assert!(riding.caught_up(LONG).await, "{riding:?}");
        }
    }

    pub(super) fn sum(&self, count: fn(Status) -> u64) -> u64 {
        self.rides.iter().map(Riding::status).map(count).sum()
    }
}

/// Rides until the node and the log have all of each other.
pub(super) async fn visit(node: &Node<Names>, engine: impl Engine, settings: Ride) -> Riding {
    let riding = ride(node, engine, settings).unwrap();
    assert!(riding.caught_up(LONG).await, "{riding:?}");
    riding
}

/// A log with the records of one writer, who has left.
async fn written(model: &Model, count: usize) -> Node<Names> {
    let writer = node();
    let riding = visit(&writer, model.clone(), Ride { patience: LONG, ..quick() }).await;
    for number in 0..count {
        writer.edit(|names| names.insert(format!("{number} {}", "x".repeat(200)))).await.unwrap();
        assert!(riding.caught_up(LONG).await);
    }
    writer
}

#[tokio::test]
async fn an_engine_that_works_carries_each_record_once_and_acknowledges_none() {
    let model = Model::default();
    let mut group = Group::new(&Ride { patience: LONG, ..quick() }, |_| model.clone());
    group.edit(60).await;
    group.converge().await;
    assert_eq!(group.nodes.iter().map(|node| node.stats().records_pushed).sum::<u64>(), 60);
    assert!(!group.nodes[0].spread(1, Duration::from_millis(50)).await);
}

#[tokio::test]
async fn nodes_converge_whatever_the_engine_did() {
    let counts: [fn(Status) -> u64; 5] = [|s| s.parcels, |s| s.snapshots, |s| s.requests, |s| s.gone, |s| s.refused];
    let history = async |seed| {
        let model = Model::default();
        let weather = Arc::new(Weather { seed, shuffles: true.into(), loses: true.into(), ..Weather::default() });
        let settings = Ride { check_every: Duration::from_secs(1), snapshot_after_bytes: 1_000, ..quick() };
        let client = |at| Unreliable(Model { is_on_other_side: at == 0, ..model.clone() }, Arc::clone(&weather));
        let mut group = Group::new(&settings, client);
        for round in 0..24 {
            group.edit(5).await;
            sleep(Duration::from_millis(40)).await;
            if round % 8 == 4 {
                model.restart(|server| match weather.below(4) {
                    0 => server.log = Log::default(),
                    1 => server.log.messages.truncate(server.log.trimmed.midpoint(server.log.messages.len())),
                    2 => server.log.trimmed = server.log.messages.len(),
                    _ => server.other = Some(server.log.clone()),
                });
            }
        }
        weather.loses.store(false, Relaxed);
        weather.shuffles.store(false, Relaxed);
        model.restart(|server| server.other = None);
        group.converge().await;
        let late = node();
        let _riding = ride(&late, model, quick()).unwrap();
        until(|| digest(&late) == digest(&group.nodes[0])).await;
        counts.map(|count| group.sum(count))
    };
    let rounds: u64 = std::env::var("RIDES_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap());
    let first: u64 = std::env::var("SEED").map_or(0, |seed| seed.parse().unwrap());
    let mut seen = Vec::new();
    for round in first..first + rounds {
        seen.extend(futures_util::future::join_all((8 * round..8 * round + 8).map(&history)).await);
    }
    let sums = [0, 1, 2, 3, 4].map(|kind| seen.iter().map(|counts| counts[kind]).sum::<u64>());
    println!("{} histories; parcels, snapshots, requests, gone, refused: {sums:?}", seen.len());
    assert!(sums[0] > 0 && sums[3] > 0 && sums[4] > 0, "the faults had no effect");
}

/// Both logs have a message under the node's number, so only its hash tells them apart.
#[tokio::test]
async fn the_side_that_loses_a_split_brain_appends_its_edits_again() {
    let model = Model::default();
    model.restart(|server| server.other = Some(Log::default()));
    let mut group = Group::new(&quick(), |at| Model { is_on_other_side: at == 0, ..model.clone() });
    group.edit(40).await;
    assert!(group.rides[0].caught_up(LONG).await);
    assert_ne!(digest(&group.nodes[0]), digest(&group.nodes[1]));
    model.restart(|server| {
        let lost = server.other.take().unwrap().messages.len();
        while server.log.messages.len() < lost {
            server.log.messages.push(Arc::clone(&server.log.messages[0]));
        }
    });
    group.converge().await;
    assert_eq!(group.rides[0].status().gone, 1);
}

#[tokio::test]
async fn nodes_that_are_never_online_together_exchange_what_they_edited_offline() {
    let (model, a, b) = (Model::default(), node(), node());
    a.edit(|names| (0..2_000).for_each(|number| _ = names.insert(format!("name {number}")))).await.unwrap();
    let whole = visit(&a, model.clone(), quick()).await.status().published_bytes;
    assert_eq!(visit(&b, model.clone(), quick()).await.status().published_bytes, 0);
    b.edit(|names| (0..100).for_each(|number| _ = names.remove(format!("name {number}").as_str()))).await.unwrap();
    let removal = visit(&b, model.clone(), quick()).await.status().published_bytes;
    assert!(removal < whole / 4, "{removal} of {whole}");
    let riding = visit(&a, model, quick()).await;
    assert_eq!((a.read(Names::len), digest(&a)), (1_900, digest(&b)));
    assert_eq!(a.stats().records_fresh, 1, "the parcel has carried the record");
    sleep(Duration::from_millis(100)).await;
    assert_eq!(riding.status().published_bytes, 0, "what came from the log does not go back");
}

#[tokio::test]
async fn a_node_asks_for_what_the_log_no_longer_has() {
    let (model, late) = (Model::default(), node());
    let writer = written(&model, 10).await;
    let _answers = visit(&writer, model.clone(), quick()).await;
    model.trim(config().scope, 5).await.unwrap();
    let riding = ride(&late, model, quick()).unwrap();
    until(|| digest(&late) == digest(&writer)).await;
    assert!(riding.status().requests > 0);
}

#[tokio::test]
async fn an_engine_that_hangs_stops_no_edit_and_fills_no_memory() {
    let (model, reader) = (Model::default(), node());
    model.restart(|server| server.hangs = true);
    let limits = Limits { link_bytes_max: 10_000, ..Limits::default() };
    let writer = Node::<Names>::open(MemoryStorage::new(), Config { limits, ..config() }).unwrap();
    let rides = [&writer, &reader].map(|node| ride(node, model.clone(), quick()).unwrap());
    for number in 0..200 {
        writer.edit(|names| names.insert(format!("{number} {}", "x".repeat(500)))).await.unwrap();
    }
    assert!(writer.stats().pushes_dropped > 150 && rides[0].has_unsent());
    until(|| rides[0].status().behind > Duration::from_millis(50)).await;
    model.server.send_modify(|server| server.hangs = false);
    until(|| digest(&reader) == digest(&writer) && rides[0].status().behind.is_zero()).await;
    writer.close().await.unwrap();
    until(|| !rides[0].status().is_connected).await;
}

/// An operator raises `staged_bytes_max` at one node after the other. The log has a parcel of about 10 kB.
async fn a_node_with_a_lower_limit_waits_for_its_turn(staged_bytes_max: usize) {
    let (model, writer, film) = (Model::default(), node(), Filmed(Arc::default()));
    writer.edit(|names| (0..50).for_each(|number| _ = names.insert(format!("{number:04}").repeat(50)))).await.unwrap();
    let writes = visit(&writer, model.clone(), quick()).await;
    let limits = Limits { staged_bytes_max, ..Limits::default() };
    let reader = Node::<Names>::open(film.clone(), Config { limits, ..config() }).unwrap();
    let hasty = Ride { patience: Duration::from_millis(2), snapshot_after_bytes: 1_000, ..quick() };
    let reads = visit(&reader, model.clone(), hasty).await;
    sleep(Duration::from_millis(500)).await;
    let status = reads.status();
    assert_eq!((status.snapshots, status.requests), (0, 0), "each would make the writer append its state again");
    assert!(status.last_error.unwrap().to_string().contains("staged_bytes_max"));

    drop(writes);
    reader.close().await.unwrap();
    let raised = Node::<Names>::open(film.newest(), config()).unwrap();
    drop(visit(&raised, model, quick()).await);
    assert_eq!(digest(&raised), digest(&writer));
}

#[tokio::test]
async fn a_parcel_that_is_too_large_to_import_stays_in_the_log() {
    a_node_with_a_lower_limit_waits_for_its_turn(8_000).await;
}

#[tokio::test]
async fn a_parcel_that_is_too_large_to_join_is_not_asked_for_again() {
    a_node_with_a_lower_limit_waits_for_its_turn(2_000).await;
}

#[tokio::test]
async fn a_node_of_another_type_deletes_nothing_that_it_cannot_read() {
    for as_parcel in [false, true] {
        let (model, writer) = (Model::default(), node());
        let riding = if as_parcel { None } else { Some(visit(&writer, model.clone(), quick()).await) };
        writer.edit(|names| names.insert("only in the log")).await.unwrap();
        assert!(riding.unwrap_or_else(|| ride(&writer, model.clone(), quick()).unwrap()).caught_up(LONG).await);

        let stranger = Node::<crdt_core::Document>::open(MemoryStorage::new(), config()).unwrap();
        let hasty = Ride { patience: Duration::from_millis(2), snapshot_after_bytes: 0, ..quick() };
        let reads = ride(&stranger, model.clone(), hasty).unwrap();
        until(|| reads.status().refused > 0).await;
        sleep(Duration::from_millis(300)).await;
        assert_eq!(model.server.borrow().log.trimmed, 0);
        assert!(reads.status().last_error.unwrap().to_string().contains("another data type"));
    }
}

/// The log has one edit of 600 bytes, whose writer has left. The reader has a limit below that.
async fn a_node_keeps_what_exceeds(limits: Limits, name: &str, as_parcel: bool) {
    let (model, writer, film) = (Model::default(), node(), Filmed(Arc::default()));
    let patient = Ride { patience: LONG, ..quick() };
    let riding = if as_parcel { None } else { Some(visit(&writer, model.clone(), patient).await) };
    writer.edit(|names| (0..10).for_each(|number| _ = names.insert(number.to_string().repeat(60)))).await.unwrap();
    assert!(riding.unwrap_or_else(|| ride(&writer, model.clone(), quick()).unwrap()).caught_up(LONG).await);

    let reader = Node::<Names>::open(film.clone(), Config { limits, ..config() }).unwrap();
    let hasty = Ride { patience: Duration::from_millis(2), snapshot_after_bytes: 0, ..quick() };
    let reads = ride(&reader, model.clone(), hasty).unwrap();
    until(|| reads.status().refused > 0 && (as_parcel || reads.status().requests > 0)).await;
    sleep(Duration::from_millis(300)).await;
    assert_eq!(model.server.borrow().log.trimmed, 0);
    assert!(reads.status().last_error.unwrap().to_string().contains(name));

    reader.close().await.unwrap();
    let raised = Node::<Names>::open(film.newest(), config()).unwrap();
    let _reads = ride(&raised, model, quick()).unwrap();
    until(|| digest(&raised) == digest(&writer)).await;
}

#[tokio::test]
async fn a_record_that_is_too_large_stays_in_the_log() {
    a_node_keeps_what_exceeds(Limits { record_bytes_max: 400, ..Limits::default() }, "record_bytes_max", false).await;
}

#[tokio::test]
async fn a_parcel_with_too_large_a_frame_stays_in_the_log() {
    a_node_keeps_what_exceeds(Limits { frame_bytes_max: 512, ..Limits::default() }, "frame_bytes_max", true).await;
}

#[tokio::test]
async fn a_node_gets_the_entries_of_too_large_a_record_by_a_request() {
    let (model, limits) = (Model::default(), Limits { record_bytes_max: 100, ..Limits::default() });
    let writer = written(&model, 10).await;
    let riding = visit(&writer, model.clone(), Ride { patience: LONG, ..quick() }).await;
    // Now the entries take fewer bytes than the records, so an answer has those.
    writer.edit(|names| names.clear()).await.unwrap();
    writer.edit(|names| names.insert("x".repeat(200))).await.unwrap();
    assert!(riding.caught_up(LONG).await);
    drop(riding);
    let _answers = visit(&writer, model.clone(), quick()).await;
    let reader = Node::<Names>::open(MemoryStorage::new(), Config { limits, ..config() }).unwrap();
    let reads = ride(&reader, model, quick()).unwrap();
    until(|| digest(&reader) == digest(&writer)).await;
    assert!(reads.status().requests > 0);
}

#[tokio::test]
async fn bad_frames_do_not_end_a_hint_link() {
    let (a, b) = (node(), node());
    let foreign = Node::<Names>::open(MemoryStorage::new(), Config::new(crdt_sync::ScopeId::named("other"))).unwrap();
    let [from_a, to_b, from_foreign] = [&a, &b, &foreign].map(|node| hint::open(node, 1_000).unwrap());
    for _ in 0..10 {
        foreign.edit(|names| names.insert("wrong")).await.unwrap();
        assert!(to_b.receive(&from_foreign.wait(LONG).unwrap()).await.is_err());
    }
    a.edit(|names| names.insert("right")).await.unwrap();
    to_b.receive(&from_a.wait(LONG).unwrap()).await.unwrap();
    assert_eq!(digest(&a), digest(&b));
}

#[cfg(feature = "relay")]
#[tokio::test]
async fn the_metrics_say_what_the_status_says() {
    let recorder = metrics_exporter_prometheus::PrometheusBuilder::new().build_recorder();
    let (_on_this_thread, node) = (metrics::set_default_local_recorder(&recorder), node());
    node.edit(|names| names.insert("offline")).await.unwrap();
    let bytes = visit(&node, Model::default(), quick()).await.status().published_bytes;
    let text = recorder.handle().render();
    for line in
        [&format!("published_bytes {bytes}\n"), &format!("received_bytes {bytes}\n"), "parcels 1\n", "behind_seconds"]
    {
        assert!(text.contains(&format!("crdt_sync_engine_{line}")), "{line} is not in {text}");
    }
}

/// Keeps the store as it was after each write: all that a crash could leave.
#[derive(Clone)]
struct Filmed(Arc<Mutex<Vec<MemoryStorage>>>);

impl Filmed {
    fn newest(&self) -> MemoryStorage {
        self.0.lock().unwrap().last().cloned().unwrap_or_default()
    }

    fn write(&self, change: impl FnOnce(&mut MemoryStorage) -> Result<(), StorageError>) -> Result<(), StorageError> {
        let mut store = self.newest();
        change(&mut store).map(|()| self.0.lock().unwrap().push(store))
    }
}

impl Storage for Filmed {
    fn load(&mut self) -> Result<Loaded, StorageError> {
        self.newest().load()
    }

    fn commit(&mut self, batches: &[Batch]) -> Result<(), StorageError> {
        self.write(|store| store.commit(batches))
    }

    fn records(&self, dots: &DotSet, bytes_max: usize) -> Result<Vec<LogRecord>, StorageError> {
        self.newest().records(dots, bytes_max)
    }

    fn set_engine_cursor(&mut self, cursor: &[u8]) -> Result<(), StorageError> {
        self.write(|store| store.set_engine_cursor(cursor))
    }
}

/// Returns after how many of its writes a reader that crashes there lacks edits, though it reads on to the end.
async fn crashes_that_skip_edits(faults: Faults) -> usize {
    let (model, film) = (Model::default(), Filmed(Arc::default()));
    let writer = written(&model, 20).await;
    let reader = Node::<Names>::open(film.clone(), Config { faults, ..config() }).unwrap();
    let whole = visit(&reader, model.clone(), quick()).await.status().received_bytes;
    reader.close().await.unwrap();
    let (mut wrong, mut read, stores) = (0, Vec::new(), film.0.lock().unwrap().clone());
    for store in stores {
        let (again, copy) = (Node::<Names>::open(store, config()).unwrap(), Model::default());
        copy.restart(|server| server.log = model.server.borrow().log.clone());
        read.push(visit(&again, copy, quick()).await.status().received_bytes);
        wrong += usize::from(digest(&again) != digest(&writer));
    }
    assert_eq!((read[0], read[read.len() - 1]), (whole, 0), "the cursor spares what was read");
    wrong
}

#[tokio::test]
async fn a_crash_after_any_write_skips_no_message() {
    assert_eq!(crashes_that_skip_edits(Faults::default()).await, 0);
    assert!(crashes_that_skip_edits(Fault::CursorBeforeBatch.into()).await > 0);
}

/// Returns at how many steps of a snapshot the death of its author leaves a log that lacks edits.
async fn deaths_that_break_the_log(faults: Faults) -> usize {
    let model = Model::default();
    let writer = written(&model, 20).await;
    model.restart(|server| server.history.clear());
    let author = Node::<Names>::open(MemoryStorage::new(), Config { faults, ..config() }).unwrap();
    let riding = ride(&author, model.clone(), Ride { snapshot_after_bytes: 0, ..quick() }).unwrap();
    until(|| riding.status().snapshots > 0).await;
    let (mut wrong, logs) = (0, model.server.borrow().history.clone());
    assert!(logs.len() > 3 && logs[logs.len() - 1].trimmed >= 20, "it has several pieces, and replaces the records");
    for log in logs {
        let (late, copy) = (node(), Model::default());
        copy.restart(|server| server.log = log);
        drop(visit(&late, copy, quick()).await);
        wrong += usize::from(digest(&late) != digest(&writer));
    }
    wrong
}

#[tokio::test]
async fn the_log_is_complete_at_every_step_of_a_snapshot() {
    assert_eq!(deaths_that_break_the_log(Faults::default()).await, 0);
    assert!(deaths_that_break_the_log(Fault::ParcelNotLast.into()).await > 0);
}

/// The node appended its new edit before it had read the log. So the lost edit and the new one shared a dot.
#[tokio::test]
async fn a_store_that_was_put_back_reads_the_log_before_it_appends() {
    for as_parcel in [false, true] {
        let (model, film) = (Model::default(), Filmed(Arc::default()));
        let writer = Node::<Names>::open(film.clone(), config()).unwrap();
        writer.edit(|names| names.insert("before")).await.unwrap();
        let image = film.newest();
        let riding = if as_parcel { None } else { Some(visit(&writer, model.clone(), quick()).await) };
        writer.edit(|names| names.insert("lost")).await.unwrap();
        assert!(riding.unwrap_or_else(|| ride(&writer, model.clone(), quick()).unwrap()).caught_up(LONG).await);
        writer.close().await.unwrap();

        model.restart(|server| server.hangs = true);
        let (restored, reader) = (Node::<Names>::open(image, config()).unwrap(), node());
        let _rides = [&restored, &reader].map(|node| ride(node, model.clone(), quick()).unwrap());
        restored.edit(|names| names.insert("new")).await.unwrap();
        model.server.send_modify(|server| server.hangs = false);
        until(|| reader.read(Names::len) == 3 && digest(&restored) == digest(&reader)).await;
    }
}

/// The first peer lacked the lost edit, so the dot was used twice. The node skipped the parcel, as it had all of its dots.
#[tokio::test]
async fn a_parcel_without_new_dots_still_reveals_a_lost_opening() {
    let (model, film) = (Model::default(), Filmed(Arc::default()));
    let writer = Node::<Names>::open(film.clone(), config()).unwrap();
    writer.edit(|names| names.insert("before")).await.unwrap();
    let image = film.newest();
    writer.edit(|names| names.insert("lost")).await.unwrap();
    drop(visit(&writer, model.clone(), quick()).await);

    let restored = Node::<Names>::open(image, config()).unwrap();
    restored.edit(|names| names.insert("new")).await.unwrap();
    drop(visit(&restored, Model::default(), quick()).await);
    assert_eq!(restored.id(), writer.id());
    let _riding = ride(&restored, model, quick()).unwrap();
    until(|| restored.id() != writer.id()).await;
}

#[tokio::test]
async fn writers_that_fill_the_log_together_lose_nothing_of_one_that_has_left() {
    let model = Model::default();
    model.restart(|server| server.quota = Some(8_000));
    drop(written(&model, 3).await);
    let group = Group::new(&quick(), |_| model.clone());
    for round in 0..90 {
        // A short record may still fit where its long cause did not.
        let name = (round % 3).to_string().repeat(if round % 2 == 0 { 600 } else { 1 });
        group.nodes[round % 3].edit(|names| names.insert(name)).await.unwrap();
        if round % 15 == 14 {
            until(|| group.nodes.iter().all(|node| digest(node) == digest(&group.nodes[0]))).await;
        }
    }
    let late = node();
    let _riding = visit(&late, model.clone(), quick()).await;
    until(|| digest(&late) == digest(&group.nodes[0])).await;
    assert_eq!(late.read(|names| names.len()), 9);
    assert!(model.server.borrow().log.trimmed > 0);
}

#[tokio::test]
async fn a_full_log_stays_if_a_snapshot_is_no_shorter_or_a_newer_version_wrote_in_it() {
    for (newer_messages, letters) in [(0, 5_000), (5, 1)] {
        let model = Model::default();
        let writer = written(&model, 2).await;
        for _ in 0..newer_messages {
            model.append(config().scope, vec![2; 1_000]).await.unwrap();
        }
        model.restart(|server| server.quota = Some(0));
        writer.edit(|names| names.insert("y".repeat(letters))).await.unwrap();
        let riding = ride(&writer, model.clone(), quick()).unwrap();
        until(|| riding.status().errors >= newer_messages + 3).await;
        assert_eq!(model.server.borrow().log.trimmed, 0);
    }
}
