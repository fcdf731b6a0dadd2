//! Who decides the order of commits: the voters that the state names, or a sequencer. `strong/voters.rs` has the rules.

use crdt_core::{DotSet, DotStore, ReplicaId};

use crate::strong::Electorate;
#[cfg(feature = "drive")]
use crate::terms::SequencerError;
use crate::terms::few::Few;
use crate::terms::{Config, Durability, Mode, Role, group_of};

pub(super) struct Voting {
    /// In whose name commits are written.
    group: ReplicaId,
    /// The present voters, with the counter of the commit that named them. The configuration has a copy of the set.
    electorate: Option<(u64, Electorate)>,
    /// Ids that the application has reserved for later voters.
    reserved: Few<ReplicaId, ()>,
    /// If a sequencer decides the slots: how the last exchange with it went.
    #[cfg(feature = "drive")]
    sequencer: Option<Result<(), SequencerError>>,
}

impl Voting {
    pub(super) fn open<S: DotStore>(state: &S, config: &mut Config) -> Self {
        Self {
            group: group_of(config.scope),
            electorate: load(state, config),
            reserved: Few::new(),
            #[cfg(feature = "drive")]
            sequencer: None,
        }
    }

    pub(super) fn group(&self) -> ReplicaId {
        self.group
    }

    pub(super) fn electorate(&self) -> Option<&Electorate> {
        self.electorate.as_ref().map(|(_, electorate)| electorate)
    }

    /// Takes over a newer step from the state, if it has one. Returns whether the same voters have decided all along.
    pub(super) fn follow<S: DotStore>(&mut self, state: &S, config: &mut Config) -> Option<bool> {
        let (since, before) = self.electorate.as_ref()?;
        let (since, after) = Electorate::read(state.untyped()?, self.group, *since)?;
        let are_same = after.voters == before.voters && after.revision == before.revision.wrapping_add(1);
        config.voters = Some(after.voters.clone());
        self.electorate = Some((since, after));
        Some(are_same)
    }

    pub(super) fn is_sealed(&self) -> bool {
        self.electorate().is_some_and(Electorate::is_sealed)
    }

    pub(super) fn is_quorum(&self, answers: usize) -> bool {
        self.electorate().is_some_and(|electorate| electorate.is_quorum(answers))
    }

    pub(super) fn has_order(&self) -> bool {
        self.electorate.is_some() || self.is_sequenced()
    }

    /// The dots of the group up to this one.
    pub(super) fn slots_to(&self, at: u64) -> DotSet {
        let mut dots = DotSet::new();
        if at > 0 {
            dots.insert_run(self.group, 1, at);
        }
        dots
    }

    pub(super) fn reserve(&mut self, id: ReplicaId) {
        self.reserved.insert(id, ());
    }

    /// Whether this is the id of the commits, or one that the application has reserved.
    pub(super) fn is_named(&self, id: ReplicaId) -> bool {
        id == self.group || self.reserved.contains_key(&id)
    }

    /// Whether a sequencer decides the slots, and not the voters.
    #[inline(always)]
    pub(super) fn is_sequenced(&self) -> bool {
        #[cfg(feature = "drive")]
        return self.sequencer().is_some();
        #[cfg(not(feature = "drive"))]
        false
    }

    #[cfg(feature = "drive")]
    pub(super) fn sequencer(&self) -> Option<&Result<(), SequencerError>> {
        self.sequencer.as_ref()
    }

    #[cfg(feature = "drive")]
    pub(super) fn note_sequencer(&mut self, went: Result<(), SequencerError>) {
        self.sequencer = Some(went);
    }
}

/// The newest step in this state and its counter, or the founding voters and 0. Puts these voters into the configuration.
fn load<S: DotStore>(state: &S, config: &mut Config) -> Option<(u64, Electorate)> {
    let voters = config.voters.as_mut()?;
    let stored = state.untyped().and_then(|fields| Electorate::read(fields, group_of(config.scope), 0));
    let (since, electorate) = stored.unwrap_or_else(|| (0, Electorate::founding(voters.clone())));
    *voters = electorate.voters.clone();
    Some((since, electorate))
}

/// Whether what this replica acknowledges stays.
pub(super) fn may_vote(config: &Config) -> bool {
    config.durability == Durability::Strict && config.role == Role::Replica && config.mode == Mode::Causal
}
