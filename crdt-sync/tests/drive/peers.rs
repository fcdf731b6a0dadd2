//! Relays that are peers of each other.

use std::assert_matches;
use std::time::Duration;

use crdt_sync::drive::{AckError, Node, websocket};
use crdt_sync::relay::{Relay, RelayConfig};
use crdt_sync::{Ack, Config, Level, MemoryStorage, ScopeId, Voters};
use tokio::net::TcpListener;

use super::relay::{Board, board, note, until};

/// Such a relay passed for a client, and each of the two kept the document open for the other.
#[tokio::test(flavor = "multi_thread")]
async fn a_relay_with_a_token_that_no_peer_has_is_not_let_in() {
    let folder = tempfile::tempdir().unwrap();
    let (one, two) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let (address, other) = (one.local_addr().unwrap().to_string(), two.local_addr().unwrap());
    let relay = |name: &str, peers: &str| {
        let mut config = RelayConfig::parse(&format!("others = true\n{peers}")).unwrap();
        config.data = folder.path().join(name);
        Relay::new(config).unwrap()
    };
    let dials = relay("one", &format!("[[peers]]\naddress = '{other}'\ntokens = 'this is a new token'"));
    let refuses = relay("two", "[[peers]]\naddress = 'elsewhere:1'\ntokens = 'this is an old token'");
    let _services = (dials.serve(one), refuses.serve(two));
    let client = board("shared");
    let _link = websocket::connect(&client, address);
    client.edit(|board| board.notes().entry("one").write("at the first")).await.unwrap();
    assert!(client.spread(1, Duration::from_mins(1)).await);
    tokio::time::sleep(Duration::from_millis(300)).await;
    let there = refuses.document("shared").await.unwrap();
    assert!(there.node().received().is_empty());
    assert_eq!(refuses.connections(), 0);
}

/// Links went on to show the old token, and were refused until the document was opened anew.
#[tokio::test(flavor = "multi_thread")]
async fn a_token_of_relays_is_replaced_while_clients_are_there() {
    let folder = tempfile::tempdir().unwrap();
    let (one, two) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let (address, other) = (one.local_addr().unwrap().to_string(), two.local_addr().unwrap().to_string());
    let config = |name: &str, peer: &str, tokens: &str| {
        let peers = format!("[[peers]]\naddress = '{peer}'\ntokens = {tokens}");
        let mut config = RelayConfig::parse(&peers).unwrap();
        config.data = folder.path().join(name);
        config
    };
    let (old, both, new) =
        ("'this is an old token'", "['this is an old token', 'this is a new token']", "'this is a new token'");
    let dials = Relay::new(config("one", &other, old)).unwrap();
    // Only one of them connects: nobody is at the address that the other one knows.
    let takes = Relay::new(config("two", "127.0.0.1:1", both)).unwrap();
    let _services = (dials.serve(one), takes.serve(two));
    let (here, there) = (board("shared"), board("shared"));
    let _links = (websocket::connect(&here, address), websocket::connect(&there, other.clone()));
    here.edit(|board| board.notes().entry("one").write("with the old")).await.unwrap();
    until(|| note(&there, "one").is_some()).await;
    dials.reload(config("one", &other, new)).unwrap();
    takes.reload(config("two", "127.0.0.1:1", new)).unwrap();
    here.edit(|board| board.notes().entry("two").write("with the new")).await.unwrap();
    until(|| note(&there, "two").is_some()).await;
}

/// Neither relay may keep a document open for nobody but the other one.
#[tokio::test(flavor = "multi_thread")]
async fn clients_of_two_relays_share_a_document_and_leave_nothing_open() {
    let folder = tempfile::tempdir().unwrap();
    let (mut listeners, mut peers) = (Vec::new(), String::from("document_idle_seconds = 0\n"));
    for _ in 0..2 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        peers += &format!("[[peers]]\naddress = '{address}'\ntokens = 'only relays know this'\n");
        listeners.push((listener, address.to_string()));
    }
    // Both have the same file, so each of them also finds itself in it.
    let (mut relays, mut services, mut clients) = (Vec::new(), Vec::new(), Vec::new());
    for (number, (listener, address)) in listeners.into_iter().enumerate() {
        let mut config = RelayConfig::parse(&peers).unwrap();
        config.data = folder.path().join(number.to_string());
        let relay = Relay::new(config).unwrap();
        services.push(relay.serve(listener));
        let client = board("shared");
        let link = websocket::connect(&client, address);
        relays.push(relay);
        clients.push((client, link));
    }
    let ((one, _), (two, _)) = (&clients[0], &clients[1]);
    let ids = (one.id(), two.id());
    one.edit(|board| board.notes().entry("one").write("at the first")).await.unwrap();
    two.edit(|board| board.notes().entry("two").write("at the second")).await.unwrap();
    until(|| [one, two].iter().all(|node| note(node, "one").is_some() && note(node, "two").is_some())).await;
    assert_eq!((one.id(), two.id()), ids);

    drop(clients);
    until(|| relays.iter().all(|relay| relay.connections() == 0)).await;
    let mut kept = Vec::new();
    for relay in relays {
        let guest = relay.document("shared").await.unwrap();
        kept.push(guest.node().read_causal(crdt_core::Causal::encode));
        relay.close().await.unwrap();
    }
    assert!(kept[0] == kept[1] && kept[0].len() > 20, "{kept:?}");
}

/// A new document might be one that a relay has lost. So all of them have to meet before one votes; then two are enough.
/// Each client is linked with one relay only, and that of the reader has no vote itself.
#[tokio::test(flavor = "multi_thread")]
async fn relays_that_vote_confirm_an_edit_and_a_quorum_read_elsewhere_shows_it() {
    let folder = tempfile::tempdir().unwrap();
    let data = |number: usize| folder.path().join(number.to_string());
    let (mut listeners, mut peers, mut ids) = (Vec::new(), String::new(), Vec::new());
    for number in 0..3 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        peers +=
            &format!("[[peers]]\naddress = '{}'\ntokens = 'only relays know this'\n", listener.local_addr().unwrap());
        listeners.push(listener);
        let mut config = RelayConfig::default();
        config.data = data(number);
        ids.push(config.id().unwrap());
        assert_eq!(config.id().unwrap(), ids[number], "it stays");
    }
    let names: Vec<String> = ids.iter().map(ToString::to_string).collect();
    let addresses: Vec<String> = listeners.iter().map(|to| to.local_addr().unwrap().to_string()).collect();
    let start = |number: usize, listener| {
        let mut config = RelayConfig::parse(&format!("voters = {names:?}\n{peers}")).unwrap();
        config.data = data(number);
        let relay = Relay::new(config).unwrap();
        (relay.serve(listener), relay)
    };
    let client = || {
        let config =
            Config { voters: Some(Voters::new(ids.clone()).unwrap()), ..Config::new(ScopeId::named("shared")) };
        Node::<Board>::open(MemoryStorage::new(), config).unwrap()
    };
    let mut listeners = listeners.into_iter();
    let mut relays: Vec<_> = listeners.by_ref().take(2).enumerate().map(|(at, to)| start(at, to)).collect();
    let writer = client();
    let _link = websocket::connect(&writer, addresses[0].clone());
    let soon = Duration::from_millis(700);
    let unknown = writer.edit(|board| board.notes().entry("order").write("paid")).acked(Ack::Majority, soon).await;
    assert_matches!(&unknown, Err(AckError::Unknown { receipt, .. }) if receipt.by.is_empty());

    relays.extend(listeners.map(|to| start(2, to)));
    let long = Duration::from_secs(30);
    let sent = writer.edit(|board| board.notes().entry("order").write("sent")).acked(Ack::Majority, long).await;
    let (_, receipt) = sent.unwrap();
    assert!(receipt.by.len() == 2 && receipt.by.iter().all(|id| ids.contains(id)), "{receipt:?}");

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let _without_vote = start(3, listener);
    let reader = client();
    let _link = websocket::connect(&reader, address);
    let state = |board: &Board| board.notes().get("order").map(|note| note.values().len());
    let read = reader.read_at(Level::quorum().and(Level::bounded(long)), long, state).await.unwrap();
    assert_eq!((read.value, read.achieved.quorum.len()), (Some(1), 2));
    assert_eq!(note(&reader, "order").as_deref(), Some("sent"));
}

/// It dialled itself again and again, for each open document.
#[tokio::test(flavor = "multi_thread")]
async fn a_relay_that_finds_itself_among_its_peers_dials_itself_once() {
    let folder = tempfile::tempdir().unwrap();
    let (own, alias) =
        (TcpListener::bind("127.0.0.1:0").await.unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let peers = format!("[[peers]]\naddress = '{}'\ntokens = 'only relays know this'", alias.local_addr().unwrap());
    let mut config = RelayConfig::parse(&peers).unwrap();
    config.data = folder.path().to_owned();
    let (relay, address) = (Relay::new(config).unwrap(), own.local_addr().unwrap());
    let _service = relay.serve(own);
    let _first = relay.document("first").await.unwrap();
    let passed_on = async {
        let (mut near, _) = alias.accept().await?;
        tokio::io::copy_bidirectional(&mut near, &mut tokio::net::TcpStream::connect(address).await?).await
    };
    let _ = tokio::time::timeout(Duration::from_mins(1), passed_on).await.expect("the link ends");
    let is_quiet = async || tokio::time::timeout(Duration::from_millis(500), alias.accept()).await.is_err();
    assert!(is_quiet().await, "it tries again");
    let _second = relay.document("second").await.unwrap();
    assert!(is_quiet().await, "it tries for the next document");
}
