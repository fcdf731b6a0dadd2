//! What a node does, told to a subscriber of `tracing` (feature `tracing`).

use crdt_core::ReplicaId;
use tracing::{debug, error, info, trace, warn};

use crate::primitives::{Event, RepairTier};
use crate::wire::Stats;

/// Tells of one event. Whatever is part of an ordinary day is for those who look for a fault; what somebody should look
/// at is a warning; what must not happen is an error.
pub(crate) fn event(me: ReplicaId, event: &Event) {
    match event {
        Event::PeerOpened { peer, replica } => debug!(%me, peer = peer.0, %replica, "peer connected"),
        Event::RepairOpened { peer } => trace!(%me, peer = peer.0, "repair opened"),
        Event::Repaired { peer, by: RepairTier::Same, bytes } => {
            trace!(%me, peer = peer.0, tier = ?RepairTier::Same, bytes, "repair ended");
        }
        Event::Repaired { peer, by, bytes } => debug!(%me, peer = peer.0, tier = ?by, bytes, "repair ended"),
        Event::RepairFailed { peer, bytes } => debug!(%me, peer = peer.0, bytes, "repair cancelled"),
        Event::Incompatible { peer, reason } => warn!(%me, peer = peer.0, ?reason, "peer refused"),
        Event::ReadOnly { peer } => warn!(%me, peer = peer.0, "the peer accepts no edits from this replica: read only"),
        Event::BadFrame { peer, error } => warn!(%me, peer = peer.0, %error, "frame refused"),
        Event::Withheld { peer, dot } => {
            warn!(%me, peer = peer.0, ?dot, "a client waits: it has commits or voters' edits that no server has brought")
        }
        Event::Close { peer } => debug!(%me, peer = peer.0, "closing the link"),
        Event::Skewed { replica, by_ms } => warn!(%me, %replica, by_ms, "the clock of a replica is ahead"),
        Event::RolledBack { was, commits } => warn!(%me, %was, commits, "the store lacks commits that it once had"),
        Event::IdentityLost { dot } => warn!(%me, ?dot, "identity lost: peers have other edits under this id"),
        Event::Reissued { from, to } => warn!(%me, ?from, ?to, "the store was put back: new edits moved to a fresh id"),
        Event::Contested { dots, .. } => warn!(%me, ?dots, "a peer has dots of edits not sent yet: these may be lost"),
        Event::Equivocation(dot) => {
            error!(%me, ?dot, "a dot has two values: two processes share a replica id, or two commits share a slot")
        }
        Event::TooLarge { peer } => warn!(%me, peer = peer.0, "a repair needs more memory than the limits allow"),
        Event::OverQuota { peer, over } => warn!(%me, peer = peer.0, %over, "the server refuses edits: over the quota"),
        Event::WriterOverQuota { peer, over } => warn!(%me, peer = peer.0, %over, "edits refused: over the quota"),
        Event::Diverged { peer } => error!(%me, peer = peer.0, "replicas with equal edits have different states"),
        Event::StoreFailed => error!(%me, "the store failed"),
        Event::Dormant(replica) => info!(%me, %replica, "replica is dormant: silent for too long"),
        Event::Retired(replica) => info!(%me, %replica, "replica is retired"),
        Event::Lent { replica, next } => info!(%me, %replica, next, "id borrowed"),
        _ => {}
    }
}

/// A fresh id took the place of one that was lost.
pub(super) fn adopted(before: ReplicaId, now: ReplicaId) {
    info!(%before, me = %now, "continues under a fresh id");
}

/// Tells of records that wait for their causes, where that has changed.
pub(super) fn parked(me: ReplicaId, before: &Stats, now: &Stats) {
    if now.parked_records != before.parked_records {
        debug!(%me, records = now.parked_records, bytes = now.parked_bytes, "records wait for earlier edits");
    }
    if now.parked_dropped > before.parked_dropped {
        let records = now.parked_dropped - before.parked_dropped;
        warn!(%me, records, "too many records wait for earlier edits: some were dropped and will be requested again");
    }
}
