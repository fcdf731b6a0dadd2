//! Plays stories of a deployment on tables under virtual time. A new process gets an address that nobody had before,
//! unless the story says otherwise.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use crdt_core::ReplicaId;
use crdt_test_cases::{env_or, few_or_full};

use super::{Action, Input, Table, Target, UNLINKED_FOR};
use crate::drive::core::health::GroupRefusal;
use crate::drive::net::tcp::{Member, MemberEvent, Membership};
use crate::primitives::schedule::Draw;
use crate::primitives::{ErrorKind, PeerId, Steady};
use crate::replica::{ReplicaStatus, Standing};

const PROBE_MS: u64 = 100;
const TICK_MS: u64 = 20;
const MEMBERS_MAX: usize = 8;
/// The intervals after which a search has ended, unless the node is refused.
const SEARCH: u64 = 110;

struct Process {
    table: Table,
    replica: ReplicaId,
    inputs: Vec<Input>,
    due: Steady,
    /// Only processes on the same side reach each other.
    side: usize,
    paused_until: u64,
    /// The members by its events alone.
    reported: BTreeMap<SocketAddr, ReplicaId>,
    is_first: Option<bool>,
    dials: usize,
    /// The addresses at which it has reported a stranger.
    warnings: Vec<SocketAddr>,
    /// Processes with different schemas refuse each other.
    schema: u64,
    /// The other replicas that it knows, and when it last heard each. Linked processes tell each other of them.
    roster: BTreeMap<ReplicaId, Steady>,
    retired: BTreeSet<ReplicaId>,
}

/// A connection, which has the same name at both ends. One that was cut never carries anything again, and no end is told.
struct Wire {
    /// Who has dialled, and who was dialled. An end that has closed it is `None`.
    ends: [Option<SocketAddr>; 2],
    target: SocketAddr,
    is_cut: bool,
}

struct World {
    processes: BTreeMap<SocketAddr, Process>,
    wires: BTreeMap<PeerId, Wire>,
    /// What the name of the seed resolves to. `None` for all running processes, as a headless service does.
    seeds: Option<Vec<SocketAddr>>,
    /// The addresses at which a process of another deployment listens.
    strangers: BTreeSet<SocketAddr>,
    names: u64,
    now: u64,
    draw: Draw,
}

impl World {
    /// Starts `count` processes, and runs until they form one group.
    fn new(seed: u64, count: usize) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        let processes = BTreeMap::new();
        let wires = BTreeMap::new();
        let mut world =
            Self { processes, wires, seeds: None, strangers: BTreeSet::new(), names: 0, now: 0, draw: Draw::new(key) };
        (0..count).for_each(|_| _ = world.start(0));
        world.reunite("at the start");
        world
    }

    /// Starts a process with a new address and id on one side of the network, and returns its address.
    fn start(&mut self, side: usize) -> SocketAddr {
        self.names += 1;
        // The order of addresses decides who dials, so it must not be that of their age.
        let addr = SocketAddr::from(([10, self.draw.below(256) as u8, (self.names >> 8) as u8, self.names as u8], 1));
        self.start_at(addr, side, 1);
        addr
    }

    /// Starts a process with a new id, on a machine whose wall clock shows `clock_ms`.
    fn start_at(&mut self, addr: SocketAddr, side: usize, clock_ms: u64) {
        self.names += 1;
        let mut membership = Membership::new(addr, ["pods:1"]);
        membership.retire_after = Some(Duration::from_millis(5 * PROBE_MS));
        membership.probe_every = Duration::from_millis(PROBE_MS);
        membership.members_max = MEMBERS_MAX;

        let key = std::array::from_fn(|_| self.draw.next() as u8);
        let process = Process {
            table: Table::new(&membership, clock_ms, key, Steady(self.now)),
            replica: ReplicaId::from_u128(self.names.into()),
            inputs: Vec::new(),
            due: Steady(0),
            side,
            paused_until: 0,
            reported: BTreeMap::new(),
            is_first: None,
            dials: 0,
            warnings: Vec::new(),
            schema: 1,
            roster: BTreeMap::new(),
            retired: BTreeSet::new(),
        };

        self.processes.insert(addr, process);
    }

    /// Draws a running process.
    fn any(&mut self) -> SocketAddr {
        *self.processes.keys().nth(self.draw.below(self.processes.len())).unwrap()
    }

    /// Queues an input for a process, if it is still running.
    fn tell(&mut self, addr: SocketAddr, input: Input) {
        self.processes.get_mut(&addr).into_iter().zip([input]).for_each(|(process, input)| process.inputs.push(input));
    }

    /// Silently cuts the connections whose ends fit a condition.
    fn cut_wires(&mut self, fits: impl Fn(&[Option<SocketAddr>; 2]) -> bool) {
        self.wires.values_mut().for_each(|wire| wire.is_cut |= fits(&wire.ends));
    }

    /// Ends a process without a farewell. The machine vanishes, so its connections just fall silent.
    fn kill(&mut self, addr: SocketAddr) {
        self.cut_wires(|ends| ends.contains(&Some(addr)));
        self.processes.remove(&addr);
    }

    /// Partitions the processes at random into up to three sides, and cuts the connections between those.
    fn split(&mut self) {
        let sides = BTreeMap::from_iter(self.processes.keys().map(|addr| (*addr, self.draw.below(3))));
        self.split_into(&sides);
    }

    fn split_into(&mut self, sides: &BTreeMap<SocketAddr, usize>) {
        self.processes.iter_mut().for_each(|(addr, process)| process.side = sides[addr]);
        self.cut_wires(|ends| matches!(ends, [Some(a), Some(b)] if sides.get(a) != sides.get(b)));
    }

    /// Connects two processes and reports that to both, or reports a failed attempt if the target is gone, on another side,
    /// or refused.
    fn dial(&mut self, from: SocketAddr, Target { addr: target, is_seed }: Target) {
        if self.strangers.contains(&target) {
            assert!(!is_seed, "a stranger is let in");
            return self.meet_stranger(from, target);
        }
        let reached = self.processes.get(&target).filter(|other| other.side == self.processes[&from].side);
        let Some(theirs) = reached.map(|other| other.replica) else {
            return self.tell(from, Input::DialEnded(target, None));
        };
        let dialler = &self.processes[&from];
        if dialler.schema != self.processes[&target].schema {
            return self.tell(from, Input::DialEnded(target, Some(ErrorKind::Incompatible)));
        }
        if !is_seed && !dialler.roster.contains_key(&theirs) {
            return self.meet_stranger(from, target);
        }

        self.names += 1;
        let link = PeerId(self.names);
        self.wires.insert(link, Wire { ends: [Some(from), Some(target)], target, is_cut: false });
        self.tell(from, Input::Dialled(link, target));
        self.tell(from, Input::Opened(link, theirs));
        self.tell(target, Input::Opened(link, self.processes[&from].replica));
    }

    /// Ends an attempt at which an unknown replica has answered.
    fn meet_stranger(&mut self, from: SocketAddr, target: SocketAddr) {
        self.tell(from, Input::Stranger(target));
        self.tell(from, Input::DialEnded(target, None));
    }

    /// Lets a process hear of another one, and of all replicas that this knows or has retired.
    fn meet(&mut self, from: SocketAddr, to: SocketAddr) {
        let [Some(from), Some(to)] = [from, to].map(|addr| self.processes.get(&addr)) else { return };
        let (sender, addr) = (from.replica, to.table.me);
        let news = Vec::from_iter(from.roster.keys().copied().filter(|id| !to.roster.contains_key(id)));
        let retired = Vec::from_iter(from.retired.difference(&to.retired).copied());

        let to = self.processes.get_mut(&addr).unwrap();
        to.roster.extend(news.into_iter().chain([sender]).map(|id| (id, Steady(self.now))));
        to.retired.extend(retired);
    }

    /// Closes a connection at the end `by`. The other end notices only if the wire is not cut. The end that has dialled
    /// also hears that its attempt has ended.
    fn close(&mut self, by: SocketAddr, link: PeerId) {
        let Some(mut wire) = self.wires.remove(&link) else { return };
        for index in 0..2 {
            let Some(end) = wire.ends[index].take_if(|end| *end == by || !wire.is_cut) else { continue };
            self.tell(end, Input::Closed(link));
            if index == 0 {
                self.tell(end, Input::DialEnded(wire.target, None));
            }
        }
        if wire.ends.iter().flatten().any(|end| self.processes.contains_key(end)) {
            self.wires.insert(link, wire);
        }
    }

    /// Runs one process for one tick: it resolves the seed now and then, handles the inputs unless it is paused, and
    /// carries out the actions. A process that has left is removed.
    fn step(&mut self, addr: SocketAddr) {
        let now = Steady(self.now);
        let running = Vec::from_iter(self.processes.keys().copied());
        let process = self.processes.get_mut(&addr).unwrap();
        if process.due == Steady(0) || self.now.is_multiple_of(5 * PROBE_MS) {
            process.inputs.push(Input::Resolved(0, self.seeds.clone().unwrap_or(running)));
        }

        if self.now < process.paused_until || process.inputs.is_empty() && now < process.due {
            return;
        }

        process.inputs.drain(..).for_each(|input| process.table.handle(input, now));
        let due = process.table.review(now);
        assert!(process.table.entries.len() <= 4 * MEMBERS_MAX, "the table grows");
        while let Some(action) = self.processes.get_mut(&addr).unwrap().table.poll_action() {
            self.act(addr, action);
        }

        match due {
            Some(due) => self.processes.get_mut(&addr).unwrap().due = due,
            None => self.kill(addr),
        }
    }

    /// Carries out an action of a process in the simulated network, and asserts that its reports are consistent.
    fn act(&mut self, addr: SocketAddr, action: Action) {
        let process = self.processes.get_mut(&addr).unwrap();
        match action {
            Action::Dial(target) => {
                process.dials += 1;
                self.dial(addr, target);
            }
            Action::Send(link, bytes) => {
                let wire = self.wires.get(&link).filter(|wire| !wire.is_cut);
                if let Some(to) = wire.and_then(|wire| wire.ends.into_iter().flatten().find(|end| *end != addr)) {
                    self.meet(addr, to);
                    self.tell(to, Input::Heard(link, bytes));
                }
            }
            Action::Check(link) if self.wires.get(&link).is_some_and(|wire| !wire.is_cut) => {}
            Action::Close(link) | Action::Check(link) => self.close(addr, link),
            Action::Report(MemberEvent::Joined(Member { address, replica })) => {
                assert_eq!(process.reported.insert(address, replica), None, "it joins twice");
            }
            Action::Report(MemberEvent::Left(member) | MemberEvent::Lost(member)) => {
                assert_eq!(process.reported.remove(&member.address), Some(member.replica));
            }
            Action::ReportStranger(address) => process.warnings.push(address),
            Action::EndSearch { is_first } => assert_eq!(process.is_first.replace(is_first), None),
            Action::ReadRoster => {
                let now = Steady(self.now);
                let status = |(&id, &heard): (&ReplicaId, &Steady)| {
                    let links = process.table.links.select(|link| link.addr.is_some() && link.replica == Some(id));
                    let is_linked = !links.is_empty();
                    ReplicaStatus { id, standing: Standing::Active, is_linked, silent_for: now - heard, lacks: 0 }
                };
                let is_other = |id: &ReplicaId| *id != process.replica && !process.retired.contains(id);
                let roster = Vec::from_iter(process.roster.iter().filter(|(id, _)| is_other(id)).map(status));
                process.table.review_roster(&roster, now);
            }
            Action::Retire(id) => _ = process.retired.insert(id),
        }
    }

    /// Runs all processes for so many intervals between probes.
    fn pass(&mut self, probes: u64) {
        for _ in 0..probes * PROBE_MS / TICK_MS {
            self.now += TICK_MS;
            Vec::from_iter(self.processes.keys().copied()).into_iter().for_each(|addr| self.step(addr));
        }
    }

    /// Whether each process has reported exactly the others, and has one working link to each and no other link.
    fn is_whole(&self) -> bool {
        self.processes.iter().all(|(addr, process)| {
            let others = self.processes.iter().filter(|(other, _)| *other != addr);
            let others = BTreeMap::from_iter(others.map(|(addr, other)| (*addr, other.replica)));
            // A dead link that never carried gossip looks like that of any client. The replica's probes close it.
            let is_ours = |(link, wire): &(&PeerId, &Wire)| {
                wire.ends.contains(&Some(*addr)) && (!wire.is_cut || process.table.links().contains(link))
            };
            let wires = Vec::from_iter(self.wires.iter().filter(is_ours).map(|(_, wire)| wire));
            let ends = wires.iter().filter(|wire| !wire.is_cut).flat_map(|wire| wire.ends.into_iter().flatten());
            process.reported == others
                && process.table.up().iter().eq(others.keys())
                && wires.len() == others.len()
                && BTreeSet::from_iter(ends.filter(|end| end != addr)).iter().eq(others.keys())
        })
    }

    /// Heals all partitions, and asserts that the group becomes whole in time. `story` names the case in a failure.
    fn reunite(&mut self, story: &str) {
        self.processes.values_mut().for_each(|process| process.side = 0);
        let is_whole = (0..200).any(|_| {
            self.pass(5);
            self.is_whole()
        });
        let views = Vec::from_iter(self.processes.iter().map(|(addr, process)| (addr, process.table.up())));
        let wires = Vec::from_iter(self.wires.values().map(|wire| (wire.ends, wire.is_cut)));
        assert!(is_whole, "{story}: the group does not reunite: {views:?}\n{wires:?}");
    }

    /// Ends a random process, with a farewell if `is_clean`, and starts a new one on the same side.
    fn replace(&mut self, is_clean: bool) -> SocketAddr {
        let old = self.any();
        let side = self.processes[&old].side;
        self.end(old, is_clean);
        self.start(side)
    }

    /// Ends a process, with a farewell if `is_clean`.
    fn end(&mut self, old: SocketAddr, is_clean: bool) {
        if is_clean {
            self.tell(old, Input::Leave);
        } else {
            self.kill(old);
        }
        while self.processes.contains_key(&old) {
            self.pass(1);
        }
    }

    fn refusal(&self, addr: SocketAddr) -> Option<GroupRefusal> {
        self.processes[&addr].table.refusal(true)
    }

    /// Whether a process has ended its search and is not shut out.
    fn is_ready(&self, addr: SocketAddr) -> bool {
        self.processes[&addr].is_first.is_some() && self.refusal(addr).is_none_or(|refusal| !refusal.is_shut_out)
    }

    /// Starts up to as many processes with another schema as there are members. They find each other, too.
    fn try_misfits(&mut self, story: &str) {
        let members = Vec::from_iter(self.processes.keys().copied());
        let count = 1 + self.draw.below(members.len().min(3));
        let misfits = Vec::from_iter((0..count).map(|_| self.start(0)));
        misfits.iter().for_each(|addr| self.processes.get_mut(addr).unwrap().schema = 2);
        self.pass(SEARCH);

        assert!(members.iter().all(|addr| self.is_ready(*addr)), "{story}: a misfit harms the group");
        for addr in misfits {
            let refusal = Some(GroupRefusal { kind: ErrorKind::Incompatible, is_shut_out: true });
            assert_eq!((self.processes[&addr].is_first, self.refusal(addr)), (None, refusal), "{story}");
            self.kill(addr);
        }
    }

    /// Restarts a process at its address, with a clock that is wrong by up to an hour.
    fn restart_with_wrong_clock(&mut self) {
        let addr = self.any();
        let is_clean = self.draw.below(2) == 0;
        self.end(addr, is_clean);
        let clock_ms = self.draw.below(3_600_000) as u64;
        self.start_at(addr, 0, clock_ms);
    }

    /// Fills the group, and starts one more process. That gets in once a member has left.
    fn overfill(&mut self, story: &str) {
        let count = self.processes.len();
        (count..=MEMBERS_MAX).for_each(|_| _ = self.start(0));
        self.reunite(story);
        let leaving = self.any();
        let extra = self.start(0);
        self.pass(SEARCH);
        let refusal = Some(GroupRefusal { kind: ErrorKind::Busy, is_shut_out: true });
        assert_eq!((self.processes[&extra].is_first, self.refusal(extra)), (None, refusal), "{story}");

        self.end(leaving, true);
        self.reunite(story);
        while self.processes.len() > count {
            let leaving = self.any();
            self.end(leaving, true);
        }
    }

    /// Replaces a process by a kill, and gives its address to a stranger once the seed no longer names it.
    fn lose_an_address(&mut self) {
        let lost = self.any();
        self.kill(lost);
        self.pass(6);
        self.strangers.insert(lost);
        self.start(0);
    }

    /// Cuts the first `count` processes off for long, and checks who retires whom.
    fn check_retirements(&mut self, count: usize, story: &str) {
        let sides = self.processes.keys().enumerate().map(|(index, addr)| (*addr, usize::from(index < count)));
        let sides = BTreeMap::from_iter(sides);
        let running = BTreeSet::from_iter(self.processes.values().map(|process| process.replica));
        self.processes.values_mut().for_each(|process| process.retired.retain(|id| !running.contains(id)));
        self.split_into(&sides);
        self.pass(150);

        for process in self.processes.values() {
            let others = self.processes.values().filter(|other| other.side != process.side);
            let others = BTreeSet::from_iter(others.map(|other| other.replica));
            let expected = if 2 * others.len() < running.len() { others } else { BTreeSet::new() };
            assert_eq!(&process.retired & &running, expected, "{story}: {count} of {} are cut off", running.len());
        }
    }

    /// Suspends a random process for up to 40 intervals.
    fn pause(&mut self) {
        let addr = self.any();
        let until = self.now + PROBE_MS * self.draw.below(40) as u64;
        self.processes.get_mut(&addr).unwrap().paused_until = until;
    }
}

/// Returns the seeds of the random stories, which `SEED` and `MEMBERS_STORIES` can set.
fn seeds() -> std::ops::Range<u64> {
    let first = env_or("SEED", 0);
    first..first + env_or("MEMBERS_STORIES", few_or_full(2, 12))
}

#[test]
fn a_group_reunites_whatever_is_replaced_killed_paused_and_split() {
    for seed in seeds() {
        let mut world = World::new(seed, 2 + seed as usize % 5);
        for round in 0..6 {
            for _ in 0..6 {
                match world.draw.below(5) {
                    0 | 1 => _ = world.replace(true),
                    2 => _ = world.replace(false),
                    3 => world.pause(),
                    _ => world.split(),
                }
                let probes = world.draw.below(40) as u64;
                world.pass(probes);
            }
            world.reunite(&format!("SEED={seed}, round {round}"));
        }
    }
}

#[test]
fn a_group_reunites_after_its_seed_has_gone_and_many_members_were_lost() {
    for seed in seeds() {
        let mut world = World::new(seed, 2 + seed as usize % 5);
        for _ in 0..MEMBERS_MAX + 2 {
            world.replace(false);
            world.reunite(&format!("SEED={seed}, replacing"));
        }
        world.seeds = Some(Vec::new());
        for round in 0..3 {
            world.pause();
            world.split();
            let probes = world.draw.below(300) as u64;
            world.pass(probes);
            world.reunite(&format!("SEED={seed}, split {round}"));
        }
    }
}

#[test]
fn nobody_dials_a_member_that_has_left_and_a_lost_one_is_dialled_ever_more_rarely() {
    let mut world = World::new(1, 4);
    let dials_in = |world: &mut World, probes| {
        world.processes.values_mut().for_each(|process| process.dials = 0);
        world.pass(probes);
        world.processes.values().map(|process| process.dials).sum::<usize>()
    };
    for _ in 0..3 * MEMBERS_MAX {
        world.replace(true);
        world.reunite("clean replacements");
    }

    world.pass(10);
    assert_eq!(dials_in(&mut world, 100), 0);
    let lost = world.any();
    world.kill(lost);
    let [early, _, late] = [300, 900, 300].map(|probes| dials_in(&mut world, probes));
    assert!(0 < late && 4 * late < early, "{early} and {late} attempts");
}

#[test]
fn a_new_node_waits_for_a_seed_that_does_not_answer_unless_it_has_data() {
    let mut world = World::new(1, 1);
    let [empty, filled, cut_off] = [0, 0, 1].map(|side| world.start(side));
    world.tell(filled, Input::HasData);
    let ends = |world: &World| [empty, filled, cut_off].map(|addr| world.processes[&addr].is_first);
    world.pass(10);
    assert_eq!(ends(&world), [None, Some(false), None]);
    world.pass(100);
    assert_eq!(ends(&world), [Some(false), Some(false), Some(true)]);
}

#[test]
fn the_link_to_a_seed_that_only_listens_stays_until_it_is_dead() {
    let mut world = World::new(1, 1);
    let node = world.any();
    let seed = world.start(0);
    world.processes.get_mut(&seed).unwrap().paused_until = u64::MAX;
    world.pass(200);
    assert_eq!((world.processes[&node].dials, world.wires.len()), (1, 1));
    world.cut_wires(|_| true);
    world.pass(40);
    assert_eq!(world.processes[&node].dials, 2);
}

#[test]
fn a_node_is_ready_exactly_if_it_is_in_the_group_whatever_is_refused_split_restarted_or_full() {
    for seed in seeds() {
        let mut world = World::new(seed, 2 + seed as usize % 5);
        let first = world.draw.below(5);
        for round in first..first + 5 {
            let story = format!("SEED={seed}, round {round}");
            match round % 5 {
                0 => world.try_misfits(&story),
                1 => (0..3).for_each(|_| world.restart_with_wrong_clock()),
                2 => world.overfill(&story),
                3 => world.lose_an_address(),
                _ => {
                    let count = 1 + world.draw.below(world.processes.len() - 1);
                    world.check_retirements(count, &story);
                }
            }
            world.reunite(&story);
            world.pass(SEARCH);
            assert!(world.processes.keys().all(|addr| world.is_ready(*addr)), "{story}");
        }
    }
}

#[test]
fn each_member_warns_once_of_a_stranger_at_a_lost_address() {
    let mut world = World::new(1, 3);
    let lost = world.any();
    world.kill(lost);
    world.pass(6);
    world.strangers.insert(lost);
    world.pass(300);
    assert!(world.processes.values().all(|process| process.warnings == [lost]));
}

#[test]
fn only_a_side_with_more_than_half_of_the_members_retires_the_others() {
    for (cut_off, all) in [(1, 5), (2, 7), (2, 4)] {
        let mut world = World::new(1, all);
        world.pass(50);
        world.check_retirements(cut_off, "a partition");
    }
}

/// It has never met the other side, and knows of it only from the roster.
#[test]
fn a_node_that_starts_in_a_minority_retires_nobody() {
    let mut world = World::new(1, 7);
    world.check_retirements(2, "a partition");
    let new = world.start(1);
    world.pass(150);
    assert_eq!(world.processes[&new].reported.len(), 2);
    assert!(world.processes[&new].retired.is_empty());
}

#[test]
fn members_that_are_killed_one_after_another_are_all_retired() {
    let mut world = World::new(1, 3);
    world.processes.values_mut().for_each(|process| process.table.retire_after = Some(Duration::MAX));
    let old = Vec::from_iter(world.processes.iter().map(|(addr, process)| (*addr, process.replica)));
    for (addr, _) in &old {
        world.kill(*addr);
        let new = world.start(0);
        world.processes.get_mut(&new).unwrap().table.retire_after = Some(Duration::from_millis(200 * PROBE_MS));
        world.pass(50);
    }
    assert!(world.processes.values().all(|process| process.retired.is_empty()), "all three are absent at once");

    world.pass(250);
    assert!(world.processes.values().all(|process| process.retired.len() == old.len()));
}

#[test]
fn the_last_node_soon_lists_nobody_and_two_keep_each_other() {
    for survivors in [1, 2] {
        let mut world = World::new(1, 6);
        for addr in Vec::from_iter(world.processes.keys().copied().skip(survivors)) {
            // A lone node notices the silence. Two of them need the links to end.
            let links = world.wires.iter().filter(|(_, wire)| survivors > 1 && wire.ends.contains(&Some(addr)));
            Vec::from_iter(links.map(|(link, _)| *link)).into_iter().for_each(|link| world.close(addr, link));
            world.kill(addr);
        }
        world.pass(u64::from(UNLINKED_FOR) + 2);
        assert!(world.processes.values().all(|process| process.table.up().len() == survivors - 1));
    }
}

/// Only their seed heard the farewell. The others took them for lost.
#[test]
fn nobody_dials_processes_that_have_left_before_all_were_linked_with_them() {
    let mut world = World::new(1, 4);
    world.seeds = Some(vec![world.any()]);
    for round in 0..40 {
        let brief = world.start(0);
        world.pass(1 + round % 4);
        world.end(brief, true);
    }

    world.pass(50);
    world.processes.values_mut().for_each(|process| process.dials = 0);
    world.pass(100);
    assert!(world.processes.values().all(|process| process.dials == 0));
}
