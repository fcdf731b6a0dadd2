//! Controls: servers with a seeded fault must not pass. Only what clients were answered counts here, and no alarm of a
//! server.

use std::thread;
use std::time::{Duration, Instant};

use crdt_sync::internal::sim::{Chance, Fault};

use crate::cluster::Cluster;
use crate::judge::{self, Check, Violation};
use crate::nemesis::{Blow, Nemesis};
use crate::tally::Tally;
use crate::{chance, clients};

const REPORTED_WITHIN: Duration = Duration::from_mins(1);

/// Each fault, and the blows that bring it to light.
const CONTROLS: [(Fault, &[Blow]); 6] = [
    (Fault::MinorityDecides, &[Blow::CutAll]),
    (Fault::AcceptedIgnored, &[Blow::Ambush]),
    (Fault::PassedIsCommitted, &[Blow::Delay]),
    (Fault::OpenSlotUnread, &[Blow::Ambush]),
    (Fault::AckIsSent, &[Blow::Delay, Blow::CutMinority]),
    (Fault::WriteNotInToken, &[Blow::CutAll]),
];

pub(crate) fn fault_named(name: &str) -> Fault {
    let mut faults = CONTROLS.into_iter().map(|(fault, ..)| fault);
    faults.find(|fault| format!("{fault:?}") == name).unwrap_or_else(|| panic!("no control has the fault {name}"))
}

#[test]
#[ignore = "very slow fault injection"]
fn seeded_faults_are_reported() {
    let only = std::env::var("CRDT_FAULT").ok().map(|name| fault_named(&name));
    let (mut chance, mut missed) = (chance(), Vec::new());
    for (fault, blows) in CONTROLS.into_iter().filter(|(fault, ..)| only.is_none_or(|only| only == *fault)) {
        let start = Instant::now();
        // Servers that have stopped answer nothing more that could be wrong, so new ones take their place.
        let is_stuck =
            |outcome: &Result<(), Violation>| outcome.as_ref().is_err_and(|found| found.check == Check::Progress);
        let mut outcome = hunt(fault, blows, chance.fork(), start);
        while is_stuck(&outcome) && start.elapsed() < REPORTED_WITHIN {
            outcome = hunt(fault, blows, chance.fork(), start);
        }
        match outcome {
            Err(found) if ![Check::Progress, Check::Peace].contains(&found.check) => {
                println!("{fault:?}, after {:.1?}: {found}\n", start.elapsed())
            }
            other => missed.push((fault, other)),
        }
    }
    assert!(missed.is_empty(), "not reported: {missed:#?}");
}

fn hunt(fault: Fault, blows: &[Blow], mut chance: Chance, start: Instant) -> Result<(), Violation> {
    let (cluster, mut tally) = (Cluster::new(3, Some(fault), chance.fork()), Tally::default());
    let mut nemesis = Nemesis::new(&cluster, &mut tally, chance.fork(), 2_000);
    nemesis.heal()?;
    thread::scope(|scope| {
        let _clients = clients::start(scope, &cluster, chance);
        while start.elapsed() < REPORTED_WITHIN {
            // The judge also looks before the heal: servers that have decided differently may never recover.
            let attacked = nemesis.attack(blows);
            judge::answers(&cluster.history.calls())?;
            let healed = attacked.and_then(|()| nemesis.heal());
            judge::answers(&cluster.history.calls()).and(healed)?;
        }
        Ok(())
    })
}
