//! Checks what clients are shown and told: session guarantees, read levels and acknowledgements.
//!
//! The oracle keeps all dots that each client has read and written, as whole sets instead of a token. It compares a
//! replica's claims with those, and with what lay on the disks at the time.
//!
//! Many checks are excused after a clash, or once the notes on disks are in doubt.

use core::time::Duration;

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::laws::Enrolled;

use super::Oracle;
use crate::model::Holds;
use crate::primitives::{Achieved, Ack, Guarantees, Level, Receipt, Token, Voters};
use crate::replica::Replica;
use crate::sim::violation::{Check, Violation};

/// What is true of clients and voters.
#[derive(Default)]
pub(in crate::sim) struct Truth {
    pub(super) voters: Option<Voters>,
    clients: Vec<Client>,
    /// What reached the disk of a voter, and when.
    arrivals: Vec<(u64, DotSet)>,
}

#[derive(Clone, Default)]
struct Client {
    read: DotSet,
    written: DotSet,
}

/// One read, as its client is shown it.
#[derive(Clone, Debug)]
pub(in crate::sim) struct Sight {
    /// What the replica had received.
    pub(in crate::sim) received: DotSet,
    /// When it was asked for.
    pub(in crate::sim) asked: u64,
    /// When it was read.
    pub(in crate::sim) at: u64,
    /// What most voters had on disk when it was asked for.
    pub(in crate::sim) acknowledged: DotSet,
    /// The commits that anybody had on disk then.
    pub(in crate::sim) committed: DotSet,
    /// What was asked for; nothing, if the reader took what there was in the end.
    pub(in crate::sim) level: Level,
    pub(in crate::sim) achieved: Achieved,
}

/// One edit, as its client is told of it.
#[derive(Clone, Debug)]
pub(in crate::sim) struct Writing {
    pub(in crate::sim) dots: DotSet,
    /// What the replica had received before.
    pub(in crate::sim) received: DotSet,
}

impl<S: Enrolled> Oracle<S> {
    /// Clients that have seen nothing yet.
    pub(in crate::sim) fn meet_clients(&mut self, count: usize, voters: Option<Voters>) {
        self.sessions = Truth { voters, clients: vec![Client::default(); count], arrivals: Vec::new() };
    }

    /// Notes what has reached a disk.
    pub(super) fn note_arrival(&mut self, replica: Option<ReplicaId>, new: &DotSet) {
        let votes = |id| self.sessions.voters.as_ref().is_some_and(|voters| voters.contains(id));
        if !new.is_empty() && replica.is_some_and(votes) {
            self.sessions.arrivals.push((self.now, new.clone()));
        }
    }

    /// Returns the dots that are on the disks of most voters.
    pub(in crate::sim) fn acknowledged_by_most(&self) -> DotSet {
        let Some(voters) = &self.sessions.voters else { return DotSet::new() };
        let disks: Vec<&DotSet> = voters.ids().iter().filter_map(|id| self.truth.get(id)).collect();
        let mut all = DotSet::new();
        for disk in &disks {
            all.union_with(disk);
        }
        let has_most = |dot| disks.iter().filter(|disk| disk.contains(dot)).count() >= voters.majority();
        all.iter().filter(|dot| has_most(*dot)).collect()
    }

    /// How many replicas have these on disk, of those that count.
    fn disks_with(&self, dots: &DotSet, counts: impl Fn(ReplicaId) -> bool) -> usize {
        self.truth.iter().filter(|(id, disk)| counts(**id) && dots.is_subset(disk)).count()
    }

    fn is_at_voters(&self, dots: &DotSet, all: bool) -> bool {
        let Some(voters) = &self.sessions.voters else { return false };
        let enough = if all { voters.ids().len() } else { voters.majority() };
        self.disks_with(dots, |id| voters.contains(id)) >= enough
    }

    /// Returns whether the notes on disks may be wrong: one was put back unnoticed, or somebody speaks in another one's
    /// name.
    pub(in crate::sim) fn is_in_doubt(&self) -> bool {
        self.tainted || self.rewound || self.deceived
    }

    /// Others are said to have some edits on disk.
    pub(in crate::sim) fn acked(&self, node: usize, receipt: &Receipt) -> Result<(), Violation> {
        let Receipt { dots, ack, by } = receipt;
        let there = match ack {
            Ack::Majority => self.is_at_voters(dots, false),
            Ack::All => self.is_at_voters(dots, true),
            Ack::Peers(count) => by.len() >= *count && self.disks_with(dots, |id| by.contains(&id)) == by.len(),
            // Only the replica knows who counts: see `stable`.
            Ack::Active => true,
        };
        self.blind.holds(Check::AckedStays, there || self.is_in_doubt(), || {
            format!("replica {node} was told {receipt:?}, and that is not on their disks")
        })
    }

    /// Checks a replica's claim to a client that these dots are stable: every replica that it counts as active must
    /// have them on disk.
    pub(in crate::sim) fn stable<M: Holds<S>>(
        &self,
        node: usize,
        replica: &Replica<M>,
        dots: &DotSet,
    ) -> Result<(), Violation> {
        let lacks = |other: &ReplicaId| self.disks_with(dots, |id| id == *other) == 0 && !dots.is_empty();
        let lacking = replica.active().map(|(other, _)| other).find(lacks);
        self.blind.holds(Check::Honest, lacking.is_none() || self.is_in_doubt(), || {
            format!("replica {node} tells a client that {dots:?} is stable, and {lacking:?} lacks some of it")
        })
    }

    /// A client takes a token with it, and came with another one: nothing may take back what is new in it.
    pub(in crate::sim) fn handed_out(&self, node: usize, token: &Token, before: &DotSet) -> Result<(), Violation> {
        let durable = &self.nodes[node].durable;
        let new = token.dots().difference(before);
        self.blind.holds(Check::TokenDurable, new.is_subset(durable) || self.has_clashed(), || {
            format!("replica {node} hands out {token:?}, and has {durable:?} on disk")
        })
    }

    /// Checks a read as it is shown to a client, and adds its dots to what the client has read. The read must keep the
    /// `promised` session guarantees and meet its level, and each claim in `achieved` must be true. A linearizable read
    /// is also added to the history that is checked at the end of the run.
    pub(in crate::sim) fn shown(
        &mut self,
        client: usize,
        node: usize,
        sight: &Sight,
        promised: Guarantees,
    ) -> Result<(), Violation> {
        let Sight { received, asked, at, acknowledged, committed, level, achieved } = sight;
        if !self.has_clashed() {
            self.check_session(client, node, sight, promised)?;
        }

        // Being committed or stable is confirmed only after the read, so `achieved` need not say so.
        self.blind.holds(Check::Honest, achieved.meets(&level.before_reading()), || {
            format!("client {client} asked replica {node} for {level:?}, and got {achieved}")
        })?;
        if !self.is_in_doubt() {
            self.check_age(client, node, sight)?;
            if achieved.linearizable {
                self.check_commits(client, node, committed, received)?;
                let last = received.last(self.group());
                self.commits.told.read(client, *asked, self.now, last);
            }

            let claims = achieved.committed || level.is_committed();
            self.blind.holds(Check::Honest, !claims || self.is_at_voters(received, false), || {
                let missing = received.difference(&self.acknowledged_by_most());
                format!("client {client} is told at replica {node} that all is committed, and {missing:?} is not")
            })?;

            let sees_all = achieved.quorum.is_empty() || acknowledged.is_subset(received);
            self.blind.holds(Check::QuorumSees, sees_all, || {
                let missing = acknowledged.difference(received);
                format!("client {client} reads by quorum at replica {node}, {at} ms, and misses {missing:?}")
            })?;
        }

        self.sessions.clients[client].read.union_with(received);
        Ok(())
    }

    /// Checks that a read includes the client's earlier writes and reads, as far as these guarantees were `promised`,
    /// or the replica claims to have achieved them.
    fn check_session(&self, client: usize, node: usize, sight: &Sight, promised: Guarantees) -> Result<(), Violation> {
        let Sight { received, achieved, .. } = sight;
        let truth = &self.sessions.clients[client];
        let lacks_own = truth.written.difference(received);
        let lacks_read = truth.read.difference(received);
        let story = |lacks: &DotSet, did: &str| {
            format!("client {client} reads at replica {node} without {lacks:?}, which it had {did} before")
        };
        let has_writes = lacks_own.is_empty();
        let has_reads = lacks_read.is_empty();
        self.blind
            .holds(Check::ReadYourWrites, has_writes || !promised.read_your_writes, || story(&lacks_own, "written"))?;
        self.blind
            .holds(Check::MonotonicReads, has_reads || !promised.monotonic_reads, || story(&lacks_read, "read"))?;

        let Guarantees { read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads } =
            achieved.guarantees;
        let claims_own = read_your_writes || monotonic_writes;
        let claims_read = monotonic_reads || writes_follow_reads;
        self.blind.holds(Check::Honest, (has_writes || !claims_own) && (has_reads || !claims_read), || {
            format!("client {client} is told at replica {node}: {achieved}; and lacks {lacks_own:?}, {lacks_read:?}")
        })
    }

    fn check_age(&self, client: usize, node: usize, sight: &Sight) -> Result<(), Violation> {
        let Sight { received, at, achieved, .. } = sight;
        let then = achieved.age.and_then(|age| Duration::from_millis(*at).checked_sub(age));
        let Some(then) = then else { return Ok(()) };
        // Within one millisecond nobody knows what came first.
        let was_there = |arrived: u64| Duration::from_millis(arrived) < then;
        let missed =
            self.sessions.arrivals.iter().find(|(arrived, dots)| was_there(*arrived) && !dots.is_subset(received));
        self.blind.holds(Check::Age, missed.is_none(), || {
            format!("client {client} reads at replica {node}, {at} ms: {achieved}; a voter had {missed:?} by then")
        })
    }

    /// Notes an edit that is confirmed to a client. Checks that the replica had the client's earlier writes and reads
    /// when it made the edit, as far as these guarantees were `promised`.
    pub(in crate::sim) fn told(
        &mut self,
        client: usize,
        node: usize,
        writing: &Writing,
        promised: Guarantees,
    ) -> Result<(), Violation> {
        let Writing { dots, received } = writing;
        let truth = &mut self.sessions.clients[client];
        let lacks_own = truth.written.difference(received);
        let lacks_read = truth.read.difference(received);
        // An edit that changed nothing relies on what was there, so all of that counts as written by the client.
        truth.written.union_with(if dots.is_empty() { received } else { dots });
        let story =
            |lacks: &DotSet| format!("client {client} writes {dots:?} at replica {node}, which lacks {lacks:?}");
        let follows = |lacks: &DotSet, promised: bool| lacks.is_empty() || !promised || self.has_clashed();
        let follows_writes = follows(&lacks_own, promised.monotonic_writes);
        let follows_reads = follows(&lacks_read, promised.writes_follow_reads);
        self.blind.holds(Check::MonotonicWrites, follows_writes, || story(&lacks_own))?;
        self.blind.holds(Check::WritesFollowReads, follows_reads, || story(&lacks_read))
    }
}
