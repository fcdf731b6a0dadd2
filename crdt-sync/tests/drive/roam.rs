//! Clients that come to another server with each request, and carry nothing but their token. Two relays, each in a process
//! of its own, keep the document. At each of them a web server reads and edits for whoever comes.

use crdt_sync::Level;
use crdt_sync::drive::websocket;

use super::operator::{Program, configure};
use super::relay::{Board, board, note, until};
use super::*;

/// What the requests of some clients came to.
#[derive(Default)]
struct Roamed {
    waits: Vec<Duration>,
    stale: usize,
}

/// One client. With each request it looks at its own note, which has to be the last one that it wrote, and writes the next.
async fn roam(servers: [Node<Board>; 2], client: usize, requests: usize, keeps_token: bool) -> Roamed {
    let (name, within) = (format!("{client} {keeps_token}"), Duration::from_mins(1));
    let (mut token, mut roamed) = (None, Roamed::default());
    for request in 0..requests {
        let server = &servers[(client + request) % 2];
        let mut session = token.take().map_or_else(|| server.session(), |token| server.resume(token)).unwrap();
        let before = request.checked_sub(1).map(|before| before.to_string());
        let is_last = |board: &Board| {
            let note = board.notes().get(&name);
            before.is_none()
                || note.is_some_and(|note| note.values().into_iter().any(|text| Some(text) == before.as_ref()))
        };
        let start = Instant::now();
        let read = session.read(Level::eventual(), within, is_last).await.unwrap();
        roamed.waits.push(start.elapsed());
        roamed.stale += usize::from(!read.value);
        session.edit(within, |board| board.notes().entry(&name).write(request.to_string())).await.unwrap();
        token = keeps_token.then_some(session.token().await.unwrap());
    }
    roamed
}

async fn roam_all(servers: &[Node<Board>; 2], clients: usize, requests: usize, keeps_token: bool) -> Roamed {
    let all: Vec<_> =
        (0..clients).map(|client| tokio::spawn(roam(servers.clone(), client, requests, keeps_token))).collect();
    let mut sum = Roamed::default();
    for one in all {
        let one = one.await.unwrap();
        sum.waits.extend(one.waits);
        sum.stale += one.stale;
    }
    sum.waits.sort_unstable();
    let at = |part: usize| percentile(&sum.waits, part);
    println!(
        "{clients} clients, with their tokens: {keeps_token}: {} of {} reads were stale; half waited at most {:?}, 99 in 100 {:?}",
        sum.stale,
        sum.waits.len(),
        at(50),
        at(99),
    );
    sum
}

/// How long edits take from one web server to the other, with the flushes of both relays. It uses no session and no call
/// that waits for others, so it is no slower if those are.
async fn probe(servers: &[Node<Board>; 2], delays: &mut Vec<Duration>) {
    for number in 0..usize::MAX {
        let (start, text) = (Instant::now(), number.to_string());
        servers[number % 2].edit(|board| board.notes().entry("probe").write(text.clone())).await.unwrap();
        while note(&servers[(number + 1) % 2], "probe").as_ref() != Some(&text) {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        delays.push(start.elapsed());
    }
}

fn percentile(ascending: &[Duration], part: usize) -> Duration {
    ascending[(ascending.len() - 1) * part / 100]
}

/// Returns how long reads with a token waited, and how long edits were on their way meanwhile, both ascending.
async fn between_relays(clients: usize, requests: usize) -> (Vec<Duration>, Vec<Duration>) {
    let folder = tempfile::tempdir().unwrap();
    let start = |name: &str, peer: &str| {
        let folder = folder.path().join(name);
        std::fs::create_dir(&folder).unwrap();
        let peers = format!("[[peers]]\naddress = '{peer}'\ntokens = 'only relays know this'");
        Program::start(&configure(&folder, &format!("[log]\nlevel = 'error'\n{peers}")))
    };
    // The second one connects. Nobody is at the address that the first one knows.
    let first = start("one", "127.0.0.1:1");
    let second = start("two", &first.address);
    let servers = [board("shared"), board("shared")];
    let _links = [(&servers[0], &first), (&servers[1], &second)]
        .map(|(server, relay)| websocket::connect(server, relay.address.clone()));
    servers[0].edit(|board| board.notes().entry("first").write("here")).await.unwrap();
    until(|| servers[1].read(|board| board.notes().get("first").is_some())).await;

    let mut delays = Vec::new();
    let kept = tokio::select! {
        kept = roam_all(&servers, clients, requests, true) => kept,
        () = probe(&servers, &mut delays) => unreachable!("the probe has no end"),
    };
    delays.sort_unstable();
    let dropped = roam_all(&servers, clients, requests, false).await;
    assert_eq!((kept.stale, kept.waits.len()), (0, clients * requests));
    assert!(dropped.stale > 0, "without the tokens it would have been the same");
    (kept.waits, delays)
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_that_roam_between_relays_with_their_tokens_read_nothing_stale() {
    between_relays(20, 25).await;
}

/// The same at full size, which `cargo xtask soak` runs.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "very slow"]
async fn two_hundred_clients_that_roam_between_relays_read_nothing_stale() {
    let (waits, delays) = between_relays(200, 100).await;
    let (wait, delay) = (percentile(&waits, 99), percentile(&delays, 99));
    println!(
        "half of {} edits reached the other server in {:?}, 99 in 100 in {delay:?}",
        delays.len(),
        percentile(&delays, 50)
    );
    println!("99 in 100 reads waited up to {wait:?}");
}
