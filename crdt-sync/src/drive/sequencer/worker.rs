//! The thread that talks to the sequencer. It ends soon after its node.
//!
//! The sequencer keeps a log with one entry for each commit, numbered by the commit's last dot. The slot after the
//! highest number, the head, goes to the first node that appends for it. This thread appends the replica's proposals,
//! and applies the entries of others.
//!
//! The dots of commits count up without gaps. Commits also arrive from peers, by a repair. The node's callers tell this
//! thread through `Wishes` that they wait.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use crdt_core::clocks::DotSet;

use super::Sequencer;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::later::Later;
use crate::drive::core::observer::Observer;
use crate::drive::core::watch::Watch;
use crate::drive::node::shared::Shared;
use crate::drive::node::wishes::Wishes;
use crate::model::Erased;
use crate::primitives::{NodeError, Now, ScopeId, SequencerError, Steady};
use crate::wire::Entry;

const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// An idle node reads so often. It then finds the commit of a node that died before it could tell anybody.
const READ_EVERY: Duration = Duration::from_secs(1);
/// The pause after an error doubles up to the longer time.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// The winner of a slot knows the next one a round trip before all others, and could win for ever. So after so many wins in a row
/// it leaves the log to them for so many round trips.
const WINS_MAX: u32 = 32;
const YIELD_TRIPS: u32 = 6;
const PAGE_ENTRIES: u32 = 16;
/// The sequencer keeps the entries of so many dots although all active replicas have them.
const KEPT_DOTS: u64 = 4_096;

/// Spawns the thread, and has the node wake it when a proposal waits. The sequencer counts as unavailable until its
/// first answer.
pub(super) fn start(core: Arc<Shared>, sequencer: Box<dyn Sequencer>) -> Result<(), NodeError> {
    let scope = core.ask(|replica, _, _| {
        replica.note_sequencer(Err(SequencerError::unavailable("it has not answered yet")));
        replica.config().scope
    })?;
    core.observe(Proposals(Arc::clone(&core.wishes)))?;

    let worker = Worker {
        core,
        sequencer,
        scope,
        newest_number: 0,
        newest_past: DotSet::new(),
        trimmed: 0,
        wins: 0,
        yields_until: Instant::now(),
    };

    let started = thread::Builder::new().name("crdt-sync sequencer".to_owned()).spawn(|| worker.run());
    started.map(drop).map_err(|error| NodeError::Store(error.into()))
}

/// Wakes the thread when a proposal waits.
struct Proposals(Arc<Watch<Wishes>>);

impl Observer for Proposals {
    fn settled(&mut self, replica: &AnyReplica) -> Option<Steady> {
        if replica.needs_sequencer() {
            self.0.update(|wishes| wishes.append = true);
        }
        None
    }
}

struct Worker {
    core: Arc<Shared>,
    sequencer: Box<dyn Sequencer>,
    scope: ScopeId,
    /// The number of the entry that was applied last.
    newest_number: u64,
    /// The dots that each replica has which has applied that entry.
    newest_past: DotSet,
    /// The number below which the log was last trimmed.
    trimmed: u64,
    /// The slots that this node has won in a row, modulo [`WINS_MAX`].
    wins: u32,
    /// Until then, it leaves the log to other nodes.
    yields_until: Instant,
}

impl Worker {
    /// Runs rounds until the node has ended: whenever a proposal or a reader waits, and at least once in
    /// [`READ_EVERY`]. It backs off after an error.
    fn run(mut self) {
        let mut pause = PAUSE_MIN;
        let mut must_read = true;
        loop {
            let outcome = self.work(must_read);

            // `pause` is still `PAUSE_MIN` at the first of a series of errors, so only that one is logged.
            #[cfg(feature = "tracing")]
            if let (Err(error), PAUSE_MIN) = (&outcome, pause) {
                tracing::warn!(scope = %self.scope, %error, "commits wait");
            }
            if self.with_replica(|replica, _| replica.note_sequencer(outcome.clone())).is_err() {
                return;
            }

            if outcome.is_ok() {
                // Sleep until a proposal waits, or a reader has asked for the head and has no answer yet. If neither
                // happens in time, the next round reads the log.
                let is_wanted = |wishes: &mut Wishes| (wishes.append || wishes.asked > wishes.answered).then_some(());
                pause = PAUSE_MIN;
                must_read = self.core.wishes.wait(Some(Instant::now() + READ_EVERY), is_wanted).is_none();
            } else {
                thread::sleep(pause);
                // Read first after an error. That settles an append whose answer was lost. And while reads fail, no
                // further commit is sent, whose outcome would be unknown, too.
                pause = PAUSE_MAX.min(2 * pause);
                must_read = true;
            }
        }
    }

    /// Runs one round. It reads the log if `must_read` is set or a reader has asked, settles proposals of unknown fate,
    /// appends at most one entry, and trims the log.
    fn work(&mut self, must_read: bool) -> Result<(), SequencerError> {
        let is_asked = self.core.wishes.update(|wishes| {
            wishes.append = false;
            wishes.asked > wishes.answered
        });
        if must_read || is_asked {
            self.catch_up()?;
        }

        // A commit that came by a repair does not say whose proposal it was, but its entry in the log does. So read the
        // entry of each such slot that a proposal of this replica still waits for. `first` is the slot's first dot. If
        // the entry was trimmed, nobody can say who won, and the proposal is given up.
        while let Some(first) = self.core.read(AnyReplica::unsettled) {
            self.read_again(first)?;
            self.with_replica(|replica, now| replica.give_up_slot(first, now))?;
        }

        if let Some(entry) = self.core.read(AnyReplica::next_entry) {
            self.append(entry)?;
        }
        self.trim()
    }

    /// Applies all entries up to the present head, and reports that head to the readers that wait. Fails if the log is
    /// behind this replica, or if its entries bring no progress and a peer has to supply the rest.
    fn catch_up(&mut self) -> Result<(), SequencerError> {
        // Take the number of the latest question first, as the head answers only those that came before the read.
        // `here` is the last commit that this replica has, and `head` the last one in the log.
        let asked = self.core.wishes.read(|wishes| wishes.asked);
        let mut here = self.core.read(AnyReplica::head);
        // The first page is small, so that a slow line makes progress even if full pages take too long.
        let head = self.read(here + 1, 2)?;
        if head < here {
            return Err(SequencerError::Behind { head, here });
        }
        if head > crdt_core::internal::COUNTER_MAX {
            return Err(SequencerError::damaged("the head is above all counters"));
        }

        self.core.wishes.update(|wishes| (wishes.answered, wishes.head) = (asked, head));
        loop {
            let before = std::mem::replace(&mut here, self.core.read(AnyReplica::head));
            if here >= head {
                return Ok(());
            }
            if here == before {
                return Err(SequencerError::NeedsPeer);
            }
            self.read(here + 1, PAGE_ENTRIES)?;
        }
    }

    /// Tries to append an entry for the open slot, and applies it if it wins. If another node was faster, it catches up
    /// instead.
    fn append(&mut self, mut entry: Entry<Erased>) -> Result<(), SequencerError> {
        // The append succeeds only if the head is still `at`, and then moves it to `to`.
        let at = entry.record.own.first - 1;
        let to = entry.record.own.last;

        // After many wins in a row, let the other nodes have a turn.
        thread::sleep(self.yields_until.saturating_duration_since(Instant::now()));

        // Pack the edits that the commit depends on and the previous entry lacks, so that any reader of the log can
        // apply it.
        if !entry.record.after.is_empty() {
            // `newest_past` must be that of the previous entry, which may have come from a peer instead.
            if self.newest_number < at {
                self.read_again(at)?;
            }
            let (causes, ticket) = self.with_replica(|replica, now| {
                (replica.pack_causes(&entry.record, &self.newest_past, now), replica.shown_with())
            })?;
            entry.causes = causes?;
            // Wait until the packed edits are on this node's disk. If a crash lost them here after the log has them,
            // the node would use their dots again for other edits.
            Later::new(self.core.reach(ticket)).wait().map_err(SequencerError::unavailable)?;
        }

        // Tell the replica that the proposal leaves now. It returns false if it has given the proposal up meanwhile.
        if !self.with_replica(|replica, now| replica.let_out(&entry.record, now))? {
            return Ok(());
        }

        let sent = Instant::now();
        if !self.sequencer.append(self.scope, at, to, &entry.encode(), ANSWER_WITHIN)? {
            self.wins = 0;
            return self.catch_up();
        }

        self.wins = (self.wins + 1) % WINS_MAX;
        if self.wins == 0 {
            self.yields_until = Instant::now() + PAUSE_MAX.min(YIELD_TRIPS * sent.elapsed());
        }
        self.apply(entry)
    }

    /// Reads up to `count` entries from the number `from` on, and applies them. Returns the head.
    fn read(&mut self, from: u64, count: u32) -> Result<u64, SequencerError> {
        let page = self.sequencer.read(self.scope, from, count, ANSWER_WITHIN)?;
        let data = self.core.read(|replica| replica.model_state().data_type());
        page.entries.iter().try_for_each(|bytes| self.apply(Entry::decode(data, bytes, &self.core.limits)?))?;
        Ok(page.head)
    }

    /// Reads the entry of a commit that is here already. A damaged one counts as trimmed, or it would stop all later commits.
    fn read_again(&mut self, dot: u64) -> Result<(), SequencerError> {
        match self.read(dot, 1) {
            Ok(_) | Err(SequencerError::Damaged(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Hands an entry to the replica, and remembers it as the base for the causes of the next append.
    fn apply(&mut self, entry: Entry<Erased>) -> Result<(), SequencerError> {
        self.with_replica(|replica, now| replica.take_entry(&entry, now))??;
        self.newest_number = entry.record.own.last;
        self.newest_past = entry.past;
        Ok(())
    }

    /// Deletes the entries that all active replicas have, but for those of the last [`KEPT_DOTS`] dots. It waits until
    /// an eighth of that has gathered.
    fn trim(&mut self) -> Result<(), SequencerError> {
        let below = self.core.read(AnyReplica::stable_head).saturating_sub(KEPT_DOTS);
        if below < self.trimmed + KEPT_DOTS / 8 {
            return Ok(());
        }
        // A trim that fails must not hold up commits. The next one makes up for it.
        self.trimmed = below;
        self.sequencer.trim(self.scope, below, ANSWER_WITHIN)
    }

    /// Runs `f` on the replica. It fails as unavailable once the node has ended.
    fn with_replica<R>(&self, f: impl FnOnce(&mut AnyReplica, Now) -> R) -> Result<R, SequencerError> {
        self.core.ask(|replica, _, now| f(replica, now)).map_err(SequencerError::unavailable)
    }
}
