//! A pipeline by change data capture: each valid sample is added to a total exactly once.
//!
//! The consumer stores its total and its cursor in one step. So it may die at any moment, and so may its server.

use std::io::Write as _;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use crdt_core::Value;
use crdt_core::changes::{Observed, Step};
use crdt_examples::scratch::Scratch;
use crdt_examples::trio::Trio;
use crdt_sync::drive::Node;
use crdt_sync::feed::{FeedCursor, FeedError};

use super::lab::{Lab, Outcome};

pub(crate) fn run(servers: &mut Trio<Lab>) -> Outcome<String> {
    let folder = Scratch::new("crdt-pipeline")?;
    let file = folder.path().join("total");
    ingest(&servers[1], &[1, 2])?;
    let first = consume(&servers[1], &file)?;
    servers[1].feed_acknowledge(first.1).wait()?;

    servers.cut(3);
    // A producer sends sample 20 to both sides.
    ingest(&servers[1], &[10, 20])?;
    ingest(&servers[3], &[20, 30])?;
    assert!(ingest(&servers[3], &[500, 0]).is_err(), "one bad sample refuses its whole batch");
    // This consumer dies before it acknowledges.
    assert_eq!(consume(&servers[1], &file)?.0, 33);
    servers[1].edit(|lab| lab.seen().remove(&2)).wait()?;

    servers.join(3)?;
    servers.restart(1)?;
    servers.settle()?;
    let (total, cursor) = consume(&servers[1], &file)?;
    servers[1].feed_acknowledge(cursor).wait()?;
    assert_eq!(total, servers[2].read(sum));
    Ok(format!("the total is {total}, after a cut, a repeat, a removal and a restart"))
}

fn ingest(server: &Node<Lab>, batch: &[u64]) -> Outcome<()> {
    let checked = server.try_edit(|lab| {
        for sample in batch {
            if *sample == 0 {
                return Err("a sample is empty");
            }
            lab.seen().insert(*sample);
        }
        Ok(())
    });
    Ok(checked?.wait()?)
}

/// One run of a consumer, which knows nothing but the file.
fn consume(server: &Node<Lab>, file: &Path) -> Outcome<(i128, FeedCursor)> {
    let (mut total, cursor) = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => (0, FeedCursor::default().to_bytes()),
        bytes => serde_json::from_slice(&bytes?)?,
    };
    let mut cursor = FeedCursor::from_bytes(cursor);
    match server.feed_after(cursor, usize::MAX, Duration::ZERO).wait() {
        Err(FeedError::StartAnew) => (total, cursor) = server.feed_start(sum).wait()?,
        entries => {
            for entry in entries? {
                for change in entry.changes {
                    if let [Step::Field(field), Step::Element(Value::Int(sample))] = change.path.as_slice()
                        && field == "seen"
                    {
                        total += if change.after == Observed::Present { *sample } else { -*sample };
                    }
                }
                cursor = entry.cursor;
            }
        }
    }
    let mut new = fs::File::create(file.with_extension("new"))?;
    new.write_all(&serde_json::to_vec(&(total, cursor.to_bytes()))?)?;
    new.sync_all()?;
    fs::rename(file.with_extension("new"), file)?;
    Ok((total, cursor))
}

fn sum(lab: &Lab) -> i128 {
    lab.seen().iter().copied().map(i128::from).sum()
}
