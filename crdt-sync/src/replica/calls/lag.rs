//! Measures how far this replica is behind its linked peers, and whether it has caught up since it was opened.
//!
//! A probe is a question that needs nothing. Its answer queues behind all that the peer has pushed or announced before. The
//! probe is complete once the answer and those edits are here, so its duration bounds the delay of the link. No clocks are
//! compared. Only links that bring edits are probed, so an idle group sends no probes.
//!
//! In a group, gossip arrives all the time. So there, silence counts as delay, and so does the loss of most members.
//!
//! A link that stays silent after a probe is closed, as TCP may take a quarter of an hour to notice that its peer is gone.
//!
//! A *source* is a link to a replica that stores the data and may write. This replica has *caught up* once a repair has
//! succeeded with each source.
//!
//! Each call that waits to be synced starts a new round, and needs a probe of that round on each link.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;

use super::{Action, Aim, Calls, Context};
use crate::primitives::few::Few;
use crate::primitives::{Call, LinkKind, Now, PeerId, Steady};
use crate::replica::links::peer::{Peer, Rank};
use crate::replica::roster::Standing;
use crate::replica::view::View;
use crate::wire::Ask;

/// The shortest interval between two probes of a busy link.
const PROBE_EVERY: Duration = Duration::from_secs(1);
/// A probe that took longer is repeated, so that a link which has become idle does not keep a high reading.
const SLOW: Duration = Duration::from_millis(500);

/// The measurements of all links, and the state of catching up.
#[derive(Default)]
pub(super) struct Lag {
    /// `None` until somebody asks for measurements.
    links: Option<Few<PeerId, LinkLag>>,
    /// Counts the calls that wait for a fresh probe of each link.
    round: u64,
    /// The earliest time at which a probe or its answer is due.
    due: Option<Steady>,
    /// The links at which a probe may complete or begin before `due`.
    unsettled: Unsettled,
    /// The links that have a probe or wait for one.
    busy: Vec<PeerId>,
    /// The driver is still looking for peers, so those that are linked may not be all.
    is_searching: bool,
    has_caught_up: bool,
    /// Peers whose links ended before their data had come, each with the time until which an empty replica waits for it.
    interrupted: Few<ReplicaId, Steady>,
    /// When the last link to a peer ended. In a group, when its last frame came.
    unlinked_since: Option<Steady>,
    /// The store had edits when it was opened, and had met other replicas.
    had_data: bool,
    /// When the last frame came from any server.
    heard: Steady,
    /// The interval of gossip, while the group has other members.
    gossip_every: Option<Duration>,
    /// This replica is in a group, or has been: gossip was expected at some time.
    has_had_members: bool,
    /// Members that have stopped answering without a farewell.
    lost: Few<ReplicaId, ()>,
}

/// The links that the next call of `advance_probes` has to check: none, the busy ones, or all.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Unsettled {
    None,
    Busy,
    #[default]
    All,
}

/// The measurement of one link.
#[derive(Default)]
struct LinkLag {
    probe: Option<Probe>,
    /// Edits have come since the last probe began.
    is_busy: bool,
    /// The earliest time for the next probe of a busy link.
    not_before: Steady,
    /// When the last frame came.
    heard: Steady,
    /// The duration and the round of the last complete probe.
    took: Duration,
    round: Option<u64>,
}

/// A probe that is not complete yet.
struct Probe {
    call: u64,
    asked: Steady,
    round: u64,
    /// The edits that were missing when the answer came.
    missing: Option<DotSet>,
}

impl Lag {
    fn new(had_data: bool) -> Self {
        Self { had_data, ..Self::default() }
    }

    /// Marks all links to be checked, as one has come, gone or been repaired.
    pub(super) fn note_change(&mut self) {
        self.unsettled = Unsettled::All;
    }

    /// Marks at least the busy links to be checked.
    fn note_busy_change(&mut self) {
        self.unsettled = self.unsettled.max(Unsettled::Busy);
    }

    /// Notes that no source is left. If one `was_linked` until now, it records the time from which the lag counts.
    fn note_unlinked(&mut self, was_linked: bool, now: Now) {
        // `advance_probes` has just cleared the mark. Set it again, so that each later call looks through all links and
        // finds a source that has opened meanwhile.
        self.note_change();
        if was_linked {
            // In a group (`has_had_members`), gossip arrives all the time, so contact was lost with the last frame of a
            // server. Elsewhere a silent link is normal, and only its end counts.
            self.unlinked_since = Some(if self.has_had_members { self.heard } else { now.steady });
        }
    }

    /// Returns the time since the last frame of a server, if that exceeds two intervals of gossip.
    fn silence(&self, now: Now) -> Option<Duration> {
        let silence = now.steady - self.heard;
        (silence > self.gossip_every?.saturating_mul(2)).then_some(silence)
    }

    /// Returns the time since any lost member was heard, if more members are lost than servers are linked. A majority
    /// can't tell a partition from a crash, so it gets `None`.
    fn time_in_minority(&self, view: &View<'_>, now: Now) -> Option<Duration> {
        // A lost member counts only while the roster has it as active, and no link leads to it.
        let is_away = |id: &ReplicaId| {
            view.roster.standing(*id) == Some(Standing::Active) && !sources(view).any(|(_, peer)| peer.is(*id))
        };
        let away = self.lost.iter().map(|(id, ())| *id).filter(is_away);
        let heard: Vec<Steady> = away.filter_map(|id| view.roster.heard_at(id)).collect();
        let servers = sources(view).filter(|(_, peer)| peer.rank == Rank::Server);

        // `heard` has one time for each such member. For example, with 2 linked servers and 3 lost members, this side
        // has only 3 of 6 and is no majority.
        let last = heard.iter().max()?;
        (heard.len() > servers.count()).then(|| now.steady - *last)
    }

    pub(super) fn due(&self) -> Option<Steady> {
        self.due
    }

    /// Returns whether each source has completed a probe of this round or a later one. For a source that answers no
    /// probes, a repair has to do. A replica that knows of others and has no source is not synced.
    pub(super) fn is_synced(&self, view: &View<'_>, round: u64) -> bool {
        let is_fresh = |link| self.links.as_ref().and_then(|links| links.get(&link)?.round) >= Some(round);
        let is_reachable = sources(view).next().is_some() || is_alone(view);
        self.has_caught_up
            && is_reachable
            && sources(view).all(|(link, peer)| if answers_probes(peer) { is_fresh(link) } else { peer.is_repaired })
    }
}

/// Returns the links that bring edits.
fn sources<'a>(view: &View<'a>) -> impl Iterator<Item = (PeerId, &'a Peer)> + use<'a> {
    view.peers.iter().filter(|(_, peer)| is_source(peer)).map(|(link, peer)| (*link, peer))
}

/// Returns whether this link is open, and leads to a replica that stores the data and may write.
fn is_source(peer: &Peer) -> bool {
    peer.is_open() && peer.member().is_some() && !peer.only_reads()
}

/// Returns whether a probe works on this link: it keeps frames in order, and the peer has introduced itself.
fn answers_probes(peer: &Peer) -> bool {
    peer.kind == LinkKind::Stream && peer.open.is_some()
}

/// Returns whether the roster has no other active replica.
fn is_alone(view: &View<'_>) -> bool {
    !view.roster.active().any(|(id, _)| view.identity.is_another(id, view.roster))
}

impl Calls {
    /// Resets the measurement of lag for a replica that was just opened. `has_data` says whether its store had edits,
    /// and had met other replicas. A replica without such data waits longer before it counts as caught up.
    pub(crate) fn note_opened(&mut self, has_data: bool) {
        self.lag = Lag::new(has_data);
    }

    /// Turns the measurements on, if they are not yet, and marks all links to be checked. No probe is sent before the
    /// first call of this.
    pub(crate) fn measure_lag(&mut self) {
        self.lag.links.get_or_insert_default();
        self.lag.note_change();
    }

    /// Sets whether the driver is looking for peers. Meanwhile, the replica cannot become caught up.
    #[cfg(feature = "foca")]
    pub(crate) fn set_searching(&mut self, is_searching: bool) {
        // Measurements are off until the first search. A node listens before it searches, so it may have caught up with
        // another new and empty node by then. That is revoked, as it says nothing about the group.
        let is_first_search = is_searching && self.lag.links.is_none();
        self.lag.has_caught_up &= !is_first_search;
        self.lag.is_searching = is_searching;
        self.measure_lag();
    }

    /// Counts this replica as caught up, as no member was found. A peer outside the group may still be sending its data.
    #[cfg(feature = "foca")]
    pub(crate) fn note_first(&mut self, view: &View<'_>) {
        self.lag.has_caught_up |= sources(view).next().is_none();
    }

    /// Sets how often gossip arrives, or that there is no member to send any.
    #[cfg(feature = "foca")]
    pub(crate) fn expect_gossip(&mut self, every: Option<Duration>) {
        self.lag.gossip_every = every;
        self.lag.has_had_members |= every.is_some();
    }

    /// Sets whether a member has stopped answering without a farewell. Lost members that are no longer active are
    /// forgotten.
    #[cfg(feature = "foca")]
    pub(crate) fn set_lost(&mut self, view: &View<'_>, member: ReplicaId, is_lost: bool) {
        self.lag.lost.retain(|id, ()| *id != member && view.roster.standing(*id) == Some(Standing::Active));
        if is_lost {
            self.lag.lost.insert(member, ());
        }
    }

    /// Takes a member off the list of lost ones. A new member replaces the one that has been silent for longest.
    /// Otherwise the crashes of a day would add up to a majority.
    #[cfg(feature = "foca")]
    pub(crate) fn note_joined(&mut self, view: &View<'_>, member: ReplicaId) {
        let lost = self.lag.lost.iter().map(|(id, ())| *id);

        // Prefer the member itself, if it was lost.
        let replaced = lost.min_by_key(|id| (*id != member, view.roster.heard_at(*id)));
        self.set_lost(view, replaced.unwrap_or(member), false);
    }

    /// Returns whether the store had edits when it was opened, and had met other replicas.
    #[cfg(feature = "foca")]
    pub(crate) fn had_data(&self) -> bool {
        self.lag.had_data
    }

    pub(crate) fn has_caught_up(&self) -> bool {
        self.lag.has_caught_up
    }

    /// Returns how far this replica is behind: the delay of the slowest near link, or the time for which it has been
    /// cut off from its group. Without links, it is the time since the last one ended. Returns `None` before it
    /// measures and has caught up.
    pub(crate) fn lag(&self, view: &View<'_>, now: Now) -> Option<Duration> {
        if !self.lag.has_caught_up {
            return None;
        }

        let links = self.lag.links.as_ref()?;
        let delay = |lag: &LinkLag| lag.probe.as_ref().map_or(lag.took, |probe| lag.took.max(now.steady - probe.asked));
        // A far link is probed only for a call, so its reading may be old.
        let reading = |(link, peer): (PeerId, &Peer)| match links.get(&link) {
            Some(lag) if peer.is_near() => delay(lag),
            _ => Duration::ZERO,
        };
        let slowest = sources(view).map(reading).max();
        let cut_off = self.lag.silence(now).max(self.lag.time_in_minority(view, now));

        // `slowest` is `None` if there is no source. A replica that knows of no other one is not behind then.
        slowest.map(|slowest| slowest.max(cut_off.unwrap_or_default())).or(if is_alone(view) {
            Some(Duration::ZERO)
        } else {
            self.lag.unlinked_since.map(|since| now.steady - since)
        })
    }

    /// Begins a call that is answered once all links have been probed anew.
    pub(crate) fn begin_sync(&mut self, cx: &mut Context<'_>, by: Steady, now: Now) -> Call {
        self.measure_lag();
        self.lag.round += 1;
        self.call(cx, DotSet::new(), Aim::Synced { round: self.lag.round }, by, now)
    }

    /// Notes that a peer has edits which were not here, so that its link is probed.
    pub(crate) fn note_busy(&mut self, link: PeerId) {
        if let Some(lag) = self.lag.links.as_mut().and_then(|links| links.get_mut(&link))
            && !core::mem::replace(&mut lag.is_busy, true)
        {
            // A link with a probe is in `busy` already.
            self.lag.busy.extend(lag.probe.is_none().then_some(link));
            self.lag.note_busy_change();
        }
    }

    /// Notes that a frame has arrived on this link.
    pub(crate) fn note_heard(&mut self, view: &View<'_>, link: PeerId, now: Now) {
        if let Some(lag) = self.lag.links.as_mut().and_then(|links| links.get_mut(&link)) {
            lag.heard = now.steady;
            if view.peers.get(&link).is_some_and(|peer| peer.rank == Rank::Server) {
                self.lag.heard = now.steady;
            }
        }
    }

    /// Returns whether an answer belongs to this link's probe. If so, that probe now waits for the edits that the peer
    /// has announced and that are still missing.
    pub(crate) fn take_probe(&mut self, view: &View<'_>, link: PeerId, call: u64) -> bool {
        let probe = self.lag.links.as_mut().and_then(|links| links.get_mut(&link)?.probe.as_mut());
        let (Some(probe), Some(peer)) = (probe.filter(|probe| probe.call == call), view.peers.get(&link)) else {
            return false;
        };

        // `acked` is all that the peer is known to have.
        probe.missing = Some(peer.acked.difference(view.received));
        self.lag.note_busy_change();
        true
    }

    /// Marks the replica as caught up if each source has been repaired. It waits while the driver searches for peers,
    /// and an empty replica also waits for a peer whose link was interrupted.
    pub(crate) fn review_catch_up(&mut self, view: &View<'_>, now: Now) {
        self.lag.note_change();
        if self.lag.has_caught_up {
            return;
        }

        // Stop waiting for an interrupted peer once its time is up, or a repair on a new link to it has succeeded.
        let is_back = |replica| sources(view).any(|(_, peer)| peer.is(replica) && peer.is_repaired);
        self.lag.interrupted.retain(|replica, until| now.steady < *until && !is_back(*replica));
        let waits = self.lag.is_searching || self.lag.interrupted.len() > 0 && !self.lag.had_data;
        if !waits && sources(view).next().is_some() && sources(view).all(|(_, peer)| peer.is_repaired) {
            self.lag.has_caught_up = true;
            self.lag.interrupted.clear();
            self.wake_synced();
        }
    }

    /// Wakes the calls that wait for fresh probes of all links.
    fn wake_synced(&mut self) {
        let waiting = self.waiting.iter().filter(|(_, waiting)| matches!(waiting.aim, Aim::Synced { .. }));
        self.woken.extend(waiting.map(|(call, _)| *call));
    }

    /// Remembers a peer whose link ends before its first repair, so that an empty replica waits a while for its return.
    /// The remaining links may lead only to other new replicas.
    pub(crate) fn note_interrupted(&mut self, view: &View<'_>, link: PeerId, now: Now) {
        let peer = view.peers.get(&link).filter(|peer| !self.lag.has_caught_up && !peer.is_repaired);
        let replica = peer.filter(|peer| !peer.only_reads()).and_then(Peer::member);
        if let Some(replica) = replica.filter(|replica| view.roster.standing(*replica).is_some()) {
            self.lag.interrupted.insert(replica, now.steady + view.config.timing.repair_idle_max);
        }
    }

    /// Updates the measurements after a link has ended, and answers the calls that waited only for it.
    pub(crate) fn unlink_lag(&mut self, cx: &mut Context<'_>, now: Now) {
        self.review_catch_up(cx.view, now);
        if self.lag.links.is_some() && !cx.view.has_failed {
            self.advance_probes(cx, now);
            self.resolve_woken(cx, now);
        }
    }

    /// Completes probes and sends those that are due, on the links that are marked. Wakes the calls that wait for
    /// probes.
    pub(crate) fn advance_probes(&mut self, cx: &mut Context<'_>, now: Now) {
        if self.lag.due.is_some_and(|due| due <= now.steady) {
            self.lag.note_busy_change();
        }
        if self.lag.unsettled == Unsettled::None {
            return;
        }

        // `links` is taken out while `advance_probe` borrows `self`. That method also fills `busy` and `due` anew.
        let Some(mut links) = self.lag.links.take() else { return };
        let view = cx.view;
        let mut to_check = core::mem::take(&mut self.lag.busy);
        let mut has_news = false;

        self.lag.due = None;

        // After a change of the links, those that are gone are dropped and all others are checked.
        if core::mem::replace(&mut self.lag.unsettled, Unsettled::None) == Unsettled::All {
            let count_before = links.len();
            links.retain(|link, _| view.peers.get(link).is_some_and(Peer::is_open));
            to_check = sources(view).map(|(link, _)| link).collect();

            // A waiting call may be complete if a link that it waited for is gone, or none is left.
            has_news = links.len() < count_before || to_check.is_empty();

            if to_check.is_empty() {
                self.lag.note_unlinked(count_before > 0, now);
            }
        }

        for link in to_check {
            if let Some(peer) = view.peers.get(&link).filter(|peer| is_source(peer)) {
                has_news |= self.advance_probe(cx, (link, peer), links.get_or_insert_with(link, LinkLag::default), now);
            }
        }

        self.lag.links = Some(links);
        if has_news {
            self.wake_synced();
        }
    }

    /// Completes the probe of one link, sends the next one if it is due, and closes the link if it has been silent for
    /// too long. Returns whether a call that waits for probes may have its answer now.
    fn advance_probe(
        &mut self,
        cx: &mut Context<'_>,
        (link, peer): (PeerId, &Peer),
        lag: &mut LinkLag,
        now: Now,
    ) -> bool {
        // A link that cannot be probed is synced once a repair has succeeded. So keep all links marked, and let the
        // waiting calls check that after each input.
        if !answers_probes(peer) {
            self.lag.note_change();
            return true;
        }

        // A probe is complete once it is answered and the edits that were missing then are here. The link also needs a
        // successful repair, as only that shows what the peer had before the link came up.
        let view = cx.view;
        let is_here = |probe: &mut Probe| probe.missing.as_ref().is_some_and(|dots| dots.is_subset(view.received));
        let completed = lag.probe.take_if(|probe| peer.is_repaired && is_here(probe));
        if let Some(probe) = &completed {
            lag.took = now.steady - probe.asked;
            lag.round = Some(probe.round);
            lag.is_busy |= lag.took > SLOW && peer.is_near();
        }

        // The probe was answered, and any input may bring the edits that it still waits for.
        if lag.probe.as_ref().is_some_and(|probe| probe.missing.is_some()) {
            self.lag.note_busy_change();
        }

        // Send a probe at once if the link has completed none of the newest round, and at intervals while it is busy.
        let is_awaited = lag.round < Some(self.lag.round);
        if lag.probe.is_none() && (is_awaited || lag.is_busy && lag.not_before <= now.steady) {
            let call = self.next_call().0;
            lag.probe = Some(Probe { call, asked: now.steady, round: self.lag.round, missing: None });
            lag.is_busy = false;
            lag.not_before = now.steady + PROBE_EVERY;

            // A question that names no dots is answered at once.
            let need = DotSet::new();
            let ask = Ask { call, voters: None, within_ms: 0, need, tell: false, slot: false, pass_to: Vec::new() };
            cx.actions.push(Action::Ask(link, ask));
        }

        // The link's timer is the deadline of an unanswered probe, or else the time of the next probe.
        let patience = view.config.timing.repair_idle_max.saturating_mul(2);
        let due = match &lag.probe {
            Some(probe) => probe.missing.is_none().then(|| probe.asked.max(lag.heard) + patience),
            None => lag.is_busy.then_some(lag.not_before),
        };

        // A probe that was due has been sent above, so a time in the past can only be that of an unanswered one.
        if due.is_some_and(|due| due <= now.steady) {
            cx.actions.push(Action::Close(link));
        } else {
            self.lag.due = self.lag.due.into_iter().chain(due).min();
        }

        self.lag.busy.extend((lag.is_busy || lag.probe.is_some()).then_some(link));
        completed.is_some()
    }
}
