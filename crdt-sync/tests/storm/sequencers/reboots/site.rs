//! Servers that give an order to commits, and their clients. Each has a folder, which stands for its computer.

use std::fs;
use std::hash::{BuildHasher as _, RandomState};
use std::io::Write as _;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crdt_sync::drive::sequencer::Postgres;
use crdt_sync::drive::tcp::{self, Security, Service};
use crdt_sync::drive::{Node, websocket};
use crdt_sync::relay::{Relay, RelayConfig};
use crdt_sync::{Config, RedbStorage, ScopeId, Voters};
use tempfile::TempDir;

use super::Office;
use crate::sequencers::database::{Database, Kind};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Order {
    Voters,
    Relay,
    RelaysOnPostgres,
    /// One node passes the edits on.
    Sequencer,
}

pub(super) struct Site {
    order: Order,
    voters: Option<Voters>,
    addresses: Vec<SocketAddr>,
    services: Vec<Service>,
    nodes: Vec<Node<Office>>,
    relays: Vec<Arc<Relay>>,
    database: Option<Database>,
    folder: TempDir,
}

pub(super) struct Client {
    number: usize,
    pub(super) node: Node<Office>,
    links: Vec<Service>,
}

impl Client {
    pub(super) fn disconnect(&mut self) {
        self.links.clear();
        super::soon(|| self.node.health().linked.is_empty());
    }
}

impl Site {
    pub(super) fn start(order: Order) -> Self {
        let (servers, has_database) = match order {
            Order::Voters => (3, false),
            Order::Relay => (1, false),
            Order::RelaysOnPostgres => (2, true),
            Order::Sequencer => (1, true),
        };
        // On a loopback address of its own, no other test takes a port while a server is down.
        let [a, b, ..] = RandomState::new().hash_one(0).to_le_bytes();
        let free =
            |at: u8| TcpListener::bind(SocketAddr::from(([127, a, b, 3 + at], 0))).unwrap().local_addr().unwrap();
        let mut site = Self {
            order,
            voters: None,
            addresses: (0..servers).map(free).collect(),
            services: Vec::new(),
            nodes: Vec::new(),
            relays: Vec::new(),
            database: has_database.then(|| Database::start(Kind::Postgres)),
            folder: tempfile::tempdir().unwrap(),
        };
        if order == Order::Voters {
            site.nodes = (0..3).map(|number| site.open(&site.computer("server", number))).collect();
            site.voters = Voters::new(site.nodes.iter().map(Node::id)).ok();
            site.shut_down();
        }
        site.serve();
        site
    }

    fn computer(&self, kind: &str, number: usize) -> PathBuf {
        let folder = self.folder.path().join(format!("{kind} {number}"));
        fs::create_dir_all(&folder).unwrap();
        folder
    }

    fn open(&self, computer: &Path) -> Node<Office> {
        let store = RedbStorage::open(computer.join("store")).unwrap();
        let config = Config { voters: self.voters.clone(), ..Config::new(ScopeId::named("office")) };
        match self.database.as_ref().filter(|_| self.order == Order::Sequencer) {
            Some(database) => {
                Node::open_with_sequencer(store, config, Postgres::new(&database.address).unwrap()).unwrap()
            }
            None => Node::open(store, config).unwrap(),
        }
    }

    fn has_relays(&self) -> bool {
        matches!(self.order, Order::Relay | Order::RelaysOnPostgres)
    }

    fn serve(&mut self) {
        for (number, address) in self.addresses.iter().enumerate() {
            super::soon(|| TcpListener::bind(address).is_ok());
            let (listener, computer) =
                (wait(tokio::net::TcpListener::bind(address)).unwrap(), self.computer("server", number));
            if self.has_relays() {
                let store = match &self.database {
                    Some(database) => format!("postgres.url = '{}'", database.address),
                    None => format!("data = '{}'", computer.display()),
                };
                let relay = Relay::new(RelayConfig::parse(&format!("others = true\n{store}")).unwrap()).unwrap();
                self.services.push(relay.serve(listener));
                self.relays.push(relay);
            } else {
                let node = self.open(&computer);
                self.services.push(tcp::listen(&node, listener, Security::Plain));
                self.services.extend(link(&node, &self.addresses[..number]));
                self.nodes.push(node);
            }
        }
    }

    fn shut_down(&mut self) {
        self.services.clear();
        self.nodes.drain(..).for_each(|node| node.close().wait().unwrap());
        self.relays.drain(..).for_each(|relay| wait(relay.close()).unwrap());
    }

    /// Restarts the computers of all servers, and the database.
    pub(super) fn reboot(&mut self) {
        self.shut_down();
        (0..self.addresses.len()).for_each(|number| lose_memos(&self.computer("server", number)));
        if let Some(database) = &mut self.database {
            database.kill();
            database.launch();
        }
        self.serve();
    }

    /// A silent socket at each server, and one that sends nonsense.
    pub(super) fn bother(&self) -> Vec<TcpStream> {
        let mut sockets: Vec<_> =
            self.addresses.repeat(2).iter().map(|address| TcpStream::connect(address).unwrap()).collect();
        sockets[..self.addresses.len()].iter_mut().for_each(|socket| socket.write_all(&[0xFF; 100]).unwrap());
        sockets
    }

    pub(super) fn client(&self, number: usize) -> Client {
        Client { number, node: self.open(&self.computer("client", number)), links: Vec::new() }
    }

    pub(super) fn connect(&self, client: &mut Client) {
        client.links = if self.has_relays() {
            vec![websocket::connect(&client.node, self.addresses[client.number % self.addresses.len()].to_string())]
        } else {
            link(&client.node, &self.addresses)
        };
    }

    /// It is offline afterwards.
    pub(super) fn reboot_client(&self, client: Client) -> Client {
        client.node.close().wait().unwrap();
        lose_memos(&self.computer("client", client.number));
        self.client(client.number)
    }
}

fn link(node: &Node<Office>, to: &[SocketAddr]) -> Vec<Service> {
    to.iter().map(|address| tcp::connect(node, address.to_string(), Security::Plain)).collect()
}

fn wait<R>(future: impl Future<Output = R>) -> R {
    tokio::runtime::Handle::current().block_on(future)
}

/// A memo is named after the device and the inode of its store.
fn lose_memos(computer: &Path) {
    let memory = PathBuf::from(std::env::var_os("CRDT_SYNC_MEMOS").unwrap_or_else(|| "/dev/shm".into()));
    for file in fs::read_dir(computer).unwrap().filter_map(|entry| entry.ok()?.metadata().ok()) {
        let memos = fs::read_dir(memory.join(format!("crdt-sync-{}", file.uid()))).unwrap().flatten();
        let name = format!("{}-{}-", file.dev(), file.ino());
        memos
            .filter(|memo| memo.file_name().to_string_lossy().starts_with(&name))
            .for_each(|memo| fs::remove_file(memo.path()).unwrap());
    }
}
