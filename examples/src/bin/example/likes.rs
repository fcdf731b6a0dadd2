//! Likes on three servers, with a count that says how old it may be.
//!
//! A reader wants a count that is at most half a second old. The server asks the others often enough to know, so the answer
//! costs no round trip. Then one server drops out. The count does not lie: it comes with a label.

use std::error::Error;
use std::net::TcpListener;
use std::time::Duration;

use crdt_examples::scratch::Scratch;
use crdt_sync::drive::{ReadError, blocking};
use crdt_sync::service::*;

/// Who likes the post. It is a set and not a number, so nobody counts twice.
type Likes = OrSet<String>;

const FRESH: Duration = Duration::from_millis(500);

pub(crate) fn main() -> Result<(), Box<dyn Error>> {
    let folder = Scratch::new("crdt-likes")?;
    let config = Config::new(ScopeId::named("likes of post 9"));
    let open = |server: &usize, config: &Config| {
        let store = RedbStorage::open(folder.path().join(format!("server {server}")))?;
        Node::<Likes>::open(store, config.clone())
    };

    // Each server is opened once to learn its id. From then on all of them know who is asked.
    let mut ids: Vec<ReplicaId> = Vec::new();
    for server in 1..=3 {
        let node = open(&server, &config)?;
        ids.push(node.id());
        node.close().wait()?;
    }
    let config = Config { voters: Some(Voters::new(ids)?), keep_fresh: Some(FRESH), ..config };
    let servers = [1, 2, 3].iter().map(|server| open(server, &config)).collect::<Result<Vec<_>, NodeError>>()?;

    servers[1].edit(|likes| likes.insert("ada")).wait()?;
    servers[2].edit(|likes| likes.insert("ben")).wait()?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let _listening = blocking::listen(&servers[0], listener)?;
    let _second = blocking::connect(&servers[1], address)?;
    let third = blocking::connect(&servers[2], address)?;
    // The links are about to come up, so the first count takes a moment.
    assert_eq!(count(&servers[0], Duration::from_secs(10))?, Count::Fresh(2));

    drop(third);
    servers[2].edit(|likes| likes.insert("cleo")).wait()?;
    std::thread::sleep(2 * FRESH);
    println!("server 3 drops out, where somebody else likes the post");
    assert_eq!(count(&servers[0], Duration::from_millis(50))?, Count::AtLeast(2));

    let _third = blocking::connect(&servers[2], address)?;
    println!("server 3 is back");
    assert_eq!(count(&servers[0], Duration::from_secs(10))?, Count::Fresh(3));
    Ok(())
}

#[derive(PartialEq, Debug)]
enum Count {
    Fresh(usize),
    AtLeast(usize),
}

/// Counts the likes, and shows the result.
fn count(server: &Node<Likes>, within: Duration) -> Result<Count, Box<dyn Error>> {
    match server.read_at(Level::bounded(FRESH), within, |likes| likes.len()).wait() {
        Ok(likes) => {
            println!("{} likes", likes.value);
            Ok(Count::Fresh(likes.value))
        }
        Err(ReadError::TooOld { best, .. }) => {
            println!("{} likes, or more: not all servers answer", best.value);
            Ok(Count::AtLeast(best.value))
        }
        Err(error) => Err(error.into()),
    }
}
