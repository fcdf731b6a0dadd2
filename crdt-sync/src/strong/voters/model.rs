//! All that can happen to one acknowledged edit and one quorum read while the voters change.
//!
//! The model runs the real [`Electorate`] and [`Handover`]. It takes Paxos as given, as `strong/model.rs` checks that: a
//! slot is decided once a majority of its proposer's voters has all slots before it. Replicas learn commits late or never,
//! by records or by a repair. Operators may crash at any step, and the first two replicas may both end the change.

use crdt_core::ReplicaId;
use stateright::{Checker, HasDiscoveries, Model, Property};

use super::{Electorate, Handover};
use crate::primitives::{Config, Fault, ScopeId, Voters};

const SEEN: &str = "a quorum read shows what was acknowledged before it";
const ONE_SET: &str = "replicas with the same commits have the same voters";
const CARRIED: &str = "the new voters show an edit that only old ones acknowledged";

struct Search {
    config: Config,
    founding: Electorate,
    /// What each operator wants. They work at the first replicas.
    wishes: Vec<Voters>,
    replicas: usize,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct State {
    /// Each revision, and whether the edit is among its causes.
    steps: Vec<(Electorate, bool)>,
    places: Vec<Place>,
    /// The writer until the edit is acknowledged, then the reader. A read that begins earlier is promised nothing.
    client: Client,
    acked_at: Option<usize>,
    shown: Option<bool>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Place {
    /// The newest revision in its state, and the one that it acts on.
    has: usize,
    follows: usize,
    has_edit: bool,
    handover: Handover<bool>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Client {
    follows: usize,
    heard: Vec<ReplicaId>,
    has_edit: bool,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Act {
    Seal(usize),
    Hear { operator: usize, from: usize },
    Fetch(usize),
    Activate(usize),
    Unseal(usize),
    Crash(usize),
    Learn(usize),
    Repair(usize),
    Answer(usize),
    ClientLearns,
}

fn id(at: usize) -> ReplicaId {
    ReplicaId::from_u128(at as u128 + 1)
}

impl State {
    fn view(&self, at: usize) -> &Electorate {
        &self.steps[self.places[at].follows].0
    }

    fn learn(&mut self, at: usize, revision: usize) -> Option<()> {
        let has_edit = self.places[at].has_edit | self.steps.get(revision)?.1;
        self.places[at] = Place { has: revision, follows: revision, has_edit, handover: Handover::default() };
        Some(())
    }

    /// Lets replica `at` commit `step` as the next revision of the voters, and apply it. Returns `None`, so that the
    /// action is impossible, unless it and a majority of its voters have all earlier revisions. The edit becomes a
    /// cause of the step if that replica has it.
    fn commit(&mut self, at: usize, step: Electorate) -> Option<()> {
        let newest = self.steps.len() - 1;
        let voters = &self.view(at).voters;
        let accepting =
            self.places.iter().enumerate().filter(|(voter, place)| place.has == newest && voters.contains(id(*voter)));
        (self.places[at].has == newest && accepting.count() >= voters.majority()).then_some(())?;
        self.steps.push((step, self.places[at].has_edit));
        self.learn(at, newest + 1)
    }

    fn end_call(&mut self) {
        if !self.steps[self.client.follows].0.is_quorum(self.client.heard.len()) {
            return;
        }
        if self.acked_at.is_some() {
            self.shown = Some(self.client.has_edit);
        } else {
            self.acked_at = Some(core::mem::take(&mut self.client).follows);
        }
    }
}

impl Model for Search {
    type State = State;
    type Action = Act;

    fn init_states(&self) -> Vec<State> {
        let steps = vec![(self.founding.clone(), false)];
        let places = vec![Place::default(); self.replicas];
        vec![State { steps, places, client: Client::default(), acked_at: None, shown: None }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Act>) {
        if state.shown.is_some() {
            return;
        }

        for operator in 0..self.wishes.len() {
            if state.steps.len() == 1 {
                actions.push(Act::Seal(operator));
            } else if state.steps.len() == 2 && state.view(operator).is_sealed() {
                let old = (0..self.replicas).filter(|from| self.founding.voters.contains(id(*from)));
                actions.extend(old.map(|from| Act::Hear { operator, from }));
                actions.extend([Act::Fetch, Act::Activate, Act::Unseal, Act::Crash].map(|act| act(operator)));
            }
        }

        for at in 0..self.replicas {
            // The others matter only once they vote.
            let votes = |(step, _): &(Electorate, bool)| step.voters.contains(id(at));
            if state.places[at].has + 1 < state.steps.len() && state.steps.iter().any(votes) {
                actions.extend(votes(&state.steps[0]).then_some(Act::Learn(at)));
                actions.push(Act::Repair(at));
            }
            actions.push(Act::Answer(at));
        }
        actions.push(Act::ClientLearns);
    }

    fn next_state(&self, last: &State, action: Act) -> Option<State> {
        let mut state = last.clone();
        let config = &self.config;
        let answers = |at, asker: &Electorate| {
            (asker.voters.contains(id(at)) && last.view(at).answers(asker.stamp(), config)).then_some(())
        };
        match action {
            Act::Seal(at) => state.commit(at, last.view(at).seal(self.wishes[at].clone()))?,
            Act::Hear { operator, from } => {
                answers(from, last.view(operator))?;
                state.places[operator].handover.hear(id(from), last.places[from].has_edit);
            }
            Act::Fetch(at) => state.places[at].has_edit = true,
            Act::Activate(at) => {
                let Place { handover, has_edit, .. } = &last.places[at];
                handover.has_edits(last.view(at), config, |had| had <= has_edit).then_some(())?;
                state.commit(at, last.view(at).activate())?;
            }
            Act::Unseal(at) => state.commit(at, last.view(at).unseal())?,
            Act::Crash(at) => state.places[at].handover = Handover::default(),
            Act::Learn(at) => state.learn(at, last.places[at].has + 1)?,
            Act::Repair(at) => {
                state.learn(at, last.steps.len() - 1)?;
                if faulty!(config, VotersBesideState) {
                    state.places[at].follows = last.places[at].follows;
                }
            }
            Act::Answer(at) => {
                answers(at, &last.steps[last.client.follows].0)?;
                state.client.heard.insert(last.client.heard.binary_search(&id(at)).err()?, id(at));
                state.places[at].has_edit |= last.acked_at.is_none();
                state.client.has_edit |= state.places[at].has_edit;
            }
            Act::ClientLearns => {
                state.client.follows += 1;
                let (step, has_edit) = last.steps.get(state.client.follows)?;
                state.client.heard.retain(|id| step.voters.contains(*id));
                state.client.has_edit |= has_edit;
            }
        }

        if state.steps.len() > 2 {
            // No other end of the change can get the slot any more.
            state.places.iter_mut().for_each(|place| place.handover = Handover::default());
        }

        state.end_call();
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SEEN, |_, state: &State| state.shown != Some(false)),
            Property::always(ONE_SET, |_, state: &State| {
                state.places.iter().all(|place| state.steps[place.has].0.voters == state.steps[place.follows].0.voters)
            }),
            Property::sometimes(CARRIED, |search: &Self, state: &State| {
                let is_new = state.steps[state.client.follows].0.voters != search.founding.voters;
                is_new && state.acked_at == Some(0) && state.shown.is_some()
            }),
        ]
    }
}

fn search(founders: usize, wishes: &[&[usize]]) -> Search {
    Search {
        config: Config::new(ScopeId::named("voters")),
        founding: Electorate::founding(Voters::new((0..founders).map(id)).unwrap()),
        wishes: wishes.iter().map(|wish| Voters::new(wish.iter().copied().map(id)).unwrap()).collect(),
        replicas: 5,
    }
}

fn hold(founders: usize, wishes: &[&[usize]]) {
    let checker = search(founders, wishes).checker().spawn_bfs().join();
    eprintln!("{founders} voters to {wishes:?}: {} states", checker.unique_state_count());
    checker.assert_properties();
}

#[test]
fn one_of_three_is_replaced() {
    hold(3, &[&[0, 1, 3]]);
}

#[test]
fn three_become_five() {
    hold(3, &[&[0, 1, 2, 3, 4]]);
}

#[test]
#[ignore = "very slow model check"]
fn five_become_three() {
    hold(5, &[&[2, 3, 4]]);
}

#[test]
fn two_operators_want_different_voters() {
    hold(3, &[&[2, 3, 4], &[0, 1, 3]]);
}

#[test]
fn each_fault_of_a_change_has_a_counterexample() {
    for (fault, broken) in [
        (Fault::SealedTooLate, SEEN),
        (Fault::UnsealedCounted, SEEN),
        (Fault::EditsNotHandedOver, SEEN),
        (Fault::VotersBesideState, ONE_SET),
    ] {
        let mut search = search(3, &[&[2, 3, 4]]);
        search.config.faults = fault.into();
        let checker = search.checker().finish_when(HasDiscoveries::AnyOf([broken].into())).spawn_bfs().join();
        eprintln!("{fault:?}: not {broken:?} after {:?}", checker.assert_any_discovery(broken).into_actions());
    }
}
