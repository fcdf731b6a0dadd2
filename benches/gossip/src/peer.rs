//! One node of each system, behind the same few calls.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use chitchat::transport::{Socket, Transport, UdpTransport};
use chitchat::{Chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, ProtocolVersion};
use crdt_core::types::map::LwwMap;
use crdt_sync::drive::Node;
use crdt_sync::drive::tcp::{self, Members, Membership, Security, Service};
use crdt_sync::{Config, MemoryStorage, ScopeId};
use tokio::net::TcpListener;

use crate::group::Write;

const ANY_PORT: &str = "127.0.0.1:0";

#[derive(Clone, Copy)]
pub enum System {
    /// `tcp::join` with default settings.
    Join,
    /// With this interval of gossip.
    Chitchat(Duration),
}

impl System {
    pub fn parse(name: &str) -> Option<Self> {
        match name.strip_prefix("chitchat:") {
            Some(ms) => ms.parse().ok().filter(|ms| *ms > 0).map(|ms| Self::Chitchat(Duration::from_millis(ms))),
            None => (name == "join").then_some(Self::Join),
        }
    }
}

pub enum Peer {
    Ours { node: Node<LwwMap<String, String>>, address: SocketAddr, members: Members, _listening: Service },
    Chitchat { id: ChitchatId, state: Arc<tokio::sync::Mutex<Chitchat>>, _handle: ChitchatHandle },
}

/// Hands chitchat its own UDP socket, which was opened first to learn the port.
struct Bound(Mutex<Option<Box<dyn Socket>>>);

#[async_trait::async_trait]
impl Transport for Bound {
    async fn open(&self, _: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        Ok(self.0.lock().unwrap().take().expect("it is opened once"))
    }
}

impl Peer {
    pub async fn start(system: System, number: usize, seed: Option<SocketAddr>) -> Self {
        let seeds = Vec::from_iter(seed.map(|seed| seed.to_string()));
        match system {
            System::Join => Self::start_ours(seeds).await,
            System::Chitchat(interval) => Self::start_chitchat(number, interval, seeds).await,
        }
    }

    async fn start_ours(seeds: Vec<String>) -> Self {
        let node = Node::open(MemoryStorage::new(), Config::new(ScopeId::named("bench"))).unwrap();
        let listener = TcpListener::bind(ANY_PORT).await.unwrap();
        let address = listener.local_addr().unwrap();
        let listening = tcp::listen(&node, listener, Security::Plain);
        let members = tcp::join(&node, Membership::new(address, seeds), Security::Plain);
        Self::Ours { node, address, members, _listening: listening }
    }

    async fn start_chitchat(number: usize, gossip_interval: Duration, seed_nodes: Vec<String>) -> Self {
        let socket = UdpTransport.open(ANY_PORT.parse().unwrap()).await.unwrap();
        let id = ChitchatId::new(format!("n{number}"), 0, socket.local_addr().unwrap());
        let config = ChitchatConfig {
            chitchat_id: id.clone(),
            cluster_id: "bench".into(),
            gossip_interval,
            listen_addr: id.gossip_advertise_addr,
            seed_nodes,
            failure_detector_config: Default::default(),
            marked_for_deletion_grace_period: Duration::from_mins(15),
            catchup_callback: None,
            extra_liveness_predicate: None,
            // It compresses digests. V0 takes more bytes and less time.
            protocol_version: ProtocolVersion::V1,
        };
        let handle = chitchat::spawn_chitchat(config, Vec::new(), &Bound(Mutex::new(Some(socket)))).await.unwrap();
        Self::Chitchat { id, state: handle.chitchat(), _handle: handle }
    }

    pub fn address(&self) -> SocketAddr {
        match self {
            Self::Ours { address, .. } => *address,
            Self::Chitchat { id, .. } => id.gossip_advertise_addr,
        }
    }

    pub async fn write(&self, writes: Vec<Write>) {
        match self {
            Self::Ours { node, .. } => {
                let stamp = node.stamp();
                let edit = node.edit(|map| writes.into_iter().for_each(|it| map.insert(stamp, it.key, it.value)));
                edit.await.unwrap();
            }
            Self::Chitchat { state, .. } => {
                let mut state = state.lock().await;
                writes.into_iter().for_each(|it| state.self_node_state().set(it.key, it.value));
            }
        }
    }

    /// Whether it has this value of the owner's key, or a later one.
    pub fn has(&self, owner: &Self, Write { key, value, .. }: &Write) -> bool {
        match (self, owner) {
            (Self::Ours { node, .. }, _) => node.read(|map| map.get(key).is_some_and(|here| here >= value)),
            (Self::Chitchat { state, .. }, Self::Chitchat { id, .. }) => {
                state.blocking_lock().node_state(id).and_then(|owner| owner.get(key)) >= Some(value)
            }
            _ => unreachable!("a group has one system"),
        }
    }

    /// Whether it lists all others as alive.
    pub fn has_joined(&self, nodes: usize) -> bool {
        match self {
            Self::Ours { node, members, .. } => members.list().len() >= nodes - 1 && node.health().is_ready(),
            Self::Chitchat { state, .. } => state.blocking_lock().live_nodes().count() >= nodes,
        }
    }
}
