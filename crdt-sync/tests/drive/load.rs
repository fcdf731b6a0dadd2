//! Greedy and silent clients, while an honest one goes on. The relay runs in a process of its own, so that its memory and
//! its disk can be measured.

use std::assert_matches;
use std::net::SocketAddr;
use std::path::Path;

use futures_util::{SinkExt as _, StreamExt as _, stream};
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;

use super::operator::{Program, configure};
use super::relay::opening;
use super::*;

/// How much of each load.
struct Load {
    silent_sockets: usize,
    open_documents: usize,
    left_documents: usize,
}

/// What the clients sent, in words that fit one line.
struct Measured<'a> {
    program: &'a Program,
    data: &'a Path,
}

impl Measured<'_> {
    /// Megabytes of memory, and files on the disk.
    fn now(&self) -> (f64, usize) {
        (self.program.stat("VmRSS") as f64 / 1_024.0, std::fs::read_dir(self.data).map_or(0, Iterator::count))
    }
}

async fn connect(to: SocketAddr, from: &str) -> std::io::Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::new(from.parse().unwrap(), 0))?;
    socket.connect(to).await
}

/// Enters a document; whether it was let in.
async fn enter(to: SocketAddr, from: &str, document: &str) -> Option<tokio_tungstenite::WebSocketStream<TcpStream>> {
    let stream = connect(to, from).await.ok()?;
    let (mut socket, _) = client_async(format!("ws://{to}/"), stream).await.ok()?;
    socket.send(opening(document)).await.ok()?;
    matches!(socket.next().await, Some(Ok(Message::Binary(_)))).then_some(socket)
}

/// How long a newcomer waits until a document answers, at worst of a few.
async fn honest(to: SocketAddr, from: &str) -> Duration {
    let mut longest = Duration::ZERO;
    for _ in 0..10 {
        let start = Instant::now();
        let entered = tokio::time::timeout(Duration::from_mins(1), enter(to, from, "honest")).await;
        assert_matches!(entered, Ok(Some(_)), "an honest client is not served");
        longest = longest.max(start.elapsed());
    }
    longest
}

async fn carry(load: Load) {
    let folder = tempfile::tempdir().unwrap();
    let program = Program::start(&configure(folder.path(), "[log]\nlevel = 'error'"));
    let data = folder.path().join("kept");
    let measured = Measured { program: &program, data: &data };
    let to: SocketAddr = program.address.parse().unwrap();
    let member = relay::board("honest");
    let _link = crdt_sync::drive::websocket::connect(&member, program.address.clone());
    member.edit(|board| board.notes().entry("kept").write("yes")).await.unwrap();
    assert!(member.spread(1, Duration::from_mins(1)).await);
    let first = measured.now();
    println!("at the start: {:.1} MB, {} files", first.0, first.1);

    let silent = load.silent_sockets;
    let sockets: Vec<_> = stream::iter(0..silent).map(|_| connect(to, "127.0.0.1")).buffered(64).collect().await;
    let (same, other) = (honest(to, "127.0.0.1").await, honest(to, "127.0.0.2").await);
    let now = measured.now();
    println!("{silent} silent sockets: {:.1} MB; a newcomer waits {same:?}, from another address {other:?}", now.0);
    drop(sockets);

    let documents = load.open_documents;
    let inside: Vec<_> = stream::iter(0..documents)
        .map(async |number| enter(to, "127.0.0.1", &format!("open {number}")).await)
        .buffered(16)
        .collect()
        .await;
    let (entered, other) = (inside.iter().flatten().count(), honest(to, "127.0.0.2").await);
    let now = measured.now();
    println!("{documents} documents of one client: {entered} entered, {:.1} MB; a newcomer waits {other:?}", now.0);
    drop(inside);

    let (start, left) = (Instant::now(), load.left_documents);
    let entered = stream::iter(0..left)
        .map(async |number| {
            // Sixteen clients in turn, as one may make 600 new documents a minute.
            let from = format!("127.0.1.{}", number % 16 + 1);
            enter(to, &from, &format!("left {number}")).await.is_some()
        })
        .buffer_unordered(16)
        .fold(0, async |entered, one| entered + usize::from(one));
    let mut other = Duration::ZERO;
    let meanwhile = async {
        loop {
            other = other.max(honest(to, "127.0.0.2").await);
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    let entered = tokio::select! { entered = entered => entered, never = meanwhile => never };
    let (took, other) = (start.elapsed(), other.max(honest(to, "127.0.0.2").await));
    assert_eq!(entered, left);
    println!("{left} documents entered and left in {took:?}: {entered} entered; a newcomer waits {other:?}");
    let (memory_max, ended) = (2.0 * first.0 + 40.0, Instant::now());
    while (measured.now().0 >= memory_max || measured.now().1 != first.1) && ended.elapsed().as_secs() < 30 {
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    let last = measured.now();
    println!("after it: {:.1} MB, {} files", last.0, last.1);
    assert_eq!(last.1, first.1, "documents without edits leave no file");
    assert!(last.0 < memory_max, "the memory is not given back: {:.1} MB, then {:.1} MB", first.0, last.0);
    member.edit(|board| board.notes().entry("kept").write("still")).await.unwrap();
    assert!(member.spread(1, Duration::from_mins(1)).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_honest_client_is_served_beside_greedy_ones() {
    carry(Load { silent_sockets: 300, open_documents: 30, left_documents: 200 }).await;
}

/// The same at full size, which `cargo xtask soak` runs.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "very slow"]
async fn an_honest_client_is_served_beside_thousands_of_greedy_ones() {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    carry(Load { silent_sockets: 4_200, open_documents: 300, left_documents: 8_000 }).await;
}
