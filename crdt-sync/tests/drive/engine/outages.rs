//! Relays whose edits NATS does not take.

use std::time::Duration;

use crdt_sync::ScopeId;
use crdt_sync::drive::engine::{Engine as _, ride};
use crdt_sync::drive::websocket;
use crdt_sync::relay::RelayConfig;

use super::hosted::limited;
use super::server::Server;
use crate::operator::{Program, configure};
use crate::relay::{board, note};
use crate::rides::{LONG, quick, until};

/// Such an edit stayed at its relay until a client opened the document there again.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn edits_of_an_outage_are_sent_although_their_documents_were_closed() {
    let (mut server, folder) = (Server::new().await, tempfile::tempdir().unwrap());
    let lines = format!("documents_open_max = 1\n[engine]\nnats = '{}'", server.address());
    let config = configure(folder.path(), &lines);
    let names = ["closed for room", "open at the kill"];
    server.kill();
    let program = Program::start(&config);
    for name in names {
        let writer = board(name);
        writer.edit(|board| board.notes().entry("during").write("the outage")).await.unwrap();
        let _link = websocket::connect(&writer, &program.address);
        assert!(writer.spread(1, LONG).await);
    }
    drop(program);

    server.start().await;
    let _program = Program::start(&config);
    for name in names {
        let reader = board(name);
        let _ride = ride(&reader, server.client(), quick()).unwrap();
        until(|| note(&reader, "during").is_some()).await;
    }

    let store = rusqlite::Connection::open(folder.path().join("kept/documents.sqlite")).unwrap();
    until(|| store.query_row("SELECT count(*) FROM unsent", [], |row| row.get(0)) == Ok(0)).await;
}

/// Only an edit at a relay with an engine left a mark. An earlier release writes none either.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn documents_from_before_the_engine_and_restored_ones_are_sent() {
    let (server, folder) = (Server::new().await, tempfile::tempdir().unwrap());
    let file = configure(folder.path(), "");
    let program = Program::start(&file);
    for name in ["earlier", "restored"] {
        let writer = board(name);
        writer.edit(|board| board.notes().entry("note").write("only here")).await.unwrap();
        let _link = websocket::connect(&writer, &program.address);
        assert!(writer.spread(1, LONG).await);
    }
    drop(program);

    let config = RelayConfig::read(&file).unwrap();
    let backup = folder.path().join("backup");
    config.backup(&backup).unwrap();
    let kept = config.kept().unwrap().into_iter().find(|kept| kept.id == ScopeId::named("restored"));
    kept.unwrap().drop_copy().unwrap();

    let reaches_nats = async |name: &str| {
        let reader = board(name);
        let _ride = ride(&reader, server.client(), quick()).unwrap();
        until(|| note(&reader, "note").is_some()).await;
    };
    let _program = Program::start(&configure(folder.path(), &format!("[engine]\nnats = '{}'", server.address())));
    reaches_nats("earlier").await;

    // From now on, only a mark has a document sent.
    let store = rusqlite::Connection::open(folder.path().join("kept/documents.sqlite")).unwrap();
    until(|| store.query_row("SELECT count(*) FROM unsent", [], |row| row.get(0)) == Ok(0)).await;
    assert_eq!(config.restore(&backup, Some("restored")).unwrap().added, 1);
    reaches_nats("restored").await;
}

/// The relay could read from NATS, and so said only "ready".
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs nats-server"]
async fn a_relay_warns_while_nats_refuses_its_edits() {
    let (server, folder) = (limited("", "max_bytes_required: true").await, tempfile::tempdir().unwrap());
    let program = Program::start(&configure(folder.path(), &format!("[engine]\nnats = '{}'", server.address())));
    let says = async |path: &str, words: &str| {
        let asking = async {
            while !program.get(path).await.contains(words) {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        };
        tokio::time::timeout(LONG, asking).await.unwrap_or_else(|_| panic!("{path} never says {words:?}"));
    };
    let writer = board("refused");
    writer.edit(|board| board.notes().entry("note").write("only here")).await.unwrap();
    let _link = websocket::connect(&writer, &program.address);
    says("/readyz", "set `max_bytes`").await;
    says("/metrics", "crdt_relay_documents_behind 1").await;

    // A stream that exists takes the edits.
    server.client().max_bytes(100_000).append(ScopeId::named("refused"), vec![0]).await.unwrap();
    says("/metrics", "crdt_relay_documents_behind 0").await;
    assert!(!program.get("/readyz").await.contains("NATS"));
}
