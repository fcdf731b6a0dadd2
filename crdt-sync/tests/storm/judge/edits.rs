//! Checks of what ordinary edits write.

use std::collections::{BTreeMap, BTreeSet};

use super::{Check, Violation};
use crate::history::Call;
use crate::words::{Answer, Ask};

pub(super) fn set(calls: &[Call]) -> Result<(), Violation> {
    calls.iter().try_for_each(|call| match &call.answer {
        Answer::Set(shown) => set_shows(calls, shown, call.began, call.ended),
        _ => Ok(()),
    })
}

/// Judges one read of the set. Clients add an element once, and remove it at most once after that.
pub(super) fn set_shows(calls: &[Call], shown: &BTreeSet<u64>, began: u64, ended: u64) -> Result<(), Violation> {
    let (mut must, mut may) = (BTreeSet::new(), BTreeSet::new());
    for call in calls.iter().take_while(|call| call.began <= ended) {
        let is_sure = matches!(call.answer, Answer::Done) && call.ended < began;
        match call.ask {
            _ if matches!(call.answer, Answer::Failed(_)) => {}
            Ask::Add => {
                may.insert(call.number);
                must.extend(is_sure.then_some(call.number));
            }
            Ask::Remove(element) => {
                must.remove(&element);
                if is_sure {
                    may.remove(&element);
                }
            }
            _ => {}
        }
    }
    let (lacking, extra) = (&must - shown, shown - &may);
    let story = || format!("the read from {began} to {ended} lacks {lacking:?}, and must not show {extra:?}");
    Check::Set.that(lacking.is_empty() && extra.is_empty(), story)
}

/// A read shows all that its session has written or read. With each post it shows all that the post's session had.
pub(super) fn sessions(calls: &[Call]) -> Result<(), Violation> {
    let mut sessions = BTreeMap::<u64, BTreeSet<u64>>::new();
    let mut before = BTreeMap::new();
    for call in calls {
        let (Ask::Post(visitor) | Ask::ReadPosts(visitor)) = &call.ask else { continue };
        let known = sessions.entry(visitor.session).or_default();
        before.insert(call.number, known.clone());
        if let Answer::Posts { seen, .. } = &call.answer {
            known.extend(seen);
        }
    }
    for call in calls {
        let (Ask::ReadPosts(_), Answer::Posts { seen, .. }) = (&call.ask, &call.answer) else { continue };
        for number in [&call.number].into_iter().chain(seen) {
            let story = || format!("{:?} came before call {number}, but\n{call}", &before[number] - seen);
            Check::Sessions.that(before[number].is_subset(seen), story)?;
        }
    }
    Ok(())
}
