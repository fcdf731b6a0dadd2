//! A server: this program once more, with a node. Requests come by its standard input, and it ends when that does.
//! Whatever it writes to its standard error is an alarm.

use std::error::Error;
use std::net::{SocketAddr, TcpListener};
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use crdt_sync::drive::{Lease, Node, Session, Subscription, blocking};
use crdt_sync::internal::sim::skew_wall_clock;
use crdt_sync::{Ack, Config, Event, Level, RedbStorage, ScopeId, Voters};

use crate::controls::fault_named;
use crate::pace::lap;
use crate::shop::{self, Shop};
use crate::words::{Answer, Ask, Request, Setup, Status, Visitor};
use crate::{across, seats};

pub(crate) const SETUP: &str = "STORM_SERVER";
const LEASE_LASTS: Duration = Duration::from_millis(900);

pub(crate) fn config() -> Config {
    Config::new(ScopeId::named("storm"))
}

struct Server {
    setup: Setup,
    node: Node<Shop>,
    branch: Node<Shop>,
    address: SocketAddr,
    links: Mutex<Vec<blocking::Service>>,
    lease: Mutex<Option<Lease>>,
}

#[test]
#[ignore = "another test runs it in a child process"]
fn serve() {
    let Ok(setup) = std::env::var(SETUP) else { return };
    let setup: Setup = serde_json::from_str(&setup).unwrap();
    let voters = Voters::new(setup.voters.iter().map(|id| id.parse().unwrap())).unwrap();
    let faults = setup.fault.iter().map(|name| fault_named(name)).collect();
    let config = Config { voters: Some(voters), faults, ..config() };
    let store = RedbStorage::open(&setup.store).unwrap();
    let node = match &setup.sequenced {
        #[cfg(all(feature = "sequencer-etcd", feature = "sequencer-postgres"))]
        Some(by) => crate::sequencers::open_server(store, config, by),
        _ => Node::open(store, config).unwrap(),
    };
    let branch = across::open_branch(&setup.store);
    for events in [node.subscribe(), branch.subscribe()] {
        thread::spawn(move || raise_alarms(events));
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let _listening = blocking::listen(&node, listener).unwrap();
    let server = &Server { setup, node, branch, address, links: Mutex::default(), lease: Mutex::default() };
    server.dial();
    thread::scope(|scope| {
        for line in std::io::stdin().lines().map_while(Result::ok) {
            scope.spawn(move || {
                let request: Request = serde_json::from_str(&line).unwrap();
                let answer = server.answer(&request).unwrap_or_else(|error| Answer::Unknown(error.to_string()));
                println!("\n{}", serde_json::to_string(&(request.number, answer)).unwrap());
            });
        }
        std::process::exit(0)
    })
}

/// No blow gives a node a reason for one of these events.
fn raise_alarms(mut events: Subscription) {
    while let Some(event) = events.wait(Duration::from_hours(24)) {
        if let Event::Equivocation(_)
        | Event::Diverged { .. }
        | Event::IdentityLost { .. }
        | Event::RolledBack { .. }
        | Event::Incompatible { .. }
        | Event::BadFrame { .. } = event
        {
            eprintln!("{event:?}");
        }
    }
}

impl Server {
    fn answer(&self, request: &Request) -> Result<Answer, Box<dyn Error>> {
        let (node, number, within) = (&self.node, request.number, Duration::from_millis(request.within_ms));
        Ok(match &request.ask {
            Ask::Commit(change) => shop::commit(node, number, *change, within),
            Ask::ReadLinearizable => {
                Answer::Read(node.read_at(Level::linearizable(), within, shop::view).wait()?.value)
            }
            Ask::ReadEventual => Answer::Read(node.read_at(Level::eventual(), within, shop::view).wait()?.value),
            Ask::ReadAll => Answer::All(node.read_at(Level::linearizable(), within, shop::contents).wait()?.value),
            Ask::ChangeVoters => crate::voters::change(node, number, within)?,
            Ask::ReadVoters => crate::voters::read(node),
            Ask::TakeLease => {
                let lease = node.lease(|shop| shop.jobs(), "job", LEASE_LASTS, within).wait()?;
                Answer::Holds { fence: self.lease.lock().unwrap().insert(lease).fence() }
            }
            Ask::CheckLease => match &*self.lease.lock().unwrap() {
                Some(lease) if lease.is_held() => Answer::Holds { fence: lease.fence() },
                _ => Answer::Failed("not held".into()),
            },
            Ask::GiveLeaseBack => {
                let lease = self.lease.lock().unwrap().take().ok_or("not held")?;
                lease.give_back(within).wait()?;
                Answer::Done
            }
            Ask::Add => {
                node.edit(|shop| shop.set().insert(number)).acked(Ack::Majority, within).wait()?;
                Answer::Done
            }
            Ask::Remove(element) => {
                let (removed, _) = node.edit(|shop| shop.set().remove(element)).acked(Ack::Majority, within).wait()?;
                if removed > 0 { Answer::Done } else { Answer::Failed("not here".into()) }
            }
            Ask::ReadSet => {
                let read = node.read_at(Level::quorum(), within, |shop| shop.set().iter().copied().collect());
                Answer::Set(read.wait()?.value)
            }
            Ask::Post(visitor) => {
                let mut session = self.session(visitor)?;
                session.edit(within, |shop| shop.posts().insert(number)).wait()?;
                Answer::Posts { seen: [number].into(), token: session.token().wait()?.to_string() }
            }
            Ask::ReadPosts(visitor) => {
                let mut session = self.session(visitor)?;
                let read = session.read(Level::eventual(), within, |shop| shop.posts().iter().copied().collect());
                Answer::Posts { seen: read.wait()?.value, token: session.token().wait()?.to_string() }
            }
            Ask::Mint => seats::mint(node, number, within)?,
            Ask::Sell(seat) => seats::sell(node, *seat, within)?,
            Ask::Reclaim(seat) => seats::reclaim(node, *seat, within)?,
            Ask::Transact => across::transact([node, &self.branch], number, within),
            Ask::Recover => across::recover([node, &self.branch], within),
            Ask::Status => {
                let linked = node.health().linked.iter().map(ToString::to_string).collect();
                Answer::Status(Status { id: node.id().to_string(), address: self.address, linked })
            }
            Ask::Dial => {
                self.dial();
                Answer::Done
            }
            Ask::SkewClock { ahead_seconds } => {
                skew_wall_clock(*ahead_seconds);
                Answer::Done
            }
            Ask::FillDisk { percent } => {
                let bytes = std::fs::metadata(&self.setup.store)?.len() * percent / 100;
                rlimit::Resource::FSIZE.set(bytes, rlimit::Resource::FSIZE.get_hard()?)?;
                Answer::Done
            }
            Ask::Race { laps, is_commit } => Answer::Raced((0..*laps).map(|_| lap(node, *is_commit)).collect()),
            Ask::Backup(to) => {
                node.backup(to).wait()?;
                Answer::Done
            }
        })
    }

    fn session(&self, visitor: &Visitor) -> Result<Session<Shop>, Box<dyn Error>> {
        Ok(match &visitor.token {
            Some(token) => self.node.resume(token.parse().unwrap())?,
            None => self.node.session()?,
        })
    }

    fn dial(&self) {
        let links = self.setup.peers.iter().map(|peer| blocking::connect(&self.node, *peer).unwrap());
        *self.links.lock().unwrap() = links.collect();
    }
}
