//! A server for browsers and other replicas: `crdt-relay [CONFIG.toml]`.

mod documents;
mod log;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod memory;
mod output;
mod signals;
mod status;
mod systemd;

use std::error::Error;
use std::io::{Write as _, stderr};
use std::path::Path;
use std::process::ExitCode;

use crdt_sync::drive::relay::{Relay, RelayConfig, RelayConfigError};
use tokio::net::TcpListener;
use tracing::{error, info, warn};

use self::output::say;
use self::signals::{Signal, Signals};

const USAGE: &str = "\
usage: crdt-relay [CONFIG.toml]             runs the relay
       crdt-relay --check [CONFIG.toml]     checks the configuration, with its certificates and keys
       crdt-relay --id [CONFIG.toml]        prints the id of the relay, for the list of voters
       crdt-relay documents COMMAND … [--config CONFIG.toml]
                  list                      lists id, size in bytes, time since the last change, and name
                  export DOCUMENT FILE      writes a document to a new file, or to standard output if FILE is -
                  delete DOCUMENT           deletes a document
                  check [DOCUMENT]          checks one document, or all, for damage
                  rescue DOCUMENT           sets a damaged document aside, and starts an empty one that peers fill
                  salvage DOCUMENT FILE     after that, adds the intact entries of the damaged FILE that no peer had

DOCUMENT is the name or the id of a document.

Without CONFIG.toml, the relay listens on 127.0.0.1:8787, stores documents in ./crdt-relay-data, and accepts every
client on this computer.

Signals: SIGTERM and SIGINT shut the relay down properly. SIGHUP reloads tokens, certificates and limits.";

/// Each connection that waits for a busy document holds a thread. The limit on sockets bounds them, not this.
const THREADS_MAX: usize = 1 << 20;

fn main() -> std::io::Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().max_blocking_threads(THREADS_MAX).build()?;
    Ok(runtime.block_on(command()))
}

async fn command() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let outcome = match words.as_slice() {
        ["--help" | "-h"] => say!("{USAGE}").map_err(Box::from),
        ["--version" | "-V"] => say!("crdt-relay {}", env!("CARGO_PKG_VERSION")).map_err(Box::from),
        ["--check", file @ ..] if file.len() < 2 => check(file.first().map(Path::new)),
        ["--id", file @ ..] if file.len() < 2 => id(file.first().map(Path::new)),
        ["documents", command @ ..] => match manage(command) {
            Some(outcome) => outcome,
            None => return misused(),
        },
        [] => run(None).await,
        [file] if !file.starts_with('-') => run(Some(Path::new(file))).await,
        _ => return misused(),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(stderr(), "crdt-relay: {error}");
            ExitCode::FAILURE
        }
    }
}

fn misused() -> ExitCode {
    let _ = writeln!(stderr(), "{USAGE}");
    ExitCode::from(2)
}

/// Carries out a command about documents; none if there is no such command.
fn manage(command: &[&str]) -> Option<documents::Outcome> {
    let (command, file) = match command {
        [command @ .., "--config", file] => (command, Some(Path::new(*file))),
        command => (command, None),
    };
    let with = |f: &dyn Fn(&RelayConfig) -> documents::Outcome| {
        Some(read(file).map_err(Box::from).and_then(|config| f(&config)))
    };
    match command {
        ["list"] => with(&documents::list),
        ["export", document, to] => with(&|config| documents::export(config, document, to)),
        ["delete", document] => with(&|config| documents::delete(config, document)),
        ["check"] => with(&|config| documents::check(config, None)),
        ["check", document] => with(&|config| documents::check(config, Some(document))),
        ["rescue", document] => with(&|config| documents::rescue(config, document)),
        ["salvage", document, file] => with(&|config| documents::salvage(config, document, file)),
        _ => None,
    }
}

fn read(file: Option<&Path>) -> Result<RelayConfig, RelayConfigError> {
    file.map_or_else(|| Ok(RelayConfig::default()), RelayConfig::read)
}

fn check(file: Option<&Path>) -> Result<(), Box<dyn Error>> {
    Relay::check(read(file)?)?;
    say!("the configuration is valid")?;
    Ok(())
}

fn id(file: Option<&Path>) -> Result<(), Box<dyn Error>> {
    say!("{}", read(file)?.id()?)?;
    Ok(())
}

async fn run(file: Option<&Path>) -> Result<(), Box<dyn Error>> {
    let config = read(file)?;
    log::start(config.log);
    // Before the first replica, as each registers its numbers when it is opened.
    let metrics = status::record()?;
    let mut signals = Signals::new()?;
    let (address, status, secure) = (config.address, config.status, config.tls.is_some());
    // Each open document has its store and the marker beside it.
    let files = config.sockets_max + 2 * config.documents_open_max + 64;
    let relay = Relay::new(config)?;
    allow_files(files);
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    memory::keep_giving_back();
    let listener = listen(address).await?;
    let scheme = if secure { "wss" } else { "ws" };
    say!("listening on {scheme}://{}", listener.local_addr()?)?;
    if let Some(address) = status {
        let listener = listen(address).await?;
        say!("status on http://{}", listener.local_addr()?)?;
        tokio::spawn(status::serve(listener, relay.clone(), metrics));
    }
    let service = relay.serve(listener);
    systemd::ready();
    while let Signal::Reload = signals.next().await {
        systemd::reloading();
        match read(file).and_then(|config| relay.reload(config)) {
            Ok(()) => info!("the configuration was reloaded"),
            Err(error) => error!(%error, "the new configuration can't be used, so the relay keeps the old one"),
        }
        systemd::ready();
    }
    info!("shutting down");
    systemd::stopping();
    let closed = tokio::select! {
        closed = relay.close() => closed,
        Signal::Stop = signals.next() => return Err("stopped before all documents were closed".into()),
    };
    drop(service);
    closed?;
    say!("closed")?;
    Ok(())
}

async fn listen(address: std::net::SocketAddr) -> Result<TcpListener, String> {
    TcpListener::bind(address).await.map_err(|error| format!("{address}: {error}"))
}

/// Lets the program open as many files as the system allows it: sockets are files, too.
fn allow_files(needed: usize) {
    let allowed = rlimit::increase_nofile_limit(u64::MAX).unwrap_or(u64::MAX);
    if allowed < needed as u64 {
        warn!(allowed, needed, "the system allows fewer open files than the configuration needs: raise `ulimit -n`");
    }
}
