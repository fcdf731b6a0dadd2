//! The table of members, without I/O. It owns all links of a group: it decides whom to dial, and which links to close.
//!
//! | an address is | it is dialled while it has no link |
//! |---|---|
//! | a member | at once by the lower address, later by the higher one |
//! | a seed | at most five probes apart |
//! | a lost member | after an eighth of the time since then |
//!
//! A full group dials only its members, and tells a newcomer that it is full. Only a seed may be a replica that the group
//! does not know yet. The address of a newcomer may spread before its id, so an unknown replica is dialled again as if it
//! had not answered.
//!
//! A link is closed when its member is removed, when both ends have dialled, and when its gossip has long stopped.
//! A seed that only listens never gossips, so its link is closed only if it does not answer the replica.
//!
//! [`Swim`] decides by gossip who is a member, and probes one member in each interval. A *lost* member has stopped
//! answering without a farewell, or this node has long had no link to it.
//!
//! The node passes each `Input` in, and carries out the `Action`s that come back. A *route* is the link that is used
//! for an address.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use crdt_core::ReplicaId;

use super::absences::Absences;
use super::links::{Link, Links};
use super::{Member, MemberEvent, Membership};
use crate::drive::core::health::GroupRefusal;
use crate::drive::net::swim::{Change, Dropped, Swim};
use crate::primitives::schedule::Draw;
use crate::primitives::{ErrorKind, PeerId, Steady};
use crate::replica::ReplicaStatus;

// All of these count intervals between probes.
/// The longest pause between two attempts to reach a seed or a member.
pub(super) const SEEDS_EVERY: u32 = 5;
/// The longest pause between two attempts to reach a lost member.
const LOST_EVERY_MAX: u32 = 300;
/// The time that the lower of two addresses has to dial the higher one.
const HEAD_START: u32 = 3;
/// The time for which a link is kept without gossip, in a small group.
const SILENT_FOR: u32 = 30;
/// The time without a new member before silent replicas are retired. After a partition, they come back one by one.
const SETTLED_AFTER: u32 = 10;
/// The time after which a member without a link is lost to this node, whatever the gossip says of it.
const UNLINKED_FOR: u32 = 10;

/// The answer to the gossip of a node for which there is no room. No message of SWIM or of presence begins like this.
const FULL: &[u8] = b"\xffthe group is full";

/// An address to dial.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target {
    pub(super) addr: SocketAddr,
    /// Any other address has to show an id that the group knows.
    pub(super) is_seed: bool,
}

#[derive(Debug)]
pub(super) enum Input {
    /// The addresses of the seed with this index.
    Resolved(usize, Vec<SocketAddr>),
    /// A link to this address is up.
    Dialled(PeerId, SocketAddr),
    /// An attempt has failed, or its link has ended. If it was refused, this says why.
    DialEnded(SocketAddr, Option<ErrorKind>),
    /// An unknown replica has answered at this address, which is no seed. The attempt ends.
    Stranger(SocketAddr),
    /// The peer has introduced itself.
    Opened(PeerId, ReplicaId),
    Heard(PeerId, Vec<u8>),
    Closed(PeerId),
    /// The store had edits when it was opened.
    HasData,
    Leave,
}

#[derive(Debug)]
pub(super) enum Action {
    Dial(Target),
    Send(PeerId, Vec<u8>),
    Close(PeerId),
    /// The replica is to ask the peer for an answer, and to close the link if none comes.
    Check(PeerId),
    Report(MemberEvent),
    /// An unknown replica keeps answering at the address of a lost member.
    ReportStranger(SocketAddr),
    /// All members that could be found at the start are linked, or there are none.
    EndSearch {
        is_first: bool,
    },
    /// The node is to call [`Table::review_roster`].
    ReadRoster,
    Retire(ReplicaId),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
enum Status {
    /// It was never a member, has left, or was evicted.
    #[default]
    Unknown,
    Lost(Steady),
    Up,
}

#[derive(Debug, Default)]
struct Entry {
    status: Status,
    /// The id with which the member was reported.
    replica: Option<ReplicaId>,
    /// The id that it had when it was lost.
    lost_replica: Option<ReplicaId>,
    /// When it last had a link while gossip arrived here, or came up.
    reached: Steady,
    /// Why it has refused the last attempt.
    refusal: Option<ErrorKind>,
    /// It has said during this attempt that its group is full.
    is_full: bool,
    /// It has said so during the last attempt.
    was_full: bool,
    /// How often an unknown replica has answered since the group has lost the member.
    stranger_answers: u32,
    is_dialling: bool,
    /// Attempts that have ended since it last came up.
    attempts: u32,
    next_dial: Steady,
}

pub(super) struct Table {
    me: SocketAddr,
    probe: Duration,
    members_max: usize,
    swim: Swim,
    entries: BTreeMap<SocketAddr, Entry>,
    links: Links,
    /// The link for each address, as of the last look at all members.
    routes: BTreeMap<SocketAddr, (PeerId, Link)>,
    last_look: Steady,
    /// When to look at all members next. Gossip that changes no member and no link does not bring that forward.
    next_look: Steady,
    /// Whether the members may have changed since [`take_has_news`](Self::take_has_news).
    has_news: bool,
    /// The addresses of each seed, once it has been resolved.
    seeds: Vec<Option<Vec<SocketAddr>>>,
    /// The end of the first search for members, while it lasts.
    search_ends: Option<Steady>,
    has_data: bool,
    /// The refusal which has proved that a group exists without this node. It holds until the node has a peer.
    shut_out_by: Option<ErrorKind>,
    retire_after: Option<Duration>,
    absences: Absences,
    next_roster: Steady,
    next_retirement: Steady,
    /// The node has said farewell, and waits until then for the others to close their links.
    leaves_at: Option<Steady>,
    draw: Draw,
    actions: VecDeque<Action>,
}

impl Table {
    /// Makes a table without members, which begins its first search. `since` should be greater than at any earlier run at
    /// this address. `seed` is for the random numbers, and has nothing to do with the seed addresses.
    pub(super) fn new(membership: &Membership, since: u64, seed: [u8; 32], now: Steady) -> Self {
        let me = membership.advertise;
        let members_max = membership.members_max;
        Self {
            me,
            probe: membership.probe_every.max(Duration::from_millis(1)),
            members_max,
            swim: Swim::new(me, since, membership.probe_every, members_max, seed, now),
            entries: BTreeMap::new(),
            links: Links::default(),
            routes: BTreeMap::new(),
            last_look: now,
            next_look: now,
            has_news: false,
            seeds: vec![None; membership.seeds.len()],
            search_ends: Some(now + membership.first_after),
            has_data: false,
            shut_out_by: None,
            retire_after: membership.retire_after,
            absences: Absences::default(),
            next_roster: now,
            next_retirement: now,
            leaves_at: None,
            draw: Draw::new(seed),
            actions: VecDeque::new(),
        }
    }

    /// Returns the addresses of the members that are up, ascending.
    pub(super) fn up(&self) -> Vec<SocketAddr> {
        self.entries.iter().filter(|(_, entry)| entry.status == Status::Up).map(|(addr, _)| *addr).collect()
    }

    /// Returns the members whose replica ids are known, and which were reported.
    pub(super) fn members(&self) -> Vec<Member> {
        let member =
            |(address, entry): (&SocketAddr, &Entry)| Some(Member { address: *address, replica: entry.replica? });
        self.entries.iter().filter_map(member).collect()
    }

    /// Returns the links that belong to the group: those with a known address.
    pub(super) fn links(&self) -> Vec<PeerId> {
        self.links.select(|link| link.addr.is_some())
    }

    /// Returns why the node is refused, if it is. It is shut out while more addresses refuse it than are linked with it, so
    /// that new nodes which have met only each other do not pass for the group.
    ///
    /// Two incompatible nodes refuse each other. The one that has ended its search and `has_edits` is the group.
    pub(super) fn refusal(&self, has_edits: bool) -> Option<GroupRefusal> {
        let refusals = self.entries.values().filter_map(|entry| entry.refusal);
        let kind = refusals.clone().next().or(self.shut_out_by)?;
        let is_established = has_edits && self.search_ends.is_none();
        let against = refusals.filter(|kind| *kind == ErrorKind::Busy || !is_established).count();
        Some(GroupRefusal { kind, is_shut_out: self.shut_out_by.is_some() || against > self.count_peers() })
    }

    /// Counts the addresses that are linked and do not refuse this node: members, and seeds that only listen.
    fn count_peers(&self) -> usize {
        let refuses = |addr: &SocketAddr| self.entries.get(addr).is_some_and(|entry| entry.refusal.is_some());
        self.routes.iter().filter(|(addr, (_, link))| link.replica.is_some() && !refuses(addr)).count()
    }

    /// Returns whether the members or the refusal may have changed since the last call.
    pub(super) fn take_has_news(&mut self) -> bool {
        std::mem::take(&mut self.has_news)
    }

    pub(super) fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    /// Takes an input. Call [`review`](Self::review) after the last one that waits.
    pub(super) fn handle(&mut self, input: Input, now: Steady) {
        // Any input but gossip may change whom to dial, so the next review looks at all members.
        if !matches!(input, Input::Heard(..)) {
            self.next_look = now;
        }
        match input {
            Input::Closed(link) => self.links.remove(link),
            _ if self.leaves_at.is_some() => {}
            Input::Resolved(index, mut addresses) => {
                // Keep one more than the limit, as this node's own address may be among them.
                addresses.truncate(self.members_max.saturating_add(1));
                self.seeds[index] = Some(addresses);
            }
            Input::Dialled(link, addr) => {
                let link = self.links.entry(link, now);
                link.addr = Some(addr);
                link.was_dialled = true;
            }
            Input::DialEnded(addr, refusal) => self.end_dial(addr, refusal, now),
            Input::Stranger(addr) => self.note_stranger(addr),
            Input::Opened(link, replica) => self.links.entry(link, now).replica = Some(replica),
            Input::Heard(link, bytes) => self.hear(link, &bytes, now),
            Input::HasData => self.has_data = true,
            Input::Leave => {
                self.swim.leave();

                // The others get a second to hear the farewell and close their links.
                self.leaves_at = Some(now + Duration::from_secs(1));
            }
        }
    }

    /// Passes gossip from a link to SWIM. On a link that the peer has dialled, it also learns the peer's address from
    /// that, and closes a duplicate link.
    fn hear(&mut self, from: PeerId, bytes: &[u8], now: Steady) {
        // What was under way on a link that has been closed since is dropped.
        let Some(link) = self.links.get_mut(from) else { return };
        let addr = match self.swim.hear(bytes, now) {
            Ok(addr) => addr,
            // The newcomer closes the link. To close it here would drop the answer.
            Err(Dropped::Full) => return self.actions.push_back(Action::Send(from, FULL.to_vec())),
            Err(Dropped::Invalid) => {
                if link.was_dialled
                    && bytes == FULL
                    && let Some(addr) = link.addr
                {
                    self.entries.entry(addr).or_default().is_full = true;
                    self.close(|link| link.addr == Some(addr));
                }
                return;
            }
        };
        link.heard = now;
        link.has_gossiped = true;

        let is_routed = link.addr == Some(addr) && self.routes.get(&addr).is_some_and(|(route, _)| *route == from);

        // Take the address from the gossip, and bring the pass over all members forward. Skip that if this link is the
        // route to that address already and no pass is due, so that ordinary gossip causes no pass.
        if !link.was_dialled && (!is_routed || self.next_look <= now) {
            self.next_look = now;
            link.addr = Some(addr);
            let replica = link.replica;
            // If both ends have dialled, the link that the lower address has dialled stays. Here that is the peer's.
            if addr < self.me {
                self.close(|other| other.was_dialled && other.addr == Some(addr) && other.replica == replica);
            }
        }

        // SWIM reports no return of a member that only this node has lost.
        if !self.is_up(addr) && self.swim.up().contains(&addr) {
            self.add(addr, now);
        }
    }

    /// Does all that follows from the inputs and the time. Returns when to call it again, or `None` once the node has left.
    pub(super) fn review(&mut self, now: Steady) -> Option<Steady> {
        // A node that leaves only sends its farewell, and waits until the others have closed their links or the time is
        // over.
        if let Some(at) = self.leaves_at {
            self.routes = self.links.routes();
            self.send_gossip();
            return (now < at && !self.links().is_empty()).then_some(at);
        }

        self.swim.timeout(now);
        if self.next_look <= now {
            self.announce(now);
            self.routes = self.links.routes();
        }

        self.send_gossip();
        self.apply_swim_changes(now);
        if self.next_look <= now {
            self.look_at_members(now);
        }
        Some(self.swim.poll_timeout().map_or(self.next_look, |due| due.min(self.next_look)))
    }

    /// Runs the periodic pass over all members: it closes silent links, loses unlinked members, reports new ids, dials,
    /// ends the first search, and asks for the roster. Then it schedules the next pass.
    fn look_at_members(&mut self, now: Steady) {
        self.has_news = true;
        self.close_silent(now);
        self.lose_unlinked(now);
        let routes = self.links.routes();
        self.identify(&routes);
        let seeds = self.update_entries();
        let next_dial = self.dial(&routes, &seeds, now);
        self.routes = routes;
        self.review_refusals();
        self.end_search(now);
        if self.retire_after.is_some() && now >= self.next_roster {
            self.next_roster = now + self.probe;
            self.actions.push_back(Action::ReadRoster);
        }
        self.last_look = now;

        // The timers of links, of the search and of retirements need not be exact.
        let soon = now + self.probe;
        self.next_look = next_dial.map_or(soon, |dial| dial.min(soon));
    }

    /// Returns the length of `count` intervals between probes.
    fn probes(&self, count: u32) -> Duration {
        self.probe.saturating_mul(count)
    }

    fn is_up(&self, addr: SocketAddr) -> bool {
        self.entries.get(&addr).is_some_and(|entry| entry.status == Status::Up)
    }

    /// Introduces this node once on each link that it has dialled, and repeatedly to whoever is no member yet.
    ///
    /// If nobody is heard, it asks all for an answer in this way. Among many dead members, SWIM rarely probes a live one.
    fn announce(&mut self, now: Steady) {
        let is_quiet = now - self.swim.heard() >= self.probes(SEEDS_EVERY);
        for id in self.links.select(|link| link.replica.is_some()) {
            let Some(link @ Link { addr: Some(addr), .. }) = self.links.get_mut(id).copied() else { continue };
            let is_overdue = now - link.announced.unwrap_or(link.heard) >= self.probes(SEEDS_EVERY);
            if link.was_dialled && link.announced.is_none() || is_overdue && (is_quiet || !self.is_up(addr)) {
                self.links.entry(id, now).announced = Some(now);
                self.swim.announce(addr, now);
            }
        }
    }

    /// Turns SWIM's messages into actions. A message to an address without a link is dropped.
    fn send_gossip(&mut self) {
        while let Some((to, bytes)) = self.swim.poll_send() {
            self.actions.extend(self.routes.get(&to).map(|(link, _)| Action::Send(*link, bytes)));
        }
    }

    /// Forgets the links that fit a condition, and asks the node to close them.
    fn close(&mut self, fits: impl Fn(&Link) -> bool) {
        for link in self.links.select(fits) {
            self.links.remove(link);
            self.actions.push_back(Action::Close(link));
        }
    }

    /// Updates the entries for the members that SWIM has found up, down or gone.
    fn apply_swim_changes(&mut self, now: Steady) {
        while let Some(change) = self.swim.poll_change() {
            let (Change::Up(addr) | Change::Down(addr) | Change::Left(addr)) = change;
            let entry = self.entries.get(&addr);
            let status = entry.map_or_default(|entry| entry.status);
            let replica = entry.and_then(|entry| entry.replica.or(entry.lost_replica));
            match change {
                Change::Up(_) => self.add(addr, now),
                _ if status == Status::Unknown => {}
                // A process that came and went without a link may have left properly. Those who knew it dial it.
                Change::Down(_) if replica.is_none() => self.remove(addr, Status::Unknown, MemberEvent::Lost, now),
                Change::Down(_) => self.remove(addr, Status::Lost(now), MemberEvent::Lost, now),
                Change::Left(_) => {
                    self.note_gone(replica);
                    self.remove(addr, Status::Unknown, MemberEvent::Left, now);
                }
            }
        }
    }

    /// Makes an address a member. The lower of two addresses may dial at once, and the higher one later.
    fn add(&mut self, addr: SocketAddr, now: Steady) {
        let wait = self.probes(if self.me < addr { 0 } else { HEAD_START });
        self.next_look = now;
        self.next_retirement = self.next_retirement.max(now + self.probes(SETTLED_AFTER));

        let entry = self.entries.entry(addr).or_default();
        entry.status = Status::Up;
        entry.reached = now;
        entry.attempts = 0;
        entry.stranger_answers = 0;
        entry.next_dial = now + wait;
    }

    /// Notes that a replica is behind no partition, if this node retires any.
    fn note_gone(&mut self, replica: Option<ReplicaId>) {
        if let (Some(replica), Some(_)) = (replica, self.retire_after) {
            self.absences.note_gone(replica);
        }
    }

    /// Removes the members that have long had no link, and all if no gossip arrives. SWIM takes far longer then, as it
    /// suspects one member at a time, and stretches its suspicion. This verdict is not gossiped.
    fn lose_unlinked(&mut self, now: Steady) {
        let routes = self.links.routes();
        let patience = self.probes(UNLINKED_FOR);
        let was_suspended = now - self.last_look > self.probes(2);

        let mut unlinked = Vec::new();
        for (addr, entry) in self.entries.iter_mut().filter(|(_, entry)| entry.status == Status::Up) {
            if was_suspended {
                entry.reached = now;
            } else if routes.get(addr).is_some_and(|(_, link)| link.replica.is_some()) {
                entry.reached = entry.reached.max(self.swim.heard());
            }
            if now - entry.reached >= patience {
                unlinked.push(*addr);
            }
        }
        for addr in unlinked {
            self.remove(addr, Status::Lost(now), MemberEvent::Lost, now);
        }
    }

    /// Gives a former member its new `status`, reports it with `event` if its joining was reported, and closes its
    /// links.
    fn remove(&mut self, address: SocketAddr, status: Status, event: fn(Member) -> MemberEvent, now: Steady) {
        self.next_look = now;
        let entry = self.entries.entry(address).or_default();
        entry.status = status;
        let replica = entry.replica.take();
        entry.lost_replica = if status == Status::Unknown { None } else { replica.or(entry.lost_replica) };
        self.actions.extend(replica.map(|replica| Action::Report(event(Member { address, replica }))));
        // Close the links to this address, and those of this replica that have no address yet. A link to another
        // address stays, as the replica may have come back there.
        self.close(|link| link.addr.map_or(replica.is_some() && link.replica == replica, |addr| addr == address));
    }

    /// Closes the links on which no gossip has come for long. A seed that only listens never gossips, so the replica is
    /// asked to check that link instead.
    ///
    /// SWIM does not notice a dead link, as other members answer for its peer. But it probes each member directly in
    /// its turn, so a working link is never silent for long.
    fn close_silent(&mut self, now: Steady) {
        // In a large group, a member's turn comes rarely. So wait for at least four rounds over all members.
        let turns = u32::try_from(4 * self.up().len()).unwrap_or(u32::MAX);
        let patience = self.probes(SILENT_FOR.max(turns));
        let is_silent = |link: &Link| link.addr.is_some() && now - link.heard > patience;
        let is_stranger = |addr| self.entries.get(&addr).is_none_or(|entry| entry.status == Status::Unknown);
        let only_listens =
            |link: &Link| link.replica.is_some() && !link.has_gossiped && link.addr.is_some_and(is_stranger);
        for link in self.links.select(|link| is_silent(link) && only_listens(link)) {
            self.links.entry(link, now).heard = now;
            self.actions.push_back(Action::Check(link));
        }
        self.close(is_silent);
    }

    /// Reports the members whose ids have become known, or have changed.
    fn identify(&mut self, routes: &BTreeMap<SocketAddr, (PeerId, Link)>) {
        let mut replaced = Vec::new();
        for (&address, entry) in self.entries.iter_mut().filter(|(_, entry)| entry.status == Status::Up) {
            let Some(replica) = routes.get(&address).and_then(|(_, link)| link.replica) else { continue };
            let before = entry.replica.replace(replica);
            replaced.extend(before.or(entry.lost_replica.take()).filter(|earlier| *earlier != replica));
            if before != Some(replica) {
                self.actions
                    .extend(before.map(|replica| Action::Report(MemberEvent::Lost(Member { address, replica }))));
                self.actions.push_back(Action::Report(MemberEvent::Joined(Member { address, replica })));
            }
        }
        for earlier in replaced {
            self.note_gone(Some(earlier));
        }
    }

    /// Adds entries for the addresses of the seeds, evicts the oldest lost members beyond the limit, and drops entries
    /// that are of no use any more. Returns the addresses of the seeds.
    fn update_entries(&mut self) -> BTreeSet<SocketAddr> {
        let seeds = BTreeSet::from_iter(self.seeds.iter().flatten().flatten().copied().filter(|addr| *addr != self.me));
        let is_lost = |entry: &&mut Entry| matches!(entry.status, Status::Lost(_));
        let mut lost = Vec::from_iter(self.entries.values_mut().filter(is_lost));

        // This sorts by the time of the loss, so the most recently lost members are kept.
        lost.sort_unstable_by_key(|entry| entry.status);
        for entry in lost.into_iter().rev().skip(self.members_max) {
            entry.status = Status::Unknown;
        }
        self.entries.retain(|addr, entry| entry.status != Status::Unknown || entry.is_dialling || seeds.contains(addr));
        for addr in &seeds {
            self.entries.entry(*addr).or_default();
        }
        seeds
    }

    /// Dials the addresses that are due. Returns when the next one is.
    fn dial(
        &mut self,
        routes: &BTreeMap<SocketAddr, (PeerId, Link)>,
        seeds: &BTreeSet<SocketAddr>,
        now: Steady,
    ) -> Option<Steady> {
        let mut next: Option<Steady> = None;
        let has_room = self.swim.up().len() < self.members_max;
        for (addr, entry) in &mut self.entries {
            let is_seed = seeds.contains(addr);
            let is_wanted = self.swim.up().contains(addr) || has_room && (entry.status != Status::Unknown || is_seed);
            if !is_wanted || entry.is_dialling || routes.contains_key(addr) {
                continue;
            }
            if entry.next_dial <= now {
                entry.is_dialling = true;
                self.actions.push_back(Action::Dial(Target { addr: *addr, is_seed }));
            } else {
                next = next.into_iter().chain([entry.next_dial]).min();
            }
        }
        next
    }

    /// Reports an unknown replica at a lost address, once. Its first answer may be that of a member which has just restarted.
    fn note_stranger(&mut self, addr: SocketAddr) {
        if !self.swim.up().contains(&addr)
            && let Some(entry) = self.entries.get_mut(&addr)
        {
            entry.stranger_answers = entry.stranger_answers.saturating_add(1);
            if entry.stranger_answers == 2 {
                self.actions.push_back(Action::ReportStranger(addr));
            }
        }
    }

    /// Notes the refusal of an attempt that has ended, and schedules the next one with jitter. A lost member waits an eighth
    /// of the time since it was lost. For seeds and members, the pause doubles from 100 ms.
    fn end_dial(&mut self, addr: SocketAddr, refusal: Option<ErrorKind>, now: Steady) {
        let is_seed = self.seeds.iter().flatten().flatten().any(|seed| *seed == addr);
        let probe = self.probe;
        let soon_max = self.probes(SEEDS_EVERY);
        let lost_max = self.probes(LOST_EVERY_MAX);

        // Both ends warn of each refusal, and somebody has to mend its cause.
        let pause_min = if refusal.is_some() { self.probes(HEAD_START) } else { Duration::ZERO };
        let Some(entry) = self.entries.get_mut(&addr) else { return };

        // At any address but a seed, a misfit is somebody else's process, and says nothing about this node.
        let is_full = std::mem::take(&mut entry.is_full);
        entry.was_full = is_full;
        entry.refusal = if is_full {
            Some(ErrorKind::Busy)
        } else if is_seed {
            refusal
        } else {
            None
        };
        if is_full || self.search_ends.is_some() {
            self.shut_out_by = entry.refusal.or(self.shut_out_by);
        }

        let pause = match entry.status {
            Status::Lost(since) if !is_seed => ((now - since) / 8).clamp(probe, lost_max),
            _ => Duration::from_millis(100 << entry.attempts.min(16)).min(soon_max),
        };
        entry.is_dialling = false;
        entry.attempts = entry.attempts.saturating_add(1);
        entry.next_dial = now + self.draw.between(pause / 2, pause).max(pause_min);
    }

    /// Forgets the refusals of the addresses that have admitted this node since. A full group opens a link before it refuses,
    /// so there only gossip shows that.
    fn review_refusals(&mut self) {
        for (addr, (_, link)) in &self.routes {
            if link.replica.is_some()
                && let Some(entry) = self.entries.get_mut(addr)
                && (!entry.was_full || link.has_gossiped)
            {
                entry.refusal = None;
            }
        }
        if self.count_peers() > 0 {
            self.shut_out_by = None;
        }
    }

    /// Ends the first search for members once all that can be found are identified, if there are no seeds, or when its
    /// time is over. A node that has found nobody is then the first of its group. One that is shut out searches on.
    fn end_search(&mut self, now: Steady) {
        let Some(ends) = self.search_ends else { return };
        if self.refusal(self.has_data).is_some_and(|refusal| refusal.is_shut_out) {
            return;
        }
        let has_members = self.entries.values().any(|entry| entry.replica.is_some());

        // Two new nodes may meet each other before they meet one that has the data. So a node with an empty store keeps
        // waiting for every seed, while one with data gives a seed up after one attempt.
        let is_pending = |entry: &Entry| match entry.status {
            Status::Up => entry.replica.is_none(),
            _ => entry.attempts == 0 || !self.has_data,
        };
        let is_resolved = |seed: &Option<Vec<_>>| seed.as_ref().is_some_and(|all| self.has_data || !all.is_empty());
        let has_all = has_members && self.seeds.iter().all(is_resolved) && !self.entries.values().any(is_pending);
        if has_all || self.seeds.is_empty() || now >= ends {
            self.search_ends = None;
            self.actions.push_back(Action::EndSearch { is_first: !has_members });
        }
    }

    /// Takes the other replicas that the node knows, and retires those that are gone and have been silent for long enough.
    ///
    /// It waits until the membership has settled. Members with higher addresses wait longer, so that only one acts. A node
    /// that hears no gossip retires nobody, as it may be the one that is cut off.
    pub(super) fn review_roster(&mut self, roster: &[ReplicaStatus], now: Steady) {
        let Some(retire_after) = self.retire_after else { return };
        let members = self.members();
        let is_member = |id| members.iter().any(|member| member.replica == id);
        let outsiders = Vec::from_iter(roster.iter().filter(|other| !is_member(other.id)));
        let last_gossip = |member: &Member| {
            let (link, _) = self.routes.get(&member.address)?;
            self.links.get(*link).filter(|link| link.has_gossiped).map(|link| link.heard)
        };
        let heard = Vec::from_iter(members.iter().map(last_gossip));
        self.absences.review(&outsiders, &heard, now);

        if self.links.select(|link| link.has_gossiped && now - link.heard <= self.probes(SEEDS_EVERY)).is_empty() {
            self.next_retirement = now + self.probes(SILENT_FOR);
        }
        if now < self.next_retirement {
            return;
        }

        // Others may still reach a member that only this node has lost.
        let lost_here = Vec::from_iter(self.swim.up().iter().filter_map(|addr| self.entries.get(addr)?.lost_replica));
        let before_me = members.iter().filter(|member| member.address < self.me).count();
        let after = retire_after.saturating_add(self.probes(u32::try_from(2 * before_me).unwrap_or(u32::MAX)));
        for other in outsiders.into_iter().filter(|other| !other.is_linked) {
            if other.silent_for > after
                && !lost_here.contains(&other.id)
                && self.absences.may_retire(other.id, members.len())
            {
                self.actions.push_back(Action::Retire(other.id));
            }
        }
    }
}
