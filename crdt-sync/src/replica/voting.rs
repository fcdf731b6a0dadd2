//! Who decides the order of commits: the voters that the state names, or a sequencer. `strong/voters.rs` has the rules.
//!
//! Each step of a change of the [`Electorate`] is a commit that writes it into the state. Commits are written under a
//! shared id, the *group*. Without configured voters, a relay announces its own to its clients, which follow them. A
//! store that is the only voter marks the scope as its own by a [`Claim`], and commits under a group of its own,
//! wherever its [`Mandate`] allows.
//!
//! `fields` is the state, if its type has named fields and so can hold steps and claims.

mod alone;
#[cfg(feature = "relay")]
mod relay;
#[cfg(feature = "drive")]
mod sequencer;

pub(crate) use alone::{Alone, Mandate};

use crdt_core::clocks::DotSet;
use crdt_core::{Document, ReplicaId};

use crate::primitives::few::Few;
use crate::primitives::{Config, DECIDES, Durability, Mode, PeerId, Role, group_of};
use crate::strong::{Claim, Electorate};
use crate::wire::Announcement;

pub(super) struct Voting {
    /// In whose name commits are written.
    group: ReplicaId,
    /// The present voters, with the counter of the commit that named them. The configuration has a copy of the set.
    electorate: Option<(u64, Electorate)>,
    source: Source,
    /// The founding voters and the group, as they are told to clients or were heard from a home.
    announcement: Option<Announcement>,
    /// The claim that holds.
    claim: Option<Claim>,
    /// The number of elements that its field had when it was read.
    claim_field_len: usize,
    /// How many homes the driver connects to, and what those that are linked have answered.
    homes: usize,
    answers: Few<PeerId, Option<Announcement>>,
    relay: Option<Relay>,
    /// Ids that the application has reserved for later voters.
    reserved: Few<ReplicaId, ()>,
    /// If a sequencer decides the slots: how the last exchange with it went.
    #[cfg(feature = "drive")]
    sequencer: Option<Result<(), crate::primitives::SequencerError>>,
}

/// Where the voters come from.
#[derive(Clone, Copy, PartialEq)]
enum Source {
    Configured,
    /// No call has needed any.
    Unneeded,
    /// From the homes, or the own store.
    Sought,
}

/// What only the replica of a relay has.
#[derive(Default)]
struct Relay {
    alone: Option<Alone>,
    /// The stores that this one was restored from.
    former: Few<ReplicaId, ()>,
    /// The last dot of the group that it has decided alone.
    decided: u64,
    /// The links on which it was asked for the voters.
    followers: Few<PeerId, ()>,
    is_fenced: bool,
}

impl Voting {
    /// Creates the part from the configured voters. If the state (`fields`) holds a later step, its voters replace
    /// those in `config`.
    pub(super) fn open(fields: Option<&Document>, config: &mut Config) -> Self {
        Self {
            group: group_of(config.scope),
            source: if config.voters.is_some() { Source::Configured } else { Source::Unneeded },
            announcement: config.voters.clone().map(|voters| Announcement::new(voters, group_of(config.scope), true)),
            claim: None,
            claim_field_len: 0,
            homes: 0,
            answers: Few::new(),
            relay: None,
            electorate: load(fields, config),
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

    /// Adopts a newer step from the state, and puts its voters into `config`. Returns `None` if there is none, or if a
    /// store votes alone, as its voter changes by claims instead.
    ///
    /// Otherwise returns whether the same voters have decided all along, so that their Paxos promises still count. If a
    /// revision was skipped, others may have voted in between.
    pub(super) fn follow(&mut self, fields: Option<&Document>, config: &mut Config) -> Option<bool> {
        // Each electorate comes with the counter of the commit that named it.
        let (named_at, before) = self.electorate.as_ref()?;
        let (since, after) = Electorate::read(fields?, self.group, *named_at)?;
        if self.is_of_store(config) {
            return None;
        }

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

    /// Returns whether servers decide commits that a client must not bring. A store that votes alone needs no such
    /// guard.
    pub(super) fn has_order(&self) -> bool {
        self.source == Source::Configured || self.is_sequenced()
    }

    /// Returns the dots of the group up to this one.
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

    /// Returns whether this is the id of the commits, or one that the application has reserved.
    pub(super) fn is_named(&self, id: ReplicaId) -> bool {
        id == self.group || self.reserved.contains_key(&id)
    }

    /// Returns whether a sequencer decides the slots, and not the voters.
    #[inline(always)]
    pub(super) fn is_sequenced(&self) -> bool {
        cfg_select! {
            feature = "drive" => self.sequencer().is_some(),
            _ => false,
        }
    }
}

/// Announced voters.
impl Voting {
    pub(super) fn announcement(&self) -> Option<&Announcement> {
        self.announcement.as_ref()
    }

    pub(super) fn seeks(&self) -> bool {
        self.source == Source::Sought
    }

    /// Returns whether that is a change.
    pub(super) fn begin_to_seek(&mut self) -> bool {
        let begins = self.source == Source::Unneeded;
        if begins {
            self.source = Source::Sought;
        }
        begins
    }

    /// Returns whether the group is that of a store which votes alone.
    pub(super) fn is_of_store(&self, config: &Config) -> bool {
        self.seeks() && self.group != group_of(config.scope)
    }

    /// Switches to the announced voters and their group, or to none, and puts them into `config`. A later step in the
    /// state overrides them, unless the group is that of a store which votes alone.
    pub(super) fn adopt(
        &mut self,
        announced: Option<Announcement>,
        fields: Option<&Document>,
        received: &DotSet,
        config: &mut Config,
    ) {
        self.group = announced.as_ref().map_or_else(|| group_of(config.scope), |announced| announced.group);
        config.voters = announced.as_ref().map(|announced| announced.voters.clone());
        self.electorate = if self.is_of_store(config) {
            config.voters.clone().map(|voters| (0, Electorate::founding(voters)))
        } else {
            load(fields, config)
        };
        self.announcement = announced;

        // Count the commits so far as decided. To a lone voter, any other dot of its group shows a forgery or a
        // restore.
        self.note_decided(received.last(self.group));
    }

    /// Returns the claim that is in force, as [`read_claim`](Self::read_claim) has cached it.
    pub(super) fn claim(&self) -> Option<Claim> {
        self.claim
    }

    /// Finds the claim that is in force in the state, and caches it. The field only grows, so it is read again only if
    /// its length has changed. `claimed_as` is the store under whose id this copy of the scope last made a claim.
    pub(super) fn read_claim(&mut self, fields: Option<&Document>, config: &Config, claimed_as: ReplicaId) {
        let count = fields.and_then(|fields| fields.g_set(Document::VOTERS)).map_or(0, |elements| elements.len());
        if count != self.claim_field_len {
            // Stores may have claimed the scope unaware of each other. The closure says whose claims win then. A store
            // that may claim only free scopes prefers its own.
            let read = |fields| match self.alone().map(|alone| alone.mandate) {
                Some(Mandate::Free) => Claim::holding(fields, config.scope, &|store| self.is_own(store, claimed_as)),
                // One that may claim all scopes prefers another store's claim, so that it sees that it has to take
                // over.
                Some(Mandate::All) => Claim::holding(fields, config.scope, &|store| !self.is_own(store, claimed_as)),
                Some(Mandate::Claimed) | None => Claim::read(fields, config.scope),
            };
            self.claim = fields.and_then(read);
            self.claim_field_len = count;
        }
    }

    /// Returns whether this store goes on with the claims of that one. `claimed_as` is the store under whose id this
    /// copy of the scope last made a claim.
    pub(super) fn is_own(&self, store: ReplicaId, claimed_as: ReplicaId) -> bool {
        let is_former = || store == claimed_as || self.relay().is_some_and(|relay| relay.former.contains_key(&store));
        self.alone().is_some_and(|alone| store == alone.store || alone.mandate == Mandate::Free && is_former())
    }

    pub(super) fn homes(&self) -> usize {
        self.homes
    }

    pub(super) fn expect_homes(&mut self, count: usize) {
        self.homes = count;
    }

    pub(super) fn answer_of(&self, home: PeerId) -> Option<&Option<Announcement>> {
        self.answers.get(&home)
    }

    pub(super) fn note_answer(&mut self, home: PeerId, said: Option<Announcement>) {
        self.answers.insert(home, said);
    }

    pub(super) fn forget_link(&mut self, link: PeerId) {
        self.answers.remove(&link);
        if let Some(relay) = &mut self.relay {
            relay.followers.remove(&link);
        }
    }
}

/// At a relay.
impl Voting {
    #[inline(always)]
    fn relay(&self) -> Option<&Relay> {
        if DECIDES { self.relay.as_ref() } else { None }
    }

    pub(super) fn serves(&self) -> bool {
        self.relay().is_some()
    }

    #[inline(always)]
    pub(super) fn alone(&self) -> Option<Alone> {
        self.relay()?.alone
    }

    pub(super) fn decided(&self) -> u64 {
        self.relay().map_or(0, |relay| relay.decided)
    }

    pub(super) fn note_decided(&mut self, last: u64) {
        if let Some(relay) = &mut self.relay {
            relay.decided = last;
        }
    }

    /// Returns whether it is a new one.
    pub(super) fn add_follower(&mut self, link: PeerId) -> bool {
        let Some(relay) = self.relay.as_mut().filter(|relay| !relay.followers.contains_key(&link)) else {
            return false;
        };
        relay.followers.insert(link, ());
        true
    }

    /// Returns the links of the clients that have asked this relay for its voters, and are told of changes.
    pub(super) fn followers(&self) -> Vec<PeerId> {
        self.relay().map_or_default(|relay| relay.followers.iter().map(|(link, ())| *link).collect())
    }

    pub(super) fn is_fenced(&self) -> bool {
        self.relay().is_some_and(|relay| relay.is_fenced)
    }
}

/// Returns the newest step in this state with the counter of its commit, or else the founding voters and 0. Puts these
/// voters into the configuration.
fn load(fields: Option<&Document>, config: &mut Config) -> Option<(u64, Electorate)> {
    let voters = config.voters.as_mut()?;
    let stored = fields.and_then(|fields| Electorate::read(fields, group_of(config.scope), 0));
    let (since, electorate) = stored.unwrap_or_else(|| (0, Electorate::founding(voters.clone())));
    *voters = electorate.voters.clone();
    Some((since, electorate))
}

/// Returns whether what this replica acknowledges stays.
pub(super) fn may_vote(config: &Config) -> bool {
    config.durability == Durability::Strict && config.role == Role::Replica && config.mode == Mode::Causal
}
