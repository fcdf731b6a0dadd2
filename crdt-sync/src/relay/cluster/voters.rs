//! Relays as voters: which of them vote on a document, and who this one is among them.
//!
//! Either the configuration lists the voters, or the relay's store votes alone, on the documents of its `Mandate`. With
//! a shared database, answers are fenced: they wait for a proof that this relay still owns the document.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};

use crdt_core::ReplicaId;
use xxhash_rust::xxh3::xxh3_64;

use super::abstention::AbstentionWarner;
use super::progress::WayToVote;
use crate::drive::core::any::AnyReplica;
use crate::drive::core::observer::Observer;
use crate::drive::core::random::fresh_id;
use crate::primitives::{Config, NodeError, ScopeId, Steady, Voters};
use crate::relay::base::warnings::Warnings;
use crate::relay::config::{ONE_VOTER, RelayConfig, RelayConfigError};
use crate::relay::database::identity::{ID, former_stores, write_file};
use crate::relay::documents::RelayNode;
use crate::replica::{Alone, Mandate};

/// The voters of each document.
pub(crate) struct Electorate {
    /// This relay, if there is anything to vote on.
    me: Option<ReplicaId>,
    voters: BTreeMap<Option<ScopeId>, Voters>,
    later: Option<Voters>,
    /// How the store votes on all other documents.
    alone: Option<Alone>,
    new_id: Option<NewId>,
    folder: PathBuf,
    /// This relay shares its documents with other stores, or has done so since it started.
    has_peers: AtomicBool,
    is_fenced: bool,
    warnings: Arc<Warnings>,
}

/// The id of a folder that has none. It is written with the first edit or vote: a backup has it, and whoever only looks leaves
/// nothing behind.
#[derive(Clone)]
struct NewId {
    id: ReplicaId,
    folder: Arc<Path>,
    written: Arc<Once>,
}

impl Observer for NewId {
    fn settled(&mut self, replica: &AnyReplica) -> Option<Steady> {
        if replica.config().voters.is_some() || !replica.received().is_empty() {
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

impl Electorate {
    /// Determines this relay's id and its part in voting from the configuration. Fails if listed voters need an id that
    /// can't be read, or if this relay is the only one in a list.
    ///
    /// `shared` is the id of a store that several relays take turns at. Their answers are fenced then.
    pub(crate) fn new(
        config: &RelayConfig,
        shared: Option<ReplicaId>,
        warnings: Arc<Warnings>,
    ) -> Result<Self, RelayConfigError> {
        let voters = config.voters_by_document();

        // A data folder without an id gets a fresh one, which is written later (see `NewId`). Listed voters and a
        // shared store get their ids otherwise.
        let is_new = voters.is_empty() && shared.is_none() && !config.data.join(ID).exists();
        let new_id = is_new.then(|| NewId {
            id: fresh_id(),
            folder: config.data.as_path().into(),
            written: Arc::new(Once::new()),
        });

        // If the file with the id can't be read, start with a temporary id. Each document remembers the id that has
        // claimed it.
        let read_own_id = || {
            config
                .id()
                .inspect_err(|error| warn!(%error, "the relay has a temporary id"))
                .unwrap_or_else(|_| fresh_id())
        };

        let known = shared.or(new_id.as_ref().map(|new| new.id));
        let mandate = if config.vote_alone == Some(true) { Mandate::All } else { Mandate::Free };
        let alone =
            (config.vote_alone != Some(false)).then(|| Alone { store: known.unwrap_or_else(read_own_id), mandate });
        let has_peers = AtomicBool::new(!config.is_lone());
        let is_fenced = shared.is_some();
        let folder = config.data.clone();
        if voters.is_empty() {
            return Ok(Self { me: None, voters, later: None, alone, new_id, folder, has_peers, is_fenced, warnings });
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

        Ok(Self {
            me: Some(id),
            voters,
            later: config.later_voters.clone(),
            alone,
            new_id,
            folder,
            has_peers,
            is_fenced,
            warnings,
        })
    }

    /// Returns true once, when a lone relay has got peers. Its open documents have to be [told](Self::announce) then.
    pub(crate) fn gains_peers(&self, config: &RelayConfig) -> bool {
        !config.is_lone() && !self.has_peers.swap(true, Ordering::SeqCst)
    }

    /// Returns how the store votes on documents without listed voters, or `None` if it never does. With peers, it
    /// claims no further documents, as each of them could do the same.
    pub(super) fn alone(&self) -> Option<Alone> {
        let has_peers = self.has_peers.load(Ordering::SeqCst);
        self.alone.map(|alone| if has_peers { Alone { mandate: Mandate::Claimed, ..alone } } else { alone })
    }

    /// Tells a document's replica whether this store votes alone on it, so that the replica can tell its clients who
    /// votes.
    pub(crate) fn announce(&self, node: &RelayNode) -> Result<(), NodeError> {
        let alone = self.alone();

        // `former` has the ids of the stores that this one was restored from. It is read each time, as a backup may be
        // restored while the relay runs.
        let is_free = alone.is_some_and(|alone| alone.mandate == Mandate::Free) && !self.is_fenced;
        let former = if is_free { former_stores(&self.folder) } else { Vec::new() };
        node.core.ask(|replica, _, now| {
            if self.is_fenced {
                replica.fence_answers();
            }
            replica.announce_voters(alone, &former, now);
        })
    }

    pub(crate) fn me(&self) -> Option<ReplicaId> {
        self.me
    }

    pub(crate) fn lists(&self) -> impl Iterator<Item = &Voters> {
        self.voters.values()
    }

    /// Differs between relays that have other voters for some document.
    pub(crate) fn hash(&self) -> u64 {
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

    pub(crate) fn may_vote_on(&self, document: ScopeId) -> bool {
        self.of(document)
            .zip(self.me)
            .is_some_and(|(voters, me)| self.later.iter().chain([voters]).any(|list| list.contains(me)))
    }

    /// How a document is opened.
    pub(crate) fn config(&self, document: ScopeId) -> Config {
        Config { voters: self.of(document).cloned(), ..Config::new(document) }
    }

    /// Sets up voting in a document that was just opened. If the document has voters, its replica takes the id of this
    /// relay, which may have a vote, or get one by a change. `way` says how it comes to vote under that id.
    pub(crate) fn join(&self, node: &RelayNode, way: WayToVote) -> Result<(), NodeError> {
        self.announce(node)?;
        node.core.observe(AbstentionWarner(Some(Arc::clone(&self.warnings))))?;
        if let Some(new) = &self.new_id {
            node.core.observe(new.clone())?;
        }

        let Some(me) = self.me else { return Ok(()) };
        node.core.ask(|replica, _, now| {
            if replica.electorate().is_some() {
                // Both make the replica take the id once enough other voters have told it what it may have forgotten.
                // An heir replaces a lost store, which may have written under that id.
                if way == WayToVote::AsHeir {
                    replica.inherit(me);
                } else {
                    replica.stand_as(me);
                }

                // A voter that has never had the document can't have forgotten a vote, so it takes the id without that
                // wait.
                if way == WayToVote::AtOnce && replica.stands() {
                    replica.take_former_id(now);
                }

                // No client may use an id that is to get a vote later.
                for id in self.later.iter().flat_map(Voters::ids) {
                    replica.reserve_id(*id);
                }
            }
        })
    }
}
