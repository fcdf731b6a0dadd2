//! An owner that the other relays can't reach gives its documents up.
//!
//! ```text
//! a dial fails ─► that relay is probed ─► a report in the database ─► all relays probe it ─► most of them report it
//! ```
//!
//! The reported relay then gives up its lease, which frees all its documents, and forwards its own clients. The lease
//! fences its writes as ever, so a wrong verdict costs reconnects, and no edit. While all dials succeed, nobody is
//! probed.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::Cluster;
use super::others::STATUS;
use crate::drive::core::watch::Watch;
use crate::primitives::StorageError;
use crate::relay::base::warnings::Topic;
use crate::relay::database::{Member, Reports};

const LOOK_EVERY_MAX: Duration = Duration::from_secs(1);
const PROBE_WITHIN: Duration = Duration::from_secs(3);
/// A relay that has come to own documents again gives them up after so many leases.
const LEASES_BETWEEN_HANDOVERS: u32 = 3;

#[derive(Default)]
pub(super) struct Reachability {
    /// When the first dial began that has not succeeded, by the secret of the relay.
    failing: Watch<BTreeMap<String, Instant>>,
    verdict: Watch<Verdict>,
}

/// The conclusion of this relay about its own reachability.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
enum Verdict {
    #[default]
    Reachable,
    /// Only a minority reports this relay, or no other one could do better.
    KeepsDocuments,
    /// It reaches others, and those have room for its documents.
    Forwards,
    /// It reaches no other relay. So it is not ready, and a load balancer sends its clients to one that is.
    Isolated,
}

/// Another relay, as this one sees it.
struct Other {
    secret: String,
    /// For how many more documents it has room.
    room: u64,
    /// False only if a probe from this relay has just failed.
    is_reached: bool,
}

impl Verdict {
    /// Decides what the relay with the secret `me`, which owns `owned` documents, should do about the `reports`. A
    /// relay counts as unreachable if most of the others report it.
    fn decide(me: &str, owned: usize, others: &[Other], reports: &Reports) -> Self {
        let count = |secret: &str| reports.get(secret).copied().unwrap_or(0);
        let is_unreachable = |secret: &str| 2 * count(secret) > others.len();
        if !is_unreachable(me) {
            return if count(me) == 0 { Self::Reachable } else { Self::KeepsDocuments };
        }

        // Hand over only if the relays that work have room for all documents.
        let heirs = others.iter().filter(|other| other.is_reached && !is_unreachable(&other.secret));
        if heirs.map(|other| other.room).sum::<u64>() >= owned.max(1) as u64 {
            return Self::Forwards;
        }
        // A relay that reaches nobody is isolated only if another one is reachable, or has a lesser secret. So if no
        // relay reaches any other, the one with the least secret stays ready.
        let is_outranked = others.iter().any(|other| !is_unreachable(&other.secret) || other.secret.as_str() < me);
        if is_outranked && others.iter().all(|other| !other.is_reached) { Self::Isolated } else { Self::KeepsDocuments }
    }

    /// Describes the verdict to the operator, unless all is well.
    fn warning(self) -> Option<String> {
        let result = match self {
            Self::Reachable => return None,
            Self::KeepsDocuments => "so their clients can't open its documents",
            Self::Forwards => "so it has given up its documents, and forwards its clients",
            Self::Isolated => "and it reaches none of them, so it has given up its documents",
        };
        Some(format!("other relays can't reach this one, {result}: check `advertise` in [postgres], and the network"))
    }
}

impl Reachability {
    /// Records that a dial to `member` begins. It counts as failing from its start, as it may hang.
    pub(super) fn note_dial(&self, member: &Member) {
        self.failing.update(|all| _ = all.entry(member.secret.clone()).or_insert_with(Instant::now));
    }

    /// Records that a dial to `member` has succeeded, which ends its time of failure.
    pub(super) fn note_reached(&self, member: &Member) {
        self.failing.update(|all| all.remove(&member.secret));
    }

    /// Returns for how long no dial to `member` has succeeded, or `None` if the last one has.
    pub(super) fn failing_for(&self, member: &Member) -> Option<Duration> {
        self.failing.read(|all| all.get(&member.secret).map(Instant::elapsed))
    }

    /// Returns the reason why this relay should get no clients, if it is isolated.
    pub(super) fn problem(&self) -> Option<String> {
        self.verdict.read(|verdict| if *verdict == Verdict::Isolated { verdict.warning() } else { None })
    }
}

/// The state that one round of monitoring leaves for the next.
#[derive(Default)]
struct Monitor {
    reports: Reports,
    /// Whether the database may have reports of this relay, which a later round has to withdraw.
    has_reported: bool,
    /// The latest verdict, and since when each round has found it.
    found: Option<(Verdict, Instant)>,
    /// When this relay has last given up its documents.
    handed_over: Option<Instant>,
}

impl Cluster {
    /// Runs a round of monitoring at least once a second, until the relay closes. Without a shared store, it ends at
    /// once.
    pub(crate) async fn monitor_reachability(self: Arc<Self>) {
        let repository = &self.documents.repository;
        let Some((lease, me)) = repository.lease().zip(repository.secret()) else { return };
        let mut monitor = Monitor::default();
        while !*self.closing.borrow() {
            // The lease reports an outage of the database.
            if let Err(error) = monitor.run_round(&self, me, lease).await {
                debug!(%error, "the reports of unreachable relays can't be exchanged");
            }
            sleep(LOOK_EVERY_MAX.min(lease / 5)).await;
        }
    }

    /// Dials another relay as a test, and returns whether it was reached in time. A failure is recorded and logged.
    async fn probe(&self, member: &Member) -> bool {
        let dialled = timeout(PROBE_WITHIN, self.dial(member, STATUS, "")).await;
        let Err(error) = dialled.map_err(io::Error::from).flatten() else { return true };
        member.note_unreachable();
        self.peers.warn(&member.address, &error);
        false
    }
}

impl Monitor {
    /// Probes the relays that are in doubt, exchanges reports through the database, and acts on the verdict about this
    /// relay once that has been stable for a while.
    async fn run_round(&mut self, cluster: &Cluster, me: &str, lease: Duration) -> Result<(), StorageError> {
        let repository = &cluster.documents.repository;
        let reachability = &cluster.reachability;
        // A failure, and then a verdict, must last so long before it counts.
        let grace = lease / 3;
        let members = repository.run(|repository| Ok(repository.others())).await?;
        reachability.failing.update(|all| all.retain(|secret, _| members.iter().any(|one| one.secret == *secret)));
        let others = join_all(members.iter().map(|member| self.assess(cluster, me, member))).await;

        // Report the relays that this one has not reached for a while, and withdraw earlier reports.
        let is_lost = |(member, other): &(&Member, &Other)| {
            !other.is_reached && reachability.failing_for(member).is_some_and(|time| time >= grace)
        };
        let lost = Vec::from_iter(members.iter().zip(&others).filter(is_lost).map(|(one, _)| one.secret.clone()));
        if self.has_reported || !lost.is_empty() {
            // Set the flag first, as a write that fails may still have taken effect.
            self.has_reported = true;
            let secrets = lost.clone();
            repository.run(move |repository| repository.report_unreachable(&secrets)).await?;
            self.has_reported = !lost.is_empty();
        }

        // Read what all relays have reported.
        let owned;
        (self.reports, owned) = if others.is_empty() {
            (Reports::new(), 0)
        } else {
            repository.run(|repository| Ok((repository.reports()?, repository.owned_len()?))).await?
        };

        let verdict = Verdict::decide(me, owned, &others, &self.reports);

        // Another verdict than in the last round starts the time of grace anew.
        self.found.take_if(|(earlier, _)| *earlier != verdict);
        if self.found.get_or_insert((verdict, Instant::now())).1.elapsed() < grace {
            return Ok(());
        }

        // The verdict is stable. Clearing the warning first has a new verdict logged at once.
        let is_new = reachability.verdict.update(|now| std::mem::replace(now, verdict)) != verdict;
        if is_new {
            cluster.raised.set(Topic::Reachability, None);
        }
        cluster.raised.set(Topic::Reachability, verdict.warning());

        // A relay that forwards its clients also declines new documents.
        repository.set_withdrawn(verdict == Verdict::Forwards);

        // Give the documents up, so that reachable relays take them.
        let is_due = match verdict {
            Verdict::Forwards => self.handed_over.is_none_or(|at| at.elapsed() >= LEASES_BETWEEN_HANDOVERS * lease),
            Verdict::Isolated => is_new,
            Verdict::Reachable | Verdict::KeepsDocuments => false,
        };
        if is_due && owned > 0 {
            self.handed_over = Some(Instant::now());
            // This relay's reports go with its lease, so it makes them again at once.
            repository
                .run(move |repository| repository.give_up_lease().and(repository.report_unreachable(&lost)))
                .await?;
        }
        Ok(())
    }

    /// Finds out whether this relay reaches `member`. It probes only if there is a doubt about that relay, or if it may
    /// have to take this one's documents. Otherwise it counts as reached.
    async fn assess(&self, cluster: &Cluster, me: &str, member: &Member) -> Other {
        let is_reported = |secret: &str| self.reports.get(secret).is_some_and(|count| *count > 0);
        let is_in_doubt =
            is_reported(me) || is_reported(&member.secret) || cluster.reachability.failing_for(member).is_some();
        let is_reached = !is_in_doubt || cluster.probe(member).await;
        Other { secret: member.secret.clone(), room: member.room, is_reached }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdicts of three relays, each with one document. A relay reports all that it does not reach.
    fn verdicts(room: u64, reaches: impl Fn(usize, usize) -> bool) -> [Verdict; 3] {
        let but = |me| (0..3).filter(move |other| *other != me);
        let reports = (0..3).map(|to| (to.to_string(), but(to).filter(|from| !reaches(*from, to)).count())).collect();
        [0, 1, 2].map(|me| {
            let other = |to: usize| Other { secret: to.to_string(), room, is_reached: reaches(me, to) };
            Verdict::decide(&me.to_string(), 1, &Vec::from_iter(but(me).map(other)), &reports)
        })
    }

    #[test]
    fn only_a_relay_that_most_others_miss_gives_up_its_documents() {
        use Verdict::{Forwards, Isolated, KeepsDocuments, Reachable};
        assert_eq!(verdicts(9, |_, to| to != 0), [Forwards, Reachable, Reachable]);
        assert_eq!(verdicts(0, |_, to| to != 0), [KeepsDocuments, Reachable, Reachable]);
        assert_eq!(verdicts(9, |from, _| from != 0), [Reachable, KeepsDocuments, KeepsDocuments]);
        assert_eq!(verdicts(9, |from, to| from != 0 && to != 0), [Isolated, KeepsDocuments, KeepsDocuments]);
        assert_eq!(verdicts(9, |_, _| false), [KeepsDocuments, Isolated, Isolated]);
    }

    #[test]
    fn some_relay_stays_ready_and_takes_documents_whichever_links_fail() {
        for links in 0..1 << 9 {
            let all = verdicts(9, |from, to| (links >> (3 * from + to)) & 1 == 1);
            assert!(
                all.iter().any(|verdict| matches!(verdict, Verdict::Reachable | Verdict::KeepsDocuments)),
                "{links:b}"
            );
        }
    }
}
