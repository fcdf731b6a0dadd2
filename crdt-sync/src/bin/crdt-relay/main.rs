//! A server for browsers and other replicas: `crdt-relay [CONFIG.toml]`.

mod arguments;
mod documents;
mod file;
mod log;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod memory;
mod output;
mod signals;
mod status;
mod systemd;

use std::error::Error;
use std::io::{Write as _, stderr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::ArgMatches;
use crdt_sync::relay::{Relay, RelayConfig, RelayConfigError};
use tokio::net::TcpListener;
use tracing::{error, info, warn};

use self::arguments::USAGE;
use self::file::FileArgument;
use self::output::say;
use self::signals::{Signal, Signals};

/// A busy document holds a thread while it follows an engine. The limit on open documents bounds them, not this.
const THREADS_MAX: usize = 1 << 20;

/// Tunes the allocator before any thread starts, and then runs the command on a tokio runtime.
fn main() -> std::io::Result<ExitCode> {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    memory::fit_allocator(RelayConfig::default().memory_limit());
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().max_blocking_threads(THREADS_MAX).build()?;
    let code = runtime.block_on(command());
    // All is stored by now. A webhook that hangs is sent again after the next start.
    runtime.shutdown_timeout(std::time::Duration::from_secs(2));
    Ok(code)
}

async fn command() -> ExitCode {
    let Ok(given) = arguments::grammar().try_get_matches() else {
        let _ = writeln!(stderr(), "{USAGE}");
        return ExitCode::from(2);
    };
    let outcome = match given.subcommand().and_then(|(_, documents)| documents.subcommand()) {
        Some((command, given)) => manage(command, given),
        None if given.get_flag("help") => say!("{USAGE}").map_err(Box::from),
        None if given.get_flag("version") => say!("crdt-relay {}", env!("CARGO_PKG_VERSION")).map_err(Box::from),
        None if given.contains_id("check") => check(path(&given, "check")),
        None if given.contains_id("id") => id(path(&given, "id")),
        None => run(path(&given, "run")).await,
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(stderr(), "crdt-relay: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Carries out a command about documents or voters.
fn manage(command: &str, given: &ArgMatches) -> documents::Outcome {
    let config = read(path(given, "config"))?;
    let optional = |name| given.get_one::<String>(name).map(String::as_str);
    let word = |name| optional(name).expect("the grammar requires it");
    let file = || FileArgument::parse(word("file"));

    // Only these two begin a store. Any other command would take the wrong place for an empty one.
    if !matches!(command, "restore" | "replace") {
        config.require_store()?;
    }

    match command {
        "list" => documents::list(&config),
        "export" => documents::export(&config, word("document"), &file(), given.get_flag("hidden")),
        "delete" => Err(documents::WHICH_DELETION.into()),
        "delete-for-good" => documents::delete_for_good(&config, word("document")),
        "drop-copy" => documents::drop_copy(&config, word("document")),
        "check" => documents::check(&config, optional("document")),
        "rescue" => documents::rescue(&config, word("document")),
        "salvage" => documents::salvage(&config, word("document"), &file()),
        "backup" => documents::backup(&config, &file()),
        "restore" if given.get_flag("deletions") => documents::restore_deletions(&config, &file()),
        "restore" => match optional("as") {
            Some(name) => documents::restore_as(&config, &file(), word("document"), name),
            None => documents::restore(&config, &file(), optional("document")),
        },
        "replace" => replace_voter(&config, word("voter")),
        "rebuild" => documents::rebuild(&config),
        _ => unreachable!("the grammar has no other command"),
    }
}

fn replace_voter(config: &RelayConfig, id: &str) -> documents::Outcome {
    config.replace_voter(id.parse().map_err(|_| format!("{id:?} is no id: take one from the list `voters`"))?)?;
    say!("this relay is the voter {id} now: start it, and wait until /readyz says \"complete: yes\"")?;
    Ok(())
}

fn path<'a>(given: &'a ArgMatches, name: &str) -> Option<&'a Path> {
    given.get_one::<PathBuf>(name).map(PathBuf::as_path)
}

fn read(file: Option<&Path>) -> Result<RelayConfig, RelayConfigError> {
    RelayConfig::load(file)
}

fn check(file: Option<&Path>) -> Result<(), Box<dyn Error>> {
    let config = read(file)?;
    log::start(config.log);
    Relay::check(config)?;
    say!("the configuration is valid")?;
    Ok(())
}

fn id(file: Option<&Path>) -> Result<(), Box<dyn Error>> {
    say!("{}", read(file)?.id()?)?;
    Ok(())
}

/// Runs the relay with the configuration in `file`, and reloads that on each signal to do so. At a signal to stop, it
/// closes all documents and returns. A second such signal ends that wait with an error.
async fn run(file: Option<&Path>) -> Result<(), Box<dyn Error>> {
    let config = read(file)?;
    log::start(config.log);
    // Install the recorder before the first replica opens, as each registers its metrics then.
    let metrics = status::record()?;
    let mut signals = Signals::new()?;
    let address = config.address;
    let status = config.status;
    let secure = config.tls.is_some();
    // Allow for some open files besides the sockets.
    let files = config.sockets_max + 128;
    let relay = Relay::new(config)?;
    wait_for_store(&relay).await?;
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

/// The relay before this one may still be shutting down. Other faults of the store show at `/readyz`, as they may pass.
async fn wait_for_store(relay: &Relay) -> Result<(), &'static str> {
    let in_use = crdt_sync::store::StorageFault::InUse.to_string();
    for _ in 0..60 {
        if !relay.ready().await.is_err_and(|why| why.ends_with(&in_use)) {
            return Ok(());
        }
        tokio::time::sleep(std::time::Duration::from_millis(250)).await;
    }
    Err("another relay uses this data folder")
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
