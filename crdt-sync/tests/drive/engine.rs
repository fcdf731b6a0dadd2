//! Nodes and relays that ride on a real `nats-server`. `cargo xtask engine nats` runs these tests.

mod hosted;
#[cfg(unix)]
mod outages;
mod requests;
mod server;

use std::assert_matches;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use crdt_core::{Causal, ReplicaId};
use crdt_sync::drive::engine::{Engine as _, Nats, Ride, ride};
use crdt_sync::drive::{AckError, Node, blocking, websocket};
use crdt_sync::relay::RelayConfig;
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica};
use crdt_sync::store::Loaded;
use crdt_sync::{Ack, Config, Durability, RedbStorage};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};

use self::server::Server;
use super::relay::{board, note, relay};
use super::rides::model::{Model, Unreliable, Weather};
use super::rides::{Group, LONG, quick, until, visit};
use super::{Names, config, digest, node};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn three_nodes_without_links_lose_nothing_when_the_server_loses_everything() {
    let mut server = Server::new().await;
    let mut group = Group::new(&Ride::default(), |_| server.client());
    group.edit(300).await;
    group.converge().await;

    group.edit(50).await;
    server.kill();
    server.delete_store();
    group.edit(100).await;
    assert_ne!(digest(&group.nodes[0]), digest(&group.nodes[1]));
    server.start().await;
    let start = Instant::now();
    group.converge().await;
    println!("converged {:.1?} after the empty server started", start.elapsed());
    assert_eq!(group.sum(|status| status.gone), 3);

    drop(group.rides);
    let late = node();
    drop(visit(&late, server.client(), Ride::default()).await);
    assert_eq!(digest(&late), digest(&group.nodes[0]), "the new log alone has everything");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_long_log_is_replayed_with_each_record_once() {
    let records: u64 = std::env::var("RECORDS").map_or(5_000, |count| count.parse().unwrap());
    let (server, now) = (Server::new().await, Now::default());
    let unstored = Config { durability: Durability::Memory, ..config() };
    let mut writer =
        Replica::<Names>::open(Loaded::default(), unstored, ReplicaId::from_u128(1), [1; 32], now).unwrap();
    writer.peer_up(PeerId(1), LinkKind::Hint, now);
    let nats = server.client();
    // The worst case: each record is a message of its own.
    let mut appends = (0..records).map(|number| {
        writer.edit(now, |names| names.insert(format!("name {number}"))).unwrap();
        writer.flush(now);
        while writer.poll_event().is_some() {}
        let frame = writer.poll_transmit().unwrap().frame;
        nats.append(config().scope, [&[1, 0][..], &(frame.len() as u32).to_be_bytes(), &frame].concat())
    });
    appends.next().unwrap().await.unwrap();
    stream::iter(appends).buffered(128).try_collect::<()>().await.unwrap();

    let (reader, start) = (node(), Instant::now());
    let riding = visit(&reader, server.client(), Ride { snapshot_after_bytes: u64::MAX, ..Ride::default() }).await;
    let took = start.elapsed();
    println!("replayed {records} records, {} bytes, in {took:.1?}", riding.status().received_bytes);
    assert_eq!((reader.stats().records_fresh, digest(&reader)), (records, writer.state().content_digest()));
    assert_eq!(reader.stats().records_repeated, 0);
}

/// The state is larger than one message, and than one request of a consumer.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_late_node_reads_a_snapshot_and_after_a_restart_only_the_news() {
    let (server, writer, folder) = (Server::new().await, node(), tempfile::tempdir().unwrap());
    let writes =
        visit(&writer, server.client(), Ride { patience: LONG, snapshot_after_bytes: u64::MAX, ..quick() }).await;
    for round in 0..150 {
        let name = |number| format!("{number:04} {:05}", round % 50).repeat(100);
        writer.edit(|names| (0..100).for_each(|number| _ = names.insert(name(number)))).await.unwrap();
        assert!(writes.caught_up(LONG).await);
    }
    let author = node();
    let snapshots = visit(&author, server.client(), Ride::default()).await;
    until(|| snapshots.status().snapshots > 0).await;

    let open = || Node::<Names>::open(RedbStorage::open(folder.path().join("late")).unwrap(), config()).unwrap();
    let late = open();
    let riding = visit(&late, server.client(), quick()).await;
    let (read, history) = (riding.status().received_bytes, writes.status().published_bytes);
    let state = writer.read_causal(Causal::encode).len() as u64;
    println!("a late node read {read} bytes; the state has {state}, its history {history}");
    assert!(read * 10 <= state * 12 && history > 2 * state);
    assert_eq!((digest(&late), riding.status().errors), (digest(&writer), 0));

    writer.edit(|names| names.insert("before")).await.unwrap();
    until(|| late.read(|names| names.contains("before"))).await;
    late.close().await.unwrap();
    writer.edit(|names| names.insert("meanwhile")).await.unwrap();
    assert!(writes.caught_up(LONG).await);
    let late = open();
    assert!(visit(&late, server.client(), quick()).await.status().received_bytes < 500);
    assert_eq!(digest(&late), digest(&writer));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn redelivery_and_reordering_leave_equal_digests() {
    let (server, weather) = (Server::new().await, Arc::new(Weather { shuffles: true.into(), ..Weather::default() }));
    let settings = Ride { check_every: Duration::from_millis(500), snapshot_after_bytes: 5_000, ..quick() };
    let mut group = Group::new(&settings, |_| Unreliable(server.client(), Arc::clone(&weather)));
    let start = Instant::now();
    while weather.mishaps.load(Relaxed) < 300 {
        assert!(start.elapsed() < LONG);
        group.edit(3).await;
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    group.converge().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn only_a_link_acknowledges_an_edit_and_links_go_on_without_the_server() {
    let mut server = Server::new().await;
    let group = Group::new(&Ride::default(), |_| server.client());
    let [a, b, _] = &group.nodes;
    a.edit(|names| names.insert("first")).await.unwrap();
    until(|| b.read(|names| names.contains("first"))).await;
    let unknown = a.edit(|names| names.insert("second")).acked(Ack::Peers(1), Duration::from_millis(500)).await;
    assert_matches!(unknown, Err(AckError::Unknown { .. }));
    until(|| b.read(|names| names.contains("second"))).await;
    assert!(!a.spread(1, Duration::from_millis(100)).await);

    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _links = (blocking::listen(a, listener).unwrap(), blocking::connect(b, address).unwrap());
    server.kill();
    a.edit(|names| names.insert("third")).acked(Ack::Peers(1), LONG).await.unwrap();
    assert_eq!(digest(a), digest(b));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn clients_of_two_relays_share_a_document_through_an_outage() {
    let (mut server, folder) = (Server::new().await, tempfile::tempdir().unwrap());
    let lines = format!("document_idle_seconds = 0\n[engine]\nnats = '{}'", server.address());
    let (one, two) = (relay(&folder.path().join("1"), &lines).await, relay(&folder.path().join("2"), &lines).await);
    let (here, there, _unedited) = (board("shared"), board("shared"), one.relay.document("empty").await.unwrap());
    here.edit(|board| board.notes().entry("offline").write("yes")).await.unwrap();
    let (link, _link) =
        (websocket::connect(&here, one.address.clone()), websocket::connect(&there, two.address.clone()));
    there.edit(|board| board.notes().entry("answer").write("yes")).await.unwrap();
    until(|| note(&there, "offline").is_some() && note(&here, "answer").is_some()).await;
    assert_eq!(server.streams(), 1, "a document without edits has no stream");

    // The only client of the first relay leaves during the outage, for longer than its document may be idle.
    server.kill();
    here.edit(|board| board.notes().entry("outage").write("yes")).await.unwrap();
    assert!(here.spread(1, LONG).await);
    drop(link);
    tokio::time::sleep(Duration::from_millis(1_200)).await;
    server.start().await;
    until(|| note(&there, "outage").is_some()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_wrong_password_is_reported_and_not_repeated() {
    let (server, node) = (Server::new().await, node());
    let riding = ride(&node, Nats::new(&server.address().replace("open", "close")).unwrap(), quick()).unwrap();
    until(|| riding.status().last_error.is_some()).await;
    let told = format!("{riding:?}");
    assert!(told.contains("authorization") && !told.contains("sesame"), "{told}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_message_that_no_request_can_fetch_is_an_error() {
    let server = Server::new().await;
    let nats = server.client();
    nats.append(config().scope, vec![0; 5 << 20]).await.unwrap();
    let pages = nats.follow(config().scope, 1).take(5).try_collect::<Vec<_>>().await;
    assert!(pages.unwrap_err().to_string().contains("4 MiB"));
}

/// All that any crate logs on this thread during the work.
async fn log_of(work: impl Future<Output = ()>) -> String {
    // While there is only one subscriber, `tracing` lets a thread without it turn an event off for all threads.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let file = tempfile::NamedTempFile::new().unwrap();
    let lines = tracing_subscriber::fmt().with_max_level(tracing::Level::TRACE).with_writer(file.reopen().unwrap());
    let _listening = tracing::subscriber::set_default(lines.finish());
    work.await;
    std::fs::read_to_string(file.path()).unwrap()
}

#[tokio::test]
async fn the_client_of_nats_logs_no_password_or_token() {
    let nats = Nats::new("nats://ada:sesame@127.0.0.1:1, nats://sesame@127.0.0.1:2").unwrap();
    let log = log_of(async { assert!(nats.trim(config().scope, 1).await.is_err()) }).await;
    assert!(log.contains("127.0.0.1") && !log.contains("sesame"), "{log}");
}

#[tokio::test]
async fn each_outage_is_logged() {
    let (model, node) = (Model::default(), node());
    let log = log_of(async {
        let riding = visit(&node, model.clone(), quick()).await;
        for outages in 1..=2 {
            model.restart(|_| ());
            until(|| riding.status().errors == outages && riding.status().is_connected).await;
        }
    });
    assert_eq!(log.await.matches("restarted").count(), 2);
}

/// Parts of such a password would be taken for a host, and go to a name server.
#[test]
fn an_address_is_refused_if_its_password_is_not_percent_encoded() {
    for wrong in ["nats://ada:12/34@host", "nats://to?ken@host", "nats://to#ken@host", "nats://to,ken@host"] {
        assert!(Nats::new(wrong).is_err(), "{wrong}");
    }
    assert!(Nats::new("nats://ada:12%2F34@host/, other:4222").is_ok());
}

#[test]
fn a_relay_refuses_an_invalid_engine_and_repeats_no_password() {
    for wrong in ["nats = 'http://ada:sesame@host'", "nats = ''", "nats = 'nats://ada:sesame@host'\ncopies = 0"] {
        let config = RelayConfig::parse(&format!("[engine]\n{wrong}")).unwrap();
        let told = format!("{} {config:?}", config.check().unwrap_err());
        assert!(told.starts_with("[engine]") && !told.contains("sesame"), "{told}");
    }
}
