//! Five nodes find each other through one address, and count together: `cargo run --example gossip`.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use std::error::Error;
use std::time::Duration;

use crdt_sync::service::*;
use tokio::net::TcpListener;

const NODES: usize = 5;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut nodes = Vec::new();
    let mut services = Vec::new();
    let mut seed: Option<String> = None;
    for _ in 0..NODES {
        let node = Node::<Counter>::open(MemoryStorage::new(), Config::new(ScopeId::named("requests")))?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;

        // Each node is told only the address of the first one. It takes part until the two services are dropped.
        let listening = listen(&node, listener, Security::Plain);
        let members = join(&node, Membership::new(address, seed.clone()), Security::Plain);
        seed.get_or_insert(address.to_string());

        node.edit(|requests| requests.add(1)).await?;
        nodes.push(node);
        services.push((listening, members));
    }

    for (number, node) in nodes.iter().enumerate() {
        let all_arrived = async {
            while node.read(Counter::value) < NODES as i128 {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(30), all_arrived).await?;
        println!("node {number} has counted {} requests", node.read(Counter::value));
    }
    Ok(())
}

#[test]
fn it_runs_to_its_end() {
    main().unwrap();
}
