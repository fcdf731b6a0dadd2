//! The nemesis strikes, waits, and heals. Whenever most voters are unhurt, it demands a commit.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use crdt_sync::RedbStorage;
use crdt_sync::internal::sim::Chance;

use crate::cluster::Cluster;
use crate::judge::{Check, Violation};
use crate::process::Pause;
use crate::proxy::Way;
use crate::tally::{self, Tally};
use crate::words::{Answer, Ask, Change};

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Blow {
    KillMinority,
    KillMajority,
    Pause,
    CutMinority,
    /// No side has a majority.
    CutAll,
    /// A minority can't send, or can't receive.
    CutOneWay,
    /// Two sides reach one server in the middle, and not each other.
    Bridge,
    Delay,
    /// Cuts a server off as it answers a commit, before the others hear of the decision.
    Ambush,
    SkewClocks,
    FillDisk,
    /// A server loses its store, and with it its vote. So this hits the same server throughout a round.
    Restore,
}

impl Blow {
    pub(crate) const ALL: [Self; 12] = [
        Self::KillMinority,
        Self::KillMajority,
        Self::Pause,
        Self::CutMinority,
        Self::CutAll,
        Self::CutOneWay,
        Self::Bridge,
        Self::Delay,
        Self::Ambush,
        Self::SkewClocks,
        Self::FillDisk,
        Self::Restore,
    ];
}

/// The server that has a backup.
const BACKED_UP: usize = 0;

pub(crate) struct Nemesis<'r> {
    cluster: &'r Cluster,
    tally: &'r mut Tally,
    pub(crate) chance: Chance,
    blow_ms_max: u64,
    hurt: BTreeSet<usize>,
    paused: BTreeMap<usize, Pause>,
    full: BTreeSet<usize>,
    restored: Option<usize>,
}

impl<'r> Nemesis<'r> {
    pub(crate) fn new(cluster: &'r Cluster, tally: &'r mut Tally, chance: Chance, blow_ms_max: u64) -> Self {
        let (hurt, paused, full) = Default::default();
        Self { cluster, tally, chance, blow_ms_max, hurt, paused, full, restored: None }
    }

    /// Strikes these blows, one on top of the other.
    pub(crate) fn attack(&mut self, blows: &[Blow]) -> Result<(), Violation> {
        for blow in blows {
            self.strike(*blow)?;
            // Most blows are short.
            let ms_max = if self.chance.percent(25) { self.blow_ms_max } else { 1_000 };
            thread::sleep(Duration::from_millis(self.chance.between(100, ms_max)));
        }
        let mut well = self.servers();
        well.retain(|at| !self.hurt.contains(at) && self.restored != Some(*at));
        // Where the voters change, any three servers may be all of them.
        let spare = if self.cluster.changes_voters() { 1 } else { (self.cluster.size() - 1) / 2 };
        if !self.hurt.is_empty() && well.len() + spare >= self.cluster.size() {
            self.tally.time(tally::WENT_ON, self.cluster.commits(well[0])?);
        }
        Ok(())
    }

    fn strike(&mut self, blow: Blow) -> Result<(), Violation> {
        let (cluster, servers) = (self.cluster, self.servers());
        let (minority, majority) = servers.split_at(servers.len() / 2);
        cluster.history.note(&format!("{blow:?}, with the minority {minority:?} and the majority {majority:?}"));
        self.tally.add(&format!("blows: {blow:?}"));
        let mut awake = servers.clone();
        awake.retain(|at| cluster.process(*at).is_some() && !self.paused.contains_key(at));
        match blow {
            Blow::KillMinority => self.kill(minority),
            Blow::KillMajority => self.kill(majority),
            Blow::Pause => {
                self.paused.extend(cluster.process(awake[0]).map(|process| (awake[0], process.pause())));
                self.hurt.insert(awake[0]);
            }
            Blow::CutMinority => self.cut(minority, |from, to| minority.contains(from) != minority.contains(to)),
            Blow::CutAll => self.cut(&servers, |_, _| true),
            Blow::CutOneWay => {
                let (mute, deaf) = self.chance.pick(&[(minority, majority), (majority, minority)]);
                self.cut(minority, |from, to| mute.contains(from) && deaf.contains(to));
            }
            Blow::Bridge => self.cut(minority, |from, to| {
                minority.contains(from) != minority.contains(to) && ![from, to].contains(&&majority[0])
            }),
            Blow::Delay => cluster.network.change(|_, _, way| way.delay_ms = self.chance.pick(&[2, 20, 60])),
            Blow::Ambush => self.ambush(&awake),
            // They stay wrong after the heal.
            Blow::SkewClocks => {
                for (at, ahead_seconds) in awake.into_iter().zip([3_600, -3_600, 0]) {
                    cluster.order(at, Ask::SkewClock { ahead_seconds })?;
                }
            }
            Blow::FillDisk => {
                cluster.order(awake[0], Ask::FillDisk { percent: self.chance.below(20) })?;
                self.full.insert(awake[0]);
                self.hurt.insert(awake[0]);
            }
            Blow::Restore => {
                self.kill(&[BACKED_UP]);
                let store = cluster.store(BACKED_UP);
                RedbStorage::delete(&store).unwrap();
                RedbStorage::restore(store.with_extension("backup"), &store).unwrap();
                self.restored = Some(BACKED_UP);
            }
        }
        Ok(())
    }

    fn ambush(&mut self, awake: &[usize]) {
        let cluster = self.cluster;
        cluster.network.change(|_, _, way| way.delay_ms = 60);
        // The server that leads answers first, as a rule.
        let (answered, first) = mpsc::channel();
        thread::scope(|scope| {
            for (&at, answered) in awake.iter().zip(std::iter::repeat(answered)) {
                scope.spawn(move || answered.send(cluster.call(at, 700, Ask::Commit(Change::Probe))).is_ok());
            }
            let Some(call) = first.iter().find(|call| matches!(call.answer, Answer::Committed(_))) else { return };
            self.cut(&[call.server], |from, to| [from, to].contains(&&call.server));
            cluster.network.change(|_, _, way| way.delay_ms = 0);
            cluster.history.note(&format!("server {} is cut off", call.server));
            for &at in awake {
                scope.spawn(move || cluster.call(at, 700, Ask::ReadLinearizable));
            }
        });
    }

    pub(crate) fn back_up(&self) -> Result<(), Violation> {
        self.cluster.order(BACKED_UP, Ask::Backup(self.cluster.store(BACKED_UP).with_extension("backup")))
    }

    pub(crate) fn kill(&mut self, servers: &[usize]) {
        for at in servers {
            self.paused.remove(at);
            self.hurt.insert(*at);
            if self.cluster.kill(*at) {
                self.tally.add(tally::KILLS);
            }
        }
    }

    /// The servers that are not `hurt` still reach each other.
    fn cut(&mut self, hurt: &[usize], is_cut: impl Fn(&usize, &usize) -> bool) {
        self.hurt.extend(hurt);
        self.cluster.network.change(|from, to, way| way.is_cut |= is_cut(&from, &to));
        if self.chance.percent(25) {
            self.cluster.history.note("reset");
            self.cluster.network.reset();
        }
    }

    /// Starts all servers that do not run, mends the network, and waits for a commit.
    pub(crate) fn heal(&mut self) -> Result<(), Violation> {
        let cluster = self.cluster;
        // A store that has failed must be opened again.
        let full = Vec::from_iter(std::mem::take(&mut self.full));
        self.kill(&full);
        self.paused.clear();
        self.hurt.clear();
        if self.chance.percent(30) {
            cluster.history.note("reset");
            cluster.network.reset();
        }
        cluster.history.note("heal");
        cluster.network.change(|_, _, way| *way = Way::default());
        for at in (0..cluster.size()).filter(|at| cluster.process(*at).is_none()) {
            let (is_new, is_restored) = (cluster.start(at)?.id != cluster.voters[at], self.restored == Some(at));
            Check::Peace
                .that(is_new == is_restored, || format!("server {at}: new id {is_new}, restored {is_restored}"))?;
        }
        cluster.linked()?;
        let took = cluster.commits(self.servers()[0])?;
        cluster.history.note(&format!("resumed after {took:?}"));
        self.tally.time(tally::RESUMED, took);
        thread::sleep(Duration::from_millis(self.chance.below(300)));
        Ok(())
    }

    /// All servers, in a random order.
    pub(crate) fn servers(&mut self) -> Vec<usize> {
        let mut servers = Vec::from_iter(0..self.cluster.size());
        servers.sort_by_cached_key(|_| self.chance.draw());
        servers
    }
}
