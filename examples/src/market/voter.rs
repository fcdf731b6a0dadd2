//! A relay that votes, in a process of its own, so that it can really be killed.

use std::error::Error;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use crdt_sync::relay::{Relay, RelayConfig};
use tokio::net::TcpListener;

/// The process. Dropping it kills it, and leaves it no time to save anything.
pub(super) struct Voter(Child);

impl Voter {
    /// Starts this program once more, as `market voter`. Blocks until it says where it listens.
    pub(super) fn start(config: &Path, document: &str) -> io::Result<(Self, SocketAddr)> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["market", "voter"]).arg(config).arg(document).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut voter = Self(command.spawn()?);
        let mut line = String::new();
        BufReader::new(voter.0.stdout.take().expect("its output is piped")).read_line(&mut line)?;
        let failed = |_| io::Error::other(format!("the voter of {} did not start", config.display()));
        Ok((voter, line.trim().parse().map_err(failed)?))
    }
}

impl Drop for Voter {
    fn drop(&mut self) {
        // It may have ended already, as after Ctrl-C.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// What the process does. It ends with its input, so it does not outlive a parent that is killed.
pub async fn vote(config: &Path, document: &str) -> Result<(), Box<dyn Error>> {
    let mut config = RelayConfig::read(config)?;
    config.documents.entry(document.to_owned()).or_default().open = true;
    config.others = Some(false);
    let relay = Relay::new(config)?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    // With a guest in the document, the relays link before the first tab comes.
    let _open = (relay.serve(listener), relay.document(document).await?);
    writeln!(io::stdout(), "{address}")?;
    tokio::task::spawn_blocking(|| io::copy(&mut io::stdin(), &mut io::sink())).await??;
    Ok(())
}
