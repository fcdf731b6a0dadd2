//! A proposer: what the voters have promised it, and who has accepted what it offers.
//!
//! This is Paxos, in which each slot gets one record. `at` is the counter of the last commit that a voter has, so the
//! slot after it is open.

use crdt_core::ReplicaId;

use super::{Here, Vote};
use crate::primitives::Ballot;
use crate::primitives::few::Few;
use crate::wire::{Promise, Reply, SlotMessage};

/// The seat of one voter: its vote, and the attempt that it leads, if it does. The attempt is memory only.
#[derive(Clone, Debug)]
pub(crate) struct Seat<V> {
    pub(crate) vote: Vote<V>,
    campaign: Option<Campaign<V>>,
    /// The newest ballot that others have told of.
    heard: Ballot,
}

/// One attempt to lead.
#[derive(Clone, Debug)]
struct Campaign<V> {
    ballot: Ballot,
    promises: Few<ReplicaId, Promise<V>>,
    offer: Option<Offer<V>>,
}

/// A record that is put to the voters. In one ballot a slot is offered one record only.
#[derive(Clone, Debug)]
struct Offer<V> {
    at: u64,
    value: V,
    accepted_by: Vec<ReplicaId>,
    /// It was chosen, and handed over.
    is_done: bool,
}

impl<V: Clone> Seat<V> {
    pub(crate) fn new(vote: Vote<V>) -> Self {
        Self { vote, campaign: None, heard: Ballot::NONE }
    }

    /// The newest ballot that it knows of. Who has it leads, as far as anybody here knows.
    pub(crate) fn newest(&self) -> Ballot {
        self.vote.promised.max(self.heard)
    }

    pub(crate) fn is_campaigning(&self) -> bool {
        self.campaign.is_some()
    }

    /// Starts an attempt. Its ballot has to be on disk before anybody hears of it: after a crash it must not be used again
    /// for another record.
    pub(crate) fn campaign(&mut self, here: &Here<'_>) {
        let ballot = self.newest().next(here.me);
        self.vote.promised = ballot;
        self.campaign = Some(Campaign { ballot, promises: Few::new(), offer: None });
    }

    pub(crate) fn give_up(&mut self) {
        self.campaign = None;
    }

    /// Counts this voter's own promise and acceptance towards its campaign. Call this only when the vote is on disk, as
    /// a crash could otherwise take it back. A doubted vote does not count.
    pub(crate) fn count_own(&mut self, here: &Here<'_>) {
        let Some(campaign) = &mut self.campaign else { return };
        if self.vote.promised > campaign.ballot {
            // It has promised its vote to somebody else since.
            self.campaign = None;
            return;
        }
        if self.vote.is_doubted {
            return;
        }

        if !campaign.promises.contains_key(&here.me)
            && let Ok(promise) = self.vote.promise(campaign.ballot, here)
        {
            campaign.promises.insert(here.me, promise);
        }

        // `open` returns what this voter has accepted for the open slot. Under this ballot, that is its own offer.
        let accepted = self.vote.open(here.at).is_some_and(|accepted| accepted.ballot == campaign.ballot);
        if accepted {
            campaign.accepted(here.me, here.at);
        }
    }

    /// Answers a voter that wants to lead.
    pub(crate) fn prepare(&mut self, ballot: Ballot, here: &Here<'_>) -> SlotMessage<V> {
        match self.vote.promise(ballot, here) {
            Ok(promise) => SlotMessage::Promise { ballot, promise },
            Err(newer) => SlotMessage::Accepted { ballot, reply: Reply::Outbid(newer) },
        }
    }

    /// Answers an offer for the slot after `at`, whose record could be taken in here. None if there is nothing to say yet.
    pub(crate) fn accept(&mut self, ballot: Ballot, at: u64, value: V, here: &Here<'_>) -> Option<Reply> {
        if at < here.at {
            return Some(Reply::Decided { at: here.at });
        }
        if at > here.at || self.vote.is_doubted && !faulty!(here.config, DoubtIgnored) {
            return None;
        }
        Some(match self.vote.accept(ballot, value, here) {
            Ok(()) => Reply::Accepted { at },
            Err(newer) => Reply::Outbid(newer),
        })
    }

    /// A voter has promised.
    pub(crate) fn promised(&mut self, by: ReplicaId, ballot: Ballot, promise: Promise<V>) {
        if let Some(campaign) = self.campaign.as_mut().filter(|campaign| campaign.ballot == ballot) {
            campaign.promises.get_or_insert_with(by, || promise);
        }
    }

    /// A voter has answered to an offer, or refused to promise.
    pub(crate) fn replied(&mut self, by: ReplicaId, ballot: Ballot, reply: Reply) {
        match reply {
            Reply::Accepted { at } => {
                if let Some(campaign) = self.campaign.as_mut().filter(|campaign| campaign.ballot == ballot) {
                    campaign.accepted(by, at);
                }
            }
            Reply::Outbid(newer) => {
                self.heard = self.heard.max(newer);
                self.campaign.take_if(|campaign| campaign.ballot < newer);
            }
            Reply::Decided { .. } => {}
        }
    }

    /// Whether most voters have promised to accept from it.
    pub(crate) fn leads(&self, here: &Here<'_>) -> bool {
        self.campaign.as_ref().is_some_and(|campaign| campaign.counting(here).count() >= here.majority())
    }

    /// Whether a voter has told of a later slot. The one that is open here is decided then, and its record on the way. Those
    /// who have no records yet may be a majority by themselves, as after a change of the voters, and would decide it again.
    fn is_behind(&self, here: &Here<'_>) -> bool {
        let is_ahead = |promise: &Promise<V>| promise.at > here.at && !faulty!(here.config, AheadCounted);
        self.campaign.as_ref().is_some_and(|campaign| campaign.promises.values().any(is_ahead))
    }

    /// Offers a record for the open slot, if it leads and has offered none: the one that may have been chosen, and else the
    /// one that waits. It accepts that itself. Nothing is offered before all that it was made on is here: others could not
    /// accept it, and nobody could be asked for what they lack.
    pub(crate) fn offer(&mut self, here: &Here<'_>, waiting: Option<V>, is_ready: impl Fn(&V) -> bool) -> Option<V> {
        if !self.leads(here) || self.has_offered(here) || self.is_behind(here) {
            return None;
        }
        let campaign = self.campaign.as_mut()?;
        let value = campaign.bound(here).or(waiting).filter(is_ready)?;
        let accepted_by = Vec::new();
        campaign.offer = Some(Offer { at: here.at, value: value.clone(), accepted_by, is_done: false });
        let ballot = campaign.ballot;
        if self.vote.accept(ballot, value.clone(), here).is_err() {
            self.campaign = None;
            return None;
        }
        Some(value)
    }

    /// Whether it has put a record to the voters for the slot that is open.
    pub(crate) fn has_offered(&self, here: &Here<'_>) -> bool {
        let offer = self.campaign.as_ref().and_then(|campaign| campaign.offer.as_ref());
        offer.is_some_and(|offer| offer.at == here.at)
    }

    /// What this voter is to be asked now, if anything.
    pub(crate) fn question(&self, voter: ReplicaId, here: &Here<'_>) -> Option<SlotMessage<V>> {
        let campaign = self.campaign.as_ref()?;
        let ballot = campaign.ballot;
        let voters = here.config.voters.as_ref()?.hash();
        match campaign.offer.as_ref().filter(|offer| offer.at == here.at) {
            Some(offer) => {
                let is_open = !offer.is_done && !offer.accepted_by.contains(&voter);
                is_open.then(|| SlotMessage::Accept { ballot, voters, value: offer.value.clone() })
            }
            None => {
                let is_asked = !self.leads(here) && !campaign.promises.contains_key(&voter);
                is_asked.then_some(SlotMessage::Prepare { ballot, voters })
            }
        }
    }

    /// Hands over the record that most voters have accepted, once.
    pub(crate) fn take_chosen(&mut self, here: &Here<'_>) -> Option<V> {
        let offer = self.campaign.as_mut()?.offer.as_mut()?;
        let is_chosen = offer.at == here.at && offer.accepted_by.len() >= here.majority();
        if !is_chosen || core::mem::replace(&mut offer.is_done, true) {
            return None;
        }
        Some(offer.value.clone())
    }

    /// Ends the doubt about this vote, if its campaign has promises from enough others. Returns whether it votes again.
    ///
    /// Enough means one of each majority that it was part of. A record that was chosen with its forgotten vote is then
    /// known to one of them, so it adopts the accepted record of the newest ballot. It waits until that record's causes
    /// are here (`is_ready`), as a voter must be able to hand on what it reports.
    pub(crate) fn recover(&mut self, here: &Here<'_>, is_ready: impl Fn(&V) -> bool) -> bool {
        if !self.vote.is_doubted {
            return false;
        }

        let Some(campaign) = &self.campaign else { return false };
        // A voter that is ahead does not count. It reports on a later slot, and so says nothing of the one that is open
        // here.
        let others: Vec<_> = campaign.promises.values().filter(|promise| promise.at <= here.at).collect();
        if others.len() < here.others_to_recover() {
            return false;
        }

        // A voter that is behind has accepted nothing for this slot. What it reports belongs to an older one.
        let told =
            others.into_iter().filter(|promise| promise.at == here.at).filter_map(|promise| promise.accepted.clone());
        let own = self.vote.open(here.at).map(|accepted| (accepted.ballot, accepted.value.clone()));
        let newest = told.chain(own).max_by_key(|(ballot, _)| *ballot);
        if newest.as_ref().is_some_and(|(_, value)| !is_ready(value)) {
            return false;
        }

        self.vote.accepted = newest.map(|(ballot, value)| super::slot::Accepted { ballot, at: here.at, value });
        self.vote.is_doubted = false;
        self.campaign = None;
        true
    }
}

impl<V: Clone> Campaign<V> {
    /// The promises that count. One that is ahead says nothing of the slot that is open here: that is decided already.
    fn counting<'c>(&'c self, here: &'c Here<'_>) -> impl Iterator<Item = &'c Promise<V>> {
        let counts = |promise: &&Promise<V>| promise.at <= here.at || faulty!(here.config, AheadCounted);
        self.promises.values().filter(|promise| !promise.is_doubted).filter(counts)
    }

    /// The record that may have been chosen for the open slot: of those that were accepted the one of the newest ballot.
    fn bound(&self, here: &Here<'_>) -> Option<V> {
        if faulty!(here.config, AcceptedIgnored) {
            return None;
        }
        let is_open = |promise: &&Promise<V>| promise.at == here.at || faulty!(here.config, OlderSlotsRecord);
        let accepted = self.counting(here).filter(is_open).filter_map(|promise| promise.accepted.as_ref());
        let newest = if faulty!(here.config, OldestTaken) {
            accepted.min_by_key(|(ballot, _)| *ballot)
        } else {
            accepted.max_by_key(|(ballot, _)| *ballot)
        };
        newest.map(|(_, value)| value.clone())
    }

    fn accepted(&mut self, by: ReplicaId, at: u64) {
        if let Some(offer) = self.offer.as_mut().filter(|offer| offer.at == at && !offer.accepted_by.contains(&by)) {
            offer.accepted_by.push(by);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::primitives::{Config, ScopeId, Voters};

    fn id(number: u128) -> ReplicaId {
        ReplicaId::from_u128(number)
    }

    fn config() -> Config {
        Config { voters: Some(Voters::new((1..=3).map(id)).unwrap()), ..Config::new(ScopeId::named("slots")) }
    }

    fn promise(at: u64, accepted: Option<(Ballot, &'static str)>) -> Promise<&'static str> {
        Promise { at, accepted, is_doubted: false }
    }

    /// Of three voters two are new and have no records yet: they are most of them.
    #[test]
    fn new_voters_do_not_decide_again_what_an_old_one_knows() {
        let config = config();
        let here = Here { config: &config, me: id(2), at: 0 };
        let mut seat = Seat::new(Vote::default());
        seat.campaign(&here);
        seat.count_own(&here);
        let ballot = seat.newest();
        seat.promised(id(3), ballot, promise(0, None));
        seat.promised(id(1), ballot, promise(50, None));
        assert!(seat.leads(&here));
        assert_eq!(seat.offer(&here, Some("again"), |_| true), None);
        let here = Here { at: 50, ..here };
        assert_eq!(seat.offer(&here, Some("next"), |_| true), Some("next"));
    }

    #[test]
    fn a_voter_in_doubt_takes_over_no_record_that_it_could_not_hand_on() {
        let config = config();
        let here = Here { config: &config, me: id(2), at: 0 };
        let mut seat = Seat::new(Vote::default());
        seat.vote.doubt();
        seat.campaign(&here);
        let ballot = seat.newest();
        let accepted = (Ballot { round: 1, by: id(1) }, "ada");
        seat.promised(id(1), ballot, promise(0, Some(accepted)));
        seat.promised(id(3), ballot, promise(0, None));
        assert!(!seat.recover(&here, |_| false) && seat.vote.is_doubted);
        assert!(seat.recover(&here, |_| true));
        assert_eq!(seat.vote.open(0).map(|accepted| accepted.value), Some("ada"));
    }

    #[test]
    fn a_voter_that_tries_in_vain_for_a_night_leaves_nobody_behind() {
        let config = config();
        let here = Here { config: &config, me: id(2), at: 0 };
        let mut seat = Seat::<&str>::new(Vote::default());
        seat.vote.doubt();
        for _ in 0..5_000 {
            seat.campaign(&here);
            seat.give_up();
        }
        assert!(seat.newest().round < 1 << 21, "{:?}", seat.newest());
    }
}
