//! Votes, feeds, tokens, and the logs of engines and sequencers.

use std::time::Duration;

use crdt_core::{Causal, Document};
use crdt_sync::drive::Node;
use crdt_sync::drive::engine::ride;
use crdt_sync::{Config, MemoryStorage, RedbStorage, Voters};

use crate::common::{Stored, config, id};
use crate::logs::{LONG, Log, quick};
use crate::{data, save, save_list};

pub(crate) async fn write() {
    voter().await;
    engine().await;
    sequencer().await;
}

async fn claim(node: &Node<Document>, name: &'static str) {
    node.commit(LONG, move |document| Ok::<_, ()>(document.set("names").insert(name))).await.unwrap();
}

async fn voter() {
    Stored::open(RedbStorage::open("voter").unwrap(), config(), 1).settle();
    let config = Config { voters: Some(Voters::new([id(1)]).unwrap()), feed_bytes_max: Some(1 << 20), ..config() };
    let node = Node::<Document>::open(RedbStorage::open("voter").unwrap(), config).unwrap();
    node.take_former_id();
    let ((), cursor) = node.feed_start(|_| ()).await.unwrap();
    node.feed_acknowledge(cursor).await.unwrap();
    let mut session = node.session().unwrap();
    session.edit(LONG, data::every_kind).await.unwrap();
    claim(&node, "ada").await;
    let token = session.token().await.unwrap();
    save("voter.token", token.to_string());
    save("voter.token.json", serde_json::to_vec(&(token.reads(), token.writes())).unwrap());
    let entries = node.feed_after(cursor, 100, LONG).await.unwrap();
    let entries: Vec<_> =
        entries.into_iter().map(|entry| (entry.cursor.to_bytes(), entry.dots, entry.changes)).collect();
    save("voter.cursor", cursor.to_bytes());
    save("voter.feed.json", serde_json::to_vec(&entries).unwrap());
    drop(session);
    node.close().await.unwrap();
}

/// Edits from before the ride travel as pieces of a parcel, later ones as frames.
async fn engine() {
    let (node, log) = (Node::<Document>::open(RedbStorage::open("rider").unwrap(), config()).unwrap(), Log::default());
    node.edit(data::every_kind).await.unwrap();
    node.edit(data::unsent).await.unwrap();
    let riding = ride(&node, log.clone(), quick()).unwrap();
    assert!(riding.caught_up(LONG).await);
    node.edit(|document| document.flag("online").enable()).await.unwrap();
    assert!(riding.caught_up(LONG).await);
    // The cursor is stored after that.
    tokio::time::sleep(Duration::from_millis(200)).await;
    drop(riding);
    save_log("engine", node, &log).await;
}

async fn sequencer() {
    let log = Log::default();
    let node = Node::<Document>::open_with_sequencer(MemoryStorage::new(), config(), log.clone()).unwrap();
    node.edit(data::every_kind).await.unwrap();
    claim(&node, "ada").await;
    claim(&node, "ben").await;
    save_log("sequencer", node, &log).await;
}

async fn save_log(name: &str, node: Node<Document>, log: &Log) {
    save(&format!("{name}.state"), node.read_causal(Causal::encode));
    node.close().await.unwrap();
    let numbered = |(number, bytes): (u64, Vec<u8>)| [&number.to_be_bytes()[..], &bytes].concat();
    save_list(&format!("{name}.log"), log.since(0).into_iter().map(numbered));
}
