//! Builds for later steps while the browser steps mostly wait.

use std::process::Command;
use std::thread;

use crate::run;

/// Runs the commands in turn, silently and at the lowest priority. Nobody looks at their results: the step that needs one runs
/// it again, waits for cargo's lock, and reports what fails. Does nothing on a system without `nice`.
pub(crate) fn build(commands: Vec<Command>) {
    thread::spawn(move || {
        for command in commands {
            let mut nice = Command::new("nice");
            nice.args(["-n", "19"]).arg(command.get_program()).args(command.get_args()).current_dir(run::root());
            run::succeeds(nice.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?)))));
        }
    });
}
