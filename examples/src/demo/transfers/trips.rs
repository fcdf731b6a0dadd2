//! The round trips of a transfer. Loopback is too quick to tell them from flushes. So three replicas run in lockstep here:
//! what one step sends arrives in the next, and two steps are one trip.

use crdt_core::ReplicaId;
use crdt_sync::sans_io::{LinkKind, Now, PeerId, Replica};
use crdt_sync::store::Loaded;
use crdt_sync::{Event, Level, Voters};

use super::teller::{Bank, Transfer, book, config};
use crate::demo::{Outcome, PATIENCE};

/// More steps than any call takes, with all that follows it.
const STEPS: u32 = 40;

pub(super) fn table() -> Outcome<String> {
    let (ids, mut now) = ([1, 2, 3].map(ReplicaId::from_u128), Now::default());
    let mut replicas = Vec::new();
    for (at, id) in (0_u8..).zip(ids) {
        let mut replica = Replica::<Bank>::open(Loaded::default(), config(Some(Voters::new(ids)?)), id, [at; 32], now)?;
        for other in (0..3).filter(|other| *other != at) {
            replica.peer_up(PeerId(other.into()), LinkKind::Stream, now);
        }
        replicas.push(replica);
    }
    run(&mut replicas, &mut now)?;
    let mut lines = vec![format!("{:<36}  trips", "call, in a quiet group")];
    for (name, at, number) in [
        ("the first transfer, when nobody leads", 0, Some(0)),
        ("a transfer at the voter that leads", 0, Some(1)),
        ("a transfer at another voter", 1, Some(2)),
        ("a linearizable read", 2, None),
    ] {
        let (replica, by) = (&mut replicas[at], now.steady + PATIENCE);
        match number.map(|number| Transfer { number, from: 0, to: 1, amount: 1 }) {
            Some(transfer) => _ = replica.propose(now, by, |bank| book(bank, transfer))?,
            None => _ = replica.ask(&Level::linearizable(), None, by, now)?,
        }
        let steps = run(&mut replicas, &mut now)?.ok_or(format!("{name} has no answer"))?;
        lines.push(format!("{name:<38}  {:>3.1}", f64::from(steps) / 2.0));
    }
    Ok(lines.join("\n"))
}

/// Says in which step a call has succeeded.
fn run(replicas: &mut [Replica<Bank>], now: &mut Now) -> Outcome<Option<u32>> {
    use crdt_sync::sans_io::Outcome::{Committed, Here};

    let mut answered = None;
    for step in 0..STEPS {
        let mut frames = Vec::new();
        for (from, replica) in (0..).zip(&mut *replicas) {
            replica.handle_timeout(*now);
            while let Some(persist) = replica.poll_persist() {
                replica.durable(persist.ticket, *now);
            }
            frames.extend(std::iter::from_fn(|| replica.poll_transmit()).map(|sent| (PeerId(from), sent)));
            while let Some(event) = replica.poll_event() {
                if let Event::Answered { outcome: Committed(_) | Here(_), .. } = event {
                    answered = Some(step);
                }
            }
        }
        now.steady.0 += 5;
        for (from, sent) in frames {
            replicas[sent.peer.0 as usize].handle_message(from, &sent.frame, *now)?;
        }
    }
    Ok(answered)
}
