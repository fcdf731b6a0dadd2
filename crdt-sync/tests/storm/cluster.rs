//! The servers of one round, with their stores and their network.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use crdt_sync::RedbStorage;
use crdt_sync::drive::Node;
use crdt_sync::internal::sim::{Chance, Fault};
use tempfile::TempDir;

use crate::PATIENCE;
use crate::across::Books;
use crate::history::{Call, History};
use crate::judge::{Check, Violation};
use crate::process::Process;
use crate::proxy::Network;
use crate::server::config;
use crate::shop::Shop;
use crate::words::{Answer, Ask, Change, Contents, Request, Sequenced, Setup, Status};

pub(crate) struct Cluster {
    processes: Vec<Mutex<Option<Arc<Process>>>>,
    /// The program of each server that still runs an earlier release.
    releases: Mutex<BTreeMap<usize, PathBuf>>,
    pub(crate) network: Network,
    pub(crate) history: Arc<History>,
    pub(crate) voters: Vec<String>,
    /// So many of them vote at first. If those are not all, the voters change.
    pub(crate) founders: usize,
    fault: Option<Fault>,
    pub(crate) sequenced: Option<Sequenced>,
    folder: TempDir,
}

impl Cluster {
    /// Makes the stores. No server runs yet.
    pub(crate) fn new(servers: usize, fault: Option<Fault>, chance: Chance) -> Self {
        let mut cluster = Self {
            processes: (0..servers).map(|_| Mutex::default()).collect(),
            releases: Mutex::default(),
            network: Network::new(servers, chance),
            history: Arc::new(History::new()),
            voters: Vec::new(),
            founders: servers,
            fault,
            sequenced: None,
            folder: tempfile::tempdir().unwrap(),
        };
        for at in 0..servers {
            let node = Node::<Shop>::open(RedbStorage::open(cluster.store(at)).unwrap(), config()).unwrap();
            cluster.voters.push(node.id().to_string());
            node.close().wait().unwrap();
        }
        cluster
    }

    pub(crate) fn size(&self) -> usize {
        self.processes.len()
    }

    pub(crate) fn changes_voters(&self) -> bool {
        self.founders < self.size()
    }

    pub(crate) fn store(&self, at: usize) -> PathBuf {
        self.folder.path().join(format!("server-{at}"))
    }

    pub(crate) fn process(&self, at: usize) -> Option<Arc<Process>> {
        self.processes[at].lock().unwrap().clone()
    }

    pub(crate) fn start(&self, at: usize) -> Result<Status, Violation> {
        self.start_with(at, self.network.proxies[at].clone())
    }

    /// Starts a server that connects to these addresses.
    pub(crate) fn start_with(&self, at: usize, peers: Vec<SocketAddr>) -> Result<Status, Violation> {
        let fault = self.fault.map(|fault| format!("{fault:?}"));
        let setup = Setup {
            store: self.store(at),
            voters: self.voters.iter().take(self.founders).cloned().collect(),
            peers,
            fault,
            sequenced: self.sequenced.clone(),
        };
        let release = self.releases.lock().unwrap().get(&at).cloned();
        let program = release.unwrap_or_else(|| std::env::current_exe().unwrap());
        let process = Process::start(&program, at, &setup, Arc::clone(&self.history));
        *self.processes[at].lock().unwrap() = Some(Arc::new(process));
        self.status(at).inspect(|status| self.network.route(at, Some(status.address)))
    }

    /// Lets all servers run this program of an earlier release, until they are upgraded.
    pub(crate) fn begin_with(&self, release: &Path) {
        *self.releases.lock().unwrap() = (0..self.size()).map(|at| (at, release.to_owned())).collect();
    }

    /// Kills one server of an earlier release, if there is one left. It starts again with today's program.
    pub(crate) fn upgrade_one(&self) -> Option<usize> {
        let (at, _) = self.releases.lock().unwrap().pop_last()?;
        self.history.note(&format!("upgrade of {at}"));
        self.kill(at);
        Some(at)
    }

    /// Says whether the server ran.
    pub(crate) fn kill(&self, at: usize) -> bool {
        self.network.route(at, None);
        self.processes[at].lock().unwrap().take().inspect(|process| process.kill()).is_some()
    }

    pub(crate) fn call(&self, at: usize, within_ms: u64, ask: Ask) -> Call {
        self.history.record(at, ask.clone(), |number| {
            let Some(process) = self.process(at) else { return Answer::Failed("down".into()) };
            process.ask(&Request { number, within_ms, ask }).unwrap_or_else(|| {
                self.history.alarm(at, &format!("call {number} has ignored its time limit"));
                Answer::Unknown("no answer".into())
            })
        })
    }

    /// Has a server do what can't fail.
    pub(crate) fn order(&self, at: usize, ask: Ask) -> Result<(), Violation> {
        let call = self.call(at, 0, ask);
        Check::Peace.that(call.answer == Answer::Done, || call.to_string())
    }

    fn status(&self, at: usize) -> Result<Status, Violation> {
        match self.call(at, 0, Ask::Status).answer {
            Answer::Status(status) => Ok(status),
            _ => Err(Check::Peace.broken(format!("server {at} has ended: {:#?}", self.history.alarms()))),
        }
    }

    /// Waits until each server has a link to each other one.
    pub(crate) fn linked(&self) -> Result<(), Violation> {
        let mut tries = 0_u32;
        until("the servers do not link", || {
            let all = (0..self.size()).map(|at| self.status(at)).collect::<Result<Vec<_>, _>>()?;
            let lacks = |one: &Status| all.iter().any(|other| other.id != one.id && !one.linked.contains(&other.id));
            let lacking: Vec<usize> = (0..all.len()).filter(|at| lacks(&all[*at])).collect();
            tries += 1;
            // Links break so often here that the waits between attempts would grow to half a minute.
            if tries >= 8 && tries.is_power_of_two() {
                lacking.iter().try_for_each(|at| self.order(*at, Ask::Dial))?;
            }
            Ok(lacking.is_empty().then_some(()))
        })
    }

    /// Waits until a commit succeeds at this server. Says how soon the first new commit of any client was answered.
    pub(crate) fn commits(&self, at: usize) -> Result<Duration, Violation> {
        let (start, story) = (self.history.now(), format!("server {at} reaches a majority and does not commit"));
        // Servers with a seeded fault may contradict each other. Then they stop their commits for good.
        let (begun, is_seeded) = (Instant::now(), self.fault.is_some());
        until(&story, || {
            Check::Progress.that(!is_seeded || begun.elapsed() < Duration::from_secs(4), || story.clone())?;
            let answer = self.call(at, if is_seeded { 2_000 } else { 10_000 }, Ask::Commit(Change::Probe)).answer;
            Ok(self.history.first_commit_after(start).filter(|_| matches!(answer, Answer::Committed(_))))
        })
    }

    /// Runs recoveries until no server finds an open transaction.
    pub(crate) fn books(&self) -> Result<Vec<Books>, Violation> {
        until("transactions stay open", || {
            let all: Vec<_> = (0..self.size()).map(|at| self.call(at, 10_000, Ask::Recover).answer).collect();
            let books = |answer| if let Answer::Recovered { books, .. } = answer { books } else { None };
            Ok(all.into_iter().map(books).collect())
        })
    }

    /// Waits until all servers have the same data.
    pub(crate) fn contents(&self) -> Result<Contents, Violation> {
        until("the servers do not come to the same data", || {
            let all: Vec<_> = (0..self.size()).map(|at| self.call(at, 10_000, Ask::ReadAll).answer).collect();
            Ok(match &all[0] {
                Answer::All(contents) if all.iter().all(|other| *other == all[0]) => Some(contents.clone()),
                _ => None,
            })
        })
    }
}

fn until<T>(otherwise: &str, mut look: impl FnMut() -> Result<Option<T>, Violation>) -> Result<T, Violation> {
    let start = Instant::now();
    loop {
        if let Some(found) = look()? {
            return Ok(found);
        }
        Check::Progress.that(start.elapsed() < PATIENCE, || otherwise.to_owned())?;
        thread::sleep(Duration::from_millis(30) + start.elapsed() / 10);
    }
}
