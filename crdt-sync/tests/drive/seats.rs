//! Rights to spend, on the way through relays that do not know what a seat is.

use std::assert_matches;
use std::time::Duration;

use crdt_core::types::counter::BoundedCounter;
use crdt_sync::drive::{Node, RightsError, blocking, websocket};
use crdt_sync::{Ack, Config, Level, MemoryStorage, ScopeId};

use super::leases::Office;
use super::levels::{listen, voter_of};
use super::relay::{relay, until};

const LONG: Duration = Duration::from_mins(1);

fn office() -> Node<Office> {
    Node::open(MemoryStorage::new(), Config::new(ScopeId::named("hall"))).unwrap()
}

fn left(node: &Node<Office>) -> i128 {
    node.read(|hall| hall.seats().get("front").map_or(0, BoundedCounter::value))
}

async fn sell(node: &Node<Office>, amount: u64) {
    node.rights(|hall| hall.seats().get("front"), amount, LONG).await.unwrap();
    node.try_edit(|hall| hall.seats().at("front").spend(amount)).unwrap().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_last_seat_is_sold_at_the_other_side_of_a_relay() {
    let folder = tempfile::tempdir().unwrap();
    let running = relay(folder.path(), "").await;
    let (here, there) = (office(), office());
    let _links = [&here, &there].map(|node| websocket::connect(node, running.address.clone()));
    here.try_edit(|hall| hall.seats().at("front").mint(3)).unwrap().await.unwrap();
    until(|| left(&there) == 3).await;
    sell(&there, 1).await;
    until(|| left(&here) == 2).await;
    sell(&here, 1).await;
    until(|| left(&there) == 1).await;
    sell(&there, 1).await;
    let sold_out = there.rights(|hall| hall.seats().get("front"), 1, LONG).await;
    assert_matches!(sold_out, Err(RightsError::TooFew { here: 0, elsewhere: 0 }));

    // Whoever has the others is gone.
    here.try_edit(|hall| hall.seats().at("front").mint(2)).unwrap().await.unwrap();
    until(|| left(&there) == 2).await;
    drop(here);
    let late = there.rights(|hall| hall.seats().get("front"), 1, Duration::from_millis(300)).await;
    assert_matches!(late, Err(RightsError::NotInTime { here: 0, elsewhere: 2 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_seats_of_a_lost_office_are_reclaimed_and_sold() {
    let [node, other, gone] = [1, 2, 3].map(voter_of::<Office>);
    let ((_door, address), lost, heir) = (listen(&other), gone.id(), node.id());
    let _links = [&node, &gone].map(|office| blocking::connect(office, address).unwrap());
    gone.try_edit(|hall| hall.seats().at("front").mint(5)).unwrap().await.unwrap();
    gone.try_edit(|hall| hall.seats().at("front").spend(2)).unwrap().acked(Ack::Majority, LONG).await.unwrap();
    gone.close().await.unwrap();

    node.read_at(Level::quorum(), LONG, |_| ()).await.unwrap();
    for moved in [3, 0] {
        assert_eq!(node.commit(LONG, |hall| hall.seats().at("front").reclaim(lost, heir)).await.unwrap(), moved);
    }
    until(|| left(&other) == 3).await;
    sell(&other, 3).await;
    assert_eq!(left(&other), 0);
}
