//! Two devices keep a note on disk, and sync it through a relay: `cargo run --example documents`.
#![allow(clippy::print_stdout, reason = "a program's result belongs on the standard output")]

use std::error::Error;
use std::time::Duration;

use crdt_sync::app::*;
use crdt_sync::relay::{Relay, RelayConfig};
use tokio::net::TcpListener;

const PATIENCE: Duration = Duration::from_secs(30);

#[derive(Clone, Default, Crdt)]
struct Note {
    title: Text,
    likes: Counter,
    /// Keeps the fields that other programs add.
    #[crdt(unknown)]
    unknown: Document,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let folder = tempfile::tempdir()?;

    // The relay is usually a program of its own, `crdt-relay`.
    let mut config = RelayConfig::default();
    config.data = folder.path().join("relay");
    let relay = Relay::new(config)?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("ws://{}", listener.local_addr()?);
    let _serving = relay.serve(listener);

    // An edit is on the device's disk when it returns. `synced` also waits for the relay.
    let phone = Documents::new(folder.path().join("phone"), Endpoint::new(&url)?)?;
    let on_phone = phone.open::<Note>("plan").await?;
    on_phone.edit(|note, _| note.title().update("Plan for May")).await?;
    on_phone.synced(PATIENCE).await?;

    let laptop = Documents::new(folder.path().join("laptop"), Endpoint::new(&url)?)?;
    let on_laptop = laptop.open::<Note>("plan").await?;
    on_laptop.edit(|note, _| note.likes().add(1)).await?;
    on_laptop.synced(PATIENCE).await?;
    println!("the laptop shows {}", on_laptop.to_json());
    assert_eq!(on_laptop.to_json()["title"], "Plan for May");

    relay.close().await?;
    Ok(())
}

#[test]
fn it_runs_to_its_end() {
    main().unwrap();
}
