//! The examples, as their users run them.

#[cfg(feature = "all-tests")]
mod git_history;
mod inspect;
mod market;
mod settings;
mod stories;

use std::process::Command;

/// Returns the command that runs an example.
fn example(name: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_example"));
    command.arg(name);
    command
}
