//! Puts the idle replica of a relay's document to sleep, and wakes it. A sleeping replica has dropped its data from
//! memory, and keeps its links.
//!
//! ```text
//!   awake ── idle, and nobody holds it ──► asleep ── an input needs the data ──► the store's thread loads ──► awake
//! ```
//! Frames that need the data wait inside the replica, the links stop reading, and the owner is [told](OnNeed). A task that needs
//! the data awaits [`keep_awake`](Driver::keep_awake). Any other caller blocks in `lock`.
//!
//! The *owner* is the part of the relay that has opened the document, and decides when it may load.

mod resident;
#[cfg(test)]
mod tests;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::OwnedSemaphorePermit;

pub(super) use self::resident::{Resident, resident};
use super::any::AnyReplica;
use super::lock::Locked;
use super::{Driver, Machine, aside};
use crate::persistence::Loaded;
use crate::primitives::{NodeError, Now, Steady, StorageError};

/// A document that is asked to sleep does so in the first pause of this length.
const SHORT_PAUSE: Duration = Duration::from_millis(250);
/// The shortest time between two attempts to fall asleep.
const RETRY_MIN: Duration = Duration::from_millis(10);

/// Returns how long this document has to be idle before it sleeps; `None` if it sleeps only when it is asked to. It is called under the
/// node's lock.
pub(crate) type IdleTime = Box<dyn Fn() -> Option<Duration> + Send>;

/// Is called under the node's lock, once in a sleep, if a frame or a timer needs the data. It has to wake the replica later.
pub(crate) type OnNeed = Box<dyn Fn(&Arc<Driver>) + Send>;

/// The replica does not fall asleep while one of these exists.
#[derive(Clone, Default)]
pub(crate) struct Awake(Arc<()>);

/// What can be seen without the node's lock. `is_asleep` and `is_loading` change only under that lock.
#[derive(Default)]
pub(super) struct Status {
    awake: Awake,
    /// When the last of those was handed out.
    held_at: Steady,
    /// When it was asked to sleep, if it has not slept since.
    asked_at: Option<Steady>,
    is_asleep: bool,
    /// Whether the owner was asked to wake the replica in this sleep.
    is_needed: bool,
    /// The turns of the frames that wait for the data.
    turns: Vec<OwnedSemaphorePermit>,
    is_loading: bool,
    loaded: Option<Result<Box<Loaded>, String>>,
}

/// When to try to fall asleep.
pub(super) struct Idle {
    after: IdleTime,
    on_need: OnNeed,
    /// How often it has fallen asleep.
    sleeps: u64,
    is_asked: bool,
    /// When the data last changed, or was needed.
    since: Steady,
    changes: u64,
    retry_at: Steady,
}

impl Idle {
    /// Returns how long the replica must be idle before it sleeps, or `None` if it is to stay awake. A request to sleep
    /// shortens that time.
    fn pause(&self) -> Option<Duration> {
        (self.after)().into_iter().chain(self.is_asked.then_some(SHORT_PAUSE)).min()
    }

    /// Returns when to try to fall asleep: after the idle time, and not before the next retry.
    fn due(&self) -> Option<Steady> {
        Some(self.retry_at.max(self.since + self.pause()?))
    }
}

/// Hands the result of a load to its node. If the store stops first, that is the result.
struct Loading {
    core: Weak<Driver>,
    loaded: Option<Result<Box<Loaded>, String>>,
}

impl Drop for Loading {
    fn drop(&mut self) {
        let Some(core) = self.core.upgrade() else { return };
        let loaded = self.loaded.take().unwrap_or_else(|| Err("the store has stopped".to_owned()));
        core.sleep.update(|status| status.loaded = status.is_loading.then_some(loaded));
        core.post(|core| core.input_without_waking(|_, _| ()));
    }
}

impl Driver {
    /// Lets the replica sleep from now on. `after` gives the idle time, and `on_need` is called when a sleeping replica
    /// needs its data.
    pub(crate) fn allow_sleep(&self, after: IdleTime, on_need: OnNeed) {
        self.input(|machine, now| {
            let since = now.steady;
            let retry_at = now.steady;
            machine.idle = Some(Idle { after, on_need, sleeps: 0, is_asked: false, since, changes: 0, retry_at });
        });
    }

    /// Asks the replica to sleep in its next short pause, without waiting for that. Returns false if an earlier request
    /// is still open after two such pauses, which shows that the document is too busy to sleep.
    pub(crate) fn fall_asleep(self: &Arc<Self>) -> bool {
        let now = self.now().steady;
        let (is_new, asked_at) = self.sleep.update(|status| {
            let is_new = !status.is_asleep && status.asked_at.is_none();
            if is_new {
                status.asked_at = Some(now);
            }
            (is_new, status.asked_at)
        });
        if is_new {
            self.post(|core| {
                core.input_without_waking(|machine, now| {
                    // This runs later, so the replica may have slept and ended the request by now.
                    let is_asked = core.sleep.read(|status| status.asked_at.is_some());
                    if let Some(idle) = &mut machine.idle {
                        idle.is_asked = is_asked;
                        idle.retry_at = now.steady;
                    }
                });
            });
        }
        asked_at.is_none_or(|at| now < at + 2 * SHORT_PAUSE)
    }

    /// Sets the timer anew, after the [`IdleTime`] has changed. An empty input does that.
    pub(crate) fn plan_sleep(self: &Arc<Self>) {
        self.post(|core| core.input_without_waking(|_, _| ()));
    }

    /// Sets the limits on the document's stored bytes and on its memory, without waking it.
    pub(crate) fn set_quota(&self, bytes_max: u64, memory_max: u64) {
        self.input_without_waking(|machine, _| machine.replica.set_quota(bytes_max, memory_max));
    }

    /// Keeps `turn`, the permit under which a frame was read, until the replica wakes, if frames wait for its data.
    /// Otherwise the permit is dropped at once. Permits are limited, so only few frames pile up to be answered then.
    pub(crate) fn keep_while_deferred(&self, mut turn: Option<OwnedSemaphorePermit>) {
        if turn.is_some() {
            self.sleep.update_quietly(|status| status.turns.extend(turn.take_if(|_| status.is_needed)));
        }
    }

    /// Has the owner wake the replica for a new link, and waits for that. The result keeps it awake until the link is
    /// added. If the owner gives up, the node has failed.
    pub(crate) async fn wake_for_link(self: &Arc<Self>) -> Awake {
        let awake = self.hold_awake();
        if self.is_asleep() {
            self.post(|core| core.ask_for_data(&core.lock_without_waking()));
            self.sleep.when(|status| (!status.is_asleep).then_some(())).await;
        }
        awake
    }

    pub(crate) fn is_asleep(&self) -> bool {
        self.sleep.read(|status| status.is_asleep)
    }

    /// Reads the replica, unless that would wake it.
    pub(crate) fn read_if_awake<R>(&self, f: impl FnOnce(&AnyReplica) -> R) -> Option<R> {
        let machine = self.lock_without_waking();
        (!machine.replica.is_asleep()).then(|| f(&machine.replica))
    }

    /// Keeps the replica from falling asleep while the result exists, and restarts its idle time. It does not wake a
    /// replica that sleeps.
    pub(crate) fn hold_awake(&self) -> Awake {
        let now = self.now().steady;
        self.sleep.update(|status| {
            status.held_at = now;
            status.awake.clone()
        })
    }

    /// Wakes the replica without blocking a thread, and without asking the owner. The result keeps it awake.
    ///
    /// # Errors
    /// If it slept, and its store can't be loaded.
    pub(crate) async fn keep_awake(self: &Arc<Self>) -> Result<Awake, NodeError> {
        let awake = self.hold_awake();
        if self.is_asleep() {
            self.post(|core| core.input_without_waking(|machine, _| core.begin_load(machine)));
            self.sleep.when(|status| (!status.is_asleep).then_some(())).await;
        }
        if self.has_failed() { Err(self.end()) } else { Ok(awake) }
    }

    /// Wakes the replica if it sleeps, and blocks until it has its data.
    #[inline]
    pub(super) fn ensure_awake<'c>(&'c self, machine: Locked<'c>) -> Locked<'c> {
        if machine.replica.is_asleep() { self.wait_awake(machine) } else { machine }
    }

    /// Loads the data, and blocks until the replica is awake. It releases the lock while it waits, and returns it held.
    #[cold]
    fn wait_awake<'c>(&'c self, mut machine: Locked<'c>) -> Locked<'c> {
        loop {
            self.begin_load(&machine);
            // This wakes the replica if the load has ended.
            self.drain(&mut machine);
            if !machine.replica.is_asleep() {
                return machine;
            }
            drop(machine);
            let has_answer = |status: &mut Status| (status.loaded.is_some() || !status.is_loading).then_some(());
            // A task of the relay hands this thread's other async tasks to another thread before it blocks.
            aside::run(|| self.sleep.wait(None, has_answer));
            machine = self.lock_without_waking();
        }
    }

    /// Pauses the links, and asks the owner to wake the replica. It does so only once in each sleep.
    fn ask_for_data(&self, machine: &Machine) {
        if self.sleep.update(|status| status.is_asleep && !std::mem::replace(&mut status.is_needed, true)) {
            self.disk.pause_links(true);
            if let Some(idle) = &machine.idle
                && let Some(core) = self.this.upgrade()
            {
                (idle.on_need)(&core);
            }
        }
    }

    /// Pauses the links, and queues a load of the data on the store's thread. Does nothing if the replica is awake, a
    /// load is under way, or the store has failed.
    fn begin_load(&self, machine: &Machine) {
        let is_needed = machine.replica.is_asleep() && !self.has_failed();
        if is_needed && !self.sleep.update(|status| std::mem::replace(&mut status.is_loading, true)) {
            self.disk.pause_links(true);
            let loading = Loading { core: self.this.clone(), loaded: None };
            self.disk.run(Box::new(move |storage| {
                let mut loading = loading;
                loading.loaded = Some(storage.load().map(Box::new).map_err(|error| error.to_string()));
            }));
        }
    }

    /// Records that the store has failed, so that the next input does not wait for a load from it.
    pub(super) fn give_up_loading(&self, error: &StorageError) {
        self.durable.update(|durable| _ = durable.failed.get_or_insert_with(|| error.to_string()));
    }

    /// Drains the replica if it sleeps. Returns false if it is awake by now, so that the caller has to drain it.
    #[inline]
    pub(super) fn drain_if_asleep(&self, machine: &mut Machine) -> bool {
        machine.replica.is_asleep() && self.drain_asleep(machine)
    }

    /// Hands on the frames and events of a sleeping replica, sets its timer, and asks the owner for the data if that is
    /// needed. If a load has ended, or the store has failed, it wakes the replica instead. Returns whether it sleeps
    /// on.
    fn drain_asleep(&self, machine: &mut Machine) -> bool {
        debug_assert!(machine.replica.is_asleep());
        let failed = self.durable.read(|durable| durable.failed.clone());
        if let Some(loaded) = failed.map(Err).or_else(|| self.sleep.update(|status| status.loaded.take())) {
            self.wake_with(machine, loaded);
            return false;
        }

        while let Resident::Asleep(sleeping) = &mut machine.replica {
            if let Some(transmit) = sleeping.poll_transmit() {
                self.transmit(machine, transmit);
            } else if let Some(event) = sleeping.poll_event() {
                self.handle_event(machine, event);
            } else {
                let needs_data = sleeping.needs_data();
                let due = sleeping.poll_timeout();
                machine.meter.report_stats(sleeping.stats(), machine.links.len());
                let observers_due = machine.observers.iter_mut().filter_map(|observer| observer.settled_asleep()).min();
                let gossip_due = self.end_turn(machine);
                self.set_clock(&mut machine.clock, due.into_iter().chain(observers_due).chain(gossip_due).min());
                if needs_data {
                    self.ask_for_data(machine);
                }
                break;
            }
        }
        true
    }

    /// Wakes the replica with the result of a load, resumes the links, and handles the deferred frames. If the load has
    /// failed or does not restore the replica's state, the node fails.
    fn wake_with(&self, machine: &mut Machine, loaded: Result<Box<Loaded>, String>) {
        let Resident::Asleep(sleeping) = std::mem::replace(&mut machine.replica, Resident::Moving) else {
            unreachable!("only a sleeping replica wakes")
        };
        let restore = || sleeping.restore(*loaded?).map_err(|error| error.to_string());
        let restored = catch_unwind(AssertUnwindSafe(restore)).unwrap_or_else(|_| Err("a load panicked".to_owned()));
        let deferred = match restored {
            Ok(restored) => {
                let (replica, deferred) = sleeping.wake(restored);
                machine.replica = resident(replica);
                Some(deferred)
            }
            Err(reason) => {
                if !self.has_failed() {
                    tracing::error!(me = %sleeping.id(), %reason, "a sleeping document could not be loaded");
                }
                machine.replica = resident(sleeping.give_up());
                self.fail(machine, reason);
                None
            }
        };

        // The permits of the deferred frames are released only after those are handled below.
        let _turns = self.sleep.update(|status| {
            status.is_asleep = false;
            status.is_needed = false;
            status.is_loading = false;
            status.loaded = None;
            std::mem::take(&mut status.turns)
        });

        self.disk.pause_links(false);
        let now = self.now();
        if let Some(idle) = &mut machine.idle {
            idle.since = now.steady;
        }
        if let Some(deferred) = deferred {
            machine.replica.resume(deferred, now);
        }
    }

    /// Returns when the replica, which is awake, should try to fall asleep. It restarts the idle time if the data has
    /// changed since the last call.
    pub(super) fn sleep_due(&self, machine: &mut Machine) -> Option<Steady> {
        let idle = machine.idle.as_mut()?;
        if self.was_closed() {
            return None;
        }

        let changes = self.changes.read(|count| *count);
        if std::mem::replace(&mut idle.changes, changes) != changes {
            idle.since = self.now().steady;
            idle.retry_at = idle.since;
        }
        idle.due()
    }

    /// Tries to put the replica to sleep if its idle time has passed, and otherwise leaves it alone. A failed attempt
    /// schedules the next.
    pub(super) fn sleep_if_due(&self, machine: &mut Machine, now: Now) {
        let is_due = |machine: &mut Machine| self.sleep_due(machine).is_some_and(|due| due <= now.steady);
        if machine.replica.is_asleep() || !is_due(machine) {
            return;
        }

        // Pending output may change the data, and a recent hold counts as activity. So check again after both.
        self.drain(machine);
        let (held_at, is_held) = self.sleep.read(|status| (status.held_at, status.is_held()));
        if let Some(idle) = &mut machine.idle {
            idle.since = idle.since.max(held_at);
        }
        // No retry is needed if the time is no longer due, or if the replica has fallen asleep.
        if !is_due(machine) || !is_held && self.try_to_sleep(machine, now) {
            return;
        }

        // A document that can't sleep retries less and less often: after a quarter of the time that it has been idle.
        if let Some(idle) = &mut machine.idle {
            idle.retry_at = now.steady + ((now.steady - idle.since) / 4).max(RETRY_MIN);
        }
    }

    /// Drops the replica's data from memory, and has the store compacted. Returns false if something still needs the
    /// data: a call, a follower, a holder of [`Awake`], or the replica's own unfinished work.
    fn try_to_sleep(&self, machine: &mut Machine, now: Now) -> bool {
        debug_assert!(machine.idle.is_some(), "only a replica that was allowed to sleep tries to");
        if !machine.calls.waiting.is_empty() || machine.followers.indexed > 0 || self.is_closed() {
            return false;
        }
        // The version identifies the present state, so that the data can be checked when it is loaded again.
        let Some(version) = machine.replica.prepare_sleep() else { return false };
        let may_sleep = self.sleep.update(|status| {
            // Somebody may have taken a hold while `prepare_sleep` computed its hashes.
            status.is_asleep = !status.is_held();
            // Falling asleep ends a request to sleep.
            if status.is_asleep {
                status.asked_at = None;
            }
            status.is_asleep
        });

        if !may_sleep {
            return false;
        }

        let changes = self.changes.read(|count| *count);
        for observer in &mut machine.observers {
            observer.falls_asleep(&machine.replica, changes);
        }
        let Resident::Awake(replica) = std::mem::replace(&mut machine.replica, Resident::Moving) else {
            unreachable!("it has just given its version")
        };
        machine.replica = Resident::Asleep(Box::new(replica.fall_asleep(version, now)));
        if let Some(idle) = &mut machine.idle {
            idle.is_asked = false;
            idle.sleeps += 1;
        }
        machine.links.values().for_each(super::link::Outgoing::shrink);
        self.disk.compact_idle();

        // This task runs after the compaction, so the observers hear of the sleep only when that has freed its memory.
        let core = self.this.clone();
        let sleep = machine.sleeps();
        self.disk.run(Box::new(move |_| {
            if let Some(core) = core.upgrade() {
                core.post(move |core| core.lock_without_waking().notify_asleep(sleep));
            }
        }));
        true
    }
}

impl Machine {
    /// Counts how often the replica has fallen asleep. The count identifies the current sleep.
    fn sleeps(&self) -> u64 {
        self.idle.as_ref().map_or(0, |idle| idle.sleeps)
    }

    /// Reports the sleeping replica's memory to the observers, after the compaction has returned its own. Does nothing
    /// if the sleep with the number `sleep` has ended meanwhile.
    fn notify_asleep(&mut self, sleep: u64) {
        if let Resident::Asleep(sleeping) = &self.replica
            && self.sleeps() == sleep
        {
            let bytes = sleeping.memory_bytes();
            for observer in &mut self.observers {
                observer.fell_asleep(bytes);
            }
        }
    }
}

impl Status {
    /// Returns whether anybody holds an [`Awake`], besides the one that is kept here.
    fn is_held(&self) -> bool {
        Arc::strong_count(&self.awake.0) > 1
    }
}
