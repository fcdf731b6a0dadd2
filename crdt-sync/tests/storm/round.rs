//! A round: new servers, each kind of blow, and a verdict.

use std::path::Path;
use std::thread;

use crdt_sync::internal::sim::Chance;

use crate::cluster::Cluster;
use crate::judge::{self, Check, Violation};
use crate::nemesis::{Blow, Nemesis};
use crate::tally::Tally;
use crate::{across, clients};

/// Panics at a violation. The history of the last round stays in a file.
pub(crate) fn run(servers: usize, founders: usize, blow_ms_max: u64, mut chance: Chance, tally: &mut Tally) {
    let mut cluster = Cluster::new(servers, None, chance.fork());
    cluster.founders = founders;
    run_on(&cluster, &format!("of-{servers}"), blow_ms_max, chance, tally);
}

/// The same with servers that are set up and do not run yet.
pub(crate) fn run_on(cluster: &Cluster, name: &str, blow_ms_max: u64, chance: Chance, tally: &mut Tally) {
    let servers = cluster.size();
    let verdict = rage(cluster, Nemesis::new(cluster, tally, chance, blow_ms_max));
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("storm-{name}.txt"));
    std::fs::write(&file, cluster.history.to_string()).unwrap();
    if let Err(violation) = verdict {
        panic!("{violation}\nThe history is in {}", file.display());
    }
    let changes = if cluster.changes_voters() { " whose voters change" } else { "" };
    tally.add(&format!("rounds of {servers} servers{changes}"));
    tally.add_calls(&cluster.history.calls());
}

fn rage(cluster: &Cluster, mut nemesis: Nemesis<'_>) -> Result<(), Violation> {
    let mut blows = Blow::ALL;
    // A restore comes late, because three voters can spare no other one after it.
    let (early, late) = (..blows.len() - 1, blows.len() - 4..);
    blows[early].sort_by_cached_key(|_| nemesis.chance.draw());
    blows[late].sort_by_cached_key(|_| nemesis.chance.draw());
    let spared = if cluster.changes_voters() { 4 } else { 0 };
    nemesis.heal()?;
    let raged = thread::scope(|scope| {
        let _clients = clients::start(scope, cluster, nemesis.chance.fork());
        let raged = blows.into_iter().skip(spared).enumerate().try_for_each(|(count, blow)| {
            if count == 3 {
                nemesis.back_up()?;
            }
            // A delay keeps messages on their way, where the next blow finds them.
            let other = nemesis.chance.pick(&Blow::ALL[early]);
            let first = nemesis.chance.pick(&[None, None, Some(Blow::Delay), Some(other)]);
            nemesis.attack(&Vec::from_iter(first.into_iter().chain([blow])))?;
            nemesis.heal()?;
            if count > 0 && cluster.upgrade_one().is_some() { nemesis.heal() } else { Ok(()) }
        });
        // All die in the middle of their work: what is there at the end has come from the disks.
        let all = nemesis.servers();
        nemesis.kill(&all);
        raged
    });
    let end = raged.and_then(|()| nemesis.heal()).and_then(|()| Ok((cluster.books()?, cluster.contents()?)));
    // A wrong answer says more than the standstill that may follow it.
    let (calls, alarms) = (cluster.history.calls(), cluster.history.alarms());
    judge::answers(&calls)?;
    Check::Peace.that(alarms.is_empty(), || alarms.join("\n"))?;
    let (books, contents) = end?;
    across::judge(&calls, &books)?;
    judge::end(&calls, &contents)
}
