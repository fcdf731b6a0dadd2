//! Relays as voters: which of them vote on a document, and who this one is among them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};

use crdt_core::ReplicaId;
use tracing::{info, warn};
use xxhash_rust::xxh3::xxh3_64;

use super::cluster::WayToVote;
use super::{RelayConfig, RelayConfigError, RelayNode};
use crate::drive::core::any::AnyReplica;
use crate::drive::core::observer::Observer;
use crate::drive::core::random::fresh_id;
use crate::replica::{Alone, Mandate};
use crate::terms::{Config, NodeError, ScopeId, Steady, Voters};

/// The file in the data folder that has the id. Whoever loses the folder loses the id with it, and so the vote.
pub(super) const ID: &str = "relay.id";

pub(super) const ONE_VOTER: &str = "a relay can't vote alone by a list: remove `voters`, or name two voters or more";

/// The voters of each document.
pub(super) struct Electorate {
    /// This relay, if there is anything to vote on.
    me: Option<ReplicaId>,
    voters: BTreeMap<Option<ScopeId>, Voters>,
    later: Option<Voters>,
    /// How the store votes on all other documents.
    alone: Option<Alone>,
    new_id: Option<NewId>,
    /// This relay shares its documents with other stores, or has done so since it started.
    has_peers: AtomicBool,
    is_fenced: bool,
}

/// The id of a folder that has none. It is written when the store first votes, so whoever only looks leaves nothing behind.
#[derive(Clone)]
struct NewId {
    id: ReplicaId,
    folder: Arc<Path>,
    written: Arc<Once>,
}

impl Observer for NewId {
    fn settled(&mut self, replica: &dyn AnyReplica) -> Option<Steady> {
        if replica.config().voters.is_some() {
            self.written.call_once(|| {
                if !self.folder.join(ID).exists()
                    && let Err(error) = write_file(&self.folder, ID, &self.id)
                {
                    warn!(%error, "the relay has a temporary id");
                }
            });
        }
        None
    }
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
        let is_new = voters.is_empty() && shared.is_none() && !config.data.join(ID).exists();
        let new_id = is_new.then(|| NewId {
            id: fresh_id(),
            folder: config.data.as_path().into(),
            written: Arc::new(Once::new()),
        });
        // A file that can't be read is no reason not to start: each document remembers the id that has claimed it.
        let own = || {
            config
                .id()
                .inspect_err(|error| warn!(%error, "the relay has a temporary id"))
                .unwrap_or_else(|_| fresh_id())
        };
        let known = shared.or(new_id.as_ref().map(|new| new.id));
        let mandate = if config.vote_alone == Some(true) { Mandate::All } else { Mandate::Free };
        let alone = (config.vote_alone != Some(false)).then(|| Alone { store: known.unwrap_or_else(own), mandate });
        let (has_peers, is_fenced) = (AtomicBool::new(!is_lone(config)), shared.is_some());
        if voters.is_empty() {
            return Ok(Self { me: None, voters, later: None, alone, new_id, has_peers, is_fenced });
        }
        let id = config.id()?;
        if voters.values().any(|voters| voters.ids() == [id]) {
            return Err(RelayConfigError::Contradiction(ONE_VOTER.to_owned()));
        }
        if voters.values().any(|voters| voters.contains(id)) {
            info!(%id, "this relay is a voter");
        } else {
            warn!(%id, "this relay has no vote on new documents: its id is not among the voters; see `crdt-relay voters replace`");
        }
        Ok(Self { me: Some(id), voters, later: config.later_voters.clone(), alone, new_id, has_peers, is_fenced })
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

    pub(super) fn me(&self) -> Option<ReplicaId> {
        self.me
    }

    pub(super) fn lists(&self) -> impl Iterator<Item = &Voters> {
        self.voters.values()
    }

    /// Differs between relays that have other voters for some document.
    pub(super) fn hash(&self) -> u64 {
        let mut bytes = Vec::new();
        for (document, voters) in &self.voters {
            bytes.extend(document.map_or([0; 16], |document| document.to_bytes()));
            bytes.extend(voters.hash().to_le_bytes());
        }
        xxh3_64(&bytes)
    }

    fn of(&self, document: ScopeId) -> Option<&Voters> {
        self.voters.get(&Some(document)).or_else(|| self.voters.get(&None))
    }

    pub(super) fn may_vote_on(&self, document: ScopeId) -> bool {
        self.of(document)
            .zip(self.me)
            .is_some_and(|(voters, me)| self.later.iter().chain([voters]).any(|list| list.contains(me)))
    }

    /// How a document is opened.
    pub(super) fn config(&self, document: ScopeId) -> Config {
        Config { voters: self.of(document).cloned(), ..Config::new(document) }
    }

    /// Has the replica of a document with voters take the id of the relay. It may have a vote, or get one by a change.
    pub(super) fn join(&self, node: &RelayNode, way: WayToVote) -> Result<(), NodeError> {
        self.announce(node)?;
        if let Some(new) = &self.new_id {
            node.core.observe(new.clone())?;
        }
        let Some(me) = self.me else { return Ok(()) };
        node.core.ask(|replica, _, now| {
            if replica.electorate().is_some() {
                if way == WayToVote::AsHeir {
                    replica.inherit(me);
                } else {
                    replica.stand_as(me);
                }
                if way == WayToVote::AtOnce && replica.stands() {
                    replica.take_former_id(now);
                }
                self.later.iter().flat_map(Voters::ids).for_each(|id| replica.reserve_id(*id));
            }
        })
    }
}

impl RelayConfig {
    /// The id of the relay with this data folder, as it stands in the list of voters. A relay without an id gets one.
    ///
    /// A relay that has lost its folder comes back with another id, and is no voter: it may have forgotten what it had
    /// confirmed. See [`replace_voter`](Self::replace_voter).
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
        let id = fresh_id();
        write_file(&self.data, ID, &id).map(|()| id)
    }
}

pub(super) fn write_file(folder: &Path, name: &str, line: &dyn std::fmt::Display) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let new = folder.join(format!("{name}.new"));
    // It appears as a whole, or a crash could leave half of it.
    let mut file = File::create(&new)?;
    writeln!(file, "{line}")?;
    file.sync_all()?;
    fs::rename(new, folder.join(name))?;
    if cfg!(unix) {
        File::open(folder.join("."))?.sync_all()?;
    }
    Ok(())
}
