//! One relay is the only voter, and its clients have none in their configuration.

use std::time::Duration;

use crdt_sync::consistency::LevelError;
use crdt_sync::drive::{CommitError, NodeError, ReadError, websocket};
use crdt_sync::sans_io::EditError;
use crdt_sync::{Ack, Level};

use super::relay::{board, relay};

const LONG: Duration = Duration::from_mins(1);

#[tokio::test(flavor = "multi_thread")]
async fn calls_wait_until_the_relay_has_said_whether_it_votes() {
    for (votes, settings) in [(true, ""), (false, "vote_alone = false")] {
        let folder = tempfile::tempdir().unwrap();
        let running = relay(folder.path(), settings).await;
        let client = || {
            let node = board("names");
            (websocket::connect(&node, running.address.clone()), node)
        };
        for is_first in [true, false] {
            let (_link, node) = client();
            let claimed = node.commit(LONG, |board| {
                if board.notes().get("ada").is_some() {
                    return Err("taken");
                }
                board.notes().entry("ada").write("mine");
                Ok(())
            });
            match claimed.await {
                Ok(()) if votes && is_first => {}
                Err(CommitError::Refused("taken")) if votes && !is_first => {}
                Err(CommitError::Node(NodeError::Refused(EditError::NoOrder))) if !votes => {}
                other => panic!("{other:?}"),
            }
        }
        let (_link, node) = client();
        let acked = node.edit(|board| board.notes().entry("bob").write("too")).acked(Ack::All, LONG);
        assert_eq!(acked.await.is_ok(), votes);

        let guest = running.relay.document("names").await.unwrap();
        for level in [Level::bounded(LONG), Level::quorum().and(Level::committed()), Level::linearizable()] {
            let (_link, node) = client();
            match node.read_at(level, LONG, |board| board.notes().len()).await {
                Ok(answer) if votes => assert_eq!(answer.value, 2),
                Err(ReadError::Level(LevelError::NoVoters)) if !votes => {}
                other => panic!("{other:?}"),
            }
            assert_eq!(guest.node().read_at(level, LONG, |_| ()).await.is_ok(), votes);
        }
        let guest = running.relay.document("of the server").await.unwrap();
        let committed = guest.node().commit(LONG, |data| {
            data.register("a").write("b");
            Ok::<_, ()>(())
        });
        assert_eq!(committed.await.is_ok(), votes);
    }
}
