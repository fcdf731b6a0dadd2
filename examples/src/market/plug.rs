//! The stall over NATS. Somebody pulls the plug of the server, and its disk is lost, too.
//!
//! ```text
//!   Warehouse ══ direct link, from the second act on ══ Kiosk         Van
//!       └──────────────────────── NATS ───────────────────┴────────────┘
//! ```

use std::error::Error;
use std::io::{self, Write};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crdt_sync::drive::engine::{self, Nats, Ride};
use crdt_sync::drive::{Node, blocking};
use crdt_sync::{Config, MemoryStorage, ScopeId};

use super::goods::Stall;
use crate::scratch::Scratch;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// Plays the scene. It fails unless each replica shows the right stock after each act, and all end with the same bytes.
pub async fn play(mut out: impl Write) -> Outcome {
    let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
    let server = Server::start(port)?;
    let join = || -> Outcome<_> {
        let node = Node::<Stall>::open(MemoryStorage::new(), Config::new(ScopeId::named("stall")))?;
        let riding = engine::ride(&node, Nats::new(&format!("nats://127.0.0.1:{port}"))?, Ride::default())?;
        Ok((node, riding))
    };
    let riders = [join()?, join()?, join()?];
    let all @ [warehouse, kiosk, van] = riders.each_ref().map(|(node, _)| node);

    writeln!(out, "1. Three replicas know only NATS. The warehouse brings 24 loaves, and the kiosk sells 4.")?;
    warehouse.try_edit(|stall| stall.loaves().increment(24))?.await?;
    sell(kiosk, 4).await?;
    show(all, [20, 20, 20], &mut out).await?;

    writeln!(out, "2. Warehouse and kiosk get a direct link. NATS is killed, and its store is deleted.")?;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let _link = (blocking::listen(warehouse, listener)?, blocking::connect(kiosk, address)?);
    drop(server);
    writeln!(out, "   The kiosk sells 3, and the warehouse sees it. The van has no link, and sells 5 on its own.")?;
    sell(kiosk, 3).await?;
    sell(van, 5).await?;
    show(all, [17, 17, 15], &mut out).await?;

    writeln!(out, "3. An empty NATS starts. The replicas fill it again.")?;
    let _server = Server::start(port)?;
    show(all, [12, 12, 12], &mut out).await?;
    let bytes = |node: &Node<Stall>| node.read_causal(crdt_core::Causal::encode);
    if all.iter().any(|node| bytes(node) != bytes(van)) {
        return Err("the replicas have different bytes".into());
    }
    Ok(writeln!(out, "No sale is lost, and all three have the same bytes.")?)
}

async fn sell(node: &Node<Stall>, loaves: u64) -> Outcome {
    Ok(node.try_edit(|stall| stall.loaves().decrement(loaves))?.await?)
}

/// Waits until each replica has its number of loaves in stock.
async fn show(nodes: [&Node<Stall>; 3], loaves: [i128; 3], out: &mut impl Write) -> Outcome {
    let start = Instant::now();
    for ((name, node), loaves) in ["Warehouse", "Kiosk", "Van"].into_iter().zip(nodes).zip(loaves) {
        let right = node.until(Duration::from_mins(1), |stall| (stall.loaves().value() == loaves).then_some(()));
        right.await?.ok_or(format!("{name} does not get to {loaves} loaves"))?;
        writeln!(out, "     {name:<9}  {loaves} loaves  after {} ms", start.elapsed().as_millis())?;
    }
    Ok(())
}

/// A `nats-server` with an empty store. Dropping it kills the process and deletes the store.
struct Server {
    process: Child,
    _store: Scratch,
}

impl Server {
    fn start(port: u16) -> io::Result<Self> {
        let (store, mut command) = (Scratch::new("crdt-nats")?, Command::new("nats-server"));
        command
            .args(["-js", "-a", "127.0.0.1", "-p", &port.to_string(), "-sd"])
            .arg(store.path())
            .stderr(Stdio::null());
        let process = command.spawn().map_err(|error| io::Error::other(format!("can't start nats-server: {error}")))?;
        Ok(Self { process, _store: store })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = (self.process.kill(), self.process.wait());
    }
}
