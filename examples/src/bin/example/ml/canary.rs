//! A canary release: a new model gets a limited number of requests, even at a server that misses the order to stop.
//!
//! The limit is a bounded counter. Each server spends only its own share of it, and asks nobody.

use crdt_examples::trio::{PATIENCE, Trio};
use crdt_sync::drive::Node;

use super::lab::{Lab, Outcome, decide};

const SHARE: u64 = 10;

pub(crate) fn run(servers: &mut Trio<Lab>) -> Outcome<String> {
    let others = [servers[2].id(), servers[3].id()];
    let shared = servers[1].try_edit(|lab| {
        lab.budget().mint(3 * SHARE)?;
        others.iter().try_for_each(|server| lab.budget().grant(*server, SHARE))
    });
    shared?.wait()?;
    servers.settle()?;

    servers.cut(3);
    let before = serve(&servers[1], 4)?;
    // These answers were bad.
    decide(&servers[1], "stopped version", None, 2, PATIENCE)?;
    let (informed, cut_off) = (serve(&servers[1], 100)?, serve(&servers[3], 100)?);
    assert_eq!((informed, cut_off), (0, SHARE));

    servers.join(3)?;
    servers.settle()?;
    assert_eq!(serve(&servers[2], 100)?, 0);
    assert_eq!(servers[2].read(|lab| lab.budget().value()), i128::from(3 * SHARE - before - cut_off));
    Ok(format!("stopped after {before} requests; the server in the cut sends it only {cut_off} of 100 more"))
}

/// Returns how many of the requests went to the new model. The old one answers the rest.
fn serve(server: &Node<Lab>, requests: u32) -> Outcome<u64> {
    let mut to_canary = 0;
    for _ in 0..requests {
        if server.read(|lab| lab.decided().get("stopped version") != Some(&2))
            && let Ok(spent) = server.try_edit(|lab| lab.budget().spend(1))
        {
            spent.wait()?;
            to_canary += 1;
        }
    }
    Ok(to_canary)
}
