//! Builds a replica from the content of its store, and closes it cleanly.
//!
//! A store holds the entries as rows, unless it keeps the state in its own form. Its [`Meta`] holds the identity and
//! the roster. A random marker is stored both in it and beside it, and shows if the store was copied.

use std::collections::VecDeque;

use crdt_core::clocks::DotSet;
use crdt_core::dot_store::DotStore;
use crdt_core::{Causal, ReplicaId};

use crate::model::{DataType, DeltaOps as _, Model, StateOps as _, data_type};
use crate::persistence::rows::{self, Stored};
use crate::persistence::{Loaded, Meta};
use crate::primitives::schedule::Draw;
use crate::primitives::{Config, Event, Now, OpenError, Role};
use crate::replica::Replica;
use crate::replica::calls::Calls;
use crate::replica::delivery::Delivery;
use crate::replica::identity::Identity;
use crate::replica::journal::Journal;
use crate::replica::links::Links;
use crate::replica::order::Order;
use crate::replica::quota::Quota;
use crate::replica::rescue::Rescue;
use crate::replica::rights::Rights;
use crate::replica::roster::Roster;
use crate::replica::voting::{Voting, may_vote};
use crate::wire::Stats;

/// The random values with which a replica is opened.
struct Randomness {
    /// An unused id, for the case that the stored one is not safe.
    fresh: ReplicaId,
    /// The caller's seed.
    seed: [u8; 32],
    /// The generator that was made from it.
    draw: Draw,
    /// The key of the hash tables.
    store_seed: u64,
}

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
    /// - the store was not closed cleanly, in [lease](crate::Durability::Lease) mode;
    /// - a peer shows later that the store was put back; see [`Event::Reissued`].
    ///
    /// `seed` determines random waiting times and the random choice of peers.
    ///
    /// # Errors
    /// See [`OpenError`].
    pub fn open(loaded: Loaded, config: Config, fresh: ReplicaId, seed: [u8; 32], now: Now) -> Result<Self, OpenError> {
        Self::open_as(data_type::<S, S>(), loaded, config, fresh, seed, now)
    }

    /// Like [`open`](Self::open), for a store that keeps the state in its own form: pass the state here.
    /// `loaded.rows` and `loaded.seen` are ignored. Such a replica reports `Event::Reissued` and `Event::Contested` only
    /// after [`guard_edits`](Self::guard_edits). While it has only one link, it does not
    /// log the records that it receives. Their changes still appear in `Batch::put` and `Batch::remove`. If that link leads to
    /// its [home](Self::set_home), it stores them within 200 ms, and acknowledges them within another 400 ms. These times
    /// replace `batch_every` and `announce_after` of [`Timing`](crate::Timing). Own edits, calls and repairs do not wait.
    /// It logs its own records only until the home has them.
    ///
    /// A tab keeps its id here like any other replica, unless it has given the id back.
    ///
    /// # Errors
    /// See [`OpenError`]. The state must have seen every dot in `loaded.received`.
    #[doc(hidden)]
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
        // With the seed of the state, a first sync is merged without a copy.
        let drawn = draw.next();
        let store_seed = if state.hash_seed() == 0 { drawn } else { state.hash_seed() };
        Self::open_on(Box::new(state), None, &loaded, config, Randomness { fresh, seed, draw, store_seed }, now)
    }
}

impl<S: Model> Replica<S> {
    /// Decodes the state from the rows of a store, and opens a replica on it. This is the body of [`open`](Self::open)
    /// for any model.
    pub(crate) fn open_as(
        data: DataType<S>,
        loaded: Loaded,
        config: Config,
        fresh: ReplicaId,
        seed: [u8; 32],
        now: Now,
    ) -> Result<Self, OpenError> {
        let mut draw = Draw::new(seed);
        let store_seed = draw.next();
        let state = loaded.state_as(data, store_seed)?;
        // Peers do not remember the runs of a browser tab, so a tab could not find out later that its store is an older
        // copy. It therefore always assumes so, and takes a fresh id.
        let loaded = Loaded { is_newest: loaded.is_newest && config.role == Role::Replica, ..loaded };
        let stored = Stored::load::<S>(&loaded.rows, &state);
        Self::open_on(state, Some(stored), &loaded, config, Randomness { fresh, seed, draw, store_seed }, now)
    }

    /// Builds all parts of a replica around a decoded state, and queues its first batch. `stored` is the index of the
    /// rows, or `None` for a store that keeps the state in its own form.
    fn open_on(
        state: Box<S::State>,
        stored: Option<Stored>,
        loaded: &Loaded,
        mut config: Config,
        Randomness { fresh, seed, mut draw, store_seed }: Randomness,
        now: Now,
    ) -> Result<Self, OpenError> {
        let meta = loaded.meta.as_ref();
        if meta.is_some_and(|meta| meta.scope != config.scope) {
            return Err(OpenError::OtherScope);
        }

        let voting = Voting::open(state.untyped(), &mut config);
        // The instance and the marker also depend on the fresh id, as a copy of this store may be opened with the same
        // seed.
        let mut per_run = Draw::new(seed_with(seed, fresh));
        let instance = per_run.next();
        let marker = per_run.next();
        let identity = Identity::open(loaded, &config, fresh, instance, now);

        // A replica whose present or former id is among the voters (`stands`) must be configured to keep what it
        // acknowledges (`may_vote`).
        if identity.stands(&config) && !may_vote(&config) {
            return Err(OpenError::MayNotVote);
        }

        // Each part is built from those before it.
        let mut roster =
            meta.map_or_default(|meta| Roster::load(&meta.acked, &loaded.retired, &meta.stable, now.steady));
        roster.note_met(identity.past().peers());
        let journal = Journal::open(loaded, stored, &config, identity.writer().last(), marker, now);
        let links = Links::new(store_seed);
        let view = view!(config, state, roster, identity, journal, links, voting);

        // The rescue part derives further fresh ids from this generator. The inverted seed keeps its numbers apart from
        // those of `per_run`.
        let id_draw = Draw::new(seed_with(seed.map(|byte| !byte), fresh));
        let mut replica = Self {
            rescue: Rescue::open(&view, &*state, loaded, fresh, id_draw, now),
            delivery: Delivery::open(state.data_type(), loaded, &config, draw.next(), now),
            order: Order::load(state.data_type(), loaded.slot.as_deref())?,
            calls: Calls::new(&config, instance, now.steady),
            rights: Rights::default(),
            outline: crdt_core::internal::Outline::Nothing,
            quota: Quota::default(),
            #[cfg(feature = "drive")]
            group: Box::default(),
            conflicts: None,
            #[cfg(feature = "drive")]
            touched: None,
            events: VecDeque::new(),
            stats: Stats::default(),
            config,
            state,
            roster,
            identity,
            journal,
            links,
            voting,
            draw,
        };

        #[cfg(feature = "drive")]
        {
            // A replica that starts without its peers' data waits longer before it counts as caught up. Own edits alone
            // are not such data, so the store must also have met another replica.
            let has_met_others = replica.roster.known().next().is_some() || !replica.identity.past().peers().is_empty();
            replica.calls.note_opened(has_met_others && !loaded.received.is_empty());
        }

        #[cfg(feature = "feed")]
        if let Some(bytes_max) = replica.config.feed_bytes_max {
            replica.journal.open_feed(loaded, bytes_max, instance)?;
        }

        // The store itself has noticed that it lost its latest writes, which it calls commits.
        if let (Some(meta), commits @ 1..) = (meta, loaded.commits_missing) {
            replica.events.push_back(Event::RolledBack { was: meta.replica, commits });
        }

        // Queue the first batch, so that the id and the new marker are on disk before any dot is sent.
        replica.commit(now);
        Ok(replica)
    }

    /// Writes the latest edits, and marks the store as cleanly closed. Afterwards the replica refuses edits.
    ///
    /// An open store reserves timestamps ten seconds ahead, so that they never go back after a crash. This gives them back.
    pub fn close(&mut self, now: Now) {
        self.journal.save_clean(true);
        self.commit(now);
        self.identity.set_frozen(true);
    }

    /// Writes the latest edits, and gives the reserved timestamps back as [`close`](Self::close) does. The replica stays open, for a
    /// driver that does not know whether it will run again.
    #[doc(hidden)]
    pub fn release_timestamps(&mut self, now: Now) {
        // Closing the open record takes a timestamp.
        self.commit(now);
        self.journal.release_timestamps(now);
        self.commit(now);
    }

    /// Collects the identity and the roster for the next batch.
    pub(super) fn meta(&mut self) -> Meta {
        // Remember the linked peers that may write. After a restart, they can confirm that the stored id is safe to
        // use.
        let writers = self.links.peers().values().filter(|peer| peer.member().is_some() && !peer.only_reads());
        self.identity.review_past(&self.roster, writers.flat_map(|peer| peer.names()));

        // `acked` is what each other replica is known to have, and `stable` what all of them have. `store_in` adds this
        // store's earlier ids and its last peers.
        let (acked, stable) = self.roster.to_store(self.journal.received(), &self.written());
        let journal = self.journal.to_store(self.identity.writer());
        self.identity.past().store_in(Meta {
            scope: self.config.scope,
            replica: self.id(),
            last: journal.last,
            time_hi: journal.time_hi,
            clean: journal.clean,
            marker: journal.marker,
            acked,
            stable,
            former: self.identity.former().cloned(),
            lent: self.identity.lent(),
            unshown: self.rescue.first_unshown(&self.view()),
            openings: self.rescue.own_openings().to_vec(),
            heard: self.rescue.heard_openings(&self.view()),
        })
    }
}

/// Mixes the fresh id into a seed, for random numbers that must differ from run to run.
fn seed_with(mut seed: [u8; 32], fresh: ReplicaId) -> [u8; 32] {
    for (byte, id) in seed.iter_mut().zip(fresh.to_bytes()) {
        *byte ^= id;
    }
    seed
}

impl Loaded {
    /// Reads the data. Its hash tables are keyed by `seed`.
    ///
    /// # Errors
    /// If the store is damaged, or holds data of another type.
    pub fn state<S: DotStore>(&self, seed: u64) -> Result<Causal<S>, OpenError> {
        self.state_as(data_type::<S, S>(), seed).map(|state| *state)
    }

    /// Rebuilds the state by merging all rows, and validates it against the stored sets of dots.
    pub(super) fn state_as<S: Model>(&self, data: DataType<S>, seed: u64) -> Result<Box<S::State>, OpenError> {
        let mut state = data.state_with_seed(seed);
        let mut entries = 0;
        for (dot, row) in &self.rows {
            let row = rows::read(data, *dot, row, seed)?;
            entries += row.entry_count();
            state.merge_owned(row);
        }

        // A merge keeps one entry for each dot, so the counts differ if two rows had the same dot.
        if entries != state.live_len() {
            return Err(OpenError::Inconsistent("an entry lies in two rows"));
        }

        let live = state.live();
        if !live.is_subset(&self.seen) || !self.received.is_subset(&self.seen) {
            return Err(OpenError::Inconsistent("an entry or a record is missing from the seen dots"));
        }

        // A dot that was seen and has no entry was removed. `retiring` makes a delta that marks such dots as seen.
        state.merge_owned(data.retiring(self.seen.difference(&live), DotSet::new()));
        Ok(state)
    }
}
