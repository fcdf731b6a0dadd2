//! What reads at each level cost, and whether they keep their word: three servers, readers that come to another server than
//! the writer, and an outage.

use std::net::TcpListener;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use crdt_core::{OrSet, ReplicaId};
use crdt_sync::drive::blocking::{self, Service};
use crdt_sync::drive::{Node, NodeError};
use crdt_sync::monitoring::Tier;
use crdt_sync::{Ack, Config, Level, RedbStorage, ScopeId, Voters};

use super::Outcome;

type Server = Node<OrSet<u64>>;

/// Reads while all servers are linked, and while none is.
const READS: [(u64, Duration); 2] = [(10, Duration::from_secs(10)), (3, Duration::from_millis(30))];
/// How old the data of a bounded read may be.
const AGE: Duration = Duration::from_millis(50);
/// After this, nothing is on its way between the servers.
const QUIET: Duration = Duration::from_millis(60);

/// A level, and what it says about the newest edit.
struct Promise {
    name: &'static str,
    level: Level,
    /// It only speaks of edits that a majority has acknowledged.
    of_acked: bool,
    /// Whether a read keeps it that shows the edit or does not, and so many servers have the edit.
    is_kept: fn(bool, usize) -> bool,
}

const fn promise(name: &'static str, level: Level, of_acked: bool, is_kept: fn(bool, usize) -> bool) -> Promise {
    Promise { name, level, of_acked, is_kept }
}

/// Tries all levels. An error means that one of them did not keep its word.
pub fn levels(folder: &Path) -> Outcome<String> {
    let servers = open(folder)?;
    let promises = [
        promise("eventual", Level::eventual(), false, |_, _| true),
        promise("session", Level::session(), false, |shown, _| shown),
        promise("bounded", Level::bounded(AGE), true, |shown, _| shown),
        promise("quorum", Level::quorum(), true, |shown, _| shown),
        promise("committed", Level::committed(), false, |shown, holders| !shown || holders > 1),
    ];
    let mut lines = vec!["level      trips  bytes  reads  newest missing    oldest  refused  violations".to_owned()];
    let (mut number, mut violations) = (0, 0);
    for promise in promises {
        let mut links = link(&servers)?;
        let (trips, bytes) = cost(&servers[0], &promise, &mut number)?;
        let (mut reads, mut missing, mut refused, mut broken) = (0, 0, 0, 0);
        let mut oldest = Some(Duration::ZERO);
        for (count, within) in READS {
            for _ in 0..count {
                (reads, number) = (reads + 1, number + 1);
                match read(&servers, &promise, number, within)? {
                    None => refused += 1,
                    Some(Seen { shown, is_kept, age }) => {
                        (missing, broken) = (missing + u32::from(!shown), broken + u32::from(!is_kept));
                        oldest = oldest.zip(age).map(|(oldest, age)| oldest.max(age));
                    }
                }
            }
            links.clear();
        }
        let name = promise.name;
        let oldest = oldest.map_or_else(|| "unknown".to_owned(), |age| format!("{} ms", age.as_millis()));
        lines.push(format!(
            "{name:<9}  {trips:>5.1}  {bytes:>5}  {reads:>5}  {missing:>14}  {oldest:>8}  {refused:>7}  {broken:>10}"
        ));
        violations += broken;
    }
    let table = lines.join("\n");
    if violations > 0 {
        Err(format!("{violations} reads broke the promise of their level:\n{table}").into())
    } else {
        Ok(table)
    }
}

/// Three servers that vote. Each was opened once before, to learn its id.
fn open(folder: &Path) -> Outcome<Vec<Server>> {
    let open = |number: &usize, voters: Option<Voters>| -> Result<Server, NodeError> {
        let config = Config { voters, ..Config::new(ScopeId::named("levels")) };
        Server::open(RedbStorage::open(folder.join(format!("server {number}")))?, config)
    };
    let mut ids: Vec<ReplicaId> = Vec::new();
    for number in 0..3 {
        let server = open(&number, None)?;
        ids.push(server.id());
        server.close().wait()?;
    }
    let voters = Voters::new(ids)?;
    Ok([0, 1, 2].iter().map(|number| open(number, Some(voters.clone()))).collect::<Result<_, _>>()?)
}

/// Links each server with each, until this is dropped.
fn link(servers: &[Server]) -> Outcome<Vec<Service>> {
    let mut links = Vec::new();
    for (at, server) in servers.iter().enumerate() {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let address = listener.local_addr()?;
        links.push(blocking::listen(server, listener)?);
        for other in &servers[..at] {
            links.push(blocking::connect(other, address)?);
        }
    }
    for server in servers {
        // It is linked with both others when both have answered.
        server.read_at(Level::bounded(AGE), READS[0].1, |_| ()).wait()?;
    }
    Ok(links)
}

/// Round trips and bytes of one read, where nothing else happens; for what others have to confirm, right after an edit.
fn cost(server: &Server, promise: &Promise, number: &mut u64) -> Outcome<(f64, u64)> {
    const TIMES: u64 = 3;
    let (mut questions, mut bytes) = (0, 0);
    for _ in 0..TIMES {
        sleep(AGE + QUIET);
        if promise.level.is_committed() {
            *number += 1;
            server.edit(|set| set.insert(*number)).wait()?;
        }
        let before = server.stats();
        server.read_at(promise.level, READS[0].1, |set| set.len()).wait()?;
        // The last answer may come after the majority.
        sleep(Duration::from_millis(5));
        let after = server.stats();
        let (sent, received) = (after.sent_by(Tier::Control), after.received_by(Tier::Control));
        questions += sent.messages - before.sent_by(Tier::Control).messages;
        bytes += sent.bytes + received.bytes;
        bytes -= before.sent_by(Tier::Control).bytes + before.received_by(Tier::Control).bytes;
    }
    // Each trip asks both others.
    Ok((questions as f64 / 2.0 / TIMES as f64, bytes / TIMES))
}

/// What a reader got.
struct Seen {
    /// Whether that had the newest edit.
    shown: bool,
    is_kept: bool,
    /// How old it was at most; none if nobody can say.
    age: Option<Duration>,
}

/// One client writes at one server and reads at the next. Says what the read showed, and whether it kept the promise; nothing
/// if it was refused.
fn read(servers: &[Server], promise: &Promise, number: u64, within: Duration) -> Outcome<Option<Seen>> {
    let at = |number: u64| &servers[(number % 3) as usize];
    let mut session = at(number).session()?;
    session.edit(within, |set| set.insert(number)).wait()?;
    let counts = !promise.of_acked || session.acked(Ack::Majority, within).wait().is_ok();
    if promise.level.age().is_some() {
        sleep(AGE);
    }
    let token = session.token().wait()?;
    let shows = |set: &OrSet<u64>| set.contains(&number);
    let read = if promise.level == Level::session() {
        at(number + 1).resume(token)?.read(Level::eventual(), within, shows).wait()
    } else {
        at(number + 1).read_at(promise.level, within, shows).wait()
    };
    let Ok(read) = read else { return Ok(None) };
    let holders = servers.iter().filter(|server| server.read(shows)).count();
    let is_kept = !counts || (promise.is_kept)(read.value, holders);
    Ok(Some(Seen { shown: read.value, is_kept, age: read.achieved.age }))
}
