//! Changes of the voters, in rounds where some servers have no vote.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use crdt_sync::Voters;
use crdt_sync::drive::Node;
use crdt_sync::internal::sim::Chance;

use crate::history::Call;
use crate::judge::{Check, Violation};
use crate::shop::Shop;
use crate::words::Answer;

/// Gives the vote to three or five of the servers that this one reaches.
pub(crate) fn change(node: &Node<Shop>, seed: u64, within: Duration) -> Result<Answer, Box<dyn Error>> {
    let (mut servers, mut chance) = (node.health().linked, Chance::new(seed));
    servers.push(node.id());
    servers.sort_unstable();
    servers.dedup();
    servers.sort_by_cached_key(|_| chance.draw());
    let to = Voters::new(servers.get(..chance.pick(&[3, 3, 5])).ok_or("too few are linked")?.to_vec())?;
    let from = node.electorate().unwrap().voters;
    if from == to {
        return Ok(Answer::Failed("they vote already".into()));
    }
    node.change_voters(&from, &to, within).wait()?;
    Ok(Answer::Done)
}

pub(crate) fn read(node: &Node<Shop>) -> Answer {
    let electorate = node.electorate().unwrap();
    Answer::Voters { revision: electorate.revision, sets: format!("{:?} {:?}", electorate.voters, electorate.next) }
}

pub(crate) fn judge(calls: &[Call]) -> Result<(), Violation> {
    let mut revisions = BTreeMap::new();
    calls.iter().try_for_each(|call| {
        let Answer::Voters { revision, .. } = call.answer else { return Ok(()) };
        let first = *revisions.entry(revision).or_insert(call);
        Check::Voters.that(first.answer == call.answer, || format!("\n{first}\n{call}"))
    })
}
