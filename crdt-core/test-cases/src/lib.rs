//! How many cases the tests of this workspace try.
//!
//! Plain `cargo test` is not optimised, so each random or exhaustive test tries few cases. `TEST_CASES=full` raises all of them to
//! the numbers of CI.

use std::env;
use std::str::FromStr;

/// Returns whether `TEST_CASES` is `full`. A test asks this before it asserts what only many cases reach.
///
/// # Panics
/// If the variable is neither `few` nor `full`.
pub fn is_full() -> bool {
    match env::var("TEST_CASES").unwrap_or_default().to_ascii_lowercase().as_str() {
        "" | "few" => false,
        "full" => true,
        other => panic!("TEST_CASES must be `few` or `full`, not {other:?}"),
    }
}

/// Returns `few` in a plain run, and `full` with `TEST_CASES=full`.
pub fn few_or_full<T>(few: T, full: T) -> T {
    if is_full() { full } else { few }
}

/// Returns the number in an environment variable, if it is set. `cargo xtask soak` asks single tests for more cases that way.
///
/// # Panics
/// If the variable holds no number.
pub fn env_or<T: FromStr>(variable: &str, usual: T) -> T {
    match env::var(variable) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{variable} must be a number, not {text:?}")),
        Err(_) => usual,
    }
}

/// Makes the same tests as `crdt_core::law_suite!`, with the numbers of cases of this workspace.
///
/// The first word is the name of crdt-core at the place of the call, which is `crate` in its unit tests.
#[macro_export]
macro_rules! law_suite {
    ($core:ident; $($name:ident: $subject:ty;)+) => { $(
        mod $name {
            use super::*;

            #[test]
            fn random_histories() {
                $core::laws::check_plan::<$subject>($core::laws::Plan {
                    histories: $crate::env_or("LAWS_HISTORIES", $crate::few_or_full(12, 75)),
                    fresh: $crate::env_or("LAWS_FRESH", 0),
                    ..$core::laws::Plan::from_environment()
                });
            }

            #[test]
            fn every_short_history() {
                let depth_max = $crate::env_or("LAWS_DEPTH", $crate::few_or_full(2, 3));
                let configurations_max = $crate::env_or("LAWS_CONFIGURATIONS", 300);
                $core::laws::check_histories_up_to::<$subject>(depth_max, configurations_max);
            }
        }
    )+ };
}
