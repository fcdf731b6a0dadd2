//! Everything that can happen to three voters, as far as bounds allow: the code of `slot.rs` and `propose.rs`, driven by a
//! model checker.
//!
//! A message may come late, again and again, or never. Disks lose what was not flushed, and one may be put back to what it was
//! at the start. From each state that is reached, all slots must still get their one record once nothing is lost any more.

mod world;

use core::fmt;
use core::hash::{Hash, Hasher};
use core::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use stateright::{Checker, HasDiscoveries, Model, Property};
use xxhash_rust::xxh3::xxh3_128;

use self::world::{End, Flaw, Place, Read, VOTERS, World, id};
use super::Vote;
use crate::primitives::{Config, Fault, ScopeId, Voters};

/// How much may happen.
#[derive(Clone, Copy, Debug)]
struct Bounds {
    slots: usize,
    /// Attempts to lead, by whomever. A voter whose disk was put back makes one more.
    campaigns: usize,
    crashes: usize,
    /// Disks that are put back to what they were at the start.
    rewinds: usize,
    /// Reads that ask most voters.
    reads: usize,
    /// At first only the first voter has the edit that its records build on. It may be lost for good at any moment.
    causes: bool,
    fault: Option<Fault>,
    flaw: Option<Flaw>,
}

const ONE_SLOT: Bounds =
    Bounds { slots: 1, campaigns: 2, crashes: 0, rewinds: 0, reads: 0, causes: false, fault: None, flaw: None };

struct Search {
    bounds: Bounds,
    config: Config,
    met: [AtomicBool; 4],
}

#[derive(Clone)]
struct State {
    world: World,
    id: u128,
    end: OnceLock<End>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Act {
    Campaign(usize),
    Deliver(u64),
    Learn(usize),
    LearnCause(usize),
    Flush(usize),
    Crash(usize),
    Rewind(usize),
    Ask,
    Answer(usize),
}

impl State {
    fn new(world: World) -> Self {
        let disk = |place: &Place| (!place.is_flushed).then(|| format!("{:?}{:?}", place.disk, place.held.keys()));
        let places: Vec<_> = world
            .places
            .iter()
            .map(|place| (&place.seat, &place.log, place.reuses_ballot, place.has_cause, disk(place)))
            .collect();
        let World { sent, decided, shown, read, is_contradicted, is_stale, left, .. } = &world;
        let text = format!("{places:?}{:?}{decided:?}{shown}{read:?}{is_contradicted}{is_stale}{left:?}", sent.keys());
        Self { id: xxh3_128(text.as_bytes()), world, end: OnceLock::new() }
    }

    fn end(&self, search: &Search) -> End {
        *self.end.get_or_init(|| self.world.end(usize::from(search.bounds.causes), &search.config))
    }
}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.id.hash(state);
    }
}

impl fmt::Debug for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.id)
    }
}

impl Model for Search {
    type State = State;
    type Action = Act;

    fn init_states(&self) -> Vec<State> {
        let Bounds { campaigns, crashes, rewinds, reads, .. } = self.bounds;
        let mut world = World::new(self.bounds.slots, [campaigns, crashes, rewinds, reads], self.bounds.flaw);
        world.places[1..].iter_mut().for_each(|place| place.has_cause = !self.bounds.causes);
        vec![State::new(world)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Act>) {
        let World { places, sent, shown, read, left: [campaigns, crashes, rewinds, reads], .. } = &state.world;
        for (at, place) in places.iter().enumerate() {
            let vote = &place.seat.vote;
            let has = place.log.len();
            // Those that never lead are alike.
            let may_lead = *campaigns > 0 && at < self.bounds.campaigns && has < self.bounds.slots && !vote.is_doubted;
            let must_recover = vote.is_doubted && !place.seat.is_campaigning();
            actions.extend((may_lead || must_recover).then_some(Act::Campaign(at)));
            actions.extend((has < *shown && place.readiness()(state.world.decided[has])).then_some(Act::Learn(at)));
            actions.extend((!place.has_cause).then_some(Act::LearnCause(at)));
            actions.extend((!place.is_flushed).then_some(Act::Flush(at)));
            actions.extend((*crashes > 0 && !place.is_flushed).then_some(Act::Crash(at)));
            actions.extend((*rewinds > 0 && place.disk.0.promised.round > 0).then_some(Act::Rewind(at)));
            let is_asked = read.as_ref().is_some_and(|read| !read.by.contains(&at));
            actions.extend((is_asked && place.is_flushed && !vote.is_doubted).then_some(Act::Answer(at)));
        }

        actions.extend((*reads > 0 && read.is_none()).then_some(Act::Ask));
        actions.extend(sent.keys().copied().map(Act::Deliver));
    }

    fn next_state(&self, last: &State, action: Act) -> Option<State> {
        let mut world = last.world.clone();
        world.met = [false; 4];
        match action {
            Act::Campaign(at) => {
                world.left[0] -= usize::from(!world.places[at].seat.vote.is_doubted);
                world.campaign(at, &self.config);
            }
            Act::Deliver(hash) => {
                let sent = Arc::clone(world.sent.get(&hash)?);
                world.deliver(&sent, &self.config);
            }
            Act::Learn(at) => {
                world.take_in(at, world.decided[world.places[at].log.len()], &self.config);
                world.advance(at, &self.config);
            }
            Act::LearnCause(at) => {
                world.places[at].has_cause = true;
                world.advance(at, &self.config);
            }
            Act::Flush(at) => {
                world.flush(at);
                world.advance(at, &self.config);
            }
            Act::Crash(at) => {
                world.left[1] -= 1;
                let (vote, log) = world.places[at].disk.clone();
                world.restart(at, vote, log, &self.config);
            }
            Act::Rewind(at) => {
                world.left[2] -= 1;
                let mut vote = Vote::default();
                vote.doubt();
                world.restart(at, vote, Vec::new(), &self.config);
            }
            Act::Ask => {
                world.left[3] -= 1;
                world.read = Some(Read { shown: world.shown, by: Vec::new(), settled: 0 });
            }
            Act::Answer(at) => world.answer(at, &self.config),
        }

        for (met, now) in self.met.iter().zip(world.met) {
            met.fetch_or(now, Ordering::Relaxed);
        }

        world.tidy(&self.config);
        Some(State::new(world)).filter(|next| next != last)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_RECORD, |search: &Self, state: &State| state.end(search) != End::Contradicted),
            Property::always(SETTLES, |search, state: &State| state.end(search) != End::Stuck),
            Property::always(SEEN, |_, state: &State| !state.world.is_stale),
        ]
    }
}

const ONE_RECORD: &str = "a slot has one record, whose dots fit it";
const SETTLES: &str = "all slots can still be decided";
const SEEN: &str = "a read sees every commit that was shown before it";

impl Bounds {
    fn search(self) -> Search {
        let mut config = Config::new(ScopeId::from_bytes([1; 16]));
        config.voters = Voters::new((0..VOTERS).map(id)).ok();
        config.faults = self.fault.map_or_default(Into::into);
        Search { bounds: self, config, met: Default::default() }
    }

    /// Explores all states within these bounds, and asserts that every property holds. It also asserts that the search
    /// met exactly those rare cases that the bounds allow, so that it can't pass vacuously.
    fn hold(self) {
        let start = Instant::now();
        let checker = self.search().checker().threads(2).spawn_bfs().join();
        let states = checker.unique_state_count();
        let depth = checker.max_depth();
        eprintln!("{self:?}: {states} states, depth {depth}, {:.1} s", start.elapsed().as_secs_f64());
        checker.assert_properties();

        // The cases: finishing another's record, leading into a later slot, recovering a vote, and a read that waits.
        let due = [self.campaigns > 1, self.slots > 1, self.rewinds > 0, self.reads > 0];
        let met = checker.model().met.each_ref().map(|met| met.load(Ordering::Relaxed));
        assert_eq!(met, due, "what is rare was met");
    }

    /// Searches until a property fails, and returns its name. Tests use it to show that an injected fault is found.
    /// Panics if all properties hold.
    fn broken(self) -> &'static str {
        let start = Instant::now();
        let checker = self.search().checker().threads(2).finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
        let found = [ONE_RECORD, SETTLES, SEEN].into_iter().find_map(|name| Some((name, checker.discovery(name)?)));
        let (name, path) = found.unwrap_or_else(|| panic!("nothing is found within {self:?}"));
        let acts = path.into_actions();
        let states = checker.unique_state_count();
        eprintln!("{self:?}: not {name:?} after {acts:?}, {states} states, {:.1} s", start.elapsed().as_secs_f64());
        name
    }

    fn with(self, fault: Fault) -> Self {
        Self { fault: Some(fault), ..self }
    }
}

#[test]
fn two_that_want_one_slot() {
    ONE_SLOT.hold();
}

#[test]
#[ignore = "slow"]
fn a_read_meanwhile() {
    Bounds { reads: 1, ..ONE_SLOT }.hold();
}

#[test]
fn causes_come_first_so_that_a_lost_proposer_blocks_nobody() {
    let bounds = Bounds { causes: true, ..ONE_SLOT };
    bounds.hold();
    assert_eq!(Bounds { flaw: Some(Flaw::CausesUnasked), ..bounds }.broken(), SETTLES);
}

#[test]
#[ignore = "slow"]
fn a_disk_that_is_put_back() {
    Bounds { rewinds: 1, ..ONE_SLOT }.hold();
}

#[test]
#[ignore = "very slow model check"]
fn three_attempts() {
    Bounds { campaigns: 3, ..ONE_SLOT }.hold();
}

#[test]
#[ignore = "very slow"]
fn each_fault_of_a_voter_has_a_counterexample() {
    for fault in [Fault::AcceptedIgnored, Fault::PromiseBroken, Fault::MinorityDecides, Fault::AheadCounted] {
        assert_eq!(ONE_SLOT.with(fault).broken(), ONE_RECORD, "{fault:?}");
    }
    assert_eq!(Bounds { campaigns: 3, ..ONE_SLOT }.with(Fault::OldestTaken).broken(), ONE_RECORD);
    assert_eq!(Bounds { crashes: 1, ..ONE_SLOT }.with(Fault::VoteBeforeDisk).broken(), ONE_RECORD);
    assert_eq!(Bounds { crashes: 1, ..ONE_SLOT }.with(Fault::ShownBeforeDurable).broken(), ONE_RECORD);
    assert_eq!(Bounds { slots: 2, campaigns: 1, ..ONE_SLOT }.with(Fault::OlderSlotsRecord).broken(), SETTLES);
    assert_eq!(Bounds { rewinds: 1, ..ONE_SLOT }.with(Fault::DoubtIgnored).broken(), ONE_RECORD);
    assert_eq!(Bounds { campaigns: 1, reads: 1, ..ONE_SLOT }.with(Fault::OpenSlotUnread).broken(), SEEN);
}

#[test]
#[ignore = "slow"]
fn each_flaw_around_a_voter_has_a_counterexample() {
    for (flaw, bounds) in [
        (Flaw::ChosenByNonVoter, ONE_SLOT),
        (Flaw::RowInOtherTransaction, Bounds { crashes: 1, ..ONE_SLOT }),
        (Flaw::BallotReused, Bounds { crashes: 1, ..ONE_SLOT }),
        (Flaw::PromiseForgotten, Bounds { slots: 2, ..ONE_SLOT }),
    ] {
        assert_eq!(Bounds { flaw: Some(flaw), ..bounds }.broken(), ONE_RECORD, "{flaw:?}");
    }
}

#[test]
fn one_that_leads_through_two_slots_and_may_crash() {
    Bounds { slots: 2, campaigns: 1, crashes: 1, ..ONE_SLOT }.hold();
}

#[test]
#[ignore = "very slow model check"]
fn two_that_want_two_slots() {
    Bounds { slots: 2, ..ONE_SLOT }.hold();
}

#[test]
#[ignore = "very slow model check"]
fn two_that_want_one_slot_and_one_may_crash() {
    Bounds { crashes: 1, ..ONE_SLOT }.hold();
}
