//! Votes, feeds, tokens, and the logs of engines and sequencers.

use crdt_core::Document;
use crdt_core::changes::Change;
use crdt_core::clocks::DotSet;
use crdt_sync::drive::Node;
use crdt_sync::drive::engine::ride;
use crdt_sync::feed::FeedCursor;
use crdt_sync::{Config, MemoryStorage, RedbStorage, Token, Voters};

use super::common::{config, id};
use super::logs::{LONG, quick};
use super::samples::{Samples, until};

fn voter(samples: &Samples) -> Node<Document> {
    let config = Config { voters: Some(Voters::new([id(1)]).unwrap()), feed_bytes_max: Some(1 << 20), ..config() };
    Node::open(RedbStorage::open(samples.in_place("voter")).unwrap(), config).unwrap()
}

/// Whether the name was free.
async fn claim(node: &Node<Document>, name: &'static str) -> bool {
    node.commit(LONG, move |document| Ok::<_, ()>(document.set("names").insert(name))).await.unwrap()
}

#[tokio::test]
async fn a_voter_keeps_its_promise_and_commits_on() {
    for samples in Samples::later() {
        let round = || {
            let vote = RedbStorage::look(samples.path("voter")).unwrap().slot.unwrap();
            u64::from_le_bytes(vote[2..10].try_into().unwrap())
        };
        let (promised, node) = (round(), voter(&samples));
        node.take_former_id();
        assert!(!claim(&node, "ada").await && claim(&node, "eve").await);
        node.close().await.unwrap();
        assert!((promised + 1..promised + (1 << 21)).contains(&round()), "{} after {promised}", round());
    }
}

#[tokio::test]
async fn a_feed_goes_on_from_its_cursor_and_a_session_from_its_token() {
    for samples in Samples::later() {
        let (node, cursor) =
            (voter(&samples), FeedCursor::from_bytes(samples.bytes("voter.cursor").try_into().unwrap()));
        assert_eq!(node.feed_acknowledged().unwrap(), cursor);
        let entries = node.feed_after(cursor, 100, LONG).await.unwrap().into_iter();
        let entries: Vec<_> = entries.map(|entry| (entry.cursor.to_bytes(), entry.dots, entry.changes)).collect();
        let written: Vec<([u8; 16], DotSet, Vec<Change>)> =
            serde_json::from_str(&samples.text("voter.feed.json")).unwrap();
        assert_eq!((entries.len(), entries), (2, written));

        let token: Token = samples.text("voter.token").parse().unwrap();
        let (reads, writes): (DotSet, DotSet) = serde_json::from_str(&samples.text("voter.token.json")).unwrap();
        assert!(*token.reads() == reads && *token.writes() == writes && !writes.is_empty());
        node.resume(token).unwrap().edit(LONG, |document| document.flag("resumed").enable()).await.unwrap();
    }
}

#[tokio::test]
async fn the_log_of_an_engine_is_read_from_its_start_and_from_a_stored_cursor() {
    for samples in Samples::later() {
        let messages = samples.log("engine.log").since(0);
        assert!([0, 1].iter().all(|kind| messages.iter().any(|(_, message)| message[1] == *kind)), "frames and pieces");
        let new = Node::<Document>::open(MemoryStorage::new(), config()).unwrap();
        let old = Node::<Document>::open(RedbStorage::open(samples.path("rider")).unwrap(), config()).unwrap();
        for (node, has_cursor) in [(new, false), (old, true)] {
            let riding = ride(&node, samples.log("engine.log"), quick()).unwrap();
            assert!(riding.caught_up(LONG).await);
            assert_eq!(node.read_causal(Clone::clone), samples.state("engine.state"));
            assert_eq!((riding.status().refused, riding.status().received_bytes == 0), (0, has_cursor));
        }
    }
}

#[tokio::test]
async fn the_entries_of_a_sequencer_bring_their_commits_and_causes() {
    for samples in Samples::later() {
        let (state, log) = (samples.state("sequencer.state"), samples.log("sequencer.log"));
        let node = Node::<Document>::open_with_sequencer(MemoryStorage::new(), config(), log).unwrap();
        until(|| node.read_causal(|here| *here == state)).await;
        assert!(!claim(&node, "ben").await && claim(&node, "eve").await);
    }
}
