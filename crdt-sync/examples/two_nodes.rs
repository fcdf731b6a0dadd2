//! Two nodes edit one set, and sync over TCP without an async runtime: `cargo run --example two_nodes`.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use std::error::Error;
use std::net::TcpListener;
use std::time::Duration;

use crdt_sync::drive::blocking;
use crdt_sync::service::*;

const PATIENCE: Duration = Duration::from_secs(30);

fn main() -> Result<(), Box<dyn Error>> {
    // A real device would keep its replica in a file, with `RedbStorage::open(path)`.
    let open = || Node::<OrSet<String>>::open(MemoryStorage::new(), Config::new(ScopeId::named("groceries")));
    let phone = open()?;
    let laptop = open()?;

    // Edits need no link.
    phone.edit(|set| set.insert("milk")).wait()?;
    laptop.edit(|set| set.insert("eggs")).wait()?;

    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let _listening = blocking::listen(&laptop, listener)?;
    let _connection = blocking::connect(&phone, address)?;

    // `spread` waits until so many peers have the edits of this node.
    assert!(phone.spread(1, PATIENCE).wait() && laptop.spread(1, PATIENCE).wait());
    for (name, node) in [("phone", &phone), ("laptop", &laptop)] {
        let mut groceries: Vec<String> = node.read(|set| set.iter().cloned().collect());
        groceries.sort();
        println!("{name}: {groceries:?}");
        assert_eq!(groceries, ["eggs", "milk"]);
    }
    Ok(())
}

#[test]
fn it_runs_to_its_end() {
    main().unwrap();
}
