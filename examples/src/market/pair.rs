//! The two relays of the scene "What do you see?". They are peers, and the voters of one small document.
//!
//! ```text
//!   tab ──► relay A ◄── slow cable ── plug ──► relay B ◄── a fan
//! ```
//! The document is not the stall. Tabs keep the stall and pass it to each other, so they would carry edits around the cable.

use std::error::Error;
use std::hash::{BuildHasher as _, RandomState};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crdt_core::{GCounter, GSet};
use crdt_sync::drive::tcp::Service;
use crdt_sync::drive::{Node, NodeError, websocket};
use crdt_sync::relay::{Guest, Relay, RelayConfig};
use crdt_sync::{Config, MemoryStorage, ScopeId, Voters};
use tokio::net::TcpListener;

use super::cable::Cable;

const LIKE_EVERY: Duration = Duration::from_secs(2);

crdt_core::fields! {
    /// The document, the same as `examples/page/visit.ts` declares.
    pub struct Board {
        /// Everybody's likes.
        likes: GCounter,
        /// A name for each order.
        orders: GSet<String>,
    }
}

/// Two relays that run.
pub struct Pair {
    /// The name of their document.
    pub document: String,
    /// Where clients find relay A and relay B.
    pub addresses: [SocketAddr; 2],
    /// Both of them.
    pub voters: Voters,
    /// The only link between them.
    pub cable: Cable,
    relays: Vec<(Arc<Relay>, Service, Guest)>,
}

impl Pair {
    /// Starts both on this address. Each has a folder of its own in `data`.
    pub async fn start(data: &Path, host: IpAddr, document: String) -> Result<Self, Box<dyn Error>> {
        let listeners = [TcpListener::bind((host, 0)).await?, TcpListener::bind((host, 0)).await?];
        let addresses = [listeners[0].local_addr()?, listeners[1].local_addr()?];
        let cable = Cable::plugged();
        // It opens every document, so nobody may guess it. The operating system draws the keys of this hash.
        let token = format!("{:016x}", RandomState::new().hash_one(&document));
        let mut configs = Vec::new();
        for (folder, peer) in [("relay-a", addresses[1]), ("relay-b", addresses[0])] {
            let peer = cable.lead_to(peer).await?;
            let mut config = RelayConfig::parse(&format!("[[peers]]\naddress = '{peer}'\ntokens = '{token}'"))?;
            config.data = data.join(folder);
            config.documents.entry(document.clone()).or_default().open = true;
            config.others = Some(false);
            configs.push(config);
        }
        let voters = Voters::new([configs[0].id()?, configs[1].id()?])?;
        let mut relays = Vec::new();
        for (mut config, listener) in configs.into_iter().zip(listeners) {
            config.voters = Some(voters.clone());
            let relay = Relay::new(config)?;
            // With a guest in the document, the relays link before the first tab comes.
            let (service, guest) = (relay.serve(listener), relay.document(&document).await?);
            relays.push((relay, service, guest));
        }
        Ok(Self { document, addresses, voters, cable, relays })
    }

    /// Starts a client of relay B that likes again and again. So the count at relay A falls behind without the cable.
    pub fn add_fan(&self) -> Result<(), NodeError> {
        let fan = Node::<Board>::open(MemoryStorage::new(), Config::new(ScopeId::named(&self.document)))?;
        let address = self.addresses[1].to_string();
        tokio::spawn(async move {
            let _link = websocket::connect(&fan, address);
            while fan.try_edit(|board| board.likes().increment(1)).is_ok() {
                tokio::time::sleep(LIKE_EVERY).await;
            }
        });
        Ok(())
    }

    /// Writes the last edits, and ends both.
    pub async fn close(self) -> Result<(), NodeError> {
        for (relay, service, guest) in self.relays {
            drop((service, guest));
            relay.close().await?;
        }
        Ok(())
    }
}
