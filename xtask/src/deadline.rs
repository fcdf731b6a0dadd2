//! Deadlines for child processes. A thread sets one with [`within`], and each process that it then waits for is killed when the
//! deadline passes.

use std::cell::Cell;
use std::io;
use std::process::{Child, Command, Output};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use crate::run;

thread_local! {
    static DEADLINE: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Runs `work` under a deadline. An earlier deadline of the caller still holds.
pub(crate) fn within<T>(limit: Duration, work: impl FnOnce() -> T) -> T {
    let (outer, own) = (DEADLINE.get(), Instant::now() + limit);
    DEADLINE.set(Some(outer.map_or(own, |outer| outer.min(own))));
    let result = work();
    DEADLINE.set(outer);
    result
}

/// Waits for a process. Fails with [`io::ErrorKind::TimedOut`] if it had to be killed.
pub(crate) fn wait(child: Child) -> io::Result<Output> {
    let Some(deadline) = DEADLINE.get() else { return child.wait_with_output() };
    let (process, (running, ended)) = (child.id().to_string(), mpsc::channel::<()>());
    let timer = std::thread::spawn(move || {
        let is_late = ended.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        (is_late == Err(RecvTimeoutError::Timeout)).then(|| kill_tree(&process))
    });
    let output = child.wait_with_output();
    drop(running);
    match timer.join().expect("the timer does not panic") {
        Some(()) => Err(io::Error::new(io::ErrorKind::TimedOut, "it was killed at its deadline")),
        None => output,
    }
}

/// Kills a process and its descendants. Killing a process group would miss most: nextest and browsers start groups of their own.
fn kill_tree(process: &str) {
    if cfg!(windows) {
        run::succeeds(Command::new("taskkill").args(["/F", "/T", "/PID", process]));
        return;
    }
    // The shell has `kill` even where no such program is installed.
    let signal = |name| run::succeeds(Command::new("sh").args(["-c", &format!("kill -{name} {process}")]));
    // A stopped process starts no further children.
    signal("STOP");
    run::output(Command::new("pgrep").args(["-P", process])).unwrap_or_default().lines().for_each(kill_tree);
    signal("KILL");
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    /// The output ends only when the grandchild, which shares the pipe, is gone too.
    #[test]
    #[ignore = "needs pgrep"]
    fn a_process_and_its_descendants_are_killed_at_the_earliest_deadline() {
        let start = Instant::now();
        let sleep = || run::output(Command::new("sh").args(["-c", "(sleep 100; true) & sleep 100"]));
        let failure = within(Duration::from_millis(300), || within(Duration::from_secs(200), sleep)).unwrap_err();
        assert!(failure.to_string().contains("killed at its deadline"), "{failure}");
        assert!(start.elapsed() < Duration::from_mins(1));
        assert!(run::succeeds(Command::new("sleep").arg("0.1")), "the deadline ends with its work");
    }
}
