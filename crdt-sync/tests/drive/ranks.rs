//! Clients of a relay that take what is not theirs: a vote, a user's id, all places, or another document's id.

use std::assert_matches;
use std::path::Path;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_sync::access::RefuseReason;
use crdt_sync::drive::{AckError, CommitError, Node, NodeError};
use crdt_sync::relay::RelayConfig;
use crdt_sync::sans_io::{EditError, Now, Replica};
use crdt_sync::store::{Loaded, Storage as _};
use crdt_sync::{Ack, Config, Event, MemoryStorage, ScopeId, Voters};
use futures_util::SinkExt as _;
use serde_json::json;
use tokio_tungstenite::tungstenite::Message;

use super::elected::{Electorate, LONG, SERVER};
use super::relay::{Board, closed, closed_after, connect_as, entered, greeted, note, opening, relay, until};
use super::rights::{SECRET, sign};

const TOKENS: &str = "[documents.shared]\ntokens = 'write'\nreaders = 'read'\n";

fn node_as(id: ReplicaId, voters: &[ReplicaId]) -> Node<Board> {
    let config = Config { voters: Voters::new(voters.to_vec()).ok(), ..Config::new(ScopeId::named("shared")) };
    let mut replica = Replica::<Board>::open(Loaded::default(), config.clone(), id, [0; 32], Now::default()).unwrap();
    let mut store = MemoryStorage::new();
    store.commit(&[replica.poll_persist().unwrap().batch]).unwrap();
    let node = Node::open(store, config).unwrap();
    assert_eq!(node.id(), id);
    node
}

async fn commit(node: &Node<Board>) -> Result<(), CommitError<()>> {
    node.commit(LONG, |board| {
        board.votes().entry("commits").add(1);
        Ok(())
    })
    .await
}

fn signed_tokens(folder: &Path) -> String {
    std::fs::write(folder.join("key"), SECRET).unwrap();
    format!("[signed_tokens]\nalgorithm = 'HS256'\nkey = '{}'\n", folder.join("key").display())
}

fn token_of(user: &str) -> String {
    sign(&json!({ "exp": 16_725_225_600_u64, "sub": user, "documents": "shared", "access": "write" }))
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_under_the_ids_of_voters_are_refused_and_commits_go_on() {
    let mut cluster = Electorate::new(3).await;
    let later = ReplicaId::from_u128(9);
    cluster.lines = format!("later_voters = ['{later}']\n{}{TOKENS}", cluster.lines);
    let _relays: Vec<_> = (0..3).map(|at| cluster.start(at)).collect();
    let link = |node: &Node<Board>, at: usize, token| connect_as(node, &cluster.addresses[at], token);
    let [writer, reader] = [50, 51].map(|id| node_as(ReplicaId::from_u128(id), &cluster.ids));
    let _links = [link(&writer, 2, "write"), link(&reader, 2, "read")];
    let forbidden = commit(&reader).await;
    assert_matches!(forbidden, Err(CommitError::Node(NodeError::Refused(EditError::Forbidden))));
    commit(&writer).await.unwrap();
    for (voter, at, token) in [(0, 0, "read"), (1, 1, "read"), (0, 2, "write"), (1, 2, "write"), (3, 2, "write")] {
        let double = node_as(*cluster.ids.get(voter).unwrap_or(&later), &[]);
        double.edit(|board| board.notes().entry("forged").write("x")).await.unwrap();
        let (mut events, _link) = (double.subscribe(), link(&double, at, token));
        let is_refusal = |event| {
            matches!(event, Some(Event::Incompatible { reason: RefuseReason::Forbidden | RefuseReason::IdInUse, .. }))
        };
        tokio::time::timeout(LONG, async { while !is_refusal(events.next().await) {} }).await.expect("it is refused");
    }
    commit(&writer).await.unwrap();
    assert_eq!(note(&writer, "forged"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voter_that_is_no_relay_needs_the_rank_of_a_server() {
    for (line, token, counts) in [("", "write", false), ("", SERVER, true), ("trust_writers = true", "write", true)] {
        let (folder, ids) = (tempfile::tempdir().unwrap(), [1, 2].map(ReplicaId::from_u128));
        let running = relay(folder.path(), &format!("{line}\nservers = '{SERVER}'\n{TOKENS}")).await;
        let [voter, client] = ids.map(|id| node_as(id, &ids[..1]));
        let _links =
            [(&voter, token), (&client, "write")].map(|(node, token)| connect_as(node, &running.address, token));
        client.edit(|board| board.notes().entry("order").write("new")).await.unwrap();
        until(|| note(&voter, "order").is_some()).await;
        let within = if counts { LONG } else { Duration::from_millis(500) };
        let acked = client.edit(|board| board.notes().entry("order").write("paid")).acked(Ack::Majority, within).await;
        assert!(
            if counts { acked.is_ok() } else { matches!(acked, Err(AckError::Unknown { .. })) },
            "{line} {token}: {acked:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_without_peers_takes_commits_to_voters_that_are_no_relays() {
    let (folder, ids) = (tempfile::tempdir().unwrap(), [1, 2].map(ReplicaId::from_u128));
    let running = relay(folder.path(), &format!("voters = ['{}']\nservers = '{SERVER}'\n{TOKENS}", ids[0])).await;
    let [voter, client] = ids.map(|id| node_as(id, &ids[..1]));
    let _links = [(&voter, SERVER), (&client, "write")].map(|(node, token)| connect_as(node, &running.address, token));
    commit(&client).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_stays_with_its_first_user_and_the_next_one_gets_another() {
    let (folder, id) = (tempfile::tempdir().unwrap(), ReplicaId::from_u128(7));
    let device = node_as(id, &[]);
    for (user, keeps_id) in [("alice", true), ("alice", true), ("bob", false)] {
        let running = relay(folder.path(), &signed_tokens(folder.path())).await;
        device.edit(|board| board.notes().entry(user).write("offline")).await.unwrap();
        let link = connect_as(&device, &running.address, token_of(user));
        assert!(device.spread(1, LONG).await, "no edit is lost");
        assert_eq!(device.id() == id, keeps_id, "{user}");
        drop(link);
        running.relay.close().await.unwrap();
    }
}

#[tokio::test]
async fn a_full_document_says_so_and_keeps_places_for_writers_and_servers() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), &format!("document_sockets_max = 4\nservers = '{SERVER}'\n{TOKENS}")).await;
    let mut inside = Vec::new();
    for (token, places, reason) in
        [("read", 3, "too many readers"), ("write", 1, "too many connections to this document")]
    {
        for _ in 0..places {
            inside.push(entered(&running.address, Some(token), "shared").await);
        }
        let (mut socket, _) = greeted(&running.address, "ws://relay/").await.unwrap();
        socket.send(Message::Text(token.into())).await.unwrap();
        socket.send(opening("shared")).await.unwrap();
        let (code, why) = closed(&mut socket).await;
        assert!(code == 1013 && why.contains(reason), "{code} {why}");
    }
    let _server = entered(&running.address, Some(SERVER), "shared").await;
    inside.remove(0);
    until(|| running.relay.connections() == 4).await;
    entered(&running.address, Some("read"), "shared").await;
}

/// No two names with one id are known. So the test gives the stored document another name.
#[tokio::test(flavor = "multi_thread")]
async fn a_token_does_not_open_a_document_with_the_same_id_and_another_name() {
    let mut cluster = Electorate::new(3).await;
    let lines = signed_tokens(cluster.folder.path());
    cluster.lines = cluster.lines.replace("others = true", "") + &lines;
    let relays: Vec<_> = (0..3).map(|at| cluster.start(at)).collect();
    let client = node_as(ReplicaId::from_u128(50), &cluster.ids);
    let link = connect_as(&client, &cluster.addresses[0], token_of("alice"));
    client.edit(|board| board.notes().entry("secret").write("x")).acked(Ack::All, LONG).await.unwrap();
    drop(link);
    relays[1].1.close().await.unwrap();

    // This relay has had no client, and knows the name from its peer.
    let data = cluster.folder.path().join("1");
    let mut config = RelayConfig::default();
    config.data = data.clone();
    assert_eq!(config.kept().unwrap()[0].name.as_deref(), Some("shared"));
    // Earlier releases kept the name in this file, which still counts.
    let claims = data.join(format!("{}.claims", ScopeId::named("shared")));
    for (content, code) in [(r#"{"name":"another"}"#, 4001), ("{", 1011)] {
        std::fs::write(&claims, content).unwrap();
        let running = relay(&data, &lines).await;
        assert_eq!(
            closed_after(&running.address, vec![Message::Text(token_of("bob").into()), opening("shared")]).await,
            code
        );
    }
    config.kept().unwrap().remove(0).drop_copy().unwrap();
    assert!(!claims.exists());
}
