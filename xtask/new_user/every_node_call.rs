//! Makes each generic call of a node and of a document. It is only compiled, to see which of our code it brings along.

use std::error::Error;
use std::net::TcpListener;
use std::time::Duration;

use crdt_core::dot_store::DotStore;
use crdt_core::types::Red;
use crdt_core::types::counter::BoundedCounter;
use crdt_core::{EditError, ExpiringMap};
use crdt_sync::app::*;
use crdt_sync::drive::{Leases, Node, blocking, hint, websocket};
use crdt_sync::{Config, MemoryStorage, ScopeId, Voters};

crdt_core::fields! { struct Office { visits: Counter, stock: BoundedCounter, jobs: Red<Leases>, hits: ExpiringMap<u64, Counter> } }

const WITHIN: Duration = Duration::from_secs(1);

fn main() -> Result<(), Box<dyn Error>> {
    let node = Node::<Office>::open(MemoryStorage::new(), Config::new(ScopeId::named("office")))?;
    edits_and_reads(&node)?;
    sessions(&node)?;
    exchange(&node)?;
    node.close().wait()?;
    documents()
}

fn edits_and_reads(node: &Node<Office>) -> Result<(), Box<dyn Error>> {
    let ((), receipt) = node.edit(|office| office.visits().add(1)).acked(Ack::Majority, WITHIN).wait()?;
    node.acked(&receipt, Ack::All, WITHIN).wait()?;
    node.try_edit(|_| Ok::<_, EditError>(()))?.wait()?;
    node.commit(WITHIN, |_| Ok::<_, EditError>(())).wait()?;
    node.migrate("second", |_, _| Ok::<_, EditError>(()))?;
    let migrator = crdt_core::migrations::Migrator::new(crdt_core::migrations::Migration::named("third"));
    node.migrate_with(migrator.clone(), |_, _| Ok::<_, EditError>(()))?;
    node.dismiss_missed(migrator);
    node.read_twice(Level::quorum(), WITHIN, |_| ()).1.wait()?;
    node.until(WITHIN, |_| Some(())).wait()?;
    let mut visits = node.follow(["visits"], |office| office.visits().value())?;
    visits.wait(WITHIN)?;
    visits.until(WITHIN, |visits| *visits > 0).wait()?;
    node.rights(|office| Some(&office.stock), 1, WITHIN).wait()?;
    node.lease(|office| office.jobs(), "post", WITHIN, WITHIN).wait()?;
    let ((), cursor) = node.feed_start(|_| ()).wait()?;
    node.feed_after(cursor, 1, WITHIN).wait()?;
    node.feed_acknowledge(cursor).wait()?;
    let voters = Voters::new([node.id()])?;
    node.change_voters(&voters, &voters, WITHIN).wait()?;
    let _expiry = (node.expire_keys(), node.now());
    node.take_former_id();
    node.watch_conflicts(Office::plain_shape());
    let _ = (node.stamp(), node.received(), node.stats(), node.health(), node.behind(), node.electorate());
    Ok(())
}

fn sessions(node: &Node<Office>) -> Result<(), Box<dyn Error>> {
    let mut session = node.resume(node.session()?.token().wait()?)?;
    session.edit(WITHIN, |office| office.visits().add(1)).wait()?;
    session.commit(WITHIN, |_| Ok::<_, EditError>(())).wait()?;
    session.read(Level::session(), WITHIN, |_| ()).wait()?;
    session.acked(Ack::Majority, WITHIN).wait()?;
    Ok(())
}

fn exchange(node: &Node<Office>) -> Result<(), Box<dyn Error>> {
    let parcel = node.export(&node.export_request()?.wait()?)?.wait()?;
    node.import(&parcel)?.wait()?;
    hint::open(node, 1_000)?.receive(&node.export_all()?.wait()?).wait()?;
    let _links = (blocking::listen(node, TcpListener::bind("127.0.0.1:0")?)?, websocket::connect(node, ""));
    node.spread(1, WITHIN).wait();
    Ok(())
}

fn documents() -> Result<(), Box<dyn Error>> {
    let office = Documents::new("documents", None)?.open::<Office>("office").wait()?;
    office.plant(&Default::default()).wait()?;
    let _events = office.subscribe();
    office.edit(|office, _| office.visits().add(1)).wait()?;
    office.undo().wait()?;
    office.versions().restore(office.versions().save("first").wait()?).wait()?;
    office.synced(WITHIN).wait()?;
    Ok(office.close().wait()?)
}
