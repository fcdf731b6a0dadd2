//! The database as one process knows it, through all of its leases.

use std::net::{IpAddr, ToSocketAddrs as _, UdpSocket};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crdt_core::ReplicaId;
use tokio_postgres::Config;
use tokio_postgres::config::Host;

use super::pool::{Pool, column};
use super::tables::Tables;
use crate::drive::core::random::random;
use crate::drive::core::watch::Watch;
use crate::drive::net::postgres::tls::Tls;
use crate::drive::net::postgres::{Address, Hosts};
use crate::primitives::StorageFault;
use crate::relay::config::RelayPostgres;
use crate::relay::database::Stored;

const VERSION: i32 = 1;

/// A small statement gets so long, even if leases are shorter.
const ANSWER_WITHIN_MIN: Duration = Duration::from_secs(10);

pub(crate) struct Database {
    pub(crate) config: RelayPostgres,
    hosts: Vec<Config>,
    tls: Arc<Tls>,
    /// That of the store which was found first.
    id: OnceLock<ReplicaId>,
    pub(crate) lease: Duration,
    /// Only those who can read the database learn it. It also marks the leases of this process.
    pub(crate) secret: String,
    pub(crate) offer: Watch<Offer>,
}

/// What this relay tells the others.
#[derive(Clone, Default)]
pub(crate) struct Offer {
    pub(crate) address: Option<String>,
    /// It wants no further document, as it lacks the memory.
    pub(crate) is_full: bool,
    /// It wants no document, as the others can't reach it.
    pub(crate) is_withdrawn: bool,
    /// How many documents it can have open.
    pub(crate) capacity: usize,
}

impl Offer {
    /// Returns for how many more documents this relay has room, if it owns `owned`. It is 0 while it wants none.
    pub(super) fn room(&self, owned: usize) -> usize {
        if self.is_full || self.is_withdrawn { 0 } else { self.capacity.saturating_sub(owned) }
    }
}

impl Database {
    /// Parses the database's URL, checks the files for TLS, and draws this relay's secret. It does not connect yet.
    pub(crate) fn new(config: &RelayPostgres) -> Result<Arc<Self>, String> {
        let Address { hosts, tls } = Address::parse(&config.url)?.for_own_connector();
        tls.connector().map_err(|error| error.to_string())?;
        Ok(Arc::new(Self {
            hosts,
            tls: Arc::new(tls),
            config: config.clone(),
            lease: Duration::from_secs(config.lease_seconds),
            secret: format!("{:032x}", u128::from_le_bytes(random())),
            id: OnceLock::new(),
            offer: Watch::default(),
        }))
    }

    /// The address of this computer on the route to the database. Connecting a datagram socket sends nothing.
    pub(crate) fn local_ip(&self, needs_v4: bool) -> Option<IpAddr> {
        let first = self.hosts.first()?;
        let host = match (first.get_hostaddrs(), first.get_hosts()) {
            ([ip], _) => ip.to_string(),
            (_, [Host::Tcp(name)]) => name.clone(),
            _ => return None,
        };
        let far = (host, 5432).to_socket_addrs().ok()?.find(|far| far.is_ipv4() || !needs_v4)?;
        let socket = UdpSocket::bind(if far.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
        socket.connect(far).and_then(|()| socket.local_addr()).ok().map(|near| near.ip())
    }

    /// Creates a new pool of at most `size` connections to this database, which connects on first use.
    pub(super) fn pool(&self, size: usize) -> Pool {
        let hosts = Hosts::new(self.hosts.clone());
        let schema = self.config.schema.as_deref();
        Pool::new(hosts, Arc::clone(&self.tls), schema, size, self.lease.max(ANSWER_WITHIN_MIN))
    }

    /// Connects a pool for reads, and validates the store's format and id. It refuses another store than the one that
    /// this process found first, as all documents would look new there.
    pub(crate) fn tables(&self) -> Stored<Tables> {
        // Two of the allowed connections are left for the writer's thread and the lease.
        let pool = self.pool(self.config.connections_max.saturating_sub(2).max(1));
        match column(&pool.one("select version from crdt_store", Vec::new())?, 0)? {
            VERSION => {}
            version => return Err(StorageFault::newer(format_args!("format {version} of a relay's database"))),
        }

        let tables = Tables(pool);
        let id = tables.id()?;
        if id != *self.id.get_or_init(|| id) {
            return Err(std::io::Error::other(
                "the database has another store now; if that is meant, restart the relay",
            )
            .into());
        }
        Ok(tables)
    }
}
