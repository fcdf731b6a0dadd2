//! The quota: how large writers may make the data, and which of them wait for room. `flow/ration.rs` applies it.

mod gauge;

pub(super) use gauge::size_of;

use core::time::Duration;

use crdt_core::Moves;

use self::gauge::{Gauge, Growth, adds_only_tombstones, bound_of_entries, size_of_entries};
use crate::model::{DeltaOps as _, Model, StateOps as _};
use crate::repair::Amount;
use crate::terms::few::Few;
use crate::terms::{Now, OverQuota, PeerId, Steady};

/// After a refusal a writer rests this long, and a millisecond for each `REST_BYTES` that it has sent in vain.
const REST: Duration = Duration::from_millis(200);
const REST_BYTES: u64 = 8_000;
/// New tombstones may exceed the quota by half, or by this if that is more.
const SPARE_BYTES_MIN: u64 = 2 << 20;
/// What they may add to data that is larger still. It is little, as each opening grants it anew.
const SPARE_BYTES_ABOVE: u64 = 64 << 10;
/// While the data takes less than this part of the quota, short edits are not encoded to find their size.
const AMPLE_PART: u64 = 2;

#[derive(Default)]
pub(super) struct Quota {
    bytes_max: Option<u64>,
    gauge: Gauge,
    /// The size of the data when an edit first did not fit.
    full_at: Option<u64>,
    holds: Few<PeerId, Hold>,
    /// What servers have said of the edits from here.
    refusals: Few<PeerId, OverQuota>,
}

/// Why edits do not fit.
#[derive(Clone, Copy)]
pub(super) struct Excess {
    pub(super) over: OverQuota,
    /// The size of their entries.
    pub(super) sent: u64,
    /// They would fit if the data were smaller than this.
    pub(super) fits_below: u64,
}

/// A writer whose edits did not fit.
struct Hold {
    /// `None` until a repair was refused.
    excess: Option<Excess>,
    rests_until: Option<Steady>,
    /// It may have deleted something since the last attempt began.
    has_news: bool,
    is_trying: bool,
}

impl Quota {
    pub(super) fn set(&mut self, bytes_max: u64) {
        if self.bytes_max.replace(bytes_max) != Some(bytes_max) {
            self.full_at = None;
            self.holds.values_mut().for_each(|hold| hold.has_news = true);
        }
    }

    /// A page is nobody's server, so its build leaves the checks out.
    pub(super) fn bytes_max(&self) -> Option<u64> {
        self.bytes_max.filter(|_| cfg!(not(crdt_small)))
    }

    pub(super) fn measure<S: Model>(&mut self, state: &S::State) -> u64 {
        self.gauge.measure::<S>(state)
    }

    /// The largest size that edits can leave behind: the quota, unless the data is larger already.
    pub(super) fn ceiling<S: Model>(&mut self, state: &S::State) -> u64 {
        self.bytes_max().map_or(u64::MAX, |bytes_max| self.gauge.read::<S>(state, bytes_max).max(bytes_max))
    }

    /// Call this before the merge.
    pub(super) fn note_merge<S: Model>(&mut self, state: &S::State, delta: &S::Delta, moves: &Moves) {
        if let Some(added) = self.bound_if_ample::<S>(state, delta) {
            self.gauge.note_bound(added, moves);
        } else if self.gauge.is_on() {
            self.gauge.note(Growth::of::<S>(state, delta, moves));
        }
    }

    /// An upper bound for the size of a short edit, if there is ample room for that.
    fn bound_if_ample<S: Model>(&mut self, state: &S::State, delta: &S::Delta) -> Option<u64> {
        let mark = self.bytes_max()? / AMPLE_PART;
        let bound = bound_of_entries::<S>(delta)?;
        self.gauge.is_below::<S>(state, mark.saturating_sub(bound)).then_some(bound)
    }

    pub(super) fn is_on(&self) -> bool {
        self.gauge.is_on()
    }

    #[inline]
    pub(super) fn note_own<S: Model>(&mut self, delta: &S::Delta) {
        if self.gauge.is_on() {
            self.gauge.note_own::<S>(delta);
        }
    }

    pub(super) fn check<S: Model>(&mut self, state: &S::State, delta: &S::Delta) -> Result<(), Excess> {
        let Some(bytes_max) = self.bytes_max().filter(|_| delta.entry_count() > 0) else { return Ok(()) };
        if self.bound_if_ample::<S>(state, delta).is_some() {
            return Ok(());
        }
        let moves = state.moves_of(delta);
        let growth = Growth::of::<S>(state, delta, &moves);
        let Some(more @ 1..) = growth.added.checked_sub(growth.removed) else { return Ok(()) };
        let fits_below = bytes_max.saturating_sub(more);
        let bytes = self.gauge.read::<S>(state, fits_below) + more;
        if bytes <= bytes_max {
            return Ok(());
        }
        // Whoever deletes a refused entry may leave a tombstone, which replaces nothing here.
        let full = *self.full_at.get_or_insert(bytes - more);
        let is_spared = bytes - bytes_max <= SPARE_BYTES_MIN.max(bytes_max / 2) || bytes <= full + SPARE_BYTES_ABOVE;
        if (is_spared || growth.is_exchange(&moves)) && adds_only_tombstones::<S>(delta, &moves) {
            return Ok(());
        }
        Err(Excess { over: OverQuota { bytes, bytes_max }, sent: growth.added, fits_below })
    }

    /// Whether a record may wait for its causes. It is then merged without a check, so there must be plenty of room.
    pub(super) fn may_park<S: Model>(&mut self, state: &S::State, delta: &S::Delta, parked_bytes: usize) -> bool {
        let parked = size_of(Amount { bytes: parked_bytes, entries: parked_bytes }) + size_of_entries::<S>(delta);
        let mark = (self.bytes_max().unwrap_or(u64::MAX) / 2).saturating_sub(parked);
        self.gauge.read::<S>(state, mark) < mark
    }

    /// A record was dropped. It may fit in a repair, together with the writer's later edits.
    pub(super) fn hold(&mut self, link: PeerId, may_delete: bool) {
        let first = || Hold { excess: None, rests_until: None, has_news: true, is_trying: false };
        self.holds.get_or_insert_with(link, first).has_news |= may_delete;
    }

    /// A repair did not fit.
    pub(super) fn refuse(&mut self, link: PeerId, excess: Excess, now: Now) {
        let has_news = self.holds.get(&link).is_none_or(|hold| hold.has_news);
        let rests_until = Some(now.steady + REST + Duration::from_millis(excess.sent / REST_BYTES));
        self.holds.insert(link, Hold { excess: Some(excess), rests_until, has_news, is_trying: false });
    }

    pub(super) fn holds(&self, link: PeerId) -> bool {
        self.holds.contains_key(&link)
    }

    /// The last refusal of this writer, unless it is time for another attempt.
    pub(super) fn bars(&self, link: PeerId) -> Option<OverQuota> {
        self.holds.get(&link).filter(|hold| !hold.is_trying)?.excess.map(|excess| excess.over)
    }

    pub(super) fn due(&self) -> Option<Steady> {
        self.holds.values().filter_map(|hold| hold.rests_until).min()
    }

    /// The writers that get another attempt now. A repair that is open may be older than the news, so it has to end first.
    pub(super) fn take_attempts<S: Model>(
        &mut self,
        state: &S::State,
        is_open: &dyn Fn(PeerId) -> bool,
        now: Now,
    ) -> Vec<PeerId> {
        let mut links = Vec::new();
        for (link, hold) in self.holds.iter_mut() {
            hold.rests_until.take_if(|until| *until <= now.steady);
            if hold.is_trying || hold.rests_until.is_some() || is_open(*link) {
                continue;
            }
            let mark = hold.excess.map_or(0, |excess| excess.fits_below);
            if hold.has_news || self.gauge.read::<S>(state, mark) < mark {
                (hold.has_news, hold.is_trying) = (false, true);
                links.push(*link);
            }
        }
        links
    }

    /// Returns whether it is the first on this link since the two were in sync.
    pub(super) fn note_refusal(&mut self, link: PeerId, over: OverQuota) -> bool {
        let is_first = !self.refusals.contains_key(&link);
        self.refusals.insert(link, over);
        is_first
    }

    pub(super) fn refusal_on(&self, link: PeerId) -> Option<OverQuota> {
        self.refusals.get(&link).copied()
    }

    pub(super) fn refusal(&self) -> Option<OverQuota> {
        self.refusals.values().next().copied()
    }

    /// The link is in sync, or gone.
    pub(super) fn forget(&mut self, link: PeerId) {
        self.holds.remove(&link);
        self.refusals.remove(&link);
    }
}
