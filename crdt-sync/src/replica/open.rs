//! From what a store holds to a replica, and from a replica to a store that was closed cleanly.

use std::collections::VecDeque;

use crdt_core::{Causal, Delta, DotSet, DotStore, HybridClock, Merge, ReplicaId, Timestamp, Writer};

use super::achieved::may_vote;
use super::order::Order;
use super::rights::Gathering;
use super::wait::Calls;
use super::{Disk, Due, Fetches, Gaps, Moved, Pending, Replica};
use crate::few::Few;
use crate::inbox::Inbox;
use crate::log::Log;
use crate::repair::Repairs;
use crate::roster::Roster;
use crate::rows::{self, Stored};
use crate::schedule::Draw;
use crate::sketch::{LiveSketch, SketchKey};
use crate::{Config, Durability, Event, FormerId, Loaded, Meta, Now, OpenError, Role, Stats, Ticket, Voters};

impl<S: DotStore> Replica<S> {
    /// Opens a replica from the content of its store. Normally it continues under its former id.
    ///
    /// Generate `fresh` for this call, with the random generator of the system. The replica takes it as its id if the
    /// former one is missing, was retired, or may not be safe to use:
    ///
    /// - the store was copied or restored, so its marker does not match;
    /// - the store [may be an older copy](Loaded::is_newest), as after a restart of the machine. The replica takes its
    ///   former id back once its peers show that no edit is missing; see [`take_former_id`](Self::take_former_id);
    /// - it is a [tab](Role::Tab);
    /// - the store was not closed cleanly, in [lease](Durability::Lease) mode;
    /// - a peer shows later that the store was put back; see [`Event::Reissued`].
    ///
    /// `seed` determines random waiting times and the random choice of peers.
    ///
    /// # Errors
    /// See [`OpenError`].
    pub fn open(loaded: Loaded, config: Config, fresh: ReplicaId, seed: [u8; 32], now: Now) -> Result<Self, OpenError> {
        let mut draw = Draw::new(seed);
        let store_seed = draw.next();
        let state = loaded.state::<S>(store_seed)?;
        // Peers remember no openings of tabs, so a tab could not find out later that its store was put back.
        let loaded = Loaded { is_newest: loaded.is_newest && config.role == Role::Replica, ..loaded };
        let stored = Stored::load(&loaded.rows, &state);
        let replica = Self::open_on((state, true), loaded, config, fresh, (seed, draw, store_seed), now)?;
        Ok(Self { stored, ..replica })
    }

    /// Like [`open`](Self::open), for a store that keeps the state in its own form: pass the state here.
    /// `loaded.rows` and `loaded.seen` are ignored. Such a replica reports `Event::Reissued` and `Event::Contested` only
    /// after [`guard_edits`](Self::guard_edits). While it has only one link, it does not
    /// log the records that it receives. Their changes still appear in `Batch::put` and `Batch::remove`. If that link leads to
    /// its [home](Self::set_home), it stores them within 200 ms, and acknowledges them within another 400 ms. These times
    /// replace `batch_every` and `announce_after` of [`Timing`](crate::Timing). Own edits, calls and repairs do not wait.
    /// With a store, its first edit after a pause does not even wait for `flush_after`. It logs its own records only until the
    /// home has them.
    ///
    /// A tab keeps its id here like any other replica, unless it has given the id back.
    ///
    /// # Errors
    /// See [`OpenError`]. The state must have seen every dot in `loaded.received`.
    pub fn open_state(
        state: Causal<S>,
        loaded: Loaded,
        config: Config,
        fresh: ReplicaId,
        seed: [u8; 32],
        now: Now,
    ) -> Result<Self, OpenError> {
        if !loaded.received.is_subset(state.seen()) {
            return Err(OpenError::Inconsistent("a record is missing from the seen dots"));
        }
        let mut draw = Draw::new(seed);
        let store_seed = draw.next();
        Self::open_on((state, false), loaded, config, fresh, (seed, draw, store_seed), now)
    }

    fn open_on(
        (state, has_rows): (Causal<S>, bool),
        loaded: Loaded,
        mut config: Config,
        fresh: ReplicaId,
        (seed, mut draw, store_seed): ([u8; 32], Draw, u64),
        now: Now,
    ) -> Result<Self, OpenError> {
        let meta = loaded.meta.as_ref();
        if meta.is_some_and(|meta| meta.scope != config.scope) {
            return Err(OpenError::OtherScope);
        }
        let electorate = super::electorate::load::<S>(&state, &mut config);
        let (writer, former) = writer_of(&loaded, &config, fresh);
        let names = [Some(writer.id()), former.as_ref().map(|former| former.replica)];
        let votes = |voters: &Voters| names.iter().flatten().any(|name| voters.contains(*name));
        if config.voters.as_ref().is_some_and(votes) && !may_vote(&config) {
            return Err(OpenError::MayNotVote);
        }
        let order = Order::load(loaded.slot.as_deref(), &config)?;
        let sketch = LiveSketch::asleep(SketchKey::of(&config));
        let (roster, time_hi) = match meta {
            None => (Roster::default(), 0),
            Some(meta) => (Roster::load(&meta.acked, &loaded.retired, &meta.stable, now.steady), meta.time_hi),
        };
        let mut clock = HybridClock::new(config.limits.skew_ms_max);
        // All that was issued before lies below what was stored; the clock goes on above it.
        let _ = clock.observe(time_hi, Timestamp::new(time_hi, 0));
        let lent = meta.iter().flat_map(|meta| meta.lent.iter().copied()).collect();
        let doubted = is_copied(&loaded) || !loaded.is_newest;
        let log = Log::new(&loaded.log);
        let mut repairs = Repairs::new(draw.next());
        repairs.restore(&loaded.staged, &config, now);
        let (repair, known) = (now.steady, now.steady + config.timing.known_every);
        let lease_last = writer.last();
        // Not of the seed alone: a copy of this store may be opened with the same one.
        let mut unlike = Draw::new(seed_with(seed, fresh));
        let instance = unlike.next();
        // The original of a copy may have shown what the copy takes for unshown.
        let unshown = meta.filter(|_| !is_copied(&loaded) && config.durability != Durability::Memory);
        let ids = former.iter().map(|former| (former.replica, former.last)).chain([(writer.id(), writer.last())]);
        let mut replica = Self {
            reissue: super::reissue::Reissue::Never,
            moves: super::reissue::Moves::new(fresh, Draw::new(seed_with(seed.map(|byte| !byte), fresh))),
            suspicion: Default::default(),
            guard: Default::default(),
            watch: super::watch::Watch::new(),
            openings: super::openings::Openings::open(meta, &loaded.received, instance, ids, now.steady),
            unshown: if has_rows { super::unshown::Unshown::open(unshown, &writer) } else { Default::default() },
            instance,
            writer,
            former,
            back: super::former::Return::default(),
            earlier: Vec::new(),
            clock,
            state,
            received: loaded.received.clone(),
            frontier: loaded.frontier,
            moved: Moved::default(),
            sketch,
            log,
            inbox: Inbox::new(),
            roster,
            repairs,
            outbox: Vec::new(),
            mended: DotSet::new(),
            open: None,
            pending: Pending { meta: true, ..Pending::default() },
            #[cfg(feature = "feed")]
            feed: None,
            stored: Stored::default(),
            disk: Disk {
                persists: VecDeque::new(),
                last: Ticket(0),
                durable: Ticket(0),
                on_the_way: VecDeque::new(),
                received: loaded.received,
                last_at: now.steady,
                is_awaited: false,
                has_rows,
                rests_until: now.steady,
                failed: false,
                time_hi,
                lease: (lease_last, Ticket(0)),
                marker: unlike.next(),
                clean: false,
            },
            peers: Few::new(),
            ranks: super::rank::Ranks::new(),
            ways: Few::new(),
            gaps: Gaps::default(),
            due: Due { repair, known, announce: None, fresh_id: now.steady, fold: now.steady, rounds_to_forget: 0 },
            draw,
            seed: store_seed,
            frozen: false,
            linked: false,
            held: VecDeque::new(),
            held_bytes: 0,
            ready: VecDeque::new(),
            pieces: Vec::new(),
            events: VecDeque::new(),
            calls: Calls::new(&config, instance, now.steady),
            window: super::window::Window::default(),
            order,
            electorate,
            change: super::change::Change::default(),
            gathering: Gathering::default(),
            fetches: Fetches { next: 0, asked: VecDeque::new(), wanted: Few::new() },
            repairing: VecDeque::new(),
            lent,
            lent_heard: Few::new(),
            skewed: Few::new(),
            pool: Vec::new(),
            stats: Stats::default(),
            #[cfg(any(test, feature = "sim"))]
            kept_writer: None,
            config,
        };
        if has_rows {
            replica.unshown.has_stored_checkpoints = !loaded.checkpoints.is_empty();
            if let Some(meta) = unshown {
                replica
                    .set_checkpoint(super::checkpoints::Checkpoints::load(&loaded.checkpoints, &meta.unshown), fresh);
            }
            replica.pending.checkpoints = replica.checkpoint_firsts().is_empty();
        }
        // A feed that is not continued would lack the changes of this run, so it goes.
        replica.pending.batch.feed.extend(loaded.feed.keys().map(|number| (*number, None)));
        #[cfg(feature = "feed")]
        if let Some(bytes_max) = replica.config.feed_bytes_max {
            let rows = &mut replica.pending.batch.feed;
            rows.clear();
            replica.feed = Some(crate::Feed::open(&loaded.feed, bytes_max, replica.instance, rows)?);
        }
        if doubted {
            replica.doubt_lent();
        }
        if let (Some(meta), commits @ 1..) = (meta, loaded.commits_missing) {
            replica.events.push_back(Event::RolledBack { was: meta.replica, commits });
        }
        // The id and the new marker are on disk before the first dot is shown.
        replica.commit(now);
        Ok(replica)
    }

    /// Writes the latest edits, and marks the store as cleanly closed. Afterwards the replica refuses edits.
    pub fn close(&mut self, now: Now) {
        self.disk.clean = true;
        self.pending.meta = true;
        self.commit(now);
        self.frozen = true;
    }

    pub(super) fn meta(&self) -> Meta {
        let (acked, stable) = self.roster.to_store(&self.written());
        Meta {
            scope: self.config.scope,
            replica: self.writer.id(),
            last: match self.config.durability {
                // After a clean stop no counter is skipped: everybody would wait for the records of the gap.
                _ if self.disk.clean => self.writer.last(),
                Durability::Strict | Durability::Memory => self.writer.last(),
                Durability::Lease => self.disk.lease.0,
            },
            time_hi: self.disk.time_hi,
            clean: self.disk.clean,
            marker: self.disk.marker,
            acked,
            stable,
            former: self.former.clone(),
            lent: self.lent.iter().map(|(replica, last)| (*replica, *last)).collect(),
            unshown: self.first_unshown(),
            openings: self.openings.own.clone(),
            heard: self.heard_openings(),
        }
    }
}

/// The seed of what must differ from run to run.
fn seed_with(mut seed: [u8; 32], fresh: ReplicaId) -> [u8; 32] {
    seed.iter_mut().zip(fresh.to_bytes()).for_each(|(byte, id)| *byte ^= id);
    seed
}

impl Loaded {
    /// Reads the data. Its hash tables are keyed by `seed`.
    ///
    /// # Errors
    /// If the store is damaged, or holds data of another type.
    pub fn state<S: DotStore>(&self, seed: u64) -> Result<Causal<S>, OpenError> {
        let mut state = Causal::<S>::with_seed(seed);
        let mut entries = 0;
        for (dot, row) in &self.rows {
            let row = rows::read::<S>(*dot, row, seed)?;
            entries += row.entry_count();
            state.merge(row);
        }
        if entries != state.live_len() {
            return Err(OpenError::Inconsistent("an entry lies in two rows"));
        }
        let live = state.live();
        if !live.is_subset(&self.seen) || !self.received.is_subset(&self.seen) {
            return Err(OpenError::Inconsistent("an entry or a record is missing from the seen dots"));
        }
        state.merge(Delta::retiring(self.seen.difference(&live), DotSet::new()));
        Ok(state)
    }
}

/// Whether the store was copied or restored: its marker does not match the one beside it.
fn is_copied(loaded: &Loaded) -> bool {
    loaded.meta.as_ref().is_some_and(|meta| loaded.marker != Some(meta.marker))
}

/// Who writes from now on: the one who wrote before, if it is certain that nobody else does. Where a peer may make it
/// certain later, also who that was.
fn writer_of(loaded: &Loaded, config: &Config, fresh: ReplicaId) -> (Writer, Option<FormerId>) {
    let Some(meta) = &loaded.meta else { return (Writer::new(fresh), None) };
    if faulty!(config, UsedIsForgotten) {
        return (Writer::resume(meta.replica, loaded.received.last(meta.replica)), None);
    }
    let copied = is_copied(loaded) && !faulty!(config, CopyKeepsId);
    // More may have been shown than is here, also if it ran in lease mode before.
    let leased = config.durability == Durability::Lease || meta.last > loaded.received.last(meta.replica);
    let unclean = leased && !meta.clean;
    let retired = loaded.retired.iter().any(|(replica, _)| *replica == meta.replica);
    // Somebody else may write under it by now.
    let given_back =
        config.role == Role::Tab && meta.lent.iter().any(|(id, last)| *id == meta.replica && last.is_some());
    if copied || retired || given_back {
        return (Writer::new(fresh), None);
    }
    let last = meta.last.max(loaded.received.last(meta.replica));
    let restarted = !loaded.is_newest && !faulty!(config, FormerKept);
    // One that was made a voter under its present id keeps that, or it would lose its vote. Nobody misses the former one.
    let is_voter = config.voters.as_ref().is_some_and(|voters| voters.contains(meta.replica));
    let mut former = meta.former.clone().filter(|_| !is_voter);
    if !unclean && !restarted {
        return (Writer::resume(meta.replica, last), former);
    }
    if let Some(former) = &mut former {
        // An image remembers meetings from before it was made. They say nothing of what was acknowledged since.
        if restarted {
            former.met.clear();
        }
        if loaded.received.last(meta.replica) > 0 {
            former.since.push(meta.replica);
        }
    } else if !unclean && config.role == Role::Replica {
        let witnesses = meta.acked.iter().map(|(replica, _)| *replica).collect();
        former = Some(FormerId { replica: meta.replica, last, witnesses, since: Vec::new(), met: Vec::new() });
    }
    (Writer::new(fresh), former)
}
