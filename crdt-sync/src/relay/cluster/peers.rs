//! The other relays. All relays may share one list, so a relay may find itself in it.
//!
//! Each open document has a link to each peer, on a shared socket. A header of that socket tells which stores have
//! taken over the ids of voters (`seats.rs`).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::handshake::server::ErrorResponse;
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderValue, StatusCode, header};

use super::SEATS;
use super::progress::Progress;
use crate::drive::net::buffers::Buffers;
use crate::drive::net::tcp::Service;
use crate::drive::net::trust::{self, Authorities};
use crate::drive::net::websocket::mux::Label;
use crate::drive::net::websocket::{self, Greeting, Route, SharedSocket};
use crate::primitives::{Limits, ScopeId};
use crate::relay::config::{RelayConfigError, RelayPeer};
use crate::relay::documents::RelayNode;
use crate::relay::documents::rooms::Rooms;

/// What a relay says of itself when it connects to another one, in the head of the request. With a token that no peer has
/// it would else pass for a client, and each of the two keep a document open for the other.
pub(crate) const FROM_RELAY: &str = "crdt-relay";

/// It comes for the clients that it has in the document.
pub(crate) const FOR_CLIENTS: &str = "clients";

/// It comes as voters have to know each other. Nobody keeps a document open for that.
pub(crate) const FOR_VOTE: &str = "vote";

/// It comes for the list of all documents.
pub(crate) const FOR_CATALOG: &str = "catalog";

/// The header with the mark of the relay that connects. No address tells a relay that it is its own: names, proxies and
/// containers hide that.
const MARK: &str = "crdt-relay-mark";

/// Each open document has its own link to a peer, and they all fail together.
const WARN_EVERY: Duration = Duration::from_mins(1);

/// The values that links must have in common to share a socket: the address, the authority, and the header about the
/// voters' seats.
type SocketKey = (String, Option<PathBuf>, Option<String>);

pub(crate) struct Peers {
    /// Drawn at the start, so no other relay has it.
    mark: HeaderValue,
    list: Mutex<Vec<RelayPeer>>,
    sockets: Mutex<BTreeMap<SocketKey, Arc<SharedSocket>>>,
    warned: Mutex<BTreeMap<String, Instant>>,
    rooms: Arc<Rooms>,
    buffers: Buffers,
    pub(crate) progress: Arc<Progress>,
}

impl Peers {
    /// Creates the list of peers, and draws the random mark by which this relay recognizes its own requests. Nothing is
    /// dialled yet.
    pub(crate) fn new(list: Vec<RelayPeer>, rooms: Arc<Rooms>, buffers: Buffers) -> Arc<Self> {
        Arc::new(Self {
            mark: u64::from_le_bytes(crate::drive::core::random::random()).into(),
            list: Mutex::new(list),
            sockets: Mutex::default(),
            warned: Mutex::default(),
            rooms,
            buffers,
            progress: Arc::default(),
        })
    }

    fn list(&self) -> MutexGuard<'_, Vec<RelayPeer>> {
        self.list.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Links show new tokens from their next attempt on.
    pub(crate) fn set(&self, list: Vec<RelayPeer>) {
        *self.list() = list;
    }

    /// Keeps a document linked with each peer, until the returned services are dropped. `why` tells the peer what this
    /// relay comes for. Each link is made anew when the header with the seats changes.
    pub(crate) fn link(self: &Arc<Self>, document: ScopeId, node: &RelayNode, why: &'static str) -> Vec<Service> {
        let link = |peer: &RelayPeer| {
            let peers = Arc::clone(self);
            let peer = peer.clone();
            let core = node.core.driver();
            let mut seats_changed = self.progress.seats_told.subscribe();
            Service::spawn(async move {
                while peers.addresses().contains(&peer.address) {
                    let (route, greeting) = peers.route_to(&peer, document, why);

                    // The link reconnects by itself, and ends when this round of the loop drops it.
                    let _link = websocket::dial(Arc::clone(&core), route, Box::new(greeting));
                    let _ = seats_changed.changed().await;
                }
            })
        };
        self.list().iter().map(link).collect()
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.list().iter().map(|peer| peer.address.clone()).collect()
    }

    /// Opens a channel to the peer at `address` that is about no document, such as one for its catalog. `why` names the
    /// purpose. A failure is logged, unless the peer has turned out to be this relay.
    pub(crate) async fn open(
        self: &Arc<Self>,
        address: &str,
        why: &'static str,
        subject: &str,
        limits: &Limits,
    ) -> std::io::Result<websocket::Link> {
        let peer =
            self.list().iter().find(|peer| peer.address == address).cloned().ok_or(std::io::ErrorKind::NotFound)?;
        let (route, mut greeting) = self.route_to(&peer, ScopeId::from_bytes([0; 16]), why);
        greeting.subject = subject.to_owned();
        let was_reached = false;
        websocket::open(&route, &greeting, limits, was_reached).await.inspect_err(|error| {
            if !error.get_ref().and_then(|error| error.downcast_ref()).is_some_and(|error| greeting.gives_up(error)) {
                greeting.failed(error);
            }
        })
    }

    /// Prepares a link to `peer` for a document: the route to dial, and the greeting that says `why` this relay comes.
    ///
    /// Links share one socket for each [`SocketKey`], as the headers of a socket can't change once it is open.
    fn route_to(self: &Arc<Self>, peer: &RelayPeer, document: ScopeId, why: &'static str) -> (Route, ToPeer) {
        let mut route = Route::from(peer.address.clone());
        route.authorities = Authorities::of(peer.authority.as_deref());
        let seats = self.progress.seats();
        let mut sockets = self.sockets.lock().unwrap_or_else(PoisonError::into_inner);
        let socket = sockets.entry((peer.address.clone(), peer.authority.clone(), seats.clone()));
        let socket = Arc::clone(socket.or_insert_with(|| SharedSocket::counting_in(&self.buffers)));
        (
            route,
            ToPeer {
                peers: Arc::clone(self),
                socket,
                seats,
                address: peer.address.clone(),
                document,
                why,
                subject: String::new(),
            },
        )
    }

    /// Logs that a link to `address` has failed, at most once a minute for each address.
    pub(crate) fn warn(&self, address: &str, error: &std::io::Error) {
        let mut warned = self.warned.lock().unwrap_or_else(PoisonError::into_inner);
        warned.retain(|_, last| last.elapsed() < WARN_EVERY);
        warned.entry(address.to_owned()).or_insert_with(|| {
            warn!(%address, %error, "a link to this peer failed");
            Instant::now()
        });
    }

    /// The relays that could not be reached within the last minutes.
    pub(crate) fn failed_lately(&self) -> Vec<String> {
        let warned = self.warned.lock().unwrap_or_else(PoisonError::into_inner);
        warned.iter().filter(|(_, last)| last.elapsed() < 2 * WARN_EVERY).map(|(address, _)| address.clone()).collect()
    }

    /// Returns true if the headers have this relay's mark, so that it has connected to itself.
    fn is_own(&self, headers: &HeaderMap) -> bool {
        headers.get(MARK) == Some(&self.mark)
    }

    /// The answer to a request, if this relay has made it.
    pub(crate) fn refuse_own(&self, request: &HeaderMap) -> Option<ErrorResponse> {
        self.is_own(request).then(|| {
            let mut refusal = ErrorResponse::new(None);
            *refusal.status_mut() = StatusCode::LOOP_DETECTED;
            refusal.headers_mut().insert(MARK, self.mark.clone());
            refusal
        })
    }
}

pub(crate) fn check_authorities(peers: &[RelayPeer]) -> Result<(), RelayConfigError> {
    peers.iter().filter_map(|peer| peer.authority.as_ref()).try_for_each(|file| {
        let roots = std::fs::read(file).and_then(|pem| trust::roots(&pem));
        roots.map(drop).map_err(|error| RelayConfigError::File(file.clone(), error))
    })
}

struct ToPeer {
    peers: Arc<Peers>,
    socket: Arc<SharedSocket>,
    seats: Option<String>,
    address: String,
    document: ScopeId,
    why: &'static str,
    /// What a channel without a document is about.
    subject: String,
}

impl Greeting for ToPeer {
    fn is_to_home(&self) -> bool {
        false
    }

    /// One that is no peer any more is shown nothing.
    fn token(&self) -> Option<String> {
        let list = self.peers.list();
        let peer = list.iter().find(|peer| peer.address == self.address);
        Some(peer.map_or(String::new(), |peer| peer.tokens.first().to_owned()))
    }

    fn add_headers(&self, headers: &mut HeaderMap) {
        headers.insert(FROM_RELAY, HeaderValue::from_static(self.why));
        headers.insert(MARK, self.peers.mark.clone());
        if let Some(Ok(seats)) = self.seats.as_deref().map(HeaderValue::from_str) {
            headers.insert(SEATS, seats);
        }
        if let Some(Ok(bearer)) =
            self.token().map(|token| format!("Bearer {}", utf8_percent_encode(&token, NON_ALPHANUMERIC)).try_into())
        {
            headers.insert(header::AUTHORIZATION, bearer);
        }
    }

    fn channel(&self) -> Option<(&SharedSocket, Label)> {
        let name = self.peers.rooms.name_of(self.document).unwrap_or_else(|| self.subject.clone());
        Some((&self.socket, Label { name, purpose: self.why.to_owned() }))
    }

    fn failed(&self, error: &std::io::Error) {
        self.peers.warn(&self.address, error);
    }

    fn gives_up(&self, error: &Error) -> bool {
        let is_own = matches!(error, Error::Http(response) if self.peers.is_own(response.headers()));
        if is_own {
            info!(address = %self.address, "this peer is the relay itself, and is left out");
            self.peers.list().retain(|peer| peer.address != self.address);
            // Links that have shared this attempt do not know why it failed.
            self.peers.progress.seats_told.send_modify(|_| {});
        }
        is_own
    }
}
