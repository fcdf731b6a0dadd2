//! A market stall in browser tabs and native replicas: what `cargo xtask demo` shows under `/scenes/`.
//!
//! `market serve PAGE DATA` serves the page, with a relay and two replicas that vote, until Ctrl-C. Two more
//! relays serve the panel "What do you see?". For "Who comes first?" it starts itself three times as `market voter`.
//! `market terminal RELAY DOCUMENT` is one more replica, which does what it is told.
//! `market nats` plays a scene in which the stall rides on NATS and loses it.

use std::error::Error;
use std::hash::{BuildHasher as _, RandomState};
use std::io::{stdin, stdout};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crdt_examples::market::bank::Bank;
use crdt_examples::market::goods::Stall;
use crdt_examples::market::pair::Pair;
use crdt_examples::market::{seats, site, terminal, voter};
use crdt_examples::random::Random;
use crdt_sync::drive::tcp::{self, Security};
use crdt_sync::drive::websocket;
use crdt_sync::relay::{Relay, RelayConfig};
use crdt_sync::service::*;
use tokio::net::TcpListener;

const USAGE: &str = "\
usage: market serve PAGE DATA [--port N] [--listen IP] [--relay ADDRESS] [--quiet]
       market terminal RELAY DOCUMENT
       market nats                       (needs the feature `nats`, and nats-server)

serve: PAGE is the folder of the built page, DATA that of what is kept; with --relay it uses the one that listens there
instead of starting its own, and with --quiet nobody edits by themselves. Without --listen only this machine gets in;
with the address that it has on a network, whoever is there.";

const LIKE_EVERY: Duration = Duration::from_secs(10);

#[tokio::main]
pub(crate) async fn main() -> ExitCode {
    let arguments: Vec<String> = crate::arguments().collect();
    let outcome = match arguments.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        ["serve", page, data, options @ ..] => match Options::read(page, data, options) {
            Some(options) => serve(options).await,
            None => Err(USAGE.into()),
        },
        ["terminal", relay, document] => follow(relay, document).await,
        #[cfg(feature = "nats")]
        ["nats"] => crdt_examples::market::plug::play(stdout()).await,
        ["voter", config, document] => voter::vote(Path::new(config), document).await,
        _ => Err(USAGE.into()),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("market: {error}");
            ExitCode::FAILURE
        }
    }
}

struct Options {
    page: PathBuf,
    data: PathBuf,
    port: u16,
    /// Under which address of this machine page and relay are found.
    host: IpAddr,
    relay: Option<String>,
    quiet: bool,
}

impl Options {
    fn read(page: &str, data: &str, options: &[&str]) -> Option<Self> {
        let host = IpAddr::from([127, 0, 0, 1]);
        let mut read = Self { page: page.into(), data: data.into(), port: 0, host, relay: None, quiet: false };
        let mut options = options.iter();
        while let Some(option) = options.next() {
            match *option {
                "--port" => read.port = options.next()?.parse().ok()?,
                // The page tells browsers where the relay is: an address that stands for all of them leads nowhere.
                "--listen" => {
                    read.host = options.next()?.parse().ok().filter(|host: &IpAddr| !host.is_unspecified())?
                }
                "--relay" => read.relay = Some((*options.next()?).to_owned()),
                "--quiet" => read.quiet = true,
                _ => return None,
            }
        }
        Some(read)
    }
}

async fn serve(options: Options) -> Result<(), Box<dyn Error>> {
    std::fs::create_dir_all(&options.data)?;
    let document = document(&options.data)?;

    // Only servers may vote, so the replicas here show this. Pages never get it.
    let token = format!("{:016x}", RandomState::new().hash_one(&document));

    // The relay: a replica that knows no types, and keeps what everybody sends.
    let (relay, address) = match options.relay {
        Some(address) => (None, address),
        None => {
            let mut config = RelayConfig::default();
            config.data = options.data.join("relay");
            // Also on an address where others than this machine get in: these documents, for whoever knows their names.
            config.documents.entry(document.clone()).or_default().open = true;
            config.servers.push(token.clone());
            config.others = Some(false);
            let relay = Relay::new(config)?;
            let listener = TcpListener::bind((options.host, 0)).await?;
            let address = listener.local_addr()?.to_string();
            (Some((relay.serve(listener), relay)), address)
        }
    };

    // Two replicas in Rust, linked with it like any tab. They vote: each is opened once before, to learn its id.
    let open = |name: &str, voters: Option<Voters>| -> Result<Node<Stall>, Box<dyn Error>> {
        let store = RedbStorage::open(options.data.join(format!("{name}.redb")))?;
        Ok(Node::open(store, Config { voters, ..Config::new(ScopeId::named(&document)) })?)
    };
    let (mut natives, mut ids) = (Vec::new(), Vec::new());
    for name in ["Warehouse", "Kiosk"] {
        let node = open(name, None)?;
        // Nobody puts an older copy of a stall into this folder.
        node.take_former_id();
        ids.push(node.id());
        node.close().await?;
    }
    let voters = Voters::new(ids)?;
    for name in ["Warehouse", "Kiosk"] {
        let node = open(name, Some(voters.clone()))?;
        let link = match relay {
            Some(_) => websocket::connect_to(&node, websocket::Endpoint::new(&address)?.fixed_token(&token)),
            None => websocket::connect(&node, address.as_str()),
        };
        if !options.quiet {
            tokio::spawn(like_now_and_then(node.clone()));
        }
        natives.push((node, link));
    }

    // To commit, voters need a link with each other.
    let [(warehouse, _), (kiosk, _)] = &natives[..] else { unreachable!("both were opened") };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let connection = tcp::connect(kiosk, listener.local_addr()?.to_string(), Security::Plain);
    let between_voters = (connection, tcp::listen(warehouse, listener, Security::Plain));

    let pair = Pair::start(&options.data, options.host, format!("{document}-board")).await?;
    if !options.quiet {
        pair.add_fan()?;
    }

    let bank = Bank::new(&options.data, options.host, format!("{document}-bank")).await?;
    (0..bank.voters.len()).try_for_each(|voter| bank.run(voter, true))?;

    // The page. What is shown last is the one address that people need.
    let listener = listen(options.host, options.port).await?;
    let site = site::site(&options.page, &address, &document, voters.ids(), &pair, bank.into())?;
    let site = site.merge(seats::seats(warehouse.clone()));
    println!("relay     ws://{address}  document {document}");
    println!("page      http://{}/", listener.local_addr()?);
    axum::serve(listener, site).with_graceful_shutdown(interrupted()).await?;

    drop(between_voters);
    pair.close().await?;
    for (node, link) in natives {
        drop(link);
        node.close().await?;
    }
    if let Some((service, relay)) = relay {
        drop(service);
        relay.close().await?;
    }
    Ok(())
}

/// On the port that was asked for, so that the browser finds what it kept for this address; on another if it is taken.
async fn listen(host: IpAddr, port: u16) -> std::io::Result<TcpListener> {
    match TcpListener::bind((host, port)).await {
        Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => TcpListener::bind((host, 0)).await,
        result => result,
    }
}

async fn interrupted() {
    // Where signals can't be had, the process is ended in another way.
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// The name of the document: drawn with the folder, as what a browser kept of another stall is none of this one's.
fn document(data: &Path) -> std::io::Result<String> {
    let file = data.join("document");
    if let Ok(name) = std::fs::read_to_string(&file) {
        return Ok(name);
    }
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
    let name = format!("stall-{:08x}", Random::new(nanos as u64).draw() >> 32);
    std::fs::write(&file, &name)?;
    Ok(name)
}

/// Gives the reads at each level something to miss.
async fn like_now_and_then(node: Node<Stall>) {
    while node.try_edit(|stall| stall.likes().increment(1)).is_ok() {
        tokio::time::sleep(LIKE_EVERY).await;
    }
}

async fn follow(relay: &str, document: &str) -> Result<(), Box<dyn Error>> {
    let node = Node::<Stall>::open(MemoryStorage::new(), Config::new(ScopeId::named(document)))?;
    Ok(terminal::obey(&node, relay, stdin().lock(), stdout().lock())?)
}
