//! Configuration of a replica: behaviour, intervals and limits.

use core::fmt;
use core::time::Duration;
use std::sync::Arc;

use crate::primitives::{Open, PeerId, Role, ScopeId, Voters};

/// The order in which a replica applies the edits that it receives. All replicas of a scope must use the same mode.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Mode {
    /// On arrival, in any order. Replicas still converge, but a reader may see a reply before the message that it
    /// answers.
    Immediate,
    /// The edits of each replica in the order in which they were made.
    Fifo,
    /// Causal order: an edit is applied only after all edits that it was based on.
    #[default]
    Causal,
}

/// When an edit may be sent to peers, and so what a crash can lose.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Durability {
    /// After the edit is on disk. A crash loses no acknowledged edit.
    #[default]
    Strict,
    /// Before the edit is on disk, which saves the wait. The disk only has to hold a reservation of edit counters, so
    /// that no dot is used twice. A crash can lose the latest edits, and the replica then continues under a fresh id.
    Lease,
    /// At once. Nothing is stored: the data is gone when the process ends, and no batches for a disk come out. Until
    /// the first link is up, edits are not recorded for peers either, which makes them cheaper; a repair gives a new
    /// peer the whole state.
    Memory,
}

/// The configuration of a replica. [`Config::new`] has defaults for everything except the scope.
#[derive(Clone, Debug)]
pub struct Config {
    /// Identifies the data that the replicas share. Only replicas with the same scope synchronise.
    pub scope: ScopeId,
    /// Whether this is a full replica or a short-lived browser tab.
    pub role: Role,
    /// The order in which received edits are applied. It must be the same at all replicas of a scope. Change it to
    /// [`Causal`](Mode::Causal) only while all replicas are in sync: a store from another mode may hold edits without their causes.
    pub mode: Mode,
    /// When an edit may be sent to peers, and so what a crash can lose.
    pub durability: Durability,
    /// A hash that identifies the type of the data. Replicas with different hashes refuse each other. With 0, the
    /// default, only the kind of the outermost container has to match. Do not include anything that may be extended
    /// later, such as the fields of a struct: during a rolling upgrade, old and new replicas would refuse each other.
    pub schema: u64,
    /// An optional secret that all members of the scope share. It keys the hashes that repairs use to compare states.
    /// Without it, an outsider could craft edits that make repairs more expensive, though never wrong.
    pub sketch_key: Option<u64>,
    /// Whether [`Event::Changed`](crate::Event::Changed) lists what looks different, with the values before and after.
    /// This costs two reads of everything that an edit touches.
    pub report_changes: bool,
    /// Whether [`Event::Changed`](crate::Event::Changed) lists the places that may look different, without their
    /// values: each change goes from [`Observed::Absent`](crdt_core::changes::Observed::Absent) to the same. Cheaper than
    /// [`report_changes`](Self::report_changes). With both, only places are added where a tombstone may make a key
    /// come or go. Use it to invalidate a cache.
    pub report_places: bool,
    /// Keeps a change [`Feed`](crate::feed::Feed) of at most this many bytes; 16 MiB is a good start. Beyond that the oldest entries
    /// go, so a slow consumer never holds up edits. With `None`, the default, there is no feed, and a stored one is deleted.
    #[cfg(feature = "feed")]
    pub feed_bytes_max: Option<usize>,
    /// Decides whether a peer may join the scope. It is called whenever a peer introduces itself. With `None`, every
    /// peer that can open a link may join. Drivers authenticate links; this authorises access to the data.
    pub authorise: Option<Authorise>,
    /// The replicas whose majority decides what counts as acknowledged. It must be the same at all replicas of a scope.
    /// With `None`, the default, no level is available that asks voters.
    ///
    /// These are the *founding* voters. Keep the list as it is when you [change the voters](crate::sans_io::Replica::propose_voters),
    /// also for new servers: replicas find later voters in the data.
    pub voters: Option<Voters>,
    /// Polls the voters about twice in this interval. Reads at the level [`bounded`](crate::Level::bounded) then need
    /// no messages if they allow this age or a higher one. With `None`, the default, voters are asked when somebody
    /// reads. One question and its answer take some 70 bytes for each voter.
    pub keep_fresh: Option<Duration>,
    /// The maximum number of this replica's edits that other replicas are not known to have on disk. "Other replicas"
    /// means a majority of the [`voters`](Self::voters), or all active replicas if there are no voters. At the limit,
    /// the replica refuses edits with [`WindowFull`](crate::sans_io::EditError::WindowFull). This bounds the number of edits
    /// that are lost if this disk fails, but a disconnected replica soon stops writing. The replica asks voters behind
    /// a [home](crate::sans_io::Replica::set_home) by itself. After a restart, it counts its earlier edits until these voters
    /// have answered once more.
    ///
    /// The last edit that is accepted may have several dots, and go beyond the window by them. Without voters, a
    /// replica that knows no other one has no limit. Each edit checks what each of the other replicas has. With `None`,
    /// the default, there is no limit.
    pub window: Option<u64>,
    /// Intervals and timeouts.
    pub timing: Timing,
    /// Limits for memory, disk and messages.
    pub limits: Limits,
    /// What this replica does wrong on purpose, so that a test can show that it would be noticed.
    #[cfg(any(test, feature = "sim"))]
    pub faults: crate::primitives::Faults,
    /// Forces the method by which this replica answers a repair, regardless of cost. With `None`, the replica chooses
    /// by size.
    #[cfg(any(test, feature = "sim"))]
    pub plan: Option<Plan>,
}

impl Config {
    /// The default configuration for a full replica of this scope.
    #[must_use]
    pub fn new(scope: ScopeId) -> Self {
        Self {
            scope,
            role: Role::Replica,
            mode: Mode::default(),
            durability: Durability::default(),
            schema: 0,
            sketch_key: None,
            report_changes: false,
            report_places: false,
            #[cfg(feature = "feed")]
            feed_bytes_max: None,
            authorise: None,
            voters: None,
            keep_fresh: None,
            window: None,
            timing: Timing::default(),
            limits: Limits::default(),
            #[cfg(any(test, feature = "sim"))]
            faults: crate::primitives::Faults::default(),
            #[cfg(any(test, feature = "sim"))]
            plan: None,
        }
    }
}

/// A peer that asks to join a scope.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Applicant<'a> {
    /// The link.
    pub peer: PeerId,
    /// What the peer says about itself, including its scope and its id. These claims are not verified.
    pub open: &'a Open,
    /// On a TLS link, the certificate of the peer in DER form. The peer has proved that it holds the private key. The
    /// bytes are the same each time, so you can compare them or look up their hash.
    pub certificate: Option<&'a [u8]>,
}

/// A function of the application that decides whether a peer may join the scope.
///
/// It is called whenever a peer introduces itself. It must return at once, and must not call the replica or node that
/// calls it. A peer that is turned away receives [`Forbidden`](crate::access::RefuseReason::Forbidden) and none of the data.
///
/// ```
/// use std::collections::BTreeSet;
/// use crdt_sync::access::Authorise;
/// use crdt_sync::{Config, ScopeId};
///
/// // The certificates of peers that may join this scope, in DER form.
/// let members: BTreeSet<Vec<u8>> = BTreeSet::new();
///
/// let mut config = Config::new(ScopeId::named("accounts"));
/// config.authorise = Some(Authorise::new(move |applicant| {
///     applicant.certificate.is_some_and(|certificate| members.contains(certificate))
/// }));
/// ```
#[derive(Clone)]
pub struct Authorise(Arc<Question>);

type Question = dyn Fn(&Applicant<'_>) -> bool + Send + Sync;

impl Authorise {
    /// Lets a peer join if this closure returns true.
    #[must_use]
    pub fn new(may: impl Fn(&Applicant<'_>) -> bool + Send + Sync + 'static) -> Self {
        Self(Arc::new(may))
    }

    pub(crate) fn allows(&self, applicant: &Applicant<'_>) -> bool {
        (self.0)(applicant)
    }
}

impl fmt::Debug for Authorise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Authorise")
    }
}

/// Intervals and timeouts. The defaults suit most applications.
#[derive(Clone, Debug)]
pub struct Timing {
    /// Edits made within this time are stored and sent together, as one record. A replica with a
    /// [home](crate::sans_io::Replica::set_home) sends its first edit after a pause at once. Default: 5 ms.
    pub flush_after: Duration,
    /// The shortest time between two batches of received records. The first record after a pause is stored and forwarded
    /// at once; those that follow it within this time share the next write to disk, and one message to each peer. A
    /// replica without a disk does not wait. Default: 0. `crdt-relay` uses 50 ms while it is busy.
    pub batch_every: Duration,
    /// The delay before received records are acknowledged, so that one acknowledgement covers many. Default: 20 ms.
    /// Among servers that do not all exchange edits directly, such as in a ring or a large mesh, it is five times as long.
    pub announce_after: Duration,
    /// The delay before missing records are requested. Most of them arrive by another path meanwhile. Default: 80 ms.
    /// A replica that has chosen neighbours waits two and a half times as long.
    pub want_after: Duration,
    /// If missing records do not arrive, another peer is asked. The wait starts at about this time and doubles with
    /// each attempt. Default: 40 ms.
    pub want_next_after: Duration,
    /// The shortest interval between the periodic repairs that this replica opens. Default: 1 s.
    pub repair_every_min: Duration,
    /// The longest interval between periodic repairs. Each interval is random, so that replicas do not synchronise
    /// their repairs. Default: 10 s. For each 1,024 writers, a stream that has lost nothing sits out one more interval.
    pub repair_every_max: Duration,
    /// The timeout of a repair: without a message for this long, it is cancelled. A node that measures how far it is behind
    /// closes a link that has not answered for twice as long. Default: 30 s.
    pub repair_idle_max: Duration,
    /// The timeout of a repair on a link that may lose frames. Default: 1 s.
    pub datagram_idle_max: Duration,
    /// How often this replica tells one random peer which edits each replica is known to have. Default: 30 s.
    /// Servers that are not all each other's neighbours aggregate that four times a second, and send a heartbeat at this interval.
    pub known_every: Duration,
    /// How often a repair also compares a hash of the whole content, to find corrupted data. Replicas also pass on
    /// the evidence of restored stores at this pace. Default: 10 min.
    pub content_hash_every: Duration,
    /// How long entries from an interrupted repair are kept, so that the next repair need not transfer them again. Also
    /// how long no repair is tried with a peer after [`Event::TooLarge`](crate::Event::TooLarge). Default: 10 min.
    pub staged_for: Duration,
    /// A replica that has been silent for this long no longer counts for [`Event::Stable`](crate::Event::Stable).
    /// Default: 24 h.
    pub dormant_after: Duration,
    /// The delay before a question to other replicas is repeated, where it may have been lost. Default: 250 ms.
    pub ask_again: Duration,
    /// The shortest interval between two edits by which this replica shortens tokens. Default: 1 s.
    pub fold_every_min: Duration,
    /// How long the store of a `drive::Node` may stay silent while it has something to write. After that, reads, edits
    /// and commits no longer wait for it. Default: 10 s.
    pub store_stalled_after: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            flush_after: Duration::from_millis(5),
            batch_every: Duration::ZERO,
            announce_after: Duration::from_millis(20),
            want_after: Duration::from_millis(80),
            want_next_after: Duration::from_millis(40),
            repair_every_min: Duration::from_secs(1),
            repair_every_max: Duration::from_secs(10),
            repair_idle_max: Duration::from_secs(30),
            datagram_idle_max: Duration::from_secs(1),
            known_every: Duration::from_secs(30),
            content_hash_every: Duration::from_mins(10),
            staged_for: Duration::from_mins(10),
            dormant_after: Duration::from_hours(24),
            ask_again: Duration::from_millis(250),
            fold_every_min: Duration::from_secs(1),
            store_stalled_after: Duration::from_secs(10),
        }
    }
}

/// Limits on what a replica accepts, keeps and sends. The defaults suit most applications.
///
/// Write `Limits { links_max: 500, ..Limits::default() }`, as the fields that only tune the protocol are not listed here.
/// The limits on the contents of messages must be the same at all replicas of a scope. `PROTOCOL.md` lists them, with
/// all defaults.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Bytes of one frame, and so the most that an unknown peer can make this replica buffer. Default: 1 MiB.
    ///
    /// A peer that was let in may send a list of writers in parts. That may have eight times the bytes, ids and runs of a frame.
    pub frame_bytes_max: usize,
    /// Bytes of one datagram. The default of 1,200 fits any network path. A longer frame is sent in up to 1,024 pieces.
    /// Both ends of a link need the same value.
    pub datagram_bytes_max: usize,
    /// Bytes of one record. A larger record is neither pushed nor logged; a repair transfers it entry by entry.
    /// Default: 256 KiB.
    pub record_bytes_max: usize,
    /// Dots that one record may create. This bounds the time and memory needed to apply it.
    pub record_dots_max: u64,
    /// The size in bytes at which a record is closed before [`flush_after`](Timing::flush_after) has passed. With the
    /// default of 1,200, a record fits a datagram.
    #[doc(hidden)]
    pub flush_bytes: usize,
    /// Records in one frame.
    #[doc(hidden)]
    pub push_records_max: usize,
    /// Entries in one frame. The size of a frame does not bound them, because one byte can encode sixteen entries.
    #[doc(hidden)]
    pub frame_entries_max: u64,
    /// Bytes of memory for field names in one frame or record, if the Rust type of its structs is not known here.
    #[doc(hidden)]
    pub copied_bytes_max: u64,
    /// Replicas in one set of dots. The default allows sets of up to 2 MiB in memory.
    #[doc(hidden)]
    pub set_replicas_max: usize,
    /// Runs in one set of dots.
    #[doc(hidden)]
    pub set_runs_max: usize,
    /// Replica ids in one frame, and ids that a stream link remembers to abbreviate them. The default uses up to 1 MiB for each link.
    #[doc(hidden)]
    pub dictionary_ids_max: usize,
    /// How far a dot's counter may exceed the highest known one of its replica. Without this limit, one forged dot
    /// could use up all counters of a replica id.
    #[doc(hidden)]
    pub counter_jump_max: u64,
    /// Protocol extensions in one frame or record.
    #[doc(hidden)]
    pub extensions_max: usize,
    /// Bytes of these extensions. Replicas forward them without understanding them.
    #[doc(hidden)]
    pub extension_bytes_max: usize,
    /// Dots in a record's list of the edits that it was based on. It needs one for each replica that writes at the same
    /// time. A record that needs more is not pushed, and a repair delivers it seconds later.
    #[doc(hidden)]
    pub after_dots_max: usize,
    /// Records of one writer that wait for earlier edits to arrive. Further ones are dropped. That is safe: they were
    /// not acknowledged, so they are sent again.
    #[doc(hidden)]
    pub inbox_records_max: usize,
    /// Bytes of waiting records of all writers, counted as for [`staged_bytes_max`](Self::staged_bytes_max).
    #[doc(hidden)]
    pub inbox_bytes_max: usize,
    /// Bytes of messages to peers that wait until the disk has flushed. Above it, edits are refused with
    /// [`Busy`](crate::sans_io::EditError::Busy). Default: 8 MiB.
    pub held_bytes_max: usize,
    /// Bytes queued for one peer. Above it, new records are not pushed to that peer, and a repair delivers them later.
    /// Default: 4 MiB.
    pub link_bytes_max: usize,
    /// Bytes of the log of recent records. Above it, records are dropped, even if a peer lacks them: first those that
    /// all active replicas have, then the oldest of other replicas, then the oldest that were made here. A repair uses
    /// the state for what the log no longer has, so a silent peer costs no disk space. Default: 64 MiB.
    ///
    /// From 1 MiB on, it also bounds the log's index in memory, which counts as 384 bytes for each record.
    pub log_bytes_max: usize,
    /// Bytes of the log that are also kept in memory. Default: 4 MiB.
    ///
    /// This, or 1 MiB if that is more, also bounds their estimated size once decoded, and the tail that the log keeps of the
    /// records which all active replicas have.
    pub log_memory_bytes_max: usize,
    /// The age at which a record is dropped from the log. Default: 7 days.
    pub log_age_max: Duration,
    /// Runs of dots in one request for missing records.
    #[doc(hidden)]
    pub want_runs_max: usize,
    /// Bytes of the answer to such a request. The peer asks again for the rest.
    #[doc(hidden)]
    pub want_bytes_max: usize,
    /// Bytes of a set of live dots in a repair. If the set is larger, the repair sends the whole state.
    #[doc(hidden)]
    pub live_set_bytes_max: usize,
    /// A repair sends a state of up to this size in bytes whole: finding out what differs would cost about as much.
    #[doc(hidden)]
    pub whole_bytes_max: usize,
    /// Repairs that run at the same time. A repair counts from the peer's first answer.
    pub repairs_max: usize,
    /// Bytes of entries that one side prepares for one repair. A later repair sends the rest. Default: 32 MiB.
    ///
    /// On a stream, more than this or 2 MiB travels as a [transfer](crate::monitoring::Transfer), with about that much on its way at a time.
    ///
    /// On datagram links and with older releases, parts work while one frame can list the dots of the entries: at most 8,192 runs,
    /// or about 400 in a datagram. If more entries were removed or overwritten between them, one repair sends them all, up to
    /// [`staged_bytes_max`](Self::staged_bytes_max). Such a repair starts again if it loses a frame.
    pub part_bytes_max: usize,
    /// Bytes of entries that are kept in memory until a repair ends, and bytes of one parcel. Default: 64 MiB.
    ///
    /// This bounds the state that a new replica can receive on a datagram link, or from an older release. It bounds a
    /// [transfer](crate::monitoring::Transfer) only if you change it, or if the sender is a writer and there is no
    /// [quota](crate::sans_io::Replica::set_quota). If a replica lacks more, the repair may fail with
    /// [`Event::TooLarge`](crate::Event::TooLarge). Entries count with their size on the network, or with a quarter of
    /// their size in memory if that is more.
    pub staged_bytes_max: usize,
    /// Cells of a sketch in one frame.
    #[doc(hidden)]
    pub window_cells_max: usize,
    /// Links that are up at the same time. Default: 256.
    pub links_max: usize,
    /// Replicas whose acknowledgements are tracked.
    #[doc(hidden)]
    pub roster_max: usize,
    /// Runs of dots in all tracked acknowledgements together. The default uses up to 16 MiB. Above it, new
    /// acknowledgements are not noted, which is safe: it only delays [`Event::Stable`](crate::Event::Stable).
    /// Among more than 1,024 writers, most of what replicas have in common counts once.
    #[doc(hidden)]
    pub roster_runs_max: usize,
    /// Retired replicas, at 24 bytes each.
    #[doc(hidden)]
    pub retired_max: usize,
    /// Replica ids that this replica lends to browser tabs at the same time.
    #[doc(hidden)]
    pub lent_ids_max: usize,
    /// Dots in a token. If it would need more, the replica makes an edit that covers them all. Default: 16.
    pub token_dots_max: usize,
    /// Runs of dots in a question to another replica, and in its answer.
    #[doc(hidden)]
    pub ask_dots_max: usize,
    /// Calls that wait for their answers, and questions of peers that wait for theirs. Default: 4,096 of each.
    pub calls_max: usize,
    /// How far, in milliseconds, a peer's clock may be ahead for this replica's timestamps to follow it. Default: 500.
    pub skew_ms_max: u64,
    /// Bad frames on one link after which it is closed. Default: 3.
    #[doc(hidden)]
    pub strikes_max: u32,
}

const STAGED_BYTES: usize = 64 << 20;

impl Limits {
    pub(crate) const FRAME_BYTES_DEFAULT: usize = 1 << 20;

    /// About how many bytes of entries are on their way to a peer that knows transfers.
    pub(crate) fn window_bytes(&self) -> usize {
        self.part_bytes_max.min(2 << 20)
    }

    /// The most bytes that transfers may stage. If the limit was set or `is_bounded`, that is what a repair in parts would bring.
    pub(crate) fn transfer_bytes_max(&self, is_bounded: bool) -> usize {
        match self.staged_bytes_max {
            STAGED_BYTES if !is_bounded => usize::MAX,
            staged if self.part_bytes_max <= staged => staged.saturating_add(self.part_bytes_max),
            staged => staged,
        }
    }

    /// The most bytes of entries that one repair sends.
    pub(crate) fn repair_bytes_max(&self) -> usize {
        self.part_bytes_max.max(self.staged_bytes_max)
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            frame_bytes_max: Self::FRAME_BYTES_DEFAULT,
            datagram_bytes_max: 1_200,
            record_bytes_max: 256 << 10,
            record_dots_max: 65_536,
            flush_bytes: 1_200,
            push_records_max: 1_024,
            frame_entries_max: 262_144,
            copied_bytes_max: 64 << 20,
            set_replicas_max: 65_536,
            set_runs_max: 65_536,
            dictionary_ids_max: 65_536,
            counter_jump_max: 1 << 32,
            extensions_max: 16,
            extension_bytes_max: 4_096,
            after_dots_max: 4_096,
            inbox_records_max: 1_024,
            inbox_bytes_max: 16 << 20,
            held_bytes_max: 8 << 20,
            link_bytes_max: 4 << 20,
            log_bytes_max: 64 << 20,
            log_memory_bytes_max: 4 << 20,
            log_age_max: Duration::from_hours(7 * 24),
            want_runs_max: 4_096,
            want_bytes_max: 1 << 20,
            live_set_bytes_max: 16 << 20,
            whole_bytes_max: 4_096,
            repairs_max: 8,
            part_bytes_max: 32 << 20,
            staged_bytes_max: STAGED_BYTES,
            window_cells_max: 4_096,
            links_max: 256,
            roster_max: 10_000,
            roster_runs_max: 1 << 20,
            retired_max: 1_000_000,
            lent_ids_max: 64,
            token_dots_max: 16,
            ask_dots_max: 256,
            calls_max: 4_096,
            skew_ms_max: 500,
            strikes_max: 3,
        }
    }
}

/// The method by which the sender of a summary will say what the receiver lacks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Plan {
    /// Not decided yet: the summary belongs to a [`Hello`](crate::wire::Hello).
    Ask,
    /// The missing records, from the log.
    Log,
    /// The missing entries, and a sketch of the live dots among those that both have seen.
    Sketch,
    /// The missing entries, and the live dots among those that both have seen.
    LiveSet,
    /// All live entries. The receiver removes every other entry that the sender has seen.
    Whole,
    /// As `Sketch`, but the sketch holds where runs of live dots begin and end. This suits text.
    Edges,
}
