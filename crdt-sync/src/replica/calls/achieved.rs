//! Works out what this replica can vouch for: the guarantees of a read, and the outcome of a call.
//!
//! Data is *committed* once a majority of the voters has it on disk.

use crdt_core::ReplicaId;
use crdt_core::clocks::DotSet;
use crdt_core::internal::small::Nested as _;

use super::{Aim, Calls, Waiting};
use crate::primitives::{Achieved, Ack, Guarantees, Mode, Now, Outcome, Receipt, Token};
use crate::replica::roster::Known;
use crate::replica::view::View;

/// The evidence that a majority of the voters has all data that is here.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Evidence {
    None,
    /// They have announced it. But they may have lost their votes before, in a change of which the news was lost.
    Gossip,
    /// They have also answered for it, which shows that they had the data while they still voted.
    Answers,
}

impl Calls {
    /// Returns the guarantees that a read has at this moment, for the client with this token. If only gossip says that
    /// the data is committed, it also requests a question to the voters.
    #[cfg_attr(not(crdt_small), inline(always))]
    pub(crate) fn achieved(&self, view: &View<'_>, token: Option<&Token>, now: Now) -> Achieved {
        // The session guarantees hold if the token's dots are here, and edits are applied in causal order.
        let is_here = |dots: Option<&DotSet>| {
            let inclusion = view.config.mode == Mode::Causal && dots.is_none_or(|dots| dots.is_subset(view.received));
            inclusion || faulty!(view.config, AchievedIsAsked)
        };
        let reads = is_here(token.map(Token::reads));
        let writes = is_here(token.map(Token::writes));

        // The frontier stands for all data only in causal mode, and while no own edit is in the open record.
        let is_closed = view.is_closed && view.config.mode == Mode::Causal;
        let evidence =
            if is_closed && view.config.voters.is_some() { self.evidence_of_commit(view) } else { Evidence::None };
        if evidence == Evidence::Gossip {
            self.confirmation.request();
        }

        Achieved {
            guarantees: Guarantees {
                read_your_writes: writes,
                monotonic_reads: reads,
                monotonic_writes: writes,
                writes_follow_reads: reads,
            },
            age: self.age(view, now),
            quorum: Vec::new(),
            linearizable: false,
            committed: evidence == Evidence::Answers,
            stable: is_closed && !view.is_client() && view.all_have(view.frontier),
        }
    }

    /// Counts the voters that have the frontier, and returns how well that shows the data to be committed. A voter has
    /// *announced* it if any message says so, and *vouched* for it if its own answer did.
    pub(super) fn evidence_of_commit(&self, view: &View<'_>) -> Evidence {
        let Some(voters) = &view.config.voters else { return Evidence::None };
        // `known` is what a voter has on disk. The voter counts if it has the frontier, and no commit beyond those that
        // are here, as such a commit may have taken its vote away.
        let counts = |known: &Known| known.has(view.frontier) && known.last(view.voting.group()) <= view.slot();

        // This replica's own vote needs no message. `view.votes()` says whether it has one.
        let own_vote = usize::from(view.votes() && view.frontier.is_subset(view.on_disk));
        let mut announced = own_vote;
        let mut vouched = own_vote;
        for (id, known) in view.roster.active() {
            if voters.contains(id) && !view.is_me(id) && counts(known) {
                announced += 1;
                vouched += usize::from(self.ages.get(&id).is_some_and(|age| view.frontier.is_subset(&age.vouched)));
            }
        }

        // Announcements count as answers if an earlier question has confirmed this frontier, or if the only voter is a
        // relay's own store.
        if !view.voting.is_quorum(announced) {
            Evidence::None
        } else if view.voting.is_quorum(vouched)
            || view.frontier.is_subset(&self.confirmation.confirmed)
            || view.voting.is_of_store(view.config)
        {
            Evidence::Answers
        } else {
            Evidence::Gossip
        }
    }

    /// Returns whether all these dots have been received.
    fn has(view: &View<'_>, need: &DotSet) -> bool {
        if faulty!(view.config, StrictTest) {
            return need.runs().all(|(replica, _, last)| last < view.received.last(replica));
        }
        need.is_subset(view.received)
    }

    /// Returns the outcome of a call whose aim is met, or `None` if it has to wait on.
    pub(super) fn outcome(&self, view: &View<'_>, waiting: &Waiting, now: Now) -> Option<Outcome> {
        match &waiting.aim {
            Aim::Read { level, token, heard } => {
                let is_fresh_enough =
                    || level.age().is_none_or(|most| self.age(view, now).is_some_and(|age| age <= most));
                let has_quorum = !level.asks_quorum() || view.voting.is_quorum(heard.len());
                let is_met = has_quorum && Self::has(view, &waiting.need) && is_fresh_enough();
                is_met.then(|| {
                    let quorum = if level.asks_quorum() { heard.clone() } else { Vec::new() };
                    let linearizable = level.is_linearizable();
                    Outcome::Here(Achieved { quorum, linearizable, ..self.achieved(view, token.as_ref(), now) })
                })
            }
            Aim::Acked { ack, by } => {
                let enough = match ack {
                    Ack::Majority => view.voting.is_quorum(by.len()),
                    // While the voters change, it is not settled who "all" are.
                    Ack::All if view.voting.is_sealed() => false,
                    Ack::All => view.config.voters.as_ref().is_some_and(|voters| by.len() >= voters.ids().len()),
                    Ack::Peers(count) => by.len() >= *count,
                    Ack::Active if view.is_client() => all_have_for_client(view, waiting),
                    Ack::Active => view.all_have(&waiting.need),
                };
                enough.then(|| Outcome::Acked(receipt(waiting, *ack, by)))
            }
            Aim::Fresh { heard } => {
                // A round of questions about the age of the data is complete once each other voter has answered.
                let others = view.config.voters.iter().through(|voters| voters.ids()).filter(|id| !view.is_me(**id));
                let all = others.count() <= heard.len();
                all.then(|| Outcome::Here(Achieved::default()))
            }

            Aim::PassedOn(passed) => passed.is_complete(view).then(|| Outcome::Here(Achieved::default())),
            Aim::Time => None,
            #[cfg(feature = "drive")]
            Aim::Synced { round } => self.lag.is_synced(view, *round).then(|| Outcome::Here(Achieved::default())),
        }
    }

    /// Returns the outcome of a call whose deadline has passed: what was reached, and for a read the first requirement
    /// that is not met.
    pub(super) fn failure(&self, view: &View<'_>, waiting: &Waiting, now: Now) -> Outcome {
        match &waiting.aim {
            Aim::Acked { ack: Ack::Active, .. } => {
                let holders = view.roster.active().filter(|(_, known)| known.has(&waiting.need));
                Outcome::Unknown(receipt(waiting, Ack::Active, &holders.map(|(id, _)| id).collect::<Vec<_>>()))
            }
            Aim::Acked { ack, by } => Outcome::Unknown(receipt(waiting, *ack, by)),
            Aim::Fresh { .. } | Aim::PassedOn(_) => Outcome::Busy,
            #[cfg(feature = "drive")]
            Aim::Synced { .. } => Outcome::Busy,
            // An alarm waits only for its deadline, so this is its success.
            Aim::Time => Outcome::Here(self.achieved(view, None, now)),
            Aim::Read { level, token, heard } => {
                let mut best = self.achieved(view, token.as_ref(), now);
                if faulty!(view.config, FallbackUnlabelled) {
                    best.guarantees = best.guarantees.and(level.guarantees());
                }
                if level.asks_quorum() && !view.voting.is_quorum(heard.len()) {
                    let of = view.config.voters.as_ref().map_or(1, |voters| voters.majority());
                    return Outcome::NoMajority { heard: heard.clone(), of, best };
                }

                if !Self::has(view, &waiting.need) {
                    let missing = waiting.need.difference(view.received);

                    // A dot beyond the last one of a retired replica will never come.
                    let is_beyond_end =
                        |replica, last| view.roster.retired().get(&replica).is_some_and(|end| last > *end);
                    let retired = missing.runs().any(|(replica, _, last)| is_beyond_end(replica, last));
                    return Outcome::NotYet { missing, retired, best };
                }

                // Only the bound on the age is left unmet. Name the voter compared with which the data is oldest.
                let (by, age) = self.oldest(view, now).unwrap_or((view.id(), None));
                Outcome::TooOld { age, by, best }
            }
        }
    }
}

/// Returns whether each linked home has said that all its active replicas have the dots of a call, and the replicas that
/// this client knows in other ways have them, too.
fn all_have_for_client(view: &View<'_>, waiting: &Waiting) -> bool {
    let unvouched = view.partners(|link, peer| peer.is_home && !waiting.vouching_homes.contains(&link));
    if waiting.vouching_homes.is_empty() || !unvouched.is_empty() {
        return false;
    }
    if view.peers.values().any(|peer| !peer.is_home && peer.member().is_some()) {
        return view.all_have(&waiting.need);
    }

    // The homes have answered for themselves and for those of which they have told. That leaves former peers.
    let is_covered = |id| view.roster.is_hearsay(id) || view.linked_replicas().any(|home| home == id);
    view.roster.active().all(|(id, known)| is_covered(id) || known.has(&waiting.need))
}

fn receipt(waiting: &Waiting, ack: Ack, by: &[ReplicaId]) -> Receipt {
    Receipt { dots: waiting.need.clone(), ack, by: by.to_vec() }
}
