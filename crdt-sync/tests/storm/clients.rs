//! The workloads. Each server has one client of each, so that both sides of a cut stay busy.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, Scope};
use std::time::Duration;

use crdt_sync::internal::sim::Chance;

use crate::cluster::Cluster;
use crate::history::Call;
use crate::words::{ACCOUNTS, Answer, Ask, Change, Visitor};

/// It runs until a call returns none: then the round is over.
type Workload = fn(&mut Client<'_>) -> Option<()>;

/// Each with the mean time between two of its calls in the whole cluster, in beats.
const WORKLOADS: [(Workload, u64); 9] = [
    (register, 8),
    (names, 16),
    (bank, 16),
    (reads, 2),
    (lease, 3),
    (set, 10),
    (sessions, 16),
    (seats, 8),
    (across, 32),
];

const OPERATOR: (Workload, u64) = (operator, 6);

/// The time of a commit in the quiet cluster, within bounds. So clients do not overload a slow machine.
fn beat_ms(cluster: &Cluster) -> u64 {
    let probes = [0; 5].map(|at| cluster.call(at, 1_000, Ask::Commit(Change::Probe)));
    let mut took = probes.map(|call| (call.ended - call.began) / 1_000);
    took.sort_unstable();
    took[2].clamp(12, 100)
}

/// The clients end when the result is dropped.
pub(crate) fn start<'s>(scope: &'s Scope<'s, '_>, cluster: &'s Cluster, mut chance: Chance) -> Vec<Sender<()>> {
    let (mut running, beat_ms) = (Vec::new(), beat_ms(cluster));
    cluster.history.note(&format!("clients start, with a beat of {beat_ms} ms"));
    for home in 0..cluster.size() {
        for (workload, beats) in WORKLOADS.into_iter().chain(cluster.changes_voters().then_some(OPERATOR)) {
            let (runs, end) = mpsc::channel();
            let pause_ms_max = 2 * beats * beat_ms * cluster.size() as u64;
            let mut client = Client { cluster, home, chance: chance.fork(), pause_ms_max, end };
            scope.spawn(move || workload(&mut client));
            running.push(runs);
        }
    }
    running
}

struct Client<'c> {
    cluster: &'c Cluster,
    home: usize,
    chance: Chance,
    pause_ms_max: u64,
    end: Receiver<()>,
}

impl Client<'_> {
    /// Calls its own server after a pause.
    fn call(&mut self, ask: Ask) -> Option<Call> {
        self.pause().map(|()| self.call_at(self.home, ask))
    }

    /// None if the round is over.
    fn pause(&mut self) -> Option<()> {
        let pause = Duration::from_millis(self.chance.below(self.pause_ms_max));
        (self.end.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)).then_some(())
    }

    /// Calls any server at once: that races with what the call before has set off.
    fn call_anywhere(&mut self, ask: Ask) -> Call {
        let at = self.chance.below(self.cluster.size() as u64) as usize;
        self.call_at(at, ask)
    }

    fn call_at(&mut self, at: usize, ask: Ask) -> Call {
        self.cluster.call(at, self.chance.pick(&[50, 300, 1_000, 3_000]), ask)
    }
}

fn register(client: &mut Client<'_>) -> Option<()> {
    loop {
        if let Answer::Read(view) = client.call(Ask::ReadEventual)?.answer {
            client.call_at(client.home, Ask::Commit(Change::Swap { expected: view.register }));
            client.call_anywhere(Ask::ReadLinearizable);
        }
    }
}

/// All clients want the same names, one after the other.
fn names(client: &mut Client<'_>) -> Option<()> {
    let mut name = 0;
    loop {
        let mut answer = client.call(Ask::Commit(Change::Claim { name }))?.answer;
        while let Answer::Refused(_) = answer {
            name += 1;
            answer = client.call_at(client.home, Ask::Commit(Change::Claim { name })).answer;
        }
        name += u64::from(matches!(answer, Answer::Committed(_)));
    }
}

fn bank(client: &mut Client<'_>) -> Option<()> {
    loop {
        let from = client.chance.below(ACCOUNTS as u64) as usize;
        let to = (from + client.chance.between(1, ACCOUNTS as u64 - 1) as usize) % ACCOUNTS;
        let amount = client.chance.between(1, 100) as u32;
        client.call(Ask::Commit(Change::Pay { from, to, amount }))?;
    }
}

/// Watches the register, the bank and the set.
fn reads(client: &mut Client<'_>) -> Option<()> {
    loop {
        let ask = client.chance.pick(&[Ask::ReadLinearizable, Ask::ReadSet, Ask::ReadEventual]);
        client.call(ask)?;
    }
}

fn operator(client: &mut Client<'_>) -> Option<()> {
    loop {
        client.call(Ask::ReadVoters)?;
        client.cluster.call(client.home, 5_000, Ask::ChangeVoters);
        client.call_anywhere(Ask::ReadVoters);
    }
}

fn lease(client: &mut Client<'_>) -> Option<()> {
    loop {
        let mut answer = client.call(Ask::TakeLease)?.answer;
        while let Answer::Holds { .. } = answer {
            let ask = if client.chance.percent(15) { Ask::GiveLeaseBack } else { Ask::CheckLease };
            answer = client.call(ask)?.answer;
        }
    }
}

fn set(client: &mut Client<'_>) -> Option<()> {
    loop {
        let added = client.call(Ask::Add)?;
        client.call_anywhere(Ask::ReadSet);
        if added.answer == Answer::Done && client.chance.percent(40) {
            client.call(Ask::Remove(added.number))?;
        }
    }
}

/// Another server reclaims a seat, and then both try to sell it at once. The first one may not have heard of that yet.
fn seats(client: &mut Client<'_>) -> Option<()> {
    let (cluster, home) = (client.cluster, client.home);
    loop {
        let seat = client.call(Ask::Mint)?.number;
        client.pause()?;
        let heir = client.call_anywhere(Ask::Reclaim(seat)).server;
        thread::scope(|scope| {
            for at in [home, heir] {
                scope.spawn(move || cluster.call(at, 3_000, Ask::Sell(seat)));
            }
        });
    }
}

fn across(client: &mut Client<'_>) -> Option<()> {
    loop {
        if client.call(Ask::Transact)?.answer != Answer::Done {
            client.call(Ask::Recover)?;
        }
    }
}

/// A session ends after a while, as it may wait for a post that was lost with a disk.
fn sessions(client: &mut Client<'_>) -> Option<()> {
    let keep_token = |visitor: &mut Visitor, call: Call| {
        if let Answer::Posts { token, .. } = call.answer {
            visitor.token = Some(token);
        }
    };
    loop {
        let mut visitor = Visitor { session: client.chance.draw(), token: None };
        for _ in 0..6 {
            let posted = client.call(Ask::Post(visitor.clone()))?;
            keep_token(&mut visitor, posted);
            for _ in 0..2 {
                let read = client.call_anywhere(Ask::ReadPosts(visitor.clone()));
                keep_token(&mut visitor, read);
            }
        }
    }
}
