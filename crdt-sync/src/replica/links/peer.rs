//! Holds what is known of one link and its peer, for as long as the link is up.

use core::time::Duration;
use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::primitives::few::Few;
use crate::primitives::schedule::Allowance;
use crate::primitives::{Config, LinkKind, Open, Role, Steady, Ticket};
use crate::wire::frame::pieces::Pieces;
use crate::wire::frame::{FrameReader, FrameWriter};

/// An introduction may be lost on a datagram link; it is repeated after this.
pub(crate) const GREET_EVERY: Duration = Duration::from_secs(1);

/// The most writers whose routes are remembered. Those of more are found anew.
pub(crate) const ROUTES_MAX: usize = 4_096;

/// How far the other end of a link is trusted. `view/rank.rs` has the rules.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Rank {
    Reader,
    Writer,
    Server,
}

/// Knows which user is at one link, and to whom each replica id belongs.
pub(crate) trait Owners: Send + Sync {
    /// Claims this id for the user. Returns false if it is another user's.
    fn claim(&self, id: ReplicaId) -> bool;

    /// This id is lent to the user, whoever had it before.
    fn lend(&self, id: ReplicaId);
}

/// One link and who is at its other end.
pub(crate) struct Peer {
    pub(crate) kind: LinkKind,
    /// What the driver's greeting proved of the other end.
    pub(crate) certificate: Option<Vec<u8>>,
    /// Said first by the other end; until then nothing else is taken from it or told to it.
    pub(crate) open: Option<Open>,
    /// When this side last introduced itself.
    pub(crate) greeted: Steady,
    /// The batch that this side's last introduction waits for.
    pub(crate) introduced: Ticket,
    /// The other end has said more since it last said who it is, so it has heard this side's introduction.
    pub(crate) confirmed: bool,
    pub(crate) writer: FrameWriter,
    pub(crate) reader: FrameReader,
    pub(crate) pieces: Pieces,
    /// Received and durable there: only ever an under-estimate.
    pub(crate) acked: DotSet,
    /// At least as many runs as that has.
    acked_runs: usize,
    /// On its way there on this connection.
    pub(crate) sent: DotSet,
    /// Received here since the last announcement to it.
    pub(crate) announce: DotSet,
    /// Writers whose records are announced to it and not pushed, as they reach it sooner by another link.
    pub(crate) spared: Few<ReplicaId, ()>,
    #[cfg(feature = "drive")]
    pub(crate) lane: super::lanes::Lane,
    /// This side has offered to form a group.
    #[cfg(feature = "drive")]
    pub(crate) offers_group: bool,
    /// Only a replica that the roster knows may introduce itself here.
    #[cfg(feature = "foca")]
    pub(crate) must_be_known: bool,
    pub(crate) strikes: u32,
    pub(crate) closed: bool,
    /// Bytes that the driver still has to send, as it last said.
    pub(crate) backlog: usize,
    /// What the path to it takes in one frame, where that was found to be less than the ends would.
    pub(crate) path_bytes_max: usize,
    /// Bytes of messages to it that wait inside the machine.
    pub(crate) held_bytes: usize,
    /// Pushes were left out: a repair has to bring what was in them.
    pub(crate) behind: bool,
    /// An entry or a summary did not fit a frame, and the application was told.
    pub(crate) is_too_narrow: bool,
    /// A repair on this link has succeeded.
    pub(crate) is_repaired: bool,
    /// Whether the last repair did not end well.
    pub(crate) has_failed_repair: bool,
    /// The last change of the table of retirements that it was told of.
    pub(crate) retirements_sent: u64,
    /// A digest of those that it knows, as far as heard.
    pub(crate) retirements_heard: Option<u64>,
    /// Whether a repair with it was told of.
    pub(crate) repairing: bool,
    /// Bytes of frames of repairs, both ways, since the last one ended.
    pub(crate) repair_bytes: u64,
    /// It passes questions on to voters that are not linked here.
    pub(crate) is_home: bool,
    /// This side has opened the first repair, right behind its introduction.
    pub(crate) is_repaired_at_once: bool,
    /// Periodic repairs with it may pause.
    pub(crate) may_rest: bool,
    /// It was asked for an id.
    pub(crate) borrowing: bool,
    pub(crate) rank: Rank,
    pub(crate) owners: Option<Arc<dyn Owners>>,
    /// It is linked with another one that writes under the former id of this replica.
    pub(crate) knows_another: bool,
    /// It takes none of the edits of this replica, which may only read there.
    pub(crate) takes_nothing: bool,
    /// How many records it brought that were new.
    pub(crate) records_fresh: u64,
    /// Its questions for ids: each is a batch for the disk, with all that is known of the members.
    pub(crate) borrows: Allowance,
    /// Its tables of retired replicas: each is looked for among all that this one ever was.
    pub(crate) tables: Allowance,
    /// Its questions for rights: each may be a batch for the disk, or go on to somebody else. A link between servers brings
    /// those of many buyers.
    pub(crate) rights: Allowance<256, 10>,
    pub(crate) sent_rows: Few<ReplicaId, SentRow>,
}

/// The last row about one replica that a peer was sent.
#[derive(Clone, Copy)]
pub(crate) struct SentRow {
    pub(crate) digests: (u64, u64),
    /// The hash of the table of retirements, if the row had all dots of that table.
    pub(crate) retired: Option<u64>,
}

impl Peer {
    /// Creates the state of a link that has just come up. The peer is trusted as a server until the driver limits it.
    pub(crate) fn new(kind: LinkKind, config: &Config, seed: u64, now: Steady) -> Self {
        Self {
            kind,
            certificate: None,
            open: None,
            greeted: now,
            introduced: Ticket::default(),
            confirmed: false,
            writer: FrameWriter::new(kind, config.scope, &config.limits).seeded(seed),
            reader: FrameReader::new(kind, config.scope, &config.limits).seeded(seed).with_faults_of(config),
            pieces: Pieces::default(),
            acked: DotSet::new(),
            acked_runs: 0,
            sent: DotSet::new(),
            announce: DotSet::new(),
            spared: Few::new(),
            #[cfg(feature = "drive")]
            lane: super::lanes::Lane::Near,
            #[cfg(feature = "drive")]
            offers_group: false,
            #[cfg(feature = "foca")]
            must_be_known: false,
            strikes: 0,
            closed: false,
            backlog: 0,
            path_bytes_max: usize::MAX,
            held_bytes: 0,
            behind: false,
            is_too_narrow: false,
            is_repaired: false,
            has_failed_repair: false,
            retirements_sent: 0,
            retirements_heard: None,
            repairing: false,
            repair_bytes: 0,
            is_home: false,
            is_repaired_at_once: false,
            may_rest: false,
            borrowing: false,
            rank: Rank::Server,
            owners: None,
            knows_another: false,
            takes_nothing: false,
            records_fresh: 0,
            borrows: Allowance::new(now),
            tables: Allowance::new(now),
            rights: Allowance::new(now),
            sent_rows: Few::new(),
        }
    }

    /// Returns whether the other end has introduced itself and nothing speaks against it. Somebody else's message
    /// system has nobody at its end who could.
    pub(crate) fn is_open(&self) -> bool {
        (self.open.is_some() || self.kind == LinkKind::Hint) && !self.closed
    }

    /// Returns whether all new edits are pushed or announced on this link. Without the feature `drive`, each link is
    /// near.
    #[inline]
    pub(crate) fn is_near(&self) -> bool {
        cfg_select! {
            feature = "drive" => self.lane == super::lanes::Lane::Near,
            _ => true,
        }
    }

    /// Forgets what the peer has and was sent, as another replica is at the other end now.
    pub(crate) fn forget(&mut self) {
        self.acked = DotSet::new();
        self.acked_runs = 0;
        self.sent = DotSet::new();
    }

    /// Notes that it has these durably. Claims about what is not here are kept until there are too many of them. To count
    /// them costs what they are, so that happens once for many.
    pub(crate) fn note_has(&mut self, dots: &DotSet, received: &DotSet, runs_max: usize) {
        self.acked.union_with(dots);
        self.acked_runs += dots.run_count();
        if self.acked_runs > runs_max {
            self.acked_runs = self.acked.run_count();
            if self.acked_runs > runs_max {
                self.acked = self.acked.intersection(received);
                self.acked_runs = self.acked.run_count().min(runs_max / 2);
            }
        }
    }

    /// Returns whether only a fault can have kept an edit from it: it was repaired, and its link has lost nothing
    /// since.
    pub(crate) fn is_in_step(&self) -> bool {
        self.kind == LinkKind::Stream && self.is_repaired && !self.has_failed_repair && !self.behind
    }

    /// Returns whether the peer has promised to open the first repair, and no repair has ended yet. This side then
    /// opens none, so that the work is not done twice.
    pub(crate) fn owes_first_repair(&self) -> bool {
        let has_promised = self.open.as_ref().is_some_and(|open| open.features & Open::REPAIRS_FIRST != 0);
        has_promised && !self.is_repaired && !self.has_failed_repair
    }

    /// Returns whether the peer may read here and not write.
    pub(crate) fn only_reads(&self) -> bool {
        self.rank == Rank::Reader
    }

    /// Returns whether it can have something to say about slots and rights.
    pub(crate) fn takes_part(&self) -> bool {
        self.open.is_some() && !self.only_reads() && !self.takes_nothing
    }

    /// Returns the ids under which it has introduced itself.
    pub(crate) fn names(&self) -> impl Iterator<Item = ReplicaId> {
        self.open.iter().flat_map(Open::names)
    }

    /// Returns whether that replica is at the other end.
    pub(crate) fn is(&self, replica: ReplicaId) -> bool {
        self.open.as_ref().is_some_and(|open| open.replica == replica)
    }

    /// Returns whether a tab with this id is at the other end. What it says of itself must not make it count.
    pub(crate) fn is_tab(&self, replica: ReplicaId) -> bool {
        self.member().is_none() && self.is(replica)
    }

    /// Returns when to introduce this side again. That is never on a link that loses nothing.
    pub(crate) fn greet_again(&self) -> Option<Steady> {
        let unheard = self.open.is_none() && !self.closed && self.kind == LinkKind::Datagram;
        unheard.then(|| self.greeted + GREET_EVERY)
    }

    /// Returns the peer's id, if it counts as a place where data is kept.
    pub(crate) fn member(&self) -> Option<ReplicaId> {
        let open = self.open.as_ref()?;
        (open.role == Role::Replica && self.kind != LinkKind::Hint).then_some(open.replica)
    }
}
