//! How fast the three sources of order are: three processes on redb, linked over loopback.

use crdt_sync::internal::sim::Chance;

use super::database::{Database, Kind};
use crate::cluster::Cluster;
use crate::pace::{WRITES, race};
use crate::words::{OPENING_BALANCE, Sequenced};

#[test]
#[ignore = "a benchmark"]
fn side_by_side() {
    println!("\n| | commits a second | p50 | p99 | passed at most |\n|---|---:|---:|---:|---:|");
    for (name, kind) in [("slots", None), ("etcd", Some(Kind::Etcd)), ("PostgreSQL", Some(Kind::Postgres))] {
        let (server, mut cluster) = (kind.map(Database::start), Cluster::new(3, None, Chance::new(0)));
        cluster.sequenced = server.as_ref().map(|server| Sequenced {
            address: server.address.clone(),
            has_voters: false,
            is_flaky: false,
        });
        let mut peers = Vec::new();
        for at in 0..3 {
            peers.push(cluster.start_with(at, peers.clone()).unwrap().address);
        }
        cluster.commits(0).unwrap();
        race(&cluster, &format!("{name}, 1 caller"), &[0], true);
        race(&cluster, &format!("{name}, 8 callers at 3 nodes"), &[0, 1, 2, 0, 1, 2, 0, 1], true);
        let balance = cluster.contents().unwrap().view.balances[0] - OPENING_BALANCE;
        assert_eq!(balance, 2 * WRITES as i64, "each commit counts once");
    }
}
