//! Many documents on one relay, and many nodes over TCP. `cargo xtask bench scale` runs the full sizes for `benches/results/sync.md`.

use std::process::Stdio;

use crdt_sync::RedbStorage;
use crdt_sync::drive::{Workers, tcp, websocket};
use futures_util::{StreamExt as _, stream};

use super::operator::{Program, configure};
use super::relay::{Board, board, note, until};
use super::*;

const LONG: Duration = Duration::from_mins(1);
const ARRIVES_WITHIN: Duration = Duration::from_secs(20);

/// The median, and the slowest but one of a hundred.
fn quantiles(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    format!("p50 {:.1?}, p99 {:.1?}", times[times.len() / 2], times[(times.len() - 1) * 99 / 100])
}

/// Clients write one document each. The relay is killed. Other clients read them all.
async fn documents(count: usize, open_max: usize) {
    let folder = tempfile::tempdir().unwrap();
    let lines = "[log]\nlevel = 'error'\n[limits.address]\nnew_documents_per_minute = 1000000";
    let config = configure(folder.path(), &format!("documents_open_max = {open_max}\n{lines}"));
    let visit_all = async |relay: &Program, writes: bool| {
        let visit = async |number| {
            let (name, start) = (format!("document {number}"), Instant::now());
            let client = board(&name);
            let _link = websocket::connect(&client, relay.address.clone());
            if writes {
                client.edit(|board| board.notes().entry("name").write(name.as_str())).await.unwrap();
                assert!(client.spread(1, LONG).await, "the relay does not store {name}");
            }
            let has_come = client.until(ARRIVES_WITHIN, |board| board.notes().get("name").map(drop)).await.unwrap();
            assert!(has_come.is_some(), "{name} has not come: {:?}\n{}", client.stats(), relay.get("/metrics").await);
            assert_eq!(note(&client, "name"), Some(name));
            start.elapsed()
        };
        let start = Instant::now();
        let times = quantiles(stream::iter(0..count).map(visit).buffer_unordered(8).collect().await);
        let (pace, megabytes) = (count as f64 / start.elapsed().as_secs_f64(), relay.stat("VmHWM") / 1_024);
        format!("{pace:.0} a second, {times}; at most {megabytes} MB; {} threads", relay.stat("Threads"))
    };
    // The relay's errors belong in the output of the test.
    let start = || Program::start_with(&config, |command| _ = command.stderr(Stdio::inherit()));
    println!("{count} documents written: {}", visit_all(&start(), true).await);
    println!("{count} documents read after a kill: {}", visit_all(&start(), false).await);
    let files = std::fs::read_dir(folder.path().join("kept")).unwrap();
    let blocks = files.map(|file| std::os::unix::fs::MetadataExt::blocks(&file.unwrap().metadata().unwrap()));
    println!("{count} documents: {} bytes of disk each", blocks.sum::<u64>() * 512 / count as u64);
}

/// All clients stay connected. Up to 20 in each document write, and everybody gets all of that.
async fn crowd(documents: usize, each: usize) {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let lines = "[log]\nlevel = 'error'\n[limits.address]\n\
                 sockets_max = 16384\ndocuments_max = 16384\nnew_documents_per_minute = 1000000";
    let relay = Program::start_with(&configure(folder.path(), lines), |command| _ = command.stderr(Stdio::inherit()));
    let (workers, writers, threads) = (Workers::new().unwrap(), each.min(20), relay.stat("Threads"));
    let enter = async |number| {
        let config = Config::new(ScopeId::named(&format!("document {}", number % documents)));
        let client = Node::<Board>::open_on(&workers, MemoryStorage::new(), config).unwrap();
        let (mut events, link) = (client.subscribe(), websocket::connect(&client, relay.address.clone()));
        let opened = async { while !matches!(events.next().await, Some(crdt_sync::Event::PeerOpened { .. })) {} };
        tokio::time::timeout(LONG, opened).await.expect("everybody gets in");
        (client, link)
    };
    let clients: Vec<_> = stream::iter(0..documents * each).map(enter).buffered(64).collect().await;
    let write = async |number: usize| {
        let (client, _) = &clients[number];
        client.edit(|board| board.notes().entry(number.to_string()).write("here")).await.unwrap();
        assert!(client.spread(1, LONG).await);
    };
    stream::iter(0..documents * writers).for_each_concurrent(64, write).await;
    for (client, _) in &clients {
        let has_all = client.until(LONG, |board| (board.notes().len() == writers).then_some(()));
        has_all.await.unwrap().expect("every edit arrives");
    }
    assert!(relay.get("/metrics").await.contains(&format!("crdt_sync_links {}\n", clients.len())));
    let (now, megabytes) = (relay.stat("Threads"), relay.stat("VmHWM") / 1_024);
    println!("{documents} open documents with {each} clients each: at most {megabytes} MB; {now} threads");
    assert!(now <= threads + 32, "{threads} threads have become {now}");
}

#[tokio::test(flavor = "multi_thread")]
async fn open_documents_take_no_threads() {
    crowd(40, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark"]
async fn up_to_a_thousand_clients_in_one_document() {
    crowd(1, 1_000).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn above_the_bound_on_memory_only_documents_with_clients_stay_open() {
    let folder = tempfile::tempdir().unwrap();
    let relay = Program::start(&configure(folder.path(), "document_idle_seconds = 3600\ndocuments_memory_bytes = 1"));
    let (stays, leaves, reader) = (board("stays"), board("leaves"), board("leaves"));
    let [_link, link] = [&stays, &leaves].map(|client| websocket::connect(client, relay.address.clone()));
    for client in [&stays, &leaves] {
        client.edit(|board| board.notes().entry("name").write("here")).await.unwrap();
        assert!(client.spread(1, LONG).await);
    }
    drop(link);
    let closed = async {
        while !relay.get("/metrics").await.contains("crdt_relay_documents_open 1\n") {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(LONG, closed).await.expect("the document without clients is closed");
    let _link = websocket::connect(&reader, relay.address.clone());
    until(|| note(&reader, "name").is_some()).await;
}

/// Nodes with durable stores, all linked with all. They write in turn, and then all at once.
async fn mesh(count: usize, edits: usize) {
    let folder = tempfile::tempdir().unwrap();
    let (mut nodes, mut services, mut addresses) = (Vec::new(), Vec::new(), Vec::<String>::new());
    for number in 0..count {
        let store = RedbStorage::open(folder.path().join(number.to_string())).unwrap();
        let node = Node::<Names>::open(store, config()).unwrap();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        services.extend(addresses.iter().map(|other| tcp::connect(&node, other, tcp::Security::Plain)));
        addresses.push(listener.local_addr().unwrap().to_string());
        services.push(tcp::listen(&node, listener, tcp::Security::Plain));
        nodes.push(node);
    }
    // The pace is what this measures, so only a node that gets nothing new is a failure.
    let all_have = async |len: usize| {
        for node in &nodes {
            let mut before = 0;
            while node.until(LONG, move |set| (set.len() == len).then_some(())).await.unwrap().is_none() {
                let now = node.read(|set| set.len());
                assert!(now > before, "only {now} of {len} edits arrive");
                before = now;
            }
        }
    };
    let mut times = Vec::new();
    for (edit, node) in nodes.iter().cycle().take(edits).enumerate() {
        let start = Instant::now();
        node.edit(|set| set.insert(format!("{edit:016}"))).await.unwrap();
        all_have(edit + 1).await;
        times.push(start.elapsed());
    }
    let start = Instant::now();
    let burst = nodes.iter().cycle().zip(edits..100 * edits);
    let burst = burst.map(|(node, edit)| async move { node.edit(|set| set.insert(format!("{edit:016}"))).await });
    stream::iter(burst).buffer_unordered(1_024).for_each(async |done| assert!(done.unwrap())).await;
    all_have(100 * edits).await;
    let pace = 99.0 * edits as f64 / start.elapsed().as_secs_f64();
    assert!(nodes.iter().all(|node| digest(node) == digest(&nodes[0])));
    println!("{count} nodes: one edit reaches all in {}; {pace:.0} edits a second reach all", quantiles(times));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_relay_still_has_every_document() {
    documents(40, 20).await;
}

/// Nearly every visit makes the relay close another document.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "too slow for the soak"]
async fn documents_outlast_a_hundred_kills() {
    for _ in 0..100 {
        documents(300, 32).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark"]
async fn up_to_ten_thousand_documents_on_one_relay() {
    for count in [100, 1_000, 10_000] {
        documents(count, 1_024).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark"]
async fn up_to_twenty_nodes_over_tcp() {
    for count in [3, 5, 10, 20] {
        mesh(count, 200).await;
    }
}
