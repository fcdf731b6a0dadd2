//! Links over transports of the application's own. `docs/guides/rust/transport.md` quotes the first functions.

use std::io;
use std::path::Path;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use crdt_sync::Limits;
use crdt_sync::drive::{Error, ErrorKind, websocket};
use crdt_sync::service::*;
use futures_util::{SinkExt, StreamExt, TryStreamExt};
use tokio::net::{TcpListener, UnixListener, UnixStream};
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;

use super::config;
use super::levels::voter_of;

const PATIENCE: Duration = Duration::from_mins(1);

fields! {
    struct Shared { names: OrSet<String>, hits: ExpiringMap<String, Counter> }
}

async fn accept(node: Node<Shared>, listener: UnixListener) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tokio::spawn(node.link(stream))),
            Err(_) => sleep(Duration::from_secs(1)).await,
        }
    }
}

async fn dial(node: Node<Shared>, path: &Path) -> io::Result<()> {
    node.link(UnixStream::connect(path).await?).await
}

async fn sync(State(node): State<Node<Shared>>, headers: HeaderMap, upgrade: WebSocketUpgrade) -> Response {
    if headers.contains_key("origin") {
        return StatusCode::FORBIDDEN.into_response(); // a web page
    }
    let bytes_max = Limits::default().frame_bytes_max;
    upgrade.max_message_size(bytes_max).max_frame_size(bytes_max).on_upgrade(async move |socket: WebSocket| {
        let (sink, stream) = socket.split();
        let incoming = stream.try_filter_map(async |message| match message {
            Message::Binary(bytes) => Ok(Some(bytes)),
            _ => Ok(None),
        });
        let outgoing = sink.with(async |bytes| Ok::<_, axum::Error>(Message::binary(bytes)));
        if let Err(error) = node.link_messages(incoming, outgoing).await {
            eprintln!("link ended: {error}");
        }
    })
}

/// Uses each kind of call on two of three voters, so that each needs the link between them.
async fn all_calls_work(ada: &Node<Shared>, ben: &Node<Shared>) {
    let mut names = ben.follow_keys(["names"], |shared, name: &String| shared.names().contains(name)).unwrap();
    assert_eq!(names.next().await.unwrap(), []);

    // This value is longer than the frames of a link of messages.
    let long = "x".repeat(100_000);
    ada.edit(|shared| shared.names().insert(long.clone())).acked(Ack::Majority, PATIENCE).await.unwrap();
    assert!(names.next().await.unwrap() == [(long, true)]);

    ben.commit(PATIENCE, |shared| Ok::<_, String>(shared.names().insert("ben"))).await.unwrap();
    let read = ada.read_at(Level::linearizable(), PATIENCE, |shared| shared.names().contains("ben"));
    assert!(read.await.unwrap().value);

    let rooms = [ada, ben].map(|node| node.presence::<String>(PATIENCE).unwrap());
    rooms[0].set("typing").unwrap();
    let others = rooms[1].until(PATIENCE, |others| others.first().cloned()).await.unwrap();
    assert_eq!(others, Some((ada.id(), "typing".to_owned())));

    let hit = ada.edit(|shared| shared.hits().entry("ada", ada.now(), Duration::from_millis(1)).add(1));
    hit.acked(Ack::Majority, PATIENCE).await.unwrap();
    let _expiry = ben.expire_keys();
    let expired = ada.until(PATIENCE, |shared| (shared.hits().stored_len() == 0).then_some(()));
    assert_eq!(expired.await.unwrap(), Some(()));
}

#[tokio::test]
async fn all_calls_work_over_a_unix_socket() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("sync");
    let [ada, ben] = [1, 2].map(voter_of::<Shared>);
    tokio::spawn(accept(ada.clone(), UnixListener::bind(&path).unwrap()));
    let dialling = ben.clone();
    let link = tokio::spawn(async move { dial(dialling, &path).await });
    all_calls_work(&ada, &ben).await;

    ada.close().await.unwrap();
    let _ = timeout(PATIENCE, link).await.expect("the link ends with its peer");
}

#[tokio::test]
async fn all_calls_work_over_a_websocket_of_axum() {
    let [ada, ben] = [1, 2].map(voter_of::<Shared>);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let router = Router::new().route("/sync", axum::routing::get(sync)).with_state(ada.clone());
    tokio::spawn(axum::serve(listener, router).into_future());
    let _link = websocket::connect(&ben, format!("ws://{address}/sync"));
    all_calls_work(&ada, &ben).await;

    let mut of_page = format!("ws://{address}/sync").into_client_request().unwrap();
    of_page.headers_mut().insert("origin", "https://elsewhere.example".parse().unwrap());
    let stream = tokio::net::TcpStream::connect(address).await.unwrap();
    let refusal = tokio_tungstenite::client_async(of_page, stream).await.unwrap_err();
    assert!(refusal.to_string().contains("403"), "{refusal}");
}

#[tokio::test]
async fn a_link_ends_with_its_future_or_with_the_reason_of_a_refusal() {
    let open = |config| Node::<Shared>::open(MemoryStorage::new(), config).unwrap();
    let (ada, ben) = (open(config()), open(config()));
    let (near, far) = tokio::io::duplex(64);
    let dropped = tokio::spawn(ada.link(near));
    let kept = tokio::spawn(ben.link(far));
    ada.edit(|shared| shared.names().insert("ada")).await.unwrap();
    assert!(ada.spread(1, PATIENCE).await);

    dropped.abort();
    let _ = timeout(PATIENCE, kept).await.expect("the peer sees the end");
    let unlinked = async {
        while !ada.health().linked.is_empty() {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(PATIENCE, unlinked).await.unwrap();

    let stranger = open(Config::new(ScopeId::named("other data")));
    let (near, far) = tokio::io::duplex(4096);
    let (ended, _) = tokio::join!(ada.link(near), stranger.link(far));
    assert_eq!(Error::of_link(&ended.unwrap_err()).kind(), ErrorKind::Incompatible);
}

#[test]
fn the_guide_quotes_these_functions() {
    let guide = include_str!("../../../docs/guides/rust/transport.md");
    let blocks = Vec::from_iter(guide.split("```rust\n").skip(1).map(|rest| rest.split_once("```").unwrap().0));
    assert_eq!(blocks.len(), 2);
    for block in blocks {
        assert!(include_str!("transport.rs").contains(block), "this file has no\n{block}");
    }
}
