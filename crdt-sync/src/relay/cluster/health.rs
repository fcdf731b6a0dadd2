//! What an operator is told of the cluster.

use std::fmt;

use metrics::gauge;

use super::Cluster;
use super::progress::{Contact, State, number};
use crate::primitives::Voters;

/// How a relay stands with its peers. It displays as one line for each fact.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ClusterHealth {
    /// Whether it [copies](crate::relay::RelayConfig::copy_documents) the documents of its peers.
    pub copies: bool,
    /// Whether this relay has compared its store with those of all peers, and lacks no edit and no vote.
    pub is_complete: bool,
    /// The number of documents of which it is known to lack something.
    pub documents_missing: usize,
    /// The addresses of the peers that are out of reach, or are still being compared.
    pub peers_unknown: Vec<String>,
    /// `None` without voters. Of several lists, this is the one with the fewest voters to spare.
    pub quorum: Option<Quorum>,
}

/// How many voters could decide a new document. Only peers count, and only those of this release or a later one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Quorum {
    /// The voters that are in reach and vote, this relay included.
    pub voting: usize,
    /// All voters.
    pub voters: usize,
}

impl Quorum {
    /// Whether they are a majority.
    #[must_use]
    pub fn is_reached(&self) -> bool {
        2 * self.voting > self.voters
    }
}

impl fmt::Display for ClusterHealth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |holds| if holds { "yes" } else { "no" };
        if let Some(quorum) = self.quorum {
            writeln!(f, "quorum: {}, {} of {} voters", word(quorum.is_reached()), quorum.voting, quorum.voters)?;
        }
        if !self.copies {
            return writeln!(f, "complete: no, this relay does not copy; see `copy_documents`");
        }
        writeln!(f, "complete: {}, {} documents to copy", word(self.is_complete), self.documents_missing)?;
        self.peers_unknown.iter().try_for_each(|address| writeln!(f, "waiting for: {address}"))
    }
}

impl State {
    fn quorum(&self, voters: &Voters) -> Quorum {
        let up = self.peers.values().filter(|peer| matches!(peer.contact, Contact::Listing | Contact::Listed));
        let own = self.status();
        let all: Vec<_> = up
            .map(|peer| &peer.status)
            .chain(&own)
            .filter(|status| status.votes)
            .filter_map(|status| status.id)
            .collect();
        let voting = voters.ids().iter().filter(|id| all.contains(&number(id.to_bytes()))).count();
        Quorum { voting, voters: voters.ids().len() }
    }
}

impl Cluster {
    pub(crate) fn health(&self) -> Option<ClusterHealth> {
        self.peers.progress.state.read(|state| {
            let unknown = state.peers.iter().filter(|(_, peer)| peer.contact != Contact::Listed);
            let quorums = self.electorate.lists().map(|voters| state.quorum(voters));
            let is_stored = state
                .written
                .as_ref()
                .is_some_and(|store| store.was_complete && (store.has_votes || !state.has_met_voters));
            state.started.map(|_| ClusterHealth {
                copies: state.copies,
                is_complete: state.copies
                    && is_stored
                    && state.is_seated()
                    && state.has_all_catalogs()
                    && state.tasks.is_empty(),
                documents_missing: state.tasks.len(),
                peers_unknown: unknown.map(|(address, _)| address.clone()).collect(),
                quorum: quorums.min_by_key(|quorum| quorum.voting.cast_signed() - (quorum.voters / 2).cast_signed()),
            })
        })
    }

    /// Sets the cluster's gauges, and logs when the relay becomes complete or starts to catch up. `told` remembers
    /// which of the two was logged last. A relay that does not copy its peers' documents reports nothing.
    pub(super) fn tell_of_cluster(&self, told: &mut Option<bool>) {
        let Some(health) = self.health().filter(|health| health.copies) else { return };
        gauge!("crdt_relay_complete").set(u8::from(health.is_complete));
        gauge!("crdt_relay_documents_missing").set(health.documents_missing as f64);
        if let Some(quorum) = &health.quorum {
            gauge!("crdt_relay_voters_voting").set(quorum.voting as f64);
        }

        if told.replace(health.is_complete) != Some(health.is_complete) {
            let documents = health.documents_missing;
            let peers = health.peers_unknown.join(" ");
            info!(documents, peers, "this relay is {}", if health.is_complete { "complete" } else { "catching up" });
        }
    }
}
