//! Writes a sample of all that a release stores and sends. `cargo xtask release add COMMIT native` builds it against that
//! release.
//!
//! Each file is packed with zlib.

#[path = "../common.rs"]
mod common;
mod data;
mod documents;
#[path = "../logs.rs"]
mod logs;
mod migrations;
mod nodes;
mod notebook;
mod packed;
mod replicas;
mod service;
mod touches;
mod whole;

use std::fs;
use std::path::{Path, PathBuf};

use crdt_sync::relay::{Relay, RelayConfig};

#[tokio::main]
async fn main() {
    let arguments: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let [checkout, to] = &arguments[..] else { panic!("usage: writer CHECKOUT FOLDER") };
    let folder = tempfile::tempdir().unwrap();
    std::env::set_current_dir(&folder).unwrap();
    data::write();
    replicas::write();
    notebook::write();
    whole::write();
    service::write();
    touches::write();
    migrations::write();
    migrations::write_with_missed_edits();
    packed::write();
    settings(checkout);
    relay().await;
    relay_with_snapshot().await;
    nodes::write().await;
    documents::write().await;
    // The release's own tests prove that it writes these: a frame of every kind.
    for (link, _) in common::LINKS {
        fs::copy(checkout.join(format!("crdt-sync/tests/golden/{link}.v1.txt")), format!("{link}.kinds")).unwrap();
    }
    pack(folder.path(), to);
}

/// The examples of the relay's manual, which has each setting.
fn settings(checkout: &Path) {
    let docs = checkout.join("docs");
    let folder = if docs.join("operation").exists() { docs.join("operation") } else { docs };
    let pages =
        [checkout.join("crdt-sync/RELAY.md"), folder.join("postgres.md")].map(|page| fs::read_to_string(page).unwrap());
    let blocks =
        pages.iter().flat_map(|page| page.split("```toml\n").skip(1)).filter_map(|rest| rest.split("```").next());
    save_list("settings", blocks.filter(|block| RelayConfig::parse(block).is_ok()).map(Vec::from));
}

async fn relay() {
    let relay = Relay::new(RelayConfig::parse("data = 'relay'").unwrap()).unwrap();
    let guest = relay.document(common::NAME).await.unwrap();
    guest.node().import(&fs::read("whole.parcel").unwrap()).unwrap().await.unwrap();
    relay.close().await.unwrap();
}

/// A relay that closes a document after so many keystrokes replaces them by a snapshot.
async fn relay_with_snapshot() {
    let relay = Relay::new(RelayConfig::parse("data = 'relay-snapshot'").unwrap()).unwrap();
    let guest = relay.document(common::NAME).await.unwrap();
    for _ in 0..300 {
        guest.node().edit(|document| document.text("body").push("a")).await.unwrap();
    }
    save("snapshot.state", guest.node().read_causal(crdt_core::Causal::encode));
    drop(guest);
    relay.close().await.unwrap();
}

fn save(name: &str, bytes: impl AsRef<[u8]>) {
    fs::write(name, bytes).unwrap();
}

/// Saves each item behind its length.
fn save_list(name: &str, items: impl IntoIterator<Item = Vec<u8>>) {
    let sized = |item: Vec<u8>| (item.len() as u32).to_be_bytes().into_iter().chain(item);
    save(name, items.into_iter().flat_map(sized).collect::<Vec<u8>>());
}

fn pack(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (path, name) = (entry.path(), entry.file_name());
        if path.is_dir() {
            pack(&path, &to.join(name));
        } else {
            let packed = miniz_oxide::deflate::compress_to_vec_zlib(&fs::read(path).unwrap(), 9);
            fs::write(to.join(format!("{}.z", name.display())), packed).unwrap();
        }
    }
}
