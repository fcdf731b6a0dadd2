//! The messages that replicas exchange. Frames encode them as bytes.

use std::sync::Arc;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use crate::model::{Model, PartOf};
use crate::primitives::{Open, Opening, OverQuota, Plan, RefuseReason};
use crate::wire::{AskRights, Record, SlotMessage, TransferMessage};

/// Identifies one repair between two peers. The peer that opens the repair chooses it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RepairId(pub u64);

impl RepairId {
    /// From this name on, the opener only wants to look at entries. It merges nothing, and takes no transfer.
    pub(crate) const PEEKS_FROM: u64 = 1 << 20;
}

/// A message of the protocol. The number in brackets is the kind of its frame. `PROTOCOL.md` says how to answer each.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub enum Message<S: Model, D: PartOf<Model = S> = <S as Model>::Delta> {
    /// (0) Introduces the sender. It is the first message on a link.
    Open(Open),
    /// (1) Refuses the peer, or one of its messages.
    Refuse(Refuse),
    /// (2) Delivers records.
    Push(Vec<Arc<Record<S>>>),
    /// (3) Acknowledges edits that have become durable at the sender, and offers them to the receiver.
    Have(DotSet),
    /// (4) Requests records.
    Want(DotSet),
    /// (5) Answers a request for records that the log no longer has. The receiver opens a repair.
    NotInLog(DotSet),
    /// (6) Asks the peer to stop pushing records of these replicas, because they arrive sooner by another link. The
    /// peer still announces them.
    Prune(Vec<ReplicaId>),
    /// (7) Asks the peer to push records of these replicas again.
    Graft(Vec<ReplicaId>),
    /// (8) Opens a repair.
    Hello(Hello),
    /// (9) Ends a repair at once, because both replicas are equal.
    Same(RepairId),
    /// (10) Says what the sender has, and by which method it will answer.
    Summary(Box<SummaryOf>),
    /// (11) Delivers some of the entries that the receiver lacks.
    Entries {
        /// The repair.
        repair: RepairId,
        /// The position of this message in the sequence, from 0.
        index: u32,
        /// The entries. This delta retires nothing.
        entries: D,
    },
    /// (12) Delivers some cells of a sketch.
    Cells {
        /// The repair.
        repair: RepairId,
        /// The index of the first cell.
        from: u32,
        /// The cells.
        cells: Vec<Cell>,
    },
    /// (13) Delivers some of the live dots that both replicas have seen. It is used instead of a sketch if it is
    /// shorter. The total number of dots follows from the summary's count of live dots and the number of entries.
    LiveSet {
        /// The repair.
        repair: RepairId,
        /// The dots.
        live: DotSet,
    },
    /// (14) Requests more cells, because those so far are too few to decode the difference.
    More {
        /// The repair.
        repair: RepairId,
        /// The index of the first requested cell.
        from: u32,
        /// The number of requested cells.
        count: u32,
    },
    /// (15) Says that the sender has sent everything, with checksums.
    Finish(Box<Finish>),
    /// (16) Says that the sender has committed the result of the repair and it is durable.
    Done {
        /// The repair.
        repair: RepairId,
        /// The sum of hashes over the live dots of both snapshots joined.
        check: u64,
    },
    /// (17) Cancels a repair, which then changes nothing.
    Cancel {
        /// The repair.
        repair: RepairId,
        /// The reason.
        reason: CancelReason,
    },
    /// (18) Says which edits other replicas are known to have on disk, as far as that has changed.
    Known(Vec<(ReplicaId, DotSet)>),
    /// (19) Names retired replicas that the receiver may not know of, each with the counter of its last dot.
    Retirements(Vec<(ReplicaId, u64)>),
    /// (20) Reserved; refused as unsupported.
    Write(Vec<u8>),
    /// (21) Reserved; refused as unsupported.
    Written(Vec<u8>),
    /// (22) Asks to borrow a replica id. Sent by a browser tab.
    Borrow,
    /// (23) Lends a replica id.
    Lent {
        /// The id.
        replica: ReplicaId,
        /// The counter of the next dot under this id.
        next: u64,
    },
    /// (24) Returns a lent replica id.
    Return {
        /// The id.
        replica: ReplicaId,
        /// The counter of the last dot under this id; 0 if there is none.
        last: u64,
    },
    /// (25) Carries membership data or presence, which is not stored.
    Gossip(Vec<u8>),
    /// (26) Asks what the receiver has on disk.
    Ask(Ask),
    /// (27) Answers such a question.
    Answer(Answer),
    /// (28–33) Finds out which commit comes next.
    Slot(SlotMessage<Arc<Record<S>>>),
    /// (34) Asks for rights to spend from a [`BoundedCounter`](crdt_core::types::counter::BoundedCounter).
    AskRights(Box<AskRights<S>>),
    /// (48) Asks a relay who votes. Only for a peer with [`Open::VOTERS`].
    AskVoters,
    /// (49) Says who votes, if anybody does. It is sent again whenever that changes.
    Voters(Option<super::Announcement>),
    /// (128) Says how far an opening of a store has got. If that is the receiver's store and it does not know this, it was
    /// restored from an older copy. Other receivers remember the message and pass it on.
    Heard(Opening),
    /// (40–42) Paces the entries of a large repair.
    Transfer(RepairId, TransferMessage),
    /// (43) Says why the receiver's edits are not taken.
    OverQuota(OverQuota),
    /// (50) Chooses the links of a group that carry edits, and says which edits all members have.
    #[cfg(feature = "drive")]
    #[doc(hidden)]
    Group(super::GroupMessage),
}

impl<S: Model> Message<S> {
    /// Whether it may come before the peer has introduced itself.
    pub(crate) fn is_greeting(&self) -> bool {
        matches!(self, Self::Open(_) | Self::Refuse(_))
    }
}

/// A question about what another replica has on disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ask {
    /// The name of the question on this link. The sender chooses it.
    pub call: u64,
    /// A hash of the voters, if only a voter may answer.
    pub voters: Option<u32>,
    /// For how long the sender waits for the answer, in milliseconds.
    pub within_ms: u32,
    /// The receiver answers once it has all of these dots.
    pub need: DotSet,
    /// Whether the answer is to name the newest dots of the receiver.
    pub tell: bool,
    /// Whether the receiver first waits until what it has accepted as a commit is decided.
    pub slot: bool,
    /// The voters to whom the receiver passes the question on, as far as it is linked with them.
    pub pass_to: Vec<ReplicaId>,
}

impl Ask {
    /// Stands in `pass_to` and in [`Answer::of`] for all replicas that are active at the receiver of the question. No
    /// replica has this id, so a release that does not know it gives no answer under it.
    pub(crate) const ALL_ACTIVE: ReplicaId = ReplicaId::from_u128(u128::MAX);
}

/// The answer to an [`Ask`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The name of the question.
    pub call: u64,
    /// Yes, or why not.
    pub verdict: Verdict,
    /// Whose answer it is, if the sender has passed the question on.
    pub of: Option<ReplicaId>,
    /// The newest dots of whoever answers, if they were asked for.
    pub frontier: DotSet,
}

impl Answer {
    /// An own answer that names no edits.
    pub(crate) fn bare(call: u64, verdict: Verdict) -> Self {
        Self { call, of: None, verdict, frontier: DotSet::new() }
    }
}

/// What a replica answers to an [`Ask`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Verdict {
    /// All that was asked for is on its disk.
    Yes,
    /// It did not get all of that within the time.
    Late,
    /// It is configured with other voters.
    OtherVoters,
    /// It has no vote, or none at the moment.
    NoVote,
    /// Too many questions wait.
    Busy,
}

/// The refusal of a peer or a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Refuse {
    /// The reason.
    pub reason: RefuseReason,
    /// The kind of the refused frame.
    pub kind: u8,
    /// An explanation for people.
    pub detail: String,
}

/// Opens a repair.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hello {
    /// The identifier of the repair.
    pub repair: RepairId,
    /// A hash of the dots that the sender has received.
    pub received_hash: u64,
    /// The sum of hashes over the sender's live dots.
    pub state_hash: u64,
    /// The sender's summary, if it is small and has changed since the last repair with this peer. It saves a message.
    pub summary: Option<Box<SummaryOf>>,
    /// From time to time, a hash of the whole state. Only this can reveal corrupted data, or one dot with two values.
    pub content_hash: Option<u128>,
}

/// A summary of what a replica has at one moment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SummaryOf {
    /// The repair.
    pub repair: RepairId,
    /// The method of the answer. In a [`Hello`], the least thorough method that the sender accepts.
    pub plan: Plan,
    /// The hash of what both had received after their last repair, if `received` leaves that out. A receiver that
    /// has forgotten it asks for the complete set.
    pub base: Option<u64>,
    /// Dots of records whose own effect took place here; beyond the base, if there is one.
    pub received: DotSet,
    /// `seen − received`: known only because another record retired them first, so never live.
    pub ahead: DotSet,
    /// The maximal received dots.
    pub frontier: DotSet,
    /// The number of live dots.
    pub live_count: u64,
    /// Entries that the sender kept from an interrupted repair. They need not be sent again.
    pub staged: DotSet,
    /// The number of retired replicas, and a hash of their table.
    pub retired: (u64, u64),
    /// Set if `received` leaves out the dots of those replicas. It lists those of them that the sender lacks. A receiver with
    /// another table asks for the complete set.
    pub left_out: Option<DotSet>,
    /// What the scope's secret was mixed with to get the key of the sketch; 0 for the sketch that is kept up to date.
    pub sketch_key: u64,
}

impl SummaryOf {
    /// All dots that the sender of the summary has seen.
    #[must_use]
    pub fn seen(&self) -> DotSet {
        let mut seen = self.received.clone();
        seen.union_with(&self.ahead);
        seen
    }
}

/// One cell of a sketch: the sum of the dots that fall into it. When two sketches are subtracted, equal dots cancel
/// out.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Cell {
    /// The XOR of the symbols of all dots in this cell.
    pub symbol: u128,
    /// The XOR of their hashes.
    pub check: u32,
    /// Their number, modulo 256.
    pub count: u8,
}

/// The last message of one side of a repair: it has sent everything.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finish {
    /// The repair.
    pub repair: RepairId,
    /// What the sender has received since its summary, up to the moment at which it computed this part, without what
    /// the receiver had told.
    pub since: DotSet,
    /// What the sender has seen since its summary without having received it.
    pub since_ahead: DotSet,
    /// The frontier of both snapshots joined, in an answer that has no summary of its own; empty elsewhere.
    pub frontier: DotSet,
    /// Staged entries of the receiver which need not be sent again.
    pub kept: DotSet,
    /// Dots that are live in the receiver's snapshot and that the sender knows as retired, as far as no sketch shows
    /// it.
    pub retired: DotSet,
    /// The number of entries that were sent.
    pub entry_count: u64,
    /// The sum of hashes over the dots of all entries.
    pub entry_hash: u64,
    /// The sum of hashes over live dots: of the sender's snapshot (after the first answer); or of both joined (after
    /// the second), and the hash of what both have received.
    pub check: u64,
}

/// Why a repair was cancelled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CancelReason {
    /// It timed out.
    Idle,
    /// Too many repairs are in progress.
    Busy,
    /// Entries are missing, or a checksum is wrong.
    Incomplete,
    /// A message arrived that is not allowed at this point.
    OutOfTurn,
    /// The repair would exceed a limit.
    TooLarge,
    /// Both sides opened a repair at the same time. The other one continues.
    Superseded,
    /// There are more entries than one repair may transfer. The receiver keeps those that arrived, and opens the next
    /// repair at once.
    Partial,
}
