//! Serves the team workspace of `examples/web/workspace` and its relay, until Ctrl-C. `cargo xtask demo` starts it.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "a program that people start by hand")]

mod scenes;
mod site;

use std::error::Error;
use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::path::Path;
use std::process::ExitCode;
use std::{fs, io};

use crdt_sync::relay::{Audience, Relay, RelayApi, RelayConfig, RelayVersions};
use tokio::net::TcpListener;

const USAGE: &str = "\
usage: workspace-server PAGE DATA IP PORT

PAGE is the folder that Vite has built, and DATA that of the relay. With the IP 127.0.0.1 only this machine gets in; with
the address that it has on a network, whoever is there. If PORT is taken, it takes another.
A line on the standard input names the address of `market serve`, whose page then shows under /scenes/.";

/// The start of the names of its documents. A browser may still have to send those of an earlier data folder.
const PREFIX: &str = "workspace/";

#[tokio::main]
async fn main() -> ExitCode {
    match serve(&Vec::from_iter(std::env::args().skip(1))).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("workspace-server: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn serve(arguments: &[String]) -> Result<(), Box<dyn Error>> {
    let [page, data, host, port] = arguments else { return Err(USAGE.into()) };
    // The page tells browsers where the relay is, so an address that stands for all of them would lead nowhere.
    let host = host.parse().ok().filter(|host: &IpAddr| !host.is_unspecified()).ok_or(USAGE)?;
    let port = port.parse().map_err(|_| USAGE)?;
    let name = name(Path::new(data))?;

    let listener = TcpListener::bind((host, 0)).await?;
    let site = site::site(Path::new(page), listener.local_addr()?, &name)?.merge(scenes::scenes());
    let relay = Relay::new(relay_config(Path::new(data), &name))?;
    let service = relay.serve(listener);

    let listener = listen(host, port).await?;
    println!("page      http://{}/", listener.local_addr()?);
    axum::serve(listener, site).with_graceful_shutdown(interrupted()).await?;
    drop(service);
    Ok(relay.close().await?)
}

/// Opens the documents to whoever knows the name of the workspace, which is the token, and keeps their history.
fn relay_config(data: &Path, name: &str) -> RelayConfig {
    let mut relay = RelayConfig::default();
    (relay.data, relay.others, relay.wildcards) = (data.join("relay"), Some(false), Some(true));
    relay.documents.entry(format!("{PREFIX}*")).or_default().tokens.push(name.to_owned());
    // As in the workspace's `relay.toml`.
    let mut versions = RelayVersions::default();
    (versions.pause_seconds, versions.days_max, versions.erase) = (10, Some(30.0), Audience::Writers);
    (relay.api, relay.versions) = (Some(RelayApi::default()), Some(versions));
    relay
}

/// Reads the name of the workspace. A new folder gets a new one, so that browsers do not mix in what they have kept.
fn name(data: &Path) -> io::Result<String> {
    let file = data.join("document");
    if let Ok(name) = fs::read_to_string(&file) {
        return Ok(name);
    }
    let name = format!("team-{:016x}", RandomState::new().hash_one(data));
    fs::create_dir_all(data)?;
    fs::write(&file, &name)?;
    Ok(name)
}

/// Prefers the given port, as a browser keeps its data by address.
async fn listen(host: IpAddr, port: u16) -> io::Result<TcpListener> {
    match TcpListener::bind((host, port)).await {
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => TcpListener::bind((host, 0)).await,
        result => result,
    }
}

async fn interrupted() {
    // Without signals, the process is ended in another way.
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}
