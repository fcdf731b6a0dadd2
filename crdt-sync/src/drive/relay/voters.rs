//! Relays as voters: which of them vote on a document, and who this one is among them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};

use crdt_core::ReplicaId;
use tracing::{info, warn};

use super::{RelayConfig, RelayConfigError, RelayNode};
use crate::drive::core::random::fresh_id;
use crate::replica::{Alone, Mandate};
use crate::terms::{Config, NodeError, ScopeId, Voters};

/// The file in the data folder that has the id. Whoever loses the folder loses the id with it, and so the vote.
const ID: &str = "relay.id";

pub(super) const ONE_VOTER: &str = "a relay can't vote alone by a list: remove `voters`, or name two voters or more";

/// The voters of each document.
pub(super) struct Electorate {
    /// This relay, if there is anything to vote on.
    me: Option<ReplicaId>,
    voters: BTreeMap<Option<ScopeId>, Voters>,
    later: Option<Voters>,
    /// How the store votes on all other documents.
    alone: Option<Alone>,
    /// This relay shares its documents with other stores, or has done so since it started.
    has_peers: AtomicBool,
    is_fenced: bool,
}

pub(super) fn is_lone(config: &RelayConfig) -> bool {
    config.peers.is_empty() && config.engine.is_none()
}

/// The voters that a configuration names: those of single documents, and under `None` those of all others.
pub(super) fn by_document(config: &RelayConfig) -> BTreeMap<Option<ScopeId>, Voters> {
    let of_one = config.documents.iter().map(|(name, document)| (Some(ScopeId::named(name)), &document.voters));
    let all = of_one.chain([(None, &config.voters)]);
    all.filter_map(|(document, voters)| Some((document, voters.clone()?))).collect()
}

impl Electorate {
    /// `shared` is the id of a store that several relays take turns at. Their answers are fenced then.
    pub(super) fn new(config: &RelayConfig, shared: Option<ReplicaId>) -> Result<Self, RelayConfigError> {
        let voters = by_document(config);
        // A folder that can't be written now is no reason not to start: each document remembers the id that has claimed it.
        let own = || {
            config
                .id()
                .inspect_err(|error| warn!(%error, "the relay has a temporary id"))
                .unwrap_or_else(|_| fresh_id())
        };
        let mandate = if config.vote_alone == Some(true) { Mandate::All } else { Mandate::Free };
        let alone = (config.vote_alone != Some(false)).then(|| Alone { store: shared.unwrap_or_else(own), mandate });
        let (has_peers, is_fenced) = (AtomicBool::new(!is_lone(config)), shared.is_some());
        if voters.is_empty() {
            return Ok(Self { me: None, voters, later: None, alone, has_peers, is_fenced });
        }
        let id = config.id()?;
        if voters.values().any(|voters| voters.ids() == [id]) {
            return Err(RelayConfigError::Contradiction(ONE_VOTER.to_owned()));
        }
        if voters.values().any(|voters| voters.contains(id)) {
            info!(%id, "this relay is a voter");
        } else {
            warn!(%id, "this relay has no vote on new documents: its id is not among the voters");
        }
        Ok(Self { me: Some(id), voters, later: config.later_voters.clone(), alone, has_peers, is_fenced })
    }

    /// Returns true once, when a lone relay has got peers. Its open documents have to be [told](Self::announce) then.
    pub(super) fn gains_peers(&self, config: &RelayConfig) -> bool {
        !is_lone(config) && !self.has_peers.swap(true, Ordering::SeqCst)
    }

    /// Has a document tell clients who votes.
    pub(super) fn announce(&self, node: &RelayNode) -> Result<(), NodeError> {
        let has_peers = self.has_peers.load(Ordering::SeqCst);
        let alone =
            self.alone.map(|alone| if has_peers { Alone { mandate: Mandate::Claimed, ..alone } } else { alone });
        node.core.ask(|replica, _, now| {
            if self.is_fenced {
                replica.fence_answers();
            }
            replica.announce_voters(alone, now);
        })
    }

    /// How a document is opened.
    pub(super) fn config(&self, document: ScopeId) -> Config {
        let voters = self.voters.get(&Some(document)).or_else(|| self.voters.get(&None));
        Config { voters: voters.cloned(), ..Config::new(document) }
    }

    /// Has the replica of a document with voters take the id of the relay. It may have a vote, or get one by a change.
    pub(super) fn join(&self, node: &RelayNode) -> Result<(), NodeError> {
        self.announce(node)?;
        let Some(me) = self.me else { return Ok(()) };
        node.core.ask(|replica, _, _| {
            if replica.electorate().is_some() {
                replica.stand_as(me);
                self.later.iter().flat_map(Voters::ids).for_each(|id| replica.reserve_id(*id));
            }
        })
    }
}

impl RelayConfig {
    /// The id of the relay with this data folder, as it stands in the list of voters. A relay without an id gets one.
    ///
    /// A relay that has lost its folder comes back with another id, and is no voter: it may have forgotten what it had
    /// confirmed.
    ///
    /// # Errors
    /// If the file with the id can't be read or written.
    pub fn id(&self) -> Result<ReplicaId, RelayConfigError> {
        let path = self.data.join(ID);
        let id = match fs::read_to_string(&path) {
            Ok(text) => text.trim().parse().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.new_id(),
            Err(error) => Err(error),
        };
        id.map_err(|error| RelayConfigError::File(path, error))
    }

    fn new_id(&self) -> io::Result<ReplicaId> {
        fs::create_dir_all(&self.data)?;
        let (id, new) = (fresh_id(), self.data.join(format!("{ID}.new")));
        // It appears as a whole, or a crash could leave half of it.
        let mut file = File::create(&new)?;
        writeln!(file, "{id}")?;
        file.sync_all()?;
        fs::rename(new, self.data.join(ID))?;
        if cfg!(unix) {
            File::open(self.data.join("."))?.sync_all()?;
        }
        Ok(id)
    }
}
