//! Events for the application.

use crdt_core::ReplicaId;
use crdt_core::changes::Change;
use crdt_core::clocks::{Dot, DotSet};

use crate::primitives::{Call, FrameError, Outcome, OverQuota, PeerId, RefuseReason, Transfer};

/// Something that happened in a replica. Most applications need [`Changed`](Self::Changed) only.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// Edits of other replicas were applied here. The state already contains them.
    Changed {
        /// What looks different to a reader. Empty unless [`report_changes`](crate::Config::report_changes) or
        /// [`report_places`](crate::Config::report_places) is set.
        changes: Vec<Change>,
        /// The dots of the edits.
        received: DotSet,
    },
    /// All edits up to this ticket are on disk.
    Durable(Ticket),
    /// The peer on this link has introduced itself. This happens again if the peer changes its id.
    PeerOpened {
        /// The link.
        peer: PeerId,
        /// The id of the replica at the other end.
        replica: ReplicaId,
    },
    /// A peer has acknowledged edits that were made here: they are on its disk.
    PeerHas {
        /// The id of the peer.
        replica: ReplicaId,
        /// The acknowledged edits, for each id that this replica has used since it was opened: all edits up to the
        /// first one that the peer has not acknowledged on this link. Acknowledgements on earlier links remain valid.
        dots: DotSet,
    },
    /// Every active replica has these edits on its disk.
    Stable(DotSet),
    /// A repair with this peer has started. Either side may have opened it.
    RepairOpened {
        /// The link.
        peer: PeerId,
    },
    /// A repair with this peer succeeded: each side now has everything that the other had when the repair started.
    Repaired {
        /// The link.
        peer: PeerId,
        /// The method that the repair used.
        by: RepairTier,
        /// The size of its frames in both directions, in bytes. Records sent from the log are not included.
        bytes: u64,
    },
    /// A repair with this peer was cancelled and changed nothing. Another one follows.
    RepairFailed {
        /// The link.
        peer: PeerId,
        /// The size of its frames in both directions until then, in bytes.
        bytes: u64,
    },
    /// A repair with this peer needs more memory than [`staged_bytes_max`](crate::Limits::staged_bytes_max) or another
    /// limit allows, here or at the peer. The usual cause is a large state on a link without [transfers](Transfer).
    ///
    /// Nothing has changed. New edits are still pushed. Repairs are tried again after ten minutes, or on another link.
    /// To solve the problem, raise that limit at both replicas.
    ///
    /// It is also reported, once for each link, if a single entry does not fit a frame of that link. Later edits wait for that
    /// entry, so give all replicas the same [`frame_bytes_max`](crate::Limits::frame_bytes_max). The same holds if eight frames cannot list all replicas
    /// that have written, also retired ones. On a datagram link, and with a peer of an older release, one frame has to.
    TooLarge {
        /// The link.
        peer: PeerId,
    },
    /// The store lacks commits that it once had. Either somebody restored an older file or disk, or the newest commits
    /// can no longer be read.
    ///
    /// The replica continues under a fresh id. Peers send back the edits that they have; edits that only this store had
    /// are lost.
    RolledBack {
        /// The id under which the replica wrote before.
        was: ReplicaId,
        /// The number of missing commits; 0 if the number is unknown because a peer's data revealed the loss.
        commits: u64,
    },
    /// Another process writes under this replica's id, or this store has lost edits that peers have. Edits are refused
    /// until [`adopt_id`](crate::sans_io::Replica::adopt_id) is called. A `drive::Node` does that by itself.
    IdentityLost {
        /// A dot with this replica's id that was not made here, if one was seen.
        dot: Option<Dot>,
    },
    /// Edits that were made since the opening, or without a link, had taken dots under which a peer has other edits. The store
    /// was put back to an older copy, or somebody else has used the id.
    ///
    /// Nobody had been sent them. The replica has issued them again under a fresh id, and goes on under that id. These
    /// edits and the peer's edits under their dots all survive.
    ///
    /// A reader sees the same data. But [`Changed`](Self::Changed) and the feed report that the edits were removed and made
    /// again, and new list items get other ids. The vote and the unused rights from before the opening stay with the old id.
    ///
    /// Drop what still names the old dots. A [`History`](crdt_core::undo::History) would undo the peer's edits, and a read with an
    /// older token may time out.
    ///
    /// In two cases the edits count twice. A copy of the store has sent them under the same id, and the peer's log does not show
    /// that. Or somebody restores a copy that was made after the edits and before this event.
    Reissued {
        /// The dots that the edits had.
        from: crdt_core::clocks::DotRun,
        /// The dots that they have now.
        to: crdt_core::clocks::DotRun,
    },
    /// A peer already has edits under dots that this replica has used and has not sent to anybody yet. The replica could not
    /// [issue its edits again](Self::Reissued), so the dots may be used twice. Of two edits with one dot, one or both may be lost.
    ///
    /// That happens in these cases:
    ///
    /// - the replica can't find out whether the peer has different edits or the same ones;
    /// - the store has dropped the checkpoint of that opening: it keeps 64, and spends up to 1 MiB on the older ones;
    /// - the only voter has committed on top of the edits;
    /// - a web page's edits have left, but no permanent replica had confirmed them;
    /// - a data type of your own does not [say how its entries move](crdt_core::dot_store::DotStore::undo).
    ///
    /// The event saves the edits that were made here. After the [repair](Self::Repaired), compare them with the data, and
    /// make again what is missing. Do not repeat them blindly: they may have survived. The event may also come if the peer got
    /// these very edits from a copy of the store or of the state. In that case nothing was lost: do not make them again.
    ///
    /// [`IdentityLost`](Self::IdentityLost) comes as well if the peer's edits are known to be other ones.
    Contested {
        /// The dots of all edits that were not sent yet.
        dots: DotSet,
        /// What these edits wrote and had not removed again, as the bytes of a [`Delta`](crdt_core::Delta). Merge it into
        /// an empty [`Causal`](crdt_core::Causal) to read it. It does not say what the edits removed.
        entries: Vec<u8>,
    },
    /// The same dot arrived with two different values, so two processes write under one replica id. Replicas that
    /// receive both values keep the same one: the one whose canonical bytes are greater.
    ///
    /// If the dot belongs to a commit, the replica also stops its own commits:
    /// [`EditError::Contradicted`](crate::sans_io::EditError::Contradicted).
    Equivocation(Dot),
    /// This replica and a peer have received the same edits but hold different states. The cause is a fault in the
    /// memory, disk or code of one of them. A repair that sends the whole state follows.
    Diverged {
        /// The link on which the difference was found.
        peer: PeerId,
    },
    /// The clock of a replica is ahead by more than [`skew_ms_max`](crate::Limits::skew_ms_max). Its edits are
    /// accepted, but timestamps made here do not follow its clock. Reported at most once a minute for each replica.
    Skewed {
        /// The replica whose clock is ahead.
        replica: ReplicaId,
        /// How far it is ahead, in milliseconds.
        by_ms: u64,
    },
    /// This replica and a peer cannot synchronise. The link is closed.
    Incompatible {
        /// The link.
        peer: PeerId,
        /// The reason.
        reason: RefuseReason,
    },
    /// The peer on this link accepts no edits from this replica, which may only read there. The peer still sends the
    /// edits of others. Edits made here are kept, and are sent to peers that accept them.
    ReadOnly {
        /// The link.
        peer: PeerId,
    },
    /// A frame was refused and not applied. After `strikes_max` bad frames, a stream
    /// or datagram link is closed.
    BadFrame {
        /// The link on which the frame arrived.
        peer: PeerId,
        /// The reason.
        error: FrameError,
    },
    /// For the driver: close this link after the frames that are already queued on it have been sent.
    Close {
        /// The link.
        peer: PeerId,
    },
    /// A replica has been silent for [`dormant_after`](crate::Timing::dormant_after). [`Stable`](Self::Stable) no
    /// longer waits for it.
    Dormant(ReplicaId),
    /// A replica is retired: every active replica has all of its edits, and expects no more.
    Retired(ReplicaId),
    /// A browser tab asked to borrow a replica id, and there is none to lend. Supply some with
    /// [`offer_ids`](crate::sans_io::Replica::offer_ids).
    IdsWanted,
    /// A peer has lent this replica an id. Only a web page asks for one.
    Lent {
        /// The id.
        replica: ReplicaId,
        /// The counter of the next dot under this id.
        next: u64,
    },
    /// The peer on this link did not lend an id. Ask again later, or ask another peer.
    NotLent {
        /// The link.
        peer: PeerId,
        /// The reason: [`Busy`](RefuseReason::Busy) if the peer has no id to lend at the moment.
        reason: RefuseReason,
    },
    /// The store failed. Stop this replica, open the store again, and open a new replica from it.
    StoreFailed,
    /// The answer to a [`Call`]: exactly one for each.
    Answered {
        /// The call.
        call: Call,
        /// The answer.
        outcome: Outcome,
    },
    /// A peer sent a gossip message: membership data for the driver, or presence (such as a user's cursor) for the
    /// application. It is not stored.
    Gossip {
        /// The link.
        peer: PeerId,
        /// The message.
        bytes: Vec<u8>,
    },
    /// A [writer](crate::sans_io::Replica::limit_to_writing) has commits, or edits of a voter, that no server has brought within five
    /// seconds. What it has built on them waits until one does. The servers are out of reach, or all were restored from
    /// backups, or the dots are forged.
    #[non_exhaustive]
    Withheld {
        /// The link.
        peer: PeerId,
        /// One of the dots that only the writer has.
        dot: Dot,
    },
    /// A large sync has begun or got further. After its last entry come [`RepairFailed`](Self::RepairFailed) and a short
    /// repair, which merges the entries.
    Progress(Transfer),
    /// The server on this link refuses edits from here because of its quota. They are kept, and pass by themselves once enough
    /// is deleted. [`Repaired`](Self::Repaired) then follows. The edits of others still arrive.
    #[non_exhaustive]
    OverQuota {
        /// The link.
        peer: PeerId,
        /// The size and the quota.
        over: OverQuota,
    },
    /// This replica has refused the edits of a writer because of its [quota](crate::sans_io::Replica::set_quota).
    #[non_exhaustive]
    WriterOverQuota {
        /// The link.
        peer: PeerId,
        /// The size and the quota.
        over: OverQuota,
    },
    /// A merge has hidden these edits. Only after [`watch_conflicts`](crate::sans_io::Replica::watch_conflicts).
    Conflicts(Vec<crdt_core::conflicts::Conflict>),
    /// Values have arrived that do not fit the types of their fields. It needs [`report_changes`](crate::Config::report_changes).
    #[cfg(feature = "drive")]
    Mismatches(Vec<crdt_core::conflicts::Mismatch>),
}

/// The method that a repair used to exchange what differed, cheapest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RepairTier {
    /// Nothing was exchanged: both replicas were equal.
    Same,
    /// The missing records, from the log.
    Log,
    /// The missing entries, and a sketch (a compact summary of the live dots) that reveals removals.
    Sketch,
    /// The missing entries, and the set of live dots, which reveals removals.
    LiveSet,
    /// The whole state.
    Whole,
}

impl RepairTier {
    /// All tiers.
    pub const ALL: [Self; 5] = [Self::Same, Self::Log, Self::Sketch, Self::LiveSet, Self::Whole];
}

/// The number of a commit. A ticket is durable when this commit, and so all earlier ones, are on disk.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Ticket(pub u64);
