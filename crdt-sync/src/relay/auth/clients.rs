//! What each client takes of the relay. A stranger is counted by its address, and whoever has signed in by their account. Each
//! token is counted, too.
//!
//! Connections and documents above a limit are refused. Bytes and edits above one are taken later: the relay reads that
//! client more slowly, and nothing is lost.
//!
//! A connection that has not opened a document yet is *silent*. When a place is wanted, the oldest silent connection loses
//! its place, so those who only hold sockets open keep nobody out.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, broadcast};

use super::access::{Access, Pass};
use crate::drive::core::watch::Watch;
use crate::primitives::ScopeId;
use crate::relay::base::close_reason::CloseReason;
use crate::relay::base::metrics::count_refused;
use crate::relay::base::token_bucket::{Rate, TokenBucket};
use crate::relay::config::{ClientLimits, RelayLimits};

/// Refused connections of one address that may wait at a time to be told why. Others are closed without a word.
const REFUSALS_MAX: usize = 16;
/// A wrong token costs its address a second, after so many that are free.
const WRONG_TOKENS: Rate = Rate { amount: 1, per: Duration::from_secs(1), burst: 10 };
/// No longer than this, as a user whose access has ended has to hear of that.
const WRONG_TOKENS_WAIT_MAX: Duration = Duration::from_secs(5);
/// No frame waits longer for the rates of its client.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// A connection that falls behind by more of an admin's selections counts as selected.
const SELECTIONS_MAX: usize = 256;

/// Whose use is counted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Who {
    Address(IpAddr),
    /// A hash of a user, or of an address with a token that names none.
    Account(u64),
    /// Admins, and the operator's own servers.
    Servers,
    /// A hash of the token, or of the user it names.
    Token(u64),
    /// All channels of other relays.
    Relays,
}

impl Who {
    /// An IPv6 client has at least 2⁶⁴ addresses, so its network counts.
    pub(crate) fn address(address: IpAddr) -> Self {
        Self::Address(match address.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64))),
            v4 => v4,
        })
    }

    fn limits(self, limits: &RelayLimits) -> &ClientLimits {
        match self {
            Self::Address(_) | Self::Account(_) | Self::Relays => &limits.address,
            Self::Servers => &ClientLimits::NONE,
            Self::Token(_) => &limits.token,
        }
    }

    /// Chooses the refusal that fits this kind of client: the one about an address, or the one about a token.
    fn either(self, address: CloseReason, token: CloseReason) -> CloseReason {
        match self {
            Self::Address(_) | Self::Relays => address,
            Self::Account(_) | Self::Servers | Self::Token(_) => token,
        }
    }
}

/// All clients that are here, and those that still owe time.
pub(crate) struct Clients {
    started: Instant,
    table: Watch<Table>,
    hashes: RandomState,
    /// Tells which of them an admin wants judged again.
    pub(crate) refresh: broadcast::Sender<Arc<Selection>>,
}

/// The connections of a user, those to a document, or those that are both. The default selects all.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Selection {
    pub(crate) user: Option<String>,
    /// The name of the document.
    pub(crate) document: Option<String>,
}

impl Selection {
    pub(crate) fn includes(&self, pass: &Pass, document: ScopeId) -> bool {
        (self.user.is_none() || self.user == pass.user)
            && self.document.as_deref().is_none_or(|name| ScopeId::named(name) == document)
    }
}

#[derive(Default)]
struct Table {
    uses: HashMap<Who, Use>,
    connections: usize,
    /// Connections that have not opened a document, oldest first.
    silent: BTreeMap<u64, (Who, Arc<Notify>)>,
    arrivals: u64,
    /// How often each reason was given.
    refused: BTreeMap<&'static str, u64>,
}

#[derive(Default)]
struct Use {
    connections: usize,
    silent: BTreeSet<u64>,
    refusals: usize,
    /// How many connections are in each document.
    documents: BTreeMap<ScopeId, usize>,
    new_documents: TokenBucket,
    bytes: TokenBucket,
    edits: TokenBucket,
    wrong_tokens: TokenBucket,
}

/// A connection, counted for its address until this is dropped.
pub(crate) struct ConnectionPermit {
    pub(crate) share: Share,
    arrival: u64,
    evicted: Arc<Notify>,
    /// Why it may not stay.
    pub(crate) refused: Option<CloseReason>,
}

/// One connection's part of what its address or its token uses.
pub(crate) struct Share {
    clients: Arc<Clients>,
    who: Who,
    document: Option<ScopeId>,
}

impl Clients {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            started: Instant::now(),
            table: Watch::default(),
            hashes: RandomState::new(),
            refresh: broadcast::Sender::new(SELECTIONS_MAX),
        })
    }

    fn now_us(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// The name under which a token, or a user, is counted.
    pub(crate) fn token(&self, token: &str) -> Who {
        Who::Token(self.hashes.hash_one(token))
    }

    /// Whose use a client is, in place of its address's. `None` for a stranger.
    pub(crate) fn account(&self, pass: &Pass, token: Option<&str>, address: IpAddr) -> Option<Who> {
        match &pass.user {
            _ if pass.access == Access::Serve => Some(Who::Servers),
            Some(user) => Some(Who::Account(self.hashes.hash_one(user))),
            None => pass.by_token.then(|| Who::Account(self.hashes.hash_one((token, Who::address(address))))),
        }
    }

    pub(crate) fn note_refusal(&self, reason: CloseReason) {
        count_refused(reason.why);
        self.table.update(|table| *table.refused.entry(reason.why).or_default() += 1);
    }

    pub(crate) fn refusals(&self) -> BTreeMap<&'static str, u64> {
        self.table.read(|table| table.refused.clone())
    }

    pub(crate) fn connections(&self) -> usize {
        self.table.read(|table| table.connections)
    }

    /// Resolves once nobody is connected.
    pub(crate) async fn gone(&self) {
        self.table.when(|table| (table.connections == 0).then_some(())).await;
    }

    /// Counts a new connection from `address`. Returns `None` if it has to be closed without an answer. A permit may
    /// also be `refused`: it then only lasts until the client was told why.
    pub(crate) fn arrive(
        self: &Arc<Self>,
        address: IpAddr,
        limits: &RelayLimits,
        connections_max: usize,
    ) -> Option<ConnectionPermit> {
        self.permit(Who::address(address), limits, connections_max)
    }

    /// Another relay opens a channel. Only the limit on all connections holds for it.
    pub(crate) fn arrive_relay(
        self: &Arc<Self>,
        limits: &RelayLimits,
        connections_max: usize,
    ) -> Option<ConnectionPermit> {
        self.permit(Who::Relays, limits, connections_max)
    }

    /// Counts a new connection of `who`, and evicts a silent one if a limit requires that. If there is none, the permit
    /// is marked as refused. Returns `None` if too many refused connections of `who` wait already.
    fn permit(self: &Arc<Self>, who: Who, limits: &RelayLimits, connections_max: usize) -> Option<ConnectionPermit> {
        let evicted = Arc::new(Notify::new());
        let (arrival, refused) = self.table.update(|table| {
            let refused = table.make_room_for(who, limits).or_else(|| table.make_room(connections_max));
            let used = table.uses.entry(who).or_default();
            if refused.is_some() && used.refusals >= REFUSALS_MAX {
                return None;
            }

            used.refusals += usize::from(refused.is_some());
            used.connections += 1;
            table.connections += 1;
            table.arrivals += 1;

            let arrival = table.arrivals;
            if refused.is_none() {
                used.silent.insert(arrival);
                table.silent.insert(arrival, (who, Arc::clone(&evicted)));
            }
            Some((arrival, refused))
        })?;
        Some(ConnectionPermit {
            share: Share { clients: Arc::clone(self), who, document: None },
            arrival,
            evicted,
            refused,
        })
    }

    /// Evicts all silent connections. Nothing is lost with them, as they have no document.
    pub(crate) fn dismiss_silent(&self) {
        self.table.update(|table| while table.evict(table.silent.keys().next().copied()) {});
    }

    /// Counts one more connection.
    pub(crate) fn share(self: &Arc<Self>, who: Who, limits: &RelayLimits) -> Result<Share, CloseReason> {
        self.table.update(|table| {
            let used = table.uses.entry(who).or_default();
            if used.connections >= who.limits(limits).sockets_max {
                return Err(who.either(CloseReason::ADDRESS_CONNECTIONS, CloseReason::TOKEN_CONNECTIONS));
            }
            used.connections += 1;
            Ok(())
        })?;
        Ok(Share { clients: Arc::clone(self), who, document: None })
    }

    /// Forgets clients that are gone and owe nothing.
    pub(crate) fn forget(&self) {
        let now_us = self.now_us();
        self.table.update(|table| {
            table.uses.retain(|_, used| {
                let rates = [used.new_documents, used.bytes, used.edits, used.wrong_tokens];
                used.connections > 0 || !rates.iter().all(|rate| rate.is_settled(now_us))
            });
            table.uses.shrink_to(2 * table.uses.len());
        });
    }
}

impl Table {
    /// Makes room for one more connection of `who`, if need be by evicting its oldest silent one. Returns the refusal
    /// if there is no room.
    fn make_room_for(&mut self, who: Who, limits: &RelayLimits) -> Option<CloseReason> {
        let used = self.uses.get(&who)?;
        if who == Who::Relays || used.connections - used.refusals < who.limits(limits).sockets_max {
            return None;
        }
        let oldest = used.silent.first().copied();
        if self.evict(oldest) { None } else { Some(CloseReason::ADDRESS_CONNECTIONS) }
    }

    /// Makes room for one more connection in the whole relay, if need be by evicting the oldest silent one. Returns the
    /// refusal if there is no room.
    fn make_room(&mut self, connections_max: usize) -> Option<CloseReason> {
        if self.connections < connections_max {
            return None;
        }
        let oldest = self.silent.first_key_value().map(|(arrival, _)| *arrival);
        if self.evict(oldest) { None } else { Some(CloseReason::CONNECTIONS) }
    }

    /// Tells the silent connection with this number of arrival to close. Returns false if there is none.
    fn evict(&mut self, arrival: Option<u64>) -> bool {
        let Some((who, evicted)) = arrival.and_then(|arrival| self.silent.remove(&arrival)) else { return false };
        if let (Some(used), Some(arrival)) = (self.uses.get_mut(&who), arrival) {
            used.silent.remove(&arrival);
        }
        evicted.notify_one();
        true
    }
}

impl ConnectionPermit {
    /// Resolves when somebody else needs the place.
    pub(crate) async fn evicted(&self) {
        self.evicted.notified().await;
    }

    /// Protects the connection from eviction, as it is no longer silent.
    pub(crate) fn keep(&self) {
        self.share.clients.table.update(|table| {
            table.silent.remove(&self.arrival);
            if let Some(used) = table.uses.get_mut(&self.share.who) {
                used.silent.remove(&self.arrival);
            }
        });
    }

    /// Moves the connection from the limits of its address to those of `account`.
    pub(crate) fn sign_in(&mut self, account: Who, limits: &RelayLimits) -> Result<(), CloseReason> {
        self.keep();
        self.share = self.share.clients.share(account, limits)?;
        Ok(())
    }

    /// Moves the connection from the limits of a proxy's address to those of the client's `address`, which the proxy
    /// has named. Fails if that address has no room for another connection.
    pub(crate) fn is_for(&mut self, address: IpAddr, limits: &RelayLimits) -> Result<(), CloseReason> {
        let who = Who::address(address);
        if who == self.share.who {
            return Ok(());
        }

        // Take it off the proxy's list of silent connections. It is still silent, so it goes on that of the client.
        self.keep();
        let refused = self.share.clients.table.update(|table| {
            let refused = table.make_room_for(who, limits);
            if refused.is_none() {
                let used = table.uses.entry(who).or_default();
                used.connections += 1;
                used.silent.insert(self.arrival);
                table.silent.insert(self.arrival, (who, Arc::clone(&self.evicted)));
            }
            refused
        });

        if let Some(refused) = refused {
            return Err(refused);
        }

        // This drops the old share, which takes the connection off the proxy's count.
        self.share = Share { clients: Arc::clone(&self.share.clients), who, document: None };
        Ok(())
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.keep();
        self.share.clients.table.update(|table| {
            table.connections -= 1;
            if self.refused.is_some()
                && let Some(used) = table.uses.get_mut(&self.share.who)
            {
                used.refusals -= 1;
            }
        });
    }
}

impl Share {
    /// Calls `f` with the client's use and the present time in microseconds, under the table's lock.
    fn with<R>(&self, f: impl FnOnce(&mut Use, u64) -> R) -> R {
        let now_us = self.clients.now_us();
        self.clients.table.update(|table| f(table.uses.entry(self.who).or_default(), now_us))
    }

    /// Counts this document as one that the client has open, until the share is dropped. Fails if the client has its
    /// maximum of other documents open.
    pub(crate) fn open(&mut self, document: ScopeId, limits: &RelayLimits) -> Result<(), CloseReason> {
        let most = self.who.limits(limits).documents_max;
        let opened = self.with(|used, _| {
            let known = used.documents.contains_key(&document);
            if !known && used.documents.len() >= most {
                return false;
            }
            *used.documents.entry(document).or_default() += 1;
            true
        });

        if !opened {
            return Err(self.who.either(CloseReason::ADDRESS_DOCUMENTS, CloseReason::TOKEN_DOCUMENTS));
        }

        self.document = Some(document);
        Ok(())
    }

    /// Counts a document that the relay did not have before.
    pub(crate) fn make(&self, limits: &RelayLimits) -> Result<(), CloseReason> {
        let amount = self.who.limits(limits).new_documents_per_minute;
        let rate = Rate { amount, per: Duration::from_mins(1), burst: amount };
        let affordable = self.with(|used, now_us| used.new_documents.spend(1, rate, now_us));
        if affordable {
            Ok(())
        } else {
            Err(self.who.either(CloseReason::ADDRESS_NEW_DOCUMENTS, CloseReason::TOKEN_NEW_DOCUMENTS))
        }
    }

    /// Counts received bytes and edits against the client's rates. Returns how long to wait before more is read.
    pub(crate) fn take(&self, bytes: u64, edits: u64, limits: &RelayLimits) -> Duration {
        let limits = self.who.limits(limits);
        let rate = |amount: u64| Rate { amount, per: Duration::from_secs(1), burst: amount.saturating_mul(4) };
        let pause = self.with(|used, now_us| {
            let bytes = used.bytes.owe(bytes, rate(limits.bytes_per_second), now_us);
            bytes.max(used.edits.owe(edits, rate(limits.edits_per_second), now_us))
        });
        pause.min(PAUSE_MAX)
    }

    /// Returns `verdict`, but waits first if the client's address has shown too many wrong tokens. That slows down
    /// guessing.
    pub(crate) async fn delay_refusal<T>(&self, verdict: Result<T, CloseReason>) -> Result<T, CloseReason> {
        if self.who != Who::Relays && matches!(verdict, Err(CloseReason::UNAUTHORIZED)) {
            let wait = self.with(|used, now_us| {
                let wait = used.wrong_tokens.owe(1, WRONG_TOKENS, now_us);
                used.wrong_tokens.forgive_beyond(WRONG_TOKENS_WAIT_MAX, WRONG_TOKENS, now_us);
                wait.min(WRONG_TOKENS_WAIT_MAX)
            });
            tokio::time::sleep(wait).await;
        }
        verdict
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.with(|used, _| {
            used.connections -= 1;
            if let Some(document) = self.document
                && let Some(count) = used.documents.get_mut(&document)
            {
                *count -= 1;
                if *count == 0 {
                    used.documents.remove(&document);
                }
            }
        });
    }
}
