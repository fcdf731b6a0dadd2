//! Tells the operator why a document has no voter.
//!
//! A store never takes over the commits of another one by itself. An empty data folder does not show whether the other store is
//! lost or still running, and two stores that vote could confirm different outcomes.
//!
//! Without a list of voters, the store's `Mandate` says on which documents it votes alone.

use std::sync::Arc;

use crate::drive::core::any::AnyReplica;
use crate::drive::core::observer::Observer;
use crate::primitives::Steady;
use crate::relay::base::warnings::{Topic, Warnings};
use crate::replica::Mandate;

/// Explains why this relay's store does not vote on a document, and which setting changes that. `mandate` says on which
/// documents the store may vote alone; it is `None` if it never does.
pub(super) fn reason(mandate: Option<Mandate>) -> &'static str {
    match mandate {
        None => "this relay has `vote_alone = false`, and no `voters`",
        Some(Mandate::Claimed) => "relays with [[peers]] or [engine] vote only if they have `voters`",
        Some(Mandate::Free | Mandate::All) => {
            "another store or other voters have committed in it. If those are gone for good, as after a lost data folder, \
             set `vote_alone = true` and restart the relay"
        }
    }
}

/// Raises the warning once for each opening of a document. It stays, as each of the settings needs a restart.
pub(super) struct AbstentionWarner(pub(super) Option<Arc<Warnings>>);

impl Observer for AbstentionWarner {
    fn settled(&mut self, replica: &AnyReplica) -> Option<Steady> {
        let mandate = replica.abstention()?;
        let warnings = self.0.take()?;
        let text = format!("commits fail in the document {}: {}", replica.config().scope, reason(Some(mandate)));
        warnings.set(Topic::Commits, Some(text));
        None
    }
}
