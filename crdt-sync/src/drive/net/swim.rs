//! Detects which members of a group are up, by SWIM with suspicion (Das, Gupta, Motivala 2002). It wraps the crate
//! `foca`, and does no I/O.
//!
//! Bytes and times come in as arguments; bytes to send, changes and the next deadline go out.
//!
//! A member that misses a probe is suspected for a while, and then declared down. The view holds at most `members_max`
//! members, up or down, so that peers cannot make it grow without limit.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::num::{NonZeroU32, NonZeroUsize};
use std::time::Duration;

use foca::{
    AccumulatingRuntime, Codec as _, Foca, Identity, NoCustomBroadcast, OwnedNotification, PostcardCodec, Timer,
};
use serde::{Deserialize, Serialize};

use crate::primitives::Steady;
use crate::primitives::schedule::Draw;

/// So many bytes of one message: it fits a datagram beside the head of its frame.
pub(super) const BYTES_MAX: usize = 1_100;
/// Suspicion is stretched at most so far.
const STRAIN_MAX: u32 = 8;
/// So many timers in a row have to be on time before it is shortened again.
const CALM_AFTER: u32 = 16;
/// The incarnation in the news that a member is down because it has left. No member reaches it, as foca renews one before,
/// and foca passes it on unchanged. So those who hear of a farewell from others can tell it from a failure.
const FAREWELL: foca::Incarnation = foca::Incarnation::MAX;

/// One run of a member: an address, and since when. A member that comes back is newer than what was said of it. It begins
/// with the wall clock, and goes on above any greater `since` by which the others know its address.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Life {
    addr: SocketAddr,
    since: u64,
}

impl Identity for Life {
    type Addr = SocketAddr;

    fn renew(&self) -> Option<Self> {
        Some(Self { since: self.since.checked_add(1)?, ..*self })
    }

    fn addr(&self) -> SocketAddr {
        self.addr
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.since > other.since
    }
}

/// Draws whom to probe.
struct Dice(Draw);

impl rand_core::TryRng for Dice {
    type Error = !;

    fn try_next_u32(&mut self) -> Result<u32, !> {
        Ok((self.0.next() >> 32) as u32)
    }

    fn try_next_u64(&mut self) -> Result<u64, !> {
        Ok(self.0.next())
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), !> {
        for chunk in bytes.chunks_mut(8) {
            let word = self.0.next().to_le_bytes();
            chunk.copy_from_slice(&word[..chunk.len()]);
        }
        Ok(())
    }
}

/// A member came or went.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Change {
    Up(SocketAddr),
    /// It has stopped answering.
    Down(SocketAddr),
    /// It has announced that it leaves. This may follow `Down`, and may be repeated.
    Left(SocketAddr),
}

/// Why a message was dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Dropped {
    Invalid,
    /// There is no room for its sender.
    Full,
}

/// A message without the members for which there is no room.
struct Admitted {
    bytes: Vec<u8>,
    /// The members of which it says that they have left.
    farewells: Vec<Life>,
}

/// One member's view of the others.
pub(super) struct Swim {
    foca: Foca<Life, PostcardCodec, Dice, NoCustomBroadcast>,
    outcome: AccumulatingRuntime<Life>,
    timers: BTreeMap<(Steady, u64), Timer<Life>>,
    numbered: u64,
    sends: VecDeque<(SocketAddr, Vec<u8>)>,
    changes: VecDeque<Change>,
    up: BTreeSet<SocketAddr>,
    /// Members that were declared down, the oldest first. They are forgotten when their room is needed.
    down: VecDeque<Life>,
    config: foca::Config,
    members_max: usize,
    /// When anybody was last heard.
    heard: Steady,
    /// How far suspicion is stretched: while our own timers are late, or nobody answers, the sick one may be us.
    strain: u32,
    calm: u32,
}

impl Swim {
    /// Starts a view in which nobody is known yet, with foca's times for a local network scaled to `probe_every`.
    /// `since` should be greater than at any earlier run at this address, which saves a round trip.
    pub(super) fn new(
        addr: SocketAddr,
        since: u64,
        probe_every: Duration,
        members_max: usize,
        seed: [u8; 32],
        now: Steady,
    ) -> Self {
        let group = u32::try_from(members_max).ok().and_then(NonZeroU32::new).unwrap_or(NonZeroU32::MIN);
        let mut config = foca::Config::new_lan(group);
        // The proportions of a local network, at the pace that is asked for.
        let pace = probe_every.as_secs_f64() / config.probe_period.as_secs_f64();
        let paced = |time: Duration| time.mul_f64(pace).max(Duration::from_millis(1));
        config.probe_rtt = paced(config.probe_rtt);
        config.probe_period = paced(config.probe_period);
        config.suspect_to_down_after = paced(config.suspect_to_down_after);

        for params in [&mut config.periodic_announce, &mut config.periodic_gossip].into_iter().flatten() {
            params.frequency = paced(params.frequency);
        }

        // foca would announce this node to members that are down, but those have no link to send on. The table of
        // members dials them instead.
        config.periodic_announce_to_down_members = None;
        config.max_packet_size = NonZeroUsize::new(BYTES_MAX).unwrap_or(NonZeroUsize::MIN);
        Self {
            foca: Foca::new(Life { addr, since }, config.clone(), Dice(Draw::new(seed)), PostcardCodec),
            outcome: AccumulatingRuntime::new(),
            timers: BTreeMap::new(),
            numbered: 0,
            sends: VecDeque::new(),
            changes: VecDeque::new(),
            up: BTreeSet::new(),
            down: VecDeque::new(),
            config,
            members_max,
            heard: now,
            strain: 1,
            calm: 0,
        }
    }

    /// Makes itself known at an address.
    pub(super) fn announce(&mut self, to: SocketAddr, now: Steady) {
        let anybody = Life { addr: to, since: 0 };
        // What can't be sent is sent later: this is a protocol for messages that are lost.
        let _ = self.foca.announce(anybody, &mut self.outcome);
        self.drain(now);
    }

    /// Handles a message of a member, and returns the sender's address.
    pub(super) fn hear(&mut self, bytes: &[u8], now: Steady) -> Result<SocketAddr, Dropped> {
        let mut body = bytes;
        let header: foca::Header<Life> = PostcardCodec.decode_header(&mut body).map_err(|_| Dropped::Invalid)?;
        let mut known = BTreeSet::from_iter(self.foca.iter_membership_state().map(|member| member.id().addr));
        if !self.make_room(&mut known, header.src.addr, true) {
            return Err(Dropped::Full);
        }

        let Admitted { bytes, farewells } = self.admit(header.src, bytes, body, known).ok_or(Dropped::Invalid)?;
        self.foca.handle_data(&bytes, &mut self.outcome).map_err(|_| Dropped::Invalid)?;
        self.heard = now;
        self.correct_since(&header);
        self.drain(now);

        // foca reports a member that leaves as down, and only once.
        for life in farewells {
            if self.known_at(life.addr).is_some_and(|known| *known.id() == life && known.state() == foca::State::Down) {
                self.changes.retain(|change| *change != Change::Down(life.addr));
                self.changes.push_back(Change::Left(life.addr));
            }
        }
        Ok(header.src.addr)
    }

    /// Returns the newest run that is known at an address, be it up or down.
    fn known_at(&self, addr: SocketAddr) -> Option<&foca::Member<Life>> {
        self.foca.iter_membership_state().find(|member| member.id().addr == addr)
    }

    /// Lets a member back in that has restarted with an earlier clock. It is sent a message that is addressed to the
    /// greater `since`, and whoever gets such a message goes on above that.
    fn correct_since(&mut self, header: &foca::Header<Life>) {
        let known = self.known_at(header.src.addr).map(|member| *member.id());
        if let Some(later) = known.filter(|known| known.since > header.src.since) {
            self.send_gossip(later, &[]);
        }

        let me = *self.foca.identity();
        if header.dst.addr == me.addr
            && header.dst.since > me.since
            && let Some(above) = header.dst.renew()
        {
            // What can't be sent is sent later.
            let _ = self.foca.change_identity(above, &mut self.outcome);
            let _ = self.foca.announce(header.src, &mut self.outcome);
        }
    }

    /// Drops the members from a message for which there is no room beside the `known` addresses. `rest` is the part of its
    /// `bytes` after the header. Returns `None` if it is no message.
    fn admit(&mut self, sender: Life, bytes: &[u8], rest: &[u8], mut known: BTreeSet<SocketAddr>) -> Option<Admitted> {
        let mut admitted = Admitted { bytes: bytes.to_vec(), farewells: Vec::new() };

        // After the header come a count in two bytes and that many members. Copy those that fit, and correct the count.
        let Some((count, mut members)) = rest.split_first_chunk() else { return Some(admitted) };
        let kept = &mut admitted.bytes;
        let count_at = bytes.len() - rest.len();
        kept.truncate(count_at + 2);

        let mut kept_count = 0_u16;
        for _ in 0..u16::from_be_bytes(*count) {
            let before = members;
            let member: foca::Member<Life> = PostcardCodec.decode_member(&mut members).ok()?;
            let is_up = member.state() != foca::State::Down;
            // Release `90405b14` does not mark its farewell, which shows only in who sends it.
            if !is_up && (member.incarnation() == FAREWELL || *member.id() == sender) {
                admitted.farewells.push(*member.id());
            }
            // News about this member takes no room.
            if member.id() == self.foca.identity() || self.make_room(&mut known, member.id().addr, is_up) {
                kept.extend(before.get(..before.len() - members.len())?);
                kept_count += 1;
            }
        }

        kept.get_mut(count_at..count_at + 2)?.copy_from_slice(&kept_count.to_be_bytes());
        kept.extend(members);
        Some(admitted)
    }

    /// Returns whether an address is known or fits. For a member that is up, it evicts the oldest one that is down.
    fn make_room(&mut self, known: &mut BTreeSet<SocketAddr>, addr: SocketAddr, is_up: bool) -> bool {
        while !known.contains(&addr) && known.len() >= self.members_max {
            if !is_up {
                return false;
            }
            let Some(oldest) = self.down.pop_front() else { return false };
            let before = self.foca.iter_membership_state().len();
            // Fire the timer that `drain` has held back. It removes nothing if the member has come back since.
            let _ = self.foca.handle_timer(Timer::RemoveDown(oldest), &mut self.outcome);
            if self.foca.iter_membership_state().len() < before {
                known.remove(&oldest.addr);
            }
        }
        known.insert(addr);
        true
    }

    /// When [`timeout`](Self::timeout) wants to be called.
    pub(super) fn poll_timeout(&self) -> Option<Steady> {
        self.timers.first_key_value().map(|((due, _), _)| *due)
    }

    /// Runs foca's timers that are due: probes, the ends of suspicions, and gossip. A late timer, or silence from all
    /// members, suggests that this node is the slow one, and stretches the time of suspicion.
    pub(super) fn timeout(&mut self, now: Steady) {
        while let Some(first) = self.timers.first_entry().filter(|first| first.key().0 <= now) {
            let ((due, _), timer) = first.remove_entry();
            let is_late = now - due > self.config.probe_rtt;

            // `num_members` counts only the others. The silence of a single one does not show which of the two is slow.
            let are_all_silent = self.foca.num_members() > 1 && now - self.heard > 2 * self.config.probe_period;
            self.adjust_strain(is_late || are_all_silent);
            // foca returns an error if a late clock has cut a probe short. That needs no handling.
            let _ = self.foca.handle_timer(timer, &mut self.outcome);
            self.drain(now);
        }
    }

    /// Doubles the time of suspicion if this node may be the sick one, and halves it again after a series of calm
    /// timers.
    fn adjust_strain(&mut self, strained: bool) {
        let before = self.strain;
        if strained {
            self.strain = (2 * self.strain).min(STRAIN_MAX);
            self.calm = 0;
        } else {
            self.calm += 1;
            if self.calm >= CALM_AFTER {
                self.strain = (self.strain / 2).max(1);
                self.calm = 0;
            }
        }
        if self.strain != before {
            let suspect_to_down_after = self.config.suspect_to_down_after * self.strain;
            let stretched = foca::Config { suspect_to_down_after, ..self.config.clone() };
            self.foca.set_config(stretched).expect("the length of a suspicion may change");
        }
    }

    /// Queues a farewell for every member: a gossip message that lists this one as down. Nothing else may follow. foca
    /// would tell only three members, and to the others the leave would look like a failure.
    pub(super) fn leave(&mut self) {
        let farewell = [foca::Member::new(*self.foca.identity(), FAREWELL, foca::State::Down)];
        for member in Vec::from_iter(self.foca.iter_members().map(|member| *member.id())) {
            self.send_gossip(member, &farewell);
        }
    }

    /// Queues a message with this news and no other.
    fn send_gossip(&mut self, dst: Life, news: &[foca::Member<Life>]) {
        let header =
            foca::Header { src: *self.foca.identity(), src_incarnation: 0, dst, message: foca::Message::Gossip };
        let mut bytes = Vec::new();
        PostcardCodec.encode_header(&header, &mut bytes).expect("a vector has room");
        bytes.extend((news.len() as u16).to_be_bytes());
        for member in news {
            PostcardCodec.encode_member(member, &mut bytes).expect("a vector has room");
        }
        self.sends.push_back((dst.addr, bytes));
    }

    /// A message for the member at an address.
    pub(super) fn poll_send(&mut self) -> Option<(SocketAddr, Vec<u8>)> {
        self.sends.pop_front()
    }

    /// Somebody came or went.
    pub(super) fn poll_change(&mut self) -> Option<Change> {
        self.changes.pop_front()
    }

    /// Those that are there, without this one.
    pub(super) fn up(&self) -> &BTreeSet<SocketAddr> {
        &self.up
    }

    /// When anybody was last heard.
    pub(super) fn heard(&self) -> Steady {
        self.heard
    }

    /// Moves foca's output into the queues: messages to send, timers, and members that came or went.
    fn drain(&mut self, now: Steady) {
        while let Some((to, bytes)) = self.outcome.to_send() {
            self.sends.push_back((to.addr, bytes.to_vec()));
        }
        while let Some((after, timer)) = self.outcome.to_schedule() {
            // A member that is down is forgotten only when its room is needed, and not after a time.
            if let Timer::RemoveDown(life) = timer {
                self.down.retain(|earlier| earlier.addr != life.addr);
                self.down.push_back(life);
                continue;
            }
            self.numbered += 1;
            self.timers.insert((now + after, self.numbered), timer);
        }
        while let Some(notification) = self.outcome.to_notify() {
            match notification {
                OwnedNotification::MemberUp(member) if self.up.insert(member.addr) => {
                    self.changes.push_back(Change::Up(member.addr));
                }
                OwnedNotification::MemberDown(member) if self.up.remove(&member.addr) => {
                    self.changes.push_back(Change::Down(member.addr));
                }
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVERY: Duration = Duration::from_millis(100);

    fn addr(number: u16) -> SocketAddr {
        ([127, 0, 0, 1], number).into()
    }

    fn swim(number: u16, since: u64, members_max: usize) -> Swim {
        Swim::new(addr(number), since, EVERY, members_max, [number as u8; 32], Steady(0))
    }

    /// Lets time pass; messages arrive at once, except at those that are cut off.
    fn pass(swims: &mut [Swim], from: u64, ms: u64, cut: Option<u16>) {
        for now in from..from + ms {
            for at in 0..swims.len() {
                swims[at].timeout(Steady(now));
                while let Some((to, bytes)) = swims[at].poll_send() {
                    let here = addr(at as u16 + 1);
                    let is_cut = cut.is_some_and(|cut| [here, to].contains(&addr(cut)));
                    if let Some(other) = swims.get_mut(to.port() as usize - 1).filter(|_| !is_cut) {
                        other.hear(&bytes, Steady(now)).unwrap();
                    }
                }
            }
        }
    }

    #[test]
    fn all_are_found_through_one_and_one_that_falls_silent_is_dropped_and_comes_back() {
        let mut swims: Vec<Swim> = (1..=5).map(|number| swim(number, 1, 50)).collect();
        swims[1..].iter_mut().for_each(|swim| swim.announce(addr(1), Steady(0)));
        pass(&mut swims, 0, 2_000, None);
        assert!(swims.iter().all(|swim| swim.up().len() == 4));
        pass(&mut swims, 2_000, 5_000, Some(3));
        assert!([0, 1, 3, 4].iter().all(|at| swims[*at].up().len() == 3), "it is dropped by the others");
        assert!(!swims[0].up().contains(&addr(3)));
        assert_eq!(std::iter::from_fn(|| swims[0].poll_change()).last(), Some(Change::Down(addr(3))));
        // Another run at the same address.
        swims[2] = swim(3, 2, 50);
        swims[2].announce(addr(1), Steady(7_000));
        pass(&mut swims, 7_000, 2_000, None);
        assert!(swims.iter().all(|swim| swim.up().len() == 4));
    }

    #[test]
    fn who_says_farewell_is_dropped_without_suspicion() {
        let mut swims: Vec<Swim> = (1..=3).map(|number| swim(number, 1, 50)).collect();
        swims[1..].iter_mut().for_each(|swim| swim.announce(addr(1), Steady(0)));
        pass(&mut swims, 0, 2_000, None);
        swims[2].leave();
        pass(&mut swims, 2_000, 1, None);
        for swim in &mut swims[..2] {
            assert_eq!(std::iter::from_fn(|| swim.poll_change()).last(), Some(Change::Left(addr(3))));
        }
    }

    #[test]
    fn a_farewell_that_is_passed_on_is_no_failure() {
        let mut swims: Vec<Swim> = (1..=3).map(|number| swim(number, 1, 50)).collect();
        swims[1..].iter_mut().for_each(|swim| swim.announce(addr(1), Steady(0)));
        pass(&mut swims, 0, 2_000, None);
        let mut leaving = swims.pop().unwrap();
        leaving.leave();
        leaving.sends.retain(|(to, _)| *to == addr(1));
        swims[0].hear(&leaving.sends.pop_back().unwrap().1, Steady(2_000)).unwrap();

        pass(&mut swims, 2_000, 200, None);
        let changes = Vec::from_iter(std::iter::from_fn(|| swims[1].poll_change()));
        assert!(changes.contains(&Change::Left(addr(3))) && !changes.contains(&Change::Down(addr(3))), "{changes:?}");
    }

    #[test]
    fn a_member_that_restarts_with_an_earlier_clock_is_listed_again() {
        let an_hour_ahead = 3_600_000;
        let mut swims = [swim(1, 1, 50), swim(2, 1, 50), swim(3, an_hour_ahead, 50)];
        swims[1..].iter_mut().for_each(|swim| swim.announce(addr(1), Steady(0)));
        pass(&mut swims, 0, 2_000, None);
        swims[2].leave();
        pass(&mut swims, 2_000, 1, None);

        swims[2] = swim(3, 2, 50);
        swims[2].announce(addr(1), Steady(2_001));
        pass(&mut swims, 2_001, 1_000, None);
        assert!(swims.iter().all(|swim| swim.up().len() == 2));
    }

    #[test]
    fn members_that_are_made_up_fill_no_memory() {
        let mut victim = swim(1, 1, 4);
        let mut heard = 0;
        for number in 2..200 {
            let mut other = swim(number, 1, 4);
            other.announce(addr(1), Steady(0));
            while let Some((_, bytes)) = other.poll_send() {
                heard += usize::from(victim.hear(&bytes, Steady(0)).is_ok());
            }
        }
        assert_eq!((heard, victim.up().len()), (4, 4));
        assert_eq!(victim.hear(&[], Steady(0)), Err(Dropped::Invalid));
        assert_eq!(victim.hear(&[0xff; 400], Steady(0)), Err(Dropped::Invalid));
    }

    #[test]
    fn of_a_message_with_too_many_members_those_that_fit_are_kept() {
        let mut swims: Vec<Swim> = (1..=6).map(|number| swim(number, 1, 50)).collect();
        swims[1..].iter_mut().for_each(|swim| swim.announce(addr(1), Steady(0)));
        pass(&mut swims, 0, 2_000, None);
        let mut small = swim(7, 1, 4);
        small.announce(addr(1), Steady(2_000));
        let (_, asked) = small.poll_send().unwrap();
        swims[0].hear(&asked, Steady(2_000)).unwrap();
        // The answer names all that are there: five, beside the one who answers.
        let answers = std::iter::from_fn(|| swims[0].poll_send()).filter(|(to, _)| *to == addr(7));
        let heard: Vec<_> = answers.filter_map(|(_, bytes)| small.hear(&bytes, Steady(2_000)).ok()).collect();
        assert!(heard.contains(&addr(1)), "{heard:?}");
        assert_eq!(small.up().len(), 4);
        assert!(small.up().contains(&addr(1)));
    }

    #[test]
    fn one_whose_own_clock_is_late_suspects_more_slowly() {
        let mut swims: Vec<Swim> = (1..=3).map(|number| swim(number, 1, 50)).collect();
        swims[1..].iter_mut().for_each(|swim| swim.announce(addr(1), Steady(0)));
        pass(&mut swims, 0, 1_000, None);
        assert_eq!(swims[0].strain, 1);
        // It slept for long: whatever was due is late, and nobody is to blame.
        swims[0].timeout(Steady(60_000));
        assert!(swims[0].strain > 1);
        pass(&mut swims, 60_000, 20_000, None);
        assert_eq!(swims[0].strain, 1, "and recovers");
        assert!(swims.iter().all(|swim| swim.up().len() == 2));
    }
}
