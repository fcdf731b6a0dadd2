//! The storm over a sequencer. On top of the usual blows, its server is killed again and again, and appends get lost.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crdt_sync::drive::Node;
use crdt_sync::{Config, RedbStorage};

use super::database::{self, Database, Kind};
use super::tricks::Line;
use crate::cluster::Cluster;
use crate::shop::Shop;
use crate::tally::Tally;
use crate::words::Sequenced;
use crate::{PATIENCE, chance, round, variable};

const KILLS: &str = "kills of the sequencer";
const FLOORS: [(&str, u64); 7] = [
    (KILLS, 3),
    ("register: swapped", 5),
    ("names: claimed", 5),
    ("bank: paid", 5),
    ("linearizable reads", 20),
    ("lease: taken", 1),
    ("across: committed", 1),
];

/// Opens the node in the process of a server.
pub(crate) fn open_server(store: RedbStorage, mut config: Config, by: &Sequenced) -> Node<Shop> {
    let sequencer = database::connect(&by.address);
    sequencer.tricks.set(if by.is_flaky { Line::Flaky } else { Line::Well });
    config.voters.take_if(|_| !by.has_voters);
    Node::open_with_sequencer(store, config, sequencer).unwrap()
}

#[test]
#[ignore = "needs etcd"]
fn over_etcd() {
    rage(Kind::Etcd, false);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn over_postgres() {
    rage(Kind::Postgres, true);
}

/// Rounds with and without voters take turns. Without them, the workload of the set gets no acknowledgements.
fn rage(kind: Kind, mut has_voters: bool) {
    let length = Duration::from_secs(variable("STORM_SECONDS").unwrap_or(0));
    let (mut chance, mut tally, start) = (chance(), Tally::default(), Instant::now());
    while start.elapsed() < length || FLOORS.iter().any(|(what, floor)| tally.count(what) < *floor) {
        assert!(start.elapsed() < length + 10 * PATIENCE, "the storm has not reached {FLOORS:?}\n{tally}");
        let (mut server, mut cluster) = (Database::start(kind), Cluster::new(3, None, chance.fork()));
        cluster.sequenced = Some(Sequenced { address: server.address.clone(), has_voters, is_flaky: true });
        let (history, mut pauses) = (&cluster.history, chance.fork());
        thread::scope(|scope| {
            let (rages, end) = mpsc::channel::<()>();
            let killer = scope.spawn(move || {
                let mut kills = 0;
                while end.recv_timeout(Duration::from_millis(pauses.between(1_000, 5_000)))
                    == Err(RecvTimeoutError::Timeout)
                {
                    history.note("the sequencer is killed");
                    server.kill();
                    server.launch();
                    kills += 1;
                }
                kills
            });
            round::run_on(&cluster, &format!("over-{kind:?}"), 1_000, chance.fork(), &mut tally);
            drop(rages);
            (0..killer.join().unwrap()).for_each(|_| tally.add(KILLS));
        });
        has_voters = !has_voters;
    }
    println!("{kind:?}: 0 violations in {:.0?}\n{tally}", start.elapsed());
}
