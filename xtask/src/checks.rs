//! The steps of `test` and `ship`, in the order in which they start.

use crate::ignored::{self, Runner};
use crate::nextest::{Profile, Tests};
use crate::programs::{self, PROGRAMS, Programs, TESTS};
use crate::steps::{Checked, Step, Verdict, passed};
use crate::wasm::Build;
use crate::web::{self, BUILDS, WASM};
use crate::{
    builds, cargo_test, counts, dist, engine, figures, lints, manual, mutants, new_user, page, scripts, site,
    third_party, wasm, workspace,
};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Scope {
    /// The checks for each change, on a quick build of the wasm.
    Test,
    /// What users get, and the tests that need servers.
    Ship,
    /// What CI runs: the steps of both, on the optimised wasm for pages. It leaves those of [`NOT_IN_CI`] to `soak`.
    All,
}

const TEST: &[Scope] = &[Scope::Test, Scope::All];
const SHIP: &[Scope] = &[Scope::Ship, Scope::All];
const NOT_IN_CI: &[Scope] = &[Scope::Ship];
const EACH: &[Scope] = &[Scope::Test, Scope::Ship, Scope::All];

/// A slip in formatting shows within seconds. The wasm compiles mostly on one core, so the native build runs beside it. The static
/// checks fill the time that servers and browsers leave. Those that lock the build folder start after the last run of nextest.
pub(crate) fn steps(scope: Scope) -> Vec<Step> {
    let (build, budget) = match scope {
        Scope::Test => (Build::Fast, 300),
        Scope::All => (Build::ForPages, 480),
        Scope::Ship => (Build::Shipped, 720),
    };
    let table = [
        (TEST, Step::new("format", 15, lints::format)),
        (TEST, Step::new("manual", 1, manual::check)),
        (TEST, Step::new("packages", 5, dist::packages)),
        (TEST, Step::new("readme: figures", 1, figures::compare)),
        (TEST, Step::new("wasm: oxfmt", 20, scripts::oxfmt)),
        (EACH, Step::new(WASM, budget, move || web::build(build)).beside()),
        (SHIP, Step::new("instruction counts", 240, counts::check).optional().when_idle()),
        (SHIP, Step::new("lints: tools", 120, lints::tools).when_idle()),
        (EACH, programs::tests_step()),
        (EACH, programs::programs_step()),
        (TEST, Step::new("faults apply", 5, mutants::check_list).needs(&[TESTS])),
        (TEST, Step::new("reasons of ignored tests", 5, ignored::check).needs(&[TESTS])),
        (TEST, Step::new("storm", 90, storm).needs(&[TESTS]).beside()),
        (TEST, Step::new("new user: programs", 45, new_user::run_programs).needs(&[TESTS])),
        (TEST, Step::new("new user: own type", 30, new_user::own_type::run_samples).needs(&[TESTS])),
        (TEST, Step::new("new user: compiled once", 20, new_user::compiled_once).needs(&[TESTS])),
        (TEST, Step::new("new user: misuse", 10, new_user::misuse).needs(&[TESTS])),
        (TEST, Step::new("tests and doctests", 240, cargo_test::with_all_cases).needs(&[TESTS])),
        (EACH, Step::new("slow tests", 420, slow_tests).needs(&[TESTS])),
        (SHIP, Step::new("systemd unit", 5, engine::systemd).needs(&[TESTS])),
        (SHIP, Step::new("engine: nats", 45, engine::nats).needs(&[TESTS])),
        (SHIP, Step::new("engine: sequencers", 90, engine::sequencers).needs(&[TESTS])),
        (TEST, Step::new("lints", 240, || passed(lints::workspace())).when_idle()),
        (TEST, Step::new("lints: small", 90, lints::small).when_idle()),
        (NOT_IN_CI, Step::new("documentation", 150, site::build).needs(&[WASM]).when_idle()),
        (NOT_IN_CI, Step::new("features", 60, builds::without_features).when_idle()),
        (NOT_IN_CI, Step::new("new user: dependencies", 120, new_user::dependencies).when_idle()),
        (NOT_IN_CI, Step::new("other targets", 90, builds::other_targets).when_idle()),
        (TEST, Step::new("wasm: oxlint", 5, scripts::oxlint).needs(&[WASM])),
        (SHIP, Step::new("wasm: size", 20, || passed(wasm::check_size())).needs(&[WASM])),
        (SHIP, Step::new("wasm: licences", 5, || passed(third_party::check()))),
        (TEST, Step::new("wasm: seam in Node", 20, web::seam).needs(BUILDS)),
        (NOT_IN_CI, Step::new("wasm: seam of both builds", 30, web::seam_of_both).needs(BUILDS)),
        (SHIP, Step::new("wasm: seam in Chromium", 15, web::seam_in_chromium).needs(BUILDS)),
        (TEST, Step::new("wasm: package", 210, || web::suites(&["quick"])).needs(BUILDS)),
        (TEST, Step::new("browser", 40, || page::browser(Programs::Tested)).needs(&[PROGRAMS, WASM])),
        (SHIP, Step::new("wasm: shipped package", 150, || web::suites(&["shipped"])).needs(BUILDS)),
        (NOT_IN_CI, Step::new("wasm: package of both builds", 60, || web::suites(&["both"])).needs(BUILDS)),
        (SHIP, Step::new("relay: both stores", 120, web::stores).needs(BUILDS)),
        (SHIP, Step::new("wasm: Firefox and WebKit", 90, web::firefox_and_webkit).needs(BUILDS)),
        (SHIP, Step::new("team workspace", 90, || workspace::browsers(Programs::Tested)).needs(BUILDS)),
    ];
    table.into_iter().filter(|(scopes, _)| scopes.contains(&scope)).map(|(_, step)| step).collect()
}

/// The tests that plain `cargo test` ignores for their time, or as they need valgrind, git or Python.
fn slow_tests() -> Checked {
    passed(Tests::ignored(Profile::Ship, Runner::SlowTests)?.run())
}

/// A short storm over real processes. A busy machine makes it longer, and does not make it fail.
fn storm() -> Checked {
    if !cfg!(target_os = "linux") {
        return Ok(Verdict::Skipped("the storm needs Linux".into()));
    }
    passed(Tests::ignored(Profile::Ship, Runner::Storm)?.verbose().run())
}
