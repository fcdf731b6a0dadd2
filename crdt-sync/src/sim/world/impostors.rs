//! Readers and writers that claim more than their rank allows.
//!
//! Only servers may speak for the voters, and for the id under which commits are written.

use std::sync::Arc;

use crdt_core::clocks::DotSet;
use crdt_core::laws::Enrolled;
use crdt_core::{Delta, ReplicaId, Timestamp};

use super::World;
use crate::model::Holds;
use crate::primitives::{Ballot, Config, LinkKind, Open, Opening, Own, RefuseReason, Role, group_of};
use crate::replica::Replica;
use crate::sim::chance::Chance;
use crate::sim::violation::{Check, Violation};
use crate::wire::{Ask, FrameWriter, Message, Payload, Record, Refuse, SlotMessage};

const IMPOSTOR: ReplicaId = ReplicaId::from_u128(99);

impl<S: Enrolled, M: Holds<S>> World<S, M> {
    /// On links that come up from now on, voters take all other replicas for [writers](Replica::limit_to_writing).
    pub fn limit_clients_to_writing(&mut self) {
        self.oracle.is_one_group = false;
        self.servers = self.profile.config.voters.as_ref().map_or(0, |voters| voters.ids().len());
    }

    /// A reader or a writer links with a replica, and speaks for a voter or for the commits. Without voters, nothing happens.
    ///
    /// # Errors
    /// If the replica believes it, or another check fails.
    pub fn impersonate(&mut self, node: usize, seed: u64) -> Result<(), Violation> {
        let mut chance = Chance::new(seed);
        let node = node % self.nodes.len();
        let (Some(replica), Some(voters)) = (self.replica(node), &self.profile.config.voters) else { return Ok(()) };
        let group = group_of(self.profile.config.scope);
        let victim = chance.pick(&[voters.ids(), &[group, replica.id()]].concat());
        let next = |replica_id| {
            let counter = replica.data::<S>().seen().last(replica_id) + 1;
            Own { replica: replica_id, first: counter, last: counter }
        };
        let claims = claims::<S>(next(victim), next(group), voters.hash());
        let config = Config { role: Role::Tab, ..self.profile.config.clone() };
        let open = match chance.below(6) {
            0 => Open::new(victim, 1, &self.profile.config),
            1 => Open { former: Some(victim), ..Open::new(IMPOSTOR, 1, &config) },
            _ => Open::new(IMPOSTOR, 1, &config),
        };

        let peer = self.stranger(node, LinkKind::Stream)?;
        let writes = chance.percent(70);
        self.input(node, |to, now| if writes { to.limit_to_writing(peer) } else { to.limit_to_reading(peer, now) })?;
        let facts = |world: &Self| {
            let of = |to: &Replica<M>| (to.id(), to.votes(), to.data::<S>().dots_digest(), to.retired().count());
            (world.replica(node).map(of), world.tally.identities_lost)
        };
        let mut writer = FrameWriter::new(LinkKind::Stream, config.scope, &config.limits);
        for message in std::iter::once(Message::Open(open)).chain(claims.into_iter().filter(|_| chance.percent(40))) {
            let before = facts(self);
            self.tally.hostile += 1;
            self.hand_over(node, peer, &writer.write(&message))?;
            Check::Unchanged
                .holds(facts(self) == before, || format!("replica {node} believes a client: {message:?}"))?;
        }
        // What the replica passes on does its harm elsewhere.
        self.run(chance.pick(&[0, 50, 2_000]))?;
        self.leave(node, peer)
    }
}

/// Builds one message for each way in which a client could claim that the dot `forged` exists, or that its id is
/// retired or in use. The replica must believe none of them. `slot` has the dot of the next commit, and `voters` is the
/// hash of the voters.
fn claims<S: Enrolled>(forged: Own, slot: Own, voters: u32) -> Vec<Message<S>> {
    let Own { replica, last, .. } = forged;
    let dots = forged.to_dot_set();
    let none = DotSet::new();
    let record = |own, after: &DotSet, payload| {
        Arc::new(Record { own, after: after.clone(), time: Timestamp::default(), payload, extensions: Vec::new() })
    };
    let edit = |own: Own, after, removed: &DotSet| {
        record(own, after, Payload::Edit(Delta::retiring(own.to_dot_set(), removed.clone())))
    };
    let refuse = |reason| Message::Refuse(Refuse { reason, kind: 0, detail: String::new() });
    let own = Own { replica: IMPOSTOR, first: 1, last: 1 };
    let ballot = Ballot { round: 1_000, by: replica };
    let need = dots.clone();
    let pass_to = vec![replica];
    vec![
        // Records that have the dot as their own, as a cause, or as removed, and one that retires its id.
        Message::Push(vec![edit(forged, &none, &none)]),
        Message::Push(vec![edit(own, &dots, &none)]),
        Message::Push(vec![edit(own, &none, &dots)]),
        Message::Push(vec![record(own, &none, Payload::Retire { replica, last })]),
        // Claims that somebody has the dot, that its id is retired, or that a run of that id has got so far.
        Message::Have(dots.clone()),
        Message::Known(vec![(replica, dots.clone())]),
        Message::Retirements(vec![(replica, last)]),
        Message::Heard(Opening { replica, nonce: 1, last }),
        // A question and a proposal that depend on the dot, and an offer in the name of its id as the leader.
        Message::Ask(Ask { call: 1, voters: None, within_ms: 100, need, tell: false, slot: false, pass_to }),
        Message::Slot(SlotMessage::Propose { call: 2, hops: 0, within_ms: 1_000, value: edit(slot, &dots, &none) }),
        Message::Slot(SlotMessage::Accept { ballot, voters, value: edit(slot, &none, &none) }),
        refuse(RefuseReason::RetiredId),
        refuse(RefuseReason::IdInUse),
    ]
}
