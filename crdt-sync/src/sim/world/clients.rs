//! Clients, who read and write through whichever replica is near, and carry nothing but a token.
//!
//! ```text
//!   client ── token, what it wants ──► replica: waits until it may ──► reads or edits ──► waits for the disk ──► client
//! ```
//! A replica that stops takes its visitors' wishes with it: the client was told nothing, and goes elsewhere.

use core::time::Duration;

use crdt_core::laws::{Enrolled, StoreOp};

use super::World;
use crate::model::{Holds, with_editor};
use crate::primitives::{Ack, Call, Guarantees, Level, Outcome, Ticket, Token};
use crate::replica::{Session, SessionError};
use crate::sim::oracle::sessions::{Sight, Writing};
use crate::sim::violation::{Check, Violation};

/// What clients rely on, one after the other.
const GUARANTEES: [Guarantees; 5] = [
    Guarantees::ALL,
    Guarantees { read_your_writes: true, ..Guarantees::NONE },
    Guarantees { monotonic_reads: true, ..Guarantees::NONE },
    Guarantees { monotonic_writes: true, writes_follow_reads: true, ..Guarantees::NONE },
    Guarantees::NONE,
];

pub(super) struct Client<S: Enrolled> {
    guarantees: Guarantees,
    token: Option<Token>,
    /// Who served it last.
    last: Option<usize>,
    visit: Option<Visit<S>>,
}

/// A client waits for an answer.
struct Visit<S: Enrolled> {
    node: usize,
    life: u64,
    session: Session,
    stage: Stage<S>,
}

enum Stage<S: Enrolled> {
    /// Until the level is met.
    Reading { call: Call, sight: Sight },
    /// Until what the edit has to come after is there.
    Writing { call: Call, op: StoreOp<S>, ack: Option<Ack> },
    /// Until all answers of this moment are heard: they are about the state without this edit.
    Due { op: StoreOp<S>, ack: Option<Ack> },
    /// Until others have what was read.
    Confirming { calls: Vec<Call>, sight: Sight },
    /// Until the disk has all that is said.
    Telling { ticket: Ticket, token: Token, news: News },
}

enum News {
    Read(Sight),
    /// It took what there was.
    Fallback(Sight),
    Written(Writing),
}

/// A call that has no answer yet.
#[derive(Clone, Copy)]
pub(super) struct Expected {
    node: usize,
    life: u64,
    call: Call,
    due: u64,
}

impl<S: Enrolled> Client<S> {
    pub(super) fn new(number: usize) -> Self {
        Self { guarantees: GUARANTEES[number % GUARANTEES.len()], token: None, last: None, visit: None }
    }
}

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// Opens a session at `node` with a client's token, and returns it with the client's index. Returns `None` if there
    /// are no clients, this one still waits elsewhere, or the replica is stopped or keeps no sessions. A refused token
    /// is a violation, unless dots were reused.
    fn welcome(&mut self, client: usize, node: usize) -> Result<Option<(usize, Session)>, Violation> {
        if self.clients.is_empty() {
            return Ok(None);
        }

        let number = client % self.clients.len();
        let client = &mut self.clients[number];

        // A visit is over once its replica has stopped.
        if client.visit.as_ref().is_some_and(|visit| visit.life != self.nodes[visit.node].life) {
            client.visit = None;
        }

        if client.visit.is_some() {
            return Ok(None);
        }
        let Some(replica) = &self.nodes[node].replica else {
            return Ok(None);
        };

        let session = match Session::open(replica, client.token.clone(), client.guarantees) {
            Ok(session) => session,
            Err(SessionError::Level(_)) => return Ok(None),
            Err(error) => {
                self.oracle.blind.holds(Check::Honest, self.oracle.tainted, || {
                    format!("replica {node} does not take the token of client {number}: {error}")
                })?;
                return Ok(None);
            }
        };

        self.tally.visits += 1;
        self.tally.moves += u64::from(client.last.replace(node).is_some_and(|last| last != node));
        Ok(Some((number, session)))
    }

    pub(super) fn expect(&mut self, node: usize, call: Call, ms: u64) {
        self.expected.push(Expected { node, life: self.nodes[node].life, call, due: self.now + ms });
    }

    /// Begins a client's read: asks the replica to reach `level` within `ms` milliseconds. It notes now which edits and
    /// commits a strong read will have to show. `read_for` goes on once the replica answers.
    pub(super) fn client_reads(&mut self, client: usize, node: usize, level: Level, ms: u64) -> Result<(), Violation> {
        let Some((number, session)) = self.welcome(client, node)? else { return Ok(()) };
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let level = session.level_to_read(&level);
        let Ok(call) = session.ask(replica, &level, now.steady + Duration::from_millis(ms), now) else {
            return self.drain(node);
        };

        let acknowledged = self.oracle.acknowledged_by_most();
        let sight = Sight {
            received: crdt_core::clocks::DotSet::new(),
            asked: self.now,
            at: 0,
            acknowledged,
            committed: self.oracle.shown_commits(),
            level,
            achieved: crate::primitives::Achieved::default(),
        };

        self.expect(node, call, ms);
        let life = self.nodes[node].life;
        self.clients[number].visit = Some(Visit { node, life, session, stage: Stage::Reading { call, sight } });
        self.drain(node)?;
        self.note_wait(number);
        Ok(())
    }

    /// A client wants to edit.
    pub(super) fn client_writes(
        &mut self,
        client: usize,
        node: usize,
        op: StoreOp<S>,
        ack: Option<Ack>,
        ms: u64,
    ) -> Result<(), Violation> {
        let Some((number, session)) = self.welcome(client, node)? else { return Ok(()) };
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let need = session.needs_to_edit();
        let call = replica.wait_for(&need, now.steady + Duration::from_millis(ms), now);
        self.expect(node, call, ms);
        let life = self.nodes[node].life;
        self.clients[number].visit = Some(Visit { node, life, session, stage: Stage::Writing { call, op, ack } });
        self.drain(node)?;
        self.note_wait(number);
        Ok(())
    }

    fn note_wait(&mut self, number: usize) {
        let stage = self.clients[number].visit.as_ref().map(|visit| &visit.stage);
        self.tally.waits += u64::from(matches!(stage, Some(Stage::Reading { .. } | Stage::Writing { .. })));
    }

    /// Handles a replica's answer to a call. Checks that the call was open and that the answer is true, and moves the
    /// commit or the visit that waited for it to its next stage.
    pub(super) fn answered(&mut self, node: usize, call: Call, outcome: Outcome) -> Result<(), Violation> {
        let life = self.nodes[node].life;
        let place = self.expected.iter().position(|one| (one.node, one.life, one.call) == (node, life, call));
        self.oracle.blind.holds(Check::OneAnswer, place.is_some(), || {
            format!("replica {node} answers {call:?} once more, or nobody asked: {outcome:?}")
        })?;
        place.map(|place| self.expected.swap_remove(place));

        match &outcome {
            Outcome::Acked(receipt) => {
                self.tally.acked += 1;
                self.oracle.acked(node, receipt)?;
                if let (Ack::Active, Some(replica)) = (receipt.ack, &self.nodes[node].replica) {
                    self.oracle.stable(node, replica, &receipt.dots)?;
                }
            }
            Outcome::Unknown(_) => self.tally.unknown += 1,
            Outcome::NotYet { missing, .. } => {
                self.oracle.blind.holds(Check::Honest, !missing.is_empty(), || {
                    format!("replica {node} gives up {call:?}, and nothing is missing")
                })?;
            }
            _ => {}
        }

        self.commit_answered(node, call, &outcome)?;
        let waits = |visit: &Visit<S>| visit.node == node && visit.life == life && visit.waits_for(call);
        let Some(number) = self.clients.iter().position(|client| client.visit.as_ref().is_some_and(waits)) else {
            return Ok(());
        };
        let Some(Visit { session, stage, .. }) = self.clients[number].visit.take() else { return Ok(()) };
        match stage {
            Stage::Reading { sight, .. } => self.read_for(number, node, session, sight, outcome),
            Stage::Writing { op, ack, .. } => {
                if matches!(outcome, Outcome::Here(_)) {
                    self.clients[number].visit = Some(Visit { node, life, session, stage: Stage::Due { op, ack } });
                    return Ok(());
                }
                self.tally.refusals += 1;
                Ok(())
            }
            Stage::Confirming { mut calls, sight } => {
                if !matches!(outcome, Outcome::Acked(_)) {
                    // Nothing is shown, so nothing was promised.
                    self.tally.refusals += 1;
                    return Ok(());
                }
                calls.retain(|other| *other != call);
                if calls.is_empty() {
                    return self.wait_for_disk(number, node, session, News::Read(sight));
                }
                self.clients[number].visit =
                    Some(Visit { node, life, session, stage: Stage::Confirming { calls, sight } });
                Ok(())
            }
            Stage::Due { .. } | Stage::Telling { .. } => Ok(()),
        }
    }

    /// Makes the read of client `number`, once the replica has answered its request for a level. If the level was not
    /// reached, the client falls back to what is there. A committed or stable read then waits until other replicas have
    /// acknowledged what was read. In the end each read waits for the disk.
    fn read_for(
        &mut self,
        number: usize,
        node: usize,
        mut session: Session,
        mut sight: Sight,
        outcome: Outcome,
    ) -> Result<(), Violation> {
        let now = self.nodes[node].now(self.now);
        let at = self.now;
        let life = self.nodes[node].life;
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        sight.at = at;
        sight.received = replica.received().clone();

        match outcome {
            Outcome::Here(achieved) => {
                if achieved.stable {
                    self.oracle.stable(node, replica, &sight.received)?;
                }
                sight.achieved = achieved;
                let read = session.read(replica, |_| ());
                self.oracle.blind.holds(Check::Honest, read.is_ok(), || {
                    format!("replica {node} said that all is here, and refuses client {number}: {read:?}")
                })?;
            }
            Outcome::NotYet { best, .. } | Outcome::TooOld { best, .. } | Outcome::NoMajority { best, .. } => {
                self.tally.fallbacks += 1;
                sight.achieved = best;
                sight.level = Level::eventual();
                session.read_anyway(replica, |_| ());
                return self.wait_for_disk(number, node, session, News::Fallback(sight));
            }
            _ => return Ok(()),
        }

        let acks = [(sight.level.is_committed(), Ack::Majority), (sight.level.is_stable(), Ack::Active)];
        let newest = replica.newest();
        let by = now.steady + CONFIRMED_WITHIN;
        let mut calls = Vec::new();
        for (_, ack) in acks.into_iter().filter(|(wanted, _)| *wanted) {
            calls.extend(replica.acknowledge(&newest, ack, by, now));
        }

        if calls.is_empty() {
            return self.wait_for_disk(number, node, session, News::Read(sight));
        }

        let ms = CONFIRMED_WITHIN.as_millis() as u64;
        for call in &calls {
            self.expect(node, *call, ms);
        }
        self.clients[number].visit = Some(Visit { node, life, session, stage: Stage::Confirming { calls, sight } });
        Ok(())
    }

    /// Makes the edits of the clients at this node whose causes have arrived, and returns whether there were any. It
    /// runs after all pending events are handled, as those describe the state without these edits.
    pub(super) fn write_due(&mut self, node: usize) -> Result<bool, Violation> {
        let life = self.nodes[node].life;
        let mut wrote = false;
        for number in 0..self.clients.len() {
            let is_due = |visit: &mut Visit<S>| {
                (visit.node, visit.life) == (node, life) && matches!(visit.stage, Stage::Due { .. })
            };
            let Some(Visit { session, stage: Stage::Due { op, ack }, .. }) = self.clients[number].visit.take_if(is_due)
            else {
                continue;
            };
            self.write_for(number, node, session, op, ack)?;
            wrote = true;
        }
        Ok(wrote)
    }

    /// Makes the edit of client `number` in its session, after the replica has said that all its causes are there. It
    /// requests the acknowledgement `ack`, if any, and answers the client once the edit is on disk. Fails if the
    /// session still has to wait.
    fn write_for(
        &mut self,
        number: usize,
        node: usize,
        mut session: Session,
        op: StoreOp<S>,
        ack: Option<Ack>,
    ) -> Result<(), Violation> {
        let now = self.nodes[node].now(self.now);
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        // The same input may have brought edits that this one is based on. The check adds them to the oracle's model
        // first.
        self.oracle.check_state(node, replica)?;

        // Take the edit's delta from the difference between the states before and after it.
        let before = replica.data::<S>().summary();
        let received = replica.received().clone();
        let edited = with_editor::<S, M, _, _, _, _>(
            |cursor| S::perform(cursor, &op),
            |editor| session.apply_edit(replica, editor, now),
        );
        let delta = replica.data::<S>().diff(&before);
        let ticket = match edited {
            Ok(Ok(((), ticket))) => ticket,
            refused => {
                let refused = refused.map(|edited| edited.map(|_| ()).map_err(|_| ()));
                let waits = matches!(refused, Err(SessionError::NotYet(_)));
                self.oracle.blind.holds(Check::Honest, !waits, || {
                    format!("replica {node} said that all is here, and refuses client {number}: {refused:?}")
                })?;
                return Check::Unchanged.holds(delta.is_empty(), || format!("a refused edit has written {delta:?}"));
            }
        };

        let dots = delta.own().clone();
        let call = ack.and_then(|ack| {
            let newest = replica.newest();
            replica.acknowledge(&newest, ack, now.steady + CONFIRMED_WITHIN, now).ok()
        });
        self.tally.edits += u64::from(!delta.is_empty());
        self.tally.idle_edits += u64::from(delta.is_empty());
        self.oracle.edited(node, op, delta, ticket)?;
        if let Some(call) = call {
            self.expect(node, call, CONFIRMED_WITHIN.as_millis() as u64);
        }
        let writing = Writing { dots, received };
        self.wait_for_disk(number, node, session, News::Written(writing))
    }

    /// Takes the session's new token, and holds it back with the `news` until all that they name is on the replica's
    /// disk. The client is answered at once if that is so already.
    fn wait_for_disk(&mut self, number: usize, node: usize, mut session: Session, news: News) -> Result<(), Violation> {
        let now = self.nodes[node].now(self.now);
        let life = self.nodes[node].life;
        let Some(replica) = &mut self.nodes[node].replica else { return Ok(()) };
        let (token, ticket) = session.token(replica, now);
        let is_read = !matches!(news, News::Written(_));
        let stage = Stage::Telling { ticket, token, news };
        self.clients[number].visit = Some(Visit { node, life, session, stage });
        let flushed = self.nodes[node].flushed;
        self.tally.disk_waits += u64::from(is_read && ticket > flushed);
        self.tell_clients(node, flushed)
    }

    /// Answers the clients at this node that have waited for a ticket up to `durable`. Each gets its new token, and the
    /// oracle checks what it is shown or told.
    pub(super) fn tell_clients(&mut self, node: usize, durable: Ticket) -> Result<(), Violation> {
        let life = self.nodes[node].life;
        for number in 0..self.clients.len() {
            let is_due = |visit: &mut Visit<S>| {
                let ready = matches!(&visit.stage, Stage::Telling { ticket, .. } if *ticket <= durable);
                (visit.node, visit.life) == (node, life) && ready
            };
            let Some(visit) = self.clients[number].visit.take_if(is_due) else { continue };
            let Stage::Telling { token, news, .. } = visit.stage else { continue };
            let before = self.clients[number].token.as_ref().map_or_default(Token::dots);
            self.oracle.handed_out(node, &token, &before)?;
            self.clients[number].token = Some(token);

            match news {
                News::Read(sight) => {
                    self.tally.client_reads += 1;
                    self.tally.judged_reads += u64::from(!self.oracle.is_in_doubt());
                    self.tally.quorum_reads += u64::from(sight.level.asks_quorum());
                    self.tally.linearizable_reads += u64::from(sight.level.is_linearizable());
                    self.tally.bounded_reads += u64::from(sight.level.age().is_some());
                    self.tally.confirmed_reads += u64::from(sight.level.is_committed() || sight.level.is_stable());
                    self.oracle.shown(number, node, &sight, visit.session.guarantees())?;
                }
                News::Fallback(sight) => self.oracle.shown(number, node, &sight, Guarantees::NONE)?,
                News::Written(writing) => {
                    self.tally.client_writes += 1;
                    self.oracle.told(number, node, &writing, visit.session.guarantees())?;
                }
            }
        }
        Ok(())
    }

    /// No call waits beyond its time, while its replica runs.
    pub(super) fn check_calls(&mut self) -> Result<(), Violation> {
        let nodes = &self.nodes;
        self.expected.retain(|one| nodes[one.node].life == one.life && nodes[one.node].replica.is_some());
        let late = self.expected.iter().find(|one| one.due < self.now);
        self.oracle.blind.holds(Check::OneAnswer, late.is_none(), || {
            let late = late.map(|one| (one.node, one.call, self.now - one.due));
            format!("a call has no answer beyond its time (replica, call, milliseconds): {late:?}")
        })
    }

    /// Clients go home, and whatever they still wait for is of no use to them.
    pub(super) fn dismiss_clients(&mut self) {
        for client in &mut self.clients {
            client.visit = None;
        }
    }
}

/// How long clients wait until others have what they read or wrote.
const CONFIRMED_WITHIN: Duration = Duration::from_secs(2);

impl<S: Enrolled> Visit<S> {
    fn waits_for(&self, call: Call) -> bool {
        match &self.stage {
            Stage::Reading { call: asked, .. } | Stage::Writing { call: asked, .. } => *asked == call,
            Stage::Confirming { calls, .. } => calls.contains(&call),
            Stage::Due { .. } | Stage::Telling { .. } => false,
        }
    }
}
