//! One replica of a scope: a state machine that turns edits into messages, and messages into state.
//!
//! ```text
//!            edit ──► open record ──► batch ──► disk          (edit.rs, commit.rs)
//!                                       │ durable
//!                                       ▼
//!                       pushes, announcements ──► peers       (spread.rs, ways.rs)
//!   peers ──► frame ──► inbox ──► merge ──► batch ──► …       (receive.rs, pace.rs)
//!   peers ◄── summaries, entries, sketches ──► peers          (mend.rs)
//!   parcels, through any channel                              (carry.rs)
//!   stores that may have been put back                        (former.rs, unshown.rs, openings.rs, screen.rs, reissue.rs)
//!   readers, writers and servers                              (rank.rs, reading.rs)
//!   calls that wait for edits, and for what others say         (wait.rs, ask.rs, answer.rs)
//!   what a read gets, how old it is, and its token             (achieved.rs, age.rs, cover.rs)
//!   commits: one order of those edits that need it             (commits.rs, order.rs, turns.rs)
//!   who votes, and how that changes                            (electorate.rs, change.rs)
//!   rights to spend, which replicas hand to each other         (rights.rs)
//! ```

mod achieved;
mod age;
mod answer;
mod ask;
mod carry;
mod change;
mod checkpoints;
mod commit;
mod commits;
mod cover;
mod draft;
mod edit;
mod electorate;
#[cfg(feature = "feed")]
mod feed;
mod former;
mod guard;
#[cfg(feature = "drive")]
mod hint;
mod lend;
mod links;
mod mend;
mod open;
mod openings;
mod order;
mod pace;
mod pass;
mod peek;
mod rank;
mod reading;
mod receive;
mod reissue;
mod rights;
mod screen;
mod spread;
mod timers;
mod turns;
mod unshown;
mod wait;
mod watch;
mod ways;
mod window;

pub use guard::Unsent;

use std::collections::VecDeque;
use std::sync::Arc;

use crdt_core::{Causal, Delta, DotSet, DotStore, HybridClock, ReplicaId, Writer};

use crate::few::Few;
use crate::inbox::Inbox;
use crate::log::Log;
use crate::peer::Peer;
use crate::repair::Repairs;
use crate::roster::Roster;
use crate::rows::Stored;
use crate::schedule::Draw;
use crate::sketch::LiveSketch;
use crate::{
    Batch, Config, Event, Fetch, FormerId, LinkKind, Message, Own, PeerId, Persist, Record, RepairId, Standing, Stats,
    Steady, Ticket, Tier,
};

/// A frame to send.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Transmit {
    /// The link to send it on.
    pub peer: PeerId,
    /// The bytes of one frame, or of one datagram.
    pub frame: Vec<u8>,
}

/// One replica of a scope: a state machine without I/O. Most applications use a `drive::Node` instead, which runs it.
///
/// Call it in a loop:
///
/// 1. Pass in one input: an edit, a frame, a link that came up or went down, a completed write, or a timeout.
/// 2. Handle all outputs: [`poll_persist`](Self::poll_persist), [`poll_fetch`](Self::poll_fetch),
///    [`poll_transmit`](Self::poll_transmit) and [`poll_event`](Self::poll_event), until each returns `None`.
/// 3. Wait for the next input, at most until [`poll_timeout`](Self::poll_timeout).
///
/// The same inputs with the same seed give the same outputs on every platform.
///
/// **Consistency.** Replicas that have received the same records hold the same state, byte for byte. In the default
/// mode, [`Causal`](crate::Mode::Causal), an edit is applied only after all edits that it was based on.
///
/// **Durability.** In the default [`Strict`](crate::Durability::Strict) mode, no frame contains an edit before the edit
/// is durable here, so a crash loses no edit that a peer has received. Own edits can be read at once, but are safe only
/// after [`Event::Durable`].
///
/// **Cost.** An edit is written to disk once and sent about once to each peer. When two replicas meet, they exchange
/// data in proportion to what differs. A silent peer costs nothing.
pub struct Replica<S: DotStore> {
    config: Config,
    writer: Writer,
    /// Who wrote here before, until a peer has shown how far.
    former: Option<FormerId>,
    back: former::Return,
    /// The ids that it had before in this run.
    earlier: Vec<ReplicaId>,
    /// Told to peers, so that two runs under one id are told apart.
    instance: u64,
    unshown: unshown::Unshown,
    openings: openings::Openings,
    reissue: reissue::Reissue<S>,
    moves: reissue::Moves<S>,
    suspicion: screen::Suspicion,
    guard: guard::Guard,
    watch: watch::Watch<S>,
    clock: HybridClock,
    state: Causal<S>,
    received: DotSet,
    frontier: DotSet,
    /// What records have changed about it since the last batch.
    moved: Moved,
    sketch: LiveSketch,
    log: Log<S>,
    inbox: Inbox<S>,
    roster: Roster,
    repairs: Repairs<S>,
    /// Records that peers are to be told of with the next batch, each with where it came from.
    outbox: Vec<(Arc<Record<S>>, Option<PeerId>)>,
    /// Dots that a repair brought since the last batch: announced, as no record carries them.
    mended: DotSet,
    open: Option<OpenRecord<S>>,
    pending: Pending,
    #[cfg(feature = "feed")]
    feed: Option<crate::Feed>,
    stored: Stored,
    disk: Disk,
    peers: Few<PeerId, Peer>,
    ranks: rank::Ranks,
    /// The link by which each writer's records come.
    ways: Few<ReplicaId, PeerId>,
    gaps: Gaps,
    due: Due,
    draw: Draw,
    /// Keys the hash tables of what is read: ids and keys may be chosen to collide.
    seed: u64,
    /// The identity is in doubt: no edits until `adopt_id`.
    frozen: bool,
    /// A link was up at some time.
    linked: bool,
    held: VecDeque<Held<S>>,
    held_bytes: usize,
    ready: VecDeque<(PeerId, Message<S>)>,
    /// The pieces of a frame that are still to be sent, the last one first.
    pieces: Vec<Transmit>,
    events: VecDeque<Event>,
    /// Questions without an answer.
    calls: wait::Calls,
    window: window::Window,
    /// Who gets the next slot.
    order: order::Order<S>,
    /// The present voters, with the counter of the commit that named them. `config` has a copy of the set.
    electorate: Option<(u64, crate::Electorate)>,
    change: change::Change,
    /// Counters that somebody wants to spend from.
    gathering: rights::Gathering<S>,
    fetches: Fetches<S>,
    /// Repairs whose commit is on its way to the disk.
    repairing: VecDeque<(Ticket, PeerId, RepairId)>,
    /// Ids made for tabs: with its last dot where it was given back.
    lent: Few<ReplicaId, Option<u64>>,
    /// When those that are out were last heard of.
    lent_heard: Few<ReplicaId, Steady>,
    /// Writers whose clocks are ahead, and when the application last heard of it.
    skewed: Few<ReplicaId, Steady>,
    /// Fresh ids that may be lent.
    pool: Vec<ReplicaId>,
    stats: Stats,
    /// The dictionary of a link that is gone, for a fault.
    #[cfg(any(test, feature = "sim"))]
    kept_writer: Option<crate::frame::FrameWriter>,
}

/// Edits since the last batch: one record in the making.
struct OpenRecord<S: DotStore> {
    own: Own,
    delta: Delta<S>,
    /// About how long its bytes will be.
    len: usize,
    /// When it is closed at the latest.
    due: Steady,
    /// The frontier when it was opened, for a fault.
    #[cfg(any(test, feature = "sim"))]
    frontier: DotSet,
}

/// What the next batch has to say beside the records.
#[derive(Default)]
struct Pending {
    put: DotSet,
    remove: DotSet,
    batch: Batch,
    /// The identity and what belongs to it changed.
    meta: bool,
    /// The checkpoints changed. That alone needs no batch: an opening ignores those whose edits were shown.
    checkpoints: bool,
    /// Bytes of the frames that came since.
    bytes: usize,
}

/// Records that took effect, as the frontier sees them. It is as large as there are replicas that write at once, so it
/// is made anew once for many records.
#[derive(Default)]
struct Moved {
    /// The last dot of each record.
    tops: DotSet,
    /// What lies below one of them.
    covered: DotSet,
}

/// Where the disk has got to.
struct Disk {
    persists: VecDeque<Persist>,
    last: Ticket,
    /// When that batch was made.
    last_at: Steady,
    durable: Ticket,
    /// What each batch adds to what is received; taken over as the batches become durable.
    on_the_way: VecDeque<(Ticket, DotSet)>,
    received: DotSet,
    /// What took effect here is not in a batch yet, and comes in the next one.
    is_awaited: bool,
    /// What took effect here before this time comes in one batch, unless somebody waits for it.
    rests_until: Steady,
    failed: bool,
    /// False for a store that keeps the state in its own form.
    has_rows: bool,
    /// No timestamp above this is issued before a batch says so.
    time_hi: u64,
    /// In lease mode: counters up to this may be used, once the batch of this ticket is durable.
    lease: (u64, Ticket),
    marker: u64,
    clean: bool,
}

/// Dots that exist elsewhere and are missing here.
#[derive(Default)]
struct Gaps {
    /// Dots that peers said to have since it was last looked, as far as they were missing then.
    heard: DotSet,
    /// Those that were already missing at the last look.
    ripe: DotSet,
    due: Option<Steady>,
    /// How often in a row a look found some of the same.
    looks: usize,
}

/// When something is to be done next.
struct Due {
    repair: Steady,
    known: Steady,
    announce: Option<Steady>,
    /// No fresh id is asked for before this.
    fresh_id: Steady,
    /// No edit that covers others is made before this, unless they are very many.
    fold: Steady,
    /// After so many more rounds of `known`, the places of removed text are forgotten. 0 if they were.
    rounds_to_forget: u8,
}

/// An output that waits for the disk.
struct Held<S: DotStore> {
    ticket: Ticket,
    peer: PeerId,
    len: usize,
    message: Message<S>,
}

/// Records that have to come from the disk before they can be sent.
struct Fetches<S: DotStore> {
    next: u64,
    asked: VecDeque<Fetch>,
    wanted: Few<u64, Wanted<S>>,
}

/// For whom records are fetched, and what is sent after them.
struct Wanted<S: DotStore> {
    peer: PeerId,
    dots: DotSet,
    then: Option<Message<S>>,
}

/// What is held on behalf of others.
#[cfg(feature = "sim")]
pub(crate) struct Load {
    pub(crate) links: usize,
    /// Bytes of messages that wait for the disk, to all peers.
    pub(crate) all_links_bytes: usize,
    /// The same, to the one with the most.
    pub(crate) heaviest_link_bytes: usize,
    pub(crate) repairs: usize,
    /// Bytes of entries that came in one unfinished repair.
    pub(crate) heaviest_repair_bytes: usize,
    /// Bytes of entries that came in cut ones.
    pub(crate) staged_bytes: usize,
    pub(crate) roster: usize,
}

impl<S: DotStore> Replica<S> {
    /// The id under which this replica writes at the moment.
    #[must_use]
    pub fn id(&self) -> ReplicaId {
        self.writer.id()
    }

    /// The current data, including own edits that are not durable yet.
    #[must_use]
    pub fn state(&self) -> &Causal<S> {
        &self.state
    }

    /// The dots of all edits that were applied here, including own edits that are not durable yet.
    #[must_use]
    pub fn received(&self) -> &DotSet {
        &self.received
    }

    /// The dots of all edits made under the current id, and under the last three before it that this replica has used since
    /// it was opened.
    #[must_use]
    pub fn written(&self) -> DotSet {
        let mut dots = DotSet::new();
        for (id, last) in self.names() {
            dots.insert_run(id, 1, last);
        }
        // In this order it costs this replica's runs, and not a look at every writer.
        dots.intersection(&self.received)
    }

    /// The ids that it has and had, each with its last dot, where it wrote.
    fn names(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        let ids = self.earlier.iter().copied().chain([self.writer.id()]);
        ids.map(|id| (id, self.received.last(id))).filter(|(_, last)| *last > 0)
    }

    /// The newest received dots in causal order: every other received edit is a cause of one of them.
    #[must_use]
    pub fn frontier(&self) -> &DotSet {
        &self.frontier
    }

    /// The edits that every active replica is known to have on disk. There may be more. The set only grows while the
    /// replica is open, except with [`Event::Reissued`].
    #[must_use]
    pub fn stable(&self) -> &DotSet {
        self.roster.stable()
    }

    /// The dots of all edits that are durable here.
    #[must_use]
    pub fn durably_received(&self) -> &DotSet {
        &self.disk.received
    }

    /// The active replicas, each with the edits that it is known to have on disk. [`stable`](Self::stable) waits for
    /// them.
    pub fn active(&self) -> impl Iterator<Item = (ReplicaId, &DotSet)> {
        self.roster.active()
    }

    /// Whether [`stable`](Self::stable) waits for this replica; `None` if the replica is unknown here.
    #[must_use]
    pub fn standing(&self, replica: ReplicaId) -> Option<Standing> {
        self.roster.standing(replica)
    }

    /// The retired replicas, each with the counter of its last dot. They make no more edits.
    pub fn retired(&self) -> impl Iterator<Item = (ReplicaId, u64)> {
        self.roster.retired().iter().map(|(replica, last)| (*replica, *last))
    }

    /// The configuration of this replica. Its `voters` are the [present ones](Self::electorate), so do not open a new store
    /// with it after a change: that needs the founding ones.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Statistics since the replica was opened, and its current memory use.
    #[must_use]
    pub fn stats(&self) -> Stats {
        Stats {
            parked_records: self.inbox.len(),
            parked_bytes: self.inbox.bytes(),
            log_bytes: self.log.bytes(),
            held_bytes: self.held_bytes,
            ..self.stats.clone()
        }
    }

    /// Whether its store failed: it takes nothing in any more.
    #[cfg(feature = "sim")]
    pub(crate) fn has_failed(&self) -> bool {
        self.disk.failed
    }

    /// What is held at this moment on behalf of others, for those who check that it is bounded.
    #[cfg(feature = "sim")]
    pub(crate) fn load(&self) -> Load {
        let (repairs, heaviest_repair, staged) = self.repairs.load();
        Load {
            links: self.peers.len(),
            all_links_bytes: self.peers.values().map(|peer| peer.held).sum(),
            heaviest_link_bytes: self.peers.values().map(|peer| peer.held).max().unwrap_or(0),
            repairs,
            heaviest_repair_bytes: heaviest_repair,
            staged_bytes: staged,
            roster: self.roster.active().count(),
        }
    }

    /// The replicas at the other ends of open links.
    pub(crate) fn linked_replicas(&self) -> impl Iterator<Item = ReplicaId> {
        self.peers.values().filter(|peer| peer.is_open()).filter_map(Peer::member)
    }

    /// The number of records that the peer on this link has sent and that were new here.
    #[must_use]
    pub fn records_from(&self, peer: PeerId) -> u64 {
        self.peers.get(&peer).map_or(0, |peer| peer.records_fresh)
    }

    /// The next batch to write to the store. Write batches in order; you may write several in one flush. Then call
    /// [`durable`](Self::durable), or [`persist_failed`](Self::persist_failed).
    pub fn poll_persist(&mut self) -> Option<Persist> {
        self.disk.persists.pop_front()
    }

    /// The next request for records from the log on disk. Answer it with [`fetched`](Self::fetched).
    pub fn poll_fetch(&mut self) -> Option<Fetch> {
        self.fetches.asked.pop_front()
    }

    /// The next frame to send. On a stream link, send every frame, in order.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        while self.pieces.is_empty()
            && let Some((peer, message)) = self.ready.pop_front()
        {
            let postmark = self.postmark_for(peer, &message);
            // The link may have gone, and what was said on it with it.
            let Some(link) = self.peers.get_mut(&peer) else { continue };
            link.writer.postmark = postmark;
            // Too long for the other end: a repair, which sizes its parts, has to bring what it said.
            let Ok((frame, rest)) = link.writer.try_write_all(&message, link.path_bytes_max) else {
                self.stats.frames_too_large += 1;
                link.behind = true;
                match message {
                    // NotInLog makes the peer open a repair. If one is open already, Have makes it ask again soon.
                    Message::Push(records) if link.kind != LinkKind::Hint => {
                        let last: DotSet = records.iter().map(|record| record.own.last_dot()).collect();
                        self.ready.push_front((peer, Message::Have(last.intersection(&self.disk.received))));
                        self.ready.push_front((peer, Message::NotInLog(last)));
                    }
                    // A repair cannot split a single entry, a summary or a finish, so each later one fails in the same way.
                    Message::Entries { .. } | Message::Hello(_) | Message::Summary(_) | Message::Finish(_)
                        if !core::mem::replace(&mut link.is_too_narrow, true) =>
                    {
                        self.events.push_back(Event::TooLarge { peer });
                    }
                    _ => {}
                }
                continue;
            };
            let bytes = frame.len() + rest.iter().map(Vec::len).sum::<usize>();
            self.pieces.extend(rest.into_iter().rev().map(|frame| Transmit { peer, frame }));
            self.stats.sent(&message, bytes);
            if Tier::of(&message) == Tier::Repair {
                link.repair_bytes += bytes as u64;
            }
            let limits = &self.config.limits;
            if link.kind != LinkKind::Datagram || frame.len() <= limits.datagram_bytes_max {
                return Some(Transmit { peer, frame });
            }
            crate::frame::pieces::cut(&frame, limits, |frame| self.pieces.insert(0, Transmit { peer, frame }));
        }
        self.pieces.pop()
    }

    /// The next event for the application or the driver.
    pub fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front().inspect(|event| self.stats.violations.count(event))
    }
}
