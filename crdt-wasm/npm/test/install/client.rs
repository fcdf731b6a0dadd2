//! A user's program: it adds one like before the relay is killed and one afterwards, and prints the state at the end.

use std::time::Duration;

use crdt_sync::crdt_core::Document;
use crdt_sync::drive::{Node, websocket};
use crdt_sync::{Config, MemoryStorage, ScopeId};

const WITHIN: Duration = Duration::from_mins(2);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let node = Node::<Document>::open(MemoryStorage::new(), Config::new(ScopeId::named("board")))?;
    let _link = websocket::connect(&node, std::env::args().nth(1).ok_or("usage: client ADDRESS")?);
    let likes = |count| node.until(WITHIN, move |board| (board.counter("likes")?.value() == count).then_some(()));
    node.edit(|board| board.counter("likes").add(1)).await?;
    assert!(node.spread(1, WITHIN).await && likes(95).await?.is_some());
    println!("synced");
    std::io::stdin().read_line(&mut String::new())?;
    node.edit(|board| board.counter("likes").add(1)).await?;
    assert!(node.spread(1, WITHIN).await && likes(196).await?.is_some());
    println!("{:?}", node.read_causal(|state| state.encode()));
    Ok(())
}
