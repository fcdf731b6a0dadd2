//! Parts for those who build their own driver, with their own disk, clock or network. A service takes `drive::Node`
//! instead, which is such a driver.
//!
//! The core of the crate is a [`Replica`], a state machine without I/O. Received bytes, the time and random seeds go in
//! as arguments. Bytes to send, deadlines and batches for the disk come out as return values. The same inputs give the
//! same outputs on every platform, so a test can simulate any network and any disk. Pass in one input, handle all outputs,
//! then sleep until [`Replica::poll_timeout`].
//!
//! Two replicas over a channel that loses a third of all frames:
//!
//! ```
//! use crdt_sync::crdt_core::{OrSet, ReplicaId};
//! use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica, Steady, Wall};
//! use crdt_sync::{Config, Event, ScopeId, store::Loaded};
//!
//! let scope = ScopeId::from_bytes(*b"a shopping list!");
//! let at = |ms| Now { steady: Steady(ms), wall: Wall(1_790_000_000_000 + ms) };
//! let mut replicas = [1, 2].map(|id| {
//!     let fresh = ReplicaId::from_u128(id);                          // in production: ReplicaId::random()
//!     Replica::<OrSet<String>>::open(Loaded::default(), Config::new(scope), fresh, [id as u8; 32], at(0)).unwrap()
//! });
//! for replica in &mut replicas {
//!     replica.peer_up(PeerId(0), LinkKind::Datagram, at(0));
//! }
//! replicas[0].edit(at(1), |list| list.insert("milk")).unwrap();
//! replicas[1].edit(at(1), |list| list.insert("eggs")).unwrap();
//!
//! let mut frames = 0;
//! for ms in 1..60_000 {
//!     for here in [0, 1] {
//!         if replicas[here].poll_timeout().is_some_and(|due| due <= Steady(ms)) {
//!             replicas[here].handle_timeout(at(ms));
//!         }
//!         while let Some(persist) = replicas[here].poll_persist() {
//!             replicas[here].durable(persist.ticket, at(ms));        // in production: after the disk has flushed
//!         }
//!         while let Some(transmit) = replicas[here].poll_transmit() {
//!             frames += 1;
//!             if frames * 37 % 101 % 3 != 0 {
//!                 let _ = replicas[1 - here].handle_message(PeerId(0), &transmit.frame, at(ms));
//!             }
//!         }
//!         while let Some(event) = replicas[here].poll_event() {      // events pile up until they are polled
//!             if let Event::IdentityLost { .. } = event {
//!                 replicas[here].adopt_id(ReplicaId::from_u128(ms.into()), at(ms)); // in production: a random id
//!             }
//!         }
//!     }
//! }
//! assert!(replicas[0].state().contains("eggs") && replicas[1].state().contains("milk"));
//! assert_eq!(replicas[0].state().encode(), replicas[1].state().encode());
//! ```
//!
//! # Which method does what
//!
//! | job | methods of [`Replica`] |
//! |---|---|
//! | begin and end | `open`, `close` |
//! | read and edit | `state`, `edit`, `try_edit`, `stamp`, `flush`, `poll_event`, `watch_conflicts` |
//! | the disk | `poll_persist`, `durable`, `persist_failed`, `poll_fetch`, `fetched` |
//! | the clock | `poll_timeout`, `handle_timeout` |
//! | the network | `peer_up`, `peer_down`, `handle_message`, `poll_transmit`, `set_backlog`, `limit_frames`, `gossip` |
//! | the shape of the network | `set_home`, `expect_homes`, `bound_links` |
//! | limit what peers may do | `set_certificate`, `limit_to_reading`, `limit_to_writing`, `reserve_id`, `set_quota` |
//! | consistency | `ask`, `achieved`, `wait_for`, `acknowledge`, `newest`, `cancel`, `gather_rights` |
//! | sessions | `token`, `check_token`, `shown_with` |
//! | commits | `propose`, `follow`, `electorate`, `propose_voters` |
//! | ids | `id`, `adopt_id`, `take_former_id`, `offer_ids`, `retire` |
//! | sync without a link | `export_request`, `export`, `export_all`, `import` |
//! | the change feed | `feed`, `feed_acknowledge` |
//! | monitor | `received`, `stable`, `health`, `stats` |
//!
//! # The path of an edit
//!
//! ```text
//!   replica A                                                        replica B
//!   edit ──► record ──► disk ──► frame ═══ any network ═══► frame ──► inbox ──► merge ──► disk ──► event
//! ```
//!
//! If a frame is lost, a repair (anti-entropy) delivers its edits: two replicas compare what they have and exchange
//! only what differs, whatever the size of the state. Without a link, replicas exchange parcels, for example as files:
//! [`Replica::export`], [`Replica::import`]. `PROTOCOL.md` in this crate's folder specifies every byte.

pub use crate::persistence::{Fetch, Persist};
pub use crate::primitives::{
    Call, EditError, FrameError, LinkKind, Now, OpenError, Outcome, Own, PeerId, Steady, Ticket, Wall,
};
pub use crate::replica::{Replica, Session, SessionError, Transmit};
pub use crate::wire::{DeltaCodec, ParcelError};
