//! `cargo xtask ship [filter]`: CI's second command. It checks what users get: the optimised package in all browsers, the released
//! APIs, other features and targets, real servers, and the tests that are too slow for `test`, whose native build it shares.

use crate::nextest::{Profile, Tests};
use crate::programs::{self, Programs, TESTS};
use crate::run::{Failure, Outcome};
use crate::steps::{Step, passed, select};
use crate::web::{self, BUILDS, WASM};
use crate::{builds, counts, engine, lints, new_user, release, setup, site, test, third_party, tools, wasm, workspace};

pub(crate) fn ship(arguments: &[String]) -> Outcome {
    setup::tool(&tools::MDBOOK)?;
    match arguments {
        [] => test::run_whole("ship", &steps()),
        [filter] => test::run_part("ship", &select(steps(), filter)?),
        _ => Err(Failure::new("ship takes at most one argument, a filter")),
    }
}

/// The wasm compiles mostly on one core, so the Rust tests run beside it. The static checks fill the time that servers and browsers
/// leave. Those that lock the build folder start after the last run of nextest.
pub(crate) fn steps() -> Vec<Step> {
    vec![
        Step::new(WASM, 480, || web::build(false)).beside(),
        programs::tests_step(),
        programs::programs_step(),
        Step::new("slow tests", 720, || passed(Tests::of(Profile::Ship)?.run())).needs(&[TESTS]),
        Step::new("instruction counts", 240, counts::check).optional().when_idle(),
        Step::new("lints: tools", 120, lints::tools).when_idle(),
        Step::new("systemd unit", 5, engine::systemd).needs(&[TESTS]),
        Step::new("engine: nats", 45, engine::nats).needs(&[TESTS]),
        Step::new("engine: sequencers", 90, engine::sequencers).needs(&[TESTS]),
        Step::new("documentation", 150, site::build).needs(&[WASM]).when_idle(),
        Step::new("released API", 120, release::api::check).when_idle(),
        Step::new("features", 60, builds::without_features).when_idle(),
        Step::new("new user: dependencies", 120, new_user::dependencies).when_idle(),
        Step::new("other targets", 90, builds::other_targets).when_idle(),
        Step::new("oldest compiler", 90, || builds::oldest_compiler("--features=drive,redb")).optional().when_idle(),
        Step::new("wasm: size", 20, || passed(wasm::check_size())).needs(&[WASM]),
        Step::new("wasm: licences", 5, || passed(third_party::check())),
        Step::new("wasm: seam of both builds", 30, web::seam_of_both).needs(BUILDS),
        Step::new("wasm: seam in Chromium", 15, web::seam_in_chromium).needs(BUILDS),
        Step::new("wasm: shipped package", 150, || web::suites(&["shipped"])).needs(BUILDS),
        Step::new("relay: both stores", 120, web::stores).needs(BUILDS),
        Step::new("wasm: Firefox and WebKit", 90, web::firefox_and_webkit).needs(BUILDS),
        Step::new("team workspace", 90, || workspace::browsers(Programs::Tested)).needs(BUILDS),
    ]
}
