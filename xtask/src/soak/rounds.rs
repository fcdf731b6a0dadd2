//! Runs random Rust tests in rounds until their time is used. Each round takes the seeds that follow those of the round before.

use std::time::{Duration, Instant};

use crate::nextest::{Profile, Tests};
use crate::steps::{Checked, Verdict};

/// The programs with the laws, the texts and the codec.
pub(super) const CORE: &str = "binary_id(crdt-core) | binary_id(crdt-core::behaviour)";

/// Tests that take a count of cases and a first seed from the environment.
pub(super) struct Suite {
    pub(super) name: &'static str,
    /// The budget of the step.
    pub(super) seconds: u64,
    among: &'static str,
    words: &'static [&'static str],
    /// The variables for the count and for the seed.
    variables: [&'static str; 2],
    settings: &'static [(&'static str, u64)],
    /// The fewest and the most cases in a round. Some tests assert that their cases met enough: with fewer cases, or with the floors
    /// that begin at higher counts, a fresh seed would fail by chance.
    round: [u64; 2],
    /// The cases of the same kind that CI runs.
    in_ci: u64,
}

const LAWS: Suite = Suite {
    name: "laws: random histories",
    seconds: 120,
    among: CORE,
    words: &["random_histories", "what_an_edit_accepts_reads_back"],
    variables: ["LAWS_HISTORIES", "LAWS_SEED"],
    settings: &[],
    round: [50, 999],
    in_ci: 75,
};

const SCHEDULES: Suite = Suite {
    name: "schedules: all faults",
    seconds: 150,
    among: "binary(simulated)",
    words: &["schedules::no_schedule_breaks"],
    variables: ["SIM_RUNS", "SIM_SEED"],
    settings: &[],
    round: [300, 4_900],
    in_ci: 1_000,
};

const fn schedules(
    name: &'static str,
    seconds: u64,
    words: &'static [&'static str],
    round: [u64; 2],
    in_ci: u64,
) -> Suite {
    Suite { name, seconds, words, round, in_ci, ..SCHEDULES }
}

/// A suite that takes its seed from `SEED`, and whose first round is as large as in CI.
const fn plain(
    name: &'static str,
    among: &'static str,
    words: &'static [&'static str],
    count: (&'static str, u64),
) -> Suite {
    let (variables, in_ci) = ([count.0, "SEED"], count.1);
    Suite { name, seconds: 20, among, words, variables, settings: &[], round: [in_ci, u64::MAX], in_ci }
}

pub(super) const SUITES: [Suite; 15] = [
    LAWS,
    Suite {
        name: "laws: long histories",
        seconds: 40,
        words: &["random_histories"],
        settings: &[("LAWS_STEPS", 400)],
        round: [2, 999],
        in_ci: 0,
        ..LAWS
    },
    Suite {
        name: "texts and lists",
        seconds: 60,
        among: CORE,
        words: &["replicas_agree_whatever_arrives_when", "at_every_depth", "rich_text::tests::random"],
        variables: ["SEQUENCE_HISTORIES", "SEQUENCE_SEED"],
        settings: &[],
        round: [20, u64::MAX],
        in_ci: 400,
    },
    plain("codec", CORE, &["codec::edge_states::"], ("CODEC_STATES", 400)),
    SCHEDULES,
    schedules("schedules: many servers", 40, &["among_many_servers"], [30, u64::MAX], 30),
    schedules("schedules: impostors", 20, &["clients_that_claim_more"], [100, u64::MAX], 100),
    schedules("schedules: roaming sessions", 60, &["while_clients_roam"], [100, 999], 200),
    schedules("schedules: restored stores", 40, &["rolled_back::"], [300, u64::MAX], 600),
    plain("schedules: the judge of histories", "kind(lib)", &["judged_as_by_stateright"], ("LINEAR_HISTORIES", 3_000)),
    plain("members", "kind(lib)", &["members::table::tests::a_group_reunites"], ("MEMBERS_STORIES", 12)),
    plain("reboots", "binary(situations)", &["reboots::unshared_edits"], ("HISTORIES", 60)),
    Suite {
        round: [12, u64::MAX],
        ..plain(
            "transfers and quotas",
            "binary(situations)",
            &["whenever_transfers_are_cut", "exceeds_the_quota"],
            ("HISTORIES", 6),
        )
    },
    plain("documents", "binary(drive)", &["documents::whatever_a_user_does"], ("DOCUMENTS_SEEDS", 4)),
    Suite {
        round: [2, u64::MAX],
        ..plain("engine: failures", "binary(drive)", &["rides::nodes_converge"], ("RIDES_ROUNDS", 1))
    },
];

impl Suite {
    pub(super) fn run(&self, seed: u64, share: Duration) -> Checked {
        let ([count_variable, seed_variable], start) = (self.variables, Instant::now());
        let (mut done, mut next) = (0, Some(self.round[0]));
        while let Some(count) = next {
            let tests = Tests::named(Profile::Soak, self.among, self.words);
            let tests = self.settings.iter().fold(tests, |tests, (name, value)| tests.env(name, *value));
            tests.env(count_variable, count).env(seed_variable, seed + done).run()?;
            done += count;
            next = self.next_round(done, start.elapsed(), share);
        }
        let shortfall =
            if done < self.in_ci { format!(", fewer than the {} of CI", self.in_ci) } else { String::new() };
        Ok(Verdict::Covered(format!("{done} cases from seed {seed}{shortfall}")))
    }

    /// Sizes the next round by the pace so far. It takes three quarters of the time that is left, as cases differ in length.
    fn next_round(&self, done: u64, spent: Duration, share: Duration) -> Option<u64> {
        let fitting = (0.75 * done as f64 * share.saturating_sub(spent).div_duration_f64(spent)) as u64;
        (fitting >= self.round[0].max(done / 20).min(self.round[1])).then(|| fitting.min(self.round[1]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_fits_into_the_time_that_is_left() {
        let next = |spent, share| LAWS.next_round(100, Duration::from_secs(spent), Duration::from_secs(share));
        assert_eq!([next(10, 50), next(10, 500), next(10, 12), next(10, 5)], [Some(300), Some(999), None, None]);
    }
}
