//! Nodes and relays that share a socket. The npm package tests the packets themselves, against the program.

use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crdt_sync::drive::Node;
use crdt_sync::drive::websocket::{self, Endpoint};
use crdt_sync::relay::{Relay, RelayConfig};
use futures_util::stream::FuturesUnordered;
use futures_util::{SinkExt as _, StreamExt as _, stream};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;

use super::relay::{Board, board, greeted, note, relay, until};

const LONG: Duration = Duration::from_mins(1);

/// A way to a server that counts its sockets, and can be cut.
struct Line {
    address: String,
    sockets: AtomicUsize,
    cut: Notify,
}

async fn listener() -> (TcpListener, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

async fn line(to: String) -> Arc<Line> {
    let (listener, address) = listener().await;
    let line = Arc::new(Line { address, sockets: 0.into(), cut: Notify::new() });
    let shared = Arc::clone(&line);
    tokio::spawn(async move {
        while let (Ok((mut near, _)), Ok(mut far)) = (listener.accept().await, TcpStream::connect(&to).await) {
            let line = Arc::clone(&shared);
            line.sockets.fetch_add(1, Ordering::SeqCst);
            near.set_nodelay(true).and(far.set_nodelay(true)).unwrap();
            tokio::spawn(async move {
                tokio::select! {
                    _ = tokio::io::copy_bidirectional(&mut near, &mut far) => {}
                    () = line.cut.notified() => {}
                }
            });
        }
    });
    line
}

async fn write(node: &Node<Board>, key: &str, text: &str) {
    node.edit(|board| board.notes().entry(key).write(text)).await.unwrap();
    assert!(node.spread(1, LONG).await);
}

#[tokio::test]
async fn documents_share_a_socket_over_a_refusal_a_large_edit_and_a_cut() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "others = true\n[documents.locked]\ntokens = 'sesame'").await;
    let line = line(running.address.clone()).await;
    let (tell, mut errors) = tokio::sync::mpsc::unbounded_channel();
    let endpoint = Endpoint::new(&line.address).unwrap().on_error(move |error| drop(tell.send(error.to_string())));
    let [writer, reader, member, stranger] = ["a", "a", "locked", "locked"].map(board);
    let links = [
        websocket::connect_to(&writer, endpoint.document("a")),
        websocket::connect_to(&reader, endpoint.document("a")),
        websocket::connect_to(&member, endpoint.document("locked").token(|| async { Ok("sesame".to_owned()) })),
        websocket::connect_to(&stranger, endpoint.document("locked")),
    ];
    assert!(errors.recv().await.unwrap().contains("another token"));
    // Its pieces cost more than the first credit.
    let large: String = (0..32_700_u64).map(|at| format!("{:016x}", at.wrapping_mul(0x9e37_79b9_7f4a_7c15))).collect();
    write(&writer, "large", &large).await;
    until(|| note(&reader, "large").as_ref() == Some(&large)).await;
    write(&member, "secret", "yes").await;
    assert_eq!((line.sockets.load(Ordering::SeqCst), running.relay.connections(), errors.len()), (1, 3, 0));

    line.cut.notify_waiters();
    write(&writer, "later", "yes").await;
    until(|| note(&reader, "later").is_some()).await;
    assert_eq!((line.sockets.load(Ordering::SeqCst), note(&stranger, "secret")), (2, None));
    drop(links);
    until(|| running.relay.connections() == 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hundred_channels_take_no_more_tasks_than_one() {
    let (folder, runtime) = (tempfile::tempdir().unwrap(), tokio::runtime::Runtime::new().unwrap());
    let data = folder.path().to_owned();
    let running = runtime.spawn(async move { relay(&data, "").await }).await.unwrap();
    let (endpoint, tasks) = (Endpoint::new(&running.address).unwrap(), runtime.metrics());
    let nodes: Vec<_> = (0..100).map(|_| board("a")).collect();
    let mut links = vec![websocket::connect_to(&nodes[0], endpoint.document("a"))];
    write(&nodes[0], "first", "yes").await;
    let for_one = tasks.num_alive_tasks();
    links.extend(nodes[1..].iter().map(|node| websocket::connect_to(node, endpoint.document("a"))));
    until(|| nodes.iter().all(|node| note(node, "first").is_some())).await;
    write(&nodes[99], "last", "yes").await;
    until(|| nodes.iter().all(|node| note(node, "last").is_some())).await;
    // A task may be just ending.
    let (for_all, connections) = (tasks.num_alive_tasks(), running.relay.connections());
    runtime.shutdown_background();
    assert_eq!(connections, 100);
    assert!(for_all <= for_one + 2, "{for_one} tasks for one channel, and {for_all} for 100");
}

#[tokio::test]
async fn a_server_without_channels_gets_a_socket_for_each_node() {
    let ([server, one, two], (door, address)) = (["a"; 3].map(board), listener().await);
    let (_service, line) = (websocket::listen(&server, door), line(address).await);
    let endpoint = Endpoint::new(&line.address).unwrap().document("a");
    let _links = [&one, &two].map(|node| websocket::connect_to(node, endpoint.clone()));
    write(&one, "plain", "yes").await;
    until(|| note(&two, "plain").is_some()).await;
    assert_eq!(line.sockets.load(Ordering::SeqCst), 2);

    // This one names no subprotocol at all.
    let (door, address) = listener().await;
    let _link = websocket::connect_to(&one, Endpoint::new(&address).unwrap().document("a"));
    let first_message =
        async || tokio_tungstenite::accept_async(door.accept().await.unwrap().0).await.ok()?.next().await?.ok();
    assert_eq!(first_message().await, None);
    assert_eq!(first_message().await.unwrap().into_data()[..2], [1, 0], "a frame that opens");
}

#[tokio::test(flavor = "multi_thread")]
async fn peers_share_one_socket_with_tls_beyond_the_limits_of_an_address() {
    let folder = tempfile::tempdir().unwrap();
    let [pem, key, near, far] = ["pem", "key", "near", "far"].map(|name| folder.path().join(name));
    let made = super::endpoint::like_openssl();
    std::fs::write(&pem, made.cert.pem()).unwrap();
    std::fs::write(&key, made.signing_key.serialize_pem()).unwrap();
    let peer = |url: &str| format!("[[peers]]\naddress = '{url}'\ntokens = 'only relays know this, 100 %'\n");
    let (_silent, nobody) = listener().await;
    let settings = format!("limits.address.sockets_max = 2\n[tls]\ncertificate = {pem:?}\nkey = {key:?}\n");
    let far = relay(&far, &(settings + &peer(&format!("ws://{nobody}")))).await;
    let line = line(far.address.clone()).await;
    let secure = peer(&format!("wss://{}", line.address));
    let near = relay(&near, &format!("{secure}authority = {pem:?}")).await;
    let mut guests = Vec::new();
    for number in 0..30 {
        let guest = near.relay.document(&number.to_string()).await.unwrap();
        guest.node().edit(|document| document.register("a").write("b")).await.unwrap();
        guests.push(guest);
    }
    for guest in &guests {
        assert!(guest.node().spread(1, LONG).await);
    }
    assert_eq!((line.sockets.load(Ordering::SeqCst), far.relay.connections()), (1, 30));

    for (peer, file, words) in [(secure, key, "no certificate"), (peer(&nobody), pem, "wss://")] {
        let error = Relay::check(RelayConfig::parse(&format!("{peer}authority = {file:?}")).unwrap()).unwrap_err();
        assert!(error.to_string().contains(words), "{error}");
    }
}

#[tokio::test]
async fn unfinished_messages_are_refused_at_the_account_and_typing_goes_on() {
    const SENDERS: u32 = 160;
    const SENT_BYTES: usize = 500 << 10;
    let is_busy = |code: u16, reason: &[u8]| code == 1013 && reason.ends_with(b"(`memory_bytes`): try again later");
    let folder = tempfile::tempdir().unwrap();
    // Its account has 48 MiB, and the senders bring 78.
    let running = relay(folder.path(), "memory_bytes = 134_217_728").await;
    let (typist, url) = (board("a"), format!("ws://{}/", running.address));
    let _link = websocket::connect_to(&typist, Endpoint::new(&running.address).unwrap().document("a"));
    write(&typist, "first", "yes").await;

    let mut request = url.as_str().into_client_request().unwrap();
    request.headers_mut().insert("sec-websocket-protocol", "crdt.mux.v1".parse().unwrap());
    let (mut shared, _) = greeted(&running.address, request).await.unwrap();
    let packet =
        |kind, channel: u32, body: &[u8]| Message::binary([&[kind][..], &channel.to_le_bytes(), body].concat());
    for channel in 1..=SENDERS {
        shared.send(packet(128, channel, &[0])).await.unwrap();
        shared.send(packet(129, channel, &vec![0; SENT_BYTES])).await.unwrap();
    }
    let is_told = (&mut shared).any(|packet| {
        let packet = packet.unwrap().into_data();
        ready(matches!(&packet[..], [133, _, _, _, _, low, high, why @ ..] if is_busy(u16::from_le_bytes([*low, *high]), why)))
    });
    assert!(timeout(LONG, is_told).await.unwrap());
    write(&typist, "second", "yes").await;
    drop(shared);
    until(|| running.relay.connections() == 1).await;

    // Sockets of their own only announce a binary message of 1 MiB.
    let header = [&[0x82, 0xff][..], &(1_u64 << 20).to_be_bytes(), &[0; 4]].concat();
    let mut sockets = Vec::new();
    for _ in 0..SENDERS {
        let (mut socket, _) = greeted(&running.address, url.as_str()).await.unwrap();
        socket.get_mut().write_all(&header).await.unwrap();
        sockets.push(socket);
    }
    let mut sockets = stream::select_all(sockets);
    let is_told = (&mut sockets).any(|message| {
        ready(matches!(message, Ok(Message::Close(Some(why))) if is_busy(why.code.into(), why.reason.as_bytes())))
    });
    assert!(timeout(LONG, is_told).await.unwrap());

    // Long heads of requests take the rest.
    let heads = FuturesUnordered::new();
    for _ in 0..SENDERS {
        let mut socket = TcpStream::connect(&running.address).await.unwrap();
        socket.write_all(format!("GET / HTTP/1.1\r\ncookie: {}", "x".repeat(60_000)).as_bytes()).await.unwrap();
        heads.push(async move {
            let mut status = [0; 12];
            socket.read_exact(&mut status).await.is_ok() && status == *b"HTTP/1.1 503"
        });
    }
    assert!(timeout(LONG, heads.any(ready)).await.unwrap());
    drop(sockets);
    write(&typist, "large", &"x".repeat(SENT_BYTES)).await;
}
